# SPDX-License-Identifier: Apache-2.0
"""--container_limits, the limit on processes, and how a kill for memory is told."""

import os
import signal
import subprocess

import pytest

from harness import BIN, ROOT, make_task, wait_for, wait_for_text

CGROUPS = "/sys/fs/cgroup"
needs_version_1 = pytest.mark.skipif(
    os.geteuid() != 0 or not all(os.path.isdir("%s/%s" % (CGROUPS, tree)) for tree in ("freezer", "cpu", "memory", "pids")),
    reason="needs root and cgroups of version 1")
HOG = "tail /dev/zero"


def start_task(cluster, agent, scheduler, command, **fields):
    """The task's id, its container's id and its sandbox."""
    task = {**make_task(command), **fields}
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
    name = task["task_id"]["value"]
    container = scheduler.wait_update(name, "TASK_RUNNING")["container_status"]["container_id"]["value"]
    return name, container, cluster.sandbox(agent, scheduler.framework_id, name)


def read_limit(cluster, container, name):
    with open("%s/%s/%s/%s/%s" % (CGROUPS, name.split(".")[0], cluster.cgroups_root, container, name), encoding="ascii") as file:
        return file.read().strip()


def test_first_settings_change_no_file_that_exists(tmp_path):
    setting = tmp_path / "etc/mesos-slave/container_limits"
    subprocess.run([ROOT + "/packaging/first-settings", tmp_path], check=True)
    assert setting.read_text().splitlines()[-1] == "cpus,mem,pids"
    setting.write_text("mem")
    subprocess.run([ROOT + "/packaging/first-settings", tmp_path], check=True)
    assert setting.read_text() == "mem"


@pytest.mark.parametrize("flags, complaint", [
    (["--container_limits=cpus,memory"], "takes cpus, mem and pids, not 'memory'"),
    (["--cgroups_pids_max=100"], "needs 'pids' in --container_limits"),
    (["--container_limits=pids", "--cgroups_pids_max=1"], "must be between 16 and")])
def test_bad_flags(tmp_path, flags, complaint):
    result = subprocess.run([BIN + "/mesos-agent", "--master=127.0.0.1:1", "--work_dir=%s" % tmp_path, *flags], capture_output=True,
                            text=True, timeout=60, check=False)
    assert result.returncode != 0 and complaint in result.stderr


@pytest.mark.root
def test_an_agent_that_limits_nothing_says_so(agent):
    assert "This agent limits nothing" in agent.read_log()


@needs_version_1
def test_all_three_limits(cluster, master):
    agent = cluster.start_agent(master, launcher=None, container_limits="cpus,mem,pids")
    scheduler = cluster.scheduler(master)
    _, container, _ = start_task(cluster, agent, scheduler, "sleep 1000")
    assert read_limit(cluster, container, "cpu.cfs_quota_us") == "20000"  # with the executor's share
    assert read_limit(cluster, container, "memory.limit_in_bytes") == str(64 << 20)
    assert int(read_limit(cluster, container, "pids.max")) >= 1024
    assert "cannot limit the" not in agent.read_log() and "limits nothing" not in agent.read_log()
    _, container, _ = start_task(cluster, agent, scheduler, "sleep 1000", limits={"cpus": {"value": 1.5}})
    assert int(read_limit(cluster, container, "cpu.cfs_quota_us")) >= 150000  # its own limit counts


@needs_version_1
def test_a_machine_without_the_memory_controller(cluster, master):
    hide = ["unshare", "--mount", "--propagation", "private", "sh", "-ec", 'umount %s/memory; exec "$@"' % CGROUPS, "sh"]
    agent = cluster.start_agent(master, prefix=hide, launcher=None, container_limits="cpus,mem,pids", cgroups_pids_max=20)
    assert "cannot limit the memory of tasks: The cgroup controller 'memory' is not mounted" in agent.read_log()
    scheduler = cluster.scheduler(master)
    name, _, sandbox = start_task(cluster, agent, scheduler, "for i in $(seq 30); do sleep 1000 & done")
    assert scheduler.wait_end(name)["state"] == "TASK_FAILED"
    wait_for_text(sandbox + "/stderr", "fork")


@needs_version_1
@pytest.mark.parametrize("command", ["exec " + HOG, HOG + "; true"])
def test_the_executor_is_quicker_than_the_news_of_the_kill(cluster, master, command):
    agent = cluster.start_agent(master, launcher="linux", isolation="cgroups/cpu,cgroups/mem")
    scheduler = cluster.scheduler(master)
    name, container, sandbox = start_task(cluster, agent, scheduler, "until [ -e go ]; do sleep 0.05; done; ulimit -v 1000000; " + command)
    agent.send_signal(signal.SIGSTOP)
    try:
        with open(sandbox + "/go", "w", encoding="ascii"):
            pass
        wait_for_text(sandbox + "/stderr", "Command ", 30)
    finally:
        agent.send_signal(signal.SIGCONT)
    end = scheduler.wait_end(name)
    assert (end["state"], end.get("reason")) == ("TASK_FAILED", "REASON_CONTAINER_LIMITATION_MEMORY"), end["message"]
    wait_for(lambda: not os.path.exists("%s/memory/%s/%s" % (CGROUPS, cluster.cgroups_root, container)), what="the container's end")


@needs_version_1
def test_a_kill_within_the_limit_of_the_task(cluster, master):
    """A limit on all containers together stands for the machine's memory."""
    cluster.start_agent(master, launcher="linux", isolation="cgroups/cpu,cgroups/mem")
    with open("%s/memory/%s/memory.limit_in_bytes" % (CGROUPS, cluster.cgroups_root), "w", encoding="ascii") as file:
        file.write(str(50 << 20))
    _, end = cluster.scheduler(master).run("ulimit -v 1000000; exec " + HOG, mem=500)
    assert end["state"] == "TASK_FAILED" and "the machine ran out of memory" in end["message"]
