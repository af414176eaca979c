// SPDX-License-Identifier: Apache-2.0
//
// Decides which connected daemon gets its new settings next (README.md). Only the leader has one.

#pragma once

#include "base/list.h"
#include "base/timer.h"
#include "rollout/stored.h"

// A daemon that has not reported this long after the start of its turn counts as failed.
#define ROLLOUT_TURN_NS (180 * NS_PER_S)

enum { ROLLOUT_BATCH_MAX = 100, ROLLOUT_NOTE_SIZE_MAX = 400 };

// What a daemon has to tell beside its digest. The texts may be NULL.
struct rollout_note {
    char *local; // "a, b"
    char *failure, *obstacle;
    uint64_t revision; // to which these two refer
};

// A connected daemon. Its connection owns it: zero it, and set `node` and `send`.
struct rollout_peer {
    struct list link;
    const char *node;
    bool is_on_master; // of an agent: its node is a master's, so it gets a trial first
    bool is_older;     // it still needs the retired settings (retired.h)
    // It may call rollout_forget for this peer.
    void (*send)(struct rollout_peer *peer, const Meseta__Settings__Values *values);
    // The rest is from its last report.
    uint64_t digest;
    struct rollout_note *note; // NULL: there is none
    enum settings_daemon daemon;
    bool leads;
    bool lacks_turn;  // it has told the outcome of a trial without having the turn
    bool owes_report; // it was sent values. Its link may be dead, and its daemon back on another.
};

struct rollout;

// `store` must write the record, and call rollout_set_stored before it returns.
struct rollout *rollout_new(void (*store)(void *ctx, const Meseta__Settings__Stored *stored),
                            void *ctx);
struct rollout *rollout_free(struct rollout *r); // it forgets all peers
void rollout_set_stored(struct rollout *r, const Meseta__Settings__Stored *stored); // copies it
const Meseta__Settings__Stored *rollout_stored(const struct rollout *r);            // never NULL

// Lets that node's daemon restart with the present revision although that kills tasks. This is not
// stored, so the daemon waits again under the next leader.
void rollout_force_node(struct rollout *r, enum settings_daemon daemon, const char *node);

// The caller has checked that the peer is a daemon of that kind.
void rollout_take_report(struct rollout *r, struct rollout_peer *peer, enum settings_daemon daemon,
                         const Meseta__Settings__Report *report, struct instant now);
void rollout_forget(struct rollout *r, struct rollout_peer *peer); // harmless before a report
// Ends the turns that are overdue, and begins new ones. Call it only while the record is durable.
void rollout_step(struct rollout *r, struct instant now);

enum rollout_state {
    ROLLOUT_APPLIED,
    ROLLOUT_PENDING,    // its turn is yet to come
    ROLLOUT_RESTARTING, // it has its turn
    ROLLOUT_WAITING,    // for the end of tasks that a restart would kill
    ROLLOUT_FAILED,
};
const char *rollout_state_name(enum rollout_state state);

struct rollout_status {
    enum settings_daemon daemon;
    const char *node;
    enum rollout_state state;
    const char *why, *local; // either may be NULL
};
// Visits the daemons that are connected or have their turn. Without `is_all`, it may leave out
// those that have their values and no note.
void rollout_walk(const struct rollout *r, bool is_all,
                  void (*visit)(void *ctx, const struct rollout_status *status), void *ctx);
