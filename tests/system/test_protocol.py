# SPDX-License-Identifier: Apache-2.0
"""Daemons and commands work with their own release and its neighbours, and refuse any other. The other releases are mocks here;
upgrade/ runs the real previous one."""

import contextlib
import http.server
import json
import socket
import struct
import threading

import pytest

from cli import FAILED, Cli
from harness import PATIENCE, find_port, wait_for
from marathon_service import FakeService

REMEDY = "Upgrade it: see docs/admin/upgrading.md"
VERSIONS = {"0.5.0": False, "0.6.0": True, "0.10.0": True, None: True}  # Whether it is served. None: the daemon does not tell.


def find_own_number(master):
    return int(master.get("/version", headers={"Meseta-Protocol": "0"}).headers["Meseta-Protocol"])


@contextlib.contextmanager
def mock_daemon(answers, number=None):
    """Leads, and takes links. `frames` tells whether a link has brought one."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            is_link = self.path.endswith("/link")
            body = json.dumps(answers[self.path]).encode() if self.path in answers else b""
            self.send_response(101 if is_link else 200 if self.path in answers else 404)
            if number is not None:
                self.send_header("Meseta-Protocol", number)
            if not is_link:
                self.send_header("Content-Length", len(body))
            self.end_headers()
            if is_link:
                self.close_connection = True
                server.frames |= len(self.rfile.read(8)) > 0
            else:
                self.wfile.write(body)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.frames, server.address = False, "127.0.0.1:%d" % server.server_port
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def describe_standby(version):
    """The answers of a mesos-marathon that forwards /v2/info to a leader of today."""
    return {"/v2/info": {"buildref": "meseta-0.7.0"}, "/v1/openapi.json": {"info": {"version": version}, "paths": "x" * 400_000}}


def wait_verdict(daemon, mock, is_served):
    wait_for(lambda: mock.frames or REMEDY in daemon.read_log(), 20, daemon.read_log)
    assert mock.frames == is_served and (REMEDY in daemon.read_log()) != is_served


def test_a_daemon_serves_its_neighbours_and_clients_without_a_number(master):
    own = find_own_number(master)
    plain = master.get("/version")
    assert plain.status == 200 and "Meseta-Protocol" not in plain.headers
    for number in own - 1, own, own + 1, "x":
        assert master.get("/version", headers={"Meseta-Protocol": str(number)}).status == 200
    for number, old in (own - 2, "the client"), (own + 2, "the server"):
        answer = master.get("/version", headers={"Meseta-Protocol": str(number)})
        assert answer.status == 400 and old + " is too old" in answer.text and REMEDY in answer.text


@pytest.mark.parametrize("header, is_served", [("", False), ("Meseta-Agent: n1\r\n", True)], ids=["0.5.0", "0.6.0"])
def test_a_master_judges_an_agent_without_a_number(master, header, is_served):
    def field(number, data):
        return bytes([number << 3 | 2, len(data)]) + data

    description = field(1, field(1, b"n1")) + field(2, b"1.11.0") + field(3, b"slave(1)@127.0.0.1:%d" % find_port())
    register = b"\x08\x01" + field(2, field(1, description))
    with socket.create_connection(("127.0.0.1", master.flags["port"]), 20 * PATIENCE) as link, link.makefile("rb") as answer:
        link.sendall(f"GET /meseta/link HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: meseta-link/1\r\n{header}\r\n".encode())
        while answer.readline().strip():
            pass
        link.sendall(struct.pack(">II", len(register), 1) + register)
        reply = answer.read(struct.unpack(">II", answer.read(8))[0])
        assert (b"needs Meseta 0.6.0 or later. " + REMEDY.encode() in reply) != is_served
        assert len(master.get("/slaves").json()["slaves"]) == is_served


@pytest.mark.parametrize("version", VERSIONS)
def test_an_agent_asks_a_master_without_a_number(cluster, version):
    with mock_daemon({"/version": {"meseta_version": version}} if version else {}) as mock:
        agent = cluster.start_agent(wait=False, master_flag=mock.address)
        wait_verdict(agent, mock, VERSIONS[version])


def test_an_agent_leaves_a_much_newer_master(cluster):
    with mock_daemon({}, number=1000) as mock:
        agent = cluster.start_agent(wait=False, master_flag=mock.address)
        wait_verdict(agent, mock, False)
        assert "this daemon is too old" in agent.read_log()


@pytest.mark.parametrize("answers, is_served", [({"/version": {"meseta_version": "0.5.0"}}, False),
                                                (describe_standby("0.5.0"), False), (describe_standby("0.6.0"), True)])
def test_a_member_of_a_group_asks_another(cluster, answers, is_served):
    port = find_port()
    with mock_daemon(answers) as mock:
        member = cluster.start_master(wait=False, port=port, masters=f"127.0.0.1:{port},{mock.address}", registry="replicated_log")
        wait_verdict(member, mock, is_served)


@pytest.mark.parametrize("build, is_served", [("meseta-0.5.0", False), ("meseta-0.6.0", True), ("62f0c48", True)])
def test_a_command_asks_a_service_without_a_number(cluster, build, is_served):
    answers = {"GET /v2/info": [{"buildref": build}], "GET /v2/ingress": [{"hosts": []}]}
    with FakeService(answers, protocol="") as service:
        done = Cli(cluster).run(["ingress", "list", service.flag])
    assert (done.returncode, REMEDY.encode() in done.stderr) == ((0, False) if is_served else (FAILED, True)), done.stderr


@pytest.mark.parametrize("command, path", [("ingress list", "/v2/ingress"), ("volume list", "/v2/volumes"), ("job info 7", None)])
@pytest.mark.parametrize("build", ["62f0c48", "meseta-0.6.0"])
def test_a_command_names_the_route_that_marathon_lacks(cluster, command, path, build):
    with FakeService({"GET /v2/info": [{"buildref": build}]}, protocol="") as service:
        done = Cli(cluster).run([*command.split(), service.flag])
    expected = f"{path or ''}. This command needs Meseta's mesos-marathon"
    assert done.returncode != 0 and (expected.encode() in done.stderr) == (build == "62f0c48"), done.stderr


@pytest.mark.parametrize("version", [{"version": "1.11.0"}, {"meseta_version": "0.6.0"}])
def test_a_command_names_the_route_that_mesos_lacks(cluster, version):
    with mock_daemon({"/version": version}) as mock:
        done = Cli(cluster).run(["usage", "--master=" + mock.address])
    assert done.returncode != 0 and (b"This command needs Meseta's master" in done.stderr) == ("version" in version), done.stderr


def test_a_command_asks_no_further_if_it_gets_a_number(cluster):
    with FakeService({"GET /v2/ingress": [{"hosts": []}]}) as service:
        Cli(cluster)(["ingress", "list", service.flag])
    assert service.asked == ["GET /v2/ingress"]
    with FakeService({"GET /v2/ingress": [{"hosts": []}]}, protocol="1000") as service:
        Cli(cluster).fails(["ingress", "list", service.flag], FAILED, "this command is too old")


def test_a_command_refuses_an_old_master_but_reports_a_change_that_it_has_made(cluster):
    answers = {"GET /version": [{"meseta_version": "0.5.0"}], "POST /api/v1": [{}]}
    with FakeService(answers, protocol="") as old:
        flag = old.flag.replace("service", "master")
        Cli(cluster).fails(["agent", "list", flag], FAILED, REMEDY)
        assert old.asked == ["POST /api/v1", "GET /version"]
    answers = {"GET /v2/info": [{"buildref": "meseta-0.5.0"}], "POST /v1/runs": [{"number": 7}]}
    with FakeService(answers, protocol="") as old:
        done = Cli(cluster).run(["job", "submit", old.flag, "--", "true"])
    assert (done.returncode, done.stdout) == (0, b"7\n") and REMEDY.encode() in done.stderr, old.asked
