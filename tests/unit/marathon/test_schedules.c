// SPDX-License-Identifier: Apache-2.0
//
// When a stack's finite tasks run: apps with a `schedule`, and one-time steps that run again.

#include "model/id_range.h"
#include "trouble_stories.h"
#include "zone_file.h"

#define SERVICE "'cpus':0.1,'labels':{'MESOS_STACK':'s'}"
#define DIGEST "sha256:1111111111111111111111111111111111111111111111111111111111111111"

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S };

// Moves on to 10 s after the next such hour of a day, in UTC.
static void skip_to(struct world *w, int hour)
{
    int64_t now = w->now.wall / NS_PER_S;
    skip_time(w, DAY_S - (now - hour * HOUR_S) % DAY_S + 10);
    world_pass(w, 5);
}

// The scheduled service does not name the step as a dependency.
static void deploy(struct world *w, int release)
{
    expect_answer(w, "PUT", "/v2/groups/s?force=true",
                  FORMAT(w,
                         "{'apps':[{'id':'step','cmd':'%d','runOnce':{}," SERVICE "},"
                         "{'id':'dump','cmd':'%d','schedule':{'cron':'0 3 * * *'}," SERVICE "}]}",
                         release, release),
                  200, "");
    world_pass(w, 5);
}

static void end_task(struct world *w, const char *app, Mesos__V1__TaskState state)
{
    assert_int_equal(world_count(w, app), 1);
    world_end_task(w, world_task(w, app, 0), state);
    world_pass(w, 5);
}

static void begin_stack(struct world *w, void **state)
{
    begin(w, 2, state);
    skip_to(w, 12);
    deploy(w, 1);
    end_task(w, "/s/step", TASK(FINISHED));
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
    assert_int_equal(w->task_count, 1);
}

static void expect_run(struct world *w, const char *command)
{
    assert_int_equal(world_count(w, "/s/dump"), 1);
    assert_string_equal(world_task(w, "/s/dump", 0)->info->command->value, command);
}

static void expect_state(struct world *w, const char *part)
{
    expect_at(w, "/v2/apps/s/dump", FORMAT(w, "{'app':{'scheduleState':%s}}", part));
}

static void test_each_time_gets_one_run_across_failovers(void **state)
{
    struct world world, *w = &world;
    begin_stack(w, state);
    expect_answer(w, "GET", "/v2/apps/s/dump", "", 200, "T03:00:00.000Z");
    for (size_t day = 1; day <= 3; day++) {
        skip_to(w, 2);
        restart(w);
        assert_int_equal(w->task_count, day);
        w->now.wall += 2 * HOUR_S * NS_PER_S; // no leader is there at three
        for (size_t turns = 0; turns < 6; turns++) {
            restart(w);
            world_turn(w, day);
        }
        world_pass(w, 30);
        end_task(w, "/s/dump", TASK(FINISHED));
        restart(w);
        w->now.wall -= 90 * 60 * NS_PER_S; // the clock is set back to before three
        skip_time(w, 600);
        skip_time(w, 2 * HOUR_S);
        assert_int_equal(w->task_count, day + 1);
    }
    expect_state(w, "{'lastRun':{'state':'succeeded'},'activeRun':null,'whyLate':null}");
    NAMES(w, "");
    finish(w);
}

static void test_runs_never_overlap(void **state)
{
    struct world world, *w = &world;
    begin_stack(w, state);
    skip_to(w, 3);
    world_lose_agent(w, world_task(w, "/s/dump", 0)->agent);
    for (int day = 0; day < 3; day++)
        skip_to(w, 5);
    assert_int_equal(w->task_count, 2);
    NAMES(w, "cron_late /s/dump");
    expect_answer(w, "POST", "/v2/schedules/s/dump", "", 409, "has not ended");
    world_return_agent(w, w->tasks[1].agent);
    world_pass(w, 5);
    end_task(w, "/s/dump", TASK(FINISHED));
    end_task(w, "/s/dump", TASK(FINISHED)); // one run makes up for the others
    assert_int_equal(w->task_count, 3);
    NAMES(w, "");
    finish(w);
}

static void test_a_run_waits_for_its_schema(void **state)
{
    struct world world, *w = &world;
    begin_stack(w, state);
    deploy(w, 2);
    skip_to(w, 3);
    end_task(w, "/s/step", TASK(FAILED));
    const char *id = json_tree_text(world_get(w, "/v2/deployments")->first, "id");
    world_ask(w, "DELETE", FORMAT(w, "/v2/deployments/%s?force=true", id), NULL);
    restart(w);
    skip_to(w, 5);
    assert_int_equal(world_count(w, "/s/dump"), 0);
    expect_state(w, "{'whyLate':'a one-time step has yet to succeed'}");
    expect_answer(w, "POST", "/v2/schedules/s/dump", "", 409, "one-time step");
    NAMES(w, "cron_late /s/dump");
    deploy(w, 2);
    end_task(w, "/s/step", TASK(FINISHED));
    expect_run(w, "2");
    finish(w);
}

static void test_only_a_stop_kills_a_run_and_no_change_starts_one(void **state)
{
    struct world world, *w = &world;
    begin_stack(w, state);
    skip_to(w, 3);
    deploy(w, 2);
    end_task(w, "/s/step", TASK(FINISHED));
    expect_answer(w, "POST", "/v2/apps/s/dump/restart", "", 200, "");
    restart(w);
    world_pass(w, 5);
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
    expect_run(w, "1");

    expect_answer(w, "PATCH", "/v2/apps?stop=true", "[{'id':'/s/dump','instances':0}]", 200, "");
    skip_to(w, 4);
    skip_to(w, 4);
    expect_state(w, "{'lastRun':{'state':'stopped'},'nextRunAt':null}");
    expect_answer(w, "POST", "/v2/schedules/s/dump", "", 409, "stopped");
    expect_answer(w, "PATCH", "/v2/apps/s/dump", "{'instances':1}", 200, "");
    skip_to(w, 9);
    expect_answer(w, "PATCH", "/v2/apps/s/dump", "{'schedule':{'cron':'0 8 * * *'}}", 200, "");
    skip_to(w, 7);
    assert_int_equal(world_count(w, "/s/dump"), 0);
    skip_to(w, 8);
    expect_run(w, "2");
    expect_answer(w, "DELETE", "/v2/groups/s", "", 200, "");
    world_pass(w, 10);
    assert_int_equal(world_count(w, NULL), 0);
    finish(w);
}

static void test_failures_are_told_and_not_repeated(void **state)
{
    struct world world, *w = &world;
    begin_stack(w, state);
    skip_to(w, 3);
    world_task(w, "/s/dump", 0)->reason = REASON(AGENT_DRAINING);
    end_task(w, "/s/dump", TASK(KILLED));
    expect_at(w, "/v2/apps/s/dump", "{'app':{'lastTaskFailure':{'state':'TASK_KILLED'}}}");
    NAMES(w, "");
    skip_to(w, 3);
    end_task(w, "/s/dump", TASK(FAILED));
    restart(w);
    skip_to(w, 12);
    assert_int_equal(w->task_count, 3);
    NAMES(w, "cron_failing /s/dump");

    w->holds_tasks = true;
    expect_answer(w, "POST", "/v2/schedules/s/dump", "", 204, "");
    world_pass(w, 2);
    w->holds_tasks = false;
    end_task(w, "/s/dump", TASK(DROPPED)); // it has never begun
    end_task(w, "/s/dump", TASK(FINISHED));
    assert_int_equal(w->task_count, 5);
    NAMES(w, "");
    finish(w);
}

static void test_a_service_gets_a_schedule_in_a_zone(void **state)
{
    struct world world, *w = &world;
    char file[ZONE_FILE_SIZE_MAX];
    begin(w, 1, state);
    skip_to(w, 12);
    put_app(w, "a", "'cmd':'x'");
    world_pass(w, 10);
    expect_answer(w, "PUT", "/v2/apps/a", "{'schedule':{'cron':'61 * * * *'}}", 422,
                  "/schedule/cron");
    expect_answer(w, "PUT", "/v2/apps/a", "{'schedule':{'cron':'0 3 * * *'},'instances':2}", 422,
                  "suspend");
    const char *tokyo = "{'schedule':{'cron':'0 3 * * *','timezone':'Asia/Tokyo'}}";
    expect_answer(w, "PUT", "/v2/apps/a", tokyo, 422, "no time zone");
    assert_int_equal(marathon_add_zone(w->core, "Asia/Tokyo", file, zone_file("JST-9", file), NULL),
                     0);
    expect_answer(w, "PUT", "/v2/apps/a", tokyo, 200, "");
    skip_to(w, 17);
    assert_int_equal(world_count(w, "/a"), 0);
    skip_to(w, 18);
    end_task(w, "/a", TASK(FINISHED));
    restart(w); // without that zone
    skip_to(w, 18);
    end_task(w, "/a", TASK(FINISHED)); // that time was stored
    NAMES(w, "cron_late /a");
    finish(w);
}

static void test_its_tag_is_resolved_at_the_deploy(void **state)
{
    struct world world, *w = &world;
    begin(w, 1, state);
    w->agents[0].attributes = OCI_ATTRIBUTE ":true";
    restart(w);
    skip_to(w, 12);
    w->holds_tasks = true;
    put_app(
        w, "a",
        "'schedule':{'cron':'0 3 * * "
        "*'},'networks':[{'mode':'host'}],'container':{'runtime':'oci','docker':{'image':'i'}}");
    world_pass(w, 3);
    assert_int_equal(w->task_count, 1);
    w->tasks[0].digest = DIGEST;
    world_end_task(w, &w->tasks[0], TASK(FINISHED));
    world_pass(w, 3);
    expect_at(w, "/v2/apps/a",
              "{'app':{'versionInfo':{'imageDigest':'" DIGEST
              "'},'scheduleState':{'lastRun':null}}}");
    finish(w);
}

// ---- one-time steps ----

static void test_a_drain_repeats_a_step_without_a_retry(void **state)
{
    struct world world, *w = &world;
    begin(w, 2, state);
    skip_to(w, 12);
    deploy(w, 1);
    for (int i = 0; i < 2; i++) {
        world_task(w, "/s/step", 0)->reason = REASON(AGENT_DRAINING);
        end_task(w, "/s/step", TASK(KILLED));
    }
    const char *drain = FORMAT(w, "/v2/drains/a%u", world_task(w, "/s/step", 0)->agent);
    expect_answer(w, "PUT", drain, "", 200, "");
    world_pass(w, 5);
    expect_answer(w, "GET", drain, "", 200, "it is a one-time step");
    world_task(w, "/s/step", 0)->message = "Somebody has killed it";
    end_task(w, "/s/step", TASK(KILLED));
    expect_at(w, "/v2/apps/s/step",
              "{'app':{'runOnceState':{'state':'failed'},'lastTaskFailure':{'message':'Somebody "
              "has killed it'}}}");
    finish(w);
}

// The step reaches the database through a proxy.
static void deploy_database(struct world *w, int release)
{
    expect_answer(w, "PUT", "/v2/groups/s",
                  FORMAT(w,
                         "{'apps':[{'id':'db','cmd':'x','container':{'volumes':[{'volume':'data','"
                         "containerPath':'d'}]}," SERVICE "},"
                         "{'id':'proxy','cmd':'x','dependencies':['db']," SERVICE "},"
                         "{'id':'other','cmd':'x','runOnce':{}," SERVICE "},"
                         "{'id':'step','cmd':'%d','runOnce':{},'dependencies':['proxy']," SERVICE
                         "}]}",
                         release),
                  200, "");
    world_pass(w, 30);
}

static void test_a_step_runs_again_on_a_replaced_volume(void **)
{
    struct world world, *w = &world;
    world_open_as(w, 1, "services", "cpus:4;mem:4096;disk:9000;ports:[31000-31099]");
    expect_answer(w, "PUT", "/v2/groups/s",
                  "{'apps':[{'id':'other','cmd':'x','runOnce':{}," SERVICE "}]}", 200, "");
    world_pass(w, 5);
    end_task(w, "/s/other", TASK(FINISHED));
    deploy_database(w, 1);
    AUTO_FREE char *rollback = mem_printf("{'version':'%s'}", json_tree_text(w->json, "version"));
    end_task(w, "/s/step", TASK(FINISHED));
    deploy_database(w, 2);
    end_task(w, "/s/step", TASK(FINISHED));

    expect_answer(w, "POST", "/v2/volumes/data/replace", "", 204, "");
    world_turn(w, 1);
    world_crash(w);
    world_pass(w, 10);
    expect_at(w, "/v2/apps/s/step", "{'app':{'runOnceState':{'volumeReplaced':true}}}");
    size_t launched = w->task_count;
    for (int i = 0; i < 2; i++) {
        expect_answer(w, "PUT", "/v2/groups/s", rollback, 200, "");
        world_pass(w, 10);
    }
    assert_int_equal(w->task_count, launched);
    deploy_database(w, 1);
    end_task(w, "/s/step", TASK(FINISHED));
    deploy_database(w, 1);
    assert_int_equal(w->task_count, launched + 1);

    expect_answer(w, "PATCH", "/v2/apps/s/db", "{'instances':0}", 200, "");
    world_pass(w, 10);
    expect_answer(w, "DELETE", "/v2/volumes/data", "", 204, "");
    world_pass(w, 30);
    deploy_database(w, 1);
    end_task(w, "/s/step", TASK(FINISHED));
    assert_int_equal(world_count(w, "/s/other"), 0);
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_time_gets_one_run_across_failovers),
        cmocka_unit_test(test_runs_never_overlap),
        cmocka_unit_test(test_a_run_waits_for_its_schema),
        cmocka_unit_test(test_only_a_stop_kills_a_run_and_no_change_starts_one),
        cmocka_unit_test(test_failures_are_told_and_not_repeated),
        cmocka_unit_test(test_a_service_gets_a_schedule_in_a_zone),
        cmocka_unit_test(test_its_tag_is_resolved_at_the_deploy),
        cmocka_unit_test(test_a_drain_repeats_a_step_without_a_retry),
        cmocka_unit_test(test_a_step_runs_again_on_a_replaced_volume),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
