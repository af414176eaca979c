# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Kubernetes on three agents: nodes come and go, their pods move, and nothing is left of them.

With stand-ins for its servers (kubernetes/stand_in.py), but the real containerd, runc and kubectl. Where KUBERNETES_BIN names
a folder with the official programs, those run as well.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess

import pytest

import cli
import harness
import leftovers
import netns
from harness import PATIENCE, wait_for
from marathon_service import Marathon

STAND_IN = os.path.join(harness.ROOT, "tests/system/kubernetes/stand_in.py")
SERVERS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy")
MISSING = [tool for tool in ("containerd", "ctr", "runc", "kubectl", "openssl", "curl", "iptables") if not shutil.which(tool)]
PLACES = ("/var/lib/kubelet", "/var/lib/cni", "/var/log/pods", "/var/log/containers")
OFFICIAL = os.environ.get("KUBERNETES_BIN", "")

pytestmark = [
    pytest.mark.root,
    pytest.mark.skipif(bool(MISSING), reason="needs " + ", ".join(MISSING)),
    pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces"),
    pytest.mark.skipif(not leftovers.has_cgroups(), reason="needs control groups"),
]


@contextlib.contextmanager
def usual_places():
    """Nodes make folders in their usual places, to mount their own there. Those that were not there go in the end."""
    new = [place for place in PLACES if not os.path.exists(place)]
    try:
        yield
    finally:
        for place in filter(os.path.exists, new):
            os.rmdir(place)  # empty, or it fails


def make_binaries(cluster):
    """A folder with stand-ins for the servers."""
    binaries = cluster.path("binaries")
    os.mkdir(binaries)
    for name in SERVERS:
        os.symlink(STAND_IN, os.path.join(binaries, name))
    return binaries


@pytest.fixture
def world():
    """A cluster of three machines, with mesos-marathon beside its master."""
    with usual_places(), netns.Network() as network:
        cluster = harness.Cluster()
        here = netns.SUBNET + "1"
        master = cluster.start_master(ip=here, hostname=here)
        for _ in range(3):
            machine = network.add()
            cluster.start_agent(master, ip=machine.ip, hostname=machine.ip, prefix=machine.prefix, launcher="linux",
                                isolation="cgroups/cpu,cgroups/mem", resources="cpus:4;mem:8192;disk:4096;ports:[31000-31099]")
        marathon = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon", http_address="0.0.0.0", hostname=here).start()
        try:
            yield cluster, master, marathon
        finally:
            print(marathon.read_log())
            marathon.ask("DELETE", "/v2/groups/kubernetes?force=true")  # after a failure: nodes take their time
            wait_for(lambda: not marathon.get("/v2/apps")["apps"] and not marathon.get("/v2/deployments"), 90, "all to end")
            complaints = cluster.close()
    assert not complaints, "\n".join(complaints)


class Kubernetes:
    """What a user of the installed system does."""

    def __init__(self, world, binaries, *options):
        cluster, master, self.marathon = world
        self.cluster = cluster
        self.mesos = cli.Cli(cluster, master)
        result = self.mesos.run(["package", "install", "kubernetes", "--set=binaries=" + binaries, "--set=disk=64", "--set=server_cpus=0.2", "--set=drain_seconds=120",
                                 "--set=node_cpus=1", *options], timeout=240)
        assert result.returncode == 0, result.stderr.decode()
        self.config = cluster.path("kubeconfig")
        command = re.search(r"\n +\(umask 077; (mesos task files .*) >kubeconfig\)\n", result.stdout.decode()).group(1)
        with open(self.config, "wb") as file:
            subprocess.run(["sh", "-c", command], env={**self.mesos.environment, "PATH": harness.BIN + ":" + os.environ["PATH"]}, stdout=file, check=True)

    def ask(self, *words):
        result = subprocess.run(["kubectl", "--kubeconfig=" + self.config, "--cache-dir=" + self.cluster.path("cache"), *words], stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=60 * PATIENCE, check=False)
        assert result.returncode == 0, result.stderr.decode()
        return result.stdout.decode()

    def nodes(self):
        return sorted(one["metadata"]["name"] for one in json.loads(self.ask("get", "nodes", "-o", "json"))["items"])

    def pods(self):
        """name -> node, once all run."""
        items = json.loads(self.ask("get", "pods", "-o", "json"))["items"]
        assert not [one for one in items if one["status"]["phase"] == "Failed"]
        is_ready = len(items) == 3 and all(one["status"]["phase"] == "Running" and "deletionTimestamp" not in one["metadata"] for one in items)
        return {one["metadata"]["name"]: one["spec"]["nodeName"] for one in items} if is_ready else None

    def scale(self, count):
        result = self.mesos.run("app scale /kubernetes/nodes %d --wait" % count, timeout=180)
        assert result.returncode == 0, result.stderr.decode()

    def uninstall(self):
        result = self.mesos.run("package uninstall kubernetes --with-data --yes", timeout=180)
        assert result.returncode == 0, result.stderr.decode()


def find_pod_groups(cluster):
    """The control groups of all processes that are a pod's."""
    found = []
    for pid in leftovers.find_descendants():
        try:
            with open("/proc/%d/cgroup" % pid, encoding="ascii") as file:
                found += [line for line in file.read().splitlines() if "/kubepods/" in line]
        except OSError:
            pass
    return found


CONTAINERD, KUBELET, NODE, POD = r"containerd --config", r"python3 \S+/kubelet ", r"unshare --mount", r"/bin/sh -c trap 'exit 0' TERM; while"


def find(pattern):
    """The processes whose command line begins so; without what they have just forked."""
    processes = leftovers.read_processes()
    found = {pid for pid, command in leftovers.find_descendants().items() if pid in processes and re.match(pattern, command)}
    return sorted(pid for pid in found if processes[pid][0] not in found)


def test_nodes_come_and_go(world):
    cluster, master, marathon = world
    binaries = make_binaries(cluster)
    with open("/proc/sys/kernel/panic_on_oops", encoding="ascii") as file:
        setting = file.read()
    kubernetes = Kubernetes(world, binaries, "--set=nodes=2")
    assert len(kubernetes.nodes()) == 2
    first = wait_for(kubernetes.pods, 60, "the pods")
    assert set(first.values()) == set(kubernetes.nodes())
    groups = find_pod_groups(cluster)
    assert groups and all("/%s/" % cluster.cgroups_root in line for line in groups)  # they count as the task's

    # What makes a node ends, and starts again; the pods know nothing of it.
    before, killed = find(POD), [find(CONTAINERD)[0], find(KUBELET)[0]]
    for pid in killed:
        os.kill(pid, signal.SIGKILL)
    wait_for(lambda: len(find(CONTAINERD)) == len(find(KUBELET)) == 2 and not set(killed) & {*find(CONTAINERD), *find(KUBELET)}, 60, "both to be back")
    assert find(POD) == before
    # A whole node is killed: its pods end with it, and another one takes its place.
    before = find(NODE)
    os.kill(before[0], signal.SIGKILL)
    wait_for(lambda: len(find(NODE)) == 2 and find(NODE) != before, 60, "the node to be replaced")
    first = wait_for(lambda: (pods := kubernetes.pods()) and len(find(POD)) == 3 and pods, 60, "as many pods as before")

    kubernetes.scale(3)
    assert len(kubernetes.nodes()) == 3
    kubernetes.scale(1)
    node, = kubernetes.nodes()
    moved = wait_for(kubernetes.pods, 60, "the pods to move")
    assert set(moved.values()) == {node}
    assert {name for name, place in first.items() if place == node} <= set(moved)  # those that were there stayed
    with open("/proc/sys/kernel/panic_on_oops", encoding="ascii") as file:
        assert file.read() == setting

    kubernetes.uninstall()
    assert marathon.get("/v2/apps")["apps"] == []
    assert not find_pod_groups(cluster) and not leftovers.find_cgroups(cluster.cgroups_root + "/kubepods")
    assert not [line for line in leftovers.find_descendants().values() if "containerd" in line or STAND_IN in line or binaries in line]


def make_keys(directory, **variables):
    """Runs what all parts do first."""
    os.mkdir(directory)
    known = {"PATH": os.environ["PATH"], "MESOS_AGENT_ENDPOINT": "127.0.0.1:5051", "HOST": "Host", "SERVICE_CIDR": "10.96.0.0/16", "BINARIES": ""}
    with open(os.path.join(harness.ROOT, "catalogue/kubernetes/common.sh"), encoding="utf-8") as file:
        script = ". '%s/catalogue/service.sh'\n" % harness.ROOT + file.read() + "make_authority cluster; sign cluster server /CN=server; make_common_key accounts"
    return subprocess.run(["sh", "-c", script], cwd=directory, env={**known, **variables}, stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False)


def test_who_has_the_key_is_trusted(tmp_path):
    """Each part makes its certificates alone."""
    key, other = "0123456789abcdef" * 4, "fedcba9876543210" * 4
    for name, variables in (("a", {"KEY": key}), ("b", {"KEY": other, "SECRET": key}), ("c", {"KEY": other})):
        result = make_keys(tmp_path / name, **variables)
        assert result.returncode == 0, result.stderr
    for name, is_trusted in (("a", True), ("b", True), ("c", False)):
        result = subprocess.run(["openssl", "verify", "-CAfile", tmp_path / "a/keys/cluster.crt", "-verify_hostname", "host",
                                 tmp_path / name / "keys/server.crt"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False)
        assert (result.returncode == 0) == is_trusted
    accounts = [(tmp_path / name / "keys/accounts.key").read_text() for name in "abc"]
    assert accounts[0] == accounts[1] != accounts[2] and accounts[0] != (tmp_path / "a/keys/cluster.key").read_text()
    result = make_keys(tmp_path / "d", KEY="short")
    assert result.returncode == 1 and b"32 letters" in result.stderr


@pytest.mark.skipif(not OFFICIAL, reason="KUBERNETES_BIN names no folder with the official programs")
def test_the_official_programs(world):
    """A node of the real system gets ready, and goes."""
    kubernetes = Kubernetes(world, OFFICIAL)

    def is_ready():
        items = json.loads(kubernetes.ask("get", "nodes", "-o", "json"))["items"]
        return items and all(one["status"] == "True" for item in items for one in item["status"]["conditions"] if one["type"] == "Ready")

    wait_for(is_ready, 120, "the node")
    kubernetes.scale(0)
    wait_for(lambda: not kubernetes.nodes(), 60, "the node to go")
    kubernetes.uninstall()
