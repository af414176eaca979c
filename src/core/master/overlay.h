// SPDX-License-Identifier: Apache-2.0
//
// Relays the endpoints of the overlay (model/overlay.h) from each agent to the agents that have
// their peers, and keeps their addresses unique. Nothing is stored: agents announce their endpoints
// to each new leader. Until a node has done so or is gone, the others keep what they know of it.
//
// A leader learns of tasks from their agents, which could invent some. So in a secure cluster, a
// launch adds a *permit* to the task's labels: a signature of the node's name, the owner and the
// groups. It is no secret, since it is useless on other nodes.

#pragma once

#include "proto/mesos.pb-c.h"
#include "proto/overlay.pb-c.h"

struct agent;
struct framework;
struct master_overlay;

// Call this before the task is recorded. It does nothing if the task needs no permit.
void master_overlay_add_permit(const struct framework *f, const struct agent *a,
                               Mesos__V1__TaskInfo *task);
void master_overlay_take(struct agent *a, const Meseta__Overlay__Announcement *announcement);
// Returns the id of any task that has an endpoint, or NULL. `overlay` may be NULL.
const char *master_overlay_find_any_task(const struct master_overlay *overlay);
void master_overlay_free(struct master_overlay *overlay); // after the timers; NULL is fine
