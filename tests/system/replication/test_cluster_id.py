# SPDX-License-Identifier: Apache-2.0
"""Agents and frameworks stay with their own cluster, and move as docs/troubleshooting/cluster-id.md says."""

import os
import re
import subprocess

import pytest

import cli as command_line
from group import CALM, Masters
from harness import BIN, is_running, wait_for, wait_for_text
from lib.files import read_pid
from lib.group_members import PATIENT, Task, insist, list_tasks, read_id, start_again, wipe
from marathon_service import Marathon

DURABLE = {"registry": "replicated_log"}


def check_nobody_came(master):
    metrics = master.metrics()
    assert metrics["master/messages_register_slave"] == metrics["master/messages_reregister_slave"] == 0
    assert master.state()["frameworks"] == []


def deploy(cluster, service):
    """Returns the pid of the app's task."""
    service.change("POST", "/v2/apps", {"id": "/long", "cpus": 0.1, "mem": 32, "upgradeStrategy": {"minReadySeconds": 0},
                                        "cmd": "echo $$ >%s; exec sleep 600" % cluster.path("app")}, 201)
    return read_pid(cluster.path("app"))


def test_a_reinstalled_standby_that_runs_alone_gets_nobody(cluster):
    group = Masters(cluster, election_timeout=CALM)
    lone, standby = group.others(group.wait_whole())
    task = Task(cluster, group.list)
    service = Marathon(cluster, None, master_flag=group.list).start()
    wait_for_text(cluster.path("marathon.log"), "Subscribed as framework", 30)
    service.change("POST", "/v2/apps", {"id": "/idle", "cmd": "true", "instances": 0}, 201)  # so all before it is stored
    wipe(lone)
    group.members.remove(lone)
    start_again(lone, masters=None)
    wait_for(lambda: group.is_ready(lone), 30, "the lone master")

    def have_both_refused():
        check_nobody_came(lone)
        return all(lone.address + " leads the cluster" in one.read_log() for one in (task.agent, service))
    wait_for(have_both_refused, 30, "the warnings")
    own, other = insist(command_line.Cli(cluster, standby), "cluster-id").strip(), read_id(lone)
    for log, who in (task.agent.log_path, "agent"), (cluster.path("marathon.log"), "framework"):
        wait_for_text(log, "%s leads the cluster %s, but this %s belongs to the cluster %s" % (lone.address, other, who, own), 30)

    wait_for(lambda: [one["values"] for one in lone.get("/troubles").json()["troubles"] if one["kind"] == "agent_of_other_cluster"] ==
             [[own, other]], 30, "the lone master to name the agent")

    # They also know it after a restart.
    service.kill()
    service.start()
    task.agent.kill()
    start_again(task.agent, **PATIENT)
    wait_for(lambda: [f["connected"] for f in group.ask("GET", "/state").json()["frameworks"]] == [True, True], 30, "the frameworks")
    wait_for(lambda: [a["active"] for a in group.ask("GET", "/state").json()["slaves"]] == [True], 30, "the agent")
    assert is_running(task.pid)
    check_nobody_came(lone)


def test_a_master_that_has_lost_its_registry_gets_its_cluster_back(cluster):
    master = cluster.start_master(**DURABLE)
    own = read_id(master)
    agent = cluster.start_agent(master)
    service = Marathon(cluster, master).start()
    pid = deploy(cluster, service)
    wipe(master)
    master.restart()
    for log in agent.log_path, cluster.path("marathon.log"):
        wait_for_text(log, "restart it with --cluster_id=" + own, 30)
    check_nobody_came(master)
    newcomer = cluster.start_agent(master)  # it joins under the id that the empty registry got

    for flag in own, None:  # the registry keeps it
        master.stop()
        start_again(master, cluster_id=flag)
        for one in agent, newcomer:
            cluster.wait_registered(one, master, 30)
        wait_for(lambda: list_tasks(master) == ["TASK_RUNNING"], 30, "the service")
        assert is_running(pid) and command_line.Cli(cluster, master).json("cluster-id") == {"id": own}


def test_an_id_that_was_given_by_mistake_can_be_taken_back(cluster):
    production, test = cluster.start_master(**DURABLE), cluster.start_master(**DURABLE)
    theirs, own = read_id(production), read_id(test)
    agent = cluster.start_agent(production, cluster_id=theirs)
    for flag in theirs, own, None:
        test.stop()
        start_again(test, cluster_id=flag)
        assert read_id(test) == (flag or own)
    agent.stop()
    start_again(agent, master=test.address)
    wait_for_text(agent.log_path, "leads the cluster %s, but this agent belongs to the cluster %s" % (own, theirs), 30)
    check_nobody_came(test)


def test_an_agent_and_a_service_move_only_by_their_flags(cluster):
    old, new = cluster.start_master(**DURABLE), cluster.start_master(**DURABLE)
    agent = cluster.start_agent(old, **PATIENT)
    service = Marathon(cluster, old).start()
    pid, agent_id = deploy(cluster, service), agent.state()["id"]

    def restart(**flags):
        agent.stop()
        start_again(agent, **flags)

    restart(master=new.address)
    wait_for_text(agent.log_path, "drain the agent and restart it with --cluster_id=" + read_id(new), 30)
    # Its cluster would count the task as running, so the flag alone does not end it.
    restart(cluster_id=read_id(new))
    wait_for_text(agent.log_path, "run 'mesos agent drain %s'" % agent_id, 30)
    restart(master=old.address)
    cluster.wait_registered(agent, old, 30)
    assert is_running(pid)

    service.change("DELETE", "/v2/apps/long")
    wait_for(lambda: agent.state()["frameworks"] == [], 30, "the task's end to be acknowledged")
    os.unlink(cluster.path("app"))
    service.kill()
    service.flags["master"] = new.address
    service.start()
    wait_for_text(cluster.path("marathon.log"), "restart mesos-marathon with --cluster_id=" + read_id(new), 30)
    check_nobody_came(new)
    service.kill()
    service.flags["cluster_id"] = read_id(new)
    service.start()
    restart(master=new.address)
    pid = deploy(cluster, service)
    assert [framework["tasks"] for framework in old.state()["frameworks"]] == [[]]

    for flag in read_id(new), None:  # it may stay, or go
        restart(cluster_id=flag)
        cluster.wait_registered(agent, new, 30)
        assert is_running(pid)


def test_a_moved_service_ends_only_the_tasks_that_it_left(cluster):
    old, new = cluster.start_master(**DURABLE), cluster.start_master(**DURABLE)
    cluster.start_agent(old)
    service = Marathon(cluster, old).start()
    left = deploy(cluster, service)
    service.change("POST", "/v2/apps", {"id": "/idle", "cmd": "true", "instances": 0}, 201)  # so all before it is stored
    service.kill()
    os.unlink(cluster.path("app"))
    service.flags.update(master=new.address, cluster_id=read_id(new))
    service.start()
    advice = wait_for(lambda: re.search(r"'mesos (framework teardown .*?)'", service.read_log()), 30, "the advice").group(1)
    assert service.get("/v2/tasks")["tasks"] == []
    cluster.start_agent(new)
    moved = read_pid(cluster.path("app"))
    command_line.Cli(cluster, new).fails(advice + " --yes", command_line.FAILED, "Give that cluster's --master")
    command_line.Cli(cluster, old)(advice + " --yes")
    wait_for(lambda: not is_running(left), 30, "the end of the former task")
    assert is_running(moved)

    # On the way back, the master refuses the framework's id. The advice must still name it.
    service.kill()
    service.flags.update(master=old.address, cluster_id=read_id(old))
    service.start()
    pattern = r"'mesos (framework teardown --cluster-id=%s .*?)'" % read_id(new)
    advice = wait_for(lambda: re.search(pattern, service.read_log()), 30, "the advice").group(1)
    command_line.Cli(cluster, new)(advice + " --yes")
    wait_for(lambda: not is_running(moved), 30, "the end of the moved task")


def test_a_master_in_memory_keeps_its_agents(cluster):
    master = cluster.start_master()
    task = Task(cluster, master.address)
    assert read_id(master) == "in_memory"
    for registry in "in_memory", "replicated_log":
        master.kill()
        start_again(master, registry=registry)
        task.check(lambda: master)


def test_a_new_machine_leaves_its_own_master_for_a_cluster(cluster):
    """The package starts a master and an agent on each machine."""
    local, real = cluster.start_master(**DURABLE), cluster.start_master(**DURABLE)
    agent = cluster.start_agent(local)
    wait_for_text(agent.log_path, "belongs to the cluster " + read_id(local))
    agent.stop()
    start_again(agent, master=real.address)
    cluster.wait_registered(agent, real)


@pytest.mark.parametrize("program,flags", [("master", ["--ip=127.0.0.1", "--port=0"]),
                                           ("agent", ["--ip=127.0.0.1", "--port=0", "--master=127.0.0.1:1"]),
                                           ("marathon", ["--http_address=127.0.0.1", "--http_port=0", "--master=127.0.0.1:1"])])
def test_a_name_is_no_id(tmp_path, program, flags):
    done = subprocess.run([os.path.join(BIN, "mesos-" + program), "--work_dir=%s" % tmp_path, "--cluster_id=production", *flags],
                          capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode != 0 and "'production' is not a cluster's id" in done.stderr
