# SPDX-License-Identifier: Apache-2.0
"""A browser in a secure cluster, by the link of `mesos dashboard`."""

import contextlib
import functools
import http.server
import json
import pathlib
import shutil
import threading

import pytest

import looks
from group import CALM
from harness import wait_for
from lib.dashboard_command import Dashboard
from lib.ingress import Ingress
from secure import UIDS, Laptop
from test_services import fill, press

GONE = ["Failed to load resource", "ERR_"]


def wait_live(page, principal):
    page.wait_text("Live", "document.querySelector('#live')", 60)
    page.wait_text(principal, "document.querySelector('#reader')", 30)


def find_other_port(page):
    return page.run("import('/assets/live.js').then((live) => new URL(live.otherSite.get(), location).host)")


def visit_other_port(page, dashboard):
    """A page at another port of the same machine, as a task could serve one. Returns the cookies that it gets."""
    cookies = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            cookies.append(self.headers.get("Cookie"))
            self.send_response(200)
            self.send_header("Content-Type", "text/html")
            self.end_headers()
            self.wfile.write(b"<link rel=icon href=data:,>a task")

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            page.masters.append("localhost:%d" % server.server_port)
            page.open("http://%s/" % page.masters[-1])
            page.wait_text("a task")
            page.run("fetch('http://%s/v2/apps/mine/restart', {method: 'POST', mode: 'no-cors', credentials: 'include'}).catch(() => 0)"
                     % page.masters[1])
            page.run("location = 'http://%s/meseta/whoami'" % dashboard.address)
            page.wait_text("another site")
        finally:
            server.shutdown()
    return cookies


def test_a_member_uses_both_sites(cluster, secure, pages):
    secure.start(masters=3, services=True, people=("ann",), service_flags={"election_timeout": CALM})
    laptop = Laptop(secure, "ann").login()
    app = {"id": "/mine", "cmd": "echo I am $(id -un); sleep 1000", "cpus": 0.1, "mem": 32, "portDefinitions": [], "user": "ann"}
    wait_for(lambda: secure.request("ann", "POST", "/v2/apps", app, to=secure.service).status in (201, 409), 60, "the app")
    task, = wait_for(lambda: [one for one in secure.request("ann", "GET", "/v2/apps/mine/tasks", to=secure.service).json().get("tasks", [])
                              if one["state"] == "TASK_RUNNING"], 60, "its task")
    dashboard = Dashboard(cluster, laptop.popen)

    page = pages(dashboard, "/")
    page.expected += GONE
    page.wait_text("open the link")
    page.open(dashboard.link)
    wait_live(page, "ann")
    assert page.run("location.href") == "http://%s/" % dashboard.address
    page.masters.append(find_other_port(page))
    assert set(visit_other_port(page, dashboard)) == {None}
    assert len(secure.request("ann", "GET", "/v2/apps/mine/versions", to=secure.service).json()["versions"]) == 1

    page.open("http://%s/" % dashboard.address)
    page.click("#to-members")
    page.wait("document.querySelectorAll('#group .member').length == 3")
    assert page.text(".tabs").split() == ["Masters", "Schedulers"]
    page.run("location.hash = '#/members/people'")
    page.wait_text("Only admins see this list")
    page.click("#to-apps")
    page.wait("location.host == '%s'" % page.masters[1])
    page.wait_text("mine", "document.querySelector('main')", 30)
    wait_live(page, "ann")
    page.run("location.hash = '#/instances/%s'" % task["id"])
    page.click(".links a")
    page.wait_text("I am ann", "document.querySelector('.reader')", 30)

    # Both leaders die, and the browser's address stays.
    wait_for(lambda: sorted(seat["role"] for seat in secure.service.get("/members")["members"]) == ["leader", "voter", "voter"], 60,
             "three services that vote")
    page.run("location.hash = '#/members/services'")
    page.wait("document.querySelectorAll('#group .member.good').length == 3", timeout=30)
    name = secure.request("ann", "GET", "/v2/leader", to=secure.service).json()["leader"]
    next(one.service for one in secure.machines[:3] if name.endswith(":%d" % one.service_port)).kill()
    page.wait("document.querySelector('#live').innerText != 'Live'", "the loss", 30)
    wait_live(page, "ann")
    page.run("location.hash = '#/instances/%s'" % task["id"])
    page.click("#open-shell")
    page.wait("document.querySelector('.terminal input')?.disabled === false", timeout=30)
    fill(page, ".terminal input", "echo $(id -un)-is-in")
    page.run("document.querySelector('.terminal form').requestSubmit()")
    page.wait_text("ann-is-in", "document.querySelector('.terminal .reader')")
    page.click("#to-cluster")
    page.wait("location.host == '%s'" % dashboard.address)
    wait_live(page, "ann")
    secure.leader.kill()
    page.wait("document.querySelector('#live').innerText != 'Live'", "the loss", 30)
    wait_live(page, "ann")

    page.masters.append("signed-out:signed-out@" + dashboard.address)
    page.click("#sign-out")
    page.wait_text("has printed a new link")
    page.open(dashboard.wait_link(2))
    wait_live(page, "ann")
    laptop_id = secure.masters.ask("GET", "/meseta/accounts").json()["laptops"][0]["id"]
    secure.masters.ask("DELETE", "/meseta/accounts?name=ann&laptop=" + laptop_id)
    assert dashboard.wait_end() == 6 and "has removed this laptop" in dashboard.read()
    page.wait("/has ended|revoked/.test(document.body.innerText)", "the end")

    # Without the link, the pages say how to get in.
    page.call("Security.setIgnoreCertificateErrors", ignore=True)
    for daemon in secure.leader, next(one.service for one in secure.machines[:3] if not name.endswith(":%d" % one.service_port)):
        page.masters.append(daemon.address)
        page.open("https://%s/" % daemon.address)
        page.wait("location.host == '%s' && document.body.innerText.includes('run `mesos dashboard`')" % daemon.address)


def check_offers(secure, page, who):
    """Only bob is offered his files and buttons. A member is told that her list of troubles lacks the work of others."""
    for view, text in ("/apps/stuck", "Step 2 of 2"), ("/apps/bobs", "newest"), ("/jobs/bobs", "run.cpus"):
        page.open("http://%s/#%s" % (page.masters[1], view))
        page.wait_text(text, "document.querySelector('main')", 30)
        assert (page.text("#outline") is None) == (who == "bob"), view
        assert who == "bob" or not [one for one in ("Roll back", "Errors", "constraints\n[]") if one in page.text("main")], view
        if who == "bob" and view != "/jobs/bobs":
            page.wait_text("Roll back" if view == "/apps/stuck" else "Errors")
    assert ("and your work" in secure.run(who, "mesos", "status").stdout) == (who != "vic")
    if who == "ann":
        page.open("http://%s/" % page.masters[0])
        page.wait_text("This covers the cluster and your work")
        assert page.text("#troubles.good") is None


def test_the_pages_keep_bobs_secrets(cluster, secure, pages):
    people = ("bob", "ann", "vic")
    secure.start(services=True, people=people)
    app = {"id": "/bobs", "cmd": "echo HUSH; exec sleep 1000", "env": {"A": "HUSH"}, "labels": {"b": "HUSH"}, "cpus": 0.1, "mem": 32,
           "portDefinitions": []}
    wait_for(lambda: secure.request("bob", "POST", "/v2/apps", app, to=secure.service).status in (201, 409), 60, "the app")
    task, = wait_for(lambda: [one for one in secure.service.get("/v2/apps/bobs/tasks")["tasks"] if one["state"] == "TASK_RUNNING"], 60,
                     "its task")
    stuck = {**app, "id": "/stuck", "cpus": 64, "constraints": [["hostname", "UNIQUE"]]}
    assert secure.request("bob", "POST", "/v2/apps", stuck, to=secure.service).status == 201
    job = {"id": "bobs", "run": {"cmd": "true", "cpus": 0.1, "mem": 32, "disk": 0}}
    assert secure.request("bob", "POST", "/v1/jobs", job, to=secure.service).status == 201
    framework = "/frameworks/" + secure.service.get("/v2/info")["frameworkId"]
    output = "/agents/%s/file?path=%s/executors/%s/runs/latest/stdout" % (task["slaveId"], framework, task["id"])
    # The master's site is 0, and the service's 1. Then come the view, and what each of the people sees there.
    views = [(0, "%s/tasks/%s" % (framework, task["id"]), "HUSH", "is not here", task["host"]),
             (0, output, "HUSH", "may only", "a viewer"),
             (0, "/agents/" + task["slaveId"], task["id"], "The tasks of other users are hidden", task["id"]),
             (1, "/apps/bobs", "echo HUSH", task["host"], task["host"]),
             (1, output, "HUSH", "may only", "a viewer")]
    for who in people:
        dashboard = Dashboard(cluster, functools.partial(secure.popen, who))
        page = pages(dashboard, "/")
        page.expected += GONE
        page.open(dashboard.link)
        wait_live(page, who)
        page.masters.append(find_other_port(page))
        for site, view, *texts in views:
            page.open("http://%s/#%s" % (page.masters[site], view))
            page.wait_text(texts[people.index(who)], "document.querySelector('main')", 30)
            assert who == "bob" or "HUSH" not in page.run("document.documentElement.outerHTML"), view
        check_offers(secure, page, who)


def test_a_visitor_at_a_master_learns_how_to_sign_in(secure, browser):
    secure.start(agents=0, people=())
    with contextlib.closing(browser.page()) as page:
        page.call("Security.setIgnoreCertificateErrors", ignore=True)
        page.open("https://%s/" % secure.leader.address)
        page.wait_text("Sign in", "document.querySelector('#signed-out')", 60)
        assert "mesos user invite" in page.text("#signed-out")
        fill(page, "#signed-out input", "my password")
        page.click("#signed-out button")
        page.wait_text("not a whole invitation link")


def test_an_admin_sees_the_members_and_no_member_poses_as_the_service(cluster, secure, pages):
    secure.start(people=("ann",))
    with secure.acting_as("ann"):
        cluster.scheduler(secure.leader, user="ann", name="mine", failover_timeout=600, webui_url="http://%s/" % secure.agent.address,
                          labels={"labels": [{"key": "marathon_state", "value": "mine"}]})
    dashboard = Dashboard(cluster, functools.partial(secure.popen, "admin"))
    page = pages(dashboard, "/")
    page.expected += GONE
    page.open(dashboard.link)
    page.wait("document.querySelector('#frameworks-card .big')?.innerText == '1'", "ann's framework", 60)
    assert secure.leader.get("/dashboard/overview").json()["services"] == []
    page.click("#to-jobs")
    page.wait_text("systemctl enable --now mesos-marathon", "document.querySelector('#no-service')")
    page.run("location.hash = '#/members/people'")
    page.wait("document.querySelectorAll('#people tr[data-row]').length > 0")
    assert ["ann", "Member", "Person", "ann", "–"] in page.rows("#people")
    page.run("location.hash = '#/members/machines'")
    page.wait("document.querySelectorAll('#machines tr[data-row]').length == %d" % len(secure.machines))
    assert {(row[4][-3:], row[5]) for row in page.rows("#machines")} <= {("ago", "Valid"), ("now", "Valid")}
    looks.check_barriers(page)
    looks.keep(page, "members-machines")
    secure.mesos("admin", "user", "remove", "ann")
    secure.wait_for_roster()
    overview = secure.leader.get("/dashboard/overview").json()
    assert overview["services"] == [] and "mine" in secure.leader.get("/frameworks").text


@pytest.mark.skipif(not shutil.which("haproxy"), reason="needs haproxy")
def test_a_drain_names_the_sites_of_a_balancer(cluster, secure, pages):
    secure.start(services=True)
    Ingress(secure)
    site = {"id": "site", "cmd": "exec sleep 1000", "cpus": 0.1, "ingress": [{"host": "localhost", "tls": False}]}
    secure.mesos("admin", "app", "deploy", "-", stdin=json.dumps(site))
    agent, = secure.request("admin", "GET", "/v2/ingress", to=secure.service).json()["balancers"]
    dashboard = Dashboard(cluster, functools.partial(secure.popen, "admin"))
    page = pages(dashboard, dashboard.link.partition(dashboard.address)[2])
    wait_live(page, "master:m1")
    page.masters.append(find_other_port(page))
    page.run(f"location.hash = '#/agents/{agent}'")
    press(page, "Drain")
    press(page, "Drain this agent", "dialog[open]")
    page.wait_text("will be down: localhost", "document.querySelector('#sites')")
    page.click("input[name=downtime]")
    press(page, "Move the apps")
    page.wait_text("Reactivate", timeout=90)


def test_a_member_reads_the_file_of_her_ended_job(cluster, secure, pages):
    secure.start(services=True, people=("ann",))
    secure.wait_for_roster()
    path = cluster.path("ann.out")
    pathlib.Path(path).touch(0o600)
    shutil.chown(path, UIDS["ann"])
    job = {"stdout": path, "run": {"cmd": "echo written by $(id -un)", "cpus": 0.1, "mem": 32}}
    wait_for(lambda: secure.request("ann", "POST", "/v1/runs", job, to=secure.service).status == 201, 60, "the job")
    dashboard = Dashboard(cluster, functools.partial(secure.popen, "ann"))
    page = pages(dashboard, dashboard.link.partition(dashboard.address)[2])
    page.expected.append("404.*files/read")
    wait_live(page, "ann")
    page.masters.append(find_other_port(page))
    page.run("location.hash = '#/runs/1'")
    page.wait_text("srun --nodelist=a1 cat " + path, timeout=60)
    press(page, "Show the end of ann.out")
    page.wait_text("written by ann", "document.querySelector('#output')", 60)
