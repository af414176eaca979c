// SPDX-License-Identifier: Apache-2.0
//
// The list of nodes: what it shows, and when the master is asked for it.

#include "auth/roster.h"
#include "marathon/agents/nodes.h"
#include "marathon/apps/apps.h"
#include "run_stories.h"

#define NODES "/v1/queue/nodes"

static void expect_nodes(struct world *w, const char *nodes)
{
    turn(w, 1);
    expect_at(w, NODES, FORMAT(w, "{'nodes':[%s]}", nodes));
}

static int64_t others(struct world *w, const char *agent, const char *role)
{
    return node_others(nodes_find(w->core, agent), role).of[ROOM_CPUS];
}

// ---- what it shows ----

static void test_it_tells_who_holds_what(void **state)
{
    for (int is_old = 0; is_old < 2; is_old++) {
        struct world w;
        open_world(&w, 1, state);
        w.has_old_master = is_old;
        world_use(&w, 0, "cpus:0.5;mem:100", false);
        assert_int_equal(post(&w, "/v2/apps", "{'id':'/web','cmd':'x','cpus':1,'mem':200}"), 201);
        submit(&w, ",'cpus':2,'mem':400", "");
        turn(&w, 5);
        expect_nodes(&w, "{'id':'a0','host':'a0','state':'active','reason':null,'since':null,"
                         "'total':{'cpus':4,'mem':4096,'disk':1000,'gpus':0},"
                         "'allocated':{'cpus':3.5,'mem':700},'byRuns':{'cpus':2,'mem':400}}");
        assert_int_equal(others(&w, "a0", "*"), 1500);
        exit_task(&w, &w.tasks[w.task_count - 1], 0); // apps are placed first
        world_store(&w);                              // the master is not asked again
        const struct node *node = nodes_find(w.core, "a0");
        assert_int_equal(node_by_runs(node).of[ROOM_CPUS], 0);
        assert_int_equal(node_allocated(node).of[ROOM_CPUS], 1500);
        world_close(&w);
    }
}

static void test_a_role_gets_its_own_and_its_parents_reservations(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    world_add_agent_as(&w, "cpus:1;cpus(lab):2;cpus(lab/a):4;cpus(web):8;mem:100", NULL);
    world_use(&w, 0, "cpus(web):3;cpus(lab):1", false);
    expect_nodes(&w, "{'total':{'cpus':15},'allocated':{'cpus':4}}");
    const struct node *node = nodes_find(w.core, "a0");
    assert_int_equal(node_most(node, "*").of[ROOM_CPUS], 1000);
    assert_int_equal(node_most(node, "lab").of[ROOM_CPUS], 3000);
    assert_int_equal(node_most(node, "lab/a").of[ROOM_CPUS], 7000);
    assert_int_equal(others(&w, "a0", "*"), 0);
    assert_int_equal(others(&w, "a0", "lab/a"), 1000);
    world_close(&w);
}

static void test_what_is_kept_for_a_volume_is_not_for_runs(void **state)
{
    struct world w;
    (void)state;
    world_open_as(&w, 1, "lab", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    assert_int_equal(post(&w, "/v2/apps",
                          "{'id':'/db','cmd':'x','cpus':1,'container':{'type':'MESOS','volumes':"
                          "[{'containerPath':'d','mode':'RW','persistent':{'size':10}}]}}"),
                     201);
    world_pass(&w, 2);
    expect_at(&w, NODES, "{'nodes':[{'total':{'cpus':4},'allocated':{'cpus':1}}]}");
    assert_int_equal(node_most(nodes_find(w.core, "a0"), "lab").of[ROOM_CPUS], 3000);
    assert_int_equal(others(&w, "a0", "lab"), 0);
    world_close(&w);
}

static void test_states_and_windows(void **state)
{
    struct world w;
    open_world(&w, 4, state);
    expect_nodes(&w, "{},{},{},{}");
    w.agents[0].is_deactivated = true;
    world_set_window(&w, 1, 3600, 60);
    long long start = w.now.wall / NS_PER_MS + 3600000;
    assert_int_equal(world_ask(&w, "PUT", "/v2/drains/a2", NULL), 200);
    world_lose_agent(&w, 3);
    const char *all = FORMAT(&w,
                             "{'state':'deactivated','since':%lld},"
                             "{'state':'active','unavailability':{'start':%lld,'end':%lld}},"
                             "{'state':'draining','reason':'Drained by an operator'},"
                             "{'state':'unreachable','reason':'Not responding','total':{'cpus':4}}",
                             start - 3600000 + 100, start, start + 60000);
    expect_nodes(&w, all);
    expect_nodes(&w, all); // `since` stays
    text_format(w.agents[0].name, sizeof(w.agents[0].name), "new@a3");
    expect_nodes(&w, "{'host':'a3'},{'host':'a1'},{'host':'a2'}");
    world_close(&w);
}

static void test_an_old_instance_counts_with_its_own_size(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    assert_int_equal(post(&w, "/v2/apps", "{'id':'/web','cmd':'x','cpus':1.5,'instances':2}"), 201);
    world_turn(&w, 5); // The second instance waits for a new leader's first list of nodes.
    expect_answer(&w, "PUT", "/v2/apps/web", "{'cpus':0.5,'constraints':[['rack','IS','none']]}",
                  200, "");
    turn(&w, 5);
    assert_int_equal(world_count(&w, "/web"), 2);
    expect_nodes(&w, "{'allocated':{'cpus':3}}");
    world_close(&w);
}

static void test_a_closed_node_is_busy_with_any_resource(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    world_use(&w, 0, "mem:100", false);
    w.agents[0].is_deactivated = true;
    assert_int_equal(world_ask(&w, "PUT", "/v2/drains/a1", NULL), 200);
    expect_nodes(&w, "{'state':'deactivated','busy':true},{'state':'draining','busy':false}");
    const char *text =
        requote(&w, "{'slaves':[{'id':'a','used_resources':{'cpus':0,'cpus_revocable':1}},"
                    "{'id':'b','drain_info':{'state':'DRAINING'}},{'id':'c','has_tasks':true},"
                    "{'id':'d','used_resources':{'cpus':0},'drain_info':{'state':'DRAINED'}}]}");
    struct node_list *list = node_list_new();
    assert_int_equal(node_list_read(list, text, strlen(text), NULL), 0);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(list->nodes[i].is_busy, i < 3);
    node_list_free(list);
    world_close(&w);
}

static void test_a_lost_agent_of_unknown_size_counts_for_nothing(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    world_lose_agent(&w, 1);
    expect_nodes(&w, "{'lost':null},{'state':'unreachable','lost':true,'total':{'cpus':0}}");
    expect_answer(&w, "POST", "/v1/runs", "{'run':{'cmd':'x','mem':99999}}", 201, "cannot start");
    // After a failover, it may be back in a moment.
    const char *text =
        requote(&w, "{'slaves':[],'recovered_slaves':[{'id':'a1','hostname':'a1'}]}");
    struct node_list *list = node_list_new();
    assert_int_equal(node_list_read(list, text, strlen(text), NULL), 0);
    marathon_take_nodes(w.core, list, w.now);
    submit(&w, ",'mem':99999", "");
    assert_false(json_tree_has(w.json, "warning"));
    world_close(&w);
}

static void test_constraints_are_tried_without_an_offer(void **state)
{
    static const struct {
        const char *constraint;
        bool suits;
    } rows[] = {
        {"'gpu_type','IS','a100'", true}, {"'gpu_type','IS','t4'", false},
        {"'rack','IS','2'", true},        {"'set','CLUSTER','{a,b}'", true},
        {"'hostname','UNIQUE'", true},    {"'hostname','UNLIKE','a.'", false},
        {"'none','GROUP_BY'", false},     {"'none','UNLIKE','x'", true},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 0, state);
        world_add_agent_as(&w, w.resources, "gpu_type:a100;rack:2;set:{a,b}");
        expect_nodes(&w, "{'gpuType':'a100','attributes':{'rack':'2','set':'{a,b}'}}");
        const char *app =
            FORMAT(&w, "{'id':'/x','cmd':'x','constraints':[[%s]]}", rows[i].constraint);
        assert_int_equal(post(&w, "/v2/apps", app), 201);
        const struct spec *spec = &((struct app *)map_get(apps_all(w.core), "/x"))->current.spec;
        assert_int_equal(node_suits(w.core, nodes_find(w.core, "a0"), spec, NULL), rows[i].suits);
        turn(&w, 5);
        assert_int_equal(world_count(&w, NULL), rows[i].suits);
        world_close(&w);
    }
}

// ---- when it asks ----

static void test_the_master_is_asked_only_while_runs_wait(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    assert_int_equal(post(&w, "/v2/apps", "{'id':'/web','cmd':'x','cpus':100}"), 201);
    world_pass(&w, 30);
    assert_int_equal(w.node_lists, 0);
    submit(&w, ",'cpus':4", ",'array':'1-2'");
    assert_true(nodes_are_known(w.core));
    world_pass(&w, 1);
    uint64_t version = nodes_version(w.core);
    world_pass(&w, 20);
    assert_in_range(w.node_lists, 4, 6);
    assert_int_equal(nodes_version(w.core), version);
    world_set_window(&w, 0, 7200, 60);
    world_pass(&w, 6);
    assert_int_equal(nodes_version(w.core), version + 1);
    world_set_window(&w, 0, 0, 0); // an element without a limit would wait for its end
    world_pass(&w, 6);
    end(&w, 1, 0);
    size_t count = w.node_lists;
    world_pass(&w, 30);
    assert_int_equal(w.node_lists, count);
    world_close(&w);
}

static void test_an_offer_adds_its_agent_at_once(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'cpus':16", "");
    world_pass(&w, 2);
    uint64_t version = nodes_version(w.core);
    world_add_agent_as(&w, "cpus:8;mem:100", NULL);
    world_turn(&w, 1);
    assert_true(nodes_version(w.core) > version);
    assert_int_equal(node_most(nodes_find(w.core, "a1"), "*").of[ROOM_CPUS], 8000);
    world_close(&w);
}

static void test_offers_stand_in_for_a_list_that_is_refused(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    w.hides_nodes = true;
    submit(&w, ",'cpus':3", "");
    turn(&w, 3);
    EXPECT(&w, 1, "R");
    expect_at(
        &w, NODES,
        "{'complete':false,'nodes':[{'total':{'cpus':4},'byRuns':{'cpus':3}},{'host':'a1'}]}");
    w.hides_nodes = false;
    world_pass(&w, 6);
    expect_at(&w, NODES, "{'complete':true}");
    world_close(&w);
}

static void test_an_old_list_is_not_complete(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    turn(&w, 1);
    expect_at(&w, NODES, "{'complete':true}");
    world_pass(&w, 8);
    world_get(&w, "/v2/apps"); // tells the core the time
    assert_false(nodes_are_current(w.core));
    expect_at(&w, NODES, "{'complete':true}");
    marathon_disconnected(w.core, w.now);
    w.is_connected = false;
    expect_at(&w, NODES, "{'complete':false,'nodes':[{'host':'a0'}]}");
    submit(&w, ",'mem':99999", "");
    assert_false(json_tree_has(w.json, "warning"));
    world_connect(&w);
    expect_at(&w, NODES, "{'complete':true}");
    world_close(&w);
}

// ---- agents with GPUs ----

#define WITH_GPUS "cpus:4;mem:4096;gpus:2;ports:[31000-31099]"

static void test_runs_get_agents_with_gpus_without_a_flag(void **state)
{
    for (int is_hidden = 0; is_hidden < 2; is_hidden++) {
        struct world w;
        open_world(&w, 0, state);
        w.hides_nodes = is_hidden;
        world_add_agent_as(&w, WITH_GPUS, NULL);
        submit(&w, ",'gpus':2", "");
        submit(&w, ",'cpus':0.5", "");
        world_pass(&w, 1);
        EXPECT(&w, 1, "R");
        EXPECT(&w, 2, "R");
        assert_null(world_variable(task_of(&w, 1, 0), "CUDA_VISIBLE_DEVICES")); // the agent's job
        assert_string_equal(world_variable(task_of(&w, 2, 0), "CUDA_VISIBLE_DEVICES"), "");
        assert_string_equal(world_variable(task_of(&w, 1, 0), "MESOS_PIN_CPUS"), "1");
        assert_null(world_variable(task_of(&w, 2, 0), "MESOS_PIN_CPUS"));
        world_crash(&w);
        submit(&w, "", "");
        world_pass(&w, 1);
        assert_string_equal(world_variable(task_of(&w, 3, 0), "CUDA_VISIBLE_DEVICES"), "");
        world_close(&w);
    }
}

static void test_a_submitters_own_gpus_do_not_count(void **state)
{
    static const struct {
        int gpus;
        const char *given, *seen;
    } rows[] = {
        {1, "'7','MESOS_GPUS':'7'", "unset"}, // from a task with GPUs
        {0, "'7','MESOS_GPUS':'7'", ""},
        {1, "''", "unset"}, // from one without
        {1, "'3'", "3"},    // the user's choice
        {0, "'3'", "3"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 0, state);
        world_add_agent_as(&w, WITH_GPUS, NULL);
        submit(
            &w,
            FORMAT(&w, ",'gpus':%d,'env':{'CUDA_VISIBLE_DEVICES':%s}", rows[i].gpus, rows[i].given),
            "");
        world_pass(&w, 1);
        const char *seen = world_variable(task_of(&w, 1, 0), "CUDA_VISIBLE_DEVICES");
        assert_string_equal(seen != NULL ? seen : "unset", rows[i].seen);
        assert_null(world_variable(task_of(&w, 1, 0), "MESOS_GPUS"));
        world_close(&w);
    }
}

static void test_a_cluster_without_gpus_sees_no_new_capability(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'gpus':1", "");
    world_pass(&w, 10);
    assert_false(w.takes_gpus);
    world_add_agent_as(&w, WITH_GPUS, NULL);
    world_pass(&w, 6);
    EXPECT(&w, 1, "R");
    world_close(&w);
}

static void test_runs_without_gpus_take_such_agents_last(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    world_add_agent_as(&w, WITH_GPUS, NULL);
    world_add_agent(&w);
    world_add_agent(&w);
    submit(&w, ",'cpus':0.5,'gpus':2", ""); // it has GPUs, though none is on offer
    world_pass(&w, 1);
    submit(&w, "", ",'nodes':2");
    world_pass(&w, 2);
    submit(&w, "", ",'array':'1-7'");
    world_pass(&w, 1);
    EXPECT(&w, 3, "RRRRRRR");
    for (size_t i = 1; i < w.task_count; i++)
        assert_int_equal(w.tasks[i].agent == 0, i + 1 == w.task_count);
    world_close(&w);
}

static void test_a_run_gets_its_type_of_gpu(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    world_add_agent_as(&w, WITH_GPUS, NULL);
    world_add_agent_as(&w, WITH_GPUS, "gpu_type:t4");
    world_add_agent_as(&w, WITH_GPUS, "gpu_type:a100");
    submit(&w, ",'gpus':1", ",'gpuType':'a100','array':'1-3'");
    submit(&w, ",'gpus':1", ",'gpuType':'t4'");
    world_pass(&w, 1);
    assert_int_equal(world_count(&w, NULL), 3);
    assert_int_equal(task_of(&w, 1, 0)->agent, 2);
    assert_int_equal(task_of(&w, 2, 0)->agent, 2);
    assert_int_equal(task_of(&w, 4, 0)->agent, 1);
    world_close(&w);
}

static void test_apps_get_such_agents_only_as_before(void **state)
{
    static const struct {
        bool has_flag, is_shared, is_old, gets;
    } rows[] = {
        {.gets = false},
        {.is_old = true, .gets = false},
        {.has_flag = true, .gets = true},
        {.is_shared = true, .gets = true},
        {.is_shared = true, .is_old = true, .gets = true},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 1, state);
        w.shares_gpus = rows[i].is_shared;
        w.has_old_master = rows[i].is_old;
        world_add_agent_as(&w, WITH_GPUS, NULL);
        if (rows[i].has_flag)
            allow_gpus(&w);
        world_turn(&w, 1);
        submit(&w, ",'gpus':2", "");
        world_pass(&w, 1);
        EXPECT(&w, 1, "R");
        assert_int_equal(post(&w, "/v2/apps", "{'id':'/all','cmd':'x','scheduler':'daemon'}"), 201);
        world_pass(&w, 3);
        assert_int_equal(world_count(&w, "/all"), 1 + rows[i].gets);
        assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
        assert_int_equal(post(&w, "/v2/apps", "{'id':'/gpu','cmd':'x','gpus':1}"),
                         rows[i].has_flag ? 201 : 422);
        world_close(&w);
    }
}

static void test_apps_stay_off_a_new_agent_whose_gpus_are_not_on_offer(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    world_add_agent_as(&w, WITH_GPUS, NULL);
    submit(&w, ",'gpus':2", "");
    world_pass(&w, 3);
    EXPECT(&w, 1, "R");
    world_add_agent_as(&w, "cpus:4;mem:4096;gpus(ml):4;ports:[31000-31099]", NULL);
    world_add_agent(&w);
    assert_int_equal(post(&w, "/v2/apps", "{'id':'/all','cmd':'x','scheduler':'daemon'}"), 201);
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, "/all"), 1);
    assert_int_equal(world_task(&w, "/all", 0)->agent, 2);
    size_t count = w.node_lists;
    world_pass(&w, 20);
    assert_int_equal(w.node_lists, count);
    w.hides_nodes = true; // then offers have to do
    world_add_agent(&w);
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, "/all"), 2);
    world_close(&w);
}

static void test_instances_follow_a_node_that_moves(void **state)
{
    static const char masters[] = "{\"version\":1,\"authorities\":[\"PEM\"],\"masters\":["
                                  "{\"name\":\"m1\",\"key\":\"aa\",\"address\":\"m1:5050\"}]}";
    static const char moved[] = "{\"slaves\":[{\"id\":\"a0\",\"hostname\":\"new\",\"active\":true,"
                                "\"pid\":\"slave(1)@10.1.0.9:5051\",\"resources\":{\"cpus\":4}}]}";
    struct world w;
    struct roster *roster;
    open_world(&w, 1, state);
    assert_int_equal(
        post(&w, "/v2/apps", "{'id':'/web','cmd':'x','constraints':[['hostname','UNIQUE']]}"), 201);
    turn(&w, 5);
    assert_int_equal(roster_parse(masters, strlen(masters), &roster, NULL), 0);
    w.options.roster = roster;
    world_crash(&w);
    turn(&w, 5);
    size_t lists = w.node_lists;
    world_pass(&w, 30);
    assert_true(w.node_lists > lists);

    struct node_list *list = node_list_new();
    assert_int_equal(node_list_read(list, moved, strlen(moved), NULL), 0);
    marathon_take_nodes(w.core, list, w.now);
    world_store(&w);
    world_crash(&w);
    assert_int_equal(instances_all(w.core)->count, 1);
    MAP_FOREACH (instances_all(w.core), entry) {
        const struct instance *i = entry->value;
        assert_string_equal(i->host, "new");
        assert_string_equal(i->agent_ip, "10.1.0.9");
        assert_string_equal(i->values[0], "new");
    }
    world_close(&w);
    roster_free(roster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_it_tells_who_holds_what),
        cmocka_unit_test(test_a_role_gets_its_own_and_its_parents_reservations),
        cmocka_unit_test(test_what_is_kept_for_a_volume_is_not_for_runs),
        cmocka_unit_test(test_states_and_windows),
        TWICE(test_an_old_instance_counts_with_its_own_size),
        cmocka_unit_test(test_a_closed_node_is_busy_with_any_resource),
        cmocka_unit_test(test_a_lost_agent_of_unknown_size_counts_for_nothing),
        cmocka_unit_test(test_constraints_are_tried_without_an_offer),
        cmocka_unit_test(test_the_master_is_asked_only_while_runs_wait),
        cmocka_unit_test(test_an_offer_adds_its_agent_at_once),
        cmocka_unit_test(test_offers_stand_in_for_a_list_that_is_refused),
        cmocka_unit_test(test_an_old_list_is_not_complete),
        cmocka_unit_test(test_instances_follow_a_node_that_moves),
        cmocka_unit_test(test_runs_get_agents_with_gpus_without_a_flag),
        cmocka_unit_test(test_a_submitters_own_gpus_do_not_count),
        cmocka_unit_test(test_a_cluster_without_gpus_sees_no_new_capability),
        cmocka_unit_test(test_runs_without_gpus_take_such_agents_last),
        cmocka_unit_test(test_a_run_gets_its_type_of_gpu),
        cmocka_unit_test(test_apps_get_such_agents_only_as_before),
        cmocka_unit_test(test_apps_stay_off_a_new_agent_whose_gpus_are_not_on_offer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
