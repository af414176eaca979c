# SPDX-License-Identifier: Apache-2.0
"""JSON with a key twice: a new setting is refused. Every other reader takes it as ever, and warns."""

import json
import os
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from cli import USAGE, Cli
from harness import BIN, ROOT, wait_for
from marathon_service import Marathon

DENIAL = '"view_flags": [{"principals": {"values": ["bob"]}, "flags": {"type": "NONE"}}]'
ACLS = '{%s,\n "view_flags": []}' % DENIAL
REPEAT = "line 2: '%s' is given in line 1 already"


def save(cluster, name, text):
    Path(cluster.path(name)).write_text(text, "utf-8")
    return cluster.path(name)


def wait_named(master, *expected):
    """Waits until the problems name exactly these programs and flags."""
    def find():
        troubles = master.get("/troubles").json()["troubles"]
        return sorted(" ".join(one["values"]) for one in troubles if one["kind"] == "key_repeated")
    wait_for(lambda: find() == sorted(expected), 30, lambda: "%s in %s" % (expected, find()))


@pytest.mark.parametrize("words", ["auth can-i bob view_flags --acls={}", "cluster set master.acls=@{}"], ids=["can-i", "setting"])
def test_the_command_refuses(cluster, master, words):
    Cli(cluster, master).fails(words.format(save(cluster, "file.json", ACLS)), USAGE, REPEAT % "view_flags")


@pytest.mark.parametrize("words, text, key", [
    ("app deploy {}", '{"id": "a", "cmd": "true", "instances": 0, "env": {"A": "1",\n"A": "2"}}', "A"),
    ("app deploy {}", '{"app": {"id": "a", "cmd": "true", "instances": 0, "env": {"A": "1",\n"A": "2"}}}', "A"),
    ("job add {}", '{"id": "a", "run": {"cmd": "true", "cpus": 1, "mem": 32,\n"mem": 64}}', "mem")],
    ids=["app", "wrapped", "job"])
def test_a_definition_gets_one_warning(cluster, master, words, text, key):
    Marathon(cluster, master).start()
    done = Cli(cluster, master).run(words.format(save(cluster, "file.json", text)).split())
    assert done.returncode == 0 and (done.stdout + done.stderr).decode().count(REPEAT % key) == 1, done


def test_a_package_gets_a_warning(cluster, master):
    package = Path(shutil.copytree(ROOT + "/catalogue/zookeeper", cluster.path("catalogue/zookeeper")), "package.json")
    package.write_text('{"title": "Other",\n"title": "Ours",' + package.read_text("utf-8").lstrip()[1:], "utf-8")
    done = Cli(cluster, master).run(["package", "describe", "zookeeper", "--catalogue=" + cluster.path("catalogue")])
    assert done.returncode == 0 and "package.json: " + REPEAT % "title" in done.stderr.decode(), done


def test_daemons_start_as_ever_and_are_named(cluster):
    acls = save(cluster, "acls", '{"view_flags": [],\n%s}' % DENIAL)
    logins = save(cluster, "logins", json.dumps({"credentials": [{"principal": "bob", "secret": "pw"}]}))
    master = cluster.start_master(acls=acls, credentials=logins, authenticate_http_readonly=True, login="bob:pw")
    agent = cluster.start_agent(master, executor_environment_variables='{"A": "first",\n"A": "last"}')
    assert master.get("/flags").status == 403
    assert "--acls: %s: %s" % (acls, REPEAT % "view_flags") in master.read_log()
    assert "--executor_environment_variables: " + REPEAT % "A" in agent.read_log()
    wait_named(master, "mesos-master acls", "mesos-agent executor_environment_variables")

    save(cluster, "acls", "{%s}" % DENIAL)
    save(cluster, "logins", '{"credentials": [{"principal": "bob", "secret": "hunter2",\n"secret": "pw"}]}')
    master.send_signal(signal.SIGHUP)
    wait_named(master, "mesos-master credentials", "mesos-agent executor_environment_variables")
    assert REPEAT % "secret" in master.read_log() and "hunter2" not in master.read_log()


def test_clients_go_on_with_a_warning(cluster, master, agent):
    headers = {"Content-Type": "application/json"}
    answer = master.request("PUT", "/weights", b'[{"role": "a", "weight": 2, "weight": 3}]', headers=headers)
    assert answer.status == 200 and "given twice" in answer.headers.get("Warning", "")
    assert master.get("/weights").json() == [{"role": "a", "weight": 3}]

    done = subprocess.run([os.path.join(BIN, "mesos-execute"), "--master=" + master.address, "--name=t", "--command=test $A = 2",
                           '--env={"A": "1",\n"A": "2"}'], capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0 and "--env: " + REPEAT % "A" in done.stderr, done

    service = Marathon(cluster, master).start()
    answer = service.ask("PUT", "/v2/apps/a", b'{"cmd": "true", "instances": 0, "mem": 32,\n"mem": 64}', headers=headers)
    assert answer.status == 201 and REPEAT % "mem" in answer.headers.get("Warning", "")
