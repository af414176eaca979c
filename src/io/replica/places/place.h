// SPDX-License-Identifier: Apache-2.0
//
// What a place fills in, and what it may use. Private to src/io/replica.

#pragma once

#include "replica/replica.h"

struct replica {
    struct env *env;
    struct replica_options options;
    const struct place *place;
    struct store *store;
    struct transfer *transfer;
    struct env_work *upgrade;            // while a migration runs
    struct member *member;               // in a group
    struct election *election;           // with lead_by_election, once it has started
    void *own;                           // the place's other state
    struct election_callbacks callbacks; // the daemon's, like the next two
    void (*on_mesos_master)(void *ctx);
    void *ctx;
};

// How a place decides who leads. Each function does the work of its namesake in replica.h.
struct lead {
    // Reports to replica->callbacks.
    int (*start)(struct replica *replica, const struct election_options *election,
                 struct error *err);
    void (*stop)(struct replica *replica); // also without a start, and more than once
    const char *(*loss)(const struct replica *replica);
    void (*put_obstacle)(const struct replica *replica, struct buf *out);
    bool (*put_zookeeper_lack)(const struct replica *replica, struct buf *out);
    void (*walk_peers)(const struct replica *replica, void (*visit)(void *ctx, const char *address),
                       void *ctx);
    // NULL: a leader never waits, leaves at once, and does not start itself again.
    bool (*must_wait)(struct replica *replica);
    void (*leave)(struct replica *replica, bool comes_back);
    int (*exit_status)(const struct replica *replica, int status);
};

struct place {
    const char *name; // for messages
    bool (*is_chosen)(const struct replica_options *options);
    // Checks the place's own options, and touches nothing. May be NULL.
    int (*check)(const struct replica_options *options, struct error *err);
    // Sets replica->store, and logs where that is.
    int (*open)(struct replica *replica, struct error *err);
    // Frees what `open` has made beside the store, also after a failure. May be NULL.
    void (*free)(struct replica *replica);
    const struct lead *lead;
    bool is_shared;          // other processes use the same store
    bool needs_work_dir;     // the store is a file there
    bool needs_small_writes; // see replica_needs_small_writes
    bool has_transfers;      // transfer.h moves its data into a group or out of one
};

#define PLACE_DECLARE(name) extern const struct place place_##name;
REPLICA_PLACES(PLACE_DECLARE)

// The place that the options choose.
const struct place *place_of(const struct replica_options *options);

// With options.zk the lowest znode leads, and without it this process.
extern const struct lead lead_by_election;

// Opens the SQLite file `name` in the work_dir.
int place_open_file(const struct replica *replica, const char *name, bool has_large_values,
                    struct store **ret_store, struct error *err);
