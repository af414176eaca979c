// SPDX-License-Identifier: Apache-2.0
//
// KILL_TASK and the ways to end an executor or a framework.

#include "agent/internal.h"
#include "base/check.h"
#include "base/codes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/end_texts.h"
#include "model/overlay.h"
#include "wire/shape.h"

void agent_executor_fail(struct agent_executor *executor, Mesos__V1__TaskState state,
                         Mesos__V1__TaskStatus__Reason reason, const char *message)
{
    struct agent *agent = executor->framework->agent;
    log_error("Destroying container %s of executor '%s' of framework %s: %s",
              executor->container_id, executor->id, executor->framework->id, message);
    (void)agent_early_withhold(executor);
    executor->has_pending_termination = true;
    executor->pending_state = state;
    executor->pending_reason = reason;
    mem_free(executor->pending_message);
    executor->pending_message = mem_strdup(message);
    agent->ops.container_destroy(agent->ctx, executor->container_id);
}

void agent_stop_for_disk(struct agent *agent, const char *container_id, const char *message)
{
    struct agent_executor *executor = map_get(&agent->containers, container_id);
    if (executor != NULL && !executor->has_pending_termination)
        agent_executor_fail(executor, MESOS__V1__TASK_STATE__TASK_FAILED,
                            MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LIMITATION_DISK,
                            message);
}

void agent_executor_shutdown(struct agent_executor *executor, struct instant now)
{
    log_info("Shutting down executor '%s' of framework %s", executor->id, executor->framework->id);
    CHECK(executor->state == EXECUTOR_REGISTERING || executor->state == EXECUTOR_RUNNING);
    (void)agent_early_withhold(executor);
    agent_executor_set_state(executor, EXECUTOR_TERMINATING);
    agent_executor_send(executor, EXECUTOR_EVENT(SHUTDOWN));
    agent_executor_arm_shutdown(executor, now);
}

static void kill_one_queued(struct agent_task *task, bool is_for_group, struct instant now)
{
    struct agent_executor *executor = task->executor;
    struct agent_framework *framework = executor->framework;
    struct own_update update = {
        .framework_id = framework->id,
        .framework = framework,
        .task_id = task->info->task_id->value,
        .executor_id = executor->id,
        .state = MESOS__V1__TASK_STATE__TASK_KILLED,
        .reason = MESOS__V1__TASK_STATUS__REASON__REASON_TASK_KILLED_DURING_LAUNCH,
        .cause = is_for_group ? CODE_OTHER : CODE_UNDELIVERED,
        .message = is_for_group
                       ? "A task within the task group was killed before delivery to the executor"
                       : END_UNDELIVERED_TEXT,
    };
    agent_status_make_own(framework->agent, &update, now);
}

void agent_kill_queued(struct agent_task *task, struct instant now)
{
    struct agent_executor *executor = task->executor;
    uint64_t group = task->group;
    if (group == 0) {
        kill_one_queued(task, false, now);
        return;
    }
    // Mesos names the group only while the executor is registering.
    bool is_for_group = executor->state == EXECUTOR_REGISTERING;
    LIST_FOREACH (&executor->queued, struct agent_task, link, other) {
        if (other->group == group)
            kill_one_queued(other, is_for_group, now);
    }
}

static void on_left(struct timer *timer, struct instant now)
{
    struct agent_task *task = CONTAINER_OF(timer, struct agent_task, leave);
    Mesos__V1__DurationInfo grace = MESOS__V1__DURATION_INFO__INIT;
    Mesos__V1__KillPolicy policy = MESOS__V1__KILL_POLICY__INIT;
    Meseta__Link__ToAgent__KillTask kill = MESETA__LINK__TO_AGENT__KILL_TASK__INIT;
    grace.nanoseconds = task->leave_grace_ns;
    policy.grace_period = &grace;
    kill.framework_id = task->executor->framework->info->id;
    kill.task_id = task->info->task_id;
    kill.kill_policy = task->leave_grace_ns >= 0 ? &policy : NULL;
    agent_kill_task(task->executor->framework->agent, &kill, now);
}

// Whether the task has an alias, or a port for the ingress.
static bool serves_peers(const struct agent_task *task)
{
    const Mesos__V1__NetworkInfo *request = overlay_find_request(task->info->container);
    WIRE_FOREACH (request, groups, group)
        if (!text_ends_with(group, ":"))
            return task->state == MESOS__V1__TASK_STATE__TASK_RUNNING;
    return false;
}

// Gives the task's peers time to take their new connections elsewhere, until agent_release_task.
// Returns whether the kill waits. A kill that overrides the grace period with 0 does not wait.
static bool delay_kill(struct agent_task *task, const Mesos__V1__KillPolicy *policy,
                       struct instant now)
{
    struct timers *timers = &task->executor->framework->agent->timers;
    const Mesos__V1__DurationInfo *grace = WIRE_GET(policy, grace_period);
    if (!task->is_leaving && serves_peers(task)) {
        task->is_leaving = true;
        task->leave_grace_ns = -1;
        task->leave.run = on_left;
        timer_set(timers, &task->leave, now.mono + OVERLAY_LEAVE_MS * NS_PER_MS);
    }
    if (grace != NULL && grace->nanoseconds <= 0)
        timer_cancel(timers, &task->leave);
    else if (grace != NULL &&
             (task->leave_grace_ns < 0 || grace->nanoseconds < task->leave_grace_ns))
        task->leave_grace_ns = grace->nanoseconds;
    return timer_is_set(&task->leave);
}

void agent_release_task(struct agent_task *task, struct instant now)
{
    if (!timer_is_set(&task->leave))
        return;
    log_info("Task '%s' is no longer needed by its peers", task->info->task_id->value);
    timer_set(&task->executor->framework->agent->timers, &task->leave, now.mono);
}

// Ends an executor whose tasks were all killed before it got one. A built-in executor that has not
// subscribed has nothing to finish, and its container may still wait for an image or an address. A
// custom executor may get another task until it subscribes, as in Mesos.
static void end_unused(struct agent_executor *executor, struct instant now)
{
    struct agent *agent = executor->framework->agent;
    if (executor->was_sent_task || !list_is_empty(&executor->queued))
        return;
    if (executor->state == EXECUTOR_REGISTERING && agent_executor_is_built_in(executor) &&
        !executor->is_recovering) {
        log_info("Destroying container %s, whose task was killed during its launch",
                 executor->container_id);
        agent_executor_set_state(executor, EXECUTOR_TERMINATING);
        agent->ops.container_destroy(agent->ctx, executor->container_id);
    } else if (executor->state == EXECUTOR_RUNNING || executor->is_pulling) {
        agent_executor_shutdown(executor, now);
    }
}

void agent_kill_task(struct agent *agent, const Meseta__Link__ToAgent__KillTask *message,
                     struct instant now)
{
    const char *task_id = message->task_id->value;
    const char *framework_id = message->framework_id->value;
    log_info("Asked to kill task '%s' of framework %s", task_id, framework_id);
    struct agent_framework *framework = map_get(&agent->frameworks, framework_id);
    if (framework == NULL || framework->is_terminating) {
        log_warning("Ignoring kill task '%s' of framework %s: %s", task_id, framework_id,
                    framework == NULL ? "no such framework is running"
                                      : "the framework is terminating");
        return;
    }
    struct agent_task *task = map_get(&framework->tasks, task_id);
    if (task == NULL) {
        log_warning("Cannot kill task '%s' of framework %s because no corresponding executor is "
                    "running",
                    task_id, framework_id);
        agent_status_drop_task(agent, framework, task_id, NULL,
                               MESOS__V1__TASK_STATUS__REASON__REASON_EXECUTOR_TERMINATED,
                               "Cannot find executor", now);
        return;
    }
    struct agent_executor *executor = task->executor;
    if (executor->state >= EXECUTOR_TERMINATING) {
        log_warning("Ignoring kill task '%s' because its executor is %s", task_id,
                    agent_executor_state_name(executor->state));
    } else if (agent_paused_kill(executor)) {
        return; // another attempt may be running, so it gets no grace period
    } else if (task->stage == TASK_QUEUED && !agent_early_withhold(executor)) {
        log_info("Task '%s' may have begun, so its kill waits for its executor", task_id);
    } else if (task->stage == TASK_QUEUED) {
        agent_kill_queued(task, now);
        end_unused(executor, now);
    } else if (executor->state == EXECUTOR_RUNNING &&
               !delay_kill(task, message->kill_policy, now)) {
        Mesos__V1__Executor__Event__Kill kill = MESOS__V1__EXECUTOR__EVENT__KILL__INIT;
        kill.task_id = message->task_id;
        kill.kill_policy = message->kill_policy;
        agent_deadline_note_kill(task, kill.kill_policy, now);
        agent_executor_send(executor, EXECUTOR_EVENT(KILL, .kill = &kill));
    }
}

void agent_take_kill(struct agent *agent, const Meseta__Link__ToAgent__KillTask *message,
                     struct instant now)
{
    struct agent_task *task =
        agent_find_task(agent, message->framework_id->value, message->task_id->value);
    const Mesos__V1__KillPolicy *policy = message->kill_policy;
    if (task != NULL && !task->is_to_kill) {
        task->is_to_kill = true;
        task->kill_grace_ns = -1;
    }
    if (task != NULL && policy != NULL && policy->grace_period != NULL) {
        int64_t grace_ns =
            policy->grace_period->nanoseconds > 0 ? policy->grace_period->nanoseconds : 0;
        if (task->kill_grace_ns < 0 || grace_ns < task->kill_grace_ns)
            task->kill_grace_ns = grace_ns;
    }
    agent_kill_task(agent, message, now);
}

void agent_executor_resend_kills(struct agent_executor *executor, struct instant now)
{
    LIST_FOREACH (&executor->launched, struct agent_task, link, task) {
        if (!task->is_to_kill)
            continue;
        Mesos__V1__DurationInfo grace = MESOS__V1__DURATION_INFO__INIT;
        Mesos__V1__KillPolicy policy = MESOS__V1__KILL_POLICY__INIT;
        Mesos__V1__Executor__Event__Kill kill = MESOS__V1__EXECUTOR__EVENT__KILL__INIT;
        grace.nanoseconds = task->kill_grace_ns;
        policy.grace_period = &grace;
        kill.task_id = task->info->task_id;
        kill.kill_policy = task->kill_grace_ns >= 0 ? &policy : NULL;
        agent_deadline_note_kill(task, kill.kill_policy, now);
        agent_executor_send(executor, EXECUTOR_EVENT(KILL, .kill = &kill));
    }
}

// Completes the ended tasks, whose acknowledgements will never come. Their updates are about to be
// dropped, and these are the only record of their end. Without this step, the next agent process
// would recover the tasks as live.
static void complete_ended(struct agent_framework *framework)
{
    MAP_FOREACH (&framework->executors, entry) {
        struct agent_executor *executor = CHECK_CAST(agent_executor, EXECUTOR_MAGIC, entry->value);
        LIST_FOREACH (&executor->terminated, struct agent_task, link, task) {
            agent_task_complete(task);
        }
    }
}

void agent_shutdown_framework(struct agent *agent, struct agent_framework *framework,
                              struct instant now)
{
    // The framework will not acknowledge anything more. Updates that a master asks for later do get
    // a stream, since that master still knows the framework.
    complete_ended(framework);
    agent_streams_drop_framework(agent, framework->id);
    if (framework->is_terminating) {
        log_warning("Ignoring shutdown framework %s because it is terminating", framework->id);
        return;
    }
    log_info("Shutting down framework %s", framework->id);
    framework->is_terminating = true;
    agent_checkpoint_framework(framework);
    MAP_FOREACH (&framework->executors, entry) {
        struct agent_executor *executor = CHECK_CAST(agent_executor, EXECUTOR_MAGIC, entry->value);
        if (executor->state < EXECUTOR_TERMINATING)
            agent_executor_shutdown(executor, now);
        else if (executor->state == EXECUTOR_TERMINATED)
            agent_executor_remove(executor, now);
    }
    agent_framework_remove_if_idle(framework, now);
}
