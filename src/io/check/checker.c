// SPDX-License-Identifier: Apache-2.0
//
// A checker's timing. The first probe follows the delay, and each later one starts an interval
// after the last result. A probe that exceeds the timeout is stopped and counts as failed.
//
// While a task starts, its health check may have extra probes between these regular probes. They
// only look for the first success, and do not move the regular probes.

#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "check/internal.h"

static int start_probe(struct checker *checker, struct error *err)
{
    int own_fd;
    int r = network_enter(checker->kind->is_network ? checker->place.network_pid : 0, &own_fd, err);
    if (r != 0)
        return r;
    r = probes[checker->kind->type].start(checker, err);
    network_leave(own_fd);
    return r;
}

static void wait(struct checker *checker, int64_t delay_ns)
{
    checker->state = CHECKER_WAITING;
    env_timer_set(checker->place.env, &checker->timer, delay_ns);
}

static void await_next(struct checker *checker)
{
    int64_t now = env_now(checker->place.env).mono, age_ns = now - checker->start;
    int64_t regular_ns = checker->regular_at > now ? checker->regular_at - now : 0;
    int64_t extra_ns = checker->start_delay_ns > age_ns    ? checker->start_delay_ns - age_ns
                       : checker->state == CHECKER_PROBING ? check_start_pause_ns(age_ns)
                                                           : 0;
    wait(checker, extra_ns < regular_ns ? extra_ns : regular_ns);
}

void checker_end_start(struct checker *checker)
{
    checker->start_delay_ns = INT64_MAX;
    checker->regular_at = env_now(checker->place.env).mono + checker->interval_ns;
    wait(checker, checker->interval_ns);
}

bool checker_is_quiet(const struct checker *checker)
{
    return checker->is_extra;
}

void checker_finish(struct checker *checker, const struct probe_result *result)
{
    CHECK(checker->state == CHECKER_PROBING);
    env_timer_cancel(checker->place.env, &checker->timer);
    if (!checker->is_extra)
        checker->regular_at = env_now(checker->place.env).mono + checker->interval_ns;
    await_next(checker);
    if (result->outcome == PROBE_UNAVAILABLE) {
        log_info("%s for task '%s' is not available: %s", checker->name, checker->place.task_id,
                 result->text);
        return;
    }
    if (result->outcome == PROBE_SUCCEEDED) // This log is the task's own stderr.
        log_debug("%s for task '%s' returned: %d", checker->name, checker->place.task_id,
                  result->value);
    checker->on_result(checker, result);
}

static void give_up(struct checker *checker)
{
    probes[checker->kind->type].stop(checker);
    struct probe_result result = {.outcome = PROBE_FAILED};
    AUTO_BUF struct buf timeout = BUF_INIT;
    text_put_duration(&timeout, checker->timeout_ns);
    snprintf(result.text, sizeof(result.text), "%s timed out after %s",
             checker->kind->is_network ? "It" : "Command", timeout.data);
    checker_finish(checker, &result);
}

static void look(struct checker *checker)
{
    checker->state = CHECKER_PROBING;
    checker->is_extra = checker->start_delay_ns != INT64_MAX &&
                        env_now(checker->place.env).mono < checker->regular_at;
    struct error err = {0};
    int r = start_probe(checker, &err);
    if (r < 0) {
        struct probe_result result = {.outcome = PROBE_FAILED};
        snprintf(result.text, sizeof(result.text), "%s", err.text);
        checker_finish(checker, &result);
    } else if (checker->timeout_ns != INT64_MAX) {
        env_timeout_set(checker->place.env, &checker->timer, checker->timeout_ns);
    }
}

static void run_timer(struct timer *timer, struct instant)
{
    struct checker *checker = CONTAINER_OF(timer, struct checker, timer);
    CHECK(checker->magic == CHECKER_MAGIC && checker->state != CHECKER_PAUSED);
    if (checker->state == CHECKER_WAITING)
        look(checker);
    else
        give_up(checker);
}

void checker_start(struct checker *checker)
{
    checker->timer.run = run_timer;
    checker->start = env_now(checker->place.env).mono;
    checker->regular_at = checker->start + checker->delay_ns;
    await_next(checker);
}

void checker_pause(struct checker *checker)
{
    if (checker == NULL || checker->state == CHECKER_PAUSED)
        return;
    env_timer_cancel(checker->place.env, &checker->timer);
    if (checker->state == CHECKER_PROBING)
        probes[checker->kind->type].stop(checker);
    checker->state = CHECKER_PAUSED;
}

void checker_resume(struct checker *checker)
{
    if (checker != NULL && checker->state == CHECKER_PAUSED)
        wait(checker, 0);
}

struct checker *checker_free(struct checker *checker)
{
    if (checker != NULL) {
        CHECK(checker->magic == CHECKER_MAGIC);
        checker_pause(checker);
        checker->magic = 0;
        arena_free(checker->arena);
        mem_free(checker);
    }
    return NULL;
}

pid_t checker_pid(const struct checker *checker)
{
    return checker != NULL && checker->program != NULL ? program_pid(checker->program) : 0;
}
