// SPDX-License-Identifier: Apache-2.0
//
// Changes of an autoscaled app whose load asks for more instances than the cluster has room for.
// Nobody has promised those instances. So when they have waited for a while, and nothing else is
// under way, the change goes on as if the app had only those that run, or its `minInstances`.

#pragma once

#include "marathon/apps/deployed.h"

// Follows the wait, and ends old instances that the full number would keep for ever. Call it after
// the app's other starts and stops.
void roomless_settle(struct app *app);
// Returns how many waiting instances the app's change does without.
size_t roomless_count(const struct app *app);
