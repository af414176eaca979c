# SPDX-License-Identifier: Apache-2.0
"""A node of Kubernetes stays with its claims. The app is the catalogue's, but its tasks only sleep."""

import os
import pathlib
import signal

import cli
from harness import ROOT, find_task_ports, wait_for
from marathon_service import Marathon


def test_a_node_stays_with_its_claims(cluster):
    master = cluster.start_master(agent_ping_timeout="1secs", max_agent_ping_timeouts=3)
    agents = {name: cluster.start_agent(master, hostname=name, resources="cpus:1;mem:1024;disk:512;ports:[%s]" % find_task_ports())
              for name in ("n1", "n2", "n3", "n4")}
    service, mesos = Marathon(cluster, master, min_ready_time="0secs").start(), cli.Cli(cluster, master)
    group = mesos.json(["package", "install", "kubernetes", "--dry-run", "--catalogue=" + os.path.join(ROOT, "catalogue"),
                        "--set=disk=0", "--set=node_cpus=0.1", "--set=node_mem=400",
                        "--set=node_folder=" + cluster.path("machines")])["group"]
    [app] = [one for one in group["apps"] if one["id"] == "nodes"]
    if "check" in app:  # each machine has its own disk
        app["check"]["exec"]["command"]["shell"] = "NODE_FOLDER=$NODE_FOLDER/$HOST\n" + app["check"]["exec"]["command"]["shell"]
        app["check"].update(delaySeconds=0, intervalSeconds=1)
    service.change("POST", "/v2/apps", {**app, "id": "/kubernetes/nodes", "cmd": "exec sleep 1000", "instances": 1, "fetch": [],
                                        "healthChecks": [], "dependencies": [], "sticky": {"waitSeconds": 1}}, 201)

    def list_hosts():
        return {task["host"] for task in service.tasks("kubernetes/nodes") if task["state"] == "TASK_RUNNING"}

    def scale(count):
        service.change("PUT", "/v2/apps/kubernetes/nodes", {"instances": count})
        return list_hosts()

    def await_check(host, code):
        wait_for(lambda: any(task["host"] == host and task.get("checkResult") == {"command": {"exitCode": code}}
                             for task in service.tasks("kubernetes/nodes")) or "check" not in app, 30, "the check")

    def await_wait():
        def is_told():
            result = mesos.run("app info kubernetes/nodes")
            return f"waits for {home}, which has its data" in (result.stdout + result.stderr).decode()

        wait_for(is_told, 30, "the node to wait")
        assert not list_hosts()

    # The youngest node has a claim.
    oldest = list_hosts()
    [home] = scale(2) - oldest
    claim = pathlib.Path(cluster.path("machines", home, "kubernetes/claims/pvc-1"))
    claim.mkdir(parents=True)
    await_check(home, 12)
    assert scale(1) == {home}

    # Its machine is silent for so long that a stateless instance would be replaced.
    agents[home].process.send_signal(signal.SIGSTOP)
    wait_for(lambda: [task["state"] for task in service.tasks("kubernetes/nodes")] == ["TASK_UNREACHABLE"], 30, "the node to be missed")
    service.kill()
    service.start()
    agents[home].process.send_signal(signal.SIGCONT)
    wait_for(lambda: list_hosts() == {home}, 30, "the node to return")
    assert len(master.get("/tasks").json()["tasks"]) == 2

    mesos(["node", "drain", home, "--allow-downtime"])
    await_wait()
    service.kill()
    service.start()
    await_wait()
    mesos(["node", "resume", home])
    wait_for(lambda: list_hosts() == {home}, 30, "the node to return")

    # Without claims, it moves.
    claim.rmdir()
    await_check(home, 0)
    mesos(["node", "drain", home, "--allow-downtime"])
    wait_for(lambda: list_hosts() - {home}, 30, "the node to move")
