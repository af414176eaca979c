// SPDX-License-Identifier: Apache-2.0
//
// In a secure cluster, the key of one machine cannot take another's agent.

#include "world.h"

#include <string.h>

#include "master/labels.h"

#define TO_AGENT(name) MESETA__LINK__TO_AGENT__TYPE__##name
#define DESCRIPTION                                                                                \
    "\"hostname\":\"h\",\"resources\":%s},\"version\":\"1.11.0\",\"pid\":\"slave(1)@10.0.0.1:"     \
    "5051\""

static struct end *connect_as(struct world *w, const char *machine)
{
    struct end *e = arena_zalloc(w->arena, sizeof(*e));
    e->base.machine = machine;
    return e;
}

// All agents of these tests claim the same address.
static struct end *register_as(struct world *w, const char *machine)
{
    struct end *e = connect_as(w, machine);
    end_send(w, e, "{\"type\":\"REGISTER\",\"register\":{\"agent\":{\"info\":{" DESCRIPTION "}}}",
             amount(w, "cpus:1;mem:64"));
    assert_non_null(end_next(e, TO_AGENT(REGISTERED)));
    return e;
}

static bool may_return_as(struct world *w, const char *machine, const char *id)
{
    struct end *e = connect_as(w, machine);
    end_send(w, e,
             "{\"type\":\"REREGISTER\",\"reregister\":{\"agent\":{\"info\":{\"id\":{\"value\":"
             "\"%s\"}," DESCRIPTION "}}}",
             id, amount(w, "cpus:1;mem:64"));
    return end_next(e, TO_AGENT(REREGISTERED)) != NULL;
}

static void test_an_id_stays_with_its_machine(void **state)
{
    (void)state;
    struct world w;
    world_begin(&w, NULL);
    struct end *first = register_as(&w, "a1");
    const char *id = first->agent_id;
    assert_false(may_return_as(&w, "a2", id));
    assert_false(first->closed);
    world_fail_over(&w);
    assert_false(may_return_as(&w, "a2", id));
    world_pass(&w, 3600);
    assert_true(map_has(&w.master->unreachable, id));
    world_fail_over(&w);
    assert_false(may_return_as(&w, "a2", id));
    assert_true(may_return_as(&w, "a1", id));
    world_end(&w);
}

static void test_an_id_from_before_the_lock_gets_an_owner(void **state)
{
    (void)state;
    struct world w;
    world_begin(&w, NULL);
    const char *id = register_as(&w, NULL)->agent_id;
    world_fail_over(&w);
    assert_true(may_return_as(&w, "a1", id));
    world_fail_over(&w);
    assert_false(may_return_as(&w, "a2", id));
    assert_true(may_return_as(&w, "a1", id));
    world_end(&w);
}

static void set_rack(struct world *w, const char *node)
{
    Mesos__V1__Label rack = MESOS__V1__LABEL__INIT, *all[] = {&rack};
    rack.key = (char *)"rack";
    rack.value = (char *)"r7";
    Mesos__V1__Labels labels = MESOS__V1__LABELS__INIT;
    labels.labels = all;
    labels.n_labels = 1;
    assert_int_equal(master_label_node(w->master, node, &labels, NULL, w->now, NULL), 0);
    world_settle(w);
}

static bool has_rack(struct world *w, const char *id)
{
    const struct agent *a = map_get(&w->master->agents, id);
    return strcmp(a->info->attributes[0]->name, "rack") == 0;
}

static void test_a_host_name_gets_no_labels_of_another_node(void **state)
{
    (void)state;
    struct world w;
    world_begin(&w, NULL);
    const char *named = register_as(&w, "h")->agent_id, *other = register_as(&w, "a2")->agent_id;
    set_rack(&w, "h");
    assert_true(has_rack(&w, named));
    assert_false(has_rack(&w, other));
    world_fail_over(&w);
    assert_true(may_return_as(&w, "a3", "invented"));
    assert_false(has_rack(&w, "invented"));
    world_end(&w);
}

static void test_labels_from_before_the_lock_move_to_the_name(void **state)
{
    (void)state;
    struct world w;
    world_begin(&w, NULL);
    const char *id = register_as(&w, NULL)->agent_id;
    set_rack(&w, "h");
    for (int i = 0; i < 2; i++) {
        world_fail_over(&w);
        assert_true(may_return_as(&w, "a1", id));
        assert_true(has_rack(&w, id));
        assert_false(map_has(&w.master->labels, "h"));
    }
    world_end(&w);
}

static void test_only_its_own_machine_replaces_an_agent(void **state)
{
    (void)state;
    struct world w;
    world_begin(&w, NULL);
    struct end *first = register_as(&w, "a1");
    struct end *second = register_as(&w, "a1");
    assert_false(map_has(&w.master->agents, first->agent_id));
    register_as(&w, "a2");
    assert_true(map_has(&w.master->agents, second->agent_id));
    master_channel_revoke(w.master, &second->base, w.now);
    world_settle(&w);
    register_as(&w, "a2");
    assert_true(map_has(&w.master->unreachable, second->agent_id));
    world_end(&w);
}

static void note_id(void *ctx, const char *id)
{
    buf_printf(ctx, "%s ", id);
}

static void test_nobody_awaits_the_agent_of_a_removed_machine(void **state)
{
    (void)state;
    struct world w;
    AUTO_BUF struct buf ids = BUF_INIT;
    world_begin(&w, NULL);
    const char *removed = register_as(&w, "a1")->agent_id, *other = register_as(&w, "a2")->agent_id;
    world_fail_over(&w);
    master_machine_revoke(w.master, "a1", w.now, note_id, &ids);
    world_settle(&w);
    assert_string_equal(ids.data, arena_printf(w.arena, "%s ", removed));
    world_fail_over(&w);
    assert_true(map_has(&w.master->unreachable, removed));
    assert_true(map_has(&w.master->recovered, other));
    world_end(&w);
}

static void test_nobody_awaits_a_machines_former_agent(void **state)
{
    (void)state;
    struct world w;
    world_begin(&w, NULL);
    const char *former = register_as(&w, "a1")->agent_id, *other = register_as(&w, "a2")->agent_id;
    world_fail_over(&w);
    // A second agent of the machine, on another port, proves nothing.
    struct end *second = connect_as(&w, "a1");
    end_send(&w, second,
             "{\"type\":\"REGISTER\",\"register\":{\"agent\":{\"info\":{\"port\":5052,\"hostname\":"
             "\"h\",\"resources\":%s},\"version\":\"1.11.0\",\"pid\":\"slave(1)@10.0.0.1:5052\"}}}",
             amount(&w, "cpus:1;mem:64"));
    assert_non_null(end_next(second, TO_AGENT(REGISTERED)));
    world_settle(&w);
    assert_true(map_has(&w.master->recovered, former));
    register_as(&w, "a1");
    world_settle(&w);
    assert_false(map_has(&w.master->recovered, former));
    assert_false(map_has(&w.master->unreachable, former));
    assert_true(map_has(&w.master->recovered, other));
    world_fail_over(&w);
    assert_false(map_has(&w.master->recovered, former));
    assert_false(map_has(&w.master->unreachable, former));
    world_end(&w);
}

static void test_a_former_agent_with_another_host_name_is_unreachable(void **state)
{
    (void)state;
    struct world w;
    world_begin(&w, NULL);
    const char *former = register_as(&w, "a1")->agent_id, *other = register_as(&w, "a2")->agent_id;
    world_fail_over(&w);
    struct end *renamed = connect_as(&w, "a1");
    end_send(&w, renamed,
             "{\"type\":\"REGISTER\",\"register\":{\"agent\":{\"info\":{\"hostname\":\"new\","
             "\"resources\":%s},\"version\":\"1.11.0\",\"pid\":\"slave(1)@10.0.0.2:5051\"}}}",
             amount(&w, "cpus:1;mem:64"));
    assert_non_null(end_next(renamed, TO_AGENT(REGISTERED)));
    world_settle(&w);
    assert_true(map_has(&w.master->unreachable, former));
    assert_true(map_has(&w.master->recovered, other));
    assert_true(may_return_as(&w, "a1", former));
    assert_true(map_has(&w.master->agents, renamed->agent_id));
    world_end(&w);
}

static struct end *return_at(struct world *w, const char *id, int boot, const char *ip)
{
    struct end *e = connect_as(w, "a1");
    end_send(w, e,
             "{\"type\":\"REREGISTER\",\"reregister\":{\"agent\":{\"info\":{\"id\":{\"value\":"
             "\"%s\"},\"hostname\":\"%s\",\"resources\":%s},\"version\":\"1.11.0\",\"boot\":%d,"
             "\"pid\":\"slave(1)@%s:5051\"}}}",
             id, ip, amount(w, "cpus:1;mem:64"), boot, ip);
    return e;
}

static void test_a_node_moves_with_its_id_but_its_clone_does_not(void **state)
{
    (void)state;
    struct world w;
    world_begin(&w, NULL);
    struct end *first = register_as(&w, "a1");
    const char *id = first->agent_id;
    end_break(&w, first);
    struct end *node = return_at(&w, id, 1, "10.0.0.2");
    assert_non_null(end_next(node, TO_AGENT(REREGISTERED)));

    // The clone of a running machine has its boot id too.
    struct end *clone = return_at(&w, id, 1, "10.0.0.3");
    end_send(&w, node, "{\"type\":\"PONG\",\"challenge\":%d}", (int)w.master->contest_count);
    assert_non_null(end_next(clone, TO_AGENT(REFUSED)));

    // The link from a lost address stays open, and silent.
    struct end *moved = return_at(&w, id, 1, "10.0.0.4");
    world_pass(&w, 6);
    assert_true(node->closed && moved->closed);
    assert_non_null(end_next(return_at(&w, id, 1, "10.0.0.4"), TO_AGENT(REREGISTERED)));
    const struct agent *a = map_get(&w.master->agents, id);
    assert_string_equal(a->pid, "slave(1)@10.0.0.4:5051");
    assert_string_equal(a->info->hostname, "10.0.0.4");
    world_end(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_id_stays_with_its_machine),
        cmocka_unit_test(test_a_node_moves_with_its_id_but_its_clone_does_not),
        cmocka_unit_test(test_an_id_from_before_the_lock_gets_an_owner),
        cmocka_unit_test(test_a_host_name_gets_no_labels_of_another_node),
        cmocka_unit_test(test_labels_from_before_the_lock_move_to_the_name),
        cmocka_unit_test(test_only_its_own_machine_replaces_an_agent),
        cmocka_unit_test(test_nobody_awaits_the_agent_of_a_removed_machine),
        cmocka_unit_test(test_nobody_awaits_a_machines_former_agent),
        cmocka_unit_test(test_a_former_agent_with_another_host_name_is_unreachable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
