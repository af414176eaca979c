# SPDX-License-Identifier: Apache-2.0
"""No change of the masters costs a running task its permit for a private network."""

import pytest

import imaged
import netns
from backup.test_cluster_backup import Target, lose
from harness import wait_for
from lib import new_cluster
from lib.oci_tasks import OWNER, save_images
from lib.private_networks import NEEDS, SERVE, is_possible
from marathon_service import Marathon
from test_locking import Operator

pytestmark = pytest.mark.skipif(not is_possible(), reason=NEEDS)

IP = netns.SUBNET + "1"
hub = pytest.fixture(new_cluster.run_hub)


def deploy(service, name):
    """Returns the id of its task."""
    app = {"cmd": SERVE, "user": OWNER, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 0,
           "container": {"runtime": "oci", "docker": {"image": "plain"}, "privateNetworks": [{"name": "shop"}]}}
    service.change("PUT", "/v2/apps/" + name, app, 201)
    return wait_for(lambda: [task["id"] for task in service.tasks(name) if task["state"] == "TASK_RUNNING"], 60, name)[0]


def test_a_permit_outlasts_restarts_and_a_restore(hub, cluster, secure):
    new_cluster.found(secure)
    m1, node = secure["m1"], secure.join("agent", address=IP)
    node.start_door()
    # The usual prefix would restart it in a new mount namespace, without its containers' networks.
    agent = node.start_agent(prefix=[], ip=IP, hostname=IP, launcher=None, isolation=None, container_limits="mem,pids",
                             docker_registry=save_images(cluster.path("images"), plain={}), launcher_dir=imaged.find_programs(cluster))
    db = deploy(m1.service, "db")

    def check_db(service, client):
        secure.wait_registered(agent)
        deploy(service, client)
        assert secure.mesos("admin", "app", "exec", client, "busybox", "wget", "-qO-", "db").strip() == db

    for daemon in m1.master, agent:
        daemon.kill()
    m1.master.restart()
    secure.masters.wait_leader()
    agent.restart()
    check_db(m1.service, "first")

    secure.mesos("admin", "cluster", "backup", cluster.path("cluster.tar"))
    lose(m1)
    r1 = Target(secure)
    assert r1.restore(cluster.path("cluster.tar"), "--yes").returncode == 0
    r1.take_over()
    wait_for(r1.launch_service(work_dir=r1.service_dir).serves, 30, "the service")
    check_db(r1.service, "second")


def test_a_task_without_a_permit_blocks_the_lock(hub, cluster, secure):
    master = cluster.start_master(registry="replicated_log")
    operator = Operator(secure)
    operator.enter("m1", master)
    imaged.start_agent(cluster, master, save_images(cluster.path("images"), plain={}), ip=IP, node_features="bridge")
    service = Marathon(cluster, master).start()
    operator.wait_obstacle(f"private networks, such as '{deploy(service, 'db')}'")
    service.change("PUT", "/v2/apps/db?force=true", {"instances": 0}, 200)
    wait_for(lambda: "private networks" not in operator.fail("cluster", "lock", "--check"), 60, "the end of the obstacle")
