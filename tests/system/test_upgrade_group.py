# SPDX-License-Identifier: Apache-2.0
"""A group of the last release is upgraded member by member under running tasks. It gets its id, and loses nothing."""

import os
import shutil

import pytest

import released
from group import CALM, Masters
from harness import BIN, is_running, wait_for, wait_for_text
from test_cluster_id import PATIENT, read_id
from test_group_life import Task, start_again

programs = released.programs
PROGRAMS = ["mesos-master", "mesos-agent", "mesos-executor", "mesos-containerizer"]


@pytest.fixture(scope="module")
def old():
    return released.build("3", ["bin/" + name for name in PROGRAMS])


def reinstall(daemon, folder, **flags):
    daemon.stop()
    daemon.programs = folder
    start_again(daemon, **flags)


def ask_id(group):
    """None under a leader of the last release."""
    def ask():
        view = group.ask("GET", "/meseta/leader").json()
        return view if view["self"] == view["leader"] else None
    return wait_for(ask, 30, "the leader's word").get("cluster")


def test_a_group_gets_its_id(cluster, old):
    cluster.programs = old
    group = Masters(cluster, election_timeout=CALM)
    first = group.members[0]
    group.set_weight("before", 2)
    task = Task(cluster, group.list)
    task.agent.flags.update(PATIENT)
    agent_id = task.agent.state()["id"]
    backup = group.ask("GET", "/registry/backup").body

    def check(weights):
        task.check(group.wait_leader)
        assert group.weights() == weights and task.agent.state()["id"] == agent_id

    def go_through(folder, weights):
        for member in group.members:
            group.wait_whole()
            reinstall(member, folder)
            check(weights)

    go_through(BIN, {"before": 2})  # the agent is still the old one
    own = ask_id(group)
    reinstall(task.agent, BIN, launcher_dir=BIN)
    wait_for_text(task.agent.log_path, "This agent belongs to the cluster " + own, 30)

    # Old members lead again and write, as in the middle of an upgrade or after a downgrade. The further agent would change an id
    # that is made anew.
    go_through(old, {"before": 2})
    assert ask_id(group) is None
    group.set_weight("between", 3)
    further = cluster.start_agent(wait=False, master_flag=group.list, launcher_dir=old)
    wait_for_text(further.log_path, "Registered with master", 30)
    for member in group.members:
        group.wait_whole()
        reinstall(member, BIN)
    assert ask_id(group) == own
    wait_for(lambda: [one["active"] for one in group.ask("GET", "/state").json()["slaves"]] == [True, True], 30, "both agents")
    further.stop()
    assert group.weights() == {"before": 2, "between": 3} and is_running(task.pid)

    # The backup from before the upgrade has no id, and gets the same one.
    for member in group.members:
        member.stop()
    shutil.rmtree(first.flags["work_dir"])
    os.mkdir(first.flags["work_dir"])
    with open(os.path.join(first.flags["work_dir"], "registry.db"), "wb") as file:
        file.write(backup)
    start_again(first, masters=None)
    assert read_id(first) == own
    task.check(lambda: first)

    # The old agent takes the checkpoints that name the cluster.
    reinstall(task.agent, old, launcher_dir=old)
    assert cluster.wait_registered(task.agent, first, 30)["id"] == agent_id
    task.check(lambda: first)


def test_the_first_release_starts_on_a_registry_with_an_id(cluster, programs):
    master = cluster.start_master(registry="replicated_log")
    own = read_id(master)
    reinstall(master, released.BIN)
    wait_for(lambda: master.request("PUT", "/weights", [{"role": "ads", "weight": 2}]).status == 200, 30, "a write")
    reinstall(master, BIN)
    assert read_id(master) == own
