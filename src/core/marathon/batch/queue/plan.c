// SPDX-License-Identifier: Apache-2.0
//
// Makes the plans of a round (round.h), and says what they leave to later runs.
//
// A plan can use any of the sites that are free at its start, so it does not choose among them. If
// runs without a limit are in the way, that start depends on their assumed ends (site.c).
//
// A later plan lies on sites that the earlier runs cannot use. Only a plan that has stood for days
// lets later plans have its sites, until its start.

#include <stdlib.h>

#include "marathon/batch/queue/round.h"
#include "marathon/instances/shared_gpus.h"
#include "marathon/placement/pack.h"
#include "marathon/placement/quarantine_place.h"
#include "model/gpu_share.h"

#define TOGETHER_MS 500    // tasks that were launched together report their starts within this time
#define LENIENT_MS HOUR_MS // light users may pass a plan with an assumed start for so long

// A plan stalls if free room is not offered: a quota forbids it, or another framework holds it.
#define STALL_NS (30 * NS_PER_S)
#define STALL_GAP_NS (300 * NS_PER_S) // a longer time between two plans ends a stall

enum { SEARCHES_MAX = 16 }; // for a start that all closures allow

struct candidate {
    struct site *site;
    size_t id_place; // the site's
    struct amounts room;
    int64_t ready; // by its stays
    int64_t start; // also by its closures
    bool is_chosen;
};

struct draft {
    struct round *round;
    struct line *line;
    const char *role;
    struct candidate *candidates;
    size_t count;
    int64_t start;
    bool has_intruders;  // only apps or other frameworks rule some site out
    bool is_interrupted; // it holds what it can, until those have gone or lost agents are back
};

// ---- drafting ----

// Returns NO_END if an earlier plan or a closure leaves no time.
static int64_t find_opening(const struct draft *d, const struct site *site, int64_t from)
{
    int64_t start = site_open_at(&d->round->survey, site, d->line, from, NULL);
    return time_add(start, want_planned_length(&d->line->want)) <= site->promised_at ? start
                                                                                     : NO_END;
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
        if (c.site->is_contested || find_opening(d, c.site, s->now) == NO_END)
            continue;
        if (quarantine_shuns(line_head(d->line)->app, c.site->node->id))
            continue;
        const struct amounts need = site_need(c.site, d->line);
        c.room = site_room(s, c.site, d->role, by_offers);
        bool is_invaded = !amounts_hold(&c.room, &need);
        if (is_invaded)
            c.room = node_most(c.site->node, d->role);
        if (!amounts_hold(&c.room, &need) || !picker_suits(&p, c.site->node))
            continue;
        d->has_intruders = d->has_intruders || is_invaded;
        if (is_invaded && !d->is_interrupted)
            continue;
        c.ready = site_ready_at(s, c.site, d->role, c.room, &need);
        if (find_opening(d, c.site, c.ready) == NO_END)
            continue;
        c.id_place = c.site->id_place;
        d->candidates[d->count++] = c;
    }
    picker_end(&p);
}

// Sorts by start and id, and never by offers, or the chosen sites would change with each round.
static int compare_candidates(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    if (a->start != b->start)
        return a->start < b->start ? -1 : 1;
    return (a->id_place > b->id_place) - (a->id_place < b->id_place);
}

static bool is_sorted(const struct draft *d)
{
    for (size_t i = 1; i < d->count; i++)
        if (compare_candidates(&d->candidates[i - 1], &d->candidates[i]) > 0)
            return false;
    return true;
}

// Chooses the sites that are ready first, from that time on. Returns false if there are too few.
static bool choose(struct draft *d, int64_t from)
{
    struct picker p;
    size_t count = 0;
    for (struct candidate *c = d->candidates; c < d->candidates + d->count; c++) {
        c->is_chosen = false;
        c->start = find_opening(d, c->site, c->ready > from ? c->ready : from);
    }
    if (!is_sorted(d))
        qsort(d->candidates, d->count, sizeof(*d->candidates), compare_candidates);
    picker_begin(&p, line_head(d->line));
    for (struct candidate *c = d->candidates; c < d->candidates + d->count; c++) {
        if (count == d->line->want.nodes || c->start == NO_END)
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

// Finds the plan's start. It iterates, since a site may be closed again when the last is ready.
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
        if (d->start == from)
            return true;
        if (!r->survey.has_closures && r->plan_count == 0)
            return true;
        from = d->start;
    }
    return false;
}

// Keeps an interrupted plan. An app's short task or an agent's restart must not undo hours of wait.
static bool hold_on(struct draft *d)
{
    struct round *r = d->round;
    struct kind *kind = d->line->kind;
    if (d->has_intruders && kind->fit == FIT_IN_TIME)
        line_renew_fit(d->line);
    if (!kind_is_interrupted(kind, r->marathon->now.mono))
        return false;
    order_wake(r->order, kind->interrupted_at + INTERRUPTION_NS);
    d->is_interrupted = true;
    find_candidates(d, false);
    d->start = r->survey.now + BRIEF_MS;
    choose(d, d->start);
    return true;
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
        for (const struct stay *at = site->stays; at != site_stays_end(site); at++)
            if (strcmp(at->run->role, d->role) == 0)
                site_add_stay(s, &all, at);
    }
    const struct amounts room =
        amounts_rest(all.offered, site_left_at(&all, d->role, (struct amounts){0}, s->now));
    if (!amounts_hold(&room, &size) || amounts_hold(&all.offered, &size))
        return false;
    struct plan *plan = &r->plans[r->plan_count++];
    *plan = (struct plan){.role = d->role, .is_of_role = true};
    plan->horizon = site_ready_at(s, &all, d->role, room, &size);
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
        return is_found || hold_on(d);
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

// Returns whether the site is ready only by an assumed end.
static bool is_uncertain(const struct candidate *c)
{
    for (const struct stay *at = c->site->stays; at != site_stays_end(c->site); at++)
        if (at->is_assumed && at->end == c->ready)
            return true;
    return false;
}

// Whether the start is so far off that runs without a limit may pass, lest an endless task keep the
// cluster idle. The threshold grows with the wait, or week-long runs would pass for ever.
static bool is_far(const struct draft *d)
{
    int64_t now = d->round->survey.now, gap_ms = d->start - now;
    return gap_ms > ASSUMED_MS && gap_ms > (now - d->line->want.since) / 2;
}

// The oldest task may never end, while the tasks of another site come and go. Returns whether all
// that is in the way there has started since that time.
static bool turns_over(const struct candidate *c, int64_t since)
{
    for (const struct stay *at = c->site->stays; at != site_stays_end(c->site); at++)
        if (at->end <= c->ready && at->started_at != 0 && at->started_at < since)
            return false;
    return is_uncertain(c);
}

static void adopt(const struct draft *d)
{
    struct round *r = d->round;
    int64_t now_mono = r->marathon->now.mono;
    if (d->line->planned_at == 0)
        d->line->planned_at = now_mono;
    int64_t age_ms = (now_mono - d->line->planned_at) / NS_PER_MS;
    struct plan plan = {.role = d->role, .horizon = d->start, .is_far = is_far(d)};
    bool takes_any = !d->is_interrupted && !line_head(d->line)->counts_tasks, is_assumed = false;
    size_t extra = d->line->want.nodes; // sites that turn over
    for (struct candidate *c = d->candidates; c < d->candidates + d->count; c++) {
        struct stake *stake = &c->site->stakes[r->plan_count];
        int64_t start = d->start + (d->start > r->survey.now ? TOGETHER_MS : 0);
        c->site->is_contested = age_ms < ASSUMED_MS;
        if (takes_any && c->start <= start) {
            stake->is = STAKE_ANY;
            plan.slack += !c->is_chosen;
        } else if (c->is_chosen) {
            stake->is = STAKE_THIS;
        } else if (extra > 0 && turns_over(c, r->survey.now - age_ms)) {
            stake->is = STAKE_THIS;
            start = c->ready;
            extra--;
        } else {
            continue;
        }
        stake->spare = site_left_at(c->site, d->role, c->room, start);
        amounts_change(&stake->spare, &d->line->want.size, -1);
        if (d->line->want.is_exclusive)
            stake->spare.of[ROOM_CPUS] = 0;
        // A later share would keep the whole GPU in use beyond the plan's start.
        stake->spare.of[ROOM_GPUS] -= stake->spare.of[ROOM_GPUS] % GPU_WHOLE;
        if (c->is_chosen) {
            c->site->promised_at = d->start;
            is_assumed = is_assumed || is_uncertain(c);
        }
    }
    plan.is_lenient = is_assumed && age_ms < LENIENT_MS && d->line->want.rank <= 0;
    if (is_assumed) // its start may move
        order_wake(r->order, now_mono + BRIEF_MS * NS_PER_MS);
    r->plans[r->plan_count++] = plan;
    r->is_summed = false;
}

// Sets a timer to get declined offers back, in case a task does not end as the plans expect.
static void await_lapse(const struct round *r)
{
    int64_t now = r->survey.now, lapse = r->survey.lapse;
    for (const struct plan *plan = r->plans; plan < r->plans + r->plan_count; plan++)
        if (time_add(plan->horizon, LAPSE_MS) < lapse)
            lapse = time_add(plan->horizon, LAPSE_MS);
    if (r->plan_count > 0 && lapse - now <= DAY_MS) // or another round comes before
        order_wake(r->order, r->marathon->now.mono + (lapse - now) * NS_PER_MS);
}

void plans_make(struct round *r)
{
    if (r->planned_count == r->waiting_count || r->plan_count == PLANS_MAX)
        return;
    survey_order_ids(&r->survey);
    AUTO_FREE struct candidate *candidates =
        mem_calloc(r->survey.sites.count + 1, sizeof(*candidates));
    while (r->planned_count < r->waiting_count && r->plan_count < PLANS_MAX) {
        struct line *line = r->waiting[r->planned_count++];
        struct draft d = {
            .round = r, .line = line, .role = line_head(line)->role, .candidates = candidates};
        if (make_draft(&d))
            adopt(&d);
    }
    await_lapse(r);
}

// ---- what the plans leave ----

bool line_is_light(const struct line *line)
{
    const struct share *share = line->share;
    double more = order_part(line->scope->order, &line->want.size, line->want.nodes);
    return share->usage < share->due && share->now + more <= share->due;
}

bool plan_holds_back(const struct plan *plan, const struct line *line, int64_t now,
                     bool heeds_length)
{
    if (!heeds_length)
        return true;
    if (line->want.length_ms > 0)
        return want_end(&line->want, now) > plan->horizon;
    return !plan->is_far && !(plan->is_lenient && line_is_light(line));
}

// Returns whether a task of the line takes from what the plan counts on.
static bool is_in_way(const struct round *r, size_t plan, const struct line *line,
                      const struct site *site, bool heeds_length)
{
    if (!plan_holds_back(&r->plans[plan], line, r->survey.now, heeds_length))
        return false;
    if (r->plans[plan].is_of_role)
        return strcmp(line_head(line)->role, r->plans[plan].role) == 0;
    if (site->stakes[plan].is == STAKE_NONE)
        return false;
    return site->node->pool_count < 2 ||
           !site_keeps_apart(site, line_head(line)->role, r->plans[plan].role);
}

// Whether the run would take the CPUs that scavengers' GPUs need. A pass counts those as offered.
static bool strands_lent_gpus(const struct round *r, const struct line *line,
                              const struct site *site)
{
    if (site->node->total.of[ROOM_GPUS] == 0 || r->pass != NULL || r->serves_claims ||
        line->share->is_shadow || !amounts_hold(&site->offered, &line->want.size))
        return false;
    const struct amounts all = amounts_sum(site->offered, site->node->entry->lent);
    return !site_holds(site, line->scope->role, &all, &line->want.size);
}

bool plans_allow(const struct round *r, const struct line *line, const struct site *site,
                 struct toll *toll)
{
    struct toll after = *toll;
    if (strands_lent_gpus(r, line, site))
        return false;
    if (line_must_join(line) &&
        !tenancy_user_can_join(r->marathon, line->share->name, site->node->id,
                               line->want.size.of[ROOM_GPUS]))
        return false;
    if (site->is_contested && !r->fills_gaps)
        return false;
    for (size_t i = 0; i < r->plan_count; i++) {
        const struct stake *stake = &site->stakes[i];
        if (!is_in_way(r, i, line, site, r->fills_gaps))
            continue;
        if (r->plans[i].is_of_role) {
            struct amounts size = {0};
            amounts_change(&size, &line->want.size, (int64_t)++after.of[i]);
            if (!amounts_hold(&r->plans[i].spare, &size))
                return false;
            continue;
        }
        const struct amounts need = site_need(site, line);
        if (site_holds(site, line->scope->role, &stake->spare, &need))
            continue;
        if (stake->is == STAKE_THIS || ++after.of[i] > r->plans[i].slack)
            return false;
    }
    *toll = after;
    return true;
}

void plans_note_launch(struct round *r, const struct line *line, struct site *site)
{
    const struct amounts need = site_need(site, line);
    if (strands_lent_gpus(r, line, site)) // for the run's next element
        for (struct spot *at = r->spots; at < r->spots + r->spot_count; at++)
            at->offer->is_claimed |= at->site == site;
    for (size_t i = 0; i < r->plan_count; i++) {
        struct stake *stake = &site->stakes[i];
        if (!is_in_way(r, i, line, site, true))
            continue;
        if (r->plans[i].is_of_role) {
            amounts_change(&r->plans[i].spare, &line->want.size, -1);
        } else if (site_holds(site, line->scope->role, &stake->spare, &need)) {
            amounts_change(&stake->spare, &line->want.size, -1);
        } else {
            stake->is = STAKE_NONE;
            r->plans[i].slack--;
        }
    }
}

struct amounts plans_leave(const struct round *r, const struct site *site, struct amounts left)
{
    if (site->is_contested)
        return (struct amounts){0};
    for (size_t i = 0; i < r->plan_count && site->node->pool_count < 2; i++) {
        const struct stake *stake = &site->stakes[i];
        if (stake->is == STAKE_THIS || (stake->is == STAKE_ANY && r->plans[i].slack == 0))
            left = amounts_least(left, stake->spare);
    }
    return left;
}

struct amounts plans_leave_to(const struct round *r, unsigned plans, const char *role,
                              const struct site *site, struct amounts left)
{
    for (size_t i = 0; i < r->plan_count; i++) {
        if ((plans & 1U << i) == 0 || site->stakes[i].is == STAKE_NONE)
            continue;
        if (!site_keeps_apart(site, role, r->plans[i].role))
            left = amounts_least(left, site->stakes[i].spare);
    }
    return left;
}
