// SPDX-License-Identifier: Apache-2.0

#include "marathon/api/stakes.h"

#include "marathon/apps/apps.h"
#include "marathon/definition/doc.h"
#include "marathon/state/rest.h"

#define PATH "/v1/stakes"

enum { AGENTS_MAX = 1000, READY_ON_MAX = 100 };

// What an app has on the agents.
struct stake {
    const struct app *app; // NULL: it has only inherited tasks, and is not defined
    size_t count;
    const char *agent_id; // one of them
};

// What runs on one agent.
struct load {
    size_t instances; // of apps and jobs, without those whose tasks are ending
    size_t jobs;
};

struct stakes {
    struct rest_call *call;
    struct map agents; // id -> struct load
    struct map apps;   // id -> struct stake
};

static void add_stake(struct stakes *s, const char *app_id, const char *agent_id, size_t count)
{
    struct stake *stake = map_get(&s->apps, app_id);
    if (stake == NULL) {
        stake = arena_alloc(s->call->arena, sizeof(*stake));
        *stake = (struct stake){.app = app_find(s->call->marathon, app_id), .agent_id = agent_id};
        map_put(&s->apps, app_id, stake);
    }
    stake->count += count;
}

static void count_instances(struct stakes *s)
{
    MAP_FOREACH (instances_all(s->call->marathon), entry) {
        const struct instance *i = entry->value;
        struct load *load = i->agent_id != NULL ? map_get(&s->agents, i->agent_id) : NULL;
        if (load == NULL || !instance_is_alive(i))
            continue;
        if (i->state != INSTANCE_SCHEDULED && !i->is_killing)
            load->instances++;
        if (i->app->owner == &apps_owner)
            add_stake(s, i->app->id, i->agent_id, 1);
        else
            load->jobs++;
    }
}

static void count_inherited(struct stakes *s)
{
    MAP_FOREACH (&s->agents, agent) {
        struct map counts = MAP_INIT;
        inherit_count_on(s->call->marathon, agent->key, &counts);
        MAP_FOREACH (&counts, entry) {
            struct load *load = agent->value;
            load->instances += (uintptr_t)entry->value;
            if (inherit_is_app_key(entry->key))
                add_stake(s, entry->key, agent->key, (uintptr_t)entry->value);
            else
                load->jobs += (uintptr_t)entry->value;
        }
        map_free(&counts);
    }
}

// `readyOn` has an agent for each of the first instances, so a client can leave out those that the
// master knows to be away.
static void show_elsewhere(const struct stakes *s, const struct app *app, struct json_writer *w)
{
    size_t count = 0;
    DOC_OPEN_ARRAY(w, "readyOn");
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (!instance_is_dependable(i) || map_has(&s->agents, i->agent_id))
            continue;
        if (count++ < READY_ON_MAX)
            json_string(w, i->agent_id);
    }
    json_array_close(w);
    JSON_KEY_U64(w, "readyElsewhere", count);
}

static void show_stake(const struct stakes *s, const char *id, const struct stake *stake,
                       struct json_writer *w)
{
    const struct app *app = stake->app;
    json_object_open(w);
    JSON_KEY_STRING(w, "id", id);
    JSON_KEY_STRING(w, "agentId", stake->agent_id);
    JSON_KEY_U64(w, "instances", stake->count);
    JSON_KEY_BOOL(w, "isUndefined", app == NULL);
    JSON_KEY_BOOL(w, "hasVolumes",
                  app != NULL &&
                      app->current.spec.volume_count + app->current.spec.mount_count > 0);
    JSON_KEY_BOOL(w, "isDaemon", app != NULL && app->current.spec.is_daemon);
    JSON_KEY_U64(w, "readyNeeded", app != NULL ? app_ready_needed(app) : 0);
    if (app != NULL) {
        show_elsewhere(s, app, w);
    } else {
        DOC_KEY_RAW(w, "readyOn", "[]");
        JSON_KEY_U64(w, "readyElsewhere", 0);
    }
    json_object_close(w);
}

static void show_stakes(const struct stakes *s)
{
    struct json_writer w;
    rest_open_object(s->call, &w);
    JSON_KEY_STRING(&w, "frameworkId", s->call->marathon->framework_id);
    DOC_OPEN_ARRAY(&w, "agents");
    MAP_FOREACH (&s->agents, entry) {
        const struct load *load = entry->value;
        json_object_open(&w);
        JSON_KEY_STRING(&w, "id", entry->key);
        JSON_KEY_U64(&w, "jobs", load->jobs);
        JSON_KEY_U64(&w, "instances", load->instances);
        json_object_close(&w);
    }
    json_array_close(&w);
    DOC_OPEN_ARRAY(&w, "apps");
    MAP_FOREACH (&s->apps, entry)
        show_stake(s, entry->key, entry->value, &w);
    json_array_close(&w);
    json_object_close(&w);
}

void rest_stakes(struct rest_call *c)
{
    struct stakes s = {.call = c};
    const char *id;
    if (strcmp(c->request->path, PATH) != 0) {
        rest_refuse_path(c);
        return;
    }
    if (!rest_is_get(c)) {
        rest_refuse_method(c, "GET");
        return;
    }
    for (size_t at = 0; s.agents.count <= AGENTS_MAX && (id = rest_query_next(c, "agent", &at));)
        map_put(&s.agents, id, arena_zalloc(c->arena, sizeof(struct load)));
    if (s.agents.count == 0 || s.agents.count > AGENTS_MAX) {
        marathon_answer_error(c->answer, 400, "Name 1 to %d agents, each as agent=ID", AGENTS_MAX);
    } else {
        count_instances(&s);
        count_inherited(&s);
        show_stakes(&s);
    }
    map_free(&s.agents);
    map_free(&s.apps);
}
