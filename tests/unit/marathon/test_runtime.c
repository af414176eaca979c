// SPDX-License-Identifier: Apache-2.0
//
// `runtime` in the container of an app, a job and a run: what is refused, stored and launched.

#include "member_stories.h"
#include "model/id_range.h"
#include "upgrade.h"

#define OCI "'runtime':'oci','docker':{'image':'pg:16'}"

// The service restarts, and reads the list of nodes again.
static void give_agents_oci(struct world *w)
{
    for (size_t i = 0; i < w->agent_count; i++)
        w->agents[i].attributes = OCI_ATTRIBUTE ":true";
    world_crash(w);
}

static void open_oci_world(struct world *w, size_t agents, void **state)
{
    open_world(w, agents, state);
    give_agents_oci(w);
}

static const char *show_command(struct world *w, const struct world_task *task)
{
    const Mesos__V1__CommandInfo *command = task->info->command;
    const char *text = FORMAT(w, "%s%s:", command->shell ? "shell " : "",
                              command->value != NULL ? command->value : "-");
    WIRE_FOREACH (command, arguments, one)
        text = FORMAT(w, "%s <%s>", text, one);
    return text;
}

static struct world_task *last_task(struct world *w)
{
    world_turn(w, 5);
    assert_true(w->task_count > 0);
    return &w->tasks[w->task_count - 1];
}

static void test_commands_follow_dockers_rules(void **state)
{
    static const char *const cases[][3] = {
        {"", "", "-:"},
        {",'args':['a','b']", "", "-: <a> <b>"},
        {",'cmd':'a b'", "", "shell a b:"},
        {"", ",'entrypoint':['e','f']", "e: <f>"},
        {",'args':['a']", ",'entrypoint':['e','f']", "e: <f> <a>"},
        {",'cmd':'a b'", ",'entrypoint':['e']", "e: </bin/sh> <-c> <a b>"},
        {",'args':['a','b']", ",'entrypoint':[]", "a: <b>"},
    };
    struct world world, *w = &world;
    open_oci_world(w, 1, state);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        expect_answer(w, "POST", "/v2/apps",
                      FORMAT(w, "{'id':'a%zu','cpus':0.1%s,'container':{" OCI "%s}}", i,
                             cases[i][0], cases[i][1]),
                      201, "\"type\":\"MESOS\"");
        world_store(w);
        world_crash(w);
        const struct world_task *task = last_task(w);
        assert_string_equal(show_command(w, task), cases[i][2]);
        assert_false(task->info->container->oci->as_owner);
    }
    expect_answer(w, "POST", "/v2/apps",
                  "{'id':'b','user':'ann','container':{" OCI ",'user':'70:70','workingDir':'/d'}}",
                  201, "");
    const Mesos__V1__TaskInfo *info = last_task(w)->info;
    assert_string_equal(info->command->user, "ann");
    assert_string_equal(info->container->oci->user, "70:70");
    assert_string_equal(info->container->oci->working_dir, "/d");
    assert_string_equal(info->container->mesos->image->docker->name, "pg:16");
    world_close(w);
}

static void test_bad_containers_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {"'runtime':'runc'", "oci, mesos"},
        {"'runtime':'oci'", "needs an image"},
        {OCI ",'type':'DOCKER'", "Docker engine"},
        {OCI ",'user':'a:b:c'", "a name or a number"},
        {OCI ",'workingDir':'d'", "absolute"},
        {OCI ",'entrypoint':['','a']", "must begin with a program"},
        {"'runtime':'mesos','docker':{'image':'x'},'user':'a'", "beside it"},
    };
    struct world world, *w = &world;
    open_cluster(w, state);
    give_agents_oci(w);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const char *rest = FORMAT(w, "'cmd':'x','container':{%s}", cases[i][0]);
        as(w, "zoe", "POST", "/v2/apps", FORMAT(w, "{'id':'a',%s}", rest), 422, cases[i][1]);
        as(w, "zoe", "POST", "/v1/jobs", FORMAT(w, "{'id':'a','run':{%s}}", rest), 422,
           cases[i][1]);
        as(w, "zoe", "POST", "/v1/runs", FORMAT(w, "{'run':{%s}}", rest), 422, cases[i][1]);
    }
    as(w, "ann", "POST", "/v2/apps", "{'id':'a','user':'postgres','container':{" OCI "}}", 403,
       "`container.user`");
    as(w, "ann", "POST", "/v2/apps", "{'id':'a','container':{" OCI ",'user':'postgres'}}", 201, "");
    assert_string_equal(last_task(w)->info->command->user, "ann");
    close_cluster(w);
}

static void test_a_run_is_its_owners_and_a_job_is_not(void **state)
{
    struct world world, *w = &world;
    open_oci_world(w, 1, state);
    expect_answer(w, "POST", "/v1/runs", "{'run':{'args':['a'],'container':{" OCI "}}}", 201, "");
    world_store(w);
    world_crash(w);
    const struct world_task *task = last_task(w);
    assert_true(task->info->container->oci->as_owner);
    assert_string_equal(show_command(w, task), "-: <a>");
    assert_string_equal(task->info->container->mesos->image->docker->name, "pg:16");
    expect_at(w, "/v1/runs/1?embed=definition",
              "{'definition':{'run':{'ucr':null,'container':{" OCI "}}}}");

    expect_answer(w, "POST", "/v1/runs",
                  "{'stdout':'o','run':{'args':['a'],'container':{" OCI "}}}", 201, "");
    const char *command = show_command(w, last_task(w));
    assert_true(text_starts_with(command, "/bin/sh: <-c> <"));
    assert_true(text_ends_with(command, "> <sh> <a>"));

    expect_answer(w, "POST", "/v1/jobs", "{'id':'j','run':{'container':{" OCI "}}}", 201, "");
    world_store(w);
    world_crash(w);
    expect_at(w, "/v1/jobs/j", "{'run':{'ucr':null,'container':{" OCI "}}}");
    expect_answer(w, "POST", "/v1/jobs/j/runs", "", 201, "");
    assert_false(last_task(w)->info->container->oci->as_owner);
    world_close(w);
}

// In format 1, an invalid name stood where an app has its image, and a job its `ucr`.
static void test_the_migration_takes_the_invalid_names_out(void **state)
{
    struct world world, *w = &world;
    open_oci_world(w, 1, state);
    expect_answer(w, "POST", "/v2/apps", "{'id':'a','container':{" OCI "}}", 201, "");
    expect_answer(w, "POST", "/v1/jobs", "{'id':'j','run':{'container':{" OCI "}}}", 201, "");
    expect_answer(w, "POST", "/v1/runs", "{'run':{'container':{" OCI "}}}", 201, "");
    world_turn(w, 2);
#define GUARDED "'(needs a newer mesos-marathon) pg:16'"
    struct map plain = MAP_INIT;
    MAP_FOREACH (&w->stored, entry) {
        struct json_tree *json = doc_parse(w->arena, entry->value);
        if (json == NULL || !json_tree_has(json, "definition"))
            continue;
        map_put(&plain, entry->key, entry->value);
        struct json_tree *definition = json_tree_find(json, "definition");
        if (json_tree_has(definition, "run"))
            json_tree_set(json_tree_find(definition, "run"), "ucr",
                          doc_parse(w->arena, requote(w, "{'image':{'id':" GUARDED "}}")));
        else
            json_tree_set(json_tree_find(json_tree_find(definition, "container"), "docker"),
                          "image", doc_parse(w->arena, requote(w, GUARDED)));
        AUTO_FREE char *text = doc_print(json);
        entry->value = arena_strdup(w->arena, text);
    }
    assert_int_equal(plain.count, 4); // with the app's version
    migrate_stored(w);
    MAP_FOREACH (&plain, entry)
        assert_string_equal(map_get(&w->stored, entry->key), entry->value);
    map_free(&plain);
    world_close(w);
}

// ---- the default ----

static void expect_runtime(struct world *w, const char *method, const char *id, const char *body,
                           const char *expected)
{
    assert_in_range(world_ask(w, method,
                              FORMAT(w, "/v2/apps%s?force=true&partialUpdate=false",
                                     strcmp(method, "PUT") == 0 ? id : ""),
                              requote(w, FORMAT(w, "{'id':'%s','instances':0,%s}", id, body))),
                    200, 201);
    expect_at(w, FORMAT(w, "/v2/apps%s", id), FORMAT(w, "{'app':{'container':{%s}}}", expected));
}

static void test_the_default_is_for_new_definitions(void **state)
{
    static const char plain[] = "'container':{'docker':{'image':'x'}}";
    static const char of_agent[] = "'container':{'type':'MESOS','docker':{'image':'y'}}";
    static const char job[] = "{'id':'%s','run':{'ucr':{'image':{'id':'pg:16'}}}}";
    struct world world, *w = &world;
    open_oci_world(w, 1, state);
    expect_runtime(w, "POST", "/old", of_agent, "'type':'MESOS','runtime':null");
    expect_runtime(w, "POST", "/engine", plain, "'type':'DOCKER','runtime':null");
    expect_answer(w, "POST", "/v1/jobs", FORMAT(w, job, "old"), 201, "ucr");
    world_turn(w, 2);
    w->options.prefers_oci = true;
    world_crash(w);
    expect_runtime(w, "PUT", "/old", of_agent, "'type':'MESOS','runtime':null");
    expect_runtime(w, "PUT", "/engine", plain, "'type':'DOCKER','runtime':null");
    expect_runtime(w, "POST", "/new", plain, "'type':'MESOS','runtime':'oci'");
    expect_runtime(w, "POST", "/typed", of_agent, "'runtime':'oci'");
    expect_runtime(w, "POST", "/asked", "'container':{'type':'DOCKER','docker':{'image':'x'}}",
                   "'runtime':null");
    expect_runtime(w, "POST", "/package", FORMAT(w, "'labels':{'MESOS_PACKAGE':'p'},%s", of_agent),
                   "'runtime':null");
    expect_runtime(w, "POST", "/saved",
                   FORMAT(w, "'version':'2020-01-01T00:00:00.000Z',%s", of_agent),
                   "'runtime':null");
    expect_answer(w, "PUT", "/v1/jobs/old", FORMAT(w, job, "old"), 200, "ucr");
    expect_answer(w, "POST", "/v1/jobs", FORMAT(w, job, "new"), 201, "oci");
    // No agent has the bridge. The job that waits for it does not hold up one that needs none.
    expect_answer(w, "POST", "/v1/runs", "{'run':{'ucr':{'image':{'id':'pg:16'}}}}", 201, "");
    expect_answer(w, "POST", "/v1/runs",
                  "{'run':{'ucr':{'image':{'id':'pg:16'}},'networks':[{'mode':'host'}]}}", 201, "");
    assert_non_null(last_task(w)->info->container->oci);
    assert_int_equal(w->task_count, 1);
    assert_int_equal(last_task(w)->info->container->n_network_infos, 0);
    w->options.prefers_oci = false;
    world_crash(w);
    expect_runtime(w, "PUT", "/new", plain, "'type':'MESOS','runtime':'oci'");
    expect_answer(w, "PUT", "/v1/jobs/new", FORMAT(w, job, "new"), 200, "oci");
    expect_answer(w, "POST", "/v2/apps", "{'id':'n','user':'1000','container':{" OCI "}}", 422,
                  "'container.user'");
    world_close(w);
}

// Expects the app's mode of networks after a PUT by the member ann.
static void expect_mode(struct world *w, const char *path, const char *fields, int status,
                        const char *mode)
{
    as(w, "ann", "PUT", FORMAT(w, "/v2/apps/%s&force=true", path),
       FORMAT(w, "{'instances':0,%s}", fields), status, "");
    as(w, "ann", "GET", FORMAT(w, "/v2/apps/%c", path[0]), "", 200,
       FORMAT(w, "\"mode\":\"%s\"", mode));
}

static void test_an_app_has_a_network_of_its_own(void **state)
{
    static const char plain[] = "'container':{" OCI "}", bridge[] = "container/bridge";
    static const char mapped[] = "'container':{" OCI ",'portMappings':[{'containerPort':80}]}";
    struct world world, *w = &world;
    open_cluster(w, state);
    expect_mode(w, "a?partialUpdate=false", plain, 201, "host");
    expect_mode(w, "a?partialUpdate=true", mapped, 200, bridge);
    expect_mode(w, "a?partialUpdate=false", plain, 200, bridge);
    world_turn(w, 2);
    w->options.prefers_oci = true;
    world_crash(w);
    expect_mode(w, "b?partialUpdate=false", FORMAT(w, "%s,'networks':[{'mode':'host'}]", plain),
                201, "host");
    expect_mode(w, "b?partialUpdate=true", plain, 200, "host");
    expect_mode(w, "b?partialUpdate=false", plain, 200, bridge);
    expect_mode(w, "b?partialUpdate=false", FORMAT(w, "%s,'portDefinitions':[{}]", plain), 200,
                "host");
    expect_mode(w, "b?partialUpdate=false", FORMAT(w, "%s,'portDefinitions':[]", plain), 200,
                bridge);
    as(w, "ann", "GET", "/v2/apps/b", "", 200, "\"portMappings\":[]");
    expect_mode(w, "b?partialUpdate=false",
                "'container':{'runtime':'mesos','docker':{'image':'x'}}", 200, "host");
    close_cluster(w);
}

// ---- digests ----

static const char *digest_of(struct world *w, const char *digit)
{
    return FORMAT(w, "sha256:%s", repeat(w, digit, 64, ""));
}

static const Mesos__V1__Image *image_of(const struct world_task *task)
{
    return task->info->container->mesos->image;
}

// Expects exactly one new task, with the tag. Its agent then reports the digest, in a pull.
static void resolve_tag(struct world *w, size_t known_count, const char *digit)
{
    w->holds_tasks = true;
    world_turn(w, 10);
    world_crash(w);
    world_turn(w, 10);
    assert_int_equal(w->task_count, known_count + 1);
    struct world_task *first = &w->tasks[known_count];
    assert_string_equal(image_of(first)->docker->name, "pg:16");
    assert_false(image_of(first)->cached);
    first->digest = digest_of(w, digit);
    first->message = "1 of 9 MB";
    world_send_state(w, first, TASK(STAGING));
    first->message = NULL;
    world_turn(w, 5);
    assert_true(w->task_count > known_count + 1);
}

// Lets the tasks start. All from `first` on must have been launched with that digest.
static void expect_pinned(struct world *w, size_t first, const char *digit)
{
    w->holds_tasks = false;
    world_pass(w, 10);
    assert_true(w->task_count > first);
    for (size_t i = first; i < w->task_count; i++) {
        assert_string_equal(image_of(&w->tasks[i])->docker->name,
                            FORMAT(w, "pg:16@%s", digest_of(w, digit)));
        assert_true(image_of(&w->tasks[i])->cached);
    }
}

static void test_a_deploy_has_one_digest(void **state)
{
    static const char app[] = "{'id':'a','cpus':0.1,'instances':3,'container':{" OCI "}}";
    struct world world, *w = &world;
    open_oci_world(w, 2, state);
    expect_answer(w, "POST", "/v2/apps", app, 201, "");
    const char *version = json_tree_text(w->json, "version");
    resolve_tag(w, 0, "a");
    expect_answer(w, "GET", "/v2/apps/a", "", 200, "\"pull\":\"1 of 9 MB\"");
    expect_pinned(w, 1, "a");
    world_get(w, "/v2/apps/a");
    assert_null(strstr(w->answer.body.data, "\"pull\""));
    world_crash(w);
    world_end_task(w, &w->tasks[0], TASK(FAILED));
    expect_pinned(w, 3, "a");
    expect_answer(w, "PUT", "/v2/apps/a?partialUpdate=false", app, 200, "mesos app restart /a");
    expect_answer(w, "PUT", "/v2/apps/a", "{'instances':4}", 200, "");
    expect_pinned(w, 4, "a");

    expect_answer(w, "POST", "/v2/apps/a/restart", "", 200, "");
    resolve_tag(w, 5, "b");
    expect_pinned(w, 6, "b");
    expect_at(w, "/v2/apps/a",
              FORMAT(w, "{'app':{'versionInfo':{'imageDigest':'%s'}}}", digest_of(w, "b")));
    world_crash(w);
    const char *back = FORMAT(w, "{'version':'%s'}", version);
    expect_answer(w, "PUT", "/v2/apps/a?restart=false", back, 422, "without a restart");
    expect_answer(w, "PUT", "/v2/apps/a", back, 200, "");
    expect_pinned(w, 9, "a");
    assert_int_equal(w->task_count, 13);

    expect_answer(w, "DELETE", "/v2/apps/a", "", 200, "");
    world_pass(w, 2);
    assert_false(map_has(&w->stored, "digests/a"));
    world_close(w);
}

static void test_an_array_has_one_digest(void **state)
{
    struct world world, *w = &world;
    open_oci_world(w, 1, state);
    expect_answer(w, "POST", "/v1/runs",
                  "{'array':'0-3','maxRunning':2,'run':{'container':{" OCI "}}}", 201, "");
    resolve_tag(w, 0, "a");
    expect_at(w, "/v1/runs/1?embed=elements&limit=1",
              "{'pull':'1 of 9 MB','elements':[{'message':'1 of 9 MB'}]}");
    expect_pinned(w, 1, "a");
    world_end_task(w, &w->tasks[0], TASK(FINISHED));
    world_end_task(w, &w->tasks[1], TASK(FINISHED));
    world_store(w);
    world_crash(w);
    expect_pinned(w, 2, "a");
    world_close(w);
}

static void test_ranks_with_different_digests_start_again(void **state)
{
    struct world world, *w = &world;
    open_oci_world(w, 2, state);
    w->holds_tasks = true;
    expect_answer(w, "POST", "/v1/runs", "{'nodes':2,'run':{'container':{" OCI "}}}", 201, "");
    world_turn(w, 5);
    assert_int_equal(w->task_count, 2);
    w->tasks[0].digest = digest_of(w, "a");
    w->tasks[1].digest = digest_of(w, "b");
    world_send_state(w, &w->tasks[0], TASK(STAGING));
    world_send_state(w, &w->tasks[1], TASK(STAGING));
    world_turn(w, 2);
    expect_pinned(w, 2, "a");
    assert_int_equal(world_count(w, NULL), 2);
    world_close(w);
}

// ---- the image's health check ----

static void test_an_update_waits_for_the_images_check(void **state)
{
    struct world world, *w = &world;
    open_oci_world(w, 1, state);
    expect_answer(w, "POST", "/v2/apps", "{'id':'a','container':{" OCI "}}", 201, "");
    world_pass(w, 5);
    assert_null(world_variable(&w->tasks[0], "MESOS_IMAGE_HEALTHCHECK"));
    w->holds_tasks = true;
    expect_answer(w, "POST", "/v2/apps/a/restart", "", 200, "");
    struct world_task *task = last_task(w);
    task->digest = digest_of(w, "a");
    task->has_image_check = true;
    w->holds_tasks = false;
    world_pass(w, 10);
    world_crash(w);
    world_pass(w, 10);
    assert_false(w->tasks[0].is_killed);
    world_set_health(w, task, true);
    world_pass(w, 10);
    assert_true(w->tasks[0].is_killed);
    expect_at(w, "/v2/apps/a",
              "{'app':{'tasksHealthy':1,'deployments':[],'tasks':[{'imageHealthCheck':true}]}}");
    expect_answer(w, "PUT", "/v2/apps/a", "{'healthChecks':[{'protocol':'TCP'}]}", 200, "");
    assert_string_equal(world_variable(last_task(w), "MESOS_IMAGE_HEALTHCHECK"), "none");
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commands_follow_dockers_rules),
        cmocka_unit_test(test_bad_containers_are_refused),
        cmocka_unit_test(test_a_run_is_its_owners_and_a_job_is_not),
        cmocka_unit_test(test_the_migration_takes_the_invalid_names_out),
        cmocka_unit_test(test_the_default_is_for_new_definitions),
        cmocka_unit_test(test_an_app_has_a_network_of_its_own),
        cmocka_unit_test(test_a_deploy_has_one_digest),
        cmocka_unit_test(test_an_array_has_one_digest),
        cmocka_unit_test(test_ranks_with_different_digests_start_again),
        cmocka_unit_test(test_an_update_waits_for_the_images_check),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
