// SPDX-License-Identifier: Apache-2.0
//
// Submitted runs and arrays. Most tests run twice: the second time, the core restarts from its
// store after every turn, and must show the same afterwards.

#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "base/text.h"
#include "marathon/batch/jobs/run.h"
#include "run_stories.h"

// ---- arrays ----

static void test_array(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    assert_int_equal(submit(&w, "", ",'array':'20-26:2,3','maxRunning':3,'name':'fit'"), 1);
    assert_int_equal(submit(&w, ",'cpus':100", ""), 6);
    turn(&w, 3);
    EXPECT(&w, 1, "RRRmm");
    assert_string_equal(task_of(&w, 3, 0)->info->name, "fit");
    assert_string_equal(task_of(&w, 3, 0)->info->command->user, "root");
    assert_int_equal(variable(task_of(&w, 1, 0), "MESOS_JOB_INDEX"), 3);
    assert_int_equal(variable(task_of(&w, 3, 0), "MESOS_JOB_INDEX"), 22);
    end(&w, 2, 7);
    EXPECT(&w, 1, "RFRRm");
    const struct json_tree *failed = elements_of(&w, 2)->first;
    assert_int_equal(json_tree_integer(failed, "exitCode"), 7);
    assert_int_equal(json_tree_integer(failed, "index"), 20);
    assert_string_equal(json_tree_text(failed, "taskId"),
                        w.tasks[variable(&w.tasks[1], "MESOS_JOB_INDEX") == 20 ? 1 : 2].id);
    for (unsigned number = 1; number <= 5; number += number == 1 ? 2 : 1)
        end(&w, number, 0);
    EXPECT(&w, 1, "CFCCC");
    assert_string_equal(json_tree_text(w.json, "state"), "FAILED");
    assert_true(json_tree_has(w.json, "ended"));
    assert_int_equal(w.task_count, 5);
    world_close(&w);
}

static void test_kinds_of_end(void **state)
{
    static const struct {
        Mesos__V1__TaskState state;
        int reason;
        const char *message;
    } ends[] = {
        {TASK(FAILED), 0, "Command terminated with signal Segmentation fault (core dumped)"},
        {TASK(FAILED), REASON(MAX_COMPLETION_TIME_REACHED),
         "Command terminated with signal Killed"},
        {TASK(FAILED), REASON(CONTAINER_LIMITATION_MEMORY), "Memory limit exceeded"},
        {TASK(GONE_BY_OPERATOR), 0, NULL},
        {TASK(KILLED), 0, "By an operator"},
        {TASK(ERROR), REASON(TASK_UNAUTHORIZED), "Not authorized"},
        {TASK(DROPPED), REASON(RECONCILIATION), NULL}, // its agent has forgotten that it ran
    };
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'array':'0-6'");
    turn(&w, 3);
    for (unsigned i = 0; i < ARRAY_COUNT(ends); i++) {
        struct world_task *task = task_of(&w, 1 + i, 0);
        task->message = ends[i].message;
        task->reason = ends[i].reason;
        world_end_task(&w, task, ends[i].state);
    }
    turn(&w, 15);
    EXPECT(&w, 1, "FTMNXFN");
    assert_int_equal(json_tree_integer(elements_of(&w, 1)->first, "signal"), 11);
    assert_string_equal(json_tree_text(elements_of(&w, 5)->first, "message"), "By an operator");

    // A task that is dropped before it has begun is launched again.
    w.holds_tasks = true;
    act(&w, "7", "requeue", "");
    turn(&w, 3);
    world_end_task(&w, task_of(&w, 7, 0), TASK(DROPPED));
    w.holds_tasks = false;
    turn(&w, 15);
    assert_int_equal(variable(task_of(&w, 7, 0), "MESOS_JOB_ATTEMPT"), 1);

    // An element whose agent is away does not start elsewhere, and fails after five minutes.
    world_lose_agent(&w, task_of(&w, 7, 0)->agent);
    turn(&w, 1);
    skip_time(&w, 290);
    EXPECT(&w, 7, "R");
    skip_time(&w, 20);
    EXPECT(&w, 7, "N");
    assert_int_equal(w.task_count, 9);
    world_close(&w);
}

static void test_retries(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'restart':{'policy':'ON_FAILURE','retries':1,'delaySeconds':2}", ",'array':'0-2'");
    turn(&w, 3);
    end(&w, 1, 1);
    EXPECT(&w, 1, "wRR");
    turn(&w, 10);
    end(&w, 2, 1);
    turn(&w, 8);
    EXPECT(&w, 1, "RwR");
    turn(&w, 15);
    assert_int_equal(variable(task_of(&w, 2, 0), "MESOS_JOB_ATTEMPT"), 1);
    end(&w, 1, 1);
    end(&w, 2, 0);
    act(&w, "1_2", "cancel", "{}");
    turn(&w, 30);
    EXPECT(&w, 1, "FCX");
    world_close(&w);
}

static void test_actions(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'10-17','hold':true");
    turn(&w, 3);
    assert_int_equal(act(&w, "1", "release", "{'indices':'11-16,99'}"), 6);
    turn(&w, 3);
    EXPECT(&w, 1, "hRRRRrrh");
    assert_int_equal(act(&w, "1", "hold", ""), 2);
    assert_int_equal(act(&w, "1_11", "signal", "{'signal':'sigusr1'}"), 1);
    assert_int_equal(act(&w, "3", "signal", "{'signal':40,'value':5}"), 1);
    assert_int_equal(act(&w, "1", "cancel", "{'indices':'13,15','by':'ann'}"), 2);
    assert_int_equal(act(&w, "1_14", "requeue", "{'hold':true}"), 1);
    EXPECT(&w, 1, "hRRGGXhh");
    turn(&w, 3);
    EXPECT(&w, 1, "hRRXhXhh");
    assert_string_equal(task_of(&w, 2, 0)->order, "signal 10 first");
    assert_string_equal(task_of(&w, 3, 0)->order, "signal 40 first 5");
    assert_string_equal(json_tree_text(elements_of(&w, 4)->first, "cancelledBy"), "ann");

    // A task that requeues itself and then exits well starts again.
    act(&w, "2", "requeue", "");
    end(&w, 2, 0);
    assert_int_equal(variable(task_of(&w, 2, 0), "MESOS_JOB_ATTEMPT"), 1);
    end(&w, 3, 3);
    assert_int_equal(act(&w, "1", "cancel", ""), 5);
    turn(&w, 3);
    EXPECT(&w, 1, "XXFXXXXX");
    assert_int_equal(act(&w, "1", "cancel", ""), 0);
    assert_int_equal(act(&w, "1", "requeue", "{'states':['failed']}"), 1);
    turn(&w, 3);
    EXPECT(&w, 1, "XXRXXXXX");
    assert_false(json_tree_has(w.json, "ended"));
    world_close(&w);
}

static void test_requeue_waits_for_unreachable_task(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", "");
    turn(&w, 3);
    world_lose_agent(&w, w.tasks[0].agent);
    act(&w, "1", "requeue", "");
    turn(&w, 3);
    skip_time(&w, 290);
    EXPECT(&w, 1, "G");
    assert_int_equal(w.task_count, 1);
    skip_time(&w, 20); // the agent is given up
    EXPECT(&w, 1, "R");
    assert_int_equal(w.task_count, 2);
    world_close(&w);
}

// An agent restarts and ends two tasks. Only the one that had not begun may start again.
static void test_restarted_agent(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", "");
    turn(&w, 3);
    w.holds_tasks = true;
    submit(&w, "", "");
    world_turn(&w, 3); // a reconciliation would tell the core that the task is staging
    for (unsigned number = 1; number <= 2; number++) {
        task_of(&w, number, 0)->reason = REASON(AGENT_RESTARTED);
        world_end_task(&w, task_of(&w, number, 0), TASK(GONE));
    }
    w.holds_tasks = false;
    turn(&w, 30);
    EXPECT(&w, 1, "N");
    EXPECT(&w, 2, "R");
    assert_int_equal(variable(task_of(&w, 2, 0), "MESOS_JOB_ATTEMPT"), 0);
    world_close(&w);
}

// ---- conditions ----

static void test_conditions(void **state)
{
    struct world w;
    open_world(&w, 8, state);
    submit(&w, "", ",'array':'0-1','maxRunning':1");
    unsigned good = submit(&w, "", ",'after':[{'run':1}]");
    unsigned patient = submit(&w, "", ",'after':[{'run':1}],'ifImpossible':'wait'");
    unsigned bad = submit(&w, "", ",'after':[{'run':1,'on':'failure'}]");
    unsigned ended = submit(&w, "", ",'after':[{'run':1,'on':'end'}]");
    unsigned begun = submit(&w, "", ",'after':[{'run':1,'on':'start'}]");
    unsigned first = submit(&w, "", ",'after':[{'run':1,'index':0}]");
    unsigned any = submit(&w, "", ",'after':[{'run':2},{'run':1,'index':0}],'afterAny':true");
    unsigned chained = submit(&w, "", ",'after':[{'run':3}]");
    turn(&w, 4);
    assert_int_equal(world_count(&w, NULL), 1);
    end(&w, 1, 0);
    turn(&w, 2);
    EXPECT(&w, begun, "R");
    EXPECT(&w, first, "R");
    EXPECT(&w, any, "R");
    assert_int_equal(world_count(&w, NULL), 4);
    end(&w, 2, 1);
    EXPECT(&w, good, "X");
    EXPECT(&w, chained, "X");
    assert_string_equal(json_tree_text(elements_of(&w, good)->first, "reason"),
                        "DependencyNeverSatisfied");
    EXPECT(&w, patient, "n");
    EXPECT(&w, bad, "R");
    EXPECT(&w, ended, "R");
    act(&w, "2", "requeue", "");
    turn(&w, 3);
    EXPECT(&w, patient, "d");
    end(&w, 2, 0);
    EXPECT(&w, patient, "R");
    world_close(&w);
}

static void test_element_by_element(void **state)
{
    struct world w;
    open_world(&w, 4, state);
    submit(&w, "", ",'array':'0-3'");
    unsigned second = submit(&w, "", ",'array':'1-3','after':[{'run':1,'each':true}]");
    unsigned third = submit(&w, "", ",'array':'2-3','after':[{'run':5,'each':true}]");
    turn(&w, 3);
    end(&w, 3, 0);
    EXPECT(&w, second, "dRd");
    end(&w, 4, 1);
    EXPECT(&w, second, "dRX");
    EXPECT(&w, third, "dX");
    end(&w, second + 1, 0);
    EXPECT(&w, third, "RX");
    world_close(&w);
}

static void test_singleton(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'name':'a'");
    submit(&w, "", ",'name':'a','singleton':true");
    submit(&w, "", ",'name':'a','singleton':true");
    submit(&w, ",'user':'bob'", ",'name':'a','singleton':true");
    turn(&w, 3);
    EXPECT(&w, 4, "R");
    act(&w, "2", "cancel", "");
    turn(&w, 3);
    EXPECT(&w, 3, "d");
    end(&w, 1, 1);
    EXPECT(&w, 3, "R");
    world_close(&w);
}

// ---- several nodes ----

static void test_all_or_none(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    submit(&w, ",'cpus':3", ",'nodes':2,'ports':1");
    submit(&w, ",'cpus':3", ",'nodes':2,'endsWith':'first'");
    submit(&w, ",'cpus':1", ",'nodes':4");
    w.holds_tasks = true;
    turn(&w, 3);
    assert_int_equal(w.task_count, 2);
    assert_string_equal(world_variable(task_of(&w, 1, 1), "MESOS_JOB_HOSTS"), "a0,a1");

    // No command starts while one task is missing. When that is lost, the element starts anew.
    task_of(&w, 1, 1)->is_sick = true;
    w.holds_tasks = false;
    turn(&w, 30);
    assert_int_equal(task_of(&w, 1, 0)->state, TASK(STARTING));
    world_use(&w, 2, "cpus:4", false);
    w.agents[2].is_offered = false;
    act(&w, "2", "hold", "");
    world_end_task(&w, task_of(&w, 1, 1), TASK(GONE));
    turn(&w, 30);
    assert_int_equal(w.task_count, 4);
    assert_int_equal(task_of(&w, 1, 1)->state, TASK(RUNNING));
    assert_int_equal(variable(task_of(&w, 1, 1), "MESOS_JOB_ATTEMPT"), 0);

    act(&w, "2", "release", "");
    exit_task(&w, task_of(&w, 1, 1), 5);
    turn(&w, 30);
    EXPECT(&w, 1, "F");
    assert_int_equal(json_tree_integer(elements_of(&w, 1)->first, "exitCode"), 5);
    end(&w, 2, 0);
    EXPECT(&w, 2, "C");
    EXPECT(&w, 3, "r");
    assert_int_equal(world_count(&w, NULL), 0);
    world_close(&w);
}

static void test_retry_waits_for_unreachable_rank(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    submit(&w, ",'restart':{'policy':'ON_FAILURE','retries':1}", ",'nodes':2");
    for (int attempt = 0; attempt <= 1; attempt++) {
        turn(&w, 30);
        struct world_task *ranks = &w.tasks[w.task_count - 2];
        world_lose_agent(&w, ranks[0].agent);
        exit_task(&w, &ranks[1], 1);
        turn(&w, 30);
        EXPECT(&w, 1, "G");
        skip_time(&w, 300);
    }
    turn(&w, 3);
    EXPECT(&w, 1, "N");
    assert_int_equal(w.task_count, 4);
    world_close(&w);
}

// The master offers one agent at a time, and has another framework take the declined one.
static void test_offers_one_by_one(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'nodes':2");
    w.agents[1].is_away = true;
    turn(&w, 3);
    assert_true(w.agents[0].is_offered);
    turn(&w, 15);
    assert_false(w.agents[0].is_offered); // others get their turn
    w.agents[1].is_away = false;
    turn(&w, 60);
    EXPECT(&w, 1, "R");
    world_close(&w);
}

static void test_ranks_have_different_agents(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    strcpy(w.agents[1].name, "a0"); // one agent, whose resources come in two offers
    submit(&w, "", ",'nodes':2");
    turn(&w, 60);
    assert_int_equal(w.task_count, 0);
    world_add_agent(&w);
    turn(&w, 60);
    assert_string_equal(world_variable(task_of(&w, 1, 1), "MESOS_JOB_HOSTS"), "a0,a2");
    world_close(&w);
}

static bool appends(const struct world_task *task, int fd)
{
    const char *shell = task->info->command->arguments[2];
    const char *redirection = strstr(shell, fd == 1 ? "exec 1>" : "exec 2>");
    assert_non_null(redirection);
    return redirection[strlen("exec 1>")] == '>';
}

static void test_who_appends_output(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'stdout':'out','stderr':'err','nodes':2");
    submit(&w, "", ",'stdout':'out','stderr':'err','appendOutput':true");
    submit(&w, "", ",'stdout':'out','stderr':'err','array':'0-1'");
    turn(&w, 3);
    act(&w, "3_0", "requeue", "");
    turn(&w, 5);
    for (int fd = 1; fd <= 2; fd++) {
        assert_true(appends(task_of(&w, 1, 0), fd) && appends(task_of(&w, 1, 1), fd));
        assert_true(appends(task_of(&w, 2, 0), fd) && appends(task_of(&w, 3, 0), fd));
        assert_false(appends(task_of(&w, 4, 0), fd));
    }
    world_close(&w);
}

static void test_large_run_gets_its_turn(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    submit(&w, "", ",'array':'1-12'");
    submit(&w, ",'cpus':5", "");           // fits nowhere, and holds up nobody
    submit(&w, ",'cpus':4", ",'nodes':4"); // likewise
    unsigned large = submit(&w, ",'cpus':4", ",'nodes':2");
    submit(&w, "", ",'array':'1-1000'");
    turn(&w, 3);
    for (unsigned i = 0; i < 100 && strcmp(letters(&w, large), "r") == 0; i++) {
        assert_true(world_count(&w, NULL) >= 4); // the third agent stays busy
        exit_task(&w, world_task(&w, NULL, 0), 0);
        skip_time(&w, 5);
    }
    EXPECT(&w, large, "R");
    turn(&w, 60);
    assert_int_equal(world_count(&w, NULL), 6);
    world_close(&w);
}

static void test_yields(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", ",'array':'1-2'");
    unsigned number = submit(&w, "", ",'array':'1-9','yields':true,'yieldSeconds':20");
    turn(&w, 3);
    w.claims[w.role_claims++] =
        (struct room_role){.name = "web", .guarantee.of = {[ROOM_CPUS] = 2000}, .is_asking = true};
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, NULL), 6);
    assert_int_equal(w.task_count, 8);
    for (size_t i = 0; i < w.task_count; i++)
        assert_int_equal(w.tasks[i].grace_ns, w.tasks[i].is_over ? 20 * NS_PER_S : 0);
    EXPECT(&w, 1, "RR");
    w.role_claims = 0;
    world_pass(&w, 20);
    EXPECT(&w, number, "RRRRRRrrr");
    assert_int_equal(variable(&w.tasks[8], "MESOS_JOB_ATTEMPT"), 1);
    world_close(&w);
}

static void test_role(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'role':'lab'");
    world_turn(&w, 6);
    turn(&w, 1);
    EXPECT(&w, 1, "R");
    assert_int_equal(w.role_count, 2);
    end(&w, 1, 0);
    assert_int_equal(w.role_count, 1);
    world_close(&w);
}

// ---- the API ----

static void test_refusals(void **state)
{
    static const char *const wrong[][2] = {
        {",'array':''", "/array"},
        {",'array':'1,'", "/array"},
        {",'array':'5-1'", "/array"},
        {",'array':'1-9:0'", "/array"},
        {",'array':'0-999999:2,0-999999:3'", "overlap"},
        {",'array':'2147483648'", "/array"},
        {",'array':'0-1000000'", "more than 1000000"},
        {",'after':[{'run':9}]", "no job 9"},
        {",'array':'0-2','after':[{'run':1,'each':true}]", "index 2"},
        {",'after':[{'run':1,'on':'x'}]", "/on"},
        {",'workDir':'here'", "absolute"},
        {",'stdout':'%q'", "/stdout"},
        {",'stderr':'a%'", "/stderr"},
        {",'script':'x'", "run.cmd"},
        {",'files':[{'name':'../a','text':''}]", "slash"},
        {",'files':[{'name':'a'}]", "either"},
        {",'files':[{'name':'a','base64':'?'}]", "base64"},
        {",'role':'a b'", "/role"},
        {",'nodes':0", "/nodes"},
        {",'name':''", "/name"},
        {",'aray':'1'", "no field"},
    };
    struct world w;
    open_world(&w, 1, state);
    submit(&w, "", ",'array':'0-1'");
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++)
        if (post(&w, "/v1/runs", arena_printf(w.arena, "{'run':{'cmd':'x'}%s}", wrong[i][0])) !=
                422 ||
            strstr(w.answer.body.data, wrong[i][1]) == NULL)
            fail_msg("%s: %s", wrong[i][0], w.answer.body.data);
    assert_int_equal(post(&w, "/v1/runs", "{}"), 422);
    assert_int_equal(post(&w, "/v1/runs", "{'run':{'cmd':'x','maxLaunchDelay':5}}"), 422);
    assert_int_equal(post(&w, "/v1/runs/1/actions/signal", "{'signal':'NOPE'}"), 422);
    assert_int_equal(post(&w, "/v1/runs/1/actions/cancel", "{'hold':true}"), 422);
    assert_int_equal(post(&w, "/v1/runs/1_5/actions/cancel", ""), 404);
    assert_int_equal(post(&w, "/v1/runs/1/actions/stop", ""), 404);
    assert_int_equal(post(&w, "/v1/runs/1", ""), 405);
    assert_int_equal(world_ask(&w, "GET", "/v1/runs/1/actions/cancel", NULL), 405);
    assert_int_equal(world_ask(&w, "GET", "/v1/runs?id=1,x", NULL), 400);
    assert_int_equal(world_ask(&w, "GET", "/v1/runs?state=asleep", NULL), 400);
    assert_int_equal(world_ask(&w, "GET", "/v1/runs?limit=0", NULL), 400);
    w.login = "ann";
    assert_int_equal(post(&w, "/v1/runs", "{'run':{'cmd':'x','user':'root'}}"), 403);
    assert_int_equal(post(&w, "/v1/runs", "{'run':{'cmd':'x','ucr':{'image':{'id':'a'}}}}"), 403);
    assert_int_equal(
        post(&w, "/v1/runs", "{'run':{'cmd':'x','artifacts':[{'uri':'/etc/shadow'}]}}"), 403);
    assert_int_equal(post(&w, "/v1/runs", "{'run':{'cmd':'x'},'role':'other'}"), 403);
    assert_int_equal(post(&w, "/v1/runs/1/actions/hold", ""), 403);
    assert_int_equal(submit(&w, "", ""), 3); // a refusal takes no number
    turn(&w, 3);
    assert_string_equal(task_of(&w, 3, 0)->info->command->user, "ann");
    for (unsigned i = 0; i < 9; i++)
        submit(&w, "", ",'array':'1-1000000','hold':true");
    assert_int_equal(post(&w, "/v1/runs", "{'run':{'cmd':'x'},'array':'1-1000000'}"), 429);
    world_close(&w);
}

static void test_what_only_writers_may_name(void **state)
{
    static const char *const members[] = {
        "'volumes':[{'containerPath':'etc','hostPath':'/etc','mode':'RW'}]",
        "'networks':[{'mode':'container','name':'inner'}]",
        "'secrets':{'key':{'source':'/db/key'}},'env':{'KEY':{'secret':'key'}}",
        "'docker':{'image':'debian'}",
    };
    struct world w;
    open_world(&w, 1, state);
    for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
        const char *body = arena_printf(w.arena, "{'run':{'cmd':'x',%s}}", members[i]);
        for (int is_writer = 0; is_writer <= 1; is_writer++) {
            w.login = is_writer ? NULL : "ann";
            if (post(&w, "/v1/runs", body) != (is_writer ? 201 : 403))
                fail_msg("%s: %s", body, w.answer.body.data);
        }
    }
    world_close(&w);
}

static void test_query(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'user':'ann'", ",'array':'0-4','name':'a,b'");
    submit(&w, ",'user':'bob'", ",'hold':true");
    turn(&w, 3);
    end(&w, 2, 1);
    act(&w, "6", "cancel", "");
    turn(&w, 1);
    long long between = w.now.wall / NS_PER_MS;
    turn(&w, 1);
    submit(&w, ",'user':'ann'", "");
    assert_string_equal(ask(&w, "limit=1"), "1 6 7");
    assert_string_equal(ask(&w, "embed=elements&limit=3"), "1:1,2,3 1:4,5 6:6 7:7");
    assert_string_equal(ask(&w, "embed=elements&state=failed,cancelled&limit=1"), "1:2 6:6");
    assert_string_equal(ask(&w, "embed=elements&id=7,1_3,99&id=2,4&limit=1"), "1:2 1:4 7:7");
    assert_string_equal(ask(&w, "embed=elements&id=3,1,1"), "1:1,2,3,4,5");
    assert_string_equal(ask(&w, "id=2&state=running"), "");
    assert_string_equal(ask(&w, "state=active"), "1 7");
    assert_string_equal(ask(&w, "last=2&limit=1"), "6 7");
    assert_string_equal(ask(&w, "user=bob&user=eve"), "6");
    assert_string_equal(ask(&w, "name=a,b"), "1");
    assert_string_equal(ask(&w, arena_printf(w.arena, "since=%lld", between)), "1 7");
    assert_string_equal(ask(&w, arena_printf(w.arena, "until=%lld", between)), "1 6");
    world_close(&w);
}

static size_t count_stored(const struct world *w, const char *prefix, size_t *ret_size)
{
    size_t count = 0;
    *ret_size = 0;
    MAP_FOREACH (&w->stored, entry) {
        count += text_starts_with(entry->key, prefix);
        *ret_size += text_starts_with(entry->key, prefix) ? strlen(entry->value) : 0;
    }
    return count;
}

static void test_history(void **state)
{
    struct world w;
    size_t size;
    open_world(&w, 1, state);
    w.options.history_size = 55000;
    world_crash(&w);
    const char *large = arena_printf(w.arena, ",'labels':{'a':'%010000d'},'hold':true", 0);
    submit(&w, "", ",'hold':true");
    submit(&w, "", ",'after':[{'run':1,'on':'end'}],'hold':true");
    for (unsigned i = 0; i < 4; i++)
        submit(&w, "", large);
    for (unsigned number = 6; number > 0; number--) {
        if (number != 2)
            act(&w, arena_printf(w.arena, "%u", number), "cancel", "");
        turn(&w, 1);
    }
    skip_time(&w, 200);
    assert_string_equal(ask(&w, ""), "1 2 3 4 5 6");
    skip_time(&w, 200);
    assert_string_equal(ask(&w, ""), "1 2 3 4"); // by size, those that ended first
    skip_time(&w, 7L * 24 * 3600);
    assert_string_equal(ask(&w, ""), "1 2"); // one waits for the other
    act(&w, "2", "cancel", "");
    turn(&w, 1);
    skip_time(&w, 8L * 24 * 3600);
    assert_int_equal(count_stored(&w, "batch", &size), 1);
    world_crash(&w);
    assert_int_equal(submit(&w, "", ""), 7);
    world_close(&w);
}

// ---- sizes ----

static void test_array_is_one_record(void **state)
{
    struct world w;
    size_t size;
    open_world(&w, 2, state);
    assert_true(sizeof(struct element) <= 64);
    submit(&w, ",'cpus':0.01,'mem':1", ",'array':'1-1000000'");
    turn(&w, 1);
    assert_int_equal(world_count(&w, NULL), 800); // in one round
    assert_int_equal(count_stored(&w, "batch/", &size), 1);
    assert_true(size < 1000);
    assert_int_equal(count_stored(&w, "batch-page/", &size), 0);
    assert_int_equal(count_stored(&w, "instance/", &size), 0); // earlier releases would refuse them
    act(&w, "1", "cancel", "{'indices':'801-1000000'}");
    turn(&w, 1);
    for (size_t i = 0; i < w.task_count; i++)
        exit_task(&w, &w.tasks[i], 0);
    turn(&w, 1);
    assert_true(w.core->runs->backlog.ended_size < 2000000);
    world_close(&w);
}

static void test_waiting_runs_cost_no_round(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    for (unsigned i = 0; i < 3000; i++)
        submit(&w, i % 2 == 0 ? "" : ",'cpus':2",
               i == 0
                   ? ""
                   : arena_printf(w.arena, ",'after':[{'run':%u,'on':'start'}]", i < 1500 ? 1 : i));
    turn(&w, 4);
    size_t apps = 0;
    TREE_FOREACH (&w.core->runs->all, node)
        apps += CONTAINER_OF(node, struct run, in_all)->app != NULL;
    assert_int_equal(world_count(&w, NULL), 3); // 1, 2 and 3: in the order of their numbers
    task_of(&w, 2, 0);
    assert_int_equal(w.core->runs->heads.count, 2);
    assert_true(apps <= 5);
    act(&w, "1500", "cancel", "");
    turn(&w, 1);
    EXPECT(&w, 1501, "r");
    world_close(&w);
}

// The core crashes at any moment, with or without its last write, and calls get lost.
static void test_exactly_once(void **state)
{
    enum { COUNT = 300 };
    for (uint64_t seed = 1; seed <= 5; seed++) {
        struct world w;
        struct prng prng;
        unsigned launches[2 * COUNT + 1] = {0};
        open_world(&w, 3, state);
        prng_seed(&prng, seed);
        submit(&w, "", ",'array':'1-300','maxRunning':9");
        submit(&w, "", ",'array':'1-300','after':[{'run':1,'each':true,'on':'end'}]");
        world_store(&w);
        for (unsigned turns = 0; !json_tree_has(world_get(&w, "/v1/runs/301"), "ended"); turns++) {
            assert_true(turns < 5000);
            for (size_t i = 0; i < w.task_count; i++)
                if (!w.tasks[i].is_over && prng_below(&prng, 2) == 0)
                    exit_task(&w, &w.tasks[i], (int)variable(&w.tasks[i], "MESOS_JOB_INDEX") % 3);
            if (prng_below(&prng, 6) == 0)
                world_crash(&w);
            w.loses_calls = prng_below(&prng, 8) == 0;
            world_turn(&w, 1);
            if (w.loses_calls || prng_below(&prng, 6) == 0)
                world_crash(&w);
            w.loses_calls = false;
        }
        for (size_t i = 0; i < w.task_count; i++)
            launches[variable(&w.tasks[i], "MESOS_JOB_ELEMENT_ID")]++;
        for (unsigned number = 1; number <= 2 * COUNT; number++) {
            const struct json_tree *one = elements_of(&w, number)->first;
            assert_int_equal(launches[number], 1);
            assert_true(json_tree_has(one, "exitCode"));
            assert_int_equal(json_tree_integer(one, "exitCode"),
                             json_tree_integer(one, "index") % 3);
        }
        world_close(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_array),
        TWICE(test_kinds_of_end),
        TWICE(test_retries),
        TWICE(test_actions),
        TWICE(test_requeue_waits_for_unreachable_task),
        TWICE(test_restarted_agent),
        TWICE(test_conditions),
        TWICE(test_element_by_element),
        TWICE(test_singleton),
        TWICE(test_all_or_none),
        TWICE(test_retry_waits_for_unreachable_rank),
        TWICE(test_role),
        TWICE(test_query),
        TWICE(test_history),
        cmocka_unit_test(test_offers_one_by_one),
        cmocka_unit_test(test_ranks_have_different_agents),
        cmocka_unit_test(test_who_appends_output),
        cmocka_unit_test(test_large_run_gets_its_turn),
        cmocka_unit_test(test_yields),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_what_only_writers_may_name),
        cmocka_unit_test(test_array_is_one_record),
        cmocka_unit_test(test_waiting_runs_cost_no_round),
        cmocka_unit_test(test_exactly_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
