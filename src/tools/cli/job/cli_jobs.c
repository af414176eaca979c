// SPDX-License-Identifier: Apache-2.0
//
// The `mesos job` commands, which use the API of mesos-marathon (or Metronome). Those for
// submitted runs are in cli_runs.c and cli_run_submit.c.

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/job/cli_runs.h"
#include "remote/cli_log.h"
#include "remote/cli_progress.h"
#include "remote/cli_service.h"
#include "wire/json_tree.h"

enum { DEFINITION_SIZE_MAX = 1024 * 1024, LINES_SHOWN = 8, ANSWER_MS = 3000 };

static const char *const ended_lists[] = {"successfulFinishedRuns", "failedFinishedRuns"};

// Returns the id of the job that the first word names, as "70" or as "job:70".
static const char *job_id(const struct cli *cli)
{
    const char *word = cli->words[0];
    return text_starts_with(word, CLI_JOB_PREFIX) ? word + strlen(CLI_JOB_PREFIX) : word;
}

static const char *path_of(struct cli *cli, const char *rest)
{
    AUTO_BUF struct buf path = BUF_INIT;
    buf_puts(&path, "/v1/jobs/");
    text_percent_encode(&path, job_id(cli));
    buf_puts(&path, rest);
    return arena_strdup(cli->arena, path.data);
}

static int get_job(struct cli *cli, struct json_tree **ret_job, struct error *err)
{
    int r = cli_app_ask(cli, "GET", path_of(cli, "?embed=activeRuns&embed=history"), NULL, ret_job,
                        err);
    if (r != CLI_ERROR_NOT_FOUND || cli->status != 404)
        return r;
    return error_set(
        err, r,
        "There is no cron job '%s'. A batch job goes by its number, which `mesos job runs` shows",
        job_id(cli));
}

// Whether the service shows what the job executes. Of another member's work it does not.
static bool is_readable(const struct json_tree *job)
{
    const struct json_tree *run = json_tree_get(job, "run");
    if (json_tree_has(run, "cmd"))
        return true;
    return json_tree_get(run, "args")->count > 0 || json_tree_get(run, "docker")->count > 0 ||
           json_tree_get(run, "ucr")->count > 0 || json_tree_get(run, "container")->count > 0;
}

// Gets the job that the first word names. If that names a submitted run, *ret_job is NULL, and the
// word becomes its number. A number may name both. It then means the job, unless the user may read
// only the run.
static int find_job(struct cli *cli, struct json_tree **ret_job, struct error *err)
{
    const char *word = cli->words[0];
    struct json_tree *job, *run;
    *ret_job = NULL;
    if (text_starts_with(word, CLI_RUN_PREFIX))
        return cli_run_take_id(cli, 0, err);
    if (!cli_is_run_id(word))
        return get_job(cli, ret_job, err);
    int r = get_job(cli, &job, err);
    if (r != 0) // a running job may not ask for cron jobs
        return r == CLI_ERROR_NOT_FOUND || cli->status == 403 ? 0 : r;
    r = cli_run_get(cli, word, "embed=definition", &run, err);
    bool has_run = r == 0;
    if (!has_run && r != CLI_ERROR_NOT_FOUND && cli->status != 400) // 400: no run has such a number
        return r;
    bool is_ambiguous = has_run && is_readable(job) == json_tree_has(run, "definition");
    if (is_ambiguous)
        fprintf(stderr,
                "Warning: '%s' names a batch job and a cron job; this is the cron job. "
                "Say " CLI_RUN_PREFIX "%s or " CLI_JOB_PREFIX "%s\n",
                word, word, word);
    if (!has_run || is_ambiguous || is_readable(job))
        *ret_job = job;
    return 0;
}

// ---- looking ----

// Turns "2026-01-31T10:30:00.000+0000" into "2026-01-31 10:30:00". The time stays in UTC.
static const char *time_of(struct cli *cli, const struct json_tree *json, const char *key)
{
    const char *text = json_tree_text(json, key);
    size_t size = strcspn(text, ".");
    char *time = arena_strndup(cli->arena, text, size);
    char *letter = strchr(time, 'T');
    if (letter != NULL)
        *letter = ' ';
    return time;
}

// Whether an unfinished run has a task. The API also says ACTIVE between two tries.
static bool is_running(const struct json_tree *run)
{
    const struct json_tree *last = json_tree_get(run, "tasks")->last;
    if (last != NULL && json_tree_text(last, "completedAt")[0] != '\0')
        return false;
    return strcmp(json_tree_text(run, "status"), "ACTIVE") == 0;
}

static const char *state_of(const struct json_tree *run)
{
    return is_running(run) ? "running" : "pending";
}

static bool is_another_users(struct cli *cli)
{
    struct json_tree *job;
    struct error ignored;
    return get_job(cli, &job, &ignored) == 0 && !is_readable(job);
}

// Appends the last lines of a run's last task. They are an extra, so a failure is only told.
static void put_last_lines(struct cli *cli, const struct json_tree *run, struct buf *out)
{
    const struct json_tree *last = json_tree_get(run, "tasks")->last;
    struct cli_sandbox sandbox = {0};
    struct json_tree *info;
    struct error err;
    size_t before = out->size;
    if (last == NULL || !json_tree_has(run, "agentId"))
        return;
    const char *id = last->type == JSON_TREE_TEXT ? last->text : json_tree_text(last, "id");
    int r = cli_app_ask(cli, "GET", "/v2/info", NULL, &info, &err);
    if (r == 0)
        r = cli_sandbox_open(
            cli,
            cli_run_make_task(cli, cli_run_framework(run, json_tree_text(info, "frameworkId")), id,
                              json_tree_text(run, "agentId")),
            &sandbox, &err);
    sandbox.timeout_ms = ANSWER_MS;
    if (r == 0)
        r = cli_log_put_tail(&sandbox, "stderr", LINES_SHOWN, "    ", out, NULL, &err);
    if (r == 0 && out->size == before)
        r = cli_log_put_tail(&sandbox, "stdout", LINES_SHOWN, "    ", out, NULL, &err);
    if (r == CLI_ERROR_NOT_FOUND && sandbox.path != NULL)
        cli_sandbox_explain_absence(&sandbox, &err);
    if (r == CLI_ERROR_DENIED && is_another_users(cli))
        buf_puts(out, "    (the job is another user's, so you may not read its output)\n");
    else if (r != 0)
        buf_printf(out, "    (its output cannot be read: %s)\n", cli_clean(cli->arena, err.text));
    else if (out->size == before)
        buf_puts(out, "    (the program wrote nothing)\n");
}

static const char *schedule_of(struct cli *cli, const struct json_tree *job)
{
    const struct json_tree *schedule = json_tree_get(job, "schedules")->first;
    AUTO_BUF struct buf text = BUF_INIT;
    if (schedule != NULL)
        return arena_printf(cli->arena, "%s %s%s", json_tree_text(schedule, "cron"),
                            json_tree_text(schedule, "timezone"),
                            json_tree_is_true(schedule, "enabled") ? "" : " (disabled)");
    JSON_TREE_FOREACH (json_tree_get(job, "dependencies"), one)
        buf_printf(&text, "%s%s", text.size > 0 ? ", " : "after ", json_tree_text(one, "id"));
    return text.size > 0 ? arena_strdup(cli->arena, text.data) : "";
}

// Returns NULL if no run is due. The API gives a time for a disabled schedule too.
static const char *next_run_of(struct cli *cli, const struct json_tree *job)
{
    const struct json_tree *schedule = json_tree_get(job, "schedules")->first;
    if (schedule == NULL || !json_tree_is_true(schedule, "enabled"))
        return NULL;
    return time_of(cli, schedule, "nextRunAt");
}

static size_t count_running(const struct json_tree *job)
{
    size_t count = 0;
    JSON_TREE_FOREACH (json_tree_get(job, "activeRuns"), run)
        count += is_running(run);
    return count;
}

// Prints a line if the job has pending runs, with why the oldest waits.
static void put_pending(struct cli *cli, const struct json_tree *job)
{
    const struct json_tree *runs = json_tree_get(job, "activeRuns");
    JSON_TREE_FOREACH (runs, run) {
        if (is_running(run))
            continue;
        const char *why = cli_run_text(cli, run, "message");
        cli_print("%s has %zu pending%s%s\n", cli_run_text(cli, job, "id"),
                  runs->count - count_running(job), why[0] != '\0' ? ": " : "", why);
        return;
    }
}

int cli_job_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {{"JOB", CLI_COLUMN_TEXT},
                                                {"RUNNING", CLI_COLUMN_NUMBER},
                                                {"LAST", CLI_COLUMN_STATE},
                                                {"NEXT", CLI_COLUMN_TEXT},
                                                {"SCHEDULE", CLI_COLUMN_TEXT}};
    struct json_tree *jobs;
    int r =
        cli_app_ask(cli, "GET", "/v1/jobs?embed=activeRuns&embed=historySummary", NULL, &jobs, err);
    if (r == 0)
        r = cli_filter_by_owner(cli, jobs, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        if (!cli_has_flag(cli, "cron"))
            cli_run_add_active(cli, jobs);
        cli_app_put_json(cli, jobs);
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (jobs, job) {
        const char *id = cli_clean(cli->arena, json_tree_text(job, "id"));
        if (cli->ids_only) {
            cli_print("%s\n", id);
            continue;
        }
        cli_table_add(table, id);
        cli_table_addf(table, "%zu", count_running(job));
        const char *next = next_run_of(cli, job);
        const char *good = json_tree_text(json_tree_get(job, "historySummary"), "lastSuccessAt");
        const char *bad = json_tree_text(json_tree_get(job, "historySummary"), "lastFailureAt");
        cli_table_add(table, strcmp(good, bad) < 0 ? "failed" : good[0] != '\0' ? "completed" : "");
        cli_table_add(table, next != NULL ? next : "");
        cli_table_add(table, schedule_of(cli, job));
    }
    if (cli->ids_only)
        return 0;
    if (jobs->count > 0)
        cli_table_print(table);
    JSON_TREE_FOREACH (jobs, job)
        put_pending(cli, job);
    if (cli_has_flag(cli, "cron") && jobs->count == 0)
        cli_table_print_or(table, "There are no cron jobs");
    else if (!cli_has_flag(cli, "cron") && !cli_run_put_active(cli, jobs->count > 0) &&
             jobs->count == 0)
        cli_table_print_or(table, "There are no cron jobs, and no batch job is pending or running. "
                                  "`mesos job runs` lists those that have ended");
    return 0;
}

static void put_runs(struct cli *cli, const struct json_tree *job)
{
    static const struct cli_column columns[] = {{"RUN", CLI_COLUMN_TEXT},
                                                {"STATE", CLI_COLUMN_STATE},
                                                {"BEGAN", CLI_COLUMN_TEXT},
                                                {"ENDED", CLI_COLUMN_TEXT},
                                                {"WHY", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(job, "activeRuns"), run) {
        cli_table_add(table, json_tree_text(run, "id"));
        cli_table_add(table, state_of(run));
        cli_table_add(table, time_of(cli, run, "createdAt"));
        cli_table_add(table, "");
        cli_table_add(table, cli_run_text(cli, run, "message"));
    }
    const struct json_tree *history = json_tree_get(job, "history");
    for (size_t i = 0; i < ARRAY_COUNT(ended_lists); i++) {
        JSON_TREE_FOREACH (json_tree_get(history, ended_lists[i]), ended) {
            cli_table_add(table, json_tree_text(ended, "id"));
            cli_table_add(table, i == 0 ? "completed" : "failed");
            cli_table_add(table, time_of(cli, ended, "createdAt"));
            cli_table_add(table, time_of(cli, ended, "finishedAt"));
            cli_table_add(table, cli_clean(cli->arena, json_tree_text(ended, "message")));
        }
    }
    cli_table_print_or(table, "It has not run yet");
}

// Shows the last lines of the run that has ended last, if that has failed.
static void put_failure(struct cli *cli, const struct json_tree *history)
{
    const char *at = json_tree_text(history, "lastFailureAt");
    AUTO_BUF struct buf lines = BUF_INIT;
    if (strcmp(at, json_tree_text(history, "lastSuccessAt")) <= 0)
        return;
    JSON_TREE_FOREACH (json_tree_get(history, "failedFinishedRuns"), run) {
        if (strcmp(json_tree_text(run, "finishedAt"), at) != 0)
            continue;
        put_last_lines(cli, run, &lines);
        if (lines.size > 0)
            cli_print("\n%s ends with:\n%s", cli_run_text(cli, run, "id"), lines.data);
        return;
    }
}

int cli_job_info(struct cli *cli, struct error *err)
{
    struct json_tree *job;
    int r = find_job(cli, &job, err);
    if (r != 0)
        return r;
    if (job == NULL)
        return cli_run_info(cli, err);
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, job);
        return 0;
    }
    const struct json_tree *history = json_tree_get(job, "history");
    const char *cmd = json_tree_text(json_tree_get(job, "run"), "cmd");
    const char *when = schedule_of(cli, job);
    cli_field(cli, "Job", cli_clean(cli->arena, json_tree_text(job, "id")));
    cli_field(cli, "Command", cmd[0] != '\0' ? cli_clean(cli->arena, cmd) : NULL);
    const char *user = json_tree_text(json_tree_get(job, "run"), "user");
    cli_field(cli, "User", user[0] != '\0' ? cli_clean(cli->arena, user) : NULL);
    cli_field(cli, "Schedule", when[0] != '\0' ? when : NULL);
    cli_field(cli, "Next run", next_run_of(cli, job));
    cli_fieldf(cli, "Runs", "%.0f completed, %.0f failed",
               json_tree_number(history, "successCount"),
               json_tree_number(history, "failureCount"));
    cli_print("\n");
    put_runs(cli, job);
    put_failure(cli, history);
    return 0;
}

int cli_job_runs(struct cli *cli, struct error *err)
{
    struct json_tree *job;
    if (cli->word_count == 0)
        return cli_run_list(cli, err);
    if (cli_has_flag(cli, "user") || cli_has_flag(cli, "name"))
        return error_set(err, CLI_ERROR_USAGE, "--user and --name select runs, so leave JOB out");
    int r = find_job(cli, &job, err);
    if (r != 0)
        return r;
    if (job == NULL)
        return cli_run_elements(cli, err);
    if (cli_has_flag(cli, "state"))
        return error_set(err, CLI_ERROR_USAGE, "--state is for batch jobs");
    struct json_tree *all = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (json_tree_get(job, "activeRuns"), run)
        json_tree_add(all, json_tree_copy(cli->arena, run));
    for (size_t i = 0; i < ARRAY_COUNT(ended_lists); i++)
        JSON_TREE_FOREACH (json_tree_get(json_tree_get(job, "history"), ended_lists[i]), ended)
            json_tree_add(all, json_tree_copy(cli->arena, ended));
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, all);
    } else if (cli->ids_only) {
        JSON_TREE_FOREACH (all, one) {
            cli_print("%s\n", json_tree_text(one, "id"));
        }
    } else {
        put_runs(cli, job);
    }
    return 0;
}

// ---- changing ----

int cli_job_add(struct cli *cli, struct error *err)
{
    AUTO_FREE char *text = NULL;
    struct json_tree *json, *jobs;
    int r = cli_job_read_file(cli, DEFINITION_SIZE_MAX, &text, &json, err);
    if (r != 0)
        return r;
    const char *id = json_tree_text(json, "id");
    // Chronos' format has "name" in place of "id"
    if (id[0] == '\0' && json_tree_text(json, "name")[0] != '\0') {
        const char *target = json_tree_get(json, "parents")->count > 0 ? "/v1/scheduler/dependency"
                                                                       : "/v1/scheduler/iso8601";
        r = cli_app_ask(cli, "POST", target, text, NULL, err);
        if (r == 0)
            cli_done(cli, "job", json_tree_text(json, "name"), "stored",
                     "The job is as the file says");
        return r;
    }
    if (id[0] == '\0')
        return error_set(err, CLI_ERROR_USAGE, "%s: it has no id", cli->words[0]);
    r = cli_app_ask(cli, "GET", "/v1/jobs", NULL, &jobs, err);
    if (r != 0)
        return r;
    bool is_there = false;
    JSON_TREE_FOREACH (jobs, job)
        is_there = is_there || strcmp(json_tree_text(job, "id"), id) == 0;
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/v1/scheduled-jobs");
    if (is_there) {
        buf_putc(&target, '/');
        text_percent_encode(&target, id);
    }
    r = cli_app_ask(cli, is_there ? "PUT" : "POST", target.data, text, NULL, err);
    if (r == 0)
        cli_done(cli, "job", id, is_there ? "changed" : "added", "The job is %s",
                 is_there ? "as the file says" : "added");
    return r;
}

struct awaited {
    const char *target;
    char *last; // the run as it was seen last, as JSON
};

static int look_at_run(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct awaited *a = ctx;
    struct json_tree *run;
    int r = cli_app_ask(cli, "GET", a->target, NULL, &run, err);
    *ret_is_over = r == CLI_ERROR_NOT_FOUND;
    if (r != 0)
        return r;
    mem_free(a->last);
    a->last = mem_strdup(cli_json_text(cli, run));
    const char *status = json_tree_text(run, "status");
    bool has_failed = strcmp(status, "FAILED") == 0;
    *ret_is_over = has_failed || strcmp(status, "SUCCESS") == 0;
    const char *why = is_running(run) ? "" : cli_run_text(cli, run, "message");
    if (!*ret_is_over)
        cli_progress(cli, "%s%s%s", state_of(run), why[0] != '\0' ? ": " : "", why);
    else if (!has_failed)
        cli_progress(cli, "completed");
    if (!has_failed)
        return 0;
    AUTO_BUF struct buf lines = BUF_INIT;
    if (!cli->ids_only)
        put_last_lines(cli, run, &lines);
    if (lines.size > 0)
        fprintf(stderr, "%s ends with:\n%s", cli_run_text(cli, run, "id"), lines.data);
    return error_set(err, CLI_ERROR_FAILED, "The run failed: %s",
                     cli_run_text(cli, run, "message"));
}

int cli_job_run(struct cli *cli, struct error *err)
{
    struct json_tree *run;
    int r = cli_app_ask(cli, "POST", path_of(cli, "/runs"), NULL, &run, err);
    if (r != 0)
        return r;
    const char *id = cli_run_text(cli, run, "id");
    struct awaited a = {.target = path_of(cli, arena_printf(cli->arena, "/runs/%s", id)),
                        .last = mem_strdup(cli_json_text(cli, run))};
    if (cli->output != CLI_JSON)
        cli_print("%s\n", id);
    cli_flush();
    if (cli_has_flag(cli, "wait"))
        r = cli_app_look_on(cli, look_at_run, &a, err);
    if (cli->output == CLI_JSON)
        cli_print("%s\n", a.last);
    mem_free(a.last);
    return r;
}

int cli_job_stop(struct cli *cli, struct error *err)
{
    struct json_tree *runs;
    struct json_tree *stopped = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r = cli_app_ask(cli, "GET", path_of(cli, "/runs"), NULL, &runs, err);
    if (r == CLI_ERROR_NOT_FOUND && cli_is_run_id(cli->words[0]))
        return cli_wrap(err, r, "For a batch job, use `mesos job cancel %s`", cli->words[0]);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (runs, run) {
        const char *id = json_tree_text(run, "id");
        if (cli->word_count > 1 && strcmp(cli->words[1], id) != 0)
            continue;
        const char *target = path_of(cli, arena_printf(cli->arena, "/runs/%s/actions/stop", id));
        r = cli_app_ask(cli, "POST", target, NULL, NULL, err);
        if (r != 0 && r != CLI_ERROR_NOT_FOUND) // it may have ended by itself
            return r;
        json_tree_add(stopped, json_tree_new(cli->arena, JSON_TREE_TEXT, id));
    }
    size_t count = stopped->count;
    if (count == 0 && cli->word_count > 1)
        return error_set(err, CLI_ERROR_NOT_FOUND, "No run '%s' of it goes on", cli->words[1]);
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, stopped);
    else
        cli_say(cli, count == 1 ? "%zu run is ending" : "%zu runs are ending", count);
    return 0;
}

int cli_job_remove(struct cli *cli, struct error *err)
{
    int r = cli_confirm(cli, err, "Remove %s and end its runs?", cli->words[0]);
    if (r == 0)
        r = cli_app_ask(cli, "DELETE", path_of(cli, "?stopCurrentJobRuns=true"), NULL, NULL, err);
    if (r == 0)
        cli_done(cli, "job", job_id(cli), "removed", "Removed");
    return r;
}

// ---- logs ----

// Returns the last task of the run that the second word names, or else of the newest run.
static const char *find_task(const struct cli *cli, const struct json_tree *job,
                             const struct json_tree **ret_run)
{
    const struct json_tree *history = json_tree_get(job, "history");
    const char *newest = "", *task = NULL;
    for (size_t i = 0; i <= ARRAY_COUNT(ended_lists); i++) {
        const struct json_tree *list = i < ARRAY_COUNT(ended_lists)
                                           ? json_tree_get(history, ended_lists[i])
                                           : json_tree_get(job, "activeRuns");
        JSON_TREE_FOREACH (list, run) {
            const struct json_tree *last = json_tree_get(run, "tasks")->last;
            const char *id = json_tree_text(run, "id");
            bool is_it =
                cli->word_count > 1 ? strcmp(cli->words[1], id) == 0 : strcmp(id, newest) > 0;
            if (!is_it || last == NULL)
                continue;
            newest = id;
            *ret_run = run;
            task = last->type == JSON_TREE_TEXT ? last->text : json_tree_text(last, "id");
        }
    }
    return task;
}

int cli_job_logs(struct cli *cli, struct error *err)
{
    struct json_tree *job;
    int r = find_job(cli, &job, err);
    if (r != 0)
        return r;
    if (job == NULL)
        return cli_run_logs(cli, err);
    if (cli_has_flag(cli, "state"))
        return error_set(err, CLI_ERROR_USAGE, "--state is for batch jobs");
    const struct json_tree *run = NULL;
    const char *task = find_task(cli, job, &run);
    if (task == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND, "It has no such run that was started");
    const char *agent = json_tree_text(run, "agentId");
    if (agent[0] == '\0') {
        cli->words[0] = arena_strdup(cli->arena, task);
        return cli_task_logs(cli, err);
    }
    struct json_tree *info;
    r = cli_app_ask(cli, "GET", "/v2/info", NULL, &info, err);
    if (r != 0)
        return r;
    const char *framework = cli_run_framework(run, json_tree_text(info, "frameworkId"));
    r = cli_task_logs_of(cli, cli_run_make_task(cli, framework, task, agent), NULL, err);
    if (r == CLI_ERROR_DENIED && is_another_users(cli))
        return error_set(err, r, "The job is another user's, so you may not read its output");
    return r;
}
