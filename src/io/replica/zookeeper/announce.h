// SPDX-License-Identifier: Apache-2.0
//
// Announces a group's leader in ZooKeeper, for programs that know only zk://. The leader alone
// contends there (election.h), so its znode is the lowest. The group does not depend on the
// outcome.

#pragma once

#include "replica/replica.h"

struct announcer;

// Runs whenever our znode has become the lowest. `znode` is its path. NULL: ZooKeeper has refused
// us for good, and `why` says so.
typedef void announced_fn(void *ctx, const char *znode, const struct error *why);

// `replica` is in a group. -EINVAL: the URL cannot be parsed.
int announcer_new(struct env *env, const struct replica *replica,
                  const struct replica_options *options, announced_fn *on_announced, void *ctx,
                  struct announcer **ret_announcer, struct error *err);
// Takes each leader that the group reports.
void announcer_note_leader(struct announcer *announcer, const Mesos__V1__MasterInfo *leader,
                           bool is_self);
// Returns whether this process leads, and ZooKeeper does not say so. If so, appends why.
bool announcer_put_lack(const struct announcer *announcer, struct buf *out);
// Removes our znode. NULL is fine; returns NULL.
struct announcer *announcer_free(struct announcer *announcer);
