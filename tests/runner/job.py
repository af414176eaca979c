# SPDX-License-Identifier: Apache-2.0
"""A job runs one row or makes one need, on a thread. It has a log, runs commands, and counts results."""

import contextlib
import ctypes
import json
import os
import select
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from runner import OUT, ROOT

ERASE = "\r\033[K" if sys.stdout.isatty() else ""
# The first two are as in the Makefile.
ENVIRONMENT = {"CCACHE_NOHASHDIR": "1", "CCACHE_DEPEND": "1",
               "ASAN_OPTIONS": "detect_leaks=1:abort_on_error=1:detect_stack_use_after_return=1",
               "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1"}
SYS_PIDFD_OPEN = 434  # on x86-64 and arm64
stopping = threading.Event()


def say(text: str) -> None:
    with contextlib.suppress(OSError):  # The terminal may be gone.
        print(ERASE + text + "\n", end="", flush=True)


def open_process(pid: int) -> int:
    """Returns a descriptor that is readable once the process has ended. conda-forge's Python lacks os.pidfd_open."""
    descriptor = ctypes.CDLL(None, use_errno=True).syscall(SYS_PIDFD_OPEN, pid, 0)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return descriptor


class Follower:
    """Reads the JSON lines that a running command appends to a file."""

    def __init__(self, path: Path, on_line: Callable[[Any], None]) -> None:
        path.unlink(missing_ok=True)
        self.path, self.on_line, self.offset = path, on_line, 0

    def read(self) -> None:
        with contextlib.suppress(FileNotFoundError), self.path.open("rb") as file:
            file.seek(self.offset)
            while (line := file.readline()).endswith(b"\n"):
                self.offset += len(line)
                self.on_line(json.loads(line))


class Job:
    def __init__(self, name: str, work: Callable[["Job"], None], after: Iterable["Job"] = (), kind: str = "",
                 timeout: float = 3600, load: float = 0) -> None:
        self.name, self.work, self.after = name, work, list(after)
        self.kind = kind  # pool.py limits how many jobs of a kind run at a time
        self.timeout = timeout  # seconds, for each command
        self.load = load  # the CPUs that a test file is expected to use
        self.passed: list[str] = []
        self.failed: list[str] = []
        self.skipped: dict[str, str] = {}  # the reason of each test
        self.may_retry = False
        self.cpu = self.seconds = 0.0
        self.has_ended = False
        self.log = OUT / (name.replace("/", "-").replace(" ", "-") + ".log")

    @property
    def is_good(self) -> bool:
        return self.has_ended and not self.failed

    def perform(self) -> None:
        start = time.monotonic()
        try:
            self.log.write_text("")
            self.work(self)
        except Exception:  # A job that breaks has not passed.
            self.fail("the runner broke", traceback.format_exc())
        self.seconds = time.monotonic() - start
        self.has_ended = True

    def run(self, command: list[str], environment: dict[str, str] | None = None, follower: Follower | None = None) -> int:
        """Runs a command with its output in the log, and returns its exit status."""
        if stopping.is_set():
            return 130
        with self.log.open("a", encoding="utf-8") as log:
            print("$", *command, file=log, flush=True)
            process = subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
                                       env={**os.environ, **ENVIRONMENT, **(environment or {})})
        self.watch(process.pid, follower)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        self.cpu += usage.ru_utime + usage.ru_stime
        return process.returncode

    def watch(self, pid: int, follower: Follower | None) -> None:
        """Waits for a command. At a stop or the timeout it gets SIGINT, so that tests end their clusters, and SIGKILL a minute later."""
        descriptor, deadline, number = open_process(pid), time.monotonic() + self.timeout, signal.SIGINT
        has_ended = False
        while not has_ended:
            has_ended = bool(select.select([descriptor], [], [], 0.5)[0])
            if follower:
                follower.read()
            if not has_ended and (time.monotonic() > deadline or (stopping.is_set() and number == signal.SIGINT)):
                self.fail(f"timed out after {self.timeout:.0f} s")
                with contextlib.suppress(OSError):
                    os.killpg(pid, number)
                deadline, number = time.monotonic() + 60, signal.SIGKILL
        os.close(descriptor)

    def fail(self, test: str, details: str | None = None) -> None:
        """Counts a failure, and prints it at once. Without details it shows the end of the log."""
        if test not in self.failed:
            self.failed.append(test)
        if not stopping.is_set():
            lines = (self.log.read_text(errors="replace") if details is None else details).splitlines()[-60:]
            say("\n".join([f"FAILURE in {self.name}: {test} ({self.log.relative_to(ROOT)})", *("    " + line[:400] for line in lines)]))

    def check(self, test: str, is_good: bool, details: str | None = None) -> None:
        if is_good:
            self.passed.append(test)
        else:
            self.fail(test, details)
