// SPDX-License-Identifier: Apache-2.0
//
// The translation of a service into an app. The app's values keep the lines of their sources, so
// that what mesos-marathon's checks find can be reported in the Compose file.

#pragma once

#include "compose/reader.h"

struct translation {
    struct compose *c;
    const struct json_tree *service;
    struct json_tree *app, *container;
};

// ---- apps.c ----

// Sets a member to a copy of `value`, unless that is NULL.
void compose_set_copy(struct compose *c, struct json_tree *object, const char *key,
                      const struct json_tree *value);
void compose_set_integer(struct compose *c, struct json_tree *object, const char *key,
                         int64_t value);
// Rounds a size of the model up. Does nothing for NULL, or a size below 1.
void compose_set_megabytes(struct compose *c, struct json_tree *object, const char *key,
                           const struct json_tree *size);
// Appends an object to the list in a member, and returns the object.
struct json_tree *compose_add_object(struct compose *c, struct json_tree *object, const char *key,
                                     const struct json_tree *at);
// The entry of the top-level "volumes", "networks", "secrets" or "configs", or a null value.
const struct json_tree *compose_declared(const struct compose *c, const char *kind,
                                         const char *name);

// ---- app_lifecycle.c, app_network.c, app_mounts.c ----

bool compose_has_one_replica(const struct json_tree *service); // or none
void compose_add_lifecycle(const struct translation *t);       // after the routes and the GPUs
void compose_add_network(const struct translation *t);
void compose_note_binds(struct compose *c); // of all services, before the first gets its mounts
void compose_add_mounts(const struct translation *t);

// ---- uploads.c ----
// `volume` is an entry of container.volumes, which gets a secret as its source.

// Takes a file or a directory.
void compose_upload_path(struct compose *c, struct json_tree *volume, const char *path,
                         bool is_secret);
void compose_upload_text(struct compose *c, struct json_tree *volume, const char *text);
void compose_need_secret(struct compose *c, const char *name); // which the owner sets
