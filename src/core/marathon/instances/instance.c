// SPDX-License-Identifier: Apache-2.0

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/adopt.h"
#include "marathon/definition/id.h"
#include "marathon/definition/pod.h"
#include "marathon/instances/reservation.h"
#include "marathon/runs/run.h"

#define KILL_AGAIN_NS (30 * NS_PER_S)
#define APP_TASK "_app" // in a task id; a pod has the container's name there

static void on_timer(struct timer *timer, struct instant now);

// ---- life cycle ----

struct instance *instance_new(struct marathon *m, struct app *app, const char *id)
{
    struct instance *i = mem_zalloc(sizeof(*i));
    i->id = mem_strdup(id);
    i->app = app;
    i->marathon = m;
    i->timer.run = on_timer;
    list_init(&i->in_app);
    list_init(&i->ranks);
    list_prepend(&app->instances, &i->in_app);
    app->instance_count++;
    app->scheduled_count++; // it starts as SCHEDULED
    CHECK(map_put(&m->instances, i->id, i) == NULL);
    return i;
}

static void wait_for_offers(struct marathon *m, struct app *app)
{
    if (list_is_empty(&app->waiting)) {
        list_append(&m->waiting, &app->waiting);
        app->waiting_since = marathon_now_ms(m);
        memset(app->offers, 0, sizeof(app->offers));
        memset(app->last_offers, 0, sizeof(app->last_offers));
        unused_clear(app);
        app->last_unused_at = app->last_used_at = 0;
    }
    m->wants_revival = true;
}

static void wait_no_more(struct app *app)
{
    list_remove(&app->waiting);
    unused_clear(app);
}

const char *instance_draw_id(const struct app *app, struct arena *arena)
{
    struct uuid uuid = uuid_random(&app->marathon->prng);
    char text[UUID_TEXT_SIZE];
    uuid_text(&uuid, text);
    return arena_printf(arena, "%s.instance-%s", id_join(arena, app->id, '_'), text);
}

struct instance *instance_add(struct marathon *m, struct app *app)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct instance *i = instance_new(m, app, instance_draw_id(app, arena));
    wait_for_offers(m, app);
    marathon_keep(m, "instance", i->id);
    marathon_touch(m, app);
    event_instance_changed(m, i, "Scheduled");
    return i;
}

// Moves the instance behind the SCHEDULED ones.
static void put_last(struct instance *i)
{
    list_remove(&i->in_app);
    list_append(&i->app->instances, &i->in_app);
}

// Registers an instance from the store. The caller has set its members.
void instance_restore(struct marathon *m, struct instance *i, enum instance_state state)
{
    i->app->stopping_count += i->is_stopping;
    if (state == INSTANCE_SCHEDULED) {
        wait_for_offers(m, i->app);
        return;
    }
    put_last(i);
    i->app->scheduled_count--;
    i->app->inactive_count += state == INSTANCE_INACTIVE;
    i->state = state;
    if (i->has_check)
        health_recover(i);
    instance_set_timer(m, i);
    health_follow(m, i);
}

void instance_clear_task(struct instance *i)
{
    doc_free_texts(i->values, i->value_count);
    doc_free_texts(i->addresses, i->address_count);
    pod_free_tasks(i);
    mem_free(i->agent_id);
    mem_free(i->host);
    mem_free(TAKE_PTR(i->agent_ip));
    mem_free(i->region);
    mem_free(i->zone);
    mem_free(i->ports);
    i->values = i->addresses = NULL;
    i->agent_id = i->host = i->region = i->zone = NULL;
    i->ports = NULL;
    i->value_count = i->address_count = i->port_count = 0;
    mem_free(i->probe_type);
    mem_free(i->probe_body);
    mem_free(i->check_result);
    i->probe_type = i->probe_body = i->check_result = NULL;
    i->probe_status = 0;
    i->readiness = READINESS_NOT_ASKED;
    health_clear(i);
    i->is_killing = i->is_unanswered = false;
    i->killed_at = i->due_at = 0;
    i->staged_at = i->started_at = i->unreachable_at = i->unknown_since = 0;
}

void instance_remove(struct marathon *m, struct instance *i)
{
    struct app *app = i->app;
    if (i->state == INSTANCE_SCHEDULED && --app->scheduled_count == 0)
        wait_no_more(app);
    app->instance_count--;
    app->stopping_count -= i->is_stopping;
    app->inactive_count -= i->state == INSTANCE_INACTIVE;
    list_remove(&i->in_app);
    list_remove(&i->ranks);
    timer_cancel(&m->timers, &i->timer);
    map_remove(&m->instances, i->id);
    marathon_keep(m, "instance", i->id);
    marathon_touch(m, app);
    // A waiting app may fit into the freed room. One revival serves any number of removals.
    m->wants_revival = m->wants_revival || runs_need_all_offers(m);
    for (struct list *at = m->waiting.next; at != &m->waiting && !m->wants_revival; at = at->next)
        m->wants_revival = !daemon_is_complete(LIST_ENTRY(at, struct app, waiting));
    reservation_leave(i);
    instance_clear_task(i);
    mem_free(i->id);
    mem_free(i);
}

// ---- states ----

const char *instance_condition(const struct instance *i)
{
    static const char *const names[] = {
        [INSTANCE_SCHEDULED] = "Scheduled",
        [INSTANCE_PROVISIONED] = "Provisioned",
        [INSTANCE_STAGING] = "Staging",
        [INSTANCE_STARTING] = "Starting",
        [INSTANCE_RUNNING] = "Running",
        [INSTANCE_UNREACHABLE] = "Unreachable",
        [INSTANCE_INACTIVE] = "UnreachableInactive",
    };
    return i->is_killing && i->state <= INSTANCE_RUNNING ? "Killing" : names[i->state];
}

Mesos__V1__TaskState instance_task_state(const struct instance *i)
{
    if (i->state >= INSTANCE_UNREACHABLE)
        return MESOS__V1__TASK_STATE__TASK_UNREACHABLE;
    if (i->is_killing && i->state == INSTANCE_RUNNING)
        return MESOS__V1__TASK_STATE__TASK_KILLING;
    return i->state == INSTANCE_RUNNING    ? MESOS__V1__TASK_STATE__TASK_RUNNING
           : i->state == INSTANCE_STARTING ? MESOS__V1__TASK_STATE__TASK_STARTING
                                           : MESOS__V1__TASK_STATE__TASK_STAGING;
}

void instance_set_state(struct marathon *m, struct instance *i, enum instance_state state)
{
    struct app *app = i->app;
    if (i->state == state)
        return;
    if (i->state == INSTANCE_SCHEDULED && --app->scheduled_count == 0)
        wait_no_more(app);
    if (i->state == INSTANCE_SCHEDULED)
        put_last(i);
    app->inactive_count += (state == INSTANCE_INACTIVE) - (i->state == INSTANCE_INACTIVE);
    i->state = state;
    if (state == INSTANCE_SCHEDULED) {
        list_remove(&i->in_app);
        list_prepend(&app->instances, &i->in_app);
        app->scheduled_count++;
        wait_for_offers(m, app);
    }
    instance_set_timer(m, i);
    health_follow(m, i);
    marathon_keep(m, "instance", i->id);
    marathon_touch(m, app);
    event_instance_changed(m, i, instance_condition(i));
    if (app->run != NULL)
        run_note_state(i);
}

bool instance_is_alive(const struct instance *i)
{
    return !i->is_stopping && i->state != INSTANCE_INACTIVE;
}

bool instance_is_ready(const struct instance *i)
{
    return i->state == INSTANCE_RUNNING && !i->is_stopping && !i->is_killing &&
           i->readiness != READINESS_PENDING && (!i->has_check || i->health == HEALTH_GOOD);
}

int64_t instance_trial_left_ms(const struct instance *i)
{
    const struct marathon *m = i->marathon;
    if (i->app->plan != PLAN_RESTART || i->started_at == 0 || instance_is_outdated(i))
        return 0;
    int64_t age = marathon_now_ms(m) - i->started_at;
    if (age < 0)
        return 0; // the clock was set back
    int64_t trial = rollout_trial_ms(i->app->definition, m->options.trial_ns / NS_PER_MS);
    return age < trial ? trial - age : 0;
}

bool instance_is_outdated(const struct instance *i)
{
    return i->state != INSTANCE_SCHEDULED && i->configured_at != i->app->configured_at;
}

bool instance_is_abandoned(const struct instance *i)
{
    const struct former *former = i->app->former;
    return former != NULL && instance_is_outdated(i) && i->configured_at > former->configured_at;
}

// ---- tasks ----

void instance_put_task_id(const struct instance *i, struct buf *out)
{
    if (adopt_has_old_id(i))
        buf_puts(out, i->id);
    else
        buf_printf(out, "%s." APP_TASK ".%u", i->id, i->incarnation);
}

struct instance *instance_of_task(const struct marathon *m, const char *task_id,
                                  uint32_t *ret_incarnation)
{
    struct instance *old = adopt_find_old(m, task_id);
    if (old != NULL) {
        *ret_incarnation = 0;
        return old;
    }
    const char *last = strrchr(task_id, '.');
    const char *name = last != NULL ? memrchr(task_id, '.', (size_t)(last - task_id)) : NULL;
    uint64_t number;
    if (name == NULL || text_parse_u64(last + 1, &number, NULL) < 0)
        return NULL;
    struct instance *i = map_get_n(&m->instances, task_id, (size_t)(name - task_id));
    bool is_apps = (size_t)(last - name) == sizeof("." APP_TASK) - 1 &&
                   strncmp(name, "." APP_TASK, sizeof("." APP_TASK) - 1) == 0;
    if (i == NULL || (i->task_count > 0 ? pod_find_task(i, task_id) == NULL : !is_apps))
        return NULL;
    *ret_incarnation = (uint32_t)number;
    return i;
}

char *instance_next_task_id(const struct instance *i, size_t *at, struct arena *arena)
{
    AUTO_BUF struct buf id = BUF_INIT;
    while (*at < i->task_count && pod_task_is_over(&i->tasks[*at]))
        ++*at;
    if (*at < i->task_count)
        pod_put_task_id(i, &i->tasks[*at], &id);
    else if (*at == 0)
        instance_put_task_id(i, &id);
    ++*at;
    return arena_strdup(arena, id.data);
}

static void send_kill(struct marathon *m, const struct instance *i)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__TaskID task_id = MESOS__V1__TASK_ID__INIT;
    Mesos__V1__AgentID agent_id = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__Scheduler__Call__Kill kill = MESOS__V1__SCHEDULER__CALL__KILL__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    agent_id.value = i->agent_id;
    kill.task_id = &task_id;
    kill.agent_id = &agent_id;
    // Mesos' executors count the grace period from the first kill.
    int64_t grace_ms = i->app->definition->task_kill_grace_period_seconds * 1000;
    if (i->due_at != 0 && (i->due_at - i->killed_at < grace_ms || i->app->run != NULL))
        kill.kill_policy = task_kill_policy((i->due_at - i->killed_at) * NS_PER_MS, arena);
    call.kill = &kill;
    for (size_t at = 0; (task_id.value = instance_next_task_id(i, &at, arena)) != NULL;)
        marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__KILL);
}

void instance_kill_again(struct marathon *m, struct instance *i)
{
    if (i->is_killing && i->state != INSTANCE_SCHEDULED) {
        send_kill(m, i);
        instance_set_timer(m, i);
    }
}

void instance_kill(struct marathon *m, struct instance *i, bool for_good)
{
    // There is no task that a kill could reach. If one comes back, it is killed as unknown.
    if (for_good && (i->state == INSTANCE_SCHEDULED || i->state >= INSTANCE_UNREACHABLE)) {
        event_instance_changed(m, i, "Killed");
        instance_remove(m, i);
        return;
    }
    if (i->state == INSTANCE_SCHEDULED || i->state >= INSTANCE_UNREACHABLE ||
        (i->is_killing && (i->is_stopping || !for_good)))
        return;
    i->app->stopping_count += for_good && !i->is_stopping;
    i->is_stopping = i->is_stopping || for_good;
    marathon_keep(m, "instance", i->id);
    marathon_touch(m, i->app);
    if (i->is_killing)
        return;
    i->is_killing = true;
    i->killed_at = marathon_now_ms(m);
    event_instance_changed(m, i, "Killing");
    send_kill(m, i);
    instance_set_timer(m, i);
}

void instance_end_task(struct marathon *m, struct instance *i)
{
    if (i->state != INSTANCE_UNREACHABLE) {
        instance_kill(m, i, i->state == INSTANCE_INACTIVE); // an inactive one has been replaced
        return;
    }
    event_instance_changed(m, i, "Killed");
    instance_forget_task(m, i);
}

void instance_hurry(struct marathon *m, struct instance *i, int64_t within_ms)
{
    bool was_killing = i->is_killing;
    i->due_at = marathon_now_ms(m) + within_ms;
    marathon_keep(m, "instance", i->id);
    if (was_killing)
        instance_kill_again(m, i);
    instance_kill(m, i, true);
}

void instance_forget_task(struct marathon *m, struct instance *i)
{
    if (i->is_stopping) {
        instance_remove(m, i);
    } else if ((i->app->job_run != NULL || i->app->run != NULL) && i->state != INSTANCE_SCHEDULED) {
        job_run_forget_task(m, i);
    } else if (i->state != INSTANCE_SCHEDULED) {
        instance_clear_task(i);
        instance_set_state(m, i, INSTANCE_SCHEDULED);
    }
}

// ---- time ----

void instance_set_timer(struct marathon *m, struct instance *i)
{
    const struct spec *spec = &i->app->spec;
    int64_t after = INT64_MAX;
    if (i->state == INSTANCE_UNREACHABLE || i->state == INSTANCE_INACTIVE) {
        int64_t limit = i->state == INSTANCE_UNREACHABLE ? spec->inactive_ns : spec->expunge_ns;
        int64_t since = marathon_age_ms(m, &i->unreachable_at) * NS_PER_MS;
        if (!spec->keeps_unreachable)
            after = limit > since ? limit - since : 0;
    } else if (i->is_killing) {
        after = KILL_AGAIN_NS;
    } else if (i->state >= INSTANCE_PROVISIONED && i->state <= INSTANCE_STARTING) {
        after = m->options.launch_timeout_ns;
    } else if (i->state == INSTANCE_RUNNING && i->readiness == READINESS_PENDING) {
        after = 0; // instance_probe sets the later times
    }
    if (after == INT64_MAX)
        timer_cancel(&m->timers, &i->timer);
    else
        timer_set_timeout(&m->timers, &i->timer, m->now, after);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct instance *i = CONTAINER_OF(timer, struct instance, timer);
    struct marathon *m = i->marathon;
    m->now = now;
    if (i->state == INSTANCE_UNREACHABLE) {
        instance_set_state(m, i, INSTANCE_INACTIVE);
    } else if (i->state == INSTANCE_INACTIVE) {
        event_instance_changed(m, i, "Gone");
        instance_remove(m, i);
    } else if (i->is_killing) {
        instance_kill_again(m, i);
    } else if (i->state == INSTANCE_RUNNING) {
        instance_probe(m, i);
    } else if (i->state != INSTANCE_SCHEDULED) {
        // The launch has timed out. Another agent may do better.
        instance_kill(m, i, false);
    }
}
