# SPDX-License-Identifier: Apache-2.0
"""POST /shell of mesos-marathon, as its page uses it, but without a browser."""

import http.client

from harness import PATIENCE
from marathon_service import Marathon


def test_shell(cluster, master):
    """The shell has the terminal's size, runs what is typed, and ends its stream on exit."""
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[]")
    marathon = Marathon(cluster, master).start()
    app = {"id": "/idle", "cmd": "sleep 1000", "cpus": 0.1, "mem": 64, "portDefinitions": []}
    marathon.change("POST", "/v2/apps", app, 201)
    output, keyboard = (http.client.HTTPConnection("127.0.0.1", marathon.port, timeout=30 * PATIENCE) for _ in range(2))
    output.request("POST", "/shell?rows=31&columns=97&task=" + marathon.tasks("/idle")[0]["id"])
    stream = output.getresponse()
    assert stream.status == 200
    keyboard.request("POST", "/shell/" + stream.getheader("Shell-Id"), 'echo "size $(stty size) $TERM"; exit\n')
    assert keyboard.getresponse().status == 204
    assert b"size 31 97 dumb" in stream.read()
    output.close()
    keyboard.close()
