// SPDX-License-Identifier: Apache-2.0
//
// Exponential back-off with jitter. The limit doubles from `min_ns` to `max_ns`. Each delay is
// random within the upper half of it, so that the clients of a lost server don't all return at
// once.

#pragma once

#include <stdint.h>

struct backoff {
    int64_t min_ns;
    int64_t max_ns;
    int64_t next_ns; // the limit for the next delay
};

void backoff_init(struct backoff *backoff, int64_t min_ns, int64_t max_ns);
int64_t backoff_next(struct backoff *backoff); // returns the delay in ns, and doubles the limit
void backoff_reset(struct backoff *backoff);
