// SPDX-License-Identifier: Apache-2.0
//
// Whatever the service ends by itself, it logs with the reason.

#include "base/log.h"
#include "stories.h"

static struct world world, *const w = &world;
static struct buf said;

static void on_log(void *ctx, enum log_level level, const char *file, int line, const char *text,
                   size_t size)
{
    (void)ctx, (void)file, (void)line;
    if (level >= LOG_LEVEL_INFO)
        buf_printf(&said, "%.*s\n", (int)size, text);
}

static int set_up(void **state)
{
    buf_puts(&said, "\n");
    log_set_sink(on_log, NULL);
    open_world(w, 2, state);
    w->probe_status = 200;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_close(w);
    log_set_sink(NULL, NULL);
    buf_free(&said);
    said = BUF_INIT;
    return 0;
}

// `more` are further members of the app. Returns its first task.
static struct world_task *start(const char *more)
{
    expect_answer(w, "POST", "/v2/apps", FORMAT(w, "{'id':'/a','cmd':'x','cpus':1%s}", more), 201,
                  "");
    world_pass(w, 5);
    return world_task(w, "/a", 0);
}

static void expect_log(const char *words)
{
    if (strstr(said.data, words) == NULL)
        fail_msg("The log lacks '%s':%s", words, said.data);
}

static void test_a_launch_that_times_out(void **state)
{
    (void)state;
    w->options.launch_timeout_ns = 10 * NS_PER_S;
    world_crash(w);
    w->holds_tasks = true;
    start("");
    world_pass(w, 10);
    expect_log("it has not started within --task_launch_timeout");
}

static void test_a_kill_for_health(void **state)
{
    (void)state;
    start(",'portDefinitions':[{}],'healthChecks':[{'protocol':'HTTP','path':'/up',"
          "'intervalSeconds':2,'timeoutSeconds':1,'delaySeconds':0,'gracePeriodSeconds':0}]")
        ->bad_path = "/up";
    world_pass(w, 20);
    expect_log("has failed 4 times in a row: The answer had the status 500");
}

static void test_an_instance_that_stays_unreachable(void **state)
{
    (void)state;
    world_lose_agent(
        w,
        start(",'unreachableStrategy':{'inactiveAfterSeconds':5,'expungeAfterSeconds':20}")->agent);
    world_pass(w, 10);
    expect_log("has been unreachable for too long, and no longer counts");
    world_pass(w, 20);
    expect_log("has not come back, and is forgotten");
}

static void test_room_for_another_role(void **state)
{
    (void)state;
    w->probe_body = "8";
    start(",'portDefinitions':[{}],"
          "'autoscale':{'minInstances':2,'maxInstances':20,'intervalSeconds':5}");
    world_pass(w, 15);
    w->claims[w->role_claims++] =
        (struct room_role){.name = "web", .guarantee.of = {[ROOM_CPUS] = 3000}, .is_asking = true};
    world_pass(w, 60);
    expect_log("to make room for the role 'web'");
}

#define STORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_launch_that_times_out),
        STORY(test_a_kill_for_health),
        STORY(test_an_instance_that_stays_unreachable),
        STORY(test_room_for_another_role),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
