# SPDX-License-Identifier: Apache-2.0
"""Submitted runs and arrays on a real cluster. tests/unit/marathon/test_runs.c has their rules."""

import base64
import os
import pathlib
import pwd
import signal

from cli import FAILED, NOT_FOUND, USAGE, Cli
from harness import request, wait_for, wait_for_text
from marathon_service import Marathon
from runs import act, elements, submit, wait_ended

USER = pwd.getpwuid(os.geteuid()).pw_name


def start(cluster, agents=1, **flags):
    master = cluster.start_master()
    for at in range(agents):
        cluster.start_agent(hostname="n%d" % at if agents > 1 else "127.0.0.1")
    folder = pathlib.Path(cluster.path("it's $(here)"))
    folder.mkdir()
    return Marathon(cluster, master, **flags).start(), folder


def test_script_files_and_output(cluster):
    service, folder = start(cluster)
    data = bytes(range(256)) * 800  # more than one variable holds
    script = """#!/bin/sh
echo "$MESOS_JOB_ID $MESOS_JOB_INDEX $MESOS_JOB_ELEMENT_ID $1 $PWD $COLOUR $(env | grep -c PIECE)"
cp "$MESOS_SANDBOX/a b" copy.$MESOS_JOB_INDEX; echo wrong >&2
"""
    number = submit(service, name="fit", array="3-7:2", script=script, workDir=str(folder), stdout="%x-%A_%2a.out", expandArgs=True,
                    files=[{"name": "a b", "base64": base64.b64encode(data).decode()}],
                    run={"args": ["in.{index}"], "env": {"COLOUR": "red", "MESOS_SANDBOX": "/nowhere", "MESOS_JOB_INDEX": "99"}})
    ended = wait_ended(service, number)
    assert [(one["index"], one["state"], one["exitCode"], one["hosts"]) for one in ended] == [
        (index, "COMPLETED", 0, ["127.0.0.1"]) for index in (3, 5, 7)]
    assert (folder / "fit-1_05.out").read_text() == "1 5 2 in.5 %s red 0\nwrong\n" % folder
    assert (folder / "copy.7").read_bytes() == data
    state = cluster.masters[0].state()["frameworks"][0]
    assert {(task["name"], task["user"]) for task in state["completed_tasks"] + state["tasks"]} == {("fit", USER)}


def test_kinds_of_end(cluster):
    service, folder = start(cluster)
    numbers = [submit(service, "exit 7"), submit(service, "kill -KILL $$"), submit(service, "exec sleep 100", {"maxCompletionTime": 1}),
               submit(service, "true", workDir="/not/there"), submit(service, "true", stdout="/not/there/out"),
               submit(service, "test $MESOS_JOB_ATTEMPT = 2", {"restart": {"policy": "ON_FAILURE", "retries": 2, "delaySeconds": 0}})]
    ends = [wait_ended(service, number)[0] for number in numbers]
    assert [(one["state"], one["exitCode"]) for one in ends] == [
        ("FAILED", 7), ("FAILED", 0), ("TIMEOUT", 0), ("FAILED", 126), ("FAILED", 126), ("COMPLETED", 0)]
    assert ends[1]["signal"] == 9 and "message" not in ends[0] and ends[5]["attempt"] == 2
    assert ends[3]["message"].endswith(": cannot enter /not/there") and ends[4]["message"].endswith(": cannot write /not/there/out")


def test_signal_requeue_cancel(cluster):
    service, folder = start(cluster)
    number = submit(service, "trap 'echo got it' USR1; echo attempt $MESOS_JOB_ATTEMPT; while :; do sleep 0.1; done",
                    workDir=str(folder), stdout="out")
    wait_for_text(folder / "out", "attempt 0")
    wait_for(lambda: act(service, number, "signal", signal="USR1"), what="the task to be known as running")
    wait_for_text(folder / "out", "got it")
    assert act(service, number, "requeue") == 1
    wait_for_text(folder / "out", "attempt 1")
    assert (folder / "out").read_text().startswith("attempt 0\ngot it\n")
    assert act(service, number, "cancel", by="ann") == 1
    assert [(one["state"], one["cancelledBy"]) for one in wait_ended(service, number)] == [("CANCELLED", "ann")]


def test_a_signal_reaches_what_outlives_the_first_process(cluster):
    service, folder = start(cluster)
    command = "(trap '' TERM; echo begun; while kill -0 $$; do sleep 0.1; done; echo alone; sleep 1000); true"
    number = submit(service, command, {"taskKillGracePeriodSeconds": 600}, workDir=str(folder), stdout="out")
    wait_for_text(folder / "out", "begun")
    act(service, number, "cancel")
    wait_for_text(folder / "out", "alone")
    assert act(service, number, "signal", signal="KILL", to="all") == 1
    assert [one["state"] for one in wait_ended(service, number)] == ["CANCELLED"]


def test_several_nodes(cluster):
    """Each run needs two of three agents whole. Its ranks wait for each other, so a run with one place would never end."""
    service, folder = start(cluster, agents=3)
    command = ("echo $MESOS_JOB_HOSTS $MESOS_JOB_PORTS $PORT0 > $MESOS_JOB_ID.$MESOS_JOB_RANK; "
               "until [ -s $MESOS_JOB_ID.0 -a -s $MESOS_JOB_ID.1 ]; do sleep 0.05; done")
    numbers = [submit(service, command, {"cpus": 2}, nodes=2, ports=1, workDir=str(folder)) for _ in range(2)]
    first = submit(service, "test $MESOS_JOB_RANK = 0 || sleep 100", nodes=3, endsWith="first")
    for number in numbers:
        element, = wait_ended(service, number)
        assert element["state"] == "COMPLETED" and len(set(element["hosts"])) == 2
        for rank in (0, 1):
            hosts, ports, own = (folder / ("%d.%d" % (number, rank))).read_text().split()
            assert hosts.split(",") == element["hosts"] and ports.split(",")[rank] == own
    assert wait_ended(service, first)[0]["state"] == "COMPLETED"
    # Rank 1 cannot be started, so rank 0 must not run its command.
    cluster.agents[1].send_signal(signal.SIGSTOP)
    number = submit(service, "touch ran", nodes=3, workDir=str(folder))
    wait_for(lambda: [task for task in cluster.masters[0].state()["frameworks"][0]["tasks"]
                      if task["state"] == "TASK_STARTING"][1:], what="two of three tasks to reach their executors")
    act(service, number, "cancel")
    cluster.agents[1].send_signal(signal.SIGCONT)
    assert wait_ended(service, number)[0]["state"] == "CANCELLED"
    assert not (folder / "ran").exists()


def test_who_may_submit(cluster):
    master = cluster.start_master()
    with open(cluster.path("users"), "w", encoding="utf-8") as users:
        users.write("admin a\nann b\nbob c\neve d\n")
    os.chmod(cluster.path("users"), 0o600)
    service = Marathon(cluster, master, http_users=cluster.path("users"), http_writers="admin", http_submitters="ann,bob")
    service.login = "admin:a"
    service.start()

    def ask(login, path, body=None):
        return request("GET" if body is None else "POST", service.address, path, body, login=login)

    assert ask("ann:b", "/v1/runs", {"run": {"cmd": "true"}}).json()["user"] == "ann"
    assert ask("ann:b", "/v1/runs", {"run": {"cmd": "true", "user": "root"}}).status == 403
    assert ask("ann:b", "/v2/apps", {"id": "/a", "cmd": "true"}).status == 403
    assert ask("eve:d", "/v1/runs", {"run": {"cmd": "true"}}).status == 403
    assert ask("admin:a", "/v1/runs", {"run": {"cmd": "true", "user": "bob"}}).json()["number"] == 2
    assert ["definition" in run for run in ask("bob:c", "/v1/runs?embed=definition").json()["runs"]] == [False, True]
    assert [ask("bob:c", "/v1/runs/%d/actions/cancel" % number, {}).status for number in (1, 2)] == [403, 200]
    assert elements(service, 2)[0]["cancelledBy"] == "bob"
    assert "outline" not in ask("eve:d", "/v1/runs/2?embed=summary").json()["summary"]  # she may read it
    for login in ("ann:b", "eve:d"):  # a submitter and a reader see rests and drains, and change neither
        assert ask(login, "/v2/rests").json() == {"rests": []}
        assert "not being drained" in ask(login, "/v2/drains/S0").text
        for method, path in (("DELETE", "/v2/rests/S0"), ("PUT", "/v2/drains/S0"), ("DELETE", "/v2/drains/S0")):
            assert request(method, service.address, path, login=login).status == 403
    assert request("DELETE", service.address, "/v2/rests/S0", login="admin:a").status == 404
    assert [ask(None, path).status for path in ("/v2/rests", "/v2/drains/S0")] == [401, 401]


def test_commands(cluster, monkeypatch):
    service, folder = start(cluster)
    monkeypatch.chdir(folder)
    mesos = Cli(cluster, cluster.masters[0], COLOUR="red")
    (folder / "prog").write_text('#!/bin/sh\ncat "$1" && echo "$2 $COLOUR"\n')
    (folder / "prog").chmod(0o755)
    for index in (0, 2):
        (folder / ("in.%d" % index)).write_text("input %d\n" % index)
    wait_for(lambda: service.get("/v2/info")["frameworkId"], what="the subscription")

    assert mesos("job submit -n 3 --cpus=0.5 --mem=32MB --hold -- ./prog in.$MESOS_JOB_INDEX --") == "1\n"
    assert mesos("job submit -n 3 --after=each:1 --stdout=100%.{index} -- echo {index}") == "4\n"
    assert [(row["RUN"], row["NAME"], row["STATE"]) for row in mesos.rows("job list")] == [("1", "prog", "pending"), ("4", "echo", "pending")]
    mesos("job release 1")
    assert "1_1: failed, exit code 1" in mesos.fails("job wait 1", FAILED, "Job 1: 2 completed, 1 failed")
    mesos.fails("job wait 4 1_0", FAILED, "4_1: cancelled, its condition could not come true")
    assert (folder / "100%.2").read_text() == "2\n"
    assert mesos("job logs 1") == "input 0\n-- red\ninput 2\n-- red\n"
    assert "in.1" in mesos("job logs -e 1 1")
    mesos.fails("job logs 4 -n 1", FAILED, "writes that to the file")
    assert mesos("job runs 1 --state=failed -q") == "1_1\n"
    assert "'in.$MESOS_JOB_INDEX'" in mesos("job info 1")
    (folder / "in.1").write_text("late\n")
    mesos("job requeue 1 --failed")
    assert mesos("job logs -f 1_1") == "late\n-- red\n"
    mesos("job wait 1")

    # Without a shared file system.
    assert mesos("job submit --wait --copy=in.2 -e COLOUR=blue ./prog in.2 x") == "7\n"
    assert mesos("job logs 7") == "input 2\nx blue\n" and "workDir" not in mesos.json("job info 7")

    assert "may have removed $MESOS_JOB_INDEX from 'in.'" in mesos.run("job submit -n 5 --cpus=99 ./prog in.").stderr.decode()
    assert mesos("job cancel 8 -i 1-3") == "Done for 3 tasks\n"
    assert [one["state"] for one in mesos.json("job runs 8")] == ["PENDING"] + 3 * ["CANCELLED"] + ["PENDING"]
    assert mesos("job runs --state=active -q") == "8\n"
    mesos.fails("job submit ./missing", USAGE, "no program")
    mesos.fails("job submit --after=soon true", USAGE, "--after")
    mesos.fails("job submit --after=99 true", FAILED, "there is no job 99")
    mesos.fails("job wait 99", NOT_FOUND, "no job")
