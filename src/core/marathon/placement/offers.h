// SPDX-License-Identifier: Apache-2.0
//
// The master's offers. One round shows the same offers to all waiting apps, and may take several
// steps. Owners with a queue of their own then get what is left. At last, each offer is accepted,
// or declined for a long time; REVIVE brings it back when there is something new to place
// (queue.h).
//
// A round makes a bounded number of launches. If more work waits, the unused offers are not
// declined, and the following rounds each take only a batch of them. So a launch costs the same on
// a cluster of any size.

#pragma once

#include "marathon/agents/node_list.h"
#include "marathon/instances/app.h"
#include "marathon/placement/packer.h"
#include "marathon/state/state.h"
#include "model/resources.h"

struct port_range {
    int32_t begin, end; // both included
    bool is_reserved;
};

struct offer {
    struct list link;
    struct arena *arena;
    Mesos__V1__Offer *offer;
    struct node *node;      // as the offer describes it; it has its entry only during a round
    struct list on_node;    // in that entry
    struct resources *left; // what no instance has taken yet
    size_t range_count, range_capacity;
    struct port_range *ranges;   // the ports that are left
    struct resources *published; // those that are reserved for apps (published.h); or NULL
    size_t task_count;
    Mesos__V1__TaskInfo **tasks;
    size_t operation_count;
    Mesos__V1__Offer__Operation **operations; // other than the launch of `tasks`
    bool is_converted;       // it reserves or unreserves; the result is to be offered at once
    struct offer_text *text; // made when an app first cannot use it; or NULL
    bool is_claimed;         // in this round, by a run that has waited long (batch/queue/place.c)
    bool is_kept;            // after this round it stays unanswered, unless it was used
    bool has_gpus;           // its agent has, free or not; such offers are the last of a round
    // For pack.c:
    bool is_measured; // `bin` is valid
    struct bin bin;
    // For the app that is being placed:
    uint64_t placing; // the serial of the placing that the rest is for
    size_t here;      // its instances on this agent
    bool is_seen;     // `why` is valid
    enum why why;
};

void offers_begin(struct marathon *m);
struct packer *offers_packer(const struct marathon *m);
struct amounts offer_left(const struct offer *o); // with whole GPUs only
bool offer_is_for(const struct offer *o, const char *role);

// ---- the master's events ----
void offers_take(struct marathon *m, const Mesos__V1__Scheduler__Event__Offers *offers);
void offers_rescind(struct marathon *m, const char *offer_id);
void offers_drop(struct marathon *m); // all of them, without an answer

// ---- a round ----
bool offers_need_step(const struct marathon *m);
// Begins or continues a round, for the apps in the queue. Returns true once they have all seen the
// offers. The caller may then place more, and must call offers_end_round.
// Apps below their grant go first. `hold_restarts` then holds the room that they still need.
bool offers_place_queue(struct marathon *m, void (*hold_restarts)(struct marathon *m));
struct list *offers_of_round(const struct marathon *m); // struct offer
bool offers_allow_launch(const struct marathon *m);     // false: this round has launched enough
// A round ends early once its launches have looked at too many offers.
void offers_count_looks(struct marathon *m, size_t count);
void offers_count_launches(struct marathon *m, size_t count);
void offers_end_round(struct marathon *m);    // answers the offers
void offers_release_kept(struct marathon *m); // they join the next round
// Sends REVIVE or SUPPRESS, as needed. `others_wait`: an owner has work outside the queue.
void offers_ask(struct marathon *m, bool others_wait);
// Fails the launches that were too large to be sent. Call it while no app is being placed.
void refusals_report(struct marathon *m);
