# SPDX-License-Identifier: Apache-2.0
"""A cluster for the stories of the catalogue's Kubernetes: a master, the service, a registry, and machines with agents."""

import contextlib
import glob
import os
import pathlib
import re
import subprocess

import harness
import leftovers
import netns
from lib import kubernetes_service
from lib.kubernetes_service import HOME, wait_slowly
from marathon_service import Marathon


class World:
    """It starts with the machine `a`. Each machine has room for two nodes, on a disk that is mostly taken."""

    def __init__(self, network, cluster, disk):
        self.network, self.cluster, self.disk = network, cluster, disk
        self.master = cluster.start_master(ip=HOME, hostname=HOME)
        self.marathon = Marathon(cluster, self.master, mesos_role="eng", mesos_authentication_principal="marathon", http_address="0.0.0.0",
                                 hostname=HOME).start()
        self.images = kubernetes_service.start_registry(cluster)
        self.kubernetes = kubernetes_service.Kubernetes(cluster, self.master, self.images)
        self.machines, self.agents = {}, {}
        self.a, self.b = self.add_machine(), None

    def add_machine(self):
        machine = self.network.add()
        self.machines[machine.ip] = machine
        self.agents[machine.ip] = kubernetes_service.start_agent(
            self.cluster, self.master, machine, self.images, cgroups_root="%s-%d" % (self.cluster.cgroups_root, len(self.agents)),
            work_dir=os.path.join(self.disk, "agent-%d" % len(self.agents)), resources="cpus:6;mem:10000;disk:4096;ports:[31000-32000]",
            **harness.NEWEST_PYTHON)
        return machine.ip

    def on(self, host, *words):
        return subprocess.run([*self.machines[host].prefix, *words], capture_output=True, text=True, check=True).stdout

    def find_folder(self, host):
        """The option node_folder, as that agent sees it."""
        return pathlib.Path("/proc/%d/root/var/lib/meseta-kubernetes/kubernetes" % self.agents[host].pid)

    def find_leftovers(self, host):
        """What is left of Kubernetes in the network of that machine."""
        script = "iptables-save; ip6tables-save; ip route; ip address; grep -H 1 /proc/sys/net/ipv4/conf/all/route_localnet || true"
        text = self.on(host, "sh", "-c", script)
        return [line for line in text.splitlines() if re.search(r"KUBE|CNI|kube|10\.244\.|route_localnet", line)]

    def failure(self, app):
        return self.marathon.get("/v2/apps/kubernetes/" + app)["app"].get("lastTaskFailure", {}).get("message", "")

    def await_failure(self, app, words):
        wait_slowly(lambda: words in self.failure(app), 120, "%s to fail with %r" % (app, words))

    def nodes(self):
        """The tasks that are healthy: id -> host."""
        return {task["id"]: task["host"] for task in self.marathon.tasks("kubernetes/nodes")
                if task["state"] == "TASK_RUNNING" and any(one["alive"] for one in task.get("healthCheckResults", []))}

    def find_cgroups(self):
        return [path for agent in self.agents.values() for path in leftovers.find_cgroups(agent.flags["cgroups_root"])]

    def print_logs(self):
        with contextlib.suppress(OSError, subprocess.SubprocessError):
            print(self.kubernetes.run("get", "nodes,pods,pvc,pv,events", "-A", "-o", "wide", "--request-timeout=5s").stdout)
        for path in sorted(glob.glob(self.disk + "/agent-*/slaves/*/frameworks/*/executors/*/runs/latest/stderr")):
            print("==", path, *pathlib.Path(path).read_text(errors="replace").splitlines()[-25:], sep="\n")
        print(self.marathon.read_log())


@contextlib.contextmanager
def open_world(kind=World, disk=kubernetes_service.crowded_disk):
    with netns.Network() as network, disk() as folder:
        cluster, one = harness.Cluster(), None
        try:
            one = kind(network, cluster, folder)
            yield one
        finally:
            if one is not None and one.marathon.get("/v2/apps")["apps"]:  # after a failure
                one.print_logs()
                for agent in one.agents.values():
                    agent.kill_machine()
            complaints = cluster.close()
            for path in one.find_cgroups() if one is not None else []:
                leftovers.remove_cgroup(path)
    assert not complaints, "\n".join(complaints)
