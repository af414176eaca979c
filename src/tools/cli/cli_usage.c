// SPDX-License-Identifier: Apache-2.0
//
// The `mesos usage` command.

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_commands.h"
#include "proto/usage.pb-c.h"

enum { KEY_COUNT_MAX = 3, FIGURE_COUNT = 8 };

// The master takes durations and seconds since 1970, so a date becomes the latter.
static int put_time(struct cli *cli, const char *flag, struct buf *target, struct error *err)
{
    const char *text = cli_flag_value(cli, flag);
    if (text == NULL)
        return 0;
    struct tm date = {0};
    const char *end = strptime(text, "%Y-%m-%d", &date);
    int64_t ns = 0;
    int day = date.tm_mday;
    time_t time = timegm(&date);
    if (end != NULL && *end == '\0' && date.tm_mday == day)
        buf_printf(target, "&%s=%lld", flag, (long long)time);
    else if (text_parse_duration(text, &ns, NULL) == 0 && ns >= 0)
        buf_printf(target, "&%s=%lldns", flag, (long long)ns);
    else
        return error_set(err, CLI_ERROR_USAGE,
                         "--%s: '%s' is neither a date such as 2026-12-01 nor a duration such as "
                         "30days",
                         flag, cli_clean(cli->arena, text));
    return 0;
}

static int get_report(struct cli *cli, const Meseta__Usage__Report **ret_report, struct error *err)
{
    static const char *const texts[] = {"by", "role", "user"};
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/usage?");
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        if (!cli_has_flag(cli, texts[i]))
            continue;
        buf_printf(&target, "&%s=", texts[i]);
        text_percent_encode(&target, cli_flag_value(cli, texts[i]));
    }
    struct cli_answer answer;
    ProtobufCMessage *message = NULL;
    int r = put_time(cli, "since", &target, err);
    if (r == 0)
        r = put_time(cli, "until", &target, err);
    if (r == 0)
        r = cli_master_get(cli, target.data, &answer, err);
    if (r != 0)
        return r;
    if (wire_json_decode(&meseta__usage__report__descriptor, cli->arena, answer.body, answer.size,
                         &message, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The master's report");
    const Meseta__Usage__Report *report = (const void *)message;
    bool fits = report->n_by <= KEY_COUNT_MAX;
    for (size_t i = 0; i < report->n_rows; i++)
        fits &= report->rows[i]->n_keys == report->n_by;
    *ret_report = report;
    return fits ? 0 : error_set(err, CLI_ERROR_FAILED, "The master's report has the wrong keys");
}

// A spreadsheet would run a cell that begins like a formula.
static void print_cell(struct cli *cli, const char *text)
{
    text = cli_clean(cli->arena, text);
    bool is_formula = text[0] != '\0' && strchr("=+-@", text[strspn(text, " ")]) != NULL;
    const char *quote = is_formula || strpbrk(text, ",;\"") != NULL ? "\"" : "";
    cli_print("%s%s", quote, is_formula ? "'" : "");
    for (; *text != '\0'; text++)
        cli_print("%c%s", *text, *text == '"' ? "\"" : "");
    cli_print("%s,", quote);
}

static void print_csv(struct cli *cli, const Meseta__Usage__Report *report)
{
    for (size_t i = 0; i < report->n_by; i++)
        print_cell(cli, report->by[i]);
    cli_print("tasks,failed,cpu_hours,gpu_hours,mem_gb_hours,used_cpu_hours,measured_cpu_hours,"
              "peak_mem_mb\n");
    for (size_t i = 0; i < report->n_rows; i++) {
        const Meseta__Usage__Report__Row *row = report->rows[i];
        for (size_t k = 0; k < row->n_keys; k++)
            print_cell(cli, row->keys[k]);
        cli_print("%llu,%llu,%.6f,%.6f,%.6f,%.6f,%.6f,%.1f\n", (unsigned long long)row->tasks,
                  (unsigned long long)row->failed, row->cpu_hours, row->gpu_hours,
                  row->mem_gb_hours, row->used_cpu_hours, row->measured_cpu_hours,
                  row->peak_mem_mb);
    }
}

static void add_hours(struct cli_table *table, double hours)
{
    if (hours > 0 && hours < 0.005)
        cli_table_add(table, "<0.01");
    else
        cli_table_addf(table, "%.2f", hours);
}

static void print_table(struct cli *cli, const Meseta__Usage__Report *report)
{
    static const char *const titles[FIGURE_COUNT] = {
        "TASKS", "FAILED", "CPU-HOURS", "GPU-HOURS", "GB-HOURS", "USED-CPU", "USED%", "PEAK-MEM"};
    struct cli_column columns[KEY_COUNT_MAX + FIGURE_COUNT];
    size_t count = 0;
    for (; count < report->n_by; count++) {
        char *title = arena_strdup(cli->arena, cli_clean(cli->arena, report->by[count]));
        for (char *at = title; *at != '\0'; at++)
            *at = (char)(*at >= 'a' && *at <= 'z' ? *at - 'a' + 'A' : *at);
        columns[count] = (struct cli_column){title, CLI_COLUMN_TEXT};
    }
    for (size_t i = 0; i < FIGURE_COUNT; i++)
        columns[count++] = (struct cli_column){titles[i], CLI_COLUMN_NUMBER};
    struct cli_table *table = cli_table_new(cli, columns, count);
    for (size_t i = 0; i < report->n_rows; i++) {
        const Meseta__Usage__Report__Row *row = report->rows[i];
        for (size_t k = 0; k < row->n_keys; k++)
            cli_table_add(table, row->keys[k]);
        cli_table_addf(table, "%llu", (unsigned long long)row->tasks);
        cli_table_addf(table, "%llu", (unsigned long long)row->failed);
        add_hours(table, row->cpu_hours);
        add_hours(table, row->gpu_hours);
        add_hours(table, row->mem_gb_hours);
        add_hours(table, row->used_cpu_hours);
        if (row->measured_cpu_hours > 0)
            cli_table_addf(table, "%.0f%%", 100 * row->used_cpu_hours / row->measured_cpu_hours);
        else
            cli_table_add(table, NULL);
        cli_table_add(table, row->peak_mem_mb > 0 ? cli_text_megabytes(cli->arena, row->peak_mem_mb)
                                                  : NULL);
    }
    cli_table_print_or(table, "No task has ended in that period.");
}

int cli_usage(struct cli *cli, struct error *err)
{
    if (cli_has_flag(cli, "csv") && cli->output == CLI_JSON)
        return error_set(err, CLI_ERROR_USAGE, "--csv and -o json exclude each other");
    const Meseta__Usage__Report *report = NULL;
    int r = get_report(cli, &report, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON)
        cli_json_put(&report->base);
    else if (cli_has_flag(cli, "csv"))
        print_csv(cli, report);
    else
        print_table(cli, report);
    cli_flush();
    for (size_t i = 0; i < report->n_missing; i++)
        fprintf(stderr, "mesos: the report lacks the tasks of the master %s\n",
                cli_clean(cli->arena, report->missing[i]));
    return report->n_missing > 0 ? CLI_UNREACHABLE : 0;
}
