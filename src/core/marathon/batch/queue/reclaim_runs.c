// SPDX-License-Identifier: Apache-2.0
//
// Preempts for ordinary runs. A round without offers goes through the queue, on a cluster that
// seems to have no scavengers. So order, plans and limits decide as always. An element that would
// start in this round gets a claim. It counts as running from then on, and starts before all others
// once its room is offered.

#include <stdlib.h>

#include "marathon/batch/queue/reclaim.h"
#include "marathon/instances/digests.h"
#include "marathon/placement/quarantine_place.h"
#include "marathon/volumes/volume.h"

// ---- claiming ----

static int compare_bids(const void *left, const void *right)
{
    const struct bid *a = left, *b = right;
    int order = price_compare(&a->price, &b->price);
    return order != 0 ? order : strcmp(a->lot->node->id, b->lot->node->id);
}

// Counts the run's tasks and claims, for the constraints that count tasks.
static void count_own(struct picker *picker, struct run *run)
{
    struct marathon *m = run->marathon;
    if (!run->counts_tasks)
        return;
    LIST_FOREACH (&run->app->instances, struct instance, in_app, i)
        if (i->entry != NULL && nodes_find(m, i->agent_id) != NULL)
            picker_take(picker, nodes_find(m, i->agent_id));
    LIST_FOREACH (holds_firm(m), struct room_hold, in_firm, hold)
        for (size_t at = 0; hold->run == run->number && at < hold->part_count; at++)
            picker_take(picker, nodes_find(m, hold->parts[at].entry->id));
}

// Moves the cheapest places for one element to the front of `bids`. False: there are too few.
static bool find_bids(struct round *r, struct run *run, const struct need *need, struct bid *bids)
{
    struct ledger *l = &r->pass->ledger;
    const struct placing p = {
        .marathon = r->marathon, .app = run->app, .version = &run->app->current};
    struct picker picker;
    struct toll toll = {0};
    size_t count = 0, taken = 0;
    picker_begin(&picker, run);
    count_own(&picker, run);
    for (struct spot *at = r->spots; at < r->spots + r->spot_count; at++) {
        const struct node *node = at->site->node;
        if (at->offer->is_claimed || !amounts_hold(&at->left, &need->size))
            continue;
        if (!picker_suits(&picker, node) || quarantine_applies(&p, node->id) ||
            quarantine_shuns(run->app, node->id))
            continue;
        bids[count] = (struct bid){.lot = ledger_lot(l, node->id), .spot = at};
        if (!ledger_price(l, bids[count].lot, need, &bids[count].price))
            continue;
        // Offers would be refused for the sake of free GPUs or of headroom that scavengers hold.
        const struct amounts whole = site_need(at->site, run->line);
        const struct amounts free = ledger_room(bids[count].lot, run->role);
        // The spot does not count the elements that have found free room in this pass.
        const struct amounts most = amounts_sum(free, bids[count].lot->lent);
        if (!r->serves_claims && !amounts_are_zero(node->entry->headroom) &&
            !amounts_hold(&most, &whole))
            continue;
        bids[count++].price.must_wait |= !site_holds(at->site, run->role, &free, &whole);
    }
    qsort(bids, count, sizeof(*bids), compare_bids);
    for (size_t at = 0; at < count && taken < run->nodes; at++)
        if (plans_allow(r, run->line, bids[at].spot->site, &toll) &&
            picker_take(&picker, bids[at].lot->node))
            bids[taken++] = bids[at];
    picker_end(&picker);
    return taken == run->nodes;
}

static void note_claim(struct round *r, struct run *run, const struct bid *bids)
{
    AUTO_FREE struct offer **offers = mem_calloc(run->nodes, sizeof(*offers));
    for (uint32_t rank = 0; rank < run->nodes; rank++)
        offers[rank] = bids[rank].spot->offer;
    run->claimed++;
    round_note_launch(r, run, offers);
}

// `unclaimed` elements have found free room in this pass.
static bool may_go_on(struct round *r, struct run *run, uint32_t unclaimed)
{
    if (r->pass->lacks_facts || r->pass->ledger.looks <= 0) {
        r->looks = 0;
        return false;
    }
    if (run_count_startable(run) <= unclaimed || line_find_excess(run->line) != 0)
        return false;
    return round_open_offers(r, run->line);
}

// Stands in for run_place. Elements that find free room are left to the next offers. Until these
// have started, a user with limits preempts nothing, because her limits do not count them yet.
static size_t claim_room(struct round *r, struct run *run, size_t most, bool *ret_has_refused)
{
    struct arena *arena = r->survey.arena;
    size_t count = 0;
    uint32_t unclaimed = 0;
    if (!may_go_on(r, run, 0))
        return 0;
    struct app *app = run_app(run);
    if (inherit_room(app) == 0 || app_awaits_digest(app, &app->current) ||
        volumes_hinder(r->marathon, &app->current)) {
        *ret_has_refused = true;
        return 0;
    }
    struct claimant c = {.need = {&app->current.spec, run->line->want.size, run->is_exclusive},
                         .class = CLASS_HELD_JOB,
                         .app_id = app->id,
                         .pause_key = arena_printf(arena, "%s %s", run->user, run->kind),
                         .cause = arena_printf(arena, "job %llu", (unsigned long long)run->number),
                         .run = run->number};
    AUTO_FREE struct bid *bids = mem_calloc(r->spot_count + 1, sizeof(*bids));
    while (count < most && may_go_on(r, run, unclaimed) && find_bids(r, run, &c.need, bids)) {
        c.may_claim = !run->share->has_limits || !map_has(&r->pass->unclaimed_users, run->user);
        enum grant grant = pass_grant(r->pass, &c, bids, run->nodes);
        if (grant == GRANT_NONE)
            break;
        if (grant == GRANT_FREE) {
            map_put(&r->pass->unclaimed_users, run->user, run);
            unclaimed++;
            continue;
        }
        note_claim(r, run, bids);
        count++;
    }
    *ret_has_refused = unclaimed > 0;
    if (unclaimed == 0)
        return count;
    // A second turn would find free room for the same elements again.
    return 0;
}

void pass_serve_runs(struct pass *pass)
{
    struct marathon *m = pass->marathon;
    struct round r;
    if (!ordinary_runs_wait(m) || pass->lacks_facts)
        return;
    ledger_complete(&pass->ledger);
    round_begin_without_offers(&r, m);
    r.pass = pass;
    r.place = claim_room;
    r.survey.omits_scavengers = true;
    survey_complete(&r.survey);
    r.spots = arena_calloc(r.survey.arena, pass->ledger.lots.count + 1, sizeof(*r.spots));
    MAP_FOREACH (&pass->ledger.lots, entry) {
        const struct lot *lot = entry->value;
        struct amounts left = amounts_rest(lot->node->total, node_allocated(lot->node));
        left = amounts_rest(amounts_sum(left, amounts_sum(lot->gone, lot->lent)), lot->promised);
        if (left.of[ROOM_CPUS] == 0)
            continue;
        struct site *site = map_get(&r.survey.sites, entry->key);
        site->offered = left;
        r.spots[r.spot_count++] =
            (struct spot){.offer = arena_zalloc(r.survey.arena, sizeof(struct offer)),
                          .site = site,
                          .left = left};
    }
    round_walk_commands(&r);
    round_walk(&r);
    survey_end(&r.survey);
}

// ---- launching ----

// Closes the offers that are not the claim's, and lists one for each agent that has its room.
static size_t open_offers(struct round *r, const struct room_hold *hold, struct offer **offers)
{
    struct map agents = MAP_INIT;
    size_t count = 0;
    for (size_t at = 0; at < hold->part_count; at++)
        map_put(&agents, hold->parts[at].entry->id, r);
    for (struct spot *at = r->spots; at < r->spots + r->spot_count; at++) {
        bool fits = amounts_hold(&at->left, &hold->size) && offer_is_for(at->offer, hold->role);
        at->is_claimed = !fits || map_remove(&agents, at->site->node->id) == NULL;
        if (!at->is_claimed)
            offers[count++] = at->offer;
    }
    map_free(&agents);
    return count;
}

static bool has_victims(const struct marathon *m, const struct room_hold *hold)
{
    for (size_t at = 0; at < hold->part_count; at++) {
        const struct node *node = nodes_find(m, hold->parts[at].entry->id);
        if (node == NULL)
            return true;
        const struct amounts unused = amounts_rest(node->total, node_allocated(node));
        if (!amounts_hold(&unused, &hold->size))
            return true;
    }
    return false;
}

static void launch(struct round *r, struct room_hold *hold, struct run *run)
{
    struct marathon *m = r->marathon;
    AUTO_FREE struct offer **offers = mem_calloc(hold->part_count, sizeof(*offers));
    size_t count = open_offers(r, hold, offers);
    bool has_refused;
    if (count < hold->part_count) {
        if (count > 0 && !has_victims(m, hold))
            runs_keep_offers(m, offers, count);
        return;
    }
    if (m->now.mono < hold->retry_at) {
        order_wake(r->order, hold->retry_at);
        return;
    }
    run->claimed--; // so that it is queued, if it may still start
    run_review(run);
    bool is_done =
        run->line == NULL || round_bars(r, run->line) || run_place(r, run, 1, &has_refused) > 0;
    run->claimed++;
    hold->retry_at = m->now.mono + NS_PER_S; // a victim may still have its port or its GPU
    if (is_done)
        hold_end(m, hold, false);
    else
        run_review(run);
}

void reclaim_launch(struct marathon *m)
{
    struct round r;
    if (holds_count_firm(m) == 0)
        return;
    round_begin(&r, m, CLASS_HELD_JOB);
    LIST_FOREACH (holds_firm(m), struct room_hold, in_firm, hold) {
        struct run *run = hold->run != 0 ? run_find(m, hold->run) : NULL;
        if (run != NULL && run->in_active.is_in && offers_allow_launch(m))
            launch(&r, hold, run);
    }
    survey_end(&r.survey);
}
