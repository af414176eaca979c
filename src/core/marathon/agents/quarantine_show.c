// SPDX-License-Identifier: Apache-2.0
//
// /v2/rests: lists the quarantined agents, and ends a quarantine.

#include "marathon/agents/quarantine_parts.h"
#include "marathon/definition/doc.h"
#include "marathon/state/asker.h"

#define PATH "/v2/rests"

// Writes one quarantine. `work_id` is NULL for a quarantine for all work.
static void show_quarantine(const struct quarantine *all, const char *agent_id, const char *work_id,
                            const struct streak *s, struct json_writer *w)
{
    const struct known_agent *agent = map_get(&all->agents, agent_id);
    if (s->quarantined_ms == 0)
        return;
    json_object_open(w);
    JSON_KEY_STRING(w, "agentId", agent_id);
    JSON_KEY_STRING(w, "host", agent != NULL ? agent->host : agent_id);
    DOC_KEY_OPTIONAL(w, "work", work_id);
    if (work_id == NULL && agent != NULL && !quarantine_holds_for_all(agent)) {
        DOC_OPEN_ARRAY(w, "users");
        MAP_FOREACH (&agent->users, entry)
            json_string(w, entry->key);
        json_array_close(w);
    }
    DOC_KEY_TIME(w, "since", s->quarantined_ms);
    JSON_KEY_U64(w, "failures", s->count);
    JSON_KEY_STRING(w, "taskId", s->task_id);
    JSON_KEY_STRING(w, "message", s->message);
    json_object_close(w);
}

// Lists a quarantine. Its message may quote a task, so only readers of that user's work see it.
static void list_quarantine(struct rest_call *c, const char *agent_id, const char *work_id,
                            const struct streak *s, struct json_writer *w)
{
    ASKER_SHOW(c, s->user, show_quarantine(c->marathon->quarantine, agent_id, work_id, s, w));
}

static char *describe(const struct rest_call *c, struct arena *arena, const char *what,
                      const struct streak *s)
{
    if (!asker_reads(c, s->user))
        return arena_printf(arena, "Rests from %s", what);
    return arena_printf(arena, "Rests from %s: %s", what, s->message);
}

void quarantine_describe(const struct rest_call *c, struct arena *arena, struct map *texts)
{
    const struct quarantine *all = c->marathon->quarantine;
    MAP_FOREACH (&all->agents, entry) {
        const struct known_agent *agent = entry->value;
        const char *what = quarantine_holds_for_all(agent) ? "all work" : "all work of some users";
        if (agent->streak.quarantined_ms != 0)
            map_put(texts, agent->id, describe(c, arena, what, &agent->streak));
    }
    MAP_FOREACH (&all->works, entry) {
        const struct work *work = entry->value;
        if (!work->has_attempts)
            continue; // the queue is not concerned with apps
        MAP_FOREACH (&work->scores, one) {
            const struct streak *s = &((const struct score *)one->value)->streak;
            if (s->quarantined_ms != 0 && !map_has(texts, one->key))
                map_put(texts, one->key, describe(c, arena, work->id, s));
        }
    }
}

static void list_rests(struct rest_call *c)
{
    const struct quarantine *all = c->marathon->quarantine;
    struct json_writer w;
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "rests");
    MAP_FOREACH (&all->agents, entry)
        list_quarantine(c, entry->key, NULL, &((struct known_agent *)entry->value)->streak, &w);
    MAP_FOREACH (&all->works, entry) {
        const struct work *work = entry->value;
        MAP_FOREACH (&work->scores, one)
            list_quarantine(c, one->key, work->id, &((struct score *)one->value)->streak, &w);
    }
    json_array_close(&w);
    json_object_close(&w);
}

void rest_rests(struct rest_call *c)
{
    const char *tail = c->request->path + strlen(PATH);
    bool is_list = tail[0] == '\0' || strcmp(tail, "/") == 0;
    if (is_list && rest_is_get(c))
        list_rests(c);
    else if (is_list)
        rest_refuse_method(c, "GET");
    else if (tail[0] != '/')
        rest_refuse_path(c);
    else if (!rest_is(c, "DELETE"))
        rest_refuse_method(c, "DELETE");
    else if (quarantine_lift(c->marathon, tail + 1))
        c->answer->status = 204;
    else
        marathon_answer_error(c->answer, 404,
                              "No agent with the id '%.200s' is quarantined. GET " PATH
                              " lists those that do",
                              tail + 1);
}
