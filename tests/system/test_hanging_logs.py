# SPDX-License-Identifier: Apache-2.0
"""Logs that hang or lag: their queue is bounded, they tell what they dropped, and a daemon's last lines arrive."""

import fcntl
import os
import re
import signal
import subprocess

import pytest

import hanging_disks
from harness import BIN, NO_LEAK_SEARCH, PATIENCE, Daemon, find_port, wait_for


@pytest.fixture
def disks(cluster):
    if not hanging_disks.is_possible():
        pytest.skip("needs root and FUSE")
    try:
        made = hanging_disks.Disks(cluster.path("disks"), ["logs"])
    except OSError as error:
        pytest.skip("no file system can be mounted: %s" % error)
    yield made
    made.close()


def read_file(disks):
    with open(disks.path("logs", "mesos-master.INFO"), encoding="utf-8") as file:
        return file.read()


def add_frameworks(cluster, master, count, name="x" * 7000):
    """The master logs each one's name."""
    for _ in range(count):
        cluster.scheduler(master, name=name).teardown()


def test_a_file_tells_what_it_dropped(cluster, disks):
    master = cluster.start_master(log_dir=disks.path("logs"))
    with disks.hanging("logs"):
        add_frameworks(cluster, master, 320)
    dropped = wait_for(lambda: re.search(r"\] (\d+) log lines could not be written here: The log hung", read_file(disks)),
                       what="the line about the dropped ones")
    master.stop()
    with open(master.log_path, encoding="utf-8") as file:
        assert len(read_file(disks).splitlines()) - 1 + int(dropped[1]) == len(file.readlines())


def test_standard_error_that_nobody_reads(cluster):
    master = Daemon(cluster, "master", "mesos-master", {"ip": "127.0.0.1", "port": find_port(), "registry": "in_memory"})
    master.process = cluster.popen(master.command(), stderr=subprocess.PIPE)
    fcntl.fcntl(master.process.stderr, fcntl.F_SETPIPE_SZ, 4096)
    master.wait_serving()
    add_frameworks(cluster, master, 3)
    add_frameworks(cluster, master, 1, "the last one")
    master.send_signal(signal.SIGTERM)
    assert b"the last one" in master.process.communicate(timeout=20 * PATIENCE)[1]
    assert master.process.returncode == 0


@pytest.mark.skipif("asan" in BIN, reason="the sanitizer reports a crash itself")
@pytest.mark.provokes_crash("SIGABRT ended", "SIGSEGV ended")
@pytest.mark.parametrize("number", [signal.SIGABRT, signal.SIGSEGV, signal.SIGTERM])
def test_the_last_lines_arrive(cluster, disks, number):
    """They are still in the queue when the end comes."""
    master = cluster.start_master(log_dir=disks.path("logs"), prefix=["prlimit", "--core=0"])
    with disks.hanging("logs"):
        add_frameworks(cluster, master, 1, "the first one")
        wait_for(lambda: disks.is_awaited("logs"), what="the write")
        add_frameworks(cluster, master, 1, "the last one")
        master.send_signal(number)
        with pytest.raises(subprocess.TimeoutExpired):
            master.process.wait(0.1)
    assert master.process.wait(20 * PATIENCE) == (0 if number == signal.SIGTERM else -number)
    assert "the last one" in read_file(disks)


def test_a_daemon_starts_and_ends_without_its_log_directory(cluster, disks):
    with disks.hanging("logs"):
        master = cluster.start_master(log_dir=disks.path("logs"), external_log_file=os.devnull, environment=NO_LEAK_SEARCH)
        assert "does not answer: its files begin when it does" in master.read_log()
        assert master.stop() == 0
