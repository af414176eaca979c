// SPDX-License-Identifier: Apache-2.0

#include "container/gpu_driver.h"

#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LIBRARY "/libcuda.so."
#define CONFIGURATION "/etc/ld.so.conf.d/00-meseta-nvidia.conf"

enum { LDCONFIG_SECONDS = 60 };

// Of "libcuda.so.550.54.15", this is 550. Returns 0 without such a file.
static long find_major_version(const char *pattern)
{
    glob_t found;
    if (glob(pattern, 0, NULL, &found) != 0)
        return 0;
    long version = strtol(strrchr(found.gl_pathv[0], '/') + strlen(LIBRARY), NULL, 10);
    globfree(&found);
    return version;
}

// Whether the node has a desktop GPU. Only data center GPUs take a libcuda newer than the driver.
static bool has_desktop_gpu(void)
{
    static const char *const brands[] = {"GeForce", "TITAN", "Quadro", "RTX"};
    char model[128] = ""; // the file's first line
    glob_t found;
    if (glob("/proc/driver/nvidia/gpus/*/information", 0, NULL, &found) != 0)
        return false;
    FILE *file = fopen(found.gl_pathv[0], "re");
    globfree(&found);
    if (file == NULL)
        return false;
    (void)!fgets(model, sizeof(model), file);
    fclose(file);
    for (size_t i = 0; i < sizeof(brands) / sizeof(*brands); i++)
        if (strstr(model, brands[i]) != NULL)
            return true;
    return false;
}

bool gpu_driver_wants_compat(void)
{
    long of_node = find_major_version(GPU_DRIVER_DIRECTORY "/lib64" LIBRARY "*.*");
    long of_image = find_major_version(GPU_COMPAT_DIRECTORY LIBRARY "*.*");
    return of_node > 0 && of_image > of_node && !has_desktop_gpu();
}

void gpu_driver_become_ldconfig(void)
{
    const char *compat = gpu_driver_wants_compat() ? GPU_COMPAT_DIRECTORY : NULL;
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    alarm(LDCONFIG_SECONDS);
    // The file keeps the directories in the cache when a package manager runs ldconfig again.
    int file = open(CONFIGURATION, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (compat != NULL)
        dprintf(file, "%s\n", compat);
    dprintf(file, GPU_DRIVER_DIRECTORY "/lib64\n");
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        dup2(null, fd);
    const char *first = compat != NULL ? compat : GPU_DRIVER_DIRECTORY "/lib64";
    execle("/sbin/ldconfig", "ldconfig", "-X", first, GPU_DRIVER_DIRECTORY "/lib64", (char *)NULL,
           (const char *[]){"PATH=/usr/sbin:/usr/bin:/sbin:/bin", NULL});
    _exit(1);
}
