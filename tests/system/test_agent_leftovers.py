# SPDX-License-Identifier: Apache-2.0
"""What an agent takes for its own leftovers, and what for another agent's: in an image store, a Docker engine, cgroups and
the fetcher's cache. Agents in containers of their own may have the same paths and pids."""

import contextlib
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import uuid

import pytest

import harness
import imaged
import leftovers
import pods
import registry as registries
import test_docker
import test_standalone as standalone
from harness import make_task, wait_for
from lib.mock_registry import StandIn, make_answers

pytestmark = pytest.mark.root

KEPT = {"checkpoint": True, "failover_timeout": 1000.0}
MESOS_IMAGE = os.path.join(harness.BIN, "mesos-image")


def start_twin(cluster, master, first, **flags):
    """An agent with the path of the first one's work directory, and another directory behind it."""
    os.mkdir(cluster.path("twin"))
    work_dir = first.flags["work_dir"]
    script = 'mount --bind "$0" "$1" && shift && exec "$@"'
    return cluster.start_agent(master, work_dir=work_dir, **flags,
                               prefix=["unshare", "--mount", "sh", "-c", script, cluster.path("twin"), work_dir])


def run_long(scheduler, command="exec sleep 1000", **fields):
    task = make_task(command, **fields)
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
    scheduler.wait_update(pods.id_of(task), "TASK_RUNNING", 30)
    return pods.id_of(task)


def find_sleepers():
    return [pid for pid, command in leftovers.find_descendants().items() if command.strip() == "sleep 1000"]


# ---- images ----

def test_a_prune_that_cannot_see_the_work_directory(cluster, master, tmp_path):
    registries.save(tmp_path, "small", [imaged.make_base()])
    agent = imaged.start_agent(cluster, master, str(tmp_path))
    scheduler = cluster.scheduler(master, **KEPT)
    task_id = run_long(scheduler, container=imaged.image("small"))
    store = "--docker_store_dir=" + cluster.path("store")

    def prune():
        subprocess.run(["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none "$0" && exec "$@"', agent.flags["work_dir"],
                        MESOS_IMAGE, "prune", store], check=True, timeout=60)
        return os.listdir(cluster.path("store/layers"))

    assert "1 containers" in subprocess.run([MESOS_IMAGE, "list", store], check=True, capture_output=True, text=True).stdout
    assert prune()
    # An earlier release has started the container, and left no notes in the store.
    agent.stop()
    (notes,) = glob.glob(cluster.path("store/agents/*/*"))
    shutil.rmtree(os.path.dirname(notes))
    agent.restart()
    wait_for(lambda: os.path.lexists(notes + "/image0"), what="the notes")
    assert prune()
    cluster.wait_registered(agent)
    scheduler.kill(task_id, 0)
    wait_for(lambda: not prune(), 20, "the layer to be free")


def test_two_pulls_with_the_same_pid(tmp_path):
    both = threading.Barrier(2, timeout=10 * harness.PATIENCE)
    layer = registries.make_layer([("file", "text")])
    answers = make_answers(layer)
    answers["/v2/app/blobs/" + registries.digest(layer)] = lambda asked: (both.wait(), asked.answer(200, layer))
    server = StandIn(answers)
    command = ["unshare", "--pid", "--fork", MESOS_IMAGE, "pull", server.address + "/app", "--docker_store_dir=%s/store" % tmp_path]
    try:
        pulls = [subprocess.Popen(command, stderr=subprocess.PIPE, text=True) for _ in range(2)]
        said = [pull.communicate(timeout=60 * harness.PATIENCE)[1] for pull in pulls]
    finally:
        server.close()
    assert [pull.returncode for pull in pulls] == [0, 0], said


def test_a_restart_without_image_providers(cluster, master, tmp_path):
    """The files of a container that has ended go at once, those of a running one at its end."""
    registries.save(tmp_path, "small", [imaged.make_base()])
    agent = imaged.start_agent(cluster, master, str(tmp_path))
    scheduler = cluster.scheduler(master, **KEPT)
    task_id = run_long(scheduler, container=imaged.image("small"))
    agent.stop()
    places = agent.flags["work_dir"] + "/provisioner"
    running = os.listdir(places)
    os.makedirs(places + "/ended/upper")
    agent.flags["image_providers"] = None
    agent.restart()
    cluster.wait_registered(agent)
    wait_for(lambda: os.listdir(places) == running, what="the ended container's files to go")
    scheduler.kill(task_id, 0)
    imaged.wait_gone(agent)
    assert "--image_providers is not set" in imaged.run(cluster, agent, scheduler, "true", imaged.image("small"))[0]["message"]


# ---- a Docker engine, cgroups, the fetcher's cache ----

def test_two_agents_and_one_docker_engine(cluster, master):
    engine = test_docker.Engine(cluster)
    first = cluster.start_agent(master, **engine.flags)
    scheduler = cluster.scheduler(master, **KEPT)
    run_long(scheduler, container=test_docker.docker())
    folder = engine.folder + "/containers"
    (running,) = os.listdir(folder)
    second = start_twin(cluster, master, first, **engine.flags)
    second.stop()
    # Two containers of an earlier release: one has its sandbox at the second agent.
    for name in "mesos-own", "mesos-other":
        engine.add_ended(name, "mesos.agent=" + os.path.realpath(first.flags["work_dir"]))
    os.makedirs(cluster.path("twin/slaves/a/frameworks/f/executors/e/runs/own"))
    second.restart()
    wait_for(lambda: "mesos-own" not in os.listdir(folder), 20, "its own container to go")
    assert [line.split()[-6] for line in second.read_log().splitlines() if "nobody knows it any more" in line] == ["mesos-own:"]
    assert sorted(os.listdir(folder)) == sorted([running, "mesos-other"])


@pytest.mark.cgroups
def test_a_running_agent_ends_a_container_without_a_task(cluster, master):
    agent = cluster.start_agent(master, launcher="linux")
    scheduler = cluster.scheduler(master)
    run_long(scheduler)
    (pid,) = wait_for(find_sleepers)
    (container,) = agent.get("/containers").json()
    own = next(path for depth in (1, 2, 3) for path in glob.glob("/sys/fs/cgroup/" + "*/" * depth + container["container_id"]))
    mark = os.getxattr(own, "trusted.mesos")
    # Beside the task's cgroup, one has this agent's mark, and one has the mark of another agent.
    cgroups = [os.path.join(os.path.dirname(own), str(uuid.uuid4())) for _ in range(2)]
    lost, foreign = processes = [subprocess.Popen(["sleep", "600"]) for _ in cgroups]
    try:
        for path, process, value in zip(cgroups[::-1], processes[::-1], [mark.split(b"\0")[0] + b"\0other", mark], strict=True):
            os.mkdir(path)
            pathlib.Path(path, "cgroup.procs").write_text(str(process.pid), encoding="ascii")
            os.setxattr(path, "trusted.mesos", value)
        wait_for(lambda: lost.poll() is not None and not os.path.exists(cgroups[0]), 30, "the end of the lost container")
        assert foreign.poll() is None and find_sleepers() == [pid]
    finally:
        for path, process in zip(cgroups, processes, strict=True):
            process.kill()
            process.wait()
            with contextlib.suppress(FileNotFoundError):
                os.rmdir(path)


@pytest.mark.cgroups
def test_an_agent_starts_while_another_restarts(cluster, master):
    """They have the same cgroups root, and the same directory for the fetcher's cache."""
    flags = {"launcher": "linux", "fetcher_cache_dir": cluster.path("cache")}
    first = cluster.start_agent(master, **flags)
    scheduler = cluster.scheduler(master, **KEPT)
    server = StandIn({"/file": b"text"})
    try:
        uri = {"value": "http://%s/file" % server.address, "cache": True}
        run_long(scheduler, {"value": "exec sleep 1000", "uris": [uri]})
    finally:
        server.close()
    (pid,) = wait_for(find_sleepers)
    (cached,) = glob.glob(cluster.path("cache/**/c*-file"), recursive=True)
    first.stop()
    second = start_twin(cluster, master, first, **flags)
    assert "Destroying the orphaned container" not in second.read_log()
    assert os.path.exists(cached)
    first.restart()
    cluster.wait_registered(first)
    assert harness.is_running(pid)


# ---- containers within others ----

def test_a_pod_whose_runtime_directory_is_gone(cluster, master, agent):
    scheduler = cluster.scheduler(master, **KEPT)
    task = make_task("exec sleep 1000")
    pods.launch(scheduler, [task])
    scheduler.wait_update(pods.id_of(task), "TASK_RUNNING")
    (pid,) = wait_for(find_sleepers)
    agent.kill()
    shutil.rmtree(agent.flags["runtime_dir"])
    agent.restart()
    scheduler.wait_end(pods.id_of(task))
    assert not harness.is_running(pid)


def test_a_shutdown_leaves_a_standalone_container_whole(cluster, agent):
    standalone.launch(agent, "outer", "exec sleep 1000")
    inner = standalone.container_id("inner", standalone.container_id("outer"))
    assert pods.call(agent, "LAUNCH_CONTAINER", container_id=inner, command={"value": "exec sleep 1000"}).status == 200
    wait_for(lambda: len(find_sleepers()) == 2)
    assert agent.stop(signal.SIGUSR1) == 0
    alive = find_sleepers()
    agent.restart()
    shown = set(standalone.shown(agent, show_standalone=True, show_nested=True))
    assert pods.call(agent, "KILL_CONTAINER", container_id=standalone.container_id("outer")).status == 200
    wait_for(lambda: standalone.shown(agent, show_standalone=True) == {}, what="its end")
    assert len(alive) == 2 and shown == {"outer", "outer.inner"}
