// SPDX-License-Identifier: Apache-2.0
//
// Writes tables, fields and JSON to standard output. A table is fitted to a terminal in three
// steps: shorten ids to their last part, drop the last columns, cut the widest columns. Output to a
// file or pipe is never cut.

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/map.h"
#include "base/mem.h"
#include "cli/frame/cli.h"

#define GAP "  "
enum { CUT_MIN = 6, FIELD_WIDTH = 14 };

static void put(const char *text)
{
    cli_write(text, strlen(text));
}

// ---- tables ----

struct cli_table {
    struct cli *cli;
    const struct cli_column *columns;
    size_t column_count;
    size_t shown_count; // columns that the terminal has room for
    const char **cells;
    size_t count, capacity; // of cells
};

struct cli_table *cli_table_new(struct cli *cli, const struct cli_column *columns, size_t count)
{
    struct cli_table *table = arena_zalloc(cli->arena, sizeof(*table));
    table->cli = cli;
    table->columns = columns;
    table->column_count = table->shown_count = count;
    return table;
}

void cli_table_add(struct cli_table *table, const char *text)
{
    struct arena *arena = table->cli->arena;
    if (table->count == table->capacity) {
        size_t capacity = table->capacity * 2 + 64;
        const char **cells = arena_alloc(arena, capacity * sizeof(cells[0]));
        if (table->count > 0)
            memcpy(cells, table->cells, table->count * sizeof(cells[0]));
        table->cells = cells;
        table->capacity = capacity;
    }
    table->cells[table->count++] = text != NULL && text[0] != '\0' ? cli_clean(arena, text) : "-";
}

void cli_table_addf(struct cli_table *table, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    cli_table_add(table, text.data);
}

static void measure(const struct cli_table *table, size_t *widths)
{
    for (size_t c = 0; c < table->column_count; c++)
        widths[c] = cli_text_width(table->columns[c].title);
    for (size_t i = 0, c = 0; i < table->count; i++) {
        size_t width = cli_text_width(table->cells[i]);
        widths[c] = width > widths[c] ? width : widths[c];
        c = c + 1 < table->column_count ? c + 1 : 0;
    }
}

// The table's width if no shown column is wider than `most`.
static size_t sum_of(const struct cli_table *table, const size_t *widths, size_t most)
{
    size_t sum = (table->shown_count - 1) * strlen(GAP);
    for (size_t c = 0; c < table->shown_count; c++)
        sum += widths[c] < most ? widths[c] : most;
    return sum;
}

// Shortens "f1b2...-S3" to "S3", if all ids in the column stay distinct. Commands accept the last
// part as an id, but not an id that was cut.
static void shorten_ids(struct cli_table *table, size_t column)
{
    struct map seen = MAP_INIT; // last part -> the id that has it
    bool is_unique = true;
    for (size_t i = column; i < table->count; i += table->column_count) {
        const char *dash = strrchr(table->cells[i], '-');
        const char *last = dash != NULL && dash[1] != '\0' ? dash + 1 : table->cells[i];
        const char *other = map_get(&seen, last);
        is_unique = is_unique && (other == NULL || strcmp(other, table->cells[i]) == 0);
        map_put(&seen, last, (void *)(uintptr_t)table->cells[i]);
    }
    map_free(&seen);
    for (size_t i = column; is_unique && i < table->count; i += table->column_count) {
        const char *dash = strrchr(table->cells[i], '-');
        if (dash != NULL && dash[1] != '\0')
            table->cells[i] = dash + 1;
    }
}

static void fit(struct cli_table *table, size_t *widths)
{
    size_t width = table->cli->width;
    for (size_t c = table->column_count; c > 0 && sum_of(table, widths, SIZE_MAX) > width; c--) {
        if (table->columns[c - 1].kind == CLI_COLUMN_ID) {
            shorten_ids(table, c - 1);
            measure(table, widths);
        }
    }
    while (table->shown_count > 1 && sum_of(table, widths, CUT_MIN) > width)
        table->shown_count--;
    while (sum_of(table, widths, SIZE_MAX) > width) {
        size_t widest = 0;
        for (size_t c = 1; c < table->shown_count; c++)
            widest = widths[c] > widths[widest] ? c : widest;
        widths[widest]--;
    }
}

static const char *colour_of(const char *state)
{
    static const struct {
        const char *state, *colour;
    } colours[] = {
        {"running", "32"},      {"active", "32"},      {"finished", "32"},
        {"killed", "33"},       {"starting", "33"},    {"staging", "33"},
        {"killing", "33"},      {"draining", "33"},    {"drained", "33"},
        {"recovering", "33"},   {"deactivated", "33"}, {"unreachable", "31"},
        {"failed", "31"},       {"error", "31"},       {"lost", "31"},
        {"dropped", "31"},      {"gone", "31"},        {"inactive", "31"},
        {"disconnected", "31"}, {"down", "31"},        {"gone_by_operator", "31"},
        {"completed", "32"},    {"pending", "33"},     {"completing", "33"},
        {"cancelled", "33"},    {"timeout", "31"},     {"out_of_memory", "31"},
        {"node_fail", "31"},    {"disk_full", "31"},   {"blocked", "31"},
        {"failing", "31"},      {"missing", "31"},     {"undecided", "31"},
        {"moving", "33"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(colours); i++)
        if (strcmp(colours[i].state, state) == 0)
            return colours[i].colour;
    return NULL;
}

// Prints at most `width` columns of the text. A cut text ends with "…".
static void put_cut(const char *text, size_t width)
{
    size_t shown = 0;
    bool is_cut = cli_text_width(text) > width;
    const char *at = text;
    while (*at != '\0') {
        bool begins = ((unsigned char)*at & 0xc0) != 0x80;
        if (is_cut && begins && shown + 1 >= width)
            break;
        shown += begins;
        at++;
    }
    cli_write(text, (size_t)(at - text));
    if (is_cut)
        put("…");
}

static void put_cell(const struct cli_table *table, size_t column, const char *text, size_t width,
                     const char *colour)
{
    size_t own = cli_text_width(text);
    size_t pad = own < width ? width - own : 0;
    bool is_right = table->columns[column].kind == CLI_COLUMN_NUMBER;
    bool is_last = column + 1 == table->shown_count;
    if (is_right)
        cli_print("%*s", (int)pad, "");
    if (colour != NULL)
        cli_print("\033[%sm", colour);
    put_cut(text, width);
    if (colour != NULL)
        put("\033[0m");
    if (!is_right && !is_last)
        cli_print("%*s", (int)pad, "");
    put(is_last ? "\n" : GAP);
}

void cli_table_print(struct cli_table *table)
{
    size_t *widths = arena_calloc(table->cli->arena, table->column_count, sizeof(widths[0]));
    measure(table, widths);
    if (table->cli->width > 0)
        fit(table, widths);
    bool has_colours = table->cli->has_colours;
    for (size_t c = 0; c < table->shown_count; c++)
        put_cell(table, c, table->columns[c].title, widths[c], has_colours ? "1" : NULL);
    for (size_t row = 0; row < table->count; row += table->column_count) {
        for (size_t c = 0; c < table->shown_count && row + c < table->count; c++) {
            const char *text = table->cells[row + c];
            bool is_coloured = has_colours && table->columns[c].kind == CLI_COLUMN_STATE;
            put_cell(table, c, text, widths[c], is_coloured ? colour_of(text) : NULL);
        }
    }
    cli_flush();
}

void cli_table_print_or(struct cli_table *table, const char *text_if_empty)
{
    if (table->count > 0)
        cli_table_print(table);
    else if (isatty(STDERR_FILENO) && isatty(STDOUT_FILENO))
        fprintf(stderr, "%s\n", text_if_empty);
}

// ---- fields and messages ----

void cli_field(struct cli *cli, const char *name, const char *value)
{
    if (value == NULL || value[0] == '\0')
        return;
    cli_print(cli->has_colours ? "\033[1m%s:\033[0m" : "%s:", name);
    size_t width = strlen(name) + 1;
    cli_print("%*s%s\n", width < FIELD_WIDTH ? (int)(FIELD_WIDTH - width) : 1, "",
              cli_clean(cli->arena, value));
}

void cli_fieldf(struct cli *cli, const char *name, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    cli_field(cli, name, text.data);
}

void cli_heading(struct cli *cli, const char *text)
{
    cli_print(cli->has_colours ? "\n\033[1m%s\033[0m\n" : "\n%s\n", text);
}

void cli_say(const struct cli *cli, const char *format, ...)
{
    if (cli->ids_only)
        return;
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    if (cli->output == CLI_JSON)
        fprintf(stderr, "%s\n", cli_clean(cli->arena, text.data));
    else
        cli_print("%s\n", cli_clean(cli->arena, text.data));
    cli_flush();
}

void cli_done(const struct cli *cli, const char *key, const char *id, const char *verb,
              const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (cli->output != CLI_JSON) {
        va_list args;
        va_start(args, format);
        buf_vprintf(&text, format, args);
        va_end(args);
        cli_say(cli, "%s", text.data);
        return;
    }
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key_string(&w, key, id);
    json_key_string(&w, "done", verb);
    json_object_close(&w);
    cli_print("%s\n", text.data);
}

void cli_app_put_json(struct cli *cli, const struct json_tree *json)
{
    cli_print("%s\n", cli_json_text(cli, json));
}

void cli_json_put(const ProtobufCMessage *message)
{
    AUTO_BUF struct buf out = BUF_INIT;
    wire_json_encode(message, &out);
    cli_print("%s\n", out.data);
    cli_flush();
}

// ---- questions ----

int cli_confirm(struct cli *cli, struct error *err, const char *format, ...)
{
    if (cli_has_flag(cli, "yes"))
        return 0;
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    if (!isatty(STDIN_FILENO) || !isatty(STDERR_FILENO)) {
        return error_set(err, CLI_ERROR_USAGE, "%s There is no terminal to ask at: give --yes",
                         text.data);
    }
    fprintf(stderr, "%s [y/N] ", cli_clean(cli->arena, text.data));
    char answer[16];
    if (fgets(answer, sizeof(answer), stdin) == NULL || (answer[0] != 'y' && answer[0] != 'Y'))
        return error_set(err, CLI_ERROR_FAILED, "Nothing was done");
    return 0;
}

// ---- lists ----

void cli_list_open(struct cli_list *list, struct cli *cli, const struct cli_column *columns,
                   size_t column_count)
{
    *list = (struct cli_list){.cli = cli, .table = cli_table_new(cli, columns, column_count)};
}

bool cli_list_put(struct cli_list *list, const char *id, const ProtobufCMessage *message)
{
    if (list->cli->output == CLI_JSON) {
        AUTO_BUF struct buf out = BUF_INIT;
        wire_json_encode(message, &out);
        put(list->has_items ? ",\n" : "[\n");
        cli_write(out.data, out.size);
        list->has_items = true;
    } else if (list->cli->ids_only) {
        cli_print("%s\n", id);
    }
    return list->cli->output != CLI_JSON && !list->cli->ids_only;
}

void cli_list_close(struct cli_list *list, const char *text_if_empty)
{
    if (list->cli->output == CLI_JSON)
        put(list->has_items ? "\n]\n" : "[]\n");
    else if (!list->cli->ids_only)
        cli_table_print_or(list->table, text_if_empty);
}
