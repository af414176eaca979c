# SPDX-License-Identifier: Apache-2.0
"""From the service's response to backends and their servers."""

from __future__ import annotations

import collections
import hashlib
import ipaddress
import os
import re
import socket
from typing import NamedTuple

from config import DASHBOARD, NETWORK, Backend, Server, Servers, make_origin, make_wildcard
from labels import read_backend
from task import ENV, Json, listen

PORT_MIN, PORT_MAX = map(int, ENV["SERVICE_PORTS"].split())
PORTS_MAX = 500  # service ports that are open at a time


class Wish(NamedTuple):
    who: str  # an app's id, or the host name of a route
    backend: Backend
    tasks: list[Json]
    place: int = 0  # among each task's endpoints


def find_ip(host: str) -> str:
    if "%" in host:  # Python takes any text as the zone of an IPv6 address, also a line break
        raise ValueError("an address has no zone")
    try:
        return str(ipaddress.ip_address(host))
    except ValueError:
        return socket.gethostbyname(host)  # for a task that an earlier release has started


def list_routes(host: Json) -> list[Json]:
    return [{"path": "/", "tls": True, "version": 0, "tasks": []}] if host["isDashboard"] else list(host["routes"])


def list_admitted(host: Json) -> list[Json]:
    return [route for route in list_routes(host) if "leftOut" not in route]


def list_prefixes(host: Json, route: Json) -> tuple[str, ...]:
    """The service has checked the letters of the name and the path."""
    prefix = host["name"] + route["path"]
    return (prefix,) if route["path"] == "/" else (prefix + "/", prefix + "?")


def name_backend(host: Json, route: Json) -> str:
    """Routes with the same key `backend` and the same settings share one. A redirect has no such key, nor has an earlier service."""
    if host["isDashboard"]:
        return DASHBOARD
    key = route.get("backend", host["name"] + route["path"])
    words = re.sub(r"[^A-Za-z0-9.-]", "_", key[:40])
    settings = "".join(f"\n{name} {route[name]}" for name in ("timeout", "sticky", "redirect") if name in route)
    return f"route:{words}:{hashlib.sha256((key + settings).encode()).hexdigest()[:32]}" + (":tls" if route["tls"] else "")


def read_route(name: str, prefixes: tuple[str, ...], host: Json, route: Json) -> Backend:
    location = make_origin(route["redirect"]["host"], route["redirect"]["tls"]) if "redirect" in route else ""
    return Backend(name, prefixes, 308 if route["tls"] else 0, timeout=route.get("timeout", 0), is_sticky="sticky" in route,
                   location=location, owner=host["owner"] if "timeout" in route else "")


def read_routes(answer: Json) -> list[Wish]:
    """One wish for each backend."""
    pairs = {list_prefixes(host, route): (host, route)  # a rollback may have doubled a route
             for host in answer.get("hosts", []) for route in list_admitted(host)}
    prefixes: dict[str, list[str]] = collections.defaultdict(list)
    samples = {}
    for own, (host, route) in sorted(pairs.items()):
        name = name_backend(host, route)
        prefixes[name] += own
        samples[name] = host, route
    return [Wish(host["name"], read_route(name, tuple(prefixes[name]), host, route), route["tasks"])
            for name, (host, route) in samples.items()]


def list_exact(answer: Json, backends: list[Backend]) -> tuple[str, ...]:
    """See Setup.exact. An owner's wildcard also serves the names that she no longer uses."""
    served = {route.partition("/")[0] for backend in backends for route in backend.routes}
    wildcards = {host["name"]: host["owner"] for host in answer.get("hosts", []) if host["name"].startswith("*") and host["routes"]}
    if not wildcards:
        return ()
    withheld = {host["name"] for host in answer["hosts"]
                if host["routes"] or wildcards.get(make_wildcard(host["name"]), host["owner"]) != host["owner"]}
    return tuple(sorted(served | withheld))


def read_labels(answer: Json, problems: set[str]) -> list[Wish]:
    """The oldest app comes first. A label gets no host name of another owner."""
    entitled = {host["name"]: host["apps"] for host in answer.get("hosts", [])}
    wishes = []
    for app in sorted(answer["apps"], key=lambda app: (app["since"], app["id"])):
        for index in range(len(app["servicePorts"])):
            backend = read_backend(app, index, problems)
            if backend is None:
                continue
            routes = tuple(route for route in backend.routes if app["id"] in entitled.get(route.partition("/")[0], [app["id"]]))
            problems.update(f"{app['id']}: {route} belongs to another owner" for route in backend.routes if route not in routes)
            wishes.append(Wish(app["id"], backend._replace(routes=routes), app["tasks"], index))
    return wishes


class Plan:
    """What HAProxy should do. It remembers who had each port and route, and which tasks were served."""

    def __init__(self) -> None:
        self.backends: list[Backend] = []  # a route's comes after the labels', and so wins
        self.exact: tuple[str, ...] = ()
        self.servers: Servers = {}
        self.sockets: dict[int, socket.socket] = {}  # by service port
        self.owners: dict[int | str, str] = {}  # port or route -> app's id
        self.tasks: set[str] | None = None  # ids
        self.known: dict[str, set[Server]] = {}  # all servers that a listed or draining task has had, by its id

    def open_port(self, port: int) -> str | None:
        """Returns why that is impossible, or None."""
        if not PORT_MIN <= port <= PORT_MAX:
            return f"is not between {PORT_MIN} and {PORT_MAX}"
        if port not in self.sockets and len(self.sockets) >= PORTS_MAX:
            return f"is one more than {PORTS_MAX}"
        try:
            self.sockets[port] = self.sockets.get(port) or listen(port)
        except OSError as error:
            return "cannot be opened: " + os.strerror(error.errno or 0)
        return None

    def settle_claims(self, wishes: list[Wish], problems: set[str]) -> list[Backend]:
        """A port or route stays with the app that has it. Otherwise the oldest app gets it."""
        claims: list[tuple[int | str, Wish]] = [(wish.backend.port, wish) for wish in wishes if wish.backend.port]
        claims += [(route, wish) for wish in wishes for route in wish.backend.routes]
        winners: dict[int | str, Wish] = {}
        for claim, wish in sorted(claims, key=lambda one: self.owners.get(one[0]) != one[1].who):
            if winners.setdefault(claim, wish) is not wish:
                problems.add(f"{wish.who}: {claim} belongs to {winners[claim].who}")
        self.owners = {claim: wish.who for claim, wish in winners.items()}
        for port in [port for port in self.sockets if port not in winners]:
            self.sockets.pop(port).close()
        backends = []
        for wish in wishes:
            port = wish.backend.port if winners.get(wish.backend.port) is wish else 0
            why = port and self.open_port(port)
            if why:
                problems.add(f"{wish.who}: the service port {port} {why}")
            routes = tuple(route for route in wish.backend.routes if winners[route] is wish)
            backends.append(wish.backend._replace(port=0 if why else port, routes=routes))
        return backends

    def find_servers(self, wish: Wish, problems: set[str]) -> set[Server]:
        servers = set()
        for task in wish.tasks:
            endpoint = task["endpoints"][wish.place] if wish.place < len(task["endpoints"]) else None
            if not endpoint or task["id"] not in (self.tasks or ()) or ("private" in endpoint and not NETWORK):
                continue
            try:
                server = Server(find_ip(endpoint["host"]), endpoint["port"], "private" in endpoint)
                servers.add(server)
                self.known[task["id"]].add(server)
            except (OSError, ValueError):
                problems.add(f"{wish.who}: the host {endpoint['host']!r} has no address")
        return servers

    def update(self, answer: Json, problems: set[str]) -> None:
        labelled = read_labels(answer, problems)
        routed = read_routes(answer)
        wishes = labelled + routed
        self.backends = sorted(self.settle_claims(labelled, problems))
        self.backends += sorted(wish.backend for wish in routed)
        self.exact = list_exact(answer, self.backends)
        # A new leader may not know a task's health at first. The task then stays as it was.
        self.tasks = {task["id"] for wish in wishes for task in wish.tasks
                      if task.get("ready", self.tasks is None or task["id"] in self.tasks)}
        ids = [*answer.get("draining", []), *(task["id"] for wish in wishes for task in wish.tasks)]
        self.known = {key: self.known.get(key, set()) for key in ids}
        self.servers = {wish.backend.name: self.find_servers(wish, problems) for wish in wishes}

    def find_servers_of(self, running: list[Backend], present: Servers) -> Servers:
        """The servers for a process with other backends. A backend whose routes have moved keeps its own while that process runs."""
        gone = [backend for backend in running if backend.name not in self.servers and backend.name.startswith("route:")]
        wanted = {route for backend in self.backends for route in backend.routes} if gone else set()
        return {**{one.name: present.get(one.name, set()) for one in gone if wanted.intersection(one.routes)}, **self.servers}
