# SPDX-License-Identifier: Apache-2.0
"""Chooses the routes that HAProxy gets, so that one owner's routes never take another's down.

Each owner keeps the memory that her working routes had. The rest goes first to working routes that have grown, then to the new routes
of small owners, and then to the oldest. The end of the memory is kept for small owners. A new balancer has no working routes, and
comes to nearly the same choice by that order.
"""

from __future__ import annotations

import collections
import math
import time
from collections.abc import Callable
from typing import NamedTuple

from config import NETWORK, Setup
from plan import list_prefixes, name_backend
from task import ENV, Json

# All sizes are in kB. They were measured with HAProxy 2.6, and include this program's share.
ROUTE, BACKEND, CERTIFICATE = 3, 16, 50
SERVER = 6 + min(64, math.ceil(float(ENV["MARATHON_APP_RESOURCE_CPUS"])))
BUDGET = int(float(ENV["MARATHON_APP_RESOURCE_MEM"]) * 1024 / 3)  # two processes run during a change, and connections need the rest
SMALL_OWNER = BUDGET // 50
GROWN_SHARE, NEW_SHARE = 0.9, 0.8  # of the budget, up to which the other owners' routes are admitted
RETRY_S = 300  # for routes that HAProxy has refused


class Route(NamedTuple):
    owner: str
    host: str
    prefixes: tuple[str, ...]
    version: int
    parts: dict[str, int]  # the sizes of its backend and its certificate, which other routes may share
    wanted: Json  # in the service's response


def measure_backend(tasks: list[Json]) -> int:
    private = sum(bool(endpoint) and "private" in endpoint for task in tasks for endpoint in task["endpoints"])
    return BACKEND + SERVER * (len(tasks) + (private + 4 if NETWORK else 0))  # see make_slots


def read_routes(answer: Json) -> list[Route]:
    """Also gives each route of the response the tasks of its backend."""
    pairs = [(host, route) for host in answer.get("hosts", []) if not host["isDashboard"] for route in host["routes"]]
    tasks = {route["backend"]: route["tasks"] for _, route in pairs if "backend" in route and "tasks" in route}
    sizes: dict[str, int] = {}
    routes = []
    for host, route in pairs:
        if "tasks" not in route:
            route["tasks"] = tasks[route["backend"]]
        name = name_backend(host, route)
        sizes[name] = sizes.get(name) or measure_backend(route["tasks"])
        parts = {name: sizes[name], host["name"]: CERTIFICATE} if route["tls"] else {name: sizes[name]}
        routes.append(Route(host["owner"], host["name"], list_prefixes(host, route), route["version"], parts, route))
    return routes


def find_small_owners(routes: list[Route]) -> set[str]:
    parts: dict[str, dict[str, int]] = collections.defaultdict(dict)
    for route in routes:
        parts[route.owner].update({**route.parts, route.prefixes[0]: ROUTE})
    return {owner for owner, own in parts.items() if sum(own.values()) <= SMALL_OWNER}


class Admission:
    def __init__(self) -> None:
        self.admitted: list[Route] = []
        self.size = 0  # of those
        self.sizes: collections.Counter[str] = collections.Counter()  # the same, by owner
        self.paid: set[str] = set()  # their parts
        self.working: set[tuple[str, ...]] = set()  # the prefixes of the routes that HAProxy serves
        self.held: collections.Counter[str] = collections.Counter()  # their sizes, by owner
        self.refused: dict[tuple[tuple[str, ...], int], float] = {}  # by their prefixes and version: until when they stay out

    def admit(self, route: Route, room: float) -> bool:
        size = ROUTE + sum(more for part, more in route.parts.items() if part not in self.paid)
        if size > room:
            return False
        self.admitted.append(route)
        self.size += size
        self.sizes[route.owner] += size
        self.paid.update(route.parts)
        return True

    def choose(self, answer: Json, problems: set[str]) -> None:
        """Sets `leftOut` in the response's routes that HAProxy must not get."""
        routes = read_routes(answer)
        small = find_small_owners(routes)
        self.refused = {key: until for key, until in self.refused.items() if until > time.monotonic()}
        self.admitted, self.size, self.sizes, self.paid = [], 0, collections.Counter(), set()
        rest = []
        for route in sorted(routes, key=lambda one: (one.prefixes not in self.working, one.owner not in small, one.version, one.prefixes)):
            route.wanted.pop("leftOut", None)
            if (route.prefixes, route.version) in self.refused:
                route.wanted["leftOut"] = "load"
                problems.add(f"HAProxy refuses routes of {route.owner}, so they are left out")
            elif route.prefixes not in self.working or not self.admit(route, self.held[route.owner] - self.sizes[route.owner]):
                rest.append(route)
        for route in rest:
            share = 1 if route.owner in small else GROWN_SHARE if route.prefixes in self.working else NEW_SHARE
            if not self.admit(route, share * BUDGET - self.size):
                route.wanted["leftOut"] = "memory"
                problems.add(f"Routes of {route.owner} do not fit into the memory, so they are left out")

    def confirm(self) -> None:
        """Call when HAProxy serves the admitted routes."""
        self.working, self.held = {route.prefixes for route in self.admitted}, self.sizes

    def narrow(self, setup: Setup, kept: list[Route]) -> Setup:
        """The setup with only these of the admitted routes."""
        prefixes = {prefix for route in self.admitted for prefix in route.prefixes} - {one for route in kept for one in route.prefixes}
        hosts = {route.host for route in self.admitted} - {route.host for route in kept}
        backends = [one._replace(routes=tuple(route for route in one.routes if route not in prefixes)) for one in setup.backends]
        return setup._replace(backends=[one for one in backends if one.routes or not one.name.startswith("route:")],
                              certificates={host: pem for host, pem in setup.certificates.items() if host not in hosts},
                              challenged=[host for host in setup.challenged if host not in hosts])

    def find_refused(self, setup: Setup, is_loadable: Callable[[Setup], bool]) -> bool:
        """Call when HAProxy has not started. Returns whether it has found routes to blame, which `choose` then leaves out.

        It bisects the owners, and tries each owner's new routes apart from her working routes.
        """
        def bisect(groups: list[list[Route]]) -> list[Route]:
            if is_loadable(self.narrow(setup, [route for group in groups for route in group])):
                return []
            return groups[0] if len(groups) == 1 else bisect(groups[:len(groups) // 2]) + bisect(groups[len(groups) // 2:])

        groups: dict[tuple[str, bool], list[Route]] = collections.defaultdict(list)
        for route in self.admitted:
            groups[route.owner, route.prefixes in self.working].append(route)
        found = bisect(list(groups.values())) if groups and is_loadable(self.narrow(setup, [])) else []
        self.refused.update(((route.prefixes, route.version), time.monotonic() + RETRY_S) for route in found)
        return bool(found)
