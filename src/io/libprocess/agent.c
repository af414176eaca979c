// SPDX-License-Identifier: Apache-2.0

#include "libprocess/agent.h"

#include <errno.h>
#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/timer.h"
#include "model/resources.h"
#include "proto/old_agent.pb-c.h"
#include "wire/wire.h"

#define TO_MASTER(name) MESETA__LINK__TO_MASTER__TYPE__##name
#define TO_AGENT(name) MESETA__LINK__TO_AGENT__TYPE__##name
#define CAPABILITY(name) MESOS__V1__AGENT_INFO__CAPABILITY__TYPE__##name
#define NEW_BODY(arena, Type, name)                                                                \
    WIRE_NEW(arena, Meseta__Link__ToMaster__##Type, meseta__link__to_master__##name)

enum { RESOURCES_MAX = 5000 }; // the master refuses more, and parsing takes quadratic time

// ---- from agents ----

struct reading {
    struct arena *arena;
    const char *pid;
    struct libprocess_report report;
};

static Meseta__Link__ToMaster *begin(struct reading *r, Meseta__Link__ToMaster__Type type)
{
    r->report.message = WIRE_NEW(r->arena, Meseta__Link__ToMaster, meseta__link__to_master);
    r->report.message->type = type;
    return r->report.message;
}

void libprocess_upgrade_agent_info(Mesos__V1__AgentInfo *info, struct arena *arena)
{
    AUTO_RESOURCES struct resources *parsed = NULL;
    info->has_checkpoint = false;
    if (info->n_resources <= RESOURCES_MAX &&
        resources_from_proto(info->resources, info->n_resources, &parsed, NULL) == 0)
        info->n_resources =
            resources_to_proto(parsed, arena, RESOURCES_NEW_FORM, true, &info->resources);
}

// Without these, an agent needs other messages for operations, or resources in an older form.
static void check_capabilities(struct reading *r, const Meseta__Link__AgentDescription *d)
{
    static const Mesos__V1__AgentInfo__Capability__Type needed[] = {
        CAPABILITY(RESOURCE_PROVIDER),
        CAPABILITY(RESERVATION_REFINEMENT),
        CAPABILITY(HIERARCHICAL_ROLE),
        CAPABILITY(MULTI_ROLE),
    };
    for (size_t i = 0; i < ARRAY_COUNT(needed) && r->report.refusal == NULL; i++) {
        size_t k = 0;
        while (k < d->n_capabilities && d->capabilities[k]->type != needed[i])
            k++;
        if (k == d->n_capabilities)
            r->report.refusal = arena_printf(
                r->arena,
                "it is Apache Mesos '%.40s' without the capability %s. Upgrade it to 1.6 or later, "
                "or add that to its --agent_features",
                d->version,
                wire_enum_name(&mesos__v1__agent_info__capability__type__descriptor,
                               (int)needed[i]));
    }
}

static Meseta__Link__AgentDescription *describe(struct reading *r, Mesos__V1__AgentInfo *info,
                                                char *version,
                                                Mesos__V1__AgentInfo__Capability **capabilities,
                                                size_t count, const Mesos__V1__UUID *uuid)
{
    Meseta__Link__AgentDescription *d =
        WIRE_NEW(r->arena, Meseta__Link__AgentDescription, meseta__link__agent_description);
    libprocess_upgrade_agent_info(info, r->arena);
    d->info = info;
    d->version = version != NULL ? version : arena_strdup(r->arena, "");
    d->pid = arena_strdup(r->arena, r->pid);
    d->capabilities = capabilities;
    d->n_capabilities = count;
    check_capabilities(r, d);
    r->report.info = info;
    r->report.agent_id = info->id != NULL ? info->id->value : NULL;
    if (uuid != NULL && uuid->value.len == UUID_SIZE)
        memcpy(r->report.version, uuid->value.data, UUID_SIZE);
    return d;
}

static void read_register(struct reading *r, const void *message)
{
    const Mesos__Internal__RegisterSlaveMessage *m = message;
    Meseta__Link__ToMaster__Register *body = NEW_BODY(r->arena, Register, register);
    body->agent = describe(r, m->slave, m->version, m->agent_capabilities, m->n_agent_capabilities,
                           m->resource_version_uuid);
    body->checkpointed_resources = m->checkpointed_resources;
    body->n_checkpointed_resources = m->n_checkpointed_resources;
    begin(r, TO_MASTER(REGISTER))->register_ = body;
}

// Finds the framework of a task or executor. NULL, with a refusal, if the agent can't be served
// with it.
static Meseta__Link__FrameworkOnAgent *find_owner(struct reading *r, const struct map *by_id,
                                                  const Mesos__V1__FrameworkID *id,
                                                  const char *what,
                                                  Mesos__V1__Resource *const *resources,
                                                  size_t count)
{
    Meseta__Link__FrameworkOnAgent *owner = id != NULL ? map_get(by_id, id->value) : NULL;
    const char *why = owner == NULL ? "belongs to none of its frameworks" : NULL;
    for (size_t i = 0; i < count; i++)
        if (resources[i]->provider_id != NULL)
            why = "uses a resource provider, and this master has none";
    if (why != NULL && r->report.refusal == NULL)
        r->report.refusal = arena_printf(r->arena, "its task or executor '%.255s' %s", what, why);
    return why == NULL ? owner : NULL;
}

// Makes room for one more pointer in a list that has grown only this way.
static void *grow(struct arena *arena, void *list, size_t count)
{
    if ((count & (count - 1)) != 0)
        return list;
    void *larger = arena_calloc(arena, count > 0 ? 2 * count : 1, sizeof(void *));
    return count > 0 ? memcpy(larger, list, count * sizeof(void *)) : larger;
}

static void sort_by_framework(struct reading *r, const Mesos__Internal__ReregisterSlaveMessage *m,
                              Meseta__Link__ToMaster__Reregister *body)
{
    struct map by_id = MAP_INIT;
    body->frameworks = arena_calloc(r->arena, m->n_frameworks + 1, sizeof(*body->frameworks));
    for (size_t i = 0; i < m->n_frameworks; i++) {
        Mesos__V1__FrameworkInfo *info = m->frameworks[i];
        if (info->id == NULL || map_has(&by_id, info->id->value))
            continue;
        Meseta__Link__FrameworkOnAgent *f =
            WIRE_NEW(r->arena, Meseta__Link__FrameworkOnAgent, meseta__link__framework_on_agent);
        f->info = info;
        body->frameworks[body->n_frameworks++] = f;
        map_put(&by_id, info->id->value, f);
    }
    for (size_t i = 0; i < m->n_executor_infos; i++) {
        Mesos__V1__ExecutorInfo *e = m->executor_infos[i];
        Meseta__Link__FrameworkOnAgent *f = find_owner(
            r, &by_id, e->framework_id, e->executor_id->value, e->resources, e->n_resources);
        if (f == NULL)
            continue;
        f->executors = grow(r->arena, f->executors, f->n_executors);
        f->executors[f->n_executors++] = e;
    }
    for (size_t i = 0; i < m->n_tasks; i++) {
        Mesos__V1__Task *t = m->tasks[i];
        Meseta__Link__FrameworkOnAgent *f =
            find_owner(r, &by_id, t->framework_id, t->task_id->value, t->resources, t->n_resources);
        if (f == NULL)
            continue;
        f->tasks = grow(r->arena, f->tasks, f->n_tasks);
        f->tasks[f->n_tasks++] = t;
    }
    map_free(&by_id);
}

static void read_reregister(struct reading *r, const void *message)
{
    const Mesos__Internal__ReregisterSlaveMessage *m = message;
    Meseta__Link__ToMaster__Reregister *body = NEW_BODY(r->arena, Reregister, reregister);
    body->agent = describe(r, m->slave, m->version, m->agent_capabilities, m->n_agent_capabilities,
                           m->resource_version_uuid);
    body->checkpointed_resources = m->checkpointed_resources;
    body->n_checkpointed_resources = m->n_checkpointed_resources;
    sort_by_framework(r, m, body);
    begin(r, TO_MASTER(REREGISTER))->reregister = body;
}

static void read_update(struct reading *r, const void *message)
{
    const Mesos__Internal__UpdateSlaveMessage *m = message;
    r->report.is_update = true;
    r->report.agent_id = m->slave_id->value;
    if (m->operations != NULL) {
        r->report.operations = m->operations->operations;
        r->report.operation_count = m->operations->n_operations;
    }
    for (size_t i = 0; m->resource_providers != NULL && i < m->resource_providers->n_providers; i++)
        r->report.has_providers |= m->resource_providers->providers[i]->n_total_resources > 0;
    if (m->has_update_oversubscribed_resources && !m->update_oversubscribed_resources)
        return;
    Meseta__Link__ToMaster__UpdateAgent *body = NEW_BODY(r->arena, UpdateAgent, update_agent);
    body->has_is_oversubscribed = body->is_oversubscribed = true;
    body->oversubscribed = m->oversubscribed_resources;
    body->n_oversubscribed = m->n_oversubscribed_resources;
    begin(r, TO_MASTER(UPDATE_AGENT))->update_agent = body;
}

static void read_unregister(struct reading *r, const void *message)
{
    const Mesos__Internal__UnregisterSlaveMessage *m = message;
    r->report.agent_id = m->slave_id->value;
    begin(r, TO_MASTER(UNREGISTER));
}

static void read_pong(struct reading *r, const void *message)
{
    (void)message;
    begin(r, TO_MASTER(PONG));
}

// Frameworks get what the status lacks from the update around it, as in Mesos.
static void read_status(struct reading *r, const void *message)
{
    const Mesos__Internal__StatusUpdate *update =
        ((const Mesos__Internal__StatusUpdateMessage *)message)->update;
    Mesos__V1__TaskStatus *status = update->status;
    if (update->executor_id != NULL)
        status->executor_id = update->executor_id;
    status->has_timestamp = true;
    status->timestamp = update->timestamp;
    status->has_uuid = update->has_uuid && update->uuid.len > 0;
    status->uuid = update->uuid;
    Meseta__Link__ToMaster__StatusUpdate *body = NEW_BODY(r->arena, StatusUpdate, status_update);
    body->framework_id = update->framework_id;
    body->status = status;
    body->has_latest_state = update->has_latest_state;
    body->latest_state = update->latest_state;
    r->report.agent_id = update->slave_id != NULL ? update->slave_id->value : NULL;
    begin(r, TO_MASTER(STATUS_UPDATE))->status_update = body;
}

static void read_operation_status(struct reading *r, const void *message)
{
    const Mesos__Internal__UpdateOperationStatusMessage *m = message;
    Meseta__Link__ToMaster__OperationStatus *body =
        NEW_BODY(r->arena, OperationStatus, operation_status);
    if (m->operation_uuid != NULL)
        body->operation_uuid = m->operation_uuid->value;
    body->status = m->status;
    begin(r, TO_MASTER(OPERATION_STATUS))->operation_status = body;
}

static void read_exited(struct reading *r, const void *message)
{
    const Mesos__Internal__ExitedExecutorMessage *m = message;
    Meseta__Link__ToMaster__ExecutorExited *body =
        NEW_BODY(r->arena, ExecutorExited, executor_exited);
    body->framework_id = m->framework_id;
    body->executor_id = m->executor_id;
    body->status = m->status;
    r->report.agent_id = m->slave_id->value;
    begin(r, TO_MASTER(EXECUTOR_EXITED))->executor_exited = body;
}

static void read_executor_message(struct reading *r, const void *message)
{
    const Mesos__Internal__ExecutorToFrameworkMessage *m = message;
    Meseta__Link__ToMaster__ExecutorMessage *body =
        NEW_BODY(r->arena, ExecutorMessage, executor_message);
    body->framework_id = m->framework_id;
    body->executor_id = m->executor_id;
    body->data = m->data;
    r->report.agent_id = m->slave_id->value;
    begin(r, TO_MASTER(EXECUTOR_MESSAGE))->executor_message = body;
}

static const struct {
    const ProtobufCMessageDescriptor *descriptor;
    void (*read)(struct reading *r, const void *message);
} reports[] = {
    {&mesos__internal__status_update_message__descriptor, read_status},
    {&mesos__internal__pong_slave_message__descriptor, read_pong},
    {&mesos__internal__register_slave_message__descriptor, read_register},
    {&mesos__internal__reregister_slave_message__descriptor, read_reregister},
    {&mesos__internal__update_slave_message__descriptor, read_update},
    {&mesos__internal__unregister_slave_message__descriptor, read_unregister},
    {&mesos__internal__update_operation_status_message__descriptor, read_operation_status},
    {&mesos__internal__exited_executor_message__descriptor, read_exited},
    {&mesos__internal__executor_to_framework_message__descriptor, read_executor_message},
};

int libprocess_read_report(const char *name, const char *pid, struct arena *arena, const void *data,
                           size_t size, struct libprocess_report *ret_report, struct error *err)
{
    for (size_t i = 0; i < ARRAY_COUNT(reports); i++) {
        if (strcmp(name, reports[i].descriptor->name) != 0)
            continue;
        // Mesos does not check UTF-8. An update with a bad byte must pass, or its task hangs.
        ProtobufCMessage *message;
        int r = wire_decode_own(reports[i].descriptor, arena, data, size, NULL, &message, err);
        if (r < 0)
            return r;
        struct reading reading = {.arena = arena, .pid = pid};
        reports[i].read(&reading, message);
        *ret_report = reading.report;
        return 0;
    }
    return error_set(err, -ENOENT, "No agent sends '%.100s'", name);
}

// ---- to agents ----

struct writing {
    struct arena *arena;
    const struct libprocess_agent *agent;
    Mesos__V1__AgentID *id;
};

#define NEW_MESSAGE(w, Type, name)                                                                 \
    WIRE_NEW((w)->arena, Mesos__Internal__##Type, mesos__internal__##name)
#define LIST_OF(w, item) arena_dup((w)->arena, &(void *){item}, sizeof(void *))

// With this as a scheduler's address, the agent sends executors' messages through the master.
static char no_pid[] = "@0.0.0.0:0";

static Mesos__V1__UUID *make_uuid(const struct writing *w, ProtobufCBinaryData bytes)
{
    Mesos__V1__UUID *uuid = WIRE_NEW(w->arena, Mesos__V1__UUID, mesos__v1__uuid);
    uuid->value = bytes;
    return uuid;
}

static Mesos__Internal__ResourceVersionUUID *make_version(const struct writing *w)
{
    Mesos__Internal__ResourceVersionUUID *version =
        NEW_MESSAGE(w, ResourceVersionUUID, resource_version_uuid);
    uint8_t *bytes = arena_dup(w->arena, w->agent->version, UUID_SIZE);
    version->uuid = make_uuid(w, (ProtobufCBinaryData){.len = UUID_SIZE, .data = bytes});
    return version;
}

// The agent cuts the time down to whole seconds, so it is rounded up.
static Mesos__Internal__MasterSlaveConnection *make_connection(const struct writing *w)
{
    Mesos__Internal__MasterSlaveConnection *connection =
        NEW_MESSAGE(w, MasterSlaveConnection, master_slave_connection);
    int64_t seconds = (w->agent->ping_timeout_total_ns - 1) / NS_PER_S + 1;
    connection->has_total_ping_timeout_seconds = true;
    connection->total_ping_timeout_seconds = (double)seconds;
    return connection;
}

static void *make_registered(const struct writing *w)
{
    Mesos__Internal__SlaveRegisteredMessage *m =
        NEW_MESSAGE(w, SlaveRegisteredMessage, slave_registered_message);
    m->slave_id = w->id;
    m->connection = make_connection(w);
    return m;
}

static Mesos__Internal__SlaveReregisteredMessage *make_reregistered(const struct writing *w)
{
    Mesos__Internal__SlaveReregisteredMessage *m =
        NEW_MESSAGE(w, SlaveReregisteredMessage, slave_reregistered_message);
    m->slave_id = w->id;
    m->connection = make_connection(w);
    return m;
}

// The question is part of the answer to a reregistration, which an agent also takes a second time.
// Of the framework, the agent reads only whether it is partition-aware.
static void *make_reconcile(const struct writing *w, const Meseta__Link__ToAgent__Reconcile *body)
{
    Mesos__Internal__ReconcileTasksMessage *question =
        NEW_MESSAGE(w, ReconcileTasksMessage, reconcile_tasks_message);
    question->framework_id = body->framework_id;
    question->n_statuses = body->n_task_ids;
    question->statuses = arena_calloc(w->arena, body->n_task_ids + 1, sizeof(*question->statuses));
    for (size_t i = 0; i < body->n_task_ids; i++) {
        question->statuses[i] = WIRE_NEW(w->arena, Mesos__V1__TaskStatus, mesos__v1__task_status);
        question->statuses[i]->task_id = body->task_ids[i];
        question->statuses[i]->state = MESOS__V1__TASK_STATE__TASK_STAGING;
    }
    if (body->partition_aware) {
        Mesos__V1__FrameworkInfo__Capability *aware = WIRE_NEW(
            w->arena, Mesos__V1__FrameworkInfo__Capability, mesos__v1__framework_info__capability);
        aware->has_type = true;
        aware->type = MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__PARTITION_AWARE;
        question->framework =
            WIRE_NEW(w->arena, Mesos__V1__FrameworkInfo, mesos__v1__framework_info);
        question->framework->user = question->framework->name = arena_strdup(w->arena, "");
        question->framework->n_capabilities = 1;
        question->framework->capabilities = LIST_OF(w, aware);
    }
    Mesos__Internal__SlaveReregisteredMessage *m = make_reregistered(w);
    m->n_reconciliations = 1;
    m->reconciliations = LIST_OF(w, question);
    return m;
}

// The agent aborts at a resource without a role. The core has filled the roles in, but a pinned
// task would be encoded as the framework sent it.
static Mesos__V1__TaskInfo *copy_unpinned(const struct writing *w, const Mesos__V1__TaskInfo *task)
{
    Mesos__V1__TaskInfo *copy = arena_dup(w->arena, task, sizeof(*task));
    wire_unpin(&copy->base);
    return copy;
}

static void *make_run_task(const struct writing *w, const Meseta__Link__ToAgent__RunTask *body)
{
    Mesos__Internal__RunTaskMessage *m = NEW_MESSAGE(w, RunTaskMessage, run_task_message);
    m->framework = body->framework_info;
    m->pid = no_pid;
    m->task = copy_unpinned(w, body->task);
    m->n_resource_version_uuids = 1;
    m->resource_version_uuids = LIST_OF(w, make_version(w));
    m->has_launch_executor = true;
    m->launch_executor = body->launch_executor || body->task->executor == NULL;
    return m;
}

static void *make_run_group(const struct writing *w,
                            const Meseta__Link__ToAgent__RunTaskGroup *body)
{
    Mesos__Internal__RunTaskGroupMessage *m =
        NEW_MESSAGE(w, RunTaskGroupMessage, run_task_group_message);
    Mesos__V1__TaskGroupInfo *group =
        WIRE_NEW(w->arena, Mesos__V1__TaskGroupInfo, mesos__v1__task_group_info);
    group->n_tasks = body->task_group->n_tasks;
    group->tasks = arena_calloc(w->arena, group->n_tasks + 1, sizeof(*group->tasks));
    for (size_t i = 0; i < group->n_tasks; i++) {
        group->tasks[i] = copy_unpinned(w, body->task_group->tasks[i]);
        group->tasks[i]->executor = body->executor_info;
    }
    m->framework = body->framework_info;
    m->executor = body->executor_info;
    m->task_group = group;
    m->n_resource_version_uuids = 1;
    m->resource_version_uuids = LIST_OF(w, make_version(w));
    m->has_launch_executor = true;
    m->launch_executor = body->launch_executor;
    return m;
}

static void *make_kill(const struct writing *w, const Meseta__Link__ToAgent__KillTask *body)
{
    Mesos__Internal__KillTaskMessage *m = NEW_MESSAGE(w, KillTaskMessage, kill_task_message);
    m->framework_id = body->framework_id;
    m->task_id = body->task_id;
    m->kill_policy = body->kill_policy;
    return m;
}

static void *make_acknowledge(const struct writing *w,
                              const Meseta__Link__ToAgent__Acknowledge *body)
{
    Mesos__Internal__StatusUpdateAcknowledgementMessage *m =
        NEW_MESSAGE(w, StatusUpdateAcknowledgementMessage, status_update_acknowledgement_message);
    m->slave_id = w->id;
    m->framework_id = body->framework_id;
    m->task_id = body->task_id;
    m->uuid = body->uuid;
    return m;
}

static void *make_shutdown_framework(const struct writing *w, Mesos__V1__FrameworkID *id)
{
    Mesos__Internal__ShutdownFrameworkMessage *m =
        NEW_MESSAGE(w, ShutdownFrameworkMessage, shutdown_framework_message);
    m->framework_id = id;
    return m;
}

static void *make_shutdown_executor(const struct writing *w,
                                    const Meseta__Link__ToAgent__ShutdownExecutor *body)
{
    Mesos__Internal__ShutdownExecutorMessage *m =
        NEW_MESSAGE(w, ShutdownExecutorMessage, shutdown_executor_message);
    m->framework_id = body->framework_id;
    m->executor_id = body->executor_id;
    return m;
}

static void *make_framework_message(const struct writing *w,
                                    const Meseta__Link__ToAgent__FrameworkMessage *body)
{
    Mesos__Internal__FrameworkToExecutorMessage *m =
        NEW_MESSAGE(w, FrameworkToExecutorMessage, framework_to_executor_message);
    m->slave_id = w->id;
    m->framework_id = body->framework_id;
    m->executor_id = body->executor_id;
    m->data = body->data;
    return m;
}

static void *make_update_framework(const struct writing *w, Mesos__V1__FrameworkInfo *info)
{
    Mesos__Internal__UpdateFrameworkMessage *m =
        NEW_MESSAGE(w, UpdateFrameworkMessage, update_framework_message);
    m->framework_id = info->id;
    m->pid = no_pid;
    m->framework_info = info;
    return m;
}

static void *make_apply(const struct writing *w, const Meseta__Link__ToAgent__ApplyOperation *body)
{
    Mesos__Internal__ApplyOperationMessage *m =
        NEW_MESSAGE(w, ApplyOperationMessage, apply_operation_message);
    m->framework_id = body->framework_id;
    m->operation_info = body->info;
    m->operation_uuid = make_uuid(w, body->uuid);
    m->resource_version_uuid = make_version(w);
    return m;
}

static void *make_acknowledge_operation(const struct writing *w,
                                        const Meseta__Link__ToAgent__AcknowledgeOperation *body)
{
    Mesos__Internal__AcknowledgeOperationStatusMessage *m =
        NEW_MESSAGE(w, AcknowledgeOperationStatusMessage, acknowledge_operation_status_message);
    m->status_uuid = make_uuid(w, body->status_uuid);
    m->operation_uuid = make_uuid(w, body->operation_uuid);
    return m;
}

static void *make_reconcile_operations(const struct writing *w,
                                       const Meseta__Link__ToAgent__ReconcileOperations *body)
{
    Mesos__Internal__ReconcileOperationsMessage *m =
        NEW_MESSAGE(w, ReconcileOperationsMessage, reconcile_operations_message);
    m->n_operations = body->n_uuids;
    m->operations = arena_calloc(w->arena, body->n_uuids + 1, sizeof(*m->operations));
    for (size_t i = 0; i < body->n_uuids; i++) {
        m->operations[i] = NEW_MESSAGE(w, ReconcileOperationsMessage__Operation,
                                       reconcile_operations_message__operation);
        m->operations[i]->operation_uuid = make_uuid(w, body->uuids[i]);
    }
    return m;
}

static void *make_drain(const struct writing *w, Mesos__V1__DrainConfig *config)
{
    Mesos__Internal__DrainSlaveMessage *m = NEW_MESSAGE(w, DrainSlaveMessage, drain_slave_message);
    m->config = config;
    return m;
}

static void *make_shutdown(const struct writing *w, char *text)
{
    Mesos__Internal__ShutdownMessage *m = NEW_MESSAGE(w, ShutdownMessage, shutdown_message);
    m->message = text;
    return m;
}

static const ProtobufCMessage *translate(const struct writing *w, const Meseta__Link__ToAgent *m)
{
    switch (m->type) {
    case TO_AGENT(REGISTERED):
        return make_registered(w);
    case TO_AGENT(REREGISTERED):
        return &make_reregistered(w)->base;
    case TO_AGENT(RECONCILE):
        return make_reconcile(w, m->reconcile);
    case TO_AGENT(RUN_TASK):
        return make_run_task(w, m->run_task);
    case TO_AGENT(RUN_TASK_GROUP):
        return make_run_group(w, m->run_task_group);
    case TO_AGENT(KILL_TASK):
        return make_kill(w, m->kill_task);
    case TO_AGENT(ACKNOWLEDGE):
        return make_acknowledge(w, m->acknowledge);
    case TO_AGENT(SHUTDOWN_FRAMEWORK):
        return make_shutdown_framework(w, m->shutdown_framework->framework_id);
    case TO_AGENT(SHUTDOWN_EXECUTOR):
        return make_shutdown_executor(w, m->shutdown_executor);
    case TO_AGENT(FRAMEWORK_MESSAGE):
        return make_framework_message(w, m->framework_message);
    case TO_AGENT(UPDATE_FRAMEWORK):
        return make_update_framework(w, m->update_framework->framework_info);
    case TO_AGENT(APPLY_OPERATION):
        return make_apply(w, m->apply_operation);
    case TO_AGENT(ACKNOWLEDGE_OPERATION):
        return make_acknowledge_operation(w, m->acknowledge_operation);
    case TO_AGENT(RECONCILE_OPERATIONS):
        return make_reconcile_operations(w, m->reconcile_operations);
    case TO_AGENT(DRAIN_AGENT):
        return make_drain(w, m->drain_agent->config);
    case TO_AGENT(SHUTDOWN):
        return make_shutdown(w, m->shutdown->message);
    default:
        return NULL;
    }
}

void libprocess_put_order(const struct libprocess_agent *agent,
                          const Meseta__Link__ToAgent *message, struct buf *out)
{
    if (message->type == TO_AGENT(PING)) {
        libprocess_put_ping(&agent->route, true, out);
        return;
    }
    AUTO_ARENA struct arena *arena = arena_new(1024, 0);
    Mesos__V1__AgentID id = MESOS__V1__AGENT_ID__INIT;
    id.value = (char *)(uintptr_t)agent->id;
    const struct writing w = {.arena = arena, .agent = agent, .id = &id};
    const ProtobufCMessage *translated = translate(&w, message);
    if (translated != NULL)
        libprocess_put(&agent->route, translated, out);
}

void libprocess_put_ping(const struct libprocess_route *route, bool is_connected, struct buf *out)
{
    Mesos__Internal__PingSlaveMessage ping = MESOS__INTERNAL__PING_SLAVE_MESSAGE__INIT;
    ping.connected = is_connected;
    libprocess_put(route, &ping.base, out);
}
