# SPDX-License-Identifier: Apache-2.0
"""The files of containers of the runtime `oci`: their owners on any kernel, their volumes, and what stays out of their reach."""

import io
import os
import pathlib
import pwd
import subprocess
import sys
import tarfile
import urllib.parse

import pytest

import pods
from cli import Cli
from harness import BIN, wait_for
from imaged import find_programs, image, make_base, run, skip_on_overlayfs, start_agent, wait_gone
from lib.node_volumes import Node, describe, make_tar, mount
from lib.oci_tasks import OWNER, needs_root, oci, save_images, shell, start
from registry import make_layer, save

pytestmark = needs_root

LIST = "stat -c '%n %u:%g %a'"


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    return save_images(str(tmp_path_factory.mktemp("images")), plain={}, app={"User": "app"})


@pytest.fixture
def agent(cluster, master, images):
    return start_agent(cluster, master, images)


def of_host(path, inside="/host"):
    return {"mode": "RW", "container_path": inside, "host_path": str(path)}


@pytest.mark.parametrize("way", ["metacopy", "copy"])
def test_owners_without_idmapped_layers(cluster, master, images, way):
    flags = {"image_provisioner_backend": "copy"}
    if way == "metacopy":
        skip_on_overlayfs(cluster.directory)
        script = os.path.join(os.path.dirname(__file__), "hide_idmapping.py")
        flags = {"prefix": ["unshare", "--mount", sys.executable, script, cluster.path("store")]}
    agent = start_agent(cluster, master, images, **flags)
    command = (f"{LIST} / /bin/busybox /data /data/seed /setuid /linked; echo more >>/data/seed; cat /data/seed; "
               "grep -c metacopy=on /proc/mounts; true")
    end, text = run(cluster, agent, cluster.scheduler(master), shell(command), oci("app"))
    assert text == ("/ 0:0 755\n/bin/busybox 0:0 755\n/data 1000:1001 750\n/data/seed 1000:1001 600\n/setuid 1000:1001 4755\n"
                    f"/linked 1000:1001 4755\nseed\nmore\n{int(way == 'metacopy')}\n"), end
    assert {path.lstat().st_uid for path in pathlib.Path(cluster.path("store")).rglob("*")} == {0, 1000}
    wait_gone(agent)


@pytest.mark.parametrize("user", ["root", OWNER])
def test_root_is_not_the_hosts(cluster, master, agent, scheduler, user):
    host = pathlib.Path(cluster.path("host"))
    for name, mode in ("", 0o755), ("open", 0o777), ("closed", 0o700), ("closed/inner", 0o777):
        (host / name).mkdir()
        (host / name).chmod(mode)
    secret = host / "closed/inner/secret"
    secret.write_text("secret")
    attempts = ["cat /host/closed/inner/secret", "touch /host/new", "chown 0 /host", "mknod /host/open/disk b 8 0", "mount -t tmpfs x /tmp",
                "unshare -U true", "echo 1 >/proc/sys/kernel/sysrq", "env | grep TOKEN", "ls /proc/1/fd/3", "ls /mnt/mesos/agent",
                f"cat /proc/1/root/../..{secret}"]
    script = "".join(f"({one}) >/dev/null 2>&1 && echo '{one}'; " for one in attempts) + (
        f"for place in /host/open $MESOS_SANDBOX; do cp /bin/busybox $place/tool; chmod 6755 $place/tool; ln -s {secret} $place/link; "
        "done; trap exit TERM; echo ready; sleep 1000 & wait")
    task = start(cluster, agent, scheduler, shell(script, user, environment={"variables": [{"name": "LD_LIBRARY_PATH", "value": "."}]}),
                 oci(volumes=[of_host(host)]))
    task_id = task["task_id"]["value"]
    sandbox = pathlib.Path(cluster.sandbox(agent, scheduler.framework_id, task_id))
    assert (sandbox / "stdout").read_text() == "ready\n"
    owners = {(place / "tool").stat().st_uid for place in (host / "open", sandbox)}
    assert owners == {pwd.getpwnam(user).pw_uid} if user != "root" else min(owners) >= 65536
    assert (host / "open/tool").stat().st_gid != 0
    assert "secret" not in agent.get("/files/download?path=" + urllib.parse.quote(str(sandbox / "link"))).text.replace(str(secret), "")
    supervisor = next(iter(pods.containers(agent).values()))["container_status"]["executor_pid"]
    children = pathlib.Path(f"/proc/{supervisor}/task/{supervisor}/children").read_text(encoding="ascii").split()
    executor = next(pid for pid in children if os.readlink(f"/proc/{pid}/exe").endswith("mesos-executor"))
    assert b"LD_LIBRARY_PATH" not in pathlib.Path(f"/proc/{executor}/environ").read_bytes()
    assert "NoNewPrivs:\t1" in pathlib.Path(f"/proc/{executor}/status").read_text(encoding="utf-8")

    # A session has no more, whatever the container has done to its own files.
    cli = Cli(cluster, master)
    cli(["task", "exec", task_id, "sh", "-c", "rm /etc/passwd; ln -s /host/closed/inner/secret /etc/passwd"])
    assert cli(["task", "exec", task_id, "sh", "-c", "ls /proc/$$/fd; true"]).split() == ["0", "1", "2"]
    assert "denied" in cli(["task", "exec", task_id, "sh", "-c", "cat /etc/passwd 2>&1; true"])

    # Nor does a launch through the agent's API get a range of its own choice.
    parent = next(one["container_id"] for one in pods.containers(agent, nested=False).values())
    answer = pods.call(agent, "LAUNCH_CONTAINER", container_id={"value": "own", "parent": parent}, command={"value": "true"},
                       container=oci(first_id=65536))
    assert answer.status == 400 and "their range of ids" in answer.text
    scheduler.kill(task_id)
    scheduler.wait_end(task_id)

    # The helper is root, but goes nowhere for the container that the container could not go.
    for container, says in ((oci(volumes=[of_host(host)], working_dir="/host/closed/inner"), "'/host/closed/inner': Permission denied"),
                            (oci(volumes=[of_host(host), of_host(host / "open", "/host/new")]), "'/host/new': Permission denied"),
                            (oci(volumes=[of_host(host), of_host(host / "open", "/host/closed/inner/new")]), "Permission denied")):
        end, _ = run(cluster, agent, scheduler, shell("true", user), container)
        assert says in end["message"], end
    assert not (host / "new").exists() and not (host / "closed/inner/new").exists()


def test_an_image_with_a_link_at_proc(cluster, agent, scheduler, images):
    """The link leads elsewhere once /dev is mounted, so the helper would read the image's list of cgroups."""
    links = [("dev/pts", (tarfile.SYMTYPE, "/q/r/s")), ("proc", (tarfile.SYMTYPE, "/dev/pts/../../a")), ("q/r/s", None), ("q/a", None)]
    save(images, "linked", [make_base(), make_layer([*links, ("a/self/cgroup", "1:../../../made,cpu:/\n"), ("a/self/ns/cgroup", "")])])
    end, text = run(cluster, agent, scheduler, shell("echo /made*"), image("linked"))
    assert text == "/made*\n", end
    end, _ = run(cluster, agent, scheduler, shell("true"), oci("linked"))
    assert end["state"] == "TASK_FAILED" and "has a link at '/proc'" in end["message"], end


def test_a_closed_volume_stays_closed(cluster, master, images):
    agent = start_agent(cluster, master, images, resources="cpus:2;mem:1000;disk:1000")
    volume = Node(master, agent).create("closed", OWNER)
    volume.chmod(0o700)
    end, text = run(cluster, agent, cluster.scheduler(master), shell("cat /etc/group | grep -c :; touch /etc/new || echo refused"),
                    oci("app", [mount("closed", "/etc")]))
    assert text == "3\nrefused\n", end
    assert volume.stat().st_mode & 0o007 == 0


def test_a_volume_is_not_filled_without_its_lock(cluster, master, images):
    programs = pathlib.Path(cluster.path("failing"))
    programs.mkdir()
    for path in pathlib.Path(find_programs(cluster)).iterdir():
        (programs / path.name).symlink_to(path)
    helper = programs / "mesos-containerizer"
    helper.unlink()
    helper.write_text(f'#!/bin/sh\nexec {sys.executable} {os.path.dirname(__file__)}/fail_flock.py {BIN}/{helper.name} "$@"\n', "utf-8")
    helper.chmod(0o755)
    agent = start_agent(cluster, master, images, resources="cpus:2;mem:1000;disk:1000", launcher_dir=str(programs))
    volume, scheduler = Node(master, agent).create("unlocked", OWNER), cluster.scheduler(master)
    end, _ = run(cluster, agent, scheduler, shell("true"), oci("app", [mount("unlocked", "/data")]))
    assert end["state"] == "TASK_FAILED" and "Failed to lock the volume '/data'" in end["message"], end
    assert os.listdir(volume) == []


def list_owners(top):
    return {name: facts[:3] for name, facts in describe(top).items()}


def test_a_volume_keeps_the_containers_ids(cluster, master, images):
    agent = start_agent(cluster, master, images, resources="cpus:2;mem:1000;disk:1000")
    node, scheduler = Node(master, agent), cluster.scheduler(master)
    volume, imported, of_member = (node.create(name, OWNER) for name in ("first", "imported", "of-member"))
    moved = node.create("moved", OWNER, is_copy=True)

    # An interrupted fill is done again.
    (volume / ".meseta-copying").mkdir()
    os.chown(volume / ".meseta-copying", *pwd.getpwnam(OWNER)[2:4])
    command = shell(f"cd /data; [ -d deep ] || mkdir -m 2700 deep; {LIST} . .[!.]* * 2>/dev/null; cat seed")
    seen = ". 1000:1001 750\ndeep 1000:1001 2700\nseed 1000:1001 600\nseed\n"
    end, text = run(cluster, agent, scheduler, command, oci("app", [mount("first", "/data")]))
    assert text == seen, end
    owners = list_owners(volume)
    first_id = volume.stat().st_uid - 1000

    # Her plain task takes nothing from the container.
    end, _ = run(cluster, agent, scheduler, shell("true"), {"type": "MESOS", "volumes": [mount("first")]})
    assert end["state"] == "TASK_FINISHED" and list_owners(volume) == owners

    wait_for(lambda: not node.find("first")["inUse"], what="the end of the task's container")
    archive = node.export("first").body
    assert node.put("imported", archive).status == 200 and list_owners(imported) == owners
    assert run(cluster, agent, scheduler, command, oci("app", [mount("imported", "/data")]))[1] == seen
    assert node.copy("moved", node.order("first")).status == 200 and list_owners(moved) == owners

    # A member's transfers have only her rights. Ids of another range become those of hers, and all others her own.
    def transfer(verb, path, data=None, words=(f"ids={first_id}",)):
        return subprocess.run([os.path.join(BIN, "mesos-volume-archive"), verb, agent.flags["work_dir"], path, OWNER, "0", "0",
                               "member", "replace", *words], input=data, capture_output=True, check=False)
    assert transfer("import", of_member, transfer("export", imported).stdout).stderr == b"" and list_owners(of_member) == owners
    with tarfile.open(fileobj=io.BytesIO(transfer("export", imported, words=()).stdout)) as without_range:
        assert without_range.getmember("./seed").uid == first_id + 1000
    others = make_tar(("other", {"uid": first_id + 65536 + 7, "gid": first_id + 65536 + 8}), ("roots", {"mode": 0o6755}))
    assert b"Start the app once" in transfer("import", of_member, others, words=()).stderr
    assert transfer("import", of_member, others).stderr == b""
    now = list_owners(of_member)
    assert (now["other"][1:], now["roots"]) == ([first_id + 7, first_id + 8], [0o100755, *pwd.getpwnam(OWNER)[2:4]])
    (of_member / "roots").unlink()
    (of_member / "roots").touch(0o600)
    assert b"Ask an admin" in transfer("export", of_member).stderr
