// SPDX-License-Identifier: Apache-2.0
//
// What a viewer, or another member, sees of a task or framework in a secure cluster. The functions
// return copies in the arena, which point into the originals.

#pragma once

#include "api/gate.h"
#include "base/arena.h"

// Leaves out the container, the health check, and the statuses' messages and data.
Mesos__V1__Task *api_task_without_secrets(const Mesos__V1__Task *task, struct arena *arena);
Mesos__V1__TaskStatus *api_status_without_secrets(const Mesos__V1__TaskStatus *status,
                                                  struct arena *arena);
// Leaves out the labels, unless `who` may see the secrets of the framework's user.
Mesos__V1__FrameworkInfo *api_framework_seen(const struct principal *who,
                                             Mesos__V1__FrameworkInfo *info, struct arena *arena);
