// SPDX-License-Identifier: Apache-2.0
//
// The queue of batch jobs: in which order they start, where, and why they wait
// (docs/jobs/queue.md). This is the directory's only public header.

#pragma once

#include "marathon/batch/jobs/run.h"

struct findings;

// ---- life cycle ----
extern const struct run_listener order_listener; // for runs_begin
void order_begin(struct marathon *m);            // after runs_begin
void order_resume(struct marathon *m);           // when the stored state is loaded
void order_free(struct marathon *m);             // after runs_free
extern const struct stored_kind stored_share, stored_account, stored_booking, stored_unix_group;

// ---- a step ----
bool runs_wait(const struct marathon *m);     // whether an element waits for offers
void commands_place(struct marathon *m);      // before runs_place: the commands of services
void runs_place(struct marathon *m);          // on what the apps have left of the round's offers
void runs_follow_queue(struct marathon *m);   // in each step, after any round
bool runs_find_troubles(struct findings *f);  // a findings_fn
void order_note_new_ends(struct marathon *m); // running elements have got another limit

// ---- scavengers and their preemption (reclaim.h) ----
void reclaim_begin(struct marathon *m);
void reclaim_free(struct marathon *m);
void reclaim_hold_restarts(struct marathon *m); // in a round: renews the holds of CLASS_RESTART
void reclaim_hold_apps(
    struct marathon *m); // when all apps have seen the round: renews all their holds
void reclaim_launch(struct marathon *m);      // before runs_place: the runs that room was freed for
void reclaim_lend(struct marathon *m);        // after runs_place: starts scavengers
void reclaim_follow(struct marathon *m);      // in each step, after any round: preempts
bool reclaim_waits(const struct marathon *m); // for the offers of freed room

// ---- share.c: for struct instance_listener ----
void shares_count_apps(struct marathon *m, const char *user, const struct amounts *more_held,
                       const struct amounts *more_kept);
struct amounts shares_find_allowance(const struct marathon *m, const char *user);

// ---- groups.c ----
// Returns false after it has answered provisionally, since the user's groups are not known yet.
bool groups_await_user(struct rest_call *c, const char *user);

// ---- troubles.c ----
void queue_warn_of_window(struct rest_call *c, const struct run *run); // that it runs into

// ---- frameworks.c ----
void frameworks_count(struct marathon *m);  // in each step, before any round
void frameworks_follow(struct marathon *m); // and after it
void frameworks_note_subscribed(struct marathon *m);

// ---- forecast.c ----
const char *forecast_reason(const struct run *run, uint32_t position); // why any element waits
// For an element of a queued run. The first returns what is in its way, in the arena; or NULL.
const char *forecast_explain(const struct run *run, struct arena *arena, unsigned *ret_code);
void forecast_show(const struct run *run, uint32_t position, struct json_writer *w); // members

// ---- rest_shares.c ----
const char *queue_find_account(const struct marathon *m, const char *user); // her first, or NULL
// Reports an account or a reservation that the user may not name. Either may be NULL.
void queue_check_names(const struct marathon *m, struct problems *p, const char *user,
                       const char *account, const char *reservation);
// Returns why the run cannot start as things are, in the arena; or NULL.
const char *queue_find_warning(struct run *run, struct arena *arena);
void rest_shares(struct rest_call *c);
void rest_queue_users(struct rest_call *c);
void rest_accounts(struct rest_call *c);
void rest_bookings(struct rest_call *c);
void rest_partitions(struct rest_call *c); // rest_partitions.c
