# SPDX-License-Identifier: Apache-2.0
"""Upgrades go on as planned while agents, masters, ZooKeeper and the service itself are killed: in the end as many
instances run as were asked for, all of the new definition, and none was started twice."""

import fcntl
import os
import random
import time

import pytest

import zookeeper
from harness import find_task_ports, wait_for
from marathon_service import Marathon

# Each task has a folder of its own, and holds a lock in it for as long as it lives.
COMMAND = "mkdir %(runs)s/$MESOS_TASK_ID || echo >%(runs)s/twice; exec flock %(runs)s/$MESOS_TASK_ID/$VERSION sleep 100000"


class World:
    """Two masters, two agents and two services on a ZooKeeper."""

    def __init__(self, cluster, ensemble, seed):
        self.cluster, self.ensemble = cluster, ensemble
        self.chance = random.Random(seed)
        self.runs = cluster.path("runs")
        os.mkdir(self.runs)
        self.masters = [cluster.start_master(
            wait=False, zk=ensemble.url(), quorum=1, registry="replicated_log", zk_session_timeout="4secs",
            agent_ping_timeout="1secs", max_agent_ping_timeouts=5) for _ in range(2)]
        for master in self.masters:
            master.wait_serving()
        self.agents = [cluster.start_agent(
            master_flag=ensemble.url(), wait=False, zk_session_timeout="4secs", recovery_timeout="5mins",
            resources="cpus:4;mem:1024;disk:1024;ports:[%s]" % find_task_ports()) for _ in range(2)]
        self.services = [Marathon(cluster, self.masters[0], "service-%d" % i, work_dir=None, master_flag=ensemble.url(),
                                  zk=ensemble.url("/marathon"), zk_session_timeout=4000, task_launch_timeout=20000,
                                  reconciliation_interval=5000) for i in range(2)]
        for service in self.services:
            service.launch()

    def ask(self, method, path, body=None, timeout=120):
        """By whichever service answers."""
        def find_answer():
            for service in self.services:
                try:
                    answer = service.ask(method, path, body)
                except OSError:
                    continue
                if answer.status < 500:
                    return answer
            return None
        return wait_for(find_answer, timeout, "an answer to %s %s" % (method, path))

    def living(self):
        """{task: version} of all that hold their lock."""
        found = {}
        for task in os.listdir(self.runs):
            folder = os.path.join(self.runs, task)
            for version in os.listdir(folder) if os.path.isdir(folder) else []:
                with open(os.path.join(folder, version), "rb") as file:
                    try:
                        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    except BlockingIOError:
                        found[task] = version
        return found

    def kill(self, victim):
        """One of them, as by kill -9; it is started again a moment later."""
        if victim == "ZooKeeper":
            node = self.chance.choice(self.ensemble.nodes)
            node.kill()
            time.sleep(self.chance.uniform(0, 2))
            node.start()
            return
        one = self.chance.choice({"master": self.masters, "agent": self.agents, "service": self.services}[victim])
        one.kill()
        time.sleep(self.chance.uniform(0, 2))
        if victim == "service":
            one.launch()
        else:
            wait_for(one.is_port_free, what="the port of " + one.name)
            one.start()

    def revive(self):
        """Who has lost leadership ends, and is started again, as by its service."""
        for daemon in self.masters + self.agents:
            if not daemon.is_running():
                wait_for(daemon.is_port_free, what="the port of " + daemon.name)
                daemon.start()
        for service in self.services:
            if service.process.poll() is not None:
                service.launch()

    def upgrade(self, version, victims):
        instances = self.chance.randint(2, 5)
        command = COMMAND % {"runs": self.runs}
        self.ask("PUT", "/v2/apps/t/app?force=true", {
            "cmd": command, "cpus": 0.1, "mem": 16, "instances": instances, "env": {"VERSION": version}, "backoffSeconds": 0,
            "upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.5}})
        for victim in victims:
            time.sleep(self.chance.uniform(0, 1))
            self.kill(victim)
            self.revive()

        def is_done():
            self.revive()
            living = self.living()
            return len(living) == instances and set(living.values()) == {version} and \
                self.ask("GET", "/v2/deployments").json() == [] and \
                {task["id"] for task in self.ask("GET", "/v2/apps/t/app/tasks").json()["tasks"]} == set(living)

        try:
            wait_for(is_done, 150, "the upgrade")
        except AssertionError as error:
            raise AssertionError("%s to %d of %s, with %s killed: %s\n%s\n%s" % (
                error, instances, version, victims, self.living(), self.ask("GET", "/v2/deployments").text,
                self.ask("GET", "/v2/apps/t/app").text)) from error
        assert not os.path.exists(os.path.join(self.runs, "twice")), "a task was started twice"


def run(cluster, seed, is_over):
    """Upgrades, each with one or two killed in its course, until is_over(their number)."""
    print("MESETA_SEED=%d" % seed)
    ensemble = zookeeper.ZooKeeper()
    try:
        world = World(cluster, ensemble, seed)
        world.upgrade("v0", [])
        order = ["service", "agent", "master", "ZooKeeper"]
        count = 0
        while not is_over(count):
            victims = [order[count % len(order)]] + world.chance.choices(order, k=count // len(order) % 2)
            count += 1
            world.upgrade("v%d" % count, victims)
        world.ask("DELETE", "/v2/apps/t/app")
        wait_for(lambda: not world.living(), 60, "all to end")
        for service in world.services:
            service.kill()
    finally:
        ensemble.close()


pytestmark = pytest.mark.skipif(not zookeeper.is_installed(), reason="Debian's zookeeper is not installed")


def test_upgrades_with_kills(cluster):
    run(cluster, int(os.environ.get("MESETA_SEED", "1")), lambda count: count == 4)


@pytest.mark.soak
def test_upgrades_with_many_kills(cluster):
    end = time.monotonic() + min(float(os.environ.get("MESETA_SOAK_SECONDS", "3600")) / 4, 900)
    run(cluster, int(os.environ.get("MESETA_SEED", time.time_ns() % 1000000)), lambda count: time.monotonic() > end)
