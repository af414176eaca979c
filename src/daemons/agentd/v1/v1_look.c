// SPDX-License-Identifier: Apache-2.0
//
// The GET_... calls of the agent's operator API: the agent, what runs on it, and the resource use.
// Each shows only what the caller may see. Responses point into the core's objects, and are encoded
// at once.

#include <string.h>

#include "agentd/v1/v1.h"
#include "api/sight.h"
#include "base/text.h"
#include "model/secrets.h"
#include "wire/wire.h"

// Makes room for one more pointer. An array's capacity is its count, rounded up to a power of two.
static void *grow(struct arena *arena, void *items, size_t count)
{
    if ((count & (count - 1)) != 0)
        return items;
    void *grown = arena_calloc(arena, count > 0 ? 2 * count : 1, sizeof(void *));
    return count > 0 ? memcpy(grown, items, count * sizeof(void *)) : grown;
}

// Appends to a repeated field of a message, in the request's arena.
#define APPEND(q, message, field, item)                                                            \
    do {                                                                                           \
        (message)->field = grow(http_arena((q)->http), (message)->field, (message)->n_##field);    \
        (message)->field[(message)->n_##field++] = (item);                                         \
    } while (0)

// Writes the message as JSON, empty lists included, as Mesos does for GET_FRAMEWORKS,
// GET_EXECUTORS, GET_TASKS and GET_STATE. Every field must be a list of messages, or a message of
// this kind.
static void put_lists(struct json_writer *w, const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *descriptor = message->descriptor;
    json_object_open(w);
    for (unsigned i = 0; i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
        const void *value = (const char *)message + field->offset;
        json_key(w, field->name);
        if (field->label != PROTOBUF_C_LABEL_REPEATED) {
            put_lists(w, *(ProtobufCMessage *const *)value);
            continue;
        }
        ProtobufCMessage *const *items = *(ProtobufCMessage *const *const *)value;
        size_t count = *(const size_t *)((const char *)message + field->quantifier_offset);
        json_array_open(w);
        for (size_t j = 0; j < count; j++)
            wire_json_put(w, items[j]);
        json_array_close(w);
    }
    json_object_close(w);
}

static void respond_lists(struct api_v1_request *q, ProtobufCMessage *body)
{
    if (q->type == CONTENT_PROTOBUF) {
        api_v1_respond(q, body);
        return;
    }
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key_string(&w, "type", q->name);
    json_key(&w, text_lower(arena_strdup(http_arena(q->http), q->name)));
    put_lists(&w, body);
    json_object_close(&w);
    http_respond_buf(q->http, 200, CONTENT_JSON_NAME, &text, NULL, 0);
}

// ---- the agent ----

static Mesos__V1__AgentInfo *make_info(const struct principal *who, struct arena *arena,
                                       const Mesos__V1__AgentInfo *whole)
{
    Mesos__V1__AgentInfo *info = arena_dup(arena, whole, sizeof(*whole));
    if (who->acls == NULL)
        return info;
    wire_unpin(&info->base);
    info->n_resources = 0;
    info->resources = arena_calloc(arena, whole->n_resources, sizeof(*info->resources));
    for (size_t i = 0; i < whole->n_resources; i++)
        if (principal_sees_resource(who, whole->resources[i]))
            info->resources[info->n_resources++] = whole->resources[i];
    return info;
}

static void get_agent(struct api_v1_request *q)
{
    struct agent_daemon *d = q->ctx;
    Mesos__V1__Agent__Response__GetAgent *body = (void *)api_v1_make_body(q);
    body->agent_info = make_info(api_principal(q->http), http_arena(q->http), d->agent->info);
    body->drain_config = d->agent->drain;
    if (d->agent->drain != NULL) {
        body->estimated_drain_start_time =
            WIRE_NEW(http_arena(q->http), Mesos__V1__TimeInfo, mesos__v1__time_info);
        body->estimated_drain_start_time->nanoseconds =
            (int64_t)(d->agent->drain_start_time * (double)NS_PER_S);
    }
    api_v1_respond(q, &body->base);
}

static void get_resource_providers(struct api_v1_request *q)
{
    api_v1_respond(q, api_v1_make_body(q)); // there are none
}

// ---- frameworks, executors and tasks ----

static void add_tasks(struct api_v1_request *q, const struct list *tasks, Mesos__V1__Task ***items,
                      size_t *count)
{
    struct arena *arena = http_arena(q->http);
    LIST_FOREACH (tasks, struct agent_task, link, task) {
        if (agent_sees_task(api_principal(q->http), task)) {
            *items = grow(arena, *items, *count);
            Mesos__V1__Task *message = agent_task_message(task, arena);
            if (!agent_sees_secrets(api_principal(q->http), task))
                message = api_task_without_secrets(message, arena);
            (*items)[(*count)++] = message;
        }
    }
}

static void add_executor(struct api_v1_request *q, Mesos__V1__Agent__Response__GetState *state,
                         const struct agent_executor *executor, bool is_completed)
{
    Mesos__V1__Agent__Response__GetTasks *tasks = state->get_tasks;
    if (tasks != NULL) {
        add_tasks(q, &executor->queued, &tasks->queued_tasks, &tasks->n_queued_tasks);
        add_tasks(q, &executor->launched, &tasks->launched_tasks, &tasks->n_launched_tasks);
        add_tasks(q, &executor->terminated, &tasks->terminated_tasks, &tasks->n_terminated_tasks);
        add_tasks(q, &executor->completed, &tasks->completed_tasks, &tasks->n_completed_tasks);
    }
    if (state->get_executors == NULL || !agent_sees_executor(api_principal(q->http), executor))
        return;
    Mesos__V1__Agent__Response__GetExecutors__Executor *one =
        WIRE_NEW(http_arena(q->http), Mesos__V1__Agent__Response__GetExecutors__Executor,
                 mesos__v1__agent__response__get_executors__executor);
    one->executor_info = SECRETS_HIDE(executor->info, http_arena(q->http));
    if (is_completed)
        APPEND(q, state->get_executors, completed_executors, one);
    else
        APPEND(q, state->get_executors, executors, one);
}

static void add_framework(struct api_v1_request *q, Mesos__V1__Agent__Response__GetState *state,
                          const struct agent_framework *framework, bool is_completed)
{
    if (!agent_sees_framework(api_principal(q->http), framework))
        return;
    MAP_FOREACH (&framework->executors, entry) {
        add_executor(q, state, entry->value, false);
    }
    LIST_FOREACH (&framework->completed_executors, struct agent_executor, link, executor) {
        add_executor(q, state, executor, true);
    }
    if (state->get_frameworks == NULL)
        return;
    Mesos__V1__Agent__Response__GetFrameworks__Framework *one =
        WIRE_NEW(http_arena(q->http), Mesos__V1__Agent__Response__GetFrameworks__Framework,
                 mesos__v1__agent__response__get_frameworks__framework);
    one->framework_info =
        api_framework_seen(api_principal(q->http), framework->info, http_arena(q->http));
    if (is_completed)
        APPEND(q, state->get_frameworks, completed_frameworks, one);
    else
        APPEND(q, state->get_frameworks, frameworks, one);
}

// Fills in those parts of `state` that are not NULL, and responds with `body`: the whole, or its
// part.
static void respond_state(struct api_v1_request *q, Mesos__V1__Agent__Response__GetState *state,
                          ProtobufCMessage *body)
{
    const struct agent_daemon *d = q->ctx;
    MAP_FOREACH (&d->agent->frameworks, entry) {
        add_framework(q, state, entry->value, false);
    }
    LIST_FOREACH (&d->agent->completed_frameworks, struct agent_framework, link, framework) {
        add_framework(q, state, framework, true);
    }
    respond_lists(q, body);
}

static void get_frameworks(struct api_v1_request *q)
{
    void *body = api_v1_make_body(q);
    respond_state(q, &(Mesos__V1__Agent__Response__GetState){.get_frameworks = body}, body);
}

static void get_executors(struct api_v1_request *q)
{
    void *body = api_v1_make_body(q);
    respond_state(q, &(Mesos__V1__Agent__Response__GetState){.get_executors = body}, body);
}

static void get_tasks(struct api_v1_request *q)
{
    void *body = api_v1_make_body(q);
    respond_state(q, &(Mesos__V1__Agent__Response__GetState){.get_tasks = body}, body);
}

static void get_state(struct api_v1_request *q)
{
    struct arena *arena = http_arena(q->http);
    Mesos__V1__Agent__Response__GetState *body = (void *)api_v1_make_body(q);
    body->get_tasks = WIRE_NEW(arena, Mesos__V1__Agent__Response__GetTasks,
                               mesos__v1__agent__response__get_tasks);
    body->get_executors = WIRE_NEW(arena, Mesos__V1__Agent__Response__GetExecutors,
                                   mesos__v1__agent__response__get_executors);
    body->get_frameworks = WIRE_NEW(arena, Mesos__V1__Agent__Response__GetFrameworks,
                                    mesos__v1__agent__response__get_frameworks);
    respond_state(q, body, &body->base);
}

// ---- containers ----

// `executor` is NULL for a standalone container.
static void add_container(struct api_v1_request *q, Mesos__V1__Agent__Response__GetContainers *body,
                          const char *id, const struct agent_executor *executor)
{
    const struct agent_daemon *d = q->ctx;
    struct arena *arena = http_arena(q->http);
    Mesos__V1__Agent__Response__GetContainers__Container *one =
        WIRE_NEW(arena, Mesos__V1__Agent__Response__GetContainers__Container,
                 mesos__v1__agent__response__get_containers__container);
    if (executor != NULL) {
        one->framework_id = executor->framework->info->id;
        one->executor_id = executor->info->executor_id;
        one->executor_name =
            arena_strdup(arena, agent_executor_name_seen(api_principal(q->http), executor));
    }
    one->container_id = agent_v1_id_message(id, arena);
    one->container_status =
        agent_container_status(d, id, containerizer_pid(d->containerizer, id), arena);
    // A container that shares its parent's limits has no statistics of its own.
    if (containerizer_owns_limits(d->containerizer, id) &&
        containerizer_usage(d->containerizer, id, arena, &one->resource_statistics, NULL) < 0) {
        one->resource_statistics = NULL;
    }
    APPEND(q, body, containers, one);
}

static void answer_containers(void *ctx, struct http_request *)
{
    struct api_v1_request *q = ctx;
    struct agent_daemon *d = q->ctx;
    const Mesos__V1__Agent__Call__GetContainers *call = (const void *)q->body;
    bool nested = call != NULL && call->has_show_nested && call->show_nested;
    bool standalone = call != NULL && call->has_show_standalone && call->show_standalone;
    Mesos__V1__Agent__Response__GetContainers *body = (void *)api_v1_make_body(q);
    const char *const *ids;
    size_t count = containerizer_list(d->containerizer, http_arena(q->http), &ids);
    for (size_t i = 0; i < count; i++) {
        // The executor that the outermost container belongs to, if any.
        const struct agent_executor *executor =
            map_get_n(&d->agent->containers, ids[i], strcspn(ids[i], "."));
        bool is_nested = strchr(ids[i], '.') != NULL;
        bool is_alone = containerizer_is_standalone(d->containerizer, ids[i]);
        bool is_known = executor != NULL || is_alone || is_nested;
        if (is_known && (nested || !is_nested) && (standalone || !is_alone) &&
            agent_sees_container(api_principal(q->http), executor))
            add_container(q, body, ids[i], executor);
    }
    api_v1_respond(q, &body->base);
}

static void get_containers(struct api_v1_request *q)
{
    agent_containers_measure(q->ctx, q->http, answer_containers,
                             arena_dup(http_arena(q->http), q, sizeof(*q)));
}

static void get_operations(struct api_v1_request *q)
{
    struct agent_daemon *d = q->ctx;
    Mesos__V1__Agent__Response__GetOperations *body = (void *)api_v1_make_body(q);
    MAP_FOREACH (&d->agent->operations, entry) {
        Mesos__V1__Operation *operation =
            agent_operation_message(entry->value, http_arena(q->http));
        if (principal_sees_operation(api_principal(q->http), operation))
            APPEND(q, body, operations, operation);
    }
    api_v1_respond(q, &body->base);
}

const struct api_v1_row agent_v1_look_rows[] = {
    {"GET_AGENT", ACTION_ANY_PRINCIPAL, get_agent, NULL, 0},
    {"GET_CONTAINERS", ACTION_LOOK, get_containers, NULL, API_V1_BODY_OPTIONAL},
    {"GET_EXECUTORS", ACTION_LOOK, get_executors, NULL, 0},
    {"GET_FRAMEWORKS", ACTION_LOOK, get_frameworks, NULL, 0},
    {"GET_OPERATIONS", ACTION_LOOK, get_operations, NULL, 0},
    {"GET_RESOURCE_PROVIDERS", ACTION_LOOK, get_resource_providers, NULL, 0},
    {"GET_STATE", ACTION_LOOK, get_state, NULL, 0},
    {"GET_TASKS", ACTION_LOOK, get_tasks, NULL, 0},
    {0},
};
