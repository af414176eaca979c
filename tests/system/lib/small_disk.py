# SPDX-License-Identifier: Apache-2.0
"""A small disk that a test can fill."""

import errno
import os

from harness import wait_for


class Disk:
    """A tmpfs that only programs with `prefix` see. `outer`: the prefix of a place in which it is to be."""

    def __init__(self, cluster, size, name="disk", outer=()):
        self.path = cluster.path(name)
        os.mkdir(self.path)
        mount = 'mount -t tmpfs -o size=%s,mode=755 none "$0" && touch "$0/is_there" && exec sleep infinity' % size
        self.holder = cluster.popen([*outer, "unshare", "--mount", "--propagation", "private", "sh", "-c", mount, self.path])
        self.prefix = [*outer, "nsenter", "--mount=/proc/%d/ns/mnt" % self.holder.pid]
        self.inside = "/proc/%d/root%s" % (self.holder.pid, self.path)
        wait_for(lambda: os.path.exists(self.inside + "/is_there"), what="the mount")

    def fill(self):
        with open(self.inside + "/filler", "wb", buffering=0) as file:
            for size in (65536, 4096):
                try:
                    while True:
                        file.write(b"x" * size)
                except OSError as error:
                    assert error.errno == errno.ENOSPC

    def free(self):
        os.unlink(self.inside + "/filler")


def fill_up_to(disk, share):
    fs = os.statvfs(disk.inside)
    with open(disk.inside + "/ballast", "wb") as file:
        os.posix_fallocate(file.fileno(), 0, int(fs.f_bavail - fs.f_blocks * (1 - share)) * fs.f_frsize)


def fill(path):
    with open(path, "wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(4096))
        except OSError:
            return
