# SPDX-License-Identifier: Apache-2.0
"""Agents, executors and client programs in a secure cluster."""

import os

import harness
from harness import make_task, wait_for
from lib.executors import make, run_pod


def test_executors_need_no_key(cluster, secure):
    secure.start(people=())
    agent = secure.agent
    scheduler = cluster.scheduler(secure.leader, checkpoint=True, failover_timeout=100)
    run_pod(cluster, scheduler)
    # This one speaks no TLS, and shows no token.
    custom = make("finish")
    scheduler.launch(scheduler.take_offer(), [custom], refuse_seconds=0)
    assert scheduler.wait_end(custom["task_id"]["value"])["state"] == "TASK_FINISHED"
    task = make_task("! env | grep -e SSL_ENABLED -e MEMBERSHIP && while [ ! -e go ]; do sleep 0.05; done")
    task_id = task["task_id"]["value"]
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task_id, "TASK_RUNNING")
    agent.kill()
    agent.start().wait_serving()
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, task_id), "go"), "w", encoding="ascii"):
        pass
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    # Plain requests from this machine get no further than others without a certificate.
    assert secure.request_plainly(0, agent.address, "GET", "/state").status == 401


def test_a_removed_agent_is_unreachable_at_once(cluster, secure):
    secure.start(people=(), master_flags={"agent_ping_timeout": "15mins"})
    upgrade = {"Connection": "Upgrade", "Upgrade": "meseta-link/1"}
    assert secure.request("admin", "GET", "/meseta/link", headers=upgrade).status == 403
    for name in ("AuthenticateMessage", "RegisterSlaveMessage", "StatusUpdateMessage"):
        assert secure.request("stranger", "POST", "/master/mesos.internal." + name, b"").status == 401
    scheduler = cluster.scheduler(secure.leader, checkpoint=True, capabilities=[{"type": "PARTITION_AWARE"}])
    task = make_task("sleep 1000")
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    secure.mesos("admin", "machine", "remove", "a1", "--yes")
    scheduler.wait_update(task["task_id"]["value"], "TASK_UNREACHABLE")
    wait_for(lambda: "machine was removed" in secure.agent.read_log())


def test_clients_find_their_cluster(cluster, secure):
    secure.start(people=("ann",), services=True)
    done = secure.run("ann", "mesos-execute", "--name=greet", "--command=echo I am $(id -un)")
    assert done.returncode == 0, done.stderr
    assert "I am ann" in secure.mesos("ann", "task", "logs", "greet")
    secure.mesos("ann", "app", "list")
    for words in (["mesos", "agent", "list"], ["mesos-execute", "--name=t", "--command=true"]):
        done = secure.run("eve", *words)
        assert done.returncode != 0 and "mesos user add eve" in done.stderr
    # An agent's key cannot pose as a master, even at an address that the roster names.
    secure.service.kill()
    secure["a1"].start_agent(wait=False, port=secure["m1"].service_port).wait_serving()
    assert "no master of this cluster" in secure.run("ann", "mesos", "app", "list").stderr
    # Another cluster is asked without the membership.
    context, harness.tls_context = harness.tls_context, None
    other = cluster.start_master()
    harness.tls_context = context
    secure.mesos("eve", "agent", "list", "--master=" + other.address)
    secure["m1"].door.stop()
    assert "No mesos-door runs" in secure.run("ann", "mesos", "agent", "list").stderr
    secure.mesos("admin", "agent", "list")
