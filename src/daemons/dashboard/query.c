// SPDX-License-Identifier: Apache-2.0
//
// What the dashboard's tables add to a page (masterd/views/page.h): parsing the query, searching,
// and measuring what a response cost.

#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/text.h"
#include "dashboard/internal.h"
#include "env/clock.h"
#include "model/task_state.h"

int64_t dashboard_cpu_ns(void)
{
    return env_read_clock(CLOCK_THREAD_CPUTIME_ID);
}

enum { TIMED_STEP = 16 }; // time one step in 16: reading the clock costs as much as a step

void dashboard_cost_begin(struct dashboard_cost *cost)
{
    cost->began = 0;
    if (cost->steps++ % TIMED_STEP != 0)
        return;
    int64_t before = dashboard_cpu_ns();
    cost->began = dashboard_cpu_ns();
    cost->reading = cost->began - before;
}

void dashboard_cost_end(struct dashboard_cost *cost)
{
    int64_t took = cost->began != 0 ? dashboard_cpu_ns() - cost->began - cost->reading : 0;
    cost->spent += took > 0 ? TIMED_STEP * took : 0;
}

static bool read_count(struct http_request *r, const char *name, size_t fallback, size_t max,
                       size_t *ret)
{
    const char *text = http_query(r, name);
    if (text == NULL) {
        *ret = fallback;
        return true;
    }
    size_t value = 0;
    size_t size = strspn(text, "0123456789");
    for (size_t i = 0; i < size && value <= max; i++)
        value = 10 * value + (size_t)(text[i] - '0');
    if (size == 0 || text[size] != '\0' || value > max) {
        http_respond_text(r, 400, "'%s' must be a number from 0 to %zu, not '%s'", name, max, text);
        return false;
    }
    *ret = value;
    return true;
}

// Splits a copy of `search` into lower-case terms. Returns false if there are too many.
static bool split_terms(struct arena *arena, const char *search, const char *terms[], size_t *count)
{
    char *rest = NULL, *text = text_lower(arena_strdup(arena, search != NULL ? search : ""));
    for (char *term = strtok_r(text, " \t", &rest); term != NULL;
         term = strtok_r(NULL, " \t", &rest)) {
        if (*count == DASHBOARD_TERMS_MAX)
            return false;
        terms[(*count)++] = term;
    }
    return true;
}

static bool read_sort(struct http_request *r, const struct dashboard_column *columns,
                      struct page_query *q)
{
    const char *sort = http_query(r, "sort"), *order = http_query(r, "order");
    while (sort != NULL && columns[q->column].name != NULL &&
           strcmp(columns[q->column].name, sort) != 0)
        q->column++;
    if (columns[q->column].name == NULL) {
        AUTO_BUF struct buf names = BUF_INIT;
        for (size_t i = 0; i < q->column; i++)
            buf_printf(&names, "%s%s", i > 0 ? ", " : "", columns[i].name);
        http_respond_text(r, 400, "'sort' must be one of %s, not '%s'", names.data, sort);
        return false;
    }
    if (order != NULL && strcmp(order, "asc") != 0 && strcmp(order, "desc") != 0) {
        http_respond_text(r, 400, "'order' must be asc or desc, not '%s'", order);
        return false;
    }
    q->descends = order != NULL ? order[0] == 'd' : columns[q->column].is_number;
    return true;
}

bool dashboard_query_read(struct http_request *r, const struct dashboard_column *columns,
                          struct page_query *ret)
{
    *ret = (struct page_query){.texts[DASHBOARD_SEARCH] = http_query(r, "search")};
    const char *terms[DASHBOARD_TERMS_MAX];
    size_t count = 0;
    if (!split_terms(http_arena(r), ret->texts[DASHBOARD_SEARCH], terms, &count)) {
        http_respond_text(r, 400, "'search' may hold %d words at most", DASHBOARD_TERMS_MAX);
        return false;
    }
    return read_sort(r, columns, ret) &&
           read_count(r, "offset", 0, 1000 * 1000 * 1000, &ret->offset) &&
           read_count(r, "limit", 100, DASHBOARD_LIMIT_MAX, &ret->limit);
}

void dashboard_query_measure(struct master_server *server, struct http_request *r,
                             const char *agent_id, struct page_query *query)
{
    if (dashboard_measured_want(dashboard_measured(server), r, agent_id))
        query->filter |= DASHBOARD_MEASURES;
}

// ---- searching ----

static unsigned char lower(char c)
{
    unsigned char u = (unsigned char)c;
    return u >= 'A' && u <= 'Z' ? (unsigned char)(u + ('a' - 'A')) : u;
}

static bool holds(const char *text, const char *term)
{
    unsigned char first = (unsigned char)term[0];
    for (; *text != '\0'; text++) {
        if (lower(*text) != first)
            continue;
        size_t i = 1;
        while (term[i] != '\0' && lower(text[i]) == (unsigned char)term[i])
            i++;
        if (term[i] == '\0')
            return true;
    }
    return false;
}

unsigned dashboard_terms_in(const struct dashboard_table *table, const char *text)
{
    unsigned found = 0;
    for (size_t i = 0; text != NULL && i < table->term_count; i++)
        found |= (unsigned)holds(text, table->terms[i]) << i;
    return found;
}

// ---- tables ----

void *dashboard_table_new(const struct page_kind *kind, const char *parameter,
                          const struct master_server *server, const struct principal *reader)
{
    struct dashboard_table *table = page_new(kind, parameter);
    table->m = server->core;
    table->usage =
        table->page.query.filter & DASHBOARD_MEASURES ? dashboard_measured(server) : NULL;
    table->reader = reader;
    CHECK(split_terms(table->page.arena, table->page.query.texts[DASHBOARD_SEARCH], table->terms,
                      &table->term_count));
    return table;
}

void dashboard_table_add(struct dashboard_table *table, struct page_key key, const void *data,
                         size_t size)
{
    table->matched++;
    if (page_wants(&table->page, key))
        memcpy(page_add(&table->page, key, size), data, size);
}

void dashboard_put_counts(struct json_writer *w, const struct dashboard_table *table)
{
    json_key_u64(w, "total", table->total);
    json_key_u64(w, "matched", table->matched);
    json_key_u64(w, "offset", table->page.query.offset);
    json_key_i64(w, "took_us", table->cost.spent / 1000);
}

void dashboard_put_head(struct page *page, struct json_writer *w)
{
    dashboard_put_counts(w, CONTAINER_OF(page, struct dashboard_table, page));
    json_key(w, "rows");
}

void dashboard_put_states(struct json_writer *w, const char *key, const uint64_t counts[])
{
    json_key(w, key);
    json_object_open(w);
    for (unsigned i = 0; i < TASK_STATE_COUNT; i++)
        if (counts[i] > 0)
            json_key_u64(w, task_state_name((Mesos__V1__TaskState)i), counts[i]);
    json_object_close(w);
}

void dashboard_put_resources(struct json_writer *w, const char *key, const struct resources *r)
{
    static const char *const names[] = {"cpus", "mem", "disk", "gpus"};
    json_key(w, key);
    json_object_open(w);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        json_key_double(w, names[i], r != NULL ? (double)resources_scalar(r, names[i]) / 1000 : 0);
    json_object_close(w);
}
