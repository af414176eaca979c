// SPDX-License-Identifier: Apache-2.0
//
// A world whose service is inspected for troubles after each second.

#pragma once

#include "marathon/agents/node_list.h"
#include "marathon/inspection.h"
#include "member_stories.h"

#define HEALTH(failures)                                                                           \
    ",'portDefinitions':[{}],'healthChecks':[{'path':'/up','intervalSeconds':1,"                   \
    "'delaySeconds':0,'gracePeriodSeconds':2,'maxConsecutiveFailures':" #failures "}]"

static struct inspection *inspection;
static size_t slice_count;     // of the last inspection
static unsigned crash_after_s; // a task with the command "crash" lives so long
static bool is_slow;           // a new task is unhealthy for its first 90 s
static bool must_be_quiet;     // after each second
static unsigned ages[WORLD_TASKS_MAX];

static inline void begin(struct world *w, size_t agents, void **state)
{
    open_world(w, agents, state);
    inspection = inspection_new(w->core);
    crash_after_s = 0;
    must_be_quiet = is_slow = false;
    memset(ages, 0, sizeof(ages));
}

static inline void finish(struct world *w)
{
    inspection = inspection_free(inspection);
    world_close(w);
}

static inline void restart(struct world *w)
{
    world_turn(w, 1);
    inspection_free(inspection);
    world_crash(w);
    inspection = inspection_new(w->core);
}

static inline const struct json_tree *list_for(struct world *w,
                                               const struct marathon_request *asker)
{
    AUTO_BUF struct buf text = BUF_INIT;
    inspection_begin(inspection);
    for (slice_count = 1; !inspection_go_on(inspection, w->now);)
        slice_count++;
    inspection_put_json(inspection, asker, 0, &text);
    return doc_parse(w->arena, arena_strdup(w->arena, text.data));
}

static inline const struct json_tree *list(struct world *w)
{
    return list_for(w, &(struct marathon_request){0});
}

// "KIND SUBJECT" of each, with commas between them.
static inline const char *sum_up(struct world *w, const struct json_tree *all)
{
    const char *text = "";
    for (int is_unknown = 0; is_unknown <= 1; is_unknown++)
        JSON_TREE_FOREACH (json_tree_get(all, is_unknown ? "unknown" : "troubles"), one)
            text = FORMAT(w, "%s%s%s %s", text, text[0] != '\0' ? ", " : "",
                          json_tree_text(one, "kind"), json_tree_text(one, "subject"));
    return text;
}

#define NAMES(w, text) assert_string_equal(sum_up((w), list(w)), (text))
#define SAYS(w, key, text)                                                                         \
    assert_string_equal(json_tree_text(json_tree_get(list(w), "troubles")->first, (key)), (text))

static inline bool is_command(const struct world_task *task, const char *command)
{
    return task->info->command != NULL && text_is_equal(task->info->command->value, command);
}

// There is an inspection in each second, as in the service.
static inline void play(struct world *w, unsigned seconds)
{
    for (; seconds > 0; seconds--) {
        for (int turn = 0; turn < 10; turn++) {
            world_turn(w, 1);
            for (size_t i = 0; is_slow && i < w->task_count; i++) // before its first check
                if (ages[i] == 0 && world_variable(&w->tasks[i], "NEW") != NULL)
                    w->tasks[i].bad_path = "/up";
        }
        for (size_t i = 0; i < w->task_count; i++) {
            struct world_task *task = &w->tasks[i];
            if (task->is_over || task->state != TASK(RUNNING))
                continue;
            if (is_slow && world_variable(task, "NEW") != NULL)
                task->bad_path = ++ages[i] < 90 ? "/up" : NULL;
            if (is_command(task, "sick"))
                task->bad_path = "/up";
            if (is_command(task, "work") && ++ages[i] > 5)
                exit_task(w, task, (int)(i % 2));
            else if (is_command(task, "crash") && ++ages[i] > crash_after_s)
                exit_task(w, task, 3);
            else if (is_command(task, "picky") && task->agent == 0)
                exit_task(w, task, 127);
        }
        const char *names = sum_up(w, list(w));
        if (must_be_quiet)
            assert_string_equal(names, "");
    }
}

static inline void put_app(struct world *w, const char *id, const char *members)
{
    world_ask(w, "PUT", FORMAT(w, "/v2/apps/%s?force=true", id),
              requote(w, FORMAT(w, "{%s}", members)));
    assert_in_range(w->answer.status, 200, 201);
}
