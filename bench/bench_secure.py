#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Command tasks per second in a secure cluster, to those in an open one.

Both clusters have one master with a group of its own, and one agent. The secure one is made by `mesos cluster init` and `join`, and
has its doors. The same framework runs in both as the ordinary user ann, who is a member with a pass in the secure one. Runs take
turns, and the ratio is the median of the pairs' ratios. It needs root.
"""

import argparse
import contextlib
import json
import os
import pathlib
import statistics
import sys
from collections.abc import Iterator
from typing import Any

import programs

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))

import harness  # noqa: E402
import leftovers  # noqa: E402
from secure import Secure  # noqa: E402

IN_FLIGHT = 64
WARM_TASKS = 20
AGENT_FLAGS = {"resources": "cpus:64;mem:65536;disk:65536"}


class Side:
    """One of the two clusters, and its runs."""

    def __init__(self, people: Secure, master: Any, agent: Any, membership: str) -> None:
        self.people, self.master, self.agent, self.membership = people, master, agent, membership
        self.rates: list[float] = []
        self.master_us: list[float] = []

    def run(self, tasks: int) -> tuple[float, float]:
        """Tasks per second, and the master's CPU time for each in µs."""
        before = programs.wait_quiet(self.master.process.pid)
        done = self.people.run("ann", os.path.join(harness.BUILD, "bench", "task_bench"), f"--master={self.master.address}",
                               f"--tasks={tasks}", f"--in_flight={IN_FLIGHT}", environment={"MESOS_MEMBERSHIP": self.membership},
                               timeout=180)
        if done.returncode != 0:  # tasks that fail are quick, and would flatter
            raise RuntimeError(f"task_bench ended with status {done.returncode}: {done.stderr.strip()}")
        programs.wait_until(lambda: not leftovers.find_descendants(self.agent.process.pid), 30, "the last containers to go", 0.02)
        used = programs.wait_quiet(self.master.process.pid) - before
        return json.loads(done.stdout)["tasks_per_second"], 1e6 * used / tasks

    def measure(self, tasks: int) -> None:
        rate, master_us = self.run(tasks)
        self.rates.append(rate)
        self.master_us.append(master_us)


@contextlib.contextmanager
def start_both() -> Iterator[tuple[Side, Side]]:
    """The open cluster and the secure one."""
    cluster = harness.Cluster()
    try:
        secure = Secure(cluster)
        port = harness.find_port()
        master = cluster.start_master(registry="replicated_log", port=port, masters=f"127.0.0.1:{port}", prefix=secure.prefix)
        agent = cluster.start_agent(master, prefix=secure.prefix, **AGENT_FLAGS)
        secure.start(people=("ann",), agent_flags=AGENT_FLAGS)
        yield Side(secure, master, agent, ""), Side(secure, secure.leader, secure.agent, secure["m1"].folder)
    finally:
        with programs.undisturbed():
            for complaint in cluster.close():
                print(complaint, file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--tasks", type=int, default=1000, help="in each run")
    parser.add_argument("--runs", type=int, default=5, help="in each cluster")
    parser.add_argument("--quick", action="store_true", help="one run of 200 tasks")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    if options.quick:
        options.tasks, options.runs = min(options.tasks, 200), 1
    if options.tasks < 1 or options.runs < 1:
        parser.error("--tasks and --runs must be at least 1")
    if os.geteuid() != 0:
        raise RuntimeError("this benchmark needs root")
    programs.require(harness.BUILD, "bin/mesos", "bin/mesos-door", "bin/mesos-master", "bin/mesos-agent", "bench/task_bench")
    leftovers.become_subreaper()
    with start_both() as (plain, secure):
        for side in plain, secure:
            side.run(WARM_TASKS)
        for number in range(options.runs):
            for side in (plain, secure) if number % 2 == 0 else (secure, plain):
                side.measure(options.tasks)
    ratios = [ours / theirs for ours, theirs in zip(secure.rates, plain.rates, strict=True)]
    figures = {"rate_ratio": round(statistics.median(ratios), 3)}
    print(f"{'':10}{'tasks per second':>18}{'CPU of the master per task, µs':>34}")
    for name, side in ("open", plain), ("secure", secure):
        rate, master_us = statistics.median(side.rates), statistics.median(side.master_us)
        figures |= {f"{name}_tasks_per_second": round(rate, 1), f"{name}_master_us_per_task": round(master_us, 1)}
        print(f"{name:10}{rate:18,.1f}{master_us:34,.0f}")
    print(f"\nsecure to open: {figures['rate_ratio']:.2f}; the pairs range from {min(ratios):.2f} to {max(ratios):.2f}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures, "ratios": ratios}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
