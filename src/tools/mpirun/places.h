// SPDX-License-Identifier: Apache-2.0
//
// Which agents a job gets: all of its ranks, or none. Offers are kept until all places are there.
// What an agent had when it was last offered is remembered, because it tells whether it is worth
// while to keep what others could use.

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
    const struct mpirun_host *hosts; // to choose from, in this order; the caller's
    size_t host_count;               // 0: all agents
};

// An agent.
struct place {
    struct list link;
    char *agent_id;
    char *hostname;
    char *ip;           // "" when the offer did not say
    size_t host;        // its line in the hostfile
    struct list offers; // that are kept
    size_t offer_count;
    int64_t room;      // ranks that fit into these
    int64_t last_room; // into all that it had when it was last offered
    int64_t ranks;     // what places_choose gave it
};

struct places *places_new(const struct places_needs *needs);
struct places *places_free(struct places *places); // NULL is fine; returns NULL

// False: it is of no use, and was not kept.
bool places_add_offer(struct places *places, const Mesos__V1__Offer *offer);
void places_drop_offer(struct places *places, const char *offer_id); // the master took it back
void places_drop_all(struct places *places); // they were answered, or are void
// Those that are kept, in the arena.
size_t places_offer_ids(const struct places *places, struct arena *arena,
                        Mesos__V1__OfferID ***ret_ids);

int64_t places_room(const struct places *places); // ranks that fit into what is kept
// The same if all agents came back with what they last had.
int64_t places_last_room(const struct places *places);
// Names of the hostfile for which no offer has come yet; returns how many these are.
size_t places_put_unseen(const struct places *places, struct buf *out);
// From now on only what is kept now counts as known.
void places_forget(struct places *places);

// Gives each rank its place, on as few agents as can be. Returns how many these are, in an array in
// the arena, in the order of ranks; 0: there is not room for all.
size_t places_choose(struct places *places, struct arena *arena, struct place ***ret_chosen);
// What to answer the offers of one of them with.
size_t place_offer_ids(const struct place *place, struct arena *arena,
                       Mesos__V1__OfferID ***ret_ids);
void place_forget_offers(struct place *place); // they were answered
struct resources;
struct resources *place_resources(const struct place *place); // the caller frees them
