# SPDX-License-Identifier: Apache-2.0
"""`mesos dashboard`: which requests it passes on. tests/web/test_secure_pages.py uses it with a browser."""

import contextlib
import functools
import http.client
import os
import re
import signal
import socket
import subprocess

import pytest

import harness
from harness import BIN, PATIENCE, wait_for
from lib.dashboard_command import Dashboard
from secure import UIDS, Laptop, exchange

OWN = {"Sec-Fetch-Site": "same-origin"}


def connect(port):
    return http.client.HTTPConnection("127.0.0.1", port, timeout=45 * PATIENCE)


def ask(port, path, headers, method="GET"):
    return exchange(connect(port), method, path, headers=headers)


def enter(dashboard, link):
    """The headers of an own page's requests."""
    cookie = ask(dashboard.port, link[link.index("/meseta/"):], {}).headers["Set-Cookie"]
    assert cookie.endswith("; Path=/; HttpOnly; SameSite=Strict")
    return {**OWN, "Cookie": "before=1; %s; after=2" % cookie.split(";")[0]}


@contextlib.contextmanager
def open_stream(dashboard, headers):
    """Its end is awaited after the block."""
    with contextlib.closing(connect(dashboard.port)) as connection:
        connection.request("GET", "/dashboard/stream", headers=headers)
        stream = connection.getresponse()
        assert stream.status == 200
        yield
        with pytest.raises((http.client.IncompleteRead, ConnectionError)):
            for _ in range(50):
                stream.read1()


def test_only_the_browser_with_the_link_gets_in(cluster, secure):
    secure.start(agents=0, people=("ann",))
    start = functools.partial(Dashboard, cluster, functools.partial(secure.popen, "ann"))
    dashboard = start(environment={"SSH_CONNECTION": "192.0.2.1 40000 192.0.2.7 22"})
    second = start(environment={"SUDO_UID": str(UIDS["bob"])})
    port, entry = dashboard.port, dashboard.link[dashboard.link.index("/meseta/"):]
    assert re.fullmatch(r"[0-9a-f]{16}\.localhost", dashboard.name) and second.name != dashboard.name
    assert "acts as ann" in dashboard.read() and "ssh" not in second.read()
    for cookie in ("", "meseta-%d=" % port, "meseta-%d=%s" % (port, entry[-32:])):
        answer = ask(port, "/meseta/whoami", {**OWN, "Cookie": cookie})
        assert answer.status == 401 and "mesos dashboard" in answer.text
    assert [ask(port, path, {}).status for path in ("/meseta/enter", entry[:-1], second.link[second.link.index("/meseta/"):])] == [401] * 3

    own = enter(dashboard, dashboard.link)
    assert [ask(port, path, {}).status for path in (entry, entry[:-32])] == [401] * 2
    answer = ask(port, "/meseta/whoami", {**own, "Meseta-For": "master:m1"})
    assert answer.json()["principal"] == "ann" and ask(port, "/flags", own).status == 403
    other = int(answer.headers["Meseta-Other-Port"])
    assert "ssh -N -L {0}:127.0.0.1:{0} -L {1}:127.0.0.1:{1} ann@192.0.2.7\n".format(port, other) in dashboard.read()
    assert ask(second.port, "/meseta/whoami", own).status == 401

    # A cookie goes to every port of its name, so it is not enough.
    local = "127.0.0.1:%d" % port
    assert secure.request_plainly(UIDS["ann"], local, "GET", "/meseta/whoami", headers=own).status == 200
    with pytest.raises(ConnectionError):
        secure.request_plainly(UIDS["bob"], local, "GET", "/meseta/whoami", headers=own)
    assert "uid %d was refused" % UIDS["bob"] in dashboard.read()
    assert secure.request_plainly(UIDS["bob"], "127.0.0.1:%d" % second.port, "GET", "/meseta/whoami", headers=OWN).status == 401

    for site in "same-site", "cross-site":
        foreign = {**own, "Sec-Fetch-Site": site, "Sec-Fetch-Dest": "document"}
        for at, method, path in ((port, "GET", "/state"), (port, "POST", "/"), (port, "GET", "/?jsonp=f"), (other, "GET", "/v2/apps"),
                                 (port, "GET", "/dashboard/sign-out")):
            assert ask(at, path, foreign, method).status == 403
        assert [ask(port, "/", {**foreign, "Sec-Fetch-Dest": kind}).status for kind in ("document", "iframe")] == [200, 403]
    assert ask(port, "/state", {"Cookie": own["Cookie"]}).status == 403

    with open_stream(dashboard, own):
        assert ask(port, "/dashboard/sign-out", OWN).status == 200 and ask(port, "/state", own).status == 200
        assert ask(port, "/dashboard/sign-out", own).status == 200
    assert ask(port, "/state", own).status == 401
    own = enter(dashboard, dashboard.wait_link(2))

    for flag, text in ("--port=%d" % port, "Choose another --port"), ("--port=65535", "from 1 to 65534"):
        done = secure.run("ann", "mesos", "dashboard", flag)
        assert done.returncode != 0 and text in done.stderr and done.stdout == ""
    with contextlib.suppress(OSError), socket.create_server(("::1", 0), family=socket.AF_INET6) as taken:
        assert secure.run("ann", "mesos", "dashboard", "--port=%d" % taken.getsockname()[1]).stdout == ""
    second.process.send_signal(signal.SIGINT)
    assert second.wait_end() == 0

    with open_stream(dashboard, own):
        secure.mesos("admin", "user", "remove", "ann")
    assert dashboard.wait_end() == 6 and "mesos user add ann" in dashboard.read()

    # The master's own port says how to get in, and a browser gets no prompt for a password.
    assert "mesos dashboard" in secure.request_plainly(UIDS["ann"], secure.leader.address, "GET", "/").text
    for headers in {"Sec-Fetch-Dest": "empty"}, {}:
        answer = secure.request("stranger", "GET", "/dashboard/stream", headers=headers)
        assert ("mesos dashboard" in answer.text, "WWW-Authenticate" in answer.headers) == (bool(headers), not headers)


def test_it_outlasts_an_authority_and_a_paused_service(cluster, secure):
    secure.start(agents=0, people=("ann",), services=True)
    dashboards = [Dashboard(cluster, popen) for popen in (Laptop(secure, "ann").login().popen, functools.partial(secure.popen, "ann"))]
    owns = [enter(dashboard, dashboard.link) for dashboard in dashboards]
    secure.mesos("admin", "cluster", "authority", "replace", "--now")
    for dashboard, own in zip(dashboards, owns, strict=True):
        wait_for(lambda dashboard=dashboard, own=own: ask(dashboard.port, "/meseta/whoami", own).status == 200, 30, "a new pass")
    other = int(ask(dashboards[0].port, "/health", owns[0]).headers["Meseta-Other-Port"])
    wait_for(lambda: ask(other, "/v2/apps", owns[0]).status == 200, 30, "the service")

    # A browser would send a change again if its connection were just closed.
    with contextlib.closing(connect(other)) as connection:
        connection.request("GET", "/ping", headers=owns[0])
        connection.getresponse().read()
        secure.service.process.send_signal(signal.SIGSTOP)
        try:
            connection.request("DELETE", "/v2/apps/none", headers=owns[0])
            assert connection.getresponse().status in (502, 503)  # the second one if it had to connect anew
        finally:
            secure.service.process.send_signal(signal.SIGCONT)
    wait_for(lambda: ask(other, "/v2/apps", owns[0]).status == 200, 30, "the service")


def test_an_open_cluster_needs_only_its_address(master):
    done = subprocess.run([os.path.join(BIN, "mesos"), "dashboard", "--master=" + master.address], capture_output=True, text=True,
                          timeout=30 * PATIENCE, check=True)
    assert done.stdout == "http://%s/\n" % master.address and harness.get(master.address, "/").status == 200
