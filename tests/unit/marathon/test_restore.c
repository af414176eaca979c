// SPDX-License-Identifier: Apache-2.0
//
// Only a deletion or a wipe destroys a volume. No rollback, restore or time-out does.

#include <string.h>

#include "base/text.h"
#include "world.h"

#define AGENT "cpus:4;mem:4096;disk:1000;ports:[31000-31099]"
#define DB                                                                                         \
    "{'id':'/db','cmd':'x','cpus':1,'container':{'type':'MESOS',"                                  \
    "'volumes':[{'containerPath':'data','mode':'RW','persistent':{'size':100}}]}}"
#define SHOWN "2026-01-01T00:00:00.000Z"
#define OTHER "{'id':'/other','cmd':'x','cpus':0.1}"
#define WEB(cpus) "{'id':'/web','cmd':'x','cpus':" #cpus ",'upgradeStrategy':{'timeoutSeconds':40}}"

// JSON is written with single quotes here.
static void ask(struct world *w, const char *method, const char *path, const char *body, int status)
{
    char *text = arena_strdup(w->arena, body);
    for (char *at = text; at != NULL && *at != '\0'; at++)
        *at = *at == '\'' ? '"' : *at;
    if (world_ask(w, method, path, text) != status)
        fail_msg("%s %s: %d %s", method, path, w->answer.status, w->answer.body.data);
}

static const char *show(struct world *w, const char *path)
{
    world_get(w, path);
    return arena_strdup(w->arena, w->answer.body.data);
}

static const char *volume_of_db(struct world *w)
{
    const struct json_tree *tasks = json_tree_get(world_get(w, "/v2/apps/db/tasks"), "tasks");
    assert_int_equal(tasks->count, 1);
    return json_tree_text(json_tree_get(tasks->first, "localVolumes")->first, "persistenceId");
}

static void expect_warning(struct world *w, const char *path, const char *text)
{
    JSON_TREE_FOREACH (json_tree_get(world_get(w, path), "warnings"), one)
        if (strstr(one->text, text) != NULL)
            return;
    fail_msg("no warning '%s' in %s", text, w->answer.body.data);
}

static const char *last_deployment(struct world *w)
{
    return arena_printf(w->arena, "/v2/deployments/%s", w->answer.deployment);
}

static void lose_state(struct world *w)
{
    map_clear(&w->stored);
    world_crash(w);
    marathon_take_over(w->core, "F", w->now);
    world_store(w);
    world_crash(w); // it subscribes again
    world_pass(w, 3);
}

// ---- a restore ----

// Loses the state, and restores it while /web finds no room. Returns the volume of /db.
static const char *begin_late_restore(struct world *w)
{
    world_open_as(w, 1, "eng", AGENT);
    ask(w, "PUT", "/v2/apps", "[" DB "," OTHER "," WEB(2) "]", 200);
    world_pass(w, 3);
    const char *volume = volume_of_db(w), *backup = show(w, "/v2/groups");
    world_end_task(w, world_task(w, "/web", 0), MESOS__V1__TASK_STATE__TASK_FAILED);
    world_use(w, 0, "cpus:2", false);
    lose_state(w);
    ask(w, "PUT", "/v2/groups", backup, 200);
    return volume;
}

static void test_a_late_app_does_not_roll_a_restore_back(void **state)
{
    (void)state;
    struct world w;
    const char *volume = begin_late_restore(&w);
    world_pass(&w, 10);
    world_crash(&w);
    world_pass(&w, 90);
    assert_string_equal(volume_of_db(&w), volume);
    assert_int_equal(world_count(&w, "/other"), 1);
    expect_warning(&w, "/v2/apps/web", "restores a backup");
    world_use(&w, 0, "cpus:2", true);
    world_crash(&w);
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, "/web"), 1);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    world_close(&w);
}

static void test_a_restore_can_only_be_stopped(void **state)
{
    (void)state;
    struct world w;
    const char *volume = begin_late_restore(&w), *deployment = last_deployment(&w);
    world_pass(&w, 10);
    ask(&w, "DELETE", deployment, NULL, 409);
    ask(&w, "DELETE", arena_printf(w.arena, "%s?force=true", deployment), NULL, 202);
    world_pass(&w, 60);
    assert_string_equal(volume_of_db(&w), volume);
    assert_int_equal(world_count(&w, "/other"), 1);
    world_close(&w);
}

static void test_a_restore_from_written_definitions(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 1, "eng", AGENT);
    ask(&w, "POST", "/v2/apps", OTHER, 201);
    world_pass(&w, 3);
    lose_state(&w);
    ask(&w, "PUT", "/v2/apps", "[" OTHER "," WEB(64) "]", 200);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/other"), 1);
    world_close(&w);
}

static void test_a_release_beside_a_pasted_app_is_no_restore(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 1, "eng", AGENT);
    ask(&w, "POST", "/v2/apps", WEB(1), 201);
    world_pass(&w, 3);
    ask(&w, "PUT", "/v2/groups",
        "{'apps':[" WEB(64) ",{'id':'/new','cmd':'x','cpus':0.1,'version':'" SHOWN "',"
                            "'versionInfo':{'lastScalingAt':'" SHOWN "'}}]}",
        200);
    world_pass(&w, 90);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    assert_non_null(strstr(show(&w, "/v2/apps/web"), "\"cpus\":1"));
    world_close(&w);
}

static void test_runs_outlive_a_lost_state(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    ask(&w, "POST", "/v1/runs", "{'array':'0-2','run':{'cmd':'x','cpus':0.1}}", 201);
    world_pass(&w, 3);
    lose_state(&w);
    world_pass(&w, 1200);
    assert_int_equal(world_count(&w, NULL), 3);
    ask(&w, "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':0.1}}", 201);
    assert_int_equal(json_tree_integer(w.json, "number"), 4);
    ask(&w, "POST", "/v2/tasks/delete", arena_printf(w.arena, "{'ids':['%s']}", w.tasks[0].id),
        200);
    world_pass(&w, 3);
    assert_true(w.tasks[0].is_over);
    assert_int_equal(world_count(&w, NULL), 3);
    world_close(&w);
}

static void test_an_older_copy_of_the_state_keeps_newer_volumes(void **state)
{
    (void)state;
    struct world w;
    struct map copy = MAP_INIT;
    world_open_as(&w, 1, "eng", AGENT);
    ask(&w, "POST", "/v2/apps",
        "{'id':'/first','cmd':'x',"
        "'container':{'type':'MESOS',"
        "'volumes':[{'containerPath':'data','mode':'RW','persistent':{'size':100}}]}}",
        201);
    world_pass(&w, 3);
    MAP_FOREACH (&w.stored, entry)
        map_put(&copy, entry->key, arena_strdup(w.arena, entry->value));
    ask(&w, "POST", "/v2/apps", DB, 201);
    world_pass(&w, 3);
    const char *volume = volume_of_db(&w);
    map_free(&w.stored);
    w.stored = copy;
    world_crash(&w);
    ask(&w, "POST", "/v2/apps", WEB(64), 201); // it asks for offers
    world_pass(&w, 30);
    assert_int_equal(world_count(&w, "/db"), 1); // it runs on, unlisted
    ask(&w, "POST", "/v2/tasks/delete",
        arena_printf(w.arena, "{'ids':['%s']}", world_task(&w, "/db", 0)->id), 200);
    world_pass(&w, 3);
    assert_int_equal(world_count(&w, "/db"), 0);
    ask(&w, "POST", "/v2/apps", DB, 201);
    world_pass(&w, 3);
    assert_string_equal(volume_of_db(&w), volume);
    world_close(&w);
}

// ---- rollbacks ----

static void roll_back_a_new_app(bool is_by_user)
{
    struct world w;
    world_open_as(&w, 1, "eng", AGENT);
    ask(&w, "PUT", "/v2/apps", "[" DB "," WEB(64) "]", 200);
    const char *deployment = last_deployment(&w);
    world_pass(&w, 3);
    const char *volume = volume_of_db(&w);
    if (is_by_user)
        ask(&w, "DELETE", deployment, NULL, 200);
    world_pass(&w, 90);
    world_crash(&w);
    ask(&w, "GET", "/v2/apps/web", NULL, 404);
    assert_int_equal(world_count(&w, NULL), 0);
    expect_warning(&w, "/v2/apps/db", "kept this new app");
    ask(&w, "PUT", "/v2/apps/db", "{'instances':1}", 200);
    assert_false(json_tree_has(w.json, "warnings"));
    world_pass(&w, 3);
    assert_string_equal(volume_of_db(&w), volume);
    world_close(&w);
}

static void test_a_rollback_keeps_the_volumes_of_a_new_app(void **state)
{
    (void)state;
    roll_back_a_new_app(false);
    roll_back_a_new_app(true);
}

static void test_a_rollback_by_the_service_is_shown(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    ask(&w, "POST", "/v2/apps", WEB(1), 201);
    world_pass(&w, 3);
    ask(&w, "PUT", "/v2/apps/web", "{'cpus':64}", 200);
    world_pass(&w, 60);
    world_crash(&w);
    expect_warning(&w, "/v2/apps/web", "was rolled back: A step took longer");
    world_close(&w);
}

static void test_an_earlier_group_does_not_take_a_later_volume(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 1, "eng", AGENT);
    ask(&w, "POST", "/v2/apps", OTHER, 201);
    world_pass(&w, 3);
    const char *backup = show(&w, "/v2/groups");
    const char *back = arena_printf(w.arena, "{'version':'%s'}", json_tree_text(w.json, "version"));
    ask(&w, "POST", "/v2/apps", DB, 201);
    world_pass(&w, 3);
    ask(&w, "PUT", "/v2/groups", back, 422);
    ask(&w, "PUT", "/v2/groups", backup, 422);
    assert_non_null(strstr(w.answer.body.data, "'/db'"));
    ask(&w, "DELETE", "/v2/apps/db", NULL, 200);
    world_pass(&w, 30);
    ask(&w, "PUT", "/v2/groups", back, 200);
    assert_true(world_is_free(&w));
    world_close(&w);
}

// ---- agents that return ----

static void test_a_machine_that_was_marked_as_gone_keeps_its_volume(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 1, "eng", AGENT);
    ask(&w, "POST", "/v2/apps", DB, 201);
    world_pass(&w, 3);
    const char *volume = volume_of_db(&w);
    struct world_task *task = world_task(&w, "/db", 0);
    world_lose_agent(&w, 0);
    world_end_task(&w, task, MESOS__V1__TASK_STATE__TASK_GONE_BY_OPERATOR);
    world_pass(&w, 5);
    world_rename_agent(&w, 0);
    world_pass(&w, 30);
    assert_string_equal(volume_of_db(&w), volume);
    world_close(&w);
}

static void test_a_deleted_volume_goes_when_its_agent_returns_days_later(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 1, "eng", AGENT);
    ask(&w, "POST", "/v2/apps", DB, 201);
    world_pass(&w, 3);
    world_lose_agent(&w, 0);
    ask(&w, "DELETE", "/v2/apps/db", NULL, 200);
    world_pass(&w, 3);
    w.now.mono += NS_PER_S * 48 * 3600;
    w.now.wall += NS_PER_S * 48 * 3600;
    world_pass(&w, 3);
    world_crash(&w);
    world_rename_agent(&w, 0);
    ask(&w, "POST", "/v2/apps", WEB(64), 201); // it asks for offers
    world_pass(&w, 30);
    assert_true(world_is_free(&w));
    world_close(&w);
}

static void test_few_freed_reservations_are_remembered(void **state)
{
    (void)state;
    struct world w;
    size_t count = 0;
    world_open_as(&w, 1, "eng", AGENT);
    for (size_t i = 0; i < 2500; i++)
        map_put(&w.stored, arena_printf(w.arena, "freed/a.instance-%zu", i),
                arena_printf(w.arena, "{\"at\":%zu000}", i + 1));
    world_crash(&w);
    ask(&w, "POST", "/v2/apps", DB, 201);
    world_pass(&w, 3);
    ask(&w, "DELETE", "/v2/apps/db", NULL, 200);
    world_pass(&w, 30);
    MAP_FOREACH (&w.stored, entry)
        count += text_starts_with(entry->key, "freed/");
    assert_int_equal(count, 1251);
    assert_true(map_has(&w.stored, "freed/a.instance-2499"));
    assert_false(map_has(&w.stored, "freed/a.instance-0"));
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_late_app_does_not_roll_a_restore_back),
        cmocka_unit_test(test_a_restore_can_only_be_stopped),
        cmocka_unit_test(test_a_restore_from_written_definitions),
        cmocka_unit_test(test_a_release_beside_a_pasted_app_is_no_restore),
        cmocka_unit_test(test_runs_outlive_a_lost_state),
        cmocka_unit_test(test_an_older_copy_of_the_state_keeps_newer_volumes),
        cmocka_unit_test(test_a_rollback_keeps_the_volumes_of_a_new_app),
        cmocka_unit_test(test_a_rollback_by_the_service_is_shown),
        cmocka_unit_test(test_an_earlier_group_does_not_take_a_later_volume),
        cmocka_unit_test(test_a_machine_that_was_marked_as_gone_keeps_its_volume),
        cmocka_unit_test(test_a_deleted_volume_goes_when_its_agent_returns_days_later),
        cmocka_unit_test(test_few_freed_reservations_are_remembered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
