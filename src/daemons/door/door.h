// SPDX-License-Identifier: Apache-2.0
//
// mesos-door, the daemon on each member machine of a secure cluster (docs/admin/auth-proxy.md).

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "env/service.h"

struct door;

struct door_options {
    char *membership;                  // the folder
    int64_t master_port, service_port; // on loopback; 0: closed
    bool admit_root;
};

// Reads the folder, makes it the working directory, and begins to serve. `options` must stay valid.
int door_new(struct env *env, const struct door_options *options, struct door **ret_door,
             struct error *err);
void door_free(struct door *door);
service_describe_fn door_describe;
