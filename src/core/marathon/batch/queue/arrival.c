// SPDX-License-Identifier: Apache-2.0
//
// A round of offers with --run_order=arrival. Runs start by priority and number, and one that does
// not fit lets later ones pass.
//
// Small tasks could take every gap before it grows large enough for a large one. So the first run
// that has been stuck for a minute claims the agents that it needs, and later runs stay off
// them. It claims nothing unless it would fit there once the tasks of other runs have ended.

#include <stdlib.h>

#include "marathon/batch/queue/round.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/placing.h"

#define STUCK_NS (60 * NS_PER_S)

enum { CLAIM_TRIES_MAX = 20 }; // in a round

// ---- claims ----

static int compare_spots(const void *left, const void *right)
{
    const struct site *a = (*(struct spot *const *)left)->site;
    const struct site *b = (*(struct spot *const *)right)->site;
    if (a->offered.of[ROOM_CPUS] != b->offered.of[ROOM_CPUS])
        return a->offered.of[ROOM_CPUS] > b->offered.of[ROOM_CPUS] ? -1 : 1;
    return strcmp(a->node->id, b->node->id);
}

// Returns whether a task would fit into the site's offers and the room of its runs.
static bool could_take(const struct round *r, const struct line *line, struct site *site)
{
    const struct survey *s = &r->survey;
    struct amounts room = site_room(s, site, line_head(line)->role, true);
    room.of[ROOM_DISK] = line->want.size.of[ROOM_DISK]; // an offer has to have that at once
    return amounts_hold(&room, &line->want.size) &&
           site_open_at(s, site, line, s->now, NULL) == s->now;
}

// Returns whether the run has claimed agents. It takes those with the most free CPUs.
static bool claim(struct round *r, struct run *run)
{
    struct placing p;
    struct map offered = MAP_INIT; // agent id -> its last struct spot
    size_t count = 0, unseen = 0;
    survey_complete(&r->survey);
    AUTO_FREE struct spot **chosen = mem_calloc(r->spot_count + 1, sizeof(*chosen));
    struct app *app = run_app(run);
    for (struct spot *at = r->spots; at < r->spots + r->spot_count; at++)
        map_put(&offered, at->site->node->id, at);
    placing_begin(&p, app, &app->current);
    MAP_FOREACH (&r->survey.sites, entry) {
        struct spot *spot = map_get(&offered, entry->key);
        enum why why = spot != NULL && r->pass == NULL ? placing_look(&p, spot->offer) : WHY_NOT;
        if (spot != NULL && r->pass != NULL &&
            (!node_suits(r->marathon, spot->site->node, &app->current.spec, NULL) ||
             node_is_avoided(r->marathon, spot->site->node, &app->current.spec)))
            continue; // such a round has no real offers
        if (why != WHY_NOT && why != WHY_CPUS && why != WHY_MEMORY && why != WHY_GPUS)
            continue;
        if (!could_take(r, run->line, entry->value))
            continue;
        if (spot != NULL)
            chosen[count++] = spot;
        else // only an offer would tell whether it meets the constraints
            unseen += app->current.spec.constraint_count == 0;
    }
    placing_end(&p);
    map_free(&offered);
    if (count + unseen < run->nodes)
        return false;
    qsort(chosen, count, sizeof(*chosen), compare_spots);
    for (size_t i = 0; i < count && i < run->nodes; i++)
        chosen[i]->is_claimed = true;
    return true;
}

// ---- a round ----

// Returns whether the run has started elements, or waits for a better agent.
static bool place(struct round *r, struct run *run)
{
    bool has_refused = false;
    if (!round_has_room(r, &run->line->want.size) || round_knows_failure(r, run->line))
        return false;
    bool is_placed = run_place(r, run, SIZE_MAX, &has_refused) > 0;
    if (has_refused)
        run_let_others_pass(r, run, SIZE_MAX);
    if (!is_placed && !has_refused)
        round_note_failure(r, run->line);
    if (is_placed && run->ready_count > 0)
        round_bars(r, run->line); // it may have reached its user's limit
    return is_placed || has_refused;
}

void round_place_by_arrival(struct round *r)
{
    static const struct amounts any;
    struct marathon *m = r->marathon;
    struct runs *all = m->runs;
    unsigned claim_tries = 0;
    bool had_claim = all->has_claim;
    all->has_claim = had_claim && !round_has_room(r, &any);
    for (struct tree_node *node = all->heads.first;
         node != NULL && round_may_launch(r) && round_has_room(r, &any);) {
        struct run *run = CONTAINER_OF(node, struct run, in_heads);
        node = node->next;
        if (run->is_scavenger || round_bars(r, run->line))
            continue;
        if (place(r, run)) {
            run->stuck_since = 0;
            run_review(run);
            node = run_next_head(run); // the next one of its line may have become a head
        } else if (run->stuck_since == 0) {
            run->stuck_since = m->now.mono;
        } else if (m->now.mono - run->stuck_since >= STUCK_NS && !all->has_claim &&
                   claim_tries++ < CLAIM_TRIES_MAX) {
            all->has_claim = claim(r, run);
        }
    }
    if (had_claim && !all->has_claim)
        queue_want_offers(m); // for the agents that were claimed
}
