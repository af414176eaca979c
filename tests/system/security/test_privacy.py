# SPDX-License-Identifier: Apache-2.0
"""What is ann's is closed to bob, whatever modes her task sets (docs/reference/authentication.md)."""

import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from harness import Scheduler, is_running, make_task, scalar, wait_for
from imaged import find_programs
from lib.oci_tasks import save_images
from secure import UIDS

pytestmark = [pytest.mark.root, pytest.mark.cgroups]

OPENS = "cd $MESOS_SANDBOX && echo SECRET >secret && echo SECRET >data/secret && busybox chmod 777 . data/ secret data/secret"
# Counts by absolute paths, as a server does that has stored them.
COUNTS = "v=$(cd $MESOS_SANDBOX/data && pwd -P); while echo >>$v/count && echo >>$MESOS_SANDBOX/count; do sleep 0.1; done"
IMAGE = {"docker": {"image": "plain"}}


def as_user(uid, script):
    return f"setpriv --reuid={uid} --regid={uid} --clear-groups sh -c '{script}'"


class Node:
    """A secure cluster of one agent, whose users all have ann's primary group."""

    def __init__(self, secure, agent_flags=None, **service_flags):
        passwd = pathlib.Path(secure.cluster.path("passwd"))
        passwd.write_text(re.sub(r"(?m)^(bob|eve)(:x:\d+):\d+", rf"\1\2:{UIDS['ann']}", passwd.read_text()))
        secure.start(services=True, people=["ann", "bob"],
                     service_flags={"mesos_role": "services", "min_ready_time": "0secs", **service_flags},
                     master_flags={"allocation_interval": "50ms"}, agent_flags={
            "image_providers": "docker", "docker_registry": save_images(secure.cluster.path("images"), plain={}),
            "docker_store_dir": secure.cluster.path("store"), "isolation": "filesystem/linux", "launcher": "linux",
            "launcher_dir": find_programs(secure.cluster), **(agent_flags or {})})
        self.secure, self.work = secure, pathlib.Path(secure.agent.flags["work_dir"])

    def deploy(self, name, user, script=COUNTS, **container):
        """Returns the sandbox and the volume of an app that has opened both."""
        volumes = [{"containerPath": "data", "mode": "RW", "persistent": {"size": 1}}]
        self.secure.service.change("PUT", "/v2/apps/" + name, {
            "user": user, "cpus": 0.1, "mem": 32, "networks": [{"mode": "host"}], "cmd": f"{OPENS}; {script}",
            "container": {"type": "MESOS", "volumes": volumes, **container}}, 201)
        count = wait_for(lambda: next(self.work.glob(f"slaves/*/frameworks/*/executors/{name}.*/runs/latest/count"), None), 60,
                         lambda: f"{name}: {self.secure.service.get('/v2/apps/' + name)}")
        return count.parent.resolve(), next(self.work.glob(f"volumes/roles/services/{name}#*"))

    def read(self, uid, folder):
        """What a user of the node gets of the secret there."""
        assert (folder / "secret").read_text() == "SECRET\n"
        return subprocess.run(["cat", folder / "secret"], user=uid, group=UIDS["ann"], extra_groups=[], capture_output=True, text=True,
                              check=False).stdout

    def restart_agent(self):
        self.secure.agent.kill()
        self.secure.wait_registered(self.secure.agent.restart())


@pytest.fixture(name="node")
def start_node(secure):
    return Node(secure)


def expect_counting(*folders):
    for folder in folders:
        path = folder / "count"
        size = path.stat().st_size
        wait_for(lambda path=path, size=size: path.stat().st_size > size + 1, what=f"more lines in {path}")


def test_modes_open_nothing(node):
    places = {"plain": node.deploy("plain", "ann"), "mesos": node.deploy("mesos", "ann", **IMAGE, runtime="mesos"),
              "oci": node.deploy("oci", "ann", **IMAGE, runtime="oci"), "roots": node.deploy("roots", "root", **IMAGE, runtime="oci"),
              "server": node.deploy("server", "root", as_user(65534, COUNTS))}
    folders = [folder for pair in places.values() for folder in pair]
    # bob has a volume in the same role, and his task knows the paths.
    secrets = " ".join(f"{folder}/secret" for folder in folders)
    sandbox, _ = node.deploy("bobs", "bob", f"cat {secrets} data/secret >found; {COUNTS}")
    assert (sandbox / "found").read_text() == "SECRET\n"
    for _ in "before", "after a restart":
        assert {(who, folder) for who in ("bob", "eve") for folder in folders if node.read(UIDS[who], folder)} == set()
        assert node.read(UIDS["ann"], places["plain"][0]) == "SECRET\n"
        expect_counting(*folders)
        node.restart_agent()
    assert node.secure.mesos("ann", "app", "exec", "plain", "cat", "data/secret") == "SECRET\n"


def test_a_mount_disk_needs_a_closed_parent(secure):
    parent, root = pathlib.Path(secure.cluster.path("parent")), pathlib.Path(secure.cluster.path("disk"))
    (parent / "data").mkdir(parents=True)
    root.symlink_to(parent / "data")
    disk = {**scalar("disk", 64), "disk": {"source": {"type": "MOUNT", "mount": {"root": str(root)}}}}
    node = Node(secure, agent_flags={"resources": json.dumps([scalar("cpus", 2), scalar("mem", 1024), disk])})

    def list_problems():
        return [one["kind"] for one in secure.masters.ask("GET", "/troubles").json()["troubles"] if str(root) in one["text"]]

    def deploy(user):
        assert secure.service.ask("PUT", "/v2/apps/" + user, {
            "user": user, "cpus": 0.1, "mem": 32, "cmd": f"{OPENS}; {COUNTS}", "container": {"type": "MESOS", "volumes": [
                {"containerPath": "data", "mode": "RW", "persistent": {"type": "mount", "size": 1}}]}}).status == 201

    deploy("ann")
    wait_for(lambda: list_problems() == ["agent_part_broken"], 30, "the refusal")
    assert not (root / "secret").exists()
    parent.chmod(0o700)
    wait_for((root / "count").exists, 60, "the app")
    assert [node.read(UIDS[who], root) for who in ("ann", "bob")] == ["SECRET\n", ""]

    (parent / "other").mkdir()
    wait_for(lambda: list_problems() == ["agent_disk_open"], 30, "the warning")
    expect_counting(root)
    (parent / "other").rmdir()
    wait_for(lambda: not list_problems(), 30, "the warning's end")
    parent.chmod(0o700)
    wait_for(lambda: node.read(UIDS["ann"], root), 30, "ann's right")

    secure.mesos("admin", "app", "delete", "ann", "--yes")
    wait_for(lambda: not (root / "count").exists(), 60, "the end of the volume")
    parent.chmod(0o755)
    deploy("bob")
    wait_for(lambda: list_problems() == ["agent_part_broken"], 60, "the refusal of a new volume")
    parent.chmod(0o710)
    wait_for((root / "count").exists, 60, "bob's app")
    assert [node.read(UIDS[who], root) for who in ("ann", "bob")] == ["", "SECRET\n"]


def test_a_pod_reaches_only_its_own_volumes(secure):
    node = Node(secure, mesos_user="bob")  # the user of pods' executors
    _, hers = node.deploy("hers", "ann")
    script = f"cat {hers}/secret >found; echo own >data/own; cat $(cd data && pwd -P)/own >>found; {COUNTS}"
    node.secure.service.change("POST", "/v2/pods", {
        "id": "/pod", "user": "bob", "volumes": [{"name": "data", "persistent": {"size": 1}}], "containers": [{
            "name": "one", "resources": {"cpus": 0.1, "mem": 32}, "volumeMounts": [{"name": "data", "mountPath": "data"}],
            "exec": {"command": {"shell": script}}, "healthCheck": {"exec": {"command": {"shell": "echo >>data/checked"}},
                                                                    "intervalSeconds": 1, "timeoutSeconds": 1, "delaySeconds": 0}}]}, 201)
    tasks = "slaves/*/*/*/*/*/runs/latest/containers/*/"
    count = wait_for(lambda: next(node.work.glob(tasks + "count"), None), 60,
                     lambda: str([path.read_text() for path in node.work.glob(tasks + "stderr")]))
    assert count.with_name("found").read_text() == "own\n" and node.read(UIDS["bob"], hers) == ""
    his = next(node.work.glob("volumes/roles/services/pod*"))
    wait_for((his / "checked").exists, what="the health check")
    node.restart_agent()
    expect_counting(his)
    assert node.read(UIDS["bob"], hers) == ""


def test_a_job_that_unpacks_an_archive(node):
    home = pathlib.Path(node.secure.home("ann"))
    (home / "data").mkdir()
    (home / "data/secret").write_text("SECRET\n")
    subprocess.run(["tar", "cf", home / "data.tar", "-C", home / "data", "."], check=True)
    for who in "ann", "admin":
        node.secure.mesos(who, "job", "submit", "--wait", "--cpus=0.1", f"--copy={home}/data.tar", "--", "tar", "xf", "data.tar")
    sandboxes = [path.parent for path in node.work.glob("slaves/*/frameworks/*/executors/*/runs/latest/secret")]
    assert [(path.stat().st_mode & 0o777, node.read(UIDS["bob"], path)) for path in sandboxes] == [(0o755, "")] * 2


def test_an_executors_id_goes_to_another_user(node):
    scheduler = Scheduler(node.secure.leader.address, principal="master:m1")
    scheduler.subscribe()
    try:
        runs = []
        for user in "ann", "bob":
            script = "echo SECRET >secret; chmod 777 . secret"
            scheduler.launch(scheduler.take_offer(), [make_task({"value": script, "user": user}, task_id="twice")])
            runs.append(wait_for(lambda: next((path.parent.resolve() for path in node.work.glob("slaves/*/*/*/*/twice/runs/latest/secret")
                                               if path.parent.resolve() not in runs), None), what="the sandbox"))
            wait_for(lambda: '"executor_id":"twice"' not in node.secure.agent.get("/containers").text, what="the executor's end")
            scheduler.wait_end("twice")
    finally:
        scheduler.close()
    assert [node.read(UIDS["bob"], run) for run in runs] == ["", "SECRET\n"]


def reopen(folder):
    """Makes a parent as release 0.6.0 left it."""
    if "system.posix_acl_access" in os.listxattr(folder):
        os.removexattr(folder, "system.posix_acl_access")
    folder.chmod(0o755)


def test_older_sandboxes_and_volumes_are_closed_under_running_work(node):
    idle, hers = node.deploy("idle", "ann"), node.deploy("hers", "ann")
    node.secure.mesos("admin", "app", "scale", "idle", "0", "--wait")
    # Root's task goes on as a person.
    roots = node.deploy("roots", "root", f"touch count; chmod 666 count; echo $$ >pid; until test -e go; do sleep 0.1; done; "
                                         f"exec {as_user(UIDS['vic'], COUNTS)}")
    lost = hers[1].with_name("lost")
    for copy in lost, node.work / "containers/alone":
        shutil.copytree(idle[1], copy)
        os.chown(copy, UIDS["ann"], UIDS["ann"])
    folders = [*idle, *hers, *roots, lost, node.work / "containers/alone"]
    for folder in folders:
        reopen(folder.parent)
    (roots[0] / "go").touch()
    wait_for((roots[1] / "count").exists, what="the change of user")
    assert all(node.read(UIDS["bob"], folder) for folder in folders)

    node.restart_agent()
    wait_for(lambda: not any(node.read(UIDS["bob"], folder) for folder in folders), what="the closing")
    expect_counting(*hers, *roots)

    # A user whose task has ended loses her way at the next start.
    assert node.read(UIDS["vic"], idle[1]) == "SECRET\n"
    pid = int((roots[0] / "pid").read_text())
    node.secure.mesos("admin", "app", "scale", "roots", "0", "--wait")
    wait_for(lambda: not is_running(pid), what="the task's end")
    wait_for(lambda: node.restart_agent() or node.read(UIDS["vic"], idle[1]) == "", 30, "the removal of vic")
    expect_counting(*hers)


def test_the_trash_is_closed(node):
    """A large directory stays there for long."""
    sandbox, volume = node.deploy("gone", "ann")
    node.secure.agent.flags["gc_delay"] = "0secs"
    node.restart_agent()
    kept = os.open(volume, os.O_PATH)
    try:
        node.secure.service.change("DELETE", "/v2/apps/gone?force=true", None, 200)
        wait_for(lambda: not sandbox.exists() and not volume.exists(), 60, "the moves to the trash")
        assert os.fstat(kept).st_mode & 0o077 == 0
    finally:
        os.close(kept)
    (node.work / "gc/secret").write_text("SECRET\n")
    assert node.read(UIDS["bob"], node.work / "gc") == ""
