# SPDX-License-Identifier: Apache-2.0
"""Pulling an image has a time of its own, is seen, and its failure names the image."""

import threading

import pytest

import pods
from harness import make_task, scalar, wait_for
from imaged import image, start_agent
from lib.mock_registry import StandIn
from pods import id_of
from test_docker import Engine, docker

pytestmark = pytest.mark.root


def with_executor(name, container):
    return make_task(executor={"type": "CUSTOM", "executor_id": {"value": name}, "command": {"value": "sleep 1000"},
                               "container": container, "resources": [scalar("cpus", 0.1), scalar("mem", 32)]})


def pulling(agent):
    return sorted(name for framework in agent.state()["frameworks"] for executor in framework["executors"]
                  for name in executor.get("pulling", []))


@pytest.fixture
def begin(cluster, master):
    """Starts an agent whose registry and engine never finish a pull."""
    released = threading.Event()

    def hang(request):
        released.wait(120)
        request.close_connection = True
    server = StandIn({"/v2/slow-%s/manifests/latest" % name: hang for name in ("task", "pod")})
    engine = Engine(cluster)
    yield lambda **flags: start_agent(cluster, master, "http://" + server.address, **engine.flags, **flags)
    released.set()
    server.close()


def test_pulls_are_seen_and_can_be_given_up(cluster, master, begin):
    agent = begin(executor_shutdown_grace_period="100ms")
    scheduler = cluster.scheduler(master)
    tasks = [make_task("true", container=image("slow-task")), make_task("true", container=docker("slow-docker")),
             with_executor("own", docker("slow-executor"))]
    inner = make_task("true", container=image("slow-pod"))
    scheduler.launch(scheduler.take_offer(), tasks, refuse_seconds=0)
    pods.launch(scheduler, [inner])
    names = ["slow-docker", "slow-executor", "slow-pod", "slow-task"]
    wait_for(lambda: pulling(agent) == names, 20, "all pulls in the state")
    assert all("waits for the image '%s'" % name in agent.read_log() for name in names)
    for task in [*tasks, inner]:
        scheduler.kill(id_of(task))
    assert {scheduler.wait_end(id_of(task))["state"] for task in [*tasks, inner]} == {"TASK_KILLED"}
    wait_for(lambda: not agent.state()["frameworks"], 20, "the executors to end")


def test_a_pull_outlasts_the_time_to_register(cluster, master, begin):
    begin(executor_registration_timeout="3secs", image_pull_timeout="4secs")
    scheduler = cluster.scheduler(master)
    tasks = {"slow-task": make_task("true", container=image("slow-task")), "slow-executor": with_executor("slow", docker("slow-executor"))}
    missing = {"none-task": make_task("true", container=image("none-task")), "none-executor": with_executor("none", docker("none-executor"))}
    scheduler.launch(scheduler.take_offer(), [*tasks.values(), *missing.values()])
    for name, task in {**tasks, **missing}.items():
        end = scheduler.wait_end(id_of(task), 20)
        assert (end["state"], end["reason"]) == ("TASK_FAILED", "REASON_CONTAINER_LAUNCH_FAILED"), end
        assert "image '%s'" % name in end["message"] and ("within 4secs (--image_pull_timeout)" in end["message"]) == (name in tasks), end
