// SPDX-License-Identifier: Apache-2.0
//
// The state that gpus.c keeps, and gpus_show.c shows. Sets of GPUs have the bits of struct gpus.

#pragma once

#include "agentd/health/gpus.h"
#include "container/isolators/gpus.h"
#include "model/gpu_report.h"

struct watched_gpu {
    unsigned index; // as the driver counted at the agent's start
    struct gpu_state state;
    int64_t busy_at; // monotonic: the last check that did not find it idle
};

// What the checks have seen of one container's GPUs.
struct gpu_holder {
    int64_t since; // monotonic
    uint64_t busy_percent_sum, sample_count;
    int32_t peak_mem_mb;
};

struct agent_gpus {
    struct agent_daemon *daemon;
    struct gpus *gpus;
    struct watched_gpu all[GPUS_MAX];
    struct map holders; // container id -> struct gpu_holder
    uint64_t failed;
    uint64_t suspect;      // they get no task before the next check
    int64_t checked_at;    // monotonic; 0: `all` has no states yet
    struct timer timer;    // starts a check
    struct program *check; // while it runs
    int pidfd;             // of the last check, which may hang in the kernel; or -1
    struct buf told;       // the last report, encoded
    unsigned untold_count; // the checks since that report
};

// Returns the GPUs of that container, unless the master may regard them as free.
uint64_t agent_gpus_held_by(const struct agent_gpus *g, const char *container_id);
void agent_gpus_tell_master(struct agent_gpus *g); // unless it knows all that
