// SPDX-License-Identifier: Apache-2.0

#include "container/network/remount.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/mount.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"

// Whether `path` leads to the open file `fd`.
static bool leads_to(const char *path, int fd)
{
    struct stat a, b;
    return stat(path, &a) == 0 && fstat(fd, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

// Mounts `tree` on the node's file, in the present namespace.
static int cover(int tree, const char *target, int of_node)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    if (!leads_to(target, of_node))
        return 0;
    if (syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH, &read_only, sizeof(read_only)) < 0 ||
        syscall(SYS_move_mount, tree, "", AT_FDCWD, target,
                MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_SYMLINKS) < 0)
        return -errno;
    return 1;
}

// Returns 1 if it has mounted the file.
static int remount(int home, const char *pid, const char *source, const char *target)
{
    AUTO_FREE char *path = mem_printf("/proc/%s/ns/mnt", pid);
    AUTO_CLOSE int ns = open(path, O_RDONLY | O_CLOEXEC);
    AUTO_CLOSE int of_node = open(target, O_PATH | O_CLOEXEC);
    // The process may have ended, or have moved into the node's namespace.
    if (ns < 0 || of_node < 0 || leads_to("/proc/self/ns/mnt", ns) ||
        leads_to("/proc/1/ns/mnt", ns))
        return 0;
    AUTO_CLOSE int tree =
        (int)syscall(SYS_open_tree, AT_FDCWD, source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree < 0 || setns(ns, CLONE_NEWNS) < 0)
        return -errno;
    int r = cover(tree, target, of_node);
    CHECK(setns(home, CLONE_NEWNS) == 0);
    return r;
}

int network_remount(char *const *words, size_t count)
{
    AUTO_CLOSE int home = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    int failure = 0;
    CHECK(home >= 0);
    for (; count >= 3; words += 3, count -= 3) {
        int r = remount(home, words[0], words[1], words[2]);
        if (r > 0)
            log_info("Process %s has its container's %s again", words[0], words[2]);
        if (r < 0) {
            log_warning("Process %s may miss the cluster's names until its task restarts. Failed "
                        "to mount its %s: %s",
                        words[0], words[2], strerror(-r));
            failure = r;
        }
    }
    return failure;
}
