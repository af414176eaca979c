# SPDX-License-Identifier: Apache-2.0
"""Seccomp profiles in sessions, and for system calls that they cannot know. test_isolators.py has the rest."""

import ctypes
import errno
import json
import os
import platform

import pytest

import pods
from harness import make_task, wait_for
from lib.files import output
from pods import id_of
from test_container_info import mesos, run
from test_sessions import Output

pytestmark = pytest.mark.root


def start_agent(cluster, master, **profiles):
    os.makedirs(cluster.path("profiles"))
    for name, profile in profiles.items():
        with open(cluster.path("profiles", name), "w", encoding="utf-8") as file:
            json.dump(profile, file)
    return cluster.start_agent(master, isolation="posix/cpu,linux/seccomp", seccomp_config_dir=cluster.path("profiles"),
                               seccomp_profile_name="usual")


def denying(*names):
    return {"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": names, "action": "SCMP_ACT_ERRNO"}]}


def test_sessions_after_a_restart(cluster, master):
    agent = start_agent(cluster, master, usual=denying("symlink", "symlinkat"), strict=denying("mkdir", "mkdirat"))
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=100)
    strict = mesos(linux_info={"seccomp": {"profile_name": "strict"}})
    others = [mesos(linux_info={"seccomp": one}) for one in ({"unconfined": True}, {"profile_name": "strict\n1"})]
    inner, *tasks, wrong = [make_task("sleep 1000", container=one) for one in (strict, strict, *others)]
    scheduler.launch(scheduler.take_offer(), [*tasks, wrong], refuse_seconds=0)
    pods.launch(scheduler, [inner])
    containers = [scheduler.wait_update(id_of(task), "TASK_RUNNING")["container_status"]["container_id"] for task in (inner, *tasks)]
    end = scheduler.wait_end(id_of(wrong))
    assert "seccomp profile" in end["message"], end
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    wait_for(lambda: len(pods.containers(agent)) == 4, 20, "the containers")
    command = {"value": "mkdir a && echo folder; ln -s a b && echo link"}
    assert [Output(agent, "LAUNCH_NESTED_CONTAINER_SESSION", {"container_id": {"value": "look", "parent": one}, "command": command})
            .wait_end()["STDOUT"] for one in containers] == ["link\n", "link\n", "folder\nlink\n"]
    scheduler.teardown()


@pytest.mark.skipif(platform.machine() != "x86_64", reason="it names system calls by their numbers")
def test_new_system_calls(cluster, master):
    """The profile ends at openat2 (437), and leaves out sync (162). 400 has no call, and faccessat2 (439) is newer."""
    resolve = ctypes.CDLL("libseccomp.so.2").seccomp_syscall_resolve_num_arch
    resolve.restype = ctypes.c_char_p
    names = [name.decode() for name in (resolve(0, number) for number in range(438) if number != 162) if name]
    agent = start_agent(cluster, master, usual={
        "defaultAction": "SCMP_ACT_ERRNO", "architectures": ["SCMP_ARCH_X86_64", "SCMP_ARCH_X86", "SCMP_ARCH_X32"],
        "syscalls": [{"names": names, "action": "SCMP_ACT_ALLOW"}]})
    scheduler = cluster.scheduler(master)
    script = "import ctypes as c; l = c.CDLL(None, use_errno=True); " \
             "print([(l.syscall(n, -1, 0, 0, 0), c.get_errno())[1] for n in (162, 400, 437, 439, 452)])"
    task_id, end = run(scheduler, "python3 -c '%s'" % script)
    assert end["state"] == "TASK_FINISHED", end
    assert str([errno.EPERM, errno.ENOSYS, errno.EINVAL, errno.ENOSYS, errno.ENOSYS]) in output(cluster, agent, scheduler, task_id)
