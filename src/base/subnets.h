// SPDX-License-Identifier: Apache-2.0
//
// Lists of IP networks. An IPv4 address counts as its mapped IPv6 address, ::ffff:a.b.c.d.

#pragma once

#include <netinet/in.h>
#include <stddef.h>

#include "base/error.h"

struct ip_prefix {
    struct in6_addr ip;
    unsigned prefix; // in bits of `ip`
};

// Zeroed, it is empty.
struct subnets {
    struct ip_prefix *items;
    size_t count;
};
void subnets_free(struct subnets *list);

// Adds the entries of "192.0.2.0/24,2001:db8::/32,198.51.100.7". NULL has none.
int subnets_parse(struct subnets *list, const char *text, struct error *err);

// Both are false if `ip` is no IP address.
bool subnets_have(const struct subnets *list, const char *ip);
// Whether the internet does not route it: loopback, private, shared (RFC 6598) or link-local.
bool ip_is_private(const char *ip);
