// SPDX-License-Identifier: Apache-2.0
//
// Health checks that the service makes itself: when it asks, what counts, and who has to go.

#include <string.h>

#include "world.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME

static const char two_checks[] =
    "{\"id\":\"/web\",\"cmd\":\"serve\",\"cpus\":0.5,\"mem\":64,\"instances\":2,"
    "\"portDefinitions\":[{\"name\":\"a\"},{\"name\":\"b\"}],\"backoffSeconds\":0,"
    "\"healthChecks\":[{\"protocol\":\"HTTP\",\"path\":\"/up\",\"intervalSeconds\":10,"
    "\"delaySeconds\":2,\"gracePeriodSeconds\":20,\"maxConsecutiveFailures\":2},"
    "{\"protocol\":\"TCP\",\"portIndex\":1,\"intervalSeconds\":10,\"delaySeconds\":0}]}";

static const struct json_tree *app_of(struct world *w)
{
    return json_tree_get(world_get(w, "/v2/apps/web"), "app");
}

static void create(struct world *w, const char *definition)
{
    assert_int_equal(world_ask(w, "POST", "/v2/apps", definition), 201);
    world_pass(w, 20);
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
}

static void test_several(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 2);
    create(&w, two_checks);
    // None is left to the executor.
    assert_null(world_task(&w, "/web", 0)->info->health_check);
    const struct json_tree *app = app_of(&w);
    assert_int_equal(json_tree_number(app, "tasksHealthy"), 2);
    assert_int_equal(json_tree_get(json_tree_get(app, "tasks")->first, "healthCheckResults")->count,
                     2);

    // One of the two is enough to be ill; a good answer in time, and nothing happens.
    struct world_task *task = world_task(&w, "/web", 0);
    task->bad_path = "/up";
    world_pass(&w, 12);
    assert_int_equal(json_tree_number(app_of(&w), "tasksUnhealthy"), 1);
    assert_int_equal(json_tree_number(app_of(&w), "tasksHealthy"), 1);
    task->bad_path = NULL;
    world_pass(&w, 30);
    assert_int_equal(json_tree_number(app_of(&w), "tasksHealthy"), 2);
    assert_false(task->is_over);

    // The third failure in a row ends it, and another one starts.
    task->bad_path = "/up";
    world_pass(&w, 15);
    assert_false(task->is_over);
    world_pass(&w, 35);
    assert_true(task->is_over);
    assert_int_equal(world_count(&w, "/web"), 2);
    const struct json_tree *failure = json_tree_get(app_of(&w), "lastTaskFailure");
    assert_string_equal(json_tree_text(failure, "taskId"), task->id);
    assert_non_null(strstr(json_tree_text(failure, "message"), "status 500"));
    world_close(&w);
}

// Failures do not count before an instance was ever healthy, until its grace is over.
static void test_grace(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps",
                  "{\"id\":\"/web\",\"cmd\":\"x\",\"backoffSeconds\":0,\"healthChecks\":[{"
                  "\"protocol\":\"TCP\",\"intervalSeconds\":1,\"delaySeconds\":0,"
                  "\"gracePeriodSeconds\":30,\"maxConsecutiveFailures\":1}]}"),
        201);
    world_turn(&w, 1);
    struct world_task *task = world_task(&w, "/web", 0);
    task->bad_path = "";
    world_pass(&w, 25);
    assert_int_equal(json_tree_number(app_of(&w), "tasksUnhealthy"), 0);
    assert_false(task->is_over);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 1);
    world_pass(&w, 10);
    assert_true(task->is_over);
    world_pass(&w, 5);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    world_close(&w);
}

static void test_a_starting_instance_is_checked_each_second(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    w.holds_tasks = true;
    assert_int_equal(world_ask(&w, "POST", "/v2/apps",
                               "{\"id\":\"/web\",\"cmd\":\"x\",\"healthChecks\":[{"
                               "\"gracePeriodSeconds\":0,\"maxConsecutiveFailures\":1}]}"),
                     201);
    world_turn(&w, 2);
    struct world_task *task = world_task(&w, "/web", 0);
    task->bad_path = "/";
    w.holds_tasks = false;
    world_pass(&w, 10);
    assert_true(w.probes_asked >= 9);
    assert_int_equal(json_tree_number(app_of(&w), "tasksUnhealthy"), 0);
    world_pass(&w, 30); // only the check after delaySeconds has counted
    assert_int_equal(json_tree_number(app_of(&w), "tasksUnhealthy"), 1);
    assert_false(task->is_over);
    task->bad_path = NULL;
    world_pass(&w, 2);
    assert_int_equal(json_tree_number(app_of(&w), "tasksHealthy"), 1);
    size_t asked = w.probes_asked;
    world_pass(&w, 50);
    assert_int_equal(w.probes_asked, asked);
    world_close(&w);
}

// It is over in time, too, when the clock is set back meanwhile.
static void test_grace_and_clock(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps",
                  "{\"id\":\"/web\",\"cmd\":\"x\",\"backoffSeconds\":0,\"healthChecks\":[{"
                  "\"protocol\":\"TCP\",\"intervalSeconds\":1,\"delaySeconds\":5,"
                  "\"gracePeriodSeconds\":30,\"maxConsecutiveFailures\":1}]}"),
        201);
    world_turn(&w, 1);
    struct world_task *task = world_task(&w, "/web", 0);
    task->bad_path = "";
    world_pass(&w, 10);
    w.now.wall -= 3600 * NS_PER_S;
    world_pass(&w, 45);
    assert_true(w.tasks[0].is_over);
    world_close(&w);
}

// Nobody is ended or replaced because the service starts anew, also amid a change.
static void test_restart(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 2);
    create(&w, two_checks);
    size_t launched = w.task_count;
    world_crash(&w);
    world_turn(&w, 1);
    assert_int_equal(json_tree_number(app_of(&w), "tasksHealthy"), 2);
    world_pass(&w, 15);
    assert_int_equal(json_tree_number(app_of(&w), "tasksHealthy"), 2);
    assert_int_equal(w.task_count, launched);

    w.holds_tasks = true;
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web", "{\"cmd\":\"other\"}"), 200);
    world_turn(&w, 5);
    assert_int_equal(world_count(&w, "/web"), 4);
    for (int i = 0; i < 3; i++) {
        world_crash(&w);
        world_turn(&w, 3);
        assert_false(w.tasks[0].is_over || w.tasks[1].is_over);
    }
    w.holds_tasks = false;
    world_pass(&w, 40);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    assert_true(w.tasks[0].is_over && w.tasks[1].is_over);
    assert_int_equal(w.task_count, 4);
    world_close(&w);
}

// Tasks that still run from before are asked what their own definition says.
static void test_old_checks(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 2);
    create(&w, two_checks);
    w.tasks[0].bad_path = w.tasks[1].bad_path = "/new";
    w.holds_tasks = true;
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web",
                               "{\"healthChecks\":[{\"protocol\":\"HTTP\",\"path\":\"/new\","
                               "\"intervalSeconds\":5,\"delaySeconds\":0}]}"),
                     200);
    for (int i = 0; i < 2; i++) {
        world_pass(&w, 60);
        assert_int_equal(json_tree_number(app_of(&w), "tasksHealthy"), 2);
        world_crash(&w); // it reads them in the former version
    }
    w.holds_tasks = false;
    world_pass(&w, 30);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    assert_int_equal(json_tree_number(app_of(&w), "tasksHealthy"), 2);
    world_close(&w);
}

static void test_rules(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    static const struct {
        const char *checks;
        int status;
    } rows[] = {
        {"{\"protocol\":\"TCP\"},{\"protocol\":\"HTTPS\"},{\"protocol\":\"MESOS_TCP\"}", 201},
        {"{\"protocol\":\"MESOS_TCP\"},{\"protocol\":\"MESOS_HTTP\"}", 422},
        {"{\"protocol\":\"MESOS_TCP\"},{\"protocol\":\"COMMAND\",\"command\":{\"value\":\"x\"}}",
         422},
        {"{\"protocol\":\"TCP\",\"portIndex\":1}", 422},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        AUTO_FREE char *body =
            mem_printf("{\"id\":\"/a%zu\",\"cmd\":\"x\",\"healthChecks\":[%s]}", i, rows[i].checks);
        assert_int_equal(world_ask(&w, "POST", "/v2/apps", body), rows[i].status);
    }
    world_turn(&w, 5);
    assert_non_null(world_task(&w, "/a0", 0)->info->health_check->tcp);
    world_close(&w);
}

// Questions are spread in time, whoever starts together.
static void test_spread(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 8);
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps",
                  "{\"id\":\"/web\",\"cmd\":\"x\",\"cpus\":0.01,\"mem\":1,\"instances\":400,"
                  "\"healthChecks\":[{\"protocol\":\"TCP\",\"intervalSeconds\":60,"
                  "\"delaySeconds\":0}]}"),
        201);
    world_pass(&w, 100);
    assert_int_equal(json_tree_number(app_of(&w), "tasksHealthy"), 400);
    world_crash(&w);
    for (int i = 0; i < 600; i++) {
        size_t before = w.probes_asked;
        world_turn(&w, 1);
        assert_true(w.probes_asked - before < 10);
    }
    assert_int_equal(json_tree_number(app_of(&w), "tasksHealthy"), 400);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_several),
        cmocka_unit_test(test_grace),
        cmocka_unit_test(test_a_starting_instance_is_checked_each_second),
        cmocka_unit_test(test_grace_and_clock),
        cmocka_unit_test(test_restart),
        cmocka_unit_test(test_old_checks),
        cmocka_unit_test(test_rules),
        cmocka_unit_test(test_spread),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
