// SPDX-License-Identifier: Apache-2.0
//
// What the files of the dashboard's endpoints (/dashboard/...) share, above all tables with search,
// sorting and paging. Unlike the v0 and v1 APIs, these endpoints serve only the web page: their
// responses are small, and may change with it.

#pragma once

#include "dashboard/measured.h"
#include "masterd/views/page.h"
#include "masterd/views/v0.h"

// ---- query.c ----
enum { DASHBOARD_TERMS_MAX = 8, DASHBOARD_LIMIT_MAX = 1000 };
enum { DASHBOARD_SEARCH = PAGE_FRAMEWORK_ID + 1 }; // in page_query.texts

// CPU time of this thread. Responses report it as `took_us`.
int64_t dashboard_cpu_ns(void);

// Estimates the CPU time of many short steps by timing a sample of them.
struct dashboard_cost {
    int64_t spent;
    int64_t began;   // of the current step; 0 if it is not timed
    int64_t reading; // what one reading of the clock costs
    uint32_t steps;
};
void dashboard_cost_begin(struct dashboard_cost *cost);
void dashboard_cost_end(struct dashboard_cost *cost);

struct dashboard_column {
    const char *name; // NULL ends the list
    bool is_number;   // sorted largest first by default
};

// Parses ?search=, ?sort=, ?order=asc|desc, ?offset= and ?limit=. The first column is the default.
// Responds with 400 when it returns false.
bool dashboard_query_read(struct http_request *r, const struct dashboard_column *columns,
                          struct page_query *ret);

// In page_query.filter: the rows have measured use. Answers are shared, so the query must say that.
#define DASHBOARD_MEASURES (1u << 30)
// Sets that bit if dashboard_measured_want allows it.
void dashboard_query_measure(struct master_server *server, struct http_request *r,
                             const char *agent_id, struct page_query *query);

struct dashboard_table {
    struct page page;
    const struct master *m;
    const struct principal *reader;
    const struct dashboard_measured *usage; // NULL: the rows have no measured use
    const char *terms[DASHBOARD_TERMS_MAX]; // in lower case; a row must contain each
    size_t term_count;
    size_t total, matched; // rows before and after the search
    struct dashboard_cost cost;
};
// As page_new, for a struct that begins with a struct dashboard_table.
void *dashboard_table_new(const struct page_kind *kind, const char *parameter,
                          const struct master_server *server, const struct principal *reader);
// A bit for each search term that `text` contains, ignoring case. `text` may be NULL.
unsigned dashboard_terms_in(const struct dashboard_table *table, const char *text);
static inline bool dashboard_has_all(const struct dashboard_table *table, unsigned found)
{
    return found == (1u << table->term_count) - 1;
}
// Counts a row as matched. Copies `data` if the page may show the row.
void dashboard_table_add(struct dashboard_table *table, struct page_key key, const void *data,
                         size_t size);
// Writes total, matched, offset and took_us.
void dashboard_put_counts(struct json_writer *w, const struct dashboard_table *table);
// For struct page_kind: writes those, and the key "rows".
void dashboard_put_head(struct page *page, struct json_writer *w);

// {"cpus":1.5,"mem":64,"disk":0,"gpus":0}
void dashboard_put_resources(struct json_writer *w, const char *key, const struct resources *r);
// {"TASK_RUNNING":3}, without the states that count 0.
void dashboard_put_states(struct json_writer *w, const char *key, const uint64_t counts[]);

// ---- assets.c ----
void dashboard_add_files(struct master_server *server);
void dashboard_manual(void *ctx, struct http_request *r); // Serves the path behind "/docs".

// ---- the endpoints, in files of the same names; ctx is the server ----
void dashboard_tasks(void *ctx, struct http_request *r);
void dashboard_task(void *ctx, struct http_request *r);
void dashboard_sums(void *ctx, struct http_request *r);
void dashboard_offers(void *ctx, struct http_request *r);
void dashboard_agents(void *ctx, struct http_request *r);
void dashboard_agent(void *ctx, struct http_request *r);
void dashboard_heat(void *ctx, struct http_request *r);
void dashboard_frameworks(void *ctx, struct http_request *r);
void dashboard_framework(void *ctx, struct http_request *r);
void dashboard_roles(void *ctx, struct http_request *r);

// ---- agents.c ----
// "active", "draining", "drained", "deactivated", "disconnected", "disk_full", or "blocked" by
// another obstacle.
const char *dashboard_agent_state(const struct agent *a);
// The used fraction of one of the agent's resources; negative if it has none of it.
double dashboard_agent_share(const struct agent *a, const char *name);

// ---- frameworks.c ----
// Writes the key "services": the frameworks that have the pages of apps, jobs and the queue.
void dashboard_put_services(struct json_writer *w, const struct master *m,
                            const struct principal *who);

// ---- dashboard.c ----
struct dashboard_measured *dashboard_measured(const struct master_server *server);
// A text that changes whenever an agent registers or goes; in the arena.
const char *dashboard_agent_set(const struct master_server *server, struct arena *arena);
// Requires GET, and a leader that has read its registry. Responds when it returns false.
bool dashboard_begin(struct master_server *server, struct http_request *r);
