// SPDX-License-Identifier: Apache-2.0
//
// mesos-containerizer has this file too, so it uses only the C library.

#include "container/user_namespace.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool user_namespace_is_needed(void)
{
    return geteuid() != 0;
}

static int write_setting(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    ssize_t written = write(fd, text, strlen(text));
    int code = errno;
    close(fd);
    errno = code;
    return written < 0 ? -1 : 0;
}

int user_namespace_enter(void)
{
    char uids[32], gids[32];
    snprintf(uids, sizeof(uids), "%u %u 1", (unsigned)geteuid(), (unsigned)geteuid());
    snprintf(gids, sizeof(gids), "%u %u 1", (unsigned)getegid(), (unsigned)getegid());
    // The kernel maps a gid only for a process that can no longer drop its other groups.
    if (unshare(CLONE_NEWUSER) < 0 || write_setting("/proc/self/setgroups", "deny") < 0 ||
        write_setting("/proc/self/uid_map", uids) < 0)
        return -1;
    return write_setting("/proc/self/gid_map", gids);
}
