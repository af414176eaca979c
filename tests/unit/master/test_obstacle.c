// SPDX-License-Identifier: Apache-2.0
//
// An agent that names an obstacle as it registers is not offered, not even for a moment. One that
// names a reboot may have forgotten tasks.

#include "scene.h"

#define OFFERS MESOS__V1__SCHEDULER__EVENT__TYPE__OFFERS
#define KNOWN "\"id\":{\"value\":\"M-S0\"},"
#define MORE "\"attributes\":[{\"name\":\"a\",\"type\":\"TEXT\",\"text\":{\"value\":\"b\"}}],"
#define DESCRIPTION                                                                                \
    "{\"agent\":{\"info\":{%s\"hostname\":\"host\",\"resources\":%s},\"version\":\"1.11.0\","      \
    "\"pid\":\"slave(1)@10.0.0.1:5051\",\"obstacle\":\"It leaves\"," CAPABILITIES "}}"

// `fields` go into the AgentInfo.
static void expect_offer_only_after_obstacle(struct scene *c, const char *type, const char *body,
                                             const char *fields)
{
    struct end *e = arena_zalloc(c->w.arena, sizeof(*e));
    c->s.seen = c->s.count;
    end_send(&c->w, e, "{\"type\":\"%s\",\"%s\":" DESCRIPTION "}", type, body, fields,
             amount(&c->w, "cpus:4;mem:1024;disk:100"));
    world_pass(&c->w, 3);
    assert_true(e->agent_id[0] != '\0');
    assert_null(stream_next(&c->s, OFFERS));
    master_check(c->w.master);
    end_send(&c->w, e, "{\"type\":\"OBSTACLE\",\"obstacle\":{}}");
    world_pass(&c->w, 3);
    assert_string_equal(stream_offer(&c->s)->agent_id->value, e->agent_id);
}

static void test_a_new_agent(void **state)
{
    expect_offer_only_after_obstacle(*state, "REGISTER", "register", "");
}

static void test_an_agent_that_was_disconnected(void **state)
{
    struct scene *c = *state;
    end_break(&c->w, &c->e);
    expect_offer_only_after_obstacle(c, "REREGISTER", "reregister", KNOWN);
}

static void test_an_agent_whose_old_link_is_open(void **state)
{
    expect_offer_only_after_obstacle(*state, "REREGISTER", "reregister", KNOWN);
}

static void test_an_agent_that_has_changed(void **state)
{
    expect_offer_only_after_obstacle(*state, "REREGISTER", "reregister", KNOWN MORE);
}

static void test_an_agent_that_finds_a_new_master(void **state)
{
    struct scene *c = *state;
    world_fail_over(&c->w);
    c->e.closed = true;
    stream_subscribe(&c->w, &c->s,
                     arena_printf(c->w.arena, FRAMEWORK, ",\"id\":{\"value\":\"M-0000\"}"));
    expect_offer_only_after_obstacle(c, "REREGISTER", "reregister", KNOWN);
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

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void expect_unknown_task(struct scene *c, const char *more, const char *message)
{
    struct end *e = arena_zalloc(c->w.arena, sizeof(*e));
    end_break(&c->w, &c->e);
    end_send(&c->w, e,
             "{\"type\":\"REREGISTER\",\"reregister\":{\"agent\":{\"info\":{" KNOWN
             "\"hostname\":\"host\",\"resources\":%s},\"version\":\"1.11.0\","
             "\"pid\":\"slave(1)@10.0.0.1:5051\",\"has_rebooted\":true,%s" CAPABILITIES "}}}",
             amount(&c->w, "cpus:4;mem:1024;disk:100"), more);
    world_pass(&c->w, 3);
    c->s.seen = c->s.count;
    stream_call(&c->w, &c->s,
                "\"type\":\"RECONCILE\",\"reconcile\":{\"tasks\":[{\"task_id\":{\"value\":\"t\"},"
                "\"agent_id\":{\"value\":\"M-S0\"}}]}");
    const Mesos__V1__TaskStatus *status =
        stream_next(&c->s, MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE)->update->status;
    assert_string_equal(status->message, message);
    assert_non_null(status->unreachable_time);
}

static void test_a_framework_hears_of_a_reboot(void **state)
{
    expect_unknown_task(*state, "",
                        "Reconciliation: Task is unknown to the agent; the machine has restarted");
}

static void test_a_framework_hears_of_a_cleanup(void **state)
{
    expect_unknown_task(*state, "\"was_cleaned_up\":true,",
                        "Reconciliation: Task is unknown to the agent; the agent was started with "
                        "--recover=cleanup");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_new_agent),
        TEST(test_a_framework_hears_of_a_reboot),
        TEST(test_a_framework_hears_of_a_cleanup),
        TEST(test_an_agent_that_was_disconnected),
        TEST(test_an_agent_whose_old_link_is_open),
        TEST(test_an_agent_that_has_changed),
        TEST(test_an_agent_that_finds_a_new_master),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
