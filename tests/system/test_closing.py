# SPDX-License-Identifier: Apache-2.0
"""An agent that ends its tasks and keeps its id: SIGUSR2, and `mesos-init-wrapper end-tasks` with its --recover=end_tasks.

tests/machines/test_systemd.py has a real shutdown.
"""

import os
import signal
import subprocess
from pathlib import Path

import pytest

import pods
from harness import BIN, ROOT, get, is_running, make_task, scalar, wait_for, wait_for_text


def start(scheduler, task):
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
    return task["task_id"]["value"]


def start_in_pod(scheduler, task):
    pods.launch(scheduler, [task])


def start_trapping(cluster, scheduler, name, on_term, launch=start, **fields):
    """Returns the pid of a task that has set its trap."""
    path = cluster.path(name)
    launch(scheduler, make_task(f"trap '{on_term}' TERM; echo $$ set >{path}; while :; do sleep 0.1; done", task_id=name, **fields))
    scheduler.wait_update(name, "TASK_RUNNING")
    wait_for_text(path, "set")
    with open(path, encoding="ascii") as file:
        return int(file.read().split()[0])


def grace(seconds):
    return {"grace_period": {"nanoseconds": seconds * 10**9}}


@pytest.mark.parametrize("checkpoint", [True, False])
def test_tasks_get_their_kill_policies_and_the_agent_keeps_its_id(cluster, master, checkpoint):
    agent = cluster.start_agent(executor_shutdown_grace_period="1secs")
    agent_id = agent.state()["id"]
    scheduler = cluster.scheduler(checkpoint=checkpoint)
    go, saved = cluster.path("go"), cluster.path("saved")
    slow = start_trapping(cluster, scheduler, "slow", f"until [ -e {go} ]; do sleep 0.1; done; touch {saved}; exit", kill_policy=grace(600))
    start_trapping(cluster, scheduler, "deaf", "", kill_policy=grace(2))
    agent.send_signal(signal.SIGUSR2)
    status = scheduler.wait_end("deaf")
    assert (status["state"], status["reason"]) == ("TASK_KILLED", "REASON_AGENT_DRAINING")
    assert "being switched off" in master.read_log()  # so it makes no offers
    assert is_running(slow) and agent.is_running()
    with open(go, "w", encoding="ascii"):
        pass
    assert scheduler.wait_end("slow")["state"] == "TASK_KILLED" and os.path.exists(saved)
    assert agent.process.wait(30) == 0

    agent.start()
    assert cluster.wait_registered(agent)["id"] == agent_id
    scheduler.teardown()
    assert cluster.scheduler().run("true")[1]["state"] == "TASK_FINISHED"


def test_nobody_can_keep_the_agent_from_ending(cluster, master):
    """One executor never subscribes, and the master is away. The framework hears of the ends after the next start."""
    agent = cluster.start_agent(executor_shutdown_grace_period="1secs")
    scheduler = cluster.scheduler(checkpoint=True)
    pid = start_trapping(cluster, scheduler, "plain", "exit")
    executor = {"executor_id": {"value": "mute"}, "command": {"value": "exec sleep 600"},
                "resources": [scalar("cpus", 0.1), scalar("mem", 32)]}
    start(scheduler, make_task(task_id="waiting", executor=executor))
    wait_for(lambda: len(agent.state()["frameworks"][0]["executors"]) == 2, what="the second executor")
    master.send_signal(signal.SIGSTOP)
    try:
        agent.send_signal(signal.SIGUSR2)
        assert agent.process.wait(60) == 0 and not is_running(pid)
    finally:
        master.send_signal(signal.SIGCONT)
    assert "not every framework has confirmed" in agent.read_log()
    agent.start()
    assert [scheduler.wait_end(name)["state"] for name in ("plain", "waiting")] == ["TASK_KILLED"] * 2


@pytest.mark.parametrize("is_stopped", [False, True])
def test_end_tasks_of_the_wrapper(cluster, master, is_stopped):
    agent = cluster.start_agent(executor_shutdown_grace_period="1secs")
    agent_id = agent.state()["id"]
    scheduler = cluster.scheduler(checkpoint=True)
    pid = start_trapping(cluster, scheduler, "task", f"touch {cluster.path('saved')}; exit")
    asked, go = cluster.path("asked"), cluster.path("go")
    save = f"echo yes >{asked}; until [ -e {go} ]; do sleep 0.1; done; sleep 2; touch {cluster.path('pod-saved')}; exit"
    start_trapping(cluster, scheduler, "pod", save, start_in_pod, kill_policy=grace(600))
    wish = Path(agent.flags["work_dir"], "meta/new_agent")
    wish.touch()
    files = {f"etc/mesos-slave/{name}": value for name, value in agent.flags.items()} | {"run/mesos-slave.pid": agent.pid}
    files["run/mesos-slave.last-start"] = "declare -A flags=([work_dir]=/gone) switches=(); meta=/gone/meta"  # outdated
    for name, value in files.items():
        os.makedirs(os.path.dirname(cluster.path("root", name)), exist_ok=True)
        with open(cluster.path("root", name), "w", encoding="utf-8") as file:
            print(value, file=file)
    if is_stopped:
        agent.stop()
    ending = cluster.popen([os.path.join(ROOT, "packaging/mesos-init-wrapper"), "--root=" + cluster.path("root"),
                            f"--program={BIN}/mesos-agent", "end-tasks"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    wait_for_text(asked, "yes")
    if is_stopped:  # the locks of that agent may be outdated
        answers = [get(agent.address, path) for path in ("/state", "/flags", "/slave(1)/files/debug", "/files/browse?path=/")]
        answers += [pods.call(agent, "GET_STATE"), pods.call(agent, "LAUNCH_CONTAINER", container_id={"value": "mine"},
                                                             command={"value": "true"}, resources=[scalar("cpus", 0.1), scalar("mem", 32)])]
        assert [answer.status for answer in answers] == [503] * 5 + [403]
    Path(go).touch()
    output = ending.communicate(timeout=60)[0]
    assert ending.returncode == 0, output
    assert not is_running(pid) and os.path.exists(cluster.path("saved")) and not agent.is_running()
    assert os.path.exists(cluster.path("pod-saved"))
    assert [scheduler.wait_end(name)["state"] for name in ("task", "pod")] == ["TASK_KILLED"] * 2
    wish.unlink()  # it was left for the next start
    assert cluster.wait_registered(agent.start())["id"] == agent_id
