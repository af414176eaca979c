// SPDX-License-Identifier: Apache-2.0
//
// Agents that fail tasks: retries avoid them, they rest, and healthy ones never do.

#include "member_stories.h"

#define RETRIES(count) ",'restart':{'policy':'ON_FAILURE','retries':" #count "}"
#define ON(hosts)                                                                                  \
    ",'placement':{'constraints':[{'attribute':'hostname','operator':'LIKE','value':'" hosts "'}]" \
    "}"
#define NO_USER "Failed to launch container: no user 'ana'"

enum fault { HEALTHY, EXITS, NO_CONTAINER, NO_ACCOUNT, NO_FOLDER, NO_OWN_FOLDER, NO_NAMED_FOLDER };

// Ends the task as its shell would after a failed `cd`.
static void miss_path(struct world *w, struct world_task *task, const char *script,
                      const char *path)
{
    static const char before[] = "printf '";
    const char *mark = strstr(script, before) + strlen(before);
    task->message = FORMAT(w, "Command exited with status 126: %.*scannot enter %s",
                           (int)strcspn(mark, "%"), mark, path);
    world_end_task(w, task, TASK(FAILED));
}

static void miss_folder(struct world *w, struct world_task *task, const char *script)
{
    miss_path(w, task, script, "/shared");
}

static void break_task(struct world *w, struct world_task *task, enum fault fault)
{
    if (fault == EXITS) {
        exit_task(w, task, 127);
        return;
    }
    if (fault == NO_FOLDER) {
        miss_folder(w, task, task->info->command->arguments[2]);
        return;
    }
    if (fault == NO_OWN_FOLDER) {
        miss_path(w, task, task->info->command->arguments[2], FORMAT(w, "/%td", task - w->tasks));
        return;
    }
    if (fault == NO_NAMED_FOLDER) { // its path has no digit, and so no general form
        int number = (int)(task - w->tasks);
        miss_path(w, task, task->info->command->arguments[2],
                  FORMAT(w, "/%c%c", 'a' + number / 26, 'a' + number % 26));
        return;
    }
    task->message = fault == NO_ACCOUNT ? NO_USER : "Failed to launch container: no image";
    task->reason =
        fault == NO_ACCOUNT ? REASON(EXECUTOR_TERMINATED) : REASON(CONTAINER_LAUNCH_FAILED);
    world_end_task(w, task, fault == NO_ACCOUNT ? TASK(DROPPED) : TASK(FAILED));
}

// Plays so many seconds. Each agent has its fault. Other tasks finish after `life` turns; 0: never.
static void play(struct world *w, unsigned seconds, const enum fault *faults, unsigned life)
{
    for (unsigned at = 1; at <= 10 * seconds; at++) {
        world_turn(w, 1);
        for (size_t i = 0; i < w->task_count; i++) {
            struct world_task *task = &w->tasks[i];
            enum fault fault = faults[task->agent];
            bool is_running = task->state == TASK(RUNNING);
            if (task->is_over)
                continue;
            if (fault != HEALTHY && (fault == NO_CONTAINER || fault == NO_ACCOUNT || is_running))
                break_task(w, task, fault);
            else if (is_running && life != 0 && at % life == 0)
                exit_task(w, task, 0);
        }
    }
}

static size_t launches_on(const struct world *w, unsigned agent)
{
    size_t count = 0;
    for (size_t i = 0; i < w->task_count; i++)
        count += w->tasks[i].agent == agent;
    return count;
}

static size_t count_rests(struct world *w)
{
    return json_tree_get(world_get(w, "/v2/rests"), "rests")->count;
}

#define FAULTS(...) ((const enum fault[WORLD_AGENTS_MAX]){__VA_ARGS__})

// ---- arrays ----

static void an_array_gets_through_beside_a_bad_agent(void **state)
{
    for (unsigned life = 20; life <= 2000; life *= 100) { // short elements, and long ones
        struct world w;
        open_world(&w, 2, state);
        submit(&w, ",'cpus':2" RETRIES(1), ",'array':'1-13'");
        expect_answer(&w, "POST", "/v1/runs/1_13/actions/hold", "", 200, ""); // so the run lasts
        play(&w, life * 7 / 10 + 5, FAULTS(EXITS), life);
        expect_at(&w, "/v1/runs/1", "{'counts':{'COMPLETED':12,'PENDING':1}}");
        expect_at(&w, "/v2/rests",
                  "{'rests':[{'agentId':'a0','host':'a0','work':'/Run/1',"
                  "'message':'Command exited with status 127'}]}");
        world_close(&w);
    }
}

static void an_array_without_retries_loses_few_elements(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':4", ",'array':'1-30'");
    play(&w, 40, FAULTS(EXITS), 10);
    expect_at(&w, "/v1/runs/1", "{'counts':{'COMPLETED':27,'FAILED':3}}");
    world_close(&w);
}

static void a_requeued_array_remembers_its_bad_agent(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':4", ",'array':'1-30'");
    play(&w, 40, FAULTS(EXITS), 10);
    submit(&w, ",'cpus':4" ON("a1"), "");
    play(&w, 3, FAULTS(EXITS), 0);
    assert_int_equal(count_rests(&w), 0);
    expect_answer(&w, "POST", "/v1/runs/1/actions/requeue", "{'states':['FAILED']}", 200, "");
    play(&w, 10, FAULTS(EXITS), 0);
    assert_int_equal(launches_on(&w, 0), 3);
    expect_at(&w, "/v2/rests", "{'rests':[{'agentId':'a0','work':'/Run/1'}]}");
    play(&w, 6, FAULTS(EXITS), 10);
    expect_at(&w, "/v1/runs/1", "{'counts':{'COMPLETED':30}}");
    assert_int_equal(count_rests(&w), 0);
    world_close(&w);
}

static void a_resting_agent_is_tried_ever_more_rarely_and_returns(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':4", ",'array':'1-100'");
    play(&w, 50, FAULTS(EXITS), 0);
    assert_int_equal(launches_on(&w, 0), 3);
    play(&w, 100, FAULTS(EXITS), 0);
    assert_int_equal(launches_on(&w, 0), 4);
    assert_int_equal(count_rests(&w), 1);
    play(&w, 60, FAULTS(HEALTHY), 0);
    assert_int_equal(launches_on(&w, 0), 5);
    assert_int_equal(count_rests(&w), 0);
    world_close(&w);
}

static void a_user_ends_a_rest(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':4", ",'array':'1-100'");
    play(&w, 10, FAULTS(EXITS), 0);
    expect_answer(&w, "DELETE", "/v2/rests/a1", "", 404,
                  "No agent with the id 'a1' is quarantined");
    expect_answer(&w, "DELETE", "/v2/rests", "", 405, "");
    expect_answer(&w, "DELETE", "/v2/rests/a0?work=/x", "", 400, "Nothing was changed");
    expect_answer(&w, "DELETE", "/v2/rests/a0", "", 204, "");
    play(&w, 1, FAULTS(HEALTHY), 0);
    assert_int_equal(launches_on(&w, 0), 4);
    assert_int_equal(count_rests(&w), 0);
    world_close(&w);
}

static void a_rest_from_one_run_holds_no_other_back(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':4", ",'array':'1-100'");
    play(&w, 10, FAULTS(EXITS), 0);
    unsigned other = submit(&w, ",'cpus':4", "");
    play(&w, 6, FAULTS(HEALTHY), 0);
    EXPECT(&w, other, "R");
    world_close(&w);
}

// ---- while the other agents are full ----

// Returns the run that fills a1.
static unsigned open_with_a_full_agent(struct world *w, void **state)
{
    open_world(w, 2, state);
    unsigned filler = submit(w, ",'cpus':4,'user':'eve'" ON("a1"), "");
    turn(w, 3);
    return filler;
}

static void a_bad_agent_fails_few_elements_without_a_witness(void **state)
{
    struct world w;
    unsigned filler = open_with_a_full_agent(&w, state);
    submit(&w, ",'cpus':4", ",'array':'1-40'");
    play(&w, 600, FAULTS(EXITS), 0);
    assert_int_equal(launches_on(&w, 0), 13);
    expect_at(&w, "/v1/runs/2_40?embed=elements", "{'elements':[{'reason':'NodeResting'}]}");
    end(&w, filler, 0);
    play(&w, 40, FAULTS(EXITS), 10);
    expect_at(&w, "/v1/runs/2", "{'counts':{'COMPLETED':27,'FAILED':13}}");
    world_close(&w);
}

static void a_bad_agent_fails_single_jobs_slowly(void **state)
{
    struct world w;
    open_with_a_full_agent(&w, state);
    for (unsigned i = 0; i < 30; i++)
        submit(&w, ",'cpus':4", "");
    play(&w, 100, FAULTS(EXITS), 0);
    assert_in_range(launches_on(&w, 0), 12, 13);
    play(&w, 60, FAULTS(HEALTHY), 10); // the first success ends the pauses
    EXPECT(&w, 31, "C");
    world_close(&w);
}

static void two_bad_agents_fail_single_jobs_slowly(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    submit(&w, ",'cpus':4,'user':'eve'" ON("a2"), "");
    turn(&w, 3);
    for (unsigned i = 0; i < 50; i++)
        submit(&w, ",'cpus':4", "");
    play(&w, 100, FAULTS(EXITS, EXITS), 0);
    assert_in_range(launches_on(&w, 0), 10, 13);
    assert_in_range(launches_on(&w, 1), 10, 13);
    play(&w, 60, FAULTS(HEALTHY), 10);
    EXPECT(&w, 51, "C");
    world_close(&w);
}

static void a_broken_array_holds_no_other_job_back(void **state)
{
    for (unsigned is_own = 0; is_own < 2; is_own++) {
        struct world w;
        open_with_a_full_agent(&w, state);
        submit(&w, ",'cpus':4,'user':'ann'", ",'array':'1-40'");
        play(&w, 70, FAULTS(EXITS), 0);
        unsigned other =
            submit(&w, is_own ? ",'cpus':4,'user':'ann'" : ",'cpus':4,'user':'bob'", "");
        play(&w, is_own ? 36 : 6, FAULTS(HEALTHY), 0);
        EXPECT(&w, other, "R");
        world_close(&w);
    }
}

static void a_broken_array_fails_once_a_second_agent_has_tried_it(void **state)
{
    struct world w;
    unsigned filler = open_with_a_full_agent(&w, state);
    submit(&w, ",'cpus':4", ",'array':'1-100'");
    play(&w, 20, FAULTS(EXITS), 0);
    end(&w, filler, 0);
    play(&w, 30, FAULTS(EXITS, EXITS), 0);
    expect_at(&w, "/v1/runs/2", "{'counts':{'FAILED':100}}");
    world_close(&w);
}

static void a_broken_array_does_not_wait_for_an_agent_that_it_cannot_use(void **state)
{
    struct world w;
    open_with_a_full_agent(&w, state);
    submit(&w, ",'cpus':4" ON("a0"), ",'array':'1-40'");
    play(&w, 20, FAULTS(EXITS), 0);
    expect_at(&w, "/v1/runs/2", "{'counts':{'FAILED':40}}");
    world_close(&w);
}

// ---- programs that fail everywhere ----

static void a_program_that_fails_everywhere_rests_nobody(void **state)
{
    for (size_t agents = 1; agents <= 3; agents++) {
        struct world w;
        open_world(&w, agents, state);
        post(&w, "/v2/apps", "{'id':'/crash','cmd':'x','cpus':0.1,'backoffFactor':1}");
        submit(&w, ",'cpus':1" RETRIES(2), ",'array':'1-20'");
        for (unsigned i = 0; i < 8; i++)
            submit(&w, ",'cpus':1" RETRIES(1), FORMAT(&w, ",'name':'n%u'", i));
        for (unsigned second = 0; second < 15; second++) {
            play(&w, 1, FAULTS(EXITS, EXITS, EXITS), 0);
            assert_int_equal(count_rests(&w), 0);
        }
        expect_at(&w, "/v1/runs/1", "{'counts':{'FAILED':20}}");
        world_close(&w);
    }
}

static void a_program_that_fails_late_rests_nobody(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':1", ",'array':'1-8'");
    play(&w, 30, FAULTS(HEALTHY), 0);
    play(&w, 5, FAULTS(EXITS), 0); // the tasks on the other agent are about to fail, too
    assert_int_equal(count_rests(&w), 0);
    world_close(&w);
}

// ---- single runs, jobs and apps ----

static void a_retry_waits_a_while_for_a_busy_agent(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    unsigned first = submit(&w, ",'cpus':4" RETRIES(2), "");
    submit(&w, ",'cpus':4", "");
    turn(&w, 3);
    unsigned bad = task_of(&w, first, 0)->agent;
    end(&w, first, 1);
    world_pass(&w, 30);
    EXPECT(&w, first, "r");
    world_pass(&w, 40);
    assert_int_equal(task_of(&w, first, 0)->agent, bad);
    end(&w, first, 1);
    world_pass(&w, 5);
    end(&w, first + 1, 0);
    assert_int_not_equal(task_of(&w, first, 0)->agent, bad);
    world_close(&w);
}

static void a_retry_does_not_wait_for_an_agent_that_it_cannot_use(void **state)
{
    static const char *const needs[] = {
        ",'cpus':4",
        ",'placement':{'constraints':[{'attribute':'hostname','operator':'IS','value':'a0'}]}",
    };
    for (size_t i = 0; i < ARRAY_COUNT(needs); i++) {
        struct world w;
        open_world(&w, 2, state);
        world_use(&w, 1, "cpus:1", false);
        submit(&w, FORMAT(&w, "%s" RETRIES(1), needs[i]), "");
        turn(&w, 3);
        end(&w, 1, 1);
        world_pass(&w, 2);
        EXPECT(&w, 1, "R");
        world_close(&w);
    }
}

static void retries_of_jobs_and_apps_go_elsewhere(void **state)
{
    for (unsigned is_job = 0; is_job < 2; is_job++) {
        struct world w;
        open_world(&w, 2, state);
        if (is_job) {
            expect_answer(&w, "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x'" RETRIES(1) "}}", 201,
                          "");
            expect_answer(&w, "POST", "/v1/jobs/j/runs", "", 201, "");
        } else {
            expect_answer(&w, "POST", "/v2/apps", "{'id':'/a','cmd':'x'}", 201, "");
        }
        play(&w, 10, FAULTS(EXITS), 0);
        assert_int_equal(launches_on(&w, 0), 1);
        assert_int_equal(launches_on(&w, 1), 1);
        world_close(&w);
    }
}

static void an_app_never_waits_for_a_better_agent(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    post(&w, "/v2/apps", "{'id':'/a','cmd':'x','cpus':4,'instances':2,'backoffFactor':1}");
    play(&w, 15, FAULTS(EXITS), 0);
    expect_at(&w, "/v2/rests", "{'rests':[{'agentId':'a0','work':'/a'}]}");
    play(&w, 2, FAULTS(HEALTHY), 0);
    assert_int_equal(world_count(&w, "/a"), 2);
    play(&w, 10, FAULTS(HEALTHY), 0);
    assert_int_equal(count_rests(&w), 0);
    world_close(&w);
}

// The first agent fails the 40 programs of so many users.
static void fail_programs(struct world *w, unsigned users)
{
    for (unsigned i = 0; i < 40; i++) {
        submit(w, FORMAT(w, ",'cpus':4,'user':'u%u'", i / 2 % users),
               FORMAT(w, ",'name':'n%u'", i));
        if (i % 2 == 1)
            play(w, 2, FAULTS(EXITS), 10);
    }
}

static void an_agent_that_fails_many_programs_rests_from_all_work(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    fail_programs(&w, 10);
    assert_in_range(launches_on(&w, 0), 5, 7);
    expect_at(&w, "/v2/rests", "{'rests':[{'agentId':'a0','work':null,'users':null}]}");
    world_close(&w);
}

static void one_user_s_failures_keep_no_other_user_away(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    fail_programs(&w, 1);
    play(&w, 5, FAULTS(HEALTHY), 10);
    unsigned own = submit(&w, ",'cpus':4,'user':'u0'", ",'array':'1-2'");
    play(&w, 6, FAULTS(HEALTHY), 0);
    EXPECT(&w, own, "Rr");
    expect_at(&w, "/v2/rests", "{'rests':[{'agentId':'a0','users':['u0']}]}");
    unsigned other = submit(&w, ",'cpus':4,'user':'bob'", "");
    play(&w, 6, FAULTS(HEALTHY), 0);
    EXPECT(&w, other, "R");
    world_close(&w);
}

static void a_new_leader_keeps_the_rests(void **state)
{
    for (unsigned life = 0; life <= 20; life += 10) { // the last one is a rest from all work
        struct world w;
        open_world(&w, 2, state);
        if (life == 20)
            fail_programs(&w, 1);
        submit(&w, ",'cpus':4,'user':'u0'", ",'array':'1-100'");
        play(&w, life == 20 ? 1 : 10, FAULTS(EXITS), life);
        assert_int_equal(count_rests(&w), 1);
        const char *before = arena_strdup(w.arena, w.answer.body.data);
        size_t launches = launches_on(&w, 0);
        world_crash(&w);
        play(&w, 17, FAULTS(EXITS), life);
        assert_int_equal(count_rests(&w), 1);
        assert_string_equal(w.answer.body.data, before);
        assert_int_equal(launches_on(&w, 0), launches);
        play(&w, 60, FAULTS(HEALTHY), life); // the next try goes well
        assert_int_equal(count_rests(&w), 0);
        assert_false(map_has(&w.stored, "rests"));
        world_close(&w);
    }
}

static void several_nodes_leave_the_failing_agent_out(void **state)
{
    struct world w;
    open_world(&w, 3, state);
    submit(&w, RETRIES(1), ",'nodes':2");
    play(&w, 10, FAULTS(HEALTHY, EXITS), 0);
    EXPECT(&w, 1, "R");
    assert_int_equal(launches_on(&w, 1), 1);
    world_close(&w);
}

// ---- what never started ----

static void what_never_started_is_no_failed_attempt(void **state)
{
    for (enum fault fault = NO_CONTAINER; fault <= NO_ACCOUNT; fault++) {
        struct world w;
        open_world(&w, 5, state);
        submit(&w, ",'cpus':4", "");
        play(&w, 10, FAULTS(fault, fault, fault, fault), 0);
        expect_at(&w, "/v1/runs/1?embed=elements",
                  "{'elements':[{'state':'RUNNING','attempt':0,'agentId':'a4'}]}");
        submit(&w, ",'cpus':2", ",'array':'1-20'");
        play(&w, 40, FAULTS(fault, fault, fault, fault), 20);
        expect_at(&w, "/v1/runs/2", "{'counts':{'COMPLETED':20}}");
        world_close(&w);
    }
}

static void what_can_never_start_ends_with_its_reason(void **state)
{
    for (size_t agents = 1; agents <= 3; agents += 2) {
        struct world w;
        open_world(&w, agents, state);
        submit(&w, "", "");
        play(&w, 1, FAULTS(NO_ACCOUNT, NO_ACCOUNT, NO_ACCOUNT), 0);
        assert_string_equal(json_tree_text(elements_of(&w, 1)->first, "message"), NO_USER);
        submit(&w, ",'cpus':1", ",'array':'1-200'");
        unsigned wide = submit(&w, "", FORMAT(&w, ",'nodes':%zu", agents));
        post(&w, "/v1/jobs", "{'id':'j','run':{'cmd':'x'}}");
        post(&w, "/v1/jobs/j/runs", "");
        play(&w, 30, FAULTS(NO_ACCOUNT, NO_ACCOUNT, NO_ACCOUNT), 0);
        EXPECT(&w, 1, "F");
        assert_string_equal(json_tree_text(elements_of(&w, 1)->first, "message"), NO_USER);
        expect_at(&w, "/v1/runs/2", "{'counts':{'FAILED':200}}");
        EXPECT(&w, wide, "F");
        expect_answer(&w, "GET", "/v1/jobs/j?embed=history", "", 200, NO_USER);
        assert_in_range(w.task_count, 200, 300);
        assert_int_equal(count_rests(&w), 0);
        world_close(&w);
    }
}

static void retries_without_a_limit_end_if_nothing_starts(void **state)
{
    for (enum fault fault = EXITS; fault <= NO_ACCOUNT; fault++) {
        struct world w;
        open_world(&w, 1, state);
        submit(&w, ",'restart':{'policy':'ON_FAILURE'}", "");
        post(&w, "/v1/jobs",
             "{'id':'j','run':{'cmd':'x','restart':{'policy':'ON_FAILURE','delaySeconds':1}}}");
        post(&w, "/v1/jobs/j/runs", "");
        play(&w, 120, FAULTS(fault), 0);
        // A program that runs and fails is tried for ever.
        assert_int_equal(world_get(&w, "/v1/jobs/j/runs")->count, fault == EXITS);
        assert_int_equal(letters(&w, 1)[0] == 'F', fault != EXITS);
        if (fault == NO_ACCOUNT) {
            assert_string_equal(json_tree_text(elements_of(&w, 1)->first, "message"), NO_USER);
            expect_answer(&w, "GET", "/v1/jobs/j?embed=history", "", 200, NO_USER);
        }
        world_close(&w);
    }
}

// ---- a folder that is missing ----

#define SHARED ",'workDir':'/shared'"

static void a_backlog_waits_for_the_full_agents(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    unsigned filler = submit(&w, ",'cpus':4" ON("a1"), "");
    turn(&w, 3);
    unsigned array = submit(&w, ",'cpus':4" ON("a."), SHARED ",'array':'1-6'");
    unsigned single = submit(&w, ",'cpus':4", SHARED);
    play(&w, 25 * 60, FAULTS(NO_FOLDER), 0);
    EXPECT(&w, array, "rrrrrr");
    assert_in_range(launches_on(&w, 0), 6, 24);
    const struct json_tree *element = elements_of(&w, single)->first;
    assert_string_equal(json_tree_text(element, "reason"), "NodeCannotStart");
    assert_string_equal(json_tree_text(element, "message"), "Not started: cannot enter /shared");
    assert_false(json_tree_has(element, "expectedStart"));
    expect_answer(&w, "GET", "/v1/queue/nodes", "", 200, ": Not started: cannot enter /shared");
    unsigned other = submit(&w, ",'cpus':4,'user':'bob'", "");
    play(&w, 6, FAULTS(HEALTHY), 0);
    EXPECT(&w, other, "R");
    end(&w, other, 0);
    end(&w, filler, 0);
    play(&w, 30, FAULTS(NO_FOLDER), 10);
    EXPECT(&w, array, "CCCCCC");
    EXPECT(&w, single, "C");
    assert_int_equal(count_rests(&w), 0); // they end with their runs
    world_close(&w);
}

static void a_plan_leaves_out_the_agent_without_the_folder(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    unsigned small = submit(&w, ",'cpus':1,'user':'bob'" ON("a1"), ",'array':'1-20'");
    turn(&w, 3);
    unsigned large = submit(&w, ",'cpus':4", SHARED);
    play(&w, 200, FAULTS(NO_FOLDER), 0);
    for (unsigned position = 0; position < 4; position++) {
        end(&w, small + position, 0);
        play(&w, 7, FAULTS(NO_FOLDER), 0);
    }
    EXPECT(&w, large, "R");
    world_close(&w);
}

static void a_mistyped_folder_fails_soon(void **state)
{
    for (size_t agents = 1; agents <= 4; agents += 3) {
        struct world w;
        open_world(&w, agents, state);
        if (agents > 1)
            submit(&w, ",'cpus':4" ON("a3"), ""); // the others outvote this full agent
        turn(&w, 3);
        unsigned single = submit(&w, "", SHARED);
        unsigned array = submit(&w, ",'cpus':1", SHARED ",'array':'1-100'");
        play(&w, agents > 1 ? 200 : 60, FAULTS(NO_FOLDER, NO_FOLDER, NO_FOLDER), 0);
        expect_at(&w, FORMAT(&w, "/v1/runs/%u?embed=elements", single),
                  "{'elements':[{'state':'FAILED','exitCode':126,'attempt':0,"
                  "'message':'Not started: cannot enter /shared'}]}");
        expect_at(&w, FORMAT(&w, "/v1/runs/%u", array), "{'counts':{'FAILED':100}}");
        assert_int_equal(count_rests(&w), 0);
        world_close(&w);
    }
}

// No agent could start the array. Then a1 is mended, and a0 is not.
static void requeue_after_giving_up(void **state, enum fault fault, bool has_ended)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':4", SHARED ",'array':'1-31'");
    expect_answer(&w, "POST",
                  has_ended ? "/v1/runs/1_31/actions/cancel" : "/v1/runs/1_31/actions/hold", "",
                  200, "");
    play(&w, 100, FAULTS(fault, fault), 0);
    expect_at(&w, "/v1/runs/1", "{'counts':{'FAILED':30}}");
    expect_answer(&w, "POST", "/v1/runs/1/actions/requeue", "{'states':['FAILED']}", 200, "");
    play(&w, 700, FAULTS(fault), 200);
    expect_at(&w, "/v1/runs/1", "{'counts':{'COMPLETED':30}}");
    world_close(&w);
}

static void a_run_that_was_given_up_begins_afresh_after_its_end(void **state)
{
    requeue_after_giving_up(state, NO_FOLDER, true);
}

static void a_run_that_was_given_up_begins_afresh_before_its_end(void **state)
{
    requeue_after_giving_up(state, NO_FOLDER, false);
}

static void a_run_without_its_account_begins_afresh_too(void **state)
{
    requeue_after_giving_up(state, NO_ACCOUNT, true);
    requeue_after_giving_up(state, NO_ACCOUNT, false);
}

static void a_cancel_ends_the_rests_from_a_waiting_run(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':4" ON("a1"), "");
    turn(&w, 3);
    unsigned single = submit(&w, ",'cpus':4", SHARED);
    play(&w, 200, FAULTS(NO_FOLDER), 0);
    assert_int_equal(count_rests(&w), 1);
    expect_answer(&w, "POST", FORMAT(&w, "/v1/runs/%u/actions/cancel", single), "", 200, "");
    turn(&w, 3);
    assert_int_equal(count_rests(&w), 0);
    world_close(&w);
}

static void others_see_that_an_element_has_not_started(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "bob", "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':1}" SHARED "}", 201, "");
    play(&w, 200, FAULTS(NO_FOLDER, NO_FOLDER, NO_FOLDER, NO_FOLDER), 0);
    w.login = "ann";
    expect_at(&w, "/v1/runs/1?embed=elements",
              "{'elements':[{'state':'FAILED','notStarted':true,'message':null}]}");
    close_cluster(&w);
}

static void the_limit_of_messages_splits_no_cause(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'cpus':1", SHARED ",'array':'1-110'");
    play(&w, 100, FAULTS(NO_OWN_FOLDER), 0);
    expect_at(&w, "/v1/runs/1?embed=summary", "{'summary':{'causes':[{'count':110}]}}");
    expect_at(&w, "/v1/runs/1_110?embed=elements",
              "{'elements':[{'notStarted':true,'message':'Not started: cannot enter /#',"
              "'messageCode':'not_started'}]}");
    world_close(&w);
}

static void the_limit_of_messages_hides_no_failed_start(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    submit(&w, ",'cpus':1", SHARED ",'array':'1-210'");
    play(&w, 100, FAULTS(NO_NAMED_FOLDER), 0);
    size_t count = 0;
    for (const struct json_tree *e = elements_of(&w, 1)->first; e != NULL; e = e->next)
        count += json_tree_is_true(e, "notStarted");
    assert_int_equal(count, 210);
    expect_at(&w, "/v1/runs/1_210?embed=elements",
              "{'elements':[{'message':'Not started: the job has too many different messages'}]}");
    world_close(&w);
}

static void the_first_refusal_shows_as_the_reason(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, ",'cpus':4" ON("a1"), "");
    turn(&w, 3);
    unsigned single = submit(&w, ",'cpus':4", SHARED);
    play(&w, 15, FAULTS(NO_FOLDER), 0);
    const struct json_tree *element = elements_of(&w, single)->first;
    assert_string_equal(json_tree_text(element, "reason"), "NodeCannotStart");
    assert_false(json_tree_has(element, "expectedStart"));
    world_close(&w);
}

static void only_its_own_mark_proves_that_a_task_has_not_begun(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    submit(&w, "", SHARED ",'array':'1-2'");
    turn(&w, 3);
    world_crash(&w);
    turn(&w, 10);
    const char *script = task_of(&w, 1, 0)->info->command->arguments[2];
    miss_folder(&w, task_of(&w, 2, 0), script);
    miss_folder(&w, task_of(&w, 1, 0), script);
    world_pass(&w, 6);
    EXPECT(&w, 1, "RF");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_array_gets_through_beside_a_bad_agent),
        cmocka_unit_test(an_array_without_retries_loses_few_elements),
        cmocka_unit_test(a_requeued_array_remembers_its_bad_agent),
        cmocka_unit_test(a_resting_agent_is_tried_ever_more_rarely_and_returns),
        cmocka_unit_test(a_user_ends_a_rest),
        cmocka_unit_test(a_rest_from_one_run_holds_no_other_back),
        cmocka_unit_test(a_bad_agent_fails_few_elements_without_a_witness),
        cmocka_unit_test(a_bad_agent_fails_single_jobs_slowly),
        cmocka_unit_test(two_bad_agents_fail_single_jobs_slowly),
        cmocka_unit_test(a_broken_array_holds_no_other_job_back),
        cmocka_unit_test(a_broken_array_fails_once_a_second_agent_has_tried_it),
        cmocka_unit_test(a_broken_array_does_not_wait_for_an_agent_that_it_cannot_use),
        cmocka_unit_test(a_program_that_fails_everywhere_rests_nobody),
        cmocka_unit_test(a_program_that_fails_late_rests_nobody),
        cmocka_unit_test(a_retry_waits_a_while_for_a_busy_agent),
        cmocka_unit_test(a_retry_does_not_wait_for_an_agent_that_it_cannot_use),
        cmocka_unit_test(retries_of_jobs_and_apps_go_elsewhere),
        cmocka_unit_test(an_app_never_waits_for_a_better_agent),
        cmocka_unit_test(an_agent_that_fails_many_programs_rests_from_all_work),
        cmocka_unit_test(one_user_s_failures_keep_no_other_user_away),
        cmocka_unit_test(a_new_leader_keeps_the_rests),
        cmocka_unit_test(retries_without_a_limit_end_if_nothing_starts),
        cmocka_unit_test(several_nodes_leave_the_failing_agent_out),
        cmocka_unit_test(what_never_started_is_no_failed_attempt),
        cmocka_unit_test(what_can_never_start_ends_with_its_reason),
        cmocka_unit_test(a_backlog_waits_for_the_full_agents),
        cmocka_unit_test(a_plan_leaves_out_the_agent_without_the_folder),
        cmocka_unit_test(a_mistyped_folder_fails_soon),
        cmocka_unit_test(a_run_that_was_given_up_begins_afresh_after_its_end),
        cmocka_unit_test(a_run_that_was_given_up_begins_afresh_before_its_end),
        cmocka_unit_test(a_run_without_its_account_begins_afresh_too),
        cmocka_unit_test(a_cancel_ends_the_rests_from_a_waiting_run),
        cmocka_unit_test(others_see_that_an_element_has_not_started),
        cmocka_unit_test(the_limit_of_messages_splits_no_cause),
        cmocka_unit_test(the_limit_of_messages_hides_no_failed_start),
        cmocka_unit_test(the_first_refusal_shows_as_the_reason),
        cmocka_unit_test(only_its_own_mark_proves_that_a_task_has_not_begun),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
