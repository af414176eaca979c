// SPDX-License-Identifier: Apache-2.0
//
// A user's limits and share count her apps and cron jobs. Each instance has one CPU of 16.

#include "member_stories.h"
#include "queue_stories.h"

static void limit(struct world *w, int cpus)
{
    as(w, "zoe", "PUT", "/v1/queue/users/*", FORMAT(w, "{'maxCpus':%d}", cpus), 200, "");
    world_pass(w, 2);
}

static void add_app(struct world *w, const char *login, int instances)
{
    as(w, login, "POST", "/v2/apps",
       FORMAT(w, "{'id':'/%s','cmd':'x','cpus':1,'instances':%d}", login, instances), 201, "");
    world_pass(w, 5);
}

static void change(struct world *w, const char *body)
{
    as(w, "ann", "PUT", "/v2/apps/ann?force=true", body, 200, "");
}

static void test_an_app_stops_at_its_users_limit(void **state)
{
    struct world w;
    open_cluster(&w, state);
    limit(&w, 3);
    add_app(&w, "ann", 1000);
    assert_int_equal(world_count(&w, "/ann"), 3);
    as(&w, "ann", "GET", "/v2/queue", "", 200, "limit on CPUs");
    expect_at(&w, "/v1/queue/shares", "{'users':[{'running':{'cpus':3.0},'apps':{'cpus':3.0}}]}");
    unsigned number = job(&w, "ann", 1, 0, "");
    as(&w, "ann", "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x','cpus':1}}", 201, "");
    as(&w, "ann", "POST", "/v1/jobs/j/runs", "", 201, "");
    as(&w, "master:m", "POST", "/v2/apps", "{'id':'/root','cmd':'x','instances':5}", 201, "");
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, NULL), 8);
    IS(&w, number, "UserLimit");
    as(&w, "ann", "GET", "/v1/jobs/j/runs", "", 200, "limit");
    change(&w, "{'instances':1}");
    world_pass(&w, 5);
    IS(&w, number, "RUNNING");
    assert_int_equal(world_count(&w, NULL), 8);
    change(&w, "{'instances':9}");
    world_pass(&w, 5);
    act(&w, "1", "cancel", "");
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, "/ann"), 2);
    limit(&w, 5);
    assert_int_equal(world_count(&w, "/ann"), 4);
    close_cluster(&w);
}

// An upgrade finds the same: a stored limit, and an app above it.
static void test_an_app_above_the_limit_keeps_its_size(void **state)
{
    struct world w;
    open_cluster(&w, state);
    add_app(&w, "ann", 4);
    limit(&w, 1);
    world_end_task(&w, world_task(&w, "/ann", 0), TASK(FAILED));
    world_store(&w);
    world_crash(&w);
    world_end_task(&w, world_task(&w, "/ann", 0), TASK(FAILED));
    world_pass(&w, 10);
    assert_int_equal(world_count(&w, "/ann"), 4);
    change(&w, "{'cmd':'y'}");
    world_pass(&w, 40);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    change(&w, "{'instances':5}");
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, "/ann"), 4);
    close_cluster(&w);
}

static void test_an_update_at_the_limit_gets_one_extra_instance(void **state)
{
    struct world w;
    open_cluster(&w, state);
    limit(&w, 3);
    add_app(&w, "ann", 3);
    unsigned number = job(&w, "ann", 1, 0, "");
    world_end_task(&w, world_task(&w, "/ann", 0), TASK(FAILED));
    world_pass(&w, 10);
    change(&w, "{'cmd':'y'}");
    for (int i = 0; i < 300; i++) {
        world_turn(&w, 1);
        assert_in_range(world_count(&w, "/ann"), 3, 4);
    }
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    IS(&w, number, "UserLimit");
    change(&w, "{'cpus':2}");
    world_pass(&w, 10);
    assert_int_equal(world_count(&w, "/ann"), 3);
    as(&w, "ann", "GET", "/v2/apps/ann", "", 200, "");
    assert_non_null(strstr(w.answer.warning, "limit on CPUs"));
    close_cluster(&w);
}

static void test_an_update_without_headway_gives_its_extra_instance_back(void **state)
{
    static const char *const changes[] = {"{'cmd':'y','readinessChecks':[{'portName':'default'}]}",
                                          "{'cmd':'y','upgradeStrategy':{'minReadySeconds':3000}}"};
    for (size_t row = 0; row < ARRAY_COUNT(changes); row++) {
        struct world w;
        open_cluster(&w, state);
        limit(&w, 2);
        add_app(&w, "ann", 2);
        w.probe_status = 503;
        change(&w, changes[row]);
        world_pass(&w, 850);
        assert_int_equal(world_count(&w, "/ann"), 3);
        world_pass(&w, 100);
        for (int round = 0; round < 2; round++) {
            assert_int_equal(world_count(&w, "/ann"), 2);
            assert_false(w.tasks[0].is_killed || w.tasks[1].is_killed);
            as(&w, "ann", "GET", "/v2/queue", "", 200, "limit on CPUs");
            world_crash(&w);
            world_pass(&w, 20);
        }
        limit(&w, 3);
        assert_int_equal(world_count(&w, "/ann"), 3);
        close_cluster(&w);
    }
}

static void test_an_update_never_exceeds_the_limit_on_gpus(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.options.has_gpus = true;
    world_crash(&w);
    world_add_agent_as(&w, "cpus:8;mem:8192;gpus:8;ports:[31000-32000]", NULL);
    as(&w, "zoe", "PUT", "/v1/queue/users/*", "{'maxGpus':4}", 200, "");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/ann','cmd':'x','gpus':2,'instances':2}", 201, "");
    world_pass(&w, 10);
    change(&w, "{'cmd':'y'}");
    for (int i = 0; i < 300; i++) {
        world_turn(&w, 1);
        assert_in_range(world_count(&w, "/ann"), 1, 2);
    }
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    assert_int_equal(world_count(&w, "/ann"), 2);
    close_cluster(&w);
}

static void test_an_app_counts_in_the_order_of_jobs(void **state)
{
    struct world w;
    open_cluster(&w, state);
    add_app(&w, "ann", 12);
    skip_time(&w, HOUR);
    w.login = "zoe";
    job(&w, "ann", 1, HOUR, ",'array':'1-4'");
    job(&w, "bob", 1, HOUR, ",'array':'1-4'");
    world_pass(&w, 2);
    assert_int_equal(count_of(&w, "bob"), 4);
    close_cluster(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_app_stops_at_its_users_limit),
        cmocka_unit_test(test_an_app_above_the_limit_keeps_its_size),
        cmocka_unit_test(test_an_update_at_the_limit_gets_one_extra_instance),
        cmocka_unit_test(test_an_update_without_headway_gives_its_extra_instance_back),
        cmocka_unit_test(test_an_update_never_exceeds_the_limit_on_gpus),
        cmocka_unit_test(test_an_app_counts_in_the_order_of_jobs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
