// SPDX-License-Identifier: Apache-2.0
//
// GET /tasks: a page (page.h) of all tasks, sorted by the time of their first status. A task is
// written when it is visited, so that the page shows one moment.

#include <math.h>
#include <string.h>

#include "base/text.h"
#include "masterd/views/answers.h"
#include "masterd/views/page.h"
#include "masterd/views/sight.h"
#include "masterd/views/v0.h"

enum { WITH_VOLUME_IDS = 1 }; // a `filter` of the page

struct task_page {
    struct page page;
    const struct principal *who;
    struct arena *arena; // of one task
    struct v0_texts *texts;
    struct buf text; // of one task
};

static void put_head(struct page *, struct json_writer *w)
{
    json_key(w, "tasks");
}

static void put_row(struct page *, struct json_writer *w, const void *data, size_t size)
{
    json_raw(w, data, size);
}

static void free_texts(struct page *page)
{
    struct task_page *tasks = CONTAINER_OF(page, struct task_page, page);
    arena_free(tasks->arena);
    v0_texts_free(tasks->texts);
    buf_free(&tasks->text);
}

static struct task_page *task_page_new(const struct principal *who, const char *parameter)
{
    static const struct page_kind kind = {sizeof(struct task_page), put_head, put_row, free_texts};
    struct task_page *tasks = page_new(&kind, parameter);
    tasks->who = who;
    tasks->arena = arena_new(0, 0);
    tasks->texts = v0_texts_new();
    return tasks;
}

static void *begin_tasks(struct master_server *server, const char *parameter)
{
    return task_page_new(master_answers_reader(server), parameter);
}

// Adds a member to the task's object. A framework that has lost its records learns by it which of
// an agent's persistent volumes the task has.
static void add_volume_ids(struct task_page *tasks, const struct task *t)
{
    Mesos__V1__Resource **list;
    struct json_writer w;
    if (resources_are_simple(t->resources))
        return;
    size_t count =
        resources_to_proto(t->resources, tasks->arena, RESOURCES_ENDPOINT_FORM, false, &list);
    tasks->text.size--; // the closing brace
    buf_puts(&tasks->text, ",\"volume_ids\":");
    json_begin(&w, &tasks->text);
    json_array_open(&w);
    for (size_t i = 0; i < count; i++)
        if (list[i]->disk != NULL && list[i]->disk->persistence != NULL)
            json_string(&w, list[i]->disk->persistence->id);
    json_array_close(&w);
    buf_putc(&tasks->text, '}');
}

static void visit_task(void *made, enum master_record kind, void *record)
{
    (void)kind; // tasks only
    struct task_page *tasks = made;
    const struct task *t = record;
    // A task without a status counts as the oldest.
    struct page_key key = {.number = t->status_count > 0 ? master_v0_status_time(t->statuses[0])
                                                         : -(double)INFINITY};
    if (!page_wants(&tasks->page, key))
        return;
    struct json_writer w;
    buf_clear(&tasks->text);
    json_begin(&w, &tasks->text);
    master_put_task_seen(tasks->who, &w, tasks->texts, tasks->arena, t);
    if (tasks->page.query.filter == WITH_VOLUME_IDS)
        add_volume_ids(tasks, t);
    memcpy(page_add(&tasks->page, key, tasks->text.size), tasks->text.data, tasks->text.size);
}

static const struct answer_kind tasks_kind = {
    .records = 1u << RECORD_TASK,
    .begin = begin_tasks,
    .visit = visit_task,
    .finish = page_finish,
    .free_piece = page_free_piece,
    .free = page_free,
    .framework = page_framework,
};

// ---- tasks with one id ----

static void add_if_seen(struct task_page *tasks, const struct principal *who, struct task *t)
{
    if (t != NULL && master_sees(who, RECORD_TASK, t))
        visit_task(tasks, RECORD_TASK, t);
}

static void add_with_id(struct task_page *tasks, const struct principal *who,
                        const struct framework *f, const char *id)
{
    if (f == NULL)
        return;
    struct task *completed = map_get(&f->completed_by_id, id);
    add_if_seen(tasks, who, map_get(&f->tasks, id));
    add_if_seen(tasks, who, map_get(&f->unreachable, id));
    add_if_seen(tasks, who, completed);
    if (completed != NULL)
        LIST_FOREACH (&completed->by_agent, struct task, by_agent, other)
            add_if_seen(tasks, who, other);
}

// Looks the id up instead of walking all tasks: a client that follows a task's log asks every few
// seconds.
static void respond_with_id(struct master_server *server, struct http_request *r,
                            const char *parameter, const char *id)
{
    const struct master *m = server->core;
    struct task_page *tasks = task_page_new(api_principal(r), parameter);
    const char *framework_id = page_framework(tasks);
    if (framework_id != NULL) {
        add_with_id(tasks, api_principal(r), master_any_framework(m, framework_id), id);
    } else {
        MAP_FOREACH (&m->frameworks, entry)
            add_with_id(tasks, api_principal(r), entry->value, id);
        MAP_FOREACH (&m->completed_ids, entry)
            add_with_id(tasks, api_principal(r), entry->value, id);
    }
    page_respond(&tasks->page, r);
}

// Returns `otherwise` if the number is absent or cannot be parsed. A negative one means no limit,
// as in Mesos: clients ask for all tasks by limit=-1.
static size_t query_number(struct http_request *r, const char *name, size_t otherwise)
{
    const char *text = http_query(r, name);
    int64_t value;
    if (text == NULL || text_parse_i64(text, &value, NULL) < 0)
        return otherwise;
    return value < 0 ? SIZE_MAX : (size_t)value;
}

static void tasks_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_leader(server, r))
        return;
    const struct page_query query = {
        .offset = query_number(r, "offset", 0),
        .limit = query_number(r, "limit", 100),
        .descends = !text_is_equal(http_query(r, "order"), "asc"),
        .filter = text_is_equal(http_query(r, "volume_ids"), "true") ? WITH_VOLUME_IDS : 0,
        .texts[PAGE_FRAMEWORK_ID] = http_query(r, "framework_id"),
    };
    const char *parameter = page_parameter(http_arena(r), &query), *id = http_query(r, "task_id");
    if (id != NULL)
        respond_with_id(server, r, parameter, id);
    else
        master_answers_respond(server, r, &tasks_kind, parameter);
}

const struct api_route master_tasks_routes[] = {
    {"/tasks", ACTION_LOOK, NULL, tasks_endpoint,
     "Tasks; ?limit=, ?offset=, ?order=asc, ?framework_id=, ?task_id=, ?volume_ids=true."},
    {0},
};
