// SPDX-License-Identifier: Apache-2.0
//
// What becomes of jobs when the state is an older copy. Whatever was due or waiting then may have
// run since, so it does not start. A newer task becomes the instance of its run.

#include <ctype.h>
#include <time.h>

#include "base/check.h"
#include "base/log.h"
#include "marathon/cron/job.h"
#include "marathon/cron/jobs.h"
#include "marathon/definition/id.h"
#include "marathon/recovery/stamp.h"

static void skip_missed(struct job *job)
{
    int64_t now = marathon_now_ms(job->marathon);
    if (job->due > now || !job->schedule.is_enabled)
        return;
    log_warning("Job '%s' was due after the backup and may have run. It waits for its next time",
                job->id);
    for (int64_t due = job->due; due <= now && job->left > 0; due = job_next(job, due))
        job->left--;
    job->due = job_next(job, now);
    job->due_since = now;
    job_set_timer(job);
}

void jobs_restore(struct marathon *m)
{
    MAP_FOREACH (&m->jobs->by_id, entry) {
        struct job *job = entry->value;
        if (job->is_removed)
            continue;
        skip_missed(job);
        map_clear(&job->done);
        marathon_keep(m, &stored_job, job->id);
        LIST_FOREACH (&job->active, struct job_run, in_job, run) {
            const struct instance *i = job_run_instance(run);
            run->is_doubted = true;
            job_run_keep(run);
            if (i != NULL && i->state != INSTANCE_SCHEDULED)
                continue;
            log_warning("Run %s of job '%s' is not started: it may have run after the backup",
                        run->id, job->id);
            run->lacks_outcome = !run->is_stopping;
            job_run_stop(run, "the state was restored, and it may have run after the backup");
        }
    }
}

// ---- ids of tasks ----

struct named_run {
    struct job *job;
    const char *id;
    int64_t created_at; // ms, to the second
};

// Whether a task's id may begin with the job's id and a run's. `name` is what precedes the run's.
static bool is_named(const struct job *job, const char *name, size_t size)
{
    if (strlen(job->id) != size)
        return false;
    for (size_t at = 0; at < size; at++) {
        char c = job->id[at];
        bool is_separator = c == '.' || c == '_' || c == '/';
        if (name[at] != (is_separator ? '/' : isalnum((unsigned char)c) ? c : '-'))
            return false;
    }
    return true;
}

static int read_digits(const char *text, size_t count)
{
    int number = 0;
    for (size_t at = 0; at < count; at++)
        number = number * 10 + (text[at] - '0');
    return number;
}

// Returns false unless the task is of exactly one job.
static bool parse_id(const struct marathon *m, const char *task_id, struct arena *arena,
                     struct named_run *ret_run)
{
    const char *instance_id, *app_id = id_of_task(arena, task_id, &instance_id);
    const char *id = app_id != NULL ? strrchr(app_id, '/') + 1 : NULL;
    // Only a run's id has a capital letter, after the time of its creation.
    if (id == NULL || id == app_id + 1 || strspn(id, "0123456789") != 14 || id[14] < 'A' ||
        id[14] > 'Z')
        return false;
    struct tm tm = {.tm_year = read_digits(id, 4) - 1900,
                    .tm_mon = read_digits(id + 4, 2) - 1,
                    .tm_mday = read_digits(id + 6, 2),
                    .tm_hour = read_digits(id + 8, 2),
                    .tm_min = read_digits(id + 10, 2),
                    .tm_sec = read_digits(id + 12, 2)};
    size_t count = 0;
    *ret_run = (struct named_run){.id = id, .created_at = (int64_t)timegm(&tm) * 1000};
    MAP_FOREACH (&m->jobs->by_id, entry) {
        if (!is_named(entry->value, app_id + 1, (size_t)(id - app_id) - 2))
            continue;
        ret_run->job = entry->value;
        count++;
    }
    return count == 1 && !ret_run->job->is_removed;
}

// ---- newer tasks ----

static bool is_newer(const struct job_run *run, const char *task_id, bool is_live)
{
    uint32_t incarnation;
    if (run == NULL)
        return is_live; // one that has ended may have been counted, and have left the history
    if (run->app == NULL)
        return run->lacks_outcome;
    const struct instance *i = instance_of_task(run->job->marathon, task_id, &incarnation);
    return i != NULL && i->app == run->app && incarnation > i->incarnation;
}

struct app *jobs_draft_newer(struct marathon *m, const char *task_id, const char *role,
                             bool is_live)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct problems problems = {.arena = arena};
    struct named_run named;
    if (m->epochs->restored_at == 0 || !parse_id(m, task_id, arena, &named))
        return NULL;
    const struct job_run *run = job_run_find(named.job, named.id);
    if (!is_newer(run, task_id, is_live))
        return NULL;
    const struct app *own = run != NULL ? run->app : NULL;
    const char *id = job_run_app_id(named.job, named.id, arena);
    Marathon__App *definition = own != NULL
                                    ? definition_copy(arena, own->current.definition)
                                    : job_app_read(m, &problems, named.job->definition, id, NULL);
    if (definition == NULL)
        return NULL;
    if (own == NULL && role != NULL)
        definition->role = TEXT(role); // --mesos_role may have been another one
    struct app *draft = app_new(m, id, &jobs_owner, NULL);
    draft->current.time = draft->current.configured_at =
        own != NULL ? own->current.time : named.created_at;
    app_define(draft, definition);
    return draft;
}

// Undoes the failure that a restore has counted because the run's task was missing.
static void take_back_failure(struct job_run *run)
{
    struct job *job = run->job;
    job_run_free(run);
    job->failures -= job->failures > 0;
    job->failures_in_row -= job->failures_in_row > 0;
    job->last_failure = 0;
    LIST_FOREACH (&job->ended, struct job_run, in_job, other)
        if (!other->is_success && other->completed_at > job->last_failure)
            job->last_failure = other->completed_at;
    marathon_keep(job->marathon, &stored_job, job->id);
}

void jobs_reclaim(const struct app *draft, const struct newer_task *task)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct marathon *m = draft->marathon;
    struct named_run named;
    CHECK(parse_id(m, task->id, arena, &named));
    struct job_run *run = job_run_find(named.job, named.id);
    if (run != NULL && run->app == NULL) {
        named.created_at = run->created_at;
        take_back_failure(TAKE_PTR(run));
    }
    if (run == NULL) {
        run = job_run_restore(named.job, named.id, draft->current.definition, draft->current.time);
        run->created_at = named.created_at;
    }
    LIST_FOREACH (&run->app->instances, struct instance, in_app, earlier)
        instance_remove(m, earlier);
    struct instance *i = instance_read(run->app, task->instance_id, task->record);
    i->is_unanswered = i->is_doubted = run->is_doubted = true;
    instance_keep(i);
    job_run_keep(run);
    if (run->is_stopping)
        instance_kill(m, i, true);
}
