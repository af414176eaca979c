// SPDX-License-Identifier: Apache-2.0
//
// The address by which other machines reach this one. The machine's name does not tell it, because
// Debian maps that name to 127.0.1.1. The first of these that is not loopback counts:
//
//   1. the source of the route to a peer; no packet is sent
//   2. the address of the machine's name, if an interface has it
//   3. the address of the interface with the default route
//   4. the address of the first interface that runs
//
// `peers` is a list such as "m1:5050,m2", or NULL. Names get five seconds on a thread; after that
// only 3 and 4 count.

#pragma once

#include "env/env.h"

// These two are cheap, and do not block. Both are false for a name, and if the kernel cannot say,
// as when the process has no descriptor left.
bool own_address_is_here(const char *ip); // the machine has it; true for loopback
bool own_address_is_gone(const char *ip); // the machine lacks it

// An agent or a door waits for a lost address so long. A DHCP client may drop it for a moment.
#define OWN_ADDRESS_PATIENCE_NS (4 * NS_PER_S)

// Finds up to `count_max` IPv4 addresses of the machine, without loopback. Returns their number.
size_t own_address_list(struct sockaddr_in ret_addresses[], size_t count_max);
// Whether a program listens on this TCP port at this IPv4 address of the machine.
bool own_address_is_served(const char *ip, uint16_t port);

// Tries only 3 and 4, which do not block. False: the machine has only loopback.
bool own_address_guess(char ret_ip[INET_ADDRSTRLEN]);

struct own_address_search;
typedef void own_address_fn(void *ctx, const char *ip); // NULL: the machine has only loopback
struct own_address_search *own_address_search(struct env *env, const char *peers,
                                              own_address_fn *on_found, void *ctx);
// Tries only 1, and takes loopback too. The callback gets NULL if no route leads to a peer.
struct own_address_search *own_address_search_route(struct env *env, const char *peers,
                                                    own_address_fn *on_found, void *ctx);
// Cancels a search whose callback has not run yet. Accepts NULL.
void own_address_forget(struct own_address_search *search);

// What a daemon announces that listens on all addresses.
struct own_address {
    char ip[INET_ADDRSTRLEN];       // loopback if the machine has no other
    char named_ip[INET_ADDRSTRLEN]; // of the name, even if that is loopback; "": it has none
};
// Blocks, so call it before the loop runs. `name` is the operator's name for this node, or NULL for
// its host name. That name's address is taken, unless only the name service makes it loopback.
struct own_address own_address_wait(struct env *env, const char *name, const char *peers);
