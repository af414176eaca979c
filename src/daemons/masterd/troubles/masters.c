// SPDX-License-Identifier: Apache-2.0
//
// The troubles of the masters, as this one sees them: who leads, the members of its group, and
// ZooKeeper.

#include "base/text.h"
#include "masterd/troubles/shell.h"
#include "replica/member/member.h"

#define RESTART_NS (5 * NS_PER_S) // an election or a restart is over by then
#define CATCH_UP_NS (30 * NS_PER_S)

static void raise_for_self(struct master_troubles *t, enum trouble_kind kind, const char *value,
                           int64_t wait_ns, struct instant now)
{
    const struct trouble trouble = {kind, t->name, "self", .values = {value}, .wait_ns = wait_ns};
    troubles_raise(t->set, &trouble, now);
}

static void judge_lead(struct master_troubles *t, struct instant now)
{
    struct master_server *server = t->server;
    AUTO_BUF struct buf why = BUF_INIT;
    if (server->leader == NULL) {
        replica_put_obstacle(server->replica, &why);
        raise_for_self(t, TROUBLE_NO_LEADER, why.data, RESTART_NS, now);
    } else if (server->leads && replica_must_wait(server->replica)) {
        raise_for_self(t, TROUBLE_NO_LEADER, replica_loss(server->replica), RESTART_NS, now);
    }
    if (!server->leads)
        raise_for_self(t, TROUBLE_MASTER_STANDS_BY, NULL, 0, now);
    else if (!server->recovered)
        raise_for_self(t, TROUBLE_MASTER_STARTS, NULL, 0, now);
}

// ---- a group ----

// Returns whether the member could vote now.
static bool judge_member(struct master_troubles *t, struct member *member,
                         const struct group_member *one, struct instant now)
{
    const char *problem = member_problem(member, one);
    const struct roster_address address = member_locate(one->address);
    struct trouble trouble = {.subject = address.text, .wait_ns = RESTART_NS};
    if (member_is_down(member, one)) {
        trouble.kind = TROUBLE_MASTER_DOWN;
    } else if (problem != NULL && one->trouble != GROUP_BEHIND) {
        trouble.kind = TROUBLE_MASTER_UNFIT;
        trouble.values[0] = problem;
    } else if (problem != NULL || one->role != GROUP_VOTER) {
        trouble.kind = TROUBLE_MASTER_BEHIND;
        trouble.wait_ns = CATCH_UP_NS;
    } else {
        return true;
    }
    // Before a group is founded, none of its members has a vote.
    if (trouble.kind != TROUBLE_MASTER_BEHIND || member_leader(member) != NULL)
        troubles_raise(t->set, &trouble, now);
    return trouble.kind == TROUBLE_MASTER_BEHIND && one->role == GROUP_VOTER;
}

static void judge_group(struct master_troubles *t, struct member *member, struct instant now)
{
    struct group_status status;
    member_status(member, &status);
    size_t sound = 0;
    for (size_t i = 0; i < status.member_count; i++)
        if (judge_member(t, member, &status.members[i], now))
            sound++;
    if (sound < status.voter_count && sound == status.voter_count / 2 + 1) {
        char left[16], all[16];
        text_format(left, sizeof(left), "%zu", sound);
        text_format(all, sizeof(all), "%zu", status.voter_count);
        const struct trouble trouble = {TROUBLE_NO_QUORUM_MARGIN, "masters", .values = {left, all},
                                        .wait_ns = RESTART_NS};
        troubles_raise(t->set, &trouble, now);
    }
    if (status.member_count == 2 && sound == 2)
        troubles_raise(
            t->set, &(struct trouble){TROUBLE_TWO_MASTERS, "masters", .wait_ns = RESTART_NS}, now);
    AUTO_BUF struct buf conflict = BUF_INIT;
    if (member_put_conflict(member, &conflict))
        raise_for_self(t, TROUBLE_MASTERS_CONFLICT, conflict.data, RESTART_NS, now);
}

// ---- an election in ZooKeeper ----

static void note_candidate(void *ctx, const char *address, bool is_mesos)
{
    if (!is_mesos) // those are meant to leave
        map_put(ctx, address, ctx);
}

// ZooKeeper has no list of the masters that there should be. So each master remembers those that it
// has seen, until it ends. SIGHUP must not forget them, since the rotation of logs sends it.
static void judge_election(struct master_troubles *t, const struct election *election,
                           struct instant now)
{
    struct map present = MAP_INIT;
    election_walk_candidates(election, note_candidate, &present);
    standbys_remember(&t->candidates, &present);
    char count[16];
    text_format(count, sizeof(count), "%zu", present.count);
    MAP_FOREACH (&t->candidates, entry) {
        const struct trouble trouble = {TROUBLE_MASTER_LEFT_ELECTION, entry->key, .values = {count},
                                        .wait_ns = RESTART_NS};
        if (!map_has(&present, entry->key))
            troubles_raise(t->set, &trouble, now);
    }
    map_free(&present);
}

void troubles_masters_judge(struct master_troubles *t, struct instant now)
{
    struct replica *replica = t->server->replica;
    judge_lead(t, now);
    if (replica_member(replica) != NULL)
        judge_group(t, replica_member(replica), now);
    AUTO_BUF struct buf lack = BUF_INIT;
    if (replica_put_zookeeper_lack(replica, &lack)) {
        const struct trouble trouble = {TROUBLE_ZOOKEEPER_AWAY, t->name,
                                        .values = {"mesos-master", lack.data},
                                        .wait_ns = RESTART_NS};
        troubles_raise(t->set, &trouble, now);
    } else if (replica_election(replica) != NULL) {
        judge_election(t, replica_election(replica), now);
    }
}

void troubles_masters_close(struct master_troubles *t)
{
    map_free(&t->candidates);
}
