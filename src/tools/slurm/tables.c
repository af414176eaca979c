// SPDX-License-Identifier: Apache-2.0
//
// Whole tables: those with a header and dashes, and those whose lines are sorted.

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "slurm/views.h"

// ---- in the style of sacct ----

int slurm_table_open(struct slurm *s, const char *format, const struct slurm_field *fields,
                     struct slurm_table *ret_table, struct error *err)
{
    const struct slurm_options *o = &s->options;
    const char *delimiter = slurm_option(o, "delimiter");
    struct slurm_table table = {.needs_header = !slurm_has(o, "noheader"),
                                .has_dashes =
                                    !slurm_has(o, "parsable") && !slurm_has(o, "parsable2")};
    format = slurm_has(o, "format") ? slurm_option(o, "format") : format;
    int r = slurm_columns_parse(s->arena, format, SLURM_SACCT, fields, &table.columns, err);
    if (r != 0)
        return r;
    if (!table.has_dashes)
        slurm_columns_separate(&table.columns, delimiter != NULL ? delimiter : "|",
                               slurm_has(o, "parsable"));
    *ret_table = table;
    return 0;
}

void slurm_table_print_header(struct slurm_table *table)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (!table->needs_header)
        return;
    table->needs_header = false;
    slurm_columns_put(&table->columns, NULL, NULL, &text);
    if (table->has_dashes)
        slurm_columns_put_dashes(&table->columns, &text);
    cli_write(text.data, text.size);
}

void slurm_table_print(struct slurm_table *table, slurm_value_fn *value, const void *ctx)
{
    slurm_table_print_header(table);
    slurm_print_line(&table->columns, value, ctx);
}

int slurm_print_fields(const struct slurm_field *fields)
{
    for (size_t i = 0; fields[i].name != NULL; i++)
        cli_print("%-20s%s", fields[i].name, i % 4 == 3 || fields[i + 1].name == NULL ? "\n" : "");
    return 0;
}

// ---- sorted ----

int slurm_order_parse(const char *text, const struct slurm_field *fields,
                      struct slurm_order *ret_order, struct error *err)
{
    struct slurm_order order = {0};
    bool is_falling = false;
    for (const char *at = text; *at != '\0'; at++) {
        if (strchr(",+-", *at) != NULL) {
            is_falling = *at == '-';
            continue;
        }
        const struct slurm_field *field = fields;
        while (field->name != NULL && field->letter != *at)
            field++;
        if (field->name == NULL || order.count == SLURM_SORT_KEYS_MAX)
            return error_set(err, -EINVAL,
                             "Invalid sort specification: %s. Give up to %d letters of --format",
                             text, SLURM_SORT_KEYS_MAX);
        order.keys[order.count].what = field->what;
        order.keys[order.count++].is_falling = is_falling;
        is_falling = false;
    }
    *ret_order = order;
    return 0;
}

struct key {
    const char *text; // NULL: it is the number
    double number;
};

struct slurm_row {
    struct slurm_row *previous;
    const char *line;
    size_t position;
    struct key keys[];
};

// `before` is the same key of the previous row, or NULL. Most rows share their texts with it.
static struct key make_key(struct arena *arena, const char *text, const struct key *before)
{
    struct key key = {0};
    if (text_parse_double(text, &key.number, NULL) == 0)
        return key;
    bool is_same = before != NULL && text_is_equal(before->text, text);
    return (struct key){.text = is_same ? before->text : arena_strdup(arena, text)};
}

void slurm_rows_add(struct slurm_rows *rows, const struct slurm_job *job, slurm_value_fn *value,
                    const void *ctx)
{
    AUTO_BUF struct buf line = BUF_INIT;
    const struct slurm_order *order = rows->order;
    struct slurm_row *row =
        arena_calloc(rows->arena, 1, sizeof(*row) + order->count * sizeof(struct key));
    slurm_columns_put(rows->columns, value, ctx, &line);
    row->line = arena_strdup(rows->arena, line.data);
    for (size_t i = 0; i < order->count; i++) {
        int what = order->keys[i].what;
        if (what == JOB_ID) // "17_3" is no number, but the elements are numbered in that order
            what = JOB_NUMBER;
        if (!slurm_job_amount(job, what, &row->keys[i].number))
            row->keys[i] = make_key(rows->arena, value(ctx, what),
                                    rows->last != NULL ? &rows->last->keys[i] : NULL);
    }
    row->position = rows->count++;
    row->previous = rows->last;
    rows->last = row;
}

// Numbers come before texts, such as "N/A".
static int compare_keys(const struct key *a, const struct key *b)
{
    if (a->text != NULL && b->text != NULL)
        return strverscmp(a->text, b->text);
    if (a->text != NULL || b->text != NULL)
        return a->text != NULL ? 1 : -1;
    return (a->number > b->number) - (a->number < b->number);
}

static int compare_rows(const void *left, const void *right, void *ctx)
{
    const struct slurm_order *order = ctx;
    const struct slurm_row *a = *(struct slurm_row *const *)left;
    const struct slurm_row *b = *(struct slurm_row *const *)right;
    for (size_t i = 0; i < order->count; i++) {
        int result = compare_keys(&a->keys[i], &b->keys[i]);
        if (result != 0)
            return order->keys[i].is_falling ? -result : result;
    }
    return (a->position > b->position) - (a->position < b->position);
}

void slurm_rows_print(const struct slurm_rows *rows)
{
    struct slurm_order order = *rows->order;
    AUTO_FREE struct slurm_row **all = mem_calloc(rows->count + 1, sizeof(struct slurm_row *));
    for (struct slurm_row *row = rows->last; row != NULL; row = row->previous)
        all[row->position] = row;
    qsort_r(all, rows->count, sizeof(struct slurm_row *), compare_rows, &order);
    for (size_t i = 0; i < rows->count; i++)
        cli_write(all[i]->line, strlen(all[i]->line));
}

// ---- repeated ----

void slurm_print_date(void)
{
    struct tm parts;
    char text[64];
    if (localtime_r(&(time_t){time(NULL)}, &parts) != NULL &&
        strftime(text, sizeof(text), "%a %b %d %H:%M:%S %Y", &parts) > 0)
        cli_print("%s\n", text);
}

int slurm_iterate(struct slurm *s, int (*show)(struct slurm *s, void *ctx, struct error *err),
                  void *ctx, struct error *err)
{
    const char *interval = slurm_option(&s->options, "iterate");
    struct arena *lasting = s->arena;
    int64_t seconds = 0;
    if (interval != NULL && (!slurm_parse_number(interval, &seconds) || seconds == 0))
        return error_set(err, -EINVAL, "--iterate needs a number of seconds, not '%s'", interval);
    for (;;) {
        AUTO_ARENA struct arena *round = arena_new(0, 0);
        s->arena = s->cli.arena = round;
        int r = show(s, ctx, err);
        s->arena = s->cli.arena = lasting;
        if (r != 0 || seconds == 0)
            return r;
        cli_print("\n");
        cli_flush();
        sleep((unsigned)seconds);
    }
}
