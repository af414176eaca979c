// SPDX-License-Identifier: Apache-2.0
//
// Launches that cannot be sent, offers that are rescinded, and agents that are away.

#include <string.h>

#include "world.h"

#define SMALL "\"cmd\":\"x\",\"cpus\":0.01,\"mem\":1"

static const char *make_labels(struct world *w, size_t size)
{
    char *text = arena_calloc(w->arena, size + 1, 1);
    memset(text, 'x', size);
    return arena_printf(w->arena, "\"labels\":{\"text\":\"%s\"}", text);
}

static const struct json_tree *app_of(struct world *w, const char *path)
{
    return json_tree_get(world_get(w, path), "app");
}

static void test_task_too_large(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    // The definition is accepted. The task exceeds 4 MiB only with what the service adds.
    const char *labels = make_labels(&w, 4194304 - 40);
    const char *app = arena_printf(w.arena, "{\"id\":\"big\",\"cmd\":\"x\",\"cpus\":4,%s}", labels);
    const char *pod = arena_printf(w.arena,
                                   "{\"id\":\"pod\",\"containers\":[{\"name\":\"a\",\"exec\":{"
                                   "\"command\":{\"shell\":\"x\"}},%s},"
                                   "{\"name\":\"b\",\"exec\":{\"command\":{\"shell\":\"x\"}}}]}",
                                   labels);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", app), 201);
    assert_int_equal(world_ask(&w, "POST", "/v2/pods", pod), 201);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/small", "{" SMALL "}"), 201);
    world_turn(&w, 2);
    assert_int_equal(world_count(&w, "/small"), 1);
    assert_int_equal(w.task_count, 1);
    const struct json_tree *big = app_of(&w, "/v2/apps/big");
    assert_int_equal(json_tree_integer(big, "tasksStaged"), 0);
    assert_non_null(strstr(json_tree_text(json_tree_get(big, "lastTaskFailure"), "message"),
                           "at most 4194304"));
    world_get(&w, "/v2/pods/pod::status");
    assert_non_null(strstr(w.answer.body.data, "at most 4194304"));
    assert_int_equal(marathon_count(w.core).waiting, 2);
    world_close(&w);
}

static void test_earlier_failures(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/a", "{" SMALL ",\"backoffSeconds\":0}"), 201);
    const char *ids[12];
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        world_turn(&w, 2);
        ids[i] = arena_strdup(w.arena, w.tasks[w.task_count - 1].id);
        world_end_task(&w, &w.tasks[w.task_count - 1], MESOS__V1__TASK_STATE__TASK_FAILED);
    }
    world_turn(&w, 1);
    world_crash(&w);
    world_get(&w, "/v2/apps/a");
    assert_null(strstr(w.answer.body.data, "earlierTaskFailures"));
    const struct json_tree *app = app_of(&w, "/v2/apps/a?embed=app.earlierTaskFailures");
    size_t at = ARRAY_COUNT(ids) - 1;
    assert_string_equal(json_tree_text(json_tree_get(app, "lastTaskFailure"), "taskId"), ids[at]);
    JSON_TREE_FOREACH (json_tree_get(app, "earlierTaskFailures"), one)
        assert_string_equal(json_tree_text(one, "taskId"), ids[--at]);
    assert_int_equal(at, 2);
    world_close(&w);
}

static void test_many_large_tasks(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    const char *app =
        arena_printf(w.arena, "{" SMALL ",\"instances\":76,%s}", make_labels(&w, 900000));
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/many", app), 201);
    world_turn(&w, 15);
    assert_int_equal(world_count(&w, "/many"), 76);
    world_close(&w);
}

// One agent has room for more containers than one ACCEPT may have.
static void test_many_containers(void **state)
{
    (void)state;
    struct world w;
    AUTO_BUF struct buf pod = BUF_INIT;
    world_open_as(&w, 1, "*", "cpus:1000;mem:1000000;disk:100000");
    w.holds_tasks = true;
    buf_puts(&pod,
             "{\"id\":\"p\",\"scaling\":{\"kind\":\"fixed\",\"instances\":505},\"containers\":[");
    for (int i = 0; i < 20; i++)
        buf_printf(&pod,
                   "%s{\"name\":\"c%d\",\"resources\":{\"cpus\":0.01,\"mem\":1},"
                   "\"exec\":{\"command\":{\"shell\":\"x\"}}}",
                   i > 0 ? "," : "", i);
    buf_puts(&pod, "]}");
    assert_int_equal(world_ask(&w, "POST", "/v2/pods", pod.data), 201);
    for (int i = 0; i < 100 && w.task_count < 10100; i++)
        world_turn(&w, 1);
    assert_int_equal(w.task_count, 10100);
    world_close(&w);
}

static void test_no_service_port(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 0);
    w.options.port_max = w.options.port_min;
    world_crash(&w);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/a", "{" SMALL "}"), 201);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/b", "{" SMALL "}"), 422);
    assert_non_null(strstr(json_tree_text(w.json, "message"), "\"portDefinitions\": []"));
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/b", "{" SMALL ",\"portDefinitions\":[]}"), 201);
    world_close(&w);
}

// So many apps wait that one round of offers takes several steps.
static void test_rescind_in_a_round(void **state)
{
    (void)state;
    struct world w;
    AUTO_BUF struct buf list = BUF_INIT;
    world_open(&w, WORLD_AGENTS_MAX);
    buf_puts(&list, "[{\"id\":\"small\"," SMALL "}");
    for (int i = 0; i < 1400; i++)
        buf_printf(&list, ",{\"id\":\"a%d\",\"cmd\":\"x\",\"cpus\":99}", i);
    buf_puts(&list, "]");
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps", list.data), 200);
    world_turn(&w, 1);
    assert_int_equal(json_tree_integer(app_of(&w, "/v2/apps/small"), "tasksStaged"), 1);
    assert_int_equal(w.task_count, 0);
    for (size_t i = 0; i < w.agent_count; i++) {
        Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
        Mesos__V1__Scheduler__Event__Rescind rescind = MESOS__V1__SCHEDULER__EVENT__RESCIND__INIT;
        Mesos__V1__OfferID id = MESOS__V1__OFFER_ID__INIT;
        id.value = arena_printf(w.arena, "%zu", i);
        rescind.offer_id = &id;
        event.type = MESOS__V1__SCHEDULER__EVENT__TYPE__RESCIND;
        event.rescind = &rescind;
        marathon_take_event(w.core, &event, w.now);
        w.agents[i].is_offered = false;
    }
    world_turn(&w, 20);
    assert_int_equal(world_count(&w, "/small"), 1);
    world_close(&w);
}

static void test_kill_on_a_lost_agent(void **state)
{
    (void)state;
    for (int way = 0; way < 3; way++) {
        struct world w;
        world_open(&w, 2);
        assert_int_equal(
            world_ask(&w, "PUT", "/v2/apps/a", "{" SMALL ",\"unreachableStrategy\":\"disabled\"}"),
            201);
        world_turn(&w, 5);
        const struct world_task *lost = world_task(&w, "/a", 0);
        world_lose_agent(&w, lost->agent);
        world_turn(&w, 5);
        const char *ids = arena_printf(w.arena, "{\"ids\":[\"%s\"]}", lost->id);
        const char *path = way == 0 ? arena_printf(w.arena, "/v2/apps/a/tasks/%s", lost->id)
                                    : "/v2/apps/a/tasks?wipe=true";
        assert_int_equal(way < 2 ? world_ask(&w, "DELETE", path, NULL)
                                 : world_ask(&w, "POST", "/v2/tasks/delete", ids),
                         200);
        world_turn(&w, 5);
        assert_int_equal(world_count(&w, "/a"), 1);
        world_return_agent(&w, lost->agent);
        world_turn(&w, 5);
        assert_true(lost->is_over);
        assert_int_equal(world_count(&w, "/a"), 1);
        world_close(&w);
    }
}

// The service is back before the agent, so the master does not answer its first questions.
static void test_late_agent(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/a",
                               "{" SMALL ",\"healthChecks\":[{\"protocol\":\"MESOS_TCP\"}]}"),
                     201);
    world_turn(&w, 5);
    world_set_health(&w, &w.tasks[0], false);
    world_turn(&w, 1);
    w.loses_calls = w.tells_health = true;
    world_crash(&w);
    world_pass(&w, 60);
    assert_int_equal(json_tree_integer(app_of(&w, "/v2/apps/a"), "tasksHealthy"), 0);
    w.loses_calls = false;
    world_pass(&w, 31);
    assert_int_equal(json_tree_integer(app_of(&w, "/v2/apps/a"), "tasksHealthy"), 1);
    world_close(&w);
}

// A change that begins meanwhile ends with the next question, not after ten minutes.
static void test_change_with_a_late_agent(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/a",
                               "{" SMALL ",\"healthChecks\":[{\"protocol\":\"COMMAND\","
                               "\"command\":{\"value\":\"x\"}}]}"),
                     201);
    world_turn(&w, 5);
    world_set_health(&w, world_task(&w, "/a", 0), true);
    world_turn(&w, 5);
    w.loses_calls = w.tells_health = true;
    world_crash(&w);
    world_pass(&w, 60);
    w.loses_calls = false;
    world_add_agent(&w);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/a", "{\"instances\":2}"), 200);
    world_pass(&w, 10);
    world_set_health(&w, world_task(&w, "/a", 1), true);
    world_pass(&w, 31);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    world_close(&w);
}

static void test_clock_goes_back(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(world_ask(&w, "POST", "/v1/jobs",
                               "{\"id\":\"j\",\"run\":{" SMALL ",\"disk\":0},"
                               "\"schedules\":[{\"id\":\"s\",\"cron\":\"* * * * *\"}]}"),
                     201);
    world_pass(&w, 61);
    size_t count = w.task_count;
    w.now.wall -= 3600 * NS_PER_S;
    world_pass(&w, 200);
    assert_in_range(w.task_count, count + 2, count + 4);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_task_too_large),     cmocka_unit_test(test_many_large_tasks),
        cmocka_unit_test(test_rescind_in_a_round), cmocka_unit_test(test_kill_on_a_lost_agent),
        cmocka_unit_test(test_late_agent),         cmocka_unit_test(test_clock_goes_back),
        cmocka_unit_test(test_earlier_failures),   cmocka_unit_test(test_many_containers),
        cmocka_unit_test(test_no_service_port),    cmocka_unit_test(test_change_with_a_late_agent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
