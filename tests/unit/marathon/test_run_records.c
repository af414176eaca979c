// SPDX-License-Identifier: Apache-2.0
//
// What a run's record tells the queue: its account, priority, time to begin, and `requeue`.

#include "member_stories.h"

static int64_t now_ms(const struct world *w)
{
    return w->now.wall / NS_PER_MS;
}

// ---- submitting ----

static void test_the_fields_are_kept_and_shown(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    allow_gpus(&w);
    submit(&w, "", "");
    submit(&w, ",'gpus':1",
           ",'account':'lab','priority':-7,'begin':1800000000000,'requeue':true,'gpuType':'a100'");
    turn(&w, 1);
    expect_at(&w, "/v1/runs",
              "{'runs':[{'account':null,'priority':0,'begin':null,'requeue':null,'gpuType':null},"
              "{'account':'lab','priority':-7,'begin':1800000000000,'requeue':true,"
              "'gpuType':'a100'}]}");
    world_close(&w);
}

static void test_bad_fields_are_refused(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    const char *const rows[][2] = {
        {"'account':''", "/account"},
        {FORMAT(&w, "'account':'%s'", repeat(&w, "a", 256, "")), "255 bytes"},
        {"'reservation':''", "/reservation"},
        {"'gpuType':'a100'", "run.gpus"},
        {"'priority':2147483648", "/priority"},
        {"'priority':-2147483648", "/priority"},
        {"'priority':1.5", "/priority"},
        {"'begin':-1", "/begin"},
        {"'begin':1800000000000000", "/begin"},
        {"'begin':'tomorrow'", "/begin"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        expect_answer(&w, "POST", "/v1/runs", FORMAT(&w, "{'run':{'cmd':'x'},%s}", rows[i][0]), 422,
                      rows[i][1]);
    world_close(&w);
}

static void test_only_admins_give_a_priority(void **state)
{
    static const char high[] = "{'run':{'cmd':'x','user':'ann'},'priority':1}";
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v1/runs", high, 403, "a priority above 0");
    as(&w, "zoe", "POST", "/v1/runs", high, 201, "\"priority\":1");
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x'},'priority':-1}", 201, "");
    as(&w, "ann", "POST", "/v1/runs/1/actions/cancel", "", 200, "");
    as(&w, "ann", "POST", "/v1/runs/1/actions/requeue", "", 403, "a priority above 0");
    as(&w, "zoe", "POST", "/v1/runs/1/actions/requeue", "", 200, "");
    as(&w, "bob", "GET", "/v1/runs/2", "", 200, "\"priority\":-1");
    close_cluster(&w);

    open_world(&w, 0, state);
    as(&w, "ann", "POST", "/v1/runs", high, 403, "a priority above 0"); // a submitter
    w.is_writer = true;
    as(&w, "ann", "POST", "/v1/runs", high, 201, "");
    world_close(&w);
}

// ---- begin ----

static void test_nothing_starts_before_its_time(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", FORMAT(&w, ",'array':'0-1','begin':%lld", (long long)now_ms(&w) + 3600000));
    submit(&w, "", ",'begin':1");
    act(&w, "1_1", "hold", "");
    turn(&w, 3);
    EXPECT(&w, 3, "R");
    skip_time(&w, 3598);
    EXPECT(&w, 1, "bh");
    turn(&w, 20);
    EXPECT(&w, 1, "Rh");
    world_close(&w);
}

static void test_begin_follows_a_clock_that_is_set(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", FORMAT(&w, ",'begin':%lld", (long long)now_ms(&w) + 86400000));
    submit(&w, "", ",'begin':253402300799999");
    w.now.wall += 86400 * NS_PER_S;
    skip_time(&w, 60);
    EXPECT(&w, 1, "R");
    EXPECT(&w, 2, "b");
    world_close(&w);
}

// ---- requeue ----

static void lose(struct world *w, unsigned number)
{
    world_end_task(w, task_of(w, number, 0), TASK(GONE));
    turn(w, 1);
    skip_time(w, 120);
}

static void test_requeue_after_a_lost_node_is_bounded(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    submit(&w, "", "");
    submit(&w, "", ",'requeue':true,'array':'0-1'");
    turn(&w, 3);
    lose(&w, 1);
    EXPECT(&w, 1, "N");
    end(&w, 3, 1);
    for (long attempt = 0; attempt <= 5; attempt++) {
        EXPECT(&w, 2, "RF");
        assert_int_equal(variable(task_of(&w, 2, 0), "MESOS_JOB_ATTEMPT"), attempt);
        lose(&w, 2);
    }
    EXPECT(&w, 2, "NF");
    world_close(&w);
}

static void test_requeue_waits_for_a_task_that_may_still_run(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'requeue':true");
    turn(&w, 3);
    unsigned first = task_of(&w, 1, 0)->agent;
    world_lose_agent(&w, first);
    skip_time(&w, 200);
    assert_int_equal(w.task_count, 1);
    skip_time(&w, 200);
    skip_time(&w, 2);
    EXPECT(&w, 1, "R");
    assert_int_equal(w.task_count, 2);
    assert_int_not_equal(w.tasks[1].agent, first);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_the_fields_are_kept_and_shown),
        cmocka_unit_test(test_bad_fields_are_refused),
        cmocka_unit_test(test_only_admins_give_a_priority),
        TWICE(test_nothing_starts_before_its_time),
        cmocka_unit_test(test_begin_follows_a_clock_that_is_set),
        TWICE(test_requeue_after_a_lost_node_is_bounded),
        TWICE(test_requeue_waits_for_a_task_that_may_still_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
