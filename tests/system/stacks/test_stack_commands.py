# SPDX-License-Identifier: Apache-2.0
"""Members deploy, update, roll back and delete Compose files on a new secure cluster."""

import json
import pathlib
import re

import pytest

import harness
import imaged
import netns
from cli import Cli
from lib import new_cluster
from lib.oci_tasks import save_images
from marathon_service import Marathon
from secure import run_secure

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES]

SHOP = """
name: shop
services:
  migrate:
    image: plain
    command: [sh, -c, "echo migrating to ${RELEASE}; test ${RELEASE} != bad && echo ${RELEASE} >>/state/log"]
    volumes: [state:/state]
  web:
    image: plain
    init: true
    command: [sh, -c, "echo serving ${RELEASE}; exec sleep 1000"]
    volumes: ["state:/state:ro", "./site:/data:ro"]
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes: {state: {}}
"""
OPTIONS = """
name: options
services:
  box:
    image: plain
    command: [/run.sh]
    hostname: inner
    working_dir: /new
    read_only: true
    init: true
    stop_signal: SIGUSR1
    cap_drop: [ALL]
    cap_add: [CHOWN]
    shm_size: 8m
    tmpfs: ["/scratch:size=2m"]
    ulimits: {nofile: 500}
    ports: ["8080:80"]
    healthcheck: {test: [CMD, busybox, test, a b, "=", a b], interval: 1s}
    volumes:
      - ./run.sh:/run.sh:ro
      - ./conf:/conf:ro
      - kept:/whole
      - {type: volume, source: kept, target: /conf/part, volume: {subpath: a/b}}
volumes: {kept: {}}
"""


@pytest.fixture(scope="module", name="shared")
def make_cluster():
    with netns.Network():
        yield from harness.run_cluster()


@pytest.fixture(scope="module", name="lab")
def make_lab(shared):
    for lab in run_secure(shared):
        new_cluster.found(lab)
        for who in "ann", "bob":
            lab.mesos("admin", "user", "add", who)
        node = lab.join("agent", address=netns.SUBNET + "1")
        node.start_door()
        images = save_images(shared.path("images"), plain={}, database={"Volumes": {"/data": {}, "/var/db/": {}}})
        node.start_agent(ip=node.address, hostname=node.address, resources="cpus:8;mem:8000;disk:2000", launcher=None, isolation=None,
                         container_limits="mem,pids", docker_registry=images,  # as on a node without the CPU controller
                         launcher_dir=imaged.find_programs(shared))
        lab.wait_for_roster()
        yield lab


def write(lab, who, files):
    for name, text in files.items():
        path = pathlib.Path(lab.home(who), name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755 if name.endswith(".sh") else 0o644)


def deploy(lab, who, *flags, status=0):
    done = lab.run(who, "mesos", "app", "deploy", "compose.yaml", "--wait", *flags)
    print(done.stderr, done.stdout)
    assert done.returncode == status
    return done.stderr + done.stdout


@pytest.mark.parametrize("more", [{}, {"runOnce": {}}])
def test_a_task_that_its_node_refuses_fails_the_wait(cluster, more):
    master = cluster.start_master()
    cluster.start_agent(master)  # without cgroups
    service = Marathon(cluster, master).start()
    app = {"id": "s/a", "cmd": "true", "resourceLimits": {"cpus": 2}, "labels": {"MESOS_STACK": "s"}, **more}
    done = Cli(cluster, master).run(f"app deploy - --wait --watch=1 --service={service.address}", json.dumps(app).encode())
    assert (done.returncode, b"cgroups/cpu" in done.stderr) == (1, True), done.stderr


def test_the_life_of_a_stack(lab):
    def read(who="ann"):
        return lab.mesos(who, "app", "exec", "shop/web", "sh", "-c", "cat /state/log /data/sub/page; ls /data").split()

    def tasks():
        return [task["id"] for app in json.loads(lab.mesos("ann", "app", "info", "shop", "-o", "json")) for task in app["tasks"]]

    write(lab, "bob", {"compose.yaml": SHOP, ".env": "RELEASE=bad", "site/sub/page": ""})
    deploy(lab, "bob", status=1)
    for who in "ann", "bob":
        write(lab, who, {"compose.yaml": SHOP, ".env": "RELEASE=1", "site/sub/page": who + "\n"})
        deploy(lab, who)
        assert read(who) == ["1", who, "sub"]
    assert "no earlier deploy" in lab.run("bob", "mesos", "app", "rollback", "shop").stderr
    first = tasks()
    deploy(lab, "ann")
    assert "migrating to 1" in lab.mesos("ann", "app", "logs", "shop/migrate")
    assert "| serving 1" in lab.mesos("ann", "app", "logs", "shop", "--tail", "3")

    write(lab, "ann", {".env": "RELEASE=bad", "site/sub/page": "new\n"})
    preview = deploy(lab, "ann", "--dry-run")
    assert "/ann/shop/migrate would run once" in preview
    assert "secret set" not in preview
    assert "| migrating to bad" in deploy(lab, "ann", status=1)
    assert "failed" in lab.mesos("ann", "app", "info", "shop")
    harness.wait_for(lambda: "step /ann/shop/migrate has failed" in lab.run("ann", "mesos", "status").stdout, 60, "the problem")
    assert tasks() == first

    write(lab, "ann", {".env": "RELEASE=2"})
    deploy(lab, "ann")
    assert re.findall(r"deploy +(\w+) +ann", lab.mesos("ann", "app", "versions", "shop")) == ["succeeded", "failed", "succeeded"]
    assert "/ann/shop/web would replace" in lab.mesos("ann", "app", "rollback", "shop", "--dry-run")
    assert read() == ["1", "2", "new", "sub"]
    lab.mesos("ann", "app", "rollback", "shop", "--wait")
    assert read() == ["1", "2", "ann", "sub"]

    assert lab.run("bob", "mesos", "app", "delete", "/ann/shop", "--yes").returncode != 0
    for who in "ann", "bob":
        assert f"{who}.shop_state" in lab.mesos(who, "app", "delete", "shop", "--yes", "--wait")
    assert "ann.shop_state" in lab.mesos("ann", "volume", "list")
    assert "compose.shop" not in lab.mesos("ann", "secret", "list")


def test_a_service_without_a_node_fails_the_wait(lab):
    def deploy_service(keys):
        write(lab, "bob", {"compose.yaml": "services: {web: {image: plain, init: true, command: sleep 1000, " + keys + "}}"})
        return deploy(lab, "bob", "--stack=large", "--watch=1", status=1)

    assert "the largest agent has 8000. Nothing was changed" in deploy_service("mem_limit: 9g")
    for _ in "new", "unchanged":
        assert "finds no node: too little memory is free" in deploy_service("mem_limit: 5g, scale: 2")
    lab.mesos("bob", "app", "delete", "large", "--yes", "--wait")


def test_an_images_volume_outlasts_its_stack(lab):
    def deploy_mounts(mounts, status=0):
        write(lab, "bob", {"compose.yaml": "services: {db: {image: database, init: true, command: sleep 1000, volumes: " + mounts + "}}"})
        return deploy(lab, "bob", "--stack=kept", status=status)

    assert "is lost" not in deploy_mounts("[]")
    lab.mesos("bob", "app", "exec", "kept/db", "sh", "-c", "echo rows >/var/db/table")
    assert "/var/db in the volume bob.kept_db-" in deploy_mounts("[/var/db]", status=1)
    assert "bob.kept_db-" in lab.mesos("bob", "app", "delete", "kept", "--yes", "--wait")
    deploy_mounts("[]")
    assert lab.mesos("bob", "app", "run", "kept/db", "cat", "/var/db/table") == "rows\n"
    lab.mesos("bob", "app", "delete", "kept", "--yes", "--wait")


def test_an_app_keeps_the_data_in_its_images_volume(lab):
    def deploy_app(**fields):
        app = {"id": "/bob/redis", "cmd": "exec sleep 1000", "cpus": 0.1, "container": {"docker": {"image": "database"}},
               "taskKillGracePeriodSeconds": 0, **fields}
        return lab.run("bob", "mesos", "app", "deploy", "-", "--wait", "--watch=0", stdin=json.dumps(app))

    def read():
        return lab.run("bob", "mesos", "app", "exec", "bob/redis", "cat", "/var/db/table").stdout

    assert deploy_app().returncode == 0
    lab.mesos("bob", "app", "exec", "bob/redis", "sh", "-c", "echo rows >/var/db/table")
    lab.mesos("bob", "app", "restart", "bob/redis", "--wait")
    assert read() == "rows\n"
    assert (deploy_app(env={"A": "b"}).returncode, read()) == (0, "rows\n")
    assert "several instances would share" in lab.run("bob", "mesos", "app", "scale", "bob/redis", "2").stderr
    assert "several instances would share" in deploy_app(autoscale={"maxInstances": 2}).stderr
    assert (deploy_app(instances=2, autoVolume=False).returncode, read()) == (0, "")
    assert "VOLUME /var/db is lost" in lab.mesos("bob", "app", "info", "bob/redis")
    assert (deploy_app().returncode, read()) == (0, "rows\n")
    lab.mesos("bob", "app", "delete", "bob/redis", "--yes", "--wait")


def test_an_images_volume_of_replicas_is_reported(lab):
    write(lab, "bob", {"compose.yaml": "services: {db: {image: database, init: true, command: sleep 1000, tmpfs: /data, scale: 2}}"})
    for words in ["deploy", "--stack=bare", "--wait"], ["info", "bare"]:
        done = lab.run("bob", "mesos", "app", *words)
        assert (done.returncode, re.findall(r"VOLUME (\S+) is lost", done.stderr)) == (0, ["/var/db"]), done.stderr
    assert "bare_default" in done.stdout
    lab.mesos("bob", "app", "scale", "bare/db", "0", "--wait")
    assert "Scaling /bob/bare/db from 0 to 2" in deploy(lab, "bob", "--stack=bare", "--watch=0")
    lab.mesos("bob", "app", "delete", "bare", "--yes", "--wait")


def test_a_bind_mount_keeps_its_volume(lab):
    def deploy_mounts(mounts, *flags, status=0):
        write(lab, "bob", {"compose.yaml": "services: {db: {image: plain, scale: 0, volumes: [" + mounts + "]}}"})
        return deploy(lab, "bob", "--stack=binds", "--yes", *flags, status=status)

    deploy_mounts("./data/db:/db")
    deploy_mounts("./data/db:/db, ./logs:/logs")
    assert "/db in the volume bob.binds_db-" in deploy_mounts("./data/db:/db, ./data:/all", status=1)
    write(lab, "bob", {"data/db/local": ""})
    assert "another volume" in deploy_mounts("./data/db:/db", status=1)
    assert "a read-only copy of local files" in deploy_mounts("./data/db:/db:ro", status=1)
    deploy_mounts("./data/db:/db", "--force")


def test_a_stack_leaves_the_other_apps_of_its_group_alone(lab):
    write(lab, "bob", {"compose.yaml": "services: {web: {image: plain, scale: 0}}"})
    deploy(lab, "bob", "--stack=mixed")
    other = {"id": "/bob/mixed/other", "cmd": "true", "instances": 0}
    assert lab.run("bob", "mesos", "app", "deploy", "-", "--wait", stdin=json.dumps(other)).returncode == 0
    write(lab, "bob", {"compose.yaml": "services: {api: {image: plain, scale: 0}}"})
    deploy(lab, "bob", "--stack=mixed", "--yes")
    lab.mesos("bob", "app", "rollback", "mixed", "--wait")
    lab.mesos("bob", "app", "delete", "mixed", "--yes", "--wait")
    lab.mesos("bob", "app", "info", other["id"])


def test_dockers_options(lab):
    def run(command):
        return lab.mesos("ann", "app", "exec", "options/box", "sh", "-c", command).strip()

    script = "#!/bin/sh\ntrap 'echo stopped $$ >/conf/part/last; exit' USR1\nsleep 1000 & wait\n"
    write(lab, "ann", {"compose.yaml": OPTIONS, "run.sh": script, "conf/x": ""})
    assert "port 80 at" in deploy(lab, "ann")
    assert run("busybox hostname; pwd; ulimit -n").split() == ["inner", "/new", "500"]
    assert int(run("grep CapBnd /proc/2/status").split()[1], 16) == 1
    assert run("for at in /tmp /conf /scratch; do (: >$at/x) && echo $at; done") == "/scratch"
    assert "size=2048k" in run("grep /scratch /proc/mounts")
    assert "size=8192k" in run("grep /dev/shm /proc/mounts")
    run("busybox dd if=/dev/zero of=/dev/null bs=300M count=1")
    lab.mesos("ann", "app", "restart", "options/box", "--wait")
    assert run("cat /whole/a/b/last") == "stopped 2"
    lab.mesos("ann", "app", "delete", "options", "--yes", "--wait")


def test_a_projects_service_that_exits_fails_the_wait(lab):
    flags = "--stack=staging", "--project=team", "--watch=1"
    lab.mesos("admin", "project", "create", "team", "ann")
    lab.wait_for_roster()
    write(lab, "ann", {"compose.yaml": "services: {db: {image: plain, restart: always, command: echo address in use}}"})
    assert "| address in use" in deploy(lab, "ann", *flags, status=1)
    again = deploy(lab, "ann", *flags, status=1)
    assert "keeps failing" in again
    assert "x-once" in again
    write(lab, "ann", {"compose.yaml": "services: {web: {image: plain, init: true, command: sleep 1000}}"})
    assert "lacks /team/staging/db" in deploy(lab, "ann", *flags, status=2)
    deploy(lab, "ann", *flags, "--yes")
    for words in ["info", "staging"], ["logs", "staging/web"]:
        assert "add --project=team" in lab.run("ann", "mesos", "app", *words).stderr
    lab.mesos("ann", "app", "deploy", "-", stdin=json.dumps({"id": "staging", "cmd": "true", "instances": 0}))
    assert "/team" not in lab.mesos("ann", "app", "info", "staging")
    lab.mesos("ann", "app", "delete", "staging", "--project=team", "--yes", "--wait")


def test_a_passed_health_check_does_not_hide_a_crash(lab):
    """Another program may answer the check, at the port that the app then fails to bind."""
    check = {"protocol": "COMMAND", "command": {"value": ": >checked"}, "delaySeconds": 0, "intervalSeconds": 1}
    app = {"id": "crash", "cpus": 0.5, "cmd": "until test -e checked; do sleep 0.1; done; sleep 0.5; exit 1", "healthChecks": [check]}
    done = lab.run("ann", "mesos", "app", "deploy", "-", "--wait", "--watch=1", stdin=json.dumps(app))
    assert (done.returncode, "keeps failing" in done.stderr) == (1, True), done.stderr
    lab.mesos("ann", "app", "delete", "crash", "--yes", "--wait")


def test_lists_take_an_owner_and_another_members_stack_is_named_as_hers(lab):
    write(lab, "ann", {"compose.yaml": "name: blog\nservices: {web: {image: plain, init: true, command: [sleep, '1000']}}"})
    deploy(lab, "ann")
    job = lab.mesos("ann", "job", "submit", "--hold", "--label=team=red", "-q", "true").strip()
    assert json.loads(lab.mesos("ann", "job", "info", job, "-o", "json"))["labels"]["team"] == "red"
    for who, flag, is_shown in ("ann", "--me", True), ("bob", "--me", False), ("bob", "--user=ann", True), ("ann", "--project=x", False):
        assert ("/ann/blog/web" in lab.mesos(who, "app", "ls", flag)) == is_shown
        assert (f"run:{job}" in lab.mesos(who, "job", "ls", flag, "-o", "json")) == is_shown
    assert "/ann/blog/web" in lab.mesos("bob", "app", "info", "/ann/blog")
    for words in ["delete", "--yes"], ["rollback"]:
        done = lab.run("bob", "mesos", "app", *words, "/ann/blog")
        assert done.returncode != 0 and "'ann'" in done.stderr and "not exist" not in done.stderr, done.stderr
    lab.mesos("ann", "app", "rm", "--yes", "blog")
    lab.mesos("ann", "job", "cancel", job)
    assert "`mesos app deploy --wait`" in lab.run("ann", "mesos", "up").stderr
    assert "only its owner's tasks" in lab.run("ann", "mesos", "secret", "get", "x").stderr
