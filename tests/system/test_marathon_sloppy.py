# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon checks users' servers, which need not speak HTTP as strictly as the daemons do."""

from harness import find_task_ports
from marathon_service import Marathon

# Ends its lines with a bare newline, as servers made of `echo` and `nc` do.
SERVER = r"""
import os, socket
listener = socket.create_server(("127.0.0.1", int(os.environ["PORT0"])))
while True:
    with listener.accept()[0] as peer:
        peer.recv(65536)
        peer.sendall(b"HTTP/1.1 200 OK\nContent-Length: 3\n\nok\n")
"""


def test_a_response_with_bare_newlines_is_healthy(cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
    with open(cluster.path("server.py"), "w", encoding="utf-8") as file:
        file.write(SERVER)
    marathon = Marathon(cluster, master).start()
    check = {"protocol": "HTTP", "path": "/", "intervalSeconds": 1, "timeoutSeconds": 1, "delaySeconds": 0}
    marathon.change("POST", "/v2/apps", {"id": "/sloppy", "cmd": "exec python3 " + cluster.path("server.py"),
                                         "cpus": 0.1, "mem": 32, "healthChecks": [check]}, 201)
    assert marathon.get("/v2/apps/sloppy")["app"]["tasksHealthy"] == 1
