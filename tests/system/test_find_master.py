# SPDX-License-Identifier: Apache-2.0
"""Clients of others that look for the leading master in ZooKeeper by themselves, where a second one stands by."""

import json

import pytest

import harness
import zookeeper
from harness import wait_for
from lib.election import start_master
from test_avmesos import Framework
from test_avmesos_cli import Mesos
from test_election import start_agent, wait_leader

pytestmark = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")


@pytest.fixture(scope="module")
def zk():
    ensemble = zookeeper.ZooKeeper()
    yield ensemble
    ensemble.close()


@pytest.fixture(scope="module")
def cluster(zk):
    yield from harness.run_cluster()


@pytest.fixture(scope="module")
def leader(cluster, zk):
    masters = [start_master(cluster, zk) for _ in range(2)]
    leader = wait_leader(masters)
    start_agent(cluster, zk, leader)
    return leader


def test_avmesos_cli(cluster, zk, leader):
    mesos = Mesos(cluster, "zookeeper = {addresses = %s, path = '/mesos'}" % json.dumps(zk.servers.split(",")))
    assert [row[0] for row in mesos("agent list")] == [leader.state()["slaves"][0]["id"]]


@pytest.mark.parametrize("library", ["avmesos", "mesoshttp"])
def test_libraries(zk, leader, library):
    """They take the master that they see first; the one that stands by sends them on."""
    framework = Framework(zk.url(), library)
    wait_for(lambda: framework.driver, what="SUBSCRIBED")
    task_id, _ = framework.launch("true")
    framework.wait(task_id, "TASK_FINISHED")
    framework.driver.tearDown()
    wait_for(lambda: not leader.state()["frameworks"], what="the teardown")
    assert framework.states(task_id) == ["TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"]
