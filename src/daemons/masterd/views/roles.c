// SPDX-License-Identifier: Apache-2.0
//
// GET /roles and the call GET_ROLES: every role in use, with its ancestors, and what its subtree
// holds. They are made in pieces (answers.h). The metrics of quotas are here too.

#include <string.h>

#include "api/rope.h"
#include "base/mem.h"
#include "masterd/v1.h"
#include "masterd/views/answers.h"
#include "masterd/views/role_tree.h"
#include "masterd/views/sight.h"
#include "model/value.h"
#include "wire/wire.h"

struct roles_answer {
    const struct master *master;
    const struct principal *reader;
    struct role_tree *tree;
    struct arena *arena;    // of one role's sums
    bool is_call;           // GET_ROLES, not /roles
    enum content_type type; // of the call
    struct rope out;
};

// `parameter`: the name of the call's content type, or "" for /roles.
static void *begin_roles(struct master_server *server, const char *parameter)
{
    struct roles_answer *answer = mem_zalloc(sizeof(*answer));
    answer->master = server->core;
    answer->reader = master_answers_reader(server);
    answer->tree = role_tree_new(server->core, ROLE_SUBTREES);
    answer->arena = arena_new(0, 0);
    answer->is_call = parameter[0] != '\0';
    answer->type = strcmp(parameter, content_type_name(CONTENT_PROTOBUF)) == 0 ? CONTENT_PROTOBUF
                                                                               : CONTENT_JSON;
    return answer;
}

static void visit_roles(void *made, enum master_record kind, void *record)
{
    role_tree_visit(((struct roles_answer *)made)->tree, kind, record);
}

// ---- /roles ----

static void put_amounts(struct json_writer *w, const char *key, const struct role_amounts *amounts)
{
    json_key(w, key);
    json_object_open(w);
    for (uint32_t i = 0; i < amounts->count; i++)
        json_key_double(w, amounts->list[i].name, scalar_to_double(amounts->list[i].amount));
    json_object_close(w);
}

static void put_quota(struct json_writer *w, struct arena *arena, const struct role_node *role)
{
    const Mesos__V1__Quota__QuotaConfig *quota = role->quota;
    json_key(w, "quota");
    json_object_open(w);
    json_key_string(w, "role", role->name);
    json_key(w, "guarantee");
    json_object_open(w);
    for (size_t i = 0; quota != NULL && i < quota->n_guarantees; i++)
        json_key_double(w, quota->guarantees[i]->key, quota->guarantees[i]->value->value);
    json_object_close(w);
    json_key(w, "limit");
    json_object_open(w);
    for (size_t i = 0; quota != NULL && i < quota->n_limits; i++)
        json_key_double(w, quota->limits[i]->key, quota->limits[i]->value->value);
    json_object_close(w);
    // Reservations count as consumed. Their allocated part must not count twice.
    struct role_amounts consumed = {0};
    role_amounts_add(&consumed, arena, &role->sums[ROLE_ALLOCATED], 1);
    role_amounts_add(&consumed, arena, &role->sums[ROLE_RESERVED], 1);
    role_amounts_add(&consumed, arena, &role->sums[ROLE_RESERVED_ALLOCATED], -1);
    put_amounts(w, "consumed", &consumed);
    json_object_close(w);
}

static void put_role(struct json_writer *w, const struct roles_answer *answer,
                     const struct role_node *role)
{
    struct arena *arena = answer->arena;
    json_object_open(w);
    json_key_string(w, "name", role->name);
    json_key_double(w, "weight", role->weight);
    put_quota(w, arena, role);
    struct role_amounts held = {0};
    role_amounts_add(&held, arena, &role->sums[ROLE_ALLOCATED], 1);
    role_amounts_add(&held, arena, &role->sums[ROLE_OFFERED], 1);
    put_amounts(w, "resources", &held);
    put_amounts(w, "allocated", &role->sums[ROLE_ALLOCATED]);
    put_amounts(w, "offered", &role->sums[ROLE_OFFERED]);
    put_amounts(w, "reserved", &role->sums[ROLE_RESERVED]);
    json_key(w, "frameworks");
    json_array_open(w);
    for (const struct role_member *m = role->members; m != NULL; m = m->next)
        if (master_sees_framework_id(answer->master, answer->reader, m->framework_id))
            json_string(w, m->framework_id);
    json_array_close(w);
    json_object_close(w);
}

// ---- GET_ROLES ----

// Sums what the role and its descendants hold or are offered. Mesos shows only these four
// resources.
static void put_sums(struct arena *arena, Mesos__V1__Role *role, const struct role_node *node)
{
    static const char *const names[] = {"cpus", "disk", "gpus", "mem"};
    role->resources = arena_calloc(arena, ARRAY_COUNT(names), sizeof(*role->resources));
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        int64_t amount = role_amounts_get(&node->sums[ROLE_ALLOCATED], names[i]) +
                         role_amounts_get(&node->sums[ROLE_OFFERED], names[i]);
        if (amount == 0)
            continue;
        Mesos__V1__Resource *resource = WIRE_NEW(arena, Mesos__V1__Resource, mesos__v1__resource);
        resource->name = (char *)(uintptr_t)names[i];
        resource->type = MESOS__V1__VALUE__TYPE__SCALAR;
        resource->scalar = WIRE_NEW(arena, Mesos__V1__Value__Scalar, mesos__v1__value__scalar);
        resource->scalar->value = scalar_to_double(amount);
        role->resources[role->n_resources++] = resource;
    }
}

static Mesos__V1__Role *make_role(const struct roles_answer *answer, const struct role_node *node)
{
    struct arena *arena = answer->arena;
    Mesos__V1__Role *role = WIRE_NEW(arena, Mesos__V1__Role, mesos__v1__role);
    role->name = (char *)(uintptr_t)node->name;
    role->weight = node->weight;
    role->frameworks = arena_calloc(arena, node->member_count + 1, sizeof(*role->frameworks));
    for (const struct role_member *m = node->members; m != NULL; m = m->next) {
        if (!master_sees_framework_id(answer->master, answer->reader, m->framework_id))
            continue;
        Mesos__V1__FrameworkID *id =
            WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
        id->value = (char *)(uintptr_t)m->framework_id;
        role->frameworks[role->n_frameworks++] = id;
    }
    put_sums(arena, role, node);
    return role;
}

// ---- both ----

static struct http_blob *take_roles(struct roles_answer *answer)
{
    if (!answer->is_call) {
        rope_wrap(&answer->out, "{\"roles\":[", "]}");
        return rope_take(&answer->out);
    }
    if (answer->type == CONTENT_JSON && answer->out.count > 0) // Mesos leaves an empty list out
        rope_wrap(&answer->out, "\"roles\":[", "]");
    return master_v1_put_response(&answer->out, answer->type, "get_roles",
                                  MESOS__V1__MASTER__RESPONSE__TYPE__GET_ROLES);
}

static struct http_blob *finish_roles(void *made)
{
    enum { FIELD = 1 }; // GetRoles.roles
    struct roles_answer *answer = made;
    for (size_t i = 0; i < ROLES_IN_PIECE; i++) {
        const struct role_node *role = role_tree_next(answer->tree);
        if (role == NULL)
            return take_roles(answer);
        if (!principal_sees(answer->reader, ACTION_VIEW_ROLE, role->name))
            continue;
        arena_reset(answer->arena);
        if (answer->is_call) {
            rope_put_message(&answer->out, answer->type, FIELD, &make_role(answer, role)->base);
        } else {
            struct json_writer w = rope_put_begin(&answer->out);
            put_role(&w, answer, role);
            rope_put_end(&answer->out);
        }
    }
    return NULL;
}

static void free_roles(void *made)
{
    struct roles_answer *answer = made;
    role_tree_free(answer->tree);
    arena_free(answer->arena);
    rope_free(&answer->out);
    mem_free(answer);
}

static const struct answer_kind roles_kind = {
    .records = 1u << RECORD_AGENT | 1u << RECORD_FRAMEWORK,
    .begin = begin_roles,
    .visit = visit_roles,
    .finish = finish_roles,
    .visits_all = true,
    .free = free_roles,
};

static void roles_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (master_require_leader(server, r))
        master_answers_respond(server, r, &roles_kind, "");
}

const struct api_route master_roles_routes[] = {
    {"/roles", ACTION_LOOK, NULL, roles_endpoint, "Roles with their weights and what they hold."},
    {0},
};

static void call_get_roles(struct api_v1_request *q)
{
    master_answers_respond_as(q->ctx, q->http, &roles_kind, content_type_name(q->type),
                              content_type_name(q->type));
}

const struct api_v1_row master_roles_calls[] = {
    {"GET_ROLES", ACTION_LOOK, call_get_roles, NULL, 0},
    {0},
};

// ---- metrics ----

static void put_metric(struct api_metric_sink *sink, const char *role, const char *resource,
                       const char *what, double value)
{
    AUTO_FREE char *name =
        mem_printf("allocator/mesos/quota/roles/%s/resources/%s/%s", role, resource, what);
    api_metric(sink, name, value);
}

void master_role_put_metrics(const struct role_node *role, struct api_metric_sink *sink)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct role_amounts held = {0}, consumed = {0};
    role_amounts_add(&held, arena, &role->sums[ROLE_ALLOCATED], 1);
    role_amounts_add(&held, arena, &role->sums[ROLE_OFFERED], 1);
    role_amounts_add(&consumed, arena, &held, 1);
    role_amounts_add(&consumed, arena, &role->sums[ROLE_RESERVED], 1);
    role_amounts_add(&consumed, arena, &role->sums[ROLE_RESERVED_ALLOCATED], -1);
    role_amounts_add(&consumed, arena, &role->sums[ROLE_RESERVED_OFFERED], -1);
    const Mesos__V1__Quota__QuotaConfig *quota = role->quota;
    for (size_t i = 0; i < quota->n_guarantees; i++) {
        const char *name = quota->guarantees[i]->key;
        put_metric(sink, role->name, name, "guarantee", quota->guarantees[i]->value->value);
        put_metric(sink, role->name, name, "offered_or_allocated",
                   scalar_to_double(role_amounts_get(&held, name)));
    }
    for (size_t i = 0; i < quota->n_limits; i++) {
        const char *name = quota->limits[i]->key;
        put_metric(sink, role->name, name, "limit", quota->limits[i]->value->value);
        put_metric(sink, role->name, name, "offered_or_allocated",
                   scalar_to_double(role_amounts_get(&held, name)));
    }
    for (uint32_t i = 0; i < consumed.count; i++)
        put_metric(sink, role->name, consumed.list[i].name, "consumed",
                   scalar_to_double(consumed.list[i].amount));
}
