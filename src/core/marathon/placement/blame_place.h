// SPDX-License-Identifier: Apache-2.0
//
// Chooses among agents that have failed work (agents/blame.h).

#pragma once

#include "marathon/agents/blame.h"
#include "marathon/placement/placing.h"

// Returns whether the work has an agent to avoid, so that the order of offers matters.
bool blame_has_doubts(const struct placing *p);
bool blame_doubts(const struct placing *p, const struct offer *o); // another would be better
bool blame_rests(const struct placing *p, const char *agent_id);   // for this work, or for all
// Returns whether the work should rather wait than take this offer. `needed` is the number of
// agents that it takes at once. If so, the offers are asked for again later.
bool blame_refuses(struct placing *p, const struct offer *o, size_t needed);
// Returns whether the app has refused an agent that cannot start it, and waits for full agents.
// There are then enough agents that it does not avoid. `app` may be NULL.
bool blame_awaits_others(const struct app *app);
bool blame_shuns(struct app *app, const char *agent_id);
// Like placing_choose, for work that has an agent to avoid.
struct offer *blame_choose(struct placing *p);
void blame_note_launch(struct placing *p, const struct offer *o);
