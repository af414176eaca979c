// SPDX-License-Identifier: Apache-2.0
//
// Loaded into user-mode Linux by uml_run (LD_PRELOAD). A second of the guest lasts SLOWER seconds
// of the host. So its programs see a machine that is so many times faster: their timeouts hold, and
// what they do each second leaves time for other work. The guest's kernel has one clock and one
// timer, and its processes have only the kernel's.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdint.h>
#include <time.h>

#ifndef SLOWER
#define SLOWER 1
#endif

enum { NS_PER_S = 1000 * 1000 * 1000 };

typedef int clock_function(clockid_t clock, struct timespec *now);
typedef int timer_function(timer_t timer, int flags, const struct itimerspec *wanted,
                           struct itimerspec *old);

static struct timespec scale(struct timespec span, int64_t factor, int64_t divisor)
{
    int64_t ns = (span.tv_sec * NS_PER_S + span.tv_nsec) * factor / divisor;
    return (struct timespec){ns / NS_PER_S, ns % NS_PER_S};
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    static clock_function *next;
    if (next == NULL)
        next = (clock_function *)dlsym(RTLD_NEXT, "clock_gettime");
    int r = next(clock, now);
    if (r == 0 && clock == CLOCK_MONOTONIC)
        *now = scale(*now, 1, SLOWER);
    return r;
}

int timer_settime(timer_t timer, int flags, const struct itimerspec *wanted, struct itimerspec *old)
{
    static timer_function *next;
    if (next == NULL)
        next = (timer_function *)dlsym(RTLD_NEXT, "timer_settime");
    struct itimerspec longer = {scale(wanted->it_interval, SLOWER, 1),
                                scale(wanted->it_value, SLOWER, 1)};
    return next(timer, flags, &longer, old);
}
