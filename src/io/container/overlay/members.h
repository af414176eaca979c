// SPDX-License-Identifier: Apache-2.0
//
// The agent's side of the overlay. A *member* is a container of this node that has an endpoint. The
// agent announces its members, collects their peers from the master's updates, and runs
// mesos-network for each member whose view has changed.
//
// A member that is about to be killed is LEAVING. If its callers have somewhere else to go, it is
// *released* when each node with peers has confirmed that they avoid it, and their connections to
// it have ended. Otherwise it is released at once. After OVERLAY_LEAVE_MS, the kill goes on anyway.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/overlay.pb-c.h"

#define OVERLAY_VIEW_FILE "overlay" // in a container's network directory

struct container;
struct containerizer;
struct overlay;

struct overlay *overlay_new(struct containerizer *c);
void overlay_free(struct overlay *o); // after all containers

// ---- for the daemon ----

struct overlay_ops {
    // Sets the ids, the owner and the state from the container's command task. The caller copies
    // the texts. Returns false if there is no such task.
    bool (*describe)(void *ctx, const char *container_id, Meseta__Overlay__Endpoint *endpoint);
    void (*announce)(void *ctx, Meseta__Overlay__Announcement *announcement);
    void (*release)(void *ctx, const char *container_id);
};
// Call this after the recovery. Returns the containerizer's overlay.
struct overlay *overlay_start(struct containerizer *c, const struct overlay_ops *ops, void *ctx);
// Tells whether the agent is registered with a master that takes announcements.
void overlay_set_connected(struct overlay *o, bool is_connected);
void overlay_take_update(struct overlay *o, const Meseta__Overlay__Update *update);
void overlay_follow_tasks(struct overlay *o); // whenever a task's state may have changed

// ---- for network/networks.c; each does nothing for a container that asks for no overlay ----

// Returns 1 until the master has accepted the container's address, and then enqueues the container.
int overlay_join(struct container *container, struct error *err);
// Returns the view with which mesos-network attaches the container, or NULL.
Meseta__Overlay__View *overlay_begin_attach(const struct container *container, struct arena *arena);
void overlay_end_attach(const struct container *container);
void overlay_recover(struct container *container); // from the saved view
void overlay_leave(const struct container *container);
