// SPDX-License-Identifier: Apache-2.0
//
// The life of an element: what the end of a task means for it, and what users may do to it. The
// first event that settles the outcome decides its fate. Its remaining tasks are then killed, and
// the fate applies when none is left. Reports of several tasks come in any order, so a later one
// can overrule it: run_fate.c has the rules.

#include <math.h>
#include <stdlib.h>

#include "base/utf8.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/quarantine.h"
#include "marathon/batch/jobs/run_fate.h"
#include "marathon/batch/jobs/run_preempt.h"
#include "marathon/scheduler/status.h"
#include "model/causes.h"
#include "model/task_message.h"
#include "model/task_start.h"

#define START_AGAIN_NS (2 * NS_PER_S) // messages to executors may get lost

// A run keeps this many different messages, so that its elements stay small. It keeps as many
// again in their general form.
enum { MESSAGES_MAX = 100, MESSAGE_SIZE_MAX = 500 };

enum { REQUEUES_MAX = 5 }; // after NODE_FAIL, beyond the element's retries

// ---- instances ----

// The id has the submission time, to differ from those of a lost state, which also counted from 1.
const char *run_instance_id(const struct run *run, uint32_t position, uint32_t rank,
                            struct arena *arena)
{
    return arena_printf(arena, RUN_TASK_PREFIX "%llu.%u.%u.%06x", (unsigned long long)run->number,
                        indices_at(&run->indices, position), rank,
                        (unsigned)(run->submitted_at & 0xffffff));
}

struct instance *run_instance(const struct run *run, uint32_t position)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct instance *i = NULL;
    for (uint32_t rank = 0; rank < run->nodes && i == NULL; rank++)
        i = map_get(instances_all(run->marathon), run_instance_id(run, position, rank, arena));
    return i;
}

// Returns the agent's start time, clamped between launch and report, since its clock may differ.
static int64_t find_start(const struct instance *i)
{
    int64_t start = i->told_start < i->started_at ? i->told_start : i->started_at;
    return start > i->staged_at ? start : i->staged_at;
}

// Returns when the task ended. A report may be late, but any agent's clock gives the right length.
static int64_t find_end(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    int64_t now = marathon_now_ms(i->marathon), start = find_start(i);
    int64_t end = status_time_ms(status);
    bool is_by_master = status->source == MESOS__V1__TASK_STATUS__SOURCE__SOURCE_MASTER;
    bool is_relayed = status_has_reason(status, REASON(RECONCILIATION)) ||
                      status_has_reason(status, REASON(AGENT_REREGISTERED));
    if (end == 0)
        return now;
    if (status->has_source && is_by_master && !is_relayed)
        return now;
    if (i->told_start != 0)
        end += start - i->told_start;
    return end >= start && end <= now ? end : now;
}

// Returns when the task's agent was found unreachable, if that was before `end`.
static int64_t find_loss(const struct instance *i, int64_t end)
{
    if (i->unreachable_at < find_start(i) || i->unreachable_at > end)
        return end;
    return i->unreachable_at;
}

// Records where the element runs. On one node the instance stores that, so the page is not written.
void run_note_launch(struct instance *first)
{
    struct run *run = run_of(first->app);
    struct element *e = run->nodes > 1 ? run_change(run, first->position)
                                       : run_change_unstored(run, first->position);
    AUTO_BUF struct buf place = BUF_INIT;
    buf_puts(&place, first->agent_id);
    bool has_names = false;
    RANKS_FOREACH (first, i) {
        buf_printf(&place, "%c%s", i == first ? ' ' : ',', i->host);
        has_names = has_names || instance_node_name(i) != i->host;
    }
    RANKS_FOREACH (first, i)
        if (has_names)
            buf_printf(&place, "%c%s", i == first ? '\t' : ',', instance_node_name(i));
    run_set_note(run, &e->place, place.data);
    run_set_note(run, &e->message, NULL);
    e->launches = first->incarnation;
    e->started_at = find_start(first);
    e->ended_at = 0;
    e->cpu_ms = e->max_mem_kib = e->node_mem_kib = 0;
    e->gpu_busy = e->gpu_mem = 0;
    e->exit_code = e->signal = 0;
    e->flags &= ELEMENT_HAS_BEGUN;
    e->may_linger = false;
}

void run_note_state(struct instance *i)
{
    struct run *run = run_of(i->app);
    if (i->state == INSTANCE_RUNNING) {
        run->cannot_start = false;
        struct element *e = run_change_unstored(run, i->position);
        if (run->nodes == 1) {
            e->started_at = find_start(i);
            run_count(run, e, e->state); // a run that is no array has its element's start
        }
        run_mark_begun(run, e);
        run_tell_followers(run, i->position);
        run_touch(run);
    }
    // A task that returns to an element with a fate has to be killed.
    if (i->state == INSTANCE_INACTIVE || (run->nodes > 1 && i->state == INSTANCE_STARTING) ||
        run_element(run, i->position)->state == ELEMENT_COMPLETING)
        run_touch_element(run, i->position);
}

// ---- fates ----

static char *cut_message(const char *text)
{
    size_t size = strlen(text);
    if (size > MESSAGE_SIZE_MAX)
        size = utf8_whole_size(text, MESSAGE_SIZE_MAX);
    return mem_strndup(text, size);
}

// Returns false if the text is new, and the run has added `max` messages already.
static bool keep_message(struct run *run, struct element *e, const char *text, uint32_t max)
{
    bool is_new = !map_has(&run->marathon->runs->notes, text);
    if (is_new && run->note_count >= max)
        return false;
    run->note_count += is_new;
    run_set_note(run, &e->message, text);
    return true;
}

static void set_message(struct run *run, struct element *e, const char *text)
{
    AUTO_FREE char *cut = cut_message(text);
    keep_message(run, e, cut, MESSAGES_MAX);
}

// Sets the element's message. Beyond MESSAGES_MAX it gets a general form, shared by like failures.
static void set_cause(struct run *run, struct element *e, const struct outcome *outcome)
{
    AUTO_FREE char *cut = cut_message(outcome->message);
    AUTO_BUF struct buf general = BUF_INIT;
    if (!keep_message(run, e, cut, MESSAGES_MAX)) {
        run_put_general_text(cut, &general);
        if (general.size == 0 || !keep_message(run, e, general.data, 2 * MESSAGES_MAX)) {
            // Only its message's code tells that an element has not started.
            if (outcome->message_code != CODE_NOT_STARTED)
                return;
            run_set_note(run, &e->message,
                         TASK_UNSTARTED_TEXT "the job has too many different messages");
        }
    }
    element_set_code(e, outcome->message_code);
}

static struct element *decide(struct run *run, uint32_t position, enum element_state fate)
{
    struct element *e = run_change(run, position);
    e->fate = (uint8_t)fate;
    run_count(run, e, ELEMENT_COMPLETING);
    run_touch_element(run, position);
    return e;
}

static bool may_retry(const struct run *run, const struct element *e, int64_t failures)
{
    const Marathon__Restart *restart = run->given->run->restart;
    bool has_policy = strcmp(restart->policy, "ON_FAILURE") == 0;
    int64_t requeues_max = REQUEUES_MAX + (has_policy ? restart->retries : 0);
    if (run->requeues && e->fate == ELEMENT_NODE_FAIL && failures <= requeues_max)
        return true;
    if (e->fate == ELEMENT_PREEMPTED)
        return false;
    if (!has_policy)
        return false;
    if (restart->has_retries)
        return failures <= restart->retries;
    return e->failed_starts < QUARANTINE_ENDLESS_STARTS_MAX;
}

static void make_pending(struct run *run, uint32_t position, bool is_retry)
{
    struct element *e = run_change(run, position);
    bool waits = is_retry || e->may_linger;
    e->flags |= waits ? ELEMENT_IS_DELAYED : 0;
    run_set_state(run, position, ELEMENT_PENDING);
    if (waits && e->state == ELEMENT_PENDING)
        run_delay(run, position);
}

static void conclude(struct run *run, uint32_t position)
{
    struct element *e = run_change(run, position);
    enum element_state fate = e->state == ELEMENT_RUNNING ? ELEMENT_COMPLETED : e->fate;
    bool has_failed = element_state_is_failure(fate);
    if (e->ended_at == 0 || e->ended_at < e->started_at) // no task has told of it
        e->ended_at = marathon_now_ms(run->marathon);
    e->failures += has_failed;
    fate_set_time(run, position, 0);
    e->has_lost_node = false;
    if (fate == ELEMENT_COMPLETED) {
        e->flags |= ELEMENT_HAS_EXIT;
        e->exit_code = e->signal = 0;
    }
    run_app(run);
    bool is_retry = has_failed && may_retry(run, e, e->failures);
    e->attempt += is_retry;
    if (is_retry || fate == ELEMENT_PENDING)
        make_pending(run, position, is_retry);
    else
        run_set_state(run, position, fate);
}

// Returns whether a task of the element has not reached its executor. Then none has been started.
static bool is_gathering(struct instance *first)
{
    RANKS_FOREACH (first, i)
        if (i->state < INSTANCE_STARTING)
            return true;
    return false;
}

// Returns whether the element should not be launched again for free, after a failed start.
static bool is_hopeless(struct instance *i)
{
    struct run *run = run_of(i->app);
    struct element *e = run_change(run, i->position);
    e->failed_starts += e->failed_starts < INT8_MAX;
    if (run->cannot_start)
        return true; // or each task of a large job array would repeat the same failures
    if (!quarantine_is_hopeless(i, e->failed_starts))
        return false;
    run->cannot_start = run->counts[ELEMENT_COMPLETED] == 0 && app_count(i->app).running == 0;
    return true;
}

static enum element_state find_fate(struct instance *i, const struct outcome *outcome)
{
    if (outcome->is_unstartable)
        return is_hopeless(i) ? ELEMENT_FAILED : ELEMENT_PENDING;
    if (outcome->kind == OUTCOME_LATE || outcome->kind == OUTCOME_NEVER_RAN ||
        outcome->kind == OUTCOME_NOT_HANDED)
        return ELEMENT_PENDING; // its command has not run
    if (outcome->is_lost && (run_element(run_of(i->app), i->position)->flags & ELEMENT_IS_DOUBTED))
        return ELEMENT_PENDING; // it may have finished after the backup, so it is held
    if (outcome->is_lost && run_of(i->app)->nodes > 1 && is_gathering(i))
        return ELEMENT_PENDING; // no command runs before all ranks are there
    if (outcome->kind == OUTCOME_OUT_OF_TIME)
        return ELEMENT_TIMEOUT;
    if (outcome->kind == OUTCOME_OUT_OF_MEMORY)
        return ELEMENT_OUT_OF_MEMORY;
    if (outcome->is_lost)
        return ELEMENT_NODE_FAIL;
    return outcome->kind == OUTCOME_KILLED ? ELEMENT_CANCELLED : ELEMENT_FAILED;
}

static void take_exit(struct element *e, const struct outcome *outcome)
{
    if (outcome->exit == EXIT_UNKNOWN)
        return;
    if (outcome->exit == EXIT_WITH_CODE)
        e->exit_code = outcome->number;
    else
        e->signal = outcome->number;
    e->flags |= ELEMENT_HAS_EXIT;
}

// Sets the element's message. Kills for memory get one text, since the agent's differs by task.
static void take_message(struct run *run, struct element *e, const struct outcome *outcome)
{
    AUTO_FREE char *text = e->fate == ELEMENT_OUT_OF_MEMORY && outcome->has_memory_report
                               ? outcome_tell_memory((double)run->mem / 1000)
                               : NULL;
    if (text != NULL)
        set_message(run, e, text);
    else if (outcome->message[0] != '\0' && !outcome->is_only_exit)
        set_cause(run, e, outcome);
}

static void describe_end(struct run *run, struct element *e, const struct instance *i,
                         const struct outcome *outcome)
{
    take_exit(e, outcome);
    take_message(run, e, outcome);
    if (outcome->is_lost && outcome->kind == OUTCOME_KILLED && run->nodes > 1) {
        AUTO_FREE char *cause =
            mem_printf("Its node %s was shut down or drained", instance_node_name(i));
        set_message(run, e, cause);
    }
}

static struct element *take_first_cause(struct run *run, uint32_t position, enum element_state fate,
                                        const struct cause *cause)
{
    struct element *e = decide(run, position, fate);
    e->has_lost_node = cause->is_silent_loss;
    fate_set_time(run, position, cause->at);
    return e;
}

// The first task of a running element to end without success gives it a fate.
static void take_failure(struct run *run, struct instance *i, const struct outcome *outcome,
                         const struct cause *cause)
{
    struct element *e = take_first_cause(run, i->position, find_fate(i, outcome), cause);
    if (i->started_at != 0)
        e->failed_starts = 0;
    if (e->fate == ELEMENT_PENDING) {
        // This message goes with the next launch, so it does not count towards MESSAGES_MAX.
        AUTO_FREE char *why = outcome->is_unstartable ? cut_message(outcome->message) : NULL;
        run_set_note(run, &e->message, why);
        element_set_code(e, outcome->message_code);
        if (outcome->kind != OUTCOME_LATE)
            run_pause(run);
        return;
    }
    describe_end(run, e, i, outcome);
    if (e->fate == ELEMENT_CANCELLED)
        e->flags |= ELEMENT_WAS_KILLED;
}

static void forget_cause(struct run *run, struct element *e)
{
    e->flags &= (uint8_t)~ELEMENT_HAS_EXIT;
    e->exit_code = e->signal = 0;
    run_set_note(run, &e->message, NULL);
}

// Weighs a further cause against an open fate. Returns whether the caller has to describe it.
static bool take_later_cause(struct run *run, uint32_t position, const struct cause *cause)
{
    struct element *e = run_change(run, position);
    bool prevails = fate_yields_to(run, position, cause);
    e->has_lost_node |= cause->is_silent_loss;
    if (prevails)
        fate_set_time(run, position, cause->at);
    enum element_state fate = fate_after_losses(e, prevails ? cause->fate : e->fate);
    bool explains = fate == cause->fate;
    if (fate == e->fate && !(prevails && explains))
        return false;
    forget_cause(run, decide(run, position, fate));
    if (!explains)
        set_message(run, e, "One of its nodes was lost");
    return explains && fate != ELEMENT_COMPLETED;
}

static void take_use(struct element *e, struct task_use used, uint32_t nodes)
{
    e->cpu_ms = element_limit_figure(e->cpu_ms + ceil(used.cpu_seconds * 1000.0));
    e->max_mem_kib = element_limit_figure(fmax(e->max_mem_kib, ceil(used.mem_mb * 1024.0)));
    e->node_mem_kib =
        element_limit_figure(fmax(e->node_mem_kib, ceil(used.cgroup_mem_mb * 1024.0)));
    e->gpu_mem = used.gpu_mem > e->gpu_mem ? used.gpu_mem : e->gpu_mem;
    if (used.gpu_busy > 0) { // each node adds its part of the mean
        uint32_t sum = (e->gpu_busy > 0 ? e->gpu_busy : 1U) + (used.gpu_busy - 1U) / nodes;
        e->gpu_busy = (uint16_t)(sum <= GPU_BUSY_SCALE ? sum : GPU_BUSY_SCALE + 1);
    }
}

// Sets `ended_at`. An element that ends with rank 0 takes that task's end, or until then the time
// of the deciding failure. Any other element ends with its last task.
static void take_end_time(struct element *e, const struct instance *i, int64_t end, bool decides)
{
    if (!run_of(i->app)->ends_with_first) {
        e->ended_at = end > e->ended_at ? end : e->ended_at;
        return;
    }
    if (i->rank == 0 || decides)
        e->ended_at = end;
}

// Whether the master sent this status, without exit code and cause, ahead of the agent's update.
static bool precedes_update(const Mesos__V1__TaskStatus *status)
{
    // For a success only the use is missing. That is worth the wait if the agent has just returned.
    if (status->state == TASK(FINISHED))
        return status_has_reason(status, REASON(AGENT_REREGISTERED));
    if (status->state == TASK(GONE)) // only the agent knows whether it had begun
        return status_cause(status) == CODE_LATEST_STATE;
    if (status->state != TASK(FAILED) && status->state != TASK(KILLED))
        return false;
    return status_has_reason(status, REASON(AGENT_REREGISTERED)) ||
           status_has_reason(status, REASON(RECONCILIATION));
}

static void take_success(struct run *run, const struct instance *i, const struct cause *cause)
{
    const struct element *e = run_element(run, i->position);
    // An element that finishes before it could make room does not start again.
    bool was_yielding = i->due_at != 0 && e->fate == ELEMENT_PENDING;
    // A preempted program may exit with 0 after its checkpoint. So its end must clearly precede the
    // kill, even if its agent's clock is behind.
    if (run_is_preempted(run, i->position) && e->fate != ELEMENT_CANCELLED)
        was_yielding =
            i->started_at != 0 && cause->at + (i->started_at - i->staged_at) + 1000 < i->killed_at;
    if (cause->fate == ELEMENT_COMPLETED && (e->state == ELEMENT_RUNNING || was_yielding))
        take_first_cause(run, i->position, ELEMENT_COMPLETED, cause);
}

void run_take_end(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    if (precedes_update(status))
        return;
    if (run_undo_twin(i, status))
        return;
    status_note_end(i, status);
    struct run *run = run_of(i->app);
    struct element *e = run_change(run, i->position);
    struct outcome outcome = outcome_of(i, status);
    int64_t end = find_end(i, status);
    struct cause cause = fate_cause_of_end(i, status, &outcome, end);
    if (outcome.is_lost && outcome.kind != OUTCOME_KILLED && !i->is_torn_down)
        end = find_loss(i, end);
    bool is_first_failure = e->state == ELEMENT_RUNNING && outcome.kind != OUTCOME_FINISHED;
    if (outcome.may_linger) {
        e->may_linger = true;
        run_note_lingering(run, i->position);
    }
    take_use(e, i->used, run->nodes);
    take_end_time(e, i, end, is_first_failure);
    if (i->rank == 0)
        e->started_at = find_start(i);
    if (fate_is_open(e)) {
        if (take_later_cause(run, i->position, &cause))
            describe_end(run, e, i, &outcome);
    } else if (outcome.kind == OUTCOME_FINISHED) {
        take_success(run, i, &cause);
    } else if (is_first_failure) {
        take_failure(run, i, &outcome, &cause);
    } else if ((e->fate == ELEMENT_CANCELLED || e->fate == ELEMENT_PREEMPTED) && i->rank == 0) {
        take_exit(e, &outcome);
    }
    run_touch_element(run, i->position);
    instance_remove(run->marathon, i);
}

// ---- examining ----

static void on_start_timer(struct timer *timer, struct instant)
{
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

// Returns whether a rank is unreachable, and none has run. It may not have reached its executor.
static bool misses_rank(struct instance *first)
{
    bool is_missing = false;
    RANKS_FOREACH (first, i) {
        if (i->started_at != 0)
            return false;
        is_missing |= i->state >= INSTANCE_UNREACHABLE;
    }
    return is_missing;
}

// Lets the commands start, once all tasks have reached their executors.
static void start_together(struct run *run, struct instance *first)
{
    struct marathon *m = run->marathon;
    if (is_gathering(first))
        return;
    bool must_wait = misses_rank(first); // the timer looks again, since it may return as running
    RANKS_FOREACH (first, i) {
        if (i->state != INSTANCE_STARTING || i->is_killing)
            continue;
        if (!must_wait)
            instance_send_order(i, TASK_MESSAGE_START);
        run->start_timer.run = on_start_timer;
        if (!timer_is_set(&run->start_timer))
            timer_set(&m->timers, &run->start_timer, m->now.mono + START_AGAIN_NS);
    }
}

// Gives up an unreachable task. If the task comes back, it is killed as unknown.
static void give_up(struct run *run, struct instance *away)
{
    uint32_t position = away->position;
    struct element *e = run_change(run, position);
    int64_t now = marathon_now_ms(run->marathon);
    take_end_time(e, away, e->fate == ELEMENT_NODE_FAIL ? find_loss(away, now) : now, false);
    instance_remove(run->marathon, away);
    run_touch_element(run, position);
}

// Takes a task's absence as the cause, since it has not returned in time to report an end.
static void take_absence(struct run *run, const struct element *now, const struct instance *away)
{
    struct cause cause = fate_cause_of_absence(away);
    if (now->state == ELEMENT_RUNNING) {
        struct element *e = take_first_cause(run, away->position, ELEMENT_NODE_FAIL, &cause);
        set_message(run, e, "Its agent was away for too long");
        take_end_time(e, away, find_loss(away, marathon_now_ms(run->marathon)), true);
    } else if (fate_is_open(now) && take_later_cause(run, away->position, &cause)) {
        AUTO_FREE char *why =
            mem_printf("Its node %s became unreachable", instance_node_name(away));
        set_message(run, run_change(run, away->position), why);
    }
}

void run_examine(struct run *run, uint32_t position)
{
    const struct element *e = run_change_unstored(run, position);
    struct instance *first = run_instance(run, position), *away = NULL;
    RANKS_FOREACH (first, i) {
        if (i->state != INSTANCE_INACTIVE)
            continue; // a task that is only unreachable may still run, so the element waits for it
        take_absence(run, e, i);
        away = i;
    }
    if (first == NULL) {
        conclude(run, position);
    } else if (e->state == ELEMENT_RUNNING) {
        if (run->nodes > 1)
            start_together(run, first);
    } else if (away != NULL) {
        give_up(run, away);
    } else {
        RANKS_FOREACH (first, i)
            instance_kill(run->marathon, i, false);
    }
}

// ---- what others ask for ----

void run_yield(struct instance *first)
{
    run_make_room(first, ELEMENT_PENDING);
}

void run_make_room(struct instance *first, enum element_state fate)
{
    struct run *run = run_of(first->app);
    if (run_element(run, first->position)->state == ELEMENT_RUNNING)
        decide(run, first->position, fate)->attempt += fate == ELEMENT_PENDING;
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
    e->cpu_ms = e->max_mem_kib = e->node_mem_kib = 0;
    e->gpu_busy = e->gpu_mem = 0;
    e->ended_at = marathon_now_ms(run->marathon);
    run_set_state(run, position, ELEMENT_CANCELLED);
    return true;
}

void runs_confirm(struct marathon *m, uint64_t number, bool is_accepted)
{
    struct run *run = run_find(m, number);
    if (run == NULL)
        return;
    run->is_unconfirmed = false;
    run_touch(run);
    for (uint32_t at = 0; !is_accepted && at < run->indices.count; at++) {
        if (run_cancel(run, at,
                       "It was refused, because mesos-marathon could not store it in time"))
            run_change_unstored(run, at)->flags |= ELEMENT_WAS_KILLED;
        run_fold_page(run, at);
    }
}

static enum hold hold_of(const struct element *e)
{
    if (e->has_admins_hold)
        return HOLD_ADMIN;
    return e->flags & ELEMENT_IS_HELD ? HOLD_USER : HOLD_NONE;
}

bool run_hold(struct run *run, uint32_t position, enum hold hold)
{
    const struct element *now = run_element(run, position);
    bool returns = now->state == ELEMENT_COMPLETING && now->fate == ELEMENT_PENDING;
    bool is_only_restores = element_is_held_by_restore(now) && !(now->flags & ELEMENT_WAS_HELD);
    if (now->state != ELEMENT_PENDING && !returns)
        return false;
    if (hold_of(now) == hold && !is_only_restores)
        return false;
    struct element *e = run_change(run, position);
    e->has_admins_hold = hold == HOLD_ADMIN;
    if (hold != HOLD_NONE && (e->flags & ELEMENT_IS_HELD)) {
        e->flags |= e->flags & ELEMENT_IS_DOUBTED ? ELEMENT_WAS_HELD : 0;
        return true; // only the holder changes, so a restore's doubt stays
    }
    e->flags &= (uint8_t)~(ELEMENT_IS_HELD | ELEMENT_IS_DOUBTED | ELEMENT_WAS_HELD);
    e->flags |= hold != HOLD_NONE ? ELEMENT_IS_HELD : 0;
    run_refresh(run, position);
    return true;
}

bool run_requeue(struct run *run, uint32_t position, enum hold hold)
{
    const struct element *now = run_element(run, position);
    // A program that requeues itself on its signal, as submitit does, must not get an error.
    if (run_is_preempted(run, position) && now->fate == ELEMENT_PENDING) {
        if (hold != HOLD_NONE)
            run_hold(run, position, hold);
        return true;
    }
    if (now->state == ELEMENT_PENDING ||
        (now->state == ELEMENT_COMPLETING && now->fate == ELEMENT_PENDING))
        return false;
    struct element *e = run_change(run, position);
    e->attempt += e->launches > 0;
    e->failures = e->failed_starts = 0;
    AUTO_FREE char *app_id = run_app_id(run);
    quarantine_note_requeue(run->marathon, app_id, run->cannot_start);
    run->cannot_start = false;
    run_set_note(run, &e->message, NULL);
    e->flags = (e->flags & ELEMENT_HAS_BEGUN) | (hold != HOLD_NONE ? ELEMENT_IS_HELD : 0);
    e->has_admins_hold = hold == HOLD_ADMIN;
    if (element_has_ended(e))
        make_pending(run, position, false);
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
        instance_send_order(i, order);
        is_sent = true;
    }
    return is_sent;
}
