// SPDX-License-Identifier: Apache-2.0
//
// What many apps that change together need of one another: an order, service ports, and that none
// of it takes longer than it has to.

#include "marathon/definition/constraint.h"
#include "world.h"

#define APP(id, more) "{\"id\":\"" id "\",\"cmd\":\"x\",\"cpus\":0.1,\"mem\":10" more "}"

// The second of the two starts when the first one runs.
static void expect_order(const char *group, const char *first, const char *second)
{
    struct world w;
    world_open(&w, 3);
    w.holds_tasks = true;
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop", group), 200);
    world_turn(&w, 5);
    assert_int_equal(world_count(&w, first), 1);
    assert_int_equal(world_count(&w, second), 0);
    w.holds_tasks = false;
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, second), 1);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    world_close(&w);
}

// An app depends on a group that comes with it.
static void test_new_group(void **state)
{
    (void)state;
    expect_order(
        "{\"apps\":[" APP(
            "web", ",\"dependencies\":[\"data\"]") "],"
                                                   "\"groups\":[{\"id\":\"data\",\"apps\":[" APP(
                                                       "db", "") "]}]}",
        "/shop/data/db", "/shop/web");
}

// A group depends on another, and so do all of its apps.
static void test_dependencies_of_groups(void **state)
{
    (void)state;
    expect_order("{\"groups\":[{\"id\":\"front\",\"dependencies\":[\"/shop/data\"],"
                 "\"groups\":[{\"id\":\"a\",\"apps\":[" APP(
                     "web", "") "]}]},"
                                "{\"id\":\"data\",\"apps\":[" APP("db", "") "]}]}",
                 "/shop/data/db", "/shop/front/a/web");
    struct world w;
    world_open(&w, 1);
    assert_int_equal(
        world_ask(&w, "PUT", "/v2/groups/shop",
                  "{\"groups\":[{\"id\":\"front\",\"dependencies\":[\"/shop/data\"],"
                  "\"apps\":[" APP("web",
                                   "") "]},"
                                       "{\"id\":\"data\",\"apps\":[" APP(
                                           "db", ",\"dependencies\":[\"/shop/front/web\"]") "]}]}"),
        422);
    world_close(&w);
}

// An app may depend on one that goes with the same change: it is there without it.
static void test_dependency_that_goes(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop",
                               "{\"apps\":[" APP("db", "") "," APP(
                                   "web", ",\"dependencies\":[\"/shop/db\"]") "]}"),
                     200);
    world_turn(&w, 10);
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop",
                               "{\"apps\":[" APP("web", ",\"dependencies\":[\"/shop/db\"]") "]}"),
                     200);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, "/shop/db"), 0);
    assert_int_equal(world_count(&w, "/shop/web"), 1);
    world_close(&w);
}

// No app is where a group is, whoever of them comes first, or if they come together.
static void test_places(void **state)
{
    (void)state;
    static const struct {
        const char *method, *path, *body;
    } refused[] = {
        {"PUT", "/v2/apps", "[" APP("/a", "") "," APP("/a/b", "") "]"},
        {"PUT", "/v2/apps", "[" APP("/a/b/c", "") "," APP("/a", "") "]"},
        {"PUT", "/v2/groups/g", "{\"apps\":[" APP("a", "") "],\"groups\":[{\"id\":\"a\"}]}"},
        {"PUT", "/v2/groups", "{\"groups\":[{\"id\":\"there\"}]}"},
        {"PUT", "/v2/groups/there", "{\"apps\":[]}"},
        {"PUT", "/v2/groups/there/x/y", "{}"},
        {"POST", "/v2/apps", APP("/there/x/y", "")},
        {"POST", "/v2/apps", APP("/shop", "")},
        {"POST", "/v2/apps", APP("/empty", ",\"dependencies\":[\"/empty\"]")},
    };
    struct world w;
    world_open(&w, 1);
    assert_int_equal(
        world_ask(&w, "PUT", "/v2/apps", "[" APP("/there", "") "," APP("/shop/x", "") "]"), 200);
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/empty/too", "{}"), 200);
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++) {
        assert_int_equal(world_ask(&w, refused[i].method, refused[i].path, refused[i].body), 422);
        assert_string_equal(json_tree_text(w.json, "message"), "Object is not valid");
        assert_string_equal(json_tree_text(json_tree_get(w.json, "details")->first, "path"), "/");
        assert_int_equal(json_tree_get(world_get(&w, "/v2/apps"), "apps")->count, 2);
        assert_int_equal(json_tree_get(world_get(&w, "/v2/groups"), "groups")->count, 2);
    }
    world_turn(&w, 10);
    // What goes with the same change is in nobody's way; nor is an empty group.
    assert_int_equal(
        world_ask(
            &w, "PUT", "/v2/groups",
            "{\"apps\":[" APP("shop", "") "," APP(
                "empty", "") "],\"groups\":[{\"id\":\"there\",\"apps\":[" APP("x", "") "]}]}"),
        200);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, NULL), 3);
    assert_int_equal(json_tree_get(world_get(&w, "/v2/groups"), "groups")->count, 1);
    world_close(&w);
}

// A group's definition names what lies right in it: what is deeper would be shown in no group.
static void test_children(void **state)
{
    (void)state;
    static const char *const bodies[] = {
        "{\"apps\":[" APP("a/b", "") "]}",
        "{\"apps\":[" APP("/shop", "") "]}",
        "{\"groups\":[{\"id\":\"a/b\"}]}",
        "{\"groups\":[{\"id\":\"/shop\"}]}",
    };
    struct world w;
    world_open(&w, 1);
    for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
        assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop", bodies[i]), 422);
        assert_non_null(strstr(w.answer.body.data, "is not child of '/shop'"));
    }
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    world_close(&w);
}

// Nobody is given a port that another app of the same change asks for.
static void test_service_ports(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop",
                               "{\"apps\":[" APP("a", ",\"ports\":[0]") "," APP(
                                   "b", ",\"ports\":[10000]") "," APP("c", ",\"ports\":[0]") "]}"),
                     200);
    struct map seen = MAP_INIT;
    JSON_TREE_FOREACH (json_tree_get(world_get(&w, "/v2/apps"), "apps"), app) {
        const char *port = json_tree_text(json_tree_get(app, "portDefinitions")->first, "port");
        assert_null(map_put(&seen, port, &w));
    }
    assert_int_equal(seen.count, 3);
    map_free(&seen);
    world_close(&w);
}

// None of them can start. Were each app to look at all others, this would take minutes.
static void test_many_apps(void **state)
{
    (void)state;
    enum { APPS = 4000 };
    struct world w;
    AUTO_BUF struct buf body = BUF_INIT;
    world_open(&w, 0);
    for (int round = 0; round < 2; round++) {
        buf_clear(&body);
        buf_puts(&body, "{\"apps\":[");
        for (int i = 0; i < APPS; i++)
            buf_printf(&body, "%s{\"id\":\"a%d\",\"cmd\":\"%d\",\"ports\":[]}", i > 0 ? "," : "", i,
                       round);
        buf_puts(&body, "]}");
        assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop?force=true", body.data), 200);
        world_turn(&w, 2);
        assert_int_equal(world_get(&w, "/v2/deployments")->count, 1);
    }
    world_close(&w);
}

// Groups beside one another and in one another. Were each to look at all others, this would take
// minutes.
static void test_many_groups(void **state)
{
    (void)state;
    enum { GROUPS = 10000, WIDTH = 100 };
    struct world w;
    AUTO_BUF struct buf body = BUF_INIT;
    world_open(&w, 0);
    buf_puts(&body, "{\"groups\":[");
    for (int i = 0; i < GROUPS / WIDTH; i++) {
        buf_printf(&body, "%s{\"id\":\"g%d\",\"groups\":[", i > 0 ? "," : "", i);
        for (int k = 0; k < WIDTH; k++)
            buf_printf(&body, "%s{\"id\":\"h%d\"}", k > 0 ? "," : "", k);
        buf_puts(&body, "]}");
    }
    buf_puts(&body, "]}");
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop", body.data), 200);
    const struct json_tree *groups = json_tree_get(world_get(&w, "/v2/groups/shop"), "groups");
    assert_int_equal(groups->count, GROUPS / WIDTH);
    assert_int_equal(json_tree_get(groups->first, "groups")->count, WIDTH);
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop", "{\"groups\":[{\"id\":\"g1\"}]}"),
                     200);
    groups = json_tree_get(world_get(&w, "/v2/groups/shop"), "groups");
    assert_int_equal(groups->count, 1);
    assert_int_equal(json_tree_get(groups->first, "groups")->count, WIDTH);
    world_close(&w);
}

// What thousands look at is no matter of a single step, and who comes meanwhile is not forgotten.
static void test_many_wait_for_offers(void **state)
{
    (void)state;
    enum { APPS = 1500 };
    struct world w;
    AUTO_BUF struct buf body = BUF_INIT;
    world_open(&w, 8);
    buf_puts(&body, "{\"apps\":[");
    for (int i = 0; i < APPS; i++)
        buf_printf(&body, "%s{\"id\":\"a%d\",\"cmd\":\"x\",\"mem\":9999,\"ports\":[]}",
                   i > 0 ? "," : "", i);
    buf_puts(&body, "]}");
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop", body.data), 200);
    world_turn(&w, 1);
    assert_true(marathon_next(w.core) <= w.now.mono);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", APP("/late", "")), 201);
    world_turn(&w, 5);
    assert_int_equal(world_count(&w, "/late"), 1);
    JSON_TREE_FOREACH (json_tree_get(world_get(&w, "/v2/queue"), "queue"), item) {
        const struct json_tree *summary = json_tree_get(item, "processedOffersSummary");
        assert_true(json_tree_integer(summary, "unusedOffersCount") > 0);
    }
    world_close(&w);
}

// Apps get ready one after another. Were the whole record written for each, an upgrade of thousands
// would write gigabytes.
static void test_record_of_many(void **state)
{
    (void)state;
    enum { APPS = 200 };
    struct world w;
    AUTO_BUF struct buf body = BUF_INIT;
    world_open(&w, 2);
    w.holds_tasks = true;
    buf_puts(&body, "{\"apps\":[");
    for (int i = 0; i < APPS; i++)
        buf_printf(&body,
                   "%s{\"id\":\"a%d\",\"cmd\":\"x\",\"cpus\":0.01,\"mem\":1,\"ports\":[],"
                   "\"healthChecks\":[{\"protocol\":\"COMMAND\",\"command\":{\"value\":\"x\"}}]}",
                   i > 0 ? "," : "", i);
    buf_puts(&body, "]}");
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop", body.data), 200);
    AUTO_FREE char *key = mem_printf("deployment/%s", w.answer.deployment);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, NULL), APPS);
    for (size_t i = 0; i < APPS; i++)
        world_task(&w, NULL, i)->is_sick = true;
    w.holds_tasks = false;
    world_turn(&w, 10);
    size_t writes = 0;
    for (size_t i = 0; i < APPS; i++) {
        const char *before = map_get(&w.stored, key);
        assert_non_null(before);
        if (i == APPS / 2)
            world_crash(&w); // what was done is found out again
        for (size_t k = i == APPS / 2 ? 0 : i; k <= i; k++)
            world_set_health(&w, world_task(&w, NULL, k), true);
        world_turn(&w, 3);
        writes += map_get(&w.stored, key) != before;
    }
    assert_in_range(writes, 2, 20);
    world_turn(&w, 10);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    assert_int_equal(w.task_count, APPS);
    world_close(&w);
}

// What is counted of an agent's values holds until the next instance is placed.
static void test_groups_by_value(void **state)
{
    (void)state;
    static const char *const placed[] = {"a", "b", "c", "a"};
    struct constraint by_host = {.op = CONSTRAINT_GROUP_BY};
    struct tally tally = {0};
    for (size_t i = 0; i < ARRAY_COUNT(placed); i++)
        tally_add(&tally, placed[i]);
    assert_false(constraint_allows(&by_host, &tally, "a", 9));
    assert_true(constraint_allows(&by_host, &tally, "b", 9));
    tally_add(&tally, "b");
    tally_add(&tally, "c");
    assert_true(constraint_allows(&by_host, &tally, "a", 9));
    tally_free(&tally);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_new_group),
        cmocka_unit_test(test_dependencies_of_groups),
        cmocka_unit_test(test_dependency_that_goes),
        cmocka_unit_test(test_places),
        cmocka_unit_test(test_children),
        cmocka_unit_test(test_service_ports),
        cmocka_unit_test(test_many_apps),
        cmocka_unit_test(test_many_groups),
        cmocka_unit_test(test_many_wait_for_offers),
        cmocka_unit_test(test_record_of_many),
        cmocka_unit_test(test_groups_by_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
