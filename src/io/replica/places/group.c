// SPDX-License-Identifier: Apache-2.0
//
// Keeps the state in a Raft group, whose member also decides who leads. With options.zk the leader
// is also announced in ZooKeeper; replica->own is then the announcer.

#include <errno.h>

#include "base/log.h"
#include "base/mem.h"
#include "replica/member/member.h"
#include "replica/places/place.h"
#include "replica/transfer.h"
#include "replica/zookeeper/announce.h"

// ---- who leads ----

static void on_leader(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    struct replica *replica = ctx;
    struct group_status status = {0};
    member_status(replica->member, &status);
    if (leader != NULL)
        transfer_note_leader(replica->transfer, is_self, status.has_founded);
    if (replica->own != NULL)
        announcer_note_leader(replica->own, leader, is_self);
    replica->callbacks.on_leader(replica->ctx, leader, is_self);
}

static void on_failed(void *ctx, const struct error *why)
{
    struct replica *replica = ctx;
    replica->callbacks.on_failed(replica->ctx, why);
}

static int start(struct replica *replica, const struct election_options *election, struct error *)
{
    static const struct election_callbacks callbacks = {on_leader, on_failed};
    const struct transfer_items *first = transfer_founding(replica->transfer);
    uint64_t left_id = first->count > 0 ? transfer_read_left_group(&replica->options) : 0;
    member_set_founding(replica->member, first->items, first->count, left_id);
    member_start(replica->member, election->candidate, &callbacks, replica);
    return 0;
}

static void stop(struct replica *replica)
{
    replica->own = announcer_free(replica->own);
    if (replica->member != NULL)
        member_stop(replica->member);
}

static const char *loss(const struct replica *replica)
{
    return member_loss(replica->member);
}

static void put_obstacle(const struct replica *replica, struct buf *out)
{
    member_put_obstacle(replica->member, out);
}

static bool put_zookeeper_lack(const struct replica *replica, struct buf *out)
{
    return replica->own != NULL && announcer_put_lack(replica->own, out);
}

static void walk_peers(const struct replica *replica, void (*visit)(void *ctx, const char *address),
                       void *ctx)
{
    struct group_status status;
    member_status(replica->member, &status);
    for (size_t i = 0; i < status.member_count; i++)
        if (!member_is_stranger(replica->member, &status.members[i]))
            visit(ctx, member_locate(status.members[i].address).text);
}

static bool must_wait(struct replica *replica)
{
    return member_must_wait(replica->member);
}

static void leave(struct replica *replica, bool comes_back)
{
    member_leave(replica->member, comes_back);
}

static int exit_status(const struct replica *replica, int status)
{
    return member_exit_status(replica->member, status);
}

static const struct lead lead_by_members = {
    .start = start,
    .stop = stop,
    .loss = loss,
    .put_obstacle = put_obstacle,
    .put_zookeeper_lack = put_zookeeper_lack,
    .walk_peers = walk_peers,
    .must_wait = must_wait,
    .leave = leave,
    .exit_status = exit_status,
};

// ---- the place ----

static bool is_chosen(const struct replica_options *o)
{
    return o->members != NULL;
}

static int check(const struct replica_options *o, struct error *err)
{
    struct member_names list;
    if (o->is_in_memory || o->work_dir == NULL)
        return error_set(err, -EINVAL, "With --%s the %s is kept on disk, in --work_dir",
                         o->members_flag, o->content);
    if (o->self.port == 0)
        return error_set(err, -EINVAL, "With --%s the port cannot be 0", o->members_flag);
    if (o->needs_credential && o->credential == NULL)
        return error_set(err, -EINVAL,
                         "With logins, --%s needs --group_credential. Without it, anybody could "
                         "speak for a member",
                         o->members_flag);
    if (o->election_timeout_ns < NS_PER_S || o->election_timeout_ns > 60 * NS_PER_S)
        return error_set(err, -EINVAL, "Flag 'election_timeout' must be from 1secs to 1mins");
    int r = member_names_parse(o->members, o->self.port, &list, err);
    return r < 0 ? error_wrap(err, r, "Flag '%s'", o->members_flag) : 0;
}

static void on_announced(void *ctx, const char *znode, const struct error *why)
{
    struct replica *replica = ctx;
    transfer_note_announced(replica->transfer, znode, why);
}

static int open_group(struct replica *replica, struct error *err)
{
    const struct replica_options *o = &replica->options;
    struct store *log = NULL;
    int r = place_open_file(replica, o->log_name, true, &log, err);
    if (r != 0) {
        AUTO_FREE char *path = mem_printf("%s/%s", o->work_dir, o->log_name);
        member_name_way_out(path, err);
        return r;
    }
    r = member_open(replica->env, o, log, &replica->member, &replica->store, err);
    if (r != 0)
        return r;
    log_info("This is the member %s of the group %s", member_own_name(replica->member)->text,
             member_first_list(replica->member));
    struct announcer *announcer = NULL;
    if (o->zk != NULL)
        r = announcer_new(replica->env, replica, o, on_announced, replica, &announcer, err);
    replica->own = announcer;
    return r;
}

static void free_group(struct replica *replica)
{
    member_free(replica->member);
}

const struct place place_group = {
    .name = "the group",
    .is_chosen = is_chosen,
    .check = check,
    .open = open_group,
    .free = free_group,
    .lead = &lead_by_members,
    .is_shared = true,
    .needs_work_dir = true,
    .has_transfers = true,
};
