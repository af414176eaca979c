// SPDX-License-Identifier: Apache-2.0
//
// Jobs: programs that run to their end, when they are due or when somebody asks. Each run has an
// app of its own with one instance, which the API of apps does not show: so runs are placed,
// watched and ended as all instances are. What an end means for the run is decided in job_run.c.
//
//   STARTING ──its task is launched──> ACTIVE ──> SUCCESS, FAILED
//       ^                                 │
//       └──── it failed, and may be tried again

#pragma once

#include "marathon/cron.h"
#include "marathon/internal.h"

enum { JOB_ID_SIZE_MAX = 150 }; // a task's id is made of it

struct schedule {
    bool is_there;
    bool is_enabled;
    bool is_alone; // not while another run is active
    bool is_repetition;
    struct cron cron;
    struct repetition repetition;
    const struct zone *zone; // NULL: UTC
    int64_t deadline_ms;     // later than that after it was due a run is not started
};

struct job {
    char *id;
    struct marathon *marathon;
    struct arena *arena; // of the definition
    struct json_tree *definition;
    struct schedule schedule;
    int64_t due;       // ms since 1970; INT64_MAX: never
    int64_t due_since; // ms: when that was found
    int64_t left;      // runs of a repetition; -1: no limit
    bool is_removed;   // it goes with its last run
    size_t parent_count;
    struct map done; // of those that it follows: who has ended well since its last start
    struct list active;
    struct list ended; // the newest first
    size_t active_count;
    uint64_t successes, failures, failures_in_row;
    int64_t last_success, last_failure; // ms; 0: never
    struct timer timer;                 // when it is due
};

enum run_state { RUN_STARTING, RUN_ACTIVE, RUN_SUCCESS, RUN_FAILED };

struct run_task {
    char *id;
    char *state; // "TASK_FAILED"
    int64_t started_at, completed_at;
};

struct run {
    char *id; // "20260131103000Ab3dE"
    struct job *job;
    struct list in_job;
    struct app *app; // NULL: it has ended
    bool is_success; // then
    bool is_stopping;
    int64_t created_at, completed_at; // ms
    int64_t start_by;                 // its first task has to be launched by then; 0: whenever
    int64_t failures;                 // tasks that failed
    char *message;                    // why it ended, or is ended; NULL: it went well
    size_t task_count;
    struct run_task *tasks; // that have ended; the last ones
    struct timer timer;     // for its limits
};

// ---- job.c ----
struct job *job_find(const struct marathon *m, const char *id); // NULL also for one that is removed
// Puts a definition, a normal one, in the place of the former, if there is one.
struct job *job_define(struct marathon *m, const struct json_tree *definition);
void job_remove(struct job *job); // and stops its runs
void job_free(struct job *job);
bool job_follows(const struct job *job, const char *id);
bool job_is_alone(const struct job *job); // no two runs at a time, by its schedule
int64_t job_next(const struct job *job, int64_t after_ms);
void job_set_timer(struct job *job);
// A run has ended: those that follow the job may be next, and so may the job itself.
void job_note_end(struct job *job, const struct run *run);
void job_note_success(struct job *job);

// ---- job_run.c ----
// `arguments` are added to its command; NULL: none. NULL is returned when it cannot be: the
// problems tell.
struct run *run_start(struct job *job, const char *arguments, int64_t start_by,
                      struct problems *problems);
void run_stop(struct run *run, const char *why);
void run_free(struct run *run);
struct run *run_find(const struct job *job, const char *id); // also one that has ended
enum run_state run_state(const struct run *run);
const struct instance *run_instance(const struct run *run); // NULL: none now
struct run *run_restore(struct job *job, const char *id, struct json_tree *app_definition,
                        int64_t version);
void run_set_timer(struct run *run);

// ---- job_definition.c ----
// A job as users write it becomes the form that is kept and shown, with all defaults. NULL: there
// are problems. `id`: what the path says; NULL: it says so itself.
struct json_tree *job_definition_read(struct marathon *m, struct problems *p,
                                      const struct json_tree *given, const char *id);
// The app of a run.
struct json_tree *job_app_read(struct marathon *m, struct problems *p,
                               const struct json_tree *definition, const char *app_id,
                               const char *arguments);
void schedule_read(const struct marathon *m, const struct json_tree *definition,
                   struct schedule *ret_schedule);
const struct json_tree *job_schedule(const struct json_tree *definition); // NULL: none

// ---- job_chronos.c ----
// Converts a job in Chronos' format to the normalized form. Returns NULL if there are problems.
struct json_tree *chronos_read(struct marathon *m, struct problems *p,
                               const struct json_tree *given);
void chronos_show(const struct job *job, struct json_writer *w);
void chronos_show_parents(const struct job *job, struct json_writer *w); // key and value
bool chronos_is_disabled(const struct job *job);                         // or has no runs left

// ---- job_show.c ----
enum { SHOW_RUNS = 1, SHOW_HISTORY = 2, SHOW_SUMMARY = 4 };
void show_job(const struct job *job, unsigned what, struct json_writer *w);
void show_schedule(const struct job *job, struct json_writer *w);
void show_run(const struct run *run, struct json_writer *w);

// ---- rest_jobs.c ----
// Whether the others let a job have this definition: those that it follows have to be there, and
// must not follow it.
bool job_check_parents(struct marathon *m, const struct json_tree *definition, struct problems *p);
