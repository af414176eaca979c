# SPDX-License-Identifier: Apache-2.0
"""What a task writes over its image counts towards its disk. The image does not."""

import os
import shutil
import subprocess
import sys

import pytest

import harness
import pods
import registry as registries
from harness import make_task, scalar, wait_for
from imaged import image, make_base, start_agent
from pods import id_of
from test_isolation import run_in_uml

pytestmark = pytest.mark.root

FILL = "busybox dd if=/dev/zero of=/tmp/fill bs=1M count=20"


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    folder = str(tmp_path_factory.mktemp("images"))
    registries.save(folder, "large", [make_base(), registries.make_layer([("large", b"x" * (3 << 20))], bytes)])
    return folder


def small(command):
    return make_task(command, container=image("large"), resources=[scalar("cpus", 0.1), scalar("mem", 64), scalar("disk", 2)])


@pytest.mark.parametrize("backend", ["any", "copy"])
def test_measured_by_du(cluster, master, images, backend):
    agent = start_agent(cluster, master, images, isolation="filesystem/linux,disk/du", enforce_container_disk_quota=True,
                        container_disk_watch_interval="100ms", image_provisioner_backend=backend)
    scheduler = cluster.scheduler(master)
    modest = small("busybox dd if=/dev/zero of=/tmp/some bs=1M count=1; until [ -e go ]; do sleep 0.05; done; %s; sleep 1000" % FILL)
    scheduler.launch(scheduler.take_offer(), [modest], refuse_seconds=0)
    scheduler.wait_update(id_of(modest), "TASK_RUNNING")
    wait_for(lambda: [one for one in agent.get("/monitor/statistics").json()
                      if 1 << 19 < one["statistics"].get("disk_used_bytes", 0) < 2 << 20], what="its first megabyte")
    with open(cluster.sandbox(agent, scheduler.framework_id, id_of(modest)) + "/go", "w", encoding="utf-8"):
        pass
    inner = small(FILL + "; sleep 1000")
    pods.launch(scheduler, [inner])
    assert scheduler.wait_end(id_of(modest))["reason"] == "REASON_CONTAINER_LIMITATION_DISK"
    assert scheduler.wait_end(id_of(inner))["state"] == "TASK_FAILED"
    assert agent.read_log().count("has too much in") == 2


@pytest.mark.skipif(shutil.which("mkfs.xfs") is None, reason="xfsprogs is not installed")
def test_limited_by_xfs_in_uml(tmp_path):
    """Runs the next test on a disk with XFS quotas, which this machine's kernel may not have."""
    if "asan" in os.path.basename(harness.BUILD):
        pytest.skip("user-mode Linux gives a process less address space than the address sanitizer needs")
    with open(tmp_path / "disk", "wb") as file:
        file.truncate(320 << 20)
    subprocess.run(["mkfs.xfs", "-q", tmp_path / "disk"], check=True)
    script = 'grep -q overlay /proc/filesystems || busybox insmod /usr/lib/uml/modules/*/kernel/fs/overlayfs/overlay.ko || exit 77; ' \
             'mkdir /dev/shm/x; mount -t xfs -o prjquota /dev/ubdb /dev/shm/x; MESETA_XFS=/dev/shm/x exec "$@"'
    done = run_in_uml("sh", "-c", script, "sh", sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider",
                      __file__ + "::test_limited_by_xfs", disk=str(tmp_path / "disk"))
    assert done.returncode == 0 and "1 passed" in done.stdout, done.stdout + done.stderr


@pytest.mark.skipif("MESETA_XFS" not in os.environ, reason="the test before it runs this one")
def test_limited_by_xfs(cluster, master, images):
    agent = start_agent(cluster, master, images, isolation="filesystem/linux,disk/xfs", enforce_container_disk_quota=True,
                        work_dir=os.environ["MESETA_XFS"] + "/agent", docker_store_dir=os.environ["MESETA_XFS"] + "/store",
                        image_provisioner_backend="overlay")
    scheduler = cluster.scheduler(master)
    task = small("echo more >>/of-the-image && busybox rm /large && ! %s && busybox rm /tmp/fill" % FILL)
    scheduler.launch(scheduler.take_offer(), [task])
    end = scheduler.wait_end(id_of(task), 120)
    assert end["state"] == "TASK_FINISHED", end
    assert agent.is_running()
