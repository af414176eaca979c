// SPDX-License-Identifier: Apache-2.0
//
// The single rules by which elements of submitted runs wait and end.

#include "base/codes.h"
#include "marathon/batch/jobs/run.h"
#include "model/end_texts.h"
#include "run_stories.h"

#define RETRY_ONCE ",'restart':{'policy':'ON_FAILURE','retries':1}"

enum { WEEK = 7 * 24 * 3600 };

static void expect_element(struct world *w, unsigned number, const char *part)
{
    expect_json(w, elements_of(w, number)->first, part);
}

static void end_as(struct world *w, struct world_task *task, Mesos__V1__TaskState state, int reason,
                   const char *message)
{
    task->reason = reason;
    task->message = message;
    world_end_task(w, task, state);
}

// ---- retries ----

static void test_each_element_waits_only_for_its_own_former_task(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'taskKillGracePeriodSeconds':120", ",'requeue':true,'array':'1-2'");
    turn(&w, 3);
    for (unsigned number = 1; number <= 2; number++) {
        end_as(&w, task_of(&w, number, 0), TASK(LOST), REASON(AGENT_REMOVED), NULL);
        turn(&w, 3);
        EXPECT(&w, 1, number == 1 ? "wR" : "ww");
        skip_time(&w, 70);
        turn(&w, 5);
    }
    EXPECT(&w, 1, "Rw");
    skip_time(&w, 70);
    turn(&w, 5);
    EXPECT(&w, 1, "RR");
    world_close(&w);
}

static void test_a_task_that_seemed_unreachable_gets_its_grace_after_a_removal(void **state)
{
    for (int is_gone = 0; is_gone < 2; is_gone++) {
        struct world w;
        open_world(&w, 2, state);
        submit(&w, ",'taskKillGracePeriodSeconds':120", ",'requeue':true");
        turn(&w, 3);
        struct world_task *task = task_of(&w, 1, 0);
        world_send_state(&w, task, TASK(UNREACHABLE));
        turn(&w, 1);
        skip_time(&w, 60);
        task->cause = is_gone ? CODE_NONE : CODE_AGENT_REMOVED;
        end_as(&w, task, is_gone ? TASK(GONE_BY_OPERATOR) : TASK(UNKNOWN), REASON(RECONCILIATION),
               is_gone ? NULL : END_REMOVED_TEXT);
        turn(&w, 3);
        skip_time(&w, 100);
        turn(&w, 5);
        EXPECT(&w, 1, "w");
        skip_time(&w, 30);
        turn(&w, 5);
        EXPECT(&w, 1, "R");
        world_close(&w);
    }
}

static void test_dependents_wait_for_the_grace_period_on_a_removed_agent(void **state)
{
    static const char *const conditions[] = {
        ",'after':[{'run':1,'on':'end'}]", ",'after':[{'run':1,'on':'failure'}]",
        ",'after':[{'run':1,'on':'end','index':0}]", ",'after':[{'run':1,'on':'end','each':true}]",
        ",'singleton':true"};
    for (size_t i = 0; i < ARRAY_COUNT(conditions); i++) {
        struct world w;
        open_world(&w, 2, state);
        submit(&w, ",'taskKillGracePeriodSeconds':120", ",'array':'0'");
        submit(&w, "", FORMAT(&w, ",'array':'0'%s", conditions[i]));
        turn(&w, 3);
        end_as(&w, task_of(&w, 1, 0), TASK(LOST), REASON(AGENT_REMOVED), NULL);
        turn(&w, 3);
        skip_time(&w, 110);
        turn(&w, 5);
        EXPECT(&w, 1, "N");
        EXPECT(&w, 2, "d");
        assert_string_equal(ask(&w, "state=PENDING,RUNNING"), "2");
        assert_int_equal(post(&w, "/v1/runs/1/actions/update", "{'timeLimit':5}"), 409);
        skip_time(&w, 20);
        turn(&w, 5);
        EXPECT(&w, 2, "R");
        world_close(&w);
    }
}

static void test_which_ends_are_retried(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'restart':{'policy':'ON_FAILURE'}", ",'array':'1-5'");
    turn(&w, 3);
    end_as(&w, task_of(&w, 1, 0), TASK(FAILED), REASON(MAX_COMPLETION_TIME_REACHED), NULL);
    end_as(&w, task_of(&w, 2, 0), TASK(FAILED), REASON(CONTAINER_LIMITATION_MEMORY), NULL);
    end_as(&w, task_of(&w, 3, 0), TASK(GONE_BY_OPERATOR), 0, NULL);
    end_as(&w, task_of(&w, 4, 0), TASK(KILLED), 0, NULL);
    end_as(&w, task_of(&w, 5, 0), TASK(KILLED), REASON(AGENT_DRAINING), NULL);
    turn(&w, 8);
    EXPECT(&w, 1, "wwwXw"); // for a second
    turn(&w, 8);
    EXPECT(&w, 1, "RRRXR");
    for (int attempt = 1; attempt < 5; attempt++) { // without `retries` there is no last one
        assert_int_equal(variable(task_of(&w, 1, 0), "MESOS_JOB_ATTEMPT"), attempt);
        end(&w, 1, 1);
        turn(&w, 12);
    }
    world_close(&w);
}

static void test_requeue_renews_the_retries(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, RETRY_ONCE, "");
    for (int attempt = 0; attempt < 4; attempt++) {
        turn(&w, 15);
        expect_element(&w, 1, FORMAT(&w, "{'state':'RUNNING','attempt':%d}", attempt));
        end(&w, 1, 1);
        EXPECT(&w, 1, attempt % 2 == 0 ? "w" : "F");
        assert_int_equal(act(&w, "1", "requeue", ""), attempt % 2);
    }
    world_close(&w);
}

// The second element fails later, and the first one is cancelled and requeued while it waits.
static void test_each_retry_has_its_own_delay(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'restart':{'policy':'ON_FAILURE','delaySeconds':100}", ",'array':'1-4'");
    turn(&w, 3);
    end(&w, 1, 1);
    end(&w, 3, 1);
    end(&w, 4, 1);
    skip_time(&w, 50);
    end(&w, 2, 1);
    act(&w, "3", "cancel", "");
    act(&w, "3", "requeue", "");
    act(&w, "4", "hold", "");
    skip_time(&w, 45);
    EXPECT(&w, 1, "wwRh");
    skip_time(&w, 6);
    EXPECT(&w, 1, "RwRh");
    skip_time(&w, 50);
    EXPECT(&w, 1, "RRRh");
    world_close(&w);
}

static void test_a_new_attempt_forgets_the_former_end(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, RETRY_ONCE, ",'array':'1-3'");
    turn(&w, 3);
    for (unsigned number = 1; number <= 3; number++)
        end_as(&w, task_of(&w, number, 0), TASK(FAILED), 0, "Command exited with status 7: why");
    turn(&w, 1);
    expect_element(&w, 2, "{'state':'PENDING','hosts':null,'started':null,'ended':null}");
    act(&w, "3", "cancel", "");
    turn(&w, 15);
    end_as(&w, task_of(&w, 1, 0), TASK(FAILED), 0, "Command terminated with signal Killed");
    end_as(&w, task_of(&w, 2, 0), TASK(GONE_BY_OPERATOR), 0, NULL);
    turn(&w, 1);
    expect_at(&w, "/v1/runs/1?embed=elements",
              "{'elements':[{'state':'FAILED','exitCode':0,'signal':9,'message':null},"
              "{'state':'NODE_FAIL','exitCode':null,'message':null},"
              "{'state':'CANCELLED','exitCode':null,'cancelledBy':null,'started':null}]}");
    world_close(&w);
}

// A launch that the agent drops is repeated after a pause. One that came too late needs none.
static void test_a_dropped_launch_pauses_its_run(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.holds_tasks = true;
    submit(&w, "", "");
    turn(&w, 3);
    end_as(&w, task_of(&w, 1, 0), TASK(DROPPED), REASON(INVALID_OFFERS), NULL);
    turn(&w, 3);
    assert_int_equal(w.task_count, 2);
    end_as(&w, task_of(&w, 1, 0), TASK(DROPPED), 0, NULL);
    turn(&w, 8);
    assert_int_equal(w.task_count, 2);
    turn(&w, 8);
    assert_int_equal(w.task_count, 3);
    assert_string_not_equal(w.tasks[1].id, w.tasks[2].id);
    expect_element(&w, 1, FORMAT(&w, "{'attempt':0,'taskId':'%s'}", w.tasks[2].id));
    world_close(&w);
}

// ---- messages ----

static void test_messages_are_bounded(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'cpus':0.01,'mem':1", ",'array':'1-103'");
    turn(&w, 3);
    const char *letters_499 = repeat(&w, "x", 499, "");
    for (unsigned number = 1; number <= 103; number++) {
        const char *text = FORMAT(&w, "reason %u", number == 3 || number == 103 ? 2 : number);
        end_as(&w, task_of(&w, number, 0), TASK(FAILED), 0,
               number == 1 ? FORMAT(&w, "%sä and more", letters_499) : text);
    }
    turn(&w, 1);
    assert_string_equal(json_tree_text(elements_of(&w, 1)->first, "message"), letters_499);
    expect_element(&w, 101, "{'message':'reason 101'}");
    expect_element(&w, 102, "{'state':'FAILED','message':'reason #'}");
    expect_element(&w, 103, "{'message':'reason 2'}");
    world_close(&w);
}

// ---- actions on an element whose tasks are being killed ----

static void test_cancel_while_tasks_are_killed(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    w.ends_slowly = true;
    submit(&w, RETRY_ONCE, ",'nodes':2");
    submit(&w, "", ",'nodes':2,'endsWith':'first'");
    submit(&w, "", ",'nodes':2");
    submit(&w, "", "");
    turn(&w, 30);
    end(&w, 1, 1);
    end(&w, 2, 0);
    act(&w, "4", "requeue", "");
    assert_int_equal(act(&w, "1", "cancel", ""), 1); // it is not retried
    assert_int_equal(act(&w, "2", "cancel", ""), 0); // it has done its work
    assert_int_equal(act(&w, "3", "cancel", "{'by':'ann'}"), 1);
    assert_int_equal(act(&w, "3", "cancel", "{'by':'bob'}"), 0);
    assert_int_equal(act(&w, "4", "cancel", ""), 1);
    turn(&w, 1);
    expect_at(&w, "/v1/runs/3", "{'state':'COMPLETING','ended':null}");
    end_as(&w, task_of(&w, 3, 0), TASK(KILLED), 0, "Command terminated with signal Terminated");
    end_as(&w, task_of(&w, 3, 1), TASK(KILLED), 0, "Command terminated with signal Killed");
    w.ends_slowly = false;
    turn(&w, 30);
    expect_element(&w, 1, "{'state':'CANCELLED','exitCode':null}");
    expect_element(&w, 2, "{'state':'COMPLETED','exitCode':0,'signal':0}");
    expect_element(&w, 3, "{'state':'CANCELLED','signal':15,'cancelledBy':'ann','message':null}");
    EXPECT(&w, 4, "X");
    assert_int_equal(w.task_count, 7);
    world_close(&w);
}

static void test_hold_and_requeue_while_tasks_are_killed(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.ends_slowly = true;
    submit(&w, "", ",'array':'1-5'");
    turn(&w, 3);
    act(&w, "1", "cancel", "{'indices':'2,3,5'}");
    assert_int_equal(act(&w, "1_1", "requeue", ""), 1);
    assert_int_equal(act(&w, "1_1", "requeue", ""), 0);
    assert_int_equal(act(&w, "1", "hold", ""), 1); // only the first one returns
    assert_int_equal(act(&w, "1", "hold", ""), 0);
    assert_int_equal(act(&w, "1", "requeue", "{'indices':'3,5'}"), 2);
    turn(&w, 3);
    assert_int_equal(w.task_count, 4);
    w.ends_slowly = false;
    turn(&w, 5);
    EXPECT(&w, 1, "hXRRR");
    expect_at(&w, "/v1/runs/1?embed=elements",
              "{'elements':[{'attempt':1},{'attempt':0},{'attempt':1},{},{'attempt':0}]}");
    world_close(&w);
}

static void test_a_cancelled_element_waits_only_for_its_lease(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, RETRY_ONCE, "");
    turn(&w, 3);
    world_lose_agent(&w, 0);
    act(&w, "1", "cancel", "");
    turn(&w, 3);
    skip_time(&w, 310);
    EXPECT(&w, 1, "X");
    world_return_agent(&w, 0);
    turn(&w, 3);
    assert_true(w.tasks[0].is_over);
    world_close(&w);
}

static void test_a_requeued_task_is_killed_when_it_returns(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", "");
    turn(&w, 3);
    world_lose_agent(&w, 0);
    act(&w, "1", "requeue", "");
    turn(&w, 3);
    w.tasks[0].is_killed = false; // no kill has reached it
    world_return_agent(&w, 0);
    turn(&w, 5);
    assert_true(w.tasks[0].is_over);
    expect_element(&w, 1, "{'state':'RUNNING','attempt':1}");
    world_lose_agent(&w, 0);
    turn(&w, 1);
    skip_time(&w, 310);
    expect_element(&w, 1, "{'state':'NODE_FAIL','message':'Its agent was away for too long'}");
    world_return_agent(&w, 0);
    turn(&w, 5);
    act(&w, "1", "requeue", "");
    turn(&w, 5);
    expect_element(&w, 1, "{'state':'RUNNING'}");
    world_tear_down(&w);
    turn(&w, 3);
    expect_element(
        &w, 1,
        "{'state':'NODE_FAIL','message':'The service lost its framework, as by a teardown'}");
    world_close(&w);
}

static void test_who_gets_a_signal(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'nodes':2");
    turn(&w, 5);
    w.holds_tasks = w.ends_slowly = true;
    submit(&w, "", "");
    turn(&w, 3);
    assert_int_equal(act(&w, "2", "signal", "{'signal':'TERM'}"), 0); // it has no executor yet
    act(&w, "1", "cancel", "");
    assert_int_equal(act(&w, "1", "signal", "{'signal':'KILL','to':'all'}"), 1);
    turn(&w, 1);
    assert_string_equal(task_of(&w, 1, 0)->order, "signal 9 all");
    assert_string_equal(task_of(&w, 1, 1)->order, "signal 9 all");
    assert_null(task_of(&w, 2, 0)->order);
    world_close(&w);
}

// ---- several nodes ----

static void test_which_rank_ends_an_element(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    submit(&w, "", ",'nodes':3");
    submit(&w, "", ",'nodes':3,'endsWith':'first'");
    submit(&w, "", ",'nodes':3");
    turn(&w, 30);
    end(&w, 1, 0);
    exit_task(&w, task_of(&w, 1, 2), 0);
    exit_task(&w, task_of(&w, 2, 1), 0);
    end_as(&w, task_of(&w, 3, 2), TASK(GONE_BY_OPERATOR), 0, NULL); // the commands have started
    turn(&w, 3);
    EXPECT(&w, 1, "R");
    EXPECT(&w, 2, "R");
    expect_element(&w, 3, "{'state':'NODE_FAIL','agentId':'a0','hosts':['a0','a1','a2']}");
    assert_int_equal(world_count(&w, NULL), 3);
    exit_task(&w, task_of(&w, 1, 1), 0);
    end(&w, 2, 0);
    expect_element(&w, 1, "{'state':'COMPLETED','exitCode':0,'hosts':['a0','a1','a2']}");
    EXPECT(&w, 2, "C");
    assert_int_equal(world_count(&w, NULL), 0);
    world_close(&w);
}

static void test_a_kill_for_memory_overrules_an_exit(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    w.ends_slowly = true;
    for (int i = 0; i < 4; i++)
        submit(&w, "", ",'nodes':2,'endsWith':'first'");
    turn(&w, 30);
    end(&w, 1, 0);
    end(&w, 2, 137);
    act(&w, "3", "cancel", "");
    end_as(&w, task_of(&w, 4, 0), TASK(FAILED), REASON(MAX_COMPLETION_TIME_REACHED), NULL);
    turn(&w, 1);
    for (unsigned number = 1; number <= 4; number++)
        end_as(&w, task_of(&w, number, 1), TASK(FAILED), REASON(CONTAINER_LIMITATION_MEMORY),
               "Memory limit exceeded");
    w.ends_slowly = false;
    turn(&w, 30);
    for (unsigned number = 1; number <= 2; number++)
        expect_element(
            &w, number,
            "{'state':'OUT_OF_MEMORY','exitCode':null,'message':'Memory limit exceeded'}");
    EXPECT(&w, 3, "X");
    EXPECT(&w, 4, "M"); // as if it were heard first
    world_close(&w);
}

static void test_a_lost_order_to_start_is_repeated(void **state)
{
    for (unsigned deaf = 1; deaf < 8; deaf++) { // a bit for each rank
        struct world w;
        open_world(&w, 3, state);
        submit(&w, "", ",'nodes':3");
        for (int i = 0; i < 50; i++) {
            world_turn(&w, 1);
            for (size_t rank = 0; rank < w.task_count; rank++)
                w.tasks[rank].order = deaf >> rank & 1 ? NULL : w.tasks[rank].order;
        }
        world_turn(&w, 25);
        for (unsigned rank = 0; rank < 3; rank++)
            assert_int_equal(task_of(&w, 1, rank)->state, TASK(RUNNING));
        world_close(&w);
    }
}

static void test_an_array_on_several_nodes(void **state)
{
    struct world w;
    open_world(&w, 8, state);
    submit(&w, "", ",'nodes':8,'array':'9-10','maxRunning':1");
    turn(&w, 30);
    EXPECT(&w, 1, "Rm");
    for (unsigned rank = 0; rank < 8; rank++)
        exit_task(&w, task_of(&w, 1, rank), 0);
    turn(&w, 30);
    expect_element(&w, 2, "{'state':'RUNNING','hosts':['a0','a1','a2','a3','a4','a5','a6','a7']}");
    world_close(&w);
}

// ---- making room ----

static void test_what_becomes_of_an_element_that_yields(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'1-4','yields':true");
    turn(&w, 3);
    w.claims[w.role_claims++] =
        (struct room_role){.name = "web", .guarantee.of = {[ROOM_CPUS] = 4000}, .is_asking = true};
    for (int i = 0; !w.tasks[0].is_killed; i++) {
        assert_true(i < 1000);
        world_turn(&w, 1);
    }
    assert_int_equal(task_of(&w, 1, 0)->grace_ns, 30 * NS_PER_S);
    exit_task(&w, task_of(&w, 1, 0), 0); // in its grace period
    exit_task(&w, task_of(&w, 2, 0), 1);
    act(&w, "3", "cancel", "");
    world_pass(&w, 10);
    EXPECT(&w, 1, "CrXr");
    world_close(&w);
}

// ---- conditions ----

static void test_what_each_condition_sees(void **state)
{
    static const char *const ons[] = {"success", "failure", "end", "start"};
    // Letters for children that wait for the parent, for its first element, and for each element.
    static const struct {
        int first, second; // exit codes; -1: it goes on
        const char *letters[4];
    } rows[] = {
        {-1, -1, {"dddd", "dddd", "dddd", "RRRR"}}, {0, -1, {"dRRd", "dXXd", "dRRd", "RRRR"}},
        {1, -1, {"XXXd", "dRRd", "dRRd", "RRRR"}},  {-1, 1, {"XddX", "dddR", "dddR", "RRRR"}},
        {0, 0, {"RRRR", "XXXX", "RRRR", "RRRR"}},   {0, 1, {"XRRX", "RXXR", "RRRR", "RRRR"}},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 5, state);
        submit(&w, "", ",'array':'5,9'");
        for (size_t k = 0; k < ARRAY_COUNT(ons); k++) {
            submit(&w, "", FORMAT(&w, ",'after':[{'run':1,'on':'%s'}]", ons[k]));
            submit(&w, "", FORMAT(&w, ",'after':[{'run':1,'on':'%s','index':5}]", ons[k]));
            submit(&w, "",
                   FORMAT(&w, ",'array':'5,9','after':[{'run':1,'on':'%s','each':true}]", ons[k]));
        }
        turn(&w, 4);
        if (rows[i].first >= 0)
            end(&w, 1, rows[i].first);
        if (rows[i].second >= 0)
            end(&w, 2, rows[i].second);
        for (unsigned k = 0; k < ARRAY_COUNT(ons); k++)
            assert_string_equal(FORMAT(&w, "%s%s%s", letters(&w, 3 + 4 * k), letters(&w, 4 + 4 * k),
                                       letters(&w, 5 + 4 * k)),
                                rows[i].letters[k]);
        world_close(&w);
    }
}

static void test_what_counts_as_a_start(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    w.holds_tasks = true;
    submit(&w, "", ",'array':'0-1','maxRunning':1");
    unsigned whole = submit(&w, "", ",'after':[{'run':1,'on':'start'}],'hold':true");
    unsigned each = submit(&w, "", ",'array':'0-1','after':[{'run':1,'on':'start','each':true}]");
    act(&w, "3", "release", "");
    turn(&w, 3);
    EXPECT(&w, each, "dd"); // a launch is not enough
    w.holds_tasks = false;
    turn(&w, 3);
    EXPECT(&w, each, "Rd");
    act(&w, "1_0", "requeue", "");
    turn(&w, 5);
    EXPECT(&w, whole, "d"); // two starts of one element
    act(&w, "1_0", "requeue", "{'hold':true}");
    act(&w, "1_1", "cancel", "");
    turn(&w, 5);
    EXPECT(&w, whole, "R");
    EXPECT(&w, each, "RR");
    world_close(&w);
}

static void test_several_conditions(void **state)
{
    struct world w;
    open_world(&w, 5, state);
    submit(&w, "", ",'array':'0-2'");
    submit(&w, "", ",'array':'0-2'");
    submit(&w, "", "");
    unsigned both = submit(&w, "", ",'after':[{'run':1,'index':0},{'run':4,'index':0}]");
    unsigned any = submit(&w, "", ",'after':[{'run':2},{'run':6}],'afterAny':true");
    unsigned none = submit(&w, "", ",'afterAny':true");
    unsigned each = submit(&w, "",
                           ",'array':'0-2','ifImpossible':'wait',"
                           "'after':[{'run':1,'each':true},{'run':7},{'run':4,'each':true}]");
    turn(&w, 3);
    EXPECT(&w, none, "R");
    end(&w, 1, 0);
    end(&w, 2, 1);
    EXPECT(&w, both, "d");
    EXPECT(&w, any, "d");
    end(&w, 4, 0);
    EXPECT(&w, both, "R");
    EXPECT(&w, each, "dnd");
    end(&w, 7, 0);
    end(&w, 6, 0);
    EXPECT(&w, any, "R");
    EXPECT(&w, each, "Rnd");
    unsigned never = submit(&w, "", ",'after':[{'run':2},{'run':1}],'afterAny':true");
    EXPECT(&w, never, "X");
    world_close(&w);
}

// A parent that fails after a requeue takes only the waiting elements along.
static void test_running_elements_outlive_their_condition(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", "");
    submit(&w, "", ",'array':'0-2','maxRunning':2,'after':[{'run':1}]");
    turn(&w, 3);
    end(&w, 1, 0);
    act(&w, "1", "requeue", "");
    end(&w, 2, 0);
    EXPECT(&w, 2, "CRd");
    end(&w, 1, 1);
    EXPECT(&w, 2, "CRX");
    world_close(&w);
}

static void test_who_is_a_namesake(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'user':'an'", ",'name':'na','hold':true");
    submit(&w, ",'user':'ann'", ",'name':'a','singleton':true");
    submit(&w, ",'user':'an'", ",'name':'other','singleton':true");
    submit(&w, ",'user':'an'", ",'name':'na'");
    turn(&w, 3);
    assert_string_equal(ask(&w, "state=running"), "2 3 4");
    act(&w, "1", "cancel", "");
    end(&w, 4, 0);
    unsigned last =
        submit(&w, ",'user':'an'", ",'name':'na','singleton':true,'array':'0-1','hold':true");
    act(&w, "5_0", "release", "");
    act(&w, "1", "requeue", "{'hold':true}"); // the earlier one is back
    turn(&w, 3);
    EXPECT(&w, last, "dh");
    world_close(&w);
}

// ---- expiry ----

static void test_a_parent_stays_while_anything_waits_for_it(void **state)
{
    static const char *const forms[] = {"", ",'index':0", ",'each':true"};
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        struct world w;
        open_world(&w, 1, state);
        submit(&w, "", "");
        submit(&w, "", FORMAT(&w, ",'after':[{'run':1%s}],'ifImpossible':'wait'", forms[i]));
        turn(&w, 3);
        end(&w, 1, 1);
        skip_time(&w, WEEK + 100);
        assert_string_equal(ask(&w, ""), "1 2");
        turn(&w, 1);
        EXPECT(&w, 2, "n");
        act(&w, "2", "cancel", "");
        skip_time(&w, WEEK - 100);
        assert_string_equal(ask(&w, ""), "2");
        act(&w, "2", "requeue", ""); // nothing is left to wait for
        turn(&w, 3);
        skip_time(&w, WEEK);
        EXPECT(&w, 2, "R");
        world_close(&w);
    }
}

static bool has_stored_runs(struct world *w)
{
    MAP_FOREACH (&w->stored, entry)
        if (text_starts_with(entry->key, "batch") && strchr(entry->key, '/') != NULL)
            return true;
    return false;
}

// The sums behind the limits must return to where they were.
static void test_an_expired_run_leaves_nothing(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'1-200','yields':true");
    for (int round = 0; round < 2; round++) {
        turn(&w, 3);
        act(&w, "1", "cancel", "{'by':'ann'}");
        turn(&w, 3);
        if (round == 0)
            act(&w, "1", "requeue", "");
    }
    const struct runs *all = w.core->runs;
    assert_int_equal(all->backlog.size + all->backlog.elements + (int64_t)all->yield_count, 0);
    assert_true(has_stored_runs(&w));
    skip_time(&w, WEEK + 100);
    assert_int_equal(all->backlogs.count + all->notes.count + all->namesakes.count, 0);
    assert_false(has_stored_runs(&w));
    world_close(&w);
}

// An ended run keeps one record for a page whose elements are equal.
static void test_cancelled_elements_keep_their_differences(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'1-192','hold':true");
    act(&w, "1_192", "release", "");
    turn(&w, 3);
    act(&w, "1_100", "cancel", "{'by':'ann'}");
    long long early = w.now.wall / NS_PER_MS;
    turn(&w, 1);
    act(&w, "1_10", "cancel", "{'by':'bob'}");
    act(&w, "1", "cancel", "{'by':'ann'}");
    exit_task(&w, task_of(&w, 192, 0), 3);
    turn(&w, 3);
    expect_element(&w, 10, "{'cancelledBy':'bob'}");
    expect_element(&w, 11, "{'cancelledBy':'ann'}");
    expect_element(&w, 100, FORMAT(&w, "{'ended':%lld}", early));
    expect_element(&w, 101, FORMAT(&w, "{'ended':%lld}", early + 100));
    expect_element(&w, 192, "{'hosts':['a0'],'exitCode':3}");
    world_close(&w);
}

// ---- a lost state ----

static void test_numbers_of_inherited_tasks_stay_used(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'0-2'");
    turn(&w, 3);
    map_clear(&w.stored);
    world_crash(&w);
    marathon_take_over(w.core, "F", w.now);
    world_store(&w);
    world_crash(&w);
    world_pass(&w, 20);
    while (world_count(&w, NULL) > 0)
        exit_task(&w, world_task(&w, NULL, 0), 0);
    world_turn(&w, 3);
    world_crash(&w);
    assert_int_equal(submit(&w, "", ""), 4);
    world_close(&w);
}

// The new run has taken the number before the service has heard of the old task.
static void test_an_inherited_task_is_not_taken_for_a_new_one(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", "");
    turn(&w, 3);
    map_clear(&w.stored);
    world_crash(&w);
    assert_int_equal(submit(&w, "", ""), 1);
    marathon_take_over(w.core, "F", w.now);
    world_store(&w);
    world_crash(&w);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, NULL), 2);
    exit_task(&w, &w.tasks[0], 1);
    world_turn(&w, 3);
    EXPECT(&w, 1, "R");
    world_close(&w);
}

static void test_nothing_starts_while_launches_are_held(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    marathon_hold_launches(w.core, true);
    submit(&w, "", "");
    turn(&w, 10);
    EXPECT(&w, 1, "r");
    marathon_hold_launches(w.core, false);
    turn(&w, 60);
    EXPECT(&w, 1, "R");
    world_close(&w);
}

// ---- ends and orders ----

static void test_a_launched_task_may_have_run(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    w.holds_tasks = true;
    submit(&w, "", "");
    submit(&w, "", ",'nodes':2");
    turn(&w, 3);
    end_as(&w, task_of(&w, 1, 0), TASK(GONE_BY_OPERATOR), 0, NULL);
    end_as(&w, task_of(&w, 2, 1), TASK(FAILED), 0, "No such image");
    turn(&w, 30);
    EXPECT(&w, 1, "N");
    expect_element(&w, 2, "{'state':'FAILED','message':'No such image'}");
    world_close(&w);
}

static void test_the_first_failure_gives_the_exit_code(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'nodes':2");
    turn(&w, 5);
    exit_task(&w, task_of(&w, 1, 1), 5);
    exit_task(&w, task_of(&w, 1, 0), 6);
    turn(&w, 1);
    expect_element(&w, 1, "{'exitCode':5}");
    world_close(&w);
}

static void test_elements_that_end_together_keep_their_exit_codes(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'1-2'");
    turn(&w, 3);
    exit_task(&w, task_of(&w, 1, 0), 5);
    exit_task(&w, task_of(&w, 2, 0), 6);
    turn(&w, 1);
    expect_at(&w, "/v1/runs/1?embed=elements", "{'elements':[{'exitCode':5},{'exitCode':6}]}");
    assert_true((size_t)w.core->runs->backlog.ended_size >
                sizeof(struct run) + 2 * sizeof(struct element));
    world_close(&w);
}

static void test_the_order_to_start_goes_to_waiting_tasks(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    w.holds_tasks = true;
    submit(&w, "", ",'nodes':2");
    world_turn(&w, 3);
    w.tasks[1].is_sick = true; // it stays staging
    w.holds_tasks = false;
    world_turn(&w, 3);
    assert_int_equal(act(&w, "1", "signal", "{'signal':'KILL'}"), 1);
    world_store(&w);
    assert_string_equal(w.tasks[0].order, "signal 9 first");
    w.tasks[0].order = NULL;
    w.tasks[1].is_sick = false;
    world_turn(&w, 1); // the order does not wait for a timer
    assert_true(w.tasks[0].order != NULL && w.tasks[1].order != NULL);
    w.tasks[1].order = NULL;
    world_turn(&w, 1);
    w.tasks[0].order = "none";
    world_turn(&w, 30);
    assert_string_equal(w.tasks[0].order, "none");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_which_ends_are_retried),
        TWICE(test_requeue_renews_the_retries),
        TWICE(test_each_retry_has_its_own_delay),
        TWICE(test_a_new_attempt_forgets_the_former_end),
        cmocka_unit_test(test_a_dropped_launch_pauses_its_run),
        TWICE(test_messages_are_bounded),
        TWICE(test_cancel_while_tasks_are_killed),
        TWICE(test_hold_and_requeue_while_tasks_are_killed),
        TWICE(test_a_cancelled_element_waits_only_for_its_lease),
        TWICE(test_a_requeued_task_is_killed_when_it_returns),
        TWICE(test_who_gets_a_signal),
        TWICE(test_which_rank_ends_an_element),
        TWICE(test_a_kill_for_memory_overrules_an_exit),
        cmocka_unit_test(test_a_lost_order_to_start_is_repeated),
        TWICE(test_an_array_on_several_nodes),
        cmocka_unit_test(test_what_becomes_of_an_element_that_yields),
        TWICE(test_what_each_condition_sees),
        TWICE(test_what_counts_as_a_start),
        TWICE(test_several_conditions),
        TWICE(test_running_elements_outlive_their_condition),
        TWICE(test_who_is_a_namesake),
        TWICE(test_a_parent_stays_while_anything_waits_for_it),
        TWICE(test_an_expired_run_leaves_nothing),
        TWICE(test_cancelled_elements_keep_their_differences),
        cmocka_unit_test(test_numbers_of_inherited_tasks_stay_used),
        cmocka_unit_test(test_an_inherited_task_is_not_taken_for_a_new_one),
        cmocka_unit_test(test_nothing_starts_while_launches_are_held),
        TWICE(test_each_element_waits_only_for_its_own_former_task),
        TWICE(test_dependents_wait_for_the_grace_period_on_a_removed_agent),
        cmocka_unit_test(test_a_task_that_seemed_unreachable_gets_its_grace_after_a_removal),
        TWICE(test_a_launched_task_may_have_run),
        TWICE(test_the_first_failure_gives_the_exit_code),
        TWICE(test_elements_that_end_together_keep_their_exit_codes),
        cmocka_unit_test(test_the_order_to_start_goes_to_waiting_tasks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
