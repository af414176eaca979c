// SPDX-License-Identifier: Apache-2.0
//
// Limits the damage of a bad agent while all others are full, so that there is no witness. When one
// user's jobs keep failing on one agent, and nowhere else, that agent gets her jobs only one at a
// time (blame_place.c). No other user is affected. A failure of hers on another agent ends that,
// and so does anybody's success on this agent.

#include "base/log.h"
#include "marathon/agents/blame_parts.h"
#include "marathon/instances/owner.h"

#define PACE_MAX_NS (24 * 3600 * NS_PER_S) // the other agents may be full for ever

enum { FAILURES_MIN = 10, USERS_MAX = 10000 };

void pace_note_failure(struct blame *all, const struct known_agent *agent, const struct app *app)
{
    const char *user = blame_user_of(app);
    int64_t now = all->marathon->now.mono;
    struct pace *pace = map_get(&all->paces, user);
    if (pace == NULL && all->paces.count == USERS_MAX)
        return;
    if (pace == NULL) {
        pace = mem_zalloc(sizeof(*pace));
        map_put(&all->paces, user, pace);
    }
    if (pace->agent != agent)
        *pace = (struct pace){.agent = agent, .first_at = now};
    pace->last_at = now;
    if (++pace->count == FAILURES_MIN)
        log_warning("%d jobs of user '%s' in a row have failed on the agent %s (%s). While another "
                    "agent could take that user's jobs, they start there one at a time",
                    FAILURES_MIN, user, agent->host, agent->id);
}

void pace_forget_agent(struct blame *all, const struct known_agent *agent)
{
    MAP_FOREACH (&all->paces, entry)
        if (((const struct pace *)entry->value)->agent == agent)
            mem_free(map_remove(&all->paces, entry->key));
}

struct pace *pace_find(const struct app *app)
{
    const struct marathon *m = app->marathon;
    if (m->blame->paces.count == 0 || app->owner->name_program == NULL)
        return NULL;
    struct pace *pace = map_get(&m->blame->paces, blame_user_of(app));
    if (pace == NULL || pace->count < FAILURES_MIN)
        return NULL;
    return m->now.mono - pace->first_at < PACE_MAX_NS ? pace : NULL;
}
