// SPDX-License-Identifier: Apache-2.0
//
// The single rules by which the runs of jobs start and end, and the details of Metronome's API.

#include "job_stories.h"

#define ALWAYS ",'restart':{'policy':'ON_FAILURE'}"

// `run` and `more` are further members, each with a comma in front.
static const char *definition(struct world *w, const char *id, const char *run, const char *more)
{
    return FORMAT(w, "{'id':'%s','run':{'cmd':'work','cpus':0.1%s}%s}", id, run, more);
}

static void create(struct world *w, const char *id, const char *run, const char *more)
{
    expect_answer(w, "POST", "/v1/jobs", definition(w, id, run, more), 201, "");
}

static void replace(struct world *w, const char *id, const char *run, const char *more)
{
    expect_answer(w, "PUT", FORMAT(w, "/v1/jobs/%s", id), definition(w, id, run, more), 200, "");
}

static void stop(struct world *w, const char *run)
{
    expect_answer(w, "POST", FORMAT(w, "%s/actions/stop", run), "", 200, "");
}

static size_t count_misfits(struct world *w)
{
    size_t count = 0;
    const struct json_tree *jobs = world_get(w, "/v1/jobs?embed=activeRuns");
    JSON_TREE_FOREACH (jobs, job) {
        JSON_TREE_FOREACH (json_tree_get(job, "activeRuns"), run)
            count += strstr(json_tree_text(run, "message"), "it needs") != NULL;
    }
    return count;
}

static void test_an_answer_judges_only_so_many_waiting_runs(void **state)
{
    const size_t jobs = 30, runs = 90;
    struct world w;
    open_world(&w, 8, state);
    for (size_t i = 0; i < jobs; i++) {
        const char *id = FORMAT(&w, "j%zu", i);
        create(&w, id, ",'mem':999999", "");
        for (size_t k = 0; k < runs; k++)
            assert_int_equal(world_ask(&w, "POST", FORMAT(&w, "/v1/jobs/%s/runs", id), ""), 201);
    }
    turn(&w, 1);
    world_crash(&w); // the verdicts are not stored
    turn(&w, 1);
    world_get(&w, "/v1/jobs/j0/runs"); // asks for the list of agents
    turn(&w, 3);
    assert_in_range(count_misfits(&w), 1, jobs * runs - 1);
    assert_int_equal(count_misfits(&w), jobs * runs);
    world_close(&w);
}

// ---- the end of a run ----

static void test_a_stopped_run_is_not_retried(void **state)
{
    static const Mesos__V1__TaskState ends[] = {TASK(KILLED), TASK(FAILED), TASK(DROPPED)};
    for (size_t i = 0; i < 2 * ARRAY_COUNT(ends); i++) {
        struct world w;
        open_world(&w, 1, state);
        w.ends_slowly = true;
        w.holds_tasks = i % 2 == 1; // then its task has never run
        create(&w, "j", ALWAYS, "");
        const char *run = start(&w, "j");
        turn(&w, 3);
        stop(&w, run);
        turn(&w, 3);
        expect_at(&w, run, "{'completedAt':null}");
        assert_true(w.tasks[0].is_killed);
        expect_json(&w, w.json, FORMAT(&w, "{'tasks':[{'id':'%s'}]}", w.tasks[0].id));
        end(&w, "j", ends[i / 2]);
        expect_at(&w, run, "{'status':'FAILED','message':'it was stopped by a user'}");
        pass(&w, MINUTE);
        assert_int_equal(w.task_count, 1);
        world_close(&w);
    }
}

static void test_a_run_that_finishes_while_it_is_stopped_has_succeeded(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.ends_slowly = true;
    create(&w, "j", "", "");
    const char *run = start(&w, "j");
    turn(&w, 3);
    stop(&w, run);
    end(&w, "j", TASK(FINISHED));
    expect_at(&w, run, "{'status':'SUCCESS','message':null,'tasks':[{'status':'TASK_FINISHED'}]}");
    world_close(&w);
}

static void test_a_stop_waits_for_the_lease_of_a_lost_agent(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", "");
    const char *run = start(&w, "j");
    turn(&w, 3);
    world_lose_agent(&w, 0);
    stop(&w, run);
    expect_json(&w, w.json, "{'status':'ACTIVE'}");
    pass(&w, 310);
    expect_at(&w, run, "{'status':'FAILED','message':'it was stopped by a user'}");
    world_close(&w);
}

static void test_a_task_that_never_ran_is_no_failure(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.holds_tasks = true;
    create(&w, "j", ",'restart':{'delaySeconds':10}", "");
    const char *run = start(&w, "j");
    turn(&w, 3);
    w.tasks[0].reason = REASON(INVALID_OFFERS);
    end(&w, "j", TASK(DROPPED));
    assert_int_equal(w.task_count, 2);
    end(&w, "j", TASK(DROPPED));
    expect_at(&w, run, "{'status':'STARTING','tasks':[]}");
    pass(&w, 10);
    assert_string_equal(world_variable(task_of(&w, "j"), "CHRONOS_JOB_RUN_ATTEMPT"), "0");
    task_of(&w, "j")->message = "It broke";
    end(&w, "j", TASK(FAILED));
    expect_at(&w, run, "{'status':'FAILED','message':'It broke'}");
    world_close(&w);
}

static void test_a_kill_for_memory_names_what_was_asked(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", ",'mem':32", "");
    const char *run = start(&w, "j");
    turn(&w, 3);
    task_of(&w, "j")->reason = REASON(CONTAINER_LIMITATION_MEMORY);
    task_of(&w, "j")->message = "Memory limit exceeded: Requested: 64MB Maximum Used: 64MB\n\n";
    end(&w, "j", TASK(FAILED));
    expect_at(&w, run, "{'message':'Memory limit exceeded: it asked for 32 MB'}");
    world_close(&w);
}

static void test_a_teardown_is_not_blamed_on_the_agent(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", "");
    const char *run = start(&w, "j");
    turn(&w, 3);
    world_tear_down(&w);
    turn(&w, 3);
    expect_at(&w, run,
              "{'status':'FAILED','message':'The service lost its framework, as by a teardown'}");
    world_close(&w);
}

static void test_retries_are_counted(void **state)
{
    struct world w;
    open_world(&w, 2, state);
    create(&w, "j", ",'restart':{'policy':'ON_FAILURE','retries':2,'delaySeconds':10}", "");
    const char *run = start(&w, "j");
    turn(&w, 3);
    world_end_task(&w, task_of(&w, "j"), TASK(FAILED));
    world_pass(&w, 9);
    expect_at(&w, run, "{'status':'ACTIVE','tasks':[{'status':'TASK_FAILED'}]}");
    pass(&w, 2);
    assert_string_equal(world_variable(task_of(&w, "j"), "CHRONOS_JOB_RUN_ATTEMPT"), "1");
    world_lose_agent(&w, task_of(&w, "j")->agent);
    pass(&w, 310);
    assert_string_equal(world_variable(&w.tasks[2], "CHRONOS_JOB_RUN_ATTEMPT"), "2");
    world_lose_agent(&w, w.tasks[2].agent);
    pass(&w, 310);
    expect_at(&w, run,
              "{'status':'FAILED','message':'its agent was away for too long','tasks':["
              "{'status':'TASK_FAILED'},{'status':'TASK_LOST'},{'status':'TASK_LOST'}]}");
    expect_json(&w, json_tree_get(w.json, "tasks")->last, FORMAT(&w, "{'id':'%s'}", w.tasks[2].id));
    world_close(&w);
}

static void test_deadlines_of_a_run(void **state)
{
    static const char limits[] =
        ",'maxLaunchDelay':20,'restart':{'policy':'ON_FAILURE','activeDeadlineSeconds':100}";
    struct world w;
    open_world(&w, 1, state);
    create(&w, "a", limits, "");
    create(&w, "b", limits, "");
    create(&w, "c", ",'maxLaunchDelay':20" ALWAYS, "");
    const char *a = start(&w, "a"), *b = start(&w, "b"), *c = start(&w, "c");
    turn(&w, 3);
    pass(&w, 50); // they have started in time
    world_use(&w, 0, "cpus:3.7", false);
    w.agents[0].is_offered = false;
    w.wants_offers = false;
    for (size_t i = 0; i < 2; i++) {
        world_end_task(&w, task_of(&w, i == 0 ? "a" : "c"), TASK(FAILED));
        world_use(&w, 0, "cpus:0.1", false);
    }
    pass(&w, 45);
    expect_at(&w, a, "{'status':'ACTIVE'}");
    pass(&w, 10);
    expect_at(&w, a,
              "{'status':'FAILED','message':'it failed, and could not be started again in time'}");
    expect_at(&w, b, "{'status':'ACTIVE'}"); // a task that runs may go on
    expect_at(&w, c, "{'status':'ACTIVE'}");
    task_of(&w, "b")->message = "Late";
    end(&w, "b", TASK(FAILED));
    expect_at(&w, b, "{'status':'FAILED','message':'Late'}");
    world_close(&w);
}

static void test_the_history_is_bounded(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", "");
    const char *runs[53];
    for (size_t i = 0; i < ARRAY_COUNT(runs); i++) {
        runs[i] = start(&w, "j");
        skip_time(&w, 1);
        world_end_task(&w, task_of(&w, "j"), i == 0 ? TASK(FAILED) : TASK(FINISHED));
    }
    turn(&w, 1);
    const struct json_tree *history =
        json_tree_get(world_get(&w, "/v1/jobs/j?embed=history"), "history");
    expect_json(&w, history, "{'successCount':52,'failureCount':1,'failedFinishedRuns':[{}]}");
    const struct json_tree *good = json_tree_get(history, "successfulFinishedRuns");
    assert_int_equal(good->count, 50);
    assert_true(text_ends_with(runs[52], json_tree_text(good->first, "id")));
    expect_answer(&w, "GET", runs[2], "", 404, "");

    replace(&w, "j", ",'restart':{'policy':'ON_FAILURE','delaySeconds':0}", "");
    const char *run = start(&w, "j");
    for (int i = 0; i < 22; i++) {
        skip_time(&w, 1);
        world_end_task(&w, task_of(&w, "j"), i < 21 ? TASK(FAILED) : TASK(FINISHED));
    }
    turn(&w, 1);
    const struct json_tree *tasks = json_tree_get(world_get(&w, run), "tasks");
    assert_int_equal(tasks->count, 20);
    assert_string_equal(json_tree_text(tasks->first, "id"), w.tasks[w.task_count - 20].id);
    assert_string_equal(json_tree_text(tasks->last, "status"), "TASK_FINISHED");
    world_close(&w);
}

static void test_what_a_job_shows(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", ",'description':'d','labels':{'a':'b'}");
    const char *run = start(&w, "j");
    turn(&w, 10);
    expect_at(&w, "/v1/jobs/j?embed=activeRuns&embed=schedules",
              "{'description':'d','labels':{'a':'b'},'history':null,'historySummary':null,"
              "'activeRuns':[{'jobId':'j','status':'ACTIVE','tasks':[{'completedAt':null}]}]}");
    expect_at(&w, "/v1/queue", "[]");
    end(&w, "j", TASK(FINISHED));
    run_once(&w, "j", TASK(FAILED));
    expect_at(
        &w, run,
        "{'createdAt':'2023-11-14T22:13:20.000+0000','completedAt':'2023-11-14T22:13:21.000+0000',"
        "'tasks':[{'startedAt':'2023-11-14T22:13:20.200+0000',"
        "'completedAt':'2023-11-14T22:13:21.000+0000'}]}");
    expect_at(
        &w, "/v1/jobs?embed=historySummary",
        "[{'activeRuns':null,'history':null,'historySummary':{'successCount':1,'failureCount':1,"
        "'lastSuccessAt':'2023-11-14T22:13:21.000+0000','successfulFinishedRuns':null,"
        "'lastFailureAt':'2023-11-14T22:13:21.600+0000'}}]");
    expect_at(&w, "/v1/jobs/j?embed=history",
              "{'history':{'failedFinishedRuns':[{'message':'TASK_FAILED',"
              "'createdAt':'2023-11-14T22:13:21.300+0000','finishedAt':'2023-11-14T22:13:21.600+"
              "0000'}]}}");
    world_close(&w);
}

static void test_the_task_of_a_run(void **state)
{
    static const char *const rows[][2] = {
        {"CHRONOS_JOB_NAME", "a b#1.c"},           {"CHRONOS_JOB_OWNER", "ann"},
        {"CHRONOS_JOB_RUN_TIME", "1700000000000"}, {"CHRONOS_RESOURCE_CPU", "0.1"},
        {"CHRONOS_RESOURCE_MEM", "64.0"},          {"CHRONOS_RESOURCE_DISK", "7.0"},
    };
    struct world w;
    open_world(&w, 1, state);
    create(&w, "a b#1.c", ",'mem':64,'disk':7,'maxCompletionTime':9",
           ",'owner':'ann','labels':{'k':'v'}");
    w.agents[0].is_away = true;
    start(&w, "a b#1.c");
    turn(&w, 3);
    w.agents[0].is_away = false;
    turn(&w, 3);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_string_equal(world_variable(&w.tasks[0], rows[i][0]), rows[i][1]);
    assert_true(text_starts_with(w.tasks[0].id, "a-b-1_c_20231114221320"));
    assert_int_equal(w.tasks[0].info->max_completion_time->nanoseconds, 9 * NS_PER_S);
    assert_string_equal(w.tasks[0].info->labels->labels[0]->value, "v");
    world_close(&w);
}

// ---- changing and removing ----

static void test_a_waiting_run_keeps_its_command(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", "");
    w.agents[0].is_away = true;
    const char *first = strrchr(start(&w, "j"), '/') + 1;
    skip_time(&w, 1);
    expect_answer(&w, "PUT", "/v1/jobs/j", "{'run':{'cmd':'new','cpus':9}}", 200, "new");
    const char *second = strrchr(start(&w, "j"), '/') + 1;
    turn(&w, 1);
    expect_at(&w, "/v1/queue",
              FORMAT(&w, "[{'jobId':'j','runs':[{'runId':'%s'},{'runId':'%s'}]}]", first, second));
    w.agents[0].is_away = false;
    turn(&w, 3);
    assert_string_equal(task_of(&w, "j")->info->command->value, "work");
    expect_at(&w, "/v1/queue", FORMAT(&w, "[{'runs':[{'runId':'%s'}]}]", second));
    world_close(&w);
}

static void test_a_removed_job_waits_for_its_tasks(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.ends_slowly = true;
    create(&w, "j", "", ",'schedules':[{'id':'s','cron':'* * * * *'}]");
    for (int i = 0; i < 3; i++) {
        skip_time(&w, 1);
        start(&w, "j");
    }
    expect_answer(&w, "DELETE", "/v1/jobs/j?stopCurrentJobRuns=true", "", 200, "");
    pass(&w, 2L * MINUTE);
    assert_int_equal(w.task_count, 2);
    assert_true(w.tasks[0].is_killed && w.tasks[1].is_killed);
    end(&w, "j", TASK(KILLED));
    expect_answer(&w, "GET", "/v1/jobs/j", "", 404, "");
    expect_at(&w, "/v1/jobs", "[]");
    expect_answer(&w, "POST", "/v1/jobs/j/runs", "", 404, "");
    expect_answer(&w, "PUT", "/scheduler/job/j", "", 400, "not found");
    expect_answer(&w, "POST", "/v1/jobs", definition(&w, "k", "", ",'dependencies':[{'id':'j'}]"),
                  422, "no job");
    expect_at(&w, "/scheduler/jobs", "[]");
    expect_at(&w, "/scheduler/jobs/summary", "{'jobs':[]}");
    expect_answer(&w, "GET", "/scheduler/graph/dot", "", 200, "digraph G {\n}");
    expect_answer(&w, "POST", "/v1/jobs", definition(&w, "j", "", ""), 409, "exists");
    expect_answer(&w, "POST", "/scheduler/iso8601", "{'name':'j','command':'x'}", 400,
                  "was removed");
    end(&w, "j", TASK(KILLED));
    create(&w, "j", "", "");
    turn(&w, 1);
    expect_at(&w, "/v1/jobs/j?embed=history",
              "{'history':{'failureCount':0,'failedFinishedRuns':[]}}");
    world_close(&w);
}

static void test_a_removal_is_stored_before_any_run_has_ended(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    w.ends_slowly = true;
    create(&w, "az-09_AZ", "", "");
    const char *run = start(&w, "az-09_AZ");
    turn(&w, 3);
    assert_true(text_starts_with(w.tasks[0].id, "az-09_AZ_"));
    stop(&w, run);
    turn(&w, 1);
    expect_answer(&w, "DELETE", "/v1/jobs/az-09_AZ?stopCurrentJobRuns=true", "", 200, "");
    turn(&w, 1);
    expect_at(&w, "/v1/jobs", "[]");
    end(&w, "az-09_AZ", TASK(KILLED));
    MAP_FOREACH (&w.stored, entry)
        assert_null(strstr(entry->key, "az-09"));
    world_close(&w);
}

static void test_the_role_of_a_group_is_not_that_of_a_job(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    assert_int_equal(post(&w, "/v2/groups", "{'id':'/dev','enforceRole':true}"), 201);
    create(&w, "dev.report", "", "");
    start(&w, "dev.report");
    turn(&w, 3);
    assert_int_equal(w.role_count, 1);
    assert_int_equal(world_count(&w, NULL), 1);
    world_close(&w);
}

static void test_high_priority_goes_first(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "a", ",'mem':4000", "");
    create(&w, "b", ",'mem':4000", ",'highPriority':true");
    start(&w, "a");
    start(&w, "b");
    turn(&w, 3);
    task_of(&w, "b");
    world_close(&w);
}

// ---- schedules ----

static void set_schedule(struct world *w, const char *members)
{
    expect_answer(w, "PUT", "/v1/jobs/j/schedules/s", FORMAT(w, "{%s}", members), 200, "");
}

static void expect_next(struct world *w, const char *time)
{
    expect_at(w, "/v1/jobs/j/schedules",
              FORMAT(w, "[{'id':'s','nextRunAt':'%s:00.000+0000'}]", time));
}

static void test_a_changed_schedule_counts_at_once(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", "");
    expect_answer(&w, "POST", "/v1/jobs/j/schedules", "{'id':'s','cron':'0 9 * * *'}", 201,
                  "nextRunAt");
    expect_answer(&w, "POST", "/v1/jobs/j/schedules", "{'id':'t','cron':'0 8 * * *'}", 409, "");
    expect_next(&w, "2023-11-15T09:00");
    set_schedule(&w, "'cron':'0 9 * * *','timezone':'Europe/Berlin'");
    expect_next(&w, "2023-11-15T08:00");
    set_schedule(&w, "'cron':'0 7 * * *','timezone':'Europe/Berlin'");
    turn(&w, 1);
    replace(&w, "j", "", ",'schedules':[{'id':'t','cron':'wrong'}]"); // that is left out
    expect_next(&w, "2023-11-15T06:00");
    expect_answer(&w, "PUT", "/v0/scheduled-jobs/j",
                  definition(&w, "j", "", ",'schedules':[{'id':'s','cron':'0 5 * * *'}]"), 200, "");
    expect_next(&w, "2023-11-15T05:00");
    expect_answer(&w, "PUT", "/v1/scheduled-jobs/j", definition(&w, "j", "", ""), 200, "");
    expect_at(&w, "/v1/jobs/j/schedules", "[]");
    pass(&w, DAY);
    assert_int_equal(w.task_count, 0);
    world_close(&w);
}

static void test_a_paused_schedule_makes_up_for_nothing(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", ",'schedules':[{'id':'s','cron':'15 * * * *','enabled':false}]");
    pass(&w, 3L * MINUTE);
    expect_next(&w, "2023-11-14T23:15");
    set_schedule(&w, "'cron':'15 * * * *'");
    pass(&w, MINUTE);
    assert_int_equal(w.task_count, 0);
    w.now.wall += HOUR * NS_PER_S; // it is due, and the job is changed before the timer has fired
    replace(&w, "j", "", "");
    turn(&w, 3);
    assert_int_equal(w.task_count, 1);
    world_close(&w);
}

static void test_a_repetition_counts_only_its_own_starts(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", ",'schedules':[{'id':'s','cron':'R3//PT1H','concurrencyPolicy':'FORBID'}]");
    expect_json(&w, w.json, "{'schedules':[{'cron':'R3/2023-11-14T22:13:20.000Z/PT1H'}]}");
    pass(&w, 1);
    pass(&w, HOUR); // this one is skipped
    assert_int_equal(w.task_count, 1);
    end(&w, "j", TASK(FINISHED));
    run_once(&w, "j", TASK(FINISHED));
    replace(&w, "j", "", ",'description':'other'");
    pass(&w, HOUR + 20L * MINUTE); // this one is too late
    assert_int_equal(w.task_count, 2);
    for (int i = 0; i < 2; i++) {
        pass(&w, i == 0 ? 41L * MINUTE : HOUR);
        end(&w, "j", TASK(FINISHED));
    }
    pass(&w, HOUR);
    assert_int_equal(w.task_count, 4);
    expect_at(&w, "/v1/jobs/j/schedules/s", "{'nextRunAt':null}");
    set_schedule(&w, "'cron':'R0/2020-01-01T00:00:00Z/PT1H'");
    turn(&w, 3);
    set_schedule(&w, "'cron':'R1/2024-01-01T00:00:00Z/PT1H'");
    pass(&w, HOUR);
    expect_next(&w, "2024-01-01T00:00");
    assert_int_equal(w.task_count, 4);
    world_close(&w);
}

static void test_the_earlier_deadline_counts(void **state)
{
    static const int rows[][2] = {{100, 1000}, {1000, 100}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 0, state);
        create(&w, "j", FORMAT(&w, ",'maxLaunchDelay':%d", rows[i][0]),
               FORMAT(&w, ",'schedules':[{'id':'s','cron':'R1//P1D','startingDeadlineSeconds':%d}]",
                      rows[i][1]));
        pass(&w, 95);
        assert_int_equal(count_active(&w, "j"), 1);
        pass(&w, 10);
        expect_at(
            &w, "/v1/jobs/j?embed=history",
            "{'history':{'failedFinishedRuns':[{'message':'it could not be started in time'}]}}");
        world_close(&w);
    }
}

static void test_a_deadline_follows_the_clock(void **state)
{
    struct world w;
    open_world(&w, 0, state);
    create(&w, "j", ",'maxLaunchDelay':100", "");
    start(&w, "j");
    turn(&w, 1);
    w.now.wall -= 50 * NS_PER_S;
    pass(&w, 120);
    assert_int_equal(count_active(&w, "j"), 1);
    pass(&w, 40);
    assert_int_equal(count_active(&w, "j"), 0);
    world_close(&w);
}

static void test_a_clock_that_is_set_back(void **state)
{
    static const struct {
        const char *cron;
        int64_t back;
        const char *next;
    } rows[] = {
        {"14 22 * * *", 2L * HOUR, "2023-11-15T22:14"},
        {"14 22 * * *", 4L * HOUR, "2023-11-14T22:14"},
        {"14 * * * *", 2L * HOUR, "2023-11-14T21:14"},
        {"R/2023-11-01T00:14:00Z/PT1H", 2L * HOUR, "2023-11-14T21:14"},
        {"R/2023-11-01T00:14:00Z/PT2H", 2L * HOUR, "2023-11-15T00:14"},
        {"R/2023-11-01T22:14:00Z/P1D", 2L * HOUR, "2023-11-15T22:14"},
        {"R/2023-10-14T22:14:00Z/P1M", 2L * HOUR, "2023-12-14T22:14"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_world(&w, 1, state);
        create(&w, "j", "", FORMAT(&w, ",'schedules':[{'id':'s','cron':'%s'}]", rows[i].cron));
        pass(&w, MINUTE);
        w.now.wall -= rows[i].back * NS_PER_S;
        pass(&w, 5L * MINUTE);
        expect_next(&w, rows[i].next);
        world_close(&w);
    }
}

// A later start of the service lacks the zone's file.
static void test_a_job_does_not_run_in_an_unknown_zone(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", ",'schedules':[{'id':'s','cron':'* * * * *','timezone':'Europe/Berlin'}]");
    world_store(&w);
    memcpy(strstr(map_get(&w.stored, "job/j"), "Berlin"), "Nobody", strlen("Nobody"));
    world_crash(&w);
    pass(&w, 2L * MINUTE);
    assert_int_equal(w.task_count, 0);
    world_close(&w);
}

// ---- jobs that follow others ----

static void test_which_ends_start_a_follower(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "a", "", ",'softError':true");
    create(&w, "b", "", ",'dependencies':[{'id':'a'}],'concurrent':true");
    create(&w, "c", "", ",'dependencies':[{'id':'a'}],'disabled':true");
    create(&w, "d", "", "");
    run_once(&w, "a", TASK(FAILED));
    assert_int_equal(count_active(&w, "b"), 1);
    skip_time(&w, 1);
    stop(&w, start(&w, "a"));
    assert_int_equal(count_active(&w, "b"), 1);
    skip_time(&w, 1);
    run_once(&w, "a", TASK(FINISHED));
    assert_int_equal(count_active(&w, "b"), 2);
    assert_int_equal(count_active(&w, "c") + count_active(&w, "d"), 0);
    world_close(&w);
}

static void test_a_busy_follower_starts_again_when_it_has_ended(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "a", "", "");
    create(&w, "b", "", ",'dependencies':[{'id':'a'}]");
    for (int i = 0; i < 3; i++) {
        skip_time(&w, 1);
        run_once(&w, "a", TASK(FINISHED));
        assert_int_equal(count_active(&w, "b"), 1);
    }
    end(&w, "b", TASK(FAILED));
    assert_int_equal(count_active(&w, "b"), 1);
    end(&w, "b", TASK(FINISHED));
    assert_int_equal(count_active(&w, "b"), 0);
    // One that is removed meanwhile does not.
    for (int i = 0; i < 2; i++) {
        skip_time(&w, 1);
        run_once(&w, "a", TASK(FINISHED));
    }
    expect_answer(&w, "DELETE", "/v1/jobs/b?stopCurrentJobRuns=true", "", 200, "");
    turn(&w, 5);
    assert_int_equal(world_count(&w, NULL), 0);
    world_close(&w);
}

static void test_only_the_present_parents_count(void **state)
{
    struct world w;
    open_world(&w, 1, state);
    create(&w, "a", "", "");
    create(&w, "b", "", "");
    create(&w, "c", "", "");
    create(&w, "d", "", ",'dependencies':[{'id':'a'},{'id':'b'},{'id':'c'}]");
    run_once(&w, "a", TASK(FINISHED));
    run_once(&w, "b", TASK(FINISHED));
    replace(&w, "d", "", ",'dependencies':[{'id':'b'},{'id':'c'}]");
    skip_time(&w, 1);
    run_once(&w, "b", TASK(FINISHED));
    assert_int_equal(count_active(&w, "d"), 0);
    replace(&w, "d", "", ",'dependencies':[{'id':'c'},{'id':'b'}]");
    run_once(&w, "c", TASK(FINISHED));
    assert_int_equal(count_active(&w, "d"), 1);
    world_close(&w);
}

// ---- what is refused ----

static void test_bad_definitions(void **state)
{
    static const char *const rows[][3] = {
        {".a", "", "/id"},
        {"a.", "", "/id"},
        {"a ", "", "/id"},
        {"a .b", "", "/id"},
        {"a$", "", "/id"},
        {"a{", "", "/id"},
        {"a[", "", "/id"},
        {"a:", "", "/id"},
        {"j", ",'dependencies':[{'id':'old'},{'id':'old'}]", "twice"},
        {"j", ",'dependencies':[{'id':'old'}],'schedules':[{'id':'s','cron':'* * * * *'}]",
         "of its own"},
        {"j", ",'schedules':[{'id':'s','cron':'* * * * *'},{'id':'t','cron':'* * * * *'}]",
         "one schedule"},
        {"j", ",'schedules':[{'id':'s','cron':'R/x/PT1H'}]", "no time"},
    };
    struct world w;
    open_world(&w, 1, state);
    create(&w, "old", "", "");
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        expect_answer(&w, "POST", "/v1/jobs", definition(&w, rows[i][0], "", rows[i][1]), 422,
                      rows[i][2]);
    expect_answer(&w, "POST", "/v1/jobs", definition(&w, repeat(&w, "a", 151, ""), "", ""), 422,
                  "150");
    create(&w, repeat(&w, "a", 150, ""), "", "");
    expect_answer(&w, "POST", "/v1/jobs/old/schedules", "{", 400, "JSON");
    expect_answer(&w, "POST", "/v1/jobs/old/schedules", "{'id':'s','cron':'0 9 * * *','zone':'x'}",
                  201, "is ignored");
    expect_answer(&w, "PUT", "/v1/jobs/old", "{'run':{'cmd':5}}", 422, "/run/cmd");
    create(&w, "k", ",'restart':{'tries':1}", "");
    assert_non_null(strstr(w.answer.body.data, "is ignored"));
    create(&w, "Az-09_#", "", ",'dependencies':[{'id':'old'}]");
    expect_answer(&w, "POST", "/v1/jobs/Az-09_#/schedules", "{'id':'s','cron':'* * * * *'}", 422,
                  "of its own");
    world_close(&w);
}

static void test_wrong_paths_and_methods_change_nothing(void **state)
{
    static const struct {
        const char *method, *path;
        int status;
    } rows[] = {
        {"POST", "/v1/jobs/j", 405},
        {"DELETE", "/v1/jobs/j/runs", 405},
        {"GET", "/v1/jobs/j/runs/x", 404},
        {"GET", "/v1/jobs/j/other", 404},
        {"DELETE", "/v1/jobs/j/schedules", 405},
        {"DELETE", "/v1/jobs/j/schedules/t", 404},
        {"DELETE", "/v1/jobs/j/schedules/s/more", 404},
        {"POST", "/v1/jobs/j/schedules/s", 405},
        {"POST", "/v1/scheduled-jobs/j/runs", 404},
        {"DELETE", "/v1/jobs/j?stopCurrentJobRuns=false", 409},
        {"GET", "/v1/jobs/j?embed=hist", 400},
        {"GET", "/v1/jobs/j?embed=mystery", 400},
        {"GET", "/v1/jobs/j/runs/1/2/3/4/5/6/7/8", 404},
        {"DELETE", "/scheduler/task/kill/nobody", 400},
        {"POST", "/scheduler/iso8601", 400},
        {"POST", "/v1/queue", 405},
        {"GET", "/scheduler/task/kill/j", 405},
        {"GET", "/scheduler/job/success/j", 405},
        {"POST", "/scheduler/job/j", 405},
        {"DELETE", "/scheduler/job/j/more", 404},
        {"GET", "/scheduler/iso8601", 405},
        {"DELETE", "/scheduler/jobs", 405},
    };
    struct world w;
    open_world(&w, 1, state);
    create(&w, "j", "", ",'schedules':[{'id':'s','cron':'0 9 * * *'}]");
    const char *run = start(&w, "j");
    turn(&w, 3);
    const char *before = show_jobs(&w);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        expect_answer(&w, rows[i].method, rows[i].path, "", rows[i].status, "");
    expect_answer(&w, "GET", FORMAT(&w, "%s/actions/stop", run), "", 405, "");
    expect_answer(&w, "POST", run, "", 405, "");
    static const char *const tails[] = {"actions", "actions/start", "other/stop",
                                        "actions/stop/now"};
    for (size_t i = 0; i < ARRAY_COUNT(tails); i++)
        expect_answer(&w, "POST", FORMAT(&w, "%s/%s", run, tails[i]), "", 404, "");
    turn(&w, 3);
    assert_string_equal(show_jobs(&w), before);
    world_close(&w);
}

static void test_damaged_records_are_refused(void **state)
{
    static const struct marathon_item items[] = {{"job/j", "{}", 2}, {"run/j/1", "{", 1}};
    struct world w;
    open_world(&w, 0, state);
    for (size_t i = 0; i < ARRAY_COUNT(items); i++) {
        struct error err;
        struct marathon *core = marathon_new(&w.options, &(struct marathon_effects){0}, NULL);
        assert_true(marathon_recover(core, &items[i], 1, w.now, &err) < 0);
        assert_non_null(strstr(err.text, items[i].key));
        marathon_free(core);
    }
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_a_stopped_run_is_not_retried),
        TWICE(test_a_run_that_finishes_while_it_is_stopped_has_succeeded),
        TWICE(test_a_stop_waits_for_the_lease_of_a_lost_agent),
        cmocka_unit_test(test_a_task_that_never_ran_is_no_failure),
        TWICE(test_a_kill_for_memory_names_what_was_asked),
        TWICE(test_a_teardown_is_not_blamed_on_the_agent),
        TWICE(test_retries_are_counted),
        TWICE(test_deadlines_of_a_run),
        TWICE(test_the_history_is_bounded),
        TWICE(test_what_a_job_shows),
        TWICE(test_the_task_of_a_run),
        TWICE(test_a_waiting_run_keeps_its_command),
        TWICE(test_a_removed_job_waits_for_its_tasks),
        TWICE(test_a_removal_is_stored_before_any_run_has_ended),
        TWICE(test_the_role_of_a_group_is_not_that_of_a_job),
        TWICE(test_high_priority_goes_first),
        TWICE(test_a_changed_schedule_counts_at_once),
        TWICE(test_a_paused_schedule_makes_up_for_nothing),
        TWICE(test_a_repetition_counts_only_its_own_starts),
        TWICE(test_the_earlier_deadline_counts),
        TWICE(test_a_deadline_follows_the_clock),
        TWICE(test_a_clock_that_is_set_back),
        cmocka_unit_test(test_a_job_does_not_run_in_an_unknown_zone),
        TWICE(test_which_ends_start_a_follower),
        TWICE(test_a_busy_follower_starts_again_when_it_has_ended),
        TWICE(test_only_the_present_parents_count),
        cmocka_unit_test(test_an_answer_judges_only_so_many_waiting_runs),
        cmocka_unit_test(test_bad_definitions),
        cmocka_unit_test(test_wrong_paths_and_methods_change_nothing),
        cmocka_unit_test(test_damaged_records_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
