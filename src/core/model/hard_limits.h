// SPDX-License-Identifier: Apache-2.0
//
// TaskInfo.limits: how much a container may use beyond its request.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/mesos.pb-c.h"

#define HARD_LIMIT_UNSET INT64_C(0)   // the request is also the limit
#define HARD_LIMIT_INFINITE INT64_MAX // no limit

struct hard_limits {
    int64_t cpus, mem; // thousandths of a cpu, and of a MB
};

// Applies one entry of a map of limits. Names other than "cpus" and "mem" are ignored. A huge value
// becomes infinite; zero or less becomes the smallest positive limit.
void hard_limits_note(struct hard_limits *limits, const char *name,
                      const Mesos__V1__Value__Scalar *value /* or NULL */);
struct hard_limits hard_limits_of_task(const Mesos__V1__TaskInfo *task);

// The running sum of the limits of the tasks in one container.
struct hard_limit_sum {
    size_t limited, infinite; // tasks with a limit, and those of them whose limit is infinite
    int64_t limit;            // the sum of the finite ones
    int64_t request;          // the requests of the tasks without a limit
};
// Add or subtract one task's limit and request.
void hard_limit_sum_add(struct hard_limit_sum *sum, int64_t limit, int64_t request);
void hard_limit_sum_subtract(struct hard_limit_sum *sum, int64_t limit, int64_t request);
// The container's limit: the sum plus `own`, the executor's request. Unset if no task has a limit.
int64_t hard_limit_sum_total(const struct hard_limit_sum *sum, int64_t own);
