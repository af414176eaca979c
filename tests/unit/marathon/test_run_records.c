// SPDX-License-Identifier: Apache-2.0
//
// The record of a run: what it tells the queue, what its elements have used, and what it costs.

#include "marathon/batch/jobs/run.h"
#include "member_stories.h"
#include "model/end_texts.h"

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

static void test_a_members_grace_period_is_bounded(void **state)
{
    static const char more[] = "{'run':{'cmd':'x','user':'ann','taskKillGracePeriodSeconds':601}}";
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v1/runs", more, 403, "a grace period above 600 seconds");
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x','taskKillGracePeriodSeconds':600}}", 201,
       "");
    as(&w, "zoe", "POST", "/v1/runs", more, 201, "");
    close_cluster(&w);
}

// The agent's clock is behind, right or ahead. The news of the end comes a minute late.
static void test_an_element_has_the_length_of_its_task(void **state)
{
    static const struct {
        double skew_s, told_s;
        bool is_believed;
        int reason;
    } rows[] = {
        {0, 2, true, 0},    {-3600, 2, true, 0},
        {3600, 2, true, 0}, {0, -5, false, 0},
        {0, 999, false, 0}, {0, 2, true, MESOS__V1__TASK_STATUS__REASON__REASON_RECONCILIATION},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 1, state);
        double begin_s = (double)(w.now.wall / NS_PER_S) + rows[i].skew_s;
        w.status_time_s = begin_s;
        submit(&w, "", "");
        turn(&w, 3);
        world_turn(&w, 600);
        w.status_time_s = begin_s + rows[i].told_s;
        task_of(&w, 1, 0)->reason = rows[i].reason;
        end(&w, 1, 0);
        const struct json_tree *element = elements_of(&w, 1)->first;
        int64_t ms = json_tree_integer(element, "ended") - json_tree_integer(element, "started");
        assert_true(rows[i].is_believed ? ms == 2000 : ms >= 60000 && ms < 900000);
        world_close(&w);
    }
}

// Its launch takes half a minute, and its only update is TASK_FINISHED.
static void test_a_slow_launch_is_not_a_quick_tasks_time(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.holds_tasks = true;
    submit(&w, "", "");
    world_turn(&w, 300);
    w.status_time_s = (double)(w.now.wall / NS_PER_S);
    end(&w, 1, 0);
    const struct json_tree *element = elements_of(&w, 1)->first;
    expect_json(&w, element, "{'state':'COMPLETED'}");
    assert_int_equal(json_tree_integer(element, "started"), (int64_t)w.status_time_s * 1000);
    assert_int_equal(json_tree_integer(element, "ended"), (int64_t)w.status_time_s * 1000);
    world_close(&w);
}

static void test_an_element_lasts_until_its_last_rank_is_lost(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'nodes':2");
    turn(&w, 30);
    exit_task(&w, task_of(&w, 1, 1), 0);
    turn(&w, 3);
    skip_time(&w, 36000);
    int64_t lost_at = now_ms(&w);
    world_lose_agent(&w, task_of(&w, 1, 0)->agent);
    turn(&w, 3);
    skip_time(&w, 301);
    turn(&w, 3);
    expect_json(&w, elements_of(&w, 1)->first, "{'state':'NODE_FAIL'}");
    assert_true(json_tree_integer(elements_of(&w, 1)->first, "ended") >= lost_at);
    world_close(&w);
}

static void test_a_run_stays_five_minutes_after_late_news(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.core->options.history_age_ns = 60 * NS_PER_S;
    w.status_time_s = (double)(w.now.wall / NS_PER_S);
    submit(&w, "", "");
    turn(&w, 3);
    skip_time(&w, 600);
    w.status_time_s += 2;
    end(&w, 1, 0);
    skip_time(&w, 290);
    assert_int_equal(world_ask(&w, "GET", "/v1/runs/1", ""), 200);
    skip_time(&w, 70);
    assert_int_equal(world_ask(&w, "GET", "/v1/runs/1", ""), 404);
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

// The master first names the bare state. The agent's own update follows.
static void end_while_away(struct world *w, Mesos__V1__TaskState state, int reason,
                           const char *message)
{
    submit(w, "", ",'requeue':true");
    turn(w, 3);
    struct world_task *task = task_of(w, 1, 0);
    world_lose_agent(w, task->agent);
    skip_time(w, 120);
    task->is_over = true;
    world_return_agent(w, task->agent);
    task->reason = MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_REREGISTERED;
    task->message = "Unreachable agent re-reregistered";
    world_send_state(w, task, state);
    task->reason = reason;
    task->message = message;
    world_end_task(w, task, state);
    turn(w, 3);
}

static void test_a_returning_agent_tells_how_a_task_has_ended(void **state)
{
    static const struct {
        Mesos__V1__TaskState state;
        int reason;
        const char *message, *element;
    } rows[] = {
        {TASK(FAILED), 0, END_REBOOTED_TEXT, "{'attempt':1}"},
        {TASK(KILLED), MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_DRAINING, "", "{'attempt':1}"},
        {TASK(FAILED), 0, "Command exited with status 3", "{'state':'FAILED','exitCode':3}"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 1, state);
        end_while_away(&w, rows[i].state, rows[i].reason, rows[i].message);
        expect_json(&w, elements_of(&w, 1)->first, rows[i].element);
        world_close(&w);
    }
}

// A service that comes back asks the master, which answers before the agent repeats its update.
static void test_a_reconciliation_does_not_hide_a_drain(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'requeue':true");
    turn(&w, 3);
    struct world_task *task = task_of(&w, 1, 0);
    task->reason = MESOS__V1__TASK_STATUS__REASON__REASON_RECONCILIATION;
    world_send_state(&w, task, TASK(KILLED));
    task->reason = MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_DRAINING;
    world_end_task(&w, task, TASK(KILLED));
    turn(&w, 3);
    expect_json(&w, elements_of(&w, 1)->first, "{'attempt':1}");
    world_close(&w);
}

// ---- use ----

static void end_having_used(struct world *w, struct world_task *task, float seconds, float mb)
{
    task->cpu_seconds = seconds;
    task->mem_mb = mb;
    exit_task(w, task, 0);
    turn(w, 2);
}

static void test_an_element_keeps_what_its_ranks_have_used(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.login = "ann";
    submit(&w, "", ",'nodes':2");
    submit(&w, "", "");
    turn(&w, 30);
    end_having_used(&w, task_of(&w, 1, 1), 4096.5F, 300.25F);
    expect_json(&w, elements_of(&w, 1), "[{'state':'RUNNING','cpuSeconds':null}]");
    end_having_used(&w, task_of(&w, 1, 0), 2, 20);
    end(&w, 2, 0);
    expect_json(&w, elements_of(&w, 1), "[{'cpuSeconds':4098.5,'maxMem':300.25}]");
    expect_json(&w, elements_of(&w, 2), "[{'state':'COMPLETED','cpuSeconds':null,'maxMem':null}]");
    w.login = "bob";
    expect_json(&w, elements_of(&w, 1), "[{'state':'COMPLETED','cpuSeconds':null,'maxMem':null}]");
    w.login = "ann";
    act(&w, "1", "requeue", "");
    turn(&w, 60);
    end_having_used(&w, task_of(&w, 1, 1), 0.25F, 1);
    end_having_used(&w, task_of(&w, 1, 0), 0.5F, 2);
    expect_json(&w, elements_of(&w, 1), "[{'cpuSeconds':0.75,'maxMem':2}]");
    close_cluster(&w);
}

// ---- limits ----

static void submit_as(struct world *w, const char *user, unsigned count, int status)
{
    expect_answer(
        w, "POST", "/v1/runs",
        FORMAT(w, "{'run':{'cmd':'x','user':'%s'},'hold':true,'array':'1-%u'}", user, count),
        status, status == 429 ? user : "");
}

static void test_each_user_leaves_room_for_the_next(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    for (int i = 0; i < 10; i++)
        submit_as(&w, "ann", 1000000, 201);
    submit_as(&w, "ann", 1, 429);
    for (int i = 0; i < 5; i++)
        submit_as(&w, "bob", 1000000, 201);
    submit_as(&w, "bob", 1, 429);
    submit_as(&w, "eve", 1000000, 201);
    world_store(&w);
    world_crash(&w);
    submit_as(&w, "bob", 1, 429);
    submit_as(&w, "eve", 1000000, 201);
    submit_as(&w, "dan", 1000000, 201);
    submit_as(&w, "cid", 1000000, 201);
    submit_as(&w, "zoe", 1000000, 429);
    assert_non_null(
        strstr(w.answer.body.data, "add 500000 array tasks now, not 1000000. Wait until"));
    submit_as(&w, "zoe", 1, 201);
    world_close(&w);
}

static void test_a_long_history_costs_others_nothing_of_theirs(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    w.options.history_size = 100000;
    world_crash(&w);
    submit(&w, ",'user':'bob'", "");
    act(&w, "1", "cancel", "");
    for (int i = 0; i < 5; i++) {
        turn(&w, 1);
        unsigned number = submit(&w, ",'user':'ann'", FORMAT(&w, ",'workDir':'/%015000d'", 0));
        act(&w, FORMAT(&w, "%u", number), "cancel", "");
    }
    skip_time(&w, 400);
    assert_string_equal(ask(&w, ""), "1 4 5 6");
    world_close(&w);
}

// The bytes of the run's pages. One that is shared counts once.
static size_t measure_pages(struct world *w, unsigned number)
{
    const struct run *run = run_find(w->core, number);
    double size = 0;
    for (uint32_t at = 0; at < run_page_count(run); at++)
        if (run->pages[at] != NULL)
            size +=
                (double)(run->pages[at]->count * sizeof(struct element)) / run->pages[at]->users;
    return (size_t)size;
}

static void test_elements_that_never_ran_take_no_memory(void **state)
{
    static const char *const actions[][2] = {
        {"hold", ""}, {"release", ""}, {"cancel", "{'indices':'101-20000'}"}};
    enum { FEW_PAGES = 4 * PAGE_ELEMENTS * sizeof(struct element) };
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'1-20000'");
    unsigned child = submit(&w, "", ",'array':'1-20000','after':[{'run':1}]");
    unsigned twin = submit(&w, "", ",'array':'1-20000','after':[{'run':1,'each':true}]");
    world_turn(&w, 3);
    for (size_t i = 0; i < ARRAY_COUNT(actions); i++) {
        act(&w, "1", actions[i][0], actions[i][1]);
        assert_in_range(measure_pages(&w, 1), 1, FEW_PAGES);
    }
    for (int round = 0; round < 2; round++) {
        assert_in_range(measure_pages(&w, 1), 1, FEW_PAGES);
        assert_in_range(measure_pages(&w, child), 1, FEW_PAGES);
        assert_in_range(measure_pages(&w, twin), 1, FEW_PAGES);
        expect_at(&w, "/v1/runs",
                  "{'runs':[{'counts':{'RUNNING':4,'PENDING':96,'CANCELLED':19900}},"
                  "{'counts':{'CANCELLED':20000}},{'counts':{'PENDING':100,'CANCELLED':19900}}]}");
        world_store(&w);
        world_crash(&w);
    }
    // A change of one element leaves those that share its page alone.
    assert_int_equal(act(&w, "1_5000", "requeue", ""), 1);
    expect_at(&w, "/v1/runs?id=1_4999,1_5000,1_5064&embed=elements",
              "{'runs':[{'elements':[{'state':'CANCELLED'},{'state':'PENDING'},"
              "{'state':'CANCELLED'}]}]}");
    world_close(&w);
}

// ---- a submission that cannot be stored in time ----

static void submit_unconfirmed(struct world *w)
{
    const char *body = requote(w, "{'run':{'cmd':'work'},'array':'0-1'}");
    const struct marathon_request request = {.method = "POST",
                                             .path = "/v1/runs",
                                             .body = body,
                                             .size = strlen(body),
                                             .client = "127.0.0.1",
                                             .confirms_runs = true};
    marathon_answer_free(&w->answer);
    marathon_request(w->core, &request, &w->answer, w->now);
    assert_int_equal(w->answer.status, 201);
}

static void test_a_run_starts_only_after_its_client_was_told(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit_unconfirmed(&w);
    submit_unconfirmed(&w);
    assert_int_equal(w.answer.run, 3);
    turn(&w, 10);
    assert_int_equal(w.task_count, 0);
    marathon_confirm_run(w.core, 1, false, w.now);
    marathon_confirm_run(w.core, 3, true, w.now);
    turn(&w, 3);
    world_crash(&w);
    turn(&w, 3);
    EXPECT(&w, 3, "RR");
    EXPECT(&w, 1, "XX");
    assert_non_null(strstr(json_tree_text(elements_of(&w, 1)->first, "message"), "refused"));
    assert_int_equal(w.task_count, 2);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_the_fields_are_kept_and_shown),
        cmocka_unit_test(test_bad_fields_are_refused),
        cmocka_unit_test(test_only_admins_give_a_priority),
        cmocka_unit_test(test_a_members_grace_period_is_bounded),
        TWICE(test_an_element_has_the_length_of_its_task),
        TWICE(test_an_element_lasts_until_its_last_rank_is_lost),
        cmocka_unit_test(test_a_run_stays_five_minutes_after_late_news),
        TWICE(test_nothing_starts_before_its_time),
        cmocka_unit_test(test_begin_follows_a_clock_that_is_set),
        TWICE(test_requeue_after_a_lost_node_is_bounded),
        TWICE(test_requeue_waits_for_a_task_that_may_still_run),
        TWICE(test_a_returning_agent_tells_how_a_task_has_ended),
        TWICE(test_a_slow_launch_is_not_a_quick_tasks_time),
        TWICE(test_a_reconciliation_does_not_hide_a_drain),
        TWICE(test_an_element_keeps_what_its_ranks_have_used),
        cmocka_unit_test(test_each_user_leaves_room_for_the_next),
        cmocka_unit_test(test_a_long_history_costs_others_nothing_of_theirs),
        cmocka_unit_test(test_elements_that_never_ran_take_no_memory),
        cmocka_unit_test(test_a_run_starts_only_after_its_client_was_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
