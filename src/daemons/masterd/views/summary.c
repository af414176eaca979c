// SPDX-License-Identifier: Apache-2.0
//
// GET /state-summary: agents and frameworks with their task counts. Keys and their order are
// Mesos'. It visits all tasks, in pieces (answers.h), and keeps only the counts.

#include <string.h>

#include "api/rope.h"
#include "api/v0_json.h"
#include "base/check.h"
#include "base/mem.h"
#include "masterd/views/answers.h"
#include "masterd/views/v0.h"
#include "wire/wire.h"

// A framework or an agent: the start of its JSON object, its task counts by state, and the agents
// or frameworks with which it shares tasks. Lives in the arena.
struct summary {
    struct summary *next; // in the order of the answer
    const char *text;     // NULL: only its tasks were visited; it is not shown
    size_t text_size;
    uint32_t states[TASK_STATE_COUNT];
    uint32_t other_count, other_capacity;
    struct summary **others;
    char id[];
};

// One of the answer's two lists. It is written in pieces.
struct summary_list {
    const char *key, *others_key;
    struct map by_id;
    struct summary *first, *last;
    bool is_begun;
    struct summary *at; // the first entry that is not completely written
    uint32_t other;     // the next of its `others` to write
};

struct summaries {
    struct master_server *server;
    struct v0_texts *texts;
    struct arena *arena; // freeing the summaries one by one would take milliseconds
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

// Searches backwards: an agent has few frameworks, and the tasks of one usually come together.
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

// Adds the record whose members are in s->text to the list.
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

// Writes one object, or a piece of it, since a framework may have tasks on all agents. Returns
// false if there is more of it.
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

// Writes a piece of the list. Returns true when it is complete.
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
        master_answers_respond(server, r, &summary_kind, "");
}

const struct api_route master_summary_routes[] = {
    {"/state-summary", ACTION_LOOK, NULL, state_summary,
     "Agents and frameworks with numbers of tasks."},
    {0},
};
