# SPDX-License-Identifier: Apache-2.0
"""Apache Mesos' own libmesos 1.11, unmodified, as frameworks have it in their images. It comes for Python 2.7 only: where there is
none, test_old_wire.py still speaks its wire."""

import os
import re
import socket
import sys

import pytest

import official
import old_wire
import zookeeper
from harness import BUILD, wait_for

pytestmark = [
    pytest.mark.skipif(official.find_python() is None, reason="no Python 2.7 was found when ./dev test-all fetched Mesos' libmesos"),
    pytest.mark.skipif("asan" in os.path.basename(BUILD), reason="tried with the usual programs"),
]


def launch(framework, offer, *tasks):
    assert framework.tell("launch", offer=offer["id"], tasks=list(tasks)) == "DRIVER_RUNNING"


@pytest.mark.parametrize("implicit", [True, False])
def test_a_framework(cluster, master, agent, implicit):
    framework = official.Framework(cluster, master.address, implicit)
    registered = framework.wait("registered")
    assert registered["master"] == "master@" + master.address
    offer = framework.wait("offer")
    assert offer["cpus"] == 2
    launch(framework, offer, {"task_id": "good", "command": "true"}, {"task_id": "long", "command": "sleep 1000"})
    framework.wait("update", task="good", state="TASK_FINISHED")
    framework.wait("update", task="long", state="TASK_RUNNING")
    # All that was told was acknowledged, or it would wait for it.
    framework.tell("reconcile", tasks=["long", "unknown"])
    framework.wait("update", task="long", state="TASK_RUNNING", reason="REASON_RECONCILIATION", has_uuid=False)
    framework.wait("update", task="unknown", state="TASK_LOST", reason="REASON_RECONCILIATION")
    framework.tell("kill", task="long")
    framework.wait("update", task="long", state="TASK_KILLED")
    for order in "suppressOffers", "reviveOffers":
        assert framework.tell(order) == "DRIVER_RUNNING"
    framework.tell("decline", offer=framework.wait("offer")["id"])
    assert framework.tell("stop") == "DRIVER_STOPPED"
    framework.wait("joined")
    wait_for(lambda: master.state()["frameworks"] == [], what="the framework to end")
    completed, = master.state()["completed_frameworks"]
    assert {t["id"]: t["state"] for t in completed["completed_tasks"]} == {"good": "TASK_FINISHED", "long": "TASK_KILLED"}


def test_the_other_tests_speak_like_it(cluster):
    """The bytes that it sends to subscribe, and those that old_wire.py would."""
    end = b"\r\n0\r\n\r\n"
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        address = "127.0.0.1:%d" % server.getsockname()[1]
        official.Framework(cluster, address)
        with server.accept()[0] as connection, connection.makefile("rb") as file:
            head = b"".join(iter(file.readline, b"\r\n")) + b"\r\n"
            size = file.readline()
            sent = head + size + file.read(int(size, 16) + len(end))
    sender = re.search(rb"Libprocess-From: (\S+)", head)[1].decode()
    body = sent[len(head) + len(size):-len(end)]
    assert sent == old_wire.make_request("master@" + address, "mesos.scheduler.Call", body, sender)
    call = old_wire.wire.DriverCall.FromString(body)
    assert (call.type, call.subscribe.framework_info.name) == (1, "official")


def test_it_fails_over(cluster, master, agent):
    old = official.Framework(cluster, master.address)
    framework_id = old.wait("registered")["id"]
    launch(old, old.wait("offer"), {"task_id": "long", "command": "sleep 1000"})
    old.wait("update", task="long", state="TASK_RUNNING")
    new = official.Framework(cluster, master.address, framework_id=framework_id)
    assert new.wait("registered")["id"] == framework_id
    assert old.wait("error")["message"] == "Framework failed over"
    old.process.kill()
    new.tell("reconcile", tasks=[])
    new.wait("update", task="long", state="TASK_RUNNING", reason="REASON_RECONCILIATION")
    # One that crashes leaves its tasks for the next one.
    new.process.kill()
    wait_for(lambda: not master.state()["frameworks"][0]["connected"], what="the framework to be disconnected")
    last = official.Framework(cluster, master.address, framework_id=framework_id)
    last.wait("registered")
    last.tell("kill", task="long")
    last.wait("update", task="long", state="TASK_KILLED")
    last.tell("stop")


def test_messages_to_and_from_an_executor(cluster, master, agent):
    framework = official.Framework(cluster, master.address)
    framework.wait("registered")
    executor = "exec %s -B %s/old_executor.py" % (sys.executable, official.HERE)
    offer = framework.wait("offer")
    launch(framework, offer, {"task_id": "echo", "executor": executor, "data": "echo"})
    assert framework.wait("message") == {"what": "message", "executor": "official", "agent": offer["agent"], "data": "echo"}
    framework.tell("send", executor="official", agent=offer["agent"], data="back")
    framework.wait("message", data="back")
    framework.tell("stop")


def test_an_aborted_one_leaves_its_offers(cluster, master, agent):
    framework = official.Framework(cluster, master.address)
    framework.wait("registered")
    framework.wait("offer")
    framework.tell("abort")
    framework.process.stdin.close()
    wait_for(lambda: master.state()["frameworks"] and master.state()["frameworks"][0]["offers"] == [], what="the offers to go")


def test_it_hears_that_its_master_was_started_anew(cluster, master):
    framework = official.Framework(cluster, master.address)
    framework.wait("registered")
    master.kill()
    master.restart()
    framework.tell("reviveOffers")
    assert framework.wait("error")["message"] == "Framework disconnected"


def test_it_logs_in(cluster):
    file = cluster.path("credentials")
    with open(file, "w", encoding="utf-8") as out:
        out.write("ops word\n")
    master = cluster.start_master(authenticate_frameworks=True, credentials=file)
    framework = official.Framework(cluster, master.address, LOGIN="ops:word")
    framework.wait("registered")
    assert master.state()["frameworks"][0]["principal"] == "ops"
    stranger = official.Framework(cluster, master.address, LOGIN="ops:another")
    assert stranger.wait("error")["message"] == "Master refused authentication"
    framework.tell("stop")


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")
def test_it_follows_the_leader(cluster):
    ensemble = zookeeper.ZooKeeper()
    try:
        masters = [cluster.start_master(zk=ensemble.url("/mesos"), quorum=1, registry="replicated_log") for _ in range(2)]
        framework = official.Framework(cluster, ensemble.url("/mesos"))
        first = framework.wait("registered", timeout=30)["master"]
        leader, standby = sorted(masters, key=lambda m: not first.endswith(m.address))
        leader.kill()
        framework.wait("disconnected", timeout=60)
        assert framework.wait("registered", timeout=60)["master"] == "master@" + standby.address
        framework.tell("stop")
    finally:
        ensemble.close()
