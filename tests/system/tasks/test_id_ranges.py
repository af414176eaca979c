# SPDX-License-Identifier: Apache-2.0
"""The owners' ranges of ids for the runtime oci, with real masters and agents."""

import json
import os
import pwd
import shutil

import pytest

import pods
from harness import make_task, wait_for
from imaged import find_programs, image, make_base, run, start_agent
from registry import save

pytestmark = pytest.mark.root


@pytest.fixture
def images(cluster):
    save(cluster.path("images"), "plain", [make_base()])
    return cluster.path("images")


def find_first_id(cluster, master, agent, user):
    scheduler = cluster.scheduler(master)
    end, _ = run(cluster, agent, scheduler, {"value": "true", "user": user}, image("plain", oci={"first_id": 0}))
    assert end["state"] == "TASK_FINISHED", end
    scheduler.call("TEARDOWN")
    tasks = [task for framework in master.state()["completed_frameworks"] for task in framework["completed_tasks"]]
    return next(task for task in tasks if task["id"] == end["task_id"]["value"])["container"]["oci"]["first_id"]


def test_a_restored_master_learns_the_ranges_from_its_agent(cluster, images):
    # Both names lead to the same range of this area.
    master = cluster.start_master(registry="replicated_log", oci_ids="2000224256-2000355327")
    agent = start_agent(cluster, master, images)
    work_dir, backup = master.flags["work_dir"], cluster.path("backup")
    master.kill()
    shutil.copytree(work_dir, backup)
    master.restart()
    cluster.wait_registered(agent, master)
    first, second = (find_first_id(cluster, master, agent, user) for user in ("root", "daemon"))
    assert {first, second} == {2000224256, 2000289792}
    master.kill()
    agent.kill()
    shutil.rmtree(work_dir)
    shutil.copytree(backup, work_dir)
    master.restart()
    agent.restart()
    cluster.wait_registered(agent, master)
    assert find_first_id(cluster, master, agent, "daemon") == second


@pytest.mark.skipif(not os.path.exists("/etc/subuid"), reason="this machine has no /etc/subuid")
def test_an_agent_refuses_ids_that_its_node_uses(cluster, images):
    master = cluster.start_master(oci_ids="131072-196607")
    with open(cluster.path("subuid"), "w", encoding="utf-8") as file:
        file.write("ann:100000:65536\n")
    script = 'mount --bind "$0" /etc/subuid && exec "$@"'
    agent = start_agent(cluster, master, images, prefix=["unshare", "--mount", "sh", "-c", script, cluster.path("subuid")])
    end, _ = run(cluster, agent, cluster.scheduler(master), "true", image("plain", oci={}))
    assert end["state"] == "TASK_FAILED"
    assert "131072-196607, overlap those of 'ann' in /etc/subuid" in end["message"] and "oci_ids=FIRST-LAST" in end["message"]


@pytest.mark.parametrize("lack", ["images", "root"])
def test_an_unable_agent_gets_no_such_task(cluster, master, images, lack):
    if lack == "images":
        cluster.start_agent(master)
    else:
        nobody = pwd.getpwnam("nobody")
        os.mkdir(cluster.path("agent-0"))
        os.chown(cluster.path("agent-0"), nobody.pw_uid, -1)
        start_agent(cluster, master, images, launcher=None, docker_store_dir=cluster.path("agent-0", "store"),
                    prefix=["setpriv", f"--reuid={nobody.pw_uid}", f"--regid={nobody.pw_gid}", "--clear-groups"])
    scheduler = cluster.scheduler(master)
    offer = scheduler.take_offer()
    assert "attributes" not in offer
    task = make_task("true", container=image("plain", oci={}))
    scheduler.launch(offer, [task])
    end = scheduler.wait_end(task["task_id"]["value"])
    assert (end["state"], end["source"]) == ("TASK_ERROR", "SOURCE_MASTER") and "cannot run the runtime 'oci'" in end["message"]


def test_a_members_work_waits_for_an_able_node(secure, images):
    secure.start(services=True, people=("ann", "bob"), agent_flags={"node_features": ""})
    app = {"id": "/web", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32,
           "container": {"type": "MESOS", "runtime": "oci", "docker": {"image": "plain"}}}
    answer = secure.request("ann", "POST", "/v2/apps", app, to=secure.service)
    assert answer.status == 201, answer.text
    submitted = secure.run("ann", "mesos", "job", "submit", "--image=plain", "--runtime=oci", "--", "true")
    assert "no agent has the runtime oci" in submitted.stderr
    assert "OCI IDS" not in secure.mesos("admin", "user", "list")

    machine = secure.join("agent")
    machine.start_door()
    agent = machine.start_agent(image_providers="docker", isolation="filesystem/linux", launcher="linux", docker_registry=images,
                                launcher_dir=find_programs(secure.cluster))
    assert secure.run("ann", "mesos", "job", "wait", submitted.stdout.strip()).returncode == 0
    wait_for(lambda: secure.request("ann", "GET", "/v2/apps/web", to=secure.service).json()["app"]["tasksRunning"], 30, "the app")
    ranges = {user["name"]: user.get("oci_ids") for user in json.loads(secure.mesos("admin", "user", "list", "-o", "json"))}
    assert ranges["bob"] is None and ranges["ann"] in secure.mesos("admin", "user", "list")

    parent = next(one for one in pods.containers(agent).values() if one["executor_id"]["value"].startswith("web"))["container_id"]
    nested = {"container_id": {"value": "own", "parent": parent}, "command": {"value": "true"},
              "container": image("plain", oci={"first_id": 65536})}
    answer = secure.request("ann", "POST", "/api/v1",
                            {"type": "LAUNCH_NESTED_CONTAINER", "launch_nested_container": nested}, to=agent)
    assert answer.status >= 400 and "their range of ids" in answer.text, answer.text
