# SPDX-License-Identifier: Apache-2.0
"""Runs that are changed, measured, or hit by a reboot or a full disk. tests/unit/marathon/test_run_update.c has the rules."""

import base64
import contextlib
import os
import signal
import sqlite3
import subprocess
import time

import pytest

import docker_stand_in
import leftovers
from cli import FAILED, USAGE, Cli
from harness import is_running, make_task, wait_for, wait_for_text
from marathon_service import Marathon
from runs import act, submit, wait_ended

# It holds 30 MB, uses half a second of processor time, and says so.
BUSY = """python3 -c '
import time
held = b"x" * 30000000
while time.process_time() < 0.5: pass
open("used", "w").write("all")
time.sleep(100)'"""


def ask_executor(scheduler, status, text):
    """Returns the answer. Messages may get lost, so it asks until there is one."""
    def ask():
        scheduler.call("MESSAGE", agent_id=status["agent_id"], executor_id=status["task_id"], data=base64.b64encode(text.encode()).decode())
        try:
            return base64.b64decode(scheduler.wait("MESSAGE", timeout=3)["message"]["data"]).decode()
        except AssertionError:
            return None
    return wait_for(ask, 20, "the executor's answer")


def test_an_executor_takes_a_new_limit_and_tells_its_use(cluster, agent, scheduler):
    task = make_task(BUSY, mem=128, max_completion_time={"nanoseconds": 1000 * 10**9})
    scheduler.launch(scheduler.take_offer(), [task])
    status = scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    sandbox = cluster.sandbox(agent, scheduler.framework_id, task["task_id"]["value"])
    assert ask_executor(scheduler, status, "limit") == "limit 1000"
    assert ask_executor(scheduler, status, "limit 0") == "limit 0"
    wait_for_text(sandbox + "/mesos-time-limit.txt", "0\n")
    wait_for_text(sandbox + "/used", "all", 30)
    word, cpu_ms, mem_kib, max_mem_kib = ask_executor(scheduler, status, "use").split()
    assert word == "use" and int(cpu_ms) >= 450 and int(mem_kib) > 29000 and int(max_mem_kib) > 29000
    assert ask_executor(scheduler, status, "limit 1") == "limit 1"
    assert scheduler.wait_end(task["task_id"]["value"])["reason"] == "REASON_MAX_COMPLETION_TIME_REACHED"


@pytest.mark.root
def test_a_docker_task_takes_a_new_limit(cluster, master):
    engine = cluster.path("engine")
    cluster.start_agent(master, containerizers="docker,mesos", docker=docker_stand_in.make(engine), docker_socket=engine + "/socket")
    scheduler = cluster.scheduler(master)
    task = make_task("sleep 100", task_id="t", container={"type": "DOCKER", "docker": {"image": "app"}})
    scheduler.launch(scheduler.take_offer(), [task])
    assert ask_executor(scheduler, scheduler.wait_update("t", "TASK_RUNNING"), "limit 1") == "limit 1"
    assert scheduler.wait_end("t")["reason"] == "REASON_MAX_COMPLETION_TIME_REACHED"


def start(cluster, **flags):
    master = cluster.start_master()
    return Marathon(cluster, master, **flags).start(), cluster.start_agent()


def wait_running(service, number):
    wait_for(lambda: service.get("/v1/runs/%d" % number)["state"] == "RUNNING", 30, "the start of run %d" % number)


def test_a_running_job_gets_more_time_and_shows_its_use(cluster):
    service, _ = start(cluster)
    mesos, folder = Cli(cluster, cluster.masters[0]), cluster.path("work")
    os.mkdir(folder)
    number = submit(service, BUSY, {"mem": 128, "maxCompletionTime": 8}, workDir=folder)
    wait_running(service, number)
    assert mesos("job update 1 --time=1hrs --name=longer --label=a=b") == "Changed job 1\n"
    # This one starts later with the first limit, so its end shows that that has passed.
    assert wait_ended(service, submit(service, "sleep 100", {"maxCompletionTime": 8}))[0]["state"] == "TIMEOUT"
    wait_for_text(folder + "/used", "all", 30)
    now, = service.ask("POST", "/v1/runs/1/actions/measure").json()["elements"]
    assert now["cpuSeconds"] >= 0.45 and now["mem"] > 28 and now["maxMem"] > 28 and now["ranks"][0]["mem"] == now["mem"]
    mesos("job update 1 --time=1secs")
    ended, = wait_ended(service, number)
    assert ended["state"] == "TIMEOUT" and ended["cpuSeconds"] >= 0.45 and 28 < ended["maxMem"] < 128
    assert "CPU seconds" in mesos("job info 1")
    mesos.fails("job update 1 --time=none", FAILED, "has ended")


def test_an_executor_that_does_not_answer_keeps_its_limit(cluster):
    service, _ = start(cluster)
    folder = cluster.path("work")
    os.mkdir(folder)
    command = "sleep 1; echo $PPID end >executor; exec sleep 100"
    number = submit(service, run={"args": ["sh", "-c", command], "maxCompletionTime": 500}, workDir=folder)
    wait_for_text(folder + "/executor", "end", 30)
    with open(folder + "/executor") as file:
        executor = int(file.read().split()[0])
    os.kill(executor, signal.SIGSTOP)
    try:
        answer = service.ask("POST", "/v1/runs/%d/actions/update" % number, {"timeLimit": 900})
    finally:
        os.kill(executor, signal.SIGCONT)
    assert answer.status == 409 and "Nothing was changed" in answer.text
    assert service.get("/v1/runs/%d" % number)["timeLimit"] == 500
    assert act(service, number, "update", timeLimit=900) == 1


def test_an_element_in_its_grace_period_lets_the_others_get_more_time(cluster):
    service, _ = start(cluster)
    folder = cluster.path("work")
    os.mkdir(folder)
    command = "trap 'echo end >late' TERM; until test -e stop; do sleep 0.2 & wait; done"
    run = {"args": ["sh", "-c", command], "maxCompletionTime": 2, "taskKillGracePeriodSeconds": 100, "env": {"MESOS_GRACE_AT_LIMIT": "1"}}
    number = submit(service, run=run, workDir=folder, array="0-1", maxRunning=1)
    wait_for_text(folder + "/late", "end", 30)
    act(service, number, "update", timeLimit=900)
    act(service, number, "cancel", indices="1")
    answer = service.ask("POST", "/v1/runs/%d/actions/update" % number, {"timeLimit": 1000})
    open(folder + "/stop", "w").close()
    assert answer.status == 409 and "is ending" in answer.text
    assert wait_ended(service, number)[0]["state"] == "TIMEOUT"


def test_flags_of_the_queue(cluster):
    service, _ = start(cluster)
    mesos = Cli(cluster, cluster.masters[0])
    wait_for(lambda: service.get("/v2/info")["frameworkId"], what="the subscription")
    mesos("job submit --hold --sandbox true")
    assert mesos("job submit --begin=2999secs --priority=-4 --account=lab --requeue --after=1 --sandbox true") == "2\n"
    run = service.get("/v1/runs/2")
    assert (run["priority"], run["account"], run["requeue"]) == (-4, "lab", True) and run["begin"] - run["submitted"] > 2000000
    mesos("job update 2 --after=none --account=none --no-requeue --priority=3")
    run = service.get("/v1/runs/2?embed=elements")
    assert run["elements"][0]["reason"] == "BeginTime" and run["priority"] == 3 and not {"after", "account", "requeue"} & set(run)
    mesos.fails("job update 2", USAGE, "Name something")
    for zero in "0", "0secs":
        mesos.fails("job update 2 --time=" + zero, USAGE, "--time=none")
    mesos.fails("job update 2 --begin=soon", USAGE, "--begin")
    mesos.fails("job submit --gpu-type=a100 --sandbox true", FAILED, "run.gpus")
    mesos("job update 2 --begin=now")
    mesos("job wait 2")


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM], ids=["power cut", "shutdown without the agent"])
def test_a_reboot_is_a_failure_of_the_node(cluster, number):
    """The agent's runtime folder outlasts this reboot, as it does outside /run."""
    service, agent = start(cluster)
    folder = cluster.path("work")
    os.mkdir(folder)
    command = "test $MESOS_JOB_ATTEMPT = 1 || { sleep 1; echo $PPID end >$MESOS_JOB_ID; exec sleep 100; }"
    runs = [submit(service, command, workDir=folder, requeue=requeue) for requeue in (False, True)]
    for run in runs:
        wait_for_text("%s/%d" % (folder, run), "end", 30)
    processes = leftovers.find_descendants(agent.pid)
    if number == signal.SIGTERM:
        agent.kill()
        for run in runs:
            with open("%s/%d" % (folder, run)) as file:
                os.kill(int(file.read().split()[0]), number)
        wait_for(lambda: not any(is_running(pid) for pid in processes), what="the end of the supervisors")
    else:
        agent.kill_machine()
    path = agent.flags["work_dir"] + "/meta/agent.db"
    with open("/proc/sys/kernel/random/boot_id", "rb") as file, contextlib.closing(sqlite3.connect(path)) as db:
        value, = db.execute("SELECT value FROM entries WHERE key = 'agent'").fetchone()
        db.execute("UPDATE entries SET value = ?, sum = NULL WHERE key = 'agent'", (value.replace(file.read().strip(), b"0" * 36),))
        db.commit()
    agent.restart()
    assert [(one["state"], one["attempt"]) for run in runs for one in wait_ended(service, run, 90)] == [("NODE_FAIL", 0), ("COMPLETED", 1)]


def start_job(cluster, service, rest, run=None, **more):
    """Returns the run's number and the pid of its executor, once that is there."""
    folder = cluster.path("work")
    os.makedirs(folder, exist_ok=True)
    command = "test $MESOS_JOB_ATTEMPT = 1 && exit; sleep 1; echo $PPID end >$MESOS_JOB_ID; " + rest
    number = submit(service, run={"args": ["sh", "-c", command], **(run or {})}, workDir=folder, **more)
    wait_for_text("%s/%d" % (folder, number), "end", 30)
    with open("%s/%d" % (folder, number)) as file:
        return number, int(file.read().split()[0])


def test_the_agent_ends_a_job_that_stops_its_executor(cluster):
    """tests/unit/agent/test_deadline.c has the rules."""
    service, _ = start(cluster)
    stop = "kill -STOP $PPID; exec sleep 500"
    limited, first = start_job(cluster, service, stop, {"maxCompletionTime": 4})
    cancelled, second = start_job(cluster, service, stop)
    act(service, cancelled, "cancel")
    assert [wait_ended(service, number, 40)[0]["state"] for number in (limited, cancelled)] == ["TIMEOUT", "CANCELLED"]
    assert not is_running(first) and not is_running(second)


def test_a_job_that_dies_with_its_agent_is_requeued_but_not_one_that_kills_its_executor(cluster):
    service, agent = start(cluster)
    killer, _ = start_job(cluster, service, "kill -KILL $PPID; exec sleep 100", requeue=True)
    assert [(one["state"], one["attempt"]) for one in wait_ended(service, killer)] == [("FAILED", 0)]
    runs = [start_job(cluster, service, "exec sleep 100", requeue=requeue)[0] for requeue in (False, True)]
    agent.kill_machine()
    agent.restart()
    assert [(one["state"], one["attempt"]) for run in runs for one in wait_ended(service, run, 90)] == [("NODE_FAIL", 0), ("COMPLETED", 1)]


@pytest.mark.parametrize("absent", ["service", "agent"])
def test_an_outage_is_not_a_jobs_time(cluster, absent):
    service, agent = start(cluster)
    number, _ = start_job(cluster, service, "echo $$ end >pid; until test -e stop; do sleep 0.1; done")
    wait_for_text(cluster.path("work") + "/pid", "end", 30)
    with open(cluster.path("work") + "/pid") as file:
        pid = int(file.read().split()[0])
    wait_running(service, number)
    (service if absent == "service" else agent).kill()
    open(cluster.path("work") + "/stop", "w").close()
    wait_for(lambda: not is_running(pid), what="the job's end")
    time.sleep(2)  # the outage
    back_ms = time.time() * 1000
    (service.start if absent == "service" else agent.restart)()
    ended, = wait_ended(service, number, 60)
    assert ended["state"] == "COMPLETED" and ended["started"] < ended["ended"] < back_ms
    assert absent == "service" or ended["maxMem"] > 0


def test_an_unreachable_agent_brings_the_exit_code(cluster):
    master = cluster.start_master(registry="replicated_log", agent_ping_timeout="1secs", max_agent_ping_timeouts=2)
    agent = cluster.start_agent(master)
    service = Marathon(cluster, master).start()
    number, _ = start_job(cluster, service, "echo $$ end >pid; until test -e stop; do sleep 0.1; done; exit 3")
    wait_for_text(cluster.path("work") + "/pid", "end", 30)
    with open(cluster.path("work") + "/pid") as file:
        pid = int(file.read().split()[0])
    wait_running(service, number)
    agent.kill()
    open(cluster.path("work") + "/stop", "w").close()
    wait_for(lambda: not is_running(pid), what="the job's end")
    wait_for(lambda: master.get("/tasks").json()["tasks"][0]["state"] == "TASK_UNREACHABLE", 30, "the agent's loss")

    def element():
        return service.ask("GET", "/v1/runs/%s?embed=elements" % number).json()["elements"][0]

    wait_for(lambda: "message" in element(), 30, "the service to tell of it")
    assert (element()["state"], element()["message"]) == ("RUNNING", "Its node 127.0.0.1 is unreachable")
    agent.restart()
    assert [(one["state"], one["exitCode"]) for one in wait_ended(service, number, 60)] == [("FAILED", 3)]
    assert "unreachable" not in element().get("message", "")


@pytest.mark.root
def test_a_run_that_a_full_disk_refuses_does_not_start_later(cluster, master, agent):
    place = cluster.path("small")
    os.mkdir(place)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", place], check=True)
    try:
        service = Marathon(cluster, master, work_dir=place).start()
        wait_ended(service, submit(service, "true"))
        subprocess.run(["dd", "if=/dev/zero", "of=" + place + "/filler"], capture_output=True, check=False)
        refused = service.ask("POST", "/v1/runs", {"run": {"cmd": "true", "cpus": 0.1}, "labels": {"long": "x" * 300000}})
        assert refused.status == 503 and "The job is refused" in refused.text and "as job 2" in refused.text
        os.remove(place + "/filler")
        wait_for(lambda: service.ask("GET", "/v1/runs/2").status == 200, 30, "the writes")
        assert wait_ended(service, submit(service, "true"))[0]["state"] == "COMPLETED"
        element, = wait_ended(service, 2)
        assert element["state"] == "CANCELLED" and "taskId" not in element
        service.kill()
    finally:
        subprocess.run(["umount", "--lazy", place], check=True)
