// SPDX-License-Identifier: Apache-2.0
//
// Submitted runs and arrays (docs/reference/runs-api.md). This is all that the core's top sees of
// them.

#pragma once

#include "marathon/instances/owner.h"
#include "marathon/recovery/inherit.h"

struct findings;
struct rest_call;
struct room;

extern const struct owner runs_owner;

// ---- life cycle ----
void runs_begin(struct marathon *m);
void runs_resume(struct marathon *m); // call when the stored state is loaded
void runs_free(struct marathon *m);

// ---- a lost state, or an older copy. These ignore the tasks of other owners. ----
void runs_restore(struct marathon *m, int64_t backup_at);           // 0: that time is not known
bool runs_lack_task(const struct marathon *m, const char *task_id); // it is newer than the state
void runs_skip_numbers(struct marathon *m, const char *task_id);    // no new run gets its number
void runs_skip_lost_numbers(struct marathon *m); // nor one that a lost state is likely to have
// Returns the app whose instance the task may become, or NULL.
struct app *runs_find_newer(struct marathon *m, const char *task_id);
void runs_reclaim(struct marathon *m, const struct newer_task *task); // after runs_find_newer
bool runs_is_newer(const struct marathon *m, const char *task_id);    // than its element's state
struct newer_end {
    const char *agent_id, *host;
    bool has_failed;
    bool has_never_run;
};
// For a task that is no instance. If it is newer, its element is held. `end` is NULL if the task
// may still run.
void runs_note_newer(struct marathon *m, const char *task_id, const struct newer_end *end);
void runs_note_running(struct instance *i); // the master has that very task

// ---- a step ----
bool runs_have_work(const struct marathon *m);
void runs_review_owners(struct marathon *m); // call when the roster has changed
void runs_settle(struct marathon *m);
bool runs_wait(const struct marathon *m);   // whether an element waits for offers
void runs_place(struct marathon *m);        // on what the apps have left of the round's offers
void runs_follow_queue(struct marathon *m); // in each step, after any round

// ---- questions ----
void runs_add_roles(const struct marathon *m, struct map *roles);   // as keys
void runs_note_asking(const struct marathon *m, struct room *room); // the roles in which they wait
void runs_count(const struct marathon *m, struct marathon_counts *counts);
bool runs_find_troubles(struct findings *f); // a findings_fn

// ---- the API ----
void rest_runs(struct rest_call *c);
void runs_confirm(struct marathon *m, uint64_t number, bool is_accepted); // marathon_confirm_run
void runs_take_message(struct marathon *m, const Mesos__V1__Scheduler__Event__Message *message);
void rest_shares(struct rest_call *c);
void rest_queue_users(struct rest_call *c);
void rest_accounts(struct rest_call *c);
void rest_bookings(struct rest_call *c);

// ---- what it stores ----
extern const struct stored_kind stored_last_number, stored_run, stored_page, stored_run_task;
extern const struct stored_kind stored_share, stored_account, stored_booking;
