# SPDX-License-Identifier: Apache-2.0
"""docs/mesos/migration.md with apt and systemctl, there and back, under strict ACLs, while a framework keeps launching.

It runs only if MESETA_MESOS names a folder with the programs of Apache Mesos 1.11. Its set-up is also tested without them.
With `pytest -s` it prints what the commands show.
"""

import inspect
import json
import os
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

import apache_package
import disks
import pages
from lab import wait_for
from launcher import Launcher

MESOS = os.environ.get("MESETA_MESOS")
PAGE = "docs/mesos/migration.md"
OPERATOR, FRAMEWORK = ("ops", "ops-secret"), ("framework", "framework-secret")
OBJECTS = {"flags": "flags", "frameworks": "users", "tasks": "users", "executors": "users", "roles": "roles", "endpoints": "paths",
           "quotas": "roles", "weights": "roles", "schedules": "machines", "statuses": "machines", "agents": "agents",
           "containers": "users"}
MASTER = """
cd /etc/mesos-master
echo 2 >quorum
echo file:///etc/mesos/acls >acls
echo file:///etc/mesos/credentials >credentials
echo basic >http_framework_authenticators
echo 10mins >registry_fetch_timeout
touch '?authenticate_http_readonly' '?authenticate_http_readwrite' '?authenticate_http_frameworks'
echo MESOS_MESOS_CREDENTIAL=file:///etc/mesos/credential >>/etc/default/mesos-master
systemctl enable --now mesos-master"""
# A login's manager would keep the cpu controller switched on, which hides what the agent's unit does.
AGENT = """
systemctl mask --now user@0.service
cd /etc/mesos-slave
echo cgroups/cpu,cgroups/mem >isolation
echo 'cpus:100;mem:100000;disk:1000' >resources
echo 5mins >executor_registration_timeout
echo 15secs >executor_reregistration_timeout
touch '?cgroups_enable_cfs'
systemctl enable --now mesos-slave"""
READ_LIMITS = """for pid in $(pgrep -f '^python3 -m http[.]server'); do
    cpu=$(grep :cpu: /proc/$pid/cgroup | cut -d: -f3) memory=$(grep :memory: /proc/$pid/cgroup | cut -d: -f3)
    echo $pid $(cat /sys/fs/cgroup/cpu$cpu/cpu.cfs_quota_us /sys/fs/cgroup/memory$memory/memory.limit_in_bytes)
done"""

needs_mesos = pytest.mark.skipif(not MESOS, reason="MESETA_MESOS names no folder with Apache Mesos' programs")


def make_acls():
    """The operator has the rules that the reference lists, and no others."""
    with open(os.path.join(disks.ROOT, "docs/reference/migration.md"), encoding="utf-8") as file:
        table = re.search(r"^\| for \| rules \|\n(.*?)\n\n", file.read(), re.M | re.S).group(1)
    anything = {"type": "ANY"}
    acls = {kind: [{"principals": {"values": [OPERATOR[0]]}, OBJECTS[kind.rpartition("_")[2]]: anything}]
            for kind in re.findall(r"`([a-z]+_[a-z_]+)`", table)}
    return {**acls, "permissive": False, "register_agents": [{"principals": anything, "agents": anything}],
            "register_frameworks": [{"principals": {"values": [FRAMEWORK[0]]}, "roles": anything}],
            "run_tasks": [{"principals": {"values": [FRAMEWORK[0]]}, "users": anything}]}


class Story:
    """z1 is the operator's machine, and has ZooKeeper. m1 is only a master, a1 only an agent, and m2 and m3 are both."""

    def __init__(self, lab, package):
        self.own = lab.boot("z1")
        self.machines = {name: lab.boot(name, cgroups=1) for name in ("m1", "m2", "m3", "a1")}
        self.masters = [self.machines[name] for name in ("m2", "m1", "m3")]
        self.agents = [self.machines[name] for name in ("m2", "m3", "a1")]
        self.reader = pages.Reader(lab, PAGE)
        self.unread = list(self.reader.steps)
        with ThreadPoolExecutor(5) as pool:
            zookeeper = pool.submit(self.own.check, "apt-get -q update; apt-get -q install -y --no-install-recommends zookeeperd")
            list(pool.map(lambda machine: apache_package.install(machine, package), self.machines.values()))
            zookeeper.result()
        self.own.write("/root/.mesos/config.toml", '[master]\nprincipal = "%s"\nsecret = "%s"\n' % OPERATOR)
        for machine in self.machines.values():
            self.set_up(machine)
        self.launcher = Launcher([master.address + ":5050" for master in self.masters], FRAMEWORK)
        lab.stack.callback(self.launcher.close)
        self.limits = {agent.name: set() for agent in self.agents}
        self.boot = self.read_boot()

    def set_up(self, machine):
        logins = [{"principal": name, "secret": secret} for name, secret in (OPERATOR, FRAMEWORK)]
        for name, content in ("acls", make_acls()), ("credentials", {"credentials": logins}), ("credential", logins[0]):
            machine.write("/etc/mesos/" + name, json.dumps(content))
        machine.check("""systemctl disable mesos-master mesos-slave; chmod 600 /etc/mesos/credential*
            echo zk://z1:2181/mesos >/etc/mesos/zk
            echo %s | tee /etc/mesos-{master,slave}/ip; hostname | tee /etc/mesos-{master,slave}/hostname""" % machine.address)
        machine.check((MASTER if machine in self.masters else "") + (AGENT if machine in self.agents else ""))

    def read_boot(self):
        return {name: machine.run("systemctl is-enabled mesos-master mesos-slave")[1] for name, machine in self.machines.items()}

    def follow(self, section, *machines):
        steps = [step for step in self.reader.steps if step.section == section]
        assert steps, section
        for machine in machines or [self.own]:
            for step in steps:
                print("== %s, on %s\n%s" % (section, machine.name, self.reader.run(step, machine)), flush=True)
        self.unread = [step for step in self.unread if step not in steps]

    def mesos(self, words):
        return self.own.check("mesos --master=zk://z1:2181/mesos " + words)

    def look(self, words=""):
        """The next step, and the machine of its first host."""
        report = json.loads(self.mesos("move -o json %s 2>/dev/null" % words))
        host = report["targets"][0].partition(":")[0] if report["targets"] else None
        return report["step"], next((machine for machine in self.machines.values() if host in (machine.name, machine.address)), None)

    def check(self):
        """Each agent starts more tasks. Its servers are the same processes, with the same limits."""
        before = self.launcher.count_started()

        def all_launch():
            assert not self.launcher.faults
            now = self.launcher.count_started()
            return all(now.get(agent.name, 0) > before.get(agent.name, 0) + 1 for agent in self.agents)
        wait_for(all_launch, "launches on all agents", 300)
        for agent in self.agents:
            limits = set(agent.check(READ_LIMITS).splitlines())
            assert limits >= self.limits[agent.name] and all(int(line.split()[1]) > 0 for line in limits), (agent.name, limits)
            self.limits[agent.name] = limits
        assert self.read_boot() == self.boot and not self.launcher.faults


def test_the_set_up(lab, tmp_path):
    """With a package that lacks Apache's programs, the story can start, and it names each section of the page."""
    story = Story(lab, apache_package.build(str(tmp_path)))
    story.follow("1. The packages", *lab.machines)
    text = inspect.getsource(test_the_page_there_and_back)
    sections = {step.section for step in story.reader.steps}
    assert set(re.findall(r'follow\("(.*?)"', text)) <= sections
    assert [section for section in sections if f'"{section}"' not in text] == []


@needs_mesos
def test_the_page_there_and_back(lab, tmp_path):
    story = Story(lab, apache_package.build(str(tmp_path), MESOS))
    story.check()
    story.follow("1. The packages", *lab.machines)
    story.follow("2. Your machine")
    story.mesos("quota set a --limit=cpus:3")
    for expected in "join", "line_up", "switch", "masters":
        step, machine = story.look()
        assert step == expected
        story.follow("Restart a master" if step == "line_up" else "Replace a master", machine)
        story.follow("After each step")
        story.check()
    story.follow("4. The agents")
    story.follow("Switch all agents")
    story.launcher.add_servers()
    story.check()
    assert "cpus:3" in story.mesos("quota list")
    story.mesos("quota set a --limit=cpus:5")

    story.follow("Switch all agents back")
    story.check()
    for expected in "join", "join", "switch":
        step, machine = story.look("--back")
        assert step == expected
        story.follow("Put Apache's package back", machine)
        story.follow("Start a master of Mesos", machine)
        story.follow("After each step back")
        story.check()
    story.follow("Restore the settings")
    story.follow("Put Apache's package back", story.machines["a1"])
    for machine in story.machines.values():
        machine.check("apt-get -y purge meseta")
    story.check()
    assert "cpus:5" in story.mesos("quota list") and not story.unread
    assert [len(limits) for limits in story.limits.values()] == [2, 2, 2]
    print("== %d launches" % story.launcher.count)
