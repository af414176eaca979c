// SPDX-License-Identifier: Apache-2.0
//
// Interprets the results of probes. A check reports each change of its status. A health check
// reports each failure, the first success, and each success after a failure. Until the first
// success, failures within the grace period do not count.

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "check/internal.h"
#include "wire/wire.h"

#define NS_MAX_SECONDS 9.0e9 // the most that fits into int64_t as ns

static int64_t to_ns(double seconds)
{
    return seconds > 0 && seconds < NS_MAX_SECONDS ? (int64_t)(seconds * (double)NS_PER_S)
           : seconds > 0                           ? INT64_MAX
                                                   : 0;
}

// Caps a delay, so that adding it to the current time cannot overflow.
static int64_t to_delay_ns(double seconds)
{
    int64_t ns = to_ns(seconds);
    return ns < INT64_MAX / 4 ? ns : INT64_MAX / 4;
}

// ---- set-up ----

// `check` is a CheckInfo or a HealthCheck; `noun` says which, for the log.
static struct checker *make(const struct check_place *place, const ProtobufCMessage *check,
                            int type, const char *noun)
{
    const struct check_kind *kind = check_kind_find(type);
    struct check_target target;
    CHECK(kind != NULL && check_target_read(check, kind, &target));
    struct checker *checker = mem_zalloc(sizeof(*checker));
    checker->magic = CHECKER_MAGIC;
    checker->arena = arena_new(0, 0);
    checker->place = *place;
    checker->place.task_id = arena_strdup(checker->arena, place->task_id);
    checker->place.launcher_dir = arena_strdup(checker->arena, place->launcher_dir);
    checker->kind = kind;
    checker->start_delay_ns = INT64_MAX;
    checker->name = arena_printf(checker->arena, "%s %s", kind->name, noun);
    if (!kind->is_network) {
        checker->command = WIRE_COPY(checker->arena, Mesos__V1__CommandInfo, target.command);
        return checker;
    }
    void *address = &checker->address;
    CHECK((target.is_ipv6 ? uv_ip6_addr("::1", (int)target.port, address)
                          : uv_ip4_addr("127.0.0.1", (int)target.port, address)) == 0);
    checker->url =
        arena_printf(checker->arena, "%s://%s:%u%s", target.scheme != NULL ? target.scheme : "http",
                     target.is_ipv6 ? "[::1]" : "127.0.0.1", (unsigned)target.port,
                     target.path != NULL ? target.path : "");
    return checker;
}

static void set_times(struct checker *checker, double delay, double interval, double timeout)
{
    checker->delay_ns = to_delay_ns(delay);
    checker->interval_ns = to_delay_ns(interval);
    int64_t timeout_ns = to_ns(timeout);
    checker->timeout_ns =
        timeout_ns > 0 && timeout_ns < INT64_MAX / 4 ? timeout_ns : INT64_MAX; // 0 means no timeout
}

// ---- checks ----

void check_status_put(const Mesos__V1__CheckStatusInfo *status, struct buf *out)
{
    CHECK_KIND_FOREACH (kind) {
        int64_t result;
        if (!check_status_has(status, kind))
            continue;
        buf_puts(out, kind->name);
        if (!check_status_read(status, kind, &result))
            return;
        if (kind->is_boolean)
            buf_printf(out, " %s %s", kind->result_text, result ? "success" : "failure");
        else
            buf_printf(out, " %s %lld", kind->result_text, (long long)result);
        return;
    }
}

static void on_check_result(struct checker *checker, const struct probe_result *result)
{
    bool is_known = result->outcome == PROBE_SUCCEEDED;
    if (!is_known) {
        log_warning("%s for task '%s' failed: %s", checker->name, checker->place.task_id,
                    result->text);
    }
    if (is_known == checker->was_known && (!is_known || result->value == checker->last_value))
        return;
    checker->was_known = is_known;
    checker->last_value = result->value;
    AUTO_ARENA struct arena *arena = arena_new(512, 0);
    checker->on_status(checker->ctx,
                       check_status_new(checker->kind, is_known ? &result->value : NULL, arena));
}

struct checker *checker_new(const struct check_place *place, const Mesos__V1__CheckInfo *check,
                            checker_status_fn *on_status, void *ctx)
{
    struct checker *checker = make(place, &check->base, (int)check->type, "check");
    set_times(checker, check->delay_seconds, check->interval_seconds, check->timeout_seconds);
    checker->on_result = on_check_result;
    checker->on_status = on_status;
    checker->ctx = ctx;
    checker_start(checker);
    return checker;
}

// ---- health checks ----

static void on_failure(struct checker *checker, const char *text)
{
    if (checker->is_extra)
        return;
    log_warning("%s for task '%s' failed: %s", checker->name, checker->place.task_id, text);
    int64_t age = env_now(checker->place.env).mono - checker->start;
    if (!checker->was_healthy && checker->grace_ns > 0 && age <= checker->grace_ns) {
        log_info("Ignoring failure of %s for task '%s': still in grace period", checker->name,
                 checker->place.task_id);
        return;
    }
    checker->failures++;
    log_warning("%s for task '%s' failed %u times consecutively", checker->name,
                checker->place.task_id, checker->failures);
    if (checker->failures >= checker->failures_max)
        checker_end_start(checker);
    checker->on_health(checker->ctx, false, checker->failures >= checker->failures_max);
}

static void on_health_result(struct checker *checker, const struct probe_result *result)
{
    const struct check_kind *kind = checker->kind;
    if (result->outcome != PROBE_SUCCEEDED) {
        on_failure(checker, result->text);
        return;
    }
    if (result->value < kind->healthy_min || result->value > kind->healthy_max) {
        AUTO_FREE char *text = mem_printf("%s %d", kind->unhealthy_text, result->value);
        on_failure(checker, kind->is_boolean ? kind->unhealthy_text : text);
        return;
    }
    bool is_new = !checker->was_healthy || checker->failures > 0;
    checker_end_start(checker);
    checker->was_healthy = true;
    checker->failures = 0;
    if (is_new)
        checker->on_health(checker->ctx, true, false);
}

struct checker *checker_new_health(const struct check_place *place,
                                   const Mesos__V1__HealthCheck *check,
                                   checker_health_fn *on_health, void *ctx)
{
    struct checker *checker = make(place, &check->base, (int)check->type, "health check");
    set_times(checker, check->delay_seconds, check->interval_seconds, check->timeout_seconds);
    checker->grace_ns = to_ns(check->grace_period_seconds);
    if (check->has_meseta_start_delay_seconds)
        checker->start_delay_ns = to_delay_ns(check->meseta_start_delay_seconds);
    checker->failures_max = check->consecutive_failures;
    checker->on_result = on_health_result;
    checker->on_health = on_health;
    checker->ctx = ctx;
    checker_start(checker);
    return checker;
}
