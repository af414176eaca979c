// SPDX-License-Identifier: Apache-2.0
//
// UNIQUE and MAX_PER during an update. Old instances count until they have ended, so a new one does
// not start beside them. An app is crowded if that stops its update: a new instance would fit but
// for old ones, and these may not go before it is ready. After a few seconds one rule gives way.

#pragma once

#include "marathon/placement/placing.h"

// An instance is old if it is stopping, or differs from the version that is being placed.

// Adds the app's old instances to the tallies of UNIQUE and MAX_PER. Returns false if it has none.
bool neighbours_count_old(struct placing *p);
// Call when an offer would fit, but for old instances.
void neighbours_note_crowded(struct app *app, const struct version *version);
void neighbours_settle(struct app *app); // call before the app's instances are replaced
// At most one of these is true, and only for an app that has been crowded long enough.
bool neighbours_must_end_first(const struct app *app); // one old instance may end early
// New instances may start beside old ones.
bool neighbours_may_share(const struct app *app, const struct version *version);
