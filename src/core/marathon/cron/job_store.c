// SPDX-License-Identifier: Apache-2.0
//
// The stored form of jobs, in JSON.
//
//   job/ID       {"definition", "due", "dueSince", "left", "removed", "done"} and the counters
//   run/ID/RUN   a run and its tasks; an active one also has its "app" and that app's "version"

#include <errno.h>
#include <string.h>

#include "marathon/cron/job.h"
#include "marathon/cron/jobs.h"
#include "model/sentences.h"

// ---- writing ----

static char *job_store(const struct job *job)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY(&w, "definition");
    shape_put(&w, &shape_job, job->definition, SHAPE_STORED);
    JSON_KEY_I64(&w, "due", job->due);
    JSON_KEY_I64(&w, "dueSince", job->due_since);
    JSON_KEY_I64(&w, "left", job->left);
    if (job->is_removed)
        JSON_KEY_BOOL(&w, "removed", true);
    JSON_KEY_U64(&w, "successes", job->successes);
    JSON_KEY_U64(&w, "failures", job->failures);
    JSON_KEY_U64(&w, "failuresInRow", job->failures_in_row);
    JSON_KEY_I64(&w, "lastSuccess", job->last_success);
    JSON_KEY_I64(&w, "lastFailure", job->last_failure);
    if (job->missed_at != 0) {
        JSON_KEY_I64(&w, "missed", job->missed_at);
        JSON_KEY_BOOL(&w, "lackedRoom", job->miss != JOB_MISS_NO_LEADER);
        if (job->miss == JOB_MISS_LIMIT)
            JSON_KEY_BOOL(&w, "overLimit", true);
    }
    DOC_OPEN_ARRAY(&w, "done");
    MAP_FOREACH (&job->done, entry)
        json_string(&w, entry->key);
    json_array_close(&w);
    json_object_close(&w);
    return buf_take(&text);
}

static char *job_run_store(const struct job_run *run)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_I64(&w, "created", run->created_at);
    if (run->is_doubted)
        JSON_KEY_BOOL(&w, "doubted", true);
    if (run->lacks_outcome)
        JSON_KEY_BOOL(&w, "lacksOutcome", true);
    JSON_KEY_I64(&w, "startBy", run->start_by);
    JSON_KEY_I64(&w, "failures", run->failures);
    DOC_KEY_OPTIONAL(&w, "message", run->message);
    if (run->is_stopping) {
        JSON_KEY_BOOL(&w, "stopping", true);
        JSON_KEY_BOOL(&w, "byUser", run->is_stopped_by_user);
    }
    if (run->app != NULL) {
        DOC_KEY_RAW(&w, "app", run->app->current.stored);
        JSON_KEY_I64(&w, "version", run->app->current.time);
    } else {
        JSON_KEY_I64(&w, "completed", run->completed_at);
        JSON_KEY_BOOL(&w, "success", run->is_success);
    }
    DOC_OPEN_ARRAY(&w, "tasks");
    for (size_t i = 0; i < run->task_count; i++) {
        json_object_open(&w);
        JSON_KEY_STRING(&w, "id", run->tasks[i].id);
        JSON_KEY_STRING(&w, "state", run->tasks[i].state);
        DOC_KEY_OPTIONAL(&w, "agent", run->tasks[i].agent_id);
        JSON_KEY_I64(&w, "started", run->tasks[i].started_at);
        JSON_KEY_I64(&w, "completed", run->tasks[i].completed_at);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    return buf_take(&text);
}

static char *write_job(const struct marathon *m, const char *id)
{
    const struct job *job = map_get(&m->jobs->by_id, id);
    return job != NULL ? job_store(job) : NULL;
}

// `ids` is "JOB/RUN". Returns NULL if there is no such job.
static struct job *find_job_of(const struct marathon *m, const char *ids)
{
    const char *slash = strchr(ids, '/');
    return slash != NULL ? map_get_n(&m->jobs->by_id, ids, (size_t)(slash - ids)) : NULL;
}

static char *write_run(const struct marathon *m, const char *id)
{
    const struct job *job = find_job_of(m, id);
    const struct job_run *run = job != NULL ? job_run_find(job, strchr(id, '/') + 1) : NULL;
    return run != NULL ? job_run_store(run) : NULL;
}

// ---- reading ----

static int read_job(struct marathon *m, const struct stored_record *record, struct error *err)
{
    const struct json_tree *json = record->json;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Marathon__Job *definition = shape_load(arena, &shape_job, json_tree_get(json, "definition"));
    if (!text_is_equal(WIRE_GET(definition, id), record->id))
        return error_set(err, -EBADMSG, "it has no definition");
    shape_complete(arena, &shape_job, definition);
    struct job *job = job_define(m, definition);
    job->due = json_tree_integer(json, "due");
    job->due_since = json_tree_integer(json, "dueSince");
    job->left = json_tree_integer(json, "left");
    job->is_removed = json_tree_is_true(json, "removed");
    job->successes = (uint64_t)json_tree_integer(json, "successes");
    job->failures = (uint64_t)json_tree_integer(json, "failures");
    job->failures_in_row = (uint64_t)json_tree_integer(json, "failuresInRow");
    job->last_success = json_tree_integer(json, "lastSuccess");
    job->last_failure = json_tree_integer(json, "lastFailure");
    job->missed_at = json_tree_integer(json, "missed");
    if (json_tree_is_true(json, "lackedRoom"))
        job->miss = json_tree_is_true(json, "overLimit") ? JOB_MISS_LIMIT : JOB_MISS_NO_ROOM;
    JSON_TREE_FOREACH (json_tree_get(json, "done"), one)
        if (one->type == JSON_TREE_TEXT)
            map_put(&job->done, one->text, job);
    job_set_timer(job);
    return 0;
}

static int read_run(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    const struct json_tree *json = record->json;
    struct job *job = find_job_of(m, record->id);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__App *app = definition_load(arena, json_tree_get(json, "app"));
    if (job == NULL)
        return STORED_ORPHAN;
    struct job_run *run =
        job_run_restore(job, strchr(record->id, '/') + 1, app, json_tree_integer(json, "version"));
    const struct json_tree *tasks = json_tree_get(json, "tasks");
    run->created_at = json_tree_integer(json, "created");
    run->start_by = json_tree_integer(json, "startBy");
    run->failures = json_tree_integer(json, "failures");
    run->completed_at = json_tree_integer(json, "completed");
    run->is_success = json_tree_is_true(json, "success");
    run->is_doubted = json_tree_is_true(json, "doubted");
    run->lacks_outcome = json_tree_is_true(json, "lacksOutcome");
    run->is_stopping = json_tree_is_true(json, "stopping");
    run->message = mem_strdup(doc_filled(json_tree_text(json, "message")));
    run->is_stopped_by_user =
        json_tree_has(json, "byUser")
            ? json_tree_is_true(json, "byUser")
            : run->is_stopping &&
                  sentence_code(SENTENCE_OF_ELEMENT, run->message) == CODE_STOPPED_BY_USER;
    run->tasks = mem_calloc(tasks->count + 1, sizeof(*run->tasks));
    JSON_TREE_FOREACH (tasks, one)
        run->tasks[run->task_count++] = (struct job_task){
            .id = mem_strdup(json_tree_text(one, "id")),
            .state = mem_strdup(json_tree_text(one, "state")),
            .agent_id = mem_strdup(doc_filled(json_tree_text(one, "agent"))),
            .started_at = json_tree_integer(one, "started"),
            .completed_at = json_tree_integer(one, "completed"),
        };
    return 0;
}

const struct stored_kind stored_job = {
    .prefix = "job",
    .id = STORED_BY_NAME,
    .write = write_job,
    .read = read_job,
};

const struct stored_kind stored_job_run = {
    .prefix = "run",
    .id = STORED_BY_NAME,
    .write = write_run,
    .read = read_run,
};

void jobs_resume(struct marathon *m)
{
    MAP_FOREACH (&m->jobs->by_id, entry) {
        struct job *job = entry->value;
        LIST_FOREACH (&job->active, struct job_run, in_job, run)
            job_run_set_timer(run);
        job_ask_for_headroom(job);
        if (job->is_removed && job->active_count == 0)
            job_free(job);
    }
}
