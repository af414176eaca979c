# SPDX-License-Identifier: Apache-2.0
"""A running mesos-marathon for the tests of test_marathon.py, and one that only says what it is told."""

import http.server
import json
import os
import socket
import subprocess
import threading

import leftovers
from harness import BIN, find_port, request, wait_for


class Marathon:
    """`prefix`: what its command begins with, to run it elsewhere."""

    def __init__(self, cluster, master, name="marathon", master_flag=None, prefix=(), **flags):
        self.cluster = cluster
        self.name = name
        self.prefix = list(prefix)
        self.port = find_port()
        self.address = "127.0.0.1:%d" % self.port
        flags = {"master": master_flag or master.address, "http_address": "127.0.0.1", "http_port": self.port, "hostname": "127.0.0.1",
                 "work_dir": cluster.path(name), **flags}
        self.flags = {key: value for key, value in flags.items() if value is not None}
        self.login = self.flags.get("http_credentials")
        self.programs, self.process = BIN, None

    def launch(self, environment=None):
        """Starts it, and does not wait."""
        words = ["--%s=%s" % item for item in self.flags.items()]
        with open(self.cluster.path(self.name + ".log"), "ab") as log:
            self.process = self.cluster.popen([*self.prefix, os.path.join(self.programs, "mesos-marathon"), *words], stdout=log,
                                              stderr=subprocess.STDOUT, env={**os.environ, **(environment or {})})
        return self

    def start(self, environment=None):
        self.launch(environment)
        wait_for(self.serves, what="mesos-marathon to serve")
        return self

    def read_log(self):
        leftovers.wait_for_log(self.process.pid)
        with open(self.cluster.path(self.name + ".log"), encoding="utf-8") as log:
            return log.read()

    def serves(self):
        assert self.process.poll() is None, self.read_log()
        try:
            return self.ask("GET", "/v2/deployments").status == 200
        except OSError:
            return False

    def kill(self):
        self.process.kill()
        self.process.wait()

    def ask(self, method, path, body=None, **options):
        return request(method, self.address, path, body, login=self.login, **options)

    def get(self, path):
        answer = self.ask("GET", path)
        assert answer.status == 200, (path, answer.status, answer.text)
        return answer.json()

    def change(self, method, path, body=None, status=200):
        """A change that is accepted; waits until its deployment is done."""
        answer = self.ask(method, path, body)
        assert answer.status == status, (path, answer.status, answer.text)
        self.wait_done(answer.headers["Marathon-Deployment-Id"])
        return answer.json()

    def check_unread(self):
        """With --max_answers_size=1MB: who does not read answers is cut off, and others are answered again."""
        apps = [{"id": name, "cmd": "true", "cpus": 1000, "labels": {"text": "x" * 4000000}} for name in ("/long", "/also-long")]
        answer = self.ask("PUT", "/v2/apps", apps, timeout=60)
        # A busy ZooKeeper may need more than the 5 s after which the service puts its client off.
        assert answer.status == 200 or "This change is made when it can" in answer.text, answer.text
        wait_for(lambda: self.ask("POST", "/v2/apps", {"id": "/long", "cmd": "true"}).status == 409, 60, "the end of the write")
        clients = []

        def is_refused():
            clients.append(socket.create_connection(("127.0.0.1", self.port)))
            clients[-1].sendall(b"GET /v2/apps HTTP/1.1\r\nHost: marathon\r\n\r\n")
            assert len(clients) < 30
            return self.ask("GET", "/v2/apps").status == 503

        try:
            wait_for(is_refused, 20, "the limit")
            wait_for(lambda: self.ask("GET", "/v2/apps").status == 200, 40, "room again")
        finally:
            for client in clients:
                client.close()
        for app in apps:
            assert self.ask("DELETE", f"/v2/apps{app['id']}?force=true").status == 200

    def wait_done(self, deployment, timeout=30):
        def is_done():
            return deployment not in [one["id"] for one in self.get("/v2/deployments")]
        try:
            wait_for(is_done, timeout, "the deployment")
        except AssertionError as error:
            raise AssertionError("%s\n%s\n%s" % (error, self.ask("GET", "/v2/queue").text,
                                                 self.ask("GET", "/v2/apps?embed=apps.tasks&embed=apps.failures").text))

    def tasks(self, app):
        return self.get("/v2/apps/%s/tasks" % app)["tasks"]


class FakeService:
    """Gives to each "GET /path" the answers that it is told, one after the other, and the last of them from then on. A number: that status.
    Its protocol number is the client's, unless one is given; "" is none."""

    def __init__(self, answers, protocol=None):
        self.asked, self.targets, self.logins = [], [], set()
        service = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def answer(self):
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                question = "%s %s" % (self.command, self.path.partition("?")[0])
                service.asked.append(question)
                service.logins.add(self.headers.get("Authorization"))
                service.targets.append("%s %s" % (self.command, self.path))
                left = answers.get(question, [404])
                one = left.pop(0) if len(left) > 1 else left[0]
                body = json.dumps({} if isinstance(one, int) else one).encode()
                self.send_response(one if isinstance(one, int) else 200)
                self.send_header("Content-Length", str(len(body)))
                if number := self.headers["Meseta-Protocol"] if protocol is None else protocol:
                    self.send_header("Meseta-Protocol", number)
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_PUT = do_POST = do_DELETE = answer

            def log_message(self, *arguments):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.flag = "--service=127.0.0.1:%d" % self.server.server_port

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.02}, daemon=True).start()
        return self

    def __exit__(self, *exception):
        self.server.shutdown()
        self.server.server_close()
