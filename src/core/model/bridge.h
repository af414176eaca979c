// SPDX-License-Identifier: Apache-2.0
//
// The bridge network that an agent provides. A container with OciInfo is isolated in that network,
// except for its mapped ports. So a member may ask for it.

#pragma once

#include "base/text.h"
#include "proto/mesos.pb-c.h"

#define BRIDGE_NETWORK "mesos-bridge"
// In the offers of an agent on which containers with OciInfo can join that network.
#define BRIDGE_ATTRIBUTE "mesos_bridge"

static inline bool bridge_is_named(const Mesos__V1__NetworkInfo *network)
{
    return text_is_equal(network->name, BRIDGE_NETWORK);
}
