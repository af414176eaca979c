// SPDX-License-Identifier: Apache-2.0
//
// Secrets of apps and pods. Variables, volumes and images refer to them by name: {"secret": "db"}.
// That is a stored secret of the task's user (model/stored_secret.h), unless `secrets` has the
// name, as in {"db": {"source": "shop/db"}} for the agent's resolver. A task gets only references.

#pragma once

#include "marathon/definition/definition.h"
#include "proto/mesos.pb-c.h"

// Returns NULL if `name` is NULL.
Mesos__V1__Secret *secret_make(const Marathon__App *app, const char *name, struct arena *arena);

// `user` is NULL if the definition names none. `at` is the object that has the field `secret`.
typedef void secret_visit_fn(void *ctx, const char *name, const char *user, const struct place *at);
// Visits each use of a stored secret in an app or pod.
void secret_visit_stored(const Marathon__App *app, const struct place *at, secret_visit_fn *visit,
                         void *ctx);
// Reports each name that `secrets` lacks, and that cannot be a stored secret.
void secret_check(struct problems *p, const struct definition_rules *rules,
                  const Marathon__App *app, const struct place *at);
