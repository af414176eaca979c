// SPDX-License-Identifier: Apache-2.0
//
// Secrets in the messages of tasks and executors. A secret of type VALUE is plain text, so only the
// agent that starts the task may get it. It is removed from everything that is stored for display
// or sent to others.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"

// Returns the message itself if it has no secret values, or else a copy in the arena with empty
// ones. NULL is fine.
const ProtobufCMessage *secrets_hide(const ProtobufCMessage *message, struct arena *arena);
// The same, keeping the pointer's type.
#define SECRETS_HIDE(message, arena)                                                               \
    ((__typeof__(message))(uintptr_t)secrets_hide((const ProtobufCMessage *)(message), (arena)))

// Checks that the secret's fields match its type. Returns -EINVAL with Mesos' text.
int secret_validate(const Mesos__V1__Secret *secret, struct error *err);
