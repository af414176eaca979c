// SPDX-License-Identifier: Apache-2.0
//
// The troubles of cron jobs that start unattended: on a schedule, or after other jobs. Any job also
// has a trouble if its run fits no agent. A job has at most one of these troubles.

#include "base/text.h"
#include "marathon/agents/nodes.h"
#include "marathon/cron/job.h"
#include "marathon/cron/jobs.h"
#include "marathon/scheduler/member.h"
#include "marathon/state/asker.h"
#include "marathon/state/findings.h"

#define PATIENCE_NS (10 * NS_PER_S) // agents may be about to join

enum {
    FAILURES_MIN = 3,        // in a row
    HOUR_MS = 3600 * 1000,   // two failures are enough if they are so far apart
    OVERRUN_FACTOR = 3,      // a run that takes so much longer than the last success seems to hang
    PILE_MIN = 3,            // active runs of a job that allows several
    RETRIES_MS = 600 * 1000, // so long a run may try again without a trouble
    DEFINITION_LOOKS = 50,   // the cost of checking one
};

static bool starts_by_itself(const struct job *job)
{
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

// Failures since the last success. Times are in ms.
struct failures {
    size_t count;
    int64_t oldest, newest;
};

static void add_failure(struct failures *all, int64_t time)
{
    if (all->count++ == 0 || time < all->oldest)
        all->oldest = time;
    if (time > all->newest)
        all->newest = time;
}

// Counts the failed runs since the last success. A run that somebody has stopped does not count.
static void count_failed_runs(struct findings *f, const struct job *job, struct failures *all)
{
    if (job->failures_in_row == 0)
        return;
    LIST_FOREACH ((struct list *)&job->ended, struct job_run, in_job, run) {
        f->looks--;
        if (run->is_success || run->completed_at < job->last_success)
            break;
        if (run->is_stopping && run->failures == 0)
            continue;
        if (run->is_stopped_by_user)
            continue;
        add_failure(all, run->completed_at);
    }
}

// Counts the failed attempts of active runs: with unlimited retries, a run never ends as failed.
static void count_failed_attempts(const struct job *job, struct failures *all)
{
    int64_t now = marathon_now_ms(job->marathon);
    LIST_FOREACH ((struct list *)&job->active, struct job_run, in_job, run) {
        if (run->is_stopping || now - run->created_at < RETRIES_MS)
            continue;
        for (size_t i = 0; i < run->task_count; i++)
            if (run->tasks[i].completed_at > job->last_success)
                add_failure(all, run->tasks[i].completed_at);
        if (run->created_at > job->last_success && (size_t)run->failures > run->task_count)
            all->count += (size_t)run->failures - run->task_count; // it keeps only the latest
    }
}

// Returns whether it has raised a trouble.
static bool examine_failures(struct findings *f, const struct job *job)
{
    struct failures all = {0};
    char text[24];
    count_failed_runs(f, job, &all);
    count_failed_attempts(job, &all);
    if (all.count < FAILURES_MIN && all.newest - all.oldest < HOUR_MS)
        return false;
    text_format(text, sizeof(text), "%zu", all.count);
    struct trouble trouble = {
        .kind = TROUBLE_JOB_FAILING, .values = {text}, .since_ns = all.oldest * NS_PER_MS};
    raise_about(f, job, trouble);
    return true;
}

// Returns the oldest active run if it seems to hang, and its next start has been due; or NULL.
static const struct job_run *find_overrun(const struct job *job)
{
    if (!job->schedule.is_there || job->active_count == 0)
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

static void examine_overrun(struct findings *f, const struct job *job)
{
    const struct job_run *run = find_overrun(job);
    char count[24];
    if (run == NULL)
        return;
    struct trouble trouble = {.kind = TROUBLE_JOB_OVERRUNS,
                              .values = {run->id},
                              .since_ns = job_next(job, run->created_at) * NS_PER_MS};
    if (!job->schedule.is_alone) {
        if (job->active_count < PILE_MIN)
            return;
        text_format(count, sizeof(count), "%zu", job->active_count);
        trouble.kind = TROUBLE_JOB_PILES_UP;
        trouble.values[1] = count;
    }
    raise_about(f, job, trouble);
}

// Returns the oldest run that has found no room, or NULL.
static struct job_run *find_waiting(const struct job *job)
{
    LIST_FOREACH ((struct list *)&job->active, struct job_run, in_job, run)
        if (job_run_lacks_room(run))
            return run;
    return NULL;
}

// Returns whether it has raised a trouble. A run that only waits for its turn has none.
static bool examine_fit(struct findings *f, const struct job *job)
{
    struct job_run *run = find_waiting(job);
    if (run == NULL)
        return false;
    if (!run->fit.is_judged || run->fit.nodes_version != nodes_version(f->marathon))
        f->looks -= (int64_t)nodes_all(f->marathon)->count;
    const char *misfit = job_run_misfit(run);
    if (misfit == NULL)
        return false;
    struct trouble trouble = {
        .kind = TROUBLE_JOB_NEVER_FITS, .values = {misfit}, .wait_ns = PATIENCE_NS};
    raise_about(f, job, trouble);
    return true;
}

static bool is_invalid(struct findings *f, struct job *job)
{
    if (job->validity == JOB_UNJUDGED) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct problems problems = {.arena = arena};
        const char *id = job_run_app_id(job, "20260131103000Ab3dE", arena);
        bool passes = job_app_read(job->marathon, &problems, job->definition, id, NULL) != NULL;
        job->validity = passes ? JOB_VALID : JOB_INVALID;
        f->looks -= DEFINITION_LOOKS;
    }
    return job->validity == JOB_INVALID;
}

static void raise_miss(struct findings *f, const struct job *job)
{
    static const enum trouble_kind kinds[] = {[JOB_MISS_NO_LEADER] = TROUBLE_JOB_MISSED,
                                              [JOB_MISS_NO_ROOM] = TROUBLE_JOB_NO_ROOM,
                                              [JOB_MISS_LIMIT] = TROUBLE_JOB_OVER_LIMIT};
    raise_about(f, job,
                (struct trouble){.kind = kinds[job->miss], .since_ns = job->missed_at * NS_PER_MS});
}

// Returns whether it has raised a trouble.
static bool examine_limit(struct findings *f, const struct job *job)
{
    if (job_find_run_at_limit(job) == NULL)
        return false;
    raise_about(f, job, (struct trouble){.kind = TROUBLE_JOB_OVER_LIMIT, .wait_ns = PATIENCE_NS});
    return true;
}

static void examine_starts(struct findings *f, struct job *job)
{
    if (account_is_held(f->marathon, job_maker(job), job_user(job)))
        return; // the master reports the hold
    if (job_is_barred(job))
        raise_about(f, job, (struct trouble){.kind = TROUBLE_JOB_BARRED});
    else if (is_invalid(f, job))
        raise_about(f, job, (struct trouble){.kind = TROUBLE_JOB_INVALID});
    else if (job->missed_at != 0)
        raise_miss(f, job);
    else if (!examine_failures(f, job) && !examine_limit(f, job) && !examine_fit(f, job))
        examine_overrun(f, job);
}

static void examine(struct findings *f, struct job *job)
{
    const struct schedule *s = &job->schedule;
    member_report_node_access(f, "cron job", job->id, job_user(job),
                              member_find_node_access_of_run(job->definition->run));
    findings_check_dotted_name(f, "cron job", job->id, job_user(job));
    if (s->is_enabled && !s->is_there)
        raise_about(f, job, (struct trouble){.kind = TROUBLE_JOB_NO_ZONE});
    else if (starts_by_itself(job))
        examine_starts(f, job);
    else if (s->is_enabled && job->missed_at != 0) // the last start of a repetition
        raise_miss(f, job);
    else
        examine_fit(f, job);
}

bool jobs_find_troubles(struct findings *f)
{
    while (f->looks > 0) {
        const struct map_entry *entry = findings_next(f, &f->marathon->jobs->by_id);
        if (entry == NULL)
            return true;
        struct job *job = entry->value;
        f->looks -= (int64_t)job->active_count + 2;
        f->figures.jobs += !job->is_removed;
        LIST_FOREACH ((struct list *)&job->active, struct job_run, in_job, run)
            f->figures.job_runs_waiting += run->app->scheduled_count > 0;
        if (!job->is_removed)
            examine(f, job);
    }
    return false;
}
