// SPDX-License-Identifier: Apache-2.0
//
// Frameworks for the dashboard: the table, running and completed ones together, and one framework.

#include <string.h>

#include "api/v0_json.h"
#include "dashboard/internal.h"
#include "master/services.h"
#include "masterd/views/sight.h"
#include "model/find.h"
#include "model/framework.h"
#include "model/site_label.h"
#include "wire/wire.h"

enum column {
    NAME,
    ID,
    STATE,
    ROLES,
    TASKS,
    CPUS,
    MEM,
    DISK,
    GPUS,
    SHARE,
    REGISTERED,
    ENDED,
    CPUS_NOW,
    MEM_NOW
};

static const struct dashboard_column columns[] = {
    [NAME] = {.name = "name"},
    [ID] = {.name = "id"},
    [STATE] = {.name = "state"},
    [ROLES] = {.name = "roles"},
    [TASKS] = {.name = "tasks", .is_number = true},
    [CPUS] = {.name = "cpus", .is_number = true},
    [MEM] = {.name = "mem", .is_number = true},
    [DISK] = {.name = "disk", .is_number = true},
    [GPUS] = {.name = "gpus", .is_number = true},
    [SHARE] = {.name = "share", .is_number = true},
    [REGISTERED] = {.name = "registered", .is_number = true},
    [ENDED] = {.name = "ended", .is_number = true},
    [CPUS_NOW] = {.name = "cpus_now", .is_number = true},
    [MEM_NOW] = {.name = "mem_now", .is_number = true},
    {0},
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

static bool is_found(const struct dashboard_table *table, const struct framework *f)
{
    unsigned found = dashboard_terms_in(table, f->info->name) | dashboard_terms_in(table, f->id) |
                     dashboard_terms_in(table, f->info->user) |
                     dashboard_terms_in(table, f->info->principal) |
                     dashboard_terms_in(table, state_of(f));
    for (size_t i = 0; i < f->role_count; i++)
        found |= dashboard_terms_in(table, f->roles[i]);
    return dashboard_has_all(table, found);
}

static const char *text_key(enum column column, const struct framework *f)
{
    if (column == ROLES)
        return f->role_count > 0 ? f->roles[0] : "";
    return column == NAME ? f->info->name : column == ID ? f->id : state_of(f);
}

static struct measured measured_of(const struct dashboard_table *table, const struct framework *f)
{
    return table->usage != NULL ? dashboard_measured_of_framework(table->usage, table->reader, f)
                                : NOT_MEASURED;
}

static double number_key(const struct dashboard_table *table, const struct framework *f)
{
    enum column column = table->page.query.column;
    switch (column) {
    case CPUS_NOW:
        return (double)measured_of(table, f).millicpus;
    case MEM_NOW:
        return (double)measured_of(table, f).mem_kib;
    case TASKS:
        return (double)f->tasks.count;
    case SHARE:
        return share_of(f);
    case REGISTERED:
        return (double)f->registered;
    case ENDED:
        return (double)f->unregistered;
    default:
        return (double)resources_scalar(f->used, columns[column].name);
    }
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
    json_key(w, "roles");
    json_array_open(w);
    for (size_t i = 0; i < f->role_count; i++)
        json_string(w, f->roles[i]);
    json_array_close(w);
    json_key_u64(w, "tasks", f->tasks.count);
    json_key_u64(w, "unreachable_tasks", f->unreachable.count);
    json_key_u64(w, "completed_tasks", f->completed_count);
    dashboard_put_states(w, "states", f->states);
    dashboard_put_states(w, "ended_states", f->terminal);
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

// `role`: only a framework in this role is added; NULL: any.
static void add_row(struct dashboard_table *table, const struct framework *f, const char *role)
{
    bool has_role = role == NULL;
    for (size_t i = 0; !has_role && i < f->role_count; i++)
        has_role = strcmp(f->roles[i], role) == 0;
    if (!has_role || !master_sees(table->reader, RECORD_FRAMEWORK, f))
        return;
    table->total++;
    if (!is_found(table, f))
        return;
    enum column column = table->page.query.column;
    struct page_key key = columns[column].is_number
                              ? (struct page_key){.number = number_key(table, f)}
                              : (struct page_key){.text = text_key(column, f)};
    const void *row = f;
    dashboard_table_add(table, key, &row, sizeof(row));
}

static void put_row(struct page *page, struct json_writer *w, const void *data, size_t size)
{
    (void)size;
    const struct framework *f = *(void *const *)data;
    json_object_open(w);
    put_members(w, f);
    measured_put(w, measured_of(CONTAINER_OF(page, struct dashboard_table, page), f));
    json_object_close(w);
}

void dashboard_frameworks(void *ctx, struct http_request *r)
{
    static const struct page_kind kind = {sizeof(struct dashboard_table), dashboard_put_head,
                                          put_row, NULL};
    struct master_server *server = ctx;
    struct master *m = server->core;
    struct page_query query;
    if (!dashboard_begin(server, r) || !dashboard_query_read(r, columns, &query))
        return;
    const char *state = http_query(r, "state"), *role = http_query(r, "role");
    bool shows_running = state == NULL || strcmp(state, "running") == 0;
    bool shows_completed = state == NULL || strcmp(state, "completed") == 0;
    if (!shows_running && !shows_completed) {
        http_respond_text(r, 400, "'state' must be running or completed, not '%s'", state);
        return;
    }
    dashboard_query_measure(server, r, NULL, &query);
    int64_t began = dashboard_cpu_ns();
    struct dashboard_table *table =
        dashboard_table_new(&kind, page_parameter(http_arena(r), &query), server, api_principal(r));
    if (shows_running)
        MAP_FOREACH (&m->frameworks, entry)
            add_row(table, entry->value, role);
    if (shows_completed)
        LIST_FOREACH (&m->completed, struct framework, in_completed, f)
            add_row(table, f, role);
    table->cost.spent = dashboard_cpu_ns() - began;
    page_respond(&table->page, r);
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

static void put_details(struct json_writer *w, const struct principal *who,
                        const struct framework *f)
{
    json_key(w, "capabilities");
    v0_put_framework_capabilities(w, f->info);
    json_key_bool(w, "checkpoint", f->info->has_checkpoint && f->info->checkpoint);
    json_key_double(w, "failover_timeout",
                    f->info->has_failover_timeout ? f->info->failover_timeout : 0);
    json_key(w, "labels");
    v0_put_labels(w,
                  principal_sees(who, ACTION_VIEW_SECRETS, f->info->user) ? f->info->labels : NULL);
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
    const struct framework *f = master_any_framework(m, id);
    if (f == NULL || !master_sees(api_principal(r), RECORD_FRAMEWORK, f)) {
        http_respond_text(r, 404, "No framework with ID %s is known to the master", id);
        return;
    }
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    put_members(&w, f);
    put_details(&w, api_principal(r), f);
    json_key_i64(&w, "took_us", (dashboard_cpu_ns() - began) / 1000);
    json_object_close(&w);
    api_respond_json(r, &out);
}

// ---- services ----

enum { SERVICES_MAX = 32, SERVICE_TEXT_SIZE_MAX = 500 };

static bool is_service(const struct framework *f)
{
    const Mesos__V1__FrameworkInfo *info = f->info;
    if (info->webui_url == NULL || !master_counts_as_service(f))
        return false;
    return strlen(info->webui_url) <= SERVICE_TEXT_SIZE_MAX &&
           strlen(info->name) <= SERVICE_TEXT_SIZE_MAX;
}

static bool has_given_url(const Mesos__V1__FrameworkInfo *info)
{
    return labels_find(info->labels, FRAMEWORK_GIVEN_URL_LABEL) != NULL;
}

static void put_service(struct json_writer *w, const struct framework *f)
{
    json_object_open(w);
    json_key_string(w, "id", f->id);
    json_key_string(w, "name", f->info->name);
    json_key_string(w, "state", state_of(f));
    json_key_string(w, "url", f->info->webui_url);
    json_key_bool(w, "is_url_given", has_given_url(f->info));
    json_key_string(w, "principal", f->info->principal);
    json_key_bool(w, "is_vouched", master_vouches_for_framework(f));
    json_object_close(w);
}

// The list is cut, so those that matter come first: connected ones, and vouched ones among them.
enum { SERVICE_PLACE_COUNT = 4 };

static int find_place(const struct framework *f)
{
    return (f->subscriber != NULL ? 0 : 2) + (master_vouches_for_framework(f) ? 0 : 1);
}

void dashboard_put_services(struct json_writer *w, const struct master *m,
                            const struct principal *who)
{
    const struct framework *places[SERVICE_PLACE_COUNT][SERVICES_MAX];
    size_t counts[SERVICE_PLACE_COUNT] = {0};
    size_t seen = 0, listed = 0;
    bool is_any_hidden = false;
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        if (!is_service(f))
            continue;
        if (!master_sees(who, RECORD_FRAMEWORK, f)) {
            is_any_hidden = true;
            continue;
        }
        seen++;
        int place = find_place(f);
        if (counts[place] < SERVICES_MAX)
            places[place][counts[place]++] = f;
    }
    json_key(w, "services");
    json_array_open(w);
    for (int place = 0; place < SERVICE_PLACE_COUNT; place++)
        for (size_t i = 0; i < counts[place] && listed < SERVICES_MAX; i++, listed++)
            put_service(w, places[place][i]);
    json_array_close(w);
    json_key_i64(w, "services_omitted", (int64_t)(seen - listed));
    json_key_bool(w, "services_hidden", is_any_hidden);
}
