# SPDX-License-Identifier: Apache-2.0
"""A member's jobs on a node with two mock GPUs: failed and idle GPUs, their use, other devices, /dev/shm and peak memory."""

import json
import os
import pathlib
import re

import pytest

from harness import find_port, wait_for
from lib import mock_gpus
from slurm_cluster import PRELUDE

pytestmark = [pytest.mark.root, pytest.mark.cgroups]

# No driver serves these numbers either.
DEVICES = "chmod 666 /dev/nvidia*; mkdir /dev/infiniband; mknod -m 666 /dev/infiniband/uverbs0 c 231 192; mknod -m 666 /dev/fuse c 10 229"
HOLD = "submit --mem=64M --gpus=1 -o held --wrap='echo $MESOS_GPUS; exec sleep 1000' >/dev/null; await 'test -s held'; cat held"
ARRAY = "sbatch -Q --wait --mem=64M --gpus=1 --array=1-4 -o out%a --wrap='echo $MESOS_GPUS'; cat out? | paste -sd,"


class Node:
    def __init__(self, secure, **settings):
        self.secure, self.driver = secure, secure.cluster.path("driver")
        os.mkdir(self.driver)
        os.chmod(self.driver, 0o777)  # jobs set the state of their GPU
        mock_gpus.build_library(self.driver)
        secure.start(agents=0, services=True, people=("ann", "bob"),
                     master_flags={"allocation_interval": "50ms", "filter_gpu_resources": "false"})
        variables = {"MESOS_" + name.upper(): value for name, value in {"gpu_check_interval": "200ms", **settings}.items()}
        self.agent = secure.join("agent", name="n1").start_agent(
            resources="cpus:4;mem:4096;ports:[{0}-{0}]".format(find_port()), launcher="linux", node_features="gpus",
            isolation=settings.get("isolation", "cgroups/mem"), environment={"LD_LIBRARY_PATH": self.driver, **variables},
            prefix=[*secure.prefix, *mock_gpus.with_devices(secure.cluster.path("n1-devices"), DEVICES)])
        self.wait("sinfo -h -o %N", "n1")

    def shell(self, script, who="ann"):
        return self.secure.run(who, "bash", "-c", PRELUDE + script, environment={"DRIVER": self.driver}).stdout

    def wait(self, script, pattern, who="ann"):
        wait_for(lambda: re.search(pattern, self.shell(script, who)), 20, lambda: self.shell(script, who))


def test_a_failed_gpu_gets_no_work_until_it_is_healthy(secure):
    node = Node(secure)
    assert node.shell(HOLD) == "0\n"
    mock_gpus.set_state(node.driver, 0, "lost")
    node.wait("mesos status", "GPU 0 of node n1 has failed")
    node.wait("mesos node list --gpus", rf"n1 +0 .*{mock_gpus.MODEL} +failed: broken\nn1 +1 +0% .*40GB .*healthy")
    assert node.shell(ARRAY) == "1,1,1,1\n"  # while a job still holds the failed GPU
    both = node.shell("submit --mem=64M --gpus=2 --wrap=true; scancel 1; ended 1").strip()
    assert node.shell(ARRAY) == "1,1,1,1\n"

    node.agent.kill()
    node.agent.restart()
    assert node.shell(ARRAY) == "1,1,1,1\n"
    assert f"Run.{both}." not in node.agent.read_log() and node.shell("squeue -h -o %T") == "PENDING\n"
    mock_gpus.set_state(node.driver, 0)
    assert node.shell(f"ended {both}; states {both}") == "COMPLETED|0:0\n"
    node.wait("mesos status | grep -c GPU", "^0")


def test_members_share_a_gpu_until_it_fails(secure):
    node = Node(secure)
    look = """sbatch -Q --wait --mem=64M --gpus=0.25 -o seen --wrap='echo $MESOS_GPUS $CUDA_VISIBLE_DEVICES
                  cat /dev/nvidia0 /dev/nvidia1 2>&1 | grep "not permitted" | cut -d: -f2'; cat seen"""
    assert node.shell(HOLD.replace("--gpus=1", "--gpus=0.5"), "bob") == "0\n"
    assert node.shell(look).split() == ["0", "0", "/dev/nvidia1"]
    mock_gpus.set_state(node.driver, 0, "lost")
    node.wait("mesos node list --gpus", "failed")
    node.wait("mesos status", "GPU 0 of node n1 has failed.*job 1 of user bob", "admin")
    assert "bob" not in node.shell("mesos status")
    assert node.shell(look).split() == ["1", "0", "/dev/nvidia0"]
    node.shell("scancel 1; ended 1", "bob")


def test_a_gpu_that_dies_between_checks_fails_one_task(secure):
    node = Node(secure, gpu_check_interval="1hrs")
    assert node.shell("""sbatch -Q --wait --mem=64M --gpus=1 --array=1-10 --wrap='
                             test $MESOS_GPUS = 1 || { echo ecc 0 0 >$DRIVER/gpu0; exit 1; }'
                         states 1 | grep -c COMPLETED""") == "9\n"


def test_a_gpu_that_hangs_holds_up_no_other(secure):
    node = Node(secure, gpu_check_timeout="2secs")
    mock_gpus.set_state(node.driver, 0, "hang")
    node.wait("mesos node info n1", r"GPU 0.*failed: No answer within 2 s\nGPU 1.*healthy")
    assert node.shell(ARRAY) == "1,1,1,1\n"


def test_an_idle_gpu_is_named_and_use_is_accounted(secure):
    node = Node(secure, gpu_idle_time="1secs")
    mock_gpus.set_state(node.driver, 0, busy=80, used_mb=2048)
    assert node.shell(HOLD, "bob") + node.shell(HOLD) == "0\n1\n"
    for who in "admin", "ann":
        node.wait("mesos status", "GPU 1 of node n1 has been idle for .*, while job 2 of user ann holds it", who)
    assert "GPU" not in node.shell("mesos status", "bob")
    assert "GPU Efficiency: 80.00%\nGPU Memory Utilized: 2.00 GB" in node.shell("scancel 1; ended 1; seff 1", "bob")
    assert "GPU Efficiency: 0.00%\n" in node.shell("scancel 2; ended 2; seff 2")
    node.wait("mesos usage --by=user", r"GPU%\n(.*\n)?bob .* 80%\n", "admin")
    node.wait("mesos status | grep -c GPU", "^0")
    assert json.loads(node.shell("mesos node info n1 -o json"))["gpu_devices"][0] == {
        "node": "n1", "index": 0, "model": mock_gpus.MODEL, "mem_mb": 40960, "used_mem_mb": 2048, "busy_percent": 80}


def test_metrics_of_gpus(cluster, master):
    mock_gpus.build_library(cluster.directory)
    mock_gpus.set_state(cluster.directory, 1, "rows", busy=50)
    agent = cluster.start_agent(master, launcher="linux", node_features="gpus", environment={"LD_LIBRARY_PATH": cluster.directory},
                                prefix=mock_gpus.with_devices(cluster.directory))
    lines = {'mesos_agent_gpu_%s{gpu="%d",model="%s"} %s' % (name, gpu, mock_gpus.MODEL, value)
             for name, gpu, value in [("healthy", 0, 1.0), ("healthy", 1, 0.0), ("busy_ratio", 1, 0.5)]}
    wait_for(lambda: lines <= set(agent.get("/metrics").text.splitlines()), what="the metrics")


@pytest.mark.parametrize("isolation, hierarchy, denied", [
    ("gpu/devices", "/sys/fs/cgroup", "nvidia1"), ("posix/cpu", "/sys/fs/cgroup/unified", "nvidia1"),
    ("cgroups/devices,gpu/devices", "/sys/fs/cgroup", "nvidia1 infiniband/uverbs0 fuse")])
def test_only_other_gpus_are_denied(secure, isolation, hierarchy, denied):
    if not os.path.isdir(hierarchy):
        pytest.skip("needs cgroups of version 2 beside version 1")
    node = Node(secure, isolation=isolation, cgroups_hierarchy=hierarchy)
    assert node.shell("""sbatch -Q --wait --mem=64M --gpus=1 -o out --wrap='for name in nvidia0 nvidia1 infiniband/uverbs0 fuse; do
                             head -c0 /dev/$name 2>&1 | grep -q "not permitted" && echo $name; done'; cat out""").split() == denied.split()


@pytest.mark.parametrize("hierarchy", ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"])
def test_a_job_from_before_the_isolation_is_named_until_it_ends(secure, hierarchy):
    if not os.path.isdir(hierarchy):
        pytest.skip("needs cgroups of version 2 beside version 1")
    node = Node(secure, isolation="posix/cpu", cgroups_hierarchy=hierarchy)
    library = pathlib.Path(mock_gpus.build_library(node.driver))
    secure.mesos("admin", "cluster", "set", "--yes", "reconfiguration_policy=any")

    def restart_with(name):
        node.agent.stop()
        next(library.parent.glob(library.stem + "*")).rename(name)
        node.agent.restart()

    restart_with(f"{library}.away")
    node.wait("mesos status", "cannot use")
    start = "sbatch -Q --mem=64M --wrap='touch {0}; exec sleep 1000'; await 'test -e {0}'"
    node.shell(start.format("early"))
    restart_with(library)
    node.wait("mesos status", "On node n1, 1 running containers can open the GPUs")
    assert node.shell(start.format("late") + "; squeue -h -o %T; scancel 1; ended 1") == "RUNNING\n" * 2
    node.wait("mesos status | grep -c 'open the GPUs'", "^0")


def test_a_killed_job_leaves_nothing_in_dev_shm(secure):
    node = Node(secure)
    left, kept = (pathlib.Path(f"/dev/shm/meseta-{name}-{os.getpid()}") for name in ("left", "kept"))
    try:
        assert node.shell(f"""MESOS_PRIVATE_SHM=0 sbatch -Q --wait --mem=64M --wrap='touch {kept}'
            sbatch -Q --mem=128M -n2 -o out --wrap='echo shared >{left}; srun cat {left}; touch up; exec sleep 1000'
            await 'test -e up'; cat out; mesos task exec $(mesos task list -q | tail -n1) -- cat {left}
            scancel -f -s KILL 2; ended 2""") == "shared\n" * 3
        assert kept.exists() and not left.exists()
    finally:
        left.unlink(missing_ok=True)
        kept.unlink(missing_ok=True)


def test_seff_has_the_peak_of_all_processes(secure):
    node = Node(secure)
    # Each dd keeps its buffer until the reader of its pipe has gone.
    work = ("for i in 1 2 3; do dd if=/dev/zero bs=20M count=1 | "
            "(head -c1 >$$.$i; until [ -s $$.1 -a -s $$.2 -a -s $$.3 ]; do sleep 0.1; done) & done; wait")
    said = node.shell(f"""sbatch -Q --wait --mem=500M --wrap='{work}'; seff 1
                          mesos job submit --mem=500 -- sh -c '{work}'; ended 2; seff 2""")
    assert [float(size) >= 60 for size in re.findall(r"Memory Utilized: (.*) MB\n", said)] == [True, True], said
