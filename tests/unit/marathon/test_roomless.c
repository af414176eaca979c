// SPDX-License-Identifier: Apache-2.0
//
// Changes of an autoscaled app whose load asks for more instances than there is room for.

#include "stories.h"

#define STRATEGY(low, over, more)                                                                  \
    "{'minimumHealthCapacity':" #low ",'maximumOverCapacity':" #over more "}"
#define GAPS STRATEGY(0.5, 0, "")

// The load asks for six instances, and each agent has room for one.
static void open_work(struct world *w, size_t agents, int least, const char *strategy)
{
    world_open(w, agents);
    w->lists_agents = true;
    w->options.trial_ns = NS_PER_S;
    world_crash(w);
    w->probe_status = 200;
    w->probe_body = "6";
    post(w, "/v2/apps", "{'id':'/gauge','cmd':'x','cpus':0.1}");
    const char *app = FORMAT(w,
                             "{'id':'/work','cmd':'old','cpus':3,'instances':0,"
                             "'upgradeStrategy':%s,'autoscale':{'app':'gauge','intervalSeconds':1,"
                             "'minInstances':%d,'maxInstances':6}}",
                             strategy, least);
    assert_int_equal(post(w, "/v2/apps", app), 201);
    world_pass(w, 10);
    assert_int_equal(world_count(w, "/work"), agents);
}

static size_t count(struct world *w, const char *command)
{
    size_t found = 0;
    for (size_t at = 0; at < world_count(w, "/work"); at++) {
        const struct world_task *task = world_task(w, "/work", at);
        found += !task->is_killed && strcmp(task->info->command->value, command) == 0;
    }
    return found;
}

// Returns the fewest instances that served meanwhile.
static size_t change(struct world *w, const char *query, const char *body)
{
    size_t least = SIZE_MAX;
    expect_answer(w, "PUT", FORMAT(w, "/v2/apps/work%s", query), body, 200, "");
    for (unsigned turn = 1; turn <= 900; turn++) {
        world_turn(w, 1);
        if (turn == 70)
            world_crash(w);
        size_t serving = count(w, "old") + count(w, "new");
        least = serving < least ? serving : least;
    }
    return least;
}

static bool is_done(struct world *w)
{
    return world_get(w, "/v2/deployments")->count == 0;
}

static void test_an_update_replaces_those_that_run(void **state)
{
    (void)state;
    for (size_t agents = 1; agents <= 5; agents++) {
        struct world w;
        open_work(&w, agents, agents % 2, GAPS);
        assert_in_range(change(&w, "", "{'cmd':'new'}"), agents == 1 ? 0 : (agents + 1) / 2,
                        agents - 1);
        assert_true(is_done(&w));
        assert_int_equal(count(&w, "new"), agents);
        world_add_agent(&w); // the others still wait
        world_pass(&w, 3);
        assert_int_equal(count(&w, "new"), agents + 1);
        world_close(&w);
    }
}

static void test_others_take_the_room(void **state)
{
    (void)state;
    struct world w;
    open_work(&w, 2, 0, GAPS);
    w.ends_slowly = true;
    change(&w, "", "{'cmd':'new'}");
    for (size_t at = 0; at < w.task_count; at++) {
        if (!w.tasks[at].is_killed)
            continue;
        world_end_task(&w, &w.tasks[at], TASK(KILLED));
        world_use(&w, w.tasks[at].agent, "cpus:3", false);
    }
    w.ends_slowly = false;
    world_pass(&w, 30);
    assert_true(is_done(&w));
    assert_int_equal(count(&w, "new"), 1);
    world_close(&w);
}

static void test_one_free_place_is_enough_if_all_must_stay(void **state)
{
    (void)state;
    struct world w;
    open_work(&w, 3, 1, STRATEGY(1, 1, ""));
    assert_int_equal(change(&w, "", "{'cmd':'new'}"), 3);
    assert_int_equal(count(&w, "old"), 3);
    world_add_agent(&w);
    assert_int_equal(change(&w, "", "{'cmd':'new'}"), 3);
    assert_true(is_done(&w));
    assert_int_equal(count(&w, "new"), 4);
    world_close(&w);
}

static void test_a_canary(void **state)
{
    (void)state;
    struct world w;
    open_work(&w, 3, 0, STRATEGY(0.5, 0, ",'steps':[{'instances':1}]"));
    assert_int_equal(change(&w, "", "{'cmd':'new'}"), 2);
    assert_int_equal(count(&w, "new"), 1);
    const char *id = json_tree_text(world_get(&w, "/v2/deployments")->first, "id");
    assert_int_equal(post(&w, FORMAT(&w, "/v2/deployments/%s/continue", id), ""), 200);
    world_pass(&w, 60);
    assert_true(is_done(&w));
    assert_int_equal(count(&w, "new"), 3);
    world_close(&w);
}

static void test_a_change_without_a_restart(void **state)
{
    (void)state;
    struct world w;
    open_work(&w, 2, 0, GAPS);
    assert_int_equal(change(&w, "?restart=false", "{'labels':{'a':'b'}}"), 2);
    assert_true(is_done(&w));
    world_close(&w);
}

static void test_a_number_that_a_user_gave_is_waited_for(void **state)
{
    (void)state;
    struct world w;
    open_work(&w, 2, 3, GAPS);
    change(&w, "", "{'cmd':'new'}");
    assert_false(is_done(&w));
    world_close(&w);
    open_work(&w, 2, 0, GAPS);
    change(&w, "", "{'instances':3}");
    assert_false(is_done(&w));
    world_close(&w);
}

static void test_no_instance_ends_for_a_definition_that_may_fit_nowhere(void **state)
{
    (void)state;
    static const char *const changes[] = {"{'cpus':64}", "{'constraints':[['rack','IS','none']]}",
                                          "{'requirePorts':true,'portDefinitions':[{'port':80}]}"};
    for (size_t at = 0; at < ARRAY_COUNT(changes); at++) {
        struct world w;
        open_work(&w, 2, 0, GAPS);
        assert_int_equal(change(&w, "", changes[at]), 2);
        assert_false(is_done(&w));
        world_close(&w);
    }
}

static void test_a_release_that_crashes_does_not_finish(void **state)
{
    (void)state;
    struct world w;
    open_work(&w, 2, 0, GAPS);
    expect_answer(&w, "PUT", "/v2/apps/work", "{'cmd':'new','backoffFactor':2}", 200, "");
    for (unsigned turn = 0; turn < 600; turn++) {
        world_turn(&w, 3);
        for (size_t at = 0; at < w.task_count; at++)
            if (!w.tasks[at].is_over && strcmp(w.tasks[at].info->command->value, "new") == 0)
                world_end_task(&w, &w.tasks[at], TASK(FAILED));
    }
    assert_false(is_done(&w));
    assert_int_equal(count(&w, "old"), 1);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_update_replaces_those_that_run),
        cmocka_unit_test(test_others_take_the_room),
        cmocka_unit_test(test_one_free_place_is_enough_if_all_must_stay),
        cmocka_unit_test(test_a_canary),
        cmocka_unit_test(test_a_change_without_a_restart),
        cmocka_unit_test(test_a_number_that_a_user_gave_is_waited_for),
        cmocka_unit_test(test_no_instance_ends_for_a_definition_that_may_fit_nowhere),
        cmocka_unit_test(test_a_release_that_crashes_does_not_finish),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
