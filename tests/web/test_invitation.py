# SPDX-License-Identifier: Apache-2.0
"""A colleague with only a browser: her invitation, in Chromium, through the ingress."""

import base64
import contextlib
import hashlib
import http.client
import http.server
import json
import socket
import ssl
import subprocess
import threading
import types
import urllib.parse

import pytest

import looks
from browser import Browser
from harness import wait_for
from lib.ingress import Ingress, make_certificate
from lib.oci_tasks import save_images
from secure import exchange
from test_secure_pages import GONE, wait_live
from test_services import definition, fill, press

HOST, SIBLING = "cluster.meseta.test", "shop.meseta.test"
MARKUP = "<script>document.title = 1</script><b id=injected>hello</b>"
MAIN = "document.querySelector('main')"


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    return make_certificate(str(tmp_path_factory.mktemp("site") / "site.pem"), HOST, SIBLING)


def run_browser(certificate):
    """It trusts only that certificate, and finds the site's names on loopback."""
    key = subprocess.run(["openssl", "pkey", "-in", certificate, "-pubout", "-outform", "der"], capture_output=True, check=True).stdout
    one = Browser("--host-resolver-rules=MAP *.meseta.test 127.0.0.1", "--no-proxy-server",
                  "--ignore-certificate-errors-spki-list=" + base64.b64encode(hashlib.sha256(key).digest()).decode())
    one.page().close()
    yield one
    one.close()


@pytest.fixture(scope="module")
def browser(certificate):
    yield from run_browser(certificate)


class Client:
    """Sends what a browser would send, for the checks that need no page."""

    def __init__(self, link, certificate):
        self.url = urllib.parse.urlsplit(link)
        self.context = ssl.create_default_context(cafile=certificate)
        self.headers = {"Sec-Fetch-Site": "same-origin"}
        answer = self.ask("POST", "/session", link.split("=")[1])
        assert answer.status == 200, answer.text
        self.headers["Cookie"] = answer.headers["Set-Cookie"].split(";")[0]

    def connect(self):
        connection = http.client.HTTPConnection(self.url.netloc)
        connection.sock = self.context.wrap_socket(socket.create_connection(("127.0.0.1", self.url.port), 60), server_hostname=HOST)
        return connection

    def ask(self, method, path, body=None, **headers):
        return exchange(self.connect(), method, path, body, {**self.headers, **headers})

    @contextlib.contextmanager
    def losing_its_streams(self):
        with contextlib.ExitStack() as stack:
            streams = []
            for path in "/dashboard/stream", "/v2/events":
                connection = stack.enter_context(contextlib.closing(self.connect()))
                connection.request("GET", path, headers={**self.headers, "Accept": "text/event-stream"})
                streams.append(connection.getresponse())
            assert [stream.status for stream in streams] == [200, 200]
            yield
            assert self.ask("GET", "/v2/apps").status == 401
            for stream in streams:
                with pytest.raises((http.client.IncompleteRead, ConnectionError)):
                    wait_for(lambda stream=stream: not stream.read1(), 60, "the end of the stream")


@contextlib.contextmanager
def serve_task(certificate=None):
    """A web server like a member's. Yields its port, and the header Cookie of each request."""
    cookies = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            cookies.append(self.headers.get("Cookie"))
            self.send_response(200)
            self.send_header("Content-Type", "text/html")
            self.end_headers()
            self.wfile.write(b"<link rel=icon href=data:,>a task")

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server.server_port, cookies
        finally:
            server.shutdown()


def deploy(secure, who, app):
    """Returns the URL's path for a file of its sandbox, without the file's name."""
    answer = secure.request(who, "POST", "/v2/apps", {"cpus": 0.1, "mem": 32, **app}, to=secure.service)
    assert answer.status == 201, answer.text

    def read():
        return secure.service.get("/v2/apps" + app["id"])["app"]
    task, = wait_for(lambda: [one for one in read()["tasks"] if one["state"] == "TASK_RUNNING"], 60, lambda: json.dumps(read()))
    framework = secure.service.get("/v2/info")["frameworkId"]
    return f"/agent/{task['slaveId']}/files/download?path=/frameworks/{framework}/executors/{task['id']}/runs/latest/"


def invite(secure, *words):
    return secure.mesos("admin", "user", "invite", *words).strip()


def fetch_status(page, path, method="GET"):
    return page.run(f"fetch({json.dumps(path)}, {{method: '{method}'}}).then((answer) => answer.status)")


def sign_in(page, link):
    """From the page of a visitor who is signed out."""
    page.wait_text("mesos user invite", MAIN, 60)
    fill(page, "#signed-out input", link)
    page.click("#signed-out button")
    page.click("#invitation button")
    wait_live(page, "carla")


def check_her_project(page):
    page.click("#projects a")
    page.wait(f"document.querySelector('#addresses a')?.hostname == '{SIBLING}'", timeout=60)
    page.click("a[href^='#/new?group']")
    page.wait("document.querySelector('#field-project')?.value == 'project:shop'")
    fill(page, "#field-id", "/shop/new")
    page.wait("document.querySelector('[data-json]').value.includes('/shop/new')")
    for user, app_id in ("", "/new"), ("project:shop", "/shop/new"):
        fill(page, "#field-project", user)
        page.wait(f"document.querySelector('#field-id').value == '{app_id}'")
        assert definition(page).get("user", "") == user
    fill(page, "#field-ingress-0-host", "new.meseta.test")
    press(page, "See what will change")
    page.wait_text("project:shop", "document.querySelector('#review')", 30)
    page.run("window.confirm = () => true; location.hash = '#/apps/shop/web'")
    page.wait(f"document.querySelector('.page-head #addresses a')?.hostname == '{SIBLING}'", timeout=60)
    page.wait_text("Restart", MAIN)
    assert "ingressState" not in page.text("#configuration")
    looks.keep(page, "invitation-app")
    page.click("#instances .links a")
    page.wait_text(MARKUP, "document.querySelector('.reader')", 30)
    assert page.text("#injected") is None
    page.click(".trail a[href^='#/instances/']")
    page.click("#open-shell")
    page.wait("document.querySelector('.terminal input')?.disabled === false", timeout=60)
    fill(page, ".terminal input", "echo $((6 * 7))-is-in")
    page.run("document.querySelector('.terminal form').requestSubmit()")
    page.wait_text("42-is-in", "document.querySelector('.terminal .reader')", 30)


def check_other_sites(cluster, page, origin, certificate):
    for scheme, own in ("http", None), ("https", make_certificate(cluster.path("task.pem"), HOST)):
        with serve_task(own) as (port, cookies):
            page.masters.append(f"{HOST}:{port}")
            assert page.run(f"fetch('{scheme}://{HOST}:{port}/', {{mode: 'no-cors', credentials: 'include'}}).then(() => 0, () => 1)")
            assert cookies == []
    with serve_task() as (port, cookies):
        page.masters.append(f"{HOST}:{port}")
        assert "ERR_SSL" in page.call("Page.navigate", url=f"http://{HOST}:{port}/")["errorText"] and cookies == []  # by HSTS
    with serve_task(certificate) as (port, cookies):
        page.masters.append(f"{SIBLING}:{port}")
        page.open(f"https://{SIBLING}:{port}/")
        page.wait_text("a task")
        page.run(f"fetch('{origin}/v2/apps/shop/web/restart', {{method: 'POST', mode: 'no-cors', credentials: 'include'}}).catch(() => 0)")
        page.run(f"location = '{origin}/v2/apps'")
        page.wait_text("another site")
        assert set(cookies) == {None}


def check_an_admins_session(secure, certificate, sandbox):
    client = Client(invite(secure, "ada"), certificate)
    assert client.ask("GET", "/meseta/accounts", Cookie="x__Host-meseta=1; " + client.headers["Cookie"]).status == 200
    for method, path in (("POST", "/meseta/accounts"), ("POST", "/meseta/pass"), ("GET", "/members/backup"), ("GET", "/troubles/own"),
                         ("GET", "/dashboard/../flags"), ("GET", "/../flags")):
        assert client.ask(method, path).status in (400, 404), path
    assert client.ask("GET", "/page/status").json()["projects"] == ["shop"]
    assert client.ask("POST", "/session", **{"Content-Length": str(2 << 20)}).status == 413
    file = client.ask("GET", sandbox + "page.html")
    assert MARKUP in file.text and "sandbox" in file.headers["Content-Security-Policy"]
    assert client.ask("GET", sandbox + "page.html", **{"Sec-Fetch-Dest": "script"}).status == 403
    assert secure.request("stranger", "GET", "/state", headers={**client.headers, "Host": client.url.netloc}).status == 401
    with client.losing_its_streams():
        secure.mesos("admin", "user", "remove", "ada", "--browsers")


def test_a_colleague_with_only_a_browser(cluster, secure, pages, certificate):
    images = save_images(cluster.path("images"), plain={})
    secure.start(masters=3, services=True, people=("ann", "ada"), agent_flags={
        "image_providers": "docker", "docker_registry": images, "docker_store_dir": cluster.path("store"), "isolation": "filesystem/linux",
        "launcher": "linux"})
    assert "mesos package install haproxy" in secure.run("admin", "mesos", "user", "invite", "carla").stderr
    assert "mesos user add eve" in secure.run("admin", "mesos", "user", "invite", "eve").stderr
    secure.mesos("admin", "project", "create", "shop")
    secure.mesos("admin", "project", "allow", "shop")  # the node has no bridge
    ingress = Ingress(secure, certificate=certificate, dashboard=HOST, address="127.0.0.1")
    anns = deploy(secure, "ann", {"id": "/ann/own", "cmd": f"echo '{MARKUP}' > page.html; exec sleep 1000"})
    deploy(secure, "admin", {"id": "/shop/web", "user": "project:shop", "cmd": f"echo '{MARKUP}'; exec /bin/busybox httpd -f -p $PORT0",
                             "container": {"type": "MESOS", "docker": {"image": "plain"}}, "networks": [{"mode": "host"}],
                             "ingress": [{"host": SIBLING}]})
    wait_for(lambda: all("url" in one for one in secure.service.get("/v2/ingress")["hosts"]), 60, lambda: secure.service.get("/v2/ingress"))
    link, origin = invite(secure, "carla", "--project=shop"), f"https://{HOST}:{ingress.https_port}"

    page = pages(types.SimpleNamespace(address=f"{HOST}:{ingress.https_port}"))
    page.expected += [*GONE, "Mixed Content"]
    page.open(link)  # This alone does not use the link up.
    page.wait_text("You are invited", MAIN, 60)
    page.run("location.hash = '#/'")
    page.wait_text("mesos user invite", MAIN, 60)
    looks.check_barriers(page)
    looks.keep(page, "invitation-signed-out")
    sign_in(page, link)
    assert page.run("document.cookie") == "" and "signed in until" in secure.mesos("admin", "user", "list")
    check_her_project(page)
    page.run("location.hash = '#/members/services'")
    page.wait_text(f":{secure.service.port}", "document.querySelector('#group')", 30)
    assert [fetch_status(page, *one) for one in ([anns + "stdout"], ["/v2/apps/ann/own", "DELETE"], ["/meseta/accounts"])] == [403] * 3
    check_other_sites(cluster, page, origin, certificate)
    assert len(secure.service.get("/v2/apps/shop/web/versions")["versions"]) == 1
    check_an_admins_session(secure, certificate, anns)

    page.open(link)
    page.click("#invitation button")
    page.wait_text("was used")
    wait_live(page, "carla")
    secure.leader.kill()
    page.wait("document.querySelector('#live').innerText != 'Live'", "the loss", 30)
    wait_live(page, "carla")
    page.click("#to-apps")
    page.wait("location.pathname == '/services/'", timeout=60)
    wait_live(page, "carla")
    assert fetch_status(page, "/v2/apps/shop/web/restart", "POST") == 200

    cookie, = page.call("Network.getCookies")["cookies"]
    second = Client(invite(secure, "carla", "--url=" + origin), certificate)
    page.click("#sign-out")
    page.wait_text("You are signed out")
    assert second.ask("GET", "/v2/apps", Cookie="{name}={value}".format(**cookie)).status == 401
    sign_in(page, invite(secure, "carla", "--url=" + origin))
    with second.losing_its_streams():
        assert "secrets of the project shop" in secure.run("admin", "mesos", "user", "remove", "carla").stderr
    page.wait_text("Sign in to see this page", MAIN, 60)
    assert "--reuse" in secure.run("admin", "mesos", "user", "invite", "carla", "--url=" + origin).stderr
    invite(secure, "carla", "--reuse", "--url=" + origin)

    Client(invite(secure, "ada", "--url=" + origin), certificate)
    assert "Change or delete it first" in secure.run("admin", "mesos", "ingress", "free", HOST).stderr
    assert "signed in until" in secure.mesos("admin", "user", "list")
    assert secure.request("admin", "DELETE", "/v2/apps/haproxy/balancer", to=secure.service).status == 200
    secure.mesos("admin", "ingress", "free", HOST)
    assert "belongs to project:shop" in secure.mesos("admin", "ingress", "give", HOST, "--project=shop")
    assert {one["owner"] for one in secure.service.get("/v2/ingress")["hosts"]} == {"project:shop"}
    assert "signed in until" not in secure.mesos("admin", "user", "list")
