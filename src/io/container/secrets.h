// SPDX-License-Identifier: Apache-2.0
//
// A container's secrets, as variables and as files (isolators/volume_secret.c). They are resolved
// before it starts. A secret of type VALUE needs nothing; for type REFERENCE the --secret_resolver
// program is run. It reads one line of JSON:
//     {"type":"REFERENCE","reference":{"name":"db","key":"password"}}
// It prints the value as {"data":"BASE64"} and exits with 0. If it fails, its standard error goes
// to the agent's log.
//
// The value of a stored secret (model/stored_secret.h) comes with the launch instead.
//
// Values stay in memory: in the container's spec and in its order.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"
#include "model/stored_secret.h"
#include "proto/mesos.pb-c.h"

struct container;

enum {
    SECRET_SIZE_MAX = 1 << 20,
    SECRETS_MAX = 256, // per container
};

// Lives in the spec's arena. One of `logins_of`, `variable` and `target` is set.
struct container_secret {
    const Mesos__V1__Secret *from;
    const Mesos__V1__Image *logins_of; // the image whose registry logins it holds
    const char *variable;              // the name of the variable that gets it
    const char *target;                // the file that gets it: in the sandbox, or absolute
    bool is_read_only;
    const void *data; // NULL: not resolved yet
    size_t size;
};

// Adds the secrets in the container's environment. -ENOTSUP: a reference, but no --secret_resolver.
int container_list_secrets(struct container *container, struct error *err);
int container_add_secret(struct container *container, const struct container_secret *secret,
                         struct error *err);

// The stored secret of the container's user, if it came with the launch; else NULL.
const struct stored_secret *container_find_stored_secret(const struct container *container,
                                                         const char *name);

// Resolves the secrets. False: the container is waiting, and will be queued again or fail.
bool container_resolve_secrets(struct container *container);
