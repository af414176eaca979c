// SPDX-License-Identifier: Apache-2.0
//
// Roles for the dashboard, each with only its own resources; the page adds up the tree. Made in
// pieces (masterd/views/answers.h).

#include "api/rope.h"
#include "base/mem.h"
#include "dashboard/internal.h"
#include "masterd/views/answers.h"
#include "masterd/views/role_tree.h"
#include "model/value.h"

struct roles {
    const struct master *m;
    const struct principal *reader;
    struct role_tree *tree;
    struct dashboard_cost cost;
    struct rope out;
};

static void put_amounts(struct json_writer *w, const char *key, const struct role_amounts *amounts)
{
    static const char *const names[] = {"cpus", "mem", "disk", "gpus"};
    json_key(w, key);
    json_object_open(w);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        json_key_double(w, names[i], scalar_to_double(role_amounts_get(amounts, names[i])));
    json_object_close(w);
}

static void put_quota(struct json_writer *w, const Mesos__V1__Quota__QuotaConfig *config)
{
    json_key(w, "quota");
    json_object_open(w);
    json_key(w, "guarantees");
    json_object_open(w);
    for (size_t i = 0; i < config->n_guarantees; i++)
        json_key_double(w, config->guarantees[i]->key, config->guarantees[i]->value->value);
    json_object_close(w);
    json_key(w, "limits");
    json_object_open(w);
    for (size_t i = 0; i < config->n_limits; i++)
        json_key_double(w, config->limits[i]->key, config->limits[i]->value->value);
    json_object_close(w);
    json_object_close(w);
}

static void put_role(struct json_writer *w, const struct roles *roles, const struct role_node *role)
{
    json_object_open(w);
    json_key_string(w, "name", role->name);
    json_key_double(w, "weight", role->weight);
    json_key_double(w, "share", allocator_dominant_share(roles->m->allocator, role->name, NULL));
    json_key_u64(w, "frameworks", role->member_count);
    json_key_u64(w, "tasks", role->task_count);
    put_amounts(w, "used", &role->sums[ROLE_ALLOCATED]);
    put_amounts(w, "offered", &role->sums[ROLE_OFFERED]);
    put_amounts(w, "reserved", &role->sums[ROLE_RESERVED]);
    if (role->quota != NULL && principal_sees(roles->reader, ACTION_GET_QUOTA, role->name))
        put_quota(w, role->quota);
    json_object_close(w);
}

// ---- the answer ----

static void *begin_roles(struct master_server *server, const char *parameter)
{
    (void)parameter;
    struct roles *roles = mem_zalloc(sizeof(*roles));
    int64_t began = dashboard_cpu_ns();
    roles->m = server->core;
    roles->reader = master_answers_reader(server);
    roles->tree = role_tree_new(roles->m, ROLE_ALONE);
    roles->cost.spent = dashboard_cpu_ns() - began;
    return roles;
}

static void visit(void *made, enum master_record kind, void *record)
{
    struct roles *roles = made;
    dashboard_cost_begin(&roles->cost);
    role_tree_visit(roles->tree, kind, record);
    dashboard_cost_end(&roles->cost);
}

static struct http_blob *finish(void *made)
{
    struct roles *roles = made;
    int64_t began = dashboard_cpu_ns();
    if (rope_size(&roles->out) == 0)
        buf_puts(&roles->out.buf, "{\"roles\":[");
    const struct role_node *role;
    while ((role = role_tree_next(roles->tree)) != NULL) {
        if (!principal_sees(roles->reader, ACTION_VIEW_ROLE, role->name))
            continue;
        struct json_writer w = rope_put_begin(&roles->out);
        put_role(&w, roles, role);
        rope_put_end(&roles->out);
        if (env_piece_is_over())
            break;
    }
    roles->cost.spent += dashboard_cpu_ns() - began;
    if (role != NULL)
        return NULL;
    buf_printf(&roles->out.buf, "],\"took_us\":%lld}", (long long)roles->cost.spent / 1000);
    return rope_take(&roles->out);
}

static void free_roles(void *made)
{
    struct roles *roles = made;
    role_tree_free(roles->tree);
    rope_free(&roles->out);
    mem_free(roles);
}

static const struct answer_kind roles_kind = {
    .records = 1u << RECORD_AGENT | 1u << RECORD_FRAMEWORK,
    .begin = begin_roles,
    .visit = visit,
    .finish = finish,
    .visits_all = true,
    .free = free_roles,
};

void dashboard_roles(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (dashboard_begin(server, r))
        master_answers_respond(server, r, &roles_kind, "");
}
