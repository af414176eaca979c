// SPDX-License-Identifier: Apache-2.0
//
// A request that a Java thread waits for, and its result. The requester holds a reference, and so
// does the backend until it has answered. Each kind of request has a struct future as its first
// member.

#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/list.h"

struct future {
    void (*free)(struct future *future); // frees the request after the last release
    struct list link;                    // in the backend's queue
    // Guarded by the lock.
    pthread_mutex_t lock;
    pthread_cond_t changed;
    unsigned holders;
    bool is_done;     // the request won't change any more
    struct error why; // code 0: it succeeded
};

void future_init(struct future *future, void (*free)(struct future *future)); // held once
void future_hold(struct future *future);
void future_release(struct future *future);
void future_finish(struct future *future, const struct error *why); // NULL: it succeeded
bool future_is_done(struct future *future);
// Waits until it is done. Returns false after `timeout_ms`; a negative one means no timeout.
bool future_await(struct future *future, int64_t timeout_ms);
