// SPDX-License-Identifier: Apache-2.0
//
// Apps that run once on every agent, whoever comes and goes.

#include <string.h>

#include "base/prng.h"
#include "world.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME

static const char logs[] = "{\"id\":\"/logs\",\"cmd\":\"one\",\"cpus\":0.1,\"mem\":32,"
                           "\"scheduler\":\"daemon\",\"backoffSeconds\":0}";

static const struct json_tree *app_of(struct world *w)
{
    return json_tree_get(world_get(w, "/v2/apps/logs"), "app");
}

// Never two on one agent; so many agents have one, and the app says so.
static void expect_agents(struct world *w, size_t count)
{
    size_t on[WORLD_AGENTS_MAX] = {0};
    assert_int_equal(world_count(w, "/logs"), count);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(on[world_task(w, "/logs", i)->agent]++, 0);
    assert_int_equal(json_tree_number(app_of(w), "instances"), count);
    assert_int_equal(json_tree_number(app_of(w), "tasksRunning"), count);
}

static void test_agents(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 3);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", logs), 201);
    world_turn(&w, 10);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    expect_agents(&w, 3);
    assert_int_equal(json_tree_get(world_get(&w, "/v2/queue"), "queue")->count, 0);

    world_add_agent(&w);
    world_turn(&w, 10);
    expect_agents(&w, 4);
    world_lose_agent(&w, 1);
    world_turn(&w, 10);
    expect_agents(&w, 3);
    world_return_agent(&w, 1);
    world_turn(&w, 20);
    expect_agents(&w, 4);

    // One that ends comes back where it was; so it does after a crash.
    unsigned agent = world_task(&w, "/logs", 2)->agent;
    world_end_task(&w, world_task(&w, "/logs", 2), TASK(FAILED));
    world_turn(&w, 10);
    expect_agents(&w, 4);
    assert_int_equal(world_task(&w, "/logs", 3)->agent, agent);
    size_t launched = w.task_count;
    world_crash(&w);
    world_turn(&w, 20);
    expect_agents(&w, 4);
    assert_int_equal(w.task_count, launched);

    // How many there are is not to be set.
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/logs", "{\"instances\":7}"), 422);
    assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/logs/tasks?scale=true", NULL), 422);
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups", "{\"scaleBy\":2}"), 200);
    world_turn(&w, 20);
    expect_agents(&w, 4);
    assert_int_equal(world_ask(&w, "DELETE", "/v2/apps/logs", NULL), 200);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, NULL), 0);
    assert_int_equal(world_ask(&w, "GET", "/v2/apps/logs", NULL), 404);
    assert_int_equal(world_ask(&w, "GET", "/v2/apps/%20restart", NULL), 404);
    world_close(&w);
}

static void test_constraints(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 4);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps",
                               "{\"id\":\"/logs\",\"cmd\":\"x\",\"cpus\":0.1,\"mem\":32,"
                               "\"scheduler\":\"daemon\","
                               "\"constraints\":[[\"hostname\",\"UNLIKE\",\"a[12]\"]]}"),
                     201);
    world_turn(&w, 10);
    expect_agents(&w, 2);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    // An agent without room is told of.
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps",
                  "{\"id\":\"/big\",\"cmd\":\"x\",\"cpus\":3.95,\"scheduler\":\"daemon\"}"),
        201);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, "/big"), 2);
    assert_int_equal(json_tree_get(world_get(&w, "/v2/queue"), "queue")->count, 1);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps",
                               "{\"id\":\"/x\",\"cmd\":\"x\",\"scheduler\":\"daemon\","
                               "\"constraints\":[[\"rack\",\"GROUP_BY\",\"2\"]]}"),
                     422);
    assert_int_equal(
        world_ask(&w, "POST", "/v2/apps", "{\"id\":\"/x\",\"cmd\":\"x\",\"scheduler\":\"x\"}"),
        422);
    world_close(&w);
}

static size_t count_command(struct world *w, const char *command)
{
    size_t count = 0;
    for (size_t i = 0; i < world_count(w, "/logs"); i++)
        count += strcmp(world_task(w, "/logs", i)->info->command->value, command) == 0;
    return count;
}

// Agent by agent, with so many at a time as may be missing.
static void test_upgrade(void **state)
{
    (void)state;
    static const struct {
        const char *strategy;
        size_t least;
    } rows[] = {{"{}", 5}, {"{\"minimumHealthCapacity\":0.5}", 3}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open(&w, 6);
        assert_int_equal(world_ask(&w, "POST", "/v2/apps", logs), 201);
        world_turn(&w, 10);
        AUTO_FREE char *change =
            mem_printf("{\"cmd\":\"two\",\"upgradeStrategy\":%s}", rows[i].strategy);
        assert_int_equal(world_ask(&w, "PUT", "/v2/apps/logs", change), 200);
        size_t fewest = 6;
        for (unsigned turn = 0; world_get(&w, "/v2/deployments")->count > 0; turn++) {
            assert_true(turn < 300);
            world_turn(&w, 1);
            size_t count = 0;
            for (size_t t = 0; t < w.task_count; t++)
                count += !w.tasks[t].is_over && w.tasks[t].state == TASK(RUNNING);
            fewest = count < fewest ? count : fewest;
            if (turn == 5)
                world_crash(&w);
        }
        assert_int_equal(fewest, rows[i].least);
        expect_agents(&w, 6);
        assert_int_equal(count_command(&w, "two"), 6);
        world_close(&w);
    }
}

// An agent that goes amid the change does not hold it up; one with too little room does.
static void test_trouble(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 4);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", logs), 201);
    world_turn(&w, 10);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/logs", "{\"cmd\":\"two\"}"), 200);
    world_turn(&w, 1);
    for (size_t i = 0; i < 4; i++) // the first whose turn it is
        if (w.tasks[i].is_over || w.tasks[i].is_killed) {
            world_lose_agent(&w, w.tasks[i].agent);
            break;
        }
    world_pass(&w, 60);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    expect_agents(&w, 3);
    assert_int_equal(count_command(&w, "two"), 3);

    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/logs", "{\"cmd\":\"three\",\"cpus\":50}"), 200);
    AUTO_FREE char *own = mem_printf("/v2/deployments/%s", w.answer.deployment);
    world_pass(&w, 200);
    assert_int_equal(count_command(&w, "two"), 2);
    assert_int_equal(json_tree_get(world_get(&w, "/v2/queue"), "queue")->count, 1);
    assert_int_equal(world_ask(&w, "DELETE", own, NULL), 200);
    world_pass(&w, 60);
    assert_int_equal(count_command(&w, "two"), 3);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);

    // In steps, too.
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/logs",
                               "{\"cmd\":\"four\",\"upgradeStrategy\":{\"steps\":[{\"instances\":1,"
                               "\"waitSeconds\":100}]}}"),
                     200);
    world_pass(&w, 50);
    assert_int_equal(count_command(&w, "four"), 1);
    world_pass(&w, 100);
    assert_int_equal(count_command(&w, "four"), 3);

    // An agent that comes back after the change has its part in it, however long it may be away.
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/logs",
                               "{\"unreachableStrategy\":{\"inactiveAfterSeconds\":10,"
                               "\"expungeAfterSeconds\":1000}}"),
                     200);
    world_pass(&w, 10);
    unsigned agent = world_task(&w, "/logs", 0)->agent;
    world_lose_agent(&w, agent);
    world_pass(&w, 20);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/logs?force=true", "{\"cmd\":\"five\"}"), 200);
    world_pass(&w, 200);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    world_return_agent(&w, agent);
    world_pass(&w, 60);
    expect_agents(&w, 3);
    assert_int_equal(count_command(&w, "five"), 3);
    world_close(&w);
}

// Whatever happened before: once all is calm each agent has one, with the last definition.
static void run(uint64_t seed)
{
    struct world w;
    struct prng prng;
    unsigned command = 0;
    prng_seed(&prng, seed);
    world_open(&w, 4);
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", logs), 201);
    world_store(&w); // its answer waits for that
    for (int i = 0; i < 100; i++) {
        unsigned agent = (unsigned)prng_below(&prng, w.agent_count);
        size_t count = world_count(&w, "/logs");
        AUTO_FREE char *change =
            mem_printf("{\"cmd\":\"run %u\",\"upgradeStrategy\":{\"minimumHealthCapacity\":%s}}",
                       command + 1, prng_below(&prng, 2) == 0 ? "1" : "0.4");
        switch (prng_below(&prng, 10)) {
        case 0:
            assert_int_equal(world_ask(&w, "PUT", "/v2/apps/logs?force=true", change), 200);
            world_store(&w);
            command++;
            break;
        case 1:
            if (w.agents[agent].is_away)
                world_return_agent(&w, agent);
            else
                world_lose_agent(&w, agent);
            break;
        case 2:
            if (count > 0) {
                bool has_failed = prng_below(&prng, 2) == 0;
                world_end_task(&w, world_task(&w, "/logs", prng_below(&prng, count)),
                               has_failed ? TASK(FAILED) : TASK(GONE));
            }
            break;
        case 3:
            world_crash(&w);
            break;
        default:
            world_turn(&w, (unsigned)prng_below(&prng, 6));
        }
    }
    for (unsigned i = 0; i < w.agent_count; i++)
        if (w.agents[i].is_away)
            world_return_agent(&w, i);
    world_pass(&w, 200);
    AUTO_FREE char *last = mem_printf("run %u", command);
    if (world_count(&w, "/logs") != 4 || count_command(&w, command > 0 ? last : "one") != 4 ||
        world_get(&w, "/v2/deployments")->count != 0)
        fail_msg("seed %llu: %zu instances, %zu of them new", (unsigned long long)seed,
                 world_count(&w, "/logs"), count_command(&w, last));
    expect_agents(&w, 4);
    world_close(&w);
}

static void test_worlds(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++)
        run(seed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_agents),  cmocka_unit_test(test_constraints),
        cmocka_unit_test(test_upgrade), cmocka_unit_test(test_trouble),
        cmocka_unit_test(test_worlds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
