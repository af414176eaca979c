// SPDX-License-Identifier: Apache-2.0
//
// Worlds drawn from seeds: apps change, tasks end, agents come and go, others are promised what
// there is, the service crashes. Once all is calm each app is as its definition says, one has as
// many instances as its measure asks for, and nothing runs that nobody asked for.

#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "world.h"

enum { APPS = 4, STEPS = 150, MEASURE = 3 };

static const char elastic[] =
    "{\"id\":\"/elastic\",\"cmd\":\"run\",\"cpus\":0.2,\"mem\":10,\"backoffSeconds\":0,"
    "\"portDefinitions\":[{\"port\":0}],\"taskKillGracePeriodSeconds\":60,"
    "\"autoscale\":{\"maxInstances\":5,\"intervalSeconds\":1,\"yieldSeconds\":1}}";

struct wanted {
    char id[16];
    bool is_there;
    unsigned instances;
    unsigned command;
};

static void change_app(struct world *w, struct prng *prng, struct wanted *app)
{
    AUTO_FREE char *path = mem_printf("/v2/apps%s?force=true", app->id);
    if (app->is_there && prng_below(prng, 8) == 0) {
        assert_int_equal(world_ask(w, "DELETE", path, NULL), 200);
        app->is_there = false;
        return;
    }
    app->instances = (unsigned)prng_below(prng, 6);
    if (prng_below(prng, 2) == 0)
        app->command++;
    bool has_checks = prng_below(prng, 2) != 0;
    bool has_steps = prng_below(prng, 2) != 0;
    const char *over = prng_below(prng, 2) == 0 ? "0" : "0.3";
    int sticky_s = strcmp(app->id, "/g/d") == 0 && strcmp(over, "0") == 0 ? 5 : 0;
    AUTO_FREE char *body =
        mem_printf("{\"cmd\":\"run %u\",\"instances\":%u,\"cpus\":0.2,\"mem\":10,"
                   "\"backoffSeconds\":0,\"upgradeStrategy\":{\"minimumHealthCapacity\":%s,"
                   "\"maximumOverCapacity\":%s%s}%s,\"sticky\":{\"waitSeconds\":%d}}",
                   app->command, app->instances, prng_below(prng, 2) == 0 ? "1" : "0.5", over,
                   !has_steps ? ""
                              : ",\"steps\":[{\"instances\":1,\"waitSeconds\":1},{\"share\":0.5,"
                                "\"waitSeconds\":0}]",
                   !has_checks ? ""
                               : ",\"healthChecks\":[{\"protocol\":\"TCP\","
                                 "\"delaySeconds\":0,\"intervalSeconds\":1}]",
                   sticky_s);
    assert_int_equal(world_ask(w, "PUT", path, body), app->is_there ? 200 : 201);
    app->is_there = true;
}

static void end_some_task(struct world *w, struct prng *prng)
{
    static const Mesos__V1__TaskState states[] = {
        MESOS__V1__TASK_STATE__TASK_FAILED, MESOS__V1__TASK_STATE__TASK_FINISHED,
        MESOS__V1__TASK_STATE__TASK_KILLED, MESOS__V1__TASK_STATE__TASK_GONE};
    size_t count = world_count(w, NULL);
    if (count == 0)
        return;
    Mesos__V1__TaskState state = states[prng_below(prng, ARRAY_COUNT(states))];
    world_end_task(w, world_task(w, NULL, prng_below(prng, count)), state);
}

static void move_agent(struct world *w, struct prng *prng)
{
    unsigned agent = (unsigned)prng_below(prng, w->agent_count);
    if (w->agents[agent].is_away)
        world_return_agent(w, agent);
    else
        world_lose_agent(w, agent);
}

static void promise(struct world *w, struct prng *prng)
{
    w->role_claims = prng_below(prng, 3);
    for (size_t i = 0; i < w->role_claims; i++)
        w->claims[i] = (struct room_role){
            .name = i == 0 ? "web" : "web/shop",
            .guarantee.of = {[ROOM_CPUS] = 12000 + (int64_t)prng_below(prng, 5000)},
            .is_asking = true,
        };
}

static void check_calm(struct world *w, struct wanted *apps, uint64_t seed)
{
    for (unsigned i = 0; i < w->agent_count; i++)
        if (w->agents[i].is_away)
            world_return_agent(w, i);
    w->role_claims = 0;
    world_turn(w, 400);
    size_t total = MEASURE;
    if (world_count(w, "/elastic") != MEASURE)
        fail_msg("seed %llu: %zu instances of /elastic", (unsigned long long)seed,
                 world_count(w, "/elastic"));
    for (size_t i = 0; i < APPS; i++) {
        size_t count = world_count(w, apps[i].id),
               wanted = apps[i].is_there ? apps[i].instances : 0;
        if (count != wanted)
            fail_msg("seed %llu: %zu instances of %s instead of %zu", (unsigned long long)seed,
                     count, apps[i].id, wanted);
        AUTO_FREE char *command = mem_printf("run %u", apps[i].command);
        for (size_t t = 0; t < count; t++)
            assert_string_equal(world_task(w, apps[i].id, t)->info->command->value, command);
        total += count;
    }
    assert_int_equal(world_count(w, NULL), total);
    assert_int_equal(world_get(w, "/v2/deployments")->count, 0);
    assert_int_equal(json_tree_get(world_get(w, "/v2/queue"), "queue")->count, 0);
}

// Returns how many had to make room.
static size_t run(uint64_t seed)
{
    struct world w;
    struct prng prng;
    struct wanted apps[APPS] = {{.id = "/a"}, {.id = "/b"}, {.id = "/g/c"}, {.id = "/g/d"}};
    prng_seed(&prng, seed);
    world_open(&w, 4);
    w.probe_status = 200;
    w.probe_body = "3";
    assert_int_equal(world_ask(&w, "POST", "/v2/apps", elastic), 201);
    world_turn(&w, 100);
    for (size_t i = 0; i < STEPS; i++) {
        switch (prng_below(&prng, 13)) {
        case 0:
        case 1:
        case 2:
            change_app(&w, &prng, &apps[prng_below(&prng, APPS)]);
            world_store(&w); // its answer waits for that
            break;
        case 3:
        case 4:
            end_some_task(&w, &prng);
            break;
        case 5:
            world_crash(&w);
            break;
        case 6:
            move_agent(&w, &prng);
            break;
        case 7:
            promise(&w, &prng);
            world_turn(&w, (unsigned)prng_below(&prng, 200));
            break;
        default:
            world_turn(&w, (unsigned)prng_below(&prng, 5));
        }
    }
    check_calm(&w, apps, seed);
    world_crash(&w);
    size_t launched = w.task_count;
    world_turn(&w, 50);
    assert_int_equal(w.task_count, launched); // all were found again
    size_t hurried = 0;
    for (size_t i = 0; i < w.task_count; i++)
        hurried += w.tasks[i].grace_ns > 0;
    world_close(&w);
    return hurried;
}

static void test_worlds(void **state)
{
    (void)state;
    const char *first = getenv("MARATHON_SEED"), *count = getenv("MARATHON_SEEDS");
    size_t hurried = 0;
    uint64_t seed = first != NULL ? strtoull(first, NULL, 10) : 1;
    for (uint64_t end = seed + (count != NULL ? strtoull(count, NULL, 10) : 25); seed < end; seed++)
        hurried += run(seed);
    assert_true(hurried > 0 || count != NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_worlds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
