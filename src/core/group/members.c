// SPDX-License-Identifier: Apache-2.0
//
// The members: founding a group, the leader's changes of the roster, and recovery from the last
// survivor.

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "group/internal.h"

#define QUIET_BEATS 3 // a new member listens this long for an existing group before it founds one
#define LONE_QUIET_BEATS 8 // the same if it lists nobody to ask; the others call it less often

uint64_t group_draw_id(struct group *g)
{
    return (prng_u64(&g->prng) >> 2) | 1;
}

struct peer *group_peer_find(const struct group *g, const char *address)
{
    for (size_t i = 0; i < g->peer_count; i++)
        if (strcmp(g->peers[i]->address, address) == 0)
            return g->peers[i];
    return NULL;
}

// When the table is full, the stranger that has been silent longest makes room.
struct peer *group_peer_get(struct group *g, const char *address)
{
    struct peer *peer = group_peer_find(g, address);
    if (peer != NULL)
        return peer;
    if (g->peer_count < PEERS_MAX) {
        peer = g->peers[g->peer_count++] = mem_alloc(sizeof(*peer));
    } else {
        for (size_t i = 0; i < g->peer_count; i++) {
            struct peer *other = g->peers[i];
            if (!group_seat_at(&g->roster, other->address) &&
                !group_seat_at(&g->listed, other->address) &&
                (peer == NULL || other->heard_at < peer->heard_at))
                peer = other;
        }
        CHECK(peer != NULL);
        group_snapshot_drop(peer);
    }
    *peer = (struct peer){.heard_at = NEVER,
                          .refused_at = NEVER,
                          .reply.asked_at = NEVER,
                          .reply.slow_since = NEVER,
                          .promised_at = NEVER};
    snprintf(peer->address, sizeof(peer->address), "%s", address);
    return peer;
}

bool group_peer_is_near(const struct group *g, const struct peer *peer)
{
    return peer != NULL && g->clock - peer->heard_at < g->tuning.election_timeout_ns;
}

// The newest seat with this address.
const struct seat *group_seat_at(const struct roster *roster, const char *address)
{
    for (size_t i = roster->count; i-- > 0;)
        if (strcmp(roster->seats[i].address, address) == 0)
            return &roster->seats[i];
    return NULL;
}

const struct seat *group_seat_of(const struct roster *roster, uint64_t id)
{
    for (size_t i = 0; i < roster->count; i++)
        if (roster->seats[i].id == id)
            return &roster->seats[i];
    return NULL;
}

// NULL for this member's own seat, and for one that a newer seat has replaced.
struct peer *group_seat_peer(const struct group *g, const struct seat *seat)
{
    for (size_t i = 0; i < g->peer_count; i++)
        if (g->peers[i]->seat_id == seat->id)
            return g->peers[i];
    return NULL;
}

bool group_is_voter(const struct group *g)
{
    const struct seat *seat = group_seat_of(&g->roster, g->id);
    return seat != NULL && seat->role == GROUP_VOTER;
}

// Whether the seat's member could help to elect a leader now.
bool group_seat_is_near(const struct group *g, const struct seat *seat)
{
    const struct peer *peer = group_seat_peer(g, seat);
    if (seat->id == g->id)
        return g->aside == GROUP_SOUND;
    if (!group_peer_is_near(g, peer) || peer->id != seat->id || peer->group_id != g->group_id)
        return false;
    return peer->said.aside == GROUP_SOUND && !group_peer_differs(peer);
}

// Counts the voters, apart from the address `without`, and those of them that answer.
size_t group_count_voters(const struct group *g, const char *without, size_t *ret_near)
{
    size_t voters = 0, near = 0;
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        if (seat->role != GROUP_VOTER || (without != NULL && strcmp(seat->address, without) == 0))
            continue;
        voters++;
        near += group_seat_is_near(g, seat);
    }
    if (ret_near != NULL)
        *ret_near = near;
    return voters;
}

void group_members_on_roster(struct group *g)
{
    g->roster_changed_at = g->now;
    for (size_t i = 0; i < g->roster.count; i++)
        if (strcmp(g->roster.seats[i].address, g->address) != 0)
            group_peer_get(g, g->roster.seats[i].address);
    for (size_t i = 0; i < g->peer_count; i++) {
        struct peer *peer = g->peers[i];
        const struct seat *seat = group_seat_at(&g->roster, peer->address);
        uint64_t id = seat != NULL ? seat->id : 0;
        if (peer->seat_id != id) {
            peer->seat_id = id;
            peer->match = peer->cut = peer->sent_index = 0;
            peer->promised_at = NEVER;
        }
    }
}

// ---- founding ----

// Whether the peer has lately answered a hello of this process. An older answer may come from a
// disk that is gone.
bool group_peer_has_replied(const struct group *g, const struct peer *peer)
{
    return peer->reply.asked_at >= g->roster_changed_at && peer->reply.id == peer->id &&
           g->now - peer->reply.asked_at < g->tuning.election_timeout_ns;
}

const struct peer *group_find_existing(const struct group *g)
{
    for (size_t i = 0; i < g->peer_count; i++) {
        const struct peer *peer = g->peers[i];
        if (peer->group_id != 0 && group_peer_is_near(g, peer) &&
            (peer->lists_us || group_seat_at(&g->listed, peer->address) != NULL))
            return peer;
    }
    return NULL;
}

// Whether two listed members bring different first states. A release that names no hash may bring
// any.
bool group_foundings_differ(const struct group *g)
{
    bool is_known = g->founding != NULL;
    uint64_t hash = is_known ? group_state_hash(g->founding) : 0;
    for (size_t i = 0; i < g->listed.count; i++) {
        const struct peer *peer = group_peer_find(g, g->listed.seats[i].address);
        if (peer == NULL || !group_peer_has_replied(g, peer) ||
            !(peer->reply.flags & HELLO_HAS_FOUNDING))
            continue;
        if (is_known && (hash == 0 || peer->reply.founding_hash != hash))
            return true;
        is_known = true;
        hash = peer->reply.founding_hash;
    }
    return false;
}

// All listed members must say that they are new and have the same list. One of them then makes the
// first state, with their ids as the voters; the others fetch it. Each id joins one group only.
void group_members_found(struct group *g)
{
    int64_t quiet_ns = (g->listed.count == 1 ? LONE_QUIET_BEATS : QUIET_BEATS) * g->beat_ns;
    if (g->clock < quiet_ns || g->fetch != NULL || group_find_existing(g) != NULL ||
        group_foundings_differ(g))
        return;
    struct roster roster = g->listed;
    for (size_t i = 0; i < roster.count; i++) {
        struct seat *seat = &roster.seats[i];
        const struct peer *peer = group_peer_find(g, seat->address);
        uint64_t id = peer != NULL ? peer->reply.id : g->id;
        if (group_seat_of(&roster, id) != NULL)
            return;
        seat->id = id;
        if (peer == NULL)
            continue;
        // The founder is the first member that has a state to start from, or else the first.
        bool has_founding = (peer->reply.flags & HELLO_HAS_FOUNDING) != 0;
        bool is_before =
            has_founding != g->has_founding ? has_founding : strcmp(peer->address, g->address) < 0;
        if (!group_peer_has_replied(g, peer) || peer->reply.group_id != 0 ||
            peer->reply.list_hash != g->list_hash || is_before)
            return;
    }
    struct state *state = g->founding != NULL ? TAKE_PTR(g->founding) : group_state_new(0);
    state->generation = ++g->generation;
    TREE_FOREACH (&state->records, node)
        group_log_store(g, state, &CONTAINER_OF(node, struct record, node)->item);
    log_info("Founding a group of %zu members, with %u keys", roster.count, state->records.count);
    g->group_id = group_draw_id(g);
    g->term = 1;
    g->has_founding = false;
    g->has_founded = true;
    g->was_founded_alone = roster.count == 1;
    g->hello_at = g->stand_at = g->clock;
    group_log_reset(g, state, 1, 1, &roster);
    g->doubt_index = 0;
    group_log_save_vote(g);
    group_engine_restart(g);
}

// ---- the leader's changes, one seat at a time ----

// Brings one seat a step closer to what answers at its address. True: other entries must wait.
static bool tend(struct group *g, size_t position)
{
    const struct seat *seat = &g->roster.seats[position];
    const struct peer *peer = group_seat_peer(g, seat);
    if (seat->id == g->id)
        return false;
    if (peer == NULL) {
        group_engine_remove(g, position);
        return true;
    }
    if (!group_peer_has_replied(g, peer) ||
        (peer->reply.group_id != 0 && peer->reply.group_id != g->group_id))
        return false;
    if (group_peer_has_left(g, peer))
        return false;
    if (peer->reply.id != seat->id) {
        if (g->roster.count == ROSTER_MAX || group_seat_of(&g->roster, peer->reply.id) != NULL)
            return false;
        log_info("The member %s is new or has lost its disk; it gets a vote when it has caught up",
                 peer->address);
        group_engine_add(g, peer->reply.id, peer->address);
        return true;
    }
    if (seat->role == GROUP_AWAITED) {
        group_engine_assign(g, position, GROUP_LEARNER);
        return true;
    }
    if (seat->role == GROUP_VOTER || peer->match + 8 + g->tuning.compact_entries / 16 < g->commit)
        return false;
    if (group_peer_differs(peer))
        return false;
    if (peer->match == g->commit) {
        log_info("The member %s has caught up, and gets a vote", peer->address);
        group_engine_assign(g, position, GROUP_VOTER);
        return true;
    }
    // Under steady load a learner is always a little behind. Now and then the others wait for it.
    if (g->clock > g->hold_until + g->tuning.election_timeout_ns)
        g->hold_until = g->clock + 2 * g->beat_ns;
    return g->clock < g->hold_until;
}

static bool refuse(struct group *g, struct request *request)
{
    const char *added = request->added, *removed = request->removed;
    bool is_new = added != NULL && group_seat_at(&g->roster, added) == NULL;
    bool is_listed = removed != NULL && group_seat_at(&g->roster, removed) != NULL;
    size_t near, voters = group_count_voters(g, removed, &near);
    const struct peer *peer = is_new ? group_peer_find(g, added) : NULL;
    if (peer != NULL && group_peer_is_other_kind(g, peer))
        group_request_end(g, request, -EPERM, "%s cannot be a member: %s", added,
                          group_trouble_text(g, GROUP_OTHER_KIND));
    else if (added != NULL && !is_new && !is_listed)
        group_request_end(g, request, -EEXIST, "%s is a member already", added);
    else if (removed != NULL && !is_listed)
        group_request_end(g, request, -ENOENT, "%s is not a member", removed);
    else if (is_new && g->roster.count >= GROUP_MEMBERS_MAX)
        group_request_end(g, request, -E2BIG, "A group has at most %d members; remove one first",
                          GROUP_MEMBERS_MAX);
    else if (voters == 0)
        group_request_end(g, request, -EPERM, "%s is the only member with a vote", removed);
    else if (removed != NULL && near <= voters / 2)
        group_request_end(g, request, -EPERM,
                          "Without %s, only %zu of %zu voters would answer, which is no quorum",
                          removed, near, voters);
    else if (removed != NULL && strcmp(removed, g->address) == 0)
        group_lead_leave(g);
    else
        return false;
    return true;
}

static bool change(struct group *g, struct request *request)
{
    if (request->index == 0 && refuse(g, request))
        return g->is_leaving;
    request->index = group_log_last(g);
    if (request->added != NULL && group_seat_at(&g->roster, request->added) == NULL) {
        // This id belongs to nobody. Whoever answers at the address replaces it.
        group_engine_add(g, group_draw_id(g), request->added);
        return true;
    }
    const struct seat *seat =
        request->removed != NULL ? group_seat_at(&g->roster, request->removed) : NULL;
    if (seat != NULL)
        group_engine_remove(g, (size_t)(seat - g->roster.seats));
    else
        group_request_end(g, request, 0, "The members have changed");
    return seat != NULL;
}

bool group_members_step(struct group *g)
{
    // A replaced seat goes first: a voter that is gone for ever only makes a majority harder.
    for (size_t i = 0; i < g->roster.count; i++)
        if (group_seat_peer(g, &g->roster.seats[i]) == NULL && tend(g, i))
            return true;
    if (!list_is_empty(&g->changes) && change(g, LIST_ENTRY(g->changes.next, struct request, link)))
        return true;
    for (size_t i = 0; i < g->roster.count; i++)
        if (tend(g, i))
            return true;
    return false;
}

// ---- recovery ----

static int check_recovery(const struct group *g, struct error *err)
{
    size_t near, voters = group_count_voters(g, NULL, &near);
    uint64_t last = group_log_last(g), last_term = group_log_term(g, last);
    if (g->group_id == 0)
        return error_set(err, -ENOENT, "This member has not joined a group, so it has no state");
    if (g->reign != 0 ? near > voters / 2 : g->leader.address[0] != '\0')
        return error_set(err, -EBUSY, "The group has a leader, %s",
                         g->reign != 0 ? g->address : g->leader.address);
    if (near > voters / 2)
        return error_set(err, -EBUSY, "%zu of %zu voters answer, and can elect a leader", near,
                         voters);
    if (g->clock < g->claimed_until)
        return error_set(err, -EBUSY,
                         "The leader of another group lists this member, probably after a "
                         "recovery. Stop that leader, or start this member " AFRESH);
    if (g->clock < g->tuning.election_timeout_ns)
        return error_set(err, -EBUSY,
                         "This member has just started, and still looks for the others. "
                         "Try again in some seconds");
    for (size_t i = 0; i < g->peer_count; i++) {
        const struct peer *peer = g->peers[i];
        // Between two histories, the operator chooses.
        if (g->aside == GROUP_NEWER || peer->said.aside == GROUP_NEWER ||
            peer->said.aside == GROUP_DIFFERS || group_peer_differs(peer))
            continue;
        if (group_peer_is_near(g, peer) && peer->group_id == g->group_id &&
            (peer->last_term != last_term ? peer->last_term > last_term : peer->last_index > last))
            return error_set(err, -EBUSY, "%s has newer changes; recover from that member",
                             peer->address);
    }
    return 0;
}

int group_recover(struct group *g, int64_t now, struct error *err)
{
    group_set_time(g, now);
    int r = check_recovery(g, err);
    if (r < 0)
        return r;
    struct roster roster = g->listed;
    for (size_t i = 0; i < roster.count; i++) {
        bool is_self = strcmp(roster.seats[i].address, g->address) == 0;
        roster.seats[i].id = is_self ? g->id : group_draw_id(g);
        roster.seats[i].role = is_self ? GROUP_VOTER : GROUP_AWAITED;
    }
    // The new id keeps out former members, whose logs may differ from this one. The descent tells
    // them that they are superseded.
    uint64_t known =
        g->descent.recoveries > g->superseded_by ? g->descent.recoveries : g->superseded_by;
    g->descent = (struct descent){g->descent.origin ?: g->group_id, known + 1, group_log_last(g)};
    g->aside = GROUP_SOUND;
    g->superseded_by = g->doubt_index = 0;
    g->was_founded_alone = false;
    g->group_id = group_draw_id(g);
    g->term++;
    group_log_save_vote(g);
    group_fetch_stop(g);
    group_log_append(g, group_entry_of_roster(g->term, &roster));
    group_engine_restart(g);
    return 0;
}
