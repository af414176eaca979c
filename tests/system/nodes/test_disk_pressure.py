# SPDX-License-Identifier: Apache-2.0
"""A disk that runs out of inodes or bytes: old sandboxes go, the oldest first, and only as many as are needed."""

import os
import subprocess
import time

import pytest

from harness import make_task, wait_for
from lib.small_disk import Disk
from marathon_service import Marathon
from runs import submit, wait_ended

pytestmark = pytest.mark.root
INODES = 1000


@pytest.fixture
def disk(cluster):
    return Disk(cluster, "64m,nr_inodes=%d" % INODES)


def start_agent(cluster, master, disk, **flags):
    return cluster.start_agent(master, work_dir=disk.path + "/work", prefix=disk.prefix, **flags)


def run(scheduler, command):
    task = make_task(command)
    scheduler.launch(scheduler.take_offer(timeout=30), [task], refuse_seconds=0)
    return scheduler.wait_end(task["task_id"]["value"])


def make_old_sandboxes(disk, count, fill):
    """Sandboxes of an earlier agent, the oldest first."""
    paths = ["%s/work/slaves/old/frameworks/f/executors/e%d/runs/r" % (disk.inside, i) for i in range(count)]
    for i, path in enumerate(paths):
        os.makedirs(path)
        subprocess.run(["sh", "-ec", fill], cwd=path, check=True)
        os.utime(path, (0, time.time() - 60 * (count - i)))
    return paths


def test_a_task_takes_the_last_inode(cluster, master, disk):
    start_agent(cluster, master, disk)
    scheduler = cluster.scheduler(master, checkpoint=True)
    run(scheduler, "i=0; while true >f$i; do i=$((i+1)); done")
    wait_for(lambda: os.statvfs(disk.inside).f_favail > INODES / 2, 20, "the sandbox to go")
    wait_for(lambda: "obstacle" not in master.state()["slaves"][0], 20, "the agent to take tasks")
    scheduler.teardown()  # its offers may have been rescinded
    assert run(cluster.scheduler(master), "true")["state"] == "TASK_FINISHED"


def test_no_task_starts_on_the_last_fiftieth_of_the_inodes(cluster, master):
    disk = Disk(cluster, "64m,nr_inodes=5000")
    start_agent(cluster, master, disk)
    for at in range(os.statvfs(disk.inside).f_favail - 80):
        os.mknod("%s/f%d" % (disk.inside, at))
    wait_for(lambda: "no more files" in master.state()["slaves"][0].get("obstacle", ""), 20, "the agent to take no tasks")


@pytest.mark.parametrize("fill, free", [("i=0; while touch f$i 2>/dev/null; do i=$((i+1)); done", "f_favail"),
                                        ("cat /dev/zero >big 2>/dev/null || true", "f_bavail")], ids=["inodes", "bytes"])
@pytest.mark.parametrize("end", ["kill", "stop"])
def test_a_start_on_a_full_disk(cluster, master, disk, fill, free, end):
    agent = start_agent(cluster, master, disk)
    getattr(agent, end)()  # a stop also removes files that the next start needs again
    (old,) = make_old_sandboxes(disk, 1, fill)
    assert getattr(os.statvfs(disk.inside), free) == 0
    agent.restart()
    wait_for(lambda: not os.path.exists(old), 20, "the sandbox to go")
    cluster.wait_registered(agent, master, 30)
    assert run(cluster.scheduler(master), "true")["state"] == "TASK_FINISHED"


@pytest.mark.parametrize("fill, interval", [("touch $(seq 43)", "1hrs"), ("head -c 3100000 /dev/zero >big", "1secs")],
                         ids=["inodes", "bytes"])
def test_the_oldest_go_first(cluster, master, disk, fill, interval):
    paths = make_old_sandboxes(disk, 20, fill)
    agent = start_agent(cluster, master, disk, disk_watch_interval=interval)

    def find_usage():
        fs = os.statvfs(disk.inside)
        return max(1 - fs.f_ffree / fs.f_files, 1 - fs.f_bfree / fs.f_blocks)

    wait_for(lambda: find_usage() < 0.9, 20, "room on the disk")
    wait_for(lambda: any(float(line.split("%")[0]) < 90 for line in agent.read_log().split("Current disk usage ")[1:]), 20,
             "the agent to see the room")
    kept = [os.path.exists(path) for path in paths]
    assert kept == sorted(kept) and 10 <= sum(kept) < 20


def test_a_full_disk_fails_no_element(cluster, master, disk):
    start_agent(cluster, master, disk, hostname="full", resources="cpus:4;mem:1000", disk_watch_interval="1hrs")
    cluster.start_agent(master, hostname="good", resources="cpus:2;mem:1000")
    service = Marathon(cluster, master).start()
    subprocess.run(["sh", "-c", "cat /dev/zero >filler 2>/dev/null"], cwd=disk.inside, check=False)
    number = submit(service, "true", {"cpus": 1}, array="1-6")
    assert {(one["state"], one["attempt"]) for one in wait_ended(service, number, 60)} == {("COMPLETED", 0)}
