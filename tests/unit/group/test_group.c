// SPDX-License-Identifier: Apache-2.0
//
// Single stories of a group, in the simulator's world, whose checks run all the while. Times are
// simulated.

#include "stories.h"

static void founding_needs_all_members_and_one_list(void **state)
{
    (void)state;
    site_init(site, 1, 3, &result);
    site->founder = 2;
    machine_start(&m[0]);
    machine_start(&m[1]);
    run_s(10);
    assert_int_equal(m[0].group->group_id, 0);
    assert_obstacle(&m[0], "m2 does not answer");
    m[2].listed = 0xf;
    machine_start(&m[2]);
    run_s(10);
    assert_null(site_leader(site));
    assert_obstacle(&m[0], "m2 has another list");
    m[2].listed = 0x7;
    machine_kill(&m[2], true, 1);
    site_settle(site); // also compares the state with the founder's
    assert_string_equal(roles_of(&m[1]), "m0Vm1Vm2V");
}

// All whom the founder lists answer it, but they expect a fourth member.
static void a_founder_with_a_shorter_list_founds_nothing(void **state)
{
    (void)state;
    site_init(site, 1, 3, &result);
    site->founder = 2;
    m[0].listed = m[1].listed = 0xf;
    for (size_t i = 0; i < 3; i++)
        machine_start(&m[i]);
    run_s(10);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(m[i].group->group_id, 0);
    assert_obstacle(&m[2], "m0 has another list");
}

static void a_killed_leader_is_followed_within_a_second(void **state)
{
    (void)state;
    found(2, 3);
    int quick = 0;
    for (int round = 0; round < 40; round++) {
        struct machine *leader = site_leader(site);
        site_run(site, site_below(site, NS_PER_S));
        machine_kill(leader, true, 2 * NS_PER_S);
        quick += ms_until_next_leader(leader) < 800;
        site_settle(site);
    }
    assert_in_range(quick, 36, 40);
}

static void a_short_pause_costs_the_lease_but_not_the_reign(void **state)
{
    (void)state;
    struct machine *leader = found(3, 3);
    uint64_t term = leader->group->term;
    leader->paused_until = site->now + 1500 * NS_PER_MS;
    run_s(1);
    assert_null(site_leader(site));
    run_s(1);
    assert_ptr_equal(site_leader(site), leader);
    // Neither does a pause of all members, a wrong hint, or a follower that was cut off.
    for (size_t i = 0; i < 3; i++)
        m[i].paused_until = site->now + 60 * NS_PER_S;
    run_s(61);
    group_peer_lost(after(leader, 1)->group, leader->address, machine_now(after(leader, 1)));
    site->cut_until[leader - m][after(leader, 2) - m] = site->now + 10 * NS_PER_S;
    run_s(12);
    assert_ptr_equal(site_leader(site), leader);
    assert_int_equal(leader->group->term, term);
}

static void a_hand_over_waits_for_no_timeout(void **state)
{
    (void)state;
    struct machine *leader = found(4, 3);
    struct outcome handed = {0}, written = {0};
    group_hand_over(leader->group, on_done, &handed);
    assert_false(group_has_lease(leader->group, machine_now(leader)));
    group_apply(leader->group, NULL, 0, on_done, &written);
    assert_int_equal(wait_for(leader, &written), -ESTALE);
    assert_in_range(ms_until_next_leader(leader), 1, 100);
    site_run(site, 10 * NS_PER_MS);
    assert_true(handed.is_done);
}

static void an_upgraded_majority_keeps_the_lead(void **state)
{
    (void)state;
    site_init(site, 4, 3, &result);
    m[0].protocol = m[1].protocol = 1;
    for (size_t i = 0; i < 3; i++)
        machine_start(&m[i]);
    site_settle(site);
    for (int round = 0; round < 20; round++) {
        run_s(1);
        struct machine *leader = site_leader(site);
        group_hand_over(leader->group, NULL, NULL);
        machine_turn(leader);
        assert_in_range(ms_until_next_leader(leader), 1, 100);
        assert_int_equal(site_leader(site)->protocol, 1);
    }
}

static void a_leader_whose_disk_hangs_hands_over(void **state)
{
    (void)state;
    struct machine *leader = found(5, 3);
    leader->slow_until = site->now + NS_PER_S;
    leader->slow_ns = 100000 * NS_PER_S;
    run_s(13);
    assert_non_null(site_leader(site));
    assert_ptr_not_equal(site_leader(site), leader);
}

// Only the leader and the emptied member had the last batches.
static void an_empty_disk_helps_to_elect_nobody(void **state)
{
    (void)state;
    struct machine *leader = found(6, 3), *behind = after(leader, 1), *emptied = after(leader, 2);
    machine_kill(behind, true, 0);
    run_s(2);
    machine_kill(leader, true, 0);
    machine_kill(emptied, true, 1);
    machine_empty_disk(emptied);
    machine_start(behind);
    run_s(20);
    assert_null(site_leader(site));
    assert_obstacle(behind, "has lost its disk");
    assert_obstacle(emptied, "admits it as soon as it has a leader");
    machine_start(leader);
    site_settle(site);
}

// The emptied member has long had a new seat, of which the absent one knows nothing.
static void a_newer_disk_is_not_called_lost(void **state)
{
    (void)state;
    struct machine *leader = found(6, 5);
    size_t at = (size_t)(leader - m);
    struct machine *absent = &m[(at + 1) % 5], *emptied = &m[(at + 2) % 5];
    machine_kill(absent, true, 0);
    machine_kill(emptied, true, 0);
    machine_empty_disk(emptied);
    machine_start(emptied);
    run_s(20);
    machine_kill(leader, true, 0);
    machine_kill(&m[(at + 3) % 5], true, 0);
    machine_kill(&m[(at + 4) % 5], true, 0);
    machine_start(absent);
    run_s(20);
    assert_obstacle(absent, "has newer changes: keep its files");
}

static void empty_disks_found_no_second_group_beside_a_grown_one(void **state)
{
    (void)state;
    struct machine *first = found(7, 1);
    assert_int_equal(change(first, "m1", NULL), 0);
    assert_int_equal(change(first, "m2", NULL), 0);
    machine_start(&m[1]);
    machine_start(&m[2]);
    site_settle(site);
    machine_kill(first, true, 1); // its command line still names only itself
    machine_empty_disk(first);
    site_settle(site);
    assert_int_equal(first->group->group_id, m[1].group->group_id);
}

static void members_come_and_go(void **state)
{
    (void)state;
    struct machine *leader = found(8, 3), *second = after(leader, 1), *third = after(leader, 2);
    assert_int_equal(change(second, "m3", NULL), -ESTALE);
    assert_int_equal(change(leader, second->address, NULL), -EEXIST);
    assert_int_equal(change(leader, NULL, "m5"), -ENOENT);
    assert_int_equal(change(leader, "m 5", NULL), -EINVAL);
    assert_int_equal(change(leader, NULL, NULL), -EINVAL);
    assert_int_equal(change(leader, "m3", NULL), 0);
    assert_string_equal(roles_of(leader), "m0Vm1Vm2Vm3A");
    machine_kill(third, true, 0);
    run_s(3);
    assert_int_equal(change(leader, NULL, second->address), -EPERM);
    assert_int_equal(change(leader, "m4", third->address), 0);
    // Writes that never pause keep no learner from its vote, though its disk is slower.
    site->write_every_ns = NS_PER_MS;
    m[3].slow_until = INT64_MAX;
    m[3].slow_ns = 40 * NS_PER_MS;
    machine_start(&m[3]);
    machine_start(&m[4]);
    run_s(5);
    assert_int_equal(group_count_voters(leader->group, NULL, NULL), 4);
    site->write_every_ns = NS_PER_S;
    assert_int_equal(change(leader, NULL, leader->address), -ESTALE);
    ms_until_next_leader(leader);
    assert_int_equal(change(site_leader(site), NULL, leader->address), 0);
    run_s(3);
    struct group_status status;
    group_status(leader->group, &status);
    assert_true(status.is_removed);
    site_settle(site);
}

static void a_group_has_limits(void **state)
{
    (void)state;
    struct machine *leader = found(9, 1);
    assert_int_equal(change(leader, NULL, "m0"), -EPERM);
    for (char name[] = "x1"; name[1] < '0' + GROUP_MEMBERS_MAX; name[1]++)
        assert_int_equal(change(leader, name, NULL), 0);
    assert_int_equal(change(leader, "y", NULL), -E2BIG);
    struct outcome first = {0}, second = {0};
    group_change(leader->group, NULL, "x1", on_done, &first);
    group_change(leader->group, NULL, "x2", on_done, &second);
    assert_int_equal(wait_for(leader, &first), 0);
    assert_int_equal(second.result, -EBUSY);
    first = (struct outcome){0};
    group_apply(leader->group, &(struct group_item){"k", "", GROUP_BATCH_MAX}, 1, on_done, &first);
    assert_int_equal(wait_for(leader, &first), -E2BIG);
}

static void the_last_member_recovers(void **state)
{
    (void)state;
    struct machine *last = found(10, 3), *second = after(last, 1), *third = after(last, 2);
    struct error err;
    assert_int_equal(group_recover(second->group, machine_now(second), &err), -EBUSY);
    machine_kill(second, true, 0);
    machine_kill(third, true, 0);
    run_s(10);
    assert_obstacle(last, "1 of 3 voters answer, and a leader needs 2");
    recover(last);
    run_s(1);
    assert_ptr_equal(site_leader(site), last);
    // The others were not lost after all. They elect no second leader.
    machine_start(second);
    machine_start(third);
    run_s(20);
    assert_obstacle(second,
                    "start this member afresh (stop the member, and run `mesos group reset`");
    machine_kill(third, true, 0);
    run_s(10);
    assert_int_equal(group_recover(second->group, machine_now(second), &err), -EBUSY);
    assert_non_null(strstr(err.text, "The leader of another group"));
    machine_start(third);
    for (size_t i = 1; i < 3; i++) {
        machine_kill(after(last, i), true, 1);
        machine_empty_disk(after(last, i));
    }
    site_settle(site);
    assert_int_equal(group_count_voters(last->group, NULL, NULL), 3);
}

static void recovery_takes_the_newest_survivor(void **state)
{
    (void)state;
    struct machine *leader = found(11, 5), *behind = &m[leader == m];
    machine_kill(behind, true, 0);
    run_s(2);
    for (size_t i = 0; i < 5; i++)
        machine_kill(&m[i], true, 0);
    machine_start(leader);
    machine_start(behind);
    run_s(5);
    struct error err;
    assert_int_equal(group_recover(behind->group, machine_now(behind), &err), -EBUSY);
    assert_non_null(strstr(err.text, "has newer changes"));
    assert_int_equal(group_recover(leader->group, machine_now(leader), &err), 0);
}

// 10,000 records and one value of 8 MiB, in one batch and then to an empty member.
static void a_large_state_travels_in_small_messages(void **state)
{
    (void)state;
    enum { COUNT = 10000, SIZE = 500, LARGE = 8 << 20 };
    struct machine *leader = found(12, 3), *emptied = after(leader, 1);
    site->write_every_ns = 0;
    site->has_other_keys = true;
    struct outcome before = {0}, written = {0}, loaded = {0}, unpacked = {0};
    AUTO_FREE char *value = mem_zalloc(LARGE);
    AUTO_FREE char (*keys)[16] = mem_calloc(COUNT, sizeof(*keys));
    AUTO_FREE struct group_item *items = mem_calloc(COUNT, sizeof(*items));
    for (size_t i = 0; i < COUNT; i++) {
        snprintf(keys[i], sizeof(keys[i]), "agents/%zu", i);
        items[i] = (struct group_item){keys[i], value, i == 77 ? LARGE : SIZE};
    }
    group_load(leader->group, on_loaded, &before);
    group_apply(leader->group, items, COUNT, on_done, &written);
    group_load(leader->group, on_loaded, &loaded);
    assert_int_equal(wait_for(leader, &loaded), 0);
    assert_true(written.is_done);
    assert_int_equal(loaded.count, before.count + COUNT);
    assert_int_equal(loaded.bytes, before.bytes + (size_t)(COUNT - 1) * SIZE + LARGE);
    machine_kill(emptied, true, 1);
    machine_empty_disk(emptied);
    run_s(3);
    assert_int_equal(emptied->group->state->byte_count, leader->group->state->byte_count);
    assert_true(group_is_voter(emptied->group));
    AUTO_FREE struct group_item *disk = NULL;
    size_t count = machine_list_disk(emptied, &disk);
    assert_int_equal(group_unpack(disk, count, on_loaded, &unpacked, NULL), 0);
    assert_int_equal(unpacked.bytes, loaded.bytes);
    assert_in_range(site->largest_message, 256 << 10, 260 << 10);
    assert_in_range(leader->group->log_bytes, 0, 8 << 20);
}

static void bad_options_and_disks_are_named(void **state)
{
    (void)state;
    found(13, 3);
    const char *members[] = {"m0", "m1", "m1"};
    struct group_options options = {.address = "m2", .members = members, .member_count = 2};
    assert_refused(&options, -EINVAL, "lacks this one");
    options.member_count = 3;
    assert_refused(&options, -EINVAL, "m1 is listed twice");
    options.member_count = 2;
    options.address = "m1";
    AUTO_FREE struct group_item *disk = NULL;
    options.disk_count = machine_list_disk(&m[0], &disk);
    options.disk = disk;
    assert_refused(&options, -EBADMSG, "belongs to the member m0");
    options.address = "m0";
    disk[1] = disk[0]; // the log has a gap
    assert_refused(&options, -EBADMSG, "damaged at the key 'log/");
    disk[0] = (struct group_item){"meta", "\2\0\0\0\0\0\0", 8};
    assert_refused(&options, -EBADMSG, "newer release");
    disk[0].key = "agents/S1";
    options.disk_count = 1;
    assert_refused(&options, -EBADMSG, "not that of a group");
    assert_int_equal(group_unpack(NULL, 0, on_loaded, NULL, NULL), -ENOENT);
    assert_int_equal(group_receive(m[0].group, "\1\1\0", 3, machine_now(&m[0]), NULL), -EBADMSG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(founding_needs_all_members_and_one_list),
        STORY(a_founder_with_a_shorter_list_founds_nothing),
        STORY(a_killed_leader_is_followed_within_a_second),
        STORY(a_short_pause_costs_the_lease_but_not_the_reign),
        STORY(a_hand_over_waits_for_no_timeout),
        STORY(an_upgraded_majority_keeps_the_lead),
        STORY(a_leader_whose_disk_hangs_hands_over),
        STORY(an_empty_disk_helps_to_elect_nobody),
        STORY(a_newer_disk_is_not_called_lost),
        STORY(empty_disks_found_no_second_group_beside_a_grown_one),
        STORY(members_come_and_go),
        STORY(a_group_has_limits),
        STORY(the_last_member_recovers),
        STORY(recovery_takes_the_newest_survivor),
        STORY(a_large_state_travels_in_small_messages),
        STORY(bad_options_and_disks_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
