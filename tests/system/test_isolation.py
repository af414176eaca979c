# SPDX-License-Identifier: Apache-2.0
"""The unit tests of src/io/container, which launch real containers, once more inside user-mode Linux:
there cgroup version 2 has its controllers, and version 1 can be mounted with several controllers together,
whatever this machine has mounted. And tasks that an agent of root has to end, since their executors may not."""

import os
import re
import shutil
import signal
import subprocess

import pytest

import harness
import leftovers
from lib.uml import run_in_uml, runs_our_programs_in_uml


@pytest.mark.root
@pytest.mark.parametrize("cgroups", ["1", "2"])
@pytest.mark.parametrize("name, least", [("test_containerizer", 15), ("test_containerizer_limits", 6),
                                         ("test_nested", 10), ("test_recovery", 9)])
@runs_our_programs_in_uml
def test_containers_in_uml(cgroups, name, least):
    program = os.path.join(harness.BUILD, "tests", "unit", "container", name)
    # What runs without cgroups runs on the host, too; here it would only take time.
    done = run_in_uml(program, "*(linux)*", cgroups=cgroups)
    assert done.returncode == 0, done.stdout + done.stderr
    passed = re.findall(r"^\[ +OK \] .*\(linux\)", done.stdout + done.stderr, re.M)
    assert len(passed) >= least, done.stdout + done.stderr


# As Docker has it on hosts with cgroup version 2: a cgroup of its own, which is the root of its own namespace.
IN_A_CONTAINER = ("cd /sys/fs/cgroup; mkdir c; echo '+cpu +memory' > cgroup.subtree_control; echo $$ > c/cgroup.procs; "
                  "mount -o remount,nsdelegate /sys/fs/cgroup; mkdir mesos; cd /; exec unshare -Cm sh -c '%s'")
OWN_MOUNT = "umount /sys/fs/cgroup; mount -t cgroup2 cgroup /sys/fs/cgroup"


@pytest.mark.root
@runs_our_programs_in_uml
def test_cgroups_of_a_container_in_uml():
    """The processes there make room, so that containers can have limits."""
    program = os.path.join(harness.BUILD, "tests", "unit", "container", "test_containerizer_limits")
    done = run_in_uml("sh", "-c", IN_A_CONTAINER %
                      ('%s; cd /; exec %s "test_memory_limit (linux)"' % (OWN_MOUNT, program)))
    assert "OK ] test_memory_limit (linux)" in done.stdout + done.stderr, done.stdout + done.stderr


@pytest.mark.root
@runs_our_programs_in_uml
def test_a_container_without_limits_of_memory_in_uml():
    """For the controller `cpu` alone, the kernel does not ask the processes to make room."""
    script = """%s; cd /dev/shm; %s/mesos-agent --master=127.0.0.1:1 --ip=127.0.0.1 --hostname=localhost --work_dir=w --runtime_dir=r \
        --isolation=cgroups/cpu & until curl -sf 127.0.0.1:5051/health; do kill -0 $! || exit 1; sleep 0.5; done
        cat /sys/fs/cgroup/mesos/cgroup.type""" % (OWN_MOUNT, harness.BIN)
    done = run_in_uml("sh", "-c", IN_A_CONTAINER % script)
    assert done.stdout == "domain\n", done.stdout + done.stderr


@pytest.mark.root
@pytest.mark.parametrize("before, text", [
    ("", "--cgroupns=host"),
    (OWN_MOUNT + "; mount -o remount,bind,ro /sys/fs/cgroup", "--privileged"),
    (OWN_MOUNT + "; mkdir /sys/fs/cgroup/mesos; mount -o remount,bind,ro /sys/fs/cgroup", "--privileged")])
@runs_our_programs_in_uml
def test_cgroups_that_cannot_be_used_in_uml(before, text):
    """The agent does not start, and says what to do."""
    agent = "%s/mesos-agent --master=127.0.0.1:1 --work_dir=/dev/shm/w --runtime_dir=/dev/shm/r --launcher=linux"
    done = run_in_uml("sh", "-c", IN_A_CONTAINER % ("%s; exec timeout 60 " % (before or ":") + agent % harness.BIN))
    assert done.returncode == 1, done.stdout + done.stderr
    assert text in done.stderr


@pytest.mark.root
@pytest.mark.skipif(shutil.which("mkfs.xfs") is None, reason="xfsprogs is not installed")
@runs_our_programs_in_uml
def test_disk_quotas_in_uml(tmp_path):
    """On a disk with XFS, which this machine's kernel may not have."""
    disk = tmp_path / "disk"
    with open(disk, "wb") as file:
        file.truncate(320 << 20)
    subprocess.run(["mkfs.xfs", "-q", str(disk)], check=True)
    program = os.path.join(harness.BUILD, "tests", "unit", "container", "test_isolators")
    done = run_in_uml("sh", "-c", "mkdir /dev/shm/x; mount -t xfs -o prjquota /dev/ubdb /dev/shm/x; "
                      "export TMPDIR=/dev/shm/x; exec %s '*(xfs)'" % program, disk=str(disk))
    assert done.returncode == 0, done.stdout + done.stderr
    assert len(re.findall(r"^\[ +OK \] .*\(xfs\)", done.stdout + done.stderr, re.M)) == 3, done.stdout + done.stderr


@pytest.mark.root
@runs_our_programs_in_uml
def test_devices_in_uml():
    """On version 2 a program in the kernel decides, where it takes one."""
    done = run_in_uml(os.path.join(harness.BUILD, "tests", "unit", "container", "test_isolators"), "*(linux)*")
    assert done.returncode == 0 and "OK ] test_devices" in done.stdout + done.stderr, done.stdout + done.stderr


@pytest.mark.root
def test_what_runs_inside_reports_its_exit_status():
    assert run_in_uml("sh", "-c", "test -e /sys/fs/cgroup/cgroup.controllers && exit 3").returncode == 3


# ---- processes of other users ----

@pytest.fixture
def as_root(cluster):
    """What runs a command as root for any user, as sudo does."""
    path = cluster.path("as-root")
    shutil.copy(shutil.which("setpriv"), path)
    os.chmod(path, 0o4755)
    return path + " --reuid=0 --regid=0 --clear-groups "


@pytest.mark.root
@pytest.mark.parametrize("command, state", [("%s sleep 1000 & sleep 0.2", "TASK_FINISHED"),
                                            ("exec %s sleep 1000", "TASK_KILLED")])
def test_what_runs_as_another_user(cluster, as_root, command, state):
    """The task's executor may not kill it; the agent does, and the task ends all the same."""
    cluster.start_master()
    agent = cluster.start_agent()
    scheduler = cluster.scheduler()
    task = harness.make_task(command % as_root, kill_policy={"grace_period": {"nanoseconds": 10**8}})
    task["command"]["user"] = "nobody"
    scheduler.launch(scheduler.wait_offer(), [task], refuse_seconds=0)
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    if state == "TASK_KILLED":
        harness.wait_for(lambda: any("sleep 1000" in c for c in leftovers.find_descendants().values()))
        scheduler.call("KILL", task_id=task["task_id"], agent_id={"value": agent.state()["id"]})
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == state
    harness.wait_for(lambda: agent.get("/containers").json() == [], what="the container to go")
    assert not [c for c in leftovers.find_descendants().values() if "sleep 1000" in c]


@pytest.mark.root
def test_local_ends_without_what_it_may_not_kill(cluster, as_root):
    """An ordinary user's mesos-local, one of whose tasks has started something as root."""
    os.chmod(cluster.directory, 0o777)
    nobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
    local = cluster.popen([*nobody, os.path.join(harness.BIN, "mesos-local"), "--port=0",
                           "--work_dir=" + cluster.path("local")], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    address = next(re.search(r"http://(\S+)", line).group(1) for line in local.stdout if "http://" in line)
    assert any(line == "Ready\n" for line in local.stdout)
    cluster.popen([*nobody, os.path.join(harness.BIN, "mesos-execute"), "--master=" + address, "--name=a",
                   "--command=exec %s sleep 1000" % as_root], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def find_root():
        return [pid for pid, command in leftovers.find_descendants().items() if command == "sleep 1000"]

    harness.wait_for(find_root)
    local.send_signal(signal.SIGTERM)
    try:
        _, errors = local.communicate(timeout=60)
        assert "other users" in errors
    finally:
        for pid in find_root():
            os.kill(pid, signal.SIGKILL)


# ---- a daemon that is the first process, as in a container image ----

def is_first(pid):
    """Whether the process is the first one of a pid namespace within ours."""
    with open("/proc/%d/status" % pid, encoding="ascii") as file:
        numbers = next(line.split()[1:] for line in file if line.startswith("NSpid:"))
    return len(numbers) > 1 and numbers[-1] == "1"


@pytest.mark.root
@pytest.mark.parametrize("number, status", [(signal.SIGTERM, 0), (signal.SIGKILL, 137)])
def test_first_process(cluster, number, status):
    """It reaps what others leave to it, hands signals on, and ends as the daemon does."""
    cluster.start_master()
    address = cluster.masters[0].address
    port = harness.find_port()
    agent = cluster.popen(["unshare", "--pid", "--fork", "--kill-child", "--mount-proc",
                           os.path.join(harness.BIN, "mesos-agent"), "--master=" + address, "--port=%d" % port,
                           "--work_dir=" + cluster.path("w"), "--runtime_dir=" + cluster.path("r"), "--launcher=posix",
                           "--ip_discovery_command=(sleep 0.3 &) >/dev/null; echo 127.0.0.1"], stderr=subprocess.DEVNULL)
    harness.wait_for(lambda: cluster.masters[0].state()["slaves"], what="the agent to register")
    first = next(pid for pid in leftovers.find_descendants(agent.pid) if is_first(pid))
    harness.wait_for(lambda: not [p for p in leftovers.read_processes().values() if p[0] == first and p[1] == "Z"] and
                     not [c for c in leftovers.find_descendants(first).values() if c.startswith("sleep")], what="the orphan to go")
    daemon = next(iter(leftovers.find_descendants(first)))
    os.kill(first if number == signal.SIGTERM else daemon, number)
    assert agent.wait(20) == status


@pytest.mark.root
def test_a_second_agent_leaves_the_first_ones_tasks(cluster, master):
    """They share a root of control groups, as agents on one machine do without a flag that says otherwise."""
    cluster.start_agent(master, launcher="linux")
    scheduler = cluster.scheduler(master)
    task = harness.make_task("until [ -e go ]; do sleep 0.05; done")
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    second = cluster.start_agent(master, launcher="linux", resources="cpus:0.1;mem:32;disk:10")
    assert "are others', and are left alone" in second.read_log()
    scheduler.kill(task["task_id"]["value"])
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_KILLED"
