# SPDX-License-Identifier: Apache-2.0
"""READ_LOG and UPDATE_CONTAINER_MEMORY_LIMIT, as ClusterD's clients call them."""

import base64
import sys

import pytest

import leftovers
import pods
from harness import make_task, wait_for
from pods import call


def start(scheduler, command, **fields):
    scheduler.launch(scheduler.take_offer(), [make_task(command, task_id="t", **fields)])
    return scheduler.wait_update("t", "TASK_RUNNING")["container_status"]["container_id"]


def read(agent, **content):
    answer = call(agent, "READ_LOG", **content)
    assert answer.status == 200, answer.text
    return {name: (int(piece["size"]), base64.b64decode(piece["data"])) for name, piece in answer.json()["read_log"].items()}


def test_logs_of_daemons_and_containers(cluster):
    with open(cluster.path("log"), "w", encoding="ascii") as file:
        file.write("0123456789")
    master = cluster.start_master(external_log_file=cluster.path("log"))
    agent = cluster.start_agent(master, external_log_file=cluster.path("log"))
    assert call(master, "READ_LOG", offset=2, length=3).json() == {"type": "READ_LOG", "read_log": {"size": 10, "data": "MjM0"}}
    assert read(agent, source="AGENT", stdout_offset=7) == {"stdout": (10, b"789")}

    scheduler = cluster.scheduler(master)
    pods.launch(scheduler, [make_task("printf out; printf trouble >&2; sleep 1000", task_id="inner")])
    inner = scheduler.wait_update("inner", "TASK_RUNNING")["container_status"]["container_id"]
    wait_for(lambda: read(agent, source="CONTAINER", container_id=inner)["stderr"][0] == 7, 10, "its output")
    assert read(agent, source="CONTAINER", container_id=inner, stdout_offset=1, stderr_offset=3, length=3) == {
        "stdout": (3, b"ut"), "stderr": (7, b"ubl")}
    assert b"SUBSCRIBED" in read(agent, source="CONTAINER", container_id=inner["parent"])["stderr"][1]
    for status, content in ((404, {"source": "CONTAINER", "container_id": {"value": "none"}}), (400, {"source": "CONTAINER"}),
                            (400, {"source": "CONTAINER", "container_id": {"value": "..", "parent": inner}}),
                            (400, {"source": "AGENT", "container_id": inner})):
        assert call(agent, "READ_LOG", **content).status == status, content


def set_limit(agent, container_id, megabytes):
    return call(agent, "UPDATE_CONTAINER_MEMORY_LIMIT", container_id=container_id, memory_limit={"value": megabytes})


def test_a_limit_that_nothing_would_enforce_is_refused(agent, scheduler):
    container_id = start(scheduler, "sleep 1000")
    answer = set_limit(agent, container_id, 256)
    assert (answer.status, answer.text) == (409, "Memory limits need the isolator 'cgroups/mem'")
    assert set_limit(agent, {"value": "none"}, 256).status == 404
    assert set_limit(agent, container_id, 0).status == set_limit(agent, {"value": "x", "parent": container_id}, 64).status == 400


@pytest.mark.root
def test_a_memory_limit_rises_falls_and_outlives_the_agent(cluster, master):
    if not leftovers.has_cgroups():
        pytest.skip("no cgroups here")
    agent = cluster.start_agent(master, launcher="linux", isolation="cgroups/cpu,cgroups/mem")
    scheduler = cluster.scheduler(master, checkpoint=True)
    grow = "until [ -e %s ]; do sleep 0.05; done; exec %s -c \"x = b'x' * (150 << 20); print('has', flush=True); __import__('time').sleep(1000)\""
    container_id = start(scheduler, grow % (cluster.path("go"), sys.executable), mem=32)

    def limit():
        return pods.containers(agent)[container_id["value"]]["resource_statistics"]["mem_limit_bytes"] >> 20

    assert set_limit(agent, container_id, 512).status == 200 and limit() == 512
    with open(cluster.path("go"), "w", encoding="ascii"):
        pass
    wait_for(lambda: b"has\n" in read(agent, source="CONTAINER", container_id=container_id)["stdout"][1], 20, "its memory")
    answer = set_limit(agent, container_id, 100)
    assert answer.status == 409 and "more than the new limit" in answer.text and limit() == 512
    assert set_limit(agent, container_id, 256).status == 200 and limit() == 256
    agent.stop()
    agent.restart()
    cluster.wait_registered(agent, master)
    assert limit() == 256
    assert pods.containers(agent)[container_id["value"]]["resource_statistics"]["mem_soft_limit_bytes"] == 256 << 20
    assert scheduler.states_of("t")[-1] == "TASK_RUNNING"
