// SPDX-License-Identifier: Apache-2.0
//
// What a partition asks of a run: its user, its time limit, and whether it can be preempted. A run
// may name several partitions. It then has the nodes of them all, and must meet the rules of each.

#pragma once

#include "marathon/agents/partitions.h"
#include "marathon/batch/jobs/run.h"

// Returns the partitions that a definition names, or NULL for "batch".
const char *run_read_partition(const Marathon__Submission *given);

static inline const char *run_partition(const struct run *run)
{
    return run->partition != NULL ? run->partition : PARTITION_BATCH;
}

// Gives a new submission its partition, and the time limit and the QOS that follow from that.
void run_choose_partition(const struct marathon *m, struct problems *p,
                          Marathon__Submission *given);
// Reports a partition that does not exist, or that refuses the user or the time limit.
void run_check_partition(const struct marathon *m, struct problems *p, const char *user,
                         const Marathon__Submission *given);
// Both for an update. `given` has its other changes already.
void run_update_partition(const struct rest_call *c, struct problems *p, const struct run *run,
                          const Marathon__RunUpdate *update, Marathon__Submission *given);

// Why a waiting run cannot start since its partition has changed.
struct partition_bar {
    const char *reason; // for the API
    const char *text;   // a clause for people
};
const struct partition_bar *run_find_partition_bar(const struct run *run); // NULL: it can start
bool run_partition_has(const struct run *run, const struct node *node);
