// SPDX-License-Identifier: Apache-2.0

#include "client/calls.h"

#include <stdint.h>

int scheduler_call(struct scheduler *scheduler, Mesos__V1__Scheduler__Call__Type type)
{
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    call.has_type = true;
    call.type = type;
    return scheduler_send(scheduler, &call, NULL);
}

int scheduler_accept(struct scheduler *scheduler, Mesos__V1__OfferID **offer_ids, size_t count,
                     Mesos__V1__Offer__Operation *operation)
{
    Mesos__V1__Scheduler__Call__Accept accept = MESOS__V1__SCHEDULER__CALL__ACCEPT__INIT;
    accept.offer_ids = offer_ids;
    accept.n_offer_ids = count;
    accept.operations = &operation;
    accept.n_operations = 1;
    return scheduler_send(scheduler, SCHEDULER_CALL(ACCEPT, .accept = &accept), NULL);
}

int scheduler_decline(struct scheduler *scheduler, Mesos__V1__OfferID **offer_ids, size_t count,
                      double refuse_seconds)
{
    Mesos__V1__Filters filters = MESOS__V1__FILTERS__INIT;
    filters.has_refuse_seconds = true;
    filters.refuse_seconds = refuse_seconds;
    Mesos__V1__Scheduler__Call__Decline body = MESOS__V1__SCHEDULER__CALL__DECLINE__INIT;
    body.offer_ids = offer_ids;
    body.n_offer_ids = count;
    body.filters = refuse_seconds >= 0 ? &filters : NULL;
    return scheduler_send(scheduler, SCHEDULER_CALL(DECLINE, .decline = &body), NULL);
}

int scheduler_acknowledge(struct scheduler *scheduler, const Mesos__V1__TaskStatus *status)
{
    if (!status->has_uuid || status->agent_id == NULL)
        return 0;
    Mesos__V1__Scheduler__Call__Acknowledge body = MESOS__V1__SCHEDULER__CALL__ACKNOWLEDGE__INIT;
    body.agent_id = status->agent_id;
    body.task_id = status->task_id;
    body.uuid = status->uuid;
    return scheduler_send(scheduler, SCHEDULER_CALL(ACKNOWLEDGE, .acknowledge = &body), NULL);
}

int scheduler_reconcile(struct scheduler *scheduler, Mesos__V1__Scheduler__Call__Reconcile *body)
{
    return scheduler_send(scheduler, SCHEDULER_CALL(RECONCILE, .reconcile = body), NULL);
}

int scheduler_kill(struct scheduler *scheduler, const char *task_id, const char *agent_id)
{
    // protobuf-c's members are not const; nothing writes to these.
    Mesos__V1__TaskID task = MESOS__V1__TASK_ID__INIT;
    Mesos__V1__AgentID agent = MESOS__V1__AGENT_ID__INIT;
    task.value = (char *)(uintptr_t)task_id;
    agent.value = (char *)(uintptr_t)agent_id;
    Mesos__V1__Scheduler__Call__Kill body = MESOS__V1__SCHEDULER__CALL__KILL__INIT;
    body.task_id = &task;
    body.agent_id = &agent;
    return scheduler_send(scheduler, SCHEDULER_CALL(KILL, .kill = &body), NULL);
}
