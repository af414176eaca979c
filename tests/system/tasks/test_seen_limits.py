# SPDX-License-Identifier: Apache-2.0
"""Tasks find their own limits where Java, Go and Node look for them, and cannot change them there."""

import os
import re
import shutil
import sys

import pytest

import harness
import pods
from cli import Cli
from harness import make_task
from imaged import image, make_base, run, start_agent
from lib.uml import run_in_uml
from registry import save

pytestmark = [pytest.mark.root, pytest.mark.cgroups]

MIB = 1024 * 1024  # the executor adds 32 MB and 0.1 CPUs to the limits of its tasks
# Prints the limits of its own cgroup, by the path in /proc, below the root of the mount that has it.
SHOW = r"""
folder() {
    path=$(busybox sed -n "s/^[0-9]*:$1://p" /proc/self/cgroup)
    root=$(busybox awk -v at=$2 '$5 == at {root = $4} END {print root}' /proc/self/mountinfo)
    echo $2/${path#$root}
}
cpu=$(busybox grep -o ':cpu\(,cpuacct\)*:' /proc/self/cgroup | busybox tr -d :)
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
    own=/sys/fs/cgroup$(busybox sed -n 's/^0:://p' /proc/self/cgroup); memory=$own/memory.max
    echo $(cat $memory $own/cpu.max)
else
    memory=$(folder memory /sys/fs/cgroup/memory)/memory.limit_in_bytes; own=$(folder $cpu /sys/fs/cgroup/$cpu)
    echo $(cat $memory $own/cpu.cfs_quota_us $own/cpu.cfs_period_us)
fi
"""
CONTAINERS = {"host": {"type": "MESOS"}, "image": image("plain"), "oci": image("plain", oci={})}


@pytest.fixture
def agent(cluster, master):
    save(cluster.path("images"), "plain", [make_base()])
    return start_agent(cluster, master, cluster.path("images"), isolation="filesystem/linux,cgroups/cpu,cgroups/mem",
                       cgroups_enable_cfs="true")


@pytest.mark.parametrize("kind", ["image", "oci"])
def test_an_image_has_its_limits_read_only(cluster, master, agent, scheduler, kind):
    raising = """
        cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes
        echo 900M >$memory || echo refused
        busybox mkdir ${memory%/*}/child || echo refused
    """
    task = make_task(SHOW + raising + "sleep 1000", cpus=0.4, mem=32, container=CONTAINERS[kind])
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(pods.id_of(task), "TASK_RUNNING")
    limits = "%d 50000 100000\n" % (64 * MIB)
    assert Cli(cluster, master)(["task", "exec", pods.id_of(task), "--", "sh", "-c", SHOW]) == limits

    def read():
        with open(cluster.sandbox(agent, scheduler.framework_id, pods.id_of(task)) + "/stdout", encoding="utf-8") as file:
            return file.read()

    harness.wait_for(lambda: read().count("\n") == 4, what="the task's output")
    assert read() == limits + "%d\nrefused\nrefused\n" % (64 * MIB)


def test_the_executor_adds_no_processor_to_an_oci_task(cluster, agent, scheduler):
    for kind, fields, quota in (("oci", {}, 100000), ("oci", {"limits": {"cpus": {"value": 2}}}, 200000), ("image", {}, 110000)):
        end, text = run(cluster, agent, scheduler, SHOW, CONTAINERS[kind], cpus=1, mem=32, **fields)
        assert text == "%d %d 100000\n" % (64 * MIB, quota), end


def test_a_task_without_an_image_and_its_end_at_the_limit(cluster, agent, scheduler):
    assert run(cluster, agent, scheduler, SHOW, CONTAINERS["host"], cpus=0.4, mem=32)[1] == "%d 50000 100000\n" % (64 * MIB)
    end, _ = run(cluster, agent, scheduler, "head -c 150M /dev/zero | tail", CONTAINERS["host"], cpus=1, mem=40)
    assert end["reason"] == "REASON_CONTAINER_LIMITATION_MEMORY"


@pytest.mark.parametrize("kind", ["host", "image"])
def test_shared_limits_grow_with_the_pod(agent, scheduler, kind):
    first = make_task(SHOW + "until [ -e go ]; do sleep 0.1; done" + SHOW + "sleep 1000", cpus=0.4, mem=32, container=CONTAINERS[kind])
    executor = pods.launch(scheduler, [first])
    scheduler.wait_update(pods.id_of(first), "TASK_RUNNING")
    before = "%d 50000 100000\n" % (64 * MIB)
    harness.wait_for(lambda: pods.task_file(agent, executor, first) == before, what="the limits of the pod")
    second = make_task("sleep 1000", cpus=0.2, mem=64)
    pods.launch(scheduler, [second], executor)
    scheduler.wait_update(pods.id_of(second), "TASK_RUNNING")
    with open(os.path.join(pods.sandbox(agent, executor), "tasks", pods.id_of(first), "go"), "w", encoding="utf-8"):
        pass
    harness.wait_for(lambda: pods.task_file(agent, executor, first) == before + "%d 70000 100000\n" % (128 * MIB), what="the new limits")


def host_volumes(*paths):
    return [{"mode": "RO", "host_path": path, "container_path": path} for path in paths if os.path.exists(path)]


def test_a_monitor_keeps_the_hosts_cgroups(cluster, agent, scheduler):
    container = image("plain", volumes=host_volumes("/sys/fs/cgroup"))
    text = run(cluster, agent, scheduler, SHOW + "cat /proc/self/cgroup", container, cpus=0.4, mem=32)[1]
    assert text.startswith("%d 50000 100000\n" % (64 * MIB)) and cluster.cgroups_root in text


@pytest.mark.rest
@pytest.mark.skipif(shutil.which("java") is None, reason="Java is not installed")
@pytest.mark.parametrize("kind", CONTAINERS)
def test_a_jvm_sizes_itself(cluster, agent, scheduler, kind):
    with open("/proc/cgroups", encoding="ascii") as file:
        if "cpuset" not in file.read():
            pytest.skip("Java 17 ignores all limits if /proc/cgroups lacks cpuset")
    java = os.path.realpath(shutil.which("java"))
    volumes = host_volumes("/usr/lib", "/lib", "/lib64", "/etc/" + os.path.basename(java.rsplit("/", 2)[0]).rsplit("-", 1)[0])
    container = {**CONTAINERS[kind], "volumes": volumes if kind != "host" else []}
    end, text = run(cluster, agent, scheduler, java + " -Xlog:gc+init -version", container, cpus=0.9, mem=480)
    assert text is not None, end
    assert re.search(r"CPUs: \d+ total, 1 available", text) and "Memory: 512M" in text and "Heap Max Capacity: 128M" in text, text


@pytest.mark.rest
def test_on_version_2():
    if os.path.exists("/sys/fs/cgroup/cgroup.controllers"):
        pytest.skip("the other tests have run on version 2")
    if "asan" in os.path.basename(harness.BUILD):
        pytest.skip("user-mode Linux gives a process less address space than the address sanitizer needs")
    done = run_in_uml(sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-q", os.path.abspath(__file__), "-m", "not rest")
    assert done.returncode == 0 and "7 passed" in done.stdout, done.stdout + done.stderr
