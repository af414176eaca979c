// SPDX-License-Identifier: Apache-2.0
//
// The table of `mesos volume`.

#include "cli/access/cli_owner.h"
#include "cli/cli_commands.h"
#include "cli/volume/cli_volume.h"

#define NAME ONE("NAME", CLI_TEXT)
#define NEW_NODE                                                                                   \
    {0,    "node",   "NODE", "Create it on this node. Default: the node with the most free disk.", \
     NULL, CLI_AGENT}
#define NEW_USER {0, "user", "USER", "Create it for this user. Default: you.", NULL, 0}

const struct cli_command cli_volume_commands[] = {
    {.name = "volume list",
     .summary = "List the volumes, and what mounts them.",
     .help = "The list has named volumes, their further copies, and apps' own persistent volumes. "
             "A member sees her own. USED is - if the node has not measured the volume within "
             "seconds. `ls` is the same.",
     .flags = {AT_SERVICE},
     .examples = {{"volume list", "all volumes"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_volume_list},
    {.name = "volume info",
     .summary = "Show a volume, and its other copies.",
     .help = "In all commands for volumes, NAME may also be the id of a copy, the beginning of an "
             "id up to its @ or # at least, or the id of an app with one persistent volume. "
             "`inspect` is the same.",
     .words = {NAME},
     .flags = {AT_SERVICE},
     .examples = {{"volume info pgdata", "a named volume"}, {"volume info /db", "an app's own"}},
     .has_output = true,
     .run = cli_volume_info},
    {.name = "volume create",
     .summary = "Create a named volume.",
     .help = "An app mounts it by the entry {volume: NAME, containerPath: PATH}, and a job by "
             "--volume. Both also create a volume that does not exist.",
     .words = {NAME},
     .flags = {AT_SERVICE,
               {0, "size", "SIZE", "Reserve this much disk, in MB or like 10G. Default: 1G.", NULL,
                0},
               NEW_NODE,
               NEW_USER,
               CLI_PROJECT_FLAG},
     .examples = {{"volume create pgdata --size=10G", "on the node with the most free disk"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_volume_create},
    {.name = "volume resize",
     .summary = "Change the size of a volume.",
     .help = "SIZE is in MB, or like 20G. It cannot be less than what the volume holds. The tasks "
             "of a named volume keep running. An instance restarts for its own persistent volume.",
     .words = {NAME, ONE("SIZE", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"volume resize pgdata 20G", "reserve 20 GB"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_volume_resize},
    {.name = "volume export",
     .summary = "Save the files of a volume as a tar archive.",
     .help = "FILE is - for standard output. It is compressed if its name ends with .gz or .tgz, "
             "and gets its name only when it is whole. Without --live, no task may have the "
             "volume.",
     .words = {NAME, ONE("FILE", CLI_FILE)},
     .flags = {AT_SERVICE,
               {0, "live", NULL,
                "Export while tasks have the volume. A database's files may not fit together then.",
                NULL, 0},
               {0, "replace", NULL, "Replace FILE if it exists.", NULL, 0}},
     .examples = {{"volume export pgdata pgdata.tar.gz", "a backup"},
                  {"volume export --live uploads - | tar -tv", "list the files"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_volume_run_export},
    {.name = "volume import",
     .summary = "Fill a volume from a tar archive.",
     .help = "FILE is a tar or tar.gz archive, or - for standard input. A volume that does not "
             "exist is created, and one that is too small for a file grows. No task may have the "
             "volume. A bad or cut archive changes nothing.",
     .words = {NAME, ONE("FILE", CLI_FILE)},
     .flags = {AT_SERVICE,
               {0, "replace", NULL, "Destroy the files that the volume holds.", NULL, 0},
               {0, "size", "SIZE",
                "Create it with this size. Default: enough for the archive, or 1G for a pipe.",
                NULL, 0},
               NEW_NODE,
               NEW_USER,
               CLI_PROJECT_FLAG},
     .examples = {{"volume import --replace pgdata pgdata.tar.gz", "return to a backup"},
                  {"volume import site - < site.tar", "from standard input"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_volume_run_import},
    {.name = "volume move",
     .summary = "Move a volume to another node.",
     .help = "Its apps stop, the files are copied and verified, and the apps start on NODE. The "
             "original stays until you remove it. The move goes on after Ctrl-C and after a "
             "restart of either node, and the same command follows it again.",
     .words = {NAME, OPTIONAL("NODE", CLI_AGENT)},
     .flags = {AT_SERVICE, {0, "cancel", NULL, "End the move, and use the original.", NULL, 0}},
     .examples = {{"volume move pgdata n2", "move it, and wait"},
                  {"volume move --cancel pgdata", "stay on the first node"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_volume_move},
    {.name = "volume use",
     .summary = "Go on with another copy of a volume.",
     .help = "COPY is an id from `mesos volume list`, such as the original of a move. No task may "
             "have another copy mounted. The other copies are kept.",
     .words = {ONE("COPY", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"volume use pgdata@3f2a91c07b1e", "return to the data from before a move"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_volume_use},
    {.name = "volume remove",
     .summary = "Destroy a volume with all its copies, or one further copy.",
     .help = "The data cannot be recovered. No app or job may mount the volume. `rm` is the same.",
     .words = {NAME},
     .flags = {AT_SERVICE, YES},
     .examples = {{"volume remove pgdata@3f2a91c07b1e", "the original of a move"},
                  {"volume remove --yes scratch", "a whole volume, without the question"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_volume_remove},
    {0},
};
