// SPDX-License-Identifier: Apache-2.0
//
// Places the elements of runs, in the order of their turns. A run that does not fit lets later
// ones pass.
//
// An element on several nodes is placed within one round or not at all, so it never sits on a part
// of what it needs. Offers may arrive one by one, so the service keeps those that fit for a moment.
// They belong to no run meanwhile, and therefore two such runs cannot block each other.
//
// Small tasks could take every gap before it grows large enough for a large one. So the first run
// that has been stuck for a minute claims the agents that it needs, and later runs stay off
// them. It claims nothing unless it would fit there once the tasks of other runs have ended.

#include <stdlib.h>

#include "marathon/instances/blame.h"
#include "marathon/instances/inherit.h"
#include "marathon/instances/placing.h"
#include "marathon/instances/queue.h"
#include "marathon/runs/run.h"

#define KEEP_NS NS_PER_S             // how long offers are kept
#define KEEP_PAUSE_NS (4 * NS_PER_S) // other frameworks' turn
#define STUCK_NS (60 * NS_PER_S)

enum {
    CLAIM_TRIES_MAX = 20, // in a round
    PASSES_MAX = 64,      // elements or runs that wait for a better agent, and let later ones pass
};

struct size {
    int64_t cpus, mem, gpus;
};

// What an agent could give to runs: its offer, and what their tasks have.
struct site {
    struct size size;
    struct offer *offer; // NULL: none
    int64_t free_cpus;
};

struct round {
    struct marathon *marathon;
    struct arena *arena;
    struct size most; // the largest amounts in any offer
    struct map sites; // agent id -> struct site; empty until a run tries to claim
    unsigned claim_tries;
};

static struct size size_of(const struct offer *o)
{
    return (struct size){resources_scalar_of(o->left, "cpus", false),
                         resources_scalar_of(o->left, "mem", false),
                         resources_scalar_of(o->left, "gpus", false)};
}

static bool has_room(const struct size *size, const struct run *run)
{
    return size->cpus >= run->cpus && size->mem >= run->mem && size->gpus >= run->gpus;
}

static void find_most(struct round *r)
{
    r->most = (struct size){0};
    LIST_FOREACH (offers_of_round(r->marathon), struct offer, link, o) {
        struct size size = size_of(o);
        r->most.cpus = size.cpus > r->most.cpus ? size.cpus : r->most.cpus;
        r->most.mem = size.mem > r->most.mem ? size.mem : r->most.mem;
        r->most.gpus = size.gpus > r->most.gpus ? size.gpus : r->most.gpus;
    }
}

// ---- launching ----

// `offers` has one for each rank. Returns false if the resources are not there after all.
static bool launch(struct placing *p, struct run *run, uint32_t position, struct offer **offers)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct instance **ranks = arena_calloc(arena, run->nodes, sizeof(*ranks));
    struct resources **found = arena_calloc(arena, run->nodes, sizeof(*found));
    bool is_whole = true;
    for (uint32_t rank = 0; rank < run->nodes; rank++) {
        struct instance *i = ranks[rank] =
            instance_new(p->marathon, p->app, run_instance_id(run, position, rank, arena));
        i->position = position;
        i->rank = rank;
        i->incarnation = run_element(run, position)->launches;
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

static void keep_offers(struct marathon *m, struct offer **offers, size_t count)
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

// Tells the placing which agent has just failed the element. The text lives in `arena`.
static void note_failure(struct placing *p, const struct element *e, struct arena *arena)
{
    bool has_failed = e->place != NULL && (e->failures > 0 || e->failed_starts > 0);
    p->failed_on =
        has_failed ? arena_strndup(arena, e->place->text, strcspn(e->place->text, " ")) : NULL;
    p->failed_at = e->ended_at;
}

// Launches the first ready element that takes an offer.
static bool place_on_one(struct placing *p, struct run *run)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    uint32_t position = run_next_ready(run);
    bool is_placed = false;
    for (unsigned passes = 0; position != UINT32_MAX && passes < PASSES_MAX; passes++) {
        note_failure(p, run_element(run, position), arena);
        p->has_refused = false;
        struct offer *o = placing_choose(p);
        is_placed = o != NULL && launch(p, run, position, &o);
        if (!p->has_refused || p->failed_on == NULL)
            break; // later elements would fare no better
        position = run_ready_after(run, position);
    }
    p->failed_on = NULL;
    return is_placed;
}

static bool place_on_several(struct run *run, bool *ret_has_refused)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    uint32_t position = run_next_ready(run);
    struct placing p;
    struct map agents = MAP_INIT;
    AUTO_FREE struct offer **offers = mem_calloc(run->nodes, sizeof(*offers));
    size_t count = 0;
    placing_begin(&p, run->app, &run->app->current);
    p.may_wait = p.is_of_several = true;
    note_failure(&p, run_element(run, position), arena);
    if (p.failed_on != NULL)
        p.failed_on = ""; // the element knows only its first rank's agent, and blame.h the culprit
    // The second pass takes agents that are in doubt.
    for (int pass = 0; pass < (blame_has_doubts(&p) ? 2 : 1); pass++) {
        LIST_FOREACH (offers_of_round(run->marathon), struct offer, link, o) {
            if (count == run->nodes || o->is_claimed || placing_look(&p, o) != WHY_NOT)
                continue;
            if (pass == 0 ? blame_doubts(&p, o) : blame_refuses(&p, o, run->nodes))
                continue;
            if (map_put(&agents, o->offer->agent_id->value, o) != NULL)
                continue;
            placing_count(&p, o);
            offers[count++] = o;
        }
    }
    bool is_placed = count == run->nodes && launch(&p, run, position, offers);
    *ret_has_refused = p.has_refused;
    if (count > 0 && count < run->nodes)
        keep_offers(run->marathon, offers, count);
    placing_end(&p);
    map_free(&agents);
    return is_placed;
}

// Returns how many elements it has launched. *has_refused: it waits for a better agent.
static size_t place(struct run *run, bool *has_refused)
{
    struct marathon *m = run->marathon;
    struct placing p;
    size_t count = 0;
    if (inherit_room(run_app(run)) == 0)
        return 0;
    placing_begin(&p, run->app, &run->app->current);
    p.may_wait = true;
    while (run->ready_count > 0 && run_running(run) < run->max_running && offers_allow_launch(m)) {
        if (run->nodes == 1 ? !place_on_one(&p, run) : !place_on_several(run, &p.has_refused))
            break;
        offers_count_launches(m, run->nodes);
        count++;
    }
    *has_refused = p.has_refused;
    placing_end(&p);
    return count;
}

// The offers that a run has refused may well be good for those behind it in its queue.
static void let_others_pass(struct run *head)
{
    struct tree_node *node = head->in_queue.next;
    for (unsigned passes = 0; node != NULL && passes < PASSES_MAX;) {
        struct run *run = CONTAINER_OF(node, struct run, in_queue);
        bool has_refused = false;
        node = node->next;
        run_touch(run); // so that it drops its app again
        if (place(run, &has_refused) > 0)
            run_review(run);
        if (has_refused)
            passes++;
        else if (run->in_queue.is_in)
            break; // there is no more room
    }
}

// ---- claims ----

static struct site *add_to_site(struct round *r, const char *agent_id, struct size more)
{
    struct site *site = map_get(&r->sites, agent_id);
    if (site == NULL) {
        site = arena_calloc(r->arena, 1, sizeof(*site));
        map_put(&r->sites, agent_id, site);
    }
    site->size.cpus += more.cpus;
    site->size.mem += more.mem;
    site->size.gpus += more.gpus;
    return site;
}

static void find_sites(struct round *r)
{
    MAP_FOREACH (instances_all(r->marathon), entry) {
        const struct instance *i = entry->value;
        if (i->app->owner != &runs_owner || i->state >= INSTANCE_UNREACHABLE)
            continue;
        const struct run *run = run_of(i->app);
        add_to_site(r, i->agent_id, (struct size){run->cpus, run->mem, run->gpus});
    }
    LIST_FOREACH (offers_of_round(r->marathon), struct offer, link, o) {
        struct site *site = add_to_site(r, o->offer->agent_id->value, size_of(o));
        site->offer = o;
        site->free_cpus += size_of(o).cpus;
    }
}

static int compare_sites(const void *left, const void *right)
{
    const struct site *a = left, *b = right;
    if (a->free_cpus != b->free_cpus)
        return a->free_cpus > b->free_cpus ? -1 : 1;
    return strcmp(a->offer->offer->agent_id->value, b->offer->offer->agent_id->value);
}

// Returns whether the run has claimed agents. It takes those with the most free CPUs.
static bool claim(struct round *r, struct run *run)
{
    struct placing p;
    size_t count = 0, unseen = 0;
    if (r->sites.count == 0)
        find_sites(r);
    AUTO_FREE struct site *chosen = mem_calloc(r->sites.count + 1, sizeof(*chosen));
    struct app *app = run_app(run);
    placing_begin(&p, app, &app->current);
    MAP_FOREACH (&r->sites, entry) {
        const struct site *site = entry->value;
        enum why why = site->offer != NULL ? placing_look(&p, site->offer) : WHY_NOT;
        if (!has_room(&site->size, run) ||
            (why != WHY_NOT && why != WHY_CPUS && why != WHY_MEMORY && why != WHY_GPUS))
            continue;
        if (site->offer != NULL)
            chosen[count++] = *site;
        else // only an offer would tell the agent's attributes
            unseen += run->app->current.spec.constraint_count == 0;
    }
    placing_end(&p);
    if (count + unseen < run->nodes)
        return false;
    qsort(chosen, count, sizeof(*chosen), compare_sites);
    for (size_t i = 0; i < count && i < run->nodes; i++)
        chosen[i].offer->is_claimed = true;
    return true;
}

// ---- a round ----

void runs_place(struct marathon *m)
{
    struct runs *all = m->runs;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct round r = {.marathon = m, .arena = arena};
    bool had_claim = all->has_claim;
    if (runs_wait(m))
        find_most(&r);
    all->has_claim = had_claim && runs_wait(m) && r.most.cpus == 0;
    // Every task needs some CPU, so a round on a full cluster ends at once.
    for (struct tree_node *node = all->heads.first;
         node != NULL && offers_allow_launch(m) && r.most.cpus > 0;) {
        struct run *run = CONTAINER_OF(node, struct run, in_heads);
        node = node->next;
        if (run->yields && map_has(&all->yielding, run->kind))
            continue;
        bool has_refused = false;
        bool is_placed = has_room(&r.most, run) && place(run, &has_refused) > 0;
        if (has_refused)
            let_others_pass(run);
        if (is_placed || has_refused) {
            run->stuck_since = 0;
            run_review(run);
            node = run_next_head(run); // the next one of its queue may have become a head
            find_most(&r);
        } else if (run->stuck_since == 0) {
            run->stuck_since = m->now.mono;
        } else if (m->now.mono - run->stuck_since >= STUCK_NS && !all->has_claim &&
                   r.claim_tries++ < CLAIM_TRIES_MAX) {
            all->has_claim = claim(&r, run);
        }
    }
    if (had_claim && !all->has_claim)
        queue_want_offers(m); // for the agents that were claimed
    map_free(&r.sites);
}
