// SPDX-License-Identifier: Apache-2.0
//
// The differences between two definitions, by the paths that the service's errors use too.

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "base/words.h"
#include "cli/app/cli_app.h"

// ---- finding ----

struct search {
    struct arena *arena;
    struct json_tree *found;
};

static const struct json_tree absent = {.type = JSON_TREE_NULL};

static bool is_empty(const struct json_tree *value)
{
    return value->text == NULL && value->count == 0;
}

static bool has_objects(const struct json_tree *list)
{
    return list->type == JSON_TREE_ARRAY && list->count > 0 &&
           list->first->type == JSON_TREE_OBJECT;
}

static void compare(struct search *s, const char *path, const struct json_tree *before,
                    const struct json_tree *after);

static void compare_member(struct search *s, const char *path, const char *key,
                           const struct json_tree *before, const struct json_tree *after)
{
    if (path[0] != '\0' || !words_have("id version versionInfo warnings", key))
        compare(s, arena_printf(s->arena, "%s/%s", path, key), before, after);
}

static void compare_members(struct search *s, const char *path, const struct json_tree *before,
                            const struct json_tree *after)
{
    struct map left = MAP_INIT; // those of `before` that `after` lacks
    JSON_TREE_FOREACH (before, one)
        map_put(&left, one->key, one);
    JSON_TREE_FOREACH (after, one) {
        const struct json_tree *former = map_remove(&left, one->key);
        compare_member(s, path, one->key, former != NULL ? former : &absent, one);
    }
    MAP_FOREACH (&left, entry)
        compare_member(s, path, entry->key, entry->value, &absent);
    map_free(&left);
}

static void compare_items(struct search *s, const char *path, const struct json_tree *before,
                          const struct json_tree *after)
{
    const struct json_tree *x = before->first, *y = after->first;
    for (size_t i = 0; x != NULL || y != NULL; i++) {
        compare(s, arena_printf(s->arena, "%s(%zu)", path, i), x != NULL ? x : &absent,
                y != NULL ? y : &absent);
        x = x != NULL ? x->next : NULL;
        y = y != NULL ? y->next : NULL;
    }
}

// A map that comes or goes is shown entry by entry. Any other value is shown whole.
static bool are_objects(const char *path, const struct json_tree *a, const struct json_tree *b)
{
    bool is_map = words_have("/env /environment /labels /secrets", path);
    return a->type == JSON_TREE_OBJECT && (b->type == JSON_TREE_OBJECT || (is_map && is_empty(b)));
}

static void compare(struct search *s, const char *path, const struct json_tree *before,
                    const struct json_tree *after)
{
    if (is_empty(before) && is_empty(after))
        return;
    if (are_objects(path, before, after) || are_objects(path, after, before)) {
        compare_members(s, path, before, after);
    } else if (has_objects(before) && has_objects(after)) {
        compare_items(s, path, before, after);
    } else if (!json_tree_is_equal(before, after)) {
        struct json_tree *one = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(one, "path", json_tree_new(s->arena, JSON_TREE_TEXT, path));
        json_tree_set(one, "before", json_tree_copy(s->arena, before));
        json_tree_set(one, "after", json_tree_copy(s->arena, after));
        json_tree_add(s->found, one);
    }
}

struct json_tree *cli_diff_find(struct arena *arena, const struct json_tree *before,
                                const struct json_tree *after)
{
    struct search s = {.arena = arena, .found = json_tree_new(arena, JSON_TREE_ARRAY, NULL)};
    compare_members(&s, "", before->type == JSON_TREE_OBJECT ? before : &absent,
                    after->type == JSON_TREE_OBJECT ? after : &absent);
    return s.found;
}

// ---- printing ----

// Like JSON, but for people: letters stay as they are, and 32.0 is 32.
static void put_value(const struct json_tree *value, struct buf *out)
{
    bool is_object = value->type == JSON_TREE_OBJECT;
    if (value->type == JSON_TREE_TEXT) {
        buf_putc(out, '"');
        text_put_visible(out, value->text);
        buf_putc(out, '"');
    } else if (value->text != NULL) {
        buf_append(out, value->text,
                   strlen(value->text) - (text_ends_with(value->text, ".0") ? 2 : 0));
    } else if (value->type == JSON_TREE_NULL) {
        buf_puts(out, "null");
    } else {
        buf_putc(out, is_object ? '{' : '[');
        JSON_TREE_FOREACH (value, one) {
            buf_puts(out, one != value->first ? ", " : "");
            if (is_object) {
                text_put_visible(out, one->key);
                buf_puts(out, ": ");
            }
            put_value(one, out);
        }
        buf_putc(out, is_object ? '}' : ']');
    }
}

struct printer {
    struct buf *out;
    bool has_colours;
    const char *path;
};

static void open_line(const struct printer *p, char sign)
{
    if (p->has_colours)
        buf_puts(p->out, sign == '-' ? "\033[31m" : "\033[32m");
    buf_printf(p->out, "  %c ", sign);
    text_put_visible(p->out, p->path);
}

static void close_line(const struct printer *p)
{
    buf_puts(p->out, p->has_colours ? "\033[0m\n" : "\n");
}

static void put_side(const struct printer *p, char sign, const struct json_tree *value)
{
    if (is_empty(value))
        return;
    open_line(p, sign);
    buf_puts(p->out, ": ");
    put_value(value, p->out);
    close_line(p);
}

// The lines of a script from `at` to `end`. The first has the number `line`.
static void put_lines(const struct printer *p, char sign, const char *at, const char *end,
                      size_t line)
{
    for (size_t size; at < end; at += size + 1) {
        AUTO_BUF struct buf text = BUF_INIT;
        size = strcspn(at, "\n");
        buf_printf(&text, "%.*s", (int)size, at);
        open_line(p, sign);
        buf_printf(p->out, ", line %zu: ", line++);
        text_put_visible(p->out, text.size > 0 ? text.data : "");
        close_line(p);
    }
}

static bool begins_line(const char *text, const char *at)
{
    return at == text || at[-1] == '\n';
}

// Leaves out the lines that both scripts begin and end with.
static void put_scripts(const struct printer *p, const char *before, const char *after)
{
    size_t start = 0, line = 1;
    for (size_t i = 0; before[i] != '\0' && before[i] == after[i]; i++) {
        if (before[i] == '\n') {
            start = i + 1;
            line++;
        }
    }
    const char *x = before + strlen(before), *y = after + strlen(after), *x_end = x, *y_end = y;
    while (x > before + start && y > after + start && *--x == *--y) {
        if (begins_line(before, x) && begins_line(after, y)) {
            x_end = x;
            y_end = y;
        }
    }
    put_lines(p, '-', before + start, x_end, line);
    put_lines(p, '+', after + start, y_end, line);
}

static bool is_script(const struct json_tree *value)
{
    const char *newline = value->type == JSON_TREE_TEXT ? strchr(value->text, '\n') : NULL;
    return newline != NULL && newline[1] != '\0';
}

void cli_diff_hide_from_logs(struct arena *arena, struct json_tree *differences)
{
    JSON_TREE_FOREACH (differences, one) {
        cli_hide_from_logs(arena, json_tree_text(one, "path"), json_tree_find(one, "before"));
        cli_hide_from_logs(arena, json_tree_text(one, "path"), json_tree_find(one, "after"));
    }
}

void cli_diff_put(const struct json_tree *differences, bool has_colours, struct buf *out)
{
    JSON_TREE_FOREACH (differences, one) {
        const struct printer p = {out, has_colours, json_tree_text(one, "path")};
        const struct json_tree *before = json_tree_get(one, "before");
        const struct json_tree *after = json_tree_get(one, "after");
        if (is_script(before) && is_script(after)) {
            put_scripts(&p, before->text, after->text);
        } else if (is_empty(before) && is_script(after)) {
            put_scripts(&p, "", after->text);
        } else {
            put_side(&p, '-', before);
            put_side(&p, '+', after);
        }
    }
}
