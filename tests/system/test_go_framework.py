# SPDX-License-Identifier: Apache-2.0
"""mesos-go: a framework on its scheduler library, and its client of the operator API (go/client.go); a framework and an executor
on its drivers for the old wire (go/drivers.go)."""

import json
import os
import shutil
import subprocess

import pytest

import harness
from harness import wait_for

SOURCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "go")
LIBRARIES = "/usr/share/gocode"  # where Debian has libraries of Go


def build(tmp_path_factory, name):
    """That takes a minute once; Go keeps the parts for later."""
    compiler = shutil.which("go", path=os.environ["PATH"] + ":/usr/local/go/bin")
    assert compiler and os.path.isdir(LIBRARIES + "/src/github.com/mesos/mesos-go"), \
        "This needs Go 1.27, and the package golang-github-mesos-mesos-go-dev, which ./dev test-all installs."
    program = str(tmp_path_factory.mktemp("go") / name)
    result = subprocess.run(
        [compiler, "build", "-gcflags=all=-N -l", "-ldflags=-s -w", "-o", program,
         os.path.join(SOURCES, name + ".go")],
        env={**os.environ, "GO111MODULE": "off", "GOPATH": LIBRARIES, "GOFLAGS": "", "CGO_ENABLED": "0"},
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        timeout=1500 * harness.PATIENCE, check=False)
    assert result.returncode == 0, result.stdout
    return program


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    return build(tmp_path_factory, "client")


@pytest.fixture(scope="module")
def drivers(tmp_path_factory):
    return build(tmp_path_factory, "drivers")


@pytest.mark.parametrize("media", ["protobuf", "json"])
def test_mesos_go(cluster, master, agent, client, media):
    process = cluster.popen([client, master.address, media], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    output = process.communicate(timeout=60 * harness.PATIENCE)[0]
    assert process.returncode == 0, output
    said = {}
    for what, content in map(json.loads, output.splitlines()):
        said.setdefault(what, []).append(content)
    assert "error" not in said, output

    def states(task_id, is_answer=False):
        return [u["state"] for u in said["update"] if (u["id"], u["answer"]) == (task_id, is_answer)]

    assert states("short") == ["TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"]
    assert states("long") == ["TASK_STARTING", "TASK_RUNNING", "TASK_KILLED"]
    assert states("long", is_answer=True) == ["TASK_RUNNING"]
    with open(os.path.join(cluster.sandbox(agent, said["subscribed"][0], "short"), "stdout"), encoding="utf-8") as file:
        assert file.read() == "from go\n"

    assert said["version"] == ["1.11.0"]
    assert said["agent"] == [{"id": agent.state()["id"], "active": True}]
    assert said["framework"] == ["go-framework"]
    assert sorted((t["id"], t["state"]) for t in said["completed"]) == [("long", "TASK_KILLED"), ("short", "TASK_FINISHED")]
    assert said["seen"][0] == "SUBSCRIBED" and said["seen"].count("TASK_ADDED") == 2
    done = wait_for(lambda: master.state()["completed_frameworks"])
    assert [f["name"] for f in done] == ["go-framework"]


def test_drivers_of_the_old_wire(cluster, master, agent, drivers):
    process = cluster.popen([drivers, master.address], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                            env={**os.environ, "LIBPROCESS_IP": "127.0.0.1", "TMPDIR": cluster.directory})
    output = process.communicate(timeout=60 * harness.PATIENCE)[0]
    said = [json.loads(line) for line in output.splitlines()]
    assert said[0][0] == "registered" and said[0][1][1] == "master@" + master.address, output
    assert [content[1:] for what, content in said if what == "update" and content[0] == "echo"] == [
        ["TASK_RUNNING", False], ["TASK_FINISHED", False]]
    assert [content[1:] for what, content in said if what == "update" and content[0] == "long"] == [
        ["TASK_RUNNING", False], ["TASK_RUNNING", True], ["TASK_KILLED", False]]
    assert [content for what, content in said if what == "message"] == [["hello"], ["and back"]]
    assert said[-1] == ["joined", ["DRIVER_STOPPED", "<nil>"]]
    done = wait_for(lambda: master.state()["completed_frameworks"])
    assert [f["name"] for f in done] == ["go-drivers"]


def test_an_executor_of_the_old_wire_outlives_its_agent(cluster, master, agent, drivers):
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=60)
    executor = {"type": "CUSTOM", "executor_id": {"value": "go"}, "command": {"value": "exec " + drivers}}
    task = harness.make_task(executor=executor, task_id="long")
    scheduler.launch(scheduler.wait_offer(), [task], 0)
    scheduler.wait_update("long", "TASK_RUNNING")
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    scheduler.kill("long")
    assert scheduler.wait_end("long")["state"] == "TASK_KILLED"
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, "go"), "stdout"), encoding="utf-8") as file:
        events = [json.loads(line)[0] for line in file]
    # The driver says "disconnected" only if it notices the agent's end before the new one calls.
    assert [event for event in events if event != "disconnected"][:2] == ["registered", "reregistered"]
