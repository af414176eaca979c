// SPDX-License-Identifier: Apache-2.0
//
// Opens a container's folder for a helper that still is root. It has no other dependencies, because
// mesos-containerizer is linked with musl.

#pragma once

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

// Follows no link of /proc, since those lead out of an image. That needs openat2. Old kernels lack
// it, and old seccomp profiles answer EPERM, also to a call that is invalid.
static inline int sandbox_open_outer(const char *path, int flags)
{
    enum { NO_MAGICLINKS = 0x02 };                              // of linux/openat2.h
    const uint64_t how[] = {(uint64_t)flags, 0, NO_MAGICLINKS}; // struct open_how
    int fd = (int)syscall(SYS_openat2, AT_FDCWD, path, how, sizeof(how));
    if (fd >= 0 || (errno != ENOSYS && errno != EPERM))
        return fd;
    if (syscall(SYS_openat2, AT_FDCWD, path, how, 0) < 0 && errno != EINVAL)
        return open(path, flags);
    errno = EPERM;
    return -1;
}

// As open(2), for a directory. A nested sandbox lies in its parent's, where the user can put links.
// Those are not followed.
static inline int sandbox_open(const char *path, int flags)
{
    const char *run = strstr(path, "/runs/");
    const char *at = run != NULL ? strstr(run, "/containers/") : NULL;
    if (at == NULL)
        return sandbox_open_outer(path, flags);
    char part[PATH_MAX];
    snprintf(part, sizeof(part), "%.*s", (int)(at - path), path);
    int fd = sandbox_open_outer(part, O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (at++; fd >= 0 && *at != '\0';) {
        size_t size = strcspn(at, "/");
        snprintf(part, sizeof(part), "%.*s", (int)size, at);
        at += size + strspn(at + size, "/");
        int how = *at == '\0' ? flags : O_PATH | O_CLOEXEC;
        int inner = openat(fd, part, how | O_DIRECTORY | O_NOFOLLOW);
        int code = errno;
        close(fd);
        errno = code;
        fd = inner;
    }
    return fd;
}
