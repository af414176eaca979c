// SPDX-License-Identifier: Apache-2.0
//
// Relays the endpoints of the overlay (model/overlay.h) from each agent to the agents that have
// their peers, and keeps their addresses unique. Nothing is stored: agents announce their endpoints
// to each new leader. Until a node has done so or is gone, the others keep what they know of it.

#pragma once

#include "proto/overlay.pb-c.h"

struct agent;
struct master_overlay;

void master_overlay_take(struct agent *a, const Meseta__Overlay__Announcement *announcement);
void master_overlay_free(struct master_overlay *overlay); // after the timers; NULL is fine
