// SPDX-License-Identifier: Apache-2.0
//
// Measures how long the loop's turns take, and their longest step. A turn is everything between two
// sleeps. Each call into the daemon begins a step (env_step), which ends when the next begins. A
// long turn is logged only after it has ended.

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/log.h"
#include "env/clock.h"
#include "env/env_internal.h"

#define LONG_NS (100 * NS_PER_MS) // longer turns are logged
#define TOLD_NS (1 * NS_PER_S)    // at most one such line in this time
#define LAG_CHECK_NS (10 * NS_PER_S)
#define WINDOW_NS (60 * NS_PER_S)

static const char *const kinds[ENV_STEP_COUNT] = {
    [ENV_STEP_OTHER] = "what has no name",
    [ENV_STEP_REQUEST] = "the request",
    [ENV_STEP_MESSAGE] = "the message",
    [ENV_STEP_TIMER] = "the timer set at",
    [ENV_STEP_HOOK] = "the turn's end asked for at",
    [ENV_STEP_RESULT] = "the result of",
};

static void raise_to(int64_t *most, int64_t value)
{
    if (value > *most)
        *most = value;
}

// A turn's first step was stamped before the sleep, so the sleep is subtracted from it.
static void end_step(struct env *env, int64_t now)
{
    struct env_busy *b = env->busy;
    if (!b->has_woken) {
        b->has_woken = true;
        int64_t slept = (int64_t)uv_metrics_idle_time(&env->loop) - b->slept;
        b->slept += slept;
        b->turn_began += slept;
        b->step_began += slept;
    }
    int64_t took = now - b->step_began;
    raise_to(&b->recent.steps_ns[b->kind], took);
    if (took > b->longest_ns) {
        b->longest_ns = took;
        b->longest_kind = b->kind;
        memcpy(b->longest_text, b->text, sizeof(b->text));
    }
    b->step_began = now;
}

static void add_text(struct env_busy *b, const char *text)
{
    size_t size = strnlen(text, sizeof(b->text) - 1 - b->text_size);
    memcpy(b->text + b->text_size, text, size);
    b->text_size += size;
    b->text[b->text_size] = '\0';
}

void env_step(struct env *env, enum env_step kind, const char *name)
{
    struct env_busy *b = env->busy;
    if (b == NULL)
        return;
    end_step(env, env_read_clock(CLOCK_MONOTONIC));
    b->kind = kind;
    b->text_size = 0;
    add_text(b, name);
}

void env_step_detail(struct env *env, const char *detail)
{
    struct env_busy *b = env->busy;
    if (b != NULL && detail != NULL) {
        add_text(b, " ");
        add_text(b, detail);
    }
}

static void tell(struct env_busy *b, int64_t now, int64_t took, int64_t computed)
{
    if (now - b->told_at < TOLD_NS) {
        b->untold_count++;
        return;
    }
    char more[64] = "";
    if (b->untold_count > 0) {
        snprintf(more, sizeof(more), " (and %u more were long since the last such line)",
                 b->untold_count);
    }
    for (char *at = b->longest_text; *at != '\0'; at++) // it may hold text that a peer sent
        if (*at < ' ' || *at > '~')
            *at = '?';
    log_warning("A turn of the loop took %lld ms, %lld of them on the processor; %lld ms went to "
                "%s %s%s",
                (long long)(took / NS_PER_MS), (long long)(computed / NS_PER_MS),
                (long long)(b->longest_ns / NS_PER_MS), kinds[b->longest_kind], b->longest_text,
                more);
    b->told_at = now;
    b->untold_count = 0;
}

// Warns if the process was behind for most of the time since the last check.
static void check_lag(struct env_busy *b, struct instant now)
{
    int64_t passed = now.mono - b->lag_checked.mono, behind = now.behind - b->lag_checked.behind;
    if (passed < LAG_CHECK_NS)
        return;
    if (behind > passed / 2)
        log_warning("This process was stopped or could not keep up with its input for %lld of the "
                    "last %lld s. That time does not count in the timeouts of its peers",
                    (long long)(behind / NS_PER_S), (long long)(passed / NS_PER_S));
    b->lag_checked = now;
}

static void begin_turn(struct env_busy *b, int64_t now)
{
    b->turn_began = b->step_began = now;
    b->has_woken = false;
    b->longest_ns = 0;
    b->longest_text[0] = b->text[0] = '\0';
    b->text_size = 0;
    b->kind = ENV_STEP_OTHER;
}

void env_busy_forget_sleep(struct env *env)
{
    struct env_busy *b = env->busy;
    if (b != NULL && !b->has_woken) {
        b->slept = (int64_t)uv_metrics_idle_time(&env->loop);
        begin_turn(b, env_read_clock(CLOCK_MONOTONIC));
    }
}

void env_busy_end_turn(struct env *env)
{
    struct env_busy *b = env->busy;
    if (b == NULL)
        return;
    int64_t now = env_read_clock(CLOCK_MONOTONIC),
            computed = env_read_clock(CLOCK_THREAD_CPUTIME_ID);
    end_step(env, now);
    int64_t took = now - b->turn_began;
    raise_to(&b->recent.turn_ns, took);
    if (took >= LONG_NS)
        tell(b, now, took, computed - b->computed);
    b->computed = computed;
    check_lag(b, env->now);
    if (now - b->window_began > WINDOW_NS) {
        b->former = b->recent;
        b->recent = (struct env_longest){0};
        b->window_began = now;
    }
    begin_turn(b, now);
}

static void on_timer(struct timers *timers, const struct timer *timer)
{
    env_step(CONTAINER_OF(timers, struct env, timers), ENV_STEP_TIMER,
             timer->place != NULL ? timer->place : "");
}

void env_watch_turns(struct env *env)
{
    CHECK(env->busy == NULL && !env->is_running);
    CHECK(uv_loop_configure(&env->loop, UV_METRICS_IDLE_TIME) == 0);
    env->busy = mem_zalloc(sizeof(*env->busy));
    env->timers.on_run = on_timer;
}

void env_busy_begin(struct env *env)
{
    if (env->busy != NULL) {
        env->busy->window_began = env_read_clock(CLOCK_MONOTONIC);
        env->busy->lag_checked = env->now;
        env->busy->computed = env_read_clock(CLOCK_THREAD_CPUTIME_ID);
        env->busy->slept = (int64_t)uv_metrics_idle_time(&env->loop);
        begin_turn(env->busy, env->busy->window_began);
    }
}

bool env_get_longest(const struct env *env, struct env_longest *ret_longest)
{
    const struct env_busy *b = env->busy;
    if (b == NULL)
        return false;
    *ret_longest = b->recent;
    raise_to(&ret_longest->turn_ns, b->former.turn_ns);
    for (int i = 0; i < ENV_STEP_COUNT; i++)
        raise_to(&ret_longest->steps_ns[i], b->former.steps_ns[i]);
    return true;
}
