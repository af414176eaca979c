// SPDX-License-Identifier: Apache-2.0
//
// An older copy of the state ends no task of an app that is newer, and loses no volume.

#include <stdlib.h>

#include "older_stories.h"

#define DB                                                                                         \
    "{'id':'/db','cmd':'x','cpus':1,'container':{'type':'MESOS',"                                  \
    "'volumes':[{'containerPath':'data','mode':'RW','persistent':{'size':100}}]}}"
#define WEB "{'id':'/web','cmd':'x','cpus':0.1,'instances':2}"
#define GROUP(command, count)                                                                      \
    "{'id':'/g','apps':[{'id':'a','cmd':'" command "','cpus':0.1},"                                \
    "{'id':'b','cmd':'x','cpus':0.1,'instances':" #count ",'dependencies':['/g/a']}]}"
#define CHECKED(path)                                                                              \
    "{'id':'/web','cmd':'x','cpus':0.1,'healthChecks':[{'protocol':'HTTP','path':'" path           \
    "','intervalSeconds':2,'timeoutSeconds':1,'delaySeconds':1,'gracePeriodSeconds':10}]}"

// ---- apps ----

static void test_newer_tasks_become_instances(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", WEB, 201);
    story_save(&s);
    change(&s, "POST", "/v2/apps/web/restart", NULL, 200);
    world_end_task(w, world_task(w, "/web", 0), TASK(FAILED));
    story_pass(&s, 5);
    size_t launched = w->task_count, killed = count_killed(w);
    story_restore(&s);
    story_restart(&s);
    story_pass(&s, 1200);
    assert_int_equal(w->task_count, launched);
    assert_int_equal(count_killed(w), killed);
    for (size_t at = 0; at < 2; at++) {
        const struct world_task *task = world_task(w, "/web", at);
        assert_true(is_listed(&s, task));
        assert_non_null(strstr(w->answer.body.data,
                               arena_printf(w->arena, "[%s]", world_variable(task, "PORT0"))));
    }
    story_end(&s);
}

// The lost state had given up a task that still runs.
static void test_an_instance_keeps_the_later_of_two_tasks(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", "{'id':'/web','cmd':'x','cpus':0.1}", 201);
    story_save(&s);
    world_end_task(w, &w->tasks[0], TASK(FAILED));
    story_pass(&s, 5);
    world_send_state(w, &w->tasks[1], TASK(FAILED));
    story_pass(&s, 5);
    assert_int_equal(world_count(w, "/web"), 2);
    story_restore(&s);
    story_pass(&s, 60);
    assert_int_equal(w->task_count, 3);
    assert_true(w->tasks[1].is_killed);
    assert_true(!w->tasks[2].is_killed && is_listed(&s, &w->tasks[2]));
    story_end(&s);
}

// Two states have given the same id. The master refuses a kill that names another agent.
static void test_an_instance_follows_the_agent_of_its_task(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 2);
    change(&s, "POST", "/v2/apps", "{'id':'/web','cmd':'x','cpus':0.1}", 201);
    story_save(&s);
    unsigned first = w->tasks[0].agent;
    w->tasks[0].agent = 1 - first;
    story_restore(&s);
    const struct json_tree *task = json_tree_get(world_get(w, "/v2/tasks"), "tasks")->first;
    assert_string_equal(json_tree_text(task, "slaveId"), w->agents[1 - first].name);
    story_end(&s);
}

// Outside a deployment, a new instance would take the place.
static void test_a_restored_instance_skips_the_ids_of_its_successors(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", WEB, 201);
    story_save(&s);
    story_restore(&s);
    w->holds_tasks = true;
    change(&s, "PUT", "/v2/apps/web", "{'cmd':'y','upgradeStrategy':{'maximumOverCapacity':0}}",
           200);
    world_end_task(w, &w->tasks[0], TASK(FAILED));
    world_store(w);
    story_restart(&s);
    story_pass(&s, 10);
    size_t size = strlen(w->tasks[0].id) - strlen("1");
    unsigned long number = 0;
    for (size_t at = 1; at < w->task_count; at++)
        if (strncmp(w->tasks[at].id, w->tasks[0].id, size) == 0)
            number = strtoul(w->tasks[at].id + size, NULL, 10);
    assert_in_range(number, 10000, 1000001);
    story_end(&s);
}

static void test_an_older_health_check_spares_newer_tasks(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", CHECKED("/v1"), 201);
    story_pass(&s, 10);
    story_save(&s);
    change(&s, "PUT", "/v2/apps/web", CHECKED("/v2"), 200);
    story_pass(&s, 30);
    struct world_task *newer = world_task(w, "/web", 0);
    newer->bad_path = "/v1";
    story_restore(&s);
    story_restart(&s);
    story_pass(&s, 600);
    assert_true(!newer->is_killed && is_listed(&s, newer));
    newer->bad_path = NULL; // so the check fits it
    story_pass(&s, 10);
    newer->bad_path = "/v1";
    story_pass(&s, 600);
    assert_true(newer->is_killed);
    story_end(&s);
}

static void test_an_app_says_why_it_waits(void **state)
{
    struct story s;
    begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", WEB, 201);
    story_save(&s);
    change(&s, "PUT", "/v2/apps/web", "{'portDefinitions':[{'port':0},{'port':0}]}", 200);
    story_restore(&s);
    assert_non_null(strstr(show(&s, "/v2/apps/web"), "instances wait until then"));
    change(&s, "POST", "/v2/apps/web/restart", NULL, 200);
    story_pass(&s, 10);
    assert_non_null(strstr(show(&s, "/v2/apps/web"), "\"tasksRunning\":2"));
    story_end(&s);
}

static void test_surplus_tasks_stay_until_a_user_acts(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", WEB, 201);
    story_save(&s);
    change(&s, "PUT", "/v2/apps/web", "{'instances':4}", 200);
    change(&s, "POST", "/v2/apps", "{'id':'/later','cmd':'x','cpus':0.1}", 201);
    story_restore(&s);
    story_pass(&s, 1800);
    assert_int_equal(count_killed(w), 0);
    assert_non_null(strstr(show(&s, "/v2/apps/web"), "are orphaned"));
    world_end_task(w, world_task(w, "/web", 0), TASK(FAILED));
    story_pass(&s, 5);
    assert_int_equal(w->task_count, 5); // one of them has taken the place
    assert_int_equal(json_tree_get(world_get(w, "/v2/tasks"), "tasks")->count, 2);
    change(&s, "DELETE", "/v2/apps/web", NULL, 200);
    assert_int_equal(world_count(w, "/web"), 0);
    assert_int_equal(world_count(w, "/later"), 1);
    story_end(&s);
}

static void test_a_deployment_of_the_backup_does_not_go_on(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", WEB, 201);
    w->holds_tasks = true;
    change(&s, "PUT", "/v2/apps/web", "{'cmd':'y','upgradeStrategy':{'timeoutSeconds':40}}", 200);
    story_save(&s);
    w->holds_tasks = false;
    story_pass(&s, 100);
    size_t launched = w->task_count, killed = count_killed(w);
    story_restore(&s);
    story_pass(&s, 100);
    assert_int_equal(w->task_count, launched);
    assert_int_equal(count_killed(w), killed);
    assert_int_equal(world_count(w, "/web"), 2);
    story_end(&s);
}

// The app waits for its step, so the backup has the smaller number, and all the tasks.
static void test_a_scaling_that_had_not_begun_ends_no_task(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/groups", GROUP("x", 3), 201);
    story_pass(&s, 10);
    w->holds_tasks = true;
    world_end_task(w, world_task(w, "/g/b", 0), TASK(FAILED)); // its instance waits, and counts
    ask(&s, "PUT", "/v2/groups/g", GROUP("y", 1), 200);
    world_store(w);
    story_save(&s);
    story_restore(&s);
    w->holds_tasks = false;
    story_restart(&s);
    story_pass(&s, 200);
    assert_int_equal(world_count(w, "/g/b"), 3);
    assert_non_null(strstr(show(&s, "/v2/apps/g/b"), "keeps its 3 instances, and is not scaled"));
    change(&s, "PUT", "/v2/apps/g/b", "{'instances':1}", 200);
    assert_int_equal(world_count(w, "/g/b"), 1);
    story_end(&s);
}

static void test_the_surplus_of_a_stopped_update_ends_with_a_word(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", WEB, 201);
    change(&s, "PUT", "/v2/apps/web", "{'cmd':'y','upgradeStrategy':{'minReadySeconds':60}}", 200);
    assert_int_equal(world_count(w, "/web"), 4);
    story_save(&s);
    story_restore(&s);
    story_pass(&s, 100);
    assert_int_equal(world_count(w, "/web"), 2);
    assert_non_null(strstr(show(&s, "/v2/apps/web"), "2 of its 4 instances were ended"));
    assert_non_null(strstr(w->answer.body.data, "may have another definition"));
    story_end(&s);
}

static void test_a_stopped_deployment_hides_no_other_warning(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", WEB, 201);
    w->holds_tasks = true;
    change(&s, "PUT", "/v2/apps/web", "{'cmd':'y'}", 200);
    story_save(&s);
    w->holds_tasks = false;
    story_pass(&s, 100);
    change(&s, "PUT", "/v2/apps/web", "{'cmd':'z'}", 200);
    story_pass(&s, 100);
    story_restore(&s);
    assert_non_null(strstr(show(&s, "/v2/apps/web"), "was stopped"));
    assert_non_null(strstr(w->answer.body.data, "got tasks back"));
    story_end(&s);
}

static void test_a_task_whose_agent_returns_late(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", "{'id':'/web','cmd':'x','cpus':3}", 201);
    story_save(&s);
    world_add_agent(w);
    change(&s, "POST", "/v2/apps/web/restart", NULL, 200);
    struct world_task *newer = world_task(w, "/web", 0);
    assert_int_equal(newer->agent, 1);
    w->agents[1].is_away = true;
    story_restore(&s);
    assert_int_equal(world_task(w, "/web", 0)->agent, 0);
    w->agents[1].is_away = false; // a new master tells nothing
    story_pass(&s, 15);
    assert_int_equal(world_count(w, "/web"), 1);
    assert_true(!newer->is_killed && is_listed(&s, newer));
    story_end(&s);
}

static void test_a_drain_of_the_backup_does_not_go_on(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 2);
    change(&s, "PUT", "/v2/drains/a0", NULL, 200);
    story_save(&s);
    change(&s, "DELETE", "/v2/drains/a0", NULL, 204);
    story_restore(&s);
    change(&s, "POST", "/v2/apps", "{'id':'/web','cmd':'x','cpus':3,'instances':2}", 201);
    assert_int_equal(world_count(w, "/web"), 2);
    story_end(&s);
}

static void test_an_unlisted_pod_takes_one_place(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/pods",
           "{'id':'/p','scaling':{'kind':'fixed','instances':2},'containers':["
           "{'name':'a','exec':{'command':{'shell':'x'}},'resources':{'cpus':0.1,'mem':32}},"
           "{'name':'b','exec':{'command':{'shell':'x'}},'resources':{'cpus':0.1,'mem':32}}]}",
           201);
    story_save(&s);
    world_end_task(w, &w->tasks[0], TASK(FAILED));
    story_pass(&s, 5);
    assert_int_equal(w->task_count, 6);
    world_end_task(w, &w->tasks[2], TASK(FAILED));
    world_turn(w, 1);
    story_restore(&s);
    story_pass(&s, 30);
    assert_int_equal(world_count(w, NULL), 4);
    assert_non_null(strstr(show(&s, "/v2/pods/p::status"), "are orphaned"));
    story_end(&s);
}

static void test_a_task_without_an_app_is_shown(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    story_save(&s);
    change(&s, "POST", "/v2/apps", "{'id':'/later','cmd':'x','cpus':0.1}", 201);
    story_restore(&s);
    const char *id = world_task(w, "/later", 0)->id;
    assert_non_null(strstr(show(&s, "/v2/apps"), id));
    assert_non_null(strstr(show(&s, "/v2/tasks"), id));
    change(&s, "POST", "/v2/tasks/delete", arena_printf(w->arena, "{'ids':['%s']}", id), 200);
    assert_int_equal(world_count(w, NULL), 0);
    assert_null(strstr(show(&s, "/v2/apps"), "warnings"));
    story_end(&s);
}

static void test_a_master_that_does_not_list_tasks(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", WEB, 201);
    story_save(&s);
    change(&s, "POST", "/v2/apps/web/restart", NULL, 200);
    s.is_refused = true;
    story_restore(&s);
    assert_int_equal(world_count(w, "/web"), 2);
    assert_non_null(strstr(show(&s, "/v2/apps/web"), "are orphaned"));
    change(&s, "DELETE", "/v2/apps/web", NULL, 200);
    assert_int_equal(world_count(w, "/web"), 0);
    story_end(&s);
}

static void test_a_master_that_fails_while_it_is_asked(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    story_restart(&s);
    world_store(w);
    assert_true(s.is_asked);
    s.is_asked = false;
    marathon_disconnected(w->core, w->now);
    marathon_take_tasks(w->core, NULL, NULL, w->now);
    world_connect(w);
    world_pass(w, 1);
    assert_true(s.is_asked);
    story_end(&s);
}

// Both instances of the copy have lost their tasks, and the second has a later one. Returns that
// task. The master has refused the short list, and owes the whole one.
static struct world_task *hold_a_launch(struct story *s, void **state)
{
    struct world *w = begin(s, state, 1);
    change(s, "POST", "/v2/apps", WEB, 201);
    story_save(s);
    world_end_task(w, &w->tasks[0], TASK(FAILED));
    story_pass(s, 20);
    struct world_task *later = &w->tasks[2];
    world_end_task(w, &w->tasks[1], TASK(FAILED));
    s->is_refused = s->is_slow = true;
    story_restore(s);
    assert_true(s->is_asked && s->is_whole);
    assert_int_equal(w->task_count, 3);
    assert_int_equal(w->refused.count, 1); // in this world a filter holds until REVIVE
    return later;
}

static void expect_launch_beside(struct story *s, const struct world_task *later)
{
    story_pass(s, 1);
    assert_int_equal(s->w.task_count, 4);
    assert_string_not_equal(s->w.tasks[3].id, later->id);
}

// The core gets the same answer for a refusal and for a list that has not come in time.
static void test_a_held_launch_that_gets_no_list_asks_for_offers(void **state)
{
    struct story s;
    const struct world_task *later = hold_a_launch(&s, state);
    s.is_slow = false;
    expect_launch_beside(&s, later);
    story_pass(&s, 1200);
    assert_int_equal(count_killed(&s.w), 0);
    story_end(&s);
}

static void test_a_task_that_is_being_killed_holds_no_launch(void **state)
{
    struct story s;
    const struct world_task *later = hold_a_launch(&s, state);
    s.w.ends_slowly = true;
    ask(&s, "POST", "/v2/tasks/delete", arena_printf(s.w.arena, "{'ids':['%s']}", later->id), 200);
    expect_launch_beside(&s, later);
    assert_true(later->is_killed && !later->is_over);
    assert_true(s.is_asked);
    story_end(&s);
}

static void test_updates_of_a_task_do_not_prolong_its_hold(void **state)
{
    struct story s;
    struct world_task *later = hold_a_launch(&s, state);
    world_set_health(&s.w, later, true);
    story_pass(&s, 5);
    s.is_asked = false;
    marathon_take_tasks(s.w.core, NULL, NULL, s.w.now);
    expect_launch_beside(&s, later);
    story_end(&s);
}

// ---- volumes ----

static void test_a_volume_that_was_only_reserved_stays(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    ask(&s, "POST", "/v2/apps", DB, 201);
    while (world_is_free(w))
        world_turn(w, 1);
    assert_int_equal(w->task_count, 0);
    story_save(&s);
    story_pass(&s, 60);
    const struct json_tree *task = json_tree_get(world_get(w, "/v2/tasks"), "tasks")->first;
    const char *volume =
        json_tree_text(json_tree_get(task, "localVolumes")->first, "persistenceId");
    story_restore(&s);
    story_pass(&s, 60);
    assert_int_equal(count_killed(w), 0);
    world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    story_pass(&s, 60);
    assert_int_equal(world_count(w, "/db"), 1);
    assert_non_null(strstr(show(&s, "/v2/tasks"), volume));
    story_end(&s);
}

static void restore_under_a_newer_task(void **state, size_t forgotten)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    story_save(&s);
    change(&s, "POST", "/v2/apps/db/restart", NULL, 200);
    const struct json_tree *task = json_tree_get(world_get(w, "/v2/tasks"), "tasks")->first;
    const char *volume =
        json_tree_text(json_tree_get(task, "localVolumes")->first, "persistenceId");
    struct world_task *newer = world_task(w, "/db", 0);
    s.forgotten = forgotten;
    story_restore(&s);
    assert_true(!newer->is_killed && is_listed(&s, newer));
    assert_non_null(strstr(w->answer.body.data, volume));
    story_end(&s);
}

static void test_a_newer_task_keeps_its_volume(void **state)
{
    restore_under_a_newer_task(state, 0);
}

static void test_a_newer_task_keeps_its_volume_under_a_new_master(void **state)
{
    restore_under_a_newer_task(state, 1);
}

static void test_two_instances_on_an_agent_keep_their_volumes(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
    change(&s, "POST", "/v2/apps/db/restart", NULL, 200); // so the volumes have other ids
    story_pass(&s, 60);
    story_save(&s);
    struct world_task *const stored[] = {world_task(w, "/db", 0), world_task(w, "/db", 1)};
    for (size_t at = 0; at < 2; at++)
        world_end_task(w, stored[at], TASK(FAILED));
    story_pass(&s, 60);
    s.forgotten = w->task_count;
    s.is_mesos = true;
    story_restore(&s);
    for (size_t at = 0; at < 2; at++)
        assert_true(is_listed(&s, world_task(w, "/db", at)));
    story_end(&s);
}

// Returns the volume that the service shows for the task.
static const char *find_volume(struct story *s, const struct world_task *task)
{
    JSON_TREE_FOREACH (json_tree_get(world_get(&s->w, "/v2/tasks"), "tasks"), one)
        if (strcmp(json_tree_text(one, "id"), task->id) == 0)
            return json_tree_text(json_tree_get(one, "localVolumes")->first, "persistenceId");
    return "";
}

static void test_replaced_tasks_on_an_agent_get_their_own_volumes(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
    story_save(&s);
    change(&s, "POST", "/v2/apps/db/restart", NULL, 200);
    story_pass(&s, 60);
    const struct world_task *const tasks[] = {world_task(w, "/db", 0), world_task(w, "/db", 1)};
    const char *const volumes[] = {find_volume(&s, tasks[0]), find_volume(&s, tasks[1])};
    assert_string_not_equal(volumes[0], volumes[1]);
    story_restore(&s);
    for (size_t at = 0; at < 2; at++)
        assert_string_equal(find_volume(&s, tasks[at]), volumes[at]);
    story_end(&s);
}

// The app has room for one of two newer tasks.
static void test_the_volume_of_the_backup_goes_before_its_spare(void **state)
{
    for (size_t spare = 0; spare < 2; spare++) {
        struct story s;
        struct world *w = begin(&s, state, 1);
        change(&s, "POST", "/v2/apps", DB, 201);
        change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
        const char *id = world_task(w, "/db", spare)->id;
        change(&s, "DELETE", arena_printf(w->arena, "/v2/apps/db/tasks/%s?scale=true", id), NULL,
               200);
        const char *used = find_volume(&s, world_task(w, "/db", 0));
        story_save(&s);
        change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
        change(&s, "POST", "/v2/apps/db/restart", NULL, 200);
        story_pass(&s, 60);
        story_restore(&s);
        change(&s, "POST", "/v2/apps/db/restart", NULL, 200);
        story_pass(&s, 60);
        assert_int_equal(world_count(w, "/db"), 1);
        assert_string_equal(find_volume(&s, world_task(w, "/db", 0)), used);
        story_end(&s);
    }
}

static struct world *restore_beside_an_unlisted_volume(struct story *s, void **state)
{
    struct world *w = begin(s, state, 1);
    change(s, "POST", "/v2/apps", DB, 201);
    story_save(s);
    change(s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
    story_restore(s);
    return w;
}

static void grow_beyond_an_unlisted_task(void **state, bool restarts)
{
    struct story s;
    struct world *w = restore_beside_an_unlisted_volume(&s, state);
    const char *first = find_volume(&s, world_task(w, "/db", 0));
    change(&s, "PUT", "/v2/apps/db", "{'instances':3}", 200);
    if (restarts)
        story_restart(&s);
    story_pass(&s, 120);
    assert_int_equal(json_tree_get(world_get(w, "/v2/tasks"), "tasks")->count, 3);
    assert_non_null(strstr(w->answer.body.data, first));
    assert_int_equal(world_count(w, "/db"), 3);
    size_t reservations = 0;
    MAP_FOREACH (&w->stored, entry)
        reservations += text_starts_with(entry->key, "reservation/");
    assert_int_equal(reservations, 3);
    story_end(&s);
}

static void test_an_app_grows_beyond_its_unlisted_tasks(void **state)
{
    grow_beyond_an_unlisted_task(state, false);
    grow_beyond_an_unlisted_task(state, true);
}

static void test_a_wipe_of_an_unlisted_task_is_refused(void **state)
{
    struct story s;
    struct world *w = restore_beside_an_unlisted_volume(&s, state);
    const char *ids = arena_printf(w->arena, "{'ids':['%s','%s']}", world_task(w, "/db", 0)->id,
                                   world_task(w, "/db", 1)->id);
    change(&s, "POST", "/v2/tasks/delete?wipe=true", ids, 409);
    assert_int_equal(count_killed(w), 0);
    story_end(&s);
}

// ---- after an operator has deleted a damaged record ----

static void test_a_deleted_record_takes_no_task_or_volume_along(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 2);
    change(&s, "POST", "/v2/apps", DB, 201);
    const struct json_tree *task = json_tree_get(world_get(w, "/v2/tasks"), "tasks")->first;
    const char *volume =
        json_tree_text(json_tree_get(task, "localVolumes")->first, "persistenceId");
    ask(&s, "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x','cpus':0.1,'mem':32,'disk':0}}", 201);
    change(&s, "POST", "/v1/jobs/j/runs", NULL, 201);
    change(&s, "POST", "/v1/runs", ARRAY, 201);
    story_pass(&s, 100);
    change(&s, "POST", "/v2/apps", "{'id':'/big','cmd':'x','cpus':1000}", 201); // it never deploys
    const char *const keys[] = {"app/db", "app/big", "job/j", "batch/1"};
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        assert_non_null(map_remove(&w->stored, keys[i]));
        story_restart(&s);
        story_pass(&s, 60);
        assert_int_equal(count_killed(w), 0);
    }
    assert_int_equal(w->task_count, 3);
    MAP_FOREACH (&w->stored, entry)
        assert_false(text_starts_with(entry->key, "instance/"));
    world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    story_pass(&s, 60);
    change(&s, "POST", "/v2/apps", DB, 201);
    story_pass(&s, 60);
    assert_non_null(strstr(show(&s, "/v2/tasks"), volume));
    story_end(&s);
}

// ---- after a loss of the state ----

static void test_a_new_app_does_not_wait_for_volumes_for_good(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    story_lose_state(&s);
    story_pass(&s, 1000);
    change(&s, "POST", "/v2/apps", DB, 201);
    assert_int_equal(world_count(w, "/db"), 1);
    story_end(&s);
}

static void test_no_new_volume_is_made_while_a_node_is_away(void **state)
{
    for (unsigned returns = 0; returns < 2; returns++) {
        struct story s;
        struct world *w = begin(&s, state, 2);
        story_save(&s);
        change(&s, "POST", "/v2/apps", DB, 201);
        struct world_task *task = world_task(w, "/db", 0);
        struct world_agent *agent = &w->agents[task->agent];
        agent->is_away = true;
        story_restore(&s);
        change(&s, "POST", "/v2/apps", DB, 201);
        story_pass(&s, 2000);
        assert_int_equal(w->task_count, 1);
        agent->is_away = !returns;
        agent->is_gone = task->is_over = !returns;
        story_pass(&s, 60);
        assert_int_equal(world_count(w, "/db"), 1);
        assert_int_equal(&w->agents[world_task(w, "/db", 0)->agent] == agent, returns);
        story_end(&s);
    }
}

static void test_an_app_that_is_older_than_its_groups_rule(void **state)
{
    struct story s;
    struct world *w = begin(&s, state, 1);
    change(&s, "POST", "/v2/apps", "{'id':'/dev/old','cmd':'x','cpus':0.1}", 201);
    ask(&s, "PATCH", "/v2/groups/dev", "{'enforceRole':true}", 200);
    const char *saved = show(&s, "/v2/groups");
    story_lose_state(&s);
    change(&s, "PUT", "/v2/groups", saved, 200);
    change(&s, "PUT", "/v2/groups", saved, 200);
    assert_true(json_tree_is_true(world_get(w, "/v2/groups/dev"), "enforceRole"));
    ask(&s, "PUT", "/v2/groups/dev",
        "{'apps':[{'id':'/dev/new','cmd':'x','role':'eng','version':'2026-01-01T00:00:00.000Z'}]}",
        422);
    story_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_BOTH(test_newer_tasks_become_instances),
        WITH_BOTH(test_an_instance_keeps_the_later_of_two_tasks),
        WITH_BOTH(test_an_instance_follows_the_agent_of_its_task),
        WITH(backup, test_a_restored_instance_skips_the_ids_of_its_successors),
        WITH_BOTH(test_an_older_health_check_spares_newer_tasks),
        WITH_BOTH(test_an_app_says_why_it_waits),
        WITH_BOTH(test_surplus_tasks_stay_until_a_user_acts),
        WITH(backup, test_a_deployment_of_the_backup_does_not_go_on),
        WITH(backup, test_a_scaling_that_had_not_begun_ends_no_task),
        WITH(backup, test_the_surplus_of_a_stopped_update_ends_with_a_word),
        WITH(backup, test_a_stopped_deployment_hides_no_other_warning),
        WITH(backup, test_a_task_whose_agent_returns_late),
        WITH(backup, test_a_drain_of_the_backup_does_not_go_on),
        WITH(backup, test_an_unlisted_pod_takes_one_place),
        WITH_BOTH(test_a_task_without_an_app_is_shown),
        WITH_BOTH(test_a_master_that_does_not_list_tasks),
        WITH(plain_copy, test_a_master_that_fails_while_it_is_asked),
        WITH(plain_copy, test_a_held_launch_that_gets_no_list_asks_for_offers),
        WITH(plain_copy, test_a_task_that_is_being_killed_holds_no_launch),
        WITH(plain_copy, test_updates_of_a_task_do_not_prolong_its_hold),
        WITH_BOTH(test_a_volume_that_was_only_reserved_stays),
        WITH_BOTH(test_a_newer_task_keeps_its_volume),
        WITH(backup, test_a_newer_task_keeps_its_volume_under_a_new_master),
        WITH(backup, test_two_instances_on_an_agent_keep_their_volumes),
        WITH(backup, test_replaced_tasks_on_an_agent_get_their_own_volumes),
        WITH(backup, test_the_volume_of_the_backup_goes_before_its_spare),
        WITH(backup, test_an_app_grows_beyond_its_unlisted_tasks),
        WITH(backup, test_a_wipe_of_an_unlisted_task_is_refused),
        WITH(plain_copy, test_a_deleted_record_takes_no_task_or_volume_along),
        WITH(plain_copy, test_a_new_app_does_not_wait_for_volumes_for_good),
        WITH(backup, test_no_new_volume_is_made_while_a_node_is_away),
        WITH(plain_copy, test_an_app_that_is_older_than_its_groups_rule),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
