# SPDX-License-Identifier: Apache-2.0
"""Tasks with very large labels, on an agent that writes checkpoints."""

import base64
import contextlib
import pathlib
import time

from harness import make_task, wait_for
from test_bad_input_executor import Puppet
from test_checkpoint_disk import find_state, skip_under_sanitizers, start_task, sync  # noqa: F401 pylint: disable=unused-import


def labelled(size):
    return make_task("exec sleep 1000", cpus=0.01, mem=8, labels={"labels": [{"key": "large", "value": "x" * size}]})


def count_written(agent):
    """Bytes that all its threads but the loop have written."""
    def read(path):
        with open(path, encoding="ascii") as file:
            return int(dict(line.split(": ") for line in file)["wchar"])
    return read("/proc/%d/io" % agent.pid) - read("/proc/%d/task/%d/io" % (agent.pid, agent.pid))


def test_labels_are_stored_once(cluster, master, agent):
    """SQLite writes them to its log, and then to the database. The next agent has them for task and executor."""
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=600)
    tasks = [labelled(1 << 20) for _ in range(8)]
    before = count_written(agent)
    scheduler.launch(scheduler.take_offer(), tasks)
    for task in tasks:
        scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING", 30)
    assert 1 < (count_written(agent) - before) / (8 << 20) < 2.5
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master, 30)
    executors = agent.post("/api/v1", {"type": "GET_EXECUTORS"}).json()["get_executors"]["executors"]
    assert [e["executor_info"]["labels"] == tasks[0]["labels"] for e in executors] == [True] * 8


def count_disk_bytes(agent):
    """Returns the bytes that the threads beside the loop have read and written."""
    total = 0
    for path in pathlib.Path("/proc/%d/task" % agent.pid).glob("*/io"):
        if path.parent.name != str(agent.pid):
            with contextlib.suppress(OSError):
                total += sum(int(line.split()[1]) for line in path.read_text().splitlines() if "char" in line)
    return total


def test_large_records_are_cheap_to_remove(cluster, master):
    """An exiting agent waits for such removals. SQLite must read each record once, and need not write it."""
    agent = cluster.start_agent(master, executor_shutdown_grace_period="300ms")
    scheduler = cluster.scheduler(master, checkpoint=True)
    scheduler.acknowledges = False
    puppet = Puppet(scheduler, agent, tasks=3)
    for task_id in puppet.tasks:
        assert puppet.update(task_id, "TASK_RUNNING", data=base64.b64encode(b"x" * (3 << 20)).decode()).status == 202
    statuses = [scheduler.wait_update(task_id, "TASK_RUNNING", 30) for task_id in puppet.tasks]
    before = count_disk_bytes(agent)
    for status in statuses:
        scheduler.acknowledge(status)
    scheduler.teardown()
    wait_for(lambda: agent.metrics()["slave/frameworks_active"] == 0, 30, "the executor to be removed")
    cluster.scheduler(master, checkpoint=True).run("true")  # Its checkpoints come after the removals.
    assert (count_disk_bytes(agent) - before) / (9 << 20) < 2


def test_a_busy_disk_is_not_a_dead_one(cluster, master, sync):  # noqa: F811
    """One write takes seconds, and 70 MB of accepted tasks wait behind it."""
    skip_under_sanitizers()
    agent = cluster.start_agent(master, environment=sync.environment)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=600)
    other = start_task(scheduler, "while [ ! -e %s ]; do sleep 0.05; done" % cluster.path("go"))
    scheduler.wait_update(other, "TASK_RUNNING")
    sync("hang")
    with open(cluster.path("go"), "w", encoding="ascii"):
        pass
    wait_for(lambda: find_state(agent, other) == "TASK_FINISHED", what="the agent to hear of the end")
    time.sleep(2)
    for count in 10, 20:
        scheduler.launch(scheduler.take_offer(), [labelled(3500000) for _ in range(10)], refuse_seconds=0)
        wait_for(lambda n=count: agent.metrics()["slave/tasks_staging"] == n, 30, "the agent to have the tasks")
    sync("")
    assert scheduler.wait_end(other, 60)["state"] == "TASK_FINISHED"
    assert agent.is_running()
