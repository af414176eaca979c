#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the nodes of a secure cluster cost a new leader, and whether they all return.

`mesos cluster init` makes the cluster. The nodes are those of `mesos-swarm --join`: each has its own key, and runs the agent's code
for its connections. Each scene kills the leader, and ends when all nodes and tasks are back:

  restart   a single master starts again
  failover  another of three masters is elected

Each scene runs again with the masters limited to a tenth of the machine's cores. It needs root and the cpu controller.

CPU per node counts all threads of the new leader, with its start. A bare handshake is OpenSSL's work as a server, without sockets,
with the cluster's certificates and a verified client. Memory per node is above that of an empty master, and includes the tasks.
"""

import argparse
import contextlib
import json
import os
import pathlib
import resource
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

import programs
from bench_starved import CpuGroup

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))

import harness  # noqa: E402
import leftovers  # noqa: E402
from secure import Secure  # noqa: E402

NODES_PER_SWARM = 5000  # With three masters, these take 15,000 open files.
WAIT_SECONDS = 1800
SILENCE_TIMEOUT = "10secs"  # `mesos cluster init` gives this setting to the package's masters.
TRIM_SECONDS = 5  # A master returns the memory of its handshakes to the kernel after two seconds.
COLUMNS = ("all back, s", "CPU/node, ms", "handshake, ms", "ratio", "kB/node", "5 s later", "files/node")


def measure_handshake(machine: Any) -> float:
    """Without the host's settings, OpenSSL prefers X25519, as the nodes do."""
    script = pathlib.Path(__file__).with_name("bare_handshake.py")
    return float(subprocess.check_output([sys.executable, script, machine.folder], env={**os.environ, "OPENSSL_CONF": os.devnull}))


def cpu_seconds(master: Any) -> float:
    """This includes the threads that have ended."""
    return float(programs.user_part(master.pid)[1])


class Bench:
    def __init__(self, options: argparse.Namespace, secure: Any, world: Any, cgroup: Any) -> None:
        self.options, self.secure, self.world, self.cgroup = options, secure, world, cgroup
        self.swarms: list[Any] = []
        self.figures: dict[str, float] = {}
        self.start_master(secure.init())
        self.empty_bytes = programs.resident_bytes(secure.leader.pid)
        os.environ["MESOS_MEMBERSHIP"] = secure["m1"].folder

    def start_master(self, machine: Any) -> None:
        machine.start_door()
        machine.start_master(prefix=["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.cgroup.path / "cgroup.procs")],
                             election_timeout=self.options.election_timeout, agent_silence_timeout=SILENCE_TIMEOUT)
        self.secure.masters.wait_whole()
        self.secure.wait_for_roster()

    @contextlib.contextmanager
    def nodes(self) -> Iterator[None]:
        """The nodes join once, and keep their keys for the next call."""
        count, token = self.options.nodes, self.secure.token("agent")
        masters = ",".join(master.address for master in self.secure.masters.members)
        common = ["--survive_master", "--progress=10secs", f"--timeout={WAIT_SECONDS}secs"]
        self.swarms = [programs.Swarm(self.world, masters, *common, f"--join={token}", f"--keys={self.world.path}", "--frameworks=0",
                                      f"--first={first}", f"--agents={min(NODES_PER_SWARM, count - first)}")
                       for first in range(0, count, NODES_PER_SWARM)]
        for swarm in self.swarms:
            swarm.wait_line("settled", WAIT_SECONDS)
        self.swarms.insert(0, programs.Swarm(self.world, masters, *common, "--agents=0", "--hold",
                                             f"--tasks={count * self.options.tasks}", f"--tasks_per_offer={self.options.tasks}"))
        self.swarms[0].wait_line("holding", WAIT_SECONDS)
        yield
        fallbacks = sum(swarm.finish(stop=True)["door_fallbacks"] for swarm in self.swarms)
        if fallbacks > 0:
            raise RuntimeError(f"real doors would have connected {fallbacks} times, which these figures lack")

    def wait_connected(self) -> None:
        for master in self.secure.masters.members:
            programs.wait_until(lambda pid=master.pid: len(os.listdir(f"/proc/{pid}/fd")) > self.options.nodes, WAIT_SECONDS,
                                "all nodes to connect to each master", 0.5)
            programs.wait_quiet(master.pid, 60, 0.2)

    def is_whole(self, leader: Any) -> bool:
        metrics = leader.metrics()
        return bool(metrics["master/slaves_active"] == self.options.nodes and
                    metrics["master/tasks_running"] == self.options.nodes * self.options.tasks)

    def kb_per_node(self, leader: Any) -> float:
        return float(programs.resident_bytes(leader.pid) - self.empty_bytes) / int(self.options.nodes) / 1000

    def play(self, scene: str, is_limited: bool) -> None:
        self.wait_connected()
        old = self.secure.leader
        before = {master: cpu_seconds(master) for master in self.secure.masters.others(old)}
        returns = [sum("back after" in line for line in swarm.lines) for swarm in self.swarms]
        handshake = measure_handshake(self.secure["m1"])
        began = time.monotonic()
        old.kill()
        if is_limited:
            self.cgroup.limit(self.options.cpus)
        if not before:
            old.start()
        for swarm, count in zip(self.swarms, returns, strict=True):
            swarm.wait_line("back after", WAIT_SECONDS, count + 1)
        seconds = time.monotonic() - began
        self.cgroup.lift()
        leader = self.secure.leader
        programs.wait_until(lambda: self.is_whole(leader), 60, "the leader to count all nodes and tasks", 0.5)
        cpu = (cpu_seconds(leader) - before.get(leader, 0)) / self.options.nodes
        first_kb = self.kb_per_node(leader)
        time.sleep(TRIM_SECONDS)
        row = {"seconds": seconds, "cpu_ms": 1000 * cpu, "bare_handshake_ms": 1000 * handshake, "handshakes": cpu / handshake,
               "first_kb": first_kb, "kb": self.kb_per_node(leader),
               "files": len(os.listdir(f"/proc/{leader.pid}/fd")) / self.options.nodes}
        name = scene + ("_limited" if is_limited else "")
        print(f"{name:18}" + "".join(f"{value:14.2f}" for value in row.values()), flush=True)
        self.figures |= {f"{name}_{key}": round(value, 3) for key, value in row.items()}
        if before and not is_limited and self.options.cpus > 0:
            old.start()
            self.wait_connected()
            self.secure.masters.wait_whole()

    def run(self) -> None:
        print(f"{self.options.nodes:,} nodes with {self.options.tasks} tasks each; the limit is {self.options.cpus:g} cores\n{'':18}" +
              "".join(f"{title:>14}" for title in COLUMNS), flush=True)
        for scene in ("restart", "failover"):
            if self.options.only not in (None, scene):
                continue
            while scene == "failover" and len(self.secure.machines) < 3:
                self.start_master(self.secure.join("master", None, "--ignore-settings"))
            with self.nodes():
                self.play(scene, is_limited=False)
                if self.options.cpus > 0:
                    self.play(scene, is_limited=True)


def close(cluster: Any) -> None:
    with programs.undisturbed():
        for complaint in cluster.close():
            print(complaint, file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--nodes", type=int, default=10000)
    parser.add_argument("--tasks", type=int, default=5, choices=range(1, 11), metavar="1..10", help="on each node")
    parser.add_argument("--cpus", type=float, default=len(os.sched_getaffinity(0)) / 10,
                        help="cores of all masters together in the limited scenes; 0 leaves those scenes out")
    parser.add_argument("--only", choices=("restart", "failover"))
    parser.add_argument("--election_timeout", help="of the masters, for a machine that is busy with other work")
    parser.add_argument("--quick", action="store_true", help="500 nodes")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    if options.quick:
        options.nodes = min(options.nodes, 500)
    if options.nodes < 1:
        parser.error("--nodes must be at least 1")
    if os.geteuid() != 0 or not CpuGroup().is_possible():
        raise RuntimeError("this benchmark needs root and the cpu controller")
    programs.require(harness.BUILD, "bin/mesos", "bin/mesos-door", "bin/mesos-master", "bin/mesos-swarm")
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    leftovers.become_subreaper()
    with contextlib.ExitStack() as stack:
        cgroup, cluster = stack.enter_context(CpuGroup()), harness.Cluster()
        stack.callback(close, cluster)
        world = stack.enter_context(programs.World(harness.BUILD))
        stack.callback(cgroup.lift)
        bench = Bench(options, Secure(cluster), world, cgroup)
        bench.run()
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": bench.figures}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
