// SPDX-License-Identifier: Apache-2.0
//
// What becomes of jobs when the state is an older copy. Whatever was due or waiting then may have
// run since, so it does not start.

#include <time.h>

#include "base/log.h"
#include "marathon/definition/id.h"
#include "marathon/jobs/job.h"
#include "marathon/jobs/jobs.h"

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
            if (i != NULL && i->state != INSTANCE_SCHEDULED)
                continue;
            log_warning("Run %s of job '%s' is not started: it may have run after the backup",
                        run->id, job->id);
            job_run_stop(run, "the state was restored, and it may have run after the backup");
        }
    }
}

// Compares the time in a run's id with `ms`, to the second.
static bool is_created_after(const char *run_id, int64_t ms, struct arena *arena)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm = {0};
    gmtime_r(&seconds, &tm);
    const char *text = arena_printf(arena, "%04d%02d%02d%02d%02d%02d", tm.tm_year + 1900,
                                    tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec);
    return strncmp(run_id, text, strlen(text)) > 0;
}

bool jobs_lack_task(const struct marathon *m, const char *task_id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance_id, *app_id = id_of_task(arena, task_id, &instance_id);
    const char *run_id = app_id != NULL ? strrchr(app_id, '/') + 1 : NULL;
    // Only a run's id has a capital letter, after the time of its creation.
    if (run_id == NULL || run_id == app_id + 1 || strspn(run_id, "0123456789") != 14 ||
        run_id[14] < 'A' || run_id[14] > 'Z')
        return false;
    char *id = arena_strndup(arena, app_id + 1, (size_t)(run_id - app_id) - 2);
    for (char *at = id; (at = strchr(at, '/')) != NULL;)
        *at = '.';
    const struct job *job = job_find(m, id);
    if (job == NULL || job->known_until == 0 || job_run_find(job, run_id) != NULL)
        return false;
    if (is_created_after(run_id, marathon_now_ms(m), arena))
        return false; // the clock was set back, so the times tell nothing
    // A run that has left the history was created before its end was counted.
    int64_t until = job->known_until;
    until = job->last_success > until ? job->last_success : until;
    until = job->last_failure > until ? job->last_failure : until;
    return is_created_after(run_id, until, arena);
}
