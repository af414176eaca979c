// SPDX-License-Identifier: Apache-2.0
//
// Lets mesos-marathon move its instances off agents, before the master ends all tasks there.

#pragma once

#include "cli/frame/cli.h"

// The flags that cli_drain_move reads, beside --service.
#define DRAIN_FLAGS                                                                                \
    {0, "now", NULL, "End all tasks at once, without starting replacements first.", NULL, 0},      \
        {0,    "allow-downtime",                                                                   \
         NULL, "Also end the instances that cannot move, although their app then has too few.",    \
         NULL, 0},                                                                                 \
        {0,          "timeout",                                                                    \
         "DURATION", "Give up after this long. Default: when an app cannot move for 5mins.",       \
         NULL,       0}

struct cli_drain {
    const char **agents; // their ids
    size_t count;
    const int64_t *grace_ns; // the master will limit the grace periods to this; NULL: it will not
    bool abandons_volumes;   // instances that are bound to their volumes there may end
    bool is_begun;           // the service keeps them free of new instances
};

// Returns 0 once the master may end what is left on the agents. Call cli_drain_end in any case.
int cli_drain_move(struct cli *cli, struct cli_drain *drain, struct error *err);
// Opens the agents at the service again. Call it after the master has taken them out of service.
void cli_drain_end(struct cli *cli, const struct cli_drain *drain);

// The master refuses to drain an agent that has a maintenance window. Call this before its apps
// move in vain.
int cli_drain_refuse_windows(struct cli *cli, const struct cli_drain *drain, struct error *err);
