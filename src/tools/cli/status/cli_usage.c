// SPDX-License-Identifier: Apache-2.0
//
// The `mesos usage` command.

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/status/cli_status.h"
#include "model/figures.h"

enum { KEY_COUNT_MAX = 3 };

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

// The figures of measured GPUs come last, and are left out unless a row has them.
static size_t count_shown(const Meseta__Usage__Report *report)
{
    size_t count = figures_count();
    for (size_t i = 0; i < report->n_rows; i++)
        if (report->rows[i]->has_measured_gpu_hours)
            return count;
    while (strstr(figures_get(NULL, count - 1).name, "_gpu_hours") != NULL)
        count--;
    return count;
}

static void print_figure(struct figure figure)
{
    if (figure.is_set && figure.unit == FIGURE_COUNT)
        cli_print("%llu", (unsigned long long)figure.count);
    else if (figure.is_set)
        cli_print("%.*f", figure.unit == FIGURE_MEGABYTES ? 1 : 6, figure.amount);
}

static void print_csv(struct cli *cli, const Meseta__Usage__Report *report)
{
    size_t count = count_shown(report);
    for (size_t i = 0; i < report->n_by; i++)
        print_cell(cli, report->by[i]);
    for (size_t i = 0; i < count; i++)
        cli_print("%s%s", figures_get(NULL, i).name, i + 1 < count ? "," : "\n");
    for (size_t i = 0; i < report->n_rows; i++) {
        const Meseta__Usage__Report__Row *row = report->rows[i];
        for (size_t k = 0; k < row->n_keys; k++)
            print_cell(cli, row->keys[k]);
        for (size_t k = 0; k < count; k++) {
            print_figure(figures_get(row, k));
            cli_print("%s", k + 1 < count ? "," : "\n");
        }
    }
}

// The table shows this figure as the share of it that was used.
#define MEASURED "measured_cpu_hours"
#define MEASURED_GPUS "measured_gpu_hours" // likewise
// Tasks that held less on average were too short for a share. The page has the same rule.
#define TASK_CPU_HOURS_MIN (0.01 / 3600)

// "cpu_hours" becomes "CPU-HOURS".
static const char *title_of(struct cli *cli, const char *name)
{
    static const char *const shorter[][2] = {
        {"mem_gb_hours", "GB-HOURS"}, {"used_cpu_hours", "USED-CPU"},
        {MEASURED, "USED%"},          {"used_gpu_hours", "USED-GPU"},
        {MEASURED_GPUS, "GPU%"},      {"peak_mem_mb", "PEAK-MEM"}};
    for (size_t i = 0; i < ARRAY_COUNT(shorter); i++)
        if (strcmp(name, shorter[i][0]) == 0)
            return shorter[i][1];
    char *title = arena_strdup(cli->arena, cli_clean(cli->arena, name));
    for (char *at = title; *at != '\0'; at++)
        if (*at >= 'a' && *at <= 'z')
            *at = (char)(*at - 'a' + 'A');
        else if (*at == '_')
            *at = '-';
    return title;
}

// NULL: there is nothing to show.
static const char *cell_of(struct cli *cli, const Meseta__Usage__Report__Row *row, size_t index)
{
    const struct figure figure = figures_get(row, index);
    const double amount = figure.amount;
    if (!figure.is_set)
        return NULL;
    if (strcmp(figure.name, MEASURED) == 0)
        return amount > 0 && amount >= TASK_CPU_HOURS_MIN * (double)row->tasks
                   ? arena_printf(cli->arena, "%.0f%%", 100 * row->used_cpu_hours / amount)
                   : NULL;
    if (strcmp(figure.name, MEASURED_GPUS) == 0)
        return amount > 0 ? arena_printf(cli->arena, "%.0f%%", 100 * row->used_gpu_hours / amount)
                          : NULL;
    if (figure.unit == FIGURE_COUNT)
        return arena_printf(cli->arena, "%llu", (unsigned long long)figure.count);
    if (figure.unit == FIGURE_MEGABYTES)
        return amount > 0 ? cli_text_megabytes(cli->arena, amount) : NULL;
    return amount > 0 && amount < 0.005 ? "<0.01" : arena_printf(cli->arena, "%.2f", amount);
}

static void print_table(struct cli *cli, const Meseta__Usage__Report *report)
{
    struct cli_column *columns =
        arena_calloc(cli->arena, report->n_by + figures_count(), sizeof(*columns));
    size_t count = 0, shown = count_shown(report);
    for (size_t i = 0; i < report->n_by; i++)
        columns[count++] = (struct cli_column){title_of(cli, report->by[i]), CLI_COLUMN_TEXT};
    for (size_t i = 0; i < shown; i++)
        columns[count++] =
            (struct cli_column){title_of(cli, figures_get(NULL, i).name), CLI_COLUMN_NUMBER};
    struct cli_table *table = cli_table_new(cli, columns, count);
    for (size_t i = 0; i < report->n_rows; i++) {
        const Meseta__Usage__Report__Row *row = report->rows[i];
        for (size_t k = 0; k < row->n_keys; k++)
            cli_table_add(table, row->keys[k]);
        for (size_t k = 0; k < shown; k++)
            cli_table_add(table, cell_of(cli, row, k));
    }
    if (report->n_rows > 0)
        cli_table_print(table);
    else
        fputs("No task that you may see ran in that period.\n", stderr);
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
