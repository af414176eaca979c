// SPDX-License-Identifier: Apache-2.0
//
// Counts an app's instances by what they are worth to a deployment. It changes nothing.

#pragma once

#include "marathon/apps/deployed.h"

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
// Returns how long the trial of a new instance of that version lasts.
int64_t version_trial_ms(const struct marathon *m, const struct version *version);
// Returns how long a new instance of that version must still run to count in a replacement.
int64_t instance_trial_left_ms(const struct instance *i, const struct version *version);
// Returns whether it has a definition that came after the app's former one, and was given up.
bool instance_is_abandoned(const struct instance *i);
bool instance_is_leaving(const struct instance *i); // its agent is closed; it may be ending already
// After tasks of a stack's service have crashed, the next must run twice as long to count as ready.
// Returns what it lacks of that time.
int64_t instance_proof_left_ms(const struct instance *i);
