# SPDX-License-Identifier: Apache-2.0
"""Containers of type DOCKER, with a program that stands in for `docker` and tells how it was called. The real engines
are in test_docker_engines.py."""

import base64
import json
import os
import subprocess

import pytest

import docker_stand_in
import harness
from harness import make_task, scalar, wait_for

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="the sandbox is given to the task's user")


class Engine:
    def __init__(self, cluster):
        self.folder = cluster.path("engine")
        self.program = docker_stand_in.make(self.folder)
        self.flags = {"containerizers": "docker,mesos", "docker": self.program, "docker_socket": self.folder + "/socket"}

    def calls(self, kind=None):
        return docker_stand_in.read_calls(self.folder, kind)

    def add_ended(self, name, label):
        subprocess.run([self.program, "-H", "unix://", "run", "--name", name, "--label", label,
                        "-v", self.folder + ":/mnt/mesos/sandbox", "app", "true"], check=True)

    def words(self, kind):
        """Of the one call of that kind, without those of every call."""
        [call] = self.calls(kind)
        assert call["words"][:2] == ["-H", "unix://%s/socket" % self.folder]
        return call["words"][2:]


@pytest.fixture
def engine(cluster):
    return Engine(cluster)


@pytest.fixture
def agent(cluster, master, engine):
    return cluster.start_agent(master, **engine.flags)


def own_id(agent):
    with open(agent.flags["work_dir"] + "/id", encoding="utf-8") as file:
        return file.readline().strip()


def docker(image="app", **more):
    info = {name: more.pop(name) for name in list(more) if name in (
        "network", "port_mappings", "privileged", "parameters", "force_pull_image", "volume_driver")}
    return {"type": "DOCKER", "docker": {"image": image, **info}, **more}


def start(scheduler, command, container=None, resources=(), refuse_seconds=0, **fields):
    """`container`: False for a task without one."""
    if container is not False:
        fields["container"] = container or docker()
    task = make_task(command, **fields)
    task["resources"] += resources
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds)
    return task["task_id"]["value"]


def test_the_logs_are_rotated(cluster, agent, scheduler):
    command = {"value": "seq 100000", "environment": {"variables": [{"name": "MESOS_TASK_LOG_SIZE", "value": "64KB"}]}}
    task_id = start(scheduler, command)
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    sandbox = cluster.sandbox(agent, scheduler.framework_id, task_id)
    sizes = [os.path.getsize(os.path.join(sandbox, name)) for name in os.listdir(sandbox) if name.startswith("stdout")]
    assert len(sizes) == 5 and max(sizes) <= 64 * 1024


def test_rotation_keeps_the_reason_of_a_refusal(agent, scheduler):
    command = {"value": "true", "environment": {"variables": [{"name": "MESOS_TASK_LOG_SIZE", "value": "64KB"}]}}
    end = scheduler.wait_end(start(scheduler, command, docker("refused")))
    assert end["message"] == "Failed to run docker container: docker: Error response from daemon: invalid image."


def test_a_task_says_why_it_failed(agent, scheduler):
    end = scheduler.wait_end(start(scheduler, "echo no input >mesos-failure.txt; exit 126"))
    assert (end["state"], end["message"]) == ("TASK_FAILED", "Container exited with status 126: no input")


def test_a_task_and_all_that_it_may_say(cluster, agent, scheduler, engine):
    ports = {"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 31000, "end": 31001}]}}
    command = {"value": "echo out; echo err >&2; echo $A; echo $MESOS_SANDBOX; sleep 0.2",
               "environment": {"variables": [{"name": "A", "value": "of the task"}, {"name": "S", "type": "SECRET", "secret": {
                   "type": "VALUE", "value": {"data": base64.b64encode(b"hidden").decode()}}}]}}
    container = docker(network="USER", network_infos=[{"name": "net", "labels": {"labels": [{"key": "k", "value": "v"}]}}], hostname="host",
                       port_mappings=[{"host_port": 31000, "container_port": 80, "protocol": "tcp"}], privileged=True,
                       parameters=[{"key": "ulimit", "value": "nofile=9"}],
                       volumes=[{"mode": "RO", "container_path": "/etc/x", "host_path": "/etc"}])
    task_id = start(scheduler, command, container, [ports], cpus=0.5, mem=64)
    running = scheduler.wait_update(task_id, "TASK_RUNNING")
    end = scheduler.wait_end(task_id)
    assert (end["state"], end["message"]) == ("TASK_FINISHED", "Container exited with status 0")
    assert scheduler.states_of(task_id) == ["TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"]
    container_id = running["container_status"]["container_id"]["value"]
    name = "mesos-" + container_id
    sandbox = os.path.realpath(cluster.sandbox(agent, scheduler.framework_id, task_id))
    words = engine.words("run")
    file = words.pop(words.index("--env-file") + 1)
    assert file.startswith("/proc/")
    assert words == ["run", "--privileged", "--cpu-shares", "512", "--memory", str(64 << 20), "--env-file", "-v", "/etc:/etc/x:ro",
                     "-v", sandbox + ":/mnt/mesos/sandbox", "--net", "net", "--hostname", "host", "-p", "31000:80/tcp",
                     "--entrypoint", "/bin/sh", "--name", name, "--label", "mesos.agent=" + own_id(agent),
                     "--ulimit=nofile=9", "app", "-c", command["value"]]
    assert engine.calls("run")[0]["variables"] == ["A=of the task", "S=hidden", "MESOS_SANDBOX=/mnt/mesos/sandbox", "MESOS_CONTAINER_NAME=" + name,
                                                   "MESOS_ALLOCATION_ROLE=*"]
    with open(sandbox + "/stdout", encoding="utf-8") as out, open(sandbox + "/stderr", encoding="utf-8") as err:
        assert out.read() == "out\nof the task\n/mnt/mesos/sandbox\n" and "err\n" in err.read()
    # What frameworks and mesos-dns read of it.
    assert json.loads(base64.b64decode(running["data"]))[0]["Name"] == "/" + name
    [network] = running["container_status"]["network_infos"]
    assert network["ip_addresses"][0]["ip_address"] == "192.0.2.7" and network["name"] == "net" and network["labels"]
    assert running["labels"]["labels"] == [{"key": "Docker.NetworkSettings.IPAddress", "value": "192.0.2.7"}]


def test_images_are_pulled_when_they_are_missing(cluster, master, engine):
    config = cluster.path("logins")
    with open(config, "w", encoding="utf-8") as file:
        file.write("{}")
    agent = cluster.start_agent(master, docker_config=config, **engine.flags)
    scheduler = cluster.scheduler(master)
    def run(**container):
        assert scheduler.wait_end(start(scheduler, {"shell": False, "value": "true"}, docker(**container)))["state"] == "TASK_FINISHED"
        return engine.calls("pull")
    [pull] = run()
    assert pull["words"][2:] == ["pull", "app"] and os.path.realpath(pull["home"] + "/.docker/config.json") == os.path.realpath(config)
    assert len(run()) == 1
    assert len(run(force_pull_image=True)) == 2
    # Logins that the task brings itself come first.
    os.mkdir(cluster.path(".docker"))
    os.rename(config, cluster.path(".docker", "config.json"))
    uri = {"value": cluster.path(".docker", "config.json"), "output_file": ".docker/config.json", "extract": False}
    task_id = start(scheduler, {"value": "true", "uris": [uri]}, docker("other"))
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    assert engine.calls("pull")[-1]["home"] == os.path.realpath(cluster.sandbox(agent, scheduler.framework_id, task_id))


def test_logins_in_the_flag_itself(cluster, master, engine):
    logins = '{"auths":{"registry.example":{"auth":"eDp5"}}}'
    cluster.start_agent(master, docker_config=logins, **engine.flags)
    scheduler = cluster.scheduler(master)
    assert scheduler.wait_end(start(scheduler, "true"))["state"] == "TASK_FINISHED"
    path = engine.calls("pull")[0]["home"] + "/.docker/config.json"
    with open(path, encoding="utf-8") as file:
        assert file.read() == logins and os.stat(path).st_mode & 0o777 == 0o600


@pytest.mark.parametrize("container, text", [
    (docker("none"), "Failed to pull the image 'none': Error response from daemon: manifest for none not found"),
    (docker("refused"), "docker: Error response from daemon: invalid image."),
    (docker(hostname="x"), "Unable to set hostname with host network mode"),
    (docker(network="BRIDGE", port_mappings=[{"host_port": 1, "container_port": 1}]), "Port [1] not included in resources"),
])
def test_what_cannot_run(scheduler, agent, container, text):
    end = scheduler.wait_end(start(scheduler, "true", container))
    assert (end["state"], end["reason"]) == ("TASK_FAILED", "REASON_CONTAINER_LAUNCH_FAILED")
    assert end["message"] == "Failed to run docker container: " + text


def test_an_engine_that_hangs_or_is_away(scheduler, agent, engine):
    """Nobody else waits for it, and a task that does can be killed."""
    hangs = start(scheduler, "true", docker("hang"))
    slow = start(scheduler, "true", docker("slow"))
    wait_for(lambda: engine.calls("pull"), what="the slow pull")
    assert scheduler.wait_end(start(scheduler, "true", False))["state"] == "TASK_FINISHED"
    for task_id in (hangs, slow):
        scheduler.kill(task_id)
        assert scheduler.wait_end(task_id)["state"] == "TASK_KILLED"
    with open(engine.folder + "/away", "w", encoding="utf-8"):
        pass
    end = scheduler.wait_end(start(scheduler, "true"))
    assert (end["state"], end["message"]) == ("TASK_FAILED", "Failed to run docker container: Failed to pull the image 'app': Cannot connect to "
                                              "the Docker daemon at unix://%s/socket. Is the docker daemon running?" % engine.folder)


def test_ends(scheduler, agent, engine):
    end = scheduler.wait_end(start(scheduler, "exit 3"))
    assert (end["state"], end["message"]) == ("TASK_FAILED", "Container exited with status 3")
    end = scheduler.wait_end(start(scheduler, "exit 137", docker("oom")))
    assert (end["state"], end["reason"]) == ("TASK_FAILED", "REASON_CONTAINER_LIMITATION_MEMORY")
    policy = {"grace_period": {"nanoseconds": 1500000000}}
    task_id = start(scheduler, "trap 'exit 0' TERM; while :; do sleep 0.05; done", kill_policy=policy)
    scheduler.wait_update(task_id, "TASK_RUNNING")
    scheduler.kill(task_id)
    assert scheduler.wait_end(task_id)["state"] == "TASK_KILLED"
    assert engine.words("stop")[:3] == ["stop", "-t", "1"]


def test_checks(scheduler, agent, engine):
    def check(**more):
        return {"delay_seconds": 0, "interval_seconds": 0.1, "grace_period_seconds": 0, "consecutive_failures": 1, **more}
    good = check(type="COMMAND", command={"value": "true # good", "environment": {"variables": [{"name": "V", "value": "1"}]}})
    task_id = start(scheduler, "sleep 1000", health_check=good)
    scheduler.wait("UPDATE", lambda e: e["update"]["status"].get("healthy"))
    words = engine.calls("exec")[0]["words"][2:]
    name = words[words.index("sh") - 1]
    assert name.startswith("mesos-")
    assert words == ["exec", "-e", "MESETA_LOOK=%s-0" % name, "-e", "V=1", name, "sh", "-c", "true # good"]
    bad = start(scheduler, "sleep 1000", health_check=check(type="TCP", tcp={"port": harness.find_port()}))
    end = scheduler.wait_end(bad)
    assert (end["state"], end["healthy"]) == ("TASK_KILLED", False)
    scheduler.kill(task_id)
    assert scheduler.wait_end(task_id)["state"] == "TASK_KILLED"


def test_a_sessions_variables_do_not_reach_the_engines_program(agent, scheduler, engine):
    status = scheduler.wait_update(start(scheduler, "sleep 1000"), "TASK_RUNNING")
    stream = harness.Stream(agent.address, "/api/v1", json.dumps({
        "type": "LAUNCH_NESTED_CONTAINER_SESSION", "launch_nested_container_session": {
            "container_id": {"value": "s", "parent": status["container_status"]["container_id"]},
            "command": {"value": "true", "environment": {"variables": [{"name": "HOME", "value": "/own"}]}}}}),
        {"Content-Type": "application/json"})
    [call] = wait_for(lambda: engine.calls("exec"), what="the session")
    stream.close()
    assert "HOME=/own" in call["words"] and call["home"] != "/own"


def test_ended_containers_go_after_a_while(cluster, master, engine):
    cluster.start_agent(master, docker_remove_delay="100ms", **engine.flags)
    scheduler = cluster.scheduler(master)
    assert scheduler.wait_end(start(scheduler, "true"))["state"] == "TASK_FINISHED"
    wait_for(lambda: not os.listdir(engine.folder + "/containers"), what="the container to be removed")
    assert engine.words("rm")[:3] == ["rm", "-f", "-v"]


def test_who_takes_which_type(cluster, master, engine):
    cluster.start_agent(master, **{**engine.flags, "containerizers": "docker"})
    scheduler = cluster.scheduler(master)
    assert scheduler.wait_end(start(scheduler, "true"))["state"] == "TASK_FINISHED"
    end = scheduler.wait_end(start(scheduler, "true", False))
    assert end["message"].startswith("Failed to launch container: None of the enabled containerizers (docker) could create a container")
    assert end["message"].endswith("type MESOS needs --containerizers=docker,mesos")


def test_by_hand(master, agent, engine):
    ended = subprocess.run([os.path.join(harness.BIN, "mesos-execute"), "--master=" + master.address, "--name=hand", "--containerizer=docker",
                            "--docker_image=app", "--networks=net", "--command=echo hello"], capture_output=True, text=True, timeout=60, check=False)
    assert ended.returncode == 0 and "TASK_FINISHED" in ended.stdout, ended
    words = engine.words("run")
    assert words[words.index("--net") + 1] == "net" and words[-3:] == ["app", "-c", "echo hello"]


def test_a_persistent_volume(cluster, master, engine):
    agent = cluster.start_agent(master, resources="cpus:2;mem:512;disk(r):512", **engine.flags)
    scheduler = cluster.scheduler(master, roles=["r"], capabilities=[{"type": "MULTI_ROLE"}, {"type": "RESERVATION_REFINEMENT"}])
    offer = scheduler.take_offer()
    disk = next(r for r in offer["resources"] if r["name"] == "disk")
    volume = {**disk, "scalar": {"value": 10}, "disk": {"persistence": {"id": "v"}, "volume": {"mode": "RW", "container_path": "data"}}}
    task = make_task("true", container=docker())
    task["resources"].append(volume)
    task["agent_id"] = offer["agent_id"]
    scheduler.accept([offer], [{"type": "CREATE", "create": {"volumes": [volume]}}, {"type": "LAUNCH", "launch": {"task_infos": [task]}}])
    end = scheduler.wait_end(task["task_id"]["value"])
    assert end["state"] == "TASK_FINISHED", end
    words = engine.words("run")
    assert "%s/volumes/roles/r/v:/mnt/mesos/sandbox/data:rw" % os.path.realpath(agent.flags["work_dir"]) in words
    assert scalar("cpus", 0.1) in task["resources"]
