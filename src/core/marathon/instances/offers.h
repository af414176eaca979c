// SPDX-License-Identifier: Apache-2.0
//
// The offers of a round, and the steps of placing an instance. offers.c places apps with them, and
// run_place.c submitted runs.

#pragma once

#include "marathon/internal.h"
#include "model/resources.h"

struct port_range {
    int32_t begin, end; // both included
    bool is_reserved;
};

struct offer {
    struct list link;
    struct arena *arena;
    Mesos__V1__Offer *offer;
    struct resources *left; // what no instance has taken yet
    size_t range_count, range_capacity;
    struct port_range *ranges; // the ports that are left
    size_t task_count;
    Mesos__V1__TaskInfo **tasks;
    size_t operation_count;
    Mesos__V1__Offer__Operation **operations; // other than the launch of `tasks`
    bool is_converted;       // it reserves or unreserves; the result is to be offered at once
    struct offer_text *text; // made when an app first cannot use it; or NULL
    bool is_claimed;         // in this round, by a run that has waited long (run_place.c)
    bool is_kept;            // after this round it stays unanswered, unless it was used
    // For the app that is being placed:
    size_t here;  // its instances on this agent
    bool is_seen; // `why` is valid
    enum why why;
};

// The state while one app is being placed.
struct placing {
    struct marathon *marathon;
    struct app *app;
    struct tally *tallies; // one per constraint
    bool may_allow_again;  // GROUP_BY may later allow an agent that it has refused
    bool has_old;          // the tallies count instances that are outdated or stopping
    bool is_refused;       // a launch was too large, and the next would be too
    size_t looks;
};

void placing_begin(struct placing *p, struct app *app);
void placing_end(struct placing *p);
enum why placing_look(struct placing *p, struct offer *o); // why the offer does not fit
struct offer *placing_choose(struct placing *p);           // NULL: none fits
// Counts an instance on the offer's agent, for the constraints.
void placing_count(struct placing *p, struct offer *o);
// Gives the instance its agent, ports and resources. Returns NULL if these are not there after all.
struct resources *placing_take(struct placing *p, struct instance *i, struct offer *o);
// Launches the instance's task on the resources `found`.
void placing_start(struct placing *p, struct instance *i, struct offer *o,
                   const struct resources *found);
void marathon_release_offers(struct marathon *m); // the kept ones join the next round
