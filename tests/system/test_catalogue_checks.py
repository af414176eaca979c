# SPDX-License-Identifier: Apache-2.0
"""What the catalogue's scripts say about an agent that lacks something, and when Hadoop counts as healthy. Neither needs Java."""

import http.server
import json
import os
import shutil
import subprocess
import threading

import pytest

from harness import BIN, PATIENCE, ROOT, find_port


def find_app(package, name):
    """With the package's defaults, and without a cluster."""
    words = [os.path.join(BIN, "mesos"), "--master=127.0.0.1:%d" % find_port(), "package", "install", package, "--dry-run", "-o", "json", "--set=master=here", "--set=service=here",
             "--catalogue=" + os.path.join(ROOT, "catalogue")]
    group = json.loads(subprocess.run(words, stdout=subprocess.PIPE, check=True, timeout=30 * PATIENCE).stdout)["group"]
    return next(app for app in group["apps"] if app["id"] == name)


def run(script, folder, **variables):
    return subprocess.run(["/bin/sh", "-c", script], cwd=folder, env=variables, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                          timeout=30 * PATIENCE, check=False)


@pytest.mark.parametrize("package, name", [("spark", "dispatcher"), ("spark", "shuffle"), ("hadoop", "namenode"), ("zookeeper", "server")])
def test_an_agent_that_lacks_something(tmp_path, package, name):
    script = find_app(package, name)["cmd"]
    (tmp_path / "curl").symlink_to(shutil.which("true"))

    def find_cause(**variables):
        done = run(script, tmp_path, HOST="here", **{"PATH": str(tmp_path), "FOLDER": "", **variables})
        assert done.returncode == 1 and done.stderr == (tmp_path / "mesos-failure.txt").read_text()
        return done.stderr

    assert "The agent here has no java" in find_cause()
    (tmp_path / "java").symlink_to(shutil.which("true"))
    (tmp_path / "find").symlink_to(shutil.which("find"))
    assert "/nowhere (option folder)" in find_cause(FOLDER="/nowhere")
    assert "%s (option folder)" % tmp_path in find_cause(FOLDER=str(tmp_path))
    if package != "zookeeper":
        assert "/nowhere (JAVA_HOME)" in find_cause(JAVA_HOME="/nowhere")


class Hadoop(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if self.path in self.server.answers else 404)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.answers.get(self.path), indent=2, separators=(",", " : ")).encode())

    def log_message(self, *_):
        pass


def test_hadoop_is_healthy_when_jobs_can_run(tmp_path):
    scripts = {name: next(one["command"]["value"] for one in find_app("hadoop", name)["healthChecks"] if one["protocol"] == "COMMAND")
               for name in ("resourcemanager", "nodes")}
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Hadoop)
    (tmp_path / "conf").mkdir()
    (tmp_path / "conf/core-site.xml").write_text("".join("<property><name>%s</name><value>127.0.0.1:%d</value></property>\n" % (name, server.server_port)
                                                         for name in ("dfs.namenode.http-address", "yarn.resourcemanager.webapp.address")))

    def is_healthy(part, answers):
        server.answers = answers
        return run(scripts[part], tmp_path, PATH=os.environ["PATH"], PART=part, HOST="127.0.0.1", PORT_HTTP=str(server.server_port)).returncode == 0

    threading.Thread(target=server.serve_forever).start()
    try:
        for change in ({}, {"FSState": "safeMode"}, {"NumLiveDataNodes": 0}, {"CapacityRemaining": 0}):
            bean = {"FSState": "Operational", "NumLiveDataNodes": 2, "CapacityRemaining": 1000, **change}
            assert is_healthy("resourcemanager", {"/jmx?qry=Hadoop:service=NameNode,name=FSNamesystemState": {"beans": [bean]}}) == (not change)
        own = {"/ws/v1/node/info": {"nodeInfo": {"id": "here:1"}}}
        assert not is_healthy("nodes", own)
        assert not is_healthy("nodes", {"/ws/v1/cluster/nodes/": {"nodes": {"node": [{"id": "other:1", "state": "RUNNING"}]}}})
        for state in ("RUNNING", "UNHEALTHY"):
            assert is_healthy("nodes", {**own, "/ws/v1/cluster/nodes/here:1": {"node": {"state": state}}}) == (state == "RUNNING")
    finally:
        server.shutdown()
        server.server_close()
