# SPDX-License-Identifier: Apache-2.0
"""The nodes of the catalogue's Kubernetes: what they need of an agent, their volumes, their health, and their end."""

import contextlib
import glob
import json
import os
import pathlib
import signal
import socket
import subprocess
import time

import pytest

import cli
import harness
import netns
from lib import kubernetes_service, kubernetes_world
from lib.kubernetes_service import HOME, PROGRAMS, find_processes, wait_slowly
from marathon_service import Marathon

DRAIN_SECONDS = 30

pytestmark = kubernetes_service.MARKS


def claim_versions(kubelet, containerd):
    return (f"BINARIES=$PWD PATH=$PWD:$PATH:{PROGRAMS}; echo 'echo Kubernetes v{kubelet}' >kubelet; "
            f"echo 'echo containerd github.com/containerd/containerd v{containerd} a17ec49' >containerd; chmod +x kubelet containerd")


@pytest.mark.parametrize("setting, words", [
    ("true", ""),
    ("ip route add 10.0.0.0/8 via 10.77.0.1; ip route add 10.244.3.0/24 via 10.77.0.1 proto 99", ""),
    ("POD_CIDR=10.77.0.0/16", "The option pod_cidr (10.77.0.0/16) overlaps the network 10.77.0.2/24 on eth0 of the agent one"),
    ("SERVICE_CIDR=10.77.0.128/25", "The option service_cidr (10.77.0.128/25) overlaps the network 10.77.0.0/24 on eth0"),
    ("ip route add 10.244.8.0/24 via 10.77.0.1", "overlaps the network 10.244.8.0/24"),
    ("PLUGINS=$PWD; ln -s /usr/lib/cni/bridge .", "The agent one has no CNI plugin host-local"),
    ("BINARIES=$PWD; ln -s /bin/false kubelet; PATH=$PATH:" + PROGRAMS, "kubelet does not run on the agent one"),
    (claim_versions("1.34.3", "1.5.13"), "needs containerd 1.6 or later, and the agent one has 1.5"),
    (claim_versions("1.37.1", "1.7.24"), ""),
    (claim_versions("1.38.0", "1.7.24"), "Kubernetes 1.38 needs containerd 2.0 or later"),
    ("HOST=" + "h" * 52, ""),
    ("HOST=" + "h" * 53, "has over 52 characters"),
    ("ip route add 10.244.3.0/24 via 10.77.0.1 proto 98", ""),
    ("NODE_FOLDER=here", "The option node_folder (here) has to be an absolute path"),
])
def test_a_lack_is_named(tmp_path, setting, words):
    known = {"PATH": os.environ["PATH"], "MESOS_AGENT_ENDPOINT": "127.0.0.1:5051", "HOST": "one", "KEY": "k" * 32, "BINARIES": PROGRAMS,
             "PLUGINS": "", "POD_CIDR": "10.244.0.0/16", "SERVICE_CIDR": "10.96.0.0/16", "NODE_FOLDER": "/var/lib/meseta-kubernetes"}
    script = setting + '; . "$0/service.sh"; for part in programs common node-needs; do . "$0/kubernetes/$part.sh"; done'
    with netns.Network() as network:
        result = subprocess.run([*network.add().prefix, "sh", "-c", script, os.path.join(harness.ROOT, "catalogue")], cwd=tmp_path,
                                env=known, capture_output=True, text=True, check=False)
    assert result.returncode == (1 if words else 0) and words in result.stderr, result.stderr


@pytest.mark.parametrize("last, words", [("10.244.1.0/24", ""), ("10.244.0.0/24", "but its pods are in 10.244.1.0/24")])
def test_a_node_ends_when_its_range_changes(tmp_path, last, words):
    """As after a restore of etcd. A new node has no range at first."""
    events = f"ADDED ready=False one\nMODIFIED ready=True one 10.244.1.0/24 10.77.0.2\nADDED ready=True one {last} 10.77.0.2\n"
    script = 'NAME=one; mkdir node; . "$0/node-api.sh"; . "$0/node-watch.sh"; apply_events'
    result = subprocess.run(["sh", "-euc", script, os.path.join(harness.ROOT, "catalogue/kubernetes")], cwd=tmp_path, input=events,
                            capture_output=True, text=True, check=True)
    assert (tmp_path / "ending").exists() == bool(words) and words in result.stderr


@pytest.mark.parametrize("rounds, restarts", [
    ("90/100 105/110 95/120", ""), ("90/100 45/50 55/60", "2"), ("90/100 99/50 / 55/60 65/70", "24")])
def test_clients_start_anew_after_a_restore(tmp_path, rounds, restarts):
    """Each round has the revisions of an apiserver's cache and of etcd. In the last case, a former apiserver still serves for a moment."""
    script = """NAME=one; . "$0/node-watch.sh"; note_stale_dns() { :; }
        api() { case $1 in *resourceVersion=0*) r=${both%/*} ;; *) r=${both#*/} ;; esac; echo "{\\"resourceVersion\\":\\"$r\\"}"; }
        n=0; for both in $1; do n=$((n + 1)); notice_restore; [ ! -e moved ] || printf $n; rm -f moved; done"""
    result = subprocess.run(["sh", "-uc", script, os.path.join(harness.ROOT, "catalogue/kubernetes"), rounds], cwd=tmp_path,
                            capture_output=True, text=True, check=True)
    assert result.stdout == restarts


@pytest.mark.parametrize("given, whole", [
    ("pause", "docker.io/library/pause:latest"), ("pause:3.10", "docker.io/library/pause:3.10"), ("a/pause:3", "docker.io/a/pause:3"),
    ("docker.io/pause:3", "docker.io/library/pause:3"), ("host:5000/pause", "host:5000/pause:latest"), ("localhost/p:1", "localhost/p:1"),
    ("r.example/p@sha256:ab", "r.example/p@sha256:ab")])
def test_an_image_gets_its_whole_name(given, whole):
    script = 'eval "$(sed -n "/^complete_image()/,/^}/p" "$0/catalogue/kubernetes/inside.sh")"; complete_image "$1"'
    assert subprocess.run(["sh", "-ec", script, harness.ROOT, given], capture_output=True, text=True, check=True).stdout == whole + "\n"


@pytest.mark.parametrize("error, is_quoted", [
    ("global timeout reached: 5s", False), ("This pod has more than one PodDisruptionBudget", True)])
def test_a_drain_quotes_errors_but_not_its_own_time_limit(tmp_path, error, is_quoted):
    (tmp_path / "node").mkdir()
    (tmp_path / "node/drained").write_text(f'evicting pod a/b\nerror when evicting pods/"b" -n "a": {error}\n')
    script = 'left=9; . "$0/catalogue/kubernetes/node-drain.sh"; tell_what_holds'
    said = subprocess.run(["sh", "-uc", script, harness.ROOT], cwd=tmp_path, capture_output=True, text=True, check=True).stderr
    assert said.startswith("The node waits for a/b to end, for 9 seconds") and (error in said) == is_quoted


def test_a_dns_of_one_s_own_ends_the_warning(tmp_path):
    (tmp_path / "mesos-warning.txt").touch()
    script = """find_service_address() { echo 10.96.0.10; }; ask() { echo 10.96.0.10 mine; }; . "$0/catalogue/kubernetes/node-addons.sh"
        end_dns_warning; ls; add_dns; end_dns_warning; ls"""
    assert subprocess.check_output(["sh", "-uc", script, harness.ROOT], cwd=tmp_path) == b"mesos-warning.txt\n"


def test_only_new_options_bind_the_nodes(cluster):
    """Without them, nodes need no role, no disk and no certain port, as in the first release."""
    master = cluster.start_master()
    service = Marathon(cluster, master).start()

    def install(*options):
        return cli.Cli(cluster, master).run(["package", "install", "kubernetes", "--dry-run", "-o", "json", "--ignore-checks",
                                             "--set=disk=0", *["--set=" + one for one in options]])

    def find_app(*options, name="nodes"):
        result = install(*options)
        assert result.returncode == 0, result.stderr
        [app] = [app for app in json.loads(result.stdout)["group"]["apps"] if app["id"] == name]
        return app

    for option in "nodes=3", "placement=daemon":
        assert not {"container", "requirePorts"} & find_app(option).keys()
    assert find_app("spare_nodes=2")["requirePorts"]
    assert "sticky" in find_app("nodes=3") and "sticky" in find_app("spare_nodes=2") and "sticky" not in find_app("placement=daemon")
    for name, hosts in ("nodes", "a.*"), ("spare", "b.*"):
        assert ["hostname", "LIKE", hosts] in find_app("spare_nodes=2", "node_hosts=a.*", "spare_hosts=b.*", name=name)["constraints"]
    assert b"--mesos_role" in install("node_disk=100").stderr
    service.kill()
    service.flags["mesos_role"] = "eng"
    service.start()
    assert "sticky" not in find_app("node_disk=100")


def test_clients_follow_the_apiserver(tmp_path):
    """They keep their address, and lose their connection to the former one. Others who talk to that server keep theirs."""
    with netns.Network() as network, contextlib.ExitStack() as stack:
        machine = network.add()
        first, second = (stack.enter_context(socket.create_server((HOME, 0))) for _ in range(2))

        def call(words):
            script = '. "$0/service.sh"; . "$0/kubernetes/node-rules.sh"; POD_CIDR=10.244.0.0/16; ' + words
            return subprocess.check_output([*machine.prefix, "sh", "-euc", script, os.path.join(harness.ROOT, "catalogue")], cwd=tmp_path)

        def connect(address, server):
            with network.inside(machine):
                client = stack.enter_context(socket.create_connection(address, 30))
            server.settimeout(30)
            return client, stack.enter_context(server.accept()[0])

        call("open_network kept; lead_to %s %s:%d" % (machine.ip, *first.getsockname()))
        led, _ = connect((machine.ip, 1), first)
        other, its_server = connect(first.getsockname(), first)
        call("lead_to %s %s:%d" % (machine.ip, *second.getsockname()))
        with pytest.raises(ConnectionResetError):
            led.sendall(b"a")
            led.recv(1)
        other.sendall(b"b")
        assert its_server.recv(1) == b"b"
        connect((machine.ip, 1), second)
        assert b"-A" not in call("close_network kept; iptables-save")


def find_claims(world):
    return sorted(glob.glob(world.disk + "/agent-*/volumes/roles/*/*/claims/*"))


def find_holds(world):
    return set(world.kubernetes.items("events", "--field-selector=reason=DrainHeld"))


def replace_node(world, host):
    [task] = [task for task, where in world.nodes().items() if where == host]
    answer = world.marathon.ask("DELETE", "/v2/apps/kubernetes/nodes/tasks/" + task)
    assert answer.status == 200, answer.text
    return task


def await_new_node(world, host, old):
    wait_slowly(lambda: [task for task, where in world.nodes().items() if where == host and task != old], 240, "a new node")


def the_only_node_restarts(world):
    """The budget of DNS does not hold it. Its volume has the claim and the images, and a folder that Kubernetes does not know."""
    kubernetes = world.kubernetes
    assert kubernetes_service.is_ready(kubernetes.items("nodes")[world.a])
    kubernetes.install_diary()
    kubernetes.read_diary("-n=books diary-0", 1)
    wait_slowly(lambda: kubernetes.dns_nodes() == [world.a] * 2, 120, "DNS")
    [claim] = find_claims(world)
    pathlib.Path(claim).with_name("pvc-unknown").mkdir()
    pulls = kubernetes.list_pulls()
    await_new_node(world, world.a, replace_node(world, world.a))
    assert kubernetes.read_diary("-n=books diary-0", 2) == ["start", "end", "start"]
    assert pulls and kubernetes.list_pulls() == pulls
    assert not find_holds(world)


def dns_spreads_to_a_new_node(world):
    world.b = world.add_machine()
    wait_slowly(lambda: len(world.kubernetes.dns_nodes()) == 2, 120, "DNS")
    world.kubernetes.package("scale", "kubernetes", "2")
    wait_slowly(lambda: world.kubernetes.dns_nodes() == [world.a, world.b], 120, "DNS on both nodes")


def a_claim_is_refused(world):
    """A copy of another claim would be empty."""
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Mi"}},
            "dataSource": {"kind": "PersistentVolumeClaim", "name": "data-diary-0"}}
    world.kubernetes.ask("create", "-n=books", "-f", "-", given={
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": spec,
        "metadata": {"name": "copy", "annotations": {"volume.kubernetes.io/selected-node": world.a}}})
    wait_slowly(lambda: "cannot serve the dataSource" in world.kubernetes.ask("describe", "-n=books", "pvc/copy"), 60, "the refusal")
    world.kubernetes.ask("delete", "-n=books", "pvc/copy")


def a_budget_holds_all_the_time(world):
    kubernetes = world.kubernetes
    kubernetes.ask("create", "pdb", "-n=books", "all", "--selector=app=diary", "--min-available=1")
    wait_slowly(lambda: kubernetes.items("pdb", "-n=books")["all"]["status"].get("observedGeneration"), 60, "the budget to count")
    lines, began = pathlib.Path(find_claims(world)[0], "lines"), time.time()
    task = replace_node(world, world.a)
    wait_slowly(lambda: "budget holds books/diary-0" in kubernetes.ask("describe", "node", world.a), 60, "the node to say what holds it")
    [words] = pathlib.Path(world.disk).glob(f"agent-0/slaves/*/frameworks/*/executors/{task}/runs/latest/mesos-ending.txt")
    harness.wait_for_text(str(words), "budget holds books/diary-0", 10)
    harness.wait_for(lambda: lines.read_text().count("end") == 2, 120, "the pod to end")
    held = time.time() - began
    print("The budget held for %.1f s of %d" % (held, DRAIN_SECONDS))
    assert held >= DRAIN_SECONDS  # a busy machine only makes it longer
    await_new_node(world, world.a, task)
    kubernetes.read_diary("-n=books diary-0", 3)


def health_is_what_kubernetes_says(world):
    """A kubelet hangs, and later the apiserver. Neither costs a task."""
    before = world.nodes()
    [kubelet] = find_processes(r"\S+/kubelet ", world.agents[world.b])
    os.kill(kubelet, signal.SIGSTOP)
    wait_slowly(lambda: list(world.nodes().values()) == [world.a], 120, "the node to be unhealthy")
    os.kill(kubelet, signal.SIGCONT)
    wait_slowly(lambda: world.nodes() == before, 120, "the node to be healthy")
    [apiserver] = find_processes(r"\S+/kube-apiserver ", world.agents[world.a])
    os.kill(apiserver, signal.SIGSTOP)
    try:
        for _ in range(25):
            assert world.nodes() == before
            time.sleep(1)
    finally:
        os.kill(apiserver, signal.SIGCONT)
    wait_slowly(lambda: world.nodes() == before and world.kubernetes.nodes() == [world.a, world.b], 120, "both nodes")


def uninstalling_waits_for_no_budget(world):
    """Without --with-data, so the next installation has the claim. The pod gets its SIGTERM."""
    kubernetes, holds, began = world.kubernetes, find_holds(world), time.time()
    kubernetes.package("uninstall", "kubernetes", "--yes")
    print("Uninstalling took %.0f s" % (time.time() - began))
    assert world.find_leftovers(world.a) == world.find_leftovers(world.b) == []
    assert pathlib.Path(find_claims(world)[0], "lines").read_text().split() == ["start", "end"] * 3
    kubernetes.log_in(kubernetes.package("install", "kubernetes"))
    kubernetes.read_diary("-n=books diary-0", 4)
    assert holds and find_holds(world) == holds


def a_folder_goes_with_its_claim(world):
    world.kubernetes.ask("delete", "-n=books", "statefulset/diary", "pvc/data-diary-0")
    wait_slowly(lambda: not world.kubernetes.items("pv"), 120, "the volume to go")
    assert [os.path.basename(path) for path in find_claims(world)] == ["pvc-unknown"]


@pytest.mark.soak
def test_nodes_with_volumes():
    with kubernetes_world.open_world() as world:
        kubernetes = world.kubernetes
        options = [*kubernetes.options, "--set=node_disk=512", "--set=drain_seconds=%d" % DRAIN_SECONDS]
        kubernetes.log_in(kubernetes.package("install", "kubernetes", *options))
        for step in (the_only_node_restarts, dns_spreads_to_a_new_node, a_claim_is_refused, a_budget_holds_all_the_time,
                     health_is_what_kubernetes_says, uninstalling_waits_for_no_budget, a_folder_goes_with_its_claim):
            began = time.time()
            step(world)
            print("%s: %.0f s" % (step.__name__, time.time() - began), flush=True)
        kubernetes.uninstall()
        assert world.find_leftovers(world.a) == world.find_leftovers(world.b) == [] and not world.find_folder(world.a).exists()
