# SPDX-License-Identifier: Apache-2.0
"""Nodes prove their networks. Each node is a network namespace, which the tests break."""

import json
import pathlib
import socket
import subprocess

import pytest

import netns
from cli import Cli
from harness import BIN, make_task, wait_for
from lib.node_faults import wait_problem
from lib.private_networks import NEEDS, Site, fetch, is_possible
from marathon_service import Marathon

pytestmark = pytest.mark.skipif(not is_possible(), reason=NEEDS)

OUTSIDE = netns.SUBNET + "1"
KINDS = {"agent_port_closed", "bridge_blocked", "bridge_fails", "private_port_closed", "mtu_too_large", "private_path_broken"}
CLOSE = "iptables -I INPUT -p udp --dport 789 -j DROP"


@pytest.fixture
def hub():
    with netns.Network() as network:
        yield network


def shell(machine, script):
    """A namespace has no units, so a test restarts an agent itself."""
    return subprocess.check_output([*machine.prefix, "sh", "-ec", 'sudo() { "$@"; }; systemctl() { :; }; ' + script], text=True)


def read_result(agent):
    path = pathlib.Path(agent.flags["runtime_dir"], "probe")
    return path.read_text() if path.exists() else ""


def wait_faults(master, *expected):
    """Waits for exactly these "KIND NODE", and returns their problems."""
    def look():
        return [one for one in master.get("/troubles").json()["troubles"] if one["kind"] in KINDS]

    def find():
        found = look()
        return sorted(f"{one['kind']} {one['subject']}" for one in found) == sorted(expected) and [found]
    return wait_for(find, 90, lambda: f"{expected}, but got {look()}")[0]


def list_withheld(master):
    return {one["hostname"]: one["broken_parts"] for one in master.get("/slaves?brief=true").json()["slaves"] if "broken_parts" in one}


def start_nodes(hub, cluster, count, **flags):
    master = cluster.start_master(ip=OUTSIDE, agent_ping_timeout="2secs", max_agent_ping_timeouts=200, launch_ports="50000-50999")
    machines = [hub.add() for _ in range(count)]
    shell(machines[0], "ip route replace default via " + OUTSIDE)
    agents = [cluster.start_agent(master, prefix=machine.prefix, ip=machine.ip, hostname=f"n{number}", node_features="bridge",
                                  **flags)
              for number, machine in enumerate(machines)]
    passed = "probe passed containers reach their agent, other machines" + (", private networks\n" if count > 1 else "\n")
    wait_for(lambda: all(read_result(agent) == passed for agent in agents), 60, lambda: str([read_result(one) for one in agents]))
    return master, machines, agents


def test_the_node_with_the_fault_is_named(hub, cluster):
    master, machines, agents = start_nodes(hub, cluster, 4)
    shell(machines[1], CLOSE)
    [problem] = wait_faults(master, "private_port_closed n1")
    assert list_withheld(master) == {"n1": "private_traffic"}
    shell(machines[1], problem["command"])

    # The first node's packets do not leave, and the last node's switch port is narrow.
    shell(machines[0], CLOSE.replace("INPUT", "OUTPUT"))
    subprocess.run(["ip", "link", "set", machines[3].port, "mtu", "1420"], check=True)
    problems = {one["subject"]: one for one in wait_faults(master, "private_port_closed n0", "mtu_too_large n3")}
    assert "ip link set dev eth0 mtu 1420" in problems["n3"]["command"]
    shell(machines[0], problems["n0"]["command"])
    shell(machines[3], problems["n3"]["command"])
    wait_faults(master)
    assert list_withheld(master) == {}

    # One path fails. Meanwhile a node dies without closing its link, which is nobody's fault.
    hub.split([machines[3]])
    shell(machines[0], f"{CLOSE} -s {machines[1].ip}")
    [problem] = wait_faults(master, "private_path_broken n0")
    assert "from node n1" in problem["text"] and list_withheld(master) == {}
    hub.heal()

    agents[2].stop()
    assert [link["ifname"] for link in json.loads(shell(machines[2], "ip -json link"))] == ["lo", "eth0"]
    assert "10.213." not in shell(machines[2], "iptables-save")
    wait_for(lambda: ":789 " not in shell(machines[2], "ss -uan"), 20, "the end of the probe's socket")


def test_a_closed_agent_port_and_a_lost_way_out_are_named(hub, cluster):
    master, machines, agents = start_nodes(hub, cluster, 2, resources="cpus:1;mem:1024;ports:[443-443,40000-40999]")
    shell(machines[1], "iptables -I INPUT -i eth0 -p tcp --syn -j DROP")
    [problem] = wait_faults(master, "agent_port_closed n1")
    assert f"port {agents[1].flags['port']} " in problem["text"] and list_withheld(master) == {}
    shell(machines[1], problem["command"])
    rules = [line.split() for line in shell(machines[1], "iptables -S INPUT").splitlines() if "ACCEPT" in line and "--dport " in line]
    assert {rule[-3] for rule in rules if "-i" not in rule} == {str(agents[1].flags["port"]), "443", "40000:40999", "50000:50999"}
    wait_faults(master)

    shell(machines[0], "ip route delete default")
    [problem] = wait_faults(master, "bridge_fails n0")
    assert "default route is gone" in problem["text"] and list_withheld(master) == {}
    shell(machines[0], "ip route add default via " + OUTSIDE)
    wait_faults(master)


def test_a_dead_peer_is_no_fault(hub, cluster):
    master, machines, agents = start_nodes(hub, cluster, 2)
    hub.split([machines[1]])
    wait_for(lambda: "No full-size packet" in read_result(agents[0]), 60, "the missing beacons")
    # Another fault comes and goes, which takes longer than the missing beacons would need to show.
    shell(machines[0], "iptables -I FORWARD -j DROP")
    [problem] = wait_faults(master, "bridge_blocked n0")
    assert "other machines" in problem["text"]
    shell(machines[0], problem["command"])
    wait_faults(master)
    assert "private_port_closed" not in master.read_log()
    hub.heal()


def test_work_avoids_a_fault_unless_all_nodes_have_it(hub, cluster):
    site = Site(cluster, hub)
    for machine in site.machines:
        shell(machine, CLOSE)
    # A rule at the end of the chain stops new containers only.
    shell(site.machines[1], "iptables -A INPUT -i mesos-bridge -j REJECT")
    problems = wait_faults(site.master, "private_port_closed n0", "private_port_closed n1", "bridge_blocked n1")
    [db] = site.deploy("db", {"back": []}, node=0, container={"portMappings": [{"containerPort": 80, "hostPort": 31080}]})
    app = {"id": "waits", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "constraints": [["hostname", "IS", "n1"]],
           "networks": [{"mode": "container/bridge"}], "container": {"type": "MESOS"}}
    site.service.ask("POST", "/v2/apps", app)
    cli = Cli(cluster, site.master)
    info = ["app", "info", "--service=" + site.service.address, "waits"]
    wait_for(lambda: b"failed its network probe" in cli.run(info).stdout, 60, "the reason")
    assert "lastTaskFailure" not in site.service.get("/v2/apps/waits")["app"]
    run = {"cmd": "true", "cpus": 0.1, "mem": 32, "networks": app["networks"], "container": app["container"],
           "placement": {"constraints": [{"attribute": "hostname", "operator": "IS", "value": "n1"}]}}
    job = f"/v1/runs/{site.service.ask('POST', '/v1/runs', {'run': run}).json()['number']}"
    assert site.service.get(job)["state"] == "PENDING"
    for problem in problems:
        shell(site.machines[int(problem["subject"][1])], problem["command"])
    wait_faults(site.master)
    wait_for(lambda: site.service.get("/v2/apps/waits")["app"]["tasksRunning"], 60, "the waiting app")
    wait_for(lambda: site.service.get(job)["state"] == "COMPLETED", 60, lambda: str(site.service.get(job)))

    for damage, repair in (("sysctl -w net.ipv4.ip_forward=0", "ip_forward on"), ("ip link delete mesos-bridge", "to mesos-bridge again"),
                           ("iptables -F FORWARD; iptables -P FORWARD DROP", "Restored the filter rules")):
        shell(site.machines[0], damage)
        wait_for(lambda repair=repair: repair in site.agents[0].read_log(), 60, repair)
        wait_for(lambda: fetch(socket.socket(), site.machines[0].ip, 31080, 1) == db.id, 90, "the mapped port")


def test_bound_instances_start_in_spite_of_a_blocked_way_out(hub, cluster):
    master, machines, _ = start_nodes(hub, cluster, 2, resources="cpus:2;mem:1024;disk:1024")
    service = Marathon(cluster, master, mesos_role="services", min_ready_time="0secs").start()
    cli = Cli(cluster, master)
    wait_for(lambda: cli.run("volume create data --size=8 --node=n1").returncode == 0, 30, "the volume")

    def deploy(name, volumes=(), **fields):
        app = {"cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "networks": [{"mode": "container/bridge"}], "taskKillGracePeriodSeconds": 0,
               "container": {"type": "MESOS", "volumes": volumes}, **fields}
        assert service.ask("PUT", "/v2/apps/" + name, app).status in (200, 201)

    def wait_hosts(name, count):
        def find():
            tasks = [task for task in service.tasks(name) if task["state"] == "TASK_RUNNING" and task["id"] not in former]
            return len(tasks) == count and tasks
        return sorted(task["host"] for task in wait_for(find, 30, "the instances of " + name))

    former = set()
    deploy("own", [{"containerPath": "data", "mode": "RW", "persistent": {"size": 8}}], instances=2, constraints=[["hostname", "UNIQUE"]])
    wait_hosts("own", 2)
    former = {task["id"] for task in service.tasks("own")}
    shell(machines[1], "iptables -I FORWARD -j REJECT")
    [problem] = wait_faults(master, "bridge_blocked n1")
    assert list_withheld(master) == {"n1": "bridge_traffic"} and "probe_network=false" in problem["remedy"]

    service.ask("DELETE", "/v2/apps/own/tasks")
    deploy("named", [{"volume": "data", "containerPath": "data"}])
    deploy("pinned", constraints=[["hostname", "IS", "n1"]])
    deploy("like", constraints=[["hostname", "LIKE", "n1"]])
    deploy("free", instances=4, constraints=[["hostname", "LIKE", "n0|n1"]])
    expected = {"own": ["n0", "n1"], "named": ["n1"], "pinned": ["n1"], "like": ["n1"], "free": ["n0"] * 4}
    assert {name: wait_hosts(name, len(hosts)) for name, hosts in expected.items()} == expected


def test_without_the_setting_nothing_is_probed(hub, cluster):
    master, machine = cluster.start_master(ip=OUTSIDE), hub.add()
    shell(machine, "sysctl -w net.ipv4.ip_forward=0")
    agent = cluster.start_agent(master, prefix=machine.prefix, ip=machine.ip, node_features="bridge", bridge_subnet="10.212.7.0/28",
                                resources="cpus:20;mem:2000", probe_network="false")
    scheduler = cluster.scheduler(master)
    task = make_task("exec sleep 1000")
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING", 60)
    assert not pathlib.Path(agent.flags["runtime_dir"], "probe").exists()
    assert shell(machine, "sysctl -n net.ipv4.ip_forward") == "0\n"

    # Containers get all addresses of the bridge.
    tasks = [make_task("exec sleep 1000", container={"type": "MESOS", "network_infos": [{"name": "mesos-bridge"}]}) for _ in range(13)]
    scheduler.launch(scheduler.take_offer(), tasks)
    for task in tasks:
        scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING", 60)


@pytest.mark.parametrize("verb", ["probe", "beacons"])
def test_a_probe_that_cannot_run_is_a_problem(hub, cluster, verb):
    programs = pathlib.Path(cluster.path("helpers"))
    programs.mkdir()
    for one in pathlib.Path(BIN).iterdir():
        if one.name != "mesos-network":
            (programs / one.name).symlink_to(one)
    fault, wrapper = programs / "fault", programs / "mesos-network"
    wrapper.write_text(f'''#!/bin/sh
        if [ "$1" = {verb} ] && [ -e {fault} ]; then echo "ENo space left on device" >&2; exit 1; fi
        exec {BIN}/mesos-network "$@"''')
    wrapper.chmod(0o755)
    master, _, [agent] = start_nodes(hub, cluster, 1, launcher_dir=str(programs))
    fault.touch()
    [problem] = wait_faults(master, "bridge_fails n0")
    assert "The probe cannot run: No space left on device" in problem["text"] and list_withheld(master) == {}
    assert read_result(agent).startswith("probe failed The probe cannot run")
    fault.unlink()
    wait_faults(master)


def test_a_lost_feature_is_a_problem(hub, cluster):
    master, [machine], [agent] = start_nodes(hub, cluster, 1)
    agent.kill()
    machine.run("route add 10.213.0.0/16 dev eth0")
    agent.start()
    assert "lost its feature bridge" in wait_problem(master, "feature_lost")
    wait_for(lambda: "10.213." not in shell(machine, "iptables-save"), 60, "the end of the killed agent's probe")
