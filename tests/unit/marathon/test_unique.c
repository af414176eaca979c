// SPDX-License-Identifier: Apache-2.0
//
// UNIQUE and MAX_PER while an app is updated.

#include <string.h>

#include "world.h"

struct seen {
    size_t most_on_one_agent, least_running;
};

static void look(struct world *w, struct seen *seen)
{
    size_t here[WORLD_AGENTS_MAX] = {0}, running = 0;
    for (size_t i = 0; i < w->task_count; i++) {
        const struct world_task *task = &w->tasks[i];
        if (task->is_over)
            continue;
        running += !task->is_killed && task->state == MESOS__V1__TASK_STATE__TASK_RUNNING;
        if (++here[task->agent] > seen->most_on_one_agent)
            seen->most_on_one_agent = here[task->agent];
    }
    seen->least_running = running < seen->least_running ? running : seen->least_running;
}

// Updates an app to its end. Killed tasks take up to two seconds to end.
static struct seen update(size_t agents, size_t instances, const char *constraint, const char *more)
{
    struct world w;
    struct seen seen = {.least_running = SIZE_MAX};
    world_open(&w, agents);
    w.has_racks = true;
    AUTO_FREE char *app =
        mem_printf("{\"cmd\":\"old\",\"cpus\":0.1,\"instances\":%zu,\"constraints\":[%s]%s}",
                   instances, constraint, more);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web", app), 201);
    world_turn(&w, 20);
    assert_int_equal(world_count(&w, "/web"), instances);
    w.ends_slowly = true;
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web", "{\"cmd\":\"new\"}"), 200);
    for (unsigned turn = 1; world_get(&w, "/v2/deployments")->count > 0; turn++) {
        assert_true(turn < 600);
        world_turn(&w, 1);
        look(&w, &seen);
        for (size_t i = 0; turn % 20 == 0 && i < w.task_count; i++)
            if (w.tasks[i].is_killed && !w.tasks[i].is_over)
                world_end_task(&w, &w.tasks[i], MESOS__V1__TASK_STATE__TASK_KILLED);
    }
    assert_int_equal(world_count(&w, "/web"), instances);
    for (size_t i = 0; i < instances; i++)
        assert_string_equal(world_task(&w, "/web", i)->info->command->value, "new");
    world_close(&w);
    return seen;
}

#define UNIQUE "[\"hostname\",\"UNIQUE\"]"
#define STRATEGY(low, over)                                                                        \
    ",\"upgradeStrategy\":{\"minimumHealthCapacity\":" #low ",\"maximumOverCapacity\":" #over "}"

static void expect(struct seen seen, size_t most_on_one_agent, size_t least_running)
{
    assert_int_equal(seen.most_on_one_agent, most_on_one_agent);
    assert_int_equal(seen.least_running, least_running);
}

static void test_a_new_instance_waits_for_an_old_one_to_end(void **state)
{
    (void)state;
    expect(update(4, 4, UNIQUE, STRATEGY(0.75, 0)), 1, 3);
    expect(update(3, 3, UNIQUE, STRATEGY(0.5, 1)), 1, 2);
}

static void test_one_free_agent_is_enough(void **state)
{
    (void)state;
    expect(update(4, 3, UNIQUE, ""), 1, 3);
    expect(update(2, 1, UNIQUE, STRATEGY(0.5, 0)), 1, 1);
}

static void test_max_per(void **state)
{
    (void)state;
    expect(update(2, 3, "[\"hostname\",\"MAX_PER\",\"2\"]", ""), 2, 3);
}

static void test_an_attribute(void **state)
{
    (void)state;
    expect(update(2, 1, "[\"rack\",\"UNIQUE\"]", ""), 1, 1);
    expect(update(2, 2, "[\"rack\",\"UNIQUE\"]", STRATEGY(0.5, 1)), 1, 1);
}

static void test_the_only_instance_ends_first_if_no_extra_one_is_allowed(void **state)
{
    (void)state;
    expect(update(1, 1, UNIQUE, STRATEGY(0.5, 0)), 1, 0);
    expect(update(3, 3, UNIQUE, STRATEGY(0.9, 0)), 1, 2);
}

static void test_an_update_finishes_if_all_must_stay_and_no_agent_is_free(void **state)
{
    (void)state;
    expect(update(3, 3, UNIQUE, ""), 2, 3);
    expect(update(1, 1, UNIQUE, STRATEGY(1, 0)), 2, 1);
}

static void test_no_instance_ends_for_a_definition_that_fits_nowhere(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    world_ask(&w, "PUT", "/v2/apps/web",
              "{\"cmd\":\"x\",\"constraints\":[" UNIQUE "]" STRATEGY(0.5, 0) "}");
    world_turn(&w, 10);
    assert_int_equal(world_ask(&w, "PUT", "/v2/apps/web", "{\"cpus\":64}"), 200);
    world_pass(&w, 30);
    assert_int_equal(w.task_count, 1);
    assert_false(w.tasks[0].is_killed);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_new_instance_waits_for_an_old_one_to_end),
        cmocka_unit_test(test_one_free_agent_is_enough),
        cmocka_unit_test(test_max_per),
        cmocka_unit_test(test_an_attribute),
        cmocka_unit_test(test_the_only_instance_ends_first_if_no_extra_one_is_allowed),
        cmocka_unit_test(test_an_update_finishes_if_all_must_stay_and_no_agent_is_free),
        cmocka_unit_test(test_no_instance_ends_for_a_definition_that_fits_nowhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
