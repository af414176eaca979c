// SPDX-License-Identifier: Apache-2.0
//
// Keeps the cluster's id when ZooKeeper loses the registry. Each master notes the id on its own
// disk (cluster_note.h), and a leader that finds ZooKeeper empty goes on with its note
// (master/cluster.h). That leader may lack a note. So the id of a registry that began in ZooKeeper
// is provisional for a day, and gives way once to the id of
//
// - another master that has noted it for the same --zk, or
// - an agent, if the note in the leader's work_dir is missing (cluster_note_is_missing).

#pragma once

#include "masterd/cluster_note.h"
#include "masterd/internal.h"

// `note` must outlive the server. It is NULL unless the registry is in ZooKeeper.
void master_identity_new(struct master_server *server, struct cluster_note *note);
void master_identity_free(struct master_server *server);
// Call it when the leader has changed, or has begun to serve.
void master_identity_look_soon(struct master_server *server);

const char *master_identity_noted(const struct master_server *server); // "": none
bool master_identity_is_provisional(const struct master_server *server);
// The leader hears the id that a standby has noted, or that an agent belongs to.
void master_identity_hear_master(struct master_server *server, const char *id);
void master_identity_hear_agent(struct master_server *server, const char *id);

void master_identity_log_loss(const struct master_server *server);
// Clears the trouble registry_lost, and responds when that is stored.
void master_identity_accept_loss(struct master_server *server, struct http_request *r);

// The registry's entry CLUSTER_KEY has the claim, and the state of the alerts, since earlier
// masters refuse a new key.
void master_identity_put_entry(const struct master_server *server, struct buf *out);
void master_identity_load_alerts(struct master_server *server, const struct store_item *item);
const char *master_identity_alerts(const struct master_server *server); // NULL: none is stored
void master_identity_store_alerts(struct master_server *server, const char *state);
