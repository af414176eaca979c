# SPDX-License-Identifier: Apache-2.0
"""File systems that do not answer, as those of another machine that is gone. Who uses one waits for it, and nobody else."""

import contextlib
import ctypes
import json
import os
import shutil
import signal
import socket
import subprocess
import threading
import time

import pytest

import imaged
import pods
import registry as registries
import test_operations as operations
from harness import NO_LEAK_SEARCH, PATIENCE, scalar, wait_for
from harness import make_task
from lib.files import output
from pods import id_of
from test_container_info import host, mesos, run, start, volume

FUSE = "/dev/fuse"
MNT_DETACH = 2

pytestmark = [pytest.mark.root, pytest.mark.skipif(not os.access(FUSE, os.R_OK | os.W_OK), reason="needs FUSE")]


@contextlib.contextmanager
def nobody_serves(place):
    """A file system is mounted there whose server reads nothing. Who looks at it waits until that ends."""
    libc = ctypes.CDLL(None, use_errno=True)
    server = os.open(FUSE, os.O_RDWR)
    options = b"fd=%d,rootmode=40000,user_id=0,group_id=0" % server
    if libc.mount(b"dead", place.encode(), b"fuse", 0, options) != 0:
        os.close(server)
        pytest.skip("no file system can be mounted: " + os.strerror(ctypes.get_errno()))
    try:
        yield
    finally:
        os.close(server)
        libc.umount2(place.encode(), MNT_DETACH)


@pytest.fixture
def dead(cluster):
    place = cluster.path("dead")
    os.mkdir(place)
    with nobody_serves(place):
        yield place


@pytest.fixture
def disk(cluster):
    """A file system that can be told to let no writer go on: fsfreeze."""
    if shutil.which("mkfs.ext4") is None or shutil.which("fsfreeze") is None:
        pytest.skip("needs ext4 and fsfreeze")
    place, image = cluster.path("disk"), cluster.path("image")
    os.mkdir(place)
    with open(image, "wb") as file:
        file.truncate(64 << 20)
    subprocess.run(["mkfs.ext4", "-q", image], check=True)
    if subprocess.run(["mount", "-o", "loop", image, place], check=False).returncode != 0:
        pytest.skip("needs loop devices")
    yield place
    subprocess.run(["fsfreeze", "-u", place], check=False, stderr=subprocess.DEVNULL)
    subprocess.run(["umount", "-l", place], check=True)


def start_agent(cluster, master, **more):
    return cluster.start_agent(master, isolation="posix/cpu,posix/mem,filesystem/linux",
                               executor_registration_timeout="10secs", **more)


@pytest.fixture
def agent(cluster, master):
    return start_agent(cluster, master)


@pytest.mark.parametrize("where", ["source", "mount point"])
def test_a_volume_that_does_not_answer(cluster, master, agent, dead, where):
    scheduler = cluster.scheduler(master)
    place = cluster.path("place")
    os.mkdir(place)
    source, target = (dead + "/x", "here") if where == "source" else (place, dead + "/x")
    stuck = make_task("true", container=mesos(volumes=[volume(target, **host(source))]))
    scheduler.launch(scheduler.take_offer(), [stuck])
    # Others start, also with volumes; and the agent answers.
    for _ in range(3):
        _, end = run(scheduler, "touch here/file", container=mesos(volumes=[volume("here", **host(place))]))
        assert end["state"] == "TASK_FINISHED", end
    assert agent.get("/containers").status == 200
    if where == "source":
        wait_for(lambda: "The place '%s/x' does not answer" % dead in agent.read_log(), 20, "the warning")
    end = scheduler.wait_end(id_of(stuck))
    assert end["reason"] == "REASON_EXECUTOR_REGISTRATION_TIMEOUT", end
    wait_for(lambda: agent.get("/containers").json() == [], 20, "its container to go")
    scheduler.teardown()


@pytest.mark.parametrize("places", ["the same place", "a place each"])
def test_many_of_them(cluster, master, dead, places):
    """All who name the same place wait for one answer."""
    agent = start_agent(cluster, master, environment=NO_LEAK_SEARCH)
    scheduler = cluster.scheduler(master)
    stuck = [make_task("true", cpus=0.01, mem=8, container=mesos(volumes=[
        volume("here", **host("%s/%d" % (dead, i if places == "a place each" else 0)))])) for i in range(40)]
    scheduler.launch(scheduler.take_offer(), stuck)
    _, end = run(scheduler, "ls here", container=mesos(volumes=[volume("here", **host("/etc"))]))
    assert end["state"] == "TASK_FINISHED", end
    agent.stop()  # it waits for none of them
    assert agent.process.returncode == 0
    agent.restart()
    cluster.wait_registered(agent, master)
    for task in stuck:
        assert scheduler.wait_end(id_of(task))["state"] in ("TASK_LOST", "TASK_FAILED", "TASK_GONE")
    scheduler.teardown()


def test_a_disk_that_lets_nobody_write(cluster, master, disk):
    """Tasks wait for it. The agent answers, and takes more of them."""
    agent = cluster.start_agent(master, work_dir=disk + "/work")
    scheduler = cluster.scheduler(master)
    first = make_task("sleep 1000")
    executor = pods.launch(scheduler, [first])
    scheduler.wait_update(id_of(first), "TASK_RUNNING")
    subprocess.run(["fsfreeze", "-f", disk], check=True)
    tasks = [make_task("true", cpus=0.1, mem=32) for _ in range(3)]
    for task in tasks:
        scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
        assert agent.get("/containers").status == 200
    inside = make_task("true", cpus=0.1, mem=32)
    pods.launch(scheduler, [inside], executor)
    wait_for(lambda: "cannot be made yet" in agent.read_log(), 20, "the warning")
    assert agent.get("/state").status == 200
    subprocess.run(["fsfreeze", "-u", disk], check=True)
    for task in tasks + [inside]:
        assert scheduler.wait_end(id_of(task))["state"] == "TASK_FINISHED"
    scheduler.teardown()


def answers_for(agent, seconds):
    """The agent goes on answering."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        assert agent.get("/containers").status == 200
        time.sleep(0.1)


@contextlib.contextmanager
def frozen(disk):
    subprocess.run(["fsfreeze", "-f", disk], check=True)
    try:
        yield
    finally:
        subprocess.run(["fsfreeze", "-u", disk], check=True)


def test_a_new_volume_on_such_a_disk(cluster, master, disk):
    agent = cluster.start_agent(master, work_dir=disk + "/work")
    scheduler = cluster.scheduler(master, **operations.FRAMEWORK)
    operations.apply(scheduler, scheduler.wait_offer(), operations.reserve(operations.reserved(scalar("disk", 10))))
    offer = operations.offer_with(scheduler, "disk", 10)
    made = operations.create(operations.volume("v", 10), named=True)
    with frozen(disk):
        scheduler.accept([offer], [made], refuse_seconds=0)
        answers_for(agent, 2)
    assert operations.status_of(scheduler, made)["state"] == "OPERATION_FINISHED"
    assert os.listdir(operations.directory_of(agent, "v")) == []


def test_a_nested_container_that_is_removed_there(cluster, master, disk):
    agent = cluster.start_agent(master, work_dir=disk + "/work")
    scheduler = cluster.scheduler(master)
    _, parent = start(scheduler, "sleep 1000")
    inner = {"value": "inner", "parent": parent}
    assert pods.call(agent, "LAUNCH_NESTED_CONTAINER", container_id=inner, command={"value": "true"}).status == 200
    assert pods.call(agent, "WAIT_NESTED_CONTAINER", container_id=inner).status == 200
    answers = []
    remover = threading.Thread(target=lambda: answers.append(
        pods.call(agent, "REMOVE_NESTED_CONTAINER", container_id=inner).status))
    with frozen(disk):
        remover.start()
        answers_for(agent, 2)
        assert answers == []
    remover.join()
    assert answers == [200]
    scheduler.teardown()


def test_a_task_with_a_terminal_there(cluster, master, disk):
    """What it writes is to be in its sandbox."""
    agent = cluster.start_agent(master, work_dir=disk + "/work")
    scheduler = cluster.scheduler(master)
    go = cluster.path("go")
    task_id, _ = start(scheduler, "until test -e %s; do sleep 0.1; done; seq 9999" % go, container=mesos(tty_info={}))
    with frozen(disk):
        with open(go, "w", encoding="ascii"):
            pass
        answers_for(agent, 2)
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    assert output(cluster, agent, scheduler, task_id).split()[-9999:] == [str(i + 1) for i in range(9999)]
    scheduler.teardown()


def status_of(pid):
    with open("/proc/%d/status" % pid, encoding="ascii") as file:
        return file.read()


def test_an_agent_with_many_terminals_ends_there(cluster, master, disk):
    """It does not wait for the output of each."""
    agent = cluster.start_agent(master, work_dir=disk + "/work", environment=NO_LEAK_SEARCH)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=600)
    go = cluster.path("go")
    tasks = [make_task("until test -e %s; do sleep 0.1; done; echo something; exec sleep 1000" % go, cpus=0.01, mem=8,
                       container=mesos(tty_info={})) for _ in range(20)]
    scheduler.launch(scheduler.take_offer(), tasks)
    for task in tasks:
        scheduler.wait_update(id_of(task), "TASK_RUNNING", 60)
    with frozen(disk):
        with open(go, "w", encoding="ascii"):
            pass
        answers_for(agent, 2)
        agent.process.terminate()
        # It has ended, but for the thread that the disk holds.
        wait_for(lambda: "State:\tZ" in status_of(agent.pid), 60, "the agent to end")
    assert agent.process.wait(60 * PATIENCE) == 0
    agent.restart()
    cluster.wait_registered(agent, master)
    scheduler.teardown()


def test_an_unwritten_acknowledgement_does_not_fail_the_exit(cluster, master, disk):
    agent = cluster.start_agent(master, work_dir=disk + "/work", environment=NO_LEAK_SEARCH)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=600)
    scheduler.acknowledges = False
    task = make_task("exec sleep 1000")
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.acknowledge(scheduler.wait_update(id_of(task), "TASK_STARTING"))
    running = scheduler.wait_update(id_of(task), "TASK_RUNNING")
    with frozen(disk):
        scheduler.acknowledge(running)
        answers_for(agent, 1)
        agent.process.terminate()
        wait_for(lambda: "State:\tZ" in status_of(agent.pid), 60, "the agent to end")
    assert agent.process.wait(60 * PATIENCE) == 0
    scheduler.acknowledges = True
    agent.restart()
    cluster.wait_registered(agent, master)
    scheduler.kill(id_of(task))
    assert scheduler.wait_end(id_of(task))["state"] == "TASK_KILLED"


@pytest.mark.parametrize("has_images", [False, True])
def test_a_container_that_ends_there(cluster, master, disk, has_images):
    flags = {"image_providers": "docker", "docker_store_dir": cluster.path("store")} if has_images else {}
    agent = cluster.start_agent(master, work_dir=disk + "/work", isolation="filesystem/linux", **flags)
    scheduler = cluster.scheduler(master)
    task_id, _ = start(scheduler, "sleep 1000")
    with frozen(disk):
        os.kill(agent.get("/containers").json()[0]["status"]["executor_pid"], signal.SIGKILL)
        answers_for(agent, 2)
    assert scheduler.wait_end(task_id)["state"] in ("TASK_FAILED", "TASK_LOST", "TASK_GONE")
    scheduler.teardown()


class DiskOfItsOwn:
    """An agent with a disk besides, a framework, and a persistent volume there."""

    def __init__(self, cluster, master, place, user=None, shared=False, **flags):
        self.source = {"type": "PATH", "path": {"root": place}}
        disk = {**scalar("disk", 10), "disk": {"source": self.source}}
        self.agent = cluster.start_agent(master, resources=json.dumps(
            [scalar("cpus", 4), scalar("mem", 1024), scalar("disk", 512), disk]), **flags)
        self.scheduler = cluster.scheduler(master, **operations.FRAMEWORK, **({"user": user} if user else {}))
        self.data = operations.volume("v", 10, source=self.source, shared=shared)
        operations.apply(self.scheduler, self.scheduler.wait_offer(), operations.reserve(operations.reserved(disk)),
                         operations.create(self.data))
        self.directory = operations.directory_of(self.agent, "v", root=place)

    def task(self, command="true"):
        """With the volume, and the offer for it."""
        offer = operations.offer_with(self.scheduler, "disk", 10, persistence="v")
        return operations.task_on(offer, command, scalar("cpus", 0.1), scalar("mem", 32), self.data), offer


def test_a_volume_whose_disk_died(cluster, master):
    """It was made before that."""
    place = cluster.path("data")
    os.mkdir(place)
    world = DiskOfItsOwn(cluster, master, place, executor_registration_timeout="10secs")
    scheduler = world.scheduler
    with nobody_serves(place):
        stuck, offer = world.task()
        scheduler.accept([offer], [operations.launch(stuck)], refuse_seconds=0)
        answers_for(world.agent, 2)
        offer = scheduler.take_offer()
        assert operations.run(scheduler, offer, "true", scalar("cpus", 0.1), scalar("mem", 32))["state"] == "TASK_FINISHED"
        end = scheduler.wait_end(id_of(stuck))
        assert end["reason"] == "REASON_EXECUTOR_REGISTRATION_TIMEOUT", end
    scheduler.teardown()


def test_an_executor_that_runs_gets_a_volume_whose_disk_died(cluster, master):
    """Its tasks wait for the volume, until the one that wants it is killed."""
    place = cluster.path("data")
    os.mkdir(place)
    world = DiskOfItsOwn(cluster, master, place)
    scheduler = world.scheduler
    first, last = (make_task("sleep 1000", cpus=0.1, mem=32) for _ in range(2))
    executor = pods.launch(scheduler, [first])
    scheduler.wait_update(id_of(first), "TASK_RUNNING")
    with nobody_serves(place):
        stuck, offer = world.task()
        pods.launch(scheduler, [stuck], executor, offer)
        answers_for(world.agent, 2)
        pods.launch(scheduler, [last], executor)
        answers_for(world.agent, 1)
        assert scheduler.states_of(id_of(stuck)) == scheduler.states_of(id_of(last)) == []
        scheduler.kill(id_of(stuck))
        assert scheduler.wait_end(id_of(stuck))["state"] == "TASK_KILLED"
        scheduler.wait_update(id_of(last), "TASK_RUNNING")
    task, offer = world.task("echo here > data/file")
    pods.launch(scheduler, [task], executor, offer)
    assert scheduler.wait_end(id_of(task))["state"] == "TASK_FINISHED"
    assert os.listdir(world.directory) == ["file"]
    scheduler.teardown()


@pytest.mark.parametrize("is_running", [False, True])
def test_the_first_user_of_a_volume_on_a_disk_that_lets_nobody_write(cluster, master, disk, is_running):
    """It is to become his."""
    world = DiskOfItsOwn(cluster, master, disk, user="nobody")
    scheduler = world.scheduler
    executor = pods.make_executor(scheduler)
    if is_running:
        first = make_task("sleep 1000", cpus=0.1, mem=32)
        pods.launch(scheduler, [first], executor)
        scheduler.wait_update(id_of(first), "TASK_RUNNING")
    with frozen(disk):
        task, offer = world.task("touch data/file")
        pods.launch(scheduler, [task], executor, offer)
        answers_for(world.agent, 2)
        assert scheduler.states_of(id_of(task)) == []
    assert scheduler.wait_end(id_of(task))["state"] == "TASK_FINISHED"
    assert os.stat(world.directory).st_uid == os.stat(world.directory + "/file").st_uid != 0
    scheduler.teardown()


def test_a_shared_volume_whose_disk_died(cluster, master):
    """It has a group of --volume_gid_range. The agent starts all the same, and others get theirs."""
    place = cluster.path("data")
    os.mkdir(place)
    world = DiskOfItsOwn(cluster, master, place, user="nobody", shared=True, volume_gid_range="[47000-47003]")
    scheduler = world.scheduler
    task, offer = world.task("touch data/file")
    scheduler.accept([offer], [operations.launch(task)], refuse_seconds=0)
    assert scheduler.wait_end(id_of(task))["state"] == "TASK_FINISHED"
    assert os.stat(world.directory + "/file").st_gid == 47000
    with nobody_serves(place):
        world.agent.kill()
        world.agent.restart()
        cluster.wait_registered(world.agent, master)
        disk, other = operations.reserved(scalar("disk", 20)), operations.volume("w", 20, shared=True)
        offer = scheduler.take_offer(lambda o: operations.amount(o["resources"], "disk") >= 20)
        task = operations.task_on(offer, "touch data/file", scalar("cpus", 0.1), scalar("mem", 32), other)
        scheduler.accept([offer], [operations.reserve(disk), operations.create(other), operations.launch(task)], refuse_seconds=0)
        assert scheduler.wait_end(id_of(task))["state"] == "TASK_FINISHED"
    assert os.stat(operations.directory_of(world.agent, "w") + "/file").st_gid == 47001
    scheduler.teardown()


def test_a_shared_volume_that_is_made_again(cluster, master):
    """While the agent still finds out which ones are gone, since a disk hangs. Its group stays its own."""
    place = cluster.path("data")
    os.mkdir(place)
    world = DiskOfItsOwn(cluster, master, place, user="nobody", shared=True, volume_gid_range="[47000-47003]")
    scheduler = world.scheduler

    def group_of_new(name):
        disk, data = operations.reserved(scalar("disk", 20)), operations.volume(name, 20, shared=True)
        offer = scheduler.take_offer(lambda o: operations.amount(o["resources"], "disk") >= 20)
        assert operations.run(scheduler, offer, "touch data/file", scalar("cpus", 0.1), scalar("mem", 32), data,
                              before=[operations.reserve(disk), operations.create(data)])["state"] == "TASK_FINISHED"
        return os.stat(operations.directory_of(world.agent, name) + "/file").st_gid

    assert group_of_new("w") == 47000
    task, offer = world.task()
    scheduler.accept([offer], [operations.launch(task)], refuse_seconds=0)
    assert scheduler.wait_end(id_of(task))["state"] == "TASK_FINISHED"
    offer = operations.offer_with(scheduler, "disk", 20, persistence="w")
    operations.apply(scheduler, offer, operations.destroy(operations.volume("w", 20, shared=True)))
    with nobody_serves(place):
        world.agent.kill()
        world.agent.restart()
        cluster.wait_registered(world.agent, master)
        assert group_of_new("w") == 47000
    operations.offer_with(scheduler, "disk", 10, persistence="v", timeout=30)  # the disk's return rescinds the earlier offers
    assert group_of_new("x") == 47002
    scheduler.teardown()


def test_quotas_while_the_disk_of_volumes_is_dead(cluster, master):
    """What the containers there have is not known. That of others is."""
    place = cluster.path("data")
    os.mkdir(place)
    world = DiskOfItsOwn(cluster, master, place, shared=True, isolation="posix/cpu,posix/mem,disk/du",
                         enforce_container_disk_quota=True, container_disk_watch_interval="100ms")
    scheduler = world.scheduler
    first, offer = world.task("sleep 1000")
    tasks = [first] + [operations.task_on(offer, "sleep 1000", *first["resources"]) for _ in range(3)]
    scheduler.accept([offer], [operations.launch(*tasks)], refuse_seconds=0)
    for task in tasks:
        scheduler.wait_update(id_of(task), "TASK_RUNNING", 30)
    with nobody_serves(place):
        answers_for(world.agent, 2)
        large = make_task("head -c 9M /dev/zero > file; sleep 1000")
        large["resources"].append(scalar("disk", 4))
        scheduler.launch(scheduler.take_offer(), [large])
        end = scheduler.wait_end(id_of(large), 80)
        assert end["reason"] == "REASON_CONTAINER_LIMITATION_DISK", end
    scheduler.teardown()


def test_sandboxes_of_a_former_agent_that_do_not_answer(cluster, master):
    """The agent starts all the same, and what else was left goes."""
    agent = cluster.start_agent(master, gc_delay="1secs")
    agent.kill()
    hangs, left = (os.path.join(agent.flags["work_dir"], "slaves", name) for name in ("a-former-one", "gone"))
    for path in hangs, left:
        os.makedirs(path + "/frameworks")
    with nobody_serves(hangs):
        agent.restart()
        cluster.wait_registered(agent, master)
        scheduler = cluster.scheduler(master)
        assert run(scheduler, "true")[1]["state"] == "TASK_FINISHED"
    wait_for(lambda: not os.path.exists(left), 20, "the other one to go")
    scheduler.teardown()


def test_a_store_of_images_that_does_not_answer(cluster, master, dead):
    """Many ask what is in it, and one process looks."""
    agent = cluster.start_agent(master, image_providers="docker", docker_store_dir=dead + "/store")
    asking = [socket.create_connection(("127.0.0.1", int(agent.flags["port"]))) for _ in range(20)]
    for connection in asking:
        connection.sendall(b"GET /images HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
    answers_for(agent, 1)
    with open("/proc/%d/task/%d/children" % (agent.process.pid, agent.process.pid), encoding="ascii") as file:
        assert len(file.read().split()) == 1
    for connection in asking:
        connection.close()


def test_a_store_of_images_that_died(cluster, master):
    """The agent knows the image already. Who has one waits."""
    place, folder = cluster.path("store"), cluster.path("images")
    for path in place, folder:
        os.mkdir(path)
    registries.save(folder, "app", [imaged.make_base()])
    agent = imaged.start_agent(cluster, master, folder, executor_registration_timeout="10secs")
    scheduler = cluster.scheduler(master)
    container = imaged.image("app")
    assert run(scheduler, "true", container=container)[1]["state"] == "TASK_FINISHED"
    with nobody_serves(place):
        stuck = make_task("true", container=container)
        scheduler.launch(scheduler.take_offer(), [stuck])
        answers_for(agent, 2)
        assert run(scheduler, "true")[1]["state"] == "TASK_FINISHED"
        end = scheduler.wait_end(id_of(stuck))
        assert end["reason"] == "REASON_EXECUTOR_REGISTRATION_TIMEOUT", end
    scheduler.teardown()


def test_a_cache_of_the_fetcher_that_does_not_answer(cluster, master, dead):
    """The agent starts, and only who wants something by the cache waits."""
    agent = cluster.start_agent(master, fetcher_cache_dir=dead + "/cache", executor_registration_timeout="10secs")
    scheduler = cluster.scheduler(master)
    file = cluster.path("file")
    with open(file, "w", encoding="ascii"):
        pass
    stuck, other = (make_task({"value": "test -e file", "uris": [{"value": file, "cache": cached}]}) for cached in (True, False))
    scheduler.launch(scheduler.take_offer(), [stuck, other])
    assert scheduler.wait_end(id_of(other))["state"] == "TASK_FINISHED"
    answers_for(agent, 1)
    assert scheduler.wait_end(id_of(stuck))["reason"] == "REASON_EXECUTOR_REGISTRATION_TIMEOUT"
    scheduler.teardown()


def test_a_whitelist_that_does_not_answer(cluster, dead):
    """The master goes on with the last one, and starts without."""
    path, late = cluster.path("whitelist"), cluster.path("late")
    with open(cluster.path("hosts"), "w", encoding="utf-8") as file:
        file.write("here\n")
    os.symlink(cluster.path("hosts"), path)
    os.symlink(dead + "/hosts", late)
    master = cluster.start_master(whitelist=path, environment=NO_LEAK_SEARCH)
    cluster.start_agent(master, hostname="here")
    cluster.start_agent(master, hostname="there")
    os.replace(late, path)
    wait_for(lambda: "does not answer" in master.read_log(), 30, "the warning")
    scheduler = cluster.scheduler(master)
    assert scheduler.take_offer()["hostname"] == "here"
    scheduler.teardown()
    for _ in range(2):
        master.stop()
        assert master.process.returncode == 0
        master.restart()
    assert master.get("/health").status == 200
