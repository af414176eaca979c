#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Three masters in a group, beside three masters on three ZooKeeper servers: failovers, and writes of the registry.

  leader  from kill -9 of the leader until another master has read the registry and answers
  agents  from then until all simulated agents, with five tasks each, are registered again
  write   one change of a weight, from the request to its answer, on a connection that stays open

Both clusters run at the same time, on one disk and with the default timeouts. Their writes alternate in blocks.
"""

import argparse
import contextlib
import http.client
import json
import os
import pathlib
import statistics
import sys
import time

import programs

BLOCK = 50  # writes in a row to one cluster
WARM_UP = 2000  # writes that are not counted; the JVM compiles meanwhile


def serves(master):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", master.port, timeout=10)) as connection:
        connection.request("GET", "/maintenance/schedule")
        return connection.getresponse().status == 200


class Cluster:
    """`url`: ZooKeeper's, or None for a group."""

    def __init__(self, world, name, url):
        ports = [programs.free_port() for _ in range(3)]
        self.world, self.name = world, name
        self.url = url or ",".join(f"127.0.0.1:{port}" for port in ports)
        flags = [f"--zk={url}", "--quorum=2"] if url else [f"--masters={self.url}"]
        self.masters = [programs.Master(world, *flags, name=f"{name}-{port}", port=port).start() for port in ports]
        self.leader, self.writes = None, []
        self.wait_leader(self.masters)

    def wait_leader(self, among):
        """Returns when it was seen to serve."""
        def find():
            self.leader = next(filter(serves, among), None)
            return self.leader
        return programs.wait_until(find, 60, "a leader", 0.005)

    def write(self, count):
        """Returns the seconds that each write took."""
        times = []
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.leader.port, timeout=30)) as connection:
            connection.connect()
            for number in range(count):
                body = json.dumps([{"role": "any", "weight": 2 + number}]).encode()
                began = time.monotonic()
                connection.request("PUT", "/weights", body)
                answer = connection.getresponse()
                answer.read()
                times.append(time.monotonic() - began)
                if answer.status != 200:
                    raise RuntimeError(f"{self.name}: a write got the status {answer.status}")
        return times

    def fail_over(self, agents, deaths):
        """Returns the seconds for a leader, and those for its agents."""
        swarm = programs.Swarm(self.world, self.url, f"--agents={agents}", f"--connections={agents}", f"--tasks={5 * agents}",
                               "--frameworks=3", "--hold", "--survive_master", "--progress=0ns", "--timeout=10mins")
        swarm.wait_line("holding", 120)
        moments = []
        for death in range(deaths):
            time.sleep(1 + death * 0.013)  # the last one has rejoined, and the kill falls anywhere between two pings
            old, died = self.leader, time.monotonic()
            old.kill()
            moments.append((died, self.wait_leader([master for master in self.masters if master is not old])))
            swarm.wait_line("back after", 120, death + 1)
            old.start()
        failovers = swarm.finish(stop=True)["failovers"]
        if len(failovers) != deaths:
            raise RuntimeError(f"{self.name}: {deaths} kills caused {len(failovers)} failovers")
        return [led - died for died, led in moments], [max(f["agents_at"] - led, 0) for f, (_, led) in zip(failovers, moments)]


def start_zookeeper(stack):
    """Returns its URL, or None if it is not installed."""
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))
    import zookeeper  # pylint: disable=import-outside-toplevel
    if not zookeeper.is_installed():
        print("ZooKeeper is not installed: only the group is measured")
        return None
    with programs.undisturbed():
        ensemble = zookeeper.ZooKeeper(3)
        stack.callback(ensemble.close)
    return ensemble.url()


def measure(options, clusters):
    figures = {}
    for cluster in clusters:
        cluster.write(100 if options.quick else WARM_UP)
    for _ in range(options.writes // BLOCK):
        for cluster in clusters:
            cluster.writes += cluster.write(BLOCK)
    print(f"{options.agents:,} agents\n{'':10}{'kills':>6}{'leader p50, s':>15}{'most':>8}{'agents p50, s':>15}{'most':>8}"
          f"{'write p50, ms':>15}{'p99':>8}")
    for cluster in clusters:
        deaths = options.runs if cluster.name == "group" else options.zookeeper_runs
        leader, agents = cluster.fail_over(options.agents, deaths)
        row = {"leader_seconds": statistics.median(leader), "leader_seconds_most": max(leader),
               "agents_seconds": statistics.median(agents), "agents_seconds_most": max(agents),
               "write_ms": 1000 * statistics.median(cluster.writes),
               "write_ms_p99": 1000 * statistics.quantiles(cluster.writes, n=100)[98]}
        print(f"{cluster.name:10}{deaths:6}" + "".join(f"{value:{width}.3f}" for value, width in zip(row.values(), (15, 8) * 3)), flush=True)
        figures |= {f"{cluster.name}_{name}": round(value, 3) for name, value in row.items()}
    if len(clusters) > 1:
        figures["write_ratio"] = round(figures["group_write_ms"] / figures["zookeeper_write_ms"], 2)
        print(f"A write of the group takes {figures['write_ratio']} times as long as with ZooKeeper (target ≤ 1)")
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=os.environ.get("MESETA_BUILD", "build"),
                        type=lambda path: pathlib.Path(path).resolve(), help="the build directory")
    parser.add_argument("--agents", type=int, default=1000)
    parser.add_argument("--runs", type=int, default=11, help="kills of the group's leader")
    parser.add_argument("--zookeeper_runs", type=int, default=3, help="the same with ZooKeeper; 0: it is left out")
    parser.add_argument("--writes", type=int, default=1000)
    parser.add_argument("--quick", action="store_true", help="100 agents, three kills, no ZooKeeper")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    if options.quick:
        options.agents, options.runs, options.zookeeper_runs, options.writes = 100, 3, 0, 200
    programs.require(options.build, "bin/mesos-master", "bin/mesos-swarm")
    with contextlib.ExitStack() as stack:
        url = start_zookeeper(stack) if options.zookeeper_runs > 0 else None
        world = stack.enter_context(programs.World(options.build))
        figures = measure(options, [Cluster(world, "group", None)] + ([Cluster(world, "zookeeper", url)] if url else []))
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
