# SPDX-License-Identifier: Apache-2.0
"""ZooKeeper loses its data, and the cluster goes on as docs/troubleshooting/cluster-id.md says."""

import pathlib
import shutil

import pytest

import released
import zookeeper
from cli import NOT_FOUND, Cli
from harness import BIN, is_running, wait_for, wait_for_text
from lib.group_members import Task, read_id, start_again, wipe
from marathon_service import Marathon

pytestmark = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")


@pytest.fixture
def ensemble():
    servers = zookeeper.ZooKeeper()
    yield servers
    servers.close()


def lose_data(ensemble):
    node = ensemble.nodes[0]
    node.kill()
    shutil.rmtree(node.directory + "/data/version-2")
    wait_for(node.start().serves, 120, "ZooKeeper")


def start_master(cluster, url):
    return cluster.start_master(zk=url, quorum=1, registry="replicated_log", zk_session_timeout="4secs")


def list_problems(master):
    return {one["kind"]: one for one in master.get("/troubles").json()["troubles"]}


def wait_problem(master, kind):
    return wait_for(lambda: list_problems(master).get(kind), 30, lambda: "%s among %s" % (kind, list_problems(master)))


def wait_noted(master, cluster_id):
    wait_for_text(master.flags["work_dir"] + "/registry.zookeeper", cluster_id, 30)


def test_the_cluster_goes_on_and_names_its_loss(cluster, ensemble):
    master = start_master(cluster, ensemble.url())
    own = read_id(master)
    agent = cluster.start_agent(master, master_flag=ensemble.url())
    service = Marathon(cluster, master, work_dir=None, zk=ensemble.url("/marathon"), mesos_role="db").start()
    app = {"id": "/db", "cpus": 0.1, "mem": 32, "cmd": "echo start >>data/rows; exec sleep 600",
           "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}}
    service.change("POST", "/v2/apps", app, 201)
    rows = wait_for(lambda: next(pathlib.Path(agent.flags["work_dir"], "volumes").glob("**/rows"), None), 30, "the data")
    assert "registry_lost" not in list_problems(master)
    service.kill()
    master.kill()
    lose_data(ensemble)
    apaches_log = pathlib.Path(master.flags["work_dir"], "replicated_log")  # a migrated cluster has that
    apaches_log.mkdir()
    (apaches_log / "CURRENT").touch()

    assert read_id(master.restart()) == own
    cluster.wait_registered(agent, master, 60)
    assert "ZooKeeper has lost the registry" in pathlib.Path(master.log_path).read_text()
    service.start().change("POST", "/v2/apps", app, 201)
    wait_for(lambda: rows.read_text() == "start\nstart\n", 60, "the app on its former volume")

    cli = Cli(cluster, master)
    master.stop()
    wait_problem(master.restart(), "registry_lost")
    assert b"quotas, weights" in cli.run("status").stdout
    cli("group accept-loss --registry")
    master.stop()
    assert read_id(master.restart()) == own
    cli("group accept-loss --registry", NOT_FOUND)
    assert "registry_lost" not in list_problems(master)


def test_a_master_with_a_new_directory_learns_the_id_from_a_standby(cluster, ensemble):
    first = start_master(cluster, ensemble.url())
    own = read_id(first)
    standby = start_master(cluster, ensemble.url())
    task = Task(cluster, ensemble.url())
    wait_noted(standby, own)
    standby.kill()
    wipe(first)
    lose_data(ensemble)
    assert read_id(first.restart()) != own
    newcomer = cluster.start_agent(first, master_flag=ensemble.url())
    assert wait_problem(first, "agent_of_other_cluster")["values"][0] == own

    standby.restart()
    cluster.wait_registered(task.agent, first, 60)
    wait_problem(first, "registry_lost")
    wait_for(lambda: "agent_of_other_cluster" not in list_problems(first), 30, "the end of the refusal")
    wait_noted(first, own)
    first.stop()
    assert read_id(standby) == own
    for agent in task.agent, newcomer:
        cluster.wait_registered(agent, standby, 60)
    assert is_running(task.pid)


def test_another_path_is_another_cluster(cluster, ensemble):
    master = start_master(cluster, ensemble.url())
    own = read_id(master)
    cluster.start_agent(master, hostname="n1")
    master.stop()
    start_again(master, zk=ensemble.url("/other"))
    assert read_id(master) != own
    assert wait_problem(master, "agent_of_other_cluster")["subject"] == "n1"
    assert master.state()["slaves"] == [] and "registry_lost" not in list_problems(master)


def test_the_data_is_lost_before_the_first_start_after_an_upgrade(cluster, ensemble):
    cluster.programs = released.build()
    master = start_master(cluster, ensemble.url())
    own = read_id(master)
    agent = cluster.start_agent(master, master_flag=ensemble.url())
    for daemon in agent, master:
        daemon.stop()
        daemon.programs = BIN
    lose_data(ensemble)
    read_id(master.restart())
    master.stop()  # it must still know that it lacks the id
    master.restart()
    agent.restart()
    cluster.wait_registered(agent, master, 30)
    assert read_id(master) == own
    wait_problem(master, "registry_lost")
