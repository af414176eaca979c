// SPDX-License-Identifier: Apache-2.0
//
// mesos-network's side of the probes. Each call is one round, and blocks. The namespaces stay
// between the rounds. A fault of the network is a result in `found`, and no error.

#pragma once

#include "container/network/network.h"

// Sets `bridge`, `failure` and `firewall`. It joins the bridge anew before it gives up, which also
// makes a deleted bridge again.
int probe_bridge(const Meseta__NetworkOrder *order, struct arena *arena,
                 Meseta__Overlay__Probe *found, struct error *err);
// Sets `device`, `mtu` and `peers`. It takes five seconds if the order has peers.
int probe_exchange_beacons(const Meseta__NetworkOrder *order, struct arena *arena,
                           Meseta__Overlay__Probe *found, struct error *err);
// Removes the namespace of either probe, and the bridge if nothing else is on it.
int probe_leave(const Meseta__NetworkOrder *order, struct error *err);
