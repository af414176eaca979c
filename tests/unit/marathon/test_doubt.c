// SPDX-License-Identifier: Apache-2.0
//
// All health checks fail at once, or a task fails them within its grace period.

#include "stories.h"

static void create(struct world *w, const char *id, int instances)
{
    const char *app =
        FORMAT(w,
               "{'id':'%s','cmd':'x','cpus':0.1,'instances':%d,'healthChecks':[{"
               "'protocol':'HTTP','path':'/up','intervalSeconds':2,'timeoutSeconds':1,"
               "'delaySeconds':0,'gracePeriodSeconds':30}]}",
               id, instances);
    assert_int_equal(post(w, "/v2/apps", app), 201);
    world_pass(w, 5);
}

// Counts the first tasks that were not killed.
static size_t count_kept(const struct world *w, size_t first)
{
    size_t kept = 0;
    for (size_t at = 0; at < first; at++)
        kept += !w->tasks[at].is_killed;
    return kept;
}

static bool is_warned(struct world *w, const char *words)
{
    world_get(w, "/v2/apps/web");
    return w->answer.warning != NULL && strstr(w->answer.body.data, words) != NULL;
}

static void test_a_service_that_is_cut_off_kills_one_in_five_minutes(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    create(&w, "/web", 5);
    w.is_cut_off = true;
    world_pass(&w, 200);
    assert_int_equal(count_kept(&w, 5), 4);
    assert_true(is_warned(&w, "spares 4 of its instances"));
    world_pass(&w, 200);
    assert_int_equal(count_kept(&w, 5), 3);
    w.is_cut_off = false;
    world_pass(&w, 60);
    assert_int_equal(count_kept(&w, 5), 3);
    assert_false(is_warned(&w, "spares"));
    world_close(&w);
}

static void test_a_new_leader_that_is_cut_off_doubts_too(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    create(&w, "/web", 5);
    w.is_cut_off = true;
    world_crash(&w);
    world_pass(&w, 200);
    assert_int_equal(count_kept(&w, 5), 4);
    world_close(&w);
}

static void test_a_restart_does_not_shorten_the_pause(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    create(&w, "/web", 5);
    w.is_cut_off = true;
    for (int round = 0; round < 4; round++) {
        world_pass(&w, 40);
        world_crash(&w);
    }
    assert_int_equal(count_kept(&w, 5), 4);
    world_pass(&w, 350);
    assert_int_equal(count_kept(&w, 5), 3);
    world_close(&w);
}

static void test_sole_instances_of_several_apps(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    create(&w, "/web", 1);
    create(&w, "/db", 1);
    create(&w, "/cache", 1);
    w.is_cut_off = true;
    world_pass(&w, 50);
    assert_int_equal(count_kept(&w, 3), 3);
    world_pass(&w, 150);
    assert_int_equal(count_kept(&w, 3), 2);
    world_close(&w);
}

static void test_all_are_replaced_once_a_successor_passes(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    create(&w, "/web", 5);
    for (size_t at = 0; at < 5; at++)
        w.tasks[at].bad_path = "/up";
    world_pass(&w, 20);
    assert_int_equal(count_kept(&w, 5), 0);
    expect_at(&w, "/v2/apps/web", "{'app':{'tasksHealthy':5}}");
    world_close(&w);
}

// The new instances do not start, as in a release that hangs.
static void begin_update(struct world *w, void **state)
{
    open_world(w, 2, state);
    create(w, "/web", 5);
    w->holds_tasks = true;
    assert_int_equal(world_ask(w, "PUT", "/v2/apps/web", "{\"cmd\":\"new\"}"), 200);
    world_pass(w, 5);
}

static void test_an_update_does_not_end_instances_for_one_failed_check(void **state)
{
    struct world w;
    begin_update(&w, state);
    w.is_cut_off = true;
    world_pass(&w, 3);
    assert_int_equal(count_kept(&w, 5), 5);
    world_pass(&w, 100);
    assert_int_equal(count_kept(&w, 5), 4);
    w.is_cut_off = w.holds_tasks = false;
    world_pass(&w, 60);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    world_close(&w);
}

static void test_an_update_ends_the_instances_that_failed_before_it(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    create(&w, "/web", 5);
    w.is_cut_off = true;
    world_pass(&w, 20);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web", "{\"cmd\":\"mended\"}"), 200);
    world_pass(&w, 1);
    assert_int_equal(count_kept(&w, 5), 0);
    world_close(&w);
}

static void test_a_failure_within_the_grace_period_is_shown(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.holds_tasks = true;
    create(&w, "/web", 1);
    w.tasks[0].bad_path = "/up";
    w.holds_tasks = false;
    world_pass(&w, 10);
    assert_true(is_warned(&w, "within the grace period; on a0: The answer had the status 500"));
    expect_json(&w, w.json, "{'app':{'tasksUnhealthy':0,'tasks':[{'healthCheckResults':[]}]}}");
    w.tasks[0].bad_path = NULL;
    world_pass(&w, 3);
    assert_false(is_warned(&w, "grace period"));
    assert_null(strstr(w.answer.body.data, "status 500"));
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_service_that_is_cut_off_kills_one_in_five_minutes),
        cmocka_unit_test(test_a_new_leader_that_is_cut_off_doubts_too),
        cmocka_unit_test(test_a_restart_does_not_shorten_the_pause),
        cmocka_unit_test(test_sole_instances_of_several_apps),
        cmocka_unit_test(test_all_are_replaced_once_a_successor_passes),
        cmocka_unit_test(test_an_update_does_not_end_instances_for_one_failed_check),
        cmocka_unit_test(test_an_update_ends_the_instances_that_failed_before_it),
        cmocka_unit_test(test_a_failure_within_the_grace_period_is_shown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
