# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Kubernetes with three servers: it outlives each machine. And with one or three, it returns to a backup."""

import concurrent.futures
import contextlib
import datetime
import http.client
import itertools
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request

import pytest

import harness
from lib import kubernetes_service, kubernetes_world
from lib.kubernetes_service import HOME, NODE_PORT, PROGRAMS, find_processes, wait_slowly

pytestmark = [*kubernetes_service.MARKS, pytest.mark.soak]
API_PORT = 31043
ELECTION_LOSSES = 5  # so many changes may fail while etcd elects a leader, and the client finds another apiserver
UNLUCKY_ROW = 25  # every other request goes to a dead pod, by chance: so many in a row happen once in 200,000 runs
SERVERS = ("etcd", "apiserver", "controller-manager", "scheduler")


class World(kubernetes_world.World):
    def install(self, servers, nodes, *options):
        while len(self.machines) < servers:
            self.add_machine()
        self.kubernetes.package("install", "kubernetes", *self.kubernetes.options, f"--set=servers={servers}", f"--set=nodes={nodes}",
                                f"--set=api_port={API_PORT}", *options)
        self.log_in()

    def log_in(self):
        pathlib.Path(self.kubernetes.config).write_text(self.kubernetes.package("get", "kubernetes", "apiserver", "kubeconfig"), "ascii")

    def execute(self, app, *words):
        result = self.kubernetes.mesos.run(["app", "exec", "kubernetes/" + app, *words], timeout=60)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def healthy(self, app):
        return {task["id"]: task["host"] for task in self.marathon.tasks("kubernetes/" + app)
                if task["state"] == "TASK_RUNNING" and {one["alive"] for one in task.get("healthCheckResults", [])} == {True}}

    def await_servers(self):
        wait_slowly(lambda: all(len(set(self.healthy(app).values())) == 3 for app in SERVERS), 300, "three of each server")

    def use(self, host):
        """kubectl goes to the apiserver there."""
        path = pathlib.Path(self.kubernetes.config)
        path.write_text(re.sub(r"server: .*", f"server: https://{host}:{API_PORT}", path.read_text(encoding="ascii")), encoding="ascii")


@pytest.fixture
def world():
    with kubernetes_world.open_world(World) as one:
        yield one


class Steady:
    """Calls `ask` five times a second, with up to `most` calls under way. A result is (began, ended, is_good)."""

    def __init__(self, name, ask, most):
        self.name, self.ask, self.most, self.results = name, ask, most, []
        self.ends = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def call(self):
        began = time.monotonic()
        try:
            is_good = self.ask()
        except (OSError, http.client.HTTPException):
            is_good = False
        return began, time.monotonic(), is_good

    def run(self):
        calls = []
        with concurrent.futures.ThreadPoolExecutor(self.most) as pool:
            while not self.ends.wait(0.2):
                while calls and calls[0].done():  # in their order, so that a late failure is not overlooked
                    self.results.append(calls.pop(0).result())
                if len(calls) < self.most:
                    calls.append(pool.submit(self.call))

    def await_a_row(self, count):
        begin = len(self.results)
        harness.wait_for(lambda: len(self.results) >= begin + count and all(good for _, _, good in self.results[-count:]), 240, self.name)

    def report(self, since):
        """Returns how many failed, and how many of them in a row."""
        results = [(began - since, ended - since, good) for began, ended, good in self.results if ended >= since]
        answers = sorted([0, *(ended for _, ended, good in results if good)])
        failed = [began for began, _, good in results if not good]
        row = max((len(list(same)) for good, same in itertools.groupby(good for _, _, good in results) if not good), default=0)
        print("  %s: %d of %d failed, at most %d in a row, the last sent after %.0f s; the longest time without one that succeeded: %.1f s"
              % (self.name, len(failed), len(results), row, max(failed, default=0), max(b - a for a, b in itertools.pairwise(answers))))
        return len(failed), row


def make_writer(world):
    """As a client with a name for all apiservers: it takes the next address when one does not accept."""
    pem = world.cluster.path("admin.pem")
    pathlib.Path(pem).write_bytes(world.execute("apiserver", "cat", "keys/admin.crt", "keys/admin.key"))
    context = ssl.create_default_context(cadata=world.execute("apiserver", "cat", "keys/cluster.crt").decode())
    context.load_cert_chain(pem)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    hosts, numbers = sorted(world.machines), itertools.count()
    world.kubernetes.ask("create", "configmap", "count")

    def write():
        for _ in range(len(hosts)):
            request = urllib.request.Request(f"https://{hosts[0]}:{API_PORT}/api/v1/namespaces/default/configmaps/count", method="PATCH",
                                             data=json.dumps({"data": {"n": str(next(numbers))}}).encode(),
                                             headers={"Content-Type": "application/merge-patch+json"})
            try:
                with opener.open(request, timeout=3):
                    return True
            except urllib.error.HTTPError:
                return False
            except urllib.error.URLError:
                hosts.append(hosts.pop(0))
        return False

    return write


@contextlib.contextmanager
def steady_requests(world):
    """Pages are asked of the node at `world.door`, as by a balancer that knows which machine is out of service.
    They do not wait for one another. A change waits for the one before."""
    def read():
        with opener.open(f"http://{world.door}:{NODE_PORT}/cgi-bin/who", timeout=3):
            return True

    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    both = Steady("changes", make_writer(world), 1), Steady("pages", read, 100)
    for one in both:
        one.thread.start()
    try:
        yield both
    finally:
        for one in both:
            one.ends.set()
            one.thread.join()


def start_web(world):
    """As any deployment that must not fail a request: a pod is ready when it answers, and still answers when it is told to end."""
    kubernetes = world.kubernetes
    kubernetes.start_web(2)
    container = {"name": "web", "readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1, "timeoutSeconds": 5},
                 "lifecycle": {"preStop": {"sleep": {"seconds": 5}}}}
    kubernetes.ask("patch", "deployment", "web", "-p",
                   json.dumps({"spec": {"template": {"spec": {"terminationGracePeriodSeconds": 6, "containers": [container]}}}}))
    kubernetes.ask("create", "poddisruptionbudget", "web", "--selector=app=web", "--min-available=1")
    kubernetes.ask("rollout", "status", "deployment/web")
    kubernetes.await_pods()


def keep_off(world, host):
    world.door = max(set(world.machines) - {host})
    world.use(world.door)


def drain(world, host, changes, pages):
    kubernetes, agent = world.kubernetes, world.agents[host].state()["id"]
    keep_off(world, host)
    pages.await_a_row(5)
    since = time.monotonic()
    result = kubernetes.mesos.run(["agent", "drain", agent], timeout=400)
    assert result.returncode == 0, result.stderr
    wait_slowly(lambda: not find_processes(r"\S+/(etcd|kube\S+) ", world.agents[host]), 300, "the agent to be drained")
    assert host not in kubernetes.await_pods().values()
    changes.await_a_row(10)
    print("%s is drained after %.0f s" % (host, time.monotonic() - since))
    wait_slowly(lambda: kubernetes.mesos.run(["agent", "reactivate", agent]).returncode == 0, 60, "the agent to return")
    world.await_servers()
    wait_slowly(lambda: kubernetes.nodes() == sorted(world.machines), 180, "all nodes")
    assert changes.report(since)[0] <= ELECTION_LOSSES
    assert pages.report(since)[0] == 0


def kubectl_passes_a_dead_machine(world, host):
    """With the kubeconfig as it came, and three lines in /etc/hosts."""
    hosts = pathlib.Path(world.cluster.path("hosts"))
    hosts.write_text("".join(one + " api.example\n" for one in (host, *set(world.machines) - {host})), encoding="ascii")
    since = time.monotonic()
    subprocess.run(["unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"', hosts, PROGRAMS + "/kubectl",
                    "--kubeconfig=" + world.cluster.path("by-name"), "--cache-dir=" + world.cluster.path("cache"), "get", "--raw=/api"],
                   env={"PATH": os.environ["PATH"]}, stdout=subprocess.DEVNULL, check=True)
    print("  kubectl, with the dead address first: %.1f s" % (time.monotonic() - since))


def print_steps(kubernetes, host, cut):
    """Where the time goes, by the stamps of Kubernetes."""
    lease = kubernetes.items("leases", "--namespace=kube-system")["kube-controller-manager"]["spec"]
    events = kubernetes.items("events", f"--field-selector=reason=RegisteredNode,involvedObject.name={host}").values()
    [ready] = [one for one in kubernetes.items("nodes")[host]["status"]["conditions"] if one["type"] == "Ready"]
    stamps = lease["acquireTime"], max(one["lastTimestamp"] for one in events), ready["lastTransitionTime"]
    print("  another controller-manager leads after %.0f s, watches the nodes after %.0f s, and gives that one up after %.0f s"
          % tuple(datetime.datetime.fromisoformat(stamp).timestamp() - cut for stamp in stamps))


def power_off(world, changes, pages):
    """The worst machine: it has a pod, and the controller-manager that leads. The master and the service are down too."""
    kubernetes = world.kubernetes
    holder = kubernetes.items("leases", "--namespace=kube-system")["kube-controller-manager"]["spec"]["holderIdentity"]
    logs = {host: pathlib.Path(world.agents[host].flags["work_dir"]).glob(f"slaves/*/frameworks/*/executors/{task}/runs/latest/stderr")
            for task, host in world.healthy("controller-manager").items()}
    led = re.compile(r"^I(.{20}).*uccessfully acquired lease", re.M)
    host = max(logs, key=lambda one: led.findall(next(logs[one]).read_text(errors="replace"))[-1:])
    keep_off(world, host)
    while list(kubernetes.await_pods().values()).count(host) != 1:
        others = sorted(set(world.machines) - {host})
        pods = kubernetes.await_pods()
        if host not in pods.values():
            kubernetes.ask("cordon", *others)
        kubernetes.ask("delete", "pod", min(pods))
        kubernetes.await_pods()
        kubernetes.ask("uncordon", *others)
    pages.await_a_row(10)
    world.marathon.kill()
    world.master.kill()
    since, cut = time.monotonic(), time.time()
    world.network.split([world.machines[host]])
    world.agents[host].kill_machine()

    def count_endpoints():
        result = kubernetes.run("get", "endpointslices", "--selector=kubernetes.io/service-name=web", "--request-timeout=5s", "-o", "json")
        return result.returncode == 0 and sum(one["conditions"]["ready"] for one in json.loads(result.stdout)["items"][0]["endpoints"])

    try:
        wait_slowly(lambda: count_endpoints() == 1, 240, "the dead pod to leave its service")
        print("%s is off: its pod has left the service after %.0f s" % (host, time.monotonic() - since))
        pages.await_a_row(30)
        changes.await_a_row(30)
        print_steps(kubernetes, host, cut)
        (lost, _), (_, row) = changes.report(since), pages.report(since)
        assert lost <= ELECTION_LOSSES, "Kubernetes takes changes throughout, apart from an election"
        assert row < UNLUCKY_ROW, "a deployment with two replicas keeps answering"
        kubectl_passes_a_dead_machine(world, host)
        assert kubernetes.items("leases", "--namespace=kube-system")["kube-controller-manager"]["spec"]["holderIdentity"] != holder
        kubernetes.replicas = 3
        kubernetes.ask("scale", "deployment", "web", "--replicas=3")
        wait_slowly(lambda: count_endpoints() == 2, 180, "a new pod")
    finally:
        world.master.restart()
        world.marathon.start()
    return host


def a_fourth_agent_takes_what_can_move(world):
    keep_off(world, world.a)
    fourth = world.add_machine()
    result = world.kubernetes.mesos.run(["agent", "drain", world.agents[world.a].state()["id"]], timeout=400)
    assert result.returncode == 0, result.stderr
    wait_slowly(lambda: not find_processes(r"\S+/(etcd|kube\S+) ", world.agents[world.a]), 300, "the agent to be drained")
    # A server starts there only when the former one has ended.
    wait_slowly(lambda: [fourth in world.healthy(app).values() for app in SERVERS] == [False, False, True, True], 120,
                "the servers without data, and no others, on the fourth agent")
    world.kubernetes.await_pods()


def test_it_outlives_each_machine(world):
    kubernetes = world.kubernetes
    world.install(3, 3, "--set=api_name=api.example")
    shutil.copy(kubernetes.config, world.cluster.path("by-name"))
    keep_off(world, world.a)
    start_web(world)
    assert "30000-30999" in kubernetes.run("create", "service", "nodeport", "high", "--tcp=80", "--node-port=31005").stderr
    with steady_requests(world) as (changes, pages):
        for host in sorted(world.machines):
            drain(world, host, changes, pages)
        off = power_off(world, changes, pages)
    world.network.heal()
    world.agents[off].start().wait_serving()
    world.await_servers()
    wait_slowly(lambda: kubernetes.nodes() == sorted(world.machines), 180, "all nodes")
    a_fourth_agent_takes_what_can_move(world)
    kubernetes.ask("delete", "poddisruptionbudget", "web")
    kubernetes.uninstall()


@pytest.mark.parametrize("servers", [1, 3])
def test_it_returns_to_a_backup(world, servers):
    """The later changes put the clients far ahead of the backup. The update also gives the apiservers a name."""
    kubernetes, backup = world.kubernetes, pathlib.Path(world.cluster.path("etcd.db"))
    world.install(servers, 1)
    assert ("leads to one of the apiservers only" in pathlib.Path(kubernetes.config).read_text(encoding="ascii")) == (servers == 3)
    kubernetes.start_web(1)
    kubernetes.await_pods()
    kubernetes.ask("create", "configmap", "before")
    backup.write_bytes(world.execute("etcd", "sh", "backup"))
    kubernetes.ask("delete", "configmap", "before")
    later = [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"after-{number}"}} for number in range(300)]
    kubernetes.ask("create", "-f", "-", given={"apiVersion": "v1", "kind": "List", "items": later})
    kubernetes.replicas = 2
    kubernetes.ask("scale", "deployment", "web", "--replicas=2")
    kubernetes.await_pods()

    name, options = "api.example", ["--set=api_name=api.example:6443"]
    if servers == 3:
        name, options = "apiserver.kubernetes.marathon.mesos", []
        world.marathon.kill()
        world.marathon.flags.update(dns_port=53, dns_address=HOME)
        world.marathon.start()
    since = time.monotonic()
    kubernetes.package("update", "kubernetes", f"--set=restore={backup}", *options)
    print("%d restored after %.0f s" % (servers, time.monotonic() - since))
    world.log_in()
    port = world.marathon.tasks("kubernetes/apiserver")[0]["ports"][0]
    assert f"server: https://{name}:{6443 if options else port}\n" in pathlib.Path(kubernetes.config).read_text(encoding="ascii")
    for host in world.healthy("apiserver").values():
        kubernetes.ask("config", "set-cluster", "kubernetes", f"--server=https://{host}:{port}", "--tls-server-name=" + name)
        assert sorted(kubernetes.items("configmaps")) == ["before", "kube-root-ca.crt"]
    kubernetes.replicas = 1
    kubernetes.await_pods()
    kubernetes.replicas = 3
    kubernetes.ask("scale", "deployment", "web", "--replicas=3")
    kubernetes.await_pods()
    print("New pods run after %.0f s" % (time.monotonic() - since))
    wait_slowly(lambda: sum(len(find_processes("httpd ", agent)) for agent in world.agents.values()) == 3, 60, "no other pods to run")
    kubernetes.uninstall()
