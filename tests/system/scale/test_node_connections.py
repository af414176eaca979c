# SPDX-License-Identifier: Apache-2.0
"""The connections and TLS handshakes of a secure node, and how the roster reaches it."""

import hashlib
import http.client
import json
import os
import pathlib
import signal
import subprocess

import pytest

import harness
import released
from harness import wait_for
from secure import UIDS, exchange

# A client makes its TLS session once TCP has connected. This library appends a byte to a file for each session.
COUNTER = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>
void *SSL_new(void *context)
{
    int fd = open(getenv("HANDSHAKES"), O_WRONLY | O_APPEND | O_CLOEXEC);
    if (write(fd, ".", 1) != 1)
        abort();
    close(fd);
    return ((void *(*)(void *))dlsym(RTLD_NEXT, "SSL_new"))(context);
}
"""


class Node:
    def __init__(self, secure, door_programs=harness.BIN, agent_programs=harness.BIN):
        cluster = secure.cluster
        library, self.counter = cluster.path("counter.so"), pathlib.Path(cluster.path("handshakes"))
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=COUNTER, text=True, check=True)
        self.counter.touch()
        environment = {"LD_PRELOAD": library, "HANDSHAKES": str(self.counter),
                       "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        self.secure, self.machine = secure, secure.join("agent")
        cluster.programs = door_programs
        self.door = self.machine.start_door(environment)
        cluster.programs = agent_programs
        self.agent = self.machine.start_agent(environment=environment)

    def handshakes(self):
        return self.counter.stat().st_size

    def connections(self):
        """The masters' addresses, once for each connection of the agent or the door."""
        lines = subprocess.run(["ss", "-Htnp", "state", "established"], capture_output=True, text=True, check=True).stdout.splitlines()
        peers = [line.split()[3] for line in lines if f"pid={self.door.pid}," in line or f"pid={self.agent.pid}," in line]
        return sorted(peer for peer in peers if any(peer == master.address for master in self.secure.masters.members))

    def wait_one_connection_each(self):
        expected = sorted(master.address for master in self.secure.masters.members if master.is_running())
        wait_for(lambda: self.connections() == expected, 10, lambda: f"{expected}, not {self.connections()}:\n{self.door.read_log()}")

    def check_roster_arrives(self, account):
        assert self.secure.masters.ask("POST", "/meseta/accounts", {"name": account}).status == 200
        wait_for(lambda: any(one["name"] == account for one in self.machine.roster().get("accounts", [])), 10, self.door.read_log)

    def check_removal_arrives(self):
        self.secure.mesos("admin", "machine", "remove", self.machine.name, "--yes")
        wait_for(lambda: os.path.exists(self.machine.path("removed")), 15, self.door.read_log)


@pytest.mark.parametrize(("masters", "handshakes"), [(1, 1), (3, 0)])
def test_a_node_has_one_connection_to_each_master(secure, masters, handshakes):
    secure.start(masters=masters, agents=0, people=())
    node = Node(secure)
    node.wait_one_connection_each()
    before = node.handshakes()
    node.check_roster_arrives("ann")
    assert node.handshakes() == before > 0

    old = secure.leader
    node.agent.send_signal(signal.SIGSTOP)  # A dying process may close its links first, and still accept a connection.
    old.kill()
    node.agent.send_signal(signal.SIGCONT)
    if masters == 1:
        old.restart()
    secure.wait_registered(node.agent)
    node.check_roster_arrives("bob")
    node.wait_one_connection_each()
    assert node.handshakes() - before == handshakes, node.door.read_log() + node.agent.read_log()
    assert [line for line in node.door.read_log().splitlines() if line.endswith(" leads")][-1].split()[-2] == secure.leader.address
    node.check_removal_arrives()


def test_the_door_does_without_a_paused_or_stopped_agent(secure):
    secure.start(agents=0, people=())
    node = Node(secure)
    node.wait_one_connection_each()
    node.agent.send_signal(signal.SIGSTOP)
    try:
        node.check_roster_arrives("ann")
        node.check_roster_arrives("bob")
    finally:
        node.agent.send_signal(signal.SIGCONT)
    node.wait_one_connection_each()
    assert "older roster" not in node.door.read_log()

    certificate = pathlib.Path(node.machine.path("agent", "cert.pem"))
    for is_stopped in False, True:
        if is_stopped:
            node.agent.stop()
        former = certificate.read_bytes()
        secure.mesos("admin", "cluster", "authority", "replace")
        wait_for(lambda former=former: certificate.read_bytes() != former, 20, node.door.read_log)
    node.check_removal_arrives()


def test_only_the_agent_may_give_the_door_a_roster(secure):
    secure.start(agents=0, people=())
    machine = secure.join("agent")
    machine.start_door()
    proof = hashlib.sha256(pathlib.Path(machine.path("agent", "key.pem")).read_bytes()).hexdigest()
    for uid, shown, status in (UIDS["ann"], proof, 403), (0, "0" * 64, 403), (0, "", 403), (0, proof, 101):
        connection = http.client.HTTPConnection("localhost")
        connection.sock = machine.connect_to_door(uid)
        headers = {"Connection": "Upgrade", "Upgrade": "meseta-link/1", "Meseta-Key-Proof": shown}
        assert exchange(connection, "GET", "/meseta/link", headers=headers).status == status


def test_an_unchanged_roster_is_not_sent(secure):
    secure.start(agents=0, people=())
    headers = {"Meseta-Roster-Digest": hashlib.sha256(secure.request("agent", "GET", "/meseta/roster").body).hexdigest()}
    answer = secure.request("agent", "GET", "/meseta/roster", headers=headers)
    assert (answer.status, answer.body) == (304, b"")
    secure.masters.ask("POST", "/meseta/accounts", {"name": "ann"})
    assert secure.request("agent", "GET", "/meseta/roster", headers=headers).json()["accounts"][0]["name"] == "ann"


@pytest.mark.parametrize("old", ["master", "door", "agent"])
def test_one_daemon_is_of_the_former_release(secure, old):
    programs = {name: released.build() if name == old else harness.BIN for name in ("master", "door", "agent")}
    secure.cluster.programs = programs["master"]
    secure.start(agents=0, people=())
    node = Node(secure, programs["door"], programs["agent"])
    node.check_roster_arrives("ann")
    master = secure.leader
    master.kill()
    master.restart()
    secure.wait_registered(node.agent)
    node.check_roster_arrives("bob")
    node.check_removal_arrives()


def test_a_swarm_joins_once_and_keeps_its_keys(secure):
    secure.start(agents=0, people=())
    command = ["mesos-swarm", "--master=" + secure.leader.address, "--join=" + secure.token("agent", "--uses=5"), "--keys=.",
               "--tasks=20", "--timeout=%dsecs" % (15 * harness.PATIENCE)]
    for _ in range(2):
        done = secure.run("admin", *command, "--agents=5")
        assert done.returncode == 0, done.stderr
        assert json.loads(done.stdout)["door_fallbacks"] == 0
    assert "swarm-4" in secure.mesos("admin", "machine", "list")
    done = secure.run("admin", *command, "--agents=6")
    assert done.returncode == 1 and "Agent 5 cannot join" in done.stderr, done.stderr
