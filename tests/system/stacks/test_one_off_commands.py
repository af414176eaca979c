# SPDX-License-Identifier: Apache-2.0
"""`mesos app exec` and `mesos app run`, as a user of Docker Compose types them."""

import json
import pathlib
import signal
import subprocess

import pytest

import cli
import harness
import imaged
import netns
from lib import new_cluster
from lib.oci_tasks import save_images
from secure import run_secure

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES]

FILE = """
services:
  db:
    image: shop
    init: true
    command: [busybox, httpd, -f, -p, "8000", -h, /data]
    volumes: [data:/data]
    ports: ["8000"]
  web:
    image: shop
    scale: 0
    stop_grace_period: 1h  # more than a member's job may have
    environment: {MODE: live}
    secrets: [key]
    volumes: [data:/data]
  worker: {image: shop, init: true, stop_grace_period: 10m, command: [sh, -c, "sleep 1000 & wait"]}
volumes: {data: {x-size: 10M}}
secrets: {key: {file: ./key}}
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
        images = save_images(shared.path("images"), shop={"User": "app", "Entrypoint": ["busybox", "env", "ENTERED=yes"]})
        node.start_agent(ip=node.address, hostname=node.address, resources="cpus:8;mem:8000;disk:2000", launcher=None, isolation=None,
                         container_limits="mem,pids", docker_registry=images, launcher_dir=imaged.find_programs(shared))
        lab.wait_for_roster()
        for name, text in ("compose.yaml", FILE), ("key", "hush\n"):
            path = pathlib.Path(lab.home("ann"), name)
            path.write_text(text)
            path.chmod(0o644)
        lab.mesos("ann", "app", "deploy", "-p", "shop", "--wait")
        yield lab
        lab.mesos("ann", "app", "delete", "shop", "--yes", "--wait")


def app(lab, words, script, who="ann", **options):
    return lab.run(who, "mesos", "app", *words.split(), "sh", "-c", script, **options)


def wait_until_no_job_is_left(lab):
    harness.wait_for(lambda: not json.loads(lab.mesos("ann", "job", "list", "-o", "json")), 60, "the end of all jobs")


@pytest.mark.parametrize("command", ["exec", "run --rm"])
def test_dockers_flags(lab, command):
    done = app(lab, command + " -T -u 7:logs -w /etc -e A=b=c -e OWN shop/db", "id -u; id -g; pwd; echo $A $OWN",
               environment={"OWN": "mine"})
    assert (done.returncode, done.stdout.split()) == (0, ["7", "50", "/etc", "b=c", "mine"]), done.stderr
    assert "another user's" in app(lab, command + " -u root /ann/shop/db", "true", who="bob").stderr


def test_a_service_gets_the_terminal(lab):
    command = lab.command("ann", "mesos", "app", "exec", "shop/db", "sh", "-c", "test -t 0 && exit 5")
    assert cli.Terminal(command["args"], command["env"]).wait_end(60) == 5


def test_a_user_is_among_the_owners_ids(lab):
    inside, outside = app(lab, "exec -u root shop/db", "cat /proc/self/uid_map").stdout.split()[:2]
    assert (int(inside), int(outside)) == (0, pathlib.Path(lab.home("ann")).stat().st_uid)
    for words in "exec -u 65536", "exec -u bob", "run -u bob":
        done = app(lab, words + " shop/db", "echo ran")
        assert (done.returncode, done.stdout) == (125, "")
        assert words.split()[-1] in done.stderr


def test_run_needs_no_instance(lab):
    assert "`mesos app run`" in app(lab, "exec shop/web", "true").stderr
    done = app(lab, "run shop/web", "id -u; echo $MODE $ENTERED; cat /run/secrets/key; echo shared >/data/page;"
                                    "busybox wget -qO- db:8000/page; echo wrong >&2; exit 3")
    assert (done.returncode, done.stdout.split()) == (3, ["1000", "live", "yes", "hush", "shared"]), done.stderr
    assert done.stderr.endswith("wrong\n")


def test_another_entry_point(lab):
    assert lab.mesos("ann", "app", "run", "--entrypoint", "sh", "shop/web", "-c", "echo ${ENTERED:-no}") == "no\n"


def test_run_with_input(lab):
    done = app(lab, "run -i shop/web", "cat - /run/secrets/key; exit 4", stdin="typed\n")
    assert (done.returncode, done.stdout) == (4, "typed\nhush\n"), done.stderr
    wait_until_no_job_is_left(lab)


def test_a_pipeline_gets_binary_output_unchanged(lab):
    lab.mesos("admin", "project", "create", "team", "ann")
    token = lab.mesos("admin", "logins", "add", "ci", "--project=team").strip().removeprefix("MESOS_TOKEN=")
    lab.wait_for_roster()
    lab.mesos("ann", "app", "deploy", "--project=team", "-p", "tools", "-", stdin="services: {db: {image: shop, scale: 0}}")
    command = lab.command("bob", "mesos", "app", "run", "tools/db", "sh", "-c", r"busybox seq 20000; printf '\377\0\200'",
                          environment={"MESOS_TOKEN": token, "MESOS_MEMBERSHIP": ""})
    done = subprocess.run(**{**command, "text": False}, capture_output=True, timeout=120, check=True)
    assert done.stdout.split() == [b"%d" % n for n in range(1, 20001)] + [b"\377\0\200"]


def test_a_projects_job_gets_the_nodes_network_only_if_an_admin_allows_that(lab):
    def interfaces(*flags):
        number = json.loads(lab.mesos("ann", "job", "submit", "--project=jobs", "--image=shop", "--cpus=0.1", "--wait", "-o", "json",
                                      *flags, "--", "cat", "/proc/net/dev"))["number"]
        return lab.mesos("ann", "job", "logs", str(number))

    lab.mesos("admin", "project", "create", "jobs", "ann")
    lab.wait_for_roster()
    confined = interfaces()
    assert "eth0" in confined and "mesos-bridge" not in confined
    refused = lab.run("ann", "mesos", "job", "submit", "--project=jobs", "--image=shop", "--network=host", "true")
    assert "mesos project allow jobs" in refused.stderr
    lab.mesos("admin", "project", "allow", "jobs")
    assert "mesos-bridge" not in interfaces() and "mesos-bridge" in interfaces("--network=host")


def test_a_signal_cancels_the_job(lab):
    with lab.popen("ann", "mesos", "app", "run", "shop/db", "sh", "-c", "echo up; exec sleep 1000", stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == "up\n"
        process.send_signal(signal.SIGINT)
    assert process.returncode == 130
    wait_until_no_job_is_left(lab)


def test_a_stop_with_an_init_waits_for_no_orphan(lab):
    lab.mesos("ann", "app", "scale", "shop/worker", "0")
    harness.wait_for(lambda: not lab.service.tasks("ann/shop/worker"), 60, "the worker's end")
