// SPDX-License-Identifier: Apache-2.0
//
// When the service gives up a job's task on a silent node, and when it lets a paused one go on.

#include "copies.h"
#include "model/lease.h"
#include "run_stories.h"

static void tell(struct world *w, struct world_task *task, const char *text)
{
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__Message message = MESOS__V1__SCHEDULER__EVENT__MESSAGE__INIT;
    Mesos__V1__AgentID agent = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__ExecutorID executor = MESOS__V1__EXECUTOR_ID__INIT;
    agent.value = w->agents[task->agent].name;
    executor.value = task->id;
    message.agent_id = &agent;
    message.executor_id = &executor;
    message.data = (ProtobufCBinaryData){strlen(text), (uint8_t *)TEXT(text)};
    event.message = &message;
    WIRE_SET(&event, type, MESOS__V1__SCHEDULER__EVENT__TYPE__MESSAGE);
    task->order = NULL;
    marathon_take_event(w->core, &event, w->now);
    world_turn(w, 1);
}

static void tell_paused(struct world *w, struct world_task *task)
{
    tell(w, task, LEASE_PAUSED);
}

static void let_pass(struct world *w, unsigned seconds)
{
    skip_time(w, seconds);
    turn(w, 3);
}

// Starts a job that may be requeued, on the first of two nodes.
static struct world_task *begin(struct world *w, void **state, bool has_leases, const char *run)
{
    open_world(w, 2, state);
    w->lacks_leases = !has_leases;
    submit(w, run, ",'requeue':true");
    turn(w, 3);
    return &w->tasks[0];
}

static void test_a_task_without_a_lease_is_awaited(void **state)
{
    for (unsigned i = 0; i < 4; i++) {
        struct world w;
        bool is_docker = i % 2 == 1, is_forgotten = i >= 2;
        struct world_task *task =
            begin(&w, state, is_docker, is_docker ? ",'docker':{'image':'x'}" : "");
        assert_null(world_variable(task, LEASE_VARIABLE));
        world_lose_agent(&w, task->agent);
        w.agents[task->agent].is_forgotten = is_forgotten;
        for (unsigned hour = 0; hour < 3; hour++)
            let_pass(&w, 3600);
        EXPECT(&w, 1, "R");
        assert_int_equal(w.task_count, 1);
        w.agents[task->agent].is_gone = true;
        world_pass(&w, 120);
        assert_int_equal(w.task_count, 2);
        world_close(&w);
    }
}

static void test_a_cancelled_job_completes_while_it_may_run(void **state)
{
    for (unsigned has_leases = 0; has_leases < 2; has_leases++) {
        struct world w;
        struct world_task *task = begin(&w, state, has_leases, "");
        world_lose_agent(&w, task->agent);
        act(&w, "1", "cancel", "");
        let_pass(&w, LEASE_MAX_S + 30);
        EXPECT(&w, 1, "G");
        let_pass(&w, 40);
        EXPECT(&w, 1, has_leases ? "X" : "G");
        world_return_agent(&w, task->agent);
        turn(&w, 5);
        assert_true(task->is_over);
        EXPECT(&w, 1, "X");
        world_close(&w);
    }
}

// The agent returns and gets a new lease, and the service hears nothing of that.
static void test_only_the_masters_word_ends_a_lease(void **state)
{
    struct world w;
    struct world_task *task = begin(&w, state, true, "");
    assert_non_null(world_variable(task, LEASE_VARIABLE));
    world_lose_agent(&w, task->agent);
    turn(&w, 1);
    w.agents[task->agent].is_away = false;
    let_pass(&w, 3600);
    expect_json(&w, elements_of(&w, 1)->first, "{'state':'RUNNING','attempt':0}");
    assert_int_equal(w.task_count, 1);
    world_close(&w);
}

static void test_an_unknown_agent_is_outwaited(void **state)
{
    struct world w;
    struct world_task *task = begin(&w, state, true, "");
    w.agents[task->agent].is_forgotten = true;
    world_crash(&w);
    world_pass(&w, LEASE_MAX_S + 30);
    assert_int_equal(w.task_count, 1);
    world_pass(&w, 90);
    assert_int_equal(w.task_count, 2);
    world_close(&w);
}

static void test_a_teardown_starts_no_attempt_beside_the_former(void **state)
{
    for (unsigned is_away = 0; is_away < 2; is_away++) {
        struct world w;
        struct world_task *task = begin(&w, state, true, ",'taskKillGracePeriodSeconds':30");
        w.agents[task->agent].is_away = is_away;
        world_tear_down(&w);
        turn(&w, 3);
        for (unsigned hour = 0; is_away && hour < 3; hour++)
            let_pass(&w, 3600);
        if (is_away) {
            EXPECT(&w, 1, "R");
            world_end_task(&w, task, TASK(GONE));
            turn(&w, 3);
        }
        let_pass(&w, 25);
        assert_int_equal(w.task_count, 1);
        let_pass(&w, 30);
        assert_int_equal(w.task_count, 2);
        world_close(&w);
    }
}

static void test_only_a_task_that_was_not_given_up_is_resumed(void **state)
{
    struct world w;
    struct world_task *task = begin(&w, state, true, "");
    tell_paused(&w, task);
    assert_string_equal(task->order, LEASE_RESUME);
    world_lose_agent(&w, task->agent);
    tell_paused(&w, task);
    assert_null(task->order);
    let_pass(&w, LEASE_WAIT_S);
    let_pass(&w, 60);
    expect_json(&w, elements_of(&w, 1)->first, "{'state':'RUNNING','attempt':1}");
    tell_paused(&w, task);
    assert_null(task->order);
    world_close(&w);
}

// The node falls silent before or after the stop.
static void test_a_stopped_run_forbids_the_next_while_it_may_run(void **state)
{
    for (unsigned is_stopped_first = 0; is_stopped_first < 2; is_stopped_first++) {
        struct world w;
        open_world(&w, 2, state);
        w.lacks_leases = w.ends_slowly = true;
        assert_int_equal(post(&w, "/v1/jobs",
                              "{'id':'j','run':{'cmd':'work'},'schedules':[{'id':'s',"
                              "'cron':'* * * * *','concurrencyPolicy':'FORBID'}]}"),
                         201);
        world_pass(&w, 65);
        struct world_task *task = &w.tasks[0];
        const char *stop = FORMAT(&w, "/v1/jobs/j/runs/%s/actions/stop",
                                  json_tree_text(world_get(&w, "/v1/jobs/j/runs")->first, "id"));
        if (!is_stopped_first)
            world_lose_agent(&w, task->agent);
        assert_int_equal(post(&w, stop, ""), 200);
        turn(&w, 1);
        world_lose_agent(&w, task->agent);
        turn(&w, 1);
        world_pass(&w, 900);
        assert_int_equal(w.task_count, 1);
        task->is_killed = false;
        world_return_agent(&w, task->agent);
        world_pass(&w, 60);
        assert_true(task->is_killed);
        world_end_task(&w, task, TASK(KILLED));
        world_pass(&w, 65);
        assert_int_equal(w.task_count, 2);
        world_close(&w);
    }
}

static void test_a_job_that_is_newer_than_the_backup_is_resumed(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 2);
    story_save(&s);
    submit(w, "", ",'requeue':true");
    story_pass(&s, 3);
    struct world_task *task = &w->tasks[0];
    s.is_slow = true;
    story_restore(&s);
    tell_paused(w, task);
    assert_null(task->order);
    s.is_slow = false;
    story_pass(&s, 5);
    tell_paused(w, task);
    assert_non_null(task->order);
    assert_string_equal(task->order, LEASE_RESUME);
    w->ends_slowly = true;
    assert_int_equal(post(w, "/v2/tasks/delete", FORMAT(w, "{'ids':['%s']}", task->id)), 200);
    tell_paused(w, task);
    assert_null(task->order);
    story_end(&s);
}

// The lost service has given up the first attempt. Either agent may ask first.
static void test_only_the_last_unlisted_attempt_is_resumed(void **state)
{
    (void)state;
    for (size_t first = 0; first < 2; first++) {
        struct story s;
        struct world *w = story_begin(&s, true, 2);
        story_save(&s);
        submit(w, "", ",'requeue':true");
        story_pass(&s, 3);
        world_lose_agent(w, w->tasks[0].agent);
        story_pass(&s, LEASE_WAIT_S + 60);
        assert_int_equal(w->task_count, 2);
        story_restore(&s);
        w->tasks[0].is_killed = false;
        world_return_agent(w, w->tasks[0].agent);
        story_pass(&s, 30);
        tell_paused(w, &w->tasks[first]);
        assert_true(w->tasks[0].is_killed);
        tell_paused(w, &w->tasks[1 - first]);
        assert_null(w->tasks[0].order);
        assert_non_null(w->tasks[1].order);
        assert_false(w->tasks[1].is_killed);
        story_end(&s);
    }
}

// The limit was changed before the backup or not, and was extended or removed after it.
static void test_a_restore_keeps_the_newest_time_limit(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        int64_t newest = i < 2 ? 9000 : 0;
        submit(w, ",'maxCompletionTime':600", "");
        story_pass(&s, 3);
        struct world_task *task = &w->tasks[0];
        if (i % 2 == 1) {
            assert_int_equal(post(w, "/v1/runs/1/actions/update", "{'timeLimit':700}"), 409);
            tell(w, task, "limit 600");
            assert_int_equal(post(w, "/v1/runs/1/actions/update", "{'timeLimit':700}"), 200);
            story_pass(&s, 1);
        }
        story_save(&s);
        task->order = "";
        story_restore(&s);
        assert_string_equal(task->order, "limit");
        task->order = "";
        story_restart(&s); // before the answer
        story_pass(&s, 3);
        assert_string_equal(task->order, "limit");
        tell(w, task, FORMAT(w, "limit %lld", (long long)newest));
        story_restart(&s);
        story_pass(&s, 10);
        assert_null(task->order);
        assert_int_equal(json_tree_integer(world_get(w, "/v1/runs/1"), "timeLimit"), newest);
        story_end(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_a_task_without_a_lease_is_awaited),
        TWICE(test_a_cancelled_job_completes_while_it_may_run),
        TWICE(test_only_the_masters_word_ends_a_lease),
        TWICE(test_an_unknown_agent_is_outwaited),
        TWICE(test_a_teardown_starts_no_attempt_beside_the_former),
        TWICE(test_only_a_task_that_was_not_given_up_is_resumed),
        TWICE(test_a_stopped_run_forbids_the_next_while_it_may_run),
        cmocka_unit_test(test_a_job_that_is_newer_than_the_backup_is_resumed),
        cmocka_unit_test(test_a_restore_keeps_the_newest_time_limit),
        cmocka_unit_test(test_only_the_last_unlisted_attempt_is_resumed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
