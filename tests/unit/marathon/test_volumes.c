// SPDX-License-Identifier: Apache-2.0
//
// Persistent volumes: instances return to theirs, and nothing stays reserved that nobody needs, no
// matter when the service was killed. And apps in roles of their own.

#include <stdio.h>
#include <string.h>

#include "copies.h"
#include "model/value.h"

#define AGENT "cpus:4;mem:4096;disk:1000;ports:[31000-31099]"
#define APP                                                                                        \
    "{\"id\":\"/db\",\"cmd\":\"x\",\"cpus\":1,\"instances\":%d,\"container\":{\"type\":\"MESOS\"," \
    "\"volumes\":[{\"containerPath\":\"data\",\"mode\":\"RW\",\"persistent\":{\"size\":100}}]}}"

// The volume of one of the app's tasks.
static const char *volume_of(struct world *w, size_t index)
{
    const struct json_tree *task = json_tree_get(world_get(w, "/v2/apps/db/tasks"), "tasks")->first;
    for (; index > 0; index--)
        task = task->next;
    const struct json_tree *volumes = json_tree_get(task, "localVolumes");
    assert_int_equal(volumes->count, 1);
    assert_string_equal(json_tree_text(volumes->first, "containerPath"), "data");
    return json_tree_text(volumes->first, "persistenceId");
}

static void start(struct world *w, int instances)
{
    char app[1000];
    snprintf(app, sizeof(app), APP, instances);
    assert_int_equal(world_ask(w, "POST", "/v2/apps", app), 201);
    world_turn(w, 10);
    assert_int_equal(world_count(w, "/db"), instances);
}

static void report_creation(struct world *w, const struct world_task *task,
                            Mesos__V1__OperationState state)
{
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__UpdateOperationStatus update =
        MESOS__V1__SCHEDULER__EVENT__UPDATE_OPERATION_STATUS__INIT;
    Mesos__V1__OperationStatus status = MESOS__V1__OPERATION_STATUS__INIT;
    Mesos__V1__OperationID id = MESOS__V1__OPERATION_ID__INIT;
    // The first reservation has the id of its instance.
    id.value = arena_printf(w->arena, "%.*s/create", (int)(strstr(task->id, "._app") - task->id),
                            task->id);
    status.operation_id = &id;
    status.state = state;
    status.message = arena_strdup(w->arena, "no disk");
    update.status = &status;
    event.type = MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE_OPERATION_STATUS;
    event.update_operation_status = &update;
    marathon_take_event(w->core, &event, w->now);
}

// The master offers a volume before the agent has made it, so the launch comes before the failure.
static void test_volume_that_was_not_made(void **state)
{
    (void)state;
    for (int has_run = 0; has_run <= 1; has_run++) {
        struct world w;
        world_open_as(&w, 2, "eng", AGENT);
        w.holds_tasks = !has_run;
        start(&w, 1);
        const char *volume = volume_of(&w, 0);
        struct world_task *first = world_task(&w, "/db", 0);
        report_creation(&w, first, MESOS__V1__OPERATION_STATE__OPERATION_FAILED);
        world_end_task(&w, first, MESOS__V1__TASK_STATE__TASK_DROPPED);
        world_pass(&w, 5);
        // A volume on which a task has run is kept, whatever the agent says.
        assert_int_equal(strcmp(volume_of(&w, 0), volume) == 0, has_run);
        assert_int_equal(world_task(&w, "/db", 0)->agent == first->agent, has_run);
        world_close(&w);
    }
}

static void test_return(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 3, "eng", AGENT);
    start(&w, 1);
    const char *volume = volume_of(&w, 0);
    const struct json_tree *app = json_tree_get(world_get(&w, "/v2/apps/db"), "app");
    const struct json_tree *strategy = json_tree_get(app, "upgradeStrategy");
    assert_string_equal(json_tree_text(strategy, "minimumHealthCapacity"), "0.5");
    assert_string_equal(json_tree_text(strategy, "maximumOverCapacity"), "0.0");
    assert_string_equal(json_tree_text(app, "unreachableStrategy"), "disabled");

    // It dies; it is scaled down and up; the service is killed.
    int32_t agent = (int32_t)world_task(&w, "/db", 0)->agent;
    world_end_task(&w, world_task(&w, "/db", 0), MESOS__V1__TASK_STATE__TASK_FAILED);
    world_pass(&w, 3);
    assert_string_equal(volume_of(&w, 0), volume);
    assert_int_equal(world_task(&w, "/db", 0)->agent, agent);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/db", "{\"instances\":0}"), 200);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, NULL), 0);
    assert_false(world_is_free(&w));
    world_crash(&w);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/db", "{\"instances\":2}"), 200);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, NULL), 2);
    const char *first = volume_of(&w, 0), *second = volume_of(&w, 1);
    assert_string_not_equal(first, second);
    assert_true(strcmp(first, volume) == 0 || strcmp(second, volume) == 0);

    // An upgrade ends each before it starts its successor, on the same volumes.
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/db", "{\"env\":{\"A\":\"1\"}}"), 200);
    for (int i = 0; i < 50; i++) {
        world_turn(&w, 1);
        assert_in_range(world_count(&w, NULL), 1, 2);
    }
    assert_int_equal(json_tree_get(world_get(&w, "/v2/deployments"), "x")->count, 0);
    assert_int_equal(w.json->count, 0);
    assert_true(strcmp(volume_of(&w, 0), first) == 0 || strcmp(volume_of(&w, 1), first) == 0);
    assert_true(strcmp(volume_of(&w, 0), second) == 0 || strcmp(volume_of(&w, 1), second) == 0);

    assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/db", NULL), 200);
    world_pass(&w, 30);
    assert_int_equal(world_count(&w, NULL), 0);
    assert_true(world_is_free(&w));
    assert_false(w.wants_offers); // all is done
    world_close(&w);
}

// The agent is away: nobody takes the place of an instance whose data lie there.
static void test_away(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 2, "eng", AGENT);
    start(&w, 1);
    const char *volume = volume_of(&w, 0);
    unsigned agent = world_task(&w, "/db", 0)->agent;
    world_lose_agent(&w, agent);
    world_pass(&w, 600);
    assert_int_equal(world_count(&w, NULL), 0);
    world_return_agent(&w, agent);
    world_pass(&w, 1);
    assert_int_equal(world_count(&w, NULL), 1);
    assert_string_equal(volume_of(&w, 0), volume);
    // A removal that is taken back in time leaves the data where they are.
    assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/db", NULL), 200);
    const char *removal =
        arena_printf(w.arena, "/v2/deployments/%s", json_tree_text(w.json, "deploymentId"));
    world_store(&w);
    assert_int_equal(world_ask(&w, "DELETE", removal, NULL), 200);
    world_pass(&w, 3);
    assert_int_equal(world_count(&w, NULL), 1);
    assert_string_equal(volume_of(&w, 0), volume);
    // But for an operator who says that it will not come back.
    struct world_task *task = world_task(&w, "/db", 0);
    world_lose_agent(&w, agent);
    world_end_task(&w, task, MESOS__V1__TASK_STATE__TASK_GONE_BY_OPERATOR);
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, NULL), 1);
    assert_string_not_equal(volume_of(&w, 0), volume);
    world_close(&w);
}

static void test_wipe_one_that_waits(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 2, "eng", AGENT);
    start(&w, 1);
    const char *volume = volume_of(&w, 0);
    struct world_task *task = world_task(&w, "/db", 0);
    world_lose_agent(&w, task->agent);
    world_end_task(&w, task, MESOS__V1__TASK_STATE__TASK_LOST);
    world_pass(&w, 600);
    assert_int_equal(world_count(&w, NULL), 0);
    const struct json_tree *app = json_tree_get(world_get(&w, "/v2/apps/db"), "app");
    const char *path =
        arena_printf(w.arena, "/v2/apps/db/tasks/%s",
                     json_tree_text(json_tree_get(app, "lastTaskFailure"), "taskId"));
    assert_int_equal(world_ask(&w, "DELETE", path, NULL), 404);
    assert_int_equal(world_ask(&w, "DELETE", arena_printf(w.arena, "%s?wipe=true", path), NULL),
                     200);
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, NULL), 1);
    assert_string_not_equal(volume_of(&w, 0), volume);
    world_close(&w);
}

// An agent that has lost its id still has its volumes, and the instance returns to them.
static void test_another_id(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 2, "eng", AGENT);
    start(&w, 1);
    const char *volume = volume_of(&w, 0);
    unsigned agent = world_task(&w, "/db", 0)->agent;
    world_lose_agent(&w, agent);
    world_pass(&w, 60);
    world_rename_agent(&w, agent);
    world_pass(&w, 10);
    assert_int_equal(world_count(&w, NULL), 1);
    assert_int_equal(world_task(&w, "/db", 0)->agent, agent);
    assert_string_equal(volume_of(&w, 0), volume);
    world_crash(&w);
    world_pass(&w, 10);
    assert_int_equal(world_count(&w, NULL), 1);
    assert_string_equal(volume_of(&w, 0), volume);
    world_close(&w);
}

static void test_wipe(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 1, "eng", AGENT);
    start(&w, 3);
    const char *volumes[] = {volume_of(&w, 0), volume_of(&w, 1), volume_of(&w, 2)};
    assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/db/tasks?wipe=true", NULL), 200);
    world_pass(&w, 30);
    assert_int_equal(world_count(&w, NULL), 3);
    for (size_t i = 0; i < 9; i++)
        assert_string_not_equal(volume_of(&w, i / 3), volumes[i % 3]);
    // No more is reserved than three of them need.
    int64_t disk = resources_scalar(w.agents[0].left, "disk");
    assert_int_equal(disk, 700 * 1000);
    assert_true(world_is_free(&w));
    world_close(&w);
}

// Returns how much is reserved on the first agent, with what its live tasks hold.
static double count_reserved(struct world *w, const char *name)
{
    AUTO_RESOURCES struct resources *all = resources_reserved(w->agents[0].left, NULL);
    for (size_t i = 0; i < w->task_count; i++) {
        AUTO_RESOURCES struct resources *used = NULL;
        const Mesos__V1__TaskInfo *info = w->tasks[i].info;
        assert_int_equal(resources_from_proto(info->resources, info->n_resources, &used, NULL), 0);
        if (!w->tasks[i].is_over)
            resources_add(all, used);
    }
    return scalar_to_double(resources_scalar(all, name));
}

static void resize(struct world *w, const char *body)
{
    assert_int_equal(world_ask(w, "PUT", "/v2/apps/db?force=true", body), 200);
    world_pass(w, 10);
}

static const char *show_volume(struct world *w)
{
    const struct json_tree *task = json_tree_get(world_get(w, "/v2/tasks"), "tasks")->first;
    return json_tree_text(json_tree_get(task, "localVolumes")->first, "persistenceId");
}

static void begin_resizing(struct world *w)
{
    world_open_as(w, 1, "eng", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    assert_int_equal(world_ask(w, "POST", "/v2/apps",
                               "{\"id\":\"/db\",\"cmd\":\"x\",\"cpus\":1,\"mem\":64,\"container\":"
                               "{\"type\":\"MESOS\",\"volumes\":[{\"containerPath\":\"data\","
                               "\"mode\":\"RW\",\"persistent\":{\"size\":100}}]}}"),
                     201);
    world_pass(w, 3);
}

static void test_the_reservation_follows_the_definition(void **state)
{
    (void)state;
    struct world w;
    begin_resizing(&w);
    const char *volume = show_volume(&w);
    resize(&w, "{\"cpus\":0.5,\"mem\":256,\"disk\":50}");
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    assert_true(count_reserved(&w, "cpus") == 0.5 && count_reserved(&w, "mem") == 256);
    assert_true(count_reserved(&w, "disk") == 150);

    resize(&w, "{\"mem\":5000}");
    assert_int_equal(world_count(&w, "/db"), 0);
    world_get(&w, "/v2/apps/db");
    assert_non_null(strstr(w.answer.body.data, "waits for room on the agent a0"));
    resize(&w, "{\"mem\":256,\"disk\":0}");
    assert_int_equal(world_count(&w, "/db"), 1);
    assert_true(count_reserved(&w, "mem") == 256 && count_reserved(&w, "disk") == 100);
    assert_string_equal(show_volume(&w), volume);
    world_close(&w);
}

static void test_a_reservation_with_only_its_volume_is_completed(void **state)
{
    (void)state;
    struct world w;
    Mesos__V1__Resource **left;
    begin_resizing(&w);
    const char *volume = show_volume(&w);
    resize(&w, "{\"instances\":0}");
    size_t count = resources_to_proto(w.agents[0].left, w.arena, RESOURCES_OLD_FORM, false, &left);
    for (size_t i = 0; i < count; i++) {
        if (left[i]->disk == NULL) {
            left[i]->reservation = NULL;
            left[i]->role = NULL;
        }
    }
    resources_free(w.agents[0].left);
    assert_int_equal(resources_from_proto(left, count, &w.agents[0].left, NULL), 0);
    resize(&w, "{\"instances\":1}");
    assert_string_equal(show_volume(&w), volume);
    assert_true(count_reserved(&w, "cpus") == 1 && count_reserved(&w, "mem") == 64);
    assert_string_not_equal(world_variable(world_task(&w, "/db", 0), "PORT0"), "0");
    assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/db", NULL), 200);
    world_pass(&w, 30);
    assert_true(world_is_free(&w));
    world_close(&w);
}

static void test_a_reservation_that_a_crash_kept_from_the_master_is_made_again(void **state)
{
    (void)state;
    struct world w;
    begin_resizing(&w);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/db", "{\"instances\":2}"), 200);
    struct resources *before = resources_copy(w.agents[0].left);
    for (int turn = 0; turn < 100 && resources_is_equal(before, w.agents[0].left); turn++)
        world_turn(&w, 1);
    resources_free(w.agents[0].left);
    w.agents[0].left = before; // as if the call had not arrived
    world_crash(&w);
    world_pass(&w, 10);
    assert_int_equal(world_count(&w, "/db"), 1);
    world_pass(&w, 15);
    assert_int_equal(world_count(&w, "/db"), 2);
    world_close(&w);
}

// The volumes and the role cannot change; all else can.
static void test_changes(void **state)
{
    (void)state;
    static const struct {
        const char *change;
        int status;
    } rows[] = {
        {"{\"container\":{\"type\":\"MESOS\"}}", 422},
        {"{\"upgradeStrategy\":{\"maximumOverCapacity\":1}}", 422},
        {"{\"unreachableStrategy\":{\"inactiveAfterSeconds\":1,\"expungeAfterSeconds\":1}}", 422},
        {"{\"labels\":{\"a\":\"b\"},\"cmd\":\"y\"}", 200},
    };
    struct world w;
    world_open_as(&w, 1, "eng", AGENT);
    start(&w, 1);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        if (world_ask(&w, "PUT", "/v2/apps/db", rows[i].change) != rows[i].status)
            fail_msg("%s: %s", rows[i].change, w.answer.body.data);
    world_close(&w);
    // Without a volume yet, anything can.
    char app[1000];
    snprintf(app, sizeof(app), APP, 1);
    world_open_as(&w, 1, "eng", "cpus:0.5;mem:4096;disk:1000;ports:[31000-31099]");
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", app), 201);
    world_turn(&w, 10);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/db?force=true", "{\"cpus\":0.5}"), 200);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, "/db"), 1);
    world_close(&w);
}

// Killed after so many turns, with or without what it had asked for last.
static void live_with_crash(unsigned when, bool loses_calls)
{
    struct world w;
    char app[1000];
    unsigned turn = 0;
    world_open_as(&w, 2, "eng", AGENT);
    snprintf(app, sizeof(app), APP, 2);
    for (unsigned step = 0; step < 4; step++) {
        if (step == 0)
            assert_int_equal(world_ask(&w, "POST", "/v2/apps", app), 201);
        else if (step == 1)
            assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/db/tasks?wipe=true", NULL), 200);
        else if (step == 2)
            assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/db", NULL), 200);
        for (unsigned i = 0; i < 8; i++, turn++) {
            w.loses_calls = loses_calls && turn == when;
            if (turn == when) {
                world_store(&w);
                world_crash(&w);
                w.loses_calls = false;
            }
            world_turn(&w, 1);
        }
        world_pass(&w, 40);
        if (step < 2 && world_count(&w, "/db") != 2)
            fail_msg("killed at %u: %zu run in step %u", when, world_count(&w, "/db"), step);
    }
    if (world_count(&w, NULL) > 0 || !world_is_free(&w))
        fail_msg("killed at %u%s: something is left", when, loses_calls ? ", with its calls" : "");
    world_close(&w);
}

static void test_crashes(void **state)
{
    (void)state;
    for (unsigned when = 0; when < 26; when++) {
        live_with_crash(when, false);
        live_with_crash(when, true);
    }
}

// The master never hears of it: after a while it is asked for anew.
static void test_lost(void **state)
{
    (void)state;
    struct world w;
    char app[1000];
    world_open_as(&w, 2, "eng", AGENT);
    snprintf(app, sizeof(app), APP, 1);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", app), 201);
    w.loses_calls = true;
    world_turn(&w, 1);
    w.loses_calls = false;
    for (size_t i = 0; i < w.agent_count; i++)
        w.agents[i].is_offered = false; // they are rescinded
    world_pass(&w, 30);
    assert_int_equal(world_count(&w, "/db"), 1);
    world_close(&w);
}

static void test_constraint(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 3, "eng", AGENT);
    char app[1000];
    snprintf(app, sizeof(app), APP, 3);
    app[strlen(app) - 1] = '\0';
    strcat(app, ",\"constraints\":[[\"hostname\",\"UNIQUE\"]]}");
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", app), 201);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, "/db"), 3);
    assert_int_equal(world_task(&w, "/db", 0)->agent + world_task(&w, "/db", 1)->agent +
                         world_task(&w, "/db", 2)->agent,
                     3);
    world_close(&w);
}

// Disks of their own: a part of one, and a whole one.
static void test_disks(void **state)
{
    (void)state;
    static const char agent[] =
        "[{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":4}},"
        "{\"name\":\"mem\",\"type\":\"SCALAR\",\"scalar\":{\"value\":4096}},"
        "{\"name\":\"ports\",\"type\":\"RANGES\",\"ranges\":{\"range\":[{\"begin\":31000,\"end\":"
        "31099}]}},"
        "{\"name\":\"disk\",\"type\":\"SCALAR\",\"scalar\":{\"value\":500},\"disk\":{\"source\":"
        "{\"type\":\"PATH\",\"path\":{\"root\":\"/slow\"}}}},"
        "{\"name\":\"disk\",\"type\":\"SCALAR\",\"scalar\":{\"value\":500},\"disk\":{\"source\":"
        "{\"type\":\"PATH\",\"path\":{\"root\":\"/fast\"}}}},"
        "{\"name\":\"disk\",\"type\":\"SCALAR\",\"scalar\":{\"value\":800},\"disk\":{\"source\":"
        "{\"type\":\"MOUNT\",\"mount\":{\"root\":\"/big\"}}}}]";
    static const char app[] =
        "{\"id\":\"/db\",\"cmd\":\"x\",\"container\":{\"type\":\"MESOS\",\"volumes\":["
        "{\"containerPath\":\"a\",\"persistent\":{\"size\":200,\"type\":\"path\",\"constraints\":"
        "[[\"path\",\"LIKE\",\"/f.*\"]]}},"
        "{\"containerPath\":\"b\",\"persistent\":{\"size\":600,\"maxSize\":900,\"type\":\"mount\"}}"
        "]}}";
    struct world w;
    world_open_as(&w, 1, "eng", agent);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", app), 201);
    world_turn(&w, 10);
    const Mesos__V1__TaskInfo *task = world_task(&w, "/db", 0)->info;
    size_t found = 0;
    for (size_t i = 0; i < task->n_resources; i++) {
        const Mesos__V1__Resource__DiskInfo *disk = task->resources[i]->disk;
        if (disk == NULL)
            continue;
        found++;
        bool is_mount = disk->source->mount != NULL;
        assert_string_equal(disk->volume->container_path, is_mount ? "b" : "a");
        assert_string_equal(is_mount ? disk->source->mount->root : disk->source->path->root,
                            is_mount ? "/big" : "/fast");
        assert_int_equal(task->resources[i]->scalar->value, is_mount ? 800 : 200);
    }
    assert_int_equal(found, 2);
    assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/db", NULL), 200);
    world_pass(&w, 30);
    assert_true(world_is_free(&w));
    world_close(&w);
}

// An app of a group may have the group's role: the framework has it as long as the app is there.
static void test_roles(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 1, "*", "cpus:1;cpus(dev):1;mem:1024;ports:[31000-31099]");
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps", "{\"id\":\"/dev/web\",\"cmd\":\"x\",\"role\":\"ops\"}"),
        422);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps",
                               "{\"id\":\"/dev/web\",\"cmd\":\"x\",\"role\":\"dev\",\"cpus\":2}"),
                     201);
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps", "{\"id\":\"/web\",\"cmd\":\"x\",\"cpus\":2}"), 201);
    world_pass(&w, 3);
    assert_int_equal(w.role_count, 2);
    assert_int_equal(world_count(&w, "/dev/web"), 1);
    assert_int_equal(world_count(&w, "/web"), 0); // what is dev's is not for it
    const struct json_tree *task =
        json_tree_get(world_get(&w, "/v2/apps/dev/web/tasks"), "tasks")->first;
    assert_string_equal(json_tree_text(task, "role"), "dev");
    world_crash(&w);
    assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/dev/web", NULL), 200);
    world_pass(&w, 3);
    assert_int_equal(w.role_count, 1);
    world_close(&w);
}

// An app comes while the service subscribes: the master gets to know its role afterwards.
static void test_roles_of_the_first_moment(void **state)
{
    (void)state;
    struct world w;
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__Subscribed subscribed =
        MESOS__V1__SCHEDULER__EVENT__SUBSCRIBED__INIT;
    Mesos__V1__FrameworkID id = MESOS__V1__FRAMEWORK_ID__INIT;
    world_open_as(&w, 1, "eng", AGENT);
    char *role = arena_strdup(w.arena, "eng");
    marathon_disconnected(w.core, w.now);
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps", "{\"id\":\"/dev/web\",\"cmd\":\"x\",\"role\":\"dev\"}"),
        201);
    world_store(&w);
    w.roles = &role; // as the subscription has them that was on its way
    w.role_count = 1;
    id.value = arena_strdup(w.arena, "F");
    subscribed.framework_id = &id;
    event.subscribed = &subscribed;
    event.has_type = true;
    event.type = MESOS__V1__SCHEDULER__EVENT__TYPE__SUBSCRIBED;
    marathon_take_event(w.core, &event, w.now);
    world_turn(&w, 10);
    assert_int_equal(w.role_count, 2);
    assert_int_equal(world_count(&w, "/dev/web"), 1);
    world_close(&w);
}

// All that is put into such a group has its role; what was there before keeps its own.
static void test_enforced_role(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps", "{\"id\":\"/dev/old\",\"cmd\":\"x\",\"instances\":0}"),
        201);
    assert_int_equal(world_ask(&w, "PATCH", "/v2/groups/dev", "{\"enforceRole\":1}"), 422);
    assert_int_equal(world_ask(&w, "PATCH", "/v2/groups/dev", "{\"enforceRole\":true}"), 200);
    world_turn(&w, 1);
    world_crash(&w);
    assert_string_equal(json_tree_text(world_get(&w, "/v2/groups/dev"), "enforceRole"), "true");
    assert_int_equal(world_ask(&w, "POST", "/v2/apps",
                               "{\"id\":\"/dev/a\",\"cmd\":\"x\",\"instances\":0,\"role\":\"*\"}"),
                     422);
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps", "{\"id\":\"/dev/a\",\"cmd\":\"x\",\"cpus\":0.1}"), 201);
    assert_string_equal(json_tree_text(w.json, "role"), "dev");
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/dev/old", "{\"labels\":{\"a\":\"b\"}}"), 200);
    assert_string_equal(
        json_tree_text(json_tree_get(world_get(&w, "/v2/apps/dev/old"), "app"), "role"), "*");
    // With its apps; and a change that is refused changes nothing.
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/ops",
                               "{\"enforceRole\":true,\"apps\":[{\"id\":\"b\",\"cmd\":\"x\","
                               "\"role\":\"*\"}]}"),
                     422);
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps", "{\"id\":\"/ops/c\",\"cmd\":\"x\",\"role\":\"*\"}"), 201);
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/qa",
                               "{\"enforceRole\":true,\"apps\":[{\"id\":\"b\",\"cmd\":\"x\"}]}"),
                     200);
    assert_string_equal(
        json_tree_text(json_tree_get(world_get(&w, "/v2/apps/qa/b"), "app"), "role"), "qa");
    world_close(&w);
}

static void scale(struct world *w, int instances)
{
    const char *body = arena_printf(w->arena, "{\"instances\":%d}", instances);
    assert_int_equal(world_ask(w, "PUT", "/v2/apps/db?force=true", body), 200);
    world_pass(w, 3);
}

static void test_an_instance_is_as_old_as_its_volume(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 2, "eng", AGENT);
    start(&w, 1);
    const char *volume = volume_of(&w, 0);
    struct world_task *first = world_task(&w, "/db", 0);
    scale(&w, 4);
    world_end_task(&w, first, MESOS__V1__TASK_STATE__TASK_FAILED);
    world_pass(&w, 5);
    scale(&w, 1);
    assert_string_equal(volume_of(&w, 0), volume);
    for (int before = 1; before <= 4; before++) {
        scale(&w, before);
        scale(&w, 0);
        if (before % 2 == 1)
            world_crash(&w);
        scale(&w, 1);
        assert_string_equal(volume_of(&w, 0), volume);
    }
    world_close(&w);
}

static void test_a_warning_names_the_agent_that_an_instance_waits_for(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 2, "eng", AGENT);
    w.lists_agents = true;
    world_crash(&w);
    start(&w, 1);
    unsigned agent = world_task(&w, "/db", 0)->agent;
    scale(&w, 0);
    world_lose_agent(&w, agent);
    scale(&w, 1);
    const struct json_tree *warnings = json_tree_get(world_get(&w, "/v2/apps/db"), "warnings");
    assert_int_equal(warnings->count, 1);
    const char *text = warnings->first->text, *path = strstr(text, "/v2/");
    assert_non_null(strstr(text, arena_printf(w.arena, "agent %s,", w.agents[agent].name)));
    path = arena_printf(w.arena, "%.*s", (int)strcspn(path, " "), path);
    assert_int_equal(world_ask(&w, "DELETE", path, NULL), 200);
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, "/db"), 1);
    assert_false(json_tree_has(world_get(&w, "/v2/apps/db"), "warnings"));
    world_close(&w);
}

static bool advises_wipe(struct world *w)
{
    world_get(w, "/v2/apps/db");
    return strstr(w->answer.body.data, "wipe=true") != NULL;
}

// Returns that agent.
static unsigned wait_for_lost_agent(struct story *s)
{
    struct world *w = story_begin(s, false, 2);
    w->lists_agents = true;
    story_restart(s);
    story_pass(s, 1);
    start(w, 1);
    unsigned agent = world_task(w, "/db", 0)->agent;
    scale(w, 0);
    world_lose_agent(w, agent);
    story_pass(s, 5);
    scale(w, 1);
    story_pass(s, 5);
    assert_true(advises_wipe(w));
    story_pass(s, 100);
    return agent;
}

// The agent is deactivated, so only the master's list has its volumes.
static void test_no_wipe_is_advised_for_an_agent_with_a_new_id(void **state)
{
    (void)state;
    struct story s;
    unsigned agent = wait_for_lost_agent(&s);
    s.w.agents[agent].is_deactivated = true;
    world_rename_agent(&s.w, agent);
    (void)advises_wipe(&s.w);
    story_pass(&s, 5);
    assert_false(advises_wipe(&s.w));
    story_end(&s);
}

static void test_no_wipe_is_advised_for_an_agent_that_is_offered(void **state)
{
    (void)state;
    struct story s;
    unsigned agent = wait_for_lost_agent(&s);
    resize(&s.w, "{\"mem\":5000}");
    story_pass(&s, 100);
    world_return_agent(&s.w, agent);
    story_pass(&s, 5);
    assert_false(advises_wipe(&s.w));
    assert_non_null(strstr(s.w.answer.body.data, "waits for room on the agent"));
    story_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_instance_is_as_old_as_its_volume),
        cmocka_unit_test(test_a_warning_names_the_agent_that_an_instance_waits_for),
        cmocka_unit_test(test_no_wipe_is_advised_for_an_agent_with_a_new_id),
        cmocka_unit_test(test_no_wipe_is_advised_for_an_agent_that_is_offered),
        cmocka_unit_test(test_return),
        cmocka_unit_test(test_volume_that_was_not_made),
        cmocka_unit_test(test_away),
        cmocka_unit_test(test_another_id),
        cmocka_unit_test(test_wipe),
        cmocka_unit_test(test_changes),
        cmocka_unit_test(test_a_reservation_that_a_crash_kept_from_the_master_is_made_again),
        cmocka_unit_test(test_the_reservation_follows_the_definition),
        cmocka_unit_test(test_a_reservation_with_only_its_volume_is_completed),
        cmocka_unit_test(test_crashes),
        cmocka_unit_test(test_lost),
        cmocka_unit_test(test_constraint),
        cmocka_unit_test(test_disks),
        cmocka_unit_test(test_roles_of_the_first_moment),
        cmocka_unit_test(test_roles),
        cmocka_unit_test(test_enforced_role),
        cmocka_unit_test(test_wipe_one_that_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
