// SPDX-License-Identifier: Apache-2.0

#include "container/docker/cgroup.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/words.h"

enum { TABLE_SIZE_MAX = 64 * 1024 };

static void add(struct docker_cgroup *place, const char *mount, const char *path, int controller)
{
    struct cgroup_driver *driver = &place->driver;
    char *whole = mem_printf("%s%s", mount, path);
    for (size_t i = 0; i < driver->base_count; i++) {
        if (strcmp(driver->bases[i].path, whole) == 0) {
            driver->base_of[controller] = (int)i;
            mem_free(whole);
            return;
        }
    }
    int fd = open(whole, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        mem_free(whole);
        return;
    }
    driver->base_of[controller] = (int)driver->base_count;
    driver->bases[driver->base_count++] = (struct cgroup_base){.path = whole, .fd = fd};
}

// A line is "NUMBER:CONTROLLERS:PATH"; version 2 names no controllers. Both versions may be
// mounted; use the one that has the memory controller.
static void take_line(struct docker_cgroup *place, const struct cgroup_mounts *mounts, char *line)
{
    char *names = strchr(line, ':');
    char *path = names != NULL ? strchr(names + 1, ':') : NULL;
    if (path == NULL)
        return;
    *names++ = *path++ = '\0';
    bool is_v2 = mounts->v1[CGROUP_MEMORY] == NULL;
    if (is_v2 && *names == '\0' && mounts->v2 != NULL)
        add(place, mounts->v2, path, CGROUP_FREEZER);
    for (int i = CGROUP_CPU; !is_v2 && i < CGROUP_CONTROLLER_COUNT; i++)
        if (mounts->v1[i] != NULL && words_have_between(names, ",", cgroup_controller_names[i]))
            add(place, mounts->v1[i], path, i);
    place->driver.ops = is_v2 ? &cgroup_v2_ops : &cgroup_v1_ops;
}

bool docker_cgroup_open(struct docker_cgroup *place, const struct cgroup_mounts *mounts,
                        const struct containerizer_options *options, pid_t pid)
{
    *place = (struct docker_cgroup){.driver = {.options = options}};
    for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++)
        place->driver.base_of[i] = -1;
    place->cgroup = (struct cgroup){.driver = &place->driver,
                                    .id = (char *)".",
                                    .limits_id = (char *)".",
                                    .owns_limits = true,
                                    .oom_fd = -1};
    char name[64];
    snprintf(name, sizeof(name), "/proc/%d/cgroup", (int)pid);
    AUTO_FREE char *table = NULL;
    size_t size;
    if (file_read(name, TABLE_SIZE_MAX, &table, &size, NULL) != 0)
        return false;
    char *save = NULL;
    for (char *line = strtok_r(table, "\n", &save); line != NULL;
         line = strtok_r(NULL, "\n", &save))
        take_line(place, mounts, line);
    return place->driver.base_count > 0;
}

void docker_cgroup_close(struct docker_cgroup *place)
{
    for (size_t i = 0; i < place->driver.base_count; i++) {
        close(place->driver.bases[i].fd);
        mem_free(place->driver.bases[i].path);
    }
}

void docker_cgroup_usage(const struct docker_cgroup *place,
                         Mesos__V1__ResourceStatistics *statistics)
{
    const struct cgroup_driver *driver = &place->driver;
    bool is_v2 = driver->ops->version == 2;
    if (is_v2 || (driver->base_of[CGROUP_CPU] >= 0 && driver->base_of[CGROUP_CPUACCT] >= 0))
        driver->ops->cpu_usage(&place->cgroup, statistics);
    if (is_v2 || driver->base_of[CGROUP_MEMORY] >= 0)
        driver->ops->memory_usage(&place->cgroup, statistics);
}
