// SPDX-License-Identifier: Apache-2.0
//
// No volume is destroyed because an older state says so. An order that still holds is carried out.

#include <string.h>

#include "marathon/inspection.h"
#include "volume_stories.h"

static void restore_a_deletion(bool is_backup, bool has_ended)
{
    struct story s;
    struct world *w = story_begin(&s, is_backup, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    const char *volume = live_volume(w);
    w->ends_slowly = true;
    change(&s, "DELETE", "/v2/apps/db", NULL, 200);
    story_save(&s);
    change(&s, "PUT", "/v2/apps/db?force=true", DB, 201);
    w->ends_slowly = false;
    world_end_task(w, world_task(w, "/db", 0), TASK(KILLED));
    story_pass(&s, 5);
    assert_string_equal(live_volume(w), volume);
    if (has_ended)
        world_end_task(w, world_task(w, "/db", 0), TASK(FAILED));
    story_restore(&s);
    story_pass(&s, 40);
    world_get(w, "/v2/apps");
    if (has_ended)
        assert_non_null(strstr(w->answer.body.data, "no app claims them"));
    define_and_expect(&s, volume);
    world_get(w, "/v2/apps");
    assert_null(strstr(w->answer.body.data, "no app claims them"));
    change(&s, "DELETE", "/v2/apps/db", NULL, 200);
    assert_true(world_is_free(w));
    story_end(&s);
}

static void test_a_deletion_in_an_older_state_is_void(void **state)
{
    (void)state;
    restore_a_deletion(true, false);
    restore_a_deletion(true, true);
    restore_a_deletion(false, false);
}

// After a day the state remembers only the reservation's id.
static void test_an_order_that_waited_for_its_agent_is_void(void **state)
{
    (void)state;
    for (int days = 0; days < 4; days += 2) {
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        change(&s, "POST", "/v2/apps", DB, 201);
        const char *volume = live_volume(w);
        change(&s, "PUT", "/v2/apps/db", "{'instances':0}", 200);
        world_lose_agent(w, 0);
        change(&s, "DELETE", "/v2/apps/db", NULL, 200);
        w->now.wall += days * 86400 * NS_PER_S;
        w->now.mono += days * 86400 * NS_PER_S;
        story_pass(&s, 1);
        story_save(&s);
        story_restore(&s);
        world_return_agent(w, 0);
        story_pass(&s, 5);
        define_and_expect(&s, volume);
        story_end(&s);
    }
}

static void test_a_restart_finishes_a_deletion_after_the_list(void **state)
{
    (void)state;
    for (int refusals = 0; refusals < 3; refusals++) { // none, for a minute, for good
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        change(&s, "POST", "/v2/apps", DB, 201);
        change(&s, "PUT", "/v2/apps/db", "{'instances':0}", 200);
        world_lose_agent(w, 0);
        change(&s, "DELETE", "/v2/apps/db", NULL, 200);
        story_restart(&s);
        world_return_agent(w, 0);
        world_turn(w, 30); // the list does not come
        assert_false(world_is_free(w));
        s.is_refused = refusals > 0;
        story_pass(&s, 60);
        assert_int_equal(world_is_free(w), refusals == 0);
        s.is_refused = refusals == 2;
        story_pass(&s, s.is_refused ? 260 : 10);
        assert_true(world_is_free(w));
        story_end(&s);
    }
}

// A new master says nothing when an agent returns.
static void return_silently(struct world *w, unsigned agent)
{
    w->agents[agent].is_away = false;
    w->wants_offers = true;
}

static void test_a_late_agent_shows_that_a_deletion_is_void(void **state)
{
    (void)state;
    for (int way = 0; way < 4; way++) {
        struct story s;
        struct world *w = story_begin(&s, false, 1);
        change(&s, "POST", "/v2/apps", DB, 201);
        const char *volume = live_volume(w);
        w->ends_slowly = true;
        change(&s, "DELETE", "/v2/apps/db", NULL, 200);
        story_save(&s);
        change(&s, "PUT", "/v2/apps/db?force=true", DB, 201);
        w->ends_slowly = false;
        world_end_task(w, world_task(w, "/db", 0), TASK(KILLED));
        story_pass(&s, 5);
        if (way % 2 == 1)
            change(&s, "POST", "/v2/apps/db/restart", NULL, 200);
        struct world_task *newer = world_task(w, "/db", 0);
        world_lose_agent(w, 0);
        story_restore(&s);
        if (way >= 2) {
            change(&s, "POST", "/v2/apps", "{'id':'/other','cmd':'x','instances':0}", 201);
            story_restart(&s);
            story_pass(&s, 2);
        }
        return_silently(w, 0);
        world_end_task(w, newer, TASK(FAILED));
        story_pass(&s, 40);
        define_and_expect(&s, volume);
        story_end(&s);
    }
}

#define POD                                                                                        \
    "{'id':'/pod','volumes':[{'name':'data','persistent':{'size':100}}],'containers':["            \
    "{'name':'c','exec':{'command':{'shell':'x'}},'resources':{'cpus':0.1,'mem':32}}]}"

static void crash_last_task(struct story *s)
{
    world_end_task(&s->w, &s->w.tasks[s->w.task_count - 1], TASK(FAILED));
    story_pass(s, 10);
}

static void test_a_restarted_pod_shows_that_a_deletion_is_void(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, false, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    const char *volume = live_volume(w);
    change(&s, "POST", "/v2/pods", POD, 201);
    w->ends_slowly = true;
    change(&s, "DELETE", "/v2/apps/db", NULL, 200);
    story_save(&s);
    change(&s, "PUT", "/v2/apps/db?force=true", DB, 201);
    change(&s, "PUT", "/v2/apps/db?force=true", "{'instances':0}", 200);
    w->ends_slowly = false;
    world_end_task(w, world_task(w, "/db", 0), TASK(KILLED));
    crash_last_task(&s);
    world_lose_agent(w, 0);
    story_restore(&s);
    return_silently(w, 0);
    story_pass(&s, 40);
    define_and_expect(&s, volume);
    story_end(&s);
}

static void test_a_deletion_after_a_restore_is_finished(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/pods", POD, 201);
    story_save(&s);
    crash_last_task(&s);
    story_restore(&s);
    story_pass(&s, 5);
    w->ends_slowly = true;
    change(&s, "DELETE", "/v2/pods/pod?force=true", NULL, 202);
    story_restart(&s);
    story_pass(&s, 5);
    w->ends_slowly = false;
    crash_last_task(&s);
    story_pass(&s, 40);
    assert_true(world_is_free(w));
    story_end(&s);
}

static void test_a_task_on_a_late_agent_is_noticed(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, false, 2);
    change(&s, "POST", "/v2/apps", DB, 201);
    story_save(&s);
    change(&s, "POST", "/v2/apps", "{'id':'/newer','cmd':'x'}", 201);
    const struct world_task *newer = world_task(w, "/newer", 0);
    world_lose_agent(w, newer->agent);
    story_restore(&s);
    return_silently(w, newer->agent);
    story_pass(&s, 15);
    world_get(w, "/v2/apps");
    assert_non_null(strstr(w->answer.body.data, newer->id));
    story_end(&s);
}

static void test_orders_are_void_while_their_tasks_end(void **state)
{
    (void)state;
    for (int is_wipe = 0; is_wipe < 2; is_wipe++) {
        struct story s;
        struct world *w = story_begin(&s, true, 1);
        change(&s, "POST", "/v2/apps", DB, 201);
        struct world_task *task = world_task(w, "/db", 0);
        const char *volume = live_volume(w);
        w->ends_slowly = true;
        world_ask(w, "DELETE", is_wipe ? "/v2/apps/db/tasks?wipe=true" : "/v2/apps/db", NULL);
        story_pass(&s, 1);
        story_save(&s);
        story_restore(&s);
        world_end_task(w, task, TASK(KILLED));
        story_pass(&s, 5);
        world_get(w, "/v2/apps");
        if (is_wipe)
            assert_string_equal(live_volume(w), volume);
        else
            assert_non_null(strstr(w->answer.body.data, "no app claims"));
        story_end(&s);
    }
}

static void test_an_app_that_waits_for_a_choice_says_so(void **state)
{
    (void)state;
    struct story s;
    struct world *w = story_begin(&s, true, 1);
    change(&s, "POST", "/v2/apps", DB, 201);
    change(&s, "PUT", "/v2/apps/db", "{'instances':2}", 200);
    change(&s, "PUT", "/v2/apps/db", "{'instances':0}", 200);
    story_lose_state(&s);
    change(&s, "POST", "/v2/apps", DB, 201);
    struct inspection *inspection = inspection_new(w->core);
    AUTO_BUF struct buf text = BUF_INIT;
    for (int round = 0; round < 12; round++) {
        story_pass(&s, 5);
        inspection_begin(inspection);
        while (!inspection_go_on(inspection, w->now))
            continue;
    }
    inspection_put_json(inspection, &(struct marathon_request){0}, 0, &text);
    assert_non_null(strstr(text.data, "it waits until you choose its volume"));
    inspection_free(inspection);
    story_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_app_that_waits_for_a_choice_says_so),
        cmocka_unit_test(test_a_deletion_in_an_older_state_is_void),
        cmocka_unit_test(test_an_order_that_waited_for_its_agent_is_void),
        cmocka_unit_test(test_a_restart_finishes_a_deletion_after_the_list),
        cmocka_unit_test(test_a_late_agent_shows_that_a_deletion_is_void),
        cmocka_unit_test(test_a_restarted_pod_shows_that_a_deletion_is_void),
        cmocka_unit_test(test_a_deletion_after_a_restore_is_finished),
        cmocka_unit_test(test_a_task_on_a_late_agent_is_noticed),
        cmocka_unit_test(test_orders_are_void_while_their_tasks_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
