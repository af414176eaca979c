// SPDX-License-Identifier: Apache-2.0
//
// Ends the tasks that a built-in executor should have ended: at their time limit, or when the grace
// period of a kill is over. An executor runs as its task's user, so the task can stop it. Custom
// executors decide for themselves, as in Mesos.
//
// The rule: a deadline here is never earlier than the executor's own. So this file follows what the
// executor is told, and then waits for a margin in which the agent has been listening.

#include "agent/internal.h"
#include "model/task_message.h"
#include "model/task_start.h"

#define MARGIN_NS (10 * NS_PER_S)
#define DEFAULT_GRACE_NS (3 * NS_PER_S) // as in the command executor and the default executor
#define KEEP_AFTER_NS (2 * NS_PER_S)    // a shorter task does not pay for a record of its start
#define NEVER INT64_MAX

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static bool is_built_in(const struct agent_executor *executor)
{
    return executor->is_generated ||
           executor->info->type == MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT;
}

// ---- when ----

static int64_t find_grace_ns(const struct agent_task *task, const Mesos__V1__KillPolicy *override)
{
    const Mesos__V1__KillPolicy *own = task->info->kill_policy;
    if (override != NULL && override->grace_period != NULL)
        return later(override->grace_period->nanoseconds, 0);
    if (own != NULL && own->grace_period != NULL)
        return later(own->grace_period->nanoseconds, 0);
    if (agent_executor_is_docker(task->executor))
        return NEVER; // --docker_stop_timeout may have any length
    return DEFAULT_GRACE_NS;
}

// An executor drops the limit for a kill of its own: for bad health, or with the rest of a group.
static bool has_grace_at_limit(const struct agent_task *task)
{
    if (!task->executor->is_generated || task->info->health_check != NULL)
        return true;
    return task_has_grace_at_limit(task->info->command);
}

static int64_t find_limit_time(const struct task_deadline *d)
{
    if (d->started_at == 0 || d->limit_ns <= 0)
        return NEVER;
    return later(time_add(d->started_at, d->limit_ns), d->changed_at);
}

static int64_t find_due(const struct agent_task *task)
{
    const struct task_deadline *d = &task->deadline;
    int64_t at_limit = find_limit_time(d);
    if (has_grace_at_limit(task))
        at_limit = time_add(at_limit, find_grace_ns(task, NULL));
    return d->kill_due != 0 ? earlier(at_limit, d->kill_due) : at_limit;
}

// ---- the timer ----

static void on_margin_over(struct timer *timer, struct instant now)
{
    (void)now;
    struct agent_task *task = CONTAINER_OF(timer, struct agent_task, deadline.timer);
    struct agent_executor *executor = task->executor;
    struct agent *agent = executor->framework->agent;
    if (executor->state == EXECUTOR_TERMINATED || executor->has_pending_termination)
        return;
    // A shutdown has its own grace period. It replaces the limit, but not an earlier kill.
    if (executor->state == EXECUTOR_TERMINATING && task->deadline.kill_due == 0)
        return;
    task->deadline.is_missed = true;
    if (executor->is_generated && agent->ops.find_use != NULL)
        task->used = agent->ops.find_use(agent->ctx, executor->container_id);
    agent_executor_set_state(executor, EXECUTOR_TERMINATING);
    agent_executor_fail(
        executor, MESOS__V1__TASK_STATE__TASK_FAILED,
        MESOS__V1__TASK_STATUS__REASON__REASON_EXECUTOR_TERMINATED,
        "The agent ended the container, because its executor did not end a task in time");
}

static void arm(struct agent_task *task, struct instant now);

static void on_due(struct timer *timer, struct instant now)
{
    struct agent_task *task = CONTAINER_OF(timer, struct agent_task, deadline.timer);
    if (task->deadline.is_unkept) {
        task->deadline.is_unkept = false;
        agent_checkpoint_task(task);
    }
    arm(task, now);
}

static void arm(struct agent_task *task, struct instant now)
{
    struct task_deadline *d = &task->deadline;
    struct timers *timers = &task->executor->framework->agent->timers;
    int64_t due = find_due(task);
    if (task->executor->is_recovering)
        return; // the task may have ended while the agent was away
    if (due == NEVER) {
        timer_cancel(timers, &d->timer);
    } else if (due > now.mono) {
        d->timer.run = on_due;
        timer_set(timers, &d->timer,
                  d->is_unkept ? earlier(due, d->started_at + KEEP_AFTER_NS) : due);
    } else if (d->timer.run != on_margin_over || !timer_is_set(&d->timer)) {
        d->timer.run = on_margin_over;
        timer_set_timeout(timers, &d->timer, now, MARGIN_NS);
    }
}

static void keep_and_arm(struct agent_task *task, struct instant now)
{
    task->deadline.is_unkept = false;
    agent_checkpoint_task(task);
    arm(task, now);
}

// ---- what happens to a task ----

void agent_deadline_init(struct agent_task *task)
{
    const Mesos__V1__DurationInfo *limit = task->info->max_completion_time;
    if (limit != NULL && is_built_in(task->executor))
        task->deadline.limit_ns = limit->nanoseconds;
}

void agent_deadline_cancel(struct agent_task *task)
{
    timer_cancel(&task->executor->framework->agent->timers, &task->deadline.timer);
}

void agent_deadline_note_start(struct agent_task *task, struct instant now)
{
    if (task->deadline.has_run)
        return;
    task->deadline.has_run = task->state == MESOS__V1__TASK_STATE__TASK_RUNNING;
    task->deadline.started_at = now.mono;
    task->deadline.is_unkept = true;
    arm(task, now);
}

// A command can stop its executor before that has reported the start.
static bool starts_at_once(const struct agent_task *task)
{
    if (!task->executor->is_generated || agent_executor_is_docker(task->executor))
        return false;
    return !task_waits_for_start(task->info->command);
}

void agent_deadline_subscribed(struct agent_executor *executor, struct instant now)
{
    if (!is_built_in(executor))
        return;
    LIST_FOREACH (&executor->launched, struct agent_task, link, task) {
        bool is_running = task->state == MESOS__V1__TASK_STATE__TASK_RUNNING;
        if (task->deadline.started_at == 0 && (is_running || starts_at_once(task)))
            agent_deadline_note_start(task, now);
        arm(task, now);
    }
}

void agent_deadline_note_kill(struct agent_task *task, const Mesos__V1__KillPolicy *override,
                              struct instant now)
{
    struct task_deadline *d = &task->deadline;
    if (!is_built_in(task->executor) || task->stage != TASK_LAUNCHED)
        return;
    int64_t due = time_add(now.mono, find_grace_ns(task, override));
    if (d->kill_due != 0 && d->kill_due <= due)
        return;
    if (now.mono < find_limit_time(d))
        d->limit_ns = 0; // the executor drops it too
    d->kill_due = due;
    keep_and_arm(task, now);
}

void agent_deadline_note_message(struct agent_executor *executor, const ProtobufCBinaryData *data,
                                 struct instant now)
{
    if (!executor->is_generated || list_is_empty(&executor->launched))
        return;
    struct agent_task *task = LIST_ENTRY(executor->launched.next, struct agent_task, link);
    struct task_deadline *d = &task->deadline;
    int64_t seconds;
    if (d->started_at == 0 && task_message_read(data->data, data->len, TASK_MESSAGE_START, NULL, 0))
        agent_deadline_note_start(task, now);
    if (!task_message_read(data->data, data->len, TASK_MESSAGE_LIMIT, &seconds, 1))
        return;
    if (d->kill_due != 0 || time_from_s(seconds) == d->limit_ns)
        return;
    d->changed_at = earlier(now.mono, find_limit_time(d));
    d->limit_ns = time_from_s(seconds);
    keep_and_arm(task, now);
}

void agent_deadline_explain(const struct agent_task *task, struct own_update *update)
{
    if (!task->deadline.is_missed)
        return;
    if (find_limit_time(&task->deadline) != NEVER)
        update->reason = MESOS__V1__TASK_STATUS__REASON__REASON_MAX_COMPLETION_TIME_REACHED;
    else
        update->state = MESOS__V1__TASK_STATE__TASK_KILLED;
}
