// SPDX-License-Identifier: Apache-2.0
//
// Chooses among agents that have failed work (agents/quarantine.h).

#pragma once

#include "marathon/agents/quarantine.h"
#include "marathon/placement/placing.h"

// Returns whether the work has an agent to avoid, so that the order of offers matters.
bool quarantine_has_doubts(const struct placing *p);
bool quarantine_doubts(const struct placing *p, const struct offer *o); // another would be better
bool quarantine_applies(const struct placing *p, const char *agent_id); // for this work, or for all
// Returns whether the work should rather wait than take this offer. `needed` is the number of
// agents that it takes at once. If so, the offers are asked for again later.
bool quarantine_refuses(struct placing *p, const struct offer *o, size_t needed);
// Returns whether the app has refused an agent that cannot start it, and waits for full agents.
// There are then enough agents that it does not avoid. `app` may be NULL.
bool quarantine_awaits_others(const struct app *app);
bool quarantine_shuns(struct app *app, const char *agent_id);
// Like placing_choose, for work that has an agent to avoid.
struct offer *quarantine_choose(struct placing *p);
void quarantine_note_launch(struct placing *p, const struct offer *o);
