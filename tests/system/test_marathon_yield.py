# SPDX-License-Identifier: Apache-2.0
"""What another role was promised comes first: an app that follows a measure gives instances back, and gets them again."""

import pytest

from harness import find_task_ports, make_task, wait_for
from lib.quotas import config, update_quota
from marathon_service import Marathon

# Works until the file `over` is there, whatever signal comes.
WORKER = "trap 'echo asked to end' TERM; while [ ! -e %s/over ]; do sleep 0.2; done"


@pytest.fixture(autouse=True)
def end_workers(cluster):
    yield
    with open(cluster.path("over"), "w", encoding="utf-8"):
        pass


def start_workers(cluster, marathon):
    """One on each of four cpus."""
    with open(cluster.path("amount"), "w", encoding="utf-8") as file:
        file.write("4")
    marathon.change("POST", "/v2/apps", {"id": "/amount", "cpus": 0.1, "mem": 32, "cmd": "cd %s && exec python3 -m http.server --bind 127.0.0.1 $PORT0"
                                         % cluster.path(".")}, 201)
    marathon.change("POST", "/v2/apps", {"id": "/workers", "cpus": 1, "mem": 32, "cmd": WORKER % cluster.path("."), "taskKillGracePeriodSeconds": 3600, "autoscale": {
        "app": "amount", "path": "/amount", "maxInstances": 4, "intervalSeconds": 1, "yieldSeconds": 1}}, 201)
    wait_for(lambda: workers(marathon)["tasksRunning"] == 4, what="all workers")


def workers(marathon):
    return marathon.get("/v2/apps/workers")["app"]


def test_room_for_a_guarantee(cluster, master):
    cluster.start_agent(master, resources="cpus:4.2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
    marathon = Marathon(cluster, master).start()
    start_workers(cluster, marathon)
    assert update_quota(master, config("eng", {"cpus": 2}))[0] == 200
    eng = cluster.scheduler(master, roles=["eng"], capabilities=[{"type": "MULTI_ROLE"}])

    def promised():
        """What it is offered, which comes piece by piece, as the workers end."""
        eng.pump()
        offers = [offer for event in eng.events if event["type"] == "OFFERS" for offer in event["offers"]["offers"]]
        cpus = sum(one["scalar"]["value"] for offer in offers for one in offer["resources"] if one["name"] == "cpus")
        return cpus >= 2 and offers

    offers = wait_for(promised, 60, "room for the guarantee")
    app = workers(marathon)
    assert (app["instances"], app["autoscaleState"]) == (2, {"wantedInstances": 4, "yieldsTo": "eng"})

    assert "instances make room for what other roles were promised" in marathon.read_log()

    # They come back when the other one is gone. Meanwhile they wait like everybody.
    task = {**make_task("sleep 1000", cpus=2), "agent_id": offers[0]["agent_id"]}
    eng.accept(offers, [{"type": "LAUNCH", "launch": {"task_infos": [task]}}])
    eng.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    wait_for(lambda: workers(marathon)["instances"] == 4, 60, "the measure to be followed")
    assert workers(marathon)["tasksRunning"] == 2
    eng.teardown()
    assert update_quota(master, config("eng"))[0] == 200
    wait_for(lambda: workers(marathon)["tasksRunning"] == 4, 60, "the workers to come back")


def test_a_master_that_does_not_tell(cluster):
    """Then nothing is taken from anybody, and the log says why."""
    with open(cluster.path("credentials"), "w", encoding="utf-8") as file:
        file.write('{"credentials": [{"principal": "operator", "secret": "s"}]}')
    master = cluster.start_master(login="operator:s", authenticate_http_readonly="true", credentials=cluster.path("credentials"))
    cluster.start_agent(master, resources="cpus:4.2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
    marathon = Marathon(cluster, master).start()
    start_workers(cluster, marathon)
    wait_for(lambda: "The master does not tell what roles were promised" in marathon.read_log(), 60, "the log to say so")
    assert "GET /roles has the status 401" in marathon.read_log()
    assert workers(marathon)["tasksRunning"] == 4
