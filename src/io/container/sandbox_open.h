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

static inline int sandbox_open_at(int start, const char *path, int flags, uint64_t resolve)
{
    const uint64_t how[] = {(uint64_t)flags, 0, resolve}; // struct open_how
    int fd = (int)syscall(SYS_openat2, start, path, how, sizeof(how));
    return fd < 0 && errno == ENOSYS ? openat(start, path, flags) : fd;
}

// As open(2). A nested sandbox lies in its parent's, where the user can put links. Those are not
// followed. Neither are the links of /proc, which lead out of an image.
static inline int sandbox_open(const char *path, int flags)
{
    enum { NO_MAGICLINKS = 0x02, NO_SYMLINKS = 0x04 }; // of linux/openat2.h
    const char *run = strstr(path, "/runs/");
    const char *nested = run != NULL ? strstr(run, "/containers/") : NULL;
    if (nested == NULL)
        return sandbox_open_at(AT_FDCWD, path, flags, NO_MAGICLINKS);
    char outer[PATH_MAX];
    snprintf(outer, sizeof(outer), "%.*s", (int)(nested - path), path);
    int start = sandbox_open_at(AT_FDCWD, outer, O_PATH | O_DIRECTORY | O_CLOEXEC, NO_MAGICLINKS);
    if (start < 0)
        return -1;
    int fd = sandbox_open_at(start, nested + 1, flags, NO_SYMLINKS);
    int code = errno;
    close(start);
    errno = code;
    return fd;
}
