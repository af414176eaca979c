// SPDX-License-Identifier: Apache-2.0
//
// Which agents a master calls silent or presumes dead, and when it doubts itself instead.

#include "master/internal.h"
#include "master/silence.h"
#include "model/framework.h"
#include "world.h"

enum { AGENTS = 7 };

static struct world w;
static struct stream service;
static struct end ends[AGENTS];

static void connect_agent(size_t i, bool again)
{
    ends[i] = (struct end){0};
    end_send(&w, &ends[i],
             "{\"type\":\"%s\",\"%s\":{\"agent\":{\"info\":{\"hostname\":\"n%zu\",%s"
             "\"resources\":%s},\"version\":\"1.11.0\",\"pid\":\"slave(1)@10.0.0.%zu:5051\"}}}",
             again ? "REREGISTER" : "REGISTER", again ? "reregister" : "register", i,
             again ? arena_printf(w.arena, "\"id\":{\"value\":\"M-S%zu\"},", i) : "",
             amount(&w, "cpus:1;mem:64"), i + 1);
}

static void subscribe(void)
{
    stream_subscribe(&w, &service,
                     "{\"framework_info\":{\"user\":\"u\",\"name\":\"marathon\","
                     "\"labels\":{\"labels\":[{\"key\":\"" FRAMEWORK_SERVICE_LABEL "\"}]}}}");
    service.base.takes_use = true;
    master_silence_note_subscriber(service.base.framework);
}

static void begin_without_service(int64_t timeout_s)
{
    struct master_options options;
    master_options_init(&options);
    options.agent_silence_timeout_ns = timeout_s * NS_PER_S;
    world_begin(&w, &options);
    for (size_t i = 0; i < AGENTS; i++)
        connect_agent(i, false);
}

static void begin(int64_t timeout_s)
{
    begin_without_service(timeout_s);
    subscribe();
}

static int end(void **state)
{
    (void)state;
    world_end(&w);
    return 0;
}

// Returns the sizes of the last list that the service has got by then.
static const char *after(double seconds)
{
    world_pass(&w, seconds);
    master_check(w.master);
    for (size_t i = service.count; i-- > 0;) {
        const Mesos__V1__Scheduler__Event__SilentAgents *list = service.events[i]->silent_agents;
        if (list != NULL)
            return arena_printf(w.arena, "%zu awaited, %zu dead", list->n_awaited,
                                list->n_presumed_dead);
    }
    return "no list";
}

static void a_silent_agent_gets_no_offers_until_it_answers(void **state)
{
    (void)state;
    begin(10);
    ends[0].mute = true;
    assert_string_equal(after(14), "no list");
    assert_string_equal(after(2), "0 awaited, 1 dead");
    assert_false(master_agent(w.master, "M-S0")->active);
    after(58); // It is not unreachable sooner than without the flag.
    ends[0].mute = false;
    assert_string_equal(after(2), "0 awaited, 0 dead");
    assert_true(master_agent(w.master, "M-S0")->active);
}

static void a_service_needs_no_flag(void **state)
{
    (void)state;
    begin(0);
    after(15); // the ping that was due before it subscribed
    ends[0].mute = true;
    assert_string_equal(after(16), "0 awaited, 1 dead");
    world_fail_over(&w);
    subscribe();
    for (size_t i = 1; i < AGENTS; i++)
        connect_agent(i, true);
    assert_string_equal(after(13), "0 awaited, 1 dead");
}

static void without_a_service_or_the_flag_nobody_is_presumed_dead(void **state)
{
    (void)state;
    begin_without_service(0);
    ends[0].mute = true;
    world_pass(&w, 70);
    assert_true(master_agent(w.master, "M-S0")->active);
}

static void a_master_that_hears_few_agents_doubts_itself(void **state)
{
    (void)state;
    begin(10);
    for (size_t i = 0; i < 4; i++)
        ends[i].mute = true;
    assert_string_equal(after(40), "4 awaited, 0 dead");
    assert_true(master_doubts_itself(w.master));
    ends[0].mute = false;
    assert_string_equal(after(8), "3 awaited, 0 dead");
    assert_false(master_doubts_itself(w.master));
    assert_string_equal(after(4), "0 awaited, 3 dead");
}

static void a_new_leader_waits_while_agents_keep_returning(void **state)
{
    (void)state;
    begin(10);
    world_fail_over(&w);
    subscribe();
    after(11);
    for (size_t i = 1; i < AGENTS; i++) {
        connect_agent(i, true);
        assert_string_equal(after(8), arena_printf(w.arena, "%zu awaited, 0 dead", AGENTS - i));
    }
    assert_string_equal(after(4), "0 awaited, 1 dead");
}

static void a_master_that_is_behind_blames_nobody(void **state)
{
    (void)state;
    begin(10);
    ends[0].mute = true;
    after(6);
    for (int i = 0; i < 60; i++) {
        w.now.mono += NS_PER_S;
        w.now.behind += NS_PER_S;
        world_settle(&w);
    }
    assert_string_equal(after(1), "no list");
    assert_string_equal(after(10), "0 awaited, 1 dead");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_silent_agent_gets_no_offers_until_it_answers, end),
        cmocka_unit_test_teardown(a_service_needs_no_flag, end),
        cmocka_unit_test_teardown(without_a_service_or_the_flag_nobody_is_presumed_dead, end),
        cmocka_unit_test_teardown(a_master_that_hears_few_agents_doubts_itself, end),
        cmocka_unit_test_teardown(a_new_leader_waits_while_agents_keep_returning, end),
        cmocka_unit_test_teardown(a_master_that_is_behind_blames_nobody, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
