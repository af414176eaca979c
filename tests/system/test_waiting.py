# SPDX-License-Identifier: Apache-2.0
"""Programs that wait for something say what it is."""

import os

import pytest

from harness import BIN, find_port, wait_for, wait_for_text
from marathon_service import Marathon


def start(cluster, program, *words):
    """The process, and the path of its standard error."""
    with open(cluster.path(program + ".err"), "wb") as errors, open(cluster.path(program + ".out"), "wb") as out:
        return cluster.popen([os.path.join(BIN, program), *words], stdout=out, stderr=errors), errors.name


def test_no_zookeeper(cluster):
    servers = ["127.0.0.1:%d" % find_port() for _ in range(2)]
    url = "zk://%s/mesos" % ",".join(servers)
    text = "no connection to ZooKeeper at %s: Connection refused (is ZooKeeper running there?); trying on" % ",".join(servers)
    marathon = Marathon(cluster, None, master_flag=url).launch()
    for program, *words in (["mesos", "--master=" + url, "agent", "list"], ["mesos-resolve", "--timeout=1mins", url],
                            ["mesos-execute", "--master=" + url, "--name=x", "--command=true"]):
        wait_for_text(start(cluster, program, *words)[1], text)
    wait_for(lambda: text in marathon.read_log(), what="the service's log")


def execute(cluster, master, resources):
    return start(cluster, "mesos-execute", "--master=" + master.address, "--name=x", "--command=true", "--resources=" + resources)


@pytest.mark.parametrize("resources, text", [
    ("cpus:0.1;gpus:1", "asks for gpus:1, and the largest offer has 0"),
    ("cpus:0.1;ports:[80-80]", "asks for cpus:0.1; ports:[80-80], and no single offer has all of that")])
def test_what_no_offer_has(cluster, master, agent, resources, text):
    wait_for_text(execute(cluster, master, resources)[1], text)


def test_a_task_that_is_too_large_runs_when_an_agent_comes(cluster, master):
    process, errors = execute(cluster, master, "cpus:50;mem:32")
    wait_for_text(errors, "No offer has come yet: no agent has free resources for the role '*'")
    cluster.start_agent(master)
    wait_for_text(errors, "No offer fits yet: the task asks for cpus:50, and the largest offer has 2")
    cluster.start_agent(master, resources="cpus:50;mem:128")
    wait_for(lambda: process.poll() is not None, what="the task")
    assert process.returncode == 0
