// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster set`, `unset` and `settings`, and their parts for other commands.

#pragma once

#include "cli/frame/cli.h"
#include "cli/frame/cli_commands.h"
#include "wire/json_tree.h"

// The response of GET /meseta/settings.
int cli_settings_get(struct cli *cli, struct json_tree **ret_json, struct error *err);

struct cli_setting {
    const char *name;  // FLAG or DAEMON.FLAG
    const char *value; // NULL: unset it
};
// Stores all changes or none, waits until the daemons have taken them, and prints the outcome.
// `node` may be NULL. It obeys --no-wait and --force, if the command has these flags.
int cli_settings_change(struct cli *cli, const struct cli_setting *list, size_t count,
                        const char *node, struct error *err);

int cli_cluster_set(struct cli *cli, struct error *err);
int cli_cluster_unset(struct cli *cli, struct error *err);
int cli_cluster_settings(struct cli *cli, struct error *err);

#define CLI_SETTING_FLAGS                                                                          \
    {{0, "node", "NODE", "Only for this node.", NULL, 0},                                          \
     {0, "no-wait", NULL, "Return once the change is stored.", NULL, 0},                           \
     {0, "force", NULL, "Restart agents even if that kills tasks, or fails their health checks.",  \
      NULL, 0},                                                                                    \
     YES}

#define CLI_CLUSTER_SET                                                                            \
    {.name = "cluster set",                                                                        \
     .summary = "Change settings of masters, mesos-marathon and agents.",                          \
     .help = "A setting is a daemon's flag: NAME=VALUE, or NAME=@FILE for a file's content. "      \
             "Put master., marathon. or agent. before NAME to mean only that daemon. The "         \
             "daemons restart one after another, and tasks keep running. A value with which "      \
             "the first daemon does not start is taken back.",                                     \
     .words = {{"SETTING", CLI_TEXT, false, true, NULL}},                                          \
     .flags = CLI_SETTING_FLAGS,                                                                   \
     .examples = {{"cluster set members_queue_only=true", "for every mesos-marathon"},             \
                  {"cluster set master.acls=@acls.json", "store a file's content"},                \
                  {"cluster set gc_delay=1days --node=n7", "for one agent"}},                      \
     .has_output = true,                                                                           \
     .run = cli_cluster_set}

#define CLI_CLUSTER_UNSET                                                                          \
    {.name = "cluster unset",                                                                      \
     .summary = "Remove settings from the cluster.",                                               \
     .help = "The daemons go back to the flag's default, or a node to the cluster's setting. "     \
             "They restart as after `mesos cluster set`.",                                         \
     .words = {{"NAME", CLI_TEXT, false, true, NULL}},                                             \
     .flags = CLI_SETTING_FLAGS,                                                                   \
     .examples = {{"cluster unset members_queue_only", "back to the default"},                     \
                  {"cluster unset gc_delay --node=n7", "back to the cluster's value"}},            \
     .has_output = true,                                                                           \
     .run = cli_cluster_unset}

#define CLI_CLUSTER_SETTINGS                                                                       \
    {.name = "cluster settings",                                                                   \
     .summary = "List the cluster's settings.",                                                    \
     .help = "It also lists each daemon that has yet to apply them, or has a local flag that "     \
             "overrides a setting. Secrets are shown as ***.",                                     \
     .examples = {{"cluster settings", "list them"},                                               \
                  {"cluster settings -o json", "with long values in full"}},                       \
     .has_output = true,                                                                           \
     .run = cli_cluster_settings}
