// SPDX-License-Identifier: Apache-2.0

#include "libprocess/scheduler.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "proto/libprocess.pb-c.h"
#include "wire/wire.h"

#define CALL(name) MESOS__V1__SCHEDULER__CALL__TYPE__##name
#define EVENT(name) MESOS__V1__SCHEDULER__EVENT__TYPE__##name

// ---- calls ----

static Mesos__V1__Scheduler__Call *make_call(struct arena *arena,
                                             Mesos__V1__Scheduler__Call__Type type,
                                             Mesos__V1__FrameworkID *framework_id)
{
    Mesos__V1__Scheduler__Call *call =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Call, mesos__v1__scheduler__call);
    call->has_type = true;
    call->type = type;
    call->framework_id = framework_id;
    return call;
}

static void subscribe(struct arena *arena, Mesos__V1__FrameworkInfo *info, bool takes_over,
                      struct libprocess_call *ret_call)
{
    bool has_id = info->id != NULL && info->id->value[0] != '\0';
    if (!has_id)
        info->id = NULL;
    ret_call->call = make_call(arena, CALL(SUBSCRIBE), info->id);
    ret_call->call->subscribe = WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Subscribe,
                                         mesos__v1__scheduler__call__subscribe);
    ret_call->call->subscribe->framework_info = info;
    ret_call->takes_over = takes_over;
}

static void read_subscribe(struct arena *arena, const ProtobufCMessage *message,
                           struct libprocess_call *ret_call)
{
    const Mesos__Internal__DriverCall__Subscribe *m =
        ((const Mesos__Internal__DriverCall *)message)->subscribe;
    if (m == NULL) {
        ret_call->call = make_call(arena, CALL(SUBSCRIBE), NULL); // validation reports the error
        return;
    }
    subscribe(arena, m->framework_info, m->has_force && m->force, ret_call);
    ret_call->call->subscribe->n_suppressed_roles = m->n_suppressed_roles;
    ret_call->call->subscribe->suppressed_roles = m->suppressed_roles;
    ret_call->call->subscribe->offer_constraints = m->offer_constraints;
}

static void read_register(struct arena *arena, const ProtobufCMessage *message,
                          struct libprocess_call *ret_call)
{
    subscribe(arena, ((const Mesos__Internal__RegisterFrameworkMessage *)message)->framework, false,
              ret_call);
}

static void read_reregister(struct arena *arena, const ProtobufCMessage *message,
                            struct libprocess_call *ret_call)
{
    const Mesos__Internal__ReregisterFrameworkMessage *m = (const void *)message;
    subscribe(arena, m->framework, m->failover, ret_call);
}

static void read_unregister(struct arena *arena, const ProtobufCMessage *message,
                            struct libprocess_call *ret_call)
{
    const Mesos__Internal__UnregisterFrameworkMessage *m = (const void *)message;
    ret_call->call = make_call(arena, CALL(TEARDOWN), m->framework_id);
}

static void read_deactivate(struct arena *arena, const ProtobufCMessage *message,
                            struct libprocess_call *ret_call)
{
    const Mesos__Internal__DeactivateFrameworkMessage *m = (const void *)message;
    ret_call->call = make_call(arena, CALL(SUPPRESS), m->framework_id);
    ret_call->is_deactivated = true;
}

static void read_request(struct arena *arena, const ProtobufCMessage *message,
                         struct libprocess_call *ret_call)
{
    const Mesos__Internal__ResourceRequestMessage *m = (const void *)message;
    Mesos__V1__Scheduler__Call__Request *request =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Request, mesos__v1__scheduler__call__request);
    request->n_requests = m->n_requests;
    request->requests = m->requests;
    ret_call->call = make_call(arena, CALL(REQUEST), m->framework_id);
    ret_call->call->request = request;
}

static void read_launch(struct arena *arena, const ProtobufCMessage *message,
                        struct libprocess_call *ret_call)
{
    const Mesos__Internal__LaunchTasksMessage *m = (const void *)message;
    Mesos__V1__Offer__Operation *operation =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation, mesos__v1__offer__operation);
    operation->has_type = true;
    operation->type = MESOS__V1__OFFER__OPERATION__TYPE__LAUNCH;
    operation->launch =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation__Launch, mesos__v1__offer__operation__launch);
    operation->launch->n_task_infos = m->n_tasks;
    operation->launch->task_infos = m->tasks;
    Mesos__V1__Scheduler__Call__Accept *accept =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Accept, mesos__v1__scheduler__call__accept);
    accept->n_offer_ids = m->n_offer_ids;
    accept->offer_ids = m->offer_ids;
    accept->n_operations = 1;
    accept->operations = arena_dup(arena, &operation, sizeof(operation));
    accept->filters = m->filters;
    ret_call->call = make_call(arena, CALL(ACCEPT), m->framework_id);
    ret_call->call->accept = accept;
}

static void read_revive(struct arena *arena, const ProtobufCMessage *message,
                        struct libprocess_call *ret_call)
{
    const Mesos__Internal__ReviveOffersMessage *m = (const void *)message;
    Mesos__V1__Scheduler__Call__Revive *revive =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Revive, mesos__v1__scheduler__call__revive);
    revive->n_roles = m->n_roles;
    revive->roles = m->roles;
    ret_call->call = make_call(arena, CALL(REVIVE), m->framework_id);
    ret_call->call->revive = revive;
}

static void read_kill(struct arena *arena, const ProtobufCMessage *message,
                      struct libprocess_call *ret_call)
{
    const Mesos__Internal__KillTaskMessage *m = (const void *)message;
    Mesos__V1__Scheduler__Call__Kill *kill =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Kill, mesos__v1__scheduler__call__kill);
    kill->task_id = m->task_id;
    kill->kill_policy = m->kill_policy;
    ret_call->call = make_call(arena, CALL(KILL), m->framework_id);
    ret_call->call->kill = kill;
}

static void read_acknowledgement(struct arena *arena, const ProtobufCMessage *message,
                                 struct libprocess_call *ret_call)
{
    const Mesos__Internal__StatusUpdateAcknowledgementMessage *m = (const void *)message;
    Mesos__V1__Scheduler__Call__Acknowledge *acknowledge = WIRE_NEW(
        arena, Mesos__V1__Scheduler__Call__Acknowledge, mesos__v1__scheduler__call__acknowledge);
    acknowledge->agent_id = m->slave_id;
    acknowledge->task_id = m->task_id;
    acknowledge->uuid = m->uuid;
    ret_call->call = make_call(arena, CALL(ACKNOWLEDGE), m->framework_id);
    ret_call->call->acknowledge = acknowledge;
}

static void read_message(struct arena *arena, const ProtobufCMessage *message,
                         struct libprocess_call *ret_call)
{
    const Mesos__Internal__FrameworkToExecutorMessage *m = (const void *)message;
    Mesos__V1__Scheduler__Call__Message *body =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Message, mesos__v1__scheduler__call__message);
    body->agent_id = m->slave_id;
    body->executor_id = m->executor_id;
    body->data = m->data;
    ret_call->call = make_call(arena, CALL(MESSAGE), m->framework_id);
    ret_call->call->message = body;
}

static void read_reconcile(struct arena *arena, const ProtobufCMessage *message,
                           struct libprocess_call *ret_call)
{
    const Mesos__Internal__ReconcileTasksMessage *m = (const void *)message;
    Mesos__V1__Scheduler__Call__Reconcile *reconcile = WIRE_NEW(
        arena, Mesos__V1__Scheduler__Call__Reconcile, mesos__v1__scheduler__call__reconcile);
    reconcile->n_tasks = m->n_statuses;
    reconcile->tasks = arena_calloc(arena, m->n_statuses, sizeof(reconcile->tasks[0]));
    for (size_t i = 0; i < m->n_statuses; i++) {
        Mesos__V1__Scheduler__Call__Reconcile__Task *task =
            WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Reconcile__Task,
                     mesos__v1__scheduler__call__reconcile__task);
        task->task_id = m->statuses[i]->task_id;
        task->agent_id = m->statuses[i]->agent_id;
        reconcile->tasks[i] = task;
    }
    ret_call->call = make_call(arena, CALL(RECONCILE), m->framework_id);
    ret_call->call->reconcile = reconcile;
}

static const struct {
    const ProtobufCMessageDescriptor *descriptor;
    void (*read)(struct arena *arena, const ProtobufCMessage *message,
                 struct libprocess_call *ret_call);
} messages[] = {
    {&mesos__internal__register_framework_message__descriptor, read_register},
    {&mesos__internal__reregister_framework_message__descriptor, read_reregister},
    {&mesos__internal__unregister_framework_message__descriptor, read_unregister},
    {&mesos__internal__deactivate_framework_message__descriptor, read_deactivate},
    {&mesos__internal__resource_request_message__descriptor, read_request},
    {&mesos__internal__launch_tasks_message__descriptor, read_launch},
    {&mesos__internal__revive_offers_message__descriptor, read_revive},
    {&mesos__internal__kill_task_message__descriptor, read_kill},
    {&mesos__internal__status_update_acknowledgement_message__descriptor, read_acknowledgement},
    {&mesos__internal__framework_to_executor_message__descriptor, read_message},
    {&mesos__internal__reconcile_tasks_message__descriptor, read_reconcile},
};

// `mesos.scheduler.Call` is the v1 API's Call, except for SUBSCRIBE.
static int read_driver_call(struct arena *arena, const void *data, size_t size,
                            const ProtobufCMessageDescriptor *pinned,
                            struct libprocess_call *ret_call, struct error *err)
{
    ProtobufCMessage *message;
    int r =
        wire_decode(&mesos__internal__driver_call__descriptor, arena, data, size, &message, err);
    if (r < 0)
        return r;
    const Mesos__Internal__DriverCall *call = (const void *)message;
    if (call->has_type && call->type == CALL(SUBSCRIBE)) {
        read_subscribe(arena, message, ret_call);
        return 0;
    }
    r = wire_decode_pinned(&mesos__v1__scheduler__call__descriptor, arena, data, size, pinned,
                           &message, err);
    if (r == 0)
        ret_call->call = (Mesos__V1__Scheduler__Call *)(void *)message;
    return r;
}

int libprocess_read_call(const char *name, struct arena *arena, const void *data, size_t size,
                         const ProtobufCMessageDescriptor *pinned, struct libprocess_call *ret_call,
                         struct error *err)
{
    struct libprocess_call call = {0};
    int r = -ENOENT;
    if (strcmp(name, "mesos.scheduler.Call") == 0)
        r = read_driver_call(arena, data, size, pinned, &call, err);
    for (size_t i = 0; i < ARRAY_COUNT(messages) && r == -ENOENT; i++) {
        if (strcmp(name, messages[i].descriptor->name) != 0)
            continue;
        ProtobufCMessage *message;
        r = wire_decode_pinned(messages[i].descriptor, arena, data, size, pinned, &message, err);
        if (r == 0)
            messages[i].read(arena, message, &call);
    }
    if (r == -ENOENT)
        return error_set(err, r, "No scheduler sends '%.100s'", name);
    if (r == 0)
        *ret_call = call;
    return r;
}

// ---- events ----

static void put_subscribed(const struct libprocess_scheduler *s,
                           const Mesos__V1__Scheduler__Event__Subscribed *subscribed,
                           struct buf *out)
{
    Mesos__Internal__FrameworkRegisteredMessage registered =
        MESOS__INTERNAL__FRAMEWORK_REGISTERED_MESSAGE__INIT;
    Mesos__Internal__FrameworkReregisteredMessage reregistered =
        MESOS__INTERNAL__FRAMEWORK_REREGISTERED_MESSAGE__INIT;
    registered.framework_id = reregistered.framework_id = subscribed->framework_id;
    registered.master_info = reregistered.master_info = subscribed->master_info;
    libprocess_put(&s->route, s->is_back ? &reregistered.base : &registered.base, out);
}

// A driver sends messages for executors to the address that comes with the offer. Mesos puts the
// agent there. We put the master, which forwards them as for any other scheduler.
static void put_offers(const struct libprocess_scheduler *s,
                       const Mesos__V1__Scheduler__Event__Offers *offers, struct buf *out)
{
    Mesos__Internal__ResourceOffersMessage message = MESOS__INTERNAL__RESOURCE_OFFERS_MESSAGE__INIT;
    message.n_offers = offers->n_offers;
    message.offers = offers->offers;
    message.n_pids = offers->n_offers;
    message.pids = mem_calloc(offers->n_offers + 1, sizeof(char *));
    for (size_t i = 0; i < offers->n_offers; i++)
        message.pids[i] = (char *)(uintptr_t)s->route.from.text;
    libprocess_put(&s->route, &message.base, out);
    mem_free(message.pids);
}

static void put_rescind(const struct libprocess_scheduler *s, Mesos__V1__OfferID *offer_id,
                        struct buf *out)
{
    Mesos__Internal__RescindResourceOfferMessage message =
        MESOS__INTERNAL__RESCIND_RESOURCE_OFFER_MESSAGE__INIT;
    message.offer_id = offer_id;
    libprocess_put(&s->route, &message.base, out);
}

static void put_update(const struct libprocess_scheduler *s, Mesos__V1__TaskStatus *status,
                       struct buf *out)
{
    Mesos__V1__FrameworkID framework_id = MESOS__V1__FRAMEWORK_ID__INIT;
    framework_id.value = (char *)(uintptr_t)s->framework_id;
    Mesos__Internal__StatusUpdate update = MESOS__INTERNAL__STATUS_UPDATE__INIT;
    update.framework_id = &framework_id;
    update.executor_id = status->executor_id;
    update.slave_id = status->agent_id;
    update.status = status;
    update.timestamp = status->timestamp;
    update.has_uuid = status->has_uuid;
    update.uuid = status->uuid;
    Mesos__Internal__StatusUpdateMessage message = MESOS__INTERNAL__STATUS_UPDATE_MESSAGE__INIT;
    message.update = &update;
    if (status->has_uuid) // drivers acknowledge nothing without it
        message.pid = (char *)(uintptr_t)s->route.from.text;
    libprocess_put(&s->route, &message.base, out);
}

static void put_message(const struct libprocess_scheduler *s,
                        const Mesos__V1__Scheduler__Event__Message *event, struct buf *out)
{
    Mesos__V1__FrameworkID framework_id = MESOS__V1__FRAMEWORK_ID__INIT;
    framework_id.value = (char *)(uintptr_t)s->framework_id;
    Mesos__Internal__ExecutorToFrameworkMessage message =
        MESOS__INTERNAL__EXECUTOR_TO_FRAMEWORK_MESSAGE__INIT;
    message.slave_id = event->agent_id;
    message.framework_id = &framework_id;
    message.executor_id = event->executor_id;
    message.data = event->data;
    libprocess_put(&s->route, &message.base, out);
}

static void put_failure(const struct libprocess_scheduler *s,
                        const Mesos__V1__Scheduler__Event__Failure *failure, struct buf *out)
{
    Mesos__V1__FrameworkID framework_id = MESOS__V1__FRAMEWORK_ID__INIT;
    framework_id.value = (char *)(uintptr_t)s->framework_id;
    Mesos__Internal__LostSlaveMessage lost = MESOS__INTERNAL__LOST_SLAVE_MESSAGE__INIT;
    Mesos__Internal__ExitedExecutorMessage exited = MESOS__INTERNAL__EXITED_EXECUTOR_MESSAGE__INIT;
    if (failure->agent_id == NULL)
        return;
    lost.slave_id = exited.slave_id = failure->agent_id;
    exited.framework_id = &framework_id;
    exited.executor_id = failure->executor_id;
    exited.status = failure->status;
    libprocess_put(&s->route, failure->executor_id != NULL ? &exited.base : &lost.base, out);
}

void libprocess_put_error(const struct libprocess_route *route, const char *text, struct buf *out)
{
    Mesos__Internal__FrameworkErrorMessage message = MESOS__INTERNAL__FRAMEWORK_ERROR_MESSAGE__INIT;
    message.message = (char *)(uintptr_t)text;
    libprocess_put(route, &message.base, out);
}

void libprocess_put_event(const struct libprocess_scheduler *s,
                          const Mesos__V1__Scheduler__Event *event, struct buf *out)
{
    switch (event->type) {
    case EVENT(SUBSCRIBED):
        put_subscribed(s, event->subscribed, out);
        break;
    case EVENT(OFFERS):
        put_offers(s, event->offers, out);
        break;
    case EVENT(RESCIND):
        put_rescind(s, event->rescind->offer_id, out);
        break;
    case EVENT(UPDATE):
        put_update(s, event->update->status, out);
        break;
    case EVENT(MESSAGE):
        put_message(s, event->message, out);
        break;
    case EVENT(FAILURE):
        put_failure(s, event->failure, out);
        break;
    case EVENT(ERROR):
        libprocess_put_error(&s->route, event->error->message, out);
        break;
    default: // heartbeats, inverse offers and the states of operations
        break;
    }
}
