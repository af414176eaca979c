// SPDX-License-Identifier: Apache-2.0
//
// An agent's connection to the leading master. The agent and the secure nodes of mesos-swarm use
// it.

#pragma once

#include "base/buf.h"
#include "env/env.h"
#include "proto/link.pb-c.h"

struct agent_link;
struct cluster_claim;
struct roster;
struct tls_trust;

struct agent_link_callbacks {
    void (*on_open)(void *ctx, const char *local_ip, const char *master, uint16_t master_port);
    void (*on_message)(void *ctx, const Meseta__Link__ToAgent *message);
    void (*on_close)(void *ctx);
    // The link opens only to a master for which this returns true. NULL accepts all masters.
    bool (*accepts)(void *ctx, const struct cluster_claim *claim);
    // The roster or the status for the door may have changed. It may be NULL.
    void (*on_status)(void *ctx);
    // The leader has sent settings. It may be NULL.
    void (*on_settings)(const char *text, size_t size);
};
// `master` is in any form that replica/follow/leader_watch.h takes. The link connects, follows
// redirects to the leader, and reconnects after each failure.
int agent_link_new(struct env *env, const char *master, int64_t zk_session_timeout_ns,
                   const struct agent_link_callbacks *callbacks, void *ctx,
                   struct agent_link **ret_link, struct error *err);
struct agent_link *agent_link_free(struct agent_link *link);
// From now on, the leader of another cluster is not followed. `cluster` may change in place.
void agent_link_stay_with(struct agent_link *link, const char *cluster, const char *host);
// Sets the Authorization header for the next connection to the master.
void agent_link_set_authorization(void *link, const char *value); // an own_login_fn
void agent_link_send(struct agent_link *link, const Meseta__Link__ToMaster *message);
// Sends an encoded message on the connection with that number, or drops it if that one has closed.
void agent_link_send_bytes(struct agent_link *link, uint64_t connection, const struct buf *message);
uint64_t agent_link_connection(const struct agent_link *link); // the open one; 0: there is none
// Why the master has refused the last try, or NULL.
const char *agent_link_refusal(const struct agent_link *link);
// Drops the connection and starts again from --master. on_close is called later.
void agent_link_reconnect(struct agent_link *link);
// From this call on, the link does not reconnect.
void agent_link_stop(struct agent_link *link);

size_t agent_link_queued(const struct agent_link *link); // bytes that are not sent yet

// ---- in a secure cluster (membership/roster_feed.h) ----

// A process that has many nodes calls this right after agent_link_new, in place of a membership.
// Both arguments must outlive the link.
void agent_link_use_node(struct agent_link *link, const struct roster *roster,
                         struct tls_trust *trust);
// The roster of the connected leader as JSON, or NULL. The serial number changes with the text.
const char *agent_link_roster(const struct agent_link *link, uint64_t *ret_serial);
// Whether the node's door must ask the masters by itself, since it may learn more than this link.
bool agent_link_needs_door(const struct agent_link *link);
// Appends the status for the door.
void agent_link_put_status(const struct agent_link *link, struct buf *out);
// Gives up the connections to all masters, which an address that is gone has left open.
void agent_link_connect_anew(struct agent_link *link);
// Sends a report of the agent's settings, if a leader that takes such reports is connected.
void agent_link_send_settings(struct agent_link *link, const char *report);
