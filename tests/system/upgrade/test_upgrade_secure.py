# SPDX-License-Identifier: Apache-2.0
"""A secure cluster of the last release is upgraded one node at a time, under an app and a batch job. Then it adopts the defaults."""

import json
import pathlib
import re
import subprocess

import pytest

import released
from harness import BIN, is_running, wait_for
from lib import new_cluster

pytestmark = [pytest.mark.cgroups, new_cluster.NEEDS_NAMESPACES]
hub = pytest.fixture(autouse=True)(new_cluster.run_hub)
programs = released.programs


class Site:
    """Three nodes have a master and a service, and two nodes have an agent. Each agent runs an instance and a rank of a job."""

    def __init__(self, secure, programs):
        self.secure, self.cluster, self.old = secure, secure.cluster, programs
        self.cluster.programs = secure.programs = self.old
        secure.start(masters=3, agents=0, services=True, people=["ann"])
        for _ in range(2):
            secure.mesos("admin", "machine", "vouch", self.add_agent(self.old).name)
        secure.wait_for_roster()
        self.home = pathlib.Path(secure.home("ann"))
        app = {"cmd": "echo $$ >>%s/pids; exec sleep 3000" % self.home, "user": "ann", "cpus": 0.1, "mem": 16, "instances": 2,
               "constraints": [["node", "UNIQUE"]]}
        assert secure.service.ask("PUT", "/v2/apps/web", app).status == 201
        self.job = self.submit("srun sh -c 'echo $$ >>pids; until test -e end; do sleep 0.5; done'")
        # Without DNS, that release shows a node's address as its host name.
        self.hosts = sorted(one["agent_info"]["hostname"] for one in json.loads(secure.mesos("admin", "agent", "list", "-o", "json")))
        assert self.hosts == [secure["a1"].address, secure["a2"].address]
        self.pinned = {"is": (["IS", self.hosts[0]], self.hosts[0]), "like": (["LIKE", re.escape(self.hosts[1])], self.hosts[1]),
                       "unlike": (["UNLIKE", re.escape(self.hosts[1])], self.hosts[0])}
        for name, (rule, _) in self.pinned.items():
            secure.service.change("PUT", "/v2/apps/" + name, {**app, "instances": 1, "constraints": [["hostname", *rule]]}, 201)
        wait_for(lambda: len(self.read_pids()) == 7 and len(self.list_tasks()) == 7, 60, "the apps and the job")
        self.pids, self.tasks = self.read_pids(), self.list_tasks()
        self.rounds = 0

    def add_agent(self, programs):
        self.cluster.programs = self.secure.programs = programs
        node = self.secure.join("agent", address="127.0.0.%d" % (10 + len(self.secure.machines)))
        node.start_door()
        node.start_agent(ip=node.address, hostname=None, attributes="node:" + node.name, resources="cpus:4;mem:1024;disk:1024",
                         docker_store_dir=self.cluster.path(node.name + "-images"), launcher="linux" if node.name == "a1" else "posix")
        return node

    def submit(self, script):
        done = self.secure.run("ann", "sbatch", "--parsable", "--nodes=2", "--mem=32", "--wrap=" + script, machine=self.secure["a1"])
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def read_pids(self):
        return (self.home / "pids").read_text().split() if (self.home / "pids").exists() else []

    def list_tasks(self):
        tasks = self.secure.masters.ask("GET", "/tasks").json()["tasks"]
        return {(task["id"], task["slave_id"]) for task in tasks if task["state"] == "TASK_RUNNING"}

    def reinstall(self, node, programs):
        """Restarts the node's daemons from those programs, as the manual does."""
        for daemon in filter(None, (node.door, node.master, node.agent)):
            assert daemon.stop() == 0, daemon.read_log()
            daemon.programs = programs
        node.start_door()
        if node.agent:
            node.agent.flags["launcher_dir"] = programs
            node.agent.start()
        if node.master:
            node.service.process.terminate()
            wait_for(lambda: node.service.process.poll() is not None, 20, "the service to exit")
            node.service.programs = programs
            node.service.flags["dns_address"] = "127.0.1." + node.name[1:]  # here the three share a machine
            node.master.start()
            node.service.launch()

    def check(self):
        """The tasks are still the same, a new roster reaches each door, and a new job runs on both agents."""
        secure = self.secure
        secure.masters.wait_whole()
        for node in secure.machines:
            if node.agent:
                secure.wait_registered(node.agent)
            else:
                wait_for(node.service.serves, 60, "the service of " + node.name)
        self.rounds += 1
        secure.programs = (self.old, BIN)[self.rounds % 2]  # The commands of both releases take turns.
        secure.mesos("admin", "user", "add", "user%d" % self.rounds)
        secure.wait_for_roster()
        for node in secure.machines:
            assert "/web" in secure.mesos("ann", "app", "list", machine=node)
        secure.mesos("ann", "job", "wait", self.submit("srun true"))
        wait_for(lambda: self.list_tasks() == self.tasks, 30, lambda: "%s, not %s" % (self.tasks, self.list_tasks()))
        assert self.read_pids() == self.pids and all(is_running(int(pid)) for pid in self.pids)
        assert secure.request("stranger", "GET", "/state").status == 401
        assert secure.request("ann", "GET", "/flags").status == 403

    def describe(self):
        """The stored settings, the features of a1, and the role of new apps."""
        settings = json.loads(self.secure.mesos("admin", "cluster", "settings", "-o", "json"))["settings"]
        features = self.secure["a1"].agent.state().get("node_features", {})
        return ({one["name"] for one in settings}, {name for name, one in features.items() if one["state"] == "on"},
                self.secure.service.get("/v2/info")["marathon_config"].get("mesos_role") or "*")

    def adopt_defaults(self):
        self.secure.programs = BIN
        assert self.describe() == (set(), set(), "*")
        preview = self.secure.mesos("admin", "cluster", "adopt-defaults", "--dry-run")
        assert "agent.node_features=" in preview and "marathon.mesos_role=services" in preview and "Left out" not in preview, preview
        assert self.describe() == (set(), set(), "*")
        self.secure.mesos("admin", "cluster", "adopt-defaults", "--yes", timeout=180)
        settings, features, role = self.describe()
        assert settings == set(re.findall(r"^  \w+\.(\w+)=", preview, re.M)) and "images" in features and role == "services"

    def check_constraints(self):
        """A further instance finds its node, and so does a new app."""
        service = self.secure.service
        for name, (rule, host) in self.pinned.items():
            service.change("PUT", "/v2/apps/" + name, {"instances": 2})
            service.change("PUT", "/v2/apps/new-" + name, {"cmd": "sleep 3000", "cpus": 0.1, "mem": 16,
                                                           "constraints": [["hostname", *rule]]}, 201)
            assert [task["host"] for task in service.tasks(name) + service.tasks("new-" + name)] == [host] * 3
        assert all(is_running(int(pid)) for pid in self.pids)


def test_a_secure_cluster_is_upgraded_node_by_node(secure, programs):
    site = Site(secure, programs)
    # The agent a1 is newer than all masters, and a2 is older. The leader is the last of the masters.
    leader = secure.leader
    for node in [secure["a1"], *sorted(secure.machines[:3], key=lambda node: node.master is leader), secure["a2"]]:
        site.reinstall(node, BIN)
        site.check()
    site.adopt_defaults()
    site.check()
    site.check_constraints()

    # A node with the old package still joins, and its removal takes effect.
    late = site.add_agent(site.old)
    secure.programs = BIN
    secure.mesos("admin", "machine", "remove", late.name, "--yes")
    wait_for(lambda: not secure.cluster.find_registration(late.agent, secure.leader), 30, "the removed node to be cut off")

    (site.home / "end").touch()
    secure.mesos("ann", "job", "wait", site.job)


def list_copies(daemons):
    return [(daemon, path) for daemon in daemons for path in pathlib.Path(daemon.flags["work_dir"]).glob("*.before-upgrade-to-?-*.db")]


def go_back(site):
    """Takes the steps of docs/admin/upgrading.md."""
    secure = site.secure
    masters, agents = secure.machines[:3], secure.machines[3:]
    for node in masters:
        node.service.kill()
    for node in secure.machines:
        (node.master or node.agent).stop()
    secure.programs = BIN
    for flags, daemons in (([], [node.master for node in masters]), (["--marathon"], [node.service for node in masters])):
        (owner, copy), = list_copies(daemons)
        for node, daemon in zip(masters, daemons, strict=True):
            words = ["restore", str(copy)] if daemon is owner else ["reset", "--force"]
            secure.mesos("admin", "group", *words, "--yes", *flags, "--work-dir=" + daemon.flags["work_dir"], machine=node)
    for node in agents:
        subprocess.run('mv agent.db* "$(mktemp -d before-restore-XXXXXX)" && cp -p agent.before-upgrade-to-2-*.db agent.db', shell=True,
                       check=True, cwd=pathlib.Path(node.agent.flags["work_dir"], "meta"))
        node.agent.flags["launcher_dir"] = site.old
    for node in secure.machines:
        node.door.stop()
        daemon = node.master or node.agent
        node.door.programs = daemon.programs = site.old
        daemon.flags.pop("masters", None)  # It lists only those that had joined before. The package takes them from the roster.
        node.start_door()
        daemon.start()
    secure.masters.wait_whole()
    for node in agents:
        secure.wait_registered(node.agent)
    for node in masters:
        node.service.programs = site.old
        node.service.launch()


def test_a_majority_migrates_and_the_copies_lead_back(secure, programs):
    site = Site(secure, programs)
    masters = secure.machines[:3]
    site.check()
    site.reinstall(masters[0], BIN)

    def has_declined():
        secure.masters.wait_whole()
        if "Handing the lead over" in masters[0].master.read_log():
            return True
        leader = secure.leader
        leader.stop()
        leader.start()
        return False
    wait_for(has_declined, 120, "the upgraded master to be elected")
    assert secure.leader is not masters[0].master and list_copies([masters[0].master, masters[0].service]) == []

    for node in secure.machines[1:]:
        site.reinstall(node, BIN)
        secure.masters.wait_whole()
    site.check()
    secure.mesos("admin", "user", "remove", "user1")
    secure.wait_for_roster()

    go_back(site)
    site.check()
    users = secure.mesos("admin", "user", "list").split()
    assert "ann" in users and "user1" not in users
