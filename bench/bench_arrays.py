#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An array of `true` on Meseta, on HyperQueue and on Debian's Slurm, one after the other on this machine.

Each has the same number of nodes and slots. The time runs from the submission until the submitting command knows that all elements have
ended, and each system has to report them all as completed. Output goes to /dev/null. Meseta runs the array four times: by the same sbatch
command as Slurm, by that in a secure cluster with the defaults of `init` and the package's limits, by `mesos job submit`, and by that
with cgroups. Slurm is set up for throughput, and writes its accounting to MariaDB. HyperQueue is
at its defaults, which keep nothing over a restart. All this needs root, and runs in a network namespace, because HyperQueue listens on all addresses.

The machine's processor time includes the kernel's own threads, and is right only on an idle machine. That of the processes is the sum over the
daemons, the submitting command and all their children.
"""

import argparse
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time

import programs

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "tests" / "system"))

import harness  # noqa: E402
import leftovers  # noqa: E402
import netns  # noqa: E402
from lib import new_cluster  # noqa: E402
from real_slurm import RealSlurm  # noqa: E402
from secure import Secure  # noqa: E402

SYSTEMS = ("sbatch", "defaults", "submit", "cgroups", "hyperqueue", "slurm")
TITLES = {"sbatch": "Meseta, sbatch", "submit": "Meseta, mesos job submit", "cgroups": "Meseta, with cgroups",
          "defaults": "Meseta, sbatch after init", "hyperqueue": "HyperQueue", "slurm": "Slurm"}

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


def own_seconds(world: programs.World) -> float:
    return sum_seconds([process.pid for process in world.processes])


def sum_seconds(pids: list[int]) -> float:
    """Of these daemons and their children, and of the commands that have ended."""
    stats = [pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii") for pid in pids]
    ticks = sum(int(word) for stat in stats for word in stat.rpartition(")")[2].split()[11:15])
    return ticks / programs.TICK + os.times().children_user + os.times().children_system


def remove_cgroups(name: str) -> None:
    for path in leftovers.find_cgroups(name):
        leftovers.remove_cgroup(path)


def run(command, environment, world):
    done = subprocess.run([str(word) for word in command], env=environment, cwd=world.path, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{command[0]} failed: {done.stderr[-2000:]}")
    return done.stdout


def measure(command, environment, world, count):
    """Seconds, and processor seconds: the machine's and the processes'."""
    began, busy, own = time.monotonic(), busy_seconds(), own_seconds(world)
    run(command, environment, world)
    result = time.monotonic() - began, busy_seconds() - busy, own_seconds(world) - own
    programs.wait_until(lambda: run(["sacct", "-anXP", "-S", "now-7days", "-o", "State"], environment, world).split() == ["COMPLETED"] * count,
                        600, "all elements to be recorded as completed", 1)
    return result


def make_sbatch(count):
    return ["sbatch", "--wait", f"--array=1-{count}", "--mem=32M", "--output=/dev/null", "--wrap=true"]


def time_meseta(world, options, system):
    isolation = ["--launcher=posix", "--isolation=posix/cpu,posix/mem"]
    if system == "cgroups":
        isolation = ["--launcher=linux", "--isolation=cgroups/cpu,cgroups/mem", "--cgroups_root=" + os.path.basename(options.runtime)]
    environment = start_meseta(world, options, isolation)
    submit = [world.bin / "mesos", "job", "submit", "--wait", "-n", options.count, "--cpus=1", "--mem=32", "--stdout=/dev/null",
              "--", "true"]
    return measure(make_sbatch(options.count) if system == "sbatch" else submit, environment, world, options.count)


def start_meseta(world: programs.World, options: argparse.Namespace, isolation: list[str]) -> dict[str, str]:
    """Returns the environment of the cluster's commands."""
    master = programs.Master(world).start()
    address = f"127.0.0.1:{master.port}"
    with open(world.path / "others.log", "ab") as log:
        for i in range(options.nodes):
            world.start(world.bin / "mesos-agent", "--master=" + address, "--ip=127.0.0.1", f"--hostname=n{i + 1}",
                        f"--port={programs.free_port()}", f"--work_dir={world.path}/n{i}", f"--runtime_dir={options.runtime}/run{i}",
                        *isolation, f"--resources=cpus:{options.slots};mem:8192;disk:1000",
                        stdout=log, stderr=log)
        world.start(world.bin / "mesos-marathon", "--master=" + address, "--http_address=127.0.0.1", "--hostname=127.0.0.1",
                    f"--http_port={programs.free_port()}", f"--work_dir={world.path}/marathon", stdout=log, stderr=log)
    programs.wait_until(lambda: programs.metrics(master.port)["master/slaves_active"] == options.nodes, 30, "the agents")
    environment = {"PATH": f"{world.bin}/slurm:/usr/bin:/bin", "MESOS_MASTER": address}
    run(["scontrol", "ping"], environment, world)
    return environment


def start_with_defaults(secure: Secure, options: argparse.Namespace) -> None:
    new_cluster.found(secure)
    secure.mesos("admin", "user", "add", "ann")
    for i in range(options.nodes):
        node = secure.join("agent", address=f"127.0.0.{i + 2}")
        node.start_door()
        # An agent whose --runtime_dir is in /dev/shm gives its jobs no /dev/shm of their own.
        runtime = secure.cluster.path(f"run{i}")
        os.mkdir(runtime)
        named = ["unshare", "--uts", "--mount", "sh", "-c", 'hostname "$0" && mount -t tmpfs -o mode=755 run "$1" && shift && exec "$@"',
                 node.name, runtime]
        node.start_agent(prefix=[*secure.prefix, *named], ip=node.address, hostname=node.address, launcher=None, isolation=None,
                         resources=f"cpus:{options.slots};mem:8192;disk:1000", container_limits="cpus,mem,pids", runtime_dir=runtime,
                         docker_store_dir=secure.cluster.path(f"images{i}"), cgroups_root=f"{os.path.basename(options.runtime)}/{i}")
    secure.wait_for_roster()


def time_defaults(world: programs.World, options: argparse.Namespace, _: str) -> tuple[float, float, float]:
    """A member's array. The daemons are all processes below this one, with the agents' helpers."""
    secure = Secure(harness.Cluster())
    secure.programs = secure.cluster.programs = str(world.bin)
    try:
        start_with_defaults(secure, options)
        daemons = list(leftovers.find_descendants())
        began, busy, own = time.monotonic(), busy_seconds(), sum_seconds(daemons)
        secure.run("ann", *make_sbatch(options.count), timeout=3600).check_returncode()
        result = time.monotonic() - began, busy_seconds() - busy, sum_seconds(daemons) - own
        if secure.run("ann", "sacct", "-nXP", "-o", "State").stdout.split() != ["COMPLETED"] * options.count:
            raise RuntimeError("not all array tasks have completed")
        return result
    finally:
        secure.close()
        for complaint in secure.cluster.close():
            print(complaint, file=sys.stderr)


def time_slurm(world, options, _):
    """Its `sbatch --wait` looks only every half minute, so the time ends with the last element's record."""
    settings = SLURM_SETTINGS.format(count=options.count + 1, jobs=options.count + 10000)
    with RealSlurm(str(world.path / "slurm"), options.nodes, options.slots, 8192, settings) as slurm:
        began = time.time()
        _, busy, _ = measure(make_sbatch(options.count), slurm.environment, world, options.count)
        ends = run(["sacct", "-anXP", "-S", "now-7days", "-o", "End"], {**slurm.environment, "SLURM_TIME_FORMAT": "%s"}, world)
        return max(map(int, ends.split())) - began, busy, None  # its daemons are not our children


def time_hyperqueue(world, options, _):
    """Its processor time includes the making of the job in Python."""
    busy, own = busy_seconds(), own_seconds(world)
    environment = {"PATH": "/usr/bin:/bin", "PYTHONPATH": str(ROOT / ".venv-slurm" / "hyperqueue"), "TMPDIR": str(world.path)}
    output = run([sys.executable, "-c", HYPERQUEUE, options.count, options.nodes, options.slots], environment, world)
    return float(output.split()[-1]), busy_seconds() - busy, own_seconds(world) - own


def time_system(system: str, options: argparse.Namespace, folders: contextlib.ExitStack) -> dict[str, float]:
    timer = {"defaults": time_defaults, "hyperqueue": time_hyperqueue, "slurm": time_slurm}.get(system, time_meseta)
    # The default --runtime_dir is in /run, which is in memory wherever systemd runs.
    options.runtime = folders.enter_context(tempfile.TemporaryDirectory(prefix="meseta-bench-", dir="/dev/shm"))
    folders.callback(remove_cgroups, os.path.basename(options.runtime))
    world = folders.enter_context(programs.World(options.build.resolve()))
    with netns.Network():
        seconds, busy, own = timer(world, options, system)
        world.stop()
    figures = {system + "_seconds": round(seconds, 2), system + "_processor_ms_each": round(1000 * busy / options.count, 2)}
    line = (f"{TITLES[system]:25} {options.count} elements  {seconds:8.1f} s  {options.count / seconds:7.1f} a second  "
            f"{1000 * busy / options.count:6.2f} ms of the machine's processors each")
    if own is not None:
        figures[system + "_processes_ms_each"] = round(1000 * own / options.count, 2)
        line += f", {1000 * own / options.count:.2f} in its processes"
    print(line, flush=True)
    return figures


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
    if unknown := set(options.only.split(",")) - set(SYSTEMS):
        parser.error(f"--only does not know {', '.join(sorted(unknown))}")
    figures = {}
    # All folders stay until the end. An ext4 without a journal makes files slowly for minutes after many were deleted.
    with contextlib.ExitStack() as folders:
        for system in options.only.split(","):
            figures |= time_system(system, options, folders)
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures, "count": options.count}, indent=2), encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
