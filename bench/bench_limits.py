#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One member at all her limits together, beside another member's site.

On three masters and an agent, bob stores as much as docs/reference/limits.md allows, and nothing of it
can start. Each limit must then refuse one more. Meanwhile ann's site is asked for all the time, and in the end she deploys an update.
The turns of the leaders and the agent are CPU time, as in bench_turns.py. All daemons' own logs of slow turns are counted too, which
go by the clock. It needs root and haproxy.
"""

import argparse
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

import programs
from bench_turns import Prober

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "tests" / "system"))

import harness  # noqa: E402
import leftovers  # noqa: E402
from lib.ingress import Ingress  # noqa: E402
from secure import Secure  # noqa: E402

Json = dict[str, Any]
NOWHERE = [["hostname", "IS", "none"]]
BATCH_JOBS, BATCH_ELEMENTS = 100_000, 10_000_000
AT_ONCE = 16  # requests
SLOW_TURN = re.compile(r"A turn of the loop took.*")


def read_limits() -> dict[str, int]:
    rows = re.findall(r"^\| `(\w+)` \| ([\d,]+)( MiB)? \|", (ROOT / "docs/reference/limits.md").read_text(encoding="utf-8"), re.M)
    return {name: int(amount.replace(",", "")) << (20 if unit else 0) for name, amount, unit in rows}


def share(total: int, parts: int, number: int) -> range:
    """The numbers that one of several parts gets."""
    return range(total * number // parts, total * (number + 1) // parts)


class Member:
    def __init__(self, secure: Secure, name: str, service: Any) -> None:
        self.secure, self.name, self.service = secure, name, service
        self.own = threading.local()

    def ask(self, method: str, path: str, body: Any = None, to: Any = None) -> tuple[int, str]:
        address = (to or self.service).address
        if address not in vars(self.own):
            vars(self.own)[address] = http.client.HTTPSConnection(address, timeout=300, context=self.secure.context(self.name))
        connection = vars(self.own)[address]
        connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()

    def do(self, method: str, path: str, body: Any = None) -> None:
        status, text = self.ask(method, path, body)
        if status >= 300:
            raise RuntimeError(f"{method} {path}: {status} {text[:400]}")

    def exceed(self, words: str, method: str, path: str, body: Any = None) -> None:
        status, text = self.ask(method, path, body)
        if status < 400 or words not in text:
            raise RuntimeError(f"{method} {path} was not refused with '{words}': {status} {text[:400]}")

    def repeat(self, count: int, make: Callable[[int], tuple[Any, ...]]) -> None:
        with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            list(pool.map(lambda number: self.do(*make(number)), range(count)))

    def create(self, count: int, words: str, make: Callable[[int], tuple[Any, ...]]) -> None:
        """Makes so many things, and expects these words for one more."""
        self.repeat(count, make)
        self.exceed(words, *make(count))

    def fill(self, words: str, make: Callable[[int], tuple[Any, ...]]) -> None:
        """Repeats a request, several at a time, until it is refused with these words."""
        with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            for first in range(0, BATCH_JOBS, AT_ONCE):
                answers = pool.map(lambda number: self.ask(*make(number)), range(first, first + AT_ONCE))
                refusals = [text for status, text in answers if status >= 300]
                if any(words not in text for text in refusals):
                    raise RuntimeError(f"{make(first)[:2]}: {refusals[0][:400]}")
                if refusals:
                    return
        raise RuntimeError(f"nothing was refused with '{words}'")


class Greedy(Member):
    limits = read_limits()
    padding = 0

    def make_app(self, number: int, release: int) -> Json:
        def own(limit: str) -> range:
            return share(self.limits[limit], self.limits["apps"], number)

        ports = [{"containerPort": 1000 + at} for at in own("service_ports")]
        for port, published in zip(ports, own("published_ports"), strict=False):
            port["publishedPort"] = 20001 + published
        hosts = self.limits["host_names"]
        return {"id": "a", "instances": len(own("instances")), "constraints": NOWHERE, "cpus": 0.1, "mem": 32,
                "env": {"RELEASE": f"{release:04}", **{f"V{at:03}": "x" * 40 for at in range(self.padding // 50)}},
                "labels": {"MESOS_STACK": f"s{number}"}, "networks": [{"mode": "container/bridge"}],
                "ingress": [{"host": f"h{at % hosts}.test", "path": f"/{at}", "port": 1000 + at} for at in own("routes")],
                "container": {"runtime": "oci", "docker": {"image": "none"}, "portMappings": ports,
                              "privateNetworks": [{"name": f"n{at}"} for at in own("networks")],
                              "volumes": [{"volume": f"v{at}", "containerPath": f"/v{at}"} for at in own("mounted_volumes")]}}

    def make_group(self, release: int) -> Json:
        full = [{"id": f"s{number}", "apps": [self.make_app(number, release)]} for number in range(self.limits["apps"])]
        return {"id": "/bob", "groups": full + [{"id": f"e{number}"} for number in range(self.limits["groups"] - len(full) - 1)]}

    def find_padding(self) -> None:
        """The refusal of definitions that are too large tells their size."""
        self.padding = self.limits["definitions"] // self.limits["apps"] // 50 * 50
        text = self.ask("PUT", "/v2/groups?dryRun=true", self.make_group(0))[1]
        found = re.search(r"would have (\d+) bytes in definitions", text)
        if found is None:
            raise RuntimeError(f"large definitions were not refused: {text[:400]}")
        self.padding -= (int(found[1]) - self.limits["definitions"]) // self.limits["apps"] // 50 * 50 + 50

    def deploy(self, release: int) -> None:
        self.do("PUT", "/v2/groups?force=true", self.make_group(release))

    def fill_history(self) -> None:
        for release in range(2, self.limits["history"] // self.limits["definitions"] + 2):
            self.deploy(release)

    def fill_cron(self) -> None:
        count = self.limits["cron_jobs"]
        run = {"cmd": "x" * (self.limits["cron_definitions"] // count - 300), "cpus": 1000}
        self.create(count, "cron jobs, and may have", lambda at: ("POST", "/v1/jobs", {"id": f"j{at}", "run": run}))
        self.create(self.limits["cron_runs"], "active runs of cron jobs", lambda at: ("POST", f"/v1/jobs/j{at % count}/runs"))

    def fill_batch(self, jobs: int) -> None:
        run = {"run": {"cmd": "true", "cpus": 1, "mem": 32, "placement": {"constraints": [
            {"attribute": "hostname", "operator": "IS", "value": "none"}]}}}
        self.repeat(jobs - 10, lambda _: ("POST", "/v1/runs", run))
        for _ in range(10):
            self.do("POST", "/v1/runs", {**run, "array": f"1-{(BATCH_ELEMENTS - jobs + 10) // 10}"})
        self.exceed("Too much waits", "POST", "/v1/runs", run)

    def exceed_apps(self) -> None:
        self.exceed("groups, and may", "PUT", "/v2/groups/bob/more", {})
        self.exceed("apps, and may", "POST", "/v2/apps", {"id": "/bob/more", "cmd": "true"})
        self.exceed("instances, and may", "PUT", "/v2/apps/bob/s0/a?force=true", {"instances": 200000})
        self.exceed("definitions=", "PUT", "/v2/apps/bob/s0/a?force=true", {"cmd": "x" * 100000})
        routes = [{"host": "h0.test", "path": f"/more/{at}"} for at in range(100)]
        self.exceed("may have", "PUT", "/v2/apps/bob/s0/a?force=true", {"ingress": routes})
        self.exceed("may have", "PUT", "/v2/groups/bob?force=true",
                    {"apps": [{"id": f"r{at}", "cmd": "true", "instances": 0, "ingress": routes} for at in range(160)]})


class Visitor(threading.Thread):
    """Asks for ann's site until it is told to end."""

    def __init__(self, ingress: Ingress) -> None:
        super().__init__(daemon=True)
        self.ingress, self.end, self.count, self.failed = ingress, threading.Event(), 0, 0

    def run(self) -> None:
        while not self.end.wait(0.05):
            self.count += 1
            try:
                with contextlib.closing(http.client.HTTPConnection(self.ingress.ip, self.ingress.http_port, timeout=10)) as connection:
                    connection.request("GET", "/", headers={"Host": "ann.test"})
                    self.failed += connection.getresponse().status != 200
            except (OSError, http.client.HTTPException):
                self.failed += 1


def deploy_site(secure: Secure, release: int) -> None:
    site = {"id": "site", "cmd": "exec python3 -m http.server $PORT0", "cpus": 0.1, "env": {"RELEASE": str(release)},
            "healthChecks": [{"protocol": "HTTP", "intervalSeconds": 1, "delaySeconds": 1}],
            "ingress": [{"host": "ann.test", "tls": False}]}
    secure.mesos("ann", "app", "deploy", "-", "--wait", stdin=json.dumps(site), timeout=300)


def list_steps(secure: Secure, bob: Greedy, batch_jobs: int) -> dict[str, Callable[[], Any]]:
    def secret(at: int) -> tuple[Any, ...]:
        return "POST", f"/meseta/secrets?name=s{at}", "x" * 16700, leader

    leader = secure.leader
    return {
        "volumes": lambda: bob.create(bob.limits["volumes"], "volumes and copies",
                                      lambda at: ("POST", "/v2/volumes", {"name": f"v{at}", "size": 1})),
        "secrets": lambda: bob.fill("its share", secret),
        "a preview of all apps": bob.find_padding,
        "all apps in one request": lambda: bob.deploy(1),
        "updates of all, until the history is full": bob.fill_history,
        "deployments": lambda: bob.fill("deployments of your apps", lambda at: ("POST", f"/v2/apps/bob/s{at}/a/restart?force=true")),
        "cron jobs and their runs": bob.fill_cron,
        "batch jobs": lambda: bob.fill_batch(batch_jobs),
        "requests above the limits": bob.exceed_apps,
        "bob reads his work": lambda: [bob.do("GET", path) for path in ("/v2/apps", "/v2/groups", "/v2/deployments", "/v2/queue",
                                                                       "/v2/ingress", "/v2/volumes", "/v1/jobs")],
        "ann lists the apps": lambda: secure.mesos("ann", "app", "list"),
        "ann deploys": lambda: deploy_site(secure, 2),
        "mesos status": lambda: secure.run("admin", "mesos", "status"),
        "bob deletes his apps": lambda: bob.do("DELETE", "/v2/groups/bob?force=true"),
    }


def measure(secure: Secure, batch_jobs: int) -> Json:
    secure.start(masters=3, services=True, people=("ann", "bob"), agent_flags={"resources": "cpus:8;mem:8192;disk:65536"},
                 service_flags={"mesos_role": "services"})
    visitor = Visitor(Ingress(secure, mem=512))
    deploy_site(secure, 1)
    address = secure.request("admin", "GET", "/v2/leader", to=secure.service).json()["leader"]
    service = next(one.service for one in secure.machines if one.service and address.endswith(f":{one.service_port}"))
    daemons = [daemon for one in secure.machines for daemon in (one.master, one.service, one.agent, one.door) if daemon]
    starts = [len(daemon.read_log()) for daemon in daemons]
    rows = []
    with contextlib.ExitStack() as stack:
        context = secure.context("admin")
        probers = {name: stack.enter_context(Prober(int(daemon.address.split(":")[1]), daemon.process.pid, [], context, path))
                   for name, daemon, path in (("service", service, "/ping"), ("master", secure.leader, "/health"),
                                              ("agent", secure.agent, "/health"))}
        visitor.start()
        print(f"{'the longest turn, ms':44}" + "".join(f"{name:>10}" for name in probers) + f"{'took, s':>10}")
        for name, step in list_steps(secure, Greedy(secure, "bob", service), batch_jobs).items():
            began = time.monotonic()
            step()
            took = time.monotonic() - began
            time.sleep(2)  # for the work that follows a request
            turns = {daemon: round(prober.take()[0], 1) for daemon, prober in probers.items()}
            rows.append({"name": name, "turn_ms": turns, "took_s": round(took, 1)})
            print(f"{name:44}" + "".join(f"{turn:10.1f}" for turn in turns.values()) + f"{took:10.1f}", flush=True)
    visitor.end.set()
    visitor.join()
    slow = [f"{daemon.name}: {line}" for daemon, start in zip(daemons, starts, strict=True)
            for line in SLOW_TURN.findall(daemon.read_log()[start:])]
    slow.sort(key=lambda line: -int(re.findall(r"(\d+) of them on the processor", line)[0]))
    print(f"\n{visitor.failed} of {visitor.count} requests for ann's site failed. The daemons logged {len(slow)} slow turns.",
          *slow[:10], sep="\n")
    return {"rows": rows, "figures": {"longest_turn_ms": max(max(row["turn_ms"].values()) for row in rows), "logged_turns": len(slow),
                                      "requests": visitor.count, "failed_requests": visitor.failed}}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--quick", action="store_true", help="1,000 batch jobs, with as many elements in all")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    if os.geteuid() != 0:
        raise RuntimeError("this benchmark needs root")
    programs.require(harness.BUILD, "bin/mesos", "bin/mesos-door", "bin/mesos-master", "bin/mesos-agent", "bin/mesos-marathon")
    leftovers.become_subreaper()
    cluster = harness.Cluster()
    try:
        results = measure(Secure(cluster), 1000 if options.quick else BATCH_JOBS)
    finally:
        with programs.undisturbed():
            for complaint in cluster.close():
                print(complaint, file=sys.stderr)
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(results, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
