#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The same Spark jobs on a cluster of ours and on Spark's own standalone cluster: pi, and a word count with a join over a file made
on the spot.

Both have two executors with one core each, on this machine, and take turns; a job is timed from spark-submit to its end. For ours it
is also told when the first executor's command ran: from the framework's subscription on, which is a little before its first offer.
"""

import argparse
import json
import os
import pathlib
import random
import statistics
import subprocess
import sys
import time

import programs

HERE = pathlib.Path(__file__).resolve().parent
HOME = HERE.parent / ".venv" / "lib" / f"python{sys.version_info[0]}.{sys.version_info[1]}" / "site-packages" / "pyspark"
JAVA_HOME, PYTHON = "/usr/lib/jvm/default-java", "/usr/bin/python3"  # as in docs/packages/spark.md
MEMORY = "700m"
WORDS = 1000


def make_data(path, size):
    """So many bytes of words, in 16 files, and a number for each word."""
    names = [f"word{i}" for i in range(WORDS)]
    draw = random.Random(1)
    for folder in "words", "lengths":
        (path / folder).mkdir()
    (path / "lengths" / "all").write_text("".join(f"{name} {len(name)}\n" for name in names), encoding="ascii")
    lines = "".join(" ".join(draw.choices(names, k=10)) + "\n" for _ in range(10000))
    for part in range(16):
        with open(path / "words" / str(part), "w", encoding="ascii") as file:
            for _ in range(max(1, size // 16 // len(lines))):
                file.write(lines)


class Spark:
    """Where its programs run: all on loopback, with their files below the world's folder."""

    def __init__(self, world, options):
        self.world, self.options = world, options
        self.environment = {**os.environ, "SPARK_HOME": str(HOME), "SPARK_LOCAL_IP": "127.0.0.1", "JAVA_HOME": JAVA_HOME, "PYSPARK_PYTHON": PYTHON,
                            "SPARK_LOCAL_DIRS": str(world.path), "SPARK_LOG_DIR": str(world.path),
                            "MESOS_NATIVE_JAVA_LIBRARY": str(options.build / "src" / "tools" / "libmesos" / "libmesos.so")}

    def start(self, *words):
        with open(self.world.path / "spark.log", "ab") as log:
            return self.world.start(HOME / "bin" / "spark-class", *words, env=self.environment, stdout=log, stderr=log)

    def run(self, master, *job):
        """Seconds; and what it printed."""
        settings = {"spark.executor.memory": "512m", "spark.executor.cores": "1", "spark.cores.max": "2", "spark.ui.enabled": "false",
                    "spark.driver.host": "127.0.0.1", "spark.mesos.executor.home": str(HOME), "spark.local.dir": str(self.world.path),
                    "spark.scheduler.minRegisteredResourcesRatio": "1.0", "spark.mesos.executor.memoryOverhead": "188",
                    "spark.executorEnv.JAVA_HOME": JAVA_HOME}
        words = [HOME / "bin" / "spark-submit", "--master", master]
        for name, value in settings.items():
            words += ["--conf", f"{name}={value}"]
        began = time.monotonic()
        done = subprocess.run([*words, HERE / "spark_job.py", *job], env=self.environment, capture_output=True, text=True,
                              cwd=self.world.path, check=False)
        took = time.monotonic() - began
        result = next((line for line in done.stdout.splitlines() if line.startswith("RESULT")), None)
        if done.returncode != 0 or result is None:
            raise RuntimeError(f"the job failed on {master}: {done.stderr[-2000:]}")
        return took, result


def start_standalone(spark):
    """Spark's own master and two workers."""
    port, ports = programs.free_port(), [programs.free_port() for _ in range(3)]
    spark.start("org.apache.spark.deploy.master.Master", "--host", "127.0.0.1", "--port", str(port), "--webui-port", str(ports[0]))
    address = f"spark://127.0.0.1:{port}"
    for web in ports[1:]:
        spark.start("org.apache.spark.deploy.worker.Worker", "--host", "127.0.0.1", "--cores", "1", "--memory", MEMORY, "--webui-port",
                    str(web), "--work-dir", str(spark.world.path / str(web)), address)
    state = f"http://127.0.0.1:{ports[0]}/json/"
    programs.wait_until(lambda: json.loads(programs.get(ports[0], "/json/"))["aliveworkers"] == 2, 300, f"the workers ({state})")
    return address


def start_ours(spark):
    master = programs.Master(spark.world, "--registry=in_memory").start()
    for number in range(2):
        name = f"agent-{number}"
        with open(spark.world.path / (name + ".log"), "ab") as log:
            spark.world.start(spark.world.bin / "mesos-agent", f"--master=127.0.0.1:{master.port}", "--ip=127.0.0.1",
                              "--hostname=127.0.0.1", f"--port={programs.free_port()}", f"--work_dir={spark.world.path / name}",
                              f"--runtime_dir={spark.world.path / (name + '-run')}", f"--cgroups_root=bench-spark-{os.getpid()}-{number}",
                              f"--resources=cpus:1;mem:{MEMORY[:-1]};disk:1000;ports:[31000-31100]", stdout=log, stderr=log)
    programs.wait_until(lambda: programs.metrics(master.port)["master/slaves_active"] == 2, 30, "the agents")
    return master


def first_command_ms(master):
    """From a framework's subscription to TASK_RUNNING of its first task."""
    framework = json.loads(programs.get(master.port, "/state"))["completed_frameworks"][-1]
    tasks = framework["completed_tasks"] + framework["tasks"]
    running = [s["timestamp"] for t in tasks for s in t["statuses"] if s["state"] == "TASK_RUNNING"]
    return 1000 * (min(running) - framework["registered_time"])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda path: pathlib.Path(path).resolve(), default=os.environ.get("MESETA_BUILD", "build-release"))
    parser.add_argument("--json")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--megabytes", type=int, default=2000)
    parser.add_argument("--samples", type=int, default=100_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if options.quick:
        options.megabytes, options.samples, options.rounds = 20, 1_000_000, 1
    programs.require(options.build, "bin/mesos-master", "bin/mesos-agent", "src/tools/libmesos/libmesos.so")
    if not HOME.is_dir():
        raise RuntimeError("pyspark is missing; ./dev test-all fetches it")
    figures = {}
    with programs.World(options.build) as world:
        make_data(world.path, options.megabytes * 1_000_000)
        spark = Spark(world, options)
        standalone, ours = start_standalone(spark), start_ours(spark)
        firsts = []
        print(f"{'job':>8}{'here, s':>10}{'standalone, s':>15}{'ratio':>8}")
        for name, job in {"pi": ("pi", str(options.samples)), "words": ("words", str(world.path))}.items():
            pairs = []
            for _ in range(options.rounds):
                here, result = spark.run(f"mesos://127.0.0.1:{ours.port}", *job)
                there, expected = spark.run(standalone, *job)
                if result != expected:
                    raise RuntimeError(f"{name}: {result} here, {expected} there")
                pairs.append((here, there))
                firsts.append(first_command_ms(ours))
            here, there = (statistics.median(seen) for seen in zip(*pairs))
            figures[name + "_ratio"] = round(statistics.median(a / b for a, b in pairs), 3)
            print(f"{name:>8}{here:10.1f}{there:15.1f}{figures[name + '_ratio']:8.2f}", flush=True)
    figures["first_command_ms"] = round(statistics.median(firsts), 1)
    print(f"from the subscription to the first executor's command: {figures['first_command_ms']} ms")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
