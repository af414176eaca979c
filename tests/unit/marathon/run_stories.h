// SPDX-License-Identifier: Apache-2.0
//
// What the tests of submitted runs share.

#pragma once

#include "base/words.h"
#include "stories.h"

// A new leader does not know the nodes yet, so its forecast may differ.
static inline void drop_forecast(struct json_tree *element)
{
    json_tree_remove(element, "place");
    json_tree_remove(element, "expectedStart");
    if (words_have("Resources Priority NeverFits Maintenance", json_tree_text(element, "reason")))
        json_tree_remove(element, "reason");
}

static inline const char *show_all(struct world *w)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer writer;
    JSON_TREE_FOREACH (json_tree_get(world_get(w, "/v1/runs?embed=elements"), "runs"), run) {
        // The start of a former attempt is not stored, though it may be that of the run.
        bool was_repeated = false;
        JSON_TREE_FOREACH (json_tree_get(run, "elements"), one) {
            was_repeated = was_repeated || json_tree_integer(one, "attempt") > 0;
            drop_forecast((struct json_tree *)one);
        }
        if (was_repeated && json_tree_integer(run, "count") > 1)
            json_tree_remove((struct json_tree *)run, "started");
    }
    json_begin(&writer, &text);
    json_tree_put(&writer, w->json);
    return arena_strdup(w->arena, text.data);
}

static inline void turn(struct world *w, unsigned count)
{
    for (; count > 0; count--) {
        world_turn(w, 1);
        if (!restarts)
            continue;
        const char *before = show_all(w);
        world_crash(w);
        assert_string_equal(show_all(w), before);
    }
}

// `run` and `more` are further members, each with a comma in front.
static inline unsigned submit(struct world *w, const char *run, const char *more)
{
    const char *body = arena_printf(w->arena, "{'run':{'cmd':'work'%s}%s}", run, more);
    if (post(w, "/v1/runs", body) != 201)
        fail_msg("%s: %s", body, w->answer.body.data);
    return (unsigned)json_tree_integer(w->json, "number");
}

static inline int64_t act(struct world *w, const char *id, const char *action, const char *body)
{
    assert_int_equal(post(w, arena_printf(w->arena, "/v1/runs/%s/actions/%s", id, action), body),
                     200);
    return json_tree_integer(w->json, "changed");
}

static inline const struct json_tree *elements_of(struct world *w, unsigned number)
{
    return json_tree_get(world_get(w, arena_printf(w->arena, "/v1/runs/%u?embed=elements", number)),
                         "elements");
}

// A letter for each element: its state, or in small letters why it waits.
static inline const char *letters(struct world *w, unsigned number)
{
    static const char *const words[] = {
        "R RUNNING",   "G COMPLETING",  "C COMPLETED",       "F FAILED",
        "X CANCELLED", "T TIMEOUT",     "M OUT_OF_MEMORY",   "N NODE_FAIL",
        "r Resources", "h Held",        "d Dependency",      "n DependencyNeverSatisfied",
        "r Priority",  "r NeverFits",   "m MaxRunning",      "w RetryDelay",
        "b BeginTime", "r NodeResting", "r NodeCannotStart", "r ResourcesHeldByApps"};
    const struct json_tree *elements = elements_of(w, number);
    char *text = arena_calloc(w->arena, elements->count + 1, 1), *at = text;
    JSON_TREE_FOREACH (elements, one) {
        const char *word =
            json_tree_text(one, doc_is(one, "state", "PENDING") ? "reason" : "state");
        for (size_t i = 0; i < ARRAY_COUNT(words); i++)
            *at = strcmp(words[i] + 2, word) == 0 ? words[i][0] : *at;
        at++;
    }
    return text;
}

#define EXPECT(w, number, text) assert_string_equal(letters((w), (number)), (text))

static inline long variable(const struct world_task *task, const char *name)
{
    return strtol(world_variable(task, name), NULL, 10);
}

// The live task of the element with that number.
static inline struct world_task *task_of(struct world *w, unsigned number, unsigned rank)
{
    for (size_t i = 0; i < w->task_count; i++)
        if (!w->tasks[i].is_over && variable(&w->tasks[i], "MESOS_JOB_ELEMENT_ID") == number &&
            variable(&w->tasks[i], "MESOS_JOB_RANK") == rank)
            return &w->tasks[i];
    fail_msg("element %u has no task of rank %u", number, rank);
    return NULL;
}

static inline void exit_task(struct world *w, struct world_task *task, int code)
{
    task->message = arena_printf(w->arena, "Command exited with status %d", code);
    world_end_task(w, task, code == 0 ? TASK(FINISHED) : TASK(FAILED));
}

static inline void end(struct world *w, unsigned number, int code)
{
    exit_task(w, task_of(w, number, 0), code);
    turn(w, 3);
}

// "1:1,2 5:5": the runs of all pages, each with the numbers of its elements.
static inline const char *ask(struct world *w, const char *query)
{
    AUTO_BUF struct buf text = BUF_INIT;
    int64_t from = 0;
    do {
        const struct json_tree *page =
            world_get(w, arena_printf(w->arena, "/v1/runs?%s&from=%lld", query, (long long)from));
        JSON_TREE_FOREACH (json_tree_get(page, "runs"), run) {
            buf_printf(&text, " %s", json_tree_get(run, "number")->text);
            JSON_TREE_FOREACH (json_tree_get(run, "elements"), one)
                buf_printf(&text, "%c%s", one == json_tree_get(run, "elements")->first ? ':' : ',',
                           json_tree_get(one, "number")->text);
        }
        from = json_tree_integer(page, "next");
    } while (from != 0);
    return text.size > 0 ? arena_strdup(w->arena, text.data + 1) : "";
}
