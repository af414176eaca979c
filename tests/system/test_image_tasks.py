# SPDX-License-Identifier: Apache-2.0
"""Tasks with images: what they run, see and leave behind."""

import os
import subprocess

import pytest

import harness
import pods
import registry as registries
from cli import Cli
from harness import make_task, scalar, wait_for
from imaged import image, make_base, run, skip_on_overlayfs, start_agent, wait_gone
from registry import make_layer

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="images need an agent of root")

@pytest.fixture(scope="module")
def registry(tmp_path_factory):
    one = registries.Registry(str(tmp_path_factory.mktemp("registry") / "place"))
    base = make_base()
    one.push("plain", "latest", [base])
    one.push("cmd", "latest", [base], Cmd=["/bin/echo", "cmd"], Env=["A=image", "B=image", "B_HOME=kept", "PATH=/bin"], WorkingDir="/app/here")
    one.push("entry", "latest", [base, make_layer([("of-the-image", "more")])], Entrypoint=["/bin/echo", "entry"], Cmd=["cmd"])
    yield one
    one.close()


@pytest.fixture
def agent(cluster, master, registry):
    return start_agent(cluster, master, "http://" + registry.address)


SHELL = {"shell": True}
EXEC = {"shell": False}


@pytest.mark.parametrize("name, command, says", [
    ("plain", {**SHELL, "value": "cat /of-the-image; pwd"}, "yes/mnt/mesos/sandbox\n"),
    ("cmd", {**SHELL, "value": "echo $A; pwd"}, "image\n/app/here\n"),
    ("cmd", {**EXEC, "value": "/bin/echo", "arguments": ["echo", "own"]}, "own\n"),
    ("cmd", {**EXEC, "value": "echo", "arguments": ["echo", "found"]}, "found\n"),
    ("cmd", EXEC, "cmd\n"),
    ("cmd", {**EXEC, "arguments": ["own"]}, "own\n"),
    ("entry", EXEC, "entry cmd\n"),
    ("entry", {**EXEC, "arguments": ["own"]}, "entry own\n"),
    ("entry", {**SHELL, "value": "cat /of-the-image"}, "more"),
])
def test_what_runs(cluster, agent, scheduler, name, command, says):
    end, text = run(cluster, agent, scheduler, command, image(name))
    assert (end["state"], text) == ("TASK_FINISHED", says), end
    wait_gone(agent)


def test_the_task_sees_a_machine_of_its_own(cluster, agent, scheduler):
    variables = {"variables": [{"name": "B", "value": "task"}]}
    command = ("echo $A $B $B_HOME $MESOS_SANDBOX; env | grep -c RUNTIME; ls /proc/self/fd >/dev/null && echo proc; echo x >/dev/null && "
               "ls -d /dev/shm /sys/kernel; touch /sys/x /proc/sys/x; cat /proc/keys /etc/hostname; touch /new $MESOS_SANDBOX/file; id -u")
    end, text = run(cluster, agent, scheduler, {"value": command.replace("grep -c RUNTIME", "cat -"), "environment": variables}, image("cmd"))
    lines = text.splitlines()
    assert end["state"] == "TASK_FINISHED" and lines[0] == "image task kept /mnt/mesos/sandbox"
    assert not any("RUNTIME" in line for line in lines)
    with open("/etc/hostname", encoding="utf-8") as file:
        assert lines[-5:] == ["proc", "/dev/shm", "/sys/kernel", file.read().strip(), "0"]
    sandbox = cluster.sandbox(agent, scheduler.framework_id, end["task_id"]["value"])
    assert os.path.exists(sandbox + "/file") and not os.path.exists("/new")
    wait_gone(agent)


def test_as_another_user(cluster, agent, scheduler):
    end, text = run(cluster, agent, scheduler, {"value": "id -u; touch mine; touch /no || echo refused", "user": "nobody"}, image("plain"))
    assert (end["state"], text) == ("TASK_FINISHED", "65534\nrefused\n")


@pytest.mark.parametrize("backend", ["overlay", "copy"])
def test_an_image_makes_nobody_root(cluster, master, registry, backend):
    """Its setuid programs count for tasks of root alone, who needs none; so do those of a volume."""
    if backend == "overlay":
        skip_on_overlayfs(cluster.directory)
    agent = start_agent(cluster, master, "http://" + registry.address, image_provisioner_backend=backend)
    scheduler = cluster.scheduler(master)
    volume = {"mode": "RW", "container_path": "/volume", "image": image("plain")["mesos"]["image"]}
    command = r"while read -r _ place _ options _; do case $place in /|/volume) echo $place $options;; esac; done </proc/self/mounts"
    for user, is_safe in ("nobody", True), ("root", False):
        end, text = run(cluster, agent, scheduler, {"value": command, "user": user}, image("plain", volumes=[volume]))
        assert text is not None, end
        places = dict(line.split() for line in text.splitlines())
        assert set(places) == {"/", "/volume"} and all(("nosuid" in options) == is_safe for options in places.values()), text
    assert os.stat(agent.flags["work_dir"] + "/provisioner").st_mode & 0o777 == 0o700


def test_volumes(cluster, agent, scheduler):
    host = cluster.path("host")
    os.makedirs(host + "/deep")
    with open(host + "/deep/file", "w", encoding="utf-8") as file:
        file.write("host's")
    volumes = [{"mode": "RW", "container_path": "/var/run/volume", "host_path": host + "/deep"},
               {"mode": "RO", "container_path": "/etc/one", "host_path": host + "/deep/file"},
               {"mode": "RW", "container_path": "beside", "host_path": host}]
    end, text = run(cluster, agent, scheduler, "cat /run/volume/file /etc/one; touch /var/run/volume/new beside/too; touch /etc/one || echo ' ro'",
                    image("plain", volumes=volumes))
    assert (end["state"], text) == ("TASK_FINISHED", "host'shost's ro\n"), end
    assert os.path.exists(host + "/deep/new") and os.path.exists(host + "/too")


def test_secrets(cluster, master, registry):
    """In the environment, and as a file at a place that the image lacks."""
    agent = start_agent(cluster, master, "http://" + registry.address, isolation="filesystem/linux,volume/secret")
    secret = {"type": "VALUE", "value": {"data": "aGlkZGVu"}}
    volume = {"mode": "RO", "container_path": "/secrets/one", "source": {"type": "SECRET", "secret": secret}}
    command = {"value": "cat /secrets/one; echo $S", "environment": {"variables": [{"name": "S", "type": "SECRET", "secret": secret}]}}
    end, text = run(cluster, agent, cluster.scheduler(master), command, image("plain", volumes=[volume]))
    assert (end["state"], text) == ("TASK_FINISHED", "hiddenhidden\n"), end


def test_http_checks(cluster, agent, scheduler):
    port = harness.find_port()
    def check(path):
        return {"type": "HTTP", "http": {"port": port, "path": path, "scheme": "http"}, "delay_seconds": 0, "interval_seconds": 0.1,
                "grace_period_seconds": 0, "consecutive_failures": 1}
    command = "touch page; httpd -f -p 127.0.0.1:%d -h ." % port
    task = make_task(command, container=image("plain"), health_check={**check("/page"), "grace_period_seconds": 30})
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait("UPDATE", lambda e: e["update"]["status"].get("healthy"))
    bad = make_task("sleep 1000", container=image("plain"), health_check=check("/none"))
    scheduler.launch(scheduler.take_offer(), [bad])
    end = scheduler.wait_end(bad["task_id"]["value"])
    assert (end["state"], end["healthy"]) == ("TASK_KILLED", False)
    scheduler.kill(task["task_id"]["value"])
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_KILLED"


def test_an_image_that_cannot_be_had(cluster, agent, scheduler, registry):
    end, _ = run(cluster, agent, scheduler, "true", image("none:1"))
    assert (end["state"], end["reason"]) == ("TASK_FAILED", "REASON_CONTAINER_LAUNCH_FAILED")
    assert end["message"].startswith("Failed to launch container: Failed to pull the image 'none:1': ")
    assert registry.address + " does not have it" in end["message"]
    end, _ = run(cluster, agent, scheduler, {"shell": False}, image("plain"))
    assert "neither the command nor the image names one" in end["message"]
    assert agent.is_running()


def test_two_tasks_pull_once(cluster, agent, scheduler):
    tasks = [make_task("cat /of-the-image", container=image("plain")) for _ in range(4)]
    scheduler.launch(scheduler.take_offer(), tasks)
    for task in tasks:
        assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"
    assert agent.read_log().count("Bringing the image 'plain'") == 1
    wait_gone(agent)


def test_prune_leaves_what_is_used(cluster, agent, scheduler):
    for name in ("cmd", "entry"):
        assert run(cluster, agent, scheduler, "true", image(name))[0]["state"] == "TASK_FINISHED"
    task = make_task("sleep 1000", container=image("plain"))
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    wait_for(lambda: len(os.listdir(agent.flags["work_dir"] + "/provisioner")) == 1, what="the others to go")
    excluded = {"excluded_images": [{"type": "DOCKER", "docker": {"name": "cmd"}}]}
    assert agent.post("/api/v1", {"type": "PRUNE_IMAGES", "prune_images": excluded}).status == 200
    assert sorted(os.listdir(cluster.path("store") + "/images")) == ["cmd", "plain"]
    scheduler.kill(task["task_id"]["value"])
    scheduler.wait_end(task["task_id"]["value"])
    end, text = run(cluster, agent, scheduler, {"shell": False}, image("entry"))
    assert (end["state"], text) == ("TASK_FINISHED", "entry cmd\n")


def test_prune_leaves_what_the_flag_excludes(cluster, master, agent, scheduler):
    for name in ("cmd", "entry"):
        assert run(cluster, agent, scheduler, "true", image(name))[0]["state"] == "TASK_FINISHED"
    wait_for(lambda: os.listdir(agent.flags["work_dir"] + "/provisioner") == [], what="the containers to go")
    agent.stop()
    agent.flags["image_gc_config"] = '{"image_disk_headroom": 0, "excluded_images": [{"type": "DOCKER", "docker": {"name": "cmd"}}]}'
    cluster.wait_registered(agent.restart(), master)
    assert agent.post("/api/v1", {"type": "PRUNE_IMAGES"}).status == 200
    assert os.listdir(cluster.path("store") + "/images") == ["cmd"]


def test_by_hand(cluster, master, agent):
    ended = subprocess.run([os.path.join(harness.BIN, "mesos-execute"), "--master=" + master.address, "--name=hand", "--docker_image=entry"],
                           capture_output=True, text=True, timeout=60, check=False)
    assert ended.returncode == 0 and "TASK_FINISHED" in ended.stdout, ended


def test_a_group_with_images(cluster, agent, scheduler):
    """The default executor is on the agent's own file system; each of its tasks has an image."""
    tasks = [make_task("cat /of-the-image; sleep 0.3", container=image("plain")), make_task({"shell": False}, container=image("entry")),
             make_task("test -e /of-the-image || echo host", container={"type": "MESOS"})]
    executor = pods.launch(scheduler, tasks)
    for task, says in zip(tasks, ("yes", "entry cmd\n", "host\n")):
        end = scheduler.wait_end(task["task_id"]["value"])
        assert end["state"] == "TASK_FINISHED", [scheduler.wait_end(one["task_id"]["value"])["message"] for one in tasks]
        assert pods.task_file(agent, executor, task) == says
    pods.wait_gone(agent, executor)
    wait_gone(agent)


def test_a_session_is_in_the_image(cluster, master, agent, scheduler):
    task = make_task("sleep 1000", container=image("cmd"))
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    assert Cli(cluster, master)(["task", "exec", task["task_id"]["value"], "cat", "/of-the-image"]) == "yes"
    scheduler.kill(task["task_id"]["value"])
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_KILLED"
    wait_gone(agent)


def test_it_outlives_its_agent(cluster, master, registry):
    agent = start_agent(cluster, master, "http://" + registry.address)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=1000.0)
    task = make_task("until [ -e go ]; do sleep 0.05; done; cat /of-the-image", container=image("plain"))
    left = make_task("sleep 1000", container=image("plain"))
    scheduler.launch(scheduler.take_offer(), [task, left])
    for one in (task, left):
        scheduler.wait_update(one["task_id"]["value"], "TASK_RUNNING")
    place = agent.flags["work_dir"] + "/provisioner"
    assert len(os.listdir(place)) == 2
    agent.kill()
    os.makedirs(place + "/of-nobody/upper")
    agent.restart()
    wait_for(lambda: len(os.listdir(place)) == 2, what="what nobody has to go")
    cluster.wait_registered(agent, master)
    sandbox = cluster.sandbox(agent, scheduler.framework_id, task["task_id"]["value"])
    with open(sandbox + "/go", "w", encoding="utf-8"):
        pass
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"
    with open(sandbox + "/stdout", encoding="utf-8") as file:
        assert file.read() == "yes"
    scheduler.kill(left["task_id"]["value"])
    assert scheduler.wait_end(left["task_id"]["value"])["state"] == "TASK_KILLED"
    wait_gone(agent)


def test_an_agent_without_images_says_so(cluster, master):
    agent = cluster.start_agent(master)
    end, _ = run(cluster, agent, cluster.scheduler(master), "true", image("plain"))
    assert end["message"] == "Failed to launch container: Images are not supported by this agent: --image_providers is not set"


def test_resources_of_a_volume(cluster, master, registry):
    """A persistent volume appears in the sandbox, as it does without an image."""
    agent = start_agent(cluster, master, "http://" + registry.address, resources="cpus(r):1;mem(r):500;disk(r):500")
    scheduler = cluster.scheduler(master, roles=["r"], capabilities=[{"type": "MULTI_ROLE"}])
    offer = scheduler.take_offer()
    volume = {**scalar("disk", 10, role="r"), "disk": {"persistence": {"id": "v"}, "volume": {"mode": "RW", "container_path": "kept"}}}
    volume["allocation_info"] = {"role": "r"}
    task = make_task("echo data >kept/file; ls", container=image("plain"))
    task["resources"] = [{**scalar("cpus", 0.1, role="r"), "allocation_info": {"role": "r"}},
                         {**scalar("mem", 32, role="r"), "allocation_info": {"role": "r"}}, volume]
    task["agent_id"] = offer["agent_id"]
    scheduler.accept([offer], [{"type": "CREATE", "create": {"volumes": [volume]}}, {"type": "LAUNCH", "launch": {"task_infos": [task]}}])
    end = scheduler.wait_end(task["task_id"]["value"])
    assert end["state"] == "TASK_FINISHED", end
    with open(agent.flags["work_dir"] + "/volumes/roles/r/v/file", encoding="utf-8") as file:
        assert file.read() == "data\n"
