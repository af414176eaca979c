// SPDX-License-Identifier: Apache-2.0

#include "model/task_details.h"

#include "base/mem.h"
#include "wire/wire.h"

static bool has_details(const Mesos__V1__Task *task)
{
    return task->labels != NULL || task->discovery != NULL || task->container != NULL ||
           task->health_check != NULL || task->kill_policy != NULL || task->user != NULL ||
           task->n_limits > 0;
}

static void move_details(Mesos__V1__Task *to, Mesos__V1__Task *from)
{
    to->labels = TAKE_PTR(from->labels);
    to->discovery = TAKE_PTR(from->discovery);
    to->container = TAKE_PTR(from->container);
    to->health_check = TAKE_PTR(from->health_check);
    to->kill_policy = TAKE_PTR(from->kill_policy);
    to->user = TAKE_PTR(from->user);
    to->limits = TAKE_PTR(from->limits);
    to->n_limits = from->n_limits;
    from->n_limits = 0;
}

ProtobufCBinaryData task_details_take(Mesos__V1__Task *task, struct arena *arena)
{
    if (!has_details(task))
        return (ProtobufCBinaryData){0};
    static char none[1] = "";
    Mesos__V1__TaskID task_id = MESOS__V1__TASK_ID__INIT;
    task_id.value = none;
    Mesos__V1__FrameworkID framework_id = MESOS__V1__FRAMEWORK_ID__INIT;
    framework_id.value = none;
    Mesos__V1__AgentID agent_id = MESOS__V1__AGENT_ID__INIT;
    agent_id.value = none;
    Mesos__V1__Task details = MESOS__V1__TASK__INIT;
    details.name = none;
    details.task_id = &task_id;
    details.framework_id = &framework_id;
    details.agent_id = &agent_id;
    move_details(&details, task);
    const void *data;
    size_t size = wire_pack(&details.base, &data);
    return (ProtobufCBinaryData){size, arena_dup(arena, data, size)};
}

int task_details_put(Mesos__V1__Task *task, struct arena *arena, const void *details, size_t size,
                     struct error *err)
{
    ProtobufCMessage *message;
    if (size == 0)
        return 0;
    int r =
        wire_decode_own(&mesos__v1__task__descriptor, arena, details, size, NULL, &message, err);
    if (r == 0)
        move_details(task, (Mesos__V1__Task *)(void *)message);
    return r;
}
