// SPDX-License-Identifier: Apache-2.0
//
// Which masters an agent follows, across its restarts.

#include "fixture.h"

#define OURS "11111111-1111-4111-8111-111111111111"
#define THEIRS "22222222-2222-4222-8222-222222222222"

static const struct cluster_claim ours = {.id = OURS}, theirs = {.id = THEIRS}, none = {0};
static const struct cluster_claim in_memory = {.id = CLUSTER_IN_MEMORY};

static void restart_as(struct fixture *f, bool is_new_agent)
{
    const struct agent_recovery how = {.is_strict = true, .is_new_agent = is_new_agent};
    struct error err;
    if (f_restart(f, &how, &err) != 0)
        fail_msg("%s", err.text);
    agent_recovery_start(f->agent, f->now);
}

static void restart(struct fixture *f)
{
    restart_as(f, false);
}

static void join(struct fixture *f, const struct cluster_claim *claim)
{
    agent_link_closed(f->agent, f->now);
    assert_true(agent_meet_master(f->agent, claim));
    f_register(f);
}

static void check_is_ours(struct fixture *f)
{
    assert_false(agent_meet_master(f->agent, &theirs));
    assert_false(agent_meet_master(f->agent, &in_memory));
    assert_true(agent_meet_master(f->agent, &ours));
}

static void test_it_stays_with_the_cluster_that_admitted_it(void **state)
{
    struct fixture *f = *state;
    assert_true(agent_meet_master(f->agent, &theirs)); // and is not admitted there
    join(f, &ours);
    check_is_ours(f);
    restart(f);
    check_is_ours(f);
    restart_as(f, true);
    check_is_ours(f);
    join(f, &none); // an earlier release leads for a while
    restart(f);
    check_is_ours(f);
}

static void test_a_registry_in_memory_binds_nobody(void **state)
{
    struct fixture *f = *state;
    join(f, &in_memory);
    f_run_task(f, "t", "");
    assert_null(map_get(&f->kept, "resources"));
    join(f, &ours);
    check_is_ours(f);
}

static void test_it_follows_a_cluster_whose_id_was_replaced(void **state)
{
    struct fixture *f = *state;
    join(f, &theirs);
    join(f, &(struct cluster_claim){.id = OURS, .former = THEIRS});
    restart(f);
    check_is_ours(f);
}

static void test_the_flag_moves_it_once_it_is_admitted(void **state)
{
    struct fixture *f = *state;
    join(f, &theirs);
    f->cluster_id = OURS;
    restart(f);
    check_is_ours(f);
    f->cluster_id = NULL; // it was a mistake
    restart(f);
    assert_string_equal(agent_cluster_id(f->agent), THEIRS);

    f->cluster_id = OURS;
    restart(f);
    join(f, &ours);
    f->is_checkpointing = true;
    f_run_task(f, "t", "");
    restart(f); // the flag is still there
    check_is_ours(f);
    assert_non_null(f_task(f, "t"));
    f->cluster_id = NULL;
    restart(f);
    check_is_ours(f);
}

static void test_the_flag_moves_no_agent_with_a_task(void **state)
{
    struct fixture *f = *state;
    join(f, &ours);
    f->is_checkpointing = true;
    f_run_task(f, "t", "");
    f->cluster_id = THEIRS;
    restart(f);
    check_is_ours(f);
    assert_non_null(f_task(f, "t"));
    assert_int_equal(f->destroyed_count, 0);
    restart_as(f, true); // the way out that its log names
    assert_string_equal(agent_cluster_id(f->agent), THEIRS);
}

static void test_other_masters_free_only_an_agent_that_never_worked(void **state)
{
    struct fixture *f = *state;
    f->masters = "localhost:5050";
    restart(f);
    join(f, &theirs);
    f->masters = "zk://user:secret@z1/mesos";
    restart(f);
    join(f, &ours);
    f->masters = "zk://user:changed@z1/mesos";
    restart(f);
    check_is_ours(f);
    f_register(f);
    f_run_task(f, "t", ""); // without checkpoints, so it is gone after the restart
    f->masters = "t1,t2,t3";
    restart(f);
    check_is_ours(f);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_it_stays_with_the_cluster_that_admitted_it),
        TEST(test_a_registry_in_memory_binds_nobody),
        TEST(test_it_follows_a_cluster_whose_id_was_replaced),
        TEST(test_the_flag_moves_it_once_it_is_admitted),
        TEST(test_the_flag_moves_no_agent_with_a_task),
        TEST(test_other_masters_free_only_an_agent_that_never_worked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
