#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How soon an app runs on a cluster that is full of scavenger jobs, beyond their grace period.

The jobs ignore SIGTERM, so each victim takes its whole grace period, and more jobs wait in the queue. The time runs from the start of
`mesos app deploy` until the app's program has written a file. Each app stays, so the next one has to preempt other jobs.
It needs root.
"""

import argparse
import json
import os
import pathlib
import signal
import statistics
import subprocess
import tempfile
import time

import bench_arrays
import programs
from bench_arrays import netns  # its import has added tests/system to the path


def await_files(directory: pathlib.Path, pattern: str, count: int) -> None:
    deadline = time.monotonic() + 180
    while len(list(directory.glob(pattern))) < count:
        if time.monotonic() > deadline:
            raise RuntimeError(f"fewer than {count} tasks have written {pattern}")
        time.sleep(0.01)


def measure(environment: dict[str, str], directory: pathlib.Path, options: argparse.Namespace) -> list[float]:
    def mesos(*words: str) -> None:
        subprocess.run([str(options.build / "bin/mesos"), *words], env=environment, cwd=directory, stdout=subprocess.DEVNULL, check=True)

    slots = options.nodes * options.slots
    mesos("job", "submit", "--qos=scavenger", f"--grace={options.grace}secs", "-n", str(10 * slots), "--cpus=1", "--mem=32MB", "--",
          "sh", "-c", f"trap '' TERM; touch {directory}/job-$MESOS_JOB_INDEX; exec sleep 1000")
    await_files(directory, "job-*", slots)
    delays = []
    for number in range(options.runs):
        name = f"app-{number}"
        app = {"id": name, "cmd": f"touch {directory}/{name}; exec sleep 1000", "cpus": 2, "mem": 32}
        (directory / "app.json").write_text(json.dumps(app), encoding="utf-8")
        start = time.monotonic()
        mesos("app", "deploy", "app.json")
        await_files(directory, name, 1)
        delays.append(time.monotonic() - start - options.grace)
        print(f"{name} ran {delays[-1]:.2f} s after the grace period", flush=True)
    return delays


def shut_agents_down(world: programs.World) -> None:
    """After SIGTERM, an agent would leave its tasks running."""
    agents = [process for process in world.processes if process.args[0].endswith("mesos-agent")]
    for agent in agents:
        agent.send_signal(signal.SIGUSR1)
    for agent in agents:
        agent.wait(180)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=os.environ.get("MESETA_BUILD", "build-release"))
    parser.add_argument("--grace", type=int, default=5, help="of the jobs, in seconds")
    parser.add_argument("--quick", action="store_true", help="one app instead of seven")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args(namespace=argparse.Namespace(nodes=3, slots=8))
    options.build, options.runs = options.build.resolve(), 1 if options.quick else 7
    programs.require(options.build, "bin/mesos-master", "bin/mesos-agent", "bin/mesos-marathon", "bin/mesos")
    if not netns.is_possible():
        raise RuntimeError("this benchmark needs root and network namespaces")
    with tempfile.TemporaryDirectory(prefix="meseta-bench-", dir="/dev/shm") as options.runtime, netns.Network(), \
            programs.World(options.build) as world:
        try:
            delays = measure(bench_arrays.start_meseta(world, options, []), pathlib.Path(world.path), options)
        finally:
            shut_agents_down(world)
    figures = {"median_s": statistics.median(delays), "longest_s": max(delays)}
    print(f"beyond the grace period: {figures['median_s']:.2f} s in the median, {figures['longest_s']:.2f} s at most")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures, "delays": delays}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
