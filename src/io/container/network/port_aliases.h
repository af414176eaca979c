// SPDX-License-Identifier: Apache-2.0
//
// Decides which aliases of published ports (model/published_port.h) this node gives.
//
// An alias is decided once, when its reservation appears. So an app that has found a port in use
// does not get that port when the node's program restarts.

#pragma once

#include "base/buf.h"
#include "container/containerizer.h"

struct port_alias {
    uint16_t host_port, port;
    bool is_given;
};

// Reads the next valid line of a decision, and moves `*text` past it. Returns false at the end.
bool port_alias_read(const char **text, struct port_alias *ret_alias);

// `saved` is a text with the lines of port_aliases_put, or NULL.
struct port_aliases *port_aliases_new(struct containerizer *c, const char *saved);
void port_aliases_free(struct port_aliases *all); // NULL is fine
// Replaces the aliases. Kills the containers that map an alias which is no longer given.
void port_aliases_set(struct port_aliases *all, const struct port_alias *wanted, size_t count);
// Appends the given ports as a list of port_set.h, and then a line for each decision.
void port_aliases_put(const struct port_aliases *all, struct buf *out);
// Returns the network with a further mapping for each given alias. `all` may be NULL.
Mesos__V1__NetworkInfo *port_aliases_apply(const struct port_aliases *all,
                                           Mesos__V1__NetworkInfo *network, struct arena *arena);
