// SPDX-License-Identifier: Apache-2.0
//
// Detects this machine's resources, minus a share for the system.

#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/words.h"
#include "container/cgroup_mounts.h"
#include "container/container.h"
#include "container/scope.h"

static const uint64_t MEGABYTE = UINT64_C(1) << 20;
static const uint64_t GIGABYTE = UINT64_C(1) << 30;

// Subtracts `left` from a total of at least `large`, and halves a smaller total.
static uint64_t leave(uint64_t total, uint64_t large, uint64_t left)
{
    return total >= large ? total - left : total / 2;
}

uint64_t machine_memory_bytes(void)
{
    struct sysinfo info;
    return sysinfo(&info) < 0 ? 0 : (uint64_t)info.totalram * info.mem_unit;
}

// ---- limits of cgroups ----

enum { LIMIT_SIZE_MAX = 64, CGROUPS_SIZE_MAX = 64 * 1024 };

struct size {
    double cpus, memory_bytes;
};

// Returns the number at that position of a cgroup's file. A missing file and "max" give 0.
static double read_limit(const char *directory, const char *name, bool is_second)
{
    AUTO_FREE char *path = mem_printf("%s/%s", directory, name), *text = NULL;
    if (file_read(path, LIMIT_SIZE_MAX, &text, NULL, NULL) < 0)
        return 0;
    return strtod(text + (is_second ? strcspn(text, " ") : 0), NULL);
}

// Counts the CPUs in a cgroup's list, such as "0-3,8". A missing file gives 0.
static double count_cpus(const char *directory, const char *name)
{
    AUTO_FREE char *path = mem_printf("%s/%s", directory, name), *text = NULL;
    double count = 0;
    (void)file_read(path, CGROUPS_SIZE_MAX, &text, NULL, NULL);
    for (char *rest = text, *range; (range = strsep(&rest, ",")) != NULL;) {
        char *end;
        long first = strtol(range, &end, 10);
        if (end != range)
            count += *end == '-' ? (double)(strtol(end + 1, NULL, 10) - first + 1) : 1;
    }
    return count;
}

// Lowers `amount` to `limit` / `unit`, if both are set.
static void lower(double *amount, double limit, double unit)
{
    if (limit > 0 && unit > 0 && limit / unit < *amount)
        *amount = limit / unit;
}

// Lowers `size` to the limits of a cgroup and its ancestors, in either version. In a container the
// mount may begin at that cgroup, so missing directories are skipped. `mount` may be NULL.
static void fit_into(struct size *size, const char *mount, const char *cgroup)
{
    if (mount == NULL)
        return;
    AUTO_FREE char *at = mem_printf("%s/%s/", mount, cgroup);
    for (char *slash; (slash = strrchr(at + strlen(mount), '/')) != NULL;) {
        *slash = '\0';
        lower(&size->memory_bytes, read_limit(at, "memory.max", false), 1);
        lower(&size->memory_bytes, read_limit(at, "memory.limit_in_bytes", false), 1);
        lower(&size->cpus, read_limit(at, "cpu.max", false), read_limit(at, "cpu.max", true));
        lower(&size->cpus, read_limit(at, "cpu.cfs_quota_us", false),
              read_limit(at, "cpu.cfs_period_us", false));
        lower(&size->cpus, count_cpus(at, "cpuset.cpus.effective"), 1);
        lower(&size->cpus, count_cpus(at, "cpuset.effective_cpus"), 1);
    }
}

static void fit_into_own_cgroups(struct size *size, const struct cgroup_mounts *mounts)
{
    cpu_set_t allowed; // by a cpuset, too
    if (sched_getaffinity(0, sizeof(allowed), &allowed) == 0)
        lower(&size->cpus, CPU_COUNT(&allowed), 1);
    AUTO_FREE char *lines = NULL;
    if (file_read("/proc/self/cgroup", CGROUPS_SIZE_MAX, &lines, NULL, NULL) < 0)
        return;
    // A line is "ID:CONTROLLERS:PATH". That of version 2 has no controllers.
    for (char *rest = lines, *path; (path = strsep(&rest, "\n")) != NULL;) {
        strsep(&path, ":");
        const char *controllers = strsep(&path, ":");
        if (path == NULL)
            continue;
        if (controllers[0] == '\0')
            fit_into(size, mounts->v2, path);
        if (words_have_between(controllers, ",", "memory"))
            fit_into(size, mounts->v1[CGROUP_MEMORY], path);
        if (words_have_between(controllers, ",", "cpu"))
            fit_into(size, mounts->v1[CGROUP_CPU], path);
    }
}

static void fit_into_cgroups(struct size *size, const struct containerizer_options *options)
{
    struct cgroup_mounts mounts = {0};
    (void)cgroup_mounts_find(&mounts, options->cgroups_hierarchy, NULL);
    // A scope takes the tasks out of the agent's unit, whose limits are then for the agent alone.
    if (!scope_is_wanted(options))
        fit_into_own_cgroups(size, &mounts);
    // Without root, --cgroups_root lies below the agent's own cgroup.
    const char *trees[] = {mounts.v2, mounts.v1[CGROUP_MEMORY], mounts.v1[CGROUP_CPU],
                           mounts.v1[CGROUP_CPUSET]};
    for (size_t i = 0; i < ARRAY_COUNT(trees) && geteuid() == 0; i++)
        fit_into(size, trees[i], options->cgroups_root);
    cgroup_mounts_free(&mounts);
}

// ---- the whole ----

int containerizer_machine_resources(const char *work_dir,
                                    const struct containerizer_options *options,
                                    struct resources **ret_resources, struct error *err)
{
    struct sysinfo info;
    if (sysinfo(&info) < 0)
        return error_errno(err, -errno, "Failed to find the size of the memory");
    struct statvfs disk;
    if (statvfs(work_dir, &disk) < 0)
        return error_errno(err, -errno, "Failed to find the size of the disk of '%s'", work_dir);
    long cpus = sysconf(_SC_NPROCESSORS_ONLN);
    struct size size = {cpus < 1 ? 1 : (double)cpus, (double)info.totalram * info.mem_unit};
    if (options != NULL)
        fit_into_cgroups(&size, options);
    uint64_t memory_bytes = leave((uint64_t)size.memory_bytes, 2 * GIGABYTE, GIGABYTE);
    uint64_t disk_bytes =
        leave((uint64_t)disk.f_blocks * disk.f_frsize, 10 * GIGABYTE, 5 * GIGABYTE);
    AUTO_BUF struct buf text = BUF_INIT;
    buf_printf(&text, "cpus:%.3f;mem:%llu;disk:%llu;ports:[31000-32000]", size.cpus,
               (unsigned long long)(memory_bytes / MEGABYTE),
               (unsigned long long)(disk_bytes / MEGABYTE));
    return resources_parse(text.data, "*", ret_resources, err);
}
