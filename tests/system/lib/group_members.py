# SPDX-License-Identifier: Apache-2.0
"""Restarts and wipes the members of a group, under a task that must outlive that."""

import http.client
import os
import shutil
import subprocess

import cli as command_line
from harness import BIN, PATIENCE, is_running, wait_for
from lib.files import read_pid

PATIENT = {"executor_reregistration_timeout": "15secs"}


class Task:
    """An agent, and on it a task of mesos-execute. Both have `master` as their --master."""

    def __init__(self, cluster, master):
        self.cluster = cluster
        self.agent = cluster.start_agent(wait=False, master_flag=master, registration_backoff_factor="50ms")
        self.execute = cluster.popen([os.path.join(BIN, "mesos-execute"), "--master=" + master, "--name=long", "--checkpoint",
                                      "--command=echo $$ >%s; exec sleep 600" % cluster.path("pid")],
                                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.pid = read_pid(cluster.path("pid"))

    def check(self, find_leader):
        """The agent and the framework are at the leader, which knows the task."""
        def is_back():
            try:
                answer = find_leader().get("/state")
            except (OSError, http.client.HTTPException):
                return False
            state = answer.json() if answer.status == 200 else {"slaves": [], "frameworks": []}
            return [agent["active"] for agent in state["slaves"]] == [True] and \
                [(f["connected"], [task["state"] for task in f["tasks"]]) for f in state["frameworks"]] == [(True, ["TASK_RUNNING"])]
        wait_for(is_back, 30, "the agent and the framework")
        assert is_running(self.pid) and self.execute.poll() is None


def insist(cli, words):
    """On a busy machine, a leader may lack its majority for a moment."""
    def attempt():
        done = cli.run(words)
        assert done.returncode in (command_line.DONE, command_line.UNREACHABLE), done.stderr
        return done.returncode == command_line.DONE and done.stdout.decode()
    return wait_for(attempt, 30, "`mesos %s` to succeed" % words)


def start_again(member, **flags):
    member.flags.update(flags)
    member.restart()


def wipe(member):
    member.kill()
    shutil.rmtree(member.flags["work_dir"])


def refuses(member, text, **flags):
    """With these flags it ends, and says why. Afterwards it has its former flags."""
    former = member.flags
    member.flags = {**former, **flags}
    member.start()
    assert member.process.wait(30 * PATIENCE) == 1 and text in member.read_log(), member.read_log()
    member.flags = former


def read_id(master):
    return wait_for(lambda: master.get("/meseta/leader").json().get("cluster"), 20, "the cluster's id")


def list_tasks(master):
    return [task["state"] for framework in master.state()["frameworks"] if framework["connected"] for task in framework["tasks"]]
