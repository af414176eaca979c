// SPDX-License-Identifier: Apache-2.0
//
// A user's scavengers wait in the lines of a second share, her *shadow*. A shadow has no limits, is
// not stored, and is not among the active shares. So scavengers count in nobody's limits or usage,
// and no round, plan or forecast of ordinary runs sees them.

#include "marathon/batch/queue/queue_parts.h"

static struct share *get_shadow(struct order *order, const char *user)
{
    struct share *share = map_get(&order->shadows, user);
    if (share != NULL)
        return share;
    share = mem_zalloc(sizeof(*share) + strlen(user) + 1);
    memcpy(share->name, user, strlen(user) + 1);
    share->is_shadow = true;
    share->serial = ~++order->last_shadow; // unlike that of any share
    share->terms = share->in_force = TERMS_NONE;
    share->lines = TREE_INIT(line_compare);
    share->runs = TREE_INIT(run_compare_in_share);
    map_add_borrowed(&order->shadows, share->name, share);
    return share;
}

void shadow_count_running(struct run *run, int64_t more)
{
    const struct want want = run_want(run);
    if (run->share == NULL)
        run->share = get_shadow(order_of(run->marathon), run->user);
    amounts_change(&run->share->running, &want.size, more * run->nodes);
    run->share->running_count += more;
}

void shadows_forget_idle(struct order *order)
{
    MAP_FOREACH (&order->shadows, entry) {
        const struct share *share = entry->value;
        if (share->running_count + share->pending_count == 0 && share->runs.count == 0)
            mem_free(map_remove(&order->shadows, share->name));
    }
}

bool ordinary_runs_wait(const struct marathon *m)
{
    size_t count = 0;
    MAP_FOREACH (&order_of(m)->shadows, entry)
        count += ((const struct share *)entry->value)->lines.count;
    return m->runs->heads.count > count;
}
