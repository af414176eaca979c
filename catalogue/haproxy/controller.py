# SPDX-License-Identifier: Apache-2.0
"""Keeps HAProxy in step with mesos-marathon: after each event it asks again what to serve. README.md explains the parts."""

from __future__ import annotations

import collections
import concurrent.futures
import contextlib
import ipaddress
import os
import signal
import socket
import sys
import time

from acme import Account
from admission import BUDGET, Admission
from certificates import READERS, Site
from config import NETWORK, RELAY, Setup
from hosts import Host
from plan import Plan
from process import Proxy, is_loadable
from service import Service
from task import ENV, Json, fail, join, listen, log, write

FORMER_MAX = 20  # processes that finish their connections; members' changes must not use up the memory


def check_proxies() -> None:
    for word in ENV["TRUSTED_PROXIES"].replace(",", " ").split():
        try:
            ipaddress.ip_network(word)
        except ValueError as error:
            fail(f"The option trusted_proxies must be like 192.0.2.7,10.0.0.0/8: {error}")


def open_fixed_ports() -> dict[str, socket.socket]:
    ports = {"health": ENV["PORT0"], "http": ENV["HTTP_PORT"]}
    if ENV["CERTIFICATE"] or ENV["INGRESS"]:
        ports["https"] = ENV["HTTPS_PORT"]
    fixed = {}
    for name, port in ports.items():
        try:
            fixed[name] = listen(int(port))
        except OSError as error:
            fail(f"The agent {ENV['HOST']} cannot listen on {join(ENV['ADDRESS'], port)}: {error.strerror}")
    host = {"0.0.0.0": "127.0.0.1", "::": "127.0.0.1"}.get(ENV["ADDRESS"], ENV["ADDRESS"])
    write("health-url", f"http://{join(host, ENV['PORT0'])}/_haproxy_health_check")
    return fixed


def open_relay() -> socket.socket:
    """Only this user can connect, since the peer names the client's address."""
    relay = socket.socket(socket.AF_UNIX)
    relay.bind(RELAY)
    os.chmod(RELAY, 0o600)
    relay.listen(2 * int(ENV["CONNECTIONS"]))
    return relay


class Balancer:
    def __init__(self) -> None:
        self.fixed = {**open_fixed_ports(), "relay": open_relay()}
        self.service, self.plan, self.site, self.account = Service(), Plan(), Site(), Account()
        self.admission = Admission()
        self.hosts: dict[tuple[str, str], Host] = {}  # by name and owner
        self.answer: Json = {}  # the service's last
        self.sent: Json = {}  # the last report
        self.setup: Setup | None = None  # the last that was tried
        self.proxy: Proxy | None = None  # takes new connections
        self.size = 0  # of its routes, in kB
        self.former: dict[Proxy, int] = {}  # the same for each, the oldest first
        self.working: set[str] = set()  # backends

    def report_draining(self) -> dict[str, bool]:
        """Whether each draining task still has requests. A former process cannot be asked, so its tasks are left out."""
        if self.proxy is None or not self.answer.get("draining"):
            return {}
        try:
            used = self.proxy.find_used()
        except OSError:
            return {}
        formers = [proxy.last_used for proxy in self.former if proxy.process.poll() is None]
        tasks = {key: self.plan.known[key] for key in self.answer["draining"]}
        return {key: bool(servers & used) for key, servers in tasks.items()
                if servers & used or not any(former is None or servers & former for former in formers)}

    def make_report(self) -> Json:
        hosts = {}
        if self.proxy is not None and self.hosts:
            with contextlib.suppress(OSError):
                self.working = self.proxy.find_working(self.working)
            hosts = {host.name: host.report(self.proxy.setup, self.working) for host in self.hosts.values()}
        return {**self.account.report(), "hosts": hosts, "draining": self.report_draining(), "sharesBackends": True,
                "knowsRouteSettings": True}

    def take(self, answer: Json, problems: set[str]) -> None:
        self.answer = answer
        self.admission.choose(answer, problems)
        self.plan.update(answer, problems)
        self.account.take(answer)
        known, self.hosts = self.hosts, {}
        counts = collections.Counter(host["owner"] for host in answer.get("hosts", []))  # few secrets are read before many
        for wanted in sorted(answer.get("hosts", []), key=lambda host: (counts[host["owner"]], host["name"])):
            key = wanted["name"], wanted["owner"]
            self.hosts[key] = known.get(key) or Host(wanted["name"], self.site)
            self.hosts[key].take(wanted, self.service)
        if self.proxy is None:  # clients wait in the sockets' queues, rather than miss a certificate
            concurrent.futures.wait([host.secret.reading for host in self.hosts.values() if host.secret], timeout=10)

    def make_setup(self) -> Setup:
        self.site.refresh()
        for host in self.hosts.values():
            if host.secret is not None:
                host.secret.refresh()
        choices = {host.name: host.choose() for _, host in sorted(self.hosts.items())}
        return Setup(
            backends=self.plan.backends,
            masters=sorted(self.answer.get("masters", {}).items()),
            authorities="\n".join(self.answer.get("authorities", [])),
            site_files=self.site.files,
            certificates={name: one.certificate.pem for name, one in choices.items() if one.certificate and not one.is_of_site},
            challenged=[name for name, one in choices.items() if one.is_ordered and self.account.key],
            thumbprint=self.account.thumbprint,
            exact=self.plan.exact)

    def list_fds(self) -> dict[str | int, int]:
        fds: dict[str | int, int] = {name: one.fileno() for name, one in self.fixed.items()}
        fds.update((port, one.fileno()) for port, one in self.plan.sockets.items())
        return fds

    def make_room(self) -> None:
        """Ends the oldest former processes, until one more process fits."""
        while self.former and (len(self.former) >= FORMER_MAX or sum(self.former.values()) + self.size + self.admission.size > 2 * BUDGET):
            oldest = next(iter(self.former))
            del self.former[oldest]
            oldest.process.kill()
            oldest.process.wait()

    def replace_proxy(self, setup: Setup) -> None:
        old = self.proxy
        if ENV["INGRESS"]:
            self.make_room()
        name = "haproxy-b" if old is not None and old.name == "haproxy-a" else "haproxy-a"
        self.proxy = Proxy(name, setup, self.plan.servers, self.list_fds())
        log(f"Serving {len(setup.backends)} ports of apps with {name}.cfg")
        if old is not None:
            old.retire()
            self.former[old] = self.size
        self.size = self.admission.size

    def apply(self, problems: set[str]) -> None:
        self.former = {proxy: size for proxy, size in self.former.items() if proxy.process.poll() is None}
        setup = self.setup = self.make_setup()
        try:
            if self.proxy is not None:
                self.proxy.update(self.plan.find_servers_of(self.proxy.setup.backends, self.proxy.servers or {}))
        except OSError as error:
            log(error)
        try:
            if self.proxy is None or self.proxy.servers is None or self.proxy.setup != setup:
                self.replace_proxy(setup)
            self.admission.confirm()
        except OSError as error:
            if self.admission.find_refused(setup, lambda trial: is_loadable(trial, self.plan.servers, self.list_fds())):
                self.take(self.answer, problems)
                self.apply(problems)
            elif self.proxy is None:
                fail(str(error))
            else:
                problems.add(f"{error}. The earlier routes stay")

    def has_news(self) -> bool:
        if self.proxy is None:
            return False
        return self.proxy.process.poll() is not None or self.make_setup() != self.setup or self.make_report() != self.sent

    def run(self) -> None:
        self.site.refresh()
        if self.site.problem:
            fail(self.site.problem)
        told: set[str] = set()
        while self.proxy is None or self.proxy.process.poll() is None:
            began, problems = time.monotonic(), {self.site.problem} if self.site.problem else set()
            self.sent = self.make_report()
            try:
                answer = self.service.exchange(self.sent)
            except OSError as error:
                problems |= told | {f"mesos-marathon does not answer, so all stays as it is: {error}"}
            else:
                self.take(answer, problems)
            if self.answer:
                self.apply(problems)
            for problem in sorted(problems - told):
                log(problem)
            told = problems
            time.sleep(min(time.monotonic() - began, 0.2))  # a burst of events gets few rounds
            self.service.wait(self.has_news, 0.1 if self.answer.get("draining") else 0.5)
        fail(f"HAProxy has ended with the status {self.proxy.process.returncode}")

    def close(self) -> None:
        READERS.shutdown(wait=False, cancel_futures=True)
        self.service.close()
        self.account.close()
        for proxy in [*self.former, *([self.proxy] if self.proxy else [])]:
            proxy.process.terminate()


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    check_proxies()
    if NETWORK:
        os.makedirs("/var/run/netns", exist_ok=True)
    with contextlib.closing(Balancer()) as balancer:
        balancer.run()


if __name__ == "__main__":
    main()
