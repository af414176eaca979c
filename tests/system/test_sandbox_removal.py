# SPDX-License-Identifier: Apache-2.0
"""Sandboxes of ended tasks: each goes when its time has come, from wherever it lies, and not before."""

import os
import shutil
import time

import pytest

from harness import wait_for
from test_registry_disk import Disk

DAY = 24 * 3600


def run(cluster, agent, scheduler):
    """The sandbox of a task that has ended."""
    task_id, status = scheduler.run("echo something")
    assert status["state"] == "TASK_FINISHED"
    return os.path.realpath(cluster.sandbox(agent, scheduler.framework_id, task_id))


def wait_gone(agent, sandbox):
    wait_for(lambda: not os.path.exists(sandbox), 20, "the sandbox to go")
    wait_for(lambda: agent.metrics()["gc/path_removals_succeeded"] > 0, what="it to be counted")
    assert agent.metrics()["gc/path_removals_failed"] == 0


def test_the_folder_for_what_goes_was_removed(cluster, master):
    agent = cluster.start_agent(master, gc_delay="3secs")
    scheduler = cluster.scheduler(master)
    sandbox = run(cluster, agent, scheduler)
    shutil.rmtree(os.path.join(agent.flags["work_dir"], "gc"), ignore_errors=True)
    wait_gone(agent, sandbox)


@pytest.mark.root
def test_sandboxes_on_a_disk_of_their_own(cluster, master):
    disk = Disk(cluster, "16m")
    work_dir = cluster.path("work")
    os.mkdir(work_dir)
    os.symlink(disk.path, os.path.join(work_dir, "slaves"))
    agent = cluster.start_agent(master, work_dir=work_dir, gc_delay="1secs", prefix=disk.prefix)
    task_id, _ = cluster.scheduler(master).run("echo something")
    agent_id = agent.state()["id"]

    def find():
        return [name for name, _, _ in os.walk(os.path.join(disk.inside, agent_id)) if task_id in name]
    wait_for(lambda: agent.metrics()["gc/path_removals_succeeded"] > 0, 20, "a removal")
    wait_for(lambda: find() == [] and os.listdir(os.path.join(disk.inside, ".gc")) == [], 20, "the sandbox to go")
    assert agent.metrics()["gc/path_removals_failed"] == 0


def test_what_a_killed_agent_was_removing(cluster, master):
    agent = cluster.start_agent(master)
    agent.kill()
    left = [os.path.join(agent.flags["work_dir"], name) for name in ("gc/7-0", "slaves/.gc/7-1")]
    for path in left:
        os.makedirs(os.path.join(path, "inner"))
    agent.restart()
    wait_for(lambda: not any(map(os.path.exists, left)), what="it to be deleted")


def test_young_sandboxes_outlive_a_restart(cluster, master):
    """Their age counts, not that of the folders around them."""
    agent = cluster.start_agent(master, gc_delay="1days")
    scheduler = cluster.scheduler(master, checkpoint=True)
    old, young = (run(cluster, agent, scheduler) for _ in range(2))
    agent.kill()
    long_ago = time.time() - 2 * DAY
    for file in ("stdout", "stderr", "."):
        os.utime(os.path.join(old, file), (long_ago, long_ago))
    folder = young
    while os.path.basename(folder) != "slaves":
        folder = os.path.dirname(folder)
        os.utime(folder, (long_ago, long_ago))
    agent.restart()
    wait_for(lambda: not os.path.exists(old), what="the old one to go")
    cluster.wait_registered(agent)
    with open(os.path.join(young, "stdout"), encoding="utf-8") as file:
        assert "something" in file.read()
