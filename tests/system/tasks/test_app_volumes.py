# SPDX-License-Identifier: Apache-2.0
"""The ways to write an app's volume, and how the sandbox browser shows it."""

import os

import pytest

import imaged
from harness import wait_for
from marathon_service import Marathon
from registry import save

PERSISTENT = {"persistent": {"size": 10}}


def make_app(volumes, image="plain:1", **more):
    container = {"type": "MESOS", "volumes": volumes, **({"docker": {"image": image}} if image else {})}
    return {"id": "/a", "cpus": 0.1, "mem": 32, "portDefinitions": [], "container": container, **more}


def look(service, view, name):
    task, = service.tasks("a")
    return service.ask("GET", "/agent/%s/files/%s?path=/frameworks/%s/executors/%s/runs/latest/%s" % (
        task["slaveId"], view, service.get("/v2/info")["frameworkId"], task["id"], name))


def test_warnings_of_volumes_that_keep_nothing(cluster, master):
    service = Marathon(cluster, master, mesos_role="eng").start()

    def warn(*volumes, **more):
        answer = service.change("POST", "/v2/apps", make_app(volumes, instances=0, **more), 201)
        service.change("DELETE", "/v2/apps/a")
        return " ".join(answer.get("warnings", []))

    mount, volume = {"hostPath": "data", "containerPath": "/data"}, {"containerPath": "data", **PERSISTENT}
    assert "loses its data at each restart" in warn(mount)
    assert "loses its data at each restart" in warn(volume, {**mount, "hostPath": "database"})
    assert "only at $MESOS_SANDBOX/data" in warn(volume)
    assert "only at $MESOS_SANDBOX/data" in warn(volume, cmd="serve /data")
    assert warn(volume, mount) == warn(volume, {**mount, "hostPath": "./data/db"}) == warn({**mount, **PERSISTENT}) == ""
    assert warn(volume, cmd="serve data/db") == warn(volume, env={"PGDATA": "/mnt/mesos/sandbox/data"}) == ""
    assert warn({**mount, "mode": "RO"}) == warn({**mount, "containerPath": "/tmp"}) == warn(mount, fetch=[{"uri": "/srv/data"}]) == ""
    for path in "/", "var/data":
        answer = service.ask("POST", "/v2/apps", make_app([{**volume, "containerPath": path}]))
        assert answer.status == 422 and "absolute path at which the program writes" in answer.text


@pytest.mark.skipif(os.geteuid() != 0, reason="images need root")
def test_a_persistent_volume_at_an_absolute_path(cluster, master):
    save(cluster.path("images"), "plain:1", [imaged.make_base()])
    imaged.start_agent(cluster, master, cluster.path("images"), browse_volumes="true")
    service = Marathon(cluster, master, mesos_role="eng").start()
    app = make_app([{"containerPath": "/var/db", **PERSISTENT}], cmd="echo row >>/var/db/f; exec sleep 1000")
    assert not service.change("POST", "/v2/apps", app, 201).get("warnings")
    wait_for(lambda: look(service, "download", "volume-var-db/f").text == "row\n", what="the first row")
    first = service.tasks("a")[0]["id"]
    service.change("PUT", "/v2/apps/a", app)
    assert service.tasks("a")[0]["id"] == first
    service.change("POST", "/v2/apps/a/restart")
    wait_for(lambda: look(service, "download", "volume-var-db/f").text == "row\nrow\n", what="both rows")
    service.change("DELETE", "/v2/apps/a")


def test_an_open_cluster_shows_no_volume_unasked(cluster, master, agent):
    service = Marathon(cluster, master, mesos_role="eng").start()
    service.change("POST", "/v2/apps", make_app([{"containerPath": "data", **PERSISTENT}], None, cmd="exec sleep 1000"), 201)
    answer = look(service, "browse", "data")
    assert answer.status == 403 and "--browse_volumes" in answer.text
    service.change("DELETE", "/v2/apps/a")


def test_the_browser_shows_a_volume_and_stays_in_it(cluster, master):
    agent = cluster.start_agent(master, browse_volumes="true")
    service = Marathon(cluster, master, mesos_role="eng").start()
    script = "ln -s %s data/out; echo row >data/f; exec sleep 1000" % cluster.path("marathon.log")
    service.change("POST", "/v2/apps", make_app([{"containerPath": "data", **PERSISTENT}], None, cmd=script), 201)
    wait_for(lambda: look(service, "download", "data/f").text == "row\n", what="the row")

    def kinds(name):
        return {os.path.basename(one["path"]): one["mode"][0] for one in look(service, "browse", name).json()}

    assert kinds("")["data"] == "d"
    assert kinds("data") == {"f": "-", "out": "l"}
    assert look(service, "download", "data/out").status == 400
    volume = os.path.dirname(look(service, "browse", "data").json()[0]["path"])
    assert agent.get("/files/browse?path=%s/.." % volume).status == 400
    service.change("DELETE", "/v2/apps/a")
