# SPDX-License-Identifier: Apache-2.0
"""A launch that was lost with both its master and its agent is replaced once the new master can tell."""

import signal
import subprocess

import pytest

from harness import BIN, wait_for
from marathon_service import Marathon


@pytest.mark.parametrize("way", ["timeout", "gone"])
def test_a_lost_launch_is_replaced(cluster, way):
    master = cluster.start_master(registry="replicated_log", agent_reregister_timeout="3secs" if way == "timeout" else "10mins")
    agent = cluster.start_agent()
    agent_id = agent.state()["id"]
    service = Marathon(cluster, master).start()
    agent.send_signal(signal.SIGSTOP)
    assert service.ask("POST", "/v2/apps", {"id": "/a", "cmd": "exec sleep 600", "cpus": 0.1, "mem": 32}).status == 201
    wait_for(lambda: master.metrics()["master/tasks_staging"] == 1, what="the launch")
    master.kill()
    agent.kill()
    master.start().wait_serving()
    other_id = cluster.start_agent().state()["id"]
    if way == "gone":
        wait_for(lambda: "Dropping reconciliation" in master.read_log(), 30, "the service's question")
        assert [task["slaveId"] for task in service.tasks("a")] == [agent_id]  # it may run there
        shown = subprocess.check_output([f"{BIN}/mesos", "app", "info", "a", "--service=" + service.address],
                                        stderr=subprocess.STDOUT, text=True, timeout=30)
        assert "mesos agent gone " + agent_id in shown
        subprocess.run([f"{BIN}/mesos", "agent", "gone", agent_id, "--yes", "--master=" + master.address], check=True, timeout=30)
    wait_for(lambda: [task["slaveId"] for task in service.tasks("a") if task["state"] == "TASK_RUNNING"] == [other_id], 60, "a replacement")
