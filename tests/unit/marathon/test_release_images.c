// SPDX-License-Identifier: Apache-2.0
//
// Which digests the releases of a stack run.

#include "image_stories.h"
#include "release_stories.h"

static void pull(struct world *w)
{
    expect_answer(w, "PUT", "/v2/stacks/s",
                  "{'pull':true,'apps':[{'id':'web','cmd':'x'," SERVICE "," WITH_IMAGE "}]}", 200,
                  "");
}

// Returns the task that resolves the tag for release 2.
static struct world_task *open_lookup(struct world *w, void **state)
{
    open_world_with_images(w, state);
    pull(w);
    run_with_push(w, 5, 1);
    pull(w);
    world_pass(w, 1);
    assert_int_equal(w->task_count, 2);
    return &w->tasks[1];
}

static void test_a_release_takes_no_digest_from_before_its_request(void **state)
{
    struct world world, *w = &world;
    struct world_task *lookup = open_lookup(w, state);
    pull(w);
    pull_and_start(w, lookup, 2);
    run_with_push(w, 10, 3);
    expect_history(w, "deploy succeeded, deploy superseded, deploy succeeded");
    assert_string_equal(world_task(w, "/s/web", 0)->digest, digest_of_push(w, 3));
    world_close(w);
}

static void test_a_lost_lookup_is_repeated(void **state)
{
    struct world world, *w = &world;
    world_end_task(w, open_lookup(w, state), TASK(DROPPED));
    run_with_push(w, 10, 2);
    expect_history(w, "deploy succeeded, deploy succeeded");
    assert_string_equal(world_task(w, "/s/web", 0)->digest, digest_of_push(w, 2));
    world_close(w);
}

static void test_a_lookup_on_a_dead_node_is_repeated(void **state)
{
    struct world world, *w = &world;
    world_lose_agent(w, open_lookup(w, state)->agent);
    w->tasks[1].state = TASK(RUNNING); // so that it tells nothing
    run_with_push(w, 10, 2);
    expect_at(w, "/v2/stacks/s/releases/2", "{'isCurrent':true}");
    world_close(w);
}

static void test_the_good_digest_outlasts_its_version(void **state)
{
    static const char body[] =
        "{'pull':true,'apps':[{'id':'db','cmd':'%s'," SERVICE "},{'id':'web',"
        "'cmd':'x','dependencies':['db']," SERVICE "," WITH_IMAGE "}]}";
    struct world world, *w = &world;
    open_world_with_images(w, state);
    w->options.versions_max = 2;
    world_crash(w);
    for (int push = 1; push <= 6; push++) {
        expect_answer(w, "PUT", "/v2/stacks/s", FORMAT(w, body, push == 1 ? "db" : "bad"), 200, "");
        run_with_push(w, 5, push);
        if (push == 1)
            continue;
        expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'instances':0}", 200, "");
        run_with_push(w, 1, push);
    }
    expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'instances':1}", 200, "");
    run_with_push(w, 2, 7);
    assert_string_equal(world_task(w, "/s/web", 0)->digest, digest_of_push(w, 1));
    world_close(w);
}

static void test_a_rollback_to_a_release_without_a_digest_runs_one_push(void **state)
{
    static const char body[] =
        "{'removeOrphans':true,'apps':[{'id':'web','cmd':'%s'," SERVICE "," WITH_IMAGE "}%s]}";
    static const char worker[] = ",{'id':'worker','cmd':'x'," SERVICE "," WITH_IMAGE "}";
    struct world world, *w = &world;
    open_world_with_images(w, state);
    expect_answer(w, "PUT", "/v2/stacks/s", FORMAT(w, body, "one", worker), 200, "");
    expect_answer(w, "PUT", "/v2/stacks/s", FORMAT(w, body, "two", ""), 200, "");
    run_with_push(w, 5, 1);
    order(w, "rollback?to=1");
    run_with_push(w, 10, 2);
    expect_web(w, 1, "one");
    assert_string_equal(world_task(w, "/s/web", 0)->digest, digest_of_push(w, 1));
    assert_string_equal(world_task(w, "/s/worker", 0)->digest, digest_of_push(w, 1));
    world_close(w);
}

static void test_an_edit_before_the_first_task_splits_no_digest(void **state)
{
    struct world world, *w = &world;
    open_world_with_images(w, state);
    expect_answer(w, "PUT", "/v2/stacks/s",
                  "{'apps':[{'id':'db','cmd':'x'," SERVICE "},"
                  "{'id':'web','cmd':'x','dependencies':['db']," SERVICE "," WITH_IMAGE "},"
                  "{'id':'worker','cmd':'x','dependencies':['db']," SERVICE "," WITH_IMAGE "}]}",
                  200, "");
    world_pass(w, 1);
    expect_answer(w, "PATCH", "/v2/apps/s/web?force=true", "{'cmd':'y'}", 200, "");
    world_pass(w, 1);
    pull_and_start(w, world_task(w, "/s/web", 0), 1);
    run_with_push(w, 10, 2);
    assert_string_equal(world_task(w, "/s/worker", 0)->digest, digest_of_push(w, 1));
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_release_takes_no_digest_from_before_its_request),
        cmocka_unit_test(test_a_lost_lookup_is_repeated),
        cmocka_unit_test(test_a_lookup_on_a_dead_node_is_repeated),
        cmocka_unit_test(test_the_good_digest_outlasts_its_version),
        cmocka_unit_test(test_a_rollback_to_a_release_without_a_digest_runs_one_push),
        cmocka_unit_test(test_an_edit_before_the_first_task_splits_no_digest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
