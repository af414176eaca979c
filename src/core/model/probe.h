// SPDX-License-Identifier: Apache-2.0
//
// What agents and masters share about the probes of a node's network (io/container/probe).

#pragma once

#include <stdbool.h>

#include "proto/overlay.pb-c.h"

#define PROBE_BRIDGE(NAME) MESETA__OVERLAY__PROBE__BRIDGE__##NAME

enum { PROBE_PEERS_MAX = 4, PROBE_SMALL_SIZE = 128, PROBE_MTU_MAX = 1500 };

static inline bool probe_has_failed(Meseta__Overlay__Probe__Bridge result)
{
    return result > PROBE_BRIDGE(PASSED_LOCALLY);
}

// Returns what a container cannot reach, if a firewall is the likely cause. Otherwise NULL.
static inline const char *probe_name_unreached(Meseta__Overlay__Probe__Bridge result)
{
    if (result == PROBE_BRIDGE(NO_AGENT))
        return "their agent";
    if (result == PROBE_BRIDGE(NO_DNS))
        return "the node's DNS";
    return result == PROBE_BRIDGE(NO_WAY_OUT) ? "other machines" : NULL;
}
