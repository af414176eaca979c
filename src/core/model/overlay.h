// SPDX-License-Identifier: Apache-2.0
//
// The overlay carries private networks, and connects the ingress to its backends. A command task
// joins it by the `groups` of its NetworkInfo for mesos-bridge:
//     private:NETWORK:ALIAS,...    it has these host names in its owner's network
//     ingress:backend:PORT,...     the ingress reaches these TCP ports
//     ingress:proxy:               it is the ingress; only for admins
//     internal:                    it connects only to its peers and its own node
// The first three have a *topic*. Two endpoints are peers if one has the peer topic of the other's
// topic.

#pragma once

#include <netinet/in.h>

#include "base/arena.h"
#include "base/map.h"
#include "proto/mesos.pb-c.h"
#include "proto/overlay.pb-c.h"

#define OVERLAY_ATTRIBUTE "mesos_private_networks" // in the offers of an agent that has the overlay
#define OVERLAY_NETWORK "mesos-private"            // names the overlay's address in a status
#define OVERLAY_PRIVATE "private:"
#define OVERLAY_BACKEND "ingress:backend:"
#define OVERLAY_PROXY "ingress:proxy:"
#define OVERLAY_INTERNAL "internal:"
#define OVERLAY_STATE(NAME) MESETA__OVERLAY__ENDPOINT__STATE__##NAME

enum {
    OVERLAY_PORT = 789, // UDP. It is below 1024, so no user of a node can bind it first.
    OVERLAY_VNI_MAX = (1 << 24) - 1,
    OVERLAY_LEAVE_MS = 2000,   // the longest that a kill waits for the task's callers
    OVERLAY_NETWORKS_MAX = 32, // of one task
    OVERLAY_ITEMS_MAX = 100,   // aliases or ports of one group
    OVERLAY_NAME_SIZE_MAX = 253,
};

bool overlay_is_name(const char *text); // of a network, or an alias
// Whether the text has one of the four forms. Such a text is safe in rules and in /etc/hosts.
bool overlay_is_group(const char *text);
// Returns the aliases or ports of a valid group, ended by NULL.
char **overlay_list_items(struct arena *arena, const char *group);
// Returns the NetworkInfo by which the container asks for the overlay, or NULL. `info` may be NULL.
const Mesos__V1__NetworkInfo *overlay_find_request(const Mesos__V1__ContainerInfo *info);
// The ingress has its group in a NetworkInfo without a name, and stays in the node's network. If
// the node has the overlay, MESOS_INGRESS_NETWORK names the file of a namespace with its endpoint.
bool overlay_is_ingress(const Mesos__V1__ContainerInfo *info);
bool overlay_are_groups(char *const *groups, size_t count);
bool overlay_is_endpoint(const Meseta__Overlay__Endpoint *endpoint);

// These take valid endpoints. A set of topics is a map without values.
const char *overlay_topic(struct arena *arena, const char *owner, const char *group);
const char *overlay_peer_topic(const char *topic);
void overlay_add_topics(const Meseta__Overlay__Endpoint *endpoint, struct map *topics);
// Returns a shallow copy of the node, with only the peers of those who have the topics.
Meseta__Overlay__Node *overlay_select_peers(struct arena *arena, const Meseta__Overlay__Node *node,
                                            const struct map *topics);
// Returns the node's endpoint with that address, or NULL. `node` may be NULL.
Meseta__Overlay__Endpoint *overlay_find_endpoint(const Meseta__Overlay__Node *node,
                                                 uint32_t address);
char *overlay_address_text(struct arena *arena, uint32_t address);
bool overlay_parse_endpoint(const char *text, struct sockaddr_in *ret_endpoint); // "10.0.0.7:5051"
