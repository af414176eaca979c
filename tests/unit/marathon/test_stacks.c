// SPDX-License-Identifier: Apache-2.0
//
// What the service does for Compose files: `runOnce`, `autoMem`, and volumes that need one node.

#include "member_stories.h"
#include "model/id_range.h"

#define SERVICE "'cpus':0.1,'labels':{'MESOS_STACK':'s'}"

static void deploy(struct world *w, int cpus_of_db, int release)
{
    expect_answer(
        w, "PUT", "/v2/groups/s?force=true",
        FORMAT(w,
               "{'apps':[{'id':'db','cmd':'x','cpus':%d,'labels':{'MESOS_STACK':'s'}},"
               "{'id':'step','cmd':'%d','runOnce':{'retries':1},'dependencies':['db']," SERVICE "},"
               "{'id':'web','cmd':'%d','dependencies':['step']," SERVICE "}]}",
               cpus_of_db, release, release),
        200, "");
    world_pass(w, 10);
}

static void end_task(struct world *w, const char *app, Mesos__V1__TaskState state)
{
    assert_int_equal(world_count(w, app), 1);
    world_end_task(w, world_task(w, app, 0), state);
    world_pass(w, 10);
    world_crash(w);
    world_pass(w, 10);
}

static void expect_release(struct world *w, const char *command)
{
    assert_int_equal(world_count(w, "/s/web"), 1);
    assert_string_equal(world_task(w, "/s/web", 0)->info->command->value, command);
}

static void test_a_stop_goes_backwards_and_keeps_the_numbers(void **state)
{
    static const char look[] = "/v2/apps/s/web?embed=app.instancesBeforeStop&embed=app.endedTasks";
    static const char none[] = "[{'id':'/s/db','instances':0},{'id':'/s/web','instances':0}]";
    struct world world, *w = &world;
    open_world(w, 4, state);
    expect_answer(w, "PUT", "/v2/groups/s",
                  "{'apps':[{'id':'db','cmd':'x'," SERVICE "},{'id':'web','cmd':'x','mem':1,"
                  "'instances':22,'portDefinitions':[],'dependencies':['db']," SERVICE "}]}",
                  200, "");
    world_pass(w, 30);
    expect_answer(w, "PATCH", "/v2/apps?stop=true&plan=true", none, 200, "");
    const struct json_tree *step = json_tree_get(w->json, "steps")->first;
    assert_string_equal(json_tree_text(json_tree_get(step, "actions")->first, "app"), "/s/web");
    for (int i = 0; i < 2; i++) { // a second stop changes nothing
        expect_answer(w, "PATCH", "/v2/apps?stop=true", none, 200, "");
        world_pass(w, 30);
        world_crash(w);
        expect_answer(w, "GET", look, "", 200, "\"instancesBeforeStop\":22");
        assert_int_equal(json_tree_get(json_tree_get(w->json, "app"), "endedTasks")->count, 22);
    }
    expect_answer(w, "PATCH", "/v2/apps/s/web", "{'instances':1}", 200, "");
    expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'instances':0}", 200, "");
    expect_answer(w, "GET", look, "", 200, "\"instancesBeforeStop\":0");
    world_close(w);
}

static void test_a_step_runs_once_and_its_failure_stops_the_rest(void **state)
{
    struct world world, *w = &world;
    open_world(w, 2, state);
    deploy(w, 1, 1);
    end_task(w, "/s/step", TASK(LOST));
    end_task(w, "/s/step", TASK(FAILED));
    assert_int_equal(world_count(w, "/s/web"), 0);
    end_task(w, "/s/step", TASK(FINISHED));
    size_t launched = w->task_count;
    deploy(w, 1, 1);
    assert_int_equal(w->task_count, launched);
    expect_at(w, "/v2/apps/s/step", "{'app':{'runOnceState':{'state':'succeeded'}}}");
    expect_answer(w, "PUT", "/v2/apps/s/step", "{'instances':1}", 422, "runOnce");

    deploy(w, 1, 2);
    end_task(w, "/s/step", TASK(FAILED));
    end_task(w, "/s/step", TASK(FAILED));
    expect_at(w, "/v2/apps/s/step", "{'app':{'tasksRunning':0,'runOnceState':{'state':'failed'}}}");
    end_task(w, "/s/web", TASK(FAILED));
    expect_release(w, "1");
    deploy(w, 1, 2);
    expect_release(w, "1");
    end_task(w, "/s/step", TASK(FINISHED));
    expect_release(w, "2");
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
    world_close(w);
}

static void test_a_second_deploy_keeps_the_order_of_the_first(void **state)
{
    struct world world, *w = &world;
    open_world(w, 2, state);
    deploy(w, 64, 1);
    deploy(w, 64, 2);
    assert_int_equal(w->task_count, 0);
    assert_int_equal(world_get(w, "/v2/deployments")->count, 1);
    deploy(w, 1, 2);
    assert_int_equal(world_count(w, "/s/web"), 0);
    end_task(w, "/s/step", TASK(FINISHED));
    expect_release(w, "2");
    world_close(w);
}

static void test_jobs_are_killed_before_apps(void **state)
{
    struct world world, *w = &world;
    open_cluster(w, state);
    w->options.auto_mem_limit = UINT64_C(4) << 30;
    world_crash(w);
    as(w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x'}}", 201, "");
    world_pass(w, 2);
    assert_int_equal(w->tasks[0].info->meseta_oom_bias, 4096);
    as(w, "ann", "PUT", "/v2/apps/auto", "{'cmd':'x','autoMem':true}", 201, "");
    as(w, "ann", "PUT", "/v2/apps/fixed", "{'cmd':'x','mem':2000}", 201, "");
    as(w, "zoe", "PUT", "/v2/apps/burst", "{'cmd':'x','resourceLimits':{'mem':999}}", 201, "");
    world_pass(w, 5);
    assert_int_equal(world_task(w, "/auto", 0)->info->meseta_oom_bias, -128);
    assert_int_equal(world_task(w, "/fixed", 0)->info->meseta_oom_bias, -2000);
    assert_false(world_task(w, "/burst", 0)->info->has_meseta_oom_bias);
    close_cluster(w);
}

static void test_an_owners_limit_holds(void **state)
{
    static const char app[] = "{'cmd':'x','cpus':0.1,'autoMem':true,'resourceLimits':{'mem':9999}}";
    struct world world, *w = &world;
    open_cluster(w, state);
    as(w, "ann", "PUT", "/v2/apps/a", app, 201, "");
    expect_at(w, "/v2/apps/a", "{'app':{'mem':512,'resourceLimits':{'mem':512}}}");
    world_pass(w, 1);
    w->options.auto_mem_limit = UINT64_C(4) << 30;
    world_crash(w);
    as(w, "ann", "PUT", "/v2/apps/b", app, 201, "");
    expect_at(w, "/v2/apps/b", "{'app':{'mem':128,'resourceLimits':{'mem':4096}}}");
    world_pass(w, 1);
    as(w, "zoe", "PUT", "/v1/queue/users/ann", "{'maxMem':700}", 200, "");
    as(w, "ann", "PUT", "/v2/apps/b", "{'instances':2}", 403, "memory");
    as(w, "ann", "PUT", "/v2/apps/c", "{'cmd':'x','autoMem':true,'runOnce':{}}", 201, "512 MB");
    world_pass(w, 5);
    assert_int_equal(world_count(w, "/c"), 0);
    close_cluster(w);
}

static void test_a_volume_is_created_beside_another(void **state)
{
    (void)state;
    struct world world, *w = &world;
    world_open_as(w, 4, "services", "cpus:4;mem:4096;disk:9000;ports:[31000-31099]");
    expect_answer(w, "PUT", "/v2/apps/a",
                  "{'cmd':'x','cpus':3,'constraints':[['hostname','IS','a2']],'container':{'"
                  "volumes':[{'volume':'x','containerPath':'x'}]}}",
                  201, "");
    world_pass(w, 10);
    expect_answer(w, "PUT", "/v2/apps/b",
                  "{'cmd':'x','container':{'volumes':[{'volume':'y','containerPath':'y','mode':'RO'"
                  ",'beside':['z','x']}]}}",
                  201, "");
    world_pass(w, 10);
    assert_int_equal(world_count(w, "/b"), 1);
    assert_int_equal(world_task(w, "/b", 0)->agent, 2);
    world_close(w);
}

static void test_bad_options_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {"'capAdd':['NET_ADMIN']", "default capabilities"},
        {"'capAdd':['ALL']", "default capabilities"},
        {"'capDrop':['CHOWNS']", "such as CHOWN"},
        {"'stopSignal':'SIGNONE'", "such as SIGQUIT"},
        {"'hostname':'a b'", "letters"},
        {"'volumes':[{'containerPath':'/','tmpfs':true}]", "below"},
        {"'volumes':[{'containerPath':'/t','tmpfs':true,'fileMode':'999'}]", "octal"},
        {"'volumes':[{'containerPath':'/t','volume':'v','subPath':'../x'}]", "relative path"},
        {"'volumes':[{'containerPath':'/t','secret':'s','directory':true,'copied':true}]",
         "subPath"},
    };
    struct world world, *w = &world;
    open_world(w, 1, state);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
        expect_answer(
            w, "PUT", "/v2/apps/a",
            FORMAT(w, "{'container':{'runtime':'oci','docker':{'image':'i'},%s}}", cases[i][0]),
            422, cases[i][1]);
    expect_answer(w, "PUT", "/v2/apps/a", "{'cmd':'x','container':{'hostname':'a b'}}", 201,
                  "ignored: /container/hostname");
    world_close(w);
}

// ---- Compose's rules; tests/system/stacks/test_like_compose.py has Docker's side ----

#define BOX "'container':{'runtime':'oci','docker':{'image':'i'}}," SERVICE

static void deploy_web(struct world *w, const char *fields)
{
    expect_answer(w, "PUT", "/v2/groups/s?force=true",
                  FORMAT(w, "{'apps':[{'id':'web',%s}]}", fields), 200, "");
}

// Lets the deployment end. Returns the most tasks that the service had meanwhile.
static size_t watch_update(struct world *w)
{
    size_t most = 0;
    for (int i = 0; i < 400; i++) {
        world_turn(w, 1);
        size_t count = world_count(w, "/s/web");
        most = count > most ? count : most;
    }
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
    return most;
}

static void test_an_update_takes_the_gpus_that_nothing_else_frees(void **state)
{
    static const struct {
        int gpus, instances;
        const char *strategy;
        size_t most;
    } cases[] = {
        {2, 1, "'reuseGpus':true", 1},
        {1, 2, "'reuseGpus':true", 2},
        {1, 1, "'reuseGpus':true", 2},
        {1, 1, "'minimumHealthCapacity':0.5,'maximumOverCapacity':0", 1},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct world world, *w = &world;
        open_world(w, 1, state);
        allow_gpus(w);
        world_add_agent_as(w, "cpus:8;mem:8192;gpus:2;ports:[31000-32000]", NULL);
        const char *fields = FORMAT(
            w, "'gpus':%d,'instances':%d,'upgradeStrategy':{'minReadySeconds':2,%s}," SERVICE,
            cases[i].gpus, cases[i].instances, cases[i].strategy);
        deploy_web(w, FORMAT(w, "'cmd':'1',%s", fields));
        world_pass(w, 10);
        deploy_web(w, FORMAT(w, "'cmd':'2',%s", fields));
        assert_int_equal(watch_update(w), cases[i].most);
        world_close(w);
    }
}

static void test_a_waiting_update_names_its_own_gpus(void **state)
{
    struct world world, *w = &world;
    open_world(w, 0, state);
    allow_gpus(w);
    world_add_agent_as(w, "cpus:8;mem:8192;gpus:2;ports:[31000-32000]", NULL);
    deploy_web(w, "'cmd':'1','gpus':2," SERVICE);
    world_pass(w, 10);
    deploy_web(w, "'cmd':'2','gpus':2," SERVICE);
    world_pass(w, 30);
    expect_release(w, "1");
    expect_answer(w, "GET", "/v2/queue", "", 200, "its old instances keep theirs");
    world_close(w);
}

static void test_the_first_deploy_after_an_upgrade_restarts_nothing(void **state)
{
#define CHECK_WITH "'healthChecks':[{'protocol':'COMMAND','command':{'value':'x'},"
    struct world world, *w = &world;
    open_world(w, 1, state);
    w->agents[0].attributes = OCI_ATTRIBUTE ":true";
    world_crash(w); // it reads the list of nodes again
    deploy_web(w, CHECK_WITH "'gracePeriodSeconds':300}]," BOX);
    world_pass(w, 10);
    deploy_web(w, CHECK_WITH "'gracePeriodSeconds':0}],'autoVolume':true,'restartWith':['db'],"
                             "'restartPolicy':{'condition':'never'},'upgradeStrategy':{"
                             "'maximumOverCapacity':0,'awaitHealth':false}," BOX);
    world_pass(w, 10);
    assert_int_equal(w->task_count, 1);
    expect_at(w, "/v2/apps/s/web", "{'app':{'restartPolicy':{'condition':'never'}}}");
    world_close(w);
}

static void test_only_an_exit_is_final_and_a_rollback_undoes_it(void **state)
{
#define NEVER                                                                                      \
    "'restartPolicy':{'condition':'never'},'upgradeStrategy':{'maximumOverCapacity':0,'"           \
    "minimumHealthCapacity':0.5,'minReadySeconds':5},"
    struct world world, *w = &world;
    open_world(w, 2, state);
    deploy_web(w, "'cmd':'1'," NEVER SERVICE);
    AUTO_FREE char *rollback = mem_printf("{'version':'%s'}", json_tree_text(w->json, "version"));
    world_pass(w, 10);
    end_task(w, "/s/web", TASK(LOST));
    end_task(w, "/s/web", TASK(KILLED));
    deploy_web(w, "'cmd':'2'," NEVER SERVICE);
    world_pass(w, 1);
    expect_release(w, "2");
    end_task(w, "/s/web", TASK(FAILED));
    expect_at(w, "/v2/apps/s/web", "{'app':{'instances':0,'exitState':{'exited':1,'failed':1}}}");
    assert_int_equal(world_get(w, "/v2/deployments")->count, 1);
    expect_answer(w, "PUT", "/v2/groups/s?force=true", rollback, 200, "");
    world_pass(w, 10);
    expect_release(w, "1");
    world_close(w);
}

static void test_a_failed_successor_ends_no_old_instance(void **state)
{
    struct world world, *w = &world;
    open_world(w, 1, state);
    deploy_web(w, "'cmd':'1','restartPolicy':{'condition':'never'}," SERVICE);
    world_pass(w, 10);
    w->holds_tasks = true;
    deploy_web(w, "'cmd':'2','restartPolicy':{'condition':'never'}," SERVICE);
    world_pass(w, 1);
    world_end_task(w, world_task(w, "/s/web", 1), TASK(FAILED));
    world_pass(w, 10);
    assert_string_equal(world_task(w, "/s/web", 0)->info->command->value, "1");
    expect_at(w, "/v2/apps/s/web", "{'app':{'instances':1}}");
    world_close(w);
}

static void test_a_crash_loop_leaves_the_ended_tasks_of_earlier_versions(void **state)
{
    struct world world, *w = &world;
    open_world(w, 1, state);
    deploy_web(w, "'cmd':'1'," SERVICE);
    world_pass(w, 10);
    AUTO_FREE char *first = mem_strdup(world_task(w, "/s/web", 0)->id);
    deploy_web(w, "'cmd':'2','backoffSeconds':0," SERVICE);
    world_pass(w, 10);
    for (int i = 0; i < 60; i++)
        end_task(w, "/s/web", TASK(FAILED));
    expect_answer(w, "GET", "/v2/apps/s/web?embed=app.endedTasks", "", 200, first);
    const struct json_tree *ended = json_tree_get(json_tree_get(w->json, "app"), "endedTasks");
    size_t gaps = 0;
    JSON_TREE_FOREACH (ended, one)
        gaps += json_tree_is_true(one, "followsGap");
    assert_int_equal(ended->count, 40);
    assert_int_equal(gaps, 1);
    assert_true(text_ends_with(json_tree_text(ended->first, "taskId"), ".60"));
    world_close(w);
}

static void deploy_after(struct world *w, const char *needed, int release)
{
    w->holds_tasks = true;
    expect_answer(w, "PUT", "/v2/groups/s",
                  FORMAT(w,
                         "{'apps':[{'id':'%s','cmd':'x','upgradeStrategy':{'awaitHealth':false},"
                         "'healthChecks':[{'protocol':'COMMAND','command':{'value':'x'}}]," SERVICE
                         "},{'id':'web','cmd':'%d','dependencies':['%s']," SERVICE "}]}",
                         needed, release, needed),
                  200, "");
    world_pass(w, 2);
    world_task(w, FORMAT(w, "/s/%s", needed), 0)->is_sick = true;
    w->holds_tasks = false;
    world_pass(w, 10);
}

static void test_only_an_update_waits_for_a_started_dependency(void **state)
{
    struct world world, *w = &world;
    open_world(w, 2, state);
    deploy_after(w, "api", 1);
    expect_release(w, "1");
    deploy_after(w, "other", 2);
    expect_release(w, "1");
    world_set_health(w, world_task(w, "/s/other", 0), true);
    world_pass(w, 20);
    expect_release(w, "2");
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_stop_goes_backwards_and_keeps_the_numbers),
        cmocka_unit_test(test_a_step_runs_once_and_its_failure_stops_the_rest),
        cmocka_unit_test(test_a_second_deploy_keeps_the_order_of_the_first),
        cmocka_unit_test(test_jobs_are_killed_before_apps),
        cmocka_unit_test(test_an_owners_limit_holds),
        cmocka_unit_test(test_a_volume_is_created_beside_another),
        cmocka_unit_test(test_bad_options_are_refused),
        cmocka_unit_test(test_an_update_takes_the_gpus_that_nothing_else_frees),
        cmocka_unit_test(test_a_waiting_update_names_its_own_gpus),
        cmocka_unit_test(test_the_first_deploy_after_an_upgrade_restarts_nothing),
        cmocka_unit_test(test_only_an_exit_is_final_and_a_rollback_undoes_it),
        cmocka_unit_test(test_a_crash_loop_leaves_the_ended_tasks_of_earlier_versions),
        cmocka_unit_test(test_only_an_update_waits_for_a_started_dependency),
        cmocka_unit_test(test_a_failed_successor_ends_no_old_instance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
