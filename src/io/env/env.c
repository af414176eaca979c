// SPDX-License-Identifier: Apache-2.0
//
// The loop and its turn. One libuv iteration runs timers, pending callbacks, prepare, poll
// (sockets, processes, signals), check and close callbacks. Our turn ends in prepare, just before
// the loop sleeps: all hooks queued since the last sleep run there once. Deadlines are in our own
// heap. One uv_timer only bounds the sleep, and the check phase reads the input that had to wait
// (input.c) and runs the timers that are due.

#include "env/env.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/map.h"
#include "base/mem.h"
#include "env/clock.h"
#include "env/env_internal.h"

// ---- clocks and randomness ----

struct instant env_refresh_now(struct env *env)
{
    env_advance_clock(env, env_read_clock(CLOCK_MONOTONIC));
    env->now.wall = env_read_clock(CLOCK_REALTIME);
    env->now_is_stale = false;
    return env->now;
}

struct instant env_now(const struct env *env)
{
    if (env->now_is_stale) {
        // The time is a cache, so refreshing it does not break the promise of const.
        return env_refresh_now((struct env *)(uintptr_t)env);
    }
    return env->now;
}

int64_t env_turn_ns(const struct env *env)
{
    int64_t began = env_now(env).mono;
    return env_read_clock(CLOCK_MONOTONIC) - began;
}

void env_random(void *ret_data, size_t size)
{
    char *at = ret_data;
    while (size > 0) {
        ssize_t n = getrandom(at, size, 0);
        if (n < 0 && errno == EINTR)
            continue;
        CHECK(n > 0);
        at += n;
        size -= (size_t)n;
    }
}

uint64_t env_random_u64(void)
{
    uint64_t value;
    env_random(&value, sizeof(value));
    return value;
}

// ---- the turn ----

static void run_hooks(struct env *env)
{
    while (!list_is_empty(&env->hooks)) {
        struct env_hook *hook = LIST_ENTRY(env->hooks.next, struct env_hook, link);
        list_remove(&hook->link);
        env_step(env, ENV_STEP_HOOK, hook->place);
        hook->run(hook, env_now(env));
    }
}

static void on_alarm(uv_timer_t *alarm)
{
    struct env *env = CHECK_CAST(env, ENV_MAGIC, alarm->data);
    env->alarm_due_ms = UINT64_MAX;
}

// Sets the alarm to the next deadline. Both count milliseconds of the monotonic clock; rounding up
// means that the loop never wakes early to find nothing due.
static void set_alarm(struct env *env)
{
    int64_t next = timers_next(&env->timers);
    uint64_t due = UINT64_MAX;
    if (next != INT64_MAX)
        due = next <= 0 ? 0 : ((uint64_t)next + (NS_PER_MS - 1)) / NS_PER_MS;
    if (due == env->alarm_due_ms)
        return;
    env->alarm_due_ms = due;
    if (due == UINT64_MAX) {
        uv_timer_stop(&env->alarm);
        return;
    }
    uint64_t loop_ms = uv_now(&env->loop);
    uv_timer_start(&env->alarm, on_alarm, due > loop_ms ? due - loop_ms : 0, 0);
}

static void stay_awake(uv_idle_t *)
{
}

#define PIECE_NS (1 * NS_PER_MS)

static _Thread_local int64_t piece_end; // each thread has at most one loop

bool env_piece_is_over(void)
{
    return env_read_clock(CLOCK_MONOTONIC) >= piece_end;
}

// Runs pieces of background work after the turn's own hooks, each followed by the hooks it queued.
static void run_background(struct env *env)
{
    piece_end = env_read_clock(CLOCK_MONOTONIC) + PIECE_NS;
    do {
        struct env_hook *hook = LIST_ENTRY(env->background.next, struct env_hook, link);
        list_remove(&hook->link);
        env_step(env, ENV_STEP_HOOK, hook->place);
        hook->run(hook, env_now(env));
        run_hooks(env);
    } while (!list_is_empty(&env->background) && !env_piece_is_over());
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct env *env = CHECK_CAST(env, ENV_MAGIC, prepare->data);
    run_hooks(env);
    if (!list_is_empty(&env->background))
        run_background(env);
    env->reads_late = env_has_input_waiting(env);
    bool has_work = !list_is_empty(&env->background) || env->reads_late;
    if (has_work)
        uv_idle_start(&env->awake, stay_awake);
    else
        uv_idle_stop(&env->awake);
    set_alarm(env);
    env_advance_clock(env, env_read_clock(CLOCK_MONOTONIC));
    env->wake_due = has_work ? env->now.mono : timers_next(&env->timers);
    env->now_is_stale = true;
    env_heap_end_turn(env);
    env_busy_end_turn(env);
}

#define ENV_TIMERS_NS (10 * NS_PER_MS)

// Stops running timers after ENV_TIMERS_NS, so that many due timers do not starve the sockets.
static bool is_enough(const struct timers *timers)
{
    const struct env *env = CONTAINER_OF(timers, struct env, timers);
    return env_read_clock(CLOCK_MONOTONIC) > env->timers_end;
}

static void on_check(uv_check_t *check)
{
    struct env *env = CHECK_CAST(env, ENV_MAGIC, check->data);
    if (env->reads_late)
        env_read_waiting(env);
    if (timers_next(&env->timers) != INT64_MAX) {
        env->timers_end = env_read_clock(CLOCK_MONOTONIC) + ENV_TIMERS_NS;
        timers_run(&env->timers, env_now(env));
        env_step(env, ENV_STEP_OTHER, "");
    }
}

// Seeds the maps' hash when the program or library is loaded, so before any map is filled.
__attribute__((constructor)) static void seed_maps(void)
{
    map_seed(env_random_u64());
}

int env_new(struct env **ret_env, struct error *err)
{
    fd_fill_standard(O_RDWR); // libuv aborts if a socket gets descriptor 0, 1 or 2
    struct env *env = mem_zalloc(sizeof(*env));
    env->magic = ENV_MAGIC;
    int r = uv_loop_init(&env->loop);
    if (r < 0) {
        mem_free(env);
        return error_set(err, r, "cannot make an event loop: %s", uv_strerror(r));
    }
    list_init(&env->hooks);
    list_init(&env->background);
    list_init(&env->urgent);
    list_init(&env->waiting);
    list_init(&env->reloads);
    list_init(&env->children);
    env->timers = TIMERS_INIT;
    env->timers.is_enough = is_enough;
    env->alarm_due_ms = UINT64_MAX;
    CHECK(uv_prepare_init(&env->loop, &env->prepare) == 0);
    CHECK(uv_check_init(&env->loop, &env->check) == 0);
    CHECK(uv_timer_init(&env->loop, &env->alarm) == 0);
    CHECK(uv_idle_init(&env->loop, &env->awake) == 0);
    env->prepare.data = env;
    env->check.data = env;
    env->alarm.data = env;
    CHECK(uv_prepare_start(&env->prepare, on_prepare) == 0);
    CHECK(uv_check_start(&env->check, on_check) == 0);
    env_work_open(env);
    // Keep an existing SIGPIPE handler: a program that uses the library, or a JVM, has its own.
    struct sigaction present;
    if (sigaction(SIGPIPE, NULL, &present) == 0 && present.sa_handler == SIG_DFL)
        signal(SIGPIPE, SIG_IGN);
    env->woke = env->now.mono = env_read_clock(CLOCK_MONOTONIC);
    env_refresh_now(env);
    *ret_env = env;
    return 0;
}

static void report_open_handle(uv_handle_t *handle, void *)
{
    if (!uv_is_closing(handle)) {
        fprintf(stderr, "env_free: a handle of type %s is still open\n",
                uv_handle_type_name(handle->type));
    }
}

struct env *env_free(struct env *env)
{
    if (env == NULL)
        return NULL;
    CHECK(env->magic == ENV_MAGIC);
    env_children_forget(env);
    env_work_close(env);
    void *const own[] = {&env->prepare, &env->check, &env->alarm, &env->awake, &env->async};
    for (size_t i = 0; i < ARRAY_COUNT(own); i++)
        uv_unref(own[i]);
    for (int i = 0; i < ENV_SIGNAL_COUNT; i++)
        if (env->signals[i] != NULL)
            uv_unref((uv_handle_t *)&env->signals[i]->handle);
    // Closed handles need more turns to be freed. A handle left open is reported after a timeout,
    // instead of hanging here.
    int64_t deadline = env_read_clock(CLOCK_MONOTONIC) + 5 * NS_PER_S;
    while (run_hooks(env), uv_run(&env->loop, UV_RUN_NOWAIT) != 0) {
        if (env_read_clock(CLOCK_MONOTONIC) > deadline) {
            uv_walk(&env->loop, report_open_handle, NULL);
            CHECK(!"everything on the loop is closed before env_free");
        }
        struct timespec pause = {.tv_nsec = 200000};
        nanosleep(&pause, NULL);
    }
    for (size_t i = 0; i < ARRAY_COUNT(own); i++)
        uv_close(own[i], NULL);
    env_signals_close(env);
    CHECK(uv_loop_close(&env->loop) == 0);
    for (int i = 0; i < ENV_SIGNAL_COUNT; i++)
        mem_free(env->signals[i]);
    timers_free(&env->timers);
    mem_free(env->busy);
    mem_free(env);
    return NULL;
}

uv_loop_t *env_loop(struct env *env)
{
    return &env->loop;
}

int env_run(struct env *env)
{
    CHECK(env->magic == ENV_MAGIC);
    env->is_running = true;
    env_busy_begin(env);
    while (!env->stopped)
        uv_run(&env->loop, UV_RUN_DEFAULT);
    run_hooks(env);
    env_busy_end_turn(env);
    env->is_running = false;
    env->stopped = false;
    return env->status;
}

void env_stop(struct env *env, int status)
{
    env->stopped = true;
    env->status = status;
    uv_stop(&env->loop);
}

// ---- timers and hooks ----

struct timers *env_timers(struct env *env)
{
    return &env->timers;
}

void env_timer_set_at(struct env *env, struct timer *timer, int64_t delay_ns, const char *place)
{
    timer->place = place;
    timer_set(&env->timers, timer, time_add(env_now(env).mono, delay_ns));
}

void env_timeout_set_at(struct env *env, struct timer *timer, int64_t delay_ns, const char *place)
{
    timer->place = place;
    timer_set_timeout(&env->timers, timer, env_now(env), delay_ns);
}

void env_timer_cancel(struct env *env, struct timer *timer)
{
    timer_cancel(&env->timers, timer);
}

void env_at_turn_end_at(struct env *env, struct env_hook *hook, const char *place)
{
    if (list_is_empty(&hook->link)) {
        hook->place = place;
        list_append(&env->hooks, &hook->link);
    }
}

void env_in_background_at(struct env *env, struct env_hook *hook, const char *place)
{
    if (list_is_empty(&hook->link)) {
        hook->place = place;
        list_append(&env->background, &hook->link);
    }
}

void env_before_turn_end_at(struct env *env, struct env_hook *hook, const char *place)
{
    hook->place = place;
    list_remove(&hook->link);
    list_prepend(&env->hooks, &hook->link);
}

void env_hook_cancel(struct env_hook *hook)
{
    list_remove(&hook->link);
}
