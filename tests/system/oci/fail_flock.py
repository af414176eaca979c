# SPDX-License-Identifier: Apache-2.0
"""fail_flock.py COMMAND...: runs the command with a seccomp filter under which flock(fd, LOCK_EX) fails with ENOLCK. It needs root."""

import ctypes
import errno
import fcntl
import os
import sys

ALLOW, ERRNO, NO_NEW_PRIVILEGES, IS_EQUAL = 0x7fff0000, 0x50000, 3, 4


class Comparison(ctypes.Structure):
    _fields_ = (("argument", ctypes.c_uint), ("operator", ctypes.c_int), ("value", ctypes.c_uint64), ("unused", ctypes.c_uint64))


def main(*command):
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(library.seccomp_init(ALLOW))
    call = library.seccomp_syscall_resolve_name(b"flock")
    assert library.seccomp_attr_set(rules, NO_NEW_PRIVILEGES, 0) == 0
    assert library.seccomp_rule_add_array(rules, ERRNO | errno.ENOLCK, call, 1, ctypes.byref(Comparison(1, IS_EQUAL, fcntl.LOCK_EX))) == 0
    assert library.seccomp_load(rules) == 0
    os.execv(command[0], command)


if __name__ == "__main__":
    main(*sys.argv[1:])
