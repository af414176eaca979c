// SPDX-License-Identifier: Apache-2.0
//
// Reads a clock of the system. Code on a loop uses env_now instead. This header needs no library,
// so threads and the small static programs can use it too.

#pragma once

#include <stdint.h>
#include <time.h>

#include "base/timer.h"

// Returns nanoseconds. Reading cannot fail for the clocks that every Linux has.
static inline int64_t env_read_clock(clockid_t clock)
{
    struct timespec now = {0};
    clock_gettime(clock, &now);
    return now.tv_sec * NS_PER_S + now.tv_nsec;
}

// The monotonic clock, in milliseconds.
static inline int64_t env_read_ms(void)
{
    return env_read_clock(CLOCK_MONOTONIC) / NS_PER_MS;
}
