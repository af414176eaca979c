// SPDX-License-Identifier: Apache-2.0
//
// Shared by the library's schedulers and executors: an event loop that other threads can wake,
// public errors, and the user's extra JSON fields.

#pragma once

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "env/env.h"
#include "wire/json.h"
#include "wire/wire.h"
#include <mesos/message.h>

struct host {
    struct env *env;
    uv_async_t *async; // freed by its close callback
    void (*woken)(void *ctx);
    void *ctx;
};

int host_open(struct host *host, void (*woken)(void *ctx), void *ctx, struct error *err);
// Close all other handles on the loop first.
void host_close(struct host *host);
void host_wake(struct host *host); // from any thread, and from a signal's handler

// Prints the library's warnings to standard error from now on, unless mesos_log was called.
void host_print_warnings(void);

// Copies an error to the caller's struct, which may be NULL. Returns `r`.
int host_fail(struct mesos_error *to, int r, const struct error *err);

// Copies a caller's struct, whose first member is its size. It may be from an older (shorter) or
// newer header than ours. Missing members become zero.
void host_copy(void *to, size_t to_size, const void *from);
// Appends the members of the JSON object `more`, which may be NULL, to the open object in `w`. They
// override earlier members, because the last duplicate key counts. -EINVAL if it is no object.
int host_put_more(struct json_writer *w, const char *more, const char *what, struct error *err);
// Writes `key`: {"value": `value`}, the form of all ids.
void host_put_value(struct json_writer *w, const char *key, const char *value);
const struct mesos_message *host_message(const void *message); // casts a protobuf-c message
