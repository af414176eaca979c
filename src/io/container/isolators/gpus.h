// SPDX-License-Identifier: Apache-2.0
//
// The agent's GPUs. gpu_nvidia.c finds them and shows their devices. gpu_numbers.c decides which a
// container has, also on an agent without gpu/nvidia.

#pragma once

#include "container/container.h"
#include "container/gpu_driver.h"
#include "container/isolators/devices.h"

enum { GPUS_MAX = 64, GPU_DEVICES_MAX = GPUS_MAX + 8 };

struct gpus {
    struct arena *arena;
    bool has_devices; // gpu/nvidia has found them; else only `minor` is set, to the GPU's number
    struct device all[GPUS_MAX];
    unsigned numbers[GPUS_MAX]; // on the machine, as nvidia-smi counts them; they rise
    size_t count;
    uint64_t taken;            // one bit per GPU
    uint64_t unusable;         // likewise: failed, or waiting for a health check
    uint64_t lost;             // likewise: those that did not answer at the start
    char *shared_as[GPUS_MAX]; // the `shared_gpu` of its containers; NULL: it is not shared
    struct device others[8];   // control devices that come with any GPU
    size_t other_count;
    struct driver_file *files;
    size_t file_count;
    char *folder; // holds each container's file
};

// ---- gpu_numbers.c ----
int gpus_begin(struct containerizer *c, struct error *err); // makes c->gpus, with no GPU yet
void gpus_end(struct containerizer *c);
// Reads --nvidia_gpu_devices, such as "0,2". The caller has cleared `is_chosen`.
int gpus_read_choice(const char *text, bool is_chosen[GPUS_MAX], size_t *ret_count,
                     struct error *err);

// ---- gpu_nvidia.c ----
// Lists the devices of a container's GPUs and the driver's control devices, and returns their
// number. A nested container has the GPUs of the outermost one.
size_t gpus_devices(const struct container *container, struct device ret_devices[GPU_DEVICES_MAX]);
// Lists the GPUs that the container does not have.
size_t gpus_of_others(const struct container *container,
                      struct device ret_devices[GPU_DEVICES_MAX]);

// ---- cgroups_devices.c ----
// Adds the isolator gpu/devices if the node has GPUs, or logs why the node cannot. Call it before
// the recovery. It fails only if the agent has lost its cgroups.
int gpus_isolate(struct containerizer *c, struct error *err);
// Counts the running containers that can open GPUs which they do not have.
size_t gpus_count_unisolated(const struct containerizer *c);
