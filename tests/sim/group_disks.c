// SPDX-License-Identifier: Apache-2.0
//
// Disks that must not be trusted: from the past, with a flipped bit, or from before a recovery.
// Each story ends with the operator's way out. Sound disks must never be taken for those.

#include <string.h>

#include "sim/group_world.h"

#define IN_TIME_NS (9 * NS_PER_S) // a member that is this late is still waited for

static bool is_member(const struct roster *roster, const struct machine *machine)
{
    return group_seat_at(roster, machine->address) != NULL;
}

// Ends the writes, and lets late messages arrive. Returns the members.
static struct roster calm_down(struct site *site)
{
    site->write_every_ns = 0;
    site_run(site, 3 * NS_PER_S);
    site_settle(site);
    site_run(site, NS_PER_S);
    return site_leader(site)->group->roster;
}

static struct machine *pick_member(struct site *site, const struct roster *roster)
{
    const struct seat *seat = &roster->seats[site_below(site, (int64_t)roster->count)];
    return &site->machines[seat->address[1] - '0'];
}

static void write_some(struct site *site)
{
    site->write_every_ns = 50 * NS_PER_MS;
    site_settle(site);
    site_run(site, site_below(site, 3 * NS_PER_S));
    if (site_below(site, 2) == 0 && site_leader(site) != NULL)
        machine_kill(site_leader(site), true, NS_PER_S);
    site_run(site, NS_PER_S);
}

static void wait_until_aside(struct machine *machine, enum group_trouble reason)
{
    for (int tries = 0; machine->group == NULL || machine->group->aside != reason; tries++) {
        if (tries == 300)
            site_fail(machine->site, "%s does not stand aside", machine->address);
        site_run(machine->site, 100 * NS_PER_MS);
    }
}

static void wipe(struct machine *machine)
{
    machine_kill(machine, true, 1);
    machine_empty_disk(machine);
}

static void add_up(void *ctx, int result, const struct group_item *items, size_t count,
                   const struct error *err)
{
    (void)result, (void)err;
    struct state *state = group_state_new(0);
    for (size_t i = 0; i < count; i++)
        group_state_set(state, &items[i]);
    *(uint64_t *)ctx = group_state_hash(state);
    group_state_free(state);
}

// Of the state with all entries of the log. 0: the disk cannot be read.
static uint64_t hash_disk(const struct machine *machine)
{
    AUTO_FREE struct group_item *items = NULL;
    size_t count = machine_list_disk(machine, &items);
    uint64_t hash = 0;
    group_unpack(items, count, add_up, &hash, NULL);
    return hash;
}

// ---- disks from the past ----

struct machine *site_turn_back(struct site *site, int64_t late_ns)
{
    const struct roster roster = calm_down(site);
    struct machine *newest = pick_member(site, &roster);
    struct state *old[MACHINES] = {0};
    uint32_t old_tip = site->acknowledged;
    for (size_t i = 0; i < MACHINES; i++)
        if (is_member(&roster, &site->machines[i]) && &site->machines[i] != newest)
            old[i] = machine_copy_disk(&site->machines[i]);
    write_some(site);
    calm_down(site);
    SITE_TRACE(site, "all but %s get old disks", newest->address);
    for (size_t i = 0; i < MACHINES; i++) {
        machine_kill(&site->machines[i], false, old[i] != NULL ? NS_PER_S / 2 : 0);
        if (old[i] != NULL)
            machine_set_disk(&site->machines[i], old[i]);
    }
    if (late_ns > IN_TIME_NS) { // nothing can keep the others from a history of their own
        site->acknowledged = old_tip;
        site->chain_count = site->batches[old_tip]->depth + 1;
        newest->is_damaged = newest->may_stand_aside = true;
    }
    site_run(site, NS_PER_S / 2 + late_ns);
    return newest;
}

void site_play_past(struct site *site, int64_t late_ns)
{
    if (site_leader(site)->group->roster.count < 3)
        return;
    struct machine *newest = site_turn_back(site, late_ns);
    if (late_ns <= IN_TIME_NS) {
        SITE_MARK(site, NEWEST_DISK_IN_TIME);
        machine_start(newest);
        site_settle(site);
        return;
    }
    SITE_MARK(site, NEWEST_DISK_TOO_LATE);
    uint64_t hash = hash_disk(newest);
    // The others write past its log, and may elect further leaders.
    for (int64_t rounds = site_below(site, 3); rounds > 0; rounds--) {
        site->write_every_ns = 20 * NS_PER_MS;
        if (site_leader(site) != NULL)
            machine_kill(site_leader(site), true, 1);
        site_run(site, 5 * NS_PER_S);
    }
    for (int tries = 0; site_leader(site) == NULL; tries++) {
        if (tries == 600)
            site_fail(site, "the old disks elect no leader");
        site_run(site, 100 * NS_PER_MS);
    }
    machine_start(newest);
    wait_until_aside(newest, GROUP_NEWER);
    site_run(site, 2 * NS_PER_S);
    if (hash_disk(newest) != hash)
        site_fail(site, "the newest disk, that of %s, was overwritten", newest->address);
    wipe(newest);
    site_settle(site);
}

// ---- sound disks that may look like those ----

// Leaves `meta` as the first releases write it.
static void downgrade(struct machine *machine)
{
    AUTO_FREE struct group_item *items = NULL;
    size_t count = machine_list_disk(machine, &items);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(items[i].key, "meta") != 0)
            continue;
        struct reader in = {items[i].value, items[i].size, false};
        struct roster roster;
        for (int numbers = 0; numbers < 9; numbers++)
            group_get_u64(&in);
        group_get_address(&in);
        if (!group_get_roster(&in, &roster))
            return;
        AUTO_FREE void *value = mem_dup(items[i].value, items[i].size);
        group_state_set(machine->disk,
                        &(struct group_item){"meta", value, items[i].size - in.left});
        return;
    }
}

void site_play_outages(struct site *site)
{
    const struct roster roster = site_leader(site)->group->roster;
    SITE_MARK(site, MEMBERS_CAME_LATE);
    site->write_every_ns = 100 * NS_PER_MS;
    for (int64_t rounds = 1 + site_below(site, 3); rounds > 0; rounds--) {
        site_run(site, site_below(site, NS_PER_S));
        SITE_TRACE(site, "all lose power, and a minority stays off");
        for (size_t i = 0; i < MACHINES; i++) {
            struct machine *machine = &site->machines[i];
            if (!is_member(&roster, machine))
                continue;
            machine_kill(machine, false, 1 + site_below(site, NS_PER_S));
            if (site_below(site, 4) == 0)
                downgrade(machine);
        }
        for (size_t late = (roster.count - 1) / 2; late > 0; late--)
            machine_kill(pick_member(site, &roster), false, 0);
        for (int tries = 0; site_leader(site) == NULL; tries++) {
            if (tries == 600)
                site_fail(site, "a majority of sound disks elects no leader");
            site_run(site, 100 * NS_PER_MS);
        }
    }
    for (size_t i = 0; i < MACHINES; i++)
        if (is_member(&roster, &site->machines[i]))
            machine_start(&site->machines[i]);
    site_settle(site);
}

// ---- a flipped bit ----

bool machine_flip_bit(struct machine *machine)
{
    struct site *site = machine->site;
    uint64_t sound = hash_disk(machine);
    for (int tries = 0; tries < 200; tries++) {
        AUTO_FREE struct group_item *items = NULL;
        size_t count = machine_list_disk(machine, &items);
        struct group_item item = items[site_below(site, (int64_t)count)];
        // The store's checksums guard the rest. This is damage that no checksum has seen.
        size_t head = item.key[0] == 'l' ? ENTRY_HEAD : 0;
        if (item.key[0] == 'm' || item.size <= head)
            continue;
        AUTO_FREE char *key = mem_strdup(item.key);
        AUTO_FREE uint8_t *value = mem_dup(item.value, item.size);
        size_t at = head + (size_t)site_below(site, (int64_t)(item.size - head));
        uint8_t bit = (uint8_t)(1 << site_below(site, 8));
        item = (struct group_item){key, value, item.size};
        value[at] ^= bit;
        group_state_set(machine->disk, &item);
        uint64_t hash = hash_disk(machine);
        if (hash != 0 && hash != sound) {
            machine->is_damaged = machine->may_stand_aside = true;
            return true;
        }
        value[at] ^= bit;
        group_state_set(machine->disk, &item);
    }
    return false;
}

void site_play_flipped_bit(struct site *site)
{
    if (site_leader(site)->group->roster.count < 3)
        return;
    const struct roster roster = calm_down(site);
    struct machine *victim = pick_member(site, &roster), *other = pick_member(site, &roster);
    machine_kill(victim, true, 1);
    if (!machine_flip_bit(victim)) {
        site_settle(site);
        return;
    }
    SITE_MARK(site, MEMBER_BIT_FLIPPED);
    SITE_TRACE(site, "a bit flips on the disk of %s", victim->address);
    // The others start later, so that the victim would stand first.
    bool do_all_start = site_below(site, 2) == 0;
    for (size_t i = 0; i < MACHINES && do_all_start; i++)
        if (is_member(&roster, &site->machines[i]) && &site->machines[i] != victim)
            machine_kill(&site->machines[i], true, 1 + site_below(site, NS_PER_S));
    if (roster.count >= 5 && other != victim) // it must not get its state from the victim
        wipe(other);
    wait_until_aside(victim, GROUP_DIFFERS);
    site_run(site, 3 * NS_PER_S);
    wipe(victim);
    site_settle(site);
}

// ---- members from before a recovery ----

void machine_recover(struct machine *machine)
{
    struct error err = {0};
    // It may be down for a moment, after a late handover.
    for (int tries = 0;
         machine->group == NULL || group_recover(machine->group, machine_now(machine), &err) < 0;
         tries++) {
        if (tries == 100)
            site_fail(machine->site, "%s cannot recover: %s", machine->address, err.text);
        site_run(machine->site, 100 * NS_PER_MS);
    }
}

void site_play_old_members(struct site *site)
{
    if (site_leader(site)->group->roster.count < 3)
        return;
    const struct roster roster = calm_down(site);
    struct machine *survivor = pick_member(site, &roster);
    for (size_t i = 0; i < MACHINES; i++)
        if (&site->machines[i] != survivor)
            machine_kill(&site->machines[i], true, 0);
    machine_recover(survivor);
    SITE_MARK(site, GROUP_SUPERSEDED);
    site->group_id = 0;
    site->was_recovered = true;
    machine_turn(survivor);
    site_run(site, NS_PER_S);
    // The others return, and then all start again, but the new leader comes last.
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; i < MACHINES; i++)
            if (is_member(&roster, &site->machines[i]) && &site->machines[i] != survivor)
                machine_kill(&site->machines[i], true, 1);
        site_run(site, round == 0 ? 3 * NS_PER_S : 15 * NS_PER_S);
        machine_kill(survivor, true, round == 0 ? 0 : 1);
    }
    for (struct machine *machine = site->machines; machine < site->machines + MACHINES; machine++)
        if (machine != survivor && machine->is_in_use) {
            wipe(machine);
            machine->listed |= 1U << (survivor - site->machines);
        }
    site_settle(site);
}
