// SPDX-License-Identifier: Apache-2.0
//
// UNIQUE and MAX_PER during an update. Old instances count until they have ended, so a new one does
// not start beside them. An app is crowded if that stops its update: a new instance would fit but
// for old ones, and these may not go before it is ready. After a few seconds one rule gives way.

#pragma once

#include "marathon/internal.h"

// Adds the app's outdated and stopping instances to the tallies of UNIQUE and MAX_PER. Returns
// whether there were any.
bool neighbours_count_old(const struct app *app, struct tally *tallies);
void neighbours_note_crowded(struct app *app); // an offer would fit, but for old instances
void neighbours_settle(struct app *app);       // call before the app's instances are replaced
// At most one of these is true, and only for an app that has been crowded long enough.
bool neighbours_must_end_first(const struct app *app); // one old instance may end early
bool neighbours_may_share(const struct app *app);      // new instances may start beside old ones
