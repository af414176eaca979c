# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Kubernetes with its real programs. One story on two machines, since each start of it is costly."""

import glob
import json
import os
import pathlib
import signal
import subprocess

import pytest

import harness
import leftovers
import netns
import released
from harness import wait_for
from lib import kubernetes_service
from lib import kubernetes_world
from lib.kubernetes_service import HOME, ask_web, find_processes, wait_slowly

RELEASE = "a35fbe7d"  # its package does not start
CONTAINERD, KUBELET, NODE, POD = r"containerd --config", r"\S+/kubelet ", r"unshare --mount --pid", r"httpd "
SETTINGS = ("vm/overcommit_memory", "kernel/panic", "kernel/panic_on_oops", "net/netfilter/nf_conntrack_max")

pytestmark = kubernetes_service.MARKS


@pytest.fixture
def world():
    with kubernetes_world.open_world() as one:
        yield one


def read_settings():
    return [path.read_text() for path in (pathlib.Path("/proc/sys", name) for name in SETTINGS) if path.exists()]


def ask_etcd(world, *words):
    """As the newest apiserver would. Its task may still be making its keys."""
    def ask():
        [task] = world.marathon.tasks("kubernetes/etcd")
        keys = max(glob.glob(world.disk + "/agent-0/slaves/*/frameworks/*/executors/kubernetes_apiserver.*/runs/latest/keys"), key=os.path.getmtime)
        command = [kubernetes_service.PROGRAMS + "/etcdctl", "--endpoints=https://%s:%d" % (task["host"], task["ports"][0]), "--dial-timeout=20s",
                   "--command-timeout=20s", "--cacert=store.crt", "--cert=store-client.crt", "--key=store-client.key", "-w=json", *words]
        return subprocess.run(command, cwd=keys, env={}, stdout=subprocess.PIPE, check=False).stdout

    return json.loads(wait_slowly(ask, 120, "etcd to answer"))


def update_from_the_release(world):
    """Its installation hangs. An update with a wrong flag hangs too, and says why. The next one runs, on the same data."""
    kubernetes, folder = world.kubernetes, world.cluster.path("released")
    archive = released.git("archive", "--format=tar", RELEASE, "catalogue")
    assert archive.returncode == 0, archive.stderr
    os.mkdir(folder)
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
    kubernetes.package("install", "kubernetes", "--catalogue=%s/catalogue" % folder, "--no-wait", "--set=nodes=2", *kubernetes.released_options)
    world.await_failure("apiserver", "status 1")
    written = ask_etcd(world, "put", "/of-the-release", "kept")["header"]["revision"]

    with open(world.cluster.path("update"), "wb") as said:
        words = kubernetes.mesos.command("package update kubernetes --force --set=apiserver_flags=--colour=red")
        world.cluster.popen(words, env=kubernetes.mesos.environment, stdout=said, stderr=said)
    line = "kube-apiserver on %s ended with status 1. Its last line: Error: unknown flag: --colour" % world.a
    harness.wait_for_text(said.name, line, 120)

    kubernetes.package("update", "kubernetes", "--force", "--no-wait", "--set=apiserver_flags=", *kubernetes.options)
    wait_slowly(lambda: world.marathon.tasks("kubernetes/nodes"), 300, "the first node")
    world.b = world.add_machine()
    kubernetes.log_in(kubernetes.package("update", "kubernetes"))
    assert [one["mod_revision"] for one in ask_etcd(world, "get", "/of-the-release").get("kvs", [])] == [written]
    as_released = kubernetes.mesos.run(["task", "files", "kubernetes_apiserver", "kubeconfig", "--get"])
    assert as_released.stdout == pathlib.Path(kubernetes.config).read_bytes()
    wait_slowly(lambda: kubernetes.nodes() == [world.a, world.b], 120, "two nodes")


def start_nodes_that_fail(world):
    """Copies of the nodes' app: one beside a node, and one on a third machine with an address that is not its own."""
    app = world.marathon.get("/v2/apps/kubernetes/nodes")["app"]
    third = world.add_machine()
    for name, host, bind in (("beside", world.b, ""), ("astray", third, netns.SUBNET + "200")):
        copy = {key: app[key] for key in ("cmd", "user", "cpus", "mem", "labels", "taskKillGracePeriodSeconds")}
        copy.update(id="/kubernetes/" + name, env={**app["env"], "BIND": bind}, constraints=[["hostname", "IS", host]], backoffSeconds=300,
                    portDefinitions=[{"port": 0, "name": port["name"]} for port in app["portDefinitions"]])
        answer = world.marathon.ask("POST", "/v2/apps", copy)
        assert answer.status == 201, answer.text
    return third


def they_say_why(world, third):
    world.await_failure("beside", "Another node of Kubernetes runs on the machine of the agent " + world.b)
    world.await_failure("astray", "kubelet on %s ended with status 1. Its last line: " % third)
    for name in ("beside", "astray"):
        world.marathon.change("DELETE", "/v2/apps/kubernetes/%s?force=true" % name)


def a_pod_answers_another(world):
    """Through a service, from the other node, past a firewall. Neither pod is root, and the client keeps its address."""
    kubernetes = world.kubernetes
    kubernetes.start_web(2)
    pods = {node: name for name, node in kubernetes.await_pods().items()}
    server, client = pods[world.a], pods[world.b]
    service = kubernetes.items("services")["web"]["spec"]["clusterIP"]

    def ask():
        answer = kubernetes.run("exec", client, "--", "busybox", "timeout", "10", "busybox", "wget", "-qO-", service + "/cgi-bin/who")
        return answer.stdout.split()[:1] == [server] and answer.stdout.split()

    assert wait_slowly(ask, 90, "an answer from the other node") == [server, kubernetes.items("pods")[client]["status"]["podIP"]]
    wait_for(lambda: ask_web(world.b) == server, 60, "an answer to a client outside")
    for agent in world.agents[world.a], world.agents[world.b]:
        groups = [line for pid in find_processes(POD, agent) for line in leftovers.read_proc(pid, "cgroup").decode().splitlines()]
        groups = [line for line in groups if "/kubepods/" in line]
        assert groups and all("/%s/" % agent.flags["cgroups_root"] in line for line in groups)  # they count as the task's


def a_chart_runs(world):
    """Its claim gets a volume, another pod finds its service by name, and its data outlive its pod."""
    kubernetes = world.kubernetes
    kubernetes.install_diary()
    assert kubernetes.read_diary("deployment/web", 1) == ["start"]
    kubernetes.ask("delete", "pod", "--namespace=books", "diary-0")
    assert kubernetes.read_diary("deployment/web", 2) == ["start", "end", "start"]
    wait_slowly(lambda: kubernetes.dns_nodes() == [world.a, world.b], 120, "DNS on both nodes")


def data_and_images_have_stayed(world, third):
    """The node that failed on the third machine had pulled its pause image by then."""
    world.kubernetes.read_diary("deployment/web", 3)
    pulls = [(host, blob) for host, blob in world.kubernetes.list_pulls() if host != third]
    assert {host for host, _ in pulls} == {world.a, world.b} and len(pulls) == len(set(pulls))


def only_one_server_leads(world):
    leases = world.kubernetes.items("leases", "--namespace=kube-system")
    assert leases["kube-controller-manager"]["spec"]["holderIdentity"] and leases["kube-scheduler"]["spec"]["holderIdentity"]


def routes_follow_the_nodes(world):
    """Only the watch can tell in time: a node lists the others every ten minutes."""
    def count_routes():
        return sum("10.244.200.0/24 via " + HOME in world.on(host, "ip", "route") for host in (world.a, world.b))

    world.kubernetes.ask("create", "-f", "-", given={
        "apiVersion": "v1", "kind": "Node", "metadata": {"name": "new"}, "spec": {"podCIDR": "10.244.200.0/24"},
        "status": {"addresses": [{"type": "InternalIP", "address": HOME}]}})
    wait_slowly(lambda: count_routes() == 2, 90, "the routes to a new node")
    world.kubernetes.ask("delete", "node", "new")
    wait_slowly(lambda: count_routes() == 0, 90, "the routes to go")


def pods_outlive_the_programs(world):
    agent = world.agents[world.b]

    def find_programs():
        return {*find_processes(CONTAINERD, agent), *find_processes(KUBELET, agent)}

    pods, killed = find_processes(POD, agent), find_programs()
    assert len(pods) == 1 and len(killed) == 2
    leftovers.kill_all(killed)
    wait_slowly(lambda: len(find_programs() - killed) == 2, 60, "both to be back")
    name = next(name for name, node in world.kubernetes.await_pods().items() if node == world.b)
    wait_slowly(lambda: world.kubernetes.run("exec", name, "--", "true").returncode == 0, 90, "the kubelet to serve")
    assert find_processes(POD, agent) == pods


def lost_nodes_are_replaced(world):
    """One task dies without a word while its node is closed, as in a power cut during a drain. The other's node is deleted.
    Both come back on their machines, although a third one is free."""
    kubernetes, before = world.kubernetes, world.nodes()
    kubernetes.ask("cordon", world.a)
    [node] = find_processes(NODE, world.agents[world.a])
    os.kill(leftovers.read_processes()[node][0], signal.SIGKILL)
    world.await_failure("nodes", "Killed")
    kubernetes.ask("delete", "node", world.b)
    world.await_failure("nodes", "The node %s was deleted in Kubernetes" % world.b)
    wait_slowly(lambda: len(world.nodes().keys() - before.keys()) == 2, 180, "two new tasks")
    wait_slowly(lambda: kubernetes.nodes() == [world.a, world.b], 120, "both nodes to take pods")
    wait_slowly(lambda: sum(len(find_processes(POD, agent)) for agent in world.agents.values()) == 2, 180, "as many pods as before")


def an_update_starts_no_node_beside_another(world):
    """It gives the nodes volumes. The claim from before still works."""
    kubernetes, before, failure = world.kubernetes, world.nodes(), world.failure("nodes")
    kubernetes.package("update", "kubernetes", "--set=node_mem=2000", "--set=node_disk=512")
    assert world.failure("nodes") == failure
    assert sorted(world.nodes().values()) == [world.a, world.b] and not world.nodes().keys() & before.keys()
    wait_slowly(lambda: kubernetes.nodes() == [world.a, world.b], 120, "both nodes to take pods")
    pods = kubernetes.await_pods()
    assert kubernetes.read_diary("deployment/web", 4)[-2:] == ["end", "start"]
    if len(set(pods.values())) == 1:
        kubernetes.ask("delete", "pod", min(pods))


def no_pod_was_evicted(world):
    """A kubelet first looks at its disk after ten seconds. The steps so far may all have been quicker."""
    events = world.kubernetes.items("events").values()
    assert [one["message"] for one in events if one["reason"] in ("NodeHasDiskPressure", "Evicted")] == []


def open_a_host_port(world):
    """Nobody will ask this pod to end, so its rules are the node's to remove."""
    container = {"name": "a", "image": world.images.address + "/pause:1", "ports": [{"containerPort": 80, "hostPort": 8081}]}
    world.kubernetes.ask("create", "--namespace=kube-system", "-f", "-", given={
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "port"}, "spec": {"nodeName": world.b, "containers": [container]}})
    wait_slowly(lambda: "--dport 8081" in world.on(world.b, "iptables-save"), 60, "the pod's port")


def the_servers_outlast_their_node(world):
    """Their agent is drained. Its pod moves, and the service has both pods, though no apiserver is left."""
    kubernetes, agent = world.kubernetes, world.agents[world.a]
    pods = {node: name for name, node in kubernetes.await_pods().items()}
    address = kubernetes.items("pods")[pods[world.a]]["status"]["podIP"]
    wait_slowly(lambda: address + ":8080" in world.on(world.b, "iptables-save"), 60, "the pod to be in its service")
    kubernetes.mesos(["agent", "drain", "--now", agent.state()["id"]])
    wait_slowly(lambda: not find_processes(r"\S+/(etcd|kube\S+) ", agent), 240, "the agent to be drained")
    wait_slowly(lambda: address + ":8080" not in world.on(world.b, "iptables-save"), 90, "the pod to leave its service")
    answers = set()
    wait_for(lambda: answers.add(ask_web(world.b)) or len(answers) > 1, 60, "two pods to answer")
    assert pods[world.b] in answers and None not in answers and pods[world.a] not in answers  # the one that was there has stayed


def nothing_is_left(world):
    """The last node ends although its apiserver has gone."""
    world.kubernetes.uninstall()
    assert world.marathon.get("/v2/apps")["apps"] == []
    for host, agent in world.agents.items():
        assert not find_processes(r"containerd|\S+/(containerd|kube|etcd)|httpd|/coredns", agent)
        assert world.find_leftovers(host) == []
    wait_slowly(lambda: not [one for path in world.find_cgroups() for one in glob.glob(path + "/*/")], 60, "the control groups to go")


def test_a_cluster_from_its_start_to_its_end(world):
    settings = read_settings()
    update_from_the_release(world)
    a_pod_answers_another(world)
    third = start_nodes_that_fail(world)
    a_chart_runs(world)
    only_one_server_leads(world)
    routes_follow_the_nodes(world)
    pods_outlive_the_programs(world)
    they_say_why(world, third)
    lost_nodes_are_replaced(world)
    data_and_images_have_stayed(world, third)
    world.kubernetes.mesos(["agent", "deactivate", world.agents[third].state()["id"]])
    an_update_starts_no_node_beside_another(world)
    no_pod_was_evicted(world)
    open_a_host_port(world)
    the_servers_outlast_their_node(world)
    nothing_is_left(world)
    assert read_settings() == settings
