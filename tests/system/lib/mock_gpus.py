# SPDX-License-Identifier: Apache-2.0
"""A mock of NVIDIA's driver: a library that says that there are two GPUs, and their device files."""

import os
import subprocess

MODEL = "NVIDIA A100-SXM4-40GB"

LIBRARY = """
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifndef NVML_API_VERSION // gpus/test_nvml_header.py also builds the mock with NVIDIA's header
typedef unsigned nvmlReturn_t, nvmlMemoryErrorType_t, nvmlEccCounterType_t;
typedef void *nvmlDevice_t;
typedef struct { unsigned long long total, free, used; } nvmlMemory_t;
typedef struct { unsigned gpu, memory; } nvmlUtilization_t;
enum { NVML_ERROR_NOT_SUPPORTED = 3, NVML_ERROR_GPU_IS_LOST = 15, NVML_ERROR_RESET_REQUIRED = 16, NVML_ERROR_LIB_RM_VERSION_MISMATCH = 18,
       NVML_MEMORY_ERROR_TYPE_UNCORRECTED = 1, NVML_VOLATILE_ECC = 0 };
#endif

static struct gpu { char fault[16]; unsigned busy, used_mb; } gpus[2];
#define GPU ((struct gpu *)device)
#define HAS(name) (strcmp(GPU->fault, name) == 0)

nvmlReturn_t nvmlInit_v2(void) { return getenv("IS_UPGRADED") != NULL ? NVML_ERROR_LIB_RM_VERSION_MISMATCH : 0; }
nvmlReturn_t nvmlDeviceGetCount_v2(unsigned *count) { *count = getenv("SECOND_IS_MISSING") != NULL ? 1 : 2; return 0; }
nvmlReturn_t nvmlDeviceGetHandleByIndex_v2(unsigned index, nvmlDevice_t *found)
{
    nvmlDevice_t device = *found = (nvmlDevice_t)&gpus[index];
    FILE *file = fopen(index == 0 ? DIRECTORY "/gpu0" : DIRECTORY "/gpu1", "r");
    if (file != NULL) {
        (void)!fscanf(file, "%15s %u %u", GPU->fault, &GPU->busy, &GPU->used_mb);
        fclose(file);
    }
    if (HAS("hang"))
        sleep(1000);
    return HAS("lost") || (index == 0 && getenv("FIRST_IS_LOST") != NULL) ? NVML_ERROR_GPU_IS_LOST : 0;
}
nvmlReturn_t nvmlDeviceGetMinorNumber(nvmlDevice_t device, unsigned *minor) { *minor = (unsigned)(GPU - gpus); return 0; }
nvmlReturn_t nvmlDeviceGetName(nvmlDevice_t device, char *name, unsigned size) { snprintf(name, size, MODEL); return 0; }
nvmlReturn_t nvmlDeviceGetMemoryInfo(nvmlDevice_t device, nvmlMemory_t *memory)
{
    *memory = (nvmlMemory_t){.total = 40960ULL << 20, .free = (40960ULL - GPU->used_mb) << 20, .used = (0ULL + GPU->used_mb) << 20};
    return 0;
}
nvmlReturn_t nvmlDeviceGetUtilizationRates(nvmlDevice_t device, nvmlUtilization_t *rates)
{
    *rates = (nvmlUtilization_t){.gpu = GPU->busy};
    return HAS("unsupported") ? NVML_ERROR_NOT_SUPPORTED : HAS("reset") ? NVML_ERROR_RESET_REQUIRED : 0;
}
nvmlReturn_t nvmlDeviceGetTotalEccErrors(nvmlDevice_t device, nvmlMemoryErrorType_t type, nvmlEccCounterType_t counter,
                                         unsigned long long *count)
{
    *count = type == NVML_MEMORY_ERROR_TYPE_UNCORRECTED && counter == NVML_VOLATILE_ECC ? HAS("ecc") : 7;
    return HAS("unsupported") ? NVML_ERROR_NOT_SUPPORTED : 0;
}
nvmlReturn_t nvmlDeviceGetRemappedRows(nvmlDevice_t device, unsigned *corrected, unsigned *uncorrected, unsigned *is_pending,
                                       unsigned *has_failed)
{
    *corrected = *uncorrected = 1, *is_pending = 0, *has_failed = HAS("rows");
    return HAS("unsupported") ? NVML_ERROR_NOT_SUPPORTED : 0;
}
nvmlReturn_t nvmlDeviceGetMigMode(nvmlDevice_t device, unsigned *current, unsigned *pending)
{
    *current = *pending = HAS("mig");
    return HAS("unsupported") ? NVML_ERROR_NOT_SUPPORTED : 0;
}
const char *nvmlErrorString(nvmlReturn_t code) { return code == 0 ? "" : "broken"; }
"""

# A /dev of the agent's own, with what the driver would make there. Nobody serves these numbers: who may open one is
# told that there is no such device, who may not, that it is not permitted.
DEVICES = """set -e
mkdir -p {0}; mount -t tmpfs none {0}
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty /dev/ptmx {0}
ln -s /proc/self/fd {0}/fd; mkdir -p {0}/pts {0}/shm; mount --bind /dev/pts {0}/pts; mount --bind /dev/shm {0}/shm
mknod {0}/nvidia0 c 195 0; mknod {0}/nvidia1 c 195 1; mknod {0}/nvidiactl c 195 255
mount --rbind {0} /dev
{1}
exec "$@"
"""


def build_library(directory, *options):
    """Returns its path."""
    source, library = os.path.join(directory, "nvml.c"), os.path.join(directory, "libnvidia-ml.so.1")
    with open(source, "w", encoding="utf-8") as file:
        file.write(LIBRARY)
    subprocess.run([os.environ.get("CC", "cc"), "-shared", "-fPIC", f'-DDIRECTORY="{directory}"', f'-DMODEL="{MODEL}"', *options,
                    "-o", library, source], check=True)
    return library


def set_state(directory, index, fault="none", busy=0, used_mb=0):
    """Sets what the library in `directory` says of a GPU. The faults are lost, reset, ecc, rows, mig, hang and unsupported."""
    path = os.path.join(directory, f"gpu{index}")
    with open(path + ".new", "w", encoding="ascii") as file:
        file.write(f"{fault} {busy} {used_mb}\n")
    os.replace(path + ".new", path)


def with_devices(directory, change=""):
    """The prefix of an agent that has the device files. `change` is a shell command that follows their making."""
    return ["unshare", "--mount", "--propagation", "private", "sh", "-c", DEVICES.format(os.path.join(directory, "dev"), change), "sh"]
