# SPDX-License-Identifier: Apache-2.0
"""What a newly installed ingress does with requests: headers, HTTP/2, the access log, and the settings of routes."""

import contextlib
import json
import pathlib
import re
import shutil
import socket
import subprocess
from typing import Any

import pytest

from harness import wait_for
from lib import new_cluster
from lib.ingress import Ingress, make_certificate

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES, pytest.mark.skipif(not shutil.which("haproxy"), reason="needs haproxy")]

# It answers with its task's id and the request's headers. /sleep/N waits first.
ECHO = """
import http.server, json, os, time
class Echo(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep(int(self.path[7:]) if self.path.startswith("/sleep/") else 0)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"task": os.environ["MESOS_TASK_ID"], "headers": self.headers.items()}).encode())
http.server.ThreadingHTTPServer(("", int(os.environ["PORT0"])), Echo).serve_forever()
"""
FORGED = ["Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Forwarded-Prefix", "X_Forwarded_For", "X-Real-IP",
          "True-Client-IP", "Client-IP"]
CLIENT, PROXY = "127.0.0.5", "127.0.0.6"
CONNECTIONS = 40


class Site:
    """ann has the wildcard *.shop.test with her own certificate. The admin's certificate has it too, but HAProxy prefers her key's type."""

    def __init__(self, secure: Any) -> None:
        self.secure, path = secure, secure.cluster.path
        secure.start(services=True)
        self.admins = str(make_certificate(path("site.pem"), "shop.test", "*.shop.test", "dashboard.test", key=["rsa:2048"]))
        self.anns = str(make_certificate(path("ann.pem"), "*.shop.test"))
        self.ingress = Ingress(secure, certificate=self.admins, dashboard="dashboard.test", timeout=3, connections=CONNECTIONS,
                               trusted_proxies=PROXY)
        secure.mesos("ann", "secret", "set", "tls", stdin=pathlib.Path(self.anns).read_text(encoding="ascii"))
        said = self.deploy(
            "ann", "web", {"host": "shop.test"}, {"host": "www.shop.test", "redirect": "shop.test"},
            {"host": "slow.shop.test", "timeoutSeconds": 600}, {"host": "slow.test", "timeoutSeconds": 600, "tls": False},
            {"host": "cart.shop.test", "sticky": True},
            *({"host": f"slow{at}.test", "timeoutSeconds": 601 + at, "tls": False} for at in range(4)))
        assert said.count(" redirects to shop.test\n") == 1 and "is at https://www." not in said, said
        self.deploy("bob", "patient", {"host": "patient.test", "timeoutSeconds": 600, "tls": False})

    def deploy(self, who: str, name: str, *routes: dict[str, Any]) -> str:
        app = {"id": name, "args": ["python3", "-c", ECHO], "cpus": 0.1, "mem": 32, "ingress": routes}
        return self.secure.mesos(who, "app", "deploy", "-", "--wait", "--watch=0", stdin=json.dumps(app), timeout=120)

    def curl(self, url: str, *flags: str, source: str = CLIENT) -> str:
        port = self.ingress.https_port if url.startswith("https:") else self.ingress.http_port
        command = ["curl", "-s", "--noproxy", "*", "--interface", source, "--cacert", self.admins, "--connect-to",
                   f"::{self.ingress.ip}:{port}", *flags, url]
        return subprocess.run(command, input="body", capture_output=True, text=True, check=False).stdout

    def show(self, what: str, url: str, *flags: str) -> str:
        return self.curl(url, "-o", "/dev/null", "-w", f"%{{{what}}}", *flags)

    def find_task(self, url: str, *flags: str) -> str:
        """Returns "" if no instance answers."""
        found = re.search(r'"task": "(.*?)"', self.curl(url, *flags))
        return found[1] if found else ""


def forge_headers(site: Site) -> None:
    def send(source: str) -> list[tuple[str, str]]:
        answer = site.curl("https://shop.test/", *(f"-H{name}: forged" for name in FORGED), source=source)
        return sorted((name.lower(), value) for name, value in json.loads(answer)["headers"] if name[0] in "xXfFtT" or value == "forged")

    assert send(CLIENT) == [("x-forwarded-for", CLIENT), ("x-forwarded-host", "shop.test"),
                            ("x-forwarded-port", str(site.ingress.https_port)), ("x-forwarded-proto", "https"), ("x-real-ip", CLIENT)]
    assert {("x-forwarded-for", "forged"), ("x-forwarded-for", PROXY), ("x-real-ip", "forged")} <= set(send(PROXY))


def speak_http_2(site: Site) -> None:
    assert site.show("http_version", "https://shop.test/", "--http2") == "2"
    # A master must get no body of unknown size.
    assert site.show("http_code", "https://dashboard.test/") == "200"
    assert site.show("http_code", "https://dashboard.test/", "--http1.1", "-T-") == "413"
    # The response to HTTP/2 is lost if curl sees the reset of its upload first.
    wait_for(lambda: site.show("http_code", "https://dashboard.test/", "--http2", "-T-") == "413", 60, "the refusal of the body")


def read_the_log(site: Site) -> None:
    def find_line() -> str:
        lines = site.secure.mesos("admin", "app", "logs", "haproxy/balancer").splitlines()
        return next((line for line in lines if "/logged" in line), "")

    site.curl("https://shop.test/logged?token=secret", "-A", 'a/1" \\/\\"\t\x1b[0m%ci', "-e", "https://other.test/?token=secret")
    line = wait_for(find_line, 60, "the request in the log")
    start = rf'shop.test:{site.ingress.https_port} {CLIENT} - - \[\d\d/\w+/[\d:]+ \+0000\] "GET /logged HTTP/2.0" 200 \d+ '
    assert re.search(start + re.escape(r'"https://other.test/" "a/1\" \\/\\\"\t\u001b[0m%ci" '), line) and "secret" not in line, line
    assert "/logged" not in site.secure.run("ann", "mesos", "app", "logs", "/haproxy/balancer").stdout


def wait_long(site: Site) -> None:
    assert site.show("http_code", "https://shop.test/sleep/600") == "504"
    assert site.show("http_code", "https://slow.shop.test/sleep/4") == "200"
    with contextlib.ExitStack() as stack:
        for at in range(CONNECTIONS):
            client = stack.enter_context(socket.create_connection((site.ingress.ip, site.ingress.http_port)))
            client.sendall(b"GET /sleep/600 HTTP/1.0\r\nHost: slow%d.test\r\n\r\n" % (at % 4))
        assert site.show("http_code", "https://shop.test/", "--max-time", "30") == "200"
        wait_for(lambda: site.show("http_code", "http://slow.test/") == "503", 60, "the limit of that owner")
        assert site.show("http_code", "http://patient.test/") == "200"


def find_plain_http(site: Site) -> None:
    app = {"id": "bare", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "ingress": [{"host": "bare.test"}]}
    site.secure.mesos("ann", "app", "deploy", "-", stdin=json.dumps(app))
    wait_for(lambda: "`tls: false`" in site.secure.run("ann", "mesos", "ingress", "list").stdout, 30, "the hint")
    site.secure.mesos("ann", "app", "delete", "bare", "--yes", "--wait")


def redirect(site: Site) -> None:
    targets = {site.show("redirect_url", scheme + "://www.shop.test/a?b=%20") for scheme in ("http", "https")}
    assert targets == {f"https://shop.test:{site.ingress.https_port}/a?b=%20"}


def stick(site: Site) -> None:
    url, cookies = "https://cart.shop.test/", {}

    def meet_all() -> bool:
        answer = site.curl(url, "-i")
        cookies[re.findall(r'"task": "(.*?)"', answer)[0]] = re.findall(r"set-cookie: (.*?);.*HttpOnly; Secure", answer)[0]
        return len(cookies) == 3

    def is_kept() -> bool:
        return all(site.find_task(url, "-b", cookie) == task for task, cookie in [*cookies.items()] * 4)

    site.secure.mesos("ann", "app", "scale", "web", "3", "--wait", timeout=120)
    wait_for(meet_all, 60, "a cookie of each instance")
    assert is_kept() and "set-cookie" not in site.curl("https://shop.test/", "-i")
    site.secure.mesos("admin", "package", "update", "haproxy", "--set=retries=9", timeout=120)
    wait_for(is_kept, 60, "another balancer to obey the cookies")
    site.secure.mesos("ann", "app", "scale", "web", "1", "--wait", timeout=120)
    assert all(site.find_task(url, "-b", cookie) for cookie in cookies.values())


def serve_a_wildcard(site: Site) -> None:
    for name in "bob.shop.test", "idle.shop.test":
        site.secure.mesos("admin", "ingress", "give", name, "--user=bob")
    site.deploy("bob", "api", {"host": "bob.shop.test", "path": "/api"})
    site.secure.mesos("admin", "ingress", "give", "*.shop.test", "--user=ann")
    site.deploy("ann", "all", {"host": "*.shop.test", "certificate": "tls"})
    assert site.find_task("https://any.shop.test/", "--cacert", site.anns).startswith("all.")
    assert site.find_task("https://cart.shop.test/").startswith("web.")
    assert site.find_task("https://bob.shop.test/api").startswith("api.")
    hosts = "bob.shop.test", "idle.shop.test", "a.b.shop.test"
    assert [site.show("http_code", f"https://{host}/", "-k") for host in hosts] == ["404"] * 3


def test_requests(secure: Any) -> None:
    site = Site(secure)
    for step in forge_headers, speak_http_2, read_the_log, wait_long, find_plain_http, redirect, stick, serve_a_wildcard:
        step(site)
