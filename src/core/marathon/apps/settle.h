// SPDX-License-Identifier: Apache-2.0
//
// Decides which of an app's instances start and stop.

#pragma once

#include "marathon/apps/census.h"

// ---- settle.c ----
// Starts and stops instances, as the app's definition and its deployment's current step require.
void app_settle(struct marathon *m, struct app *app);
// Kills the `count` least important instances for which `choose` is true. They start again unless
// `for_good` is set.
void app_end_some(struct marathon *m, struct app *app, size_t count,
                  bool (*choose)(const struct instance *i), bool for_good);
// Returns whether an action of that type is done.
bool app_is_settled(const struct app *app, enum plan_type type);
// Counts the new instances that seem to have passed their trial, but whose agents are not known to
// be connected. No old instance may end for them. The app is settled again when that may change.
size_t app_count_unconfirmed(struct app *app);
// Returns whether it serves nobody, so that an update may end it before it has a successor.
bool instance_is_idle(const struct instance *i);

// ---- daemon.c ----
void daemon_settle(struct marathon *m, struct app *app);
bool daemon_is_settled(const struct app *app, enum plan_type type);
