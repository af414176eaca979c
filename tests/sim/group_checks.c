// SPDX-License-Identifier: Apache-2.0
//
// The leaders' writers, and what must hold in a group. Each batch builds on the state that its
// writer has loaded or written before, so the batches form a tree. All that any member applies must
// lie on one path of that tree, and a leader must load at least what was acknowledged.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "sim/group_world.h"

#define SETTLE_NS (60 * NS_PER_S)

// A claim that must be the same each time it is made for a term.
struct claim {
    uint64_t group_id, term, who, what;
};

static bool is_consistent(struct buf *claims, struct claim claim)
{
    for (size_t at = claims->size; at > 0; at -= sizeof(claim)) {
        struct claim old;
        memcpy(&old, claims->data + at - sizeof(old), sizeof(old));
        if (old.group_id == claim.group_id && old.term == claim.term && old.who == claim.who)
            return old.what == claim.what;
    }
    buf_append(claims, &claim, sizeof(claim));
    return true;
}

// ---- contents ----

static char filler(uint32_t writer, size_t key)
{
    return (char)(writer * KEYS + key);
}

static void put_value(struct buf *out, const struct contents *contents, size_t key)
{
    AUTO_FREE char *value = mem_alloc(contents->sizes[key] + 1);
    memset(value, filler(contents->writers[key], key), contents->sizes[key]);
    char name[] = {(char)('a' + key), '\0'};
    group_put_item(out, &(struct group_item){name, contents->writers[key] != 0 ? value : NULL,
                                             contents->sizes[key]});
}

void site_make_first_state(struct site *site, struct buf *out)
{
    struct contents *contents = &site->batches[0]->after;
    for (size_t key = 0; key < KEYS; key += 2) {
        contents->writers[key] = UINT32_MAX;
        contents->sizes[key] = (uint32_t)key * 30;
        put_value(out, contents, key);
    }
}

// Puts a batch and its forebears on the one path.
static void note_applied(struct machine *machine, const struct batch *batch)
{
    struct site *site = machine->site;
    size_t known = site->chain_count;
    if (batch->depth >= known) {
        site->chain_count = batch->depth + 1;
        site->chain = mem_realloc_array(site->chain, site->chain_count, sizeof(*site->chain));
    }
    for (; batch->depth >= known; batch = site->batches[batch->parent]) {
        site->chain[batch->depth] = batch->number;
        if (batch->is_forbidden)
            site_fail(site, "batch %u of a former leader was applied", batch->number);
        if (batch->has_failed)
            SITE_MARK(site, BATCH_FAILED_BUT_KEPT);
    }
    if (site->chain[batch->depth] != batch->number)
        site_fail(site, "%s has applied batch %u, but batch %u has that place in history",
                  machine->address, batch->number, site->chain[batch->depth]);
}

// Checks that the items are exactly the state after some batch, which becomes `seen`.
static void check_items(void *ctx, int result, const struct group_item *items, size_t count,
                        const struct error *err)
{
    (void)result, (void)err;
    struct machine *machine = ctx;
    struct site *site = machine->site;
    uint32_t tip = 0;
    if (count > 0 && strcmp(items[count - 1].key, "tip") == 0)
        memcpy(&tip, items[--count].value, sizeof(tip));
    const struct contents *contents = &site->batches[tip]->after;
    size_t at = 0;
    for (size_t key = 0; key < KEYS; key++) {
        if (contents->writers[key] == 0)
            continue;
        const char *value = at < count ? items[at].value : NULL;
        size_t size = contents->sizes[key];
        if (value == NULL || items[at].key[0] != (char)('a' + key) || items[at++].size != size ||
            (size > 0 && (value[0] != filler(contents->writers[key], key) ||
                          memcmp(value, value + 1, size - 1) != 0)))
            site_fail(site, "the state of %s after batch %u is wrong at key %c", machine->address,
                      tip, (char)('a' + key));
    }
    if (at != count)
        site_fail(site, "the state of %s after batch %u has too many keys", machine->address, tip);
    note_applied(machine, site->batches[tip]);
    machine->seen = tip;
}

// ---- the writer ----

static void on_loaded(void *ctx, int result, const struct group_item *items, size_t count,
                      const struct error *err)
{
    struct machine *machine = ctx;
    struct site *site = machine->site;
    if (result < 0 || site->has_liars)
        return;
    check_items(machine, result, items, count, err);
    SITE_TRACE(site, "%s has loaded batch %u", machine->address, machine->seen);
    if (site->batches[machine->seen]->depth < site->batches[machine->owed]->depth)
        site_fail(site, "%s leads with batch %u, but batch %u was acknowledged", machine->address,
                  machine->seen, machine->owed);
    machine->tip = machine->seen;
    machine->has_loaded = true;
    timer_set(&site->timers, &machine->on_write, site->now);
}

static void on_done(void *ctx, int result, const struct error *err)
{
    (void)err;
    struct batch *batch = ctx;
    struct site *site = batch->machine->site;
    SITE_TRACE(site, "batch %u: %d", batch->number, result);
    if (site->has_liars)
        return;
    if (batch->number < batch->machine->answered)
        site_fail(site, "batch %u was answered out of order", batch->number);
    batch->machine->answered = batch->number;
    batch->has_failed = result < 0;
    if (result < 0) {
        SITE_MARK(site, BATCH_FAILED);
        return;
    }
    SITE_MARK(site, BATCH_ACKNOWLEDGED);
    note_applied(batch->machine, batch);
    if (batch->depth > site->batches[site->acknowledged]->depth)
        site->acknowledged = batch->number;
}

// A former leader writes too, which must fail.
void site_write(struct machine *machine)
{
    struct site *site = machine->site;
    if (machine->is_leading && !machine->has_loaded)
        return;
    const struct batch *parent = site->batches[machine->tip];
    struct batch *batch = mem_alloc(sizeof(*batch));
    *batch = (struct batch){.machine = machine,
                            .number = (uint32_t)site->batch_count,
                            .parent = parent->number,
                            .depth = parent->depth + 1,
                            .is_forbidden = !machine->is_leading,
                            .after = parent->after};
    site->batches = mem_realloc_array(site->batches, site->batch_count + 1, sizeof(struct batch *));
    site->batches[site->batch_count++] = batch;
    machine->tip = batch->number;
    AUTO_BUF struct buf encoded = BUF_INIT;
    struct group_item items[4] = {{"tip", &batch->number, sizeof(batch->number)}};
    size_t count = 1, part_size = site->tuning.part_size ?: 1000;
    for (int64_t left = site_below(site, 4); left > 0; left--) {
        size_t key = (size_t)site_below(site, KEYS);
        int64_t size_max = site_below(site, 12) == 0 ? 3 * (int64_t)part_size : 20;
        batch->after.writers[key] = site_below(site, 4) == 0 ? 0 : batch->number;
        batch->after.sizes[key] = (uint32_t)site_below(site, size_max);
        put_value(&encoded, &batch->after, key);
    }
    if (encoded.size > part_size)
        SITE_MARK(site, BATCH_IN_PARTS);
    struct reader in = {encoded.data, encoded.size, false};
    while (in.left > 0)
        group_get_item(&in, &items[count++]);
    SITE_TRACE(site, "%s writes batch %u after %u", machine->address, batch->number, batch->parent);
    group_apply(machine->group, items, count, on_done, batch);
}

void site_on_leader(void *ctx, const struct group_leader *leader)
{
    struct machine *machine = ctx;
    struct site *site = machine->site;
    if (site->has_liars)
        return;
    SITE_TRACE(site, "%s is told: %s leads", machine->address, leader ? leader->address : "nobody");
    if (machine->is_leading && leader != NULL && leader->is_self)
        site_fail(site, "%s was not told that its reign had ended", machine->address);
    machine->is_leading = leader != NULL && leader->is_self;
    machine->has_loaded = false;
    buf_clear(&machine->told);
    if (leader == NULL)
        return;
    buf_append(&machine->told, leader->info, leader->info_size);
    struct claim claim = {machine->group->group_id, leader->term, 0, (uint64_t)leader->address[1]};
    if (strcmp(machine->told.data, leader->address) != 0 || !is_consistent(&site->reigns, claim))
        site_fail(site, "%s was told a wrong leader of term %" PRIu64, machine->address,
                  leader->term);
    if (!leader->is_self)
        return;
    if (machine->is_damaged)
        site_fail(site, "%s leads with a state that the group does not have", machine->address);
    if (site->group_id != 0 && site->group_id != machine->group->group_id)
        site_fail(site, "%s leads a second group", machine->address);
    site->group_id = machine->group->group_id;
    if (machine->has_led)
        SITE_MARK(site, MEMBER_LED_AGAIN);
    machine->has_led = true;
    machine->owed = site->acknowledged;
    group_load(machine->group, on_loaded, machine);
}

// ---- checks during the run ----

void site_check_message(struct machine *machine, const void *data, size_t size)
{
    struct site *site = machine->site;
    struct message message;
    uint8_t type = ((const uint8_t *)data)[1];
    if (!site->trace && type != MESSAGE_VOTE && type != MESSAGE_VOTED && type != MESSAGE_FETCH)
        return;
    if (group_get_message(data, size, &message, NULL) < 0)
        site_fail(site, "%s has sent a malformed message", machine->address);
    static const char *const names[] = {"",      "hello",     "append", "appended", "vote",
                                        "voted", "take over", "fetch",  "part"};
    const uint64_t *n = message.numbers;
    SITE_TRACE(site,
               "    %s, term %" PRIu64 ": %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64
               ", %zu bytes",
               names[type], message.term, n[0], n[1], n[2], n[3], n[4], message.size);
    if (type == MESSAGE_FETCH && message.group_id != 0)
        SITE_MARK(site, MEMBER_FETCHED_AGAIN);
    bool is_vote = type == MESSAGE_VOTE || (type == MESSAGE_VOTED && message.vote.is_granted);
    if (!is_vote || message.vote.is_trial)
        return;
    struct claim claim = {message.group_id, message.term, message.from_id,
                          type == MESSAGE_VOTE ? message.from_id : message.to_id};
    if (!is_consistent(&site->votes, claim))
        site_fail(site, "%s has voted twice in term %" PRIu64, machine->address, message.term);
    if (machine->dies_voting) {
        SITE_MARK(site, MEMBER_KILLED_VOTING);
        machine->dies_voting = false;
        machine->dies_in_turn = true;
    }
}

void site_check_turn(struct machine *machine)
{
    struct site *site = machine->site;
    const struct group *g = machine->group;
    if (g->aside != GROUP_SOUND && !machine->may_stand_aside && !site->was_recovered)
        site_fail(site, "%s stands aside: %s", machine->address, group_trouble_text(g, g->aside));
    if (g->is_elected && g->commit >= g->first_index && g->commit > g->stored_index)
        site_fail(site, "%s has committed an entry that its disk lacks", machine->address);
    if (g->group_id != 0 && g->applied != machine->checked_index && !site->has_other_keys &&
        !machine->is_damaged) {
        machine->checked_index = g->applied;
        group_state_show(g->state, check_items, machine);
    }
    if (!machine->is_leading)
        return;
    if (!group_has_lease(g, machine_now(machine))) {
        SITE_MARK(site, MEMBER_LEASE_LAPSED);
        return;
    }
    for (struct machine *other = site->machines; other < site->machines + MACHINES; other++)
        if (other != machine && other->is_leading &&
            group_has_lease(other->group, machine_now(other)))
            site_fail(site, "%s and %s both act as the leader", machine->address, other->address);
}

// ---- the end ----

// Returns what is still missing, or NULL.
static const char *find_unsettled(struct site *site)
{
    const struct machine *leader = site_leader(site);
    if (leader == NULL || !leader->has_loaded)
        return "a leader";
    if (site->acknowledged != leader->tip || !list_is_empty(&leader->group->changes))
        return "an acknowledgement";
    const struct roster *roster = &leader->group->roster;
    for (size_t i = 0; i < roster->count; i++) {
        const struct machine *member = &site->machines[roster->seats[i].address[1] - '0'];
        const struct group *g = member->group;
        if (g == NULL || g->id != roster->seats[i].id || roster->seats[i].role != GROUP_VOTER)
            return "a member's vote";
        if (g->applied != group_log_last(leader->group) || member->seen != leader->tip)
            return "a member's state";
        if (member->told.size == 0 || strcmp(member->told.data, leader->address) != 0)
            return "a member's knowledge of the leader";
        if (g->entry_count > 4 * (site->tuning.compact_entries ?: 1024) + 16)
            return "a member's log to be folded";
        if (member->write.size > 0)
            return "a member's write";
    }
    return NULL;
}

static void check_disk(struct machine *machine, uint32_t tip)
{
    struct site *site = machine->site;
    AUTO_FREE struct group_item *items = NULL;
    size_t count = machine_list_disk(machine, &items);
    struct error err;
    if (group_unpack(items, count, check_items, machine, &err) < 0 || machine->seen != tip)
        site_fail(site, "the disk of %s lacks batch %u", machine->address, tip);
    char prefix[32];
    snprintf(prefix, sizeof(prefix), "state/%016" PRIx64, machine->group->state->generation);
    for (size_t i = 0; i < count && machine->group->fetch == NULL; i++)
        if (items[i].key[0] == 's' && strncmp(items[i].key, prefix, strlen(prefix)) != 0)
            site_fail(site, "the disk of %s keeps the key %s", machine->address, items[i].key);
    if (machine->group->base > 1)
        SITE_MARK(site, MEMBER_LOG_FOLDED);
}

void site_settle(struct site *site)
{
    int64_t write_every_ns = site->write_every_ns, end = site->now + SETTLE_NS;
    site->write_every_ns = 0;
    struct machine *leader = NULL;
    uint64_t written_term = 0;
    for (const char *missing; (missing = find_unsettled(site)) != NULL || written_term == 0 ||
                              site_leader(site)->group->term != written_term;) {
        if (site->now > end)
            site_fail(site, "the group still waits for %s", missing != NULL ? missing : "a write");
        leader = site_leader(site);
        if (leader != NULL && leader->has_loaded && leader->group->term != written_term) {
            written_term = leader->group->term;
            site_write(leader);
            machine_turn(leader);
        }
        site_run(site, 50 * NS_PER_MS);
    }
    leader = site_leader(site);
    const struct roster *roster = &leader->group->roster;
    for (size_t i = 0; i < roster->count; i++)
        check_disk(&site->machines[roster->seats[i].address[1] - '0'], leader->tip);
    site->write_every_ns = write_every_ns;
    timer_set(&site->timers, &leader->on_write, site->now + write_every_ns);
}
