// SPDX-License-Identifier: Apache-2.0
//
// Deletes the files of ended tasks before --gc_delay is over. All functions block.

#pragma once

#include "agent/floor.h"

// Deletes all in a sandbox except short logs, and leaves the note of model/results.h.
void results_empty(const char *sandbox);
// Deletes a sandbox's newest files until that amount is free, and returns what it has freed. Short
// logs stay. If the job has ended by itself, the rest could pass for its results, so the note is
// that of an emptied sandbox.
int64_t results_trim(const char *sandbox, enum floor_unit unit, int64_t wanted, bool is_result);
// Deletes jobs' fetched directories until that amount is free. Their logs and other files stay,
// since a fetch leaves those out.
void results_delete_fetched(const char *work_dir, enum floor_unit unit, int64_t wanted);

struct results_order {
    enum floor_unit unit;
    int64_t wanted;     // how much to free
    int64_t held_min;   // nothing is deleted if all results together are less
    const char **paths; // as from agent_gc_list_results
    size_t count;
};
// Deletes results that nobody has fetched: those of the largest job first, and of its tasks the
// oldest first. Returns the number of tasks.
size_t results_delete(const struct results_order *order);
