// SPDX-License-Identifier: Apache-2.0
//
// Which agent learns of which endpoint of the overlay.

#include "world.h"

#include "model/overlay.h"

#define OVERLAY MESETA__LINK__TO_AGENT__TYPE__OVERLAY
#define DB "private:shop:db"

enum { ANN, ANN_TOO, BOB, PROXY, BACKEND, BACKEND_TOO, NODES };

// Node N runs the task tN.
static const struct {
    const char *owner, *group;
} tasks[NODES] = {{"ann", DB},
                  {"ann", DB},
                  {"bob", DB},
                  {"root", OVERLAY_PROXY},
                  {"ann", OVERLAY_BACKEND "80"},
                  {"bob", OVERLAY_BACKEND "80"}};

struct scene {
    struct world w;
    struct end e[NODES];
    int address_shift; // added to the address of a node that joins
};

// The node reports its task, with the permit that the node `holder` has got for the task `like`.
static void join_with(struct scene *c, int node, int holder, int like)
{
    const char *owner = tasks[like].owner, *group = tasks[like].group;
    const char *resources = amount(&c->w, "cpus:1;mem:32");
    c->e[node] = (struct end){.base.machine = arena_printf(c->w.arena, "h%d", node)};
    end_send(
        &c->w, &c->e[node],
        "{\"type\":\"REREGISTER\",\"reregister\":{\"agent\":{\"info\":{\"hostname\":\"h%d\","
        "\"id\":{\"value\":\"A%d\"},\"resources\":%s},\"version\":\"1.11.0\","
        "\"pid\":\"slave(1)@10.0.20.%d:5051\",\"boot\":1,\"has_overlay\":true},\"frameworks\":[{"
        "\"info\":{\"user\":\"root\",\"name\":\"f\",\"id\":{\"value\":\"F\"},"
        "\"checkpoint\":true},\"tasks\":[{\"name\":\"n\",\"task_id\":{\"value\":\"t%d\"},"
        "\"framework_id\":{\"value\":\"F\"},\"agent_id\":{\"value\":\"A%d\"},"
        "\"state\":\"TASK_RUNNING\",\"resources\":%s,\"user\":\"%s\",\"container\":{"
        "\"type\":\"MESOS\",\"network_infos\":[{\"name\":\"mesos-bridge\","
        "\"groups\":[\"%s\"]}]},\"labels\":{\"labels\":[{\"key\":\"meseta_network_permit\","
        "\"value\":\"signed h%d %zu:%s %zu:%s\"}]}}]}]}}",
        node, node, resources, node + c->address_shift, node, node, resources, tasks[node].owner,
        tasks[node].group, holder, strlen(owner), owner, strlen(group), group);
}

static void join(struct scene *c, int node)
{
    join_with(c, node, node, node);
}

// Announces one endpoint for `task`, with the owner and the group of the task `like`.
static void announce(struct scene *c, int node, int task, int like, int address, const char *more)
{
    for (int i = 0; i < NODES; i++)
        c->e[i].seen = c->e[i].count;
    end_send(&c->w, &c->e[node],
             "{\"type\":\"OVERLAY\",\"overlay\":{\"endpoints\":[{\"framework_id\":\"F\","
             "\"task_id\":\"t%d\",\"owner\":\"%s\",\"groups\":[\"%s\"],\"address\":%d,\"vni\":1,"
             "\"mac\":2199023255552,\"state\":\"READY\",\"created_ns\":0}]%s}}",
             task, tasks[like].owner, tasks[like].group, address, more);
}

static const Meseta__Overlay__Update *next_update(struct scene *c, int node)
{
    const Meseta__Link__ToAgent *message = end_next(&c->e[node], OVERLAY);
    assert_non_null(message);
    return message->overlay;
}

// Returns a bit for each node that has got an update.
static unsigned find_told(struct scene *c)
{
    unsigned told = 0;
    for (int i = 0; i < NODES; i++)
        told |= (unsigned)(end_next(&c->e[i], OVERLAY) != NULL) << i;
    return told;
}

static int begin(void **state)
{
    struct scene *c = *state = mem_zalloc(sizeof(*c));
    struct master_options options;
    master_options_init(&options);
    world_begin(&c->w, &options);
    for (int i = 0; i < NODES; i++) {
        join(c, i);
        announce(c, i, i, i, i, "");
    }
    return 0;
}

static int end(void **state)
{
    struct scene *c = *state;
    world_end(&c->w);
    mem_free(c);
    return 0;
}

static void test_only_peers_hear_of_a_change(void **state)
{
    struct scene *c = *state;
    announce(c, ANN, ANN, ANN, 10, "");
    assert_int_equal(next_update(c, ANN_TOO)->nodes[0]->address, 0x0a001400);
    assert_int_equal(find_told(c), 1 << ANN);
    announce(c, ANN, ANN, ANN, 10, "");
    assert_int_equal(find_told(c), 1 << ANN);
    announce(c, BACKEND, BACKEND, BACKEND, 11, "");
    assert_int_equal(find_told(c), 1 << BACKEND | 1 << PROXY);
}

static void test_a_node_speaks_only_for_its_tasks(void **state)
{
    struct scene *c = *state;
    static const int claims[][2] = {{ANN, ANN}, {BOB, ANN}, {BOB, BACKEND_TOO}, {99, ANN}};
    for (size_t i = 0; i < ARRAY_COUNT(claims); i++) {
        announce(c, BOB, claims[i][0], claims[i][1], 10, "");
        assert_int_equal(find_told(c), 0);
    }
    announce(c, BOB, BOB, BOB, ANN, ",\"is_first\":true,\"known_agents\":[\"A0\"]");
    const Meseta__Overlay__Update *reply = next_update(c, BOB);
    assert_int_equal(reply->n_taken, 1);
    assert_int_equal(reply->n_accepted, 0);
    assert_int_equal(reply->nodes[0]->n_endpoints, 0);
}

static void test_an_invented_task_gets_no_peers(void **state)
{
    struct scene *c = *state;
    static const int permits[][2] = {{ANN, ANN}, {ANN_TOO, BOB}, {ANN_TOO, BACKEND}};
    for (size_t i = 0; i < ARRAY_COUNT(permits); i++) {
        world_fail_over(&c->w);
        join(c, ANN);
        announce(c, ANN, ANN, ANN, ANN, "");
        join_with(c, ANN_TOO, permits[i][0], permits[i][1]);
        announce(c, ANN_TOO, ANN_TOO, ANN_TOO, ANN_TOO, "");
        const Meseta__Overlay__Update *reply = next_update(c, ANN_TOO);
        assert_true(reply->n_taken == 1 && reply->n_nodes == 0);
        assert_int_equal(find_told(c), 0);
    }
}

static void test_a_new_leader_waits_for_a_node(void **state)
{
    struct scene *c = *state;
    world_fail_over(&c->w);
    join(c, ANN);
    announce(c, ANN, ANN, ANN, ANN, ",\"is_first\":true,\"known_agents\":[\"A1\",\"gone\"]");
    const Meseta__Overlay__Update *reply = next_update(c, ANN);
    assert_int_equal(reply->n_nodes, 1);
    assert_string_equal(reply->nodes[0]->agent_id, "gone");
    world_pass(&c->w, 5);
    join(c, ANN_TOO);
    assert_int_equal(find_told(c), 0);
    end_send(&c->w, &c->e[ANN_TOO], "{\"type\":\"OVERLAY\",\"overlay\":{\"is_first\":true}}");
    const Meseta__Overlay__Node *node = next_update(c, ANN)->nodes[0];
    assert_true(node->has_address && node->n_endpoints == 0);
}

static void test_a_silent_node_stays_and_a_removed_node_goes(void **state)
{
    struct scene *c = *state;
    (void)find_told(c);
    c->e[ANN].mute = true;
    end_send(&c->w, &c->e[BACKEND], "{\"type\":\"UNREGISTER\"}");
    world_pass(&c->w, 200);
    const Meseta__Overlay__Node *node = next_update(c, ANN_TOO)->nodes[0];
    assert_true(node->is_silent && node->n_endpoints == 1);
    assert_int_equal(next_update(c, PROXY)->nodes[0]->n_endpoints, 0);
}

static void test_peers_follow_a_new_address(void **state)
{
    struct scene *c = *state;
    end_break(&c->w, &c->e[ANN]);
    c->address_shift = 0x50;
    join(c, ANN);
    announce(c, ANN, ANN, ANN, ANN, ",\"is_first\":true");
    const Meseta__Overlay__Node *node = next_update(c, ANN_TOO)->nodes[0];
    assert_true(node->address == 0x0a001450 && node->n_endpoints == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_invented_task_gets_no_peers, begin, end),
        cmocka_unit_test_setup_teardown(test_peers_follow_a_new_address, begin, end),
        cmocka_unit_test_setup_teardown(test_only_peers_hear_of_a_change, begin, end),
        cmocka_unit_test_setup_teardown(test_a_node_speaks_only_for_its_tasks, begin, end),
        cmocka_unit_test_setup_teardown(test_a_new_leader_waits_for_a_node, begin, end),
        cmocka_unit_test_setup_teardown(test_a_silent_node_stays_and_a_removed_node_goes, begin,
                                        end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
