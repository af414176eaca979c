// SPDX-License-Identifier: Apache-2.0
//
// The last hour of the cluster's use: samples in a ring.

#pragma once

#include "masterd/views/v0.h"

#define DASHBOARD_HISTORY_INTERVAL_NS (10 * NS_PER_S)

struct dashboard_history;

struct dashboard_history *dashboard_history_new(void);
struct dashboard_history *dashboard_history_free(struct dashboard_history *h);
// Takes a sample; call it every DASHBOARD_HISTORY_INTERVAL_NS. Its cost is linear in the number
// of frameworks.
void dashboard_history_take(struct dashboard_history *h, const struct master *m, int64_t wall_ns);
// Writes {"interval", "newest", "samples", "resources": {"cpus": {"total": [...], "used",
// "offered"}, ...}, "tasks": [...], "roles": {NAME: {"cpus": [...], ...}}}, oldest sample first.
// Leaves out the roles that `who` may not see.
void dashboard_history_put(const struct dashboard_history *h, const struct principal *who,
                           struct json_writer *w);
