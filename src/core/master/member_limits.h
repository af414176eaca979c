// SPDX-License-Identifier: Apache-2.0
//
// Applies the queue's limits and partitions to members' frameworks. The service computes what is
// left for each user and account, and sends that in a REQUEST. The master stores none of it: a
// message is valid until the next message, or until its framework subscribes again or is removed.

#pragma once

#include "master/master.h"

struct agent;
struct framework;

// Returns 202, or 403 if the framework is not an operator's service.
int master_take_member_limits(struct framework *f,
                              const Mesos__V1__Scheduler__Call__MemberLimits *given,
                              struct error *err);
void master_member_limits_free(struct master *m);
// Declines the unsent offers of agents that are closed to the framework's user.
void master_drop_closed_offers(struct framework *f);
// Returns why these tasks may not start, in the scratch arena, or NULL. `executor` may be NULL.
const char *master_check_member_limits(const struct framework *f, const struct agent *a,
                                       Mesos__V1__TaskInfo *const *tasks, size_t count,
                                       const Mesos__V1__ExecutorInfo *executor);
