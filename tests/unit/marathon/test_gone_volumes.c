// SPDX-License-Identifier: Apache-2.0
//
// An app's own volume on an agent that is marked as gone, before a restore or after it.

#include <string.h>

#include "volume_stories.h"

static void mark_gone(struct story *s, struct world_task *task)
{
    s->w.agents[task->agent].is_gone = true;
    if (!task->is_over)
        world_end_task(&s->w, task, TASK(GONE_BY_OPERATOR));
}

// A restore of the cluster marks the agents of the former masters as gone.
static void test_an_app_waits_for_the_volume_of_a_former_master(void **state)
{
    (void)state;
    for (int was_stopped = 0; was_stopped < 2; was_stopped++) {
        struct story s;
        struct world *w = story_begin(&s, true, 2);
        change(&s, "POST", "/v2/apps", DB, 201);
        const char *volume = live_volume(w);
        if (was_stopped)
            change(&s, "PUT", "/v2/apps/db", "{'instances':0}", 200);
        story_save(&s);
        world_lose_agent(w, w->tasks[0].agent);
        mark_gone(&s, &w->tasks[0]);
        story_restore(&s);
        if (was_stopped)
            change(&s, "PUT", "/v2/apps/db", "{'instances':1}", 200);
        story_pass(&s, 100);
        story_restart(&s);
        story_pass(&s, 1000);
        assert_int_equal(world_count(w, "/db"), 0);
        const char *troubles = show_troubles(w);
        assert_non_null(strstr(troubles, "app_volume_gone"));
        assert_non_null(strstr(troubles, volume));
        change(&s, "DELETE", arena_printf(w->arena, "/v2/volumes/%s", volume), NULL, 204);
        assert_string_not_equal(live_volume(w), volume);
        assert_null(strstr(show_troubles(w), "/db"));
        story_end(&s);
    }
}

static void test_an_agent_that_is_marked_gone_after_a_restore_frees_its_app(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 2);
    change(&s, "POST", "/v2/apps", DB, 201);
    const char *volume = live_volume(w);
    story_save(&s);
    world_lose_agent(w, w->tasks[0].agent);
    story_restore(&s);
    story_pass(&s, 40);
    mark_gone(&s, &w->tasks[0]);
    story_pass(&s, 40);
    assert_string_not_equal(live_volume(w), volume);
    story_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_app_waits_for_the_volume_of_a_former_master),
        cmocka_unit_test(test_an_agent_that_is_marked_gone_after_a_restore_frees_its_app),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
