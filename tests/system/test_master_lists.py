# SPDX-License-Identifier: Apache-2.0
"""How agents and clients find the leader in a list of masters. The masters here are mocks, so that a test decides what each one
says. test_group_life.py has real ones."""

import http.server
import json
import os
import socket
import subprocess
import threading
import urllib.parse

import pytest

import cli as command_line
from harness import BIN, PATIENCE, find_port, get, wait_for


class Mock(http.server.ThreadingHTTPServer):
    """Says who leads, and takes agents' connections. With `is_foreign` it lacks /meseta/leader, like a master of Apache Mesos."""

    def __init__(self, name, is_foreign=False):
        super().__init__(("127.0.0.1", 0), Handler)
        self.name, self.is_foreign, self.address = name, is_foreign, "127.0.0.1:%d" % self.server_port
        self.changed = threading.Condition()
        self.leader, self.masters, self.version = None, [], 0
        self.cluster = None  # its id; Apache's master has none
        self.links = self.open_links = self.answers = 0
        self.told, self.is_closed = None, False  # the version that the client has shown to know
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def say(self, leader, masters=None):
        with self.changed:
            self.leader, self.masters, self.version = leader, masters or self.masters, self.version + 1
            self.changed.notify_all()

    def wait_told(self):
        wait_for(lambda: self.told == self.version, what=self.name + " to be asked")

    def handle_error(self, *_):
        pass  # clients hang up


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        mock, url = self.server, urllib.parse.urlparse(self.path)
        if url.path == "/meseta/link":
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: meseta-link/1\r\n")
            if mock.masters:
                self.wfile.write(("Meseta-Masters: %s %s\r\n" % (mock.name, ",".join(m.address for m in mock.masters))).encode())
            if mock.cluster:
                self.wfile.write(("Meseta-Cluster: %s\r\n" % mock.cluster).encode())
            self.wfile.write(b"\r\n")
            with mock.changed:
                mock.links, mock.open_links = mock.links + 1, mock.open_links + 1
            try:
                self.rfile.read()
            finally:
                with mock.changed:
                    mock.open_links -= 1
        elif url.path == "/maintenance/schedule" and mock.leader is mock:
            self.answer(200, b"{}")
        elif url.path in ("/redirect", "/maintenance/schedule"):
            self.answer(307, Location="//" + mock.leader.address) if mock.leader else self.answer(503)
        elif url.path == "/meseta/leader" and not mock.is_foreign:
            with mock.changed:
                if url.query == "seen=%d" % mock.version:
                    mock.told = mock.version
                name = mock.name  # A new name stands for a power cut, after which the earlier requests get no answer.
                mock.changed.wait_for(lambda: (url.query != "seen=%d" % mock.version and mock.name == name) or mock.is_closed)
                mock.answers += 1
                view = {"self": mock.name, "leader": mock.leader.name if mock.leader else "", "tag": str(mock.version),
                        "masters": [m.address for m in mock.masters]}
                if mock.cluster and mock.leader is mock:
                    view["cluster"] = mock.cluster
            self.answer(200, json.dumps(view).encode())
        else:
            self.answer(404)

    def log_message(self, *_):
        pass


@pytest.fixture
def mocks():
    made = []

    def make(names, **options):
        """The first one leads."""
        group = [Mock(name, **options) for name in names]
        made.extend(group)
        for mock in group:
            mock.say(group[0], group)
        return group
    yield make
    for mock in made:
        mock.is_closed = True
        mock.say(None)
        mock.shutdown()
        mock.server_close()


@pytest.fixture
def useless():
    """Addresses at which nobody listens, and at which nobody answers."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        yield ["127.0.0.1:%d" % find_port(), "127.0.0.1:%d" % silent.getsockname()[1]]


def resolve(master, *flags):
    return subprocess.run([os.path.join(BIN, "mesos-resolve"), *flags, master], capture_output=True, text=True, check=False,
                          timeout=30 * PATIENCE)


def wait_at(mock, *others):
    wait_for(lambda: mock.open_links == 1 and not any(other.open_links for other in others), what="the agent to be at " + mock.name)


def test_an_agent_leaves_a_leader_that_the_others_have_replaced(cluster, mocks, useless):
    a, b, c = mocks("abc")
    cluster.start_agent(wait=False, master_flag=",".join(useless + [c.address, b.address, a.address]))
    wait_at(a, b, c)
    c.say(b)  # hearsay: b does not serve yet
    c.wait_told()
    assert b.links == 0
    b.say(b)  # a goes on claiming the lead, as a paused master does when it wakes up
    wait_at(b, a, c)
    a.say(a)
    a.wait_told()
    c.say(c)
    wait_at(c, a, b)
    assert (a.links, b.links, c.links) == (1, 1, 1)


def test_an_agent_finds_a_leader_that_had_a_power_cut_as_a_standby(cluster, mocks):
    a, b, c = mocks("abc")
    cluster.start_agent(wait=False, master_flag=",".join(mock.address for mock in (a, b, c)))
    wait_at(a, b, c)
    b.wait_told()
    b.name = "b2"
    b.say(b)
    c.say(b)
    wait_at(b, a, c)


OURS, THEIRS = "11111111-1111-4111-8111-111111111111", "22222222-2222-4222-8222-222222222222"


def test_an_agent_looks_on_for_the_leader_of_its_own_cluster(cluster, mocks):
    """The one address that it was given becomes a standby of a larger cluster."""
    a, b, c = ours = mocks("abc")
    x, y, z = theirs = mocks("xyz")
    for mock in ours + theirs:
        mock.cluster = OURS if mock in ours else THEIRS
    agent = cluster.start_agent(wait=False, master_flag=a.address, cluster_id=OURS)
    wait_at(a)
    for mock in b, c:
        mock.say(None)
        mock.wait_told()
    a.say(x, theirs)
    wait_for(lambda: x.address + " leads the cluster " + THEIRS in agent.read_log(), what="the warning")
    b.say(b)
    wait_at(b, a)
    assert x.links == y.links == z.links == 0


def test_a_claimant_without_an_id_needs_votes(cluster, mocks):
    """It may be a lone master of an earlier release, or a member that is not upgraded yet."""
    a, b, c = mocks("abc")
    a.cluster = OURS
    cluster.start_agent(wait=False, master_flag=",".join(mock.address for mock in (a, b, c)), cluster_id=OURS)
    wait_at(a, b, c)
    b.wait_told()
    c.say(c)
    c.wait_told()
    assert (a.open_links, c.links) == (1, 0)
    b.say(c)
    wait_at(c, a, b)


def test_an_agent_learns_masters_that_its_flag_lacks(cluster, mocks):
    a, b = mocks("ab")
    late, = mocks("l")
    late.say(a, [a, b, late])
    cluster.start_agent(wait=False, master_flag=a.address)
    wait_at(a)
    b.wait_told()
    a.say(a, [a, b, late])
    b.say(a, [a, b, late])
    late.wait_told()
    late.say(late, [late])
    wait_at(late, a, b)
    assert (a.links, b.links) == (1, 0)


def test_a_single_master_is_asked_nothing(cluster, mocks):
    alone, = mocks("a")
    alone.masters = []
    agent = cluster.start_agent(wait=False, master_flag=alone.address)
    wait_at(alone)
    agent.wait_serving().stop()
    assert alone.answers == 0


@pytest.mark.parametrize("is_foreign", [False, True])
def test_one_shot_clients_ask_all_at_once(cluster, mocks, useless, is_foreign):
    a, b = mocks("ab", is_foreign=is_foreign)
    with open(cluster.path("masters"), "w", encoding="ascii") as file:
        file.write("%s,\n%s\n%s\n" % (*useless, b.address))
    for master in (", ".join(useless + [b.address]), "file://" + cluster.path("masters")):
        assert resolve(master, "--timeout=30secs").stdout == a.address + "\n"
        # The mock has no other endpoint. A request to the silent address would end in a timeout.
        command_line.Cli(cluster, master).fails(["flags"], command_line.FAILED, "(status 501)")


def test_what_is_in_the_way_is_named(cluster, mocks, useless):
    a, = mocks("a")
    a.say(None)
    done = resolve(",".join(useless + [a.address]), "--timeout=%gsecs" % PATIENCE)
    assert done.returncode == 255
    for text in (useless[0] + ": connection refused", useless[1] + " has not answered", a.address + " knows no leader"):
        assert text in done.stderr
    dead = [useless[0], "127.0.0.1:%d" % find_port()]
    text = command_line.Cli(cluster, ",".join(dead)).fails(["state"], command_line.UNREACHABLE, "Cannot reach a leading master")
    assert all(address + ": " in text for address in dead)


@pytest.mark.parametrize("masters, text", [
    ("127.0.0.1:1,127.0.0.1:x", "Bad address '127.0.0.1:x'"), (",", "the host is missing"),
    ("127.0.0.1:1,zk://user:secret@127.0.0.1/m", "only addresses, no zk:// URL"),
    (",".join("127.0.0.1:%d" % port for port in range(1, 18)), "more than 16 addresses")])
def test_bad_lists(cluster, masters, text):
    agent = cluster.start_agent(wait=False, master_flag=masters)
    assert agent.process.wait(10 * PATIENCE) == 1 and text in agent.read_log() and "secret" not in agent.read_log()
    command_line.Cli(cluster, masters).fails(["state"], command_line.USAGE, text)


def test_a_real_master_names_itself(master):
    view = get(master.address, "/meseta/leader").json()
    assert view["self"] == view["leader"] == master.state()["id"] and view["masters"] == []
    with pytest.raises(TimeoutError):
        get(master.address, "/meseta/leader?seen=" + view["tag"], timeout=0.1)
    assert get(master.address, "/meseta/leader?seen=other").json() == view
