# SPDX-License-Identifier: Apache-2.0
"""A wall clock that a test can set, for the programs that get its environment. Linux has no namespace for that clock."""

import os
import subprocess

SOURCE = """
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t id, struct timespec *now)
{
    char offset[32] = "";
    int r = syscall(SYS_clock_gettime, id, now);
    if (id == CLOCK_REALTIME && readlink(OFFSET, offset, sizeof(offset) - 1) > 0)
        now->tv_sec += atol(offset);
    return r;
}

time_t time(time_t *out)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return out != NULL ? (*out = now.tv_sec) : now.tv_sec;
}
"""


class Clock:
    def __init__(self, cluster, ahead=0):
        self.link, library = cluster.path("clock-offset"), cluster.path("clock.so")
        subprocess.run(["cc", "-shared", "-fPIC", '-DOFFSET="%s"' % self.link, "-o", library, "-x", "c", "-"], input=SOURCE, text=True,
                       check=True)
        self.environment = {"LD_PRELOAD": library, "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        self.prefix = ["env", *("%s=%s" % pair for pair in self.environment.items())]
        self.set(ahead)

    def set(self, ahead):
        """In seconds."""
        os.symlink(str(ahead), self.link + "~")
        os.replace(self.link + "~", self.link)
