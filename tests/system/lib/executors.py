# SPDX-License-Identifier: Apache-2.0
"""Tasks for each kind of executor: a custom one, one of the old wire protocol, and that of task groups."""

import base64
import os
import sys

from harness import ROOT, make_task, scalar

SYSTEM_TESTS = os.path.join(ROOT, "tests", "system")
PROGRAM = os.path.join(SYSTEM_TESTS, "custom_executor.py")


def encode(text):
    return base64.b64encode(text.encode()).decode()


def make_executor(executor_id="shared", **fields):
    return {"type": "CUSTOM", "executor_id": {"value": executor_id},
            "command": {"value": "exec /usr/bin/python3 " + PROGRAM},
            "resources": [scalar("cpus", 0.1), scalar("mem", 32)], **fields}


def make(what, executor=None, **fields):
    return make_task(executor=executor or make_executor(), data=encode(what), **fields)


def make_old_executor(**fields):
    return {"type": "CUSTOM", "executor_id": {"value": "old"}, "resources": [scalar("cpus", 0.1), scalar("mem", 32)],
            "command": {"value": "exec %s -B %s/old_executor.py" % (sys.executable, SYSTEM_TESTS)}, **fields}


def run_pod(cluster, scheduler):
    """A task group whose executor starts, watches and removes containers of its own."""
    offer = scheduler.take_offer()
    task = make_task("echo ${MESOS_EXECUTOR_AUTHENTICATION_TOKEN:-none} > out; sleep 0.2", agent_id=offer["agent_id"])
    executor = {"type": "DEFAULT", "executor_id": {"value": "pod"}, "framework_id": {"value": scheduler.framework_id},
                "resources": [scalar("cpus", 0.1), scalar("mem", 32), scalar("disk", 10)]}
    scheduler.accept([offer], [{"type": "LAUNCH_GROUP", "launch_group": {"executor": executor, "task_group": {"tasks": [task]}}}])
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"
    sandbox = cluster.sandbox(cluster.agents[-1], scheduler.framework_id, "pod")
    with open(os.path.join(sandbox, "tasks", task["task_id"]["value"], "out"), encoding="utf-8") as file:
        assert file.read() == "none\n"
