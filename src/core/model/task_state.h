// SPDX-License-Identifier: Apache-2.0
//
// Task states: their names, and which are terminal.

#pragma once

#include <stdbool.h>

#include "proto/mesos.pb-c.h"

// FINISHED, FAILED, KILLED, ERROR, LOST, DROPPED, GONE and GONE_BY_OPERATOR.
bool task_state_is_terminal(Mesos__V1__TaskState state);
const char *task_state_name(Mesos__V1__TaskState state); // "TASK_RUNNING"

// What a task has used in its life. A member is 0 if it was not measured.
struct task_use {
    float cpu_seconds;
    float mem_mb; // at its peak
};

// Takes figures that an executor or agent has sent. Nonsense counts as not measured.
static inline struct task_use task_use_make(double cpu_seconds, double mem_mb)
{
    return (struct task_use){cpu_seconds > 0 && cpu_seconds < 1e15 ? (float)cpu_seconds : 0,
                             mem_mb > 0 && mem_mb < 1e12 ? (float)mem_mb : 0};
}
