# SPDX-License-Identifier: Apache-2.0
"""What the gauge of the catalogue's Kubernetes works out from nodes and pods. test_catalogue_kubernetes_spare.py runs it for real."""

import importlib
import os

import pytest

import harness

HOSTNAME, REQUIRED = "kubernetes.io/hostname", "requiredDuringSchedulingIgnoredDuringExecution"
APART = {"podAntiAffinity": {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": "web"}}}]}}
TOGETHER = {"podAffinity": APART["podAntiAffinity"]}
SPREAD = [{"topologyKey": HOSTNAME, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app": "web"}}}]
STEADY = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "meseta/steady", "operator": "Exists"}]}]}
SPENT = {"metadata": {"namespace": "default"}, "spec": {"selector": {"matchLabels": {"app": "web"}}}, "status": {"disruptionsAllowed": 0}}


def node(name, cpu="1", ready="True", **spec):
    labels = {HOSTNAME: name, "meseta/steady" if name == "steady" else "meseta/spare": "true"}
    return {"metadata": {"name": name, "uid": name, "labels": labels}, "spec": spec,
            "status": {"allocatable": {"cpu": cpu, "memory": "1Gi", "pods": "110"}, "conditions": [{"type": "Ready", "status": ready}]}}


def container(**requests):
    return {"resources": {"requests": requests}}


def pod(on=None, cpu="600m", app="web", kind="ReplicaSet", about=None, **spec):
    owners = [{"controller": True, "kind": kind, "uid": app}] if kind else []
    return {"metadata": {"name": app, "namespace": "default", "labels": {"app": app}, "ownerReferences": owners, **(about or {})},
            "spec": {"containers": [container(cpu=cpu)], **({"nodeName": on} if on else {}), **spec},
            "status": {"conditions": [] if on else [{"type": "PodScheduled", "reason": "Unschedulable"}]}}


def claim(name):
    return [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]


@pytest.fixture
def plan(monkeypatch):
    """plan(nodes, pods) returns (needed, waiting, the spare nodes in the order in which they go). The node `steady` is always there."""
    monkeypatch.syspath_prepend(os.path.join(harness.ROOT, "catalogue/kubernetes"))
    monkeypatch.setattr("sys.dont_write_bytecode", True)
    gauge = importlib.import_module("gauge")
    planner = gauge.Planner({"meseta/spare": "true"}, gauge.read_amounts({"cpu": "1", "memory": "1Gi", "pods": "110"}), 5)
    specs = {"bound-local": {"volumeName": "local"}, "bound-shared": {"volumeName": "shared"},
             **{"new-" + name: {"storageClassName": name} for name in ("local", "shared", "zoned")}}
    classes = {"local": {"provisioner": "meseta/local"}, "shared": {},
               "zoned": {"allowedTopologies": [{"matchLabelExpressions": [{"key": "zone", "values": ["1"]}]}]}}
    claims = gauge.Claims([{"metadata": {"namespace": "default", "name": name}, "spec": spec} for name, spec in specs.items()],
                          [{"metadata": {"name": "local"}, "spec": {"nodeAffinity": {"required": STEADY}}},
                           {"metadata": {"name": "shared"}, "spec": {}}],
                          [{"metadata": {"name": name}, "provisioner": "nfs", "volumeBindingMode": "WaitForFirstConsumer", **more}
                           for name, more in classes.items()])

    def run(nodes, items, budgets=(), now=0):
        pods = [gauge.Pod({**one, "metadata": {"uid": str(index), **one["metadata"]}}, claims.find_places)
                for index, one in enumerate(items)]
        figures = planner.plan([node("steady"), *nodes], pods, list(budgets), now)
        assert 0 not in figures.hosts.values()  # the load of other apps' instances
        run.unneeded = sorted(name for name, number in figures.hosts.items() if number < 0)
        return figures.needed, figures.waiting, sorted(figures.hosts, key=figures.hosts.get)
    return run


FULL = pod("steady", "1", app="filler")


@pytest.mark.parametrize("pods, needed, waiting", [
    ([pod()], 1, 1),
    ([pod(cpu="400m"), pod(cpu="400m"), pod(), pod(), pod()], 3, 5),
    ([pod()] * 9, 5, 9),
    ([pod(cpu="1001m")], 0, 0),
    ([pod(containers=[container(cpu="1m", memory="1073741824")])], 1, 1),
    ([pod(containers=[container(cpu="1m", memory="11e8")])], 0, 0),
    ([pod(containers=[container(**{"example.com/gpu": "1"})])], 0, 0),
    ([pod(initContainers=[container(cpu="1")])], 1, 1),
    ([pod(initContainers=[{**container(cpu="500m"), "restartPolicy": "Always"}])], 0, 0),
    ([pod(), pod("steady", "500m", app="logs", kind="DaemonSet")], 0, 0),
    ([pod(kind="DaemonSet")], 0, 0),
    ([pod(nodeSelector={"disk": "gold"})], 0, 0),
    ([pod(nodeSelector={"meseta/spare": "true"})], 1, 1),
    ([pod(affinity={"nodeAffinity": {REQUIRED: STEADY}})], 0, 0),
    ([pod(cpu="1m", affinity=APART)] * 3, 3, 3),
    ([pod(app="cache", affinity=TOGETHER), pod("steady", "0")], 0, 0),
    ([pod(containers=[{**container(cpu="1m"), "ports": [{"hostPort": 80, "protocol": "TCP"}]}])] * 2, 2, 2),
    *(([pod(volumes=claim(name))], 1, 1) for name in ("bound-shared", "new-shared")),
    *(([pod(volumes=claim(name))], 0, 0) for name in ("bound-local", "new-local", "new-zoned", "missing")),
])
def test_which_pods_bring_nodes(plan, pods, needed, waiting):
    assert plan([], [FULL, *pods]) == (needed, waiting, [])


@pytest.mark.parametrize("pods, needed", [
    ([pod("a")], 0),
    ([pod("a"), FULL], 1),
    ([pod("a", kind="DaemonSet"), pod("a", "1m", about={"deletionTimestamp": "now"}), FULL], 0),
    ([pod("a", kind=None)], 1),
    ([pod("a", about={"annotations": {"cluster-autoscaler.kubernetes.io/safe-to-evict": "false"}})], 1),
    ([pod("a", nodeSelector={"meseta/spare": "true"})], 1),
    ([pod("a", "1m"), pod("steady", "1m", app="other", affinity=APART)], 1),
    ([pod("a", "1m", topologySpreadConstraints=SPREAD), pod("steady", "1m")], 0),
    ([pod("a", "1m", topologySpreadConstraints=[{**SPREAD[0], "minDomains": 2}]), pod("steady", "1m")], 1),
])
def test_which_pods_keep_a_node(plan, pods, needed):
    assert plan([node("a")], pods) == (needed, 0, ["a"])


def test_the_emptiest_goes_that_can(plan):
    nodes, pods = [node("a"), node("b"), node("c")], [pod("a", "700m"), pod("b", "600m"), pod("c", "500m", app="db", kind=None)]
    assert plan(nodes, pods) == (2, 0, ["b", "c", "a"])  # the room on the steady node counts once
    assert plan.unneeded == ["b"]
    assert plan(nodes, pods, [SPENT]) == (3, 0, ["c", "b", "a"])
    assert plan.unneeded == []


def test_a_node_that_drains_brings_no_other(plan):
    assert plan([node("a", unschedulable=True)], [pod("a")], [SPENT]) == (0, 0, ["a"])
    assert plan([node("a", unschedulable=True)], [pod(), FULL]) == (1, 1, ["a"])


def test_a_node_that_starts_counts_for_a_while(plan):
    starting = node("a", ready="False", taints=[{"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}])
    assert plan([starting], [pod(), FULL]) == (1, 0, ["a"])
    assert plan([starting], [pod(), FULL], now=200) == (2, 1, ["a"])  # the new node comes on top of the broken one
    assert plan([starting], [FULL], now=210) == (0, 0, ["a"])
    assert plan([node("a", ready="Unknown")], [pod(), FULL], now=220) == (1, 1, ["a"])  # its task may be gone


def test_the_scheduler_has_the_last_word(plan):
    """It refuses a pod that seems to fit on the steady node. The node that comes for it stays."""
    assert plan([], [pod()]) == (0, 0, [])
    assert plan([], [pod()], now=30) == (1, 1, [])
    assert plan([node("a")], [pod("a")], now=600) == (1, 0, ["a"])
    assert plan([node("a")], [pod("a")], now=4000) == (0, 0, ["a"])


@pytest.mark.parametrize("useless", [node("a", cpu="500m"),
                                     node("a", taints=[{"key": "node.kubernetes.io/disk-pressure", "effect": "NoSchedule"}])])
def test_a_node_that_is_of_no_use_goes_and_stays_away(plan, useless):
    """Its machine has fewer processors than its task, or a full disk."""
    assert plan([useless], [pod(), FULL]) == (1, 0, ["a"])
    assert plan([useless], [pod(), FULL], now=100) == (0, 0, ["a"])
    assert plan([], [pod(), FULL], now=600) == (0, 0, [])
