# SPDX-License-Identifier: Apache-2.0
"""Disks that are not mounted, or are not the ones that they were: those of persistent volumes, and that of --work_dir."""

import json
import os
import shutil
import subprocess

import pytest

import harness
import leftovers
import test_operations as operations
from harness import make_task, scalar, wait_for
from lib.node_faults import list_problems, wait_problem
from lib.operations import create, reserve, reserved
from test_operations import apply, destroy, offer_with

pytestmark = pytest.mark.root

SMALL = [scalar("cpus", 0.1), scalar("mem", 32)]
AWAY = "is not mounted, or is not the disk that was there before"


class Slot:
    """A mount point. Its disks are directories that are bound there."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.path = cluster.path("slot")
        self.is_mounted = False
        os.mkdir(self.path)

    def mount(self, name):
        self.unmount()
        os.makedirs(self.cluster.path(name), exist_ok=True)
        subprocess.run(["mount", "--bind", self.cluster.path(name), self.path], check=True)
        self.is_mounted = True

    def unmount(self):
        if self.is_mounted:
            subprocess.run(["umount", "--lazy", self.path], check=True)
        self.is_mounted = False

    def with_fstab(self):
        """A prefix for a daemon whose /etc/fstab lists this mount point."""
        if not os.path.exists("/etc/fstab"):
            pytest.skip("there is no /etc/fstab to cover")
        with open(self.cluster.path("fstab"), "w", encoding="utf-8") as file:
            file.write("LABEL=data %s ext4 nofail 0 2\n" % self.path)
        return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/fstab && exec "$@"', self.cluster.path("fstab")]


@pytest.fixture
def slot(cluster):
    made = Slot(cluster)
    made.mount("first")
    yield made
    made.unmount()


def touch(path):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="ascii"):
        pass


class World:
    """An agent with a disk in the slot, which a framework has reserved."""

    def __init__(self, cluster, master, slot, kind, shared=False, **flags):
        self.cluster, self.slot = cluster, slot
        source = {"type": kind, kind.lower(): {"root": slot.path}}
        disk = {**scalar("disk", 10), "disk": {"source": source}}
        self.agent = cluster.start_agent(master, resources=json.dumps(
            [scalar("cpus", 4), scalar("mem", 512), scalar("disk", 100), disk]), **flags)
        self.scheduler = cluster.scheduler(master, **operations.FRAMEWORK, user="nobody")
        self.data = operations.volume("v", 10, source=source, shared=shared)
        self.directory = slot.path if kind == "MOUNT" else operations.directory_of(self.agent, "v", root=slot.path)
        apply(self.scheduler, self.scheduler.wait_offer(), reserve(reserved(disk)))

    def create(self):
        operation = create(self.data, named=True)
        self.scheduler.accept([offer_with(self.scheduler, "disk", 10)], [operation], refuse_seconds=0)
        return operations.status_of(self.scheduler, operation)

    def fill(self):
        assert self.create()["state"] == "OPERATION_FINISHED"
        self.finishes('test -z "$(ls -A data/)" && echo kept > data/file')
        return self

    def run(self, command):
        return operations.run(self.scheduler, offer_with(self.scheduler, "disk", 10, persistence="v"), command, *SMALL, self.data)

    def finishes(self, command):
        status = self.run(command)
        assert status["state"] == "TASK_FINISHED", status

    def is_withheld(self):
        assert AWAY in wait_problem(self.cluster.masters[0], "agent_part_broken")
        offer = self.scheduler.take_offer(lambda o: operations.amount(o["resources"], "cpus") == 4)
        assert [r for r in offer["resources"] if "disk" in r] == []

    def is_refused(self):
        """The disk was exchanged under the running agent. The first task finds that out, and no further task gets the disk."""
        status = self.run("touch data/new")
        assert status["state"] == "TASK_FAILED" and AWAY in status["message"], status
        self.is_withheld()
        return status["message"]

    def restart(self, meanwhile):
        self.agent.stop()
        master = self.cluster.masters[0]
        wait_for(lambda: self.cluster.find_registration(self.agent, master) is None, what="the master to miss the agent")
        meanwhile()
        self.agent.restart()
        self.cluster.wait_registered(self.agent)

    def forget_marks(self):
        """Leaves things as a release without marks has them."""
        shutil.rmtree(os.path.join(self.agent.flags["work_dir"], "meta", "disks"), ignore_errors=True)
        for folder, _, _ in os.walk(self.cluster.path("first")):
            for name in os.listxattr(folder):
                if ".mesos.disk." in name:
                    os.removexattr(folder, name)


def test_a_missing_disk_is_reported_until_it_is_back(cluster, master, slot):
    World(cluster, master, slot, "MOUNT").fill().restart(slot.unmount)
    assert "cannot use " + slot.path in wait_problem(master, "agent_part_broken")
    slot.mount("first")
    wait_for(lambda: not list_problems(master, "agent_part_broken"), 20, "the problem to end")


def test_a_mount_disk_whose_volume_is_forgotten_is_not_offered(cluster, master, slot):
    world = World(cluster, master, slot, "MOUNT").fill()
    world.restart(lambda: shutil.rmtree(os.path.join(world.agent.flags["work_dir"], "meta")))
    assert "holds data of a persistent volume" in wait_problem(master, "agent_part_broken")
    agent_id = world.agent.state()["id"]
    offer = world.scheduler.take_offer(lambda o: o["agent_id"]["value"] == agent_id)
    assert [r for r in offer["resources"] if "disk" in r] == []
    with open(slot.path + "/file", encoding="ascii") as file:
        assert file.read() == "kept\n"
    os.unlink(slot.path + "/file")
    wait_for(lambda: not list_problems(master, "agent_part_broken"), 20, "the problem to end")


KINDS = pytest.mark.parametrize("kind", ["MOUNT", "PATH"])


@KINDS
def test_a_task_gets_its_own_disk_or_none(cluster, master, slot, kind):
    world = World(cluster, master, slot, kind).fill()
    world.restart(slot.unmount)
    world.is_withheld()
    assert os.listdir(slot.path) == [] and os.stat(slot.path).st_uid == 0
    world.restart(lambda: (slot.mount("second"), os.makedirs(world.directory, exist_ok=True)))
    world.is_withheld()
    slot.mount("first")
    world.finishes("grep kept data/file")
    # The disk is replaced for good. From then on the first one is the wrong one.
    slot.mount("second")
    touch(world.is_refused().rpartition("touch ")[2].strip("'"))
    world.finishes('test -z "$(ls -A data/)"')
    slot.mount("first")
    world.is_refused()


@KINDS
def test_a_volume_that_is_destroyed_while_its_disk_is_away(cluster, master, slot, kind):
    world = World(cluster, master, slot, kind).fill()
    slot.mount("second")
    touch(world.directory + "/of-another")
    apply(world.scheduler, offer_with(world.scheduler, "disk", 10, persistence="v"), destroy(world.data))
    status = world.create()
    assert status["state"] == "OPERATION_FAILED" and AWAY in status["message"], status
    assert os.listdir(world.directory) == ["of-another"]
    world.restart(slot.unmount)
    slot.mount("first")
    wait_for(lambda: not os.path.exists(world.directory + "/file"), what="the old content to go")
    wait_for(lambda: world.create()["state"] == "OPERATION_FINISHED", what="the end of the removal")
    world.finishes("test ! -e data/file")


@KINDS
def test_a_disk_without_volumes(cluster, master, slot, kind):
    """It may be replaced without a word, but no volume is made in its empty mount point."""
    world = World(cluster, master, slot, kind)
    assert world.create()["state"] == "OPERATION_FINISHED"
    apply(world.scheduler, offer_with(world.scheduler, "disk", 10, persistence="v"), destroy(world.data))
    wait_for(lambda: "Deleting persistent volume" in world.agent.read_log(), what="the volume to go")
    slot.unmount()
    status = world.create()
    assert status["state"] == "OPERATION_FAILED" and AWAY in status["message"], status
    assert os.listdir(slot.path) == []
    slot.mount("second")
    world.fill()


@KINDS
def test_a_volume_of_an_earlier_release(cluster, master, slot, kind):
    """Its disk is away at the first start. Later it is taken as it is, and marked without being used."""
    world = World(cluster, master, slot, kind).fill()
    world.agent.prefix = slot.with_fstab() if kind == "MOUNT" else []
    world.restart(lambda: (slot.unmount(), world.forget_marks()))
    world.is_withheld()
    world.agent.prefix = []
    world.restart(lambda: slot.mount("first"))
    records = os.path.join(world.agent.flags["work_dir"], "meta", "disks")
    wait_for(lambda: any("." not in name.rpartition("slot")[2] for name in os.listdir(records)), what="the mark's record")
    slot.mount("second")
    os.makedirs(world.directory, exist_ok=True)
    world.is_refused()
    slot.mount("first")
    world.finishes("grep kept data/file")


def test_a_file_system_without_attributes(cluster, master, slot):
    slot.unmount()
    subprocess.run(["mount", "-t", "ramfs", "none", slot.path], check=True)
    slot.is_mounted = True
    world = World(cluster, master, slot, "MOUNT").fill()
    world.finishes("grep kept data/file")
    slot.mount("second")
    world.is_refused()


def test_the_group_of_a_volume_whose_disk_is_away(cluster, master, slot):
    world = World(cluster, master, slot, "PATH", shared=True, volume_gid_range="[47000-47000]").fill()
    assert os.stat(world.directory + "/file").st_gid == 47000
    world.restart(slot.unmount)
    disk, other = reserved(scalar("disk", 20)), operations.volume("w", 20, shared=True)
    offer = world.scheduler.take_offer(lambda o: operations.amount(o["resources"], "disk") >= 20)
    status = operations.run(world.scheduler, offer, "true", *SMALL, other, before=[reserve(disk), create(other)])
    assert "All groups of --volume_gid_range are in use" in status["message"], status


# ---- the disk of --work_dir ----

def refuses(agent, why):
    agent.start()
    assert agent.process.wait(10 * harness.PATIENCE) == 1
    assert why in agent.read_log()


def test_the_work_directory_is_away_while_tasks_run(cluster, master, slot):
    agent = cluster.start_agent(master, work_dir=slot.path)
    agent_id = agent.state()["id"]
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=100.0)
    scheduler.launch(scheduler.wait_offer(), [make_task("exec sleep 1000", task_id="long")], refuse_seconds=0)
    scheduler.wait_update("long", "TASK_RUNNING")
    (pid,) = wait_for(lambda: [p for p, command in leftovers.find_descendants().items() if command.strip() == "sleep 1000"])
    agent.stop()
    slot.unmount()
    refuses(agent, "containers of an agent with another work directory run")
    assert os.listdir(slot.path) == []
    slot.mount("first")
    agent.restart()
    assert cluster.wait_registered(agent)["id"] == agent_id and harness.is_running(pid)
    # The disk is replaced for good.
    agent.stop()
    slot.mount("second")
    refuses(agent, "containers of an agent with another work directory run")
    touch(agent.read_log().rpartition("touch ")[2].split()[0])
    agent.restart()
    wait_for(lambda: not harness.is_running(pid), what="the former agent's task to end")
    wait_for(lambda: agent.state().get("id", "") not in ("", agent_id), what="a new id")


def test_the_work_directory_is_away_without_tasks(cluster, master, slot):
    """The runtime directory remembers the disk until a reboot. After one, /etc/fstab tells."""
    agent = cluster.start_agent(master, work_dir=slot.path)
    agent.stop()
    slot.unmount()
    refuses(agent, "it was on a disk that is not mounted")
    shutil.rmtree(agent.flags["runtime_dir"])
    agent.prefix = slot.with_fstab()
    refuses(agent, "/etc/fstab has a disk for it that is not mounted")
    assert os.listdir(slot.path) == []
    slot.mount("second")
    agent.restart()
