// SPDX-License-Identifier: Apache-2.0
//
// Private to this room: lends idle room to scavengers, and takes it back
// (docs/reference/preemption.md).
//
// A *pass* finds a place in a ledger for all protected work that waits: first for apps, and then
// for runs, in the queue's own order and beside its plans. Work that needs victims gets a claim
// (scheduler/claims.h). Scavengers start only in what the pass has left. An app in its back-off
// gets a place too, so no scavenger starts where that app would preempt it again.

#pragma once

#include "marathon/queue/ledger.h"
#include "marathon/scheduler/claims.h"

struct reclaim {
    struct map work_pauses; // pause key -> struct pause: it has not started in room freed for it
    struct map node_pauses; // agent id -> struct pause: no scavenger starts there
    struct map withheld;    // agent id -> struct amounts: kept from runs in its last offers
    int64_t next_pass_at;   // monotonic: the earliest
    uint64_t settled_nodes; // the last nodes_version without unreachable apps on active nodes
    bool has_passed;        // in this step
    struct timer timer;     // only makes a step due
};

struct pass {
    struct marathon *marathon;
    struct ledger ledger;
    bool lacks_facts;            // it waits for an answer of the master
    bool has_promises;           // some work has a place
    struct map unclaimed_users;  // who have an element that has found free room
    struct map promised_to_apps; // user -> struct amounts, during pass_serve
};

// A place for one task.
struct bid {
    struct lot *lot;
    struct price price;
    struct spot *spot; // for a run
};

// One instance or element that waits.
struct claimant {
    struct need need;
    const char *app_id, *pause_key;
    const char *cause; // for its victims
    uint64_t run;      // 0: it is an app's
    bool may_claim;
};

// ---- reclaim_grant.c ----
enum grant {
    GRANT_NONE,
    GRANT_FREE,  // its room is free, so it only waits for the offers
    GRANT_CLAIM, // its victims are ending
};
enum grant pass_grant(struct pass *pass, const struct claimant *c, const struct bid *bids,
                      size_t count);
// Counts the claims in the ledger, and ends those that are of no more use.
void pass_review_claims(struct pass *pass);
void claim_end(struct marathon *m, struct claim *claim, bool has_failed);
int64_t pause_end(const struct map *pauses, const char *key); // monotonic; 0: there is no pause
void pauses_expire(struct map *pauses, int64_t now);

// ---- reclaim_apps.c, reclaim_runs.c ----
void pass_serve(struct pass *pass); // apps, and runs by the next function
void pass_serve_runs(struct pass *pass);

// ---- withhold.c ----
void withheld_promise(struct ledger *l); // counts the room that runs must leave to apps
void withheld_forget(struct marathon *m);

// ---- scavenge.c ----
bool scavengers_may_fit(const struct marathon *m); // into what is left of some offer
void scavengers_place(struct pass *pass);          // on what is left of the round's offers
