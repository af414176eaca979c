# SPDX-License-Identifier: Apache-2.0
"""One cache for all checkouts of a user, with what tests need and takes long to make.

An entry is a directory whose name has a hash of its inputs. It is made once, under a lock, and never changes after that.
Above MESETA_CACHE_GB, the entries that were unused for the longest time are removed, except those that a process is using.
"""

import contextlib
import fcntl
import hashlib
import os
import platform
import pwd
import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

COMPLETE = ".complete"  # This file is written last. It holds the entry's size, and its time is that of the last use.
ENTRY = re.compile(r".+-[0-9a-f]{16}")
in_use: dict[Path, int] = {}  # These descriptors hold shared locks until the process ends.


def find_directory() -> Path:
    # sudo may keep HOME, and root's files do not belong in another user's cache.
    return Path(os.environ.get("MESETA_CACHE") or Path(pwd.getpwuid(os.geteuid()).pw_dir, ".cache", "meseta")).absolute()


def digest(*inputs: object) -> str:
    return hashlib.sha256(repr(inputs).encode()).hexdigest()[:16]


def describe_host() -> tuple[str, str]:
    return platform.freedesktop_os_release().get("VERSION_CODENAME", ""), platform.machine()


@contextlib.contextmanager
def locked(path: str | Path, flags: int = 0) -> Iterator[None]:
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    with open(f"{path}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX | flags)
        yield


def remove(path: str | Path) -> None:
    subprocess.run(["rm", "-rf", "--one-file-system", path], check=True)


def copy(source: str | Path, target: str | Path) -> None:
    subprocess.run(["cp", "-a", "--reflink=auto", "--remove-destination", "--no-target-directory", source, target], check=True)


def keep(name: str, inputs: object, make: Callable[[str], object]) -> str:
    """Returns the directory of an entry. If the entry is missing, `make` gets the empty directory first, and fills it."""
    entry = find_directory() / f"{name}-{digest(inputs, describe_host())}"
    with locked(entry):
        is_new = not (entry / COMPLETE).exists()
        if is_new:
            fill(entry, make)
        (entry / COMPLETE).touch()
        if is_new or entry not in in_use:
            in_use[entry] = os.open(entry, os.O_RDONLY)
            fcntl.flock(in_use[entry], fcntl.LOCK_SH)
    if is_new:
        trim()
    return str(entry)


def fill(entry: Path, make: Callable[[str], object]) -> None:
    remove(entry)
    entry.mkdir()
    entry.chmod(0o755)
    try:
        make(str(entry))
    except BaseException:
        remove(entry)
        raise
    size = subprocess.check_output(["du", "-s", "--block-size=1", entry]).split()[0]
    subprocess.run(["sync", "--file-system", entry], check=True)  # A power cut must not leave the mark without the files.
    (entry / COMPLETE).write_bytes(size)


def read_use(entry: Path) -> tuple[float, int]:
    """Returns the time of an entry's last use, and its size. Both are 0 if the entry is incomplete."""
    try:
        return (entry / COMPLETE).stat().st_mtime, int((entry / COMPLETE).read_bytes())
    except (FileNotFoundError, ValueError):
        return 0, 0


def evict(entry: Path) -> bool:
    """Removes an entry, unless a process is making or using it."""
    try:
        with locked(entry, fcntl.LOCK_NB), contextlib.ExitStack() as stack:
            descriptor = os.open(entry, os.O_RDONLY)
            stack.callback(os.close, descriptor)
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            (entry / COMPLETE).unlink(missing_ok=True)
            remove(entry)
    except (BlockingIOError, FileNotFoundError):
        return False
    return True


def trim() -> None:
    entries = [lock.with_suffix("") for lock in find_directory().glob("*.lock") if ENTRY.fullmatch(lock.stem)]
    uses = sorted((*read_use(entry), entry) for entry in entries if entry.is_dir())
    excess = sum(size for _, size, _ in uses) - float(os.environ.get("MESETA_CACHE_GB", "12")) * 1e9
    for used, size, entry in uses:
        if (excess > 0 or not used) and evict(entry):
            excess -= size
