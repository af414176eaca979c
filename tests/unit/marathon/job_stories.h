// SPDX-License-Identifier: Apache-2.0
//
// What the tests of jobs share. The world begins on 14 November 2023, at 22:13:20 UTC.

#pragma once

#include "marathon/definition/doc.h"
#include "stories.h"

enum { MINUTE = 60, HOUR = 3600, DAY = 24 * HOUR };

// Why a run waits is left out, since it is not stored.
static inline const char *show_jobs(struct world *w)
{
    const struct json_tree *jobs = world_get(w, "/v1/jobs?embed=activeRuns,history");
    JSON_TREE_FOREACH (jobs, job) {
        JSON_TREE_FOREACH (json_tree_get(job, "activeRuns"), run) {
            const struct json_tree *last = json_tree_get(run, "tasks")->last;
            if (last == NULL || json_tree_has(last, "completedAt"))
                json_tree_remove((struct json_tree *)run, "message");
        }
    }
    AUTO_FREE char *text = doc_print(jobs);
    world_get(w, "/scheduler/jobs");
    return arena_printf(w->arena, "%s%s", text, w->answer.body.data);
}

// A restart sorts the jobs by their ids, so tests make them in that order.
static inline void turn(struct world *w, unsigned count)
{
    for (; count > 0; count--) {
        world_turn(w, 1);
        if (!restarts)
            continue;
        const char *before = show_jobs(w);
        world_crash(w);
        assert_string_equal(show_jobs(w), before);
    }
}

static inline void pass(struct world *w, int64_t seconds)
{
    turn(w, 1);
    skip_time(w, seconds);
    turn(w, 2);
}

// Returns the run's path.
static inline const char *start(struct world *w, const char *job)
{
    expect_answer(w, "POST", FORMAT(w, "/v1/jobs/%s/runs", job), "", 201, "");
    return FORMAT(w, "/v1/jobs/%s/runs/%s", job, json_tree_text(w->json, "id"));
}

static inline size_t count_active(struct world *w, const char *job)
{
    return world_get(w, FORMAT(w, "/v1/jobs/%s/runs", job))->count;
}

// The job's oldest live task.
static inline struct world_task *task_of(struct world *w, const char *job)
{
    for (size_t i = 0; i < w->task_count; i++)
        if (!w->tasks[i].is_over &&
            text_is_equal(world_variable(&w->tasks[i], "CHRONOS_JOB_NAME"), job))
            return &w->tasks[i];
    fail_msg("job %s has no task", job);
    return NULL;
}

static inline void end(struct world *w, const char *job, Mesos__V1__TaskState state)
{
    world_end_task(w, task_of(w, job), state);
    turn(w, 3);
}

static inline void run_once(struct world *w, const char *job, Mesos__V1__TaskState state)
{
    start(w, job);
    turn(w, 3);
    end(w, job, state);
}
