# SPDX-License-Identifier: Apache-2.0
"""A group of the last release is upgraded member by member under running tasks. It gets its id, and loses nothing."""

import json
import os
import shutil

import pytest

import released
from group import CALM, Masters, Services
from harness import BIN, is_running, wait_for, wait_for_text
from lib.files import read_pid
from lib.group_members import PATIENT, Task, list_tasks, read_id, start_again

programs = released.programs


@pytest.fixture(scope="module")
def old():
    return released.build("3")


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


def check_sound(group):
    def is_sound():
        status = group.status(group.wait_whole())
        return status and "conflict" not in status and not any("problem" in seat for seat in status["members"])
    wait_for(is_sound, 30, "a group without problems")


def test_a_group_gets_its_id(cluster, old):
    cluster.programs = old
    group = Masters(cluster, election_timeout=CALM)
    first = group.members[0]
    group.set_weight("before", 2)
    task = Task(cluster, group.list)
    task.agent.flags.update(PATIENT)
    agent_id = task.agent.state()["id"]
    backup = group.ask("GET", "/registry/backup").body

    weights = {"before": 2}

    def go_through(folder):
        """Each mixture of releases takes a write."""
        for member in group.members:
            group.wait_whole()
            reinstall(member, folder)
            role = "role-%d" % len(weights)
            group.set_weight(role, 3)
            weights[role] = 3
            task.check(group.wait_leader)
            assert group.weights() == weights and task.agent.state()["id"] == agent_id

    go_through(BIN)  # the agent is still the old one
    check_sound(group)
    own = ask_id(group)
    reinstall(task.agent, BIN, launcher_dir=BIN)
    wait_for_text(task.agent.log_path, "This agent belongs to the cluster " + own, 30)

    # Old members lead again and write, as in the middle of an upgrade or after a downgrade. The further agent would change an id
    # that is made anew.
    go_through(old)
    assert ask_id(group) is None
    further = cluster.start_agent(wait=False, master_flag=group.list, launcher_dir=old)
    wait_for_text(further.log_path, "Registered with master", 30)
    for member in group.members:
        group.wait_whole()
        reinstall(member, BIN)
    assert ask_id(group) == own
    wait_for(lambda: [one["active"] for one in group.ask("GET", "/state").json()["slaves"]] == [True, True], 30, "both agents")
    further.stop()
    check_sound(group)
    assert group.weights() == weights and is_running(task.pid)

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


def test_a_group_of_services_keeps_its_apps(cluster, old):
    master = cluster.start_master(registry="replicated_log")
    cluster.start_agent(master)
    services = Services(cluster, master, programs=old, election_timeout=CALM)
    apps = ["/long"]
    services.ask("PUT", "/v2/apps/long", json.dumps({"cpus": 0.1, "mem": 32, "cmd": "echo $$ >%s; exec sleep 600" % cluster.path("app")}))
    pid = read_pid(cluster.path("app"))

    def list_running():
        return [task["id"] for task in services.ask("GET", "/v2/tasks").json()["tasks"] if task["state"] == "TASK_RUNNING"]
    tasks = wait_for(list_running, 30, "the task")

    def launch(members, is_upgrade=True):
        for member in members:
            member.kill()
            member.programs = BIN if is_upgrade else member.programs
        for member in members:
            member.launch()
        apps.append("/made-%d" % len(apps))
        assert services.ask("PUT", "/v2/apps%s?force=true" % apps[-1], json.dumps({"cmd": "true", "instances": 0})).status in (200, 201)
        check_sound(services)
        assert [app["id"] for app in services.ask("GET", "/v2/apps").json()["apps"]] == apps

    for member in services.members:
        launch([member])
        if member is services.members[1]:  # all lose power in the middle of the upgrade
            launch(services.members, is_upgrade=False)
    wait_for(lambda: list_tasks(master) == ["TASK_RUNNING"], 30, "the service to subscribe")
    assert list_running() == tasks and is_running(pid) and len(master.state()["frameworks"]) == 1


def test_the_first_release_starts_on_a_registry_with_an_id(cluster, programs):
    master = cluster.start_master(registry="replicated_log")
    own = read_id(master)
    reinstall(master, released.BIN)
    wait_for(lambda: master.request("PUT", "/weights", [{"role": "ads", "weight": 2}]).status == 200, 30, "a write")
    reinstall(master, BIN)
    assert read_id(master) == own
