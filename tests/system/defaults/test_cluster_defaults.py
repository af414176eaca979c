# SPDX-License-Identifier: Apache-2.0
"""The defaults that `mesos cluster init` stores, and `adopt-defaults` (docs/admin/defaults.md). tests/machines has the README's cluster."""

import json
import pathlib
import re
import shutil
import socket

import pytest

import imaged
import netns
from harness import ROOT, wait_for
from lib.new_cluster import found, run_hub
from lib.node_faults import wait_problem
from registry import save

pytestmark = [pytest.mark.root, pytest.mark.cgroups, pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")]

SMALL = {"cpus": 0.1, "mem": 32}
LOOK_UP = "until getent hosts old.marathon.mesos >~/%s; do sleep 0.2; done; exec sleep 1000"

hub = pytest.fixture(autouse=True)(run_hub)


def list_settings(secure):
    answer = json.loads(secure.mesos("admin", "cluster", "settings", "-o", "json"))
    return {one["daemon"] + "." + one["name"]: one["value"] for one in answer["settings"]}


def preview(secure):
    """The names that would be set, and those that are left out."""
    answer = json.loads(secure.mesos("admin", "cluster", "adopt-defaults", "--dry-run", "-o", "json"))
    return [{line.partition("=")[0] for line in answer[key]} for key in ("changes", "leftOut")]


def test_a_new_cluster_takes_the_packages(secure):
    found(secure)
    page = pathlib.Path(ROOT, "docs/admin/defaults.md").read_text(encoding="utf-8")
    assert set(list_settings(secure)) == set(re.findall(r"`((?:master|marathon|agent)\.\w+)`", page))
    assert preview(secure) == [set(), set()]
    for name in "kubernetes", "hadoop", "spark", "zookeeper":
        secure.mesos("admin", "package", "install", name, "--no-wait", "--ignore-checks")
    users = {(app["id"].split("/")[1], app.get("user") or "root") for app in secure.service.get("/v2/apps")["apps"]}
    assert users == {("kubernetes", "root"), ("hadoop", "mesos-hadoop"), ("spark", "mesos-spark"), ("zookeeper", "mesos-zookeeper")}


def test_daemons_of_ones_own_run_images_and_keep_their_role(secure):
    cluster = secure.cluster
    save(cluster.path("images"), "plain:1", [imaged.make_base()])
    first = secure.init(defaults=True)
    first.start_door()
    first.start_master(roles="web")
    secure.masters.wait_leader()
    first.start_agent(docker_registry=cluster.path("images"), launcher_dir=imaged.find_programs(cluster))
    wait_for(first.launch_service().serves, 30, "the service")
    secure.mesos("admin", "job", "submit", "--image=plain:1", "--wait", "--", "/bin/busybox", "true")
    assert set(list_settings(secure)) == {"agent.node_features", "agent.image_gc_config"}
    assert "agent.node_features" in preview(secure)[0]


def test_a_taken_port_leaves_dns_off(secure):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as other:
        other.bind(("127.0.0.1", 8053))
        found(secure)
    assert preview(secure) == [{"agent.dns_port", "marathon.dns_port"}, set()]


def test_a_master_joins_while_the_port_is_taken(secure):
    """Both masters are on this machine, so the first has the port."""
    found(secure)
    second = secure.join("master", None, "--ignore-settings")
    second.start_door()
    second.start_master()
    secure.masters.wait_whole()
    wait_for(second.launch_service().serves, 30, "the second service")
    assert re.search(r":%d answers no DNS queries: .*8053" % second.service_port, wait_problem(secure.leader, "dns_port_closed"))

    secure["m1"].service.kill()
    wait_for(lambda: "Answering DNS queries" in second.service.read_log(), what="the port")
    socket.create_connection(("127.0.0.1", 8053)).close()
    wait_for(lambda: "dns_port_closed" not in second.service.ask("GET", "/v1/troubles").text, what="the end of the problem")


def test_the_operators_choices_and_rules_stay(secure):
    secure.start(services=True, people=[], master_flags={"agent_silence_timeout": "1mins"},
                 agent_flags={"resources": "cpus:1;mem:64;gpus:1"}, service_flags={"dns_port": 5353})
    assert "marathon.mesos_role" in preview(secure)[0]
    secure.mesos("admin", "cluster", "set", "agent.node_features=images", "--no-wait")
    assert secure.masters.ask("PUT", "/weights", [{"role": "*", "weight": 0.5}]).status == 200
    assert preview(secure)[1] == {"agent.node_features", "agent.dns_port", "marathon.dns_port", "marathon.mesos_role",
                                  "marathon.enable_features", "master.filter_gpu_resources", "master.agent_silence_timeout"}


@pytest.mark.skipif(shutil.which("dnsmasq") is None, reason="needs dnsmasq")
def test_adopting_under_running_work(secure):
    cluster = secure.cluster
    save(cluster.path("images"), "plain:1", [imaged.make_base()])
    secure.start(services=True, people=["ann"], agent_flags={
        "launcher": "linux", "docker_registry": cluster.path("images"), "launcher_dir": imaged.find_programs(cluster)})
    service, home = secure.service, pathlib.Path(secure.home("ann"))
    with secure.acting_as("ann"):
        service.wait_done(service.change("PUT", "/v2/apps/old", {"cmd": "exec sleep 1000", **SMALL}, 201)["deploymentId"])
    secure.mesos("ann", "job", "submit", "--hold", "--", "true")
    before = service.tasks("old")

    done = secure.run("admin", "mesos", "cluster", "adopt-defaults")
    assert done.returncode == 2 and "--yes" in done.stderr and "agent.node_features=" in done.stdout and list_settings(secure) == {}
    assert secure.run("ann", "mesos", "cluster", "adopt-defaults", "--yes").returncode == 6
    secure.mesos("admin", "cluster", "adopt-defaults", "--yes", timeout=120)
    assert preview(secure) == [set(), set()]

    secure.mesos("ann", "job", "release", "1")
    secure.mesos("ann", "job", "wait", "1")
    secure.mesos("ann", "job", "requeue", "1", "--state=COMPLETED", "--wait")
    secure.mesos("ann", "job", "submit", "--image=plain:1", "--network=host", "--wait", "--",
                 "/bin/busybox", "nslookup", "-type=a", "old.marathon.mesos")
    for words in ["srun", "getent", "hosts", "old.marathon.mesos"], ["sbatch", "--wait", "--wrap=getent hosts old.marathon.mesos"]:
        done = secure.run("ann", words[0], "--mem=32", "--export=ALL,MESOS_CLUSTER_DNS=1", *words[1:])
        assert done.returncode == 0, done.stderr
    with secure.acting_as("ann"):
        service.change("PUT", "/v2/apps/new", {"cmd": LOOK_UP % "app", **SMALL}, 201)
    volumes = [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]
    service.change("POST", "/v2/pods", {"id": "/pod", "user": "ann", "containers": [
        {"name": "c", "exec": {"command": {"shell": LOOK_UP % "pod"}}, "resources": SMALL}]}, 201)
    service.wait_done(service.change("PUT", "/v2/apps/db", {"cmd": "touch data/row && exec sleep 1000", **SMALL,
                                                            "container": {"type": "MESOS", "volumes": volumes}}, 201)["deploymentId"])
    for path in home / "app", home / "pod":
        wait_for(lambda path=path: path.exists() and path.read_text().startswith("127.0.0.1 "), 20, "the name in the " + path.name)
    assert [(task["id"], task["state"]) for task in service.tasks("old")] == [(before[0]["id"], "TASK_RUNNING")]
