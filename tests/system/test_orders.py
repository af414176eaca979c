# SPDX-License-Identifier: Apache-2.0
"""An order that was accepted is carried out, whoever was away or restarted when it was given."""

import concurrent.futures
import json
import os
import urllib.parse

import pytest

import harness
import pods
import zookeeper
from harness import make_task, scalar, wait_for
from lib.operations import FRAMEWORK, create, reserve, reserved, task_on, volume
from proxy import Proxy
from test_operations import RESOURCES

DEAF = "trap '' TERM; echo $$ > pid.new; mv pid.new pid; while :; do sleep 0.1; done"
HOUR = {"grace_period": {"nanoseconds": int(3600e9)}}


def start(cluster, agent, scheduler, command=DEAF, **fields):
    """Returns the task's id and its shell's pid."""
    task = make_task(command, **fields)
    task_id = pods.id_of(task)
    scheduler.launch(scheduler.take_offer(lambda o: any(r["name"] == "cpus" for r in o["resources"])), [task], 0)
    scheduler.wait_update(task_id, "TASK_RUNNING")
    path = os.path.join(cluster.sandbox(agent, scheduler.framework_id, task_id), "pid")
    wait_for(lambda: os.path.exists(path), what="the task's pid")
    with open(path, encoding="ascii") as file:
        return task_id, int(file.read())


def stop_agent(master, agent):
    agent.kill()
    wait_for(lambda: master.metrics()["master/slaves_connected"] == 0, what="the master to miss the agent")


def restart_master(master):
    master.kill()
    master.restart()
    wait_for(lambda: master.get("/state").status == 200, what="the master to lead")


def test_orders_for_an_agent_that_is_away_outlive_the_master(cluster):
    master = cluster.start_master(registry="replicated_log")
    agent = cluster.start_agent(master, executor_shutdown_grace_period="200ms")
    leaving = cluster.scheduler(master, checkpoint=True, failover_timeout=3600)
    _, torn_down = start(cluster, agent, leaving)
    leaving.close()
    staying = cluster.scheduler(master, checkpoint=True, failover_timeout=3600)
    killed_id, killed = start(cluster, agent, staying, kill_policy=HOUR)
    shut_down_id, shut_down = start(cluster, agent, staying)
    _, spared = start(cluster, agent, staying)
    agent_id = {"value": agent.state()["id"]}
    stop_agent(master, agent)
    staying.kill(killed_id, 0)
    staying.call("SHUTDOWN", executor_id={"value": shut_down_id}, agent_id=agent_id)
    assert master.post("/teardown", "frameworkId=" + leaving.framework_id).status == 200
    restart_master(master)
    agent.restart()
    for pid in (killed, shut_down, torn_down):
        wait_for(lambda: not harness.is_running(pid), what="the order to be carried out")
    assert [f["id"] for f in master.state()["frameworks"]] == [staying.framework_id]
    assert harness.is_running(spared)


@pytest.fixture
def proxy(master):
    made = Proxy(master.address)
    yield made
    made.close()


def test_a_reservation_is_accepted_only_if_the_agent_has_it(cluster, master, proxy):
    agent = cluster.start_agent(master, master_flag=proxy.address, resources=RESOURCES)
    call = {"type": "RESERVE_RESOURCES", "reserve_resources": {
        "agent_id": {"value": agent.state()["id"]}, "resources": [reserved(scalar("cpus", 1), principal="lost")]}}
    proxy.cuts_at = b"lost"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        answer = pool.submit(master.post, "/api/v1", call, timeout=30)
        wait_for(lambda: proxy.refuses and master.metrics()["master/slaves_connected"] == 0, what="the link to break")
        proxy.refuses = False
        assert answer.result().status == 409 and "did not apply the operation" in answer.result().text
    assert agent.state()["reserved_resources"] == {}
    assert master.post("/api/v1", call).status == 202
    assert agent.state()["reserved_resources"]["storage"]["cpus"] == 1


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")
def test_a_call_is_answered_when_zookeeper_does_not_store_it(cluster):
    ensemble = zookeeper.ZooKeeper()
    between = zookeeper.Proxy(ensemble.nodes[0].port)
    try:
        master = cluster.start_master(registry="replicated_log", quorum=1, zk="zk://127.0.0.1:%d/mesos" % between.port,
                                      registry_store_timeout="2secs")
        wait_for(lambda: master.get("/weights").status == 200, 20, "the master to lead")
        between.hold(b"quotas")
        answer = master.post("/api/v1", {"type": "UPDATE_QUOTA", "update_quota": {
            "quota_configs": [{"role": "ads", "limits": {"cpus": {"value": 1}}}]}}, timeout=60)
        assert answer.status == 503 and "the registry has not confirmed the change" in answer.text
        between.let_go()
        assert master.process.wait(60) == 1
    finally:
        between.close()
        ensemble.close()


def test_a_drain_limits_the_grace_period_of_a_pod_that_is_being_killed(cluster, master, agent):
    scheduler = cluster.scheduler(master, capabilities=[{"type": "TASK_KILLING_STATE"}])
    task = make_task(DEAF, kill_policy=HOUR)
    executor = pods.launch(scheduler, [task])
    scheduler.wait_update(pods.id_of(task), "TASK_RUNNING")
    wait_for(lambda: os.path.exists(os.path.join(pods.sandbox(agent, executor), "tasks", pods.id_of(task), "pid")))
    scheduler.kill(pods.id_of(task))
    scheduler.wait_update(pods.id_of(task), "TASK_KILLING")
    assert master.post("/api/v1", {"type": "DRAIN_AGENT", "drain_agent": {
        "agent_id": task["agent_id"], "max_grace_period": {"nanos": 1000}}}).status == 200
    assert scheduler.wait_end(pods.id_of(task), 5)["state"] == "TASK_KILLED"


@pytest.mark.parametrize("path", ["data", "other"])
def test_two_tasks_of_a_pod_use_one_shared_volume(cluster, master, path):
    cluster.start_agent(master, resources=RESOURCES)
    scheduler = cluster.scheduler(master, **FRAMEWORK)
    offer = scheduler.wait_offer()
    data, least = volume("v", 10, shared=True), [scalar("cpus", 0.1), scalar("mem", 32)]
    tasks = [task_on(offer, "touch data/first", *least, data),
             task_on(offer, "until [ -e %s/first ]; do sleep 0.05; done; sleep 0.3; touch %s/second" % (path, path), *least,
                     volume("v", 10, path, shared=True))]
    scheduler.accept([offer], [reserve(reserved(scalar("disk", 10))), create(data), {"type": "LAUNCH_GROUP", "launch_group": {
        "executor": pods.make_executor(scheduler), "task_group": {"tasks": tasks}}}], refuse_seconds=0)
    for task in tasks:
        status = scheduler.wait_end(pods.id_of(task))
        assert status["state"] == "TASK_FINISHED", status
    wait_for(lambda: master.state()["slaves"][0]["used_resources"]["disk"] == 0, what="both copies to be given back")


def test_a_member_with_a_wrong_name_changes_nothing(cluster, master, agent):
    def call(kind, **content):
        return master.post("/api/v1", {"type": kind, kind.lower(): content})

    def settings():
        return [master.get(path).json() for path in ("/quota", "/maintenance/schedule", "/weights")]

    limits = {"cpus": {"value": 1}}
    schedule = {"windows": [{"machine_ids": [{"hostname": "far"}], "unavailability": {"start": {"nanoseconds": 1}}}]}
    harmless = call("UPDATE_QUOTA", quota_configs=[{"role": "ads", "limits": limits, "comment": "for now"}])
    assert harmless.status == 200 and "'update_quota.quota_configs.comment' was ignored" in harmless.headers["Warning"]
    assert master.post("/maintenance/schedule", schedule).status == 200
    before, agent_id = settings(), agent.state()["id"]
    misspelt = {**scalar("cpus", 1), "role": "ads", "reservation": {"principl": "p"}}
    for answer, name in (
            (call("UPDATE_QUOTA", quota_configs=[{"role": "ads", "limit": limits}]), "limit"),
            (master.post("/maintenance/schedule", {"schedule": schedule}), "schedule"),
            (call("DRAIN_AGENT", agent_id={"value": agent_id}, max_grace_period={"nanoseconds": 10**12}), "nanoseconds"),
            (master.post("/quota", {"role": "new", "guarantees": [scalar("cpus", 1)]}), "guarantees"),
            (master.request("PUT", "/weights", [{"roles": "ads", "weight": 2}]), "roles"),
            (master.post("/machine/down", [{"hostname": "far", "IP": "10.0.0.1"}]), "IP"),
            (master.post("/reserve", urllib.parse.urlencode({"slaveId": agent_id, "resources": json.dumps([misspelt])})),
             "principl"),
            (pods.call(agent, "KILL_CONTAINER", container_id={"value": "c"}, sginal=15), "sginal")):
        assert answer.status == 400 and answer.text.startswith("Unknown member") and name + "':" in answer.text, answer.text
    assert settings() == before and "drain_info" not in master.state()["slaves"][0]


def test_a_machine_that_is_set_up_anew_ends_its_unreachable_tasks(cluster):
    master = cluster.start_master(agent_reregister_timeout="300ms")
    agent = cluster.start_agent(master)
    scheduler = cluster.scheduler(master, checkpoint=True, capabilities=[{"type": "PARTITION_AWARE"}])
    task_id, _ = start(cluster, agent, scheduler)
    agent.kill_machine()
    scheduler.wait_update(task_id, "TASK_UNREACHABLE")
    agent.flags["work_dir"] += "-anew"
    agent.restart()
    assert "a new agent registered at the same address" in scheduler.wait_update(task_id, "TASK_LOST", 5)["message"]
    assert master.metrics()["master/slaves_unreachable"] == 0
