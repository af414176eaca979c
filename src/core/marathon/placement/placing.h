// SPDX-License-Identifier: Apache-2.0
//
// Places instances on the offers of a round. An instance goes to the agent with the fewest
// instances of its app. One with persistent volumes goes to the agent that has them, and
// one with a wish to its predecessor's (sticky.h). The tasks of runs are packed (pack.h).

#pragma once

#include "marathon/instances/instance.h"
#include "marathon/placement/eligible.h"
#include "marathon/placement/holds.h"
#include "marathon/placement/offers.h"

enum { PLACING_CROWD = 1000 }; // above this, an app's instances are not counted by agent

// The state while instances of one app get one version.
struct placing {
    struct marathon *marathon;
    struct app *app;
    const struct version *version;
    struct amounts size; // of one instance
    uint64_t serial;
    enum hold_class class;
    struct applicant applicant;
    struct tally *tallies; // one per constraint; the owner may add to them
    struct map counts;     // agent id -> the version's instances there, when the placing began
    size_t spread_level, spread_room; // spread.c caches the room below that count on other nodes
    bool creates_volumes;
    const char *agent_id;  // the only agent to choose; the owner may set it. NULL: any
    bool asks_readiness;   // new tasks must pass their readiness check; the owner may set it
    bool may_allow_again;  // GROUP_BY may later allow an agent that it has refused
    bool is_refused;       // a launch was too large, and the next would be too
    size_t looks;          // offers that were examined
    struct offer *filling; // the last choice for a run, if it stays the best while it fits; or NULL
    // Selects instances with persistent volumes that must not get this version. NULL: none.
    bool (*passes_over)(const struct instance *i);
    // For quarantine_place.c. The owner may set the first six.
    const char *failed_on; // the agent that has just failed the next instance; NULL: none
    int64_t failed_at;     // ms
    bool may_wait;         // for a better agent than those on offer
    bool is_of_several;    // the instances start together, each on an agent of its own
    size_t agents_needed;  // by those instances
    // Returns whether the agent could take an instance once it has room. NULL: only offers tell.
    bool (*may_use)(const struct placing *p, const char *agent_id);
    bool
        has_met_quarantine; // it has refused an agent that is quarantined, or cannot start the work
    bool has_refused;       // an offer that fits was left, in order to wait
    bool has_looked;        // for other agents
};

// ---- fit.c ----
// Counts the app's instances that have that version's configuration, for its constraints.
void placing_begin(struct placing *p, struct app *app, const struct version *version);
void placing_end(struct placing *p);
enum why placing_look(struct placing *p, struct offer *o);       // why the offer does not fit
struct offer *placing_choose(struct placing *p);                 // NULL: none fits
bool placing_may_take(const struct placing *p, struct offer *o); // a quick test before the look
void placing_meet(const struct placing *p, struct offer *o);     // makes its `here` valid
// Negative: `a` is the better place. Both offers must have passed placing_may_take.
int placing_compare(const struct placing *p, struct offer *a, struct offer *b);
// Counts an instance on the offer's agent, for the constraints.
void placing_count(struct placing *p, struct offer *o);

// ---- placing.c ----
// Places at most *room of the app's SCHEDULED instances, and lowers *room.
void placing_fill(struct placing *p, size_t *room);
bool placing_has_room(const struct placing *p, size_t room); // whether another launch may follow
// Returns whether the version's named volumes can be mounted. Creates those that do not exist, on
// an agent that has room for the task too.
bool placing_has_volumes(struct placing *p);
// The two halves of a launch, for an owner that chooses the offers itself. The first gives the
// instance its agent, ports and resources. It returns NULL if these are not there after all.
struct resources *placing_take(struct placing *p, struct instance *i, struct offer *o);
void placing_start(struct placing *p, struct instance *i, struct offer *o,
                   const struct resources *found);
