# SPDX-License-Identifier: Apache-2.0
"""Measured use at the master, and the users of mesos-marathon. No browser is needed."""

import json
import os
import signal
import subprocess

from harness import BIN, get, make_task, request, wait_for
from marathon_service import Marathon
from test_authorization import HALF, NONE, OPS, some
from test_dashboard_api import ask, swarm  # noqa: F401
from test_sign_out import LOGIN, start


def test_tasks_sort_by_measured_use(master, swarm):  # noqa: F811
    """A simulated task uses as many megabytes as its id says."""
    swarm(300, 2000)
    assert ask(master, "usage") == {} and "measured" not in ask(master, "tasks?limit=1")["rows"][0]
    ids = [int(row["id"]) for offset in (0, 1000) for row in ask(master, "tasks?sort=id&limit=1000&offset=%d" % offset)["rows"]]
    wait_for(lambda: ask(master, "usage?measure=true").get("measured", {}).get("mem") == sum(ids), what="all agents' reports")

    def is_sorted():  # an agent that answers late has no figures for a moment
        rows = ask(master, "tasks?measure=true&sort=mem_now&limit=5")["rows"]
        return [row.get("measured") for row in rows] == [{"cpus": one / 1000, "mem": one} for one in ids[:-6:-1]]
    wait_for(is_sorted, what="the five largest")

    def total(path):
        return sum(row.get("measured", {}).get("mem", 0) for row in ask(master, path)["rows"])
    wait_for(lambda: total("agents?measure=true&sort=mem_now&limit=1000") == total("frameworks?measure=true&sort=mem_now") == sum(ids))
    framework = ask(master, "frameworks")["rows"][0]["id"]
    own = [row["id"] for offset in (0, 1000) for row in ask(master, "tasks?limit=1000&offset=%d&framework=%s" % (offset, framework))["rows"]]
    wait_for(lambda: total("usage?measure=true&prefix=1&until=0&framework=" + framework) == sum(int(one) for one in own if one[0] == "1"))


def test_measured_use_follows_the_acls(cluster):
    master = start(cluster, view_containers=[{"principals": some("half"), "users": NONE}],
                   get_endpoints=[{"principals": some("framework"), "paths": NONE}])
    scheduler = cluster.scheduler(master, login=LOGIN)
    scheduler.launch(scheduler.take_offer(), [make_task("sleep 1000", task_id="idle")])
    scheduler.wait_update("idle", "TASK_RUNNING")

    def measured(login, path="tasks"):
        return get(master.address, "/dashboard/%s?measure=true" % path, login=login).json()["rows"][0].get("measured", {})
    wait_for(lambda: measured(OPS).get("mem", 0) > 0 and "cpus" in measured(OPS), what="the agent's two samples")
    assert measured(HALF) == measured(HALF, "frameworks") == measured(LOGIN) == measured(LOGIN, "agents") == {}


def test_users_who_may_only_read(cluster, master, agent):
    users = cluster.path("users")
    with open(users, "w", encoding="utf-8") as file:
        file.write("ann a\nan b\n")
    marathon = Marathon(cluster, master, http_users=users, http_writers="zoe,ann")
    marathon.login = "ann:a"
    marathon.start().change("POST", "/v2/apps", {"id": "web", "cmd": "echo hidden > key; echo hello; sleep 1000", "cpus": 0.1, "mem": 16}, status=201)
    task = marathon.tasks("web")[0]
    read = "/agent/%s/files/read?offset=0&length=6&path=/frameworks/%s/executors/%s/runs/latest/" % (
        task["slaveId"], marathon.get("/v2/info")["frameworkId"], task["id"])

    def as_reader(method, path, login="an:b"):
        return request(method, marathon.address, path, None if method == "GET" else json.dumps({"instances": 0}), login=login)
    assert get(marathon.address, "/v2/apps").status == 401 and as_reader("GET", "/v2/apps/web").status == 200
    wait_for(lambda: as_reader("GET", read + "stdout").json()["data"] == "hello\n")
    assert marathon.get(read + "key")["data"] == "hidden"
    for method, path in (("PUT", "/v2/apps/web"), ("DELETE", "/v2/apps/web"), ("DELETE", "/v2/leader"), ("POST", "/logging"), ("POST", "/v1/jobs"),
                         ("POST", "/shell?task=" + task["id"]), ("GET", "/v2/eventSubscriptions"), ("GET", read + "key"),
                         ("GET", read.replace("/read?", "/download?") + "key")):
        answer = as_reader(method, path)
        assert answer.status == 403 and "'an' may only read" in answer.json()["message"], (method, path)
    with open(users, "a", encoding="utf-8") as file:
        file.write("zoe z\n")
    marathon.process.send_signal(signal.SIGHUP)
    wait_for(lambda: "Read the credentials anew" in marathon.read_log())
    assert as_reader("PUT", "/v2/apps/web", "zoe:z").status == 200
    for flags, text in ((["--http_writers=ann"], "--http_users, which is missing"), (["--http_users=" + users, "--http_credentials=a:b"], "Give one of")):
        ended = subprocess.run([os.path.join(BIN, "mesos-marathon"), "--master=" + master.address, "--work_dir=" + cluster.path("other"), *flags],
                               capture_output=True, text=True, timeout=60, check=False)
        assert ended.returncode != 0 and text in ended.stderr
