// SPDX-License-Identifier: Apache-2.0
//
// The work of mesos-network: joining a container to its networks, and leaving them. It blocks on
// plugins, so it is not for a daemon. It logs its progress.
//
// Each container has a folder, as in Mesos:
//     ns                                 its namespace, mounted
//     NETWORK/network.conf               the plugins' input
//     NETWORK/INTERFACE/network.info     their result
//     NETWORK/INTERFACE/firewall         its rules of firewall.h
//     hosts, hostname, resolv.conf       for its /etc
//     overlay                            its view of private networks (../overlay)
//     dnsmasq.conf, dnsmasq.pid          of its name server in those networks
//     status                             its ContainerStatus as JSON
// The configuration is saved before a plugin is called. So a later process can always take the
// container out of its networks, even if the agent or this program was killed. A lock on the folder
// keeps an attach and a detach apart.
//
// A reboot empties runtime_dir, but plugins keep their leases. So the files of each NETWORK are
// also in the order's `lasting_folder`, which then serves as the container's folder.

#pragma once

#include <netinet/in.h>
#include <stdbool.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"
#include "proto/network.pb-c.h"

// The folder must exist. After a failure, call network_detach.
int network_attach(const Meseta__NetworkOrder *order, struct arena *arena,
                   Mesos__V1__ContainerStatus **ret_status, struct error *err);

// Applies the order's `overlay` to an attached container.
int network_update(const Meseta__NetworkOrder *order, struct error *err);

// Removes the folder and the namespace. -EIO: a plugin failed; then its configuration stays, and
// the next agent tries again.
int network_detach(const Meseta__NetworkOrder *order, struct error *err);

// ---- network_files.c ----
struct network_names {
    const char *hostname;
    const char *address; // the container's first address, or NULL
    bool has_networks;   // else it shares the host's network
    Meseta__CniDns dns;
    const char *name_server; // replaces the machine's name servers, unless `dns` has some; or NULL
};
// Writes `hosts`, `hostname` and `resolv.conf` into the folder.
int network_write_files(const char *folder, const struct network_names *names, struct error *err);
// Adds one network's DNS settings: those from its plugins, or else --default_container_dns.
void network_add_dns(Meseta__CniDns *all, const Meseta__CniDns *told, const char *network,
                     const Meseta__ContainerDns *defaults, struct arena *arena);

// ---- network_reach.c ----
// Checks that "ip:port" is reachable from the namespace. Retries for some seconds, because a new
// network may need a moment.
int network_reach(const char *ns, const char *address, struct error *err);
// Tries one TCP connection, for a second at most. Returns 0 or a negative errno.
int network_connect(const struct sockaddr_in *address);
// Makes a namespace with a loopback device, and mounts it at `file`.
int network_make_namespace(const char *file, struct error *err);
// Moves this process into the namespace, until network_go_home. The caller then closes `home`.
int network_enter_path(const char *ns, int *ret_home, struct error *err);
void network_go_home(int home);
