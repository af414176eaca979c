// SPDX-License-Identifier: Apache-2.0
//
// One seed of a group: what goes wrong, what the operator does, and the phases.

#include <errno.h>
#include <string.h>

#include "sim/group_world.h"

static struct machine *any_machine(struct site *site)
{
    struct machine *machine;
    do
        machine = &site->machines[site_below(site, MACHINES)];
    while (!machine->is_in_use);
    return machine;
}

// Half of all faults hit the leader.
static struct machine *pick_victim(struct site *site)
{
    struct machine *leader = site_leader(site);
    return leader != NULL && site_below(site, 2) == 0 ? leader : any_machine(site);
}

// From a moment to longer than any timeout.
static int64_t draw_duration(struct site *site)
{
    static const int64_t most_ms[] = {20, 300, 1000, 1000, 4000, 8000};
    int64_t ms = most_ms[site_below(site, ARRAY_COUNT(most_ms))];
    return 1 + site_below(site, ms * NS_PER_MS);
}

static bool is_awake(const struct machine *machine)
{
    return machine->group != NULL && machine->paused_until <= machine->site->now;
}

// ---- faults ----

static void kill_one(struct site *site, struct machine *victim)
{
    bool is_noticed = site_below(site, 4) != 0;
    machine_kill(victim, is_noticed, draw_duration(site));
}

static void lose_power(struct site *site, struct machine *victim)
{
    (void)victim;
    SITE_MARK(site, MEMBERS_LOST_POWER);
    for (struct machine *machine = site->machines; machine < site->machines + MACHINES; machine++)
        if (machine->is_in_use && site_below(site, 5) != 0)
            machine_kill(machine, false, draw_duration(site));
}

static void kill_voter(struct site *site, struct machine *victim)
{
    for (size_t i = 0; i < MACHINES; i++)
        site->machines[i].dies_voting = site_below(site, 2) == 0;
    kill_one(site, victim);
}

static void pause_one(struct site *site, struct machine *victim)
{
    if (!is_awake(victim))
        return;
    SITE_MARK(site, MEMBER_PAUSED);
    victim->paused_until = site->now + draw_duration(site);
}

// The victim's messages out, or in, or both; or some links among all.
static void cut(struct site *site, struct machine *victim)
{
    int64_t until = site->now + draw_duration(site);
    int64_t kind = site_below(site, 4);
    size_t at = (size_t)(victim - site->machines);
    for (size_t from = 0; from < MACHINES; from++)
        for (size_t to = 0; to < MACHINES; to++)
            if (kind == 3 ? site_below(site, 3) == 0
                          : (kind != 0 && from == at) || (kind != 1 && to == at))
                site->cut_until[from][to] = until;
    if (kind != 2)
        SITE_MARK(site, MEMBER_CUT_ONE_WAY);
}

static void hint_wrongly(struct site *site, struct machine *victim)
{
    for (struct machine *machine = site->machines; machine < site->machines + MACHINES; machine++)
        if (is_awake(machine)) {
            group_peer_lost(machine->group, victim->address, machine_now(machine));
            machine_turn(machine);
        }
}

// The shortest way to a second leader: the others think that it is dead, and their clocks jump.
static void isolate(struct site *site, struct machine *victim)
{
    int64_t until = site->now + draw_duration(site);
    size_t at = (size_t)(victim - site->machines);
    for (size_t i = 0; i < MACHINES; i++)
        site->cut_until[at][i] = site->cut_until[i][at] = until;
    site_run(site, 2 * site->latency_ns);
    hint_wrongly(site, victim);
    for (struct machine *machine = site->machines; machine < site->machines + MACHINES; machine++)
        if (machine != victim && site->now - machine->jumped_at > NS_PER_S) {
            machine->jumped_at = site->now;
            machine->clock_offset_ns += 10 * NS_PER_S;
        }
}

// The lease holds for one jump of a clock within a promise.
static void jump_clock(struct site *site, struct machine *victim)
{
    if (!is_awake(victim) || site->now - victim->jumped_at <= NS_PER_S)
        return;
    machine_turn(victim);
    victim->jumped_at = site->now;
    int64_t step_ns = draw_duration(site);
    if (site_below(site, 3) == 0) {
        SITE_MARK(site, MEMBER_CLOCK_FELL);
        victim->clock_offset_ns -= step_ns;
    } else {
        SITE_MARK(site, MEMBER_CLOCK_JUMPED);
        victim->clock_offset_ns += step_ns * (1 + site_below(site, 2) * 1000);
    }
    machine_turn(victim);
}

static void slow_disks(struct site *site, struct machine *victim)
{
    SITE_MARK(site, MEMBER_DISK_SLOW);
    bool are_all = site_below(site, 3) == 0;
    for (struct machine *machine = site->machines; machine < site->machines + MACHINES; machine++)
        if (machine == victim || are_all) {
            machine->slow_until = site->now + draw_duration(site);
            machine->slow_ns = draw_duration(site) * (are_all ? 1 : 2);
        }
}

static void fill_disk(struct site *site, struct machine *victim)
{
    victim->full_until = site->now + draw_duration(site);
}

static uint64_t id_on_disk(const struct machine *machine)
{
    TREE_FOREACH (&machine->disk->records, node) {
        const struct group_item *item = &CONTAINER_OF(node, struct record, node)->item;
        if (strcmp(item->key, "meta") == 0)
            return group_get_u64(&(struct reader){(const char *)item->value + 8, 8, false});
    }
    return 0;
}

// Counts the seats whose disk is gone, if `victim` loses its own. -1: the roster is in flux.
static int count_lost(struct site *site, const struct machine *victim, size_t *ret_voters)
{
    const struct machine *leader = site_leader(site);
    if (leader == NULL || leader->group->roster_index > leader->group->commit ||
        !list_is_empty(&leader->group->changes))
        return -1;
    int lost = 0;
    const struct roster *roster = &leader->group->roster;
    for (size_t i = 0; i < roster->count; i++) {
        const struct machine *machine = &site->machines[roster->seats[i].address[1] - '0'];
        lost += machine == victim || id_on_disk(machine) != roster->seats[i].id;
    }
    *ret_voters = group_count_voters(leader->group, NULL, NULL);
    return lost;
}

// No group outlives the disks of a majority, so this spares one.
static void empty_disk(struct site *site, struct machine *victim)
{
    size_t voters = 0;
    int lost = count_lost(site, victim, &voters);
    if (lost < 0)
        return;
    const struct seat *seat = group_seat_at(&site_leader(site)->group->roster, victim->address);
    bool is_learner = seat != NULL && seat->role != GROUP_VOTER;
    if ((size_t)lost > (voters - !is_learner) / 2)
        return;
    SITE_MARK(site, MEMBER_DISK_EMPTIED);
    kill_one(site, victim);
    machine_empty_disk(victim);
}

// ---- the operator ----

static void on_changed(void *ctx, int result, const struct error *err)
{
    struct site *site = ctx;
    SITE_TRACE(site, "the change: %s", result < 0 ? err->text : "done");
    if (result < 0 && result != -ESTALE)
        SITE_MARK(site, MEMBER_CHANGE_REFUSED);
}

static void change_members(struct site *site, struct machine *victim)
{
    size_t voters = 0;
    struct machine *leader = site_leader(site);
    if (count_lost(site, NULL, &voters) != 0 || !is_awake(leader))
        return;
    const struct roster *roster = &leader->group->roster;
    struct machine *added = &site->machines[site_below(site, MACHINES)];
    int64_t kind = site_below(site, 3);
    bool adds = kind != 0, removes = kind != 1;
    // A member without a disk knows only its command line, which the operator keeps up to date.
    uint32_t listed = 0;
    for (size_t i = 0; i < roster->count; i++)
        listed |= 1U << (roster->seats[i].address[1] - '0');
    for (size_t i = 0; i < MACHINES; i++)
        site->machines[i].listed = listed;
    if (adds && !added->is_in_use) {
        added->is_in_use = true;
        machine_kill(added, false, draw_duration(site));
    }
    site->result->marks[MARK_MEMBER_ADDED] += adds;
    site->result->marks[MARK_MEMBER_REMOVED] += removes;
    SITE_TRACE(site, "add %s, remove %s", adds ? added->address : "-",
               removes ? victim->address : "-");
    group_change(leader->group, adds ? added->address : NULL, removes ? victim->address : NULL,
                 on_changed, site);
    machine_turn(leader);
}

static void on_handed_over(void *ctx, int result, const struct error *err)
{
    (void)result, (void)err;
    struct machine *machine = ctx;
    SITE_MARK(machine->site, MEMBER_HANDED_OVER);
    machine->dies_in_turn = site_below(machine->site, 2) == 0;
}

static void hand_over(struct site *site, struct machine *victim)
{
    (void)site;
    if (!is_awake(victim))
        return;
    group_hand_over(victim->group, on_handed_over, victim);
    machine_turn(victim);
}

static const struct {
    const char *name;
    void (*run)(struct site *site, struct machine *victim);
} faults[] = {
    {"kill", kill_one},
    {"power loss", lose_power},
    {"kill while voting", kill_voter},
    {"pause", pause_one},
    {"cut", cut},
    {"isolate", isolate},
    {"hint", hint_wrongly},
    {"clock", jump_clock},
    {"slow disk", slow_disks},
    {"full disk", fill_disk},
    {"empty disk", empty_disk},
    {"change", change_members},
    {"hand over", hand_over},
};

// ---- the phases ----

static void draw_world(struct site *site, size_t member_count)
{
    static const int64_t latencies_us[] = {200, 200, 2000, 30000};
    static const int64_t disks_ms[] = {1, 5, 5, 60};
    static const int64_t writes_ms[] = {30, 150, 150, 600};
    static const unsigned rates[] = {0, 0, 10, 100};
    site->latency_ns = latencies_us[site_below(site, 4)] * NS_PER_US;
    site->disk_ns = disks_ms[site_below(site, 4)] * NS_PER_MS;
    site->write_every_ns = writes_ms[site_below(site, 4)] * NS_PER_MS;
    site->lost_per_mille = rates[site_below(site, 4)];
    site->late_per_mille = rates[site_below(site, 4)];
    site->tuning.compact_entries = 2U << site_below(site, 6);
    site->tuning.part_size = (size_t)128 << site_below(site, 4);
    if (site_below(site, 2) == 0)
        site->tuning.election_timeout_ns = 700 * NS_PER_MS;
    if (site_below(site, 3) == 0) {
        SITE_MARK(site, GROUP_FOUNDED_WITH_STATE);
        site->founder = (int)site_below(site, (int64_t)member_count);
    }
    for (size_t i = 0; i < MACHINES; i++)
        site->machines[i].drift_ppm = site_below(site, 20001) - 10000;
    for (size_t i = 0; i < member_count; i++)
        machine_kill(&site->machines[i], false, 1 + site_below(site, 300 * NS_PER_MS));
}

// Each world has some kinds of faults only, so that each kind gets deep.
static void run_faults(struct site *site, int64_t count)
{
    uint64_t kinds = prng_u64(&site->prng);
    kinds |= UINT64_C(1) << site_below(site, ARRAY_COUNT(faults));
    while (count > 0) {
        size_t kind = (size_t)site_below(site, ARRAY_COUNT(faults));
        if (!(kinds & (UINT64_C(1) << kind)))
            continue;
        count--;
        site_run(site, site_below(site, site_below(site, 3) == 0 ? 50 * NS_PER_MS : 2 * NS_PER_S));
        struct machine *victim = pick_victim(site);
        SITE_TRACE(site, "FAULT %s: %s", faults[kind].name, victim->address);
        faults[kind].run(site, victim);
    }
}

static void end_faults(struct site *site)
{
    SITE_TRACE(site, "the faults end");
    memset(site->cut_until, 0, sizeof(site->cut_until));
    site->lost_per_mille = site->late_per_mille = 0;
    for (struct machine *machine = site->machines; machine < site->machines + MACHINES; machine++) {
        machine->slow_until = machine->full_until = 0;
        machine->dies_voting = false;
        if (machine->is_in_use)
            machine_start(machine);
    }
}

// A follower comes back with an old copy of its disk, and its leader notices.
static void roll_back(struct site *site, struct machine *machine, struct state **old)
{
    const struct machine *leader = site_leader(site);
    if (machine == leader || group_count_voters(leader->group, NULL, NULL) < 3)
        return;
    SITE_MARK(site, MEMBER_DISK_ROLLED_BACK);
    SITE_TRACE(site, "%s gets an old disk", machine->address);
    site_run(site, 3 * NS_PER_S); // late messages arrive
    machine_kill(machine, true, 1);
    machine_set_disk(machine, TAKE_PTR(*old));
    site_settle(site);
}

// All but one member are lost for ever, and come back as new machines.
static void recover(struct site *site)
{
    const struct roster *roster = &site_leader(site)->group->roster;
    if (roster->count == 1)
        return;
    const struct seat *seat = &roster->seats[site_below(site, (int64_t)roster->count)];
    struct machine *survivor = &site->machines[seat->address[1] - '0'];
    for (struct machine *machine = site->machines; machine < site->machines + MACHINES; machine++)
        if (machine != survivor && machine->is_in_use) {
            machine_kill(machine, true, 1 + site_below(site, 3 * NS_PER_S));
            machine_empty_disk(machine);
            machine->listed |= 1U << (survivor - site->machines);
        }
    machine_recover(survivor);
    SITE_MARK(site, GROUP_RECOVERED);
    SITE_TRACE(site, "%s recovers", survivor->address);
    site->group_id = 0;
    site->was_recovered = true;
    machine_turn(survivor);
    site_settle(site);
}

void sim_run_group(uint64_t seed, const struct sim_options *options, struct sim_result *result)
{
    struct site world, *site = &world;
    size_t member_count = seed % 3 == 0 ? 5 : 3;
    site_init(site, seed, member_count, result);
    site->trace = options->trace;
    draw_world(site, member_count);
    site_run(site, site_below(site, 2 * NS_PER_S));
    run_faults(site, 1 + site_below(site, 12));
    struct machine *copied = any_machine(site);
    struct state *old = machine_copy_disk(copied);
    run_faults(site, 1 + site_below(site, 12));
    site_run(site, draw_duration(site) / 2);
    end_faults(site);
    site_settle(site);
    int64_t ending = site_below(site, 16);
    if (ending < 2)
        site->write_every_ns = 0;
    if (ending == 0)
        roll_back(site, copied, &old);
    else if (ending == 1)
        recover(site);
    else if (ending == 2)
        site_play_past(site, site_below(site, 8 * NS_PER_S));
    else if (ending == 3)
        site_play_past(site, 15 * NS_PER_S + site_below(site, 10 * NS_PER_S));
    else if (ending == 4)
        site_play_flipped_bit(site);
    else if (ending == 5)
        site_play_old_members(site);
    else if (ending == 6)
        site_play_outages(site);
    group_state_free(old);
    result->simulated_ns += site->now;
    result->digest = site->digest;
    site_free(site);
}
