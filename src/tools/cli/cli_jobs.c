// SPDX-License-Identifier: Apache-2.0
//
// The `mesos job` commands, which use the API of mesos-marathon (or Metronome).

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_commands.h"
#include "cli/cli_parts.h"
#include "wire/json_tree.h"

enum { DEFINITION_SIZE_MAX = 1024 * 1024 };

static const char *const ended_lists[] = {"successfulFinishedRuns", "failedFinishedRuns"};

static const char *path_of(struct cli *cli, const char *rest)
{
    AUTO_BUF struct buf path = BUF_INIT;
    buf_puts(&path, "/v1/jobs/");
    text_percent_encode(&path, cli->words[0]);
    buf_puts(&path, rest);
    return arena_strdup(cli->arena, path.data);
}

static int get_job(struct cli *cli, struct json_tree **ret_job, struct error *err)
{
    return cli_app_ask(cli, "GET", path_of(cli, "?embed=activeRuns&embed=history"), NULL, ret_job,
                       err);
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
        cli_app_put_json(cli, jobs);
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (jobs, job) {
        const char *id = cli_clean(cli->arena, json_tree_text(job, "id"));
        const struct json_tree *schedule = json_tree_get(job, "schedules")->first;
        if (cli->ids_only) {
            cli_print("%s\n", id);
            continue;
        }
        cli_table_add(table, id);
        cli_table_addf(table, "%zu", json_tree_get(job, "activeRuns")->count);
        const char *good = json_tree_text(json_tree_get(job, "historySummary"), "lastSuccessAt");
        const char *bad = json_tree_text(json_tree_get(job, "historySummary"), "lastFailureAt");
        cli_table_add(table, strcmp(good, bad) < 0 ? "failed" : good[0] != '\0' ? "finished" : "");
        cli_table_add(table, schedule != NULL ? time_of(cli, schedule, "nextRunAt") : "");
        cli_table_add(table, schedule_of(cli, job));
    }
    if (!cli->ids_only)
        cli_table_print_or(table, "There are no jobs");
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
        cli_table_add(table, text_lower(arena_strdup(cli->arena, json_tree_text(run, "status"))));
        cli_table_add(table, time_of(cli, run, "createdAt"));
        cli_table_add(table, "");
        cli_table_add(table, "");
    }
    const struct json_tree *history = json_tree_get(job, "history");
    for (size_t i = 0; i < ARRAY_COUNT(ended_lists); i++) {
        JSON_TREE_FOREACH (json_tree_get(history, ended_lists[i]), ended) {
            cli_table_add(table, json_tree_text(ended, "id"));
            cli_table_add(table, i == 0 ? "finished" : "failed");
            cli_table_add(table, time_of(cli, ended, "createdAt"));
            cli_table_add(table, time_of(cli, ended, "finishedAt"));
            cli_table_add(table, cli_clean(cli->arena, json_tree_text(ended, "message")));
        }
    }
    cli_table_print_or(table, "It has not run yet");
}

static int run_job_info(struct cli *cli, struct error *err)
{
    struct json_tree *job;
    int r = get_job(cli, &job, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, job);
        return 0;
    }
    const struct json_tree *history = json_tree_get(job, "history");
    const struct json_tree *schedule = json_tree_get(job, "schedules")->first;
    const char *cmd = json_tree_text(json_tree_get(job, "run"), "cmd");
    const char *when = schedule_of(cli, job);
    cli_field(cli, "Job", cli_clean(cli->arena, json_tree_text(job, "id")));
    cli_field(cli, "Command", cmd[0] != '\0' ? cli_clean(cli->arena, cmd) : NULL);
    cli_field(cli, "Schedule", when[0] != '\0' ? when : NULL);
    cli_field(cli, "Next run", schedule != NULL ? time_of(cli, schedule, "nextRunAt") : NULL);
    cli_fieldf(cli, "Runs", "%.0f finished, %.0f failed", json_tree_number(history, "successCount"),
               json_tree_number(history, "failureCount"));
    cli_print("\n");
    put_runs(cli, job);
    return 0;
}

static int run_job_runs(struct cli *cli, struct error *err)
{
    struct json_tree *job;
    int r = get_job(cli, &job, err);
    if (r != 0)
        return r;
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
    int r = cli_app_read_file(cli, DEFINITION_SIZE_MAX, &text, &json, err);
    if (r != 0)
        return r;
    const char *id = json_tree_text(json, "id");
    // Chronos' format has "name" in place of "id"
    if (id[0] == '\0' && json_tree_text(json, "name")[0] != '\0') {
        const char *target = json_tree_get(json, "parents")->count > 0 ? "/v1/scheduler/dependency"
                                                                       : "/v1/scheduler/iso8601";
        r = cli_app_ask(cli, "POST", target, text, NULL, err);
        if (r == 0)
            cli_say(cli, "The job is as the file says");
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
        cli_say(cli, "The job is %s", is_there ? "as the file says" : "added");
    return r;
}

// `ctx` is the run's URL path.
static int look_at_run(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct json_tree *run;
    int r = cli_app_ask(cli, "GET", ctx, NULL, &run, err);
    *ret_is_over = r == CLI_ERROR_NOT_FOUND;
    if (r != 0)
        return r;
    const char *status = json_tree_text(run, "status");
    bool has_failed = strcmp(status, "FAILED") == 0;
    *ret_is_over = has_failed || strcmp(status, "SUCCESS") == 0;
    return has_failed ? error_set(err, CLI_ERROR_FAILED, "The run failed: %s",
                                  cli_clean(cli->arena, json_tree_text(run, "message")))
                      : 0;
}

static int run_job_run(struct cli *cli, struct error *err)
{
    struct json_tree *run;
    int r = cli_app_ask(cli, "POST", path_of(cli, "/runs"), NULL, &run, err);
    if (r != 0)
        return r;
    const char *id = json_tree_text(run, "id");
    cli_print("%s\n", id);
    cli_flush();
    if (!cli_has_flag(cli, "wait"))
        return 0;
    const char *target = path_of(cli, arena_printf(cli->arena, "/runs/%s", id));
    return cli_app_look_on(cli, look_at_run, (void *)(uintptr_t)target, err);
}

static int run_job_stop(struct cli *cli, struct error *err)
{
    struct json_tree *runs;
    size_t count = 0;
    int r = cli_app_ask(cli, "GET", path_of(cli, "/runs"), NULL, &runs, err);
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
        count++;
    }
    if (count == 0 && cli->word_count > 1)
        return error_set(err, CLI_ERROR_NOT_FOUND, "No run '%s' of it goes on", cli->words[1]);
    cli_say(cli, count == 1 ? "%zu run is ending" : "%zu runs are ending", count);
    return 0;
}

static int run_job_remove(struct cli *cli, struct error *err)
{
    int r = cli_confirm(cli, err, "Remove %s and end its runs?", cli->words[0]);
    if (r == 0)
        r = cli_app_ask(cli, "DELETE", path_of(cli, "?stopCurrentJobRuns=true"), NULL, NULL, err);
    if (r == 0)
        cli_say(cli, "Removed");
    return r;
}

// ---- logs ----

// Returns the last task of the run that the second word names, or else of the newest run.
static const char *find_task(const struct cli *cli, const struct json_tree *job)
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
            task = last->type == JSON_TREE_TEXT ? last->text : json_tree_text(last, "id");
        }
    }
    return task;
}

static int run_job_logs(struct cli *cli, struct error *err)
{
    struct json_tree *job;
    int r = get_job(cli, &job, err);
    if (r != 0)
        return r;
    const char *task = find_task(cli, job);
    if (task == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND, "It has no such run that was started");
    cli->words[0] = arena_strdup(cli->arena, task);
    return cli_task_logs(cli, err);
}

// ---- the commands ----

const struct cli_command cli_job_commands[] = {
    {.name = "job list",
     .summary = "List the jobs.",
     .help = "NEXT is the time of the job's next run. LAST is the result of its last run.",
     .flags = {AT_SERVICE},
     .examples = {{"job list", "all jobs"}, {"job list -o json", "the JSON from mesos-marathon"}},
     .has_output = true,
     .has_ids = true,
     .run = run_job_list},
    {.name = "job info",
     .summary = "Show one job, its schedule and how its runs ended.",
     .help = "Times are in UTC.",
     .words = {ONE("JOB", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"job info prod.report", "show its current state"}},
     .has_output = true,
     .run = run_job_info},
    {.name = "job add",
     .summary = "Create or update a job from a file.",
     .help = "FILE contains a job as JSON, in the format of Metronome or Chronos. Give a dash to "
             "read standard input. Omitted fields get their defaults.",
     .words = {ONE("FILE", CLI_FILE)},
     .flags = {AT_SERVICE},
     .examples = {{"job add report.json", "the job then runs on its schedule"}},
     .run = run_job_add},
    {.name = "job run",
     .summary = "Start a run of a job now.",
     .help = "The command prints the run's id. With --wait, it waits for the run to end, and fails "
             "if the run failed.",
     .words = {ONE("JOB", CLI_TEXT)},
     .flags = {AT_SERVICE, {'w', "wait", NULL, "Wait until the run has ended.", NULL, 0}},
     .examples = {{"job run prod.report --wait", "run the job once, and wait"}},
     .run = run_job_run},
    {.name = "job runs",
     .summary = "List the runs of a job, active runs first.",
     .help = "The list shows why each finished run ended. The history keeps the last fifty "
             "successful runs and the last fifty other runs.",
     .words = {ONE("JOB", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"job runs prod.report", "active and finished runs"}},
     .has_output = true,
     .has_ids = true,
     .run = run_job_runs},
    {.name = "job logs",
     .summary = "Print the output of a job's run.",
     .help = "RUN defaults to the newest run. With --follow, the command prints new output until "
             "the run's task ends.",
     .words = {ONE("JOB", CLI_TEXT), OPTIONAL("RUN", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {'f', "follow", NULL, "Keep printing as the file grows.", NULL, 0},
               {'n', "lines", "NUMBER", "Start with the last NUMBER lines.", NULL, 0},
               {'e', "stderr", NULL, "Print standard error instead of standard output.", NULL, 0},
               {0, "file", "PATH", "Print this file from the sandbox.", NULL, 0},
               OF_FRAMEWORK},
     .examples = {{"job logs prod.report", "standard output of the newest run"},
                  {"job logs -e prod.report", "standard error instead"}},
     .run = run_job_logs},
    {.name = "job stop",
     .summary = "Stop runs of a job.",
     .help = "Without RUN, the command stops all active runs. The job and its schedule remain.",
     .words = {ONE("JOB", CLI_TEXT), OPTIONAL("RUN", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"job stop prod.report", "stop all active runs"}},
     .run = run_job_stop},
    {.name = "job remove",
     .summary = "Stop a job's runs and delete the job.",
     .help = "The job's history is deleted too. You cannot remove a job that other jobs depend on.",
     .words = {ONE("JOB", CLI_TEXT)},
     .flags = {AT_SERVICE, YES},
     .examples = {{"job remove prod.report", "ask for confirmation first"},
                  {"job remove prod.report -y", "skip the confirmation"}},
     .run = run_job_remove},
    {0},
};
