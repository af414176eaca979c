// SPDX-License-Identifier: Apache-2.0
//
// Whose disk counts: members of another kind or group, disks that differ or are from the past, and
// the troubles that a status shows.

#include "stories.h"

static void calm_down(void)
{
    site->write_every_ns = 0;
    run_s(2);
}

static void restart(struct machine *machine)
{
    machine_kill(machine, true, 0);
    machine_start(machine);
}

static void wipe(struct machine *machine)
{
    machine_kill(machine, true, 1);
    machine_empty_disk(machine);
}

// NULL: there is none.
static void assert_conflict(const struct machine *machine, const char *words)
{
    AUTO_BUF struct buf text = BUF_INIT;
    assert_int_equal(group_put_conflict(machine->group, &text), words != NULL);
    if (words != NULL && strstr(text.data, words) == NULL)
        fail_msg("'%s' lacks '%s'", text.data, words);
}

// ---- kinds ----

static struct machine *found_masters(uint64_t seed)
{
    site_init(site, seed, 3, &result);
    for (size_t i = 0; i < 3; i++) {
        m[i].kind = GROUP_OF_MASTERS;
        machine_start(&m[i]);
    }
    site_settle(site);
    return site_leader(site);
}

static void a_service_never_joins_the_masters(void **state)
{
    (void)state;
    struct machine *leader = found_masters(1);
    m[3].kind = m[4].kind = GROUP_OF_SERVICES;
    assert_int_equal(change(leader, "m3", NULL), 0);
    machine_start(&m[3]);
    machine_start(&m[4]);
    run_s(5);
    assert_int_equal(m[3].group->group_id, 0);
    assert_int_equal(seen_by(leader, &m[3]).role, GROUP_AWAITED);
    assert_int_equal(seen_by(leader, &m[3]).trouble, GROUP_OTHER_KIND);
    assert_obstacle(&m[3], "m0: it is a master");
    assert_int_equal(change(leader, "m4", NULL), -EPERM);
    m[3].kind = GROUP_OF_MASTERS;
    restart(&m[3]);
    site_settle(site);
}

static void a_disk_keeps_its_kind(void **state)
{
    (void)state;
    found_masters(2);
    AUTO_FREE struct group_item *disk = NULL;
    struct group_options options = {.kind = GROUP_OF_SERVICES,
                                    .address = "m0",
                                    .members = (const char *[]){"m0"},
                                    .member_count = 1};
    options.disk_count = machine_list_disk(&m[0], &disk);
    options.disk = disk;
    assert_refused(&options, -EBADMSG, "a group of masters");
}

// ---- founding ----

static void two_first_states_found_nothing(void **state)
{
    (void)state;
    site_init(site, 3, 3, &result);
    site->founder = 2;
    m[0].has_other_state = true;
    for (size_t i = 0; i < 3; i++)
        machine_start(&m[i]);
    run_s(10);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(m[i].group->group_id, 0);
        assert_obstacle(&m[i], "different states: m0 m2.");
    }
    m[0].has_other_state = false;
    restart(&m[0]);
    site_settle(site); // also compares the state with that of m2
}

static void the_same_first_state_may_come_twice(void **state)
{
    (void)state;
    site_init(site, 4, 3, &result);
    site->has_liars = true; // the checks do not know that state
    for (size_t i = 0; i < 3; i++) {
        m[i].has_other_state = i > 0;
        machine_start(&m[i]);
    }
    run_s(3);
    assert_int_equal(status_of(&m[0]).key_count, 1);
}

// One member has left the group and gone on alone, or has got a backup.
static void old_disks_do_not_outvote_a_file(void **state)
{
    (void)state;
    found(31, 3);
    calm_down();
    for (size_t i = 0; i < 3; i++)
        machine_kill(&m[i], true, 0);
    machine_empty_disk(&m[0]);
    m[0].has_other_state = true;
    for (size_t i = 0; i < 3; i++)
        machine_start(&m[i]);
    run_s(15);
    assert_obstacle(&m[0], "two states compete: this member brings a file");
    machine_kill(&m[0], true, 0); // the operator may stop it first, whichever state shall count
    run_s(15);
    assert_null(site_leader(site));
    assert_obstacle(&m[1], "two states compete: m0 brings a file");
    m[0].has_other_state = false;
    machine_start(&m[0]);
    site_settle(site);
}

static struct machine *found_second_group(void)
{
    struct machine *first = found(5, 1);
    for (size_t i = 1; i < 3; i++) {
        assert_int_equal(change(first, m[i].address, NULL), 0);
        machine_start(&m[i]);
    }
    site_settle(site);
    site->has_liars = true; // nothing tells it of the others
    isolate(first, 5);
    wipe(first);
    run_s(4);
    assert_true(has_lease(first));
    run_s(3);
    return first;
}

static void a_second_group_may_go_on_by_itself(void **state)
{
    (void)state;
    struct machine *first = found_second_group(), *leader = has_lease(&m[1]) ? &m[1] : &m[2];
    assert_int_equal(change(leader, NULL, first->address), 0);
    run_s(3);
    recover(first);
    run_s(5);
    assert_true(has_lease(first) && has_lease(leader));
    assert_conflict(leader, NULL);
}

static void a_wiped_first_member_gives_its_second_group_up(void **state)
{
    (void)state;
    struct machine *first = found_second_group();
    for (int round = 0; round < 2; round++) {
        assert_false(has_lease(first));
        assert_obstacle(first, "it has founded a group of its own");
        isolate(first, 4);
        restart(first);
        run_s(3);
    }
    wipe(first);
    isolate(first, 0);
    run_s(5);
    assert_true(group_is_voter(first->group) && status_of(first).id == status_of(&m[1]).id);
}

// Only a seat with a vote shows that the address has belonged to the other group.
static void a_group_of_one_is_not_stopped_by_being_added(void **state)
{
    (void)state;
    struct machine *leader = found(6, 3), *alone = &m[3];
    site->has_liars = true;
    alone->listed = 0;
    machine_start(alone);
    run_s(2);
    assert_int_equal(change(leader, "m3", NULL), 0);
    run_s(5);
    assert_true(has_lease(alone) && has_lease(leader));
    assert_conflict(leader, "m3: it leads another group");
    assert_conflict(leader, "by mistake, remove it");
    assert_conflict(alone, "two leaders");
}

// ---- a member that has left ----

static void return_with_own_state(struct machine *machine)
{
    site->has_liars = true; // the checks do not know that state
    machine->left_id = site->group_id;
    machine->has_other_state = true;
    wipe(machine);
}

static void a_group_that_was_left_does_not_undo_the_time_since(void **state)
{
    (void)state;
    struct machine *leaver = found(19, 3);
    for (size_t steps = 1; steps <= 2; steps++)
        machine_kill(after(leaver, steps), true, NS_PER_S);
    return_with_own_state(leaver);
    run_s(20);
    for (size_t i = 0; i < 3; i++) {
        assert_false(has_lease(&m[i]));
        assert_obstacle(&m[i], &m[i] == leaver ? "it has left the group" : "two states compete");
        assert_int_equal(seen_by(&m[i], leaver).trouble, GROUP_LEFT);
    }
    for (size_t steps = 1; steps <= 2; steps++)
        wipe(after(leaver, steps));
    run_s(5);
    assert_true(status_of(leaver).has_founded);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(status_of(&m[i]).key_count, 1);
}

static void a_group_that_serves_is_not_stopped_by_one_who_has_left(void **state)
{
    (void)state;
    struct machine *leader = found(20, 3), *leaver = after(leader, 1), *third = after(leader, 2);
    return_with_own_state(leaver);
    run_s(5);
    assert_conflict(leader, "it has left the group");
    assert_int_equal(status_of(leaver).id, 0);
    restart(leader);
    run_s(5);
    assert_true(has_lease(leader) || has_lease(third));
    leaver->has_other_state = false;
    restart(leaver);
    run_s(5);
    assert_true(group_is_voter(leaver->group));
    assert_conflict(third, NULL);
}

// ---- recoveries ----

static void old_members_remember_a_recovery(void **state)
{
    (void)state;
    found(7, 3);
    site_play_old_members(site);
}

static void a_recovery_during_a_cut_ends_the_old_leader(void **state)
{
    (void)state;
    struct machine *former = found(8, 3), *cut_off = after(former, 1), *third = after(former, 2);
    site->has_liars = true; // the operator makes a second leader
    isolate(cut_off, 100);
    run_s(5);
    group_apply(former->group, NULL, 0, NULL, NULL);
    recover(cut_off);
    run_s(2);
    assert_true(has_lease(former) && has_lease(cut_off));
    site->cut_until[former - m][cut_off - m] = 0;
    run_s(1);
    assert_conflict(cut_off, "two leaders");
    site->cut_until[cut_off - m][former - m] = 0;
    run_s(2);
    assert_true(!has_lease(former) && has_lease(cut_off));
    assert_obstacle(third, "a recovery has replaced"); // it has heard that from the former leader
    assert_conflict(cut_off, "changes that the recovery has left out");

    // The operator goes back to the others' state.
    assert_no_recovery(former, -EBUSY, "The leader of another group");
    machine_kill(cut_off, true, 0);
    run_s(3);
    recover(former);
    isolate(cut_off, 0);
    machine_start(cut_off);
    run_s(3);
    assert_true(has_lease(former) && !has_lease(cut_off));
}

// ---- states that differ ----

static void a_state_that_differs_is_named_and_never_leads(void **state)
{
    (void)state;
    struct machine *leader = found(9, 3), *damaged = after(leader, 1), *third = after(leader, 2);
    calm_down();
    machine_kill(damaged, true, 0);
    assert_true(machine_flip_bit(damaged));
    machine_kill(third, true, 0);
    machine_kill(leader, true, 1);
    machine_start(damaged);
    run_s(20);
    assert_null(site_leader(site)); // one against one
    assert_obstacle(leader, "has another state");
    assert_int_equal(leader->group->aside, GROUP_SOUND);
    machine_start(third);
    run_s(5);
    assert_int_equal(seen_by(site_leader(site), damaged).trouble, GROUP_DIFFERS);
    restart(damaged);
    assert_obstacle(damaged, "its state differs");
    wipe(damaged);
    site_settle(site);
}

static void a_leader_whose_memory_changes_gives_up(void **state)
{
    (void)state;
    struct machine *leader = found(10, 3);
    leader->is_damaged = leader->may_stand_aside = true;
    group_state_set(leader->group->state, &(struct group_item){"stray", "", 0});
    run_s(4);
    assert_obstacle(leader, "its state differs");
    assert_true(site_leader(site) != NULL && site_leader(site) != leader);
}

static void the_operator_may_prefer_the_state_that_differs(void **state)
{
    (void)state;
    struct machine *odd = after(found(22, 3), 1);
    calm_down();
    site->has_liars = true; // the checks do not know that state
    machine_kill(odd, true, 0);
    assert_true(machine_flip_bit(odd));
    machine_start(odd);
    run_s(3);
    uint64_t hash = group_state_hash(odd->group->state);
    assert_obstacle(odd, "its state differs");
    for (size_t steps = 1; steps <= 2; steps++)
        machine_kill(after(odd, steps), true, 0);
    run_s(3);
    recover(odd);
    for (size_t steps = 1; steps <= 2; steps++)
        wipe(after(odd, steps));
    run_s(5);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(group_state_hash(m[i].group->state), hash);
}

// Other releases compare this number.
static void the_hash_of_a_state_stays(void **state)
{
    (void)state;
    site_init(site, 1, 1, &result);
    group_state_set(m->disk, &(struct group_item){"gone", "1", 1});
    group_state_set(m->disk, &(struct group_item){"key", "a value", 7});
    group_state_set(m->disk, &(struct group_item){"gone", NULL, 0});
    assert_int_equal(group_state_hash(m->disk), 0x29499aa54220eeb3);
}

// ---- disks from the past ----

static void old_disks_wait_for_the_newest(void **state)
{
    (void)state;
    found(11, 3);
    struct machine *newest = site_turn_back(site, 3 * NS_PER_S);
    assert_obstacle(after(newest, 1), "wait some seconds for");
    machine_start(newest);
    site_settle(site); // the leader must load all that was acknowledged
}

static void the_newest_disk_is_kept_when_it_comes_too_late(void **state)
{
    (void)state;
    found(12, 3);
    struct machine *newest = site_turn_back(site, 20 * NS_PER_S);
    machine_start(newest);
    uint64_t hash = group_state_hash(newest->group->state);
    run_s(3);
    assert_obstacle(newest, "confirmed changes that the others lack");
    assert_conflict(site_leader(site), newest->address);
    assert_no_recovery(newest, -EBUSY, "can elect a leader");
    site->has_liars = true; // the operator chooses its history
    for (size_t steps = 1; steps <= 2; steps++)
        machine_kill(after(newest, steps), true, 0);
    run_s(3);
    recover(newest);
    for (size_t steps = 1; steps <= 2; steps++)
        wipe(after(newest, steps));
    run_s(5);
    assert_int_equal(group_state_hash(after(newest, 1)->group->state), hash);
    assert_conflict(newest, NULL);
}

static void a_restart_beside_a_running_member_waits_for_nobody(void **state)
{
    (void)state;
    struct machine *leader = found(13, 3);
    machine_kill(after(leader, 1), true, 0);
    run_s(3);
    restart(leader);
    run_s(3);
    assert_non_null(site_leader(site));
}

// The former process may have written entries that it has not synced.
static void a_restarted_member_says_nothing_before_a_write(void **state)
{
    (void)state;
    struct machine *leader = found(14, 3), *restarted = after(leader, 1);
    calm_down();
    machine_kill(restarted, true, 0);
    run_s(3);
    hang_disk(restarted);
    machine_start(restarted);
    run_s(1);
    assert_false(seen_by(leader, restarted).is_reachable);
}

// ---- troubles ----

static void a_full_disk_counts_for_nothing(void **state)
{
    (void)state;
    struct machine *leader = found(15, 3), *full = after(leader, 1);
    uint64_t index = group_log_last(full->group);
    hang_disk(full);
    run_s(5);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(seen_by(&m[i], full).trouble, GROUP_STUCK);
        assert_in_range(seen_by(&m[i], full).index, 1, index);
        assert_int_equal(seen_by(&m[i], after(leader, 2)).trouble, GROUP_SOUND);
    }
    // The others may have ended for the same reason, and a recovery would not help then.
    machine_kill(after(leader, 2), true, 0);
    machine_kill(leader, true, 0);
    run_s(10);
    assert_obstacle(full, "Make room on each");
}

static void a_member_that_catches_up_does_not_count_yet(void **state)
{
    (void)state;
    static char large[2 << 20];
    struct machine *leader = found(16, 3), *behind = after(leader, 1);
    calm_down();
    site->has_other_keys = true;
    machine_kill(behind, true, 0);
    group_apply(leader->group, &(struct group_item){"large", large, sizeof(large)}, 1, NULL, NULL);
    run_s(3);
    behind->bytes_per_s = 2 << 20;
    machine_start(behind);
    run_ms(500);
    assert_int_equal(seen_by(leader, behind).trouble, GROUP_BEHIND);
    run_s(10);
    assert_int_equal(seen_by(leader, behind).trouble, GROUP_SOUND);
}

static void slow_round_trips_are_named(void **state)
{
    (void)state;
    struct machine *leader = found(17, 3);
    site->latency_ns = 500 * NS_PER_MS;
    run_s(4);
    assert_int_equal(seen_by(leader, after(leader, 1)).trouble, GROUP_SLOW);
    assert_true(seen_by(leader, after(leader, 1)).round_trip_ns >= 500 * NS_PER_MS);
    assert_obstacle(leader, "a round trip to");
    site->latency_ns = NS_PER_MS;
    run_s(2);
    assert_int_equal(seen_by(leader, after(leader, 1)).trouble, GROUP_SOUND);
}

// A follower asks seldom, so its last measurement may be old.
static void one_slow_answer_is_no_trouble(void **state)
{
    (void)state;
    site_init(site, 21, 3, &result);
    site->tuning.election_timeout_ns = 30 * NS_PER_S;
    for (size_t i = 0; i < 3; i++)
        machine_start(&m[i]);
    site_settle(site);
    struct machine *leader = site_leader(site), *follower = after(leader, 1);
    site->latency_ns = 800 * NS_PER_MS;
    follower->group->hello_at = follower->group->clock;
    machine_turn(follower);
    site->latency_ns = NS_PER_MS;
    run_s(4);
    assert_true(seen_by(follower, leader).round_trip_ns >= 400 * NS_PER_MS);
    assert_int_equal(seen_by(follower, leader).trouble, GROUP_SOUND);
}

// A leader that was suspended measures one very long round trip.
static void a_long_round_trip_does_not_end_the_repeats(void **state)
{
    (void)state;
    static char large[4096];
    struct machine *leader = found(23, 3);
    struct outcome outcome = {0};
    calm_down();
    site->has_other_keys = true;
    leader->group->hello_at = leader->group->clock;
    machine_turn(leader);
    for (size_t i = 0; i < 3; i++) // what it sends next is lost
        site->cut_until[leader - m][i] = site->now + NS_PER_S / 2;
    leader->clock_offset_ns += 1000 * NS_PER_S;
    run_ms(2);
    assert_true(seen_by(leader, after(leader, 1)).round_trip_ns >= 900 * NS_PER_S);
    group_apply(leader->group, &(struct group_item){"large", large, sizeof(large)}, 1, on_done,
                &outcome);
    assert_int_equal(wait_for(leader, &outcome), 0);
}

// The transfer takes ten seconds, in which the leader writes far more entries than its log keeps.
static void a_member_joins_over_a_slow_line_under_writes(void **state)
{
    (void)state;
    static char large[1 << 20];
    site_init(site, 18, 3, &result);
    site->tuning = (struct group_tuning){.compact_entries = 32, .part_size = 16 << 10};
    for (size_t i = 0; i < 3; i++)
        machine_start(&m[i]);
    site_settle(site);
    struct machine *leader = site_leader(site);
    site->has_other_keys = true;
    site->write_every_ns = 20 * NS_PER_MS;
    group_apply(leader->group, &(struct group_item){"large", large, sizeof(large)}, 1, NULL, NULL);
    run_s(5);
    assert_int_equal(change(leader, "m3", NULL), 0);
    m[3].bytes_per_s = 400 << 10;
    machine_start(&m[3]);
    run_s(40);
    assert_true(group_is_voter(m[3].group));
    assert_in_range(leader->group->entry_count, 1, 64);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_service_never_joins_the_masters),
        STORY(a_disk_keeps_its_kind),
        STORY(two_first_states_found_nothing),
        STORY(the_same_first_state_may_come_twice),
        STORY(old_disks_do_not_outvote_a_file),
        STORY(a_wiped_first_member_gives_its_second_group_up),
        STORY(a_second_group_may_go_on_by_itself),
        STORY(a_group_of_one_is_not_stopped_by_being_added),
        STORY(a_group_that_was_left_does_not_undo_the_time_since),
        STORY(a_group_that_serves_is_not_stopped_by_one_who_has_left),
        STORY(old_members_remember_a_recovery),
        STORY(a_recovery_during_a_cut_ends_the_old_leader),
        STORY(a_state_that_differs_is_named_and_never_leads),
        STORY(a_leader_whose_memory_changes_gives_up),
        STORY(the_operator_may_prefer_the_state_that_differs),
        STORY(the_hash_of_a_state_stays),
        STORY(old_disks_wait_for_the_newest),
        STORY(the_newest_disk_is_kept_when_it_comes_too_late),
        STORY(a_restart_beside_a_running_member_waits_for_nobody),
        STORY(a_restarted_member_says_nothing_before_a_write),
        STORY(a_full_disk_counts_for_nothing),
        STORY(a_member_that_catches_up_does_not_count_yet),
        STORY(slow_round_trips_are_named),
        STORY(one_slow_answer_is_no_trouble),
        STORY(a_long_round_trip_does_not_end_the_repeats),
        STORY(a_member_joins_over_a_slow_line_under_writes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
