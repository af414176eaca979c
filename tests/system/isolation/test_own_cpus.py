# SPDX-License-Identifier: Apache-2.0
"""Jobs get processors of their own. tests/unit/container/test_parts.c has the choice on larger machines."""

import fcntl
import os
import pathlib

import pytest

from harness import make_task, scalar, wait_for
from lib.files import output
from marathon_service import Marathon
from pods import id_of

TWO = sorted(os.sched_getaffinity(0))[:2]
pytestmark = [pytest.mark.root, pytest.mark.skipif(len(TWO) < 2, reason="it needs two processors")]

FIRST, SECOND, BOTH = {TWO[0]}, {TWO[-1]}, set(TWO)
TELL = "python3 -c 'import os; print(*os.sched_getaffinity(0))'; sleep 1000"
WIDEN = "taskset -pc %d,%d $$ >/dev/null; " % (TWO[0], TWO[-1])


@pytest.fixture(name="start_agent")
def prepare_agents(cluster, master):
    """They may use two processors. They lock them in files of this test, so the agents of other tests are no rivals."""
    for number in TWO:
        os.makedirs(cluster.path("cpu/cpu%d" % number))
    pathlib.Path(cluster.path("cpu/uevent")).touch(0o200)
    prefix = ["taskset", "-c", "%d,%d" % tuple(TWO), "unshare", "--mount", "sh", "-c",
              'mount --bind "$0" /sys/devices/system/cpu && mount -o "bind,$1" "$0/uevent" /sys/bus/cpu/uevent && shift && exec "$@"',
              cluster.path("cpu")]
    usual = {} if os.path.exists("/proc/sys/net/core/netdev_max_backlog") else {"pin_cpus": "true"}  # the tests run in a container
    return lambda cpus=2, sys_mode="rw", **flags: cluster.start_agent(
        master, prefix=prefix + [sys_mode], resources="cpus:%d;mem:1024" % cpus, **{**usual, **flags})


def run(cluster, agent, scheduler, cpus=1, asks="1", command=TELL):
    """Starts a task there, and returns its id and its processors."""
    task = make_task(command, resources=[scalar("cpus", cpus), scalar("mem", 64)])
    task["command"]["environment"] = {"variables": [{"name": "MESOS_PIN_CPUS", "value": asks}]}
    scheduler.launch(scheduler.take_offer(lambda offer: agent.address.endswith(":%d" % offer["url"]["address"]["port"])), [task])
    scheduler.wait_update(id_of(task), "TASK_RUNNING")
    text = wait_for(lambda: output(cluster, agent, scheduler, id_of(task)), what="its processors")
    return id_of(task), {int(word) for word in text.splitlines()[-1].split()}


def end(scheduler, task_id):
    scheduler.kill(task_id)
    scheduler.wait_end(task_id)


def test_each_job_has_its_own_across_a_restart(cluster, master, start_agent):
    agent = start_agent()
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=60)
    first, seen = run(cluster, agent, scheduler)
    assert seen == FIRST
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    assert run(cluster, agent, scheduler)[1] == SECOND
    for cpus, asks, expected in [(1, "0", BOTH), (0.5, "1", BOTH), (1, "1", FIRST)]:
        end(scheduler, first)
        first, seen = run(cluster, agent, scheduler, cpus, asks)
        assert seen == expected
    scheduler.teardown()


def test_short_runs_in_a_row_each_have_one(cluster, master, start_agent):
    start_agent()
    service = Marathon(cluster, master).launch()
    wait_for(service.serves, what="mesos-marathon to serve")
    given = {"array": "1-12", "run": {"cmd": "nproc; test $((MESOS_JOB_INDEX % 2)) = 0", "mem": 32}, "stdout": cluster.path("out"),
             "appendOutput": True}
    number = service.ask("POST", "/v1/runs", given).json()["number"]
    wait_for(lambda: "ended" in service.get("/v1/runs/%d" % number), 60, "the array")
    assert pathlib.Path(cluster.path("out")).read_text(encoding="ascii") == "1\n" * 12


@pytest.mark.parametrize("flags", [{"cpus": 3}, {"cpus": 1}, {"pin_cpus": "false"}], ids=str)
def test_some_agents_give_none(cluster, master, start_agent, flags):
    agent = start_agent(**flags)
    scheduler = cluster.scheduler(master)
    assert run(cluster, agent, scheduler)[1] == BOTH
    scheduler.teardown()


@pytest.mark.parametrize("sys_mode", ["rw", "ro"], ids=["root's locks", "everybody's locks"])
def test_two_agents_of_a_machine_choose_different_ones(cluster, master, start_agent, sys_mode):
    scheduler = cluster.scheduler(master)
    for expected in (FIRST, SECOND, BOTH):
        agent = start_agent(sys_mode=sys_mode)
        assert run(cluster, agent, scheduler)[1] == expected
        assert agent.read_log().count("Another program has locked processor") == (expected != FIRST)
    scheduler.teardown()


def test_a_lock_that_any_user_can_take_does_not_count_for_root(cluster, master, start_agent):
    folder = os.open(cluster.path("cpu/cpu%d" % TWO[0]), os.O_RDONLY)
    try:
        fcntl.flock(folder, fcntl.LOCK_EX)
        scheduler = cluster.scheduler(master)
        assert run(cluster, start_agent(), scheduler)[1] == FIRST
        scheduler.teardown()
    finally:
        os.close(folder)


@pytest.mark.skipif(len(os.sched_getaffinity(0)) < os.cpu_count(), reason="it needs all processors")
@pytest.mark.parametrize("flags", [{}, {"pin_cpus": "true"}], ids=str)
def test_an_agent_in_a_container_gives_them_only_when_told(cluster, master, flags):
    apart = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    agent = cluster.start_agent(master, wait=False, prefix=apart, resources="cpus:%d;mem:1024" % os.cpu_count(), **flags)
    wait_for(lambda: "Connecting to the master" in agent.read_log(), what="its start")
    assert ("agents in other containers might choose the same ones" in agent.read_log()) == (not flags)


@pytest.mark.cgroups
def test_a_cpuset_keeps_the_job_there(cluster, master, start_agent):
    agent = start_agent(launcher="linux", isolation="cgroups/cpuset")
    scheduler = cluster.scheduler(master)
    assert run(cluster, agent, scheduler, command=WIDEN + TELL)[1] == FIRST
    scheduler.teardown()
