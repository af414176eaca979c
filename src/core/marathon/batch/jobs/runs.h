// SPDX-License-Identifier: Apache-2.0
//
// Batch jobs and job arrays (docs/reference/runs-api.md), as the core's top level sees them.

#pragma once

#include "marathon/instances/owner.h"
#include "marathon/recovery/inherit.h"

struct rest_call;
struct room;

extern const struct owner runs_owner;

struct run;
struct share;

// What a run would lose by leaving the queue for an update.
struct run_standing {
    struct share *share; // NULL: the run was not queued
};

// What runs tell the queue. All members are required.
struct run_listener {
    // Whether the run has an element that may start. Is also called whenever its counts have
    // changed. Its priority, limit and kind change only while it has none, or during an update.
    void (*on_review)(struct run *run, bool may_start);
    // These enclose an update of its definition. If it may start again by the second call, its user
    // has lost no waiting time.
    struct run_standing (*before_update)(struct run *run);
    void (*after_update)(struct run *run, struct run_standing standing);
    const char *(*find_account)(const struct run *run); // for its use; may return NULL
};

// ---- life cycle ----
void runs_begin(struct marathon *m, const struct run_listener *listener);
void runs_resume(struct marathon *m); // call when the stored state is loaded
void runs_free(struct marathon *m);

// ---- a lost state, or an older copy. These ignore the tasks of other owners. ----
void runs_note_subscribed(struct marathon *m);
void runs_restore(struct marathon *m, int64_t backup_at);           // 0: that time is not known
bool runs_lack_task(const struct marathon *m, const char *task_id); // it is newer than the state
uint64_t runs_last_number(const struct marathon *m);
void runs_skip_numbers(struct marathon *m, const char *task_id); // no new run gets its number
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

// ---- questions ----
void runs_add_roles(const struct marathon *m, struct map *roles);   // as keys
void runs_note_asking(const struct marathon *m, struct room *room); // the roles in which they wait
void runs_count(const struct marathon *m, struct marathon_counts *counts);

// ---- the API ----
void runs_confirm(struct marathon *m, uint64_t number, bool is_accepted); // marathon_confirm_run
void runs_take_message(struct marathon *m, const Mesos__V1__Scheduler__Event__Message *message);

// ---- what it stores ----
extern const struct stored_kind stored_last_number, stored_run, stored_page, stored_run_task;
