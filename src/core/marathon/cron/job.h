// SPDX-License-Identifier: Apache-2.0
//
// Cron jobs: programs that run to completion, on a schedule or on request. Each run has an app of
// its own with one instance, so runs are placed, watched and killed like any instance. job_run.c
// decides what the end of a task means for the run.
//
//   STARTING ──its task is launched──> ACTIVE ──> SUCCESS, FAILED
//       ^                                 │
//       └──── it failed, and may be tried again

#pragma once

#include "marathon/definition/cron.h"
#include "marathon/instances/instance.h"

enum { JOB_ID_SIZE_MAX = 150 }; // a task id contains it

struct schedule {
    bool is_there;
    bool is_enabled;
    bool is_alone; // no run starts while another is active
    bool is_repetition;
    struct cron cron;
    struct repetition repetition;
    const struct zone *zone; // NULL: UTC
    int64_t deadline_ms;     // a run that is later than this is skipped
};

enum job_miss { JOB_MISS_NO_LEADER, JOB_MISS_NO_ROOM, JOB_MISS_LIMIT };

struct job {
    char *id;
    struct marathon *marathon;
    struct arena *arena; // of the definition
    Marathon__Job *definition;
    struct schedule schedule;
    int64_t due;       // ms since 1970; INT64_MAX: never
    int64_t due_since; // ms: when `due` was computed
    int64_t left;      // remaining runs of a repetition; -1: no limit
    bool is_removed;   // freed with its last run
    size_t parent_count;
    struct map done; // the parents that have succeeded since its last start
    struct list active;
    struct list ended; // the newest first
    struct map runs;   // id -> struct job_run, active or ended
    size_t active_count;
    uint64_t successes, failures, failures_in_row;
    int64_t last_success, last_failure; // ms; 0: never
    int64_t missed_at;  // ms: the first start that was missed since a task last ran; 0: none
    enum job_miss miss; // the cause of the last of them
    struct timer timer; // when it is due
    // Whether this process can make a run of the definition. Its flags may be new.
    enum { JOB_UNJUDGED, JOB_VALID, JOB_INVALID } validity;
};

enum job_run_state { JOB_RUN_STARTING, JOB_RUN_ACTIVE, JOB_RUN_SUCCESS, JOB_RUN_FAILED };

struct job_task {
    char *id;
    char *state;    // "TASK_FAILED"
    char *agent_id; // NULL: not known
    int64_t started_at, completed_at;
};

struct job_run {
    char *id; // "20260131103000Ab3dE"
    struct job *job;
    struct list in_job;
    struct app *app; // NULL: it has ended
    bool is_success; // valid once it has ended
    bool is_stopping;
    bool is_stopped_by_user;
    bool is_doubted;    // it is from before a restore, so it may have been tried again since
    bool lacks_outcome; // it counts as failed only because the restore has no task of it
    int64_t created_at, completed_at; // ms
    int64_t start_by;                 // the deadline for launching its first task; 0: none
    int64_t failures;                 // tasks that failed
    unsigned failed_starts;           // in a row; not stored
    char *message;                    // why it failed or is being stopped; NULL otherwise
    size_t task_count;
    struct job_task *tasks; // the latest tasks that have ended
    struct timer timer;     // for its deadlines
    struct {                // what job_run_misfit has found last; not stored
        bool is_judged;
        uint64_t nodes_version;
        char *misfit;
    } fit;
};

struct jobs {
    struct map by_id; // struct job
    struct map apps;  // id -> struct app, of the runs that are active
    int64_t due_at;   // monotonic: when a job's timer last fired
    size_t due_count; // how many fired at that moment
};

// ---- job.c ----
struct job *job_find(const struct marathon *m, const char *id); // NULL for a removed job, too
// Creates the job, or replaces its definition. `definition` is normalized.
struct job *job_define(struct marathon *m, const Marathon__Job *definition);
void job_ask_for_headroom(const struct job *job); // for the runs of its schedule
// Continues the schedule where `former` left it. Call it when the job has taken over that schedule.
void job_continue_schedule(struct job *job, const struct job *former);
void job_remove(struct job *job); // and stops its runs
void job_free(struct job *job);
bool job_follows(const struct job *job, const char *id);
const char *job_user(const struct job *job);  // NULL: it names none
const char *job_maker(const struct job *job); // as definition_maker
bool job_is_barred(const struct job *job);    // its maker's account may start no work any more
bool job_is_alone(const struct job *job);     // whether concurrent runs are forbidden
int64_t job_next(const struct job *job, int64_t after_ms);
void job_set_timer(struct job *job);
// Records the end of a run. That may start dependent jobs, or this job again.
void job_note_end(struct job *job, const struct job_run *run);
void job_note_success(struct job *job);
void job_note_miss(struct job *job, int64_t due, enum job_miss cause);
void job_forget_misses(struct job *job);

// ---- job_run.c ----
// Starts a run, with `arguments` (or NULL) after its command. Returns NULL if there are problems.
struct job_run *job_run_start(struct job *job, const char *arguments, int64_t start_by,
                              struct problems *problems);
void job_run_stop_for_user(struct job_run *run);
void job_run_stop(struct job_run *run, const char *why);
void job_run_free(struct job_run *run);
struct job_run *job_run_find(const struct job *job, const char *id); // finds ended runs, too
enum job_run_state job_run_state(const struct job_run *run);
const struct instance *job_run_instance(const struct job_run *run); // NULL: none now
struct job_run *job_run_restore(struct job *job, const char *id,
                                const Marathon__App *app_definition, int64_t version);
void job_run_set_timer(struct job_run *run);
void job_run_extend(struct job_run *run, int64_t start_by); // lets it wait until then, in ms
void job_run_keep(const struct job_run *run);
const char *job_run_app_id(const struct job *job, const char *run_id, struct arena *arena);

// ---- job_definition.c ----
// Reads a job's fields. Returns NULL if there are problems. `id` is from the
// request's path, or NULL if the definition has it.
Marathon__Job *job_definition_read(struct problems *p, const struct json_tree *given,
                                   const char *id);
// Fills in the defaults, and checks the rules that span several fields. Returns false if there are
// problems.
bool job_definition_normalize(struct marathon *m, struct problems *p, Marathon__Job *job);
// Builds the definition of a run's app.
Marathon__App *job_app_read(struct marathon *m, struct problems *p, const Marathon__Job *definition,
                            const char *app_id, const char *arguments);
void schedule_read(const struct marathon *m, const Marathon__Job *definition,
                   struct schedule *ret_schedule);
const Marathon__Schedule *job_schedule(const Marathon__Job *definition); // NULL: none

// ---- job_limits.c ----
struct rest_call;
// `definition` has its owner. Returns false after it has answered.
bool job_check_limits(struct rest_call *c, const Marathon__Job *definition);
// Returns why the job's owner may not have one more run with that app, or NULL.
const char *job_judge_run(const struct job *job, const Marathon__App *definition,
                          struct arena *arena);

// ---- job_chronos.c ----
// Converts a job in Chronos' format to the normalized form. Returns NULL if there are problems.
Marathon__Job *chronos_read(struct marathon *m, struct problems *p, const struct json_tree *given);
void chronos_show(const struct job *job, struct json_writer *w);
void chronos_show_parents(const struct job *job, struct json_writer *w); // key and value
bool chronos_is_disabled(const struct job *job);                         // or has no runs left

// ---- job_show.c ----
enum { SHOW_RUNS = 1, SHOW_HISTORY = 2, SHOW_SUMMARY = 4 };
// `looks` is that of job_run_tell.
void show_job(const struct job *job, unsigned what, size_t *looks, struct json_writer *w);
void show_schedule(const struct job *job, struct json_writer *w);
void show_job_run(struct job_run *run, size_t *looks, struct json_writer *w);

// ---- job_wait.c ----
bool job_run_lacks_room(const struct job_run *run); // it waits, though it has seen the offers
// Returns the oldest run that waits for its user's limit, or NULL.
struct job_run *job_find_run_at_limit(const struct job *job);
// Returns why no agent could take a waiting run even if it were empty, or NULL.
const char *job_run_misfit(struct job_run *run);
// Returns why it waits, or else its message, or NULL. `looks` counts the agents that one answer has
// looked at, from 0. Beyond a limit, only misfits that are already known are told.
const char *job_run_tell(struct job_run *run, size_t *looks);
void job_warn_of_run(struct rest_call *c, struct job_run *run);
void job_warn_of_definition(struct rest_call *c, struct job *job); // call after job_define

// ---- rest_jobs.c ----
// Gives a user to an admin's written definition that names none. Call it before the checks.
void job_choose_user(struct rest_call *c, Marathon__Job *definition);
// These two return false after they have answered 403.
// Call for a normalized definition that a request has. It becomes the asker's, if she is a member.
bool job_take_definition(struct rest_call *c, Marathon__Job *definition);
bool job_may_start(struct rest_call *c, const struct job *job); // call for its owner
// Refuses an admin's new job without a user after a lost state, with 409, unless it is a copy of
// a saved one. Otherwise it warns of such a job, so call it last.
bool job_check_unowned(struct rest_call *c, const Marathon__Job *definition, bool is_copy);
// Checks the job's dependencies: each must exist, and none may depend on this job.
bool job_check_parents(struct marathon *m, const Marathon__Job *definition, struct problems *p);
