// SPDX-License-Identifier: Apache-2.0
//
// The tasks of a pod's instance, one per container.

#pragma once

#include "marathon/instances/instance.h"

struct pod_task {
    char *name; // of its container
    Mesos__V1__TaskState state;
    enum health health;
    bool has_check;
    bool is_unanswered; // as in struct instance
    bool is_unknown;    // the master's last word on it was TASK_UNKNOWN
    int64_t since;      // ms: when it entered this state
    int64_t started_at; // ms; 0: not yet
    char *message;      // why it ended; or NULL
};

bool pod_task_is_over(const struct pod_task *task);
void pod_put_task_id(const struct instance *i, const struct pod_task *task, struct buf *out);
// Adds the instance's end to the front of the pod's termination history, in app->failure.
void pod_note_end(struct marathon *m, const struct instance *i);
