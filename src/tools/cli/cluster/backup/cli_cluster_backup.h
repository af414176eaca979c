// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster backup`, `restore` and `recover`: their rows, and what their files share.

#pragma once

#include "cli/cluster/backup/contents.h"
#include "cli/cluster/join/cli_join.h"
#include "cli/frame/cli_commands.h"

int cli_cluster_backup(struct cli *cli, struct error *err);
int cli_cluster_restore(struct cli *cli, struct error *err);
int cli_cluster_recover(struct cli *cli, struct error *err);

// ---- save.c ----

struct own_master {
    const char *folder;
    struct member_machine machine;
    struct address address;
};
// Refuses on any other machine than a master. Further requests show that master's key.
int save_act_as_master(struct cli *cli, struct own_master *ret_own, struct error *err);
int save_cluster(struct cli *cli, const struct own_master *own, const char *path,
                 struct error *err);
// As cli_backup_tell_loss, for both states.
const char *save_tell_loss(const struct contents *former, const struct contents *next);
// Refuses if the file system of `path`, which may not exist yet, lacks room for `size` bytes.
int save_check_room(struct cli *cli, const char *path, uint64_t size, struct error *err);

// ---- schedule.c ----

int schedule_run(struct cli *cli, struct error *err); // returns only after an error

// ---- traces.c ----

// Repeats in `c->access` the removals since the backup at `path` that this machine's files show,
// and prints each. It adds the removed nodes whose agents were gone to `gone`, as keys.
void traces_repeat(struct cli *cli, const char *path, struct contents *c, struct map *gone);

// ---- successor.c: the backup's registry, with this machine in place of all its masters ----

struct successor {
    struct backup registry;
    const char *roster; // as JSON
    const char *certificates[MEMBER_KIND_COUNT];
};
// It changes `c->access`, and no file. The result is in the arena. `gone` is that of traces_repeat.
int successor_make(struct arena *arena, struct contents *c, const struct map *gone,
                   const struct join_request *request, int64_t now, struct successor *ret_successor,
                   struct error *err);
// The secret that a cluster keeps through all changes of its CA (masterd/access/permits.h).
char *successor_find_permit_key(struct arena *arena, const struct access *a);
// Appends the lines of RESTORED_NODES. Call it before successor_make.
void successor_list_nodes(struct arena *arena, const struct contents *c, int64_t now,
                          struct buf *out);

// ---- local_settings.c ----

// Puts the backup's files into /etc, except for those that describe the lost machine. If the
// daemons could not start with them, or `check` then fails, it takes them out again.
int local_settings_restore(struct cli *cli, const struct archive *archive,
                           const struct member_machine *machine,
                           int (*check)(void *ctx, struct error *err), void *ctx,
                           struct error *err);

// clang-format off
#define CLI_OWN_MEMBERSHIP \
    {0, "membership", "DIR", "The directory that was made with --no-start.", NULL, CLI_FILE}

#define CLI_CLUSTER_BACKUP \
    {.name = "cluster backup", \
     .summary = "Save the whole cluster to one file.", \
     .help = "Run it as root on a master. The file has the apps and jobs, the cluster state, this " \
             "master's keys and local settings, and the usage history, but no data of volumes. " \
             "Whoever has it can take the cluster over. If FILE is a directory, the backup gets " \
             "a name with its time; - stands for a pipe. Only an earlier backup of this cluster " \
             "is overwritten.", \
     .words = {OPTIONAL("FILE", CLI_FILE)}, \
     .flags = {{0, "no-service", NULL, "Leave out the apps and jobs, if no mesos-marathon runs.", NULL, 0}, \
               {0, "scheduled", NULL, "Keep running, and follow the settings backup_dir, backup_interval " \
                                      "and backup_keep. The unit mesos-backup does this.", NULL, 0}, \
               AT_SERVICE, \
               CLI_OWN_MEMBERSHIP}, \
     .examples = {{"cluster backup cluster.tar", "before an upgrade"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .run = cli_cluster_backup}

#define CLI_CLUSTER_RESTORE \
    {.name = "cluster restore", \
     .summary = "Bring a cluster back on this machine, after all masters were lost.", \
     .help = "The machine may have any name and address. It becomes the only master, and the " \
             "surviving nodes return with their tasks. The command checks everything first, and " \
             "refuses while a master of the backup answers. If it is interrupted, type it again. " \
             "FILE may also be a directory with registry.db, marathon.db and mesos-member.", \
     .words = {ONE("FILE", CLI_FILE)}, \
     .flags = {{0, "check", NULL, "Say what the backup holds, and change nothing.", NULL, 0}, \
               {0, "no-local-settings", NULL, "Leave this machine's files in /etc as they are.", NULL, 0}, \
               {0, "wait", "DURATION", "How long to wait for the nodes, before mesos-marathon starts. " \
                                       "Default: 2mins.", NULL, 0}, \
               CLI_MACHINE_FLAGS, \
               {0, "no-start", NULL, "Only write the keys and both states, and start no daemon.", NULL, 0}, \
               {0, "work-dir", "DIR", "With --no-start: the master's --work_dir.", NULL, CLI_FILE}, \
               {0, "service-work-dir", "DIR", "With --no-start: that of mesos-marathon.", NULL, CLI_FILE}, \
               YES}, \
     .examples = {{"cluster restore --check cluster.tar", "whose it is, how old, and whether it is whole"}, \
                  {"cluster restore cluster.tar", "on a new machine"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "restored", \
     .run = cli_cluster_restore}

#define CLI_CLUSTER_RECOVER \
    {.name = "cluster recover", \
     .summary = "Go on from this master, when most masters are lost for good.", \
     .help = "This master and its mesos-marathon each found a new group from their own disk. " \
             "Changes that had not reached them are lost. A group that has a quorum stays as it is.", \
     .flags = {YES, CLI_OWN_MEMBERSHIP}, \
     .examples = {{"cluster recover", "two of three masters are lost, with their disks"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "recovered", \
     .run = cli_cluster_recover}
// clang-format on
