// SPDX-License-Identifier: Apache-2.0
//
// The operator's checks of this node: --required_mounts and --health_script.

#pragma once

#include "agentd/daemon.h"

// Checks the values of these flags. It touches no file, since a missing one is a failed check.
int agent_health_check_flags(const struct agent_flags *flags, struct error *err);

struct agent_health;
// Starts the checks. `on_change` runs on the loop when the result of agent_health_obstacle may
// have changed. Returns NULL if the flags ask for no check.
struct agent_health *agent_health_new(struct agent_daemon *daemon, void (*on_change)(void *ctx),
                                      void *ctx);
// These three take NULL.
void agent_health_free(struct agent_health *health);
// Why the node must get no tasks: a check has failed, or has no result yet. Otherwise NULL.
const char *agent_health_obstacle(const struct agent_health *health);
// What has failed, such as "/home is not mounted"; or NULL.
const char *agent_health_failure(const struct agent_health *health);
