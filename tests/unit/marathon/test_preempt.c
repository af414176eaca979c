// SPDX-License-Identifier: Apache-2.0
//
// Scavengers, and their preemption. Agents have 4 cpus.

#include "model/gpu_share.h"
#include "queue_stories.h"

#define SCAVENGER ",'qos':'scavenger'"

static void begin(struct world *w, size_t agents, void **state)
{
    open_world(w, agents, state);
    world_turn(w, 3);
}

static unsigned scavenge(struct world *w, double cpus, const char *more)
{
    unsigned number = job(w, "sam", cpus, 0, FORMAT(w, SCAVENGER "%s", more));
    world_turn(w, 10);
    return number;
}

static void deploy(struct world *w, const char *name, double cpus, const char *more)
{
    expect_answer(
        w, "POST", "/v2/apps",
        FORMAT(w, "{'id':'/%s','cmd':'serve','user':'web','cpus':%g%s}", name, cpus, more), 201,
        "");
    world_turn(w, 15);
}

static size_t count_kills(const struct world *w)
{
    size_t count = 0;
    for (size_t i = 0; i < w->task_count; i++)
        count += w->tasks[i].is_killed;
    return count;
}

// Ends the first task in its grace period.
static void end_victim(struct world *w, int code)
{
    size_t i = 0;
    while (i < w->task_count && (!w->tasks[i].is_killed || w->tasks[i].is_over))
        i++;
    assert_true(i < w->task_count);
    exit_task(w, &w->tasks[i], code);
    world_turn(w, 15);
}

static void an_app_passes_a_full_cluster(void **state)
{
    struct world w;
    begin(&w, 1, state);
    w.ignores_kills = true;
    unsigned victim = scavenge(&w, 4, ",'yieldSeconds':20");
    deploy(&w, "web", 1, "");
    assert_int_equal(w.tasks[0].grace_ns, 20 * NS_PER_S);
    assert_int_equal(act(&w, "1", "requeue", ""), 1);
    end_victim(&w, 0);
    assert_int_equal(count_of(&w, "web"), 1);
    world_crash(&w);
    expect_json(&w, element(&w, victim),
                "{'state':'PENDING','attempt':1,'preemption':{'cause':'app /web','count':1}}");
    w.ignores_kills = false;
    expect_answer(&w, "DELETE", "/v2/apps/web?force=true", "", 200, "");
    world_turn(&w, 30);
    expect_json(&w, element(&w, victim), "{'state':'RUNNING','preemption':{'count':1}}");
    world_close(&w);
}

static void a_scavenger_starts_again_after_a_node_failure(void **state)
{
    struct world w;
    begin(&w, 1, state);
    unsigned plain = scavenge(&w, 1, ""), once = scavenge(&w, 1, ",'requeue':false");
    world_end_task(&w, &w.tasks[0], TASK(GONE));
    world_end_task(&w, &w.tasks[1], TASK(GONE));
    world_pass(&w, 60);
    expect_json(&w, element(&w, plain), "{'state':'RUNNING','attempt':1}");
    IS(&w, once, "NODE_FAIL");
    world_close(&w);
}

static void nothing_else_is_preempted(void **state)
{
    struct world w;
    begin(&w, 2, state);
    job(&w, "ann", 4, 0, ",'priority':-10000,'labels':{'slurm.qos':'scavenger'}");
    job(&w, "ann", 3, 0, ",'yields':true");
    scavenge(&w, 1, ",'array':'1-2'");
    job(&w, "bob", 1, 0, SCAVENGER);
    deploy(&w, "web", 2, "");
    skip_time(&w, HOUR);
    assert_int_equal(count_kills(&w), 0);
    world_close(&w);
}

static void scavengers_go_last_and_beyond_limits(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put(&w, "users/*", "{'maxCpus':1}");
    job(&w, "sam", 1, 0, SCAVENGER ",'array':'1-9'");
    unsigned own = job(&w, "sam", 1, 0, ",'array':'1-9'");
    job(&w, "tom", 1, 0, SCAVENGER ",'array':'1-9'");
    world_turn(&w, 30);
    IS(&w, own, "RUNNING");
    IS(&w, own + 1, "UserLimit");
    assert_int_equal(count_of(&w, "sam"), 3);
    assert_int_equal(count_of(&w, "tom"), 1);
    assert_int_equal(count_kills(&w), 0);
    job(&w, "ann", 1, 0, ",'array':'1-9'");
    world_turn(&w, 30);
    assert_int_equal(count_of(&w, "ann"), 1);
    assert_int_equal(count_kills(&w), 1);
    world_close(&w);
}

static void the_victims_lose_least(void **state)
{
    struct world w;
    begin(&w, 2, state);
    unsigned old = scavenge(&w, 4, "");
    skip_time(&w, HOUR);
    unsigned large = scavenge(&w, 3, "");
    skip_time(&w, HOUR);
    unsigned small = scavenge(&w, 1, "");
    deploy(&w, "web", 2, "");
    IS(&w, old, "RUNNING");
    IS(&w, large, "Resources");
    IS(&w, small, "RUNNING");
    assert_int_equal(count_kills(&w), 1);
    world_close(&w);
}

static void free_two_nodes(struct world *w, bool fails_over)
{
    w->ignores_kills = true;
    scavenge(w, 2, ",'array':'1-20'");
    unsigned wide = job(w, "ann", 4, 0, ",'nodes':2");
    world_turn(w, 15);
    assert_int_equal(count_kills(w), 4);
    if (!fails_over)
        job(w, "bob", 1, 5, ",'priority':9");
    for (int i = 0; i < 4; i++) {
        if (fails_over)
            world_crash(w);
        end_victim(w, 1);
    }
    world_turn(w, 50);
    IS(w, wide, "RUNNING");
    assert_int_equal(w->task_count, 6);
    world_close(w);
}

static void freed_room_goes_to_its_job(void **state)
{
    struct world w;
    begin(&w, 2, state);
    free_two_nodes(&w, false);
    begin(&w, 2, state);
    free_two_nodes(&w, true);
    begin(&w, 2, state);
    keep_arrival_order(&w);
    free_two_nodes(&w, false);
}

static void a_cancelled_job_gives_its_room_back(void **state)
{
    struct world w;
    begin(&w, 1, state);
    w.ignores_kills = true;
    unsigned victim = scavenge(&w, 4, "");
    job(&w, "ann", 4, 0, "");
    world_turn(&w, 15);
    act(&w, "2", "cancel", "");
    end_victim(&w, 1);
    IS(&w, victim, "RUNNING");
    world_close(&w);
}

static void a_job_behind_a_plan_preempts_nothing(void **state)
{
    struct world w;
    begin(&w, 1, state);
    job(&w, "ann", 2, HOUR, "");
    world_turn(&w, 5);
    unsigned wide = job(&w, "bob", 4, HOUR, ",'priority':9");
    unsigned victim = scavenge(&w, 2, "");
    job(&w, "bob", 2, 5 * HOUR, "");
    world_turn(&w, 30);
    IS(&w, victim, "RUNNING");
    end_oldest(&w, "ann");
    world_turn(&w, 15);
    IS(&w, wide, "RUNNING");
    world_close(&w);
}

static void nothing_is_killed_in_vain(void **state)
{
    struct world w;
    begin(&w, 1, state);
    deploy(&w, "first", 1, ",'requirePorts':true,'portDefinitions':[{'port':31001}]");
    scavenge(&w, 1, ",'array':'1-3'");
    deploy(&w, "large", 4, "");
    deploy(&w, "far", 1, ",'constraints':[['hostname','IS','other']]");
    deploy(&w, "low", 1, ",'requirePorts':true,'portDefinitions':[{'port':80}]");
    expect_answer(&w, "PUT", "/v2/apps/first?force=true", "{'instances':2}", 200, "");
    job(&w, "ann", 1, 0, ",'nodes':2");
    job(&w, "ann", 1, 0, ",'hold':true");
    world_turn(&w, 50);
    assert_int_equal(count_kills(&w), 0);
    deploy(&w, "one", 1, ",'instances':3,'constraints':[['hostname','UNIQUE']]");
    assert_int_equal(count_kills(&w), 1);
    world_close(&w);
}

static void a_job_takes_gpus_back(void **state)
{
    struct world w;
    begin(&w, 0, state);
    world_add_agent_as(&w, "cpus:8;mem:4096;gpus:2", NULL);
    submit(&w, ",'user':'sam','gpus':1", SCAVENGER ",'array':'1-4'");
    world_turn(&w, 15);
    unsigned plain = scavenge(&w, 1, "");
    unsigned own = submit(&w, ",'user':'ann','gpus':1", "");
    world_turn(&w, 15);
    IS(&w, own, "RUNNING");
    IS(&w, plain, "RUNNING");
    assert_int_equal(count_kills(&w), 1);
    world_close(&w);
}

static void a_shared_gpu_is_freed_as_a_whole(void **state)
{
    struct world w;
    begin(&w, 0, state);
    world_add_agent_as(&w, "cpus:16;mem:4096;gpus:2", GPU_SHARES_ATTRIBUTE ":true");
    submit(&w, ",'user':'sam','gpus':1", SCAVENGER ",'gpuShare':0.4,'array':'1-9'");
    world_turn(&w, 15);
    assert_int_equal(count_of(&w, "sam"), 4);
    unsigned part = submit(&w, ",'user':'ann','gpus':1", ",'gpuShare':0.5");
    world_turn(&w, 30);
    IS(&w, part, "RUNNING");
    assert_int_equal(count_kills(&w), 1);
    unsigned whole = submit(&w, ",'user':'ann','gpus':1", ",'array':'1-2'");
    world_turn(&w, 30);
    IS(&w, whole, "RUNNING");
    assert_int_equal(count_kills(&w), 3);
    world_close(&w);
}

static void waiting_shares_count_by_their_gpus(void **state)
{
    static const struct {
        const char *lent, *first, *second;
        size_t victims;
    } rows[] = {
        {",'array':'1-4'", ",'gpuShare':0.6,'array':'1-2'", ",'gpuShare':0.6", 3},
        {",'array':'1-4'", ",'gpuShare':0.6", ",'gpuShare':0.4", 1},
        {",'gpuShare':0.5,'array':'1-8'", ",'gpuShare':0.5", "", 3},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        begin(&w, 0, state);
        w.ignores_kills = true;
        world_add_agent_as(&w, "cpus:16;mem:4096;gpus:4", GPU_SHARES_ATTRIBUTE ":true");
        submit(&w, ",'user':'sam','gpus':1", FORMAT(&w, SCAVENGER "%s", rows[i].lent));
        world_turn(&w, 15);
        submit(&w, ",'user':'ann','gpus':1", rows[i].first);
        world_turn(&w, 15);
        submit(&w, ",'user':'ann','gpus':1", rows[i].second);
        world_turn(&w, 15);
        assert_int_equal(count_kills(&w), rows[i].victims);
        world_close(&w);
    }
}

static void a_users_apps_preempt_within_her_limit(void **state)
{
    struct world w;
    begin(&w, 1, state);
    w.ignores_kills = true;
    put(&w, "users/web", "{'maxCpus':2}");
    scavenge(&w, 1, ",'array':'1-4'");
    for (int i = 0; i < 4; i++)
        deploy(&w, FORMAT(&w, "web%d", i), 1, "");
    assert_int_equal(count_kills(&w), 2);
    end_victim(&w, 1);
    end_victim(&w, 1);
    assert_int_equal(count_of(&w, "web"), 2);
    assert_int_equal(count_kills(&w), 2);
    world_close(&w);
}

static void grow_in_place(void **state, const char *more)
{
    struct world w;
    (void)state;
    world_open_as(&w, 1, "lab", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    deploy(&w, "db", 1, more);
    world_pass(&w, 20);
    scavenge(&w, 1, ",'array':'1-9'");
    assert_int_equal(count_of(&w, "sam"), 3);
    expect_answer(&w, "PUT", "/v2/apps/db?force=true", "{'cpus':3}", 200, "");
    world_pass(&w, 30);
    assert_int_equal(count_of(&w, "web"), 1);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    assert_int_equal(count_kills(&w), 3); // with the old instance
    world_close(&w);
}

static void an_app_grows_beside_its_volumes(void **state)
{
    grow_in_place(state, ",'container':{'type':'MESOS','volumes':[{'containerPath':'data',"
                         "'mode':'RW','persistent':{'size':100}}]}");
}

static void a_sticky_app_grows_on_its_node(void **state)
{
    grow_in_place(state, ",'sticky':{},'requirePorts':true,'portDefinitions':[{'port':31001}]");
}

static void work_that_does_not_start_stops_preempting(void **state)
{
    struct world w;
    begin(&w, 1, state);
    w.ignores_kills = true;
    scavenge(&w, 1, ",'array':'1-4'");
    unsigned own = job(&w, "ann", 1, 0, "");
    world_turn(&w, 15);
    exit_task(&w, task_of(&w, 4, 0), 1);
    world_use(&w, 0, "cpus:1", false); // another framework is quicker
    world_turn(&w, 400);
    assert_int_equal(count_kills(&w), 1);
    world_turn(&w, 150);
    end_victim(&w, 1);
    IS(&w, own, "RUNNING");
    world_close(&w);
}

static void a_preemptible_partition_makes_scavengers(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put(&w, "partitions/spare", "{'preemptible':true,'nodes':['a0']}");
    unsigned victim = job(&w, "sam", 4, 0, ",'partition':'spare'");
    world_turn(&w, 15);
    deploy(&w, "web", 1, "");
    expect_json(&w, element(&w, victim), "{'state':'PENDING','attempt':1}");
    world_close(&w);
}

static void a_crashing_app_preempts_once(void **state)
{
    struct world w;
    begin(&w, 1, state);
    scavenge(&w, 1, ",'array':'1-20'");
    deploy(&w, "web", 1, ",'backoffSeconds':5,'backoffFactor':1");
    for (int i = 0; i < 10; i++) {
        exit_task(&w, world_task(&w, "/web", 0), 1);
        world_turn(&w, 70);
    }
    assert_int_equal(count_kills(&w), 1);
    world_close(&w);
}

static void a_stream_of_jobs_preempts_rarely(void **state)
{
    struct world w;
    begin(&w, 1, state);
    scavenge(&w, 4, "");
    for (int i = 0; i < 100; i++) {
        job(&w, "ann", 1, 0, "");
        world_turn(&w, 15);
        end_oldest(&w, "ann");
        world_turn(&w, 15);
    }
    assert_in_range(count_kills(&w), 2, 7);
    world_close(&w);
}

static void without_requeue_it_ends(void **state)
{
    struct world w;
    begin(&w, 1, state);
    submit(&w, ",'cpus':4,'restart':{'policy':'ON_FAILURE'}", SCAVENGER ",'requeue':false");
    world_turn(&w, 10);
    post(&w, "/v1/jobs", "{'id':'backup','run':{'cmd':'tar','user':'ann'}}");
    post(&w, "/v1/jobs/backup/runs", "");
    world_turn(&w, 15);
    world_crash(&w);
    IS(&w, 1, "PREEMPTED");
    assert_string_equal(ask(&w, "state=FAILED,TIMEOUT,OUT_OF_MEMORY,NODE_FAIL"), "1");
    assert_string_equal(ask(&w, "state=FAILED"), "");
    world_close(&w);
}

static void a_guarantee_preempts(void **state)
{
    struct world w;
    begin(&w, 1, state);
    unsigned victim = scavenge(&w, 4, "");
    w.claims[w.role_claims++] =
        (struct room_role){.name = "lab", .guarantee.of[ROOM_CPUS] = 2000, .is_asking = true};
    world_turn(&w, 200);
    expect_json(&w, element(&w, victim),
                "{'state':'PENDING','preemption':{'cause':'the guarantee of role lab','count':1}}");
    world_close(&w);
}

static void the_grace_period_is_bounded(void **state)
{
    struct world w;
    begin(&w, 1, state);
    expect_answer(&w, "POST", "/v1/runs", "{'run':{'cmd':'x'},'yieldSeconds':121" SCAVENGER "}",
                  422, "at most 120");
    expect_answer(&w, "POST", "/v1/runs",
                  "{'run':{'cmd':'x','taskKillGracePeriodSeconds':999},'yieldSeconds':1" SCAVENGER
                  "}",
                  422, "at most 120");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_app_passes_a_full_cluster),
        cmocka_unit_test(a_scavenger_starts_again_after_a_node_failure),
        cmocka_unit_test(nothing_else_is_preempted),
        cmocka_unit_test(scavengers_go_last_and_beyond_limits),
        cmocka_unit_test(the_victims_lose_least),
        cmocka_unit_test(freed_room_goes_to_its_job),
        cmocka_unit_test(a_cancelled_job_gives_its_room_back),
        cmocka_unit_test(a_job_behind_a_plan_preempts_nothing),
        cmocka_unit_test(nothing_is_killed_in_vain),
        cmocka_unit_test(a_job_takes_gpus_back),
        cmocka_unit_test(a_shared_gpu_is_freed_as_a_whole),
        cmocka_unit_test(waiting_shares_count_by_their_gpus),
        cmocka_unit_test(a_users_apps_preempt_within_her_limit),
        cmocka_unit_test(an_app_grows_beside_its_volumes),
        cmocka_unit_test(a_sticky_app_grows_on_its_node),
        cmocka_unit_test(work_that_does_not_start_stops_preempting),
        cmocka_unit_test(a_preemptible_partition_makes_scavengers),
        cmocka_unit_test(a_crashing_app_preempts_once),
        cmocka_unit_test(a_stream_of_jobs_preempts_rarely),
        cmocka_unit_test(without_requeue_it_ends),
        cmocka_unit_test(a_guarantee_preempts),
        cmocka_unit_test(the_grace_period_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
