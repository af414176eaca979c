// SPDX-License-Identifier: Apache-2.0
//
// Cron jobs, with the APIs of Metronome and Chronos. This is the directory's only public header.

#pragma once

#include "marathon/instances/owner.h"
#include "marathon/recovery/inherit.h"

struct findings;
struct rest_call;

extern const struct owner jobs_owner;

// ---- life cycle ----
void jobs_begin(struct marathon *m);
void jobs_resume(struct marathon *m); // call when the stored state is loaded
void jobs_free(struct marathon *m);
bool jobs_exist(const struct marathon *m);
bool jobs_find_troubles(struct findings *f); // a findings_fn

// ---- an older copy of the state ----
void jobs_restore(struct marathon *m);
void jobs_start_held(struct marathon *m); // call when inherit_awaits_nodes() ends
// Returns a draft of the app whose instance the task may become, or NULL. The caller frees it.
// `role` is the task's, or NULL.
struct app *jobs_draft_newer(struct marathon *m, const char *task_id, const char *role,
                             bool is_live);
void jobs_reclaim(const struct app *draft, const struct newer_task *task);

// ---- the API ----
void rest_jobs(struct rest_call *c);
void rest_job_queue(struct rest_call *c);
void rest_chronos(struct rest_call *c);

// ---- what it stores ----
extern const struct stored_kind stored_job, stored_job_run;
