# SPDX-License-Identifier: Apache-2.0
"""One changed bit in a daemon's file, and the ways out of docs/troubleshooting/corruption.md."""

import contextlib
import pathlib
import shutil
import sqlite3

import pytest

import cli as command_line
import leftovers
from harness import is_running, make_task, wait_for, wait_for_text
from lib.files import read_pid
from lib.node_faults import list_problems, wait_problem
from marathon_service import Marathon


def flip(path, text):
    """Changes the lowest bit of the text's last letter, and returns the changed text."""
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    changed = text[:-1] + chr(ord(text[-1]) ^ 1)
    data = path.read_bytes()
    assert text.encode() in data
    path.write_bytes(data.replace(text.encode(), changed.encode()))
    return changed


def expect_refusal(daemon, text):
    wait_for(lambda: daemon.process.poll() is not None, 20, "the daemon to end")
    assert daemon.process.returncode == 1
    assert text in daemon.read_log()


def accept(path):
    with contextlib.closing(sqlite3.connect(path)) as db, db:
        db.execute("UPDATE entries SET sum = NULL")


def test_a_master_serves_no_damaged_registry(cluster):
    master = cluster.start_master(registry="replicated_log")
    assert master.request("PUT", "/weights", [{"role": "physics", "weight": 3}]).status == 200
    master.stop()
    path = pathlib.Path(master.flags["work_dir"], "registry.db")
    flip(path, "physics")
    master.start()
    expect_refusal(master, "is damaged in %s: it does not match its checksum. See docs/troubleshooting/corruption.md" % path)


def test_a_service_runs_no_damaged_command(cluster, master):
    service = Marathon(cluster, master, "service").start()
    service.change("POST", "/v2/apps", {"id": "shop", "cmd": "echo mark-1", "instances": 0}, 201)
    service.kill()
    path = pathlib.Path(cluster.path("service", "marathon.db"))
    changed = flip(path, "echo mark-1")
    service.launch()
    expect_refusal(service, "does not match its checksum")
    accept(path)
    assert service.start().get("/v2/apps/shop")["app"]["cmd"] == changed


def test_an_agent_loses_only_the_task_of_a_damaged_record(cluster, master, agent):
    scheduler = cluster.scheduler(master, checkpoint=True)
    tasks = [make_task("sleep 1000 # mark-%d" % number, task_id=name) for number, name in ((1, "damaged"), (5, "sound"))]
    scheduler.launch(scheduler.wait_offer(), tasks)
    for name in "damaged", "sound":
        scheduler.wait_update(name, "TASK_RUNNING")
    agent_id = agent.state()["id"]
    agent.kill()
    flip(pathlib.Path(agent.flags["work_dir"], "meta", "agent.db"), "mark-1")
    agent.start()
    expect_refusal(agent, "it does not match its checksum")
    agent.flags["strict"] = False
    agent.start()
    assert scheduler.wait_end("damaged")["state"] != "TASK_FINISHED"
    assert agent.state()["id"] == agent_id
    scheduler.kill("sound")
    assert scheduler.wait_end("sound")["state"] == "TASK_KILLED"


def start_task(cluster, master):
    scheduler = cluster.scheduler(master, checkpoint=True)
    scheduler.launch(scheduler.wait_offer(), [make_task("sleep 1000", task_id="one")])
    scheduler.wait_update("one", "TASK_RUNNING")
    return scheduler


def test_an_agent_refuses_an_empty_file(cluster, master, agent):
    start_task(cluster, master)
    agent_id, path = agent.state()["id"], pathlib.Path(agent.flags["work_dir"], "meta", "agent.db")
    agent.kill()
    path.write_bytes(b"")
    for _ in range(2):
        agent.start()
        expect_refusal(agent, "it has 0 bytes")
    assert "--no-strict" in agent.read_log() and "Destroying" not in agent.read_log()
    agent.flags["strict"] = False
    agent.start()
    cluster.wait_registered(agent, master, 20)
    assert agent.state()["id"] != agent_id


@pytest.mark.parametrize("loss", ["older", "deleted"])
def test_an_agent_keeps_the_containers_that_its_records_lack(cluster, master, agent, loss):
    meta, older, newest = pathlib.Path(agent.flags["work_dir"], "meta"), cluster.path("older"), cluster.path("newest")
    agent.kill()
    shutil.copytree(meta, older)
    agent.start()
    cluster.wait_registered(agent, master, 20)
    scheduler = start_task(cluster, master)
    container = agent.state()["frameworks"][0]["executors"][0]["container"]
    processes = set(leftovers.find_processes_in(agent.flags["work_dir"] + "/slaves"))

    def lose_records():
        agent.kill()
        meta.rename(newest)
        if loss == "older":
            shutil.copytree(older, meta)

    lose_records()
    for _ in range(2):
        agent.start()
        expect_refusal(agent, f"Container {container} still runs")
    shutil.rmtree(meta)
    pathlib.Path(newest).rename(meta)
    agent.start()
    cluster.wait_registered(agent, master, 20)
    assert processes and all(map(is_running, processes)) and scheduler.states_of("one")[-1] == "TASK_RUNNING"
    assert [task["state"] for task in agent.state()["frameworks"][0]["executors"][0]["tasks"]] == ["TASK_RUNNING"]

    lose_records()
    agent.flags["strict"] = False
    agent.start()
    wait_for_text(agent.log_path, "Destroying the orphaned container " + container)
    wait_for(lambda: not leftovers.find_processes_in(agent.flags["work_dir"]), what="the container's end")


@pytest.mark.parametrize("is_member", [True, False], ids=["member", "alone"])
def test_an_empty_log_founds_no_new_cluster(cluster, is_member):
    master = cluster.start_master(registry="replicated_log")
    master.stop()
    path = pathlib.Path(master.flags["work_dir"], "group.db")
    for file in path.parent.glob("registry.db*"):
        file.unlink()
    path.touch()
    if is_member:
        master.flags["masters"] = master.address
    for _ in range(2):
        master.start()
        expect_refusal(master, "group.db is refused: it has 0 bytes")
    path.unlink()
    master.restart()


def start_with_volume(service, name):
    service.change("POST", "/v2/apps", {
        "id": name, "cmd": "echo $$ >data/pid; exec sleep 1000", "cpus": 0.1, "mem": 32,
        "upgradeStrategy": {"minReadySeconds": 0, "minimumHealthCapacity": 0, "maximumOverCapacity": 0},
        "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}}, 201)
    return service.tasks(name)[0]["localVolumes"][0]["persistenceId"]


def test_an_agent_rebuilds_the_volumes_of_its_tasks_and_names_the_others(cluster, master):
    agent = cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024", executor_reregistration_timeout="15secs")
    service = Marathon(cluster, master, mesos_role="eng").start()
    roles = pathlib.Path(agent.flags["work_dir"], "volumes", "roles")
    used, idle = (roles / "eng" / start_with_volume(service, name) for name in ("used", "idle"))
    pid = read_pid(str(used / "pid"))
    read_pid(str(idle / "pid"))
    service.change("PUT", "/v2/apps/idle?force=true", {"instances": 0})
    wait_for(lambda: sum(len(one["executors"]) for one in agent.state()["frameworks"]) == 1, 30, "the task's end")
    agent.stop()
    with contextlib.closing(sqlite3.connect(pathlib.Path(agent.flags["work_dir"], "meta", "agent.db"))) as db, db:
        db.execute("UPDATE entries SET sum = sum + 1 WHERE key = 'resources'")
    for strict in False, True:
        if strict:
            agent.stop()
        agent.flags["strict"] = strict
        agent.start()
        cluster.wait_registered(agent, master, 20)
        assert used.name in str(master.state()["slaves"][0]["reserved_resources_full"]) and is_running(pid)
        assert f"cannot use {idle}," in wait_problem(master, "agent_part_broken")
    assert len(list_problems(master, "agent_part_broken")) == 1

    # The page's way to a new volume leaves that folder alone.
    assert service.ask("PUT", "/v2/apps/idle?force=true", {"instances": 1}).status == 200
    assert service.ask("DELETE", "/v2/apps/idle/tasks?wipe=true&force=true").status == 200
    wait_for(lambda: len(list(roles.glob("eng/idle*/pid"))) == 2, 30, "the new volume")


def test_a_volume_that_is_newer_than_the_backup_returns_to_its_app(cluster, master):
    agent = cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024")
    service = Marathon(cluster, master, "service", mesos_role="eng").start()
    cli, backup = command_line.Cli(cluster, master), cluster.path("backup.db")
    service.change("POST", "/v2/apps", {"id": "web", "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32}, 201)
    cli(["group", "backup", "--service=" + service.address, backup])  # from before the first reservation
    volume = start_with_volume(service, "db")
    service.kill()
    cli(["group", "restore", "--yes", "--marathon", "--work-dir=" + service.flags["work_dir"], backup])
    service.start()
    wait_for(lambda: "is newer than the stored state" in service.read_log(), 30, "the service to find the task")
    assert start_with_volume(service, "db") == volume
    assert [one.name for one in pathlib.Path(agent.flags["work_dir"], "volumes", "roles", "eng").iterdir()] == [volume]


def test_a_service_without_its_framework_id_runs_nothing_twice(cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024")
    service = Marathon(cluster, master, "service", mesos_role="eng").start()
    start_with_volume(service, "db")
    framework_id, task_id = service.get("/v2/info")["frameworkId"], service.tasks("db")[0]["id"]
    service.kill()
    with contextlib.closing(sqlite3.connect(cluster.path("service", "marathon.db"))) as db, db:
        db.execute("DELETE FROM entries WHERE key = 'framework'")
    service.launch()
    expect_refusal(service, "Start once with --take_over_framework=ID")
    service.flags["take_over_framework"] = framework_id[:-1] + "7"
    service.launch()
    expect_refusal(service, "Start once with --take_over_framework=" + framework_id)
    service.flags["take_over_framework"] = framework_id
    for name in "first", "second":  # the second start has no flag
        service.start()
        service.change("POST", "/v2/apps", {"id": name, "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32}, 201)
        [framework] = [one for one in master.state()["frameworks"] if one["tasks"]]
        assert framework["id"] == framework_id
        assert [task["state"] for task in framework["tasks"] if task["id"] == task_id] == ["TASK_RUNNING"]
        assert [task["id"] for task in service.tasks("db")] == [task_id]
        service.kill()
        service.flags.pop("take_over_framework", None)
