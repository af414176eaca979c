// SPDX-License-Identifier: Apache-2.0
//
// Kills, shutdowns, teardowns and operators' operations, with agents that are away and masters
// that fail.

#include <string.h>

#include "model/framework.h"
#include "scene.h"

#define EVENT(NAME) MESOS__V1__SCHEDULER__EVENT__TYPE__##NAME
#define TO_AGENT(NAME) MESETA__LINK__TO_AGENT__TYPE__##NAME

#define KILL(more) "\"type\":\"KILL\",\"kill\":{\"task_id\":{\"value\":\"t\"}" more "}"
#define GRACE(ns) ",\"kill_policy\":{\"grace_period\":{\"nanoseconds\":" ns "}}"
#define ON_AGENT ",\"agent_id\":{\"value\":\"M-S0\"}"
#define SHUTDOWN(id)                                                                               \
    "\"type\":\"SHUTDOWN\",\"shutdown\":{\"executor_id\":{\"value\":\"" id "\"}" ON_AGENT "}"
#define TEARDOWN "\"type\":\"TEARDOWN\""
#define INFO                                                                                       \
    "{\"user\":\"u\",\"name\":\"f\",\"id\":{\"value\":\"M-0000\"},\"checkpoint\":true,"            \
    "\"principal\":\"p\"}"
// The agent's report of task "t" in a container, and of the custom executor "e".
#define RUNS(container)                                                                            \
    "{\"info\":" INFO ",\"executors\":[{\"executor_id\":{\"value\":\"e\"},\"command\":{}}],"       \
    "\"executor_instances\":[7],\"tasks\":[{\"name\":\"n\",\"task_id\":{\"value\":\"t\"},"         \
    "\"framework_id\":{\"value\":\"M-0000\"},\"state\":\"TASK_RUNNING\"" ON_AGENT ","              \
    "\"statuses\":[{\"task_id\":{\"value\":\"t\"},\"state\":\"TASK_RUNNING\","                     \
    "\"container_status\":{\"container_id\":{\"value\":\"" container "\"}}}]}]}"

static void come_back(struct scene *c, const char *frameworks)
{
    end_break(&c->w, &c->e);
    c->e = (struct end){0};
    end_send(&c->w, &c->e,
             "{\"type\":\"REREGISTER\",\"reregister\":{\"agent\":{\"info\":{\"hostname\":\"host\","
             "\"id\":{\"value\":\"M-S0\"},\"resources\":%s},\"version\":\"1.11.0\",\"pid\":"
             "\"slave(1)@10.0.0.1:5051\",\"gives_receipts\":true," CAPABILITIES
             "},\"frameworks\":[%s]}}",
             amount(&c->w, "cpus:4;mem:1024;disk:100"), frameworks);
    assert_non_null(end_next(&c->e, TO_AGENT(REREGISTERED)));
    master_check(c->w.master);
}

static void subscribe(struct scene *c)
{
    stream_subscribe(&c->w, &c->s,
                     arena_printf(c->w.arena, FRAMEWORK, ",\"id\":{\"value\":\"M-0000\"}"));
}

static void fail_over(struct scene *c)
{
    world_fail_over(&c->w);
    c->e.closed = true;
}

static size_t count_stored(const struct scene *c)
{
    size_t count = 0;
    MAP_FOREACH (&c->w.kept, entry)
        count += text_starts_with(entry->key, "orders/");
    return count;
}

static void send_receipt(struct scene *c)
{
    end_send(&c->w, &c->e,
             "{\"type\":\"RECEIPT\",\"receipt\":{\"framework_id\":{\"value\":\"M-0000\"}}}");
}

static int set_up(void **state)
{
    struct scene *c = *state = scene_begin();
    come_back(c, RUNS("c1"));
    return 0;
}

// Each test ends with all orders carried out, so nothing of them may be left.
static int tear_down(void **state)
{
    struct scene *c = *state;
    world_pass(&c->w, 2);
    assert_int_equal(count_stored(c), 0);
    assert_int_equal(c->w.master->orders.by_agent.count, 0);
    assert_int_equal(c->w.master->orders.stored_count, 0);
    scene_end(c);
    return 0;
}

// `grace_ns` is negative for a kill without a policy.
static void expect_kill(struct scene *c, int64_t grace_ns)
{
    const Meseta__Link__ToAgent *message = end_next(&c->e, TO_AGENT(KILL_TASK));
    assert_non_null(message);
    const Mesos__V1__KillPolicy *policy = message->kill_task->kill_policy;
    assert_int_equal(policy != NULL ? policy->grace_period->nanoseconds : -1, grace_ns);
    assert_null(end_next(&c->e, TO_AGENT(KILL_TASK)));
    end_update(&c->w, &c->e, "M-0000", "t", "TASK_KILLED", 'k');
}

static void expect_teardown(struct scene *c)
{
    const Meseta__Link__ToAgent *message = end_next(&c->e, TO_AGENT(SHUTDOWN_FRAMEWORK));
    assert_non_null(message);
    assert_true(message->shutdown_framework->wants_receipt);
    assert_int_equal(c->w.master->frameworks.count, 0);
}

// ---- kills ----

static void test_orders_for_a_connected_agent_need_no_registry(void **state)
{
    struct scene *c = *state;
    size_t applied_count = c->w.applied_count;
    c->w.hold_writes = true;
    assert_int_equal(stream_call(&c->w, &c->s, KILL("")), 202);
    expect_kill(c, -1);
    assert_int_equal(stream_call(&c->w, &c->s, TEARDOWN), 202);
    expect_teardown(c);
    send_receipt(c);
    world_pass(&c->w, 5);
    assert_int_equal(c->w.applied_count, applied_count);
}

static void test_a_kill_is_promised_once_it_is_durable(void **state)
{
    struct scene *c = *state;
    end_break(&c->w, &c->e);
    c->w.hold_writes = true;
    assert_int_equal(stream_call(&c->w, &c->s, KILL(GRACE("9"))), 0);
    assert_int_equal(stream_call(&c->w, &c->s, KILL(GRACE("9"))), 0);
    assert_int_equal(c->w.answer, 0);
    c->w.hold_writes = false;
    world_settle(&c->w);
    assert_int_equal(c->w.answer, 202);
    // A repetition is written only if it shortens the grace period.
    size_t applied_count = c->w.applied_count;
    assert_int_equal(stream_call(&c->w, &c->s, KILL(GRACE("20"))), 202);
    assert_int_equal(c->w.applied_count, applied_count);
    assert_int_equal(stream_call(&c->w, &c->s, KILL(GRACE("0"))), 202);
    assert_int_equal(count_stored(c), 1);
    fail_over(c);
    come_back(c, RUNS("c1"));
    expect_kill(c, 0);
}

static void test_a_kill_on_a_silent_link(void **state)
{
    struct scene *c = *state;
    c->e.mute = true;
    assert_int_equal(stream_call(&c->w, &c->s, KILL(GRACE("5"))), 202);
    world_pass(&c->w, 200);
    assert_int_equal(c->w.master->unreachable.count, 1);
    fail_over(c);
    come_back(c, RUNS("c1"));
    expect_kill(c, 5);
}

static void test_a_kill_of_an_unreachable_task(void **state)
{
    struct scene *c = *state;
    end_break(&c->w, &c->e);
    world_pass(&c->w, 200);
    c->s.seen = c->s.count;
    assert_int_equal(stream_call(&c->w, &c->s, KILL("")), 202);
    expect_update(&c->s, "t", "TASK_UNREACHABLE", "REASON_RECONCILIATION", NULL);
    stream_call(
        &c->w, &c->s,
        "\"type\":\"RECONCILE\",\"reconcile\":{\"tasks\":[{\"task_id\":{\"value\":\"t\"}}]}");
    expect_update(&c->s, "t", "TASK_UNREACHABLE", "REASON_RECONCILIATION", NULL);
    come_back(c, RUNS("c1"));
    expect_kill(c, -1);
}

static void test_a_kill_before_the_agent_has_found_the_new_master(void **state)
{
    struct scene *c = *state;
    for (int names_agent = 0; names_agent < 2; names_agent++) {
        fail_over(c);
        subscribe(c);
        assert_int_equal(stream_call(&c->w, &c->s, KILL("%s"), names_agent ? ON_AGENT : ""), 202);
        fail_over(c);
        world_pass(&c->w, 5);
        come_back(c, RUNS("c1"));
        expect_kill(c, -1);
    }
}

static void test_a_kill_spares_a_later_task_with_that_id(void **state)
{
    struct scene *c = *state;
    assert_int_equal(stream_call(&c->w, &c->s, KILL("")), 202);
    world_pass(&c->w, 1);
    assert_int_equal(count_stored(c), 1);
    fail_over(c);
    come_back(c, RUNS("c2"));
    assert_null(end_next(&c->e, TO_AGENT(KILL_TASK)));
}

static void test_orders_go_with_their_agent(void **state)
{
    struct scene *c = *state;
    end_break(&c->w, &c->e);
    assert_int_equal(stream_call(&c->w, &c->s, KILL("")), 202);
    assert_int_equal(stream_call(&c->w, &c->s, TEARDOWN), 202);
    world_pass(&c->w, 200);
    assert_int_equal(count_stored(c), 3);
    assert_int_equal(master_mark_agent_gone(c->w.master, "M-S0", &c->w, c->w.now, NULL), 0);
}

static void test_a_short_leap_of_the_clock_drops_no_order(void **state)
{
    struct scene *c = *state;
    const int64_t month = NS_PER_S * 30 * 24 * 3600;
    fail_over(c);
    subscribe(c);
    assert_int_equal(stream_call(&c->w, &c->s, KILL("")), 202);
    c->w.now.wall += month;
    fail_over(c);
    world_pass(&c->w, 5);
    c->w.now.wall -= month;
    come_back(c, RUNS("c1"));
    expect_kill(c, -1);
}

static void test_the_registry_takes_a_limited_number(void **state)
{
    struct scene *c = *state;
    c->w.master->options.max_orders = 1;
    end_break(&c->w, &c->e);
    assert_int_equal(stream_call(&c->w, &c->s, KILL("")), 202);
    assert_int_equal(stream_call(&c->w, &c->s, SHUTDOWN("e")), 503);
    assert_non_null(strstr(c->w.err.text, "1 orders wait for their agents"));
    assert_int_equal(stream_call(&c->w, &c->s, TEARDOWN), 503);
    assert_int_equal(stream_call(&c->w, &c->s, KILL("")), 202);
    come_back(c, "");
    end_update(&c->w, &c->e, "M-0000", "t", "TASK_DROPPED", 'd');
}

// ---- shutdowns and teardowns ----

static void test_shutdowns(void **state)
{
    struct scene *c = *state;
    end_break(&c->w, &c->e);
    assert_int_equal(stream_call(&c->w, &c->s, SHUTDOWN("e")), 202);
    assert_int_equal(stream_call(&c->w, &c->s, SHUTDOWN("t")), 202); // of a command task
    assert_int_equal(stream_call(&c->w, &c->s, SHUTDOWN("unknown")), 202);
    fail_over(c);
    come_back(c, RUNS("c1"));
    assert_non_null(end_next(&c->e, TO_AGENT(SHUTDOWN_EXECUTOR)));
    assert_non_null(end_next(&c->e, TO_AGENT(SHUTDOWN_EXECUTOR)));
    assert_null(end_next(&c->e, TO_AGENT(SHUTDOWN_EXECUTOR)));
    end_update(&c->w, &c->e, "M-0000", "t", "TASK_KILLED", 'k');
    end_send(&c->w, &c->e,
             "{\"type\":\"EXECUTOR_EXITED\",\"executor_exited\":{\"framework_id\":{\"value\":"
             "\"M-0000\"},\"executor_id\":{\"value\":\"e\"},\"status\":0,\"instance\":7}}");
}

static void test_a_teardown_outlives_masters(void **state)
{
    struct scene *c = *state;
    end_break(&c->w, &c->e);
    world_pass(&c->w, 200);
    assert_int_equal(master_teardown(c->w.master, "M-0000", &c->w, c->w.now, NULL), 0);
    world_settle(&c->w);
    assert_int_equal(c->w.answer, 200);
    for (int i = 0; i < 2; i++) { // the first message is lost
        fail_over(c);
        subscribe(c);
        assert_string_equal(stream_next(&c->s, EVENT(ERROR))->error->message,
                            "Framework has been removed");
        come_back(c, RUNS("c1"));
        expect_teardown(c);
        world_pass(&c->w, 5);
    }
    send_receipt(c);
}

static void test_a_teardown_on_a_silent_link(void **state)
{
    struct scene *c = *state;
    assert_int_equal(stream_call(&c->w, &c->s, TEARDOWN), 202);
    world_pass(&c->w, 1);
    fail_over(c);
    come_back(c, RUNS("c1"));
    expect_teardown(c);
    send_receipt(c);
}

// ---- what a service is told of a task that may still run ----

static void subscribe_service(struct scene *c, struct stream *s)
{
    *s = (struct stream){0};
    stream_subscribe(&c->w, s,
                     "{\"framework_info\":{\"user\":\"u\","
                     "\"name\":\"s\",\"capabilities\":[{\"type\":\"PARTITION_AWARE\"}],"
                     "\"labels\":{\"labels\":[{\"key\":\"" FRAMEWORK_SERVICE_LABEL "\"}]}}}");
}

// Returns NULL if the master does not answer.
static const Mesos__V1__TaskStatus *ask_about_task(struct scene *c, struct stream *s)
{
    stream_call(&c->w, s,
                "\"type\":\"RECONCILE\",\"reconcile\":{\"tasks\":[{\"task_id\":{\"value\":\"t\"}"
                "%s}]}",
                ON_AGENT);
    const Mesos__V1__Scheduler__Event *event = stream_next(s, EVENT(UPDATE));
    return event != NULL ? event->update->status : NULL;
}

static int64_t ask_for_silence_s(struct scene *c, struct stream *s)
{
    const Mesos__V1__TaskStatus *status = ask_about_task(c, s);
    assert_int_equal(status->state, MESOS__V1__TASK_STATE__TASK_UNREACHABLE);
    return (int64_t)(status->timestamp - (double)status->unreachable_time->nanoseconds / 1e9 + .5);
}

static void test_no_wall_clock_measures_a_silence(void **state)
{
    struct scene *c = *state;
    static struct stream s;
    subscribe_service(c, &s);
    end_break(&c->w, &c->e);
    world_pass(&c->w, 200);
    int64_t before = ask_for_silence_s(c, &s);
    c->w.now.wall += 3600 * NS_PER_S;
    world_pass(&c->w, 10);
    assert_int_equal(ask_for_silence_s(c, &s), before + 10);
    c->w.now.wall -= 7200 * NS_PER_S;
    world_pass(&c->w, 10);
    assert_int_equal(ask_for_silence_s(c, &s), before + 20);
    c->w.now.wall += 7200 * NS_PER_S; // the next leader's clock is ahead
    fail_over(c);
    subscribe_service(c, &s);
    world_pass(&c->w, 10);
    assert_int_equal(ask_for_silence_s(c, &s), 10);
}

static void test_a_task_is_not_gone_before_its_agent_has_the_teardown(void **state)
{
    struct scene *c = *state;
    static struct stream s;
    assert_int_equal(stream_call(&c->w, &c->s, TEARDOWN), 202);
    subscribe_service(c, &s);
    assert_null(ask_about_task(c, &s));
    end_break(&c->w, &c->e);
    world_pass(&c->w, 200);
    assert_int_equal(ask_about_task(c, &s)->state, MESOS__V1__TASK_STATE__TASK_UNREACHABLE);
    come_back(c, RUNS("c1"));
    assert_null(ask_about_task(c, &s));
    send_receipt(c);
    assert_int_equal(ask_about_task(c, &s)->state, MESOS__V1__TASK_STATE__TASK_GONE);
}

// ---- agents that will not return ----

static void set_up_anew(struct scene *c)
{
    c->e = (struct end){0};
    end_register(&c->w, &c->e, "host", "cpus:4;mem:1024");
}

static void take_down(struct scene *c)
{
    static const char json[] = "{\"windows\":[{\"machine_ids\":[{\"hostname\":\"host\"}],"
                               "\"unavailability\":{\"start\":{\"nanoseconds\":1}}}]}";
    ProtobufCMessage *message;
    assert_int_equal(wire_json_decode(&mesos__v1__maintenance__schedule__descriptor, c->w.arena,
                                      json, strlen(json), &message, NULL),
                     0);
    const Mesos__V1__Maintenance__Schedule *schedule = (Mesos__V1__Maintenance__Schedule *)message;
    assert_int_equal(master_update_schedule(c->w.master, schedule, &c->w, c->w.now, NULL), 0);
    assert_int_equal(master_start_maintenance(c->w.master, schedule->windows[0]->machine_ids, 1,
                                              &c->w, c->w.now, NULL),
                     0);
    world_settle(&c->w);
}

static void test_an_unreachable_agent_is_given_up(void **state)
{
    (void)state;
    enum { SAME_MASTER, MARKED_BEFORE_FAILOVER, RECOVERED, MARKED_AFTER_FAILOVER, CASES };
    for (int i = 0; i < 2 * CASES; i++) {
        int when = i / 2;
        void *made;
        set_up(&made);
        struct scene *c = made;
        end_break(&c->w, &c->e);
        assert_int_equal(stream_call(&c->w, &c->s, KILL("")), 202);
        world_pass(&c->w, when <= MARKED_BEFORE_FAILOVER ? 200 : 0);
        if (when != SAME_MASTER)
            fail_over(c);
        world_pass(&c->w, when == MARKED_AFTER_FAILOVER ? 700 : 0);
        c->s.seen = c->s.count;
        (i % 2 == 0 ? set_up_anew : take_down)(c);
        if (when == SAME_MASTER)
            expect_update(&c->s, "t", "TASK_LOST", "REASON_AGENT_REMOVED", NULL);
        assert_int_equal(c->w.master->recovered.count, when == RECOVERED);
        world_pass(&c->w, when == RECOVERED ? 700 : 0);
        assert_int_equal(c->w.master->unreachable.count, 0);
        assert_false(map_has(&c->w.kept, "unreachable/M-S0"));
        assert_false(map_has(&c->w.kept, "agents/M-S0"));
        tear_down(&made);
    }
}

// ---- calls that wait ----

static const char *reserve(struct scene *c)
{
    static const char json[] = RESERVE("", CPUS("1"));
    ProtobufCMessage *operation;
    const char *why;
    assert_int_equal(wire_json_decode(&mesos__v1__offer__operation__descriptor, c->w.arena, json,
                                      strlen(json), &operation, NULL),
                     0);
    c->w.answer = 0;
    assert_int_equal(master_operate(c->w.master, "M-S0", (Mesos__V1__Offer__Operation *)operation,
                                    "p", &c->w, c->w.now, &why),
                     0);
    world_settle(&c->w);
    assert_int_equal(c->w.answer, 0);
    return scene_base64(&c->w, &end_next(&c->e, TO_AGENT(APPLY_OPERATION))->apply_operation->uuid);
}

static void report(struct scene *c, const char *uuid, const char *state)
{
    end_send(&c->w, &c->e,
             "{\"type\":\"OPERATION_STATUS\",\"operation_status\":{\"operation_uuid\":\"%s\","
             "\"status\":{\"state\":\"OPERATION_%s\",\"message\":\"no disk\"}}}",
             uuid, state);
}

static void test_an_operator_hears_what_the_agent_did(void **state)
{
    struct scene *c = *state;
    report(c, reserve(c), "FINISHED");
    assert_int_equal(c->w.answer, 202);
    report(c, reserve(c), "FAILED");
    assert_int_equal(c->w.answer, 409);
    assert_string_equal(c->w.answer_text, "Agent M-S0 did not apply the operation: no disk");
    const char *uuid = reserve(c);
    world_pass(&c->w, 21);
    assert_int_equal(c->w.answer, 503);
    c->w.answer = 0;
    report(c, uuid, "FINISHED");
    assert_int_equal(c->w.answer, 0);
    reserve(c);
    end_send(&c->w, &c->e, "{\"type\":\"UNREGISTER\"}");
    assert_int_equal(c->w.answer, 503);
}

static void test_a_master_that_ends_answers_who_waits(void **state)
{
    struct scene *c = *state;
    reserve(c);
    master_refuse_held_calls(c->w.master);
    assert_int_equal(c->w.answer, 503);
    c->w.hold_writes = true;
    assert_int_equal(master_deactivate_agent(c->w.master, "M-S0", &c->w, c->w.now, NULL), 0);
    master_refuse_held_calls(c->w.master);
    assert_non_null(strstr(c->w.answer_text, "the registry has not confirmed"));
    c->w.answer = 0;
    c->w.hold_writes = false;
    world_settle(&c->w);
    assert_int_equal(c->w.answer, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_orders_for_a_connected_agent_need_no_registry),
        TEST(test_a_kill_is_promised_once_it_is_durable),
        TEST(test_a_kill_on_a_silent_link),
        TEST(test_a_kill_of_an_unreachable_task),
        TEST(test_a_kill_before_the_agent_has_found_the_new_master),
        TEST(test_a_kill_spares_a_later_task_with_that_id),
        TEST(test_orders_go_with_their_agent),
        TEST(test_a_short_leap_of_the_clock_drops_no_order),
        TEST(test_the_registry_takes_a_limited_number),
        TEST(test_shutdowns),
        TEST(test_a_teardown_outlives_masters),
        TEST(test_a_teardown_on_a_silent_link),
        TEST(test_no_wall_clock_measures_a_silence),
        TEST(test_a_task_is_not_gone_before_its_agent_has_the_teardown),
        cmocka_unit_test(test_an_unreachable_agent_is_given_up),
        TEST(test_an_operator_hears_what_the_agent_did),
        TEST(test_a_master_that_ends_answers_who_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
