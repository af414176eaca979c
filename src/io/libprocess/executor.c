// SPDX-License-Identifier: Apache-2.0

#include "libprocess/executor.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "proto/libprocess.pb-c.h"
#include "wire/wire.h"

#define CALL(name) MESOS__V1__EXECUTOR__CALL__TYPE__##name
#define EVENT(name) MESOS__V1__EXECUTOR__EVENT__TYPE__##name

// ---- calls ----

static Mesos__V1__Executor__Call *make_call(struct arena *arena,
                                            Mesos__V1__Executor__Call__Type type,
                                            Mesos__V1__FrameworkID *framework_id,
                                            Mesos__V1__ExecutorID *executor_id)
{
    Mesos__V1__Executor__Call *call =
        WIRE_NEW(arena, Mesos__V1__Executor__Call, mesos__v1__executor__call);
    call->has_type = true;
    call->type = type;
    call->framework_id = framework_id;
    call->executor_id = executor_id;
    if (type == CALL(SUBSCRIBE))
        call->subscribe = WIRE_NEW(arena, Mesos__V1__Executor__Call__Subscribe,
                                   mesos__v1__executor__call__subscribe);
    return call;
}

// Drivers before 0.23 put the uuid only in the update, not in its status.
static Mesos__V1__Executor__Call__Update *make_update(struct arena *arena,
                                                      const Mesos__Internal__StatusUpdate *m)
{
    Mesos__V1__Executor__Call__Update *update =
        WIRE_NEW(arena, Mesos__V1__Executor__Call__Update, mesos__v1__executor__call__update);
    update->status = m->status;
    m->status->has_source = true; // drivers leave that to the agent
    m->status->source = MESOS__V1__TASK_STATUS__SOURCE__SOURCE_EXECUTOR;
    if (!m->status->has_uuid) {
        m->status->has_uuid = m->has_uuid;
        m->status->uuid = m->uuid;
    }
    return update;
}

static Mesos__V1__Executor__Call *read_register(struct arena *arena,
                                                const ProtobufCMessage *message)
{
    const Mesos__Internal__RegisterExecutorMessage *m = (const void *)message;
    return make_call(arena, CALL(SUBSCRIBE), m->framework_id, m->executor_id);
}

static Mesos__V1__Executor__Call *read_reregister(struct arena *arena,
                                                  const ProtobufCMessage *message)
{
    const Mesos__Internal__ReregisterExecutorMessage *m = (const void *)message;
    Mesos__V1__Executor__Call *call =
        make_call(arena, CALL(SUBSCRIBE), m->framework_id, m->executor_id);
    Mesos__V1__Executor__Call__Subscribe *subscribe = call->subscribe;
    subscribe->n_unacknowledged_tasks = m->n_tasks;
    subscribe->unacknowledged_tasks = m->tasks;
    subscribe->n_unacknowledged_updates = m->n_updates;
    subscribe->unacknowledged_updates = arena_calloc(arena, m->n_updates, sizeof(void *));
    for (size_t i = 0; i < m->n_updates; i++)
        subscribe->unacknowledged_updates[i] = make_update(arena, m->updates[i]);
    return call;
}

static Mesos__V1__Executor__Call *read_update(struct arena *arena, const ProtobufCMessage *message)
{
    const Mesos__Internal__StatusUpdate *m =
        ((const Mesos__Internal__StatusUpdateMessage *)message)->update;
    Mesos__V1__Executor__Call *call =
        make_call(arena, CALL(UPDATE), m->framework_id, m->executor_id);
    call->update = make_update(arena, m);
    return call;
}

static Mesos__V1__Executor__Call *read_message(struct arena *arena, const ProtobufCMessage *message)
{
    const Mesos__Internal__ExecutorToFrameworkMessage *m = (const void *)message;
    Mesos__V1__Executor__Call *call =
        make_call(arena, CALL(MESSAGE), m->framework_id, m->executor_id);
    call->message =
        WIRE_NEW(arena, Mesos__V1__Executor__Call__Message, mesos__v1__executor__call__message);
    call->message->data = m->data;
    return call;
}

static const struct {
    const ProtobufCMessageDescriptor *descriptor;
    Mesos__V1__Executor__Call *(*read)(struct arena *arena, const ProtobufCMessage *message);
} messages[] = {
    {&mesos__internal__register_executor_message__descriptor, read_register},
    {&mesos__internal__reregister_executor_message__descriptor, read_reregister},
    {&mesos__internal__status_update_message__descriptor, read_update},
    {&mesos__internal__executor_to_framework_message__descriptor, read_message},
};

int libprocess_read_executor_call(const char *name, struct arena *arena, const void *data,
                                  size_t size, Mesos__V1__Executor__Call **ret_call,
                                  bool *ret_is_back, struct error *err)
{
    for (size_t i = 0; i < ARRAY_COUNT(messages); i++) {
        if (strcmp(name, messages[i].descriptor->name) != 0)
            continue;
        ProtobufCMessage *message;
        int r = wire_decode(messages[i].descriptor, arena, data, size, &message, err);
        if (r < 0)
            return r;
        Mesos__V1__Executor__Call *call = messages[i].read(arena, message);
        if (call->executor_id == NULL) // a status update may lack it
            return error_set(err, -EBADMSG, "Expecting 'executor_id' to be present");
        *ret_call = call;
        *ret_is_back = messages[i].read == read_reregister;
        return 0;
    }
    return error_set(err, -ENOENT, "No executor sends '%.100s'", name);
}

// ---- events ----

static void put_subscribed(struct libprocess_executor *e,
                           const Mesos__V1__Executor__Event__Subscribed *subscribed,
                           struct buf *out)
{
    e->framework = WIRE_COPY(e->arena, Mesos__V1__FrameworkInfo, subscribed->framework_info);
    e->id = WIRE_COPY(e->arena, Mesos__V1__ExecutorID, subscribed->executor_info->executor_id);
    e->agent_id = WIRE_COPY(e->arena, Mesos__V1__AgentID, subscribed->agent_info->id);
    Mesos__Internal__ExecutorRegisteredMessage registered =
        MESOS__INTERNAL__EXECUTOR_REGISTERED_MESSAGE__INIT;
    Mesos__Internal__ExecutorReregisteredMessage reregistered =
        MESOS__INTERNAL__EXECUTOR_REREGISTERED_MESSAGE__INIT;
    registered.executor_info = subscribed->executor_info;
    registered.framework_id = subscribed->framework_info->id;
    registered.framework_info = subscribed->framework_info;
    registered.slave_id = reregistered.slave_id = subscribed->agent_info->id;
    registered.slave_info = reregistered.slave_info = subscribed->agent_info;
    libprocess_put(&e->route, e->is_back ? &reregistered.base : &registered.base, out);
}

static void put_launch(const struct libprocess_executor *e, Mesos__V1__TaskInfo *task,
                       struct buf *out)
{
    Mesos__Internal__RunTaskMessage message = MESOS__INTERNAL__RUN_TASK_MESSAGE__INIT;
    message.framework = e->framework;
    message.task = task;
    libprocess_put(&e->route, &message.base, out);
}

static void put_kill(const struct libprocess_executor *e,
                     const Mesos__V1__Executor__Event__Kill *kill, struct buf *out)
{
    Mesos__Internal__KillTaskMessage message = MESOS__INTERNAL__KILL_TASK_MESSAGE__INIT;
    message.framework_id = e->framework->id;
    message.task_id = kill->task_id;
    message.kill_policy = kill->kill_policy;
    libprocess_put(&e->route, &message.base, out);
}

static void put_acknowledged(const struct libprocess_executor *e,
                             const Mesos__V1__Executor__Event__Acknowledged *acknowledged,
                             struct buf *out)
{
    Mesos__Internal__StatusUpdateAcknowledgementMessage message =
        MESOS__INTERNAL__STATUS_UPDATE_ACKNOWLEDGEMENT_MESSAGE__INIT;
    message.slave_id = e->agent_id;
    message.framework_id = e->framework->id;
    message.task_id = acknowledged->task_id;
    message.uuid = acknowledged->uuid;
    libprocess_put(&e->route, &message.base, out);
}

static void put_message(const struct libprocess_executor *e,
                        const Mesos__V1__Executor__Event__Message *event, struct buf *out)
{
    Mesos__Internal__FrameworkToExecutorMessage message =
        MESOS__INTERNAL__FRAMEWORK_TO_EXECUTOR_MESSAGE__INIT;
    message.slave_id = e->agent_id;
    message.framework_id = e->framework->id;
    message.executor_id = e->id;
    message.data = event->data;
    libprocess_put(&e->route, &message.base, out);
}

static void put_shutdown(const struct libprocess_executor *e, struct buf *out)
{
    Mesos__Internal__ShutdownExecutorMessage message =
        MESOS__INTERNAL__SHUTDOWN_EXECUTOR_MESSAGE__INIT;
    message.executor_id = e->id;
    message.framework_id = e->framework != NULL ? e->framework->id : NULL;
    libprocess_put(&e->route, &message.base, out);
}

void libprocess_put_executor_event(struct libprocess_executor *e,
                                   const Mesos__V1__Executor__Event *event, struct buf *out)
{
    // Only SHUTDOWN may come before SUBSCRIBED.
    if (e->framework == NULL && event->type != EVENT(SUBSCRIBED) && event->type != EVENT(SHUTDOWN))
        return;
    switch (event->type) {
    case EVENT(SUBSCRIBED):
        put_subscribed(e, event->subscribed, out);
        break;
    case EVENT(LAUNCH):
        put_launch(e, event->launch->task, out);
        break;
    case EVENT(LAUNCH_GROUP): // drivers know no task groups, so launch each task
        for (size_t i = 0; i < event->launch_group->task_group->n_tasks; i++)
            put_launch(e, event->launch_group->task_group->tasks[i], out);
        break;
    case EVENT(KILL):
        put_kill(e, event->kill, out);
        break;
    case EVENT(ACKNOWLEDGED):
        put_acknowledged(e, event->acknowledged, out);
        break;
    case EVENT(MESSAGE):
        put_message(e, event->message, out);
        break;
    case EVENT(SHUTDOWN):
        put_shutdown(e, out);
        break;
    default: // heartbeats
        break;
    }
}

void libprocess_put_reconnect(const struct libprocess_route *route, const char *agent_id,
                              struct buf *out)
{
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    id.value = (char *)(uintptr_t)agent_id;
    Mesos__Internal__ReconnectExecutorMessage message =
        MESOS__INTERNAL__RECONNECT_EXECUTOR_MESSAGE__INIT;
    message.slave_id = &id;
    libprocess_put(route, &message.base, out);
}
