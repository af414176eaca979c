# SPDX-License-Identifier: Apache-2.0
"""An update of a program that dies at SIGTERM, under requests that must not be repeated."""

import concurrent.futures
import http.client
import json
import pathlib
import shutil

import pytest

from harness import wait_for
from lib import new_cluster
from lib.ingress import Ingress

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES, pytest.mark.skipif(not shutil.which("haproxy"), reason="needs haproxy")]

# /hold waits until $FOLDER/go exists. Its readiness check passes from the third request on.
SERVER = """
import http.server, itertools, os, pathlib, time
folder, checks = pathlib.Path(os.environ["FOLDER"]), itertools.count()
class Server(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if next(checks) > 1 else 503)
        self.end_headers()
    def do_POST(self):
        if self.path == "/hold":
            (folder / "held").touch()
            while not (folder / "go").exists():
                time.sleep(0.05)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(os.environ["RELEASE"].encode())
http.server.ThreadingHTTPServer(("", int(os.environ["PORT0"])), Server).serve_forever()
"""


def test_the_kill_waits_for_an_open_request(secure):
    secure.start(services=True)
    ingress, folder = Ingress(secure), pathlib.Path(secure.home("ann"))

    def deploy(release):
        app = {"id": "web", "args": ["python3", "-c", SERVER], "cpus": 0.1, "mem": 32, "env": {"FOLDER": str(folder), "RELEASE": release},
               "ingress": [{"host": "shop.test", "tls": False, "timeoutSeconds": 600}], "portDefinitions": [{"name": "http"}],
               "readinessChecks": [{"portName": "http", "intervalSeconds": 3600}], "taskKillGracePeriodSeconds": 60,
               "upgradeStrategy": {"minReadySeconds": 0}}
        secure.mesos("ann", "app", "deploy", "-", "--wait", "--watch=0", stdin=json.dumps(app), timeout=120)

    def post(path):
        connection = http.client.HTTPConnection(ingress.ip, ingress.http_port, timeout=120)
        connection.request("POST", path, headers={"Host": "shop.test"})
        with connection.getresponse() as response:
            return response.status, response.read()

    deploy("1")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            held = pool.submit(post, "/hold")
            wait_for((folder / "held").exists, 60, "the request")
            update = pool.submit(deploy, "2")
            while (answer := post("/")) != (200, b"2"):
                assert answer == (200, b"1")
            assert not concurrent.futures.wait([held, update], timeout=4).done
        finally:
            (folder / "go").touch()
        assert held.result() == (200, b"1")
        update.result()
        update = pool.submit(deploy, "3")
        while not update.done():
            assert post("/")[0] == 200
        update.result()
