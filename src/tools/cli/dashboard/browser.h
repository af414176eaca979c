// SPDX-License-Identifier: Apache-2.0
//
// The parts of `mesos dashboard`. They run on one loop.

#pragma once

#include "net/member_relay.h"

// ---- browser_ports.c ----

struct browser_ports;
struct browser_callbacks {
    void (*on_signed_in)(void *ctx);
    void (*on_signed_out)(void *ctx); // there is a new link
    void *ctx;
};

// The master's pages get the port `first`, and the service's the next one. 0: any free ports.
int browser_ports_new(struct relay_map *map, uint16_t first,
                      const struct browser_callbacks *callbacks, struct browser_ports **ret_ports,
                      struct error *err);
void browser_ports_free(struct browser_ports *ports); // NULL is fine
uint16_t browser_ports_number(const struct browser_ports *ports, enum relay_target target);
char *browser_ports_make_link(const struct browser_ports *ports); // the caller frees it
void browser_ports_on_leader(struct browser_ports *ports);
void browser_ports_on_lost_service(struct browser_ports *ports, const struct address *service);

// ---- browser_watch.c ----

struct browser_watch;
struct browser_watch_callbacks {
    void (*on_leader)(void *ctx);
    void (*on_lost_service)(void *ctx, const struct address *service);
    void (*on_refused)(void *ctx, const struct error *why); // the user gets no pass any more
    void *ctx;
};

// Keeps the map up to date. It takes `roster` over.
struct browser_watch *browser_watch_new(struct relay_map *map, struct roster *roster,
                                        const struct browser_watch_callbacks *callbacks);
void browser_watch_free(struct browser_watch *watch);
