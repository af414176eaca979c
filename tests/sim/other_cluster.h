// SPDX-License-Identifier: Apache-2.0
//
// Worlds with two clusters. Our masters keep their id in the registry, and the leader of another
// cluster runs at an address that our agents and services still know. It has its own stream of
// random numbers. In all other worlds these functions do nothing, and masters name no cluster.

#pragma once

#include "sim/sim.h"

// The other leader has the place of the last master, which such a world lacks.
enum { OTHER_MASTER = MASTERS_MAX - 1 };
#define CLUSTER_TOKEN UINT64_MAX // of the write that stores our id

void other_cluster_begin(struct sim *sim); // unless the seed chooses a world without one
void other_cluster_free(struct sim *sim);

// ---- our masters ----
// Finds the id of a new leader. False: it is being stored, and other_cluster_stored follows.
bool other_cluster_settle(struct master_host *host, const struct master_item *items, size_t count);
void other_cluster_stored(struct master_host *host);

// ---- our agents and services ----
// The master that the next connection goes to: `leader`, or now and then OTHER_MASTER. Who has not
// joined our cluster yet is never misled, since it may join any.
size_t other_cluster_mislead(struct sim *sim, size_t leader, bool has_joined);
// What the master at this place says when a connection opens.
const struct cluster_claim *other_cluster_claim(const struct sim *sim, size_t master);
// Call when an agent's turn is durable.
void other_cluster_note_agent(struct agent_host *a);
// Returns false if the connection is not for the other leader.
bool other_cluster_accept(struct sim *sim, size_t host, struct end *end);
