// SPDX-License-Identifier: Apache-2.0
//
// Launches the elements of a run whose turn it is, on the offers that the round allows it.
//
// An element on several nodes is placed within one round or not at all, so it never sits on a part
// of what it needs. Offers may arrive one by one, so the service keeps those that fit for a moment.
// They belong to no run meanwhile, and therefore two such runs cannot block each other.

#include <stdlib.h>

#include "marathon/batch/queue/round.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/placing.h"
#include "marathon/placement/quarantine_place.h"
#include "marathon/recovery/inherit.h"
#include "marathon/scheduler/status.h"

#define KEEP_NS NS_PER_S             // how long offers are kept
#define KEEP_PAUSE_NS (4 * NS_PER_S) // other frameworks' turn

enum { PASSES_MAX = 64 }; // elements or runs that wait for a better agent, and let later ones pass

// `offers` has one for each rank. Returns false if the resources are not there after all.
static bool launch(struct placing *p, struct run *run, uint32_t position, struct offer **offers)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct instance **ranks = arena_calloc(arena, run->nodes, sizeof(*ranks));
    struct resources **found = arena_calloc(arena, run->nodes, sizeof(*found));
    uint32_t launches = run_pass_lost_launches(run, position);
    bool is_whole = true;
    for (uint32_t rank = 0; rank < run->nodes; rank++) {
        struct instance *i = ranks[rank] =
            instance_new(p->marathon, p->app, run_instance_id(run, position, rank, arena));
        i->position = position;
        i->rank = rank;
        i->incarnation = launches;
        if (run_opens_paths(run))
            i->start_marks =
                (int64_t)prng_below(&p->marathon->prng, UINT64_C(1) << 2 * START_MARK_BITS) | 1;
        if (rank > 0)
            list_append(&ranks[0]->ranks, &i->ranks);
        found[rank] = placing_take(p, i, offers[rank]);
        is_whole = is_whole && found[rank] != NULL;
    }
    if (is_whole) {
        run_note_launch(ranks[0]);
        run_set_state(run, position, ELEMENT_RUNNING);
    }
    for (uint32_t rank = 0; rank < run->nodes; rank++) {
        if (is_whole)
            placing_start(p, ranks[rank], offers[rank], found[rank]);
        else
            instance_remove(p->marathon, ranks[rank]);
        resources_free(found[rank]);
    }
    return is_whole;
}

static void on_keep_timer(struct timer *timer, struct instant now)
{
    struct runs *all = CONTAINER_OF(timer, struct runs, keep_timer);
    offers_release_kept(all->marathon);
    if (now.mono >= all->keep_until + KEEP_PAUSE_NS)
        queue_want_offers(all->marathon);
}

void runs_keep_offers(struct marathon *m, struct offer **offers, size_t count)
{
    struct runs *all = m->runs;
    if (all->keep_until == 0 || m->now.mono >= all->keep_until + KEEP_PAUSE_NS) {
        all->keep_until = m->now.mono + KEEP_NS;
        queue_want_offers(m); // for the agents that were declined
    }
    bool is_keeping = m->now.mono < all->keep_until;
    for (size_t i = 0; i < count; i++)
        offers[i]->is_kept = is_keeping;
    all->keep_timer.run = on_keep_timer;
    timer_set(&m->timers, &all->keep_timer, all->keep_until + (is_keeping ? 0 : KEEP_PAUSE_NS));
}

// Whether the run could ever use this agent, by the list of nodes. A full agent makes no offer.
static bool may_use(const struct placing *p, const char *agent_id)
{
    struct run *run = run_of(p->app);
    const struct node *node = map_get(nodes_all(p->marathon), agent_id);
    const struct want want = run_want(run);
    if (node == NULL || node_state_of(p->marathon, node) != NODE_ACTIVE)
        return false;
    if (!amounts_hold(&node->total, &want.size))
        return false;
    struct picker picker;
    picker_begin(&picker, run);
    bool suits = picker_suits(&picker, node);
    picker_end(&picker);
    return suits;
}

static void begin_placing(struct placing *p, struct run *run)
{
    placing_begin(p, run->app, &run->app->current);
    p->may_wait = true;
    p->may_use = may_use;
    p->agents_needed = run->nodes;
}

// Tells the placing which agent has just failed the element. The text lives in `arena`.
static void note_failure(struct placing *p, const struct element *e, struct arena *arena)
{
    bool has_failed = e->place != NULL && (e->failures > 0 || e->failed_starts > 0);
    p->failed_on =
        has_failed ? arena_strndup(arena, e->place->text, strcspn(e->place->text, " ")) : NULL;
    p->failed_at = e->ended_at;
}

// Launches the first ready element that takes an offer.
static bool place_on_one(struct round *r, struct placing *p, struct run *run)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    uint32_t position = run_next_ready(run);
    bool is_placed = false;
    for (unsigned passes = 0; position != UINT32_MAX && passes < PASSES_MAX; passes++) {
        note_failure(p, run_element(run, position), arena);
        p->has_refused = false;
        const struct offer *filled = p->filling;
        struct offer *o = placing_choose(p);
        if (o != NULL && o != filled)
            r->launch_looks += r->spot_count;
        is_placed = o != NULL && launch(p, run, position, &o);
        if (is_placed)
            round_note_launch(r, run, &o);
        if (!p->has_refused || p->failed_on == NULL)
            break; // later elements would fare no better
        position = run_ready_after(run, position);
    }
    p->failed_on = NULL;
    return is_placed;
}

struct choice {
    const struct placing *placing;
    const struct spot *spot;
};

static int compare_choices(const void *left, const void *right)
{
    const struct choice *a = left, *b = right;
    int order = placing_compare(a->placing, a->spot->offer, b->spot->offer);
    return order != 0 ? order : (a->spot > b->spot) - (a->spot < b->spot);
}

// Lists the offers that may fit, the best first, and returns their number.
static size_t list_choices(const struct round *r, const struct placing *p, struct choice *choices)
{
    size_t count = 0;
    bool is_sorted = true;
    for (const struct spot *at = r->spots; at < r->spots + r->spot_count; at++)
        if (placing_may_take(p, at->offer))
            choices[count++] = (struct choice){p, at};
    for (size_t i = 1; is_sorted && i < count; i++)
        is_sorted = compare_choices(&choices[i - 1], &choices[i]) < 0;
    if (!is_sorted)
        qsort(choices, count, sizeof(*choices), compare_choices);
    return count;
}

// Returns how many offers it has found, each of another agent.
static size_t gather(struct round *r, struct placing *p, struct run *run, struct offer **offers)
{
    struct map agents = MAP_INIT;
    struct toll toll = {0};
    size_t count = 0;
    AUTO_FREE struct choice *choices = mem_alloc((r->spot_count + 1) * sizeof(*choices));
    size_t choice_count = list_choices(r, p, choices);
    // The second pass also takes agents on which this work has failed.
    for (int pass = 0; pass < (quarantine_has_doubts(p) ? 2 : 1); pass++) {
        for (size_t i = 0; i < choice_count && count < run->nodes; i++) {
            const struct spot *at = choices[i].spot;
            struct offer *o = at->offer;
            if (placing_look(p, o) != WHY_NOT)
                continue;
            if (pass == 0 ? quarantine_doubts(p, o) : quarantine_refuses(p, o, run->nodes))
                continue;
            if (map_has(&agents, o->offer->agent_id->value))
                continue;
            if (!plans_allow(r, run->line, at->site, &toll))
                continue;
            map_put(&agents, o->offer->agent_id->value, o);
            placing_count(p, o);
            offers[count++] = o;
        }
    }
    map_free(&agents);
    return count;
}

static bool place_on_several(struct round *r, struct run *run, bool *ret_has_refused)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct marathon *m = run->marathon;
    uint32_t position = run_next_ready(run);
    struct placing p;
    AUTO_FREE struct offer **offers = mem_calloc(run->nodes, sizeof(*offers));
    begin_placing(&p, run);
    p.is_of_several = true;
    note_failure(&p, run_element(run, position), arena);
    if (p.failed_on != NULL)
        p.failed_on =
            ""; // the element knows only its first rank's agent, and quarantine.h the culprit
    size_t count = gather(r, &p, run, offers);
    bool is_placed = count == run->nodes && launch(&p, run, position, offers);
    *ret_has_refused = p.has_refused;
    run->meets_quarantine = p.has_met_quarantine && !is_placed;
    if (is_placed)
        round_note_launch(r, run, offers);
    if (is_placed && !m->options.keeps_arrival_order)
        m->runs->keep_until = 0; // what was kept is used, so no pause is owed
    if (count > 0 && count < run->nodes)
        runs_keep_offers(m, offers, count);
    placing_end(&p);
    return is_placed;
}

static bool may_launch(const struct run *run)
{
    if (run_count_startable(run) == 0)
        return false;
    if (!offers_allow_launch(run->marathon))
        return false;
    return line_find_excess(run->line) == 0;
}

size_t run_place(struct round *r, struct run *run, size_t most, bool *ret_has_refused)
{
    struct placing p;
    size_t count = 0;
    *ret_has_refused = false;
    if (r->place != NULL)
        return r->place(r, run, most, ret_has_refused);
    if (!may_launch(run) || !round_open_offers(r, run->line))
        return 0;
    if (inherit_room(run_app(run)) == 0 || app_awaits_digest(run->app, &run->app->current)) {
        *ret_has_refused = true;
        return 0;
    }
    begin_placing(&p, run);
    run->meets_quarantine = false;
    if (!placing_has_volumes(&p)) {
        placing_end(&p);
        *ret_has_refused = true;
        return 0;
    }
    do {
        if (run->nodes == 1 ? !place_on_one(r, &p, run) : !place_on_several(r, run, &p.has_refused))
            break;
        offers_count_launches(run->marathon, run->nodes);
        offers_count_looks(run->marathon, r->launch_looks);
        r->launch_looks = 0;
        if (r->plan_count > 0)
            round_open_offers(r, run->line); // the launch may have used up what a plan can spare
    } while (++count < most && may_launch(run) && !app_awaits_digest(run->app, &run->app->current));
    if (count > 0)
        packer_note_launch(offers_packer(run->marathon));
    *ret_has_refused = p.has_refused;
    run->meets_quarantine |= p.has_met_quarantine && p.has_refused;
    placing_end(&p);
    return count;
}

void run_let_others_pass(struct round *r, struct run *head, size_t most)
{
    struct tree_node *node = head->in_queue.next;
    for (unsigned passes = 0; node != NULL && passes < PASSES_MAX && most > 0;) {
        struct run *run = CONTAINER_OF(node, struct run, in_queue);
        bool has_refused;
        node = node->next;
        run_touch(run); // so that it drops its app again
        size_t count = run_place(r, run, most, &has_refused);
        most -= count;
        if (count > 0)
            run_review(run);
        if (has_refused)
            passes++;
        else if (run->in_queue.is_in)
            break; // there is no more room
    }
}
