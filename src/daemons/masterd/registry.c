// SPDX-License-Identifier: Apache-2.0
//
// GET /registrar(1)/registry: the registry's content, in the shape of Mesos' Registry message. It
// is taken from the core's durable state. Agents are written in pieces (answers.h), the rest at
// once.
//
// GET /registry/backup: a file that can replace registry.db.

#include "api/rope.h"
#include "base/mem.h"
#include "masterd/access/secure.h"
#include "masterd/views/answers.h"
#include "masterd/views/v0.h"
#include "proto/registry.pb-c.h"
#include "wire/wire.h"

static void put_message(struct json_writer *w, const char *key, const ProtobufCMessage *message)
{
    json_key(w, key);
    wire_json_put(w, message);
}

// The members that unreachable and gone agents share.
static void put_id_and_time(struct json_writer *w, const char *id, int64_t wall_ns)
{
    json_key(w, "id");
    json_object_open(w);
    json_key_string(w, "value", id);
    json_object_close(w);
    json_key(w, "timestamp");
    json_object_open(w);
    json_key_i64(w, "nanoseconds", wall_ns);
    json_object_close(w);
}

static void put_deactivation(struct json_writer *w, const struct master *m, const char *id)
{
    AUTO_ARENA struct arena *arena = arena_new(512, 0);
    const struct deactivation *d = map_get(&m->deactivations, id);
    const Mesos__V1__DrainInfo *drain = d != NULL ? master_deactivation_drain_info(d, arena) : NULL;
    if (drain != NULL)
        put_message(w, "drain_info", &drain->base);
    json_key_bool(w, "deactivated", d != NULL && d->now.is_deactivated);
}

// {"<key>": {"slaves": [...]}}
static void open_agents(struct json_writer *w, const char *key, const char *inner)
{
    json_key(w, key);
    json_object_open(w);
    json_key(w, inner);
    json_array_open(w);
}

static void close_agents(struct json_writer *w)
{
    json_array_close(w);
    json_object_close(w);
}

static void put_lost_agents(struct json_writer *w, const struct master *m)
{
    open_agents(w, "unreachable", "slaves");
    MAP_FOREACH (&m->unreachable, entry) {
        const struct unreachable_agent *u = entry->value;
        json_object_open(w);
        put_id_and_time(w, u->id, u->since_ns);
        put_deactivation(w, m, u->id);
        json_object_close(w);
    }
    close_agents(w);
    open_agents(w, "gone", "slaves");
    MAP_FOREACH (&m->gone, entry) {
        json_object_open(w);
        put_id_and_time(w, entry->key, *(const int64_t *)entry->value);
        json_object_close(w);
    }
    close_agents(w);
}

static void put_maintenance(struct json_writer *w, const struct maintenance *maintenance)
{
    open_agents(w, "machines", "machines");
    MAP_FOREACH (&maintenance->machines, entry) {
        const struct machine *machine = entry->value;
        Mesos__V1__MachineInfo info = MESOS__V1__MACHINE_INFO__INIT;
        info.id = machine->id;
        info.has_mode = true;
        info.mode = machine->is_down ? MESOS__V1__MACHINE_INFO__MODE__DOWN
                                     : MESOS__V1__MACHINE_INFO__MODE__DRAINING;
        info.unavailability = machine->unavailability;
        json_object_open(w);
        put_message(w, "info", &info.base);
        json_object_close(w);
    }
    close_agents(w);
    json_key(w, "schedules");
    json_array_open(w);
    if (maintenance->schedule->n_windows > 0)
        wire_json_put(w, &maintenance->schedule->base);
    json_array_close(w);
}

static void put_roles(struct json_writer *w, const struct master *m)
{
    json_key(w, "weights");
    json_array_open(w);
    MAP_FOREACH (&m->weights, entry) {
        json_object_open(w);
        json_key(w, "info");
        json_object_open(w);
        json_key_string(w, "role", entry->key);
        json_key_double(w, "weight", *(const double *)entry->value);
        json_object_close(w);
        json_object_close(w);
    }
    json_array_close(w);
    json_key(w, "quota_configs");
    json_array_open(w);
    MAP_FOREACH (&m->quotas, entry)
        wire_json_put(w, &((const struct quota *)entry->value)->config->base);
    json_array_close(w);
}

static void put_capabilities(struct json_writer *w, const struct master *m)
{
    const struct {
        const char *name;
        bool is_needed;
    } capabilities[] = {{"AGENT_DRAINING", m->deactivations.count > 0},
                        {"QUOTA_V2", m->quotas.count > 0}};
    json_key(w, "minimum_capabilities");
    json_array_open(w);
    for (size_t i = 0; i < ARRAY_COUNT(capabilities); i++) {
        if (!capabilities[i].is_needed)
            continue;
        json_object_open(w);
        json_key_string(w, "capability", capabilities[i].name);
        json_object_close(w);
    }
    json_array_close(w);
}

// ---- the answer ----

struct registry {
    const struct master *m;
    struct rope agents, recovered;
    struct rope rest; // members behind those lists
};

static void *begin_registry(struct master_server *server, const char *parameter)
{
    (void)parameter;
    struct registry *registry = mem_zalloc(sizeof(*registry));
    const struct master *m = registry->m = server->core;
    struct json_writer w = rope_put_begin(&registry->rest);
    put_lost_agents(&w, m);
    put_maintenance(&w, m->maintenance);
    put_roles(&w, m);
    put_capabilities(&w, m);
    return registry;
}

static void visit_agent(void *made, enum master_record kind, void *record)
{
    struct registry *registry = made;
    bool is_here = kind == RECORD_AGENT;
    struct rope *list = is_here ? &registry->agents : &registry->recovered;
    const Mesos__V1__AgentInfo *info =
        is_here ? ((const struct agent *)record)->info : ((struct recovered_agent *)record)->info;
    struct json_writer w = rope_put_begin(list);
    json_object_open(&w);
    put_message(&w, "info", &info->base);
    put_deactivation(&w, registry->m, info->id->value);
    json_object_close(&w);
    rope_put_end(list);
}

static struct http_blob *finish_registry(void *made)
{
    struct registry *registry = made;
    AUTO_ROPE struct rope out = {0};
    struct json_writer w = rope_put_begin(&out);
    json_object_open(&w);
    json_key(&w, "master");
    json_object_open(&w);
    put_message(&w, "info", &registry->m->info->base);
    json_object_close(&w);
    open_agents(&w, "slaves", "slaves");
    bool has_both = rope_size(&registry->agents) > 0 && rope_size(&registry->recovered) > 0;
    rope_join(&out, &registry->agents);
    buf_puts(&out.buf, has_both ? "," : "");
    rope_join(&out, &registry->recovered);
    buf_puts(&out.buf, "]},");
    rope_join(&out, &registry->rest);
    buf_puts(&out.buf, "}");
    return rope_take(&out);
}

static void free_registry(void *made)
{
    struct registry *registry = made;
    rope_free(&registry->agents);
    rope_free(&registry->recovered);
    rope_free(&registry->rest);
    mem_free(registry);
}

static const struct answer_kind registry_kind = {
    .records = 1u << RECORD_AGENT | 1u << RECORD_RECOVERED_AGENT,
    .begin = begin_registry,
    .visit = visit_agent,
    .finish = finish_registry,
    .visits_all = true,
    .free = free_registry,
};

static void registry_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (master_require_recovery(server, r) && master_require_admin(r))
        master_answers_respond(server, r, &registry_kind, "");
}

// ---- the backup, and the calls of a group ----

static void count_backup(void *ctx, struct http_blob *blob)
{
    master_answers_count(ctx, blob);
}

static void touch(void *ctx)
{
    master_server_touch(ctx);
}

void master_registry_add_members(struct master_server *server)
{
    server->members = api_members_new(&(struct api_members_options){.env = server->env,
                                                                    .router = server->router,
                                                                    .replica = server->replica,
                                                                    .flag = "--masters",
                                                                    .file_name = "registry.db",
                                                                    .touch = touch,
                                                                    .on_backup = count_backup,
                                                                    .ctx = server});
    api_router_set_check(server->router, api_members_admit, server->members);
}

static void backup_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_recovery(server, r) || !api_require_method(r, "GET"))
        return;
    if (!master_require_admin(r))
        return; // it holds the authority's key
    if (!master_answers_have_room(server)) {
        http_respond_text(r, 503,
                          "Too many large answers wait to be read (--max_answers_size): ask again "
                          "in a minute");
        return;
    }
    api_members_send_backup(server->members, r);
}

const struct api_route master_registry_routes[] = {
    {"/registry/backup", ACTION_VIEW_ROLE, NULL, backup_endpoint,
     "The registry as a file, to be kept as a backup."},
    {"/members/backup", ACTION_VIEW_ROLE, NULL, backup_endpoint, "The same."},
    {"/registrar(1)/registry", ACTION_VIEW_ROLE, NULL, registry_endpoint,
     "What the registry holds."},
    {0},
};
