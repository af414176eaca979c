// SPDX-License-Identifier: Apache-2.0
//
// Makes NVIDIA's driver known to an image's loader, as NVIDIA's container toolkit does. The caller
// is in the image's root, where the driver's files are mounted already. mesos-containerizer
// compiles this too, so it uses only the C library.

#pragma once

#include <stdbool.h>

#define GPU_DRIVER_DIRECTORY "/usr/local/nvidia"
// CUDA's images have a newer libcuda here, for older drivers.
#define GPU_COMPAT_DIRECTORY "/usr/local/cuda/compat"

// Whether that libcuda has a higher major version than the driver's, and the GPUs support it.
bool gpu_driver_wants_compat(void);
// Runs the image's ldconfig for those directories, in place of this process. That is the image's
// code, so give up all rights first that the image's programs lack. It fails silently: an image
// without a cache still has LD_LIBRARY_PATH.
_Noreturn void gpu_driver_become_ldconfig(void);
