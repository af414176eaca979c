// SPDX-License-Identifier: Apache-2.0
//
// Lets a container of mesos-bridge through a node whose iptables drop by policy, as Docker and ufw
// arrange. The rules go at the ends of their chains, so the operator's existing rules still win.
//
// CNI's plugin `firewall` does not do this job: it admits no connection to a mapped port and none
// to the node, overrides the operator's rules, and leaves its chains behind.
//
// Also closes a container's unmapped ports, by rules in its own namespace. Those rules hold against
// the node and the bridge alike, survive a reload of the node's firewall, and end with the
// namespace, which only the node's root can change. Isolated bridge ports would not do: with
// br_netfilter, they also keep containers from each other's mapped ports.

#pragma once

#include "base/buf.h"
#include "container/network/network.h"

// Appends the rules for the container with that IPv4 address, one in each line.
void firewall_put_rules(const Meseta__NetworkOrder *order, const char *address, struct buf *out);
// Both block. Adding is all or nothing. A rule that is gone already is no error.
int firewall_add(const Meseta__NetworkOrder *order, const char *rules, struct error *err);
int firewall_delete(const Meseta__NetworkOrder *order, const char *rules, struct error *err);

// Appends the first address of the subnet of `address`, such as 10.0.0.1 for "10.0.0.7/22".
void firewall_put_bridge_address(const char *address, struct buf *out);

// Admits on `interface` of the namespace `ns` only replies, and connections to the ports that
// `info` maps. `address` is the interface's, with its prefix length. It blocks.
int firewall_close(const Meseta__NetworkOrder *order, const char *ns, const char *interface,
                   const char *address, const Mesos__V1__NetworkInfo *info, struct error *err);
