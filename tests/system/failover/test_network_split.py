# SPDX-License-Identifier: Apache-2.0
"""An agent returns after a network split without waiting for TCP's retransmissions, whose pauses double."""

import subprocess

import pytest

import netns
from harness import make_task, wait_for

pytestmark = [pytest.mark.root, pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")]


@pytest.fixture
def network():
    with netns.Network() as made:
        yield made


def test_an_agent_connects_anew_and_keeps_all_tasks(network, cluster):
    """The master ends the tasks of a framework without checkpoints when their agent's connection closes."""
    here, there = network.add(), network.add()
    master = cluster.start_master(prefix=here.prefix, ip=here.ip, hostname=here.ip)
    agent = cluster.start_agent(master, prefix=there.prefix, ip=there.ip, hostname=there.ip)
    scheduler = cluster.scheduler(master, checkpoint=False)
    scheduler.launch(scheduler.take_offer(), [make_task("exec sleep 600", task_id="kept")])
    scheduler.wait_update("kept", "TASK_RUNNING")
    network.split([there])
    wait_for(lambda: "acknowledges nothing" in agent.read_log(), 15, "the agent to give its connection up")
    network.heal()
    wait_for(lambda: "Reregistered with master" in agent.read_log(), 30, "the agent's return")
    wait_for(lambda: len(list_connections(there, master)) == 1, what="the former connection to close")
    assert master.metrics()["master/tasks_running"] == 1 and master.metrics()["master/slaves_active"] == 1
    scheduler.kill("kept")
    scheduler.wait_update("kept", "TASK_KILLED")


def list_connections(machine, master):
    return subprocess.run([*machine.prefix, "ss", "-Htn", "state", "established", "dst", master.address],
                          check=True, capture_output=True, text=True).stdout.splitlines()
