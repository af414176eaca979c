// SPDX-License-Identifier: Apache-2.0
//
// Turns a container's view into its peers, its services and its nftables rules. It makes no system
// call.

#pragma once

#include "base/buf.h"
#include "model/overlay.h"

#define OVERLAY_DEVICE "eth1"

enum {
    OVERLAY_NAMES_MAX = 2000, // that one container learns in its life
    OVERLAY_TARGETS_MAX = 32, // the instances of a service that one container uses
};

struct overlay_peer {
    const Meseta__Overlay__Endpoint *endpoint;
    const Meseta__Overlay__Node *node;
    const char *address, *mac;
    bool shares_network; // It may connect to all ports.
    bool is_proxy;       // It may connect to the ports for the ingress.
    bool is_named;       // It is an instance of a service.
    bool is_target;      // It gets new connections to a service.
    bool has_rivals;     // Another instance can take such a connection.
};

// A name of peers. Its address stays the same while the container lives.
struct overlay_service {
    const char *address;
    struct overlay_peer *targets[OVERLAY_TARGETS_MAX]; // oldest first
    size_t target_count;
};

struct overlay_plan {
    struct arena *arena; // the caller's; it owns the values
    const Meseta__Overlay__View *view;
    struct map own_names; // no values
    struct map peers;     // address -> struct overlay_peer
    struct map services;  // name -> struct overlay_service; the view's `names` come first
    bool has_networks;    // Otherwise it is only the ingress, or a backend.
    bool lacks_names;     // There are more than OVERLAY_NAMES_MAX.
};

// The view's own endpoint and prefix must be valid. Invalid peers are left out.
struct overlay_plan overlay_plan_make(struct arena *arena, const Meseta__Overlay__View *view);
void overlay_plan_free(struct overlay_plan *plan);
#define AUTO_OVERLAY_PLAN __attribute__((cleanup(overlay_plan_free)))

const char *overlay_mac_text(struct arena *arena, const Meseta__Overlay__Endpoint *endpoint);

// Appends a script for nft that replaces the container's table in one transaction (rules.c).
void overlay_put_rules(const struct overlay_plan *plan, struct buf *out);
