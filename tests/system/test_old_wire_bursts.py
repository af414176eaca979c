# SPDX-License-Identifier: Apache-2.0
"""Many drivers on one IP address need a message at the same moment. A daemon opens only 32 connections at a time for that,
and the other messages must wait, not get lost."""

import base64
import signal

import pytest

import old_wire
from harness import make_task
from lib.executors import make_old_executor

COUNT = 36


@pytest.fixture
def drivers(master):
    made = [old_wire.Scheduler(master.address) for _ in range(2 * COUNT)]
    yield made
    for driver in made:
        driver.close()


def in_one_turn(master, send):
    master.process.send_signal(signal.SIGSTOP)
    try:
        send()
    finally:
        master.process.send_signal(signal.SIGCONT)


def test_all_old_executors_return_to_a_restarted_agent(cluster, master):
    agent = cluster.start_agent(master, resources="cpus:100;mem:10000", executor_registration_timeout="5mins")
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=60)
    tasks = [make_task(executor=make_old_executor(executor_id={"value": "old%d" % i}), data=base64.b64encode(b"run").decode())
             for i in range(COUNT)]
    ids = [task["task_id"]["value"] for task in tasks]
    scheduler.launch(scheduler.wait_offer(), tasks, 0)
    for task_id in ids:
        scheduler.wait_update(task_id, "TASK_RUNNING", timeout=60)
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    for task_id in ids:
        scheduler.kill(task_id)
    assert [scheduler.wait_end(task_id)["state"] for task_id in ids] == ["TASK_KILLED"] * COUNT


def test_all_drivers_can_begin_a_login(master, drivers):
    first = drivers[0]  # one connection carries the messages of all
    in_one_turn(master, lambda: [first.send(first.master, "AuthenticateMessage", sender=d.pid, pid=d.pid) for d in drivers])
    for driver in drivers:
        driver.wait("AuthenticationMechanismsMessage")


def test_all_drivers_hear_that_they_are_not_subscribed(master, drivers):
    first = drivers[0]
    first.framework_id = "unknown"
    in_one_turn(master, lambda: [first.call("REVIVE", sender=d.pid) for d in drivers])
    for driver in drivers:
        assert driver.wait("FrameworkErrorMessage") == {"message": "Framework disconnected"}


def test_all_drivers_hear_that_they_were_replaced(master, drivers):
    """The last message on a connection that the master closes."""
    olds, news = drivers[:COUNT], drivers[COUNT:]
    for old, new in zip(olds, news):
        old.subscribe()
        new.info["id"] = old.info["id"]
        new.connect(master.address)
    master.state()  # it has accepted their connections
    in_one_turn(master, lambda: [new.subscribe(force=True, wait=None) for new in news])
    for old in olds:
        assert old.wait("FrameworkErrorMessage") == {"message": "Framework failed over"}
