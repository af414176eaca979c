// SPDX-License-Identifier: Apache-2.0
//
// The feature 'dns'. A resolv.conf cannot name a port or a domain, so the agent runs dnsmasq on
// its node. That passes the cluster's domain to the masters' mesos-marathon, and all other names to
// the node's own name servers. The node's /etc/resolv.conf stays as it is.
//
// A container without an image also has the node's /etc/nsswitch.conf. If that asks
// systemd-resolved, glibc would never read the resolv.conf, so the container gets a copy that asks
// DNS first. The agent keeps both copies current, and mounts them again when the node has replaced
// its files.

#pragma once

#include <stdbool.h>

#include "base/buf.h"
#include "base/error.h"

struct container;
struct containerizer;
struct containerizer_options;
struct resolver;

int resolver_check(const struct containerizer_options *options, struct error *err);
// Finds the dnsmasq of an earlier agent, if it still runs. It starts and ends nothing.
struct resolver *resolver_new(struct containerizer *c);
int resolver_try(struct containerizer *c, struct error *what); // the trial of features.h
// Call it after the recovery, also if the feature is off. From then on, the agent may end dnsmasq.
void resolver_take_charge(struct containerizer *c);
// Starts dnsmasq with these IP addresses of name servers, separated by commas, unless it has them.
void resolver_set_servers(struct containerizer *c, const char *addresses);
// Ends dnsmasq, unless containers go on without the agent.
struct resolver *resolver_free(struct resolver *resolver, bool leaves_containers);

// Containers with an image or a network get the resolver, and those that ask (model/task_wishes.h).
// Others would need a mount namespace just for that, which slows a short job down.

// Sets the container's `has_mounts` and `has_resolver`.
void resolver_arrange(struct container *container);
// Orders /etc/resolv.conf, unless a network brings that file, and /etc/nsswitch.conf if it is
// needed.
void resolver_put_mounts(const struct container *container, struct buf *order);
// For a container with a network's files: its name server, or NULL if its networks cannot reach
// dnsmasq.
const char *resolver_address_for(const struct container *container);
