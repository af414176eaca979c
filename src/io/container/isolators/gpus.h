// SPDX-License-Identifier: Apache-2.0
//
// Which GPUs a container has (isolators/gpu_nvidia.c).

#pragma once

#include "container/container.h"
#include "container/isolators/devices.h"

enum { GPUS_MAX = 64, GPU_DEVICES_MAX = GPUS_MAX + 8 };

// Lists the devices of a container's GPUs and the driver's control devices, and returns their
// number. A nested container has the GPUs of the outermost one.
size_t gpus_devices(const struct container *container, struct device ret_devices[GPU_DEVICES_MAX]);
// Lists the GPUs that the container does not have.
size_t gpus_of_others(const struct container *container,
                      struct device ret_devices[GPU_DEVICES_MAX]);
