# SPDX-License-Identifier: Apache-2.0
"""Three masters on machines of their own are killed, paused and cut off, while tasks run and an operator changes weights.
No acknowledged change is lost, two masters never lead at once, and no task is lost."""

import collections
import json
import os
import random
import signal
import threading
import time

import pytest

import netns
from group import Masters
from harness import make_task, wait_for
from soak_clients import Client

HUB = netns.SUBNET + "1"
ROLES = 5000  # a weight is checked many times before its role is used again


class Watch:
    """Keeps asking each master whether it leads. A master that says so after a later leader has said so is a second leader."""

    def __init__(self, masters):
        self.masters, self.leader, self.latest = masters, None, 0.0
        self.wrong, self.answers, self.stopping = [], 0, False
        self.lock = threading.Lock()
        self.threads = [threading.Thread(target=self.run, args=(master,), daemon=True) for master in masters.members]

    def run(self, master):
        while not self.stopping:
            self.probe(master)
            time.sleep(0.05)

    def probe(self, master):
        latest = self.latest
        answer = self.masters.try_one(master, "POST", "/api/v1", {"type": "GET_MASTER"})
        if answer is None or answer.status != 200:
            return
        elected = answer.json()["get_master"]["elected_time"]
        with self.lock:
            self.answers += 1
            if elected < latest:
                self.wrong.append("%s answered as the leader of %f, after that of %f had" % (master.name, elected, latest))
            if elected >= self.latest:
                self.latest, self.leader = elected, master.address


class Operator(threading.Thread):
    """Sets weights, and remembers those that were acknowledged."""

    def __init__(self, masters, watch):
        super().__init__(daemon=True)
        self.masters, self.watch, self.acknowledged, self.count, self.stopping = masters, watch, {}, 0, False

    def run(self):
        number = 1
        while not self.stopping:
            number += 1
            role = "role-%d" % (number % ROLES)
            leader = next((m for m in self.masters.members if m.address == self.watch.leader), self.masters.members[0])
            answer = self.masters.try_one(leader, "PUT", "/weights", json.dumps([{"role": role, "weight": number}]), 1)
            if answer is not None and answer.status == 200:
                self.acknowledged[role] = number
                self.count += 1
            time.sleep(0.02)

    def check(self, among=None):
        acknowledged = dict(self.acknowledged)
        stored = self.masters.weights(among)
        assert not {role: (weight, stored.get(role)) for role, weight in acknowledged.items() if stored.get(role, 0) < weight}


class World:
    def __init__(self, cluster, network, seed):
        self.network, self.seed, self.chance = network, seed, random.Random(seed)
        self.evidence = cluster.path("evidence")
        os.mkdir(self.evidence)
        machines = [network.add() for _ in range(3)]
        self.masters = Masters(cluster, [{"ip": machine.ip, "prefix": machine.prefix} for machine in machines])
        self.machines = dict(zip(self.masters.members, machines))
        self.masters.wait_whole()
        self.agents = [cluster.start_agent(master_flag=self.masters.list, ip=HUB, hostname=HUB, wait=False) for _ in range(2)]
        self.watch = Watch(self.masters)
        self.operator = Operator(self.masters, self.watch)
        self.client, self.keeper = Client(self, "short", count=4), Keeper(self, "long", count=2)
        self.threads = [*self.watch.threads, self.operator, self.client, self.keeper]
        for thread in self.threads:
            thread.start()

    def stop(self):
        for part in self.watch, self.operator, self.client, self.keeper:
            part.stopping = True
        for master in self.masters.members:
            if master.is_running():
                master.send_signal(signal.SIGCONT)
        for thread in self.threads:
            thread.join()
        for client in self.client, self.keeper:
            if client.scheduler is not None:
                client.scheduler.close()

    def running(self):
        """The long tasks that the leader knows to run."""
        tasks = self.masters.ask("GET", "/tasks?limit=10000&framework_id=" + self.keeper.framework["id"]["value"]).json()["tasks"]
        return {task["id"] for task in tasks if task["state"] == "TASK_RUNNING"}

    def check(self):
        """Waits until all is well again."""
        self.masters.wait_whole()
        self.operator.check()
        wait_for(lambda: self.running() >= self.kept, 30, "the long tasks")
        assert not self.watch.wrong
        assert not (self.client.failure or self.keeper.failure)

    def go_on_without(self, *lost):
        """The others elect a leader, which has all changes and takes more."""
        others = self.masters.others(*lost)
        self.operator.check(others)
        self.masters.set_weight("meanwhile", 2, others)
        self.watch.probe(self.masters.wait_leader(others))

    def isolate(self, master):
        for other in self.masters.others(master):
            self.network.cut(self.machines[master], self.machines[other])
            self.network.cut(self.machines[other], self.machines[master])

    # ---- faults ----

    def kill(self, master):
        master.kill()
        self.go_on_without(master)
        master.start()

    def kill_all(self, _):
        for master in self.masters.members:
            master.kill()
        for master in self.masters.members:
            master.start()

    def pause(self, master):
        """It wakes up cut off, so only its clock can tell it that it leads no more."""
        master.send_signal(signal.SIGSTOP)
        self.isolate(master)
        self.go_on_without(master)
        master.send_signal(signal.SIGCONT)
        self.watch.probe(master)
        self.network.heal()

    def pause_briefly(self, master):
        master.send_signal(signal.SIGSTOP)
        time.sleep(self.chance.uniform(0.1, 3))
        master.send_signal(signal.SIGCONT)

    def cut(self, master):
        self.isolate(master)
        self.go_on_without(master)
        self.network.heal()

    def cut_from_one(self, master):
        self.network.cut(self.machines[master], self.machines[self.chance.choice(self.masters.others(master))])
        time.sleep(self.chance.uniform(1, 5))
        self.network.heal()

    def unplug(self, master):
        """Agents and frameworks lose it too."""
        self.network.split([self.machines[master]])
        self.go_on_without(master)
        self.network.heal()


class Keeper(Client):
    """Its tasks run until the end."""

    def choose(self, offer, room):
        if not room or len(self.live()) >= self.count:
            return []
        self.made += 1
        name = "long-%d" % self.made
        self.tasks[name] = {"agent_id": offer["agent_id"], "is_killed": False, "heard": []}
        return [{"type": "LAUNCH", "launch": {"task_infos": [make_task("sleep 10000", task_id=name, agent_id=offer["agent_id"])]}}]


def run(cluster, seed, faults):
    """`faults`: pairs of a method of World, and whether it hits the leader."""
    with netns.Network() as network:
        world = World(cluster, network, seed)
        try:
            world.kept = wait_for(lambda: "id" in world.keeper.framework and world.running(), 30, "a long task")
            for fault, hits_leader in faults:
                leader = world.masters.wait_whole()
                print(time.strftime("%T"), fault.__name__, leader.name if hits_leader else "a standby", flush=True)
                fault(world, leader if hits_leader else world.chance.choice(world.masters.others(leader)))
                world.check()
            wait_for(lambda: world.operator.count and any(map(Client.end_of, list(world.client.tasks.values()))), 30, "some load")
            world.client.paused = True
            wait_for(lambda: not world.client.live() or world.client.failure, 60, "the short tasks to end")
        finally:
            world.stop()
        world.check()
        world.client.check()
        assert not [s for name in world.kept for s in world.keeper.tasks[name]["heard"] if s["state"] not in (
            "TASK_STAGING", "TASK_STARTING", "TASK_RUNNING")]
        print("%d changes were acknowledged, %d tasks ran, a leader answered %d probes" % (
            world.operator.count, world.client.ran, world.watch.answers))


needs_network = pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")


@needs_network
def test_the_leader_is_killed_paused_and_cut_off(cluster):
    run(cluster, 1, [(World.kill, True), (World.pause, True), (World.cut, True)])


@needs_network
@pytest.mark.soak
def test_two_hundred_faults(cluster):
    seed = int(os.environ.get("MESETA_SEED") or random.randrange(1 << 32))
    chance = random.Random(seed)
    kinds = {World.kill: 6, World.kill_all: 1, World.pause: 3, World.pause_briefly: 3, World.cut: 3, World.cut_from_one: 2, World.unplug: 2}
    faults = [(kind, chance.random() < 0.8) for kind in chance.choices(list(kinds), list(kinds.values()), k=200)]
    print("MESETA_SEED=%d" % seed, dict(collections.Counter(kind.__name__ for kind, _ in faults)))
    run(cluster, seed, faults)
