// SPDX-License-Identifier: Apache-2.0
//
// Decides which members' disks to trust. Raft trusts every disk, but a disk may be of another kind
// or group, damaged, or an old copy. A member whose disk conflicts with the others *stands aside*:
// it does not lead, vote or take entries, and remembers that. It destroys nothing. An operator then
// empties its disk, or recovers the group from that disk.

#include <string.h>

#include "base/log.h"
#include "group/internal.h"

#define COLD_BEATS 100 // after a start without a leader, an election waits this long for all voters
#define COMPARE_BEATS 10         // by then a member has compared its state with those that answer
#define LEAP (UINT64_C(1) << 20) // more terms than a group has between two starts

static void stand_aside(struct group *g, enum group_trouble reason)
{
    if (g->aside != GROUP_SOUND)
        return;
    log_error("This member takes no part in its group: %s", group_trouble_text(g, reason));
    g->aside = reason;
    g->is_meta_changed = true;
    g->leader.address[0] = '\0';
    g->hello_at = g->clock;
    group_fetch_stop(g);
    g->wanted_index = 0;
    group_engine_restart(g);
}

// ---- kinds and groups ----

bool group_peer_is_other_kind(const struct group *g, const struct peer *peer)
{
    return peer->is_other_kind && g->clock - peer->refused_at < g->tuning.election_timeout_ns;
}

static bool is_related(const struct group *g, const struct peer *peer)
{
    return (peer->said.descent.origin ?: peer->group_id) == (g->descent.origin ?: g->group_id);
}

// Whether the peer belongs to a group that a recovery has replaced with this one.
bool group_peer_is_ancestor(const struct group *g, const struct peer *peer)
{
    return peer->group_id != g->group_id && is_related(g, peer) &&
           peer->said.descent.recoveries < g->descent.recoveries;
}

static void supersede(struct group *g, uint64_t recoveries)
{
    if (recoveries <= g->descent.recoveries || recoveries <= g->superseded_by)
        return;
    g->superseded_by = recoveries;
    g->is_meta_changed = true;
    stand_aside(g, GROUP_SUPERSEDED);
}

static void meet_stranger(struct group *g, const struct peer *peer)
{
    if (is_related(g, peer))
        supersede(g, peer->said.descent.recoveries);
    else if (g->was_founded_alone && g->roster.count == 1 && peer->said.aside == GROUP_SOUND &&
             (peer->said.flags & HELLO_SEES_VOTER))
        stand_aside(g, GROUP_SECOND);
}

// ---- a member that has left, and comes back with its own state ----

bool group_has_left(const struct group *g, uint64_t group_id)
{
    return g->founding != NULL && g->left_id == group_id;
}

bool group_peer_has_left(const struct group *g, const struct peer *peer)
{
    return g->group_id != 0 && peer->said.left_id == g->group_id && group_peer_is_near(g, peer);
}

// ---- histories ----

// `theirs` is an entry that another member knows to be committed. Terms never fall along a log. So
// if this member has committed an entry of an earlier term there or later, the others have lost it.
static void check_history(struct group *g, struct point theirs)
{
    if (theirs.index != 0 && g->commit >= theirs.index &&
        group_log_term(g, g->commit) < theirs.term)
        stand_aside(g, GROUP_NEWER);
}

// Checks this log against a new leader, whose own entries must follow all that was committed.
static void check_leader(struct group *g, uint64_t term, uint64_t first_index)
{
    if (term >= g->term)
        check_history(g, (struct point){first_index, term});
}

// Returns a member that has committed entries beyond this member's log, or NULL.
const struct peer *group_trust_find_newer(const struct group *g)
{
    for (size_t i = 0; i < g->peer_count; i++) {
        const struct peer *peer = g->peers[i];
        if (group_peer_is_near(g, peer) && peer->group_id == g->group_id &&
            peer->said.aside == GROUP_SOUND && peer->said.commit.index > group_log_last(g))
            return peer;
    }
    return NULL;
}

// Whether no voter that answers has known a leader since its start. All of their disks may then be
// old copies.
static bool are_all_cold(const struct group *g)
{
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        const struct peer *peer = group_seat_peer(g, seat);
        if (peer != NULL && seat->role == GROUP_VOTER && group_seat_is_near(g, seat) &&
            !(peer->said.flags & HELLO_IS_COLD))
            return false;
    }
    return g->is_cold;
}

static const struct seat *find_silent_voter(const struct group *g)
{
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        const struct peer *peer = group_seat_peer(g, seat);
        if (peer != NULL && seat->role == GROUP_VOTER && !group_peer_is_near(g, peer))
            return seat;
    }
    return NULL;
}

// Returns the silent voter that an election still waits for, since its disk may be the newest.
const struct seat *group_trust_find_awaited(const struct group *g)
{
    return g->clock < COLD_BEATS * g->beat_ns && are_all_cold(g) ? find_silent_voter(g) : NULL;
}

// Returns a voter's seat at which a new member has a state of its own: a backup, or a fork of this
// group. Members that have just started cannot tell which state is newer.
const struct seat *group_trust_find_rival(const struct group *g)
{
    if (!are_all_cold(g))
        return NULL;
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        const struct peer *peer = group_seat_peer(g, seat);
        if (peer == NULL || seat->role != GROUP_VOTER)
            continue;
        if (peer->id == seat->id) // it has agreed to this group's founding
            continue;
        if (peer->group_id == 0 && (peer->said.flags & HELLO_HAS_FOUNDING))
            return seat;
    }
    return NULL;
}

// Whether a reachable voter has a longer log. It goes first, since its entries may be committed.
static bool has_longer_log_near(const struct group *g)
{
    uint64_t last = group_log_last(g), term = group_log_term(g, last);
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        const struct peer *peer = group_seat_peer(g, seat);
        if (peer == NULL || seat->role != GROUP_VOTER || !group_seat_is_near(g, seat))
            continue;
        if (peer->last_term != term ? peer->last_term > term : peer->last_index > last)
            return true;
    }
    return false;
}

bool group_trust_prepare_election(struct group *g)
{
    if (g->aside != GROUP_SOUND || group_trust_find_newer(g) != NULL)
        return false;
    if (!are_all_cold(g))
        return true;
    if (group_trust_find_rival(g) != NULL)
        return false;
    if (g->clock < COLD_BEATS * g->beat_ns)
        return find_silent_voter(g) == NULL && !has_longer_log_near(g);
    if (g->has_leapt || find_silent_voter(g) == NULL)
        return true;
    // Skip many terms, or old disks would reuse terms that the missing voter has seen. After this
    // leap, check_history can tell the two histories apart.
    log_warning("Electing a leader without %s, which has not answered since this member's start",
                find_silent_voter(g)->address);
    g->has_leapt = true;
    group_lead_adopt_term(g, g->term + LEAP);
    return false;
}

static void set_anchor(struct group *g, struct point anchor)
{
    g->is_meta_stale |= anchor.index != g->anchor.index;
    g->anchor = anchor;
}

void group_trust_follow(struct group *g, const struct hello *hello)
{
    if (!(hello->flags & HELLO_REIGNS))
        return;
    g->is_cold = false;
    set_anchor(g, hello->anchor);
}

// Keeps the anchor, across leaders and log compaction, until each voter has shown this history.
static void tend_anchor(struct group *g)
{
    bool is_missed = false;
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        const struct peer *peer = group_seat_peer(g, seat);
        is_missed |= peer != NULL && seat->role == GROUP_VOTER && peer->match < g->first_index;
    }
    if (!is_missed)
        set_anchor(g, (struct point){0});
    else if (g->anchor.index == 0)
        set_anchor(g, (struct point){g->first_index, g->term});
}

// ---- states ----

bool group_peer_differs(const struct peer *peer)
{
    return peer->compared.differs && peer->compared.id == peer->id;
}

void group_trust_mark(struct group *g)
{
    g->marks[g->applied % MARKS_MAX] = (struct state_mark){g->applied, group_state_hash(g->state)};
}

void group_trust_reset(struct group *g)
{
    memset(g->marks, 0, sizeof(g->marks));
    group_trust_mark(g);
    g->doubt_index = group_log_last(g);
    for (size_t i = 0; i < g->peer_count; i++)
        memset(&g->peers[i]->compared, 0, sizeof(g->peers[i]->compared));
}

static void compare(const struct group *g, struct peer *peer, struct state_mark theirs)
{
    const struct state_mark *ours = &g->marks[theirs.index % MARKS_MAX];
    if (theirs.hash == 0 || ours->index != theirs.index || theirs.index < peer->compared.index)
        return;
    if (ours->hash != theirs.hash && !peer->compared.differs)
        log_warning("The states of %s and of this member differ", peer->address);
    peer->compared.index = theirs.index;
    peer->compared.differs = ours->hash != theirs.hash;
}

static void note_state(const struct group *g, struct peer *peer)
{
    if (peer->compared.id != peer->id) {
        memset(&peer->compared, 0, sizeof(peer->compared));
        peer->compared.id = peer->id;
    }
    if (peer->said.state.index <= g->applied)
        compare(g, peer, peer->said.state);
    else if (peer->compared.awaited.index == 0)
        peer->compared.awaited = peer->said.state;
}

// Judges a state that was loaded from disk. It is in doubt until a quorum has the same state, and
// wrong if a quorum has a different state.
static void judge_state(struct group *g)
{
    // A leader's log may have lost a former leader's last entries.
    bool is_shorter = g->is_elected && g->first_index < g->doubt_index;
    uint64_t index = is_shorter ? g->first_index : g->doubt_index;
    size_t voters = 0, agreeing = 0, differing = 0;
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        const struct peer *peer = group_seat_peer(g, seat);
        if (seat->role != GROUP_VOTER)
            continue;
        voters++;
        agreeing += seat->id == g->id;
        if (peer == NULL || peer->id != seat->id || peer->group_id != g->group_id ||
            peer->said.aside != GROUP_SOUND)
            continue;
        if (group_peer_differs(peer))
            differing++;
        else if (peer->compared.index >= index)
            agreeing++;
    }
    if (differing > voters / 2)
        stand_aside(g, GROUP_DIFFERS);
    else if (agreeing > voters / 2)
        g->doubt_index = 0;
}

// Whether this member may send its state to another. A state in doubt may be the only one left, so
// it is held back only for the time of a comparison, or while a member has another.
bool group_trust_may_serve(const struct group *g)
{
    if (g->doubt_index == 0)
        return true;
    for (size_t i = 0; i < g->peer_count; i++) {
        const struct peer *peer = g->peers[i];
        if (group_peer_differs(peer) && peer->said.aside == GROUP_SOUND &&
            group_peer_is_near(g, peer))
            return false;
    }
    return g->clock >= COMPARE_BEATS * g->beat_ns;
}

void group_trust_run(struct group *g)
{
    if (g->group_id == 0 || g->aside != GROUP_SOUND)
        return;
    for (size_t i = 0; i < g->peer_count; i++) {
        struct peer *peer = g->peers[i];
        if (peer->compared.awaited.index != 0 && peer->compared.awaited.index <= g->applied) {
            compare(g, peer, peer->compared.awaited);
            peer->compared.awaited.index = 0;
        }
    }
    judge_state(g);
    if (g->is_elected && g->commit >= g->first_index)
        tend_anchor(g);
}

// ---- messages ----

void group_trust_describe(const struct group *g, const struct peer *peer, struct hello *hello)
{
    const struct seat *seat = group_seat_at(&g->roster, peer->address);
    hello->flags |= HELLO_TELLS_MORE | (g->is_cold ? HELLO_IS_COLD : 0) |
                    (group_disk_is_stuck(g) ? HELLO_IS_STUCK : 0) |
                    (seat != NULL && seat->role == GROUP_VOTER ? HELLO_SEES_VOTER : 0);
    hello->flags |= g->is_misplaced ? HELLO_IS_MISPLACED : 0;
    hello->kind = g->kind;
    hello->protocol = g->protocol;
    hello->stored_index = g->stored_index;
    hello->state = (struct state_mark){g->applied, group_state_hash(g->state)};
    hello->commit = (struct point){g->commit, group_log_term(g, g->commit)};
    hello->anchor = g->anchor;
    hello->first_index = g->is_elected ? g->first_index : 0;
    hello->wanted_index = g->wanted_index;
    hello->founding_hash = g->founding != NULL ? group_state_hash(g->founding) : 0;
    hello->left_id = g->founding != NULL ? g->left_id : 0;
    hello->aside = g->aside;
    hello->superseded_by = g->superseded_by;
    hello->descent = g->descent;
}

static void meet_fellow(struct group *g, struct peer *peer, uint64_t term)
{
    const struct hello *hello = &peer->said;
    if (hello->descent.recoveries > g->descent.recoveries) {
        g->descent = hello->descent;
        g->is_meta_changed = true;
    }
    supersede(g, hello->superseded_by);
    if (hello->aside != GROUP_SOUND)
        return;
    check_leader(g, term, hello->first_index);
    check_history(g, hello->anchor);
    check_history(g, hello->commit);
    if (g->aside == GROUP_SOUND)
        note_state(g, peer);
}

static void take_hello(struct group *g, struct peer *peer, const struct message *message)
{
    uint64_t kind = message->hello.kind;
    bool is_other_kind = kind != GROUP_OF_ANY && g->kind != GROUP_OF_ANY && kind != g->kind;
    if (is_other_kind && !peer->is_other_kind)
        log_warning("Refused %s as a member: %s", peer->address,
                    group_trouble_text(g, GROUP_OTHER_KIND));
    peer->is_other_kind = is_other_kind;
    if (is_other_kind) {
        peer->refused_at = g->clock;
        return;
    }
    peer->heard_at = g->clock;
    peer->id = message->from_id;
    peer->group_id = message->group_id;
    peer->last_index = message->hello.last_index;
    peer->last_term = message->hello.last_term;
    peer->lists_us = message->to_id != 0;
    peer->said = message->hello;
    if (g->group_id == 0 || message->group_id == 0)
        return;
    if (message->group_id == g->group_id)
        meet_fellow(g, peer, message->term);
    else
        meet_stranger(g, peer);
}

// Filters each incoming message. Returns false if it must change neither the term nor the log.
bool group_trust_admits(struct group *g, struct peer *peer, const struct message *message)
{
    if (message->type == MESSAGE_HELLO)
        take_hello(g, peer, message);
    if (peer->is_other_kind)
        return false;
    if (message->type == MESSAGE_APPEND && g->group_id != 0 && message->group_id == g->group_id) {
        check_leader(g, message->term, message->append.first_index);
        check_history(g, message->append.anchor);
    }
    // A member whose state may be wrong must not pass it on.
    if (group_peer_differs(peer) && peer->id == message->from_id && message->type == MESSAGE_PART)
        return false;
    return g->aside == GROUP_SOUND;
}
