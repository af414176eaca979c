// SPDX-License-Identifier: Apache-2.0
//
// Instances on agents that do not answer the master (master/silence.h). Such an instance is
// *silent* until the master tells its state again. That changes only how it is shown.
//
// If the master presumes the agent dead, a stateless instance also turns INACTIVE, so its app
// starts a stand-in. Its task is not killed. If the agent returns, the instance counts again, and
// the app ends its surplus. If the agent turns unreachable, the instance is forgotten as usual.

#pragma once

#include "marathon/instances/instance.h"

void silent_take_list(struct marathon *m, const Mesos__V1__Scheduler__Event__SilentAgents *list);
void silent_forget_list(struct marathon *m); // a new subscription brings its own
bool silent_has_agent(const struct marathon *m, const char *agent_id);
// Call before a status of the instance's task takes effect.
void silent_note_status(struct instance *i, const Mesos__V1__TaskStatus *status);
// Returns whether the instance was running when it gave way to a stand-in.
bool silent_may_serve(const struct instance *i);
// Returns whether clients should still try such instances, since the app has no ready one. Only
// the agent's process may have died.
bool silent_are_last_resort(const struct app *app);
