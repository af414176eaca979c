# SPDX-License-Identifier: Apache-2.0
"""An agent that ends its tasks and keeps its id: SIGUSR2, and `mesos-init-wrapper end-tasks` with its --recover=end_tasks.

tests/machines/test_systemd.py has a real shutdown.
"""

import json
import os
import signal
import subprocess
from pathlib import Path
from types import SimpleNamespace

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


def install(cluster, agent):
    files = {f"etc/mesos-slave/{name}": value for name, value in agent.flags.items()} | {"run/mesos-slave.pid": agent.pid}
    files["run/mesos-slave.last-start"] = "declare -A flags=([work_dir]=/gone) switches=(); meta=/gone/meta"  # outdated
    for name, value in files.items():
        os.makedirs(os.path.dirname(cluster.path("root", name)), exist_ok=True)
        with open(cluster.path("root", name), "w", encoding="utf-8") as file:
            print(value, file=file)


def end_tasks(cluster):
    return cluster.popen([os.path.join(ROOT, "packaging/mesos-init-wrapper"), "--root=" + cluster.path("root"),
                          f"--program={BIN}/mesos-agent", "end-tasks"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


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
    install(cluster, agent)
    if is_stopped:
        agent.stop()
    ending = end_tasks(cluster)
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


@pytest.fixture
def left(cluster, master):
    """A stopped, open agent. Its pod saves from SIGTERM until there is a file `go`."""
    agent = cluster.start_agent(executor_shutdown_grace_period="1secs")
    asked, go, saved = (cluster.path(name) for name in ("asked", "go", "saved"))
    save = f"echo yes >{asked}; until [ -e {go} ]; do sleep 0.1; done; touch {saved}; exit"
    pid = start_trapping(cluster, cluster.scheduler(checkpoint=True), "pod", save, start_in_pod, kill_policy=grace(600))
    framework = agent.state()["frameworks"][0]
    install(cluster, agent)
    agent.stop()
    return SimpleNamespace(agent=agent, pid=pid, framework=framework, asked=asked)


def let_save(cluster, *endings):
    Path(cluster.path("go")).touch()
    for ending in endings:
        output = ending.communicate(timeout=60)[0]
        assert ending.returncode == 0, output
    assert os.path.exists(cluster.path("saved"))


@pytest.mark.parametrize("is_start_noted", [True, False])
def test_end_tasks_fails_without_the_work_directory(cluster, left, is_start_noted):
    folder = left.agent.flags["work_dir"]
    if not is_start_noted:
        os.unlink(cluster.path("root/run/mesos-slave.last-start"))
    os.rename(folder, folder + ".away")
    ending = end_tasks(cluster)
    output = ending.communicate(timeout=60)[0]
    os.rename(folder + ".away", folder)
    assert ending.returncode == 1 and "Mount" in output and is_running(left.pid)
    let_save(cluster, end_tasks(cluster))


def test_the_last_agent_checks_its_disk_despite_new_agent(cluster, left):
    other = Path(cluster.path("other"))
    (other / "meta").mkdir(parents=True)
    (other / "meta/new_agent").touch()
    flags = left.agent.flags | {"work_dir": other, "recover": "end_tasks"}
    done = subprocess.run([f"{BIN}/mesos-agent", *(f"--{name}={value}" for name, value in flags.items())],
                          capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 1 and "is not the right one" in done.stderr
    let_save(cluster, end_tasks(cluster))


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_end_tasks_fails_if_its_agent_is_stopped(cluster, left, number):
    ending = end_tasks(cluster)
    wait_for_text(left.asked, "yes")
    pid = ending.pid
    while Path(f"/proc/{pid}/comm").read_text(encoding="ascii") != "mesos-agent\n":
        pid = int(Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="ascii"))
    os.kill(pid, number)
    output = ending.communicate(timeout=60)[0]
    assert ending.returncode == 1 and "may still run" in output and is_running(left.pid)
    let_save(cluster, end_tasks(cluster))


def test_a_second_end_tasks_waits_for_the_first(cluster, left):
    first = end_tasks(cluster)
    wait_for_text(left.asked, "yes")
    second = end_tasks(cluster)
    assert "waiting for" in second.stdout.readline()
    let_save(cluster, first, second)


@pytest.mark.root
@pytest.mark.rest  # ./dev test installs no curl
def test_another_user_cannot_disturb_a_task_that_saves(cluster, left):
    def post(path, call):
        return subprocess.run(["curl", "-sm9", "-o/dev/null", "-w%{http_code}", "--json", json.dumps(call), left.agent.address + path],
                              user="nobody", capture_output=True, text=True, check=False).stdout

    ending = end_tasks(cluster)
    wait_for_text(left.asked, "yes")
    executor = left.framework["executors"][0]
    nested = executor["tasks"][0]["statuses"][-1]["container_status"]["container_id"]
    for name, container in (("kill_container", nested["parent"]), ("kill_nested_container", nested), ("wait_container", nested),
                            ("launch_nested_container", nested)):
        assert post("/api/v1", {"type": name.upper(), name: {"container_id": container}}) == "403"
    for container, status in ((nested, 202), (nested | {"value": "new"}, 403)):  # an executor may repeat a launch
        assert pods.call(left.agent, "LAUNCH_NESTED_CONTAINER", container_id=container, command={"value": "true"}).status == status
    ids = {"framework_id": {"value": left.framework["id"]}, "executor_id": {"value": executor["id"]}}
    assert post("/api/v1/executor", {"type": "SUBSCRIBE", "subscribe": {}, **ids}) == "403"
    let_save(cluster, ending)
