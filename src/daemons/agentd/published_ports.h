// SPDX-License-Identifier: Apache-2.0
//
// Binds the node's published ports (model/published_port.h), so that no user's program gets their
// clients between two tasks of an app. It also saves their list for the unit mesos-ports, which
// binds them at a boot and while the agent is down.

#pragma once

#include "env/env.h"
#include "model/resources.h"

struct agent_daemon;

int published_ports_check_flag(const char *publishable_ports, struct error *err); // NULL is fine
struct published_ports *published_ports_new(struct agent_daemon *d);
void published_ports_free(struct published_ports *ports); // NULL is fine
// Call whenever the agent's resources may have changed.
void published_ports_follow(struct published_ports *ports, const struct resources *total);
