# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon as a name server (docs/services/discovery.md), asked by dnspython and through dnsmasq."""

import json
import os
import re
import signal
import socket
import subprocess

import pytest

import marathon_clients
import zookeeper
from group import Services
from harness import BIN, PATIENCE, ROOT, find_port, request, wait_for
from marathon_service import Marathon

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode

DNSMASQ = "/usr/sbin/dnsmasq"
WEB = {"id": "/shop/web", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "instances": 2, "constraints": [["hostname", "UNIQUE"]],
       "portDefinitions": [{"name": "http"}, {"name": "log", "protocol": "udp"}]}


def ask(port, name, kind="A", send=dns.query.udp, where="127.0.0.1", **options):
    return send(dns.message.make_query(name, kind, **options), where, port=port, timeout=10 * PATIENCE)


def texts(section):
    return sorted(record.to_text() for records in section for record in records)


def start_agents(cluster, master):
    for n in (1, 2):
        cluster.start_agent(master, ip="127.0.0.%d" % n, hostname="127.0.0.%d" % n, resources="cpus:1;mem:256;disk:256;ports:[31000-31099]")


def test_names_of_mesos_dns(cluster, master):
    """The names that mesos-dns derives from the master's state have the same answers here."""
    start_agents(cluster, master)
    port = find_port()
    marathon = Marathon(cluster, master, dns_port=port).start()
    marathon.change("POST", "/v2/apps", WEB, 201)
    addresses, services = marathon_clients.mesos_dns(master)
    assert addresses["web.shop.marathon.mesos"] == {"127.0.0.1", "127.0.0.2"} and len(services) == 4
    for send in (dns.query.udp, dns.query.tcp):
        for name, expected in addresses.items():
            answer = ask(port, name.title(), send=send)
            assert set(texts(answer.answer)) == expected and answer.answer[0].ttl == 5
            assert answer.flags & dns.flags.AA and not answer.flags & dns.flags.RA
        for name, expected in services.items():
            answer = ask(port, name, "SRV", send)
            glue = {records.name: records[0].address for records in answer.additional}
            assert {(glue[record.target], record.port) for record in answer.answer[0]} == expected
            assert all(texts(ask(port, target).answer) == [address] for target, address in glue.items())
    assert texts(ask(port, "leader.mesos").answer) == texts(ask(port, "marathon.mesos").answer) == ["127.0.0.1"]
    assert texts(ask(port, "_leader._tcp.mesos", "SRV").answer) == ["0 1 %s leader.mesos." % master.address.split(":")[1]]
    assert texts(ask(port, "_framework._tcp.marathon.mesos", "SRV").answer) == ["0 1 %d marathon.mesos." % marathon.port]
    assert sorted(one["ip"] for one in marathon.get("/mesos_dns/v1/hosts/Web.shop.marathon.mesos.")) == ["127.0.0.1", "127.0.0.2"]
    assert marathon.get("/mesos_dns/v1/hosts/none.mesos") == marathon.get("/mesos_dns/v1/hosts/" + "x" * 300) == []

    if os.path.exists(DNSMASQ):  # with the line of the page
        with open(os.path.join(ROOT, "docs/services/discovery.md"), encoding="utf-8") as page:
            line = re.search(r"^server=/mesos/", page.read(), re.M).group(0)
        front = find_port()
        dnsmasq = cluster.popen([DNSMASQ, "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--bind-interfaces",
                                 "--listen-address=127.0.0.1", "--port=%d" % front, "--%s127.0.0.1#%d" % (line, port)], stderr=subprocess.PIPE)
        assert b"started" in dnsmasq.stderr.readline()
        assert texts(ask(front, "web.shop.marathon.mesos").answer) == ["127.0.0.1", "127.0.0.2"]
        assert ask(front, "none.marathon.mesos").rcode() == dns.rcode.NXDOMAIN
        dnsmasq.kill()
        dnsmasq.communicate()

    marathon.kill()
    marathon.start()
    wait_for(lambda: texts(ask(port, "web.shop.marathon.mesos").answer) == ["127.0.0.1", "127.0.0.2"], what="the names after a restart")


def test_the_protocol(cluster, master):
    cluster.start_agent(master, resources="cpus:1;mem:256;disk:256;ports:[31000-31099]")
    port = find_port()
    marathon = Marathon(cluster, master, dns_port=port, dns_domain="dc.test", dns_ttl=7, framework_name="My_Apps.prod").start()
    marathon.change("POST", "/v2/apps", {**WEB, "id": "/web", "instances": 1, "portDefinitions": [{}] * 40}, 201)
    name = "_web._tcp.my-apps.prod.dc.test"
    for options, size in (({"use_edns": False}, 512), ({"payload": 700}, 700), ({"payload": 4096}, 1232)):
        query = dns.message.make_query(name, "SRV", **options)
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(10 * PATIENCE)
            for useless in (b"", b"short", dns.message.make_response(query).to_wire()):
                udp.sendto(useless, ("127.0.0.1", port))
            udp.sendto(query.to_wire(), ("127.0.0.1", port))
            data = udp.recv(65536)
        answer = dns.message.from_wire(data)
        assert size - 60 < len(data) <= size and answer.flags & dns.flags.TC and answer.edns == query.edns
    answer, used_tcp = ask(port, name, "SRV", dns.query.udp_with_fallback)
    assert used_tcp and sorted(record.port for record in answer.answer[0]) == sorted(marathon.tasks("web")[0]["ports"])

    soa = ["ns1.dc.test. root.ns1.dc.test. 1 60 600 86400 7"]
    assert texts(ask(port, "dc.test", "SOA").answer) == soa and texts(ask(port, "dc.test", "NS").answer) == ["ns1.dc.test."]
    for missing, kind, code in (("none.my-apps.prod.dc.test", "A", dns.rcode.NXDOMAIN), ("prod.dc.test", "A", dns.rcode.NOERROR),
                                ("web.my-apps.prod.dc.test", "AAAA", dns.rcode.NOERROR)):
        answer = ask(port, missing, kind)
        assert (answer.rcode(), answer.answer, texts(answer.authority), str(answer.authority[0].name)) == (code, [], soa, "dc.test.")
    for other, kind in (("example.test", "A"), ("xdc.test", "A"), ("leader.mesos", "A"), (".", "NS"), ("dc.test", "AXFR")):
        assert ask(port, other, kind).rcode() == dns.rcode.REFUSED
    query = dns.message.make_query("dc.test", "SOA", use_edns=0)
    query.ednsflags = 1 << 16  # version 1
    assert dns.query.udp(query, "127.0.0.1", port=port, timeout=10 * PATIENCE).rcode() == dns.rcode.BADVERS

    # Several queries in one segment, the last of them incomplete, behind more idle clients than it keeps.
    idle = [socket.create_connection(("127.0.0.1", port)) for _ in range(260)]
    queries = [dns.message.make_query(name, "SRV") for _ in range(3)]
    data = b"".join(len(query.to_wire()).to_bytes(2, "big") + query.to_wire() for query in queries)
    with socket.create_connection(("127.0.0.1", port), timeout=10 * PATIENCE) as tcp:
        tcp.sendall(data[:-5])
        assert all(query.is_response(dns.query.receive_tcp(tcp)[0]) for query in queries[:2])
        tcp.sendall(data[-5:])
        tcp.shutdown(socket.SHUT_WR)
        assert queries[2].is_response(dns.query.receive_tcp(tcp)[0]) and tcp.recv(1) == b""
    for one in idle:
        one.close()

    for flag, words in (("--dns_address=nowhere", "is not an IP address"), ("--dns_domain=a..b", "'a..b' is not a domain")):
        done = subprocess.run([os.path.join(BIN, "mesos-marathon"), "--master=" + master.address, "--http_address=127.0.0.1", "--http_port=0",
                               "--work_dir=" + cluster.path("other"), flag], env={**os.environ, "MARATHON_DNS_PORT": str(port)},
                              capture_output=True, text=True, timeout=30 * PATIENCE, check=False)
        assert done.returncode != 0 and words in done.stderr


def test_a_former_leader_is_the_last_one(cluster, master):
    """It starts again as a standby, and repeats what it has answered."""
    start_agents(cluster, master)
    services = Services(cluster, master, 2, each=lambda: {"dns_port": find_port()}, election_timeout="2secs")
    assert services.ask("PUT", "/v2/apps/shop/web?force=true", json.dumps(WEB)).status in (200, 201)

    def has_names(service):
        query = dns.message.make_query("web.shop.marathon.mesos", "A")
        try:
            return texts(dns.query.udp(query, "127.0.0.1", port=service.flags["dns_port"], timeout=1).answer) == ["127.0.0.1", "127.0.0.2"]
        except (OSError, dns.exception.Timeout):
            return False

    def find_answering_leader():
        service = services.wait_leader()
        return has_names(service) and service

    leader = wait_for(find_answering_leader, 60, "the leader's answer")
    services.others(leader)[0].kill()
    wait_for(lambda: "Starting again" in leader.read_log() and "obstacle" in services.status(leader), 30, "the leader to start again")
    wait_for(lambda: has_names(leader), 10, "the remembered answer")


@pytest.mark.skipif(not zookeeper.is_installed(), reason="Debian's zookeeper is not installed")
def test_a_standby(cluster, master):
    """It gives the leader's answers, repeats them while that one hangs, and then gives its own."""
    start_agents(cluster, master)
    ensemble = zookeeper.ZooKeeper()
    try:
        port = find_port()
        flags = {"work_dir": None, "zk": ensemble.url("/marathon"), "http_credentials": "user:pass:word"}
        first = Marathon(cluster, master, "first", dns_port=find_port(), **flags).start()
        second = Marathon(cluster, master, "second", dns_port=port, **flags).start()
        assert request("POST", first.address, "/dns-query", dns.message.make_query("mesos", "SOA").to_wire()).status == 403
        first.change("POST", "/v2/apps", WEB, 201)

        def addresses(name, send=dns.query.udp):
            return texts(ask(port, name, send=send).answer)

        for send in (dns.query.udp, dns.query.tcp):  # a busy leader may miss the second that it has
            wait_for(lambda: addresses("web.shop.marathon.mesos", send) == ["127.0.0.1", "127.0.0.2"], what="the leader's answer")
        first.process.send_signal(signal.SIGSTOP)
        assert addresses("WEB.shop.marathon.mesos") == addresses("web.shop.marathon.mesos", dns.query.tcp) == ["127.0.0.1", "127.0.0.2"]
        assert ask(port, "none.marathon.mesos").rcode() == dns.rcode.SERVFAIL or second.get("/v2/info")["elected"]
        assert ask(port, "example.test").rcode() == dns.rcode.REFUSED
        first.process.terminate()
        first.process.send_signal(signal.SIGCONT)

        def leads():
            assert addresses("web.shop.marathon.mesos") == ["127.0.0.1", "127.0.0.2"]
            return texts(ask(port, "_framework._tcp.marathon.mesos", "SRV").answer) == ["0 1 %d marathon.mesos." % second.port]

        wait_for(leads, 40, "the standby to lead")
        second.change("PUT", "/v2/apps/shop/web", {"instances": 1})
        assert addresses("web.shop.marathon.mesos") == [second.tasks("shop/web")[0]["host"]]
        second.kill()
    finally:
        ensemble.close()
