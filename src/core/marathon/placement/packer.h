// SPDX-License-Identifier: Apache-2.0
//
// The rules by which the tasks of runs are packed. They know only amounts; pack.h applies them to
// offers, and bench/pack_bench.c to a trace.
//
// 1. A task without GPUs prefers a node without GPUs.
// 2. A share prefers a GPU that is shared already. A task with whole GPUs prefers a node that has
//    GPUs in use, unless it needs more CPUs for each GPU than are left there.
// 3. Among nodes with GPUs, a task takes the place where the least GPU capacity becomes unusable
//    for the sizes of earlier tasks. The idea is fragmentation gradient descent (Weng and others,
//    USENIX ATC 2023).
// 4. Best fit: the node with the fewest free GPUs, then CPUs, then memory.

#pragma once

#include "marathon/instances/amounts.h"

enum { PACKER_SIZES_MAX = 64, BIN_SHARED_MAX = 64 };

// The free room of a node. All amounts are thousandths.
struct bin {
    struct amounts free; // its GPUs are whole
    bool has_gpus;       // free or not
    bool is_idle;        // all its GPUs are free
    size_t shared_count;
    int16_t *rests;      // what is free of each shared GPU
    uint64_t costed_for; // the packer's `serial` that `cost` is for; set it to 0 after a change
    int64_t cost;
};

struct usual_size {
    struct amounts size;
    int64_t count; // recent tasks count more
};

// All zero is a packer that has seen no task.
struct packer {
    struct usual_size sizes[PACKER_SIZES_MAX]; // the most frequent sizes with GPUs
    size_t size_count;
    uint64_t noted_count;
    struct amounts size; // of the task that is being placed
    uint64_t serial;     // grows with each round, and when that size changes
    int64_t steps;       // spent on rule 3 in this round
    bool is_hurried;     // too many were, so this task goes without rule 3
};

void packer_begin_round(struct packer *p);
void packer_begin_task(struct packer *p, const struct amounts *size);
void packer_note_launch(struct packer *p); // of that task
// Negative: `a` is the better place for the task. Both bins must hold it.
int packer_compare(struct packer *p, struct bin *a, struct bin *b);
// Returns the index of the shared GPU that the task joins, or -1 if it joins none.
int packer_choose_gpu(struct packer *p, const struct bin *bin);

int64_t bin_largest_rest(const struct bin *bin);
bool bin_holds(const struct bin *bin, const struct amounts *size);
// `gpu` is a result of packer_choose_gpu. `rests` must have room for one more.
void bin_take(struct bin *bin, const struct amounts *size, int gpu);
