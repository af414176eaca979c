# SPDX-License-Identifier: Apache-2.0
"""A stack's page changes it by the same routes as `mesos app`, and gets the same results."""

import json
import pathlib

import pytest

import imaged
import looks
from harness import wait_for
from lib import new_cluster
from registry import make_layer
from test_services import fill, press
from test_stack_page import (  # noqa: F401 (fixtures)
    ASKED,
    check_history,
    confirm,
    make_browser,
    make_cluster,
    make_lab,
    make_registry,
    make_site_certificate,
    open_as,
    wait_in,
)
from test_words import read_table

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES]

# The web service leaves a note in the volume if it starts before the database is ready.
BLOG = """
services:
  db:
    image: store
    init: true
    command: [sh, -c, "trap 'busybox rm /data/up; exit' TERM; sleep 1; touch /data/up; sleep 1000 & wait"]
    volumes: [data:/data]
    healthcheck: {test: [CMD, cat, /data/up], interval: 1s, start_period: 60s}
  web:
    image: ${IMAGE:-app}
    init: true
    environment: [COLOUR]
    command: [sh, -c, "cat /data/up || touch /data/early; test $$(cat /release) != broken && exec sleep 1000"]
    volumes: [data:/data]
    depends_on: {db: {condition: service_healthy}}
volumes: {data: {}}
"""
CHECKED = """
services:
  web:
    image: ${IMAGE:-plain}
    init: true
    command: [sleep, "1000"]
    healthcheck: {test: "test ! -e /tmp/full || { echo the disk is full; false; }", interval: 1s, retries: 1}
"""


class Stack:
    def __init__(self, lab, registry, name, text=BLOG):
        self.lab, self.registry, self.name, self.text = lab, registry, name, f"name: {name}\n{text}"

    def push(self, image, release):
        return self.registry.push(image, "latest", [imaged.make_base(), make_layer([("release", release)])])["digest"]

    def mesos(self, verb, *words):
        return self.lab.mesos("ann", "app", verb, self.name, *words, timeout=120)

    def deploy(self, *flags, **variables):
        home = pathlib.Path(self.lab.home("ann"))
        (home / "compose.yaml").write_text(self.text)
        (home / ".env").write_text("".join(f"{name}={value}\n" for name, value in variables.items()))
        self.lab.mesos("ann", "app", "deploy", "compose.yaml", *flags, timeout=120)

    def app(self, service):
        return self.lab.service.get(f"/v2/apps/ann/{self.name}/{service}")["app"]

    def describe(self):
        """The colour, and each service's digest and number of instances."""
        db, web = self.app("db"), self.app("web")
        return [web["env"]["COLOUR"], *((one["versionInfo"]["imageDigest"], one["tasksRunning"]) for one in (web, db))]

    def open(self, pages):
        page = open_as(self.lab, pages, "ann", "/group/ann/" + self.name)
        wait_in(page, "#history", "Release 1")
        return page


def act(stack, page, button, *texts, submit=None, say=str):
    """Returns the release that the button has made, once it has succeeded."""
    confirm(page, say(button), say(submit or button), *texts)
    newest = check_history(stack.lab, page, "ann", stack.name, say=say)[0]
    assert newest["state"] == "succeeded", newest
    return newest


@pytest.mark.parametrize("screen", ["wide", "phone"])
def test_history_rollback_stop_start_and_restart(lab, registry, pages, screen):
    words = read_table("pt_cluster.js") | read_table("pt.js")
    say = words.__getitem__ if screen == "phone" else lambda text: text.split("|")[0]
    stack = Stack(lab, registry, screen)
    store, first = stack.push("store", "15.1"), stack.push("app", "A")
    stack.deploy("--wait", "--message=<i>first</i>", COLOUR="blue")
    page = stack.open(pages)
    if screen == "phone":
        page.resize(390, 780, phone=True)
        page.click("button.language")
        wait_in(page, "#history", "Histórico")
    stack.deploy("--wait", COLOUR="green")
    second = stack.push("app", "B")
    stack.deploy("--wait", "--pull", "--message=a push", COLOUR="green")
    assert [one.get("message") for one in check_history(lab, page, "ann", stack.name, say=say)] == ["a push", None, "<i>first</i>"]

    preview = stack.mesos("rollback", "--dry-run")
    assert first in preview and second in preview and "COLOUR" not in preview
    press(page, say("Roll back"), ".page-head")
    wait_in(page, "#differences", "imageDigest")
    assert [page.text("#differences " + tag) for tag in ("h3", "del", "ins")] == ["web", second, first]
    looks.check_barriers(page)
    page.picture(f"{looks.PICTURES}/releases-rollback-{screen}.png")
    press(page, say("Cancel"), ASKED)
    assert act(stack, page, "Roll back", first, submit="Roll it back", say=say)["restores"] == 2
    running = ["green", (first, 1), (store, 1)]
    assert stack.describe() == running

    # Each of page and command undoes the other's stop.
    assert act(stack, page, "Stop", say=say)["action"] == "stop"
    assert stack.describe() == ["green", (first, 0), (store, 0)]
    stack.mesos("start", "--wait")
    assert stack.describe() == running
    stack.mesos("stop", "--wait")
    assert act(stack, page, "Start|an app", say=say)["action"] == "start"
    assert stack.describe() == running

    stack.push("store", "15.2")
    before = {stack.app(name)["tasks"][0]["id"] for name in ("db", "web")}
    assert act(stack, page, "Restart", say=say)["action"] == "restart"
    assert stack.describe() == running and before.isdisjoint(stack.app(name)["tasks"][0]["id"] for name in ("db", "web"))
    assert lab.mesos("ann", "app", "exec", stack.name + "/web", "ls", "/data").split() == ["up"]
    looks.settle(page)
    looks.check_barriers(page)
    looks.check_width(page)
    looks.keep(page, "releases-" + screen)

    volume = f"ann.{screen}_data"
    press(page, say("Delete"), ".page-head")
    wait_in(page, "#kept-volumes", volume)
    page.click(ASKED + " [name=volumes]")
    wait_in(page, "#lost-volumes", volume)
    press(page, say("Delete this stack"), ASKED)
    wait_for(lambda: volume not in lab.mesos("ann", "volume", "list"), 60, "the volume to go")
    assert lab.service.get(f"/v2/apps?id=/ann/{screen}/")["apps"] == []


def test_a_rollback_skips_broken_pushes_and_a_service_keeps_its_image(lab, registry, pages):
    stack = Stack(lab, registry, "pushed")
    store, good = stack.push("store", "15.1"), stack.push("app", "A")
    stack.deploy("--wait", COLOUR="blue")
    page = stack.open(pages)
    for number in 2, 3:
        registry.push("app", "latest", [imaged.make_base(), make_layer([("release", "broken"), ("number", str(number))])])
        stack.deploy("--pull", COLOUR="blue")
        wait_in(page, "#newest", f"Release {number}")
    wait_in(page, "#newest", "Failed")
    assert act(stack, page, "Roll back", good, submit="Roll it back")["restores"] == 1
    assert "Roll back" not in page.text(".page-head")

    page.run("location.hash = '#/edit/ann/pushed/web'")
    fill(page, "[aria-label='Environment: Value 1']", "green")
    press(page, "See what will change")
    press(page, "Change it")
    wait_for(lambda: stack.app("web")["env"]["COLOUR"] == "green" and not stack.app("web")["deployments"], 60, "the edit")

    stack.push("store", "15.2")
    before = stack.app("db")["tasks"][0]["id"]
    page.run("location.hash = '#/apps/ann/pushed/db'")
    wait_in(page, "h1", "/db")
    confirm(page, "Restart", "Restart", "It keeps its image.")
    wait_for(lambda: [task["id"] != before and task["state"] for task in stack.app("db")["tasks"]] == ["TASK_RUNNING"], 60, "the restart")
    assert stack.describe() == ["green", (good, 1), (store, 1)]
    stack.mesos("delete", "--yes")


def test_the_page_shows_the_present_cause_and_others_see_an_outline(lab, registry, pages):
    stack = Stack(lab, registry, "checked", CHECKED)
    stack.deploy("--wait")
    other = open_as(lab, pages, "bob", "/group/ann/checked")
    wait_in(other, "main", "only the outline", "Release 1", "Succeeded")
    looks.settle(other)
    assert other.text("#reasons") == "" and other.text(".page-head button, #history button, #history .author") is None
    looks.keep(other, "releases-outline")

    page = stack.open(pages)
    stack.deploy("--force", IMAGE="missing")
    wait_in(page, "#reasons", "pull")
    act(stack, page, "Roll back", "missing", submit="Roll it back")
    lab.mesos("ann", "app", "exec", "checked/web", "touch", "/tmp/full")
    wait_in(page, "#reasons", "Its health check fails.", "the disk is full")
    assert "pull" not in page.text("#reasons")
    looks.keep(page, "releases-unhealthy")
    page.click("#reasons a")
    wait_in(page, "#check", "the disk is full")
    stack.mesos("delete", "--yes")


def test_a_release_whose_files_are_gone_has_no_button(lab, registry, pages):
    stack = Stack(lab, registry, "files", "services: {app: {image: plain, deploy: {replicas: 0}, volumes: ['./note:/note:ro']}}")
    for number in range(1, 15):
        pathlib.Path(lab.home("ann"), "note").write_text(json.dumps(number), encoding="utf-8")
        stack.deploy()
    releases = check_history(lab, stack.open(pages), "ann", "files")
    assert [one["canRollBack"] for one in (releases[1], releases[-1])] == [True, False]
