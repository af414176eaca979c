# SPDX-License-Identifier: Apache-2.0
"""Clients for test_soak.py: each runs tasks in a thread of its own, on whoever leads, through all that happens to the
cluster. What is true of a task it writes itself, in files; check() compares that with what the client heard of it."""

import http.client
import os
import queue
import random
import subprocess
import threading
import time
import traceback

import pods
from harness import BIN, TERMINAL, Scheduler, StreamEnded, make_task, scalar

# What may be told of a task that never ran.
NEVER_RAN = {"TASK_FAILED", "TASK_LOST", "TASK_KILLED", "TASK_DROPPED", "TASK_GONE"}


class Refused(Exception):
    """A master did not take a call: it leads no more, or has not heard of us yet."""


class Client(threading.Thread):
    """Launches short tasks and task groups, kills some, and reconciles what it has not heard of for a while."""

    REFUSE_SECONDS = 0.5  # for an offer that it does not use

    def __init__(self, world, name, kind=Scheduler, count=8, **framework):
        super().__init__(name=name, daemon=True)
        self.world, self.kind, self.count = world, kind, count
        self.chance = random.Random("%d %s" % (world.seed, name))
        self.framework = {"name": name, "failover_timeout": 3600, "checkpoint": True,
                          "capabilities": [{"type": "PARTITION_AWARE"}, {"type": "TASK_KILLING_STATE"}], **framework}
        self.scheduler = None
        self.offers = []
        self.tasks = {}  # id -> what it was told to do, and what was heard of it; until it is checked
        self.checked = set()  # ids of tasks of which nothing more may be heard
        self.made = self.ran = 0
        self.burst = 0  # so many tasks in the next launch, with large fields
        self.asked = 0.0  # when it reconciled last
        self.paused = self.stopping = False
        self.trouble = self.failure = None

    # ---- its life ----

    def run(self):
        try:
            while not self.stopping:
                try:
                    self.connect()
                    while not self.stopping:
                        self.work()
                except (OSError, http.client.HTTPException, queue.Empty, StreamEnded, Refused) as error:
                    self.trouble = "%s: %s" % (type(error).__name__, str(error)[:500])
                if self.scheduler is not None:
                    self.scheduler.close()
                time.sleep(0.1)
        except BaseException:  # pylint: disable=broad-except
            self.failure = traceback.format_exc()

    def connect(self):
        self.offers = []
        address = self.world.watch.leader
        if address is None:
            raise Refused("nobody leads")
        self.scheduler = self.kind(address, **self.framework)
        self.scheduler.acknowledges = False
        try:
            self.scheduler.subscribe()
        except StreamEnded:
            raise
        except AssertionError as error:
            raise Refused(str(error)) from None
        self.framework = self.scheduler.framework
        self.asked = 0.0

    def call(self, kind, **content):
        try:
            self.scheduler.call(kind, **content)
        except AssertionError as error:
            raise Refused(str(error)) from None

    def work(self):
        try:
            self.scheduler.pump()
        finally:
            events, self.scheduler.events = self.scheduler.events, []
            for event in events:
                self.take(event)
        self.reconcile()
        self.kill_some()
        if self.offers:
            self.use_offers()
        time.sleep(0.05)

    def take(self, event):
        kind = event["type"]
        if kind == "OFFERS":
            self.offers += event["offers"]["offers"]
        elif kind == "RESCIND":
            self.offers = [o for o in self.offers if o["id"] != event["rescind"]["offer_id"]]
        elif kind == "UPDATE":
            self.hear(event["update"]["status"])
        assert kind != "ERROR", event

    def hear(self, status):
        task = self.tasks.get(status["task_id"]["value"])
        if task is not None:
            task["heard"].append(status)
        else:
            assert status["task_id"]["value"] not in self.checked or status.get("reason") == "REASON_RECONCILIATION", (
                "acknowledged for good, and here again: %s" % status)
        if "uuid" in status:
            self.call("ACKNOWLEDGE", agent_id=status["agent_id"], task_id=status["task_id"], uuid=status["uuid"])

    def reconcile(self):
        if time.monotonic() < self.asked + 3 or not self.live():
            return
        self.asked = time.monotonic()
        self.call("RECONCILE", tasks=[{"task_id": {"value": t}, "agent_id": self.tasks[t]["agent_id"]}
                                      for t in self.live()])

    def kill_some(self):
        """Those that run until they are killed; a KILL may be lost, so it is said again."""
        for name in self.live():
            task = self.tasks[name]
            if task["is_killed"] and time.monotonic() > task["killed"] + 2 and any(
                    s["state"] == "TASK_RUNNING" for s in task["heard"]):
                task["killed"] = time.monotonic()
                self.call("KILL", task_id={"value": name}, agent_id=task["agent_id"])

    # ---- tasks ----

    @staticmethod
    def end_of(task):
        return next((s for s in task["heard"] if s["state"] in TERMINAL), None)

    def live(self):
        """Those that have not ended. A client that cannot name the agent hears of a lost launch that it is unknown."""
        return [name for name, task in list(self.tasks.items()) if self.end_of(task) is None
                and not (self.paused and task["heard"] and task["heard"][-1]["state"] == "TASK_UNKNOWN")]

    def make(self, offer, code=0, is_killed=False, first=":", **fields):
        """A task that writes down that it begins and that it ends."""
        self.made += 1
        name = "%s-%d" % (self.name, self.made)
        note = os.path.join(self.world.evidence, name)
        seconds = 600 if is_killed else self.chance.choice((0, 0.1, 0.5, 2))
        command = "echo start >> %s.start; %s || exit 9; sleep %s; echo end >> %s.end; exit %d" % (
            note, first, seconds, note, code)
        self.tasks[name] = {"agent_id": offer["agent_id"], "code": code, "is_killed": is_killed, "killed": 0.0, "heard": []}
        return make_task(command, cpus=0.1, mem=32, task_id=name, agent_id=offer["agent_id"], **fields)

    def use_offers(self):
        offers, self.offers = self.offers, []
        for offer in offers:
            room = min(sum(r["scalar"]["value"] for r in offer["resources"] if r["name"] == name) / size
                       for name, size in (("cpus", 0.1), ("mem", 32)))
            operations = [] if self.paused else self.choose(offer, int(room + 0.01))
            if operations:
                self.call("ACCEPT", offer_ids=[offer["id"]], operations=operations, filters={"refuse_seconds": 0})
            else:
                self.call("DECLINE", offer_ids=[offer["id"]], filters={"refuse_seconds": self.REFUSE_SECONDS})

    def choose(self, offer, room):
        """What to do with an offer in which so many tasks have room."""
        if self.burst:
            count, self.burst = min(self.burst, room), 0
            labels = {"labels": [{"key": "large", "value": "x" * 20000}]}
            return [{"type": "LAUNCH", "launch": {"task_infos": [self.make(offer, labels=labels) for _ in range(count)]}}]
        count = min(room, self.count - len(self.live()), self.chance.randint(1, 4))
        if count < 1:
            return []
        has_disk = any(r["name"] == "disk" for r in offer["resources"])
        if has_disk and room > 2 * count and self.chance.random() < 0.3:
            group = {"tasks": [self.make(offer) for _ in range(count)]}
            executor = pods.make_executor(self.scheduler)
            return [{"type": "LAUNCH_GROUP", "launch_group": {"executor": executor, "task_group": group}}]
        tasks = [self.make(offer, self.chance.choice((0, 0, 3)), self.chance.random() < 0.2) for _ in range(count)]
        return [{"type": "LAUNCH", "launch": {"task_infos": tasks}}]

    # ---- what is true ----

    def count_lines(self, name, what):
        try:
            with open(os.path.join(self.world.evidence, "%s.%s" % (name, what)), encoding="ascii") as file:
                return len(file.readlines())
        except FileNotFoundError:
            return 0

    def check(self):
        """All tasks so far have ended, and what was heard of each is what happened, once."""
        for name, task in self.tasks.items():
            starts, ends = self.count_lines(name, "start"), self.count_lines(name, "end")
            heard = [(s["state"], s.get("reason"), s.get("message")) for s in task["heard"]]
            story = "%s started %d times and ended %d times; heard: %s" % (name, starts, ends, heard)
            states = {s["state"] for s in task["heard"] if s["state"] in TERMINAL}
            assert starts <= 1 and ends <= starts, story
            if starts == 0:
                assert states <= NEVER_RAN, story
                continue
            self.ran += 1
            assert len(states) == 1, story
            assert len({s["uuid"] for s in task["heard"] if s["state"] in TERMINAL and "uuid" in s}) <= 1, story
            self.check_end(name, task, states.pop(), ends, story)
        self.checked.update(self.tasks)
        for name in self.tasks:
            for what in ("start", "end"):
                if os.path.exists(os.path.join(self.world.evidence, "%s.%s" % (name, what))):
                    os.unlink(os.path.join(self.world.evidence, "%s.%s" % (name, what)))
        self.tasks = {}

    def check_end(self, name, task, state, ends, story):
        if task["is_killed"]:
            assert state == "TASK_KILLED" and ends == 0, story
        else:
            assert ends == 1 and state == ("TASK_FAILED" if task["code"] else "TASK_FINISHED"), story


class Keeper(Client):
    """Has a persistent volume on each agent; each task adds its name to a file there."""

    ROLE = "keeper"
    DISK = {**scalar("disk", 8), "reservations": [{"type": "DYNAMIC", "role": ROLE, "principal": "p"}]}
    VOLUME = {**DISK, "disk": {"persistence": {"id": "kept", "principal": "p"},
                               "volume": {"mode": "RW", "container_path": "data"}}}

    def __init__(self, world):
        super().__init__(world, "keeper", roles=[self.ROLE], capabilities=[
            {"type": "PARTITION_AWARE"}, {"type": "MULTI_ROLE"}, {"type": "RESERVATION_REFINEMENT"}])
        self.names = {}  # agent id -> names that must be in its volume

    def choose(self, offer, room):
        if room < 1 or not any("persistence" in r.get("disk", {}) for r in offer["resources"]):
            return []
        task = self.make(offer, first="echo %s-%d >> data/names" % (self.name, self.made + 1))
        task["resources"].append(self.VOLUME)
        return [{"type": "LAUNCH", "launch": {"task_infos": [task]}}]

    def check_end(self, name, task, state, ends, story):
        """Where the disk is full it may fail, and has then written nothing."""
        if state == "TASK_FAILED":
            assert ends == 0 and self.world.was_full and "status 9" in story, story
            return
        super().check_end(name, task, state, ends, story)
        self.names.setdefault(task["agent_id"]["value"], []).append(name)


class Executes(threading.Thread):
    """mesos-execute, again and again."""

    def __init__(self, world):
        super().__init__(name="execute", daemon=True)
        self.world = world
        self.made = self.ran = 0
        self.paused = self.stopping = False
        self.process = self.trouble = self.failure = None

    def run(self):
        try:
            while not self.stopping:
                if self.paused:
                    time.sleep(0.1)
                else:
                    self.execute()
        except BaseException:  # pylint: disable=broad-except
            self.failure = traceback.format_exc()

    def execute(self):
        self.made += 1
        note = os.path.join(self.world.evidence, "execute-%d" % self.made)
        command = "echo start >> %s; sleep 1; echo end >> %s" % (note, note)
        self.process = self.world.cluster.popen(
            [*self.world.prefix, os.path.join(BIN, "mesos-execute"), "--master=" + self.world.url, "--checkpoint",
             "--name=execute-%d" % self.made, "--resources=cpus:0.1;mem:32", "--command=" + command],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        output = self.process.communicate()[0]
        status, self.process = self.process.returncode, None
        self.world.cluster.others = [p for p in self.world.cluster.others if p.poll() is None]
        lines = ""
        if os.path.exists(note):
            with open(note, encoding="ascii") as file:
                lines = file.read()
            os.unlink(note)
        if not self.stopping:
            assert lines == ("start\nend\n" if status == 0 else ""), "exit status %d, the task wrote %r\n%s" % (
                status, lines, output[-3000:])
            self.ran += status == 0

    def live(self):
        return [self.process.args] if self.process is not None else []

    def check(self):
        pass
