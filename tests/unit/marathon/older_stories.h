// SPDX-License-Identifier: Apache-2.0
//
// What the tests of an older state share. Most stories run twice: with a backup, which says what it
// is, and with a plain copy.

#pragma once

#include <string.h>

#include "base/text.h"
#include "copies.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define ARRAY "{'array':'0-3','maxRunning':1,'run':{'cmd':'x','cpus':0.1}}"

#define WITH(kind, test) {#test " (" #kind ")", test, NULL, NULL, (void *)(uintptr_t)&(kind)}
#define WITH_BOTH(test) WITH(backup, test), WITH(plain_copy, test)

static const bool backup = true, plain_copy = false;

static inline struct world *begin(struct story *s, void **state, size_t agents)
{
    return story_begin(s, *(const bool *)*state, agents);
}

// JSON is written with single quotes here.
static inline void ask(struct story *s, const char *method, const char *path, const char *body,
                       int status)
{
    char *text = arena_strdup(s->w.arena, body);
    for (char *at = text; at != NULL && *at != '\0'; at++)
        *at = *at == '\'' ? '"' : *at;
    if (world_ask(&s->w, method, path, text) != status)
        fail_msg("%s %s: %d %s", method, path, s->w.answer.status, s->w.answer.body.data);
}

static inline void change(struct story *s, const char *method, const char *path, const char *body,
                          int status)
{
    ask(s, method, path, body, status);
    story_pass(s, 3);
}

static inline size_t count_killed(const struct world *w)
{
    size_t count = 0;
    for (size_t at = 0; at < w->task_count; at++)
        count += w->tasks[at].is_killed;
    return count;
}

static inline const char *show(struct story *s, const char *path)
{
    world_get(&s->w, path);
    return arena_strdup(s->w.arena, s->w.answer.body.data);
}

static inline bool is_listed(struct story *s, const struct world_task *task)
{
    return strstr(show(s, "/v2/tasks"), task->id) != NULL;
}
