# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Kubernetes where its servers' machine has no node, and where other programs change the machines' networks."""

import os
import pathlib
import signal
import subprocess

import pytest

import harness
import leftovers
import netns
from lib import kubernetes_service, kubernetes_world
from lib.kubernetes_service import wait_slowly

pytestmark = kubernetes_service.MARKS


@pytest.fixture
def world():
    with kubernetes_world.open_world() as one:
        yield one


def install_apart(world):
    """The servers are on `a`, and the nodes on two later machines. The services' range does not begin with a 0."""
    kubernetes = world.kubernetes
    kubernetes.package("install", "kubernetes", *kubernetes.options, "--set=nodes=0", "--set=service_cidr=10.96.0.128/25")
    hosts = [world.add_machine(), world.add_machine()]
    kubernetes.log_in(kubernetes.package("update", "kubernetes", "--set=nodes=2", "--set=node_hosts=" + "|".join(hosts)))
    wait_slowly(lambda: kubernetes.nodes() == hosts, 120, "both nodes")
    kubernetes.start_web(2)
    return {node: name for name, node in kubernetes.await_pods().items()}


def the_apiserver_calls_a_webhook(world):
    """The pods speak no TLS. So the apiserver's complaint about that shows that it has reached one."""
    kubernetes = world.kubernetes
    hook = {"name": "web.example.org", "admissionReviewVersions": ["v1"], "sideEffects": "None", "timeoutSeconds": 5,
            "clientConfig": {"service": {"namespace": "default", "name": "web", "port": 80}},
            "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["secrets"]}]}
    kubernetes.ask("create", "-f", "-", given={"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
                                               "metadata": {"name": "web"}, "webhooks": [hook]})
    wait_slowly(lambda: "HTTP response to HTTPS client" in kubernetes.run("create", "secret", "generic", "s", "--dry-run=server").stderr,
                60, "the webhook's answer")


def a_pod_finds_another(world, client, server):
    def ask():
        words = ["busybox", "timeout", "5", "busybox", "wget", "-qO-", "http://web.default.svc.cluster.local/cgi-bin/who"]
        return world.kubernetes.run("exec", client, "--", *words).stdout.split()[:1] == [server]

    wait_slowly(ask, 120, "an answer from the other node")


def the_chores_start_again(agent):
    """A shell ends when it cannot fork. Of the children of the node's first process, only that of the chores sleeps."""
    [unshare] = kubernetes_service.find_processes("unshare --mount --pid --fork --kill-child", agent)

    def find_chores():
        parents = {pid: one[0] for pid, one in leftovers.read_processes().items()}
        shells = [parents.get(pid) for pid, command in leftovers.find_descendants(unshare).items() if command.strip() == "sleep 1"]
        return [pid for pid in shells if parents.get(parents.get(pid)) == unshare]

    [chores] = harness.wait_for(find_chores, 60, "the chores")
    os.kill(chores, signal.SIGKILL)
    harness.wait_for(lambda: set(find_chores()) - {chores}, 30, "new chores")


def rules_and_routes_return(world, host):
    """As after a reload of the firewall, and a restart of systemd-networkd."""
    def count():
        rules, routes = world.on(host, "iptables-save"), world.on(host, "ip", "-Numeric", "route")
        return rules.count("--comment meseta-kubernetes"), routes.count("proto 99")

    assert count() == (3, 1)
    world.on(host, "sh", "-ec", "iptables-save | grep -v -e '--comment meseta-kubernetes' | iptables-restore; ip route flush proto 99")
    wait_slowly(lambda: count() == (3, 1), 60, "the rules and the route")


def an_update_stops_at_a_missing_image(world):
    """One node is left for the pods."""
    kubernetes, before = world.kubernetes, world.nodes()
    kubernetes.package("update", "kubernetes", "--no-wait", f"--set=pause_image={world.images.address}/none")
    world.await_failure("nodes", f"cannot pull {world.images.address}/none, of the option pause_image: ")
    assert len(world.nodes()) == 1 and world.nodes().keys() < before.keys()
    kubernetes.package("update", "kubernetes", "--force", f"--set=pause_image={world.images.address}/pause:1")


def the_admin_chooses_the_node_that_goes(world, host):
    def count_routes():
        return world.on(world.a, "ip", "route").count("10.244.")

    wait_slowly(lambda: count_routes() == 2, 120, "the routes to both nodes")
    answer = world.marathon.ask("DELETE", f"/v2/apps/kubernetes/nodes/tasks?host={host}&scale=true")
    assert answer.status == 200, answer.text
    wait_slowly(lambda: count_routes() == 1, 120, "the route to one node to go")
    assert host not in world.on(world.a, "ip", "route")
    wait_slowly(lambda: not world.marathon.get("/v2/deployments"), 120, "the node's task to end")


@pytest.mark.parametrize("pods, answer", [("10.244.0.0/16", "yes"), ("10.77.0.0/16", "")])
def test_an_apiserver_takes_over_no_network_of_its_machine(tmp_path, pods, answer):
    known = {"PATH": os.environ["PATH"], "MESOS_AGENT_ENDPOINT": "127.0.0.1:5051", "HOST": "one", "KEY": "k" * 32, "POD_CIDR": pods,
             "SERVICE_CIDR": "10.96.0.0/16"}
    script = '. "$0/service.sh"; for part in programs common apiserver-routes; do . "$0/kubernetes/$part.sh"; done; printf "$has_routes"'
    with netns.Network() as network:
        result = subprocess.run([*network.add().prefix, "sh", "-c", script, os.path.join(harness.ROOT, "catalogue")], cwd=tmp_path,
                                env=known, capture_output=True, text=True, check=True)
    assert result.stdout == answer and ("overlaps the network 10.77.0.2/24" in result.stderr) != bool(answer)


@pytest.mark.soak
def test_pods_are_reached(world):
    (host, client), (_, server) = sorted(install_apart(world).items())
    the_apiserver_calls_a_webhook(world)
    a_pod_finds_another(world, client, server)
    the_chores_start_again(world.agents[host])
    rules_and_routes_return(world, host)
    a_pod_finds_another(world, client, server)

    # Any user could hold up the servers' end with a file that he may lock, if they waited for that lock.
    assert not [path for path in pathlib.Path("/proc/%d/root/run/meseta-kubernetes" % world.agents[host].pid).iterdir()
                if path.stat().st_mode & 0o077]
    an_update_stops_at_a_missing_image(world)
    the_admin_chooses_the_node_that_goes(world, host)
    world.kubernetes.uninstall()
    assert [line for one in world.machines for line in world.find_leftovers(one)] == []
