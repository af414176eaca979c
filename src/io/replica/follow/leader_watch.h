// SPDX-License-Identifier: Apache-2.0
//
// Follows the leading master, for agents and schedulers. It takes every form of --master:
//
//   zk://...        ZooKeeper names the leader (election.h).
//   m1,m2,m3        The masters name the leader (list_watch.h).
//   m1              That address is reported at once, and its redirects lead on. If the leader then
//                   names other masters (leader_watch_connected), all are watched like a list.
//   file:///path    The file has one of these.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "env/env.h"
#include "replica/follow/master_list.h"

struct leader_watch;
struct list_watch;

// They run from the loop, never inside a call here. Do not call leader_watch_free from them.
struct leader_watch_callbacks {
    // There is a first or a new leader. Drop any connection, and connect to leader_watch_address.
    void (*on_leader)(void *ctx);
    // The watch has failed for good, for instance on wrong credentials for ZooKeeper.
    void (*on_failed)(void *ctx, const struct error *why);
};

// -EINVAL: `master` cannot be parsed.
int leader_watch_new(struct env *env, const char *master, int64_t zk_session_timeout_ns,
                     const struct leader_watch_callbacks *callbacks, void *ctx,
                     struct leader_watch **ret_watch, struct error *err);
// NULL is fine; returns NULL.
struct leader_watch *leader_watch_free(struct leader_watch *watch);

// Keeps the watch from reporting the leader of another cluster, where the masters name the leader.
// `cluster` is the client's id or ""; it may change in place. The other two are for the log (struct
// foreign_warning). All three must outlive the watch.
void leader_watch_stay_with(struct leader_watch *watch, const char *cluster, const char *who,
                            const char *to_move);
// For an agent, once and before leader_watch_stay_with: its requests name it and its cluster.
void leader_watch_name_agent(struct leader_watch *watch, const char *host);
struct link;
void leader_watch_introduce(const struct leader_watch *watch, struct link *link); // does so there
// Logs that the client has connected to the leader of another cluster, and has left it again.
void leader_watch_met_other(struct leader_watch *watch, const struct address *address,
                            const struct cluster_claim *claim);

// Returns the watch of the list (list_watch.h), which is then used for a single address too. Call
// it right after leader_watch_new. Returns NULL with ZooKeeper.
struct list_watch *leader_watch_use_list(struct leader_watch *watch);

// Where each attempt to connect begins. NULL before the first on_leader.
const struct address *leader_watch_address(const struct leader_watch *watch);
// False with ZooKeeper, which knows better than a master that does not lead.
bool leader_watch_follows_redirects(const struct leader_watch *watch);
// Whether an address was given with https://.
bool leader_watch_wants_tls(const struct leader_watch *watch);
// The master at `address` has accepted a connection. `masters` is its MASTERS_HEADER, or NULL.
void leader_watch_connected(struct leader_watch *watch, const struct address *address,
                            const char *masters, const struct cluster_claim *claim);

// The masters that the last such header has named. Without ZooKeeper, and it may be empty.
const struct master_list *leader_watch_masters(const struct leader_watch *watch);

// For programs without a loop: waits for the leader's address. After `wait_ns` it returns
// -ETIMEDOUT, with the reason.
int leader_watch_find(const struct master_list *masters, int64_t wait_ns,
                      struct address *ret_address, struct error *err);
