// SPDX-License-Identifier: Apache-2.0
//
// Finds the stored secrets (model/stored_secret.h) that go to the agent with a launch. An agent
// cannot ask for a secret, so it gets only those of the tasks that are launched on it.

#pragma once

#include "master/internal.h"

struct launch_secrets {
    Meseta__Link__Secret **all; // They are valid during this call of the core.
    size_t count;
};

// `executor` may be NULL. Returns NULL, or why the launch is refused.
const char *master_find_secrets(struct accepting *c, Mesos__V1__TaskInfo *const *tasks,
                                size_t task_count, const Mesos__V1__ExecutorInfo *executor,
                                struct launch_secrets *ret_secrets);
