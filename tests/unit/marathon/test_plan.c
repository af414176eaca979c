// SPDX-License-Identifier: Apache-2.0
//
// Backfill: the plan of the first run that waits, windows and reservations, and what waiting runs
// are told.

#include "marathon/batch/queue/queue_parts.h"
#include "queue_stories.h"

#define MANY ",'array':'1-100000'"

// cid has one of the agents for an hour, and bob waits for all of them. Returns bob's number.
static unsigned wait_for_all(struct world *w, size_t agents, int blockers_limit_s, void **state)
{
    open_world(w, agents, state);
    job(w, "cid", 4, blockers_limit_s, "");
    world_turn(w, 3);
    unsigned bob = job(w, "bob", 4, HOUR, FORMAT(w, ",'nodes':%zu", agents));
    world_turn(w, 3);
    return bob;
}

// ---- passing ----

static void test_only_runs_that_end_in_time_pass(void **state)
{
    struct world w;
    unsigned bob = wait_for_all(&w, 4, HOUR, state);
    int64_t start = now_ms(&w) + HOUR * 1000;
    skip_time(&w, 10 * MINUTE);
    unsigned endless = job(&w, "ann", 1, 0, ""), slow = job(&w, "dan", 1, 51 * MINUTE, "");
    unsigned graced = submit(&w,
                             ",'user':'eve','maxCompletionTime':60,'taskKillGracePeriodSeconds':"
                             "3600,'env':{'MESOS_GRACE_AT_LIMIT':'1'}",
                             "");
    unsigned quick = job(&w, "dan", 1, 49 * MINUTE, "");
    world_turn(&w, 5);
    IS(&w, quick, "RUNNING");
    IS(&w, endless, "Priority");
    IS(&w, slow, "Priority");
    IS(&w, graced, "Priority");
    IS(&w, bob, "Resources");
    PLACE_IS(&w, bob, 1);
    STARTS_AT(&w, bob, start);
    STARTS_AT(&w, slow, start + HOUR * 1000);
    end_oldest(&w, "dan");
    skip_time(&w, 49 * MINUTE);
    end_oldest(&w, "cid");
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// A history of short elements is no promise.
static void test_a_guess_lets_no_run_pass(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    job(&w, "cid", 4, HOUR, "");
    job(&w, "ann", 4, 0, MANY);
    world_turn(&w, 3);
    for (int i = 0; i < 3; i++)
        end_oldest(&w, "ann");
    job(&w, "bob", 4, HOUR, ",'nodes':2");
    world_turn(&w, 3);
    end_oldest(&w, "ann");
    assert_int_equal(count_of(&w, "ann"), 0);
    world_close(&w);
}

static void test_long_runs_take_what_the_first_does_not_need(void **state)
{
    struct world w;
    open_world(&w, 4, state);
    job(&w, "cid", 4, HOUR, ",'nodes':2");
    world_turn(&w, 5);
    unsigned bob = job(&w, "bob", 3, HOUR, ",'nodes':3");
    world_turn(&w, 3);
    job(&w, "ann", 1, 0, MANY);
    world_turn(&w, 5);
    assert_int_equal(count_of(&w, "ann"), 4 + 1); // a whole agent, and a CPU beside bob
    end_oldest(&w, "cid");
    end_oldest(&w, "cid");
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

static void test_the_shortest_run_gets_the_gap(void **state)
{
    struct world w;
    wait_for_all(&w, 2, HOUR, state);
    unsigned slow = job(&w, "ann", 4, 30 * MINUTE, ""), quick = job(&w, "ann", 4, MINUTE, "");
    world_turn(&w, 3);
    IS(&w, quick, "RUNNING");
    end_oldest(&w, "ann");
    IS(&w, slow, "RUNNING");
    world_close(&w);
}

static void test_users_share_a_gap(void **state)
{
    struct world w;
    wait_for_all(&w, 5, HOUR, state);
    job(&w, "ann", 1, 10 * MINUTE, MANY);
    job(&w, "dan", 1, 10 * MINUTE, MANY);
    world_turn(&w, 3);
    assert_int_equal(count_of(&w, "ann"), 8);
    assert_int_equal(count_of(&w, "dan"), 8);
    world_close(&w);
}

static void test_a_run_on_several_nodes_fills_a_gap(void **state)
{
    struct world w;
    wait_for_all(&w, 4, HOUR, state);
    unsigned slow = job(&w, "ann", 4, 2 * HOUR, ",'nodes':2");
    unsigned quick = job(&w, "ann", 4, MINUTE, ",'nodes':3");
    world_turn(&w, 5);
    IS(&w, quick, "RUNNING");
    IS(&w, slow, "Priority");
    world_close(&w);
}

// What has refused one run must not refuse another that needs less of it.
static void test_a_shortage_refuses_only_runs_that_meet_it(void **state)
{
    struct world w;
    wait_for_all(&w, 3, HOUR, state);
    job(&w, "eve", 2, 30 * MINUTE, "");
    world_turn(&w, 3);
    unsigned large = job(&w, "ann", 3, MINUTE, ",'nodes':2");
    unsigned wide = job(&w, "ann", 1, MINUTE, ",'nodes':3");
    unsigned small = job(&w, "ann", 2, MINUTE, ",'nodes':2");
    world_turn(&w, 5);
    IS(&w, large, "Priority");
    IS(&w, wide, "Priority");
    IS(&w, small, "RUNNING");
    world_close(&w);
}

// ---- the first run gets its nodes ----

// Each newcomer has used less than bob.
static void test_a_run_for_all_nodes_is_not_starved(void **state)
{
    for (int row = 0; row < 4; row++) {
        struct world w;
        open_world(&w, 3, state);
        w.hides_nodes = row >= 2;
        job(&w, "bob", 4, 0, "");
        skip_time(&w, MINUTE);
        end_all(&w);
        job(&w, "ann", 1, row % 2 == 0 ? 0 : 2 * DAY, MANY);
        world_turn(&w, 3);
        skip_time(&w, MINUTE);
        unsigned bob = job(&w, "bob", 4, 0, ",'nodes':3");
        world_turn(&w, 3);
        end_oldest(&w, "ann");
        skip_time(&w, DAY);
        for (int i = 0; i < 11; i++) {
            job(&w, FORMAT(&w, "new%d", i), 1, 0, "");
            end_oldest(&w, "ann");
        }
        world_turn(&w, 3);
        IS(&w, bob, "RUNNING");
        world_close(&w);
    }
}

static void test_a_run_without_a_limit_is_planned_with_three_days(void **state)
{
    struct world w;
    unsigned bob = wait_for_all(&w, 4, 0, state);
    assert_false(json_tree_has(element(&w, bob), "expectedStart"));
    unsigned slow = job(&w, "ann", 1, 73 * HOUR, ""), quick = job(&w, "ann", 1, 71 * HOUR, "");
    world_turn(&w, 5);
    IS(&w, slow, "Priority");
    IS(&w, quick, "RUNNING");
    end_all(&w);
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// The oldest task never ends, but the tasks on the other agents keep ending.
static void test_a_run_holds_an_agent_whose_tasks_keep_ending(void **state)
{
    for (int nodes = 1; nodes <= 3; nodes++) {
        struct world w;
        open_world(&w, 1, state);
        job(&w, "cid", 1, 0, "");
        world_turn(&w, 3);
        for (int i = 0; i < 4; i++)
            world_add_agent(&w);
        job(&w, "ann", 1, 0, MANY);
        world_turn(&w, 3);
        unsigned bob = job(&w, "bob", 4, HOUR, FORMAT(&w, ",'nodes':%d", nodes));
        for (int i = 0; i < 100 && count_of(&w, "bob") == 0; i++) {
            skip_time(&w, 1);
            end_oldest(&w, "ann");
            assert_true(count_of(&w, "ann") >= (size_t)(4 * (4 - nodes)));
        }
        IS(&w, bob, "RUNNING");
        world_close(&w);
    }
}

static void test_runs_for_other_nodes_get_plans_too(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    allow_gpus(&w);
    world_add_agent_as(&w, "cpus:1;mem:4096;gpus:1", NULL);
    submit(&w, ",'user':'cid','gpus':1,'maxCompletionTime':9999", "");
    world_turn(&w, 3);
    job(&w, "ann", 1, 0, MANY);
    world_turn(&w, 3);
    unsigned gpu = submit(&w, ",'user':'dan','gpus':1", ""), bob = job(&w, "bob", 4, 0, "");
    PLACE_IS(&w, gpu, 1);
    IS(&w, bob, "Resources");
    for (int i = 0; i < 4; i++)
        end_oldest(&w, "ann");
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

static void test_a_plan_heeds_constraints(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    w.has_racks = true;
    job(&w, "ann", 1, 0, MANY);
    world_turn(&w, 3);
    unsigned bob = submit(&w,
                          ",'user':'bob','cpus':4,'placement':{'constraints':[{'attribute':'rack',"
                          "'operator':'IS','value':'a1'}]}",
                          "");
    for (int i = 0; i < 8; i++)
        end_oldest(&w, "ann");
    assert_int_equal(task_of(&w, bob, 0)->agent, 1);
    assert_int_equal(count_of(&w, "ann"), 4);
    world_close(&w);
}

// ---- who holds no plan ----

static void test_a_run_that_cannot_start_holds_no_plan(void **state)
{
    enum { HELD, LIMITED, TOO_LARGE, APP, FRAMEWORK, DRAINED, AWAY, LATER, ROWS };
    static const char *const reasons[ROWS] = {"Held",      "UserLimit",   "NeverFits", "Resources",
                                              "Resources", "Maintenance", "Resources", "BeginTime"};
    for (int row = 0; row < ROWS; row++) {
        struct world w;
        open_world(&w, 2, state);
        if (row == APP)
            assert_int_equal(post(&w, "/v2/apps", "{'id':'/web','cmd':'x','cpus':1}"), 201);
        if (row == FRAMEWORK)
            world_use(&w, 0, "cpus:1", false);
        job(&w, "cid", 1, HOUR, "");
        world_turn(&w, 5);
        if (row == LIMITED)
            put(&w, "users/bob", "{'maxCpus':7}");
        w.agents[1].is_deactivated = row == DRAINED;
        if (row == AWAY)
            world_lose_agent(&w, 1);
        const char *more = row == HELD    ? ",'hold':true"
                           : row == LATER ? ",'begin':1800000000000"
                                          : "";
        unsigned bob =
            job(&w, "bob", 4, HOUR, FORMAT(&w, ",'nodes':%d%s", row == TOO_LARGE ? 3 : 2, more));
        skip_time(&w, 10);
        if (row == AWAY) // it may come back soon
            skip_time(&w, 10 * MINUTE);
        unsigned ann = job(&w, "ann", 1, 0, "");
        world_turn(&w, 3);
        IS(&w, bob, reasons[row]);
        IS(&w, ann, "RUNNING");
        world_close(&w);
    }
}

// The list of nodes says that it fits, but no offer has its ports.
static void test_a_run_that_no_offer_fits_loses_its_plan(void **state)
{
    struct world w;
    (void)state;
    world_open_as(&w, 1, "*", "cpus:4;mem:4096;ports:[31000-31001]");
    job(&w, "bob", 4, 0, ",'ports':3");
    unsigned ann = job(&w, "ann", 1, 0, "");
    world_pass(&w, 40);
    IS(&w, ann, "RUNNING");
    world_close(&w);
}

static void test_runs_that_never_fit_use_up_no_plans(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    job(&w, "ann", 1, 0, MANY);
    world_turn(&w, 3);
    for (int i = 0; i < 100; i++)
        job(&w, i % 2 == 0 ? "bob" : FORMAT(&w, "u%d", i), 5 + i, 0, "");
    unsigned bob = job(&w, "bob", 4, 0, "");
    PLACE_IS(&w, bob, 1);
    for (int i = 0; i < 4; i++)
        end_oldest(&w, "ann");
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// ---- no plan stops the cluster for ever ----

static void test_light_users_pass_an_assumed_start_for_an_hour(void **state)
{
    struct world w;
    wait_for_all(&w, 4, 0, state);
    skip_time(&w, MINUTE);
    unsigned heavy = job(&w, "cid", 1, 0, "");
    job(&w, "ann", 1, 0, MANY);
    world_turn(&w, 3);
    IS(&w, heavy, "Priority");
    assert_int_equal(count_of(&w, "ann"), 16 / 3);
    skip_time(&w, HOUR);
    unsigned late = job(&w, "dan", 1, 0, "");
    world_turn(&w, 3);
    IS(&w, late, "Priority");
    world_close(&w);
}

static void test_runs_pass_a_task_that_outlives_its_assumed_length(void **state)
{
    struct world w;
    unsigned bob = wait_for_all(&w, 2, 0, state);
    unsigned endless = job(&w, "dan", 4, 0, "");
    skip_time(&w, 71 * HOUR);
    IS(&w, endless, "Priority");
    skip_time(&w, 2 * HOUR);
    IS(&w, endless, "RUNNING");
    assert_int_equal(count_of(&w, "cid"), 1);
    end_all(&w);
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// Each takes longer than is assumed, and they never end together.
static void test_long_runs_without_a_limit_starve_no_wide_one(void **state)
{
    enum { LENGTH_H = 100 };
    struct world w;
    int started_h[100] = {0}, hours = 0;
    unsigned bob = 0;
    open_world(&w, 2, state);
    job(&w, "cid", 4, 0, "");
    for (size_t seen = 0; count_of(&w, "bob") == 0 && hours < 400; hours++) {
        if (hours == 15)
            job(&w, "ann", 4, 0, MANY);
        if (hours == 16)
            bob = job(&w, "bob", 4, HOUR, ",'nodes':2");
        for (size_t i = 0; i < seen; i++)
            if (!w.tasks[i].is_over && hours - started_h[i] >= LENGTH_H)
                exit_task(&w, &w.tasks[i], 0);
        world_turn(&w, 3);
        for (; seen < w.task_count; seen++)
            started_h[seen] = hours;
        skip_time(&w, HOUR);
    }
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

static void test_a_far_plan_stops_no_run_without_a_limit(void **state)
{
    for (int is_closed = 0; is_closed <= 1; is_closed++) {
        struct world w;
        open_world(&w, 2, state);
        if (is_closed)
            world_set_window(&w, 0, MINUTE, 90 * DAY);
        else
            job(&w, "cid", 0.1, 90 * DAY, "");
        world_turn(&w, 3);
        job(&w, "bob", 4, HOUR, ",'nodes':2");
        world_turn(&w, 3);
        unsigned slow = job(&w, "dan", 1, 91 * DAY, "");
        for (int i = 0; i < 2; i++) {
            unsigned endless = job(&w, "ann", 1, 0, "");
            world_turn(&w, 3);
            IS(&w, endless, "RUNNING");
        }
        assert_string_not_equal(word_of(&w, slow), "RUNNING");
        world_close(&w);
    }
}

static void test_a_plan_outlasts_a_short_interruption(void **state)
{
    for (int is_away = 0; is_away <= 1; is_away++) {
        struct world w;
        unsigned bob = wait_for_all(&w, 3, HOUR, state);
        job(&w, "ann", 1, 0, MANY);
        for (int i = 0; i < 4; i++) {
            if (is_away)
                world_lose_agent(&w, 2);
            else
                assert_int_equal(post(&w, "/v2/apps", "{'id':'/web','cmd':'x','user':'web'}"), 201);
            world_pass(&w, 12);
            job(&w, FORMAT(&w, "new%d", i), 1, 0, ""); // it brings a round
            world_turn(&w, 3);
            if (is_away)
                world_return_agent(&w, 2);
            else
                expect_answer(&w, "DELETE", "/v2/apps/web?force=true", "", 200, "");
            world_pass(&w, 12);
            skip_time(&w, 5 * MINUTE);
        }
        assert_int_equal(count_of(&w, "ann"), 0);
        end_oldest(&w, "cid");
        IS(&w, bob, "RUNNING");
        world_close(&w);
    }
}

static void test_a_cancel_does_not_extend_the_limit(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    w.ends_slowly = true;
    unsigned ann = submit(
        &w, ",'user':'ann','maxCompletionTime':3600,'taskKillGracePeriodSeconds':1000000", "");
    world_turn(&w, 3);
    job(&w, "bob", 4, HOUR, ",'nodes':2");
    skip_time(&w, 10 * MINUTE);
    act(&w, FORMAT(&w, "%u", ann), "cancel", "");
    world_turn(&w, 3);
    assert_in_range(w.tasks[0].grace_ns / NS_PER_S, 50 * MINUTE - 5, 50 * MINUTE);
    world_close(&w);
}

static void test_the_grace_period_of_a_kill_is_a_gap(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    w.ends_slowly = true;
    unsigned ann = submit(&w, ",'user':'ann','taskKillGracePeriodSeconds':3600", "");
    world_turn(&w, 3);
    unsigned bob = job(&w, "bob", 4, HOUR, ",'nodes':2");
    act(&w, FORMAT(&w, "%u", ann), "cancel", "");
    STARTS_AT(&w, bob, now_ms(&w) + HOUR * 1000);
    unsigned quick = job(&w, "dan", 1, 30 * MINUTE, "");
    world_turn(&w, 3);
    IS(&w, quick, "RUNNING");
    world_close(&w);
}

// An old agent does not end a task whose executor is stuck.
static void test_no_plan_counts_on_a_task_that_outlives_its_end(void **state)
{
    for (int is_killed = 0; is_killed < 2; is_killed++) {
        struct world w;
        open_world(&w, 2, state);
        w.ends_slowly = true;
        unsigned cid = job(&w, "cid", 4, is_killed ? 0 : 5 * HOUR, "");
        world_turn(&w, 3);
        skip_time(&w, 5 * HOUR);
        w.loses_calls = is_killed;
        if (is_killed)
            act(&w, FORMAT(&w, "%u", cid), "cancel", "");
        world_turn(&w, 1);
        w.loses_calls = false;
        unsigned bob = job(&w, "bob", 4, HOUR, ",'nodes':2");
        unsigned brief = job(&w, "ann", 1, 5 * MINUTE, ""), slow = job(&w, "ann", 1, HOUR, "");
        world_pass(&w, 50);
        IS(&w, brief, "Priority");
        STARTS_AT(&w, bob, now_ms(&w));
        world_pass(&w, 15);
        IS(&w, brief, "RUNNING");
        IS(&w, slow, "Priority");
        assert_false(json_tree_has(element(&w, bob), "expectedStart"));
        skip_time(&w, HOUR);
        IS(&w, slow, "RUNNING");
        world_close(&w);
    }
}

// It may have ended while no service was there.
static void test_a_new_service_waits_a_minute_for_a_late_task(void **state)
{
    struct world w;
    wait_for_all(&w, 2, HOUR, state);
    skip_time(&w, 2 * HOUR);
    world_crash(&w);
    unsigned brief = job(&w, "ann", 1, 5 * MINUTE, "");
    world_pass(&w, 50);
    IS(&w, brief, "Priority");
    world_pass(&w, 15);
    IS(&w, brief, "RUNNING");
    world_close(&w);
}

// ---- sweeps ----

// The runs are short enough for the gap, and it has two nodes.
static void test_a_sweep_gets_past_runs_that_a_constraint_keeps_off_a_gap(void **state)
{
    struct world w;
    wait_for_all(&w, WORLD_AGENTS_MAX, HOUR, state);
    for (int i = 0; i < 3000; i++)
        submit(&w,
               FORMAT(&w,
                      ",'user':'ann','mem':%g,'maxCompletionTime':60,'placement':{'constraints':["
                      "{'attribute':'@hostname','operator':'IS','value':'a1'}]}",
                      10 + i / 8.0),
               ",'nodes':2");
    unsigned later = job(&w, "ann", 1, MINUTE, "");
    world_turn(&w, 20);
    IS(&w, later, "RUNNING");
    assert_false(order_of(w.core)->is_sweeping);
    world_close(&w);
}

// One round cannot try all these kinds, neither in turn nor for the gap.
static void test_a_sweep_comes_to_rest(void **state)
{
    struct world w;
    open_world(&w, 8, state);
    job(&w, "cid", 4, HOUR, ",'nodes':7");
    world_turn(&w, 5);
    job(&w, "bob", 4, HOUR, ",'nodes':7");
    world_turn(&w, 3);
    for (int i = 0; i < 13000; i++)
        submit(&w,
               FORMAT(&w, ",'user':'u%d','mem':%g,'maxCompletionTime':60", i % 20, 10 + i / 8.0),
               ",'nodes':2");
    world_turn(&w, 12);
    assert_false(order_of(w.core)->is_sweeping);
    world_close(&w);
}

// ---- offers ----

static void test_a_plan_keeps_no_offer_and_apps_go_first(void **state)
{
    struct world w;
    wait_for_all(&w, 4, HOUR, state);
    job(&w, "ann", 1, 0, MANY);
    for (int i = 0; i < 100; i++) {
        world_turn(&w, 1);
        for (size_t agent = 0; agent < w.agent_count; agent++)
            assert_false(w.agents[agent].is_offered);
    }
    assert_int_equal(count_of(&w, "ann"), 0);
    assert_int_equal(post(&w, "/v2/apps", "{'id':'/web','cmd':'x','cpus':1,'user':'web'}"), 201);
    world_turn(&w, 5);
    assert_int_equal(count_of(&w, "web"), 1);
    world_pass(&w, 15);
    assert_int_equal(count_of(&w, "ann"), 0);
    skip_time(&w, 10 * MINUTE); // bob could now only start after the app
    assert_int_equal(count_of(&w, "ann"), 11);
    world_close(&w);
}

static void test_no_offer_is_kept_for_an_element_whose_nodes_are_busy(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    job(&w, "bob", 4, 0, ",'nodes':2,'array':'1-9'");
    for (int i = 0; i < 10; i++) {
        world_turn(&w, 1);
        for (size_t agent = 0; agent < w.agent_count; agent++)
            assert_false(w.agents[agent].is_offered);
    }
    assert_int_equal(count_of(&w, "bob"), 2);
    world_close(&w);
}

static void test_declined_offers_come_back_when_the_plan_ends(void **state)
{
    static const char *const verbs[] = {"cancel", "hold"};
    for (size_t i = 0; i < ARRAY_COUNT(verbs); i++) {
        struct world w;
        unsigned bob = wait_for_all(&w, 2, HOUR, state);
        unsigned ann = job(&w, "ann", 1, 0, "");
        world_turn(&w, 10);
        IS(&w, ann, "Priority");
        act(&w, FORMAT(&w, "%u", bob), verbs[i], "");
        world_turn(&w, 3);
        IS(&w, ann, "RUNNING");
        world_close(&w);
    }
}

static void test_a_run_starts_when_another_framework_has_left(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    for (unsigned agent = 0; agent < 3; agent++)
        world_use(&w, agent, "cpus:1", false);
    unsigned bob = job(&w, "bob", 4, 0, ",'nodes':3");
    for (unsigned agent = 0; agent < 3; agent++) {
        world_pass(&w, 1);
        world_use(&w, agent, "cpus:1", true);
    }
    world_pass(&w, 10);
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// ---- maintenance ----

static void test_runs_keep_out_of_a_window(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    world_set_window(&w, 0, HOUR, HOUR);
    int64_t end = now_ms(&w) + 2 * HOUR * 1000;
    unsigned slow = job(&w, "ann", 1, 61 * MINUTE, ""), endless = job(&w, "ann", 1, 0, "");
    unsigned quick = job(&w, "bob", 1, 59 * MINUTE, "");
    world_turn(&w, 5);
    IS(&w, quick, "RUNNING");
    IS(&w, slow, "Maintenance");
    IS(&w, endless, "Maintenance");
    STARTS_AT(&w, slow, end);
    end_all(&w);
    skip_time(&w, 2 * HOUR);
    IS(&w, slow, "RUNNING");
    IS(&w, endless, "RUNNING");
    world_close(&w);
}

static void test_a_far_window_stops_no_run_without_a_limit(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    world_set_window(&w, 0, 2 * DAY, HOUR);
    unsigned slow = job(&w, "ann", 1, 3 * DAY, ""), endless = job(&w, "ann", 1, 0, "");
    world_turn(&w, 5);
    IS(&w, slow, "Maintenance");
    IS(&w, endless, "RUNNING");
    world_close(&w);
}

static void test_a_run_starts_when_its_window_is_cancelled(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    world_set_window(&w, 0, HOUR, HOUR);
    unsigned slow = job(&w, "ann", 1, 2 * HOUR, "");
    world_turn(&w, 5);
    world_set_window(&w, 0, 0, 0);
    world_pass(&w, 6);
    IS(&w, slow, "RUNNING");
    world_close(&w);
}

static void test_the_plan_begins_after_a_window(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    world_set_window(&w, 0, HOUR, HOUR);
    int64_t end = now_ms(&w) + 2 * HOUR * 1000;
    unsigned bob = job(&w, "bob", 4, 2 * HOUR, ",'nodes':2");
    world_turn(&w, 3);
    unsigned slow = job(&w, "ann", 1, 3 * HOUR, ""), quick = job(&w, "ann", 1, 119 * MINUTE, "");
    world_turn(&w, 3);
    IS(&w, bob, "Maintenance");
    STARTS_AT(&w, bob, end);
    IS(&w, slow, "Priority");
    assert_int_equal(task_of(&w, quick, 0)->agent, 1);
    end_all(&w);
    skip_time(&w, 2 * HOUR);
    IS(&w, bob, "RUNNING");
    world_close(&w);
}

// ---- reservations ----

static void reserve(struct world *w, const char *name, int in_s, int length_s, const char *more)
{
    int64_t start = now_ms(w) + INT64_C(1000) * in_s;
    put(w, FORMAT(w, "reservations/%s", name),
        FORMAT(w, "{'start':%lld,'end':%lld,%s}", (long long)start,
               (long long)start + 1000LL * length_s, more));
}

static void test_a_reservation(void **state)
{
    for (int is_by_arrival = 0; is_by_arrival <= 1; is_by_arrival++) {
        struct world w;
        open_world(&w, 2, state);
        if (is_by_arrival)
            keep_arrival_order(&w);
        put(&w, "accounts/class", "{'users':['bob']}");
        reserve(&w, "course", HOUR, HOUR, "'hosts':['a1'],'accounts':['class']");
        int64_t start = now_ms(&w) + HOUR * 1000;
        world_turn(&w, 1);
        world_crash(&w);
        unsigned bob = job(&w, "bob", 1, MINUTE, ",'reservation':'course','array':'1-5'");
        unsigned slow = job(&w, "ann", 4, 2 * HOUR, ",'array':'1-2'");
        unsigned quick = job(&w, "ann", 4, 30 * MINUTE, "");
        world_turn(&w, 5);
        assert_int_equal(task_of(&w, slow, 0)->agent, 0);
        assert_int_equal(task_of(&w, quick, 0)->agent, 1);
        IS(&w, bob, "Reservation");
        STARTS_AT(&w, bob, start);
        end(&w, quick, 0);
        IS(&w, slow + 1, "Reservation");
        skip_time(&w, HOUR);
        assert_int_equal(count_of(&w, "bob"), 4);
        assert_int_equal(task_of(&w, bob, 0)->agent, 1);
        for (int i = 0; i < 5; i++)
            end_oldest(&w, "bob");
        IS(&w, slow + 1, "Reservation");
        skip_time(&w, HOUR);
        IS(&w, slow + 1, "RUNNING");
        world_close(&w);
    }
}

static void test_who_may_use_a_reservation(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    job(&w, "cid", 1, 0, "");
    world_turn(&w, 3);
    reserve(&w, "r", MINUTE, HOUR, "'hosts':['a0'],'users':['bob']");
    assert_non_null(strstr(w.answer.warning, "1 task of other jobs"));
    expect_answer(&w, "POST", "/v1/runs", "{'reservation':'r','run':{'cmd':'x','user':'ann'}}", 422,
                  "is not for the user");
    expect_answer(&w, "POST", "/v1/runs", "{'reservation':'s','run':{'cmd':'x','user':'bob'}}", 422,
                  "there is no reservation");
    expect_answer(&w, "PUT", "/v1/queue/reservations/s", "{'end':1800000000000,'hosts':['a0']}",
                  422, "is in the reservation");
    unsigned slow = job(&w, "bob", 1, 2 * HOUR, ",'reservation':'r'");
    assert_non_null(strstr(json_tree_text(w.json, "warning"), "beyond the end"));
    unsigned bob = job(&w, "bob", 1, MINUTE, ",'reservation':'r'"), ann = job(&w, "ann", 1, 0, "");
    reserve(&w, "r", 0, HOUR, "'hosts':['a0'],'users':['dan']");
    world_turn(&w, 3);
    IS(&w, bob, "Reservation");
    reserve(&w, "r", 0, HOUR, "'hosts':['a0'],'users':['bob']");
    world_turn(&w, 3);
    IS(&w, bob, "RUNNING");
    IS(&w, ann, "Reservation");
    reserve(&w, "r", 0, HOUR, "'name':'r','hosts':['a0']");
    expect_answer(&w, "PUT", "/v1/queue/reservations/r", "{'name':'s'}", 422, "name");
    expect_answer(&w, "DELETE", "/v1/queue/reservations/r", "", 204, "");
    world_turn(&w, 3);
    IS(&w, ann, "RUNNING");
    IS(&w, slow, "Reservation");
    expect_at(&w, "/v1/queue/reservations", "{'reservations':[]}");
    world_close(&w);
}

// ---- what runs are told ----

static void test_a_run_is_told_how_it_has_lost_its_reservation(void **state)
{
    static const char *const causes[] = {"no longer admits its user", "has ended", "is gone"};
    struct world w;
    open_world(&w, 1, state);
    reserve(&w, "r", MINUTE, HOUR, "'hosts':['a0'],'users':['bob']");
    unsigned bob = job(&w, "bob", 1, MINUTE, ",'reservation':'r'");
    reserve(&w, "r", MINUTE, HOUR, "'hosts':['a0'],'users':['dan']");
    for (size_t i = 0; i < ARRAY_COUNT(causes); i++) {
        if (i == 1)
            skip_time(&w, 2 * HOUR);
        if (i == 2)
            expect_answer(&w, "DELETE", "/v1/queue/reservations/r", "", 204, "");
        expect_answer(&w, "GET", FORMAT(&w, "/v1/runs/%u?embed=summary", bob), "", 200, causes[i]);
    }
    world_close(&w);
}

static void test_a_run_that_never_fits_is_told_at_once(void **state)
{
    static const char *const rows[][3] = {
        {",'cpus':64", "", "needs 64 CPUs on a node, and no node for it has more than 4"},
        {",'mem':5000", "", "needs 5000 MB of memory"},
        {",'mem':921600", "", "900 GB of memory on a node, and no node for it has more than 4 GB"},
        {"", ",'nodes':3", "needs 3 nodes, and only 2"},
        {",'placement':{'constraints':[{'attribute':'rack','operator':'IS','value':'x'}]}", "",
         "no agent meets its constraints"},
    };
    struct world w;
    open_world(&w, 2, state);
    w.hides_nodes = true;
    submit(&w, ",'cpus':64", "");
    assert_false(json_tree_has(w.json, "warning")); // the nodes are not known
    world_turn(&w, 3);
    IS(&w, 1, "Resources");
    w.hides_nodes = false;
    skip_time(&w, MINUTE);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        unsigned number = submit(&w, rows[i][0], rows[i][1]);
        assert_non_null(strstr(json_tree_text(w.json, "warning"), rows[i][2]));
        IS(&w, number, "NeverFits");
        PLACE_IS(&w, number, 0);
    }
    world_add_agent_as(&w, "cpus:64;mem:128", NULL);
    world_turn(&w, 3);
    IS(&w, 1, "RUNNING");
    IS(&w, 2, "Resources");
    world_close(&w);
}

static void test_an_array_without_a_limit_is_expected_by_its_past(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    job(&w, "ann", 4, 0, ",'array':'1-9'");
    world_turn(&w, 3);
    assert_false(json_tree_has(element(&w, 2), "expectedStart"));
    skip_time(&w, 10 * MINUTE);
    end_all(&w);
    STARTS_AT(&w, 3, now_ms(&w) + 10 * MINUTE * 1000);
    STARTS_AT(&w, 5, now_ms(&w) + 30 * MINUTE * 1000);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_runs_that_end_in_time_pass),
        cmocka_unit_test(test_a_guess_lets_no_run_pass),
        cmocka_unit_test(test_long_runs_take_what_the_first_does_not_need),
        cmocka_unit_test(test_the_shortest_run_gets_the_gap),
        cmocka_unit_test(test_users_share_a_gap),
        cmocka_unit_test(test_a_run_on_several_nodes_fills_a_gap),
        cmocka_unit_test(test_a_shortage_refuses_only_runs_that_meet_it),
        cmocka_unit_test(test_a_run_for_all_nodes_is_not_starved),
        cmocka_unit_test(test_a_run_without_a_limit_is_planned_with_three_days),
        cmocka_unit_test(test_a_run_holds_an_agent_whose_tasks_keep_ending),
        cmocka_unit_test(test_runs_for_other_nodes_get_plans_too),
        cmocka_unit_test(test_a_plan_heeds_constraints),
        cmocka_unit_test(test_a_run_that_cannot_start_holds_no_plan),
        cmocka_unit_test(test_a_run_that_no_offer_fits_loses_its_plan),
        cmocka_unit_test(test_runs_that_never_fit_use_up_no_plans),
        cmocka_unit_test(test_a_plan_keeps_no_offer_and_apps_go_first),
        cmocka_unit_test(test_no_offer_is_kept_for_an_element_whose_nodes_are_busy),
        cmocka_unit_test(test_declined_offers_come_back_when_the_plan_ends),
        cmocka_unit_test(test_a_run_starts_when_another_framework_has_left),
        cmocka_unit_test(test_runs_keep_out_of_a_window),
        cmocka_unit_test(test_a_far_window_stops_no_run_without_a_limit),
        cmocka_unit_test(test_a_run_starts_when_its_window_is_cancelled),
        cmocka_unit_test(test_the_plan_begins_after_a_window),
        cmocka_unit_test(test_a_reservation),
        cmocka_unit_test(test_who_may_use_a_reservation),
        cmocka_unit_test(test_a_run_is_told_how_it_has_lost_its_reservation),
        cmocka_unit_test(test_a_run_that_never_fits_is_told_at_once),
        cmocka_unit_test(test_an_array_without_a_limit_is_expected_by_its_past),
        cmocka_unit_test(test_light_users_pass_an_assumed_start_for_an_hour),
        cmocka_unit_test(test_runs_pass_a_task_that_outlives_its_assumed_length),
        cmocka_unit_test(test_long_runs_without_a_limit_starve_no_wide_one),
        cmocka_unit_test(test_a_far_plan_stops_no_run_without_a_limit),
        cmocka_unit_test(test_a_plan_outlasts_a_short_interruption),
        cmocka_unit_test(test_a_cancel_does_not_extend_the_limit),
        cmocka_unit_test(test_the_grace_period_of_a_kill_is_a_gap),
        cmocka_unit_test(test_no_plan_counts_on_a_task_that_outlives_its_end),
        cmocka_unit_test(test_a_new_service_waits_a_minute_for_a_late_task),
        cmocka_unit_test(test_a_sweep_gets_past_runs_that_a_constraint_keeps_off_a_gap),
        cmocka_unit_test(test_a_sweep_comes_to_rest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
