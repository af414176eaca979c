// SPDX-License-Identifier: Apache-2.0
//
// Secrets of apps and pods: `secrets` gives them names, {"db": {"source": "shop/db"}}, and
// variables, volumes and images ask for them by these, {"secret": "db"}. A task gets references,
// which its agent resolves (docs/security.md): the service never sees a secret.

#pragma once

#include "marathon/shape.h"
#include "proto/mesos.pb-c.h"

extern const struct field secret_fields[];           // of a value of `secrets`
extern const struct field secret_reference_fields[]; // of {"secret": name}

// `holder` is a definition with `secrets`. NULL: it has none of that name.
Mesos__V1__Secret *secret_make(const struct json_tree *holder, const char *name,
                               struct arena *arena);
// A variable of the environment, where `given` is {"secret": name}.
Mesos__V1__Environment__Variable *secret_make_variable(const struct json_tree *holder,
                                                       const struct json_tree *given,
                                                       struct arena *arena);
// Tells when `user`, at that place, asks for a secret that `holder` has not. Harmless where it asks
// for none.
void secret_check(struct problems *p, const struct json_tree *holder, const struct json_tree *user,
                  const struct place *at);
// The same for each variable of an environment.
void secret_check_environment(struct problems *p, const struct json_tree *holder,
                              const struct json_tree *environment, const struct place *at);
