# SPDX-License-Identifier: Apache-2.0
"""Spare nodes of the catalogue's Kubernetes, with its real programs: they come for pods, and leave their machines to others."""

import contextlib
import http.client
import json
import os
import signal
import time

import pytest

import harness
import secure
from lib import kubernetes_service, kubernetes_world
from lib.kubernetes_service import HOME, find_processes, is_ready, wait_slowly
from lib.quotas import config, update_quota

IDLE_S, DRAIN_S = 5, 30

pytestmark = kubernetes_service.MARKS


class World(kubernetes_world.World):
    """The servers and one steady node are on the machine `a`. Each node has one cpu."""

    def install(self):
        notes = self.kubernetes.package("install", "kubernetes", *self.kubernetes.options, "--set=spare_nodes=3",
                                        f"--set=idle_seconds={IDLE_S}", f"--set=drain_seconds={DRAIN_S}")
        self.kubernetes.log_in(notes)

    def insist(self, *words, given=None):
        """kubectl, until it works. On a busy machine a request may fail, even one that had its effect."""
        def has_worked():
            results.append(self.kubernetes.run(*words, given=given))
            return results[-1].returncode == 0 or "AlreadyExists" in results[-1].stderr
        results = []
        wait_slowly(has_worked, 120, lambda: "kubectl: " + results[-1].stderr)
        return results[-1].stdout

    def deploy(self, name, cpu, **spec):
        labels = {"app": name}
        container = {"name": "a", "image": self.images.address + "/pause:1", "resources": {"requests": {"cpu": cpu}}}
        template = {"metadata": {"labels": labels}, "spec": {"terminationGracePeriodSeconds": 1, "containers": [container], **spec}}
        self.insist("create", "-f", "-", given={"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
                                                "spec": {"selector": {"matchLabels": labels}, "template": template}})

    def find_pod(self, name):
        """(its name, its node) if it runs."""
        pods = json.loads(self.insist("get", "pods", "--selector=app=" + name, "-o", "json"))["items"]
        return next(((pod["metadata"]["name"], pod["spec"]["nodeName"]) for pod in pods if is_ready(pod)), None)

    def await_pod(self, name):
        return wait_slowly(lambda: self.find_pod(name), 240, "the pod " + name)

    def spare(self):
        return self.marathon.get("/v2/apps/kubernetes/spare")["app"]

    def spare_hosts(self):
        return sorted(task["host"] for task in self.marathon.tasks("kubernetes/spare"))

    def ask_gauge(self):
        """(status, figures). A busy machine may keep the gauge from answering."""
        for task in self.marathon.tasks("kubernetes/gauge"):
            with contextlib.suppress(OSError, http.client.HTTPException):
                answer = secure.exchange(http.client.HTTPConnection(task["host"], task["ports"][0], timeout=60), "GET", "/")
                return answer.status, answer.json() if answer.status == 200 else {}
        return None, {}

    def await_figures(self, needed, hosts):
        def are_there():
            return self.ask_gauge() == (200, {"needed": needed, "waiting": 0, "hosts": hosts}) and self.spare()["instances"] == needed
        wait_slowly(are_there, 240, lambda: f"{needed} spare nodes, but the gauge says {self.ask_gauge()}")


class SecureWorld(World):
    """The same in a cluster of `mesos cluster init` and `join`. Its user is root on the master's machine."""

    def __init__(self, network, cluster, disk):
        self.network, self.cluster, self.disk = network, cluster, disk
        self.images = kubernetes_service.start_registry(cluster)
        self.secure = secure.Secure(cluster)
        first = self.secure.init(address=HOME)
        self.master = first.start_master(ip=HOME, election_timeout=secure.CALM)
        self.secure.masters.wait_leader()
        first.start_door()
        self.marathon = first.launch_service(mesos_role="eng", http_address="0.0.0.0", hostname=HOME)
        harness.wait_for(self.marathon.serves, 60, self.marathon.read_log)
        self.kubernetes = kubernetes_service.Kubernetes(cluster, None, self.images)
        self.kubernetes.mesos.environment["MESOS_MEMBERSHIP"] = first.folder
        self.machines, self.agents = {}, {}
        self.a = self.add_machine()

    def add_machine(self):
        machine, number = self.network.add(), len(self.agents)
        member = secure.Machine(self.secure, "a%d" % number, machine.ip)
        self.secure.mesos("admin", "cluster", "join", self.secure.token("agent"), *member.flags(is_master=False))
        masters, self.cluster.masters = self.cluster.masters, []  # so that it gets no --master
        try:
            self.machines[machine.ip], self.agents[machine.ip] = machine, kubernetes_service.start_agent(
                self.cluster, None, machine, self.images, wait=False, membership=member.folder,
                cgroups_root="%s-%d" % (self.cluster.cgroups_root, number), work_dir=os.path.join(self.disk, "agent-%d" % number),
                resources="cpus:6;mem:10000;disk:4096;ports:[31000-32000]")
        finally:
            self.cluster.masters = masters
        self.secure.wait_registered(self.agents[machine.ip])
        return machine.ip


@pytest.fixture
def world(request):
    try:
        with kubernetes_world.open_world(getattr(request, "param", World)) as one:
            one.install()
            yield one
    finally:
        harness.tls_context = None
        harness.plain_addresses.clear()


@pytest.mark.parametrize("world", [pytest.param(World, id="open"), pytest.param(SecureWorld, id="secure", marks=pytest.mark.soak)],
                         indirect=True)
def test_a_node_comes_for_a_pod_and_leaves_its_machine_to_a_job(world):
    """The second machine comes late. So a pod cannot land there just because the steady node was slow."""
    world.deploy("first", "600m")
    world.deploy("too-large", "1100m")
    world.deploy("choosy", "600m", nodeSelector={"disk": "gold"})
    assert world.await_pod("first")[1] == world.a
    world.await_figures(0, {})

    spare = world.add_machine()
    began = time.monotonic()
    world.deploy("second", "600m")
    assert world.await_pod("second")[1] == spare
    print("A pod without room ran on a new node after %.0f s" % (time.monotonic() - began))
    world.await_figures(1, {spare: 1})

    # The job does not fit beside a node. It does fit beside a server that has failed and started again on that machine.
    done = world.cluster.path("done")
    answer = world.marathon.ask("POST", "/v1/runs", {"run": {"cpus": 5.1, "mem": 32, "cmd": f"echo $MESOS_AGENT_ENDPOINT >{done}"}})
    assert answer.status == 201, answer.text
    began = time.monotonic()
    world.insist("delete", "deployment", "second", "--ignore-not-found")
    harness.wait_for_text(done, spare + ":", 240)
    print("A job had the machine %.0f s after the load, with idle_seconds=%d" % (time.monotonic() - began, IDLE_S))
    world.await_figures(0, {})
    assert world.insist("get", "nodes", "-o", "name").split() == ["node/" + world.a]
    world.kubernetes.uninstall()


def the_gauge_only_reads(world):
    rights = world.kubernetes.ask("auth", "can-i", "--list", "--no-headers", "--as=meseta:gauge").splitlines()
    assert {line.split()[-1] for line in rights if not line.startswith(("selfsubject", " "))} == {"[list]"}
    assert not any(line.startswith("secrets") for line in rights)
    [pid] = find_processes(r"\S*python3 -B gauge.py", world.agents[world.a])
    assert os.path.samefile(f"/proc/{pid}/exe", harness.BOTH_PYTHONS[0 if isinstance(world, SecureWorld) else 1])
    assert [name for name in os.listdir(f"/proc/{pid}/cwd/keys") if name.endswith(".key")] == ["gauge.key"]


def the_emptiest_node_goes(world):
    """It is the older one, which the service would keep by itself. The steady node gets room for either pod."""
    world.deploy("filler", "700m")
    assert world.await_pod("filler")[1] == world.a
    world.deploy("small", "400m")
    small = world.await_pod("small")
    world.deploy("large", "650m")
    large = world.await_pod("large")
    assert world.spare_hosts() == sorted([small[1], large[1]])
    world.kubernetes.ask("delete", "deployment", "filler")
    wait_slowly(lambda: len(world.spare_hosts()) == 1, 180, "a node to go")
    assert world.spare_hosts() == [large[1]] and world.find_pod("large") == large and world.await_pod("small")[1] == world.a


def a_guarantee_comes_first(world):
    """Another role is guaranteed more than is free. The node comes back when that role has gone."""
    metrics = harness.get(world.master.address, "/metrics/snapshot").json()
    cpus = int(metrics["master/cpus_total"] - metrics["master/cpus_used"]) + 1
    assert update_quota(world.master, config("other", {"cpus": cpus}))[0] == 200
    began = time.monotonic()
    other = world.cluster.scheduler(world.master, roles=["other"], capabilities=[{"type": "MULTI_ROLE"}])

    def count_offered():
        other.pump()
        offers = [offer for event in other.events if event["type"] == "OFFERS" for offer in event["offers"]["offers"]]
        return sum(one["scalar"]["value"] for offer in offers for one in offer["resources"] if one["name"] == "cpus")

    wait_slowly(lambda: count_offered() >= cpus, 180, "room for the guarantee")
    print("The other role had its guarantee after %.0f s" % (time.monotonic() - began))
    wait_slowly(lambda: world.spare()["autoscaleState"] == {"wantedInstances": 1, "yieldsTo": "other"}, 60, "the node to wait")
    assert world.spare_hosts() == [] and world.find_pod("large") is None
    other.teardown()
    assert update_quota(world.master, config("other"))[0] == 200
    assert world.await_pod("large")[1] != world.a


def no_figures_without_an_apiserver(world):
    [pid] = find_processes(r"\S+/kube-apiserver ", world.agents[world.a])
    os.kill(pid, signal.SIGSTOP)
    try:
        wait_slowly(lambda: world.ask_gauge()[0] == 503, 60, "the gauge to have no figures")
    finally:
        os.kill(pid, signal.SIGCONT)
    wait_slowly(lambda: world.ask_gauge()[1].get("needed") == 1, 120, "figures again")
    assert world.spare()["instances"] == 1


def a_budget_holds(world):
    """The pod would fit on the steady node. Its own node stays, and when a person ends that, the pod has all of drain_seconds."""
    kubernetes, large = world.kubernetes, world.await_pod("large")

    def it_stays_until(end):
        while (pod := world.find_pod("large")) == large and time.monotonic() < end:
            time.sleep(1)
        assert pod == large or time.monotonic() >= end

    kubernetes.ask("create", "poddisruptionbudget", "large", "--selector=app=large", "--min-available=1")
    kubernetes.ask("delete", "deployment", "small", "--cascade=foreground")
    it_stays_until(time.monotonic() + 3 * IDLE_S)
    assert world.spare()["instances"] == 1
    began = time.monotonic()
    world.marathon.ask("PUT", "/v2/apps/kubernetes/spare", {"instances": 0})
    it_stays_until(began + DRAIN_S)
    wait_slowly(lambda: not world.spare_hosts(), 240, "the node to end")
    print("A node with a budget ended after %.0f s, with drain_seconds=%d" % (time.monotonic() - began, DRAIN_S))
    assert world.await_pod("large")[1] == world.a


@pytest.mark.soak
def test_which_nodes_go_and_when(world):
    world.add_machine()
    world.add_machine()
    the_gauge_only_reads(world)
    the_emptiest_node_goes(world)
    a_guarantee_comes_first(world)
    no_figures_without_an_apiserver(world)
    a_budget_holds(world)
    world.kubernetes.uninstall()


@pytest.mark.soak
def test_updates_leave_the_steady_node_on_its_machine(world):
    """First another machine is free. Then a spare node has it. At last a further one waits for a machine."""
    kubernetes = world.kubernetes

    def update(node_mem, starts):
        before, began = world.nodes(), time.monotonic()
        kubernetes.package("update", "kubernetes", f"--set=node_mem={node_mem}")
        print("The update took %.0f s" % (time.monotonic() - began))
        assert list(world.nodes().values()) == [world.a] and world.nodes() != before
        kubernetes.read_diary("-n=books diary-0", starts)

    kubernetes.install_diary()
    kubernetes.read_diary("-n=books diary-0", 1)
    other = world.add_machine()
    update(2400, 2)

    for name in "first", "second":
        world.deploy(name, "600m")
    wait_slowly(lambda: kubernetes.nodes() == [world.a, other], 240, "a spare node")
    [old] = world.marathon.tasks("kubernetes/spare")
    update(2300, 3)
    [new] = world.marathon.tasks("kubernetes/spare")
    assert new["id"] != old["id"]

    world.deploy("third", "600m")
    wait_slowly(lambda: world.spare()["instances"] == 2, 240, "a spare node to wait")
    kubernetes.package("update", "kubernetes", "--no-wait", "--set=node_mem=2200")
    kubernetes.package("update", "kubernetes", "--force", "--set=spare_nodes=1")  # the manual's way out
    assert [task["id"] != new["id"] for task in world.marathon.tasks("kubernetes/spare")] == [True]
    pulls = [blob for host, blob in kubernetes.list_pulls() if host == world.a]
    assert pulls and len(pulls) == len(set(pulls))
    kubernetes.uninstall()


@pytest.mark.soak
def test_the_commands_name_the_way_out(world):
    """Of a spare node in a steady one's way, of a DNS without its image, and of claims that a new installation would miss."""
    kubernetes, before = world.kubernetes, world.nodes()

    def tell(*words):
        result = kubernetes.mesos.run(["package", *words], timeout=900)
        assert result.returncode == 0, result.stderr.decode()
        return result.stderr.decode()

    assert "Warning" not in tell("update", "kubernetes", "--set=yield_seconds=20") and world.nodes() == before
    other = world.add_machine()
    for name in "first", "second":
        world.deploy(name, "600m")
    wait_slowly(lambda: kubernetes.nodes() == [world.a, other], 240, "a spare node")
    assert "/kubernetes/spare holds it on " + other in tell("scale", "kubernetes", "2", "--no-wait")
    kubernetes.mesos(["app", "scale", "kubernetes/spare", "0"])
    wait_slowly(lambda: sorted(world.nodes().values()) == [world.a, other], 240, "a second steady node")

    kubernetes.ask("delete", "deployment", "first", "second")
    tell("scale", "kubernetes", "1")
    said = tell("update", "kubernetes", f"--set=dns_image={world.images.address}/late:1")
    assert f"could not pull {world.images.address}/late:1" in said and "has no such image" in said
    kubernetes_service.push_dns(world.images, "late")
    kubernetes.ask("delete", "pods", "-n=kube-system", "--all", "--wait=false")  # they would wait out their back-off
    wait_slowly(lambda: "could not pull" not in tell("update", "kubernetes"), 240, "the warning to go")
    [host] = world.nodes().values()
    assert "install with --set node_hosts=" + host in tell("uninstall", "kubernetes", "--yes").replace("'", "")
    kubernetes.uninstall()
