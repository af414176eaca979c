// SPDX-License-Identifier: Apache-2.0
//
// Secrets that a container gets: in its environment, and as files (isolators/volume_secret.c). They
// are looked up before it starts. One of type VALUE is there already; for one of type REFERENCE the
// program of --secret_resolver is run. It reads the secret as JSON, a line:
//     {"type":"REFERENCE","reference":{"name":"db","key":"password"}}
// and answers with the value as JSON, {"data":"..."} in base64, and status 0. What it says on
// standard error goes to the agent's log when it fails.
//
// Values live in the container's description and in its order, both in memory.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"
#include "proto/mesos.pb-c.h"

struct container;

enum {
    SECRET_SIZE_MAX = 1 << 20,
    SECRETS_MAX = 256, // of a container
};

// In the description's arena.
struct container_secret {
    const Mesos__V1__Secret *from;
    const Mesos__V1__Image *logins_of; // that is pulled with it; else
    const char *variable;              // that gets it; NULL: it is a file:
    const char *target;                // in the sandbox, or absolute
    bool is_read_only;
    const void *data; // NULL: it was not looked up yet
    size_t size;
};

// Adds those of the container's environment. -ENOTSUP: a reference, and nobody resolves it.
int container_list_secrets(struct container *container, struct error *err);
int container_add_secret(struct container *container, const struct container_secret *secret,
                         struct error *err);

// Looks them up. False: it takes a while; then the container goes into the queue again, or fails.
bool container_resolve_secrets(struct container *container);
