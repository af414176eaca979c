# SPDX-License-Identifier: Apache-2.0
"""LAUNCH, WAIT, KILL and REMOVE in the orders in which clients send them, with no pause between."""

import os

import pytest

import pods
from harness import wait_for
from pods import call
from test_standalone import launch, shown


@pytest.fixture
def outer(agent):
    """The sandbox of a standalone container, for nested ones."""
    yield launch(agent, "outer", "exec sleep 1000")
    call(agent, "KILL_CONTAINER", container_id={"value": "outer"})
    call(agent, "WAIT_CONTAINER", container_id={"value": "outer"})


def run(agent, kind, identity, command):
    """Its exit status."""
    assert call(agent, kind, container_id=identity, command={"value": command}).status == 200
    return call(agent, "WAIT_CONTAINER", container_id=identity).json()["wait_container"]["exit_status"] >> 8


def test_the_id_of_an_ended_container_runs_again(agent, outer):
    inner = {"value": "inner", "parent": {"value": "outer"}}
    for status, kind in enumerate(["LAUNCH_NESTED_CONTAINER", "LAUNCH_NESTED_CONTAINER", "LAUNCH_CONTAINER"]):
        assert run(agent, kind, inner, "exit %d" % status) == status
    for status in range(3):
        assert run(agent, "LAUNCH_CONTAINER", {"value": "alone"}, "exit %d" % status) == status


def test_a_task_of_a_pod_never_runs_twice(agent, scheduler):
    """Its executor repeats a launch whose response was lost."""
    tasks = pods.make_tasks("true", "sleep 1000")
    pods.launch(scheduler, tasks)
    identity = scheduler.wait_update(pods.id_of(tasks[0]), "TASK_FINISHED")["container_status"]["container_id"]
    assert call(agent, "LAUNCH_CONTAINER", container_id=identity, command={"value": "exit 3"}).status == 202
    assert call(agent, "WAIT_CONTAINER", container_id=identity).json()["wait_container"]["exit_status"] == 0


def test_a_wait_that_comes_after_the_end(agent):
    launch(agent, "alone", "exec sleep 1000")
    assert call(agent, "KILL_CONTAINER", container_id={"value": "alone"}).status == 200
    wait_for(lambda: shown(agent, show_standalone=True) == {}, what="its end")
    answer = call(agent, "WAIT_CONTAINER", container_id={"value": "alone"})
    assert answer.status == 200 and answer.json()["wait_container"]["exit_status"] == 9
    assert call(agent, "WAIT_CONTAINER", container_id={"value": "alone"}).status == 404


@pytest.mark.parametrize("identity, place", [({"value": "one"}, "../one"),
                                             ({"value": "one", "parent": {"value": "outer"}}, "containers/one")])
def test_a_removal_waits_for_a_killed_container(agent, outer, identity, place):
    sandbox = os.path.join(outer, place)
    command = "trap '' TERM; for i in $(seq 50); do sleep 1000 & done; touch up; wait"  # many processes take a while to end
    for _ in range(5):
        assert call(agent, "LAUNCH_CONTAINER", container_id=identity, command={"value": command}).status == 200
        wait_for(lambda: os.path.exists(sandbox + "/up"), what="the command")
        assert call(agent, "KILL_CONTAINER", container_id=identity, signal=15).status == 200
        assert call(agent, "REMOVE_CONTAINER", container_id=identity).status == 500  # it may never end
        assert call(agent, "KILL_CONTAINER", container_id=identity).status == 200
        assert call(agent, "REMOVE_CONTAINER", container_id=identity).status == 200
        assert not os.path.exists(sandbox)
        assert call(agent, "WAIT_CONTAINER", container_id=identity).status == 404
