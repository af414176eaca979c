// SPDX-License-Identifier: Apache-2.0
//
// A task's details are the fields of mesos.v1.Task that only the endpoints need: labels, discovery,
// container, health check, kill policy, user and limits. The master may have a million tasks, so it
// keeps these encoded.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"

// Moves the details out of `task` and returns them as an encoded Task. The result is empty if there
// are none.
ProtobufCBinaryData task_details_take(Mesos__V1__Task *task, struct arena *arena);

// Decodes details into a task that has none, and ignores any other encoded fields. On -EBADMSG or
// -EFBIG the task is unchanged.
int task_details_put(Mesos__V1__Task *task, struct arena *arena, const void *details, size_t size,
                     struct error *err);
