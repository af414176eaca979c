// SPDX-License-Identifier: Apache-2.0
//
// The master's part in a secure cluster: the shell of src/core/access, and the routes below
// /meseta that docs/reference/authentication.md lists.

#pragma once

#include "masterd/internal.h"

// With --membership, adds the routes, and reads the founding file if there is one.
int master_access_open(struct master_server *server, struct error *err);
// Answers what waits with 503. Call it after replica_stop. It is harmless without an open.
void master_access_free(struct master_server *server);

// A new leader loads its entries. It fails if this master may not lead that registry.
int master_access_recover(struct master_server *server, const struct master_item *items,
                          size_t count, struct error *err);
void master_access_begin(struct master_server *server); // when the leader begins to serve
// For the leader: whether the registry has no machine of that name. `ctx` is the server.
bool master_access_lacks_machine(const void *ctx, const char *name);
// For the leader: the registry's machines, by name.
const struct map *master_access_machines(const struct master_server *server);
// For the leader: returns the name of the node at that host, or NULL. `ctx` is the server.
const char *master_access_name_machine(const void *ctx, const Mesos__V1__MachineID *id);
// For the leader's survey: raises the troubles of the authority and of the settings.
void master_access_judge(const struct master_server *server, struct instant now);

// In a secure cluster, responds with 403 and returns false unless the client is an admin.
bool master_require_admin(struct http_request *r);
// For the leader: responds with 403 and returns false if the client is an agent whose key the
// registry does not list under that name.
bool master_require_listed_agent(struct master_server *server, struct http_request *r);

// An agent link that gets each new roster (membership/roster_feed.h).
struct roster_subscriber {
    struct list link; // Call list_init first, and list_remove to unsubscribe.
    void (*send)(struct roster_subscriber *subscriber, const char *text, size_t size);
};
// Does nothing unless the link's opening request asks for the roster. Call it before the response.
void master_roster_subscribe(struct master_server *server, struct http_request *r,
                             struct roster_subscriber *subscriber);

// The cluster's settings for an agent link, whose peer names its machine (rollout/rollout.h).
struct rollout_peer;
void master_settings_take_report(struct master_server *server, struct rollout_peer *peer,
                                 const char *text, size_t size);
void master_settings_forget(struct master_server *server, struct rollout_peer *peer);
