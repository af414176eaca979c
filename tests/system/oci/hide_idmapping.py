# SPDX-License-Identifier: Apache-2.0
"""hide_idmapping.py DIRECTORY COMMAND...: runs the command where the directory cannot be idmapped, as for overlayfs before Linux 5.19.

The kernel maps no mount twice, so this maps each id to itself. Run it in a mount namespace of its own.
"""

import ctypes
import os
import pathlib
import struct
import subprocess
import sys

OPEN_TREE, MOVE_MOUNT, MOUNT_SETATTR = 428, 429, 442
AT_FDCWD, AT_EMPTY_PATH, OPEN_TREE_CLONE, MOVE_MOUNT_F_EMPTY_PATH, MOUNT_ATTR_IDMAP = -100, 0x1000, 1, 4, 0x100000


def call(*arguments):
    result = ctypes.CDLL(None, use_errno=True).syscall(*(ctypes.c_long(one) if isinstance(one, int) else one for one in arguments))
    if result < 0:
        raise OSError(ctypes.get_errno(), f"system call {arguments[0]}")
    return result


def main(directory, *command):
    os.makedirs(directory, exist_ok=True)
    with subprocess.Popen(["unshare", "--user", "sh", "-c", "echo; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        for name in "uid_map", "gid_map":
            pathlib.Path(f"/proc/{holder.pid}/{name}").write_text("0 0 4294967295", encoding="ascii")
        users = os.open(f"/proc/{holder.pid}/ns/user", os.O_RDONLY)
    tree = call(OPEN_TREE, AT_FDCWD, directory.encode(), OPEN_TREE_CLONE | os.O_CLOEXEC)
    attributes = struct.pack("4Q", MOUNT_ATTR_IDMAP, 0, 0, users)
    call(MOUNT_SETATTR, tree, b"", AT_EMPTY_PATH, attributes, len(attributes))
    call(MOVE_MOUNT, tree, b"", AT_FDCWD, directory.encode(), MOVE_MOUNT_F_EMPTY_PATH)
    os.execv(command[0], command)


if __name__ == "__main__":
    main(*sys.argv[1:])
