// SPDX-License-Identifier: Apache-2.0
//
// Who leads, and what is kept. A master or a service has one replica, in one of three places:
//
//   place      who leads                           what is kept, and where
//   alone      this process, at once               memory, or an SQLite file
//   ZooKeeper  the lowest znode (election.h)       memory, or znodes (store_zookeeper.h)
//   group      whom the members elect (member.h)   a log on each member's disk
//
// The daemon does the same in all of them. It opens the replica, listens, and starts the replica.
// Once it is told that it leads, it loads the store, and then writes to it. A process that has lost
// the lead cannot write, and never leads again: it stops its loop.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "env/env.h"
#include "env/own_address.h"
#include "replica/member/member_names.h"
#include "replica/zookeeper/election.h"
#include "store/migrate.h"

struct member;
struct replica;

// The places, each with a file in places/. The first one that the options choose is taken.
#define REPLICA_PLACES(ROW) ROW(group) ROW(memory) ROW(zookeeper) ROW(alone)

// The master's flags are parsed straight into this. The texts must outlive the replica.
struct replica_options {
    const char *content;   // for messages: "registry", "state"
    const char *work_dir;  // not needed in memory or in ZooKeeper
    const char *file_name; // in work_dir, when alone: "registry.db"
    bool is_in_memory;     // nothing is kept; not for a group
    bool must_exist;       // refuses a place where nothing was ever kept
    bool has_large_values;
    int64_t fetch_timeout_ns; // 0: no limit; not for ZooKeeper
    int64_t store_timeout_ns; // the same

    const char *zk; // a URL; NULL: no ZooKeeper
    int64_t zk_session_timeout_ns;

    const char *members;      // "m1,m2:5051,m3"; NULL: no group
    const char *members_flag; // for messages: "masters"
    const char *log_name;     // in work_dir: "group.db"
    enum group_kind kind;
    struct member_self self;
    const char *credential; // the file with the password that all members share; NULL: none
    bool needs_credential;  // the daemon requires logins of others
    bool is_plain;          // the members' ports speak no TLS, whatever the process's settings say
    int64_t election_timeout_ns;

    bool leaves_group; // takes what a stopped member's log holds to the place above (transfer.h)
    // For that: writes a value that may be too large for ZooKeeper. NULL: there are none.
    void (*apply_large)(struct store *store, const struct store_item *item);
};

// Checks the options of the place that they name. It touches nothing, so a parser of flags can call
// it.
int replica_check(const struct replica_options *options, struct error *err);
// Whether that place keeps its store in the work_dir.
bool replica_needs_work_dir(const struct replica_options *options);
// Opens the place that the options name, and logs which it is. It may block.
int replica_open(struct env *env, const struct replica_options *options,
                 struct replica **ret_replica, struct error *err);
// Stands for election as `election->candidate`. The URL and the timeout are filled in. Callbacks
// run from the loop, never inside these functions.
int replica_start(struct replica *replica, const struct election_options *election,
                  const struct election_callbacks *callbacks, void *ctx, struct error *err);
// Resigns, after the loop has stopped. No callback follows.
void replica_stop(struct replica *replica);
// NULL is fine; returns NULL.
struct replica *replica_free(struct replica *replica);

// ---- the leader ----

// Takes the store over, and loads it like store_load. A new leader calls it first.
void replica_load(struct replica *replica, store_loaded_fn *loaded, void *ctx);
// Brings what was loaded to the newest format (store/migrate.h). `on_migrated` must write the
// changes first. It may run inside this call, and never runs if the leader hands over instead.
typedef void replica_migrated_fn(void *ctx, int result, const struct migrated *migrated,
                                 const struct error *err);
void replica_migrate(struct replica *replica, const struct format *format,
                     const struct store_item *items, size_t count, replica_migrated_fn *on_migrated,
                     void *ctx);
// Notes in the work_dir which cluster this is, so that a backup of another one is refused there.
void replica_note_cluster(struct replica *replica, const char *claim);
// The replica owns it. Only the leader may use it.
struct store *replica_store(struct replica *replica);
// Whether a leader must do nothing for now, because another one might lead. Ask right before
// acting. The wait ends with a call of the watcher (member_watch).
bool replica_must_wait(struct replica *replica);

// ---- the end ----

// Stops the loop, as a signal or an operator asks. A group's leader hands over first, for a second
// at most. `comes_back`: it only gives up the lead.
void replica_leave(struct replica *replica, bool comes_back);
// What the program does after env_run has returned `status`. REPLICA_RESTART: it starts itself
// again, because its group needs it as a standby.
enum { REPLICA_RESTART = 75 };
int replica_exit_status(const struct replica *replica, int status);

// ---- questions ----

// Whether other processes may lead in place of this one.
bool replica_is_shared(const struct replica *replica);
// Whether one batch must stay well below 1 MB.
bool replica_needs_small_writes(const struct replica *replica);
// Where the store is, for messages: "ZooKeeper".
const char *replica_place_name(const struct replica *replica);
// Why a leader has lost the lead, if it knows no successor.
const char *replica_loss(const struct replica *replica);
// The host by which the other members know this process. NULL: it is in no group.
const char *replica_own_host(const struct replica *replica);
// own_address_wait, with the other members or the ZooKeeper servers as peers. It blocks.
struct own_address replica_find_address(const struct replica *replica, const char *name);
// Appends why no leader is known.
void replica_put_obstacle(const struct replica *replica, struct buf *out);
// Returns whether it needs ZooKeeper, and cannot use it now. If so, appends why.
bool replica_put_zookeeper_lack(const struct replica *replica, struct buf *out);
// Visits "host:port" of each master that may lead, including this one. Alone, it visits none.
void replica_walk_peers(const struct replica *replica,
                        void (*visit)(void *ctx, const char *address), void *ctx);
// For a process that runs alone: whether it would know itself as this member of a group. It may
// block on the name service, so call it before the loop runs.
bool replica_would_be(const struct replica *replica, const char *address);
// Visits the metrics of a group. Their names are constants, and have no prefix.
enum { REPLICA_METRICS_MAX = 16 };
typedef void replica_metric_fn(void *ctx, const char *name, bool is_counter, uint64_t value);
void replica_walk_metrics(const struct replica *replica, replica_metric_fn *visit, void *ctx);
// The election, once it has started. NULL in a group.
struct election *replica_election(const struct replica *replica);
// NULL: it is in no group.
struct member *replica_member(const struct replica *replica);
