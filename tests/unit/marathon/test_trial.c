// SPDX-License-Identifier: Apache-2.0
//
// A new instance must run for a while before it replaces an old one.

#include <string.h>

#include "world.h"

#define STRATEGY(members) ",\"upgradeStrategy\":{" members "}"

static void begin_update(struct world *w, const char *more)
{
    struct marathon_options usual = {0};
    marathon_options_init(&usual);
    world_open(w, 3);
    w->options.trial_ns = usual.trial_ns;
    world_crash(w);
    const char *app = arena_printf(w->arena, "{\"cmd\":\"good\",\"cpus\":0.1%s}", more);
    assert_int_equal(world_ask(w, "PUT", "/v2/apps/web", app), 201);
    world_pass(w, 2);
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
    assert_int_equal(world_ask(w, "PUT", "/v2/apps/web", "{\"cmd\":\"new\"}"), 200);
}

// Each new task crashes within a second. Returns how many good ones are left after a minute.
static size_t survive(const char *more)
{
    struct world w;
    size_t good = 0;
    begin_update(&w, more);
    for (int second = 0; second < 60; second++) {
        world_pass(&w, 1);
        good = 0;
        for (struct world_task *task = w.tasks; task < w.tasks + w.task_count; task++) {
            bool is_good = strcmp(task->info->command->value, "good") == 0;
            good += is_good && !task->is_killed;
            if (!is_good && !task->is_over)
                world_end_task(&w, task, MESOS__V1__TASK_STATE__TASK_FAILED);
        }
    }
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 1);
    world_close(&w);
    return good;
}

static void test_a_release_that_crashes_is_not_deployed(void **state)
{
    (void)state;
    assert_int_equal(survive(",\"instances\":2"), 2);
    assert_int_equal(survive(",\"instances\":4" STRATEGY("\"minimumHealthCapacity\":0.5")), 2);
    assert_int_equal(survive(",\"scheduler\":\"daemon\""), 2);
    assert_int_equal(survive(",\"instances\":2,\"healthChecks\":[{\"delaySeconds\":0}]"), 2);
}

static void test_a_stopped_update_keeps_the_proven_instances(void **state)
{
    (void)state;
    struct world w;
    begin_update(&w, ",\"instances\":3,\"killSelection\":\"OLDEST_FIRST\"");
    const char *path = arena_printf(w.arena, "/v2/deployments/%s?force=true",
                                    json_tree_text(w.json, "deploymentId"));
    world_pass(&w, 1);
    assert_int_equal(w.task_count, 6);
    assert_int_equal(world_ask(&w, "DELETE", path, NULL), 202);
    world_pass(&w, 5);
    for (size_t at = 0; at < w.task_count; at++)
        assert_int_equal(w.tasks[at].is_killed, at >= 3);
    world_close(&w);
}

// The master cannot tell of the crash before the trial is over.
static void test_a_trial_does_not_end_unobserved(void **state)
{
    (void)state;
    struct world w;
    begin_update(&w, "");
    world_pass(&w, 1);
    assert_int_equal(w.task_count, 2);
    w.tasks[1].state = MESOS__V1__TASK_STATE__TASK_FAILED;
    w.tasks[1].is_over = true;
    w.now.mono += 10 * NS_PER_S;
    w.now.wall += 10 * NS_PER_S;
    world_crash(&w);
    world_pass(&w, 1);
    assert_false(w.tasks[0].is_killed);
    world_pass(&w, 20);
    assert_int_equal(w.task_count, 3);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    world_close(&w);
}

static unsigned count_seconds(const char *more)
{
    struct world w;
    unsigned turns = 0;
    begin_update(&w, more);
    for (; world_get(&w, "/v2/deployments")->count > 0; turns++) {
        assert_true(turns < 600);
        world_turn(&w, 1);
        if (turns == 10)
            world_crash(&w);
    }
    assert_string_equal(world_task(&w, "/web", 0)->info->command->value, "new");
    world_close(&w);
    return turns / 10;
}

static void test_the_app_sets_the_time(void **state)
{
    (void)state;
    assert_int_equal(count_seconds(""), 3);
    assert_int_equal(count_seconds(STRATEGY("\"minReadySeconds\":0")), 0);
    assert_int_equal(count_seconds(STRATEGY("\"minReadySeconds\":20")), 20);
    assert_int_equal(count_seconds(STRATEGY("\"timeoutSeconds\":2")), 1);
}

static void test_a_trial_must_end_before_the_time_out(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    const char *app = "{\"cmd\":\"x\"" STRATEGY("\"timeoutSeconds\":9,\"minReadySeconds\":9") "}";
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web", app), 422);
    world_close(&w);
}

static size_t count_versions(struct world *w, const char *query)
{
    const char *path = arena_printf(w->arena, "/v2/apps/web/versions%s", query);
    return json_tree_get(world_get(w, path), "versions")->count;
}

static void test_a_release_that_was_given_up_is_no_version_to_return_to(void **state)
{
    (void)state;
    struct world w;
    begin_update(&w, "");
    world_pass(&w, 1);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web?force=true", "{\"cmd\":\"next\"}"), 200);
    world_pass(&w, 10);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web", "{\"cmd\":\"last\"}"), 200);
    world_pass(&w, 10);
    world_crash(&w);
    assert_int_equal(count_versions(&w, ""), 4);
    const char *given_up =
        arena_strdup(w.arena, json_tree_get(w.json, "versions")->first->next->next->text);
    assert_int_equal(count_versions(&w, "?skipUnfinished=true"), 3);
    assert_null(strstr(w.answer.body.data, given_up));
    world_close(&w);
}

static void test_the_next_release_ends_instances_on_trial_before_good_ones(void **state)
{
    (void)state;
    struct world w;
    begin_update(&w, ",\"instances\":2,\"killSelection\":\"OLDEST_FIRST\"");
    world_pass(&w, 1);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web?force=true", "{\"cmd\":\"next\"}"), 200);
    world_pass(&w, 1);
    assert_false(w.tasks[0].is_killed || w.tasks[1].is_killed);
    assert_true(w.tasks[2].is_killed && w.tasks[3].is_killed);
    world_close(&w);
}

static void test_an_old_instance_stays_while_the_new_one_is_cut_off(void **state)
{
    (void)state;
    struct world w;
    begin_update(&w, ",\"constraints\":[[\"hostname\",\"UNIQUE\"]]");
    w.lists_agents = true;
    world_pass(&w, 1);
    world_crash(&w);
    world_pass(&w, 1);
    w.agents[w.tasks[1].agent].is_inactive = true;
    world_pass(&w, 20);
    assert_false(w.tasks[0].is_killed);
    w.agents[w.tasks[1].agent].is_inactive = false;
    world_pass(&w, 5);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    world_close(&w);
}

// Each task fails, unless it is a good one.
static void crash_releases(struct world *w, int seconds)
{
    for (int turn = 0; turn < seconds * 10; turn++) {
        world_turn(w, 1);
        for (struct world_task *task = w->tasks; task < w->tasks + w->task_count; task++)
            if (!task->is_over && strcmp(task->info->command->value, "good") != 0)
                world_end_task(w, task, MESOS__V1__TASK_STATE__TASK_FAILED);
    }
}

static void expect_first_task_alone(struct world *w)
{
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
    assert_string_equal(json_tree_text(json_tree_get(world_get(w, "/v2/apps/web"), "app"), "cmd"),
                        "good");
    assert_false(w->tasks[0].is_killed);
    assert_int_equal(world_count(w, "/web"), 1);
}

static void test_a_return_to_a_release_that_was_given_up_does_not_clear_it(void **state)
{
    (void)state;
    struct world w;
    begin_update(&w, "");
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web?force=true", "{\"cmd\":\"next\"}"), 200);
    const char *path =
        arena_printf(w.arena, "/v2/deployments/%s", json_tree_text(w.json, "deploymentId"));
    assert_int_equal(world_ask(&w, "DELETE", path, NULL), 200);
    crash_releases(&w, 2);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web?force=true", "{\"cmd\":\"good\"}"), 200);
    world_pass(&w, 10);
    assert_int_equal(count_versions(&w, "?skipUnfinished=true"), 2);
    world_close(&w);
}

static void test_a_time_out_passes_over_releases_that_were_given_up(void **state)
{
    (void)state;
    struct world w;
    begin_update(&w, STRATEGY("\"timeoutSeconds\":6"));
    crash_releases(&w, 1);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web?force=true", "{\"cmd\":\"next\"}"), 200);
    crash_releases(&w, 20);
    expect_first_task_alone(&w);
    world_close(&w);
}

static void test_a_return_keeps_the_instances_that_have_its_definition(void **state)
{
    (void)state;
    struct world w;
    begin_update(&w, "");
    crash_releases(&w, 2);
    assert_int_equal(count_versions(&w, ""), 2);
    const char *body = arena_printf(w.arena, "{\"version\":\"%s\"}",
                                    json_tree_get(w.json, "versions")->first->next->text);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web?force=true", body), 200);
    world_pass(&w, 10);
    expect_first_task_alone(&w);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_old_instance_stays_while_the_new_one_is_cut_off),
        cmocka_unit_test(test_a_return_to_a_release_that_was_given_up_does_not_clear_it),
        cmocka_unit_test(test_a_time_out_passes_over_releases_that_were_given_up),
        cmocka_unit_test(test_a_return_keeps_the_instances_that_have_its_definition),
        cmocka_unit_test(test_the_next_release_ends_instances_on_trial_before_good_ones),
        cmocka_unit_test(test_a_release_that_was_given_up_is_no_version_to_return_to),
        cmocka_unit_test(test_a_release_that_crashes_is_not_deployed),
        cmocka_unit_test(test_a_stopped_update_keeps_the_proven_instances),
        cmocka_unit_test(test_a_trial_does_not_end_unobserved),
        cmocka_unit_test(test_the_app_sets_the_time),
        cmocka_unit_test(test_a_trial_must_end_before_the_time_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
