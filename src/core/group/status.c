// SPDX-License-Identifier: Apache-2.0
//
// Describes the group for operators: its members, their problems, and why no member leads.

#include <string.h>

#include "base/timer.h"
#include "group/internal.h"

#define STUCK_BEATS 20   // a write that takes longer shows as a trouble
#define LASTING_BEATS 10 // so do late answers and missing entries that last this long

// ---- troubles ----

bool group_disk_is_stuck(const struct group *g)
{
    return g->writes_done < g->writes_started &&
           g->clock - g->write_started_at > STUCK_BEATS * g->beat_ns;
}

void group_set_misplaced(struct group *g, bool is_misplaced)
{
    g->is_misplaced = is_misplaced;
}

void group_status_sample(struct group *g)
{
    if (g->clock - g->sampled_at < LASTING_BEATS * g->beat_ns)
        return;
    g->sampled_at = g->clock;
    g->old_commits[0] = g->old_commits[1];
    g->old_commits[1] = g->reign != 0 ? g->commit : 0;
}

static bool is_foreign(const struct group *g, const struct peer *peer)
{
    return g->group_id != 0 && peer->group_id != 0 && peer->group_id != g->group_id;
}

static bool is_slow(const struct group *g, const struct peer *peer)
{
    return peer->reply.slow_since != NEVER &&
           peer->reply.came_at - peer->reply.slow_since >= LASTING_BEATS * g->beat_ns;
}

// Returns a reachable member of the group that this member has left, or NULL.
static const struct peer *find_left_fellow(const struct group *g)
{
    for (size_t i = 0; i < g->peer_count; i++) {
        const struct peer *peer = g->peers[i];
        if (peer->group_id != 0 && group_has_left(g, peer->group_id) && group_peer_is_near(g, peer))
            return peer;
    }
    return NULL;
}

// `peer` is NULL for this member.
static enum group_trouble find_trouble(const struct group *g, const struct seat *seat,
                                       const struct peer *peer)
{
    if (peer == NULL && g->aside != GROUP_SOUND)
        return g->aside;
    if (peer == NULL && find_left_fellow(g) != NULL)
        return GROUP_LEFT;
    if (peer == NULL && g->is_misplaced)
        return GROUP_MISPLACED;
    if (peer == NULL)
        return group_disk_is_stuck(g) ? GROUP_STUCK : GROUP_SOUND;
    if (group_peer_is_other_kind(g, peer))
        return GROUP_OTHER_KIND;
    if (is_foreign(g, peer))
        return GROUP_FOREIGN;
    if (!group_peer_is_near(g, peer))
        return GROUP_SOUND;
    if (group_peer_has_left(g, peer))
        return GROUP_LEFT;
    if (peer->said.aside != GROUP_SOUND)
        return peer->said.aside < GROUP_DIFFERS ? (enum group_trouble)peer->said.aside
                                                : GROUP_DIFFERS;
    if (group_peer_differs(peer) && g->aside == GROUP_SOUND)
        return GROUP_DIFFERS;
    if (peer->said.flags & HELLO_IS_MISPLACED)
        return GROUP_MISPLACED;
    if (peer->said.flags & HELLO_IS_STUCK)
        return GROUP_STUCK;
    if (is_slow(g, peer))
        return GROUP_SLOW;
    if (seat->role == GROUP_VOTER && peer->id == seat->id && peer->match < g->old_commits[0])
        return GROUP_BEHIND;
    return GROUP_SOUND;
}

const char *group_trouble_text(const struct group *g, enum group_trouble trouble)
{
    static const char *const texts[] = {
        [GROUP_SUPERSEDED] = "a recovery has replaced its group with another group. To join that "
                             "one, start this member " AFRESH,
        [GROUP_SECOND] = "it has founded a group of its own, though another group lists it as a "
                         "voter. To join that one, give it the whole list, and start it " AFRESH,
        [GROUP_NEWER] = "it has confirmed changes that the others lack, so their disks are from "
                        "the past. To keep its changes, stop the others and recover the group "
                        "from it. To drop them, start it " AFRESH,
        [GROUP_DIFFERS] = "its state differs from that of other members. Start it " AFRESH,
        [GROUP_OTHER_KIND] = "it is a master, and this is a group of mesos-marathon",
        [GROUP_FOREIGN] =
            "it belongs to another group, and joins this one only if it starts " AFRESH,
        [GROUP_STUCK] = "its disk is full or does not answer",
        [GROUP_MISPLACED] =
            "its file was moved or deleted while it ran. Put the file and its -wal back. Or take a "
            "backup, and restart this member while a quorum has no problem",
        [GROUP_SLOW] = "its answers take too long for a leader to serve",
        [GROUP_BEHIND] = "its disk lacks the latest changes",
        [GROUP_LEFT] =
            "it has left the group and gone on alone, so its state may be the newest. "
            "To keep that state, start the others afresh. To drop it, start that one " AFRESH,
    };
    if (trouble == GROUP_OTHER_KIND && g->kind == GROUP_OF_MASTERS)
        return "it is mesos-marathon, and this is a group of masters";
    return texts[trouble];
}

// ---- the members ----

// Whether the peer has got a new seat in this group by changes that this member lacks.
static bool has_newer_seat(const struct group *g, const struct peer *peer)
{
    if (peer == NULL || g->group_id == 0 || g->leader.address[0] != '\0')
        return false;
    if (!group_peer_is_near(g, peer))
        return false;
    if (peer->group_id != g->group_id || peer->seat_id == 0 || peer->id == peer->seat_id)
        return false;
    return peer->said.stored_index > g->stored_index;
}

static struct group_member describe(const struct group *g, const struct seat *seat)
{
    const struct peer *peer = group_peer_find(g, seat->address);
    // A seat whose disk is gone has no vote, even if the leader has not replaced it yet.
    bool is_here = peer == NULL ? seat->id == g->id : peer->id == 0 || peer->id == seat->id;
    is_here = is_here || has_newer_seat(g, peer);
    struct group_member member = {
        .address = seat->address,
        .role = g->group_id != 0 && is_here ? seat->role : GROUP_AWAITED,
        .trouble = find_trouble(g, seat, peer),
    };
    if (peer == NULL) {
        member.is_self = member.is_reachable = true;
        member.is_leader = g->reign != 0;
        member.index = g->stored_index;
        return member;
    }
    member.is_leader = strcmp(seat->address, g->leader.address) == 0;
    member.is_reachable = group_peer_is_near(g, peer);
    member.is_foreign = is_foreign(g, peer);
    member.is_older = peer->said.protocol < g->protocol;
    member.silent_ns = peer->heard_at == NEVER ? -1 : g->clock - peer->heard_at;
    member.round_trip_ns = member.is_reachable ? peer->reply.took_ns : 0;
    member.index = peer->said.stored_index;
    return member;
}

void group_status(const struct group *g, struct group_status *ret_status)
{
    *ret_status = (struct group_status){
        .id = g->group_id,
        .term = g->term,
        .applied_index = g->applied,
        .key_count = g->state->records.count,
        .byte_count = g->state->byte_count,
        .is_removed = g->is_removed,
        .has_founded = g->has_founded,
    };
    ret_status->voter_count = group_count_voters(g, NULL, &ret_status->heard_count);
    const struct roster *roster = g->group_id != 0 ? &g->roster : &g->listed;
    for (size_t i = 0; i < roster->count; i++)
        if (&roster->seats[i] == group_seat_at(roster, roster->seats[i].address))
            ret_status->members[ret_status->member_count++] = describe(g, &roster->seats[i]);
}

// Returns how the peer's state conflicts with this member's state, or NULL.
static const char *find_conflict(const struct group *g, const struct peer *peer)
{
    if (!group_peer_is_near(g, peer) || (peer->seat_id == 0 && !peer->lists_us))
        return NULL;
    if (is_foreign(g, peer) && (peer->said.flags & HELLO_REIGNS))
        return "it leads another group, so there are two leaders. If a member of one was added by "
               "mistake, remove it from the other. If both serve one cluster, stop the members of "
               "the group that shall not count, and start them " AFRESH;
    if (peer->seat_id == 0)
        return NULL;
    if (group_peer_has_left(g, peer))
        return group_trouble_text(g, GROUP_LEFT);
    if (group_peer_is_ancestor(g, peer) && peer->said.commit.index > g->descent.index)
        return "it has confirmed changes that the recovery has left out. To keep them, stop this "
               "group and recover from that member. To drop them, start it " AFRESH;
    if (!is_foreign(g, peer) && peer->said.aside == GROUP_NEWER)
        return group_trouble_text(g, GROUP_NEWER);
    return NULL;
}

bool group_put_conflict(const struct group *g, struct buf *out)
{
    for (size_t i = 0; i < g->peer_count; i++) {
        const char *conflict = find_conflict(g, g->peers[i]);
        if (conflict != NULL) {
            buf_printf(out, "%s: %s", g->peers[i]->address, conflict);
            return true;
        }
    }
    return false;
}

// ---- why nobody leads ----

static void put_foundings(const struct group *g, struct buf *out)
{
    buf_puts(out, "these members bring different states:");
    for (size_t i = 0; i < g->listed.count; i++) {
        const struct peer *peer = group_peer_find(g, g->listed.seats[i].address);
        if (peer == NULL ? g->has_founding : (peer->reply.flags & HELLO_HAS_FOUNDING) != 0)
            buf_printf(out, " %s", g->listed.seats[i].address);
    }
    buf_puts(
        out,
        ". A group begins with only one. Start the members whose states shall not count " AFRESH);
}

static void put_founding_obstacle(const struct group *g, struct buf *out)
{
    const struct peer *member = group_find_existing(g), *fellow = find_left_fellow(g);
    if (fellow != NULL) {
        buf_printf(out, "this member does not join %s: %s", fellow->address,
                   group_trouble_text(g, GROUP_LEFT));
        return;
    }
    if (g->fetch != NULL) {
        buf_puts(out, "this member is receiving the group's state");
        return;
    }
    if (member != NULL && member->lists_us && g->has_founding) {
        buf_printf(out,
                   "two states compete: this member brings a file, and %s has the group's. To go "
                   "on from the file, start all members that lack it afresh. To drop it, "
                   "start this member " AFRESH,
                   member->address);
        return;
    }
    if (member != NULL) {
        buf_printf(out, "this member is new, and %s belongs to a group. %s", member->address,
                   member->lists_us ? "That group admits it as soon as it has a leader"
                                    : "Add this member to that group");
        return;
    }
    if (group_foundings_differ(g)) {
        put_foundings(g, out);
        return;
    }
    buf_puts(out, "a new group is founded once all its members run");
    for (size_t i = 0; i < g->listed.count; i++) {
        const struct peer *peer = group_peer_find(g, g->listed.seats[i].address);
        if (peer == NULL)
            continue;
        if (group_peer_is_other_kind(g, peer))
            buf_printf(out, "; %s: %s", peer->address, group_trouble_text(g, GROUP_OTHER_KIND));
        else if (!group_peer_has_replied(g, peer))
            buf_printf(out, "; %s does not answer", peer->address);
        else if (peer->reply.list_hash != g->list_hash)
            buf_printf(out, "; %s has another list of members", peer->address);
    }
}

// Explains why there is no leader, although a quorum answers.
static void put_election_obstacle(const struct group *g, struct buf *out)
{
    const struct seat *awaited = group_trust_find_awaited(g);
    const struct peer *newer = group_trust_find_newer(g);
    if (group_disk_is_stuck(g))
        buf_puts(out, "this member waits for its disk");
    else if (awaited != NULL)
        buf_printf(out, "the members have just started, and wait some seconds for %s",
                   awaited->address);
    else
        buf_puts(out, "the members are electing one");
    if (newer != NULL)
        buf_printf(out, "; %s has newer changes than this member", newer->address);
    for (size_t i = 0; i < g->peer_count; i++) {
        const struct peer *peer = g->peers[i];
        if (peer->seat_id != 0 && group_peer_is_near(g, peer) && is_slow(g, peer))
            buf_printf(out, "; a round trip to %s takes %lld ms, and must stay well below %lld ms",
                       peer->address, (long long)(peer->reply.took_ns / NS_PER_MS),
                       (long long)(group_lease_ns(g) / NS_PER_MS));
    }
}

// Returns why a voter cannot help to elect a leader.
static const char *find_absence(const struct group *g, const struct peer *peer)
{
    if (peer == NULL)
        return "has lost its disk";
    if (group_peer_is_other_kind(g, peer))
        return "is of another kind";
    if (!group_peer_is_near(g, peer))
        return "does not answer";
    if (is_foreign(g, peer))
        return "belongs to another group";
    if (peer->said.aside != GROUP_SOUND || group_peer_differs(peer))
        return "has another state than this member";
    return "has lost its disk";
}

// Says so if this member's list of members is outdated. Its count of voters would then mislead.
static bool put_outdated(const struct group *g, struct buf *out)
{
    for (size_t i = 0; i < g->peer_count; i++) {
        const struct peer *peer = g->peers[i];
        if (!has_newer_seat(g, peer) || peer->said.aside != GROUP_SOUND)
            continue;
        buf_printf(out,
                   "this member's list of members is out of date, and it may have been removed. "
                   "%s has newer changes: keep its files, and ask it for the group's status",
                   peer->address);
        return true;
    }
    return false;
}

bool group_awaits_addition(const struct group *g)
{
    if (g->group_id != 0 || find_left_fellow(g) != NULL || g->fetch != NULL)
        return false;
    const struct peer *member = group_find_existing(g);
    return member != NULL && !member->lists_us;
}

void group_put_obstacle(const struct group *g, struct buf *out)
{
    size_t near, voters = group_count_voters(g, NULL, &near);
    if (g->group_id == 0) {
        put_founding_obstacle(g, out);
        return;
    }
    if (g->aside != GROUP_SOUND) {
        buf_printf(out, "this member takes no part: %s", group_trouble_text(g, g->aside));
        return;
    }
    if (g->clock < g->claimed_until) {
        buf_puts(out, "the leader of another group lists this member, probably after a recovery. "
                      "To join that group, start this member " AFRESH);
        return;
    }
    const struct seat *rival = group_trust_find_rival(g);
    if (rival != NULL) {
        buf_printf(out,
                   "two states compete: %s brings a file of its own, and this member has the "
                   "group's. To go on from that file, start all other members afresh. "
                   "To drop it, stop %s and restart the others, or start it " AFRESH,
                   rival->address, rival->address);
        return;
    }
    if (near > voters / 2) {
        put_election_obstacle(g, out);
        return;
    }
    if (put_outdated(g, out))
        return;
    buf_printf(out, "%zu of %zu voters answer, and a leader needs %zu", near, voters,
               voters / 2 + 1);
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        if (seat->role == GROUP_VOTER && !group_seat_is_near(g, seat))
            buf_printf(out, "; %s %s", seat->address,
                       find_absence(g, group_peer_find(g, seat->address)));
    }
    if (group_disk_is_stuck(g))
        buf_puts(out, ". This member's disk is full or does not answer, and theirs may be too. "
                      "Make room on each, and start the missing members");
    else
        buf_puts(out, ". Start the missing members. If they are lost for ever, recover the group "
                      "from a member that is left");
}
