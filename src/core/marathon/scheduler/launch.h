// SPDX-License-Identifier: Apache-2.0
//
// What an owner needs to complete a task that is being launched.

#pragma once

#include "marathon/instances/instance.h"

// An instance that has been placed, and the version that its task gets.
struct launch {
    struct instance *instance;
    const struct version *version;
};

struct variables; // a task's environment, while it is built
void variables_set(struct variables *v, const char *name, const char *value); // copies both
void variables_set_count(struct variables *v, const char *name, int64_t count);
void variables_set_amount(struct variables *v, const char *name,
                          double amount); // as in JSON: "128.0"

// Lets the core's shell add to the environment (`add_variables` of struct marathon_effects).
void task_add_shell_variables(const struct launch *launch, Mesos__V1__TaskInfo *task,
                              struct arena *arena);
// For a task of the Docker engine. `program` is not copied.
void task_set_entrypoint(Mesos__V1__TaskInfo *task, const char *program, struct arena *arena);
void task_limit_time(Mesos__V1__TaskInfo *task, int64_t seconds,
                     struct arena *arena); // 0: no limit
