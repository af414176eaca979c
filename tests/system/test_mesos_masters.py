# SPDX-License-Identifier: Apache-2.0
"""Our master on the ZooKeeper path of Apache Mesos' masters: it stays out of their election, and says why.

A master of Apache Mesos is here only what it writes into ZooKeeper.
"""

import contextlib
import json
import struct
import threading
import time
import uuid

import pytest

import old_agent
import zookeeper
from harness import PATIENCE, wait_for
from test_election import is_leader, start_agent, start_master, wait_leader

pytestmark = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")

SEEN = "A master of Apache Mesos (other.example:5050) contends below"
GONE = "If they are gone for good, restart this master"
AWAITED = "They may be restarting"
# In the order of Meseta's releases. Apache Mesos sorts the keys.
INFO = {"id": "b7511a00-4672-4b20-976f-bfae37998dba", "ip": 16777343, "port": 5050, "pid": "master@127.0.0.1:5050",
        "hostname": "other.example", "version": "1.11.0",
        "address": {"hostname": "other.example", "ip": "127.0.0.1", "port": 5050},
        "capabilities": [{"type": "AGENT_UPDATE"}, {"type": "AGENT_DRAINING"}, {"type": "QUOTA_V2"}]}


class Candidate(zookeeper.Client):
    """A session that holds a master's znodes until leave()."""

    def __init__(self, place, is_mesos=True, info=INFO):
        super().__init__(place.ensemble.nodes[0].port)
        for path in (place.path, place.path + "/log_replicas") if is_mesos else (place.path,):
            parent, _, name = path.rpartition("/")
            if name not in self.children(parent or "/"):
                self.create(path)
        if is_mesos:
            self._hold(place.path + "/log_replicas/", "log-replica(1)@127.0.0.1:5050")
        self._hold(place.path + "/json.info_", json.dumps(info, sort_keys=is_mesos, separators=(",", ":")))
        self.leaves = threading.Event()
        self.thread = threading.Thread(target=self._stay, daemon=True)
        self.thread.start()

    def _hold(self, prefix, text):
        acl = struct.pack(">ii", 1, 31) + self._text("world") + self._text("anyone")
        self._call(1, self._text(prefix) + self._text(text) + acl + struct.pack(">i", 3))  # ephemeral, sequential

    def _stay(self):
        while not self.leaves.wait(1):
            self.children("/")
        self._call(-11, b"")  # closes the session
        self.sock.close()

    def leave(self):
        self.leaves.set()
        self.thread.join()


class Place:
    """One test's path in the ensemble."""

    def __init__(self, ensemble):
        self.ensemble = ensemble
        self.path = "/" + uuid.uuid4().hex
        self.joined = []

    def url(self):
        return self.ensemble.url(self.path)

    def join(self, **options):
        self.joined.append(Candidate(self, **options))
        return self.joined[-1]

    def ports(self):
        """Of the candidates, in the order of the election."""
        try:
            with self.ensemble.client() as client:
                return [json.loads(client.get(self.path + "/" + name)[0])["port"]
                        for name in client.children(self.path) if name.startswith("json.info_")]
        except zookeeper.ZooKeeperError:  # one left meanwhile
            return self.ports()


@pytest.fixture(scope="module")
def ensemble():
    made = zookeeper.ZooKeeper()
    yield made
    made.close()


@pytest.fixture
def place(ensemble):
    made = Place(ensemble)
    yield made
    for candidate in made.joined:
        candidate.leave()


def port_of(master):
    return int(master.flags["port"])


def wait_log(master, text):
    wait_for(lambda: text in master.read_log(), 10, "'%s' in the log" % text)


def test_it_stays_out_until_it_is_restarted_without_them(cluster, place):
    mesos = place.join()
    master = start_master(cluster, place, zk_session_timeout="1secs")
    wait_log(master, SEEN)
    assert "another path in --zk" in master.read_log()
    assert place.ports() == [5050]
    assert master.get("/state").headers["location"] == "//other.example:5050/state"
    mesos.leave()
    wait_log(master, GONE)
    time.sleep(4)  # longer than a master waits that has only found their traces
    assert place.ports() == [] and not is_leader(master)
    master.stop()
    master.restart()
    wait_leader([master])
    assert AWAITED in master.read_log()
    # The path is ours from here on: the next master does not wait.
    master.stop()
    assert AWAITED not in wait_leader([start_master(cluster, place)]).read_log()


def test_they_all_restart_while_it_starts(cluster, place):
    place.join().leave()
    master = start_master(cluster, place, zk_session_timeout="%dsecs" % (10 * PATIENCE))
    wait_log(master, AWAITED)
    assert place.ports() == []
    place.join()
    wait_log(master, SEEN)
    assert place.ports() == [5050] and "Contending" not in master.read_log()


def test_they_come_after_masters_without_agents(cluster, place):
    leader = wait_leader([start_master(cluster, place)])
    standby = start_master(cluster, place)
    wait_for(lambda: len(place.ports()) == 2, 10, "the standby to contend")
    place.join()
    wait_for(lambda: not leader.is_running(), 10, "the leader to end")
    assert SEEN in leader.read_log() and "Leaving the lead" in leader.read_log()
    wait_for(lambda: place.ports() == [5050], 10, "the standby to withdraw")
    assert not is_leader(standby)


def test_one_of_them_strays_into_our_cluster(cluster, place):
    leader = wait_leader([start_master(cluster, place)])
    start_agent(cluster, place, leader)
    standby = start_master(cluster, place)
    both = [port_of(leader), port_of(standby)]
    wait_for(lambda: place.ports() == both, 10, "the standby to contend")
    mesos = place.join()
    wait_log(leader, "goes on leading")
    wait_for(lambda: place.ports() == [port_of(leader), 5050], 10, "the standby to withdraw")
    mesos.leave()
    wait_for(lambda: place.ports() == both, 10, "the standby to contend again")
    assert is_leader(leader)


def test_a_leader_with_only_their_agents_yields(cluster, place):
    leader = wait_leader([start_master(cluster, place)])
    with contextlib.closing(old_agent.Agent(leader)) as agent:
        agent.register()
        place.join()
        wait_for(lambda: not leader.is_running(), 10, "the leader to end")
    assert "Leaving the lead" in leader.read_log()


def test_masters_of_our_earlier_releases_are_not_taken_for_them(cluster, place):
    earlier = place.join(is_mesos=False)
    master = start_master(cluster, place)
    wait_for(lambda: place.ports() == [5050, port_of(master)], 10, "the master to contend")
    earlier.leave()
    wait_leader([master])
    assert "Apache Mesos" not in master.read_log()
    # Later releases must go on writing what these take for their own.
    with place.ensemble.client() as client:
        assert client.get(place.path + "/" + client.children(place.path)[0])[0].startswith(b'{"id":')
