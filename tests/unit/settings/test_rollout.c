// SPDX-License-Identifier: Apache-2.0
//
// Which daemon gets a change when, and what a failure takes back.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "rollout/rollout.h"
#include "wire/wire.h"

enum { DAEMONS_MAX = 64 };

struct daemon {
    struct rollout_peer peer;
    enum settings_daemon kind;
    char node[8];
    Meseta__Settings__Report report;
    const Meseta__Settings__Values *sent; // NULL: it has no turn
};

static struct {
    struct arena *arena;
    struct rollout *rollout;
    struct instant now;
    struct daemon daemons[DAEMONS_MAX];
    size_t count;
} w;

static void store(void *ctx, const Meseta__Settings__Stored *stored)
{
    (void)ctx;
    rollout_set_stored(w.rollout, stored);
}

static int set_up(void **state)
{
    (void)state;
    memset(&w, 0, sizeof(w));
    w.arena = arena_new(0, 0);
    w.rollout = rollout_new(store, NULL);
    w.now.wall = 1800000000 * NS_PER_S;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    rollout_free(w.rollout);
    arena_free(w.arena);
    return 0;
}

static void on_sent(struct rollout_peer *peer, const Meseta__Settings__Values *values)
{
    CONTAINER_OF(peer, struct daemon, peer)->sent =
        WIRE_COPY(w.arena, Meseta__Settings__Values, values);
    rollout_forget(w.rollout, peer); // it restarts
}

static void report(struct daemon *d)
{
    d->sent = NULL;
    rollout_take_report(w.rollout, &d->peer, d->kind, &d->report, w.now);
    rollout_step(w.rollout, w.now);
}

static struct daemon *add(enum settings_daemon kind, bool leads)
{
    static const Meseta__Settings__Values none = MESETA__SETTINGS__VALUES__INIT;
    struct daemon *d = &w.daemons[w.count];
    *d = (struct daemon){.peer = {.node = d->node, .send = on_sent},
                         .kind = kind,
                         .report = MESETA__SETTINGS__REPORT__INIT};
    text_format(d->node, sizeof(d->node), "n%zu", w.count++);
    d->report.digest = settings_digest(&none);
    d->report.leads = leads;
    report(d);
    return d;
}

static void succeed(struct daemon *d)
{
    assert_non_null(d->sent);
    d->report.digest = settings_digest(d->sent);
    d->report.failure = d->report.obstacle = NULL;
    report(d);
}

static void refuse(struct daemon *d, const char *failure, const char *obstacle)
{
    assert_non_null(d->sent);
    d->report.revision = d->sent->revision;
    d->report.failure = (char *)failure;
    d->report.obstacle = (char *)obstacle;
    report(d);
}

static void set(enum settings_daemon kind, const char *name, const char *value, const char *node)
{
    Meseta__Settings__Stored *stored =
        WIRE_COPY(w.arena, Meseta__Settings__Stored, rollout_stored(w.rollout));
    Meseta__Settings__Setting one = MESETA__SETTINGS__SETTING__INIT;
    one.daemon = (char *)settings_daemon_names[kind];
    one.name = (char *)name;
    one.value = (char *)value;
    one.node = (char *)node;
    settings_change(w.arena, stored, &one);
    settings_revise(w.arena, stored, kind, w.now.wall / NS_PER_MS);
    store(NULL, stored);
    rollout_step(w.rollout, w.now);
}

static size_t count_turns(void)
{
    size_t count = 0;
    for (size_t i = 0; i < w.count; i++)
        count += w.daemons[i].sent != NULL;
    return count;
}

static const char *stored_value(const char *name, const char *node, bool with_trials)
{
    return settings_find_value(
        settings_values(w.arena, rollout_stored(w.rollout), SETTINGS_AGENT, node, with_trials),
        name);
}

static void test_masters_go_singly_and_the_leader_last(void **state)
{
    (void)state;
    struct daemon *agent = add(SETTINGS_AGENT, false), *leader = add(SETTINGS_MASTER, true);
    struct daemon *service = add(SETTINGS_MARATHON, true);
    struct daemon *first = add(SETTINGS_MASTER, false), *second = add(SETTINGS_MASTER, false);
    set(SETTINGS_MASTER, "a", "1", NULL);
    set(SETTINGS_AGENT, "b", "1", NULL);
    set(SETTINGS_MARATHON, "c", "1", NULL);
    struct daemon *const order[] = {first, second, leader, service, agent};
    for (size_t i = 0; i < ARRAY_COUNT(order); i++) {
        assert_int_equal(count_turns(), 1);
        assert_int_equal(order[i]->sent->n_values, 1);
        succeed(order[i]);
    }
    assert_int_equal(count_turns(), 0);
}

static void test_agents_go_in_batches_after_the_first(void **state)
{
    (void)state;
    for (size_t i = 0; i < 51; i++)
        add(SETTINGS_AGENT, false);
    set(SETTINGS_AGENT, "a", "1", NULL);
    rollout_step(w.rollout, w.now);
    assert_int_equal(count_turns(), 1);
    assert_null(stored_value("a", "new", false));
    succeed(&w.daemons[0]);
    assert_int_equal(count_turns(), 5);
    assert_string_equal(stored_value("a", "new", false), "1");
}

static void test_the_first_failure_takes_a_change_back(void **state)
{
    (void)state;
    struct daemon *first = add(SETTINGS_AGENT, false), *second = add(SETTINGS_AGENT, false);
    set(SETTINGS_AGENT, "a", "good", NULL);
    succeed(first);
    succeed(second);
    set(SETTINGS_AGENT, "a", "bad", NULL);
    refuse(first, "no way", NULL);
    assert_int_equal(count_turns(), 0);
    assert_string_equal(stored_value("a", NULL, true), "good");
    const Meseta__Settings__Revision *revision =
        settings_revision(rollout_stored(w.rollout), SETTINGS_AGENT);
    assert_string_equal(revision->rejection->node, first->node);
    assert_string_equal(revision->rejection->why, "no way");

    // The old failure does not count against a second try, and another daemon goes first.
    set(SETTINGS_AGENT, "a", "bad", NULL);
    succeed(second);
    refuse(first, "still no way", NULL);
    assert_int_equal(count_turns(), 0);
    assert_string_equal(stored_value("a", NULL, true), "bad");
}

static void test_a_first_daemon_that_stays_away_takes_it_back(void **state)
{
    (void)state;
    add(SETTINGS_AGENT, false);
    struct daemon *other = add(SETTINGS_AGENT, false);
    set(SETTINGS_AGENT, "a", "1", NULL);
    w.now.mono += ROLLOUT_TURN_NS;
    rollout_step(w.rollout, w.now);
    assert_null(other->sent);
    assert_int_equal(rollout_stored(w.rollout)->n_settings, 0);
}

static void test_a_daemon_that_overrides_a_trial_does_not_confirm_it(void **state)
{
    (void)state;
    struct daemon *local = add(SETTINGS_AGENT, false), *own = add(SETTINGS_AGENT, false);
    struct daemon *plain = add(SETTINGS_AGENT, false);
    set(SETTINGS_AGENT, "a", "own", own->node);
    assert_int_equal(count_turns(), 1);
    succeed(own);
    local->report.local = (char *[]){(char *)"a"};
    local->report.n_local = 1;
    set(SETTINGS_AGENT, "a", "bad", NULL);
    succeed(local);
    assert_null(own->sent);
    refuse(plain, "no way", NULL);
    assert_null(stored_value("a", NULL, true));
    assert_string_equal(stored_value("a", own->node, true), "own");
    assert_int_equal(local->sent->n_values, 0);
}

static void test_an_agent_with_an_obstacle_holds_nobody_up(void **state)
{
    (void)state;
    struct daemon *busy = add(SETTINGS_AGENT, false), *other = add(SETTINGS_AGENT, false);
    set(SETTINGS_AGENT, "a", "1", NULL);
    refuse(busy, NULL, "tasks");
    succeed(other);
    assert_int_equal(count_turns(), 0);
    busy->report.obstacle = NULL;
    report(busy);
    assert_non_null(busy->sent);
}

static void test_unsetting_is_a_trial_too(void **state)
{
    (void)state;
    struct daemon *agent = add(SETTINGS_AGENT, false);
    set(SETTINGS_AGENT, "a", "1", NULL);
    succeed(agent);
    set(SETTINGS_AGENT, "a", NULL, NULL);
    refuse(agent, "no way", NULL);
    assert_string_equal(stored_value("a", NULL, true), "1");
    set(SETTINGS_AGENT, "a", NULL, NULL);
    succeed(agent);
    assert_int_equal(rollout_stored(w.rollout)->n_settings, 0);
}

static void test_only_the_turn_decides_a_trial(void **state)
{
    (void)state;
    struct daemon *first = add(SETTINGS_AGENT, false), *other = add(SETTINGS_AGENT, false);
    set(SETTINGS_AGENT, "a", "1", NULL);
    other->sent = first->sent;
    refuse(other, "no way", NULL);
    assert_string_equal(stored_value("a", NULL, true), "1");
    other->sent = first->sent;
    succeed(other);
    assert_null(stored_value("a", NULL, false));
    succeed(first);
    assert_string_equal(stored_value("a", NULL, false), "1");
    assert_int_equal(count_turns(), 0);
}

static void test_a_trial_ends_although_the_leader_has_changed(void **state)
{
    (void)state;
    struct daemon *agent = add(SETTINGS_AGENT, false);
    set(SETTINGS_AGENT, "a", "1", NULL);
    struct rollout *former = w.rollout;
    w.rollout = rollout_new(store, NULL);
    rollout_set_stored(w.rollout, rollout_stored(former));
    rollout_free(former);
    succeed(agent);
    succeed(agent);
    assert_string_equal(stored_value("a", NULL, false), "1");
    assert_int_equal(count_turns(), 0);
}

static void test_a_masters_agent_gets_the_trial(void **state)
{
    (void)state;
    struct daemon *plain = add(SETTINGS_AGENT, false), *own = add(SETTINGS_AGENT, false);
    own->peer.is_on_master = true;
    set(SETTINGS_AGENT, "a", "1", NULL);
    assert_null(plain->sent);
    succeed(own);
    succeed(plain);
}

static void test_force_holds_for_one_node_and_one_change(void **state)
{
    (void)state;
    struct daemon *other = add(SETTINGS_AGENT, false), *forced = add(SETTINGS_AGENT, false);
    set(SETTINGS_AGENT, "a", "1", NULL);
    rollout_force_node(w.rollout, SETTINGS_AGENT, forced->node);
    assert_false(other->sent->is_forced);
    refuse(other, NULL, "tasks");
    assert_true(forced->sent->is_forced);
    succeed(forced);
    set(SETTINGS_AGENT, "a", "2", NULL);
    assert_false(other->sent->is_forced);
    refuse(other, NULL, "tasks");
    assert_false(forced->sent->is_forced);
}

static void lose_message(struct rollout_peer *peer, const Meseta__Settings__Values *values)
{
    (void)peer;
    (void)values;
}

static void test_a_dead_link_gets_no_second_turn(void **state)
{
    (void)state;
    struct daemon *dead = add(SETTINGS_AGENT, false);
    dead->peer.send = lose_message;
    set(SETTINGS_AGENT, "gc_delay", "1days", NULL);
    struct daemon *again = &w.daemons[w.count++];
    *again = (struct daemon){.peer = {.node = dead->node, .send = on_sent},
                             .kind = SETTINGS_AGENT,
                             .report = dead->report};
    report(again);
    assert_non_null(again->sent);
}

static void test_only_an_older_daemon_gets_the_retired_settings(void **state)
{
    (void)state;
    struct daemon *older = add(SETTINGS_AGENT, false), *newer = add(SETTINGS_AGENT, false);
    older->peer.is_older = true;
    set(SETTINGS_AGENT, "gc_delay", "1days", NULL);
    assert_string_equal(settings_find_value(older->sent, "isolate_gpus"), "true");
    succeed(older);
    assert_null(settings_find_value(newer->sent, "isolate_gpus"));
    succeed(newer);
    assert_int_equal(count_turns(), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_masters_go_singly_and_the_leader_last),
        TEST(test_agents_go_in_batches_after_the_first),
        TEST(test_the_first_failure_takes_a_change_back),
        TEST(test_a_first_daemon_that_stays_away_takes_it_back),
        TEST(test_a_daemon_that_overrides_a_trial_does_not_confirm_it),
        TEST(test_an_agent_with_an_obstacle_holds_nobody_up),
        TEST(test_unsetting_is_a_trial_too),
        TEST(test_only_the_turn_decides_a_trial),
        TEST(test_a_trial_ends_although_the_leader_has_changed),
        TEST(test_a_masters_agent_gets_the_trial),
        TEST(test_force_holds_for_one_node_and_one_change),
        TEST(test_a_dead_link_gets_no_second_turn),
        TEST(test_only_an_older_daemon_gets_the_retired_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
