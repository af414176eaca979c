// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: the cluster as it will be when all preempted tasks have ended and all
// claims have started, and the choice of further victims. A ledger lasts for one step.

#pragma once

#include "marathon/batch/queue/round.h"

// One task that waits for room.
struct need {
    const struct spec *spec;
    struct amounts size;
    bool is_exclusive; // no job may stay on its node
};

// A task of the service on a lot.
struct occupant {
    struct instance *instance;
    struct lot *lot;
    struct occupant *next; // on the lot; those with the larger loss come first
    double loss;           // of its whole element
    bool may_go;           // it is a scavenger's, and no kill is under way
    bool is_gone;          // it is a scavenger's, and it is ending or was chosen
};

// A *lot* is an active node in the ledger.
struct lot {
    const struct node *node;
    struct amounts promised;                // to waiting work
    struct promised_share *promised_shares; // the shares of GPUs in `promised`, the oldest first
    struct amounts gone, lent; // the sums of its occupants with `is_gone`, and with `may_go`
    struct occupant *occupants;
    bool shares_gpus;
};

// A bound that the master sets across nodes: a role's limit, or what the guarantees leave.
struct cap {
    const char *role;     // NULL: it holds for all roles without an unmet guarantee
    unsigned kinds;       // a bit for each enum room_kind that it bounds
    struct amounts spare; // may be negative
};

struct ledger {
    struct marathon *marathon;
    struct arena *arena;
    struct map lots;      // agent id -> struct lot
    struct map occupants; // instance id -> struct occupant
    size_t count;
    struct occupant **by_loss; // the scavengers, the least first; only if there are caps
    size_t cap_count;
    struct cap *caps;
    size_t chosen_count;
    struct occupant **chosen; // one for each element that is to be preempted
    int64_t looks;            // how many more lots and occupants it may look at
};

// What it costs to start a task on a lot. The lowest goes first.
struct price {
    double loss;      // 0: nothing has to be preempted
    bool must_wait;   // for tasks that are ending
    uint64_t element; // the victim that loses most, so that the nodes of a victim stay together
};

void ledger_begin(struct ledger *l, struct marathon *m);
void ledger_complete(struct ledger *l); // adds all lots; otherwise each is added at its first use
void ledger_end(struct ledger *l);
struct lot *ledger_lot(struct ledger *l, const char *agent_id); // NULL: no such active node
struct amounts ledger_room(const struct lot *lot, const char *role);
// Counts a task that will start there. With `times` -1, takes that back.
void ledger_promise(struct ledger *l, struct lot *lot, const char *role, const struct amounts *size,
                    int times);
bool ledger_caps_allow(const struct ledger *l, const char *role, const struct amounts *size);
void ledger_charge_caps(struct ledger *l, const char *role, const struct amounts *size,
                        int64_t times);

// Returns false if the task would not fit there even without any scavenger.
bool ledger_price(struct ledger *l, struct lot *lot, const struct need *need,
                  struct price *ret_price);
// When a task fits, without any preemption.
struct wait {
    int64_t ready_at; // ms, by the time limits of jobs; 0: now; INT64_MAX: no limit bounds it
    double lack;      // the largest fraction of the task that is not free
};
// Returns false if the task would not fit even without any job. `free` may be negative.
bool ledger_find_wait(struct ledger *l, const struct lot *lot, const struct need *need,
                      struct amounts free, struct wait *ret_wait);
int price_compare(const struct price *a, const struct price *b);
// Promises a task on each lot, and sets `chosen` to the victims. Each lot must have a price.
// Returns false, and changes nothing, if a cap forbids the tasks even without any scavenger.
bool ledger_choose(struct ledger *l, struct lot *const *lots, size_t count,
                   const struct need *need);
void ledger_undo(struct ledger *l, struct lot *const *lots, size_t count, const struct need *need);
