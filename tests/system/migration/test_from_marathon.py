# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon takes the place of a Marathon (former_marathon.py), with its running tasks and its volumes."""

import copy
import glob
import json
import os
import uuid

import pytest

import harness
from harness import wait_for
from lib.former_marathon import FLAGS, ROLE, FormerMarathon
from marathon_service import Marathon
from mesos_agent import read, write

pytestmark = pytest.mark.root


@pytest.fixture(name="agent")
def start_agent(cluster, master):
    return cluster.start_agent(master, attributes="rack:1", resources="cpus:4;mem:2048;disk:2048;ports:[31000-32000]")


def save(cluster, name, content):
    write(cluster.path("saved", name + ".json"), json.dumps(content))


def stop(former, master):
    former.scheduler.close()
    wait_for(lambda: not master.state()["frameworks"][0]["connected"], what="the master to miss Marathon")
    return master.state()


def list_running(master):
    return sorted(task["id"] for one in master.state()["frameworks"] for task in one["tasks"] if task["state"] == "TASK_RUNNING")


def read_volumes(agent):
    """volume -> the tasks that have started on it"""
    folders = glob.glob(os.path.join(agent.flags["work_dir"], "volumes", "roles", ROLE, "*"))
    return {os.path.basename(one): read(one + "/starts").split() if os.path.exists(one + "/starts") else [] for one in folders}


def test_tasks_and_volumes_stay(cluster, master, agent):
    former = FormerMarathon(master.address, cluster.directory)
    save(cluster, "groups", former.groups())
    save(cluster, "state", stop(former, master))
    wait_for(lambda: sum(map(len, read_volumes(agent).values())) == 3, what="the tasks to write")
    volumes = read_volumes(agent)
    service = Marathon(cluster, master, from_marathon=cluster.path("saved"), **FLAGS)

    def show(tasks):
        return {task["id"]: (task["ports"], task.get("localVolumes") or []) for task in tasks}

    for _ in range(2):  # the second start reads its own state
        service.start()
        wait_for(lambda: service.get("/v2/apps/shop/web")["app"]["tasksHealthy"] == 2, what="the health of Marathon's tasks")
        for app in former.web, former.db:
            assert show(service.get("/v2/apps" + app["id"])["app"]["tasks"]) == show(app["tasks"])
        container, = service.get("/v2/pods/queue::status")["instances"][0]["containers"]
        shown, = former.pod["instances"][0]["containers"]
        assert (container["containerId"], container["endpoints"][0]["allocatedHostPort"]) == (
            shown["containerId"], shown["endpoints"][0]["allocatedHostPort"])
        assert service.get("/v2/deployments") == [] and service.get("/v2/queue")["queue"] == []
        assert [one["id"] for one in master.state()["frameworks"]] == [former.scheduler.framework_id]
        assert list_running(master) == sorted(former.task_ids)
        service.kill()
    service.start()

    # Marathon's tasks count for the constraint. An instance that is added gets the volume that waited.
    assert service.ask("PUT", "/v2/apps/shop/web", {"instances": 3}).status == 200
    wait_for(lambda: [one for entry in service.get("/v2/queue")["queue"]
                      for one in entry["processedOffersSummary"]["rejectSummaryLastOffers"]
                      if one["reason"] == "UnfulfilledConstraint" and one["declined"]], 20, "the third instance to wait")
    service.change("PUT", "/v2/apps/shop/web?force=true", {"instances": 2})
    service.change("PUT", "/v2/apps/shop/db", {"instances": 3})
    wait_for(lambda: read_volumes(agent)[former.idle_volume], what="a task on the idle volume")
    assert set(former.task_ids) < set(list_running(master))

    # Each task that ends is followed by one on the same volume.
    assert service.ask("POST", "/v2/tasks/delete", {"ids": former.task_ids[:4]}).status == 200
    assert service.ask("DELETE", "/v2/pods/queue::instances/" + former.pod["instances"][0]["id"]).status == 200
    wait_for(lambda: all(len(read_volumes(agent)[name]) == len(starts) + 1 for name, starts in volumes.items()), 40, "the next tasks")
    assert {name: starts[:-1] for name, starts in read_volumes(agent).items()} == volumes
    wait_for(lambda: len(set(list_running(master)) - set(former.task_ids)) == len(list_running(master)) == 6, 30, "six new tasks")

    # Marathon's volumes also return after a loss of the state.
    backup, volumes = service.get("/v2/groups"), read_volumes(agent)
    service.kill()
    wait_for(lambda: not master.state()["frameworks"][0]["connected"], what="the master to miss the service")
    service = Marathon(cluster, master, name="second", take_over_framework=former.scheduler.framework_id, **FLAGS).start()
    wait_for(lambda: "takes the framework over" in service.read_log(), 20, "the takeover")
    assert service.ask("PUT", "/v2/groups", backup).status == 200
    wait_for(lambda: all(len(read_volumes(agent)[name]) > len(starts) for name, starts in volumes.items()), 25, "tasks on all volumes")
    assert sorted(read_volumes(agent)) == sorted(volumes)


def test_it_takes_all_or_nothing(cluster, master, agent):
    former = FormerMarathon(master.address, cluster.directory)
    groups, early = copy.deepcopy(former.groups()), master.state()
    # Marathon replaces a task after groups.json was saved.
    former.scheduler.kill(former.task_ids[0])
    former.scheduler.wait_end(former.task_ids[0])
    former.start_task(former.web, "shop_web.instance-%s._app.1" % uuid.uuid1())
    state = stop(former, master)
    running, volumes = list_running(master), sorted(read_volumes(agent))

    def expect_refusal(*texts, groups=groups, state=state, **flags):
        save(cluster, "groups", groups)
        save(cluster, "state", state)
        write(cluster.path("marathon.log"), "")
        service = Marathon(cluster, master, **{"from_marathon": cluster.path("saved"), **FLAGS, **flags}).launch()
        assert service.process.wait(20 * harness.PATIENCE) == 1
        assert [text for text in texts if text not in service.read_log()] == [], service.read_log()

    def change_web(**fields):
        changed = copy.deepcopy(groups)
        changed["groups"][0]["apps"][1].update(fields)
        return changed
    expect_refusal("still connected", "--mesos_authentication_principal=marathon", "--mesos_user=root", state=early,
                   mesos_authentication_principal=None, mesos_user="nobody")
    expect_refusal("no framework 'other'", framework_name="other")
    expect_refusal("groups.json", from_marathon=cluster.path("nowhere"))
    expect_refusal("'/shop/web' is being deployed", groups=change_web(deployments=[{"id": "1"}]))
    expect_refusal("groups.json is refused", groups=change_web(cpus=-1))
    expect_refusal("other ports than its app", groups=change_web(portDefinitions=[]))
    expect_refusal("lacks the volumes", state={**state, "slaves": [{**state["slaves"][0], "reserved_resources_full": {}}]})
    expect_refusal("none of Marathon's tasks", state={**state, "frameworks": [{**state["frameworks"][0], "tasks": []}]})
    assert list_running(master) == running and len(master.state()["frameworks"]) == 1

    save(cluster, "groups", groups)
    save(cluster, "state", state)
    service = Marathon(cluster, master, from_marathon=cluster.path("saved"), **FLAGS).start()
    wait_for(lambda: service.get("/v2/apps/shop/web")["app"]["tasksHealthy"] == 2 and len(list_running(master)) == 5, 30, "two instances")
    assert set(running) - set(list_running(master)) == {former.task_ids[-1]} and sorted(read_volumes(agent)) == volumes


def test_a_wrong_folder_is_named_where_there_are_apps(cluster, master):
    service = Marathon(cluster, master).start()
    service.change("POST", "/v2/apps", {"id": "/own", "cmd": "true", "instances": 0}, 201)
    service.process.terminate()
    service.process.wait()
    again = Marathon(cluster, master, from_marathon=cluster.path("nowhere")).start()
    assert "--from_marathon has no effect" in again.read_log()
