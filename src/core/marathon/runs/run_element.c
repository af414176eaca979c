// SPDX-License-Identifier: Apache-2.0
//
// The life of an element: what the end of a task means for it, and what users may do to it. The
// first event that settles the outcome decides its fate. Its remaining tasks are then killed, and
// the fate applies when none is left.

#include <stdlib.h>

#include "base/mem.h"
#include "marathon/runs/run.h"
#include "model/task_order.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define REASON(NAME) MESOS__V1__TASK_STATUS__REASON__REASON_##NAME
#define START_AGAIN_NS (2 * NS_PER_S) // messages to executors may get lost

// A run keeps this many different messages, so that its elements stay small.
enum { MESSAGES_MAX = 100, MESSAGE_SIZE_MAX = 500 };

// Iterates over a ring of instances, from `first` on.
#define RANKS_FOREACH(first, i)                                                                    \
    for (struct instance *i = (first); i != NULL;                                                  \
         i = i->ranks.next != &(first)->ranks ? LIST_ENTRY(i->ranks.next, struct instance, ranks)  \
                                              : NULL)

// ---- instances ----

// The time tells the tasks apart from those of a lost state, whose numbers began at 1 as well.
const char *run_instance_id(const struct run *run, uint32_t position, uint32_t rank,
                            struct arena *arena)
{
    return arena_printf(arena, RUN_TASK_PREFIX "%llu.%u.%u.%06x", (unsigned long long)run->number,
                        indices_at(&run->indices, position), rank,
                        (unsigned)(run->submitted_at & 0xffffff));
}

struct named_task {
    uint64_t number, index, time;
};

// Parses the id of a task or an instance, as run_instance_id begins it.
static bool parse_id(const char *id, struct named_task *ret_task)
{
    uint64_t parts[4];
    if (!text_starts_with(id, RUN_TASK_PREFIX))
        return false;
    const char *at = id + strlen(RUN_TASK_PREFIX);
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        char *end;
        parts[i] = strtoull(at, &end, i == 3 ? 16 : 10);
        if (end == at || *end != '.' || parts[i] > INT64_MAX / 2)
            return false;
        at = end + 1;
    }
    *ret_task = (struct named_task){.number = parts[0], .index = parts[1], .time = parts[3]};
    return true;
}

bool run_has_launched(const struct marathon *m, const char *task_id)
{
    struct named_task task;
    const struct run *run = parse_id(task_id, &task) ? run_find(m, task.number) : NULL;
    return run != NULL && run->number == task.number &&
           (uint64_t)(run->submitted_at & 0xffffff) == task.time;
}

void runs_skip_numbers(struct marathon *m, const char *task_id)
{
    struct named_task task;
    if (!parse_id(task_id, &task))
        return;
    // An element's position in its array is at most its index.
    uint64_t last = task.number + (task.index < INDICES_COUNT_MAX ? task.index : INDICES_COUNT_MAX);
    if (last <= m->runs->last_number)
        return;
    m->runs->last_number = last;
    marathon_keep(m, "batches", "");
}

struct instance *run_instance(const struct run *run, uint32_t position)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct instance *i = NULL;
    for (uint32_t rank = 0; rank < run->nodes && i == NULL; rank++)
        i = map_get(&run->marathon->instances, run_instance_id(run, position, rank, arena));
    return i;
}

// On one node the instance's own record has all this, so the page need not be written.
void run_note_launch(struct instance *first)
{
    struct run *run = first->app->run;
    struct element *e = run->nodes > 1 ? run_change(run, first->position)
                                       : run_change_unstored(run, first->position);
    AUTO_BUF struct buf place = BUF_INIT;
    buf_puts(&place, first->agent_id);
    RANKS_FOREACH (first, i)
        buf_printf(&place, "%c%s", i == first ? ' ' : ',', i->host);
    run_set_note(run, &e->place, place.data);
    run_set_note(run, &e->message, NULL);
    e->launches = first->incarnation;
    e->started_at = first->staged_at;
    e->ended_at = 0;
    e->exit_code = e->signal = 0;
    e->flags &= ELEMENT_HAS_BEGUN;
}

void run_note_state(struct instance *i)
{
    struct run *run = i->app->run;
    if (i->state == INSTANCE_RUNNING) {
        run_mark_begun(run, run_change_unstored(run, i->position));
        run_tell_followers(run, i->position);
        run_touch(run);
    }
    // A task that returns to an element with a fate has to be killed.
    if (i->state == INSTANCE_INACTIVE || (run->nodes > 1 && i->state == INSTANCE_STARTING) ||
        run_element(run, i->position)->state == ELEMENT_COMPLETING)
        run_touch_element(run, i->position);
}

static void send_order(const struct instance *i, const char *order)
{
    AUTO_BUF struct buf id = BUF_INIT;
    Mesos__V1__AgentID agent = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__ExecutorID executor = MESOS__V1__EXECUTOR_ID__INIT;
    Mesos__V1__Scheduler__Call__Message message = MESOS__V1__SCHEDULER__CALL__MESSAGE__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    instance_put_task_id(i, &id);
    agent.value = i->agent_id;
    executor.value = id.data; // a command's executor has the id of its task
    message.agent_id = &agent;
    message.executor_id = &executor;
    message.data = (ProtobufCBinaryData){strlen(order), (uint8_t *)TEXT(order)};
    call.message = &message;
    marathon_call(i->marathon, &call, MESOS__V1__SCHEDULER__CALL__TYPE__MESSAGE);
}

// ---- fates ----

static void set_message(struct run *run, struct element *e, const char *text)
{
    size_t size = strlen(text) < MESSAGE_SIZE_MAX ? strlen(text) : MESSAGE_SIZE_MAX;
    while (size > 0 && (text[size] & 0xc0) == 0x80) // keeps a character whole
        size--;
    AUTO_FREE char *cut = mem_strndup(text, size);
    bool is_new = !map_has(&run->marathon->runs->notes, cut);
    if (is_new && run->note_count == MESSAGES_MAX)
        return;
    run->note_count += is_new;
    run_set_note(run, &e->message, cut);
}

static struct element *decide(struct run *run, uint32_t position, enum element_state fate)
{
    struct element *e = run_change(run, position);
    e->fate = (uint8_t)fate;
    run_count(run, e, ELEMENT_COMPLETING);
    run_touch_element(run, position);
    return e;
}

static bool is_failure(enum element_state fate)
{
    return fate > ELEMENT_COMPLETED && fate != ELEMENT_CANCELLED;
}

static bool may_retry(const struct run *run, int64_t failures)
{
    const Marathon__Restart *restart = run->given->run->restart;
    return strcmp(restart->policy, "ON_FAILURE") == 0 &&
           (!restart->has_retries || failures <= restart->retries);
}

// Returns whether an element that has a fate starts again once its tasks have ended.
static bool starts_again(const struct run *run, const struct element *e)
{
    if (e->fate == ELEMENT_PENDING)
        return true;
    return is_failure(e->fate) && may_retry(run, (int64_t)e->failures + 1);
}

static void conclude(struct run *run, uint32_t position)
{
    struct element *e = run_change(run, position);
    enum element_state fate = e->state == ELEMENT_RUNNING ? ELEMENT_COMPLETED : e->fate;
    bool has_failed = is_failure(fate);
    e->ended_at = marathon_now_ms(run->marathon);
    e->failures += has_failed;
    if (fate == ELEMENT_COMPLETED) {
        e->flags |= ELEMENT_HAS_EXIT;
        e->exit_code = e->signal = 0;
    }
    run_app(run);
    if (!has_failed || !may_retry(run, e->failures)) {
        run_set_state(run, position, fate);
        return;
    }
    e->attempt++;
    e->flags |= ELEMENT_IS_DELAYED;
    run_set_state(run, position, ELEMENT_PENDING);
    if (e->state == ELEMENT_PENDING)
        run_delay(run, position);
}

// Returns whether a task of the element has not reached its executor. Then none has been started.
static bool is_gathering(struct instance *first)
{
    RANKS_FOREACH (first, i)
        if (i->state < INSTANCE_STARTING)
            return true;
    return false;
}

static enum element_state find_fate(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    int reason = status->has_reason ? (int)status->reason : -1;
    bool is_lost = status->state != TASK(FAILED) && status->state != TASK(ERROR) &&
                   (status->state != TASK(KILLED) || reason == REASON(AGENT_DRAINING));
    // An agent that restarts ends the tasks that it had not handed to their executors.
    bool was_not_handed = i->state == INSTANCE_PROVISIONED && reason == REASON(AGENT_RESTARTED);
    if (reason == REASON(INVALID_OFFERS) || was_not_handed || instance_never_ran(i, status) ||
        (is_lost && i->app->run->nodes > 1 && is_gathering(i)))
        return ELEMENT_PENDING;
    if (reason == REASON(MAX_COMPLETION_TIME_REACHED))
        return ELEMENT_TIMEOUT;
    if (reason == REASON(CONTAINER_LIMITATION_MEMORY))
        return ELEMENT_OUT_OF_MEMORY;
    return is_lost                         ? ELEMENT_NODE_FAIL
           : status->state == TASK(KILLED) ? ELEMENT_CANCELLED
                                           : ELEMENT_FAILED;
}

// Reads an executor's "Command exited with status 7". Returns whether the message says no more.
static bool take_exit(struct element *e, const char *message)
{
    static const char exited[] = " exited with status ", signalled[] = " terminated with signal ";
    const char *rest = message + strcspn(message, " ");
    if (!text_starts_with(message, "Command ") && !text_starts_with(message, "Container "))
        return false;
    if (text_starts_with(rest, exited))
        e->exit_code = (uint8_t)strtol(rest + strlen(exited), NULL, 10);
    else if (text_starts_with(rest, signalled))
        e->signal = (uint8_t)signal_of_description(rest + strlen(signalled));
    else
        return false;
    e->flags |= ELEMENT_HAS_EXIT;
    return strchr(message, ':') == NULL && (e->exit_code != 0 || e->signal != 0);
}

bool run_awaits_update(const Mesos__V1__TaskStatus *status)
{
    return status->state == TASK(FAILED) && status->has_reason &&
           status->reason == REASON(RECONCILIATION);
}

void run_take_end(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    struct run *run = i->app->run;
    struct element *e = run_change(run, i->position);
    const char *message = status->message != NULL ? status->message : "";
    if (status->state == TASK(FINISHED)) {
        bool is_decisive = run->nodes == 1 || (run->ends_with_first && i->rank == 0);
        // An element that finishes before it could make room does not start again.
        bool was_yielding = i->due_at != 0 && e->fate == ELEMENT_PENDING;
        if (is_decisive && (e->state == ELEMENT_RUNNING || was_yielding))
            decide(run, i->position, ELEMENT_COMPLETED);
    } else if (e->state == ELEMENT_RUNNING) {
        decide(run, i->position, find_fate(i, status));
        if (e->fate != ELEMENT_PENDING && !take_exit(e, message) && message[0] != '\0')
            set_message(run, e, message);
        e->flags |= e->fate == ELEMENT_CANCELLED ? ELEMENT_WAS_KILLED : 0;
        if (e->fate == ELEMENT_PENDING && status->reason != REASON(INVALID_OFFERS))
            run_pause(run);
    } else if (e->fate == ELEMENT_CANCELLED && i->rank == 0) {
        take_exit(e, message);
    }
    run_touch_element(run, i->position);
    instance_remove(run->marathon, i);
}

// ---- examining ----

static void on_start_timer(struct timer *timer, struct instant now)
{
    (void)now;
    struct run *run = CONTAINER_OF(timer, struct run, start_timer);
    if (run->app == NULL)
        return;
    LIST_FOREACH (&run->app->instances, struct instance, in_app, i) {
        // One rank stands for a row of waiting ones, because the order goes to all of them.
        const struct instance *before = LIST_ENTRY(i->ranks.previous, struct instance, ranks);
        if (i->state == INSTANCE_STARTING && (before->state != i->state || before->rank >= i->rank))
            run_touch_element(run, i->position);
    }
}

// Lets the commands start, once all tasks have reached their executors.
static void start_together(struct run *run, struct instance *first)
{
    struct marathon *m = run->marathon;
    if (is_gathering(first))
        return;
    RANKS_FOREACH (first, i) {
        if (i->state != INSTANCE_STARTING || i->is_killing)
            continue;
        send_order(i, TASK_ORDER_START);
        run->start_timer.run = on_start_timer;
        if (!timer_is_set(&run->start_timer))
            timer_set(&m->timers, &run->start_timer, m->now.mono + START_AGAIN_NS);
    }
}

void run_examine(struct run *run, uint32_t position)
{
    const struct element *e = run_change_unstored(run, position);
    struct instance *first = run_instance(run, position), *away = NULL;
    RANKS_FOREACH (first, i) {
        if (i->state == INSTANCE_INACTIVE && e->state == ELEMENT_RUNNING)
            set_message(run, decide(run, position, ELEMENT_NODE_FAIL),
                        "Its agent was away for too long");
        // An element does not start again while its former task may well be running.
        bool may_wait = starts_again(run, e) && i->state == INSTANCE_UNREACHABLE;
        away = i->state >= INSTANCE_UNREACHABLE && !may_wait ? i : away;
    }
    if (first == NULL) {
        conclude(run, position);
    } else if (e->state == ELEMENT_RUNNING) {
        if (run->nodes > 1)
            start_together(run, first);
    } else if (away != NULL) {
        instance_remove(run->marathon, away); // if its task comes back, it is killed as unknown
        run_touch_element(run, position);
    } else {
        RANKS_FOREACH (first, i)
            instance_kill(run->marathon, i, false);
    }
}

// ---- what others ask for ----

void run_yield(struct instance *first)
{
    struct run *run = first->app->run;
    if (run_element(run, first->position)->state == ELEMENT_RUNNING)
        decide(run, first->position, ELEMENT_PENDING)->attempt++;
    RANKS_FOREACH (first, i) {
        i->due_at = marathon_now_ms(run->marathon) + run->given->yield_seconds * 1000;
        instance_kill(run->marathon, i, false);
    }
}

bool run_cancel(struct run *run, uint32_t position, const char *by)
{
    const struct element *now = run_element(run, position);
    if (element_has_ended(now) ||
        (now->state == ELEMENT_COMPLETING &&
         (now->fate == ELEMENT_COMPLETED || now->fate == ELEMENT_CANCELLED)))
        return false;
    struct element *e = run_change(run, position);
    run_set_note(run, &e->message, NULL);
    if (by != NULL)
        set_message(run, e, by);
    e->flags &= ELEMENT_HAS_BEGUN;
    e->exit_code = e->signal = 0;
    if (e->state != ELEMENT_PENDING) {
        decide(run, position, ELEMENT_CANCELLED);
        return true;
    }
    e->started_at = 0;
    e->ended_at = marathon_now_ms(run->marathon);
    run_set_state(run, position, ELEMENT_CANCELLED);
    return true;
}

bool run_hold(struct run *run, uint32_t position, bool is_held)
{
    const struct element *now = run_element(run, position);
    bool returns = now->state == ELEMENT_COMPLETING && now->fate == ELEMENT_PENDING;
    if ((now->state != ELEMENT_PENDING && !returns) ||
        ((now->flags & ELEMENT_IS_HELD) != 0) == is_held)
        return false;
    run_change(run, position)->flags ^= ELEMENT_IS_HELD;
    run_refresh(run, position);
    return true;
}

bool run_requeue(struct run *run, uint32_t position, bool is_held)
{
    const struct element *now = run_element(run, position);
    if (now->state == ELEMENT_PENDING ||
        (now->state == ELEMENT_COMPLETING && now->fate == ELEMENT_PENDING))
        return false;
    struct element *e = run_change(run, position);
    e->attempt += e->launches > 0;
    e->failures = 0;
    e->flags = (e->flags & ELEMENT_HAS_BEGUN) | (is_held ? ELEMENT_IS_HELD : 0);
    if (element_has_ended(e))
        run_set_state(run, position, ELEMENT_PENDING);
    else
        decide(run, position, ELEMENT_PENDING);
    return true;
}

bool run_signal(struct run *run, uint32_t position, const char *order)
{
    const struct element *e = run_element(run, position);
    bool is_sent = false;
    if (e->state == ELEMENT_PENDING || element_has_ended(e))
        return false;
    struct instance *first = run_instance(run, position);
    RANKS_FOREACH (first, i) {
        if (i->state != INSTANCE_STARTING && i->state != INSTANCE_RUNNING)
            continue;
        send_order(i, order);
        is_sent = true;
    }
    return is_sent;
}
