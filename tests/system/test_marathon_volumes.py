# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon: data that stay with their app, secrets, and apps in roles of their own."""

import json
import os
import signal
import time

import pytest

from harness import ROOT, find_task_ports, wait_for
from marathon_service import Marathon

APP = {"id": "/db", "cpus": 0.1, "mem": 32, "cmd": "echo $$ > data/pid; echo started >> data/log; exec sleep 1000", "backoffSeconds": 0,
       "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}}


@pytest.fixture
def agents(cluster, master):
    return [cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
            for _ in range(2)]


@pytest.fixture
def marathon(cluster, master, agents):
    one = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon").start()
    yield one
    print(one.read_log())  # pytest shows it beside a failure


def folder(agents, volume):
    """Where the volume lies, on whichever agent; None: nowhere."""
    for agent in agents:
        path = os.path.join(agent.flags["work_dir"], "volumes", "roles", "eng", volume["persistenceId"])
        if os.path.isdir(path):
            return path
    return None


def read(path, name):
    with open(os.path.join(path, name), encoding="utf-8") as file:
        return file.read()


def reserved(master):
    return [agent["reserved_resources"] for agent in master.get("/slaves").json()["slaves"] if agent["reserved_resources"]]


def running(marathon):
    return [task for task in marathon.tasks("db") if task["state"] == "TASK_RUNNING"]


def test_a_file_that_stays(marathon, master, agents):
    """It outlives its task, its agent, the service, an upgrade and scaling to nothing; it goes with its app."""
    marathon.change("POST", "/v2/apps", APP, 201)
    volume = marathon.tasks("db")[0]["localVolumes"][0]
    assert volume["runSpecId"] == "/db" and volume["containerPath"] == "data"
    path = wait_for(lambda: folder(agents, volume))
    wait_for(lambda: os.path.exists(os.path.join(path, "log")) and read(path, "log") == "started\n", what="the file")

    def starts_again(count):
        wait_for(lambda: read(path, "log") == "started\n" * count and len(running(marathon)) == 1, 30, "start %d" % count)
        assert running(marathon)[0]["localVolumes"] == [volume]

    os.kill(int(read(path, "pid")), signal.SIGKILL)
    starts_again(2)
    for agent in agents:
        agent.kill()
    marathon.kill()
    for agent in agents:
        agent.restart()
    marathon.start()
    wait_for(lambda: len(running(marathon)) == 1, 30)
    os.kill(int(read(path, "pid")), signal.SIGKILL)
    starts_again(3)
    marathon.change("PUT", "/v2/apps/db", {"env": {"A": "1"}})
    starts_again(4)
    marathon.change("PUT", "/v2/apps/db", {"instances": 0})
    assert reserved(master)
    marathon.change("PUT", "/v2/apps/db", {"instances": 1})
    starts_again(5)
    marathon.change("PUT", "/v2/apps/db", {"cpus": 0.05, "mem": 96})
    starts_again(6)

    marathon.change("DELETE", "/v2/apps/db")
    wait_for(lambda: not reserved(master) and not os.path.exists(path), 30, "the volume to go")


def test_killed_on_the_way(marathon, master):
    """The service is killed at moments between its steps; in the end nothing stays reserved."""
    for pause in (0, 0.02, 0.05, 0.1, 0.3):
        answer = marathon.ask("POST", "/v2/apps", APP)
        assert answer.status == 201
        time.sleep(pause)
        marathon.kill()
        marathon.start()
        marathon.wait_done(answer.headers["Marathon-Deployment-Id"], 60)
        assert len(running(marathon)) == 1
        answer = marathon.ask("DELETE", "/v2/apps/db")
        marathon.kill()
        marathon.start()
        wait_for(lambda: not reserved(master), 60, "what was reserved")


def test_secrets(cluster, master):
    """The agent finds it; the service shows its name alone."""
    os.makedirs(cluster.path("secrets", "db"))
    with open(cluster.path("secrets", "db", "password"), "w", encoding="utf-8") as file:
        file.write("hunter2\n")
    resolver = os.path.join(ROOT, "packaging", "secrets", "secrets-from-files")
    cluster.start_agent(master, secret_resolver=resolver, environment={"MESOS_SECRETS": cluster.path("secrets")},
                        resources="cpus:2;mem:1024;disk:1024;ports:[31000-31099]")
    marathon = Marathon(cluster, master, enable_features="secrets").start()
    app = {"id": "a", "cmd": 'test "$PASSWORD" = "$(cat %s)" && exec sleep 1000' % cluster.path("secrets", "db", "password"), "cpus": 0.1, "mem": 32,
           "secrets": {"pw": {"source": "db/password"}}, "env": {"PASSWORD": {"secret": "pw"}}}
    marathon.change("POST", "/v2/apps", app, 201)
    shown = marathon.get("/v2/apps/a")["app"]
    assert shown["env"] == app["env"] and "lastTaskFailure" not in shown and "hunter2" not in str(shown)


def test_roles(marathon, master):
    """One framework with the roles that its apps need."""
    def roles():
        return [sorted(framework["roles"]) for framework in master.state()["frameworks"]]
    app = {"id": "/dev/web", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "role": "dev"}
    marathon.change("POST", "/v2/apps", app, 201)
    assert roles() == [["dev", "eng"]]
    assert master.state()["frameworks"][0]["tasks"][0]["role"] == marathon.tasks("dev/web")[0]["role"] == "dev"
    marathon.change("DELETE", "/v2/apps/dev/web")
    wait_for(lambda: roles() == [["eng"]])


@pytest.mark.root
def test_a_secret_as_a_file(cluster, master):
    os.makedirs(cluster.path("secrets"))
    with open(cluster.path("secrets", "key"), "w", encoding="utf-8") as file:
        file.write("hunter2\n")
    cluster.start_agent(master, secret_resolver=os.path.join(ROOT, "packaging", "secrets", "secrets-from-files"),
                        environment={"MESOS_SECRETS": cluster.path("secrets")}, launcher="linux",
                        isolation="filesystem/linux,volume/secret", resources="cpus:2;mem:1024;disk:1024;ports:[31000-31099]")
    marathon = Marathon(cluster, master).start()
    marathon.change("POST", "/v2/apps", {
        "id": "a", "cmd": 'test "$(cat tls/key.pem)" = "$(cat %s)" && exec sleep 1000' % cluster.path("secrets", "key"),
        "cpus": 0.1, "mem": 32, "secrets": {"k": {"source": "key"}},
        "container": {"type": "MESOS", "volumes": [{"containerPath": "tls/key.pem", "secret": "k"}]}}, 201)
    assert "lastTaskFailure" not in marathon.get("/v2/apps/a")["app"]


def test_a_disk_of_its_own(cluster, master):
    """A part of another disk than the agent's work directory is on."""
    disk = cluster.path("disk")
    os.makedirs(disk)
    resources = [{"name": name, "type": "SCALAR", "scalar": {"value": value}} for name, value in (("cpus", 2), ("mem", 1024), ("disk", 100))]
    resources.append({"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 31000, "end": 31099}]}})
    resources.append({"name": "disk", "type": "SCALAR", "scalar": {"value": 500}, "disk": {"source": {"type": "PATH", "path": {"root": disk}}}})
    cluster.start_agent(master, resources=json.dumps(resources))
    marathon = Marathon(cluster, master, mesos_role="eng").start()
    volume = {"containerPath": "data", "persistent": {"size": 200, "type": "path", "constraints": [["path", "LIKE", ".*/disk"]]}}
    marathon.change("POST", "/v2/apps", {**APP, "container": {"type": "MESOS", "volumes": [volume]}}, 201)
    name = marathon.tasks("db")[0]["localVolumes"][0]["persistenceId"]
    path = os.path.join(disk, "volumes", "roles", "eng", name)
    wait_for(lambda: os.path.exists(os.path.join(path, "log")), what="the file on that disk")
    marathon.change("DELETE", "/v2/apps/db")
    wait_for(lambda: not reserved(master) and not os.path.exists(path), 30, "the volume to go")


def test_a_reservation_that_is_refused(cluster):
    """The app says why, until the operator allows it."""
    rule = {"reserve_resources": [{"principals": {"values": ["marathon"]}, "roles": {"type": "NONE"}}]}
    master = cluster.start_master(acls=json.dumps(rule))
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[31000-31099]")
    marathon = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon").start()
    answer = marathon.ask("POST", "/v2/apps", APP)
    failure = wait_for(lambda: marathon.get("/v2/apps/db")["app"].get("lastTaskFailure"), 20)
    assert "not authorized" in failure["message"].lower() and failure["state"] == "TASK_ERROR", failure
    master.stop()
    master.flags["acls"] = "{}"
    master.restart()
    marathon.wait_done(answer.headers["Marathon-Deployment-Id"], 60)
    assert len(running(marathon)) == 1
