// SPDX-License-Identifier: Apache-2.0
//
// What mesos-network does: it joins a container to its networks, and takes it out of them. Plugins
// are waited for, so this is not for a daemon. What happens on the way is logged.
//
// A container has a folder of its own, as in Mesos:
//     ns                                 its namespace, mounted
//     NETWORK/network.conf               what the plugins were given
//     NETWORK/INTERFACE/network.info     what they answered
//     hosts, hostname, resolv.conf       for its /etc
//     status                             what the agent tells of it: a ContainerStatus as JSON
// Everything is there before a plugin is called, so that whoever finds the folder can take the
// container out of its networks, whenever the agent or this program was killed. A lock on the
// folder keeps one from the other.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"
#include "proto/network.pb-c.h"

// The folder is there. When this fails, network_detach is to follow.
int network_attach(const Meseta__NetworkOrder *order, struct arena *arena,
                   Mesos__V1__ContainerStatus **ret_status, struct error *err);

// Nothing is left of the folder and the namespace but what a plugin could not undo: then its
// configuration stays, to be tried again when the agent is started anew, and -EIO says so.
int network_detach(const Meseta__NetworkOrder *order, struct error *err);

// ---- network_files.c ----
struct network_names {
    const char *hostname;
    const char *address; // its first, or NULL
    bool has_networks;   // else it shares the host's
    Meseta__CniDns dns;
};
// Writes `hosts`, `hostname` and `resolv.conf` into the folder.
int network_write_files(const char *folder, const struct network_names *names, struct error *err);
// Adds what one network says of name servers: its plugins, else --default_container_dns.
void network_add_dns(Meseta__CniDns *all, const Meseta__CniDns *told, const char *network,
                     const Meseta__ContainerDns *defaults, struct arena *arena);

// ---- network_reach.c ----
// Whether "ip:port" is reached from a namespace; tried for some seconds, since a new network may
// take a moment.
int network_reach(const char *ns, const char *address, struct error *err);
// Makes a namespace with a loopback device, and mounts it at `file`.
int network_make_namespace(const char *file, struct error *err);
