// SPDX-License-Identifier: Apache-2.0
//
// Apps stay up on a full cluster, and exclusive jobs get whole nodes. Agents have 4 cpus.

#include "queue_stories.h"

static void open_with_headroom(struct world *w, void **state)
{
    open_world(w, 4, state);
    w->options.headroom = 0.2;
    world_crash(w);
}

static void deploy(struct world *w, const char *id, const char *more, int status)
{
    expect_answer(w, "PUT", FORMAT(w, "/v2/apps/%s", id), FORMAT(w, "{'user':'ann',%s}", more),
                  status, "");
    world_pass(w, 20);
}

static void fill_with_jobs(struct world *w)
{
    job(w, "bob", 1, 8 * HOUR, ",'array':'1-99'");
    world_pass(w, 10);
}

static void expect_no_kill_of(const struct world *w, const char *user)
{
    for (size_t i = 0; i < w->task_count; i++)
        assert_false(w->tasks[i].is_killed && strcmp(user_of(&w->tasks[i]), user) == 0);
}

static void without_apps_jobs_get_everything(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    fill_with_jobs(&w);
    assert_int_equal(count_of(&w, "bob"), 16);
    world_close(&w);
}

static void updates_complete_although_no_job_ends(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    deploy(&w, "web", "'cmd':'1','cpus':1,'instances':2", 201);
    fill_with_jobs(&w);
    assert_int_equal(count_of(&w, "bob"), 12);
    for (int release = 2; release < 5; release++) {
        deploy(&w, "web", FORMAT(&w, "'cmd':'%d','cpus':1,'instances':2", release), 200);
        assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
        assert_int_equal(world_count(&w, "/web"), 2);
    }
    expect_no_kill_of(&w, "bob");
    world_close(&w);
}

static void each_nodes_loss_is_made_up_for(void **state)
{
    for (unsigned lost = 0; lost < 4; lost++) {
        struct world w;
        open_with_headroom(&w, state);
        for (int app = 0; app < 4; app++)
            deploy(&w, FORMAT(&w, "a%d", app),
                   "'cmd':'x','cpus':1,'unreachableStrategy':{'inactiveAfterSeconds':1,"
                   "'expungeAfterSeconds':1}",
                   201);
        fill_with_jobs(&w);
        assert_int_equal(count_of(&w, "bob"), 10);
        world_lose_agent(&w, lost);
        world_pass(&w, 10);
        size_t count = 0;
        for (size_t i = 0; i < w.task_count; i++)
            count += w.tasks[i].agent != lost && strcmp(user_of(&w.tasks[i]), "ann") == 0;
        assert_int_equal(count, 4);
        world_close(&w);
    }
}

static void headroom_refills_from_the_first_end(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    deploy(&w, "web", "'cmd':'x','cpus':1", 201);
    fill_with_jobs(&w);
    deploy(&w, "web", "'instances':2", 200);
    assert_int_equal(world_count(&w, "/web"), 2);
    size_t before = count_of(&w, "bob");
    end_oldest(&w, "bob");
    world_pass(&w, 10);
    assert_int_equal(count_of(&w, "bob"), before - 1);
    expect_answer(&w, "DELETE", "/v2/apps/web", "", 200, "");
    world_pass(&w, 10);
    assert_int_equal(count_of(&w, "bob"), 16);
    world_close(&w);
}

static void only_the_apps_own_command_may_use_it(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    deploy(&w, "web", "'cmd':'x','cpus':1", 201);
    fill_with_jobs(&w);
    unsigned others = job(&w, "eve", 1, 0, ",'name':'/web'");
    unsigned own = job(&w, "ann", 1, 0, ",'name':'/web'");
    unsigned second = job(&w, "ann", 1, 0, ",'name':'/web'");
    world_pass(&w, 2);
    IS(&w, own, "RUNNING");
    assert_string_not_equal(word_of(&w, others), "RUNNING");
    assert_string_not_equal(word_of(&w, second), "RUNNING");
    world_close(&w);
}

static void scavengers_borrow_it(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    deploy(&w, "web", "'cmd':'1','cpus':1", 201);
    fill_with_jobs(&w);
    job(&w, "sam", 1, 0, ",'array':'1-9','qos':'scavenger','yieldSeconds':1");
    world_pass(&w, 10);
    assert_int_equal(count_of(&w, "sam"), 1);
    deploy(&w, "web", "'cmd':'2','cpus':1", 200);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    expect_no_kill_of(&w, "bob");
    world_close(&w);
}

static void an_apps_command_takes_it_back_from_scavengers(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    deploy(&w, "web", "'cmd':'1','cpus':1", 201);
    fill_with_jobs(&w);
    job(&w, "sam", 1, 0, ",'array':'1-9','qos':'scavenger','yieldSeconds':1");
    world_pass(&w, 10);
    unsigned own = job(&w, "ann", 1, 0, ",'name':'/web'");
    world_pass(&w, 10);
    IS(&w, own, "RUNNING");
    world_close(&w);
}

static void a_slow_scavenger_may_not_borrow_it(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    deploy(&w, "web", "'cmd':'1','cpus':1", 201);
    fill_with_jobs(&w);
    job(&w, "sam", 1, 0, ",'qos':'scavenger','yieldSeconds':31");
    world_pass(&w, 10);
    assert_int_equal(count_of(&w, "sam"), 0);
    world_close(&w);
}

static void a_cron_job_finds_room_on_its_node(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    deploy(&w, "web", "'cmd':'x','cpus':0.5,'constraints':[['hostname','IS','a0']]", 201);
    expect_answer(&w, "POST", "/v1/jobs",
                  "{'id':'dump','schedules':[{'id':'s','cron':'0 3 1 1 *'}],"
                  "'run':{'cmd':'x','user':'eve','placement':{'constraints':"
                  "[{'attribute':'hostname','operator':'IS','value':'a3'}]}}}",
                  201, "");
    world_pass(&w, 1);
    world_crash(&w);
    fill_with_jobs(&w);
    expect_answer(&w, "POST", "/v1/jobs/dump/runs", "", 201, "");
    world_pass(&w, 5);
    assert_int_equal(count_of(&w, "eve"), 1);
    expect_answer(&w, "POST", "/v1/jobs/dump/runs", "", 201, "");
    world_pass(&w, 10);
    expect_answer(&w, "GET", "/v1/jobs/dump/runs", "", 200, "until they end: job ");
    world_close(&w);
}

static void a_job_that_never_fits_beside_it_takes_it(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    deploy(&w, "web", "'cmd':'x','cpus':1,'instances':4", 201);
    unsigned wide = job(&w, "bob", 3, HOUR, ",'nodes':4");
    world_pass(&w, 10);
    IS(&w, wide, "RUNNING");
    world_close(&w);
}

static void a_larger_app_starts_by_the_limits_of_the_jobs(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    job(&w, "bob", 2, 2 * HOUR, ",'array':'1-2'");
    world_pass(&w, 2);
    unsigned first = job(&w, "eve", 2, HOUR, ",'array':'1-99'");
    world_pass(&w, 2);
    deploy(&w, "large", "'cmd':'x','cpus':4", 201);
    expect_answer(&w, "GET", "/v2/queue", "", 200, "expectedStart");
    expect_answer(&w, "GET", "/v2/queue", "", 200,
                  FORMAT(&w, "end: job %u, job %u on", first, first + 1));
    world_pass(&w, 700); // beyond the time of its extra nodes
    end_oldest(&w, "eve");
    assert_int_equal(count_of(&w, "eve"), 1);
    end_oldest(&w, "eve");
    assert_int_equal(world_count(&w, "/large"), 1);
    world_close(&w);
}

static void a_waiting_app_leaves_the_room_of_a_crash_without_any_job(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    deploy(&w, "db", "'cmd':'x','cpus':4,'backoffSeconds':10", 201);
    deploy(&w, "new", "'cmd':'x','cpus':1", 201);
    world_end_task(&w, world_task(&w, "/db", 0), TASK(FAILED));
    world_pass(&w, 20);
    assert_int_equal(world_count(&w, "/db"), 1);
    assert_int_equal(world_count(&w, "/new"), 0);
    world_close(&w);
}

static void a_job_of_another_role_leaves_the_room_of_a_crash(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    deploy(&w, "db", "'cmd':'x','cpus':4,'backoffSeconds':10", 201);
    job(&w, "bob", 1, HOUR, ",'role':'batch'");
    world_end_task(&w, world_task(&w, "/db", 0), TASK(FAILED));
    world_pass(&w, 20);
    assert_int_equal(world_count(&w, "/db"), 1);
    assert_int_equal(count_of(&w, "bob"), 0);
    world_close(&w);
}

static void sole_instances_spread_across_apps(void **state)
{
    struct world w;
    unsigned used = 0;
    open_world(&w, 4, state);
    for (int app = 0; app < 4; app++)
        deploy(&w, FORMAT(&w, "a%d", app), "'cmd':'x','cpus':0.1", 201);
    for (size_t i = 0; i < w.task_count; i++)
        used |= 1U << w.tasks[i].agent;
    assert_int_equal(used, 15);
    world_close(&w);
}

static void a_new_volume_waits_for_the_offer_of_an_emptier_node(void **state)
{
    static const char database[] = "'cmd':'x','cpus':0.1,'container':{'type':'MESOS','"
                                   "volumes':[{'containerPath':'data',"
                                   "'persistent':{'size':1}}]}";
    struct world w;
    (void)state;
    world_open_as(&w, 2, "services", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    deploy(&w, "first", database, 201);
    unsigned other = 1 - world_task(&w, "/first", 0)->agent;
    w.agents[other].is_offered = true; // to another framework
    expect_answer(&w, "PUT", "/v2/apps/second", FORMAT(&w, "{%s}", database), 201, "");
    world_pass(&w, 1);
    w.agents[other].is_offered = false;
    world_pass(&w, 10);
    assert_int_equal(world_task(&w, "/second", 0)->agent, other);
    world_close(&w);
}

#define EXCLUSIVE ",'labels':{'slurm.exclusive':'1'}"

static void no_job_runs_beside_an_exclusive_job(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    deploy(&w, "proxy", "'cmd':'x','cpus':0.5", 201);
    job(&w, "eve", 0.5, HOUR, "");
    world_pass(&w, 2);
    unsigned whole = job(&w, "bob", 3, HOUR, EXCLUSIVE);
    world_pass(&w, 10);
    IS(&w, whole, "Resources");
    STARTS_AT(&w, whole, now_ms(&w) + 1000 * (int64_t)(HOUR - 12));
    end_oldest(&w, "eve");
    world_pass(&w, 2);
    IS(&w, whole, "RUNNING");
    world_crash(&w);
    job(&w, "eve", 0.5, HOUR, "");
    job(&w, "sam", 0.5, 0, ",'qos':'scavenger'");
    world_pass(&w, 60);
    assert_int_equal(count_of(&w, "eve") + count_of(&w, "sam"), 0);
    end_oldest(&w, "bob");
    world_pass(&w, 2);
    assert_int_equal(count_of(&w, "eve") + count_of(&w, "sam"), 2);
    world_close(&w);
}

static void an_exclusive_job_preempts_all_scavengers(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    job(&w, "sam", 0.5, 0, ",'array':'1-20','qos':'scavenger','yieldSeconds':1");
    world_pass(&w, 5);
    unsigned whole = job(&w, "bob", 3, HOUR, EXCLUSIVE);
    world_pass(&w, 20);
    IS(&w, whole, "RUNNING");
    assert_int_equal(count_of(&w, "sam"), 0);
    world_close(&w);
}

static void an_exclusive_job_counts_as_its_whole_node(void **state)
{
    struct world w;
    open_world(&w, 4, state);
    expect_answer(&w, "PUT", "/v1/queue/users/bob", "{'maxCpus':8}", 200, "");
    job(&w, "bob", 1, HOUR, ",'array':'1-4'" EXCLUSIVE);
    world_pass(&w, 10);
    assert_int_equal(count_of(&w, "bob"), 2);
    end_oldest(&w, "bob");
    world_pass(&w, 10);
    assert_int_equal(count_of(&w, "bob"), 2);
    world_crash(&w);
    world_pass(&w, 10);
    assert_int_equal(count_of(&w, "bob"), 2);
    world_close(&w);
}

static void an_exclusive_job_gets_no_nodes_beyond_its_users_limit(void **state)
{
    struct world w;
    open_world(&w, 4, state);
    expect_answer(&w, "PUT", "/v1/queue/users/bob", "{'maxCpus':8}", 200, "");
    unsigned wide = job(&w, "bob", 0.1, HOUR, ",'nodes':4" EXCLUSIVE);
    job(&w, "eve", 1, 2 * HOUR, ",'array':'1-16'");
    world_pass(&w, 10);
    assert_int_equal(count_of(&w, "eve"), 16);
    IS(&w, wide, "UserLimit");
    unsigned others = job(&w, "ann", 0.1, HOUR, ",'nodes':4" EXCLUSIVE);
    world_pass(&w, 2);
    IS(&w, others, "Resources");
    expect_answer(&w, "POST", FORMAT(&w, "/v1/runs/%u/actions/update", wide),
                  "{'labels':{'slurm.exclusive':''}}", 422, "must not change");
    world_close(&w);
}

static void a_definition_that_cannot_start_gets_no_headroom(void **state)
{
    struct world w;
    open_with_headroom(&w, state);
    expect_answer(&w, "PUT", "/v1/queue/users/ann", "{'maxCpus':1}", 200, "");
    deploy(&w, "web", "'cmd':'x','cpus':0.5", 201);
    deploy(&w, "web", "'cpus':3", 200);
    world_pass(&w, 70);
    fill_with_jobs(&w);
    assert_true(count_of(&w, "bob") >= 14);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_apps_jobs_get_everything),
        cmocka_unit_test(updates_complete_although_no_job_ends),
        cmocka_unit_test(each_nodes_loss_is_made_up_for),
        cmocka_unit_test(headroom_refills_from_the_first_end),
        cmocka_unit_test(only_the_apps_own_command_may_use_it),
        cmocka_unit_test(scavengers_borrow_it),
        cmocka_unit_test(an_apps_command_takes_it_back_from_scavengers),
        cmocka_unit_test(a_slow_scavenger_may_not_borrow_it),
        cmocka_unit_test(a_cron_job_finds_room_on_its_node),
        cmocka_unit_test(a_job_that_never_fits_beside_it_takes_it),
        cmocka_unit_test(a_larger_app_starts_by_the_limits_of_the_jobs),
        cmocka_unit_test(a_waiting_app_leaves_the_room_of_a_crash_without_any_job),
        cmocka_unit_test(a_job_of_another_role_leaves_the_room_of_a_crash),
        cmocka_unit_test(sole_instances_spread_across_apps),
        cmocka_unit_test(a_new_volume_waits_for_the_offer_of_an_emptier_node),
        cmocka_unit_test(no_job_runs_beside_an_exclusive_job),
        cmocka_unit_test(an_exclusive_job_preempts_all_scavengers),
        cmocka_unit_test(an_exclusive_job_counts_as_its_whole_node),
        cmocka_unit_test(an_exclusive_job_gets_no_nodes_beyond_its_users_limit),
        cmocka_unit_test(a_definition_that_cannot_start_gets_no_headroom),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
