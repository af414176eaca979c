# SPDX-License-Identifier: Apache-2.0
"""A node with a volume returns from a power cut while batch jobs are pending."""

import json
import pathlib

import pytest

from cli import Cli
from harness import wait_for
from lib.node_faults import other_boot
from marathon_service import Marathon


@pytest.mark.root
def test_apps_get_their_room_back_before_pending_jobs(cluster):
    master = cluster.start_master(allocation_interval="50ms")
    agent = cluster.start_agent(master)
    service = Marathon(cluster, master, mesos_role="services").start()
    mesos = Cli(cluster, master)
    wait_for(lambda: mesos.run("volume list").returncode == 0, what="the service")
    volumes = [{"volume": "data", "containerPath": "data"}]
    for app in ({"id": "db", "cmd": "echo started >>data/log; exec sleep 1000", "container": {"type": "MESOS", "volumes": volumes}},
                {"id": "proxy", "cmd": "exec sleep 1000", "scheduler": "daemon"}):
        mesos("app deploy - --wait", input=json.dumps({"cpus": 0.5, "mem": 32, **app}).encode())
    log = pathlib.Path(mesos.json("volume info data")["path"]) / "log"
    mesos("job submit -n 20 --cpus=0.5 --mem=32 -- sleep 1000")

    def list_running():
        return {task["id"] for task in master.get("/tasks").json()["tasks"] if task["state"] == "TASK_RUNNING"}

    wait_for(lambda: len(list_running()) == 4 and log.exists() and log.read_text(), 30, "a full node")
    before = list_running()
    agent.kill_machine()
    wait_for(agent.is_port_free, what="its port")
    back = cluster.start_agent(master, wait=False, work_dir=agent.flags["work_dir"], port=agent.flags["port"], prefix=other_boot(cluster))
    try:
        wait_for(lambda: len(list_running() - before) == 4, 60, "a full node again")
        assert {"db", "proxy"} <= {name.partition(".")[0] for name in list_running() - before}
        wait_for(lambda: log.read_text() == "started\n" * 2, what="the data")
    finally:
        service.kill()
        back.kill()
