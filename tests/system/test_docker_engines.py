# SPDX-License-Identifier: Apache-2.0
"""Containers of type DOCKER in real engines, which the tests start for themselves (docker_engine.py). test_docker.py has
what does not need one."""

import base64
import json
import os
import signal

import pytest

import docker_engine
import harness
import netns
from cli import Cli
from harness import make_task, wait_for
from marathon_service import Marathon
from test_docker import docker, own_id, start
from test_marathon_forms import keeps_data

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="engines need root")


# For tests of what both have in common, one will do.
docker_alone = pytest.mark.parametrize("engine", [docker_engine.Docker], indirect=True, ids=["docker"])


@pytest.fixture(scope="module", params=[docker_engine.Docker, docker_engine.Podman], ids=["docker", "podman"])
def engine(request, tmp_path_factory):
    """The test and all that it starts live in a network of their own as long as the engine does."""
    if not request.param.is_there() or not netns.is_possible():
        pytest.skip("there is no such engine here, or no namespaces for it")
    with netns.Network():
        one = request.param(str(tmp_path_factory.mktemp("engine") / "place"))
        yield one
        one.close()


@pytest.fixture(autouse=True)
def tidy(engine, cluster):
    """Podman clears up behind each container, in its own time."""
    yield
    harness.leftovers.wait_until_gone(lambda: [c for c in harness.leftovers.find_descendants().values() if c.split(" ")[0].endswith(("conmon", "podman"))], 30)


@pytest.fixture
def agent(engine, cluster, master):
    """As an agent of root is by default; test_docker.py has the posix launcher."""
    flags = {"launcher": "linux", "isolation": "cgroups/cpu,cgroups/mem"} if harness.leftovers.has_cgroups() else {}
    return cluster.start_agent(master, browse_volumes="true", **flags, **engine.flags)


def read_output(cluster, agent, scheduler, task_id, name="stdout"):
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, task_id), name), encoding="utf-8") as file:
        return file.read()


def name_of(status):
    return "mesos-" + status["container_status"]["container_id"]["value"]


def test_a_task(cluster, agent, scheduler, engine):
    command = {"value": "echo $A; pwd; cat /of/x; echo more >$MESOS_SANDBOX/file; echo err >&2; exit 3",
               "environment": {"variables": [{"name": "A", "value": "a 'b' \"c\""}]}}
    folder = cluster.path("host")
    os.mkdir(folder)
    with open(folder + "/x", "w", encoding="utf-8") as file:
        file.write("host's\n")
    task_id = start(scheduler, command, docker("busybox", volumes=[{"mode": "RO", "container_path": "/of", "host_path": folder}]))
    end = scheduler.wait_end(task_id, 60)
    assert (end["state"], end["message"]) == ("TASK_FAILED", "Container exited with status 3"), end
    assert scheduler.states_of(task_id)[-2:] == ["TASK_RUNNING", "TASK_FAILED"]
    assert read_output(cluster, agent, scheduler, task_id) == "a 'b' \"c\"\n/\nhost's\n"
    assert "err\n" in read_output(cluster, agent, scheduler, task_id, "stderr")
    assert read_output(cluster, agent, scheduler, task_id, "file") == "more\n"
    # The image's own command, and one that it lacks.
    task_id = start(scheduler, {"shell": False}, docker("busybox"))
    assert scheduler.wait_end(task_id, 60)["state"] == "TASK_FINISHED"
    assert read_output(cluster, agent, scheduler, task_id) == "of the image\n"
    end = scheduler.wait_end(start(scheduler, {"shell": False, "value": "nosuch"}, docker("busybox")), 60)
    assert end["state"] == "TASK_FAILED" and "nosuch" in end["message"], end
    end = scheduler.wait_end(start(scheduler, "true", docker("localhost:1/none")), 60)
    assert end["state"] == "TASK_FAILED" and "Failed to pull the image 'localhost:1/none': " in end["message"], end


@docker_alone
def test_its_network_and_checks(agent, scheduler, engine):
    """What listens on the container's own loopback alone is found there."""
    check = {"type": "HTTP", "http": {"port": 8080, "path": "/page", "scheme": "http"}, "delay_seconds": 0, "interval_seconds": 0.1,
             "grace_period_seconds": 60, "consecutive_failures": 1}
    task_id = start(scheduler, "cd /tmp; touch page; httpd -f -p 127.0.0.1:8080 -h /tmp", docker("busybox", network="NONE"), health_check=check)
    running = scheduler.wait_update(task_id, "TASK_RUNNING", 60)
    assert json.loads(base64.b64decode(running["data"]))[0]["State"]["Running"]
    scheduler.wait("UPDATE", lambda e: e["update"]["status"].get("healthy"), 60)
    scheduler.kill(task_id, 0)
    assert scheduler.wait_end(task_id, 60)["state"] == "TASK_KILLED"


@docker_alone
def test_looks_that_hang(agent, scheduler, engine):
    """What they started does not stay in the container."""
    check = {"type": "COMMAND", "command": {"command": {"value": "sleep 1234"}}, "delay_seconds": 0, "interval_seconds": 0.1, "timeout_seconds": 1}
    task_id = start(scheduler, "sleep 1000", docker("busybox"), check=check)
    name = name_of(scheduler.wait_update(task_id, "TASK_RUNNING", 60))
    for _ in range(3):
        wait_for(lambda: "sleep 1234" in engine("top", name), 30, "a look")
        wait_for(lambda: "sleep 1234" not in engine("top", name), 30, "its end")
    scheduler.kill(task_id, 0)
    assert scheduler.wait_end(task_id, 60)["state"] == "TASK_KILLED"


@docker_alone
def test_a_bridge(agent, scheduler, engine):
    task_id = start(scheduler, "sleep 1000", docker("busybox", network="BRIDGE", hostname="box"))
    running = scheduler.wait_update(task_id, "TASK_RUNNING", 60)
    [network] = running["container_status"]["network_infos"]
    assert network["ip_addresses"][0]["ip_address"].startswith(("172.", "10.")), network
    scheduler.kill(task_id, 0)
    assert scheduler.wait_end(task_id, 60)["state"] == "TASK_KILLED"


@docker_alone
def test_grace_and_memory(agent, scheduler, engine):
    task_id = start(scheduler, "trap 'exit 9' TERM; while :; do sleep 0.05; done", docker("busybox"))
    running = scheduler.wait_update(task_id, "TASK_RUNNING", 60)
    if harness.leftovers.has_cgroups():
        change = {"container_id": running["container_status"]["container_id"], "memory_limit": {"value": 100}}
        assert agent.post("/api/v1", {"type": "UPDATE_CONTAINER_MEMORY_LIMIT", "update_container_memory_limit": change}).status == 200
        wait_for(lambda: int(engine("inspect", "--format={{.HostConfig.Memory}}", name_of(running))) == 100 << 20, 30, "the limit")
    scheduler.kill(task_id, 30)
    end = scheduler.wait_end(task_id, 60)
    assert (end["state"], end["message"]) == ("TASK_KILLED", "Container exited with status 9")
    if not harness.leftovers.has_cgroups():
        return
    end = scheduler.wait_end(start(scheduler, "sleep 1; x=x; while :; do x=$x$x; done", docker("busybox", parameters=[
        {"key": "memory-swap", "value": "32m"}])), 60)
    # The engine does not see it on every machine, as where others have mounted further hierarchies of cgroups.
    is_told = engine("inspect", "--format={{.State.OOMKilled}}", name_of(end)).strip() == "true"
    assert end["state"] == "TASK_FAILED" and (end.get("reason") == "REASON_CONTAINER_LIMITATION_MEMORY") == is_told, end


def test_a_shell_in_it(cluster, master, agent, scheduler, engine):
    task_id = start(scheduler, "touch /of-the-container; sleep 1000", docker("busybox"))
    scheduler.wait_update(task_id, "TASK_RUNNING", 60)
    cli = Cli(cluster, master)
    assert cli(["task", "exec", task_id, "ls", "/of-the-container"]) == "/of-the-container\n"
    assert cli.run(["task", "exec", task_id, "sh", "-c", "exit 5"]).returncode == 5
    scheduler.kill(task_id, 0)
    assert scheduler.wait_end(task_id, 60)["state"] == "TASK_KILLED"
    # One that has a terminal itself.
    task_id = start(scheduler, "[ -t 0 ] && echo a terminal", docker("busybox", tty_info={}))
    assert scheduler.wait_end(task_id, 60)["state"] == "TASK_FINISHED"
    assert "a terminal" in read_output(cluster, agent, scheduler, task_id)


def test_agents_come_and_go(cluster, master, agent, scheduler, engine):
    """A task of a framework that checkpoints goes on without its agent; others end with it, whatever killed it."""
    lost = start(scheduler, "sleep 1000", docker("busybox"), refuse_seconds=1000)
    other = name_of(scheduler.wait_update(lost, "TASK_RUNNING", 60))
    keeper = cluster.scheduler(master, checkpoint=True, failover_timeout=60)
    kept = start(keeper, "echo up; sleep 1000", docker("busybox"))
    name = name_of(keeper.wait_update(kept, "TASK_RUNNING", 60))
    assert {name, other} <= set(engine.names())
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    wait_for(lambda: engine.names() == [name], 30, "the other container to go")
    if harness.leftovers.has_cgroups():
        [used] = agent.get("/monitor/statistics").json()
        assert used["statistics"]["mem_rss_bytes"] > 0 and "cpus_user_time_secs" in used["statistics"]
    keeper.kill(kept, 0)
    assert keeper.wait_end(kept, 60)["state"] == "TASK_KILLED"


@pytest.mark.parametrize("engine", [docker_engine.Podman], indirect=True, ids=["podman"])
def test_a_container_whose_stop_was_broken_off(agent, scheduler, engine):
    task_id = start(scheduler, "trap '' TERM; sleep 1000", docker("busybox"))
    name = name_of(scheduler.wait_update(task_id, "TASK_RUNNING", 60))
    pid = int(engine("inspect", "--format={{.State.Pid}}", name))
    scheduler.kill(task_id, 1000)
    wait_for(lambda: "stopping" in engine("inspect", "--format={{.State.Status}}", name), 30, "the stop to begin")
    os.kill(next(pid for pid, command in harness.leftovers.find_descendants().items()
                 if "mesos-docker-executor" in command and "mesos-containerizer" not in command), signal.SIGKILL)
    wait_for(lambda: not harness.is_running(pid) and name not in engine.names("-a"), 30, "the container to go")


@docker_alone
def test_a_killed_executor_takes_its_container_along(agent, scheduler, engine):
    task_id = start(scheduler, "sleep 1000", docker("busybox"))
    running = scheduler.wait_update(task_id, "TASK_RUNNING", 60)
    executor = next(pid for pid, command in harness.leftovers.find_descendants().items()
                    if "mesos-docker-executor" in command and "mesos-containerizer" not in command)
    os.kill(executor, signal.SIGKILL)
    assert scheduler.wait_end(task_id, 60)["state"] == "TASK_FAILED"
    wait_for(lambda: name_of(running) not in engine.names("-a"), 30, "the container to go")


@docker_alone
def test_what_nobody_knows_any_more(cluster, master, agent, scheduler, engine):
    """Agent and executor are killed at once; and a container has come back that the agent's files do not tell of."""
    lost = start(scheduler, "sleep 1000", docker("busybox"))
    name = name_of(scheduler.wait_update(lost, "TASK_RUNNING", 60))
    agent.kill()
    for pid, command in harness.leftovers.find_descendants().items():
        if "mesos-docker-executor" in command or "mesos-containerizer" in command:
            os.kill(pid, signal.SIGKILL)
    place = os.path.realpath(agent.flags["work_dir"])
    engine("run", "-d", "--name=mesos-old", "--label=mesos.agent=" + own_id(agent), "busybox", "sleep", "1000")
    os.makedirs(place + "/slaves/a/frameworks/f/executors/e/runs/of-an-earlier-release")
    engine("run", "-d", "--name=mesos-of-an-earlier-release", "--label=mesos.agent=" + place, "busybox", "sleep", "1000")
    engine("run", "-d", "--name=mesos-another-s", "--label=mesos.agent=%s-2" % place, "busybox", "sleep", "1000")
    agent.restart()
    wait_for(lambda: not {name, "mesos-old", "mesos-of-an-earlier-release"} & set(engine.names("-a")), 30, "the lost ones to go")
    assert engine.names() == ["mesos-another-s"]
    engine("rm", "-f", "mesos-another-s")


@docker_alone
def test_an_engine_that_is_started_anew(cluster, agent, scheduler, engine):
    """Its containers go on (live-restore), and so do their tasks."""
    task_id = start(scheduler, "sleep 1000", docker("busybox"))
    scheduler.wait_update(task_id, "TASK_RUNNING", 60)
    engine.stop()
    engine.start()
    cluster.before.update({engine.process.pid: "dockerd", **harness.leftovers.find_descendants(engine.process.pid)})
    wait_for(lambda: "goes on" in read_output(cluster, agent, scheduler, task_id, "stderr"), 30, "the executor to find it")
    assert scheduler.states_of(task_id)[-1] == "TASK_RUNNING"
    scheduler.kill(task_id, 0)
    assert scheduler.wait_end(task_id, 60)["state"] == "TASK_KILLED"


@docker_alone
def test_a_framework_s_own_executor(cluster, master, agent, scheduler, engine):
    """It runs in the container, with all that it needs from the host."""
    here = os.path.dirname(os.path.abspath(__file__))
    volumes = [{"mode": "RO", "container_path": path, "host_path": path} for path in ("/usr", "/lib", "/lib64", here) if os.path.isdir(path)]
    executor = {"type": "CUSTOM", "executor_id": {"value": "own"}, "command": {"value": "/usr/bin/python3 %s/custom_executor.py" % here},
                "container": docker("busybox", volumes=volumes), "resources": [harness.scalar("cpus", 0.1), harness.scalar("mem", 64)]}
    task = make_task(executor=executor, data=base64.b64encode(b"finish").decode())
    scheduler.launch(scheduler.take_offer(), [task], 0)
    end = scheduler.wait_end(task["task_id"]["value"], 60)
    assert (end["state"], end["message"]) == ("TASK_FINISHED", "done"), end
    scheduler.teardown()
    wait_for(lambda: engine.names() == [], 30, "the executor's container to go")


@docker_alone
def test_an_app_of_marathon(cluster, master, agent, engine):
    """As such apps were written for years: a bridge, a port of the host that somebody else chooses, a look by HTTP."""
    marathon = Marathon(cluster, master).start()
    app = {"id": "web", "instances": 1, "cpus": 0.1, "mem": 32, "cmd": "cd /tmp; echo $GREETING >index.html; exec httpd -f -p 8080 -h /tmp",
           "env": {"GREETING": "hello"},
           "container": {"type": "DOCKER", "volumes": [{"containerPath": "/host-etc", "hostPath": "/etc", "mode": "RO"}],
                         "docker": {"image": "busybox", "network": "BRIDGE", "portMappings": [{"containerPort": 8080, "hostPort": 0}],
                                    "parameters": [{"key": "label", "value": "a=b"}]}},
           "healthChecks": [{"protocol": "MESOS_HTTP", "path": "/index.html", "portIndex": 0, "gracePeriodSeconds": 60, "intervalSeconds": 1}]}
    marathon.change("POST", "/v2/apps", app, 201)
    [task] = marathon.tasks("web")
    assert harness.get("127.0.0.1:%d" % task["ports"][0], "/index.html").text == "hello\n"
    assert task["ipAddresses"][0]["ipAddress"].startswith("172."), task
    marathon.change("DELETE", "/v2/apps/web")
    wait_for(lambda: not engine.names(), 30, "the container to end")


@docker_alone
def test_a_job_with_a_work_directory(cluster, master, agent, engine):
    """The entry point would succeed without running the command."""
    engine("import", '--change=ENTRYPOINT ["/bin/echo"]', engine.folder + "/root.tar", "echo")
    marathon = Marathon(cluster, master).start()
    for path in "/tmp", "/missing":
        work = {"cmd": "test $PWD = /tmp", "cpus": 0.1, "mem": 32, "docker": {"image": "echo"}}
        marathon.change("POST", "/v1/runs", {"run": work, "workDir": path}, 201)

    def list_elements():
        return [marathon.get("/v1/runs/%d?embed=elements" % number)["elements"][0] for number in (1, 2)]
    wait_for(lambda: [one["state"] for one in list_elements()] == ["COMPLETED", "FAILED"], 60, list_elements)
    assert list_elements()[1]["message"] == "Not started: cannot enter /missing"


@docker_alone
def test_an_apps_persistent_volume_at_a_second_path(cluster, master, agent, engine):
    marathon = Marathon(cluster, master, mesos_role="eng").start()
    keeps_data(cluster, marathon, agent, {"type": "DOCKER", "docker": {"image": "busybox"}}, "/var/lib/mysql")
    wait_for(lambda: not engine.names(), 30, "the container to end")


@pytest.mark.parametrize("engine", [docker_engine.Podman], indirect=True, ids=["podman"])
def test_podman_under_the_name_docker(cluster, master, engine):
    """As the package podman-docker installs it. Nothing listens at the socket."""
    program = cluster.path("docker")
    with open(program, "w", encoding="utf-8") as file:
        file.write('#!/bin/sh\necho "Emulate Docker CLI using podman." >&2\nexec %s "$@"\n' % engine.program)
    os.chmod(program, 0o755)
    cluster.start_agent(master, **{**engine.flags, "docker": program})
    scheduler = cluster.scheduler(master)
    # The engine removes this container itself, so it does not know it at the end.
    container = docker("busybox", parameters=[{"key": "rm", "value": "true"}])
    end = scheduler.wait_end(start(scheduler, 'test "$MESOS_ALLOCATION_ROLE" = "*"', container), 60)
    assert end["state"] == "TASK_FINISHED", end
