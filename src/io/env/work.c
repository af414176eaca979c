// SPDX-License-Identifier: Apache-2.0
//
// Work on threads. Each pool has a queue and a few threads, created on demand. The threads and the
// loop share `struct env_pools`, and the last to leave frees it. So a thread stuck on a disk or a
// name service blocks neither env_free nor the program's exit.
//
//   WAITING ──a thread is free──> RUNNING ──run() returned──> RUN ──the loop──> done()
//      └────── env_work_forget, env_free ──────┴───────────────┴──────────────> drop()

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <time.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "env/env_internal.h"
#include "env/thread.h"
#include "wire/wire.h"

#define THREAD_RETRY_NS (100 * NS_PER_MS)

enum { HANDSHAKE_THREADS_MIN = 2, HANDSHAKE_THREADS_MAX = 32 };

// ENV_POOL_PLACES is large because each task may name a path on a dead file system, and block a
// thread there. ENV_POOL_HANDSHAKES depends on the machine.
static const unsigned thread_count_max[ENV_POOL_COUNT] = {
    [ENV_POOL_NAMES] = 8,     [ENV_POOL_USERS] = 4,    [ENV_POOL_FILES] = 4,
    [ENV_POOL_DISKS] = 1,     [ENV_POOL_REMOVALS] = 2, [ENV_POOL_PACKING] = 2,
    [ENV_POOL_SECRETS] = 2,   [ENV_POOL_USAGE] = 1,    [ENV_POOL_PORTS] = 1,
    [ENV_POOL_ANSWERS] = 1,   [ENV_POOL_VOLUMES] = 4,  [ENV_POOL_PLACES] = 256,
    [ENV_POOL_SANDBOXES] = 1, [ENV_POOL_LISTINGS] = 4, [ENV_POOL_ENDED] = 1,
    [ENV_POOL_STRAYS] = 4,    [ENV_POOL_JOURNAL] = 1,
};

struct pool {
    struct env_pools *all;
    pthread_cond_t is_asked;
    struct list waiting; // env_work.link
    unsigned waiting_count;
    unsigned thread_count, thread_count_max;
    unsigned idle_count;
};

struct env_pools {
    pthread_mutex_t lock; // guards all that follows
    struct pool pools[ENV_POOL_COUNT];
    struct list done;    // env_work.link: finished work for the loop
    uv_async_t *async;   // wakes the loop
    bool is_ending;      // env_free has begun
    unsigned idle_count; // threads that wait, in all pools
    pthread_cond_t thread_left;
    struct buf *left; // pthread_t: the threads that env_free will join; set only while it waits
    pthread_cond_t is_run; // for env_work_wait
    unsigned holders;      // threads, and the env
};

// ---- threads ----

// Drops one reference. Call it with the lock held; it unlocks.
static void release(struct env_pools *all)
{
    bool is_last = --all->holders == 0;
    pthread_mutex_unlock(&all->lock);
    if (!is_last)
        return;
    for (int i = 0; i < ENV_POOL_COUNT; i++)
        pthread_cond_destroy(&all->pools[i].is_asked);
    pthread_cond_destroy(&all->thread_left);
    pthread_cond_destroy(&all->is_run);
    pthread_mutex_destroy(&all->lock);
    mem_free(all);
}

// Waits for the pool's next work; returns NULL at shutdown. Call it with the lock held.
// With `has_result` it first wakes the loop. It unlocks for that, or the loop would sleep again at
// the lock. The handle stays valid meanwhile, because env_work_close waits for idle threads.
static struct env_work *take(struct pool *pool, bool has_result)
{
    struct env_pools *all = pool->all;
    pool->idle_count++;
    all->idle_count++;
    if (has_result) {
        pthread_mutex_unlock(&all->lock);
        uv_async_send(all->async);
        pthread_mutex_lock(&all->lock);
    }
    while (list_is_empty(&pool->waiting) && !all->is_ending)
        pthread_cond_wait(&pool->is_asked, &all->lock);
    pool->idle_count--;
    all->idle_count--;
    if (all->is_ending)
        return NULL;
    struct env_work *work = LIST_ENTRY(pool->waiting.next, struct env_work, link);
    list_remove(&work->link);
    pool->waiting_count--;
    work->state = ENV_WORK_RUNNING;
    return work;
}

static void *run_thread(void *ctx)
{
    struct pool *pool = ctx;
    struct env_pools *all = pool->all;
    check_is_on_worker = true;
    pthread_mutex_lock(&all->lock);
    for (struct env_work *work = take(pool, false); work != NULL; work = take(pool, true)) {
        pthread_mutex_unlock(&all->lock);
        work->run(work);
        pthread_mutex_lock(&all->lock);
        if (all->is_ending) {
            pthread_mutex_unlock(&all->lock);
            work->drop(work);
            pthread_mutex_lock(&all->lock);
            break;
        }
        work->state = ENV_WORK_RUN;
        list_append(&all->done, &work->link);
        pthread_cond_broadcast(&all->is_run);
    }
    pthread_t self = pthread_self();
    if (all->left != NULL)
        buf_append(all->left, &self, sizeof(self));
    else
        pthread_detach(self);
    pool->thread_count--;
    pthread_cond_signal(&all->thread_left);
    release(all);
    return NULL;
}

struct thread_start {
    void *(*run)(void *ctx);
    void *ctx;
};

static void *run_and_clean_up(void *ctx)
{
    struct thread_start start = *(struct thread_start *)ctx;
    mem_free(ctx);
    void *result = start.run(start.ctx);
    wire_end_thread();
    return result;
}

int env_thread_new(pthread_t *ret_thread, void *(*run)(void *ctx), void *ctx)
{
    struct thread_start *start = mem_alloc(sizeof(*start));
    *start = (struct thread_start){run, ctx};
    sigset_t every, before;
    sigfillset(&every);
    // A fault whose signal is blocked ends the process without running its handler.
    static const int faults[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE};
    for (size_t i = 0; i < ARRAY_COUNT(faults); i++)
        sigdelset(&every, faults[i]);
    pthread_sigmask(SIG_SETMASK, &every, &before);
    int r = pthread_create(ret_thread, NULL, run_and_clean_up, start);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (r != 0)
        mem_free(start);
    return r;
}

unsigned env_handshake_thread_count(void)
{
    cpu_set_t cores; // the call fails if the machine has more cores than the set can hold
    if (sched_getaffinity(0, sizeof(cores), &cores) < 0 ||
        CPU_COUNT(&cores) > HANDSHAKE_THREADS_MAX)
        return HANDSHAKE_THREADS_MAX;
    unsigned count = (unsigned)CPU_COUNT(&cores);
    return count > HANDSHAKE_THREADS_MIN ? count : HANDSHAKE_THREADS_MIN;
}

// Starts another thread if work is waiting. False: that failed, and the pool has no thread.
static bool add_thread(struct pool *pool)
{
    if (pool->waiting_count <= pool->idle_count || pool->thread_count >= pool->thread_count_max)
        return true;
    pthread_t thread;
    if (env_thread_new(&thread, run_thread, pool) != 0)
        return pool->thread_count > 0;
    pool->thread_count++;
    pool->all->holders++;
    return true;
}

static void add_threads(struct timer *timer, struct instant)
{
    struct env *env = CONTAINER_OF(timer, struct env, thread_retry);
    struct env_pools *all = env->pools;
    bool is_enough = true;
    pthread_mutex_lock(&all->lock);
    for (int i = 0; i < ENV_POOL_COUNT; i++)
        is_enough = add_thread(&all->pools[i]) && is_enough;
    pthread_mutex_unlock(&all->lock);
    if (!is_enough)
        env_timer_set(env, &env->thread_retry, THREAD_RETRY_NS);
}

// ---- the loop ----

static void on_async(uv_async_t *async)
{
    struct env *env = CHECK_CAST(env, ENV_MAGIC, async->data);
    struct env_pools *all = env->pools;
    if (all == NULL)
        return;
    pthread_mutex_lock(&all->lock);
    while (!list_is_empty(&all->done)) {
        struct env_work *work = LIST_ENTRY(all->done.next, struct env_work, link);
        list_remove(&work->link);
        pthread_mutex_unlock(&all->lock);
        if (work->is_forgotten) {
            work->drop(work);
        } else {
            env_step(env, ENV_STEP_RESULT, work->place);
            work->done(work);
        }
        pthread_mutex_lock(&all->lock);
    }
    pthread_mutex_unlock(&all->lock);
}

void env_work_start_at(struct env *env, enum env_pool which, struct env_work *work,
                       const char *place)
{
    struct env_pools *all = env->pools;
    struct pool *pool = &all->pools[which];
    work->env = env;
    work->place = place;
    work->pool = which;
    work->state = ENV_WORK_WAITING;
    work->is_forgotten = false;
    pthread_mutex_lock(&all->lock);
    list_init(&work->link);
    list_append(&pool->waiting, &work->link);
    pool->waiting_count++;
    bool is_enough = add_thread(pool);
    pthread_mutex_unlock(&all->lock);
    pthread_cond_signal(&pool->is_asked); // only now, or the thread would sleep again at the lock
    if (!is_enough) {
        log_warning("The system allows no more threads; trying again");
        env_timer_set(env, &env->thread_retry, THREAD_RETRY_NS);
    }
}

void env_work_forget(struct env_work *work)
{
    if (work == NULL)
        return;
    struct env_pools *all = work->env->pools;
    pthread_mutex_lock(&all->lock);
    bool is_waiting = work->state == ENV_WORK_WAITING;
    if (is_waiting) {
        list_remove(&work->link);
        all->pools[work->pool].waiting_count--;
    }
    work->is_forgotten = true;
    pthread_mutex_unlock(&all->lock);
    if (is_waiting)
        work->drop(work);
}

bool env_work_wait(struct env *env, enum env_pool pool, struct env_work *work, int64_t patience_ns)
{
    env_work_start(env, pool, work);
    return env_work_await(env, work, patience_ns);
}

bool env_work_await(struct env *env, struct env_work *work, int64_t patience_ns)
{
    struct env_pools *all = env->pools;
    struct timespec end;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &end) == 0);
    end.tv_sec += patience_ns / NS_PER_S;
    pthread_mutex_lock(&all->lock);
    while (work->state != ENV_WORK_RUN &&
           pthread_cond_clockwait(&all->is_run, &all->lock, CLOCK_MONOTONIC, &end) == 0) {
    }
    bool is_run = work->state == ENV_WORK_RUN;
    if (is_run)
        list_remove(&work->link);
    pthread_mutex_unlock(&all->lock);
    if (!is_run)
        env_work_forget(work);
    return is_run;
}

// ---- set-up and clean-up ----

void env_work_open(struct env *env)
{
    struct env_pools *all = mem_zalloc(sizeof(*all));
    CHECK(pthread_mutex_init(&all->lock, NULL) == 0);
    CHECK(pthread_cond_init(&all->thread_left, NULL) == 0);
    CHECK(pthread_cond_init(&all->is_run, NULL) == 0);
    for (int i = 0; i < ENV_POOL_COUNT; i++) {
        all->pools[i].all = all;
        all->pools[i].thread_count_max =
            i == ENV_POOL_HANDSHAKES ? env_handshake_thread_count() : thread_count_max[i];
        list_init(&all->pools[i].waiting);
        CHECK(pthread_cond_init(&all->pools[i].is_asked, NULL) == 0);
    }
    list_init(&all->done);
    all->holders = 1;
    all->async = &env->async;
    env->pools = all;
    env->thread_retry.run = add_threads;
    CHECK(uv_async_init(&env->loop, &env->async, on_async) == 0);
    env->async.data = env;
}

static void move_all(struct list *from, struct list *to)
{
    while (!list_is_empty(from)) {
        struct list *first = from->next;
        list_remove(first);
        list_append(to, first);
    }
}

// Waits until the threads have ended. Only at their end do OpenSSL and the resolver free what they
// keep for each thread, and that must not overlap with the program's exit.
static void join_all(const struct buf *threads)
{
    pthread_t thread;
    for (size_t at = 0; at < threads->size; at += sizeof(thread)) {
        memcpy(&thread, threads->data + at, sizeof(thread));
        pthread_join(thread, NULL);
    }
}

void env_work_close(struct env *env)
{
    struct env_pools *all = TAKE_PTR(env->pools);
    struct list dropped = LIST_INIT(dropped);
    struct buf left AUTO_BUF = BUF_INIT;
    env_timer_cancel(env, &env->thread_retry);
    pthread_mutex_lock(&all->lock);
    all->is_ending = true;
    all->left = &left;
    move_all(&all->done, &dropped);
    for (int i = 0; i < ENV_POOL_COUNT; i++) {
        move_all(&all->pools[i].waiting, &dropped);
        pthread_cond_broadcast(&all->pools[i].is_asked);
    }
    // Wait for the pools that only compute: they always finish, and may use the loop's data.
    while (all->idle_count > 0 || all->pools[ENV_POOL_PACKING].thread_count > 0 ||
           all->pools[ENV_POOL_HANDSHAKES].thread_count > 0)
        pthread_cond_wait(&all->thread_left, &all->lock);
    all->left = NULL;
    release(all);
    join_all(&left);
    LIST_FOREACH (&dropped, struct env_work, link, work) {
        list_remove(&work->link);
        work->drop(work);
    }
}
