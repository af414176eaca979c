// SPDX-License-Identifier: Apache-2.0
//
// Decides when a pass is made.

#include "marathon/queue/reclaim.h"

#include "marathon/instances/queue.h"

#define PASS_NS (50 * NS_PER_MS)        // the least time between two passes without offers
#define PASS_NS_PER_ITEM INT64_C(10000) // on top of that, for each task and each line
#define IDLE_NS (2 * NS_PER_S)          // the longest time, for claims and pauses that end

enum { ITEMS_MAX = 100000 }; // or the quotas would be outdated by the next pass

static void on_timer(struct timer *timer, struct instant now)
{
    (void)timer;
    (void)now;
}

void reclaim_begin(struct marathon *m)
{
    m->reclaim = arena_zalloc(m->arena, sizeof(*m->reclaim));
    m->reclaim->timer.run = on_timer;
    claims_begin(m);
}

void reclaim_free(struct marathon *m)
{
    struct reclaim *all = m->reclaim;
    timer_cancel(&m->timers, &all->timer);
    claims_free(m);
    withheld_forget(m);
    pauses_expire(&all->work_pauses, INT64_MAX);
    pauses_expire(&all->node_pauses, INT64_MAX);
    map_free(&all->work_pauses);
    map_free(&all->node_pauses);
}

bool reclaim_waits(const struct marathon *m)
{
    return claims_count(m) > 0;
}

static bool needs_pass(const struct marathon *m)
{
    if (claims_count(m) > 0)
        return true;
    return m->runs->scavenger_count > 0 && (!list_is_empty(queue_apps(m)) || ordinary_runs_wait(m));
}

static void make_pass(struct pass *pass)
{
    struct marathon *m = pass->marathon;
    struct reclaim *all = m->reclaim;
    size_t items = instances_all(m)->count + m->runs->heads.count;
    items = items < ITEMS_MAX ? items : ITEMS_MAX;
    all->next_pass_at = m->now.mono + PASS_NS + (int64_t)items * PASS_NS_PER_ITEM;
    pauses_expire(&all->work_pauses, m->now.mono);
    pauses_expire(&all->node_pauses, m->now.mono);
    nodes_renew(m);
    pass->lacks_facts = !nodes_are_answered(m);
    if (!pass->lacks_facts) {
        ledger_complete(&pass->ledger);
        pass_review_claims(pass);
        pass_serve(pass);
    }
    bool goes_on = pass->lacks_facts || pass->ledger.looks <= 0;
    timer_set(&m->timers, &all->timer, all->next_pass_at + (goes_on ? 0 : IDLE_NS));
}

static void run_pass(struct marathon *m, bool has_offers)
{
    struct pass pass = {.marathon = m};
    runs_settle(m);
    ledger_begin(&pass.ledger, m);
    if (needs_pass(m))
        make_pass(&pass);
    if (has_offers)
        scavengers_place(&pass);
    ledger_end(&pass.ledger);
    map_free(&pass.unclaimed_users);
    m->reclaim->has_passed = true;
}

void reclaim_lend(struct marathon *m)
{
    if (scavengers_may_fit(m))
        run_pass(m, true);
}

void reclaim_follow(struct marathon *m)
{
    struct reclaim *all = m->reclaim;
    if (!all->has_passed && m->is_subscribed && !offers_need_step(m) && needs_pass(m)) {
        if (m->now.mono >= all->next_pass_at)
            run_pass(m, false);
        else
            timer_set(&m->timers, &all->timer, all->next_pass_at);
    }
    all->has_passed = false;
    shadows_forget_idle(order_of(m));
}
