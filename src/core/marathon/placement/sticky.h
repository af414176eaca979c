// SPDX-License-Identifier: Apache-2.0
//
// Apps with `sticky` start each successor on the agent of its predecessor. The successor has a
// *wish* for that agent. The wish belongs to the instance, and ends with the instance.
//
// For a limited time the instance *waits*: it takes no other agent. After that it takes any, and
// still prefers its own. Nothing is reserved meanwhile.
//
// An instance that *keeps data* on its node waits without a limit, until a person changes the
// constraints or declares the agent gone.

#pragma once

#include "marathon/placement/placing.h"

// ---- the end of a task ----
// Returns whether the task that follows this instance's task should get the same agent.
bool sticky_binds(const struct instance *i);
// Gives `next` a wish for the agent of `ended`. They may be the same. `next` is SCHEDULED, or is
// about to be.
void sticky_pass_on(struct instance *next, const struct instance *ended);

// ---- waiting ----
bool sticky_waits(const struct instance *i);
size_t sticky_count_waiting(const struct app *app);
int64_t sticky_left_ns(const struct instance *i); // of its wait
void sticky_settle(struct app *app);              // ends the waits that are of no more use

// ---- placing ----
// Returns a fitting offer of the agent that a SCHEDULED instance wishes for, or NULL. Ends the wait
// if an offer shows that the agent may not take the instance.
struct offer *sticky_choose(struct placing *p, struct instance *i);
void sticky_note_launch(struct instance *i); // drops the wish if it has got another agent
