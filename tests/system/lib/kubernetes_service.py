# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Kubernetes with its real programs (fetch-kubernetes), on machines of netns.py: what its agents need, and its user."""

import contextlib
import gzip
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time

import pytest

import cli
import crashes
import harness
import imaged
import leftovers
import netns
import registry
from harness import PATIENCE

PROGRAMS = os.path.abspath(os.environ.get("KUBERNETES_BIN") or os.path.join(harness.ROOT, "build-kubernetes/bin"))
HOME = netns.SUBNET + "1"  # the master, the service, the registry and the user
TOOLS = ("containerd", "ctr", "runc", "openssl", "curl", "iptables", "docker-registry", "busybox", "mkfs.ext4", "/usr/lib/cni/bridge")
MISSING = [tool for tool in TOOLS if not shutil.which(tool)]
MARKS = [
    pytest.mark.root,
    pytest.mark.skipif(not os.path.exists(os.path.join(PROGRAMS, "kubelet")),
                       reason=f"{PROGRAMS} has no Kubernetes: `make build-kubernetes/.ready` fetches it, if micromamba is installed"),
    pytest.mark.skipif(bool(MISSING), reason="needs " + ", ".join(MISSING)),
    pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces"),
    pytest.mark.skipif(not leftovers.has_cgroups(), reason="needs control groups"),
]
NODE_PORT = 30080
CHART = os.path.join(harness.ROOT, "tests/system/kubernetes_chart")

# What a node writes on its machine stays in the agent's mount namespace. The firewall is Docker's, and the registry has no TLS.
PREPARE = """
for folder in /run /var/lib /var/log; do mount -t tmpfs -o mode=755 tmpfs $folder; done
mkdir /run/etc /run/etc.work
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc.work overlay /etc
mkdir -p "/etc/containerd/certs.d/$0"
echo "[host.'http://$0']" >"/etc/containerd/certs.d/$0/hosts.toml"
rm -f /etc/resolv.conf
echo "nameserver ${0%:*}" >/etc/resolv.conf
ip route replace default via "${0%:*}"
iptables -w -P FORWARD DROP
exec "$@"
"""
WHO = "#!/bin/sh\necho\necho $(busybox hostname) $REMOTE_ADDR\n"


def wait_slowly(condition, timeout, what):
    """As harness.wait_for, for conditions that start a large program."""
    def ask():
        return condition() or time.sleep(0.7)
    return harness.wait_for(ask, timeout, what)


@contextlib.contextmanager
def crowded_disk():
    """A folder on a disk of 64 GiB that has 4 GiB left: a small share, but room enough. What fills it takes no real space."""
    with tempfile.TemporaryDirectory(prefix="meseta-test-") as folder:
        image, place = os.path.join(folder, "image"), os.path.join(folder, "disk")
        os.chmod(folder, 0o755)
        os.mkdir(place)
        subprocess.run(["mkfs.ext4", "-q", "-m0", "-N200000", "-O^has_journal", image, "64G"], check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["mount", "-o", "loop", image, place], check=True)
        try:
            with open(os.path.join(place, "filler"), "wb") as file:
                os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(place).free - (4 << 30))
            yield place
        finally:
            crashes.search_folder(place)
            subprocess.run(["umount", "-l", place], check=True)


def push_dns(images, name):
    program = [("coredns", {"text": pathlib.Path(PROGRAMS, "coredns").read_bytes()})]
    images.push(name, "1", [registry.make_layer(program, lambda data: gzip.compress(data, 0))], Entrypoint=["/coredns"])


def start_registry(cluster):
    """With the images `pause`, `web` and `coredns`. A page of `web` tells the pod's name and its client's address."""
    images = registry.Registry(cluster.path("registry"), ip=HOME)
    cluster.others.append(images.process)
    base, path = imaged.make_base(), ["PATH=/bin"]
    images.push("pause", "1", [base], Env=path, User="65535:65535", Entrypoint=["sh", "-c", "trap exit TERM; sleep 99999 & wait"])
    pages = registry.make_layer([("www", None), ("www/cgi-bin", None), ("www/cgi-bin/who", WHO)])
    images.push("web", "1", [base, pages], Env=path, Entrypoint=["httpd", "-f", "-p", "0.0.0.0:8080", "-h", "/www"])
    push_dns(images, "coredns")
    return images


def start_agent(cluster, master, machine, images, **flags):
    prefix = [*machine.prefix, "unshare", "--mount", "sh", "-ec", PREPARE, images.address]
    return cluster.start_agent(master, ip=machine.ip, hostname=machine.ip, prefix=prefix, launcher="linux",
                               isolation="cgroups/cpu,cgroups/mem", **flags)


def find_processes(pattern, agent):
    """The agent's processes whose command line begins so; without what they have just forked."""
    processes = leftovers.read_processes()
    found = {pid for pid, command in leftovers.find_descendants(agent.pid).items() if pid in processes and re.match(pattern, command)}
    return sorted(pid for pid in found if processes[pid][0] not in found)


class Kubernetes:
    """What a user of the package does."""

    def __init__(self, cluster, master, images):
        self.cluster, self.images = cluster, images
        self.mesos = cli.Cli(cluster, master)
        self.config = cluster.path("kubeconfig")
        self.options = ["--set=binaries=" + PROGRAMS, f"--set=pause_image={images.address}/pause:1", "--set=disk=256",
                        "--set=drain_seconds=240", "--set=node_cpus=1"]
        self.released_options = list(self.options)
        self.options.append(f"--set=dns_image={images.address}/coredns:1")
        self.replicas = 0

    def package(self, *words):
        result = self.mesos.run(["package", *words], timeout=900)
        assert result.returncode == 0, result.stderr.decode()
        return result.stdout.decode()

    def log_in(self, notes):
        """By the command that `install` and `update` print."""
        command = re.search(r"\n +\(umask 077; (mesos .*) >kubeconfig\)\n", notes).group(1)
        environment = {**self.mesos.environment, "PATH": harness.BIN + ":" + os.environ["PATH"]}
        with open(self.config, "wb") as file:
            subprocess.run(["sh", "-c", command], env=environment, stdout=file, check=True)

    def run(self, *words, given=None):
        command = [PROGRAMS + "/kubectl", "--kubeconfig=" + self.config, "--cache-dir=" + self.cluster.path("cache"), *words]
        return subprocess.run(command, input=json.dumps(given) if given else "", capture_output=True, text=True,
                              env={"PATH": os.environ["PATH"]}, timeout=120 * PATIENCE, check=False)

    def ask(self, *words, given=None):
        result = self.run(*words, given=given)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def items(self, kind, *words):
        return {one["metadata"]["name"]: one for one in json.loads(self.ask("get", kind, *words, "-o", "json"))["items"]}

    def nodes(self):
        """The names of those that take pods."""
        return sorted(name for name, node in self.items("nodes").items() if is_ready(node) and not node["spec"].get("taints"))

    def start_web(self, replicas):
        """Pods that are not root, spread over the nodes, and their service."""
        self.replicas = replicas
        labels = {"app": "web"}
        pod = {"securityContext": {"runAsUser": 1000}, "terminationGracePeriodSeconds": 1,
               "containers": [{"name": "web", "image": self.images.address + "/web:1"}],
               "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule",
                                              "nodeTaintsPolicy": "Honor", "labelSelector": {"matchLabels": labels}}]}
        spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
        self.ask("create", "-f", "-", given={"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec})
        self.ask("create", "service", "nodeport", "web", "--tcp=80:8080", f"--node-port={NODE_PORT}")

    def pods(self):
        """name -> node, once all are ready."""
        items = self.items("pods")
        are_ready = len(items) == self.replicas and all(map(is_ready, items.values()))
        return {name: pod["spec"]["nodeName"] for name, pod in items.items()} if are_ready else None

    def await_pods(self):
        return wait_slowly(self.pods, 180, "the pods")

    def dns_nodes(self):
        """Where the ready replicas of CoreDNS are."""
        pods = self.items("pods", "-n=kube-system", "-l=k8s-app=kube-dns").values()
        return sorted(pod["spec"]["nodeName"] for pod in pods if is_ready(pod))

    def install_diary(self):
        """The chart, in the namespace `books`."""
        command = [PROGRAMS + "/helm", "install", "diary", CHART, "--kubeconfig=" + self.config, "--namespace=books",
                   "--create-namespace", f"--set=image={self.images.address}/web:1", "--wait", "--timeout=%ds" % (180 * PATIENCE)]
        result = subprocess.run(command, capture_output=True, text=True, env={"HOME": self.cluster.path("helm")}, check=False)
        assert result.returncode == 0, result.stderr

    def read_diary(self, client, starts):
        """The pod `client` asks the chart's service by name, until that tells of so many starts. Returns its lines."""
        def ask():
            words = ["busybox", "timeout", "10", "busybox", "wget", "-qO-", "http://diary.books.svc.cluster.local/lines"]
            lines = self.run("exec", *client.split(), "--", *words).stdout.split()
            return lines.count("start") >= starts and lines
        return wait_slowly(ask, 180, "%d starts in the diary" % starts)

    def list_pulls(self):
        """(machine, blob) for each download from the registry so far."""
        log = pathlib.Path(self.cluster.path("registry", "log")).read_text()
        return re.findall(r'^(\S+) .*"GET /v2/\S+/blobs/(\S+) HTTP', log, re.M)

    def uninstall(self):
        self.package("uninstall", "kubernetes", "--with-data", "--yes")


def is_ready(item):
    conditions = {one["type"]: one["status"] for one in item["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in item["metadata"]


def ask_web(host):
    """The pod that answers at that machine's port of the service, or None."""
    try:
        return harness.get(f"{host}:{NODE_PORT}", "/cgi-bin/who", timeout=5 * PATIENCE).text.split()[0]
    except OSError:
        return None
