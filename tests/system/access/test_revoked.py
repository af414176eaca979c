# SPDX-License-Identifier: Apache-2.0
"""A login is revoked while its owner has something open."""

import base64
import signal
import socket

import pytest

import harness
from cli import Cli
from harness import make_task, wait_for
from marathon_service import Marathon


def test_the_event_stream_of_the_service_ends(cluster, master, tmp_path):
    users = tmp_path / "users"
    users.write_text("ann pw\neve pw\n")
    marathon = Marathon(cluster, master, http_users=users)
    marathon.login = "ann:pw"
    marathon.start()

    def listen(login):
        stream = socket.create_connection(("127.0.0.1", marathon.port), 20 * harness.PATIENCE)
        stream.sendall(b"GET /v2/events HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n"
                       b"Authorization: Basic %s\r\n\r\n" % base64.b64encode(login))
        assert stream.recv(12) == b"HTTP/1.1 200"
        return stream
    with listen(b"ann:pw") as anns, listen(b"eve:pw") as eves:
        users.write_text("ann pw\n")
        marathon.process.send_signal(signal.SIGHUP)
        wait_for(lambda: "Read the credentials anew" in marathon.read_log(), what="the reload")
        marathon.change("POST", "/v2/apps", {"id": "/a", "cmd": "afterwards", "instances": 0}, 201)
        assert any(b"afterwards" in line for line in anns.makefile("rb"))
        assert not any(b"afterwards" in line for line in eves.makefile("rb"))


def test_a_session_in_a_task_ends(cluster, master, tmp_path):
    logins = tmp_path / "logins"
    logins.write_text("ann pw\neve pw\n")
    agent = cluster.start_agent(master, http_credentials=logins, authenticate_http_readwrite=True)
    scheduler = cluster.scheduler(master)
    scheduler.launch(scheduler.take_offer(), [make_task("sleep 1000", task_id="steady")])
    scheduler.wait_update("steady", "TASK_RUNNING")
    sessions = {}
    for name in "ann", "eve":
        config = tmp_path / (name + ".toml")
        config.write_text('[agent]\nprincipal = "%s"\nsecret = "pw"\n' % name)
        script = "echo in; until [ -e %s/go ]; do sleep 0.1; done; echo still in" % tmp_path
        sessions[name] = Cli(cluster, master, MESOS_CLI_CONFIG=str(config)).popen(cluster, ["task", "exec", "steady", "sh", "-c", script])
        assert sessions[name].stdout.readline() == b"in\n"
    logins.write_text("ann pw\n")
    agent.process.send_signal(signal.SIGHUP)
    assert sessions["eve"].communicate(timeout=20 * harness.PATIENCE)[0] == b""
    (tmp_path / "go").touch()
    assert sessions["ann"].communicate(timeout=20 * harness.PATIENCE)[0] == b"still in\n"


@pytest.mark.parametrize("secret", ["!", "*", "!$6$salt$" + "x" * 86, "$apr1$saltsalt$" + "x" * 22])
def test_a_disabled_login_is_no_password(cluster, tmp_path, secret):
    logins = tmp_path / "logins"
    logins.write_text("ann pw\neve %s\n" % secret)
    master = cluster.start_master(credentials=logins, authenticate_http_readonly=True)
    assert [master.get("/flags", login=login).status for login in ("ann:pw", "eve:" + secret)] == [200, 401]
