# SPDX-License-Identifier: Apache-2.0
"""The machines of a secure cluster get new addresses (docs/admin/addresses.md). Each machine is a network namespace."""

import contextlib
import http.client
import json
import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

import dns.exception
import dns.message
import dns.query
import pytest

import harness
import netns
from harness import wait_for
from lib.node_faults import other_boot
from secure import Machine

pytestmark = [pytest.mark.root, pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")]

NEW_SUBNET = "10.78.0."
MASTER, SERVICE, DNS = 5050, 8080, 8053
APP = {"id": "db", "cmd": "echo start >>data/log; exec /usr/bin/python3 -m http.server $PORT0", "cpus": 0.1, "mem": 64,
       "portDefinitions": [{}],
       "healthChecks": [{"protocol": "TCP", "intervalSeconds": 1, "timeoutSeconds": 1, "maxConsecutiveFailures": 0}],
       "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}}


@pytest.fixture
def network():
    with netns.Network() as network:
        yield network


class Node(Machine):
    """A machine whose daemons get no flag with an address, as after `mesos cluster init`."""

    def __init__(self, secure, network, name):
        self.place = network.add()
        super().__init__(secure, name, self.place.ip)
        self.port, self.service_port = MASTER, SERVICE
        self.prefix = [*self.place.prefix, *secure.prefix]
        secure.machines.append(self)

    @contextlib.contextmanager
    def here(self):
        former, self.secure.prefix = self.secure.prefix, self.prefix
        try:
            yield
        finally:
            self.secure.prefix = former

    def run(self, *words):
        with self.here():
            return self.secure.run("admin", "mesos", *words, machine=self)

    def mesos(self, *words):
        done = self.run(*words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def enter(self, *words):
        return self.mesos("cluster", *words, "--no-start", "--name=" + self.name)

    def start(self, *daemons):
        with self.here():
            self.start_door()
            if "master" in daemons:
                self.start_master(ip=None, masters=None, work_dir=self.secure.cluster.path(self.name + "-master"))
            if "service" in daemons:
                self.launch_service(http_address=None, hostname=None, mesos_role="services", dns_port=DNS)
            if "agent" in daemons:
                self.start_agent(wait=False, ip=None, hostname=None, port=5051)

    def move(self, address):
        self.place.run("address flush dev eth0", "address add %s/24 dev eth0" % address)
        self.address = address

    def add_card(self):
        """An interface that leads to no other machine."""
        self.place.run("link add own0 type veth peer name own1", "link set own0 up", "link set own1 up",
                       "address add 172.30.0.9/24 dev own0")

    def restart_door(self):
        self.door.stop()
        with self.here():
            self.start_door()

    def reboot_at(self, address):
        self.agent.kill_machine()
        self.door.stop()
        if self.master:
            self.service.process.kill()
            self.service.process.wait()
            self.master.kill()
        self.move(address)
        with self.here():
            self.start_door()
        if self.master:
            self.master.start()
            self.service.launch()
        self.agent.prefix = [*self.prefix, *other_boot(self.secure.cluster)]
        self.agent.start()

    def readdress(self, *words):
        """With the packages' units, the command stops and starts the door by itself."""
        self.door.stop()
        done = self.run("cluster", "readdress", *words)
        with self.here():
            self.start_door()
        return done

    def ask(self, port, path):
        """The response's JSON, or {} while the daemon does not serve it."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            answer = harness.get("%s:%d" % (self.address, port), path, timeout=3)
            return answer.json() if answer.status == 200 else {}
        return {}

    def read_files(self):
        return [Path(self.path(name)).read_text() for name in ("roster.json", "machine.json")]

    def count_starts(self):
        return sum(len(log.read_text().split()) for log in Path(self.agent.flags["work_dir"]).glob("volumes/roles/*/*/log"))


def copy_master(secure, network, original):
    """A clone has the key and the log of a voter."""
    clone = Node(secure, network, "clone")
    shutil.copytree(original.folder, clone.folder, ignore=shutil.ignore_patterns("door.sock"))
    shutil.copytree(original.master.flags["work_dir"], secure.cluster.path("clone-master"))
    return clone


def forward(former, present):
    """The test's own namespace takes a machine's former address, and forwards all its ports."""
    netns._ip("address add %s/32 dev bridge0" % former)
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1", encoding="ascii")
    for setting in Path("/proc/sys/net/bridge").glob("bridge-nf-call-iptables"):
        setting.write_text("0")  # With it, a packet cannot return to the machine that has sent it.
    for rule in (["PREROUTING", "-d", former, "-j", "DNAT", "--to-destination", present],
                 ["POSTROUTING", "-m", "conntrack", "--ctstate", "DNAT", "-j", "MASQUERADE"]):
        subprocess.run(["iptables", "-t", "nat", "-A", *rule], check=True)


def found(secure, node, *daemons):
    node.enter("init", "--no-defaults")
    harness.tls_context = secure.context("admin")
    node.start("master", "service", *daemons)
    wait_whole([node])


def make_token(master, kind):
    return next(word for word in master.mesos("cluster", "token", kind).split() if word.startswith("meseta1-"))


def wait_whole(masters):
    """Each member of both groups hears all the others, under their present addresses."""
    def list_voters(node, port):
        view = node.ask(port, "/members")
        members = view["members"] if view.get("has_quorum") else []
        return sorted(one["name"] for one in members if one["reachable"] and one["role"] != "joining")

    for port in MASTER, SERVICE:
        wanted = sorted("%s:%d" % (node.address, port) for node in masters)
        for node in masters:
            wait_for(lambda node=node, port=port, wanted=wanted: list_voters(node, port) == wanted, 60,
                     lambda node=node, port=port: "%s; %s" % (node.ask(port, "/members"), node.door.read_log()))


def resolve(master, name):
    with contextlib.suppress(OSError, dns.exception.DNSException):
        answer = dns.query.udp(dns.message.make_query(name, "A"), master.address, port=DNS, timeout=2)
        return [record.to_text() for records in answer.answer for record in records]
    return []


def wait_task(master, node):
    """Returns the app's task, once it is healthy and published at the node's address."""
    def find():
        task, = master.ask(SERVICE, "/v2/apps/db").get("app", {}).get("tasks") or [{}]
        is_there = task.get("host") == node.address and [one["ipAddress"] for one in task["ipAddresses"]] == [node.address]
        is_healthy = [one["alive"] for one in task.get("healthCheckResults", [])] == [True]
        return is_there and is_healthy and resolve(master, "db.marathon.mesos") == [node.address] and task
    return wait_for(find, 60, lambda: "%s; %s" % (master.ask(SERVICE, "/v2/apps/db"), node.agent.read_log()))


def deploy(master, node):
    wait_for(lambda: master.ask(SERVICE, "/v2/info").get("frameworkId"), 30, "the subscription")
    assert harness.request("POST", "%s:%d" % (master.address, SERVICE), "/v2/apps", APP).status == 201
    return wait_task(master, node)


def test_an_agent_a_master_and_then_all_machines_move(secure, network):
    masters = [Node(secure, network, name) for name in ("m1", "m2", "m3")]
    m1, m2, m3 = masters
    found(secure, m1)
    for count, node in enumerate(masters[1:], 2):
        node.enter("join", make_token(m1, "master"), "--ignore-settings")
        node.start("master", "service")
        wait_whole(masters[:count])

    # The agent's name stands for an interface that the masters cannot reach.
    a1 = Node(secure, network, "a1")
    a1.add_card()
    hosts = Path(secure.cluster.path("hosts"))
    hosts.write_text("127.0.0.1 localhost\n172.30.0.9 a1\n")
    a1.prefix += ["unshare", "--uts", "sh", "-c", 'hostname a1 && mount --bind "$0" /etc/hosts && exec "$@"', str(hosts)]
    assert "a1, at %s," % a1.address in a1.enter("join", make_token(m1, "agent"))
    a1.start("agent")
    task = deploy(m1, a1)

    # TCP outlasts a short loss of the address.
    a1.place.run("address flush dev eth0")
    time.sleep(2)
    a1.move(a1.address)
    assert "connects anew" not in a1.agent.read_log()

    a1.move(netns.SUBNET + "50")
    assert wait_task(m1, a1)["id"] == task["id"]

    leader = next(node for node in masters if m1.ask(MASTER, "/members")["leader"] == "%s:%d" % (node.address, MASTER))
    leader.move(netns.SUBNET + "60")
    wait_whole(masters)
    assert leader.address in m1.mesos("machine", "list")
    assert "has moved to " + leader.address in m1.run("group", "remove", leader.place.ip).stderr

    clone = copy_master(secure, network, m2)
    clone.start("master")
    wait_for(lambda: "is a clone" in clone.door.read_log(), 30, clone.door.read_log)
    assert "lacks its address " + m2.address in wait_for(lambda: clone.ask(MASTER, "/members"), 30, "the clone's master")["obstacle"]
    assert "is its clone" in clone.readdress(clone.address).stderr
    assert clone.address + ":" not in m1.mesos("machine", "list")
    clone.master.stop()
    clone.door.stop()

    netns._ip("address add %s1/24 dev bridge0" % NEW_SUBNET)
    for number, node in enumerate([*masters, a1], 11):
        node.move(NEW_SUBNET + str(number))
    addresses = [node.address for node in masters]
    assert "mesos cluster readdress" in " ".join(m3.run("status").stdout.split())
    files = m1.read_files()
    for word, why in (a1.address, "No master of this cluster answers"), (m2.address + ":5050", "without a port"):
        done = m1.readdress(*addresses, word)
        assert done.returncode != 0 and why in done.stderr and m1.read_files() == files
    for node in [*masters, a1]:
        done = node.readdress(*addresses)
        assert done.returncode == 0 and "%s, at %s," % (node.name, node.address) in done.stdout, done.stderr
    wait_whole(masters)
    assert wait_task(m1, a1)["id"] == task["id"] and a1.count_starts() == 1
    assert [json.loads(a1.read_files()[0])["masters"][i]["hosts"][0] for i in range(3)] == addresses

    a1.reboot_at(NEW_SUBNET + "50")
    wait_for(lambda: a1.count_starts() > 1, 60, a1.agent.read_log)
    assert wait_task(m1, a1)["slaveId"] == task["slaveId"] and a1.count_starts() == 2


def test_a_cluster_of_one_machine_moves(secure, network):
    m1 = Node(secure, network, "m1")
    found(secure, m1, "agent")
    task = deploy(m1, m1)

    m1.move(netns.SUBNET + "50")
    wait_whole([m1])
    assert wait_task(m1, m1)["id"] == task["id"]

    # The former address flaps, and is gone before the master has signed for it.
    os.kill(m1.master.pid, signal.SIGSTOP)
    m1.place.run("address add %s/24 dev eth0" % m1.place.ip)
    wait_for(lambda: m1.roster()["masters"][0]["hosts"][0] == m1.place.ip, 30, m1.door.read_log)
    m1.place.run("address delete %s/24 dev eth0" % m1.place.ip)
    os.kill(m1.master.pid, signal.SIGCONT)
    wait_for(lambda: m1.roster()["masters"][0]["hosts"][0] == m1.address, 60, m1.door.read_log)
    wait_whole([m1])

    m1.restart_door()
    m1.address = m1.place.ip  # It was gone only for a while.
    m1.place.run("address add %s/24 dev eth0" % m1.address)
    wait_whole([m1])
    assert wait_task(m1, m1)["id"] == task["id"]

    # The operator chooses another address, and gives the agent the flag that the packages' script would write.
    m1.address = netns.SUBNET + "51"
    m1.place.run("address add %s/24 dev eth0" % m1.address)
    assert m1.readdress("--address=127.0.0.1").returncode != 0
    assert m1.readdress("--address=" + m1.address).returncode == 0
    m1.agent.stop()
    m1.agent.flags["advertise_ip"] = m1.address
    m1.agent.start()
    wait_whole([m1])
    assert wait_task(m1, m1)["id"] == task["id"] and m1.count_starts() == 1


def test_a_cluster_of_one_machine_boots_in_another_subnet(secure, network):
    m1 = Node(secure, network, "m1")
    found(secure, m1, "agent")
    task = deploy(m1, m1)
    netns._ip("address add %s1/24 dev bridge0" % NEW_SUBNET)
    m1.reboot_at(NEW_SUBNET + "2")
    wait_whole([m1])
    wait_for(lambda: m1.count_starts() > 1, 60, m1.agent.read_log)
    assert wait_task(m1, m1)["slaveId"] == task["slaveId"] and m1.count_starts() == 2


def test_the_only_master_moves_only_on_its_own_card(secure, network):
    m1 = Node(secure, network, "m1")
    m1.add_card()
    m1.enter("init", "--no-defaults")
    harness.tls_context = secure.context("admin")
    m1.start("master")
    wait_for(lambda: m1.ask(MASTER, "/meseta/authority").get("leads"), 30, "the leader")

    # The original is silent while its clone starts, and has only its other card.
    clone = copy_master(secure, network, m1)
    m1.place.run("address flush dev eth0")
    clone.start()
    for node in m1, clone:
        wait_for(lambda node=node: "mesos cluster readdress --address" in node.door.read_log(), 30, node.door.read_log)
        assert node.roster()["masters"][0]["hosts"][0] == m1.address
    clone.door.stop()


@pytest.mark.skipif(not shutil.which("iptables"), reason="needs Debian's package iptables")
def test_a_port_forward_is_no_clone(secure, network):
    m1, m2 = Node(secure, network, "m1"), Node(secure, network, "m2")
    found(secure, m1)
    m2.enter("join", make_token(m1, "master"), "--ignore-settings")
    m2.start("master", "service")
    wait_whole([m1, m2])
    forward(m2.address, netns.SUBNET + "50")
    m2.move(netns.SUBNET + "50")
    m1.place.run("neighbour flush all")
    wait_whole([m1, m2])

    m2.door.stop()
    forward(m2.address, netns.SUBNET + "51")
    m2.move(netns.SUBNET + "51")
    m2.mesos("cluster", "readdress", "--address=" + m2.address)
