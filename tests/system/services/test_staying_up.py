# SPDX-License-Identifier: Apache-2.0
"""Changes keep a service up: a bad release, drains, maintenance, a new leader and a restore."""

import http.client
import json
import sys
import threading

from cli import FAILED, UNREACHABLE, USAGE, Cli
from group import Services
from harness import find_task_ports, get, wait_for
from marathon_service import FakeService, Marathon

# After SIGTERM it tells its balancer that it is closing, and ends once that has let it go. So a request is lost only if
# the server is killed outright, or before another one is ready. It takes one request at a time, and looks at the signal in between.
SERVER = """
import http.server, json, os, signal
state = {"closing": False, "balanced": False}
signal.signal(signal.SIGTERM, lambda *_: state.update(closing=True))
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path != "/ready":
            state["balanced"] = self.path != "/bye"
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"id": os.environ["MESOS_TASK_ID"], "closing": state["closing"]}).encode())
    def log_message(self, *words):
        pass
server = http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT0"])), Handler)
server.timeout = 0.1
while state["balanced"] or not state["closing"]:
    server.handle_request()
"""
SLEEP = {"id": "/sleep", "cmd": "sleep 1000", "cpus": 0.1, "mem": 16, "upgradeStrategy": {"minReadySeconds": 0}}


def start_agent(cluster, master, **flags):
    return cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports(), **flags)


class Balancer(threading.Thread):
    """Sends requests to all backends, round after round. A task becomes a backend with its first answer, and stays one
    until it says that it is closing."""

    def __init__(self, services):
        super().__init__(daemon=True)
        self.services, self.backends = services, {}
        self.rounds, self.least, self.error = 0, None, None
        self.is_over = threading.Event()

    def list_tasks(self):
        """Addresses. A service that takes over may not answer, and then no backend changes either."""
        for member in self.services.members:
            answer = self.services.try_one(member, "GET", "/v2/tasks", timeout=20)
            if answer is not None and answer.status == 200:
                return {"127.0.0.1:%d" % task["ports"][0] for task in answer.json()["tasks"] if task["state"] == "TASK_RUNNING"}
        return set()

    def ask_all(self):
        """Returns False if a backend has closed. Its successor was ready before that, so the next list has it."""
        is_steady = True
        for address in self.list_tasks() | set(self.backends):
            try:
                answer = get(address, "/", timeout=60).json()
            except (OSError, http.client.HTTPException):
                if address in self.backends:
                    raise
                continue
            self.backends[address] = answer["id"]
            if answer["closing"]:
                del self.backends[address]
                get(address, "/bye", timeout=60)
                is_steady = False
        return is_steady

    def run(self):
        try:
            while not self.is_over.wait(0.1):
                if self.ask_all():
                    self.least = min(len(self.backends), self.least if self.least is not None else len(self.backends))
                    self.rounds += 1
        except Exception as error:  # noqa: BLE001
            self.error = error

    def check(self):
        """Waits for a whole new round, and returns the tasks that serve."""
        seen = self.rounds
        wait_for(lambda: self.error or self.rounds > seen + 1, 90, "a round of requests")
        assert self.error is None and self.least == 2
        return set(dict(self.backends).values())


def release_badly(cli, leader, web):
    good = {task["id"] for task in leader.tasks("web")}
    bad = {**web, "cmd": "sleep 0.3; exit 3", "readinessChecks": [], "upgradeStrategy": {"minReadySeconds": 600}}
    assert leader.ask("PUT", "/v2/apps/web", bad).status == 200
    wait_for(lambda: "lastTaskFailure" in leader.get("/v2/apps/web")["app"], 60, "a crash")
    assert good <= {task["id"] for task in leader.tasks("web") if task["state"] == "TASK_RUNNING"}
    cli("app rollback web --force --wait")
    assert leader.get("/v2/apps/web")["app"]["cmd"] == web["cmd"]
    assert b"no former version" in cli.run("app rollback web").stderr  # only the bad one differs


def drain(cli, leader, agent_id):
    done = cli.run(["agent", "drain", agent_id], timeout=90)
    assert done.returncode == 0, done.stderr
    assert agent_id not in [task["slaveId"] for task in leader.tasks("web")]
    wait_for(lambda: cli.json(["agent", "info", agent_id])["drain_info"]["state"] == "DRAINED", 30, "the drain to end")
    cli(["agent", "reactivate", agent_id])


def wait_subscribed(master, service):
    def is_back():
        return [one for one in master.get("/state").json()["frameworks"] if one["active"] and service.address in one["webui_url"]]
    wait_for(is_back, 60, "the service to subscribe")


def test_a_service_answers_all_requests(cluster, master, tmp_path):
    agents = [start_agent(cluster, master).state()["id"] for _ in range(2)]
    services, cli = Services(cluster, master, election_timeout="30secs"), Cli(cluster, master)
    leader = services.wait_whole()
    (tmp_path / "server.py").write_text(SERVER)
    web = {"id": "/web", "cmd": "exec %s %s" % (sys.executable, tmp_path / "server.py"), "cpus": 0.1, "mem": 128, "instances": 2,
           "portDefinitions": [{"port": 0, "name": "http"}], "taskKillGracePeriodSeconds": 120,
           "readinessChecks": [{"path": "/ready", "portName": "http", "intervalSeconds": 2, "timeoutSeconds": 1}]}
    leader.change("POST", "/v2/apps", web, 201)
    balancer = Balancer(services)
    balancer.start()
    try:
        balancer.check()
        release_badly(cli, leader, web)
        first = balancer.check()
        cli(["group", "backup", "--marathon", cluster.path("backup")])
        for agent_id in agents:
            drain(cli, leader, agent_id)
        moved = balancer.check()
        assert not moved & first

        leader.kill()
        leader = services.wait_leader()
        wait_subscribed(master, leader)
        assert balancer.check() == moved
        drain(cli, leader, agents[0])
        newest = balancer.check()
        assert not newest & moved

        leader = restore(cli, services, cluster.path("backup"))  # it knows none of the tasks that serve
        wait_for(lambda: {task["id"] for task in leader.tasks("web")} == newest, 60, "the service to take its tasks back")
        assert balancer.check() == newest
        done = cli.run(["app", "deploy", "-", "--wait"], input=json.dumps({**web, "env": {"A": "1"}}).encode(), timeout=90)
        assert done.returncode == 0, done.stderr
        assert not balancer.check() & newest
    finally:
        balancer.is_over.set()
        balancer.join()
        for address in balancer.backends:
            get(address, "/bye")


def restore(cli, services, backup):
    """By the steps of docs/mesos/backup.md. Returns the leader."""
    for member in services.members:
        member.kill()
    for member in services.members:
        cli(["group", "restore", "--marathon", "--yes", "--work-dir=" + member.flags["work_dir"], backup])
    for member in services.members:
        member.launch()
    return services.wait_leader()


def test_a_drain_refuses_to_take_an_app_down(cluster, master):
    agent_id = start_agent(cluster, master).state()["id"]
    marathon, cli = Marathon(cluster, master).start(), Cli(cluster, master)
    marathon.change("POST", "/v2/apps", SLEEP, 201)
    task = marathon.tasks("sleep")[0]["id"]
    wait_for(lambda: marathon.ask("PUT", "/v2/drains/" + agent_id).json()["apps"][0]["state"] == "blocked", 30, "the service to give up")
    said = cli.fails(["agent", "drain", agent_id, "--timeout=1secs"], FAILED, "Not drained")
    assert "/sleep: no other agent has room" in said and "--allow-downtime" in said
    assert marathon.ask("GET", "/v2/drains/" + agent_id).status == 404
    marathon.kill()
    assert "--now" in cli.fails(["agent", "drain", agent_id], UNREACHABLE, "Not drained")
    assert cli.rows("agent list")[0]["STATE"] == "active" and cli("task list -q").split() == [task]
    wait_subscribed(master, marathon.start())
    assert b"Ending without a replacement: /sleep" in cli.run(["agent", "drain", agent_id, "--allow-downtime"]).stderr
    wait_for(lambda: not marathon.tasks("sleep"), 30, "the task to end")


def test_the_limits_of_a_drain(cluster, master, tmp_path):
    agent_id = start_agent(cluster, master).state()["id"]
    marathon, cli = Marathon(cluster, master).start(), Cli(cluster, master)
    # Only the first instance ignores SIGTERM.
    command = "test -e {0} || trap '' TERM; touch {0}; exec sleep 1000".format(tmp_path / "first")
    marathon.change("POST", "/v2/apps", {**SLEEP, "cmd": command, "taskKillGracePeriodSeconds": 600}, 201)
    wait_for((tmp_path / "first").exists, 30, "the program to start")
    other = start_agent(cluster, master).state()["id"]
    cli.fails(["agent", "drain", agent_id, "--now", "--timeout=1secs"], USAGE, "--now does not wait")
    assert "/sleep: " in cli.fails(["agent", "drain", agent_id, "--timeout=0secs"], FAILED, "--timeout has passed")
    cli(["agent", "drain", agent_id, "--grace=1secs"])
    wait_for(lambda: [task["slaveId"] for task in marathon.tasks("sleep")] == [other], 30, "the old instance to end")


def test_a_drain_goes_on_under_a_service_that_cannot_move(cluster, master):
    """Marathon knows no /v2/drains. This service names a server without any route as its address."""
    agent_id = start_agent(cluster, master).state()["id"]
    with FakeService({}) as older:
        marathon = Marathon(cluster, master, webui_url="http://" + older.flag.partition("=")[2]).start()
        cli = Cli(cluster, master)
        marathon.change("POST", "/v2/apps", SLEEP, 201)
        cli.fails(["agent", "drain", agent_id, older.flag], FAILED, "--now")
        done = cli.run(["agent", "drain", agent_id])
    assert done.returncode == 0 and b"cannot start replacements first" in done.stderr
    wait_for(lambda: not marathon.tasks("sleep"), 30, "the task to end")


def test_instances_leave_a_machine_before_its_window(cluster, master):
    agent_id = start_agent(cluster, master, hostname="one").state()["id"]
    marathon = Marathon(cluster, master, draining_seconds=7200, enable_features="maintenance_mode").start()
    cli = Cli(cluster, master)
    marathon.change("POST", "/v2/apps", SLEEP, 201)
    cli(["maintenance", "schedule", agent_id, "--start=1hrs"])
    wait_for(lambda: "no other agent has room" in marathon.ask("GET", "/v2/apps/sleep").text, 30, "the service to look for room")
    cli.fails(["maintenance", "start", agent_id, "--yes", "--timeout=0secs"], FAILED, "/sleep: no other agent has room")
    start_agent(cluster, master, hostname="two")
    wait_for(lambda: [task["host"] for task in marathon.tasks("sleep")] == ["two"], 30, "the instance to move")
    marathon.change("PUT", "/v2/apps/sleep", {"instances": 3})
    assert {task["host"] for task in marathon.tasks("sleep")} == {"two"}
    cli(["maintenance", "start", agent_id, "--yes"])
