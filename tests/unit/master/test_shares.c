// SPDX-License-Identifier: Apache-2.0
//
// How reservations count in the shares of roles and frameworks.

#include "world.h"

enum { SLOTS = 16 };

struct rivals {
    struct world w;
    struct stream streams[2];
    struct end ends[SLOTS + 1];
    size_t end_count;
};

static struct rivals *begin(const char *first_role, const char *second_role)
{
    struct rivals *r = mem_zalloc(sizeof(*r));
    world_begin(&r->w, NULL);
    for (int i = 0; i < 2; i++)
        stream_subscribe(&r->w, &r->streams[i],
                         arena_printf(r->w.arena,
                                      "{\"framework_info\":{\"user\":\"u\",\"name\":\"f\","
                                      "\"role\":\"%s\"}}",
                                      i == 0 ? first_role : second_role));
    return r;
}

static void add_agent(struct rivals *r, const char *role, int cpus)
{
    size_t number = r->end_count++;
    end_send(&r->w, &r->ends[number],
             "{\"type\":\"REGISTER\",\"register\":{\"agent\":{\"version\":\"1.11.0\",\"pid\":"
             "\"slave(1)@10.0.0.%zu:1\",\"info\":{\"hostname\":\"h\",\"resources\":[{\"name\":"
             "\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":%d},\"role\":\"%s\"}]}}}}",
             number + 1, cpus, role);
    world_settle(&r->w);
}

// Adds agents of one CPU. Returns how many of them are offered to the second framework.
static int share_slots(struct rivals *r, const char *role)
{
    for (int i = 0; i < SLOTS; i++)
        add_agent(r, role, 1);
    int count = 0;
    while (stream_next(&r->streams[1], MESOS__V1__SCHEDULER__EVENT__TYPE__OFFERS) != NULL)
        count++;
    world_end(&r->w);
    mem_free(r);
    return count;
}

static void test_an_unused_reservation_does_not_count(void **state)
{
    (void)state;
    static const char *const roles[][2] = {{"a", "a"}, {"a/x", "a"}, {"a/x", "a/x"}};
    for (size_t i = 0; i < ARRAY_COUNT(roles); i++) {
        struct rivals *r = begin(roles[i][0], "b");
        add_agent(r, roles[i][1], 8);
        stream_offer(&r->streams[0]);
        assert_int_equal(share_slots(r, "*"), 8);
    }
}

static void test_a_used_reservation_counts(void **state)
{
    (void)state;
    struct rivals *r = begin("a", "b");
    add_agent(r, "a", 8);
    const Mesos__V1__Offer *offer = stream_offer(&r->streams[0]);
    assert_int_equal(
        stream_call(&r->w, &r->streams[0],
                    "\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":[{\"value\":\"%s\"}],"
                    "\"operations\":[{\"type\":\"LAUNCH\",\"launch\":{\"task_infos\":[{\"name\":"
                    "\"t\",\"task_id\":{\"value\":\"t\"},\"agent_id\":{\"value\":\"%s\"},"
                    "\"command\":{\"value\":\"true\"},\"resources\":[{\"name\":\"cpus\",\"type\":"
                    "\"SCALAR\",\"scalar\":{\"value\":8},\"role\":\"a\"}]}]}}]}",
                    offer->id->value, offer->agent_id->value),
        202);
    assert_int_equal(share_slots(r, "*"), 12);
}

static void test_those_who_may_use_a_reservation_share_it(void **state)
{
    (void)state;
    assert_int_equal(share_slots(begin("a", "a"), "a"), 8);
    assert_int_equal(share_slots(begin("a/x", "a/y"), "a"), 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_unused_reservation_does_not_count),
        cmocka_unit_test(test_a_used_reservation_counts),
        cmocka_unit_test(test_those_who_may_use_a_reservation_share_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
