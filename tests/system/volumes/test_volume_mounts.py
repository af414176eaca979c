# SPDX-License-Identifier: Apache-2.0
"""Tasks mount named volumes, and the agent keeps a record beside each volume."""

import json
import os
import pwd

import pytest

import docker_stand_in
import imaged
import registry as registries
from harness import make_task, scalar, wait_for
from lib.node_volumes import ROLE, Node, make_tar, mount

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounts need an agent of root")


def having(*volumes):
    return {"type": "MESOS", "volumes": list(volumes)}


def run(scheduler, command, container, user="root"):
    task = make_task({"value": command, "user": user}, container=container)
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
    return scheduler.wait_end(task["task_id"]["value"])


def test_who_mounts_what(cluster, master):
    node = Node(master, cluster.start_agent(master))
    path = node.create("v", "nobody")
    node.create("plain", is_named=False)
    node.create("target", is_copy=True)
    wait_for((node.record("v") / "volume.json").exists, what="the record")
    assert path.stat().st_uid == pwd.getpwnam("nobody").pw_uid
    scheduler = cluster.scheduler(master)
    assert run(scheduler, "echo a > data/f", having(mount("v")), "nobody")["state"] == "TASK_FINISHED"
    assert run(scheduler, "grep a /mnt/f && ! touch /mnt/g", having(mount("v", "/mnt", "RO")))["state"] == "TASK_FINISHED"
    assert os.listdir(path) == ["f"]
    for volume, user, text in ((mount("v"), "daemon", "does not belong to the user 'daemon'"), (mount("w"), "root", "no named volume"),
                               (mount("plain"), "root", "no named volume"), (mount("target"), "root", "The volume is empty"),
                               (mount("v", "/no-such-directory"), "root", "use a relative path or an image")):
        end = run(scheduler, "true", having(volume), user)
        assert end["state"] != "TASK_FINISHED" and text in end["message"]

    wait_for(lambda: node.post("seal", "v").status == 200, what="the seal")
    node.agent.kill()
    node.agent.restart()
    cluster.wait_registered(node.agent)
    assert "The volume is sealed" in run(scheduler, "true", having(mount("v")))["message"]
    assert [node.post("unseal", name).status for name in ("v", "v", "target")] == [200, 200, 409]
    assert run(scheduler, "true", having(mount("v")))["state"] == "TASK_FINISHED"
    alone = node.ask("POST", "/api/v1", {"type": "LAUNCH_CONTAINER", "launch_container": {
        "container_id": {"value": "alone"}, "command": {"value": "true"}, "container": having(mount("v"))}})
    assert alone.status == 400 and "Only the container of a task" in alone.text


def test_a_mounted_volume_grows_and_outlasts_its_destruction(cluster, master):
    node = Node(master, cluster.start_agent(master))
    path = node.create("v")
    scheduler = cluster.scheduler(master, checkpoint=True)
    task = make_task("echo a > data/f; exec sleep 1000", container=having(mount("v")))
    scheduler.launch(scheduler.take_offer(), [task])
    wait_for((path / "f").exists, what="the task")
    volume = node.resources["v"]
    addition = {**scalar("disk", 6), "reservations": volume["reservations"]}
    node.call("RESERVE_RESOURCES", resources=[addition])
    node.call("GROW_VOLUME", volume=volume, addition=addition)
    volume["scalar"] = {"value": 70}
    wait_for(lambda: json.loads((node.record("v") / "volume.json").read_text()) == {
        "id": "v", "name": "v", "user": "root", "size": 70, "path": str(path)}, what="the new size in the record")
    assert node.find("v")["inUse"] and os.readlink(node.record("v") / "state") == "open"
    answers = [node.post("seal", "v"), node.export("v"), node.put("v", make_tar(), "&replace=true"), node.export("v", "&live=true")]
    assert [answer.status for answer in answers] == [409, 409, 409, 200]

    node.destroy("v")
    wait_for(lambda: "still has it mounted" in node.agent.read_log(), what="the delay")
    node.agent.kill()
    node.agent.restart()
    cluster.wait_registered(node.agent)
    assert (path / "f").read_text() == "a\n"
    scheduler.kill(task["task_id"]["value"])
    wait_for(lambda: not path.exists() and not node.record("v").exists(), what="the deletion")


def test_an_image_and_a_pod(cluster, master):
    registry = registries.Registry(cluster.path("registry"))
    try:
        registry.push("plain", "latest", [imaged.make_base()])
        node = Node(master, imaged.start_agent(cluster, master, "http://" + registry.address))
        path = node.create("v", "nobody")
        scheduler = cluster.scheduler(master)
        container = imaged.image("plain", volumes=[mount("v", "/var/lib/db"), mount("v", "again", "RO")])
        end = run(scheduler, "echo a > /var/lib/db/f && cat $MESOS_SANDBOX/again/f", container, "nobody")
        assert end["state"] == "TASK_FINISHED", end
    finally:
        registry.close()
    offer = scheduler.take_offer()
    task = {**make_task("cp data/f data/g", container=having(mount("v"))), "agent_id": offer["agent_id"]}
    executor = {"type": "DEFAULT", "executor_id": {"value": "pod"}, "framework_id": {"value": scheduler.framework_id},
                "resources": [scalar("cpus", 0.1), scalar("mem", 32), scalar("disk", 10)]}
    scheduler.accept([offer], [{"type": "LAUNCH_GROUP", "launch_group": {"executor": executor, "task_group": {"tasks": [task]}}}])
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"
    assert (path / "g").read_text() == "a\n"


def test_a_sealed_volume_among_the_resources(cluster, master):
    node = Node(master, cluster.start_agent(master))
    node.create("v", is_named=False)
    assert node.post("seal", "v").status == 200
    scheduler = cluster.scheduler(master, roles=[ROLE], capabilities=[{"type": "MULTI_ROLE"}, {"type": "RESERVATION_REFINEMENT"}])
    task = make_task("touch data/f")
    task["resources"].append(node.resources["v"])
    scheduler.launch(scheduler.take_offer(), [task])
    assert "The volume is sealed" in scheduler.wait_end(task["task_id"]["value"])["message"]


def test_the_docker_engine_gets_the_directory(cluster, master):
    folder = cluster.path("engine")
    node = Node(master, cluster.start_agent(master, containerizers="docker,mesos", docker=docker_stand_in.make(folder),
                                            docker_socket=folder + "/socket"))
    path = node.create("v")
    end = run(cluster.scheduler(master), "true", {"type": "DOCKER", "docker": {"image": "app"}, "volumes": [mount("v", "/data", "RO")]})
    assert end["state"] == "TASK_FINISHED", end
    assert "%s:/data:ro" % path in docker_stand_in.read_calls(folder, "run")[0]["words"]
