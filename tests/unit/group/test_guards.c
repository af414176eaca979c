// SPDX-License-Identifier: Apache-2.0
//
// What keeps a group right when rare things meet: late and foreign messages, a leader that is cut
// off in the middle of its work, and a state that arrives in parts.

#include "stories.h"

static struct machine *found_quiet(uint64_t seed, size_t count)
{
    struct machine *leader = found(seed, count);
    site->write_every_ns = 0;
    run_s(1);
    return leader;
}

// The third member has answered less lately.
static void hand_over_to(struct machine *heir)
{
    struct machine *leader = site_leader(site);
    struct machine *third = after(leader, after(leader, 1) == heir ? 2 : 1);
    cut(leader, third, 1);
    if (list_is_empty(&leader->group->waiting))
        run_ms(200);
    group_hand_over(leader->group, NULL, NULL);
    machine_turn(leader);
    run_s(2);
    assert_ptr_equal(site_leader(site), heir);
}

static struct message hello_of(const struct machine *from, const struct machine *to, uint64_t flags)
{
    struct message hello = from_to(from, to, MESSAGE_HELLO);
    hello.hello.flags = flags;
    hello.data = from->address;
    hello.size = 2;
    return hello;
}

// ---- hellos ----

static void only_the_present_leader_gets_a_promise(void **state)
{
    (void)state;
    struct machine *leader = found(1, 3), *follower = after(leader, 1);
    isolate(follower, 100);
    run_s(5);
    for (int fault = 3; fault >= 0; fault--) {
        struct message hello = hello_of(leader, follower, fault == 1 ? 0 : HELLO_LEADS);
        hello.term -= fault == 2;
        hello.group_id += fault == 3;
        tell(follower, &hello);
        assert_int_equal(follower->group->promise_end > follower->group->clock, fault == 0);
    }
    machine_turn(follower);
    assert_int_equal(follower->told.size, 0); // it is elected, but does not serve yet
}

static void a_later_term_deposes_the_leader_at_once(void **state)
{
    (void)state;
    struct machine *leader = found(2, 3);
    struct message hello = hello_of(after(leader, 2), leader, 0);
    hello.term++;
    for (size_t steps = 0; steps < 2; steps++) {
        tell(after(leader, steps), &hello);
        machine_turn(after(leader, steps));
        assert_int_equal(after(leader, steps)->told.size, 0);
    }
}

static void what_shows_a_forgotten_entry(void **state)
{
    (void)state;
    struct machine *leader = found_quiet(3, 3), *follower = after(leader, 1);
    struct group *g = follower->group;
    isolate(follower, 100);
    group_log_append(g, group_entry_new(g->term, ENTRY_WHOLE, NULL, 0)); // it is not committed
    group_engine_restart(g);
    uint64_t last = group_log_last(g), term = g->term;
    const struct {
        uint64_t match, term;
        bool is_for_it, is_forgotten;
    } rows[] = {
        {last, term, true, false},         {last, 0, true, false},
        {last - 1, term + 1, true, false}, {last + 1, term, false, false},
        {last + 1, 0, true, true},         {last, term + 1, true, true},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct message hello = hello_of(leader, follower, HELLO_LEADS);
        uint64_t id = g->id;
        hello.to_id += !rows[i].is_for_it;
        hello.hello.match = rows[i].match;
        hello.hello.match_term = rows[i].term;
        tell(follower, &hello);
        assert_int_equal(g->id != id, rows[i].is_forgotten);
    }
}

static void only_a_serving_leader_that_lists_a_member_claims_it(void **state)
{
    (void)state;
    struct machine *leader = found(4, 3), *learner = &m[3];
    add_learner(leader, learner);
    run_s(3);
    struct group *g = learner->group;
    for (int fault = 2; fault >= 0; fault--) {
        struct message hello = hello_of(&m[0], learner, fault == 1 ? HELLO_LEADS : HELLO_REIGNS);
        hello.from = "m5";
        hello.group_id++;
        hello.to_id = fault == 2 ? 0 : 7;
        tell(learner, &hello);
        assert_int_equal(g->claimed_until > g->clock, fault == 0);
    }
    assert_int_equal(g->group_id, leader->group->group_id); // it has a leader of its own
}

// Its disk must not keep keys or entries of the former group, or a restart would refuse it.
static void a_learner_that_moves_over_leaves_all_behind(void **state)
{
    (void)state;
    struct machine *leader = found(5, 3), *learner = &m[3];
    add_learner(leader, learner);
    machine_kill(learner, true, 0);
    learner->slow_until = 0;
    isolate(learner, 100);
    machine_start(learner);
    run_s(3);
    uint64_t id = learner->group->id;
    struct message hello = hello_of(leader, learner, HELLO_REIGNS);
    hello.group_id++;
    tell(learner, &hello);
    run_s(1);
    assert_int_equal(learner->disk->records.count, 1);
    machine_kill(learner, true, 0);
    machine_start(learner);
    assert_true(learner->group->group_id == 0 && learner->group->id != id);
}

static void a_reply_from_before_a_change_is_no_promise(void **state)
{
    (void)state;
    struct machine *leader = found_quiet(6, 3);
    for (int round = 0; round < 2; round++) {
        struct message reply = hello_of(after(leader, 1), leader, HELLO_IS_REPLY);
        reply.hello.nonce = leader->group->nonce;
        if (round == 0) {
            hand_over_to(after(leader, 1));
            hand_over_to(leader);
            reply.term = leader->group->term;
        } else {
            leader->clock_offset_ns -= 100 * NS_PER_S;
        }
        isolate(leader, 100);
        run_ms(500);
        reply.hello.stamp = (uint64_t)machine_now(leader);
        tell(leader, &reply);
        assert_false(has_lease(leader));
        isolate(leader, 0);
        run_s(1);
    }
}

// ---- elections ----

static void an_idle_leader_stays(void **state)
{
    (void)state;
    struct machine *leader = found_quiet(7, 3);
    uint64_t term = leader->group->term;
    run_s(15);
    assert_true(has_lease(leader) && leader->group->term == term);
}

static void slow_disks_elect_a_leader(void **state)
{
    (void)state;
    struct machine *leader = found_quiet(5, 5);
    uint64_t term = leader->group->term;
    site->disk_ns = 2 * NS_PER_S;
    machine_kill(leader, true, 0);
    run_s(20);
    assert_non_null(site_leader(site));
    assert_in_range(site_leader(site)->group->term, term + 1, term + 6);
}

static void a_member_whose_disk_hangs_does_not_stand(void **state)
{
    (void)state;
    struct machine *leader = found(9, 3), *stuck = after(leader, 1);
    hang_disk(stuck);
    run_s(1);
    site->write_every_ns = 0;
    run_s(1);
    struct group *g = stuck->group;
    uint64_t term = g->term;
    machine_kill(leader, true, 0);
    for (int i = 0; i < 5000; i++) {
        after(leader, 2)->group->stand_at = INT64_MAX / 2; // the other one only votes
        run_ms(1);
    }
    assert_int_equal(g->term, term);
    assert_obstacle(after(leader, 2), "electing one");
}

// Only a learner has the whole log.
static void a_learner_is_no_heir(void **state)
{
    (void)state;
    struct machine *leader = found(10, 3);
    add_learner(leader, &m[3]);
    for (size_t steps = 1; steps <= 2; steps++)
        hang_disk(after(leader, steps));
    run_s(1);
    group_peer_find(leader->group, "m3")->match = group_log_last(leader->group);
    group_hand_over(leader->group, NULL, NULL);
    machine_turn(leader);
    assert_true(leader->group->hand_at <= leader->group->clock); // it has asked nobody
    run_s(1);
    assert_true(m[3].group->promise_end < m[3].group->clock); // nor does it ask for promises
}

// ---- a leader that is cut off ----

static void a_change_that_nobody_got_is_undone(void **state)
{
    (void)state;
    struct machine *former = found_quiet(11, 3);
    isolate(former, 5);
    group_change(former->group, "m3", NULL, NULL, NULL);
    machine_turn(former);
    assert_string_equal(roles_of(former), "m0Vm1Vm2Vm3A");
    run_s(8);
    assert_string_equal(roles_of(former), "m0Vm1Vm2V");
    machine_kill(former, true, 1);
    site_settle(site);
    assert_string_equal(roles_of(former), "m0Vm1Vm2V");
}

static void half_a_batch_is_never_applied(void **state)
{
    (void)state;
    static char large[1 << 20];
    struct machine *leader = found_quiet(12, 3);
    struct outcome cut_short = {0}, whole = {0}, loaded = {0};
    size_t keys = status_of(leader).key_count;
    site->has_other_keys = true;
    const struct group_item items[] = {{"one", "", 0}, {"two", large, sizeof(large)}};
    group_apply(leader->group, items, 2, on_done, &cut_short);
    uint64_t last = group_log_last(leader->group);
    while (leader->group->commit < last + 2)
        site_run(site, 100 * NS_PER_US);
    hand_over_to(after(leader, 1));
    hand_over_to(leader);
    assert_int_equal(cut_short.result, -ESTALE);
    assert_string_equal(cut_short.err.text, "This member has lost the lead of the group");
    assert_int_equal(status_of(leader).key_count, keys);
    // The next large batch starts at its beginning, and small ones do not swell one entry.
    group_apply(leader->group, &items[1], 1, on_done, &whole);
    for (char name[] = "k0"; name[1] < '8'; name[1]++)
        group_apply(leader->group, &(struct group_item){name, large, 100 << 10}, 1, NULL, NULL);
    group_load(leader->group, on_loaded, &loaded);
    assert_int_equal(wait_for(leader, &loaded), 0);
    assert_true(whole.is_done && loaded.count == keys + 9);
    assert_in_range(site->largest_message, 0, 260 << 10);
}

static void a_large_batch_is_answered_when_it_is_committed(void **state)
{
    (void)state;
    static char large[300 << 10];
    struct machine *leader = found_quiet(13, 3);
    struct outcome written = {0};
    size_t keys = status_of(leader).key_count;
    site->has_other_keys = true;
    group_apply(leader->group, &(struct group_item){"large", large, sizeof(large)}, 1, on_done,
                &written);
    while (!written.is_done)
        site_run(site, 100 * NS_PER_US);
    assert_int_equal(status_of(leader).key_count, keys + 1);
}

// ---- the log ----

static void a_log_of_few_large_entries_is_folded(void **state)
{
    (void)state;
    static char large[200];
    site_init(site, 14, 1, &result);
    site->tuning.part_size = 256;
    site->write_every_ns = 0;
    site->has_other_keys = true;
    machine_start(m);
    run_s(1);
    for (int i = 0; i < 100; i++) {
        struct outcome written = {0};
        group_apply(m->group, &(struct group_item){"large", large, sizeof(large)}, 1, on_done,
                    &written);
        wait_for(m, &written);
    }
    assert_in_range(m->group->log_bytes, 16 * 256, 33 * 256);
    assert_int_equal(m->group->base_term, m->group->term);
}

// The process ended while it wrote a fetched state, or before it had swept the former one.
static void keys_of_other_generations_are_swept(void **state)
{
    (void)state;
    found(15, 1);
    machine_kill(m, true, 0);
    static const char *const keys[] = {"state/0000000000000000/old", "state/0000000000000007/new",
                                       "state/0000000000000007/newer"};
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
        group_state_set(m->disk, &(struct group_item){keys[i], "x", 1});
    machine_start(m);
    assert_int_equal(m->group->generation, 7);
    site_settle(site); // it checks the state and the disk
}

// ---- founding and recovery ----

static void a_new_member_founds_nothing_beside_a_group(void **state)
{
    (void)state;
    site_init(site, 16, 2, &result);
    machine_start(&m[0]);
    run_s(1);
    assert_obstacle(&m[0], "a new group is founded once all its members run; m1 does not answer");
    struct message hello = {
        .type = MESSAGE_HELLO, .group_id = 5, .from_id = 5, .term = 1, .from = "m5"};
    tell(&m[0], &hello); // that group is none of its business
    assert_obstacle(&m[0], "a new group");
    hello.to_id = 7;
    tell(&m[0], &hello);
    machine_start(&m[1]);
    run_ms(1900);
    assert_int_equal(m[0].group->group_id, 0);
    assert_obstacle(&m[0], "m5 belongs to a group. That group admits it");
    run_s(1); // it has fallen silent
    assert_int_not_equal(m[0].group->group_id, 0);
}

static void members_of_another_group_count_for_nothing(void **state)
{
    (void)state;
    struct machine *first = found(17, 3), *second = after(first, 1), *third = after(first, 2);
    for (size_t i = 0; i < 3; i++)
        machine_kill(&m[i], true, 0);
    first->listed = 0; // it lists only itself now, and will claim nobody
    machine_start(first);
    run_s(3);
    uint64_t term = first->group->term;
    recover(first);
    run_s(1);
    assert_true(first->group->term > term);
    first->group->descent = (struct descent){0}; // as after a recovery by the first releases
    machine_start(second);
    run_s(3);
    AUTO_BUF struct buf text = BUF_INIT;
    group_put_obstacle(second->group, &text);
    assert_non_null(strstr(text.data, "1 of 3 voters answer"));
    assert_null(strstr(text.data, second->address));
    AUTO_FREE char *foreign = mem_printf("%s belongs to another group", first->address);
    AUTO_FREE char *silent = mem_printf("%s does not answer", third->address);
    assert_true(strstr(text.data, foreign) != NULL && strstr(text.data, silent) != NULL);
    site->has_liars = true; // the operator makes a second leader
    recover(second);        // the other group's log is longer, but that is no reason to refuse
}

// ---- fetching the state ----

// Lets a new member ask the leader for the state, and returns the first of two parts.
static struct message begin_fetch(struct machine *leader, struct machine *fresh, struct buf *data)
{
    isolate(fresh, 100);
    machine_start(fresh);
    struct message hello = hello_of(leader, fresh, 0), part = from_to(leader, fresh, MESSAGE_PART);
    hello.to_id++;
    tell(fresh, &hello);
    assert_null(fresh->group->fetch); // that was for a former disk at this address
    hello.to_id--;
    tell(fresh, &hello);
    group_put_roster(data, &leader->group->roster);
    group_put_item(data, &(struct group_item){"key", "value", 5});
    part.part.index = part.part.term = part.part.next_record = 1;
    part.data = data->data;
    part.size = data->size;
    site->has_liars = true;
    return part;
}

static void only_the_awaited_part_counts(void **state)
{
    (void)state;
    struct machine *leader = found(18, 1), *fresh = &m[1];
    AUTO_BUF struct buf data = BUF_INIT;
    struct message first = begin_fetch(leader, fresh, &data), part = first;
    part.part.index = 0;
    part.part.is_last = true;
    tell(fresh, &part);
    tell(fresh, &first);
    for (int fault = 8; fault >= 0; fault--) {
        part = first;
        part.part.is_last = true;
        part.part.record = fault == 1 ? 0 : 1;
        part.part.offset = fault == 2;
        part.part.index += fault == 3;
        part.part.term = fault == 4 ? 0 : fault == 5 ? part.term + 1 : 1;
        part.group_id += fault == 6;
        part.from = fault == 7 ? "m2" : part.from;
        part.size = fault == 8 ? 3 : part.size;
        tell(fresh, &part);
        assert_int_equal(fresh->group->fetch == NULL, fault == 0);
    }
    assert_int_equal(status_of(fresh).key_count, 1);
    run_s(1);
    machine_kill(fresh, true, 0);
    machine_start(fresh);
    assert_true(status_of(fresh).key_count == 1 && status_of(fresh).id == first.group_id);
    tell(fresh, &part); // a late copy
}

static void a_state_that_ends_within_an_item_is_dropped(void **state)
{
    (void)state;
    struct machine *leader = found(19, 1), *fresh = &m[1];
    AUTO_BUF struct buf data = BUF_INIT;
    struct message part = begin_fetch(leader, fresh, &data);
    part.part.is_last = true;
    part.size--;
    tell(fresh, &part);
    assert_true(fresh->group->fetch == NULL && status_of(fresh).id == 0);
}

static void a_fetch_waits_for_its_own_disk(void **state)
{
    (void)state;
    struct machine *leader = found(20, 1), *fresh = &m[1];
    AUTO_BUF struct buf data = BUF_INIT;
    struct message part = begin_fetch(leader, fresh, &data);
    run_s(1);
    hang_disk(fresh);
    tell(fresh, &part);
    run_s(10);
    assert_non_null(fresh->group->fetch);
}

// The member may have acknowledged entries that follow the state.
static void an_older_state_replaces_no_log(void **state)
{
    (void)state;
    struct machine *leader = found_quiet(21, 3), *follower = after(leader, 1);
    struct group *g = follower->group;
    AUTO_BUF struct buf data = BUF_INIT;
    isolate(follower, 100);
    for (int i = 0; i < 2; i++)
        group_log_append(g, group_entry_new(g->term, ENTRY_WHOLE, NULL, 0));
    group_engine_restart(g);
    group_put_roster(&data, &g->roster);
    uint64_t last = group_log_last(g);
    for (int is_committed = 0; is_committed <= 1; is_committed++) {
        struct message part = from_to(leader, follower, MESSAGE_PART);
        part.part.index = is_committed ? g->commit : last - 1;
        part.part.term = is_committed ? 1 : g->term;
        part.part.is_last = true;
        part.data = data.data;
        part.size = data.size;
        group_fetch_start(g, &part);
        tell(follower, &part);
        assert_true(g->fetch == NULL && group_log_last(g) == last);
    }
}

static void who_is_served_which_state(void **state)
{
    (void)state;
    struct machine *leader = found(22, 3), *asker = after(leader, 1);
    struct message fetch = from_to(asker, leader, MESSAGE_FETCH);
    isolate(asker, 100);
    fetch.group_id++;
    assert_int_equal(tell(leader, &fetch), 0);
    fetch.group_id--;
    uint64_t index = fetch.part.index = leader->group->applied;
    assert_int_equal(tell(leader, &fetch), 0); // it has not begun
    fetch.part.index = 0;
    assert_int_equal(tell(leader, &fetch), 1);
    run_s(1);
    for (int is_too_old = 0; is_too_old <= 1; is_too_old++) {
        fetch.part.index = 0;
        fetch.part.least_index = index + (uint64_t)is_too_old;
        assert_int_equal(tell(leader, &fetch), 1);
        fetch.part.index = index;
        assert_int_equal(tell(leader, &fetch), !is_too_old);
    }
    fetch.part.index = 0;
    fetch.part.offset = 1000;
    assert_int_equal(tell(leader, &fetch), 0);
}

// The sender's log has two changes of the members, and only the first is committed.
static void a_fetched_state_has_the_members_of_its_time(void **state)
{
    (void)state;
    site_init(site, 28, 5, &result);
    site->tuning.compact_entries = 16;
    for (size_t i = 0; i < 5; i++)
        machine_start(&m[i]);
    site_settle(site);
    struct machine *former = site_leader(site), *behind = &m[former == m];
    uint64_t last = group_log_last(behind->group);
    machine_kill(behind, true, 0);
    for (int i = 0; former->group->base <= last + 16; i++) {
        assert_true(i < 100);
        run_s(1);
    }
    site->write_every_ns = 0;
    run_s(1);
    assert_int_equal(change(former, "m5", NULL), 0);
    for (size_t i = 0; i < 5; i++) {
        if (&m[i] == former || &m[i] == behind)
            continue;
        cut(former, &m[i], 6);
        cut(behind, &m[i], 6);
    }
    group_change(former->group, "m6", NULL, NULL, NULL);
    machine_turn(former);
    machine_start(behind);
    run_s(1);
    assert_int_equal(behind->group->base, former->group->applied); // it has fetched the state
    assert_string_equal(roles_of(behind), "m0Vm1Vm2Vm3Vm4Vm5Am6A");
    run_s(10); // the other three have elected a leader, who undoes the second change
    assert_string_equal(roles_of(behind), "m0Vm1Vm2Vm3Vm4Vm5A");
    machine_kill(behind, true, 0);
    machine_start(behind);
    assert_string_equal(roles_of(behind), "m0Vm1Vm2Vm3Vm4Vm5A");
}

// The sender knows of a later term, which has no entry yet.
static void a_fetched_state_has_the_term_of_its_last_entry(void **state)
{
    (void)state;
    struct machine *leader = found(29, 3), *sender = after(leader, 1), *behind = after(leader, 2);
    uint64_t term = leader->group->term;
    machine_kill(behind, true, 0);
    run_s(1);
    machine_kill(leader, true, 0);
    machine_start(behind);
    struct message hello = hello_of(behind, sender, 0);
    hello.term++;
    tell(sender, &hello);
    hello = hello_of(sender, behind, 0);
    group_fetch_start(behind->group, &hello);
    run_ms(300);
    assert_int_equal(behind->group->base, sender->group->applied);
    assert_int_equal(behind->group->base_term, term);
}

// ---- the guards around libraft ----

static struct message vote_request(const struct machine *from, const struct machine *to)
{
    struct message ask = from_to(from, to, MESSAGE_VOTE);
    ask.term = to->group->term;
    ask.vote.last_index = group_log_last(to->group);
    ask.vote.last_term = group_log_term(to->group, ask.vote.last_index);
    return ask;
}

static void raise_term(struct machine *machine, const struct machine *by)
{
    struct message hello = hello_of(by, machine, 0);
    hello.term = machine->group->term + 1;
    tell(machine, &hello);
}

// The vote comes in a later turn than its term.
static void a_vote_outlasts_a_restart(void **state)
{
    (void)state;
    struct machine *first = found_quiet(23, 3), *voter = after(first, 1), *second = after(first, 2);
    isolate(voter, 100);
    raise_term(voter, first);
    for (int round = 0; round < 2; round++) {
        run_s(3);
        struct message ask = vote_request(round == 0 ? first : second, voter);
        assert_int_equal(tell(voter, &ask), 1);
        assert_int_equal(voter->group->vote, first->group->id);
        run_s(1);
        machine_kill(voter, false, 1);
    }
    run_s(3);
    raise_term(voter, first);
    struct message ask = vote_request(second, voter);
    tell(voter, &ask);
    assert_int_equal(voter->group->vote, second->group->id);
}

// It may have missed its promotion.
static void a_learner_votes_but_its_vote_counts_only_as_a_voter(void **state)
{
    (void)state;
    struct machine *leader = found(24, 3), *candidate = after(leader, 1), *learner = &m[3];
    add_learner(leader, learner);
    site->write_every_ns = 0;
    run_s(1);
    isolate(learner, 100);
    isolate(candidate, 100);
    run_s(3);
    raise_term(learner, candidate);
    struct message ask = vote_request(candidate, learner);
    tell(learner, &ask);
    assert_int_equal(learner->group->vote, candidate->group->id);

    struct group *g = candidate->group;
    uint64_t term = g->term;
    group_engine_stand(g);
    for (int is_trial = 1; is_trial >= 0; is_trial--) {
        for (int fault = 4; fault >= 0; fault--) {
            struct message voted = from_to(fault == 1 ? learner : leader, candidate, MESSAGE_VOTED);
            voted.term = g->term;
            voted.vote.is_granted = true;
            voted.vote.is_trial = fault == 2 ? !is_trial : is_trial;
            voted.from_id += fault == 3;
            g->promise_end = fault == 4 ? g->clock + NS_PER_S : 0;
            tell(candidate, &voted);
            assert_int_equal(is_trial ? g->term > term : g->is_elected, fault == 0);
        }
    }
}

static void only_a_true_acknowledgement_commits(void **state)
{
    (void)state;
    struct machine *leader = found_quiet(25, 3), *follower = after(leader, 1);
    struct group *g = leader->group;
    isolate(leader, 100);
    group_apply(g, NULL, 0, NULL, NULL);
    machine_turn(leader);
    run_ms(50);
    uint64_t last = group_log_last(g);
    for (int fault = 4; fault >= 0; fault--) {
        struct message done = from_to(follower, leader, MESSAGE_APPENDED);
        done.appended.last_index = fault == 1 ? last + 1 : fault == 2 ? 1 : last;
        done.appended.rejected = fault == 3 ? last + 1 : 0;
        done.from_id = fault == 4 ? after(leader, 2)->group->id : done.from_id;
        tell(leader, &done);
        assert_int_equal(g->commit == last, fault == 0);
        assert_int_equal(group_peer_find(g, follower->address)->match, last - (fault > 0));
    }
}

static void a_follower_catches_up_in_small_messages_without_a_pause(void **state)
{
    (void)state;
    static char large[200 << 10];
    struct machine *leader = found_quiet(26, 3), *behind = after(leader, 1);
    site->has_other_keys = true;
    machine_kill(behind, true, 0);
    for (int i = 0; i < 20; i++) {
        struct outcome written = {0};
        group_apply(leader->group, &(struct group_item){"k", large, sizeof(large)}, 1, on_done,
                    &written);
        wait_for(leader, &written);
    }
    machine_start(behind);
    run_ms(500);
    assert_int_equal(group_log_last(behind->group), group_log_last(leader->group));
    assert_in_range(site->largest_message, 0, 260 << 10);
    // One whose disk hangs takes only so much.
    hang_disk(behind);
    for (int i = 0; i < 30; i++) {
        struct outcome written = {0};
        group_apply(leader->group, &(struct group_item){"k", large, sizeof(large)}, 1, on_done,
                    &written);
        wait_for(leader, &written);
    }
    assert_in_range(behind->group->batch.size, 4 << 20, 5 << 20);
}

// After a restart, a follower may not know that its entries are committed.
static void an_entry_of_an_earlier_term_is_not_taken_for_forgotten(void **state)
{
    (void)state;
    struct machine *follower = found_quiet(27, 3), *leader = after(follower, 1);
    uint64_t id = follower->group->id, index = group_log_last(follower->group);
    hand_over_to(leader);
    machine_kill(follower, false, 0);
    machine_start(follower);
    group_peer_find(leader->group, follower->address)->match = index;
    run_ms(10);
    assert_true(follower->group->promise_end > 600 * NS_PER_MS); // the leader's hello has come
    assert_int_equal(follower->group->id, id);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(only_the_present_leader_gets_a_promise),
        STORY(a_later_term_deposes_the_leader_at_once),
        STORY(what_shows_a_forgotten_entry),
        STORY(only_a_serving_leader_that_lists_a_member_claims_it),
        STORY(a_learner_that_moves_over_leaves_all_behind),
        STORY(a_reply_from_before_a_change_is_no_promise),
        STORY(an_idle_leader_stays),
        STORY(slow_disks_elect_a_leader),
        STORY(a_member_whose_disk_hangs_does_not_stand),
        STORY(a_learner_is_no_heir),
        STORY(a_change_that_nobody_got_is_undone),
        STORY(half_a_batch_is_never_applied),
        STORY(a_large_batch_is_answered_when_it_is_committed),
        STORY(a_log_of_few_large_entries_is_folded),
        STORY(keys_of_other_generations_are_swept),
        STORY(a_new_member_founds_nothing_beside_a_group),
        STORY(members_of_another_group_count_for_nothing),
        STORY(only_the_awaited_part_counts),
        STORY(a_state_that_ends_within_an_item_is_dropped),
        STORY(a_fetch_waits_for_its_own_disk),
        STORY(an_older_state_replaces_no_log),
        STORY(who_is_served_which_state),
        STORY(a_fetched_state_has_the_members_of_its_time),
        STORY(a_fetched_state_has_the_term_of_its_last_entry),
        STORY(a_vote_outlasts_a_restart),
        STORY(a_learner_votes_but_its_vote_counts_only_as_a_voter),
        STORY(only_a_true_acknowledgement_commits),
        STORY(a_follower_catches_up_in_small_messages_without_a_pause),
        STORY(an_entry_of_an_earlier_term_is_not_taken_for_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
