// SPDX-License-Identifier: Apache-2.0
//
// Secrets in messages of tasks and executors. One of type VALUE stands there as it is: it goes on
// to the agent that starts the task, and nowhere else. What is kept to be shown, or told to others,
// is hidden first.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"

// The message without them: itself where it has none, else a copy in the arena, in which they are
// empty. NULL is fine.
const ProtobufCMessage *secrets_hide(const ProtobufCMessage *message, struct arena *arena);
// The same for a pointer to a message's own type.
#define SECRETS_HIDE(message, arena)                                                               \
    ((__typeof__(message))(uintptr_t)secrets_hide((const ProtobufCMessage *)(message), (arena)))

// What must hold whoever resolves it; -EINVAL with Mesos' text.
int secret_validate(const Mesos__V1__Secret *secret, struct error *err);
