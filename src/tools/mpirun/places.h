// SPDX-License-Identifier: Apache-2.0
//
// Chooses the agents ("places") of a job: room for all ranks, or nothing. Offers are held until all
// ranks fit. Each agent's last offer is remembered, to judge whether holding offers is worthwhile.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/list.h"
#include "mpirun/mpirun.h"
#include "proto/mesos.pb-c.h"

struct places;

struct places_needs {
    int64_t ranks;
    int64_t ranks_per_host;          // 0: any number
    int64_t cpus;                    // of a rank, in thousandths
    int64_t mem;                     // of a rank, in thousandths of a megabyte
    const struct mpirun_host *hosts; // the hostfile, in order of preference; not copied
    size_t host_count;               // 0: all agents
};

// An agent.
struct place {
    struct list link;
    char *agent_id;
    char *name; // of its node
    char *hostname;
    char *ip;           // "" when the offer did not say
    size_t host;        // its line in the hostfile
    struct list offers; // the offers that we hold
    size_t offer_count;
    int64_t room;      // ranks that fit into these
    int64_t last_room; // ranks that fit when it was last offered
    int64_t ranks;     // ranks that places_choose assigned
};

struct places *places_new(const struct places_needs *needs);
struct places *places_free(struct places *places); // NULL is fine; returns NULL

// Holds an offer. Returns false if it is useless, and was not kept.
bool places_add_offer(struct places *places, const Mesos__V1__Offer *offer);
void places_drop_offer(struct places *places, const char *offer_id); // it was rescinded
void places_drop_all(struct places *places); // they were answered, or are void
// Lists the ids of all held offers, in the arena.
size_t places_offer_ids(const struct places *places, struct arena *arena,
                        Mesos__V1__OfferID ***ret_ids);

int64_t places_room(const struct places *places); // ranks that fit into the held offers
// The same, assuming that each agent's last offer is repeated.
int64_t places_last_room(const struct places *places);
// Writes the hostfile's names that have had no offer yet. Returns their number.
size_t places_put_unseen(const struct places *places, struct buf *out);
// Forgets earlier offers: only the held ones count for places_last_room.
void places_forget(struct places *places);

// Assigns the ranks to as few agents as possible. Returns the number of agents, and an array of
// them in rank order, in the arena. Returns 0 if not all ranks fit.
size_t places_choose(struct places *places, struct arena *arena, struct place ***ret_chosen);
// Lists the ids of one agent's held offers.
size_t place_offer_ids(const struct place *place, struct arena *arena,
                       Mesos__V1__OfferID ***ret_ids);
void place_forget_offers(struct place *place); // they were answered
struct resources;
struct resources *place_resources(const struct place *place); // the caller frees them
