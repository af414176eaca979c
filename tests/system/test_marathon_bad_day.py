# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon while something around it fails."""

import concurrent.futures
import json
import os
import random
import socket
import subprocess
import time

import pytest

import harness
from harness import wait_for
from lib.small_disk import fill
from marathon_service import Marathon

SLEEP = {"cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32}


def run(marathon, app):
    return [task for task in marathon.tasks(app) if task["state"] == "TASK_RUNNING"]


def test_a_refused_role(cluster):
    """One app has a role that the master does not know: it waits, and the others go on, also with the next master."""
    master = cluster.start_master(roles="good")
    cluster.start_agent(master, resources="cpus:2;mem:1024;ports:[31000-31099]")
    marathon = Marathon(cluster, master, mesos_role="good").start()
    marathon.change("POST", "/v2/apps", {"id": "/web", **SLEEP}, 201)
    assert marathon.ask("POST", "/v2/apps", {"id": "/bad/web", "role": "bad", **SLEEP}).status == 201
    wait_for(lambda: "refuses the role 'bad'" in marathon.read_log(), what="the refusal")
    marathon.change("PUT", "/v2/apps/web", {"instances": 2})

    master.kill()
    master.restart()
    marathon.change("PUT", "/v2/apps/web", {"instances": 3})
    assert run(marathon, "bad/web") == []

    master.kill()
    master.flags["roles"] = "good,bad"
    master.restart()
    wait_for(lambda: run(marathon, "bad/web"), 30, "the app whose role is allowed now")


def test_a_role_that_rules_refuse(cluster):
    """Of several roles only that one is lost."""
    rules = {"register_frameworks": [{"principals": {"type": "ANY"}, "roles": {"values": ["good", "fine"]}},
                                     {"principals": {"type": "ANY"}, "roles": {"type": "NONE"}}]}
    master = cluster.start_master(acls=json.dumps(rules))
    cluster.start_agent(master, resources="cpus:2;mem:1024;ports:[31000-31099]")
    marathon = Marathon(cluster, master, mesos_role="good").start()
    marathon.change("POST", "/v2/apps", {"id": "/fine/web", "role": "fine", **SLEEP}, 201)
    assert marathon.ask("POST", "/v2/apps", {"id": "/bad/web", "role": "bad", **SLEEP}).status == 201
    wait_for(lambda: "refuses the role 'bad'" in marathon.read_log(), what="the refusal")
    marathon.change("PUT", "/v2/apps/fine/web", {"instances": 2})
    marathon.kill()
    marathon.start()  # it subscribes with all of them
    marathon.change("PUT", "/v2/apps/fine/web", {"instances": 3})
    assert run(marathon, "bad/web") == []


@pytest.mark.root
def test_a_full_disk(cluster, master, agent):
    """What was accepted is done when there is room, and who asks for more meanwhile is told that it cannot be."""
    place = cluster.path("small")
    os.mkdir(place)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", place], check=True)
    try:
        marathon = Marathon(cluster, master, work_dir=place).start()
        marathon.change("POST", "/v2/apps", {"id": "/web", **SLEEP}, 201)
        fill(place + "/filler")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            change = pool.submit(marathon.ask, "POST", "/v2/apps", {"id": "/late", "labels": {"long": "x" * 100000}, **SLEEP})
            while not change.done():  # a read waits behind the change
                assert "/late" not in marathon.ask("GET", "/v2/apps").text
        put_off = change.result()
        assert put_off.status == 503 and "This change is made when it can" in put_off.text
        refused = marathon.ask("POST", "/v2/apps", {"id": "/more", **SLEEP})
        assert refused.status == 503 and "Nothing was changed" in refused.text
        unconfirmed = marathon.ask("GET", "/v2/apps")  # a restart would undo /late
        assert unconfirmed.status == 503 and "lists only tasks" in unconfirmed.text
        assert "disk is full" in marathon.read_log() and len(run(marathon, "web")) == 1
        assert "has taken more than 5 s" in marathon.read_log()  # also what a slow disk causes
        os.remove(place + "/filler")
        wait_for(lambda: run(marathon, "late"), 30, "the app that waited for the disk")
        marathon.change("POST", "/v2/apps", {"id": "/more", **SLEEP}, 201)
        marathon.kill()
    finally:
        subprocess.run(["umount", "--lazy", place], check=True)


def test_silent_tasks(cluster, master, agent):
    """Hundreds of health checks that are never answered do not hold up the others."""
    with socket.create_server(("127.0.0.1", 0), backlog=4096) as server:  # connected to, and that is all
        check = {"port": server.getsockname()[1], "delaySeconds": 0, "intervalSeconds": 1, "gracePeriodSeconds": 1000}
        marathon = Marathon(cluster, master).start()
        silent = [{"protocol": "HTTP", "timeoutSeconds": 200, "path": "/%d" % i, **check} for i in range(100)]
        apps = [{"id": "a%d" % i, "healthChecks": silent, **SLEEP} for i in range(8)]
        assert marathon.ask("PUT", "/v2/groups/silent", {"apps": apps}).status == 200
        wait_for(lambda: all(run(marathon, "silent/" + app["id"]) for app in apps), 60, "the silent tasks")
        marathon.change("POST", "/v2/apps", {"id": "/well", "healthChecks": [{"protocol": "TCP", **check}], **SLEEP}, 201)


def test_answers_that_nobody_reads(cluster, master):
    Marathon(cluster, master, max_answers_size="1MB").start().check_unread()


def change_some(marathon, draw, wanted, number):
    """One change of any kind; `wanted` has what was accepted: app -> instances and command."""
    app = "/shop/" + draw.choice("abc")
    new = {"cmd": "exec sleep %d" % (1000 + number), "instances": draw.randrange(1, 4)}
    if app not in wanted:
        method, path, body, after = "POST", "/v2/apps", {**SLEEP, "id": app, **new}, new
    else:
        method, path, body, after = draw.choice([
            ("PUT", "/v2/apps" + app, new, new),
            ("PUT", "/v2/apps" + app, {"instances": new["instances"]}, {**wanted[app], "instances": new["instances"]}),
            ("POST", "/v2/apps%s/restart" % app, None, wanted[app]),
            ("DELETE", "/v2/apps" + app, None, None)])
    answer = marathon.ask(method, path + "?force=true", body)
    assert answer.status in (200, 201), answer.text
    if after is None:
        del wanted[app]
    else:
        wanted[app] = after


def test_kills_amid_changes(cluster, master, agent):
    """What was accepted before each kill -9 is what runs in the end, and nothing else does."""
    seed = int(os.environ.get("MESETA_SEED", random.randrange(1 << 32)))
    print("MESETA_SEED=%d" % seed)
    draw, wanted, number = random.Random(seed), {}, 0
    marathon = Marathon(cluster, master).start()
    for _ in range(int(os.environ.get("MESETA_KILLS", "8"))):
        for _ in range(draw.randrange(1, 6)):
            number += 1
            change_some(marathon, draw, wanted, number)
            time.sleep(draw.choice([0, 0, 0.02, 0.2]))
        marathon.kill()
        marathon.start()

    def find_odd():
        """What differs from what was accepted: the apps, the service's tasks of each, and the master's."""
        apps = {app["id"]: app for app in marathon.get("/v2/apps")["apps"]}
        found = {name: {"cmd": app["cmd"], "instances": app["instances"]} for name, app in apps.items()}
        tasks = marathon.get("/v2/tasks")["tasks"]
        fresh = sorted(task["appId"] for task in tasks
                       if task["appId"] in apps and task["version"] >= apps[task["appId"]]["versionInfo"]["lastConfigChangeAt"])
        running = sorted(task["id"] for task in harness.get(master.address, "/tasks").json()["tasks"] if task["state"] == "TASK_RUNNING")
        if found != wanted:
            return "apps", found, wanted
        if fresh != sorted(name for name, one in wanted.items() for _ in range(one["instances"])) or len(fresh) != len(tasks):
            return "tasks", tasks, wanted
        return running != sorted(task["id"] for task in tasks) and ("running", running, tasks)

    try:
        wait_for(lambda: not find_odd(), 40, "what was accepted")
    except AssertionError:
        pytest.fail("%s\n%s" % (find_odd(), marathon.get("/v2/deployments")))
