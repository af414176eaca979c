// SPDX-License-Identifier: Apache-2.0
//
// `mesos status` with its row, and the other commands of one word that show the whole cluster.

#pragma once

#include "cli/frame/cli_commands.h"

int cli_status(struct cli *cli, struct error *err);
int cli_state(struct cli *cli, struct error *err);
int cli_cluster_id(struct cli *cli, struct error *err);
int cli_usage(struct cli *cli, struct error *err);
int cli_events(struct cli *cli, struct error *err);
int cli_flags(struct cli *cli, struct error *err);
int cli_log_level(struct cli *cli, struct error *err);
void cli_status_put_brief(struct cli *cli); // the leading master's troubles, one line each

#define CLI_STATUS                                                                                 \
    {.name = "status",                                                                             \
     .summary = "Check the cluster's health, and say how to fix each problem.",                    \
     .help =                                                                                       \
         "The command asks all masters and services at once, and lists their problems, the worst " \
         "first. The exit status is 0 if all is well, 1 with a critical problem, 3 if no master "  \
         "leads, and 7 with only warnings or if something is not known. With --may-stop, it is 0 " \
         "for yes, 1 for no, and 7 if that is not known. The command changes nothing.",            \
     .flags = {{0, "may-stop", "MACHINE",                                                          \
                "Say instead whether this machine may be stopped now: a host name, an IP address " \
                "or an agent's id. Repeat it for machines that stop together.",                    \
                NULL, CLI_TEXTS},                                                                  \
               {0, "timeout", "DURATION", "Wait this long for each answer. Default: 3secs.", NULL, \
                0},                                                                                \
               {0, "limit", "NUMBER",                                                              \
                "List so many problems of each kind, up to 200. Default: 20.", NULL, 0},           \
               AT_SERVICE},                                                                        \
     .examples = {{"status", "is the cluster well?"},                                              \
                  {"status --may-stop=node7", "before a reboot"},                                  \
                  {"status -o json", "for a script"}},                                             \
     .has_output = true,                                                                           \
     .run = cli_status}
