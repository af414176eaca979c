// SPDX-License-Identifier: Apache-2.0
//
// The releases of a stack: db, a step that needs it, and web, which needs the step.

#include "member_stories.h"
#include "release_stories.h"

#define UNDOES "'rollbackOnFailure':true,"

// The step's command is the schema's name.
static int64_t deploy(struct world *w, const char *options, const char *schema, const char *web)
{
    expect_answer(w, "PUT", "/v2/stacks/s",
                  FORMAT(w,
                         "{%s'apps':[{'id':'db','cmd':'db'," SERVICE "},"
                         "{'id':'step','cmd':'%s','runOnce':{},'dependencies':['db']," SERVICE "},"
                         "{'id':'web','cmd':'%s','instances':2,'dependencies':['step']," SERVICE
                         "}]}",
                         options, schema, web),
                  200, "");
    return number_of(w);
}

// A task ends at once with the command "bad". A step with another command ends well.
static void run(struct world *w, int seconds)
{
    for (int turn = 0; turn < 10 * seconds; turn++) {
        world_turn(w, 1);
        for (struct world_task *t = w->tasks; t < w->tasks + w->task_count; t++) {
            if (t->is_over || t->state != TASK(RUNNING))
                continue;
            if (strcmp(t->info->command->value, "bad") == 0)
                world_end_task(w, t, TASK(FAILED));
            else if (text_starts_with(t->id, "s_step") &&
                     strcmp(t->info->command->value, "slow") != 0)
                world_end_task(w, t, TASK(FINISHED));
        }
    }
}

static void fail_tasks(struct world *w, const char *command)
{
    for (struct world_task *t = w->tasks; t < w->tasks + w->task_count; t++)
        if (!t->is_over && strcmp(t->info->command->value, command) == 0)
            world_end_task(w, t, TASK(FAILED));
}

static void open_stack(struct world *w, void **state)
{
    open_world(w, 2, state);
    w->options.trial_ns = 3 * NS_PER_S;
    world_crash(w);
    deploy(w, "'message':'first',", "1", "one");
    run(w, 6);
    expect_history(w, "deploy succeeded");
}

static void test_a_deploy_without_a_change_leaves_no_release(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    size_t launched = w->task_count;
    assert_int_equal(deploy(w, "", "1", "one"), 1);
    assert_true(json_tree_is_true(w->json, "unchanged"));
    run(w, 2);
    world_crash(w);
    expect_at(w, "/v2/stacks/s/releases/1", "{'message':'first','isCurrent':true,'isGood':true}");
    expect_history(w, "deploy succeeded");
    assert_int_equal(w->task_count, launched);
    world_close(w);
}

static void test_a_superseded_release_undoes_nothing(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, UNDOES, "1", "bad");
    run(w, 1);
    deploy(w, UNDOES, "1", "three");
    run(w, 30);
    expect_history(w, "deploy succeeded, deploy superseded, deploy succeeded");
    expect_at(w, "/v2/stacks/s/releases/2", "{'supersededBy':3}");
    expect_at(w, "/v2/stacks/s", "{'rollbackTo':1}");
    expect_web(w, 2, "three");
    world_close(w);
}

static void test_a_deploy_waits_for_a_running_step(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, UNDOES, "slow", "two");
    run(w, 1);
    deploy(w, "", "3", "three");
    deploy(w, "", "4", "four");
    run(w, 1);
    world_crash(w);
    run(w, 5);
    expect_history(w, "deploy waiting, deploy superseded, deploy deploying, deploy succeeded");
    world_end_task(w, world_task(w, "/s/step", 0), TASK(FAILED));
    run(w, 10);
    expect_history(w, "deploy succeeded, deploy superseded, deploy failed, deploy succeeded");
    expect_web(w, 2, "four");
    world_close(w);
}

static void test_a_rollback_skips_broken_releases_across_failovers(void **state)
{
    for (int failover_at = 0; failover_at < 8; failover_at++) {
        struct world world, *w = &world;
        open_stack(w, state);
        deploy(w, "", "2", "bad");
        run(w, 10);
        deploy(w, UNDOES, "3", "bad");
        run(w, 1 + failover_at);
        world_crash(w);
        run(w, 30);
        expect_history(w, "rollback succeeded, deploy failed, deploy failed, deploy succeeded");
        expect_at(w, "/v2/stacks/s/releases/4", "{'restores':1}");
        expect_web(w, 2, "one");
        expect_answer(w, "POST", "/v2/stacks/s/rollback", "", 404, "no earlier deploy");
        world_close(w);
    }
}

static void test_a_failed_deploy_of_a_stopped_stack_keeps_the_numbers(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    expect_answer(w, "PATCH", "/v2/apps/s/web", "{'instances':3}", 200, "");
    run(w, 2);
    order(w, "stop");
    run(w, 2);
    deploy(w, UNDOES, "bad", "two");
    run(w, 10);
    assert_int_equal(world_count(w, NULL), 0);
    expect_at(w, "/v2/stacks/s", "{'isStopped':true}");
    order(w, "start");
    run(w, 10);
    expect_web(w, 3, "one");
    expect_history(w, "start succeeded, rollback succeeded, deploy failed, stop succeeded, "
                      "deploy succeeded");
    world_close(w);
}

static void test_a_stopped_service_proves_no_release(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "", "1", "bad");
    run(w, 10);
    expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'instances':0}", 200, "");
    run(w, 10);
    deploy(w, "", "1", "three");
    run(w, 10);
    expect_at(w, "/v2/stacks/s", "{'rollbackTo':1}");
    world_close(w);
}

static void test_a_service_that_is_scaled_during_a_step_has_its_own_verdict(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, UNDOES, "slow", "two");
    run(w, 1);
    for (int number = 0; number <= 2; number += 2) {
        expect_answer(w, "PATCH", "/v2/apps/s/web?force=true",
                      FORMAT(w, "{'instances':%d}", number), 200, "");
        run(w, 5);
        expect_answer(w, "GET", "/v2/stacks/s/services/web", "", 200, "\"ready\"");
    }
    assert_true(json_tree_is_true(w->json, "isBehind"));
    world_end_task(w, world_task(w, "/s/step", 0), TASK(FINISHED));
    run(w, 10);
    expect_history(w, "deploy succeeded, deploy succeeded");
    expect_web(w, 2, "two");
    world_close(w);
}

static void crash_web(struct world *w)
{
    for (int i = 0; i < 3; i++) {
        while (world_count(w, "/s/web") > 0)
            world_end_task(w, world_task(w, "/s/web", 0), TASK(FAILED));
        run(w, 8);
    }
}

static void test_a_late_crash_loop_is_rolled_back(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, UNDOES, "1", "late");
    run(w, 8);
    expect_history(w, "deploy succeeded, deploy succeeded");
    crash_web(w);
    expect_history(w, "rollback succeeded, deploy failed, deploy succeeded");
    expect_web(w, 2, "one");
    world_close(w);
}

static void test_a_late_crash_undoes_no_stop(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, UNDOES, "1", "late");
    run(w, 1);
    fail_tasks(w, "late");
    order(w, "stop");
    run(w, 2);
    expect_answer(w, "PATCH", "/v2/apps/s/web", "{'instances':2}", 200, "");
    run(w, 1);
    crash_web(w);
    expect_history(w, "stop succeeded, deploy superseded, deploy succeeded");
    assert_int_equal(world_count(w, "/s/db"), 0);
    world_close(w);
}

static void test_an_outage_of_another_service_fails_no_release(void **state)
{
    for (int way = 0; way < 3; way++) {
        struct world world, *w = &world;
        open_stack(w, state);
        deploy(w, UNDOES, "1", "two");
        run(w, 8);
        if (way == 0)
            expect_answer(w, "PATCH", "/v2/apps/s/db", "{'instances':0}", 200, "");
        else if (way == 1)
            expect_answer(w, "POST", "/v2/apps/s/db/restart", "", 200, "");
        else
            world_end_task(w, world_task(w, "/s/db", 0), TASK(FAILED));
        run(w, 5);
        crash_web(w);
        deploy(w, "", "bad", "three");
        run(w, 10);
        expect_history(w, "deploy failed, deploy succeeded, deploy succeeded");
        expect_at(w, "/v2/stacks/s", "{'rollbackTo':2}");
        world_close(w);
    }
}

static void test_a_rollback_undoes_no_later_stop(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, UNDOES, "slow", "two");
    run(w, 1);
    expect_answer(w, "PATCH", "/v2/apps/s/db?force=true", "{'instances':0}", 200, "");
    run(w, 1);
    world_end_task(w, world_task(w, "/s/step", 0), TASK(FAILED));
    run(w, 10);
    expect_history(w, "rollback succeeded, deploy failed, deploy succeeded");
    assert_int_equal(world_count(w, "/s/db"), 0);
    world_close(w);
}

static void test_a_stop_and_a_start_keep_the_rollback(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, UNDOES, "1", "bad");
    run(w, 1);
    order(w, "stop");
    run(w, 2);
    order(w, "start");
    run(w, 100);
    expect_history(w, "rollback succeeded, start failed, stop succeeded, deploy superseded, "
                      "deploy succeeded");
    expect_web(w, 2, "one");
    world_close(w);
}

static void test_a_repeated_deploy_is_rolled_back_too(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, UNDOES, "1", "late");
    run(w, 1);
    deploy(w, UNDOES, "1", "late");
    run(w, 8);
    crash_web(w);
    expect_history(w, "rollback succeeded, deploy failed, deploy superseded, deploy succeeded");
    expect_web(w, 2, "one");
    world_close(w);
}

static void test_stopping_the_crashed_service_mends_no_release(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "", "1", "two");
    run(w, 8);
    order(w, "rollback");
    run(w, 8);
    crash_web(w);
    expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'instances':0}", 200, "");
    run(w, 2);
    expect_history(w, "rollback failed, deploy succeeded, deploy succeeded");
    world_close(w);
}

static void deploy_db(struct world *w, const char *command)
{
    expect_answer(
        w, "PUT", "/v2/stacks/s",
        FORMAT(w, "{'keep':['/s/web','/s/step'],'apps':[{'id':'db','cmd':'%s'," SERVICE "}]}",
               command),
        200, "");
    run(w, 10);
}

static void test_a_kept_service_must_have_been_proven(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "", "1", "bad");
    run(w, 10);
    deploy_db(w, "db2");
    expect_at(w, "/v2/stacks/s/releases/3", "{'state':'succeeded','isGood':false}");
    order(w, "rollback");
    run(w, 10);
    expect_web(w, 2, "one");
    expect_answer(w, "PATCH", "/v2/apps/s/web", "{'instances':0}", 200, "");
    run(w, 2);
    deploy_db(w, "db3");
    expect_at(w, "/v2/stacks/s/releases/5", "{'state':'succeeded','isGood':true}");
    world_close(w);
}

static void test_a_rollback_repeats_no_step_of_a_good_release(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    order(w, "restart");
    while (world_count(w, "/s/step") == 0)
        world_turn(w, 1);
    world_end_task(w, world_task(w, "/s/step", 0), TASK(FAILED));
    run(w, 2);
    size_t first = w->task_count;
    deploy(w, UNDOES, "2", "bad");
    run(w, 100);
    expect_history(w, "rollback succeeded, deploy failed, restart failed, deploy succeeded");
    for (size_t i = first; i < w->task_count; i++)
        assert_string_not_equal(w->tasks[i].info->command->value, "1");
    world_close(w);
}

static void test_a_step_waits_for_the_old_replicas_end(void **state)
{
    static const char body[] =
        "{'apps':[{'id':'web','cmd':'%d'," SERVICE "},"
        "{'id':'step','cmd':'%d','runOnce':{},'dependencies':['web']," SERVICE "}],"
        "'removeOrphans':true}";
    struct world world, *w = &world;
    open_stack(w, state);
    expect_answer(w, "PUT", "/v2/stacks/s", FORMAT(w, body, 5, 5), 200, "");
    for (int turns = 0; world_count(w, "/s/step") == 0; turns++) {
        assert_in_range(turns, 0, 200);
        world_turn(w, 1);
    }
    expect_web(w, 1, "5");
    world_close(w);
}

static void test_a_stopped_deployment_is_no_success(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "'watchSeconds':0,", "1", "two");
    const char *id = json_tree_text(json_tree_get(w->json, "release"), "deploymentId");
    expect_answer(w, "DELETE", FORMAT(w, "/v2/deployments/%s?force=true", id), "", 202, "");
    run(w, 1);
    expect_history(w, "deploy failed, deploy succeeded");
    world_close(w);
}

static void test_a_start_drops_no_deploy(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "", "slow", "two");
    expect_answer(w, "POST", "/v2/stacks/s/start", "", 409, "in progress");
    world_close(w);
}

static void test_a_volume_is_the_stacks_own_only_by_a_deploy(void **)
{
    static const char db[] = "{'id':'db','cmd':'x'," SERVICE ",'container':{'type':'MESOS',"
                             "'volumes':[{'volume':'s_rows','containerPath':'rows','mode':'RW'}]}}";
    struct world world, *w = &world;
    world_open_as(w, 1, "services", "cpus:8;mem:4096;disk:9000;ports:[31000-31099]");
    expect_answer(w, "PUT", "/v2/groups/s", FORMAT(w, "{'apps':[%s]}", db), 200, "");
    world_pass(w, 5);
    expect_answer(w, "GET", "/v2/volumes", "", 200, "s_rows");
    assert_int_equal(json_tree_get(world_get(w, "/v2/stacks/s"), "volumes")->count, 0);
    expect_answer(w, "PUT", "/v2/stacks/s", FORMAT(w, "{'apps':[%s]}", db), 200, "");
    world_pass(w, 1);
    world_crash(w);
    world_pass(w, 1);
    assert_int_equal(json_tree_get(world_get(w, "/v2/stacks/s"), "volumes")->count, 1);
    expect_answer(w, "PUT", "/v2/stacks/s",
                  FORMAT(w, "{'externalVolumes':['s_rows'],'apps':[%s]}", db), 200, "");
    expect_answer(w, "PUT", "/v2/stacks/s",
                  "{'keep':['/s/db'],'apps':[{'id':'web','cmd':'x'," SERVICE "}]}", 200, "");
    assert_int_equal(json_tree_get(world_get(w, "/v2/stacks/s"), "volumes")->count, 0);
    world_close(w);
}

static void test_a_removed_service_ends_when_its_dependent_returns(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    w->ignores_kills = true;
    expect_answer(w, "PUT", "/v2/stacks/s",
                  "{'removeOrphans':true,'apps':[{'id':'a','cmd':'x'," SERVICE "},"
                  "{'id':'db','cmd':'db'," SERVICE "},"
                  "{'id':'web','cmd':'x','dependencies':['db']," SERVICE "}]}",
                  200, "");
    run(w, 5);
    expect_answer(w, "PUT", "/v2/stacks/s",
                  "{'removeOrphans':true,'apps':[{'id':'a','cmd':'x'," SERVICE "}]}", 200, "");
    run(w, 1);
    assert_false(world_task(w, "/s/db", 0)->is_killed);
    expect_answer(w, "PUT", "/v2/stacks/s",
                  "{'apps':[{'id':'a','cmd':'x'," SERVICE "},{'id':'web','cmd':'x'," SERVICE "}]}",
                  200, "");
    run(w, 1);
    assert_true(world_task(w, "/s/db", 0)->is_killed);
    world_close(w);
}

static void test_an_edit_of_an_idle_service_proves_no_release(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "", "1", "bad");
    run(w, 10);
    expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'instances':0}", 200, "");
    run(w, 10);
    expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'env':{'A':'b'}}", 200, "");
    run(w, 10);
    expect_at(w, "/v2/stacks/s/releases/3", "{'state':'succeeded','isGood':false}");
    world_close(w);
}

// So many deploys supersede a waiting rollback and each other, and the last one is refused.
static void supersede_rollback(struct world *w, int count)
{
    deploy(w, UNDOES "'watchSeconds':1,", "slow", "two");
    for (int i = 0; i < 3; i++) {
        run(w, 4);
        world_end_task(w, world_task(w, "/s/db", 0), TASK(FAILED));
    }
    run(w, 1);
    expect_history(w, "rollback waiting, deploy failed, deploy succeeded");
    for (int i = 0; i < count; i++)
        expect_answer(w, "PUT", "/v2/stacks/s",
                      "{'removeOrphans':true,'apps':[{'id':'new','cmd':'x'," SERVICE "}]}", 200,
                      "");
    expect_answer(w, "PUT", "/v2/apps/s/new", "{'cmd':'x','instances':0}", 201, "");
    world_end_task(w, world_task(w, "/s/step", 0), TASK(FAILED));
    run(w, 40);
}

static void test_a_refused_release_gives_way_to_the_rollback_that_it_superseded(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    supersede_rollback(w, 1);
    expect_history(w, "rollback succeeded, deploy refused, rollback superseded, deploy failed, "
                      "deploy succeeded");
    expect_web(w, 2, "one");
    world_close(w);
}

static void test_a_rollback_that_has_left_the_history_is_made_again(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    supersede_rollback(w, 12);
    expect_answer(w, "GET", "/v2/stacks/s/releases/3", "", 404, "");
    expect_at(w, "/v2/stacks/s/releases/16", "{'restores':1,'state':'succeeded'}");
    expect_web(w, 2, "one");
    world_close(w);
}

static void test_scaling_down_ends_the_instances_that_serve_last(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "", "1", "two");
    run(w, 1);
    w->holds_tasks = true;
    fail_tasks(w, "one");
    deploy(w, "", "slow", "three");
    run(w, 1);
    expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'instances':3}", 200, "");
    run(w, 5);
    assert_int_equal(world_count(w, "/s/web"), 3); // the third one is still starting
    expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'instances':2}", 200, "");
    run(w, 1);
    expect_web(w, 2, "two");
    world_close(w);
}

static void test_an_instance_that_the_master_does_not_know_ends_first(void **state)
{
    for (size_t unknown = 0; unknown < 2; unknown++) {
        struct world world, *w = &world;
        open_stack(w, state);
        const struct world_task *known = world_task(w, "/s/web", 1 - unknown);
        world_send_state(w, world_task(w, "/s/web", unknown), TASK(UNKNOWN));
        world_turn(w, 1);
        expect_answer(w, "PATCH", "/v2/apps/s/web", "{'instances':1}", 200, "");
        run(w, 1);
        assert_int_equal(world_count(w, "/s/web"), 1);
        assert_false(known->is_killed);
        world_close(w);
    }
}

static void test_a_stuck_release_replaces_lost_instances_that_were_not_ready(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    fail_tasks(w, "one");
    world_turn(w, 1);
    deploy(w, "", "bad", "two");
    world_store(w);
    world_crash(w);
    run(w, 10);
    expect_at(w, "/v2/stacks/s/releases/2", "{'state':'failed'}");
    expect_web(w, 2, "one");
    size_t first = w->task_count, replaced = 0;
    world_lose_agent(w, world_task(w, "/s/web", 0)->agent);
    run(w, 400);
    for (const struct world_task *t = w->tasks + first; t < w->tasks + w->task_count; t++)
        replaced += strcmp(t->info->command->value, "one") == 0;
    assert_in_range(replaced, 1, 2);
    world_close(w);
}

static void test_a_crash_loop_is_not_kept_as_the_good_definition(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    order(w, "stop");
    run(w, 2);
    deploy(w, "", "1", "two");
    for (int i = 0; i < 4; i++) {
        fail_tasks(w, "two");
        while (world_count(w, "/s/web") < 2)
            run(w, 1);
    }
    w->holds_tasks = true;
    deploy(w, "", "1", "three");
    run(w, 1);
    fail_tasks(w, "two");
    run(w, 10);
    expect_web(w, 2, "three");
    world_close(w);
}

static void test_a_waiting_release_ends_no_instance_that_serves_alone(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "", "1", "two");
    run(w, 1);
    w->holds_tasks = true;
    fail_tasks(w, "one");
    deploy(w, "", "slow", "three");
    run(w, 1);
    expect_web(w, 2, "two");
    world_close(w);
}

static void test_a_failed_release_can_still_succeed(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "'watchSeconds':1,", "1", "two");
    for (int i = 0; i < 10; i++) {
        run(w, 1);
        fail_tasks(w, "two");
    }
    expect_history(w, "deploy failed, deploy succeeded");
    run(w, 30);
    expect_history(w, "deploy succeeded, deploy succeeded");
    expect_web(w, 2, "two");
    world_close(w);
}

static void test_a_clock_that_is_set_back_delays_no_rollback(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    w->now.wall -= 3600 * NS_PER_S;
    deploy(w, UNDOES, "1", "bad");
    run(w, 30);
    expect_history(w, "rollback succeeded, deploy failed, deploy succeeded");
    world_close(w);
}

static void test_a_superseded_step_does_not_begin(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    deploy(w, "", "2", "two");
    w->holds_tasks = true;
    world_store(w);
    expect_answer(w, "POST", "/v2/stacks/s/restart?force=true", "", 200, "deploying");
    run(w, 2);
    assert_int_equal(world_count(w, "/s/step"), 0);
    w->holds_tasks = false;
    run(w, 10);
    expect_web(w, 2, "two");
    world_close(w);
}

static void test_a_rollback_starts_a_service_that_was_deleted_while_stopped(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    order(w, "stop");
    run(w, 2);
    expect_answer(w, "PUT", "/v2/stacks/s",
                  "{'removeOrphans':true,'apps':[{'id':'db','cmd':'db'," SERVICE "}]}", 200, "");
    run(w, 6);
    order(w, "rollback");
    run(w, 6);
    expect_web(w, 2, "one");
    world_close(w);
}

static void test_a_restart_goes_in_order_with_one_watch(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    size_t first = w->task_count;
    order(w, "restart");
    run(w, 5);
    expect_history(w, "restart succeeded, deploy succeeded");
    assert_int_equal(w->task_count, first + 4);
    assert_true(text_starts_with(w->tasks[first].id, "s_db"));
    assert_true(text_starts_with(w->tasks[first + 1].id, "s_step"));
    world_close(w);
}

static void test_a_delete_ends_dependents_first_and_only_services(void **state)
{
    struct world world, *w = &world;
    open_world(w, 1, state);
    expect_answer(w, "PUT", "/v2/stacks/s",
                  "{'apps':[{'id':'db','cmd':'x'," SERVICE "},"
                  "{'id':'web','cmd':'x','dependencies':['db']," SERVICE "}]}",
                  200, "");
    expect_answer(w, "PUT", "/v2/apps/s/other", "{'cmd':'x'}", 201, "");
    world_pass(w, 5);
    w->ignores_kills = true;
    expect_answer(w, "DELETE", "/v2/stacks/s", "", 200, "");
    world_pass(w, 1);
    assert_true(world_task(w, "/s/web", 0)->is_killed);
    assert_false(world_task(w, "/s/db", 0)->is_killed);
    w->ignores_kills = false;
    world_end_task(w, world_task(w, "/s/web", 0), TASK(KILLED));
    world_pass(w, 1);
    expect_at(w, "/v2/stacks/s/releases/2", "{'state':'succeeded'}");
    assert_int_equal(world_count(w, NULL), 1);
    world_pass(w, 61);
    MAP_FOREACH (&w->stored, entry)
        assert_false(text_starts_with(entry->key, "release/") ||
                     text_starts_with(entry->key, "stack/"));
    world_close(w);
}

static void test_only_its_own_deploys_expire_its_history(void **state)
{
    struct world world, *w = &world;
    open_stack(w, state);
    for (int i = 0; i < 55; i++) {
        order(w, i % 2 == 0 ? "stop" : "start");
        deploy(w, "", "bad", FORMAT(w, "%d", i));
        run(w, 1);
    }
    world_crash(w);
    assert_int_equal(json_tree_get(world_get(w, "/v2/stacks/s"), "releases")->count, 50 + 10 + 1);
    const char *oldest = world_get(w, "/v2/groups/s/versions")->last->text;
    expect_answer(w, "PUT", "/v2/groups/s?plan=true&embed=plan.changes",
                  FORMAT(w, "{'version':'%s'}", oldest), 200, "\"cmd\":\"one\"");
    order(w, "rollback");
    run(w, 10);
    expect_web(w, 2, "one");
    world_close(w);
}

static void test_a_pending_release_needs_its_authors_rights(void **state)
{
    static const char body[] = "{'apps':[{'id':'step','cmd':'%d','runOnce':{}," SERVICE "}]}";
    struct world world, *w = &world;
    open_cluster(w, state);
    as(w, "ann", "PUT", "/v2/stacks/ann/s", FORMAT(w, body, 1), 200, "\"author\":\"ann\"");
    world_pass(w, 2);
    as(w, "ann", "PUT", "/v2/stacks/ann/s", FORMAT(w, body, 2), 200, "waiting");
    as(w, "bob", "POST", "/v2/stacks/ann/s/stop", "", 403, "");
    as(w, "bob", "GET", "/v2/stacks/ann/s/releases/1", "", 200, "deploying");
    assert_false(json_tree_has(w->json, "author"));
    set_roster(w, "viewer");
    world_end_task(w, world_task(w, "/ann/s/step", 0), TASK(FINISHED));
    world_pass(w, 2);
    as(w, "zoe", "GET", "/v2/stacks/ann/s/releases/2", "", 200, "has lost the right");
    close_cluster(w);
}

static void test_bad_deploys_change_nothing(void **state)
{
    static const struct {
        const char *body;
        int status;
        const char *words;
    } cases[] = {
        {"{'apps':[{'id':'web','cmd':'x'," SERVICE "}]}", 409, "lacks"},
        {"{'apps':[{'id':'new','cmd':'x'}]}", 422, "MESOS_STACK"},
        {"{'apps':[{'id':'/t/web','cmd':'x'," SERVICE "}]}", 422, "directly below"},
        {"{'apps':[],'rollbackOnFailur':true}", 422, "no field"},
        {"{'apps':[],'keep':[1]}", 422, ""},
        {"[]", 422, ""},
        {"{}", 422, ""},
    };
    struct world world, *w = &world;
    open_stack(w, state);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
        expect_answer(w, "PUT", "/v2/stacks/s", cases[i].body, cases[i].status, cases[i].words);
    expect_answer(w, "POST", "/v2/stacks/s/rollback?to=9", "", 404, "");
    expect_answer(w, "POST", "/v2/stacks/s/stop?plan=true", "", 200, "steps");
    expect_history(w, "deploy succeeded");
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_deploy_without_a_change_leaves_no_release),
        cmocka_unit_test(test_a_superseded_release_undoes_nothing),
        cmocka_unit_test(test_a_deploy_waits_for_a_running_step),
        cmocka_unit_test(test_a_rollback_skips_broken_releases_across_failovers),
        cmocka_unit_test(test_a_failed_deploy_of_a_stopped_stack_keeps_the_numbers),
        cmocka_unit_test(test_a_stopped_service_proves_no_release),
        cmocka_unit_test(test_a_service_that_is_scaled_during_a_step_has_its_own_verdict),
        cmocka_unit_test(test_a_late_crash_loop_is_rolled_back),
        cmocka_unit_test(test_an_edit_of_an_idle_service_proves_no_release),
        cmocka_unit_test(test_a_refused_release_gives_way_to_the_rollback_that_it_superseded),
        cmocka_unit_test(test_a_waiting_release_ends_no_instance_that_serves_alone),
        cmocka_unit_test(test_a_rollback_that_has_left_the_history_is_made_again),
        cmocka_unit_test(test_scaling_down_ends_the_instances_that_serve_last),
        cmocka_unit_test(test_a_crash_loop_is_not_kept_as_the_good_definition),
        cmocka_unit_test(test_a_late_crash_undoes_no_stop),
        cmocka_unit_test(test_a_stuck_release_replaces_lost_instances_that_were_not_ready),
        cmocka_unit_test(test_an_instance_that_the_master_does_not_know_ends_first),
        cmocka_unit_test(test_a_failed_release_can_still_succeed),
        cmocka_unit_test(test_a_clock_that_is_set_back_delays_no_rollback),
        cmocka_unit_test(test_a_superseded_step_does_not_begin),
        cmocka_unit_test(test_a_rollback_starts_a_service_that_was_deleted_while_stopped),
        cmocka_unit_test(test_an_outage_of_another_service_fails_no_release),
        cmocka_unit_test(test_a_rollback_undoes_no_later_stop),
        cmocka_unit_test(test_a_stop_and_a_start_keep_the_rollback),
        cmocka_unit_test(test_a_repeated_deploy_is_rolled_back_too),
        cmocka_unit_test(test_a_kept_service_must_have_been_proven),
        cmocka_unit_test(test_a_rollback_repeats_no_step_of_a_good_release),
        cmocka_unit_test(test_a_step_waits_for_the_old_replicas_end),
        cmocka_unit_test(test_a_stopped_deployment_is_no_success),
        cmocka_unit_test(test_a_start_drops_no_deploy),
        cmocka_unit_test(test_a_volume_is_the_stacks_own_only_by_a_deploy),
        cmocka_unit_test(test_a_removed_service_ends_when_its_dependent_returns),
        cmocka_unit_test(test_stopping_the_crashed_service_mends_no_release),
        cmocka_unit_test(test_a_restart_goes_in_order_with_one_watch),
        cmocka_unit_test(test_a_delete_ends_dependents_first_and_only_services),
        cmocka_unit_test(test_only_its_own_deploys_expire_its_history),
        cmocka_unit_test(test_a_pending_release_needs_its_authors_rights),
        cmocka_unit_test(test_bad_deploys_change_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
