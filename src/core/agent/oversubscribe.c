// SPDX-License-Identifier: Apache-2.0
//
// Oversubscription: tells the master how much the agent offers a second time, as revocable
// resources. Executors that use these are destroyed when the machine is overloaded.

#include "agent/internal.h"
#include "base/check.h"

void agent_send_oversubscribed(struct agent *agent)
{
    if (agent->oversubscribed == NULL || agent->state != AGENT_REGISTERED)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__Link__ToMaster__UpdateAgent update = MESETA__LINK__TO_MASTER__UPDATE_AGENT__INIT;
    update.has_is_oversubscribed = true;
    update.is_oversubscribed = true;
    update.n_oversubscribed = resources_to_proto(agent->oversubscribed, arena, RESOURCES_NEW_FORM,
                                                 false, &update.oversubscribed);
    agent_send(agent, TO_MASTER(UPDATE_AGENT, .update_agent = &update));
}

void agent_set_oversubscribed(struct agent *agent, const struct resources *estimate)
{
    if (agent->oversubscribed != NULL && resources_is_equal(agent->oversubscribed, estimate))
        return;
    resources_free(agent->oversubscribed);
    agent->oversubscribed = resources_copy(estimate);
    agent_send_oversubscribed(agent);
}

static bool is_preemptible(const struct agent_executor *executor)
{
    if (executor->state != EXECUTOR_REGISTERING && executor->state != EXECUTOR_RUNNING)
        return false;
    AUTO_RESOURCES struct resources *revocable = resources_revocable(executor->allocated);
    return !resources_is_empty(revocable) && !executor->has_pending_termination;
}

size_t agent_preempt_revocable(struct agent *agent)
{
    size_t count = 0;
    MAP_FOREACH (&agent->containers, entry) {
        struct agent_executor *executor = CHECK_CAST(agent_executor, EXECUTOR_MAGIC, entry->value);
        if (is_preemptible(executor)) {
            agent_executor_fail(executor, STATE_OR_LOST(executor->framework, GONE),
                                MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_PREEMPTED,
                                "Container preempted by QoS correction");
            agent->metrics.executors_preempted++;
            count++;
        }
    }
    return count;
}
