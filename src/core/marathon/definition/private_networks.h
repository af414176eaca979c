// SPDX-License-Identifier: Apache-2.0
//
// What an app asks of the overlay (model/overlay.h): its private networks, the ports that it opens
// to the ingress, and being the ingress.

#pragma once

#include "marathon/definition/definition.h"
#include "proto/mesos.pb-c.h"

bool private_networks_are_needed(const Marathon__App *app);
// Private networks imply the bridge, and no default port. Call it before the other defaults.
void private_networks_fit(struct arena *arena, Marathon__App *app);
void private_networks_check(struct problems *p, const Marathon__App *app, const struct place *at);
// Sets the groups of a task's NetworkInfo. `has_default_alias` is false for a job.
void private_networks_put(struct arena *arena, const Marathon__App *app, bool has_default_alias,
                          Mesos__V1__NetworkInfo *info);
