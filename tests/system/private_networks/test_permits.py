# SPDX-License-Identifier: Apache-2.0
"""No change of the masters costs a running task its permit for a private network."""

import pytest

import imaged
import netns
from harness import find_port, wait_for
from lib import new_cluster
from lib.oci_tasks import OWNER, save_images
from lib.private_networks import NEEDS, SERVE, is_possible
from lib.restore import Target, lose
from marathon_service import Marathon
from secure import Machine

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
    m1 = Machine(secure, "m1")
    secure.machines.append(m1)
    secure.mesos("admin", "cluster", "init", "--in-place", "--no-start", "--name=m1", "--address=127.0.0.1",
                 f"--port={master.flags['port']}", f"--locksmith-port={find_port()}")
    m1.start_door()
    master.stop()
    master.flags["membership"] = m1.folder
    master.restart()

    def list_obstacles():
        return secure.run("admin", "mesos", "cluster", "lock", "--check", "-o", "json").stdout

    imaged.start_agent(cluster, master, save_images(cluster.path("images"), plain={}), ip=IP, node_features="bridge")
    service = Marathon(cluster, master).start()
    db = deploy(service, "db")
    wait_for(lambda: f"private networks, such as '{db}'" in list_obstacles(), 60, list_obstacles)
    service.change("PUT", "/v2/apps/db?force=true", {"instances": 0}, 200)
    wait_for(lambda: "private networks" not in list_obstacles(), 60, list_obstacles)
