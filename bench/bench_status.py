#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How long `mesos status` takes in a large cluster.

A real master and a real mesos-marathon hold the simulated agents of mesos-swarm, with one instance on each. The command is timed from
its start to its end: while all is well, with --may-stop, and after all agents have died at once. Each figure is the median of the
rounds, with the longest beside it. --may-stop names three hosts. Agents share addresses, so it has to weigh up to 300.
A run whose answer is wrong fails the benchmark.
"""

import argparse
import json
import os
import pathlib
import statistics
import subprocess
import time
import urllib.request
from typing import Any

import programs

APP_SIZE = 100  # instances


class Cluster:
    def __init__(self, world: programs.World, agents: int) -> None:
        self.world, self.port = world, programs.free_port()
        self.master = programs.Master(world).start()
        self.address = f"127.0.0.1:{self.master.port}"
        self.swarm = programs.Swarm(world, self.address, f"--agents={agents}", f"--connections={max(agents // 100, 1)}",
                                    "--frameworks=0", "--tasks=0", "--hold", "--progress=0ns", "--timeout=30mins")
        programs.wait_until(lambda: programs.metrics(self.master.port)["master/slaves_active"] == agents, 300, "the agents", 0.2)
        log_path = world.path / "service.log"
        with open(log_path, "ab") as log:
            service = world.start(world.bin / "mesos-marathon", f"--master={self.address}", "--http_address=127.0.0.1",
                                  f"--http_port={self.port}", f"--work_dir={world.path / 'service'}", stdout=log, stderr=log)
        programs.wait_serving(service, lambda: programs.get(self.port, "/v2/deployments") is not None, log_path, "mesos-marathon")

    def deploy(self, instances: int) -> None:
        apps = [{"id": f"/app{n}", "cmd": "sleep 100000", "cpus": 0.1, "mem": 16, "portDefinitions": [], "instances": APP_SIZE,
                 "constraints": [["hostname", "UNIQUE"]]} for n in range(instances // APP_SIZE)]
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}/v2/apps", json.dumps(apps).encode(),
                                         {"Content-Type": "application/json"}, method="PUT")
        urllib.request.urlopen(request, timeout=60).close()
        programs.wait_until(lambda: programs.get(self.port, "/v2/deployments") == b"[]", 600, "the instances", 0.5)

    def ask(self, *words: str) -> tuple[float, int, Any]:
        """Its seconds, its exit status and its answer."""
        began = time.monotonic()
        done = subprocess.run([self.world.bin / "mesos", "status", f"--master={self.address}", "-o", "json", *words], check=False,
                              capture_output=True, text=True, env={**os.environ, "HOME": str(self.world.path)}, timeout=60)
        if not done.stdout:
            raise RuntimeError(f"mesos status has failed: {done.stderr.strip()}")
        return time.monotonic() - began, done.returncode, json.loads(done.stdout)

    def measure(self, name: str, rounds: int, is_right: Any, *words: str) -> dict[str, float]:
        programs.wait_until(lambda: is_right(self.ask(*words)[2]), 120, f"the right answer for '{name}'", 0.5)
        seconds = []
        for _ in range(rounds):
            took, _, answer = self.ask(*words)
            if not is_right(answer):
                raise RuntimeError(f"a wrong answer for '{name}': {answer}")
            seconds.append(took)
            time.sleep(0.1)  # so that the rounds meet the daemons' own surveys
        print(f"{name:<16}{1000 * statistics.median(seconds):>12.1f}{1000 * max(seconds):>13.1f}", flush=True)
        return {"median_ms": round(1000 * statistics.median(seconds), 1), "longest_ms": round(1000 * max(seconds), 1)}


def count_absent(answer: Any) -> int:
    return sum(answer["counts"].get(kind, 0) for kind in ("agent_disconnected", "agent_unreachable"))


def names_the_apps(answer: Any, tasks: list[Any]) -> bool:
    """Whether each app with a task on the machines has its finding, of the right kind."""
    agents = set(answer["agents"])
    there = {task["appId"] for task in tasks if task["slaveId"] in agents}
    elsewhere = {task["appId"] for task in tasks if task["slaveId"] not in agents}
    found = {one["text"].split()[0]: one["kind"] for one in answer["findings"] if one["kind"] != "quorum"}
    return bool(there) and found == {app: "instances" if app in elsewhere else "only_instance" for app in there}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default=os.environ.get("MESETA_BUILD", "build-release"))
    parser.add_argument("--agents", type=int, help="10,000, or 300 with --quick; at least 100")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json", help="the file for the results")
    options = parser.parse_args()
    agents, rounds = options.agents or (300 if options.quick else 10000), 5 if options.quick else 30
    if agents < APP_SIZE:
        parser.error(f"--agents must be at least {APP_SIZE}")
    programs.require(options.build, "bin/mesos", "bin/mesos-master", "bin/mesos-marathon", "bin/mesos-swarm")
    result: dict[str, Any] = {"agents": agents, "rounds": rounds}
    with programs.World(options.build) as world:
        cluster = Cluster(world, agents)
        cluster.deploy(agents)
        print(f"{agents:,} agents\n{'':<16}{'median, ms':>12}{'longest, ms':>13}")
        result["well"] = cluster.measure("all is well", rounds, lambda answer: answer["state"] == "well")
        tasks = json.loads(programs.get(cluster.port, "/v2/tasks"))["tasks"]
        hosts = sorted({task["host"] for task in tasks})
        flags = [f"--may-stop={host}" for host in (hosts[0], hosts[len(hosts) // 2], hosts[-1])]
        result["may_stop"] = cluster.measure("--may-stop", rounds, lambda answer: names_the_apps(answer, tasks), *flags)
        cluster.swarm.process.kill()
        result["all_down"] = cluster.measure("all agents down", rounds, lambda answer: count_absent(answer) == agents)
    result["longest_ms"] = max(result[name]["longest_ms"] for name in ("well", "all_down"))
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(result, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
