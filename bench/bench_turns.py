#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The longest turn of a daemon for each call, endpoint and event, where one of everything is very large.

  - a master with a framework that has 200,000 tasks on 200 agents, and another one that has ended with 100,000: all that can be
    asked for, the scheduler's and the operators' calls, a new master to which all agents return, the end of it all;
  - a master with 9,000 agents whose machines are in a maintenance schedule;
  - an agent with 10,000 tasks of one executor, which only says that they run;
  - an agent with the posix launcher and 400 containers, whose statistics are asked for.

/health is asked for all the time. A turn is the CPU time of the daemon's loop between such a question and its answer, so that what
else this machine does hardly counts. It prints a table, and writes the same as JSON with --json FILE.
"""

import argparse
import base64
import collections
import contextlib
import http.client
import json
import multiprocessing
import os
import pathlib
import signal
import socket
import sys
import threading
import time
import uuid

import programs

SMALL = {"mem": 1}  # the swarm's tasks take all cpus
ENDPOINTS = ("/state", "/tasks?limit=10", "/state-summary", "/metrics/snapshot", "/metrics", "/frameworks", "/slaves", "/roles",
             "/quota", "/weights", "/maintenance/schedule", "/maintenance/status", "/files/debug", "/dashboard/overview",
             "/dashboard/tasks?limit=100", "/dashboard/agents?limit=100", "/dashboard/frameworks?limit=100")
CALLS = ("GET_STATE", "GET_TASKS", "GET_AGENTS", "GET_FRAMEWORKS", "GET_EXECUTORS", "GET_ROLES", "GET_OPERATIONS")


def thread_ms(pid):
    """CPU time of the process' first thread, which is the loop."""
    return int(pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat").read_text(encoding="ascii").split()[0]) / 1e6


# ---- measuring ----

def probe(port, pid, pipe, context, path):
    """Asks for /health on and on. Whoever writes to the pipe gets the longest turn, and the longest wait, since last time."""
    for number in programs.END_SIGNALS:
        signal.signal(number, signal.SIG_DFL)
    question = f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode()
    connection, turn, wait = None, 0, 0
    while True:
        try:
            if connection is None:
                connection = socket.create_connection(("127.0.0.1", port))
                connection = context.wrap_socket(connection) if context else connection
            cpu, began = thread_ms(pid), time.monotonic()
            connection.sendall(question)
            if connection.recv(4096):
                wait = max(wait, 1000 * (time.monotonic() - began))
                turn = max(turn, thread_ms(pid) - cpu)
            else:
                connection = None  # it has answered enough on this one
        except OSError:
            return  # the daemon was ended
        if pipe.poll(0.001):
            if not pipe.recv():
                return
            pipe.send((turn, wait))
            turn = wait = 0


class Prober:
    """Tells the longest turn of a daemon while something is done."""

    def __init__(self, port, pid, rows, context=None, path="/health"):
        self.pipe, other = multiprocessing.Pipe()
        self.pid, self.rows = pid, rows
        # A context of TLS cannot be sent to another process.
        self.process = multiprocessing.get_context("fork").Process(target=probe, args=(port, pid, other, context, path), daemon=True)
        self.process.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.join()

    def measure(self, name, action, *arguments, rest=0.05, **named):
        """What `action` gives. `rest`: seconds in which the daemon may still be at it after that came back."""
        self.take()
        cpu, began = thread_ms(self.pid), time.monotonic()
        result = action(*arguments, **named)
        took = time.monotonic() - began
        time.sleep(rest)
        turn, wait = self.take()
        row = {"name": name, "turn_ms": round(turn, 1), "health_ms": round(wait, 1), "took_ms": round(1000 * took, 1),
               "cpu_ms": round(thread_ms(self.pid) - cpu, 1)}
        self.rows.append(row)
        print(f"{name:56}{row['turn_ms']:10,.1f}{row['health_ms']:12,.1f}{row['cpu_ms']:12,.1f}{row['took_ms']:12,.1f}", flush=True)
        return result

    def take(self):
        """The longest turn and the longest wait since the last call."""
        self.pipe.send(True)
        return self.pipe.recv()


def show_head(text):
    print(f"\n{text:56}{'turn, ms':>10}{'/health, ms':>12}{'CPU, ms':>12}{'took, ms':>12}", flush=True)


# ---- asking ----

def ask(port, path, body=None, lines=None):
    """The size of the answer, or of the first record of a stream's. Another status than 200 or 202 raises."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=300)
    if body is None:
        connection.request("GET", path)
    else:
        connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
    answer = connection.getresponse()
    if answer.status not in (200, 202):
        raise RuntimeError(f"{path} {(body or {}).get('type', '')}: {answer.status} {answer.read(300).decode()}")
    if lines:
        size = int(answer.readline())
        answer.read(size)
    else:
        size = 0
        while chunk := answer.read(1 << 20):
            size += len(chunk)
    connection.close()
    return size


def resources(amounts):
    return [{"name": name, "type": "SCALAR", "scalar": {"value": value}} for name, value in amounts.items()]


class Framework:
    """Launches in large calls, keeps its offers, and acknowledges what it is told."""

    def __init__(self, port, framework_id=None):
        self.port, self.id = port, framework_id
        self.info = {"user": "root", "name": "large", "failover_timeout": 3600, "roles": ["*"],
                     "capabilities": [{"type": "PARTITION_AWARE"}, {"type": "MULTI_ROLE"}]}
        self.offers, self.states, self.counts = {}, {}, collections.Counter()
        self.changed = threading.Condition()
        self.stream_id = self.calls = self.acks = None
        self.subscribe()

    def subscribe(self):
        """On a new stream; the one before it ends."""
        call = {"type": "SUBSCRIBE", "subscribe": {"framework_info": self.info}}
        if self.id:
            self.info["id"] = call["framework_id"] = {"value": self.id}
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=600)
        connection.request("POST", "/api/v1/scheduler", json.dumps(call), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        if answer.status != 200:
            raise RuntimeError(answer.read().decode())
        self.stream_id = answer.headers["Mesos-Stream-Id"]
        self.calls = http.client.HTTPConnection("127.0.0.1", self.port, timeout=600)
        self.acks = socket.create_connection(("127.0.0.1", self.port))
        threading.Thread(target=self._drain, args=(self.acks,), daemon=True).start()
        threading.Thread(target=self._read, args=(answer,), daemon=True).start()
        self.wait(lambda: self.id, 60, "SUBSCRIBED")

    @staticmethod
    def _drain(sock):
        with contextlib.suppress(OSError):
            while sock.recv(1 << 20):
                pass

    def _read(self, answer):
        try:
            while size := answer.readline():
                self._take(json.loads(answer.read(int(size))))
        except (OSError, ValueError, AttributeError, http.client.HTTPException):
            pass  # the stream has ended

    def _take(self, event):
        kind = event["type"]
        with self.changed:
            if kind == "SUBSCRIBED":
                self.id = event["subscribed"]["framework_id"]["value"]
            elif kind == "OFFERS":
                self.offers |= {offer["id"]["value"]: offer for offer in event["offers"]["offers"]}
            elif kind == "RESCIND":
                self.offers.pop(event["rescind"]["offer_id"]["value"], None)
            elif kind == "UPDATE":
                self._update(event["update"]["status"])
            self.changed.notify_all()

    def _update(self, status):
        name, state = status["task_id"]["value"], status["state"]
        self.counts[self.states.get(name)] -= 1
        self.counts[state] += 1
        self.states[name] = state
        if "uuid" not in status:
            return
        body = json.dumps({"type": "ACKNOWLEDGE", "framework_id": {"value": self.id},
                           "acknowledge": {key: status[key] for key in ("task_id", "agent_id", "uuid")}}).encode()
        self.acks.sendall(b"POST /api/v1/scheduler HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
                          b"Mesos-Stream-Id: %s\r\nContent-Length: %d\r\n\r\n" % (self.stream_id.encode(), len(body)) + body)

    def wait(self, condition, seconds, what):
        with self.changed:
            if not self.changed.wait_for(condition, seconds):
                raise RuntimeError(f"waited {seconds} s for {what}")

    def call(self, kind, **parts):
        self.calls.request("POST", "/api/v1/scheduler", json.dumps({"type": kind, "framework_id": {"value": self.id}, **parts}),
                           {"Content-Type": "application/json", "Mesos-Stream-Id": self.stream_id})
        answer = self.calls.getresponse()
        text = answer.read()
        if answer.status not in (200, 202):
            raise RuntimeError(f"{kind}: {answer.status} {text[:300].decode()}")

    def take_offers(self, count):
        self.wait(lambda: len(self.offers) >= count, 60, f"{count} offers")
        with self.changed:
            return [self.offers.pop(key) for key in list(self.offers)[:count]]

    def accept(self, offer, operation):
        self.call("ACCEPT", accept={"offer_ids": [offer["id"]], "operations": [operation], "filters": {"refuse_seconds": 0}})

    def launch(self, offer, names, **parts):
        """In one call. `parts`: of each task."""
        self.accept(offer, {"type": "LAUNCH", "launch": {"task_infos": [
            {"name": name, "task_id": {"value": name}, "agent_id": offer["agent_id"], "resources": resources(SMALL), **parts}
            for name in names]}})

    def launch_pod(self, offer, names):
        executor = {"executor_id": {"value": "pod"}, "framework_id": {"value": self.id}, "type": "DEFAULT",
                    "resources": resources({"cpus": 0.1, "mem": 32, "disk": 1})}
        tasks = [{"name": name, "task_id": {"value": name}, "agent_id": offer["agent_id"], "resources": resources(SMALL),
                  "command": {"value": "sleep infinity"}} for name in names]
        self.accept(offer, {"type": "LAUNCH_GROUP", "launch_group": {"executor": executor, "task_group": {"tasks": tasks}}})


# ---- a framework with very many tasks ----

def room(tasks):
    """What an agent has for so many of the swarm's tasks, and for ours."""
    return f"cpus:{tasks / 100:g};mem:1000000;disk:100000;ports:[1-60000]"


def run_swarm(world, master, tasks, *flags):
    """`tasks`: that each agent takes."""
    return programs.Swarm(world, f"127.0.0.1:{master.port}", "--progress=0ns", f"--agent_resources={room(tasks)}",
                          "--task_resources=cpus:0.01;mem:1", *flags)


def fill(world, master, options):
    """Ended tasks, and running ones, whose framework is taken over from the swarm that began them."""
    each = options.tasks // options.agents
    swarm = run_swarm(world, master, each, f"--agents={options.agents}", "--frameworks=0", "--tasks=0", "--survive_master")
    programs.wait_until(lambda: programs.metrics(master.port)["master/slaves_active"] == options.agents, 60, "the agents", 0.05)
    run_swarm(world, master, each, "--agents=0", f"--tasks={options.completed}", "--task_duration=1ms").finish()
    first = run_swarm(world, master, each, "--agents=0", f"--tasks={options.tasks}", "--hold")
    first.wait_line("holding", 600)
    name = next(key for key in programs.metrics(master.port) if key.endswith("/subscribed"))
    first.process.kill()
    first.process.wait()
    programs.wait_quiet(master.pid)
    return swarm, Framework(master.port, name.split("/")[-2])


def measure_scheduler(options, p, f):
    """A framework's calls."""
    count = options.at_once
    offer, other = f.take_offers(2)
    p.measure(f"ACCEPT: {count:,} tasks", f.launch, offer, [f"more-{i}" for i in range(count)],
              command={"value": "sleep infinity"}, rest=1)
    p.measure("ACCEPT: a task group", f.launch_pod, other, ["pod-0"])
    p.measure("ACCEPT: one more for its executor", f.launch_pod, f.take_offers(1)[0], ["pod-1"])
    f.wait(lambda: f.counts["TASK_RUNNING"] >= count, 300, f"{count:,} tasks to run")
    ids = [{"task_id": {"value": f"more-{i}"}} for i in range(count)]
    p.measure(f"RECONCILE: {count:,} tasks", f.call, "RECONCILE", reconcile={"tasks": ids}, rest=1)
    p.measure("RECONCILE: all", f.call, "RECONCILE", reconcile={"tasks": []}, rest=options.tasks / 50000)
    p.measure("KILL", f.call, "KILL", kill=ids[0])
    p.measure("SUPPRESS", f.call, "SUPPRESS")
    p.measure("REVIVE", f.call, "REVIVE")
    p.measure("DECLINE: all offers", f.call, "DECLINE", decline={"offer_ids": [o["id"] for o in f.take_offers(2)]})
    p.measure("UPDATE_FRAMEWORK", f.call, "UPDATE_FRAMEWORK", update_framework={"framework_info": {**f.info, "webui_url": "http://x"}})
    p.measure("SUBSCRIBE: failover", f.subscribe)


def measure_operators(p, port, agent):
    p.measure("SUBSCRIBE: the first event", ask, port, "/api/v1", {"type": "SUBSCRIBE"}, lines=1)
    quota = {"quota_configs": [{"role": "other", "limits": {"cpus": {"value": 1}}}]}
    p.measure("UPDATE_QUOTA", ask, port, "/api/v1", {"type": "UPDATE_QUOTA", "update_quota": quota})
    weights = {"weight_infos": [{"role": "other", "weight": 2}]}
    p.measure("UPDATE_WEIGHTS", ask, port, "/api/v1", {"type": "UPDATE_WEIGHTS", "update_weights": weights})
    for call in ("DEACTIVATE_AGENT", "REACTIVATE_AGENT", "MARK_AGENT_GONE"):
        p.measure(call, ask, port, "/api/v1", {"type": call, call.lower(): {"agent_id": agent}}, rest=1)


def measure_tasks(options, rows):
    with programs.World(options.build) as world:
        master = programs.Master(world, f"--max_completed_tasks_per_framework={options.completed}").start()
        swarm, f = fill(world, master, options)
        with Prober(master.port, master.pid, rows) as p:
            show_head(f"master: {options.tasks:,} tasks, {options.completed:,} completed")
            for path in ENDPOINTS:
                p.measure(path, ask, master.port, path)
            for call in CALLS:
                p.measure(call, ask, master.port, "/api/v1", {"type": call})
            measure_scheduler(options, p, f)
        master.kill()
        master.start()
        with Prober(master.port, master.pid, rows) as p:
            p.measure("a new master: all agents return", programs.wait_until,
                      lambda: programs.metrics(master.port)["master/slaves_active"] == options.agents, 120, "the agents", 0.05)
            p.measure("    and the framework", f.subscribe)
            measure_operators(p, master.port, f.take_offers(1)[0]["agent_id"])
            p.measure("TEARDOWN", f.call, "TEARDOWN", rest=options.tasks / 50000)
        swarm.process.kill()


# ---- maintenance of a whole cluster ----

def measure_maintenance(options, rows):
    count = options.machines
    with programs.World(options.build) as world:
        master = programs.Master(world).start()
        swarm = run_swarm(world, master, 1, f"--agents={count}", f"--connections={max(1, count // 100)}", "--frameworks=1",
                          f"--tasks={count}", "--hold")
        swarm.wait_line("holding", 300)
        agents = json.loads(programs.get(master.port, "/slaves"))["slaves"]
        ids = [{"hostname": a["hostname"], "ip": a["pid"].split("@")[1].rsplit(":", 1)[0]} for a in agents]
        start = {"nanoseconds": int(1e9 * (time.time() + 3600))}
        schedule = {"windows": [{"machine_ids": ids, "unavailability": {"start": start}}]}
        show_head(f"master: {count:,} machines in a maintenance schedule")
        with Prober(master.port, master.pid, rows) as p:
            p.measure("POST /maintenance/schedule", ask, master.port, "/maintenance/schedule", schedule)
            p.measure("inverse offers for all", time.sleep, 2)
            for path in "/maintenance/schedule", "/maintenance/status":
                p.measure(path, ask, master.port, path)
            p.measure("SUBSCRIBE: the first event, with it", ask, master.port, "/api/v1", {"type": "SUBSCRIBE"}, lines=1)
            p.measure("POST /maintenance/schedule: none", ask, master.port, "/maintenance/schedule", {})
        swarm.process.kill()


# ---- an agent with very many tasks ----

def be_executor():
    """Says of each task that it runs, and then that it was killed."""
    address = os.environ["MESOS_AGENT_ENDPOINT"]
    ids = {"framework_id": {"value": os.environ["MESOS_FRAMEWORK_ID"]}, "executor_id": {"value": os.environ["MESOS_EXECUTOR_ID"]}}
    headers = {"Content-Type": "application/json", "Accept": "application/json"}
    events, calls = (http.client.HTTPConnection(address) for _ in range(2))
    events.request("POST", "/api/v1/executor", json.dumps({"type": "SUBSCRIBE", **ids, "subscribe": {}}), headers)
    answer = events.getresponse()
    while size := answer.readline():
        event = json.loads(answer.read(int(size)))
        if event["type"] == "SHUTDOWN":
            return
        if event["type"] not in ("LAUNCH", "KILL"):
            continue
        task_id = event["launch"]["task"]["task_id"] if event["type"] == "LAUNCH" else event["kill"]["task_id"]
        status = {"task_id": task_id, "state": "TASK_RUNNING" if event["type"] == "LAUNCH" else "TASK_KILLED",
                  "source": "SOURCE_EXECUTOR", "timestamp": time.time(), "uuid": base64.b64encode(uuid.uuid4().bytes).decode()}
        calls.request("POST", "/api/v1/executor", json.dumps({"type": "UPDATE", **ids, "update": {"status": status}}), headers)
        calls.getresponse().read()


def start_agent(world, master, amounts):
    port = programs.free_port()
    command = [world.bin / "mesos-agent", "--ip=127.0.0.1", "--hostname=127.0.0.1", f"--port={port}",
               f"--master=127.0.0.1:{master.port}", f"--work_dir={world.path}/agent", f"--runtime_dir={world.path}/run",
               f"--launcher_dir={world.bin}", "--launcher=posix", "--isolation=posix/cpu,posix/mem", f"--resources={amounts}"]
    with open(world.path / "agent.log", "wb") as log:
        agent = world.start(*command, stdout=log, stderr=log)
    return agent, port


def measure_agent(options, rows):
    count = options.at_once
    with programs.World(options.build) as world:
        master = programs.Master(world).start()
        agent, port = start_agent(world, master, room(count))
        f = Framework(master.port)
        executor = {"executor_id": {"value": "all"}, "framework_id": {"value": f.id}, "type": "CUSTOM",
                    "resources": resources({"cpus": 0.1, "mem": 32}),
                    "command": {"value": f"exec {sys.executable} {os.path.abspath(__file__)} --executor"}}
        show_head(f"agent: {count:,} tasks of one executor")
        offer = f.take_offers(1)[0]
        with Prober(port, agent.pid, rows) as p:
            def launch():
                f.launch(offer, [f"task-{i}" for i in range(count)], executor=executor)
                f.wait(lambda: f.counts["TASK_RUNNING"] >= count, 300, f"{count:,} tasks to run")
            p.measure(f"launch of {count:,} tasks", launch)
            for path in "/state", "/containers", "/monitor/statistics", "/metrics/snapshot", "/metrics", "/files/debug":
                p.measure(path, ask, port, path)
            for call in "GET_STATE", "GET_TASKS", "GET_EXECUTORS", "GET_CONTAINERS":
                p.measure(call, ask, port, "/api/v1", {"type": call})
            master.kill()
            master.start()
            p.measure("a new master", programs.wait_until,
                      lambda: programs.metrics(master.port)["master/slaves_active"] == 1, 60, "the agent", 0.05)
            f.subscribe()
            p.measure("TEARDOWN", f.call, "TEARDOWN", rest=2)


def measure_statistics(options, rows):
    """Each container has three processes: supervisor, executor and task."""
    count = options.containers
    with programs.World(options.build) as world:
        master = programs.Master(world).start()
        agent, port = start_agent(world, master, room(count))
        f = Framework(master.port)
        f.launch(f.take_offers(1)[0], [f"task-{i}" for i in range(count)], command={"value": "exec sleep 1000"})
        f.wait(lambda: f.counts["TASK_RUNNING"] >= count, 300, f"{count:,} tasks to run")
        show_head(f"agent: statistics of {count:,} containers")
        with Prober(port, agent.pid, rows) as p:
            for path in "/containers", "/monitor/statistics", "/metrics":
                p.measure(path, ask, port, path)
            p.measure("GET_CONTAINERS", ask, port, "/api/v1", {"type": "GET_CONTAINERS"})
        f.call("TEARDOWN")
        programs.wait_until(lambda: programs.metrics(port)["slave/frameworks_active"] == 0, 120, "the tasks to end", 0.2)


# ---- all ----

PARTS = {"tasks": measure_tasks, "maintenance": measure_maintenance, "agent": measure_agent, "statistics": measure_statistics}


def main():
    if "--executor" in sys.argv:
        be_executor()
        return
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=os.environ.get("MESETA_BUILD", "build"),
                        type=lambda path: pathlib.Path(path).resolve(), help="the build directory")
    parser.add_argument("--parts", default=",".join(PARTS), help="which: " + ", ".join(PARTS))
    parser.add_argument("--tasks", type=int, default=200000, help="of one framework, running")
    parser.add_argument("--completed", type=int, default=100000, help="of another one, ended")
    parser.add_argument("--agents", type=int, default=200, help="that have those tasks")
    parser.add_argument("--at_once", type=int, default=10000, help="tasks in one call, and on the real agent")
    parser.add_argument("--machines", type=int, default=9000, help="in a maintenance schedule")
    parser.add_argument("--containers", type=int, default=400, help="whose statistics are asked for")
    parser.add_argument("--quick", action="store_true", help="a tenth of all that")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    if options.quick:
        options.tasks, options.completed, options.at_once, options.machines = 20000, 10000, 1000, 900
        options.agents, options.containers = 20, 40
    programs.require(options.build, "bin/mesos-master", "bin/mesos-agent", "bin/mesos-swarm")
    programs.require_room()
    failures, parts = programs.Failures(), {}
    for part in options.parts.split(","):
        if part not in PARTS:
            parser.error(f"--parts: '{part}' is none of {', '.join(PARTS)}")
        failures.run(part, PARTS[part], options, parts.setdefault(part, []))
    worst = {part: max(rows, key=lambda row: row["turn_ms"]) for part, rows in parts.items() if rows}
    for part, row in worst.items():
        print(f"\nlongest turn, {part}: {row['turn_ms']:,.1f} ms ({row['name'].strip()})", end="")
    print()
    if options.json:
        figures = {f"{part}_turn_ms": row["turn_ms"] for part, row in worst.items()}
        if worst:
            figures["turn_ms"] = max(row["turn_ms"] for row in worst.values())
        document = {"figures": figures, "parts": parts}
        pathlib.Path(options.json).write_text(json.dumps(document, indent=2) + "\n", encoding="utf-8")
    failures.end()


if __name__ == "__main__":
    programs.run_main(main)
