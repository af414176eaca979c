// SPDX-License-Identifier: Apache-2.0
//
// A 4-ary heap, ordered by (deadline, order). The due timers move from the heap to an array before
// the first one runs. Until it runs, such a timer still counts as set and can be cancelled or
// moved. `position` is the index in the heap plus one, or the index in that array with the top bit
// set.

#include "base/timer.h"

#include "base/check.h"
#include "base/mem.h"

#define DUE_BIT (~(SIZE_MAX >> 1))

enum { BATCH_MAX = 64 };

static bool is_before(const struct timer *a, const struct timer *b)
{
    return a->deadline != b->deadline ? a->deadline < b->deadline : a->order < b->order;
}

static void place(struct timers *timers, struct timer *timer, size_t at)
{
    timers->heap[at] = timer;
    timer->position = at + 1;
}

static void sift_up(struct timers *timers, struct timer *timer, size_t at)
{
    while (at > 0) {
        size_t parent = (at - 1) / 4;

        if (!is_before(timer, timers->heap[parent]))
            break;
        place(timers, timers->heap[parent], at);
        at = parent;
    }
    place(timers, timer, at);
}

static void sift_down(struct timers *timers, struct timer *timer, size_t at)
{
    for (;;) {
        size_t child = at * 4 + 1, least = child;
        size_t end = child + 4 < timers->count ? child + 4 : timers->count;

        if (child >= timers->count)
            break;
        for (size_t i = child + 1; i < end; i++)
            if (is_before(timers->heap[i], timers->heap[least]))
                least = i;
        if (!is_before(timers->heap[least], timer))
            break;
        place(timers, timers->heap[least], at);
        at = least;
    }
    place(timers, timer, at);
}

// Puts `timer` into the vacant place `at`, and restores the heap order.
static void settle(struct timers *timers, struct timer *timer, size_t at)
{
    if (at > 0 && is_before(timer, timers->heap[(at - 1) / 4]))
        sift_up(timers, timer, at);
    else
        sift_down(timers, timer, at);
}

static void heap_remove(struct timers *timers, size_t at)
{
    struct timer *last = timers->heap[--timers->count];

    timers->heap[at]->position = 0;
    if (at != timers->count)
        settle(timers, last, at);
}

void timers_free(struct timers *timers)
{
    for (size_t i = 0; i < timers->count; i++)
        timers->heap[i]->position = 0;
    for (size_t i = 0; i < timers->due_count; i++)
        if (timers->due[i] != NULL)
            timers->due[i]->position = 0;
    mem_free(timers->heap);
    mem_free(timers->due);
    *timers = TIMERS_INIT;
}

static void heap_add(struct timers *timers, struct timer *timer)
{
    if (timers->count == timers->capacity) {
        timers->capacity = timers->capacity != 0 ? timers->capacity * 2 : 16;
        timers->heap = mem_realloc_array(timers->heap, timers->capacity, sizeof(*timers->heap));
    }
    sift_up(timers, timer, timers->count++);
}

void timer_set(struct timers *timers, struct timer *timer, int64_t deadline)
{
    CHECK(timer->run != NULL);
    if (timer->position & DUE_BIT)
        timer_cancel(timers, timer);
    timer->deadline = deadline;
    timer->behind = INT64_MAX;
    timer->order = timers->next_order++;
    if (timer->position != 0) {
        settle(timers, timer, timer->position - 1);
        return;
    }
    heap_add(timers, timer);
}

void timer_set_timeout(struct timers *timers, struct timer *timer, struct instant now,
                       int64_t delay_ns)
{
    timer_set(timers, timer, time_add(now.mono, delay_ns));
    timer->behind = now.behind;
}

void timer_cancel(struct timers *timers, struct timer *timer)
{
    if (timer->position == 0)
        return;
    if (timer->position & DUE_BIT) {
        timers->due[timer->position & ~DUE_BIT] = NULL;
        timer->position = 0;
    } else {
        CHECK(timers->heap[timer->position - 1] == timer);
        heap_remove(timers, timer->position - 1);
    }
}

int64_t timers_next(const struct timers *timers)
{
    for (size_t i = 0; i < timers->due_count; i++)
        if (timers->due[i] != NULL)
            return timers->due[i]->deadline;
    return timers->count != 0 ? timers->heap[0]->deadline : INT64_MAX;
}

// Moves up to `most` due timers from the heap to the array. It stops at a timer that was set at
// `order` or later. A timeout is first extended by the time that the process has been behind.
static void collect_due(struct timers *timers, struct instant now, size_t most, uint64_t order)
{
    while (timers->due_count < most && timers->count != 0 &&
           timers->heap[0]->deadline <= now.mono && timers->heap[0]->order < order) {
        struct timer *timer = timers->heap[0];

        if (now.behind > timer->behind) {
            timer->deadline = time_add(timer->deadline, now.behind - timer->behind);
            timer->behind = now.behind;
            sift_down(timers, timer, 0);
            continue;
        }
        heap_remove(timers, 0);
        if (timers->due_count == timers->due_capacity) {
            timers->due_capacity = timers->due_capacity != 0 ? timers->due_capacity * 2 : 16;
            timers->due =
                mem_realloc_array(timers->due, timers->due_capacity, sizeof(*timers->due));
        }
        timer->position = timers->due_count | DUE_BIT;
        timers->due[timers->due_count++] = timer;
    }
}

// Returns whether `is_enough` stopped it.
static bool run_due(struct timers *timers, struct instant now)
{
    // A callback may call timers_free(), which sets due_count to 0.
    bool is_enough = false;
    for (size_t i = 0; i < timers->due_count; i++) {
        struct timer *timer = timers->due[i];

        if (timer == NULL)
            continue;
        timers->due[i] = NULL;
        timer->position = 0;
        if (is_enough) {
            heap_add(timers, timer);
            continue;
        }
        if (timers->on_run != NULL)
            timers->on_run(timers, timer);
        timer->run(timer, now);
        is_enough = timers->is_enough != NULL && timers->is_enough(timers);
    }
    timers->due_count = 0;
    return is_enough;
}

void timers_run(struct timers *timers, struct instant now)
{
    CHECK(timers->due_count == 0); // not reentrant
    // Timers that do not run go back into the heap, so few are taken out at a time.
    size_t most = timers->is_enough != NULL ? BATCH_MAX : SIZE_MAX;
    uint64_t order = timers->next_order;
    bool is_full;
    do {
        collect_due(timers, now, most, order);
        is_full = timers->due_count == most;
    } while (!run_due(timers, now) && is_full);
}

void timer_only_wakes(struct timer *, struct instant)
{
}
