# SPDX-License-Identifier: Apache-2.0
"""--http_executor_domain_sockets: executors reach their agent without its port."""

import http.client
import json
import os
import socket
import sys

import pytest

import leftovers
from harness import make_task
from lib.executors import run_pod
from test_security import write_credentials


class Connection(http.client.HTTPConnection):
    def __init__(self, path):
        super().__init__("localhost", timeout=30)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self.path)


def ask(path, method, target, body=None):
    connection = Connection(path)
    connection.request(method, target, json.dumps(body) if body else None, {"Content-Type": "application/json"})
    answer = connection.getresponse()
    text = answer.read().decode()
    connection.close()
    return answer.status, text


def find_inodes(pid):
    """Of its sockets."""
    links = [os.readlink("/proc/%d/fd/%s" % (pid, fd)) for fd in os.listdir("/proc/%d/fd" % pid)]
    return {link[len("socket:["):-1] for link in links if link.startswith("socket:[")}


def read_inodes(table, column):
    with open("/proc/net/" + table, encoding="utf-8") as file:
        return {line.split()[column] for line in file.readlines()[1:]}


@pytest.mark.parametrize("place", [None, "elsewhere.sock"])
def test_executors_use_it(cluster, master, place):
    flags = {"domain_socket_location": cluster.path(place)} if place else {}
    agent = cluster.start_agent(http_executor_domain_sockets=True, http_credentials=write_credentials(cluster),
                                authenticate_http_executors=True, **flags)
    path = flags.get("domain_socket_location") or os.path.join(agent.flags["runtime_dir"], "agent.sock")
    assert os.stat(path).st_mode & 0o777 == 0o666
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=100)
    run_pod(cluster, scheduler)
    task = make_task("echo $MESOS_DOMAIN_SOCKET; until [ -e go ]; do sleep 0.05; done")
    task_id = task["task_id"]["value"]
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task_id, "TASK_RUNNING")
    executors = [pid for pid, words in leftovers.find_descendants(agent.pid).items() if "mesos-executor" in words.partition(" ")[0]]
    assert executors
    for pid in executors:
        assert find_inodes(pid) & read_inodes("unix", 6) and not find_inodes(pid) & read_inodes("tcp", 9)
    agent.stop()
    agent.restart()  # with a new socket at the same place
    cluster.wait_registered(agent, master)
    sandbox = cluster.sandbox(agent, scheduler.framework_id, task_id)
    with open(os.path.join(sandbox, "go"), "w", encoding="utf-8"):
        pass
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
    with open(os.path.join(sandbox, "stdout"), encoding="utf-8") as file:
        assert file.read() == path + "\n"


def test_what_it_has(cluster, master):
    agent = cluster.start_agent(http_executor_domain_sockets=True)
    path = os.path.join(agent.flags["runtime_dir"], "agent.sock")
    for target in "/state", "/", "/slave(1)/state", "/flags", "/api/v1/../../state", "/slave(1)/api/v1/scheduler":
        assert ask(path, "GET", target)[0] == 403, target
    for target in "/slave(1)/api/v1", "/api/v1":
        status, text = ask(path, "POST", target, {"type": "GET_HEALTH"})
        assert status == 200 and json.loads(text)["get_health"]["healthy"]
    assert ask(path, "POST", "/slave(1)/api/v1/executor", {"type": "SUBSCRIBE"})[0] == 400
    assert master.state()["slaves"][0]["active"]


PASS_SOCKET = """
import os, socket, sys
s = socket.socket(socket.AF_UNIX)
s.bind(sys.argv[1])
os.chmod(sys.argv[1], 0o666)
os.dup2(s.fileno(), 3)
os.set_inheritable(3, True)
os.environ.update(LISTEN_PID=str(os.getpid()), LISTEN_FDS="1", LISTEN_FDNAMES="executors")
os.execv(sys.argv[2], sys.argv[2:])
"""


def test_one_from_systemd(cluster, master):
    path = cluster.path("passed.sock")
    cluster.start_agent(prefix=[sys.executable, "-c", PASS_SOCKET, path], http_executor_domain_sockets=True,
                        domain_socket_location="systemd:executors")
    scheduler = cluster.scheduler(master)
    _, status = scheduler.run("[ $MESOS_DOMAIN_SOCKET = %s ]" % path)
    assert status["state"] == "TASK_FINISHED"


@pytest.mark.parametrize("location,text", [
    ("/" + 107 * "x", "must have less than 108 characters"), ("systemd:none", "exactly one socket with name none"),
    ("/none/agent.sock", "Failed to create domain socket")])
def test_places_that_cannot_be(cluster, master, location, text):
    agent = cluster.start_agent(wait=False, http_executor_domain_sockets=True, domain_socket_location=location)
    assert agent.process.wait(30) == 1 and text in agent.read_log()
    assert master.state()["slaves"] == []
