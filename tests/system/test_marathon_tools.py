# SPDX-License-Identifier: Apache-2.0
"""Two command lines that were made for Marathon, both from PyPI: `dcos marathon`, and `marathon` of the package marathon-cli."""

import contextlib
import json
import os
import re
import subprocess
import sys

import pytest

import official
from harness import ROOT, find_port, wait_for
from marathon_service import Marathon

DCOS = os.path.join(ROOT, ".venv", "dcos")
MARATHON_CLI = os.path.join(official.HOME, "marathon-cli")
APP = {"cmd": "sleep 1000", "cpus": 0.1, "mem": 32}

# It was written for Python 3.5, so the names that later Pythons have dropped are put back first.
LOAD_DCOS = """
import collections, collections.abc, warnings
warnings.simplefilter("ignore")
import setuptools  # it has distutils
for name in ("Mapping", "MutableMapping", "Sequence"):
    setattr(collections, name, getattr(collections.abc, name))
import dcoscli.subcommand
dcoscli.subcommand._default_modules()
from dcoscli.main import main
"""
LOAD_MARATHON_CLI = """
import jinja2, pretty_json, requests
from marathon_cli import main
"""
# Runs main() in a child for each line of the input, so that the program is imported only once.
DRIVER = """
import json, os, sys
for line in iter(sys.stdin.readline, ""):
    if os.fork() == 0:
        sys.argv = [str(word) for word in json.loads(line)]
        os.dup2(os.open("in", os.O_RDONLY), 0)
        os.dup2(os.open("out", os.O_WRONLY | os.O_CREAT | os.O_TRUNC), 1)
        os.dup2(1, 2)
        sys.exit(main())
    os.write(1, b"%d\\n" % os.wait()[1])
"""


@pytest.fixture
def marathon(cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[31000-31099]")
    one = Marathon(cluster, master, dns_port=find_port()).start()
    yield one
    print(one.read_log())  # pytest shows it beside a failure


def settle(marathon):
    wait_for(lambda: not marathon.get("/v2/deployments"), 30, "the deployments")


def running(marathon, app):
    return {task["id"] for task in marathon.tasks(app) if task["state"] == "TASK_RUNNING"}


@contextlib.contextmanager
def drive(cluster, marathon, python, load, name, variables):
    """Yields a function that runs one command, waits for its deployment, and returns its output."""
    def run(words, given=None, settles=True):
        with open(cluster.path("in"), "w", encoding="utf-8") as file:
            file.write(json.dumps(given) if given else "")
        print(json.dumps(name.split() + words.split()), file=driver.stdin, flush=True)
        status = driver.stdout.readline()
        assert status, "the program did not load"
        with open(cluster.path("out"), encoding="utf-8") as file:
            text = file.read()
        assert status == "0\n" and "Traceback" not in text, (words, text)
        if settles:
            settle(marathon)
        return text

    with subprocess.Popen([python, "-c", load + DRIVER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=cluster.directory,
                          env={**os.environ, "HOME": cluster.directory, **variables}) as driver:
        yield run


@pytest.fixture
def dcos(cluster, marathon):
    if not os.path.isdir(DCOS):
        pytest.skip("dcoscli is not installed")
    os.makedirs(cluster.path("dcos"))
    with open(os.open(cluster.path("dcos", "dcos.toml"), os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
        file.write('[core]\ndcos_url = "http://{0}/"\nreporting = false\ntimeout = 60\n[marathon]\nurl = "http://{0}/"\n'.format(marathon.address))
    with drive(cluster, marathon, sys.executable, LOAD_DCOS, "dcos marathon", {"PYTHONPATH": DCOS, "DCOS_DIR": cluster.path("dcos")}) as run:
        yield run


@pytest.fixture
def marathon_cli(cluster, marathon):
    if official.find_python() is None or not os.path.isdir(MARATHON_CLI):
        pytest.skip("marathon-cli needs Python 2.7")
    with drive(cluster, marathon, official.find_python(), LOAD_MARATHON_CLI, "marathon",
               {"PYTHONPATH": MARATHON_CLI, "MARATHON_URL": "http://" + marathon.address, "SPY_LOG_LEVEL": "ERROR", "MARATHON_USER": "user",
                "MARATHON_PASSWORD": "none"}) as run:
        yield run


def test_dcos_with_apps(marathon, dcos):
    """An id without its first slash is how people type it, and `app start` puts that into the body."""
    assert json.loads(dcos("about"))["name"] == "marathon"
    dcos("app add", {**APP, "id": "shop/web", "instances": 0})
    dcos("app start shop/web 2")
    assert '[1x]: "pong"' in dcos("ping") and json.loads(dcos("plugin list --json")) == {"plugins": []}
    assert json.loads(dcos("leader show --json")) == {"host": "marathon.mesos.", "ip": "127.0.0.1"}
    first = running(marathon, "shop/web")
    assert len(first) == 2 and re.search(r"/shop/web +32(\.0)? +0.1 +2/2", dcos("app list"))
    dcos("app update shop/web mem=48")
    shown = json.loads(dcos("app show shop/web"))
    assert shown["mem"] == 48 and not first & running(marathon, "shop/web")
    assert len(json.loads(dcos("app version list shop/web"))) == 3
    assert json.loads(dcos("app show --app-version=-1 shop/web"))["mem"] == 32
    dcos("app restart shop/web")
    one, two = running(marathon, "shop/web")
    assert one in dcos("task list shop/web") and json.loads(dcos("task show " + one))["appId"] == "/shop/web"
    dcos("task kill --scale " + one)
    assert two in dcos("task stop " + two)
    wait_for(lambda: running(marathon, "shop/web") - {two}, 20, "another task")
    assert "Killed tasks" in dcos("app kill shop/web")
    dcos("app stop shop/web")
    assert not running(marathon, "shop/web")
    dcos("app remove shop/web")
    assert marathon.get("/v2/apps") == {"apps": []}


def test_dcos_with_deployments_groups_and_pods(marathon, dcos):
    for end in ("rollback", "stop"):
        deployment = dcos("app add", {**APP, "id": "/large", "cpus": 99}, settles=False).split()[-1]
        if end == "rollback":
            wait_for(lambda: marathon.get("/v2/queue")["queue"][0]["processedOffersSummary"]["unusedOffersCount"], 20, "an offer")
            for words, part in (("deployment list", deployment), ("deployment watch --max-count=1 " + deployment, "/large"), ("debug list", "/large"),
                                ("debug summary /large", "CPUS"), ("debug details /large", "127.0.0.1")):
                assert part in dcos(words, settles=False)
        dcos("deployment %s %s" % (end, deployment))
        assert len(marathon.get("/v2/apps")["apps"]) == (end == "stop")
    dcos("app remove /large")

    dcos("group add", {"id": "eu/shop", "apps": [{**APP, "id": "db"}]})
    dcos("group scale eu/shop 2")
    assert len(running(marathon, "eu/shop/db")) == 2 and "/eu/shop" in dcos("group list")
    dcos("group update eu/shop", {"id": "eu/shop", "apps": [{**APP, "id": "cache"}]})
    assert [app["id"] for app in json.loads(dcos("group show eu/shop"))["apps"]] == ["/eu/shop/cache"]
    dcos("group remove eu")
    assert marathon.get("/v2/apps") == {"apps": []}

    pod = {"id": "/eu/pod", "containers": [{"name": "a", "exec": {"command": {"shell": "sleep 1000"}}, "resources": {"cpus": 0.1, "mem": 32}}]}
    dcos("pod add", pod)
    dcos("pod update eu/pod", {**pod, "scaling": {"kind": "fixed", "instances": 2}})
    assert re.search(r"/eu/pod +2 ", dcos("pod list"))
    instance = json.loads(dcos("pod show eu/pod"))["instances"][0]["id"]
    dcos("pod kill eu/pod " + instance)
    dcos("pod remove eu/pod")
    assert marathon.get("/v2/pods") == []


def test_marathon_cli(cluster, marathon, marathon_cli):
    def run(*words):
        text = marathon_cli(" ".join(words))
        assert '"message"' not in text, (words, text)  # it prints an error like any answer, and ends with 0
        return text

    with open(cluster.path("app.json.j2"), "w", encoding="utf-8") as file:
        file.write('{"id": "{{ app_id }}", "cmd": "sleep {{ seconds }}", "cpus": 0.1, "mem": 32}')
    for words in (["seconds=1000"], ["--force", "seconds=2000"]):
        assert "deploymentId" in run("put-app", "shop/web", "app.json.j2", *words)
    assert "sleep 2000" in run("apps", "shop/web") and "/shop/web" in run("app-ids") and '"count": 2' in run("app-versions", "shop/web")
    for words in (["restart-app", "shop/web"], ["delete-app-tasks", "shop/web"], ["delete-tasks", None]):
        task, = running(marathon, "shop/web")
        run(*(word or task for word in words))
        wait_for(lambda: running(marathon, "shop/web") - {task}, 20, "another task")
    task, = running(marathon, "shop/web")
    assert task in run("app-tasks", "shop/web") and task in run("tasks")
    for command, part in (("ping", "pong"), ("info", "frameworkId"), ("leader", marathon.address), ("groups", "/shop"), ("queue", "queue"),
                          ("deployments", "[]"), ("plugins", "plugins"), ("metrics", "gauges")):
        assert part in run(command)
    run("delete-app", "shop/web")
    assert marathon.get("/v2/apps") == {"apps": []}
