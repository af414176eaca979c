# SPDX-License-Identifier: Apache-2.0
"""Pods of mesos-marathon with a real master and agent: containers that share a volume and speak to each other."""

import json
import os
import subprocess

import pytest

import imaged
from cli import FAILED, NOT_FOUND, Cli
from harness import find_task_ports, get, wait_for
from marathon_service import Marathon
from registry import save

# One serves the shared directory, the other asks it for what it wrote there, and ends when it finds "stop".
WEB = "cd data && exec python3 -m http.server --bind 127.0.0.1 $ENDPOINT_HTTP"
LOG = """echo hello $GREETING >data/hello
until python3 -c "import urllib.request as u
open('data/answer', 'wb').write(u.urlopen('http://127.0.0.1:$ENDPOINT_HTTP/hello').read())"; do sleep 0.1; done
until [ -e data/stop ]; do sleep 0.1; done
exit 3"""
SMALL = {"cpus": 0.1, "mem": 32}
MOUNTS = [{"name": "shared", "mountPath": "data"}]


def make_pod(instances=1, greeting="you"):
    return {
        "id": "/shop/pair", "environment": {"GREETING": greeting}, "volumes": [{"name": "shared"}],
        "scaling": {"kind": "fixed", "instances": instances},
        "scheduling": {"backoff": {"backoff": 0.1}},
        "containers": [
            {"name": "web", "exec": {"command": {"shell": WEB}}, "resources": SMALL, "volumeMounts": MOUNTS,
             "endpoints": [{"name": "http", "hostPort": 0}],
             "healthCheck": {"http": {"endpoint": "http"}, "delaySeconds": 0, "intervalSeconds": 1}},
            {"name": "log", "exec": {"command": {"shell": LOG}}, "resources": SMALL, "volumeMounts": MOUNTS}]}


@pytest.fixture
def marathon(cluster, master):
    cluster.start_agent(master, resources="cpus:4;mem:2048;disk:1024;ports:[%s]" % find_task_ports())
    one = Marathon(cluster, master).start()
    yield one
    print(one.read_log())  # pytest shows it beside a failure


def look(marathon):
    return marathon.get("/v2/pods/shop/pair::status")


def stable(marathon):
    """The instances that are well, by id."""
    return {one["id"]: one for one in look(marathon)["instances"] if one["status"] == "STABLE"}


def answer_of(instance):
    """What one container heard from the other, through the port of the host."""
    web = next(one for one in instance["containers"] if one["name"] == "web")
    try:
        answer = get("127.0.0.1:%d" % web["endpoints"][0]["allocatedHostPort"], "/answer", timeout=2)
    except OSError:
        return None
    return answer.text.strip() if answer.status == 200 else None


def executors(master):
    """Sandboxes of running executors, by their ids."""
    agent = get(master.state()["slaves"][0]["pid"].split("@")[1], "/state").json()
    return {one["id"]: one["directory"] for framework in agent["frameworks"] for one in framework["executors"]}


def change(marathon, method, path, body=None, status=200):
    answer = marathon.ask(method, path, body)
    assert answer.status == status, answer.text
    marathon.wait_done(answer.headers["Marathon-Deployment-Id"])
    return answer


def test_a_pair(marathon, master):
    """Two containers of a pod: started, scaled, changed; one dies; the service is killed, and goes on."""
    change(marathon, "POST", "/v2/pods", make_pod(), 201)
    (first, instance), = stable(marathon).items()
    wait_for(lambda: answer_of(instance) == "hello you", what="an answer")

    change(marathon, "PUT", "/v2/pods/shop/pair", make_pod(2))
    both = stable(marathon)
    assert len(both) == 2 and first in both
    change(marathon, "PUT", "/v2/pods/shop/pair", make_pod(2, "there"))
    new = stable(marathon)
    assert len(new) == 2 and not set(new) & set(both)
    for one in new.values():
        wait_for(lambda one=one: answer_of(one) == "hello there", what="an answer of the new ones")

    # One container ends, and the other of its instance with it. Another pair takes their place.
    victim = sorted(new)[0]
    folder = next(path for name, path in executors(master).items() if name.startswith(victim))
    with open(os.path.join(folder, "volumes", "shared", "stop"), "w", encoding="utf-8"):
        pass
    wait_for(lambda: look(marathon)["terminationHistory"], what="the end to be told")
    end = look(marathon)["terminationHistory"][0]
    assert end["instanceID"] == victim and "3" in end["message"]
    assert [one["lastKnownState"] for one in end["containers"]] == ["TASK_KILLED", "TASK_FAILED"]
    wait_for(lambda: len(stable(marathon)) == 2, 30, "another pair")

    before = sorted(container["containerId"] for one in stable(marathon).values() for container in one["containers"])
    marathon.kill()
    marathon.start()
    wait_for(lambda: len(stable(marathon)) == 2, 30, "the service to find its pods")
    assert before == sorted(container["containerId"] for one in stable(marathon).values()
                            for container in one["containers"])
    change(marathon, "DELETE", "/v2/pods/shop/pair", status=202)
    assert marathon.get("/v2/pods") == []
    wait_for(lambda: executors(master) == {}, what="the executors to end")


def test_killed_during_an_upgrade(marathon):
    """The service is killed with a change under way, and ends it as planned."""
    change(marathon, "POST", "/v2/pods", make_pod(3), 201)
    before = stable(marathon)
    answer = marathon.ask("PUT", "/v2/pods/shop/pair", make_pod(3, "again"))
    assert answer.status == 200
    marathon.kill()
    marathon.start()
    marathon.wait_done(answer.headers["Marathon-Deployment-Id"])
    after = stable(marathon)
    assert len(after) == 3 and not set(before) & set(after)


def test_commands(cluster, marathon, master):
    """`mesos app` has pods among the apps."""
    cli = Cli(cluster, master)
    wait_for(lambda: marathon.get("/v2/info")["frameworkId"])
    with open(cluster.path("pod.json"), "w", encoding="utf-8") as file:
        json.dump(make_pod(), file)
    assert "as the file says" in cli("app deploy %s --wait" % cluster.path("pod.json"))
    assert cli("app list -q") == "/shop/pair\n"
    assert cli("app list").splitlines()[1].split()[:4] == ["/shop/pair", "running", "1", "1"]
    cli("app scale shop/pair 2 --wait")
    tasks = [line.split()[0] for line in cli("app info shop/pair").splitlines() if ".instance-" in line]
    assert len(tasks) == 4 and len([task for task in tasks if ".web." in task]) == 2
    cli("app rollback shop/pair --wait", NOT_FOUND)  # scaling makes no other definition
    marathon.change("PUT", "/v2/pods/shop/pair", {**make_pod(), "labels": {"a": "b"}})
    cli("app rollback shop/pair --wait")
    assert not marathon.get("/v2/pods/shop/pair").get("labels")
    assert [one["id"] for one in json.loads(cli("app list -o json"))] == ["/shop/pair"]
    assert len(json.loads(cli("app info shop/pair -o json"))["instances"]) == 1
    cli("app restart shop/pair", FAILED)
    cli("app delete shop/pair -y --wait")
    cli("app info shop/pair", NOT_FOUND)


@pytest.mark.parametrize("isolation,here", [(None, "here"), pytest.param("filesystem/linux", "/mnt", marks=pytest.mark.root)])
def test_a_volume_that_stays(cluster, master, isolation, here):
    """Both containers see it; it outlives them, and goes with the pod."""
    cluster.start_agent(master, resources="cpus:4;mem:2048;disk:1024", **({"isolation": isolation} if isolation else {}))
    marathon = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon").start()
    mounts = [{"name": "kept", "mountPath": here}]
    pod = {"id": "/kept", "volumes": [{"name": "kept", "persistent": {"size": 10}}],
           "scheduling": {"backoff": {"backoff": 0.1}}, "containers": [
               {"name": "one", "exec": {"command": {"shell": "echo one >>%s/log; sleep 1000" % here}}, "resources": SMALL,
                "volumeMounts": mounts},
               {"name": "two", "exec": {"command": {"shell": "until [ $(wc -l <%s/log) = 2 ]; do sleep 0.1; done" % here}},
                "resources": SMALL, "volumeMounts": mounts}]}
    change(marathon, "POST", "/v2/pods", pod, 201)

    def status():
        return marathon.get("/v2/pods/kept::status")["instances"][0]
    first = status()
    assert marathon.ask("DELETE", "/v2/pods/kept::instances/" + first["id"]).status == 200
    # The second one finishes once it sees what both lives of the first one wrote.
    wait_for(lambda: [one["status"] for one in status()["containers"]] == ["TASK_RUNNING", "TASK_FINISHED"], 30, "both lines")
    assert status()["localVolumes"] == first["localVolumes"] and len(first["localVolumes"]) == 1
    change(marathon, "DELETE", "/v2/pods/kept", status=202)
    wait_for(lambda: not [one for one in master.get("/slaves").json()["slaves"] if one["reserved_resources"]], 30,
             "what was reserved")


@pytest.mark.root
def test_limits_of_their_own(cluster, master):
    """Each container has the memory that it asked for, and not that of its neighbour."""
    cluster.start_agent(master, isolation="cgroups/cpu,cgroups/mem,filesystem/linux")
    marathon = Marathon(cluster, master).start()
    greedy = "python3 -c 'x = bytearray(200 << 20)'; sleep 1000"
    pod = {"id": "/limits", "scheduling": {"backoff": {"backoff": 1000, "maxLaunchDelay": 1000}}, "containers": [
        {"name": "big", "exec": {"command": {"shell": "sleep 1000"}}, "resources": {"cpus": 0.1, "mem": 512}},
        {"name": "greedy", "exec": {"command": {"shell": "exec " + greedy}}, "resources": SMALL}]}
    assert marathon.ask("POST", "/v2/pods", pod).status == 201
    end = wait_for(lambda: marathon.get("/v2/pods/limits::status")["terminationHistory"], 30, "the end")[0]
    states = {one["containerId"].split(".")[-2]: one["lastKnownState"] for one in end["containers"]}
    assert states == {"big": "TASK_KILLED", "greedy": "TASK_FAILED"}


@pytest.mark.root
@pytest.mark.parametrize("kind", ["posix/cpu", "filesystem/linux", "image"])
def test_containers_of_different_users_write_to_the_volumes(cluster, master, kind):
    os.chmod(cluster.directory, 0o755)
    if kind == "image":
        save(cluster.path("images"), "plain:1", [imaged.make_base()])
        agent = imaged.start_agent(cluster, master, cluster.path("images"))
    else:
        agent = cluster.start_agent(master, isolation=kind, resources="cpus:4;mem:2048;disk:1024")
    image = {"image": {"kind": "DOCKER", "id": "plain:1"}} if kind == "image" else {}
    marathon = Marathon(cluster, master, mesos_role="keep").start()
    users = ["daemon", "nobody", "bin"]
    mounts = [{"name": name, "mountPath": name} for name in ("shared", "kept")]
    containers = [{"name": user, "user": user, "resources": SMALL, "volumeMounts": [{**one, "readOnly": user == "bin"} for one in mounts],
                   "exec": {"command": {"shell": "true >shared/%s; true >kept/%s; exec sleep 1000" % (user, user)}}, **image} for user in users]
    change(marathon, "POST", "/v2/pods", {"id": "/shop/pair", "containers": containers,
                                          "volumes": [{"name": "shared"}, {"name": "kept", "persistent": {"size": 16}}]}, 201)

    def find(user):
        return [os.path.join(at, user) for at, _, files in os.walk(agent.flags["work_dir"]) if user in files]

    wait_for(lambda: [len(find(user)) for user in users] == [2, 2, 0], 20, "the files of both writers")
    for path in find("nobody"):  # The descriptor leads past the closed directories above the volume.
        fd = os.open(os.path.dirname(path), os.O_RDONLY)
        may_write = [subprocess.run(["touch", "/proc/self/fd/%d/by-%s" % (fd, user)], user=user, group="nogroup", extra_groups=[], pass_fds=[fd],
                                    stderr=subprocess.DEVNULL, check=False).returncode == 0 for user in users]
        os.close(fd)
        assert may_write == [True, True, False]
