// SPDX-License-Identifier: Apache-2.0

#include "wire/problems.h"

#include <stdarg.h>
#include <string.h>

#include "base/buf.h"
#include "base/text.h"

#define MEANT_HINT " (did you mean '%s'?)"

enum { PROBLEM_COUNT_MAX = 100, UNKNOWN_COUNT_MAX = 20 }; // further ones are dropped
enum { UNKNOWN_SIZE_MAX = 150 };                          // of a path

static void put_place(const struct place *root, const struct place *at, struct buf *out)
{
    if (at == root || at == NULL || (at->parent == NULL && at->name == NULL))
        return;
    put_place(root, at->parent, out);
    if (at->name != NULL)
        buf_printf(out, "/%s", at->name);
    else
        buf_printf(out, "(%zu)", at->index);
}

static struct json_tree *copy_text(struct problems *p, const struct buf *text)
{
    return json_tree_new(p->arena, JSON_TREE_TEXT, arena_strdup(p->arena, text->data));
}

static void add(struct problems *p, const struct place *at, const char *format, va_list args)
{
    AUTO_BUF struct buf path = BUF_INIT, text = BUF_INIT;
    p->count++;
    if (p->details == NULL)
        p->details = json_tree_new(p->arena, JSON_TREE_ARRAY, NULL);
    if (p->details->count >= PROBLEM_COUNT_MAX)
        return;
    put_place(NULL, at, &path);
    if (path.size == 0)
        buf_putc(&path, '/');
    buf_vprintf(&text, format, args);
    struct json_tree *detail = p->details->last;
    if (detail == NULL || strcmp(json_tree_text(detail, "path"), path.data) != 0) {
        detail = json_tree_new(p->arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(detail, "path", copy_text(p, &path));
        json_tree_set(detail, "errors", json_tree_new(p->arena, JSON_TREE_ARRAY, NULL));
        json_tree_add(p->details, detail);
    }
    json_tree_add(json_tree_find(detail, "errors"), copy_text(p, &text));
}

void problem_add(struct problems *p, const struct place *at, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    add(p, at, format, args);
    va_end(args);
}

void problem_add_member(struct problems *p, const struct place *at, const char *member,
                        const char *format, ...)
{
    struct place place = {.parent = at, .name = member};
    va_list args;
    va_start(args, format);
    add(p, &place, format, args);
    va_end(args);
}

void problem_add_type(struct problems *p, const struct place *at, const char *expected)
{
    p->is_of_type = true;
    problem_add(p, at, "error.expected.%s", expected);
}

bool problem_expect(struct problems *p, const struct place *at, const struct json_tree *value,
                    enum json_tree_type type)
{
    static const char *const names[] = {"jsnull",   "jsboolean", "jsnumber",
                                        "jsstring", "jsarray",   "jsobject"};
    if (value->type != type)
        problem_add_type(p, at, names[type]);
    return value->type == type;
}

void problem_add_missing(struct problems *p, const struct place *at)
{
    p->is_of_type = true;
    problem_add(p, at, "error.path.missing");
}

bool problem_takes_unknown(const struct problems *p)
{
    return p->unknown == NULL || p->unknown->count < UNKNOWN_COUNT_MAX;
}

void problem_add_unknown(struct problems *p, const struct place *root, const struct place *at,
                         const char *meant)
{
    AUTO_BUF struct buf path = BUF_INIT, text = BUF_INIT;
    put_place(root, at, &path);
    for (size_t i = 0; i < path.size && i < UNKNOWN_SIZE_MAX; i++) {
        char c = path.data[i];
        buf_putc(&text, c >= ' ' && c <= '~' && c != '"' && c != '\\' ? c : '?');
    }
    if (meant != NULL)
        buf_printf(&text, MEANT_HINT, meant);
    if (p->unknown == NULL)
        p->unknown = json_tree_new(p->arena, JSON_TREE_ARRAY, NULL);
    json_tree_add(p->unknown, copy_text(p, &text));
}

bool problem_unknown_means(const struct json_tree *entry, const char *meant)
{
    AUTO_BUF struct buf hint = BUF_INIT;
    buf_printf(&hint, MEANT_HINT, meant);
    return text_ends_with(entry->text, hint.data);
}
