# SPDX-License-Identifier: Apache-2.0
"""A member stops, starts and restarts her stack, reads its use and its logs, and forwards its ports. Another member may not."""

import json
import os
import pathlib
import re
import shutil
import socket
import subprocess

import pytest

import harness
import imaged
import netns
from cli import DENIED, NOT_FOUND, USAGE
from lib import new_cluster
from lib.oci_tasks import save_images
from secure import Laptop, run_secure

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES]

# The web service is slow to stop, and the database slow to start. So only the right order gives the right lines.
SHOP = """
name: shop
services:
  db:
    image: plain
    command: [sh, -c, "trap 'echo db down; exit' TERM; sleep 1; echo db up; : >/up; sleep 1000 & wait"]
    healthcheck: {test: [CMD, busybox, test, -e, /up], interval: 1s, start_period: 5m}
  migrate:
    image: plain
    command: [echo, migrated]
    depends_on: {db: {condition: service_healthy}}
  web:
    image: plain
    command: [sh, -c, "trap 'sleep 1; echo web down; exit' TERM; echo web up >&2; sleep 1000 & wait"]
    environment: [RELEASE]
    deploy: {replicas: 2}
    depends_on: {migrate: {condition: service_completed_successfully}}
  spare: {image: plain, init: true, command: [sleep, "1000"]}
"""
UP, DOWN = ["db up", "migrated", "web up", "web up"], ["web down", "web down", "db down"]
# The server publishes no port, and leaves no shell in its container.
ECHO = """
name: echo
services:
  server:
    image: plain
    init: true
    command: [sh, -c, "busybox rm /bin/sh; exec busybox nc -ll -p 7000 -e busybox cat"]
"""
CLIENT = """
import socket, sys, threading
connection = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
def send():
    connection.sendall(sys.stdin.buffer.read())
    connection.shutdown(socket.SHUT_WR)
threading.Thread(target=send).start()
sys.stdout.buffer.write(connection.makefile("rb").read())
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
        lab.node = node.start_agent(
            ip=node.address, hostname=node.address, resources="cpus:8;mem:8000;disk:2000", launcher=None, isolation=None,
            container_limits="mem,pids", docker_registry=save_images(shared.path("images"), plain={}),
            launcher_dir=imaged.find_programs(shared))
        lab.wait_for_roster()
        yield lab


def app(lab, *words):
    return lab.mesos("ann", "app", *words, timeout=200)


def deploy(lab, text, release="1"):
    pathlib.Path(lab.home("ann"), "compose.yaml").write_text(text)
    lab.mesos("ann", "app", "deploy", "compose.yaml", "--wait", environment={"RELEASE": release}, timeout=200)


def read_lines(lab, *words):
    return [json.loads(line) for line in app(lab, "logs", "-t", "-o", "json", *words).splitlines()]


def talk(lab, who, port, data):
    """Sends the data to the local port as that user, and returns the answer."""
    command = {**lab.command(who, "/usr/bin/python3", "-c", CLIENT, str(port)), "text": False}
    return subprocess.run(**command, input=data, stdout=subprocess.PIPE, timeout=120, check=False).stdout


def refuse_bob(lab, *words):
    done = lab.run("bob", "mesos", "app", *words)
    assert (done.returncode, done.stdout) == (DENIED, ""), done.stderr


def test_stop_start_and_restart_keep_the_order_and_the_numbers(lab):
    seen = []

    def read_news():
        lines = read_lines(lab, "shop", "--all")
        assert lines[:len(seen)] == seen
        news, seen[:] = lines[len(seen):], lines
        return [one["line"] for one in news]

    def count():
        return {os.path.basename(one["id"]): one["tasksRunning"] for one in json.loads(app(lab, "list", "shop", "-o", "json"))}

    deploy(lab, SHOP)
    assert read_news() == UP
    app(lab, "scale", "shop/spare", "0", "--wait")
    running = {"db": 1, "migrate": 0, "web": 2, "spare": 0}
    for words in ("stop", "/ann/shop"), ("stop", "/ann/shop/db"), ("scale", "/ann/shop", "0"), ("restart", "/ann/shop"):
        refuse_bob(lab, *words)
    assert count() == running

    app(lab, "stop", "shop", "--wait")
    assert (read_news(), set(count().values())) == (DOWN, {0})
    assert re.findall(r"\| (.*)", app(lab, "logs", "shop/db")) == ["db up", "db down"]
    assert "is stopped" in lab.run("ann", "mesos", "app", "exec", "shop/db", "true").stderr
    for words in ("start", "/ann/shop"), ("start", "/ann/shop/db"), ("logs", "/ann/shop"), ("logs", "--all", "/ann/shop/db"):
        refuse_bob(lab, *words)
    app(lab, "start", "shop/db", "--wait")
    app(lab, "scale", "shop", "0", "--wait")
    assert read_news() == ["db up", "db down"]
    app(lab, "start", "shop", "--wait")
    assert (read_news(), count()) == (["db up", "web up", "web up"], running)

    deploy(lab, SHOP, release="2")
    assert sorted(read_news()) == ["web down"] * 2 + ["web up"] * 2
    assert [one["line"] for one in read_lines(lab, "shop/web")] == ["web up"] * 2
    old = next(one["instance"] for one in seen if one["line"] == "web down").removeprefix("web/")
    assert [one["line"] for one in read_lines(lab, "shop/web", "--instance=" + old)] == ["web up", "web down"]
    assert read_lines(lab, "shop", "--since=" + seen[4]["time"], "--until=" + seen[8]["time"]) == seen[4:9]
    assert (read_lines(lab, "shop", "--since=1h"), read_lines(lab, "shop", "--since=2100-01-01")) == (seen, [])
    assert lab.run("ann", "mesos", "app", "logs", "shop", "--since=2026-02-30").returncode == USAGE
    sandbox, = pathlib.Path(lab.node.flags["work_dir"]).glob(f"slaves/*-S0/frameworks/*/executors/*{old}*")
    shutil.rmtree(sandbox)  # as the agent does after some days
    assert read_lines(lab, "shop", "--all") == [one for one in seen if old not in one["instance"]]
    assert lab.run("ann", "mesos", "app", "list", "shoe").returncode == NOT_FOUND
    app(lab, "delete", "shop", "--yes", "--wait")


def test_a_stack_restarts_in_order_with_its_images(lab):
    def look():
        apps = json.loads(app(lab, "list", "shop", "-o", "json"))
        return {task["id"] for one in apps for task in one["tasks"]}, [one["versionInfo"].get("imageDigest") for one in apps]

    deploy(lab, SHOP)
    tasks, digests = look()
    save_images(lab.node.flags["docker_registry"], plain={"Env": ["PUSH=2"]})
    app(lab, "stop", "shop/spare", "--wait")
    with lab.popen("ann", "mesos", "app", "logs", "-f", "--since=1h", "shop", stdout=subprocess.PIPE) as follower:
        try:
            assert [follower.stdout.readline().split("| ")[1].strip() for _ in UP] == UP
            done = json.loads(app(lab, "restart", "shop", "--wait", "-o", "json"))
            assert done.items() >= {"id": "/ann/shop", "done": "restart", "waited": True, "number": 2}.items()
            assert any(line.endswith("| web up\n") for line in follower.stdout)
        finally:
            follower.terminate()
    new_tasks, new_digests = look()
    assert (len(new_tasks - tasks), new_digests) == (4, digests)
    assert [one["line"] for one in read_lines(lab, "shop", "--all") if "down" not in one["line"]] == UP + UP
    assert "PUSH=2" not in app(lab, "exec", "shop/web", "env")
    app(lab, "restart", "shop/web", "--wait")
    assert "PUSH=2" in app(lab, "exec", "shop/web", "env")
    app(lab, "delete", "shop", "--yes", "--wait")


def test_a_stack_stops_during_a_failed_release_and_does_not_start_ahead_of_its_step(lab):
    deploy(lab, SHOP)
    broken = SHOP.replace("[echo, migrated]", '["false"]').replace("echo web up", "echo ahead")
    pathlib.Path(lab.home("ann"), "compose.yaml").write_text(broken)
    assert "has failed" in lab.run("ann", "mesos", "app", "deploy", "compose.yaml", "--wait").stderr
    app(lab, "stop", "shop", "--wait")
    lines = [one["line"] for one in read_lines(lab, "shop") if not one["instance"].startswith("migrate/")]
    assert lines == ["db up", "web up", "web up", *DOWN]
    for verb in "start", "restart":
        assert "migrate has failed" in lab.run("ann", "mesos", "app", verb, "shop", "--wait").stderr
        assert "ahead" not in [one["line"] for one in read_lines(lab, "shop", "--all")]
    app(lab, "delete", "shop", "--yes", "--wait")


def test_a_follower_gets_the_last_lines_of_each_service(lab):
    deploy(lab, """
name: ends
services:
  failing: {image: plain, restart: "no", command: [sh, -c, "until test -e /go; do sleep 0.2; done; printf why; exit 1"]}
  slow: {image: plain, command: [sh, -c, "trap 'sleep 4; printf bye; exit' TERM; echo up; sleep 1000 & wait"]}
""")
    path = pathlib.Path(lab.home("ann"), "followed")
    with path.open("w") as out, lab.popen("ann", "mesos", "app", "logs", "-f", "ends", stdout=out, stderr=out) as follower:
        try:
            harness.wait_for(lambda: "| up" in path.read_text(), 60, "the first line")
            lab.run("ann", "mesos", "app", "exec", "ends/failing", "sh", "-c", ": >/go")
            harness.wait_for(lambda: re.search(r"\| why\nmesos: failing/\w+: ended: .*status 1", path.read_text()), 60, path.read_text)
            app(lab, "delete", "ends", "--yes", "--wait")
            assert follower.wait(60 * harness.PATIENCE) == 0
        finally:
            follower.terminate()
    assert re.search(r"\| bye\nmesos: slow/\w+: ended.*\nmesos: /ann/ends was deleted\n$", path.read_text()), path.read_text()


def test_f_names_compose_files_and_does_not_force(lab):
    def run(*words):
        return lab.run("ann", "mesos", "app", "deploy", *words, timeout=200)

    home = pathlib.Path(lab.home("ann"))
    (home / "a.yaml").write_text("name: two\nservices: {db: {image: plain, command: [sleep, '1000'], init: true,\n"
                                 "  volumes: ['./one:/data']}}")
    (home / "b.yaml").write_text("services: {db: {volumes: ['./other:/data']}}")
    assert run("-f", "a.yaml", "--wait").returncode == 0
    assert "add --force" in run("-f", "a.yaml", "-f", "b.yaml").stderr
    assert run("-f", "a.yaml", "-f", "b.yaml", "-f", "--dry-run").returncode == 0
    (home / "web.json").write_text(json.dumps({"id": "/ann/held", "cmd": "sleep 1000", "cpus": 1000}))
    assert (run("web.json").returncode, run("web.json", "db").returncode) == (0, USAGE)
    (home / "web.json").write_text(json.dumps({"id": "/ann/held", "cmd": "sleep 1000", "cpus": 0.1}))
    assert run("web.json").returncode != 0 == run("-f", "web.json", "--wait").returncode
    for name in "two", "/ann/held":
        app(lab, "delete", name, "--yes", "--wait")


def test_times_outlast_a_rotation_and_leave_the_log_as_it_is(lab):
    count = 6000  # each gets a record, so an index is full three times
    script = f"import time\nfor n in range({count}): print(n, flush=True); time.sleep(0.001)\ntime.sleep(1000)"
    definition = {"id": "/ann/ticks", "args": ["/usr/bin/python3", "-c", script], "cpus": 0.1, "env": {"MESOS_TASK_LOG_SIZE": "80KB"}}
    lab.mesos("ann", "app", "deploy", "-", "--wait", stdin=json.dumps(definition))
    harness.wait_for(lambda: f"| {count - 1}" in app(lab, "logs", "/ann/ticks", "-n1"), 200, "the last line")
    lines = read_lines(lab, "/ann/ticks", "--all")
    assert [one["line"] for one in lines] == [str(n) for n in range(count)]
    assert read_lines(lab, "/ann/ticks", "--tail=3") == lines[-3:]
    for first in lines[100], lines[2300], lines[-5]:
        assert read_lines(lab, "/ann/ticks", "--since=" + first["time"]) == [one for one in lines if one["time"] >= first["time"]]
    sandbox, = {path.parent.resolve() for path in pathlib.Path(lab.node.flags["work_dir"]).rglob(".stdout.1.times")}
    assert "".join(f"{n}\n" for n in range(count)).endswith((sandbox / "stdout.1").read_text() + (sandbox / "stdout").read_text())
    assert max(path.stat().st_size for path in sandbox.glob(".*.times")) <= 80 * 1024

    (sandbox / ".stdout.times").write_text("no record\n" * 9000)  # as a task could
    done = lab.run("ann", "mesos", "app", "logs", "-t", "-n1", "/ann/ticks")
    assert done.stdout.endswith(f"| - {count - 1}\n") and "have no times" in done.stderr
    app(lab, "delete", "/ann/ticks", "--yes", "--wait")


def test_logs_say_that_older_instances_are_left_out(lab):
    def read_ended():
        return lab.request("ann", "GET", "/v2/apps/ann/loop?embed=app.endedTasks", to=lab.service).json()["app"].get("endedTasks", [])

    definition = {"id": "/ann/loop", "cmd": "echo once", "cpus": 0.1, "instances": 4, "backoffSeconds": 0}
    lab.mesos("ann", "app", "deploy", "-", stdin=json.dumps(definition))
    harness.wait_for(lambda: "followsGap" in str(read_ended()), 200, "a full list")
    app(lab, "stop", "/ann/loop", "--wait")
    done = lab.run("ann", "mesos", "app", "logs", "--since=1h", "/ann/loop")
    assert (done.returncode, "are left out" in done.stderr, done.stdout.count("| once") > 30) == (0, True, True), done.stderr
    assert "left out" not in lab.run("ann", "mesos", "app", "logs", "--since=" + read_ended()[5]["timestamp"], "/ann/loop").stderr
    app(lab, "delete", "/ann/loop", "--yes", "--wait")


def test_stats_show_what_each_service_uses(lab):
    deploy(lab, """
name: load
services:
  busy: {image: plain, init: true, command: [sh, -c, "while :; do :; done"]}
  big: {image: plain, init: true, mem_limit: 200m, command: [sh, -c, "busybox dd if=/dev/zero bs=50M count=1 | sleep 1000"]}
""")
    rows = {row["instance"].split("/")[0]: row for row in json.loads(app(lab, "stats", "load", "-o", "json"))}
    assert rows["big"]["memLimitBytes"] >= 200 << 20 > rows["big"]["memBytes"] >= 50 << 20 > rows["busy"]["memBytes"]
    assert rows["busy"]["cpus"] >= rows["big"]["cpus"]
    assert app(lab, "stats", "load/big").split()[:5] == ["INSTANCE", "NODE", "CPU%", "MEM", "LIMIT"]
    for name in "/ann/load", "/ann/load/big":
        refuse_bob(lab, "stats", name)
    app(lab, "delete", "load", "--yes", "--wait")


def test_an_app_without_an_image_forwards_its_assigned_port(lab):
    definition = {"id": "/ann/plain", "cmd": "exec busybox nc -ll -p $PORT0 -e busybox cat", "cpus": 0.1}
    lab.mesos("ann", "app", "deploy", "-", "--wait", stdin=json.dumps(definition))
    with lab.popen("ann", "mesos", "app", "port-forward", "/ann/plain", "PORT0", stdout=subprocess.PIPE) as process:
        try:
            port = re.match(r"Forwarding 127.0.0.1:(\d+) ", process.stdout.readline())[1]
            assert talk(lab, "ann", port, b"hello") == b"hello"
        finally:
            process.terminate()
    app(lab, "delete", "/ann/plain", "--yes", "--wait")


def test_a_forwarded_port_is_only_its_users(lab):
    deploy(lab, ECHO)
    refuse_bob(lab, "port-forward", "/ann/echo/server", ":7000")
    task = json.loads(app(lab, "info", "echo/server", "-o", "json"))["tasks"][0]["id"]
    assert lab.run("bob", "mesos", "task", "exec", task, "mesos:connect", "7000").returncode != 0
    assert lab.run("ann", "mesos", "app", "port-forward", "echo/server", "1:2:3").returncode == USAGE

    laptop = Laptop(lab, "ann", "laptop").login()
    with laptop.popen("mesos", "app", "port-forward", "echo/server", ":7000", ":7001", "-o", "json",
                      stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            port, closed = (json.loads(process.stdout.readline())["localPort"] for _ in range(2))
            data = os.urandom(5 << 20)
            assert talk(lab, "ann", port, data) == data
            assert (talk(lab, "bob", port, b"hello"), talk(lab, "ann", closed, b"hello")) == (b"", b"")
            with socket.create_connection(("127.0.0.1", port), 120) as held:  # root's, beside another one
                held.sendall(b"not for the disk")
                assert held.recv(100) == b"not for the disk" and talk(lab, "ann", port, b"beside") == b"beside"
                logs = pathlib.Path(lab.node.flags["work_dir"], "slaves").rglob("containers/*/stdout")
                assert {path.stat().st_size for path in logs} == {0}
                app(lab, "restart", "echo/server", "--wait")
                assert held.recv(100) == b""
            assert talk(lab, "ann", port, b"again") == b"again"
        finally:
            process.terminate()
        errors = process.stderr.read()
    assert "was refused" in errors and "listens on port 7001" in errors
    app(lab, "delete", "echo", "--yes", "--wait")
