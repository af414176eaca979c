# SPDX-License-Identifier: Apache-2.0
"""docs/migration.md: its commands that ask an old master, as they stand there, and its table of clients."""

import http.server
import json
import os
import re
import subprocess
import threading

import harness


def read(*path):
    with open(os.path.join(harness.ROOT, *path), encoding="utf-8") as file:
        return file.read()


PAGE = read("docs", "migration.md")
# What masters of Apache Mesos 1.11 answer, of that which matters here.
TASKS = [{"name": "plain", "resources": {"gpus": 0.0}},
         {"name": "contained", "resources": {"gpus": 0.0}, "container": {"type": "MESOS", "network_infos": [{}]}},
         {"name": "docker", "resources": {"gpus": 0.0}, "container": {"type": "DOCKER", "docker": {"image": "a"}}},
         {"name": "unified", "resources": {"gpus": 0.0}, "container": {"type": "MESOS", "mesos": {"image": {"type": "DOCKER"}}}},
         {"name": "trainer", "resources": {"gpus": 2.0}, "container": {"network_infos": [{"name": "net"}]}},
         {"name": "keeper", "resources": {"gpus": 0.0}, "container": {"volumes": [{"source": {"type": "SANDBOX_PATH"}},
                                                                                  {"source": {"type": "CSI_VOLUME"}}]}}]


def ask(address):
    """What the page's first block of commands prints about that master."""
    block = re.search(r"\n\n((?:    .*\n)+)", PAGE)[1]
    assert "http://master:5050" in block
    result = subprocess.run(["sh", "-eu", "-c", block.replace("http://master:5050", "http://" + address)],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=60, check=False)
    assert (result.returncode, result.stderr) == (0, "")
    return result.stdout.splitlines()


class OldMaster(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"tasks": TASKS * 2}).encode())

    def log_message(self, *_):
        pass


def test_what_keeps_a_cluster_is_named():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), OldMaster) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            assert ask("127.0.0.1:%d" % server.server_port) == [
                "task keeper: uses CSI volumes"]
        finally:
            server.shutdown()


def test_what_runs_here_may_move(master, scheduler):
    scheduler.run("true")
    assert ask(master.address) == []


def test_clients_have_the_versions_that_are_tried():
    packages = read("tests", "requirements.txt") + read("tests", "clients.txt") + read("tests", "dcos.txt")
    packages += read("tests", "system", "fetch-official")
    installed = dict(re.findall(r"([\w-]+)==([\w.]+)", packages))
    installed.update(json.loads(read("tests", "system", "node", "package.json"))["dependencies"])
    table = PAGE[PAGE.index("| client |"):]
    shown = dict(re.findall(r"([\w-]+) (\d+\.\d+\.\d+)", table))
    assert shown.pop("mesos-go")  # Debian's, whichever it has
    assert shown.items() <= installed.items()
    assert {"pymesos", "avmesos", "mesoshttp", "toil", "mesos-framework", "dcoscli", "marathon-cli"} == set(shown)
