// SPDX-License-Identifier: Apache-2.0
//
// Follows the leader by asking the masters themselves, all at once (master_list.h). It also asks
// the masters that these name. Agents and schedulers use it through leader_watch.h.

#pragma once

#include "env/env.h"
#include "replica/follow/master_list.h"

struct list_watch;

// Runs from the loop when another master serves as the leader. `leader` is where it has answered.
typedef void list_watch_fn(void *ctx, const struct address *leader);

struct list_watch *list_watch_new(struct env *env, const struct master_list *given,
                                  list_watch_fn *on_leader, void *ctx);
// From now on, the leader of another cluster is passed to `on_other` and does not count. `cluster`
// is read at each answer. `agent` is the value of AGENT_HEADER, or NULL; it must outlive the watch.
typedef void list_watch_other_fn(void *ctx, const struct address *master,
                                 const struct cluster_claim *claim);
void list_watch_stay_with(struct list_watch *watch, const char *cluster, const char *agent,
                          list_watch_other_fn *on_other);
// NULL is fine; returns NULL. Do not call it from the callback.
struct list_watch *list_watch_free(struct list_watch *watch);
// Sets a leader that the caller has found by itself, so that it is not reported.
void list_watch_set_leader(struct list_watch *watch, const struct address *address,
                           const struct leader_view *view);
// Appends what each master has said, or why it has not.
void list_watch_put_obstacle(const struct list_watch *watch, struct buf *out);

// ---- for an owner that has its own connection to the leader ----

struct transport;

// From now on the watch leaves a reported leader alone, until list_watch_ask_leader. It also waits
// longer for busy masters. `trust` must outlive the watch; NULL means the trust of the process.
void list_watch_share_leader(struct list_watch *watch, struct tls_trust *trust);
// In on_leader: takes the connection on which the leader has answered, or returns NULL.
struct transport *list_watch_take_connection(struct list_watch *watch);
// Call it after a lost connection. The leader is reported when it answers, even if unchanged.
void list_watch_ask_leader(struct list_watch *watch);
// Call it when the roster of the process has changed, so that new masters are asked.
void list_watch_review(struct list_watch *watch);
// Asks all masters on new connections.
void list_watch_connect_anew(struct list_watch *watch);
// Whether a master that is being asked has a newer roster, tells no version, or leads another
// cluster.
bool list_watch_doubts_roster(const struct list_watch *watch, uint64_t version);
