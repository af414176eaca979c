// SPDX-License-Identifier: Apache-2.0
//
// The variables that choose or number GPUs. The agent sets them for a task with GPUs. The
// submitter's values could name another task's GPUs on that node (docs/admin/isolation.md).

#pragma once

#include <stdbool.h>
#include <string.h>

#define GPUS_VARIABLE "MESOS_GPUS" // only a task with GPUs has it

// `text` is a name, or NAME=value.
static inline bool variable_names_gpus(const char *text)
{
    static const char *const names[] = {
        "CUDA_VISIBLE_DEVICES", "CUDA_DEVICE_ORDER", "GPU_DEVICE_ORDINAL", "HIP_VISIBLE_DEVICES",
        "ROCR_VISIBLE_DEVICES", "ZE_AFFINITY_MASK",  GPUS_VARIABLE};
    size_t size = strcspn(text, "=");
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        if (strlen(names[i]) == size && memcmp(text, names[i], size) == 0)
            return true;
    return false;
}
