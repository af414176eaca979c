#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An array of `true` on Meseta, on HyperQueue and on Debian's Slurm, one after the other on this machine.

Each has the same number of nodes and slots. The time runs from the submission until the submitting command knows that all elements have
ended, and each system has to report them all as completed. Output goes to /dev/null. Meseta runs the array twice: by the same sbatch command as
Slurm, and by `mesos job submit`. Slurm is set up for throughput, and writes its accounting to MariaDB. HyperQueue is at its defaults, which
keep nothing over a restart. All this needs root, and runs in a network namespace, because HyperQueue listens on all addresses.
"""

import argparse
import json
import os
import pathlib
import subprocess
import sys
import time

import programs

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "tests" / "system"))

import netns  # noqa: E402
from real_slurm import RealSlurm  # noqa: E402

SYSTEMS = ("sbatch", "submit", "hyperqueue", "slurm")
TITLES = {"sbatch": "Meseta, sbatch", "submit": "Meseta, mesos job submit", "hyperqueue": "HyperQueue", "slurm": "Slurm"}

# From Slurm's guide to high throughput. With its defaults, a free slot waits for seconds.
SLURM_SETTINGS = """
MaxArraySize={count}
MaxJobCount={jobs}
MinJobAge=10
SchedulerType=sched/builtin
SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,sched_interval=1
SlurmctldDebug=error
SlurmdDebug=error
"""

HYPERQUEUE = """
import sys, time
from hyperqueue import Job, LocalCluster
from hyperqueue.cluster import WorkerConfig
count, nodes, slots = map(int, sys.argv[1:])
with LocalCluster() as cluster:
    for _ in range(nodes):
        cluster.start_worker(WorkerConfig(cores=slots))
    client = cluster.client()
    job = Job()
    for _ in range(count):
        job.program(["true"], stdout=None, stderr=None)
    began = time.monotonic()
    assert client.wait_for_jobs([client.submit(job)])
    print(time.monotonic() - began)
"""


def busy_seconds():
    """Of all processors of the machine."""
    ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text(encoding="ascii").split("\n")[0].split()[1:8]]
    return (sum(ticks) - ticks[3] - ticks[4]) / os.sysconf("SC_CLK_TCK")


def run(command, environment, world):
    done = subprocess.run([str(word) for word in command], env=environment, cwd=world.path, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{command[0]} failed: {done.stderr[-2000:]}")
    return done.stdout


def measure(command, environment, world, count):
    """Seconds, and the machine's processor seconds."""
    began, busy = time.monotonic(), busy_seconds()
    run(command, environment, world)
    result = time.monotonic() - began, busy_seconds() - busy
    programs.wait_until(lambda: run(["sacct", "-anXP", "-S", "now-7days", "-o", "State"], environment, world).split() == ["COMPLETED"] * count,
                        600, "all elements to be recorded as completed", 1)
    return result


def make_sbatch(count):
    return ["sbatch", "--wait", f"--array=1-{count}", "--mem=32M", "--output=/dev/null", "--wrap=true"]


def time_meseta(world, options, system):
    master = programs.Master(world).start()
    address = f"127.0.0.1:{master.port}"
    with open(world.path / "others.log", "ab") as log:
        for i in range(options.nodes):
            world.start(world.bin / "mesos-agent", "--master=" + address, "--ip=127.0.0.1", f"--hostname=n{i + 1}",
                        f"--port={programs.free_port()}", f"--work_dir={world.path}/n{i}", f"--runtime_dir={world.path}/run{i}",
                        "--launcher=posix", "--isolation=posix/cpu,posix/mem", f"--resources=cpus:{options.slots};mem:8192;disk:1000",
                        stdout=log, stderr=log)
        world.start(world.bin / "mesos-marathon", "--master=" + address, "--http_address=127.0.0.1", "--hostname=127.0.0.1",
                    f"--http_port={programs.free_port()}", f"--work_dir={world.path}/marathon", stdout=log, stderr=log)
    programs.wait_until(lambda: programs.metrics(master.port)["master/slaves_active"] == options.nodes, 30, "the agents")
    environment = {"PATH": f"{world.bin}/slurm:/usr/bin:/bin", "MESOS_MASTER": address}
    run(["scontrol", "ping"], environment, world)
    submit = [world.bin / "mesos", "job", "submit", "--wait", "-n", options.count, "--cpus=1", "--mem=32", "--stdout=/dev/null",
              "--", "true"]
    return measure(make_sbatch(options.count) if system == "sbatch" else submit, environment, world, options.count)


def time_slurm(world, options, _):
    """Its `sbatch --wait` looks only every half minute, so the time ends with the last element's record."""
    settings = SLURM_SETTINGS.format(count=options.count + 1, jobs=options.count + 10000)
    with RealSlurm(str(world.path / "slurm"), options.nodes, options.slots, 8192, settings) as slurm:
        began = time.time()
        _, busy = measure(make_sbatch(options.count), slurm.environment, world, options.count)
        ends = run(["sacct", "-anXP", "-S", "now-7days", "-o", "End"], {**slurm.environment, "SLURM_TIME_FORMAT": "%s"}, world)
        return max(map(int, ends.split())) - began, busy


def time_hyperqueue(world, options, _):
    """Its processor time includes the making of the job in Python."""
    busy = busy_seconds()
    environment = {"PATH": "/usr/bin:/bin", "PYTHONPATH": str(ROOT / ".venv-slurm" / "hyperqueue"), "TMPDIR": str(world.path)}
    output = run([sys.executable, "-c", HYPERQUEUE, options.count, options.nodes, options.slots], environment, world)
    return float(output.split()[-1]), busy_seconds() - busy


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=os.environ.get("MESETA_BUILD", "build-release"))
    parser.add_argument("--json")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--count", type=int, default=500, help="elements of the array")
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--slots", type=int, default=16, help="CPUs of each node")
    parser.add_argument("--only", default=",".join(SYSTEMS), help="some of %(default)s")
    options = parser.parse_args()
    options.count = 50 if options.quick else options.count
    programs.require(options.build, "bin/mesos-master", "bin/mesos-agent", "bin/mesos-marathon", "bin/mesos", "bin/slurm/sbatch")
    if not netns.is_possible():
        raise RuntimeError("this benchmark needs root and network namespaces")
    figures = {}
    for system in options.only.split(","):
        timer = {"sbatch": time_meseta, "submit": time_meseta, "hyperqueue": time_hyperqueue, "slurm": time_slurm}[system]
        with netns.Network(), programs.World(options.build.resolve()) as world:
            seconds, busy = timer(world, options, system)
        figures |= {system + "_seconds": round(seconds, 2), system + "_processor_ms_each": round(1000 * busy / options.count, 2)}
        print(f"{TITLES[system]:25} {options.count} elements  {seconds:8.1f} s  {options.count / seconds:7.1f} a second  "
              f"{1000 * busy / options.count:6.1f} ms of the machine's processors each", flush=True)
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures, "count": options.count}, indent=2), encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
