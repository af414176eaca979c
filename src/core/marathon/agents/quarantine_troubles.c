// SPDX-License-Identifier: Apache-2.0
//
// Reports a quarantine as a trouble, unless chance explains it.

#include "marathon/agents/quarantine_parts.h"
#include "marathon/state/findings.h"

// Shorter streaks may be chance: if a fifth of all tasks fail, 1 agent in 125 begins with three.
enum { TELLING_STREAK = 5 };

// `work_id` is NULL for a quarantine for all work.
static void raise_quarantine(struct findings *f, const char *agent_id, const char *work_id,
                             const struct streak *streak)
{
    f->looks--;
    if (streak->quarantined_ms == 0)
        return;
    if (work_id != NULL && streak->count < TELLING_STREAK)
        return;
    const struct known_agent *agent = map_get(&f->marathon->quarantine->agents, agent_id);
    AUTO_FREE char *key = mem_printf("%s%s", agent_id, work_id != NULL ? work_id : "");
    findings_raise(f, &(struct trouble){
                          .kind = work_id != NULL ? TROUBLE_AGENT_RESTS_FROM : TROUBLE_AGENT_RESTS,
                          .subject = agent != NULL ? agent->host : agent_id,
                          .key = key,
                          .values = {agent_id, work_id},
                          .since_ns = streak->quarantined_ms * NS_PER_MS,
                      });
}

bool quarantine_find_troubles(struct findings *f)
{
    const struct quarantine *all = f->marathon->quarantine;
    while (f->looks > 0) {
        const struct map_entry *entry = findings_next(f, &all->works);
        if (entry == NULL)
            break;
        const struct work *work = entry->value;
        MAP_FOREACH (&work->scores, one)
            raise_quarantine(f, one->key, work->id, &((const struct score *)one->value)->streak);
    }
    if (f->looks <= 0)
        return false;
    if (all->quarantined_count > 0)
        MAP_FOREACH (&all->agents, entry)
            raise_quarantine(f, entry->key, NULL,
                             &((const struct known_agent *)entry->value)->streak);
    return true;
}
