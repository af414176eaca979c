// SPDX-License-Identifier: Apache-2.0
//
// What the files of the dashboard's endpoints (/dashboard/...) share: a query with search, sort and
// paging, and the rows that answer it. Unlike the v0 and v1 APIs these endpoints are the page's
// own: small answers, made to be drawn, and free to change with the page.

#pragma once

#include "base/tree.h"
#include "masterd/v0.h"

// ---- query.c ----
enum { DASHBOARD_TERMS_MAX = 8, DASHBOARD_LIMIT_MAX = 1000 };

struct dashboard_column {
    const char *name;
    bool is_text;  // else a number
    bool descends; // at first: largest or newest first
};

struct dashboard_query {
    struct http_request *r;
    const char *terms[DASHBOARD_TERMS_MAX]; // in lower case; each must be found
    size_t term_count;
    size_t column; // to sort by: an index into the columns
    bool is_text;
    bool descends;
    size_t offset, limit;
    int64_t began; // CPU time when this turn's part of the answer was begun, for `took_us`
    int64_t spent; // on the parts before
};

// CPU time of this thread: what answers cost, whoever else uses the machine.
int64_t dashboard_cpu_ns(void);

// What many short steps cost together: some are timed, and count for the others.
struct dashboard_cost {
    int64_t spent;
    int64_t began;   // the step that is timed; 0: this one is not
    int64_t reading; // the clock took so much of it
    uint32_t steps;
};
void dashboard_cost_begin(struct dashboard_cost *cost);
void dashboard_cost_end(struct dashboard_cost *cost);

// Puts the words of `text`, which is changed and has to stay, into the terms; false: too many.
bool dashboard_query_split(struct dashboard_query *q, char *text);

// ?search=, ?sort=, ?order=asc|desc, ?offset=, ?limit=. Answers 400 itself when it returns false.
// The first column is the default. The terms live as long as the request.
bool dashboard_query_read(struct http_request *r, const struct dashboard_column *columns,
                          size_t count, struct dashboard_query *ret);

// Which of the query's terms `text` (may be NULL) holds in any case, as bits.
unsigned dashboard_terms_in(const struct dashboard_query *q, const char *text);
static inline bool dashboard_has_all(const struct dashboard_query *q, unsigned found)
{
    return found == (1u << q->term_count) - 1;
}

union dashboard_key {
    double number;
    const char *text; // not NULL
};
struct dashboard_row {
    const void *record; // the caller's
    union dashboard_key key;
    uint32_t at; // in the order of adding
};
struct dashboard_rows {
    struct dashboard_row *list;
    size_t count, capacity;
};
void dashboard_rows_free(struct dashboard_rows *rows);
#define AUTO_ROWS __attribute__((cleanup(dashboard_rows_free)))
void dashboard_rows_add_number(struct dashboard_rows *rows, const void *record, double key);
void dashboard_rows_add_text(struct dashboard_rows *rows, const void *record, const char *key);
// Negative when `a` goes before `b`. No two rows are equal.
int dashboard_rows_compare(const struct dashboard_row *a, const struct dashboard_row *b,
                           const struct dashboard_query *q);
// Brings what the query's page shows to list[*ret_from, *ret_to), sorted. Takes time in proportion
// to the rows, whatever the page.
void dashboard_rows_select(struct dashboard_rows *rows, const struct dashboard_query *q,
                           size_t *ret_from, size_t *ret_to);
// Opens the answer's object: total (rows without search), matched, offset, took_us.
void dashboard_put_head(struct json_writer *w, const struct dashboard_query *q, size_t total,
                        size_t matched);
// {"cpus":1.5,"mem":64,"disk":0,"gpus":0}
void dashboard_put_resources(struct json_writer *w, const char *key, const struct resources *r);

// ---- page.c ----
// The same for answers that are made in pieces: rows come one by one, and those that pages up to
// the query's may show are kept in order, by the ids of their records, which may go.
struct dashboard_name {
    const char *framework_id; // "": it has none
    const char *id;
    unsigned place; // the caller's
};
struct dashboard_page {
    const struct dashboard_query *query;
    struct tree rows;
    uint32_t added;
    size_t skipped;             // rows before the page that were passed
    const struct tree_node *at; // the next that is shown
};
void dashboard_page_init(struct dashboard_page *page, const struct dashboard_query *query);
void dashboard_page_add(struct dashboard_page *page, union dashboard_key key,
                        const struct dashboard_name *name);
// After the last was added: goes to the page's first row; false when env_piece_is_over() before.
bool dashboard_page_find(struct dashboard_page *page);
// The page's next row; NULL: that was all.
const struct dashboard_name *dashboard_page_next(struct dashboard_page *page);
// False as of dashboard_page_find.
bool dashboard_page_free(struct dashboard_page *page);

// ---- assets.c ----
void dashboard_add_files(struct master_server *server);

// ---- tasks.c ----
void dashboard_tasks(void *ctx, struct http_request *r);
void dashboard_task(void *ctx, struct http_request *r);

// ---- offers.c ----
void dashboard_offers(void *ctx, struct http_request *r);

// ---- agents.c ----
void dashboard_agents(void *ctx, struct http_request *r);
void dashboard_agent(void *ctx, struct http_request *r);
// "active", "draining", "drained", "deactivated", "disconnected" or "inactive".
const char *dashboard_agent_state(const struct agent *a);
// How much of the agent's is used; negative: it has none.
double dashboard_agent_share(const struct agent *a, const char *name);

// ---- heat.c ----
void dashboard_heat(void *ctx, struct http_request *r);

// ---- frameworks.c ----
void dashboard_frameworks(void *ctx, struct http_request *r);
void dashboard_framework(void *ctx, struct http_request *r);

// ---- roles.c ----
void dashboard_roles(void *ctx, struct http_request *r);

// ---- dashboard.c ----
// A text that changes whenever an agent registers or goes; in the arena.
const char *dashboard_agent_set(const struct master_server *server, struct arena *arena);
// The leader alone answers, and only once it knows its registry.
bool dashboard_begin(struct master_server *server, struct http_request *r);
