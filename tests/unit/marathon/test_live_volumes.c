// SPDX-License-Identifier: Apache-2.0
//
// After a lost or restored state, the successor of a live task gets that task's volume. Where that
// is in doubt, the app waits for a person.

#include <errno.h>
#include <string.h>

#include "marathon/adopt.h"
#include "marathon/definition/doc.h"
#include "marathon/volumes/reservation.h"
#include "volume_stories.h"

#define VOLUME(path, more)                                                                         \
    "{'containerPath':'" path "','mode':'RW','persistent':{'size':100" more "}}"
#define DB_ON(volumes) "{'id':'/db','cmd':'x','container':{'type':'MESOS','volumes':[" volumes "]}}"

// Returns the app's warning from `text` on, or NULL.
static const char *find_warning(struct world *w, const char *text)
{
    JSON_TREE_FOREACH (json_tree_get(world_get(w, "/v2/apps/db"), "warnings"), one)
        if (strstr(one->text, text) != NULL)
            return strstr(one->text, text);
    return NULL;
}

// The status must offer that choice.
static void choose(struct story *s, const char *volume)
{
    struct world *w = &s->w;
    assert_non_null(strstr(show_troubles(w), arena_printf(w->arena, "volume use %s", volume)));
    assert_non_null(find_warning(w, "mesos volume use"));
    const char *path = arena_printf(w->arena, "/v2/volumes/%s", volume);
    world_get(w, "/v2/volumes");
    assert_non_null(strstr(w->answer.body.data, "undecided"));
    assert_int_equal(world_ask(w, "POST", arena_printf(w->arena, "%s/use", path), NULL), 200);
    story_pass(s, 40);
    assert_null(strstr(show_troubles(w), "volume_in_doubt"));
    assert_string_equal(live_volume(w), volume);
}

// Its task's id no longer tells the label of its reservation.
static const char *deploy_with_spare(struct story *s)
{
    change(s, "POST", "/v2/apps", DB, 201);
    change(s, "POST", "/v2/apps/db/restart", NULL, 200);
    change(s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
    change(s, "PUT", "/v2/apps/db", "{'instances':1}", 200);
    return live_volume(&s->w);
}

// The spare is offered while the task is still ending.
static void define_again(struct story *s)
{
    struct world_task *task = world_task(&s->w, "/db", 0);
    s->w.ends_slowly = true;
    change(s, "POST", "/v2/apps", DB, 201);
    assert_true(task->is_killed);
    s->w.ends_slowly = false;
    world_end_task(&s->w, task, TASK(KILLED));
    story_pass(s, 5);
}

static void expect_volume_to_stay(struct story *s, const char *volume)
{
    assert_string_equal(live_volume(&s->w), volume);
    assert_null(find_warning(&s->w, "mesos volume use"));
    world_end_task(&s->w, world_task(&s->w, "/db", 0), TASK(FAILED));
    story_pass(s, 40);
    assert_string_equal(live_volume(&s->w), volume);
    story_restart(s);
    change(s, "POST", "/v2/apps/db/restart", NULL, 200);
    assert_string_equal(live_volume(&s->w), volume);
    change(s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
    change(s, "PUT", "/v2/apps/db?force=true", "{'instances':1}", 200);
    assert_string_equal(live_volume(&s->w), volume);
}

static void test_a_spare_volume_after_a_loss(void **state)
{
    (void)state;
    struct story s;
    story_begin(&s, true, 1);
    const char *volume = deploy_with_spare(&s);
    story_lose_state(&s);
    define_again(&s);
    expect_volume_to_stay(&s, volume);
    story_end(&s);
}

static void test_a_spare_volume_of_an_app_that_the_backup_lacks(void **state)
{
    (void)state;
    struct story s;
    story_begin(&s, true, 1);
    story_save(&s);
    const char *volume = deploy_with_spare(&s);
    story_restore(&s);
    define_again(&s);
    expect_volume_to_stay(&s, volume);
    story_end(&s);
}

static void note_volumes(const struct world *w, struct map *ids)
{
    for (size_t at = 0; at < w->task_count; at++) {
        const Mesos__V1__TaskInfo *info = w->tasks[at].info;
        for (size_t i = 0; !w->tasks[at].is_over && i < info->n_resources; i++)
            if (info->resources[i]->disk != NULL)
                map_put(ids, info->resources[i]->disk->persistence->id, ids);
    }
}

static void test_several_instances_keep_their_volumes(void **state)
{
    (void)state;
    struct story s;
    struct map ids = MAP_INIT;
    struct world *w = story_begin(&s, true, 2);
    change(&s, "POST", "/v2/apps", DB, 201);
    change(&s, "PUT", "/v2/apps/db", "{'instances':5}", 200);
    change(&s, "PUT", "/v2/apps/db", "{'instances':3}", 200);
    note_volumes(w, &ids);
    world_get(w, "/v2/groups");
    const char *saved = arena_strdup(w->arena, w->answer.body.data);
    story_lose_state(&s);
    change(&s, "PUT", "/v2/groups", saved, 200);
    assert_int_equal(world_count(w, "/db"), 3);
    assert_int_equal(json_tree_get(world_get(w, "/v2/tasks"), "tasks")->count, 3);
    note_volumes(w, &ids);
    assert_int_equal(ids.count, 3);
    map_free(&ids);
    story_end(&s);
}

static void test_a_machine_that_was_gone_since_the_backup(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 2);
    change(&s, "POST", "/v2/apps", DB, 201);
    story_save(&s);
    struct world_task *task = world_task(w, "/db", 0);
    world_lose_agent(w, task->agent);
    world_end_task(w, task, TASK(GONE_BY_OPERATOR));
    story_pass(&s, 40);
    world_rename_agent(w, task->agent);
    story_pass(&s, 5);
    const char *volume = live_volume(w);
    story_restore(&s);
    expect_volume_to_stay(&s, volume);
    story_end(&s);
}

static void test_an_app_that_was_created_again_since_the_backup(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    story_save(&s);
    change(&s, "DELETE", "/v2/apps/db", NULL, 200);
    change(&s, "POST", "/v2/apps", DB, 201);
    const char *volume = live_volume(w);
    story_restore(&s);
    expect_volume_to_stay(&s, volume);
    story_end(&s);
}

static void test_a_volume_that_was_wiped_since_the_backup(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    story_save(&s);
    change(&s, "DELETE", "/v2/apps/db/tasks?wipe=true", NULL, 200);
    const char *volume = live_volume(w);
    story_restore(&s);
    expect_volume_to_stay(&s, volume);
    story_end(&s);
}

// The wipe has never reached the first node, and the second is away at the restore.
static void test_a_volume_from_after_a_forgotten_wipe_is_named_when_it_returns(void **state)
{
    (void)state;
    for (int is_live = 0; is_live < 2; is_live++) {
        struct story s;
        struct world *w = story_begin(&s, true, 2);
        change(&s, "POST", "/v2/apps", DB, 201);
        story_save(&s);
        const char *wiped = live_volume(w);
        unsigned first = world_task(w, "/db", 0)->agent;
        w->agents[first].is_inactive = true;
        change(&s, "DELETE", "/v2/apps/db/tasks?wipe=true", NULL, 200);
        const char *newer = live_volume(w);
        assert_int_not_equal(world_task(w, "/db", 0)->agent, first);
        if (!is_live)
            change(&s, "PUT", "/v2/apps/db", "{'instances':0}", 200);
        world_lose_agent(w, 1 - first);
        story_restore(&s);
        w->agents[first].is_inactive = false;
        story_pass(&s, 100);
        assert_string_equal(live_volume(w), wiped);
        world_return_agent(w, 1 - first);
        story_pass(&s, 100);
        choose(&s, newer);
        story_end(&s);
    }
}

static void test_a_destroyed_volume_has_a_way_out(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    story_save(&s);
    change(&s, "DELETE", "/v2/apps/db", NULL, 200);
    story_restore(&s);
    story_pass(&s, 10);
    story_restart(&s);
    story_pass(&s, 10);
    const char *path = find_warning(w, "/v2/apps/db/tasks/");
    assert_non_null(path);
    change(&s, "DELETE", arena_strndup(w->arena, path, strcspn(path, " ")), NULL, 200);
    assert_int_equal(world_count(w, "/db"), 1);
    story_end(&s);
}

// The app keeps its data meanwhile. With other paths, its task stays and no other starts.
static void correct_volumes(const char *right, const char *wrong, bool has_other_paths)
{
    struct story s;
    struct world *w = story_begin(&s, true, 0);
    w->resources = "[{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":4}},"
                   "{\"name\":\"mem\",\"type\":\"SCALAR\",\"scalar\":{\"value\":4096}},"
                   "{\"name\":\"disk\",\"type\":\"SCALAR\",\"scalar\":{\"value\":1000}},"
                   "{\"name\":\"ports\",\"type\":\"RANGES\",\"ranges\":{\"range\":"
                   "[{\"begin\":31000,\"end\":31099}]}},"
                   "{\"name\":\"disk\",\"type\":\"SCALAR\",\"scalar\":{\"value\":500},\"disk\":"
                   "{\"source\":{\"type\":\"MOUNT\",\"mount\":{\"root\":\"/big\"}}}}]";
    world_add_agent(w);
    change(&s, "POST", "/v2/apps", right, 201);
    struct map ids = MAP_INIT;
    note_volumes(w, &ids);
    size_t count = ids.count;
    story_lose_state(&s);
    change(&s, "POST", "/v2/apps", wrong, 201);
    story_restart(&s);
    story_pass(&s, 10);
    assert_int_equal(world_count(w, "/db"), 1);
    note_volumes(w, &ids);
    assert_int_equal(w->tasks[0].is_killed, !has_other_paths);
    assert_int_equal(find_warning(w, "does not get the data") != NULL, has_other_paths);
    change(&s, "PUT", "/v2/apps/db?force=true", right, 200);
    assert_null(find_warning(w, "does not get the data"));
    assert_int_equal(json_tree_get(world_get(w, "/v2/tasks"), "tasks")->count, 1);
    note_volumes(w, &ids);
    assert_int_equal(ids.count, count);
    change(&s, "PUT", "/v2/apps/db?force=true", wrong, 422);
    map_free(&ids);
    story_end(&s);
}

static void test_a_definition_that_lacks_a_volume(void **state)
{
    (void)state;
    correct_volumes(DB_ON(VOLUME("data", "") "," VOLUME("log", "")), DB_ON(VOLUME("data", "")),
                    true);
    correct_volumes(DB_ON(VOLUME("data", "") "," VOLUME("log", ",'type':'mount'")),
                    DB_ON(VOLUME("data", "")), true);
}

static void test_a_definition_with_another_role(void **state)
{
    (void)state;
    const char *app =
        "{'cmd':'x','role':'%s','container':{'type':'MESOS','volumes':[" VOLUME("data", "") "]}}";
    struct story s;
    struct map ids = MAP_INIT;
    struct world *w = story_begin(&s, true, 1);
    const char *right = arena_printf(w->arena, app, "ops");
    const char *wrong = arena_printf(w->arena, app, "eng");
    change(&s, "PUT", "/v2/apps/ops/db", right, 201);
    note_volumes(w, &ids);
    story_lose_state(&s);
    change(&s, "PUT", "/v2/apps/ops/db", wrong, 201);
    assert_int_equal(world_count(w, "/ops/db"), 1);
    change(&s, "PUT", "/v2/apps/ops/db", right, 200);
    change(&s, "PUT", "/v2/apps/ops/db", wrong, 422);
    // Without a role, the app keeps the role of its volume, and does not get the service's.
    change(&s, "PUT", "/v2/apps/ops/db?partialUpdate=false",
           "{'cmd':'x','container':{'type':'MESOS','volumes':[" VOLUME("data", "") "]}}", 200);
    assert_int_equal(world_count(w, "/ops/db"), 1);
    note_volumes(w, &ids);
    assert_int_equal(ids.count, 1);
    map_free(&ids);
    story_end(&s);
}

static void test_a_definition_with_another_type_of_disk(void **state)
{
    (void)state;
    correct_volumes(DB_ON(VOLUME("data", ",'type':'mount'")), DB_ON(VOLUME("data", "")), false);
}

static void test_a_pod_keeps_its_volume(void **state)
{
    (void)state;
    const char *pod =
        "{'id':'/db','volumes':[{'name':'data','persistent':{'size':100}}],'containers':["
        "{'name':'a','exec':{'command':{'shell':'x'}},'resources':{'cpus':0.1,'mem':32,'disk':5}},"
        "{'name':'b','exec':{'command':{'shell':'x'}},'resources':{'cpus':0.2,'mem':32}}],"
        "'scaling':{'kind':'fixed','instances':%d}}";
    struct story s;
    struct map ids = MAP_INIT;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/pods", arena_printf(w->arena, pod, 3), 201);
    change(&s, "PUT", "/v2/pods/db", arena_printf(w->arena, pod, 1), 200);
    note_volumes(w, &ids);
    size_t before = w->task_count;
    story_lose_state(&s);
    change(&s, "POST", "/v2/pods", arena_printf(w->arena, pod, 1), 201);
    assert_int_equal(w->task_count, before + 2);
    assert_int_equal(world_count(w, NULL), 2);
    note_volumes(w, &ids);
    assert_int_equal(ids.count, 1);
    map_free(&ids);
    story_end(&s);
}

static void test_a_person_chooses_between_volumes(void **state)
{
    (void)state;
    for (int is_refused = 0; is_refused < 2; is_refused++) {
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        const char *volume = deploy_with_spare(&s);
        s.is_refused = is_refused;
        story_lose_state(&s);
        if (!is_refused)
            world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
        change(&s, "POST", "/v2/apps", DB, 201);
        story_restart(&s);
        story_pass(&s, 1000);
        assert_int_equal(world_count(w, "/db"), 0);
        choose(&s, volume);
        expect_volume_to_stay(&s, volume);
        story_end(&s);
    }
}

static void test_a_volume_that_no_app_claims_is_listed_and_removed(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    const char *path = arena_printf(w->arena, "/v2/volumes/%s", live_volume(w));
    story_lose_state(&s);
    story_pass(&s, 5);
    assert_true(doc_is(json_tree_get(world_get(w, path), "volume"), "state", "unclaimed"));
    assert_int_equal(world_ask(w, "DELETE", path, NULL), 409);
    world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    story_restart(&s);
    change(&s, "DELETE", path, NULL, 204);
    assert_true(world_is_free(w));
    story_end(&s);
}

static void test_the_status_names_jobs_that_a_backup_lacks(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    story_save(&s);
    change(&s, "POST", "/v1/runs", "{'run':{'cmd':'x'}}", 201);
    story_restore(&s);
    assert_non_null(strstr(show_troubles(w), "jobs_unlisted"));
    world_end_task(w, &w->tasks[1], TASK(FINISHED));
    assert_null(strstr(show_troubles(w), "jobs_unlisted"));
    story_end(&s);
}

static void test_a_choice_that_cannot_be_followed_is_refused(void **state)
{
    (void)state;
    struct story s;
    struct map ids = MAP_INIT;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    change(&s, "PUT", "/v2/apps/db", "{'instances':3}", 200);
    note_volumes(w, &ids);
    change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
    size_t refused = 0, launched = w->task_count;
    MAP_FOREACH (&ids, id)
        refused += reservation_choose(reservation_lookup_volume(w->core, id->key), NULL) == -EBUSY;
    story_pass(&s, 5);
    assert_true(refused == 1 && w->task_count == launched && world_count(w, "/db") == 2);
    story_lose_state(&s);
    MAP_FOREACH (&ids, id)
        assert_int_equal(reservation_choose(reservation_lookup_volume(w->core, id->key), NULL),
                         -EINVAL);
    map_free(&ids);
    story_end(&s);
}

// The master never tells that the task under the agent's former id has ended.
static void test_an_agent_that_got_another_id_since_the_backup(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    const char *volume = live_volume(w);
    struct world_task *first = world_task(w, "/db", 0);
    world_lose_agent(w, 0);
    story_pass(&s, 5);
    story_save(&s);
    world_rename_agent(w, 0);
    story_pass(&s, 40);
    change(&s, "POST", "/v2/apps/db/restart", NULL, 200);
    first->state = TASK(UNREACHABLE);
    first->is_end_known = w->is_exact = true;
    story_restore(&s);
    expect_volume_to_stay(&s, volume);
    story_end(&s);
}

// ---- data in use ----

static void test_only_a_live_task_rules_out_a_spare_of_the_backup(void **state)
{
    (void)state;
    for (int has_ended = 0; has_ended < 2; has_ended++) {
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        const char *volume = deploy_with_spare(&s);
        story_save(&s);
        if (!has_ended)
            story_restore(&s);
        world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
        if (has_ended)
            story_restore(&s);
        story_pass(&s, 10);
        assert_int_equal(world_count(w, "/db"), !has_ended);
        if (has_ended)
            choose(&s, volume);
        assert_string_equal(live_volume(w), volume);
        story_end(&s);
    }
}

static void test_a_listed_instance_keeps_its_volume(void **state)
{
    (void)state;
    for (int way = 0; way < 4; way++) {
        struct story s;
        struct world *w = story_begin(&s, way < 2, 1);
        change(&s, "POST", "/v2/apps", DB, 201);
        const char *volume = live_volume(w);
        struct world_task *listed = world_task(w, "/db", 0);
        story_save(&s);
        change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
        story_restore(&s);
        if (way % 2 == 0) {
            world_end_task(w, listed, TASK(FAILED));
            story_pass(&s, 10);
            assert_int_equal(world_count(w, "/db"), 2);
        }
        change(&s, "POST", "/v2/apps/db/restart", NULL, 200);
        expect_volume_to_stay(&s, volume);
        story_end(&s);
    }
}

static void test_a_task_that_returns_to_a_stand_in(void **state)
{
    (void)state;
    for (int way = 0; way < 4; way++) {
        struct story s;
        struct world *w = story_begin(&s, true, 2);
        story_save(&s);
        change(&s, "POST", "/v2/apps", DB, 201);
        const char *volume = live_volume(w);
        const struct world_task *old = world_task(w, "/db", 0);
        world_lose_agent(w, old->agent);
        w->agents[old->agent].is_gone = true; // the master does not list it, so nobody waits
        if (way < 2)
            story_lose_state(&s);
        else
            story_restore(&s);
        change(&s, "POST", "/v2/apps", DB, 201);
        w->agents[old->agent].is_gone = false;
        world_return_agent(w, old->agent);
        story_pass(&s, 20);
        story_restart(&s);
        story_pass(&s, 20);
        assert_false(old->is_killed);
        assert_int_equal(world_count(w, "/db"), 2);
        change(&s, "POST", "/v2/apps/db/restart?force=true", NULL, 200);
        assert_false(old->is_killed);
        if (way % 2 == 1) {
            const struct json_tree *task = json_tree_get(world_get(w, "/v2/tasks"), "tasks")->first;
            volume = json_tree_text(json_tree_get(task, "localVolumes")->first, "persistenceId");
        }
        choose(&s, volume);
        assert_int_equal(reservations_all(w->core)->count, 2);
        assert_string_equal(live_volume(w), volume);
        change(&s, "POST", "/v2/apps/db/restart", NULL, 200);
        assert_string_equal(live_volume(w), volume);
        story_end(&s);
    }
}

static void test_a_newer_volume_beside_that_of_the_backup_is_a_choice(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    story_save(&s);
    change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
    change(&s, "DELETE",
           arena_printf(w->arena, "/v2/apps/db/tasks/%s?scale=true", world_task(w, "/db", 0)->id),
           NULL, 200);
    const char *volume = live_volume(w);
    world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    story_restore(&s);
    story_pass(&s, 60);
    assert_int_equal(world_count(w, "/db"), 0);
    choose(&s, volume);
    expect_volume_to_stay(&s, volume);
    story_end(&s);
}

static void test_a_definition_with_a_further_volume_is_told(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    const char *volume = live_volume(w);
    story_lose_state(&s);
    change(&s, "POST", "/v2/apps", DB_ON(VOLUME("data", "") "," VOLUME("log", "")), 201);
    assert_non_null(find_warning(w, "does not get the data"));
    assert_true(w->task_count == 1 && !w->tasks[0].is_killed);
    change(&s, "DELETE", "/v2/apps/db", NULL, 200);
    define_and_expect(&s, volume);
    assert_null(find_warning(w, "does not get the data"));
    story_end(&s);
}

// That warning advises a deletion, which would destroy the volumes that the app gets a moment
// later.
static void test_a_fitting_definition_is_not_told_to_be_deleted(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    story_save(&s);
    change(&s, "POST", "/v2/apps", DB, 201);
    const char *volume = live_volume(w);
    change(&s, "PUT", "/v2/apps/db", "{'instances':0}", 200);
    story_restore(&s);
    world_get(w, "/v2/apps");
    assert_non_null(strstr(w->answer.body.data, "no app claims them"));
    change(&s, "POST", "/v2/apps", DB, 201);
    assert_null(strstr(w->answer.body.data, "delete it"));
    assert_string_equal(live_volume(w), volume);
    story_end(&s);
}

static void test_the_way_to_a_former_framework_names_its_price(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    marathon_note_predecessor(w->core, "former", false);
    change(&s, "POST", "/v2/apps", DB, 201);
    assert_non_null(strstr(w->answer.body.data, "pods, which destroys their volumes"));
    story_end(&s);
}

static void test_an_app_that_was_created_again_with_other_volumes(void **state)
{
    (void)state;
    const char *two = DB_ON(VOLUME("data", "") "," VOLUME("log", ""));
    for (int has_more = 0; has_more < 2; has_more++) {
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        change(&s, "POST", "/v2/apps", has_more ? DB : two, 201);
        story_save(&s);
        change(&s, "DELETE", "/v2/apps/db", NULL, 200);
        change(&s, "POST", "/v2/apps", has_more ? two : DB, 201);
        const char *volume = live_volume(w);
        story_restore(&s);
        if (has_more) {
            change(&s, "PUT", "/v2/apps/db?force=true", two, 200);
        } else {
            assert_non_null(find_warning(w, "are orphaned")); // it lacks the backup's volumes
            change(&s, "DELETE", "/v2/apps/db", NULL, 200);
            change(&s, "POST", "/v2/apps", DB, 201);
        }
        assert_string_equal(live_volume(w), volume);
        story_end(&s);
    }
}

static void test_a_pod_with_a_destroyed_volume_has_a_way_out(void **state)
{
    (void)state;
    for (int is_list = 0; is_list < 2; is_list++) {
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        change(&s, "POST", "/v2/pods",
               "{'id':'/db','volumes':[{'name':'data','persistent':{'size':100}}],'containers':["
               "{'name':'a','exec':{'command':{'shell':'x'}},'resources':{'cpus':0.1,'mem':32}}]}",
               201);
        story_save(&s);
        change(&s, "DELETE", "/v2/pods/db", NULL, 202);
        story_restore(&s);
        story_pass(&s, 10);
        world_get(w, "/v2/pods/db::status");
        const char *path = strstr(w->answer.body.data, "/v2/pods/db::instances/");
        assert_non_null(path);
        path = arena_strndup(w->arena, path, strcspn(path, " "));
        assert_true(json_tree_has(world_get(w, "/v2/pods/::status")->first, "warnings"));
        const char *id = strrchr(path, '/') + 1;
        if (is_list)
            change(&s, "DELETE", "/v2/pods/db::instances?wipe=true",
                   arena_printf(w->arena, "['%.*s']", (int)strcspn(id, "?"), id), 200);
        else
            change(&s, "DELETE", path, NULL, 200);
        assert_int_equal(world_count(w, NULL), 1);
        story_end(&s);
    }
}

// The task outlives the restore, and its successor gets its volume.
static void restore_without_list(struct story *s)
{
    struct world_task *later = world_task(&s->w, "/db", 0);
    const char *volume = live_volume(&s->w);
    s->is_refused = true;
    story_restore(s);
    story_pass(s, 1200);
    assert_false(later->is_killed);
    world_end_task(&s->w, later, TASK(FAILED));
    story_pass(s, 200);
    assert_string_equal(live_volume(&s->w), volume);
    story_end(s);
}

static void test_an_unlisted_task_hands_its_volume_on(void **state)
{
    struct story s;
    struct world *w = story_begin(&s, false, 1);
    (void)state;
    change(&s, "POST", "/v2/apps", DB, 201);
    change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
    change(&s, "POST", "/v2/tasks/delete?scale=true",
           arena_printf(w->arena, "{'ids':['%s']}", w->tasks[0].id), 200);
    story_save(&s);
    world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    story_pass(&s, 30);
    restore_without_list(&s);
}

static bool is_stored_as_unused(const struct world *w)
{
    MAP_FOREACH (&w->stored, entry)
        if (strstr(entry->value, "\"used\":false") != NULL)
            return true;
    return false;
}

static void test_an_unlisted_first_task_hands_its_volume_on(void **state)
{
    struct story s;
    struct world *w = story_begin(&s, false, 1);
    (void)state;
    assert_int_equal(
        world_ask(w, "POST", "/v2/apps",
                  "{\"id\":\"/"
                  "db\",\"cmd\":\"x\",\"container\":{\"type\":\"MESOS\",\"volumes\":[{"
                  "\"containerPath\":\"data\",\"mode\":\"RW\",\"persistent\":{\"size\":100}}]}}"),
        201);
    for (int turn = 0; turn < 600 && !is_stored_as_unused(w); turn++)
        world_turn(w, 1);
    assert_true(is_stored_as_unused(w));
    story_save(&s);
    story_pass(&s, 3);
    restore_without_list(&s);
}

// Otherwise its warning would advise a wipe, for an agent that is gone.
static void test_a_volume_follows_an_agent_without_offers(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    change(&s, "PUT", "/v2/apps/db", "{'instances':0}", 200);
    story_save(&s);
    world_rename_agent(w, 0);
    w->agents[0].is_deactivated = true;
    story_restore(&s);
    story_pass(&s, 5);
    const struct json_tree *row = json_tree_get(world_get(w, "/v2/volumes"), "volumes")->first;
    assert_string_equal(json_tree_text(row, "agentId"), w->agents[0].name);
    story_end(&s);
}

static void test_only_destroyed_volumes_leave_no_choice(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    deploy_with_spare(&s);
    story_save(&s);
    change(&s, "DELETE", "/v2/apps/db", NULL, 200);
    story_restore(&s);
    story_pass(&s, 40);
    assert_null(find_warning(w, "mesos volume use"));
    for (int round = 0; round < 2 && world_count(w, "/db") == 0; round++) {
        const char *path = find_warning(w, "/v2/apps/db/tasks/");
        assert_non_null(path);
        change(&s, "DELETE", arena_strndup(w->arena, path, strcspn(path, " ")), NULL, 200);
        story_pass(&s, 40);
    }
    assert_int_equal(world_count(w, "/db"), 1);
    story_end(&s);
}

// The agent is not offered, and the state has no reservation.
static void test_the_idle_volume_of_a_late_agent_is_listed(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, false, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    const char *volume = live_volume(w);
    change(&s, "PUT", "/v2/apps/db", "{'instances':0}", 200);
    world_lose_agent(w, 0);
    story_lose_state(&s);
    story_pass(&s, 100);
    w->agents[0].is_deactivated = true;
    world_return_agent(w, 0);
    story_pass(&s, 100);
    world_get(w, "/v2/volumes");
    assert_non_null(strstr(w->answer.body.data, volume));
    story_end(&s);
}

static void test_the_loss_of_a_task_makes_no_choice(void **state)
{
    (void)state;
    for (int is_away = 0; is_away < 2; is_away++) {
        struct story s;
        struct world *w = story_begin(&s, false, 2);
        change(&s, "POST", "/v2/apps", DB_WITH(3, 100), 201);
        const char *volume = live_volume(w);
        change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
        struct world_task *first = &w->tasks[0], *second = &w->tasks[1];
        story_lose_state(&s);
        change(&s, "POST", "/v2/apps", DB_WITH(3, 100), 201);
        if (is_away)
            world_lose_agent(w, first->agent);
        else
            world_end_task(w, first, TASK(FAILED));
        story_pass(&s, 100);
        assert_false(second->is_killed);
        if (is_away)
            world_return_agent(w, first->agent);
        story_pass(&s, 5);
        choose(&s, volume);
        story_end(&s);
    }
}

static void destroy_volume(struct world *w, const char *path)
{
    Mesos__V1__Resource **all;
    size_t count = resources_to_proto(w->agents[0].left, w->arena, RESOURCES_OLD_FORM, false, &all);
    for (size_t i = 0; i < count; i++) {
        AUTO_RESOURCES struct resources *volume = NULL;
        if (all[i]->disk == NULL || strcmp(all[i]->disk->volume->container_path, path) != 0)
            continue;
        assert_int_equal(resources_from_proto(&all[i], 1, &volume, NULL), 0);
        resources_subtract(w->agents[0].left, volume);
    }
}

// After a move, a person removes the old copies one by one.
static void test_an_instance_that_lacks_one_volume_has_a_way_out(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps",
           "{'id':'/"
           "db','cmd':'x','container':{'volumes':[{'containerPath':'a','persistent':{'size':9}},"
           "{'containerPath':'b','persistent':{'size':9}}]}}",
           201);
    story_save(&s);
    change(&s, "PUT", "/v2/apps/db", "{'instances':0}", 200);
    destroy_volume(w, "b");
    story_restore(&s);
    story_pass(&s, 70);
    world_get(w, "/v2/apps/db");
    story_pass(&s, 5);
    world_get(w, "/v2/apps/db");
    const char *text = strstr(w->answer.body.data, "has only some of its volumes: db#a#");
    assert_non_null(text);
    assert_null(strstr(text, "db#b#"));
    assert_int_equal(world_count(w, "/db"), 0);
    text = strstr(text, "/v2/apps/db/tasks/");
    change(&s, "DELETE", arena_strndup(w->arena, text, strcspn(text, " ")), NULL, 200);
    story_pass(&s, 40);
    assert_int_equal(world_count(w, "/db"), 1);
    story_end(&s);
}

static void replace_an_unreachable_instance(bool fails_over)
{
    struct story s;
    struct world *w = story_begin(&s, true, 3);
    change(&s, "POST", "/v2/apps", DB_WITH(3, 100), 201);
    const char *volume = live_volume(w);
    story_save(&s);
    change(&s, "PUT", "/v2/apps/db", "{'instances':3}", 200);
    world_lose_agent(w, w->tasks[0].agent);
    story_restore(&s);
    story_pass(&s, 100);
    change(&s, "PUT", "/v2/apps/db?force=true", "{'instances':2,'cmd':'y'}", 200);
    if (fails_over)
        story_restart(&s);
    world_return_agent(w, w->tasks[0].agent);
    story_pass(&s, 40);
    assert_non_null(strstr(show_troubles(w), arena_printf(w->arena, "volume use %s", volume)));
    story_end(&s);
}

static void test_replacing_an_unreachable_instance_makes_no_choice(void **state)
{
    (void)state;
    replace_an_unreachable_instance(false);
    replace_an_unreachable_instance(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_instance_that_lacks_one_volume_has_a_way_out),
        cmocka_unit_test(test_only_destroyed_volumes_leave_no_choice),
        cmocka_unit_test(test_a_volume_follows_an_agent_without_offers),
        cmocka_unit_test(test_the_idle_volume_of_a_late_agent_is_listed),
        cmocka_unit_test(test_the_loss_of_a_task_makes_no_choice),
        cmocka_unit_test(test_replacing_an_unreachable_instance_makes_no_choice),
        cmocka_unit_test(test_a_spare_volume_after_a_loss),
        cmocka_unit_test(test_a_spare_volume_of_an_app_that_the_backup_lacks),
        cmocka_unit_test(test_several_instances_keep_their_volumes),
        cmocka_unit_test(test_a_machine_that_was_gone_since_the_backup),
        cmocka_unit_test(test_a_fitting_definition_is_not_told_to_be_deleted),
        cmocka_unit_test(test_the_way_to_a_former_framework_names_its_price),
        cmocka_unit_test(test_an_app_that_was_created_again_since_the_backup),
        cmocka_unit_test(test_a_volume_that_was_wiped_since_the_backup),
        cmocka_unit_test(test_a_volume_from_after_a_forgotten_wipe_is_named_when_it_returns),
        cmocka_unit_test(test_a_destroyed_volume_has_a_way_out),
        cmocka_unit_test(test_a_definition_that_lacks_a_volume),
        cmocka_unit_test(test_a_definition_with_another_role),
        cmocka_unit_test(test_a_definition_with_another_type_of_disk),
        cmocka_unit_test(test_a_pod_keeps_its_volume),
        cmocka_unit_test(test_a_person_chooses_between_volumes),
        cmocka_unit_test(test_a_volume_that_no_app_claims_is_listed_and_removed),
        cmocka_unit_test(test_the_status_names_jobs_that_a_backup_lacks),
        cmocka_unit_test(test_a_choice_that_cannot_be_followed_is_refused),
        cmocka_unit_test(test_an_agent_that_got_another_id_since_the_backup),
        cmocka_unit_test(test_only_a_live_task_rules_out_a_spare_of_the_backup),
        cmocka_unit_test(test_a_listed_instance_keeps_its_volume),
        cmocka_unit_test(test_a_task_that_returns_to_a_stand_in),
        cmocka_unit_test(test_a_newer_volume_beside_that_of_the_backup_is_a_choice),
        cmocka_unit_test(test_a_definition_with_a_further_volume_is_told),
        cmocka_unit_test(test_an_app_that_was_created_again_with_other_volumes),
        cmocka_unit_test(test_a_pod_with_a_destroyed_volume_has_a_way_out),
        cmocka_unit_test(test_an_unlisted_task_hands_its_volume_on),
        cmocka_unit_test(test_an_unlisted_first_task_hands_its_volume_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
