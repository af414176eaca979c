# SPDX-License-Identifier: Apache-2.0
"""One process of HAProxy, and its command socket."""

from __future__ import annotations

import collections
import contextlib
import csv
import ipaddress
import os
import signal
import socket
import subprocess
import time
from typing import NamedTuple

from config import CHECK, DASHBOARD, NETWORK, PRIVATE, Backend, Server, Servers, Setup, make_config, make_files, make_map
from task import ENV, join, log, private_files, write

CHANGE_S = 2  # HAProxy 3 changes an address a moment after its answer
IN_MAINTENANCE, CHECK_ENABLED = 0x01, 0x04  # bits of srv_admin_state and srv_check_state


class Slot(NamedTuple):
    """What HAProxy calls a server. A slot that is not open is free for another task."""

    server: Server
    is_open: bool
    is_checked: bool


Changes = dict[str, tuple[list[str], Slot]]  # "BACKEND/SLOT" -> commands, and the slot that they make


def read_slot(row: dict[str, str]) -> Slot:
    server = Server(str(ipaddress.ip_address(row["srv_addr"])), int(row["srv_port"]), row["srv_name"].startswith(PRIVATE))
    return Slot(server, not int(row["srv_admin_state"]) & IN_MAINTENANCE, bool(int(row["srv_check_state"]) & CHECK_ENABLED))


def fill_slots(backend: Backend, slots: dict[str, Slot], wanted: set[Server], busy: set[str]) -> Changes:
    """Gives each new server a closed slot that is not busy. Raises OSError if that takes a new process."""
    changes: Changes = {}
    for server in sorted(wanted - {slot.server for slot in slots.values() if slot.is_open}):
        key = next((key for key, slot in slots.items()
                    if not slot.is_open and slot.server.is_private == server.is_private and key not in changes and key not in busy), None)
        if key is not None:
            command = f"set server {key} addr {server.ip} port {server.port}"
        elif server.is_private:
            raise OSError(f"{backend.name} needs more slots")
        else:
            # The id places a server on the ring of hashes. Without it, HAProxy 2.6 sends requests to only one of the added servers.
            number = len(slots.keys() | changes.keys())
            key = f"{backend.name}/s{number}"
            command = f"add server {key} {join(server.ip, server.port)} id {number + 1}" + (CHECK if backend.is_checked else "")
        changes[key] = [command] + ([f"enable health {key}"] if backend.is_checked else []), Slot(server, False, backend.is_checked)
    return changes


def is_loadable(setup: Setup, servers: Servers, fds: dict[str | int, int]) -> bool:
    """Whether HAProxy accepts that configuration. It does not start."""
    with private_files(make_files(setup)) as files:
        write("trial.map", make_map(setup))
        write("trial.cfg", make_config("trial", setup, servers, fds, files))
        return subprocess.run(["haproxy", "-c", "-q", "-f", "trial.cfg"], env={"PATH": ENV["PATH"]}, pass_fds=[*fds.values()],
                              check=False).returncode == 0


class Proxy:
    """Raises OSError if HAProxy does not start."""

    def __init__(self, name: str, setup: Setup, servers: Servers, fds: dict[str | int, int]) -> None:
        self.name, self.setup = name, setup
        self.servers: Servers | None = servers
        self.last_used: set[Server] | None = None  # at its retirement; None: not known
        if os.path.exists(name + ".sock"):
            os.unlink(name + ".sock")
        with private_files(make_files(setup)) as files:
            write(name + ".map", make_map(setup))
            write(name + ".cfg", make_config(name, setup, servers, fds, files))
            self.process = subprocess.Popen(["haproxy", "-db", "-f", name + ".cfg"], env={"PATH": ENV["PATH"]}, pass_fds=[*fds.values()])
            while self.process.poll() is None:
                try:
                    self.ask("show version")
                    return
                except OSError:
                    time.sleep(0.02)
        raise OSError("HAProxy did not start; the task's stderr says why")

    def ask(self, command: str) -> str:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(30)
            connection.connect(self.name + ".sock")
            connection.sendall(command.encode() + b"\n")
            return b"".join(iter(lambda: connection.recv(65536), b"")).decode().strip()

    def retire(self) -> None:
        """The process takes no more connections, finishes its requests, and exits.

        A soft stop closes HAProxy's namespaces, though its clients may still send a request each. So `grace` delays that stop, and the
        frontends are shut down here. That closes an inherited socket only once the process is stopping.
        """
        with contextlib.suppress(OSError):
            self.last_used = self.find_used()
        self.process.send_signal(signal.SIGUSR1)
        if not NETWORK:
            return
        try:
            while "Stopping: 0" in self.ask("show info"):
                time.sleep(0.01)
            ports = [f"port:{backend.port}:in" for backend in self.setup.backends if backend.port and backend.mode == "tcp"]
            for name in ["names", "routes", "health", *ports]:
                self.ask("shutdown frontend " + name)
        except OSError as error:
            log(f"The former HAProxy does not answer: {error}")

    def read_slots(self) -> dict[str, Slot]:
        """The table names its columns, and each version of HAProxy may add some."""
        lines = self.ask("show servers state").splitlines()
        try:
            rows = csv.DictReader(lines[2:], lines[1].split()[1:], delimiter=" ")
            return {f"{row['be_name']}/{row['srv_name']}": read_slot(row) for row in rows if row["be_name"] not in (DASHBOARD, "relay")}
        except (IndexError, KeyError, TypeError, ValueError):
            raise OSError(f"HAProxy's table of servers cannot be read: {lines[:3]!r}") from None

    def find_busy(self) -> set[str]:
        """The slots with open requests or connections."""
        rows = csv.DictReader(self.ask("show stat -1 4 -1").removeprefix("# ").splitlines())
        return {f"{row['pxname']}/{row['svname']}" for row in rows if row["scur"] != "0"}

    def find_used(self) -> set[Server]:
        """The servers that have requests, or may get some."""
        busy = self.find_busy()
        return {slot.server for key, slot in self.read_slots().items() if slot.is_open or key in busy}

    def find_working(self, before: set[str]) -> set[str]:
        """The backends that redirect, or have a server that is up.

        A server starts as up, so a backend that did not work `before` needs a passed check.
        """
        rows = csv.DictReader(self.ask("show stat -1 4 -1 no-maint").removeprefix("# ").splitlines())
        up = {row["pxname"] for row in rows
              if row["status"].startswith("UP") and (row["pxname"] in before or row["check_status"].endswith("OK"))}
        return up | {backend.name for backend in self.setup.backends if backend.location}

    def change(self, changes: Changes) -> None:
        """The table says whether the commands have worked, since their answers differ between versions."""
        answers = {key: [self.ask(command) for command in commands] for key, (commands, _) in changes.items()}
        until = time.monotonic() + CHANGE_S
        while changes:
            is_late = time.monotonic() > until
            slots = self.read_slots()
            changes = {key: change for key, change in changes.items() if slots.get(key) != change[1]}
            if changes and is_late:
                key = min(changes)
                raise OSError(f"HAProxy has not done {changes[key][0]!r}; it answers {answers[key]!r}")
            time.sleep(0.01 if changes else 0)

    def update(self, servers: Servers) -> None:
        """A slot has its address before it opens. Slots open before others close, so that a backend is never empty between the two."""
        if servers == self.servers:
            return
        self.servers = None  # not known, should this fail
        slots: dict[str, dict[str, Slot]] = collections.defaultdict(dict)
        filling: Changes = {}
        closing: Changes = {}
        for key, slot in self.read_slots().items():
            name = key.partition("/")[0]
            slots[name][key] = slot
            if slot.is_open and slot.server not in servers.get(name, ()):
                closing[key] = [f"disable server {key}"], slot._replace(is_open=False)
        busy = self.find_busy()
        for backend in self.setup.backends:
            filling.update(fill_slots(backend, slots[backend.name], servers.get(backend.name, set()), busy))
        self.change(filling)
        filled = {key.partition("/")[0] for key in filling}
        for backend in self.setup.backends:
            if backend.is_sticky and backend.name in filled:
                self.ask("enable dynamic-cookie backend " + backend.name)  # HAProxy 2.6 adds a server without its cookie
        self.change({key: ([f"enable server {key}"], slot._replace(is_open=True)) for key, (_, slot) in filling.items()})
        self.change(closing)
        self.servers = servers
