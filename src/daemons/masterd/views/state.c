// SPDX-License-Identifier: Apache-2.0
//
// The v0 endpoints that show the cluster: /state, /slaves and /frameworks. Keys and their order are
// Mesos'. All three consist of the same lists. Each list is written into its own rope (rope.h)
// while the records are visited (answers.h), and the ropes are joined at the end.

#include <stdlib.h>

#include "api/rope.h"
#include "api/v0_json.h"
#include "base/mem.h"
#include "base/text.h"
#include "master/services.h"
#include "masterd/views/answers.h"
#include "masterd/views/scheduled_nodes.h"
#include "masterd/views/sight.h"
#include "masterd/views/v0.h"
#include "wire/wire.h"

// ---- lists that several endpoints have ----

// The parts of one framework's JSON object.
struct framework_part {
    const struct framework *record; // only to be compared: it may be gone
    bool is_completed;
    struct rope members; // before the lists; empty until the framework is visited
    struct rope tasks, unreachable, completed, offers, executors;
    struct rope last; // members behind them
};

struct shown {
    struct master_server *server;
    const struct principal *who;
    struct arena *arena;
    struct v0_texts *texts;
    char *framework_id;          // show only this framework; NULL: all
    struct rope self, self_last; // the master's own members in /state
    size_t active, inactive;     // agent counts, which stand between those two
    struct rope agents, recovered;
    struct map by_id;            // framework id -> struct framework_part
    struct framework_part *last; // the last one that part_of returned
    // The joined result, made in pieces.
    struct rope out;
    enum { AT_START, AT_FRAMEWORKS, AT_COMPLETED, AT_END } stage;
    size_t position; // in by_id
    bool is_behind;  // the list has an entry already
};

static struct shown *shown_new(struct master_server *server, const struct principal *who)
{
    struct shown *shown = mem_zalloc(sizeof(*shown));
    shown->server = server;
    shown->who = who;
    shown->arena = arena_new(0, 0);
    shown->texts = v0_texts_new();
    return shown;
}

static void *begin_shown(struct master_server *server, const char *parameter)
{
    (void)parameter;
    return shown_new(server, master_answers_reader(server));
}

static void part_free(struct framework_part *part)
{
    rope_free(&part->members);
    rope_free(&part->tasks);
    rope_free(&part->unreachable);
    rope_free(&part->completed);
    rope_free(&part->offers);
    rope_free(&part->executors);
    rope_free(&part->last);
    mem_free(part);
}

static bool free_parts(void *made)
{
    struct shown *shown = made;
    MAP_FOREACH (&shown->by_id, entry) {
        part_free(map_remove(&shown->by_id, entry->key));
        if (env_piece_is_over())
            return false;
    }
    return true;
}

static void free_shown(void *made)
{
    struct shown *shown = made;
    mem_free(shown->framework_id);
    rope_free(&shown->self);
    rope_free(&shown->self_last);
    rope_free(&shown->agents);
    rope_free(&shown->recovered);
    map_free(&shown->by_id);
    rope_free(&shown->out);
    arena_free(shown->arena);
    v0_texts_free(shown->texts);
    mem_free(shown);
}

static struct framework_part *part_of(struct shown *shown, const struct framework *f)
{
    if (shown->last != NULL && shown->last->record == f)
        return shown->last;
    struct framework_part *part = map_get(&shown->by_id, f->id);
    if (part == NULL) {
        part = mem_zalloc(sizeof(*part));
        part->record = f;
        map_put(&shown->by_id, f->id, part);
    }
    shown->last = part;
    return part;
}

static void visit_agent(struct shown *shown, const struct agent *a)
{
    if (a->active)
        shown->active++;
    else
        shown->inactive++;
    struct json_writer w = rope_put_begin(&shown->agents);
    json_object_open(&w);
    master_v0_put_agent_members(&w, shown->texts, a, true);
    json_object_close(&w);
    rope_put_end(&shown->agents);
}

static void visit_framework(struct shown *shown, const struct framework *f)
{
    struct framework_part *part = part_of(shown, f);
    part->is_completed = f->completed;
    struct json_writer w = rope_put_begin(&part->members);
    json_object_open(&w);
    master_v0_put_framework_members(&w, f);
    w = rope_put_begin(&part->last);
    master_v0_put_framework_last_members(
        &w, f, principal_sees(shown->who, ACTION_VIEW_SECRETS, f->info->user));
}

static void visit_recovered(struct shown *shown, const struct recovered_agent *r)
{
    struct json_writer w = rope_put_begin(&shown->recovered);
    master_v0_put_recovered_agent(&w, r);
    rope_put_end(&shown->recovered);
}

// Tasks, executors and offers each go into a list of their framework.
static void visit_listed(struct shown *shown, enum master_record kind, const void *record)
{
    struct rope *rope;
    struct json_writer w;
    if (kind == RECORD_TASK) {
        const struct task *t = record;
        struct framework_part *part = part_of(shown, t->framework);
        rope = t->place == TASK_ON_AGENT      ? &part->tasks
               : t->place == TASK_UNREACHABLE ? &part->unreachable
                                              : &part->completed;
        w = rope_put_begin(rope);
        master_put_task_seen(shown->who, &w, shown->texts, shown->arena, t);
    } else if (kind == RECORD_EXECUTOR) {
        rope = &part_of(shown, ((const struct executor *)record)->framework)->executors;
        w = rope_put_begin(rope);
        master_v0_put_executor(&w, shown->arena, record);
    } else {
        rope = &part_of(shown, ((const struct offer *)record)->framework)->offers;
        w = rope_put_begin(rope);
        master_v0_put_offer(&w, shown->arena, record);
    }
    rope_put_end(rope);
}

static void visit_record(void *made, enum master_record kind, void *record)
{
    struct shown *shown = made;
    switch (kind) {
    case RECORD_AGENT:
        visit_agent(shown, record);
        return;
    case RECORD_RECOVERED_AGENT:
        visit_recovered(shown, record);
        return;
    case RECORD_FRAMEWORK:
        visit_framework(shown, record);
        return;
    case RECORD_TASK:
    case RECORD_EXECUTOR:
    case RECORD_OFFER:
        visit_listed(shown, kind, record);
        return;
    }
}

static void put_text(struct rope *out, const char *text)
{
    buf_puts(&out->buf, text);
}

// `key` includes the text around it: ",\"tasks\":[".
static void put_list(struct rope *out, const char *key, struct rope *list)
{
    put_text(out, key);
    rope_join(out, list);
    put_text(out, "]");
}

static void put_agents(struct rope *out, struct shown *shown)
{
    put_list(out, "\"slaves\":[", &shown->agents);
    put_list(out, ",\"recovered_slaves\":[", &shown->recovered);
}

static void put_framework(struct rope *out, struct framework_part *part)
{
    rope_join(out, &part->members);
    put_list(out, ",\"tasks\":[", &part->tasks);
    put_list(out, ",\"unreachable_tasks\":[", &part->unreachable);
    put_list(out, ",\"completed_tasks\":[", &part->completed);
    put_list(out, ",\"offers\":[", &part->offers);
    put_list(out, ",\"executors\":[", &part->executors);
    if (rope_size(&part->last) > 0)
        put_text(out, ",");
    rope_join(out, &part->last);
    put_text(out, "}");
    rope_put_end(out);
}

// Writes a piece of the lists of frameworks. Returns true when they are complete.
static bool put_frameworks(struct shown *shown)
{
    struct rope *out = &shown->out;
    if (shown->stage == AT_START) {
        put_text(out, "\"frameworks\":[");
        shown->stage = AT_FRAMEWORKS;
    }
    for (; shown->stage != AT_END; shown->stage++) {
        struct map_entry *entry;
        while ((entry = map_next(&shown->by_id, &shown->position)) != NULL) {
            struct framework_part *part = entry->value;
            if (part->is_completed == (shown->stage == AT_COMPLETED)) {
                put_text(out, shown->is_behind ? "," : "");
                shown->is_behind = true;
                put_framework(out, part);
            }
            if (env_piece_is_over())
                return false;
        }
        put_text(out, shown->stage == AT_FRAMEWORKS ? "],\"completed_frameworks\":[" : "]");
        shown->position = 0;
        shown->is_behind = false;
    }
    return true;
}

// ---- /state ----

static void put_self(struct json_writer *w, const struct master_server *server)
{
    const struct master *m = server->core;
    json_key_double(w, "start_time", master_v0_seconds(server->started.wall));
    json_key_double(w, "elected_time", master_v0_seconds(server->elected.wall));
    json_key_string(w, "id", m->info->id);
    json_key_string(w, "pid", m->info->pid);
    json_key_string(w, "hostname", m->info->hostname);
    json_key(w, "capabilities");
    json_array_open(w);
    for (size_t i = 0; i < m->info->n_capabilities; i++)
        json_string(w, wire_enum_name(&mesos__v1__master_info__capability__type__descriptor,
                                      (int)m->info->capabilities[i]->type));
    json_array_close(w);
}

// `tells_flags`: include the members that reveal values of flags.
static void put_self_last(struct json_writer *w, const struct master_server *server,
                          bool tells_flags)
{
    const struct master *m = server->core;
    json_key_double(w, "unreachable_slaves", (double)m->unreachable.count);
    json_key_string(w, "leader", m->info->pid);
    json_key(w, "leader_info");
    v0_put_master_info(w, m->info);
    if (tells_flags && server->cluster != NULL)
        json_key_string(w, "cluster", server->cluster);
    if (m->info->domain != NULL) {
        json_key(w, "domain");
        v0_put_domain(w, m->info->domain);
    }
    if (tells_flags && server->log_dir != NULL)
        json_key_string(w, "log_dir", server->log_dir);
    if (tells_flags && server->external_log_file != NULL)
        json_key_string(w, "external_log_file", server->external_log_file);
}

static void put_before_frameworks(struct shown *shown)
{
    struct rope *out = &shown->out;
    struct json_writer w = rope_put_begin(&shown->self);
    json_key_double(&w, "activated_slaves", (double)shown->active);
    json_key_double(&w, "deactivated_slaves", (double)shown->inactive);
    put_text(out, "{");
    rope_join(out, &shown->self);
    put_text(out, ",");
    rope_join(out, &shown->self_last);
    put_text(out, ",");
    put_agents(out, shown);
    put_text(out, ",");
}

static struct http_blob *finish_state(void *made)
{
    struct shown *shown = made;
    if (shown->stage == AT_START)
        put_before_frameworks(shown);
    if (!put_frameworks(shown))
        return NULL;
    put_text(&shown->out, ",\"orphan_tasks\":[],\"unregistered_frameworks\":[]}");
    return rope_take(&shown->out);
}

static void *begin_state(struct master_server *server, const char *parameter)
{
    struct shown *shown = begin_shown(server, parameter);
    struct json_writer w = rope_put_begin(&shown->self);
    api_put_version(&w);
    put_self(&w, server);
    w = rope_put_begin(&shown->self_last);
    bool tells_flags = principal_sees(master_answers_reader(server), ACTION_VIEW_FLAGS, NULL);
    put_self_last(&w, server, tells_flags);
    if (!tells_flags)
        return shown;
    json_key(&w, "flags");
    json_object_open(&w);
    api_put_flags(server->common, &w);
    json_object_close(&w);
    return shown;
}

enum {
    OF_AGENTS = 1u << RECORD_AGENT | 1u << RECORD_RECOVERED_AGENT,
    OF_FRAMEWORKS =
        1u << RECORD_FRAMEWORK | 1u << RECORD_TASK | 1u << RECORD_EXECUTOR | 1u << RECORD_OFFER,
};

static const struct answer_kind state_kind = {
    .records = OF_AGENTS | OF_FRAMEWORKS,
    .begin = begin_state,
    .visit = visit_record,
    .finish = finish_state,
    .free_piece = free_parts,
    .free = free_shown,
};

static void state(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (master_require_leader(server, r))
        master_answers_respond(server, r, &state_kind, "");
}

// ---- /slaves, /frameworks ----

static struct http_blob *finish_slaves(void *made)
{
    AUTO_ROPE struct rope out = {0};
    put_text(&out, "{");
    put_agents(&out, made);
    put_text(&out, "}");
    return rope_take(&out);
}

static const struct answer_kind slaves_kind = {
    .records = OF_AGENTS,
    .begin = begin_shown,
    .visit = visit_record,
    .finish = finish_slaves,
    .free_piece = free_parts,
    .free = free_shown,
};

// ?brief=true is for schedulers that plan ahead. `framework_id` is left out of what is used.
static void *begin_brief(struct master_server *server, const char *parameter)
{
    struct shown *shown = begin_shown(server, parameter);
    if (parameter[0] != '\0' && master_sees_framework_id(server->core, shown->who, parameter))
        shown->framework_id = mem_strdup(parameter);
    return shown;
}

static void visit_brief(void *made, enum master_record kind, void *record)
{
    struct shown *shown = made;
    if (kind != RECORD_AGENT) {
        visit_recovered(shown, record);
        return;
    }
    const struct agent *a = record;
    const struct agent_use *use =
        shown->framework_id != NULL ? map_get(&a->uses, shown->framework_id) : NULL;
    AUTO_RESOURCES struct resources *rest = use != NULL ? resources_copy(a->used) : NULL;
    if (use != NULL)
        resources_subtract_available(rest, use->used); // ACLs may have hidden some of it
    const struct agent *whole = map_get(&shown->server->core->agents, a->id); // `a` may be a sight
    struct json_writer w = rope_put_begin(&shown->agents);
    master_v0_put_brief_agent(&w, shown->texts, a, use != NULL ? rest : a->used,
                              whole != NULL && !list_is_empty(&whole->tasks));
    rope_put_end(&shown->agents);
}

// Unreachable agents are in no snapshot, so they are as of now. They are written in one piece, and
// a cluster that scales itself collects very many. So only the latest are told.
static void put_unreachable_agents(struct json_writer *w, const struct master *m)
{
    const struct map *all = &m->unreachable;
    enum { TOLD_MAX = 1000 };
    size_t left = all->count;
    json_array_open(w);
    MAP_FOREACH (all, entry)
        if (left-- <= TOLD_MAX)
            master_v0_put_unreachable_agent(w, m, entry->value);
    json_array_close(w);
}

// What the frameworks of each user hold now. A service counts its own tasks.
static void put_framework_users(struct json_writer *w, const struct shown *shown)
{
    static const char *const names[] = {"cpus", "mem", "disk", "gpus"};
    struct map users = MAP_INIT;
    MAP_FOREACH (&shown->server->core->frameworks, entry) {
        const struct framework *f = entry->value;
        if (resources_is_empty(f->used) || master_counts_as_service(f) ||
            !master_sees(shown->who, RECORD_FRAMEWORK, f))
            continue;
        if (!map_has(&users, f->info->user))
            map_put(&users, f->info->user, resources_new());
        resources_add(map_get(&users, f->info->user), f->used);
    }
    json_object_open(w);
    MAP_FOREACH (&users, entry) {
        json_key(w, entry->key);
        json_object_open(w);
        for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
            json_key(w, names[i]);
            json_double(w, (double)resources_scalar_of(entry->value, names[i], false) / 1000);
        }
        json_object_close(w);
        resources_free(entry->value);
    }
    json_object_close(w);
    map_free(&users);
}

static struct http_blob *finish_brief(void *made)
{
    struct shown *shown = made;
    AUTO_ROPE struct rope out = {0};
    struct json_writer w;
    put_text(&out, "{");
    put_agents(&out, shown);
    put_text(&out, ",\"unreachable_slaves\":");
    json_begin(&w, &out.buf);
    put_unreachable_agents(&w, shown->server->core);
    put_text(&out, ",\"down_nodes\":");
    json_begin(&w, &out.buf);
    master_put_scheduled_nodes(&w, shown->server, shown->who, true);
    buf_printf(&out.buf, ",\"filter_gpu_resources\":%s",
               shown->server->core->options.filter_gpu_resources ? "true" : "false");
    if (shown->framework_id != NULL) {
        put_text(&out, ",\"without_framework\":");
        json_begin(&w, &out.buf);
        json_string(&w, shown->framework_id);
        put_text(&out, ",\"framework_users\":");
        json_begin(&w, &out.buf);
        put_framework_users(&w, shown);
    }
    put_text(&out, "}");
    return rope_take(&out);
}

static const struct answer_kind brief_kind = {
    .records = OF_AGENTS,
    .begin = begin_brief,
    .visit = visit_brief,
    .finish = finish_brief,
    .free = free_shown,
};

// A single agent needs no walk, and is sent in this turn.
static void respond_slave(struct master_server *server, struct http_request *r, const char *id)
{
    struct shown *shown = shown_new(server, api_principal(r));
    const struct agent *a = map_get(&server->core->agents, id);
    const struct recovered_agent *recovered = map_get(&server->core->recovered, id);
    struct agent_sight sight = {0};
    if (a != NULL)
        visit_agent(shown, master_agent_sight(&sight, api_principal(r), a));
    master_agent_sight_end(&sight);
    if (recovered != NULL)
        visit_recovered(shown, recovered);
    struct http_blob *blob = finish_slaves(shown);
    master_respond_json(r, blob);
    http_blob_release(blob);
    free_shown(shown); // it has no framework
}

static void slaves(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_leader(server, r))
        return;
    const char *id = http_query(r, "slave_id"), *without = http_query(r, "without_framework");
    if (id != NULL)
        respond_slave(server, r, id);
    else if (text_is_equal(http_query(r, "brief"), "true"))
        master_answers_respond(server, r, &brief_kind, without != NULL ? without : "");
    else
        master_answers_respond(server, r, &slaves_kind, "");
}

static void *begin_frameworks(struct master_server *server, const char *parameter)
{
    struct shown *shown = begin_shown(server, parameter);
    shown->framework_id = parameter[0] != '\0' ? mem_strdup(parameter) : NULL;
    return shown;
}

static const char *shown_framework(const void *made)
{
    return ((const struct shown *)made)->framework_id;
}

static struct http_blob *finish_frameworks(void *made)
{
    struct shown *shown = made;
    if (shown->stage == AT_START)
        put_text(&shown->out, "{");
    if (!put_frameworks(shown))
        return NULL;
    put_text(&shown->out, ",\"unregistered_frameworks\":[]}");
    return rope_take(&shown->out);
}

static const struct answer_kind frameworks_kind = {
    .records = OF_FRAMEWORKS,
    .begin = begin_frameworks,
    .visit = visit_record,
    .finish = finish_frameworks,
    .free_piece = free_parts,
    .free = free_shown,
    .framework = shown_framework,
};

static void frameworks(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_leader(server, r))
        return;
    const char *id = http_query(r, "framework_id");
    master_answers_respond(server, r, &frameworks_kind, id != NULL ? id : "");
}

const struct api_route master_state_routes[] = {
    {"/state", ACTION_LOOK, NULL, state, "All that the master knows."},
    {"/slaves", ACTION_LOOK, NULL, slaves,
     "Agents; ?slave_id= for one. ?brief=true shows less of each, and unreachable ones too; "
     "with it, ?without_framework=ID leaves out what that framework uses."},
    {"/frameworks", ACTION_LOOK, NULL, frameworks, "Frameworks; ?framework_id= for one."},
    {0},
};
