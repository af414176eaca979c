# SPDX-License-Identifier: Apache-2.0
"""Tasks that start before their executor: they see and report what other tasks do. tests/unit/agent/test_early.c has the races."""

import base64
import glob
import os
import pathlib
import pwd
import re
import signal

import pytest

import hanging_disks
from harness import BIN, is_running, make_task, wait_for, wait_for_text
from marathon_service import Marathon
from runs import act, elements, submit, wait_ended

EARLY = {"name": "MESOS_TASK_START", "value": "early"}


def launch(scheduler, command, is_early=True, variables=None, **fields):
    task = make_task(command, **fields)
    given = [{"name": name, "value": value} for name, value in (variables or {}).items()]
    task["command"] = {**task["command"], "environment": {"variables": [EARLY, *given] if is_early else given}}
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
    return task["task_id"]["value"]


def find_sandbox(agent, task_id):
    return pathlib.Path(*glob.glob("%s/slaves/*/frameworks/*/executors/%s/runs/latest" % (agent.flags["work_dir"], task_id)))


def try_until_quick(attempt):
    """On a busy machine even `true` may last until its executor comes."""
    assert any(attempt() for _ in range(10))


def program(*words):
    return {"shell": False, "value": words[0], "arguments": words}


@pytest.mark.parametrize("command", [
    "true", "sleep 0.4", "exit 3", "sleep 0.4; exit 4", "kill -USR1 $$", "echo no fuel >mesos-failure.txt; exit 1",
    program("true"), program("no-such-program"), program("/etc/passwd"), program("./nowhere")], ids=str)
def test_the_same_updates(scheduler, command):
    def watch(is_early):
        task_id = launch(scheduler, command, is_early)
        end = scheduler.wait_end(task_id)
        message = re.sub(r"/executors/[^/]+/runs/[^/]+", "", end["message"])
        spared = {"TASK_STARTING", "TASK_RUNNING"} if end["state"] == "TASK_FINISHED" else {"TASK_STARTING"}
        states = [state for state in scheduler.states_of(task_id) if state not in spared]
        return states, message, end["source"], end.get("reason"), sorted(end["container_status"])

    expected = watch(False)
    for _ in range(5):
        seen = watch(True)
        if "status 127: Failed to execute" not in seen[1]:  # on a busy machine it may fail only after its executor has come
            break
    assert seen == expected


def test_the_same_process(agent, scheduler):
    """Variables, session, signals, descriptors, mask and directory."""
    command = ("env | sort | sed -E 's,=.*(/runs/|/executors/|t[01]$).*,,'; grep -E '^(Umask|Sig[BI])' /proc/self/status; ls /proc/$$/fd; "
               "test $(cut -d' ' -f6 /proc/$$/stat) = $$ && echo leads; readlink /proc/$$/fd/0; test $PWD = $MESOS_SANDBOX && echo home")
    seen = []
    for is_early in (False, True):
        task_id = launch(scheduler, command, is_early, task_id="t%d" % is_early)
        assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
        seen.append((find_sandbox(agent, task_id) / "stdout").read_text().splitlines())
    seen[1].remove("MESOS_TASK_START=early")
    assert seen[0] == seen[1] and {"leads", "home", "MESOS_ALLOCATION_ROLE=*"} <= set(seen[1])
    assert not [line for line in seen[1] if "TOKEN" in line]


def test_a_late_executor_leads_a_session(scheduler):
    """Its order has more variables than the helper keeps room for."""
    command = ("until grep -q executor /proc/$PPID/comm; do sleep 0.05; done; "
               "test $(cut -d' ' -f6 /proc/$PPID/stat) = $PPID && test $V0-$V599 = 0-599")
    task_id = launch(scheduler, command, variables={"V%d" % i: str(i) for i in range(600)})
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"


def test_only_a_quick_success_has_no_executor(agent, scheduler):
    def has_no_executor(command, is_early=True):
        task_id = launch(scheduler, command, is_early)
        scheduler.wait_end(task_id)
        return (find_sandbox(agent, task_id) / "stderr").read_text() == ""

    try_until_quick(lambda: has_no_executor("true"))
    assert not has_no_executor("true", False) and not has_no_executor("false")


@pytest.mark.root
def test_its_parent_does_not_hold_the_run_file(agent, scheduler):
    def attempt():
        task_id = launch(scheduler, "readlink /proc/$PPID/fd/*; cat /proc/$PPID/comm")
        scheduler.wait_end(task_id)
        seen = (find_sandbox(agent, task_id) / "stdout").read_text()
        assert agent.flags["runtime_dir"] + "/containers/" not in seen
        return "pipe:[" in seen and seen.endswith("mesos-container\n")

    try_until_quick(attempt)


def test_a_reply_that_stays_open_does_not_stop_the_agent(cluster, master):
    """A child of the helper has its descriptors."""
    folder = pathlib.Path(cluster.path("helpers"))
    folder.mkdir()
    for name in set(os.listdir(BIN)) - {"mesos-containerizer"}:
        (folder / name).symlink_to(os.path.join(BIN, name))
    (folder / "mesos-containerizer").write_text("#!/bin/sh\n/bin/sleep 100 5>&- &\nexit 1\n")
    (folder / "mesos-containerizer").chmod(0o755)
    cluster.start_agent(launcher_dir=str(folder))
    scheduler = cluster.scheduler(master)
    assert scheduler.wait_end(launch(scheduler, "true"))["state"] == "TASK_FAILED"


@pytest.mark.skipif(not hanging_disks.is_possible(), reason="needs root and FUSE")
def test_a_search_that_lasts_until_the_executor_has_come(cluster, scheduler):
    disks, folder = hanging_disks.Disks(cluster.path("disks"), ["slow"]), pathlib.Path(cluster.path("tools"))
    folder.mkdir()
    (folder / "true").touch()
    (folder / "text").touch()
    path = ":".join([disks.path("slow"), str(folder), "relative", "", "/usr/bin", "/bin"])
    try:
        for name, end in [("true", "status 0"), ("text", "status 127: Failed to execute 'text': Permission denied"),
                          ("missing", "status 127: Failed to execute 'missing': No such file or directory")]:
            with disks.hanging("slow"):
                task_id = launch(scheduler, program(name), variables={"PATH": path})
                scheduler.wait_update(task_id, "TASK_RUNNING")
            assert scheduler.wait_end(task_id)["message"] == "Command exited with " + end
    finally:
        disks.close()


def test_what_it_leaves_behind_is_killed(agent, scheduler):
    task_id = launch(scheduler, "setsid sleep 100 & echo $! >pid")
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    assert not is_running(int((find_sandbox(agent, task_id) / "pid").read_text()))


def test_a_signal_and_a_kill_right_after_the_start(agent, scheduler):
    task_id = launch(scheduler, "trap 'echo usr' USR1; trap 'echo term; exit' TERM; echo ready; while :; do sleep 0.02; done")
    running = scheduler.wait_update(task_id, "TASK_RUNNING")
    out = find_sandbox(agent, task_id) / "stdout"
    wait_for_text(out, "ready")
    scheduler.call("MESSAGE", agent_id=running["agent_id"], executor_id={"value": task_id},
                   data=base64.b64encode(b"signal %d first" % signal.SIGUSR1).decode())
    scheduler.kill(task_id)
    assert scheduler.wait_end(task_id)["state"] == "TASK_KILLED"
    assert out.read_text().split() == ["ready", "usr", "term"]
    assert scheduler.states_of(task_id) == ["TASK_RUNNING", "TASK_KILLED"]


def test_tasks_that_kill_their_agent(cluster, master):
    """The agent has stored no start. One task ends before it is back, one runs on, and one meets its time limit meanwhile."""
    agent = cluster.start_agent(executor_reregistration_timeout="15secs")
    scheduler = cluster.scheduler(master, checkpoint=True)
    go = cluster.path("go")
    for rest, fields, state in [("", {}, "TASK_FINISHED"), ("until test -e %s; do sleep 0.05; done" % go, {}, "TASK_FINISHED"),
                                ("exec sleep 100", {"max_completion_time": {"nanoseconds": 10 ** 9}}, "TASK_FAILED")]:
        task_id = launch(scheduler, "kill -KILL %d; echo $$ >>pids; %s" % (agent.pid, rest), **fields)
        agent.process.wait(10)
        pids = find_sandbox(agent, task_id) / "pids"
        wait_for_text(pids, "\n")
        if "until" not in rest:
            wait_for(lambda pids=pids: not is_running(int(pids.read_text())), what="the task to end without an agent")
        agent.restart()
        scheduler.wait_update(task_id, "TASK_RUNNING", 20)
        if "until" in rest:
            pathlib.Path(go).touch()
        assert scheduler.wait_end(task_id)["state"] == state
        assert list(dict.fromkeys(scheduler.states_of(task_id))) == ["TASK_RUNNING", state]
        assert len(pids.read_text().split()) == 1
        scheduler.call("REVIVE")


@pytest.mark.root
@pytest.mark.cgroups
@pytest.mark.parametrize("more", ["", ",filesystem/linux,namespaces/pid"])
def test_its_limits_hold_from_the_start(cluster, master, more):
    agent = cluster.start_agent(launcher="linux", isolation="cgroups/cpu,cgroups/mem" + more)
    scheduler = cluster.scheduler(master, checkpoint=True)
    task_id = launch(scheduler, "cat /proc/self/cgroup")
    container = scheduler.wait_end(task_id)["container_status"]["container_id"]["value"]
    assert container in (find_sandbox(agent, task_id) / "stdout").read_text()
    assert scheduler.wait_end(launch(scheduler, "sleep 0.3; exit 5"))["message"] == "Command exited with status 5"
    end = scheduler.wait_end(launch(scheduler, "dd if=/dev/zero of=/dev/null bs=200M count=1; true", mem=1))
    assert (end["state"], end["reason"]) == ("TASK_FAILED", "REASON_CONTAINER_LIMITATION_MEMORY")


@pytest.mark.root
@pytest.mark.parametrize("user", ["root", "nobody"])
def test_paths_are_opened_without_the_helpers_capabilities(cluster, master, user):
    """The operator has taken them from root. An agent without root gets them from the user namespace for a volume."""
    nobody, file, fields = pwd.getpwnam("nobody"), pathlib.Path(cluster.path("file")), {}
    file.write_text("stays")
    file.chmod(0o400)
    os.chown(file, nobody.pw_uid, nobody.pw_gid)
    if user == "root":
        cluster.start_agent(isolation="linux/capabilities", bounding_capabilities='{"capabilities":["NET_RAW"]}')
    else:
        os.mkdir(cluster.path("agent-0"))
        os.chown(cluster.path("agent-0"), nobody.pw_uid, -1)
        cluster.start_agent(prefix=["setpriv", "--reuid=%d" % nobody.pw_uid, "--regid=%d" % nobody.pw_gid, "--clear-groups"],
                            isolation="filesystem/linux", launcher=None)
        fields["container"] = {"type": "MESOS", "volumes": [{"container_path": "etc", "host_path": "/etc", "mode": "RO"}]}
    scheduler = cluster.scheduler(master, user=user, checkpoint=True)
    task_id = launch(scheduler, program("/bin/sh", "-c", 'true >%s || exit 9; exec "$@"' % file, "sh", "true"),
                     variables={"MESOS_TASK_PREPARE": "truncate", "MESOS_TASK_PREPARE_STDOUT": str(file)}, **fields)
    assert (scheduler.wait_end(task_id)["message"], file.read_text()) == ("Command exited with status 9", "stays")


# ---- runs ----


def test_a_run_has_no_shell_in_between(cluster, master, agent):
    """A shell would have set OLDPWD."""
    service, folder = Marathon(cluster, master).start(), pathlib.Path(cluster.path("a b"))
    folder.mkdir()
    (folder / "out").write_text("old\n")
    (folder / "bare").write_text("echo bare; echo wrong >&2")
    (folder / "bare").chmod(0o755)
    numbers = [submit(service, run={"args": ["env"]}, workDir=str(folder), stdout="out"),
               submit(service, run={"args": ["./bare"]}, workDir=str(folder), stdout="both"),
               submit(service, run={"args": ["no-such-program"]}, workDir=str(folder), stdout="1", stderr="2")]
    assert [wait_ended(service, number)[0]["exitCode"] for number in numbers] == [0, 0, 127]
    variables = dict(line.split("=", 1) for line in (folder / "out").read_text().splitlines())
    assert variables["PWD"] == str(folder) and not [name for name in variables if name.startswith(("OLDPWD", "MESOS_TASK_PREPARE"))]
    assert (folder / "both").read_text() == "bare\nwrong\n"
    assert (folder / "1").read_text() == "" and "no-such-program: not found" in (folder / "2").read_text()
    wait_ended(service, submit(service, "echo more >&2", stdout=str(folder / "both"), appendOutput=True))
    assert (folder / "both").read_text() == "bare\nwrong\nmore\n"


def test_an_element_without_an_executor_is_measured(cluster, master, agent):
    service = Marathon(cluster, master).start()

    def attempt():
        number = submit(service, run={"args": ["dd", "if=/dev/zero", "of=/dev/null", "bs=20M", "count=1", "status=none"], "mem": 64})
        (element,) = wait_ended(service, number)
        assert element["cpuSeconds"] > 0 and 20 < element["maxMem"] < 30
        return (find_sandbox(agent, "Run.%d.*" % number) / "stderr").read_text() == ""

    try_until_quick(attempt)


@pytest.mark.root
def test_paths_are_opened_as_the_user(cluster, master, agent):
    service, closed, opened = Marathon(cluster, master).start(), pathlib.Path(cluster.path("closed")), pathlib.Path(cluster.path("open"))
    closed.mkdir(mode=0o700)
    opened.mkdir()
    opened.chmod(0o777)
    (opened / "roots").write_text("stays")
    (opened / "roots").chmod(0o644)
    numbers = [submit(service, "true", {"user": "nobody"}, **paths)
               for paths in ({"workDir": str(closed)}, {"stdout": str(opened / "roots")}, {"stdout": str(opened / "new")})]
    ends = [wait_ended(service, number)[0] for number in numbers]
    assert ends[0]["message"].endswith("cannot enter %s" % closed) and ends[1]["message"].endswith("cannot write %s/roots" % opened)
    assert (opened / "roots").read_text() == "stays" and (opened / "new").stat().st_uid == pwd.getpwnam("nobody").pw_uid


@pytest.mark.skipif(not hanging_disks.is_possible(), reason="needs root and FUSE")
def test_a_hanging_file_system_stops_only_its_tasks(cluster, master, agent):
    service, disks = Marathon(cluster, master).start(), hanging_disks.Disks(cluster.path("disks"), ["shared"])
    try:
        with disks.hanging("shared"):
            # One after the other: the kernel lets a second one wait for the folder's lock, where no signal reaches it.
            limited = submit(service, "true", {"maxCompletionTime": 1}, stdout=disks.path("shared", "out"))
            assert wait_ended(service, limited)[0]["state"] == "TIMEOUT"
            cancelled = submit(service, "true", workDir=disks.path("shared", "home"))
            wait_for(lambda: disks.is_awaited("shared"), what="a task to hang")
            assert wait_ended(service, submit(service, "true"))[0]["state"] == "COMPLETED"
            assert elements(service, cancelled)[0]["state"] == "RUNNING"
            act(service, cancelled, "cancel")
            assert wait_ended(service, cancelled)[0]["state"] == "CANCELLED"
    finally:
        disks.close()
