// SPDX-License-Identifier: Apache-2.0
//
// What the end of a task means.

#pragma once

#include "marathon/instances/instance.h"

#define REASON(NAME) MESOS__V1__TASK_STATUS__REASON__REASON_##NAME

static inline bool status_has_reason(const Mesos__V1__TaskStatus *status,
                                     Mesos__V1__TaskStatus__Reason reason)
{
    return status->has_reason && status->reason == reason;
}

enum outcome_kind {
    OUTCOME_FINISHED,
    OUTCOME_LATE,        // its offer had expired, so it never ran
    OUTCOME_NEVER_RAN,   // the launch reached no agent, or the task was killed before it ran
    OUTCOME_NOT_HANDED,  // its agent restarted before it gave the task to an executor
    OUTCOME_NOT_STARTED, // its agent could not start its container or its executor, or the
                         // task could not open its paths
    OUTCOME_OUT_OF_TIME,
    OUTCOME_OUT_OF_MEMORY,
    OUTCOME_KILLED,
    OUTCOME_FAILED, // any other end
};

struct outcome {
    enum outcome_kind kind;
    bool is_lost; // the cluster ended it: neither the task itself nor a kill did
    // Its command has not run, for a cause that may last: a missing user, image or path.
    bool is_unstartable;
    bool may_linger; // its agent was only told to shut down, so it may be in its grace period
    enum { EXIT_UNKNOWN, EXIT_WITH_CODE, EXIT_BY_SIGNAL } exit;
    uint8_t number;         // that code or signal
    const char *message;    // the status's; "": none
    unsigned message_code;  // CODE_NOT_STARTED, CODE_LAUNCH_FAILED or CODE_OTHER
    bool is_only_exit;      // the message says no more than how it exited
    bool has_memory_report; // see status_has_memory_report()
};

// A task has two marks, by which it can prove that its program has not begun (model/task_start.h).
enum start_mark { MARK_OF_COMMAND, MARK_OF_CHECK };
enum { START_MARK_BITS = 26 }; // both together are exact as a number of JSON
// Returns how the line in the task's file begins. The caller frees it.
char *outcome_mark(const struct instance *i, enum start_mark which);
// Returns whether the master does not know the task because it has removed the agent.
bool status_tells_of_removal(const Mesos__V1__TaskStatus *status);
// Returns how long a task can outlast the order that its agent shall shut down.
int64_t outcome_linger_ms(bool has_grace, int64_t grace_seconds);
// The agent's message of a kill for memory counts the executor's allowance as requested. Returns
// a message with `mem`, which the caller frees.
char *outcome_tell_memory(double mem);
// Tells how the instance's task has ended. `status` is terminal, or TASK_UNKNOWN.
struct outcome outcome_of(const struct instance *i, const Mesos__V1__TaskStatus *status);
