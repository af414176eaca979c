# SPDX-License-Identifier: Apache-2.0
"""A task's stdout and stderr in the sandbox hold all that it wrote, in order."""

import os
import pathlib
import signal
import sys

import pytest

import imaged
import leftovers
import pods
from harness import make_task, wait_for, wait_for_text
from registry import save

REOPENS = "echo one; echo two >/dev/stdout; echo three; echo one >&2; echo two >/dev/stderr; echo three >/proc/self/fd/2"
LINES = ["one", "two", "three"]
CGROUPS = {"launcher": "linux", "isolation": "cgroups/cpu,cgroups/mem"}

needs_root = pytest.mark.skipif(os.geteuid() != 0 or not leftovers.has_cgroups(), reason="needs root and cgroups")


def early(script, **more):
    """The command of a job, which starts without an executor."""
    return {"value": script, "environment": {"variables": [{"name": "MESOS_TASK_START", "value": "early"}]}, **more}


def sandbox_of(cluster, scheduler, task_id):
    return pathlib.Path(cluster.sandbox(cluster.agents[0], scheduler.framework_id, task_id))


def start(cluster, scheduler, script):
    task = make_task("until [ -e go ]; do sleep 0.05; done; " + script)
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(pods.id_of(task), "TASK_RUNNING")
    return pods.id_of(task), sandbox_of(cluster, scheduler, pods.id_of(task))


def check_logs(sandbox):
    assert (sandbox / "stdout").read_text().split() == LINES
    assert [line for line in (sandbox / "stderr").read_text().splitlines() if line in LINES] == LINES


def check_task(cluster, scheduler, command, **fields):
    task_id, end = scheduler.run(command, **fields)
    assert end["state"] == "TASK_FINISHED", end
    check_logs(sandbox_of(cluster, scheduler, task_id))


@pytest.mark.parametrize("flags", [{}, pytest.param(CGROUPS, marks=needs_root)], ids=["posix", "cgroups"])
def test_reopening_keeps_the_log(cluster, master, flags):
    agent = cluster.start_agent(master, **flags)
    scheduler = cluster.scheduler(master)
    check_task(cluster, scheduler, REOPENS)
    check_task(cluster, scheduler, early(REOPENS))

    task = make_task(REOPENS)
    executor = pods.launch(scheduler, [task], offer=scheduler.wait_offer())
    scheduler.wait_end(pods.id_of(task))
    check_logs(pathlib.Path(pods.sandbox(agent, executor), "tasks", pods.id_of(task)))

    scheduler.run(None, executor={"executor_id": {"value": "own"}, "command": {"value": REOPENS}})
    check_logs(sandbox_of(cluster, scheduler, "own"))


@needs_root
def test_reopening_in_an_image_and_as_other_users(cluster, master):
    save(cluster.path("images"), "plain:1", [imaged.make_base()])
    imaged.start_agent(cluster, master, cluster.path("images"), isolation="filesystem/linux,namespaces/pid")
    scheduler = cluster.scheduler(master)
    check_task(cluster, scheduler, REOPENS, container=imaged.image("plain:1"))
    check_task(cluster, scheduler, {"value": REOPENS, "user": "nobody"}, container=imaged.image("plain:1"))
    check_task(cluster, scheduler, "exec setpriv --reuid=65534 sh -c '%s'" % REOPENS)


def test_a_task_logs_while_its_agent_is_down(cluster, master, agent):
    scheduler = cluster.scheduler(master, checkpoint=True)
    task_id, sandbox = start(cluster, scheduler, "seq 100000; until [ -e back ]; do sleep 0.05; done; seq 100001 200000 >/dev/stdout")
    agent.kill()
    (sandbox / "go").touch()
    wait_for_text(sandbox / "stdout", "\n100000\n")
    agent.restart()
    (sandbox / "back").touch()
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    assert (sandbox / "stdout").read_text().split() == [str(number) for number in range(1, 200001)]


def test_the_end_is_reported_after_the_last_line(cluster, agent, scheduler):
    task_id, sandbox = start(cluster, scheduler, "echo last; touch written")
    supervisor = agent.get("/containers").json()[0]["status"]["executor_pid"]
    os.kill(supervisor, signal.SIGSTOP)
    try:
        (sandbox / "go").touch()
        wait_for((sandbox / "written").exists)
        with pytest.raises(AssertionError):
            scheduler.wait_end(task_id, 0.1)
    finally:
        os.kill(supervisor, signal.SIGCONT)
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    assert (sandbox / "stdout").read_text() == "last\n"


@needs_root
def test_the_last_line_before_a_kill_for_memory(cluster, master):
    cluster.start_agent(master, **CGROUPS)
    scheduler = cluster.scheduler(master)
    task_id, end = scheduler.run(REOPENS + "; exec tail /dev/zero")
    assert end["reason"] == "REASON_CONTAINER_LIMITATION_MEMORY"
    check_logs(sandbox_of(cluster, scheduler, task_id))


def test_a_task_whose_output_is_lost_fails(cluster, agent, scheduler):
    limited = {"type": "MESOS", "rlimit_info": {"rlimits": [{"type": "RLMT_FSIZE", "soft": 8192, "hard": 8192}]}}
    user = {"user": "nobody"} if os.geteuid() == 0 else {}
    for command in "seq 5000", early("seq 5000", **user):
        _, end = scheduler.run(command, container=limited)
        assert end["state"] == "TASK_FAILED" and "output was lost" in end["message"], end

    task = make_task("seq 5000", container=limited)
    pods.launch(scheduler, [task], offer=scheduler.wait_offer())
    assert scheduler.wait_end(pods.id_of(task))["message"] == "Command exited with status 74"

    task_id, _ = scheduler.run("seq 5000; until [ -k /dev/stdout ]; do sleep 0.02; done; : >stdout; echo more", container=limited)
    assert "bytes of output are missing here: File too large]" in (sandbox_of(cluster, scheduler, task_id) / "stdout").read_text()


def splices(fd, first=""):
    """A command that sleeps in splice(2), and so holds the lock of the pipe at `fd`."""
    return ("%s -c 'import os, signal, socket; signal.alarm(100); idle = socket.socketpair(); open(\"ready\", \"w\"); "
            "os.write(%d, b\"%s\"); os.splice(idle[0].fileno(), %d, 1)'" % (sys.executable, fd, first, fd))


@pytest.mark.parametrize("flags", [{}, pytest.param(CGROUPS, marks=needs_root)], ids=["posix", "cgroups"])
def test_the_agent_destroys_a_container_that_locks_its_pipe(cluster, master, flags):
    agent = cluster.start_agent(master, executor_registration_timeout="3secs", **flags)
    scheduler = cluster.scheduler(master)
    _, end = scheduler.run(None, executor={"executor_id": {"value": "own"}, "command": {"value": splices(1, "line")}})
    assert end["reason"] == "REASON_EXECUTOR_REGISTRATION_TIMEOUT"
    assert agent.get("/containers").json() == []


@pytest.mark.parametrize("fd", [1, 2])
def test_a_task_that_locks_its_pipe_is_killed(cluster, agent, scheduler, fd):
    task_id, sandbox = start(cluster, scheduler, splices(fd, "line"))
    (sandbox / "go").touch()
    wait_for((sandbox / "ready").exists)
    scheduler.kill(task_id)
    assert scheduler.wait_end(task_id)["state"] == "TASK_KILLED"


def test_a_task_ends_though_its_orphan_locks_its_pipe(agent, scheduler):
    task = make_task(splices(1) + " & until [ -e ready ]; do sleep 0.05; done; sleep 0.2")
    pods.launch(scheduler, [task], offer=scheduler.wait_offer())
    assert scheduler.wait_end(pods.id_of(task))["state"] == "TASK_FINISHED"


def test_a_pods_task_that_blocks_its_supervisor_is_killed(agent, scheduler):
    task = make_task("echo $PPID >parent; until [ -e go ]; do sleep 0.05; done; %s & wait" % splices(1, "line"))
    executor = pods.launch(scheduler, [task], offer=scheduler.wait_offer())
    scheduler.wait_update(pods.id_of(task), "TASK_RUNNING")
    sandbox = pathlib.Path(pods.sandbox(agent, executor), "tasks", pods.id_of(task))
    wait_for_text(sandbox / "parent", "\n")
    supervisor = int((sandbox / "parent").read_text())
    os.kill(supervisor, signal.SIGSTOP)  # so the line is still in the pipe when the task locks it
    try:
        (sandbox / "go").touch()
        wait_for((sandbox / "ready").exists)
    finally:
        os.kill(supervisor, signal.SIGCONT)
    scheduler.kill(pods.id_of(task), 0.1)
    assert scheduler.wait_end(pods.id_of(task))["state"] == "TASK_KILLED"
