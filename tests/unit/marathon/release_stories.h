// SPDX-License-Identifier: Apache-2.0
//
// Commands and checks for the stack /s.

#pragma once

#include "stories.h"

#define SERVICE "'cpus':0.1,'portDefinitions':[],'labels':{'MESOS_STACK':'s'}"

static inline int64_t number_of(const struct world *w)
{
    return json_tree_integer(json_tree_get(w->json, "release"), "number");
}

static inline int64_t order(struct world *w, const char *verb)
{
    expect_answer(w, "POST", FORMAT(w, "/v2/stacks/s/%s", verb), "", 200, "");
    return number_of(w);
}

static inline void expect_history(struct world *w, const char *wanted)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(world_get(w, "/v2/stacks/s"), "releases"), one)
        buf_printf(&text, "%s%s %s", text.size > 0 ? ", " : "", json_tree_text(one, "action"),
                   json_tree_text(one, "state"));
    assert_string_equal(text.data, wanted);
}

static inline void expect_web(struct world *w, size_t count, const char *command)
{
    assert_int_equal(world_count(w, "/s/web"), count);
    for (size_t i = 0; i < count; i++)
        assert_string_equal(world_task(w, "/s/web", i)->info->command->value, command);
}
