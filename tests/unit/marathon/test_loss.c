// SPDX-License-Identifier: Apache-2.0
//
// After a lost state: the troubles that tell of it, and who may use the ids of the lost apps.

#include "marathon/adopt.h"
#include "marathon/batch/jobs/run.h"
#include "marathon/recovery/inherit_parts.h"
#include "marathon/recovery/stamp.h"
#include "trouble_stories.h"

static void lose_state(struct world *w)
{
    map_clear(&w->stored);
    world_crash(w);
    marathon_take_over(w->core, "F", w->now);
    world_store(w);
    restart(w);
}

static void tasks_without_a_definition_are_a_trouble(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'serve','instances':2");
    play(&w, 5);
    lose_state(&w);
    play(&w, 15);
    NAMES(&w, "tasks_undefined /web");
    expect_at(&w, "/v1/stakes?agent=a0", "{'apps':[{'id':'/web','isUndefined':true}]}");
    put_app(&w, "web", "'cmd':'serve','instances':2");
    play(&w, 1);
    NAMES(&w, "");
    must_be_quiet = true;
    expect_answer(&w, "DELETE", "/v2/apps/web?force=true", "", 200, "");
    play(&w, 30);
    NAMES(&w, "");
    finish(&w);
}

static void only_an_agent_that_has_been_away_since_the_loss_is_awaited(void **state)
{
    struct world w;
    begin(&w, 2, state);
    world_lose_agent(&w, 1);
    w.hides_nodes = true;
    lose_state(&w);
    play(&w, 60);
    w.hides_nodes = false;
    play(&w, 1000);
    NAMES(&w, "restore_awaits_agent a1");
    world_return_agent(&w, 1);
    play(&w, 30);
    NAMES(&w, "");
    world_lose_agent(&w, 1);
    restart(&w);
    play(&w, 30);
    NAMES(&w, "");
    finish(&w);
}

static void an_app_without_a_definition_stays_a_trouble_when_it_dies(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'serve','instances':2");
    play(&w, 5);
    lose_state(&w);
    play(&w, 15);
    exit_task(&w, &w.tasks[0], 1);
    play(&w, 1);
    NAMES(&w, "tasks_undefined /web");
    exit_task(&w, &w.tasks[1], 1);
    play(&w, 1);
    NAMES(&w, "undefined_app_down /web");
    put_app(&w, "web", "'cmd':'serve','instances':0");
    must_be_quiet = true;
    play(&w, 1);
    expect_answer(&w, "DELETE", "/v2/apps/web?force=true", "", 200, "");
    play(&w, 15);
    finish(&w);
}

static void an_order_or_the_end_of_a_job_leaves_no_trouble(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'serve','instances':2");
    play(&w, 5);
    submit(&w, "", "");
    expect_answer(&w, "POST", "/v1/jobs",
                  requote(&w, "{'id':'j','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0}}"), 201,
                  "");
    expect_answer(&w, "POST", "/v1/jobs/j/runs", "", 201, "");
    play(&w, 5);
    assert_int_equal(w.task_count, 4);
    lose_state(&w);
    play(&w, 15);
    NAMES(&w, "tasks_undefined /web");
    expect_at(&w, "/v1/stakes?agent=a0", "{'agents':[{'jobs':1}],'apps':[{'id':'/web'}]}");
    exit_task(&w, &w.tasks[0], 1);
    play(&w, 1);
    expect_answer(&w, "POST", "/v2/tasks/delete",
                  FORMAT(&w, "{\"ids\":[\"%s\"]}", w.tasks[1].info->task_id->value), 200, "");
    must_be_quiet = true;
    play(&w, 15);
    exit_task(&w, &w.tasks[2], 1);
    exit_task(&w, &w.tasks[3], 1);
    play(&w, 15);
    finish(&w);
}

static void only_its_owner_hears_of_an_app_without_a_definition(void **state)
{
    const struct marathon_request ann = {.rights = MARATHON_MEMBER, .user = "ann"};
    const struct marathon_request bob = {.rights = MARATHON_MEMBER, .user = "bob"};
    struct world w;
    open_cluster(&w, state);
    inspection = inspection_new(w.core);
    must_be_quiet = false;
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/anns','cmd':'serve'}", 201, "");
    play(&w, 5);
    lose_state(&w);
    play(&w, 15);
    NAMES(&w, "tasks_undefined /anns");
    assert_string_equal(sum_up(&w, list_for(&w, &ann)), ""); // until the master's list has told
    inherit_note_listed(
        w.core,
        &(struct newer_task){.id = w.tasks[w.task_count - 1].info->task_id->value, .user = "ann"});
    assert_string_equal(sum_up(&w, list_for(&w, &ann)), "tasks_undefined /anns");
    assert_string_equal(sum_up(&w, list_for(&w, &bob)), "");
    exit_task(&w, &w.tasks[w.task_count - 1], 1);
    play(&w, 1);
    assert_string_equal(sum_up(&w, list_for(&w, &ann)), "undefined_app_down /anns");
    assert_string_equal(sum_up(&w, list_for(&w, &bob)), "");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

// As the service does after a takeover that is no adoption.
static void note_loss(struct world *w)
{
    marathon_note_loss(w->core);
    restart(w);
}

static void a_lost_state_is_a_trouble_until_it_is_accepted(void **state)
{
    const struct marathon_request ann = {.rights = MARATHON_MEMBER, .user = "ann"};
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "web", "'cmd':'serve'");
    play(&w, 5);
    world_lose_agent(&w, 0);
    lose_state(&w);
    note_loss(&w);
    play(&w, 1000); // longer than the service waits for agents
    restart(&w);
    NAMES(&w, "state_lost mesos-marathon");
    assert_string_equal(sum_up(&w, list_for(&w, &ann)), "state_lost mesos-marathon");
    expect_answer(&w, "GET", "/v2/loss", "", 405, "");
    expect_answer(&w, "DELETE", "/v2/loss/web", "", 404, "");
    expect_answer(&w, "DELETE", "/v2/loss?dryRun=true", "", 400, "Nothing was changed");
    NAMES(&w, "state_lost mesos-marathon");
    expect_answer(&w, "DELETE", "/v2/loss", "", 204, "");
    restart(&w);
    NAMES(&w, "");
    expect_answer(&w, "DELETE", "/v2/loss", "", 404, "no loss to accept");
    finish(&w);
}

static void accepting_a_loss_forgets_dead_apps_and_ends_no_task(void **state)
{
    struct world w;
    begin(&w, 1, state);
    put_app(&w, "dies", "'cmd':'serve'");
    play(&w, 5);
    put_app(&w, "lives", "'cmd':'serve'");
    play(&w, 5);
    lose_state(&w);
    note_loss(&w);
    play(&w, 15);
    exit_task(&w, &w.tasks[0], 1);
    play(&w, 1);
    NAMES(&w, "state_lost mesos-marathon, undefined_app_down /dies, tasks_undefined /lives");
    expect_answer(&w, "DELETE", "/v2/loss", "", 204, "");
    play(&w, 30);
    NAMES(&w, "tasks_undefined /lives");
    assert_int_equal(w.task_count, 2);
    assert_int_equal(w.tasks[1].state, TASK(RUNNING));
    finish(&w);
}

static void a_takeover_of_an_earlier_release_is_no_trouble(void **state)
{
    static char record[] = "{\"tasks\":true}";
    struct world w;
    begin(&w, 1, state);
    lose_state(&w);
    map_put(&w.stored, "inheritance", record);
    restart(&w);
    NAMES(&w, "");
    finish(&w);
}

#define ANNS "{'id':'/anns','cmd':'serve'"

// Returns the task of ann's app, whose user the service does not know yet.
static const char *lose_anns_app(struct world *w, void **state)
{
    open_cluster(w, state);
    inspection = inspection_new(w->core);
    must_be_quiet = false;
    as(w, "ann", "POST", "/v2/apps", ANNS "}", 201, "");
    play(w, 5);
    lose_state(w);
    play(w, 15);
    return w->tasks[w->task_count - 1].info->task_id->value;
}

static void an_admin_gives_a_lost_app_to_another_user_only_by_force(void **state)
{
    struct world w;
    const char *task_id = lose_anns_app(&w, state), *way_out = "Put `user: ann` into";
    as(&w, "zoe", "POST", "/v2/apps", ANNS "}", 409, "has not told yet");
    inherit_note_listed(w.core, &(struct newer_task){.id = task_id, .user = "ann"});
    as(&w, "zoe", "POST", "/v2/apps", ANNS "}", 409, way_out);
    as(&w, "zoe", "PUT", "/v2/apps/anns", ANNS ",'user':'bob'}", 409, "would run as 'bob'");
    as(&w, "zoe", "PUT", "/v2/apps?plan=true", "[" ANNS "}]", 409, way_out);
    as(&w, "zoe", "PUT", "/v2/groups", "{'apps':[" ANNS "}]}", 409, way_out);
    as(&w, "zoe", "POST", "/v2/groups", "{'id':'/','apps':[" ANNS "}]}", 409, "");
    as(&w, "bob", "POST", "/v2/apps?force=true", ANNS "}", 403, "tasks of a lost state");
    as(&w, "zoe", "PUT", "/v2/apps?plan=true", "[" ANNS ",'user':'ann'}]", 200, "");
    as(&w, "zoe", "POST", "/v2/apps?force=true", ANNS "}", 409, way_out);
    as(&w, "zoe", "POST", "/v2/apps?force=true", ANNS ",'user':'bob'}", 201,
       "does not replace them");
    assert_null(strstr(w.answer.body.data, "until they are replaced"));
    play(&w, 15);
    NAMES(&w, "tasks_unlisted /anns");
    as(&w, "zoe", "POST", "/v2/tasks/delete", FORMAT(&w, "{'ids':['%s']}", task_id), 200, "");
    play(&w, 5);
    NAMES(&w, "");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

static void no_task_ends_for_a_successor_that_is_barred(void **state)
{
    struct world w;
    const char *task_id = lose_anns_app(&w, state);
    const struct world_task *task = &w.tasks[w.task_count - 1];
    size_t launched = w.task_count;
    inherit_note_listed(w.core, &(struct newer_task){.id = task_id, .user = "ann"});
    set_accounts(&w, "viewer", "ci");
    as(&w, "zoe", "POST", "/v2/apps", ANNS ",'user':'bob','version':'2020-01-01T00:00:00.000Z'}",
       409, "take it out of the file");
    as(&w, "zoe", "POST", "/v2/apps", ANNS ",'user':'ann','labels':{'MESOS_MEMBER':'ann'}}", 201,
       "no task starts");
    world_pass(&w, 120);
    assert_int_equal(task->state, TASK(RUNNING));
    set_roster(&w, "member");
    world_pass(&w, 120);
    assert_int_equal(w.task_count, launched + 1);
    assert_int_equal(w.tasks[launched - 1].state, TASK(KILLED));

    set_accounts(&w, "viewer", "ci");
    as(&w, "zoe", "POST", "/v2/apps/anns/restart", "", 409, "no task starts");
    as(&w, "zoe", "PUT", "/v2/apps/anns",
       "{'user':'ann','cmd':'new','upgradeStrategy':{'minimumHealthCapacity':0}}", 200, "");
    world_pass(&w, 120);
    assert_int_equal(w.tasks[launched].state, TASK(RUNNING));
    set_roster(&w, "member");
    world_pass(&w, 120);
    assert_int_equal(w.tasks[launched].state, TASK(KILLED));
    assert_int_equal(w.tasks[launched + 1].state, TASK(RUNNING));
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

static void a_restored_job_follows_no_other_members_job(void **state)
{
    struct world w;
    lose_anns_app(&w, state);
    note_loss(&w);
    as(&w, "bob", "POST", "/v1/jobs", "{'id':'first','run':{'cmd':'x'}}", 201, "");
    as(&w, "zoe", "POST", "/v1/jobs",
       "{'id':'next','dependencies':[{'id':'first'}],'labels':{'MESOS_MEMBER':'ann'},"
       "'run':{'cmd':'x','user':'ann'}}",
       409, "'first', which is a job of 'bob' now");
    as(&w, "zoe", "POST", "/v1/jobs",
       "{'id':'next','dependencies':[{'id':'first'}],'run':{'cmd':'x','user':'root'}}", 409,
       "'bob'");
    as(&w, "bob", "POST", "/v1/jobs",
       "{'id':'next','dependencies':[{'id':'first'}],'labels':{'MESOS_MEMBER':'bob'},"
       "'run':{'cmd':'x'}}",
       201, "");
    // She hears first what would still be refused after she has ended her tasks.
    as(&w, "ann", "POST", "/v2/apps", ANNS ",'container':{'docker':{'image':'i'}}}", 403, "Docker");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

static void a_lost_app_keeps_its_group_and_its_name(void **state)
{
    struct world w;
    const char *hers = "{'id':'/shop/web','cmd':'serve'}";
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v2/apps", hers, 201, "");
    world_pass(&w, 5);
    lose_state(&w);
    world_pass(&w, 15);
    struct world_task *task = &w.tasks[w.task_count - 1];
    inherit_note_listed(w.core,
                        &(struct newer_task){.id = task->info->task_id->value, .user = "ann"});
    for (int has_ended = 0; has_ended < 2; has_ended++) {
        if (has_ended)
            world_end_task(&w, task, TASK(KILLED));
        world_pass(&w, 5);
        as(&w, "bob", "POST", "/v2/apps", "{'id':'/shop/cart','cmd':'x'}", 403, "'/shop/web' was");
        as(&w, "bob", "POST", "/v2/apps", "{'id':'/web-shop','cmd':'x'}", 403, "'/shop/web' was");
        as(&w, "bob", "PUT", "/v2/apps?plan=true", "[{'id':'/web','cmd':'x'}]", 200, "");
        as(&w, "ann", "PUT", "/v2/apps?plan=true", "[{'id':'/shop/cart','cmd':'x'}]", 200, "");
    }
    as(&w, "ann", "POST", "/v2/apps", hers, 201, "");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

static void an_app_that_gets_its_user_back_is_not_said_to_spare_her_task(void **state)
{
    struct world w;
    const char *task_id = lose_anns_app(&w, state);
    inherit_note_listed(w.core, &(struct newer_task){.id = task_id, .user = "ann"});
    as(&w, "zoe", "POST", "/v2/apps?force=true", ANNS ",'user':'bob'}", 201,
       "does not replace them");
    play(&w, 15);
    as(&w, "zoe", "GET", "/v2/apps/anns", "", 200, "does not replace them");
    as(&w, "zoe", "PUT", "/v2/apps/anns?force=true", ANNS ",'user':'ann'}", 200, "");
    assert_null(strstr(w.answer.body.data, "does not replace them"));
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

static void an_app_that_nothing_tells_of_needs_a_user_until_the_loss_is_accepted(void **state)
{
    struct world w;
    const char *other = "[{'id':'/other','cmd':'serve'}]";
    lose_anns_app(&w, state);
    note_loss(&w);
    as(&w, "zoe", "PUT", "/v2/apps?plan=true", other, 409, "may have been a member's");
    assert_null(strstr(w.answer.body.data, "accept-loss"));
    as(&w, "bob", "PUT", "/v2/apps?plan=true", other, 200, "");
    as(&w, "zoe", "DELETE", "/v2/loss", "", 204, "");
    as(&w, "zoe", "PUT", "/v2/apps?plan=true", other, 200, "");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

#define JOB(more) "{'id':'who','run':{'cmd':'id','cpus':0.1,'mem':32" more "}}"

static void new_work_of_an_admin_needs_a_user_before_and_after_the_takeover(void **state)
{
    for (int is_taken_over = 0; is_taken_over < 2; is_taken_over++) {
        struct world w;
        const char *refusal = "Put its owner into it as `user`";
        open_cluster(&w, state);
        as(&w, "zoe", "POST", "/v1/jobs", JOB(""), 201, "");
        as(&w, "zoe", "GET", "/v1/jobs/who", "", 200, "");
        const char *saved = arena_strdup(w.arena, w.answer.body.data);
        as(&w, "zoe", "DELETE", "/v1/jobs/who", "", 200, "");
        world_turn(&w, 1);
        if (is_taken_over) {
            marathon_take_over(w.core, "F", w.now);
            marathon_note_loss(w.core);
        } else {
            marathon_note_predecessor(w.core, "former", true);
        }
        as(&w, "zoe", "POST", "/v2/apps", ANNS "}", 409, refusal);
        as(&w, "zoe", "POST", "/v2/apps?force=true", ANNS "}", 409, refusal);
        as(&w, "zoe", "POST", "/v1/jobs", JOB(""), 409, refusal);
        as(&w, "zoe", "POST", "/v1/scheduler/iso8601",
           "{'name':'who','command':'id','schedule':'R/2100-01-01T00:00:00Z/PT1H'}", 409, refusal);
        as(&w, "zoe", "POST", "/v1/jobs", saved, 201, "");
        as(&w, "zoe", "PUT", "/v1/jobs/who", JOB(""), 200, "");
        as(&w, "zoe", "POST", "/v1/jobs",
           "{'id':'a','run':{'cmd':'id','cpus':0.1,'mem':32,'user':'ann'}}", 201, "");
        as(&w, "bob", "POST", "/v1/jobs", "{'id':'b','run':{'cmd':'id','cpus':0.1,'mem':32}}", 201,
           "");
        close_cluster(&w);
    }
}

static void an_app_that_was_unreachable_before_the_takeover_is_named(void **state)
{
    struct world w;
    open_cluster(&w, state);
    inspection = inspection_new(w.core);
    must_be_quiet = false;
    as(&w, "ann", "POST", "/v2/apps", ANNS "}", 201, "");
    play(&w, 5);
    const char *tasks =
        FORMAT(&w, "[{\"id\":\"%s\",\"state\":\"TASK_UNREACHABLE\",\"user\":\"ann\"}]",
               w.tasks[w.task_count - 1].info->task_id->value);
    world_lose_agent(&w, w.tasks[w.task_count - 1].agent);
    lose_state(&w);
    note_loss(&w);
    marathon_take_tasks(w.core, doc_parse(w.arena, tasks), doc_list(w.arena), w.now);
    NAMES(&w, "state_lost mesos-marathon, undefined_app_down /anns");
    as(&w, "zoe", "POST", "/v2/apps", ANNS "}", 409, "Put `user: ann` into");
    as(&w, "zoe", "DELETE", "/v2/loss", "", 204, "");
    marathon_take_tasks(w.core, doc_parse(w.arena, tasks), doc_list(w.arena), w.now);
    NAMES(&w, "");
    restart(&w);
    orphans_note_down(w.core, "/anns", NULL); // an agent tells of an end, without the user
    as(&w, "zoe", "POST", "/v2/apps", ANNS "}", 409, "Put `user: ann` into");
    as(&w, "ann", "POST", "/v2/apps", ANNS ",'instances':0}", 201, "");
    play(&w, 5);
    as(&w, "ann", "DELETE", "/v2/apps/anns", "", 200, "");
    play(&w, 5);
    restart(&w);
    as(&w, "bob", "POST", "/v2/apps", ANNS "}", 201, "");
    inspection = inspection_free(inspection);
    close_cluster(&w);
}

// A backup would bring the low numbers back.
static void a_run_after_a_loss_gets_a_distant_number_and_a_warning(void **state)
{
    for (int is_taken_over = 0; is_taken_over < 2; is_taken_over++) {
        struct world w;
        const char *run = "{\"run\":{\"cmd\":\"x\",\"cpus\":0.1,\"mem\":32}}";
        begin(&w, 1, state);
        if (is_taken_over) {
            lose_state(&w);
            note_loss(&w);
        } else {
            marathon_note_predecessor(w.core, "former", true);
        }
        expect_answer(&w, "POST", "/v1/runs", run, 201, "this job is forgotten");
        int64_t first = json_tree_integer(doc_parse(w.arena, w.answer.body.data), "number");
        assert_in_range(first, 100000000, INT32_MAX);
        play(&w, 5);
        expect_answer(&w, "POST", "/v1/runs", run, 201,
                      FORMAT(&w, "\"number\":%lld,", (long long)first + 1));
        map_clear(&w.stored);
        world_crash(&w);
        marathon_take_over(w.core, "F", w.now);
        note_loss(&w);
        play(&w, 5); // it hears of the lost tasks
        expect_answer(&w, "POST", "/v1/runs", run, 201, "");
        int64_t next = json_tree_integer(doc_parse(w.arena, w.answer.body.data), "number");
        assert_true(next < first || next > first + 1000000);
        finish(&w);
    }
}

static void two_losses_behind_one_lost_task_give_different_numbers(void **state)
{
    uint64_t numbers[2];
    struct world w;
    begin(&w, 1, state);
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        play(&w, 5);
        lose_state(&w);
        note_loss(&w);
        runs_skip_numbers(w.core, RUN_TASK_PREFIX "999999999.0.0.0.x.1");
        numbers[i] = w.core->runs->last_number;
        assert_in_range(numbers[i], 1009999999, INT32_MAX);
    }
    assert_int_not_equal(numbers[0], numbers[1]);
    finish(&w);
}

static void a_takeover_by_a_restored_state_is_no_loss(void **state)
{
    struct world w;
    begin(&w, 1, state);
    lose_state(&w);
    w.core->epochs->restored_at = 1;
    note_loss(&w);
    NAMES(&w, "");
    finish(&w);
}

static void a_lost_app_that_is_down_stays_with_its_user(void **state)
{
    for (int is_known = 0; is_known < 2; is_known++) {
        struct world w;
        const char *task_id = lose_anns_app(&w, state);
        if (is_known)
            inherit_note_listed(w.core, &(struct newer_task){.id = task_id, .user = "ann"});
        exit_task(&w, &w.tasks[w.task_count - 1], 1);
        play(&w, 1);
        as(&w, "zoe", "POST", "/v2/apps", ANNS "}", 409,
           is_known ? "was an app of the user 'ann'" : "whose user is not known");
        as(&w, "zoe", "PUT", "/v2/apps?plan=true", "[" ANNS ",'user':'ann'}]", 200, "");
        if (is_known)
            as(&w, "bob", "POST", "/v2/apps?force=true", ANNS "}", 403, "was another user's");
        as(&w, "ann", "POST", "/v2/apps", ANNS "}", 201, "");
        inspection = inspection_free(inspection);
        close_cluster(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tasks_without_a_definition_are_a_trouble),
        cmocka_unit_test(only_an_agent_that_has_been_away_since_the_loss_is_awaited),
        cmocka_unit_test(an_app_without_a_definition_stays_a_trouble_when_it_dies),
        cmocka_unit_test(an_order_or_the_end_of_a_job_leaves_no_trouble),
        cmocka_unit_test(only_its_owner_hears_of_an_app_without_a_definition),
        cmocka_unit_test(a_lost_state_is_a_trouble_until_it_is_accepted),
        cmocka_unit_test(accepting_a_loss_forgets_dead_apps_and_ends_no_task),
        cmocka_unit_test(a_takeover_of_an_earlier_release_is_no_trouble),
        cmocka_unit_test(an_admin_gives_a_lost_app_to_another_user_only_by_force),
        cmocka_unit_test(no_task_ends_for_a_successor_that_is_barred),
        cmocka_unit_test(a_restored_job_follows_no_other_members_job),
        cmocka_unit_test(a_lost_app_keeps_its_group_and_its_name),
        cmocka_unit_test(an_app_that_gets_its_user_back_is_not_said_to_spare_her_task),
        cmocka_unit_test(an_app_that_nothing_tells_of_needs_a_user_until_the_loss_is_accepted),
        cmocka_unit_test(new_work_of_an_admin_needs_a_user_before_and_after_the_takeover),
        cmocka_unit_test(an_app_that_was_unreachable_before_the_takeover_is_named),
        cmocka_unit_test(a_run_after_a_loss_gets_a_distant_number_and_a_warning),
        cmocka_unit_test(two_losses_behind_one_lost_task_give_different_numbers),
        cmocka_unit_test(a_takeover_by_a_restored_state_is_no_loss),
        cmocka_unit_test(a_lost_app_that_is_down_stays_with_its_user),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
