# SPDX-License-Identifier: Apache-2.0
"""Our agent takes over from an Apache Mesos agent in place (mesos_agent.py), and gives back to it."""

import base64
import fcntl
import glob
import hashlib
import hmac
import itertools
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import time

import pytest

import docker_stand_in
import harness
import leftovers
import pods
from harness import PATIENCE, make_task, wait_for
from lib.mock_mesos import make_mesos  # noqa: F401
from lib.move_reports import list_lines
from mesos_agent import (
    AGENT_ID, FIRST, FRAMEWORK_ID, HELPER, NESTED, TASKS, Driver, change_message, name_executor, read, read_messages, write)

pytestmark = pytest.mark.root

UNTIL_GO = "until [ -e go -o -e ../../go ]; do sleep 0.1; done; exit %d"


def find_running(master):
    return sorted(task["id"] for framework in master.state()["frameworks"] for task in framework["tasks"]
                  if task["state"] == "TASK_RUNNING")


def wait_nested(agent, container_id):
    return pods.call(agent, "WAIT_NESTED_CONTAINER", container_id=container_id).json()["wait_nested_container"]["exit_status"]


def wait_executor(scheduler, executor_id):
    """The exit status of a custom executor."""
    def find():
        scheduler.pump()
        return [event["failure"] for event in scheduler.events
                if event["type"] == "FAILURE" and event["failure"]["executor_id"]["value"] == executor_id]
    return wait_for(find, what="the end of " + executor_id)[0]["status"]


def take_cpus(scheduler):
    return scheduler.take_offer(lambda offer: any(r["name"] == "cpus" and r["scalar"]["value"] > 1 for r in offer["resources"]))


def start_own(scheduler):
    """A command and a pod of our agent's."""
    scheduler.launch(take_cpus(scheduler), [make_task(UNTIL_GO % 3, task_id="own")], 0)
    task = make_task(UNTIL_GO % 5, task_id="own-a", container={"type": "MESOS", "linux_info": {"share_cgroups": False}})
    pods.launch(scheduler, [task], pods.make_executor(scheduler, "own-pod"), take_cpus(scheduler))
    scheduler.wait_update("own", "TASK_RUNNING")
    return scheduler.wait_update("own-a", "TASK_RUNNING")["container_status"]["container_id"]


def let_go(mesos, executor_id):
    write("%s/slaves/%s/frameworks/%s/executors/%s/runs/latest/go" % (mesos.work_dir, AGENT_ID, FRAMEWORK_ID, executor_id), "")


# ---- taking over ----

def test_all_goes_on(master, mesos):
    scheduler = mesos.make_scheduler()
    agent = mesos.take_over()
    assert find_running(master) == sorted(TASKS) and mesos.all_run()
    assert not mesos.would_start() and not os.path.exists(mesos.meta)
    assert [os.path.exists(path) for path in glob.glob(mesos.work_dir + "/meta/resources/*")] == [False]  # stops it without `latest`

    # Only what was not acknowledged is told.
    def find_updates():
        scheduler.pump()
        told = [event["update"]["status"] for event in scheduler.events if event["type"] == "UPDATE"]
        return list({status["uuid"]: (status["task_id"]["value"], status["state"]) for status in told if "uuid" in status}.values())
    wait_for(lambda: ("s2", "TASK_FINISHED") in find_updates(), what="the updates of s2")
    assert find_updates() == [("s2", "TASK_STARTING"), ("s2", "TASK_RUNNING"), ("s2", "TASK_FINISHED")]

    def find_operations():
        scheduler.pump()
        return [event["update_operation_status"]["status"] for event in scheduler.events if event["type"] == "UPDATE_OPERATION_STATUS"]
    assert {(status["operation_id"]["value"], status["state"]) for status in wait_for(find_operations)} == {("op3", "OPERATION_FINISHED")}

    reserved = agent.state()["reserved_resources_full"]["mv"]
    assert sorted((r["scalar"]["value"], "disk" in r) for r in reserved) == [(64, False), (64, True)]
    assert {one["executor_id"] for one in agent.get("/monitor/statistics").json() if one["statistics"]["mem_rss_bytes"] > 0} == set(TASKS.values())
    assert agent.get("/files/browse?path=" + mesos.sandboxes["c1"]).status == 200

    # An executor on the old driver is heard, and hears.
    scheduler.kill("c1")
    mesos.drivers["c1"].wait("KillTaskMessage")
    mesos.drivers["c1"].tell("c1", "TASK_KILLED")
    assert scheduler.wait_end("c1")["state"] == "TASK_KILLED"

    # Exit statuses come from Mesos' files, also across a restart.
    assert pods.call(agent, "KILL_NESTED_CONTAINER", container_id=mesos.nested_id("p1-a"), signal=int(signal.SIGTERM)).status == 200
    assert wait_nested(agent, mesos.nested_id("p1-a")) == 42 << 8
    agent.kill()
    mesos.end("p1-b", 6)
    mesos.take_over()
    assert [wait_nested(agent, mesos.nested_id(task_id)) for task_id in NESTED] == [42 << 8, 6 << 8]
    mesos.end("old-o1", 7)
    assert wait_executor(scheduler, "old-o1") == 7 << 8 and scheduler.wait_end("o1")["state"] == "TASK_FAILED"
    os.killpg(mesos.processes["http-exec"].pid, signal.SIGKILL)
    assert wait_executor(scheduler, "http-exec") == signal.SIGKILL

    # The volume goes to the next task.
    mesos.end("v1")
    scheduler.wait_end("v1")
    scheduler.call("SUPPRESS", roles=["*"])
    scheduler.decline([offer for event in scheduler.events if event["type"] == "OFFERS" for offer in event["offers"]["offers"]], 0)
    offer = scheduler.take_offer(lambda o: any("disk" in r for r in o["resources"]) and any(r["name"] == "cpus" for r in o["resources"]))
    task = make_task("grep kept data/file", task_id="next")
    task["resources"] += [r for r in offer["resources"] if "disk" in r]
    scheduler.launch(offer, [task])
    assert scheduler.wait_end("next")["state"] == "TASK_FINISHED"
    mesos.end("c1")
    mesos.end("pod-p1")
    wait_for(lambda: not os.listdir(mesos.runtime_dir + "/inherited"), what="Mesos' runtime directories to go")


@pytest.mark.parametrize("count", [40, pytest.param(333, marks=pytest.mark.soak)])
def test_many_drivers(master, mesos, count):
    more = ["more-%d" % i for i in range(count)]
    for task_id in more:
        mesos.add_command(task_id)
    mesos.take_over(resources="cpus:80;mem:40960;disk:4096;ports:[31000-32000]", reconfiguration_policy="additive")
    assert find_running(master) == sorted([*TASKS, *more])
    mesos.agent.kill()  # without cgroups it would search /proc for each container that ends


def test_what_ended_meanwhile(master, mesos):
    """Also a process that has the pid of an ended executor, an update that was cut short, and a framework without checkpoints."""
    mesos.end("old-o1", 9)
    mesos.end("c1")
    stranger = mesos.cluster.popen(["sleep", "1000"])
    pid_file = mesos.run_of("c1") + "/pids/forked.pid"
    write(pid_file, stranger.pid)
    os.utime(pid_file, (1, 1))
    updates = mesos.run_of("v1") + "/tasks/v1/task.updates"
    write(updates, read(updates, "rb") + b"\xff\0\0\0\x08")
    mesos.start_process("loose", mesos.work_dir + "/slaves/loose", mesos.runtime_dir + "/containers/loose")
    assert list_lines(mesos.call("--dry_run"), "ends") == [
        "ends: container loose, which is not checkpointed",
        "ends: task 'o1' of framework %s, whose executor has ended" % FRAMEWORK_ID]
    scheduler = mesos.make_scheduler()
    mesos.take_over()
    assert [scheduler.wait_end(task_id)["state"] for task_id in ("o1", "c1")] == ["TASK_FAILED"] * 2
    assert mesos.processes["loose"].wait(10 * PATIENCE) == -signal.SIGKILL
    assert find_running(master) == ["h1", "p1-a", "p1-b", "v1"] and stranger.poll() is None


def test_a_container_that_is_just_starting(cluster, mesos):
    """Mesos' helper has yet to open its file `status`."""
    mesos.end("p1-a")
    folder, gate = mesos.folders["p1-a"], cluster.path("gate")
    os.unlink(folder + "/status")
    os.mkfifo(gate)
    mesos.processes["p1-a"] = cluster.popen(["sh", "-c", 'read x <>"$0"; ' + HELPER, gate, folder + "/status", FIRST],
                                            cwd=mesos.sandboxes["p1-a"], start_new_session=True)
    write(folder + "/pid", mesos.processes["p1-a"].pid)
    agent = mesos.make_agent().start()
    wait_for(lambda: os.path.exists(mesos.work_dir + "/meta/executor_key"), what="the agent to get near its move")
    time.sleep(0.5)  # the fault: the helper is slow
    write(gate, "\n")
    wait_for(lambda: mesos.is_waiting("p1-a"), what="the task's process")
    agent.wait_serving().stop()
    mesos.take_over()
    mesos.end("p1-a", 3)
    assert wait_nested(agent, mesos.nested_id("p1-a")) == 3 << 8


def test_after_a_reboot_and_while_draining(mesos):
    write(mesos.work_dir + "/meta/boot_id", "another")
    write(mesos.meta + "/drain.config", bytes(4))
    assert "takes: agent %s, which is draining" % AGENT_ID in list_lines(mesos.call("--dry_run"), "takes")
    for name in mesos.processes:
        mesos.end(name)
    state = mesos.make_agent().restart().state()
    assert state["id"] == AGENT_ID and "drain_config" in state and state["reserved_resources"]["mv"]["disk"] == 128


def test_without_ip_it_has_the_address_of_mesos(master, mesos):
    """The master would take an agent with another address for a copy."""
    mesos.restart_with("http-exec", MESOS_SLAVE_PID="slave(1)@127.0.0.2:%d" % mesos.flags["port"])
    for name in *mesos.drivers, "pod-p1":
        mesos.end(name)
    mesos.take_over(ip=None)
    assert master.state()["slaves"][0]["pid"] == "slave(1)@127.0.0.2:%d" % mesos.flags["port"]


def test_executors_that_must_show_tokens(cluster, master, mesos):
    """Mesos asks no driver for one."""
    def make_token(executor_id):
        def encode(data):
            return base64.urlsafe_b64encode(data).rstrip(b"=")
        claims = {"fid": FRAMEWORK_ID, "eid": executor_id, "cid": mesos.container_of(executor_id)}
        signed = encode(b'{"alg":"HS256","typ":"JWT"}') + b"." + encode(json.dumps(claims).encode())
        return {"Authorization": "Bearer " + (signed + b"." + encode(hmac.digest(b"key", signed, hashlib.sha256))).decode()}
    write(cluster.path("key"), "key")
    for executor_id in "http-exec", "pod-p1":
        mesos.restart_with(executor_id, MESOS_EXECUTOR_AUTHENTICATION_TOKEN=make_token(executor_id)["Authorization"][7:])
    agent = mesos.take_over({name: make_token(name) for name in ("http-exec", "pod-p1")}, authenticate_http_executors=True,
                            jwt_secret_key=cluster.path("key"))
    assert find_running(master) == sorted(TASKS)
    assert agent.post("/api/v1/executor", {"type": "SUBSCRIBE", "subscribe": {}, **name_executor("c1")}).status == 401
    other = Driver("http-exec")
    with socket.create_connection(("127.0.0.1", agent.flags["port"])) as link:
        link.sendall(other.make_registration("slave(1)@" + agent.address))
        assert link.recv(100).startswith(b"HTTP/1.1 403")
    other.close()


# ---- what Mesos has made for a container ----

@pytest.mark.cgroups
@pytest.mark.skipif(not os.path.isdir("/sys/fs/cgroup/freezer"), reason="needs control groups of version 1, as Mesos does")
def test_cgroups_and_mounts(cluster, mesos):
    container = mesos.container_of("old-o1")
    groups = {name: "/sys/fs/cgroup/%s/%s/%s" % (name, cluster.cgroups_root, container) for name in ("freezer", "cpu", "cpuacct", "memory", "pids")}
    pid = mesos.processes["old-o1"].pid
    for group, member in itertools.product(groups.values(), [pid, *leftovers.find_descendants(pid)]):
        write(group + "/cgroup.procs", member)
    write(groups["memory"] + "/memory.limit_in_bytes", 64 << 20)
    root = "%s/provisioner/containers/%s/backends/bind/rootfses/1" % (mesos.work_dir, container)
    volume = mesos.work_dir + "/volumes/roles/mv/vol1"
    points = [root, mesos.sandboxes["old-o1"] + "/data", mesos.folders["old-o1"] + "/shm"]
    for point in points:
        os.makedirs(point)
        if subprocess.run(["mount", "--bind", volume, point], check=False).returncode != 0:
            pytest.skip("needs to mount")
    scheduler = mesos.make_scheduler()
    scheduler.call("SUPPRESS", roles=["mv"])
    agent = mesos.take_over(launcher="linux", isolation="cgroups/cpu,cgroups/mem")
    assert len(leftovers.find_mounts_below(mesos.directory)) == len(points) and read(root + "/file") == "kept"

    executor, = (e for e in agent.post("/api/v1", {"type": "GET_EXECUTORS"}).json()["get_executors"]["executors"]
                 if e["executor_info"]["executor_id"]["value"] == "old-o1")
    del executor["executor_info"]["command"]["shell"]  # JSON shows the default, which the framework did not send
    offer = scheduler.take_offer(lambda o: o["allocation_info"]["role"] == "*" and any(r["name"] == "mem" for r in o["resources"]))
    scheduler.launch(offer, [make_task(mem=100, task_id="o2", executor=executor["executor_info"])])
    mesos.drivers["old-o1"].wait("RunTaskMessage")
    assert int(read(groups["memory"] + "/memory.limit_in_bytes")) == 164 << 20

    mesos.end("old-o1")
    scheduler.wait_end("o1")
    assert not leftovers.find_mounts_below(mesos.directory) and not any(map(os.path.exists, groups.values()))
    assert not glob.glob(mesos.work_dir + "/provisioner/containers/*") and read(volume + "/file") == "kept"


def test_a_volume_that_mesos_has_mounted(mesos):
    """It stays when another task of the executor starts, and goes with its own task."""
    task, = read_messages(mesos.run_of("v1") + "/tasks/v1/task.info")
    mesos.end("v1")
    shutil.rmtree(mesos.folder_of("v1"))
    change_message(mesos.run_of("old-o1") + "/tasks/o1/task.info", _7=[resource for resource in task[7] if b"vol1" in resource][0])
    executor = mesos.folder_of("old-o1") + "/executor.info"
    change_message(executor, _5=[(1, "mem"), (2, 0), (3, b"\x09" + struct.pack("<d", 32)), (11, [(1, "mv")])], _7=[(3, "x")])
    point = mesos.sandboxes["old-o1"] + "/data"
    os.mkdir(point)
    if subprocess.run(["mount", "--bind", mesos.work_dir + "/volumes/roles/mv/vol1", point], check=False).returncode != 0:
        pytest.skip("needs to mount")
    scheduler = mesos.make_scheduler()
    scheduler.call("SUPPRESS", roles=["*"])
    mesos.take_over()
    offer = take_cpus(scheduler)
    info = {**name_executor("old-o1"), "type": "CUSTOM", "command": {"value": "x"}, "resources": [harness.scalar("mem", 32)]}
    task = make_task(task_id="o2", executor=info)
    other = [r for r in offer["resources"] if r["name"] == "disk" and r.get("reservations")][0]
    other["disk"] = {"persistence": {"id": "vol2", "principal": "p"}, "volume": {"container_path": "more", "mode": "RW"}}
    task["resources"].append(other)
    scheduler.accept([offer], [{"type": "CREATE", "create": {"volumes": [other]}},
                               {"type": "LAUNCH", "launch": {"task_infos": [{**task, "agent_id": offer["agent_id"]}]}}])
    mesos.drivers["old-o1"].wait("RunTaskMessage")
    assert read(point + "/file") == "kept" and os.path.isdir(mesos.sandboxes["old-o1"] + "/more")
    mesos.drivers["old-o1"].tell("o1", "TASK_FINISHED")
    wait_for(lambda: not os.path.exists(point), what="the volume to leave the sandbox")
    assert read(mesos.work_dir + "/volumes/roles/mv/vol1/file") == "kept"


def test_a_prune_leaves_the_layers_of_mesos(cluster):
    def prune():
        subprocess.run([harness.BIN + "/mesos-image", "prune", "--docker_store_dir=" + cluster.path("store")], check=True)
        return sorted(os.listdir(cluster.path("store", "layers")))
    for name in "layers/sha256:1/rootfs/file", "layers/2/json", "layers/3/file", "storedImages":
        write(cluster.path("store", name), "")
    assert prune() == ["2", "sha256:1"]
    os.unlink(cluster.path("store", "storedImages"))
    assert prune() == []


def test_a_network(cluster, mesos):
    folder = "%s/isolators/network/cni/%s" % (mesos.runtime_dir, mesos.container_of("c1"))
    write(folder + "/hostname", "c1")
    write(folder + "/net/network.conf", json.dumps({"name": "net", "type": "plugin"}))
    write(folder + "/net/eth0/network.info", json.dumps({"ip4": {"ip": "192.0.2.9/24"}}))
    change_message(mesos.folders["c1"] + "/config", _12=[(1, 2), (7, [(6, "net")])])
    write(cluster.path("cni", "plugin"), "#!/bin/sh\necho $CNI_COMMAND $CNI_CONTAINERID $CNI_IFNAME > %s\n" % cluster.path("called"))
    os.chmod(cluster.path("cni", "plugin"), 0o755)
    scheduler = mesos.make_scheduler()
    mesos.take_over(network_cni_config_dir=cluster.path("cni"), network_cni_plugins_dir=cluster.path("cni"))
    assert not os.path.exists(cluster.path("called"))
    mesos.drivers["c1"].tell("c1", "TASK_FINISHED")
    network, = scheduler.wait_end("c1")["container_status"]["network_infos"]
    assert (network["name"], network["ip_addresses"][0]["ip_address"]) == ("net", "192.0.2.9")
    mesos.end("c1")
    wait_for(lambda: not os.path.exists(folder), what="the network's folder to go")
    assert read(cluster.path("called")).split() == ["DEL", mesos.container_of("c1"), "eth0"]


def test_docker_containers(cluster, master, mesos):
    """One of Mesos' and one of ours, forth and back."""
    engine, name = cluster.path("engine"), "mesos-" + mesos.container_of("c1")
    docker = docker_stand_in.make(engine)
    first = cluster.popen(["sleep", "1000"], start_new_session=True)
    docker_stand_in.Engine(engine).write(name, Pid=first.pid, Running=True)
    change_message(mesos.folder_of("c1") + "/executor.info", _11=[(1, 1), (3, [(1, "busybox")])])
    subprocess.run(["rm", "-r", mesos.folders["c1"]], check=True)
    assert "--containerizers" in list_lines(mesos.call("--dry_run"), "blocks")[0]
    scheduler = mesos.make_scheduler()
    agent = mesos.take_over(containerizers="docker,mesos", docker=docker)
    wait_for(lambda: read(mesos.runtime_dir + "/docker/" + mesos.container_of("c1")) == str(first.pid), what="the container's pid")
    task = make_task("until [ -e %s ]; do sleep 0.1; done" % cluster.path("go"), task_id="own", container={"type": "DOCKER", "docker": {"image": "busybox"}})
    scheduler.launch(take_cpus(scheduler), [task])
    scheduler.wait_update("own", "TASK_RUNNING")

    agent.stop()
    assert mesos.call("--give_back").returncode == 0
    # Mesos would destroy one that has a runtime directory, and would not recover one without an address that answers.
    assert not os.path.exists(mesos.runtime_dir + "/containers/" + os.path.basename(mesos.run_of("own")))
    assert read(mesos.run_of("own") + "/pids/libprocess.pid") == "none@" + agent.address
    mesos.take_over()
    assert find_running(master) == sorted([*TASKS, "own"])
    write(cluster.path("go"), "")
    assert scheduler.wait_end("own")["state"] == "TASK_FINISHED"
    os.killpg(mesos.processes["c1"].pid, signal.SIGKILL)
    assert first.wait(10 * PATIENCE) == -signal.SIGKILL


def test_the_helper_for_tcp_checks():
    def connect(port):
        return subprocess.run([harness.BIN + "/mesos-tcp-connect", "--ip=127.0.0.1", "--port=%d" % port], check=False).returncode
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        assert connect(server.getsockname()[1]) == 1
        server.listen()
        assert connect(server.getsockname()[1]) == 0


# ---- refusals ----

def test_what_blocks_is_named_and_nothing_changes(cluster, mesos):
    def expect_refusal(text, *words):
        before = mesos.list_files()
        dry, real = mesos.call("--dry_run", *words), mesos.call(*words)
        assert (dry.returncode, real.returncode) == (1, 1)
        assert text in "\n".join(list_lines(dry, "blocks")) and text in real.stderr
        assert mesos.list_files() == before and mesos.all_run()

    before = mesos.list_files()
    report = mesos.call("--dry_run")
    assert report.returncode == 0 and mesos.list_files() == before
    assert "takes: task 'p1-a' of framework %s, TASK_RUNNING" % FRAMEWORK_ID in list_lines(report, "takes") and "'s1'" not in report.stdout

    with open(mesos.meta + "/resource_provider_registry/LOCK", "r+b") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        assert "An agent of Apache Mesos still runs in --work_dir=%s (process %d)" % (mesos.work_dir, os.getpid()) in mesos.call().stderr
        assert mesos.call("--dry_run").returncode == 0 and mesos.list_files() == before

    expect_refusal("resources less by cpus:1", "--resources=cpus:7;mem:4096;disk:4096;ports:[31000-32000]")
    expect_refusal("port 1 instead of", "--port=1")
    expect_refusal("the executors know their agent at 127.0.0.1, not at 127.0.0.2", "--ip=127.0.0.2")
    expect_refusal("has no directory in this --runtime_dir", "--runtime_dir=" + cluster.path("other"))
    mesos.restart_with("http-exec", MESOS_SUBSCRIPTION_BACKOFF_MAX="15secs")
    expect_refusal("set --executor_reregistration_timeout=15secs", "--executor_reregistration_timeout=10secs")
    write(cluster.path("helpers", "mesos-io-switchboard"), "")
    expect_refusal("has Mesos' programs", "--launcher_dir=" + cluster.path("helpers"))
    change_message(mesos.folders["c1"] + "/config", _13=[(1, "gpus"), (2, 0)])
    expect_refusal("executor 'c1' of framework %s has GPUs" % FRAMEWORK_ID)
    change_message(mesos.folders["v1"] + "/config", _12=[(1, 2), (2, [(1, "d"), (3, 1), (5, [(1, 1), (2, [(2, "v")])])])])
    expect_refusal("executor 'v1' of framework %s has a volume of a Docker driver" % FRAMEWORK_ID)
    write(mesos.meta + "/resource_providers/type/name", "")
    expect_refusal("the agent has resource providers")
    write(mesos.run_of("old-o1") + "/tasks/o1/task.info", b"\1\0\0\0\xff")
    expect_refusal("o1/task.info' cannot be read")


def test_what_cannot_go_back(mesos):
    scheduler = mesos.make_scheduler()
    agent = mesos.take_over()
    scheduler.launch(take_cpus(scheduler), [make_task(UNTIL_GO % 0, task_id="own", container={"type": "MESOS", "tty_info": {}})])
    scheduler.wait_update("own", "TASK_RUNNING")
    assert "has a terminal" in list_lines(mesos.call("--give_back", "--dry_run"), "blocks")[0]
    assert "The agent still runs" in mesos.call("--give_back").stderr
    agent.stop()
    assert mesos.call("--give_back").returncode == 1 and not mesos.would_start()
    mesos.take_over()
    let_go(mesos, "own")
    assert scheduler.wait_end("own")["state"] == "TASK_FINISHED"


# ---- the way back ----

def test_forth_and_back_and_forth(master, mesos):
    def read_files():
        """What Mesos goes by."""
        found = {"info": read_messages(mesos.meta + "/slave.info")[0][7], "operations": read_messages(state)[0][1]}
        for task_id, executor_id in TASKS.items():
            run = mesos.run_of(executor_id)
            last, acknowledgement = read_messages("%s/tasks/%s/task.updates" % (run, task_id))[-2:]
            found[task_id] = (run, {path: read(path) for path in glob.glob(run + "/pids/*") + glob.glob(run + "/http.marker")},
                              read(mesos.folder_of(executor_id) + "/executor_generated_for_command_task"), last[1], acknowledgement)
        return {**found, **{folder: read(folder + "/pid") for folder in mesos.folders.values()}}

    state = mesos.work_dir + "/meta/resources/resources_and_operations.state"
    before = read_files()
    scheduler = mesos.make_scheduler()
    agent = mesos.take_over()
    nested = start_own(scheduler)
    scheduler.acknowledges = False
    mesos.drivers["c1"].wait("ExecutorReregisteredMessage")
    mesos.drivers["c1"].tell("c1", "TASK_KILLING")
    waiting = base64.b64decode(scheduler.wait_update("c1", "TASK_KILLING")["uuid"])
    agent.stop()
    given = subprocess.run([harness.BIN + "/mesos-agent", "--give_back", "--work_dir=" + mesos.work_dir, "--runtime_dir=" + mesos.runtime_dir],
                           capture_output=True, text=True, check=True, timeout=30 * PATIENCE)
    assert "gives: task 'own-a' of framework " + FRAMEWORK_ID in list_lines(given, "gives")
    after = read_files()
    assert waiting in after.pop("c1")[4][2][0] and after == {key: value for key, value in before.items() if key != "c1"}
    assert mesos.would_start() and not os.path.exists(mesos.work_dir + "/meta/agent.db")
    assert all(os.path.isdir(path) for path in glob.glob(mesos.runtime_dir + "/containers/*"))  # else Mesos aborts
    assert "already" in mesos.call("--give_back").stdout

    # Mesos reads the status as soon as the process is gone. That waits for the keeper.
    folder = "%s/containers/%s/containers/%s" % (mesos.runtime_dir, nested["parent"]["value"], nested["value"])
    assert read_messages(folder + "/config")[0][12] == [b"\x08\x02\x42\x02\x40\x00"]  # it has cgroups of its own
    keeper, = (pid for pid, command in leftovers.find_descendants().items() if "--give_back" in command and mesos.work_dir in command)
    os.kill(keeper, signal.SIGSTOP)
    let_go(mesos, "own-pod")
    wait_for(lambda: not os.path.exists("/proc/" + read(folder + "/pid")), what="the task to end")
    with pytest.raises(BlockingIOError):
        os.open(folder + "/status", os.O_RDONLY | os.O_NONBLOCK)
    os.kill(keeper, signal.SIGCONT)
    assert read(folder + "/status") == str(5 << 8)

    scheduler.acknowledges = True
    mesos.take_over()
    assert "status 5" in scheduler.wait_end("own-a")["message"]
    assert find_running(master) == sorted({*TASKS, "own"} - {"c1"}) and mesos.all_run()
    let_go(mesos, "own")
    assert "status 3" in scheduler.wait_end("own")["message"]


# The process kills itself before its call number TEST_KILL_AT of these.
KILLER = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>
static int count;
#define STEP(name) int name(const char *a, const char *b) { \
    if (gettid() == getpid() && ++count == atoi(getenv("TEST_KILL_AT"))) kill(getpid(), SIGKILL); \
    return ((int (*)(const char *, const char *))dlsym(RTLD_NEXT, #name))(a, b); }
STEP(rename)
STEP(symlink)
"""


@pytest.mark.parametrize("stride", [5, pytest.param(1, marks=pytest.mark.soak)])
def test_a_kill_at_each_step(cluster, master, mesos, stride):
    """After each kill Mesos' agent would refuse or find all, and both directions go on."""
    library = cluster.path("killer.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-", "-ldl"], input=KILLER, encoding="ascii", check=True)

    def kill_at(step):
        return {"LD_PRELOAD": library, "TEST_KILL_AT": str(step), "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def is_up():
        try:
            return agent.process.poll() is not None or agent.get("/health").status == 200
        except OSError:
            return False

    def go_forth(environment=None):
        """False: it was killed."""
        agent.environment = environment or {}
        agent.start()
        wait_for(is_up, what="the agent to serve or die")
        is_done = agent.is_running()
        assert agent.kill() == -signal.SIGKILL
        wait_for(agent.is_port_free)
        return is_done

    def go_back(environment=None):
        status = mesos.call("--give_back", environment=environment).returncode
        assert status in (0, -signal.SIGKILL)
        return status == 0

    def expect_all():
        assert mesos.would_start() and mesos.all_run() and not os.path.exists(mesos.work_dir + "/meta/agent.db")
        assert sorted(glob.glob(mesos.runtime_dir + "/containers/*/pid")) == pids
        assert list_lines(mesos.call("--dry_run"), "takes") == takes

    scheduler = mesos.make_scheduler()
    agent = mesos.take_over()
    start_own(scheduler)
    wait_for(lambda: scheduler.pump() or "s2" not in [executor["id"] for executor in agent.state()["frameworks"][0]["executors"]],
             what="the updates of s2 to be acknowledged")
    agent.stop()
    assert go_back()
    takes, pids = list_lines(mesos.call("--dry_run"), "takes"), sorted(glob.glob(mesos.runtime_dir + "/containers/*/pid"))
    for killed, other in (go_forth, go_back), (go_back, go_forth):
        for step in itertools.count(1 if stride == 1 else 3, stride):
            assert killed is go_forth or go_forth()
            is_done = killed(kill_at(step))
            if mesos.would_start():
                expect_all()
            # Half of the times it goes on in the other direction.
            assert (other if step % 2 else killed)() and go_back()
            expect_all()
            if is_done:
                break
        assert step > 15
    agent.environment = {}
    mesos.take_over()
    assert find_running(master) == sorted([*TASKS, "own", "own-a"])
    let_go(mesos, "own-pod")
    assert "status 5" in scheduler.wait_end("own-a")["message"]
