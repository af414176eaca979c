// SPDX-License-Identifier: Apache-2.0
//
// `mesos app stats`: what the instances of an app, a pod or a stack use now. An agent reports CPU
// time as a sum, so each is asked twice.

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/app/cli_app.h"
#include "cli/app/stack/cli_stack.h"

enum { TIMEOUT_MS = 10000, PAUSE_S = 1, SAMPLE_COUNT = 2 };

// One instance. The containers of a pod are measured together.
struct row {
    const struct app_task *task;
    struct app_place place;
    const struct json_tree *samples[SAMPLE_COUNT]; // the agent's statistics; NULL: none
    struct error err;                              // why a sample is missing
};

// Asks the agent of `first`, and gives the sample to all rows of that agent.
static void ask_agent(struct cli *cli, const char *framework_id, struct row *first,
                      const struct row *end, int sample)
{
    AUTO_BUF struct buf target = BUF_INIT;
    struct cli_answer answer;
    struct json_tree *containers = NULL;
    struct error err;
    buf_puts(&target, "/containers?framework_id=");
    text_percent_encode(&target, framework_id);
    int r = cli_sandbox_ask(&first->place.agent->sandbox, target.data, NULL, NULL, &answer, &err);
    if (r == 0 && json_tree_read(cli->arena, answer.body, answer.size, &containers, &err) < 0)
        r = cli_wrap(&err, CLI_ERROR_FAILED, "The agent's answer cannot be read");
    for (struct row *row = first; row < end; row++) {
        if (row->place.agent != first->place.agent || row->err.code != 0)
            continue;
        if (r != 0) {
            error_set(&row->err, r, "%s", err.text);
            continue;
        }
        JSON_TREE_FOREACH (containers, one)
            if (strcmp(json_tree_text(one, "executor_id"), row->place.executor) == 0 &&
                json_tree_has(one, "statistics"))
                row->samples[sample] = json_tree_get(one, "statistics");
        if (row->samples[sample] == NULL)
            error_set(&row->err, CLI_ERROR_NOT_FOUND, "Its agent shows no use. It may have ended");
    }
}

static void measure(struct cli *cli, const char *framework_id, struct row *rows, size_t count)
{
    for (int sample = 0; sample < SAMPLE_COUNT; sample++) {
        if (sample > 0)
            sleep(PAUSE_S);
        for (struct row *row = rows; row < rows + count; row++)
            if (row->err.code == 0 && row->samples[sample] == NULL)
                ask_agent(cli, framework_id, row, rows + count, sample);
    }
}

// ---- the figures; each is NAN if the agent does not measure it ----

static double find_figure(const struct json_tree *sample, const char *key)
{
    return json_tree_has(sample, key) ? json_tree_number(sample, key) : NAN;
}

static double find_growth(const struct row *row, const char *key)
{
    return find_figure(row->samples[1], key) - find_figure(row->samples[0], key);
}

static double find_cpus(const struct row *row)
{
    double used =
        find_growth(row, "cpus_user_time_secs") + find_growth(row, "cpus_system_time_secs");
    double cpus = used / find_growth(row, "timestamp");
    return cpus < 0 ? 0 : cpus; // without cgroups, a process takes its time along when it ends
}

// As in the dashboard, the page cache does not count.
static double find_memory(const struct json_tree *sample)
{
    return find_figure(sample, json_tree_has(sample, "mem_rss_bytes") ? "mem_rss_bytes"
                                                                      : "mem_total_bytes");
}

static void put_figure(struct json_writer *w, const char *key, double value)
{
    if (isfinite(value))
        json_key_double(w, key, value);
}

static void print_json(const struct row *rows, size_t count)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_array_open(&w);
    for (const struct row *row = rows; row < rows + count; row++) {
        if (row->err.code != 0)
            continue;
        json_object_open(&w);
        json_key_string(&w, "instance", row->task->name);
        json_key_string(&w, "taskId", row->task->id);
        json_key_string(&w, "node", row->task->node);
        put_figure(&w, "cpus", find_cpus(row));
        put_figure(&w, "memBytes", find_memory(row->samples[1]));
        put_figure(&w, "memLimitBytes", find_figure(row->samples[1], "mem_limit_bytes"));
        json_object_close(&w);
    }
    json_array_close(&w);
    cli_print("%s\n", text.data);
}

static const char *show_bytes(struct arena *arena, double bytes)
{
    return bytes >= 0 && bytes < 1e18 ? cli_text_bytes(arena, (uint64_t)bytes) : "-";
}

static void print_table(struct cli *cli, const struct row *rows, size_t count)
{
    static const struct cli_column columns[] = {{"INSTANCE", CLI_COLUMN_TEXT},
                                                {"NODE", CLI_COLUMN_TEXT},
                                                {"CPU%", CLI_COLUMN_NUMBER},
                                                {"MEM", CLI_COLUMN_NUMBER},
                                                {"LIMIT", CLI_COLUMN_NUMBER}};
    struct arena *arena = cli->arena;
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    for (const struct row *row = rows; row < rows + count; row++) {
        if (row->err.code != 0)
            continue;
        double cpus = find_cpus(row);
        cli_table_add(table, cli_clean(arena, row->task->name));
        cli_table_add(table, cli_clean(arena, row->task->node));
        cli_table_add(table, isfinite(cpus) ? arena_printf(arena, "%.1f", 100 * cpus) : "-");
        cli_table_add(table, show_bytes(arena, find_memory(row->samples[1])));
        cli_table_add(table, show_bytes(arena, find_figure(row->samples[1], "mem_limit_bytes")));
    }
    cli_table_print_or(table, "No instance runs");
}

// ---- the command ----

// Returns the number of rows. A pod's row is that of its first container.
static size_t find_rows(struct cli *cli, struct app_view *view, struct app_places *places,
                        struct row *rows)
{
    size_t count = 0;
    for (struct app_task *task = view->tasks; task < view->tasks + view->task_count; task++) {
        struct row row = {.task = task};
        struct error err;
        if (strcmp(task->state, "TASK_RUNNING") != 0)
            continue;
        int r = cli_app_find_place(cli, places, task, false, &row.place, &err);
        if (r != 0)
            error_set(&row.err, r, "%s", err.text);
        if (view->is_pod)
            task->name = arena_strndup(cli->arena, task->name, strcspn(task->name, "/"));
        if (count == 0 || strcmp(rows[count - 1].task->name, task->name) != 0)
            rows[count++] = row;
    }
    return count;
}

// An instance that has just ended is no fault.
static int report_gaps(struct cli *cli, const struct row *rows, size_t count, struct error *err)
{
    int r = 0;
    cli_flush();
    for (const struct row *row = rows; row < rows + count; row++) {
        if (row->err.code != 0)
            fprintf(stderr, "mesos: %s: %s\n", cli_clean(cli->arena, row->task->name),
                    cli_clean(cli->arena, row->err.text));
        if (row->err.code != 0 && row->err.code != CLI_ERROR_NOT_FOUND)
            r = error_set(err, row->err.code, "Not all instances were measured");
    }
    return r;
}

int cli_app_stats(struct cli *cli, struct error *err)
{
    struct app_view view;
    int r = cli_stack_view_named(cli, &view, err);
    if (r != 0)
        return r;
    if (view.is_outline)
        return error_set(err, CLI_ERROR_DENIED, "%s is another user's, so you may not see its use",
                         view.id);
    struct app_places places = {.timeout_ms = TIMEOUT_MS};
    struct row *rows = arena_calloc(cli->arena, view.task_count + 1, sizeof(*rows));
    size_t count = find_rows(cli, &view, &places, rows);
    measure(cli, places.framework_id, rows, count);
    if (cli->output == CLI_JSON)
        print_json(rows, count);
    else
        print_table(cli, rows, count);
    cli_app_places_free(&places);
    return report_gaps(cli, rows, count, err);
}
