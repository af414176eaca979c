// SPDX-License-Identifier: Apache-2.0
//
// Which changes of its configuration a restarted agent accepts.

#include "fixture.h"
#include "proto/checkpoint.pb-c.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"

#define CPUS(n) "{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":" n "}}"
#define MEM ",{\"name\":\"mem\",\"type\":\"SCALAR\",\"scalar\":{\"value\":4096}}"
#define TEXT(name, value)                                                                          \
    "{\"name\":\"" name "\",\"type\":\"TEXT\",\"text\":{\"value\":\"" value "\"}}"
#define ATTRIBUTES(list) ",\"attributes\":[" list "]"
#define BOTH ATTRIBUTES(TEXT("q", "v") "," TEXT("r", "1"))

static int stream;

// The agent gets its id with these attributes.
static void start_with(struct fixture *f, const char *attributes)
{
    struct error err = {0};
    f->attributes = attributes;
    assert_int_equal(f_restart(f, &(struct agent_recovery){.is_strict = true}, &err), 0);
    agent_recovery_start(f->agent, f->now);
    f->is_checkpointing = true;
    f_register(f);
}

static void test_policies(void **state)
{
    struct fixture *f = *state;
    static const struct {
        const char *resources, *attributes;
        bool is_additive;
        const char *refusal; // or NULL
    } cases[] = {
        {CPUS("4") MEM, ATTRIBUTES(TEXT("q", "v")), false, NULL},
        {CPUS("5") MEM, ATTRIBUTES(TEXT("q", "v")), false,
         "Incompatible agent info detected: resources more by cpus:1"},
        {CPUS("3") MEM, ATTRIBUTES(TEXT("q", "v")), false,
         "Incompatible agent info detected: resources less by cpus:1"},
        {CPUS("4") MEM, BOTH, false, "Incompatible agent info detected: a new attribute 'r'"},
        {CPUS("3") MEM, ATTRIBUTES(TEXT("q", "v")), true, "Resources decreased by cpus:1"},
        {CPUS("6") MEM, BOTH, true, NULL},
        {CPUS("6") MEM, "", true, "Couldn't find attribute 'q'"},
        {CPUS("6") MEM, ATTRIBUTES(TEXT("q", "2")), true, "Value of attribute 'q' changed"},
        // The last configuration is accepted, and so is each step back to the first one.
        {CPUS("6") MEM, BOTH, false, NULL},
        {CPUS("5") MEM, BOTH, false, "resources less by cpus:1"},
        {CPUS("5") MEM, BOTH, true, NULL},
        {CPUS("3") MEM, BOTH, true, "Resources decreased by cpus:1"},
        {CPUS("4") MEM, ATTRIBUTES(TEXT("q", "v")), false, NULL},
    };
    // As an earlier release stored it, from a flag with indentation and comments.
    start_with(f, ATTRIBUTES(TEXT("#p", "0") "," TEXT("  q", "v#first")));
    f_run_task(f, "t", "");
    agent_container_launched(f->agent, f->launched[0], 77, f->now);
    assert_int_equal(f_subscribe(f, "t", &stream), 0);
    assert_int_equal(f_update(f, "t", "t", "TASK_RUNNING", 1), 0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        f->resources = cases[i].resources;
        f->attributes = cases[i].attributes;
        struct error err = {0};
        const struct agent_recovery how = {.is_strict = true, .is_additive = cases[i].is_additive};
        int r = f_restart(f, &how, &err);
        if (cases[i].refusal == NULL) {
            assert_int_equal(r, 0);
            assert_non_null(f_task(f, "t"));
        } else {
            assert_int_equal(r, -EINVAL);
            if (strstr(err.text, cases[i].refusal) == NULL)
                fail_msg("case %zu: %s", i, err.text);
        }
    }
}

// An earlier release let an agent drop the second of two attributes with one name.
static void test_a_repeated_attribute_may_go(void **state)
{
    static const struct {
        const char *attributes;
        int result;
    } rows[] = {
        {ATTRIBUTES(TEXT("t", "b")), -EINVAL},
        {ATTRIBUTES(TEXT("t", "a")), 0},
        {ATTRIBUTES(TEXT("t", "a") "," TEXT("r", "1")), 0},
        {ATTRIBUTES(TEXT("t", "a")), 0},
        {ATTRIBUTES(TEXT("t", "b") "," TEXT("t", "a")), -EINVAL},
    };
    struct fixture *f = *state;
    start_with(f, ATTRIBUTES(TEXT("t", "a") "," TEXT("t", "a")));
    Mesos__V1__AgentInfo last = *f->agent->info;
    last.n_attributes = 1;
    Meseta__Checkpoint__Agent earlier = MESETA__CHECKPOINT__AGENT__INIT;
    earlier.first_info = f->agent->info;
    earlier.info = &last;
    earlier.boot_id = (char *)f->boot_id;
    f->agent->ops.checkpoint(f, "agent", &earlier.base);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct error err = {0};
        const struct agent_recovery how = {.is_strict = true, .is_additive = true};
        f->attributes = rows[i].attributes;
        assert_int_equal(f_restart(f, &how, &err), rows[i].result);
    }
}

// Mesos kept the comments of --attributes in the values.
static void test_a_repeated_attribute_with_comments(void **state)
{
    static const struct {
        const char *attributes;
        bool is_additive;
        int result;
    } rows[] = {
        {ATTRIBUTES(TEXT("t", "a") "," TEXT("t", "a#y")), false, 0},
        {ATTRIBUTES(TEXT("t", "a") "," TEXT("t", "a")), false, 0},
        {ATTRIBUTES(TEXT("t", "a")), false, -EINVAL},
        {ATTRIBUTES(TEXT("t", "a") "," TEXT("t", "a")), true, 0},
        {ATTRIBUTES(TEXT("t", "a")), true, 0},
        {ATTRIBUTES(TEXT("t", "a") "," TEXT("t", "b")), true, 0},
        {ATTRIBUTES(TEXT("t", "b") "," TEXT("t", "a")), true, -EINVAL},
    };
    struct fixture *f = *state;
    start_with(f, ATTRIBUTES(TEXT("t", "a#x") "," TEXT("t", "a#y")));
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct error err = {0};
        const struct agent_recovery how = {.is_strict = true, .is_additive = rows[i].is_additive};
        f->attributes = rows[i].attributes;
        if (f_restart(f, &how, &err) != rows[i].result)
            fail_msg("row %zu: %s", i, err.text);
    }
}

static void test_a_refusal_tells_which_of_a_name(void **state)
{
    static const struct {
        const char *attributes;
        bool is_additive;
        const char *refusal;
    } rows[] = {
        {ATTRIBUTES(TEXT("t", "a")), false, "no attribute 't' (number 2 of that name) any more"},
        {ATTRIBUTES(TEXT("t", "a")), true, "Couldn't find attribute 't' (number 2 of that name)"},
        {ATTRIBUTES(TEXT("t", "b") "," TEXT("t", "a")), false,
         "attribute 't', another value of attribute 't' (number 2 of that name)"},
    };
    struct fixture *f = *state;
    start_with(f, ATTRIBUTES(TEXT("t", "a") "," TEXT("t", "b")));
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct error err = {0};
        const struct agent_recovery how = {.is_strict = true, .is_additive = rows[i].is_additive};
        f->attributes = rows[i].attributes;
        if (f_restart(f, &how, &err) != -EINVAL || strstr(err.text, rows[i].refusal) == NULL)
            fail_msg("row %zu: %s", i, err.text);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_policies),
        TEST(test_a_repeated_attribute_may_go),
        TEST(test_a_repeated_attribute_with_comments),
        TEST(test_a_refusal_tells_which_of_a_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
