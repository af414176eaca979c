// SPDX-License-Identifier: Apache-2.0
//
// DRAIN_AGENT: kills every task, within the grace period that the operator allows. No new task
// starts until all have ended and their ends are acknowledged. A drain survives a restart of the
// agent, and the master repeats it at each reregistration. The agent repeats kills that an executor
// ignores, since the framework did not ask for them and will not retry.

#include "agent/internal.h"
#include "base/check.h"
#include "base/log.h"
#include "wire/wire.h"

#define AGAIN_NS (300 * NS_PER_S)

static bool has_tasks(const struct agent *agent)
{
    MAP_FOREACH (&agent->frameworks, entry) {
        if (((const struct agent_framework *)entry->value)->tasks.count > 0)
            return true;
    }
    return false;
}

static void kill_all(struct agent *agent, struct instant now)
{
    MAP_FOREACH (&agent->frameworks, entry) {
        struct agent_framework *framework =
            CHECK_CAST(agent_framework, FRAMEWORK_MAGIC, entry->value);
        MAP_FOREACH (&framework->executors, inner) {
            agent_drain_executor(CHECK_CAST(agent_executor, EXECUTOR_MAGIC, inner->value), now);
        }
    }
}

static void on_again_due(struct timer *timer, struct instant now)
{
    struct agent *agent = CONTAINER_OF(timer, struct agent, drain_again);
    timer_set(&agent->timers, timer, now.mono + AGAIN_NS);
    kill_all(agent, now);
}

static void set_drain(struct agent *agent, const Mesos__V1__DrainConfig *config, struct instant now)
{
    struct arena *old = agent->drain_arena;
    agent->drain = NULL;
    agent->drain_arena = NULL;
    timer_cancel(&agent->timers, &agent->drain_again);
    if (config != NULL) {
        agent->drain_again.run = on_again_due;
        timer_set(&agent->timers, &agent->drain_again, now.mono + AGAIN_NS);
        agent->drain_arena = arena_new(256, 0);
        agent->drain = WIRE_COPY(agent->drain_arena, Mesos__V1__DrainConfig, config);
    }
    arena_free(old);
}

// Kills the task with its own grace period, or with the drain's if that is shorter.
static void kill_task(struct agent_framework *framework, struct agent_task *task,
                      struct instant now)
{
    Mesos__V1__KillPolicy limit = MESOS__V1__KILL_POLICY__INIT;
    limit.grace_period = framework->agent->drain->max_grace_period;
    const Mesos__V1__KillPolicy *own = task->info->kill_policy;
    Meseta__Link__ToAgent__KillTask kill = MESETA__LINK__TO_AGENT__KILL_TASK__INIT;
    kill.framework_id = framework->info->id;
    kill.task_id = task->info->task_id;
    if (limit.grace_period != NULL &&
        (own == NULL || own->grace_period == NULL ||
         own->grace_period->nanoseconds > limit.grace_period->nanoseconds))
        kill.kill_policy = &limit;
    agent_kill_task(framework->agent, &kill, now);
}

void agent_drain_executor(struct agent_executor *executor, struct instant now)
{
    struct agent_framework *framework = executor->framework;
    if (framework->agent->drain == NULL || framework->is_terminating)
        return;
    MAP_FOREACH (&framework->tasks, entry) {
        struct agent_task *task = entry->value;
        // Killing a queued task may already have ended the others of its group.
        if (task->executor == executor && task->stage <= TASK_LAUNCHED)
            kill_task(framework, task, now);
    }
}

void agent_drain(struct agent *agent, const Mesos__V1__DrainConfig *config, struct instant now)
{
    if (!has_tasks(agent)) {
        log_info("Asked to drain; there are no tasks, so it is done already");
        agent_drain_check(agent);
        return;
    }
    bool is_new = agent->drain == NULL;
    log_info("Draining%s", is_new ? "" : ", as asked anew");
    set_drain(agent, config, now);
    if (is_new) {
        agent->drain_start_time = (double)now.wall / NS_PER_S;
        agent_send_obstacle(agent);
    }
    agent_checkpoint_self(agent);
    kill_all(agent, now);
}

void agent_drain_recover(struct agent *agent, const Mesos__V1__DrainConfig *config,
                         struct instant now)
{
    set_drain(agent, config, now);
    agent->drain_start_time = (double)now.wall / NS_PER_S;
}

void agent_drain_check(struct agent *agent)
{
    if (agent->drain == NULL || has_tasks(agent))
        return;
    log_info("Finished draining");
    set_drain(agent, NULL, (struct instant){0});
    agent_send_obstacle(agent);
    agent_checkpoint_self(agent);
}

void agent_drain_free(struct agent *agent)
{
    set_drain(agent, NULL, (struct instant){0});
}

void agent_drain_mark_status(const struct agent_framework *framework, Mesos__V1__TaskStatus *status)
{
    const Mesos__V1__DrainConfig *drain = framework->agent->drain;
    if (drain == NULL && framework->agent->closing.why == NULL)
        return;
    if (status->state != MESOS__V1__TASK_STATE__TASK_KILLING &&
        status->state != MESOS__V1__TASK_STATE__TASK_KILLED)
        return;
    status->has_reason = true;
    status->reason = MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_DRAINING;
    if (drain != NULL && drain->has_mark_gone && drain->mark_gone &&
        status->state == MESOS__V1__TASK_STATE__TASK_KILLED &&
        agent_framework_is_partition_aware(framework)) {
        status->state = MESOS__V1__TASK_STATE__TASK_GONE_BY_OPERATOR;
    }
}
