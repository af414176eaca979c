# SPDX-License-Identifier: Apache-2.0
"""An agent without root: images and volumes in a user namespace, and what it refuses. test_rootless_limits.py has its limits."""

import base64
import os
import shutil
import signal
import struct
import subprocess
import tarfile

import pytest

import pods
import registry as registries
from cli import Cli
from harness import BIN, get, make_task, wait_for
from imaged import image, make_base, run, skip_on_overlayfs, start_agent, wait_gone
from pods import id_of
from registry import make_layer

pytestmark = pytest.mark.root  # to become another user

NOBODY = 65534
AS_NOBODY = ["setpriv", "--reuid=%d" % NOBODY, "--regid=%d" % NOBODY, "--clear-groups"]


def save_image(cluster):
    """The image `odd` has all that an ordinary user cannot simply unpack. Returns its folder."""
    lower = make_layer([
        ("gone", "x"), ("emptied", None), ("emptied/old", "x"), ("kept", None), ("kept/old", "x"),
        ("closed", {"type": tarfile.DIRTYPE, "mode": 0, "uid": 33}), ("closed/shadow", {"text": "hidden", "mode": 0, "uid": 42, "gid": 42}),
        ("sudo", {"text": "x", "mode": 0o6755, "pax_headers": {"SCHILY.xattr.security.selinux": "x"}}),
        ("same", (tarfile.LNKTYPE, "sudo")), ("disk", {"type": tarfile.BLKTYPE, "devmajor": 8}),
        ("shared", {"type": tarfile.DIRTYPE, "mode": 0o1777})])
    upper = make_layer([
        (".wh.gone", ""), ("emptied", None), ("emptied/.wh..wh..opq", ""), ("emptied/new", "x"), ("shared/implied", "x"),
        ("kept", {"type": tarfile.DIRTYPE, "mode": 0o555, "pax_headers": {"SCHILY.xattr.user.overlay.opaque": "y"}})])
    registries.save(cluster.path("images"), "odd", [make_base(), lower, upper])
    return cluster.path("images")


def start_own(cluster, master, prefix=(), **flags):
    """An agent of nobody, with the default store."""
    home = cluster.path("agent-%d" % len(cluster.agents))
    os.mkdir(home)
    os.chown(home, NOBODY, -1)
    return start_agent(cluster, master, save_image(cluster), prefix=[*prefix, *AS_NOBODY],
                       **{"launcher": None, "docker_store_dir": None, **flags})


@pytest.mark.parametrize("backend", ["overlay", "copy", "without attributes"])
def test_an_image(cluster, master, backend):
    skip_on_overlayfs(cluster.directory)
    try:
        os.setxattr(cluster.directory, "user.test", b"")
    except OSError:
        pytest.skip("temporary files cannot have extended attributes")
    if backend == "without attributes":  # as on NFS
        os.mkdir(cluster.path("store"))
        mount = 'mount -t ramfs none "$0" && chown %d "$0" && exec "$@"' % NOBODY
        agent = start_own(cluster, master, ["unshare", "--mount", "sh", "-c", mount, cluster.path("store")],
                          docker_store_dir=cluster.path("store"))
    else:
        agent = start_own(cluster, master, image_provisioner_backend=backend)
    script = """id -u; busybox grep CapEff /proc/self/status; cat /closed/shadow; echo; ls /emptied /kept
        busybox stat -c '%n %u %a' /sudo /same /shared; test ! -e /gone && test ! -e /disk && echo >/dev/null && test -d /sys/kernel &&
        busybox rm -r /kept && busybox mkdir /kept /mine && test ! -e /kept/old && touch /mine/file && busybox chmod 0 /mine"""
    end, text = run(cluster, agent, cluster.scheduler(master, user="nobody"), script, image("odd"))
    assert end["state"] == "TASK_FINISHED", end
    shared = 755 if backend == "without attributes" else 1777  # only an attribute tells that the upper layer has no entry for it
    assert text.split("\n") == ["65534", "CapEff:\t0000000000000000", "hidden", "/emptied:", "new", "", "/kept:", "old",
                                "/sudo 65534 755", "/same 65534 755", "/shared 65534 %d" % shared, ""]
    wait_gone(agent)
    store = "/proc/%d/root%s" % (agent.pid, agent.get("/flags").json()["flags"]["docker_store_dir"])
    assert store.endswith(agent.flags["docker_store_dir"] or agent.flags["work_dir"] + "/images")
    assert len(os.listdir(store + "/layers")) >= 3

    def is_pruned():  # the agent drops its note of the container a moment later
        assert pods.call(agent, "PRUNE_IMAGES").status == 200
        return os.listdir(store + "/layers") + os.listdir(store + "/staging") == []
    wait_for(is_pruned)


@pytest.mark.parametrize("backend", ["overlay", "copy"])
def test_an_image_in_the_folder_of_a_project(cluster, master, backend):
    """Such a folder passes its group on, and the user namespace does not know that group."""
    skip_on_overlayfs(cluster.directory)
    os.chown(cluster.directory, 0, 100)
    os.chmod(cluster.directory, 0o2755)
    agent = start_own(cluster, master, image_provisioner_backend=backend)
    end, text = run(cluster, agent, cluster.scheduler(master, user="nobody"), "echo y >>/emptied/new && cat /emptied/new", image("odd"))
    assert (end["state"], text) == ("TASK_FINISHED", "xy\n"), end


def test_volumes(cluster, master):
    agent = start_own(cluster, master, isolation="filesystem/linux,volume/secret")
    scheduler = cluster.scheduler(master, user="nobody")
    os.mkdir(cluster.path("host"))
    os.chown(cluster.path("host"), NOBODY, NOBODY)
    secret = {"type": "VALUE", "value": {"data": base64.b64encode(b"hush").decode()}}
    volumes = [{"container_path": "rw", "host_path": cluster.path("host"), "mode": "RW"},
               {"container_path": "ro", "host_path": cluster.path("host"), "mode": "RO"},
               {"container_path": "other", "image": image("odd")["mesos"]["image"], "mode": "RO"},
               {"container_path": "secret", "source": {"type": "SECRET", "secret": secret}, "mode": "RO"}]
    script = "echo written >rw/file && ! touch ro/file && cat ro/file secret other/of-the-image"
    tasks = [make_task(script, container=image("odd", volumes=volumes))]
    tasks.append(make_task(script.replace("/file", "/second"), container={"type": "MESOS", "volumes": volumes}))
    # The executor has mounts too, so the second task starts in its namespaces.
    executor = pods.launch(scheduler, tasks, pods.make_executor(scheduler, container={"type": "MESOS", "volumes": volumes[:1]}))
    for task in tasks:
        end = scheduler.wait_end(id_of(task))
        assert end["state"] == "TASK_FINISHED", end
        assert pods.task_file(agent, executor, task) == "written\nhushyes"
    assert os.stat(cluster.path("host", "file")).st_uid == NOBODY
    source = {"type": "HOST_PATH", "host_path": {"path": cluster.path("host"), "mount_propagation": {"mode": "BIDIRECTIONAL"}}}
    end, _ = run(cluster, agent, scheduler, "true", image("odd", volumes=[{"container_path": "/x", "mode": "RW", "source": source}]))
    assert "BIDIRECTIONAL volumes need an agent of root" in end["message"]


def is_healthy(scheduler, task):
    scheduler.pump()
    statuses = [event["update"]["status"] for event in scheduler.events if event["type"] == "UPDATE"]
    return any(status["task_id"] == task["task_id"] and status.get("healthy") for status in statuses)


def test_checks_and_sessions_across_a_restart(cluster, master):
    agent = start_own(cluster, master)
    scheduler = cluster.scheduler(master, user="nobody", checkpoint=True, failover_timeout=1000.0)
    check = {"type": "COMMAND", "command": {"value": "test -e /mine"}, "delay_seconds": 0, "interval_seconds": 0.2,
             "grace_period_seconds": 1000}
    alone, inner = (make_task("echo mine >/mine; sleep 1000", container=image("odd"), health_check=check) for _ in range(2))
    scheduler.launch(scheduler.take_offer(), [alone], refuse_seconds=0)
    pods.launch(scheduler, [inner])
    for task in (alone, inner):
        wait_for(lambda one=task: is_healthy(scheduler, one), 60, "a check that passes")
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    assert pods.call(agent, "PRUNE_IMAGES").status == 200
    for task in (alone, inner):
        assert Cli(cluster, master)(["task", "exec", id_of(task), "cat", "/mine", "/of-the-image"]) == "mine\nyes"
        scheduler.kill(id_of(task))
        assert scheduler.wait_end(id_of(task))["state"] == "TASK_KILLED"
    wait_gone(agent)


def test_a_machine_without_user_namespaces(cluster, master):
    """The kernel refuses them to a process under chroot. Tasks without mounts still run."""
    os.mkdir(cluster.path("root"))
    agent = start_own(cluster, master, ["unshare", "--mount", "sh", "-c", 'mount --rbind / "$0" && exec chroot "$0" "$@"',
                                        cluster.path("root")])
    scheduler = cluster.scheduler(master, user="nobody")
    volume = {"container_path": "etc", "host_path": "/etc", "mode": "RO"}
    tasks = [make_task("true", container=image("odd")), make_task("true", container={"type": "MESOS", "volumes": [volume]}),
             make_task("true")]
    scheduler.launch(scheduler.take_offer(), tasks)
    for task in tasks[:2]:
        assert "need a user namespace, and this machine refuses one. Allow them (sysctl" in scheduler.wait_end(id_of(task))["message"]
    assert scheduler.wait_end(id_of(tasks[2]))["state"] == "TASK_FINISHED"
    assert agent.is_running()


@pytest.mark.parametrize("flags, reason", [
    ({"isolation": "cgroups/mem"}, "This agent cannot have the 'cgroups' isolation: "),
    ({"launcher": "linux"}, "This agent cannot have the linux launcher: "),
    ({"isolation": "filesystem/linux,namespaces/pid"}, "The 'namespaces/pid' isolator requires root permissions")])
def test_refused_at_the_start(cluster, master, flags, reason):
    agent = start_own(cluster, master, wait=False, systemd_enable_support=False, **flags)
    wait_for(lambda: not agent.is_running())
    assert agent.process.returncode == 1 and reason in agent.read_log()


def test_local_has_images_and_says_why_it_has_no_limits(cluster):
    os.mkdir(cluster.path("home"))
    os.chown(cluster.path("home"), NOBODY, NOBODY)
    local = cluster.popen([*AS_NOBODY, os.path.join(BIN, "mesos-local"), "--port=0", "--docker_registry=" + save_image(cluster)],
                          env={"TMPDIR": cluster.path("home")}, stdout=subprocess.PIPE, text=True)
    lines = []
    while lines[-1:] != ["Ready\n"]:
        lines.append(local.stdout.readline())
        assert lines[-1], lines
    lacks = [line for line in lines if "cannot limit" in line]
    assert len(lacks) == 1 and lacks[0].startswith("This agent cannot limit tasks: ") and "Start it " in lacks[0]
    if "asan" not in os.path.basename(os.path.dirname(BIN)):  # see imaged.find_programs
        subprocess.run([*AS_NOBODY, os.path.join(BIN, "mesos-execute"), "--master=" + lines[0].split("//")[1].split()[0], "--name=a",
                        "--docker_image=odd", "--command=test -e /of-the-image"], stdout=subprocess.DEVNULL, timeout=120, check=True)
    local.send_signal(signal.SIGTERM)
    assert local.wait(60) == 0
    assert os.listdir(cluster.path("home")) == []


def test_local_adds_no_limits_to_a_chosen_isolation(cluster):
    os.mkdir(cluster.path("home"))
    os.chown(cluster.path("home"), NOBODY, NOBODY)
    local = cluster.popen([*AS_NOBODY, os.path.join(BIN, "mesos-local"), "--port=0", "--isolation=posix/cpu,posix/mem"],
                          env={"TMPDIR": cluster.path("home")}, stdout=subprocess.PIPE, text=True)
    master = local.stdout.readline().split("//")[1].split()[0]
    assert "Ready\n" in local.stdout
    agent, = get(master, "/slaves").json()["slaves"]
    assert not get(agent["pid"].split("@")[1], "/flags").json()["flags"].get("container_limits")
    local.send_signal(signal.SIGTERM)
    assert local.wait(60) == 0


@pytest.mark.parametrize("group, has_acl, status", [("daemon", False, 0), ("users", False, 1), ("daemon", True, 1)])
def test_a_store_in_a_folder_that_a_group_may_change(cluster, group, has_acl, status):
    """With a umask of 002 all folders of a user are writable for her own group."""
    os.mkdir(cluster.path("home"))
    shutil.chown(cluster.path("home"), "daemon", group)
    os.chmod(cluster.path("home"), 0o775)
    if has_acl:  # as after setfacl -m u:nobody:rwx
        entries = b"".join(struct.pack("<HHI", tag, 5 if tag == 32 else 7, NOBODY) for tag in (1, 2, 4, 16, 32))
        try:
            os.setxattr(cluster.path("home"), "system.posix_acl_access", struct.pack("<I", 2) + entries)
        except OSError:
            pytest.skip("temporary files cannot have ACLs")
    done = subprocess.run([os.path.join(BIN, "mesos-image"), "list", "--docker_store_dir=" + cluster.path("home", "store")],
                          user="daemon", group="daemon", extra_groups=[], cwd="/", capture_output=True, text=True, check=False)
    assert (done.returncode, "is not safe" in done.stderr) == (status, status == 1), done
