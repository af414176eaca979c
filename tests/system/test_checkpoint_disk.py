# SPDX-License-Identifier: Apache-2.0
"""A disk that is full, fails or is slow under what the agent writes down of checkpointing frameworks.

Slow and failing syncs are real calls that slow_sync.c (LD_PRELOAD) holds up or refuses in the agent's process;
the full disk is a small tmpfs.
"""

import os
import shutil
import signal
import subprocess
import time

import pytest

import books
import leftovers
import survivor
from harness import PATIENCE, make_task, post, wait_for
from protobuf_client import ProtobufScheduler

HERE = os.path.dirname(os.path.abspath(__file__))


class SmallDisk:
    """A tmpfs that outlives the agent."""

    def __init__(self, path):
        self.path = path
        os.mkdir(path)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m", "none", path], check=True)

    def fill(self):
        with open(os.path.join(self.path, "filler"), "ab", buffering=0) as file:
            try:
                while True:
                    file.write(b"x" * 4096)
            except OSError:
                pass

    def free(self):
        os.unlink(os.path.join(self.path, "filler"))

    def close(self):
        for _ in range(100):
            if subprocess.run(["umount", self.path], check=False, stderr=subprocess.DEVNULL).returncode == 0:
                return
            time.sleep(0.1)
        raise AssertionError(self.path + " is busy")


@pytest.fixture
def disk(cluster):
    one = SmallDisk(cluster.path("disk"))
    yield one
    for agent in cluster.agents:
        agent.stop(signal.SIGUSR1)
    one.close()


def start_task(scheduler, command):
    task = make_task(command)
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
    return task["task_id"]["value"]


@pytest.mark.root
def test_full_disk_at_start(cluster, master, disk):
    """An agent starts on a full disk as often as it must, finds its tasks, and tells how they ended."""
    agent = cluster.start_agent(master, work_dir=os.path.join(disk.path, "work"))
    scheduler = cluster.scheduler(master, checkpoint=True)
    task_id = start_task(scheduler, "while [ ! -e %s ]; do sleep 0.05; done; exit 3" % cluster.path("go"))
    scheduler.wait_update(task_id, "TASK_RUNNING")
    agent.kill()
    disk.fill()
    with open(cluster.path("go"), "w", encoding="ascii"):
        pass
    for _ in range(2):
        agent.start().wait_serving()
        agent.kill()
    agent.start()
    status = scheduler.wait_end(task_id)
    assert (status["state"], status["message"]) == ("TASK_FAILED", "Command exited with status 3")
    obstacle = wait_for(lambda: master.state()["slaves"][0].get("obstacle"), what="the agent's obstacle")
    assert obstacle == "The disk of the agent's work directory is full"
    disk.free()
    assert scheduler.wait_end(start_task(scheduler, "true"))["state"] == "TASK_FINISHED"
    wait_for(lambda: agent.state()["frameworks"] == [], what="the executor to be done")
    books.wait_agreed(master, [agent])


@pytest.mark.root
def test_full_runtime_directory(cluster, master, disk):
    """A container that a later agent could not find is not started; one that runs can still tell how it ended."""
    runtime = os.path.join(disk.path, "run")
    agent = cluster.start_agent(master, runtime_dir=runtime)
    scheduler = cluster.scheduler(master, checkpoint=True)
    earlier = start_task(scheduler, "while [ ! -e %s ]; do sleep 0.05; done; exit 3" % cluster.path("go"))
    scheduler.wait_update(earlier, "TASK_RUNNING")
    disk.fill()
    status = scheduler.wait_end(start_task(scheduler, "sleep 1000"))
    assert (status["state"], status["reason"]) == ("TASK_FAILED", "REASON_CONTAINER_LAUNCH_FAILED")
    assert "No space left on device" in status["message"]
    agent.kill()
    with open(cluster.path("go"), "w", encoding="ascii"):
        pass
    wait_for(lambda: not any("; exit 3" in command for command in leftovers.find_descendants().values()), what="the task's end")
    agent.restart()
    cluster.wait_registered(agent)
    status = scheduler.wait_end(earlier)
    assert (status["state"], status["message"]) == ("TASK_FAILED", "Command exited with status 3")
    disk.free()
    assert scheduler.wait_end(start_task(scheduler, "true"))["state"] == "TASK_FINISHED"
    wait_for(lambda: agent.state()["frameworks"] == [], what="the executors to be done")
    wait_for(lambda: survivor.find_runs(agent) == [], what="the run files to go")
    assert leftovers.find_processes_in(agent.flags["work_dir"]) == {}


# ---- syncs ----

@pytest.fixture
def sync(cluster):
    """Says how the agent's syncs go from now on; its `environment` makes the agent listen."""
    compiler = shutil.which("cc") or shutil.which("gcc")
    library, order = cluster.path("slow_sync.so"), cluster.path("sync")
    subprocess.run([compiler, "-shared", "-fPIC", "-o", library, os.path.join(HERE, "slow_sync.c")], check=True)

    def say(text):
        with open(order + ".new", "w", encoding="ascii") as file:
            file.write(text)
        os.rename(order + ".new", order)

    say("")
    say.environment = {"LD_PRELOAD": library, "SLOW_SYNC_FILE": order}
    yield say
    say("")  # for an agent that still runs


def find_state(agent, task_id):
    """What the agent itself says of the task; None when it does not name it."""
    for framework in agent.state()["frameworks"]:
        for executor in framework["executors"] + framework["completed_executors"]:
            for task in executor["tasks"] + executor["queued_tasks"] + executor["completed_tasks"]:
                if task.get("id", task.get("task_id")) == task_id:
                    return task.get("state", "TASK_STAGING")
    return None


def skip_under_sanitizers():
    if "asan" in os.path.basename(os.environ.get("MESETA_BUILD", "")):
        pytest.skip("the sanitizer wants to be the first library")


def test_failing_sync(cluster, master, sync):
    """What could not be synced was not: the agent says nothing of it and ends, and the next one goes on."""
    skip_under_sanitizers()
    agent = cluster.start_agent(master, environment=sync.environment)
    scheduler = cluster.scheduler(master, checkpoint=True)
    task_id = start_task(scheduler, "while [ ! -e %s ]; do sleep 0.05; done" % cluster.path("go"))
    scheduler.wait_update(task_id, "TASK_RUNNING")
    sync("fail 5")
    with open(cluster.path("go"), "w", encoding="ascii"):
        pass
    wait_for(lambda: agent.process.poll() is not None, what="the agent to end")
    assert agent.process.returncode == 1
    assert "Failed to checkpoint, the agent ends and leaves its executors alone: Failed to commit" in agent.read_log()
    assert scheduler.states_of(task_id)[-1] == "TASK_RUNNING"
    sync("")
    agent.restart()
    cluster.wait_registered(agent)
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"


def test_end_while_a_sync_hangs(cluster, master, sync):
    """An agent waits for the disk with its end, but not for ever; the next one finds its tasks."""
    skip_under_sanitizers()
    agent = cluster.start_agent(master, environment=sync.environment)
    agent_id = agent.state()["id"]
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=600)
    task_id = start_task(scheduler, "while [ ! -e %s ]; do sleep 0.05; done" % cluster.path("go"))
    scheduler.wait_update(task_id, "TASK_RUNNING")
    sync("hang")
    with open(cluster.path("go"), "w", encoding="ascii"):
        pass
    wait_for(lambda: find_state(agent, task_id) == "TASK_FINISHED", what="the agent to hear of the end")
    assert agent.stop(timeout=30) == 1
    assert "Ending at once: after 15 s" in agent.read_log()
    sync("")
    agent.restart()
    assert cluster.wait_registered(agent, master)["id"] == agent_id
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"


def test_a_stop_does_not_wait_for_its_mark(cluster, master, sync):
    """The agent has nothing else to write, so only the mark of its orderly stop meets the hanging disk."""
    skip_under_sanitizers()
    agent = cluster.start_agent(master, environment=sync.environment)
    cluster.scheduler(master, checkpoint=False).run("true")  # no task starts before the registration is on the disk
    sync("hang")
    agent.stop(timeout=30)
    assert "A reboot may count as a power cut: the work directory's disk hangs" in agent.read_log()
    assert not os.path.exists(agent.flags["work_dir"] + "/meta/stopped")


def test_a_kill_that_waits_for_the_disk_keeps_its_grace_period(cluster, master, sync):
    skip_under_sanitizers()
    agent = cluster.start_agent(master, environment=sync.environment)
    scheduler = cluster.scheduler(master, checkpoint=True)
    saver = start_task(scheduler, "trap 'sleep 0.2; touch %s; exit' TERM; while :; do sleep 100 & wait; done" % cluster.path("saved"))
    other = start_task(scheduler, "while [ ! -e %s ]; do sleep 0.05; done" % cluster.path("go"))
    for task_id in (saver, other):
        scheduler.wait_update(task_id, "TASK_RUNNING")
    sync("hang")
    open(cluster.path("go"), "w", encoding="ascii").close()
    wait_for(lambda: find_state(agent, other) == "TASK_FINISHED", what="the agent to hear of the end")
    scheduler.kill(saver)
    time.sleep(15)  # more than the grace period and the agent's margin
    sync("")
    assert scheduler.wait_end(saver)["source"] == "SOURCE_EXECUTOR"
    assert os.path.exists(cluster.path("saved"))


def begin_to_hang(cluster, master, sync):
    """The disk hangs while the agent writes down that a first task ended; then it is given a second one."""
    agent = cluster.start_agent(master, environment=sync.environment)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=600)
    first = start_task(scheduler, "while [ ! -e %s ]; do sleep 0.05; done" % cluster.path("go"))
    scheduler.wait_update(first, "TASK_RUNNING")
    sync("hang")
    with open(cluster.path("go"), "w", encoding="ascii"):
        pass
    wait_for(lambda: find_state(agent, first) == "TASK_FINISHED", what="the agent to hear of the end")
    second = start_task(scheduler, "touch " + cluster.path("started"))
    wait_for(lambda: find_state(agent, second) == "TASK_STAGING", what="the agent to have the second task")
    return agent, scheduler, first, second


def test_hanging_sync(cluster, sync):
    """Meanwhile the agent answers its master and others, and does and says nothing that it could forget."""
    skip_under_sanitizers()
    master = cluster.start_master(allocation_interval="20ms", agent_ping_timeout="1secs", max_agent_ping_timeouts=2)
    agent, scheduler, first, second = begin_to_hang(cluster, master, sync)
    agent_id = agent.state()["id"]
    time.sleep(5)  # more than the master's patience with an agent that is silent
    assert master.metrics()["master/slaves_active"] == 1
    assert master.metrics()["master/slave_unreachable_scheduled"] == 0
    assert agent.get("/health").status == 200
    assert agent.metrics()["slave/registered"] == 1
    assert scheduler.states_of(first)[-1] == "TASK_RUNNING"
    assert scheduler.states_of(second) == []
    assert not os.path.exists(cluster.path("started"))
    sync("")
    assert scheduler.wait_end(first)["state"] == "TASK_FINISHED"
    assert scheduler.wait_end(second)["state"] == "TASK_FINISHED"
    assert os.path.exists(cluster.path("started"))
    assert "The disk is slow" in agent.read_log()
    assert agent.state()["id"] == agent_id
    books.wait_agreed(master, [agent])


def test_kill_while_a_sync_hangs(cluster, master, sync):
    """What the agent had not written down it had not done either: the next one starts from there."""
    skip_under_sanitizers()
    agent, scheduler, first, second = begin_to_hang(cluster, master, sync)
    agent.kill()
    sync("")
    agent.restart()
    cluster.wait_registered(agent, master)
    assert scheduler.wait_end(first)["state"] == "TASK_FINISHED"
    assert scheduler.wait_end(second)["state"] == "TASK_LOST"
    assert not os.path.exists(cluster.path("started"))
    books.wait_agreed(master, [agent])


def test_too_much_waits_for_a_hanging_sync(cluster, master, sync):
    """An agent whose disk hangs does not grow for ever: it ends, and the next one finds its tasks."""
    skip_under_sanitizers()
    agent = cluster.start_agent(master, environment=sync.environment)
    scheduler = cluster.scheduler(master, client=ProtobufScheduler, checkpoint=True, failover_timeout=600)
    agent_id = agent.state()["id"]
    lasting = start_task(scheduler, "sleep 1000")
    scheduler.wait_update(lasting, "TASK_RUNNING")
    sync("hang")
    # Its first update makes the disk hang. It ends only after the agent: an executor waits a minute for the last acknowledgement.
    ended = start_task(scheduler, "while [ ! -e %s ]; do sleep 0.2; done" % cluster.path("go"))
    message = scheduler.encode({
        "type": "MESSAGE", "framework_id": {"value": scheduler.framework_id},
        "message": {"agent_id": {"value": agent_id}, "executor_id": {"value": lasting}, "data": "x" * (48 << 20)}})
    sent = 0
    while agent.is_running():
        sent += 1
        assert sent < 600
        post(master.address, "/api/v1/scheduler", message,
             headers={"Content-Type": scheduler.MEDIA, "Mesos-Stream-Id": scheduler.stream_id}, timeout=60)
        time.sleep(0.2)
    assert "the disk does not answer, and too much waits for it" in agent.read_log()
    with open(cluster.path("go"), "w", encoding="ascii"):
        pass
    sync("")
    agent.restart()
    cluster.wait_registered(agent)
    assert scheduler.wait_end(ended)["state"] == "TASK_FINISHED"
    scheduler.kill(lasting)
    assert scheduler.wait_end(lasting)["state"] == "TASK_KILLED"


def test_slow_sync(cluster, master, sync):
    """Tasks come and go slowly, the master does not lose the agent, and a kill finds nothing said too early."""
    skip_under_sanitizers()
    rig = survivor.start(cluster, master, environment=sync.environment)
    agent = rig[2]
    agent_id = agent.state()["id"]
    sync("delay 100")
    survivor.torment(rig, 2, pace=4)
    sync("")
    assert agent.state()["id"] == agent_id
    assert master.metrics()["master/slave_unreachable_scheduled"] == 0
