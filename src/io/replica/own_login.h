// SPDX-License-Identifier: Apache-2.0
//
// The login that a daemon shows to a master or to the other members of its group. It stands in a
// file, which is read at the start and again on SIGHUP.

#pragma once

#include "base/error.h"
#include "env/env.h"

struct own_login;

// Gets the value for an Authorization header.
typedef void own_login_fn(void *ctx, const char *header);

// Reads the file, and calls `take` before it returns and after each reload. `flag` is the name of
// the flag that has the path; it is not copied. Without a path it does nothing.
int own_login_new(struct env *env, const char *flag, const char *path, own_login_fn *take,
                  void *ctx, struct own_login **ret_login, struct error *err);
// NULL is fine; returns NULL.
struct own_login *own_login_free(struct own_login *login);
