# SPDX-License-Identifier: Apache-2.0
"""The master's file of ended tasks, /usage and `mesos usage` (docs/admin/accounting.md)."""

import contextlib
import csv
import fcntl
import glob
import os
import signal
import sqlite3
import struct
import subprocess
import sys

import pytest

import cli as command_line
import leftovers
import pods
import zookeeper
from group import CALM, Masters
from harness import make_task, wait_for

BURN = "%s -c \"import time; x = b'x' * (%%d << 20)\nwhile time.process_time() < 0.3: pass\"" % sys.executable


def path_of(master):
    return os.path.join(master.flags["work_dir"], "usage.db")


def wait_written(master, count):
    wait_for(lambda: master.metrics()["master/usage_tasks_written"] == count, 20, "%d rows" % count)


def read_rows(master):
    with contextlib.closing(sqlite3.connect(path_of(master))) as db:
        db.row_factory = sqlite3.Row
        return {row["id"]: dict(row) for row in db.execute("SELECT * FROM tasks")}


def test_each_ended_task_is_a_row(cluster, master, agent):
    scheduler = cluster.scheduler(master, name='=lab, "one"', role="physics")
    scheduler.run(BURN % 60, task_id="busy", cpus=0.5, mem=128)
    scheduler.run("exit 7", task_id="bad")
    scheduler.launch(scheduler.take_offer(), [make_task("sleep 1000", task_id="runs")])
    scheduler.wait_update("runs", "TASK_RUNNING")
    wait_written(master, 2)
    rows = read_rows(master)
    busy, bad = rows.pop("busy"), rows.pop("bad")
    assert not rows
    assert [busy[key] for key in ("role", "framework", "framework_id", "node", "state", "cpus", "mem")] == [
        "physics", '=lab, "one"', scheduler.framework_id, "127.0.0.1", "TASK_FINISHED", 0.5, 128]
    assert busy["used_cpu_seconds"] >= 0.29 and busy["used_mem"] >= 60 > bad["used_mem"] > 0
    assert busy["started"] < busy["ended"] <= bad["started"]
    assert (bad["state"], bad["message"]) == ("TASK_FAILED", "Command exited with status 7")

    cli = command_line.Cli(cluster, master)
    (row,) = cli.rows("usage")
    assert (row["ROLE"], row["TASKS"], row["FAILED"], row["RUNNING"]) == ("physics", "2", "1", "1")
    lines = list(csv.DictReader(cli("usage --by=framework,state --csv --since=2020-01-01").splitlines()))
    assert [(line["framework"], line["state"]) for line in lines] == [
        ("'=lab, \"one\"", "TASK_FAILED"), ("'=lab, \"one\"", "TASK_FINISHED"), ("'=lab, \"one\"", "TASK_RUNNING")]
    # A new figure comes after these.
    assert list(row)[:9] == ["ROLE", "TASKS", "FAILED", "CPU-HOURS", "GPU-HOURS", "GB-HOURS", "USED-CPU", "USED%", "PEAK-MEM"]
    assert list(lines[0])[2:10] == ["tasks", "failed", "cpu_hours", "gpu_hours", "mem_gb_hours", "used_cpu_hours", "measured_cpu_hours",
                                    "peak_mem_mb"]
    (sums,) = cli.json("usage --by=user --role=physics")["rows"]
    assert sums["keys"] == [busy["user"]]
    assert sums["measured_cpu_hours"] == pytest.approx((0.5 * busy["seconds"] + 0.1 * bad["seconds"]) / 3600)
    assert sums["cpu_hours"] > sums["measured_cpu_hours"]
    assert "rows" not in cli.json("usage --role=chemistry") and "rows" not in cli.json("usage --until=1days")
    empty = cli.run("usage --role=chemistry")
    assert (empty.returncode, empty.stdout, empty.stderr) == (0, b"", b"No task that you may see ran in that period.\n")
    cli.fails("usage --by=colour", 1, "Cannot group by 'colour'")
    cli.fails("usage --since=2026-02-30", 2, "--since: '2026-02-30'")
    cli.fails("usage --since=1days --until=2days", 1, "'since' must be earlier")

    # A master that is stopped writes what it has.
    scheduler.teardown()
    wait_for(lambda: master.metrics()["master/tasks_killed"] == 1, 10, "the teardown")
    master.stop()
    assert read_rows(master)["runs"]["reason"] == "REASON_FRAMEWORK_REMOVED"


def test_a_killed_master_loses_no_row(cluster, master, agent):
    def is_forgotten():
        """The agent keeps an executor until the master has passed on the last acknowledgement."""
        return not any(one["executors"] for one in agent.state()["frameworks"])

    for count in range(1, 4):
        scheduler = cluster.scheduler(master, checkpoint=True)
        scheduler.run("true", task_id="t%d" % count)
        wait_for(lambda: master.metrics()["master/valid_status_update_acknowledgements"] == 3, what="the acknowledgement")
        wait_for(is_forgotten, what="the end at the agent")
        assert master.get("/usage").json()["rows"][0]["tasks"] == count  # also before it is in the file
        master.kill()
        master.restart()
        wait_for(lambda: not glob.glob(master.flags["work_dir"] + "/usage-rows.*"), what="the removal of the journal")
        assert len(read_rows(master)) == count
        cluster.wait_registered(agent, master, 30)
    cluster.scheduler(master).run("true")
    master.stop()
    assert len(read_rows(master)) == 4 and not glob.glob(master.flags["work_dir"] + "/usage-rows.*")


@pytest.mark.root
@pytest.mark.rest
def test_a_power_cut_loses_no_row(cluster):
    ext4_ioc_shutdown, without_flush = 0x8004587D, 2
    image, place = cluster.path("image"), cluster.path("disk")
    os.mkdir(place)
    subprocess.run(["mkfs.ext4", "-q", image, "256M"], check=True)
    subprocess.run(["mount", "-o", "loop", image, place], check=True)
    try:
        master = cluster.start_master(work_dir=place)
        agent = cluster.start_agent(master)
        cluster.scheduler(master, checkpoint=True).run("sleep 1.5", task_id="t")
        wait_for(lambda: not any(one["executors"] for one in agent.state()["frameworks"]), what="the end at the agent")
        descriptor = os.open(place, os.O_RDONLY)
        fcntl.ioctl(descriptor, ext4_ioc_shutdown, struct.pack("I", without_flush))
        os.close(descriptor)
        master.kill()
        subprocess.run(["umount", place], check=True)
        subprocess.run(["mount", "-o", "loop", image, place], check=True)
        master.restart()
        wait_for(lambda: os.path.exists(path_of(master)) and not glob.glob(place + "/usage-rows.*"), what="the recovered rows")
        assert read_rows(master)["t"]["state"] == "TASK_FINISHED"
    finally:
        subprocess.run(["umount", "-l", place], check=True)


def test_the_file_may_be_removed_damaged_or_locked(master, scheduler):
    scheduler.run("true", task_id="first")
    wait_written(master, 1)
    os.unlink(path_of(master))
    scheduler.run("true", task_id="second")
    wait_written(master, 2)
    assert list(read_rows(master)) == ["second"]
    with open(path_of(master), "wb") as file:
        file.write(b"no database" * 1000)
    assert master.get("/usage").status == 500
    scheduler.run("true", task_id="third")
    wait_written(master, 3)
    assert list(read_rows(master)) == ["third"] and os.path.exists(path_of(master) + ".damaged")
    with contextlib.closing(sqlite3.connect(path_of(master), isolation_level=None)) as db:
        db.execute("BEGIN IMMEDIATE")
        assert scheduler.run("true")[1]["state"] == "TASK_FINISHED"
        wait_for(lambda: master.metrics()["master/usage_tasks_dropped"] == 1, 30, "the dropped row")
    assert master.get("/usage").json()["rows"][0]["tasks"] == 1


@pytest.mark.root
def test_others_read_the_file_as_far_as_its_mode_allows(master, scheduler):
    def count_as_nobody():
        script = "import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).execute('SELECT count(*) FROM tasks').fetchone())"
        return subprocess.run(["/usr/bin/python3", "-c", script, path_of(master)], user=65534, group=65534, extra_groups=[], cwd="/",
                              capture_output=True, text=True, check=False).stdout.strip()

    for count, (mode, group, seen) in enumerate([(None, 0, ""), (0o644, 0, "2"), (0o640, 65534, "3"), (0o600, 0, "")], 1):
        if mode is not None:
            os.chmod(path_of(master), mode)
            os.chown(path_of(master), -1, group)
        scheduler.run("true")
        wait_written(master, count)
        assert count_as_nobody() == seen
        assert {os.stat(path).st_mode & 0o777 for path in glob.glob(path_of(master) + "*")} == {mode or 0o600}


@pytest.mark.rest
def test_rows_wait_for_a_long_reader(cluster):
    master = cluster.start_master(usage_max_size="1MB")
    cluster.start_agent(master)
    scheduler = cluster.scheduler(master)
    scheduler.run("true")
    wait_written(master, 1)
    with contextlib.closing(sqlite3.connect(path_of(master), isolation_level=None)) as db:
        db.execute("BEGIN")
        assert db.execute("SELECT count(*) FROM tasks").fetchone() == (1,)
        count = 1
        while (size := os.path.getsize(path_of(master) + "-wal")) <= (1 << 20) / 16:
            count += 1
            scheduler.run("exit %d" % count)
            wait_written(master, count)
        scheduler.run("true")
        wait_for(lambda: "wait for a program that reads" in master.read_log() or os.path.getsize(path_of(master) + "-wal") > size,
                 what="the warning")
        scheduler.run("true")
        assert os.path.getsize(path_of(master) + "-wal") == size, "the log grows under the reader"
    wait_written(master, count + 2)
    assert len(read_rows(master)) == count + 2 and master.metrics()["master/usage_tasks_dropped"] == 0


def test_it_can_be_turned_off(cluster):
    master = cluster.start_master(usage_max_size="0B")
    command_line.Cli(cluster, master).fails("usage", 4, "--usage_max_size above 0")


@pytest.mark.root
def test_cgroups_measure_pods_and_tasks_beyond_their_limit(cluster, master):
    if not leftovers.has_cgroups():
        pytest.skip("no cgroups here")
    cluster.start_agent(master, launcher="linux", isolation="cgroups/cpu,cgroups/mem")
    scheduler = cluster.scheduler(master)
    own = {"type": "MESOS", "linux_info": {"share_cgroups": False}}
    pods.launch(scheduler, [make_task(BURN % 60, task_id="own", mem=128, container=own)])
    assert scheduler.wait_end("own")["state"] == "TASK_FINISHED"
    scheduler.launch(scheduler.take_offer(), [make_task(BURN % 200, task_id="greedy", mem=64)], refuse_seconds=0)
    assert scheduler.wait_end("greedy")["state"] == "TASK_FAILED"
    wait_written(master, 2)
    rows = read_rows(master)
    assert rows["own"]["used_mem"] >= 60 and rows["own"]["used_cpu_seconds"] > 0.1 and rows["greedy"]["used_mem"] > 32


@pytest.fixture
def zk():
    with contextlib.closing(zookeeper.ZooKeeper()) as server:
        yield server


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs ZooKeeper")
@pytest.mark.rest
def test_a_report_has_the_tasks_of_all_masters(zk, cluster):
    first, second = cluster.start_pair(zk)
    agent = cluster.start_agent(first, master_flag=zk.url())
    cluster.scheduler(first).run("true")
    wait_written(first, 1)
    first.stop()
    cluster.wait_registered(agent, second, 30)
    cluster.scheduler(second).run("true")
    wait_written(second, 1)
    first.restart()
    for master in first, second:
        wait_for(lambda master=master: master.get("/usage").json()["rows"][0]["tasks"] == 2, 20, "both parts")
    first.stop()
    first.flags["usage_max_size"] = "0B"
    first.restart()
    missing = wait_for(lambda: [text for text in second.get("/usage").json().get("missing", []) if "404" in text], 20, "the notice")
    assert missing[0].startswith(first.address)


def test_a_task_that_two_leaders_record_counts_once(cluster):
    """Each leader fails before the agent has read the acknowledgement of a task's end."""
    group = Masters(cluster, election_timeout=CALM)
    leader = group.wait_whole()
    agent = cluster.start_agent(leader, master_flag=group.list)
    scheduler = cluster.scheduler(leader, checkpoint=True, failover_timeout=600)
    for count in range(1, 3):
        name = "t%d" % count
        scheduler.launch(scheduler.take_offer(), [make_task("sleep 1", task_id=name)])
        scheduler.wait_update(name, "TASK_RUNNING")
        scheduler.acknowledges = False
        end = scheduler.wait_end(name)
        agent.send_signal(signal.SIGSTOP)
        scheduler.acknowledge(end)
        wait_written(leader, count)
        agent.kill()
        leader.kill()
        former, leader = leader, group.wait_leader()
        former.restart()
        agent.restart()
        scheduler = cluster.scheduler(leader, **scheduler.framework)
        scheduler.wait_end(name)
        wait_written(leader, 1)
        assert name in read_rows(former) and name in read_rows(leader)
        group.wait_whole()
        rows = read_rows(leader)
        for master in group.members:
            report = master.get("/usage?by=name,day").json()
            assert "missing" not in report and sum(row["tasks"] for row in report["rows"]) == count
            assert {len(row["keys"]) for row in report["rows"]} == {2}
        assert count > 1 or report["rows"][0]["cpu_hours"] == pytest.approx(0.1 * rows[name]["seconds"] / 3600, rel=0.2)


def test_a_short_task_counts_as_long_as_its_processor_time(cluster, master, agent):
    scheduler = cluster.scheduler(master)
    for i in range(10):
        task = make_task("true", task_id="t%d" % i)
        task["command"]["environment"] = {"variables": [{"name": "MESOS_TASK_START", "value": "early"}]}
        scheduler.launch(scheduler.take_offer(), [task])
        scheduler.wait_end("t%d" % i)
    wait_written(master, 10)
    assert not [row for row in read_rows(master).values() if row["seconds"] + 0.0005 < row["used_cpu_seconds"] <= 0.1]
