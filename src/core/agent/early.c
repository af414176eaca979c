// SPDX-License-Identifier: Apache-2.0
//
// Handles command tasks that start before their executor (model/task_start.h). The agent reports
// RUNNING for such a task, and FINISHED if it succeeds without an executor. The executor reports
// every other end; it has the task already, and gets no LAUNCH. There is no STARTING, because the
// task already runs when the agent hears of it. If it has succeeded by then, FINISHED is its only
// update.
//
// The agent learns of the start in one of three ways, whichever comes first: the container has
// launched, its executor subscribes and names the task, or the container has ended. So a start is
// also found that an earlier process has not checkpointed.
//
// The rule: a task that may have started is never reported as not started.

#include <string.h>

#include "agent/internal.h"
#include "base/mem.h"
#include "wire/wire.h"

enum { HELD_COUNT_MAX = 32, HELD_SIZE_MAX = 4096 };

// A framework's message that waits for the executor.
struct held_message {
    struct list link;
    size_t size;
    uint8_t data[];
};

// Returns the executor's task if that is at this stage and asks for an early start, or else NULL.
static struct agent_task *find_task(const struct agent_executor *executor,
                                    enum agent_task_stage stage)
{
    const struct list *tasks = stage == TASK_QUEUED ? &executor->queued : &executor->launched;
    if (!executor->is_generated || list_is_empty(tasks))
        return NULL;
    struct agent_task *task = LIST_ENTRY(tasks->next, struct agent_task, link);
    return task->starts_early ? task : NULL;
}

// ---- the start ----

void agent_early_ask(const struct agent_executor *executor, struct container_spec *spec)
{
    const struct agent_task *task = find_task(executor, TASK_QUEUED);
    if (task != NULL)
        spec->early_task = WIRE_COPY(spec->arena, Mesos__V1__TaskInfo, task->info);
}

bool agent_early_withhold(const struct agent_executor *executor)
{
    struct agent *agent = executor->framework->agent;
    if (find_task(executor, TASK_QUEUED) == NULL)
        return true;
    if (executor->stream != NULL)
        return true; // it has subscribed without naming the task
    return agent->ops.withhold_task(agent->ctx, executor->container_id);
}

// Marks the early task as launched, and returns it. Returns NULL if the task has ended.
static struct agent_task *mark_launched(struct agent_executor *executor)
{
    struct agent_task *task = find_task(executor, TASK_QUEUED);
    if (task != NULL)
        agent_task_set_stage(task, TASK_LAUNCHED);
    task = find_task(executor, TASK_LAUNCHED);
    if (task != NULL)
        executor->was_sent_task = true;
    return task;
}

static void note_start(struct agent_executor *executor, struct instant now)
{
    struct agent_task *task = mark_launched(executor);
    if (task == NULL)
        return;
    if (task->state == MESOS__V1__TASK_STATE__TASK_STAGING ||
        task->state == MESOS__V1__TASK_STATE__TASK_STARTING)
        agent_status_for_executor(task, MESOS__V1__TASK_STATE__TASK_RUNNING, NULL, now);
}

bool agent_early_launched(struct agent_executor *executor, struct instant now)
{
    struct agent *agent = executor->framework->agent;
    // The helper of a recovered container may still be trying, and then leave it to the executor.
    if (executor->is_recovering)
        return false;
    if (find_task(executor, TASK_QUEUED) == NULL)
        return false;
    if (!agent->ops.has_begun_task(agent->ctx, executor->container_id))
        return false;
    note_start(executor, now);
    return true;
}

void agent_early_subscribed(struct agent_executor *executor,
                            const Mesos__V1__Executor__Call__Subscribe *subscribe,
                            struct instant now)
{
    // An executor that got a LAUNCH has updates to show, and tells of the start itself.
    bool has_task = subscribe->n_unacknowledged_tasks > 0;
    for (size_t i = 0; i < subscribe->n_unacknowledged_updates; i++)
        if (subscribe->unacknowledged_updates[i]->status->state ==
            MESOS__V1__TASK_STATE__TASK_STARTING)
            return;
    if (has_task) {
        note_start(executor, now);
        return;
    }
    // Carry out a kill that was deferred until the task was known not to have started.
    struct agent_task *task = find_task(executor, TASK_QUEUED);
    if (task != NULL && task->is_to_kill)
        agent_kill_queued(task, now);
}

bool agent_early_is_repetition(const struct agent_task *task, const Mesos__V1__TaskStatus *status)
{
    return task->starts_early && task->state == MESOS__V1__TASK_STATE__TASK_RUNNING &&
           status->state == MESOS__V1__TASK_STATE__TASK_RUNNING;
}

// ---- the end ----

void agent_early_terminated(struct agent_executor *executor,
                            const struct container_termination *termination, struct instant now)
{
    if (termination->early == EARLY_NOT_BEGUN)
        return;
    // A shell may exit with 0 after a limit has killed one of its children.
    bool has_succeeded = termination->early == EARLY_FINISHED && !termination->has_reason;
    // Report RUNNING first, or the agent's downtime could count as the task's run time.
    if (!has_succeeded || executor->is_recovering)
        note_start(executor, now);
    struct agent_task *task = mark_launched(executor);
    if (task == NULL || !has_succeeded)
        return;
    task->used = termination->used;
    agent_task_note_end(task, false);
    agent_status_for_executor(task, MESOS__V1__TASK_STATE__TASK_FINISHED,
                              "Command exited with status 0", now);
}

bool agent_settle_early_tasks(struct agent *agent)
{
    bool is_settled = true;
    MAP_FOREACH (&agent->containers, entry) {
        const struct agent_executor *executor = entry->value;
        if (executor->state != EXECUTOR_REGISTERING || executor->is_recovering)
            continue;
        if (!agent_early_withhold(executor) || find_task(executor, TASK_LAUNCHED) != NULL)
            is_settled = false;
    }
    return is_settled;
}

// ---- messages ----

bool agent_early_hold(struct agent_executor *executor, const ProtobufCBinaryData *data)
{
    if (executor->state != EXECUTOR_REGISTERING || find_task(executor, TASK_LAUNCHED) == NULL)
        return false;
    if (executor->held_count == HELD_COUNT_MAX || data->len > HELD_SIZE_MAX)
        return false;
    struct held_message *held = mem_alloc(sizeof(*held) + data->len);
    held->size = data->len;
    if (data->len > 0)
        memcpy(held->data, data->data, data->len);
    list_append(&executor->held, &held->link);
    executor->held_count++;
    return true;
}

void agent_early_release(struct agent_executor *executor)
{
    LIST_FOREACH (&executor->held, struct held_message, link, held) {
        Mesos__V1__Executor__Event__Message body = MESOS__V1__EXECUTOR__EVENT__MESSAGE__INIT;
        body.data = (ProtobufCBinaryData){held->size, held->data};
        agent_executor_send(executor, EXECUTOR_EVENT(MESSAGE, .message = &body));
    }
    agent_early_forget(executor);
}

void agent_early_forget(struct agent_executor *executor)
{
    LIST_FOREACH (&executor->held, struct held_message, link, held) {
        list_remove(&held->link);
        mem_free(held);
    }
    executor->held_count = 0;
}
