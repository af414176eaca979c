# SPDX-License-Identifier: Apache-2.0
"""A secure cluster's master and agent against admin, member, viewer, agent, task and stranger. ranks_table.py has the table."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

import old_wire
import rights
import rights_agent
import rights_master
from harness import ROOT, Response, Stream, find_port, login_headers, make_task, open_connection, run_cluster
from lib import ranks_table
from lib.ranks_world import LABEL, SECRET, World
from rights_world import call, get
from secure import UIDS, run_secure

cluster = pytest.fixture(run_cluster, scope="module", name="cluster")
secure = pytest.fixture(run_secure, scope="module", name="secure")

# The refused come first, since the others change things.
ASKERS = {"stranger": "stranger", "task": "stranger", "agent": "agent", "viewer": "vic", "member": "ann", "owner": "ann", "admin": "ada"}


class TableWorld(World):
    def daemon(self, process):
        return self.master if process == "master" else self.agent


@pytest.fixture(scope="module", name="world")
def make_world(secure):
    return TableWorld(secure)


# ---- asking where rights_*.py would need its own cluster, or would destroy this one ----

def open_stream(daemon, path, body, login):
    stream = Stream(daemon.address, path, json.dumps(body), {
        "Content-Type": "application/json", "Accept": "application/json", **login_headers(login)})
    text = stream.error_text.encode() if stream.status != 200 else stream.next(10)
    stream.close()
    return Response(stream.status, stream.headers, text)


def subscribe(world, login, _):
    body = {"type": "SUBSCRIBE", "subscribe": {"framework_info": {"user": "ann", "name": "visitor"}}}
    return open_stream(world.master, "/api/v1/scheduler", body, login)


def call_as_framework(kind):
    """With the right stream id. TEARDOWN has a wrong one, which is looked at after the caller."""
    def ask(world, login, whose):
        scheduler = world.frameworks[whose]
        content = {**rights_master.FrameworkCall.CONTENT, "UPDATE_FRAMEWORK": {"framework_info": scheduler.framework}}
        body = {"type": kind, "framework_id": {"value": scheduler.framework_id}}
        if kind in content:
            body[kind.lower()] = content[kind]
        answer = world.master.post("/api/v1/scheduler", body, login=login, headers={
            "Mesos-Stream-Id": "none" if kind == "TEARDOWN" else scheduler.stream_id})
        if kind == "REVIVE" and answer.status == 202:
            scheduler.call("SUPPRESS")
        return answer
    return ask


def name_executor(world, subscribes):
    """One of bob's that has not subscribed yet, or one that has."""
    return {"executor_id": {"value": "hidden-exec" if subscribes else "hidden-task"},
            "framework_id": {"value": world.frameworks["hidden"].framework_id}}


def call_as_executor(kind):
    """From a socket of ann's, since the agent believes a local process of root."""
    def ask(world, login, _):
        body = {"type": kind, **name_executor(world, kind == "SUBSCRIBE")}
        if kind != "HEARTBEAT":
            body[kind.lower()] = rights_agent.ExecutorCall.CONTENT[kind]
        return world.secure.request_plainly(UIDS["ann"], world.agent.address, "POST", "/api/v1/executor", body, login=login)
    return ask


def send_as_driver(path):
    """The same for an executor on libmesos."""
    def ask(world, login, _):
        short = path.rpartition(".")[2]
        content, agent_id = name_executor(world, "egister" in short), {"value": world.agent_id}
        if short == "ExecutorToFrameworkMessage":
            content.update(slave_id=agent_id, data="eA==")
        elif short == "StatusUpdateMessage":
            status = rights_agent.ExecutorCall.CONTENT["UPDATE"]["status"]
            content = {"update": {**content, "slave_id": agent_id, "timestamp": 1, "uuid": status["uuid"], "status": status}}
        return world.secure.request_plainly(UIDS["ann"], world.agent.address, "POST", "/slave(1)" + path, old_wire.encode(short, **content),
                                            login=login, headers={"Libprocess-From": "executor(1)@" + world.master.address})
    return ask


def read_status(world, login, _):
    with contextlib.closing(open_connection(world.master.address, 15)) as connection:
        connection.request("GET", "/dashboard/stream", headers=login_headers(login))
        answer = connection.getresponse()
        return Response(answer.status, answer.headers, b"")


def launch_nested(kind):
    def make(world, whose, _):
        return {"container_id": {"value": kind.lower(), "parent": world.containers[whose]}, "command": {"value": "true"}}
    return call("agent", kind, make)


def find_ask(row):
    path, _, kind = row.name.partition(" ")
    if path == "/api/v1/scheduler":
        return subscribe if kind == "SUBSCRIBE" else call_as_framework(kind)
    if path == "/api/v1/executor":
        return call_as_executor(kind)
    if row.process == "agent" and path.startswith("/mesos.internal."):
        return send_as_driver(path)
    if kind.startswith("LAUNCH_") and "launch_standalone_containers" not in row.rules:
        return launch_nested(kind)
    if row.name == "/dashboard/stream":
        return read_status
    if row.process == "agent":
        return row.ask
    if kind.endswith(("_AGENT", "_GONE")):
        return call("master", kind, lambda *_: {"agent_id": {"value": "none"}})
    return {"/api/v1 TEARDOWN": call("master", kind, lambda *_: {"framework_id": {"value": "none"}}),
            "/teardown": lambda world, login, _: world.master.post("/teardown", "frameworkId=none", login=login),
            "/api/v1 GET_OPERATIONS": call("master", kind)}.get(row.name, row.ask)


def list_asks(process, table):
    """(name, who may, ask) for all rows of the table."""
    old = [row for row in rights.make_rows() if row.process == process]
    for row in old:
        yield row.name, next((table[row.name, rule] for rule in row.rules if (row.name, rule) in table), table[row.name]), find_ask(row)
    for name in sorted({key for key in table if isinstance(key, str)} - {row.name for row in old}):
        yield name, table[name], get(process, name) if name not in ranks_table.POSTED else (
            lambda world, login, _, name=name: world.daemon(process).post(name, ranks_table.POSTED[name], login=login))


def is_refusal(answer, name):
    if name in ("/dashboard/task", "/task-command") and answer.status == 404:
        return True
    return answer.status in (401, 403) or "does not match principal" in answer.text


# ---- programs ----

# The Unix user and the machine.
CALLERS = {"stranger": ("eve", "m1"), "task": ("ann", "a1"), "agent": ("admin", "a1"), "viewer": ("vic", "m1"), "member": ("ann", "m1"),
           "owner": ("ann", "m1"), "admin": ("ada", "m1")}


def run_command(secure, asker, words):
    """Whether it succeeds, and what it prints. `mesos dashboard` succeeds when it has printed its link."""
    who, machine = CALLERS[asker]
    if words != ["mesos", "dashboard"]:
        done = secure.run(who, *words, machine=secure[machine])
        return done.returncode == 0, done.stdout + done.stderr
    with secure.popen(who, *words, machine=secure[machine], stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        printed = ""
        while "http://" not in printed and (line := process.stdout.readline()):
            printed += line
        process.terminate()
    return "http://" in printed, printed


def check_commands(world, table, names):
    wrong = []
    for name, (allowed, words, *errors) in table.items():
        for asker in CALLERS:
            if asker == "owner" and "TASK" not in words.split() or asker == "agent" and allowed == ranks_table.ROOT:
                continue
            whose = "shown" if asker == "owner" else "hidden"
            names.update(TASK=whose + "-task", FRAMEWORK=world.frameworks[whose].framework_id)
            is_done, printed = run_command(world.secure, asker, name.split() + [names.get(word, word) for word in words.split()])
            is_expected = any(re.search(error, printed) for error in errors)
            if asker in allowed:
                is_right = is_done or is_expected
            else:
                is_right = not is_done and (re.search(ranks_table.REFUSED, printed) if "admin" in allowed else is_expected)
            if not is_right or asker != "admin" and (SECRET in printed or LABEL in printed):
                wrong.append("%s, %s: %.600s" % (name, asker, printed))
    assert not wrong, "\n".join(wrong)


def test_every_other_program(world):
    built = {path.stem.replace("_", "-") for path in pathlib.Path(ROOT, "src", "programs").glob("mesos_*.c")}
    assert built == {name.split()[0] for name in ranks_table.PROGRAMS} | {"mesos-" + name for name in ranks_table.NO_CLIENTS.split()}
    task = {**make_task({"value": "true", "user": "root"}, task_id="of-root"), "agent_id": {"value": ""}}
    table = {name: row for name, row in ranks_table.PROGRAMS.items() if name != "mesos-mpirun" or shutil.which("mpiexec.mpich")}
    check_commands(world, table, {"ROOTS_TASK": "--task=" + json.dumps(task), "MASTERS": ",".join([world.master.address] * 2)})


# ---- routes and calls; frameworks hold the offers afterwards ----

@pytest.mark.parametrize("process", ["master", "agent"])
def test_every_route_and_call(world, process):
    table = ranks_table.MASTER if process == "master" else ranks_table.AGENT
    differing = rights.list_names(world, process) ^ {key for key in table if isinstance(key, str)}
    assert not differing, "only the %s or only ranks_table.py has %s" % (process, differing)
    asks = list(list_asks(process, table))
    wrong = []

    def check(asker, name, allowed, ask):
        answer = ask(world, "Bearer " + world.token if asker == "task" else None, "shown" if asker == "owner" else "hidden")
        shows_secret = asker != "admin" and (SECRET in answer.text or LABEL in answer.text)
        if is_refusal(answer, name) == (asker in allowed) or shows_secret:
            wrong.append("%s, %s: %s%d %.200s" % (name, asker, "shows a secret: " * shows_secret, answer.status, answer.text))

    for asker, who in ASKERS.items():
        # A wrong token is answered after a second.
        with world.secure.acting_as(who), concurrent.futures.ThreadPoolExecutor(30 if asker == "task" else 1) as pool:
            list(pool.map(lambda row, asker=asker: check(asker, *row), asks))
    assert not wrong, "\n".join(wrong)


# ---- commands; the last ones end the agent ----

def test_every_command(world):
    secure = world.secure
    known = [command["name"] for command in json.loads(secure.mesos("admin", "help", "-o", "json"))]
    assert {name for name in known if not name.startswith(ranks_table.OF_SERVICE)} == set(ranks_table.COMMANDS)
    backup = secure.cluster.path("open-backup.db")
    secure.mesos("admin", "group", "backup", backup)
    os.chmod(backup, 0o644)
    acls = pathlib.Path(secure.cluster.path("acls.json"))
    acls.write_text("{}", encoding="ascii")
    acls.chmod(0o644)
    names = {"AGENT": world.agent_id, "MASTER": world.master.address, "NOWHERE": "127.0.0.1:%d" % find_port(), "BACKUP": backup,
             "FOLDER": secure["m1"].folder, "WORK_DIR": world.master.flags["work_dir"], "TOKEN": secure.token("agent"),
             "ACLS": str(acls)}
    check_commands(world, {"mesos " + name: row for name, row in ranks_table.COMMANDS.items()}, names)
