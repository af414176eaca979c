// SPDX-License-Identifier: Apache-2.0
//
// /v2/drains/AGENT closes an agent, and tells for each app with instances there whether the master
// may end them now.

#include <string.h>

#include "marathon/agents/closing.h"
#include "marathon/agents/presence.h"
#include "marathon/apps/census.h"
#include "marathon/apps/move.h"
#include "marathon/recovery/inherit.h"
#include "marathon/state/rest.h"

enum { AGENT_ID_SIZE_MAX = 255 };

// ---- one app ----

struct verdict {
    const char *state; // "moving", "ending", "spare", "blocked" or "bound"
    const char *why;
    size_t needed, left; // ready instances that it must keep, and that it has on other agents
};

bool instance_is_dependable(const struct instance *i)
{
    return instance_is_ready(i) && !instance_is_leaving(i) &&
           instance_trial_left_ms(i, &i->app->current) == 0;
}

size_t app_ready_needed(const struct app *app)
{
    if (app->current.spec.is_daemon || app->is_removed || app->current.spec.instances == 0)
        return 0;
    return app_least_ready(app) > 0 ? app_least_ready(app) : 1; // never the last one
}

// Counts the instances that would serve without the closed agents.
static size_t count_left(const struct app *app)
{
    size_t count = 0;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        count += instance_is_dependable(i) && presence_has(app->marathon, i->agent_id);
    return count;
}

// What an app has on the agent.
struct share {
    size_t listed, alive; // instances; those of them that are not ending yet
    size_t unlisted;      // inherited tasks
};

static void count_on(const struct app *app, const char *agent_id, struct share *here)
{
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        if (!instance_is_leaving(i) || strcmp(i->agent_id, agent_id) != 0)
            continue;
        here->listed++;
        here->alive += instance_is_alive(i);
    }
}

// Returns whether the master would take nothing away by ending the app's tasks on the agent.
static bool may_end(struct app *app, const struct share *here, const struct verdict *v)
{
    if (here->alive + here->unlisted == 0)
        return true;
    return v->left >= v->needed && presence_is_fresh(app);
}

static struct verdict judge(struct app *app, const struct share *here)
{
    size_t wanted = app->current.spec.instances;
    struct verdict v = {
        .state = "moving", .needed = app_ready_needed(app), .left = count_left(app)};
    enum move_state state = MOVE_STUCK;
    if (here->listed > 0)
        state = move_state_of(app, &v.why);
    else
        v.why = "it has tasks that a lost or restored state does not list; a restart replaces them";
    if (state == MOVE_ENDS && may_end(app, here, &v))
        v.state = "ending";
    if (state != MOVE_STUCK)
        return v;
    if (v.needed == 0) {
        v.state = "spare";
        return v;
    }
    bool is_fresh = presence_is_fresh(app);
    if (!app_can_move(app) && here->listed > 0 && here->listed + v.needed > wanted)
        v.state = "bound";
    else if (v.left < v.needed)
        v.state = "blocked";
    else if (is_fresh)
        v.state = "spare";
    else
        v.why = "mesos-marathon asks the master about the other agents";
    return v;
}

void warn_of_leaving(struct rest_call *c, const struct app *app)
{
    size_t leaving = 0, absent = 0;
    bool awaits_home = deployed(app)->plan == PLAN_RESTART && app->current.spec.volume_count > 0;
    if (app->current.spec.is_daemon || (!closings_exist(c->marathon) && !awaits_home))
        return;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        leaving += instance_is_leaving(i);
        if (awaits_home && instance_is_ready(i) && instance_is_outdated(i))
            absent += !presence_has(c->marathon, i->agent_id);
    }
    const char *why;
    if (leaving > 0) {
        move_state_of(app, &why);
        rest_warn(
            c, "%s: %zu of its instances are on machines with a drain or a maintenance window; %s",
            app->id, leaving, why);
    }
    if (absent > 0)
        rest_warn(c,
                  "%s: %zu of its instances wait for their restart, since the agents with their "
                  "volumes take no tasks; see `mesos node list` and `mesos node resume`",
                  app->id, absent);
}

// ---- the agent ----

static void show_app(struct json_writer *w, const char *id, size_t count, const struct verdict *v)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", id);
    JSON_KEY_I64(w, "instances", (int64_t)count);
    JSON_KEY_STRING(w, "state", v->state);
    JSON_KEY_STRING(w, "reason", v->why);
    JSON_KEY_I64(w, "readyElsewhere", (int64_t)v->left);
    JSON_KEY_I64(w, "readyNeeded", (int64_t)v->needed);
    json_object_close(w);
}

static void show_drain(struct rest_call *c, const char *agent_id)
{
    static const struct verdict undefined = {
        .state = "blocked",
        .why = "it has tasks from a lost state, but is not defined; nothing would start them again",
    };
    struct map unlisted = MAP_INIT;
    struct json_writer w;
    inherit_count_on(c->marathon, agent_id, &unlisted);
    rest_open_object(c, &w);
    JSON_KEY_STRING(&w, "agentId", agent_id);
    JSON_KEY_STRING(&w, "frameworkId", c->marathon->framework_id);
    DOC_OPEN_ARRAY(&w, "apps");
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        struct share here = {.unlisted = (uintptr_t)map_remove(&unlisted, entry->key)};
        count_on(entry->value, agent_id, &here);
        if (here.listed + here.unlisted == 0)
            continue;
        struct verdict v = judge(entry->value, &here);
        show_app(&w, entry->key, here.listed + here.unlisted, &v);
    }
    MAP_FOREACH (&unlisted, entry)
        show_app(&w, entry->key, (uintptr_t)entry->value, &undefined);
    json_array_close(&w);
    json_object_close(&w);
    map_free(&unlisted);
}

static bool is_agent_id(const char *text)
{
    size_t size = strlen(text);
    for (size_t at = 0; at < size; at++)
        if (text[at] <= ' ' || text[at] > '~' || text[at] == '/')
            return false;
    return size > 0 && size <= AGENT_ID_SIZE_MAX;
}

void rest_drains(struct rest_call *c)
{
    struct marathon *m = c->marathon;
    const char *rest = c->request->path + strlen("/v2/drains"), *id = rest + (rest[0] == '/');
    if (rest[0] != '/' || !is_agent_id(id)) {
        marathon_answer_error(c->answer, 404, "The path is /v2/drains/ and an agent's whole id");
    } else if (rest_is(c, "DELETE")) {
        closing_end_drain(m, id);
        c->answer->status = 204;
    } else if (!rest_is(c, "PUT") && !rest_is_get(c)) {
        rest_refuse_method(c, "GET, PUT, DELETE");
    } else if (rest_is_get(c) && !closing_is_drained(m, id)) {
        marathon_answer_error(c->answer, 404, "Agent '%s' is not being drained", id);
    } else if (rest_is(c, "PUT") && c->request->size > 0) {
        marathon_answer_error(c->answer, 400, "This request takes no body. Nothing was changed");
    } else if (rest_is(c, "PUT") && !closing_drain(m, id)) {
        marathon_answer_error(c->answer, 429, "Too many agents are being drained");
    } else {
        show_drain(c, id);
    }
}
