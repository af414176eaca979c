#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Meseta against Nomad on this machine. Each scene gets a new cluster of each in turn, with three servers and real nodes.

  jobs      one `true` at a time, and then an array of it: from the submission until all are reported as completed
  services  instances of `sleep`: until all run, what they cost then, and until one that was killed runs again
  failover  the leader is killed, or paused as if its machine were lost: until a new job is accepted, and until it runs

Tasks of the last two tell of their start by a line in a file, so neither system's reports count there.
All this needs root, and runs in a network namespace without a way out.

A server of Meseta is a master and a mesos-marathon, and a failover hits both leaders. --patience sets Meseta's --election_timeout,
and Nomad's keep_alive_interval and connection_write_timeout. CPU is that of all processes, without the kernel's own threads.
"""

import argparse
import contextlib
import itertools
import json
import os
import pathlib
import re
import signal
import statistics
import sys
import tempfile
import time

import programs
import rivals

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "tests" / "system"))

import leftovers  # noqa: E402
import netns  # noqa: E402

Cluster = rivals.Meseta | rivals.Nomad
Figures = dict[str, float]

NOMAD = ROOT / "build-nomad" / "bin" / "nomad"
TITLES = {
    "job_ms": "one job, until it is reported as completed, p50, ms",
    "array_seconds": "an array of {count}, s",
    "element_cpu_ms": "    CPU per element, ms",
    "start_seconds": "{instances} instances run, s",
    "idle_mib": "memory without tasks, MiB",
    "instance_mib": "    more for each instance, MiB",
    "holding_cpu_percent": "CPU while they run, % of a processor",
    "replaced_ms": "a killed instance runs again, p50, ms",
    "kill_accepted_seconds": "the leader is killed: a job is accepted, p50, s",
    "kill_runs_seconds": "    it runs, p50, s",
    "pause_accepted_seconds": "the leader is paused: a job is accepted, p50, s",
    "pause_runs_seconds": "    it runs, p50, s",
    "instances_disturbed": "instances that ended or started in the failovers",
}
POLL_SECONDS = 0.01
ATTEMPT_SECONDS = 1  # a submission that has no answer by then goes to the next server
HOLD_SECONDS = 5


class Starts:
    """A command that notes its process id, and then becomes `program`."""

    def __init__(self, world: programs.World, program: str) -> None:
        self.path = world.path / f"starts-{time.monotonic_ns()}"
        self.path.touch()
        script = self.path.with_suffix(".sh")
        script.write_text(f'echo $$ >>"{self.path}"\nexec {program}\n', encoding="utf-8")
        self.command = ["/bin/sh", str(script)]

    def read(self) -> list[int]:
        return [int(word) for word in self.path.read_text(encoding="ascii").split()]

    def wait(self, count: int, what: str) -> float:
        return programs.wait_until(lambda: len(self.read()) >= count, 300, what)

    def find_running(self) -> set[int]:
        return set(self.read()) & set(leftovers.find_descendants())


def read_cpu_seconds(world: programs.World) -> float:
    """Of all that we have started, and of their children, also those that have ended."""
    leftovers.reap_orphans([process.pid for process in world.processes])
    stats = [leftovers.read_proc(pid, "stat") for pid in leftovers.find_descendants()]
    ticks = sum(int(word) for stat in stats for word in stat.rpartition(b")")[2].split()[11:15])
    return ticks / programs.TICK + os.times().children_user + os.times().children_system


def read_memory_mib(but: set[int]) -> float:
    """Proportional: a page that several processes share counts once."""
    texts = [leftovers.read_proc(pid, "smaps_rollup") for pid in set(leftovers.find_descendants()) - but]
    return sum(int(size) for text in texts for size in re.findall(rb"^Pss:\s+(\d+)", text, re.M)) / 1024


def wait_whole(cluster: Cluster) -> int:
    """Until all servers vote and all nodes take tasks. Returns the leader's port."""
    def is_whole() -> bool:
        for daemon in cluster.daemons:
            daemon.check()
        return cluster.is_whole()
    programs.wait_until(is_whole, 120, "all servers and nodes", 0.2)
    return cluster.find_leaders()[0].port


def time_job(cluster: Cluster, port: int, count: int) -> float:
    began = time.monotonic()
    job = cluster.submit(port, ["/bin/true"], count)
    return programs.wait_until(lambda: cluster.count_completed(port, job) == count, 120 + count, "a job", POLL_SECONDS) - began


def measure_jobs(cluster: Cluster, world: programs.World, options: argparse.Namespace) -> Figures:
    port = wait_whole(cluster)
    times = []
    for number in range(options.samples):
        time.sleep(0.1 + 0.2 * number / options.samples)  # so that it falls anywhere between two of Nomad's reports
        times.append(time_job(cluster, port, 1))
    cpu = read_cpu_seconds(world)
    seconds = time_job(cluster, port, options.count)
    return {"job_ms": 1000 * statistics.median(times), "array_seconds": seconds,
            "element_cpu_ms": 1000 * (read_cpu_seconds(world) - cpu) / options.count}


def start_service(cluster: Cluster, service: Starts, options: argparse.Namespace) -> float:
    """The instances take half of the slots."""
    port = wait_whole(cluster)
    began = time.monotonic()
    cluster.deploy(port, service.command, options.instances, round(options.nodes * options.slots / 2 / options.instances, 3))
    seconds = service.wait(options.instances, "the instances") - began
    programs.wait_until(lambda: cluster.count_running(port) == options.instances, 120, "the report of all instances", 0.1)
    return seconds


def measure_services(cluster: Cluster, world: programs.World, options: argparse.Namespace) -> Figures:
    service, idle = Starts(world, "sleep infinity"), read_memory_mib(set())
    figures = {"idle_mib": idle, "start_seconds": start_service(cluster, service, options)}
    time.sleep(2)
    began, cpu = time.monotonic(), read_cpu_seconds(world)
    time.sleep(HOLD_SECONDS)
    figures["holding_cpu_percent"] = 100 * (read_cpu_seconds(world) - cpu) / (time.monotonic() - began)
    figures["instance_mib"] = (read_memory_mib(service.find_running()) - idle) / options.instances
    times = []
    for pid in sorted(service.find_running())[:options.samples]:
        count, began = len(service.read()), time.monotonic()
        os.kill(pid, signal.SIGKILL)
        times.append(service.wait(count + 1, "an instance to be replaced") - began)
        time.sleep(0.3)
    if len(service.find_running()) != options.instances:
        raise RuntimeError(f"{len(service.find_running())} instances run instead of {options.instances}")
    return figures | {"replaced_ms": 1000 * statistics.median(times)}


def time_failover(cluster: Cluster, world: programs.World, number: signal.Signals) -> tuple[float, float]:
    """Seconds from the signal until a job is accepted, and until it runs. The former leader then starts again."""
    wait_whole(cluster)
    time.sleep(1)
    leaders, probe = cluster.find_leaders(), Starts(world, "true")
    ports = [server.port for server in cluster.servers if server not in leaders]

    def submit() -> str:
        ports.reverse()
        return cluster.submit(ports[0], probe.command, 1, ATTEMPT_SECONDS)

    began = time.monotonic()
    try:
        for leader in leaders:
            leader.process.send_signal(number)
        accepted = programs.wait_until(submit, 120, "a job to be accepted", POLL_SECONDS)
        ran = probe.wait(1, "the job to run")
    finally:
        for leader in leaders:
            leader.process.kill()
            leader.process.wait()
    for leader in leaders:
        leader.start()
    return accepted - began, ran - began


def measure_failover(cluster: Cluster, world: programs.World, options: argparse.Namespace) -> Figures:
    service = Starts(world, "sleep infinity")
    start_service(cluster, service, options)
    running, started = service.find_running(), len(service.read())
    figures = {}
    for name, number, count in ("kill", signal.SIGKILL, options.kills), ("pause", signal.SIGSTOP, options.pauses):
        times = [time_failover(cluster, world, number) for _ in range(count)]
        if times:
            print(f"  {name}: accepted and running after " + ", ".join("%.2f and %.2f" % pair for pair in times) + " s", flush=True)
            figures[name + "_accepted_seconds"] = statistics.median(accepted for accepted, _ in times)
            figures[name + "_runs_seconds"] = statistics.median(ran for _, ran in times)
    wait_whole(cluster)
    return figures | {"instances_disturbed": len(running - service.find_running()) + len(service.read()) - started}


SCENES = {"jobs": measure_jobs, "services": measure_services, "failover": measure_failover}


def end_all(world: programs.World, cgroups: tuple[str, ...]) -> None:
    """Tasks and executors outlive their nodes' daemons, and have become our children then."""
    with programs.undisturbed():
        programs.wait_until(lambda: leftovers.kill_all(leftovers.find_descendants()) == 0, 60, "all processes to end", 0.1)
        world.stop()
        leftovers.reap_orphans([])
        for name in cgroups:
            for path in leftovers.find_cgroups(name):
                leftovers.remove_cgroup(path)


def measure(scene: str, system: str, world: programs.World, options: argparse.Namespace) -> Figures:
    print(f"{scene}: {system}, at a load of {os.getloadavg()[0]:.1f}", flush=True)
    with contextlib.ExitStack() as stack:
        stack.enter_context(netns.Network())
        if system == "Nomad":
            stack.callback(end_all, world, rivals.NOMAD_CGROUPS)
            cluster = rivals.Nomad(world, options.nodes, options.slots, options.nomad.resolve(), options.patience)
        else:
            # The default --runtime_dir is in /run, which is in memory wherever systemd runs.
            runtime = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="meseta-bench-", dir="/dev/shm")))
            stack.callback(end_all, world, (runtime.name,))
            cluster = rivals.Meseta(world, options.nodes, options.slots, runtime, options.patience)
        time_job(cluster, wait_whole(cluster), options.nodes)  # the first start reads the programs from the disk
        return SCENES[scene](cluster, world, options)


def report(ours: Figures, theirs: Figures, options: argparse.Namespace) -> Figures:
    figures = {}
    print(f"{'':54}{'Meseta':>10}{'Nomad':>10}{'Meseta / Nomad':>16}")
    for name in filter(ours.__contains__, TITLES):
        figures |= {"meseta_" + name: round(ours[name], 3), "nomad_" + name: round(theirs[name], 3)}
        line = f"{TITLES[name].format(**vars(options)):54}{ours[name]:10.2f}{theirs[name]:10.2f}"
        if theirs[name] > 0:
            figures["ratio_" + name] = round(ours[name] / theirs[name], 4)
            line += f"{figures['ratio_' + name]:16.3f}"
        print(line)
    return figures


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=os.environ.get("MESETA_BUILD", "build-release"))
    parser.add_argument("--nomad", type=pathlib.Path, default=NOMAD, help="the program")
    parser.add_argument("--json", help="writes the figures to this file")
    parser.add_argument("--quick", action="store_true", help="smaller defaults, and no pause")
    quick = "--quick" in sys.argv
    parser.add_argument("--count", type=int, default=20 if quick else 300, help="elements of the array")
    parser.add_argument("--instances", type=int, default=6 if quick else 40, help="of the service")
    parser.add_argument("--samples", type=int, default=3 if quick else 7, help="single jobs, and instances that are killed")
    parser.add_argument("--kills", type=int, default=1 if quick else 3, help="of the leader")
    parser.add_argument("--pauses", type=int, default=0 if quick else 1, help="of the leader")
    parser.add_argument("--patience", type=int, help="seconds until a silent server counts as lost, in place of each system's defaults")
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--slots", type=int, default=16, help="CPUs of each node")
    parser.add_argument("--only", type=lambda text: text.split(","), default=list(SCENES), help="some of " + ",".join(SCENES))
    options = parser.parse_args()
    if unknown := set(options.only) - set(SCENES):
        parser.error(f"--only does not know {', '.join(sorted(unknown))}; there are {', '.join(SCENES)}")
    for name, least in {"count": 1, "instances": 1, "samples": 1, "kills": 0, "pauses": 0, "nodes": 1, "slots": 2, "patience": 1}.items():
        if getattr(options, name) is not None and getattr(options, name) < least:
            parser.error(f"--{name} must be at least {least}")
    if max(options.slots, options.instances / options.nodes) > (most := rivals.NODE_MIB // rivals.TASK_MIB // 2):
        parser.error(f"a node takes at most {most} slots or instances; give more --nodes")
    return options


def main() -> None:
    options = parse_options()
    if options.nomad == NOMAD and not NOMAD.exists():
        print("Nomad is not here, so nothing is measured. `make bench` fetches it where micromamba is installed.")
        return
    if not os.access(options.nomad, os.X_OK):
        raise RuntimeError(f"--nomad: {options.nomad} is no program")
    programs.require(options.build, "bin/mesos-master", "bin/mesos-agent", "bin/mesos-marathon")
    if not netns.is_possible() or not leftovers.has_cgroups():
        raise RuntimeError("this benchmark needs root, network namespaces and cgroups")
    if taken := [path for name in rivals.NOMAD_CGROUPS for path in leftovers.find_cgroups(name)]:
        raise RuntimeError(f"another Nomad has made {', '.join(taken)}; if it has ended, remove these cgroups")
    leftovers.become_subreaper()
    figures: dict[str, Figures] = {"Meseta": {}, "Nomad": {}}
    # All folders stay until the end. An ext4 without a journal makes files slowly for minutes after many were deleted.
    with contextlib.ExitStack() as folders:
        for scene, system in itertools.product(options.only, figures):
            figures[system] |= measure(scene, system, folders.enter_context(programs.World(options.build.resolve())), options)
        rows = report(figures["Meseta"], figures["Nomad"], options)
    if options.json:
        sizes = {name: value for name, value in vars(options).items() if type(value) is int}
        pathlib.Path(options.json).write_text(json.dumps({"figures": rows, **sizes}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
