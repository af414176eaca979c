// SPDX-License-Identifier: Apache-2.0
//
// Status updates and reconciliation. An update is acknowledged in the step that stores its effect.

#include "marathon/scheduler/status.h"

#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/quarantine_parts.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/instances/lingering.h"
#include "marathon/instances/pod_tasks.h"
#include "marathon/recovery/inherit.h"
#include "marathon/scheduler/lease.h"
#include "marathon/scheduler/silent.h"
#include "marathon/scheduler/task.h"
#include "marathon/state/findings.h"
#include "marathon/state/listing.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"
#include "model/image_report.h"
#include "model/lease.h"
#include "model/ready_ports.h"
#include "model/task_state.h"

#define ASK_AGAIN_NS (10 * NS_PER_S) // reconcile again this soon after TASK_UNKNOWN
#define ASK_FIRST_NS (5 * NS_PER_S)  // the first pause before unanswered tasks are reconciled again
#define ASK_PAUSE_MAX_NS (30 * NS_PER_S)
#define UNKNOWN_MAX_NS (60 * NS_PER_S) // time for its agent to reach a new master
#define LATE_MAX_NS (900 * NS_PER_S)   // agents may return to a new master for this long
#define FORGOTTEN_NS (15 * NS_PER_S)   // then an unknown agent, asked for twice, is a problem

enum { ASKED_MAX = 50000 }; // tasks in one call, so that the master takes its size

struct reconciler {
    struct marathon *marathon;
    struct timer timer;     // for the next reconciliation of all tasks
    struct timer ask_timer; // reconciles the unanswered instances again
    int64_t ask_pause_ns;
    struct timer late_timer; // asks for the tasks of agents that have returned since the start
    int64_t late_ns;         // for how long it has done that
    int64_t missed_at;       // monotonic: the last TASK_UNKNOWN, or a job's TASK_UNREACHABLE; or 0
};

static void ask_later(struct marathon *m, int64_t pause_ns);

static void acknowledge(struct marathon *m, const Mesos__V1__TaskStatus *status)
{
    if (!status->has_uuid || status->agent_id == NULL)
        return;
    Mesos__V1__Scheduler__Call__Acknowledge body = MESOS__V1__SCHEDULER__CALL__ACKNOWLEDGE__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    body.agent_id = status->agent_id;
    body.task_id = status->task_id;
    body.uuid = status->uuid;
    call.acknowledge = &body;
    marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__ACKNOWLEDGE);
}

static const char *end_condition(Mesos__V1__TaskState state)
{
    switch (state) {
    case TASK(FINISHED):
        return "Finished";
    case TASK(FAILED):
        return "Failed";
    case TASK(KILLED):
        return "Killed";
    case TASK(ERROR):
        return "Error";
    case TASK(DROPPED):
        return "Dropped";
    case TASK(GONE):
    case TASK(GONE_BY_OPERATOR):
        return "Gone";
    default:
        return "Unknown";
    }
}

// Returns whether the task cannot come back. After other final states it may, with its agent.
static bool is_end_for_good(const Mesos__V1__TaskStatus *status)
{
    return status->state == TASK(FINISHED) || status->state == TASK(FAILED) ||
           status->state == TASK(KILLED) || status->state == TASK(ERROR) ||
           status_has_reason(status, REASON(INVALID_OFFERS));
}

static void note_lingering(struct marathon *m, const Mesos__V1__TaskStatus *status)
{
    bool is_live = status->state == TASK(STAGING) || status->state == TASK(STARTING) ||
                   status->state == TASK(RUNNING) || status->state == TASK(KILLING);
    if (!is_live || status->agent_id == NULL) {
        lingering_remove(m, status->task_id->value);
        return;
    }
    lingering_add(m, status->task_id->value, status->agent_id->value);
    if (!timer_is_set(&m->reconciler->ask_timer))
        ask_later(m, ASK_FIRST_NS);
}

// Kills a task that belongs to no instance, unless it is inherited. Such a task was given up while
// its agent was away.
static void end_unknown(struct marathon *m, const Mesos__V1__TaskStatus *status)
{
    if (reservations_take_probe(m, status) || volumes_take_probe(m, status))
        return;
    if (inherit_take_status(m, status))
        return;
    note_lingering(m, status);
    if (is_end_for_good(status))
        freed_remove_task(m, status->task_id->value);
    if (task_state_is_terminal(status->state) && status->state != TASK(UNKNOWN))
        event_unknown_end(m, status->task_id->value, end_condition(status->state));
    if (status->state != TASK(STAGING) && status->state != TASK(STARTING) &&
        status->state != TASK(RUNNING))
        return;
    log_info("Killing task %s: it was given up", status->task_id->value);
    status_kill_stray(m, status->task_id->value,
                      status->agent_id != NULL ? status->agent_id->value : NULL);
}

void status_note_blameless_end(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    i->marathon->fleet->ended++;
    event_instance_changed(i->marathon, i, end_condition(status->state));
}

void status_note_end(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    quarantine_note_end(i, status);
    status_note_blameless_end(i, status);
}

// ---- live tasks ----

// Records the container's addresses in all its networks.
static void take_addresses(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    const Mesos__V1__ContainerStatus *container = status->container_status;
    if (container == NULL || i->address_count > 0)
        return;
    for (size_t n = 0; n < container->n_network_infos; n++) {
        const Mesos__V1__NetworkInfo *network = container->network_infos[n];
        i->addresses = mem_realloc_array(i->addresses, i->address_count + network->n_ip_addresses,
                                         sizeof(*i->addresses));
        for (size_t at = 0; at < network->n_ip_addresses; at++)
            if (network->ip_addresses[at]->ip_address != NULL)
                i->addresses[i->address_count++] =
                    mem_strdup(network->ip_addresses[at]->ip_address);
    }
    if (i->address_count > 0)
        instance_keep(i);
}

// After a restore, a lost state may have given the task's id again, on another agent. The master
// refuses a kill that names the wrong agent.
static void take_agent(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (status->agent_id == NULL || text_is_equal(i->agent_id, status->agent_id->value))
        return;
    mem_free(i->agent_id);
    i->agent_id = mem_strdup(status->agent_id->value);
    instance_keep(i);
}

int64_t status_time_ms(const Mesos__V1__TaskStatus *status)
{
    bool is_sane = status->has_timestamp && status->timestamp > 0 && status->timestamp < 1e12;
    return is_sane ? (int64_t)(status->timestamp * 1000) : 0;
}

// Records a job's start by its agent's clock. A status from the master has only the time of asking.
static void take_start(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (!i->app->owner->is_planned || i->told_start != 0)
        return;
    if (status->has_source && status->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_MASTER)
        return;
    i->told_start = status_time_ms(status);
    if (i->told_start != 0)
        instance_keep(i);
}

static void move(struct marathon *m, struct instance *i, enum instance_state state)
{
    // Ignore a step backwards: it is a stale reply to a reconciliation.
    bool was_away = i->state >= INSTANCE_UNREACHABLE;
    if (state < i->state && !was_away)
        return;
    if (was_away && i->is_silent)
        return; // The master only repeats what it heard before the silence.
    i->unreachable_at = 0;
    if (state == INSTANCE_RUNNING && i->started_at == 0)
        i->started_at = marathon_now_ms(m);
    instance_set_state(m, i, state);
}

static void lose_sight(struct marathon *m, struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (i->state >= INSTANCE_UNREACHABLE)
        return;
    quarantine_forget_agent(m, i->agent_id); // no retry should wait for it
    i->unreachable_at = status->unreachable_time != NULL
                            ? status->unreachable_time->nanoseconds / NS_PER_MS
                            : marathon_now_ms(m);
    if (i->is_stopping && !i->app->owner->has_progress) {
        event_instance_changed(m, i, "Gone");
        instance_remove(m, i);
        return;
    }
    instance_set_state(m, i, INSTANCE_UNREACHABLE);
}

// Keeps asking about a job's unreachable task, and gives it up once an answer proves it paused. A
// timer could not know that the agent has returned, and has a new lease.
static void await_lease(struct marathon *m, struct instance *i, const Mesos__V1__TaskStatus *status)
{
    int64_t since = WIRE_GET(status->unreachable_time, nanoseconds) / NS_PER_MS;
    if (since != 0 && since != i->unreachable_at) { // its agent has come and gone meanwhile
        i->unreachable_at = since;
        instance_keep(i);
    }
    int64_t left_ms = lease_find_wait_ms(i, status);
    if (i->has_lease && left_ms <= 0) {
        log_info("The lease of instance %s on %s has ended, and it is given up", i->id, i->host);
        instance_set_state(m, i, INSTANCE_INACTIVE);
        return;
    }
    m->reconciler->missed_at = m->now.mono;
    i->is_unanswered = true;
    int64_t pause_ns = left_ms > 0 ? left_ms * NS_PER_MS : ASK_FIRST_NS;
    const struct timer *timer = &m->reconciler->ask_timer;
    if (!timer_is_set(timer) || (i->has_lease && timer->deadline > m->now.mono + pause_ns))
        ask_later(m, pause_ns);
}

static void reconcile_soon(struct marathon *m)
{
    if (!timer_is_set(&m->reconciler->timer) ||
        m->reconciler->timer.deadline > m->now.mono + ASK_AGAIN_NS)
        timer_set(&m->timers, &m->reconciler->timer, m->now.mono + ASK_AGAIN_NS);
}

// Returns how long to wait for an agent that the master does not know.
static int64_t find_patience_ns(const struct marathon *m, const struct instance *i)
{
    if (!i->app->owner->has_progress)
        return UNKNOWN_MAX_NS;
    if (!i->has_lease)
        return INT64_MAX;
    // After a restore, a secure cluster refuses a newer agent until an admin lets it join again.
    return m->options.roster != NULL && !i->is_stopping ? LATE_MAX_NS : LEASE_WAIT_S * NS_PER_S;
}

// Handles TASK_UNKNOWN. A new master may not know the agent yet, so wait a while, unless it has
// removed the agent. A task that never reported any state ends at once, unless it is a job's, which
// must not start twice.
static void miss_task(struct marathon *m, struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (i->unknown_since == 0)
        i->unknown_since = m->now.mono;
    m->reconciler->missed_at = m->now.mono;
    int64_t patience_ns = find_patience_ns(m, i);
    bool is_overdue =
        m->now.mono - i->unknown_since >= patience_ns || status_tells_of_removal(status);
    if (is_overdue)
        quarantine_forget_agent(m, i->agent_id); // no work should wait for it
    if (is_overdue || (i->state == INSTANCE_PROVISIONED && !i->app->owner->has_progress))
        i->app->owner->take_end(i, status);
    else
        reconcile_soon(m);
}

// A run's task that succeeds at once has no other update (model/task_start.h).
static bool is_also_start(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (status->state != TASK(FINISHED) || !status->has_uuid)
        return false;
    return i->app->owner->is_planned && i->started_at == 0;
}

static bool maps_port(const Mesos__V1__TaskStatus *status, int32_t port)
{
    WIRE_FOREACH (status->container_status, network_infos, network)
        WIRE_FOREACH (network, port_mappings, one)
            if (one->host_port == (uint32_t)port)
                return true;
    return false;
}

// Records where a running task is reached. Its status tells which aliases the node has given.
static void take_published_ports(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    const Marathon__Container *container = i->app->current.definition->container;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (i->published != NULL || status->container_status == NULL || instance_is_outdated(i) ||
        !runtime_is_oci(container) || container->n_port_mappings == 0)
        return;
    json_begin(&w, &text);
    json_array_open(&w);
    WIRE_FOREACH (container, port_mappings, one) {
        if (one_index >= i->port_count || i->ports[one_index] <= 0 || one->container_port == 0)
            continue;
        json_object_open(&w);
        JSON_KEY_I64(&w, "containerPort", one->container_port);
        JSON_KEY_STRING(&w, "protocol", one->protocol);
        JSON_KEY_I64(&w, "port",
                     maps_port(status, one->published_port) ? one->published_port
                                                            : i->ports[one_index]);
        if (one->has_published_port)
            JSON_KEY_I64(&w, "publishedPort", one->published_port);
        DOC_KEY_OPTIONAL(&w, "hostIp", one->host_ip);
        json_object_close(&w);
    }
    json_array_close(&w);
    i->published = buf_take(&text);
    instance_keep(i);
}

// Only the first TASK_RUNNING starts the wait, since a reconciliation may repeat its labels.
static void take_listening(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    const char *told = image_report_label(status, LISTENS_LABEL);
    bool awaits_port = text_is_equal(told, "false") && (i->awaits_port || i->started_at == 0);
    if (told == NULL || awaits_port == i->awaits_port)
        return;
    i->awaits_port = awaits_port;
    instance_keep(i);
    app_touch(i->app);
}

static void take(struct marathon *m, struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (status->state == TASK(UNKNOWN)) {
        miss_task(m, i, status);
        return;
    }
    if (!pod_has_unknown(i))
        i->unknown_since = 0;
    if (is_also_start(i, status)) {
        take_start(i, status);
        move(m, i, INSTANCE_RUNNING);
    }
    if (task_state_is_terminal(status->state)) {
        i->has_ended = i->task_count == 0 && is_end_for_good(status);
        i->app->owner->take_end(i, status);
        return;
    }
    switch (status->state) {
    case TASK(STAGING):
        move(m, i, INSTANCE_STAGING);
        break;
    case TASK(STARTING):
        move(m, i, INSTANCE_STARTING);
        break;
    case TASK(RUNNING):
        if (i->only_pulls)
            break; // it serves nothing, and --task_launch_timeout limits it
        take_agent(i, status);
        take_published_ports(i, status);
        take_addresses(i, status);
        take_listening(i, status);
        take_start(i, status);
        health_note_image(i, status); // before it could count as ready
        move(m, i, INSTANCE_RUNNING);
        health_take_status(m, i, status);
        task_check_take(i, status);
        break;
    case TASK(KILLING):
        if (!i->is_killing) {
            i->is_killing = true;
            i->killed_at = marathon_now_ms(m);
            instance_set_timer(m, i);
            app_touch(i->app);
        }
        break;
    case TASK(UNREACHABLE):
        bool is_jobs = i->app->owner->has_progress;
        lose_sight(m, i, status); // may free an app's instance
        if (is_jobs && i->state == INSTANCE_UNREACHABLE)
            await_lease(m, i, status);
        break;
    default:
        break;
    }
}

// `task` is NULL unless the instance is a pod's. That waits for an answer about each of its tasks.
static void note_answer(struct instance *i, struct pod_task *task,
                        const Mesos__V1__TaskStatus *status)
{
    // The update for a returning agent has no health, but the answer to a reconciliation does.
    bool lacks_health =
        !status->has_healthy && status_has_reason(status, REASON(AGENT_REREGISTERED));
    if (task != NULL)
        task->is_unanswered = task->has_check && lacks_health;
    i->is_unanswered = task != NULL ? pod_has_unanswered(i) : i->has_check && lacks_health;
    if (i->is_unanswered && !timer_is_set(&i->marathon->reconciler->ask_timer))
        ask_later(i->marathon, ASK_FIRST_NS);
}

void status_take(struct marathon *m, const Mesos__V1__TaskStatus *status)
{
    uint32_t incarnation = 0;
    struct instance *i = instance_of_task(m, status->task_id->value, &incarnation);
    if (i == NULL || i->incarnation != incarnation || i->state == INSTANCE_SCHEDULED) {
        end_unknown(m, status);
    } else {
        struct pod_task *task = pod_find_task(i, status->task_id->value);
        Mesos__V1__TaskState known = task != NULL ? task->state : instance_task_state(i);
        bool is_answer = status_has_reason(status, REASON(RECONCILIATION));
        note_answer(i, task, status);
        silent_note_status(i, status);
        bool is_progress = !is_answer && status->state == TASK(STAGING) && i->pull != NULL;
        if (is_answer ? status->state != known && !i->is_silent : !is_progress)
            event_status(m, i, status);
        if (task != NULL) {
            Mesos__V1__TaskStatus whole = pod_take_status(m, i, task, status);
            take(m, i, &whole);
        } else {
            bool has_other_image = instance_take_image(i, status);
            take(m, i, status);
            if (has_other_image)
                instance_repeat_launch(i);
        }
    }
    acknowledge(m, status);
}

void status_take_update(struct marathon *m, const Mesos__V1__Scheduler__Event__Update *update)
{
    uint32_t incarnation = 0;
    struct instance *i = TASK_USE_IS_IN(update)
                             ? instance_of_task(m, update->status->task_id->value, &incarnation)
                             : NULL;
    if (i != NULL && i->incarnation == incarnation)
        TASK_USE_READ(&i->used, update);
    status_take(m, update->status);
}

// ---- agents that the service waits for ----

static void raise_forgotten(struct findings *f, const struct instance *i)
{
    struct instant now = f->marathon->now;
    if (i->unknown_since == 0 || now.mono - i->unknown_since < FORGOTTEN_NS)
        return;
    if (i->agent_id == NULL || map_has(&f->texts, i->agent_id))
        return;
    map_put(&f->texts, i->agent_id, mem_strdup(""));
    findings_raise(
        f, &(struct trouble){.kind = TROUBLE_AGENT_FORGOTTEN,
                             .subject = i->host != NULL ? instance_node_name(i) : i->agent_id,
                             .key = i->agent_id,
                             .values = {i->agent_id},
                             .since_ns = now.wall - (now.mono - i->unknown_since)});
}

static void raise_waiting_job(struct findings *f, const struct instance *i)
{
    if (i->state != INSTANCE_UNREACHABLE || !i->app->owner->has_progress || i->has_lease ||
        i->unknown_since != 0)
        return;
    findings_raise(f, &(struct trouble){.kind = TROUBLE_JOBS_AWAIT_AGENT,
                                        .subject = instance_node_name(i),
                                        .key = i->agent_id,
                                        .node = instance_node_name(i),
                                        .values = {i->agent_id},
                                        .since_ns = i->unreachable_at * NS_PER_MS});
}

// Reports agents that the master does not know, and those that jobs without a lease wait for. Their
// tasks are reconciled again and again, so the search is skipped without a recent such answer.
bool status_find_troubles(struct findings *f)
{
    const struct marathon *m = f->marathon;
    int64_t missed_at = m->reconciler->missed_at;
    if (missed_at == 0 || m->now.mono - missed_at > UNKNOWN_MAX_NS)
        return true;
    while (f->looks > 0) {
        const struct map_entry *entry = findings_next(f, &m->fleet->instances);
        if (entry == NULL)
            return true;
        raise_forgotten(f, entry->value);
        raise_waiting_job(f, entry->value);
    }
    return false;
}

// ---- reconciliation ----

static void send_reconcile(struct marathon *m, Mesos__V1__Scheduler__Call__Reconcile *body)
{
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    call.reconcile = body;
    marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__RECONCILE);
    body->n_tasks = 0;
}

// Adds the task to the question, and sends the question when it is full.
static void ask_about(struct marathon *m, Mesos__V1__Scheduler__Call__Reconcile *body,
                      const char *agent_id, const char *task_id, struct arena *arena)
{
    if (body->tasks == NULL)
        body->tasks = arena_alloc(arena, ASKED_MAX * sizeof(*body->tasks));
    Mesos__V1__Scheduler__Call__Reconcile__Task *task =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Reconcile__Task,
                 mesos__v1__scheduler__call__reconcile__task);
    task->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
    task->task_id->value = TEXT(task_id);
    task->agent_id = WIRE_NEW(arena, Mesos__V1__AgentID, mesos__v1__agent_id);
    task->agent_id->value = TEXT(agent_id);
    body->tasks[body->n_tasks++] = task;
    if (body->n_tasks == ASKED_MAX)
        send_reconcile(m, body);
}

// A new master says nothing about the tasks of an agent that has not returned yet, and nothing when
// it returns. So the question is repeated until there is an answer.
static void ask_unanswered(struct marathon *m, int64_t pause_ns)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__Scheduler__Call__Reconcile body = MESOS__V1__SCHEDULER__CALL__RECONCILE__INIT;
    MAP_FOREACH (&m->fleet->instances, entry) {
        const struct instance *i = entry->value;
        size_t at = 0;
        if (i->state == INSTANCE_SCHEDULED || !i->is_unanswered)
            continue;
        for (char *id; (id = instance_next_task_id(i, &at, arena)) != NULL;)
            ask_about(m, &body, i->agent_id, id, arena);
    }
    // The answer about a live task repeats its kill, which may never have reached a master.
    MAP_FOREACH (lingering_all(m), app)
        MAP_FOREACH ((struct map *)app->value, task)
            if (!silent_has_agent(m, task->value))
                ask_about(m, &body, task->value, task->key, arena);
    if (body.n_tasks > 0)
        send_reconcile(m, &body);
    if (body.tasks != NULL)
        ask_later(m, pause_ns);
}

static void on_ask_timer(struct timer *timer, struct instant now)
{
    struct marathon *m = CONTAINER_OF(timer, struct reconciler, ask_timer)->marathon;
    m->now = now;
    if (m->is_subscribed && !m->listing->awaits_first)
        ask_unanswered(m, 2 * m->reconciler->ask_pause_ns);
}

static void ask_later(struct marathon *m, int64_t pause_ns)
{
    m->reconciler->ask_pause_ns = pause_ns < ASK_PAUSE_MAX_NS ? pause_ns : ASK_PAUSE_MAX_NS;
    timer_set(&m->timers, &m->reconciler->ask_timer, m->now.mono + m->reconciler->ask_pause_ns);
}

void status_mark_unanswered(struct instance *i)
{
    i->is_unanswered = true;
    for (size_t at = 0; at < i->task_count; at++)
        i->tasks[at].is_unanswered = true;
}

void status_reconcile(struct marathon *m)
{
    Mesos__V1__Scheduler__Call__Reconcile all = MESOS__V1__SCHEDULER__CALL__RECONCILE__INIT;
    timer_set(&m->timers, &m->reconciler->timer, time_add(m->now.mono, m->options.reconcile_ns));
    if (!m->is_subscribed)
        return;
    if (inherit_reconcile(m))
        reconcile_soon(m);
    // The empty list asks about all tasks that the master knows, including any that we do not.
    send_reconcile(m, &all);
    MAP_FOREACH (&m->fleet->instances, entry)
        status_mark_unanswered(entry->value);
    // An older copy of the state would take the tasks that have finished since for lost.
    if (!m->listing->awaits_first)
        ask_unanswered(m, ASK_FIRST_NS);
    MAP_FOREACH (&m->fleet->instances, entry)
        if (!((const struct instance *)entry->value)->is_draining)
            instance_kill_again(m, entry->value);
}

void status_ask_unanswered(struct marathon *m)
{
    if (m->is_subscribed)
        ask_unanswered(m, ASK_FIRST_NS);
}

// A new master does not tell of an agent that returns, and an older copy of the state may not even
// know that agent. The pauses grow, so these are about a dozen questions.
static void on_late_timer(struct timer *timer, struct instant now)
{
    struct reconciler *r = CONTAINER_OF(timer, struct reconciler, late_timer);
    struct marathon *m = r->marathon;
    Mesos__V1__Scheduler__Call__Reconcile all = MESOS__V1__SCHEDULER__CALL__RECONCILE__INIT;
    int64_t pause_ns = r->late_ns / 2 > ASK_FIRST_NS ? r->late_ns / 2 : ASK_FIRST_NS;
    m->now = now;
    if (m->is_subscribed)
        send_reconcile(m, &all);
    if (r->late_ns >= LATE_MAX_NS)
        return;
    r->late_ns += m->is_subscribed ? pause_ns : 0;
    timer_set(&m->timers, timer, now.mono + pause_ns);
}

void status_watch_for_late_agents(struct marathon *m)
{
    m->reconciler->late_timer.run = on_late_timer;
    timer_set(&m->timers, &m->reconciler->late_timer, m->now.mono + ASK_FIRST_NS);
}

void status_stop_reconciling(struct marathon *m)
{
    timer_cancel(&m->timers, &m->reconciler->timer);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct marathon *m = CONTAINER_OF(timer, struct reconciler, timer)->marathon;
    m->now = now;
    status_reconcile(m);
}

void reconciler_begin(struct marathon *m)
{
    m->reconciler = arena_zalloc(m->arena, sizeof(*m->reconciler));
    *m->reconciler =
        (struct reconciler){.marathon = m, .timer.run = on_timer, .ask_timer.run = on_ask_timer};
}
