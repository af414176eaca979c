# SPDX-License-Identifier: Apache-2.0
"""Works out how many spare nodes are needed, and in which order they may go. It places pods on paper only.

The real scheduler has the last word. If it goes on refusing a pod that has room on paper, the planner stops trusting the
paper for that pod. Otherwise a pod would wait for ever, or a node would come and go for ever.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Iterable

from gauge_fit import HOSTNAME, Amounts, Json, Node, Pod, find_node, read_node, selects

START_S = 120  # a node that is not ready by then counts as broken
DOUBT_S = 25  # the scheduler tries a pod again within ten seconds of a change
FUTILE_S = 90  # a pod that leaves an empty spare node alone for so long has no use for one
MEMORY_S = 3600  # how long these two findings hold


@dataclasses.dataclass
class Figures:
    needed: int = 0  # spare nodes, with those that are still to come
    waiting: int = 0  # pods that wait for a node which is still to come
    hosts: dict[str, int] = dataclasses.field(default_factory=dict)  # the lowest number goes first; below 0: the node is not needed


class Stopwatch:
    """Tells for how long each key has been in every call."""

    def __init__(self) -> None:
        self.since: dict[str, float] = {}

    def find_older(self, keys: Iterable[str], seconds: float, now: float) -> set[str]:
        self.since = {key: self.since.get(key, now) for key in keys}
        return {key for key, since in self.since.items() if now - since >= seconds}


def share_used(node: Node) -> float:
    return max(sum(pod.requests[name] for pod in node.tenants()) / max(node.size[name], 1) for name in ("cpu", "memory", "pods"))


def largest_first(pods: Iterable[Pod]) -> list[Pod]:
    return sorted(pods, key=lambda pod: (-pod.requests["cpu"], -pod.requests["memory"], pod.uid))


def in_filling_order(nodes: Iterable[Node]) -> list[Node]:
    """Steady nodes first, then the fullest spare ones."""
    return sorted(nodes, key=lambda node: (node.is_spare, -share_used(node), node.name))


def is_empty(node: Node) -> bool:
    return node.is_spare and all(pod.is_daemon for pod in node.pods)


def move_pods(node: Node, others: list[Node]) -> bool:
    """Moves all its pods to the other nodes, or none."""
    choices = in_filling_order(one for one in others if one.is_ready)
    moves: list[tuple[Pod, Node]] = []
    for pod in largest_first(node.tenants()):
        target = find_node(pod, choices, others)
        if target is None:
            for moved, place in moves:
                place.remove(moved)
            return False
        target.add(pod)
        moves.append((pod, target))
    return True


class Planner:
    """A new spare node has `labels` and `size`. There are `most` of them at most."""

    def __init__(self, labels: Json, size: Amounts, most: int) -> None:
        self.labels, self.size, self.most = labels, size, most
        self.node_ages, self.with_room, self.with_empty_node = Stopwatch(), Stopwatch(), Stopwatch()
        self.misjudged: dict[str, float] = {}  # until when an owner's pods count as unable to move
        self.futile: dict[str, float] = {}  # until when a pod brings no node

    def interrupt(self) -> None:
        """Call when a reading has failed. The scheduler could not work either."""
        self.with_room, self.with_empty_node = Stopwatch(), Stopwatch()

    def plan(self, node_items: list[Json], pods: list[Pod], budgets: list[Json], now: float) -> Figures:
        old = self.node_ages.find_older((item["metadata"]["uid"] for item in node_items), START_S, now)
        nodes = [read_node(item, item["metadata"]["uid"] not in old) for item in node_items]
        by_name = {node.name: node for node in nodes}
        for pod in pods:
            if pod.node in by_name:
                by_name[pod.node].add(pod)
        spares = sorted((node for node in nodes if node.is_spare), key=lambda node: (node.is_ready, share_used(node), node.name))
        refused = [pod for pod in pods if pod.is_refused and not pod.node and not pod.is_daemon and not pod.is_ending]
        doubted = self.learn(refused, nodes, now)
        needed = {node for node in spares if self.is_held(node, budgets)}
        taken, waiting = self.place([pod for pod in refused if pod.uid not in self.futile], doubted, nodes)
        needed |= taken
        if waiting:  # the new nodes come on top of all whose tasks go on, even if these are not ready
            needed |= {node for node in spares if node.is_open}
        for node in spares:
            if node in needed:
                continue
            others = [one for one in nodes if one is not node]
            if move_pods(node, others):
                nodes = others
            else:
                needed.add(node)
        # The service gives other apps' instances the load 0. They go after the nodes that are not needed, and before the rest.
        hosts = {node.name: place if node in needed else place - len(spares) - 1 for place, node in enumerate(spares, 1)}
        return Figures(len(needed), waiting, hosts)

    def learn(self, refused: list[Pod], nodes: list[Node], now: float) -> set[str]:
        """Compares the paper with what the scheduler does. Returns the pods that it refuses although they seem to have room."""
        ready = [node for node in nodes if node.is_ready]
        empty = [node for node in ready if is_empty(node)]
        doubted = self.with_room.find_older((pod.uid for pod in refused if find_node(pod, ready, nodes)), DOUBT_S, now)
        beside_empty = [pod.uid for pod in refused if any(node.is_wanted_by(pod) for node in empty)]
        futile = self.with_empty_node.find_older(beside_empty, FUTILE_S, now)
        self.misjudged = {key: until for key, until in self.misjudged.items() if until > now}
        self.misjudged.update({pod.owner: now + MEMORY_S for pod in refused if pod.uid in doubted})
        self.futile = {key: until for key, until in self.futile.items() if until > now}
        self.futile.update(dict.fromkeys(futile, now + MEMORY_S))
        return doubted

    def is_held(self, node: Node, budgets: list[Json]) -> bool:
        """Whether one of its pods must not be moved. A closed node may be draining: then its own pods have used up their budgets."""
        spent = [one for one in budgets if node.is_ready and one.get("status", {}).get("disruptionsAllowed", 0) < 1]
        for pod in node.tenants():
            if pod.is_pinned or (node.is_ready and pod.owner in self.misjudged):
                return True
            if any(one["metadata"]["namespace"] == pod.namespace and selects(one["spec"].get("selector"), pod.labels) for one in spent):
                return True
        return False

    def make_node(self, nodes: list[Node], daemons: list[Pod]) -> Node:
        """A spare node that is still to come. It shares its agent's disk, which may be as large as any other."""
        name = f"new {len(nodes)}"
        disk = collections.Counter({"ephemeral-storage": max((node.size["ephemeral-storage"] for node in nodes), default=2 ** 70)})
        node = Node(name, {**self.labels, HOSTNAME: name}, self.size + disk, is_coming=True)
        for pod in daemons:
            if node.admits(pod):
                node.add(pod)
        return node

    def place(self, refused: list[Pod], doubted: set[str], nodes: list[Node]) -> tuple[set[Node], int]:
        """Gives the pods nodes, and adds new ones to `nodes`. Returns the spare nodes that got pods, and how many pods need new ones."""
        daemons = list({pod.owner: pod for node in nodes for pod in node.pods if pod.is_daemon}.values())
        choices = in_filling_order(node for node in nodes if node.is_ready or node.is_coming)
        empty = [node for node in choices if is_empty(node)]
        unproven = {*empty, *(node for node in choices if node.is_coming)}  # the scheduler has not refused these yet
        new: set[Node] = set()
        taken: set[Node] = set()
        waiting = 0
        for pod in largest_first(refused):
            node = find_node(pod, [one for one in choices if pod.uid not in doubted or one in unproven or one in new], nodes)
            if node is None:
                node = self.make_node(nodes, daemons)
                if find_node(pod, [node], [*nodes, node]) is None:
                    continue
                # An empty node is all that a new one would be. It may be smaller than planned, or tainted for a full disk.
                node = next((one for one in empty if one not in taken and one.is_wanted_by(pod)), node)
            if node not in choices:
                if len(new) >= self.most:
                    waiting += 1
                    continue
                new.add(node)
                nodes.append(node)
                choices.append(node)
            node.add(pod)
            waiting += node in new
            if node.is_spare:
                taken.add(node)
        return taken, waiting
