// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/future.h"

#include <errno.h>
#include <time.h>

#include "base/timer.h"

void future_init(struct future *f, void (*free)(struct future *future))
{
    f->free = free;
    f->holders = 1;
    list_init(&f->link);
    pthread_mutex_init(&f->lock, NULL);
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&f->changed, &attributes);
    pthread_condattr_destroy(&attributes);
}

void future_hold(struct future *f)
{
    pthread_mutex_lock(&f->lock);
    f->holders++;
    pthread_mutex_unlock(&f->lock);
}

void future_release(struct future *f)
{
    pthread_mutex_lock(&f->lock);
    bool is_last = --f->holders == 0;
    pthread_mutex_unlock(&f->lock);
    if (!is_last)
        return;
    pthread_mutex_destroy(&f->lock);
    pthread_cond_destroy(&f->changed);
    f->free(f);
}

void future_finish(struct future *f, const struct error *why)
{
    pthread_mutex_lock(&f->lock);
    f->is_done = true;
    if (why != NULL)
        f->why = *why;
    pthread_cond_broadcast(&f->changed);
    pthread_mutex_unlock(&f->lock);
}

bool future_is_done(struct future *f)
{
    pthread_mutex_lock(&f->lock);
    bool is_done = f->is_done;
    pthread_mutex_unlock(&f->lock);
    return is_done;
}

bool future_await(struct future *f, int64_t timeout_ms)
{
    struct timespec end;
    clock_gettime(CLOCK_MONOTONIC, &end);
    // Cap the timeout at a hundred years, to avoid overflow.
    int64_t ms_max = (int64_t)100 * 365 * 86400 * 1000;
    int64_t ns = end.tv_nsec + (timeout_ms % 1000) * NS_PER_MS;
    end.tv_sec += (timeout_ms < ms_max ? timeout_ms : ms_max) / 1000 + ns / NS_PER_S;
    end.tv_nsec = ns % NS_PER_S;
    pthread_mutex_lock(&f->lock);
    int r = 0;
    while (!f->is_done && r != ETIMEDOUT)
        r = timeout_ms < 0 ? pthread_cond_wait(&f->changed, &f->lock)
                           : pthread_cond_timedwait(&f->changed, &f->lock, &end);
    bool is_done = f->is_done;
    pthread_mutex_unlock(&f->lock);
    return is_done;
}
