# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Hadoop on three agents: words are counted while nodes come, are drained, make room, and die with their agent."""

import pytest

from hadoop_service import MARKS, OPTIONS, TEXT, Hadoop, end_job, read_lost
from harness import find_task_ports, wait_for
from lib import new_cluster
from lib.quotas import config, update_quota
from marathon_service import Marathon

MAPS = 6

pytestmark = MARKS
hub = pytest.fixture(new_cluster.run_hub)


@new_cluster.NEEDS_NAMESPACES
@pytest.mark.usefixtures("hub")
def test_words_while_nodes_come_and_go(cluster, secure):
    """On a new secure cluster."""
    mesos, agents = new_cluster.found(secure), {}
    for n in range(1, 4):  # each a machine of its own, by its name
        agents["127.0.0.%d" % n] = new_cluster.add_agent(secure, "127.0.0.%d" % n, "cpus:8;mem:8000;disk:2000;ports:[%s]" % find_task_ports())
    marathon = secure.service
    hadoop = Hadoop(cluster, secure.leader, mesos)
    assert {task["user"] for task in secure.leader.get("/tasks").json()["tasks"]} == {"mesos-hadoop"}

    def nodes():
        return marathon.get("/v2/apps/hadoop/nodes")["app"]

    hadoop.put_texts(MAPS)
    assert nodes()["instances"] == 1

    # The maps need three nodes. One is drained while they run: nothing of them is lost.
    job = hadoop.start_job("Words", "/in", "/out1")
    hadoop.wait_containers(job, MAPS + 1)
    assert nodes()["instances"] == 3
    drained = marathon.tasks("hadoop/nodes")[0]["id"]
    assert marathon.ask("DELETE", "/v2/apps/hadoop/nodes/tasks/" + drained).status == 200
    wait_for(lambda: hadoop.metrics()["totalMB"] < 3 * OPTIONS["apps_mem"], 60, "the node to take no more")
    hadoop.files("-touchz", "/go")
    assert read_lost(end_job(job)) == 0
    hadoop.expect_words("/out1", MAPS)
    wait_for(lambda: drained not in [task["id"] for task in marathon.tasks("hadoop/nodes")], 60, "the drained node to end")
    wait_for(lambda: nodes()["instances"] == 1 and len(marathon.tasks("hadoop/nodes")) == 1, 200, "idle nodes to end")

    # An agent dies under the next job, one without the NameNode and the ResourceManager.
    hadoop.files("-rm", "/go")
    job = hadoop.start_job("Words", "/in", "/out2")
    hadoop.wait_containers(job, MAPS + 1)
    servers = {marathon.tasks("hadoop/" + name)[0]["host"] for name in ("namenode", "resourcemanager")}
    agents[min(set(agents) - servers)].kill_machine()
    hadoop.files("-touchz", "/go")
    end_job(job)
    hadoop.expect_words("/out2", MAPS)
    assert hadoop.files("-cat", "/in/*") == TEXT * MAPS

    hadoop.uninstall()


def test_nodes_go_when_quotas_move(cluster, master):
    """Another role asks for what it was promised, while a job fills the cluster: nodes make room, at last all of them, and no job fails."""
    for n in range(1, 4):  # with room for one node each, beside the servers
        cluster.start_agent(master, ip="127.0.0.%d" % n, hostname="127.0.0.%d" % n, resources="cpus:1.7;mem:8000;disk:2000;ports:[%s]" % find_task_ports())
    marathon = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon").start()
    web = Marathon(cluster, master, name="web", mesos_role="web", framework_name="web").start()
    hadoop = Hadoop(cluster, master, nodes=0)
    hadoop.put_texts(MAPS)
    job = hadoop.start_job("Words", "/in", "/out")
    hadoop.wait_containers(job, MAPS + 1)

    def is_running(count):
        assert job.poll() is None, job.communicate()[0].decode()
        return web.get("/v2/apps/site")["app"]["tasksRunning"] == count

    # Two nodes go, and the job runs on with the third one.
    assert update_quota(master, config("web", {"cpus": 2}))[0] == 200
    assert web.ask("POST", "/v2/apps", {"id": "/site", "cmd": "exec sleep 10000", "cpus": 1, "mem": 32, "instances": 2}).status == 201
    wait_for(lambda: is_running(2), 120, "the site")
    assert len(marathon.tasks("hadoop/nodes")) == 1
    wait_for(lambda: hadoop.metrics()["containersAllocated"] >= 2, 120, "maps to run again")

    # With the last one goes the application master.
    assert update_quota(master, config("web", {"cpus": 3}))[0] == 200
    assert web.ask("PUT", "/v2/apps/site?force=true", {"instances": 3}).status == 200
    wait_for(lambda: is_running(3), 120, "all of the site")
    assert marathon.tasks("hadoop/nodes") == []

    # There is room again.
    assert update_quota(master, config("web"))[0] == 200
    assert web.ask("DELETE", "/v2/apps/site?force=true").status == 200
    hadoop.files("-touchz", "/go")
    end_job(job)
    hadoop.expect_words("/out", MAPS)
    hadoop.uninstall()
