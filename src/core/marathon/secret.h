// SPDX-License-Identifier: Apache-2.0
//
// Secrets of apps and pods. `secrets` names them: {"db": {"source": "shop/db"}}. Variables, volumes
// and images refer to them by name: {"secret": "db"}. A task gets references, which its agent
// resolves (docs/security.md). The service never sees a secret's value.

#pragma once

#include "marathon/shape.h"
#include "proto/mesos.pb-c.h"

extern const struct field secret_fields[];           // of a value of `secrets`
extern const struct field secret_reference_fields[]; // of {"secret": name}

// `holder` is a definition with `secrets`. Returns NULL if it has no secret of that name.
Mesos__V1__Secret *secret_make(const struct json_tree *holder, const char *name,
                               struct arena *arena);
// Builds an environment variable from the member `given`, which is {"secret": name}.
Mesos__V1__Environment__Variable *secret_make_variable(const struct json_tree *holder,
                                                       const struct json_tree *given,
                                                       struct arena *arena);
// Reports a problem if the object `user` refers to a secret that `holder` does not define.
void secret_check(struct problems *p, const struct json_tree *holder, const struct json_tree *user,
                  const struct place *at);
// The same for each variable of an environment.
void secret_check_environment(struct problems *p, const struct json_tree *holder,
                              const struct json_tree *environment, const struct place *at);
