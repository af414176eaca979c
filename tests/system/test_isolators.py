# SPDX-License-Identifier: Apache-2.0
"""What --isolation can name beside cpus and memory, on real containers: disks, namespaces, control groups, system
calls, capabilities."""

import json
import os
import signal

import pytest

import harness
import imaged
import pods
import registry as registries
from harness import make_task, scalar, wait_for
from lib.files import output
from pods import id_of
from test_container_info import capabilities, mesos, run, start, volume
from test_sessions import session

LINUX = "cgroups/cpu,cgroups/mem,filesystem/linux"


def statistics(agent, executor_id=None):
    """Of the only container, or of that executor's."""
    rows = agent.get("/monitor/statistics").json()
    return next((row["statistics"] for row in rows if executor_id in (None, row["executor_id"])), {})


# ---- disk/du ----

def start_du(cluster, master, name="disk/du", **flags):
    return cluster.start_agent(master, isolation="posix/cpu,posix/mem," + name, container_disk_watch_interval="100ms",
                               **{"enforce_container_disk_quota": "true", **flags})


def take_disk(task, amount):
    task["resources"].append(scalar("disk", amount))
    return task


@pytest.mark.parametrize("name", ["disk/du", "posix/disk"])
def test_a_sandbox_beyond_its_disk(cluster, master, name):
    agent = start_du(cluster, master, name)
    scheduler = cluster.scheduler(master)
    small, large = (take_disk(make_task("head -c %s /dev/zero > file; sleep 1000" % size), 4) for size in ("1M", "9M"))
    for task in (small, large):
        scheduler.launch(scheduler.take_offer(), [task])
    end = scheduler.wait_end(id_of(large))
    assert (end["state"], end["source"], end["reason"]) == (
        "TASK_FAILED", "SOURCE_AGENT", "REASON_CONTAINER_LIMITATION_DISK"), end
    assert "Disk usage (" in end["message"] and ") exceeds quota (4MB)" in end["message"]
    assert end["limitation"]["resources"][0]["name"] == "disk"
    # The other one goes on, and it is known what it has.
    known = wait_for(lambda: statistics(agent, id_of(small)).get("disk_used_bytes", 0) >= 1 << 20 and
                     statistics(agent, id_of(small)), what="the usage")
    assert known["disk_limit_bytes"] == 4 << 20 and known["disk_used_bytes"] < 2 << 20
    scheduler.kill(id_of(small))
    assert scheduler.wait_end(id_of(small))["state"] == "TASK_KILLED"


def make_volume(scheduler, amount, role="keep"):
    offer = scheduler.take_offer()
    disk = next(r for r in offer["resources"] if r["name"] == "disk" and r.get("role") == role)
    made = {**disk, "scalar": {"value": amount}, "disk": {"persistence": {"id": "v"}, "volume": {
        "mode": "RW", "container_path": "data"}}}
    made.pop("allocation_info", None)
    return offer, made


def test_a_volume_beyond_its_disk_after_a_restart(cluster, master):
    """Its use stands beside the sandbox's, and a later agent goes on to watch both."""
    agent = start_du(cluster, master, resources="cpus:2;mem:1024;disk:64;disk(keep):64")
    scheduler = cluster.scheduler(master, roles=["keep"], capabilities=[{"type": "MULTI_ROLE"}], checkpoint=True,
                                  failover_timeout=60)
    offer, made = make_volume(scheduler, 4)
    task = make_task("head -c 1M /dev/zero > data/a; until [ -e go ]; do sleep 0.05; done; "
                     "head -c 9M /dev/zero > data/b; sleep 1000", agent_id=offer["agent_id"])
    task["resources"].append(made)
    scheduler.accept([offer], [{"type": "CREATE", "create": {"volumes": [made]}},
                               {"type": "LAUNCH", "launch": {"task_infos": [task]}}], refuse_seconds=0)
    scheduler.wait_update(id_of(task), "TASK_RUNNING")

    def find():
        found = [one for one in statistics(agent).get("disk_statistics", []) if "persistence" in one]
        return found and found[0].get("used_bytes", 0) >= 1 << 20 and found[0]
    known = wait_for(find, what="the volume's usage")
    assert known["persistence"]["id"] == "v" and known["limit_bytes"] == 4 << 20
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, id_of(task)), "go"), "wb"):
        pass
    end = scheduler.wait_end(id_of(task))
    assert end["reason"] == "REASON_CONTAINER_LIMITATION_DISK", end


# ---- namespaces ----

@pytest.fixture
def separate(cluster, master):
    return cluster.start_agent(master, launcher="linux", isolation=LINUX + ",namespaces/pid,namespaces/ipc")


SEES = "echo sees $(ls /proc | grep -c '^[0-9]')"


@pytest.mark.root
@pytest.mark.cgroups
def test_processes_of_its_own(cluster, master, separate):
    scheduler = cluster.scheduler(master)
    task_id, end = run(scheduler, SEES)
    assert end["state"] == "TASK_FINISHED", end
    text = output(cluster, separate, scheduler, task_id)
    assert int(text.split("sees ")[1].split()[0]) < 12, text
    # Its end is told as it was, and nothing of it is left.
    _, end = run(scheduler, "exit 7")
    assert end["state"] == "TASK_FAILED" and "status 7" in end["message"]
    _, end = run(scheduler, "(setsid sleep 1234 &) ; kill -TERM $$")
    assert end["state"] == "TASK_FAILED" and "signal" in end["message"]
    wait_for(lambda: separate.get("/containers").json() == [], what="the containers to go")
    assert not [c for c in harness.leftovers.find_descendants().values() if "sleep 1234" in c]
    # Or all of the machine's.
    task_id, end = run(scheduler, SEES, container=mesos(linux_info={"share_pid_namespace": True}))
    assert int(output(cluster, separate, scheduler, task_id).split("sees ")[1].split()[0]) > 12
    scheduler.teardown()


@pytest.mark.root
@pytest.mark.cgroups
def test_processes_of_a_pod_and_a_session_over_a_restart(cluster, master, separate):
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=60)
    task = make_task("echo up; trap 'exit 5' TERM; while :; do sleep 0.05; done")
    executor = pods.launch(scheduler, [task])
    inside = scheduler.wait_update(id_of(task), "TASK_RUNNING")["container_status"]["container_id"]
    wait_for(lambda: "up" in pods.task_file(separate, executor, task), what="its start")
    for _ in range(2):
        text = session(separate, {"value": "look", "parent": inside}, "ls /proc | grep '^[0-9]'; ls -d /proc/1").wait_end()
        assert len(text["STDOUT"].split()) < 10 and "/proc/1" in text["STDOUT"], text
        separate.kill()
        separate.restart()
        cluster.wait_registered(separate, master)
        wait_for(lambda: len(pods.containers(separate)) == 2, 20, "the containers")
    # A signal reaches the task itself.
    assert pods.call(separate, "KILL_NESTED_CONTAINER", container_id=inside, signal=int(signal.SIGTERM)).status == 200
    end = scheduler.wait_end(id_of(task))
    assert end["state"] == "TASK_FAILED" and "5" in end["message"], end
    pods.wait_gone(separate, executor)
    scheduler.teardown()


@pytest.mark.root
@pytest.mark.cgroups
def test_shared_memory(cluster, master, separate):
    scheduler = cluster.scheduler(master)
    look = "readlink /proc/self/ns/ipc; df -k /dev/shm | tail -1; touch /dev/shm/%s" % cluster.cgroups_root
    own, text = os.readlink("/proc/self/ns/ipc"), {}
    for name, linux_info in {"usual": {}, "shared": {"ipc_mode": "SHARE_PARENT"},
                             "private": {"ipc_mode": "PRIVATE", "shm_size": 7}}.items():
        task_id, end = run(scheduler, look + "; rm /dev/shm/" + cluster.cgroups_root, container=mesos(linux_info=linux_info))
        assert end["state"] == "TASK_FINISHED", end
        text[name] = output(cluster, separate, scheduler, task_id)
    assert own in text["shared"] and own not in text["usual"] and own not in text["private"]
    assert " 7168 " in text["private"] and " 7168 " not in text["usual"]
    for linux_info, why in [({"shm_size": 7}, "The size of /dev/shm can only be set when the IPC mode is PRIVATE")]:
        _, end = run(scheduler, "true", container=mesos(linux_info=linux_info))
        assert why in end["message"], end
    scheduler.teardown()


@pytest.mark.root
@pytest.mark.cgroups
def test_a_pod_shares_its_memory(cluster, master, separate):
    """Nested containers have their parent's, or their own."""
    scheduler = cluster.scheduler(master)
    look = "readlink /proc/self/ns/ipc; sleep 1000"
    tasks = [make_task(look), make_task(look), make_task(look, container=mesos(linux_info={"ipc_mode": "PRIVATE"}))]
    executor = pods.launch(scheduler, tasks)
    for task in tasks:
        scheduler.wait_update(id_of(task), "TASK_RUNNING")
    wait_for(lambda: all("ipc:" in pods.task_file(separate, executor, task) for task in tasks), what="the tasks")
    first, second, third = (pods.task_file(separate, executor, task).split()[-1] for task in tasks)
    assert first == second != third and first != os.readlink("/proc/self/ns/ipc")
    scheduler.teardown()
    pods.wait_gone(separate, executor)


@pytest.mark.root
@pytest.mark.cgroups
def test_nobody_may_share_with_the_machine(cluster, master):
    cluster.start_agent(master, launcher="linux", isolation=LINUX + ",namespaces/pid,namespaces/ipc",
                        disallow_sharing_agent_pid_namespace="true", disallow_sharing_agent_ipc_namespace="true")
    scheduler = cluster.scheduler(master)
    for linux_info, why in [({"share_pid_namespace": True}, "Sharing agent pid namespace with top level"),
                            ({"ipc_mode": "SHARE_PARENT"}, "Sharing agent IPC namespace with top level")]:
        _, end = run(scheduler, "true", container=mesos(linux_info=linux_info))
        assert why in end["message"], end


@pytest.mark.root
@pytest.mark.cgroups
def test_namespaces_with_images(cluster, master):
    """The same for who has a root of his own: processes, and whose /dev/shm it is."""
    registry = registries.Registry(cluster.path("registry"))
    try:
        registry.push("plain", "latest", [imaged.make_base()])
        agent = imaged.start_agent(cluster, master, "http://" + registry.address,
                                   isolation=LINUX + ",namespaces/pid,namespaces/ipc", default_container_shm_size="9MB")
        scheduler = cluster.scheduler(master)
        look = "echo sees $(ls -d /proc/[0-9]* | busybox wc -l); readlink /proc/self/ns/ipc; busybox df -k /dev/shm"
        look = look.replace("readlink", "busybox readlink")
        text = {}
        for name, linux_info in {"usual": {}, "private": {"ipc_mode": "PRIVATE"}, "shared": {"ipc_mode": "SHARE_PARENT"}}.items():
            task_id, end = run(scheduler, look, container=imaged.image("plain", linux_info=linux_info))
            assert end["state"] == "TASK_FINISHED", end
            text[name] = output(cluster, agent, scheduler, task_id)
            assert int(text[name].split("sees ")[1].split()[0]) < 12, text
        own = os.readlink("/proc/self/ns/ipc")
        assert own in text["shared"] and own not in text["usual"] and own not in text["private"]
        assert " 9216 " in text["private"] and " 9216 " not in text["usual"]
        # A task of a pod with an image, in what its parent has.
        task = make_task("echo mine > /dev/shm/file; busybox readlink /proc/self/ns/ipc; sleep 1000",
                         container=imaged.image("plain", linux_info={"ipc_mode": "SHARE_PARENT"}))
        other = make_task("until [ -e /dev/shm/file ]; do sleep 0.05; done; cat /dev/shm/file; rm /dev/shm/file; sleep 1000")
        executor = pods.launch(scheduler, [task, other])
        for one in (task, other):
            scheduler.wait_update(id_of(one), "TASK_RUNNING")
        wait_for(lambda: "mine" in pods.task_file(agent, executor, other), what="the file")
        scheduler.teardown()
        pods.wait_gone(agent, executor)
    finally:
        registry.close()


# ---- control groups ----

@pytest.mark.root
@pytest.mark.cgroups
def test_all_control_groups(cluster, master):
    """A container is in each that this machine has; disks and devices are looked after."""
    if not os.path.exists("/dev/kmsg"):
        pytest.skip("this system has no device beside those that are always allowed")
    devices = {"allowed_devices": [{"device": {"path": "/dev/kmsg"}, "access": {"read": True}}]}
    agent = cluster.start_agent(master, launcher="linux", isolation="cgroups/all", allowed_devices=json.dumps(devices))
    scheduler = cluster.scheduler(master)
    task_id, _ = start(scheduler, "cat /proc/self/cgroup; : < /dev/kmsg && echo allowed; "
                       "mknod disk b $(stat -c '%Hd %Ld' .) && ! head -c 1 disk && echo refused; echo > /dev/null; echo done; "
                       "sleep 1000")
    wait_for(lambda: "done" in output(cluster, agent, scheduler, task_id), what="the task")
    text = output(cluster, agent, scheduler, task_id)
    assert "allowed" in text and "refused" in text, text + output(cluster, agent, scheduler, task_id, "stderr")
    own = {line.split(":")[1] for line in text.splitlines() if cluster.cgroups_root in line}
    assert own >= {name for name in ("pids", "devices", "blkio", "cpuset") if os.path.exists("/sys/fs/cgroup/" + name)}
    assert "blkio_statistics" in statistics(agent) and "mem_rss_bytes" in statistics(agent)
    scheduler.kill(task_id)
    scheduler.wait_end(task_id)


# ---- system calls ----

PROFILE = {"defaultAction": "SCMP_ACT_ALLOW", "archMap": [{"architecture": "SCMP_ARCH_X86_64", "subArchitectures": [
    "SCMP_ARCH_X86"]}], "syscalls": [{"names": ["mkdir", "mkdirat", "of-the-future"], "action": "SCMP_ACT_ERRNO", "args": []},
                                     {"names": ["symlinkat", "symlink"], "action": "SCMP_ACT_ERRNO", "errnoRet": 28,
                                      "excludes": {"caps": ["CAP_SYS_ADMIN"]}}]}


@pytest.mark.root
def test_system_calls(cluster, master):
    os.makedirs(cluster.path("profiles"))
    for name, text in [("usual", json.dumps(PROFILE)), ("broken", "{}")]:
        with open(cluster.path("profiles", name), "w", encoding="utf-8") as file:
            file.write(text)
    agent = cluster.start_agent(master, isolation="posix/cpu,linux/seccomp", seccomp_config_dir=cluster.path("profiles"),
                                seccomp_profile_name="usual")
    scheduler = cluster.scheduler(master)
    task_id, end = run(scheduler, "! mkdir a && ln -s x y && echo ok")
    assert end["state"] == "TASK_FINISHED" and "ok" in output(cluster, agent, scheduler, task_id), end
    assert "Operation not permitted" in output(cluster, agent, scheduler, task_id, "stderr")
    # By what the container may.
    task_id, end = run(scheduler, "! ln -s x y", container=mesos(linux_info={"effective_capabilities": capabilities("CHOWN")}))
    assert "No space left" in output(cluster, agent, scheduler, task_id, "stderr"), end
    task_id, end = run(scheduler, "mkdir a", container=mesos(linux_info={"seccomp": {"unconfined": True}}))
    assert end["state"] == "TASK_FINISHED", end
    for seccomp, why in [({"profile_name": "broken"}, "defaultAction"), ({"profile_name": "none"}, "Failed to find the seccomp"),
                         ({"profile_name": "../x"}, "is no name of a seccomp profile")]:
        _, end = run(scheduler, "true", container=mesos(linux_info={"seccomp": seccomp}))
        assert end["state"] == "TASK_FAILED" and why in end["message"], end


# ---- capabilities that the operator chooses ----

@pytest.mark.root
def test_capabilities_of_the_agent(cluster, master):
    agent = cluster.start_agent(master, isolation="posix/cpu,linux/capabilities",
                                effective_capabilities=json.dumps(capabilities("CHOWN")),
                                bounding_capabilities=json.dumps(capabilities("CHOWN", "KILL")))
    scheduler = cluster.scheduler(master)
    for linux_info, effective in [({}, 1), ({"effective_capabilities": capabilities("KILL")}, 32)]:
        task_id, end = run(scheduler, {"value": "grep Cap /proc/self/status", "user": "nobody"},
                           container=mesos(linux_info=linux_info))
        assert end["state"] == "TASK_FINISHED", end
        lines = dict(line.split(":") for line in output(cluster, agent, scheduler, task_id).splitlines() if "Cap" in line)
        assert (int(lines["CapEff"], 16), int(lines["CapBnd"], 16)) == (effective, 33)
    _, end = run(scheduler, "true", container=mesos(linux_info={"bounding_capabilities": capabilities("NET_RAW")}))
    assert "not all within those that this agent allows" in end["message"], end


# ---- what an agent refuses at its start ----

@pytest.mark.root
@pytest.mark.parametrize("flags, why", [
    ({"isolation": "namespaces/pid"}, "requires --launcher=linux"),
    ({"isolation": "linux/devices"}, "requires 'filesystem/linux' in --isolation as well"),
    ({"isolation": "linux/devices,filesystem/linux", "allowed_devices": "{\"allowed_devices\":[{\"device\":{\"path\":"
      "\"/etc/passwd\"},\"access\":{\"read\":true}}]}"}, "'/etc/passwd' is no device"),
    ({"isolation": "linux/seccomp"}, "requires --seccomp_config_dir"),
    ({"isolation": "disk/xfs"}, "needs XFS"),
    ({"isolation": "docker/volume,filesystem/linux"}, "needs the program 'dvdcli'"),
    ({"isolation": "linux/capabilities", "effective_capabilities": "{\"capabilities\":1}"}, "Flag 'effective_capabilities'"),
    ({"volume_gid_range": "7"}, "must be a range like [10000-20000]"),
    ({"isolation": "disk/du", "container_disk_watch_interval": "0secs"}, "'container_disk_watch_interval' must be greater"),
])
def test_flags_that_make_no_sense(cluster, master, flags, why):
    agent = cluster.start_agent(master, wait=False, **flags)
    wait_for(lambda: not agent.is_running(), what="the agent to end")
    assert why in agent.read_log()


# ---- volumes that need more than a mount of what is there ----

@pytest.mark.root
def test_directories_that_are_made(cluster, master):
    place = cluster.path("made")
    agent = cluster.start_agent(master, isolation="posix/cpu,filesystem/linux",
                                host_path_volume_force_creation="/nowhere:" + place)
    scheduler = cluster.scheduler(master)
    source = {"type": "HOST_PATH", "host_path": {"path": place + "/a/b"}}
    _, end = run(scheduler, "touch here/file", container=mesos(volumes=[volume("here", **source)]))
    assert end["state"] == "TASK_FINISHED" and os.listdir(place + "/a/b") == ["file"], agent.read_log()
    source["host_path"]["path"] = place + "-not/a"
    _, end = run(scheduler, "true", container=mesos(volumes=[volume("here", **source)]))
    assert "does not exist" in end["message"]
    # One that is there already, to be read only.
    _, end = run(scheduler, "! touch %s/x" % place, container=mesos(volumes=[volume(place, "RO", host_path=place)]))
    assert end["state"] == "TASK_FINISHED", end


@pytest.mark.root
def test_mounts_that_propagate(cluster, master):
    """What a container mounts in such a volume appears on the machine, and what the machine mounts in the container."""
    place = cluster.path("shared")
    os.makedirs(place)
    prefix = ["unshare", "--mount", "--propagation", "private", "sh", "-c",
              "mount --bind %s %s; mount --make-shared %s; exec \"$@\"" % (place, place, place), "sh"]
    agent = cluster.start_agent(master, isolation="posix/cpu,filesystem/linux", prefix=prefix)
    scheduler = cluster.scheduler(master)
    source = {"type": "HOST_PATH", "host_path": {"path": place, "mount_propagation": {"mode": "BIDIRECTIONAL"}}}
    first = make_task("mkdir here/in; mount -t tmpfs none here/in; touch here/in/file; "
                      "until [ -e %s/end ]; do sleep 0.05; done; umount here/in" % place,
                      container=mesos(volumes=[volume("here", **source)]))
    second = make_task("until [ -e %s/in/file ]; do sleep 0.05; done; touch %s/end" % (place, place))
    for task in (first, second):
        scheduler.launch(scheduler.take_offer(), [task])
    for task in (second, first):
        assert scheduler.wait_end(id_of(task))["state"] == "TASK_FINISHED", agent.read_log()
    source["host_path"]["path"] = "/etc"
    _, end = run(scheduler, "true", container=mesos(volumes=[volume("here", **source)]))
    assert "lies on no shared mount" in end["message"], end


@pytest.mark.root
def test_a_tmp_of_its_own(cluster, master):
    tmp = cluster.path("host-tmp")  # the real /tmp or /var/tmp may hold the programs
    os.mkdir(tmp)
    info = mesos(volumes=[{"host_path": "private", "container_path": tmp, "mode": "RW"}])
    agent = cluster.start_agent(master, isolation="posix/cpu,filesystem/shared", default_container_info=json.dumps(info))
    scheduler = cluster.scheduler(master)
    task_id, end = run(scheduler, "echo mine > %s/%s; ls %s" % (tmp, cluster.cgroups_root, tmp))
    assert end["state"] == "TASK_FINISHED", end
    assert output(cluster, agent, scheduler, task_id).split()[-1] == cluster.cgroups_root
    assert os.listdir(tmp) == []


DVDCLI = """#!/bin/sh
echo "$@" >> "$0.log"
for word; do case $word in --volumename=*) name=${word#*=};; esac; done
[ "$name" != lost ] || { echo "no such volume" >&2; exit 1; }
mkdir -p "$0.d/$name"
[ "$1" != mount ] || echo "$0.d/$name"
"""


@pytest.mark.root
def test_volumes_of_docker_drivers(cluster, master):
    """dvdcli mounts one for its first container, and unmounts it behind the last one, over an agent's restart."""
    os.makedirs(cluster.path("bin"))
    program = cluster.path("bin", "dvdcli")
    with open(program, "w", encoding="utf-8") as file:
        file.write(DVDCLI)
    os.chmod(program, 0o755)

    def calls(verb):
        with open(program + ".log", encoding="utf-8") as file:
            return [line.split() for line in file if line.startswith(verb)]
    agent = cluster.start_agent(master, isolation="posix/cpu,filesystem/linux,docker/volume", docker_volume_chown="true",
                                environment={"PATH": cluster.path("bin") + ":" + os.environ["PATH"]})
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=60)
    source = {"type": "DOCKER_VOLUME", "docker_volume": {"driver": "rexray", "name": "data", "driver_options": {
        "parameter": [{"key": "size", "value": "5"}]}}}
    info = mesos(volumes=[volume("here", **source)])
    long, _ = start(scheduler, "echo kept > here/file; until [ -e here/end ]; do sleep 0.05; done", container=info)
    assert calls("mount")[0][1:] == ["--volumedriver=rexray", "--volumename=data", "--volumeopts=size=5"]
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    task_id, end = run(scheduler, "cat here/file", container=info)
    assert end["state"] == "TASK_FINISHED" and "kept" in output(cluster, agent, scheduler, task_id)
    assert not calls("unmount")
    with open(program + ".d/data/end", "wb"):
        pass
    assert scheduler.wait_end(long)["state"] == "TASK_FINISHED"
    wait_for(lambda: len(calls("unmount")) == 1, what="the volume to be unmounted")
    os.chmod(cluster.directory, 0o755)
    _, end = run(scheduler, {"value": "touch here/own", "user": "nobody"}, container=info)
    assert end["state"] == "TASK_FINISHED", end
    source["docker_volume"]["name"] = "lost"
    _, end = run(scheduler, "true", container=info)
    assert "the volume 'lost' of 'rexray' was not mounted: no such volume" in end["message"]


@pytest.mark.root
def test_users_who_share_a_place_of_their_pod(cluster, master):
    agent = cluster.start_agent(master, isolation="posix/cpu,filesystem/linux", volume_gid_range="[47000-47003]")
    scheduler = cluster.scheduler(master)
    parent = {"type": "SANDBOX_PATH", "sandbox_path": {"type": "PARENT", "path": "shared"}}
    info = mesos(volumes=[volume("place", **parent)])
    tasks = [make_task({"value": "echo one > place/one; until [ -e place/two ]; do sleep 0.05; done", "user": "nobody"},
                       container=info),
             make_task({"value": "until [ -e place/one ]; do sleep 0.05; done; echo two > place/two", "user": "daemon"},
                       container=info)]
    executor = pods.launch(scheduler, tasks)
    for task in tasks:
        assert scheduler.wait_end(id_of(task))["state"] == "TASK_FINISHED", agent.read_log()
    place = os.path.join(pods.sandbox(agent, executor), "shared")
    assert os.stat(place).st_gid == os.stat(place + "/one").st_gid == 47000
    pods.wait_gone(agent, executor)


@pytest.mark.root
def test_users_who_share_a_persistent_volume(cluster, master):
    agent = cluster.start_agent(master, volume_gid_range="[47000-47003]", resources="cpus:2;mem:1024;disk:64;disk(keep):64")
    scheduler = cluster.scheduler(master, roles=["keep"], capabilities=[{"type": "MULTI_ROLE"}, {"type": "SHARED_RESOURCES"}])
    offer, made = make_volume(scheduler, 16)
    made["shared"] = {}
    tasks = [make_task({"value": "echo one > data/one; until [ -e data/two ]; do sleep 0.05; done", "user": "nobody"}),
             make_task({"value": "until [ -e data/one ]; do sleep 0.05; done; echo two > data/two", "user": "daemon"})]
    for task in tasks:
        task["resources"].append(made)
        task["agent_id"] = offer["agent_id"]
    scheduler.accept([offer], [{"type": "CREATE", "create": {"volumes": [made]}},
                               {"type": "LAUNCH", "launch": {"task_infos": tasks}}], refuse_seconds=0)
    for task in tasks:
        assert scheduler.wait_end(id_of(task))["state"] == "TASK_FINISHED", agent.read_log()
    assert agent.metrics()["volume_gid_manager/volume_gids_free"] == 3


# ---- controllers that this machine may not have mounted ----

@pytest.mark.root
@pytest.mark.cgroups
def test_classes_and_events(cluster, master):
    """Version 1 hierarchies, mounted for this agent alone: a class for each container, and perf's counters."""
    if not os.path.exists("/usr/bin/perf"):
        pytest.skip("perf is not installed")
    script = "for each in net_cls perf_event; do mkdir -p {0}/$each; mount -t cgroup -o $each none {0}/$each || exit 77; done; exec \"$@\""
    agent = cluster.start_agent(
        master, launcher="linux", isolation="cgroups/cpu,cgroups/net_cls,cgroups/perf_event",
        cgroups_net_cls_primary_handle="0x0012", cgroups_net_cls_secondary_handles="0x0034,0x0035",
        perf_events="task-clock,context-switches", perf_interval="400ms", perf_duration="200ms",
        prefix=["unshare", "--mount", "--propagation", "private", "sh", "-c", script.format(cluster.path("cgroups")), "sh"])
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=60)
    tasks = [start(scheduler, "while :; do :; done")[0] for _ in range(2)]

    def classes():
        return sorted(c["status"]["cgroup_info"]["net_cls"]["classid"] for c in agent.get("/containers").json())
    assert classes() == [0x120034, 0x120035]
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    wait_for(lambda: len(agent.get("/containers").json()) == 2 and classes() == [0x120034, 0x120035], what="the containers")
    _, end = run(scheduler, "true")
    assert "All of --cgroups_net_cls_secondary_handles are in use" in end["message"]
    counted = wait_for(lambda: statistics(agent).get("perf", {}).get("task_clock") and statistics(agent)["perf"], 20, "the counters")
    assert counted["duration"] == 0.2 and "context_switches" in counted
    for task_id in tasks:
        scheduler.kill(task_id)
        assert scheduler.wait_end(task_id)["state"] == "TASK_KILLED"
