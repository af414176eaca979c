// SPDX-License-Identifier: Apache-2.0
//
// Apps whose number of instances follows a measure.

#include <string.h>

#include "world.h"

// What `queue` says there is to do is done by `work`, four at a time.
static const char queue[] = "{\"id\":\"/shop/queue\",\"cmd\":\"one\",\"cpus\":0.1,\"mem\":32}";
static const char work[] =
    "{\"id\":\"/shop/"
    "work\",\"cmd\":\"one\",\"cpus\":0.1,\"mem\":32,\"autoscale\":{\"app\":\"queue\","
    "\"values\":[\"jobs.waiting\",\"jobs.active\"],\"perInstance\":4,\"maxInstances\":6,"
    "\"intervalSeconds\":5,\"idleSeconds\":60}}";

static const struct json_tree *state_of(struct world *w)
{
    const struct json_tree *app = json_tree_get(world_get(w, "/v2/apps/shop/work"), "app");
    assert_int_equal(json_tree_number(app, "instances"), world_count(w, "/shop/work"));
    return json_tree_get(app, "autoscaleState");
}

static void expect(struct world *w, const char *body, double seconds, size_t count)
{
    w->probe_body = body;
    world_pass(w, seconds);
    assert_int_equal(world_count(w, "/shop/work"), count);
}

static void open_shop(struct world *w)
{
    world_open(w, 2);
    w->probe_status = 200;
    assert_int_equal(world_ask(w, "POST", "/v2/apps", queue), 201);
    assert_int_equal(world_ask(w, "POST", "/v2/apps", work), 201);
    expect(w, "{\"jobs\":{\"waiting\":0,\"active\":0}}", 10, 1);
}

static void test_grows_and_shrinks(void **state)
{
    (void)state;
    struct world w;
    open_shop(&w);
    expect(&w, "{\"jobs\":{\"waiting\":7,\"active\":2}}", 7, 3);
    assert_int_equal(json_tree_number(state_of(&w), "wantedInstances"), 3);
    expect(&w, "{\"jobs\":{\"waiting\":1e300,\"active\":2}}", 7, 6);

    // A short rest takes nothing away, and a long one only what was not needed in it.
    expect(&w, "{\"jobs\":{\"waiting\":0,\"active\":1}}", 40, 6);
    expect(&w, "{\"jobs\":{\"waiting\":0,\"active\":30}}", 7, 6);
    expect(&w, "{\"jobs\":{\"waiting\":0,\"active\":15}}", 20, 6);
    expect(&w, "{\"jobs\":{\"waiting\":0,\"active\":-3}}", 30, 6);
    expect(&w, "{\"jobs\":{\"waiting\":0,\"active\":1}}", 20, 4);
    expect(&w, "{\"jobs\":{\"waiting\":0,\"active\":1}}", 70, 1);

    // The number outlives the service.
    expect(&w, "{\"jobs\":{\"waiting\":20,\"active\":0}}", 7, 5);
    size_t launched = w.task_count;
    world_crash(&w);
    expect(&w, "{\"jobs\":{\"waiting\":18,\"active\":0}}", 20, 5);
    assert_int_equal(w.task_count, launched);
    world_close(&w);
}

static void test_does_not_know(void **state)
{
    (void)state;
    static const struct {
        int status;
        const char *body, *failure;
    } cases[] = {
        {200, "hello", "The answer is no JSON"},
        {200, "{\"jobs\":{\"waiting\":0}}", "The answer has no number 'jobs.active'"},
        {200, "{\"jobs\":{\"waiting\":\"0\",\"active\":0}}",
         "The answer has no number 'jobs.waiting'"},
        {200, "[]", "The answer has no number 'jobs.waiting'"},
        {503, "", "The answer had the status 503"},
        {0, "Connection refused", "Connection refused"},
    };
    struct world w;
    open_shop(&w);
    expect(&w, "{\"jobs\":{\"waiting\":9,\"active\":0}}", 7, 3);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        w.probe_status = cases[i].status;
        expect(&w, cases[i].body, 70, 3);
        assert_string_equal(json_tree_text(state_of(&w), "lastFailureCause"), cases[i].failure);
    }
    assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/shop/queue", NULL), 200);
    world_pass(&w, 70);
    assert_string_equal(json_tree_text(state_of(&w), "lastFailureCause"),
                        "No task of '/shop/queue' with that port runs");
    world_close(&w);
}

static void test_changes(void **state)
{
    (void)state;
    struct world w;
    open_shop(&w);
    expect(&w, "{\"jobs\":{\"waiting\":15,\"active\":0}}", 7, 4);
    // By hand, until the measure says more, or has said less for long enough.
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/shop/work", "{\"instances\":6}"), 200);
    expect(&w, w.probe_body, 20, 6);
    expect(&w, w.probe_body, 60, 4);
    // Another change keeps the number, as far as its own limits allow.
    assert_int_equal(
        world_ask(&w, "PUT", "/v2/apps/shop/work", "{\"cmd\":\"two\",\"instances\":1}"), 200);
    world_pass(&w, 3);
    assert_int_equal(
        json_tree_number(json_tree_get(world_get(&w, "/v2/apps/shop/work"), "app"), "instances"),
        4);
    // Without a measure it stays as it is. A plain number will do for one.
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/shop/work?restart=false",
                               "{\"autoscale\":{\"app\":\"/shop/queue\",\"maxInstances\":3}}"),
                     200);
    expect(&w, "2\n", 3, 3);
    expect(&w, "2\n", 400, 2);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/shop/work?partialUpdate=false",
                               "{\"cmd\":\"two\",\"cpus\":0.1,\"mem\":32,\"instances\":2}"),
                     200);
    expect(&w, "9", 30, 2);
    assert_int_equal(
        json_tree_get(json_tree_get(world_get(&w, "/v2/apps/shop/work"), "app"), "autoscaleState")
            ->count,
        0);
    world_close(&w);
}

// The task that is asked has a port that its app has no more: the new one has not started yet.
static void test_port_that_goes(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 2);
    w.probe_status = 200;
    assert_int_equal(world_ask(&w, "POST", "/v2/apps",
                               "{\"id\":\"/shop/queue\",\"cmd\":\"one\",\"cpus\":0.1,\"mem\":32,"
                               "\"networks\":[{\"mode\":\"container\",\"name\":\"blue\"}],"
                               "\"container\":{\"portMappings\":[{\"containerPort\":31080}]}}"),
                     201);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", work), 201);
    world_pass(&w, 3);
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__Update update = MESOS__V1__SCHEDULER__EVENT__UPDATE__INIT;
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    Mesos__V1__TaskID id = MESOS__V1__TASK_ID__INIT;
    Mesos__V1__ContainerStatus container = MESOS__V1__CONTAINER_STATUS__INIT;
    Mesos__V1__NetworkInfo network = MESOS__V1__NETWORK_INFO__INIT, *networks = &network;
    Mesos__V1__NetworkInfo__IPAddress address = MESOS__V1__NETWORK_INFO__IPADDRESS__INIT,
                                      *addresses = &address;
    char ip[] = "10.0.0.7";
    address.ip_address = ip;
    network.ip_addresses = &addresses;
    container.network_infos = &networks;
    network.n_ip_addresses = container.n_network_infos = 1;
    id.value = world_task(&w, "/shop/queue", 0)->id;
    status.task_id = &id;
    status.state = MESOS__V1__TASK_STATE__TASK_RUNNING;
    status.container_status = &container;
    update.status = &status;
    event.type = MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE;
    event.update = &update;
    marathon_take_event(w.core, &event, w.now);
    expect(&w, "{\"jobs\":{\"waiting\":7,\"active\":2}}", 7, 3);
    w.holds_tasks = true;
    assert_int_equal(
        world_ask(&w, "PUT", "/v2/apps/shop/queue", "{\"container\":{\"portMappings\":[]}}"), 200);
    expect(&w, "{\"jobs\":{\"waiting\":7,\"active\":20}}", 10, 3);
    assert_string_equal(json_tree_text(state_of(&w), "lastFailureCause"),
                        "No task of '/shop/queue' with that port runs");
    world_close(&w);
}

// Two workers with three jobs each have no room for one that needs two places.
static void test_no_room(void **state)
{
    (void)state;
    struct world w;
    open_shop(&w);
    assert_int_equal(
        world_ask(
            &w, "PUT", "/v2/apps/shop/work?restart=false",
            "{\"autoscale\":{\"app\":\"queue\",\"values\":[\"all\"],\"waiting\":[\"waiting\"],"
            "\"perInstance\":4,\"maxInstances\":6,\"idleSeconds\":0}}"),
        200);
    expect(&w, "{\"all\":8,\"waiting\":0}", 40, 2);
    expect(&w, "{\"all\":8,\"waiting\":2}", 16, 3);
    expect(&w, "{\"all\":8,\"waiting\":0}", 40, 2);
    // None is added before the last one runs.
    w.holds_tasks = true;
    expect(&w, "{\"all\":8,\"waiting\":2}", 60, 3);
    world_close(&w);
}

// The load is over before there is room. Instances that run have their idle time; the others never
// start.
static void test_waiting_instances_go(void **state)
{
    (void)state;
    struct world w;
    open_shop(&w);
    expect(&w, "{\"jobs\":{\"waiting\":8,\"active\":0}}", 7, 2);
    world_use(&w, 0, "mem:4000", false);
    world_use(&w, 1, "mem:4000", false);
    w.probe_body = "{\"jobs\":{\"waiting\":99,\"active\":0}}";
    world_pass(&w, 12);
    size_t running = world_count(&w, "/shop/work"), launched = w.task_count;
    assert_in_range(running, 2, 5);
    expect(&w, "{\"jobs\":{\"waiting\":0,\"active\":0}}", 7, running);
    world_use(&w, 0, "mem:4000", true);
    expect(&w, w.probe_body, 30, running);
    expect(&w, w.probe_body, 40, 1);
    assert_int_equal(w.task_count, launched);
    world_close(&w);
}

// One instance on each of three agents, and none while there is no load.
static void open_nodes(struct world *w)
{
    world_open(w, 3);
    w->probe_status = 200;
    assert_int_equal(world_ask(w, "POST", "/v2/apps", queue), 201);
    assert_int_equal(
        world_ask(w, "POST", "/v2/apps",
                  "{\"id\":\"/shop/work\",\"cmd\":\"one\",\"cpus\":3,\"mem\":32,\"instances\":0,"
                  "\"upgradeStrategy\":{\"maximumOverCapacity\":0,\"minimumHealthCapacity\":0.5},"
                  "\"autoscale\":{\"app\":\"queue\",\"values\":[\"all\"],\"waiting\":[\"new\"],"
                  "\"loadByHost\":\"by.host\",\"minInstances\":0,\"maxInstances\":3,"
                  "\"intervalSeconds\":5,\"idleSeconds\":20}}"),
        201);
    expect(w, "{\"all\":0,\"new\":0,\"by\":{\"host\":{}}}", 10, 0);
}

static void test_from_none_to_none(void **state)
{
    (void)state;
    struct world w;
    open_nodes(&w);
    expect(&w, "{\"all\":0,\"new\":1,\"by\":{\"host\":{}}}", 7, 1);
    expect(&w, "{\"all\":0,\"new\":0,\"by\":{\"host\":{}}}", 15, 1);
    expect(&w, w.probe_body, 20, 0);
    world_close(&w);
}

static void test_least_load_goes(void **state)
{
    (void)state;
    static const struct {
        const char *hosts;
        unsigned kept;
    } cases[] = {
        {"\"a2\":0.25,\"a1\":0.5,\"a0\":0.75", 0},
        {"\"a0\":9,\"A1\":10,\"a2\":-1,\"other\":99", 1},
        {"\"a2\":0.1", 2}, // the others have none
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct world w;
        open_nodes(&w);
        expect(&w, "{\"all\":3,\"new\":0,\"by\":{\"host\":{\"a0\":7,\"a1\":5}}}", 10, 3);
        world_crash(&w);
        AUTO_FREE char *body =
            mem_printf("{\"all\":1,\"new\":0,\"by\":{\"host\":{%s}}}", cases[i].hosts);
        expect(&w, body, 40, 1);
        assert_int_equal(world_task(&w, "/shop/work", 0)->agent, cases[i].kept);
        world_close(&w);
    }
}

static void test_bad_loads(void **state)
{
    (void)state;
    static const char *const cases[] = {
        "{\"all\":0,\"new\":0}",
        "{\"all\":0,\"new\":0,\"by\":{\"host\":[1]}}",
        "{\"all\":0,\"new\":0,\"by\":{\"host\":{\"a0\":1,\"a1\":\"2\"}}}",
    };
    struct world w;
    open_nodes(&w);
    expect(&w, "{\"all\":2,\"new\":0,\"by\":{\"host\":{}}}", 10, 2);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        expect(&w, cases[i], 40, 2);
        assert_string_equal(json_tree_text(state_of(&w), "lastFailureCause"),
                            "The answer has no object of numbers 'by.host'");
    }
    world_close(&w);
}

// An instance may take long to hand over its work. New load does not wait for that.
static void test_grows_while_one_ends(void **state)
{
    (void)state;
    struct world w;
    open_nodes(&w);
    w.ends_slowly = true;
    expect(&w, "{\"all\":1,\"new\":0,\"by\":{\"host\":{}}}", 10, 1);
    expect(&w, "{\"all\":0,\"new\":0,\"by\":{\"host\":{}}}", 40, 1);
    assert_true(world_task(&w, "/shop/work", 0)->is_killed);
    expect(&w, "{\"all\":1,\"new\":0,\"by\":{\"host\":{}}}", 10, 2);
    world_add_agent(&w);
    expect(&w, "{\"all\":3,\"new\":0,\"by\":{\"host\":{}}}", 10, 3); // never above the maximum
    world_close(&w);
}

// `maximumOverCapacity` allows instances on top of `maxInstances`, as it does for any app.
static void test_over_capacity_while_some_end(void **state)
{
    (void)state;
    struct world w;
    open_nodes(&w);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/shop/work",
                               "{\"upgradeStrategy\":{\"maximumOverCapacity\":0.5,"
                               "\"minimumHealthCapacity\":0.5}}"),
                     200);
    w.ends_slowly = true;
    for (int i = 0; i < 3; i++)
        world_add_agent(&w);
    expect(&w, "{\"all\":2,\"new\":0,\"by\":{\"host\":{}}}", 10, 2);
    expect(&w, "{\"all\":0,\"new\":0,\"by\":{\"host\":{}}}", 40, 2);
    expect(&w, "{\"all\":3,\"new\":0,\"by\":{\"host\":{}}}", 10, 4);
    world_close(&w);
}

static void test_refuses(void **state)
{
    (void)state;
    static const char *const cases[] = {
        "{\"id\":\"/a\",\"cmd\":\"one\",\"autoscale\":{}}",
        "{\"id\":\"/a\",\"cmd\":\"one\",\"autoscale\":{\"minInstances\":3,\"maxInstances\":2}}",
        "{\"id\":\"/a\",\"cmd\":\"one\",\"autoscale\":{\"maxInstances\":2,\"perInstance\":0}}",
        "{\"id\":\"/a\",\"cmd\":\"one\",\"autoscale\":{\"maxInstances\":2,\"app\":\"A B\"}}",
        "{\"id\":\"/a\",\"cmd\":\"one\",\"autoscale\":{\"maxInstances\":2,\"loadByHost\":\"h\"}}",
        "{\"id\":\"/a\",\"cmd\":\"o\",\"scheduler\":\"daemon\",\"autoscale\":{\"maxInstances\":2}}",
    };
    struct world w;
    world_open(&w, 1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_int_equal(world_ask(&w, "POST", "/v2/apps", cases[i]), 422);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_grows_and_shrinks),
        cmocka_unit_test(test_does_not_know),
        cmocka_unit_test(test_changes),
        cmocka_unit_test(test_no_room),
        cmocka_unit_test(test_refuses),
        cmocka_unit_test(test_waiting_instances_go),
        cmocka_unit_test(test_port_that_goes),
        cmocka_unit_test(test_from_none_to_none),
        cmocka_unit_test(test_least_load_goes),
        cmocka_unit_test(test_bad_loads),
        cmocka_unit_test(test_grows_while_one_ends),
        cmocka_unit_test(test_over_capacity_while_some_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
