// SPDX-License-Identifier: Apache-2.0

#include "marathon/scheduler/lease.h"

#include "marathon/instances/fleet.h"
#include "marathon/recovery/inherit.h"
#include "marathon/scheduler/status.h"
#include "model/lease.h"
#include "model/task_message.h"

// The Docker engine runs its containers outside the agent's cgroups.
bool lease_is_possible(const struct instance *i, const struct version *version,
                       const struct node *node)
{
    return i->app->owner->has_progress && node_value_of(node, LEASE_ATTRIBUTE) != NULL &&
           !definition_is_docker(version->definition);
}

void lease_add_to_task(Mesos__V1__TaskInfo *task, struct arena *arena)
{
    Mesos__V1__Environment__Variable *variable =
        WIRE_NEW(arena, Mesos__V1__Environment__Variable, mesos__v1__environment__variable);
    variable->name = TEXT(LEASE_VARIABLE);
    variable->value = TEXT("1");
    WIRE_RESERVE(arena, task->command->environment, variables, 1);
    WIRE_PUSH(task->command->environment, variables, variable);
}

// A status that was read late proves only what was true when it was sent.
int64_t lease_find_wait_ms(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    int64_t sent = status_time_ms(status);
    int64_t known_until = sent != 0 ? sent : marathon_now_ms(i->marathon);
    return i->unreachable_at + LEASE_WAIT_S * INT64_C(1000) - known_until;
}

// An unreachable task stays paused until its return is stored. Its agent repeats the message.
void lease_take_message(struct marathon *m, const Mesos__V1__Scheduler__Event__Message *message)
{
    uint32_t incarnation = 0;
    const char *task_id = message->executor_id->value, *agent_id = message->agent_id->value;
    if (!task_message_read(message->data.data, message->data.len, LEASE_PAUSED, NULL, 0))
        return;
    if (inherit_take_paused(m, task_id, agent_id))
        task_send_order(m, task_id, agent_id, LEASE_RESUME);
    struct instance *i = instance_of_task(m, task_id, &incarnation);
    if (i == NULL || i->incarnation != incarnation || i->state >= INSTANCE_UNREACHABLE ||
        !text_is_equal(i->agent_id, agent_id))
        return;
    i->unknown_since = 0;
    instance_send_order(i, LEASE_RESUME);
}
