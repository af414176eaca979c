// SPDX-License-Identifier: Apache-2.0
//
// Makes the plans of a round (round.h), and says what they leave to later runs.
//
// A plan with a start needs any of the sites that are free then, so it does not choose among them.
// If runs without a limit are in the way, there is no start. The plan then holds the sites on which
// least is lacking. No such run starts there any more, so the lack can only shrink.
//
// A later plan must be over before an earlier one takes its sites, or lie on other sites.

#include <math.h>
#include <stdlib.h>

#include "marathon/runs/round.h"

#define BRIEF_MS (10 * MINUTE_MS) // runs with such a limit pass a plan that has no start
#define WIDEN_MS HOUR_MS          // after each, the first plan holds one more site without a start

// The master may not offer what is free: a quota may forbid it, or another framework sits on it.
#define STALL_NS (30 * NS_PER_S)
#define STALL_GAP_NS (300 * NS_PER_S) // a longer time between two plans ends a stall

enum { SEARCHES_MAX = 16 }; // for a start that all closures allow

struct candidate {
    struct site *site;
    struct amounts room;
    int64_t ready; // by its stays
    int64_t start; // also by its closures
    double lack;   // the part of a task that runs without a limit hold; INFINITY: it is of no use
    bool is_chosen;
};

struct draft {
    struct round *round;
    struct line *line;
    const char *role;
    struct candidate *candidates;
    size_t count;
    int64_t start; // or NO_END
};

// ---- drafting ----

static double find_lack(const struct draft *d, const struct candidate *c)
{
    const struct amounts *size = &d->line->want.size;
    struct amounts left = site_left_at(c->site, d->role, c->room, NO_END - 1);
    double most = 0;
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (size->of[i] > 0)
            most = fmax(most, (double)(size->of[i] - left.of[i]) / (double)size->of[i]);
    return most;
}

// Returns NO_END if an earlier plan or a closure leaves no time.
static int64_t find_opening(const struct draft *d, const struct site *site, int64_t from)
{
    int64_t start = site_open_at(&d->round->survey, site, d->line, from, NULL);
    return want_end(&d->line->want, start) <= site->promised_at ? start : NO_END;
}

static void find_candidates(struct draft *d, bool by_offers)
{
    struct survey *s = &d->round->survey;
    struct picker p;
    d->count = 0;
    d->round->looks -= (int64_t)s->sites.count;
    picker_begin(&p, line_head(d->line));
    MAP_FOREACH (&s->sites, entry) {
        struct candidate c = {.site = entry->value};
        if (find_opening(d, c.site, s->now) == NO_END)
            continue;
        c.room = site_room(s, c.site, d->role, by_offers);
        if (!amounts_hold(&c.room, &d->line->want.size) || !picker_suits(&p, c.site->node))
            continue;
        c.ready = site_ready_at(s, c.site, d->role, c.room, &d->line->want.size);
        if (c.ready == NO_END && c.site->promised_at != NO_END)
            continue;
        c.lack = c.ready == NO_END ? find_lack(d, &c) : 0;
        d->candidates[d->count++] = c;
    }
    picker_end(&p);
}

// The order must not depend on the offers, or the chosen sites would change from round to round.
static int compare_candidates(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    if (a->start != b->start)
        return a->start < b->start ? -1 : 1;
    if (a->lack != b->lack)
        return a->lack < b->lack ? -1 : 1;
    return strcmp(a->site->node->id, b->site->node->id);
}

// Chooses the sites that are ready first, from that time on. Returns false if there are too few.
static bool choose(struct draft *d, int64_t from)
{
    struct picker p;
    size_t count = 0;
    for (struct candidate *c = d->candidates; c < d->candidates + d->count; c++) {
        c->is_chosen = false;
        c->start = find_opening(d, c->site, c->ready > from ? c->ready : from);
        if (c->start == NO_END && c->ready != NO_END)
            c->lack = INFINITY;
    }
    qsort(d->candidates, d->count, sizeof(*d->candidates), compare_candidates);
    picker_begin(&p, line_head(d->line));
    for (struct candidate *c = d->candidates; c < d->candidates + d->count; c++) {
        if (count == d->line->want.nodes || isinf(c->lack))
            break;
        if (!picker_take(&p, c->site->node))
            continue;
        c->is_chosen = true;
        d->start = c->start;
        count++;
    }
    picker_end(&p);
    return count == d->line->want.nodes;
}

// A site that is open early may be closed again when the last one is ready.
static bool find_start(struct draft *d, bool by_offers)
{
    const struct round *r = d->round;
    int64_t from = r->survey.now;
    find_candidates(d, by_offers);
    if (d->count < d->line->want.nodes)
        return false;
    for (unsigned searches = 0; searches < SEARCHES_MAX; searches++) {
        if (!choose(d, from))
            return false;
        if (d->start == from || d->start == NO_END)
            return true;
        if (!r->survey.has_closures && r->plan_count == 0)
            return true;
        from = d->start;
    }
    return false;
}

// Call when the run could start now by the list of nodes, but has not.
static bool has_stalled(struct kind *kind, int64_t now)
{
    if (kind->stalled_since == 0 || now - kind->stalled_at > STALL_GAP_NS)
        kind->stalled_since = now;
    kind->stalled_at = now;
    return now - kind->stalled_since >= STALL_NS;
}

// Under a quota, the end of any task of the role makes room, on whatever node. Returns whether the
// run needs such ends, and has got a plan for them.
static bool plan_within_role(const struct draft *d)
{
    static const struct node nowhere;
    struct round *r = d->round;
    struct survey *s = &r->survey;
    struct site all = {.node = &nowhere};
    struct amounts size = {0};
    amounts_change(&size, &d->line->want.size, d->line->want.nodes);
    MAP_FOREACH (&s->sites, entry) {
        const struct site *site = entry->value;
        if (text_is_equal(site->offered_role, d->role))
            amounts_change(&all.offered, &site->offered, 1);
        for (const struct stay *at = site->stays; at < site->stays + site->stay_count; at++)
            if (strcmp(at->run->role, d->role) == 0)
                site_add_stay(s, &all, at);
    }
    const struct amounts room =
        amounts_rest(all.offered, site_left_at(&all, d->role, (struct amounts){0}, s->now));
    if (!amounts_hold(&room, &size) || amounts_hold(&all.offered, &size))
        return false;
    int64_t start = site_ready_at(s, &all, d->role, room, &size);
    struct plan *plan = &r->plans[r->plan_count++];
    *plan = (struct plan){.role = d->role, .is_of_role = true};
    plan->horizon = start != NO_END ? start : s->now + BRIEF_MS;
    plan->spare = site_left_at(&all, d->role, room, plan->horizon);
    amounts_change(&plan->spare, &size, -1);
    return true;
}

// Returns whether there is a draft to adopt.
static bool make_draft(struct draft *d)
{
    struct marathon *m = d->round->marathon;
    struct kind *kind = d->line->kind;
    bool is_found = find_start(d, false);
    if (!is_found || d->start != d->round->survey.now) {
        kind->stalled_since = 0;
        return is_found;
    }
    if (!has_stalled(kind, m->now.mono)) {
        runs_keep_offers(m, NULL, 0); // its offers may have been declined
        order_wake(d->round->order, kind->stalled_since + STALL_NS);
        return true;
    }
    if (nodes_are_known(m) && plan_within_role(d))
        return false;
    // If the offers suffice, too, it lacks something that the end of no run gives.
    return find_start(d, true) && d->start != d->round->survey.now;
}

// ---- adopting a draft ----

static int64_t find_horizon(const struct draft *d)
{
    int64_t horizon = d->round->survey.now + BRIEF_MS;
    if (d->start != NO_END)
        return d->start;
    for (const struct candidate *c = d->candidates; c < d->candidates + d->count; c++)
        if (c->is_chosen && c->start != NO_END && c->start > horizon)
            horizon = c->start;
    return horizon;
}

// A run without a limit may never end, or end long before the plan's start. So the longer the first
// run waits, the more of their sites it holds.
static size_t count_extra_sites(const struct draft *d)
{
    const struct round *r = d->round;
    int64_t since = d->line->share->moved_at;
    since = d->line->want.since > since ? d->line->want.since : since;
    if (r->plan_count > 0 || d->start - r->survey.now < WIDEN_MS || since > r->survey.now)
        return 0;
    return (size_t)((r->survey.now - since) / WIDEN_MS);
}

static void adopt(const struct draft *d)
{
    struct round *r = d->round;
    struct plan plan = {.role = d->role, .horizon = find_horizon(d)};
    bool takes_any = d->start != NO_END && !line_head(d->line)->counts_tasks;
    size_t extra = count_extra_sites(d);
    for (struct candidate *c = d->candidates; c < d->candidates + d->count; c++) {
        struct stake *stake = &c->site->stakes[r->plan_count];
        if (takes_any && c->start <= d->start) {
            stake->is = STAKE_ANY;
            plan.slack += !c->is_chosen;
        } else if (c->is_chosen) {
            stake->is = STAKE_THIS;
        } else if (extra > 0 && c->ready == NO_END) {
            stake->is = STAKE_THIS;
            extra--;
        } else {
            continue;
        }
        stake->spare = site_left_at(c->site, d->role, c->room, plan.horizon);
        amounts_change(&stake->spare, &d->line->want.size, -1);
        if (c->is_chosen)
            c->site->promised_at = d->start != NO_END ? d->start : r->survey.now;
    }
    r->plans[r->plan_count++] = plan;
    r->is_summed = false;
}

void plans_make(struct round *r)
{
    if (r->planned_count == r->waiting_count || r->plan_count == PLANS_MAX)
        return;
    survey_complete(&r->survey);
    AUTO_FREE struct candidate *candidates =
        mem_calloc(r->survey.sites.count + 1, sizeof(*candidates));
    while (r->planned_count < r->waiting_count && r->plan_count < PLANS_MAX) {
        struct line *line = r->waiting[r->planned_count++];
        struct draft d = {
            .round = r, .line = line, .role = line_head(line)->role, .candidates = candidates};
        if (make_draft(&d))
            adopt(&d);
    }
}

// ---- what the plans leave ----

// Returns whether a task of the line, if it ends then, takes from what the plan counts on.
static bool is_in_way(const struct round *r, size_t plan, const struct line *line,
                      const struct site *site, int64_t end)
{
    if (end <= r->plans[plan].horizon)
        return false;
    if (r->plans[plan].is_of_role)
        return strcmp(line_head(line)->role, r->plans[plan].role) == 0;
    if (site->stakes[plan].is == STAKE_NONE)
        return false;
    return site->node->pool_count < 2 ||
           !site_keeps_apart(site, line_head(line)->role, r->plans[plan].role);
}

bool plans_allow(const struct round *r, const struct line *line, const struct site *site,
                 struct toll *toll)
{
    int64_t end = r->fills_gaps ? want_end(&line->want, r->survey.now) : NO_END;
    struct toll after = *toll;
    for (size_t i = 0; i < r->plan_count; i++) {
        const struct stake *stake = &site->stakes[i];
        if (!is_in_way(r, i, line, site, end))
            continue;
        if (r->plans[i].is_of_role) {
            struct amounts size = {0};
            amounts_change(&size, &line->want.size, (int64_t)++after.of[i]);
            if (!amounts_hold(&r->plans[i].spare, &size))
                return false;
            continue;
        }
        if (amounts_hold(&stake->spare, &line->want.size))
            continue;
        if (stake->is == STAKE_THIS || ++after.of[i] > r->plans[i].slack)
            return false;
    }
    *toll = after;
    return true;
}

void plans_note_launch(struct round *r, const struct line *line, struct site *site)
{
    for (size_t i = 0; i < r->plan_count; i++) {
        struct stake *stake = &site->stakes[i];
        if (!is_in_way(r, i, line, site, want_end(&line->want, r->survey.now)))
            continue;
        if (r->plans[i].is_of_role) {
            amounts_change(&r->plans[i].spare, &line->want.size, -1);
        } else if (amounts_hold(&stake->spare, &line->want.size)) {
            amounts_change(&stake->spare, &line->want.size, -1);
        } else {
            stake->is = STAKE_NONE;
            r->plans[i].slack--;
        }
    }
}

struct amounts plans_leave(const struct round *r, const struct site *site, struct amounts left)
{
    for (size_t i = 0; i < r->plan_count && site->node->pool_count < 2; i++) {
        const struct stake *stake = &site->stakes[i];
        if (stake->is == STAKE_THIS || (stake->is == STAKE_ANY && r->plans[i].slack == 0))
            left = amounts_least(left, stake->spare);
    }
    return left;
}
