// SPDX-License-Identifier: Apache-2.0
//
// Decides when a pass is made.

#include "marathon/batch/queue/reclaim.h"

#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"

#define PASS_NS (50 * NS_PER_MS)        // the least time between two passes without offers
#define PASS_NS_PER_ITEM INT64_C(10000) // on top of that, for each task and each line
#define IDLE_NS (2 * NS_PER_S)          // the longest time, for claims and pauses that end

enum { ITEMS_MAX = 100000 }; // or the quotas would be outdated by the next pass

void reclaim_begin(struct marathon *m)
{
    m->reclaim = arena_zalloc(m->arena, sizeof(*m->reclaim));
    m->reclaim->timer.run = timer_only_wakes;
}

void reclaim_free(struct marathon *m)
{
    struct reclaim *all = m->reclaim;
    timer_cancel(&m->timers, &all->timer);
    pauses_expire(&all->work_pauses, INT64_MAX);
    pauses_expire(&all->node_pauses, INT64_MAX);
    map_free(&all->work_pauses);
    map_free(&all->node_pauses);
}

bool reclaim_waits(const struct marathon *m)
{
    return holds_count_firm(m) > 0;
}

// Whether apps need a pass. Without jobs they do not, since each round reviews their holds anyway.
static bool apps_need_pass(const struct marathon *m)
{
    if (!list_is_empty(holds_all(m)))
        return true;
    LIST_FOREACH (queue_apps(m), struct app, waiting, app) {
        if (m->runs->active.count == 0)
            break;
        if (m->runs->scavenger_count > 0 || !queue_has_only_spare(app))
            return true;
    }
    return false;
}

static bool runs_need_pass(const struct marathon *m)
{
    return holds_count_firm(m) > 0 || (m->runs->scavenger_count > 0 && ordinary_runs_wait(m));
}

static void begin_pass(struct pass *pass, struct marathon *m, bool may_preempt)
{
    *pass = (struct pass){.marathon = m};
    ledger_begin(&pass->ledger, m);
    if (!may_preempt)
        return;
    pauses_expire(&m->reclaim->work_pauses, m->now.mono);
    pauses_expire(&m->reclaim->node_pauses, m->now.mono);
    nodes_renew(m);
    pass->lacks_facts = !nodes_are_answered(m);
}

static void end_pass(struct pass *pass)
{
    pass->marathon->reclaim->goes_on |= pass->lacks_facts || pass->ledger.looks <= 0;
    ledger_end(&pass->ledger);
    map_free(&pass->unclaimed_users);
}

static void hold_for_apps(struct marathon *m, enum hold_class weakest)
{
    struct pass pass;
    begin_pass(&pass, m, m->runs->scavenger_count > 0);
    pass_serve_apps(&pass, weakest);
    end_pass(&pass);
}

void reclaim_hold_restarts(struct marathon *m)
{
    bool has_restarts = false, has_others = false;
    LIST_FOREACH (queue_apps(m), struct app, waiting, app) {
        has_others |= has_restarts || !app_is_below_grant(app);
        has_restarts |= app_is_below_grant(app);
    }
    if (offers_allow_launch(m) && ((has_restarts && has_others) || !list_is_empty(holds_all(m))))
        hold_for_apps(m, CLASS_RESTART);
}

void reclaim_hold_apps(struct marathon *m)
{
    bool is_contested = m->runs->active.count > 0 && !list_is_empty(queue_apps(m));
    if (offers_allow_launch(m) && (is_contested || !list_is_empty(holds_all(m))))
        hold_for_apps(m, CLASS_APP);
}

static void serve_runs(struct marathon *m, bool has_offers)
{
    struct pass pass;
    runs_settle(m);
    begin_pass(&pass, m, runs_need_pass(m));
    pass_review_holds(&pass, true);
    if (m->runs->scavenger_count > 0)
        pass_serve_runs(&pass);
    if (has_offers)
        scavengers_place(&pass);
    end_pass(&pass);
}

void reclaim_lend(struct marathon *m)
{
    if (!scavengers_may_fit(m))
        return;
    serve_runs(m, true);
    m->reclaim->has_passed = true;
}

void reclaim_follow(struct marathon *m)
{
    struct reclaim *all = m->reclaim;
    bool is_needed = m->is_subscribed && (apps_need_pass(m) || runs_need_pass(m));
    bool is_due = !all->has_passed && !offers_need_step(m) && m->now.mono >= all->next_pass_at;
    if (is_needed && is_due && apps_need_pass(m))
        hold_for_apps(m, CLASS_APP);
    if (is_needed && is_due && runs_need_pass(m))
        serve_runs(m, false);
    if (is_needed && (is_due || all->has_passed)) {
        size_t items = instances_all(m)->count + m->runs->heads.count;
        items = items < ITEMS_MAX ? items : ITEMS_MAX;
        all->next_pass_at = m->now.mono + PASS_NS + (int64_t)items * PASS_NS_PER_ITEM;
        timer_set(&m->timers, &all->timer, all->next_pass_at + (all->goes_on ? 0 : IDLE_NS));
    } else if (is_needed && !offers_need_step(m)) {
        timer_set(&m->timers, &all->timer, all->next_pass_at);
    }
    all->has_passed = all->goes_on = false;
    shadows_forget_idle(order_of(m));
}
