# SPDX-License-Identifier: Apache-2.0
"""Finds the crashes of our programs: a death by a signal such as SIGSEGV, a failed CHECK, or a sanitizer's report.

A crash shows in the exit status of a program that a test has started, in that program's output, or in a log.
verdicts.py charges it to the test.
"""

import contextlib
import os
import re
import signal
import subprocess
import weakref

SIGNALS = {signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE}
STATUSES = b"|".join(b"%d|%d" % (number, number | 0x80) for number in SIGNALS)  # as waitpid has them, also with a core file
# Each begins with fixed text, which makes the search in long logs quick.
REPORTS = [re.compile(pattern) for pattern in (
    rb": CHECK\(.*\) failed",
    rb"ERROR: \w+Sanitizer",
    rb": runtime error: (?<=\d: runtime error: )",  # after FILE:LINE:COLUMN; programs in Go use the same words
    rb" has terminated, status (?:%s)\b" % STATUSES,  # an agent about an executor
    rb"Program mesos[\w-]* crashed",  # any program about its helper
    rb" was ended by signal (?:Aborted|Segmentation fault|Bus error|Illegal instruction|Floating point exception)\.",  # mesos-local
    rb"mesos[\w@-]*\.service: Main process exited, code=\w+, status=\d+/(?:ABRT|SEGV|BUS|ILL|FPE)",  # systemd
)]
LOG_NAME = re.compile(r"^stderr|\.log$|\.log\.")
LOG_SIZE_MAX = 256 << 20
# Of a command line: the path of a program, or the option with which java.py starts a JVM on our library.
OURS = re.compile(r"(^|\s)([^\s=:]*/)?(mesos(-[a-z-]+)?|slurm/[a-z]+)(\s|$)|-Xcheck:jni")

found = []  # descriptions of the crashes that no test has been charged with yet
running = weakref.WeakSet()


def search(text, where):
    """Notes the crashes that a text tells of. It may be bytes, a string or None."""
    data = text.encode("utf-8", "replace") if isinstance(text, str) else text or b""
    for report in REPORTS:
        if match := report.search(data):
            start = data.rfind(b"\n", 0, match.start()) + 1
            found.append("{}:\n{}".format(where, data[max(start, match.start() - 300):match.end() + 3000].decode("utf-8", "replace")))


def search_folder(folder):
    """Searches the logs below a folder, and the `stderr` of its sandboxes."""
    folders = [folder]
    while folders:
        with contextlib.suppress(OSError), os.scandir(folders.pop()) as entries:
            for entry in entries:
                if entry.is_dir(follow_symlinks=False):
                    folders.append(entry.path)
                elif LOG_NAME.search(entry.name) and entry.is_file(follow_symlinks=False):
                    with contextlib.suppress(OSError), open(entry.path, "rb") as log:
                        search(log.read(min(entry.stat().st_size, LOG_SIZE_MAX)), entry.path)


def take():
    """Returns the crashes since the last call."""
    for process in list(running):
        process.poll()
    taken = found[:]
    del found[:len(taken)]
    return taken


class WatchedPopen(subprocess.Popen):
    """Stands in for Popen, so that no test has to remember to look at a status."""

    line = ""
    status = None

    def __init__(self, args, *more, **options):
        is_one_word = isinstance(args, (str, bytes, os.PathLike))
        self.line = " ".join(map(os.fsdecode, [args] if is_one_word else args))
        super().__init__(args, *more, **options)
        if OURS.search(self.line):
            running.add(self)

    @property
    def returncode(self):
        return self.status

    @returncode.setter
    def returncode(self, status):
        if self.status is None and status is not None and -status in SIGNALS and OURS.search(self.line):
            found.append(f"{signal.Signals(-status).name} ended: {self.line[:1000]}")
        self.status = status

    def communicate(self, *arguments, **options):
        outputs = super().communicate(*arguments, **options)
        for output in () if self.line.startswith("git ") else outputs:  # git prints our sources, which have these texts
            search(output, "the output of " + self.line[:1000])
        return outputs


def watch_processes():
    subprocess.Popen = WatchedPopen


def is_watched():
    return subprocess.Popen is WatchedPopen
