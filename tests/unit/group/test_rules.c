// SPDX-License-Identifier: Apache-2.0
//
// The single rules of a group: the lease, promises, elections, changes of the members, recovery,
// and what an operator is shown. Some stories speak for a member, to put a message in its place.

#include "stories.h"

// ---- the lease ----

static void the_lease_ends_before_the_promises(void **state)
{
    (void)state;
    struct machine *leader = found(1, 3);
    const struct group *g = leader->group;
    int64_t asked_at = g->peers[0]->promised_at > g->peers[1]->promised_at
                           ? g->peers[0]->promised_at
                           : g->peers[1]->promised_at;
    assert_true(group_has_lease(g, asked_at + 449 * NS_PER_MS));
    assert_false(group_has_lease(g, asked_at + 450 * NS_PER_MS));
    assert_false(group_has_lease(g, g->now - 1));
    assert_false(has_lease(after(leader, 1)));
}

static void a_clock_that_starts_anew_ends_the_lease(void **state)
{
    (void)state;
    struct machine *leader = found(2, 3);
    isolate(leader, 1);
    leader->clock_offset_ns -= 100 * NS_PER_S;
    machine_turn(leader);
    assert_false(has_lease(leader));
    run_ms(1300);
    assert_true(has_lease(leader));
}

static void half_of_the_voters_give_no_lease(void **state)
{
    (void)state;
    struct machine *leader = found(3, 4), *friend = &m[(leader - m + 1) % 4];
    for (struct machine *other = m; other < m + 4; other++)
        if (other != leader && other != friend)
            isolate(other, 100);
    run_ms(500);
    assert_false(has_lease(leader));
    run_s(10);
    assert_false(leader->is_leading);
    assert_int_equal(friend->told.size, 0);
    assert_obstacle(friend, "2 of 4 voters answer, and a leader needs 3");
    recover(leader);
}

static void learners_give_no_lease(void **state)
{
    (void)state;
    struct machine *leader = found(4, 3);
    add_learner(leader, &m[3]);
    add_learner(leader, &m[4]);
    cut(leader, after(leader, 1), 100);
    cut(leader, after(leader, 2), 100);
    run_ms(500);
    assert_false(has_lease(leader));
    run_s(10);
    assert_non_null(site_leader(site));
}

static void lost_learners_cost_no_lease(void **state)
{
    (void)state;
    struct machine *leader = found(5, 1);
    add_learner(leader, &m[1]);
    machine_kill(&m[1], true, 0);
    run_s(5);
    assert_true(has_lease(leader));
}

static void only_a_true_reply_is_a_promise(void **state)
{
    (void)state;
    struct machine *leader = found(6, 3), *follower = after(leader, 1);
    isolate(leader, 100);
    run_ms(600);
    for (int fault = 6; fault >= 0; fault--) {
        struct message reply = from_to(follower, leader, MESSAGE_HELLO);
        reply.hello.flags = fault == 1 ? 0 : HELLO_IS_REPLY;
        reply.hello.nonce = leader->group->nonce + (fault == 2);
        reply.hello.stamp = (uint64_t)machine_now(leader) + (fault == 3);
        reply.term -= fault == 4;
        reply.from_id += fault == 5;
        reply.group_id += fault == 6;
        tell(leader, &reply);
        assert_int_equal(has_lease(leader), fault == 0);
    }
}

// ---- promises and votes ----

static struct message ask_for_vote(const struct machine *from, const struct machine *to)
{
    struct message message = from_to(from, to, MESSAGE_VOTE);
    message.term++;
    message.vote.last_index = group_log_last(to->group);
    message.vote.last_term = from->group->term;
    return message;
}

static void a_promise_outlasts_a_restart_and_a_pause(void **state)
{
    (void)state;
    struct machine *leader = found(7, 3), *voter = after(leader, 1), *other = after(leader, 2);
    isolate(voter, 100);
    machine_kill(voter, false, 0);
    machine_start(voter);
    struct message ask = ask_for_vote(other, voter);
    voter->paused_until = site->now + NS_PER_S; // it counts as 125 ms
    run_ms(1400);
    tell(voter, &ask);
    assert_int_equal(voter->group->vote, 0);
    run_ms(100);
    tell(voter, &ask);
    assert_int_equal(voter->group->vote, other->group->id);
}

// Only the heir of the very leader that has the promise may break it.
static void an_old_hand_over_breaks_no_promise(void **state)
{
    (void)state;
    struct machine *leader = found(8, 3), *voter = after(leader, 1), *other = after(leader, 2);
    struct message ask = ask_for_vote(other, voter);
    ask.vote.is_handed = true;
    ask.term--;
    assert_int_equal(tell(voter, &ask), 0);
    ask.term++;
    tell(voter, &ask);
    assert_int_equal(voter->group->vote, other->group->id);
}

static void messages_for_others_count_for_nothing(void **state)
{
    (void)state;
    struct machine *leader = found(9, 3), *follower = after(leader, 1);
    uint64_t term = follower->group->term;
    for (int fault = 5; fault >= 0; fault--) {
        struct message append = from_to(leader, follower, MESSAGE_APPEND);
        append.append.previous_index = append.append.previous_term = 1;
        append.to_id += fault == 1;
        append.term -= fault == 2;
        append.group_id += fault == 3;
        append.from = fault == 4 ? follower->address : append.from;
        append.from_id = fault == 5 ? follower->group->id : append.from_id;
        assert_int_equal(tell(follower, &append), fault == 0);
    }
    struct message foreign = from_to(leader, follower, MESSAGE_APPEND);
    foreign.append.previous_index = foreign.append.previous_term = 1;
    foreign.group_id++;
    foreign.term++;
    tell(follower, &foreign);
    assert_int_equal(follower->group->term, term);
}

static void a_vote_waits_for_the_disk(void **state)
{
    (void)state;
    struct machine *leader = found(10, 3), *slow = after(leader, 1), *other = after(leader, 2);
    site->write_every_ns = 0;
    run_s(1);
    hang_disk(slow);
    machine_kill(leader, true, 0);
    for (int i = 0; other->told.size > 0; i++) {
        assert_true(i < 20000);
        run_ms(1);
    }
    assert_obstacle(other, "electing one");
    assert_no_recovery(other, -EBUSY, "can elect a leader");
    run_s(20);
    assert_false(other->group->is_elected || slow->group->is_elected);
    assert_obstacle(slow, "waits for its disk");
    assert_in_range(slow->group->held_count, 1, 256);
}

// ---- elections ----

static void a_silent_leader_is_followed_after_the_timeout(void **state)
{
    (void)state;
    found(11, 3);
    for (int round = 0; round < 5; round++) {
        struct machine *leader = site_leader(site);
        machine_kill(leader, false, 5 * NS_PER_S);
        group_peer_lost(after(leader, 1)->group, after(leader, 2)->address,
                        machine_now(after(leader, 1)));
        assert_in_range(ms_until_next_leader(leader), 1900, 3500);
        site_settle(site);
    }
}

static void a_restarted_leader_is_followed_soon(void **state)
{
    (void)state;
    struct machine *leader = found(12, 3);
    machine_kill(leader, false, 1);
    run_ms(1200);
    assert_non_null(site_leader(site));
}

static void a_member_that_is_alone_forgets_its_leader(void **state)
{
    (void)state;
    struct machine *leader = found(13, 3), *alone = after(leader, 1);
    isolate(alone, 100);
    run_ms(1800);
    assert_string_equal(alone->told.data, leader->address);
    assert_no_recovery(alone, -EBUSY, "has a leader");
    run_ms(300);
    assert_int_equal(alone->told.size, 0);
}

static void the_heir_is_a_voter_that_has_everything(void **state)
{
    (void)state;
    for (size_t steps = 1; steps <= 4; steps++) {
        if (steps > 1)
            site_free(site);
        struct machine *leader = found(14, 3), *heir = after(leader, 1 + steps % 2);
        struct machine *other = after(leader, 2 - steps % 2);
        if (steps <= 2) {
            hang_disk(other); // it answers, but lacks entries
        } else {
            site->write_every_ns = 0;
            run_s(1);
            machine_kill(other, false, 0); // it has them all, but does not answer
        }
        run_s(1);
        group_hand_over(leader->group, NULL, NULL);
        machine_turn(leader);
        run_ms(100);
        assert_ptr_equal(site_leader(site), heir);
    }
}

static void a_hand_over_is_repeated_and_ends(void **state)
{
    (void)state;
    struct machine *leader = found(15, 3);
    struct outcome handed = {0};
    site->write_every_ns = 0;
    run_s(1);
    isolate(leader, 1);
    group_hand_over(leader->group, on_done, &handed);
    machine_turn(leader);
    run_ms(50);
    assert_false(handed.is_done || leader->is_leading);
    isolate(leader, 0);
    assert_in_range(ms_until_next_leader(leader), 1, 250);
    run_s(1);
    leader = site_leader(site);
    isolate(leader, 100);
    handed.is_done = false;
    group_hand_over(leader->group, on_done, &handed);
    assert_int_equal(wait_for(leader, &handed), 0);
    assert_false(leader->group->is_elected);
}

static void some_have_nothing_to_hand_over(void **state)
{
    (void)state;
    struct machine *leader = found(16, 1);
    add_learner(leader, &m[1]);
    for (size_t i = 0; i < 2; i++) {
        struct outcome handed = {0};
        group_hand_over(m[i].group, on_done, &handed);
        machine_turn(&m[i]);
        assert_true(handed.is_done && handed.result == 0);
    }
    assert_true(has_lease(leader));
    uint64_t term = leader->group->term;
    machine_kill(leader, true, 1);
    run_s(1);
    assert_true(has_lease(leader) && leader->group->term > term);
}

// ---- requests ----

static void a_load_sees_nothing_later(void **state)
{
    (void)state;
    struct machine *leader = found(17, 3);
    struct outcome before = {0}, between = {0}, last = {0}, refused = {0};
    site->write_every_ns = 0;
    site->has_other_keys = true;
    group_load(leader->group, on_loaded, &before);
    group_apply(leader->group, &(struct group_item){"one", "", 0}, 1, NULL, NULL);
    group_load(leader->group, on_loaded, &between);
    group_apply(leader->group, &(struct group_item){"two", "22", 2}, 1, NULL, NULL);
    group_apply(leader->group, &(struct group_item){"big", "", GROUP_BATCH_MAX}, 1, NULL, NULL);
    group_load(leader->group, on_loaded, &last);
    wait_for(leader, &last);
    assert_int_equal(between.count, before.count + 1);
    assert_int_equal(last.count, before.count + 2);
    struct group_status was = status_of(leader);
    assert_int_equal(was.key_count, last.count);
    last.is_done = false;
    group_apply(leader->group, &(struct group_item){"two", NULL, GROUP_BATCH_MAX}, 1, on_done,
                &last);
    assert_int_equal(wait_for(leader, &last), 0);
    assert_int_equal(status_of(leader).byte_count, was.byte_count - strlen("two22"));
    assert_int_equal(status_of(leader).applied_index, was.applied_index + 1);
    group_load(after(leader, 1)->group, on_loaded, &refused);
    assert_int_equal(wait_for(after(leader, 1), &refused), -ESTALE);
}

static void all_requests_end_with_the_reign(void **state)
{
    (void)state;
    struct machine *leader = found(18, 3);
    struct outcome outcomes[3] = {0};
    site->write_every_ns = 0;
    run_s(1);
    isolate(leader, 100);
    group_apply(leader->group, NULL, 0, on_done, &outcomes[0]);
    machine_turn(leader);
    group_load(leader->group, on_loaded, &outcomes[1]);
    group_change(leader->group, "m3", NULL, on_done, &outcomes[2]);
    run_s(5);
    for (size_t i = 0; i < ARRAY_COUNT(outcomes); i++)
        assert_int_equal(outcomes[i].result, -ESTALE);
}

// ---- members ----

static void a_change_keeps_a_majority(void **state)
{
    (void)state;
    struct machine *leader = found(19, 3), *second = after(leader, 1), *third = after(leader, 2);
    assert_int_equal(change(leader, second->address, second->address), -EINVAL);
    assert_int_equal(change(leader, "m3", "m4"), -ENOENT);
    machine_kill(third, true, 0);
    run_s(3);
    assert_int_equal(change(leader, NULL, leader->address), -EPERM);
    assert_int_equal(change(leader, "m3", second->address), -EPERM);
    assert_string_equal(roles_of(leader), "m0Vm1Vm2V");
    // A replacement that was cut short is asked for again.
    assert_int_equal(change(leader, "m3", NULL), 0);
    assert_int_equal(change(leader, "m3", third->address), 0);
    assert_int_equal(status_of(leader).member_count, 3);
    assert_int_equal(change(leader, NULL, second->address), 0);
    run_s(3);
    assert_true(status_of(second).is_removed);
    assert_int_equal(change(leader, second->address, NULL), 0);
    run_s(3);
    assert_false(status_of(second).is_removed);
    assert_true(group_is_voter(second->group));
}

static void a_full_group_replaces_an_empty_disk(void **state)
{
    (void)state;
    struct machine *leader = found(20, 3), *emptied = after(leader, 1);
    for (char name[] = "x3"; name[1] < '0' + GROUP_MEMBERS_MAX; name[1]++)
        assert_int_equal(change(leader, name, NULL), 0);
    assert_int_equal(change(leader, "x3", "x4"), 0); // nobody is new
    assert_int_equal(change(leader, "x4", NULL), 0);
    machine_kill(emptied, true, 1);
    machine_empty_disk(emptied);
    run_s(3);
    assert_true(group_is_voter(emptied->group));
    assert_int_equal(leader->group->roster.count, GROUP_MEMBERS_MAX);
}

static void the_members_outlast_the_log(void **state)
{
    (void)state;
    site_init(site, 21, 3, &result);
    site->tuning.compact_entries = 8;
    for (size_t i = 0; i < 3; i++)
        machine_start(&m[i]);
    site_settle(site);
    assert_int_equal(change(site_leader(site), "m3", NULL), 0);
    run_s(15);
    for (size_t i = 0; i < 3; i++) {
        assert_in_range(m[i].group->entry_count, 1, 12);
        machine_kill(&m[i], true, 0);
        machine_start(&m[i]);
        assert_string_equal(roles_of(&m[i]), "m0Vm1Vm2Vm3A");
    }
}

static void a_disk_that_was_rolled_back_loses_its_vote(void **state)
{
    (void)state;
    struct machine *leader = found(22, 3), *restored = after(leader, 1);
    struct state *copy = machine_copy_disk(restored);
    uint64_t id = restored->group->id;
    run_s(2);
    machine_kill(restored, true, 0);
    machine_set_disk(restored, copy);
    machine_start(restored);
    site_settle(site);
    assert_int_not_equal(restored->group->id, id);
    id = restored->group->id;
    machine_kill(restored, true, 1);
    site_settle(site);
    assert_int_equal(restored->group->id, id);
}

static void strangers_displace_no_member(void **state)
{
    (void)state;
    struct machine *leader = found(23, 3), *silent = after(leader, 1);
    assert_int_equal(change(leader, "m3", NULL), 0);
    machine_kill(silent, true, 0);
    run_s(1);
    for (int i = 0; i < 2 * PEERS_MAX; i++) {
        char name[8];
        snprintf(name, sizeof(name), "x%d", i);
        tell(leader, &(struct message){.type = MESSAGE_HELLO, .from_id = 5, .from = name});
        run_ms(1);
    }
    assert_non_null(group_peer_find(leader->group, "x62"));
    assert_null(group_peer_find(leader->group, "x0"));
    run_s(1);
    assert_string_equal(roles_of(leader), "m0Vm1Vm2Vm3A");
    // Nor do they get the state.
    struct message fetch = {.type = MESSAGE_FETCH, .from_id = 5, .from = "m3"};
    assert_int_equal(tell(leader, &fetch), 0);
}

// ---- founding, and fetching the state ----

static void the_first_state_may_come_late(void **state)
{
    (void)state;
    site_init(site, 24, 3, &result);
    machine_start(&m[0]);
    machine_start(&m[2]);
    run_s(1);
    uint64_t id = m[2].group->id;
    site->founder = 2;
    machine_kill(&m[2], true, 0);
    machine_start(&m[2]);
    assert_int_not_equal(m[2].group->id, id);
    assert_string_equal(roles_of(&m[0]), "m0Am1Am2A");
    assert_no_recovery(&m[0], -ENOENT, "no state");
    machine_start(&m[1]);
    site_settle(site);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(status_of(&m[i]).has_founded, i == 2);
}

static void an_old_answer_founds_nothing(void **state)
{
    (void)state;
    site_init(site, 25, 3, &result);
    machine_start(&m[0]);
    machine_start(&m[1]);
    run_s(1);
    machine_kill(&m[1], true, 0);
    run_s(3);
    machine_start(&m[2]);
    run_s(3);
    assert_int_equal(m[0].group->group_id, 0);
    machine_start(&m[1]);
    site_settle(site);
    assert_int_not_equal(m[0].group->group_id, 0);
}

static void a_fetch_outlasts_its_source(void **state)
{
    (void)state;
    site_init(site, 26, 5, &result);
    site->tuning.part_size = 16;
    site->founder = 0;
    for (size_t i = 0; i < 5; i++)
        machine_start(&m[i]);
    site_settle(site);
    struct machine *leader = site_leader(site), *emptied = &m[leader == m];
    machine_kill(emptied, true, 0);
    machine_empty_disk(emptied);
    for (size_t i = 0; i < 5; i++)
        if (&m[i] != leader)
            cut(emptied, &m[i], 3);
    machine_start(emptied);
    const struct peer *peer = group_peer_find(leader->group, emptied->address);
    for (int i = 0; peer->snapshot == NULL; i++) {
        assert_true(i < 3000);
        run_ms(1);
    }
    run_ms(20);
    assert_obstacle(emptied, "receiving the group's state");
    isolate(leader, 15);
    run_s(14);
    assert_true(group_is_voter(emptied->group));
    assert_null(peer->snapshot);
    site_settle(site);
}

// ---- recovery ----

// The former leader has a longer log, but the other one has the entries of a later term.
static void recovery_goes_by_the_term_first(void **state)
{
    (void)state;
    struct machine *former = found(27, 5);
    site->write_every_ns = 0;
    run_s(1);
    isolate(former, 5);
    ms_until_next_leader(former);
    struct machine *later = site_leader(site);
    for (size_t i = 0; i < 5; i++)
        if (&m[i] != former && &m[i] != later)
            machine_kill(&m[i], true, 0);
    // Only one entry is in flight, so a longer log would take several reigns to make.
    struct group *g = former->group;
    uint64_t term = group_log_term(g, group_log_last(g));
    for (int i = 0; i < 5; i++)
        group_log_append(g, group_entry_new(term, ENTRY_WHOLE, NULL, 0));
    group_engine_restart(g);
    machine_kill(later, true, 1);
    run_s(10);
    assert_true(group_log_last(g) > group_log_last(later->group));
    assert_no_recovery(former, -EBUSY, "has newer changes");
    recover(later);
}

static void recovery_waits_for_the_others_and_lasts(void **state)
{
    (void)state;
    struct machine *last = found(28, 3);
    uint64_t former_id = status_of(last).id;
    assert_no_recovery(last, -EBUSY, "has a leader");
    for (size_t i = 0; i < 3; i++)
        machine_kill(&m[i], true, 0);
    machine_start(last);
    run_ms(1900);
    assert_no_recovery(last, -EBUSY, "just started");
    run_ms(200);
    recover(last);
    run_s(1);
    machine_kill(last, true, 1);
    run_s(2);
    assert_true(has_lease(last));
    assert_int_not_equal(status_of(last).id, former_id);
    struct machine *former = after(last, 1);
    machine_start(former);
    run_s(5);
    assert_int_equal(status_of(former).id, former_id); // a voter keeps its disk
    assert_true(seen_by(last, former).is_foreign);
    assert_int_equal(seen_by(last, former).role, GROUP_AWAITED);
    machine_kill(last, true, 0);
    run_ms(100);
    assert_obstacle(former, "another group");
}

static void a_lost_survivor_does_not_hold_up_a_recovery(void **state)
{
    (void)state;
    struct machine *leader = found(29, 5), *behind = &m[leader == m];
    machine_kill(behind, true, 0);
    run_s(2);
    for (size_t i = 0; i < 5; i++)
        machine_kill(&m[i], true, 0);
    machine_start(leader);
    machine_start(behind);
    run_s(3);
    machine_kill(leader, true, 0);
    run_s(3);
    site->has_liars = true; // acknowledged batches are lost
    recover(behind);
}

static void a_learner_moves_over_to_a_recovered_group(void **state)
{
    (void)state;
    struct machine *last = found(30, 3), *learner = &m[3];
    add_learner(last, learner);
    for (size_t i = 0; i < 4; i++)
        machine_kill(&m[i], true, 0);
    learner->slow_until = 0;
    last->listed = 1U << 3;
    machine_start(last);
    run_s(3);
    recover(last);
    run_s(1);
    machine_start(learner);
    run_s(1);
    assert_int_not_equal(status_of(learner).id, status_of(last).id); // it waits for its own leader
    site_settle(site);
    assert_int_equal(status_of(last).voter_count, 2);
}

// ---- status ----

static void what_a_member_shows(void **state)
{
    (void)state;
    struct machine *leader = found(31, 3), *follower = after(leader, 1), *lost = after(leader, 2);
    assert_int_equal(change(leader, "m3", NULL), 0);
    site->write_every_ns = 0;
    run_s(1);
    machine_kill(lost, false, 0);
    run_s(5);
    for (struct machine *one = m; one < m + 3; one++) {
        if (one == lost)
            continue;
        struct group_status status = status_of(one);
        assert_true(status.term == leader->group->term && status.id == leader->group->group_id);
        assert_true(status.voter_count == 3 && status.heard_count == 2 && !status.is_removed);
        for (struct machine *other = m; other < m + 3; other++) {
            struct group_member seen = seen_by(one, other);
            assert_int_equal(seen.is_self, other == one);
            assert_int_equal(seen.is_leader, other == leader);
            assert_int_equal(seen.is_reachable, other != lost);
            assert_int_equal(seen.silent_ns > 4 * NS_PER_S, other == lost);
            assert_int_equal(seen.index, status.applied_index);
            assert_true(seen.role == GROUP_VOTER && !seen.is_foreign);
        }
        assert_int_equal(seen_by(one, &m[3]).silent_ns, -1);
    }
    machine_kill(leader, true, 0);
    machine_empty_disk(lost);
    machine_start(lost);
    run_s(3);
    assert_int_equal(seen_by(follower, lost).role, GROUP_AWAITED);
    assert_false(seen_by(follower, lost).is_foreign);
    assert_int_equal(status_of(follower).heard_count, 1);
    assert_obstacle(follower, "does not answer");
}

static void a_new_leader_gets_time_to_read_its_state(void **state)
{
    (void)state;
    site_init(site, 1, 3, &result);
    site->tuning.start_timeout_ns = 10 * NS_PER_S;
    for (size_t i = 0; i < 3; i++)
        machine_start(&m[i]);
    site_settle(site);
    run_s(3);
    struct machine *first = site_leader(site);
    first->paused_until = site->now + 4 * NS_PER_S;
    assert_in_range(ms_until_next_leader(first), 1000, 3900);
    run_ms(500);
    struct machine *second = site_leader(site);
    uint64_t term = second->group->term;
    second->paused_until = site->now + 8 * NS_PER_S;
    run_s(12);
    assert_ptr_equal(site_leader(site), second);
    assert_int_equal(second->group->term, term);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_new_leader_gets_time_to_read_its_state),
        STORY(the_lease_ends_before_the_promises),
        STORY(a_clock_that_starts_anew_ends_the_lease),
        STORY(half_of_the_voters_give_no_lease),
        STORY(learners_give_no_lease),
        STORY(lost_learners_cost_no_lease),
        STORY(only_a_true_reply_is_a_promise),
        STORY(a_promise_outlasts_a_restart_and_a_pause),
        STORY(an_old_hand_over_breaks_no_promise),
        STORY(messages_for_others_count_for_nothing),
        STORY(a_vote_waits_for_the_disk),
        STORY(a_silent_leader_is_followed_after_the_timeout),
        STORY(a_restarted_leader_is_followed_soon),
        STORY(a_member_that_is_alone_forgets_its_leader),
        STORY(the_heir_is_a_voter_that_has_everything),
        STORY(a_hand_over_is_repeated_and_ends),
        STORY(some_have_nothing_to_hand_over),
        STORY(a_load_sees_nothing_later),
        STORY(all_requests_end_with_the_reign),
        STORY(a_change_keeps_a_majority),
        STORY(a_full_group_replaces_an_empty_disk),
        STORY(the_members_outlast_the_log),
        STORY(a_disk_that_was_rolled_back_loses_its_vote),
        STORY(strangers_displace_no_member),
        STORY(the_first_state_may_come_late),
        STORY(an_old_answer_founds_nothing),
        STORY(a_fetch_outlasts_its_source),
        STORY(recovery_goes_by_the_term_first),
        STORY(recovery_waits_for_the_others_and_lasts),
        STORY(a_lost_survivor_does_not_hold_up_a_recovery),
        STORY(a_learner_moves_over_to_a_recovered_group),
        STORY(what_a_member_shows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
