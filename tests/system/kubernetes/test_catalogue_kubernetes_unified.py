# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Kubernetes on version 2 of control groups, in user-mode Linux. This file is also the program that runs there."""

import contextlib
import glob
import os
import pathlib
import resource
import subprocess
import sys
import tempfile
import time

import pytest

import harness
import leftovers
from lib import kubernetes_service, kubernetes_world
from lib.kubernetes_service import ask_web, find_processes, wait_slowly

# The guest's kernel has its modules in /usr/lib/uml, and no nftables for IPv4. Its root is the host's, so it writes only to memory.
# It tells no clock speed, and a kubelet does not start without one.
GUEST = """
mount -t tmpfs none /run
mount -o remount,size=8G /dev/shm
ln -s /proc/self/fd /dev/fd
hostname localhost
mkdir /dev/pts
mount -t devpts none /dev/pts
cat >/dev/shm/modprobe <<'END'
#!/bin/busybox sh
exec /bin/busybox unshare -m /bin/busybox sh -c '/bin/busybox mount --bind /usr/lib/uml /usr/lib && exec /bin/busybox modprobe "$@"' - "$@"
END
chmod +x /dev/shm/modprobe
echo /dev/shm/modprobe >/proc/sys/kernel/modprobe
for module in ipv6 overlay veth br_netfilter nf_conntrack_netlink iptable_nat iptable_filter iptable_mangle; do
    /dev/shm/modprobe $module
done
mount --bind /usr/sbin/xtables-legacy-multi /usr/sbin/xtables-nft-multi
mount -t tmpfs none /sys/devices/system/cpu/cpu0
cd /sys/devices/system/cpu/cpu0
mkdir cpufreq topology
echo 2000000 >cpufreq/cpuinfo_max_freq
echo 0 | tee topology/core_id >topology/physical_package_id
cd /dev/shm
exec "$@"
"""

pytestmark = [*kubernetes_service.MARKS, pytest.mark.soak]


@contextlib.contextmanager
def disk_in_memory():
    with tempfile.TemporaryDirectory(prefix="meseta-test-") as folder:
        os.chmod(folder, 0o755)
        yield folder


def pods_count_as_the_tasks(world):
    """The task's group has the node's limit, and the pod's group lies in it, with its own."""
    kubernetes, agent = world.kubernetes, world.agents[world.a]
    kubernetes.start_web(1)
    kubernetes.ask("set", "resources", "deployment/web", "--limits=memory=64Mi,cpu=500m", "--requests=cpu=10m")
    kubernetes.ask("rollout", "status", "deployment/web")
    [pod] = kubernetes.await_pods()
    harness.wait_for(lambda: ask_web(world.a) == pod, 120, "the pod to answer")
    [pid] = find_processes("httpd ", agent)
    group = "/sys/fs/cgroup" + leftovers.read_proc(pid, "cgroup").decode().strip().removeprefix("0::")
    assert resource.prlimit(pid, resource.RLIMIT_NOFILE)[1] == 1048576  # the agent has far fewer
    task = pathlib.Path(group.split("/kubepods/")[0])
    assert task.parent.name == agent.flags["cgroups_root"], group
    assert [pathlib.Path(group, name).read_text().strip() for name in ("memory.max", "cpu.max")] == [str(64 << 20), "50000 100000"]
    assert 2432 <= int((task / "memory.max").read_text()) >> 20 < 2600
    assert int((task / "kubepods/memory.max").read_text()) >> 20 in (2048, 2049)  # so all pods together stop short of the task's limit
    return task


def read_counts(path):
    return {name: int(count) for name, count in map(str.split, path.read_text().splitlines())}


def a_pod_runs_out_of_memory_alone(world, task):
    """The kernel counts that kill in the task's group too."""
    kubernetes, nodes, [web] = world.kubernetes, world.nodes(), world.kubernetes.await_pods()
    container = {"name": "hog", "image": kubernetes.images.address + "/web:1", "resources": {"limits": {"memory": "48Mi", "cpu": "500m"}},
                 "command": ["sh", "-c", "sleep 5; busybox dd if=/dev/zero of=/dev/null bs=200M count=1; sleep 99999"]}
    kubernetes.ask("create", "-f", "-", given={"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "hog"},
                                               "spec": {"restartPolicy": "Never", "containers": [container]}})
    wait_slowly(lambda: kubernetes.items("pods")["hog"]["status"]["phase"] == "Failed", 120, "the pod to be killed")
    [status] = kubernetes.items("pods")["hog"]["status"]["containerStatuses"]
    assert status["state"]["terminated"]["reason"] == "OOMKilled", status
    assert read_counts(task / "memory.events")["oom_kill"] > 0
    kubernetes.ask("delete", "pod", "hog")
    assert len(nodes) == 1 and world.nodes() == nodes
    assert ask_web(world.a) == web
    assert kubernetes.items("pods")[web]["status"]["containerStatuses"][0]["restartCount"] == 0


def a_later_failure_has_its_own_reason(world, task):
    [old] = world.nodes()
    world.kubernetes.ask("delete", "node", world.a)
    failure = wait_slowly(lambda: world.failure("nodes"), 120, "the node's task to fail")
    assert "was deleted in Kubernetes" in failure and "memory" not in failure.lower(), failure
    wait_slowly(lambda: set(world.nodes()) - {old}, 180, "another node")
    assert not task.exists()


def tell_the_story():
    assert "memory" in pathlib.Path("/sys/fs/cgroup/cgroup.controllers").read_text()
    began = time.time()
    with kubernetes_world.open_world(disk=disk_in_memory) as world:
        kubernetes = world.kubernetes
        kubernetes.log_in(kubernetes.package("install", "kubernetes", *kubernetes.options, "--set=server_cpus=1"))
        print("Installed after %.0f s" % (time.time() - began), flush=True)
        task = pods_count_as_the_tasks(world)
        print("A pod has its limits after %.0f s" % (time.time() - began), flush=True)
        a_pod_runs_out_of_memory_alone(world, task)
        a_later_failure_has_its_own_reason(world, task)
        print("A pod was killed at its limit, and the node replaced, after %.0f s" % (time.time() - began), flush=True)
        kubernetes.install_diary()
        assert kubernetes.read_diary("deployment/web", 1) == ["start"]
        kubernetes.uninstall()
        assert world.find_leftovers(world.a) == []
        assert [path.name for path in world.find_folder(world.a).iterdir()] == ["claims"]  # only a person destroys those
        wait_slowly(lambda: not [one for path in world.find_cgroups() for one in glob.glob(path + "/*/")], 20, "the control groups to go")
    print("The story has ended after %.0f s" % (time.time() - began))


def test_on_version_2_of_control_groups():
    if "asan" in os.path.basename(harness.BUILD):
        pytest.skip("user-mode Linux gives a process less address space than the address sanitizer needs")
    # A guest needs many times as long to start a program. At the host's pace, the regular checks alone fill its one processor.
    # Then servers lose their leases, and pods, whose groups have the least weight, take minutes to start or end.
    words = [os.path.join(harness.ROOT, "tests/system/uml_run"), "sh", "-ec", GUEST, "-", "env",
             "PYTHONPATH=" + os.path.join(harness.ROOT, "tests/system"),
             "KUBERNETES_BIN=" + kubernetes_service.PROGRAMS, sys.executable, "-B", "-u", os.path.abspath(__file__)]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          env={**os.environ, "UML_MEM": "4096M", "UML_SLOWER": "4", "UML_TIMEOUT": "3600"}, check=False)
    if done.returncode == 77:
        pytest.skip(done.stderr)
    print(done.stdout)
    assert done.returncode == 0 and "The story has ended" in done.stdout, done.stderr


if __name__ == "__main__":
    tell_the_story()
