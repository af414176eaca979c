# SPDX-License-Identifier: Apache-2.0
"""An agent that is started where an Apache Mesos agent ran. A `sleep` with the variables, files and control group that
Mesos 1.11 gives a container stands in for that agent's task."""

import os
import subprocess
import uuid

import pytest

import leftovers
from harness import PATIENCE, make_task

AGENT_ID = "%s-S0" % uuid.uuid4()  # the agent looks at all processes, also those of tests that run beside this one


class Mesos:
    """What its agent leaves, with one container."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.work_dir, self.runtime_dir = cluster.path("mesos", "work"), cluster.path("mesos", "run")
        self.container = str(uuid.uuid4())
        run = os.path.join("slaves", AGENT_ID, "frameworks", "f", "executors", "e", "runs", self.container)
        self.sandbox = os.path.join(self.work_dir, run)
        self.runtime = os.path.join(self.runtime_dir, "containers", self.container)
        self.pids = os.path.join(self.work_dir, "meta", run, "pids")
        for folder in self.sandbox, self.runtime, self.pids:
            os.makedirs(folder)
        os.symlink(AGENT_ID, os.path.join(self.work_dir, "meta", "slaves", "latest"))

    def start_task(self, variables=None):
        task = self.cluster.popen(["sleep", "1000"], env={"MESOS_SANDBOX": self.sandbox} if variables is None else variables)
        for path in os.path.join(self.pids, "forked.pid"), os.path.join(self.runtime, "pid"):
            with open(path, "w", encoding="utf-8") as file:
                file.write(str(task.pid))
        return task

    def confine(self, task):
        """As the linux launcher does. Returns the control group."""
        base = "/sys/fs/cgroup/freezer" if os.path.isdir("/sys/fs/cgroup/freezer") else "/sys/fs/cgroup"
        group = os.path.join(base, self.cluster.cgroups_root, self.container)
        os.makedirs(group)
        with open(os.path.join(group, "cgroup.procs"), "w", encoding="utf-8") as file:
            file.write(str(task.pid))
        return group

    def list_files(self):
        return {(os.path.join(folder, name), os.lstat(os.path.join(folder, name)).st_ctime_ns)
                for folder, folders, files in os.walk(self.cluster.path("mesos")) for name in folders + files}


@pytest.fixture(name="mesos")
def make_mesos(cluster):
    return Mesos(cluster)


def expect_refusal(mesos, master, task, **flags):
    before = mesos.list_files()
    agent = mesos.cluster.start_agent(master, wait=False, **flags)
    assert agent.process.wait(10 * PATIENCE) == 1
    log = agent.read_log()
    assert "Tasks of an Apache Mesos agent still run here, for example process %d" % task.pid in log and "drain it" in log
    assert task.poll() is None and mesos.list_files() == before
    return agent


@pytest.mark.parametrize("shared", [["work_dir", "runtime_dir"], ["work_dir"], ["runtime_dir"]], ids="+".join)
def test_it_starts_only_when_the_tasks_have_ended(cluster, master, mesos, shared):
    task = mesos.start_task()
    agent = expect_refusal(mesos, master, task, **{name: getattr(mesos, name) for name in shared})
    task.kill()
    task.wait()
    agent.restart()
    cluster.wait_registered(agent, master)


def test_an_executor_in_a_docker_container(master, mesos):
    os.rmdir(mesos.runtime)
    task = mesos.cluster.popen(["sleep", "1000"], env={"MESOS_SANDBOX": "/mnt/mesos/sandbox", "MESOS_DIRECTORY": mesos.sandbox})
    expect_refusal(mesos, master, task, work_dir=mesos.work_dir, runtime_dir=mesos.runtime_dir)


def test_after_a_reboot_the_pid_is_another_process(cluster, master, mesos):
    other = mesos.start_task({"OLDPWD": mesos.sandbox})
    cluster.start_agent(master, work_dir=mesos.work_dir, runtime_dir=mesos.runtime_dir)
    assert other.poll() is None


@pytest.mark.root
@pytest.mark.cgroups
@pytest.mark.skipif(not leftovers.has_cgroups(), reason="needs control groups")
def test_in_the_same_cgroups_root(cluster, master, mesos):
    task = mesos.start_task()
    group = mesos.confine(task)
    try:
        expect_refusal(mesos, master, task, launcher="linux", work_dir=mesos.work_dir)
        # With directories of its own it runs beside the task.
        cluster.start_agent(master, launcher="linux")
        assert cluster.scheduler(master).run("true")[1]["state"] == "TASK_FINISHED"
        assert task.poll() is None
    finally:
        task.kill()
        task.wait()
        subprocess.run(["rmdir", group], check=False)


def test_it_comes_back_to_its_own_tasks(cluster, master, mesos):
    """Also if a Mesos agent has used the runtime directory meanwhile."""
    agent = cluster.start_agent(master, work_dir=mesos.work_dir, runtime_dir=mesos.runtime_dir)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=100)
    scheduler.launch(scheduler.take_offer(), [make_task("until [ -e go ]; do sleep 0.05; done", task_id="own")])
    scheduler.wait_update("own", "TASK_RUNNING")
    agent.kill()
    task = mesos.start_task()
    agent.restart()
    cluster.wait_registered(agent, master)
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, "own"), "go"), "w", encoding="utf-8"):
        pass
    assert scheduler.wait_end("own")["state"] == "TASK_FINISHED" and task.poll() is None
