# SPDX-License-Identifier: Apache-2.0
"""Services of all shapes run on one node, which loses its power together with both leaders."""

import json
import signal
import time

import pytest

import netns
from cli import Cli
from group import Masters, Services
from harness import wait_for
from imaged import start_agent
from lib.oci_tasks import OWNER, save_images
from lib.private_networks import NEEDS, is_possible

pytestmark = pytest.mark.skipif(not is_possible(), reason=NEEDS)

COMPOSE = """
name: stack
x-base: &base {image: plain, init: true, command: [sh, -c, "echo >/tmp/index.html; exec busybox httpd -f -h /tmp -p 80"]}
services:
  plain: *base
  published: {<<: *base, ports: ["31080:80"]}
  routed: {<<: *base, x-ingress: a.example.org}
  routed-stop-first: {<<: *base, x-ingress: b.example.org, deploy: {update_config: {order: stop-first}}}
  checked: {<<: *base, healthcheck: {test: [CMD, busybox, "true"], interval: 1s}}
  start-first: {<<: *base, deploy: {update_config: {order: start-first}}}
  restart-no: {<<: *base, restart: "no"}
  restart-on-failure: {<<: *base, restart: "on-failure:1"}
  replicas: {<<: *base, scale: 2}
  replicas-stop-first: {<<: *base, deploy: {replicas: 2, update_config: {order: stop-first}}}
  waits-for-volume: {<<: *base, volumes: ["data:/data"]}
  waits-by-order: {<<: *base, x-stand-in: false}
volumes: {data: {x-size: 10m}}
"""
APP = {"cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32, "portDefinitions": []}
ENDS_FIRST = {"upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}}
APPS = {
    "plain": {},
    "ends-first": ENDS_FIRST,
    "fixed-port": {"portDefinitions": [{"port": 31090}], "requirePorts": True, **ENDS_FIRST},
    "sticky": {"sticky": {"waitSeconds": 300}},
    "unique": {"constraints": [["hostname", "UNIQUE"]], **ENDS_FIRST},
    "remembered": {"unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 600}},
    "waits-by-order": {"unreachableStrategy": "disabled"},
    "waits-as-single": {"labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"}},
}
POD = {"id": "pod", "scheduling": {"upgrade": ENDS_FIRST["upgradeStrategy"]},
       "containers": [{"name": "c", "resources": {"cpus": 0.1, "mem": 32}, "exec": {"command": {"shell": "exec sleep 1000"}}}]}


@pytest.fixture
def hub():
    with netns.Network() as network:
        yield network


def list_ready(service):
    """The node of each ready instance, by the id of its app or pod."""
    def is_ready(app, task):
        results = [result["alive"] for result in task.get("healthCheckResults", [])]
        return task["state"] == "TASK_RUNNING" and (results == [True] or not app.get("healthChecks"))

    nodes = {app["id"]: [task["host"] for task in app["tasks"] if is_ready(app, task)]
             for app in service.get("/v2/apps?embed=apps.tasks")["apps"]}
    instances = service.get("/v2/pods/pod::status")["instances"]
    return {**nodes, "/pod": [one["agentHostname"] for one in instances if one["status"] == "STABLE"]}


def test_each_stateless_shape_runs_again(hub, cluster):
    machines, images = [hub.add() for _ in range(3)], save_images(cluster.path("images"), plain={})
    masters = Masters(cluster, [{"ip": netns.SUBNET + "1"}] * 3)
    master = masters.wait_whole()
    services = Services(cluster, master, master_flag=masters.list, mesos_role="services", mesos_user=OWNER, election_timeout="2secs")

    def start_node(number):
        return start_agent(cluster, master, images, master_flag=masters.list, prefix=machines[number].prefix, ip=machines[number].ip,
                           hostname=f"n{number}", node_features="bridge", docker_store_dir=cluster.path(f"store-{number}"),
                           resources="cpus:8;mem:16000;disk:1000;ports:[31000-61000]",
                           isolation="filesystem/linux,cgroups/cpu,cgroups/mem")

    victim, service = start_node(0), services.wait_whole()
    apps = [{"id": name, **APP, **fields} for name, fields in APPS.items()]
    for text in json.dumps(apps), json.dumps(POD), COMPOSE:
        done = Cli(cluster, master).run(f"app deploy - --wait --watch=0 --service={service.address}", text.encode(), timeout=60)
        assert done.returncode == 0, done.stderr
    before = wait_for(lambda: all(list_ready(service).values()) and list_ready(service), 30, "all instances")
    start_node(1)
    start_node(2)

    # A machine without power closes no connection.
    master, service = masters.wait_leader(), services.wait_leader()
    hub.split(machines[:1])
    for leader in master, service:
        leader.process.send_signal(signal.SIGSTOP)
    start, seconds = time.monotonic(), {}
    victim.kill_machine()
    stateless = {name for name in before if "waits" not in name}

    def list_moved():
        ready = list_ready(services.wait_leader(services.others(service)))
        moved = {name for name, nodes in ready.items() if len(nodes) - nodes.count("n0") == len(before[name])}
        seconds.update({name: round(time.monotonic() - start, 1) for name in moved - set(seconds)})
        return moved

    try:
        wait_for(lambda: list_moved() >= stateless, 45, lambda: ", ".join(sorted(stateless - set(seconds))))
        assert list_moved() == stateless
    finally:
        print("Seconds until each ran again:", seconds)
        master.kill()
        service.kill()
        hub.heal()
        victim.start().wait_serving()

    def list_waiting():
        return {name: nodes for name, nodes in list_ready(services.wait_leader()).items() if name not in stateless}

    wait_for(lambda: list_waiting() == {name: ["n0"] for name in before if name not in stateless}, 60, lambda: str(list_waiting()))
