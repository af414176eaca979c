// SPDX-License-Identifier: Apache-2.0

#pragma once

#include "cli/frame/cli_commands.h"

int cli_dashboard(struct cli *cli, struct error *err);

// clang-format off
#define CLI_DASHBOARD \
    {.name = "dashboard", \
     .summary = "Print a link to the cluster's web pages.", \
     .help = "In a secure cluster, the link works once, and lets that browser act as you. The " \
             "command serves the pages on this machine until you interrupt it. Over ssh, it also " \
             "prints the tunnel that your browser needs. In any other cluster, it prints the " \
             "master's address and ends.", \
     .flags = {{0, "port", "PORT", "Use this port for the master's pages, and the next for "       \
                                   "mesos-marathon's. Default: two free ports.", NULL, 0}},        \
     .examples = {{"dashboard", "then open the link"}, \
                  {"dashboard --port=7050", "behind a tunnel for the ports 7050 and 7051"}}, \
     .has_output = true, \
     .run = cli_dashboard}
// clang-format on
