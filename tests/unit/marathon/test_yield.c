// SPDX-License-Identifier: Apache-2.0
//
// Apps whose number follows a measure make room for what other roles were promised.

#include <string.h>

#include "base/check.h"
#include "world.h"

// Each of two agents has room for four.
static const char work[] =
    "{\"id\":\"/work\",\"cmd\":\"one\",\"cpus\":1,\"mem\":256,\"taskKillGracePeriodSeconds\":3600,"
    "\"autoscale\":{\"minInstances\":2,\"maxInstances\":20,\"intervalSeconds\":5,"
    "\"yieldSeconds\":20}}";

static void open_full(struct world *w, const char *app)
{
    world_open(w, 2);
    w->probe_status = 200;
    w->probe_body = "8";
    AUTO_FREE char *with_port =
        mem_printf("%.*s,\"portDefinitions\":[{\"port\":0}]}", (int)strlen(app) - 1, app);
    assert_int_equal(world_ask(w, "POST", "/v2/apps", with_port), 201);
    world_pass(w, 15);
    assert_int_equal(world_count(w, "/work"), 8);
}

static void promise(struct world *w, const char *role, int64_t cpus, int64_t held)
{
    w->claims[w->role_claims++] = (struct room_role){
        .name = role,
        .guarantee.of = {[ROOM_CPUS] = cpus * 1000},
        .held.of = {[ROOM_CPUS] = held * 1000},
        .is_asking = true,
    };
}

static const struct json_tree *app_of(struct world *w)
{
    return json_tree_get(world_get(w, "/v2/apps/work"), "app");
}

static const char *claimant_of(struct world *w)
{
    return json_tree_text(json_tree_get(app_of(w), "autoscaleState"), "yieldsTo");
}

static size_t count_on(struct world *w, unsigned agent)
{
    size_t count = 0;
    for (size_t i = 0; i < w->task_count; i++)
        count += !w->tasks[i].is_over && w->tasks[i].agent == agent;
    return count;
}

static void test_gives_back(void **state)
{
    (void)state;
    struct world w;
    open_full(&w, work);
    promise(&w, "web", 3, 0);
    w.claims[0].is_asking = false; // nobody wants it
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/work"), 8);
    assert_string_equal(claimant_of(&w), "");

    // As many as are lacking go, all from one agent, and stay away whatever the measure says.
    w.claims[0].is_asking = true;
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/work"), 5);
    assert_true(count_on(&w, 0) == 1 || count_on(&w, 1) == 1);
    assert_string_equal(claimant_of(&w), "web");
    assert_int_equal(json_tree_number(app_of(&w), "instances"), 5);

    // Others have what they were promised: now the app waits as all do.
    unsigned agent = count_on(&w, 0) == 1 ? 0 : 1;
    world_use(&w, agent, "cpus:3", false);
    w.claims[0].held = w.claims[0].guarantee;
    world_pass(&w, 30);
    assert_int_equal(world_count(&w, "/work"), 5);
    assert_string_equal(claimant_of(&w), "");
    world_use(&w, agent, "cpus:3", true);
    w.role_claims = 0;
    w.probe_body = "7";
    world_pass(&w, 30);
    assert_int_equal(world_count(&w, "/work"), 8);

    // Never fewer than the least number.
    promise(&w, "web", 100, 0);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/work"), 2);
    assert_int_equal(json_tree_number(app_of(&w), "instances"), 2);
    world_close(&w);
}

static void test_no_reason(void **state)
{
    (void)state;
    struct world w;
    open_full(&w, work);
    // It was lacking for a moment: a task ended, and the next one came.
    for (int i = 0; i < 20; i++) {
        w.role_claims = 0;
        promise(&w, "web", 2, i % 2 == 0 ? 0 : 2);
        world_pass(&w, 5);
    }
    assert_int_equal(world_count(&w, "/work"), 8);
    // The app's own role is promised that much, or one that it is a part of.
    w.role_claims = 0;
    promise(&w, "*", 8, 8);
    promise(&w, "web", 2, 0);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/work"), 8);
    w.role_claims = 0;
    promise(&w, "*", 12, 8);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/work"), 8);
    // What it promised to hold for others beneath it counts once.
    w.role_claims = 0;
    promise(&w, "web", 2, 0);
    promise(&w, "web/shop", 2, 0);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/work"), 6);
    // There is room: somebody who asks and takes nothing gets no more.
    world_pass(&w, 600);
    assert_int_equal(world_count(&w, "/work"), 6);
    world_close(&w);
}

// Another app of the same service waits for what its role was promised.
static void test_own_apps(void **state)
{
    (void)state;
    struct world w;
    open_full(&w, work);
    promise(&w, "shop", 2, 0);
    w.claims[0].is_asking = false;
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/work", "{\"instances\":12}"), 200);
    world_pass(&w, 60); // it waits for more, but not in that role
    assert_int_equal(world_count(&w, "/work"), 8);
    assert_int_equal(
        world_ask(
            &w, "POST", "/v2/apps",
            "{\"id\":\"/shop/till\",\"cmd\":\"one\",\"cpus\":2,\"mem\":32,\"role\":\"shop\"}"),
        201);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/shop/till"), 1);
    assert_int_equal(world_count(&w, "/work"), 6);
    world_close(&w);
}

// Crumbs on full agents are no room, and an agent that is away cannot help.
static void test_pieces(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 3, "*", "cpus:4.5;mem:4096;disk:1000;ports:[31000-31099]");
    w.probe_status = 200;
    w.probe_body = "12";
    AUTO_FREE char *with_port =
        mem_printf("%.*s,\"portDefinitions\":[{\"port\":0}]}", (int)strlen(work) - 1, work);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", with_port), 201);
    world_pass(&w, 15);
    assert_int_equal(world_count(&w, NULL), 12);
    promise(&w, "web", 1, 0);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, NULL), 11);
    world_close(&w);
}

// Those that are ending have time, until somebody needs their room.
static void test_hurries(void **state)
{
    (void)state;
    struct world w;
    open_full(&w, work);
    w.ends_slowly = true;
    w.probe_body = "6";
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/work", "{\"instances\":6}"), 200);
    world_pass(&w, 120);
    assert_int_equal(world_count(&w, "/work"), 8);
    promise(&w, "web", 3, 0);
    world_crash(&w); // it is known when they were asked to end
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/work"), 5);
    size_t late = 0;
    for (size_t i = 0; i < w.task_count; i++) {
        // Mesos counts from the first kill.
        if (w.tasks[i].is_over && w.tasks[i].grace_ns > 100 * NS_PER_S)
            late++;
        else if (w.tasks[i].is_over)
            assert_int_equal(w.tasks[i].grace_ns, 20 * NS_PER_S);
    }
    assert_int_equal(late, 2);
    world_close(&w);
}

// The hosts' loads decide among agents that serve the other role equally well. All may go.
static void test_least_load_goes(void **state)
{
    (void)state;
    static const char nodes[] =
        "{\"id\":\"/work\",\"cmd\":\"one\",\"cpus\":3,\"mem\":256,\"instances\":0,\"autoscale\":{"
        "\"app\":\"gauge\",\"values\":[\"all\"],\"loadByHost\":\"hosts\",\"minInstances\":0,"
        "\"maxInstances\":3,\"intervalSeconds\":5}}";
    static const struct {
        const char *hosts;
        int64_t cpus;
        bool is_a1_taken; // somebody else has the rest of it
        unsigned first;
    } cases[] = {
        {"\"a0\":2,\"a1\":1,\"a2\":3", 3, false, 1},
        {"\"a0\":2,\"a1\":3,\"a2\":1", 3, false, 2},
        {"\"a0\":3,\"a1\":1,\"a2\":2", 3, true, 1},
        {"\"a0\":3,\"a1\":1,\"a2\":2", 4, true, 2},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct world w;
        world_open(&w, 3);
        w.probe_status = 200;
        AUTO_FREE char *body = mem_printf("{\"all\":3,\"hosts\":{%s}}", cases[i].hosts);
        w.probe_body = body;
        assert_int_equal(world_ask(&w, "POST", "/v2/apps", nodes), 201);
        world_add_agent_as(&w, "cpus:0.1;mem:32;ports:[31000-31099]", "for:gauge");
        assert_int_equal(world_ask(&w, "POST", "/v2/apps",
                                   "{\"id\":\"/gauge\",\"cmd\":\"one\",\"cpus\":0.1,\"mem\":32,"
                                   "\"constraints\":[[\"for\",\"IS\",\"gauge\"]]}"),
                         201);
        world_pass(&w, 15);
        assert_int_equal(world_count(&w, "/work"), 3);
        if (cases[i].is_a1_taken)
            world_use(&w, 1, "cpus:1", false);
        promise(&w, "web", cases[i].cpus, 0);
        world_pass(&w, 60);
        assert_int_equal(world_count(&w, "/work"), 2);
        assert_int_equal(count_on(&w, cases[i].first), 0);
        promise(&w, "shop", 100, 0);
        world_pass(&w, 60);
        assert_int_equal(world_count(&w, "/work"), 0);
        w.role_claims = 0;
        world_pass(&w, 60);
        assert_int_equal(world_count(&w, "/work"), 3);
        world_close(&w);
    }
}

// Each agent has an instance of `/work`, whose host has a load, and two of `/plain`, which has
// none.
static void test_two_apps(void **state)
{
    (void)state;
    static const char measured[] =
        "{\"id\":\"/work\",\"cmd\":\"one\",\"cpus\":2,\"mem\":256,\"instances\":2,"
        "\"constraints\":[[\"hostname\",\"UNIQUE\"]],\"portDefinitions\":[{\"port\":0}],"
        "\"autoscale\":{\"values\":[\"work\"],\"loadByHost\":\"hosts\",\"minInstances\":0,"
        "\"maxInstances\":2,\"intervalSeconds\":5}}";
    static const char plain[] =
        "{\"id\":\"/plain\",\"cmd\":\"one\",\"cpus\":1,\"mem\":256,\"instances\":4,"
        "\"portDefinitions\":[{\"port\":0}],\"autoscale\":{\"values\":[\"plain\"],"
        "\"minInstances\":%d,\"maxInstances\":4,\"intervalSeconds\":5}}";
    static const struct {
        const char *hosts;
        int64_t cpus;
        size_t work, on_a0, on_a1; // what is left
        int least;                 // of the plain app
    } cases[] = {
        {"\"a0\":1,\"a1\":-1", 2, 1, 3, 2, 0},  {"\"a0\":-1,\"a1\":1", 2, 1, 2, 3, 0},
        {"\"a0\":-1,\"a1\":-2", 4, 1, 3, 0, 0}, // the room is in one place
        {"\"a0\":1,\"a1\":2", 4, 1, 0, 3, 0},   {"\"a0\":1,\"a1\":2", 2, 2, 1, 3, 0},
        {"\"a0\":2,\"a1\":1", 2, 1, 3, 2, 4}, // what cannot go does not hide the loads
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct world w;
        world_open(&w, 2);
        w.probe_status = 200;
        AUTO_FREE char *body =
            mem_printf("{\"work\":2,\"plain\":4,\"hosts\":{%s}}", cases[i].hosts);
        w.probe_body = body;
        assert_int_equal(world_ask(&w, "POST", "/v2/apps", measured), 201);
        world_pass(&w, 15);
        AUTO_FREE char *other = mem_printf(plain, cases[i].least);
        assert_int_equal(world_ask(&w, "POST", "/v2/apps", other), 201);
        world_pass(&w, 15);
        assert_int_equal(count_on(&w, 0) + count_on(&w, 1), 6);
        promise(&w, "web", cases[i].cpus, 0);
        world_pass(&w, 60);
        assert_int_equal(world_count(&w, "/work"), cases[i].work);
        assert_int_equal(count_on(&w, 0), cases[i].on_a0);
        assert_int_equal(count_on(&w, 1), cases[i].on_a1);
        world_close(&w);
    }
}

// An instance that cannot go does not make its agent seem to cover the shortage.
static void test_counts_what_may_go(void **state)
{
    (void)state;
    static const char measured[] =
        "{\"id\":\"/work\",\"cmd\":\"one\",\"cpus\":2,\"mem\":256,\"instances\":3,"
        "\"constraints\":[[\"hostname\",\"UNIQUE\"]],\"portDefinitions\":[{\"port\":0}],"
        "\"autoscale\":{\"values\":[\"work\"],\"loadByHost\":\"hosts\",\"minInstances\":0,"
        "\"maxInstances\":3,\"intervalSeconds\":5}}";
    static const char least[] =
        "{\"id\":\"/least\",\"cmd\":\"one\",\"cpus\":2,\"mem\":256,\"instances\":1,"
        "\"portDefinitions\":[{\"port\":0}],\"autoscale\":{\"values\":[\"least\"],"
        "\"minInstances\":1,\"maxInstances\":2,\"intervalSeconds\":5}}";
    struct world w;
    world_open(&w, 3);
    w.probe_status = 200;
    w.probe_body = "{\"work\":3,\"least\":1,\"hosts\":{\"a0\":5,\"a1\":-2,\"a2\":-1}}";
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", measured), 201);
    world_pass(&w, 15);
    world_use(&w, 1, "cpus:2", false);
    world_use(&w, 2, "cpus:2", false);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", least), 201);
    world_pass(&w, 15);
    assert_int_equal(count_on(&w, 0), 2);
    promise(&w, "web", 4, 0);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/work"), 1);
    assert_int_equal(count_on(&w, 0), 2);
    world_close(&w);
}

// ---- what the master says ----

static const char roles[] =
    "{\"roles\":[{\"name\":\"web\",\"quota\":{\"role\":\"web\",\"guarantee\":{\"cpus\":4.0,"
    "\"mem\":1024.0},\"limit\":{},\"consumed\":{\"cpus\":1.5}}},"
    "{\"name\":\"huge\",\"quota\":{\"guarantee\":{\"cpus\":1e300},\"consumed\":{}}},"
    "{\"name\":\"old\",\"quota\":{\"guarantee\":{\"cpus\":4.0}}},"
    "{\"name\":\"all\",\"quota\":{\"guarantee\":{},\"consumed\":{\"cpus\":1.5}}}]}";
static const char metrics[] =
    "{\"master/frameworks/a%2Fb/F1/roles/web/suppressed\":1.0,\"master/frameworks/a%2Fb/F1/"
    "subscribed\":1.0,\"master/frameworks/b/F2/roles/web/shop/suppressed\":0.0,"
    "\"master/frameworks/b/F2/subscribed\":%s,\"master/cpus_total\":8.0}";
static const char agents[] =
    "{\"type\":\"GET_AGENTS\",\"get_agents\":{\"agents\":["
    "{\"agent_info\":{\"hostname\":\"h\",\"id\":{\"value\":\"A1\"}},\"active\":true,"
    "\"version\":\"1.11.0\",\"total_resources\":["
    "{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":8.0}},"
    "{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":3.0},\"revocable\":{}},"
    "{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":4.0},\"role\":\"old\"},"
    "{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":2.0},"
    "\"reservations\":[{\"type\":\"STATIC\",\"role\":\"web\"}]}],"
    "\"allocated_resources\":[{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":5.5},"
    "\"allocation_info\":{\"role\":\"yarn\"}}]},"
    "{\"agent_info\":{\"hostname\":\"h\",\"id\":{\"value\":\"A2\"}},\"active\":false,"
    "\"version\":\"1.11.0\"}]}}";

static void test_reads_answers(void **state)
{
    (void)state;
    struct error err;
    check_is_on_worker = true; // the service reads them there
    for (int is_connected = 0; is_connected < 2; is_connected++) {
        struct room *room = room_new();
        AUTO_FREE char *text = mem_strdup(metrics);
        char *place = strstr(text, "%s");
        memcpy(place, is_connected ? "1 " : "0 ", 2);
        assert_int_equal(room_read_roles(room, roles, &err), 0);
        assert_int_equal(room->role_count, 2);
        assert_in_range(room_lack(&room->roles[1]).of[ROOM_CPUS], INT32_MAX, INT64_MAX / 1000);
        assert_int_equal(room_lack(&room->roles[0]).of[ROOM_CPUS], 2500);
        assert_int_equal(room_lack(&room->roles[0]).of[ROOM_MEM], 1024000);
        assert_true(room_is_owed(room, false));
        assert_false(room_is_owed(room, true));
        assert_int_equal(room_read_metrics(room, text, "F2", &err), 0);
        assert_false(room_is_owed(room, true));
        assert_int_equal(room_read_metrics(room, text, "2", &err), 0);
        assert_int_equal(room_is_owed(room, true), is_connected);
        assert_int_equal(room_read_agents(room, agents, strlen(agents), &err), 0);
        assert_int_equal(room->agent_count, 1);
        assert_string_equal(room->agents[0].id, "A1");
        assert_int_equal(room->agents[0].free.of[ROOM_CPUS], 2500);
        assert_int_equal(room->agents[0].share_count, 1);
        assert_string_equal(room->agents[0].shares[0].role, "yarn");
        assert_int_equal(room->agents[0].shares[0].amounts.of[ROOM_CPUS], 5500);
        room_free(room);
    }
    static const char *const bad[] = {"", "7", "[]", "{\"roles\":7}", "{\"roles\"", "<html>"};
    struct room *room = room_new();
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_true(room_read_roles(room, bad[i], &err) < 0);
        assert_true(room_read_agents(room, bad[i], strlen(bad[i]), &err) < 0);
    }
    assert_true(room_read_metrics(room, "[]", "", &err) < 0);
    room_free(room);
    check_is_on_worker = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_gives_back),
        cmocka_unit_test(test_no_reason),
        cmocka_unit_test(test_own_apps),
        cmocka_unit_test(test_pieces),
        cmocka_unit_test(test_hurries),
        cmocka_unit_test(test_reads_answers),
        cmocka_unit_test(test_least_load_goes),
        cmocka_unit_test(test_two_apps),
        cmocka_unit_test(test_counts_what_may_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
