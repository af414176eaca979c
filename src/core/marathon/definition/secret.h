// SPDX-License-Identifier: Apache-2.0
//
// Secrets of apps and pods. `secrets` names them: {"db": {"source": "shop/db"}}. Variables, volumes
// and images refer to them by name: {"secret": "db"}. A task gets references, which its agent
// resolves (docs/admin/security.md). The service never sees a secret's value.

#pragma once

#include "marathon/definition/definition.h"
#include "proto/mesos.pb-c.h"

// Returns NULL if `name` is NULL, or if the definition has no such secret.
Mesos__V1__Secret *secret_make(const Marathon__App *app, const char *name, struct arena *arena);
// Reports a problem if the object at `at` refers to a secret that the definition lacks. `name` may
// be NULL.
void secret_check(struct problems *p, const Marathon__App *app, const char *name,
                  const struct place *at);
// The same for each variable of an environment.
void secret_check_environment(struct problems *p, const Marathon__App *app,
                              Marathon__VariableEntry *const *variables, size_t count,
                              const struct place *at);
