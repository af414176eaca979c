# SPDX-License-Identifier: Apache-2.0
"""A disk for persistent volumes that hangs delays only what depends on it."""

import json
import os
import re

import test_operations as operations
from harness import make_task, scalar, wait_for
from test_dead_places import DiskOfItsOwn, nobody_serves, pytestmark  # noqa: F401 pylint: disable=unused-import

SMALL = scalar("cpus", 0.1), scalar("mem", 32)


def test_messages_pass_a_create_that_waits(cluster, master):
    """A reservation with its task, a kill and a teardown pass. The task with the volume waits, and never outlives its framework."""
    root = cluster.path("data")
    os.mkdir(root)
    disk = {**scalar("disk", 10), "disk": {"source": {"type": "PATH", "path": {"root": root}}}}
    agent = cluster.start_agent(master, resources=json.dumps([scalar("cpus", 4), scalar("mem", 1024), disk]))
    scheduler = cluster.scheduler(master, **operations.FRAMEWORK)
    killed, torn = make_task("exec sleep 1000"), make_task("exec sleep 1000")
    scheduler.launch(scheduler.take_offer(), [killed, torn], refuse_seconds=0)
    for task in killed, torn:
        scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    with nobody_serves(root):
        data, cpus = operations.volume("v", 10, source=disk["disk"]["source"]), operations.reserved(scalar("cpus", 1))
        offer = scheduler.take_offer()
        waiting = operations.task_on(offer, "exec sleep 1000", *SMALL, data)
        status = operations.run(scheduler, offer, "true", cpus, scalar("mem", 32), before=[
            operations.reserve(operations.reserved(disk)), operations.create(data), operations.launch(waiting), operations.reserve(cpus)])
        assert status["state"] == "TASK_FINISHED", status
        scheduler.kill(killed["task_id"]["value"])
        assert scheduler.wait_end(killed["task_id"]["value"])["state"] == "TASK_KILLED"
        assert scheduler.states_of(waiting["task_id"]["value"]) == []
        scheduler.teardown()
        wait_for(lambda: agent.state()["frameworks"] == [], 20, "the framework to end on the agent")
    # The CREATE ends now. If it fails, the agent registers again, which rescinds its offers.
    wait_for(lambda: re.search(r"Applied operation \S+ \(CREATE\)|Reregistered with master", agent.read_log()), 20, "the CREATE to end")
    other = cluster.scheduler(master)
    assert other.run("true")[1]["state"] == "TASK_FINISHED"
    wait_for(lambda: agent.state()["frameworks"] == [], 20, "all tasks to end")


def test_all_groups_are_taken(cluster, master):
    """The only group of --volume_gid_range belongs to a volume on the dead disk. The agent says so without asking that disk."""
    root = cluster.path("data")
    os.mkdir(root)
    world = DiskOfItsOwn(cluster, master, root, user="nobody", shared=True, volume_gid_range="[47000-47000]")
    scheduler = world.scheduler
    task, offer = world.task()
    scheduler.accept([offer], [operations.launch(task)], refuse_seconds=0)
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"
    with nobody_serves(root):
        other = operations.volume("w", 20, shared=True)
        offer = scheduler.take_offer(lambda o: operations.amount(o["resources"], "disk") >= 20)
        status = operations.run(scheduler, offer, "true", *SMALL, other, before=[
            operations.reserve(operations.reserved(scalar("disk", 20))), operations.create(other)])
        assert "All groups of --volume_gid_range are in use" in status["message"]
    scheduler.teardown()
