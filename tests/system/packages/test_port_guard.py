# SPDX-License-Identifier: Apache-2.0
"""Who reaches the ports of Spark, Hadoop and ZooKeeper. All machines are network namespaces, and a small server stands for Java's."""

import contextlib
import os
import pathlib
import shutil
import socket
import subprocess

import pytest

import cli
import netns
from harness import BIN, ROOT, wait_for
from lib import new_cluster
from lib.mock_catalogue import write
from lib.node_faults import list_problems, wait_problem
from marathon_service import Marathon
from secure import UIDS, call_as

pytestmark = [new_cluster.NEEDS_NAMESPACES, pytest.mark.skipif(shutil.which("nft") is None, reason="needs nftables")]
hub = pytest.fixture(new_cluster.run_hub)

HUB, NAT = netns.SUBNET + "1", "203.0.113.200"
RESOURCES = "cpus:2;mem:1024;disk:1024;ports:[31000-31009]"
SERVER = """import os, socket
server = socket.create_server(("::", int(os.environ["PORT0"])), family=socket.AF_INET6, dualstack_ipv6=True)
while True:
    with server.accept()[0] as client:
        client.send(b"hello")
"""


def add_machine(hub, is_public=False):
    pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1", encoding="ascii")
    machine = hub.add()
    if is_public:
        machine.ip = machine.ip.replace(netns.SUBNET, "203.0.113.")
        machine.run("address flush dev eth0", f"address add {machine.ip}/32 dev eth0")
        subprocess.run(["ip", "route", "add", machine.ip, "dev", "bridge0"], check=True)
    machine.run(f"route add default via {HUB} dev eth0 onlink")
    return machine


def put_behind_nat(machine):
    subprocess.run(["nft", "-f", "-"], text=True, check=True, input=f"""
        table ip cloud {{
            chain inward {{ type nat hook prerouting priority dstnat; ip daddr {NAT} dnat to {machine.ip}; }}
            chain outward {{ type nat hook postrouting priority srcnat; ip saddr {machine.ip} ct status dnat snat to {NAT}; }}
        }}""")
    subprocess.run(["ip", "link", "set", machine.port, "type", "bridge_slave", "hairpin", "on"], check=True)


def connect(hub, machine, ip, port, uid=0):
    """Returns the connection, or None if it is refused."""
    with hub.inside(machine):
        client = call_as(uid, lambda: socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET))
    client.settimeout(30)
    try:
        client.connect((ip, port))
    except ConnectionRefusedError:
        client.close()
        return None
    return client


def is_served(*words, **options):
    with connect(*words, **options) or contextlib.nullcontext() as client:
        return client is not None and client.recv(5) == b"hello"


def run_nft(machine, *words):
    return subprocess.check_output([*machine.prefix, "nft", *words], text=True)


def write_package(cluster, name, host, **app):
    """Returns the words that install it."""
    write(cluster.path("catalogue"), name, {"name": name, "title": "A server", "description": "It greets.", "notes": "", "options": {}},
          {"apps": [{"id": "server", "cmd": 'exec python3 -I -S -c "$SERVER"', "env": {"SERVER": SERVER}, "cpus": 0.1, "mem": 32,
                     "portDefinitions": [{"port": 0}], "constraints": [["hostname", "IS", host]], **app}]})
    return ["package", "install", name, "--catalogue=" + cluster.path("catalogue"), "--no-wait"]


def await_port(hub, service, name, machine):
    port = wait_for(lambda: service.tasks(name + "/server"), 30, name)[0]["ports"][0]
    wait_for(lambda: is_served(hub, machine, "127.0.0.1", port), 30, "its server")
    return port


def test_an_open_cluster(hub, cluster):
    home, neighbour = add_machine(hub), add_machine(hub)
    far_node, friend, stranger = (add_machine(hub, is_public=True) for _ in range(3))
    master = cluster.start_master(ip=HUB, hostname=HUB, trusted_networks=far_node.ip)
    agent = cluster.start_agent(master, ip=home.ip, hostname=home.ip, prefix=home.prefix, resources=RESOURCES, trusted_networks=friend.ip)
    service, mesos = Marathon(cluster, master).start(), cli.Cli(cluster, master)
    names = "spark", "hadoop", "zookeeper", "shop"
    for name in names:
        mesos(write_package(cluster, name, home.ip))
    ports = {name: await_port(hub, service, name, home) for name in names}

    def list_served(machine, ip=home.ip):
        return {name for name, port in ports.items() if is_served(hub, machine, ip, port)}

    assert list_served(stranger) == list_served(far_node) == {"shop"}
    assert list_served(neighbour) == list_served(friend) == list_served(home) == list_served(home, "::1") == set(names)
    cluster.start_agent(master, ip=far_node.ip, hostname=far_node.ip, prefix=far_node.prefix)
    wait_for(lambda: list_served(far_node) == set(names), 30, "the new node to be admitted")

    home.run("address add 2001:db8:1::1/64 dev eth0 nodad", "route add 2001:db8:2::/64 dev eth0")
    stranger.run("address add 2001:db8:2::1/64 dev eth0 nodad", "route add 2001:db8:1::/64 dev eth0")
    assert list_served(stranger, "2001:db8:1::1") == {"shop"}
    put_behind_nat(home)
    assert list_served(home, NAT) == set(names) and list_served(stranger, NAT) == {"shop"}

    run_nft(home, "flush", "ruleset")
    wait_for(lambda: list_served(stranger) == {"shop"}, 30, "the rules to return")

    # The next agent has no leader to ask.
    master.kill()
    agent.kill()
    assert list_served(stranger) == {"shop"}
    run_nft(home, "flush", "ruleset")
    with hub.inside(home):
        agent.restart()
    wait_for(lambda: list_served(stranger) == {"shop"}, 30, "the next agent's rules")
    assert list_served(far_node) == set(names)


def test_a_secure_cluster(hub, secure):
    first = secure.init(address=HUB)
    first.start_door()
    first.start_master(ip=HUB)
    secure.masters.wait_leader()
    for who, role in ("ann", "member"), ("vic", "viewer"):
        secure.mesos("admin", "user", "add", who, "--role=" + role)
    home, other, outside = (add_machine(hub) for _ in range(3))

    def join(machine):
        node = secure.join("agent", address=machine.ip)
        with hub.inside(machine):
            node.start_door()
        node.start_agent(ip=machine.ip, hostname=machine.ip, resources=RESOURCES, prefix=[*machine.prefix, *secure.prefix])
        return node

    server = join(home)
    service = first.launch_service(http_address="0.0.0.0")
    wait_for(service.serves, 30, "the service")
    for name in "hadoop", "shop":
        secure.mesos("admin", *write_package(secure.cluster, name, home.ip, user="eve"))
    port, open_port = (await_port(hub, service, name, home) for name in ("hadoop", "shop"))

    def list_served(machine, ip=home.ip, to=port):
        return {who for who, uid in {**UIDS, "root": 0, "nobody": 65534}.items() if is_served(hub, machine, ip, to, uid=uid)}

    wait_for(lambda: not list_served(outside), 30, "the list of nodes")
    assert list_served(home) == list_served(home, "127.0.0.1") == list_served(home, "::1") == {"root", "ann", "eve"}
    assert not list_served(other)
    node = join(other)
    wait_for(lambda: list_served(other) == {"root", "ann"}, 30, "the new node's members")
    for machine in home, other, outside:
        assert "bob" in list_served(machine, to=open_port)

    # A new leader hears nothing of the server's ports while its agent is down. A new member shows that the rules are newer.
    server.agent.kill()
    first.master.kill()
    first.master.restart()
    secure.wait_registered(node.agent)
    secure.mesos("admin", "user", "add", "vic", "--role=member")
    wait_for(lambda: list_served(other) == {"root", "ann", "vic"}, 30, lambda: str(list_served(other)))
    server.agent.start()
    secure.wait_registered(server.agent)
    secure.mesos("admin", "user", "add", "vic", "--role=viewer")

    secure.mesos("admin", "user", "add", "bob")
    secure.mesos("admin", "user", "remove", "ann")
    wait_for(lambda: list_served(home) == {"root", "bob", "eve"}, 30, "the new members")
    secure.mesos("admin", "machine", "remove", node.name, "--yes")
    wait_for(lambda: not list_served(other), 30, "the removed node to be refused")

    secure.mesos("admin", "package", "uninstall", "hadoop", "--yes")
    wait_for(lambda: "meseta" not in run_nft(home, "list", "tables"), 30, "the rules to go")


def test_no_server_starts_unguarded(hub, cluster):
    home, programs = add_machine(hub), pathlib.Path(cluster.path("programs"))
    programs.mkdir()
    master = cluster.start_master(ip=HUB, hostname=HUB)
    cluster.start_agent(master, ip=home.ip, hostname=home.ip, prefix=home.prefix, resources=RESOURCES,
                        environment={"PATH": f"{programs}:/usr/bin:/bin"})
    service, mark = Marathon(cluster, master).start(), cluster.path("mark")
    cli.Cli(cluster, master)(write_package(cluster, "spark", home.ip, cmd=f"touch {mark}; exec sleep 1000"))
    path = "/v2/apps/spark/server?embed=app.lastTaskFailure"
    failure = wait_for(lambda: service.get(path)["app"].get("lastTaskFailure"), 30, "a failure")
    assert "needs nftables" in failure["message"] and not os.path.exists(mark)

    (programs / "nft").symlink_to(shutil.which("nft"))
    wait_for(lambda: os.path.exists(mark), 30, "the task")
    (programs / "nft").unlink()
    assert "no nft" in wait_problem(master, "ports_unguarded")
    (programs / "nft").symlink_to(shutil.which("nft"))
    wait_for(lambda: not list_problems(master, "ports_unguarded"), 30, "the problem to end")


def test_debians_zookeeper(hub, tmp_path):
    home, neighbour = add_machine(hub), add_machine(hub)
    peer, master, friend, stranger = (add_machine(hub, is_public=True) for _ in range(4))
    files = {"etc/zookeeper/conf/zoo.cfg": f"clientPort = 2181\n#server.3={stranger.ip}:1:2\nserver.1={home.ip}:2888:3888\n"
                                           f"server.2={peer.ip}:2888:3888:participant;0.0.0.0:2182\n",
             "etc/mesos/zk": f"zk://me:secret@localhost:2181,{master.ip}:2181/mesos\n",
             "etc/mesos-master/trusted_networks": f"192.0.2.0/24\n{friend.ip}\n"}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "usr/libexec").mkdir(parents=True)
    (tmp_path / "usr/libexec/mesos").symlink_to(BIN)
    subprocess.run([*home.prefix, os.path.join(ROOT, "packaging/debian/zookeeper-ports"), tmp_path], check=True)
    assert (tmp_path / "var/run/mesos/zookeeper_port").read_text() == "2181\n"
    put_behind_nat(home)
    with contextlib.ExitStack() as stack:
        ports = {2181, 2182, 2888, 3888, 22}
        with hub.inside(home):
            for port in ports:
                stack.enter_context(socket.create_server(("", port)))

        def list_open(machine, ip=home.ip):
            return {port for port in ports if stack.enter_context(connect(hub, machine, ip, port) or contextlib.nullcontext())}

        assert list_open(stranger) == list_open(stranger, NAT) == {22}
        for machine in neighbour, peer, master, friend, home:
            assert list_open(machine) == ports, machine.ip
        assert list_open(home, NAT) == ports
