# SPDX-License-Identifier: Apache-2.0
"""The shared queue with real processes. tests/unit/marathon/test_fair.c and test_plan.c have its rules."""

import pathlib
import time

import pytest

from cli import FAILED, NOT_FOUND, USAGE, Cli
from harness import wait_for, wait_for_text
from marathon_service import Marathon
from runs import act, elements, submit, wait_ended

UNTIL_TOLD = "until [ -e end.$MESOS_JOB_ELEMENT_ID ]; do sleep 0.1; done"


def start(cluster, agents, cpus, **flags):
    """The agents do not switch users, so runs may have any."""
    master = cluster.start_master()
    for at in range(agents):
        cluster.start_agent(hostname="n%d" % at, resources="cpus:%d;mem:1024" % cpus, switch_user="false")
    folder = pathlib.Path(cluster.path("work"))
    folder.mkdir()
    return Marathon(cluster, master, **flags).start(), folder


def submit_as(service, user, command, folder=None, cpus=1, limit=None, **fields):
    run = {"user": user, "cpus": cpus, **({"maxCompletionTime": limit} if limit else {})}
    return submit(service, command, run, **({"workDir": str(folder)} if folder else {}), **fields)


def count(service, number, state):
    return service.get("/v1/runs/%d" % number)["counts"].get(state, 0)


def element(service, number):
    return service.get("/v1/runs?id=%s&embed=elements&limit=1" % number)["runs"][0]["elements"][0]



@pytest.mark.parametrize("order, next_user", [("fair", "bob"), ("arrival", "ann")])
def test_the_next_free_slot(cluster, order, next_user):
    service, folder = start(cluster, 1, 2, run_order=order)
    ann = submit_as(service, "ann", UNTIL_TOLD, folder, array="1-100000")
    wait_for(lambda: count(service, ann, "RUNNING") == 2, what="ann to fill the cluster")
    bob = submit_as(service, "bob", UNTIL_TOLD, folder)
    assert element(service, bob)["place"] == (1 if order == "fair" else 99999)
    (folder / "end.1").touch()
    wait_for(lambda: element(service, bob if next_user == "bob" else 3)["state"] == "RUNNING", what="the next start")
    assert element(service, 3 if next_user == "bob" else bob)["state"] == "PENDING"


def measure_shares(cluster, starts):
    """ann is there first, and her elements are three times as long as bob's. Returns the service, and her share."""
    service, _ = start(cluster, 2, 2)
    ann = submit_as(service, "ann", "sleep 0.9", array="1-100000")
    wait_for(lambda: count(service, ann, "RUNNING") == 4, what="ann to fill the cluster")
    bob = submit_as(service, "bob", "sleep 0.3", array="1-100000")
    wait_for(lambda: count(service, bob, "COMPLETED") >= starts, starts, "bob's elements")
    path = "/v1/runs/%d?embed=elements&state=completed,running&limit=10000"
    theirs = [service.get(path % number)["elements"] for number in (ann, bob)]
    since, until = theirs[1][1]["started"], max(one.get("ended", 0) for one in theirs[1])
    used = [sum(max(0, min(one.get("ended", until), until) - max(one["started"], since)) for one in mine) for mine in theirs]
    print("ann has had %.1f %%" % (100 * used[0] / sum(used)))
    return service, used[0] / sum(used)


def test_the_use_of_two_busy_users_outlasts_a_restart(cluster):
    service, _ = measure_shares(cluster, 30)
    for number in (1, 100001):
        act(service, number, "cancel")
    wait_for(lambda: not any(one["running"]["elements"] for one in service.get("/v1/queue/shares")["users"]), what="their ends")
    service.change("POST", "/v2/apps", {"id": "/none", "cmd": "true", "instances": 0}, 201)  # waits for the disk
    service.kill()
    cluster.masters[0].kill()  # the service learns of no node
    service.start()
    users = service.get("/v1/queue/shares")["users"]
    assert [(one["user"], one["share"]) for one in users] == [("ann", 0.5), ("bob", 0.5)]
    assert all(one["usage"] > 0 for one in users)


@pytest.mark.soak
def test_two_busy_users_for_minutes(cluster):
    assert 0.45 <= measure_shares(cluster, 1000)[1] <= 0.55


def test_a_run_for_all_nodes_starts_on_time_and_gaps_are_filled(cluster):
    service, folder = start(cluster, 3, 2, headroom=0)  # which would outlast the app
    cid = submit_as(service, "cid", "touch runs; " + UNTIL_TOLD, folder, limit=3600)
    wait_for((folder / "runs").exists, what="the first run")
    bob = submit_as(service, "bob", "true", cpus=2, limit=600, nodes=3)
    promised = element(service, bob)["expectedStart"]
    assert abs(promised - element(service, cid)["started"] - 3600000) < 600000
    ann = submit_as(service, "ann", "true", array="1-100000")
    wait_ended(service, submit_as(service, "dan", "true", limit=60, array="1-6"))
    assert (element(service, ann)["reason"], count(service, ann, "PENDING")) == ("Priority", 100000)

    # The nodes that wait for bob are not kept from apps. His plan outlasts a short one.
    service.change("POST", "/v2/apps", {"id": "/web", "cmd": "sleep 1000", "cpus": 0.5, "mem": 16}, 201)
    wait_for(lambda: service.get("/v2/apps/web")["app"]["tasksRunning"] == 1, what="the app")
    wait_for(lambda: "expectedStart" not in element(service, bob), what="bob to lose his start")
    service.change("DELETE", "/v2/apps/web")
    wait_for(lambda: "expectedStart" in element(service, bob), what="bob's start")

    (folder / ("end.%d" % cid)).touch()
    started = wait_ended(service, bob)[0]["started"]
    act(service, ann, "cancel")
    done = service.get("/v1/runs/%d?embed=elements&state=completed" % ann)["elements"]
    assert started <= promised and not any(one["started"] < started for one in done)


@pytest.mark.soak
def test_a_large_run_starts_under_a_quota(cluster):
    """The nodes are free, but the master offers only what ann's tasks give back."""
    service, _ = start(cluster, 2, 4, mesos_role="lab")
    Cli(cluster, cluster.masters[0])("quota set lab --limit=cpus:4")
    ann = submit_as(service, "ann", "sleep 0.$((MESOS_JOB_INDEX % 9 + 1))", array="1-100000")
    wait_for(lambda: count(service, ann, "COMPLETED") > 4, what="ann's first elements")
    wait_ended(service, submit_as(service, "bob", "true", cpus=4), 90)


def test_runs_keep_out_of_a_maintenance_window(cluster):
    service, _ = start(cluster, 1, 2)
    mesos = Cli(cluster, cluster.masters[0])
    mesos("maintenance schedule n0 --start=1hrs --duration=1hrs")
    slow = submit_as(service, "ann", "true", limit=7200)
    wait_ended(service, submit_as(service, "ann", "true", limit=600))
    wait_for(lambda: element(service, slow)["reason"] == "Maintenance", what="the reason")
    assert element(service, slow)["expectedStart"] == service.get("/v1/queue/nodes")["nodes"][0]["unavailability"]["end"]
    mesos("maintenance schedule --remove n0")
    wait_ended(service, slow)


def test_commands(cluster):
    service, folder = start(cluster, 2, 2)
    mesos = Cli(cluster, cluster.masters[0])
    wait_for(lambda: service.get("/v2/info")["frameworkId"], what="the subscription")
    mesos("queue user ann --weight=2 --max-cpus=1 --max-mem=1GB")
    assert mesos.json("queue user ann --max-mem=none --max-gpus=0") == {"weight": 2, "maxCpus": 1, "maxGpus": 0}
    mesos("queue user * --max-running=5")
    mesos("queue account lab --users=bob")
    assert mesos.json("queue account lab --weight=6") == {"weight": 6, "users": ["bob"]}
    mesos.fails("queue user ann --weight=much", USAGE, "neither a number nor none")
    mesos.fails("queue user ann --weight=0", FAILED, "weight")
    mesos.fails("queue account nothing", NOT_FOUND, "There is no account")
    mesos.fails("queue reserve course --hosts=n1", USAGE, "needs --hosts and --duration")
    mesos.fails("queue reserve course --hosts=n7 --duration=1hrs", FAILED, "'n7' is no host")
    mesos("queue reserve course --hosts=n1 --start=1hrs --duration=2hrs --accounts=lab")

    ann = submit_as(service, "ann", "sleep 1000", array="1-3")
    bob = submit_as(service, "bob", "echo here", folder, stdout="out", reservation="course", account="lab")
    result = mesos.run("job submit --cpus=64 -- true")
    assert result.returncode == 0 and result.stderr.count(b"needs 64 CPUs on a node") == 1
    wait_for(lambda: count(service, ann, "RUNNING"), what="ann's first element")
    assert elements(service, ann)[0]["hosts"] == ["n0"]
    assert [(row["PLACE"], row["RUN"], row["PENDING"], row["REASON"]) for row in mesos.rows("queue list")] == [
        ("1", "4", "1", "waits because of a reservation"), ("2", "1", "2", "its user is at a limit"),
        ("-", "5", "1", "fits on no agents")]
    assert [one["number"] for one in mesos.json("queue list -u ann")] == [ann]
    assert "max-cpus=1 max-gpus=0 max-running=5" in mesos("queue shares")
    assert [(row["HOST"], row["CPUS"]) for row in mesos.rows("queue nodes")] == [("n0", "1/2"), ("n1", "0/2")]

    moved = mesos.json("queue reserve course --start=now")
    assert moved["end"] - moved["start"] == 7200000 and moved["start"] <= time.time() * 1000
    wait_for_text(folder / "out", "here")
    assert wait_ended(service, bob)[0]["hosts"] == ["n1"]
    assert [row["NAME"] for row in mesos.rows("queue reservations")] == ["course"]
    for words in ("unreserve course", "account lab --delete", "user ann --delete"):
        mesos("queue " + words)
    wait_for(lambda: count(service, ann, "RUNNING") == 3, what="ann, without her limit")
    assert mesos.json("queue reservations") == [] and mesos.json("queue shares")["accounts"] == []


def test_an_open_cluster_warns_that_it_keeps_nobody_to_the_queue(cluster):
    service, _ = start(cluster, 0, 0, members_queue_only="true")
    assert "--members_queue_only has no effect" in service.read_log()
