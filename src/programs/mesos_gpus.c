// SPDX-License-Identifier: Apache-2.0
//
// mesos-gpus lists this machine's NVIDIA GPUs and the driver's files for the agent, as lines "gpu
// INDEX MINOR", "lost INDEX WHY" and "file NAME PATH". It asks the driver's library; without that
// it prints why and fails. With the argument "files" it lists only the files, for a job's step.

#include <dirent.h>
#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"

// The NVML functions that we use; they return 0 on success.
struct nvml {
    int (*init)(void);
    int (*count)(unsigned *ret_count);
    int (*find)(unsigned index, void **ret_device);
    int (*minor)(void *device, unsigned *ret_minor);
    const char *(*error)(int code);
};

static void *load(void *library, const char *name)
{
    void *function = dlsym(library, name);
    if (function == NULL) {
        printf("libnvidia-ml.so.1 has no %s\n", name);
        exit(1);
    }
    return function;
}

static void check(const struct nvml *nvml, int code, const char *what)
{
    if (code == 0)
        return;
    printf("%s: %s\n", what, nvml->error(code));
    exit(1);
}

static int list_gpus(const struct nvml *nvml)
{
    unsigned count, minor = 0;
    void *device;
    check(nvml, nvml->init(), "The driver does not start");
    check(nvml, nvml->count(&count), "The driver does not count its devices");
    for (unsigned i = 0; i < count; i++) {
        int code = nvml->find(i, &device);
        if (code == 0)
            code = nvml->minor(device, &minor);
        if (code == 0)
            printf("gpu %u %u\n", i, minor);
        else
            printf("lost %u %s\n", i, nvml->error(code));
    }
    return 0;
}

static void print_file(const char *folder, const char *directory, const char *name)
{
    char path[PATH_MAX], real[PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/%s", directory, name) < (int)sizeof(path) &&
        realpath(path, real) != NULL && strpbrk(real, " \t\n") == NULL)
        printf("file %s/%s %s\n", folder, name, real);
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
}

int main(int argc, char **argv)
{
    void *library = dlopen("libnvidia-ml.so.1", RTLD_NOW);
    if (library == NULL) {
        printf("%s\n", dlerror());
        return 1;
    }
    const struct nvml nvml = {
        .init = (int (*)(void))load(library, "nvmlInit_v2"),
        .count = (int (*)(unsigned *))load(library, "nvmlDeviceGetCount_v2"),
        .find = (int (*)(unsigned, void **))load(library, "nvmlDeviceGetHandleByIndex_v2"),
        .minor = (int (*)(void *, unsigned *))load(library, "nvmlDeviceGetMinorNumber"),
        .error = (const char *(*)(int))load(library, "nvmlErrorString"),
    };
    Dl_info place;
    int status = argc > 1 && strcmp(argv[1], "files") == 0 ? 0 : list_gpus(&nvml);
    if (dladdr((void *)nvml.init, &place) != 0 && strchr(place.dli_fname, '/') != NULL)
        list_files(place.dli_fname);
    return status;
}
