// SPDX-License-Identifier: Apache-2.0
//
// Accounts for GPUs that tasks share (model/gpu_share.h). The unused part of such a GPU counts as
// used by their framework until its last task has ended. So offers have only whole GPUs. Nothing is
// stored: a new master reads the labels of the tasks that the agent reports.

#pragma once

#include "master/internal.h"

// Call these two around the launch of a task whose `gpus` are a share. The first adds the rest of
// its GPU to the ACCEPT's resources, and gives the share that GPU's reservation. It returns false
// if it has refused the task; the second is then not called.
bool master_gpu_lend_rest(struct accepting *c, Mesos__V1__TaskInfo *info, struct resources *wanted);
void master_gpu_keep_rest(struct accepting *c, const Mesos__V1__TaskInfo *info);

void master_gpu_add_task(struct task *t); // call when any task begins to hold its resources
// For a task with `shared_gpu` that holds nothing any more. Returns what becomes free, which the
// caller owns.
struct resources *master_gpu_remove_task(struct task *t);
// Call when the allocator knows the tasks of a returning agent, before it makes offers.
void master_gpu_recover_rests(struct agent *a);
void master_gpu_free_all(struct agent_use *use);
// Whether a task still holds a failed GPU. Only the agent knows whether that GPU is shared.
bool master_gpu_fails_in_use(const struct agent *a, struct arena *arena);
