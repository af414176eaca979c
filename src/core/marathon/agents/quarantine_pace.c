// SPDX-License-Identifier: Apache-2.0
//
// Quarantine needs a success on another node as evidence, and full nodes give none. So when one
// user's jobs keep failing on a few agents, and nowhere else, each of those agents gets her jobs
// only one at a time (placement/). No other user is affected. The slowdown ends when her jobs fail
// on further agents, or when anybody's task succeeds on such an agent.

#include "base/log.h"
#include "marathon/agents/quarantine_parts.h"
#include "marathon/instances/owner.h"

#define PACE_MAX_NS (24 * 3600 * NS_PER_S) // the other agents may be full for ever

enum { FAILURES_MIN = 10, USERS_MAX = 10000 };

static struct pace *find(struct paces *paces, const char *agent_id)
{
    for (size_t i = 0; i < paces->count; i++)
        if (strcmp(paces->of[i].agent->id, agent_id) == 0)
            return &paces->of[i];
    return NULL;
}

void pace_note_failure(struct quarantine *all, const struct known_agent *agent,
                       const struct app *app)
{
    const char *user = quarantine_user_of(app);
    int64_t now = all->marathon->now.mono;
    struct paces *paces = map_get(&all->paces, user);
    if (paces == NULL && all->paces.count == USERS_MAX)
        return;
    if (paces == NULL) {
        paces = mem_zalloc(sizeof(*paces));
        map_put(&all->paces, user, paces);
    }
    struct pace *pace = find(paces, agent->id);
    if (pace == NULL) {
        if (paces->count == ARRAY_COUNT(paces->of) || paces->count + 1 >= all->agents.count)
            paces->count = 0; // the fault is probably her own
        pace = &paces->of[paces->count++];
        *pace = (struct pace){.agent = agent, .first_at = now};
    }
    pace->last_at = now;
    if (++pace->count == FAILURES_MIN)
        log_warning("%d jobs of user '%s' in a row have failed on the agent %s (%s). While another "
                    "agent could take that user's jobs, they start there one at a time",
                    FAILURES_MIN, user, agent->host, agent->id);
}

void pace_forget_agent(struct quarantine *all, const struct known_agent *agent)
{
    MAP_FOREACH (&all->paces, entry) {
        struct paces *paces = entry->value;
        struct pace *pace = find(paces, agent->id);
        if (pace != NULL)
            *pace = paces->of[--paces->count];
        if (paces->count == 0)
            mem_free(map_remove(&all->paces, entry->key));
    }
}

struct pace *pace_find(const struct app *app, const char *agent_id)
{
    const struct marathon *m = app->marathon;
    if (m->quarantine->paces.count == 0 || app->owner->name_program == NULL)
        return NULL;
    struct paces *paces = map_get(&m->quarantine->paces, quarantine_user_of(app));
    for (size_t i = 0; paces != NULL && i < paces->count; i++) {
        struct pace *pace = &paces->of[i];
        if (pace->count >= FAILURES_MIN && m->now.mono - pace->first_at < PACE_MAX_NS &&
            (agent_id == NULL || strcmp(pace->agent->id, agent_id) == 0))
            return pace;
    }
    return NULL;
}
