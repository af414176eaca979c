# SPDX-License-Identifier: Apache-2.0
"""The order of a container's mounts: volumes over the special mounts, inside each other, and in persistent volumes."""

import os
import subprocess
import tarfile

import pytest

import pods
import registry as registries
from harness import make_task
from imaged import image, make_base, run, start_agent
from pods import id_of
from test_container_info import mesos
from test_docker import Engine, docker

pytestmark = pytest.mark.root

RESOURCES = "cpus:2;mem:1024;disk:256;disk(keep):64"


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    folder = str(tmp_path_factory.mktemp("images"))
    links = registries.make_layer([("a", None), ("a/b", None), ("a/b/c", (tarfile.SYMTYPE, "/d"))])
    registries.save(folder, "plain", [make_base(), links])
    return folder


@pytest.fixture
def agent(cluster, master, images):
    return start_agent(cluster, master, images, resources=RESOURCES, isolation="filesystem/linux,namespaces/ipc,volume/secret")


def volume(target, source, mode="RW"):
    return {"mode": mode, "container_path": target, "host_path": source}


def of_parent(target, source):
    return {"mode": "RW", "container_path": target, "source": {
        "type": "SANDBOX_PATH", "sandbox_path": {"type": "PARENT", "path": source}}}


def folder(cluster, name):
    os.makedirs(cluster.path(name))
    return cluster.path(name)


def read(*parts):
    with open(os.path.join(*parts), encoding="utf-8") as file:
        return file.read()


def test_volumes_cover_the_special_mounts(cluster, agent, scheduler):
    with open(cluster.path("hosts"), "w", encoding="utf-8") as file:
        file.write("ours\n")
    places = {"/mnt/mesos/sandbox/db": "db", "/dev/shm": "shm", "/sys/fs/cgroup": "cgroup", "/mnt": "mnt"}
    volumes = [volume(target, folder(cluster, name)) for target, name in places.items()]
    volumes += [volume("/etc/hosts", cluster.path("hosts"), "RO"), volume("/dev/fuse", "/dev/null")]
    command = "touch %s own; cat /etc/hosts; test -c /dev/fuse" % " ".join(target + "/new" for target in places)
    end, text = run(cluster, agent, scheduler, command, image("plain", volumes=volumes, linux_info={"ipc_mode": "PRIVATE"}))
    assert text == "ours\n", end
    assert [name for name in places.values() if "new" not in os.listdir(cluster.path(name))] == []
    assert "own" in os.listdir(cluster.sandbox(agent, scheduler.framework_id, end["task_id"]["value"]))


@pytest.mark.parametrize("has_image", [False, True])
def test_the_inner_volume_is_listed_first(cluster, agent, scheduler, has_image):
    """For volumes of every kind, and however their paths are written."""
    point = "/data" if has_image else folder(cluster, "point")
    secret = {"type": "SECRET", "secret": {"type": "VALUE", "value": {"data": "b2sK"}}}
    volumes = [{"mode": "RO", "container_path": "./data/in/key", "source": secret},
               volume("data//in/", folder(cluster, "inner")), volume("./data", folder(cluster, "outer")),
               {"mode": "RO", "container_path": point + "/image/", "image": image("plain")["mesos"]["image"]},
               volume(point + "/in", folder(cluster, "second")), volume(point + "/", "./own/")]
    command = "touch data/in/a data/b {0}/in/c {0}/d; cat data/in/key {0}/image/of-the-image; test -e own/d".format(point)
    end, text = run(cluster, agent, scheduler, command, image("plain", volumes=volumes) if has_image else mesos(volumes=volumes))
    assert text == "ok\nyes", end
    assert [sorted(os.listdir(cluster.path(name))) for name in ("inner", "outer", "second")] == [["a", "key"], ["b", "in"], ["c"]]
    assert read(cluster.path("inner"), "key") == ""


def test_volumes_that_cannot_be(cluster, agent, scheduler):
    one, other = folder(cluster, "one"), folder(cluster, "other")
    for volumes, why in [([volume("/", one)], "would hide the root"), ([volume("./", one)], "would hide the sandbox"),
                         ([volume("a/../../b", one)], "leads out of the sandbox"),
                         ([volume("x", one, "RO"), volume("x/y", other)], "mount point 'x/y': Read-only file system"),
                         ([volume("/d/e", one), volume("/a/b/c", other)], "'/d/e' is hidden by another volume")]:
        end, _ = run(cluster, agent, scheduler, "true", image("plain", volumes=volumes))
        assert end["state"] == "TASK_FAILED" and why in end["message"], end


def test_a_fetched_file_as_a_volume(cluster, agent, scheduler):
    with open(cluster.path("app.conf"), "w", encoding="utf-8") as file:
        file.write("fetched")
    command = {"value": "cat /etc/app.conf", "uris": [{"value": cluster.path("app.conf")}]}
    end, text = run(cluster, agent, scheduler, command, image("plain", volumes=[volume("/etc/app.conf", "app.conf", "RO")]))
    assert text is not None and text.endswith("fetched"), end


def test_the_mounts_of_a_shared_volume_stay_on_the_host(cluster, master, images):
    place = folder(cluster, "shared")
    script = 'mount -t tmpfs x {0}; mount --make-shared {0}; mkdir {0}/in; mount -t tmpfs x {0}/in; touch {0}/in/f; exec "$@"'
    agent = start_agent(cluster, master, images, prefix=["unshare", "-m", "sh", "-ec", script.format(place), "sh"])
    shared = {"mode": "RW", "container_path": "shared", "source": {
        "type": "HOST_PATH", "host_path": {"path": place, "mount_propagation": {"mode": "BIDIRECTIONAL"}}}}
    end, text = run(cluster, agent, cluster.scheduler(master), "ls shared/in", image("plain", volumes=[shared]))
    assert text == "f\n", end
    subprocess.run(["test", "-e", "/proc/%d/root%s/in/f" % (agent.pid, place)], check=True)


# ---- persistent volumes ----

class Keeper:
    """A framework with the persistent volume `pgdata`."""

    def __init__(self, cluster, master, agent, path="pgdata"):
        self.scheduler = cluster.scheduler(master, roles=["keep"], capabilities=[{"type": "MULTI_ROLE"}])
        offer = self.scheduler.take_offer()
        disk = next(r for r in offer["resources"] if r["name"] == "disk" and r.get("role") == "keep")
        self.volume = {**disk, "scalar": {"value": 16},
                       "disk": {"persistence": {"id": "v"}, "volume": {"mode": "RW", "container_path": path}}}
        self.scheduler.accept([offer], [{"type": "CREATE", "create": {"volumes": [self.volume]}}], refuse_seconds=0)
        self.folder = agent.flags["work_dir"] + "/volumes/roles/keep/v"

    def run(self, command, container, in_pod=False):
        task = make_task(command, container=container)
        task["resources"].append(self.volume)
        offer = self.scheduler.take_offer(lambda one: any("disk" in r for r in one["resources"]))
        if in_pod:
            pods.launch(self.scheduler, [task], offer=offer)
        else:
            self.scheduler.launch(offer, [task], refuse_seconds=0)
        end = self.scheduler.wait_end(id_of(task))
        assert end["state"] == "TASK_FINISHED", end


@pytest.mark.parametrize("has_image, in_pod", [(True, False), (False, False), (True, True), (False, True)])
def test_a_persistent_volume_at_a_second_path(cluster, master, agent, has_image, in_pod):
    keeper = Keeper(cluster, master, agent, "pgdata/" if in_pod else "pgdata")
    whole, part = ("/var/lib/mysql", "/mnt/mesos/sandbox/log") if has_image else (folder(cluster, "mysql"), folder(cluster, "log"))
    volumes = [volume(whole, "pgdata"), volume(part, "./pgdata/logs/today")]
    command = "echo a >>%s/a && echo b >>%s/b && cat pgdata/a" % (whole, part)
    keeper.run({"value": command, **({"user": "nobody"} if has_image and not in_pod else {})},
               image("plain", volumes=volumes) if has_image else mesos(volumes=volumes), in_pod)
    assert (read(keeper.folder, "a"), read(keeper.folder, "logs/today/b")) == ("a\n", "b\n")


def test_a_persistent_volume_at_a_second_path_in_docker(cluster, master):
    engine = Engine(cluster)
    keeper = Keeper(cluster, master, cluster.start_agent(master, resources=RESOURCES, **engine.flags))
    keeper.run("true", docker(volumes=[volume("/var/lib/mysql", "pgdata"), volume("/log", "./pgdata/log/"), volume("/x", "pgdata2")]))
    words = engine.words("run")
    assert keeper.folder + ":/var/lib/mysql:rw" in words and keeper.folder + "/log:/log:rw" in words
    assert [word for word in words if word.endswith("/pgdata2:/x:rw") and "/runs/" in word]


@pytest.mark.parametrize("isolation", ["posix/cpu", "filesystem/linux"])
def test_a_part_of_the_parents_persistent_volume(cluster, master, images, isolation):
    agent = start_agent(cluster, master, images, resources=RESOURCES, isolation=isolation)
    keeper = Keeper(cluster, master, agent)
    volumes = [of_parent("part", "pgdata/one/two")]
    keeper.run("echo host >>part/file", mesos(volumes=volumes), in_pod=True)
    keeper.run("echo image >>part/file", image("plain", volumes=volumes), in_pod=True)
    assert read(keeper.folder, "one/two/file") == "host\nimage\n"
