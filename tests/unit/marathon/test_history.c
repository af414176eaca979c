// SPDX-License-Identifier: Apache-2.0
//
// How groups were, and the way back.

#include <string.h>

#include "base/mem.h"
#include "world.h"

static const char *version_at(struct world *w, const char *path, size_t index)
{
    const struct json_tree *one = world_get(w, path)->first;
    while (one != NULL && index-- > 0)
        one = one->next;
    assert_non_null(one);
    return one->text;
}

static void change(struct world *w, const char *method, const char *path, const char *body)
{
    assert_in_range(world_ask(w, method, path, body), 200, 201);
    world_turn(w, 20);
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
}

static void test_groups(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 3);
    change(
        &w, "POST", "/v2/groups",
        "{\"id\":\"/shop\",\"dependencies\":[\"/base\"],\"apps\":[{\"id\":\"web\",\"cmd\":\"1\"},"
        "{\"id\":\"db\",\"cmd\":\"1\"}],\"groups\":[{\"id\":\"in\",\"apps\":[{\"id\":\"x\","
        "\"cmd\":\"1\"}]}]}");
    change(&w, "POST", "/v2/apps", "{\"id\":\"/other\",\"cmd\":\"1\"}");
    change(&w, "PUT", "/v2/apps/shop/web", "{\"cmd\":\"2\"}");
    change(&w, "PUT", "/v2/groups/shop",
           "{\"dependencies\":[],\"groups\":[],\"apps\":[{\"id\":\"web\",\"cmd\":\"3\"}]}");
    assert_int_equal(world_count(&w, NULL), 2);
    world_crash(&w);

    // Only what touched the group, the newest first.
    assert_int_equal(world_get(&w, "/v2/groups/shop/versions")->count, 3);
    assert_int_equal(world_get(&w, "/v2/groups//versions")->count, 4);
    assert_string_equal(version_at(&w, "/v2/groups/shop/versions", 0),
                        json_tree_text(world_get(&w, "/v2/groups/shop"), "version"));
    const char *second = version_at(&w, "/v2/groups/shop/versions", 1);
    const char *first = version_at(&w, "/v2/groups/shop/versions", 2);
    AUTO_FREE char *path = mem_printf("/v2/groups/shop/versions/%s", second);
    const struct json_tree *old = world_get(&w, path);
    assert_int_equal(json_tree_get(old, "apps")->count, 2);
    assert_int_equal(json_tree_get(old, "dependencies")->count, 1);
    assert_int_equal(json_tree_get(json_tree_get(old, "groups")->first, "apps")->count, 1);
    assert_string_equal(json_tree_text(old, "version"), second);
    JSON_TREE_FOREACH (json_tree_get(old, "apps"), app)
        assert_string_equal(json_tree_text(app, "cmd"),
                            strcmp(json_tree_text(app, "id"), "/shop/web") == 0 ? "2" : "1");

    // Back to the beginning: what was deleted is there again, others are left alone.
    AUTO_FREE char *back = mem_printf("{\"version\":\"%s\"}", first);
    change(&w, "PUT", "/v2/groups/shop", back);
    assert_int_equal(world_count(&w, NULL), 4);
    assert_string_equal(world_task(&w, "/shop/web", 0)->info->command->value, "1");
    assert_int_equal(world_count(&w, "/shop/in/x"), 1);
    old = world_get(&w, "/v2/groups/shop");
    assert_int_equal(json_tree_get(old, "groups")->count, 1);
    assert_int_equal(json_tree_get(old, "dependencies")->count, 1);

    // Also a group that is gone.
    change(&w, "DELETE", "/v2/groups/shop", NULL);
    assert_int_equal(world_ask(&w, "GET", "/v2/groups/shop", NULL), 404);
    change(&w, "PUT", "/v2/groups/shop", back);
    assert_int_equal(world_count(&w, NULL), 4);

    assert_int_equal(
        world_ask(&w, "GET", "/v2/groups/shop/versions/2001-01-01T00:00:00.000Z", NULL), 404);
    assert_int_equal(world_ask(&w, "GET", "/v2/groups/shop/versions/x", NULL), 422);
    assert_int_equal(
        world_ask(&w, "PUT", "/v2/groups/shop", "{\"version\":\"2001-01-01T00:00:00.000Z\"}"), 404);
    // Parts of it.
    old = world_get(&w, "/v2/groups/shop?embed=group.apps");
    assert_int_equal(json_tree_get(old, "apps")->count, 2);
    assert_int_equal(json_tree_get(old, "groups")->type, JSON_TREE_NULL);
    world_close(&w);
}

// So many are kept as there are versions of an app.
static void test_limit(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    for (int i = 0; i < 60; i++) {
        AUTO_FREE char *body = mem_printf("{\"cmd\":\"%d\",\"instances\":0}", i);
        change(&w, "PUT", "/v2/apps/g/a", body);
    }
    assert_int_equal(world_get(&w, "/v2/groups/g/versions")->count, 50);
    size_t kept = 0;
    MAP_FOREACH (&w.stored, entry)
        kept += strncmp(entry->key, "past/", 5) == 0;
    assert_int_equal(kept, 50);
    world_close(&w);
}

static void test_version_of_no_change(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    change(&w, "PUT", "/v2/apps/a", "{\"cmd\":\"1\"}");
    w.now.wall += NS_PER_S;
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/a", "{\"instances\":1}"), 200);
    AUTO_FREE char *told = mem_strdup(json_tree_text(w.json, "version"));
    world_turn(&w, 1); // the response waits for this write
    w.now.wall -= 3600 * NS_PER_S;
    world_crash(&w);
    change(&w, "PUT", "/v2/apps/a", "{\"cmd\":\"2\"}");
    assert_true(strcmp(version_at(&w, "/v2/groups//versions", 0), told) > 0);
    world_close(&w);
}

// No version comes back, be it that only the history has it, and that the clock was set back.
static void test_clock_set_back(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    change(&w, "POST", "/v2/apps", "{\"id\":\"/shop/a\",\"cmd\":\"1\"}");
    change(&w, "DELETE", "/v2/apps/shop/a", NULL);
    AUTO_FREE char *last = mem_strdup(version_at(&w, "/v2/groups//versions", 0));
    w.now.wall -= 3600 * NS_PER_S;
    world_crash(&w);
    change(&w, "POST", "/v2/apps", "{\"id\":\"/shop/b\",\"cmd\":\"1\"}");
    assert_true(strcmp(version_at(&w, "/v2/groups//versions", 0), last) > 0);
    assert_string_equal(version_at(&w, "/v2/groups//versions", 1), last);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_groups), cmocka_unit_test(test_limit),
                                       cmocka_unit_test(test_version_of_no_change),
                                       cmocka_unit_test(test_clock_set_back)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
