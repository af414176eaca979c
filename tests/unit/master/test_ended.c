// SPDX-License-Identifier: Apache-2.0
//
// When the master reports a task's end (ops->task_ended): before anybody can forget it, and once.

#include "world.h"

#include <string.h>

struct story {
    struct world w;
    struct stream s;
    struct end first, second; // links of the same agent
};

// The task "t" runs on the agent M-S0.
static struct story *begin(bool checkpoints)
{
    struct story *c = mem_zalloc(sizeof(*c));
    struct world *w = &c->w;
    world_begin(w, NULL);
    end_register(w, &c->first, "host", "cpus:2;mem:1024");
    stream_subscribe(w, &c->s,
                     arena_printf(w->arena,
                                  "{\"framework_info\":{\"user\":\"u\",\"name\":\"f\","
                                  "\"checkpoint\":%s}}",
                                  checkpoints ? "true" : "false"));
    int status = stream_call(
        w, &c->s,
        "\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":[{\"value\":\"%s\"}],\"operations\":"
        "[{\"type\":\"LAUNCH\",\"launch\":{\"task_infos\":[{\"name\":\"n\",\"task_id\":"
        "{\"value\":\"t\"},\"agent_id\":{\"value\":\"M-S0\"},\"resources\":%s,\"command\":"
        "{\"value\":\"true\"}}]}}]}",
        stream_offer(&c->s)->id->value, amount(w, "cpus:1;mem:10"));
    assert_int_equal(status, 202);
    end_update(w, &c->first, c->s.framework_id, "t", "TASK_RUNNING", 'a');
    assert_int_equal(w->ended_count, 0);
    return c;
}

static void finish(struct story *c)
{
    world_end(&c->w);
    mem_free(c);
}

static void acknowledge(struct story *c, char uuid)
{
    assert_int_equal(stream_call(&c->w, &c->s,
                                 "\"type\":\"ACKNOWLEDGE\",\"acknowledge\":{\"agent_id\":"
                                 "{\"value\":\"M-S0\"},\"task_id\":{\"value\":\"t\"},\"uuid\":"
                                 "\"%s\"}",
                                 uuid_base64(&c->w, uuid)),
                     202);
}

static void come_back(struct story *c, bool has_task)
{
    struct world *w = &c->w;
    const char *id = c->s.framework_id;
    const char *frameworks = arena_printf(
        w->arena,
        "{\"info\":{\"id\":{\"value\":\"%s\"},\"user\":\"u\",\"name\":\"f\"},\"tasks\":[{\"name\":"
        "\"n\",\"task_id\":{\"value\":\"t\"},\"framework_id\":{\"value\":\"%s\"},\"agent_id\":"
        "{\"value\":\"M-S0\"},\"state\":\"TASK_RUNNING\",\"resources\":%s}]}",
        id, id, amount(w, "cpus:1;mem:10"));
    end_send(w, &c->second,
             "{\"type\":\"REREGISTER\",\"reregister\":{\"agent\":{\"info\":{\"id\":{\"value\":"
             "\"M-S0\"},\"hostname\":\"host\",\"resources\":%s},\"version\":\"1.11.0\",\"pid\":"
             "\"slave(1)@10.0.0.1:5051\"},\"frameworks\":[%s]}}",
             amount(w, "cpus:2;mem:1024"), has_task ? frameworks : "");
    assert_non_null(end_next(&c->second, MESETA__LINK__TO_AGENT__TYPE__REREGISTERED));
}

static void test_an_end_that_the_agent_keeps_waits_for_its_acknowledgement(void **state)
{
    (void)state;
    struct story *c = begin(true);
    end_update(&c->w, &c->first, c->s.framework_id, "t", "TASK_FINISHED", 'b');
    assert_int_equal(c->w.ended_count, 0);
    acknowledge(c, 'b');
    assert_int_equal(c->w.ended_count, 1);
    finish(c);
}

static void test_an_end_that_the_agent_may_forget_is_reported_at_once(void **state)
{
    (void)state;
    struct story *c = begin(false);
    end_update(&c->w, &c->first, c->s.framework_id, "t", "TASK_FINISHED", 'b');
    assert_int_equal(c->w.ended_count, 1);
    assert_int_equal(c->w.ended_state, MESOS__V1__TASK_STATE__TASK_FINISHED);
    end_update(&c->w, &c->first, c->s.framework_id, "t", "TASK_FINISHED", 'b');
    acknowledge(c, 'b');
    assert_int_equal(c->w.ended_count, 1);
    finish(c);
}

static void test_a_task_that_its_agent_returns_without_is_lost(void **state)
{
    (void)state;
    struct story *c = begin(true);
    end_break(&c->w, &c->first);
    come_back(c, false);
    assert_int_equal(c->w.ended_count, 1);
    assert_int_equal(c->w.ended_state, MESOS__V1__TASK_STATE__TASK_LOST);
    finish(c);
}

static void test_an_unreachable_task_ends_only_if_it_does_not_return(void **state)
{
    (void)state;
    for (int returns = 0; returns < 2; returns++) {
        struct story *c = begin(true);
        c->first.mute = true;
        world_pass(&c->w, 95);
        assert_int_equal(c->w.master->unreachable.count, 1);
        come_back(c, returns);
        assert_int_equal(c->w.ended_count, returns ? 0 : 1);
        finish(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_end_that_the_agent_keeps_waits_for_its_acknowledgement),
        cmocka_unit_test(test_an_end_that_the_agent_may_forget_is_reported_at_once),
        cmocka_unit_test(test_a_task_that_its_agent_returns_without_is_lost),
        cmocka_unit_test(test_an_unreachable_task_ends_only_if_it_does_not_return),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
