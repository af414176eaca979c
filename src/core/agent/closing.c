// SPDX-License-Identifier: Apache-2.0
//
// For a node that shuts down: ends all tasks, and then the agent, which keeps its id. The agent
// stays registered meanwhile, so frameworks hear of each end, as in a drain. Unlike a drain, this
// is not stored, since the next agent process must take tasks again.
//
//   1. Each task gets a KILL, and its own kill policy. A recovery ends first: until then the agent
//      refuses the calls by which a pod's executor signals its tasks.
//   2. An executor gets a SHUTDOWN when its tasks have ended, or are overdue.
//   3. When all executors are gone, the last updates get a few seconds to be acknowledged.

#include "agent/internal.h"
#include "base/check.h"
#include "base/log.h"

#define LOOK_NS (50 * NS_PER_MS)
#define ACKNOWLEDGE_NS (5 * NS_PER_S)

static bool is_overdue(const struct agent_executor *executor, struct instant now)
{
    const struct agent *agent = executor->framework->agent;
    int64_t longest = 0;
    LIST_FOREACH (&executor->launched, struct agent_task, link, task) {
        const Mesos__V1__KillPolicy *policy = task->info->kill_policy;
        if (policy != NULL && policy->grace_period != NULL &&
            policy->grace_period->nanoseconds > longest)
            longest = policy->grace_period->nanoseconds;
    }
    int64_t allowed = time_add(longest, agent->options.executor_shutdown_grace_period_ns);
    return now.mono >= time_add(agent->closing.began, allowed);
}

// Shuts down the framework's idle and overdue executors. Returns whether any executor still runs.
static bool end_executors(struct agent_framework *framework, struct instant now)
{
    bool is_running = false;
    MAP_FOREACH (&framework->executors, entry) {
        struct agent_executor *executor = CHECK_CAST(agent_executor, EXECUTOR_MAGIC, entry->value);
        is_running |= executor->state != EXECUTOR_TERMINATED;
        if (executor->state >= EXECUTOR_TERMINATING)
            continue;
        // A task is still queued if it may have begun early. Its kill waits for the executor.
        bool is_idle = list_is_empty(&executor->launched) && list_is_empty(&executor->queued);
        if (is_idle || is_overdue(executor, now))
            agent_executor_shutdown(executor, now);
    }
    return is_running;
}

static void on_look_due(struct timer *timer, struct instant now)
{
    struct agent *agent = CONTAINER_OF(timer, struct agent, closing.look);
    bool has_updates = false;
    if (agent->state == AGENT_TERMINATING)
        return; // the agent is already ending in another way
    MAP_FOREACH (&agent->frameworks, entry) {
        struct agent_framework *framework =
            CHECK_CAST(agent_framework, FRAMEWORK_MAGIC, entry->value);
        if (end_executors(framework, now))
            agent->closing.patient_until = now.mono + ACKNOWLEDGE_NS;
        has_updates |= framework->executors.count > 0;
    }
    if (has_updates && now.mono < agent->closing.patient_until) {
        timer_set(&agent->timers, timer, now.mono + LOOK_NS);
        return;
    }
    if (has_updates)
        log_warning("All tasks have ended, but not every framework has confirmed that it knows");
    else
        log_info("All tasks have ended");
    agent->has_ended = true;
    agent->ops.on_shut_down(agent->ctx);
}

static void kill_tasks(struct agent_framework *framework, struct instant now)
{
    MAP_FOREACH (&framework->tasks, entry) {
        const struct agent_task *task = entry->value;
        Meseta__Link__ToAgent__KillTask kill = MESETA__LINK__TO_AGENT__KILL_TASK__INIT;
        kill.framework_id = framework->info->id;
        kill.task_id = task->info->task_id;
        // Killing a queued task may already have ended the others of its group.
        if (task->stage <= TASK_LAUNCHED)
            agent_take_kill(framework->agent, &kill, now);
    }
}

static void begin(struct timer *timer, struct instant now)
{
    struct agent *agent = CONTAINER_OF(timer, struct agent, closing.look);
    if (agent->is_recovering) {
        timer_set(&agent->timers, timer, now.mono + LOOK_NS);
        return;
    }
    agent->closing.began = now.mono;
    agent->closing.patient_until = now.mono + ACKNOWLEDGE_NS;
    MAP_FOREACH (&agent->frameworks, entry) {
        struct agent_framework *framework =
            CHECK_CAST(agent_framework, FRAMEWORK_MAGIC, entry->value);
        if (!framework->is_terminating)
            kill_tasks(framework, now);
    }
    timer->run = on_look_due;
    timer_set(&agent->timers, timer, now.mono);
}

void agent_close(struct agent *agent, const char *why, struct instant now)
{
    if (agent->closing.why != NULL || agent->state == AGENT_TERMINATING)
        return;
    log_info("%s: ending all tasks", why);
    agent->closing.why = arena_strdup(agent->arena, why);
    agent_send_obstacle(agent);
    agent->closing.look.run = begin;
    begin(&agent->closing.look, now);
}
