// SPDX-License-Identifier: Apache-2.0
//
// What the master's flags say about the place of its registry (replica/replica.h).

#pragma once

#include "env/env.h"
#include "masterd/flags.h"
#include "model/cluster_id.h"
#include "replica/replica.h"

// Checks that the flags name a place, and give it what it needs.
int master_place_check(const struct master_flags *flags, struct error *err);
// After membership_start: the roster's masters are the group, unless a flag names another place.
void master_place_take_roster(struct master_flags *flags);
// Opens the place that the checked flags name, and logs which it is.
int master_place_open(struct env *env, const struct master_flags *flags,
                      struct replica **ret_replica, struct error *err);
bool master_place_is_zookeeper(const struct master_flags *flags);
// For a master with ZooKeeper: the cluster that it led alone before, if registry.db is still there.
// It blocks.
struct cluster_claim master_place_find_former(const struct master_flags *flags);
