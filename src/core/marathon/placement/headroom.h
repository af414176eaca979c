// SPDX-License-Identifier: Apache-2.0
//
// Headroom is room that ordinary jobs leave free for apps (--headroom). It is large enough for the
// stateless instances of any one node, and for one more instance or command of any one app. These
// cases share the same room, since only one is assumed at a time. Scavengers may borrow it.
//
// Each entry of the node table has its part. The parts are drafted anew when apps or nodes change,
// and while jobs are in their way. A large cluster takes several steps for that.

#pragma once

#include "marathon/instances/node_table.h"

void headroom_begin(struct marathon *m);
void headroom_free(struct marathon *m);
// Call in each step. `jobs_follow`: waiting jobs are about to see offers.
void headroom_follow(struct marathon *m, bool jobs_follow);
bool headroom_exists(const struct marathon *m);
// Returns the largest command of that app that the headroom is meant for (`mesos app run`).
struct amounts headroom_find_command_size(const struct app *app);
