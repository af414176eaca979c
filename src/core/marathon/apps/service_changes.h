// SPDX-License-Identifier: Apache-2.0
//
// What Docker Compose's rules add to a change of definitions: what a service inherits, which
// changes need no restart, and which services restart with others.

#pragma once

#include "marathon/apps/change.h"

// Completes the next definitions with their images' volumes, and with the instances that have
// exited. Call it before anything is planned.
void service_changes_prepare(const struct marathon *m, struct change_set *set);
// Whether a stack's service keeps its tasks, since only rules that no task knows would change.
bool service_change_keeps_tasks(const struct app *app, const struct change *change);
// Restarts the unchanged apps whose `restartWith` names an updated app. Call it after plan_changes.
void service_changes_spread_restarts(const struct marathon *m, struct change_set *set);
