// SPDX-License-Identifier: Apache-2.0
//
// RECONCILE reports task states from the master's records, without asking agents. As in Mesos, a
// known task gets its latest state. An unknown task gets no answer while its agent may still
// reregister. Otherwise its state follows from its agent's: GONE if that is registered,
// UNREACHABLE, GONE_BY_OPERATOR, or else UNKNOWN.
//
// A framework may have hundreds of thousands of tasks. Each turn sends only a few answers, and only
// while the framework keeps reading.

#include "master/internal.h"
#include "model/causes.h"
#include "model/end_texts.h"
#include "model/framework.h"

enum { REMOVED_MAX = 100 * 1000 }; // without an agent's id, a service only waits longer

void master_note_removed(struct master *m, const char *agent_id)
{
    if (m->removed.count >= REMOVED_MAX)
        map_clear(&m->removed);
    map_put(&m->removed, agent_id, m);
}

// The service advises `mesos agent gone` for such an agent, also after a failover.
static void note_missed(struct master *m, const char *agent_id)
{
    if (m->missed.count >= REMOVED_MAX)
        map_clear(&m->missed);
    if (!map_has(&m->gone, agent_id) && validate_id(agent_id, NULL) == 0)
        map_put(&m->missed, agent_id, m);
}

static void send_known(struct framework *f, const struct task *t)
{
    struct master *m = f->master;
    Mesos__V1__TaskStatus *status = master_make_task_status(
        t, t->has_update ? t->update_state : t->state, REASON(RECONCILIATION), END_LATEST_TEXT);
    STATUS_SET_CAUSE(status, CODE_LATEST_STATE);
    master_task_copy_condition(t, m->scratch, status);
    master_framework_send_update(f, status);
}

static void send_unknown(struct framework *f, const char *task_id, const char *agent_id,
                         Mesos__V1__TaskState state, enum code cause, const char *message,
                         int64_t since_ns)
{
    struct master *m = f->master;
    if (!FRAMEWORK_HAS(f->capabilities, PARTITION_AWARE))
        state = STATE(LOST);
    Mesos__V1__TaskStatus *status =
        master_make_status(m, task_id, agent_id, state, REASON(RECONCILIATION), message);
    STATUS_SET_CAUSE(status, cause);
    if (since_ns != 0) {
        status->unreachable_time = WIRE_NEW(m->scratch, Mesos__V1__TimeInfo, mesos__v1__time_info);
        status->unreachable_time->nanoseconds = since_ns;
    }
    if (state == STATE(UNREACHABLE) && framework_is_service(f->info)) { // see model/lease.h
        const struct unreachable_agent *u = map_get(&m->unreachable, agent_id);
        status->timestamp = (double)(since_ns + (m->now.mono - u->noted_at)) / (double)NS_PER_S;
    }
    master_framework_send_update(f, status);
}

static void reconcile_task(struct framework *f, const char *task_id, const char *agent_id)
{
    struct master *m = f->master;
    const struct task *t = map_get(&f->tasks, task_id);
    if (t != NULL) {
        send_known(f, t);
        return;
    }
    t = agent_id == NULL ? map_get(&f->unreachable, task_id) : NULL;
    if (t != NULL)
        agent_id = t->agent_id;
    if (agent_id != NULL ? map_has(&m->recovered, agent_id) : m->recovered.count > 0) {
        log_info("Dropping reconciliation of task %s of framework %s: agents have not yet "
                 "reregistered",
                 task_id, f->id);
        return;
    }
    struct unreachable_agent *u = agent_id != NULL ? map_get(&m->unreachable, agent_id) : NULL;
    if (u != NULL)
        master_unreachable_note_asked(u, f, task_id);
    const struct agent *a = agent_id != NULL ? master_agent(m, agent_id) : NULL;
    if (agent_id != NULL && a == NULL && u == NULL && framework_is_service(f->info))
        note_missed(m, agent_id);
    if (a != NULL && framework_is_service(f->info) && master_orders_await_teardown(m, agent_id))
        return; // the task may still run under the service's former framework
    // A task from before a reboot or a cleanup may have run.
    if (a != NULL && a->was_cleaned_up)
        send_unknown(f, task_id, agent_id, STATE(GONE), CODE_UNKNOWN_AFTER_CLEANUP,
                     "Reconciliation: Task is unknown to the agent" END_AFTER_CLEANUP,
                     a->rebooted_at);
    else if (a != NULL && a->rebooted_at != 0)
        send_unknown(f, task_id, agent_id, STATE(GONE), CODE_UNKNOWN_AFTER_REBOOT,
                     "Reconciliation: Task is unknown to the agent" END_AFTER_REBOOT,
                     a->rebooted_at);
    else if (a != NULL)
        send_unknown(f, task_id, agent_id, STATE(GONE), CODE_OTHER,
                     "Reconciliation: Task is unknown to the agent", 0);
    else if (u != NULL)
        send_unknown(f, task_id, agent_id, STATE(UNREACHABLE), CODE_OTHER,
                     "Reconciliation: Task is unreachable", u->since_ns);
    else if (agent_id != NULL && map_has(&m->gone, agent_id))
        send_unknown(f, task_id, agent_id, STATE(GONE_BY_OPERATOR), CODE_OTHER,
                     "Reconciliation: Task is gone", 0);
    else if (agent_id != NULL && map_has(&m->removed, agent_id) && framework_is_service(f->info))
        send_unknown(f, task_id, agent_id, STATE(UNKNOWN), CODE_AGENT_REMOVED, END_REMOVED_TEXT, 0);
    else
        send_unknown(f, task_id, agent_id, STATE(UNKNOWN), CODE_OTHER,
                     "Reconciliation: Task is unknown", 0);
}

// ---- pacing of the answers ----

enum {
    ANSWERS_AT_ONCE = 300,         // about 2 ms of work
    WAITING_SIZE_MAX = 512 * 1024, // answers pause while this many bytes are unread
    ASKED_MAX = 100 * 1000,        // queued tasks; any more are answered at once
    QUESTION_SIZE = 256,           // first arena chunk; small, since many calls may be queued
};
#define LOOK_AGAIN_NS (5 * NS_PER_MS)

struct asked_task {
    const char *id;
    const char *agent_id; // or NULL
};

// One RECONCILE call that names tasks.
struct question {
    struct list link;
    struct arena *arena; // holds this struct and its tasks
    struct asked_task *tasks;
    size_t count;
    size_t next;
};

// A framework's unanswered RECONCILE calls.
struct reconciliation {
    struct framework *framework;
    struct timer timer;
    struct list questions;
    size_t asked;     // tasks of `questions`
    bool is_implicit; // report all tasks, from `position` on
    size_t position;  // in framework->tasks; valid while its `moves` is unchanged
    size_t moves;
};

struct reconciliation *master_reconciliation_free(struct reconciliation *r)
{
    if (r == NULL)
        return NULL;
    timer_cancel(&r->framework->master->timers, &r->timer);
    LIST_FOREACH (&r->questions, struct question, link, q) {
        list_remove(&q->link);
        arena_free(q->arena);
    }
    mem_free(r);
    return NULL;
}

static bool has_room(const struct framework *f)
{
    const struct master *m = f->master;
    return m->ops->count_waiting == NULL ||
           m->ops->count_waiting(m->ctx, f->subscriber) < WAITING_SIZE_MAX;
}

static void answer_question(struct reconciliation *r, size_t *left)
{
    struct question *q = LIST_ENTRY(r->questions.next, struct question, link);
    for (; q->next < q->count && *left > 0; (*left)--) {
        const struct asked_task *task = &q->tasks[q->next++];
        reconcile_task(r->framework, task->id, task->agent_id);
        r->asked--;
    }
    if (q->next == q->count) {
        list_remove(&q->link);
        arena_free(q->arena);
    }
}

static void tell_all(struct reconciliation *r, size_t *left)
{
    const struct map *tasks = &r->framework->tasks;
    if (r->moves != tasks->moves) {
        r->moves = tasks->moves;
        r->position = 0; // a task may be reported twice, but none is skipped
    }
    for (; *left > 0; (*left)--) {
        const struct map_entry *entry = map_next(tasks, &r->position);
        if (entry == NULL) {
            r->is_implicit = false;
            return;
        }
        send_known(r->framework, entry->value);
    }
}

static void go_on(struct framework *f)
{
    struct master *m = f->master;
    struct reconciliation *r = f->reconciliation;
    bool is_waiting = f->subscriber == NULL || !has_room(f);
    size_t left = is_waiting ? 0 : ANSWERS_AT_ONCE;
    if (r->asked > ASKED_MAX + left)
        left = r->asked - ASKED_MAX;
    while (left > 0 && !list_is_empty(&r->questions))
        answer_question(r, &left);
    if (left > 0 && r->is_implicit)
        tell_all(r, &left);
    if (f->subscriber == NULL || (list_is_empty(&r->questions) && !r->is_implicit))
        f->reconciliation = master_reconciliation_free(r);
    else
        timer_set(&m->timers, &r->timer, m->now.mono + (is_waiting ? LOOK_AGAIN_NS : 1));
}

static void on_turn(struct timer *timer, struct instant)
{
    go_on(CONTAINER_OF(timer, struct reconciliation, timer)->framework);
}

static struct reconciliation *find_or_make(struct framework *f)
{
    if (f->reconciliation == NULL) {
        f->reconciliation = mem_zalloc(sizeof(*f->reconciliation));
        f->reconciliation->framework = f;
        f->reconciliation->timer.run = on_turn;
        list_init(&f->reconciliation->questions);
    }
    return f->reconciliation;
}

static void add_question(struct reconciliation *r,
                         const Mesos__V1__Scheduler__Call__Reconcile *call)
{
    struct arena *arena = arena_new(QUESTION_SIZE, 0);
    struct question *q = arena_zalloc(arena, sizeof(*q));
    q->arena = arena;
    q->count = call->n_tasks;
    q->tasks = arena_calloc(arena, q->count, sizeof(*q->tasks));
    for (size_t i = 0; i < q->count; i++) {
        const Mesos__V1__AgentID *agent_id = call->tasks[i]->agent_id;
        q->tasks[i].id = arena_strdup(arena, call->tasks[i]->task_id->value);
        q->tasks[i].agent_id = agent_id != NULL ? arena_strdup(arena, agent_id->value) : NULL;
    }
    list_append(&r->questions, &q->link);
    r->asked += q->count;
}

void master_call_reconcile(struct framework *f, const Mesos__V1__Scheduler__Call__Reconcile *call)
{
    master_count(f->master, COUNT_MESSAGES_RECONCILE_TASKS);
    struct reconciliation *r = find_or_make(f);
    if (call->n_tasks == 0) {
        log_info("Performing implicit task state reconciliation for framework %s", f->id);
        r->is_implicit = true;
        r->position = 0;
        r->moves = f->tasks.moves;
    } else {
        log_info("Performing explicit task state reconciliation for %zu tasks of framework %s",
                 call->n_tasks, f->id);
        add_question(r, call);
    }
    go_on(f);
}
