// SPDX-License-Identifier: Apache-2.0
//
// Keeps the state only in memory. Several masters may still elect their leader in ZooKeeper.

#include "base/log.h"
#include "replica/places/place.h"

static bool is_chosen(const struct replica_options *o)
{
    return o->is_in_memory;
}

static int open_memory(struct replica *replica, struct error *)
{
    replica->store = store_memory_new();
    log_info("The %s is in memory: it ends with this process", replica->options.content);
    return 0;
}

const struct place place_memory = {
    .name = "memory",
    .is_chosen = is_chosen,
    .open = open_memory,
    .lead = &lead_by_election,
};
