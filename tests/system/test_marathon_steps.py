# SPDX-License-Identifier: Apache-2.0
"""What mesos-marathon has beyond Marathon, or asks itself: health checks, an app on every agent, changes in steps."""

import json
import signal
import subprocess

import pytest

from cli import FAILED, Cli
from harness import find_task_ports, get, wait_for
from marathon_service import Marathon

# Answers 200 until it is asked for /turn; --tls has a certificate.
SERVER = """
import http.server, os, ssl, sys
good = [True]
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/turn":
            good[0] = False
        self.send_response(200 if good[0] or self.path == "/turn" else 503)
        self.end_headers()
    def log_message(self, *words):
        pass
server = http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT0"])), Handler)
if len(sys.argv) > 1:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[1], sys.argv[2])
    server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""
QUICK = {"intervalSeconds": 1, "timeoutSeconds": 1, "delaySeconds": 0}
SLEEP = {"id": "/sleep", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32}


def start_agent(cluster, master):
    return cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())


@pytest.fixture
def marathon(cluster, master):
    for _ in range(2):
        start_agent(cluster, master)
    one = Marathon(cluster, master).start()
    yield one
    print(one.read_log())  # pytest shows it beside a failure


@pytest.fixture
def server(cluster):
    with open(cluster.path("server.py"), "w", encoding="utf-8") as file:
        file.write(SERVER)
    return "exec python3 " + cluster.path("server.py")


def app_of(marathon, app_id):
    return marathon.get("/v2/apps" + app_id)["app"]


def test_a_server_that_turns_bad(marathon, server):
    """Two checks of the service's own beside one of the executor; who fails one of them for good is replaced, and the others
    are not, also when the service starts anew."""
    checks = [{"protocol": "HTTP", "path": "/", "maxConsecutiveFailures": 1, **QUICK}, {"protocol": "TCP", **QUICK},
              {"protocol": "COMMAND", "command": {"value": "true"}, **QUICK}]
    marathon.change("POST", "/v2/apps", {
        "id": "/web", "cmd": server, "cpus": 0.1, "mem": 32, "instances": 2, "healthChecks": checks, "backoffSeconds": 0}, 201)
    app = app_of(marathon, "/web")
    assert app["tasksHealthy"] == 2
    assert [len(task["healthCheckResults"]) for task in app["tasks"]] == [3, 3]
    bad, good = app["tasks"]

    marathon.kill()
    marathon.start()
    wait_for(lambda: app_of(marathon, "/web")["tasksHealthy"] == 2, 20, "the checks after a restart")
    assert {task["id"] for task in marathon.tasks("web")} == {bad["id"], good["id"]}

    get("127.0.0.1:%d" % bad["ports"][0], "/turn")
    wait_for(lambda: bad["id"] not in [task["id"] for task in marathon.tasks("web")], 20, "the bad one to go")
    wait_for(lambda: app_of(marathon, "/web")["tasksHealthy"] == 2, 20, "another one")
    failure = app_of(marathon, "/web")["lastTaskFailure"]
    assert failure["taskId"] == bad["id"] and "503" in failure["message"]
    assert good["id"] in [task["id"] for task in marathon.tasks("web")]


def test_https(marathon, server, certificates):
    """Whatever the certificate says; and a port where nobody listens has a reason."""
    command = "%s %s %s" % (server, certificates.path("good.crt"), certificates.path("good.key"))
    marathon.change("POST", "/v2/apps", {"id": "/safe", "cmd": command, "cpus": 0.1, "mem": 32,
                                         "healthChecks": [{"protocol": "HTTPS", **QUICK}]}, 201)
    assert app_of(marathon, "/safe")["tasksHealthy"] == 1
    answer = marathon.ask("POST", "/v2/apps", {**SLEEP, "healthChecks": [
        {"protocol": "HTTP", "gracePeriodSeconds": 0, "maxConsecutiveFailures": 0, **QUICK}]})
    assert answer.status == 201
    results = wait_for(lambda: [task["healthCheckResults"] for task in marathon.tasks("sleep") if task["healthCheckResults"]])[0]
    assert not results[0]["alive"] and "onnect" in results[0]["lastFailureCause"]


def test_every_agent(cluster, marathon, master):
    """An app follows the agents that come and go."""
    marathon.change("POST", "/v2/apps", {**SLEEP, "scheduler": "daemon"}, 201)

    def places():
        return sorted(task["slaveId"] for task in marathon.tasks("sleep") if task["state"] == "TASK_RUNNING")

    def agents():
        return sorted(agent["id"] for agent in master.state()["slaves"] if agent["active"])

    assert places() == agents() and len(agents()) == 2
    third = start_agent(cluster, master)
    wait_for(lambda: len(places()) == 3 and places() == agents(), 20, "the third agent's")
    assert app_of(marathon, "/sleep")["instances"] == 3
    third.stop(signal.SIGUSR1)
    wait_for(lambda: len(agents()) == 2 and places() == agents(), 20, "the third agent's to go")
    wait_for(lambda: app_of(marathon, "/sleep")["instances"] == 2)
    before = {task["id"] for task in marathon.tasks("sleep")}
    marathon.change("PUT", "/v2/apps/sleep", {"env": {"COLOR": "blue"}})
    assert places() == agents() and not before & {task["id"] for task in marathon.tasks("sleep")}


def test_a_canary(cluster, marathon, master):
    """One instance gets the new definition. Taken back, it goes; let on, the others follow."""
    marathon.change("POST", "/v2/apps", {**SLEEP, "instances": 4}, 201)
    before = {task["id"] for task in marathon.tasks("sleep")}
    change = {"cmd": "sleep 2000", "upgradeStrategy": {"steps": [{"instances": 1}]}}

    def pause():
        return [action["pause"] for one in marathon.get("/v2/deployments") for action in one["currentActions"]
                if "pause" in action]

    first = marathon.ask("PUT", "/v2/apps/sleep", change).json()["deploymentId"]
    assert wait_for(pause, 20) == [{"step": 1, "steps": 1, "replaced": 1, "instances": 4}]
    assert len(before & {task["id"] for task in marathon.tasks("sleep")}) == 3
    back = marathon.ask("DELETE", "/v2/deployments/" + first)
    marathon.wait_done(back.json()["deploymentId"])
    assert app_of(marathon, "/sleep")["cmd"] == "sleep 1000" and app_of(marathon, "/sleep")["tasksRunning"] == 4

    second = marathon.ask("PUT", "/v2/apps/sleep", change).json()["deploymentId"]
    wait_for(pause, 20)
    assert marathon.ask("POST", "/v2/deployments/%s/continue" % second).status == 200
    marathon.wait_done(second)
    assert app_of(marathon, "/sleep")["tasksRunning"] == 4 and not before & {task["id"] for task in marathon.tasks("sleep")}


def test_commands(cluster, marathon, master):
    """`mesos app` says why it waits, and what came of a change."""
    cli = Cli(cluster, master)
    path = cluster.path("app.json")

    def write(**more):
        with open(path, "w", encoding="utf-8") as file:
            json.dump({**SLEEP, **more}, file)

    write(instances=2)
    cli("app deploy %s --wait" % path)
    write(instances=2, cmd="sleep 2000", upgradeStrategy={"steps": [{"instances": 1}]})
    cli("app deploy " + path)
    wait_for(lambda: "mesos app continue" in cli("app info sleep"), 20)
    first = marathon.get("/v2/deployments")
    write(instances=2, cmd="sleep 2000", env={"A": "b"}, upgradeStrategy={"steps": [{"instances": 1}]})
    # Who waits for it waits on while the service starts anew.
    waiting = cluster.popen(cli.command("app deploy %s --force --wait" % path), env=cli.environment, stdout=subprocess.PIPE, text=True)
    wait_for(lambda: first[0]["id"] not in [one["id"] for one in marathon.get("/v2/deployments")], 20)
    wait_for(lambda: "mesos app continue" in cli("app info sleep"), 20)
    marathon.kill()
    marathon.start()
    wait_for(lambda: "mesos app continue" in cli("app info sleep"), 20)
    assert "Scaled" in cli("app scale sleep 3 --force --wait") and "Scaled" in cli("app scale sleep 2 --force --wait")
    assert "1 of 2 instances" in cli("app info sleep")
    assert "goes on" in cli("app continue sleep --wait")
    assert "as the file says" in waiting.communicate(timeout=30)[0] and waiting.returncode == 0
    assert app_of(marathon, "/sleep")["tasksRunning"] == 2
    assert "does not wait" in cli.run("app continue sleep").stderr.decode()
    # It cannot be done, and is taken back.
    write(instances=2, cpus=100, upgradeStrategy={"timeoutSeconds": 5})
    result = cli.run("app deploy %s --wait" % path)
    assert result.returncode == FAILED and "taken back" in result.stderr.decode()
    assert "find no place: too few CPUs are free on " in result.stderr.decode()
    write(instances=2, cmd="sleep 2000", env={"A": "b"}, labels={"a": "b"})
    before = {task["id"] for task in marathon.tasks("sleep")}
    cli("app deploy %s --wait --no-restart" % path)
    assert before == {task["id"] for task in marathon.tasks("sleep")}


def test_a_group_as_it_was(marathon):
    """A deleted group comes back."""
    marathon.change("PUT", "/v2/groups/shop", {"apps": [{**SLEEP, "id": "a"}, {**SLEEP, "id": "b"}]})
    version = marathon.get("/v2/groups/shop/versions")[0]
    marathon.change("DELETE", "/v2/groups/shop")
    marathon.kill()
    marathon.start()
    assert marathon.get("/v2/apps") == {"apps": []}
    marathon.change("PUT", "/v2/groups/shop", {"version": version})
    assert [app["id"] for app in marathon.get("/v2/apps")["apps"]] == ["/shop/a", "/shop/b"]
