# SPDX-License-Identifier: Apache-2.0
"""An election in ZooKeeper, among our masters and mocks of Apache Mesos' masters."""

import json
import struct
import threading
import uuid

import pytest

import zookeeper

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


def start_master(cluster, ensemble, **flags):
    flags = {"registry": "replicated_log", "quorum": 1, "zk": ensemble.url(), "zk_session_timeout": "2secs", **flags}
    return cluster.start_master(**flags)
