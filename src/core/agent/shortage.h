// SPDX-License-Identifier: Apache-2.0
//
// Handles an agent with --reconfiguration_policy=any that has less than its tasks or reservations.
//
// The master admits no agent whose tasks have more than the agent. So the agent goes on reporting
// the missing part for as long as something holds it, and then registers again without it:
//
//   held by a task          the agent takes no new tasks, or the missing part would be offered
//                           when that task ends
//   held by a reservation   only that reservation's role is offered the part, so its volume stays
//                           usable

#pragma once

#include "agent/agent.h"

// Raises the agent's resources to what its records hold. Call it after the tasks are loaded, and
// before the reservations. Returns -ENODEV if a PATH or MOUNT disk with a volume is missing.
int agent_shortage_cover(struct agent *agent, const struct agent_recovery *recovery,
                         struct instant now, struct error *err);
// Why the agent takes no new tasks, or NULL.
const char *agent_shortage_obstacle(const struct agent *agent);
// The resources that are really there. They may or may not have the reservations applied.
const struct resources *agent_shortage_present(const struct agent *agent);
void agent_shortage_free(struct agent *agent);
