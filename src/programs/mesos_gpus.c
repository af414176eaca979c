// SPDX-License-Identifier: Apache-2.0
//
// mesos-gpus lists this machine's NVIDIA GPUs and the driver's files for the agent, as lines "gpu
// INDEX MINOR", "lost INDEX WHY" and "file NAME PATH". It asks the driver's library; without that
// it prints why and fails. With the argument "files" it lists only the files, for a job's step.
//
// With "check SECONDS" it lists no files. It adds "MEM_MB USED_MB BUSY_PERCENT MODEL" to each line
// "gpu", with -1 for an unknown number, and a line "lost" for each unhealthy GPU. A GPU that has
// not answered within SECONDS is lost too. Each GPU has a thread, so that it holds up no other.

#include <dirent.h>
#include <dlfcn.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "nvml_api.h"

enum { GPUS_MAX = 64, LIST_SECONDS = 45 };

#define MEMBER(member, is_required, symbol, result, ...) result (*(member))(__VA_ARGS__);
static struct {
    DRIVER_FUNCTIONS(MEMBER)
} nvml;

// What one thread finds.
struct probe {
    pthread_t thread;
    unsigned index, minor;
    bool is_check, has_thread, has_minor;
    long long mem_mb, used_mb, busy_percent;
    char model[DRIVER_DEVICE_NAME_V2_BUFFER_SIZE + 1];
    const char *failure;
};

static void *load(void *library, const char *name, bool is_required)
{
    void *function = dlsym(library, name);
    if (function == NULL && is_required) {
        printf("libnvidia-ml.so.1 has no %s\n", name);
        exit(1);
    }
    return function;
}

static void require(unsigned code, const char *what)
{
    if (code == DRIVER_SUCCESS)
        return;
    printf("%s: %s\n", what, nvml.error(code));
    exit(1);
}

// Returns whether the call has succeeded. Many healthy GPUs do not support all calls.
static bool note(struct probe *p, unsigned code)
{
    if (code == DRIVER_ERROR_GPU_IS_LOST || code == DRIVER_ERROR_RESET_REQUIRED ||
        code == DRIVER_ERROR_INSUFFICIENT_POWER || code == DRIVER_ERROR_IRQ_ISSUE)
        p->failure = nvml.error(code);
    return code == DRIVER_SUCCESS;
}

static void check_gpu(struct probe *p, struct driver_device *device)
{
    struct driver_memory memory;
    struct driver_rates rates;
    unsigned long long errors;
    unsigned corrected, uncorrected, is_pending, has_failed, mig_mode, next_mig_mode;
    if (nvml.name == NULL || !note(p, nvml.name(device, p->model, sizeof(p->model) - 1)))
        p->model[0] = '\0';
    if (nvml.memory != NULL && note(p, nvml.memory(device, &memory))) {
        p->mem_mb = (long long)(memory.total >> 20);
        p->used_mb = (long long)(memory.used >> 20);
    }
    if (nvml.rates != NULL && note(p, nvml.rates(device, &rates)))
        p->busy_percent = rates.gpu;
    if (nvml.ecc_errors != NULL &&
        note(p, nvml.ecc_errors(device, DRIVER_MEMORY_ERROR_TYPE_UNCORRECTED, DRIVER_VOLATILE_ECC,
                                &errors)) &&
        errors > 0)
        p->failure = "Uncorrectable ECC errors since the last reset";
    if (nvml.remapped_rows != NULL &&
        note(p, nvml.remapped_rows(device, &corrected, &uncorrected, &is_pending, &has_failed)) &&
        has_failed != 0)
        p->failure = "Row remapping has failed";
    if (nvml.mig_mode != NULL && note(p, nvml.mig_mode(device, &mig_mode, &next_mig_mode)) &&
        mig_mode == DRIVER_DEVICE_MIG_ENABLE)
        p->failure =
            "It is in MIG mode, which is not supported. Turn that off with `nvidia-smi -mig 0`";
}

static void *probe_gpu(void *ctx)
{
    struct probe *p = ctx;
    struct driver_device *device;
    unsigned code = nvml.find(p->index, &device);
    if (code == DRIVER_SUCCESS)
        code = nvml.minor(device, &p->minor);
    p->has_minor = code == DRIVER_SUCCESS;
    if (!p->has_minor)
        p->failure = nvml.error(code);
    else if (p->is_check)
        check_gpu(p, device);
    return NULL;
}

static void print_probe(const struct probe *p)
{
    if (p->has_minor && p->is_check)
        printf("gpu %u %u %lld %lld %lld %.*s\n", p->index, p->minor, p->mem_mb, p->used_mb,
               p->busy_percent, (int)strcspn(p->model, "\n"), p->model);
    else if (p->has_minor)
        printf("gpu %u %u\n", p->index, p->minor);
    if (p->failure != NULL)
        printf("lost %u %s\n", p->index, p->failure);
}

static void list_gpus(bool is_check, long seconds)
{
    static struct probe probes[GPUS_MAX]; // a thread may outlive this call
    struct timespec deadline;
    unsigned count;
    clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_sec += seconds;
    require(nvml.init(), "The driver does not start");
    require(nvml.count(&count), "The driver does not count its devices");
    count = count < GPUS_MAX ? count : GPUS_MAX;
    for (unsigned i = 0; i < count; i++) {
        struct probe *p = &probes[i];
        *p = (struct probe){
            .index = i, .is_check = is_check, .mem_mb = -1, .used_mb = -1, .busy_percent = -1};
        p->has_thread = pthread_create(&p->thread, NULL, probe_gpu, p) == 0;
        if (!p->has_thread)
            probe_gpu(p);
    }
    for (unsigned i = 0; i < count; i++)
        if (probes[i].has_thread && pthread_timedjoin_np(probes[i].thread, NULL, &deadline) != 0)
            printf("lost %u No answer within %ld s\n", i, seconds);
        else
            print_probe(&probes[i]);
}

static void print_file(const char *folder, const char *directory, const char *name)
{
    char path[PATH_MAX], real[PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/%s", directory, name) < (int)sizeof(path) &&
        realpath(path, real) != NULL && strpbrk(real, " \t\n") == NULL)
        printf("file %s/%s %s\n", folder, name, real);
}

// By these files, the image's EGL, Vulkan, OpenCL and OptiX find the driver. They keep their paths.
static void list_vendor_files(void)
{
    static const char *const files[][2] = {
        {"/usr/share/glvnd/egl_vendor.d", "10_nvidia.json"},
        {"/usr/share/egl/egl_external_platform.d", "10_nvidia_wayland.json"},
        {"/usr/share/egl/egl_external_platform.d", "15_nvidia_gbm.json"},
        {"/usr/share/vulkan/icd.d", "nvidia_icd.json"},
        {"/usr/share/vulkan/implicit_layer.d", "nvidia_layers.json"},
        {"/etc/vulkan/icd.d", "nvidia_icd.json"},
        {"/etc/vulkan/implicit_layer.d", "nvidia_layers.json"},
        {"/etc/OpenCL/vendors", "nvidia.icd"},
        {"/usr/share/nvidia", "nvoptix.bin"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(files); i++)
        print_file(files[i][0], files[i][0], files[i][1]);
}

// The driver's other libraries are in the same directory as this one.
static void list_files(const char *library)
{
    static const char *const libraries[] = {
        "libnvidia-",    "libcuda.so",          "libcudadebugger.so",     "libnvcuvid.so",
        "libnvoptix.so", "libvdpau_nvidia.so",  "libGLX_nvidia.so",       "libEGL_nvidia.so",
        "libOpenCL.so",  "libGLESv2_nvidia.so", "libGLESv1_CM_nvidia.so",
    };
    static const char *const programs[] = {"nvidia-smi", "nvidia-debugdump", "nvidia-persistenced",
                                           "nvidia-cuda-mps-control", "nvidia-cuda-mps-server"};
    char directory[PATH_MAX];
    snprintf(directory, sizeof(directory), "%.*s", (int)(strrchr(library, '/') - library), library);
    DIR *stream = opendir(directory);
    for (struct dirent *entry; stream != NULL && (entry = readdir(stream)) != NULL;)
        for (size_t i = 0; i < ARRAY_COUNT(libraries); i++)
            if (text_starts_with(entry->d_name, libraries[i]) &&
                strstr(entry->d_name, ".so") != NULL)
                print_file("lib64", directory, entry->d_name);
    if (stream != NULL)
        closedir(stream);
    for (size_t i = 0; i < ARRAY_COUNT(programs); i++)
        print_file("bin", "/usr/bin", programs[i]);
    list_vendor_files();
}

int main(int argc, char **argv)
{
    void *library = dlopen("libnvidia-ml.so.1", RTLD_NOW);
    if (library == NULL) {
        printf("%s\n", dlerror());
        return 1;
    }
#define LOAD(member, is_required, symbol, ...)                                                     \
    nvml.member = (__typeof__(nvml.member))load(library, #symbol, is_required);
    DRIVER_FUNCTIONS(LOAD)
    bool is_check = argc > 2 && strcmp(argv[1], "check") == 0;
    if (argc < 2 || strcmp(argv[1], "files") != 0)
        list_gpus(is_check, is_check ? strtol(argv[2], NULL, 10) : LIST_SECONDS);
    Dl_info place;
    if (!is_check && dladdr((void *)nvml.init, &place) != 0 && strchr(place.dli_fname, '/') != NULL)
        list_files(place.dli_fname);
    _exit(fflush(stdout) != 0); // the library's destructors might wait for a thread that hangs
}
