// SPDX-License-Identifier: Apache-2.0
//
// The field `ingress` of an app: the host names and paths at which it is served.

#pragma once

#include "marathon/definition/definition.h"

bool ingress_is_host_name(const char *name);  // a DNS name in small letters, and no IP address
bool ingress_is_route_host(const char *host); // such a name, or a wildcard such as *.example.com
// Returns what follows the "*." of a wildcard, or NULL for another host.
const char *ingress_wildcard_domain(const char *host);
// Also normalizes each host and path.
void ingress_routes_check(struct problems *p, Marathon__App *app, const struct place *at);
// Returns the index of the app's port that the route leads to. Returns -1 if its `port` is not
// mapped, so that only the private network leads there, and for a redirect, which has no port.
int ingress_route_port_index(const Marathon__App *app, const Marathon__IngressRoute *route);
// Returns the app's first route with that host and path, or NULL.
const Marathon__IngressRoute *ingress_route_find(const Marathon__App *app, const char *host,
                                                 const char *path);
