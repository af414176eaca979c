// SPDX-License-Identifier: Apache-2.0
//
// The v0 endpoints that choose among tasks or count them: /tasks, /state-summary. Keys and their
// order are Mesos'. Both look at all tasks, in pieces (answers.h), and keep little of them.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/rope.h"
#include "api/v0_json.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "masterd/answers.h"
#include "masterd/sight.h"
#include "masterd/v0.h"
#include "wire/wire.h"

// ---- /tasks ----

struct task_row {
    char *text; // the object
    size_t size;
    bool has_time;
    double time;     // of the first status
    size_t position; // among equals, the order in which they were found
};

// The first ones in the order that was asked for: a heap whose root is the last of them. In the end
// the heap gives them one by one, from the last on, to the places behind it.
struct task_rows {
    struct task_row *rows;
    size_t count;   // in the heap
    size_t ordered; // behind it
    size_t capacity;
    size_t found;
    int (*compare)(const void *left, const void *right);
    size_t limit, offset;
    char *task_id, *framework_id; // only those; NULL: all
    struct arena *arena;
    struct v0_texts *texts;
    struct rope out;
    size_t put; // rows in it
};

// Tasks without a status come first when ascending.
static int compare_ascending(const void *left, const void *right)
{
    const struct task_row *a = left, *b = right;
    if (a->has_time != b->has_time)
        return a->has_time ? 1 : -1;
    if (a->has_time && a->time != b->time)
        return a->time < b->time ? -1 : 1;
    return a->position < b->position ? -1 : a->position > b->position;
}

static int compare_descending(const void *left, const void *right)
{
    const struct task_row *a = left, *b = right;
    if (a->has_time != b->has_time)
        return a->has_time ? -1 : 1;
    if (a->has_time && a->time != b->time)
        return a->time > b->time ? -1 : 1;
    return a->position < b->position ? -1 : a->position > b->position;
}

static void swap_rows(struct task_row *a, struct task_row *b)
{
    struct task_row other = *a;
    *a = *b;
    *b = other;
}

static void sift_up(struct task_rows *rows, size_t at)
{
    while (at > 0 && rows->compare(&rows->rows[at], &rows->rows[(at - 1) / 2]) > 0) {
        swap_rows(&rows->rows[at], &rows->rows[(at - 1) / 2]);
        at = (at - 1) / 2;
    }
}

static void sift_down(struct task_rows *rows)
{
    for (size_t at = 0, child; (child = 2 * at + 1) < rows->count; at = child) {
        if (child + 1 < rows->count &&
            rows->compare(&rows->rows[child + 1], &rows->rows[child]) > 0)
            child++;
        if (rows->compare(&rows->rows[child], &rows->rows[at]) <= 0)
            return;
        swap_rows(&rows->rows[child], &rows->rows[at]);
    }
}

static void read_time(struct task_rows *rows, struct task_row *row, const struct task *t)
{
    if (t->status_count == 0)
        return;
    arena_reset(rows->arena);
    ProtobufCMessage *message;
    int r = wire_decode_own(&mesos__v1__task_status__descriptor, rows->arena, t->statuses[0]->data,
                            t->statuses[0]->size, NULL, &message, NULL);
    CHECK(r == 0); // the core encoded it
    row->has_time = true;
    row->time = ((Mesos__V1__TaskStatus *)message)->timestamp;
}

static void write_row(struct task_rows *rows, struct task_row *row, const struct task *t)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    master_v0_put_task(&w, rows->texts, rows->arena, t);
    row->size = text.size;
    row->text = buf_take(&text);
}

static void visit_row(void *made, enum master_record kind, void *record)
{
    struct task_rows *rows = made;
    CHECK(kind == RECORD_TASK);
    const struct task *t = record;
    if (rows->task_id != NULL && strcmp(rows->task_id, t->id) != 0)
        return;
    struct task_row row = {.position = rows->found++};
    read_time(rows, &row, t);
    size_t wanted = rows->limit > SIZE_MAX - rows->offset ? SIZE_MAX : rows->limit + rows->offset;
    if (rows->count < wanted) {
        if (rows->count == rows->capacity) {
            rows->capacity = rows->capacity > 0 ? 2 * rows->capacity : 64;
            rows->rows = mem_realloc_array(rows->rows, rows->capacity, sizeof(*rows->rows));
        }
        write_row(rows, &row, t);
        rows->rows[rows->count++] = row;
        sift_up(rows, rows->count - 1);
    } else if (rows->count > 0 && rows->compare(&row, &rows->rows[0]) < 0) {
        write_row(rows, &row, t);
        mem_free(rows->rows[0].text);
        rows->rows[0] = row;
        sift_down(rows);
    }
}

// "ascending limit offset framework's-size framework task"; a size of -1, or a '-' before the task:
// any.
static char *tasks_parameter(struct http_request *r, bool ascending, size_t limit, size_t offset)
{
    const char *framework_id = http_query(r, "framework_id"), *task_id = http_query(r, "task_id");
    return arena_printf(http_arena(r), "%d %zu %zu %zd %s%s%s", ascending, limit, offset,
                        framework_id != NULL ? (ssize_t)strlen(framework_id) : -1,
                        framework_id != NULL ? framework_id : "", task_id != NULL ? "=" : "-",
                        task_id != NULL ? task_id : "");
}

static void *begin_rows(struct master_server *server, const char *parameter)
{
    (void)server;
    struct task_rows *rows = mem_zalloc(sizeof(*rows));
    int ascending, at;
    ssize_t size;
    int n =
        sscanf(parameter, "%d %zu %zu %zd%n", &ascending, &rows->limit, &rows->offset, &size, &at);
    CHECK(n == 4); // written a moment ago
    const char *rest = parameter + at + 1;
    rows->compare = ascending ? compare_ascending : compare_descending;
    if (size >= 0) {
        rows->framework_id = mem_strndup(rest, (size_t)size);
        rest += size;
    }
    if (rest[0] == '=')
        rows->task_id = mem_strdup(rest + 1);
    rows->arena = arena_new(0, 0);
    rows->texts = v0_texts_new();
    return rows;
}

static const char *rows_framework(const void *made)
{
    return ((const struct task_rows *)made)->framework_id;
}

// False when the piece was over before.
static bool order_rows(struct task_rows *rows)
{
    while (rows->count > 0) {
        rows->count--;
        rows->ordered++;
        swap_rows(&rows->rows[0], &rows->rows[rows->count]);
        sift_down(rows);
        if (env_piece_is_over())
            return false;
    }
    return true;
}

static struct http_blob *finish_rows(void *made)
{
    struct task_rows *rows = made;
    if (!order_rows(rows))
        return NULL;
    if (rows->put == 0)
        buf_puts(&rows->out.buf, "{\"tasks\":[");
    // No more than offset and limit were kept.
    while (rows->offset < rows->ordered && rows->put < rows->ordered - rows->offset) {
        const struct task_row *row = &rows->rows[rows->offset + rows->put++];
        struct json_writer w = rope_put_begin(&rows->out);
        json_raw(&w, row->text, row->size);
        rope_put_end(&rows->out);
        if (env_piece_is_over())
            return NULL;
    }
    buf_puts(&rows->out.buf, "]}");
    return rope_take(&rows->out);
}

static bool free_some_rows(void *made)
{
    struct task_rows *rows = made;
    while (rows->count + rows->ordered > 0) {
        mem_free(rows->rows[rows->count + rows->ordered - 1].text);
        if (rows->ordered > 0)
            rows->ordered--;
        else
            rows->count--;
        if (env_piece_is_over())
            return false;
    }
    return true;
}

static void free_rows(void *made)
{
    struct task_rows *rows = made;
    rope_free(&rows->out);
    mem_free(rows->rows);
    mem_free(rows->task_id);
    mem_free(rows->framework_id);
    arena_free(rows->arena);
    v0_texts_free(rows->texts);
    mem_free(rows);
}

static const struct answer_kind tasks_kind = {
    .records = 1u << RECORD_TASK,
    .begin = begin_rows,
    .visit = visit_row,
    .finish = finish_rows,
    .free_piece = free_some_rows,
    .free = free_rows,
    .framework = rows_framework,
};

static void show_found(struct task_rows *rows, const struct principal *who, struct task *t)
{
    if (t != NULL && master_sees(who, RECORD_TASK, t))
        visit_row(rows, RECORD_TASK, t);
}

static void show_tasks_of(struct task_rows *rows, const struct principal *who,
                          const struct framework *f)
{
    if (f == NULL)
        return;
    struct task *completed = map_get(&f->completed_by_id, rows->task_id);
    show_found(rows, who, map_get(&f->tasks, rows->task_id));
    show_found(rows, who, map_get(&f->unreachable, rows->task_id));
    show_found(rows, who, completed);
    if (completed != NULL)
        LIST_FOREACH (&completed->by_agent, struct task, by_agent, other)
            show_found(rows, who, other);
}

// Tasks of one id are found by it: who follows a task's log asks each few seconds.
static void respond_tasks(struct master_server *server, struct http_request *r,
                          const char *parameter)
{
    const struct master *m = server->core;
    const struct principal *who = api_principal(r);
    struct task_rows *rows = begin_rows(server, parameter);
    const struct map *const maps[] = {&m->frameworks, &m->completed_ids};
    for (size_t i = 0; i < ARRAY_COUNT(maps); i++) {
        if (rows->framework_id != NULL) {
            show_tasks_of(rows, who, map_get(maps[i], rows->framework_id));
            continue;
        }
        MAP_FOREACH (maps[i], entry)
            show_tasks_of(rows, who, entry->value);
    }
    struct http_blob *blob;
    do
        blob = finish_rows(rows);
    while (blob == NULL);
    AUTO_BUF struct buf whole = {.data = http_blob_copy(blob),
                                 .size = http_blob_size(blob),
                                 .capacity = http_blob_size(blob) + 1};
    api_respond_json(r, &whole);
    http_blob_release(blob);
    while (!free_some_rows(rows)) {
    }
    free_rows(rows);
}

// A whole number of the query, or `otherwise` when there is none that can be read. One below zero
// is beyond all, as in Mesos: clients ask for all tasks by limit=-1.
static size_t query_number(struct http_request *r, const char *name, size_t otherwise)
{
    const char *text = http_query(r, name);
    int64_t value;
    if (text == NULL || text_parse_i64(text, &value, NULL) < 0)
        return otherwise;
    return value < 0 ? SIZE_MAX : (size_t)value;
}

static void tasks(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_leader(server, r))
        return;
    const char *order = http_query(r, "order");
    bool ascending = order != NULL && strcmp(order, "asc") == 0;
    size_t limit = query_number(r, "limit", 100), offset = query_number(r, "offset", 0);
    const char *parameter = tasks_parameter(r, ascending, limit, offset);
    if (http_query(r, "task_id") != NULL)
        respond_tasks(server, r, parameter);
    else
        master_answers_respond(server, r, &tasks_kind, parameter, CONTENT_JSON);
}

// ---- /state-summary ----

// A framework or an agent: its object without what tasks count for it and without its end, numbers
// of tasks by state, and those of the other side that share tasks with it. In the arena.
struct summary {
    struct summary *next; // in the order of the answer
    const char *text;     // NULL: only tasks of it were seen, so that it is not shown
    size_t text_size;
    uint32_t states[TASK_STATE_COUNT];
    uint32_t other_count, other_capacity;
    struct summary **others;
    char id[];
};

// A list of the answer, which is put into it in pieces.
struct summary_list {
    const char *key, *others_key;
    struct map by_id;
    struct summary *first, *last;
    bool is_begun;
    struct summary *at; // the first that was not put wholly
    uint32_t other;     // and of that one's others
};

struct summaries {
    struct master_server *server;
    struct v0_texts *texts;
    struct arena *arena; // one, since to free so many one by one would take milliseconds
    struct buf text;     // of the object that is written
    struct summary_list agents, frameworks;
    struct rope out;
};

static void *begin_summary(struct master_server *server, const char *parameter)
{
    (void)parameter;
    struct summaries *s = mem_zalloc(sizeof(*s));
    s->server = server;
    s->texts = v0_texts_new();
    s->arena = arena_new(0, 0);
    s->agents = (struct summary_list){.key = "slaves", .others_key = "framework_ids"};
    s->frameworks = (struct summary_list){.key = "frameworks", .others_key = "slave_ids"};
    return s;
}

static struct summary *summary_of(struct summaries *s, struct summary_list *list, const char *id)
{
    struct summary *found = map_get(&list->by_id, id);
    if (found == NULL) {
        size_t size = strlen(id) + 1;
        found = arena_zalloc(s->arena, sizeof(*found) + size);
        memcpy(found->id, id, size);
        map_add_borrowed(&list->by_id, found->id, found);
    }
    return found;
}

static void add_other(struct arena *arena, struct summary *s, struct summary *other)
{
    if (s->other_count == s->other_capacity) {
        s->other_capacity = s->other_capacity > 0 ? 2 * s->other_capacity : 4;
        struct summary **larger = arena_calloc(arena, s->other_capacity, sizeof(struct summary *));
        if (s->other_count > 0)
            memcpy(larger, s->others, s->other_count * sizeof(struct summary *));
        s->others = larger;
    }
    s->others[s->other_count++] = other;
}

// An agent has few frameworks, and mostly the tasks of one come together.
static bool has_other(const struct summary *agent, const struct summary *framework)
{
    for (uint32_t i = agent->other_count; i > 0; i--)
        if (agent->others[i - 1] == framework)
            return true;
    return false;
}

static void count_task(struct summaries *s, const struct task *t)
{
    struct summary *agent = summary_of(s, &s->agents, t->agent_id);
    struct summary *framework = summary_of(s, &s->frameworks, t->framework->id);
    agent->states[t->state]++;
    framework->states[t->state]++;
    if (!has_other(agent, framework)) {
        add_other(s->arena, agent, framework);
        add_other(s->arena, framework, agent);
    }
}

// Shows the record whose members are in s->text.
static void show(struct summaries *s, struct summary_list *list, const char *id)
{
    struct summary *shown = summary_of(s, list, id);
    shown->text = arena_dup(s->arena, s->text.data, s->text.size);
    shown->text_size = s->text.size;
    if (list->first == NULL)
        list->first = list->at = shown;
    else
        list->last->next = shown;
    list->last = shown;
}

static void visit_summary(void *made, enum master_record kind, void *record)
{
    struct summaries *s = made;
    if (kind == RECORD_TASK) {
        if (!((const struct task *)record)->framework->completed)
            count_task(s, record);
        return;
    }
    buf_clear(&s->text);
    struct json_writer w;
    json_begin(&w, &s->text);
    json_object_open(&w);
    if (kind == RECORD_AGENT) {
        const struct agent *a = record;
        master_v0_put_agent_members(&w, s->texts, a, false);
        show(s, &s->agents, a->id);
        return;
    }
    CHECK(kind == RECORD_FRAMEWORK);
    const struct framework *f = record;
    if (f->completed)
        return;
    master_v0_put_framework_summary_members(&w, f);
    show(s, &s->frameworks, f->id);
}

static void put_summary(struct rope *out, const struct summary *s, const char *others_key)
{
    static const Mesos__V1__TaskState shown[] = {
        MESOS__V1__TASK_STATE__TASK_STAGING,  MESOS__V1__TASK_STATE__TASK_STARTING,
        MESOS__V1__TASK_STATE__TASK_RUNNING,  MESOS__V1__TASK_STATE__TASK_KILLING,
        MESOS__V1__TASK_STATE__TASK_FINISHED, MESOS__V1__TASK_STATE__TASK_KILLED,
        MESOS__V1__TASK_STATE__TASK_FAILED,   MESOS__V1__TASK_STATE__TASK_LOST,
        MESOS__V1__TASK_STATE__TASK_ERROR,    MESOS__V1__TASK_STATE__TASK_UNREACHABLE,
    };
    struct json_writer w = rope_put_begin(out);
    json_raw(&w, s->text, s->text_size);
    for (size_t i = 0; i < ARRAY_COUNT(shown); i++)
        json_key_u64(&w, wire_enum_name(&mesos__v1__task_state__descriptor, (int)shown[i]),
                     s->states[shown[i]]);
    json_key(&w, others_key);
    json_array_open(&w);
}

// Puts one object, or a piece of it: a framework may have tasks on all agents. False: there is
// more.
static bool put_next(struct rope *out, struct summary_list *list)
{
    enum { CLOCK_EVERY = 64 };
    const struct summary *s = list->at;
    if (list->other == 0)
        put_summary(out, s, list->others_key);
    struct json_writer w = {&out->buf, .needs_comma = list->other > 0};
    while (list->other < s->other_count) {
        json_string(&w, s->others[list->other++]->id);
        if (list->other % CLOCK_EVERY == 0 && env_piece_is_over()) {
            rope_put_end(out);
            return false;
        }
    }
    json_array_close(&w);
    json_object_close(&w);
    rope_put_end(out);
    list->at = s->next;
    list->other = 0;
    return true;
}

// Puts a piece of the list; true when it is whole.
static bool put_list(struct rope *out, struct summary_list *list)
{
    if (!list->is_begun) {
        buf_printf(&out->buf, ",\"%s\":[", list->key);
        out->count = 0;
        list->is_begun = true;
    }
    while (list->at != NULL)
        if (!put_next(out, list) || env_piece_is_over())
            return false;
    return true;
}

static struct http_blob *finish_summary(void *made)
{
    struct summaries *s = made;
    struct rope *out = &s->out;
    if (!s->agents.is_begun) {
        struct json_writer w = rope_put_begin(out);
        json_object_open(&w);
        json_key_string(&w, "hostname", s->server->core->info->hostname);
        if (s->server->cluster != NULL)
            json_key_string(&w, "cluster", s->server->cluster);
    }
    if (!put_list(out, &s->agents))
        return NULL;
    if (!s->frameworks.is_begun)
        buf_puts(&out->buf, "]");
    if (!put_list(out, &s->frameworks))
        return NULL;
    buf_puts(&out->buf, "]}");
    return rope_take(out);
}

static void free_summary(void *made)
{
    struct summaries *s = made;
    map_free(&s->agents.by_id);
    map_free(&s->frameworks.by_id);
    rope_free(&s->out);
    buf_free(&s->text);
    arena_free(s->arena);
    v0_texts_free(s->texts);
    mem_free(s);
}

static const struct answer_kind summary_kind = {
    .records = 1u << RECORD_AGENT | 1u << RECORD_FRAMEWORK | 1u << RECORD_TASK,
    .begin = begin_summary,
    .visit = visit_summary,
    .finish = finish_summary,
    .free = free_summary,
};

static void state_summary(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (master_require_leader(server, r))
        master_answers_respond(server, r, &summary_kind, "", CONTENT_JSON);
}

const struct api_route master_summary_routes[] = {
    {"/state-summary", ACTION_LOOK, NULL, state_summary,
     "Agents and frameworks with numbers of tasks."},
    {"/tasks", ACTION_LOOK, NULL, tasks,
     "Tasks; ?limit=, ?offset=, ?order=asc, ?framework_id=, ?task_id=."},
    {0},
};
