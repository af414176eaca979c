# SPDX-License-Identifier: Apache-2.0
"""Daemons without --ip on machines with Debian's /etc/hosts, which maps a machine's own name to 127.0.1.1."""

import json

import pytest

import netns
import zookeeper
from group import Masters
from harness import BIN, is_running, make_task, wait_for
from marathon_service import Marathon

pytestmark = pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")


class Host:
    """A machine with a name."""

    def __init__(self, cluster, network, name):
        self.cluster, self.name, self.machine = cluster, name, network.add()
        self.ip, self.hosts = self.machine.ip, cluster.path(name + ".hosts")
        self.prefix = [*self.machine.prefix, "unshare", "--mount", "--uts", "sh", "-ec",
                       'hostname "$1"; mount --bind "$2" /etc/hosts; shift 2; exec "$@"', "sh", name, self.hosts]
        self.write_hosts()

    def write_hosts(self, *known):
        with open(self.hosts, "w", encoding="ascii") as file:
            file.write(f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n" + "".join(f"{host.ip} {host.name}\n" for host in known))

    def add_other_network(self):
        """It has the default route, and leads to no other machine."""
        self.machine.run("link add other0 type veth peer name other1", "link set other0 up", "link set other1 up",
                         "address add 10.78.0.2/24 dev other0", "route add default via 10.78.0.1")

    def start_master(self, **flags):
        master = self.cluster.start_master(wait=False, prefix=self.prefix, **{"ip": "0.0.0.0", "hostname": None, "port": 5050, **flags})
        master.address = self.ip + ":5050"
        return master

    def start_agent(self, masters, **flags):
        agent = self.cluster.start_agent(wait=False, prefix=self.prefix, master_flag=masters,
                                         **{"ip": None, "hostname": None, "port": 5051, **flags})
        agent.address = self.ip + ":5051"
        return agent.wait_serving()


@pytest.fixture
def hosts(cluster):
    with netns.Network() as network:
        made = [Host(cluster, network, name) for name in ("m1", "m2", "m3")]
        for host in made:
            host.write_hosts(*(other for other in made if other is not host))
        yield made


def list_agents(master, count):
    """(pid, host name, id) of the active agents, once there are so many."""
    def find():
        agents = sorted((agent["pid"], agent["hostname"], agent["id"]) for agent in master.state()["slaves"] if agent["active"])
        return agents if len(agents) == count else None
    return wait_for(find, 30, f"{count} agents")


def start_sleeper(cluster, scheduler, agent_id):
    """Returns the pid of a task on that agent."""
    path = cluster.path(agent_id + ".pid")
    task = make_task(f"echo $$ >{path}.new; mv {path}.new {path}; exec sleep 600")
    scheduler.launch(scheduler.take_offer(lambda offer: offer["agent_id"]["value"] == agent_id), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")

    def read():
        try:
            with open(path, encoding="ascii") as file:
                return int(file.read())
        except FileNotFoundError:
            return None
    return wait_for(read, what="the task's pid")


def restart(agent):
    count = agent.read_log().count("egistered with master")
    agent.stop()
    agent.start()
    wait_for(lambda: agent.read_log().count("egistered with master") > count, 30, "the agent to register")


def test_agents_keep_their_addresses_over_a_failover_and_restarts(cluster, hosts):
    for host in hosts:
        host.add_other_network()
    group = Masters(cluster, [])
    group.members = [host.start_master(masters="m1,m2,m3", registry="replicated_log", election_timeout="10secs") for host in hosts]
    leader = group.wait_whole()
    agents = [host.start_agent("m1,m2,m3") for host in hosts]
    before = list_agents(leader, 3)
    assert [agent[:2] for agent in before] == [(f"slave(1)@{host.ip}:5051", host.ip) for host in hosts]
    assert leader.state()["pid"] == "master@" + leader.address
    scheduler = cluster.scheduler(leader, checkpoint=True, failover_timeout=600)
    pids = [start_sleeper(cluster, scheduler, agent_id) for _, _, agent_id in before]

    leader.stop()
    leader = group.wait_leader()
    assert list_agents(leader, 3) == before
    for host, agent in zip(hosts, agents, strict=True):
        host.write_hosts(*hosts)  # now its address has a name
        restart(agent)
    assert list_agents(leader, 3) == before
    assert all(map(is_running, pids))


def test_a_single_master_and_the_agent_beside_it(cluster, hosts):
    m1 = hosts[0]
    m1.write_hosts(*hosts)
    master = m1.start_master().wait_serving()
    agent = m1.start_agent("localhost:5050")
    before = list_agents(master, 1)
    assert before[0][:2] == (f"slave(1)@{m1.ip}:5051", "m1")
    assert (master.state()["pid"], master.state()["hostname"]) == (f"master@{m1.ip}:5050", "m1")
    m1.add_other_network()  # a new agent would choose that one
    m1.write_hosts()
    restart(agent)
    assert list_agents(master, 1) == before

    # Another name is refused, as it is with --ip.
    pid = start_sleeper(cluster, cluster.scheduler(master, checkpoint=True), before[0][2])
    agent.stop()
    agent.flags["hostname"] = "other"
    assert agent.start().process.wait(30) == 1
    assert "hostname other instead of m1" in agent.read_log() and is_running(pid)
    agent.flags["hostname"] = None
    agent.start()
    assert list_agents(master, 1) == before


def test_the_own_name_leads_to_a_master_with_ip(cluster, hosts):
    """It does not listen at 127.0.1.1."""
    m1 = hosts[0]
    m1.add_other_network()
    master = m1.start_master(ip="10.78.0.2")
    m1.start_agent("m1:5050")
    execute = cluster.popen([*m1.prefix, BIN + "/mesos-execute", "--master=m1:5050", "--name=a", "--command=true"])
    assert execute.wait(60) == 0
    assert "at slave(1)@10.78.0.2:5051" in master.read_log()


def test_loopback_stays_while_tasks_need_it(cluster, hosts):
    m1 = hosts[0]
    master = m1.start_master(ip="127.0.0.1", registry="replicated_log")
    agent = m1.start_agent("localhost:5050", reconfiguration_policy="additive")
    wait_for(lambda: "Registered with master" in agent.read_log(), 30, "the agent to register")
    master.stop()
    master.flags["ip"] = None  # now other machines can join
    before = list_agents(master.start().wait_serving(), 1)
    assert before[0][:2] == ("slave(1)@127.0.0.1:5051", "localhost")
    scheduler = cluster.scheduler(master, checkpoint=True)
    pid = start_sleeper(cluster, scheduler, before[0][2])
    agent.flags["attributes"] = "rack:a"
    restart(agent)
    assert list_agents(master, 1) == before and is_running(pid)
    assert "This agent stays at 127.0.0.1" in agent.read_log()

    scheduler.teardown()
    wait_for(lambda: not agent.state()["frameworks"], 30, "the task's end")
    for _ in range(2):
        restart(agent)
        assert list_agents(master, 1) == [(f"slave(1)@{m1.ip}:5051", m1.ip, before[0][2])]


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs ZooKeeper")
def test_zookeeper_is_told_real_addresses(cluster, hosts):
    m1, m2, m3 = hosts
    m1.add_other_network()
    ensemble = zookeeper.ZooKeeper(machines=[m2.machine])
    try:
        master = m1.start_master(zk=ensemble.url(), quorum=1).wait_serving()
        service = Marathon(cluster, None, master_flag=ensemble.url(), work_dir=None, zk=ensemble.url("/marathon"), hostname=None,
                           http_address="0.0.0.0", http_port=8080, prefix=m1.prefix).launch()
        for daemon in master, service:
            log = wait_for(lambda daemon=daemon: daemon.read_log().partition("Contending for leadership as ")[2], 30, "the election")
            with ensemble.client() as client:
                assert json.loads(client.get(log.split()[0])[0])["address"]["ip"] == m1.ip
        for host in m1, m3:
            host.start_agent(ensemble.url())
        assert [pid for pid, _, _ in list_agents(master, 2)] == [f"slave(1)@{host.ip}:5051" for host in (m1, m3)]
        service.kill()
    finally:
        ensemble.close()


def test_one_master_needs_no_port(hosts):
    m1, m2, _ = hosts
    master = m1.start_master()
    m2.start_agent("m1")
    list_agents(master.wait_serving(), 1)
