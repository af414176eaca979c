# SPDX-License-Identifier: Apache-2.0
"""A framework that keeps launching tasks on every agent, and writes down all that happens to them unasked.

Each task is killed when the next one is launched on its agent. Only web servers stay, which have HTTP checks: see add_servers().
"""

import http.client
import threading
import time

import harness
from harness import scalar

PAUSE_S = 3  # between two launches on one agent



class Launcher:
    """Follows the leader. After each subscription it asks for all its tasks by name, as Marathon does."""

    def __init__(self, addresses, login):
        self.addresses = addresses
        self.client = harness.Scheduler(addresses[0], ":".join(login), name="launcher", principal=login[0], checkpoint=True,
                                        failover_timeout=3600)
        self.tasks = {}  # host -> ids, in the order of their launches
        self.agents = {}  # host -> agent id
        self.states = {}  # task id -> its last state
        self.killed = set()
        self.next_launch = {}  # host -> time
        self.servers = {}  # host -> the ids of its web servers
        self.servers_wanted = 1  # on each host
        self.faults = []
        self.count = 0
        self.is_over = False
        self.thread = threading.Thread(target=self.follow, daemon=True)
        self.thread.start()

    def follow(self):
        while not self.is_over:
            for address in self.addresses:
                self.client.address = address
                try:
                    self.serve()
                except (AssertionError, OSError, http.client.HTTPException):
                    self.client.close()
            time.sleep(0.2)

    def serve(self):
        client = self.client
        client.events, client._seen = [], 0
        client.subscribe()
        known = [{"task_id": {"value": name}, "agent_id": {"value": self.agents[host]}} for host, names in self.tasks.items()
                 for name in names if self.states[name] not in harness.TERMINAL]
        if known:
            client.call("RECONCILE", tasks=known)
        while not self.is_over:
            try:
                client._pump(time.monotonic() + 0.2)
            finally:
                while client.events:
                    self.take(client.events.pop(0))

    def take(self, event):
        if event["type"] == "UPDATE":
            self.take_status(event["update"]["status"])
        elif event["type"] == "OFFERS":
            for offer in event["offers"].get("offers", []):
                self.use(offer)
        elif event["type"] == "ERROR" or (event["type"] == "FAILURE" and "executor_id" not in event["failure"]):
            self.faults.append(event)

    def take_status(self, status):
        name = status["task_id"]["value"]
        self.states[name] = status["state"]
        if name in self.killed or status.get("reason") == "REASON_INVALID_OFFERS":  # the offer was taken back a moment before
            return
        if status["state"] not in ("TASK_STAGING", "TASK_STARTING", "TASK_RUNNING") or status.get("healthy") is False:
            self.faults.append(status)

    def use(self, offer):
        host, agent = offer["hostname"], offer["agent_id"]["value"]
        if self.agents.setdefault(host, agent) != agent:
            self.faults.append("%s has a new id" % host)
        names = self.tasks.setdefault(host, [])
        cpus = sum(resource["scalar"]["value"] for resource in offer["resources"] if resource["name"] == "cpus")
        is_starting = names and self.states[names[-1]] in ("TASK_STAGING", "TASK_STARTING")
        if cpus < 1 or is_starting or time.monotonic() < self.next_launch.get(host, 0):
            self.client.decline([offer], 1)
            return
        self.next_launch[host] = time.monotonic() + PAUSE_S
        self.count += 1
        name = "%s-%d" % (host, self.count)
        task = {"task_id": {"value": name}, "name": name, "resources": [scalar("cpus", 0.5), scalar("mem", 128)],
                "command": {"value": "exec sleep 1d"}}
        servers = self.servers.setdefault(host, [])
        if len(servers) < self.servers_wanted:
            task.update(describe_server(31000 + len(servers)))
            servers.append(name)
        self.client.launch(offer, [task], refuse_seconds=1)
        self.states[name] = "TASK_STAGING"
        names.append(name)
        for former in names[:-1]:
            if former not in servers and self.states[former] not in harness.TERMINAL:
                self.killed.add(former)
                self.client.call("KILL", task_id={"value": former})

    def add_servers(self):
        """One more on each agent."""
        self.servers_wanted += 1

    def count_started(self):
        """By host, the tasks that run or have run."""
        return {host: sum(self.states[name] in ("TASK_RUNNING", "TASK_KILLED") for name in list(names))
                for host, names in list(self.tasks.items())}

    def close(self):
        self.is_over = True
        self.thread.join()
        self.client.close()


def describe_server(port):
    return {"command": {"value": "exec python3 -m http.server %d" % port},
            "health_check": {"type": "HTTP", "http": {"port": port}, "delay_seconds": 0, "interval_seconds": 3, "timeout_seconds": 60,
                             "grace_period_seconds": 120}}
