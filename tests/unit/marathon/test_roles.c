// SPDX-License-Identifier: Apache-2.0
//
// Apps, pods and jobs that are older than the service's --mesos_role, or their group's
// `enforceRole`.

#include <string.h>

#include "marathon/definition/doc.h"
#include "world.h"

#define APP "\"cmd\":\"x\",\"cpus\":0.1"
#define POD                                                                                        \
    "\"containers\":[{\"name\":\"c\",\"resources\":{\"cpus\":0.1,\"mem\":16},"                     \
    "\"exec\":{\"command\":{\"shell\":\"x\"}}}]"

static void ask(struct world *w, const char *method, const char *path, const char *body, int status)
{
    assert_int_equal(world_ask(w, method, path, body), status);
    if (status < 300)
        world_pass(w, 10);
}

static void open_with_work(struct world *w, const char *role)
{
    world_open_as(w, 1, role, "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    ask(w, "POST", "/v2/apps", "{\"id\":\"/dev/web\"," APP "}", 201);
    ask(w, "POST", "/v2/pods", "{\"id\":\"/dev/pod\"," POD "}", 201);
}

static void restart_as(struct world *w, const char *role)
{
    w->options.role = role;
    world_crash(w);
    world_pass(w, 10);
}

static void change_and_keep(struct world *w, const char *role)
{
    ask(w, "PUT", "/v2/apps/dev/web", "{\"instances\":3}", 200);
    assert_int_equal(world_count(w, "/dev/web"), 3);
    ask(w, "PATCH", "/v2/apps/dev/web", "{\"labels\":{\"a\":\"b\"}}", 200);
    ask(w, "PUT", "/v2/apps/dev/web?partialUpdate=false",
        arena_printf(w->arena, "{" APP ",\"instances\":2,\"role\":\"%s\"}", role), 200);
    ask(w, "PUT", "/v2/pods/dev/pod",
        arena_printf(w->arena,
                     "{\"id\":\"/dev/pod\"," POD ",\"role\":\"%s\","
                     "\"scaling\":{\"kind\":\"fixed\",\"instances\":2}}",
                     role),
        200);
    assert_int_equal(world_count(w, NULL), 4);
    AUTO_FREE char *groups = doc_print(world_get(w, "/v2/groups"));
    ask(w, "PUT", "/v2/groups", groups, 200);
    const struct json_tree *app = json_tree_get(world_get(w, "/v2/apps/dev/web"), "app");
    assert_string_equal(json_tree_text(app, "role"), role);
    assert_string_equal(json_tree_text(world_get(w, "/v2/pods/dev/pod"), "role"), role);
}

static void test_they_keep_their_role_after_the_flag_has_changed(void **state)
{
    (void)state;
    static const char *const roles[] = {"*", "services"};
    for (size_t i = 0; i < 2; i++) {
        struct world w;
        open_with_work(&w, roles[i]);
        ask(&w, "POST", "/v1/jobs", "{\"id\":\"j\",\"run\":{" APP ",\"mem\":32,\"disk\":0}}", 201);
        restart_as(&w, roles[1 - i]);
        change_and_keep(&w, roles[i]);
        ask(&w, "POST", "/v1/jobs/j/runs", "", 201);
        assert_int_equal(world_count(&w, NULL), 5);
        world_close(&w);
    }
}

static void test_they_keep_their_role_after_the_group_enforces_its_own(void **state)
{
    (void)state;
    struct world w;
    open_with_work(&w, "*");
    ask(&w, "PATCH", "/v2/groups/dev", "{\"enforceRole\":true}", 200);
    change_and_keep(&w, "*");
    world_close(&w);
}

static void expect_ways_out(struct world *w, const char *method, const char *path, const char *body)
{
    ask(w, method, path, body, 422);
    AUTO_FREE char *text = doc_print(w->json);
    assert_non_null(
        strstr(text, "Leave 'role' out, or start mesos-marathon with --mesos_role='old'"));
}

static void test_nothing_gains_the_former_role(void **state)
{
    (void)state;
    struct world w;
    open_with_work(&w, "old");
    restart_as(&w, "new");
    expect_ways_out(&w, "POST", "/v2/apps", "{\"id\":\"/dev/a\"," APP ",\"role\":\"old\"}");
    expect_ways_out(&w, "POST", "/v2/pods", "{\"id\":\"/dev/p\"," POD ",\"role\":\"old\"}");
    ask(&w, "PUT", "/v2/apps/dev/web", "{\"role\":\"third\"}", 422);
    ask(&w, "PUT", "/v2/apps/dev/web", "{\"role\":\"new\"}", 200);
    expect_ways_out(&w, "PUT", "/v2/apps/dev/web", "{\"role\":\"old\"}");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_they_keep_their_role_after_the_flag_has_changed),
        cmocka_unit_test(test_they_keep_their_role_after_the_group_enforces_its_own),
        cmocka_unit_test(test_nothing_gains_the_former_role),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
