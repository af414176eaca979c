// SPDX-License-Identifier: Apache-2.0
//
// Several people at once: a deployment locks, forces and rolls back only what it really changes.

#include <stdarg.h>
#include <string.h>

#include "upgrade.h"
#include "world.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define SMALL "'cpus':0.1,'mem':16,'backoffSeconds':0"
#define CANARY "'upgradeStrategy':{'steps':[{'instances':1}]}"

// Single quotes in `format` stand for double ones. Returns the path of the change's deployment.
__attribute__((format(printf, 5, 6))) static const char *ask(struct world *w, int status,
                                                             const char *method, const char *path,
                                                             const char *format, ...)
{
    AUTO_BUF struct buf body = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&body, format, args);
    va_end(args);
    for (size_t i = 0; i < body.size; i++)
        body.data[i] = body.data[i] == '\'' ? '"' : body.data[i];
    assert_int_equal(world_ask(w, method, path, body.data), status);
    const char *own = arena_printf(w->arena, "/v2/deployments/%s", w->answer.deployment);
    world_turn(w, 30);
    return own;
}

static const char *take_back(struct world *w, const char *deployment)
{
    return ask(w, 200, "DELETE", deployment, " ");
}

static const char *put_group(struct world *w, const char *a, const char *b, const char *c)
{
    return ask(w, 200, "PUT", "/v2/groups/g",
               "{'apps':[{'id':'a'," SMALL ",%s},{'id':'b'," SMALL ",%s},{'id':'c'," SMALL ",%s}]}",
               a, b, c);
}

static size_t count(struct world *w, const char *app, const char *command)
{
    size_t found = 0;
    for (size_t i = 0; i < world_count(w, app); i++)
        found += strcmp(world_task(w, app, i)->info->command->value, command) == 0;
    return found;
}

static const struct json_tree *app_of(struct world *w, const char *id)
{
    return json_tree_get(world_get(w, arena_printf(w->arena, "/v2/apps%s", id)), "app");
}

static size_t count_deployments(struct world *w)
{
    return world_get(w, "/v2/deployments")->count;
}

static void open_group(struct world *w)
{
    world_open(w, 3);
    put_group(w, "'cmd':'1'", "'cmd':'1'", "'cmd':'1'");
}

// ---- groups ----

static void test_rollback_spares_others(void **state)
{
    (void)state;
    for (int is_automatic = 0; is_automatic < 2; is_automatic++) {
        struct world w;
        open_group(&w);
        const char *own =
            put_group(&w, "'cmd':'2','disk':9999,'upgradeStrategy':{'timeoutSeconds':60}",
                      "'cmd':'1'", "'cmd':'1'");
        const struct json_tree *list = world_get(&w, "/v2/deployments");
        assert_int_equal(json_tree_get(list->first, "affectedApps")->count, 1);
        ask(&w, 200, "PUT", "/v2/apps/g/b", "{'cmd':'2'}");
        ask(&w, 200, "DELETE", "/v2/apps/g/c", " ");
        if (is_automatic)
            world_pass(&w, 60);
        else
            take_back(&w, own);
        assert_int_equal(count_deployments(&w), 0);
        assert_string_equal(json_tree_text(app_of(&w, "/g/a"), "cmd"), "1");
        assert_int_equal(count(&w, "/g/b", "2"), 1);
        assert_int_equal(world_ask(&w, "GET", "/v2/apps/g/c", NULL), 404);
        world_close(&w);
    }
}

// An app cannot lose its volumes, so a rollback that touched `b` would be refused for ever.
static void test_timeout_beside_a_new_volume(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 3, "eng", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    put_group(&w, "'cmd':'1'", "'cmd':'1'", "'cmd':'1'");
    put_group(&w, "'cmd':'2','disk':9999,'upgradeStrategy':{'timeoutSeconds':60}", "'cmd':'1'",
              "'cmd':'1'");
    ask(&w, 200, "DELETE", "/v2/apps/g/b", " ");
    ask(&w, 201, "PUT", "/v2/apps/g/b",
        "{'cmd':'2'," SMALL ",'container':{'type':'MESOS','volumes':[{'containerPath':'data',"
        "'mode':'RW','persistent':{'size':10}}]}}");
    world_pass(&w, 60);
    assert_int_equal(count_deployments(&w), 0);
    assert_string_equal(json_tree_text(app_of(&w, "/g/a"), "cmd"), "1");
    assert_int_equal(count(&w, "/g/b", "2"), 1);
    world_close(&w);
}

static void test_force_takes_one_app(void **state)
{
    (void)state;
    static const char *const rows[][3] = {{"PUT", "/v2/apps/g/c?force=true", "{'instances':4}"},
                                          {"PUT", "/v2/apps/g/c?force=true", "{'cmd':'3'}"},
                                          {"DELETE", "/v2/apps/g/c", " "}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_group(&w);
        w.holds_tasks = true;
        put_group(&w, "'cmd':'2','dependencies':['c']", "'cmd':'2'", "'cmd':'2'");
        ask(&w, 200, rows[i][0], rows[i][1], "%s", rows[i][2]);
        world_crash(&w);
        w.holds_tasks = false;
        world_turn(&w, 50);
        assert_int_equal(count_deployments(&w), 0);
        assert_int_equal(count(&w, "/g/a", "2") + count(&w, "/g/b", "2"), 2);
        assert_int_equal(count(&w, NULL, "1"), 0);
        world_close(&w);
    }
}

// An app waits for its dependency, even if another deployment has taken that over.
static void test_order_outlasts_force(void **state)
{
    (void)state;
    struct world w;
    open_group(&w);
    put_group(&w, "'cmd':'2','dependencies':['c']", "'cmd':'1'", "'cmd':'2','disk':9999");
    ask(&w, 200, "PUT", "/v2/apps/g/c?force=true", "{'cmd':'3'}");
    world_end_task(&w, world_task(&w, "/g/a", 0), TASK(FAILED));
    world_crash(&w);
    world_turn(&w, 30);
    assert_int_equal(count(&w, "/g/a", "1"), 1);
    assert_int_equal(world_count(&w, "/g/a"), 1);
    ask(&w, 200, "PUT", "/v2/apps/g/c?force=true", "{'disk':0}");
    assert_int_equal(count(&w, "/g/a", "2"), 1);
    assert_int_equal(count_deployments(&w), 0);
    world_close(&w);
}

static void test_rollback_of_groups(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    ask(&w, 200, "PUT", "/v2/groups/g", "{'dependencies':['/x'],'apps':[]}");
    take_back(&w, ask(&w, 200, "PUT", "/v2/groups/g",
                      "{'dependencies':[],'groups':[{'id':'new','apps':[{'id':'a','cmd':'1',"
                      "'cpus':99}]}]}"));
    const struct json_tree *group = world_get(&w, "/v2/groups/g");
    assert_int_equal(json_tree_get(group, "dependencies")->count, 1);
    assert_int_equal(json_tree_get(group, "groups")->count, 0);
    world_close(&w);
}

// ---- the number of instances ----

static void test_version_has_no_number(void **state)
{
    (void)state;
    struct world w;
    open_group(&w);
    const char *first = json_tree_text(app_of(&w, "/g/a"), "version");
    ask(&w, 200, "PUT", "/v2/apps/g/a", "{'cmd':'2'}");
    for (int i = 0; i < 60; i++) // more than there are versions
        ask(&w, 200, "PUT", "/v2/apps/g/a", "{'instances':%d}", 2 + i % 2);
    ask(&w, 200, "PUT", "/v2/apps/g/a", "{'version':'%s'}", first);
    assert_int_equal(count(&w, "/g/a", "1"), 3);

    const char *before = json_tree_text(world_get(&w, "/v2/groups/g"), "version");
    ask(&w, 200, "PUT", "/v2/apps/g/b", "{'cmd':'2','instances':2}");
    ask(&w, 200, "PUT", "/v2/groups/g", "{'version':'%s'}", before);
    assert_int_equal(count(&w, "/g/b", "1"), 2);
    world_close(&w);
}

static void test_scaling_keeps_limits(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    ask(&w, 201, "PUT", "/v2/apps/a", "{'cmd':'1'," SMALL ",'resourceLimits':{'mem':64}}");
    ask(&w, 200, "PUT", "/v2/apps/a", "{'instances':2}");
    assert_int_equal(w.task_count, 2);
    ask(&w, 200, "PUT", "/v2/apps/a", "{'cmd':'2'}");
    assert_true(json_tree_has(app_of(&w, "/a"), "resourceLimits"));
    ask(&w, 200, "PUT", "/v2/apps/a", "{'mem':128}");
    assert_false(json_tree_has(app_of(&w, "/a"), "resourceLimits"));
    world_close(&w);
}

// ---- canaries ----

static const char *open_canary(struct world *w)
{
    world_open(w, 3);
    put_group(w, "'cmd':'1','instances':5", "'cmd':'1'", "'cmd':'1'");
    return put_group(w, "'cmd':'2','instances':5," CANARY, "'cmd':'1'", "'cmd':'1'");
}

// Every instance comes back as it was, also after a restart of the service.
static void expect_canary(struct world *w, size_t old, const char *command)
{
    for (int round = 0; round < 2; round++) {
        assert_int_equal(count(w, "/g/a", "1"), old);
        assert_int_equal(count(w, "/g/a", command), 1);
        assert_int_equal(world_count(w, "/g/a"), old + 1);
        world_crash(w);
        while (world_count(w, "/g/a") > 0)
            world_end_task(w, world_task(w, "/g/a", 0), TASK(FAILED));
        world_turn(w, 30);
    }
}

static void test_canary_and_scaling(void **state)
{
    (void)state;
    struct world w;
    const char *canary = open_canary(&w);
    w.holds_tasks = true;
    const char *scaling = ask(&w, 200, "PUT", "/v2/apps/g/a?force=true", "{'instances':8}");
    w.holds_tasks = false;
    take_back(&w, scaling);
    expect_canary(&w, 4, "2");
    ask(&w, 200, "PUT", "/v2/apps/g/a?force=true", "{'instances':1}");
    expect_canary(&w, 0, "2");
    ask(&w, 200, "PUT", "/v2/apps/g/a?force=true", "{'instances':6}");
    expect_canary(&w, 5, "2");
    take_back(&w, canary);
    assert_int_equal(count(&w, "/g/a", "1"), 6);
    assert_int_equal(count_deployments(&w), 0);
    world_close(&w);
}

static void test_canary_and_other_changes(void **state)
{
    (void)state;
    struct world w;
    open_canary(&w);
    put_group(&w, "'cmd':'2','instances':5," CANARY, "'cmd':'2'", "'cmd':'1'");
    assert_int_equal(count(&w, "/g/b", "2"), 1);
    expect_canary(&w, 4, "2");
    const char *own = ask(&w, 200, "PUT", "/v2/apps/g/a?force=true", "{'cmd':'3'}");
    expect_canary(&w, 4, "3");
    take_back(&w, own);
    expect_canary(&w, 4, "2");
    ask(&w, 200, "POST", "/v2/apps/g/a/restart?force=true", " ");
    expect_canary(&w, 4, "2");
    w.ends_slowly = true;
    take_back(&w, ask(&w, 200, "DELETE", "/v2/apps/g/a", " "));
    w.ends_slowly = false;
    world_turn(&w, 30);
    expect_canary(&w, 4, "2");
    own = ask(&w, 200, "PUT", "/v2/apps/g/a?force=true&restart=false", "{'labels':{'a':'b'}}");
    expect_canary(&w, 4, "2");
    ask(&w, 202, "DELETE", arena_printf(w.arena, "%s?force=true", own), " ");
    expect_canary(&w, 4, "2");
    own = ask(&w, 200, "PUT", "/v2/apps/g/a", "{'cmd':'2'}"); // the same again resumes it
    expect_canary(&w, 4, "2");
    ask(&w, 200, "POST", arena_printf(w.arena, "%s/continue", own), " ");
    assert_int_equal(count(&w, "/g/a", "2"), 5);
    assert_int_equal(count_deployments(&w), 0);
    world_close(&w);
}

static void test_continue_one_app(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 3);
    put_group(&w, "'cmd':'1','instances':5", "'cmd':'1','instances':5", "'cmd':'1'");
    const char *own = put_group(&w, "'cmd':'2','instances':5," CANARY,
                                "'cmd':'2','instances':5," CANARY, "'cmd':'1'");
    ask(&w, 200, "POST", arena_printf(w.arena, "%s/continue?app=g%%2Fb", own), " ");
    assert_int_equal(count(&w, "/g/b", "2"), 5);
    expect_canary(&w, 4, "2");
    world_close(&w);
}

static void test_canary_and_autoscale(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 3);
    w.probe_status = 200;
    w.probe_body = "3";
    ask(&w, 201, "PUT", "/v2/apps/g/a",
        "{'cmd':'1'," SMALL ",'instances':3,'autoscale':{'maxInstances':9,'intervalSeconds':1}}");
    ask(&w, 200, "PUT", "/v2/apps/g/a", "{'cmd':'2'," CANARY "}");
    w.probe_body = "6";
    world_turn(&w, 30);
    expect_canary(&w, 5, "2");
    world_close(&w);
}

// ---- what earlier releases stored ----

// Removes what earlier releases did not write, and lists an unchanged app as they did.
static void make_old(struct world *w)
{
    MAP_FOREACH (&w->stored, entry) {
        bool is_app = strncmp(entry->key, "app/", 4) == 0;
        struct json_tree *json, *other;
        if (!is_app && strncmp(entry->key, "deployment/", 11) != 0)
            continue;
        assert_int_equal(json_tree_read(w->arena, entry->value, strlen(entry->value), &json, NULL),
                         0);
        json_tree_remove(json, "former");
        json_tree_remove(json, "part");
        JSON_TREE_FOREACH (json_tree_get(json, "changed"), one) {
            json_tree_remove(one, "definition");
            json_tree_remove(one, "number");
        }
        const char *text = arena_printf(w->arena, "{\"id\":\"/g/c\",\"before\":%s}",
                                        (char *)map_get(&w->stored, "app/g/c"));
        assert_int_equal(json_tree_read(w->arena, text, strlen(text), &other, NULL), 0);
        if (!is_app)
            json_tree_add(json_tree_find(json, "changed"), other);
        AUTO_BUF struct buf out = BUF_INIT;
        struct json_writer writer;
        json_begin(&writer, &out);
        json_tree_put(&writer, json);
        entry->value = arena_strdup(w->arena, out.data);
    }
    migrate_stored(w);
    world_crash(w);
    world_turn(w, 5);
}

static void test_old_deployments(void **state)
{
    (void)state;
    for (int goes_on = 0; goes_on < 2; goes_on++) {
        struct world w;
        world_open(&w, 3);
        put_group(&w, "'cmd':'1','instances':5", "'cmd':'1'", "'cmd':'1'");
        const char *own = put_group(&w, "'cmd':'2','instances':5," CANARY,
                                    "'cmd':'1','instances':2,'dependencies':['a']", "'cmd':'1'");
        make_old(&w);
        expect_canary(&w, 4, "2");
        ask(&w, 200, "PUT", "/v2/apps/g/c", "{'cmd':'2'}");
        if (goes_on)
            ask(&w, 200, "POST", arena_printf(w.arena, "%s/continue", own), " ");
        else
            take_back(&w, own);
        assert_int_equal(count(&w, "/g/a", goes_on ? "2" : "1"), 5);
        assert_int_equal(world_count(&w, "/g/b"), 1 + goes_on);
        assert_int_equal(count(&w, "/g/c", "2"), 1);
        assert_int_equal(count_deployments(&w), 0);
        world_close(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rollback_spares_others),
        cmocka_unit_test(test_timeout_beside_a_new_volume),
        cmocka_unit_test(test_force_takes_one_app),
        cmocka_unit_test(test_order_outlasts_force),
        cmocka_unit_test(test_rollback_of_groups),
        cmocka_unit_test(test_version_has_no_number),
        cmocka_unit_test(test_scaling_keeps_limits),
        cmocka_unit_test(test_canary_and_scaling),
        cmocka_unit_test(test_canary_and_other_changes),
        cmocka_unit_test(test_continue_one_app),
        cmocka_unit_test(test_canary_and_autoscale),
        cmocka_unit_test(test_old_deployments),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
