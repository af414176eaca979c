// SPDX-License-Identifier: Apache-2.0
//
// The owners' ranges of ids for containers with OciInfo.

#include "world.h"

#include <string.h>

#include "model/id_range.h"

#define TO_AGENT(NAME) MESETA__LINK__TO_AGENT__TYPE__##NAME
#define ABLE ",\"runs_oci\":true"
#define CONTAINER "\"container\":{\"type\":\"MESOS\",\"oci\":{\"first_id\":0}}"
#define TWO_RANGES "65536-196607"

struct scene {
    struct world w;
    struct stream s;
    struct end e;
    unsigned task_count, join_count;
};

// A new agent and a new framework. `more` goes into the agent's description.
static void join(struct scene *c, const char *more)
{
    c->e = (struct end){0};
    end_send(&c->w, &c->e,
             "{\"type\":\"REGISTER\",\"register\":{\"agent\":{\"info\":{\"hostname\":\"node\","
             "\"resources\":%s},\"version\":\"1.11.0\",\"pid\":\"slave(1)@10.0.0.%u:5051\"%s}}}",
             amount(&c->w, "cpus:64;mem:8192;disk:8192"), ++c->join_count, more);
    stream_subscribe(&c->w, &c->s, "{\"framework_info\":{\"user\":\"root\",\"name\":\"f\"}}");
}

static struct scene *begin(const char *area, const char *more)
{
    struct scene *c = mem_zalloc(sizeof(*c));
    struct master_options options;
    master_options_init(&options);
    options.oci_ids = area;
    world_begin(&c->w, &options);
    join(c, more);
    return c;
}

static void end(struct scene *c)
{
    world_end(&c->w);
    mem_free(c);
}

static void fail_over(struct scene *c, const char *more)
{
    world_fail_over(&c->w);
    join(c, more);
}

// `user` may be NULL.
static const char *make_task(struct scene *c, const char *user)
{
    const char *named = user != NULL ? arena_printf(c->w.arena, ",\"user\":\"%s\"", user) : "";
    return arena_printf(c->w.arena,
                        "{\"name\":\"n\",\"task_id\":{\"value\":\"t%u\"},\"agent_id\":{\"value\":"
                        "\"%s\"},\"resources\":%s,\"command\":{\"value\":\"true\"%s}," CONTAINER
                        "}",
                        ++c->task_count, c->e.agent_id, amount(&c->w, "cpus:1;mem:32"), named);
}

static void accept_offer(struct scene *c, const char *operation)
{
    world_pass(&c->w, 2);
    assert_int_equal(stream_call(&c->w, &c->s,
                                 "\"type\":\"ACCEPT\",\"accept\":{\"offer_ids\":[{\"value\":\"%s\"}"
                                 "],\"operations\":[%s],\"filters\":{\"refuse_seconds\":0}}",
                                 stream_offer(&c->s)->id->value, operation),
                     202);
}

static void launch(struct scene *c, const char *user)
{
    accept_offer(c,
                 arena_printf(c->w.arena, "{\"type\":\"LAUNCH\",\"launch\":{\"task_infos\":[%s]}}",
                              make_task(c, user)));
}

static uint32_t take_first_id(struct scene *c, const char *user)
{
    const Meseta__Link__ToAgent *message = end_next(&c->e, TO_AGENT(RUN_TASK));
    assert_non_null(message);
    uint32_t first_id = message->run_task->task->container->oci->first_id;
    assert_true(id_range_is_valid(first_id));
    assert_int_equal(message->run_task->n_id_ranges, 1);
    assert_int_equal(message->run_task->id_ranges[0]->first_id, first_id);
    assert_string_equal(message->run_task->id_ranges[0]->owner, user);
    return first_id;
}

static uint32_t first_id_of(struct scene *c, const char *user)
{
    launch(c, user);
    return take_first_id(c, user);
}

static void test_a_range_stays(void **state)
{
    (void)state;
    struct scene *c = begin(NULL, ABLE);
    uint32_t alice = first_id_of(c, "alice"), bob = first_id_of(c, "bob");
    // The hash of a name is part of the format: a restore relies on it.
    assert_int_equal(alice, 2103377920);
    assert_int_not_equal(alice, bob);
    launch(c, NULL);
    assert_int_not_equal(take_first_id(c, "root"), alice);
    assert_int_equal(first_id_of(c, "alice"), alice);
    end(c);
}

// Both names lead to the same range of a small area, so only the registry can tell whose it is.
static void test_failover_and_full_area(void **state)
{
    (void)state;
    struct scene *c = begin(TWO_RANGES, ABLE);
    uint32_t first = first_id_of(c, "a"), second = first_id_of(c, "c");
    assert_int_equal(first + second, 3 * ID_RANGE_SIZE);
    fail_over(c, ABLE);
    assert_int_equal(first_id_of(c, "c"), second);
    assert_int_equal(first_id_of(c, "a"), first);
    launch(c, "third");
    expect_update(&c->s, "t5", "TASK_ERROR", "REASON_TASK_INVALID",
                  "No range of ids is left for user 'third': all 2 are taken. Give the masters a "
                  "larger --oci_ids that contains the present ids");
    assert_null(end_next(&c->e, TO_AGENT(RUN_TASK)));
    end(c);
}

// The new masters' registries are empty, as after the restore of an old backup.
static void test_agents_bring_ranges_back(void **state)
{
    (void)state;
    struct scene *c = begin(TWO_RANGES, ABLE);
    uint32_t first = first_id_of(c, "a"), second = first_id_of(c, "c");
    end(c);
    c = begin(TWO_RANGES, ABLE);
    assert_int_equal(first_id_of(c, "c"), first);
    end(c);
    AUTO_FREE char *used = mem_printf(ABLE ",\"id_ranges\":[{\"owner\":\"a\",\"first_id\":%u},"
                                           "{\"owner\":\"c\",\"first_id\":7}]",
                                      first);
    c = begin(TWO_RANGES, used);
    fail_over(c, ABLE);
    assert_int_equal(first_id_of(c, "c"), second);
    assert_int_equal(first_id_of(c, "a"), first);
    end(c);
}

static void test_holders(void **state)
{
    (void)state;
    static const struct {
        enum id_file kind;
        const char *text, *holder;
    } cases[] = {
        {ID_FILE_PASSWD, "a:x:131071:1::/:\n+\n\nb:x:196608:1::/:\n#c:x:131072:1", NULL},
        {ID_FILE_PASSWD, "a:x:1:1::/:\nb:x:196607:1::/:", "b"},
        {ID_FILE_PASSWD, "a:x:1:131072::/:", "a"},
        {ID_FILE_GROUP, "a:x:1:131072\nb:x:131072:", "b"},
        {ID_FILE_SUBORDINATE, "a:65536:65536\nb:196608:9\nc:131072:0\nd:131072:x", NULL},
        {ID_FILE_SUBORDINATE, "a:65536:65537\n", "a"},
        {ID_FILE_SUBORDINATE, "a:1:18446744073709551615", "a"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        AUTO_FREE char *text = mem_strdup(cases[i].text);
        assert_true(
            text_is_equal(id_range_find_holder(131072, cases[i].kind, text), cases[i].holder));
    }
}

static void test_another_area(void **state)
{
    (void)state;
    struct scene *c = begin("65536-131071", ABLE);
    assert_int_equal(first_id_of(c, "alice"), 65536);
    c->w.options.oci_ids = "131072-196607";
    fail_over(c, ABLE);
    assert_int_equal(first_id_of(c, "alice"), 131072);
    // Her newer range counts, and nobody gets the former.
    c->w.options.oci_ids = "65536-262143";
    fail_over(c, ABLE);
    assert_int_equal(first_id_of(c, "alice"), 131072);
    assert_int_equal(first_id_of(c, "bob"), 196608);
    end(c);
}

static void test_launch_waits_for_the_registry(void **state)
{
    (void)state;
    struct scene *c = begin(NULL, ABLE);
    c->w.hold_writes = true;
    launch(c, "alice");
    launch(c, "alice");
    stream_call(&c->w, &c->s, "\"type\":\"KILL\",\"kill\":{\"task_id\":{\"value\":\"t1\"}}");
    for (size_t i = 0; i < c->e.count; i++)
        assert_true(c->e.messages[i]->type != TO_AGENT(RUN_TASK) &&
                    c->e.messages[i]->type != TO_AGENT(KILL_TASK));
    c->w.hold_writes = false;
    world_settle(&c->w);
    assert_int_equal(take_first_id(c, "alice"), take_first_id(c, "alice"));
    assert_non_null(end_next(&c->e, TO_AGENT(KILL_TASK)));
    // A launch that waits is lost with its link.
    c->w.hold_writes = true;
    launch(c, "bob");
    end_break(&c->w, &c->e);
    c->w.hold_writes = false;
    world_settle(&c->w);
    assert_null(end_next(&c->e, TO_AGENT(RUN_TASK)));
    end(c);
}

static void test_group(void **state)
{
    (void)state;
    struct scene *c = begin(NULL, ABLE);
    uint32_t alice = first_id_of(c, "alice"), bob = first_id_of(c, "bob");
    const char *first = make_task(c, "alice"), *second = make_task(c, NULL);
    accept_offer(c, arena_printf(c->w.arena,
                                 "{\"type\":\"LAUNCH_GROUP\",\"launch_group\":{\"executor\":{"
                                 "\"type\":\"CUSTOM\",\"executor_id\":{\"value\":\"e\"},"
                                 "\"framework_id\":{\"value\":\"%s\"},\"resources\":%s,\"command\":"
                                 "{\"value\":\"run\",\"user\":\"bob\"}," CONTAINER
                                 "},\"task_group\":{\"tasks\":[%s,%s]}}}",
                                 c->s.framework_id, amount(&c->w, "cpus:1;mem:32;disk:32"), first,
                                 second));
    const Meseta__Link__ToAgent *message = end_next(&c->e, TO_AGENT(RUN_TASK_GROUP));
    assert_non_null(message);
    const Meseta__Link__ToAgent__RunTaskGroup *run = message->run_task_group;
    assert_int_equal(run->executor_info->container->oci->first_id, bob);
    assert_int_equal(run->task_group->tasks[0]->container->oci->first_id, alice);
    assert_int_equal(run->task_group->tasks[1]->container->oci->first_id, bob);
    end(c);
}

static void test_agent_without_the_runtime(void **state)
{
    (void)state;
    struct scene *c = begin(NULL, "");
    launch(c, "alice");
    expect_update(&c->s, "t1", "TASK_ERROR", "REASON_TASK_INVALID",
                  "Agent node cannot run the runtime 'oci', which needs a current agent with root, "
                  "images and user namespaces. Use an offer with the attribute mesos_oci");
    assert_null(end_next(&c->e, TO_AGENT(RUN_TASK)));
    world_pass(&c->w, 2);
    assert_int_equal(stream_offer(&c->s)->n_attributes, 0);
    end(c);
    c = begin(NULL, ABLE);
    assert_string_equal(stream_offer(&c->s)->attributes[0]->name, OCI_ATTRIBUTE);
    end(c);
}

static void test_areas(void **state)
{
    (void)state;
    struct id_area area;
    assert_int_equal(id_area_parse(ID_AREA_DEFAULT, &area, NULL), 0);
    assert_int_equal(area.range_count, 2245);
    assert_int_equal(id_area_parse("65536-4294901759", &area, NULL), 0);
    static const char *const bad[] = {"",        "65536",        "-",           "131072-65535",
                                      "0-65535", "65536-131072", "1000-131071", "65536-4294967295"};
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++)
        assert_true(id_area_parse(bad[i], &area, NULL) < 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_range_stays),
        cmocka_unit_test(test_failover_and_full_area),
        cmocka_unit_test(test_agents_bring_ranges_back),
        cmocka_unit_test(test_holders),
        cmocka_unit_test(test_another_area),
        cmocka_unit_test(test_launch_waits_for_the_registry),
        cmocka_unit_test(test_group),
        cmocka_unit_test(test_agent_without_the_runtime),
        cmocka_unit_test(test_areas),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
