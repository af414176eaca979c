// SPDX-License-Identifier: Apache-2.0
//
// Who leads, and what is kept. A master or a service has one replica, in one of three places:
//
//   place      who leads                              what is kept, and where
//   alone      this process, at once                  memory, or an SQLite file
//   ZooKeeper  the lowest znode (election.h)          memory, or znodes (store_zookeeper.h)
//   group      whom the members elect (group/group.h) a log on each member's disk
//
// The daemon does the same in all of them. It opens the replica, listens, and starts the replica.
// Once it is told that it leads, it loads the store, and then writes to it. A process that has lost
// the lead cannot write, and never leads again.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "env/env.h"
#include "replica/election.h"
#include "store/store.h"

struct replica;

// The texts are not copied.
struct replica_options {
    const char *noun;      // for messages: "master", "service"
    const char *content;   // for messages, too: "registry", "state"
    const char *work_dir;  // NULL: none
    const char *file_name; // in work_dir, when alone: "registry.db"
    bool is_in_memory;     // nothing is kept
    bool must_exist;       // refuses a place where nothing was ever kept
    bool has_large_values;
    int64_t fetch_timeout_ns; // 0: no limit, unless it is in ZooKeeper
    int64_t store_timeout_ns; // the same
    const char *zk;           // a URL; with `members`, the leader is only announced there
    int64_t zk_session_timeout_ns;
    const char *members;      // "m1,m2:5051,m3"; NULL: no group
    const char *members_flag; // for messages: "--masters"
    const char *credential;   // the file with the password that all members share; NULL: none
    int64_t election_timeout_ns;
    void (*on_mesos_master)(void *ctx); // see election.h
};

// Opens the place that the options name, and logs which it is.
int replica_open(struct env *env, const struct replica_options *options,
                 struct replica **ret_replica, struct error *err);
// Stands for election as `candidate`, which is copied. The daemon listens on `listen_ip`
// ("0.0.0.0": all addresses). Callbacks run from the loop, never inside these functions.
int replica_start(struct replica *replica, const Mesos__V1__MasterInfo *candidate,
                  const char *listen_ip, const struct election_callbacks *callbacks, void *ctx,
                  struct error *err);
// Resigns. No callback of the election follows, and the store stays until replica_free.
void replica_stop(struct replica *replica);
// NULL is fine; returns NULL.
struct replica *replica_free(struct replica *replica);

// The replica owns it. Only the leader may use it.
struct store *replica_store(struct replica *replica);
// Whether other processes may lead in place of this one.
bool replica_is_shared(const struct replica *replica);
// Whether one batch must stay well below 1 MB.
bool replica_needs_small_writes(const struct replica *replica);
// Where the store is, for messages: "ZooKeeper".
const char *replica_place_name(const struct replica *replica);
// Appends why no leader is known.
void replica_put_obstacle(const struct replica *replica, struct buf *out);
// Visits "host:port" of each master that may lead, including this one. Alone, it visits none.
void replica_walk_peers(const struct replica *replica,
                        void (*visit)(void *ctx, const char *address), void *ctx);
// The election in ZooKeeper, or NULL if there is none.
struct election *replica_election(const struct replica *replica);
