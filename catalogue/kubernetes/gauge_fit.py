# SPDX-License-Identifier: Apache-2.0
"""Pods and nodes as the gauge sees them, and on which nodes a pod may run.

These are the hard rules of Kubernetes' scheduler. Preferences do not count. gauge_plan.py notices where the real scheduler
is stricter.
"""

from __future__ import annotations

import collections
import dataclasses
import decimal
import math
import re
from collections.abc import Callable
from typing import Any

Json = dict[str, Any]
Amounts = collections.Counter[str]  # in thousandths of each resource's unit

SPARE = "meseta/spare"
HOSTNAME = "kubernetes.io/hostname"
NOT_READY = "node.kubernetes.io/not-ready"
STAYS = "cluster-autoscaler.kubernetes.io/safe-to-evict"  # charts set it to "false" already
PORT = "port "  # a host port counts as a resource of which each node has one
UNITS = {**{unit.strip(): decimal.Decimal(1000) ** power for power, unit in enumerate("num kMGTPE", -3)},
         **{unit + "i": decimal.Decimal(1024) ** power for power, unit in enumerate("KMGTPE", 1)}}


def read_amounts(quantities: Json) -> Amounts:
    amounts: Amounts = collections.Counter()
    for name, text in quantities.items():
        number = re.sub(r"[A-Za-z]+$", "", text)
        amounts[name] = math.ceil(decimal.Decimal(number) * UNITS[text[len(number):]] * 1000)
    return amounts


def read_requests(spec: Json) -> Amounts:
    """Init containers run one after another, each beside the sidecars before it."""
    def requests_of(one: Json) -> Amounts:
        return read_amounts(one.get("resources", {}).get("requests", {}))

    total: Amounts = collections.Counter()
    peak: Amounts = collections.Counter()
    for container in spec.get("initContainers", []):
        peak |= total + requests_of(container)
        if container.get("restartPolicy") == "Always":
            total += requests_of(container)
    for container in spec["containers"]:
        total += requests_of(container)
        total |= collections.Counter({f"{PORT}{port.get('protocol')} {port['hostPort']}": 1
                                      for port in container.get("ports", []) if port.get("hostPort")})
    return (total | peak | requests_of(spec)) + read_amounts({"pods": "1", **spec.get("overhead", {})})


# ---- selectors ----

def meets(rule: Json, labels: Json) -> bool:
    value, values, operator = labels.get(rule["key"]), rule.get("values", []), rule.get("operator", "In")
    if operator in ("Gt", "Lt"):
        try:
            return int(str(value)) > int(values[0]) if operator == "Gt" else int(str(value)) < int(values[0])
        except ValueError:
            return False
    answers = {"In": value in values, "NotIn": value not in values, "Exists": value is not None, "DoesNotExist": value is None}
    return answers.get(operator, False)


def selects(selector: Json | None, labels: Json) -> bool:
    return (selector is not None and selector.get("matchLabels", {}).items() <= labels.items()
            and all(meets(rule, labels) for rule in selector.get("matchExpressions", [])))


def tolerates(toleration: Json, taint: Json) -> bool:
    return (toleration.get("effect", "") in ("", taint["effect"]) and toleration.get("key", "") in ("", taint["key"])
            and (toleration.get("operator") == "Exists" or toleration.get("value", "") == taint.get("value", "")))


# ---- pods and nodes ----

class Pod:
    """`find_places` returns, for a namespace and a claim, the terms of which a node must meet one; None if any node will do."""

    def __init__(self, item: Json, find_places: Callable[[str, str], list[Json] | None]) -> None:
        about, spec, status = item["metadata"], item["spec"], item.get("status", {})
        owner: Json = next((one for one in about.get("ownerReferences", []) if one.get("controller")), {})
        self.uid: str = about["uid"]
        self.owner: str = owner.get("uid", "")
        self.namespace: str = about["namespace"]
        self.labels: Json = about.get("labels", {})
        self.node: str = spec.get("nodeName", "")
        self.requests = read_requests(spec)
        self.is_daemon = owner.get("kind") in ("DaemonSet", "Node")
        self.is_ending = "deletionTimestamp" in about
        self.is_pinned = not owner or about.get("annotations", {}).get(STAYS) == "false"
        # A nominated pod has room already, as soon as the pods that it displaces have ended.
        self.is_refused = not status.get("nominatedNodeName") and any(
            one["type"] == "PodScheduled" and one.get("reason") == "Unschedulable" for one in status.get("conditions", []))
        self.tolerations: list[Json] = spec.get("tolerations", [])
        self.selector: Json = spec.get("nodeSelector", {})
        required = {kind: rules.get("requiredDuringSchedulingIgnoredDuringExecution") for kind, rules in spec.get("affinity", {}).items()}
        self.friends: list[Json] = required.get("podAffinity") or []
        self.foes: list[Json] = required.get("podAntiAffinity") or []
        self.spreads = [one for one in spec.get("topologySpreadConstraints", []) if one["whenUnsatisfiable"] == "DoNotSchedule"]
        places = [(required.get("nodeAffinity") or {}).get("nodeSelectorTerms")]
        for volume in spec.get("volumes", []):
            if "persistentVolumeClaim" in volume:
                places.append(find_places(self.namespace, volume["persistentVolumeClaim"]["claimName"]))
            elif "ephemeral" in volume:
                places.append(find_places(self.namespace, f"{about['name']}-{volume['name']}"))
        if spec.get("resourceClaims"):  # nothing tells where else its devices are
            places.append([])
        self.places: list[list[Json]] = [terms for terms in places if terms is not None]

    def means(self, term: Json, other: Pod) -> bool:
        """Whether a term of this pod's rules is about the other pod. A selector of namespaces counts as all of them."""
        if "namespaceSelector" not in term and other.namespace not in (term.get("namespaces") or [self.namespace]):
            return False
        return selects(term.get("labelSelector"), other.labels)


@dataclasses.dataclass(eq=False)
class Node:
    name: str
    labels: Json
    size: Amounts
    taints: list[Json] = dataclasses.field(default_factory=list)
    is_open: bool = False  # it is not cordoned, and its kubelet reports
    is_ready: bool = False  # it takes pods now
    is_coming: bool = False  # it will in a moment
    pods: list[Pod] = dataclasses.field(default_factory=list)
    used: Amounts = dataclasses.field(default_factory=collections.Counter)

    @property
    def is_spare(self) -> bool:
        return self.labels.get(SPARE) == "true"

    def add(self, pod: Pod) -> None:
        self.pods.append(pod)
        self.used.update(pod.requests)

    def remove(self, pod: Pod) -> None:
        self.pods.remove(pod)
        self.used.subtract(pod.requests)

    def tenants(self) -> list[Pod]:
        """The pods that need another node if this one goes."""
        return [pod for pod in self.pods if not pod.is_daemon and not pod.is_ending]

    def has_room(self, pod: Pod) -> bool:
        return all(self.used[name] + amount <= (1 if name.startswith(PORT) else self.size[name]) for name, amount in pod.requests.items())

    def is_wanted_by(self, pod: Pod) -> bool:
        def is_met(term: Json) -> bool:
            fields = [] if pod.is_daemon else term.get("matchFields", [])  # a DaemonSet's next pod will name this node
            return bool(term) and selects(term, self.labels) and all(meets(rule, {"metadata.name": self.name}) for rule in fields)

        return pod.selector.items() <= self.labels.items() and all(any(map(is_met, terms)) for terms in pod.places)

    def admits(self, pod: Pod) -> bool:
        return self.is_wanted_by(pod) and all(any(tolerates(one, taint) for one in pod.tolerations) for taint in self.taints)


def read_node(item: Json, is_young: bool) -> Node:
    spec, status = item.get("spec", {}), item.get("status", {})
    state = next((one["status"] for one in status.get("conditions", []) if one["type"] == "Ready"), "False")
    taints = [one for one in spec.get("taints", []) if one["effect"] != "PreferNoSchedule"]
    others = [one for one in taints if one["key"] != NOT_READY]
    is_open = not spec.get("unschedulable") and state != "Unknown"
    is_ready = is_open and state == "True" and others == taints
    return Node(item["metadata"]["name"], item["metadata"].get("labels", {}), read_amounts(status.get("allocatable", {})), others,
                is_open=is_open, is_ready=is_ready, is_coming=is_open and is_young and not is_ready)


# ---- rules among pods ----

def count_by_domain(pod: Pod, term: Json, nodes: list[Node]) -> dict[str, int]:
    """How many pods that the term means run under each value of its topology key."""
    counts: dict[str, int] = {}
    for node in nodes:
        domain = node.labels.get(term["topologyKey"])
        if domain is not None:
            counts[domain] = counts.get(domain, 0) + sum(pod.means(term, other) for other in node.pods)
    return counts


def find_barred(pod: Pod, nodes: list[Node]) -> set[tuple[str, str | None]]:
    """The labels of nodes that other pods close to this one. A value of None stands for nodes without that key."""
    barred: set[tuple[str, str | None]] = {
        (term["topologyKey"], node.labels[term["topologyKey"]]) for node in nodes for other in node.pods for term in other.foes
        if term["topologyKey"] in node.labels and other.means(term, pod)}
    for term in pod.foes:
        barred |= {(term["topologyKey"], domain) for domain, count in count_by_domain(pod, term, nodes).items() if count}
    for term in pod.friends:
        counts = count_by_domain(pod, term, nodes)
        barred.add((term["topologyKey"], None))
        if any(counts.values()) or not pod.means(term, pod):  # the first of a group may go anywhere
            barred |= {(term["topologyKey"], domain) for domain, count in counts.items() if not count}
    for term in pod.spreads:
        counts = count_by_domain(pod, term, [node for node in nodes if node.is_wanted_by(pod) and (node.is_ready or node.is_coming)])
        least = min(counts.values()) if len(counts) >= term.get("minDomains", 1) else 0
        barred.add((term["topologyKey"], None))
        most = least + term["maxSkew"] - pod.means(term, pod)
        barred |= {(term["topologyKey"], domain) for domain, count in counts.items() if count > most}
    return barred


def find_node(pod: Pod, choices: list[Node], nodes: list[Node]) -> Node | None:
    """The first of `choices` that can hold the pod. `nodes` is the whole cluster, with the choices and without the pod."""
    choices = [node for node in choices if node.has_room(pod) and node.admits(pod)]
    barred = find_barred(pod, nodes) if choices else set()
    return next((node for node in choices if not any(node.labels.get(key) == value for key, value in barred)), None)
