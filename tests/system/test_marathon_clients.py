# SPDX-License-Identifier: Apache-2.0
"""Programs made for Marathon find what they insist on (marathon_clients.py); marathon-deploy of PyPI does its job."""

import json
import re
import subprocess
import sys

import pytest

import marathon_clients
from harness import find_task_ports, wait_for
from marathon_service import Marathon
from marathon_table import ABSENT, find

WEB = {"id": "/shop/web", "cmd": "exec python3 -m http.server --bind 127.0.0.1 $PORT0", "cpus": 0.1, "mem": 32, "instances": 2,
       "labels": {"HAPROXY_GROUP": "external"}, "portDefinitions": [{"port": 10080, "name": "http"}, {"port": 10081}],
       "healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}, "delaySeconds": 0, "intervalSeconds": 1}]}


@pytest.fixture
def marathon(cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
    one = Marathon(cluster, master).start()
    wait_for(lambda: one.get("/v2/info")["frameworkId"], what="the framework")
    yield one
    print(one.read_log())  # pytest shows it beside a failure


def test_load_balancers(marathon):
    """Traefik and marathon-lb send requests to the tasks that are there, and hear of each change."""
    listener = marathon_clients.Listener(marathon.address)
    assert listener.wait(["event_stream_attached"])
    marathon.change("POST", "/v2/apps", WEB, 201)
    marathon.change("POST", "/v2/apps", {"id": "/inner", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32,
                                         "labels": {"traefik.enable": "false"}}, 201)
    places = sorted((task["host"], task["ports"]) for task in marathon.tasks("shop/web"))
    assert len(places) == 2
    assert marathon_clients.traefik(marathon.address) == {"shop_web": sorted("http://%s:%d" % (h, p[0]) for h, p in places)}
    check = " check inter 1s fall 4"
    assert marathon_clients.marathon_lb(marathon.address) == [
        "backend shop_web_10080", *("  server %s:%d%s" % (h, p[0], check) for h, p in places),
        "backend shop_web_10081", *("  server %s:%d%s" % (h, p[1], check) for h, p in places)]
    # It writes its file anew on these.
    assert listener.wait(["status_update_event", "health_status_changed_event", "api_post_event"])
    gone = marathon.tasks("shop/web")[0]
    assert marathon.ask("DELETE", "/v2/apps/shop/web/tasks/" + gone["id"]).status == 200
    wait_for(lambda: "http://%s:%d" % (gone["host"], gone["ports"][0]) not in
             marathon_clients.traefik(marathon.address)["shop_web"], what="the task to go")
    wait_for(lambda: len(marathon_clients.traefik(marathon.address)["shop_web"]) == 2, 20, "another one")
    listener.close()


def test_names(marathon, master):
    """mesos-dns asks the master only."""
    marathon.change("POST", "/v2/apps", WEB, 201)
    places = {(task["host"], task["ports"][0]) for task in marathon.tasks("shop/web")}
    addresses, services = marathon_clients.mesos_dns(master)
    assert addresses["web.shop.marathon.mesos"] == addresses["web-shop.marathon.mesos"] == {host for host, _ in places}
    assert services["_http._web.shop._tcp.marathon.mesos"] == places
    assert places < services["_web.shop._tcp.marathon.mesos"]


def test_dcos(marathon):
    """Each command, one after another."""
    saved = {}
    for command, call, body, printed in marathon_clients.DCOS:
        method, path = call.split(" ")
        text = re.sub(r"{(\w+)}", lambda match: saved[match.group(1)], json.dumps(body))
        answer = marathon.ask(method, path.format(**saved), json.loads(text))
        assert answer.status in (200, 201), (command, answer.status, answer.text)
        for where in printed:
            assert find(answer.json(), where) is not ABSENT, (command, where, answer.text)
        saved["deployment"] = answer.headers.get("Marathon-Deployment-Id") or saved.get("deployment")
        if "restart" not in command and answer.headers.get("Marathon-Deployment-Id"):
            marathon.wait_done(saved["deployment"])
        if "task list" in command:
            saved["task"] = answer.json()["tasks"][0]["id"]


def test_marathon_deploy(cluster, marathon):
    """PyPI's marathon-deploy."""
    with open(cluster.path("app.json"), "w", encoding="utf-8") as file:
        json.dump({"id": "/web", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "instances": 1}, file)

    def deploy(*words):
        done = subprocess.run([sys.executable, "-m", "marathon_deploy.deploytool", "--marathon", "http://" + marathon.address, *words],
                              capture_output=True, text=True, timeout=100, cwd=cluster.directory, stdin=subprocess.DEVNULL, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    deploy("--put", cluster.path("app.json"))
    assert len(marathon.tasks("web")) == 1
    deploy("--appid", "web", "--scale", "3")
    assert len(marathon.tasks("web")) == 3
    before = {task["id"] for task in marathon.tasks("web")}
    deploy("--appid", "web", "--restart")
    assert not before & {task["id"] for task in marathon.tasks("web")}
