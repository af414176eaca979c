// SPDX-License-Identifier: Apache-2.0
//
// Connects the overlay (container/overlay/members.h) to the core's tasks and to the master's link,
// and the network's probes (container/probe/prober.h) to that link.

#pragma once

#include "container/overlay/members.h"
#include "container/probe/prober.h"
#include "proto/link.pb-c.h"

struct agent_daemon;

extern const struct overlay_ops agent_overlay_ops; // their context is the daemon

// Starts the probes at the first registration, when the agent's address is certain.
void agent_probe_network(struct agent_daemon *d,
                         const Meseta__Link__ToAgent__Registered *registered);
