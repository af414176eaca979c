#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a scheduler on Mesos' Java library costs, beside the same one in C.

Both launch tasks as fast as offers come, on an agent of mesos-swarm whose tasks end at once. Java's has its first tasks for
warming up: they are told apart, since a JVM compiles what it runs often. Rounds of both take turns; CPU time of the
framework's process alone is compared.
"""

import argparse
import json
import os
import pathlib
import statistics
import subprocess
import sys

import programs

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))
import java  # pylint: disable=wrong-import-position

TARGET = 2
COMMAND = "sleep 0"
VERSIONS = ["1.4.3", "1.11.0"]  # Spark's, and the newest


def ticks(pid):
    """User and system time, with that of threads that have ended."""
    stat = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rsplit(")", 1)[1].split()
    return (int(stat[11]) + int(stat[12])) / programs.TICK


class JavaScheduler:
    """tests/system/jvm/Launches.java."""

    def __init__(self, world, classes, version, master, library):
        try:
            class_path = classes.class_path(version)
        except AssertionError as error:
            raise RuntimeError(error) from None
        command = ["java", "-Xmx512m", *java.NEW_OPTIONS, "-cp", class_path, "Launches", master, COMMAND]
        with programs.undisturbed():
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                            env={**os.environ, "MESOS_NATIVE_JAVA_LIBRARY": str(library)})
            world.processes.append(self.process)
        self.expect("registered")

    def expect(self, words):
        line = self.process.stdout.readline()
        if line.strip() != words:
            raise RuntimeError(f"the scheduler in Java said '{line.strip()}' instead of '{words}'")

    def run(self, tasks):
        """CPU seconds of so many tasks."""
        before = ticks(self.process.pid)
        self.process.stdin.write(f"{tasks}\n")
        self.process.stdin.flush()
        self.expect("done")
        return ticks(self.process.pid) - before


def run_in_c(world, master, tasks):
    """bench/task_bench.c, from its start to its end."""
    process = world.start(world.bench / "task_bench", f"--master={master}", f"--tasks={tasks}", "--in_flight=100000",
                          f"--command={COMMAND}", stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if status != 0:
        raise RuntimeError(f"the scheduler in C ended with status {process.returncode}")
    return usage.ru_utime + usage.ru_stime


def measure(options, version):
    with programs.World(options.build) as world:
        master = programs.Master(world, "--registry=in_memory").start()
        address = f"127.0.0.1:{master.port}"
        programs.Swarm(world, address, "--agents=1", "--frameworks=0", "--progress=0ns",
                       "--agent_resources=cpus:10;mem:102400")
        programs.wait_until(lambda: programs.metrics(master.port)["master/slaves_active"] == 1, 20, "the agent")
        classes = java.Programs(str(world.path / "classes"))
        scheduler = JavaScheduler(world, classes, version, address, options.build / "src" / "tools" / "libmesos" / "libmesos.so")
        first = scheduler.run(options.warm_up)
        pairs = [(scheduler.run(options.tasks), run_in_c(world, address, options.tasks)) for _ in range(options.rounds)]
        scheduler.process.stdin.close()
        scheduler.process.wait(30)
    in_java, in_c = (statistics.median(values) for values in zip(*pairs))
    return {"version": version, "first_us": round(1e6 * first / options.warm_up, 1), "java_us": round(1e6 * in_java / options.tasks, 1),
            "c_us": round(1e6 * in_c / options.tasks, 1), "ratio": round(statistics.median(a / b for a, b in pairs), 2)}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda path: pathlib.Path(path).resolve(), default=os.environ.get("MESETA_BUILD", "build-release"))
    parser.add_argument("--json")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--tasks", type=int, default=50000, help="of a round")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--warm_up", type=int, default=100000, help="tasks before the rounds")
    options = parser.parse_args()
    if options.quick:
        options.tasks, options.rounds, options.warm_up = 20000, 3, 40000
    programs.require(options.build, "bin/mesos-master", "bin/mesos-swarm", "bench/task_bench", "src/tools/libmesos/libmesos.so")
    print(f"{'Mesos jar':>10}{'Java, µs of CPU per task':>26}{'C':>8}{'ratio':>8}{'while warming up, µs':>23}")
    rows = []
    for version in VERSIONS:
        rows.append(measure(options, version))
        r = rows[-1]
        print(f"{r['version']:>10}{r['java_us']:26.1f}{r['c_us']:8.1f}{r['ratio']:8.2f}{r['first_us']:23.1f}", flush=True)
    worst = max(r["ratio"] for r in rows)
    print(f"target: at most {TARGET}; {'met' if worst <= TARGET else 'not met'}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"rows": rows, "figures": {"cpu_ratio": worst}}, indent=2) + "\n",
                                              encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
