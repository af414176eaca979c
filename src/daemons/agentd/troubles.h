// SPDX-License-Identifier: Apache-2.0
//
// What is wrong with this agent (model/trouble.h).

#pragma once

#include "agentd/daemon.h"

void agent_troubles_new(struct agent_daemon *daemon); // adds its route
void agent_troubles_free(struct agent_daemon *daemon);
// Call it with each message of the master, before the core gets it.
void agent_troubles_hear(struct agent_daemon *daemon, const Meseta__Link__ToAgent *message);
void agent_troubles_look_soon(struct agent_daemon *daemon);
void agent_troubles_put_metrics(const struct agent_daemon *daemon, struct api_metric_sink *sink);
