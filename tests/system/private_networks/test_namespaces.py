# SPDX-License-Identifier: Apache-2.0
"""What mesos-network makes of a view. No daemon runs, so this file is also quick enough to try another kernel in an emulator."""

import fcntl
import ipaddress
import json
import os
import pathlib
import signal
import socket
import struct
import subprocess
import types

import dns.message
import pytest

import harness
import leftovers
import netns
from harness import wait_for
from lib.private_networks import NEEDS, is_possible

pytestmark = pytest.mark.skipif(not is_possible(), reason=NEEDS)


def to_number(address):
    return int(ipaddress.ip_address(address))


class Container:
    def __init__(self, network, top, number, node, group):
        self.network, self.machine, self.directory = network, network.machines[node], top / "containers" / str(number)
        self.address = f"10.214.0.{number}"
        self.endpoint = {"framework_id": "f", "task_id": "t", "owner": "ann", "groups": [group], "address": to_number(self.address),
                         "vni": number, "mac": 2 << 40 | number, "state": "READY", "created_ns": number}
        self.order = {"container_id": str(number), "folder": str(self.directory), "names_dir": str(top / "names"), "hostname": "box",
                      "name_server": "127.0.0.2", "patience_ms": 120000}
        self.directory.mkdir(0o700, parents=True)

    def run(self, command, *peers, **fields):
        nodes = [{"agent_id": one.address, "endpoints": [one.endpoint], "is_silent": one.machine in self.network.apart,
                  "address": to_number("127.0.0.1" if one.machine is self.machine else one.machine.ip)} for one in peers]
        view = {"self": self.endpoint, "nodes": nodes, "subnet": to_number("10.214.0.0"), "prefix": 15}
        subprocess.run([*self.machine.prefix, harness.BIN + "/mesos-network", command], text=True, check=True,
                       input=json.dumps({**self.order, "overlay": view, **fields}))

    def socket(self, kind=socket.SOCK_STREAM, port=0):
        with (self.directory / "ns").open() as ns, self.network.inside(types.SimpleNamespace(file=ns.fileno())):
            one = socket.socket(type=kind)
        one.settimeout(60)
        one.bind(("", port))
        if port and kind == socket.SOCK_STREAM:
            one.listen()
        return one

    def query(self, name, kind="A"):
        with self.socket(socket.SOCK_DGRAM) as one:
            one.connect(("127.0.0.11", 53))
            one.send(dns.message.make_query(name, kind).to_wire())
            return dns.message.from_wire(one.recv(512))

    def resolve(self, name):
        return wait_for(lambda: self.query(name).answer, 60, name)[0][0].address

    def wrap(self, payload, source, source_mac, mac=None):
        """Sends this container a TCP segment from the LAN."""
        addresses = socket.inet_aton(source.address) + socket.inet_aton(self.address)
        header = struct.pack("!BBHIBB", 0x45, 0, 20 + len(payload), 0, 64, socket.IPPROTO_TCP)
        checksum = struct.pack("!H", -sum(struct.unpack("!9H", header + addresses)) % 0xffff)
        macs = (one.to_bytes(6, "big") for one in (self.endpoint["mac"] if mac is None else mac, source_mac))
        frame = struct.pack("!II6s6sH", 8 << 24, self.endpoint["vni"] << 8, *macs, 0x800)
        with socket.socket(type=socket.SOCK_DGRAM) as lan:
            lan.sendto(frame + header + checksum + addresses + payload, (self.machine.ip, 789))


@pytest.fixture
def add(cluster):
    made = []

    def make(node, group):
        made.append(Container(network, pathlib.Path(cluster.path("run")), len(made) + 1, node, group))
        return made[-1]

    with netns.Network() as network:
        network.add()
        network.add()
        yield make
        for one in made:
            one.run("detach")
    assert not list(pathlib.Path(cluster.path("run")).glob("*/*"))


def test_names(add):
    web, db = add(0, "private:a:web"), add(1, "private:a:my_db,db.example")
    web.run("attach")
    assert (web.directory / "resolv.conf").read_text().startswith("nameserver 127.0.0.11\n")
    assert not web.query("my_db").answer
    with (web.directory / "hosts").open() as hosts:  # A lease makes the file read-only, even for root.
        fcntl.fcntl(hosts, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(hosts, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        web.run("update", db)
    address = web.resolve("My_DB")
    assert web.resolve("db.example") != web.resolve("web") == web.resolve("box") == web.address
    assert web.query("my_db", "AAAA").rcode() == 0

    # Port 53 is still free, here for the upstream server.
    with web.socket(port=53) as upstream, web.socket() as client:
        query = dns.message.make_query("other.example", "A").to_wire()
        client.connect(("127.0.0.11", 53))
        client.sendall(struct.pack("!H", len(query)) + query)
        with upstream.accept()[0] as stream:
            assert b"other" in stream.recv(512)

    pid = int((web.directory / "dnsmasq.pid").read_text())
    os.kill(pid, signal.SIGTERM)
    wait_for(lambda: leftovers.read_processes().get(pid, (0, "Z"))[1] == "Z", what="the end of dnsmasq")
    web.run("repair", folder=str(web.directory.parent))
    assert web.resolve("my_db") == address


@pytest.mark.parametrize("stand_ins", [0, 1])
def test_connections_avoid_a_dead_node(add, stand_ins):
    client, near, far = add(0, "private:a:"), add(0, "private:a:web"), add(1, "private:a:web")
    client.run("attach", near, far)
    for one in near, far:
        one.run("attach", client)
    address = client.resolve("web")

    def send(port, *servers):
        for server in servers:
            with client.socket() as one:
                one.connect((address, port))
                one.sendall(bytes(20000))
                with server.accept()[0] as stream:
                    assert stream.recv(20000, socket.MSG_WAITALL) == bytes(20000)

    with near.socket(port=80) as first, far.socket(port=80) as second, far.socket(port=81) as only:
        send(80, first, second)
        send(81, only, only)
        with client.socket() as pooled:
            pooled.connect((address, 81))
            client.network.split([far.machine])
            send(80, first, first, first)
            pooled.send(b"request")
            client.run("update", near, far, *(add(0, "private:a:web") for _ in range(stand_ins)))
            with pytest.raises(ConnectionResetError):
                pooled.recv(1)
        client.run("update", near)
        send(80, first)


def test_a_packet_needs_the_secrets_of_both_ends(add):
    proxy, ann, bob = add(0, "ingress:proxy:"), add(1, "ingress:backend:80"), add(1, "ingress:backend:80")
    proxy.run("attach", ann, bob)
    ann.run("attach", proxy)
    with ann.socket(port=80), proxy.socket() as client:
        client.connect((ann.address, 80))
        with (proxy.directory / "ns").open() as ns, proxy.network.inside(types.SimpleNamespace(file=ns.fileno())):
            pathlib.Path("/proc/sys/net/netfilter/nf_conntrack_checksum").write_text("0")
            pathlib.Path("/proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal").write_text("1")
            tap = socket.socket(type=socket.SOCK_RAW, proto=socket.IPPROTO_TCP)
        segment = struct.pack("!HHIIBBHHH", 80, client.getsockname()[1], 1, 1, 5 << 4, 0x10, 100, 0, 0)
        with tap:
            tap.settimeout(60)
            proxy.wrap(segment + b"forged", ann, bob.endpoint["mac"])
            for mac in 0xffffffffffff, 0x01005e000001, 0x060606060606, 0:
                proxy.wrap(segment + b"guessed", ann, ann.endpoint["mac"], mac)
            proxy.wrap(segment + b"genuine", ann, ann.endpoint["mac"])
            assert tap.recv(100).endswith(b"genuine")
