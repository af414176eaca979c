# SPDX-License-Identifier: Apache-2.0
"""A node falls silent or dies with the leader, and replicas are spread. bench/bench_outage.py has the times."""

import re
import signal

from cli import Cli
from harness import wait_for
from marathon_service import Marathon

APP = {"cmd": "exec sleep 600", "cpus": 0.1, "mem": 32, "portDefinitions": []}
CHECKED = {"healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}, "delaySeconds": 0}]}
VOLUME = {"container": {"type": "MESOS", "volumes": [{"containerPath": "data", "persistent": {"size": 1}}]}}


def list_running(service, app):
    return {task["id"] for task in service.tasks(app) if task["state"] == "TASK_RUNNING"}


def start_scene(cluster):
    """Both apps run on the first of two agents."""
    master = cluster.start_master(registry="replicated_log", agent_silence_timeout="4secs")
    victim = cluster.start_agent(master)
    service = Marathon(cluster, master, mesos_role="services").start()
    service.change("POST", "/v2/apps", {"id": "web", **APP}, 201)
    service.change("POST", "/v2/apps", {"id": "db", **APP, **CHECKED, **VOLUME}, 201)
    cluster.start_agent(master)
    return master, victim, service


def test_a_silent_node_gets_stand_ins_until_it_returns(cluster):
    master, victim, service = start_scene(cluster)
    web, database = list_running(service, "web"), list_running(service, "db")
    victim.send_signal(signal.SIGSTOP)
    try:
        wait_for(lambda: list_running(service, "web") - web, 30, "the stand-in")
        assert service.get("/v2/apps/db")["app"]["tasksHealthy"] == 0
        assert sorted(row["state"] for row in master.get("/dashboard/agents").json()["rows"]) == ["active", "disconnected"]
        wait_for(lambda: "disconnected" in [node.get("masterState") for node in service.get("/v1/queue/nodes")["nodes"]], 30, "the state")
        mesos = Cli(cluster, master)
        text = wait_for(lambda: re.search(r"(?s)Problems: .*effect .*", mesos.run("status").stdout.decode()), 30, "the effect")
        assert re.search(r"\ncritical .* Agent \S+ does not answer.*\n  effect +/db is down", text[0])
    finally:
        victim.send_signal(signal.SIGCONT)
    wait_for(lambda: {task["id"] for task in service.tasks("web")} == web, 30, "the end of the stand-in")
    wait_for(lambda: service.get("/v2/apps/db")["app"]["tasksHealthy"] == 1, 30, "the database's health")
    assert list_running(service, "db") == database


def test_a_node_dies_with_both_leaders(cluster):
    master, victim, service = start_scene(cluster)
    web, mesos = list_running(service, "web"), Cli(cluster, master)
    master.kill()
    service.kill()
    victim.kill_machine()
    master.restart()
    service.start()
    wait_for(lambda: list_running(service, "web") - web, 30, "the stand-in")
    shown = mesos("app info db")
    assert "agent silent" in shown and "runs, but" not in shown
    assert re.search(r"^/db +unreachable ", mesos("app list"), re.M)

    def names_cause_first():
        before, effect, _ = " ".join(mesos.run("status").stdout.decode().split()).partition("/db is down")
        return effect and "does not answer, and gets no new tasks" in before

    wait_for(names_cause_first, 30, "the agent, and then the app")
    assert len(service.tasks("db")) == 1


def test_a_job_names_its_silent_node(cluster):
    master = cluster.start_master(agent_silence_timeout="4secs")
    victim = cluster.start_agent(master)
    Marathon(cluster, master).start()
    mesos = Cli(cluster, master)
    number = mesos("job submit -q --cpus=0.1 --mem=32 -- sleep 600").strip()
    wait_for(lambda: " running " in mesos("job list"), what="the job")
    victim.send_signal(signal.SIGSTOP)
    try:
        wait_for(lambda: "does not answer" in mesos(f"job info {number}"), 30, "the node's silence")
    finally:
        victim.send_signal(signal.SIGCONT)
    wait_for(lambda: "does not answer" not in mesos(f"job info {number}"), 30, "the node's return")


def test_replicas_are_spread_while_the_service_has_two_roles(cluster, master):
    for _ in range(3):
        cluster.start_agent(master)
    service = Marathon(cluster, master, mesos_role="services").start()
    service.change("POST", "/v2/apps", {"id": "other/a", "role": "other", **APP}, 201)
    for name in "a", "b", "c":
        service.change("POST", "/v2/apps", {"id": name, "instances": 3, **APP}, 201)
        assert len({task["slaveId"] for task in service.tasks(name)}) == 3
