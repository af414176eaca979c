# SPDX-License-Identifier: Apache-2.0
"""The agent dies, or ends, and another one goes on: tasks, executors, updates, containers.

MESETA_RECOVERY_ROUNDS=200 makes the test of random moments longer than the suite's 20.
"""

import base64
import json
import os
import random
import signal
import sqlite3
import subprocess
import time

import pytest

from harness import BIN, ROOT, TERMINAL, find_port, make_task, scalar, wait_for, wait_for_text
from survivor import find_container_cgroups

ROUNDS = int(os.environ.get("MESETA_RECOVERY_ROUNDS", "20"))


@pytest.fixture
def scheduler(cluster, master, agent):
    return cluster.scheduler(master, checkpoint=True)


def start(scheduler, command="sleep 1000", **fields):
    """A task that runs; returns its id and its TASK_RUNNING."""
    task = make_task(command, **fields)
    scheduler.launch(scheduler.wait_offer(), [task], refuse_seconds=0)
    task_id = task["task_id"]["value"]
    return task_id, scheduler.wait_update(task_id, "TASK_RUNNING")


def come_back(cluster, agent):
    agent.restart()
    return cluster.wait_registered(agent)


def first_child(pid):
    with open("/proc/%d/task/%d/children" % (pid, pid), encoding="ascii") as file:
        return int(file.read().split()[0])


def is_alive(pid):
    try:
        with open("/proc/%d/stat" % pid, encoding="ascii") as file:
            return file.read().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def supervisors_of(agent):
    """Pids of what watches over the containers, from the agent's runtime directory."""
    directory = os.path.join(agent.flags["runtime_dir"], "containers")
    found = []
    for name in os.listdir(directory):
        with open(os.path.join(directory, name), encoding="ascii") as file:
            found.append(file.readline().strip())
    return found


def uuids_of(scheduler, task_id):
    return [e["update"]["status"].get("uuid") for e in scheduler.events
            if e["type"] == "UPDATE" and e["update"]["status"]["task_id"]["value"] == task_id]


def database(agent):
    return os.path.join(agent.flags["work_dir"], "meta", "agent.db")


def change_database(agent, *statements):
    with sqlite3.connect(database(agent)) as db:
        for statement in statements:
            db.execute(statement)
    db.close()


def count_rows(agent):
    """What is written down beside the agent itself (of an agent that does not run)."""
    db = sqlite3.connect(database(agent))
    rows = [r[0] for r in db.execute("SELECT key FROM entries WHERE key NOT IN ('agent', 'checkpoint_format')")]
    db.close()
    return rows


# ---- the task outlives the agent ----

@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM, signal.SIGINT])
def test_task_goes_on(cluster, agent, scheduler, number):
    agent_id = agent.state()["id"]
    task_id, running = start(scheduler, "while [ ! -e stop ]; do sleep 0.1; done; exit 0")
    sandbox = cluster.sandbox(agent, scheduler.framework_id, task_id)
    pid = agent.get("/containers").json()[0]["status"]["executor_pid"]
    agent.stop(number)
    assert come_back(cluster, agent)["id"] == agent_id
    executor = agent.state()["frameworks"][0]["executors"][0]
    assert [t["id"] for t in executor["tasks"]] == [task_id]
    assert executor["tasks"][0]["state"] == "TASK_RUNNING"
    assert agent.get("/containers").json()[0]["status"]["executor_pid"] == pid
    with open(os.path.join(sandbox, "stop"), "w", encoding="ascii"):
        pass
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    assert scheduler.states_of(task_id) == ["TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"]
    assert running["agent_id"]["value"] == agent_id


@pytest.mark.parametrize("code,state", [(0, "TASK_FINISHED"), (7, "TASK_FAILED")])
def test_task_that_ends_meanwhile(cluster, agent, scheduler, code, state):
    task_id, _ = start(scheduler, "while [ ! -e stop ]; do sleep 0.05; done; exit %d" % code)
    sandbox = cluster.sandbox(agent, scheduler.framework_id, task_id)
    agent.kill()
    with open(os.path.join(sandbox, "stop"), "w", encoding="ascii"):
        pass
    wait_for_text(os.path.join(sandbox, "stderr"), "Command exited with status %d" % code)
    come_back(cluster, agent)
    status = scheduler.wait_end(task_id)
    assert status["state"] == state
    if code:
        assert "exited with status 7" in status["message"]
    wait_for(lambda: agent.state()["frameworks"] == [], what="the executor to be done")
    agent.stop(signal.SIGTERM)
    assert count_rows(agent) == []


def test_executor_that_dies_meanwhile(cluster, agent, scheduler):
    task_id, _ = start(scheduler)
    pid = agent.get("/containers").json()[0]["status"]["executor_pid"]
    agent.kill()
    os.kill(first_child(pid), signal.SIGKILL)
    wait_for(lambda: not is_alive(pid), what="the supervisor to end")
    come_back(cluster, agent)
    status = scheduler.wait_end(task_id)
    assert (status["state"], status["reason"]) == ("TASK_FAILED", "REASON_EXECUTOR_TERMINATED")


def test_supervisor_that_dies_meanwhile(cluster, agent, scheduler):
    """Nobody could write the status down. The executor went with its supervisor."""
    task_id, _ = start(scheduler)
    pid = agent.get("/containers").json()[0]["status"]["executor_pid"]
    agent.kill()
    executor = first_child(pid)
    task = first_child(executor)
    os.kill(pid, signal.SIGKILL)
    wait_for(lambda: not is_alive(executor), what="the executor to end")
    assert is_alive(task)
    come_back(cluster, agent)
    wait_for(lambda: not is_alive(task), what="the task's process to be found by its environment, and ended")
    status = scheduler.wait_end(task_id)
    assert (status["state"], status["reason"]) == ("TASK_FAILED", "REASON_EXECUTOR_TERMINATED")
    assert "unknown container" in status["message"]


def test_executor_that_comes_back_late(cluster, agent, scheduler):
    """A machine may be busy, its agent's start the more so."""
    task_id, _ = start(scheduler)
    executor = first_child(agent.get("/containers").json()[0]["status"]["executor_pid"])
    os.kill(executor, signal.SIGSTOP)
    agent.kill()
    agent.start().wait_serving()
    time.sleep(3)
    os.kill(executor, signal.SIGCONT)
    cluster.wait_registered(agent)
    assert [t["state"] for t in cluster.masters[0].get("/tasks").json()["tasks"]] == ["TASK_RUNNING"]
    assert scheduler.states_of(task_id)[-1] == "TASK_RUNNING"


def test_executor_that_does_not_come_back(cluster, agent, scheduler):
    task_id, _ = start(scheduler)
    pid = agent.get("/containers").json()[0]["status"]["executor_pid"]
    os.kill(first_child(pid), signal.SIGSTOP)
    agent.kill()
    agent.flags["executor_reregistration_timeout"] = "2secs"
    come_back(cluster, agent)
    status = scheduler.wait_end(task_id)
    assert (status["state"], status["reason"]) == ("TASK_LOST", "REASON_EXECUTOR_REREGISTRATION_TIMEOUT")
    assert status["message"].startswith("Executor did not reregister within 2secs")


def test_without_checkpoint_tasks_end(cluster, master, agent):
    scheduler = cluster.scheduler(master)
    task_id, _ = start(scheduler)
    agent_id = agent.state()["id"]
    agent.stop(signal.SIGTERM)
    assert come_back(cluster, agent)["id"] == agent_id
    assert scheduler.wait_end(task_id)["state"] == "TASK_LOST"
    assert agent.state()["frameworks"] == []


def test_shutdown_ends_all(cluster, master, agent, scheduler):
    task_id, _ = start(scheduler)
    agent_id = agent.state()["id"]
    assert agent.stop(signal.SIGUSR1) == 0
    assert scheduler.wait_end(task_id)["state"] == "TASK_LOST"
    assert come_back(cluster, agent)["id"] != agent_id
    assert agent.state()["frameworks"] == []


@pytest.mark.root
@pytest.mark.cgroups
def test_an_agent_that_dies_while_it_tries_its_cgroups_leaves_none(cluster, master):
    library = cluster.path("dies.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", library, "-"], check=True, text=True,
                   input="#include <signal.h>\nint rmdir(const char *path) { return raise(SIGKILL); }")
    agent = cluster.start_agent(master, launcher="linux", isolation="cgroups/cpu,cgroups/mem", wait=False,
                                environment={"LD_PRELOAD": library, "ASAN_OPTIONS": "verify_asan_link_order=0"})
    assert agent.process.wait(60) == -signal.SIGKILL
    assert find_container_cgroups(cluster) != []
    del agent.environment["LD_PRELOAD"]
    agent.restart()
    assert find_container_cgroups(cluster) == []


@pytest.mark.root
@pytest.mark.cgroups
def test_cgroups(cluster, master):
    """A container is found by its control groups again: its memory is watched, and nothing of it stays."""
    agent = cluster.start_agent(master, launcher="linux", isolation="cgroups/cpu,cgroups/mem")
    scheduler = cluster.scheduler(master, checkpoint=True)
    hog = "while [ ! -e %s ]; do sleep 0.05; done; exec python3 -c 'x = bytearray(1 << 30); print(len(x))'"
    task_id, _ = start(scheduler, hog % cluster.path("go"), mem=64)
    agent.kill()
    come_back(cluster, agent)
    with open(cluster.path("go"), "w", encoding="ascii"):
        pass
    # Who tells first, the executor or the agent, is not settled.
    assert scheduler.wait_end(task_id)["state"] == "TASK_FAILED"
    wait_for(lambda: "ran out of memory" in agent.read_log(), what="the agent to notice")
    # One whose supervisor was killed while nobody looked.
    task_id, _ = start(scheduler)
    pid = agent.get("/containers").json()[0]["status"]["executor_pid"]
    agent.kill()
    os.kill(pid, signal.SIGKILL)
    come_back(cluster, agent)
    assert scheduler.wait_end(task_id)["state"] == "TASK_FAILED"
    wait_for(lambda: agent.state()["frameworks"] == [], what="the executors to be done")


# ---- updates ----

def test_unacknowledged_update_comes_once_more_and_then_no_more(cluster, agent, scheduler):
    scheduler.acknowledges = False
    task = make_task("true")
    task_id = task["task_id"]["value"]
    scheduler.launch(scheduler.wait_offer(), [task], refuse_seconds=0)
    first = scheduler.wait_update(task_id)
    wait_for(lambda: agent.metrics()["slave/tasks_finished"] == 1.0, what="the task's end")
    agent.kill()
    come_back(cluster, agent)
    again = scheduler.wait("UPDATE", lambda e: e["update"]["status"]["uuid"] == first["uuid"]
                           and uuids_of(scheduler, task_id).count(first["uuid"]) == 2)
    scheduler.acknowledges = True
    scheduler.acknowledge(again["update"]["status"])
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    # The acknowledgement has come to the agent when its task is over for it.
    wait_for(lambda: not agent.state()["frameworks"], what="the last acknowledgement")
    scheduler.run("true")  # what was on its way has come by then
    seen = uuids_of(scheduler, task_id)
    agent.kill()
    come_back(cluster, agent)
    scheduler.run("true")  # what would come late has come by then
    assert uuids_of(scheduler, task_id) == seen


@pytest.mark.parametrize("round_number", range(4))
def test_kill_at_random_moments(cluster, master, agent, scheduler, round_number):
    """Whatever the moment: each task ends once, truly, and an acknowledged update never comes again."""
    chance = random.Random(int(os.environ.get("MESETA_RECOVERY_SEED", "1")) * 1000 + round_number)
    for _ in range(max(1, ROUNDS // 4)):
        code = chance.choice([0, 3])
        task = make_task("sleep %.3f; exit %d" % (chance.uniform(0, 0.3), code))
        task_id = task["task_id"]["value"]
        scheduler.launch(scheduler.wait_offer(timeout=20), [task], refuse_seconds=0)
        time.sleep(chance.uniform(0, 0.4))
        agent.kill()
        time.sleep(chance.choice([0, 0.2]))
        come_back(cluster, agent)
        status = scheduler.wait_end(task_id)
        # A launch that was cut off is told as what it is; a task that ran ends with its own status.
        if "TASK_RUNNING" in scheduler.states_of(task_id):
            assert status["state"] == ("TASK_FAILED" if code else "TASK_FINISHED"), status
            if code:
                assert "status 3" in status["message"]
        else:
            assert status["state"] in {"TASK_FAILED", "TASK_LOST", "TASK_FINISHED"}, status
        ends = {json.dumps(e["update"]["status"].get("uuid")) for e in scheduler.events if e["type"] == "UPDATE"
                and e["update"]["status"]["task_id"]["value"] == task_id
                and e["update"]["status"]["state"] in {"TASK_FAILED", "TASK_LOST", "TASK_FINISHED"}}
        assert len(ends) == 1, scheduler.events[-10:]
    wait_for(lambda: agent.state()["frameworks"] == [], what="all executors to be done")
    agent.stop(signal.SIGTERM)
    assert count_rows(agent) == []
    assert os.listdir(os.path.join(agent.flags["runtime_dir"], "containers")) == []


# ---- modes and policies ----

def test_cleanup(cluster, agent, scheduler):
    start(scheduler)
    agent_id = agent.state()["id"]
    agent.kill()
    agent.flags["recover"] = "cleanup"
    agent.start()
    assert agent.process.wait(15) == 0
    assert count_rows(agent) == []
    del agent.flags["recover"]
    assert come_back(cluster, agent)["id"] == agent_id
    assert agent.state()["frameworks"] == []


@pytest.mark.parametrize("policy,resources,attributes,is_accepted", [
    ("equal", "cpus:2;mem:1024;disk:1024", None, True),
    ("equal", "cpus:2;disk:1024;mem:1024", None, True),
    ("equal", "cpus:3;mem:1024;disk:1024", None, False),
    ("equal", "cpus:2;mem:1024;disk:1024", "rack:2", False),
    ("additive", "cpus:3;mem:1024;disk:1024", "rack:2", True),
    ("additive", "cpus:1;mem:1024;disk:1024", None, False),
])
def test_reconfiguration(cluster, agent, scheduler, policy, resources, attributes, is_accepted):
    task_id, _ = start(scheduler)
    agent_id = agent.state()["id"]
    before = dict(agent.flags)
    agent.kill()
    agent.flags.update(resources=resources, attributes=attributes, reconfiguration_policy=policy)
    if is_accepted:
        assert come_back(cluster, agent)["id"] == agent_id
        assert agent.state()["resources"]["cpus"] == float(resources[5])
    else:
        agent.start()
        assert agent.process.wait(10) == 1
        assert "Failed to perform recovery" in agent.read_log()
        agent.flags = before
        assert come_back(cluster, agent)["id"] == agent_id  # nothing was lost by the refusal
    assert scheduler.states_of(task_id)[-1] == "TASK_RUNNING"
    assert agent.state()["frameworks"][0]["executors"][0]["tasks"][0]["id"] == task_id


@pytest.mark.parametrize("policy,before,changed,reordered", [
    ("equal", "rack:2;os:debian", "os:2;rack:debian", "os:debian;rack:2"),
    ("equal", "t:a;t:a;os:d", "t:a;t:b;os:d", "os:d;t:a;t:a"),
    ("equal", "t:a;t:b;os:d", "t:b;t:a;os:d", "os:d;t:a;t:b"),
    ("additive", "t:a;t:b;os:d", "t:c;t:a;t:b;os:d", "os:d;t:a;t:b"),
])
def test_attributes_in_another_order(cluster, master, policy, before, changed, reordered):
    agent = cluster.start_agent(master, attributes=before, reconfiguration_policy=policy)
    start(cluster.scheduler(master, checkpoint=True))  # by now the agent's id is on its disk
    agent_id = agent.state()["id"]
    agent.kill()
    agent.flags["attributes"] = changed
    agent.start()
    assert agent.process.wait(10) == 1
    agent.flags["attributes"] = reordered
    assert come_back(cluster, agent)["id"] == agent_id


def test_an_addition_is_taken_back(cluster, master, agent, scheduler):
    """But not while a task uses it."""
    agent_id, before = agent.state()["id"], dict(agent.flags)
    start(scheduler)
    agent.kill()
    agent.flags.update(resources="cpus:4;mem:1024;disk:1024", reconfiguration_policy="additive")
    come_back(cluster, agent)
    offer = scheduler.take_offer(lambda o: any(r["name"] == "cpus" and r["scalar"]["value"] > 3 for r in o["resources"]))
    scheduler.launch(offer, [make_task("sleep 1000", cpus=3, task_id="large")], refuse_seconds=0)
    scheduler.wait_update("large", "TASK_RUNNING")
    agent.kill()
    agent.flags = dict(before)
    assert agent.start().process.wait(30) == 1
    assert "Resources decreased by cpus:2, which tasks still need" in agent.read_log()
    agent.flags["resources"] = "cpus:4;mem:1024;disk:1024"
    come_back(cluster, agent)
    scheduler.kill("large", 0)
    assert scheduler.wait_end("large")["state"] == "TASK_KILLED"
    wait_for(lambda: len(agent.state()["frameworks"][0]["executors"]) == 1, what="the agent to forget that task")
    agent.stop()
    agent.flags = before
    assert come_back(cluster, agent)["id"] == agent_id
    wait_for(lambda: master.state()["slaves"][0]["resources"]["cpus"] == 2, what="the master to have the former resources")
    scheduler.take_offer(lambda o: any(r["name"] == "cpus" and 1 < r["scalar"]["value"] < 2 for r in o["resources"]))


def test_reboot(cluster, agent, scheduler):
    """Another boot id, and no process of before."""
    task_id, _ = start(scheduler)
    agent_id = agent.state()["id"]
    pid = agent.get("/containers").json()[0]["status"]["executor_pid"]
    agent.kill()
    os.killpg(first_child(first_child(pid)), signal.SIGKILL)
    os.kill(pid, signal.SIGKILL)
    db = sqlite3.connect(database(agent))
    value = db.execute("SELECT value FROM entries WHERE key = 'agent'").fetchone()[0]
    boot_id = open("/proc/sys/kernel/random/boot_id", "rb").read().strip()
    assert boot_id in value
    db.execute("UPDATE entries SET value = ?, sum = NULL WHERE key = 'agent'", (value.replace(boot_id, b"0" * 36),))
    db.commit()
    db.close()
    assert come_back(cluster, agent)["id"] == agent_id
    assert "Agent host rebooted" in agent.read_log()
    assert scheduler.wait_end(task_id)["state"] == "TASK_FAILED"


def test_only_a_power_cut_casts_doubt_on_an_unknown_task(cluster, agent, scheduler):
    """An agent that has stopped in order has lost no checkpoint. That holds only until its next start."""
    agent_id = agent.state()["id"]
    with open("/proc/sys/kernel/random/boot_id", "rb") as file:
        boot_id = file.read().strip()
    for is_orderly in (True, False):
        if is_orderly:
            agent.stop()
        else:
            agent.kill()
        db = sqlite3.connect(database(agent))
        value = db.execute("SELECT value FROM entries WHERE key = 'agent'").fetchone()[0]
        db.execute("UPDATE entries SET value = ?, sum = NULL WHERE key = 'agent'", (value.replace(boot_id, b"0" * 36),))
        db.commit()
        db.close()
        mark = agent.flags["work_dir"] + "/meta/stopped"
        assert os.path.exists(mark) == is_orderly
        if is_orderly:
            with open(mark, "rb") as file:
                text = file.read()
            with open(mark, "wb") as file:
                file.write(text.replace(boot_id, b"0" * 36))
        come_back(cluster, agent)
        wait_for(lambda: agent.get("/metrics/snapshot").json()["slave/registered"], what="its return")
        task_id = "never-%s" % is_orderly
        scheduler.call("RECONCILE", tasks=[{"task_id": {"value": task_id}, "agent_id": {"value": agent_id}}])
        assert scheduler.wait_end(task_id)["message"].endswith("the machine has restarted") != is_orderly


def test_sandboxes_of_before_go_in_their_time(cluster, agent, scheduler):
    """Also those of an agent that is no more are removed when --gc_delay is over; what runs keeps its own."""
    ended, _ = scheduler.run("true")
    task_id, _ = start(scheduler)
    old = os.path.realpath(cluster.sandbox(agent, scheduler.framework_id, ended))
    new = os.path.realpath(cluster.sandbox(agent, scheduler.framework_id, task_id))
    other = os.path.join(agent.flags["work_dir"], "slaves", "another", "frameworks")
    os.makedirs(other)
    agent.kill()
    agent.flags["gc_delay"] = "1secs"
    come_back(cluster, agent)
    wait_for(lambda: not os.path.exists(old) and not os.path.exists(os.path.dirname(other)), what="the removal")
    time.sleep(1)
    assert os.path.exists(new)


# ---- broken disks ----

def test_corrupt_record_of_the_agent(cluster, agent, scheduler):
    task_id, _ = start(scheduler)
    agent_id = agent.state()["id"]
    agent.kill()
    change_database(agent, "UPDATE entries SET value = x'ffff' WHERE key = 'agent'")
    agent.start()
    assert agent.process.wait(10) == 1
    assert "Failed to recover 'agent'" in agent.read_log()
    agent.flags["strict"] = False
    assert come_back(cluster, agent)["id"] != agent_id
    assert scheduler.wait_end(task_id)["state"] == "TASK_LOST"
    wait_for(lambda: os.listdir(os.path.join(agent.flags["runtime_dir"], "containers")) == [], what="its containers to go")


@pytest.mark.parametrize("kind", ["framework", "executor", "task", "stream", "update"])
def test_corrupt_record(cluster, agent, scheduler, kind):
    scheduler.acknowledges = kind != "update"
    task = make_task("sleep 1000")
    task_id = task["task_id"]["value"]
    scheduler.launch(scheduler.wait_offer(), [task], refuse_seconds=0)
    scheduler.wait_update(task_id, "TASK_RUNNING" if kind != "update" else "TASK_STARTING")
    wait_for(lambda: agent.metrics()["slave/tasks_running"] == 1, what="the task to run")
    agent.kill()
    scheduler.acknowledges = True
    scheduler.events.clear()
    change_database(agent, "UPDATE entries SET value = x'ffff' WHERE key LIKE '%s/%%'" % kind)
    agent.start()
    assert agent.process.wait(10) == 1
    assert "Failed to recover '%s/" % kind in agent.read_log()
    agent.flags["strict"] = False
    come_back(cluster, agent)
    assert agent.metrics()["slave/recovery_errors"] >= 1
    # An executor whose update was not acknowledged before the crash sends it again, and its task goes on.
    if kind in ("stream", "update") and scheduler.wait_update(task_id, TERMINAL | {"TASK_RUNNING"})["state"] == "TASK_RUNNING":
        scheduler.kill(task_id)
    assert scheduler.wait_end(task_id)["state"] in {"TASK_LOST", "TASK_KILLED"}
    wait_for(lambda: agent.state()["frameworks"] == [], what="the executor to end")


@pytest.mark.parametrize("is_deep", [False, True], ids=["head", "pages"])
def test_corrupt_store(cluster, agent, scheduler, is_deep):
    task_id, _ = start(scheduler)
    agent_id = agent.state()["id"]
    agent.kill()
    # As large as that the head alone does not tell, and with nothing left in the log.
    change_database(agent, *["INSERT INTO entries VALUES ('filler/%d', zeroblob(2000), NULL)" % i for i in range(50)],
                    "COMMIT", "PRAGMA wal_checkpoint(TRUNCATE)")
    with open(database(agent), "r+b") as file:
        file.seek(4096 if is_deep else 0)
        file.write(b"nonsense" * 1024)
    agent.start()
    assert agent.process.wait(10) == 1
    assert "agent.db" in agent.read_log() or "malformed" in agent.read_log()
    agent.flags["strict"] = False
    assert come_back(cluster, agent)["id"] != agent_id
    assert os.path.exists(database(agent) + ".broken")
    assert agent.metrics()["slave/recovery_errors"] == 1
    # What the former one ran is destroyed, and its end is known.
    assert scheduler.wait_end(task_id)["state"] == "TASK_LOST"
    wait_for(lambda: os.listdir(os.path.join(agent.flags["runtime_dir"], "containers")) == [], what="its containers to go")


@pytest.mark.root
def test_full_disk(cluster, master):
    """The agent has set room aside for its books: it goes on, and tells how a task ended, also after a restart."""
    place = cluster.path("small")
    os.mkdir(place)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "none", place], check=True)
    try:
        agent = cluster.start_agent(master, work_dir=os.path.join(place, "work"))
        scheduler = cluster.scheduler(master, checkpoint=True)
        task_id, _ = start(scheduler, "while [ ! -e %s ]; do sleep 0.05; done" % cluster.path("go"))
        ballast = os.open(os.path.join(place, "ballast"), os.O_WRONLY | os.O_CREAT)
        try:
            while True:
                os.write(ballast, b"x" * 4096)
        except OSError:
            os.close(ballast)
        scheduler.acknowledges = False
        with open(cluster.path("go"), "w", encoding="ascii"):
            pass
        assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
        agent.kill()
        scheduler.events.clear()
        scheduler.acknowledges = True
        agent.restart()
        assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
        os.unlink(os.path.join(place, "ballast"))
        agent.stop(signal.SIGUSR1)
    finally:
        for _ in range(50):
            if subprocess.run(["umount", place], check=False).returncode == 0:
                break
            time.sleep(0.1)


@pytest.mark.parametrize("own, text", [((), "--runtime_dir"), (("work_dir",), "--runtime_dir"),
                                       (("runtime_dir",), "run with --runtime_dir=")])
def test_a_second_agent_is_refused(cluster, agent, scheduler, own, text):
    """The first one's tasks go on."""
    task_id, _ = start(scheduler, "while [ ! -e stop ]; do sleep 0.1; done; exit 0")
    second = {**agent.flags, "port": find_port(), **{name: cluster.path("second", name) for name in own}}
    words = [agent.command()[0]] + ["--%s=%s" % pair for pair in second.items()]
    ended = subprocess.run(words, capture_output=True, text=True, timeout=30, check=False)
    assert ended.returncode == 1
    assert text in ended.stderr
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, task_id), "stop"), "w", encoding="ascii"):
        pass
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"


# ---- others ----

def test_mesos_execute(cluster, master, agent):
    client = cluster.popen([os.path.join(BIN, "mesos-execute"), "--master=" + master.address, "--name=t",
                            "--checkpoint", "--command=sleep 3"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    wait_for(lambda: agent.metrics()["slave/tasks_running"] == 1.0, what="the task to run")
    agent.kill()
    come_back(cluster, agent)
    output = client.communicate(timeout=30)[0].decode()
    assert client.returncode == 0, output
    assert "TASK_FINISHED" in output


def test_status_of_an_executor_that_ended_meanwhile(cluster, agent, scheduler):
    executor = {"executor_id": {"value": "custom"}, "resources": [scalar("cpus", 0.1), scalar("mem", 32)],
                "command": {"value": "exec python3 -B %s/tests/system/custom_executor.py" % ROOT}}
    task = make_task(executor=executor, task_id="lost", data=base64.b64encode(b"run").decode())
    scheduler.launch(scheduler.wait_offer(), [task], refuse_seconds=0)
    scheduler.wait_update("lost", "TASK_RUNNING")
    agent.send_signal(signal.SIGSTOP)
    pid = int(supervisors_of(agent)[0])
    os.kill(first_child(pid), signal.SIGTERM)
    wait_for(lambda: not is_alive(pid), what="the supervisor to end")
    agent.kill()
    come_back(cluster, agent)
    assert scheduler.wait_end("lost")["state"] == "TASK_FAILED"
    failure = scheduler.wait("FAILURE")["failure"]
    assert (failure["executor_id"]["value"], failure["status"]) == ("custom", signal.SIGTERM)


@pytest.mark.soak
def test_a_task_that_ends_long_before_its_agent_is_back(cluster, agent, scheduler):
    """Its executor waits for the last acknowledgement for a minute, in which the agent has to be there."""
    task_id, _ = start(scheduler, "until [ -e end ]; do sleep 0.05; done")
    sandbox = cluster.sandbox(agent, scheduler.framework_id, task_id)
    agent.kill()
    with open(sandbox + "/end", "wb"):
        pass
    ended_at = time.monotonic()
    wait_for(lambda: time.monotonic() - ended_at > 65, 70, "more than a minute")
    come_back(cluster, agent)
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
