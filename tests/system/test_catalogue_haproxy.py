# SPDX-License-Identifier: Apache-2.0
"""The catalogue's HAProxy (docs/services/load-balancer.md) in front of small web servers."""

import collections
import contextlib
import glob
import http.client
import os
import pathlib
import socket
import ssl
import subprocess
import threading

import pytest

import cli
from harness import NEWEST_PYTHON, PATIENCE, open_connection, request, wait_for
from lib.ingress import make_certificate
from marathon_service import Marathon

pytestmark = pytest.mark.skipif(not os.path.exists("/usr/sbin/haproxy"), reason="needs Debian's package haproxy")

LOGIN = "admin:0pen-sesame"
# It answers with $WORD. On SIGTERM it dies at once, unless $LINGERS is set: then it ends when only health checks have come for a second.
SERVER = """
import os, signal, socket, time
listener = socket.create_server((os.environ["HOST"], int(os.environ["PORT0"])))
listener.settimeout(0.1)
used_at = ends = 0
if os.environ.get("LINGERS"):
    signal.signal(signal.SIGTERM, lambda *_: globals().update(ends=True, used_at=time.monotonic()))
while not ends or time.monotonic() - used_at < 1:
    try:
        with listener.accept()[0] as client:
            if client.recv(65536):
                used_at = time.monotonic()
                word = os.environ["WORD"].encode()
                client.sendall(b"HTTP/1.0 200 OK\\r\\nContent-Length: %d\\r\\n\\r\\n%s" % (len(word), word))
    except OSError:
        pass
"""
# It reads a request for /drop, and closes without a response. /count says how many there were since the last /count.
DROPPING = """
import os, socket
listener, count = socket.create_server((os.environ["HOST"], int(os.environ["PORT0"]))), 0
while True:
    try:
        with listener.accept()[0] as client:
            head = client.recv(65536)
            if b" /drop " in head:
                count += 1
            elif head:
                client.sendall(b"HTTP/1.0 200 OK\\r\\nContent-Length: 4\\r\\n\\r\\n%4d" % count)
                count = 0
    except OSError:
        pass
"""


def make_app(name, port=0, instances=1, env=None, **labels):
    return {"id": "/" + name, "args": ["/usr/bin/python3", "-S", "-c", SERVER], "cpus": 0.1, "mem": 32, "instances": instances,
            "env": {"WORD": name, **(env or {})}, "portDefinitions": [{"port": port}], "taskKillGracePeriodSeconds": 60,
            "labels": {"HAPROXY_GROUP": "external", **{"HAPROXY_0_" + key: value for key, value in labels.items()}},
            "healthChecks": [{"protocol": "TCP", "delaySeconds": 0, "intervalSeconds": 1, "timeoutSeconds": 20, "maxConsecutiveFailures": 0}]}


def make_dropping_app():
    return {**make_app("dropping", 10009, VHOST="dropping.test"), "args": ["/usr/bin/python3", "-S", "-c", DROPPING]}


def check_repeats(ip, http_port, https_port):
    """A request that the dropping app reads ends with 502, on a connection that the client has used before. Only a GET comes twice."""
    def curl(origin, protocol, method):
        common = ["-sk", "--noproxy", "*", "--connect-to", f"::{ip}:", protocol]
        drop = [*common, "-X", method, "-o", "/dev/null", "-w", " %{http_code} %{num_connects} ", origin + "/drop"]
        command = ["curl", *common, origin + "/count", "--next", *drop, "--next", *common, origin + "/count"]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()[1:]

    secure = f"https://dropping.test:{https_port}"
    ways = [(secure, "--http2"), (secure, "--http1.1"), (f"http://dropping.test:{http_port}", "--http1.1"), ("http://any:10009", "--http1.1")]
    wait_for(lambda: "".join(curl(*ways[0], "POST")).isdigit(), 60, "the app behind the balancer")
    for way in ways:
        found = {method: curl(*way, method) for method in ("POST", "PATCH", "GET")}
        assert found == {"POST": ["502", "0", "1"], "PATCH": ["502", "0", "1"], "GET": ["502", "0", "2"]}, way


class World:
    """The tasks listen on an address of this test's own, since other tests' agents offer the same ports."""

    def __init__(self, cluster, master):
        self.cluster, self.master = cluster, master
        self.ip = "127.77.%d.%d" % (os.getpid() >> 8 & 255, os.getpid() & 255)
        cluster.start_agent(master, ip=self.ip, hostname=self.ip, resources="cpus:4;mem:2048;disk:1024;ports:[29100-29199]", **NEWEST_PYTHON)
        self.marathon = Marathon(cluster, master, http_credentials=LOGIN).start()

    def install(self, *options):
        mesos = cli.Cli(self.cluster, self.master, MARATHON_HTTP_CREDENTIALS=LOGIN)
        result = mesos.run(["package", "install", "haproxy", "--set=address=" + self.ip, "--set=http_port=29080", *options], timeout=120)
        assert result.returncode == 0, (result.stderr, self.read("stderr"))

    def read(self, name):
        controller = glob.glob(os.path.join(glob.escape(self.cluster.directory), "**", "controller.py"), recursive=True)
        return pathlib.Path(controller[0]).with_name(name).read_text(encoding="utf-8") if controller else ""

    def ask(self, host=None, path="/", port=29080, method="GET"):
        """The body, or else what went wrong."""
        try:
            answer = request(method, "%s:%d" % (self.ip, port), path, headers={"Host": host} if host else {}, timeout=30 * PATIENCE)
        except (OSError, http.client.HTTPException) as error:
            return type(error).__name__
        return answer.text if answer.status == 200 else answer.status

    def expect(self, word, *where, **options):
        wait_for(lambda: self.ask(*where, **options) == word, 20, "the answer %r to %r" % (word, (where, options)))

    @contextlib.contextmanager
    def load(self, *clients):
        """Each client asks again and again. Yields the counts of the answers."""
        counts, is_over = collections.defaultdict(int), threading.Event()

        def run(options):
            while not is_over.wait(0.01):
                counts[self.ask(**options)] += 1

        threads = [threading.Thread(target=run, args=(options,)) for options in clients]
        for thread in threads:
            thread.start()
        try:
            yield counts
        finally:
            is_over.set()
            for thread in threads:
                thread.join()


@pytest.fixture
def world(cluster, master):
    one = World(cluster, master)
    yield one
    print(one.read("stderr"))  # pytest shows it beside a failure


def test_only_a_new_installation_gets_new_defaults(cluster, master):
    marathon, mesos = Marathon(cluster, master).start(), cli.Cli(cluster, master)

    def update():
        mesos("package update haproxy --set=timeout=30")
        app = marathon.get("/v2/apps/haproxy/balancer")["app"]
        return app["cpus"], app.get("resourceLimits"), [app["env"][name] for name in ("TRUSTED_PROXIES", "HTTP2", "ACCESS_LOG")]

    mesos("package install haproxy --set=instances=0")
    assert update() == (0.1, {"cpus": "unlimited"}, ["", "true", "true"])
    labels = marathon.get("/v2/apps/haproxy/balancer")["app"]["labels"]
    earlier = {"cpus": 1, "labels": {**labels, "MESOS_PACKAGE_OPTIONS": '{"instances":0}'}}
    marathon.change("PUT", "/v2/apps/haproxy/balancer", earlier, 200)
    assert update() == (1, None, ["", "false", "false"])
    mesos("package uninstall haproxy --yes")
    mesos("package install haproxy --set=instances=0 --set=cpus=2 --set=access_log=false")
    assert update() == (2, None, ["", "true", "false"])


def test_a_post_reaches_an_app_once(cluster, world):
    world.marathon.change("PUT", "/v2/apps", [make_dropping_app()])
    world.install("--set=certificate=" + make_certificate(cluster.path("both.pem"), "dropping.test"), "--set=https_port=29443")
    check_repeats(world.ip, 29080, 29443)


def test_a_full_balancer_serves_its_clients_in_turn(world):
    world.marathon.change("PUT", "/v2/apps", [make_app("shop", 10001, VHOST="shop.test")])
    world.install("--set=connections=4")
    world.expect("shop", port=10001)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection((world.ip, port), 30)) for port in [29080] * 4 + [10001] * 4]
        for client in clients:
            client.sendall(b"GET / HTTP/1.0\r\nHost: shop.test\r\n")
        for client in clients:
            client.sendall(b"\r\n")
        assert [client.makefile("rb").read()[-4:] for client in clients] == [b"shop"] * 8


def test_labels(cluster, world):
    """Each app gets what its labels ask for, whatever the labels of the others say."""
    pem = make_certificate(cluster.path("both.pem"), "shop.test")
    pod = {"id": "/pod", "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.test", "HAPROXY_0_PATH": "/api /v2/"},
           "containers": [{"name": "a", "exec": {"command": {"argv": make_app("pod")["args"]}}, "resources": {"cpus": 0.1, "mem": 32},
                           "environment": {"WORD": "pod", "HOST": world.ip, "PORT0": "29199"}, "endpoints": [{"name": "http", "hostPort": 29199}]}]}
    world.marathon.change("POST", "/v2/pods", pod, 201)  # before the balancer can draw its port
    world.install("--set=certificate=" + pem, "--set=https_port=29443")
    world.marathon.change("PUT", "/v2/apps", [make_app("shop", 10001, VHOST="Shop.test, www.shop.test"),
                                              make_app("raw", 10002, VHOST="", REDIRECT_TO_HTTPS="")])
    world.expect("shop", "shop.test")
    world.expect("raw", port=10002)
    wait_for(lambda: len(find_processes(b"haproxy\0-db\0", cluster)) == 1, 20, "earlier HAProxys to end")

    wrong = {
        "lines": ({"VHOST": "a.test\nlisten broken"}, "'HAPROXY_0_VHOST' cannot be 'a.test\\nlisten broken'"),
        "mode": ({"MODE": "http # x"}, "'HAPROXY_0_MODE' cannot be"),
        "path": ({"VHOST": "b.test", "PATH": "/ shop:0"}, "'HAPROXY_0_PATH' cannot be"),
        "digits": ({"PORT": "\u0661"}, "'HAPROXY_0_PORT' cannot be"),
        "template": ({"VHOST": "c.test", "BACKEND_HEAD": "broken"}, "'HAPROXY_0_BACKEND_HEAD' is not supported, and is ignored"),
        "guarded": ({"VHOST": "d.test", "AUTH": "user:hash"}, "'HAPROXY_0_AUTH' is not supported, so that port is not served"),
        "thief": ({"VHOST": "shop.test", "PORT": "10002"}, "/thief: shop.test/ belongs to /shop"),
        "low": ({"PORT": "9999"}, "9999 is not between 10000 and 20000"),
        "taken": ({"PORT": "10003"}, "10003 cannot be opened: Address already in use"),
    }
    others = [make_app(name, instances=0, **labels) for name, (labels, _) in wrong.items()]
    others += [make_app("inner", instances=0, VHOST="e.test", GROUP="internal"), make_app("off", instances=0, VHOST="f.test", ENABLED="false"),
               make_app("secure", instances=0, VHOST="g.test", REDIRECT_TO_HTTPS="true", BALANCE="source")]
    for number, app in enumerate(others):
        app["portDefinitions"] = [{"port": 10100 + number}]
    with socket.create_server((world.ip, 10003)), world.load({"host": "shop.test"}, {"port": 10002, "method": "POST"}) as counts:
        world.marathon.change("PUT", "/v2/apps", others)
        world.expect(503, "c.test")
        wait_for(lambda: all(words in world.read("stderr") for _, words in wrong.values()), 20, "all problems to be named")
        wait_for(lambda: len(counts) >= 2, what="both clients")
    assert set(counts) == {"shop", "raw"}
    assert [world.ask(host) for host in ("a.test", "b.test", "d.test", "e.test", "f.test", "shop.test.other")] == [404] * 6
    assert world.ask("WWW.shop.test:80", "/x") == world.ask(port=10001) == "shop"
    world.expect("pod", "shop.test", "/api/x")
    wait_for(lambda: request("GET", world.ip + ":29080", "/a?b", headers={"Host": "g.test:29080"}).headers.get("Location") ==
             "https://g.test:29443/a?b", what="the redirect")
    trust = ssl.create_default_context(cafile=pem)
    with trust.wrap_socket(socket.create_connection((world.ip, 29443)), server_hostname="shop.test") as secure:
        secure.sendall(b"GET / HTTP/1.0\r\nHost: shop.test\r\n\r\n")
        assert secure.makefile("rb").read().endswith(b"\r\n\r\nshop")
    replaced = pathlib.Path(make_certificate(pem, "shop.test")).read_text(encoding="ascii")
    wait_for(lambda: ssl.get_server_certificate((world.ip, 29443)) in replaced, 60, "the replaced certificate")

    # The balancer's token shows no definition, and changes nothing.
    environment = (find_processes(b"controller.py\0", cluster)[0] / "environ").read_text(encoding="utf-8")
    variables = dict(one.split("=", 1) for one in environment.split("\0") if "=" in one)
    bearer = {"Authorization": "Bearer " + variables["MARATHON_PACKAGE_TOKEN"]}
    shown = request("GET", world.marathon.address, "/package/v2/endpoints", headers=bearer).text
    assert "/shop" in shown and "WORD" not in shown and "/haproxy" not in shown
    for token in (bearer["Authorization"].replace("?HAPROXY_", "?"), bearer["Authorization"].replace("?HAPROXY_", "")):
        assert request("GET", world.marathon.address, "/package/v2/endpoints", headers={"Authorization": token}).status == 403
    assert request("GET", world.marathon.address, "/package/v2/apps/shop/tasks", headers=bearer).status == 403
    with contextlib.closing(open_connection(world.marathon.address, 30)) as connection:
        connection.request("GET", "/package/v2/events", headers={**bearer, "Accept": "text/event-stream"})
        stream = connection.getresponse()
        assert [stream.readline(), stream.readline()] == [b"event: event_stream_attached\r\n", b"data: {}\r\n"]

    world.marathon.change("DELETE", "/v2/apps/shop")
    world.expect(503, "shop.test")  # the thief has no tasks
    world.expect("ConnectionRefusedError", port=10001)


def find_processes(words, cluster):
    """The folders in /proc of the cluster's tasks that have those words in their command."""
    found = []
    for folder in map(pathlib.Path, glob.glob("/proc/[0-9]*")):
        with contextlib.suppress(OSError):
            if words in (folder / "cmdline").read_bytes() and os.readlink(folder / "cwd").startswith(os.path.realpath(cluster.directory) + "/"):
                found.append(folder)
    return found


def test_upgrades_and_a_new_leader(cluster, master, world):
    """No request is lost: not a GET to tasks that die at once, nor a POST to tasks that linger."""
    def make_apps(version):
        return [make_app("abrupt", 10001, 2, {"WORD": "abrupt%d" % version}, VHOST="abrupt.test"),
                make_app("gentle", 10002, 1, {"WORD": "gentle%d" % version, "LINGERS": "1"})]

    def await_version(version):
        wait_for(lambda: {"abrupt%d" % version, "gentle%d" % version} <= set(counts), 30, "answers of version %d" % version)

    world.marathon.change("PUT", "/v2/apps", make_apps(1))
    world.install("--set=retries=60")  # a busy machine may take long to tell HAProxy
    with world.load({"host": "abrupt.test"}, {"port": 10001}, {"port": 10002, "method": "POST"}) as counts:
        await_version(1)
        world.marathon.change("PUT", "/v2/apps", make_apps(2))
        await_version(2)
        world.marathon.kill()
        wait_for(lambda: "does not answer" in world.read("stderr"), 20, "the balancer to miss the service")
        world.marathon = Marathon(cluster, master, http_credentials=LOGIN).start()  # the same state, at another port
        world.marathon.change("PUT", "/v2/apps?force=true", make_apps(3))
        await_version(3)
    assert set(counts) == {name + version for name in ("abrupt", "gentle") for version in "123"}, counts
    assert world.read("stderr").count("Serving") == 1  # tasks change without a new HAProxy
