// SPDX-License-Identifier: Apache-2.0
//
// The agent core and its master: registration, update streams, the sandbox collector, the end.

#include <malloc.h>
#include <stdio.h>
#include <string.h>

#include "agent/internal.h"
#include "fixture.h"
#include "model/task_details.h"

#define STATE(name) MESOS__V1__TASK_STATE__TASK_##name
#undef TO_MASTER
#define TO_MASTER(name) MESETA__LINK__TO_MASTER__TYPE__##name

static size_t count_sent(const struct fixture *f, Meseta__Link__ToMaster__Type type)
{
    size_t count = 0;
    for (size_t i = 0; i < f->sent_count; i++)
        count += f->sent[i]->type == type;
    return count;
}

static void start_task(struct fixture *f, const char *task_id)
{
    static int stream;
    f_run_task(f, task_id, "");
    assert_int_equal(f_subscribe(f, task_id, &stream), 0);
}

static void test_registration_backs_off(void **state)
{
    struct fixture *f = *state;
    f_advance(f, 3600 * NS_PER_S);
    assert_int_equal(f->sent_count, 0);
    agent_link_opened(f->agent, f->now);
    f_advance(f, 0);
    assert_int_equal(f->sent_count, 1);
    assert_int_equal(f->sent[0]->type, TO_MASTER(REGISTER));
    const Meseta__Link__AgentDescription *d = f->sent[0]->register_->agent;
    assert_string_equal(d->version, "1.11.0");
    assert_string_equal(d->pid, "slave(1)@10.0.0.7:5051");
    assert_null(d->info->id);
    assert_true(d->n_capabilities >= 3);
    f_advance(f, 2 * NS_PER_S);
    assert_int_equal(f->sent_count, 2);
    // 2, 4, 8, 16, 32, 60 s at most, half of it at least: in ten minutes more, 13 to 26 tries.
    f_advance(f, 600 * NS_PER_S);
    assert_in_range(f->sent_count, 13, 28);
    size_t sent = f->sent_count;
    agent_link_closed(f->agent, f->now);
    f_advance(f, 600 * NS_PER_S);
    assert_int_equal(f->sent_count, sent);
}

// An executor that the agent named, and that ends before the master admits it: told once it does.
static void test_executor_ends_during_reregistration(void **state)
{
    struct fixture *f = *state;
    int stream;
    f_register(f);
    f_run_custom(f, "t", "ex");
    assert_int_equal(f_subscribe(f, "ex", &stream), 0);
    f_update(f, "ex", "t", "TASK_FINISHED", 1);
    agent_link_closed(f->agent, f->now);
    agent_link_opened(f->agent, f->now);
    f_advance(f, NS_PER_S);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(REREGISTER));
    assert_int_equal(f_last_sent(f)->reregister->frameworks[0]->n_executors, 1);
    f_terminate(f, 0, NULL);
    assert_int_equal(count_sent(f, TO_MASTER(EXECUTOR_EXITED)), 0);
    f_receive(f, "{'type':'REREGISTERED','registered':{'agent_id':{'value':'S1'},"
                 "'master_info':{'id':'M','ip':1,'port':5050},"
                 "'ping_timeout_total_ns':75000000000}}");
    assert_int_equal(count_sent(f, TO_MASTER(EXECUTOR_EXITED)), 1);
    // Not again at the next one, which does not name it.
    agent_link_closed(f->agent, f->now);
    agent_link_opened(f->agent, f->now);
    f_advance(f, NS_PER_S);
    assert_int_equal(f_last_sent(f)->reregister->frameworks[0]->n_executors, 0);
    assert_int_equal(count_sent(f, TO_MASTER(EXECUTOR_EXITED)), 1);
}

// One that ends before the master is asked over a new link is not named, and its end is not told:
// the master may know another one by that name by then.
static void test_executor_ends_before_reregistration(void **state)
{
    struct fixture *f = *state;
    int stream;
    f_register(f);
    f_run_custom(f, "t", "ex");
    assert_int_equal(f_subscribe(f, "ex", &stream), 0);
    f_update(f, "ex", "t", "TASK_FINISHED", 1);
    f_acknowledge(f, "t");
    agent_link_closed(f->agent, f->now);
    agent_link_opened(f->agent, f->now);
    f_terminate(f, 0, NULL);
    assert_int_equal(f->agent->frameworks.count, 0);
    f_advance(f, NS_PER_S);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(REREGISTER));
    assert_int_equal(f_last_sent(f)->reregister->n_frameworks, 0);
    f_receive(f, "{'type':'REREGISTERED','registered':{'agent_id':{'value':'S1'},"
                 "'master_info':{'id':'M','ip':1,'port':5050},"
                 "'ping_timeout_total_ns':75000000000}}");
    assert_int_equal(count_sent(f, TO_MASTER(EXECUTOR_EXITED)), 0);
}

// A framework that is being shut down is not named: the master has given its resources to others.
static void test_terminating_framework_is_not_named(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t");
    f_receive(f, "{'type':'SHUTDOWN_FRAMEWORK','shutdown_framework':{'framework_id':"
                 "{'value':'F'}}}");
    agent_link_closed(f->agent, f->now);
    agent_link_opened(f->agent, f->now);
    f_advance(f, NS_PER_S);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(REREGISTER));
    assert_int_equal(f_last_sent(f)->reregister->n_frameworks, 0);
}

// A framework that has nothing left here but an update that nobody will acknowledge.
static void test_shutdown_of_a_framework_without_executors(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    f_receive(f, "{'type':'RECONCILE','reconcile':{'framework_id':{'value':'F'},"
                 "'task_ids':[{'value':'t'}]}}");
    assert_int_equal(f->agent->streams.count, 1);
    f_receive(f, "{'type':'SHUTDOWN_FRAMEWORK','shutdown_framework':{'framework_id':"
                 "{'value':'F'}}}");
    assert_int_equal(f->agent->streams.count, 0);
}

// A refused agent asks again, ever more rarely, and is admitted when the master has changed its
// mind.
static void test_refused_agent_tries_again(void **state)
{
    struct fixture *f = *state;
    agent_link_opened(f->agent, f->now);
    size_t tries = 0;
    for (int i = 0; i < 600; i++) {
        size_t sent = f->sent_count;
        f_advance(f, NS_PER_S);
        if (f->sent_count > sent) {
            tries++;
            f_receive(f, "{'type':'REFUSED','refused':{'message':'no'}}");
        }
    }
    assert_in_range(tries, 12, 28);
    assert_int_equal(count_sent(f, TO_MASTER(REGISTER)), f->sent_count);
    f_receive(f, "{'type':'REGISTERED','registered':{'agent_id':{'value':'S1'},"
                 "'master_info':{'id':'M','ip':1,'port':5050},"
                 "'ping_timeout_total_ns':75000000000}}");
    assert_string_equal(f->agent->info->id->value, "S1");
    assert_int_equal(f->agent->state, AGENT_REGISTERED);
    size_t sent = f->sent_count;
    f_advance(f, 70 * NS_PER_S);
    assert_int_equal(f->sent_count, sent);
    // One that is being marked unreachable is refused until that is written: it keeps its id and
    // asks soon.
    agent_link_closed(f->agent, f->now);
    agent_link_opened(f->agent, f->now);
    f_advance(f, NS_PER_S);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(REREGISTER));
    sent = f->sent_count;
    f_receive(f, "{'type':'REFUSED','refused':{'message':'try again'}}");
    f_advance(f, 2 * NS_PER_S);
    assert_true(f->sent_count > sent);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(REREGISTER));
}

static void test_ping(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    for (int i = 0; i < 10; i++) {
        f_advance(f, 15 * NS_PER_S);
        f_receive(f, "{'type':'PING'}");
        assert_int_equal(f_last_sent(f)->type, TO_MASTER(PONG));
    }
    assert_int_equal(f->reconnect_count, 0);
    f_advance(f, 94 * NS_PER_S);
    assert_int_equal(f->reconnect_count, 1);
}

static void test_a_slow_agent_keeps_its_master(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    f_stand_still(f, 1000 * NS_PER_S);
    // The pings are queued behind other messages.
    for (int i = 0; i < 10; i++) {
        f_advance(f, 60 * NS_PER_S);
        f_receive(f, "{'type':'RECONCILE_OPERATIONS','reconcile_operations':{}}");
    }
    assert_int_equal(f->reconnect_count, 0);
}

static void test_a_report_that_is_too_large_is_trimmed(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    f_run_task(f, "small", ",'labels':{'labels':[{'key':'k'}]}");
    f_run_task(
        f, "large",
        arena_printf(f->arena, ",'kill_policy':{},'labels':{'labels':[{'key':'%03000d'}]}", 0));
    agent_link_closed(f->agent, f->now);
    agent_link_opened(f->agent, f->now);
    f_advance(f, NS_PER_S);
    size_t whole = agent_report_fit(f_last_sent(f), SIZE_MAX, f->arena);
    assert_int_equal(agent_report_fit(f_last_sent(f), whole, f->arena), whole);
    assert_true(agent_report_fit(f_last_sent(f), whole - 1, f->arena) < whole - 3000);
    const Meseta__Link__FrameworkOnAgent *told = f_last_sent(f)->reregister->frameworks[0];
    assert_int_equal(told->n_tasks, 2);
    for (size_t i = 0; i < told->n_tasks; i++) {
        Mesos__V1__Task *task = told->tasks[i];
        const ProtobufCBinaryData *details = &told->task_details[i];
        assert_int_equal(task_details_put(task, f->arena, details->data, details->len, NULL), 0);
        bool is_large = strcmp(task->task_id->value, "large") == 0;
        assert_int_equal(task->labels == NULL, is_large);
        assert_int_equal(task->kill_policy != NULL, is_large);
    }
}

static void test_reregistration_names_all_tasks(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t1");
    f_update(f, "t1", "t1", "TASK_RUNNING", 1);
    f_run_task(f, "t2", ",'labels':{'labels':[{'key':'k'}]}");
    f_run_custom(f, "t3", "ex");
    start_task(f, "t4");
    f_update(f, "t4", "t4", "TASK_FINISHED", 2);
    agent_link_closed(f->agent, f->now);
    agent_link_opened(f->agent, f->now);
    f_advance(f, NS_PER_S);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(REREGISTER));
    const Meseta__Link__ToMaster__Reregister *r = f_last_sent(f)->reregister;
    assert_string_equal(r->agent->info->id->value, "S1");
    assert_int_equal(r->n_frameworks, 1);
    assert_int_equal(r->frameworks[0]->n_tasks, 4);
    assert_int_equal(r->frameworks[0]->n_executors, 1);
    assert_string_equal(r->frameworks[0]->executors[0]->executor_id->value, "ex");
    const Mesos__V1__Task *running = r->frameworks[0]->tasks[0];
    assert_int_equal(running->state, STATE(RUNNING));
    assert_true(running->has_status_update_uuid);
    assert_null(running->executor_id);
    assert_int_equal(running->n_statuses, 1);
    const Mesos__V1__Task *labelled = r->frameworks[0]->tasks[1];
    assert_int_equal(labelled->state, STATE(STAGING));
    assert_null(labelled->labels); // they are in its details
    assert_int_equal(r->frameworks[0]->n_task_details, 4);
    assert_int_equal(r->frameworks[0]->task_details[0].len, 0);
    assert_true(r->frameworks[0]->task_details[1].len > 0);
    assert_string_equal(r->frameworks[0]->tasks[2]->executor_id->value, "ex");
    assert_int_equal(r->frameworks[0]->tasks[3]->state, STATE(FINISHED));

    // Once it is admitted, what is outstanding goes again.
    size_t updates = count_sent(f, TO_MASTER(STATUS_UPDATE));
    f_receive(f, "{'type':'REREGISTERED','registered':{'agent_id':{'value':'S1'},"
                 "'master_info':{'id':'M','ip':1,'port':5050},"
                 "'ping_timeout_total_ns':75000000000}}");
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), updates + 2);
}

// The data of an update, which may be large, goes with the update alone.
static void test_reregistration_leaves_out_data(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t");
    assert_int_equal(
        f_call(
            f, NULL,
            "{'executor_id':{'value':'t'},'framework_id':{'value':'F'},'type':'UPDATE','update':{"
            "'status':{'task_id':{'value':'t'},'state':'TASK_RUNNING','source':'SOURCE_EXECUTOR',"
            "'uuid':'AAAAAAAAQAAAAAAAAA01AA==','message':'m','data':'ZGF0YQ=='}}}"),
        0);
    agent_link_closed(f->agent, f->now);
    agent_link_opened(f->agent, f->now);
    f_advance(f, NS_PER_S);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(REREGISTER));
    const Mesos__V1__Task *task = f_last_sent(f)->reregister->frameworks[0]->tasks[0];
    assert_int_equal(task->n_statuses, 1);
    assert_string_equal(task->statuses[0]->message, "m");
    assert_false(task->statuses[0]->has_data);
    f_receive(f, "{'type':'REREGISTERED','registered':{'agent_id':{'value':'S1'},"
                 "'master_info':{'id':'M','ip':1,'port':5050},"
                 "'ping_timeout_total_ns':75000000000}}");
    assert_int_equal(f_last_status(f)->data.len, 4);
}

static void test_updates_are_ordered_and_retried(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t1");
    f_update(f, "t1", "t1", "TASK_STARTING", 1);
    f_update(f, "t1", "t1", "TASK_RUNNING", 2);
    f_update(f, "t1", "t1", "TASK_RUNNING", 2);
    f_update(f, "t1", "t1", "TASK_FINISHED", 3);
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 1);
    assert_int_equal(f_last_status(f)->state, STATE(STARTING));
    assert_int_equal(f_last_sent(f)->status_update->latest_state, STATE(STARTING));
    // Pings go on, so that the master is not taken for dead.
    for (int i = 0; i < 7; i++) {
        f_advance(f, 10 * NS_PER_S);
        f_receive(f, "{'type':'PING'}");
    }
    // At 10 and 30 s; the next one is at 70 s.
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 4);
    f_acknowledge(f, "t1");
    assert_int_equal(f_last_status(f)->state, STATE(RUNNING));
    assert_int_equal(f_last_sent(f)->status_update->latest_state, STATE(FINISHED));
    // An acknowledgement of something else moves nothing.
    f_receive(f, "{'type':'ACKNOWLEDGE','acknowledge':{'framework_id':{'value':'F'},"
                 "'task_id':{'value':'t1'},'uuid':'AAAAAAAAQAAAAAAAAAAAAA=='}}");
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 5);
    f_acknowledge(f, "t1");
    assert_int_equal(f_last_status(f)->state, STATE(FINISHED));
    // Repeated after the end: acknowledged to the executor, but no second stream.
    f_acknowledge(f, "t1");
    size_t events = f->event_count;
    f_update(f, "t1", "t1", "TASK_FINISHED", 3);
    assert_int_equal(f->event_count, events + 1);
    assert_int_equal(f->agent->streams.count, 0);
}

static void test_retry_slows_down(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t1");
    f_update(f, "t1", "t1", "TASK_RUNNING", 1);
    f_advance(f, 7200 * NS_PER_S);
    // After 10, 20, .. 320 s come 600 s each.
    assert_in_range(count_sent(f, TO_MASTER(STATUS_UPDATE)), 15, 19);
}

static void test_disconnected_updates_wait(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t1");
    agent_link_closed(f->agent, f->now);
    f_update(f, "t1", "t1", "TASK_RUNNING", 1);
    f_advance(f, 100 * NS_PER_S);
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 0);
}

static void test_reconcile(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t1");
    f_receive(f, "{'type':'RECONCILE','reconcile':{'framework_id':{'value':'F'},"
                 "'task_ids':[{'value':'t1'},{'value':'gone'}]}}");
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 1);
    assert_string_equal(f_last_status(f)->task_id->value, "gone");
    assert_int_equal(f_last_status(f)->state, STATE(LOST));
    assert_string_equal(f_last_status(f)->message, "Reconciliation: task unknown to the agent");
    // The master knows what a framework can read that is not here.
    f_receive(f, "{'type':'RECONCILE','reconcile':{'framework_id':{'value':'other'},"
                 "'task_ids':[{'value':'gone'}],'partition_aware':true}}");
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 2);
    assert_int_equal(f_last_status(f)->state, STATE(DROPPED));
}

// Somebody new listens for a framework: what is outstanding is sent again at once, but when it was
// sent just now; then it may well be on its way.
static void test_framework_news_resend(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t1");
    f_update(f, "t1", "t1", "TASK_RUNNING", 1);
    const char *news = "{'type':'UPDATE_FRAMEWORK','update_framework':{'framework_info':"
                       "{'user':'root','name':'n','id':{'value':'F'}}}}";
    f_receive(f, "%s", news);
    f_advance(f, 100 * NS_PER_MS);
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 1);
    f_advance(f, 101 * NS_PER_MS);
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 2);
    f_advance(f, NS_PER_S);
    f_receive(f, "%s", news);
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 3);
    f_acknowledge(f, "t1");
    f_receive(f, "%s", news);
    f_advance(f, NS_PER_S);
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 3);
}

// An update of a framework that has nothing here and that nobody knows ends some day.
static void test_update_that_nobody_wants(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t1");
    f_update(f, "t1", "t1", "TASK_RUNNING", 1);
    f_receive(f, "{'type':'RECONCILE','reconcile':{'framework_id':{'value':'unknown'},"
                 "'task_ids':[{'value':'gone'}]}}");
    assert_int_equal(f->agent->streams.count, 2);
    f_advance(f, 23 * 3600 * NS_PER_S);
    assert_int_equal(f->agent->streams.count, 2);
    f_advance(f, 2 * 3600 * NS_PER_S);
    assert_null(map_get(&f->agent->streams, "unknown"));
    assert_non_null(map_get(&f->agent->streams, "F")); // that one is here
}

static void test_run_task_is_checked(void **state)
{
    struct fixture *f = *state;
    f_run_task(f, "t0", "");
    f_register(f);
    f_receive(f, "{'type':'RUN_TASK','run_task':{'framework_info':{'user':'u','name':'n',"
                 "'id':{'value':'F'}},'task':{'name':'n','task_id':{'value':'t'},"
                 "'agent_id':{'value':'other'},'command':{'value':'x'}}}}");
    f_receive(f, "{'type':'RUN_TASK'}");
    assert_int_equal(f->launched_count, 0);
    f_run_task(f, "t1", "");
    f_run_task(f, "t1", "");
    assert_int_equal(f->launched_count, 1);
    assert_int_equal(count_sent(f, TO_MASTER(STATUS_UPDATE)), 0);
    assert_int_equal(f->agent->frameworks.count, 1);
}

// The master hears of it, at each registration as well, and no task is taken meanwhile.
static void test_no_task_can_be_started(void **state)
{
    struct fixture *f = *state;
    agent_set_obstacle(f->agent, 0, "the disk is full");
    f_register(f);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(OBSTACLE));
    assert_string_equal(f_last_sent(f)->obstacle->text, "the disk is full");
    f_run_task(f, "t1", "");
    assert_int_equal(f->launched_count, 0);
    assert_int_equal(f_last_status(f)->state, MESOS__V1__TASK_STATE__TASK_LOST);
    assert_int_equal(f_last_status(f)->reason,
                     MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED);
    assert_string_equal(f_last_status(f)->message, "the disk is full");
    agent_set_obstacle(f->agent, 0, "the disk is full");
    assert_int_equal(count_sent(f, TO_MASTER(OBSTACLE)), 1);
    agent_set_obstacle(f->agent, 0, NULL);
    assert_null(f_last_sent(f)->obstacle->text);
    f_run_task(f, "t2", "");
    assert_int_equal(f->launched_count, 1);
}

// The master would otherwise keep the obstacle of the registration for ever.
static void test_an_obstacle_goes_during_the_registration(void **state)
{
    struct fixture *f = *state;
    agent_set_obstacle(f->agent, 0, "the disk is full");
    agent_link_opened(f->agent, f->now);
    f_advance(f, 1);
    assert_string_equal(f_last_sent(f)->register_->agent->obstacle, "the disk is full");
    agent_set_obstacle(f->agent, 0, NULL);
    f_register(f);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(OBSTACLE));
    assert_null(f_last_sent(f)->obstacle->text);
}

static void test_a_part_works_again_during_the_registration(void **state)
{
    struct fixture *f = *state;
    agent_set_broken_parts(f->agent, "disk:/mnt/a\n");
    agent_link_opened(f->agent, f->now);
    f_advance(f, 1);
    assert_string_equal(f_last_sent(f)->register_->agent->broken_parts, "disk:/mnt/a\n");
    agent_set_broken_parts(f->agent, NULL);
    f_register(f);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(BROKEN_PARTS));
    assert_null(f_last_sent(f)->broken_parts);
}

static void finish_task(struct fixture *f, const char *task_id, size_t launch)
{
    start_task(f, task_id);
    f_update(f, task_id, task_id, "TASK_FINISHED", (int)launch);
    f_acknowledge(f, task_id);
    f_terminate(f, launch, NULL);
}

static void test_sandboxes_go(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    finish_task(f, "t1", 0);
    agent_link_closed(f->agent, f->now); // no ping timeouts here
    f_advance(f, 999 * NS_PER_S);
    assert_int_equal(f->removed_count, 0);
    f_advance(f, 2 * NS_PER_S);
    assert_int_equal(f->removed_count, 3);
    assert_string_equal(f->removed[1], "/agent/slaves/S1/frameworks/F/executors/t1");
    assert_string_equal(f->removed[2], "/agent/slaves/S1/frameworks/F");
    agent_path_removed(f->agent, true);
    agent_path_removed(f->agent, false);
    assert_int_equal(f->agent->metrics.removals_succeeded, 1);
    assert_int_equal(f->agent->metrics.removals_failed, 1);
}

// It counts as a failure, and stays in the schedule.
static void test_sandboxes_that_cannot_be_removed(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    finish_task(f, "t1", 0);
    f->refuse_removal = "the disk is broken";
    agent_disk_usage(f->agent, 1.0, f->now);
    assert_int_equal(f->agent->metrics.removals_failed, 3);
    assert_int_equal(f->agent->gc.count, 3);
    f->refuse_removal = NULL;
    agent_disk_usage(f->agent, 1.0, f->now);
    assert_int_equal(f->removed_count, 3);
    assert_int_equal(f->agent->gc.count, 0);
    // Without a delay it is not tried again at once, for ever.
    f->agent->options.gc_delay_ns = 0;
    f->refuse_removal = "the disk is broken";
    agent_leftover_found(f->agent, "/agent/x", 0, f->now);
    agent_disk_usage(f->agent, 1.0, f->now);
    assert_int_equal(f->agent->metrics.removals_failed, 4);
    assert_true(timers_next(&f->agent->timers) > f->now.mono);
}

static void test_very_many_sandboxes(void **state)
{
    enum { AT_ONCE = 32, COUNT = 50 };
    struct fixture *f = *state;
    char path[32];
    for (int i = 0; i < COUNT; i++) {
        snprintf(path, sizeof(path), "/agent/%d", i);
        agent_leftover_found(f->agent, path, 0, f->now);
    }
    // The batches grow: 4, 8, 16 and the rest.
    for (size_t due = 4; due < AT_ONCE; due = 2 * due + 4) {
        agent_disk_usage(f->agent, 1.0, f->now);
        assert_int_equal(f->removed_count, due);
        assert_true(f->agent->gc.has_more);
    }
    agent_disk_usage(f->agent, 1.0, f->now);
    assert_false(f->agent->gc.has_more);
    f_advance(f, NS_PER_S);
    assert_int_equal(f->removed_count, AT_ONCE);
    agent_path_removed(f->agent, true);
    agent_path_stays(f->agent, f->removed[1], f->now);
    f_advance(f, 0);
    assert_int_equal(f->removed_count, AT_ONCE + 2);
    assert_int_equal(f->agent->gc.count, COUNT - AT_ONCE - 2 + 1);
}

static size_t heap_size(void)
{
    struct mallinfo2 info = mallinfo2();
    return info.uordblks + info.hblkhd;
}

#define EXECUTORS                                                                                  \
    "/var/lib/mesos-slave/slaves/b3696a64-2f1d-4b0e-9c55-0123456789ab-S17/frameworks/"             \
    "b3696a64-2f1d-4b0e-9c55-0123456789ab-0000/executors/"

// Two paths of each ended task wait for a week, also after a restart. The count is just beyond a
// size at which the map grows.
static void test_memory_of_waiting_paths(void **state)
{
    enum { COUNT = 8200, SIZE_MAX_EACH = 250 };
    struct fixture *f = *state;
    char folder[256], run[320];
    size_t before = heap_size();
    for (int i = 0; i < COUNT; i++) {
        snprintf(folder, sizeof(folder), EXECUTORS "Run.1000000.%d.0.8259f9._app.1", 900000 + i);
        snprintf(run, sizeof(run), "%s/runs/%036d", folder, i);
        if (i % 2 == 0) {
            agent_gc_schedule(f->agent, run, f->now);
            agent_gc_schedule(f->agent, folder, f->now);
        } else {
            agent_leftover_found(f->agent, run, i * NS_PER_MS, f->now);
            agent_leftover_found(f->agent, folder, i * NS_PER_MS, f->now);
        }
    }
    assert_int_equal(f->agent->gc.count, 2 * COUNT);
    if (heap_size() == before)
        skip(); // the sanitizer has a heap of its own
    assert_in_range((heap_size() - before) / COUNT, 100, SIZE_MAX_EACH);
}

static void test_a_run_and_its_folder_stay_two_paths(void **state)
{
    struct fixture *f = *state;
    static const char *const paths[] = {"/e/a/runs/1", "/e/a", "/e/b/runs/2", "/e/b",
                                        "/e/c/runs/3", "/e/c", "/e/d/runs/4"};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
        agent_gc_schedule(f->agent, paths[i], f->now);
    agent_leftover_found(f->agent, "/e/c/runs/3", 2000 * NS_PER_S, f->now); // it is known already
    agent_gc_unschedule(f->agent, "/e/a");
    agent_gc_unschedule(f->agent, "/e/b/runs/2");
    f_advance(f, 500 * NS_PER_S);
    agent_gc_schedule(f->agent, "/e/d", f->now); // much later than its run
    assert_int_equal(f->removed_count, 0);
    assert_int_equal(f->agent->gc.count, 6);
    f_advance(f, 501 * NS_PER_S);
    static const char *const due[] = {"/e/a/runs/1", "/e/b", "/e/c/runs/3", "/e/c", "/e/d/runs/4"};
    assert_int_equal(f->removed_count, ARRAY_COUNT(due));
    for (size_t i = 0; i < ARRAY_COUNT(due); i++)
        assert_string_equal(f->removed[i], due[i]);
    assert_int_equal(f->agent->gc.count, 1);
}

static void test_disk_pressure(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    finish_task(f, "t1", 0);
    agent_link_closed(f->agent, f->now);
    f_advance(f, 300 * NS_PER_S);
    // 60 % full: 1000 s * (1 - 0.1 - 0.6) = 300 s are allowed.
    agent_disk_usage(f->agent, 0.5, f->now);
    assert_int_equal(f->removed_count, 0);
    assert_int_equal(f->agent->gc.age_max_ns / NS_PER_S, 400);
    agent_disk_usage(f->agent, 0.61, f->now);
    assert_int_equal(f->removed_count, 3);
}

static void test_directories_in_use_stay(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    finish_task(f, "t1", 0);
    f_run_task(f, "t1", "");
    agent_disk_usage(f->agent, 1.0, f->now);
    // The old run goes; the executor's and the framework's directory are in use again.
    assert_int_equal(f->removed_count, 1);
    assert_non_null(strstr(f->removed[0], "/runs/"));
}

static void test_removed_by_master(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t1");
    f_receive(f, "{'type':'SHUTDOWN','shutdown':{'message':'gone'}}");
    assert_int_equal(f_last_event(f)->type, MESOS__V1__EXECUTOR__EVENT__TYPE__SHUTDOWN);
    f_advance(f, 5 * NS_PER_S);
    assert_int_equal(f->destroyed_count, 1);
    size_t sent = f->sent_count;
    f_terminate(f, 0, NULL);
    assert_null(f->agent->info->id);
    f_advance(f, NS_PER_S);
    assert_int_equal(f->sent_count, sent + 1);
    assert_int_equal(f_last_sent(f)->type, TO_MASTER(REGISTER));
    f_receive(f, "{'type':'REGISTERED','registered':{'agent_id':{'value':'S2'},"
                 "'master_info':{'id':'M','ip':1,'port':5050},"
                 "'ping_timeout_total_ns':75000000000}}");
    assert_string_equal(f->agent->info->id->value, "S2");
}

static void test_shutdown(void **state)
{
    struct fixture *f = *state;
    f_register(f);
    start_task(f, "t1");
    f_run_task(f, "t2", "");
    agent_shutdown(f->agent, "Received SIGUSR1 signal", f->now);
    assert_int_equal(count_sent(f, TO_MASTER(UNREGISTER)), 1);
    f_terminate(f, 0, NULL);
    assert_int_equal(f->shut_down_count, 0);
    agent_destroy_containers(f->agent);
    assert_int_equal(f->destroyed_count, 1);
    assert_string_equal(f->destroyed[0], f->launched[1]);
    f_terminate(f, 1, NULL);
    assert_int_equal(f->shut_down_count, 1);
}

static void test_shutdown_when_idle(void **state)
{
    struct fixture *f = *state;
    agent_shutdown(f->agent, "Received SIGTERM", f->now);
    assert_int_equal(f->shut_down_count, 1);
    assert_int_equal(f->sent_count, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(test_##name, fixture_setup, fixture_teardown)
    const struct CMUnitTest tests[] = {
        TEST(registration_backs_off),
        TEST(executor_ends_during_reregistration),
        TEST(executor_ends_before_reregistration),
        TEST(shutdown_of_a_framework_without_executors),
        TEST(terminating_framework_is_not_named),
        TEST(refused_agent_tries_again),
        TEST(ping),
        TEST(a_slow_agent_keeps_its_master),
        TEST(a_report_that_is_too_large_is_trimmed),
        TEST(reregistration_names_all_tasks),
        TEST(reregistration_leaves_out_data),
        TEST(updates_are_ordered_and_retried),
        TEST(no_task_can_be_started),
        TEST(an_obstacle_goes_during_the_registration),
        TEST(a_part_works_again_during_the_registration),
        TEST(sandboxes_that_cannot_be_removed),
        TEST(very_many_sandboxes),
        TEST(retry_slows_down),
        TEST(disconnected_updates_wait),
        TEST(reconcile),
        TEST(framework_news_resend),
        TEST(update_that_nobody_wants),
        TEST(run_task_is_checked),
        TEST(sandboxes_go),
        TEST(disk_pressure),
        TEST(memory_of_waiting_paths),
        TEST(a_run_and_its_folder_stay_two_paths),
        TEST(directories_in_use_stay),
        TEST(removed_by_master),
        TEST(shutdown),
        TEST(shutdown_when_idle),
    };
    return cmocka_run_group_tests_name("agent_master", tests, NULL, NULL);
}
