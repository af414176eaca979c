// SPDX-License-Identifier: Apache-2.0
//
// The service's part of a lease (model/lease.h): which tasks get one, and which are resumed.

#pragma once

#include "marathon/agents/node_list.h"
#include "marathon/instances/instance.h"

// `node` is as an offer describes it.
bool lease_is_possible(const struct instance *i, const struct version *version,
                       const struct node *node);
void lease_add_to_task(Mesos__V1__TaskInfo *task, struct arena *arena);
// Returns how much longer than the status proves the task must be unreachable to be surely paused.
int64_t lease_find_wait_ms(const struct instance *i, const Mesos__V1__TaskStatus *status);
void lease_take_message(struct marathon *m, const Mesos__V1__Scheduler__Event__Message *message);
