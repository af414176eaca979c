// SPDX-License-Identifier: Apache-2.0
//
// The troubles of jobs that start by themselves: on a schedule, or after other jobs. Nobody watches
// those. A job has at most one trouble.

#include "base/text.h"
#include "marathon/jobs/job.h"
#include "marathon/jobs/jobs.h"
#include "marathon/state/findings.h"

enum {
    FAILURES_MIN = 3,      // in a row
    HOUR_MS = 3600 * 1000, // two failures are enough if they are so far apart
    OVERRUN_FACTOR = 3,    // a run that takes so much longer than the last success seems to hang
};

static bool starts_by_itself(const struct job *job)
{
    if (job->is_removed)
        return false;
    if (job->schedule.is_there)
        return job->schedule.is_enabled && job->due != INT64_MAX;
    return job->parent_count > 0 && !job->definition->disabled;
}

static void raise_about(struct findings *f, const struct job *job, struct trouble trouble)
{
    trouble.subject = job->id;
    trouble.user = findings_user(f, job_user(job));
    findings_raise(f, &trouble);
}

// A run that somebody has stopped says nothing about the job.
static void examine_failures(struct findings *f, const struct job *job)
{
    int64_t newest = 0, oldest = 0;
    size_t count = 0;
    char text[24];
    if (job->failures_in_row < 2)
        return;
    LIST_FOREACH ((struct list *)&job->ended, struct job_run, in_job, run) {
        f->looks--;
        if (run->is_success || run->completed_at < job->last_success)
            break;
        if (run->is_stopping && run->failures == 0)
            continue;
        if (run->is_stopping && text_is_equal(run->message, JOB_STOPPED_BY_USER))
            continue;
        newest = count++ == 0 ? run->completed_at : newest;
        oldest = run->completed_at;
    }
    if (count < FAILURES_MIN && newest - oldest < HOUR_MS)
        return;
    text_format(text, sizeof(text), "%zu", count);
    raise_about(f, job,
                (struct trouble){
                    .kind = TROUBLE_JOB_FAILING, .values = {text}, .since_ns = oldest * NS_PER_MS});
}

// Returns the run that keeps the job from its schedule, and seems to hang; or NULL.
static const struct job_run *find_overrun(const struct job *job)
{
    if (!job->schedule.is_there || !job->schedule.is_alone || job->active_count == 0)
        return NULL;
    const struct job_run *run = LIST_ENTRY(job->active.next, struct job_run, in_job);
    int64_t now = marathon_now_ms(job->marathon), age = now - run->created_at;
    if (age < HOUR_MS || job_run_state(run) != JOB_RUN_ACTIVE || run->is_stopping)
        return NULL;
    if (job_next(job, run->created_at) >= now)
        return NULL;
    LIST_FOREACH ((struct list *)&job->ended, struct job_run, in_job, former)
        if (former->is_success)
            return age > OVERRUN_FACTOR * (former->completed_at - former->created_at) ? run : NULL;
    return run;
}

static void examine(struct findings *f, const struct job *job)
{
    const struct job_run *overrun = find_overrun(job);
    if (job_is_barred(job))
        raise_about(f, job, (struct trouble){.kind = TROUBLE_JOB_BARRED});
    else if (overrun != NULL)
        raise_about(f, job,
                    (struct trouble){.kind = TROUBLE_JOB_OVERRUNS,
                                     .values = {overrun->id},
                                     .since_ns = job_next(job, overrun->created_at) * NS_PER_MS});
    else if (job->missed_at != 0)
        raise_about(
            f, job,
            (struct trouble){.kind = job->lacked_room ? TROUBLE_JOB_NO_ROOM : TROUBLE_JOB_MISSED,
                             .since_ns = job->missed_at * NS_PER_MS});
    else
        examine_failures(f, job);
}

bool jobs_find_troubles(struct findings *f)
{
    while (f->looks > 0) {
        const struct map_entry *entry = findings_next(f, &f->marathon->jobs->by_id);
        if (entry == NULL)
            return true;
        const struct job *job = entry->value;
        f->looks -= (int64_t)job->active_count + 2;
        f->figures.jobs += !job->is_removed;
        LIST_FOREACH ((struct list *)&job->active, struct job_run, in_job, run)
            f->figures.job_runs_waiting += run->app->scheduled_count > 0;
        if (starts_by_itself(job))
            examine(f, job);
    }
    return false;
}
