# SPDX-License-Identifier: Apache-2.0
"""What members and viewers see and get at the master and agent of a secure cluster."""

import functools
import json
import os
import pathlib
import re

import pytest

from harness import Stream, login_headers, make_task, run_cluster, scalar, wait_for
from imaged import find_programs, image, make_base
from lib import operations
from lib.executors import encode
from lib.mock_registry import StandIn, make_answers
from lib.ranks_world import LABEL, SECRET, World
from secure import UIDS, run_secure

cluster = pytest.fixture(run_cluster, scope="module", name="cluster")
secure = pytest.fixture(run_secure, scope="module", name="secure")


@pytest.fixture(scope="module", name="world")
def make_world(secure):
    return World(secure)


def test_who_sees_which_task(world):
    def read(who, daemon):
        return world.secure.request(who, "POST", "/api/v1", {"type": "GET_STATE"}, to=daemon).text

    for daemon in world.master, world.agent:
        assert SECRET in read("ada", daemon)
        assert '"hidden-task"' in read("vic", daemon) and LABEL not in read("vic", daemon)
        assert [name in read("ann", daemon) for name in ('"served"', '"shown-task"', '"hidden-task"')] == [True, True, False]
        assert "true " + SECRET in read("bob", daemon)
    assert '"served"' in world.secure.request("ann", "GET", "/agent/%s/state" % world.agent_id).text
    assert "a member may not" in world.secure.request("ann", "GET", "/flags").text
    wait_for(lambda: "a member may not" in pathlib.Path(world.secure.cluster.path("audit")).read_text(encoding="utf-8"))


def test_events_of_a_viewer_have_no_messages(world):
    with world.secure.acting_as("vic"):
        stream = Stream(world.master.address, "/api/v1", json.dumps({"type": "SUBSCRIBE"}), {"Content-Type": "application/json"})
    seen = stream.next(10).decode()
    world.launch("hidden", make_task({"value": "/" + SECRET, "shell": False, "user": "bob"}, task_id="late"))
    assert SECRET in world.frameworks["hidden"].wait_end("late")["message"]
    while '"TASK_FAILED"' not in seen.partition('"late"')[2]:
        seen += stream.next(10).decode()
    stream.close()
    assert SECRET not in seen


# ---- ways around ----

def test_sandboxes(world):
    def read(path, prefix=""):
        return world.secure.request("ann", "GET", prefix + "/files/download?path=" + path, to=world.master if prefix else world.agent)

    for name, user in ("old-of-ann", "ann"), ("old-of-bob", "bob"), ("newer", "bob"):
        world.launch("hidden", make_task({"value": "echo old", "user": user}, task_id=name))
        world.frameworks["hidden"].wait_end(name)
        wait_for(lambda name=name: '"executor_id":"%s"' % name not in world.agent.get("/containers").text, what="the executor's end")
    wait_for(lambda: "old-of-" not in world.agent.get("/state").text, what="the agent to forget old executors")
    for prefix in "", "/agent/" + world.agent_id:
        assert "out" in read(world.sandbox("hidden", "served") + "/stdout", prefix).text
        assert "old" in read(world.sandbox("hidden", "old-of-ann") + "/stdout", prefix).text
        assert read(world.sandbox("hidden", "old-of-bob") + "/stdout", prefix).status == 403
        assert read(world.sandbox("hidden", "served/../hidden-task") + "/stdout", prefix).status == 403
    on_disk = world.secure.cluster.sandbox(world.agent, world.frameworks["hidden"].framework_id, "hidden-task")
    assert os.stat(on_disk).st_mode & 0o777 == 0o700
    found = world.secure.run("ann", "grep", "-rlsD", "skip", SECRET, world.secure.cluster.path(world.agent.name))
    assert found.stdout == ""


def test_a_sandbox_is_not_of_its_executors_newest_user(world):
    world.launch("hidden", make_task({"value": "echo " + SECRET, "user": "bob"}, task_id="twice"))
    world.frameworks["hidden"].wait_end("twice")
    wait_for(lambda: '"executor_id":"twice"' not in world.agent.get("/containers").text, what="the executor's end")
    latest = world.secure.cluster.sandbox(world.agent, world.frameworks["hidden"].framework_id, "twice")
    first = os.path.realpath(latest)
    world.launch("hidden", make_task({"value": "sleep 1000", "user": "ann"}, task_id="twice"))
    wait_for(lambda: os.path.realpath(latest) != first and os.path.isdir(latest), what="the next run")
    wait_for(lambda: os.stat(latest).st_uid == UIDS["ann"], what="her sandbox")
    for path, status in (world.sandbox("hidden", "twice"), 200), (first, 403):
        assert world.secure.request("ann", "GET", "/files/download?path=%s/stdout" % path, to=world.agent).status == status


def test_a_volume_is_closed_to_others(world):
    scheduler = world.secure.cluster.scheduler(world.master, user="bob", **operations.FRAMEWORK)
    data = operations.volume("v", 10)
    before = [operations.reserve(operations.reserved(scalar("disk", 10))), operations.create(data)]
    end = operations.run(scheduler, scheduler.take_offer(), "echo %s >data/file" % SECRET, scalar("cpus", 0.1), data, before=before)
    listed = [world.secure.request(who, "GET", "/tasks?volume_ids=true").text for who in ("bob", "ann")]
    scheduler.call("TEARDOWN")
    assert end["state"] == "TASK_FINISHED", end
    assert ['"volume_ids":["v"]' in text for text in listed] == [True, False]
    path = os.path.join(world.agent.flags["work_dir"], "volumes", "roles", operations.ROLE, "v", "file")
    assert [SECRET in world.secure.run(who, "cat", path).stdout for who in ("bob", "ann")] == [True, False]


def launch_nested(world, who, name, parent, login=None, **more):
    body = {"container_id": {"value": name, "parent": parent}, "command": {"value": "true"}, **more}
    return world.secure.request(who, "POST", "/api/v1", {"type": "LAUNCH_CONTAINER", "launch_container": body}, to=world.agent, login=login)


def test_root_joins_no_namespace_that_a_member_has_made(world):
    if world.secure.run("ann", "unshare", "-Urm", "true").returncode != 0:
        pytest.skip("needs user namespaces without root")
    outer = {"value": "own-mounts", "parent": world.containers["shown"]}
    mark = os.path.join(world.secure.home("ann"), "unshared")
    volume = {"container_path": "v", "mode": "RO", "source": {"type": "SANDBOX_PATH", "sandbox_path": {"type": "PARENT", "path": "v"}}}
    answer = launch_nested(world, "ann", outer["value"], outer["parent"], container={"type": "MESOS", "volumes": [volume]},
                           command={"value": "exec unshare -Urm sh -c 'touch %s; exec sleep 1000'" % mark})
    assert answer.status == 200, answer.text
    wait_for(lambda: os.path.exists(mark), what="her namespace")
    assert "user namespace of its own" in launch_nested(world, "ann", "inner", outer).text


def test_a_container_of_root_in_her_task_is_closed_to_her(world):
    of_root = {"value": "of-root", "parent": world.containers["shown"]}
    assert launch_nested(world, "ada", of_root["value"], of_root["parent"], command={"value": "sleep 1000", "user": "root"},
                         container={"type": "MESOS", "tty_info": {}}).status == 200
    for who, login in ("ann", None), ("stranger", "Bearer " + world.token):
        assert "Only an admin" in launch_nested(world, who, who, of_root, login).text
        with world.secure.acting_as(who):
            call = {"type": "ATTACH_CONTAINER_OUTPUT", "attach_container_output": {"container_id": of_root}}
            stream = Stream(world.agent.address, "/api/v1", json.dumps(call), {"Content-Type": "application/json", **login_headers(login)})
        stream.close()
        assert stream.status == 403


def test_nested_containers_give_no_more(world):
    host = {"type": "MESOS", "volumes": [{"container_path": "x", "host_path": "/root", "mode": "RO"}]}
    for who, login in ("ann", None), ("stranger", "Bearer " + world.token):
        launch = functools.partial(launch_nested, world, who, who, world.containers["shown"], login)
        assert launch(command={"value": "true", "user": "root"}).text == "Only an admin may ask for another user's account"
        assert launch(container=host).text == "Only an admin may ask for a volume of a host's path"
        assert launch().status == 200


def test_an_admins_pod_keeps_its_privileges(world):
    """Its executor is not root's, and so may launch only what the master has allowed."""
    world.frameworks["pod"] = scheduler = world.secure.cluster.scheduler(world.master, user="eve")
    script = 'until test -e checked; do sleep 0.1; done; test "$(id -un) $(ulimit -r)" = "root 0"'
    task = make_task({"value": script, "user": "root"}, task_id="pod", container={
        "type": "MESOS", "rlimit_info": {"rlimits": [{"type": "RLMT_RTPRIO", "soft": 0, "hard": 0}]}},
                     health_check={"type": "COMMAND", "command": {"value": "touch checked"}, "delay_seconds": 0})
    executor = {"type": "DEFAULT", "executor_id": {"value": "pod"}, "framework_id": {"value": scheduler.framework_id},
                "resources": [scalar("cpus", 0.1), scalar("mem", 32), scalar("disk", 32)]}
    world.accept("pod", lambda agent: {"type": "LAUNCH_GROUP", "launch_group": {
        "executor": executor, "task_group": {"tasks": [{**task, "agent_id": agent}]}}})
    status = scheduler.wait_end("pod")
    assert status["state"] == "TASK_FINISHED", status


def test_setuid_programs_work_only_on_the_plain_machine(world):
    scheduler = world.frameworks["shown"]
    check = "grep -q 'NoNewPrivs:.%s' /proc/self/status"
    with open("/proc/self/status", encoding="ascii") as file:
        own = re.search(r"NoNewPrivs:\s(\d)", file.read()).group(1)
    world.launch("shown", make_task(check % own, task_id="plain"),
                 make_task(check % 1, task_id="named", container={"type": "MESOS", "hostname": "other"}))
    assert [scheduler.wait_end(name)["state"] for name in ("plain", "named")] == ["TASK_FINISHED"] * 2


def test_a_private_image_is_only_for_those_with_a_login(world):
    """The name `copy` has the private image's manifest, but none of its parts. nobody stands for a member whom the roster lacks."""
    secure, answers, login = world.secure, make_answers(make_base()), encode("bob:secret")

    def guard(path):
        return lambda request: request.answer(200, answers[path]) if request.headers.get("Authorization") == "Basic " + login \
            else request.answer(401, WWW_Authenticate='Basic realm="x"')

    def run(user, name, config=None):
        container = image(name)
        if config is not None:
            container["mesos"]["image"]["docker"]["config"] = {"type": "VALUE", "value": {"data": encode(json.dumps(config))}}
        task = make_task({"value": "cat /of-the-image", "user": user}, container=container)
        scheduler.launch(scheduler.take_offer(lambda offer: offer["agent_id"]["value"] != world.agent_id), [task], 0)
        return scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"

    public = {path.replace("/app/", "/public/"): answer for path, answer in answers.items()}
    server = StandIn({**{path: guard(path) for path in answers}, **public,
                      "/v2/copy/manifests/latest": answers["/v2/app/manifests/latest"]})
    agent = secure.join("agent").start_agent(
        image_providers="docker", isolation="filesystem/linux", launcher_dir=find_programs(secure.cluster),
        docker_registry="http://" + server.address, docker_store_dir=secure.cluster.path("store"))
    scheduler = secure.cluster.scheduler(world.master)
    config = {"auths": {server.address: {"auth": login}}}
    try:
        assert [run("bob", "app", config), run("ann", "app"), run("ann", "copy"), run("ann", "app", config)] == [True, False, False, True]
        assert [run("nobody", "app"), run("root", "app"), run("ann", "public", {"auths": {}})] == [False, True, True]
    finally:
        server.close()
    assert run("bob", "app", config), "the agent remembers that login"
    assert run("bob", "public"), "a configuration without a login makes no image private"
    scheduler.call("TEARDOWN")
    agent.stop()


# ---- accounts that change ----

def test_no_member_runs_as_the_owner_of_the_keys(world):
    """Here eve stands for the user `mesos`."""
    secure = world.secure
    assert "holds the cluster's keys" in secure.run("admin", "mesos", "logins", "add", "ci", "--user=mesos").stderr
    secure.mesos("admin", "logins", "add", "ci", "--user=eve")
    machine = secure.join("agent")
    os.chown(machine.folder, UIDS["eve"], -1)
    agent = machine.start_agent()
    scheduler = secure.cluster.scheduler(world.master)
    offer = scheduler.take_offer(lambda o: o["agent_id"]["value"] == agent.state()["id"])
    scheduler.launch(offer, [make_task({"value": "true", "user": "eve"}, task_id="keys")])
    assert "holds the cluster's keys" in scheduler.wait_end("keys").get("message", "")
    scheduler.call("TEARDOWN")
    agent.stop()


def test_a_framework_with_a_named_login(world):
    secure = world.secure
    login = "spark:" + secure.mesos("admin", "logins", "add", "spark", "--user=bob", "-q").strip()

    def find():
        return next(one for one in world.master.state()["frameworks"] if one["id"] == scheduler.framework_id)

    with secure.acting_as("stranger"):
        world.frameworks["spark"] = scheduler = secure.cluster.scheduler(world.master, login=login, user="bob")
        world.launch("spark", make_task("id -un; exec sleep 1000", task_id="sparks"),
                     make_task({"value": "true", "user": "ann"}, task_id="as-ann"))
        assert "another user's account" in scheduler.wait_end("as-ann")["message"]
        scheduler.wait_update("sparks", "TASK_RUNNING")
        output = "/files/download?path=%s/stdout" % world.sandbox("spark", "sparks")
        wait_for(lambda: "bob\n" in world.master.get("/agent/" + world.agent_id + output, login=login).text, what="its output")
        wait_for(lambda: "only the service accounts of viewers" in world.agent.get(output, login=login).text, what="the agent's refusal")
    assert (find()["principal"], scheduler.framework_id[-4:]) == ("spark", ".bob")

    secure.mesos("admin", "logins", "remove", "spark")
    wait_for(lambda: not find()["connected"], what="the end of its stream")
    again = {"type": "SUBSCRIBE", "framework_id": {"value": scheduler.framework_id},
             "subscribe": {"framework_info": {**scheduler.framework, "id": {"value": scheduler.framework_id}}}}
    assert secure.request("stranger", "POST", "/api/v1/scheduler", again, login=login).status == 401
    assert [task["state"] for task in find()["tasks"]] == ["TASK_RUNNING"]
    secure.mesos("admin", "framework", "teardown", scheduler.framework_id, "--yes")


def test_a_change_of_her_account_ends_no_task(world):
    """Her framework has no failover timeout."""
    secure, scheduler = world.secure, world.frameworks["shown"]

    def find():
        return next((one for one in world.master.state()["frameworks"] if one["id"] == scheduler.framework_id), {})

    secure.mesos("admin", "user", "add", "ann", "--role=admin")
    wait_for(lambda: secure.request("ann", "GET", "/flags").status == 200, what="her rights")
    assert find().get("connected")
    secure.mesos("admin", "user", "add", "ann", "--role=member")
    wait_for(lambda: not find().get("connected"), what="the end of her stream")
    secure.mesos("admin", "user", "remove", "ann")
    assert any(task["state"] == "TASK_RUNNING" for task in find()["tasks"])
    world.master.post("/teardown", "frameworkId=" + scheduler.framework_id)
