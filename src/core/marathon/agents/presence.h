// SPDX-License-Identifier: Apache-2.0
//
// Which agents are present: connected to the master, and taking tasks. A framework hears nothing
// when an agent is deactivated, and hears of a disconnected one only after more than a minute. So
// the service asks the master before a kill that relies on an agent.
//
// If the master does not tell, all agents count as present.

#pragma once

#include "marathon/instances/app.h"

#define PRESENCE_FRESH_NS (2 * NS_PER_S) // how long an answer counts

void presence_begin(struct marathon *m);
void presence_free(struct marathon *m);
void presence_forget(struct marathon *m); // the last answer, and one that is on its way
// Returns whether the answer is fresh. If not, asks the master, and touches the app afterwards.
bool presence_is_fresh(struct app *app);
void presence_note_offer(struct marathon *m, const char *agent_id); // corrects a stale answer
bool presence_has(const struct marathon *m, const char *agent_id);  // by the last answer
// The same, but a deactivated agent counts, too: GET_AGENTS does not tell whether it is connected.
bool presence_is_connected(const struct marathon *m, const char *agent_id);
