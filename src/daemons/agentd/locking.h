// SPDX-License-Identifier: Apache-2.0
//
// The agent's part in locking a cluster in place (membership/locking.h).

#pragma once

#include "agentd/daemon.h"

// Notes the children that this process has from before an exec. Call it before it starts any.
void agent_locking_find_children(void);
void agent_locking_start(struct agent_daemon *daemon); // before the loop runs
// An own_login_fn for the link. `mesos cluster lock` names the login that this agent holds.
void agent_locking_take_login(void *link, const char *header);
void agent_locking_stop(void);
// Notes why the executor could not come back to a locked agent. `why` is a constant, or NULL.
void agent_locking_note(const struct agent_executor *e, const char *why);
