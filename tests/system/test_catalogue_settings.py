# SPDX-License-Identifier: Apache-2.0
"""What the catalogue's Hadoop tells its clients, without Hadoop: a program in place of Java ends at once."""

import http.server
import os
import subprocess
import threading
from xml.etree import ElementTree

from harness import PATIENCE, ROOT

TASKS = "hadoop_namenode\t10000\tfirst:31001\nhadoop_namenode\t10001\tfirst:31002\n"


class Service(http.server.BaseHTTPRequestHandler):
    """Says where the NameNode is, as a mesos-marathon does that gives no tokens."""

    def do_GET(self):
        assert self.path == "/v2/tasks"
        self.send_response(200)
        self.end_headers()
        self.wfile.write(TASKS.encode())

    def log_message(self, *_):
        pass


def read_settings(folder, part):
    os.makedirs(folder / "java/bin")
    os.makedirs(folder / "share/hadoop")
    (folder / "java/bin/java").write_text("#!/bin/sh\necho java.home = %s/java; echo java.specification.version = 25\n" % folder)
    (folder / "java/bin/java").chmod(0o755)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service)
    threading.Thread(target=server.serve_forever).start()
    ports = {"PORT_" + name: str(31010 + n) for n, name in enumerate(("RPC", "HTTP", "CLIENT", "SCHEDULER", "TRACKER", "ADMIN"))}
    variables = {"PART": part, "HOST": "here", "FOLDER": str(folder), "BIND": "", "SERVICE": "http://127.0.0.1:%d" % server.server_port, "REPLICATION": "2",
                 "SETTINGS": "", "JAVA_OPTIONS": "", "JAVA_HOME": str(folder / "java"), "MARATHON_APP_ID": "/hadoop/" + part, "MARATHON_APP_RESOURCE_MEM": "400.0"}
    try:
        subprocess.run(["sh", "-c", '. "$0/service.sh"; . "$0/java.sh"; . "$0/hadoop/start.sh"', os.path.join(ROOT, "catalogue")], cwd=folder, env={"PATH": os.environ["PATH"], **ports, **variables},
                       stdin=subprocess.DEVNULL, check=True, timeout=60 * PATIENCE)
    finally:
        server.shutdown()
        server.server_close()
    return {one.findtext("name"): one.findtext("value") for one in ElementTree.parse(folder / "conf/hdfs-site.xml").iter("property")}


def test_clients_find_the_namenode(tmp_path):
    """They have the ResourceManager's settings. `hdfs fsck` asks the NameNode's page."""
    settings = read_settings(tmp_path, "resourcemanager")
    assert (settings["fs.defaultFS"], settings["dfs.namenode.http-address"]) == ("hdfs://first:31001", "first:31002")


def test_the_namenode_is_where_it_says(tmp_path):
    settings = read_settings(tmp_path, "namenode")
    assert (settings["fs.defaultFS"], settings["dfs.namenode.http-address"]) == ("hdfs://here:31010", "here:31011")
