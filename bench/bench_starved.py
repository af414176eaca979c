#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A master that is short of processors: what it loses, and how soon it is well again.

mesos-swarm keeps every slot of a cluster busy with tasks that end and are replaced. The benchmark measures the CPU time
that the master needs for this, limits it to a part of that with a control group, and lifts the limit again.

No agent and no task may be lost. It needs root and the cpu controller.
The master has recovered once five checks in a row pass: it responds within a second, has all agents and frameworks, and runs nine
tenths of the former number of tasks.
"""

import argparse
import json
import os
import pathlib
import re
import time

import programs

TASKS_PER_AGENT = 10  # as many as an agent of the swarm has room for
CGROUPS = pathlib.Path("/sys/fs/cgroup")
WELL_SECONDS_MAX = 60
WELL_SAMPLES = 5  # in a row, a second apart


class CpuGroup:
    """A control group of version 1 or 2 that exists for one measurement."""

    def __init__(self):
        self.is_v2 = (CGROUPS / "cgroup.controllers").exists()
        self.path = (CGROUPS if self.is_v2 else CGROUPS / "cpu") / f"meseta-bench-{os.getpid()}"

    def is_possible(self):
        if self.is_v2 and "cpu" not in (CGROUPS / "cgroup.subtree_control").read_text(encoding="ascii").split():
            return False
        return os.access(self.path.parent / "cgroup.procs", os.W_OK)

    def __enter__(self):
        self.path.mkdir()
        return self

    def __exit__(self, *_):
        with programs.undisturbed():
            self.path.rmdir()

    def write(self, name, text):
        (self.path / name).write_text(str(text), encoding="ascii")

    def limit(self, cpus):
        """Returns the limit that was set. The kernel grants at least 1 ms in a period of at most 1 s."""
        period = int(min(max(100_000, 1000 / cpus), 1_000_000))
        quota = max(int(cpus * period), 1000)
        if self.is_v2:
            self.write("cpu.max", f"{quota} {period}")
        else:
            self.write("cpu.cfs_period_us", period)
            self.write("cpu.cfs_quota_us", quota)
        return quota / period

    def lift(self):
        self.write(*(("cpu.max", "max") if self.is_v2 else ("cpu.cfs_quota_us", -1)))


def count_tasks(swarm, state):
    """The tasks that are "running" or have "ended", from the swarm's last line of progress."""
    return next(int(found[1]) for line in reversed(swarm.lines[:]) if (found := re.search(rf" {state} (\d+) ", line)))


def watch(master, swarm, seconds):
    """The master's processors, and the tasks that end per second."""
    began, cpu, ended = time.monotonic(), master.cpu(), count_tasks(swarm, "ended")
    time.sleep(seconds)
    took = time.monotonic() - began
    return (master.cpu() - cpu) / took, (count_tasks(swarm, "ended") - ended) / took


def is_well(options, master, running):
    """It answers within a second, has all agents and frameworks, and runs at least that many tasks."""
    try:
        seen = json.loads(programs.get(master.port, "/metrics/snapshot", timeout=1))
    except OSError:
        return False
    return (seen["master/slaves_active"] == options.agents and seen["master/frameworks_active"] == options.frameworks
            and seen["master/tasks_running"] >= running)


def wait_well(options, master, running, seconds):
    """The seconds until the master is well and stays so, or None."""
    began, good = time.monotonic(), []
    while good or time.monotonic() - began < seconds:
        good = good + [time.monotonic() - began] if is_well(options, master, running) else []
        if len(good) == WELL_SAMPLES:
            return good[0]
        time.sleep(1)
    return None


def measure(options):
    slots = options.agents * TASKS_PER_AGENT
    tasks = int(slots * (2 + 2 * (options.starve + 200) / options.task_seconds))  # more than can end
    with CpuGroup() as group, programs.World(options.build) as world:
        master = programs.Master(world, "--no-publish_per_framework_metrics").start()
        group.write("cgroup.procs", master.pid)
        swarm = programs.Swarm(
            world, f"127.0.0.1:{master.port}", f"--agents={options.agents}", f"--frameworks={options.frameworks}",
            f"--tasks={tasks}", f"--task_duration={options.task_seconds}secs", "--survive_master", "--timeout=1hrs")
        swarm.wait_line("settled", 120)
        if wait_well(options, master, slots / 2, 60) is None:
            raise RuntimeError("the cluster did not fill up")
        needed, rate = watch(master, swarm, options.measure)
        running = count_tasks(swarm, "running")
        given = group.limit(needed * options.part)
        print(f"The master needs {needed:.3f} processors for {rate:,.0f} tasks a second. It gets {given:.4f} for "
              f"{options.starve} s.", flush=True)
        try:
            _, starved_rate = watch(master, swarm, options.starve)
        finally:
            group.lift()
        well = wait_well(options, master, 0.9 * running, WELL_SECONDS_MAX)
        seen = programs.metrics(master.port)
        log = master.log_path.read_text(encoding="utf-8", errors="replace")
        swarm.process.kill()
    return {
        "agents": options.agents, "frameworks": options.frameworks, "tasks": running, "starved_seconds": options.starve,
        "cpus_needed": round(needed, 4), "cpus_given": round(given, 4), "tasks_per_second": round(rate, 1),
        "starved_tasks_per_second": round(starved_rate, 1),
        "longest_turn_ms": max(map(int, re.findall(r"A turn of the loop took (\d+) ms", log)), default=None),
        "links_broken": len(re.findall(r"Agent link \S+ is closed", log)),
        "frameworks_disconnected": int(seen["master/messages_reregister_framework"]),
        "agents_lost": int(seen["master/slave_removals"]),
        "tasks_lost": int(sum(seen["master/tasks_" + state] for state in ("lost", "gone", "dropped", "unreachable"))),
        "seconds_until_well": None if well is None else round(well, 1)}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=os.environ.get("MESETA_BUILD", "build"),
                        type=lambda path: pathlib.Path(path).resolve(), help="the build directory")
    parser.add_argument("--agents", type=int, default=10000, help="each has a connection and runs ten tasks")
    parser.add_argument("--frameworks", type=int, help="default: a tenth of the agents")
    parser.add_argument("--task_seconds", type=float, default=60, help="how long a task runs, on average")
    parser.add_argument("--part", type=float, default=0.1, help="of the CPU time that it needs, the master gets this")
    parser.add_argument("--measure", type=int, default=15, help="seconds of measuring what the master needs")
    parser.add_argument("--starve", type=int, default=180, help="seconds under the limit")
    parser.add_argument("--quick", action="store_true", help="500 agents, and too short for a timeout to expire")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    if options.quick:
        options.agents, options.measure, options.starve = 500, 3, 5
    options.frameworks = options.frameworks or max(options.agents // 10, 1)
    programs.require(options.build, "bin/mesos-master", "bin/mesos-swarm")
    if not CpuGroup().is_possible():
        print("left out: it needs root and the cpu controller of control groups")
        return
    result = measure(options)
    for name, value in result.items():
        print(f"{name.replace('_', ' '):28}{'-' if value is None else format(value, ','):>10}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(result) + "\n", encoding="utf-8")
    if result["agents_lost"] or result["tasks_lost"] or result["seconds_until_well"] is None:
        raise RuntimeError(f"the master lost agents or tasks, or was not well within {WELL_SECONDS_MAX} s")


if __name__ == "__main__":
    programs.run_main(main)
