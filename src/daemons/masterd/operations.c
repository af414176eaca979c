// SPDX-License-Identifier: Apache-2.0
//
// Operators' operations on agents' resources: the calls of the v1 API including GET_OPERATIONS, and
// /reserve, /unreserve, /create-volumes and /destroy-volumes.

#include <errno.h>
#include <string.h>

#include "api/understood.h"
#include "base/text.h"
#include "masterd/v1.h"
#include "wire/wire.h"

typedef Mesos__V1__Offer__Operation operation_t;
#define OPERATION(NAME) MESOS__V1__OFFER__OPERATION__TYPE__##NAME

// Creates an operation of that type. The caller fills in its body.
static operation_t *make_operation(struct arena *arena, Mesos__V1__Offer__Operation__Type type,
                                   ProtobufCMessage **ret_body)
{
    operation_t *operation = WIRE_NEW(arena, operation_t, mesos__v1__offer__operation);
    operation->has_type = true;
    operation->type = type;
    const char *type_name =
        wire_enum_name(&mesos__v1__offer__operation__type__descriptor, (int)type);
    const char *name = text_lower(arena_strdup(arena, type_name));
    const ProtobufCMessageDescriptor *descriptor =
        protobuf_c_message_descriptor_get_field_by_name(operation->base.descriptor, name)
            ->descriptor;
    ProtobufCMessage *body = arena_alloc(arena, descriptor->sizeof_message);
    protobuf_c_message_init(descriptor, body);
    *(ProtobufCMessage **)api_v1_member(&operation->base, name) = *ret_body = body;
    return operation;
}

// Passes the operation to the core, and responds with the result.
static void operate(struct master_server *server, struct http_request *r, const char *agent_id,
                    operation_t *operation)
{
    const char *text = NULL;
    // The core checks the ACLs after it has validated the operation.
    if (!api_pass(r, ACTION_ANY_PRINCIPAL))
        return;
    int status = master_operate(server->core, agent_id, operation, api_principal(r)->name, r,
                                env_now(server->env), &text);
    if (status == 403)
        api_forbid(r, ACTION_ANY_PRINCIPAL);
    else if (status != 0) // else the core responds when the agent has
        master_v1_answer(server, r, status, text);
    master_server_touch(server);
}

// ---- the v1 API ----

static int check_agent_id(const struct api_v1_request *q, struct error *err)
{
    return *(void **)api_v1_member(q->body, "agent_id") != NULL
               ? 0
               : error_set(err, -EINVAL,
                           "Expecting 'agent_id' to be present; only agent default resources are "
                           "supported right now");
}

// Each of these calls has the members of its operation, plus the agent's id.
static void call_operate(struct api_v1_request *q)
{
    static const struct {
        const char *call;
        Mesos__V1__Offer__Operation__Type type;
    } types[] = {
        {"RESERVE_RESOURCES", OPERATION(RESERVE)}, {"UNRESERVE_RESOURCES", OPERATION(UNRESERVE)},
        {"CREATE_VOLUMES", OPERATION(CREATE)},     {"DESTROY_VOLUMES", OPERATION(DESTROY)},
        {"GROW_VOLUME", OPERATION(GROW_VOLUME)},   {"SHRINK_VOLUME", OPERATION(SHRINK_VOLUME)},
    };
    size_t i = 0;
    while (strcmp(types[i].call, q->name) != 0)
        i++;
    ProtobufCMessage *body;
    operation_t *operation = make_operation(http_arena(q->http), types[i].type, &body);
    for (unsigned j = 0; j < body->descriptor->n_fields; j++)
        api_v1_copy_member(body, q->body, body->descriptor->fields[j].name);
    const Mesos__V1__AgentID *agent_id = *(Mesos__V1__AgentID **)api_v1_member(q->body, "agent_id");
    operate(q->ctx, q->http, agent_id->value, operation);
}

static void call_get_operations(struct api_v1_request *q)
{
    struct master_server *server = q->ctx;
    const struct master *m = server->core;
    struct arena *arena = http_arena(q->http);
    Mesos__V1__Operation **operations =
        arena_calloc(arena, m->operations.count + 1, sizeof(Mesos__V1__Operation *));
    size_t count = 0;
    MAP_FOREACH (&m->operations, entry) {
        operations[count] = master_operation_message(entry->value, arena);
        count += principal_sees_operation(api_principal(q->http), operations[count]);
    }
    ProtobufCMessage *body = api_v1_make_body(q);
    api_v1_set_list(body, "operations", operations, count);
    api_v1_respond(q, body);
}

// ---- the v0 endpoints ----

// `text` starts Mesos' message, which differs between the endpoints.
static bool read_list(struct http_request *r, const char *field, const char *text,
                      Mesos__V1__Resource ***ret_list, size_t *ret_count)
{
    const char *value = http_form(r, field);
    if (value == NULL) {
        http_respond_text(r, 400, "Missing '%s' query parameter in the request body", field);
        return false;
    }
    ProtobufCMessage **messages;
    struct error err;
    if (wire_json_decode_list(&mesos__v1__resource__descriptor, http_arena(r), value, strlen(value),
                              &messages, ret_count, &err) < 0) {
        http_respond_text(r, 400, "%s '%s' query parameter in the request body: %s", text, field,
                          err.text);
        return false;
    }
    *ret_list = (Mesos__V1__Resource **)messages;
    return api_check_members(r, &mesos__v1__resource__descriptor, value, strlen(value));
}

// The fields of the form are the lists of the operation's body; only `source` may be left out.
static void endpoint(struct master_server *server, struct http_request *r,
                     Mesos__V1__Offer__Operation__Type type, const char *text)
{
    if (!master_require_recovery(server, r) || !api_require_method(r, "POST"))
        return;
    const char *agent_id = http_form(r, "slaveId");
    if (agent_id == NULL) {
        http_respond_text(r, 400, "Missing 'slaveId' query parameter in the request body");
        return;
    }
    ProtobufCMessage *body;
    operation_t *operation = make_operation(http_arena(r), type, &body);
    for (unsigned i = 0; i < body->descriptor->n_fields; i++) {
        const char *field = body->descriptor->fields[i].name;
        Mesos__V1__Resource **list;
        size_t count;
        if (strcmp(field, "source") == 0 && http_form(r, field) == NULL)
            continue;
        if (!read_list(r, field, text, &list, &count))
            return;
        api_v1_set_list(body, field, list, count);
    }
    const char *names = "slaveId resources volumes source";
    bool adds = type == OPERATION(RESERVE) || type == OPERATION(CREATE);
    if (adds ? api_require_no_typo_in_form(r, names) : api_require_understood_form(r, names))
        operate(server, r, agent_id, operation);
}

static void reserve(void *ctx, struct http_request *r)
{
    endpoint(ctx, r, OPERATION(RESERVE), "Error parsing");
}

static void unreserve(void *ctx, struct http_request *r)
{
    endpoint(ctx, r, OPERATION(UNRESERVE), "Error in parsing");
}

static void create(void *ctx, struct http_request *r)
{
    endpoint(ctx, r, OPERATION(CREATE), "Error in parsing");
}

static void destroy(void *ctx, struct http_request *r)
{
    endpoint(ctx, r, OPERATION(DESTROY), "Error in parsing");
}

const struct api_route master_operations_routes[] = {
    {"/reserve", ACTION_RESERVE_RESOURCES, NULL, reserve,
     "Reserves resources of an agent for a role."},
    {"/unreserve", ACTION_UNRESERVE_RESOURCES, NULL, unreserve,
     "Takes reservations of an agent's resources back."},
    {"/create-volumes", ACTION_CREATE_VOLUME, NULL, create,
     "Makes persistent volumes of reserved disk."},
    {"/destroy-volumes", ACTION_DESTROY_VOLUME, NULL, destroy,
     "Destroys persistent volumes, and their data."},
    {0},
};

const struct api_v1_row master_operations_calls[] = {
    {"RESERVE_RESOURCES", ACTION_RESERVE_RESOURCES, call_operate, NULL, 0},
    {"UNRESERVE_RESOURCES", ACTION_UNRESERVE_RESOURCES, call_operate, NULL, 0},
    {"CREATE_VOLUMES", ACTION_CREATE_VOLUME, call_operate, NULL, 0},
    {"DESTROY_VOLUMES", ACTION_DESTROY_VOLUME, call_operate, NULL, 0},
    {"GROW_VOLUME", ACTION_RESIZE_VOLUME, call_operate, check_agent_id, 0},
    {"SHRINK_VOLUME", ACTION_RESIZE_VOLUME, call_operate, check_agent_id, 0},
    {"GET_OPERATIONS", ACTION_LOOK, call_get_operations, NULL, 0},
    {0},
};
