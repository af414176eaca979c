// SPDX-License-Identifier: Apache-2.0
//
// The `mesos job` commands, which use the API of mesos-marathon (or Metronome). Those for
// submitted runs are in cli_runs.c and cli_run_submit.c.

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_commands.h"
#include "cli/cli_log.h"
#include "cli/cli_parts.h"
#include "cli/cli_progress.h"
#include "cli/service/cli_runs.h"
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
        "There is no job '%s'. A submitted run goes by its number, which `mesos job runs` shows",
        job_id(cli));
}

// Whether the service shows what the job executes. Of another member's work it does not.
static bool is_readable(const struct json_tree *job)
{
    const struct json_tree *run = json_tree_get(job, "run");
    if (json_tree_has(run, "cmd"))
        return true;
    return json_tree_get(run, "args")->count > 0 || json_tree_get(run, "docker")->count > 0 ||
           json_tree_get(run, "ucr")->count > 0;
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
    if (r != 0)
        return r == CLI_ERROR_NOT_FOUND ? 0 : r;
    r = cli_run_get(cli, word, "embed=definition", &run, err);
    bool has_run = r == 0;
    if (!has_run && r != CLI_ERROR_NOT_FOUND && cli->status != 400) // 400: no run has such a number
        return r;
    bool is_ambiguous = has_run && is_readable(job) == json_tree_has(run, "definition");
    if (is_ambiguous)
        fprintf(
            stderr,
            "Warning: '%s' names a submitted run and a job; this is the job. Say " CLI_RUN_PREFIX
            "%s or " CLI_JOB_PREFIX "%s\n",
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

// Of a run that has not ended. One between two tries is ACTIVE too.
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

static int run_job_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {{"JOB", CLI_COLUMN_TEXT},
                                                {"RUNNING", CLI_COLUMN_NUMBER},
                                                {"LAST", CLI_COLUMN_STATE},
                                                {"NEXT", CLI_COLUMN_TEXT},
                                                {"SCHEDULE", CLI_COLUMN_TEXT}};
    struct json_tree *jobs;
    int r =
        cli_app_ask(cli, "GET", "/v1/jobs?embed=activeRuns&embed=historySummary", NULL, &jobs, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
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
    if (!cli_run_put_active(cli, jobs->count > 0) && jobs->count == 0)
        cli_table_print_or(table,
                           "There are no jobs, and no run is pending or running. `mesos job runs` "
                           "lists those that have ended");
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

static int run_job_info(struct cli *cli, struct error *err)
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

static int run_job_runs(struct cli *cli, struct error *err)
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
        return error_set(err, CLI_ERROR_USAGE, "--state is for submitted runs");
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

static int run_job_add(struct cli *cli, struct error *err)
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

static int run_job_run(struct cli *cli, struct error *err)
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

static int run_job_stop(struct cli *cli, struct error *err)
{
    struct json_tree *runs;
    struct json_tree *stopped = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r = cli_app_ask(cli, "GET", path_of(cli, "/runs"), NULL, &runs, err);
    if (r == CLI_ERROR_NOT_FOUND && cli_is_run_id(cli->words[0]))
        return cli_wrap(err, r, "For a submitted run, use `mesos job cancel %s`", cli->words[0]);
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

static int run_job_remove(struct cli *cli, struct error *err)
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

static int run_job_logs(struct cli *cli, struct error *err)
{
    struct json_tree *job;
    int r = find_job(cli, &job, err);
    if (r != 0)
        return r;
    if (job == NULL)
        return cli_run_logs(cli, err);
    if (cli_has_flag(cli, "state"))
        return error_set(err, CLI_ERROR_USAGE, "--state is for submitted runs");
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

// ---- the commands ----

#define INDICES {'i', "indices", "LIST", "Only these array tasks, such as 1,5,10-20.", NULL, 0}
#define BEGIN {0, "begin", "TIME", "Start no earlier: now, 2hrs, or 2026-12-01T08:00:00.", NULL, 0}
#define PRIORITY {0, "priority", "NUMBER", "Higher goes first. Above 0 it is for admins.", NULL, 0}

const struct cli_command cli_job_commands[] = {
    {.name = "job submit",
     .summary = "Submit a batch job or a job array.",
     .help = "The command prints the job's number. Each array task finds its index in "
             "$MESOS_JOB_INDEX, and in place of {index} in its arguments. The program runs in the "
             "current directory, as you and with your environment, so the agents must share that "
             "file system. With --sandbox, --copy, --fetch or --image it runs in a sandbox "
             "instead, and a program with a relative path is copied there.",
     .words = {ONE("PROGRAM", CLI_FILE), MANY("ARGUMENT", CLI_FILE, true)},
     .flags =
         {AT_SERVICE,
          {'n', "count", "NUMBER", "Run that many array tasks, with indices from 0.", NULL, 0},
          {'a', "array", "LIST", "Run the array tasks with these indices, such as 1,5,10-20:2.",
           NULL, 0},
          {0, "max-running", "NUMBER", "Run at most that many array tasks at once.", NULL, 0},
          {0, "name", "NAME", "The run's name. Default: the program's.", NULL, 0},
          {'c', "cpus", "NUMBER", "CPUs for each task. Default: 1.", NULL, 0},
          {0, "mem", "SIZE", "Memory for each task, in MB or like 2GB. Default: 128.", NULL, 0},
          {0, "gpus", "NUMBER", "GPUs for each task.", NULL, 0},
          {0, "gpu-type", "TYPE", "Take only GPUs of this type.", NULL, 0},
          {0, "nodes", "NUMBER", "Start each array task on that many agents together.", NULL, 0},
          {'t', "time", "DURATION", "Kill a job or array task after that time, such as 2hrs.", NULL,
           0},
          {0, "grace", "DURATION",
           "The time from SIGTERM to SIGKILL at a cancel or a drain, but not at the time "
           "limit. Default: 3secs.",
           NULL, 0},
          {0, "retries", "NUMBER", "Retry a job or array task that fails, at most that often.",
           NULL, 0},
          {0, "requeue", NULL, "Start a job or array task again if its node is lost.", NULL, 0},
          {0, "after", "RUN",
           "Wait for that job's success. Or failure:RUN, end:RUN, start:RUN; each:RUN waits index "
           "by index.",
           NULL, CLI_TEXTS},
          {0, "singleton", NULL, "Wait for your earlier runs of the same name.", NULL, 0},
          {0, "hold", NULL, "Start nothing before `mesos job release`.", NULL, 0},
          BEGIN,
          PRIORITY,
          {0, "account", "NAME", "Count the run for this account.", NULL, 0},
          {0, "reservation", "NAME", "Run in this reservation.", NULL, 0},
          {0, "stdout", "PATH",
           "Write the output to this file. It may contain {id}, {index} and {rank}.", NULL,
           CLI_FILE},
          {0, "stderr", "PATH", "Write standard error to a file of its own.", NULL, CLI_FILE},
          {'e', "env", "NAME=VALUE", "Set a variable. NAME alone passes yours on.", NULL,
           CLI_TEXTS},
          {0, "sandbox", NULL, "Run in a sandbox: the agents lack your file system.", NULL, 0},
          {0, "copy", "FILE", "Copy a file into each sandbox, up to 512 kB in all.", NULL,
           CLI_TEXTS},
          {0, "fetch", "URL", "Download a file into each sandbox, and unpack an archive.", NULL,
           CLI_TEXTS},
          {0, "image", "IMAGE", "Run in this container image.", NULL, 0},
          {0, "user", "USER", "Run as this user.", NULL, 0},
          {0, "role", "ROLE", "Use this role's resources.", NULL, CLI_ROLE},
          {0, "yields", NULL, "Make room for other roles' guarantees, and start again later.", NULL,
           0},
          {'w', "wait", NULL, "Wait for the end, and fail unless all array tasks completed.", NULL,
           0}},
     .examples = {{"job submit -n 10000 -- ./prog in.{index}", "ten thousand array tasks"},
                  {"job submit --after=17 --mem=2GB -- ./sum", "run when run 17 has succeeded"},
                  {"job submit -n 10 --copy=data.csv -- ./fit.sh data.csv {index}",
                   "without a shared file system"}},
     .passes_rest = true,
     .has_output = true,
     .has_ids = true,
     .run = cli_run_submit},
    {.name = "job wait",
     .summary = "Wait for batch jobs to finish.",
     .help = "RUN is a batch job's number, or an array task such as 17_3. The command shows the "
             "progress, and then the failures by their cause, and the peak memory. It fails unless "
             "all array tasks completed.",
     .words = {MANY("RUN", CLI_TEXT, false)},
     .flags = {AT_SERVICE},
     .examples = {{"job wait 17 18", "wait for two runs"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_run_wait},
    {.name = "job cancel",
     .summary = "Cancel batch jobs, or single array tasks.",
     .help = "Pending jobs end at once. Running ones get SIGTERM, and then SIGKILL.",
     .words = {MANY("RUN", CLI_TEXT, false)},
     .flags = {AT_SERVICE, INDICES},
     .examples = {{"job cancel 17 20_3", "a whole job, and one array task of another"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_run_act},
    {.name = "job hold",
     .summary = "Keep pending batch jobs from starting.",
     .help = "Running jobs go on.",
     .words = {MANY("RUN", CLI_TEXT, false)},
     .flags = {AT_SERVICE, INDICES},
     .examples = {{"job hold 17", "pause an array"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_run_act},
    {.name = "job release",
     .summary = "Let held batch jobs start.",
     .help = "They keep their place in the queue.",
     .words = {MANY("RUN", CLI_TEXT, false)},
     .flags = {AT_SERVICE, INDICES},
     .examples = {{"job release 17 -i 0-9", "try the first ten"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_run_act},
    {.name = "job requeue",
     .summary = "Run batch jobs or array tasks again.",
     .help = "Running jobs are killed first. The job keeps its number.",
     .words = {MANY("RUN", CLI_TEXT, false)},
     .flags = {AT_SERVICE,
               INDICES,
               {0, "failed", NULL,
                "Only array tasks that failed, also at a limit or with their node.", NULL, 0},
               {0, "state", "LIST", "Only array tasks in these states, as `job runs` takes them.",
                NULL, 0},
               {'w', "wait", NULL, "Then wait, as `job wait` does.", NULL, 0}},
     .examples = {{"job requeue 17 --failed --wait", "repeat what went wrong"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_run_act},
    {.name = "job update",
     .summary = "Change batch jobs.",
     .help = "A change applies to all array tasks. A new time limit also reaches those that run, "
             "and counts from their start. Only an admin may extend it then.",
     .words = {MANY("RUN", CLI_TEXT, false)},
     .flags =
         {AT_SERVICE,
          {'t', "time", "DURATION", "The time limit of a job or array task, or none.", NULL, 0},
          BEGIN,
          PRIORITY,
          {0, "max-running", "NUMBER", "Run at most that many array tasks at once; 0 for no limit.",
           NULL, 0},
          {0, "after", "RUN", "Wait for these runs instead, as in `job submit`, or for none.", NULL,
           CLI_TEXTS},
          {0, "account", "NAME", "Count the run for this account, or for none.", NULL, 0},
          {0, "reservation", "NAME", "Run in this reservation, or in none.", NULL, 0},
          {0, "requeue", NULL, "Start a job or array task again if its node is lost.", NULL, 0},
          {0, "no-requeue", NULL, "Let it end then.", NULL, 0},
          {0, "name", "NAME", "The run's name.", NULL, 0},
          {0, "label", "NAME=VALUE", "Set a label. An empty value removes it.", NULL, CLI_TEXTS}},
     .examples = {{"job update 17 --time=48hrs", "give a running job more time"},
                  {"job update 17 --max-running=200 --begin=now",
                   "let more of an array start, at once"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_run_update},
    {.name = "job signal",
     .summary = "Send a signal to the tasks of batch jobs.",
     .help = "The signal goes to the first process of each running task. In a job of sbatch, "
             "TERM cancels all steps, also later ones, and a job with such a step fails. "
             "`scancel -s TERM` only signals their tasks.",
     .words = {ONE("SIGNAL", CLI_TEXT), MANY("RUN", CLI_TEXT, false)},
     .flags = {AT_SERVICE,
               INDICES,
               {0, "all", NULL, "Send it to all processes of each task.", NULL, 0}},
     .examples = {{"job signal USR1 17_3", "ask one array task to save its state"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_run_act},
    {.name = "job list",
     .summary = "List the jobs.",
     .help = "NEXT is the time of the job's next run. LAST is the result of its last run. A line "
             "below tells of each job's pending runs, and why they wait. A second table has the "
             "batch jobs that have not ended. In JSON these come last, with an id like "
             "run:17, and with their state in `submittedRun`. -q prints only the first table.",
     .flags = {AT_SERVICE},
     .examples = {{"job list", "all jobs"}, {"job list -o json", "both tables as one list"}},
     .has_output = true,
     .has_ids = true,
     .run = run_job_list},
    {.name = "job info",
     .summary = "Show a batch job or a cron job, with its results.",
     .help = "Times are in UTC. JOB may also be the number of a batch job. The command then shows "
             "why it waits, its failures by their cause, and what it has used.",
     .words = {ONE("JOB", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"job info prod.report", "show its current state"},
                  {"job info 17", "sum up a batch job"}},
     .has_output = true,
     .run = run_job_info},
    {.name = "job add",
     .summary = "Create or update a cron job from a file.",
     .help = "FILE contains a job as JSON or YAML, in the format of Metronome or Chronos. Give a "
             "dash to read standard input. Omitted fields get their defaults.",
     .words = {ONE("FILE", CLI_FILE)},
     .flags = {AT_SERVICE},
     .examples = {{"job add report.json", "the job then runs on its schedule"}},
     .has_output = true,
     .has_ids = true,
     .run = run_job_add},
    {.name = "job run",
     .summary = "Start a run of a cron job now.",
     .help = "The command prints the run's id. With --wait, it waits for the run to end, and fails "
             "if the run failed.",
     .words = {ONE("JOB", CLI_TEXT)},
     .flags = {AT_SERVICE, {'w', "wait", NULL, "Wait until the run has ended.", NULL, 0}},
     .examples = {{"job run prod.report --wait", "run the job once, and wait"}},
     .has_output = true,
     .has_ids = true,
     .run = run_job_run},
    {.name = "job runs",
     .summary = "List the runs of a job, active runs first.",
     .help = "The list shows how each run has ended. The history keeps the last fifty successful "
             "runs and the last fifty other runs. Without JOB, the command lists the batch jobs. "
             "With the number of one, it lists its array tasks.",
     .words = {OPTIONAL("JOB", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {0, "state", "LIST",
                "Only batch jobs or array tasks in these states: pending, running, completed, "
                "failed, cancelled or active. Kinds of failed are timeout, out_of_memory, "
                "node_fail, and FAILED in capitals for all others.",
                NULL, 0},
               {0, "user", "USER", "Only batch jobs of this user.", NULL, 0},
               {0, "name", "NAME", "Only batch jobs with this name.", NULL, 0}},
     .examples = {{"job runs prod.report", "active and ended runs"},
                  {"job runs --user=ann", "what ann has submitted"},
                  {"job runs 17 --state=failed", "the failed tasks of an array"}},
     .has_output = true,
     .has_ids = true,
     .run = run_job_runs},
    {.name = "job logs",
     .summary = "Print a job's output.",
     .help = "RUN defaults to the newest run. With --follow, the command prints new output until "
             "the run's task ends. JOB may also be a batch job or one of its array tasks. The "
             "output of an array's tasks comes in the order of their indices.",
     .words = {ONE("JOB", CLI_TEXT), OPTIONAL("RUN", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {'f', "follow", NULL, "Keep printing as the file grows.", NULL, 0},
               {'n', "lines", "NUMBER", "Start with the last NUMBER lines.", NULL, 0},
               {'e', "stderr", NULL, "Print standard error instead of standard output.", NULL, 0},
               {0, "file", "PATH", "Print this file from the sandbox.", NULL, 0},
               {0, "state", "LIST", "Only array tasks in these states, each under a heading.", NULL,
                0},
               OF_FRAMEWORK},
     .examples = {{"job logs prod.report", "standard output of the newest run"},
                  {"job logs -e prod.report", "standard error instead"},
                  {"job logs -e 17 --state=failed", "the errors of all that failed"},
                  {"job logs -f 17_3", "follow one task of an array"}},
     .has_output = true,
     .has_ids = true,
     .run = run_job_logs},
    {.name = "job stop",
     .summary = "Stop runs of a cron job.",
     .help = "Without RUN, the command stops all active runs. The job and its schedule remain.",
     .words = {ONE("JOB", CLI_TEXT), OPTIONAL("RUN", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"job stop prod.report", "stop all active runs"}},
     .has_output = true,
     .has_ids = true,
     .run = run_job_stop},
    {.name = "job remove",
     .summary = "Stop a cron job's runs and delete it.",
     .help = "The job's history is deleted too. You cannot remove a job that other jobs depend on.",
     .words = {ONE("JOB", CLI_TEXT)},
     .flags = {AT_SERVICE, YES},
     .examples = {{"job remove prod.report", "ask for confirmation first"},
                  {"job remove prod.report -y", "skip the confirmation"}},
     .has_output = true,
     .has_ids = true,
     .run = run_job_remove},
    {0},
};
