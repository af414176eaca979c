# SPDX-License-Identifier: Apache-2.0
"""The pages for what users own, on a new secure cluster: as the member ann, and as the guest carla of the project team."""

import functools
import json
import pathlib
import subprocess
import types

import pytest

import harness
import imaged
import looks
import netns
from harness import wait_for
from lib import new_cluster
from lib.dashboard_command import Dashboard
from lib.ingress import Ingress, make_certificate
from registry import Registry
from secure import run_secure
from test_invitation import HOST, SIBLING, invite, run_browser
from test_secure_pages import GONE, find_other_port, wait_live
from test_services import fill, press

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES]

OWN = "carla.meseta.test"
MARKUP = "<b id=injected>hello</b>"
ASKED = "dialog[open]"
ACTIONS = {name: name.capitalize() + "|release" for name in ("deploy", "edit", "restart", "stop", "start")} | {"rollback": "Rollback"}
HISTORY = """[...document.querySelectorAll('#history .release')].map((row) => [
    ...['.number', '.action', '.outcome', '.author', '.message'].map((part) => row.querySelector(part)?.innerText ?? null),
    ...['.current', '.reason', 'button'].map((part) => row.querySelector(part)?.offsetWidth > 0)])"""
SHOP = """
name: shop
services:
  migrate:
    image: plain
    command: [sh, -c, "echo migrating to ${RELEASE}; test ${RELEASE} != bad"]
    volumes: [data:/state]
  web:
    image: plain
    init: true
    command: [sh, -c, "echo '%s'; echo serving ${RELEASE} >&2; exec busybox httpd -f -p 8000 -h /site"]
    environment: {COLOUR: blue}
    deploy: {replicas: 2}
    volumes: ["data:/state:ro", "./site:/site:ro"]
    healthcheck: {test: [CMD, busybox, "true"], interval: 1s}
    depends_on: {migrate: {condition: service_completed_successfully}}
  worker:
    image: plain
    init: true
    command: [sh, -c, "test ${RELEASE} != crash || { echo cannot reach the database >&2; exit 3; }; echo working; exec sleep 1000"]
volumes: {data: {}}
""" % MARKUP
SITE = SHOP.replace("    deploy:", f"    x-ingress: {{host: {SIBLING}, port: 8000}}\n    deploy:")


@pytest.fixture(scope="module", name="cluster")
def make_cluster():
    with netns.Network():
        # Chromium aborts its requests when an address appears, and each container's link would get one.
        for path in pathlib.Path("/proc/sys/net").glob("ipv6/conf/default/disable_ipv6"):
            path.write_text("1")
        yield from harness.run_cluster()


@pytest.fixture(scope="module", name="certificate")
def make_site_certificate(cluster):
    path = make_certificate(cluster.path("site.pem"), HOST, SIBLING, OWN)
    pathlib.Path(path).chmod(0o644)
    return path


@pytest.fixture(scope="module", name="browser")
def make_browser(certificate):
    """It is in the cluster's network namespace."""
    yield from run_browser(certificate)


@pytest.fixture(scope="module", name="registry")
def make_registry(cluster):
    registry = Registry(cluster.path("registry"))
    try:
        registry.push("plain", "latest", [imaged.make_base()])
        yield registry
    finally:
        registry.close()


@pytest.fixture(scope="module", name="lab")
def make_lab(cluster, registry):
    """bob's stack waits for a larger node, so a deployment of another owner is always under way."""
    for lab in run_secure(cluster):
        new_cluster.found(lab)
        for who in "ann", "bob":
            lab.mesos("admin", "user", "add", who)
        lab.mesos("admin", "project", "create", "team", "bob")
        node = lab.join("agent", address=netns.SUBNET + "1")
        node.start_door()
        node.start_agent(ip=node.address, hostname=node.address, resources="cpus:8;mem:8000;disk:2000", launcher=None, isolation=None,
                         container_limits="mem,pids", docker_registry="http://" + registry.address,
                         launcher_dir=imaged.find_programs(cluster), prefix=lab.prefix)
        lab.wait_for_roster()
        lab.mesos("bob", "secret", "set", "bobs_key", stdin="HUSH")
        deploy(lab, "bob", "1", "--force", text="name: big\nservices: {app: {image: plain, command: [sleep, '9'], mem_limit: 64g}}")
        yield lab


def deploy(lab, who, release, *flags, text=SHOP):
    for name, content in {"compose.yaml": text, ".env": f"RELEASE={release}", "site/index.html": release}.items():
        path = pathlib.Path(lab.home(who), name)
        path.parent.mkdir(exist_ok=True)
        path.write_text(content)
    lab.mesos(who, "app", "deploy", "compose.yaml", *flags, timeout=120)


def open_as(lab, pages, who, view):
    dashboard = Dashboard(lab.cluster, functools.partial(lab.popen, who))
    page = pages(dashboard, "/", width=1360)
    page.expected += GONE
    page.open(dashboard.link)
    wait_live(page, who)
    page.masters.append(find_other_port(page))
    page.open(f"http://{page.masters[1]}/#{view}")
    wait_live(page, who)
    return page


def wait_in(page, selector, *texts):
    for text in texts:
        page.wait_text(text, f"document.querySelector({json.dumps(selector)})", 60)


def wait_column(page, table, column, expected):
    wait_for(lambda: [row[column] for row in page.rows(table)] == expected, 60, lambda: f"{expected} in {page.rows(table)}")


def confirm(page, button, submit, *texts, where=".page-head"):
    press(page, button, where)
    wait_in(page, ASKED, *texts)
    press(page, submit, ASKED)
    page.wait("!document.querySelector('main dialog')", timeout=60)


def find_cut_cells(page, table):
    return page.run(f"[...document.querySelectorAll('{table} td')]"
                    ".filter((td) => td.scrollWidth > td.clientWidth).map((td) => td.innerText)")


def look(page, name):
    """Keeps a picture, wide and on a phone."""
    looks.settle(page)
    looks.check_barriers(page)
    looks.keep(page, name)
    page.resize(390, 780, phone=True)
    looks.settle(page)
    looks.check_width(page)
    looks.keep(page, name + "-phone")
    page.resize(1360, 900)


def tasks_of(lab, app):
    return {task["id"] for task in lab.service.get("/v2/apps" + app)["app"]["tasks"]}


def check_history(lab, page, who, stack, *flags, say=str):
    """The page lists what `mesos app versions` lists. Returns those releases."""
    def read():
        return json.loads(lab.mesos(who, "app", "versions", stack, "-o", "json", *flags))

    def expect():
        return [[say("Release {0}").format(one["number"]), say(ACTIONS[one["action"]]).split("|")[0], say(one["state"].capitalize()),
                 one["author"], one.get("message"), one["isCurrent"], "reason" in one, one["canRollBack"]] for one in read()]

    wait_for(lambda: read()[0]["state"] in ("succeeded", "failed"), 90, read)
    expected = expect()
    wait_for(lambda: page.run(HISTORY) == expected, 30, lambda: f"{expected} in {page.run(HISTORY)}")
    return read()


def check_a_healthy_stack(lab, page):
    wait_in(page, "#state", "Running", "A stack with 3 services", "Owner: ann")
    assert [row[:3] for row in page.rows("#services")] == [
        ["migrate", "Succeeded", "one-time"], ["web", "Running", "2 of 2"], ["worker", "Running", "1 of 1"]]
    assert all(row[3].startswith("plain sha256:") for row in page.rows("#services"))
    assert page.rows("#services")[1][-1] == "128 MB, up to 4 GB"
    wait_in(page, "#volumes", "ann.shop_data", "Ready", "migrate at /state, web at /state (read only)")
    wait_in(page, "#logs", "migrating to 1", MARKUP, "serving 1", "working")
    assert page.text("#logs").count("serving 1") == 2 and page.text("#injected") is None
    assert page.text("#deployment") is None and page.text("#reasons") == "" and "Roll back" not in page.text(".page-head")
    page.wait("document.querySelector('#use-mem path.area')?.getAttribute('d')", "the chart", 60)
    wait_in(page, "#use-mem", "web", "worker", "reserved 384 MB")
    sandbox = lab.cluster.sandbox(lab.agent, lab.service.get("/v2/info")["frameworkId"], min(tasks_of(lab, "/ann/shop/web")))
    errors = pathlib.Path(sandbox, "stderr").read_text()
    assert "healthy: true" in errors and "returned: 0" not in errors  # Only the first passed check leaves a line.
    look(page, "stack")
    page.run("const list = document.querySelector('#logs-of'); list.value = 'worker'; list.dispatchEvent(new Event('change'))")
    page.wait("/^worker\\/\\w+\\s+working$/.test(document.querySelector('.logs').innerText.trim())", timeout=30)


def check_a_service(page):
    page.click("#services a[href='#/apps/ann/shop/web']")
    wait_in(page, "#own-settings", "env.COLOUR", "instances", "intervalSeconds: 1", "containerPath: /state, mode: RO")
    assert [one for one in ("killSelection", "MESOS_MEMBER", "ipProtocol", "privileged", "runtime") if one in page.text("main")] == []
    assert [one for one in ("Strategy", "timeoutSeconds", "shop_default") if one in page.text("#own-settings")] == []
    assert "128 MB, up to 4 GB" in page.text(".facts") and ", only on " in page.rows("#instances")[0][3]
    page.click("#show-logs")
    wait_in(page, "#logs", "serving 1")
    look(page, "stack-service")
    page.click("#defaults summary")
    wait_in(page, "#defaults", "YOUNGEST_FIRST", "unreachableStrategy", "shop_default")
    page.click(".trail a[href='#/group/ann/shop']")


def check_failures_and_rollbacks(lab, page):
    deploy(lab, "ann", "2", "--wait")
    deploy(lab, "ann", "bad")
    wait_in(page, "#reasons [data-service=migrate]", "Failing", "exited with status 1", "migrating to bad")
    wait_in(page, "#state", "Failing")
    look(page, "stack-failed-step")
    wait_in(page, "#newest", "Release 3", "Failed", "migrate: ")

    deploy(lab, "ann", "crash")
    wait_in(page, "#reasons [data-service=worker]", "Failing", "exited with status 3", "cannot reach the database")
    wait_in(page, "#logs", "cannot reach the database")
    assert "Roll back" not in (page.text("#deployment") or "")  # It would return to "bad".
    look(page, "stack-failing")
    press(page, "Roll back", ".page-head")
    wait_in(page, "#differences ins", "migrating to 2")
    looks.check_barriers(page)
    page.picture(looks.PICTURES + "/stack-rollback.png")
    press(page, "Roll it back", ASKED)
    wait_for(lambda: len(lab.service.get("/v2/deployments")) == 1 and "Running" in page.text("#state"), 90, lambda: page.text("main"))
    assert lab.mesos("ann", "app", "exec", "shop/web", "cat", "/site/index.html") == "2"
    check_history(lab, page, "ann", "shop")


def test_a_member_and_her_stack(lab, pages):
    deploy(lab, "ann", "1", "--wait")
    lab.mesos("ann", "secret", "set", "web_key", stdin="HUSH")
    page = open_as(lab, pages, "ann", "/")
    wait_column(page, "#apps", 0, ["ann/shop", "bob/"])
    assert [row[1] for row in page.rows("#apps")] == ["ann", "bob"] and "MESOS_MEMBER" not in page.text("#apps")
    look(page, "stack-apps")
    page.click("#mine")
    wait_column(page, "#apps", 0, ["ann/shop"])
    page.click("#apps .row-link")
    check_a_healthy_stack(lab, page)
    check_a_service(page)
    check_failures_and_rollbacks(lab, page)

    page.click(".tabs a[href='#/secrets']")
    wait_in(page, "#secrets", "web_key", "A file of the stack shop")
    assert page.rows("#secrets")[0][0] == "web_key"
    assert "bobs_key" not in page.text("main") and "HUSH" not in page.text("main")
    look(page, "stack-secrets")
    page.click(".tabs a[href='#/hosts']")
    wait_in(page, "#hosts", "No host name yet", "x-ingress")
    page.run("location.hash = '#/group/ann'")
    wait_column(page, "#apps", 0, ["shop"])
    assert page.text("#changes") is None
    confirm(page, "Delete this group", "Delete this group", "are removed: compose.shop.", "are kept: ann.shop_data")
    wait_for(lambda: "compose." not in lab.mesos("ann", "secret", "list"), 30, "the uploads to go")
    assert "web_key" in lab.mesos("ann", "secret", "list")

    page.click("#to-cluster")
    wait_in(page, "#reserved-disk", "100 MB (5 %) is reserved")
    assert "Log" not in page.text(".tabs").split()
    looks.keep(page, "stack-overview")


def test_a_stack_says_what_it_waits_for(lab, pages):
    page = open_as(lab, pages, "bob", "/group/bob/big")
    wait_in(page, "#reasons", "1 instance waits", "too little memory free", "No agent is large enough")
    look(page, "stack-waiting")


def test_uploads_that_remain_are_named(lab, pages):
    deploy(lab, "bob", "1", text="name: tiny\nservices: {app: {image: plain, deploy: {replicas: 0}, volumes: ['./site:/site:ro']}}")
    page = open_as(lab, pages, "bob", "/group/bob/tiny")
    page.call("Network.setBlockedURLs", urls=["*/page/secrets?owner=*"])
    confirm(page, "Delete", "Delete this stack", "compose.tiny.")
    wait_in(page, "#leftovers", "these secrets of it remain: compose.tiny.")


def test_a_member_sees_her_jobs_first(lab, pages):
    for who in "ann", "bob":
        lab.run(who, "sbatch", "--hold", "--wrap=echo HUSH").check_returncode()
    page = open_as(lab, pages, "ann", "/runs")
    wait_column(page, "#runs", 2, ["ann", "bob"])
    colour = "getComputedStyle(document.querySelector('#mine')).backgroundColor"
    unpressed = page.run(colour)
    page.click("#mine")
    wait_column(page, "#runs", 2, ["ann"])
    page.wait(f"{colour} != {json.dumps(unpressed)}", "the filter to look pressed")
    page.run("location.hash = '#/runs/2'")
    wait_in(page, "#elements", "Is held")
    assert page.text("#command") is None and page.text("#output") is None
    wait_in(page, "main", "belongs to another user")

    lab.run("ann", "sbatch", "--wrap=echo I am $(id -un); exec sleep 1000").check_returncode()
    page.run("location.hash = '#/runs/3'")
    wait_in(page, "#output", "Show the end of slurm-3.out")
    wait_for(lambda: "I am" in lab.run("ann", "cat", "slurm-3.out").stdout, 60, "the output")
    press(page, "Show the end")
    wait_in(page, "#output .logs", "I am ann")
    look(page, "member-job")
    lab.run("ann", "scancel", "3").check_returncode()


def check_a_guests_service(page):
    page.click("#services a[href='#/apps/team/shop/web']")
    wait_in(page, "#own-settings", "env.COLOUR", SIBLING)
    assert "killSelection" not in page.text("main")
    page.click("#show-logs")
    wait_in(page, "#logs", "serving 2")
    page.click(".trail a[href='#/group/team/shop']")


def check_a_guests_jobs(lab, page):
    submit = "bob", "job", "submit", "--project=team", "--image=plain"
    own = lab.mesos(*submit, "--", "sh", "-c", "echo no data >&2; exit 4").strip()
    others = lab.run("ann", "sbatch", "--parsable", "--hold", "--wrap=echo HUSH").stdout.strip()
    page.run("location.hash = '#/runs'")
    wait_in(page, "#runs", "ann")
    assert page.rows("#runs")[0][0] == own
    page.click("#runs .row-link")
    wait_in(page, "#causes", "Exit code 4", "Its last output", "no data")
    wait_in(page, "#output", "no data")
    assert "plain" in page.text("main > .facts") and "exit 4" in page.text("#command")
    look(page, "guest-job")
    inside = lab.mesos(*submit, "--stdout=/tmp/out", "--", "sh", "-c", "echo lost").strip()
    page.run(f"location.hash = '#/runs/{inside}'")
    wait_in(page, "main > .facts", "Completed")
    wait_in(page, "#output", "/tmp/out", "Node")
    assert "srun" not in page.text("#output")  # The node's /tmp/out is another file.
    page.run(f"location.hash = '#/runs/{others}'")
    wait_in(page, "main", "belongs to another user")
    assert "HUSH" not in page.text("main") and page.text(".page-head button") is None


def check_the_example_of_a_guest(lab, page, ingress, certificate):
    def fetch():
        site = f"{OWN}:{ingress.https_port}"
        command = "curl", "-s", "--noproxy", "*", "--cacert", certificate, "--resolve", site + ":127.0.0.1", f"https://{site}/of-the-image"
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout

    press(page, "New app")
    press(page, "See what will change")
    wait_in(page, "#field-ingress-0-host-problem", "must be a DNS name")
    fill(page, "#field-ingress-0-host", OWN)
    press(page, "See what will change")
    press(page, "Start it")
    wait_in(page, "#addresses", "https://" + OWN)
    wait_for(lambda: fetch() == "yes", 60, "the example's site")
    confirm(page, "Delete", "Delete this app")


def test_a_guest_and_her_projects_stack(lab, pages, certificate, registry):
    registry.push("nginx", "1.27", [imaged.make_base()], Entrypoint=["/bin/httpd", "-f", "-p", "80", "-h", "/"])
    ingress = Ingress(lab, certificate=certificate, dashboard=HOST, address="127.0.0.1")
    deploy(lab, "bob", "1", "--project=team", "--wait", text=SITE)
    deploy(lab, "bob", "2", "--project=team", "--wait", text=SITE)
    wait_for(lambda: all("url" in one for one in lab.service.get("/v2/ingress")["hosts"]), 60, lambda: lab.service.get("/v2/ingress"))
    page = pages(types.SimpleNamespace(address=f"{HOST}:{ingress.https_port}"), width=1360, dark=True)
    page.expected += GONE
    page.open(invite(lab, "carla", "--project=team"))
    page.click("#invitation button")
    wait_live(page, "carla")
    page.click("#to-apps")
    wait_in(page, "#apps tr[data-row='0']", "team/shop", "project team")
    assert "bob/" in page.text("#apps") and find_cut_cells(page, "#apps") == []
    check_a_guests_jobs(lab, page)
    page.click("#to-apps")
    check_the_example_of_a_guest(lab, page, ingress, certificate)

    page.click(".tabs a[href='#/hosts']")
    wait_in(page, "#hosts", "/team/shop/web")
    assert [SIBLING, "Ready", "project team", "/team/shop/web"] in [row[:4] for row in page.rows("#hosts")]
    wait_in(page, "#host-messages", SIBLING, "or give clients its CA")
    assert find_cut_cells(page, "#hosts") == []
    look(page, "guest-hosts")
    page.click(".tabs a[href='#/secrets']")
    wait_column(page, "#secrets", 1, ["project team"] * 2)
    page.run("location.hash = '#/group/bob/big'")
    wait_in(page, "main", "bob", "0 of 1")
    assert page.run("document.querySelectorAll('.page-head button, #logs').length") == 0
    page.click(".tabs a[href='#/projects']")
    wait_column(page, "#project-list", 3, ["3 of 3"])
    assert page.rows("#project-list")[0][:3] == ["team", "1", "3"]
    look(page, "guest-projects")
    page.click("#project-list .row-link")
    wait_column(page, "#apps", 0, ["team/shop"])

    page.click("#apps .row-link")
    wait_in(page, "#addresses", f"https://{SIBLING}", "→ web")
    check_a_guests_service(page)
    wait_in(page, "#services", "worker")
    wait_in(page, "#logs", "serving 2")
    before = tasks_of(lab, "/team/shop/web") | tasks_of(lab, "/team/shop/worker")
    confirm(page, "Restart", "Restart", "in the order of their dependencies")
    wait_for(lambda: before.isdisjoint(tasks_of(lab, "/team/shop/web") | tasks_of(lab, "/team/shop/worker")), 90, "new instances")
    page.wait("document.querySelector('#logs').innerText.split('serving 2').length == 5", "the new instances' lines", 60)
    assert [one["author"] for one in check_history(lab, page, "bob", "shop", "--project=team")] == ["carla", "bob", "bob"]
    look(page, "guest-stack")
    confirm(page, "Roll back", "Roll it back", "serving 1", where="#history")
    wait_in(page, "#logs", "serving 1")

    page.click("button.language")
    wait_in(page, "#state", "Uma stack com 3 serviços")
    wait_in(page, "#logs", "serving 1")
    wait_in(page, "#addresses", "Os clientes podem recusar")
    look(page, "guest-stack-pt")
    deploy(lab, "bob", "crash", "--project=team", "--force", text=SITE)
    wait_in(page, "#reasons [data-service=worker]", "status 3", "cannot reach the database")
    look(page, "guest-stack-failing-pt")
    confirm(page, "Apagar", "Apagar esta stack", "compose.shop.", "team.shop_data")
    wait_for(lambda: "compose." not in lab.mesos("bob", "secret", "list", "--project=team"), 30, "the uploads to go")
    page.wait("location.hash == '#/'")
    wait_for(lambda: not lab.service.get("/v2/apps?id=/team/")["apps"], 60, "the services to go")
    assert "team.shop_data" in lab.mesos("admin", "volume", "list")
    page.click("#to-cluster")
    wait_in(page, "#reserved-disk", "MB")
