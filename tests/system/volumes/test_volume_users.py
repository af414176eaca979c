# SPDX-License-Identifier: Apache-2.0
"""A real master and agent keep the label that tells whose a volume is.

tests/unit/marathon/test_volume_users.c has the rules.
"""

import pathlib
import shutil

import pytest

from harness import wait_for
from marathon_service import Marathon
from secure import run_secure

secure = pytest.fixture(run_secure, name="secure")

APP = {"id": "/db", "cpus": 0.1, "mem": 32, "cmd": "id -un >> data/$(id -un); exec sleep 1000", "portDefinitions": [],
       "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}}


def test_a_restore_gives_no_volume_of_another_user(secure):
    secure.start(services=True, master_flags={"allocation_interval": "50ms"}, service_flags={"mesos_role": "svc"},
                 agent_flags={"resources": "cpus:1;mem:32;disk:100"})
    service, work_dir, copy = secure.service, secure.service.flags["work_dir"], secure.cluster.path("copy")
    volumes = pathlib.Path(secure.agent.flags["work_dir"], "volumes", "roles", "svc")

    def read_logs():
        return ["".join(path.read_text() for path in sorted(volume.iterdir())) for volume in volumes.glob("*")]

    def reserved():
        return secure.leader.get("/slaves").json()["slaves"][0]["reserved_resources"]

    def as_ann(method):
        return secure.request("ann", method, "/v2/apps/db?force=true", to=service)

    service.change("POST", "/v2/apps", {**APP, "user": "ann"}, 201)
    wait_for(lambda: read_logs() == ["ann\n"], 30, "ann's task")
    service.kill()
    shutil.copytree(work_dir, copy)
    service.start()
    service.change("PUT", "/v2/apps/db?force=true", {"user": "bob"}, 422)
    service.change("DELETE", "/v2/apps/db")
    wait_for(lambda: not reserved(), 30, "the end of ann's reservation")
    service.change("POST", "/v2/apps", {**APP, "user": "bob"}, 201)
    wait_for(lambda: read_logs() == ["bob\n"], 30, "bob's task")
    service.change("PUT", "/v2/apps/db", {"instances": 0})

    service.kill()
    shutil.rmtree(work_dir)
    shutil.move(copy, work_dir)
    service.start()
    wait_for(lambda: "(of 'bob')" in as_ann("GET").text, 30, "the warning")
    assert as_ann("DELETE").status == 200
    wait_for(lambda: as_ann("GET").status == 404 and not service.get("/v2/deployments"), 30, "the deletion")
    service.change("POST", "/v2/apps", {**APP, "user": "bob"}, 201)
    wait_for(lambda: read_logs() == ["bob\nbob\n"], 30, "bob's next task")

    service.change("DELETE", "/v2/apps/db")
    wait_for(lambda: not reserved(), 30, "the end of the reservation")


def test_another_mesos_user_counts_at_once(secure):
    secure.start(services=True, master_flags={"allocation_interval": "50ms"}, service_flags={"mesos_role": "svc", "mesos_user": "bob"},
                 agent_flags={"resources": "cpus:1;mem:256;disk:100"})
    service = secure.service
    wait_for(lambda: [one["user"] for one in secure.leader.get("/frameworks").json()["frameworks"]] == ["bob"], 30, "the framework")
    service.kill()
    service.flags["mesos_user"] = "nobody"
    service.start()
    # The pod's folder lies beside its persistent volume.
    service.change("POST", "/v2/pods", {
        "id": "/news", "volumes": [{"name": "pages"}, {"name": "data", "persistent": {"size": 10}}],
        "containers": [{"name": "writer", "resources": {"cpus": 0.1, "mem": 32},
                        "exec": {"command": {"shell": "touch pages/f; echo $? $(id -un) >data/f; exec sleep 1000"}},
                        "volumeMounts": [{"name": "pages", "mountPath": "pages"}, {"name": "data", "mountPath": "data"}]}]}, 201)
    volumes = pathlib.Path(secure.agent.flags["work_dir"], "volumes", "roles", "svc")
    assert wait_for(lambda: "".join(path.read_text() for path in volumes.glob("*/f")), 30, "the pod's task") == "0 nobody\n"


def test_another_mesos_user_counts_at_once_in_an_open_cluster(cluster, master, agent):
    service = Marathon(cluster, master, mesos_user="root").start()
    app = {"cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32}
    service.change("POST", "/v2/apps", {"id": "/old", **app}, 201)
    service.kill()
    service.flags["mesos_user"] = "nobody"
    service.start()
    service.change("POST", "/v2/pods", {"id": "/new", "containers": [
        {"name": "main", "resources": {"cpus": 0.1, "mem": 32}, "exec": {"command": {"shell": "id -un >who; exec sleep 1000"}}}]}, 201)
    sandboxes = pathlib.Path(agent.flags["work_dir"], "slaves")
    assert wait_for(lambda: "".join({path.read_text() for path in sandboxes.rglob("who")}), 30, "the pod's task") == "nobody\n"
    assert len(service.tasks("old")) == 1
