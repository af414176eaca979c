// SPDX-License-Identifier: Apache-2.0
//
// The details of a task: what a mesos.v1.Task says that only those want to know who show it
// (labels, discovery, container, health check, kill policy, user, limits). A master with a million
// tasks keeps them as the bytes they came as, and does not look into them.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"

// Moves them out of the message: an encoded Task with nothing else in it. Empty when there are
// none.
ProtobufCBinaryData task_details_take(Mesos__V1__Task *task, struct arena *arena);

// Moves them into a message that has none, and nothing else that the bytes may say. -EBADMSG or
// -EFBIG: they are unsound, and the message is as it was.
int task_details_put(Mesos__V1__Task *task, struct arena *arena, const void *details, size_t size,
                     struct error *err);
