// SPDX-License-Identifier: Apache-2.0
//
// A *stored secret* is a value that the masters of a secure cluster keep for an owner (project.h).
//
// A task names it by a Secret of the type REFERENCE, as "meseta:NAME". The master looks NAME up
// among the secrets of the task's user, and sends the value beside the launch. The agent keeps it
// in memory only. All other references go to the node's --secret_resolver, so neither kind can
// shadow or reach the other.
//
// The secret "registry:HOST" is a Docker config.json. It goes with each launch of an image from
// that registry. No reference can name it, so no task reads it.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "proto/mesos.pb-c.h"

#define STORED_SECRET_PREFIX "meseta:"
#define STORED_LOGIN_PREFIX "registry:"
#define STORED_SECRET_NAME_RULE                                                                    \
    "up to 200 letters, digits, '_', '.' and '-', and does not begin with '.' or '-'"

enum { STORED_SECRET_SIZE_MAX = 512 * 1024 };

// A value on the node of a task that needs it.
struct stored_secret {
    const char *owner, *name;
    const char *data; // A null byte follows it.
    size_t size;
};

bool stored_secret_is_name(const char *name);
// Whether it is "registry:HOST" or "registry:HOST:PORT", as stored_login_name spells it.
bool stored_login_is_name(const char *name);
// Returns NULL unless `secret` refers to a stored secret. `secret` may be NULL.
const char *stored_secret_name(const Mesos__V1__Secret *secret);
// The name of the login for an image, such as "registry:docker.io" for "postgres:17".
char *stored_login_name(struct arena *arena, const char *image);
// The command that sets a secret. With an `owner` of NULL, it sets the caller's own.
char *stored_secret_command(struct arena *arena, const char *owner, const char *name);
