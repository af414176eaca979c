# SPDX-License-Identifier: Apache-2.0
"""A task of the Docker engine that fills the engine's directories is stopped, and nobody else."""

import os
import shutil
import subprocess

import pytest

import docker_engine
import netns
from harness import make_task, wait_for
from lib.node_volumes import Node

pytestmark = pytest.mark.root
MB = 1 << 20


@pytest.fixture(scope="module", params=["overlay2", "vfs"])
def engine(request, tmp_path_factory):
    """Its data are on a small disk, `engine.disk`."""
    top = tmp_path_factory.mktemp("engine")
    disk = top / "disk"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=100m", "none", disk], check=True)
    try:
        with netns.Network():
            made = docker_engine.Docker(str(top / "place"), request.param, str(disk / "docker"))
            made.disk = disk
            yield made
            made.close()
    finally:
        subprocess.run(["umount", "--lazy", "--recursive", disk], check=True)


def repeat(step):
    return f"for i in $(busybox seq 100); do {step}; sleep 0.1; done; sleep 1000"


@pytest.mark.parametrize("step", [
    "busybox dd if=/dev/zero of=/tmp/$i bs=1M count=1 2>&-",
    "busybox dd if=/dev/zero of=/engines/$i bs=1M count=1 2>&-",
    "busybox yes $(busybox seq 100) | busybox head -c 1000000",
], ids=["layer", "volume", "log"])
def test_the_task_that_fills_the_engines_files_is_stopped(engine, cluster, master, step):
    work_dir = engine.disk / os.path.basename(cluster.directory)
    agent = cluster.start_agent(master, work_dir=str(work_dir), **engine.flags)
    table, scheduler = Node(master, agent).create("db", size=40) / "table", cluster.scheduler(master, checkpoint=True)
    container = {"type": "DOCKER", "docker": {"image": "busybox", "parameters": [{"key": "volume", "value": "/engines"}]}}
    rotated = {"variables": [{"name": "MESOS_TASK_LOG_SIZE", "value": "64KB"}]}
    for name, command in ("quiet", repeat("echo $i >>/engines/rows")), ("filler", repeat(step)):
        task = make_task({"value": command, "environment": rotated}, task_id=name, mem=256, container=container)
        scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
        scheduler.wait_update(name, "TASK_RUNNING", timeout=60)
    assert "filling the disk of its node" in scheduler.wait_end("filler", 30)["message"]
    wait_for(lambda: shutil.disk_usage(engine.disk).free > 60 * MB, 30, "the room")
    table.write_bytes(bytes(40 * MB))
    assert len(engine.names()) == 1 and scheduler.states_of("quiet")[-1] == "TASK_RUNNING"
    table.unlink()
    scheduler.kill("quiet", 0)
    scheduler.wait_end("quiet", 60)
    engine("rm", "-f", "-v", *engine.names("-a"))
