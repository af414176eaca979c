// SPDX-License-Identifier: Apache-2.0
//
// GET /dashboard/offers: what frameworks are offered at the moment, searched, sorted and paged.

#include "dashboard/internal.h"
#include "master/labels.h"
#include "masterd/views/sight.h"

enum column { ID, FRAMEWORK, AGENT, ROLE, CPUS, MEM, DISK, GPUS };

static const struct dashboard_column columns[] = {
    [ID] = {.name = "id"},
    [FRAMEWORK] = {.name = "framework"},
    [AGENT] = {.name = "agent"},
    [ROLE] = {.name = "role"},
    [CPUS] = {.name = "cpus", .is_number = true},
    [MEM] = {.name = "mem", .is_number = true},
    [DISK] = {.name = "disk", .is_number = true},
    [GPUS] = {.name = "gpus", .is_number = true},
    {0},
};

static bool is_found(const struct dashboard_table *table, const struct offer *o)
{
    unsigned found = dashboard_terms_in(table, o->id) | dashboard_terms_in(table, o->role) |
                     dashboard_terms_in(table, o->framework->info->name) |
                     dashboard_terms_in(table, o->framework->id) |
                     dashboard_terms_in(table, master_node_name(o->agent)) |
                     dashboard_terms_in(table, o->agent->id);
    return dashboard_has_all(table, found);
}

static struct page_key key_of(enum column column, const struct offer *o)
{
    if (columns[column].is_number)
        return (struct page_key){.number =
                                     (double)resources_scalar(o->resources, columns[column].name)};
    return (struct page_key){.text = column == FRAMEWORK ? o->framework->info->name
                                     : column == AGENT   ? master_node_name(o->agent)
                                     : column == ROLE    ? o->role
                                                         : o->id};
}

static void put_row(struct page *, struct json_writer *w, const void *data, size_t size)
{
    (void)size;
    const struct offer *o = *(void *const *)data;
    json_object_open(w);
    json_key_string(w, "id", o->id);
    json_key_string(w, "framework_id", o->framework->id);
    json_key_string(w, "framework", o->framework->info->name);
    json_key_string(w, "agent_id", o->agent->id);
    json_key_string(w, "host", master_node_name(o->agent));
    json_key_string(w, "role", o->role);
    dashboard_put_resources(w, "resources", o->resources);
    json_object_close(w);
}

void dashboard_offers(void *ctx, struct http_request *r)
{
    static const struct page_kind kind = {sizeof(struct dashboard_table), dashboard_put_head,
                                          put_row, NULL};
    struct master_server *server = ctx;
    struct page_query query;
    if (!dashboard_begin(server, r) || !dashboard_query_read(r, columns, &query))
        return;
    int64_t began = dashboard_cpu_ns();
    struct dashboard_table *table =
        dashboard_table_new(&kind, page_parameter(http_arena(r), &query), server, api_principal(r));
    MAP_FOREACH (&server->core->offers, entry) {
        const void *o = entry->value;
        if (!master_sees(table->reader, RECORD_OFFER, o))
            continue;
        table->total++;
        if (is_found(table, o))
            dashboard_table_add(table, key_of(query.column, o), &o, sizeof(o));
    }
    table->cost.spent = dashboard_cpu_ns() - began;
    page_respond(&table->page, r);
}
