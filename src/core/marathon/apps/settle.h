// SPDX-License-Identifier: Apache-2.0
//
// Decides which of an app's instances start and stop.

#pragma once

#include "marathon/apps/deployed.h"

// ---- settle.c ----
// Starts and stops instances, as the app's definition and its deployment's current step require.
void app_settle(struct marathon *m, struct app *app);
struct census {
    size_t total;              // includes those that are ending
    size_t alive;              // of any definition
    size_t waiting;            // alive, and waiting for an offer
    size_t ready;              // alive and ready, and no longer on trial
    size_t old, old_ready;     // alive, with an outdated definition
    size_t fresh, fresh_ready; // alive, with the current definition or waiting for an offer
    size_t abandoned;          // of the old ones
    size_t leaving;            // alive, on closed agents
    size_t ending;
};
struct census app_census(const struct app *app);
size_t app_count_alive(const struct app *app); // the same as its `alive`, without a walk
// Kills the `count` least important instances for which `choose` is true. They start again unless
// `for_good` is set.
void app_end_some(struct marathon *m, struct app *app, size_t count,
                  bool (*choose)(const struct instance *i), bool for_good);
// Returns whether an action of that type is done.
bool app_is_settled(const struct app *app, enum plan_type type);
// Returns how long a new instance of that version still has to run until it counts in a
// replacement.
int64_t instance_trial_left_ms(const struct instance *i, const struct version *version);
// Counts the new instances that seem to have passed their trial, but whose agents are not known to
// be connected. No old instance may end for them. The app is settled again when that may change.
size_t app_count_unconfirmed(struct app *app);
// Returns whether it has a definition that came after the app's former one, and was given up.
bool instance_is_abandoned(const struct instance *i);
// Returns whether it serves nobody, so that an update may end it before it has a successor.
bool instance_is_idle(const struct instance *i);

// ---- daemon.c ----
void daemon_settle(struct marathon *m, struct app *app);
bool daemon_is_settled(const struct app *app, enum plan_type type);
