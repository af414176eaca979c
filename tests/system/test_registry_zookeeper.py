# SPDX-License-Identifier: Apache-2.0
"""The registry's place in ZooKeeper: by itself (tests/unit/replica/test_zookeeper.c with a real ensemble), and brought back
from a backup as docs/mesos/backup.md says.
"""

import os
import shutil
import subprocess

import pytest

import zookeeper
from harness import BUILD, PATIENCE, wait_for

pytestmark = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")


def test_what_is_called_durable_is_there():
    ensemble = zookeeper.ZooKeeper()
    try:
        done = subprocess.run([os.path.join(BUILD, "tests", "unit", "replica", "test_store_zookeeper"), ensemble.url("/place")],
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              timeout=120 * PATIENCE, encoding="utf-8")
    finally:
        ensemble.close()
    assert done.returncode == 0, done.stdout


def test_a_backup_of_a_running_ensemble_can_be_restored(cluster):
    ensemble = zookeeper.ZooKeeper()
    node = ensemble.nodes[0]
    data, backup = os.path.join(node.directory, "data", "version-2"), cluster.path("backup")

    def leads():
        return master.get("/weights").status == 200

    def weigh(weight):
        assert master.request("PUT", "/weights", [{"role": "ads", "weight": weight}]).status == 200

    try:
        master = cluster.start_master(registry="replicated_log", quorum=1, zk=ensemble.url(), zk_session_timeout="2secs")
        wait_for(leads, 20, "the master to lead")
        agent = cluster.start_agent(master, master_flag=ensemble.url())
        agent_id = agent.state()["id"]
        weigh(2)
        shutil.copytree(data, backup)
        weigh(3)
        master.stop()
        node.kill()
        shutil.rmtree(data)
        shutil.copytree(backup, data)
        node.start()
        wait_for(node.serves, 120, "ZooKeeper to serve")
        master.restart()
        wait_for(leads, 30, "the master to lead")
        assert master.get("/weights").json() == [{"role": "ads", "weight": 2.0}]
        assert cluster.wait_registered(agent, master, 20)["id"] == agent_id
    finally:
        ensemble.close()
