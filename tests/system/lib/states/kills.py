# SPDX-License-Identifier: Apache-2.0
"""Kills each daemon at each step of its migration: at the first step in its first start, at the second in its next, and so on."""

import functools
import pathlib
import signal
import subprocess

from harness import PATIENCE
from lib.states.site import HOME, TIMEOUT, Site

# The steps begin with the copy. They are the syncs, the renaming, and the first writes of the commit.
# Each attempt adds a byte to the file "attempts" beside the copy.
SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static _Atomic long left, writes;

static void step(void)
{
    if (left > 0 && --left == 0)
        kill(getpid(), SIGKILL);
}

#define REAL(name) ((typeof(&name))dlsym(RTLD_NEXT, #name))
int fsync(int fd) { step(); return REAL(fsync)(fd); }
int fdatasync(int fd) { step(); return REAL(fdatasync)(fd); }
int rename(const char *from, const char *to) { step(); return REAL(rename)(from, to); }

ssize_t pwrite64(int fd, const void *data, size_t size, off64_t at)
{
    if (left > 0 && writes++ < 3)
        step();
    return REAL(pwrite64)(fd, data, size, at);
}

int mkostemp64(char *path, int flags)
{
    if (strstr(path, ".before-upgrade-") != NULL) {
        char attempts[4096];
        snprintf(attempts, sizeof(attempts), "%.*s/attempts", (int)(strrchr(path, '/') - path), path);
        int fd = open(attempts, O_WRONLY | O_CREAT | O_APPEND, 0600);
        left = write(fd, "x", 1) == 1 ? lseek(fd, 0, SEEK_CUR) : 0;
        close(fd);
        step();
    }
    return REAL(mkostemp64)(path, flags);
}
"""
FOLDERS = {"start_master": HOME / "master", "start_service": HOME / "service", "start_agent": HOME / "a1" / "work" / "meta"}
STEPS_MIN = 7


def count_attempts(folder: pathlib.Path) -> int:
    return len((folder / "attempts").read_bytes()) if (folder / "attempts").exists() else 0


def start_until_it_lives(site: Site, start, folder: pathlib.Path, *arguments, **flags):
    """Each attempt ends in a kill, at last before the sync of the commit. The start after that one finds nothing to migrate."""
    while True:
        before = count_attempts(folder)
        try:
            result = start(*arguments, **flags)
        except (AssertionError, OSError):
            if count_attempts(folder) == before:
                raise
            continue
        if count_attempts(folder) == before:
            return result
        # A master or service answers while its commit is under way.
        assert getattr(site, folder.name).process.wait(TIMEOUT * PATIENCE) == -signal.SIGKILL


def arm(site: Site) -> None:
    library = HOME / "kills.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-"], input=SOURCE, text=True, check=True)
    site.secure.prefix[:] = [f"{word} {library}" if word.startswith("LD_PRELOAD=") else word for word in site.secure.prefix]
    for name, folder in FOLDERS.items():
        setattr(site, name, functools.partial(start_until_it_lives, site, getattr(site, name), folder))


def check(site: Site) -> None:
    """All steps were reached, and all attempts have left one private copy."""
    for name, folder in FOLDERS.items():
        if name != "start_service" or site.release >= 2:
            copy, = folder.glob("*.before-upgrade-*")
            assert copy.match("*.before-upgrade-to-?-????????.db")
            assert count_attempts(folder) >= STEPS_MIN and copy.stat().st_mode & 0o077 == 0, (copy, count_attempts(folder))
