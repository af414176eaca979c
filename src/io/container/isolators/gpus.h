// SPDX-License-Identifier: Apache-2.0
//
// The GPUs of this machine, and whose they are (isolators/gpu_nvidia.c).

#pragma once

#include "container/container.h"
#include "container/isolators/devices.h"

enum { GPUS_MAX = 64, GPU_DEVICES_MAX = GPUS_MAX + 8 };

// The devices of a container's GPUs, and those that come with any: as many as it returns. What is
// nested in a container has its GPUs.
size_t gpus_devices(const struct container *container, struct device ret_devices[GPU_DEVICES_MAX]);
// The GPUs that it has not.
size_t gpus_of_others(const struct container *container,
                      struct device ret_devices[GPU_DEVICES_MAX]);
