// SPDX-License-Identifier: Apache-2.0
//
// Agents for the dashboard: the table, and one agent with the frameworks that use it. Both include
// agents that are unreachable, or awaited after a failover. The table is made in pieces
// (masterd/views/answers.h).

#include <string.h>

#include "api/v0_json.h"
#include "base/check.h"
#include "base/codes.h"
#include "base/mem.h"
#include "dashboard/internal.h"
#include "master/labels.h"
#include "masterd/views/answers.h"
#include "masterd/views/sight.h"
#include "model/node_name.h"
#include "model/task_state.h"
#include "model/trouble_machine.h"

enum column { HOST, ID, STATE, TASKS, CPUS, MEM, DISK, GPUS, REGISTERED, CPUS_NOW, MEM_NOW, TOTAL };

static const struct dashboard_column columns[] = {
    [HOST] = {.name = "host"},
    [ID] = {.name = "id"},
    [STATE] = {.name = "state"},
    [TASKS] = {.name = "tasks", .is_number = true},
    [CPUS] = {.name = "cpus", .is_number = true}, // the share that is used
    [MEM] = {.name = "mem", .is_number = true},
    [DISK] = {.name = "disk", .is_number = true},
    [GPUS] = {.name = "gpus", .is_number = true},
    [REGISTERED] = {.name = "registered", .is_number = true},
    [CPUS_NOW] = {.name = "cpus_now", .is_number = true},
    [MEM_NOW] = {.name = "mem_now", .is_number = true},
    [TOTAL] = {.name = "total_cpus", .is_number = true},
    {.name = "total_mem", .is_number = true},
    {.name = "total_disk", .is_number = true},
    {.name = "total_gpus", .is_number = true},
    {0},
};

// An agent in any of its three states. The pointers for the other states are NULL.
struct any_agent {
    const struct master *master;
    const struct agent *here;
    const struct recovered_agent *awaited;
    const struct unreachable_agent *unreachable;
};

// ---- what there is to say ----

static const char *id_of(const struct any_agent *a)
{
    if (a->here != NULL)
        return a->here->id;
    return a->awaited != NULL ? a->awaited->id : a->unreachable->id;
}

static const char *name_of(const struct any_agent *a)
{
    if (a->here != NULL)
        return master_node_name(a->here);
    if (a->awaited != NULL)
        return node_name_of_agent(a->awaited->info);
    const char *name = master_unreachable_name(a->master, a->unreachable);
    return name != NULL ? name : "";
}

static const char *host_of(const struct any_agent *a)
{
    if (a->here != NULL)
        return a->here->info->hostname;
    if (a->awaited != NULL)
        return a->awaited->info->hostname;
    return a->unreachable->hostname != NULL ? a->unreachable->hostname : "";
}

static const char *deactivation_state(const struct master *m, const char *id)
{
    const struct deactivation *d = map_get(&m->deactivations, id);
    if (d == NULL || !d->now.is_deactivated)
        return NULL;
    if (!d->now.is_draining)
        return "deactivated";
    return d->now.state == MESOS__V1__DRAIN_STATE__DRAINED ? "drained" : "draining";
}

const char *dashboard_agent_state(const struct agent *a)
{
    const char *state = deactivation_state(a->master, a->id);
    if (state != NULL)
        return state;
    if (a->active)
        return "active";
    if (a->channel == NULL || a->obstacle == NULL) // the latter: it is silent, and presumed dead
        return "disconnected";
    bool is_full = a->obstacle_cause == CODE_DISK_FULL;
    return is_full ? "disk_full" : "blocked";
}

static const char *state_of(const struct any_agent *a)
{
    if (a->unreachable != NULL)
        return "unreachable";
    return a->awaited != NULL ? "awaited" : dashboard_agent_state(a->here);
}

static size_t count_tasks(const struct any_agent *a, const struct principal *who)
{
    size_t count = 0;
    const struct list *tasks = a->here != NULL          ? &a->here->tasks
                               : a->unreachable != NULL ? &a->unreachable->tasks
                                                        : NULL;
    if (tasks == NULL)
        return 0;
    LIST_FOREACH ((struct list *)(uintptr_t)tasks, const struct task, by_agent, t)
        count += !task_state_is_terminal(t->state) && master_sees(who, RECORD_TASK, t);
    return count;
}

double dashboard_agent_share(const struct agent *a, const char *name)
{
    int64_t total = a != NULL ? resources_scalar(a->total, name) : 0;
    return total > 0 ? (double)resources_scalar(a->used, name) / (double)total : -1;
}

// ---- the table ----

static bool is_found(const struct dashboard_table *table, const struct any_agent *a)
{
    unsigned found = dashboard_terms_in(table, name_of(a)) | dashboard_terms_in(table, host_of(a)) |
                     dashboard_terms_in(table, id_of(a)) | dashboard_terms_in(table, state_of(a));
    const Mesos__V1__AgentInfo *info = a->here != NULL      ? a->here->info
                                       : a->awaited != NULL ? a->awaited->info
                                                            : NULL;
    for (size_t i = 0; info != NULL && i < info->n_attributes; i++)
        if (info->attributes[i]->text != NULL)
            found |= dashboard_terms_in(table, info->attributes[i]->text->value);
    return dashboard_has_all(table, found);
}

static struct measured measured_of(const struct dashboard_table *table, const struct any_agent *a)
{
    return table->usage != NULL ? dashboard_measured_of_agent(table->usage, id_of(a))
                                : NOT_MEASURED;
}

static double number_key(const struct dashboard_table *table, const struct any_agent *a)
{
    unsigned column = table->page.query.column;
    if (column >= TOTAL) {
        const char *name = columns[column].name + strlen("total_");
        return a->here != NULL ? (double)resources_scalar(a->here->total, name) : -1;
    }
    switch (column) {
    case CPUS_NOW:
        return (double)measured_of(table, a).millicpus;
    case MEM_NOW:
        return (double)measured_of(table, a).mem_kib;
    case TASKS:
        return (double)count_tasks(a, table->reader);
    case REGISTERED:
        return a->here != NULL ? (double)a->here->registered : 0;
    default:
        return dashboard_agent_share(a->here, columns[column].name);
    }
}

static void put_agent_members(struct json_writer *w, const struct any_agent *a,
                              const struct principal *who)
{
    json_key_string(w, "id", id_of(a));
    json_key_string(w, "host", name_of(a));
    json_key_string(w, "hostname", host_of(a));
    json_key_string(w, "state", state_of(a));
    json_key_u64(w, "tasks", count_tasks(a, who));
    if (a->unreachable != NULL)
        json_key_double(w, "since", master_v0_seconds(a->unreachable->since_ns));
    if (a->unreachable != NULL && a->unreachable->pid != NULL)
        json_key_string(w, "pid", a->unreachable->pid);
    if (a->here == NULL)
        return;
    dashboard_put_resources(w, "total", a->here->total);
    dashboard_put_resources(w, "used", a->here->used);
    dashboard_put_resources(w, "offered", a->here->offered);
    json_key_double(w, "registered", master_v0_seconds(a->here->registered));
    json_key_double(w, "reregistered", master_v0_seconds(a->here->reregistered));
    json_key_string(w, "version", a->here->version);
    if (a->here->obstacle != NULL && a->here->channel != NULL)
        json_key_string(w, "obstacle", a->here->obstacle);
    if (a->here->is_mesos)
        json_key_string(w, "kind", "mesos");
}

static struct any_agent find_agent(const struct master *m, const char *id)
{
    return (struct any_agent){.master = m,
                              .here = map_get(&m->agents, id),
                              .awaited = map_get(&m->recovered, id),
                              .unreachable = map_get(&m->unreachable, id)};
}

// A row keeps the agent's id, since the agent may be gone when the row is written.
static void add_row(struct dashboard_table *table, const struct any_agent *a)
{
    table->total++;
    if (!is_found(table, a))
        return;
    enum column column = table->page.query.column;
    struct page_key key = {0};
    if (columns[column].is_number)
        key.number = number_key(table, a);
    else
        key.text = column == HOST ? name_of(a) : column == ID ? id_of(a) : state_of(a);
    dashboard_table_add(table, key, id_of(a), strlen(id_of(a)) + 1);
}

static void put_row(struct page *page, struct json_writer *w, const void *id, size_t size)
{
    (void)size;
    const struct dashboard_table *table = CONTAINER_OF(page, struct dashboard_table, page);
    struct any_agent a = find_agent(table->m, id);
    if (a.here == NULL && a.awaited == NULL && a.unreachable == NULL)
        return;
    json_object_open(w);
    put_agent_members(w, &a, table->reader);
    measured_put(w, measured_of(table, &a));
    json_object_close(w);
}

static void *begin_table(struct master_server *server, const char *parameter)
{
    static const struct page_kind kind = {sizeof(struct dashboard_table), dashboard_put_head,
                                          put_row, NULL};
    return dashboard_table_new(&kind, parameter, server, master_answers_reader(server));
}

static void visit_row(void *made, enum master_record kind, void *record)
{
    CHECK(record != NULL);
    struct dashboard_table *table = made;
    struct any_agent a = {.master = table->m};
    if (kind == RECORD_AGENT)
        a.here = record;
    else
        a.awaited = record;
    dashboard_cost_begin(&table->cost);
    add_row(table, &a);
    dashboard_cost_end(&table->cost);
}

// Unreachable agents are in no snapshot. They are few, so the first call adds them all.
static struct http_blob *finish_table(void *made)
{
    struct dashboard_table *table = made;
    if (table->page.writer.out == NULL)
        MAP_FOREACH (&table->m->unreachable, entry)
            add_row(table, &(struct any_agent){.master = table->m, .unreachable = entry->value});
    return page_finish(table);
}

static const struct answer_kind table_kind = {
    .records = 1u << RECORD_AGENT | 1u << RECORD_RECOVERED_AGENT,
    .begin = begin_table,
    .visit = visit_row,
    .finish = finish_table,
    .free_piece = page_free_piece,
    .free = page_free,
    .visits_all = true, // everybody may see agents; count_tasks applies the ACLs to their tasks
};

void dashboard_agents(void *ctx, struct http_request *r)
{
    struct page_query query;
    if (!dashboard_begin(ctx, r) || !dashboard_query_read(r, columns, &query))
        return;
    dashboard_query_measure(ctx, r, NULL, &query);
    master_answers_respond(ctx, r, &table_kind, page_parameter(http_arena(r), &query));
}

// ---- one agent ----

// A framework that uses the agent, with its tasks there by state.
struct user {
    const struct framework *framework;
    uint64_t counts[TASK_STATE_COUNT];
};

static void put_users(struct json_writer *w, const struct agent *a, const struct principal *who)
{
    struct map users = MAP_INIT;
    MAP_FOREACH (&a->uses, use) {
        const struct framework *f = ((const struct agent_use *)use->value)->framework;
        if (!master_sees(who, RECORD_FRAMEWORK, f))
            continue;
        struct user *user = mem_zalloc(sizeof(*user));
        user->framework = f;
        map_put(&users, use->key, user);
    }
    LIST_FOREACH ((struct list *)(uintptr_t)&a->tasks, const struct task, by_agent, t) {
        struct user *user = map_get(&users, t->framework->id);
        if (user != NULL && (unsigned)t->state < TASK_STATE_COUNT &&
            master_sees(who, RECORD_TASK, t))
            user->counts[t->state]++;
    }
    json_key(w, "frameworks");
    json_array_open(w);
    MAP_FOREACH (&users, entry) {
        struct user *user = entry->value;
        const struct agent_use *use = map_get(&a->uses, entry->key);
        json_object_open(w);
        json_key_string(w, "id", user->framework->id);
        json_key_string(w, "name", user->framework->info->name);
        json_key_string(w, "user", user->framework->info->user);
        dashboard_put_resources(w, "used", use->used);
        dashboard_put_states(w, "states", user->counts);
        json_object_close(w);
        mem_free(user);
    }
    json_array_close(w);
    map_free(&users);
}

static void put_executors(struct json_writer *w, const struct agent *a, const struct principal *who)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    json_key(w, "executors");
    json_array_open(w);
    LIST_FOREACH ((struct list *)(uintptr_t)&a->executors, const struct executor, by_agent, e) {
        if (!master_sees(who, RECORD_EXECUTOR, e))
            continue;
        arena_reset(arena);
        const Mesos__V1__ExecutorInfo *info = master_v0_executor(arena, e);
        json_object_open(w);
        json_key_string(w, "id", e->id);
        json_key_string(w, "name", info->name);
        json_key_string(w, "framework_id", e->framework->id);
        json_key_string(w, "framework", e->framework->info->name);
        dashboard_put_resources(w, "used", e->resources);
        json_object_close(w);
    }
    json_array_close(w);
}

void dashboard_agent(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    const struct master *m = server->core;
    if (!dashboard_begin(server, r))
        return;
    int64_t began = dashboard_cpu_ns();
    const char *id = http_query(r, "id");
    if (id == NULL || id[0] == '\0') {
        http_respond_text(r, 400, "Missing query parameter: /dashboard/agent?id=ID");
        return;
    }
    struct any_agent a = find_agent(m, id);
    if (a.here == NULL && a.awaited == NULL && a.unreachable == NULL) {
        http_respond_text(r, 404,
                          map_has(&m->gone, id) ? "The agent with ID %s was marked gone"
                                                : "No agent with ID %s is known to the master",
                          id);
        return;
    }
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    const struct principal *who = api_principal(r);
    put_agent_members(&w, &a, who);
    if (a.here != NULL) {
        json_key(&w, "info"); // as /slaves has it
        json_object_open(&w);
        struct v0_texts *texts = v0_texts_new();
        struct agent_sight sight = {0};
        master_v0_put_agent_members(&w, texts, master_agent_sight(&sight, who, a.here), false);
        master_agent_sight_end(&sight);
        v0_texts_free(texts);
        json_object_close(&w);
        put_users(&w, a.here, who);
        put_executors(&w, a.here, who);
    }
    json_key_i64(&w, "took_us", (dashboard_cpu_ns() - began) / 1000);
    json_object_close(&w);
    api_respond_json(r, &out);
}
