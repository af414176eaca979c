# SPDX-License-Identifier: Apache-2.0
"""An app with `sticky` stays on its agent, although another one has room."""

import os
import pathlib
import signal

import cli
from harness import find_task_ports, make_task, wait_for
from marathon_service import Marathon


def test_successors_stay_on_the_agent(cluster, master):
    for name in "one", "two":
        cluster.start_agent(master, attributes="name:" + name, resources="cpus:1;mem:512;disk:512;ports:[%s]" % find_task_ports())
    service, mesos = Marathon(cluster, master, min_ready_time="0secs").start(), cli.Cli(cluster, master)
    starts = pathlib.Path(cluster.path("starts"))
    starts.touch()
    service.change("POST", "/v2/apps", {"id": "/cache", "cmd": "echo $$ >>%s; exec sleep 1000" % starts, "cpus": 0.6, "mem": 32,
                                        "constraints": [["name", "UNIQUE"]], "sticky": {"waitSeconds": 600}}, 201)

    def await_start(number):
        """The agent of that start."""
        wait_for(lambda: len(starts.read_text().split()) == number, what="start %d" % number)
        [task] = wait_for(lambda: [one for one in service.tasks("cache") if one["state"] == "TASK_RUNNING"], what="the task to run")
        return task["slaveId"]

    def crash():
        os.kill(int(starts.read_text().split()[-1]), signal.SIGKILL)

    def tells_why():
        result = mesos.run("app info cache")
        return b"waits for room on" in result.stdout + result.stderr

    def crowd_out():
        """Another framework takes the room during the back-off, which lasts until it is reset. No other app could."""
        service.change("PUT", "/v2/apps/cache?restart=false", {"backoffSeconds": 300})
        crash()
        wait_for(lambda: not service.tasks("cache"), what="the crash")
        other, task = cluster.scheduler(master, failover_timeout=600), make_task("exec sleep 1000", cpus=0.6)
        other.launch(other.take_offer(lambda offer: offer["agent_id"]["value"] == home and any(
            one["name"] == "cpus" and one["scalar"]["value"] == 1 for one in offer["resources"])), [task])
        other.wait_update(task["task_id"]["value"], "TASK_RUNNING")
        other.close()
        assert service.ask("DELETE", "/v2/queue/cache/delay").status == 204
        wait_for(tells_why, what="the reason")
        return other.framework_id

    home = await_start(1)
    service.change("PUT", "/v2/apps/cache", {"cpus": 0.7})
    assert await_start(2) == home
    service.change("POST", "/v2/apps/cache/restart")
    assert await_start(3) == home
    crash()
    assert await_start(4) == home

    framework = crowd_out()
    service.kill()
    service.start()
    assert master.post("/teardown", "frameworkId=" + framework).status == 200
    assert await_start(5) == home

    crowd_out()
    mesos(["agent", "deactivate", home])
    assert await_start(6) != home
    assert "is not connected, or takes no tasks" in service.read_log()
