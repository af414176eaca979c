// SPDX-License-Identifier: Apache-2.0
//
// /sys/fs/cgroup in an image, as Docker has it: the container's own cgroups, read-only. Java, Go,
// Node and .NET find their limits there, by /proc/self/cgroup and the roots of these mounts.
//
// A mount's root is that of the cgroup namespace in which it is made. With version 2 the container
// stays in that namespace, since some programs append their cgroup's path to the mount point.
// Version 1 needs it only for the mounts.
//
// A machine that refuses a step still runs the container, with a warning in its output.

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "contain.h"
#include "container/user_namespace.h"

#define TOP "/sys/fs/cgroup"
#define FLAGS (MS_NOSUID | MS_NODEV | MS_NOEXEC)

enum { LIST_SIZE = 16 * 1024, NAMES_SIZE = 128 };

static void warn(void)
{
    dprintf(STDERR_FILENO, "The container cannot see its limits in " TOP ": %s\n", strerror(errno));
}

// `names` is a hierarchy's controllers, such as "cpu,cpuacct".
static bool has_controller(const char *names, const char *name)
{
    char all[NAMES_SIZE + 2], wanted[NAMES_SIZE];
    snprintf(all, sizeof(all), ",%s,", names);
    snprintf(wanted, sizeof(wanted), ",%s,", name);
    return strstr(all, wanted) != NULL;
}

// Whether to show the hierarchy. Java ignores all limits if one of the first four is missing.
static bool has_limits(const char *names)
{
    static const char *const shown[] = {"cpu", "cpuacct", "cpuset", "memory", "pids", "blkio"};
    for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++)
        if (has_controller(names, shown[i]))
            return true;
    return false;
}

// Copies the controllers of the next line of /proc/self/cgroup. Returns false at the end.
static bool next_hierarchy(const char **at, char names[NAMES_SIZE])
{
    const char *start = strchr(*at, ':');
    if (start == NULL)
        return false;
    snprintf(names, NAMES_SIZE, "%.*s", (int)strcspn(start + 1, ":\n"), start + 1);
    *at = strchrnul(start, '\n');
    return true;
}

static bool uses_version_1(const char *list)
{
    char names[NAMES_SIZE];
    while (next_hierarchy(&list, names))
        if (has_controller(names, "memory") || has_controller(names, "cpu"))
            return true;
    return false;
}

// Mounts a hierarchy of version 1. Controllers that share it get links to it.
static bool mount_hierarchy(const char *names)
{
    char path[sizeof(TOP) + NAMES_SIZE];
    snprintf(path, sizeof(path), TOP "/%s", names);
    if (mkdir(path, 0755) < 0 || mount("cgroup", path, "cgroup", FLAGS | MS_RDONLY, names) < 0)
        return false;
    for (const char *at = names; strchr(names, ',') != NULL && *at != '\0';) {
        size_t size = strcspn(at, ",");
        snprintf(path, sizeof(path), TOP "/%.*s", (int)size, at);
        if (symlink(names, path) < 0)
            return false;
        at += size + (at[size] == ',');
    }
    return true;
}

static bool mount_version_1(const char *list)
{
    char names[NAMES_SIZE];
    if (mount("tmpfs", TOP, "tmpfs", FLAGS, "mode=755,size=4k") < 0)
        return false;
    while (next_hierarchy(&list, names))
        if (has_limits(names) && !mount_hierarchy(names))
            return false;
    return mount(NULL, TOP, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | FLAGS, NULL) == 0;
}

static void show_version_1(const char *list)
{
    int outer = open("/proc/self/ns/cgroup", O_RDONLY | O_CLOEXEC);
    if (outer < 0 || unshare(CLONE_NEWCGROUP) < 0 || !mount_version_1(list))
        warn();
    if (outer < 0)
        return;
    // If this is refused, the container keeps the new namespace, which fits the mounts too.
    (void)setns(outer, CLONE_NEWCGROUP);
    close(outer);
}

void contain_show_cgroups(void)
{
    static char list[LIST_SIZE];
    // A monitor that mounts the host's cgroups needs the host's paths in /proc too.
    if (contain_has_volume_at(TOP))
        return;
    int fd = open("/proc/self/cgroup", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return; // the kernel has no cgroups
    ssize_t size = read(fd, list, sizeof(list) - 1);
    close(fd);
    if (size <= 0)
        return;
    if (!uses_version_1(list)) {
        if (unshare(CLONE_NEWCGROUP) < 0 ||
            mount("cgroup", TOP, "cgroup2", FLAGS | MS_RDONLY, NULL) < 0)
            warn();
    } else if (!user_namespace_is_needed()) { // without root, version 1 gives no limits
        show_version_1(list);
    }
}

bool contain_has_other_cgroups(const char *file)
{
    char path[64];
    struct stat own, other;
    snprintf(path, sizeof(path), "%.*s/cgroup", (int)(strrchr(file, '/') - file), file);
    return stat(path, &other) == 0 && stat("/proc/self/ns/cgroup", &own) == 0 &&
           own.st_ino != other.st_ino;
}

void contain_separate_cgroups(void)
{
    if (unshare(CLONE_NEWCGROUP) < 0)
        warn();
}
