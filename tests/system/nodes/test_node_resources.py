# SPDX-License-Identifier: Apache-2.0
"""An agent with --reconfiguration_policy=any restarts with other resources, and keeps its id, tasks and volumes."""

import json
import os
import signal
from pathlib import Path

import pytest

from harness import make_task, wait_for
from leftovers import remove_cgroup
from lib.node_faults import other_boot, wait_problem
from marathon_service import Marathon

DATABASE = {"id": "db", "cmd": "echo start >>data/log; exec sleep 1000", "cpus": 1, "mem": 512, "portDefinitions": [],
            "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 100}}]}}


@pytest.fixture
def master(cluster):
    return cluster.start_master()


@pytest.fixture
def agent(cluster, master):
    return cluster.start_agent(master, resources="cpus:4;mem:1024;disk:1000", attributes="rack:r1", reconfiguration_policy="any")


def restart(master, agent, wanted, **flags):
    """Returns the master's view of the agent, once that has the `wanted` members."""
    agent.kill()
    agent.flags.update(flags)
    agent.start()
    return wait_view(master, agent, wanted)


def wait_view(master, agent, wanted):
    def find():
        assert agent.is_running(), agent.read_log()
        view, = master.state()["slaves"]
        return view if all({**view, **view["resources"]}.get(key) == value for key, value in wanted.items()) else None
    return wait_for(find, 30, lambda: "%s in %s" % (wanted, master.state()["slaves"]))


def launch(scheduler, task_id, **amounts):
    offer = scheduler.take_offer()
    scheduler.launch(offer, [make_task("sleep 1000", task_id=task_id, **amounts)], refuse_seconds=0)
    scheduler.wait_update(task_id, "TASK_RUNNING")


def test_more_and_less_under_a_running_task(cluster, master, agent):
    scheduler, agent_id = cluster.scheduler(master, checkpoint=True), agent.state()["id"]
    launch(scheduler, "large", cpus=1, mem=800)
    same = {"id": agent_id, "active": True}
    restart(master, agent, {**same, "cpus": 2, "mem": 2048, "attributes": {"os": "debian"}},
            resources="cpus:2;mem:2048;disk:1000", attributes="os:debian")

    # The node has less than its task holds, so it must not be offered when that task ends.
    restart(master, agent, {"id": agent_id, "active": False, "cpus": 3, "mem": 800}, resources="cpus:3;mem:500;disk:1000")
    assert "mem:300" in wait_problem(master, "agent_cannot_start_tasks")
    assert scheduler.states_of("large")[-1] == "TASK_RUNNING"
    scheduler.kill("large", 0)
    assert scheduler.wait_end("large")["state"] == "TASK_KILLED"
    wait_view(master, agent, {**same, "cpus": 3, "mem": 500})


@pytest.mark.root
def test_a_reboot_with_less_memory_than_a_volume_has_reserved(cluster, master, agent):
    service, agent_id = Marathon(cluster, master, mesos_role="services").start(), agent.state()["id"]
    service.change("POST", "/v2/apps", DATABASE, 201)
    service.change("POST", "/v2/apps", {"id": "web", "cmd": "sleep 1000", "cpus": 1, "mem": 400}, 201)

    def count_starts():
        return sum(len(log.read_text().split()) for log in Path(agent.flags["work_dir"]).glob("volumes/roles/*/*/log"))

    wait_for(lambda: count_starts() == 1 and [task["state"] for task in service.tasks("web")] == ["TASK_RUNNING"], 30, "the apps")
    agent.kill_machine()
    agent.prefix = other_boot(cluster)
    restart(master, agent, {"id": agent_id, "active": True, "mem": 512}, resources="cpus:4;mem:256;disk:1000")
    wait_for(lambda: count_starts() == 2, 30, "the database on its volume")
    service.change("DELETE", "/v2/apps/web?force=true")
    service.change("DELETE", "/v2/apps/db?force=true")
    wait_view(master, agent, {"id": agent_id, "active": True, "mem": 256})


def test_a_disk_with_a_volume_cannot_be_dropped(cluster, master):
    root = Path(cluster.path("data"))
    root.mkdir()

    def scalar(name, value, **more):
        return {"name": name, "type": "SCALAR", "scalar": {"value": value}, **more}

    plain = [scalar("cpus", 2), scalar("mem", 1024), scalar("disk", 1000)]
    disk = {"source": {"type": "PATH", "path": {"root": str(root)}}}
    agent = cluster.start_agent(master, resources=json.dumps([*plain, scalar("disk", 500, role="db", disk=disk)]),
                                reconfiguration_policy="any")
    agent_id = agent.state()["id"]
    volume = scalar("disk", 400, role="db", disk={**disk, "persistence": {"id": "rows"},
                                                  "volume": {"container_path": "data", "mode": "RW"}})
    answer = master.post("/api/v1", {"type": "CREATE_VOLUMES", "create_volumes": {"agent_id": {"value": agent_id}, "volumes": [volume]}})
    assert answer.status == 202, answer.text

    agent.kill()
    agent.flags["resources"] = json.dumps(plain)
    assert agent.start().process.wait(30) == 1
    assert "which holds the volume 'rows'" in agent.read_log() and "Name that disk in --resources as before" in agent.read_log()
    restart(master, agent, {"id": agent_id, "active": True, "disk": 1400},
            resources=json.dumps([*plain, scalar("disk", 300, role="db", disk=disk)]))


@pytest.fixture
def cgroups(cluster):
    """The directories of the test's --cgroups_root for CPUs and memory. The test makes them."""
    if os.geteuid() != 0 or not all(os.path.isdir("/sys/fs/cgroup/" + tree) for tree in ("cpu", "memory")):
        pytest.skip("needs root and cgroups of version 1")
    directories = [Path("/sys/fs/cgroup", tree, cluster.cgroups_root) for tree in ("cpu", "memory")]
    yield directories
    for agent in cluster.agents:
        agent.stop(signal.SIGUSR1)
    for directory in directories:
        remove_cgroup(directory)


@pytest.mark.parametrize("holder", ["agent", "tasks"])
def test_an_agent_offers_no_more_than_its_cgroups_have(cluster, master, cgroups, holder):
    flags = {"resources": "disk:100", "systemd_enable_support": False}
    agent = cluster.start_agent(master, **flags)
    whole = master.state()["slaves"][0]
    scheduler = cluster.scheduler(master, checkpoint=True)
    launch(scheduler, "kept")

    cpu, memory = cgroups
    for directory in cgroups:
        (directory / "inner").mkdir(parents=True)
    (cpu / "cpu.cfs_quota_us").write_text(str(int((cpu / "cpu.cfs_period_us").read_text()) * 3 // 4))
    (memory / "memory.limit_in_bytes").write_text("1G")
    if holder == "agent":
        flags["cgroups_root"] = agent.flags["cgroups_root"] = cluster.cgroups_root + "-unused"
        agent.prefix = ["sh", "-ec", f'echo $$ >{cpu}/inner/cgroup.procs; echo $$ >{memory}/inner/cgroup.procs; exec "$@"', "sh"]
    limited = {"cpus": 0.75, "mem": 512}
    new = cluster.start_agent(master, prefix=agent.prefix, **flags)
    assert {name: new.state()["resources"][name] for name in limited} == limited
    new.stop(signal.SIGUSR1)
    wait_for(lambda: len(master.state()["slaves"]) == 1, 30, "its removal")

    # An agent that has offered the whole machine, as 0.5.0 did, recovers with its task.
    agent.kill()
    agent.start()
    wait_for(lambda: "keeps its former 'mem'" in agent.read_log(), 30, "the warning")
    wait_view(master, agent, {"id": whole["id"], "active": True, "cpus": whole["resources"]["cpus"], "mem": whole["resources"]["mem"]})
    restart(master, agent, {"id": whole["id"], "active": True, **limited}, reconfiguration_policy="any")
    assert [task["state"] for task in master.state()["frameworks"][0]["tasks"]] == ["TASK_RUNNING"]


@pytest.mark.skipif(os.geteuid() != 0 or not os.path.isdir("/sys/fs/cgroup/cpuset"), reason="needs root and cgroups of version 1")
def test_an_agent_offers_no_more_than_the_cpuset_of_its_tasks(cluster, master):
    """The agent itself may use all CPUs, as in a unit of systemd."""
    directory = Path("/sys/fs/cgroup/cpuset", cluster.cgroups_root)
    directory.mkdir()
    try:
        (directory / "cpuset.cpus").write_text(str(min(os.sched_getaffinity(0))))
        assert cluster.start_agent(master, resources="disk:100").state()["resources"]["cpus"] == 1
    finally:
        for agent in cluster.agents:
            agent.stop(signal.SIGUSR1)
        remove_cgroup(directory)
