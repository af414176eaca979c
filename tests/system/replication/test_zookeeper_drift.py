# SPDX-License-Identifier: Apache-2.0
"""A ZooKeeper server that has missed a change, and serves on. Debian's releases can come to that after a restart."""

import json
import struct
import zlib
from pathlib import Path

import pytest

import zookeeper
from harness import wait_for, wait_for_text

pytestmark = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")

FIRST, EPOCH = "/mesos/json.info_0000000000", "/mesos/log_replicas/meseta/epoch"


@pytest.fixture
def ensemble():
    servers = zookeeper.ZooKeeper(3)
    yield servers
    servers.close()


def forget_last_change(node, znode):
    """Misspells the znode in the node's log. Behind 16 bytes, that has records of a checksum, a size, the change and one more byte."""
    log = max(Path(node.directory, "data/version-2").glob("log.*"), key=lambda path: int(path.suffix[1:], 16))
    data = bytearray(log.read_bytes())
    letter = data.rindex(znode.encode()) + len(znode) - 1
    data[letter] = ord("x")
    at = 16
    while (end := at + 12 + struct.unpack_from(">i", data, at + 8)[0]) <= letter:
        at = end + 1
    struct.pack_into(">q", data, at, zlib.adler32(data[at + 12:end]))
    log.write_bytes(data)


def read_log(daemon):
    return Path(daemon.log_path).read_text(encoding="utf-8")


def start_misled(cluster, ensemble, znode):
    """A master and an agent on the first server, which has missed a change of the znode. Their other server is down."""
    wrong, right, last = ensemble.nodes  # among equals, the last one leads
    right.kill()
    wait_for(lambda: wrong.serves() and last.serves(), 60, "a quorum")
    url = f"zk://127.0.0.1:{right.port},127.0.0.1:{wrong.port}/mesos"
    flags = {"zk": url, "quorum": 1, "registry": "replicated_log", "registry_fetch_timeout": "10mins"}
    former = cluster.start_master(**flags)
    wait_for(lambda: former.metrics()["master/elected"] == 1 and "is ours" in former.read_log(), 60, "a leader")
    with ensemble.client() as client:
        info = client.get(FIRST)[0]
        former.stop()
        wait_for(lambda: client.children("/mesos") == ["log_replicas"], 30, "the leader's znode to go")
        client.create(FIRST, info)
        client.delete(FIRST)
        client.set(EPOCH, client.get(EPOCH)[0])
    wrong.kill()
    forget_last_change(wrong, znode)
    wait_for(wrong.start().serves, 60, "the server to come back")
    assert last.mode() == "leader"

    master = cluster.start_master(**flags)
    wait_for_text(master.log_path, "The registry is connected")
    wait_for_text(master.log_path, "Contending")
    agent = cluster.start_agent(master_flag=url, wait=False)
    wait_for_text(agent.log_path, "Connecting to the master")
    return master, agent


def test_daemons_forget_a_former_leader_when_that_server_stops(cluster, ensemble):
    master, agent = start_misled(cluster, ensemble, FIRST)
    ensemble.nodes[0].kill()
    ensemble.nodes[1].start()
    cluster.wait_registered(agent, master, 60)


@pytest.mark.parametrize("znode", [FIRST, EPOCH], ids=["a-former-leader", "a-former-epoch"])
def test_daemons_leave_a_server_that_has_missed_a_change(cluster, ensemble, znode):
    wrong, right, _ = ensemble.nodes
    master, agent = start_misled(cluster, ensemble, znode)
    wait_for(right.start().serves, 60, "the other server")
    cluster.wait_registered(agent, master, 120)
    assert f"{wrong.port} has missed a change of {znode}" in read_log(master)
    assert ("has missed a change" in read_log(agent)) == (znode == FIRST)

    # Whoever knows the true leader keeps it on that server.
    def count_visits(daemon):
        return read_log(daemon).count(f"election is connected to ZooKeeper at 127.0.0.1:{wrong.port}")

    if znode == FIRST:
        before = {daemon: count_visits(daemon) for daemon in (master, agent)}
        right.kill()
        wait_for(lambda: all(count_visits(daemon) > count for daemon, count in before.items()), 60, "both to move back")
        assert cluster.scheduler().run("true")[1]["state"] == "TASK_FINISHED" and master.is_running()


def start_on_lacking_server(cluster, master, ensemble):
    """An agent that knows its leader, and must move to a server without that znode."""
    wrong, right, last = ensemble.nodes
    right.kill()
    # Both still answer as followers for a moment, if their leader was killed.
    wait_for(lambda: {wrong.mode(), last.mode()} == {"leader", "follower"}, 60, "a quorum")
    port = master.flags["port"]
    with ensemble.client() as client:
        client.create("/mesos")
        client.create(FIRST, json.dumps({"id": "m", "ip": 0, "port": port, "address": {"ip": "127.0.0.1", "port": port}}).encode())
    wrong.kill()
    forget_last_change(wrong, FIRST)
    wait_for(right.start().serves, 60, "the other server")
    agent = cluster.start_agent(master, master_flag=f"zk://127.0.0.1:{right.port},127.0.0.1:{wrong.port}/mesos")
    wait_for(wrong.start().serves, 60, "the server to come back")
    right.kill()
    return agent


def test_an_agent_finds_its_leader_again_after_an_empty_list(cluster, master, ensemble):
    wrong, right, _ = ensemble.nodes
    agent = start_on_lacking_server(cluster, master, ensemble)
    wait_for(lambda: f"connected to ZooKeeper at 127.0.0.1:{wrong.port}" in read_log(agent), 60, "the agent to move")
    before = len(read_log(agent))
    with ensemble.client() as client:
        client.create("/mesos/other")  # the agent's watch fires
    wait_for(lambda: "no master below" in read_log(agent)[before:], 60, "the empty list")
    before = len(read_log(agent))
    right.start()
    wait_for(lambda: "Connecting to the master" in read_log(agent)[before:], 120, "the agent to find its leader")


def test_an_agent_keeps_a_leader_that_its_server_lacks(cluster, master, ensemble):
    agent = start_on_lacking_server(cluster, master, ensemble)
    wait_for(lambda: read_log(agent).count("has missed a change of") >= 2, 90, "a second alarm")
    assert "no master below" not in read_log(agent).partition("has missed a change")[2]
