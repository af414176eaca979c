// SPDX-License-Identifier: Apache-2.0
//
// The stored form of the quarantines: {"agents": [...], "works": [...]}. It is written when a
// quarantine begins or ends, or its agent is tried. Other failures are not stored.

#include "marathon/agents/quarantine_parts.h"
#include "marathon/definition/doc.h"
#include "marathon/instances/instances.h"

enum { STORED_MAX = 500 }; // quarantines of each kind; a new leader finds the others again

// ---- times ----

static int64_t to_wall_ms(const struct marathon *m, int64_t mono)
{
    return marathon_now_ms(m) + (mono - m->now.mono) / NS_PER_MS;
}

static int64_t read_span(const struct json_tree *json, const char *key)
{
    double ms = json_tree_number(json, key);
    return ms > 0 && ms < 1e9 ? (int64_t)ms * NS_PER_MS : 0;
}

// This machine's clock may differ from the former leader's. So the result is at most `ahead_ns` in
// the future, and at most a day in the past.
static int64_t read_time(const struct marathon *m, const struct json_tree *json, const char *key,
                         int64_t ahead_ns)
{
    const int64_t day_ns = 24 * 3600 * NS_PER_S;
    double ns = (json_tree_number(json, key) - (double)marathon_now_ms(m)) * NS_PER_MS;
    if (ns > (double)ahead_ns)
        return m->now.mono + ahead_ns;
    return m->now.mono + (ns > (double)-day_ns ? (int64_t)ns : -day_ns);
}

// ---- writing ----

static void put_streak(const struct marathon *m, const struct streak *s, struct json_writer *w)
{
    JSON_KEY_I64(w, "since", s->quarantined_ms);
    JSON_KEY_U64(w, "count", s->count);
    JSON_KEY_I64(w, "first", to_wall_ms(m, s->first_at));
    JSON_KEY_I64(w, "last", to_wall_ms(m, s->last_at));
    JSON_KEY_I64(w, "try", to_wall_ms(m, s->try_at));
    JSON_KEY_I64(w, "pause", s->pause_ns / NS_PER_MS);
    JSON_KEY_I64(w, "longest", s->longest_ns / NS_PER_MS);
    JSON_KEY_STRING(w, "task", s->task_id);
    JSON_KEY_STRING(w, "message", s->message);
}

static void put_names(const char *key, const struct map *names, struct json_writer *w)
{
    json_key(w, key);
    json_array_open(w);
    MAP_FOREACH (names, entry)
        json_string(w, entry->key);
    json_array_close(w);
}

static void put_agent(const struct marathon *m, const struct known_agent *agent,
                      struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "agent", agent->id);
    JSON_KEY_STRING(w, "host", agent->host);
    put_streak(m, &agent->streak, w);
    put_names("programs", &agent->programs, w);
    put_names("users", &agent->users, w);
    json_object_close(w);
}

static void put_work(const struct marathon *m, const struct work *work, const char *agent_id,
                     const struct score *score, struct json_writer *w)
{
    const struct known_agent *agent = map_get(&m->quarantine->agents, agent_id);
    const char *witness_id = work_find_finisher(work, m->now.mono);
    json_object_open(w);
    JSON_KEY_STRING(w, "work", work->id);
    JSON_KEY_I64(w, "configured", work->configured_at);
    JSON_KEY_BOOL(w, "attempts", work->has_attempts);
    JSON_KEY_STRING(w, "agent", agent_id);
    JSON_KEY_STRING(w, "host", agent != NULL ? agent->host : agent_id);
    put_streak(m, &score->streak, w);
    if (witness_id != NULL) {
        const struct score *witness = map_get(&work->scores, witness_id);
        JSON_KEY_STRING(w, "witness", witness_id);
        JSON_KEY_I64(w, "finished", to_wall_ms(m, witness->finished_at));
    }
    json_object_close(w);
}

static char *write_rests(const struct marathon *m, const char *id)
{
    (void)id;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    size_t agent_count = 0, work_count = 0;
    doc_begin(&w, &out);
    DOC_OPEN_ARRAY(&w, "agents");
    MAP_FOREACH (&m->quarantine->agents, entry) {
        const struct known_agent *agent = entry->value;
        if (agent->streak.quarantined_ms != 0 && agent_count++ < STORED_MAX)
            put_agent(m, agent, &w);
    }
    json_array_close(&w);
    DOC_OPEN_ARRAY(&w, "works");
    MAP_FOREACH (&m->quarantine->works, entry) {
        const struct work *work = entry->value;
        MAP_FOREACH (&work->scores, one) {
            const struct score *score = one->value;
            if (score->streak.quarantined_ms != 0 && work_count++ < STORED_MAX)
                put_work(m, work, one->key, score, &w);
        }
    }
    json_array_close(&w);
    json_object_close(&w);
    return agent_count + work_count > 0 ? buf_take(&out) : NULL;
}

// ---- reading ----

static void read_streak(const struct marathon *m, const struct json_tree *json, struct streak *s)
{
    int64_t pause_ns = read_span(json, "pause");
    mem_free(s->task_id);
    mem_free(s->message);
    mem_free(s->user);
    *s = (struct streak){
        .count = (uint32_t)json_tree_integer(json, "count"),
        .first_at = read_time(m, json, "first", 0),
        .last_at = read_time(m, json, "last", 0),
        .longest_ns = read_span(json, "longest"),
        .task_id = mem_strdup(json_tree_text(json, "task")),
        .message = mem_strdup(json_tree_text(json, "message")),
        .pause_ns = pause_ns,
        .try_at = read_time(m, json, "try", pause_ns),
        .quarantined_ms = json_tree_integer(json, "since"),
    };
}

static void read_names(const struct json_tree *list, struct map *names)
{
    JSON_TREE_FOREACH (list, one)
        if (one->type == JSON_TREE_TEXT)
            map_put(names, one->text, names);
}

static struct known_agent *open_agent(struct quarantine *all, const struct json_tree *json)
{
    return quarantine_see_agent(all, json_tree_text(json, "agent"), json_tree_text(json, "host"));
}

static void read_agent(struct quarantine *all, const struct json_tree *json)
{
    struct known_agent *agent = open_agent(all, json);
    if (agent->streak.quarantined_ms != 0 || json_tree_integer(json, "since") == 0)
        return;
    read_streak(all->marathon, json, &agent->streak);
    read_names(json_tree_get(json, "programs"), &agent->programs);
    read_names(json_tree_get(json, "users"), &agent->users);
    all->quarantined_count++;
}

static void read_work(struct quarantine *all, const struct json_tree *json)
{
    const char *id = json_tree_text(json, "work");
    struct work *work = map_get(&all->works, id);
    if (work == NULL)
        work = quarantine_add_work(all, id, json_tree_integer(json, "configured"),
                                   json_tree_is_true(json, "attempts"));
    struct score *score = work_open_score(work, open_agent(all, json)->id);
    read_streak(all->marathon, json, &score->streak);
    score->failures = score->streak.count;
    if (work->failed_at == 0 || score->streak.last_at > work->failed_at)
        work->failed_at = score->streak.last_at;
    if (score->streak.longest_ns > work->longest_ns)
        work->longest_ns = score->streak.longest_ns;
    if (!json_tree_has(json, "witness"))
        return;
    struct score *witness = work_open_score(work, json_tree_text(json, "witness"));
    witness->finished_at = read_time(all->marathon, json, "finished", 0);
    witness->successes = 1;
}

static int read_rests(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    JSON_TREE_FOREACH (json_tree_get(record->json, "agents"), one)
        read_agent(m->quarantine, one);
    JSON_TREE_FOREACH (json_tree_get(record->json, "works"), one)
        read_work(m->quarantine, one);
    quarantine_resume(m->quarantine);
    return 0;
}

const struct stored_kind stored_rests = {
    .prefix = "rests",
    .id = STORED_ALONE,
    .write = write_rests,
    .read = read_rests,
};
