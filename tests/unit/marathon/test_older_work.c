// SPDX-License-Identifier: Apache-2.0
//
// An older copy of the state repeats no run or job, and gives no number twice.

#include "auth/roster.h"
#include "marathon/inspection.h"
#include "older_stories.h"

#define RETRIED "{'cmd':'x','cpus':0.1,'mem':32,'disk':0,'restart':{'policy':'ON_FAILURE'}}"

// ---- steps of a story ----

static void finish_newest(struct story *s)
{
    world_end_task(&s->w, &s->w.tasks[s->w.task_count - 1], TASK(FINISHED));
    story_pass(s, 2);
}

// A letter for each element of run 1: Completed, Running, Pending, or Held.
static const char *show_elements(struct story *s)
{
    AUTO_BUF struct buf letters = BUF_INIT;
    const struct json_tree *run =
        json_tree_get(world_get(&s->w, "/v1/runs?embed=elements"), "runs")->first;
    JSON_TREE_FOREACH (json_tree_get(run, "elements"), one)
        buf_putc(&letters, strcmp(json_tree_text(one, "reason"), "Held") == 0
                               ? 'H'
                               : json_tree_text(one, "state")[0]);
    return arena_strdup(s->w.arena, letters.data);
}

static int64_t submit(struct story *s)
{
    ask(s, "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':0.1}}", 201);
    return json_tree_integer(s->w.json, "number");
}

// ---- runs ----

static void test_a_listed_end_has_its_own_time(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    submit(&s);
    story_pass(&s, 10);
    story_save(&s);
    finish_newest(&s);
    story_pass(&s, 60);
    s.length_s = 10;
    story_restore(&s);
    assert_string_equal(show_elements(&s), "C");
    const struct json_tree *run = world_get(w, "/v1/runs/1");
    assert_in_range(json_tree_integer(run, "ended") - json_tree_integer(run, "started"), 9000,
                    11000);
    story_end(&s);
}

static void test_finished_elements_do_not_run_again(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", ARRAY, 201);
    story_save(&s);
    finish_newest(&s);
    finish_newest(&s);
    story_restore(&s);
    assert_string_equal(show_elements(&s), "CCRH");
    finish_newest(&s);
    story_restart(&s);
    story_pass(&s, 30);
    assert_string_equal(show_elements(&s), "CCCH");
    assert_int_equal(w->task_count, 3);
    assert_int_equal(count_killed(w), 0);
    ask(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    world_store(w);
    story_restart(&s); // the master's list is no reason to hold it again
    story_pass(&s, 3);
    assert_string_equal(show_elements(&s), "CCCR");
    story_end(&s);
}

static void test_what_the_master_has_forgotten_is_held(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/runs",
           "{'array':'0-1','maxRunning':1,'run':{'cmd':'x','cpus':0.1,'restart':{'policy':'ON_"
           "FAILURE'}}}",
           201);
    story_save(&s);
    finish_newest(&s);
    finish_newest(&s);
    s.forgotten = 2;
    story_restore(&s);
    story_pass(&s, 60);
    assert_string_equal(show_elements(&s), "HH");
    assert_int_equal(w->task_count, 2);
    story_end(&s);
}

static void test_no_number_is_given_twice(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    submit(&s);
    story_pass(&s, 2);
    story_save(&s);
    int64_t last = submit(&s);
    for (int round = 0; round < 2; round++) {
        story_pass(&s, 2);
        story_restore(&s);
        int64_t next = submit(&s);
        assert_true(next > last);
        last = next;
    }
    story_pass(&s, 1200);
    assert_int_equal(world_count(w, NULL), 4);
    story_end(&s);
}

static void test_a_restart_is_no_restore(void **state)
{
    struct story s;
    begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", ARRAY, 201);
    finish_newest(&s);
    story_restart(&s);
    story_pass(&s, 3);
    assert_string_equal(show_elements(&s), "CRPP");
    assert_int_equal(submit(&s), 5);
    story_end(&s);
}

static struct world_task *fail_newest(struct story *s)
{
    size_t count = s->w.task_count;
    world_end_task(&s->w, &s->w.tasks[count - 1], TASK(FAILED));
    story_pass(s, 20);
    assert_int_equal(s->w.task_count, count + 1);
    return &s->w.tasks[count];
}

static void test_a_retry_since_the_backup_goes_on(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", "{'run':" RETRIED "}", 201);
    story_save(&s);
    fail_newest(&s);
    story_restore(&s);
    assert_string_equal(show_elements(&s), "R");
    story_restart(&s);
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    finish_newest(&s);
    assert_string_equal(show_elements(&s), "C");
    assert_int_equal(w->task_count, 2);
    assert_int_equal(count_killed(w), 0);
    story_end(&s);
}

static void test_a_requeued_element_has_not_ended(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':0.1}}", 201);
    finish_newest(&s);
    story_save(&s);
    change(&s, "POST", "/v1/runs/1/actions/requeue", NULL, 200);
    story_restore(&s);
    assert_string_equal(show_elements(&s), "R");
    change(&s, "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':0.1},'after':[{'run':1}]}", 201);
    assert_int_equal(w->task_count, 2);
    change(&s, "POST", "/v1/runs/1/actions/requeue", NULL, 200);
    assert_true(w->tasks[1].is_killed);
    assert_non_null(strstr(w->tasks[2].id, "._app.3"));
    story_end(&s);
}

static void test_a_requeued_element_that_has_failed_is_held(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':0.1}}", 201);
    finish_newest(&s);
    story_save(&s);
    change(&s, "POST", "/v1/runs/1/actions/requeue", NULL, 200);
    world_end_task(w, &w->tasks[1], TASK(FAILED));
    story_pass(&s, 2);
    story_restore(&s);
    assert_string_equal(show_elements(&s), "H");
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    assert_non_null(strstr(w->tasks[2].id, "._app.3"));
    story_end(&s);
}

static void test_nothing_starts_over_unlisted_ranks(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 2);
    change(&s, "POST", "/v1/runs", "{'nodes':2,'run':{'cmd':'x','cpus':0.1}}", 201);
    world_end_task(w, &w->tasks[0], TASK(FINISHED));
    finish_newest(&s);
    story_save(&s);
    change(&s, "POST", "/v1/runs/1/actions/requeue", NULL, 200);
    finish_newest(&s);
    story_restore(&s);
    assert_string_equal(show_elements(&s), "H");
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 409);
    assert_non_null(strstr(w->answer.body.data, w->tasks[2].id));
    story_pass(&s, 30);
    assert_int_equal(count_killed(w), 0);
    change(&s, "POST", "/v2/tasks/delete", arena_printf(w->arena, "{'ids':['%s']}", w->tasks[2].id),
           200);
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    assert_int_equal(w->task_count, 6);
    assert_non_null(strstr(w->tasks[5].id, "._app.3"));
    story_end(&s);
}

static void test_a_cancel_reaches_a_task_that_returns_late(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", "{'hold':true,'run':{'cmd':'x','cpus':0.1}}", 201);
    story_save(&s);
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    w->agents[0].is_away = true;
    story_restore(&s);
    change(&s, "POST", "/v1/runs/1/actions/cancel", NULL, 200);
    w->agents[0].is_away = false;
    story_pass(&s, 15);
    assert_true(w->tasks[0].is_killed);
    assert_non_null(strstr(show(&s, "/v1/runs/1?embed=elements"), "\"state\":\"CANCELLED\""));
    story_end(&s);
}

// The agent is back, and the service has yet to hear of its task.
static void release_too_early(struct story *s, void **state, unsigned nodes)
{
    struct world *w = begin(s, state, nodes);
    change(s, "POST", "/v1/runs",
           arena_printf(w->arena, "{'hold':true,'nodes':%u,'run':{'cmd':'x','cpus':0.1}}", nodes),
           201);
    story_save(s);
    change(s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    for (unsigned i = 0; i < nodes; i++)
        w->agents[i].is_away = true;
    story_restore(s);
    for (unsigned i = 0; i < nodes; i++)
        w->agents[i].is_away = false;
    change(s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    story_pass(s, 30);
    assert_int_equal(w->refused_ids, s->is_backup ? 0 : nodes);
    assert_int_equal(w->task_count, nodes);
    assert_int_equal(count_killed(w), 0);
}

static void test_an_early_release_kills_no_task(void **state)
{
    struct story s;
    release_too_early(&s, state, 1);
    assert_string_equal(show_elements(&s), "R");
    finish_newest(&s);
    assert_string_equal(show_elements(&s), "C");
    story_end(&s);

    release_too_early(&s, state, 2);
    assert_string_equal(show_elements(&s), "H");
    story_end(&s);
}

// The task that is newer than the backup is the element's second, so the master would refuse no id.
static void test_nothing_starts_again_while_an_agent_is_away(void **state)
{
    for (unsigned returns = 0; returns < 2; returns++) {
        struct story s;
        struct world *w = begin(&s, state, 2);
        change(&s, "POST", "/v1/runs", "{'hold':true,'run':" RETRIED "}", 201);
        story_save(&s);
        change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
        struct world_agent *agent = &w->agents[fail_newest(&s)->agent];
        agent->is_away = true;
        s.forgotten = 1;
        story_restore(&s);
        story_restart(&s);
        story_pass(&s, 1000);
        change(&s, "POST", "/v1/runs/1/actions/release", NULL, 409);
        assert_non_null(strstr(w->answer.body.data, agent->name));
        if (!returns) {
            change(&s, "POST", "/v1/runs/1/actions/cancel", NULL, 200);
            change(&s, "POST", "/v1/runs/1/actions/requeue", NULL, 409);
        } else {
            agent->is_away = false;
            change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
            assert_string_equal(show_elements(&s), "R");
        }
        story_pass(&s, 30);
        assert_int_equal(w->task_count, 2);
        assert_int_equal(count_killed(w), 0);
        story_end(&s);
    }
}

// ---- jobs ----

static void test_a_newer_run_of_a_job_is_active(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    ask(&s, "POST", "/v1/scheduled-jobs",
        "{'id':'a.b','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0},'schedules':[{'id':'s','cron':"
        "'* * * * *','concurrencyPolicy':'FORBID'}]}",
        201);
    story_pass(&s, 1);
    story_save(&s);
    story_pass(&s, 60);
    story_restore(&s);
    story_restart(&s);
    story_pass(&s, 130);
    assert_int_equal(w->task_count, 1);
    assert_int_equal(count_killed(w), 0);
    assert_int_equal(world_get(w, "/v1/jobs/a.b/runs")->count, 1);
    change(&s, "DELETE", "/v1/jobs/a.b?stopCurrentJobRuns=true", NULL, 200);
    assert_int_equal(world_count(w, NULL), 0);
    story_end(&s);
}

static void test_no_run_starts_beside_a_newer_one_that_is_away(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 2);
    ask(&s, "POST", "/v1/scheduled-jobs",
        "{'id':'a','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0},'schedules':[{'id':'s','cron':"
        "'* * * * *','concurrencyPolicy':'FORBID'}]}",
        201);
    story_pass(&s, 1);
    story_save(&s);
    story_pass(&s, 60);
    struct world_agent *agent = &w->agents[w->tasks[0].agent];
    agent->is_away = true;
    story_restore(&s);
    story_pass(&s, 2000);
    assert_int_equal(w->task_count, 1);
    agent->is_away = false;
    story_pass(&s, 130);
    assert_int_equal(w->task_count, 1);
    finish_newest(&s);
    story_pass(&s, 60);
    assert_int_equal(w->task_count, 2);
    story_end(&s);
}

static void retry_a_job(void **state, bool ends_before)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    w->is_exact = true;
    ask(&s, "POST", "/v1/jobs", "{'id':'first','run':" RETRIED "}", 201);
    ask(&s, "POST", "/v1/jobs", "{'id':'next','run':" RETRIED ",'dependencies':[{'id':'first'}]}",
        201);
    change(&s, "POST", "/v1/jobs/first/runs", NULL, 201);
    story_save(&s);
    fail_newest(&s);
    if (ends_before)
        finish_newest(&s);
    story_restore(&s);
    story_restart(&s);
    story_pass(&s, 3);
    if (!ends_before)
        finish_newest(&s);
    assert_non_null(
        strstr(show(&s, "/v1/jobs/first?embed=history"), "\"successCount\":1,\"failureCount\":0"));
    assert_int_equal(w->task_count, 3);
    assert_int_equal(count_killed(w), 0);
    story_end(&s);
}

static void test_a_retry_of_a_job_goes_on(void **state)
{
    retry_a_job(state, false);
}

static void test_a_retry_of_a_job_has_succeeded(void **state)
{
    retry_a_job(state, true);
}

static void test_a_job_does_not_run_again(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    ask(&s, "POST", "/v1/scheduled-jobs",
        "{'id':'once','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0},'schedules':[{'id':'s','cron':"
        "'R1/2023-11-14T22:13:30Z/PT1H'}]}",
        201);
    change(&s, "POST", "/v1/jobs",
           "{'id':'next','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0},'dependencies':[{'id':'"
           "once'}]}",
           201);
    assert_int_equal(w->task_count, 0);
    story_save(&s);
    story_pass(&s, 10);
    finish_newest(&s);
    finish_newest(&s);
    assert_int_equal(w->task_count, 2);
    story_restore(&s);
    story_pass(&s, 4000);
    assert_int_equal(w->task_count, 2);
    story_end(&s);
}

static void test_a_running_job_starts_no_follower_again(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    ask(&s, "POST", "/v1/jobs",
        "{'id':'first','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0,'restart':{'policy':'ON_"
        "FAILURE'}}}",
        201);
    ask(&s, "POST", "/v1/jobs",
        "{'id':'next','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0},'dependencies':[{'id':'first'}"
        "]}",
        201);
    change(&s, "POST", "/v1/jobs/first/runs", NULL, 201);
    story_save(&s);
    finish_newest(&s);
    finish_newest(&s);
    story_restore(&s);
    story_pass(&s, 60);
    assert_int_equal(w->task_count, 2);
    assert_non_null(strstr(show(&s, "/v1/jobs/first?embed=history"), "\"successCount\":1"));
    story_end(&s);
}

static void run_job(struct story *s, const char *id)
{
    change(s, "POST", arena_printf(s->w.arena, "/v1/jobs/%s/runs", id), NULL, 201);
    finish_newest(s);
}

// The child has used up the success of "left" after the backup.
static void test_a_restored_job_waits_for_all_parents_again(void **state)
{
#define RUN "'run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0}"
    struct story s;
    struct world *w = begin(&s, state, 1);
    ask(&s, "POST", "/v1/jobs", "{'id':'left'," RUN "}", 201);
    ask(&s, "POST", "/v1/jobs", "{'id':'right'," RUN "}", 201);
    ask(&s, "POST", "/v1/jobs",
        "{'id':'child'," RUN ",'dependencies':[{'id':'left'},{'id':'right'}]}", 201);
#undef RUN
    run_job(&s, "left");
    story_save(&s);
    run_job(&s, "right");
    finish_newest(&s);
    assert_int_equal(w->task_count, 3);
    story_restore(&s);
    run_job(&s, "right");
    assert_int_equal(w->task_count, 4);
    run_job(&s, "left");
    assert_int_equal(w->task_count, 6);
    story_end(&s);
}

static void test_a_newer_run_in_another_role_is_active(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/jobs", "{'id':'j','run':" RETRIED "}", 201);
    story_save(&s);
    change(&s, "POST", "/v1/jobs/j/runs", NULL, 201);
    s.role = "former";
    story_restore(&s);
    story_restart(&s);
    story_pass(&s, 3);
    assert_non_null(strstr(show(&s, "/v1/jobs/j/runs"), w->tasks[0].id));
    change(&s, "DELETE", "/v1/jobs/j?stopCurrentJobRuns=true", NULL, 200);
    assert_true(w->tasks[0].is_killed);
    story_end(&s);
}

static bool warns_of_hold(struct story *s)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct inspection *inspection = inspection_new(s->w.core);
    inspection_begin(inspection);
    while (!inspection_go_on(inspection, s->w.now))
        continue;
    inspection_put_json(inspection, &(struct marathon_request){0}, 0, &text);
    inspection_free(inspection);
    return strstr(text.data, "Job 1 of root has tasks that a restore holds") != NULL;
}

static void test_a_restores_hold_is_a_trouble(void **state)
{
    static const char *const actions[] = {"/v1/runs/1/actions/release", "/v1/runs/1/actions/hold",
                                          "/v1/runs/1/actions/cancel"};
    for (size_t i = 0; i < ARRAY_COUNT(actions); i++) {
        struct story s;
        begin(&s, state, 1);
        change(&s, "POST", "/v1/runs", ARRAY, 201);
        assert_false(warns_of_hold(&s));
        story_save(&s);
        story_restore(&s);
        assert_true(warns_of_hold(&s));
        change(&s, "POST", actions[i], "{'indices':'1'}", 200);
        story_restart(&s);
        assert_true(warns_of_hold(&s));
        change(&s, "POST", actions[i], NULL, 200);
        assert_false(warns_of_hold(&s));
        story_end(&s);
    }
}

static void test_a_failure_after_the_backup_is_told(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", "{'hold':true,'run':{'cmd':'x','cpus':0.1}}", 201);
    story_save(&s);
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    world_end_task(w, &w->tasks[0], TASK(FAILED));
    story_pass(&s, 2);
    story_restore(&s);
    for (int round = 0; round < 2; round++) {
        assert_string_equal(show_elements(&s), "H");
        const char *shown = show(&s, "/v1/runs?embed=elements");
        assert_non_null(strstr(shown, "A task of it has failed on a0 after the backup"));
        assert_non_null(strstr(shown, w->tasks[0].id));
        story_pass(&s, 2);
        story_restart(&s);
    }
    story_save(&s);
    story_restore(&s);
    assert_non_null(strstr(show(&s, "/v1/runs?embed=elements"), "may have run after the backup"));
    story_end(&s);
}

static void test_a_task_that_never_ran_has_no_end(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", "{'hold':true,'run':{'cmd':'x','cpus':0.1}}", 201);
    story_save(&s);
    w->holds_tasks = true;
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    world_end_task(w, &w->tasks[0], TASK(ERROR));
    story_pass(&s, 2);
    story_restore(&s);
    assert_string_equal(show_elements(&s), "H");
    assert_null(strstr(show(&s, "/v1/runs?embed=elements"), "A task of it"));
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    assert_string_not_equal(w->tasks[w->task_count - 1].id, w->tasks[0].id);
    story_end(&s);
}

static void test_a_rank_that_never_ran_hides_no_other(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 2);
    change(&s, "POST", "/v1/runs", "{'hold':true,'nodes':2,'run':{'cmd':'x','cpus':0.1}}", 201);
    story_save(&s);
    w->holds_tasks = true;
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    assert_int_equal(w->task_count, 2);
    world_end_task(w, &w->tasks[1], TASK(ERROR));
    world_end_task(w, &w->tasks[0], TASK(FAILED));
    story_pass(&s, 2);
    story_restore(&s);
    assert_string_equal(show_elements(&s), "H");
    assert_non_null(strstr(show(&s, "/v1/runs?embed=elements"), "A task of it has been launched"));
    story_end(&s);
}

static void test_a_restore_hides_no_hold_of_a_user(void **state)
{
    struct story s;
    begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", ARRAY, 201);
    change(&s, "POST", "/v1/runs/1/actions/hold", NULL, 200);
    for (int round = 0; round < 2; round++) {
        story_save(&s);
        story_restore(&s);
        story_restart(&s);
        assert_string_equal(show_elements(&s), "RHHH");
        assert_null(strstr(show(&s, "/v1/runs?embed=elements"), "heldByRestore"));
    }
    change(&s, "POST", "/v1/runs/1/actions/release", NULL, 200);
    story_save(&s);
    story_restore(&s);
    assert_non_null(strstr(show(&s, "/v1/runs?embed=elements"), "heldByRestore"));
    change(&s, "POST", "/v1/runs/1/actions/hold", NULL, 200);
    assert_null(strstr(show(&s, "/v1/runs?embed=elements"), "heldByRestore"));
    story_end(&s);
}

static void test_an_admins_hold_and_a_restores_are_both_kept(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v1/runs", ARRAY, 201);
    story_save(&s);
    story_restore(&s);
    w->login = "zoe";
    w->is_writer = true;
    change(&s, "POST", "/v1/runs/1/actions/hold", NULL, 200);
    for (int round = 0; round < 2; round++) {
        assert_non_null(strstr(show(&s, "/v1/runs?embed=elements"), "heldByAdmin"));
        assert_null(strstr(show(&s, "/v1/runs?embed=elements"), "heldByRestore"));
        story_save(&s);
        story_restore(&s);
    }
    change(&s, "POST", "/v1/runs/1/actions/hold", "{'releasable':true}", 200);
    assert_null(strstr(show(&s, "/v1/runs?embed=elements"), "heldBy"));
    assert_string_equal(show_elements(&s), "RHHH");
    w->agents[0].is_away = true;
    story_pass(&s, 1);
    ask(&s, "POST", "/v1/runs/1/actions/release", NULL, 409);
    story_end(&s);
}

// ---- in a secure cluster ----

static struct roster *make_roster(void)
{
    static const char text[] =
        "{\"version\":1,\"authorities\":[\"x\"],\"masters\":[{\"name\":\"m\",\"key\":\"k\","
        "\"address\":\"m:1\"}],\"accounts\":[{\"name\":\"bob\",\"role\":\"member\"}]}";
    struct roster *roster;
    assert_int_equal(roster_parse(text, strlen(text), &roster, NULL), 0);
    return roster;
}

static void define_both(struct story *s, const char *user)
{
    const char *member = user != NULL ? arena_printf(s->w.arena, ",'user':'%s'", user) : "";
    change(s, "POST", "/v2/apps?force=true",
           arena_printf(s->w.arena, "{'id':'x','cmd':'x','cpus':0.1%s}", member), 201);
    change(s, "POST", "/v1/jobs",
           arena_printf(s->w.arena, "{'id':'j','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0%s}}",
                        member),
           201);
}

static void test_an_id_gives_no_task_of_another_user(void **state)
{
    static const char *const users[][2] = {
        {"bob", "ann"}, {"bob", NULL}, {NULL, "bob"}, {"bob", "bob"}, {NULL, NULL}};
    struct roster *roster = make_roster();
    for (size_t i = 0; i < ARRAY_COUNT(users); i++) {
        struct story s;
        struct world *w = begin(&s, state, 1);
        bool is_same = text_is_equal(users[i][0], users[i][1]);
        w->options.roster = roster;
        story_restart(&s);
        define_both(&s, users[i][0]);
        story_save(&s);
        change(&s, "DELETE", "/v2/apps/x?force=true", NULL, 200);
        change(&s, "DELETE", "/v1/jobs/j", NULL, 200);
        define_both(&s, users[i][1]);
        change(&s, "POST", "/v1/jobs/j/runs", NULL, 201);
        const struct world_task *of_app = &w->tasks[1], *of_job = &w->tasks[2];
        story_restore(&s);
        story_pass(&s, 15);
        assert_int_equal(strstr(show(&s, "/v2/apps/x/tasks"), of_app->id) != NULL, is_same);
        assert_int_equal(w->task_count, is_same ? 3 : 4);
        assert_int_equal(strstr(show(&s, "/v2/apps"), of_app->id) == NULL, is_same);
        assert_int_equal(strstr(show(&s, "/v1/jobs/j/runs"), of_job->id) != NULL, is_same);
        change(&s, "POST", "/v2/apps/x/restart?force=true", NULL, 200);
        change(&s, "DELETE", "/v2/apps/x?force=true", NULL, 200);
        change(&s, "DELETE", "/v1/jobs/j?stopCurrentJobRuns=true", NULL, 200);
        story_pass(&s, 15);
        assert_int_equal(of_app->is_killed, is_same);
        assert_int_equal(of_job->is_killed, is_same);
        story_end(&s);
    }

    // Once the app has that user again, it replaces the task.
    struct story s;
    struct world *w = begin(&s, state, 1);
    w->options.roster = roster;
    story_restart(&s);
    define_both(&s, "bob");
    story_save(&s);
    change(&s, "PUT", "/v2/apps/x?force=true", "{'user':'ann'}", 200);
    story_pass(&s, 15);
    story_restore(&s);
    story_pass(&s, 15);
    assert_int_equal(world_count(w, "/x"), 2);
    change(&s, "PUT", "/v2/apps/x?force=true", "{'user':'ann'}", 200);
    story_pass(&s, 30);
    assert_true(w->tasks[1].is_killed);
    assert_int_equal(world_count(w, "/x"), 1);
    story_end(&s);
    roster_free(roster);
}

// Leaves an unlisted task of bob, whose app /x the state lacks.
static struct world *lose_bobs_app(struct story *s, struct roster *roster, bool has_backup)
{
    struct world *w = story_begin(s, true, 1);
    w->options.roster = roster;
    story_restart(s);
    story_save(s);
    define_both(s, "bob");
    if (has_backup)
        story_restore(s);
    else
        story_lose_state(s);
    story_pass(s, 15);
    return w;
}

static void test_a_new_app_ends_no_task_of_another_user(void **state)
{
    static const char *const users[] = {"ann", "root", "bob"};
    struct roster *roster = make_roster();
    for (size_t i = 0; i < ARRAY_COUNT(users); i++) {
        struct story s;
        struct world *w = lose_bobs_app(&s, roster, *(const bool *)*state);
        bool is_same = text_is_equal(users[i], "bob");
        define_both(&s, users[i]);
        story_pass(&s, 30);
        assert_int_equal(w->tasks[0].is_killed, is_same);
        assert_int_equal(w->task_count, 2);
        assert_int_equal(strstr(show(&s, "/v2/apps/x"), "tasks of another user") == NULL, is_same);
        story_end(&s);
    }
    roster_free(roster);
}

static void test_a_new_app_ends_no_late_task_of_another_user(void **state)
{
    static const char *const users[] = {"ann", NULL, "bob"};
    struct roster *roster = make_roster();
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(users); i++) {
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        w->options.roster = roster;
        story_restart(&s);
        define_both(&s, "bob");
        w->task_count = 0; // the master learns of the task only when its agent returns
        story_lose_state(&s);
        story_pass(&s, 15);
        w->loses_calls = true;
        define_both(&s, users[i]);
        w->loses_calls = false;
        w->task_count = 1;
        story_pass(&s, 120);
        assert_int_equal(w->tasks[0].is_killed, text_is_equal(users[i], "bob"));
        story_end(&s);
    }
    roster_free(roster);
}

// Leaves a task of bob under the id of the restored app /x, which has no user.
static struct world *restore_over_bobs_app(struct story *s, struct roster *roster, bool has_list)
{
    struct world *w = story_begin(s, true, 1);
    w->options.roster = roster;
    story_restart(s);
    define_both(s, NULL);
    story_save(s);
    change(s, "PUT", "/v2/apps/x?force=true", "{'user':'bob'}", 200);
    story_pass(s, 15);
    s->is_refused = !has_list;
    story_restore(s);
    story_pass(s, 130);
    return w;
}

static void test_no_task_of_an_unknown_user_is_replaced(void **state)
{
    struct roster *roster = make_roster();
    struct story s;
    struct world *w = restore_over_bobs_app(&s, roster, false);
    (void)state;
    change(&s, "POST", "/v2/apps/x/restart?force=true", NULL, 200);
    story_pass(&s, 60);
    assert_false(w->tasks[1].is_killed);
    assert_non_null(strstr(show(&s, "/v2/apps/x"), "mesos task kill"));
    story_end(&s);
    roster_free(roster);
}

static void test_a_task_of_another_user_delays_no_launch(void **state)
{
    struct roster *roster = make_roster();
    struct story s;
    struct world *w = restore_over_bobs_app(&s, roster, true);
    (void)state;
    s.is_slow = true;
    change(&s, "PUT", "/v2/apps/x?force=true", "{'instances':2}", 200);
    story_pass(&s, 2);
    s.is_slow = false;
    story_pass(&s, 5);
    assert_int_equal(world_count(w, "/x"), 3);
    story_end(&s);
    roster_free(roster);
}

static void test_a_member_is_told_how_to_end_an_unlisted_task(void **state)
{
    static const char *const paths[] = {"/v2/tasks/delete", "/v2/tasks/delete?scale=true",
                                        "/v2/tasks/delete?wipe=true"};
    struct story s;
    struct roster *roster = make_roster();
    struct world *w = lose_bobs_app(&s, roster, *(const bool *)*state);
    w->login = "bob";
    ask(&s, "POST", "/v2/apps", "{'id':'x','cmd':'x'}", 403);
    assert_non_null(strstr(w->answer.body.data, "mesos task kill"));
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        ask(&s, "POST", paths[i], arena_printf(w->arena, "{'ids':['%s']}", w->tasks[0].id), 403);
        assert_non_null(strstr(w->answer.body.data, "mesos task kill"));
    }
    story_end(&s);
    roster_free(roster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_BOTH(test_a_restored_job_waits_for_all_parents_again),
        WITH_BOTH(test_finished_elements_do_not_run_again),
        WITH(backup, test_what_the_master_has_forgotten_is_held),
        WITH(backup, test_a_restores_hold_is_a_trouble),
        WITH(backup, test_a_failure_after_the_backup_is_told),
        WITH(backup, test_a_task_that_never_ran_has_no_end),
        WITH(backup, test_a_rank_that_never_ran_hides_no_other),
        WITH_BOTH(test_no_number_is_given_twice),
        WITH(plain_copy, test_a_restart_is_no_restore),
        WITH_BOTH(test_a_retry_since_the_backup_goes_on),
        WITH_BOTH(test_a_requeued_element_has_not_ended),
        WITH_BOTH(test_a_requeued_element_that_has_failed_is_held),
        WITH_BOTH(test_nothing_starts_over_unlisted_ranks),
        WITH(backup, test_a_cancel_reaches_a_task_that_returns_late),
        WITH_BOTH(test_an_early_release_kills_no_task),
        WITH(backup, test_nothing_starts_again_while_an_agent_is_away),
        WITH_BOTH(test_a_newer_run_of_a_job_is_active),
        WITH(backup, test_no_run_starts_beside_a_newer_one_that_is_away),
        WITH_BOTH(test_a_retry_of_a_job_goes_on),
        WITH_BOTH(test_a_retry_of_a_job_has_succeeded),
        WITH_BOTH(test_a_job_does_not_run_again),
        WITH_BOTH(test_a_running_job_starts_no_follower_again),
        WITH_BOTH(test_a_newer_run_in_another_role_is_active),
        WITH(backup, test_an_id_gives_no_task_of_another_user),
        WITH_BOTH(test_a_new_app_ends_no_task_of_another_user),
        WITH(backup, test_a_new_app_ends_no_late_task_of_another_user),
        WITH(backup, test_no_task_of_an_unknown_user_is_replaced),
        WITH(backup, test_a_task_of_another_user_delays_no_launch),
        WITH(backup, test_a_listed_end_has_its_own_time),
        WITH(backup, test_a_restore_hides_no_hold_of_a_user),
        WITH(backup, test_an_admins_hold_and_a_restores_are_both_kept),
        WITH(backup, test_a_member_is_told_how_to_end_an_unlisted_task),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
