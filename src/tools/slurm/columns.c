// SPDX-License-Identifier: Apache-2.0
//
// The three notations for the columns of squeue, sinfo and sacct, and the lines that they give.

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/text.h"
#include "slurm/words.h"

enum { WIDTH_MAX = 4096, NAMES_WIDTH = 20 };

// Parses ".8", "8" or "". A dot aligns to the right.
static int take_width(const char **at, int if_none)
{
    bool is_right = **at == '.';
    *at += is_right || **at == '-';
    int64_t width;
    if (!slurm_take_number(at, &width))
        width = if_none;
    width = width < WIDTH_MAX ? width : WIDTH_MAX;
    return (int)(is_right ? width : -width);
}

static const struct slurm_field *find_letter(const struct slurm_field *fields, char letter)
{
    for (const struct slurm_field *one = fields; one->name != NULL; one++)
        if (letter != '\0' && one->letter == letter)
            return one;
    return NULL;
}

static int parse_letters(struct arena *arena, const char *at, const struct slurm_field *fields,
                         struct slurm_columns *columns, struct error *err)
{
    while (*at != '\0') {
        struct slurm_column *column = &columns->items[columns->count++];
        size_t kept = 0;
        if (at[0] == '%' && at[1] == '%') {
            at++;
            kept = 1;
        } else if (*at == '%') {
            at++;
            column->width = take_width(&at, 0);
            column->field = find_letter(fields, *at);
            if (column->field == NULL)
                return error_set(err, -EINVAL, "Invalid format specification: %%%.1s", at);
            at++;
        }
        size_t size = kept + strcspn(at + kept, "%");
        column->suffix = arena_strndup(arena, at, size);
        at += size;
    }
    return 0;
}

// sacct takes the start of a name, too.
static const struct slurm_field *find_field(const struct slurm_field *fields, const char *name,
                                            size_t size, bool takes_start)
{
    const struct slurm_field *found = NULL;
    for (const struct slurm_field *one = fields; one->name != NULL && size > 0; one++) {
        if (strncasecmp(one->name, name, size) != 0)
            continue;
        if (one->name[size] == '\0')
            return one;
        if (takes_start && found == NULL)
            found = one;
    }
    return found;
}

static int parse_name(const char *part, bool is_sacct, const struct slurm_field *fields,
                      struct slurm_column *column, struct error *err)
{
    part += strspn(part, " ");
    size_t size = strcspn(part, is_sacct ? "% " : ":");
    const char *at = part + size + (part[size] != '\0');
    column->field = find_field(fields, part, size, is_sacct);
    if (column->field == NULL)
        return error_set(err, -EINVAL, "Invalid field requested: \"%.*s\"", (int)size, part);
    if (!is_sacct) {
        column->width = take_width(&at, part[size] == ':' ? 0 : NAMES_WIDTH);
        column->suffix = at;
        return 0;
    }
    bool is_left = *at == '-';
    int width = abs(take_width(&at, 0));
    column->width = width == 0 ? column->field->width : is_left ? -width : width;
    column->suffix = " ";
    return *at == '\0' ? 0 : error_set(err, -EINVAL, "Invalid field requested: \"%s\"", part);
}

// Writes out "%all", and the field ALL of sacct.
static const char *expand_all(struct arena *arena, const char *text, enum slurm_style style,
                              const struct slurm_field *fields)
{
    struct words all = {.arena = arena};
    if (style == SLURM_LETTERS && strcasecmp(text, "%all") == 0) {
        for (const char *at = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"; *at != '\0';
             at++)
            if (find_letter(fields, *at) != NULL)
                words_addf(&all, "%%%c", *at);
        return words_join(&all, "|");
    }
    if (style != SLURM_SACCT || strncasecmp(text, "all", 3) != 0)
        return text;
    if (text[3] != '\0' && (text[3] != '%' || strchr(text, ',') != NULL))
        return text;
    for (const struct slurm_field *one = fields; one->name != NULL; one++)
        words_addf(&all, "%s%s", one->name, text + 3);
    return words_join(&all, ",");
}

int slurm_columns_parse(struct arena *arena, const char *text, enum slurm_style style,
                        const struct slurm_field *fields, struct slurm_columns *ret_columns,
                        struct error *err)
{
    text = expand_all(arena, text, style, fields);
    struct slurm_columns columns = {
        .items = arena_calloc(arena, strlen(text) + 1, sizeof(*columns.items)),
        .marks_cuts = style == SLURM_SACCT,
    };
    struct words parts = words_split(arena, style != SLURM_LETTERS ? text : NULL, ',');
    int r = style == SLURM_LETTERS ? parse_letters(arena, text, fields, &columns, err) : 0;
    for (size_t i = 0; r == 0 && i < parts.count; i++)
        r = parse_name(parts.items[i], style == SLURM_SACCT, fields,
                       &columns.items[columns.count++], err);
    if (r < 0)
        return r;
    if (columns.count == 0)
        return error_set(err, -EINVAL, "The format is empty");
    *ret_columns = columns;
    return 0;
}

void slurm_columns_separate(struct slurm_columns *columns, const char *separator, bool is_after)
{
    for (size_t i = 0; i < columns->count; i++) {
        columns->items[i].width = 0;
        columns->items[i].suffix = is_after || i + 1 < columns->count ? separator : "";
    }
}

static void put_repeated(struct buf *out, char c, int count)
{
    for (int i = 0; i < count; i++)
        buf_putc(out, c);
}

static void put_cell(const char *text, int width, bool marks_cuts, struct buf *out)
{
    uint32_t code;
    int length = 0, room = abs(width);
    for (const char *at = text; *at != '\0'; length++) {
        size_t size = text_take_character(at, &code);
        at += size > 0 ? size : 1;
    }
    bool is_cut = room > 0 && length > room;
    put_repeated(out, ' ', width > 0 ? room - length : 0);
    for (int i = 0; i < (is_cut ? room - marks_cuts : length); i++) {
        size_t size = text_take_character(text, &code);
        if (size == 0 || text_is_hidden(code))
            buf_putc(out, '?');
        else
            buf_append(out, text, size);
        text += size > 0 ? size : 1;
    }
    put_repeated(out, '+', is_cut && marks_cuts);
    put_repeated(out, ' ', width < 0 ? room - length : 0);
}

void slurm_columns_put(const struct slurm_columns *columns, slurm_value_fn *value, const void *ctx,
                       struct buf *out)
{
    for (size_t i = 0; i < columns->count; i++) {
        const struct slurm_column *column = &columns->items[i];
        const struct slurm_field *field = column->field;
        if (field != NULL && value != NULL)
            put_cell(field->fixed != NULL ? field->fixed : value(ctx, field->what), column->width,
                     columns->marks_cuts, out);
        else if (field != NULL)
            put_cell(field->title != NULL ? field->title : field->name, column->width, false, out);
        buf_puts(out, column->suffix);
    }
    buf_putc(out, '\n');
}

void slurm_columns_put_dashes(const struct slurm_columns *columns, struct buf *out)
{
    for (size_t i = 0; i < columns->count; i++) {
        put_repeated(out, '-', abs(columns->items[i].width));
        buf_putc(out, ' ');
    }
    buf_putc(out, '\n');
}
