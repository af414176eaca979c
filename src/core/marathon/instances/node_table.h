// SPDX-License-Identifier: Apache-2.0
//
// The node table has one entry for each agent. All planners read from it what is free. An entry
// changes at each launch, end, offer and list of agents, and nothing of it is stored.

#pragma once

#include "marathon/instances/instance.h"

struct node_entry {
    const struct node *node; // by the master's list (agents/nodes.h); NULL: it is not known

    // The service's own tasks (tenancy.c).
    struct list tasks;  // struct instance, by `on_node`: those that hold resources
    struct list absent; // likewise: unreachable instances of apps, which may return with the node
    struct amounts of[TENANT_KINDS];
    struct amounts lent;     // the part of TENANT_RUN that scavengers hold
    size_t app_count;        // tasks of apps and pods
    size_t exclusive_count;  // tasks of exclusive jobs
    size_t new_volume_count; // that were ordered since the last list of nodes
    struct shared_gpu *shared_gpus;

    // Offers and holds (placement/holds.h).
    struct list offers;      // struct offer, by `on_node`: those of the current round
    struct amounts untold;   // offered, but perhaps an app's, whose task's end is not reported yet
    struct list holds;       // struct hold_part, the oldest first
    struct amounts headroom; // placement/headroom.h
    int64_t headroom_until;  // monotonic: it does not shrink before

    char id[];
};

struct node_entry *node_table_find(const struct marathon *m, const char *agent_id); // or NULL
struct node_entry *node_table_get(struct marathon *m, const char *agent_id); // adds it if need be
// Removes the entries that have no node, task, offer or hold.
void node_table_sweep(struct marathon *m);
