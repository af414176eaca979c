# SPDX-License-Identifier: Apache-2.0
"""A node with a database's volume is cloned, loses power, or is installed anew."""

import shutil
import signal
from pathlib import Path

import pytest

from cli import Cli
from harness import wait_for
from lib.node_faults import list_problems, other_boot, wait_problem
from marathon_service import Marathon
from proxy import Proxy

APP = {"id": "db", "cmd": "echo start >>data/log; exec sleep 1000", "cpus": 0.1, "mem": 32,
       "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}}


def count_starts(agent):
    return sum(len(log.read_text().split()) for log in Path(agent.flags["work_dir"]).glob("volumes/roles/*/*/log"))


def list_active(master):
    return [agent["pid"].split("@")[1] for agent in master.state()["slaves"] if agent["active"]]


def copy_disk(cluster, agent):
    return Path(shutil.copytree(agent.flags["work_dir"], cluster.path("copy"), symlinks=True))


@pytest.fixture
def master(cluster):
    return cluster.start_master(registry="replicated_log")


@pytest.fixture
def original(cluster, master):
    agent = cluster.start_agent(master)
    service = Marathon(cluster, master, mesos_role="services").start()
    assert service.ask("POST", "/v2/apps", APP).status == 201
    wait_for(lambda: count_starts(agent) == 1, 30, "the database")
    return agent


@pytest.mark.root
@pytest.mark.parametrize("way", ["another address", "the same address", "a new id"])
def test_a_clone_is_refused_and_named(cluster, master, original, way):
    disk = copy_disk(cluster, original)
    if way == "a new id":
        (disk / "meta/new_agent").touch()
    clone = cluster.start_agent(master, wait=False, work_dir=str(disk), ip="127.0.0.2", port=original.flags["port"],
                                prefix=other_boot(cluster), advertise_ip="127.0.0.1" if way == "the same address" else "127.0.0.2")
    text = wait_problem(master, "agent_duplicate")
    assert clone.flags["advertise_ip"] in text and original.address in text
    assert "is a copy of the other" in " ".join(Cli(cluster, master).run("status").stdout.decode().split())
    assert list_active(master) == [original.address] and "Master disconnected" not in original.read_log()
    assert count_starts(original) == count_starts(clone) == 1
    clone.kill()
    wait_for(lambda: not list_problems(master, "agent_duplicate"), what="the problem to end")


@pytest.mark.root
def test_a_clone_that_reaches_a_new_leader_first(cluster, master, original):
    disk = copy_disk(cluster, original)
    clone = cluster.start_agent(master, wait=False, work_dir=str(disk), ip="127.0.0.2", port=original.flags["port"],
                                prefix=other_boot(cluster))
    wait_for((disk / "meta/duplicate").exists, what="the refusal")
    for daemon in master, original, clone:
        daemon.kill()
    master.restart()
    clone.restart()
    wait_problem(master, "agent_duplicate")
    assert list_active(master) == []
    original.restart()
    cluster.wait_registered(original, master)
    assert count_starts(original) == count_starts(clone) == 1

    # A person decides for the clone.
    original.send_signal(signal.SIGUSR2)
    wait_for(lambda: not original.is_running(), 30, "the original to stop")
    clone.kill()
    (disk / "meta/duplicate").unlink()
    clone.restart()
    wait_for(lambda: count_starts(clone) == 2, 30, "the database on the clone")
    clone.kill()


@pytest.mark.root
def test_a_key_serves_one_node(cluster, secure):
    secure.start(people=())
    node = secure["a1"]
    node.start_agent()  # a second agent on the same node
    clone = node.start_agent(wait=False, hostname="clone", prefix=other_boot(cluster))
    assert wait_problem(secure.leader, "agent_duplicate").startswith("Agent clone ")
    assert len(list_active(secure.leader)) == 2
    clone.kill()


@pytest.mark.root
def test_a_node_returns_from_a_power_cut_that_left_its_link_open(cluster, master):
    proxy = Proxy(master.address)
    try:
        agent = cluster.start_agent(master, master_flag=proxy.address)
        agent_id = agent.state()["id"]
        proxy.hold()
        agent.kill()
        wait_for(agent.is_port_free, what="its port")
        back = cluster.start_agent(master, wait=False, work_dir=agent.flags["work_dir"], port=agent.flags["port"],
                                   prefix=other_boot(cluster))
        wait_for(lambda: "Reregistered with master, agent ID " + agent_id in back.read_log(), 20, "its return")
        back.kill()
    finally:
        proxy.close()


@pytest.mark.parametrize("fails_over", [False, True])
def test_the_agent_of_a_reinstalled_node_can_be_marked_gone(cluster, master, original, fails_over):
    agent_id = original.state()["id"]
    original.send_signal(signal.SIGUSR2)
    wait_for(lambda: not original.is_running(), 30, "the agent to stop")
    reinstalled = cluster.start_agent(master, port=original.flags["port"])
    if fails_over:
        master.kill()
        master.restart()
    cli = Cli(cluster, master)
    assert count_starts(reinstalled) == 0
    wait_for(lambda: cli.run(["agent", "gone", agent_id, "--yes"]).returncode == 0, 20, "the master to take the id")
    wait_for(lambda: count_starts(reinstalled) == 1, 30, "the database on a new volume")
    assert count_starts(original) == 1
