// SPDX-License-Identifier: Apache-2.0
//
// The simulator's entry: one seed, one world, to its end. A violation prints the seed and exits
// with 1; a failed CHECK of a core aborts.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "sim/marks.h"

struct sim_options {
    bool trace;      // every event on standard output
    bool large;      // only worlds with thousands of tasks, which are rare otherwise
    bool services;   // mesos-marathon in each world, and not in some
    bool scavengers; // with `services`: runs compete, and some may be preempted
    bool outages;    // the scenes of outages.c, in place of random faults
    bool pools;      // the scenes of pool.c, likewise
    bool restores;   // only the worlds of restores.h
    bool stacks;     // only the worlds of shop.h
};

// Sums over seeds; the caller zeroes them.
struct sim_result {
    int64_t simulated_ns;
    uint64_t event_count;
    uint64_t digest; // of the last seed: the same seed gives the same one
    uint64_t marks[MARK_COUNT];
};

void sim_run(uint64_t seed, const struct sim_options *options, struct sim_result *result);
// A group of src/core/group on its own, without a cluster.
void sim_run_group(uint64_t seed, const struct sim_options *options, struct sim_result *result);
