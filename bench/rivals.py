# SPDX-License-Identifier: Apache-2.0
"""A cluster of Meseta and one of Nomad, with the same shape and the same methods, for bench_nomad.py.

Each has three servers, which keep their state by Raft on the disk, and nodes that give each task cgroups with a limit on memory.
`patience` is the seconds after which a silent server counts as lost; None leaves the defaults.
The caller provides the network namespace, and ends the tasks, which outlive their nodes' daemons.
"""

import contextlib
import http.client
import json
import pathlib
import time
from typing import Any

import programs

SERVERS = 3
NODE_MIB = 8192
TASK_MIB = 32
MHZ = 1000  # what Nomad is told that a slot has
NOMAD_CGROUPS = ("nomad", "nomad.slice")  # in cgroups v1 and v2; no setting changes them
# Only what describes this machine. The others ask the metadata servers of clouds, Consul and Vault.
FINGERPRINTERS = "arch,cgroup,cpu,host,memory,network,nomad,signal,storage"


def ask(port: int, method: str, path: str, body: object = None, timeout: float = 30) -> Any:
    """Raises an OSError if asking again may help, as during an election."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body))
        answer = connection.getresponse()
        data = answer.read()
    if answer.status >= 300:
        is_passing = answer.status >= 500 or (path, answer.status) == ("/v2/leader", 404)
        raise (ConnectionError if is_passing else RuntimeError)(f"{method} {path}: {answer.status} {data[:300]!r}")
    return json.loads(data)


class Daemon:
    """A program with an HTTP port, which can be started again."""

    def __init__(self, world: programs.World, name: str, port: int, *command: object) -> None:
        self.world, self.port, self.command = world, port, command
        self.log = world.path / (name + ".log")
        self.start()

    def start(self) -> None:
        # No variable of the caller may name a real Nomad, Consul or Vault.
        environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(self.world.path), "TMPDIR": str(self.world.path)}
        with open(self.log, "ab") as log:
            self.process = self.world.start(*self.command, stdout=log, stderr=log, env=environment, cwd=self.world.path)

    def check(self) -> None:
        if self.process.poll() is not None:
            raise RuntimeError(f"{self.log.stem} ended with status {self.process.returncode}: {programs.last_line(self.log)}")


class Meseta:
    """A server is a master and a mesos-marathon."""

    def __init__(self, world: programs.World, nodes: int, slots: int, runtime: pathlib.Path, patience: int | None) -> None:
        def start(program: str, port: int, *flags: str) -> Daemon:
            name = f"{program}-{port}"
            return Daemon(world, name, port, world.bin / program, "--hostname=127.0.0.1", f"--work_dir={world.path / name}", *flags)

        ports = find_ports(2 * SERVERS + nodes)
        masters, services, agents = ports[:SERVERS], ports[SERVERS:2 * SERVERS], ports[2 * SERVERS:]
        master_list, service_list = (",".join(f"127.0.0.1:{port}" for port in some) for some in (masters, services))
        timeouts = [f"--election_timeout={patience}secs"] if patience else []
        self.masters = [start("mesos-master", port, "--ip=127.0.0.1", f"--port={port}", "--masters=" + master_list, *timeouts)
                        for port in masters]
        self.servers = [start("mesos-marathon", port, "--http_address=127.0.0.1", f"--http_port={port}", "--master=" + master_list,
                              "--peers=" + service_list, *timeouts) for port in services]
        self.nodes = [start("mesos-agent", port, "--ip=127.0.0.1", f"--port={port}", "--master=" + master_list,
                            f"--runtime_dir={runtime}/{port}", "--launcher=linux", "--isolation=cgroups/cpu,cgroups/mem",
                            "--cgroups_root=" + runtime.name, f"--resources=cpus:{slots};mem:{NODE_MIB};disk:1000") for port in agents]
        self.daemons = self.masters + self.servers + self.nodes

    def find_leaders(self) -> list[Daemon]:
        """The one that takes submissions is first."""
        address = ask(self.servers[0].port, "GET", "/v2/leader")["leader"]
        views = {master: ask(master.port, "GET", "/meseta/leader") for master in self.masters}
        return ([server for server in self.servers if address == f"127.0.0.1:{server.port}"] +
                [master for master, view in views.items() if view.get("leader") == view["self"]])

    def is_whole(self) -> bool:
        leaders = self.find_leaders()
        if len(leaders) != 2:
            return False
        metrics = programs.metrics(leaders[1].port)
        gauges = ask(leaders[0].port, "GET", "/metrics")["gauges"]
        return (metrics["master/slaves_active"] == len(self.nodes) and metrics["master/frameworks_active"] == 1 and
                metrics["members/sound_voters"] == gauges["marathon.members.sound_voters.gauge"]["value"] == SERVERS)

    def submit(self, port: int, command: list[str], count: int, timeout: float = 30) -> str:
        run = {"array": f"1-{count}", "stdout": "/dev/null", "run": {"args": command, "cpus": 1, "mem": TASK_MIB}}
        return str(ask(port, "POST", "/v1/runs", run, timeout)["number"])

    def count_completed(self, port: int, job: str) -> int:
        counts = ask(port, "GET", "/v1/runs/" + job)["counts"]
        if set(counts) - {"PENDING", "RUNNING", "COMPLETING", "COMPLETED"}:
            raise RuntimeError(f"elements have failed in Meseta: {counts}")
        return counts.get("COMPLETED", 0)

    def deploy(self, port: int, command: list[str], count: int, cpus: float) -> None:
        ask(port, "POST", "/v2/apps", {"id": "/service", "args": command, "instances": count, "cpus": cpus, "mem": TASK_MIB,
                                       "backoffSeconds": 0})

    def count_running(self, port: int) -> int:
        return ask(port, "GET", "/v2/apps/service")["app"]["tasksRunning"]


class Nomad:
    def __init__(self, world: programs.World, nodes: int, slots: int, program: pathlib.Path, patience: int | None) -> None:
        def start(name: str, ports: dict[str, int], role: dict[str, object]) -> Daemon:
            # Nomad asks a Consul for its version in any case, so it gets a place where none is.
            consul = {"address": f"unix://{world.path}/none", "auto_advertise": False, "server_auto_join": False, "client_auto_join": False}
            settings = {"name": name, "data_dir": str(world.path / name), "bind_addr": "127.0.0.1", "ports": ports,
                        "advertise": {kind: f"127.0.0.1:{port}" for kind, port in ports.items()},
                        "disable_update_check": True, "disable_anonymous_signature": True,
                        "consul": consul, **role}
            if patience:
                settings["rpc"] = {"keep_alive_interval": f"{patience}s", "connection_write_timeout": f"{patience}s"}
            path = world.path / (name + ".json")
            path.write_text(json.dumps(settings), encoding="utf-8")
            # Nomad mounts folders for each task. In a namespace of their own, they go with its processes.
            return Daemon(world, name, ports["http"], "unshare", "--mount", program, "agent", f"-config={path}")

        free = iter(find_ports(3 * (SERVERS + nodes)))
        ports = [{kind: next(free) for kind in ("http", "rpc", "serf")} for _ in range(SERVERS + nodes)]
        join = {"retry_join": [f"127.0.0.1:{one['serf']}" for one in ports[:SERVERS]], "retry_interval": "1s"}
        server = {"enabled": True, "bootstrap_expect": SERVERS, "server_join": join}
        client = {"enabled": True, "servers": [f"127.0.0.1:{one['rpc']}" for one in ports[:SERVERS]], "network_interface": "lo",
                  "cpu_total_compute": slots * MHZ, "memory_total_mb": NODE_MIB, "cpu_disable_dmidecode": True,
                  "options": {"fingerprint.allowlist": FINGERPRINTERS, "driver.allowlist": "raw_exec"},
                  # Meseta does not delete sandboxes during the measurement either.
                  "gc_max_allocs": 1000000, "gc_disk_usage_threshold": 99, "gc_inode_usage_threshold": 99}
        self.servers = [start(f"server{i}", one, {"server": server}) for i, one in enumerate(ports[:SERVERS])]
        programs.wait_until(self.has_leader, 60, "a leader of Nomad", 0.1)  # a client that finds none waits long to try again
        self.nodes = [start(f"client{i}", one, {"client": client, "plugin": {"raw_exec": {"config": {"enabled": True}}}})
                      for i, one in enumerate(ports[SERVERS:])]
        self.daemons = self.servers + self.nodes
        self.by_address = {f"127.0.0.1:{one['rpc']}": server for one, server in zip(ports[:SERVERS], self.servers, strict=True)}

    def has_leader(self) -> bool:
        for server in self.servers:
            server.check()
        return bool(ask(self.servers[0].port, "GET", "/v1/status/leader"))

    def find_leaders(self) -> list[Daemon]:
        leader = ask(self.servers[0].port, "GET", "/v1/status/leader")
        return [server for address, server in self.by_address.items() if address == leader]

    def is_whole(self) -> bool:
        views = {ask(server.port, "GET", "/v1/status/leader?stale") for server in self.servers}
        port = self.servers[0].port
        voters = [one for one in ask(port, "GET", "/v1/operator/raft/configuration")["Servers"] if one["Voter"]]
        ready = [one for one in ask(port, "GET", "/v1/nodes") if one["Status"] == "ready" and one["Drivers"]["raw_exec"]["Healthy"]]
        return len(views) == 1 and all(views) and len(voters) == SERVERS and len(ready) == len(self.nodes)

    def submit(self, port: int, command: list[str], count: int, timeout: float = 30) -> str:
        name = f"job-{time.monotonic_ns()}"
        once = {"RestartPolicy": {"Attempts": 0, "Mode": "fail"}, "ReschedulePolicy": {"Attempts": 0, "Unlimited": False}}
        ask(port, "POST", "/v1/jobs", make_job(name, "batch", command, 1, {"Count": count, **once}), timeout)
        return name

    def count_completed(self, port: int, job: str) -> int:
        counts = ask(port, "GET", f"/v1/job/{job}/summary")["Summary"]["all"]
        if counts["Failed"] or counts["Lost"]:
            raise RuntimeError(f"elements have failed in Nomad: {counts}")
        return counts["Complete"]

    def deploy(self, port: int, command: list[str], count: int, cpus: float) -> None:
        at_once = {"Attempts": 1000, "Delay": 0, "Mode": "delay"}
        ask(port, "POST", "/v1/jobs", make_job("service", "service", command, cpus, {"Count": count, "RestartPolicy": at_once}))

    def count_running(self, port: int) -> int:
        return ask(port, "GET", "/v1/job/service/summary")["Summary"]["all"]["Running"]


def make_job(name: str, kind: str, command: list[str], cpus: float, group: dict[str, object]) -> dict[str, object]:
    """Without the collection of logs, Nomad starts one process less for each task."""
    task = {"Name": "task", "Driver": "raw_exec", "Config": {"command": command[0], "args": command[1:]}, "LogConfig": {"Disabled": True},
            "Resources": {"CPU": max(1, int(cpus * MHZ)), "MemoryMB": TASK_MIB}}
    return {"Job": {"ID": name, "Type": kind, "TaskGroups": [{"Name": "all", "Tasks": [task], **group}]}}


def find_ports(count: int) -> list[int]:
    """The namespace is ours. These lie below the ports of outgoing connections, so they stay free while their daemon is dead."""
    return list(range(10000, 10000 + count))
