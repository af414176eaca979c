// SPDX-License-Identifier: Apache-2.0
//
// The actions `update` and `measure`. The tests play the executors by hand.

#include "member_stories.h"
#include "queue_stories.h"

static void update(struct world *w, const char *id, const char *body, int status, const char *words)
{
    expect_answer(w, "POST", FORMAT(w, "/v1/runs/%s/actions/update", id), body, status, words);
}

static void say(struct world *w, const struct world_task *task, const char *text)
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
    event.has_type = true;
    event.type = MESOS__V1__SCHEDULER__EVENT__TYPE__MESSAGE;
    event.message = &message;
    marathon_take_event(w->core, &event, w->now);
}

// Returns the last message that the task's executor has got since the previous call, or "".
static const char *hear(struct world_task *task)
{
    const char *order = task->order != NULL ? task->order : "";
    task->order = "";
    return order;
}

static int64_t limit_of(const struct world_task *task)
{
    return WIRE_GET(task->info->max_completion_time, nanoseconds) / NS_PER_S;
}

// ---- waiting runs ----

static void test_each_field_is_changed_and_removed(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    submit(&w, "", "");
    submit(&w, ",'maxCompletionTime':5", ",'array':'0-2','labels':{'a':'1','b':'2','c':''}");
    assert_int_equal(act(&w, "2", "update",
                         "{'name':'fit','account':'lab','priority':3,'begin':1800000000000,"
                         "'timeLimit':60,'maxRunning':2,'after':[{'run':1}],'afterAny':true,"
                         "'singleton':true,'requeue':true,'labels':{'a':'9','b':'','d':'4'}}"),
                     3);
    turn(&w, 1);
    expect_at(&w, "/v1/runs/2?embed=definition",
              "{'name':'fit','account':'lab','priority':3,'begin':1800000000000,'timeLimit':60,"
              "'maxRunning':2,'after':[{'run':1,'on':'success'}],'afterAny':true,'singleton':true,"
              "'requeue':true,'labels':{'a':'9','b':null,'c':'','d':'4'},'submitted':1700000000000,"
              "'definition':{'name':'fit','run':{'cmd':'work','maxLaunchDelay':null}}}");
    act(&w, "2", "update",
        "{'account':'','priority':0,'begin':0,'timeLimit':0,'maxRunning':0,'after':[],"
        "'afterAny':false,'singleton':false,'requeue':false}");
    turn(&w, 1);
    expect_at(&w, "/v1/runs/2",
              "{'name':'fit','account':null,'priority':0,'begin':null,'timeLimit':null,"
              "'maxRunning':null,'after':null,'afterAny':null,'singleton':null,'requeue':null,"
              "'labels':{'a':'9'}}");
    world_close(&w);
}

static void test_changes_take_effect(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'array':'0-2','begin':1800000000000,'maxRunning':1");
    submit(&w, "", ",'array':'0-1','after':[{'run':1,'each':true}]");
    submit(&w, "", ",'singleton':true");
    turn(&w, 3);
    EXPECT(&w, 1, "bbb");
    act(&w, "1", "update", "{'begin':0,'timeLimit':7}");
    turn(&w, 3);
    EXPECT(&w, 1, "Rmm");
    assert_int_equal(limit_of(task_of(&w, 1, 0)), 7);
    act(&w, "1", "update", "{'maxRunning':2,'labels':{'a':'b'}}");
    act(&w, "4", "update", "{'after':[]}");
    EXPECT(&w, 6, "d");
    act(&w, "6", "update", "{'name':'alone'}");
    turn(&w, 3);
    EXPECT(&w, 1, "RRm");
    EXPECT(&w, 4, "RR");
    assert_string_equal(task_of(&w, 2, 0)->info->labels->labels[0]->value, "b");
    assert_string_equal(task_of(&w, 6, 0)->info->name, "alone");
    end(&w, 1, 0);
    EXPECT(&w, 1, "CRR");
    world_close(&w);
}

static void test_a_run_may_wait_for_a_later_one(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'hold':true");
    submit(&w, "", "");
    submit(&w, "", ",'after':[{'run':1}]");
    submit(&w, "", ",'after':[{'run':3}]");
    update(&w, "1", "{'after':[{'run':1}]}", 422, "for itself");
    update(&w, "1", "{'after':[{'run':2},{'run':4}]}", 422, "for itself");
    act(&w, "1", "update", "{'after':[{'run':2}]}");
    act(&w, "1", "release", "");
    turn(&w, 3);
    EXPECT(&w, 1, "d");
    end(&w, 2, 0);
    EXPECT(&w, 1, "R");
    world_close(&w);
}

static void test_no_circle_leads_through_a_singleton(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    submit(&w, "", ",'name':'x'");
    submit(&w, "", ",'name':'x'");
    submit(&w, "", ",'name':'x','singleton':true");
    submit(&w, "", ",'name':'x','singleton':true");
    submit(&w, "", ",'name':'y'");
    submit(&w, "", ",'name':'z','singleton':true");
    submit(&w, "", ",'name':'y'");
    submit(&w, ",'user':'bob'", ",'name':'y','singleton':true");
    update(&w, "1", "{'after':[{'run':3}]}", 422, "for itself");
    update(&w, "1", "{'after':[{'run':4}]}", 422, "for itself");
    update(&w, "1", "{'after':[{'run':4}],'name':'other'}", 200, "");
    update(&w, "1", "{'name':'x'}", 422, "/name");
    update(&w, "5", "{'after':[{'run':6},{'run':7},{'run':8}]}", 200, "");
    update(&w, "7", "{'singleton':true}", 422, "/singleton");
    update(&w, "6", "{'name':'y'}", 422, "for itself");
    update(&w, "7", "{'name':'x','singleton':true}", 200, "");
    world_close(&w);
}

static void test_a_refusal_changes_nothing(void **state)
{
    static const struct {
        const char *id, *body;
        int status;
        const char *words;
    } rows[] = {
        {"1", "", 422, "needs a field"},
        {"1", "{'cpus':2}", 422, "no field"},
        {"1", "{'name':'x','begin':null}", 422, "null"},
        {"1", "{'name':''}", 422, "/name"},
        {"1", "{'timeLimit':-1}", 422, "/timeLimit"},
        {"1", "{'name':'x','after':[{'run':99}]}", 422, "no job 99"},
        {"1", "{'after':[{'run':3,'each':true}]}", 422, "index 1"},
        {"1", "{'account':'lab'}", 409, "while it runs"},
        {"1_1", "{'name':'x'}", 422, "name 1, not 1_1"},
        {"2", "{'name':'x'}", 422, "all array tasks"},
        {"3", "{'begin':5}", 409, "'begin' is for pending jobs"},
        {"3", "{'priority':5}", 409, "'priority'"},
        {"3", "{'maxRunning':5}", 409, "'maxRunning'"},
        {"3", "{'after':[]}", 409, "'after'"},
        {"4", "{'name':'x'}", 409, "has ended"},
        {"4", "{'priority':-1,'timeLimit':5}", 409, "has ended"},
    };
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'0-1','maxRunning':1");
    submit(&w, "", "");
    submit(&w, "", "");
    act(&w, "4", "cancel", "");
    turn(&w, 3);
    const char *before = show_all(&w);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        update(&w, rows[i].id, rows[i].body, rows[i].status, rows[i].words);
    turn(&w, 3);
    assert_string_equal(show_all(&w), before);
    update(&w, "3_0", FORMAT(&w, "{'labels':{'a':'%0700000d'}}", 0), 200, "");
    update(&w, "3", FORMAT(&w, "{'labels':{'b':'%0700000d'}}", 0), 413, "at most");
    world_close(&w);
}

static void test_what_a_member_may_change(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.login = "ann";
    submit(&w, ",'maxCompletionTime':60", ",'hold':true");
    update(&w, "1", "{'priority':1}", 403, "above 0");
    update(&w, "1", "{'labels':{'MESOS_MEMBER':'bob'}}", 403, "label");
    update(&w, "1", "{'labels':{'MESOS_PACKAGE_GROUP':'/bob'}}", 403, "a package");
    update(&w, "1", "{'labels':{'mesos.package.group':'/bob'}}", 403, "a package");
    update(&w, "1", "{'labels':{'HAPROXY_GROUP':'x'}}", 403, "load balancer");
    update(&w, "1", "{'priority':-5,'timeLimit':90}", 200, "");
    update(&w, "1", "{'priority':0}", 200, "");
    as(&w, "zoe", "POST", "/v1/runs/1/actions/update", "{'priority':-3}", 200, "");
    turn(&w, 1);
    w.login = "ann";
    update(&w, "1", "{'priority':-2}", 403, "above -3");
    update(&w, "1", "{'priority':-9}", 200, "");
    update(&w, "1", "{'priority':-3}", 200, "");
    as(&w, "zoe", "POST", "/v1/runs/1/actions/update", "{'priority':7}", 200, "");
    w.login = "ann";
    act(&w, "1", "release", "");
    turn(&w, 3);
    update(&w, "1", "{'timeLimit':91}", 403, "extend");
    update(&w, "1", "{'timeLimit':0}", 403, "extend");
    update(&w, "1", "{'timeLimit':89}", 409, "executor");
    end(&w, 1, 1);
    as(&w, "ann", "POST", "/v1/runs/1/actions/requeue", "", 403, "lower it first");
    update(&w, "1", "{'priority':0}", 200, "");
    act(&w, "1", "requeue", "{'hold':true}");
    turn(&w, 1);
    w.login = "ann";
    update(&w, "1", "{'priority':7}", 403, "above 0");
    close_cluster(&w);
}

static void test_she_cannot_stretch_what_an_admin_has_given(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.login = "zoe";
    job(&w, "ann", 1, 60, ",'hold':true,'role':'other'");
    job(&w, "ann", 1, 60, ",'hold':true,'priority':7,'array':'1-9','maxRunning':2");
    w.login = "ann";
    update(&w, "1", "{'timeLimit':0}", 403, "another role");
    update(&w, "2", "{'timeLimit':61}", 403, "lower that first");
    update(&w, "2", "{'timeLimit':0,'priority':1}", 403, "lower that first");
    update(&w, "2", "{'maxRunning':3}", 403, "lower that first");
    update(&w, "2", "{'maxRunning':0}", 403, "lower that first");
    update(&w, "2", "{'timeLimit':30,'maxRunning':1,'priority':5}", 200, "");
    update(&w, "2", "{'priority':6}", 403, "above 5");
    update(&w, "2", "{'timeLimit':0,'maxRunning':0,'priority':-1}", 200, "");
    update(&w, "2", "{'priority':0}", 200, "");
    close_cluster(&w);

    open_world(&w, 0, state);
    job(&w, "ann", 1, 60, ",'role':'other'");
    job(&w, "ann", 1, 60, "");
    w.login = "ann"; // a submitter
    update(&w, "1", "{'timeLimit':0}", 403, "a role");
    update(&w, "2", "{'timeLimit':0}", 200, "");
    world_close(&w);
}

// ---- its place in the queue ----

// ann has used much, so only her waiting time puts her before bob.
static void test_a_changed_run_keeps_its_waiting_time(void **state)
{
    static const char *const bodies[] = {"{'labels':{'a':'b'}}", "{'timeLimit':600}"};
    for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
        struct world w;
        open_world(&w, 1, state);
        job(&w, "ann", 4, 0, "");
        world_turn(&w, 3);
        skip_time(&w, 28 * DAY);
        end_all(&w);
        job(&w, "cid", 4, 0, "");
        world_turn(&w, 3);
        unsigned ann = job(&w, "ann", 4, HOUR, "");
        skip_time(&w, 2 * DAY);
        job(&w, "bob", 1, 0, "");
        update(&w, "3", bodies[i], 200, "");
        end_oldest(&w, "cid");
        IS(&w, ann, "RUNNING");
        world_close(&w);
    }
}

static void test_a_run_that_waits_is_not_paused_for_its_executors(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    job(&w, "ann", 4, HOUR, ",'array':'1-2'");
    world_turn(&w, 3);
    skip_time(&w, MINUTE);
    update(&w, "1", "{'timeLimit':600}", 409, "does not answer");
    world_turn(&w, 1);
    PLACE_IS(&w, 2, 1);
    world_close(&w);
}

static void test_a_longer_limit_opens_a_gap(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    job(&w, "cid", 4, HOUR, "");
    world_turn(&w, 3);
    job(&w, "bob", 4, HOUR, ",'nodes':2");
    world_turn(&w, 3);
    unsigned ann = job(&w, "ann", 1, 2 * HOUR, "");
    world_turn(&w, 30);
    IS(&w, ann, "Priority");
    update(&w, "1", "{'timeLimit':36000}", 409, "");
    say(&w, task_of(&w, 1, 0), "limit 3600");
    update(&w, "1", "{'timeLimit':36000}", 200, "");
    world_turn(&w, 3);
    IS(&w, ann, "RUNNING");
    world_close(&w);
}

static void test_a_task_has_a_minute_to_meet_a_lowered_limit(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    job(&w, "cid", 4, DAY, "");
    world_turn(&w, 3);
    job(&w, "bob", 4, HOUR, ",'nodes':2");
    skip_time(&w, 5 * HOUR);
    update(&w, "1", "{'timeLimit':60}", 409, "");
    say(&w, task_of(&w, 1, 0), "limit 86400");
    update(&w, "1", "{'timeLimit':60}", 200, "");
    unsigned ann = job(&w, "ann", 1, 5 * MINUTE, "");
    world_pass(&w, 50);
    IS(&w, ann, "Priority");
    world_pass(&w, 15);
    IS(&w, ann, "RUNNING");
    world_close(&w);
}

// ---- the time limit of running elements ----

static void test_a_new_limit_needs_the_word_of_each_executor(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'maxCompletionTime':60", ",'nodes':2");
    turn(&w, 30);
    struct world_task *first = task_of(&w, 1, 0), *second = task_of(&w, 1, 1);
    update(&w, "1", "{'timeLimit':90,'name':'new'}", 409, "does not answer");
    assert_true(w.answer.is_provisional);
    turn(&w, 1);
    assert_string_equal(hear(first), "limit");
    assert_string_equal(hear(second), "limit");
    say(&w, first, "limit 60");
    say(&w, second, "limit sixty");
    update(&w, "1", "{'timeLimit':90,'name':'new'}", 409, w.agents[second->agent].name);
    turn(&w, 1);
    assert_string_equal(hear(second), ""); // it was asked a moment ago
    expect_at(&w, "/v1/runs/1", "{'timeLimit':60,'name':'run'}");
    say(&w, second, "limit 60");
    update(&w, "1", "{'timeLimit':90,'name':'new'}", 200, "");
    assert_false(w.answer.is_provisional);
    turn(&w, 1);
    assert_string_equal(hear(first), "limit 90");
    assert_string_equal(hear(second), "limit 90");

    // An old answer does not count, and an unreachable agent is not waited for.
    skip_time(&w, 5);
    update(&w, "1", "{'timeLimit':99}", 409, "does not answer");
    say(&w, second, "limit 90");
    world_lose_agent(&w, first->agent);
    update(&w, "1", "{'timeLimit':99}", 409, "cannot be reached");
    assert_false(w.answer.is_provisional);
    marathon_disconnected(w.core, w.now);
    update(&w, "1", "{'timeLimit':99}", 503, "not connected");
    world_close(&w);
}

static void test_a_new_limit_is_sent_until_it_is_confirmed(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'maxCompletionTime':60,'cpus':4", ",'array':'0-1'");
    turn(&w, 3);
    struct world_task *task = task_of(&w, 1, 0);
    update(&w, "1", "{'timeLimit':90}", 409, "");
    world_add_agent(&w);
    turn(&w, 5);
    EXPECT(&w, 1, "Rr"); // nothing starts while the executors are asked
    say(&w, task, "limit 60");
    update(&w, "1", "{'timeLimit':90}", 200, "");
    for (int round = 0; round < 4; round++) {
        turn(&w, 25);
        assert_string_equal(hear(task), "limit 90");
        say(&w, task, "limit 60");
        if (round == 1)
            world_crash(&w);
    }
    say(&w, task, "limit 90");
    turn(&w, 50);
    assert_string_equal(hear(task), "");
    assert_int_equal(limit_of(task_of(&w, 2, 0)), 90);
    assert_string_equal(hear(task_of(&w, 2, 0)), "");
    world_close(&w);
}

static void test_an_element_that_is_ending_keeps_its_limit(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'maxCompletionTime':60", ",'array':'0-1'");
    turn(&w, 3);
    struct world_task *late = task_of(&w, 1, 0), *other = task_of(&w, 2, 0);
    update(&w, "1", "{'timeLimit':90}", 409, "does not answer");
    turn(&w, 1);
    assert_string_equal(hear(late), "limit");
    say(&w, late, "limit ending");
    say(&w, other, "limit 60");
    update(&w, "1", "{'timeLimit':90}", 200, "");
    turn(&w, 1);
    assert_string_equal(hear(late), "");
    assert_string_equal(hear(other), "limit 90");
    say(&w, other, "limit ending");
    update(&w, "1", "{'timeLimit':99}", 409, "is ending");
    assert_false(w.answer.is_provisional);
    world_close(&w);
}

// ---- measuring ----

static void test_running_elements_are_measured(void **state)
{
    static const char path[] = "/v1/runs/1/actions/measure";
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'nodes':2,'array':'5-7','maxRunning':2");
    turn(&w, 60);
    expect_answer(&w, "POST", path, "{'indices':'5'}", 200, "");
    assert_true(w.answer.is_provisional);
    expect_json(&w, w.json, "{'elements':[{'cpuSeconds':null,'ranks':[{'mem':null},{'rank':1}]}]}");
    turn(&w, 1);
    assert_string_equal(hear(task_of(&w, 1, 1)), "use");
    assert_string_not_equal(hear(task_of(&w, 2, 1)), "use");
    say(&w, task_of(&w, 1, 0), "use 1500 2048 4096");
    say(&w, task_of(&w, 1, 1), "use 250 512 1024");
    expect_answer(&w, "POST", "/v1/runs/1_5/actions/measure", "", 200, "");
    assert_false(w.answer.is_provisional);
    expect_answer(&w, "POST", path, "", 200, "");
    expect_json(
        &w, w.json,
        "{'elements':[{'index':5,'number':1,'cpuSeconds':1.75,'mem':2.5,'maxMem':4,'ranks':["
        "{'rank':0,'host':'a0','cpuSeconds':1.5,'mem':2,'maxMem':4},{'mem':0.5}]},"
        "{'index':6,'cpuSeconds':null}]}");
    skip_time(&w, 2);
    expect_answer(&w, "POST", path, "{'indices':'5'}", 200, "");
    expect_json(&w, w.json, "{'elements':[{'cpuSeconds':null}]}"); // old figures are not shown
    world_close(&w);
}

static void test_measuring_has_limits(void **state)
{
    struct world w;
    open_world(&w, 4, state);
    submit(&w, ",'docker':{'image':'debian'}", "");
    submit(&w, ",'cpus':0.01,'mem':1", ",'array':'1-1001'");
    turn(&w, 5);
    expect_answer(&w, "POST", "/v1/runs/1/actions/measure", "", 422, "Docker");
    expect_answer(&w, "POST", "/v1/runs/2/actions/measure", "", 422, "At most 1000");
    expect_answer(&w, "POST", "/v1/runs/2/actions/measure", "{'indices':'2-1001'}", 200, "");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_each_field_is_changed_and_removed),
        TWICE(test_changes_take_effect),
        TWICE(test_a_run_may_wait_for_a_later_one),
        cmocka_unit_test(test_no_circle_leads_through_a_singleton),
        cmocka_unit_test(test_a_refusal_changes_nothing),
        TWICE(test_what_a_member_may_change),
        cmocka_unit_test(test_she_cannot_stretch_what_an_admin_has_given),
        cmocka_unit_test(test_a_changed_run_keeps_its_waiting_time),
        cmocka_unit_test(test_a_run_that_waits_is_not_paused_for_its_executors),
        cmocka_unit_test(test_a_longer_limit_opens_a_gap),
        cmocka_unit_test(test_a_task_has_a_minute_to_meet_a_lowered_limit),
        cmocka_unit_test(test_a_new_limit_needs_the_word_of_each_executor),
        cmocka_unit_test(test_a_new_limit_is_sent_until_it_is_confirmed),
        cmocka_unit_test(test_an_element_that_is_ending_keeps_its_limit),
        cmocka_unit_test(test_running_elements_are_measured),
        cmocka_unit_test(test_measuring_has_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
