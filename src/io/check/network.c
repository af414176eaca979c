// SPDX-License-Identifier: Apache-2.0
//
// Enters a task's network namespace to start a probe. A socket or a child process that is created
// there stays in that namespace.

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "check/internal.h"

int network_enter(pid_t pid, int *ret_own_fd, struct error *err)
{
    char path[64];
    struct stat own, other;
    *ret_own_fd = -1;
    if (pid == 0)
        return 0;
    snprintf(path, sizeof(path), "/proc/%d/ns/net", (int)pid);
    // Without root we can neither inspect nor enter another namespace, so stay in our own.
    if (stat(path, &other) < 0)
        return errno == EACCES ? 0 : error_errno(err, -errno, "Failed to find the task's network");
    AUTO_CLOSE int own_fd = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (own_fd < 0 || fstat(own_fd, &own) < 0)
        return error_errno(err, -errno, "Failed to look at the own network");
    if (own.st_ino == other.st_ino && own.st_dev == other.st_dev)
        return 0;
    AUTO_CLOSE int other_fd = open(path, O_RDONLY | O_CLOEXEC);
    if (other_fd < 0 || setns(other_fd, CLONE_NEWNET) < 0)
        return error_errno(err, -errno, "Failed to enter the task's network");
    *ret_own_fd = TAKE_FD(own_fd);
    return 0;
}

void network_leave(int own_fd)
{
    if (own_fd >= 0) {
        CHECK(setns(own_fd, CLONE_NEWNET) == 0);
        close(own_fd);
    }
}
