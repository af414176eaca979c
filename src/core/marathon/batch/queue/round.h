// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: one round of offers, with its view of the nodes and its plans. All of
// this is made anew for each round, and only as far as that round needs it.
//
// A *plan* is the time at which a waiting run can start at the latest, and the room that it needs
// then. It holds no offer. It only keeps later runs from taking what would delay that start.

#pragma once

#include "marathon/agents/nodes.h"
#include "marathon/batch/queue/queue_parts.h"
#include "marathon/placement/holds.h"
#include "marathon/placement/offers.h"

enum { PLANS_MAX = 4, PLAN_TRIES_MAX = 16 }; // in a round

#define INTERRUPTION_NS (600 * NS_PER_S) // a plan outlasts others' tasks and lost agents so long
#define LAPSE_MS MINUTE_MS               // a plan counts on a task's end until so long after it
#define ASSUMED_MS (3 * DAY_MS)          // plans take a run without a limit to last so long
#define BRIEF_MS (10 * MINUTE_MS) // the least time that plans give a task whose end is overdue

static inline int64_t want_planned_length(const struct want *want)
{
    return want->length_ms > 0 ? want->length_ms : ASSUMED_MS;
}

// A *stay* is a running task of a run, with its expected end.
struct stay {
    int64_t end; // at the latest, unless it is assumed
    struct amounts size;
    const struct run *run;
    int64_t started_at; // 0: it has not been reported as running
    bool is_assumed;    // no limit enforces its end
    int64_t shared_gpu; // its id, or 0; the stay that ends last counts as holding all of it
    bool is_lapsed;     // it has outlived its limit or its grace period
};

// What one plan needs of one site.
struct stake {
    enum {
        STAKE_NONE,
        STAKE_ANY,  // the run could start here, as on the plan's other such sites
        STAKE_THIS, // it counts on this very site
    } is;
    struct amounts spare; // what is left beside the run; may be negative
};

// A *site* is a node, as a round sees it.
struct site {
    const struct node *node;
    size_t id_place; // among the survey's sites, by their ids; see survey_order_ids
    size_t index;    // in its survey
    int64_t window_start, window_end; // of its maintenance; an end of 0: none
    size_t booking_count;
    struct booking *const *bookings;
    struct amounts offered;   // what is left of this round's offers
    struct amounts held;      // what the holds of apps have taken from them
    const char *offered_role; // of the last of them; NULL: not known
    struct amounts room;      // the last result of site_room
    const char *room_role;    // for that role; NULL: none
    bool has_stays;           // they are entered, as they are in all sites of a whole survey
    struct stay *stays;
    size_t stay_count, stay_capacity;
    bool is_sorted;      // the stays, by their ends
    int64_t promised_at; // to an earlier plan, from then on; or NO_END
    bool is_contested;   // a run with a plan could use it, so later runs get it only as a gap
    struct stake stakes[PLANS_MAX];
};

static inline const struct stay *site_stays_end(const struct site *site)
{
    return site->stay_count > 0 ? site->stays + site->stay_count : site->stays; // it may be NULL
}

struct survey {
    struct marathon *marathon;
    struct arena *arena;
    int64_t now;
    struct map sites;      // agent id -> struct site
    bool is_whole;         // it has all active nodes, and their stays
    const char *last_role; // of an offer; sites share that text, which keeps it in the caches
    bool omits_scavengers; // from the stays
    bool has_id_places;
    bool has_closures; // some site has a window or a reservation
    int64_t edge;      // the next end of a window, or NO_END
    int64_t lapse;     // when the next of the stays that are late lapses, or NO_END
};

// Chooses nodes for one element, by its constraints.
struct picker {
    const struct run *run;
    const struct spec *spec;
    struct tally *tallies; // NULL: no constraint counts tasks
};

struct plan {
    const char *role;
    int64_t horizon; // a run that ends by then does not delay it
    bool is_far;     // all runs without a limit may pass
    bool is_lenient; // those of light users may pass
    size_t slack;    // sites with STAKE_ANY that it can do without
    // Under a quota, it needs a part of all that its role has, and no sites.
    bool is_of_role;
    struct amounts spare; // of that, at the horizon
};

// How many ranks of one element take from each plan's slack, or from its spare.
struct toll {
    size_t of[PLANS_MAX];
};

struct spot {
    struct offer *offer;
    struct site *site;
    struct amounts left;
    bool is_claimed; // the lines that follow may not take it
};

struct round {
    struct marathon *marathon;
    struct order *order;
    struct survey survey;
    struct spot *spots; // one for each offer
    size_t spot_count;
    struct amounts most;         // the largest amounts in any offer
    struct amounts most_lasting; // the same for runs that outlast all plans
    bool is_summed;              // these two are up to date
    int64_t looks;               // how many more sites it may look at
    size_t launch_looks;         // at offers, for the launch that is being made
    struct sieve *sieves;        // those that lines have needed so far
    int64_t sieve_steps;         // how much more they may cost; then all lines pass them
    // The plans, in their order. Those of `waiting` are made when a later run could start.
    struct plan plans[PLANS_MAX];
    size_t plan_count;
    struct line *waiting[PLAN_TRIES_MAX];
    size_t waiting_count, planned_count;
    bool fills_gaps;    // a run may now pass a plan by its limit
    bool serves_claims; // their nodes were chosen as if no scavenger held the CPUs of free GPUs
    // In a round that preempts (reclaim_runs.c), `place` stands in for run_place. Otherwise NULL.
    struct pass *pass;
    size_t (*place)(struct round *r, struct run *run, size_t most, bool *ret_has_refused);
};

static inline bool round_may_launch(const struct round *r)
{
    return r->pass != NULL || offers_allow_launch(r->marathon);
}

// ---- site.c ----
void survey_begin(struct survey *s, struct marathon *m);
void survey_end(struct survey *s);
struct site *survey_add_offer(struct survey *s, const struct offer *o);
void survey_add_nodes(struct survey *s);  // all that are active
void survey_complete(struct survey *s);   // also their stays
void survey_order_ids(struct survey *s);  // completes it, and sets each site's `id_place`
void survey_find_ended(struct survey *s); // tasks whose room is offered, but whose end is not told
int64_t want_end(const struct want *want, int64_t start); // at the latest, or NO_END
struct stay stay_of_run(const struct survey *s, const struct run *run, int64_t started_at);
void site_add_stay(struct survey *s, struct site *site, const struct stay *stay);
// Returns what runs of that role can have there in all. `by_offers` trusts only the offers.
struct amounts site_room(const struct survey *s, struct site *site, const char *role,
                         bool by_offers);
// Returns what must be free there for a task of the line: its size and the headroom. An exclusive
// job needs all CPUs that jobs can have there.
struct amounts site_need(const struct site *site, const struct line *line);
// Returns whether a task of the first role takes from a reservation that the second cannot use.
bool site_keeps_apart(const struct site *site, const char *other, const char *role);
// Returns the room without the stays that outlast `time`. It may be negative.
struct amounts site_left_at(const struct site *site, const char *role, struct amounts room,
                            int64_t time);
// Returns whether the task fits into `left`, beside what it must leave for free GPUs (pack.h).
bool site_holds(const struct site *site, const char *role, const struct amounts *left,
                const struct amounts *size);
// Returns whether the task fits now, into `left` or into what is offered.
bool site_is_free(const struct site *site, const char *role, struct amounts left,
                  const struct amounts *size);
// Returns when the task fits into the room at the latest, or NO_END.
int64_t site_ready_at(const struct survey *s, struct site *site, const char *role,
                      struct amounts room, const struct amounts *size);
int64_t want_length_for_closures(const struct want *want); // also without a limit
// Returns how long a task that starts now may last there, by windows and reservations; 0 or less if
// none may start. `own` is the reservation that it names, or NULL. That one's end does not count.
int64_t site_open_for(const struct survey *s, const struct site *site, const struct booking *own);
enum closure { CLOSURE_NONE, CLOSURE_MAINTENANCE, CLOSURE_RESERVATION };
// Returns the first time from `from` on at which windows and reservations let an element run there,
// or NO_END. `ret_first` gets the first closure in its way, and may be NULL.
int64_t site_open_at(const struct survey *s, const struct site *site, const struct line *line,
                     int64_t from, enum closure *ret_first);
void picker_begin(struct picker *p, struct run *run);
void picker_end(struct picker *p);
bool picker_suits(const struct picker *p, const struct node *node); // as its first node
bool picker_take(struct picker *p, const struct node *node);        // false: beside the others, no
enum fit run_find_fit(struct run *run);
enum fit line_find_fit(struct line *line); // the same, but it may be some seconds old
void line_renew_fit(struct line *line);
// Returns whether apps, other frameworks or lost agents have only just come into the kind's way.
bool kind_is_interrupted(const struct kind *kind, int64_t now_mono);

// ---- plan.c ----
void plans_make(struct round *r);            // for the waiting lines that have none yet
bool line_is_light(const struct line *line); // its user is below her share, also with its head
// Returns whether the line has to leave the plan what it needs.
bool plan_holds_back(const struct plan *plan, const struct line *line, int64_t now,
                     bool heeds_length);
// Returns whether a task of the line may start on the site. If so, it adds to the toll.
bool plans_allow(const struct round *r, const struct line *line, const struct site *site,
                 struct toll *toll);
void plans_note_launch(struct round *r, const struct line *line, struct site *site);
// Returns what of `left` a task could have there that outlasts all plans, at most.
struct amounts plans_leave(const struct round *r, const struct site *site, struct amounts left);
// Returns what of `left` a task of the role could have there beside those plans, a bit for each.
struct amounts plans_leave_to(const struct round *r, unsigned plans, const char *role,
                              const struct site *site, struct amounts left);

// ---- sieve.c ----
bool sieves_pass(struct round *r, const struct line *line); // false: it cannot start in this pass
void sieves_note_launch(struct round *r, struct site *site);

// ---- round.c ----
// Its jobs are of that class, and see only what the holds leave them. survey_end ends it.
void round_begin(struct round *r, struct marathon *m, enum hold_class class);
void round_begin_without_offers(struct round *r, struct marathon *m);
void round_walk(struct round *r); // through the lines of ordinary runs
bool round_has_room(struct round *r, const struct amounts *size); // in some offer, perhaps
// Returns whether the line waits for something that no offer gives: its user's limit, its
// reservation, or another role's guarantee.
bool round_bars(struct round *r, struct line *line);
// Sets `is_claimed` in the offers that the line may not take. Returns whether another offer fits.
bool round_open_offers(struct round *r, const struct line *line);
void round_note_launch(struct round *r, struct run *run, struct offer *const *offers);
bool round_knows_failure(const struct round *r, const struct line *line);
void round_note_failure(const struct round *r, const struct line *line);

// ---- arrival.c, commands.c ----
void round_walk_commands(struct round *r);
void round_place_by_arrival(struct round *r);

// ---- place.c ----
// Launches at most `most` elements of a queued run, and returns how many. *ret_has_refused: it
// waits for something of its own, such as a better agent.
size_t run_place(struct round *r, struct run *run, size_t most, bool *ret_has_refused);
// The offers that a head has refused may well be good for those behind it in its line.
void run_let_others_pass(struct round *r, struct run *head, size_t most);
// Keeps the offers for a moment, and asks for the declined ones.
void runs_keep_offers(struct marathon *m, struct offer **offers, size_t count);
