# SPDX-License-Identifier: Apache-2.0
"""An engine that restarts under running tasks costs none, whatever words its command has for that (docker_stand_in.py)."""

import os

import pytest

from harness import make_task, scalar, wait_for
from test_docker import agent, docker, engine, start  # noqa: F401

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="the sandbox is given to the task's user")

# As Docker 29 says it.
NO_SOCKET = ("failed to connect to the docker API at unix:///s; check if the path is correct and if the daemon is running: "
             "dial unix /s: connect: no such file or directory")


def put(engine, name, text=""):
    with open(engine.folder + "/new", "w", encoding="utf-8") as file:
        file.write(text)
    os.rename(engine.folder + "/new", "%s/%s" % (engine.folder, name))


def until(engine):
    """A command that ends when the test says so."""
    return "until [ -e %s/end ]; do sleep 0.05; done" % engine.folder


def wait_calls(engine, kind, more):
    count = len(engine.calls(kind)) + more
    wait_for(lambda: len(engine.calls(kind)) >= count, what="%d more calls of %s" % (more, kind))


def read_errors(cluster, agent, scheduler, task_id):
    with open(cluster.sandbox(agent, scheduler.framework_id, task_id) + "/stderr", encoding="utf-8") as file:
        return file.read()


def test_a_task_goes_on_and_its_end_is_told(agent, scheduler, engine):
    task_id = start(scheduler, until(engine) + "; exit 7", docker("live"))
    scheduler.wait_update(task_id, "TASK_RUNNING")
    put(engine, "away", NO_SOCKET)
    wait_calls(engine, "inspect", 2)
    put(engine, "end")
    wait_calls(engine, "inspect", 1)
    os.unlink(engine.folder + "/away")
    assert scheduler.wait_end(task_id)["message"] == "Container exited with status 7"


def test_a_container_that_nobody_has_seen_yet(agent, scheduler, engine):
    put(engine, "slow")
    task_id = start(scheduler, until(engine), docker("live"))
    wait_for(lambda: os.listdir(engine.folder + "/containers") and engine.calls("--type=container"), what="the container")
    put(engine, "away")
    wait_calls(engine, "inspect", 2)
    os.unlink(engine.folder + "/slow")
    os.unlink(engine.folder + "/away")
    scheduler.wait_update(task_id, "TASK_RUNNING")
    put(engine, "end")
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"


def test_command_checks_do_not_count_meanwhile(cluster, agent, scheduler, engine):
    """First the engine refuses new calls. Then it has ended, and calls wait at its socket."""

    def wait_skipped():
        count = read_errors(cluster, agent, scheduler, task_id).count("is not available")
        wait_for(lambda: read_errors(cluster, agent, scheduler, task_id).count("is not available") >= count + 2, what="skipped checks")

    check = {"type": "COMMAND", "command": {"value": "[ ! -e %s/sick ]" % engine.folder}, "delay_seconds": 0, "interval_seconds": 0.1,
             "grace_period_seconds": 0, "consecutive_failures": 1, "timeout_seconds": 1000}
    task_id = start(scheduler, until(engine), docker("live"), health_check=check)
    scheduler.wait("UPDATE", lambda e: e["update"]["status"].get("healthy"))
    put(engine, "away", "closing")
    wait_skipped()
    looks = len(engine.calls("inspect"))
    put(engine, "away", "hang")
    wait_for(lambda: len(engine.calls("inspect")) > looks, what="the executor to miss the engine")
    wait_skipped()
    os.unlink(engine.folder + "/away")
    wait_calls(engine, "exec", 2)
    put(engine, "sick")
    end = scheduler.wait_end(task_id)
    assert (end["state"], end["healthy"]) == ("TASK_KILLED", False)


def test_a_container_that_is_gone_needs_no_removal(cluster, master, engine):
    runs = cluster.path("runtime", "docker")
    os.makedirs(runs)
    with open(runs + "/gone", "w", encoding="utf-8") as file:
        file.write("0\n")
    cluster.start_agent(master, runtime_dir=cluster.path("runtime"), **engine.flags)
    wait_for(lambda: engine.calls("rm") and not os.listdir(runs), what="the agent to forget the container")


def test_a_custom_executor_has_its_role_and_gets_its_limits(agent, scheduler, engine):
    """The engine is away when the executor gets a second task."""
    program = "/usr/bin/python3 %s/custom_executor.py" % os.path.dirname(os.path.abspath(__file__))
    command = {"value": program, "environment": {"variables": [{"name": "MESOS_ALLOCATION_ROLE", "value": "forged"}]}}
    executor = {"type": "CUSTOM", "executor_id": {"value": "own"}, "command": command, "container": docker("live"),
                "resources": [scalar("cpus", 0.1), scalar("mem", 64)]}

    def launch():
        task = make_task(executor=executor, mem=32)
        scheduler.launch(scheduler.take_offer(), [task], 0)
        scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")

    launch()
    assert "MESOS_ALLOCATION_ROLE=*" in engine.calls("run")[0]["variables"]
    put(engine, "away", NO_SOCKET)
    launch()
    wait_for(lambda: sum("--memory=%d" % (128 << 20) in call["words"] for call in engine.calls("update")) >= 2, what="a second try")
    os.unlink(engine.folder + "/away")
    scheduler.teardown()
