# SPDX-License-Identifier: Apache-2.0
"""Frameworks and executors on the old wire of Mesos, which its own libmesos speaks. test_official_driver.py has that library
itself; here the same bytes come from old_wire.py."""

import base64
import json
import os

import pytest

import old_wire
from harness import make_task, wait_for
from lib.executors import make_old_executor


@pytest.fixture
def drivers(cluster):
    """Makes drivers for the cluster's master, and ends them."""
    made = []

    def make(**options):
        made.append(old_wire.Scheduler(cluster.masters[0].address, **options))
        return made[-1]

    yield make
    for driver in made:
        driver.close()


def framework_of(master, driver):
    return next((f for f in master.state()["frameworks"] if f["id"] == driver.framework_id), None)


def make_told(what):
    return make_task(executor=make_old_executor(), data=base64.b64encode(what.encode()).decode())


def test_a_task_from_offer_to_end(master, agent, drivers):
    driver = drivers()
    registered = driver.subscribe()
    assert driver.sender == registered["master_info"]["pid"] == driver.master  # else the driver passes it over
    good, long = make_task("true"), make_task("sleep 1000")
    driver.launch(driver.wait_offer(), [good, long])
    driver.wait_state(good, "TASK_FINISHED")
    driver.wait_state(long, "TASK_RUNNING")
    driver.call("RECONCILE", tasks=[{"task_id": long["task_id"]}, {"task_id": {"value": "unknown"}}])
    driver.wait_state(long, "TASK_RUNNING", reason="REASON_RECONCILIATION")
    driver.wait_state({"task_id": {"value": "unknown"}}, "TASK_LOST")
    driver.call("KILL", task_id=long["task_id"])
    driver.wait_state(long, "TASK_KILLED")
    driver.call("TEARDOWN")
    wait_for(lambda: framework_of(master, driver) is None, what="the framework to end")


def test_the_messages_of_older_drivers(master, agent, drivers):
    driver = drivers()
    driver.acknowledges = False
    driver.send(driver.master, "RegisterFrameworkMessage", framework=driver.info)
    driver.framework_id = driver.wait("FrameworkRegisteredMessage")["framework_id"]["value"]
    ids = {"framework_id": {"value": driver.framework_id}}
    filters = {"refuse_seconds": 0}
    offer = driver.wait_offer()
    driver.send(driver.master, "LaunchTasksMessage", offer_ids=[offer["id"]], filters=filters, **ids)  # declines it
    offer = driver.wait_offer()
    task = {**make_task("sleep 1000"), "agent_id": offer["agent_id"]}
    driver.send(driver.master, "LaunchTasksMessage", offer_ids=[offer["id"]], tasks=[task], filters=filters, **ids)
    for state in "TASK_STARTING", "TASK_RUNNING":
        update = driver.wait("StatusUpdateMessage", lambda m, s=state: m["update"]["status"]["state"] == s)["update"]
        driver.send(driver.master, "StatusUpdateAcknowledgementMessage", slave_id=update["slave_id"],
                    task_id=task["task_id"], uuid=update["uuid"], **ids)
    driver.send(driver.master, "ReconcileTasksMessage", statuses=[{"task_id": task["task_id"], "state": "TASK_STAGING"}], **ids)
    update = driver.wait("StatusUpdateMessage")
    assert update["update"]["status"]["reason"] == "REASON_RECONCILIATION" and "pid" not in update
    driver.send(driver.master, "ReviveOffersMessage", **ids)
    driver.send(driver.master, "ResourceRequestMessage", requests=[], **ids)
    driver.send(driver.master, "KillTaskMessage", task_id=task["task_id"], **ids)
    driver.wait("StatusUpdateMessage", lambda m: m["update"]["status"]["state"] == "TASK_KILLED")
    # An aborted driver gets no offers, has none, and is still there.
    driver.send(driver.master, "DeactivateFrameworkMessage", **ids)
    wait_for(lambda: not framework_of(master, driver)["offers"], what="the offers to go")
    assert framework_of(master, driver)["connected"]
    driver.send(driver.master, "UnregisterFrameworkMessage", **ids)
    wait_for(lambda: framework_of(master, driver) is None, what="the framework to end")


def test_one_driver_after_another(master, drivers):
    old = drivers()
    old.subscribe()
    new = drivers(framework_id=old.framework_id)
    new.send(new.master, "ReregisterFrameworkMessage", framework=new.info, failover=False)
    assert new.wait("FrameworkErrorMessage") == {"message": "Framework failed over"}
    assert framework_of(master, old)["connected"]
    new.subscribe(force=True)
    assert old.wait("FrameworkErrorMessage") == {"message": "Framework failed over"}
    assert new.framework_id == old.framework_id
    # One that the master has let go of has no say any more.
    old.call("TEARDOWN")
    new.call("REVIVE")
    wait_for(lambda: "which it has not subscribed" in master.read_log(), what="the call to be dropped")
    assert framework_of(master, new)["connected"]


def test_the_same_driver_again(master, agent, drivers):
    """As after a break between it and ZooKeeper, or when an answer was lost."""
    driver = drivers()
    driver.subscribe()
    first = driver.wait_offer()
    driver.call("SUBSCRIBE", framework_info={k: v for k, v in driver.info.items() if k != "id"})
    assert driver.wait("FrameworkRegisteredMessage")["framework_id"]["value"] == driver.framework_id
    driver.subscribe(wait=None)
    assert driver.wait("RescindResourceOfferMessage")["offer_id"] == first["id"]
    driver.wait("FrameworkReregisteredMessage")
    assert driver.wait_offer()["id"] != first["id"]
    assert "FrameworkErrorMessage" not in driver.names()
    assert len(master.state()["frameworks"]) == 1


def test_one_that_goes_may_come_back(master, drivers):
    driver = drivers()
    driver.subscribe()
    driver.hang_up()
    assert driver.wait("FrameworkErrorMessage") == {"message": "Framework disconnected"}
    wait_for(lambda: not framework_of(master, driver)["connected"], what="the framework to be disconnected")
    driver.call("REVIVE")
    assert driver.wait("FrameworkErrorMessage") == {"message": "Framework disconnected"}
    driver.close()
    back = drivers(framework_id=driver.framework_id)
    back.subscribe(force=True)
    assert framework_of(master, back)["connected"]


def test_one_whose_master_was_started_anew(master, drivers):
    """Without ZooKeeper nobody else tells it, and it would wait for ever."""
    driver = drivers()
    driver.subscribe()
    master.kill()
    master.restart()
    driver.links.clear()
    driver.call("REVIVE")
    assert driver.wait("FrameworkErrorMessage") == {"message": "Framework disconnected"}


def test_one_that_does_not_read(cluster, drivers):
    master = cluster.start_master(max_event_stream_size="1KB")
    driver = drivers()
    driver.subscribe()
    driver.reads.clear()
    for _ in range(100):
        driver.call("RECONCILE", tasks=[{"task_id": {"value": "%0200d" % i}} for i in range(2000)])
        if not framework_of(master, driver)["connected"]:
            break
    wait_for(lambda: "it does not read, and too much waits for it" in master.read_log(), what="the log to tell")
    assert master.metrics()["master/slow_event_streams_closed"] == 1


def test_last_words_count(master, drivers):
    """A driver that ends the framework and its process at once: the end of the connection may come first."""
    driver = drivers()
    driver.subscribe()
    driver.hang_up()
    driver.call("TEARDOWN")
    wait_for(lambda: framework_of(master, driver) is None, what="the framework to end")
    assert [f["id"] for f in master.state()["completed_frameworks"]] == [driver.framework_id]


def test_a_framework_without_patience_ends_with_its_driver(master, drivers):
    driver = drivers()
    driver.info["failover_timeout"] = 0.0
    driver.subscribe()
    driver.close()
    wait_for(lambda: framework_of(master, driver) is None, what="the framework to end")


def test_answers_go_where_messages_come_from(master, drivers):
    """Whatever a driver says of itself."""
    lying = drivers(ip="127.0.0.2", listen="127.0.0.1")
    lying.subscribe()
    assert lying.pid.endswith("@127.0.0.2:%d" % lying.port)
    nobody = drivers(ip="127.0.0.1", listen="127.0.0.2")
    nobody.subscribe(wait=None)
    wait_for(lambda: "The driver %s cannot subscribe" % nobody.pid in master.read_log(), what="the log to tell")
    assert len(master.state()["frameworks"]) == 1 and nobody.names() == []


def test_unless_a_flag_says_that_they_know_it(cluster, drivers):
    master = cluster.start_master(trust_driver_addresses=True)
    driver = drivers(ip="127.0.0.2", listen="127.0.0.2")
    driver.subscribe()
    assert framework_of(master, driver)["pid"] == driver.pid


def test_what_is_no_message(master, drivers):
    driver = drivers()
    headers = {"Libprocess-From": driver.pid}
    path = "/master/mesos.internal.RegisterFrameworkMessage"
    assert "'Libprocess-From: name@ip:port' is missing" in master.post(path, b"").text
    for sender in "x", "a b@127.0.0.1:1", "x@localhost:1", "x@127.0.0.1:0", "x@127.0.0.1:70000", "x/y@127.0.0.1:1":
        answer = master.post(path, b"", headers={"Libprocess-From": sender})
        assert answer.status == 400 and "The message's sender cannot be read" in answer.text, sender
    answer = master.post(path, b"", headers=headers)
    assert answer.status == 400 and "framework" in answer.text
    assert master.get(path).status == 405
    assert master.state()["frameworks"] == []


def test_an_update_of_nobody(agent):
    """Where the message may lack what the call must have."""
    update = {"framework_id": {"value": "f"}, "status": {"task_id": {"value": "t"}, "state": "TASK_RUNNING"}, "timestamp": 1}
    body = old_wire.encode("StatusUpdateMessage", update=update)
    answer = agent.post("/slave(1)/mesos.internal.StatusUpdateMessage", body, headers={"Libprocess-From": "executor(1)@127.0.0.1:1"})
    assert (answer.status, answer.text) == (400, "Expecting 'executor_id' to be present")
    assert agent.get("/health").status == 200


def test_messages_between_scheduler_and_executor(master, agent, drivers):
    driver = drivers()
    driver.subscribe()
    offer = driver.wait_offer()
    task = make_told("echo")
    driver.launch(offer, [task])
    driver.wait_state(task, "TASK_RUNNING")
    echo = driver.wait("ExecutorToFrameworkMessage")
    assert base64.b64decode(echo["data"]) == b"echo" and echo["executor_id"] == {"value": "old"}
    # Drivers send this to where the offer came from.
    driver.send(driver.master, "FrameworkToExecutorMessage", slave_id=offer["agent_id"], executor_id={"value": "old"},
                framework_id={"value": driver.framework_id}, data=base64.b64encode(b"back").decode())
    assert base64.b64decode(driver.wait("ExecutorToFrameworkMessage")["data"]) == b"back"


def test_what_gets_lost(cluster, drivers):
    cluster.start_master(agent_ping_timeout="1secs", max_agent_ping_timeouts=1)
    agent = cluster.start_agent()
    driver = drivers()
    driver.subscribe()
    task = make_told("die")
    driver.launch(driver.wait_offer(), [task])
    assert driver.wait("ExitedExecutorMessage", timeout=20) == {
        "slave_id": task["agent_id"], "framework_id": {"value": driver.framework_id}, "executor_id": {"value": "old"},
        "status": 7 << 8}
    agent.kill()
    assert driver.wait("LostSlaveMessage", timeout=30) == {"slave_id": task["agent_id"]}


def test_an_old_executor_outlives_its_agent(cluster, master, agent):
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=60)
    long, quick = make_told("run"), make_told("finish")
    scheduler.launch(scheduler.wait_offer(), [long, quick], 0)
    long_id = long["task_id"]["value"]
    assert scheduler.wait_end(quick["task_id"]["value"])["state"] == "TASK_FINISHED"
    scheduler.wait_update(long_id, "TASK_RUNNING")
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    scheduler.kill(long_id)
    assert scheduler.wait_end(long_id)["state"] == "TASK_KILLED"
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, "old"), "seen"), encoding="utf-8") as file:
        seen = file.read().split()
    assert seen.count("ExecutorRegisteredMessage") == seen.count("ExecutorReregisteredMessage") == 1
    assert "StatusUpdateAcknowledgementMessage" in seen


def test_where_executors_show_tokens(cluster, master):
    """Their drivers have none, and do not look at answers."""
    agent = cluster.start_agent(master, authenticate_http_executors=True)
    answer = agent.post("/slave(1)/mesos.internal.RegisterExecutorMessage", b"", headers={"Libprocess-From": "executor(1)@127.0.0.1:1"})
    assert answer.status == 401
    assert "Refused the driver executor(1)@127.0.0.1:1: with --authenticate_http_executors" in agent.read_log()


def test_logging_in(cluster, drivers):
    file = cluster.path("credentials")
    with open(file, "w", encoding="utf-8") as out:
        json.dump({"credentials": [{"principal": "ops", "secret": "word"}]}, out)
    master = cluster.start_master(authenticate_frameworks=True, credentials=file)
    driver, other = drivers(), drivers(framework_id="other")
    driver.subscribe(wait=None)
    wait_for(lambda: "Refused the driver %s" % driver.pid in master.read_log(), what="the refusal")
    assert driver.log_in("ops", "another") == "AuthenticationFailedMessage"
    assert driver.log_in("nobody", "word") == "AuthenticationFailedMessage"
    assert driver.log_in("ops", "word") == "AuthenticationCompletedMessage"
    driver.subscribe()
    framework, = master.state()["frameworks"]
    assert framework["principal"] == "ops" and framework["connected"]
    other.subscribe(wait=None)
    wait_for(lambda: "Refused the driver %s" % other.pid in master.read_log(), what="the refusal")
    assert len(master.state()["frameworks"]) == 1


def test_logging_in_where_nobody_asks_for_it(master, drivers):
    driver = drivers()
    assert driver.log_in("ops", "word") == "AuthenticationCompletedMessage"
    driver.subscribe()
