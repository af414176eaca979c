// SPDX-License-Identifier: Apache-2.0

#include "marathon/problems.h"

#include <stdarg.h>

#include "base/buf.h"

enum { PROBLEM_COUNT_MAX = 100 }; // further ones are dropped

static void put_place(const struct place *at, struct buf *out)
{
    if (at == NULL || (at->parent == NULL && at->name == NULL))
        return;
    put_place(at->parent, out);
    if (at->name != NULL)
        buf_printf(out, "/%s", at->name);
    else
        buf_printf(out, "(%zu)", at->index);
}

static void add(struct problems *p, const struct place *at, const char *format, va_list args)
{
    AUTO_BUF struct buf path = BUF_INIT, text = BUF_INIT;
    put_place(at, &path);
    if (path.size == 0)
        buf_putc(&path, '/');
    buf_vprintf(&text, format, args);
    if (p->details == NULL)
        p->details = doc_list(p->arena);
    if (p->details->count >= PROBLEM_COUNT_MAX)
        return;
    struct json_tree *detail = p->details->last;
    if (detail == NULL || !doc_is(detail, "path", path.data)) {
        detail = doc_object(p->arena);
        doc_set_text(p->arena, detail, "path", arena_strdup(p->arena, path.data));
        json_tree_set(detail, "errors", doc_list(p->arena));
        json_tree_add(p->details, detail);
    }
    json_tree_add(json_tree_find(detail, "errors"),
                  doc_text(p->arena, arena_strdup(p->arena, text.data)));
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
