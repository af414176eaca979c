// SPDX-License-Identifier: Apache-2.0
//
// The addresses behind the servers of a zk:// URL. libzookeeper would ask for them itself, within
// the loop, and hold it up for as long as no name server answers; so they are asked for here, by
// threads, and it gets addresses alone. What was found stays until something else is found.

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
// Asks for all names anew: now, and again and again for as long as `is_urgent`; else each minute.
void zk_servers_look(struct zk_servers *s, bool is_urgent);
