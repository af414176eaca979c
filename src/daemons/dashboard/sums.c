// SPDX-License-Identifier: Apache-2.0
//
// GET /dashboard/usage: measured use in sums. Without ?framework=, it is the whole cluster's. With
// it, there is a row for each of that framework's executors whose id begins with ?prefix=. With
// ?until=TEXT, executors whose ids are equal up to that text share a row. The page of
// mesos-marathon gets its figures for apps and instances this way.

#include <string.h>

#include "base/text.h"
#include "dashboard/internal.h"
#include "masterd/views/answers.h"

enum { TEXT_PREFIX = DASHBOARD_SEARCH + 1, TEXT_UNTIL };
enum { ROWS_MAX = 20000 }; // those with the most memory

struct sums {
    struct dashboard_table table;
    struct map groups; // id -> struct group, until it is a row
};

struct group {
    struct measured use;
    const char *id;
};

// Whether the task is the one that stands for its executor.
static bool is_first(const struct task *t)
{
    const struct executor *e = t->use != NULL && t->executor_id != NULL
                                   ? map_get(&t->use->executors, t->executor_id)
                                   : NULL;
    return e == NULL || e->tasks.next == &t->by_executor;
}

static void add_task(struct sums *s, const struct task *t)
{
    struct dashboard_table *table = &s->table;
    const char *prefix = table->page.query.texts[TEXT_PREFIX];
    const char *until = table->page.query.texts[TEXT_UNTIL];
    const char *id = t->executor_id != NULL ? t->executor_id : t->id;
    if (table->usage == NULL || (prefix != NULL && !text_starts_with(id, prefix)) || !is_first(t))
        return;
    struct measured use = dashboard_measured_of_task(table->usage, table->reader, t);
    if (use.millicpus < 0 && use.mem_kib < 0)
        return;
    const char *end = until != NULL ? strstr(id, until) : NULL;
    size_t size = end != NULL ? (size_t)(end - id) : strlen(id);
    struct group *group = map_get_n(&s->groups, id, size);
    if (group == NULL) {
        group = arena_alloc(table->page.arena, sizeof(*group));
        *group = (struct group){NOT_MEASURED, arena_strndup(table->page.arena, id, size)};
        map_add_borrowed(&s->groups, group->id, group);
        table->total++;
    }
    measured_add(&group->use, use);
}

static void visit_task(void *made, enum master_record kind, void *record)
{
    (void)kind; // tasks only
    struct sums *s = made;
    dashboard_cost_begin(&s->table.cost);
    add_task(s, record);
    dashboard_cost_end(&s->table.cost);
}

static struct http_blob *finish_sums(void *made)
{
    struct sums *s = made;
    MAP_FOREACH (&s->groups, entry) {
        const struct group *group = map_remove(&s->groups, entry->key);
        dashboard_table_add(&s->table, (struct page_key){.number = (double)group->use.mem_kib},
                            group, sizeof(*group));
        if (env_piece_is_over())
            return NULL;
    }
    return page_finish(s);
}

static void put_row(struct page *, struct json_writer *w, const void *data, size_t size)
{
    (void)size;
    const struct group *group = data;
    json_object_open(w);
    json_key_string(w, "id", group->id);
    measured_put(w, group->use);
    json_object_close(w);
}

static void free_sums(struct page *page)
{
    map_free(&CONTAINER_OF(page, struct sums, table.page)->groups);
}

static void *begin_sums(struct master_server *server, const char *parameter)
{
    static const struct page_kind kind = {sizeof(struct sums), dashboard_put_head, put_row,
                                          free_sums};
    return dashboard_table_new(&kind, parameter, server, master_answers_reader(server));
}

void dashboard_sums(void *ctx, struct http_request *r)
{
    static const struct answer_kind kind = {
        .records = 1u << RECORD_TASK,
        .begin = begin_sums,
        .visit = visit_task,
        .finish = finish_sums,
        .free_piece = page_free_piece,
        .free = page_free,
        .framework = page_framework,
    };
    struct master_server *server = ctx;
    if (!dashboard_begin(server, r))
        return;
    struct page_query query = {.limit = ROWS_MAX, .descends = true};
    query.texts[PAGE_FRAMEWORK_ID] = http_query(r, "framework");
    query.texts[TEXT_PREFIX] = http_query(r, "prefix");
    query.texts[TEXT_UNTIL] = http_query(r, "until");
    dashboard_query_measure(server, r, NULL, &query);
    if (query.texts[PAGE_FRAMEWORK_ID] != NULL) {
        master_answers_respond(server, r, &kind, page_parameter(http_arena(r), &query));
        return;
    }
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    if (query.filter & DASHBOARD_MEASURES)
        measured_put(&w, dashboard_measured_of_cluster(dashboard_measured(server)));
    json_object_close(&w);
    api_respond_json(r, &out);
}
