#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon with the agents of mesos-swarm.

  start     an app of many instances: from PUT until its deployment is done
  replaced  an instance whose task ended: until the next one runs, one after another
  memory    of the service, for each instance that it holds
  restart   kill -9; until it is subscribed again, and that nothing was started twice
  apps      GET /v2/apps of many apps
"""

import argparse
import http.client
import json
import os
import pathlib
import socket
import threading
import time

import programs

FIGURES = {
    "start_seconds": "all instances run, s",
    "replaced_p50_ms": "an instance replaced, p50, ms",
    "bytes_per_instance": "memory per instance, bytes",
    "restart_seconds": "subscribed again after kill -9, s",
    "apps_ms": "GET /v2/apps of 5,000 apps, ms",
}


class Marathon:
    def __init__(self, world, master):
        self.port = programs.free_port()
        self.log = world.path / "marathon.log"
        self.command = [world.bin / "mesos-marathon", f"--master=127.0.0.1:{master.port}", f"--work_dir={world.path / 'marathon'}",
                        "--http_address=127.0.0.1", f"--http_port={self.port}", "--hostname=127.0.0.1"]
        self.world = world
        self.process = None

    def start(self):
        with open(self.log, "ab") as log:
            self.process = self.world.start(*self.command, stdout=log, stderr=log)
        programs.wait_serving(self.process, lambda: self.ask("GET", "/v2/deployments") is not None, self.log, "mesos-marathon")
        return self

    def ask(self, method, path, body=None):
        return json.loads(self.read(method, path, body))

    def read(self, method, path, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        try:
            connection.request(method, path, None if body is None else json.dumps(body))
            answer = connection.getresponse()
            data = answer.read()
        finally:
            connection.close()
        if answer.status == 503:
            raise ConnectionError("it is starting")
        if answer.status >= 300:
            raise RuntimeError(f"{method} {path}: {answer.status} {data[:300]}")
        return data

    def change(self, method, path, body, seconds=300):
        """Seconds until the change is done."""
        began = time.monotonic()
        self.ask(method, path, body)
        return programs.wait_until(lambda: not self.ask("GET", "/v2/deployments"), seconds, "the deployment", 0.02) - began


def app(name, instances):
    return {"id": name, "cmd": "sleep infinity", "cpus": 0.01, "mem": 1, "instances": instances}


def measure_replacing(marathon, count):
    """Milliseconds from TASK_KILLED to the next TASK_RUNNING, by the service's own events."""
    seen, changed = {}, threading.Condition()
    connection = http.client.HTTPConnection("127.0.0.1", marathon.port, timeout=120)
    connection.request("GET", "/v2/events?event_type=status_update_event", headers={"Accept": "text/event-stream"})
    answer = connection.getresponse()

    def read():
        try:
            for line in answer:
                if line.startswith(b"data: "):
                    event = json.loads(line[6:])
                    with changed:
                        seen[event["taskId"], event["taskStatus"]] = time.monotonic()
                        changed.notify_all()
        except (OSError, ValueError, AttributeError):
            pass  # it was closed

    threading.Thread(target=read, daemon=True).start()
    took = []
    for task in marathon.ask("GET", "/v2/apps/big/tasks")["tasks"][:count]:
        instance, number = task["id"].rsplit(".", 1)
        new = f"{instance}.{int(number) + 1}", "TASK_RUNNING"
        marathon.ask("DELETE", f"/v2/apps/big/tasks/{task['id']}")
        with changed:
            if not changed.wait_for(lambda key=new: key in seen, 30):
                raise RuntimeError("an instance was not replaced in 30 s")
            took.append(1000 * (seen[new] - seen[task["id"], "TASK_KILLED"]))
        time.sleep(0.05)
    (connection.sock or answer.fp.raw._sock).shutdown(socket.SHUT_RDWR)  # the thread may be reading
    return sorted(took)


def measure_restart(marathon, master, instances):
    def running():
        return sum(f["active"] and len(f["tasks"]) for f in json.loads(programs.get(master.port, "/state"))["frameworks"])
    marathon.process.kill()
    marathon.process.wait()
    programs.wait_until(lambda: running() == 0, 60, "the master to notice")
    began = time.monotonic()
    marathon.start()
    seconds = programs.wait_until(lambda: running() == instances, 120, "the framework to be back", 0.05) - began
    time.sleep(2)
    if running() != instances:
        raise RuntimeError(f"{running()} tasks run instead of {instances}")
    return seconds


def measure(options):
    with programs.World(options.build) as world:
        master = programs.Master(world, "--registry=in_memory").start()
        swarm = programs.Swarm(world, f"127.0.0.1:{master.port}", f"--agents={options.agents}", "--frameworks=0", "--hold",
                               "--progress=0ns")
        programs.wait_until(lambda: programs.metrics(master.port)["master/slaves_active"] == options.agents, 60, "the agents")
        marathon = Marathon(world, master).start()
        idle = programs.resident_bytes(marathon.process.pid)
        figures = {"start_seconds": marathon.change("POST", "/v2/apps", app("big", options.instances))}
        figures["bytes_per_instance"] = (programs.resident_bytes(marathon.process.pid) - idle) / options.instances
        took = measure_replacing(marathon, 60)
        figures["replaced_p50_ms"], figures["replaced_p90_ms"] = took[len(took) // 2], took[9 * len(took) // 10]
        figures["restart_seconds"] = measure_restart(marathon, master, options.instances)
        marathon.change("PUT", "/v2/apps", [app(f"/many/app{i}", 0) for i in range(options.apps)])
        times = []
        for _ in range(5):
            began = time.monotonic()
            marathon.read("GET", "/v2/apps")
            times.append(1000 * (time.monotonic() - began))
        figures["apps_ms"] = min(times)
        swarm.process.terminate()
        return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=os.environ.get("MESETA_BUILD", "build"),
                        type=lambda path: pathlib.Path(path).resolve(), help="the build directory")
    parser.add_argument("--agents", type=int, default=100)
    parser.add_argument("--instances", type=int, default=10000)
    parser.add_argument("--apps", type=int, default=5000)
    parser.add_argument("--quick", action="store_true", help="fewer of all")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    if options.quick:
        options.agents, options.instances, options.apps = 50, 1000, 500
    programs.require(options.build, "bin/mesos-master", "bin/mesos-swarm", "bin/mesos-marathon")
    figures = {name: round(value, 2) for name, value in measure(options).items()}
    print(f"{options.instances:,} instances of one app on {options.agents} agents")
    for name, what in FIGURES.items():
        print(f"{what}: {figures[name]}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
