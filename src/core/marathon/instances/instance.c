// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/instance.h"

#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/uuid.h"
#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/pod_tasks.h"
#include "marathon/instances/queue.h"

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
    list_init(&i->on_node);
    list_prepend(&app->instances, &i->in_app);
    app->instance_count++;
    app->scheduled_count++; // it starts as SCHEDULED
    CHECK(map_put(&m->fleet->instances, i->id, i) == NULL);
    return i;
}

const struct map *instances_all(const struct marathon *m)
{
    return &m->fleet->instances;
}

const char *instance_draw_id(const struct app *app, struct arena *arena)
{
    struct uuid uuid = uuid_random(&app->marathon->prng);
    char text[UUID_TEXT_SIZE];
    uuid_text(&uuid, text);
    return arena_printf(arena, "%s.instance-%s", id_join(arena, app->id, '_'), text);
}

struct instance *instance_add_as(struct app *app, const struct version *version)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct instance *i = instance_new(app->marathon, app, instance_draw_id(app, arena));
    queue_enter(app);
    instance_keep(i);
    app_touch(app);
    event_instance_added(app->marathon, i, version->time);
    return i;
}

struct instance *instance_add(struct app *app)
{
    return instance_add_as(app, &app->current);
}

// Moves the instance behind the SCHEDULED ones.
static void put_last(struct instance *i)
{
    list_remove(&i->in_app);
    list_append(&i->app->instances, &i->in_app);
}

void instance_restore(struct marathon *m, struct instance *i, enum instance_state state)
{
    i->app->stopping_count += i->is_stopping;
    if (state == INSTANCE_SCHEDULED ? i->incarnation > 0 : state >= INSTANCE_UNREACHABLE)
        holding_keep_place(i->app);
    if (state == INSTANCE_SCHEDULED) {
        queue_enter(i->app);
        return;
    }
    put_last(i);
    i->app->scheduled_count--;
    i->app->inactive_count += state == INSTANCE_INACTIVE;
    i->state = state;
    tenancy_follow(i);
    if (i->has_check)
        health_recover(i);
    instance_set_timer(m, i);
    health_follow(m, i);
}

void instance_clear_task(struct instance *i)
{
    if (i->ports != NULL && i->app != NULL)
        queue_sweep_ports(i->app);
    freed_add_tasks(i);
    tenancy_release(i);
    i->has_ended = i->is_torn_down = i->has_lease = false;
    doc_free_texts(i->values, i->value_count);
    doc_free_texts(i->addresses, i->address_count);
    pod_free_tasks(i);
    mem_free(i->agent_id);
    mem_free(i->host);
    mem_free(TAKE_PTR(i->agent_ip));
    mem_free(TAKE_PTR(i->node_name));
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
    mem_free(TAKE_PTR(i->pull));
    mem_free(TAKE_PTR(i->published));
    i->probe_type = i->probe_body = i->check_result = NULL;
    i->probe_status = 0;
    i->readiness = READINESS_NOT_ASKED;
    i->awaits_port = i->has_image = false;
    health_clear(i);
    i->is_killing = i->is_unanswered = i->is_reclaimed = i->is_doubted = i->is_silent = false;
    i->is_draining = false;
    i->killed_at = i->due_at = 0;
    i->staged_at = i->started_at = i->told_start = i->unreachable_at = i->unknown_since = 0;
}

struct wish *wish_free(struct wish *wish)
{
    if (wish == NULL)
        return NULL;
    mem_free(wish->agent_id);
    mem_free(wish->host);
    mem_free(wish);
    return NULL;
}

void instance_remove(struct marathon *m, struct instance *i)
{
    struct app *app = i->app;
    if (i->state == INSTANCE_SCHEDULED && --app->scheduled_count == 0)
        queue_leave(app);
    app->instance_count--;
    app->stopping_count -= i->is_stopping;
    app->inactive_count -= i->state == INSTANCE_INACTIVE;
    list_remove(&i->in_app);
    list_remove(&i->ranks);
    timer_cancel(&m->timers, &i->timer);
    map_remove(&m->fleet->instances, i->id);
    instance_keep(i);
    app_touch(app);
    queue_note_freed_room(m);
    m->fleet->listener->on_instance_removed(i);
    instance_clear_task(i);
    mem_free(i->failed_on);
    wish_free(i->wish);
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
        queue_leave(app);
    if (i->state == INSTANCE_SCHEDULED)
        put_last(i);
    app->inactive_count += (state == INSTANCE_INACTIVE) - (i->state == INSTANCE_INACTIVE);
    i->state = state;
    tenancy_follow(i);
    if (state == INSTANCE_SCHEDULED) {
        list_remove(&i->in_app);
        list_prepend(&app->instances, &i->in_app);
        app->scheduled_count++;
        queue_enter(app);
    }
    instance_set_timer(m, i);
    health_follow(m, i);
    instance_keep(i);
    app_touch(app);
    event_instance_changed(m, i, instance_condition(i));
    if (app->owner->take_state != NULL)
        app->owner->take_state(i);
}

void instance_start_again(struct instance *i)
{
    i->skips_ids |= i->is_doubted;
    instance_clear_task(i);
    instance_set_state(i->marathon, i, INSTANCE_SCHEDULED);
}

void instance_set_inactive(struct instance *i)
{
    i->unreachable_at = marathon_now_ms(i->marathon);
    instance_set_state(i->marathon, i, INSTANCE_INACTIVE);
}

bool instance_is_alive(const struct instance *i)
{
    return !i->is_stopping && i->state != INSTANCE_INACTIVE;
}

bool instance_seems_ready(const struct instance *i)
{
    return i->state == INSTANCE_RUNNING && !i->is_stopping && !i->is_killing && !i->awaits_port &&
           i->readiness != READINESS_PENDING && (!i->has_check || i->health == HEALTH_GOOD);
}

bool instance_is_ready(const struct instance *i)
{
    return instance_seems_ready(i) && !i->is_unheard;
}

enum health instance_shown_health(const struct instance *i, enum health result)
{
    bool is_away = i->is_silent || i->state >= INSTANCE_UNREACHABLE;
    return is_away && result == HEALTH_GOOD ? HEALTH_UNKNOWN : result;
}

bool instance_differs(const struct instance *i, const struct version *version)
{
    return i->state != INSTANCE_SCHEDULED && i->configured_at != version->configured_at;
}

bool instance_is_outdated(const struct instance *i)
{
    return instance_differs(i, &i->app->current);
}

// ---- tasks ----

bool instance_has_old_id(const struct instance *i)
{
    return i->incarnation == 0 && i->state != INSTANCE_SCHEDULED;
}

void instance_put_task_id(const struct instance *i, struct buf *out)
{
    if (instance_has_old_id(i))
        buf_puts(out, i->id);
    else
        buf_printf(out, "%s." APP_TASK ".%u", i->id, i->incarnation);
}

static struct instance *find_by_old_id(const struct marathon *m, const char *task_id)
{
    if (m->inheritance == NULL)
        return NULL;
    const char *dot = strrchr(task_id, '.');
    struct instance *i = map_get(&m->fleet->instances, task_id);
    if (i != NULL)
        return instance_has_old_id(i) && i->task_count == 0 ? i : NULL;
    i = dot != NULL ? map_get_n(&m->fleet->instances, task_id, (size_t)(dot - task_id)) : NULL;
    return i != NULL && instance_has_old_id(i) && pod_find_task(i, task_id) != NULL ? i : NULL;
}

struct instance *instance_of_task(const struct marathon *m, const char *task_id,
                                  uint32_t *ret_incarnation)
{
    struct instance *old = find_by_old_id(m, task_id);
    if (old != NULL) {
        *ret_incarnation = 0;
        return old;
    }
    const char *last = strrchr(task_id, '.');
    const char *name = last != NULL ? memrchr(task_id, '.', (size_t)(last - task_id)) : NULL;
    uint64_t number;
    if (name == NULL || text_parse_u64(last + 1, &number, NULL) < 0)
        return NULL;
    struct instance *i = map_get_n(&m->fleet->instances, task_id, (size_t)(name - task_id));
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

void instance_send_order(const struct instance *i, const char *order)
{
    AUTO_BUF struct buf id = BUF_INIT;
    instance_put_task_id(i, &id);
    task_send_order(i->marathon, id.data, i->agent_id, order);
}

static int64_t find_grace_end(const struct instance *i)
{
    enum { GRACE_DEFAULT_S = 3 };
    const Marathon__App *definition = i->app->current.definition;
    int64_t seconds = definition->has_task_kill_grace_period_seconds
                          ? definition->task_kill_grace_period_seconds
                          : GRACE_DEFAULT_S;
    return i->killed_at + seconds * 1000;
}

int64_t instance_kill_end(const struct instance *i)
{
    const struct owner *owner = i->app->owner;
    int64_t end = find_grace_end(i);
    if (i->due_at != 0 && (i->due_at < end || owner->extends_grace))
        end = i->due_at;
    int64_t deadline = owner->find_deadline != NULL ? owner->find_deadline(i) : INT64_MAX;
    if (deadline < end)
        end = deadline > i->killed_at ? deadline : i->killed_at;
    return end;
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
    int64_t grace_ms = i->app->current.definition->task_kill_grace_period_seconds * 1000;
    int64_t end = instance_kill_end(i);
    if (i->due_at != 0 ? i->due_at - i->killed_at < grace_ms || i->app->owner->extends_grace
                       : end < find_grace_end(i))
        kill.kill_policy = task_kill_policy((end - i->killed_at) * NS_PER_MS, arena);
    call.kill = &kill;
    for (size_t at = 0; (task_id.value = instance_next_task_id(i, &at, arena)) != NULL;)
        marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__KILL);
}

// The ingress drops an instance when it is to be killed. If others serve on, the kill waits for
// that, and for the requests under way.
static bool needs_drain(const struct instance *i)
{
    const struct app *app = i->app;
    return app->current.definition->n_ingress > 0 && !app->is_removed && i->is_stopping &&
           i->state == INSTANCE_RUNNING && i->due_at == 0 &&
           app->instance_count > app->stopping_count + app->scheduled_count &&
           i->marathon->fleet->listener->find_drain_ms(i) > 0;
}

static int64_t find_drain_left_ns(struct instance *i)
{
    struct marathon *m = i->marathon;
    int64_t left_ms = m->fleet->listener->find_drain_ms(i) - marathon_age_ms(m, &i->killed_at);
    return left_ms > 0 ? left_ms * NS_PER_MS : 0;
}

void instance_review_drain(struct instance *i)
{
    instance_set_timer(i->marathon, i);
}

void instance_kill_again(struct marathon *m, struct instance *i)
{
    if (i->is_killing && i->state != INSTANCE_SCHEDULED) {
        i->is_draining = false;
        send_kill(m, i);
        instance_set_timer(m, i);
    }
}

void instance_kill(struct marathon *m, struct instance *i, bool for_good)
{
    // The master keeps this kill for a silent agent, whose return brings no update of the task.
    if (for_good && i->is_silent && i->state == INSTANCE_INACTIVE) {
        i->killed_at = marathon_now_ms(m);
        send_kill(m, i);
    }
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
    instance_keep(i);
    app_touch(i->app);
    if (i->is_killing)
        return;
    i->is_killing = true;
    i->killed_at = marathon_now_ms(m);
    event_instance_changed(m, i, "Killing");
    i->is_draining = needs_drain(i);
    if (!i->is_draining)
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
    instance_keep(i);
    if (was_killing)
        instance_kill_again(m, i);
    instance_kill(m, i, true);
}

void instance_forget_task(struct marathon *m, struct instance *i)
{
    if (i->is_stopping)
        instance_remove(m, i);
    else if (i->state != INSTANCE_SCHEDULED)
        i->app->owner->lose_task(i);
}

// ---- time ----

void instance_set_timer(struct marathon *m, struct instance *i)
{
    const struct spec *spec = &i->app->current.spec;
    int64_t after = INT64_MAX;
    if (i->state == INSTANCE_UNREACHABLE || i->state == INSTANCE_INACTIVE) {
        int64_t limit = i->state == INSTANCE_UNREACHABLE ? spec->inactive_ns : spec->expunge_ns;
        int64_t since = marathon_age_ms(m, &i->unreachable_at) * NS_PER_MS;
        if (!spec->keeps_unreachable && !i->keeps_data && !i->is_silent &&
            !i->app->owner->has_progress)
            after = limit > since ? limit - since : 0;
    } else if (i->is_killing) {
        after = i->is_draining ? find_drain_left_ns(i) : KILL_AGAIN_NS;
    } else if (i->state >= INSTANCE_PROVISIONED && i->state <= INSTANCE_STARTING) {
        after = m->options.launch_timeout_ns;
    } else if (i->state == INSTANCE_RUNNING && i->readiness == READINESS_PENDING) {
        after = 0; // readiness_probe sets the later times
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
        log_info("Instance %s on %s has been unreachable for too long, and no longer counts", i->id,
                 i->host);
        instance_set_state(m, i, INSTANCE_INACTIVE);
    } else if (i->state == INSTANCE_INACTIVE) {
        log_info("Instance %s on %s has not come back, and is forgotten", i->id, i->host);
        event_instance_changed(m, i, "Gone");
        instance_remove(m, i);
    } else if (i->is_killing) {
        instance_kill_again(m, i);
    } else if (i->state == INSTANCE_RUNNING) {
        readiness_probe(m, i);
    } else if (i->state != INSTANCE_SCHEDULED) {
        log_info("Killing instance %s on %s: it has not started within --task_launch_timeout",
                 i->id, i->host);
        instance_kill(m, i, false);
    }
}
