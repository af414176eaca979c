// SPDX-License-Identifier: Apache-2.0
//
// Packs the tasks of runs on offers by the rules of packer.h, so that whole nodes and whole GPUs
// stay free for large runs. Apps are spread instead (placing.h).

#pragma once

#include "marathon/placement/placing.h"

struct node;

// Returns the GPUs that a further task could get: the offer's, plus the largest free share.
int64_t pack_count_gpus(const struct marathon *m, struct offer *o);
// A quick test by amounts alone.
bool pack_may_fit(const struct placing *p, struct offer *o);
// Whether the limit of the task's user allows a share on one more GPU.
bool pack_may_add_gpu(const struct placing *p);
// Returns the id of the shared GPU that the task should join, or 0.
int64_t pack_choose_gpu(const struct placing *p, const struct offer *o);
// Labels the task of an instance that has `shared_gpu`. Call it before its tenancy is counted.
void pack_label_task(const struct instance *i, Mesos__V1__TaskInfo *task, struct arena *arena);
// Returns what must be free on the node for a task of that size. A task without GPUs has to leave
// CPUs and memory for the free GPUs. `most` is what the empty node has for the task's role.
struct amounts pack_find_need(const struct node *node, const struct amounts *most,
                              int64_t free_gpus, const struct amounts *size);
