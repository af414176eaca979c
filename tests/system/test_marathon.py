# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon with a real master and agents: services as their users have them, and clients that were made for
Marathon."""

import json
import os
import shutil
import socket
import subprocess
import sys
import threading

import pytest

import zookeeper
from cli import FAILED, NOT_FOUND, USAGE, Cli
from harness import BIN, find_port, find_task_ports, get, open_connection, wait_for
from imaged import make_base, start_agent
from marathon_service import Marathon
from registry import Registry

WEB = {"id": "/web", "cmd": "exec python3 -m http.server --bind 127.0.0.1 $PORT0", "cpus": 0.1, "mem": 32, "instances": 3}


@pytest.fixture
def agents(cluster, master):
    return [cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports(),
                                attributes="rack:a;slots:3")
            for _ in range(2)]


@pytest.fixture
def marathon(cluster, master, agents):
    one = Marathon(cluster, master).start()
    yield one
    print(one.read_log())  # pytest shows it beside a failure


def serves(task):
    try:
        return get("127.0.0.1:%d" % task["ports"][0], "/", timeout=2).status == 200
    except OSError:
        return False


def running(master):
    """Tasks that the master knows as running, of all frameworks."""
    return [task["id"] for framework in master.state()["frameworks"] for task in framework["tasks"]
            if task["state"] == "TASK_RUNNING"]


def test_a_web_service(marathon, master):
    """From nothing to three instances; one dies; more, another version, fewer, none."""
    created = marathon.change("POST", "/v2/apps", WEB, 201)
    assert created["tasksRunning"] == 0 and created["id"] == "/web"
    tasks = marathon.tasks("web")
    assert len(tasks) == 3 and len({task["slaveId"] for task in tasks}) == 2
    wait_for(lambda: all(serves(task) for task in tasks), what="the service")

    gone = tasks[0]
    answer = marathon.ask("DELETE", "/v2/apps//web/tasks/%s?scale=False&wipe=False" % gone["id"])
    assert answer.status == 200 and answer.json()["task"]["id"] == gone["id"]
    wait_for(lambda: gone["id"] not in [t["id"] for t in marathon.tasks("web")] and
             len([t for t in marathon.tasks("web") if t["state"] == "TASK_RUNNING"]) == 3, what="another one")

    marathon.change("PUT", "/v2/apps/web", {"instances": 4})
    assert len(running(master)) == 4
    marathon.change("PUT", "/v2/apps/web", {"env": {"COLOR": "blue"}, "instances": 2})
    app = marathon.get("/v2/apps/web")["app"]
    assert (app["tasksRunning"], app["env"], app["deployments"]) == (2, {"COLOR": "blue"}, [])
    assert {task["version"] for task in app["tasks"]} == {app["version"]}
    marathon.change("DELETE", "/v2/apps/web")
    assert running(master) == [] and marathon.get("/v2/apps") == {"apps": []}


def test_nothing_starts_twice(marathon, master):
    """The service is killed with an upgrade under way, and ends it as planned."""
    marathon.change("POST", "/v2/apps", {**WEB, "instances": 4}, 201)
    before = sorted(running(master))
    marathon.kill()
    marathon.start()
    framework = wait_for(lambda: marathon.get("/v2/info")["frameworkId"])
    wait_for(lambda: [f for f in master.state()["frameworks"] if f["id"] == framework and f["active"]])
    assert sorted(running(master)) == before
    answer = marathon.ask("PUT", "/v2/apps/web", {"cmd": WEB["cmd"] + " --directory /"})
    assert answer.status == 200
    marathon.kill()
    marathon.start()
    marathon.wait_done(answer.json()["deploymentId"])
    after = sorted(running(master))
    assert len(after) == 4 and not set(before) & set(after)
    assert sorted(task["id"] for task in marathon.tasks("web")) == after
    assert len(master.state()["frameworks"]) == 1


def test_another_master(marathon, master):
    """The master restarts with an empty registry: agents and tasks come back to it, and stay as they are."""
    marathon.change("POST", "/v2/apps", WEB, 201)
    before = sorted(running(master))
    master.kill()
    master.restart()
    wait_for(lambda: sorted(running(master)) == before, 30, "the tasks to come back")
    marathon.change("PUT", "/v2/apps/web", {"instances": 4})
    assert set(before) < set(running(master)) and len(running(master)) == 4


def test_a_removed_framework(marathon, master):
    """An operator ends the framework: its apps are started anew under another id."""
    marathon.change("POST", "/v2/apps", WEB, 201)
    before = running(master)
    old = marathon.get("/v2/info")["frameworkId"]
    assert master.post("/teardown", "frameworkId=" + old).status == 200
    wait_for(lambda: marathon.get("/v2/info")["frameworkId"] not in (None, old), 30, "another framework")
    wait_for(lambda: len(running(master)) == 3, 30, "its tasks")
    assert not set(before) & set(running(master))


@pytest.mark.root
def test_an_image(cluster, master, tmp_path):
    """An app in an image of a registry; its check is made within it."""
    registry = Registry(str(tmp_path / "registry"))
    try:
        registry.push("plain", "latest", [make_base()])
        start_agent(cluster, master, "http://" + registry.address)
        marathon = Marathon(cluster, master).start()
        check = {"protocol": "COMMAND", "command": {"value": "test -e /of-the-image"}, "delaySeconds": 0, "intervalSeconds": 1}
        marathon.change("POST", "/v2/apps", {
            "id": "boxed", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "healthChecks": [check],
            "container": {"type": "MESOS", "docker": {"image": "plain"}}}, 201)
        assert marathon.get("/v2/apps/boxed")["app"]["tasksHealthy"] == 1
        marathon.change("DELETE", "/v2/apps/boxed")
    finally:
        registry.close()


def test_commands(cluster, marathon, master):
    """`mesos app`, which finds the service by its framework."""
    cli = Cli(cluster, master)
    wait_for(lambda: marathon.get("/v2/info")["frameworkId"])
    with open(cluster.path("web.json"), "w", encoding="utf-8") as file:
        json.dump({**WEB, "id": "/shop/web"}, file)
    assert "as the file says" in cli("app deploy %s --wait" % cluster.path("web.json"))
    assert cli("app list -q") == "/shop/web\n"
    assert cli("app list").splitlines()[1].split()[:4] == ["/shop/web", "running", "3", "3"]
    cli("app scale shop/web 1 --wait")
    assert len(running(master)) == 1 and running(master)[0] in cli("app info shop/web")
    cli("app rollback shop/web --wait", NOT_FOUND)  # scaling makes no other definition
    first = marathon.get("/v2/apps/shop/web/versions")["versions"][-1]
    assert "Nothing to roll back" in cli("app rollback shop/web " + first)
    marathon.change("PUT", "/v2/apps/shop/web", {"env": {"COLOR": "blue"}})
    cli("app scale shop/web 2 --wait")
    cli("app restart shop/web --wait")
    cli("app rollback shop/web --wait")
    app = json.loads(cli("app info shop/web -o json"))
    assert "env" not in app and app["tasksRunning"] == len(running(master)) == 2
    cli("app info none", NOT_FOUND)
    cli("app scale shop/web many", USAGE)
    with open(cluster.path("bad.json"), "w", encoding="utf-8") as file:
        json.dump({"id": "bad"}, file)
    cli("app deploy " + cluster.path("bad.json"), FAILED)
    cli("app delete shop/web -y")
    wait_for(lambda: running(master) == [])


def test_health(marathon):
    """An instance is ready when its check says so, and replaced when it says so no more."""
    check = {"protocol": "COMMAND", "command": {"value": "test -e up"}, "gracePeriodSeconds": 0, "intervalSeconds": 1,
             "delaySeconds": 0, "maxConsecutiveFailures": 2}
    app = {"id": "/sick", "cmd": "touch up; sleep 3; rm up; sleep 1000", "cpus": 0.1, "mem": 32, "healthChecks": [check],
           "backoffSeconds": 0}
    marathon.change("POST", "/v2/apps", app, 201)
    first = marathon.tasks("sick")[0]
    assert first["healthCheckResults"][0]["alive"]
    wait_for(lambda: marathon.get("/v2/apps/sick")["app"].get("lastTaskFailure", {}).get("taskId") == first["id"], 30,
             "the check to fail")
    wait_for(lambda: marathon.get("/v2/apps/sick")["app"]["tasksHealthy"] == 1, 20, "another one")


def test_what_waits(marathon, master):
    """/v2/queue says what is lacking; a change by force takes the place of one that cannot end."""
    answer = marathon.ask("POST", "/v2/apps", {"id": "big", "cmd": "sleep 1000", "cpus": 64})
    assert answer.status == 201
    item = wait_for(lambda: [i for i in marathon.get("/v2/queue")["queue"]
                             if i["processedOffersSummary"]["unusedOffersCount"] > 0])[0]
    reasons = {r["reason"]: r["declined"] for r in item["processedOffersSummary"]["rejectSummaryLastOffers"]}
    assert item["app"]["id"] == "/big" and reasons["InsufficientCpus"] > 0 and reasons["InsufficientMemory"] == 0
    assert "lastUnusedOffers" not in item
    item = marathon.get("/v2/queue?embed=lastUnusedOffers")["queue"][0]
    unused = item["lastUnusedOffers"]
    assert unused and {one["offer"]["agentId"] for one in unused} <= {agent["id"] for agent in master.state()["slaves"]}
    for one in unused:
        resources = {r["name"]: r for r in one["offer"]["resources"]}
        assert one["reason"] == ["InsufficientCpus"] and one["timestamp"] == item["processedOffersSummary"]["lastUnusedOfferAt"]
        assert resources["cpus"] == {"name": "cpus", "role": "*", "scalar": 2}
        assert resources["ports"]["ranges"][0]["end"] - resources["ports"]["ranges"][0]["begin"] == 99
        assert one["offer"]["attributes"] == [{"name": "rack", "text": "a"}, {"name": "slots", "scalar": 3}]
    assert marathon.ask("PUT", "/v2/apps/big", {"cpus": 0.1}).status == 409
    marathon.change("PUT", "/v2/apps/big?force=true", {"cpus": 0.1})
    assert marathon.get("/v2/queue") == {"queue": []}


def test_errors(marathon):
    answer = marathon.ask("POST", "/v2/apps", {"id": "Bad", "cmd": "x"})
    assert answer.status == 422 and answer.json()["message"] == "Object is not valid"
    assert answer.json()["details"][0]["path"] == "/id"
    answer = marathon.ask("POST", "/v2/apps", {"id": "a", "cmd": 1})
    assert (answer.status, answer.json()) == (422, {
        "message": "Invalid JSON", "details": [{"path": "/cmd", "errors": ["error.expected.jsstring"]}]})
    assert marathon.ask("POST", "/v2/apps", "{").status == 400
    for path, status in (("/v2/apps/none", 404), ("/v2/groups/none", 404), ("/v2/apps/none/versions", 404), ("/none", 404)):
        assert marathon.ask("GET", path).status == status
    answer = marathon.ask("POST", "/v2/pods", {"id": "/pod"})
    assert answer.status == 422 and answer.json()["details"][0]["path"] == "/containers"
    # curl names another type unless it is told to.
    answer = marathon.ask("POST", "/v2/apps", json.dumps({"id": "b", "cmd": "true", "instances": 0}),
                          headers={"Content-Type": "application/x-www-form-urlencoded"})
    assert answer.status == 201 and answer.headers["X-Marathon-Leader"] == "http://" + marathon.address


def test_small_endpoints(marathon):
    assert marathon.ask("GET", "/ping").text == "pong"
    assert marathon.ask("GET", "/ping", headers={"Accept": "application/json"}).json() == "pong"
    assert marathon.get("/v2/leader") == {"leader": marathon.address}
    config = marathon.get("/config")
    assert (config["http_port"], config["failover_timeout"]) == (str(marathon.port), "604800") and "hostname" in config
    assert "/v2/queue" in marathon.ask("GET", "/help").text
    info = marathon.get("/v2/info")
    assert info["elected"] and info["leader"] == marathon.address and info["http_config"]["http_port"] == marathon.port
    assert marathon.get("/v2/apps") == {"apps": []}
    assert marathon.get("/v2/groups")["id"] == "/"
    assert marathon.get("/metrics")["gauges"]["marathon.apps.active.gauge"] == {"value": 0}
    assert "marathon_apps_active_gauge 0\n" in marathon.ask("GET", "/metrics/prometheus").text
    marathon.change("POST", "/v2/apps", {**WEB, "instances": 1}, 201)
    task = marathon.get("/v2/tasks")["tasks"][0]
    service = marathon.get("/v2/apps/web")["app"]["portDefinitions"][0]["port"]
    assert task["servicePorts"] == [service]
    text = marathon.ask("GET", "/v2/tasks", headers={"Accept": "text/plain"}).text
    assert text == "web\t%d\t127.0.0.1:%d\t\n" % (service, task["ports"][0])


class Events:
    """What /v2/events tells, read by a thread."""

    def __init__(self, marathon, query=""):
        self.connection = open_connection(marathon.address, 30)
        self.connection.request("GET", "/v2/events" + query, headers={"Accept": "text/event-stream"})
        self.answer = self.connection.getresponse()
        assert self.answer.status == 200
        self.seen = []
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()

    def read(self):
        try:
            for line in self.answer:
                assert line.endswith(b"\r\n")
                if line.startswith(b"data: "):
                    self.seen.append(json.loads(line[6:]))
        except (OSError, ValueError, AttributeError):
            pass

    def close(self):
        """The thread may be reading: so the socket goes first."""
        sock = self.connection.sock or self.answer.fp.raw._sock
        sock.shutdown(socket.SHUT_RDWR)
        self.connection.close()

    def names(self):
        return [event["eventType"] for event in self.seen]


def test_events(marathon):
    events, some = Events(marathon), Events(marathon, "?event_type=deployment_success&event_type=x")
    wait_for(lambda: events.names()[:1] == ["event_stream_attached"])
    done = marathon.ask("POST", "/v2/apps", {**WEB, "instances": 1}).json()["deployments"][0]["id"]
    wait_for(lambda: "deployment_success" in events.names(), 20)
    names = events.names()
    assert names.index("api_post_event") < names.index("deployment_success")
    for name in ("deployment_info", "status_update_event", "instance_changed_event", "deployment_step_success"):
        assert name in names
    wait_for(lambda: some.seen)
    assert [(event["eventType"], event["id"]) for event in some.seen] == [("deployment_success", done)]
    events.close()
    some.close()


def test_login(cluster, master):
    marathon = Marathon(cluster, master, http_credentials="ann:secret").start()
    assert marathon.get("/v2/apps") == {"apps": []}
    marathon.login = None
    answer = marathon.ask("GET", "/ping")
    assert answer.status == 401 and answer.headers["WWW-Authenticate"].startswith("Basic")


def test_command_line(cluster, master):
    """What is missing is said; values may stand apart, and in the environment."""
    program = os.path.join(BIN, "mesos-marathon")

    def run(*words, **environment):
        return subprocess.run([program, *words], env={**os.environ, **environment}, capture_output=True, text=True, timeout=30)

    assert "work_dir" in run("--master=h:5050").stderr
    assert "Java" in run("--master=h:5050", "--work_dir=x", "--plugin_dir=y").stderr
    assert "--http_port" in run("--help").stdout
    port = find_port()
    cluster.popen([program, "--master", master.address, "--http_port", str(port), "--http_address", "127.0.0.1"],
                  env={**os.environ, "MARATHON_WORK_DIR": cluster.path("m"), "MARATHON_DISABLE_HA": ""},
                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def answers():
        try:
            return get("127.0.0.1:%d" % port, "/ping").text == "pong"
        except OSError:
            return False

    wait_for(answers)
    # The machine's name may mean another address.
    assert get("127.0.0.1:%d" % port, "/v2/info").json()["leader"] == "127.0.0.1:%d" % port


@pytest.mark.parametrize("given, url, warning", [
    ("https://localhost/mesos", "https://localhost/mesos", None),
    ("localhost", "http://localhost", "lacks http:// or https://, so it counts as http://localhost"),
    ("localhost:5050", "http://localhost:5050", "lacks http:// or https://, so it counts as http://localhost:5050"),
    ("/mesos", "", "has no effect: '/mesos' is no URL"),
    ("ftp://localhost", "", "has no effect: 'ftp://localhost' is no URL"),
])
def test_the_address_of_the_masters_pages(cluster, master, given, url, warning):
    """An earlier release started with any value of this variable, so none is refused. The service only shows it."""
    marathon = Marathon(cluster, master).start({"MARATHON_MESOS_LEADER_UI_URL": given})
    assert marathon.get("/page/status")["mastersUrl"] == url
    warnings = [line for line in marathon.read_log().splitlines() if " --mesos_leader_ui_url " in line]
    assert [warning in line for line in warnings] == ([True] if warning else [])


def test_python_client(marathon):
    """PyPI's marathon (marathon_client.py)."""
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "marathon_client.py")
    result = subprocess.run([sys.executable, script, marathon.address], capture_output=True, text=True, timeout=100, check=False)
    assert result.stdout == "done\n", result.stderr


def test_node_client(cluster, marathon):
    """npm's marathon-event-bus-client, unmodified."""
    host, port = marathon.address.split(":")
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "node", "marathon_events.js")
    client = cluster.popen(["node", script, host, port], stdout=subprocess.PIPE, text=True)
    assert client.stdout.readline() == "subscribed\n"
    marathon.change("POST", "/v2/apps", {**WEB, "instances": 1}, 201)
    events = [json.loads(line) for line in client.communicate(timeout=40)[0].splitlines() if line.startswith("[")]
    assert client.returncode == 0
    assert [name for name, _ in events][-1] == "deployment_success"
    assert {name for name, _ in events} >= {"deployment_info", "status_update_event"}


@pytest.mark.skipif(shutil.which("prometheus") is None, reason="Debian's prometheus is not installed")
def test_prometheus(cluster, marathon):
    """Its marathon_sd finds each port of each task."""
    marathon.change("POST", "/v2/apps", WEB, 201)
    port = find_port()
    with open(cluster.path("prometheus.yml"), "w", encoding="utf-8") as file:
        json.dump({"scrape_configs": [{"job_name": "m", "marathon_sd_configs": [
            {"servers": ["http://" + marathon.address], "refresh_interval": "1s"}]}]}, file)
    cluster.popen(["prometheus", "--config.file=" + cluster.path("prometheus.yml"), "--storage.tsdb.path=" + cluster.path("tsdb"),
                   "--web.listen-address=127.0.0.1:%d" % port], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def find_targets():
        try:
            return get("127.0.0.1:%d" % port, "/api/v1/targets").json()["data"]["activeTargets"]
        except (OSError, ValueError):
            return []

    targets = wait_for(find_targets, 60, "targets")
    found = {target["discoveredLabels"]["__address__"] for target in targets}
    assert found == {"127.0.0.1:%d" % task["ports"][0] for task in marathon.tasks("web")}


@pytest.mark.skipif(not zookeeper.is_installed(), reason="Debian's zookeeper is not installed")
def test_leaders(cluster, master, agents):
    """Two services with ZooKeeper: the second hands requests on, and takes over."""
    ensemble = zookeeper.ZooKeeper()
    try:
        url = ensemble.url("/marathon")
        first = Marathon(cluster, master, "first", work_dir=None, zk=url).start()
        second = Marathon(cluster, master, "second", work_dir=None, zk=url, max_answers_size="1MB").start()
        assert second.get("/v2/leader") == {"leader": first.address}
        second.check_unread()
        second.change("POST", "/v2/apps", {**WEB, "instances": 2}, 201)
        before = sorted(running(master))
        first.kill()
        wait_for(lambda: second.ask("GET", "/v2/leader").text == json.dumps({"leader": second.address}, separators=(",", ":")), 40)
        wait_for(lambda: second.ask("GET", "/v2/apps").status == 200, 20)
        wait_for(lambda: not second.get("/v2/deployments"), 30)  # the first one may have died before it stored that one's end
        second.change("PUT", "/v2/apps/web", {"instances": 3})
        after = running(master)
        assert len(after) == 3 and set(before) < set(after)
        second.kill()
    finally:
        ensemble.close()


@pytest.mark.skipif(not zookeeper.is_installed(), reason="Debian's zookeeper is not installed")
def test_much_in_zookeeper(cluster, master):
    """ZooKeeper takes a megabyte at a time: what is more is written in pieces, and found again."""
    ensemble = zookeeper.ZooKeeper()
    proxy = zookeeper.Proxy(ensemble.nodes[0].port)

    def restart():
        """The new one waits for the end of the former session, and then reads thousands of nodes."""
        marathon.kill()
        wait_for(marathon.launch().serves, 120, "mesos-marathon to read its state")

    def change(method, path, body):
        answer = marathon.ask(method, path, body, timeout=60)
        assert answer.status in (200, 201), answer.text
        restart()
        return {app["id"]: app for app in marathon.get("/v2/apps")["apps"]}

    try:
        # One that was killed leads until its session is over.
        marathon = Marathon(cluster, master, work_dir=None, zk=ensemble.url("/marathon"), zk_timeout=60000,
                            zk_session_timeout=4000).start()
        change("POST", "/v2/apps", {"id": "/many", "cmd": "many", "cpus": 99, "instances": 3000})
        assert [item["count"] for item in marathon.get("/v2/queue")["queue"]] == [3000]
        text = "long" * 400000
        assert change("POST", "/v2/apps", {"id": "/long", "cmd": "long", "cpus": 99, "labels": {"text": text}})["/long"]["labels"]["text"] == text
        for cmd in ("one", "two"):  # the second time there is a former definition of each
            found = change("PUT", "/v2/groups/shop?force=true", {"apps": [
                {"id": "app-%d" % i, "cmd": cmd, "cpus": 99, "labels": {"text": "x" * 3000}} for i in range(400)]})
            assert len(found) == 402 and found["/shop/app-399"]["cmd"] == cmd
        proxy.rate = 1500000  # so that all of it takes longer than ZooKeeper has for an answer
        marathon.flags.update(zk="zk://127.0.0.1:%d/marathon" % proxy.port, zk_timeout=4000)
        restart()
        assert len(marathon.get("/v2/apps")["apps"]) == 402
        marathon.flags.update(zk=ensemble.url("/marathon"), zk_timeout=60000)
        restart()
        marathon.change("DELETE", "/v2/groups/?force=true")
        restart()
        assert marathon.get("/v2/apps") == {"apps": []}
        marathon.kill()
    finally:
        proxy.close()
        ensemble.close()
