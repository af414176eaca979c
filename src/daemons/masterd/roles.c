// SPDX-License-Identifier: Apache-2.0
//
// GET /roles: every role that somebody uses, with its ancestors, and what its subtree holds; made
// in pieces (answers.h). And the metrics of quotas.

#include "api/rope.h"
#include "base/mem.h"
#include "masterd/answers.h"
#include "masterd/role_tree.h"
#include "masterd/sight.h"
#include "model/value.h"

// ---- /roles ----

struct roles_answer {
    const struct master *master;
    const struct principal *reader;
    struct role_tree *tree;
    struct arena *arena; // of one role's sums
    struct rope out;
};

static void *begin_roles(struct master_server *server, const char *parameter)
{
    (void)parameter;
    struct roles_answer *answer = mem_zalloc(sizeof(*answer));
    answer->master = server->core;
    answer->reader = master_answers_reader(server);
    answer->tree = role_tree_new(server->core, ROLE_SUBTREES);
    answer->arena = arena_new(0, 0);
    buf_puts(&answer->out.buf, "{\"roles\":[");
    return answer;
}

static void visit_roles(void *made, enum master_record kind, void *record)
{
    role_tree_visit(((struct roles_answer *)made)->tree, kind, record);
}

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
    // What is reserved counts, and was counted already where it is held.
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

static struct http_blob *finish_roles(void *made)
{
    struct roles_answer *answer = made;
    for (size_t i = 0; i < ROLES_IN_PIECE; i++) {
        const struct role_node *role = role_tree_next(answer->tree);
        if (role == NULL) {
            buf_puts(&answer->out.buf, "]}");
            return rope_take(&answer->out);
        }
        if (!principal_sees(answer->reader, ACTION_VIEW_ROLE, role->name))
            continue;
        struct json_writer w = rope_put_begin(&answer->out);
        arena_reset(answer->arena);
        put_role(&w, answer, role);
        rope_put_end(&answer->out);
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
        master_answers_respond(server, r, &roles_kind, "", CONTENT_JSON);
}

const struct api_route master_roles_routes[] = {
    {"/roles", ACTION_LOOK, NULL, roles_endpoint, "Roles with their weights and what they hold."},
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
