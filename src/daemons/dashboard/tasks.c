// SPDX-License-Identifier: Apache-2.0
//
// GET /dashboard/tasks: tasks of all places in one table, searched, sorted and paged here, so that
// a page need not hold 100,000 of them. It is made in pieces (masterd/answers.h): each task is
// looked at once, and only those asked for are written.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/rope.h"
#include "base/check.h"
#include "base/mem.h"
#include "dashboard/internal.h"
#include "masterd/answers.h"
#include "model/task_state.h"
#include "proto/master.pb-c.h"

// Bits of places.
enum {
    IN_ACTIVE = 1u << TASK_ON_AGENT,
    IN_UNREACHABLE = 1u << TASK_UNREACHABLE,
    IN_COMPLETED = 1u << TASK_COMPLETED,
};

enum column {
    UPDATED,
    STARTED,
    ID,
    NAME,
    STATE,
    FRAMEWORK,
    AGENT,
    ROLE,
    CPUS,
    MEM,
    DISK,
    GPUS,
};

static const struct dashboard_column columns[] = {
    [UPDATED] = {.name = "updated", .descends = true},
    [STARTED] = {.name = "started", .descends = true},
    [ID] = {.name = "id", .is_text = true},
    [NAME] = {.name = "name", .is_text = true},
    [STATE] = {.name = "state", .is_text = true},
    [FRAMEWORK] = {.name = "framework", .is_text = true},
    [AGENT] = {.name = "agent", .is_text = true},
    [ROLE] = {.name = "role", .is_text = true},
    [CPUS] = {.name = "cpus", .descends = true},
    [MEM] = {.name = "mem", .descends = true},
    [DISK] = {.name = "disk", .descends = true},
    [GPUS] = {.name = "gpus", .descends = true},
};

// What is asked for besides the query. Texts are NULL where any will do.
struct wanted {
    unsigned places;
    unsigned states; // bits; 0: all
    const char *id;  // of one task
    const char *framework_id;
    const char *agent_id;
    const char *executor_id; // a command task's is its own id
    const char *role;
};

struct scan {
    const struct master *m;
    struct arena *arena; // of texts
    struct dashboard_query query;
    struct wanted wanted;
    struct dashboard_cost cost;
    unsigned state_terms[TASK_STATE_COUNT]; // of the query, that the names of states hold
    size_t total, matched;
    size_t counts[TASK_STATE_COUNT]; // of what matched but for the wanted states
    struct dashboard_page page;
    struct rope out;
};

// ---- times ----

// The timestamp of an encoded TaskStatus, without decoding it: seconds, 0 when it has none.
static double status_time(const struct packed *packed)
{
    enum { TIMESTAMP = 6 };
    const uint8_t *at = packed->data, *end = packed->data + packed->size;
    while (at < end) {
        uint64_t values[2] = {0, 0}; // the tag; then a number or a length
        size_t wanted = 1;
        for (size_t i = 0; i < wanted; i++) {
            unsigned shift = 0;
            while (at < end && shift < 64) {
                values[i] |= (uint64_t)(*at & 0x7f) << shift;
                shift += 7;
                if ((*at++ & 0x80) == 0)
                    break;
            }
            if (i == 0 && ((values[0] & 7) == 0 || (values[0] & 7) == 2))
                wanted = 2;
        }
        size_t left = (size_t)(end - at), size = 0;
        switch (values[0] & 7) {
        case 1:
            size = 8;
            break;
        case 2:
            size = values[1] < left ? (size_t)values[1] : left;
            break;
        case 5:
            size = 4;
            break;
        default:
            break;
        }
        if (size > left)
            return 0;
        if (values[0] == (TIMESTAMP << 3 | 1)) {
            double time;
            memcpy(&time, at, sizeof(time));
            return time;
        }
        at += size;
    }
    return 0;
}

static double started(const struct task *t)
{
    return t->status_count > 0 ? status_time(t->statuses[0]) : 0;
}

static double updated(const struct task *t)
{
    return t->status_count > 0 ? status_time(t->statuses[t->status_count - 1]) : 0;
}

// ---- scanning ----

static const char *host_of(const struct master *m, const struct task *t)
{
    const struct agent *a = t->agent != NULL ? t->agent : map_get(&m->agents, t->agent_id);
    return a != NULL ? a->info->hostname : "";
}

static unsigned state_of(const struct task *t)
{
    return (unsigned)t->state < TASK_STATE_COUNT ? (unsigned)t->state : 0;
}

static bool is_wanted(const struct wanted *wanted, const struct task *t)
{
    if ((wanted->places >> t->place & 1) == 0)
        return false;
    if (wanted->agent_id != NULL && strcmp(t->agent_id, wanted->agent_id) != 0)
        return false;
    if (wanted->id != NULL && strcmp(t->id, wanted->id) != 0)
        return false;
    if (wanted->executor_id != NULL &&
        strcmp(t->executor_id != NULL ? t->executor_id : t->id, wanted->executor_id) != 0)
        return false;
    if (wanted->role == NULL)
        return true;
    const char *role = resources_role(t->resources);
    return role != NULL && strcmp(role, wanted->role) == 0;
}

static bool is_found(const struct scan *s, const struct task *t)
{
    const struct dashboard_query *q = &s->query;
    if (q->term_count == 0)
        return true;
    unsigned found = dashboard_terms_in(q, t->id) | dashboard_terms_in(q, t->name) |
                     dashboard_terms_in(q, t->framework->info->name) |
                     dashboard_terms_in(q, t->framework->id);
    if (dashboard_has_all(q, found))
        return true;
    found |= dashboard_terms_in(q, host_of(s->m, t)) | dashboard_terms_in(q, t->agent_id) |
             dashboard_terms_in(q, t->executor_id) | s->state_terms[state_of(t)] |
             dashboard_terms_in(q, resources_role(t->resources));
    return dashboard_has_all(q, found);
}

static const char *text_key(const struct scan *s, const struct task *t)
{
    const char *role;
    switch ((enum column)s->query.column) {
    case NAME:
        return t->name;
    case STATE:
        return task_state_name(t->state);
    case FRAMEWORK:
        return t->framework->info->name;
    case AGENT:
        return host_of(s->m, t);
    case ROLE:
        role = resources_role(t->resources);
        return role != NULL ? role : "";
    default:
        return t->id;
    }
}

static double number_key(const struct scan *s, const struct task *t)
{
    switch ((enum column)s->query.column) {
    case STARTED:
        return started(t);
    case UPDATED:
        return updated(t);
    default:
        return (double)resources_scalar(t->resources, columns[s->query.column].name);
    }
}

static void look_at(struct scan *s, const struct task *t)
{
    if (!is_wanted(&s->wanted, t))
        return;
    s->total++;
    if (!is_found(s, t))
        return;
    unsigned state = state_of(t);
    s->counts[state]++;
    if (s->wanted.states != 0 && (s->wanted.states >> state & 1) == 0)
        return;
    s->matched++;
    union dashboard_key key;
    if (s->query.is_text)
        key.text = text_key(s, t);
    else
        key.number = number_key(s, t);
    dashboard_page_add(&s->page, key, &(struct dashboard_name){t->framework->id, t->id, t->place});
}

static void visit_task(void *made, enum master_record kind, void *record)
{
    (void)kind; // tasks only
    struct scan *s = made;
    dashboard_cost_begin(&s->cost);
    look_at(s, record);
    dashboard_cost_end(&s->cost);
}

// The task of a row, if it is still where it was.
static const struct task *find_task(const struct master *m, const struct dashboard_name *name)
{
    const struct framework *f = map_get(&m->frameworks, name->framework_id);
    if (f == NULL)
        f = map_get(&m->completed_ids, name->framework_id);
    if (f == NULL)
        return NULL;
    if (name->place != TASK_COMPLETED)
        return map_get(name->place == TASK_ON_AGENT ? &f->tasks : &f->unreachable, name->id);
    LIST_FOREACH ((struct list *)(uintptr_t)&f->completed_tasks, struct task, by_place, t) {
        if (strcmp(t->id, name->id) == 0)
            return t;
    }
    return NULL;
}

// ---- answering ----

static void put_task(struct json_writer *w, const struct master *m, const struct task *t)
{
    static const char *const places[] = {
        [TASK_ON_AGENT] = "active",
        [TASK_UNREACHABLE] = "unreachable",
        [TASK_COMPLETED] = "completed",
    };
    json_object_open(w);
    json_key_string(w, "id", t->id);
    json_key_string(w, "name", t->name);
    json_key_string(w, "state", task_state_name(t->state));
    json_key_string(w, "place", places[t->place]);
    json_key_string(w, "framework_id", t->framework->id);
    json_key_string(w, "framework", t->framework->info->name);
    json_key_string(w, "agent_id", t->agent_id);
    json_key_string(w, "host", host_of(m, t));
    json_key_string(w, "executor_id", t->executor_id != NULL ? t->executor_id : t->id);
    json_key_string(w, "role", resources_role(t->resources));
    dashboard_put_resources(w, "resources", t->resources);
    json_key_double(w, "started", started(t));
    json_key_double(w, "updated", updated(t));
    json_object_close(w);
}

static void put_head(struct scan *s)
{
    struct json_writer w = rope_put_begin(&s->out);
    dashboard_put_head(&w, &s->query, s->total, s->matched);
    json_key(&w, "states");
    json_object_open(&w);
    for (unsigned i = 0; i < TASK_STATE_COUNT; i++)
        if (s->counts[i] > 0)
            json_key_u64(&w, task_state_name((Mesos__V1__TaskState)i), s->counts[i]);
    json_object_close(&w);
    json_key(&w, "rows");
    json_array_open(&w);
    s->out.count = 0;
}

static struct http_blob *finish_scan(void *made)
{
    struct scan *s = made;
    if (rope_size(&s->out) == 0) {
        s->query.began = dashboard_cpu_ns();
        s->query.spent = s->cost.spent;
        if (!dashboard_page_find(&s->page))
            return NULL;
        put_head(s);
    }
    const struct dashboard_name *name;
    while ((name = dashboard_page_next(&s->page)) != NULL) {
        const struct task *t = find_task(s->m, name);
        if (t != NULL) {
            struct json_writer w = rope_put_begin(&s->out);
            put_task(&w, s->m, t);
            rope_put_end(&s->out);
        }
        if (env_piece_is_over())
            return NULL;
    }
    buf_puts(&s->out.buf, "]}");
    return rope_take(&s->out);
}

static bool free_page(void *made)
{
    return dashboard_page_free(&((struct scan *)made)->page);
}

static void free_scan(void *made)
{
    struct scan *s = made;
    rope_free(&s->out);
    arena_free(s->arena);
    mem_free(s);
}

// ---- what is asked for ----

static bool read_places(struct http_request *r, unsigned *ret)
{
    static const struct {
        const char *name;
        unsigned places;
    } rows[] = {
        {"all", IN_ACTIVE | IN_UNREACHABLE | IN_COMPLETED},
        {"active", IN_ACTIVE},
        {"unreachable", IN_UNREACHABLE},
        {"completed", IN_COMPLETED},
    };
    const char *place = http_query(r, "place");
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        if (place == NULL || strcmp(place, rows[i].name) == 0) {
            *ret = rows[i].places;
            return true;
        }
    }
    http_respond_text(r, 400, "'place' must be all, active, unreachable or completed, not '%s'",
                      place);
    return false;
}

// ?state=TASK_RUNNING,TASK_FAILED
static bool read_states(struct http_request *r, unsigned *ret)
{
    const char *states = http_query(r, "state");
    *ret = 0;
    for (const char *at = states; at != NULL && *at != '\0';) {
        size_t size = strcspn(at, ",");
        unsigned state = 0;
        while (state < TASK_STATE_COUNT) {
            const char *name = task_state_name((Mesos__V1__TaskState)state);
            if (strlen(name) == size && memcmp(name, at, size) == 0)
                break;
            state++;
        }
        if (state == TASK_STATE_COUNT) {
            http_respond_text(r, 400, "'state' names an unknown state: '%.*s'", (int)size, at);
            return false;
        }
        *ret |= 1u << state;
        at += size + (at[size] == ',');
    }
    return true;
}

// ---- the whole ----

// The texts of what is wanted, in the order in which they stand in the answer's parameter.
enum { TEXT_COUNT = 5 };
static const char **text_of(struct wanted *wanted, size_t i)
{
    const char **const texts[TEXT_COUNT] = {&wanted->id, &wanted->framework_id, &wanted->agent_id,
                                            &wanted->executor_id, &wanted->role};
    return texts[i];
}

// "column descends offset limit places states", for each text its size and itself (-1: any), and
// the words.
static const char *make_parameter(const struct dashboard_query *q, struct wanted *wanted)
{
    AUTO_BUF struct buf out = BUF_INIT;
    buf_printf(&out, "%zu %d %zu %zu %u %u", q->column, q->descends, q->offset, q->limit,
               wanted->places, wanted->states);
    for (size_t i = 0; i < TEXT_COUNT; i++) {
        const char *text = *text_of(wanted, i);
        buf_printf(&out, " %zd ", text != NULL ? (ssize_t)strlen(text) : -1);
        buf_puts(&out, text != NULL ? text : "");
    }
    for (size_t i = 0; i < q->term_count; i++)
        buf_printf(&out, " %s", q->terms[i]);
    return arena_strdup(http_arena(q->r), out.data);
}

static void read_parameter(struct scan *s, const char *parameter)
{
    struct dashboard_query *q = &s->query;
    int descends, at;
    int n = sscanf(parameter, "%zu %d %zu %zu %u %u%n", &q->column, &descends, &q->offset,
                   &q->limit, &s->wanted.places, &s->wanted.states, &at);
    CHECK(n == 6); // written a moment ago
    q->is_text = columns[q->column].is_text;
    q->descends = descends != 0;
    for (size_t i = 0; i < TEXT_COUNT; i++) {
        char *text;
        long size = strtol(parameter + at, &text, 10);
        text++;
        if (size >= 0)
            *text_of(&s->wanted, i) = arena_strndup(s->arena, text, (size_t)size);
        at = (int)(text - parameter) + (size > 0 ? (int)size : 0);
    }
    CHECK(dashboard_query_split(q, arena_strdup(s->arena, parameter + at)));
}

static void *begin_scan(struct master_server *server, const char *parameter)
{
    struct scan *s = mem_zalloc(sizeof(*s));
    s->m = server->core;
    s->arena = arena_new(0, 0);
    read_parameter(s, parameter);
    for (unsigned i = 0; i < TASK_STATE_COUNT; i++)
        s->state_terms[i] = dashboard_terms_in(&s->query, task_state_name((Mesos__V1__TaskState)i));
    dashboard_page_init(&s->page, &s->query);
    return s;
}

static const char *framework_of(const void *made)
{
    return ((const struct scan *)made)->wanted.framework_id;
}

static const struct answer_kind tasks_kind = {
    .records = 1u << RECORD_TASK,
    .begin = begin_scan,
    .visit = visit_task,
    .finish = finish_scan,
    .free_piece = free_page,
    .free = free_scan,
    .framework = framework_of,
};

void dashboard_tasks(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    struct dashboard_query query;
    struct wanted wanted = {
        .id = http_query(r, "id"),
        .framework_id = http_query(r, "framework"),
        .agent_id = http_query(r, "agent"),
        .executor_id = http_query(r, "executor"),
        .role = http_query(r, "role"),
    };
    if (dashboard_begin(server, r) &&
        dashboard_query_read(r, columns, ARRAY_COUNT(columns), &query) &&
        read_places(r, &wanted.places) && read_states(r, &wanted.states))
        master_answers_respond(server, r, &tasks_kind, make_parameter(&query, &wanted),
                               CONTENT_JSON);
}
