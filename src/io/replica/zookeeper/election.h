// SPDX-License-Identifier: Apache-2.0
//
// Leader election. Masters contend; everybody else only watches. In standalone mode the candidate
// leads at once and for ever. With ZooKeeper the znodes are Mesos': each candidate has an ephemeral
// sequential `json.info_NNNNNNNNNN` beneath the URL's path, with its MasterInfo as JSON. The lowest
// number leads.
//
// Watchers keep the last known leader while ZooKeeper is unreachable, and are called only when the
// leader changes. A leader whose session has expired never leads again: its program should end.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "env/env.h"
#include "proto/mesos.pb-c.h"

struct election;

struct election_callbacks {
    // The leader changed. NULL: there is none. `is_self`: the candidate of this election leads.
    // The message is valid until the next call of this callback.
    void (*on_leader)(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self);
    // The election has failed for good, for instance on wrong credentials. No callback follows.
    void (*on_failed)(void *ctx, const struct error *why);
};

struct election_options {
    const char *url; // "zk://...", "file://..."; NULL: standalone, with a candidate
    int64_t session_timeout_ns;
    const Mesos__V1__MasterInfo *candidate; // NULL: only watch. Copied.
    // Masters set this. Their candidate then stays out of an election in which masters of Apache
    // Mesos contend, and withdraws if one comes later. Only a leader keeps its znode: this callback
    // reports the arrival, and decides whether the program ends.
    void (*on_mesos_master)(void *ctx);
    // With it, the master contends beside those of Apache Mesos instead, and the callback is never
    // called. It stands only while election_set_standing() says so.
    bool joins_mesos;
    bool lists_peers; // for election_walk_peers; masters do that in any case
};

// Callbacks run from the loop, never inside these functions. Do not call election_free from a
// callback. -EINVAL: the URL cannot be parsed.
int election_new(struct env *env, const struct election_options *options,
                 const struct election_callbacks *callbacks, void *ctx,
                 struct election **ret_election, struct error *err);
// A candidate resigns: its znode goes. NULL is fine; returns NULL.
struct election *election_free(struct election *election);

// With on_mesos_master: "host:port" of a master of Apache Mesos that contends, or NULL.
const char *election_mesos_master(const struct election *election);
// With on_mesos_master: visits "host:port" of each master that contends, including this one.
// Standalone: visits none.
void election_walk_peers(const struct election *election,
                         void (*visit)(void *ctx, const char *address), void *ctx);

// The same with each master's kind, in the order in which they would lead.
void election_walk_candidates(const struct election *election,
                              void (*visit)(void *ctx, const char *address, bool is_mesos),
                              void *ctx);
// With joins_mesos: makes the candidate contend or withdraw. A leader stays.
void election_set_standing(struct election *election, bool may_stand);
// Whether this master is among those candidates. Standalone, it is.
bool election_stands(const struct election *election);
// These two are about the leader that on_leader has named last. A later leader has a greater term:
// the transaction of ZooKeeper that made its znode. Standalone, the term is 0.
bool election_leader_is_mesos(const struct election *election);
int64_t election_leader_term(const struct election *election);

// Deletes the znode of the leader that was just reported, because it is known to lead no more.
void election_depose(struct election *election);

// Appends the path of the znode by which the candidate leads. False when it does not lead, or
// leads without ZooKeeper.
bool election_put_znode(const struct election *election, struct buf *out);

// Appends why no leader is known: "no connection to ZooKeeper at ...". Watchers also log this, at
// growing intervals.
void election_put_obstacle(const struct election *election, struct buf *out);
// Returns whether it uses ZooKeeper and has no connection. If so, appends why.
bool election_put_lack(const struct election *election, struct buf *out);

// For programs without a loop: waits for the leader's address. After `wait_ns` it returns
// -ETIMEDOUT, with the reason.
int election_find(const char *url, int64_t wait_ns, char ret_host[256], uint16_t *ret_port,
                  struct error *err);

// Likewise: visits "host:port" of each candidate in the order of election, the leader first.
int election_list(const char *url, int64_t wait_ns,
                  void (*visit)(void *ctx, const char *address, bool is_mesos), void *ctx,
                  struct error *err);

// Whether `text` (of --master or --zk) is a ZooKeeper URL, or a file that holds one.
bool election_is_url(const char *text);
// Where to reach a master: its address as ip and port. False when the message has none.
bool election_address(const Mesos__V1__MasterInfo *master, char ret_host[256], uint16_t *ret_port);

// ---- for tests ----
// The candidate's number in a znode's name ("json.info_0000000012" is 12), or -1.
int64_t election_candidate_number(const char *name);
