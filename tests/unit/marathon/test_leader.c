// SPDX-License-Identifier: Apache-2.0
//
// A new leader knows what the old one knew.

#include "stories.h"

#define CHECKED                                                                                    \
    "{'id':'/web','cmd':'x','cpus':0.1,'instances':2,'labels':{'HAPROXY_GROUP':'external'},"       \
    "'healthChecks':[{'protocol':'HTTP','path':'/up','intervalSeconds':60,'delaySeconds':0,"       \
    "'gracePeriodSeconds':900,'maxConsecutiveFailures':2}]}"
#define CONTAINER(name)                                                                            \
    "{'name':'" name "','exec':{'command':{'shell':'x'}},'resources':{'cpus':0.1,'mem':32},"       \
    "'healthCheck':{'exec':{'command':{'shell':'true'}}}}"
#define POD "{'id':'/p','containers':[" CONTAINER("a") "," CONTAINER("b") "]}"

static void begin(struct world *w, const char *path, const char *definition)
{
    world_open(w, 1);
    assert_int_equal(post(w, path, definition), 201);
    world_pass(w, 3);
}

// ---- health ----

static void test_health_is_shown_at_once(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v2/apps", CHECKED);
    w.tasks[1].bad_path = "/up";
    world_pass(&w, 62);
    world_crash(&w);
    expect_at(&w, "/v2/apps/web", "{'app':{'tasksHealthy':1,'tasksUnhealthy':1}}");
    assert_non_null(strstr(w.answer.body.data, "The answer had the status 500"));
    marathon_show_endpoints(w.core, "HAPROXY_", &w.answer);
    assert_non_null(strstr(w.answer.body.data, "\"ready\":true"));
    assert_non_null(strstr(w.answer.body.data, "\"ready\":false"));
    // Only the former leader could not reach the task.
    w.tasks[1].bad_path = NULL;
    world_pass(&w, 7);
    expect_at(&w, "/v2/apps/web", "{'app':{'tasksHealthy':2}}");
    world_close(&w);
}

static void test_a_task_that_was_healthy_gets_no_second_grace(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v2/apps", CHECKED);
    world_crash(&w);
    w.tasks[0].bad_path = "/up";
    world_pass(&w, 62);
    expect_at(&w, "/v2/apps/web", "{'app':{'tasksUnhealthy':1}}");
    world_close(&w);
}

static void test_a_kill_for_health_stays_a_failure(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v2/apps", CHECKED);
    w.tasks[0].bad_path = "/up";
    w.ends_slowly = true;
    world_pass(&w, 200);
    assert_true(w.tasks[0].is_killed && !w.tasks[0].is_over);
    world_crash(&w);
    world_end_task(&w, &w.tasks[0], TASK(KILLED));
    expect_answer(&w, "GET", "/v2/apps/web", "", 200,
                  "Killed since its health check failed: The answer had the status 500");
    world_close(&w);
}

// marathon-lb drops a task with an empty list of results. Without the list it keeps the task.
static void test_no_results_of_an_earlier_release(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v2/apps", CHECKED);
    MAP_FOREACH (&w.stored, entry) {
        char *member = strstr(entry->value, "\"health\":");
        if (member != NULL)
            member[1] = 'w';
    }
    world_crash(&w);
    expect_at(&w, "/v2/tasks",
              "{'tasks':[{'healthCheckResults':null},{'healthCheckResults':null}]}");
    marathon_show_endpoints(w.core, "HAPROXY_", &w.answer);
    assert_null(strstr(w.answer.body.data, "ready"));
    world_pass(&w, 62);
    expect_at(&w, "/v2/apps/web", "{'app':{'tasksHealthy':2}}");
    world_close(&w);
}

// The new instances may have died while no service led.
static void test_stored_health_ends_no_old_instance(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v2/apps", CHECKED);
    expect_answer(&w, "PUT", "/v2/apps/web", "{'cmd':'y','upgradeStrategy':{'minReadySeconds':20}}",
                  200, "");
    world_pass(&w, 3);
    expect_at(&w, "/v2/apps/web", "{'app':{'tasksHealthy':4}}");
    w.tasks[2].bad_path = w.tasks[3].bad_path = "/up";
    w.now.wall += 3600 * NS_PER_S;
    world_crash(&w);
    world_pass(&w, 30);
    assert_false(w.tasks[0].is_killed || w.tasks[1].is_killed);
    world_close(&w);
}

static void test_readiness(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    w.probe_status = 200;
    // The second instance finds no room, so the deployment goes on.
    assert_int_equal(post(&w, "/v2/apps",
                          "{'id':'/web','cmd':'x','cpus':3,'instances':2,'portDefinitions':[{"
                          "'name':'http-api'}],'readinessChecks':[{}]}"),
                     201);
    world_pass(&w, 3);
    world_crash(&w);
    expect_at(&w, "/v2/apps/web?embed=readiness",
              "{'app':{'readinessCheckResults':[{'ready':true}]}}");
    world_close(&w);
}

// ---- back-off ----

static void fail_and_expect_delay(struct world *w, double seconds, bool is_clock_behind)
{
    world_end_task(w, world_task(w, "/web", 0), TASK(FAILED));
    world_pass(w, 4);
    w->now.wall -= is_clock_behind ? 3600 * NS_PER_S : 0;
    world_crash(w);
    world_pass(w, seconds - 6);
    assert_int_equal(world_count(w, "/web"), 0);
    world_pass(w, 8);
    assert_int_equal(world_count(w, "/web"), 1);
    world_crash(w);
    world_turn(w, 1);
}

static void test_back_off_goes_on(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v2/apps", "{'id':'/web','cmd':'x','backoffSeconds':10,'backoffFactor':2}");
    fail_and_expect_delay(&w, 10, false);
    fail_and_expect_delay(&w, 20, false);
    fail_and_expect_delay(&w, 40, true);
    world_end_task(&w, world_task(&w, "/web", 0), TASK(FAILED));
    world_turn(&w, 1);
    expect_answer(&w, "DELETE", "/v2/queue/web/delay", "", 204, "");
    world_turn(&w, 3);
    assert_false(map_has(&w.stored, "delay/web"));
    fail_and_expect_delay(&w, 10, false);
    assert_true(map_has(&w.stored, "delay/web"));
    expect_answer(&w, "DELETE", "/v2/apps/web", "", 200, "");
    world_pass(&w, 3);
    assert_false(map_has(&w.stored, "delay/web"));
    world_close(&w);
}

// ---- pods ----

static void answer_for(struct world *w, struct world_task *task, Mesos__V1__TaskState state)
{
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__Update update = MESOS__V1__SCHEDULER__EVENT__UPDATE__INIT;
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    status.task_id = task->info->task_id;
    status.state = state;
    status.has_reason = true;
    status.reason = REASON(RECONCILIATION);
    update.status = &status;
    event.type = MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE;
    event.update = &update;
    marathon_take_event(w->core, &event, w->now);
}

static void test_a_pod_stays_stable(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v2/pods", POD);
    expect_at(&w, "/v2/pods/p::status", "{'status':'STABLE'}");
    world_crash(&w);
    expect_at(&w, "/v2/pods/p::status", "{'status':'STABLE'}");
    world_close(&w);
}

static void test_each_task_of_a_pod_needs_an_answer(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v2/pods", POD);
    w.tasks[1].is_over = w.loses_calls = true;
    world_crash(&w);
    world_turn(&w, 2);
    answer_for(&w, &w.tasks[0], TASK(RUNNING));
    w.loses_calls = false;
    world_pass(&w, 45);
    expect_at(&w, "/v2/pods/p::status", "{'terminationHistory':[{}]}");
    world_close(&w);
}

static void test_a_running_task_hides_no_unknown_one(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v2/pods", POD);
    w.loses_calls = true;
    for (int i = 0; i < 8; i++) {
        answer_for(&w, &w.tasks[1], TASK(UNKNOWN));
        answer_for(&w, &w.tasks[0], TASK(RUNNING));
        world_pass(&w, 10);
    }
    expect_at(&w, "/v2/pods/p::status", "{'terminationHistory':[{}]}");
    world_close(&w);
}

// ---- jobs ----

static void test_an_ended_run_names_its_agent(void **state)
{
    (void)state;
    struct world w;
    begin(&w, "/v1/jobs", "{'id':'j','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0}}");
    assert_int_equal(post(&w, "/v1/jobs/j/runs", ""), 201);
    world_pass(&w, 3);
    world_end_task(&w, &w.tasks[0], TASK(FINISHED));
    world_turn(&w, 1);
    world_crash(&w);
    expect_at(&w, "/v1/jobs/j?embed=history",
              "{'history':{'successfulFinishedRuns':[{'agentId':'a0'}]}}");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_health_is_shown_at_once),
        cmocka_unit_test(test_a_task_that_was_healthy_gets_no_second_grace),
        cmocka_unit_test(test_a_kill_for_health_stays_a_failure),
        cmocka_unit_test(test_no_results_of_an_earlier_release),
        cmocka_unit_test(test_stored_health_ends_no_old_instance),
        cmocka_unit_test(test_readiness),
        cmocka_unit_test(test_back_off_goes_on),
        cmocka_unit_test(test_a_pod_stays_stable),
        cmocka_unit_test(test_each_task_of_a_pod_needs_an_answer),
        cmocka_unit_test(test_a_running_task_hides_no_unknown_one),
        cmocka_unit_test(test_an_ended_run_names_its_agent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
