// SPDX-License-Identifier: Apache-2.0
//
// The leader's part in guarding ports (agentd/port_guard.h). While any agent reports such ports,
// all agents get each new view of the nodes, at most once a second.

#pragma once

#include "masterd/internal.h"

void master_guarded_ports_take(struct master_server *server, const struct agent *agent,
                               const Meseta__PortGuard__Node *report);
void master_guarded_ports_resend(struct master_server *server); // an agent has registered
void master_guarded_ports_free(struct master_server *server);
