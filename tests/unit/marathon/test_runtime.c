// SPDX-License-Identifier: Apache-2.0
//
// `runtime` in the container of an app, a job and a run: what is refused, stored and launched.

#include "member_stories.h"

#define OCI "'runtime':'oci','docker':{'image':'pg:16'}"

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
    open_world(w, 1, state);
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
    open_world(w, 1, state);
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

// An earlier release reads `container.docker.image` of an app, and `ucr.image.id` of a job.
static void test_an_earlier_release_finds_no_valid_image(void **state)
{
    struct world world, *w = &world;
    open_world(w, 1, state);
    expect_answer(w, "POST", "/v2/apps", "{'id':'a','container':{" OCI "}}", 201, "");
    expect_answer(w, "POST", "/v1/jobs", "{'id':'j','run':{'container':{" OCI "}}}", 201, "");
    expect_answer(w, "POST", "/v1/runs", "{'run':{'container':{" OCI "}}}", 201, "");
    world_turn(w, 2);
    size_t count = 0;
    MAP_FOREACH (&w->stored, entry) {
        const struct json_tree *json = doc_parse(w->arena, entry->value);
        if (json == NULL || !json_tree_has(json, "definition"))
            continue;
        json = json_tree_get(json, "definition");
        expect_json(
            w, json,
            json_tree_has(json, "run")
                ? "{'run':{'ucr':{'image':{'id':'(needs a newer mesos-marathon) pg:16'}}}}"
                : "{'container':{'docker':{'image':'(needs a newer mesos-marathon) pg:16'}}}");
        count++;
    }
    assert_int_equal(count, 4); // with the app's version
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commands_follow_dockers_rules),
        cmocka_unit_test(test_bad_containers_are_refused),
        cmocka_unit_test(test_a_run_is_its_owners_and_a_job_is_not),
        cmocka_unit_test(test_an_earlier_release_finds_no_valid_image),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
