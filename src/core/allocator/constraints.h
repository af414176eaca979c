// SPDX-License-Identifier: Apache-2.0
//
// Offer constraints. Each role of a framework may have groups of conditions on an agent's
// attributes, host name, region or zone. An agent is offered if it meets all conditions of at least
// one group.

#pragma once

#include <stdbool.h>

#include "allocator/pattern.h"
#include "base/error.h"
#include "proto/scheduler.pb-c.h"

struct constraints;

// Copies what it needs. -EINVAL with Mesos' texts.
int constraints_new(const Mesos__V1__Scheduler__OfferConstraints *message,
                    const struct pattern_limits *limits, struct constraints **ret_constraints,
                    struct error *err);
struct constraints *constraints_free(struct constraints *constraints); // NULL is fine
// Whether the constraints rule the agent out. Adds an upper bound of the work done to `cost`.
bool constraints_exclude(const struct constraints *constraints, const char *role,
                         const Mesos__V1__AgentInfo *info, size_t *cost);
