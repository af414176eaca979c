# SPDX-License-Identifier: Apache-2.0
"""A member's stack has a scheduled service and a one-time step, through releases, a restore and a drain."""

import json
import pathlib
import re

import pytest

import harness
import imaged
import netns
from lib import new_cluster
from registry import Registry, make_layer
from secure import run_secure

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES]

SHOP = """
name: shop
services:
  db:
    image: my
    init: true
    command: [busybox, httpd, -f, -p, "8000", -h, /data]
    volumes: [data:/data]
  migrate:
    image: my
    init: true
    command: [sh, -c, "while test -e /data/hold; do sleep 0.2; done; cat /release >/data/schema"]
    volumes: [data:/data]
    depends_on: [db]
    x-once: true
  dump:
    image: tools
    x-cron: {cron: "${CRON}", timezone: Europe/Lisbon}
    x-secrets: {WORD: word}
    command: [sh, -c, "echo program $$(cat /release), schema $$(busybox wget -qO- db:8000/schema), $$WORD; exit ${STATUS}"]
volumes: {data: {}}
"""
YEARLY = "0 3 29 2 *"


@pytest.fixture(scope="module", name="shared")
def make_cluster():
    with netns.Network():
        yield from harness.run_cluster()


@pytest.fixture(name="registry")
def make_registry(shared):
    registry = Registry(shared.path("registry"))
    yield registry
    registry.close()


@pytest.fixture(name="lab")
def make_lab(shared, registry):
    for lab in run_secure(shared):
        new_cluster.found(lab)
        lab.mesos("admin", "user", "add", "ann")
        node = lab.join("agent", address=netns.SUBNET + "1")
        node.start_door()
        node.start_agent(ip=node.address, hostname=node.address, resources="cpus:8;mem:8000;disk:4000", launcher=None, isolation=None,
                         container_limits="mem,pids", docker_registry="http://" + registry.address,
                         launcher_dir=imaged.find_programs(shared))
        lab.wait_for_roster()
        yield lab


def test_a_scheduled_service_and_a_step_follow_the_releases(lab, registry):
    def push(release):
        for name in "my", "tools":
            registry.push(name, "latest", [imaged.make_base(), make_layer([("release", release + "\n"), ("name", name)])])

    def mesos(line, status=0, who="ann"):
        done = lab.run(who, "mesos", *line.split(), timeout=180)
        print(line, done.stderr, done.stdout)
        assert done.returncode == status
        return done.stderr + done.stdout

    def deploy(flags="--wait", cron=YEARLY, status=0):
        home = pathlib.Path(lab.home("ann"))
        (home / "compose.yaml").write_text(SHOP)
        (home / ".env").write_text(f"CRON='{cron}'\nSTATUS={status}\n")
        mesos("app deploy compose.yaml " + flags)

    def look(service):
        return json.loads(lab.mesos("ann", "app", "info", "shop/" + service, "-o", "json"))

    push("1")
    lab.mesos("ann", "secret", "set", "word", stdin="hush")
    deploy()
    harness.wait_for(lambda: "imageDigest" in look("dump")["versionInfo"], 60, "the digest")
    assert "lastRun" not in look("dump")["scheduleState"]
    push("2")
    assert "program 1, schema 1, hush" in mesos("app run shop/dump")
    assert "program 1, schema 1, hush" in mesos("app logs shop/dump")
    assert re.search(r"dump +scheduled .* succeeded \S+ ago +in \d", mesos("app list"))
    assert "-02-29T03:00:00" in mesos("app info shop/dump")
    mesos("volume export --live ann.shop_data first.tar")

    # A run waits for the step, which a drain interrupts.
    mesos("app exec shop/db busybox touch /data/hold")
    deploy("--pull", status=3)
    harness.wait_for(lambda: look("migrate")["tasksRunning"] == 1, 60, "the step")
    assert "one-time step" in mesos("app run shop/dump", status=125)
    assert "it is a one-time step" in mesos(f"node drain {netns.SUBNET}1 --allow-downtime", who="admin")
    harness.wait_for(lambda: "drained" in lab.mesos("admin", "node", "list"), 60, "the drain")
    mesos(f"node resume {netns.SUBNET}1", who="admin")
    harness.wait_for(lambda: look("db")["tasksRunning"] == look("migrate")["tasksRunning"] == 1, 90, "the step's second task")
    assert "TASK_KILLED" in mesos("app info shop/migrate")
    mesos("app exec shop/db busybox rm /data/hold")
    harness.wait_for(lambda: not look("dump")["deployments"], 60, "the release")
    assert "program 2, schema 2" in mesos("app run shop/dump", status=3)
    assert "exited with status 3" in mesos("app info shop/dump")

    # The restored volume has the first schema.
    mesos("app stop shop --wait")
    assert "it is stopped" in mesos("app run shop/dump", status=125)
    mesos("volume import --replace ann.shop_data first.tar")
    assert "a volume was replaced" in mesos("app info shop/migrate")
    mesos("app start shop --wait")
    assert "schema 2" in mesos("app run shop/dump", status=3)

    deploy(cron="* * * * *")
    harness.wait_for(lambda: look("dump")["scheduleState"]["lastRun"]["state"] == "succeeded", 120, "a run by the clock")
    mesos("app delete shop --yes --wait")
