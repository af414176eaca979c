// SPDX-License-Identifier: Apache-2.0
//
// Timers without a clock: a heap of deadlines. Each core owns one. The code that drives the core
// asks for the next deadline, and runs the timers that are due.

#pragma once

#include <stdbool.h>
#include <stdckdint.h>
#include <stddef.h>
#include <stdint.h>

// The clocks at one moment, in nanoseconds. The cores get the time in this form.
struct instant {
    int64_t mono;   // monotonic: for deadlines and durations
    int64_t wall;   // since 1970: for display and for messages
    int64_t behind; // the total time that this process was stopped, or left its input unread
};

// The listening clock. It measures how long a peer has been silent, since it stands still while
// this process is too slow to hear the peer.
static inline int64_t time_listened(struct instant now)
{
    return now.mono - now.behind;
}

constexpr int64_t NS_PER_US = 1000;
constexpr int64_t NS_PER_MS = 1000000;
constexpr int64_t NS_PER_S = 1000000000;

// Saturating addition, for times that come from input. INT64_MAX is a deadline that never comes.
static inline int64_t time_add(int64_t a, int64_t b)
{
    int64_t sum;
    return !ckd_add(&sum, a, b) ? sum : b > 0 ? INT64_MAX : INT64_MIN;
}

// Converts with saturation; NaN gives 0.
static inline int64_t time_from_ns(double ns)
{
    return ns >= 0x1p63 ? INT64_MAX : ns <= -0x1p63 ? INT64_MIN : ns == ns ? (int64_t)ns : 0;
}

static inline int64_t time_from_s(int64_t seconds)
{
    int64_t ns;
    return !ckd_mul(&ns, seconds, NS_PER_S) ? ns : seconds > 0 ? INT64_MAX : INT64_MIN;
}

struct timer {
    int64_t deadline; // monotonic nanoseconds
    uint64_t order;   // equal deadlines run in the order in which they were set
    size_t position;  // where timer.c keeps it; 0 while not set
    int64_t behind;   // a timeout's `instant.behind` when its deadline was set; else INT64_MAX
    void (*run)(struct timer *timer, struct instant now);
    const char *place; // source line that set it, or NULL: for the log of slow turns
};

void timer_only_wakes(struct timer *timer, struct instant now); // a `run` that does nothing

struct timers {
    struct timer **heap;
    size_t count;
    size_t capacity;
    uint64_t next_order;
    struct timer **due; // during timers_run(): the due timers; NULL once run
    size_t due_count;
    size_t due_capacity;
    void (*on_run)(struct timers *timers, const struct timer *timer); // before each; NULL is fine
    // Called after each timer; true leaves the other due timers for the next call. May be NULL.
    bool (*is_enough)(const struct timers *timers);
};

#define TIMERS_INIT ((struct timers){0})

void timers_free(struct timers *timers); // unsets all, frees the heap
// Sets a timer, or moves it if it is set. The caller fills in `timer->run` first.
void timer_set(struct timers *timers, struct timer *timer, int64_t deadline);
// Sets a timer that gives up on a peer. It runs after `delay_ns` on the listening clock.
void timer_set_timeout(struct timers *timers, struct timer *timer, struct instant now,
                       int64_t delay_ns);
void timer_cancel(struct timers *timers, struct timer *timer); // harmless when not set
static inline bool timer_is_set(const struct timer *timer)
{
    return timer->position != 0;
}
// The earliest deadline, or INT64_MAX.
int64_t timers_next(const struct timers *timers);
// Runs the timers that are due at `now`. A timer is unset before its callback runs, and may set
// itself again. A timer set by a callback runs in the next call at the earliest.
void timers_run(struct timers *timers, struct instant now);
