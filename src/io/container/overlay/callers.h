// SPDX-License-Identifier: Apache-2.0
//
// Finds out on a thread whether peers have TCP connections to a container's listening ports.

#pragma once

#include "env/env.h"

struct callers_query {
    pid_t pid;                        // of a process in the container's network
    uint32_t address, subnet, prefix; // the container's in the overlay
    // `has_callers` is also true if the container's sockets cannot be read.
    void (*on_done)(void *ctx, bool has_callers);
    void *ctx;
};

// The result is freed after `on_done`. Until then, env_work_forget cancels it.
struct env_work *callers_find(struct env *env, const struct callers_query *query);
