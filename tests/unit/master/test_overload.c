// SPDX-License-Identifier: Apache-2.0
//
// A master that is behind with its input, and sums that grow too large.

#include "scene.h"

#include <string.h>

#define EVENT(NAME) MESOS__V1__SCHEDULER__EVENT__TYPE__##NAME

// Time passes, and the master hears nothing of it.
static void fall_behind(struct world *w, int seconds)
{
    for (int i = 0; i < seconds; i++) {
        w->now.mono += NS_PER_S;
        w->now.wall += NS_PER_S;
        w->now.behind += NS_PER_S;
        world_settle(w);
    }
}

static size_t count_pings(struct end *e)
{
    size_t count = 0;
    while (end_next(e, MESETA__LINK__TO_AGENT__TYPE__PING) != NULL)
        count++;
    return count;
}

static void test_pings_go_on_and_silence_does_not_count(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    c->e.mute = true;
    fall_behind(&c->w, 300);
    assert_int_equal(count_pings(&c->e), 20);
    world_pass(&c->w, 74);
    assert_int_equal(c->w.master->agents.count, 1);
    world_pass(&c->w, 2);
    assert_int_equal(c->w.master->agents.count, 0);
    scene_end(c);
}

static void test_any_message_answers_a_ping(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    c->e.mute = true;
    for (int i = 0; i < 10; i++) {
        world_pass(&c->w, 30);
        assert_int_equal(c->w.master->agents.count, 1);
        end_send(&c->w, &c->e, "{\"type\":\"OBSTACLE\",\"obstacle\":{}}");
    }
    scene_end(c);
}

static void test_those_who_are_away_get_their_whole_time(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    stream_break(&c->w, &c->s);
    world_pass(&c->w, 1);
    fall_behind(&c->w, 2000);
    world_pass(&c->w, 998);
    assert_int_equal(c->w.master->frameworks.count, 1);
    world_pass(&c->w, 2);
    assert_int_equal(c->w.master->frameworks.count, 0);

    world_fail_over(&c->w);
    fall_behind(&c->w, 2000);
    world_pass(&c->w, 599);
    assert_int_equal(c->w.master->recovered.count, 1);
    world_pass(&c->w, 2);
    assert_int_equal(c->w.master->recovered.count, 0);
    scene_end(c);
}

static void do_nothing(struct timer *timer, struct instant now)
{
    (void)timer;
    (void)now;
}

static void test_a_step_runs_a_limited_number_of_timers(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    struct master *m = c->w.master;
    static struct timer timers[MASTER_STEP_TIMERS_MAX + 1];
    for (size_t i = 0; i < ARRAY_COUNT(timers); i++) {
        timers[i].run = do_nothing;
        timer_set(&m->timers, &timers[i], c->w.now.mono);
    }
    master_step(m, c->w.now);
    assert_true(master_next(m) <= c->w.now.mono);
    master_step(m, c->w.now);
    assert_true(master_next(m) > c->w.now.mono);
    scene_end(c);
}

static void decline(struct scene *c, int seconds)
{
    assert_int_equal(
        stream_call(&c->w, &c->s,
                    "\"type\":\"DECLINE\",\"decline\":{\"offer_ids\":[{\"value\":\"%s\"}"
                    "],\"filters\":{\"refuse_seconds\":%d}}",
                    c->offer->id->value, seconds),
        202);
}

static void test_held_offers_come_later(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    decline(c, 1);
    master_hold_offers(c->w.master, true);
    world_pass(&c->w, 30);
    assert_int_equal(c->w.master->offers.count, 0);
    assert_int_equal(count_pings(&c->e), 2);
    master_hold_offers(c->w.master, false);
    world_settle(&c->w);
    assert_int_equal(c->w.master->offers.count, 1);
    scene_end(c);
}

static void test_a_successor_does_not_inherit_filters(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    decline(c, 3600);
    struct stream *successor = mem_zalloc(sizeof(*successor));
    const char *id = arena_printf(c->w.arena, ",\"id\":{\"value\":\"%s\"}", c->s.framework_id);
    stream_subscribe(&c->w, successor, arena_printf(c->w.arena, FRAMEWORK, id));
    assert_true(c->s.closed);
    assert_non_null(stream_next(successor, EVENT(OFFERS)));
    scene_end(c);
    mem_free(successor);
}

// Launches a task of 3.9 MB, alone or as a group. Returns the text of its refusal, or NULL.
static const char *launch_large(struct scene *c, int number, bool is_group)
{
    static char value[3900 * 1000];
    memset(value, 'x', sizeof(value) - 1);
    AUTO_FREE char *task = mem_printf(
        "{\"name\":\"t\",\"task_id\":{\"value\":\"t%d\"},\"agent_id\":{\"value\":\"M-S0\"},"
        "\"command\":{\"value\":\"true\"},\"resources\":%s,\"labels\":{\"labels\":[{\"key\":\"k\","
        "\"value\":\"%s\"}]}}",
        number, amount(&c->w, "cpus:0.01;mem:1"), value);
    AUTO_FREE char *operation =
        !is_group
            ? mem_printf("\"LAUNCH\",\"launch\":{\"task_infos\":[%s]}", task)
            : mem_printf("\"LAUNCH_GROUP\",\"launch_group\":{\"executor\":{\"type\":\"DEFAULT\","
                         "\"executor_id\":{\"value\":\"e\"},\"framework_id\":{\"value\":\"%s\"},"
                         "\"resources\":%s},\"task_group\":{\"tasks\":[%s]}}",
                         c->s.framework_id, amount(&c->w, "cpus:0.1;mem:32;disk:1"), task);
    AUTO_FREE char *json = mem_printf(
        "{\"framework_id\":{\"value\":\"%s\"},\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":[{"
        "\"value\":\"%s\"}],\"operations\":[{\"type\":%s}],\"filters\":{\"refuse_seconds\":0}}}",
        c->s.framework_id, c->offer->id->value, operation);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *call;
    assert_int_equal(wire_json_decode(&mesos__v1__scheduler__call__descriptor, arena, json,
                                      strlen(json), &call, NULL),
                     0);
    assert_int_equal(master_call(c->w.master, (void *)call, c->s.id, NULL, c->w.now, NULL), 202);
    const Mesos__V1__Scheduler__Event *last = c->s.events[c->s.count - 1];
    world_pass(&c->w, 1);
    c->offer = stream_offer(&c->s);
    return last->update != NULL ? last->update->status->message : NULL;
}

static void test_an_agent_gets_no_more_than_it_can_report(void **state)
{
    (void)state;
    struct scene *c = scene_begin();
    c->w.is_large = true;
    for (int i = 0; i < 64; i++)
        assert_null(launch_large(c, i, false));
    c->w.is_large = false;
    assert_non_null(strstr(launch_large(c, 64, false), "the limit is 240 MiB"));
    assert_non_null(strstr(launch_large(c, 65, true), "the limit is 240 MiB"));
    assert_int_equal(c->w.launches, 64);
    end_update(&c->w, &c->e, c->s.framework_id, "t0", "TASK_FINISHED", 0);
    assert_null(launch_large(c, 66, true));
    scene_end(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pings_go_on_and_silence_does_not_count),
        cmocka_unit_test(test_any_message_answers_a_ping),
        cmocka_unit_test(test_those_who_are_away_get_their_whole_time),
        cmocka_unit_test(test_a_step_runs_a_limited_number_of_timers),
        cmocka_unit_test(test_held_offers_come_later),
        cmocka_unit_test(test_a_successor_does_not_inherit_filters),
        cmocka_unit_test(test_an_agent_gets_no_more_than_it_can_report),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
