// SPDX-License-Identifier: Apache-2.0
//
// Tracks the health of instances. The service itself runs HTTP, HTTPS and TCP checks; an app may
// have several. The task's executor runs at most one check of the other protocols (task_checks.c).
// An instance is healthy when all its checks pass.
//
// Until its first success, a check has extra probes between the regular probes, at least one each
// second. Their failures do not count.
//
// A task has the checks of the definition that it was launched with. After a restart of the
// service, the stored results (health_store.c) are shown until the checks have run again.
//
// A live export pauses the tasks of its volume. So if a task with volumes does not answer a probe,
// that is a failure only after its agent has failed to confirm a pause.

#include "marathon/instances/health.h"

#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "marathon/definition/check.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/doubt.h"
#include "marathon/instances/fleet.h"
#include "marathon/state/event.h"
#include "model/image_report.h"

// A probe's id is "<instance>#<incarnation>/<index of the check>".
#define QUESTION_MARK '#'

enum { STARTUP_MS = 5000 }; // any program may fail its check for this long, so nothing is shown
enum { IMAGE_RETRIES = 3 }; // Docker's default
enum { FIRST_START_MS = 300000 }; // for a replica that has never been healthy

struct health_check {
    bool is_ours;
    enum marathon_protocol protocol;
    const char *path;
    int32_t port; // 0: use the app's port `index`
    size_t index;
    int32_t container_port; // of the port `index`
    bool is_ipv6;
    int64_t delay_ns, interval_ns, timeout_ns;
    int64_t start_delay_ns; // of the extra probes
    int64_t grace_ms;
    int64_t failures_max; // in a row; 0: failures never kill the task
    const char *shown;    // as JSON, for events
};

// The results of one health check for one task.
struct check_state {
    struct instance *instance;
    struct timer timer; // for the next probe, if the service runs the check
    bool is_asked;      // a probe is in flight
    int64_t asked_at;   // monotonic: when the last one was sent
    int64_t regular_at; // monotonic: a probe that is sent earlier is an extra probe
    char *unanswered;   // why it has no answer, while the agent is asked about a pause; or NULL
    int64_t paused_ms;  // is added to the grace period
    bool is_unheard;    // the task predates our start, and has no result yet
    enum health health;
    uint32_t failures;     // in a row
    int64_t failing_since; // monotonic: the first of them
    bool is_proven;        // it has passed, or may have before our start
    bool is_spared;        // by doubt.h
    int64_t first_success, last_success, last_failure;
    char *cause;      // of the last failure; NULL: not known
    bool fails_early; // it has failed within the grace period
};

struct health_plan {
    size_t users;
    int64_t version; // of the definition
    bool has_volumes;
    struct arena *arena;
    size_t count;
    struct health_check *checks;
};

// ---- plans: the checks of a definition ----

static void read_check(struct health_plan *plan, const Marathon__App *app,
                       const Marathon__HealthCheck *from, struct health_check *check)
{
    size_t index = (size_t)from->port_index;
    bool is_mapping = index < WIRE_GET(app->container, n_port_mappings);
    *check = (struct health_check){
        .is_ours = app_health_kind(from) == NULL,
        .protocol = strcmp(from->protocol, "TCP") == 0     ? MARATHON_TCP
                    : strcmp(from->protocol, "HTTPS") == 0 ? MARATHON_HTTPS
                                                           : MARATHON_HTTP,
        .path = arena_strdup(plan->arena, doc_filled(from->path) != NULL ? from->path : "/"),
        .port = from->port,
        .index = index,
        .container_port = is_mapping ? app->container->port_mappings[index]->container_port : 0,
        .is_ipv6 = strcmp(from->ip_protocol, "IPv6") == 0,
        .delay_ns = time_from_s(from->delay_seconds),
        .start_delay_ns = time_from_s(health_start_delay_seconds(from->delay_seconds)),
        .interval_ns = time_from_s(from->interval_seconds),
        .timeout_ns = time_from_s(from->timeout_seconds),
        .grace_ms = from->grace_period_seconds * 1000,
        .failures_max = from->max_consecutive_failures,
        .shown = doc_print_message(plan->arena, &shape_health_check, from),
    };
}

struct health_plan *health_plan_new(const Marathon__App *definition, int64_t version)
{
    bool has_containers_check = false; // the checks of a pod's containers count as one
    WIRE_FOREACH (definition, containers, one)
        has_containers_check = has_containers_check || one->health_check != NULL;
    if (definition->n_health_checks == 0 && !has_containers_check)
        return NULL;
    struct health_plan *plan = mem_zalloc(sizeof(*plan));
    plan->users = 1;
    plan->version = version;
    plan->has_volumes = WIRE_GET(definition->container, n_volumes) > 0;
    plan->arena = arena_new(512, 0); // each app has one
    plan->checks =
        arena_calloc(plan->arena, definition->n_health_checks + 1, sizeof(*plan->checks));
    plan->count = has_containers_check;
    WIRE_FOREACH (definition, health_checks, one)
        read_check(plan, definition, one, &plan->checks[plan->count++]);
    return plan;
}

struct health_plan *health_plan_drop(struct health_plan *plan)
{
    if (plan != NULL && --plan->users == 0) {
        arena_free(plan->arena);
        mem_free(plan);
    }
    return NULL;
}

// ---- an instance's checks ----

static void on_timer(struct timer *timer, struct instant now);

// Sets the timer to the regular probe, or to an extra probe after `pause_ns` if that comes first.
static void await_probe(struct check_state *state, int64_t pause_ns)
{
    struct instance *i = state->instance;
    struct marathon *m = i->marathon;
    int64_t age_ns = marathon_age_ms(m, &i->started_at) * NS_PER_MS;
    int64_t delay_ns = i->plan->checks[state - i->checks].start_delay_ns - age_ns;
    int64_t extra_at = time_add(m->now.mono, delay_ns > pause_ns ? delay_ns : pause_ns);
    timer_set(&m->timers, &state->timer,
              extra_at < state->regular_at ? extra_at : state->regular_at);
}

static void take_plan(struct instance *i, struct health_plan *plan)
{
    i->has_check = plan != NULL;
    if (plan == NULL)
        return;
    plan->users++;
    i->plan = plan;
    i->checks = mem_calloc(plan->count, sizeof(*i->checks));
    for (size_t at = 0; at < plan->count; at++) {
        i->checks[at].instance = i;
        i->checks[at].timer.run = on_timer;
    }
}

// Only the task's agent knows that its image has a HEALTHCHECK. The executor runs that.
static void take_image_plan(struct instance *i)
{
    struct health_plan *plan = mem_zalloc(sizeof(*plan));
    plan->arena = arena_new(sizeof(*plan->checks), 0);
    plan->checks = arena_zalloc(plan->arena, sizeof(*plan->checks));
    plan->count = 1;
    take_plan(i, plan);
    i->has_image_check = true;
}

void health_begin(struct instance *i, const struct version *version)
{
    health_clear(i);
    take_plan(i, version->health);
}

// Many instances may share a former version, so the last plan that was read is cached.
static struct health_plan *find_plan(const struct instance *i)
{
    struct app *app = i->app;
    if (i->configured_at == app->current.configured_at)
        return app->current.health;
    const struct kept_version *kept = app_version_at(app, i->version); // a scaling may be gone
    if (kept == NULL)
        return NULL;
    int64_t version = kept->time;
    if (app->old_health == NULL || app->old_health->version != version) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        app->old_health = health_plan_drop(app->old_health);
        const Marathon__App *definition = app_parse(kept->text, arena);
        if (definition != NULL)
            app->old_health = health_plan_new(definition, version);
    }
    return app->old_health;
}

void health_recover(struct instance *i)
{
    if (i->has_image_check)
        take_image_plan(i);
    else
        take_plan(i, find_plan(i));
    i->is_unheard = i->has_check;
    for (size_t at = 0; i->plan != NULL && at < i->plan->count; at++)
        i->checks[at].is_unheard = i->checks[at].is_proven = true;
}

void health_clear(struct instance *i)
{
    for (size_t at = 0; i->plan != NULL && at < i->plan->count; at++) {
        timer_cancel(&i->marathon->timers, &i->checks[at].timer);
        mem_free(i->checks[at].cause);
        mem_free(i->checks[at].unanswered);
    }
    mem_free(i->checks);
    i->checks = NULL;
    i->plan = health_plan_drop(i->plan);
    i->health = HEALTH_UNKNOWN;
    i->has_check = i->has_image_check = i->is_condemned = i->is_unheard = false;
}

static enum health find_health(const struct instance *i)
{
    enum health health = HEALTH_GOOD;
    for (size_t at = 0; at < i->plan->count; at++)
        if (i->checks[at].health == HEALTH_BAD)
            health = HEALTH_BAD;
        else if (i->checks[at].health == HEALTH_UNKNOWN && health == HEALTH_GOOD)
            health = HEALTH_UNKNOWN;
    return health;
}

static void sum_up(struct marathon *m, struct instance *i)
{
    enum health health = find_health(i);
    bool is_unheard = false;
    for (size_t at = 0; at < i->plan->count; at++)
        is_unheard = is_unheard || i->checks[at].is_unheard;
    if (i->is_unheard && !is_unheard)
        app_touch(i->app);
    i->is_unheard = is_unheard;
    if (i->health == health)
        return;
    i->health = health;
    app_touch(i->app);
    event_health(m, i);
}

static void note_success(struct marathon *m, struct check_state *state)
{
    int64_t now = marathon_now_ms(m);
    state->first_success = state->first_success != 0 ? state->first_success : now;
    state->last_success = now;
    state->failures = 0;
    if (state->health != HEALTH_GOOD)
        instance_keep(state->instance);
    if (state->last_failure == 0)
        mem_free(TAKE_PTR(state->cause)); // a failure within the grace period does not count
    state->is_proven = true;
    state->is_spared = false;
    state->health = HEALTH_GOOD;
}

static void note_failure(struct marathon *m, struct check_state *state, const char *cause)
{
    mem_free(state->cause);
    state->cause = cause != NULL ? mem_strdup(cause) : NULL;
    state->last_failure = marathon_now_ms(m);
    if (state->failures == 0)
        state->failing_since = m->now.mono;
    state->failures++;
    if (state->health != HEALTH_BAD)
        instance_keep(state->instance);
    state->health = HEALTH_BAD;
}

// ---- results that are stored ----

size_t health_count_checks(const struct instance *i)
{
    return i->plan != NULL ? i->plan->count : 0;
}

struct check_result health_get_result(const struct instance *i, size_t at)
{
    const struct check_state *state = &i->checks[at];
    return (struct check_result){state->health, state->first_success, state->last_success,
                                 state->last_failure, state->cause};
}

void health_set_result(struct instance *i, size_t at, const struct check_result *result)
{
    struct marathon *m = i->marathon;
    struct check_state *state = &i->checks[at];
    state->health = result->health;
    state->failures = result->health == HEALTH_BAD;
    state->failing_since = m->now.mono;
    state->first_success = result->first_success;
    state->last_success = result->last_success;
    state->last_failure = result->last_failure;
    state->cause = mem_strdup(result->cause);
    i->health = find_health(i);
    // The former leader may have been cut off from the task, so a bad result is checked early.
    if (result->health == HEALTH_BAD && timer_is_set(&state->timer))
        state->regular_at = m->now.mono + (state->regular_at - m->now.mono) / 10;
    if (timer_is_set(&state->timer))
        await_probe(state, result->health == HEALTH_UNKNOWN ? NS_PER_S : INT64_MAX);
}

// ---- checks that the executor runs ----

// An agent that has restarted no longer sends the label, but a result tells the same.
void health_note_image(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (i->plan != NULL)
        return;
    if (image_report_label(status, IMAGE_CHECK_LABEL) == NULL &&
        !(status->has_healthy && runtime_is_oci(i->app->current.definition->container)))
        return;
    take_image_plan(i);
    instance_keep(i);
}

bool health_is_only_marked(const Marathon__App *definition)
{
    WIRE_FOREACH (definition, health_checks, one)
        if (one->max_consecutive_failures == 0)
            return false; // its executor would never report a failure
    return definition_is_of_stack(definition) && runtime_is_oci(definition->container);
}

// A stack's executor kills no unhealthy task, as in Docker. A kill can do no harm if the instance
// has no data, and another one serves. That also shows that the cause is not a common one.
static bool is_replaceable(const struct instance *i, const struct check_state *state,
                           const struct health_check *check)
{
    const struct version *version = &i->app->current;
    if (!health_is_only_marked(version->definition) || version->spec.ends_first ||
        version->definition->restart_policy != NULL)
        return false;
    if (i->state != INSTANCE_RUNNING || i->is_killing ||
        state->failures <= (check->failures_max > 0 ? check->failures_max : IMAGE_RETRIES))
        return false;
    if (state->first_success == 0 && marathon_now_ms(i->marathon) - i->started_at < FIRST_START_MS)
        return false;
    LIST_FOREACH (&i->app->instances, struct instance, in_app, other)
        if (instance_is_ready(other))
            return true;
    return false;
}

static void end_unhealthy(struct marathon *m, struct instance *i, const struct check_state *state);

void health_take_status(struct marathon *m, struct instance *i, const Mesos__V1__TaskStatus *status)
{
    for (size_t at = 0; i->plan != NULL && at < i->plan->count; at++) {
        if (i->plan->checks[at].is_ours)
            continue;
        i->checks[at].is_unheard = false;
        if (status->has_healthy && status->healthy)
            note_success(m, &i->checks[at]);
        else if (status->has_healthy)
            note_failure(m, &i->checks[at], status->message);
        sum_up(m, i);
        if (i->health == HEALTH_BAD && is_replaceable(i, &i->checks[at], &i->plan->checks[at]))
            end_unhealthy(m, i, &i->checks[at]);
    }
}

// ---- checks that the service runs ----

// The first regular probe follows the delay. After a restart of the service, or when many agents
// return, the probes are spread over one interval.
void health_follow(struct marathon *m, struct instance *i)
{
    for (size_t at = 0; i->plan != NULL && at < i->plan->count; at++) {
        const struct health_check *check = &i->plan->checks[at];
        struct check_state *state = &i->checks[at];
        if (i->state != INSTANCE_RUNNING) {
            timer_cancel(&m->timers, &state->timer);
        } else if (check->is_ours && !state->is_asked && !timer_is_set(&state->timer)) {
            int64_t age = marathon_age_ms(m, &i->started_at) * NS_PER_MS;
            int64_t after = check->delay_ns > age ? check->delay_ns - age : 0;
            bool is_new = !state->is_unheard && state->health == HEALTH_UNKNOWN;
            if (!is_new)
                after += (int64_t)prng_below(&m->prng, (uint64_t)check->interval_ns);
            state->regular_at = time_add(m->now.mono, after);
            await_probe(state, is_new ? 0 : INT64_MAX);
        }
    }
}

// Chooses the address to probe: the host's port, or the container's own address.
static void aim(const struct instance *i, const struct health_check *check,
                struct marathon_probe *probe)
{
    int32_t mapped = check->index < i->port_count ? i->ports[check->index] : 0;
    bool is_inside = i->address_count > 0 && (check->port != 0 || mapped <= 0) &&
                     i->app->current.spec.mode == NETWORK_CONTAINER;
    probe->host = i->host;
    probe->agent_ip = i->agent_ip;
    for (size_t at = 0; is_inside && at < i->address_count; at++)
        if (at == 0 || (strchr(i->addresses[at], ':') != NULL) == check->is_ipv6)
            probe->host = i->addresses[at];
    probe->port = (uint16_t)(check->port != 0 ? check->port
                             : mapped > 0     ? mapped
                                              : check->container_port);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct check_state *state = CONTAINER_OF(timer, struct check_state, timer);
    struct instance *i = state->instance;
    struct marathon *m = i->marathon;
    size_t at = (size_t)(state - i->checks);
    const struct health_check *check = &i->plan->checks[at];
    m->now = now;
    if (i->is_killing)
        return;
    AUTO_BUF struct buf id = BUF_INIT;
    buf_printf(&id, "%s%c%u/%zu", i->id, QUESTION_MARK, i->incarnation, at);
    struct marathon_probe probe = {
        .id = id.data,
        .protocol = check->protocol,
        .path = check->path,
        .is_ipv6 = check->is_ipv6,
        .timeout_ns = check->timeout_ns,
    };
    aim(i, check, &probe);
    state->is_asked = true;
    state->asked_at = now.mono;
    m->effects.probe(m->ctx, &probe);
}

// Kills the task. The instance then gets a new one.
static void end_unhealthy(struct marathon *m, struct instance *i, const struct check_state *state)
{
    if (m->effects.is_heard(m->ctx)) {
        AUTO_BUF struct buf id = BUF_INIT;
        struct event e;
        instance_put_task_id(i, &id);
        event_open(m, &e, "unhealthy_instance_kill_event");
        JSON_KEY_STRING(&e.w, "appId", i->app->id);
        JSON_KEY_STRING(&e.w, "taskId", id.data);
        JSON_KEY_STRING(&e.w, "instanceId", i->id);
        DOC_KEY_TIME(&e.w, "version", i->version);
        JSON_KEY_STRING(&e.w, "reason", state->cause);
        JSON_KEY_STRING(&e.w, "host", i->host);
        JSON_KEY_STRING(&e.w, "slaveId", i->agent_id);
        event_close(&e);
    }
    log_info("Killing instance %s on %s: its health check has failed %u times in a row: %.200s",
             i->id, i->host, state->failures, state->cause != NULL ? state->cause : "no answer");
    i->is_condemned = true;
    instance_kill(m, i, false);
}

// The check has failed too often.
static void judge(struct marathon *m, struct instance *i, struct check_state *state)
{
    if (state->first_success == 0 && i->is_reclaimed)
        return; // the task may have a later definition than the restored check
    bool was_spared = state->is_spared;
    state->is_spared = state->is_proven && doubt_spares(i->app, state->failing_since);
    if (state->is_spared)
        return;
    if (was_spared && doubt_has_ended(i->app, state->failing_since))
        return; // this probe may have been sent while the service was still cut off
    if (state->is_proven)
        doubt_note_kill(i->app);
    end_unhealthy(m, i, state);
}

static void tell_failure(struct marathon *m, const struct instance *i,
                         const struct health_check *check)
{
    if (!m->effects.is_heard(m->ctx))
        return;
    struct event e;
    event_open(m, &e, "failed_health_check_event");
    JSON_KEY_STRING(&e.w, "appId", i->app->id);
    JSON_KEY_STRING(&e.w, "taskId", i->id);
    DOC_KEY_RAW(&e.w, "healthCheck", check->shown);
    event_close(&e);
}

static void take_failure(struct marathon *m, struct instance *i, size_t at, int status,
                         const char *text, bool is_extra)
{
    const struct health_check *check = &i->plan->checks[at];
    struct check_state *state = &i->checks[at];
    char cause[64];
    snprintf(cause, sizeof(cause), "The answer had the status %d", status);
    // Until the first success, failures within the grace period do not count.
    if (is_extra || (state->first_success == 0 &&
                     marathon_age_ms(m, &i->started_at) - state->paused_ms < check->grace_ms)) {
        mem_free(state->cause);
        state->cause = mem_strdup(status != 0 ? cause : text);
        state->fails_early = true;
        sum_up(m, i);
        return;
    }
    note_failure(m, state, status != 0 ? cause : text);
    if (state->is_proven)
        doubt_note_failure(i->app, status != 0);
    tell_failure(m, i, check);
    sum_up(m, i);
    if (check->failures_max > 0 && state->failures > check->failures_max)
        judge(m, i, state);
}

// Returns NULL if the probe's task has ended meanwhile.
static struct check_state *find_state(const struct marathon *m, const char *id)
{
    const char *mark = strchrnul(id, QUESTION_MARK);
    unsigned incarnation;
    size_t at;
    struct instance *i = map_get_n(&m->fleet->instances, id, (size_t)(mark - id));
    if (i == NULL || *mark == '\0' || sscanf(mark + 1, "%u/%zu", &incarnation, &at) != 2 ||
        i->incarnation != incarnation || i->plan == NULL || at >= i->plan->count)
        return NULL;
    return &i->checks[at];
}

static void end_probe(struct marathon *m, struct check_state *state, int status, const char *text,
                      bool was_paused)
{
    struct instance *i = state->instance;
    size_t at = (size_t)(state - i->checks);
    const struct health_check *check = &i->plan->checks[at];
    state->is_asked = false;
    state->is_unheard &= was_paused;
    if (i->state != INSTANCE_RUNNING || i->is_killing)
        return;
    // Add jitter, so that the probes of tasks that started together drift apart.
    int64_t interval =
        check->interval_ns - (int64_t)prng_below(&m->prng, (uint64_t)check->interval_ns / 10);
    bool is_extra = state->asked_at < state->regular_at;
    bool has_passed = !was_paused && status >= 200 && status < 400;
    bool is_starting = !has_passed && !was_paused && state->first_success == 0 &&
                       state->failures <= check->failures_max;
    if (!is_extra || !is_starting)
        state->regular_at = time_add(m->now.mono, interval);
    int64_t age_ns = marathon_age_ms(m, &i->started_at) * NS_PER_MS;
    await_probe(state, is_starting ? check_start_pause_ns(age_ns) : INT64_MAX);
    if (was_paused) {
        state->paused_ms += time_add(m->now.mono - state->asked_at, interval) / NS_PER_MS;
    } else if (has_passed) {
        doubt_note_success(i->app);
        note_success(m, state);
        sum_up(m, i);
    } else {
        take_failure(m, i, at, status, text, is_extra);
    }
}

bool health_take_answer(struct marathon *m, const char *id, int status, const char *text)
{
    struct check_state *state = find_state(m, id);
    if (state == NULL)
        return strchr(id, QUESTION_MARK) != NULL;
    const struct instance *i = state->instance;
    mem_free(TAKE_PTR(state->unanswered));
    if (status == 0 && i->state == INSTANCE_RUNNING && !i->is_killing) {
        m->fleet->listener->on_check_unanswered(m);
        if (i->plan->has_volumes && m->fleet->listener->ask_about_pause(i, id, state->asked_at)) {
            state->unanswered = mem_strdup(text ?: "");
            return true;
        }
    }
    end_probe(m, state, status, text, false);
    return true;
}

void health_take_pause(struct marathon *m, const char *id, bool was_paused)
{
    struct check_state *state = find_state(m, id);
    AUTO_FREE char *text = state != NULL ? TAKE_PTR(state->unanswered) : NULL;
    if (text != NULL)
        end_probe(m, state, 0, text, was_paused);
}

// ---- reporting ----

const char *health_cause(const struct instance *i)
{
    for (size_t at = 0; i->plan != NULL && at < i->plan->count; at++)
        if (i->checks[at].health == HEALTH_BAD && i->checks[at].cause != NULL)
            return i->checks[at].cause;
    return "";
}

bool health_is_spared(const struct instance *i)
{
    for (size_t at = 0; i->plan != NULL && at < i->plan->count; at++)
        if (i->checks[at].is_spared && i->state == INSTANCE_RUNNING && !i->is_killing)
            return true;
    return false;
}

bool health_fails_since(const struct instance *i, int64_t ms)
{
    const struct marathon *m = i->marathon;
    if (i->state != INSTANCE_RUNNING || i->is_killing)
        return false;
    for (size_t at = 0; i->plan != NULL && at < i->plan->count; at++) {
        const struct health_check *check = &i->plan->checks[at];
        const struct check_state *state = &i->checks[at];
        if (!check->is_ours || check->failures_max == 0)
            continue;
        if (!state->is_proven || state->health != HEALTH_BAD)
            continue;
        if (marathon_now_ms(m) - (m->now.mono - state->failing_since) / NS_PER_MS > ms)
            return true;
    }
    return false;
}

const char *health_early_cause(const struct instance *i)
{
    if (i->state != INSTANCE_RUNNING || i->is_killing)
        return NULL;
    int64_t age = marathon_now_ms(i->marathon) - i->started_at;
    for (size_t at = 0; i->plan != NULL && at < i->plan->count; at++) {
        const struct check_state *state = &i->checks[at];
        if (state->health == HEALTH_UNKNOWN && state->fails_early && age >= STARTUP_MS)
            return state->cause != NULL ? state->cause : "";
    }
    return NULL;
}

void show_health(const struct instance *i, struct json_writer *w)
{
    json_array_open(w);
    for (size_t at = 0; i->plan != NULL && at < i->plan->count; at++) {
        const struct check_state *state = &i->checks[at];
        if (instance_shown_health(i, state->health) == HEALTH_UNKNOWN)
            continue;
        json_object_open(w);
        JSON_KEY_BOOL(w, "alive", state->health == HEALTH_GOOD);
        JSON_KEY_I64(w, "consecutiveFailures", state->failures);
        show_time(w, "firstSuccess", state->first_success);
        show_time(w, "lastFailure", state->last_failure);
        show_time(w, "lastSuccess", state->last_success);
        DOC_KEY_OPTIONAL(w, "lastFailureCause", state->cause);
        JSON_KEY_STRING(w, "instanceId", i->id);
        json_object_close(w);
    }
    json_array_close(w);
}

void event_checks(struct marathon *m, const struct app *app, bool had_some)
{
    struct event e;
    if (!m->effects.is_heard(m->ctx) || app->current.spec.is_pod)
        return;
    if (had_some) {
        event_open(m, &e, "remove_health_check_event");
        JSON_KEY_STRING(&e.w, "appId", app->id);
        event_close(&e);
    }
    for (size_t at = 0; app->current.health != NULL && at < app->current.health->count; at++) {
        const char *shown = app->current.health->checks[at].shown;
        event_open(m, &e, "add_health_check_event");
        JSON_KEY_STRING(&e.w, "appId", app->id);
        DOC_KEY_RAW(&e.w, "healthCheck", shown);
        DOC_KEY_TIME(&e.w, "version", app->current.time);
        event_close(&e);
    }
}
