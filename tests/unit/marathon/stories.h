// SPDX-License-Identifier: Apache-2.0
//
// What the tests of runs and of jobs share. They write JSON with single quotes, which need no
// backslashes. A test in TWICE runs a second time with `restarts`.

#pragma once

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "marathon/definition/doc.h"
#include "world.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define REASON(NAME) MESOS__V1__TASK_STATUS__REASON__REASON_##NAME
#define FORMAT(w, ...) arena_printf((w)->arena, __VA_ARGS__)

#define TWICE(test)                                                                                \
    cmocka_unit_test(test),                                                                        \
    {                                                                                              \
        #test " with restarts", test, NULL, NULL, &restarts                                        \
    }

static bool restarts; // the core restarts from its store after every turn

// Agents have 4 cpus each.
static inline void open_world(struct world *w, size_t agents, void **state)
{
    restarts = *state != NULL;
    world_open(w, agents);
    w->is_exact = true;
}

static inline void allow_gpus(struct world *w)
{
    w->options.has_gpus = true;
    world_crash(w);
}

static inline const char *requote(struct world *w, const char *text)
{
    char *json = arena_strdup(w->arena, text);
    for (char *at = json; (at = strchr(at, '\'')) != NULL; at++)
        *at = '"';
    return json;
}

static inline int post(struct world *w, const char *path, const char *body)
{
    return world_ask(w, "POST", path, requote(w, body));
}

// The answer must have that status, and contain the words.
static inline void expect_answer(struct world *w, const char *method, const char *path,
                                 const char *body, int status, const char *words)
{
    world_ask(w, method, path, requote(w, body));
    const char *text = w->answer.body.size > 0 ? w->answer.body.data : "";
    if (w->answer.status != status || strstr(text, words) == NULL)
        fail_msg("%s %s %.300s: %d %.500s", method, path, body, w->answer.status, text);
}

// Objects may have more members than `part`. A null in `part` also stands for a missing member.
static inline bool contains(const struct json_tree *whole, const struct json_tree *part)
{
    if (whole->type != part->type)
        return false;
    if (part->type == JSON_TREE_OBJECT) {
        JSON_TREE_FOREACH (part, one)
            if (!contains(json_tree_get(whole, one->key), one))
                return false;
        return true;
    }
    if (part->type == JSON_TREE_NUMBER)
        return strtod(whole->text, NULL) == strtod(part->text, NULL);
    if (part->type != JSON_TREE_ARRAY)
        return json_tree_is_equal(whole, part);
    const struct json_tree *x = whole->first, *y = part->first;
    for (; x != NULL && y != NULL && contains(x, y); x = x->next)
        y = y->next;
    return x == NULL && y == NULL;
}

static inline void expect_json(struct world *w, const struct json_tree *whole, const char *part)
{
    if (!contains(whole, doc_parse(w->arena, requote(w, part))))
        fail_msg("%s is not in %.3000s", part, w->answer.body.data);
}

static inline void expect_at(struct world *w, const char *path, const char *part)
{
    expect_json(w, world_get(w, path), part);
}

// Returns `count` copies of the text, with `joint` between them.
static inline const char *repeat(struct world *w, const char *text, size_t count, const char *joint)
{
    AUTO_BUF struct buf all = BUF_INIT;
    for (size_t i = 0; i < count; i++)
        buf_printf(&all, "%s%s", i > 0 ? joint : "", text);
    return arena_strdup(w->arena, all.data);
}

static inline void skip_time(struct world *w, int64_t seconds)
{
    w->now.wall += seconds * NS_PER_S;
    w->now.mono += seconds * NS_PER_S;
    world_turn(w, 3);
}
