// SPDX-License-Identifier: Apache-2.0
//
// A round of offers in the fair order. It goes through the lines twice:
//
// 1. In turn. The first line that cannot start gets a plan. Later lines start, or get plans, only
//    on the sites that it cannot use.
// 2. Into the gaps: the other lines that delay no plan, the shortest first.
//
// The sieves refuse most lines that cannot start. The others need a look at each site.
// A round looks at a bounded number of sites. If that is not enough, it asks for the offers again,
// and the next round leaves out the kinds that have failed. Such rounds form one *sweep*.

#include "marathon/batch/queue/round.h"
#include "marathon/batch/queue/accounts.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/pack.h"
#include "marathon/placement/quarantine_place.h"
#include "model/gpu_share.h"

enum {
    LOOKS_MAX = 500000,     // at offers and sites, by lines that then do not start
    GAP_LOOKS_MIN = 100000, // for the gaps, if the first pass has left fewer
    LOOKS_PER_TRY = 2000,   // reading a definition costs about as much
    LOOKS_PER_SITE = 50,    // and so does counting the tasks of one
    SIEVE_STEPS_MAX = 2000000,
    VERDICT_LOOKS_MAX = 10000, // at nodes
    DEPTH_ALL = 20000,         // lines behind the first that waits, divided among the users
    DEPTH_MIN = 16,            // for each
    TRIES_PER_USER_MAX = 2,    // for plans
    BATCH_PART = 64, // a user gets one element in a turn, and one more for so many of hers
};

struct walk {
    struct round *round;
    struct turn *turns; // a heap
    size_t count;
    size_t depth;       // for each user
    struct buf gaps;    // struct turn
    size_t aside_lines; // of all users
};

// ---- the offers ----

void round_begin_without_offers(struct round *r, struct marathon *m)
{
    *r = (struct round){
        .marathon = m, .order = order_of(m), .looks = LOOKS_MAX, .sieve_steps = SIEVE_STEPS_MAX};
    survey_begin(&r->survey, m);
    shares_review(m);
    LIST_FOREACH (&r->order->active, struct share, in_active, share) {
        share->blocked = NULL;
        share->plan_tries = share->lacks = 0;
        share->passed_lines = share->aside_lines = 0;
    }
    r->order->round++;
    r->order->verdict_looks = VERDICT_LOOKS_MAX;
}

// Subtracts the holds of apps from the node's first offers. The holds of jobs count as stays.
static void leave_held_room(struct round *r, struct spot *spot)
{
    const struct node_entry *entry = spot->offer->node->entry;
    if (entry->exclusive_count > 0)
        spot->left = (struct amounts){0};
    struct amounts held = amounts_sum(node_held_for_apps(entry), entry->untold);
    held = amounts_least(amounts_rest(held, spot->site->held), spot->left);
    if (amounts_are_zero(held))
        return;
    amounts_change(&spot->left, &held, -1);
    amounts_change(&spot->site->held, &held, 1);
    r->order->is_holding = true;
    order_wake(r->order, r->marathon->now.mono + HOLD_ASK_AGAIN_NS);
}

void round_begin(struct round *r, struct marathon *m, enum hold_class class)
{
    struct list *offers = offers_of_round(m);
    size_t count = 0;
    round_begin_without_offers(r, m);
    r->serves_claims = class == CLASS_HELD_JOB;
    for (const struct list *at = offers->next; at != offers; at = at->next)
        count++;
    r->spots = arena_calloc(r->survey.arena, count + 1, sizeof(*r->spots));
    r->order->sweep += !r->order->is_sweeping;
    LIST_FOREACH (offers, struct offer, link, o) {
        struct spot *spot = &r->spots[r->spot_count++];
        *spot = (struct spot){o, survey_add_offer(&r->survey, o), .left = offer_left(o)};
        if (o->has_gpus)
            spot->left.of[ROOM_GPUS] = pack_count_gpus(m, o);
        if (!r->serves_claims)
            leave_held_room(r, spot);
        amounts_change(&spot->site->offered, &spot->left, 1);
    }
}

// Sets a timer to get declined offers back when a window or a reservation begins or ends.
static void await_edge(struct round *r)
{
    struct marathon *m = r->marathon;
    int64_t edge = bookings_find_edge(r->order, r->survey.now);
    edge = r->survey.edge < edge ? r->survey.edge : edge;
    if (edge - r->survey.now > DAY_MS)
        return; // another round comes before
    order_wake(r->order, m->now.mono + (edge - r->survey.now) * NS_PER_MS);
}

static void sum_up(struct round *r)
{
    if (r->is_summed)
        return;
    r->most = r->most_lasting = (struct amounts){0};
    for (const struct spot *at = r->spots; at < r->spots + r->spot_count; at++) {
        if (at->left.of[ROOM_CPUS] <= 0)
            continue; // every task needs some CPU
        const struct amounts lasting = plans_leave(r, at->site, at->left);
        amounts_raise(&r->most, &at->left);
        amounts_raise(&r->most_lasting, &lasting);
    }
    r->is_summed = true;
}

bool round_has_room(struct round *r, const struct amounts *size)
{
    sum_up(r);
    return r->most.of[ROOM_CPUS] > 0 && amounts_hold(&r->most, size);
}

// Whether the run would take CPUs kept for free GPUs. A scavenger may, as it yields to GPU jobs.
static bool strands_gpus(const struct line *line, const struct site *site)
{
    if (site->offered.of[ROOM_GPUS] <= 0 || !amounts_hold(&site->offered, &line->want.size))
        return false;
    return !site_holds(site, line->scope->role, &site->offered, &line->want.size) &&
           !line_head(line)->is_scavenger;
}

// A pass counts the room of scavengers as offered. Otherwise a quota may keep free room back.
static bool leaves_headroom(const struct round *r, const struct line *line, const struct site *site)
{
    if (!line->want.is_exclusive && amounts_are_zero(site->node->entry->headroom))
        return true;
    const struct amounts need = site_need(site, line);
    const struct amounts unused = amounts_rest(node_unused(site->node, line->scope->role),
                                               node_held_for_apps(site->node->entry));
    struct amounts free = site->offered;
    if (r->pass == NULL)
        amounts_raise(&free, &unused);
    return amounts_hold(&free, &need);
}

static bool is_open(const struct round *r, const struct line *line, const struct site *site,
                    struct toll *toll)
{
    const struct survey *s = &r->survey;
    if ((s->has_closures || line->want.names_reservation) &&
        site_open_at(s, site, line, s->now, NULL) != s->now)
        return false;
    if (line->want.is_exclusive && !share_allows_node(line_head(line), site->node))
        return false;
    if (!r->serves_claims && (strands_gpus(line, site) || !leaves_headroom(r, line, site)))
        return false;
    return plans_allow(r, line, site, toll);
}

bool round_open_offers(struct round *r, const struct line *line)
{
    bool has_one = false;
    for (const struct spot *at = r->spots; at < r->spots + r->spot_count; at++) {
        at->offer->is_claimed = at->is_claimed || !is_open(r, line, at->site, &(struct toll){0});
        if (!at->offer->is_claimed && amounts_hold(&at->left, &line->want.size))
            has_one = true;
    }
    return has_one;
}

void round_note_launch(struct round *r, struct run *run, struct offer *const *offers)
{
    struct line *line = run->line;
    const struct stay stay = stay_of_run(&r->survey, run, 0);
    for (uint32_t rank = 0; rank < run->nodes; rank++) {
        struct spot *spot = r->spots;
        while (spot->offer != offers[rank])
            spot++;
        struct amounts taken = stay.size;
        if (gpu_is_share(taken.of[ROOM_GPUS]) && spot->offer->left != NULL)
            taken.of[ROOM_GPUS] =
                spot->left.of[ROOM_GPUS] - pack_count_gpus(r->marathon, spot->offer);
        if (run->is_exclusive)
            taken = spot->left;
        amounts_change(&spot->left, &taken, -1);
        amounts_change(&spot->site->offered, &taken, -1);
        // Close the offer if the run's next element would strand GPUs or take the headroom.
        spot->offer->is_claimed |=
            strands_gpus(line, spot->site) || !leaves_headroom(r, line, spot->site);
        if (spot->site->has_stays)
            site_add_stay(&r->survey, spot->site, &stay);
        plans_note_launch(r, line, spot->site);
        sieves_note_launch(r, spot->site);
    }
    r->is_summed = false;
    line->kind->stalled_since = line->planned_at = 0;
    share_follow(run);
}

// ---- one line ----

// Whether the line may not start. A user's later runs may not take what her earlier run waits for.
bool round_bars(struct round *r, struct line *line)
{
    struct share *share = line->share;
    const struct want *want = &line->want;
    if (want->yields && map_has(&r->marathon->runs->yielding, line->kind->name))
        return true;
    if (want->names_reservation && !booking_lets_line_start(line, r->survey.now))
        return true;
    if (!share->has_limits)
        return false;
    unsigned excess = share_find_excess(share, want);
    bool is_behind = share->account_count > 0 && accounts_bar(line);
    if (excess == 0 && (is_behind || line_find_excess(line) != 0)) {
        r->order->is_holding = true;
        return true;
    }
    if (excess == 0 && share->lacks == 0)
        return false;
    if (share_never_allows(share, want))
        return true;
    if (excess == 0 && share->lacks == 1U << LIMIT_GPUS && want->size.of[ROOM_GPUS] == 0)
        return false;
    share->lacks |= excess;
    r->order->is_holding = true;
    return true;
}

static struct failure *failure_of(const struct round *r, const struct line *line)
{
    return r->fills_gaps ? &line->kind->in_gaps : &line->kind->in_turn;
}

bool round_knows_failure(const struct round *r, const struct line *line)
{
    const struct failure *failure = failure_of(r, line);
    if (failure->sweep != r->order->sweep || r->pass != NULL)
        return false;
    if (!r->fills_gaps && !r->survey.has_closures)
        return true; // lengths play no part
    // A run without a limit may count as a day, so it is neither shorter nor longer than others.
    if (line->want.length_ms == 0)
        return failure->has_light || (failure->has_endless && !line_is_light(line));
    return line->want.length_ms >= failure->length_ms;
}

void round_note_failure(const struct round *r, const struct line *line)
{
    struct failure *failure = failure_of(r, line);
    if (r->pass != NULL)
        return; // it is no part of a sweep
    if (failure->sweep != r->order->sweep)
        *failure = (struct failure){.sweep = r->order->sweep, .length_ms = NO_END};
    if (line->want.length_ms == 0 && line_is_light(line))
        failure->has_light = true;
    else if (line->want.length_ms == 0)
        failure->has_endless = true;
    else if (line->want.length_ms < failure->length_ms)
        failure->length_ms = line->want.length_ms;
}

// Without `needs_offers`, it counts the free sites too whose offers are not here, since it may be
// worth asking for them.
static bool has_free_sites(struct round *r, struct line *line, bool needs_offers)
{
    struct survey *s = &r->survey;
    struct run *run = line_head(line);
    struct toll toll = {0};
    struct picker p;
    size_t count = 0;
    survey_complete(s);
    picker_begin(&p, run);
    MAP_FOREACH (&s->sites, entry) {
        struct site *site = entry->value;
        if (count == run->nodes)
            break;
        if (needs_offers && !amounts_hold(&site->offered, &line->want.size))
            continue;
        struct amounts left =
            site_left_at(site, run->role, site_room(s, site, run->role, false), s->now);
        const struct amounts need = site_need(site, line);
        if (!site_is_free(site, run->role, left, &need))
            continue;
        count += picker_suits(&p, site->node) && is_open(r, line, site, &toll);
    }
    picker_end(&p);
    if (count < run->nodes)
        r->looks -= LOOKS_PER_SITE * (int64_t)s->sites.count;
    return count == run->nodes;
}

// Returns how many elements of its head have started. The line may be gone then.
static size_t try_line(struct round *r, struct line *line, size_t most, bool *ret_has_refused)
{
    struct run *run = line_head(line);
    struct share *share = line->share;
    bool is_first = share->blocked == NULL || share->blocked == line;
    bool had_app = run->app != NULL;
    size_t count = 0;
    *ret_has_refused = false;
    // Offers are kept only for an element whose nodes are free, so that is checked for each.
    if (run->nodes == 1 || has_free_sites(r, line, false))
        count = run_place(r, run, run->nodes == 1 ? most : 1, ret_has_refused);
    if (count == 0)
        r->looks -= (int64_t)r->spot_count + (!had_app && run->app != NULL ? LOOKS_PER_TRY : 0);
    if (count == 0 && !*ret_has_refused)
        round_note_failure(r, line);
    if (count == 0 && *ret_has_refused)
        run_let_others_pass(r, run, most);
    if (count > 0 && is_first && share->moved_at != 0)
        share->moved_at = r->survey.now;
    if (count > 0)
        run_review(run);
    return count;
}

// ---- in turn ----

static size_t find_batch(const struct walk *w)
{
    if (w->turns[0].tier < TIER_PLAIN)
        return 1;
    if (w->count == 1)
        return SIZE_MAX;
    return 1 + (size_t)w->turns[0].line->share->running_count / BATCH_PART;
}

static bool may_get_plan(const struct round *r, const struct line *line)
{
    if (r->waiting_count == PLAN_TRIES_MAX || r->plan_count == PLANS_MAX)
        return false;
    if (line->share->plan_tries == TRIES_PER_USER_MAX)
        return false;
    for (size_t i = 0; i < r->waiting_count; i++)
        if (r->waiting[i]->kind == line->kind)
            return false;
    return true;
}

// Whether its nodes are free in turn, and the offers for a gap are not here either. It then needs
// its plan, or later runs would fill what has drained for it before the offers come.
static bool awaits_offers(struct round *r, struct line *line)
{
    if (!sieves_pass(r, line))
        return false;
    r->fills_gaps = true;
    bool is_offered = has_free_sites(r, line, true);
    r->fills_gaps = false;
    return !is_offered && has_free_sites(r, line, false);
}

// `is_sure` also looks at the offers.
static bool fits_gap(struct round *r, struct line *line, bool is_sure)
{
    if (r->plan_count == 0)
        return false;
    r->fills_gaps = true;
    bool fits = sieves_pass(r, line) && !round_knows_failure(r, line);
    if (fits && is_sure) {
        r->looks -= (int64_t)r->spot_count;
        fits = line->want.nodes == 1 ? round_open_offers(r, line) : has_free_sites(r, line, false);
        if (!fits) // or each round of a sweep would spend its looks on the same lines
            round_note_failure(r, line);
    }
    r->fills_gaps = false;
    if (fits && is_sure && line->want.nodes > 1)
        return !awaits_offers(r, line);
    return fits;
}

// The line waits for other runs.
static void note_waiting(struct round *r, struct line *line, bool wants_plan)
{
    struct share *share = line->share;
    if (share->blocked != NULL && !wants_plan)
        return;
    enum fit fit = line_find_fit(line);
    if (fit != FIT_IN_TIME && fit != FIT_UNKNOWN &&
        !kind_is_interrupted(line->kind, r->marathon->now.mono))
        return;
    if (share->blocked == NULL)
        share->blocked = line;
    const struct run *run = line_head(line);
    // Its own tasks may be what it waits for, and a plan does not count those.
    if (!wants_plan || fit == FIT_UNKNOWN || (run->counts_tasks && run_running(run) > 0))
        return;
    r->waiting[r->waiting_count++] = line;
    share->plan_tries++;
}

static bool may_start(struct round *r, const struct line *line)
{
    plans_make(r);
    sum_up(r);
    if (r->plan_count > 0)
        r->order->is_holding = true;
    if (!amounts_hold(&r->most_lasting, &line->want.size) || !sieves_pass(r, line))
        return false;
    // The first run is tried in each round of a sweep.
    if (r->order->is_sweeping && r->waiting_count == 0 && line->kind->fit == FIT_IN_TIME)
        return true;
    return !round_knows_failure(r, line);
}

// Skips a line that waits for something other than runs. A user may have any number of such lines,
// until all users together have too many.
static struct line *step_over(struct walk *w, const struct line *line)
{
    w->aside_lines++;
    if (line->share->aside_lines++ >= w->depth && w->aside_lines > DEPTH_ALL)
        return NULL;
    return line_at(line->in_share.next);
}

// Returns the user's line that is to be looked at next, or NULL.
static struct line *serve(struct walk *w, struct line *line)
{
    struct round *r = w->round;
    struct share *share = line->share;
    const struct want want = line->want;
    if (round_bars(r, line))
        return (share->lacks & ~(1U << LIMIT_GPUS)) == 0 ? step_over(w, line) : NULL;
    bool has_room = round_has_room(r, &want.size), has_refused = false;
    if (has_room && may_start(r, line) && try_line(r, line, find_batch(w), &has_refused) > 0)
        return share_seek(share, &want);
    if (has_refused && !quarantine_awaits_others(line_head(line)->app))
        return line_at(line->in_share.next);
    bool wants_plan = may_get_plan(r, line);
    if (has_room && !has_refused && fits_gap(r, line, wants_plan)) {
        const struct turn turn = turn_for_gap(line);
        buf_append(&w->gaps, &turn, sizeof(turn));
        wants_plan = false;
    }
    note_waiting(r, line, wants_plan);
    if (share->blocked == NULL)
        return step_over(w, line);
    if (share->passed_lines++ >= w->depth)
        return NULL;
    if (!round_has_room(r, &share->least)) {
        // None of her runs can start, but her second one may need a plan on other nodes.
        bool has_tried = share->plan_tries > 0 && share->passed_lines >= TRIES_PER_USER_MAX;
        if (has_tried || r->waiting_count == PLAN_TRIES_MAX)
            return NULL;
    }
    return line_at(line->in_share.next);
}

static bool may_go_on(struct walk *w)
{
    struct round *r = w->round;
    if (w->count == 0 || r->looks <= 0)
        return false;
    return round_may_launch(r) && round_has_room(r, &(struct amounts){0});
}

// Prefetches the user's next line while other users have their turn. Most lines are not cached.
static void prefetch_next(const struct line *line)
{
    const char *next = (const char *)line_at(line->in_share.next);
    for (size_t at = 0; next != NULL && at < sizeof(*line); at += SLAB_LINE)
        __builtin_prefetch(next + at);
}

// Prefetches the shares of the heap's two children, one of which usually has the next turn.
static void prefetch_shares(const struct walk *w)
{
    for (size_t at = 1; at < 3 && at < w->count; at++) {
        const struct share *share = w->turns[at].line->share;
        __builtin_prefetch(&share->has_limits);
        __builtin_prefetch(&share->least);
        __builtin_prefetch(&share->now);
        __builtin_prefetch(&share->blocked);
        __builtin_prefetch(&share->passed_lines);
    }
}

static struct turn find_turn(const struct walk *w, struct line *line)
{
    const struct share *share = line->share;
    prefetch_next(line);
    __builtin_prefetch(&line->kind->in_gaps);
    return turn_find(w->round->order, line, &line->want, share->now, share->blocked == NULL);
}

static void place_in_turn(struct walk *w)
{
    struct order *order = w->round->order;
    size_t count = 0;
    LIST_FOREACH (&order->active, struct share, in_active, share)
        count += share->lines.count > 0;
    if (count > 1)
        survey_find_ended(&w->round->survey);
    w->turns = arena_calloc(w->round->survey.arena, count + 1, sizeof(*w->turns));
    LIST_FOREACH (&order->active, struct share, in_active, share)
        if (share->lines.count > 0)
            w->turns[w->count++] = find_turn(w, line_at(share->lines.first));
    turns_arrange(w->turns, w->count);
    w->depth = DEPTH_ALL / (count + 1) > DEPTH_MIN ? DEPTH_ALL / (count + 1) : DEPTH_MIN;
    while (may_go_on(w)) {
        prefetch_shares(w);
        struct line *next = serve(w, w->turns[0].line);
        w->turns[0] = next != NULL ? find_turn(w, next) : w->turns[--w->count];
        turns_settle(w->turns, w->count);
    }
}

// ---- into the gaps ----

// Returns whether the line has started elements, and still exists.
static bool fill_gap(struct walk *w, struct line *line)
{
    struct round *r = w->round;
    bool has_refused, has_more = line->runs.count > 1;
    const struct run *run = line_head(line);
    size_t most = w->count == 1 ? SIZE_MAX : 1 + (size_t)line->share->running_count / BATCH_PART;
    if (!round_has_room(r, &line->want.size) || round_knows_failure(r, line))
        return false;
    if (line_find_excess(line) != 0)
        return false;
    plans_make(r);
    if (!sieves_pass(r, line))
        return false;
    return try_line(r, line, most, &has_refused) > 0 && (has_more || run->line != NULL);
}

static void fill_gaps(struct walk *w)
{
    struct round *r = w->round;
    r->fills_gaps = true;
    w->turns = (struct turn *)(void *)w->gaps.data;
    w->count = w->gaps.size / sizeof(*w->turns);
    turns_arrange(w->turns, w->count);
    while (w->count > 0 && r->looks > 0 && round_may_launch(r) &&
           round_has_room(r, &(struct amounts){0})) {
        struct line *line = w->turns[0].line;
        w->turns[0] = fill_gap(w, line) ? turn_for_gap(line) : w->turns[--w->count];
        turns_settle(w->turns, w->count);
    }
}

// ---- a round ----

static void place_fairly(struct round *r)
{
    struct walk w = {.round = r};
    place_in_turn(&w);
    bool is_cut_short = r->looks <= 0;
    r->looks = r->looks > GAP_LOOKS_MIN ? r->looks : GAP_LOOKS_MIN;
    fill_gaps(&w);
    if (is_cut_short)
        r->looks = 0;
    buf_free(&w.gaps);
}

void round_walk(struct round *r)
{
    if (r->marathon->options.keeps_arrival_order)
        round_place_by_arrival(r);
    else
        place_fairly(r);
}

void runs_place(struct marathon *m)
{
    struct round r;
    if (!runs_wait(m)) {
        m->runs->has_claim = false;
        return;
    }
    round_begin(&r, m, CLASS_JOB);
    round_walk(&r);
    r.order->is_sweeping = r.looks <= 0;
    if (r.order->is_sweeping)
        queue_want_offers(m);
    if (r.survey.has_closures)
        r.order->has_seen_closures = true;
    await_edge(&r);
    survey_end(&r.survey);
}

void runs_follow_queue(struct marathon *m)
{
    struct order *order = order_of(m);
    if (m->options.keeps_arrival_order || !runs_wait(m))
        return;
    // What other frameworks have given back may complete the nodes of a run, or change a plan. A
    // window may have been cancelled, which brings no offer either.
    if (order->nodes_version != nodes_version(m)) {
        order->nodes_version = nodes_version(m);
        if (order->is_holding || order->has_seen_closures || m->runs->picky_count > 0)
            queue_want_offers(m);
        order->has_seen_closures = false;
    }
}
