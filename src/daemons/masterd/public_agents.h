// SPDX-License-Identifier: Apache-2.0
//
// The agents of an open cluster that are no strangers (api/strangers.h), although their addresses
// are public. An agent counts by the address in its pid. While it is awaited or disconnected, it
// also counts by its host name, which is all that the registry has. Its id proves nothing, since
// anybody can read that.

#pragma once

#include "masterd/internal.h"

// Fills in the callbacks by which the gate learns of the master's nodes.
void master_public_agents_set_trust(struct master_server *server, struct api_trust *trust);
