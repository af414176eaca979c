# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Kubernetes from the Debian packages, under systemd. m1 has the master, the servers and a node; m2 has a node."""

import os
import pathlib
import re
import time

import pytest

from lib import kubernetes_service
from lib.kubernetes_service import PROGRAMS, ask_web, wait_slowly

pytestmark = [pytest.mark.soak, *kubernetes_service.MARKS]

BINARIES = "/opt/kubernetes"
OF_NODES = ["kubelet", "kube-proxy", "kubectl"]
OF_SERVERS = ["etcd", "etcdctl", "kube-apiserver", "kube-controller-manager", "kube-scheduler"]
# A kubelet would set these, and they are this host's.
HOST_SETTINGS = "vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes"
# The processes of pods and of Kubernetes, each with its cgroups and limits.
LIST_PROCESSES = r"""for pid in $(pgrep -f '^(busybox )?httpd |^/coredns|^%s/(etcd|kubelet|kube-\S+) '); do
        echo $pid $(cat /proc/$pid/comm /proc/$pid/cgroup) $(for limit in cpu/cpu.cfs_quota_us memory/memory.limit_in_bytes; do
            cat /sys/fs/cgroup/${limit%%/*}$(grep :${limit%%/*}: /proc/$pid/cgroup | cut -d: -f3)/${limit#*/}; done)
    done""" % BINARIES
# The agent's probe keeps its chain and its address on mesos-bridge.
LIST_LEFTOVERS = r"""probe=$(iptables-save | sed -n 's/.*id: ..probe-.* -j CNI-/CNI-/p')
    { iptables-save; ip6tables-save; ip route; ip address; } | grep -E 'KUBE|CNI|kube|10\.244\.' | grep -vF "${probe:-no probe}" || true
    grep -H 1 /proc/sys/net/ipv4/conf/all/route_localnet || true
    grep -E 'kubelet|kubernetes|/run/containerd' /proc/1/mounts || true
    pgrep -af '^\S*(/kube|/etcd|/coredns|containerd-shim|mesos-executor)|^(busybox )?httpd ' || true
    find /sys/fs/cgroup -mindepth 3 -type d -path '/sys/fs/cgroup/*/mesos/*' -prune -print -o -name 'kube*' -prune -print
    find /var/lib/mesos/volumes /var/lib/{meseta-kubernetes,kubelet,cni} /var/log/{pods,containers} ! -type d 2>/dev/null |
        grep -v /networks/mesos-bridge/ || true"""
STIR_CONTROLLERS = "systemd-run -q --wait -p CPUQuota=50% true; systemctl daemon-reload; systemctl daemon-reexec"


class Kubernetes(kubernetes_service.Kubernetes):
    """Its admin types `mesos` on m1. kubectl, helm and the registry run on the lab's bridge."""

    def __init__(self, lab, folder, names=("m1", "m2")):
        self.cluster, self.folder, self.others = self, folder, []
        lab.stack.callback(self.end_others)
        self.machines = [lab.boot(name, cgroups=1, for_kubelet=True) for name in names]
        self.m1, self.m2 = self.machines[:2]
        self.images = kubernetes_service.start_registry(self)
        self.config, self.replicas = self.path("kubeconfig"), 0
        self.diaries = {self.m2: "diary-0", self.m1: "diary-1"}

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def end_others(self):
        for process in self.others:
            process.kill()
            process.wait()

    def package(self, *words):
        return self.m1.check("mesos package " + " ".join(words))

    def read_lines(self, machine):
        """What the pod with a claim has written on that machine's disk."""
        return machine.check("cat /var/lib/mesos/volumes/roles/*/*/claims/*/lines").split()

    def await_all(self):
        """Both nodes take pods, and all pods answer."""
        wait_slowly(lambda: self.nodes() == [self.m1.address, self.m2.address], 240, "both nodes")
        self.ask("wait", "-n=books", "--for=jsonpath={.status.readyReplicas}=2", "statefulset/diary", "--timeout=110s")
        pods = self.await_pods()
        wait_slowly(lambda: len(self.dns_nodes()) == 2, 120, "DNS")
        for machine in self.machines:
            wait_slowly(lambda machine=machine: ask_web(machine.address) in pods, 60, "an answer at " + machine.name)
        self.read_diary(min(pods), 1)

    def list_processes(self):
        return {machine.name: machine.wait(LIST_PROCESSES).splitlines() for machine in self.machines}


def prepare(machine, programs, registry):
    machine.install("containerd", "runc", "containernetworking-plugins", "iptables")
    machine.check("mkdir " + BINARIES)
    for name in programs:
        machine.put(os.path.realpath(os.path.join(PROGRAMS, name)), f"{BINARIES}/{name}")
    machine.write(f"/etc/containerd/certs.d/{registry}/hosts.toml", f'[host."http://{registry}"]\n')


def install_package(kubernetes, *options):
    registry = kubernetes.images.address
    offline = ["binaries=" + BINARIES, f"pause_image={registry}/pause:1", f"dns_image={registry}/coredns:1"]
    notes = kubernetes.package("install", "kubernetes", *["--set=" + option for option in (*offline, *options)])
    command = re.search(r"\(umask 077; mesos .* >kubeconfig\)", notes).group()
    pathlib.Path(kubernetes.config).write_text(kubernetes.m1.check(command + "; cat kubeconfig"))


def install(kubernetes):
    """m2 joins late, so that all servers are on m1. For that, the machines claim more CPUs than the host may have."""
    m1, m2, registry = *kubernetes.machines, kubernetes.images.address
    prepare(m1, OF_NODES + OF_SERVERS, registry)
    prepare(m2, OF_NODES, registry)
    for machine in m1, m2:
        machine.write("/etc/mesos-slave/resources", "cpus:6;mem:10000\n")
    m1.check("mesos cluster init")
    install_package(kubernetes, "disk=256", "node_disk=500", "server_cpus=1")
    m2.check("mesos cluster join " + m1.check("mesos cluster token agent -q"))
    kubernetes.package("scale", "kubernetes", "2")


def start_pods(kubernetes):
    """Each node gets a pod with a claim, and one with limits."""
    m1, m2 = kubernetes.machines
    wait_slowly(lambda: len(kubernetes.nodes()) == 2, 240, "both nodes")
    kubernetes.ask("create", "-f", "-", given={"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "small"}, "spec": {
        "limits": [{"type": "Container", "default": {"cpu": "300m", "memory": "64Mi"}}]}})
    kubernetes.start_web(2)
    assert sorted(kubernetes.await_pods().values()) == [m1.address, m2.address]
    kubernetes.ask("cordon", m1.address)
    kubernetes.install_diary()
    kubernetes.ask("uncordon", m1.address)
    kubernetes.ask("cordon", m2.address)
    kubernetes.ask("scale", "-n=books", "statefulset/diary", "--replicas=2")
    m1.wait("grep start /var/lib/mesos/volumes/roles/*/*/claims/*/lines")
    kubernetes.ask("uncordon", m2.address)
    wait_slowly(lambda: kubernetes.dns_nodes() == [m1.address, m2.address], 180, "DNS on both nodes")
    kubernetes.await_all()


def nothing_ends_a_pod(kubernetes):
    """Nor does a pod lose its cgroups or its limits."""
    before = kubernetes.list_processes()
    for lines in before.values():
        assert [line for line in lines if re.search(r" httpd .*/mesos/\S+/kubepods/.* 30000 67108864$", line)], lines
    for machine in kubernetes.machines:  # pods cannot take all processes of their node
        pods, task = map(int, machine.check("cat /sys/fs/cgroup/pids/mesos/*/kubepods/{,../}pids.max").split())
        assert abs(pods - task * 3 / 4) < 2
    for script in ("systemctl restart mesos-slave", STIR_CONTROLLERS, "systemctl restart containerd",
                   "apt-get -q install -y --reinstall /srv/meseta/meseta_*.deb; systemctl try-restart mesos-{door,master,slave,marathon}"):
        for machine in kubernetes.machines:
            machine.check(script)
        kubernetes.m1.wait("test $(mesos agent list | grep -cw active) = 2")
        kubernetes.await_all()
        assert kubernetes.list_processes() == before, script
    assert [kubernetes.read_lines(machine) for machine in kubernetes.machines] == [["start"]] * 2


def reboot(kubernetes, machine):
    """Its pod with a claim hears SIGTERM once, and finds its data again. The other machine's goes on."""
    expected = {each: kubernetes.read_lines(each) for each in kubernetes.machines}
    expected[machine] += ["end", "start"]
    began = time.monotonic()
    machine.reboot()
    stopped = time.monotonic()
    wait_slowly(lambda: kubernetes.read_lines(machine).count("start") == expected[machine].count("start"), 400, "the pod with the claim")
    kubernetes.await_all()
    print("%s shut down in %.0f s. All was back %.0f s later." % (machine.name, stopped - began, time.monotonic() - stopped))
    assert {each: kubernetes.read_lines(each) for each in kubernetes.machines} == expected
    assert kubernetes.ask("exec", "-n=books", kubernetes.diaries[machine], "--", "cat", "/data/lines").split() == expected[machine]
    assert machine.run("journalctl --boot=-1 | grep -E 'mesos-.*(timed out|SIGKILL)'") == (1, "")


def reboot_against_a_budget(kubernetes, machine):
    """The budget could hold for drain_seconds, which is longer than systemd waits. The shorter limit here only saves time."""
    machine.write("/etc/systemd/system/mesos-slave.service.d/short.conf", "[Service]\nTimeoutStopSec=140\n")
    machine.check("systemctl daemon-reload")
    kubernetes.ask("create", "pdb", "-n=books", "all", "--selector=app=diary", "--min-available=2")
    kubernetes.ask("wait", "-n=books", "--for=jsonpath={.status.currentHealthy}=2", "pdb/all", "--timeout=60s")
    reboot(kubernetes, machine)
    machine.check("grep -r --include=stderr 'A disruption budget holds books/diary' /var/lib/mesos/slaves")


def uninstall(kubernetes):
    kubernetes.uninstall()
    for machine in kubernetes.machines:
        machine.wait('left=$(%s); echo "$left"; test -z "$left"' % LIST_LEFTOVERS, timeout=60)


def read_host_settings():
    return [pathlib.Path("/proc/sys", name).read_text() for name in HOST_SETTINGS.split()]


def test_nodes_under_systemd(lab, tmp_path):
    settings = read_host_settings()
    kubernetes = Kubernetes(lab, tmp_path)
    install(kubernetes)
    start_pods(kubernetes)
    nothing_ends_a_pod(kubernetes)
    reboot(kubernetes, kubernetes.m2)
    reboot(kubernetes, kubernetes.m1)
    reboot_against_a_budget(kubernetes, kubernetes.m2)
    uninstall(kubernetes)
    assert read_host_settings() == settings


def test_the_readmes_cluster_needs_no_setting(lab, tmp_path):
    """The options only fit the package to machines that are small, and offline."""
    kubernetes = Kubernetes(lab, tmp_path, names=("m1", "m2", "m3"))
    m1, *others = kubernetes.machines
    for machine in kubernetes.machines:
        prepare(machine, OF_NODES + OF_SERVERS, kubernetes.images.address)
    token = re.search(r"meseta1-\S+", m1.check("mesos cluster init")).group()
    for machine in others:
        machine.check("mesos cluster join " + token)
    install_package(kubernetes, "nodes=1", "node_cpus=1", "disk=256")
    wait_slowly(kubernetes.nodes, 240, "the node")
    kubernetes.start_web(1)
    [(pod, address)] = kubernetes.await_pods().items()
    wait_slowly(lambda: ask_web(address) == pod, 60, "the pod's answer")
    wait_slowly(kubernetes.dns_nodes, 120, "DNS")
    uninstall(kubernetes)
