// SPDX-License-Identifier: Apache-2.0
//
// What the tests of the shared queue have in common. Agents have 4 cpus, unless a test says so.

#pragma once

#include "run_stories.h"

enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };

// A limit of 0 stands for none. `more` are further members, each with a comma in front.
static inline unsigned job(struct world *w, const char *user, double cpus, int limit_s,
                           const char *more)
{
    const char *limit = limit_s > 0 ? FORMAT(w, ",'maxCompletionTime':%d", limit_s) : "";
    return submit(w, FORMAT(w, ",'user':'%s','cpus':%g%s", user, cpus, limit), more);
}

static inline void put(struct world *w, const char *path, const char *body)
{
    expect_answer(w, "PUT", FORMAT(w, "/v1/queue/%s", path), body, 200, "");
}

static inline int64_t now_ms(const struct world *w)
{
    return w->now.wall / NS_PER_MS;
}

static inline const char *user_of(const struct world_task *task)
{
    return task->info->command->user;
}

static inline size_t count_of(const struct world *w, const char *user)
{
    size_t count = 0;
    for (size_t i = 0; i < w->task_count; i++)
        count += !w->tasks[i].is_over && strcmp(user_of(&w->tasks[i]), user) == 0;
    return count;
}

// Ends the oldest task of that user, or with NULL of any.
static inline void end_oldest(struct world *w, const char *user)
{
    size_t i = 0;
    while (i < w->task_count &&
           (w->tasks[i].is_over || (user != NULL && strcmp(user_of(&w->tasks[i]), user) != 0)))
        i++;
    assert_true(i < w->task_count);
    exit_task(w, &w->tasks[i], 0);
    world_turn(w, 3);
}

static inline void end_all(struct world *w)
{
    for (size_t i = 0, count = w->task_count; i < count; i++)
        if (!w->tasks[i].is_over)
            exit_task(w, &w->tasks[i], 0);
    world_turn(w, 3);
}

// The first letters of the users of the tasks from that one on.
static inline const char *starts_from(struct world *w, size_t first)
{
    char *text = arena_calloc(w->arena, w->task_count + 1, 1);
    for (size_t i = first; i < w->task_count; i++)
        text[i - first] = user_of(&w->tasks[i])[0];
    return text;
}

static inline const struct json_tree *element(struct world *w, unsigned number)
{
    const char *path = FORMAT(w, "/v1/runs?id=%u&embed=elements&limit=1", number);
    return json_tree_get(json_tree_get(world_get(w, path), "runs")->first, "elements")->first;
}

// Its state, or why it waits.
static inline const char *word_of(struct world *w, unsigned number)
{
    const struct json_tree *one = element(w, number);
    return json_tree_text(one, doc_is(one, "state", "PENDING") ? "reason" : "state");
}

#define IS(w, number, word) assert_string_equal(word_of((w), (number)), (word))
#define PLACE_IS(w, number, place)                                                                 \
    assert_int_equal(json_tree_integer(element((w), (number)), "place"), (place))
// Within two seconds, as each turn of the world takes its time.
#define STARTS_AT(w, number, ms)                                                                   \
    assert_in_range(json_tree_integer(element((w), (number)), "expectedStart"), (ms) - 2000,       \
                    (ms) + 2000)

static inline void keep_arrival_order(struct world *w)
{
    w->options.keeps_arrival_order = true;
    world_crash(w);
}
