// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: lends idle room to scavenger jobs, and takes it back
// (docs/reference/preemption.md).
//
// A *pass* finds places in a ledger for protected work that waits. The pass for apps renews their
// holds (placement/holds.h). The pass for runs goes in the queue's own order, and beside its plans.
// Work that needs victims gets a firm hold. Scavengers start only in what both passes have left.

#pragma once

#include "marathon/batch/queue/ledger.h"
#include "marathon/placement/holds.h"

struct reclaim {
    struct map work_pauses; // pause key -> struct pause: it has not started in room freed for it
    struct map node_pauses; // agent id -> struct pause: no scavenger starts there
    int64_t next_pass_at;   // monotonic: the earliest
    bool goes_on;           // a pass of this step has lacked facts or looks
    bool has_passed;        // in this step
    struct timer timer;     // only makes a step due
};

struct pass {
    struct marathon *marathon;
    struct ledger ledger;
    bool lacks_facts;            // it waits for an answer of the master
    bool has_promises;           // some work has a place
    const char *gathering_role;  // of a scavenger that waits for the offers of several nodes
    struct map unclaimed_users;  // who have an element that has found free room
    struct map promised_to_apps; // user -> struct amounts, during pass_serve_apps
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
    enum hold_class class;
    struct app *app; // NULL for a run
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
// Counts the firm holds in the ledger, or all holds. Ends firm holds that are of no more use.
void pass_review_holds(struct pass *pass, bool counts_all);
void hold_end(struct marathon *m, struct room_hold *hold, bool has_failed); // a firm one
int64_t pause_end(const struct map *pauses, const char *key); // monotonic; 0: there is no pause
void pauses_expire(struct map *pauses, int64_t now);

// ---- app_holds.c, reclaim_runs.c ----
void pass_serve_apps(struct pass *pass, enum hold_class weakest);
void pass_serve_runs(struct pass *pass);

// ---- scavenge.c ----
bool scavengers_may_fit(const struct marathon *m); // into what is left of some offer
void scavengers_place(struct pass *pass);          // on what is left of the round's offers
