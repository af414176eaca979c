#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What mesos-marathon spends on apps and arrays as the cluster grows, with the agents of mesos-swarm.

On N idle agents, one request brings N apps of three instances. Five users then each submit an array of 10 N tasks, and the clock
runs until eight tasks for each agent have started. Apart from that, one app of many instances starts on 100 agents.
A turn is CPU time, as in bench_turns.py. pool_bench.c has the same mix in one process, for larger clusters.
"""

import argparse
import json
import os
import pathlib
import statistics
import time
from collections.abc import Callable
from typing import Any

import programs
from bench_services import Marathon, app
from bench_turns import Prober, show_head

INSTANCES, USERS, TASKS_PER_AGENT = 3, 5, 8
Row = dict[str, Any]


def start_cluster(world: programs.World, agents: int, resources: str) -> tuple[programs.Master, Marathon]:
    master = programs.Master(world, "--registry=in_memory").start()
    programs.Swarm(world, f"127.0.0.1:{master.port}", f"--agents={agents}", f"--agent_resources={resources}", "--frameworks=0", "--hold",
                   "--progress=0ns")
    programs.wait_until(lambda: programs.metrics(master.port)["master/slaves_active"] == agents, 120, "the agents", 0.2)
    marathon = Marathon(world, master)
    return master, marathon.start()


def measure_start(marathon: Marathon, master: programs.Master, name: str, count: int, submit: Callable[[], Any]) -> Row:
    """The figures of the time until `count` more tasks run."""
    def count_running() -> int:
        return int(programs.metrics(master.port)["master/tasks_running"])

    def run() -> int:
        submit()
        programs.wait_until(lambda: count_running() >= before + count, 600, name, 0.02)
        return count_running() - before

    rows: list[Row] = []
    before = count_running()
    with Prober(marathon.port, marathon.process.pid, rows, path="/ping") as prober:
        time.sleep(0.1)
        started = prober.measure(name, run)
    return {**rows[0], "us_each": 1000 * rows[0]["cpu_ms"] / started}


def measure_mix(build: pathlib.Path, agents: int) -> tuple[Row, Row]:
    apps = [{**app(f"/a{number}", INSTANCES), "cpus": 0.5, "mem": 128, "portDefinitions": []} for number in range(agents)]
    arrays = [{"array": f"1-{10 * agents}", "run": {"cmd": "sleep infinity", "user": f"u{user}", "cpus": 1, "mem": 128}}
              for user in range(USERS)]
    with programs.World(build) as world:
        master, marathon = start_cluster(world, agents, "cpus:16;mem:16384;disk:1000;ports:[31000-32000]")
        return (measure_start(marathon, master, f"{agents:,} apps", INSTANCES * agents,
                              lambda: marathon.ask("PUT", "/v2/apps", apps)),
                measure_start(marathon, master, f"{USERS} arrays on {agents:,} agents", TASKS_PER_AGENT * agents,
                              lambda: [marathon.ask("POST", "/v1/runs", array) for array in arrays]))


def measure_one_app(build: pathlib.Path, instances: int) -> Row:
    with programs.World(build) as world:
        master, marathon = start_cluster(world, 100, "cpus:16;mem:16384;disk:1000;ports:[30000-32000]")
        return measure_start(marathon, master, f"one app of {instances:,} instances", instances,
                             lambda: marathon.ask("POST", "/v2/apps", app("big", instances)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=os.environ.get("MESETA_BUILD", "build"), type=lambda path: pathlib.Path(path).resolve())
    parser.add_argument("--agents", type=int, default=10000, help="of the larger cluster; the smaller has a tenth")
    parser.add_argument("--runs", type=int, default=3, help="the ratios are medians of so many")
    parser.add_argument("--quick", action="store_true", help="1,000 agents, once")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    agents, count = (1000, 1) if options.quick else (options.agents, options.runs)
    programs.require(options.build, "bin/mesos-master", "bin/mesos-swarm", "bin/mesos-marathon")
    runs = []
    for number in range(count):
        show_head(f"run {number + 1}")
        small, large = measure_mix(options.build, agents // 10), measure_mix(options.build, agents)
        few, many = measure_one_app(options.build, agents), measure_one_app(options.build, 10 * agents)
        runs.append({"instance_ratio": large[0]["us_each"] / small[0]["us_each"], "instance_us": large[0]["us_each"],
                     "task_ratio": large[1]["us_each"] / small[1]["us_each"], "task_us": large[1]["us_each"],
                     "one_app_ratio": many["took_ms"] / few["took_ms"], "longest_turn_ms": max(row["turn_ms"] for row in large)})
    figures = {name: round(statistics.median(run[name] for run in runs), 2) for name in runs[0]}
    print(*(f"{name}: {value}" for name, value in figures.items()), sep="\n")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
