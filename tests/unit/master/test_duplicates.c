// SPDX-License-Identifier: Apache-2.0
//
// The races between a node and its copy. The node has the boot 1, and the newcomer the boot 3.

#include "scene.h"

#define TO_AGENT(name) MESETA__LINK__TO_AGENT__TYPE__##name
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static struct end *arrive(struct scene *c, int boot)
{
    struct end *e = arena_zalloc(c->w.arena, sizeof(*e));
    end_send(&c->w, e,
             "{\"type\":\"REREGISTER\",\"reregister\":{\"agent\":{\"info\":{\"id\":{\"value\":"
             "\"M-S0\"},\"hostname\":\"host\",\"resources\":%s},\"version\":\"1.11.0\",\"pid\":"
             "\"slave(1)@10.0.0.1:5051\",\"boot\":%d,\"may_be_copy\":%s," CAPABILITIES "}}}",
             amount(&c->w, "cpus:4;mem:1024;disk:100"), boot, boot == 1 ? "false" : "true");
    return e;
}

static void expect_refusal(struct scene *c, struct end *node, struct end *copy)
{
    end_send(&c->w, node, "{\"type\":\"PONG\",\"challenge\":%d}", (int)c->w.master->contest_count);
    const Meseta__Link__ToAgent *message = end_next(copy, TO_AGENT(REFUSED));
    assert_non_null(message);
    assert_string_equal(message->refused->duplicate_of, "host (10.0.0.1:5051)");
    world_pass(&c->w, 20);
    assert_non_null(node->base.agent);
    assert_null(copy->base.agent);
}

static void test_a_restarted_agent_does_not_wait(void **state)
{
    arrive(*state, 1);
    assert_non_null(arrive(*state, 1)->base.agent);
}

static void test_a_rebooted_node_waits_only_for_its_old_link(void **state)
{
    struct scene *c = *state;
    struct end *old = arrive(c, 1), *back = arrive(c, 3);
    assert_null(back->base.agent);
    end_break(&c->w, old);
    world_pass(&c->w, 0.2);
    assert_true(back->closed);
    assert_non_null(arrive(c, 3)->base.agent);
}

static void test_a_late_message_is_no_answer(void **state)
{
    struct scene *c = *state;
    struct end *old = arrive(c, 1), *back = arrive(c, 3);
    end_send(&c->w, old, "{\"type\":\"PONG\"}");
    world_pass(&c->w, 6);
    assert_null(end_next(back, TO_AGENT(REFUSED)));
    assert_true(old->closed && back->closed);
    assert_non_null(arrive(c, 3)->base.agent);
}

static void test_a_new_leader_prefers_the_running_node(void **state)
{
    struct scene *c = *state;
    world_fail_over(&c->w);
    c->e.closed = true;
    struct end *early = arrive(c, 3);
    world_pass(&c->w, 3);
    assert_null(early->base.agent);
    struct end *node = arrive(c, 1);
    world_pass(&c->w, 3);
    assert_true(early->closed);
    expect_refusal(c, node, arrive(c, 3));
}

static void test_both_return_during_one_write(void **state)
{
    struct scene *c = *state;
    end_break(&c->w, &c->e);
    world_pass(&c->w, 700);
    c->w.hold_writes = true;
    struct end *node = arrive(c, 1), *copy = arrive(c, 3);
    assert_null(node->base.agent);
    c->w.hold_writes = false;
    world_settle(&c->w);
    expect_refusal(c, node, copy);
}

static int set_up(void **state)
{
    *state = scene_begin();
    return 0;
}

static int tear_down(void **state)
{
    scene_end(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_restarted_agent_does_not_wait),
        TEST(test_a_rebooted_node_waits_only_for_its_old_link),
        TEST(test_a_late_message_is_no_answer),
        TEST(test_a_new_leader_prefers_the_running_node),
        TEST(test_both_return_during_one_write),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
