// SPDX-License-Identifier: Apache-2.0
//
// Which waiting run starts next, and which agents a stuck run claims with --run_order=arrival.

#include "marathon/batch/jobs/run.h"
#include "queue_stories.h"

// ---- the order of starts ----

static void test_an_early_element_goes_first_again(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'cpus':4", ",'array':'1-200'");
    act(&w, "1", "cancel", "{'indices':'1-130'}");
    turn(&w, 3);
    act(&w, "70", "requeue", "");
    end(&w, 131, 0);
    end(&w, 70, 0);
    EXPECT(&w, 132, "R");
    world_close(&w);
}

static void test_an_earlier_run_goes_first_again(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'cpus':4", ",'hold':true");
    submit(&w, ",'cpus':3", ",'hold':true");
    submit(&w, ",'cpus':4", "");
    submit(&w, ",'cpus':4", "");
    turn(&w, 3);
    act(&w, "2", "release", "");
    act(&w, "1", "release", "");
    static const unsigned order[] = {3, 1, 2, 4};
    for (size_t i = 0; i < ARRAY_COUNT(order); i++)
        end(&w, order[i], 0);
    world_close(&w);
}

static void test_a_run_that_does_not_fit_holds_up_no_other(void **state)
{
    static const char *const rows[][3] = {
        // What the first run has in `run` and beside it; what the second one has in `run`.
        {",'cpus':5", "", ""},
        {",'mem':5000", "", ""},
        {",'disk':2000", "", ""},
        {",'gpus':1", "", ""},
        {"", ",'ports':3", ""},
        {"", ",'nodes':2", ""},
        {",'placement':{'constraints':[{'attribute':'rack','operator':'IS','value':'a9'}]}", "",
         ",'placement':{'constraints':[{'attribute':'rack','operator':'IS','value':'a0'}]}"},
        {",'placement':{'constraints':[{'attribute':'rack','operator':'UNLIKE','value':'a0'}]}", "",
         ",'placement':{'constraints':[{'attribute':'rack','operator':'LIKE','value':'a0'}]}"},
        {",'placement':{'constraints':[{'attribute':'room','operator':'IS','value':'a0'}]}", "",
         ",'placement':{'constraints':[{'attribute':'rack','operator':'IS','value':'a0'}]}"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open_as(&w, 1, "*", "cpus:4;mem:4096;disk:1000;ports:[31000-31001]");
        allow_gpus(&w);
        w.has_racks = true;
        submit(&w, rows[i][0], rows[i][1]);
        world_turn(&w, 20); // the agent is declined
        submit(&w, rows[i][2], "");
        world_turn(&w, 3);
        if (strcmp(ask(&w, "state=running"), "2") != 0)
            fail_msg("%s%s", rows[i][0], rows[i][1]);
        world_close(&w);
    }
}

static void test_a_run_fits_exactly(void **state)
{
    struct world w;
    (void)state;
    world_open_as(&w, 2, "*", "cpus:4;mem:4096;disk:1000;gpus:2");
    allow_gpus(&w);
    world_use(&w, 1, "cpus:3;mem:4000;gpus:2", false);
    submit(&w, ",'cpus':4,'mem':4096,'disk':1000,'gpus':2", "");
    submit(&w, ",'cpus':1,'mem':96", ",'role':'lab'");
    world_turn(&w, 6);
    assert_string_equal(ask(&w, "state=running"), "1 2");
    world_close(&w);
}

// ---- claims ----

static void free_one_cpu(struct world *w, unsigned agent)
{
    size_t i = 0;
    while (w->tasks[i].is_over || w->tasks[i].agent != agent)
        i++;
    exit_task(w, &w->tasks[i], 0);
    world_turn(w, 3);
}

// Fills the agents with small tasks. The next run has the number 100.
static void fill(struct world *w, size_t agents, void **state)
{
    open_world(w, agents, state);
    keep_arrival_order(w);
    allow_gpus(w);
    w->has_racks = true;
    submit(w, "", ",'array':'1-99'");
    world_turn(w, 3);
    act(w, "1", "cancel", "{'states':['pending']}");
}

static void test_a_claim_begins_after_a_minute_and_ends_with_its_run(void **state)
{
    static const char *const rows[] = {",'cpus':4", ",'mem':4096"};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        fill(&w, 1, state);
        submit(&w, rows[i], "");
        submit(&w, "", ",'array':'1-3'");
        free_one_cpu(&w, 0);
        skip_time(&w, 55);
        free_one_cpu(&w, 0);
        EXPECT(&w, 101, "RRr");
        skip_time(&w, 10);
        free_one_cpu(&w, 0);
        EXPECT(&w, 101, "RRr");
        act(&w, "100", "hold", "");
        world_turn(&w, 3);
        EXPECT(&w, 101, "RRR");
        act(&w, "100", "release", ""); // its minute begins anew
        submit(&w, "", "");
        free_one_cpu(&w, 0);
        EXPECT(&w, 104, "R");
        world_close(&w);
    }
}

static void test_a_run_claims_the_freest_agent_and_no_more(void **state)
{
    struct world w;
    fill(&w, 2, state);
    submit(&w, ",'cpus':4", "");
    submit(&w, ",'cpus':3.5", ""); // only the first that is stuck may claim
    free_one_cpu(&w, 0);
    free_one_cpu(&w, 1);
    free_one_cpu(&w, 1);
    skip_time(&w, 65);
    unsigned pair = submit(&w, "", ",'nodes':2");
    unsigned small = submit(&w, "", ",'array':'1-3'");
    world_turn(&w, 60);
    EXPECT(&w, pair, "r");
    EXPECT(&w, small, "Rrr");
    assert_int_equal(task_of(&w, small, 0)->agent, 0);
    world_close(&w);
}

static void test_a_run_claims_no_agent_that_is_of_no_use(void **state)
{
    static const char *const rows[] = {
        ",'cpus':4,'placement':{'constraints':[{'attribute':'rack','operator':'IS','value':'a9'}]}",
        ",'cpus':4,'mem':5000",
        ",'cpus':4,'gpus':1",
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        fill(&w, 2, state);
        submit(&w, rows[i], "");
        free_one_cpu(&w, 0);
        skip_time(&w, 65);
        submit(&w, "", "");
        world_turn(&w, 3);
        EXPECT(&w, 101, "R");
        world_close(&w);
    }
}

// An app's task does not end by itself.
static void test_a_run_does_not_count_on_the_room_of_apps(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    keep_arrival_order(&w);
    assert_int_equal(post(&w, "/v2/apps", "{'id':'/web','cmd':'x','cpus':1}"), 201);
    world_turn(&w, 5);
    submit(&w, ",'cpus':4", "");
    world_turn(&w, 5);
    skip_time(&w, 65);
    submit(&w, "", "");
    world_turn(&w, 3);
    EXPECT(&w, 2, "R");
    world_close(&w);
}

static void test_a_run_claims_an_agent_for_its_gpus(void **state)
{
    struct world w;
    (void)state;
    world_open_as(&w, 1, "*", "cpus:8;mem:4096;gpus:2");
    keep_arrival_order(&w);
    allow_gpus(&w);
    submit(&w, ",'gpus':1", "");
    world_turn(&w, 3);
    submit(&w, ",'gpus':2", "");
    world_turn(&w, 3);
    skip_time(&w, 65);
    submit(&w, ",'gpus':1", "");
    world_turn(&w, 3);
    EXPECT(&w, 3, "r");
    assert_true(runs_owner.needs_all_offers(w.core));
    world_close(&w);
}

static void test_only_the_first_stuck_run_claims(void **state)
{
    struct world w;
    fill(&w, 2, state);
    for (int agent = 0; agent < 2; agent++) {
        submit(&w,
               FORMAT(&w,
                      ",'cpus':4,'placement':{'constraints':[{'attribute':'rack','operator':'IS','"
                      "value':'a%d'}]}",
                      agent),
               "");
        free_one_cpu(&w, (unsigned)agent);
    }
    skip_time(&w, 65);
    submit(&w, "", ",'array':'1-2'");
    world_turn(&w, 3);
    EXPECT(&w, 102, "Rr");
    assert_int_equal(task_of(&w, 102, 0)->agent, 1);
    world_close(&w);
}

static void test_each_element_waits_its_own_minute(void **state)
{
    struct world w;
    fill(&w, 1, state);
    submit(&w, ",'cpus':2", ",'array':'1-2'");
    free_one_cpu(&w, 0);
    skip_time(&w, 65);
    free_one_cpu(&w, 0);
    EXPECT(&w, 100, "Rr");
    submit(&w, "", "");
    free_one_cpu(&w, 0);
    EXPECT(&w, 102, "R");
    world_close(&w);
}

static void test_a_run_does_not_count_on_an_agent_that_is_away(void **state)
{
    struct world w;
    fill(&w, 2, state);
    world_lose_agent(&w, 1);
    submit(&w, ",'cpus':4", ",'nodes':2");
    free_one_cpu(&w, 0);
    skip_time(&w, 65);
    submit(&w, "", "");
    world_turn(&w, 3);
    EXPECT(&w, 101, "R");
    world_close(&w);
}

// The master offers only the agent on which a task has ended.
static void test_a_run_on_several_nodes_asks_for_the_other_agents(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':4", ",'array':'1-3'");
    world_turn(&w, 3);
    assert_false(runs_owner.needs_all_offers(w.core));
    submit(&w, "", ",'nodes':2");
    assert_true(runs_owner.needs_all_offers(w.core));
    act(&w, "4", "hold", "");
    assert_false(runs_owner.needs_all_offers(w.core));
    world_close(&w);
}

static void test_a_round_launches_only_so_many(void **state)
{
    struct world w;
    open_world(&w, 8, state);
    submit(&w, ",'cpus':0.001,'mem':0.1", ",'array':'1-1000','nodes':8");
    world_turn(&w, 1);
    assert_int_equal(w.task_count, 1000);
    world_close(&w);
}

static void test_a_waiting_run_asks_for_the_guarantee_of_its_role(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'1-4','yields':true");
    world_turn(&w, 3);
    w.claims[w.role_claims++] =
        (struct room_role){.name = "lab", .guarantee.of = {[ROOM_CPUS] = 1000}};
    world_pass(&w, 30);
    assert_int_equal(w.task_count, 4);
    EXPECT(&w, 1, "RRRR");
    submit(&w, "", ",'role':'lab'");
    world_pass(&w, 60);
    EXPECT(&w, 5, "R");
    world_close(&w);
}

// Two agents of 4 cpus share a host.
static void test_claims_go_by_agents_and_not_by_hosts(void **state)
{
    for (int cpus = 4; cpus <= 5; cpus++) {
        struct world w;
        open_world(&w, 2, state);
        keep_arrival_order(&w);
        strcpy(w.agents[0].name, "a0@h");
        strcpy(w.agents[1].name, "a1@h");
        submit(&w, "", ",'array':'1-8'");
        world_turn(&w, 3);
        submit(&w, FORMAT(&w, ",'cpus':%d", cpus), "");
        free_one_cpu(&w, 0);
        skip_time(&w, 65);
        submit(&w, "", "");
        world_turn(&w, 3);
        EXPECT(&w, 10, cpus == 4 ? "r" : "R");
        world_close(&w);
    }
}

static void test_one_round_takes_the_queues_in_order(void **state)
{
    for (unsigned kinds = 1; kinds <= 9; kinds += 4) {
        struct world w;
        open_world(&w, 1, state);
        for (unsigned i = 0; i < 12; i++)
            submit(&w, FORMAT(&w, ",'mem':%u", 10 + i % kinds), "");
        world_turn(&w, 1);
        assert_string_equal(ask(&w, "state=running"), "1 2 3 4");
        world_close(&w);
    }
}

// The agent has a part of each resource free, and a task of another run has the rest.
static void test_a_run_claims_only_if_it_would_fit(void **state)
{
    static const struct {
        const char *needs;
        bool fits;
    } rows[] = {
        {",'gpus':2", true},      {",'gpus':3", false},  {",'cpus':8", true},
        {",'cpus':8.001", false}, {",'mem':4096", true}, {",'mem':4097", false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open_as(&w, 1, "*", "cpus:8;mem:4096;gpus:2");
        keep_arrival_order(&w);
        allow_gpus(&w);
        submit(&w, ",'gpus':1", "");
        world_turn(&w, 3);
        submit(&w, rows[i].needs, "");
        world_turn(&w, 3);
        skip_time(&w, 65);
        submit(&w, "", "");
        world_turn(&w, 3);
        EXPECT(&w, 3, rows[i].fits ? "r" : "R");
        world_close(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_an_early_element_goes_first_again),
        TWICE(test_an_earlier_run_goes_first_again),
        cmocka_unit_test(test_a_run_that_does_not_fit_holds_up_no_other),
        cmocka_unit_test(test_a_run_fits_exactly),
        cmocka_unit_test(test_a_claim_begins_after_a_minute_and_ends_with_its_run),
        cmocka_unit_test(test_a_run_claims_the_freest_agent_and_no_more),
        cmocka_unit_test(test_a_run_claims_no_agent_that_is_of_no_use),
        cmocka_unit_test(test_a_run_does_not_count_on_the_room_of_apps),
        cmocka_unit_test(test_a_run_claims_an_agent_for_its_gpus),
        cmocka_unit_test(test_only_the_first_stuck_run_claims),
        cmocka_unit_test(test_each_element_waits_its_own_minute),
        cmocka_unit_test(test_a_run_does_not_count_on_an_agent_that_is_away),
        cmocka_unit_test(test_a_run_on_several_nodes_asks_for_the_other_agents),
        cmocka_unit_test(test_a_round_launches_only_so_many),
        cmocka_unit_test(test_a_waiting_run_asks_for_the_guarantee_of_its_role),
        cmocka_unit_test(test_claims_go_by_agents_and_not_by_hosts),
        cmocka_unit_test(test_one_round_takes_the_queues_in_order),
        cmocka_unit_test(test_a_run_claims_only_if_it_would_fit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
