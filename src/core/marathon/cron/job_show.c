// SPDX-License-Identifier: Apache-2.0
//
// Jobs and runs as Metronome shows them.

#include <string.h>

#include "marathon/cron/job.h"
#include "marathon/state/former.h"
#include "model/task_state.h"

// Writes "2026-01-31T10:30:00.000+0000", or null.
static void put_time(struct json_writer *w, const char *key, int64_t ms)
{
    char time[TIME_TEXT_SIZE];
    json_key(w, key);
    if (ms == 0 || ms == INT64_MAX) {
        json_null(w);
        return;
    }
    marathon_time(ms, time);
    memcpy(strchr(time, 'Z'), "+0000", 6);
    json_string(w, time);
}

// ---- runs ----

static void put_task(const char *id, const char *state, int64_t started, int64_t completed,
                     struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", id);
    put_time(w, "startedAt", started);
    if (completed != 0)
        put_time(w, "completedAt", completed);
    JSON_KEY_STRING(w, "status", state);
    json_object_close(w);
}

// Names the agent of the run's last task. The master may have forgotten a task that has ended.
static void put_agent(const struct job_run *run, struct json_writer *w)
{
    const struct instance *i = job_run_instance(run);
    if (i != NULL && i->state != INSTANCE_SCHEDULED) {
        JSON_KEY_STRING(w, "agentId", i->agent_id);
    } else if (run->task_count > 0) {
        const struct job_task *last = &run->tasks[run->task_count - 1];
        DOC_KEY_OPTIONAL(w, "agentId", last->agent_id);
        formers_show(run->job->marathon, last->started_at, w);
    }
}

void show_job_run(struct job_run *run, size_t *looks, struct json_writer *w)
{
    static const char *const states[] = {"STARTING", "ACTIVE", "SUCCESS", "FAILED"};
    const struct instance *i = job_run_instance(run);
    json_object_open(w);
    JSON_KEY_STRING(w, "id", run->id);
    JSON_KEY_STRING(w, "jobId", run->job->id);
    JSON_KEY_STRING(w, "status", states[job_run_state(run)]);
    put_time(w, "createdAt", run->created_at);
    put_time(w, "completedAt", run->completed_at);
    DOC_OPEN_ARRAY(w, "tasks");
    for (size_t at = 0; at < run->task_count; at++)
        put_task(run->tasks[at].id, run->tasks[at].state, run->tasks[at].started_at,
                 run->tasks[at].completed_at, w);
    if (i != NULL && i->state != INSTANCE_SCHEDULED) {
        AUTO_BUF struct buf id = BUF_INIT;
        instance_put_task_id(i, &id);
        put_task(id.data, task_state_name(instance_task_state(i)),
                 i->started_at != 0 ? i->started_at : i->staged_at, 0, w);
    }
    json_array_close(w);
    put_agent(run, w);
    const char *message = job_run_tell(run, looks);
    DOC_KEY_OPTIONAL(w, "message", message);
    json_object_close(w);
}

static void put_ended(const struct job *job, bool is_success, struct json_writer *w)
{
    json_array_open(w);
    LIST_FOREACH ((struct list *)&job->ended, struct job_run, in_job, run) {
        if (run->is_success != is_success)
            continue;
        json_object_open(w);
        JSON_KEY_STRING(w, "id", run->id);
        put_time(w, "createdAt", run->created_at);
        put_time(w, "finishedAt", run->completed_at);
        DOC_OPEN_ARRAY(w, "tasks");
        for (size_t i = 0; i < run->task_count; i++)
            json_string(w, run->tasks[i].id);
        json_array_close(w);
        put_agent(run, w);
        DOC_KEY_OPTIONAL(w, "message", run->message);
        json_object_close(w);
    }
    json_array_close(w);
}

// ---- jobs ----

void show_schedule(const struct job *job, struct json_writer *w)
{
    json_object_open(w);
    shape_put_members(w, &shape_schedule, job_schedule(job->definition), SHAPE_SHOWN);
    // A disabled schedule shows when it would run next.
    put_time(w, "nextRunAt",
             job->schedule.is_enabled ? job->due : job_next(job, marathon_now_ms(job->marathon)));
    json_object_close(w);
}

static void put_history(const struct job *job, const char *key, bool with_runs,
                        struct json_writer *w)
{
    json_key(w, key);
    json_object_open(w);
    JSON_KEY_U64(w, "successCount", job->successes);
    JSON_KEY_U64(w, "failureCount", job->failures);
    put_time(w, "lastSuccessAt", job->last_success);
    put_time(w, "lastFailureAt", job->last_failure);
    if (with_runs) {
        JSON_KEY(w, "successfulFinishedRuns");
        put_ended(job, true, w);
        JSON_KEY(w, "failedFinishedRuns");
        put_ended(job, false, w);
    }
    json_object_close(w);
}

void show_job(const struct job *job, unsigned what, size_t *looks, struct json_writer *w)
{
    json_object_open(w);
    // The schedule is shown with its next time, so the fields before and after it are written
    // apart.
    Marathon__Job head = MARATHON__JOB__INIT, rest = *job->definition;
    head.id = TAKE_PTR(rest.id);
    head.description = TAKE_PTR(rest.description);
    WIRE_SHARE(&head, dependencies, &rest, dependencies);
    WIRE_SHARE(&head, labels, &rest, labels);
    WIRE_CLEAR(&rest, dependencies);
    WIRE_CLEAR(&rest, labels);
    WIRE_CLEAR(&rest, schedules);
    shape_put_members(w, &shape_job, &head, SHAPE_SHOWN);
    DOC_OPEN_ARRAY(w, "schedules");
    if (job->definition->n_schedules > 0)
        show_schedule(job, w);
    json_array_close(w);
    shape_put_members(w, &shape_job, &rest, SHAPE_SHOWN);
    if (what & SHOW_RUNS) {
        DOC_OPEN_ARRAY(w, "activeRuns");
        LIST_FOREACH ((struct list *)&job->active, struct job_run, in_job, run)
            show_job_run(run, looks, w);
        json_array_close(w);
    }
    if (what & SHOW_HISTORY)
        put_history(job, "history", true, w);
    if (what & SHOW_SUMMARY)
        put_history(job, "historySummary", false, w);
    json_object_close(w);
}
