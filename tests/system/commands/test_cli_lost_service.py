# SPDX-License-Identifier: Apache-2.0
"""Commands whose leading service is lost."""

import contextlib
import http.server
import json
import signal
import threading

import pytest

import cli as command_line
from harness import wait_for
from lib.secure_admin import list_seats


def field(number, value):
    """A short protobuf field."""
    return bytes([number << 3, value]) if isinstance(value, int) else bytes([number << 3 | 2, len(value)]) + value


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = self.server.answer(self.command)
        if body is not None:
            self.send_response(200)
            self.send_header("Meseta-Protocol", self.headers.get("Meseta-Protocol", ""))  # or the command asks for the release too
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


@pytest.fixture
def scene(cluster):
    """A master names the first of two services until that has got a request. The first never answers."""
    seen, over = [], threading.Event()
    with contextlib.ExitStack() as stack:
        def serve(answer):
            server = stack.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
            server.answer = answer
            threading.Thread(target=server.serve_forever, args=(0.05,)).start()
            stack.callback(server.shutdown)
            return "127.0.0.1:%d" % server.server_port

        def as_lost(method):
            seen.append("lost " + method)
            if method == "GET":
                over.wait()

        def as_successor(method):
            seen.append("successor " + method)
            return b'{"runs": []}'

        def as_master(_):
            info = field(1, b"root") + field(2, b"marathon") + field(9, b"http://" + services[bool(seen)].encode())
            return field(1, 10) + field(11, field(1, field(1, info) + field(2, 1) + field(3, 1) + field(11, 0)))

        services = serve(as_lost), serve(as_successor)
        master = serve(as_master)
        stack.callback(over.set)
        yield command_line.Cli(cluster, master), seen


def test_a_question_goes_to_the_successor_of_a_silent_service(scene):
    mesos, seen = scene
    mesos("queue list")
    assert seen == ["lost GET", "successor GET"]


def test_a_change_that_was_sent_is_not_repeated(scene):
    mesos, seen = scene
    mesos.fails("job submit -- true", command_line.UNREACHABLE, "it is not known whether this was done")
    assert seen == ["lost POST"]


def test_a_submission_waits_for_the_election(secure):
    secure.start(masters=3, agents=0, people=(), services=True, service_flags={"election_timeout": "5secs"})
    services = [machine.service for machine in secure.machines]
    wait_for(lambda: list_seats(secure, services[0]) == ["leader", "voter", "voter"], 30, "the services' votes")
    leader = secure.request("admin", "GET", "/v2/leader", to=services[0]).json()["leader"]
    lost = next(service for service in services if service.address == leader)
    lost.process.send_signal(signal.SIGSTOP)  # it completes no TLS handshake, so nothing is sent to it
    try:
        secure.mesos("admin", "job", "submit", "--name=once", "--", "true")
    finally:
        lost.kill()
    assert [run["name"] for run in json.loads(secure.mesos("admin", "queue", "list", "-o", "json"))] == ["once"]
