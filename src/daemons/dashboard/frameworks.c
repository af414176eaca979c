// SPDX-License-Identifier: Apache-2.0
//
// Frameworks for the dashboard: the table, running and completed ones together, and one framework.

#include <string.h>

#include "api/v0_json.h"
#include "base/mem.h"
#include "dashboard/internal.h"
#include "masterd/sight.h"
#include "model/framework.h"
#include "model/task_state.h"
#include "wire/wire.h"

enum column { NAME, ID, STATE, ROLES, TASKS, CPUS, MEM, DISK, GPUS, SHARE, REGISTERED, ENDED };

static const struct dashboard_column columns[] = {
    [NAME] = {.name = "name", .is_text = true},
    [ID] = {.name = "id", .is_text = true},
    [STATE] = {.name = "state", .is_text = true},
    [ROLES] = {.name = "roles", .is_text = true},
    [TASKS] = {.name = "tasks", .descends = true},
    [CPUS] = {.name = "cpus", .descends = true},
    [MEM] = {.name = "mem", .descends = true},
    [DISK] = {.name = "disk", .descends = true},
    [GPUS] = {.name = "gpus", .descends = true},
    [SHARE] = {.name = "share", .descends = true},
    [REGISTERED] = {.name = "registered", .descends = true},
    [ENDED] = {.name = "ended", .descends = true},
};

static const char *state_of(const struct framework *f)
{
    if (f->completed)
        return "completed";
    if (f->recovered)
        return "recovered";
    if (f->subscriber == NULL)
        return "disconnected";
    return f->active ? "active" : "inactive";
}

// The largest of its shares in its roles.
static double share_of(const struct framework *f)
{
    double share = 0;
    for (size_t i = 0; i < f->role_count && !f->completed; i++) {
        double one = allocator_dominant_share(f->master->allocator, f->roles[i], f->id);
        share = one > share ? one : share;
    }
    return share;
}

static bool is_found(const struct dashboard_query *q, const struct framework *f)
{
    unsigned found = dashboard_terms_in(q, f->info->name) | dashboard_terms_in(q, f->id) |
                     dashboard_terms_in(q, f->info->user) |
                     dashboard_terms_in(q, f->info->principal) | dashboard_terms_in(q, state_of(f));
    for (size_t i = 0; i < f->role_count; i++)
        found |= dashboard_terms_in(q, f->roles[i]);
    return dashboard_has_all(q, found);
}

static void add(struct dashboard_rows *rows, const struct dashboard_query *q,
                const struct framework *f)
{
    if (!is_found(q, f))
        return;
    double number;
    switch ((enum column)q->column) {
    case NAME:
        dashboard_rows_add_text(rows, f, f->info->name);
        return;
    case ID:
        dashboard_rows_add_text(rows, f, f->id);
        return;
    case STATE:
        dashboard_rows_add_text(rows, f, state_of(f));
        return;
    case ROLES:
        dashboard_rows_add_text(rows, f, f->role_count > 0 ? f->roles[0] : "");
        return;
    case TASKS:
        number = (double)f->tasks.count;
        break;
    case SHARE:
        number = share_of(f);
        break;
    case REGISTERED:
        number = (double)f->registered;
        break;
    case ENDED:
        number = (double)f->unregistered;
        break;
    default:
        number = (double)resources_scalar(f->used, columns[q->column].name);
        break;
    }
    dashboard_rows_add_number(rows, f, number);
}

static void put_roles(struct json_writer *w, const struct framework *f)
{
    json_key(w, "roles");
    json_array_open(w);
    for (size_t i = 0; i < f->role_count; i++)
        json_string(w, f->roles[i]);
    json_array_close(w);
}

static void put_states(struct json_writer *w, const struct framework *f)
{
    json_key(w, "states");
    json_object_open(w);
    for (unsigned i = 0; i < TASK_STATE_COUNT; i++)
        if (f->states[i] > 0)
            json_key_u64(w, task_state_name((Mesos__V1__TaskState)i), f->states[i]);
    json_object_close(w);
    json_key(w, "ended_states");
    json_object_open(w);
    for (unsigned i = 0; i < TASK_STATE_COUNT; i++)
        if (f->terminal[i] > 0)
            json_key_u64(w, task_state_name((Mesos__V1__TaskState)i), f->terminal[i]);
    json_object_close(w);
}

static void put_members(struct json_writer *w, const struct framework *f)
{
    json_key_string(w, "id", f->id);
    json_key_string(w, "name", f->info->name);
    json_key_string(w, "state", state_of(f));
    json_key_string(w, "user", f->info->user);
    json_key_string(w, "principal", f->info->principal);
    json_key_string(w, "hostname", f->info->hostname);
    json_key_string(w, "webui_url", f->info->webui_url);
    put_roles(w, f);
    json_key_u64(w, "tasks", f->tasks.count);
    json_key_u64(w, "unreachable_tasks", f->unreachable.count);
    json_key_u64(w, "completed_tasks", f->completed_count);
    put_states(w, f);
    AUTO_RESOURCES struct resources *used = master_framework_used(f);
    AUTO_RESOURCES struct resources *offered = master_framework_offered(f);
    dashboard_put_resources(w, "used", used);
    dashboard_put_resources(w, "offered", offered);
    json_key_double(w, "share", share_of(f));
    json_key_double(w, "registered", master_v0_seconds(f->registered));
    json_key_double(w, "reregistered", master_v0_seconds(f->reregistered));
    json_key_double(w, "ended", master_v0_seconds(f->unregistered));
}

// ---- the table ----

// ?state=running: those that are not completed; completed: the others.
static bool read_kind(struct http_request *r, bool *ret_running, bool *ret_completed)
{
    const char *state = http_query(r, "state");
    *ret_running = state == NULL || strcmp(state, "running") == 0;
    *ret_completed = state == NULL || strcmp(state, "completed") == 0;
    if (*ret_running || *ret_completed)
        return true;
    http_respond_text(r, 400, "'state' must be running or completed, not '%s'", state);
    return false;
}

static bool has_role(const struct framework *f, const char *role)
{
    for (size_t i = 0; i < f->role_count; i++)
        if (role == NULL || strcmp(f->roles[i], role) == 0)
            return true;
    return role == NULL;
}

void dashboard_frameworks(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    const struct master *m = server->core;
    struct dashboard_query query;
    bool is_running, is_completed;
    if (!dashboard_begin(server, r) ||
        !dashboard_query_read(r, columns, ARRAY_COUNT(columns), &query) ||
        !read_kind(r, &is_running, &is_completed))
        return;
    const char *role = http_query(r, "role");
    size_t total = 0, from, to;
    AUTO_ROWS struct dashboard_rows rows = {0};
    MAP_FOREACH (&m->frameworks, entry) {
        if (is_running && has_role(entry->value, role) &&
            master_sees(api_principal(r), RECORD_FRAMEWORK, entry->value)) {
            total++;
            add(&rows, &query, entry->value);
        }
    }
    LIST_FOREACH ((struct list *)(uintptr_t)&m->completed, struct framework, in_completed, f) {
        if (is_completed && has_role(f, role) &&
            master_sees(api_principal(r), RECORD_FRAMEWORK, f)) {
            total++;
            add(&rows, &query, f);
        }
    }
    dashboard_rows_select(&rows, &query, &from, &to);
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    dashboard_put_head(&w, &query, total, rows.count);
    json_key(&w, "rows");
    json_array_open(&w);
    for (size_t i = from; i < to; i++) {
        json_object_open(&w);
        put_members(&w, rows.list[i].record);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    api_respond_json(r, &out);
}

// ---- one framework ----

static size_t count_list(const struct list *list)
{
    size_t count = 0;
    for (const struct list *at = list->next; at != list; at = at->next)
        count++;
    return count;
}

static void put_shares(struct json_writer *w, const struct framework *f)
{
    const struct master *m = f->master;
    json_key(w, "standings");
    json_array_open(w);
    for (size_t i = 0; i < f->role_count; i++) {
        struct allocator_standing standing;
        if (f->completed || !allocator_get_standing(m->allocator, f->id, f->roles[i], &standing))
            continue;
        const double *weight = map_get(&m->weights, f->roles[i]);
        json_object_open(w);
        json_key_string(w, "role", f->roles[i]);
        json_key_double(w, "weight", weight != NULL ? *weight : 1);
        json_key_double(w, "share", standing.share);
        json_key_double(w, "role_share", standing.role_share);
        json_key_bool(w, "suppressed", standing.is_suppressed);
        json_key_i64(w, "filters", standing.filters);
        json_object_close(w);
    }
    json_array_close(w);
}

static void put_details(struct json_writer *w, const struct framework *f)
{
    json_key(w, "capabilities");
    v0_put_framework_capabilities(w, f->info);
    json_key_bool(w, "checkpoint", f->info->has_checkpoint && f->info->checkpoint);
    json_key_double(w, "failover_timeout",
                    f->info->has_failover_timeout ? f->info->failover_timeout : 0);
    json_key(w, "labels");
    v0_put_labels(w, f->info->labels);
    json_key_u64(w, "agents", count_list(&f->uses));
    json_key_u64(w, "executors", count_list(&f->executors));
    json_key(w, "offers");
    json_object_open(w);
    json_key_u64(w, "outstanding", count_list(&f->offers));
    json_key_u64(w, "sent", f->offers_sent);
    json_key_u64(w, "accepted", f->offers_accepted);
    json_key_u64(w, "declined", f->offers_declined);
    json_key_u64(w, "rescinded", f->offers_rescinded);
    json_object_close(w);
    put_shares(w, f);
}

void dashboard_framework(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    const struct master *m = server->core;
    if (!dashboard_begin(server, r))
        return;
    int64_t began = dashboard_cpu_ns();
    const char *id = http_query(r, "id");
    if (id == NULL || id[0] == '\0') {
        http_respond_text(r, 400, "Missing query parameter: /dashboard/framework?id=ID");
        return;
    }
    const struct framework *f = map_get(&m->frameworks, id);
    if (f == NULL)
        f = map_get(&m->completed_ids, id);
    if (f == NULL || !master_sees(api_principal(r), RECORD_FRAMEWORK, f)) {
        http_respond_text(r, 404, "No framework with ID %s is known to the master", id);
        return;
    }
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    put_members(&w, f);
    put_details(&w, f);
    json_key_i64(&w, "took_us", (dashboard_cpu_ns() - began) / 1000);
    json_object_close(&w);
    api_respond_json(r, &out);
}
