# SPDX-License-Identifier: Apache-2.0
"""The parts of test_move_trial.py: tasks of every kind that tick, and a framework on each driver that starts them."""

import base64
import collections
import http.client
import json
import mmap
import os
import struct
import subprocess
import sys
import threading
import time

import harness
import official
from harness import scalar, wait_for

HERE = os.path.dirname(os.path.abspath(__file__))
ROLE = "http"
Row = collections.namedtuple("Row", "starts ticks longest_ns end")
Task = collections.namedtuple("Task", "id kind index agent")


class Ticks:
    """The program of all tasks, and the file in which they keep their figures (tick.c)."""

    def __init__(self, folder, count):
        os.makedirs(folder)
        self.folder = folder
        subprocess.run(["gcc", "-O1", "-static", os.path.join(HERE, "tick.c"), "-o", folder + "/tick"], check=True)
        with open(folder + "/rows", "w+b") as file:
            file.truncate(32 * count)
            self.rows = mmap.mmap(file.fileno(), 0)

    def arguments(self, task, folder=None):
        return [(folder or self.folder) + "/tick", (folder or self.folder) + "/rows", str(task.index)]

    def row(self, task):
        return Row(*struct.unpack_from("4q", self.rows, 32 * task.index))

    def forget_pauses(self, task):
        struct.pack_into("q", self.rows, 32 * task.index + 16, 0)

    def end(self, task, status):
        struct.pack_into("q", self.rows, 32 * task.index + 24, 1 + status)


class HttpFramework:
    """Follows the leader. After each subscription it asks for all its tasks by name, as Marathon does."""

    def __init__(self, addresses, ticks):
        self.addresses, self.ticks = addresses, ticks
        self.client = harness.Scheduler(addresses[0], name="http", role=ROLE, checkpoint=True, failover_timeout=3600)
        self.heard = []  # (task id, state, message); other news has no task id
        self.wishes = collections.deque()  # tasks to launch
        self.running = {}  # id -> agent id
        self.is_over = False
        self.thread = threading.Thread(target=self._follow, daemon=True)
        self.thread.start()

    def _follow(self):
        while not self.is_over:
            for address in self.addresses:
                self.client.address = address
                try:
                    self._serve()
                except (AssertionError, OSError, http.client.HTTPException):
                    self.client.close()
            time.sleep(0.1)

    def _serve(self):
        client = self.client
        client.events, client._seen = [], 0
        client.subscribe()
        if self.running:
            client.call("RECONCILE", tasks=[{"task_id": {"value": name}, "agent_id": {"value": agent}}
                                            for name, agent in self.running.items()])
        while not self.is_over:
            try:
                client._pump(time.monotonic() + 0.2)
            finally:
                while client.events:
                    self._take(client.events.pop(0))

    def _take(self, event):
        if event["type"] == "UPDATE":
            status = event["update"]["status"]
            name = status["task_id"]["value"]
            self.heard.append((name, status["state"], status.get("message", "")))
            if status["state"] in harness.TERMINAL:
                self.running.pop(name, None)
            elif status["state"] == "TASK_RUNNING":
                self.running[name] = status["agent_id"]["value"]
        elif event["type"] == "OFFERS":
            for offer in event["offers"].get("offers", []):
                self._use(offer)
        elif event["type"] == "ERROR" or (event["type"] == "FAILURE" and "executor_id" not in event["failure"]):
            self.heard.append((None, event["type"], json.dumps(event)))

    def _use(self, offer):
        amounts = {r["name"]: r["scalar"]["value"] for r in offer["resources"]
                   if r.get("role") == ROLE and "scalar" in r and "disk" not in r}
        mine = [task for task in list(self.wishes) if task.agent == offer["agent_id"]["value"]]
        if not mine or min(amounts.get(name, 0) for name in ("cpus", "mem", "disk")) < 1000:
            self.client.decline([offer], 1)
            return
        pods = [task for task in mine if task.kind == "pod"]
        operations = [o for task in mine if task.kind != "pod" for o in self._launch(task)]
        operations += [self._launch_pod(pods[at:at + 4]) for at in range(0, len(pods), 4)]
        self.client.accept([offer], operations, 1)
        for task in mine:
            self.wishes.remove(task)

    def _info(self, task, folder=None):
        arguments = self.ticks.arguments(task, folder)
        return {"task_id": {"value": task.id}, "name": task.id, "agent_id": {"value": task.agent},
                "resources": [scalar("cpus", 0.1, ROLE), scalar("mem", 64, ROLE)],
                "command": {"shell": False, "value": arguments[0], "arguments": arguments}}

    def _executor(self, name, **fields):
        return {"executor_id": {"value": name}, "framework_id": {"value": self.client.framework_id}, **fields,
                "resources": [scalar("cpus", 1, ROLE), scalar("mem", 128, ROLE), scalar("disk", 32, ROLE)]}

    def _launch_pod(self, tasks):
        return {"type": "LAUNCH_GROUP", "launch_group": {"executor": self._executor(tasks[0].id, type="DEFAULT"),
                                                         "task_group": {"tasks": [self._info(task) for task in tasks]}}}

    def _launch(self, task):
        info = self._info(task, "/ticks" if task.kind in ("image", "docker") else None)
        volumes = [{"container_path": "/ticks", "host_path": self.ticks.folder, "mode": "RW"}]
        operations = []
        if task.kind == "executor":
            data = {"evidence": self.ticks.folder, "run": info.pop("command")["arguments"]}
            info["data"] = base64.b64encode(json.dumps(data).encode()).decode()
            info["executor"] = self._executor("custom", command={"value": "exec %s %s/surviving_executor.py" % (sys.executable, HERE)})
        elif task.kind == "volume":
            volume = {**scalar("disk", 16, ROLE),
                      "disk": {"persistence": {"id": task.id}, "volume": {"container_path": "data", "mode": "RW"}}}
            operations.append({"type": "CREATE", "create": {"volumes": [volume]}})
            info["resources"].append(volume)
            info["command"] = {"value": "echo start >>data/file; %s; s=$?; echo end >>data/file; exit $s" % " ".join(
                info["command"]["arguments"])}
        elif task.kind == "image":
            info["container"] = {"type": "MESOS", "volumes": volumes, "mesos": {"image": {"type": "DOCKER", "docker": {"name": "busybox"}}}}
        elif task.kind == "network":
            info["container"] = {"type": "MESOS", "network_infos": [{"name": "net"}]}
        elif task.kind == "docker":
            info["command"]["arguments"].pop(0)
            info["container"] = {"type": "DOCKER", "volumes": volumes, "docker": {"image": "busybox"}}
        return operations + [{"type": "LAUNCH", "launch": {"task_infos": [info]}}]

    def launch(self, tasks):
        self.wishes.extend(tasks)

    def news(self):
        return list(self.heard)

    def close(self):
        self.is_over = True
        self.thread.join()
        self.client.close()


class DriverFramework:
    """On Apache's libmesos, which finds the leader in ZooKeeper. It holds its offers, which are the unreserved resources."""

    def __init__(self, cluster, url, ticks, ip):
        self.driver = official.Framework(cluster, url, CHECKPOINT="1", LIBPROCESS_IP=ip, MESOS_QUIET="true")
        self.ticks = ticks
        self.heard = []
        self.offers = {}

    def news(self):
        while not self.driver.queue.empty():
            self.driver.lines.append(self.driver.queue.get())
        while self.driver.lines:
            line = self.driver.lines.pop(0)
            if line["what"] == "update":
                self.heard.append((line["task"], line["state"], line["message"]))
            elif line["what"] == "offer":
                self.offers[line["id"]] = line
            elif line["what"] == "rescinded":
                self.offers.pop(line["id"], None)
            elif line["what"] == "disconnected":
                self.offers.clear()
            elif line["what"] in ("error", "agent lost", "executor lost"):
                self.heard.append((None, line["what"], json.dumps(line)))
        return list(self.heard)

    def _find_offer(self, agent):
        self.news()
        return next((name for name, offer in self.offers.items() if offer["agent"] == agent and offer["cpus"] > 1000), None)

    def launch(self, tasks):
        for agent in {task.agent for task in tasks}:
            offer = wait_for(lambda agent=agent: self._find_offer(agent), 30, "an offer for the driver")
            del self.offers[offer]
            self.driver.tell("launch", offer=offer, tasks=[
                {"task_id": task.id, "command": "exec " + " ".join(self.ticks.arguments(task))} for task in tasks if task.agent == agent])
