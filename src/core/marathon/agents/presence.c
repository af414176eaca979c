// SPDX-License-Identifier: Apache-2.0

#include "marathon/agents/presence.h"

#include "marathon/agents/room.h"
#include "marathon/instances/fleet.h"

struct presence {
    struct map agents;   // the ids of those that are present
    struct map closed;   // the ids of those that are deactivated or drained
    bool has_agents;     // the master has listed them
    int64_t fresh_until; // monotonic
    bool is_asked;
    bool is_outdated;  // the answer that is on its way is outdated
    struct map askers; // ids of apps
};

void presence_begin(struct marathon *m)
{
    m->presence = arena_zalloc(m->arena, sizeof(*m->presence));
}

void presence_free(struct marathon *m)
{
    map_free(&m->presence->agents);
    map_free(&m->presence->closed);
    map_free(&m->presence->askers);
}

void presence_forget(struct marathon *m)
{
    struct presence *p = m->presence;
    p->has_agents = false;
    p->fresh_until = 0;
    p->is_outdated = p->is_asked;
}

bool presence_is_fresh(struct app *app)
{
    struct marathon *m = app->marathon;
    struct presence *p = m->presence;
    if (m->effects.list_agents == NULL)
        return true;
    if (!m->is_subscribed) {
        app_wake(app, m->now.mono + PRESENCE_FRESH_NS);
        return false;
    }
    if (m->now.mono < p->fresh_until)
        return true;
    map_put(&p->askers, app->id, p);
    if (!p->is_asked) {
        p->is_asked = true;
        m->effects.list_agents(m->ctx);
    }
    return false;
}

void presence_note_offer(struct marathon *m, const char *agent_id)
{
    struct presence *p = m->presence;
    if (p->has_agents &&
        m->now.mono >= p->fresh_until) // a fresh answer may be newer than the offer
        map_put(&p->agents, agent_id, p);
}

bool presence_has(const struct marathon *m, const char *agent_id)
{
    return !m->presence->has_agents || map_has(&m->presence->agents, agent_id);
}

bool presence_is_connected(const struct marathon *m, const char *agent_id)
{
    return presence_has(m, agent_id) || map_has(&m->presence->closed, agent_id);
}

void marathon_take_agents(struct marathon *m, const struct room *room, struct instant now)
{
    struct presence *p = m->presence;
    m->now = now;
    if (!p->is_outdated) {
        map_clear(&p->agents);
        for (size_t at = 0; room != NULL && at < room->agent_count; at++)
            map_put(&p->agents, room->agents[at].id, p);
        map_clear(&p->closed);
        for (size_t at = 0; room != NULL && at < room->closed_count; at++)
            map_put(&p->closed, room->closed[at], p);
        p->has_agents = room != NULL;
        p->fresh_until = now.mono + PRESENCE_FRESH_NS;
    }
    p->is_asked = p->is_outdated = false;
    MAP_FOREACH (&p->askers, entry) {
        struct app *app = app_find_any(m, entry->key);
        if (app != NULL)
            app_touch(app);
    }
    map_clear(&p->askers);
}
