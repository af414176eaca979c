// SPDX-License-Identifier: Apache-2.0
//
// The agent ends a task whose built-in executor does not end it, at its limit or after a kill.

#include "agent/migrations.h"
#include "fixture.h"
#include "proto/checkpoint.pb-c.h"

#define LIMIT_100 ",'max_completion_time':{'nanoseconds':100000000000}"
#define GRACE_50 ",'kill_policy':{'grace_period':{'nanoseconds':50000000000}}"
#define POD "'type':'DEFAULT'"
#define KILL "{'type':'KILL_TASK','kill_task':{'framework_id':{'value':'F'},'task_id':{'value':'t'}"

enum { MARGIN_S = 10 };

static int stream;

static void subscribe(struct fixture *f, const char *executor_id)
{
    agent_container_launched(f->agent, f->launched[0], 77, f->now);
    assert_int_equal(f_subscribe(f, executor_id, &stream), 0);
}

static void begin(struct fixture *f)
{
    f->is_checkpointing = true;
    f_register(f);
}

static void run(struct fixture *f, const char *more)
{
    begin(f);
    f_run_task(f, "t", more);
    subscribe(f, "t");
    assert_int_equal(f_update(f, "t", "t", "TASK_RUNNING", 1), 0);
    f_acknowledge(f, "t");
}

static void run_with_variable(struct fixture *f, const char *name, const char *value)
{
    begin(f);
    f_receive(f,
              "{'type':'RUN_TASK','run_task':{'framework_info':{'id':{'value':'F'},'user':'u',"
              "'name':'n'},'task':{'name':'n','task_id':{'value':'t'},'agent_id':{'value':'S1'},"
              "'command':{'value':'x','environment':{'variables':[{'name':'%s','value':'%s'}]}}"
              "%s}}}",
              name, value, LIMIT_100 GRACE_50);
    subscribe(f, "t");
}

static void pass(struct fixture *f, int seconds)
{
    for (int i = 0; i < seconds; i++) {
        if (f->agent->state == AGENT_REGISTERED && i % 10 == 0)
            f_receive(f, "{'type':'PING'}");
        f_advance(f, NS_PER_S);
    }
}

static void expect_end_in(struct fixture *f, int seconds)
{
    pass(f, seconds + MARGIN_S - 1);
    assert_int_equal(f->destroyed_count, 0);
    pass(f, 2);
    assert_int_equal(f->destroyed_count, 1);
}

static const Mesos__V1__TaskStatus *last_status(struct fixture *f)
{
    f_terminate(f, 0, &(struct container_termination){.has_status = true, .status = 9});
    const struct agent_task *task = f_task(f, "t");
    return task->statuses[task->status_count - 1]->message;
}

static void tell(struct fixture *f, const char *base64)
{
    f_receive(f,
              "{'type':'FRAMEWORK_MESSAGE','framework_message':{'framework_id':{'value':'F'},"
              "'executor_id':{'value':'t'},'data':'%s'}}",
              base64);
}

static void restart(struct fixture *f)
{
    assert_int_equal(f_restart(f, &(struct agent_recovery){.is_strict = true}, NULL), 0);
    agent_recovery_start(f->agent, f->now);
    subscribe(f, "t");
}

static void test_a_limit_has_no_grace_period(void **state)
{
    struct fixture *f = *state;
    run(f, LIMIT_100 GRACE_50);
    expect_end_in(f, 100);
    const Mesos__V1__TaskStatus *status = last_status(f);
    assert_int_equal(status->state, MESOS__V1__TASK_STATE__TASK_FAILED);
    assert_int_equal(status->reason,
                     MESOS__V1__TASK_STATUS__REASON__REASON_MAX_COMPLETION_TIME_REACHED);
}

static void test_a_kill_waits_for_the_peers_of_a_private_network(void **state)
{
    struct fixture *f = *state;
    run(f, ",'container':{'type':'MESOS','network_infos':[{'name':'mesos-bridge',"
           "'groups':['private:shop:db']}]}");
    f_receive(f, KILL ",'kill_policy':{'grace_period':{'nanoseconds':7}}}}");
    pass(f, 1);
    f_receive(f, KILL "}}");
    assert_true(f_task(f, "t")->is_leaving);
    assert_null(f_last_event(f)->kill);
    pass(f, 1);
    assert_int_equal(f_last_event(f)->kill->kill_policy->grace_period->nanoseconds, 7);
}

// This executor is stopped before it says anything.
static void test_grace_at_the_limit(void **state)
{
    run_with_variable(*state, "MESOS_GRACE_AT_LIMIT", "1");
    expect_end_in(*state, 150);
}

static void test_a_waiting_task_counts_from_its_order(void **state)
{
    run_with_variable(*state, "MESOS_START_ON", "message");
    pass(*state, 500);
    tell(*state, "c3RhcnQ="); // start
    expect_end_in(*state, 100);
}

static void test_a_longer_limit_outlives_the_process(void **state)
{
    run(*state, LIMIT_100);
    pass(*state, 1);
    tell(*state, "bGltaXQgMzAw"); // limit 300
    pass(*state, 199);
    restart(*state);
    expect_end_in(*state, 100);
}

static void test_the_start_outlives_the_process(void **state)
{
    struct fixture *f = *state;
    run(f, LIMIT_100);
    size_t kept = f->kept_count;
    pass(f, 1);
    assert_int_equal(f->kept_count, kept); // a short task costs no record
    pass(f, 59);
    restart(f);
    expect_end_in(f, 40);
}

static void test_a_removed_limit(void **state)
{
    struct fixture *f = *state;
    run(f, LIMIT_100);
    tell(f, "bGltaXQgMA=="); // limit 0
    restart(f);
    pass(f, 500);
    assert_int_equal(f->destroyed_count, 0);
}

static void test_a_limit_in_the_past_counts_from_now(void **state)
{
    run(*state, "");
    pass(*state, 500);
    tell(*state, "bGltaXQgMzAw"); // limit 300
    pass(*state, 5);
    tell(*state, "bGltaXQgMzAw");
    expect_end_in(*state, -5);
}

static void test_a_repeated_kill_gives_no_more_time(void **state)
{
    struct fixture *f = *state;
    run(f, GRACE_50);
    f_receive(f, KILL "}}");
    pass(f, 30);
    f_receive(f, KILL "}}");
    expect_end_in(f, 20);
    assert_int_equal(last_status(f)->state, MESOS__V1__TASK_STATE__TASK_KILLED);
}

static void test_a_kill_replaces_the_limit(void **state)
{
    run(*state, LIMIT_100 GRACE_50);
    pass(*state, 90);
    f_receive(*state, KILL "}}");
    expect_end_in(*state, 50);
}

static void test_a_drain_shortens_the_grace_period(void **state)
{
    struct fixture *f = *state;
    run(f, GRACE_50);
    f_receive(f, KILL "}}");
    f_receive(f, "{'type':'DRAIN_AGENT','drain_agent':{'config':{'max_grace_period':"
                 "{'nanoseconds':1000000000}}}}");
    expect_end_in(f, 1);
    assert_int_equal(last_status(f)->reason, MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_DRAINING);
}

// The executor's report may be waiting in the socket.
static void test_an_agent_that_stood_still_listens_first(void **state)
{
    struct fixture *f = *state;
    run(f, LIMIT_100);
    f_stand_still(f, 500 * NS_PER_S);
    assert_int_equal(f_update(f, "t", "t", "TASK_FINISHED", 2), 0);
    pass(f, 1);
    f_terminate(f, 0, NULL);
    pass(f, 100);
    assert_int_equal(f->destroyed_count, 0);
}

// ---- orders that reach the executor late, or never ----

static void stall(struct fixture *f, int seconds)
{
    pass(f, seconds);
    f->held_from = 0;
}

static void test_a_kill_counts_once_it_has_left(void **state)
{
    struct fixture *f = *state;
    run(f, GRACE_50);
    f->held_from = f->event_count;
    f_receive(f, KILL "}}");
    stall(f, 45);
    expect_end_in(f, 50);
}

static void test_a_start_counts_once_it_has_left(void **state)
{
    struct fixture *f = *state;
    run_with_variable(f, "MESOS_START_ON", "message");
    f->held_from = f->event_count;
    tell(f, "c3RhcnQ="); // start
    stall(f, 200);
    expect_end_in(f, 100);
}

static void test_a_shorter_limit_counts_once_it_has_left(void **state)
{
    struct fixture *f = *state;
    run_with_variable(f, "MESOS_GRACE_AT_LIMIT", "1");
    pass(f, 20);
    f->held_from = f->event_count;
    tell(f, "bGltaXQgMTA="); // limit 10
    stall(f, 45);
    expect_end_in(f, 50);
}

// The report of the task's end may wait for the answer to an earlier update.
static void test_the_margin_waits_for_the_disk(void **state)
{
    struct fixture *f = *state;
    run(f, LIMIT_100);
    pass(f, 90);
    f->held_from = f->event_count;
    assert_int_equal(f_update(f, "t", "t", "TASK_RUNNING", 2), 0);
    stall(f, 50);
    expect_end_in(f, 0);
}

static void test_a_busy_disk_gives_no_more_time(void **state)
{
    struct fixture *f = *state;
    run(f, GRACE_50);
    for (int second = 0; second < 50 + MARGIN_S + 5; second++) {
        f->held_from = f->event_count; // the newest event always waits
        f_receive(f, KILL "}}");
        pass(f, 1);
    }
    assert_int_equal(f->destroyed_count, 1);
}

// The agent may have died before the KILL left.
static void test_a_kill_begins_anew_after_a_restart(void **state)
{
    struct fixture *f = *state;
    run(f, LIMIT_100 GRACE_50);
    f_receive(f, KILL "}}");
    pass(f, 1);
    f->now.mono += 600 * NS_PER_S;
    restart(f);
    pass(f, 30);
    agent_link_opened(f->agent, f->now);
    pass(f, 1);
    f_receive(f, "{'type':'REREGISTERED','registered':{'agent_id':{'value':'S1'},'master_info':"
                 "{'id':'M','ip':1,'port':5050},'ping_timeout_total_ns':75000000000}}");
    f_receive(f, KILL "}}");
    expect_end_in(f, 50);
}

static void test_a_kill_begins_anew_when_it_is_first_heard(void **state)
{
    struct fixture *f = *state;
    run(f, GRACE_50);
    agent_stream_closed(f->agent, "F", "t", &stream);
    f_receive(f, KILL "}}");
    pass(f, 30);
    subscribe(f, "t");
    pass(f, 30);
    subscribe(f, "t");
    expect_end_in(f, 20);
}

static void test_a_closed_stream_does_not_escape_a_kill(void **state)
{
    struct fixture *f = *state;
    run(f, GRACE_50);
    agent_stream_closed(f->agent, "F", "t", &stream);
    f_receive(f, KILL "}}");
    expect_end_in(f, 50);
}

// An earlier release writes this record anew, and passes on new limits without noting them.
static void test_the_migration_forgets_a_stale_limit(void **state)
{
    struct fixture *f = *state;
    run(f, LIMIT_100);
    pass(f, 10);
    Meseta__Checkpoint__Agent earlier = MESETA__CHECKPOINT__AGENT__INIT;
    earlier.info = f->agent->info;
    earlier.boot_id = (char *)f->boot_id;
    f->agent->ops.checkpoint(f, "agent", &earlier.base);
    struct migrating old = {.arena = f->arena};
    MAP_FOREACH (&f->kept, entry) {
        const struct buf *value = entry->value;
        migrating_put(&old, entry->key, value->data, value->size);
    }
    agent_format.migrations[0](&old);
    f->agent->ops.checkpoint(
        f, "task/F/t",
        migrating_get_message(&old, "task/F/t", &meseta__checkpoint__task__descriptor));
    map_free(&old.records);
    map_free(&old.changes);
    for (int i = 0; i < 2; i++) {
        restart(f);
        pass(f, 500);
        assert_int_equal(f->destroyed_count, 0);
    }
}

// ---- an executor that outlives its task ----

static void test_a_task_that_reports_its_own_end(void **state)
{
    struct fixture *f = *state;
    run(f, "");
    f->held_from = f->event_count;
    assert_int_equal(f_update(f, "t", "t", "TASK_FINISHED", 2), 0);
    f_acknowledge(f, "t");
    stall(f, 45);
    pass(f, 5);
    subscribe(f, "t");
    expect_end_in(f, -6);
}

static void test_an_idle_executor_after_a_restart(void **state)
{
    struct fixture *f = *state;
    run(f, "");
    assert_int_equal(f_update(f, "t", "t", "TASK_FINISHED", 2), 0);
    restart(f);
    expect_end_in(f, 0);
    // The executor may have exited long ago, if its container is slow to go.
    assert_string_equal(f_task(f, "t")->executor->pending_message,
                        "It is still there ten seconds after its last task");
}

// ---- other executors ----

static void test_the_docker_executor_is_left_alone(void **state)
{
    struct fixture *f = *state;
    run(f, LIMIT_100 GRACE_50 ",'container':{'type':'DOCKER','docker':{'image':'i'}}");
    f_receive(f, KILL "}}");
    pass(f, 500);
    assert_int_equal(f->destroyed_count, 0);
}

static void send_group(struct fixture *f, const char *executor, const char *task_id, bool is_first)
{
    f_receive(f,
              "{'type':'RUN_TASK_GROUP','run_task_group':{'framework_info':{'id':{'value':'F'},"
              "'user':'u','name':'n','checkpoint':true},'executor_info':{'executor_id':"
              "{'value':'e'},'framework_id':{'value':'F'},%s},'launch_executor':%s,"
              "'task_group':{'tasks':[{'name':'n',"
              "'task_id':{'value':'%s'},'agent_id':{'value':'S1'},'command':{'value':'x'}%s}]}}}",
              executor, is_first ? "true" : "false", task_id, LIMIT_100);
}

static void run_with_executor(struct fixture *f, const char *executor)
{
    begin(f);
    send_group(f, executor, "t", true);
    subscribe(f, "e");
    assert_int_equal(f_update(f, "e", "t", "TASK_RUNNING", 1), 0);
}

static void test_the_default_executor(void **state)
{
    run_with_executor(*state, POD);
    f_receive(*state, KILL "}}");
    expect_end_in(*state, 3 + MARGIN_S);
}

// Returns the id of the container that the task is said to have.
static const char *report_container(struct fixture *f, const char *task_id, const char *task_state,
                                    const char *parent)
{
    assert_int_equal(f_call(f, NULL,
                            "{'executor_id':{'value':'e'},'framework_id':{'value':'F'},"
                            "'type':'UPDATE','update':{'status':{'task_id':{'value':'%s'},"
                            "'state':'%s','source':'SOURCE_EXECUTOR',"
                            "'uuid':'AAAAAAAAQAAAAAAAAA77AA==','container_status':"
                            "{'container_id':{'value':'c','parent':{'value':'%s'}}}}}}",
                            task_id, task_state, parent),
                     0);
    char *id = arena_printf(f->arena, "%s.c", parent);
    map_put(&f->addresses, id, id);
    return id;
}

static void test_a_slow_task_of_a_pod_ends_alone(void **state)
{
    struct fixture *f = *state;
    run_with_executor(f, POD);
    const char *id = report_container(f, "t", "TASK_RUNNING", f->launched[0]);
    f_receive(f, KILL "}}");
    expect_end_in(f, 3);
    assert_string_equal(f->destroyed[0], id);
    f->destroyed_count = 0;
    pass(f, 500);
    map_free(&f->addresses); // the container is gone, and the executor does not say so
    expect_end_in(f, -1);
    assert_string_equal(f->destroyed[0], f->launched[0]);
}

static void test_a_pod_cannot_name_anothers_container(void **state)
{
    struct fixture *f = *state;
    run_with_executor(f, POD);
    report_container(f, "t", "TASK_RUNNING", "bobs");
    f_receive(f, KILL "}}");
    expect_end_in(f, 3 + MARGIN_S);
    assert_string_equal(f->destroyed[0], f->launched[0]);
    map_free(&f->addresses);
}

// The task "t" is killed and gone, while "u" of its group is still being launched.
static const char *kill_beside_a_launch(struct fixture *f)
{
    begin(f);
    f_receive(f, "{'type':'RUN_TASK_GROUP','run_task_group':{'framework_info':{'id':{'value':'F'},"
                 "'user':'u','name':'n','checkpoint':true},'executor_info':{'executor_id':"
                 "{'value':'e'},'framework_id':{'value':'F'}," POD "},'launch_executor':true,"
                 "'task_group':{'tasks':[{'name':'n','task_id':{'value':'t'},'agent_id':"
                 "{'value':'S1'},'command':{'value':'x'}},{'name':'n','task_id':{'value':'u'},"
                 "'agent_id':{'value':'S1'},'command':{'value':'x'}}]}}}");
    subscribe(f, "e");
    assert_int_equal(f_update(f, "e", "t", "TASK_STARTING", 1), 0);
    const char *id = report_container(f, "u", "TASK_STARTING", f->launched[0]);
    f_receive(f, KILL "}}");
    assert_int_equal(f_update(f, "e", "t", "TASK_KILLING", 2), 0);
    pass(f, 500);
    assert_int_equal(f->destroyed_count, 0);
    return id;
}

// The executor of an earlier release reports no end before that.
static void test_a_pod_has_time_until_its_group_is_launched(void **state)
{
    struct fixture *f = *state;
    kill_beside_a_launch(f);
    assert_int_equal(f_update(f, "e", "u", "TASK_RUNNING", 3), 0);
    expect_end_in(f, MARGIN_S - 1);
    map_free(&f->addresses);
}

static void test_a_launch_does_not_escape_its_own_kill(void **state)
{
    struct fixture *f = *state;
    const char *id = kill_beside_a_launch(f);
    f_receive(f, "{'type':'KILL_TASK','kill_task':{'framework_id':{'value':'F'},"
                 "'task_id':{'value':'u'}}}");
    expect_end_in(f, 3);
    assert_string_equal(f->destroyed[0], id);
    f->destroyed_count = 0;
    map_free(&f->addresses);
    expect_end_in(f, -1);
    assert_string_equal(f->destroyed[0], f->launched[0]);
}

// Until then the agent refuses the calls by which the executor ends its tasks.
static void test_a_pod_has_time_until_the_recovery_is_over(void **state)
{
    struct fixture *f = *state;
    run_with_executor(f, POD);
    f_run_task(f, "silent", "");
    pass(f, 10);
    f->now.mono += 600 * NS_PER_S;
    assert_int_equal(f_restart(f, &(struct agent_recovery){.is_strict = true}, NULL), 0);
    f->agent->options.executor_reregistration_timeout_ns = 15 * NS_PER_S;
    agent_recovery_start(f->agent, f->now);
    subscribe(f, "e");
    pass(f, 15);
    assert_int_equal(f->destroyed_count, 1);
    assert_string_equal(f->destroyed[0], f->launched[1]);
    f->destroyed_count = 0;
    expect_end_in(f, MARGIN_S - 1);
}

static void test_a_pod_that_gets_a_new_group_is_not_idle(void **state)
{
    struct fixture *f = *state;
    run_with_executor(f, POD);
    assert_int_equal(f_update(f, "e", "t", "TASK_FINISHED", 2), 0);
    pass(f, 5);
    send_group(f, POD, "u", false);
    pass(f, 500);
    assert_int_equal(f_update(f, "e", "u", "TASK_FINISHED", 3), 0);
    expect_end_in(f, 0);
}

static void test_a_custom_executor_decides_itself(void **state)
{
    struct fixture *f = *state;
    run_with_executor(f, "'type':'CUSTOM','command':{'value':'./exec'}");
    f_receive(f, KILL "}}");
    pass(f, 500);
    assert_int_equal(f_update(f, "e", "t", "TASK_KILLED", 2), 0);
    pass(f, 500);
    assert_int_equal(f->destroyed_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)
        CASE(test_a_limit_has_no_grace_period),
        CASE(test_grace_at_the_limit),
        CASE(test_a_waiting_task_counts_from_its_order),
        CASE(test_a_longer_limit_outlives_the_process),
        CASE(test_the_start_outlives_the_process),
        CASE(test_a_removed_limit),
        CASE(test_a_limit_in_the_past_counts_from_now),
        CASE(test_a_repeated_kill_gives_no_more_time),
        CASE(test_a_kill_replaces_the_limit),
        CASE(test_a_drain_shortens_the_grace_period),
        CASE(test_an_agent_that_stood_still_listens_first),
        CASE(test_a_kill_counts_once_it_has_left),
        CASE(test_a_start_counts_once_it_has_left),
        CASE(test_a_shorter_limit_counts_once_it_has_left),
        CASE(test_the_margin_waits_for_the_disk),
        CASE(test_a_busy_disk_gives_no_more_time),
        CASE(test_a_kill_begins_anew_after_a_restart),
        CASE(test_a_kill_begins_anew_when_it_is_first_heard),
        CASE(test_a_closed_stream_does_not_escape_a_kill),
        CASE(test_the_migration_forgets_a_stale_limit),
        CASE(test_a_task_that_reports_its_own_end),
        CASE(test_an_idle_executor_after_a_restart),
        CASE(test_the_docker_executor_is_left_alone),
        CASE(test_a_kill_waits_for_the_peers_of_a_private_network),
        CASE(test_the_default_executor),
        CASE(test_a_slow_task_of_a_pod_ends_alone),
        CASE(test_a_pod_cannot_name_anothers_container),
        CASE(test_a_pod_has_time_until_its_group_is_launched),
        CASE(test_a_launch_does_not_escape_its_own_kill),
        CASE(test_a_pod_has_time_until_the_recovery_is_over),
        CASE(test_a_pod_that_gets_a_new_group_is_not_idle),
        CASE(test_a_custom_executor_decides_itself),
#undef CASE
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
