// SPDX-License-Identifier: Apache-2.0
//
// Headroom is room that ordinary jobs leave free for apps (--headroom). It is large enough for the
// stateless instances of any one node, and for one more instance or command of any one app, or one
// small cron job. These cases share the same room, since only one is assumed at a time. Scavengers
// may borrow it.
//
// Each entry of the node table has its part. The parts are drafted anew when apps or nodes change,
// and while jobs are in their way. A large cluster takes several steps for that.

#pragma once

#include "marathon/instances/node_table.h"

void headroom_begin(struct marathon *m);
void headroom_free(struct marathon *m);
// Call in each step. `jobs_follow`: waiting jobs are about to see offers.
void headroom_follow(struct marathon *m, bool jobs_follow);
// Returns false while it is not known yet what jobs must leave to apps. Offers are asked for again
// then.
bool headroom_lets_jobs_start(struct marathon *m);
// Sorts the waiting apps that replace instances, the largest first. A small instance could
// otherwise take the only room that a large instance fits into.
void headroom_order_replacements(struct marathon *m);
// Tells what the runs of a cron job with a schedule will need. NULL: nothing. It copies both.
void headroom_set_cron_job(struct marathon *m, const char *id, const Marathon__App *definition);
bool headroom_exists(const struct marathon *m);
// Returns the largest command that the headroom is meant for (`mesos app run`), by the size of an
// instance.
struct amounts headroom_find_command_size(struct amounts size);
