// SPDX-License-Identifier: Apache-2.0
//
// A request that one of Java's threads waits for, and what came of it. Who asks holds it, and who
// answers until that is done. Each kind of request has a struct future as its first member.

#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/list.h"

struct future {
    void (*free)(struct future *future); // after the last holder; all but what future_init made
    struct list link;                    // for who answers
    // Guarded by the lock.
    pthread_mutex_t lock;
    pthread_cond_t changed;
    unsigned holders;
    bool is_done;     // nobody writes to the request any more
    struct error why; // code 0: it succeeded
};

void future_init(struct future *future, void (*free)(struct future *future)); // held once
void future_hold(struct future *future);
void future_release(struct future *future);
void future_finish(struct future *future, const struct error *why); // NULL: it succeeded
bool future_is_done(struct future *future);
// Waits until it is done; false: `timeout_ms` have passed. Below 0: for as long as it takes.
bool future_await(struct future *future, int64_t timeout_ms);
