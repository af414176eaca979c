// SPDX-License-Identifier: Apache-2.0
//
// The part of NVIDIA's management library (NVML) that mesos-gpus uses, so that no build needs
// NVIDIA's header. tests/system/gpus/test_nvml_header.py compares it with that header.

#pragma once

// ROW(name without NVML_, value)
#define DRIVER_CONSTANTS(ROW)                                                                      \
    ROW(SUCCESS, 0)                                                                                \
    ROW(ERROR_INSUFFICIENT_POWER, 8)                                                               \
    ROW(ERROR_IRQ_ISSUE, 11)                                                                       \
    ROW(ERROR_GPU_IS_LOST, 15)                                                                     \
    ROW(ERROR_RESET_REQUIRED, 16)                                                                  \
    ROW(MEMORY_ERROR_TYPE_UNCORRECTED, 1)                                                          \
    ROW(VOLATILE_ECC, 0)                                                                           \
    ROW(DEVICE_MIG_ENABLE, 1)                                                                      \
    ROW(DEVICE_NAME_V2_BUFFER_SIZE, 96)

#define DRIVER_CONSTANT(name, value) DRIVER_##name = (value),
enum { DRIVER_CONSTANTS(DRIVER_CONSTANT) };

struct driver_device;

struct driver_memory {
    unsigned long long total, free, used; // bytes
};

struct driver_rates {
    unsigned gpu, memory; // percent of the last second or less
};

// ROW(member, whether it is required, symbol, result, parameters...)
#define DRIVER_FUNCTIONS(ROW)                                                                      \
    ROW(init, 1, nvmlInit_v2, unsigned, void)                                                      \
    ROW(count, 1, nvmlDeviceGetCount_v2, unsigned, unsigned *)                                     \
    ROW(find, 1, nvmlDeviceGetHandleByIndex_v2, unsigned, unsigned, struct driver_device **)       \
    ROW(minor, 1, nvmlDeviceGetMinorNumber, unsigned, struct driver_device *, unsigned *)          \
    ROW(error, 1, nvmlErrorString, const char *, unsigned)                                         \
    ROW(name, 0, nvmlDeviceGetName, unsigned, struct driver_device *, char *, unsigned)            \
    ROW(memory, 0, nvmlDeviceGetMemoryInfo, unsigned, struct driver_device *,                      \
        struct driver_memory *)                                                                    \
    ROW(rates, 0, nvmlDeviceGetUtilizationRates, unsigned, struct driver_device *,                 \
        struct driver_rates *)                                                                     \
    ROW(ecc_errors, 0, nvmlDeviceGetTotalEccErrors, unsigned, struct driver_device *, unsigned,    \
        unsigned, unsigned long long *)                                                            \
    ROW(mig_mode, 0, nvmlDeviceGetMigMode, unsigned, struct driver_device *, unsigned *,           \
        unsigned *)                                                                                \
    ROW(remapped_rows, 0, nvmlDeviceGetRemappedRows, unsigned, struct driver_device *, unsigned *, \
        unsigned *, unsigned *, unsigned *)
