// SPDX-License-Identifier: Apache-2.0
//
// The place in ZooKeeper, and the election, which the places without one of their own use too.

#include "base/log.h"
#include "replica/places/place.h"
#include "replica/transfer.h"
#include "replica/zookeeper/store_zookeeper.h"

// ---- who leads ----

static void on_leader(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    struct replica *replica = ctx;
    if (leader != NULL)
        transfer_note_leader(replica->transfer, is_self, false);
    replica->callbacks.on_leader(replica->ctx, leader, is_self);
}

static void on_failed(void *ctx, const struct error *why)
{
    struct replica *replica = ctx;
    replica->callbacks.on_failed(replica->ctx, why);
}

static void on_mesos_master(void *ctx)
{
    struct replica *replica = ctx;
    replica->on_mesos_master(replica->ctx);
}

static int start(struct replica *replica, const struct election_options *election,
                 struct error *err)
{
    static const struct election_callbacks callbacks = {on_leader, on_failed};
    struct election_options options = *election;
    options.url = replica->options.zk;
    options.session_timeout_ns = replica->options.zk_session_timeout_ns;
    replica->on_mesos_master = election->on_mesos_master;
    options.on_mesos_master = election->on_mesos_master != NULL ? on_mesos_master : NULL;
    return election_new(replica->env, &options, &callbacks, replica, &replica->election, err);
}

static void stop(struct replica *replica)
{
    replica->election = election_free(replica->election);
}

static const char *loss(const struct replica *)
{
    return "the session with ZooKeeper or our candidate is gone";
}

static void put_obstacle(const struct replica *replica, struct buf *out)
{
    election_put_obstacle(replica->election, out);
}

static bool put_zookeeper_lack(const struct replica *replica, struct buf *out)
{
    return replica->election != NULL && election_put_lack(replica->election, out);
}

static void walk_peers(const struct replica *replica, void (*visit)(void *ctx, const char *address),
                       void *ctx)
{
    election_walk_peers(replica->election, visit, ctx);
}

const struct lead lead_by_election = {
    .start = start,
    .stop = stop,
    .loss = loss,
    .put_obstacle = put_obstacle,
    .put_zookeeper_lack = put_zookeeper_lack,
    .walk_peers = walk_peers,
};

// ---- the place ----

static bool is_chosen(const struct replica_options *o)
{
    return o->zk != NULL;
}

static int open_zookeeper(struct replica *replica, struct error *err)
{
    const struct replica_options *o = &replica->options;
    const struct store_zookeeper_options options = {
        .url = o->zk,
        .session_timeout_ns = o->zk_session_timeout_ns,
        .fetch_timeout_ns = o->fetch_timeout_ns,
        .store_timeout_ns = o->store_timeout_ns,
        .must_exist = o->must_exist,
    };
    int r = store_zookeeper_new(replica->env, &options, &replica->store, err);
    if (r < 0)
        return error_wrap(err, r, "--zk");
    log_info("The %s is kept in ZooKeeper", o->content);
    return 0;
}

const struct place place_zookeeper = {
    .name = "ZooKeeper",
    .is_chosen = is_chosen,
    .open = open_zookeeper,
    .lead = &lead_by_election,
    .is_shared = true,
    .needs_small_writes = true,
    .has_transfers = true,
};
