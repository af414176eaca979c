// SPDX-License-Identifier: Apache-2.0
//
// The troubles of defined jobs: each is named, and its remedy ends it.

#include "trouble_stories.h"

static void put_job(struct world *w, const char *method, const char *run)
{
    world_ask(w, method, strcmp(method, "PUT") == 0 ? "/v1/scheduled-jobs/j" : "/v1/scheduled-jobs",
              requote(w, FORMAT(w,
                                "{'id':'j','run':{%s},'schedules':[{'id':'s','cron':'0 * * * *',"
                                "'startingDeadlineSeconds':60,'concurrencyPolicy':'FORBID'}]}",
                                run)));
    assert_in_range(w->answer.status, 200, 201);
}

static void run_job(struct world *w)
{
    expect_answer(w, "POST", "/v1/jobs/j/runs", "", 201, "");
    play(w, 3);
}

static void skip_to_hour(struct world *w)
{
    skip_time(w, 3600 - w->now.wall / NS_PER_S % 3600);
}

static void a_job_that_keeps_failing_is_named_until_it_succeeds(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_job(&w, "POST", "'cmd':'crash'");
    run_job(&w);
    run_job(&w);
    NAMES(&w, "");
    run_job(&w);
    restart(&w);
    SAYS(&w, "text", "The job j has failed 3 times in a row.");
    put_job(&w, "PUT", "'cmd':'serve'");
    run_job(&w);
    exit_task(&w, &w.tasks[w.task_count - 1], 0);
    play(&w, 1);
    NAMES(&w, "");
    finish(&w);
}

static void a_job_that_is_stopped_or_has_no_schedule_is_no_trouble(void **state)
{
    struct world w;
    begin(&w, 1, state);
    must_be_quiet = true;
    put_job(&w, "POST", "'cmd':'serve'");
    expect_answer(&w, "POST", "/v1/jobs", "{'id':'k','run':{'cmd':'crash'}}", 201, "");
    for (int i = 0; i < 4; i++) {
        run_job(&w);
        expect_answer(&w, "DELETE", "/scheduler/task/kill/j", "", 204, "");
        expect_answer(&w, "POST", "/v1/jobs/k/runs", "", 201, "");
        play(&w, 3);
    }
    finish(&w);
}

static void a_missed_start_is_named_until_the_job_runs(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_job(&w, "POST", "'cmd':'serve'");
    skip_time(&w, 3600); // the service was away
    NAMES(&w, "job_missed j");
    restart(&w);
    NAMES(&w, "job_missed j");
    run_job(&w);
    NAMES(&w, "");
    finish(&w);
}

static void a_job_without_room_is_named_until_it_runs(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_job(&w, "POST", "'cmd':'serve','cpus':64");
    skip_to_hour(&w);
    play(&w, 10);
    assert_int_equal(inspection_figures(inspection)->job_runs_waiting, 1);
    play(&w, 60);
    NAMES(&w, "job_no_room j");
    put_job(&w, "PUT", "'cmd':'serve','cpus':1");
    run_job(&w);
    NAMES(&w, "");
    finish(&w);
}

static void a_job_that_waits_for_a_limit_is_named_and_starts_once(void **state)
{
    struct world w;
    begin(&w, 1, state);
    as(&w, NULL, "PUT", "/v1/queue/users/ann", "{'maxCpus':0.05}", 200, "");
    expect_answer(&w, "POST", "/v1/scheduled-jobs",
                  "{'id':'j','run':{'cmd':'serve','cpus':0.1,'user':'ann'},'schedules':[{'id':'s',"
                  "'cron':'* * * * *','startingDeadlineSeconds':200}]}",
                  201, "");
    play(&w, 400); // longer than the first run's own deadline
    NAMES(&w, "job_over_limit j");
    assert_int_equal(world_get(&w, "/v1/jobs/j/runs")->count, 1);
    play(&w, 61 - w.now.wall / NS_PER_S % 60);
    as(&w, NULL, "PUT", "/v1/queue/users/ann", "{'maxCpus':4}", 200, "");
    play(&w, 10);
    assert_int_equal(world_count(&w, NULL), 1);
    NAMES(&w, "");
    finish(&w);
}

static void a_start_that_a_limit_has_prevented_is_named_so(void **state)
{
    struct world w;
    begin(&w, 1, state);
    as(&w, NULL, "PUT", "/v1/queue/users/ann", "{'maxCpus':0.05}", 200, "");
    put_job(&w, "POST", "'cmd':'serve','cpus':0.1,'user':'ann'");
    skip_to_hour(&w);
    play(&w, 70);
    restart(&w);
    NAMES(&w, "job_over_limit j");
    as(&w, NULL, "PUT", "/v1/queue/users/ann", "{'maxCpus':4}", 200, "");
    run_job(&w);
    NAMES(&w, "");
    finish(&w);
}

static void a_job_that_fits_no_agent_is_named_at_once(void **state)
{
    struct world w;
    begin(&w, 1, state);
    expect_answer(&w, "POST", "/v1/jobs", "{'id':'busy','run':{'cmd':'serve','cpus':1}}", 201, "");
    for (int i = 0; i < 20; i++) // most of them only wait for their turn
        expect_answer(&w, "POST", "/v1/jobs/busy/runs", "", 201, "");
    expect_answer(&w, "POST", "/v1/jobs", "{'id':'k','run':{'cmd':'serve','cpus':64}}", 201, "");
    expect_answer(&w, "POST", "/v1/jobs/k/runs", "", 201, "");
    play(&w, 20);
    assert_true(inspection_figures(inspection)->job_runs_waiting > 1);
    NAMES(&w, "job_never_fits k");
    SAYS(&w, "command", "mesos job info job:k");
    assert_non_null(strstr(json_tree_text(json_tree_get(list(&w), "troubles")->first, "text"),
                           "it needs 64 CPUs"));
    expect_answer(&w, "DELETE", "/scheduler/task/kill/k", "", 204, "");
    put_job(&w, "POST", "'cmd':'serve','cpus':64"); // with a schedule
    run_job(&w);
    play(&w, 20);
    NAMES(&w, "job_never_fits j");
    finish(&w);
}

static void an_agent_of_unknown_size_may_fit_a_job(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_job(&w, "POST",
            "'cmd':'serve','cpus':0.1,'placement':{'constraints':"
            "[{'attribute':'hostname','operator':'EQ','value':'a1'}]}");
    run_job(&w);
    play(&w, 20);
    NAMES(&w, "job_never_fits j");
    const char *text =
        requote(&w, "{'slaves':[],'recovered_slaves':[{'id':'a1','hostname':'a1'}]}");
    struct node_list *nodes = node_list_new();
    assert_int_equal(node_list_read(nodes, text, strlen(text), NULL), 0);
    marathon_take_nodes(w.core, nodes, w.now);
    assert_null(strstr(sum_up(&w, list(&w)), "job_never_fits"));
    finish(&w);
}

static bool lists(struct world *w, const char *names)
{
    return strstr(sum_up(w, list(w)), names) != NULL;
}

static void no_member_takes_all_deployments_or_the_whole_list(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.options.owner_limits = "none"; // or an owner takes only half of what the others leave
    world_crash(&w);
    inspection = inspection_new(w.core);
    must_be_quiet = false;
    add_large_apps(&w, "bob", 0, 50, 201, "");
    add_large_apps(&w, "bob", 50, 51, 403, "50 deployments of your apps");
    play(&w, 35);
    assert_false(lists(&w, "deployments_"));
    add_large_apps(&w, "ann", 0, 40, 201, "");
    add_large_apps(&w, "ann", 40, 41, 403, "kept for admins");
    play(&w, 35);
    assert_true(lists(&w, "deployments_nearly_full"));
    add_large_apps(&w, "zoe", 0, 10, 201, "");
    add_large_apps(&w, "zoe", 10, 11, 403, "the most that may");
    play(&w, 35);
    assert_true(lists(&w, "deployments_full"));
    assert_true(lists(&w, "app_down_no_room /zoe"));
    assert_int_equal(json_tree_get(list(&w), "troubles")->count, TROUBLES_LISTED_MAX + 1);
    const struct marathon_request ann = {.rights = MARATHON_MEMBER, .user = "ann"};
    assert_non_null(strstr(sum_up(&w, list_for(&w, &ann)), "deployments_full"));
    as(&w, "bob", "DELETE", "/v2/apps/bob0?force=true", "", 200, "");
    play(&w, 2);
    assert_false(lists(&w, "deployments_full"));
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

static void a_run_that_keeps_its_job_from_starting_is_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_job(&w, "POST", "'cmd':'serve'");
    run_job(&w);
    skip_to_hour(&w);
    NAMES(&w, "");
    skip_to_hour(&w);
    NAMES(&w, "job_overruns j");
    expect_answer(&w, "DELETE", "/scheduler/task/kill/j", "", 204, "");
    play(&w, 2);
    NAMES(&w, "");
    finish(&w);
}

static void put_scheduled(struct world *w, const char *run, const char *schedule)
{
    expect_answer(w, "POST", "/v1/scheduled-jobs",
                  FORMAT(w, "{'id':'j','run':{%s},'schedules':[{'id':'s',%s}]}", run, schedule),
                  201, "");
}

static void a_job_that_is_tried_again_for_ever_is_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_scheduled(&w, "'cmd':'crash','restart':{'policy':'ON_FAILURE'}", "'cron':'0 0 29 2 *'");
    run_job(&w);
    play(&w, 30);
    NAMES(&w, "");
    skip_time(&w, 600);
    NAMES(&w, "job_failing j");
    expect_answer(&w, "DELETE", "/scheduler/task/kill/j", "", 204, "");
    play(&w, 2);
    NAMES(&w, "");
    finish(&w);
}

static void runs_that_pile_up_are_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_scheduled(&w, "'cmd':'serve','cpus':0.1", "'cron':'0 * * * *'");
    for (int hour = 0; hour < 3; hour++) {
        NAMES(&w, "");
        skip_to_hour(&w);
        play(&w, 2);
    }
    NAMES(&w, "job_piles_up j");
    expect_answer(&w, "DELETE", "/scheduler/task/kill/j", "", 204, "");
    play(&w, 2);
    NAMES(&w, "");
    finish(&w);
}

static void the_missed_last_start_of_a_repetition_is_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    expect_answer(&w, "POST", "/scheduler/iso8601",
                  "{'name':'j','command':'x','cpus':64,'schedule':'R1//PT1H'}", 204, "");
    play(&w, 2);
    skip_time(&w, 2 * 86400);
    NAMES(&w, "job_no_room j");
    finish(&w);
}

// As if a leader with other flags, or other files, had stored the job.
static void change_stored(struct world *w, const char *from, const char *to)
{
    world_turn(w, 1);
    MAP_FOREACH (&w->stored, entry) {
        char *at = strstr(entry->value, from);
        if (at != NULL)
            memcpy(at, to, strlen(from));
    }
    restart(w);
}

static void a_job_that_a_new_leader_cannot_start_is_named(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_scheduled(&w, "'cmd':'serve'", "'cron':'0 * * * *','timezone':'UTC'");
    NAMES(&w, "");
    change_stored(&w, "\"UTC\"", "\"Oz!\"");
    NAMES(&w, "job_no_zone j");
    change_stored(&w, "\"Oz!\"", "\"UTC\"");
    change_stored(&w, "\"gpus\":0", "\"gpus\":1");
    NAMES(&w, "job_invalid j");
    put_job(&w, "PUT", "'cmd':'serve'");
    NAMES(&w, "");
    finish(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_job_that_keeps_failing_is_named_until_it_succeeds),
        cmocka_unit_test(a_job_that_is_stopped_or_has_no_schedule_is_no_trouble),
        cmocka_unit_test(a_missed_start_is_named_until_the_job_runs),
        cmocka_unit_test(a_job_without_room_is_named_until_it_runs),
        cmocka_unit_test(a_job_that_waits_for_a_limit_is_named_and_starts_once),
        cmocka_unit_test(a_start_that_a_limit_has_prevented_is_named_so),
        cmocka_unit_test(a_job_that_fits_no_agent_is_named_at_once),
        cmocka_unit_test(an_agent_of_unknown_size_may_fit_a_job),
        cmocka_unit_test(no_member_takes_all_deployments_or_the_whole_list),
        cmocka_unit_test(a_run_that_keeps_its_job_from_starting_is_named),
        cmocka_unit_test(a_job_that_is_tried_again_for_ever_is_named),
        cmocka_unit_test(runs_that_pile_up_are_named),
        cmocka_unit_test(the_missed_last_start_of_a_repetition_is_named),
        cmocka_unit_test(a_job_that_a_new_leader_cannot_start_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
