// SPDX-License-Identifier: Apache-2.0
//
// Resolves the servers of a zk:// URL on threads. libzookeeper would do it on the loop, and block
// while no name server answers, so it is given only addresses. A host keeps its last addresses
// until a lookup finds others.

#pragma once

#include "env/env.h"

struct zk_servers;

// `servers`: "host[:port],host[:port]"; the port is 2181 where none is given. `on_change`, from the
// loop, after each change of what zk_servers_addresses returns.
struct zk_servers *zk_servers_new(struct env *env, const char *servers,
                                  void (*on_change)(void *ctx), void *ctx);
void zk_servers_free(struct zk_servers *s); // NULL is fine
// "ip:port,ip:port", in a fixed order. NULL: none was found, or others may be found in a moment.
const char *zk_servers_addresses(const struct zk_servers *s);
// With `is_urgent`, resolves all names now and then every few seconds. Otherwise once a minute.
void zk_servers_look(struct zk_servers *s, bool is_urgent);
