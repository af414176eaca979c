// SPDX-License-Identifier: Apache-2.0
//
// Members of a group in one process, with real links, and with disks in memory that can hang and
// fail. The election timeout is long, so that only closed links start an election.

#include <stdlib.h>

#include "members.h"
#include "replica/member/member.h"
#include "store/backend.h"

struct node {
    struct door door;
    struct member *member;
    struct store *store;

    // The disk. It keeps nothing.
    struct store *log;
    struct timer write;
    bool is_hanging;
    int disk_result;

    // What the daemon was told.
    char leader[32];
    bool leads;
    unsigned told_count, change_count, failure_count;
    struct error failure;
};

struct outcome {
    bool is_done;
    int result;
    char items[64];
    size_t size; // of a backup
};

static struct node nodes[4];
static size_t node_count;
static struct buf list;

// ---- the disk ----

static void on_write(struct timer *timer, struct instant now)
{
    (void)now;
    struct node *node = CONTAINER_OF(timer, struct node, write);
    struct error err = {.code = node->disk_result, .text = "the disk is broken"};
    if (node->is_hanging)
        env_timer_set(env, timer, 5 * NS_PER_MS);
    else
        store_backend_done(node->log, node->disk_result, &err);
}

static void begin_walk(void *place, struct store *store)
{
    (void)store;
    env_timer_set(env, &((struct node *)place)->write, 0);
}

static void begin_commit(void *place, struct store *store, const struct store_batch *batches,
                         size_t count)
{
    (void)batches, (void)count;
    begin_walk(place, store);
}

static void free_disk(void *place)
{
    env_timer_cancel(env, &((struct node *)place)->write);
}

// ---- the daemon ----

static void on_leader(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    struct node *node = ctx;
    text_format(node->leader, sizeof(node->leader), "%s", leader != NULL ? leader->id : "");
    node->leads = is_self;
    node->told_count++;
}

static void on_failed(void *ctx, const struct error *why)
{
    struct node *node = ctx;
    node->failure = *why;
    node->failure_count++;
}

static void on_change(void *ctx)
{
    ((struct node *)ctx)->change_count++;
}

static void on_done(void *ctx, int result, const struct error *err)
{
    (void)err;
    *(struct outcome *)ctx = (struct outcome){.is_done = true, .result = result};
}

static void on_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                      const struct error *err)
{
    struct outcome *outcome = ctx;
    on_done(ctx, result, err);
    for (size_t i = 0, at = 0; i < count; i++, at = strlen(outcome->items))
        text_format(outcome->items + at, sizeof(outcome->items) - at, "%s=%.*s ", items[i].key,
                    (int)items[i].size, (const char *)items[i].value);
}

static void on_copied(void *ctx, int result, void *data, size_t size, const struct error *err)
{
    on_done(ctx, result, err);
    ((struct outcome *)ctx)->size = size;
    assert_true(result < 0 || memmem(data, size, "keyvalue", 8) != NULL);
    mem_free(data);
}

static void start(struct node *node)
{
    static const struct store_backend disk = {
        .begin_commit = begin_commit, .begin_walk = begin_walk, .free = free_disk};
    static const struct election_callbacks callbacks = {on_leader, on_failed};
    static const struct store_item first = {"first", "1", 1};
    const struct replica_options options = {
        .members = list.data,
        .members_flag = "masters",
        .self = {.listen_ip = "127.0.0.1", .port = http_server_port(node->door.server)},
        .is_plain = true,
        .election_timeout_ns = 60 * NS_PER_S,
    };
    Mesos__V1__MasterInfo info = MESOS__V1__MASTER_INFO__INIT;
    info.id = node->door.name;
    node->write.run = on_write;
    node->log = store_new(&disk, node);
    assert_int_equal(member_open(env, &options, node->log, &node->member, &node->store, NULL), 0);
    node->door.links = member_links_of(node->member);
    member_watch(node->member, on_change, node);
    member_set_founding(node->member, &first, node == nodes, 0);
    member_start(node->member, &info, &callbacks, node);
}

static void end(struct node *node)
{
    node->door.links = NULL;
    node->leads = false;
    if (node->member != NULL)
        member_stop(node->member);
    node->store = store_free(node->store);
    node->member = member_free(node->member);
}

static void prepare(size_t count)
{
    assert_int_equal(env_new(&env, NULL), 0);
    stop_count = 0;
    for (node_count = 0; node_count < count; node_count++) {
        nodes[node_count] = (struct node){0};
        door_open(&nodes[node_count].door);
        buf_printf(&list, "%s,", nodes[node_count].door.name);
    }
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < node_count; i++) {
        end(&nodes[i]);
        http_server_free(nodes[i].door.server);
    }
    buf_free(&list);
    env = env_free(env);
    return 0;
}

static struct node *after(const struct node *node, size_t steps)
{
    return &nodes[((size_t)(node - nodes) + steps) % node_count];
}

// The leader, once all have the same log and know it.
static struct node *find_leader(void)
{
    struct node *leader = NULL;
    struct group_status own, other;
    for (size_t i = 0; i < node_count; i++)
        leader = nodes[i].leads ? &nodes[i] : leader;
    if (leader == NULL || member_must_wait(leader->member))
        return NULL;
    member_status(leader->member, &own);
    for (size_t i = 0; i < node_count; i++) {
        member_status(nodes[i].member, &other);
        if (strcmp(nodes[i].leader, leader->door.name) != 0 ||
            other.applied_index != own.applied_index || store_is_pending(nodes[i].log))
            return NULL;
    }
    return leader;
}

static struct node *found(size_t count)
{
    struct node *leader;
    prepare(count);
    for (size_t i = 0; i < count; i++)
        start(&nodes[i]);
    WAIT_FOR((leader = find_leader()) != NULL);
    return leader;
}

static void write_key(struct node *node, struct outcome *outcome)
{
    store_apply(node->store, &(struct store_item){"key", "value", 5}, 1, on_done, outcome);
    store_flush(node->store);
}

struct metric {
    const char *name;
    uint64_t value;
    bool is_counter;
};

static void note_metric(void *ctx, const char *name, bool is_counter, uint64_t value)
{
    struct metric *metric = ctx;
    if (strcmp(name, metric->name) == 0)
        *metric = (struct metric){name, value, is_counter};
}

static uint64_t metric_of(const struct node *node, const char *name)
{
    struct metric metric = {name, UINT64_MAX, false};
    member_walk_metrics(node->member, note_metric, &metric);
    assert_int_equal(metric.is_counter,
                     strstr("leader_changes lease_lapses messages_dropped", name) != NULL);
    return metric.value;
}

static bool has_obstacle(const struct node *node, const char *words)
{
    AUTO_BUF struct buf text = BUF_INIT;
    member_put_obstacle(node->member, &text);
    return strstr(text.data, words) != NULL;
}

// ---- the store ----

static void test_the_leader_has_a_store(void **state)
{
    (void)state;
    struct node *leader = found(3), *standby = after(leader, 1);
    struct outcome written = {0}, loaded = {0}, copied = {0}, refused = {0};
    store_apply(leader->store, (struct store_item[]){{"a", "1", 1}, {"b", "", 0}}, 2, NULL, NULL);
    store_apply(leader->store, &(struct store_item){"a", NULL, 0}, 1, NULL, NULL);
    write_key(leader, &written);
    store_load(leader->store, on_loaded, &loaded);
    store_flush(leader->store);
    WAIT_FOR(loaded.is_done);
    assert_true(written.is_done && written.result == 0);
    assert_string_equal(loaded.items, "b= first=1 key=value ");
    for (size_t i = 0; i < 2; i++) {
        struct node *node = i == 0 ? leader : standby;
        store_copy(node->store, on_copied, i == 0 ? &copied : &refused);
        store_flush(node->store);
    }
    WAIT_FOR(copied.is_done && refused.is_done);
    assert_true(copied.result == 0 && copied.size > 0);
    assert_int_equal(refused.result, -ESTALE);
    // A load that fails so must not look like an empty store.
    refused = (struct outcome){0};
    store_load(standby->store, on_loaded, &refused);
    store_flush(standby->store);
    run_ms(20);
    assert_false(refused.is_done);
}

static void test_what_members_tell(void **state)
{
    (void)state;
    struct node *leader = found(3);
    for (struct node *node = nodes; node < nodes + 3; node++) {
        struct group_status status;
        member_status(node->member, &status);
        assert_string_equal(member_own_name(node->member)->text, node->door.name);
        assert_string_equal(member_leader(node->member), leader->door.name);
        assert_int_equal(strlen(member_first_list(node->member)), list.size - 1);
        assert_int_equal(member_leads(node->member), node == leader);
        assert_false(member_has_led(node->member));
        assert_true(node == leader || !member_must_wait(node->member));
        assert_int_equal(member_exit_status(node->member, 7), 7);
        assert_true(node->change_count >= node->told_count && node->told_count > 0);
        assert_int_equal(metric_of(node, "has_leader"), 1);
        assert_int_equal(metric_of(node, "leader_changes"), 1);
        assert_int_equal(metric_of(node, "unwritten_bytes"), 0);
        assert_int_equal(metric_of(node, "term"), status.term);
        assert_int_equal(metric_of(node, "applied_index"), status.applied_index);
    }
    struct outcome added = {0};
    door_open(&nodes[node_count++].door);
    member_change(leader->member, nodes[3].door.name, NULL, on_done, &added);
    WAIT_FOR(added.is_done);
    assert_int_equal(metric_of(leader, "total"), 4);
    assert_int_equal(metric_of(leader, "voters"), 3);
    assert_int_equal(metric_of(leader, "reachable"), 3);
    assert_non_null(strstr(member_loss(leader->member), "quorum"));
}

// ---- disks ----

static void test_a_write_waits_for_the_disk(void **state)
{
    (void)state;
    struct node *node = found(1);
    struct outcome written = {0};
    node->is_hanging = true;
    write_key(node, &written);
    WAIT_FOR(metric_of(node, "unwritten_bytes") > 0);
    run_ms(50);
    assert_false(written.is_done);
    assert_non_null(strstr(member_loss(node->member), "quorum")); // it has not hung for long
    node->is_hanging = false;
    WAIT_FOR(written.is_done);
}

static void test_a_failed_write_ends_the_member(void **state)
{
    (void)state;
    struct node *node = found(1);
    struct outcome written = {0};
    node->disk_result = -EIO;
    write_key(node, &written);
    WAIT_FOR(node->failure_count > 0 || written.is_done);
    run_ms(50);
    assert_false(written.is_done);
    assert_int_equal(node->failure_count, 1);
    assert_string_equal(node->failure.text, "Failed to write the group's log: the disk is broken");
    member_leave(node->member, true);
    assert_int_equal(member_exit_status(node->member, 0), EXIT_FAILURE);
}

static void test_a_failed_member_helps_no_leader(void **state)
{
    (void)state;
    struct node *leader = found(2), *broken = after(leader, 1);
    struct outcome written = {0};
    broken->disk_result = -EIO;
    write_key(leader, &written);
    WAIT_FOR(broken->failure_count > 0 && member_must_wait(leader->member));
    assert_false(written.is_done);
}

static void test_a_log_that_cannot_be_read(void **state)
{
    (void)state;
    struct error err;
    prepare(1);
    nodes->is_hanging = true;
    nodes->disk_result = -EIO;
    start(nodes);
    run_ms(20);
    assert_true(has_obstacle(nodes, "reading its log"));
    assert_int_equal(member_recover(nodes->member, &err), -EBUSY);
    assert_int_equal(metric_of(nodes, "total") + metric_of(nodes, "has_leader"), 0);
    nodes->is_hanging = false;
    WAIT_FOR(nodes->failure_count > 0);
    assert_string_equal(nodes->failure.text, "Failed to read the group's log: the disk is broken");
    assert_int_equal(member_exit_status(nodes->member, 0), EXIT_FAILURE);
}

// ---- the lease ----

static void test_a_leader_waits_for_its_lease(void **state)
{
    (void)state;
    struct node *leader = found(2), *other = after(leader, 1);
    struct outcome written = {0};
    uint64_t lapses = metric_of(leader, "lease_lapses");
    uv_sleep(500); // the whole process stands still
    assert_true(member_must_wait(leader->member) && member_must_wait(leader->member));
    assert_false(member_must_wait(other->member));
    assert_in_range(metric_of(leader, "lease_lapses"), lapses + (lapses == 0), lapses + 1);
    unsigned changes = leader->change_count;
    WAIT_FOR(leader->change_count > changes);
    write_key(leader, &written);
    WAIT_FOR(written.is_done);
    assert_true(leader->leads && leader->told_count == 1);
}

static void test_a_lost_leader_is_followed(void **state)
{
    (void)state;
    struct node *leader = found(3), *second = after(leader, 1), *third = after(leader, 2);
    end(leader);
    WAIT_FOR((second->leads || third->leads) && strcmp(second->leader, third->leader) == 0);
    assert_int_equal(metric_of(second, "leader_changes"), 2);
    WAIT_FOR(has_obstacle(second, "it does not run as a member") &&
             metric_of(second, "messages_dropped") + metric_of(third, "messages_dropped") > 0);
}

// ---- leaving ----

static void test_a_standby_leaves_at_once(void **state)
{
    (void)state;
    struct node *standby = after(found(2), 1);
    member_leave(standby->member, true);
    WAIT_FOR(stop_count == 1);
    assert_int_equal(member_exit_status(standby->member, 7), REPLICA_RESTART);
    member_leave(standby->member, false); // a signal outweighs a request to step down
    member_leave(standby->member, true);
    assert_int_equal(member_exit_status(standby->member, 7), EXIT_SUCCESS);
    assert_false(member_must_wait(standby->member));
}

static void test_a_leader_hands_over_before_it_leaves(void **state)
{
    (void)state;
    struct node *leader = found(3);
    struct outcome written = {0};
    unsigned told = leader->told_count, changes = leader->change_count;
    write_key(leader, &written);
    member_leave(leader->member, false);
    assert_true(member_must_wait(leader->member));
    WAIT_FOR(member_has_led(leader->member) && leader->change_count > changes);
    WAIT_FOR(after(leader, 1)->leads || after(leader, 2)->leads); // its links are still open
    assert_int_equal(leader->told_count, told); // that would end the daemon with an error
    assert_false(written.is_done || member_leads(leader->member));
    assert_true(member_must_wait(leader->member));
    assert_int_equal(member_exit_status(leader->member, 7), EXIT_SUCCESS);
}

static void test_a_leader_without_an_heir_leaves_all_the_same(void **state)
{
    (void)state;
    struct node *leader = found(2);
    end(after(leader, 1));
    int64_t began = env_refresh_now(env).mono;
    member_leave(leader->member, true);
    WAIT_FOR(member_has_led(leader->member));
    assert_true(env_now(env).mono - began >= NS_PER_S); // it has tried
    assert_null(member_leader(leader->member));
    assert_int_equal(member_exit_status(leader->member, 7), REPLICA_RESTART);
}

static void test_a_removed_leader_ends_and_never_leads_again(void **state)
{
    (void)state;
    struct node *leader = found(2), *heir = after(leader, 1);
    struct outcome removed = {0};
    int64_t began = env_refresh_now(env).mono;
    member_change(leader->member, NULL, leader->door.name, on_done, &removed);
    WAIT_FOR(!leader->leads);
    // It waits a second for its heir, to which it can send its clients.
    assert_true(strcmp(leader->leader, heir->door.name) == 0 ||
                env_now(env).mono - began >= NS_PER_S);
    assert_true(member_has_led(leader->member) && removed.result == -ESTALE && stop_count == 0);
    assert_int_equal(member_exit_status(leader->member, 7), REPLICA_RESTART);
    WAIT_FOR(heir->leads);
    unsigned told = leader->told_count;
    member_leave(heir->member, true);
    WAIT_FOR(member_has_led(heir->member));
    assert_true(leader->told_count == told && member_must_wait(leader->member));
}

// Else its lease would lapse between two turns.
static void test_an_idle_leader_wakes_for_its_next_hello(void **state)
{
    (void)state;
    found(1);
    run_ms(200);
    assert_true(timers_next(env_timers(env)) <= env_refresh_now(env).mono + 100 * NS_PER_MS);
}

#define STORY(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_the_leader_has_a_store),
        STORY(test_what_members_tell),
        STORY(test_a_write_waits_for_the_disk),
        STORY(test_a_failed_write_ends_the_member),
        STORY(test_a_failed_member_helps_no_leader),
        STORY(test_a_log_that_cannot_be_read),
        STORY(test_a_leader_waits_for_its_lease),
        STORY(test_a_lost_leader_is_followed),
        STORY(test_a_standby_leaves_at_once),
        STORY(test_a_leader_hands_over_before_it_leaves),
        STORY(test_a_leader_without_an_heir_leaves_all_the_same),
        STORY(test_a_removed_leader_ends_and_never_leads_again),
        STORY(test_an_idle_leader_wakes_for_its_next_hello),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
