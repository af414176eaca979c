# SPDX-License-Identifier: Apache-2.0
"""Disks that work until a test hangs one. Then every call on that disk waits, as on a network file system without its server:
lookups, and also reads, writes and closes of files that are open already.

Each disk is a FUSE mount of an ordinary folder. One process serves them all, and it reads no requests of the disk that hangs.
"""

import contextlib
import ctypes
import errno
import os
import resource
import select
import stat
import struct
import subprocess
import sys

FUSE = "/dev/fuse"
MNT_DETACH = 2
WRITE_SIZE = 128 << 10


def is_possible():
    return os.geteuid() == 0 and os.access(FUSE, os.R_OK | os.W_OK)


class Disks:
    def __init__(self, directory, names):
        self.directory, self.devices, self.server = directory, {}, None
        self.libc = ctypes.CDLL(None, use_errno=True)
        for name in names:
            os.makedirs(self.path(name))
            os.makedirs(self.path(name) + ".content")
            device = os.open(FUSE, os.O_RDWR | os.O_NONBLOCK)
            options = b"fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other" % device
            if self.libc.mount(b"hanging", self.path(name).encode(), b"fuse", 0, options) != 0:
                code = ctypes.get_errno()
                os.close(device)
                self.close()
                raise OSError(code, os.strerror(code))
            self.devices[name] = device
        words = ["%d:%s.content" % (device, self.path(name)) for name, device in self.devices.items()]
        self.server = subprocess.Popen([sys.executable, __file__, *words], pass_fds=self.devices.values(), bufsize=0,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def path(self, name, *parts):
        return os.path.join(self.directory, name, *parts)

    def _tell(self, device):
        self.server.stdin.write(b"%d\n" % device)
        assert self.server.stdout.read(1) == b"."

    @contextlib.contextmanager
    def hanging(self, name):
        self._tell(self.devices[name])
        try:
            yield
        finally:
            self._tell(-1)

    def is_awaited(self, name):
        """Whether somebody waits for the disk that hangs."""
        return bool(select.select([self.devices[name]], [], [], 0)[0])

    def close(self):
        if self.server is not None:
            self.server.kill()
            self.server.communicate()
        for name, device in self.devices.items():
            os.close(device)
            self.libc.umount2(self.path(name).encode(), MNT_DETACH)


# ---- the server; the layouts are those of <linux/fuse.h> ----

def pack_attributes(s):
    return struct.pack("<6Q10I", s.st_ino, s.st_size, s.st_blocks, int(s.st_atime), int(s.st_mtime), int(s.st_ctime), 0,
                       s.st_mtime_ns % 10**9, s.st_ctime_ns % 10**9, s.st_mode, s.st_nlink, s.st_uid, s.st_gid, 0, 4096, 0)


def names(data):
    return data.split(b"\0")


class Folder:
    """A method for each kind of request. It gets the node's O_PATH descriptor. The kernel may cache neither names nor attributes."""

    REQUESTS = {1: "lookup", 3: "getattr", 4: "setattr", 5: "readlink", 6: "symlink", 8: "mknod", 9: "mkdir", 10: "unlink",
                11: "rmdir", 12: "rename", 13: "link", 14: "open", 15: "read", 16: "write", 17: "statfs", 18: "release", 20: "agree",
                25: "agree", 26: "init", 27: "opendir", 28: "readdir", 29: "releasedir", 30: "agree"}
    UNANSWERED = 2, 36, 42  # FORGET, INTERRUPT, BATCH_FORGET

    def __init__(self, path):
        self.nodes, self.listings, self.listing_count = {1: os.open(path, os.O_PATH)}, {}, 0

    def serve(self, device):
        request = os.read(device, WRITE_SIZE + 4096)
        _, kind, number, node = struct.unpack_from("<IIQQ", request)
        if kind in self.UNANSWERED:
            return
        code, answer = errno.ENOSYS, b""
        try:
            if kind in self.REQUESTS:
                code, answer = 0, getattr(self, self.REQUESTS[kind])(self.nodes.get(node), request[40:]) or b""
        except OSError as error:
            code = error.errno
        os.write(device, struct.pack("<IiQ", 16 + len(answer), -code, number) + answer)

    def init(self, *_):
        big_writes = 1 << 5
        return struct.pack("<4I2H2I32x", 7, 26, WRITE_SIZE, big_writes, 16, 12, WRITE_SIZE, 1)

    def agree(self, *_):
        pass

    def lookup(self, node, data):
        found = os.stat(names(data)[0], dir_fd=node, follow_symlinks=False)
        if found.st_ino + 1 not in self.nodes:
            self.nodes[found.st_ino + 1] = os.open(names(data)[0], os.O_PATH | os.O_NOFOLLOW, dir_fd=node)
        return struct.pack("<Q32x", found.st_ino + 1) + pack_attributes(found)

    def getattr(self, node, _):
        return bytes(16) + pack_attributes(os.stat(node))

    def setattr(self, node, data):
        wanted, size, mode, uid, gid = struct.unpack_from("<I12xQ44xI4xII", data)
        path = "/proc/self/fd/%d" % node
        if wanted & 1:
            os.chmod(path, stat.S_IMODE(mode))
        if wanted & 6:
            os.chown(path, uid if wanted & 2 else -1, gid if wanted & 4 else -1)
        if wanted & 8:
            os.truncate(path, size)
        return self.getattr(node, data)

    def readlink(self, node, _):
        return os.readlink(b"", dir_fd=node)

    def symlink(self, node, data):
        os.symlink(names(data)[1], names(data)[0], dir_fd=node)
        return self.lookup(node, data)

    def mknod(self, node, data):
        os.mknod(names(data[16:])[0], struct.unpack_from("<I", data)[0], dir_fd=node)
        return self.lookup(node, data[16:])

    def mkdir(self, node, data):
        os.mkdir(names(data[8:])[0], struct.unpack_from("<I", data)[0], dir_fd=node)
        return self.lookup(node, data[8:])

    def unlink(self, node, data):
        os.unlink(names(data)[0], dir_fd=node)

    def rmdir(self, node, data):
        os.rmdir(names(data)[0], dir_fd=node)

    def rename(self, node, data):
        os.rename(*names(data[8:])[:2], src_dir_fd=node, dst_dir_fd=self.nodes[struct.unpack_from("<Q", data)[0]])

    def link(self, node, data):
        os.link("/proc/self/fd/%d" % self.nodes[struct.unpack_from("<Q", data)[0]], names(data[8:])[0], dst_dir_fd=node)
        return self.lookup(node, data[8:])

    def open(self, node, data):
        flags = struct.unpack_from("<I", data)[0] & (os.O_ACCMODE | os.O_APPEND)
        return struct.pack("<Q8x", os.open("/proc/self/fd/%d" % node, flags))

    def read(self, _, data):
        file, offset, size = struct.unpack_from("<QQI", data)
        return os.pread(file, size, offset)

    def write(self, _, data):
        file, offset = struct.unpack_from("<QQ", data)
        return struct.pack("<I4x", os.pwrite(file, data[40:], offset))

    def release(self, _, data):
        os.close(struct.unpack_from("<Q", data)[0])

    def statfs(self, node, _):
        s = os.statvfs(node)
        return struct.pack("<5Q3I28x", s.f_blocks, s.f_bfree, s.f_bavail, s.f_files, s.f_ffree, s.f_bsize, s.f_namemax, s.f_frsize)

    def opendir(self, node, _):
        self.listing_count += 1
        self.listings[self.listing_count] = os.listdir(b"/proc/self/fd/%d" % node)
        return struct.pack("<Q8x", self.listing_count)

    def readdir(self, _, data):
        listing, offset, size = struct.unpack_from("<QQI", data)
        answer = b""
        for position, name in enumerate(self.listings[listing][offset:], offset + 1):
            entry = struct.pack("<QQII", position, position, len(name), 0) + name + bytes(-len(name) % 8)
            if len(answer) + len(entry) > size:
                break
            answer += entry
        return answer

    def releasedir(self, _, data):
        del self.listings[struct.unpack_from("<Q", data)[0]]


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    os.umask(0)
    folders = {int(device): Folder(path) for device, path in (word.split(":", 1) for word in sys.argv[1:])}
    hung = -1
    while True:
        for device in select.select([0, *(d for d in folders if d != hung)], [], [])[0]:
            if device == 0:
                line = os.read(0, 64)
                if not line:
                    return
                hung = int(line)
                os.write(1, b".")
            elif device != hung:
                with contextlib.suppress(BlockingIOError, FileNotFoundError):  # the caller was killed meanwhile
                    folders[device].serve(device)


if __name__ == "__main__":
    main()
