// SPDX-License-Identifier: Apache-2.0
//
// --container_limits: the limits that an agent applies wherever its node can. Without an isolator
// of --isolation, the agent refuses to start. Without one of these limits, it only warns. So one
// setting suits every node.

#pragma once

#include "base/error.h"

// Marks the warning in the log that a limit is missing. mesos-local repeats the text behind it.
#define DEFAULT_LIMITS_MARK "[no_limit] "

struct containerizer;
struct containerizer_options;

// Refuses unknown names, and a --cgroups_pids_max that would have no effect.
int default_limits_check(const struct containerizer_options *options, struct error *err);
// Adds the isolators and options for those limits that are possible. Call it before the cgroup
// driver is made.
void default_limits_choose(struct containerizer *c);
// Warns if an agent of root limits nothing. Call it once the agent has started.
void default_limits_report(const struct containerizer *c);
