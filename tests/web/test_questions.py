# SPDX-License-Identifier: Apache-2.0
"""A question names all that it destroys, reads its subject again before it acts, and acts once."""

import contextlib
import pathlib
import select
import signal
import socket
import socketserver
import threading
import time

import pytest

import looks
from bystander import Bystander
from harness import get, make_task, wait_for
from marathon_service import Marathon
from runs import act, elements, submit, wait_ended
from test_newer import ASKED, IDLE, JOB, POD
from test_services import fill, press

CHANGED = "Things have changed."
VOLUME = {"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}
DB = {**IDLE, "id": "/shop/db", "container": {"type": "MESOS", "volumes": [VOLUME]}}


@pytest.fixture
def marathon(cluster, master, agent):
    return Marathon(cluster, master, mesos_role="shop").start()


def test_a_deletion_names_all_that_goes(marathon, pages):
    marathon.change("POST", "/v2/apps", {**IDLE, "id": "/shop/web"}, status=201)
    page = pages(marathon, "/#/group/shop")
    press(page, "Delete this group")
    page.wait_text("/shop/web", "document.querySelector('#group-apps')")
    assert page.text("#lost-volumes") is None
    marathon.change("POST", "/v2/apps", DB, status=201)
    press(page, "Delete this group", ASKED)
    page.wait_text(CHANGED)
    assert "/shop/db" in page.text("#group-apps") and "/shop/db (data)" in page.text("#lost-volumes")
    page.run("""const real = window.fetch; // nothing can be read
        window.fetch = (url, options) => (options?.method ? real(url, options) : Promise.reject(new TypeError())); 0""")
    press(page, "Delete this group", ASKED)
    page.wait_text("not reached", "document.querySelector('dialog[open]')")
    assert len(marathon.get("/v2/apps")["apps"]) == 2

    mounted = {**POD["containers"][0], "volumeMounts": [{"name": "store", "mountPath": "store"}]}
    pod = {**POD, "containers": [mounted], "volumes": [{"name": "store", "persistent": {"size": 10}}]}
    assert marathon.ask("POST", "/v2/pods", pod).status == 201
    for view, volume in ("apps/shop/db", "/shop/db (data)"), ("pods/pair", "/pair (store)"):
        page = pages(marathon, "/#/" + view)
        press(page, "Delete")
        page.wait_text(volume, "document.querySelector('#lost-volumes')")

    marathon.ask("POST", "/v2/apps", {**IDLE, "id": "/huge", "cpus": 999, "instances": 1})
    page = pages(marathon, "/#/apps/huge")
    press(page, "Roll back")
    page.wait_text("are deleted: /huge", "document.querySelector('#made')")


def test_a_question_is_asked_anew_after_a_change(marathon, pages):
    marathon.change("POST", "/v2/apps", IDLE, status=201)
    page = pages(marathon, "/#/apps/e")
    press(page, "Scale")
    fill(page, ASKED + " input", "1")
    marathon.change("PUT", "/v2/apps/e", {"instances": 2})
    press(page, "Scale", ASKED)
    page.wait_text(CHANGED)
    assert "set to 2 now" in page.text(ASKED) and marathon.get("/v2/apps/e")["app"]["instances"] == 2
    press(page, "Scale", ASKED)
    wait_for(lambda: marathon.get("/v2/apps/e")["app"]["instances"] == 1)

    assert marathon.ask("POST", "/v1/scheduled-jobs", JOB).status == 201
    page = pages(marathon, "/#/jobs/tick")
    press(page, "Run now")
    page.wait_text("sleep 600", "document.querySelector('dialog[open]')")
    assert marathon.ask("PUT", "/v1/scheduled-jobs/tick", {**JOB, "run": {**JOB["run"], "cmd": "sleep 601"}}).status == 200
    press(page, "Run it", ASKED)
    page.wait_text(CHANGED)
    assert "sleep 601" in page.text(ASKED) and marathon.get("/v1/jobs/tick/runs") == []

    run = {"array": "1-2", "hold": True, "run": {"cmd": "false", "cpus": 0.1, "mem": 32}}
    path = "/v1/runs/%d" % marathon.ask("POST", "/v1/runs", run).json()["number"]

    def fail(index):
        assert marathon.ask("POST", path + "/actions/release", {"indices": str(index)}).status == 200
        wait_for(lambda: marathon.get(path)["counts"].get("FAILED") == index)

    fail(1)
    page = pages(marathon, "/#" + path.removeprefix("/v1"))
    press(page, "Run failed again")
    page.wait_text("1_1 (failed at")
    fail(2)
    press(page, "Run them again", ASKED)
    page.wait("!document.querySelector('main dialog')")
    assert [one.get("attempt", 0) for one in elements(marathon, 1)] == [1, 0]


def asks_anew(page, button):
    press(page, button, ASKED)
    page.wait_text(CHANGED)


def test_a_deletion_spares_what_was_made_anew(marathon, pages):
    assert marathon.ask("POST", "/v1/scheduled-jobs", JOB).status == 201
    page = pages(marathon, "/#/jobs/tick")
    page.expected = ["404"]
    press(page, "Delete")
    page.wait_text("No run is active.")
    assert marathon.ask("DELETE", "/v1/jobs/tick").status == 200
    assert marathon.ask("POST", "/v1/scheduled-jobs", {**JOB, "description": "another"}).status == 201
    asks_anew(page, "Delete this cron job")
    run = marathon.ask("POST", "/v1/jobs/tick/runs").json()["id"]
    press(page, "Delete this cron job", ASKED)
    page.wait_text(run, "document.querySelector('#active-runs')")
    press(page, "Cancel", ASKED)
    assert marathon.ask("POST", "/v1/jobs", {"id": "next", "run": JOB["run"], "dependencies": [{"id": "tick"}]}).status == 201
    press(page, "Run now")
    page.wait_text("next", "document.querySelector('#followers')")  # The cancelled dialog may still be there, with its active runs.
    page.wait_text(run, "document.querySelector('#active-runs')")

    marathon.change("POST", "/v2/apps", DB, status=201)
    questions = [("apps/shop/db", "Delete", "Delete this app"), ("apps/shop/db", "Restart", "Restart"),
                 ("group/shop", "Delete this group", "Delete this group")]
    for view, button, confirmation in questions:
        page = pages(marathon, "/#/" + view)
        page.expected = ["404"]
        press(page, button)
        page.wait_text("last changed at", "document.querySelector('dialog[open]')")
        page.run("Object.defineProperty(document, 'hidden', {value: true}); 0")  # the page reads nothing by itself
        marathon.change("DELETE", "/v2/apps/shop/db")
        marathon.change("POST", "/v2/apps", DB, status=201)
        asks_anew(page, confirmation)
    assert len(marathon.get("/v2/apps")["apps"]) == 1


# Holds the page's next change back until `proceed()`. The page has read its subject by then.
HOLD = """const real = window.fetch;
    window.fetch = async (url, options) => {
      if (options?.method && !String(url).includes('plan=true') && !window.proceed) await new Promise((done) => { window.proceed = done; });
      return real(url, options);
    }; 0"""


@pytest.mark.parametrize("view, button, confirmation", [
    ("apps/shop/web", "Delete", "Delete this app"), ("group/shop", "Delete this group", "Delete this group"),
    ("pods/pair", "Delete", "Delete this pod"), ("pods/pair", "Edit", "Change it"), ("edit/shop/web", "See what will change", "Change it")])
def test_a_change_between_the_check_and_the_request_is_not_missed(marathon, pages, view, button, confirmation):
    marathon.change("POST", "/v2/apps", {**IDLE, "id": "/shop/web"}, status=201)
    assert marathon.ask("POST", "/v2/pods", POD).status == 201
    path, definition = ("/v2/pods/pair", POD) if "pods" in view else ("/v2/apps/shop/web", {})
    page = pages(marathon, "/#/" + view)
    page.expected = ["412"]
    press(page, button)
    page.run(HOLD)
    press(page, confirmation, "#review" if "edit" in view else ASKED)
    page.wait("!!window.proceed")
    assert marathon.ask("PUT", path + "?force=true", {**definition, "labels": {"by": "another"}}).status == 200
    page.run("proceed()")
    page.wait_text("another" if confirmation == "Change it" else CHANGED)
    now = marathon.get(path)
    assert now.get("app", now)["labels"] == {"by": "another"}


def test_a_rollback_names_an_app_that_was_made_anew(cluster, marathon, pages):
    gate = cluster.path("gate")
    slow = {**IDLE, "instances": 1, "cmd": "trap '' TERM; touch %s.up; until test -e %s; do sleep 0.2; done" % (gate, gate),
            "taskKillGracePeriodSeconds": 600}
    marathon.change("POST", "/v2/apps", slow, status=201)
    wait_for(pathlib.Path(gate + ".up").exists)
    deletion = marathon.ask("DELETE", "/v2/apps/e").json()["deploymentId"]
    assert marathon.ask("POST", "/v2/apps?force=true", {**IDLE, "instances": 1, "cpus": 999}).status == 201
    assert marathon.ask("DELETE", "/v2/deployments/" + deletion).status == 404 and marathon.get("/v2/apps/e")["app"]["cpus"] == 999
    page = pages(marathon, "/#/deployments")
    press(page, "Roll back")
    page.wait_text("are deleted: /e", "document.querySelector('#made')")
    pathlib.Path(gate).touch()


def test_run_now_asks_anew_after_a_run_that_has_ended(marathon, pages):
    assert marathon.ask("POST", "/v1/jobs", {"id": "pay", "run": {**JOB["run"], "cmd": "true"}}).status == 201
    page = pages(marathon, "/#/jobs/pay")
    press(page, "Run now")
    page.wait_text("true", "document.querySelector('dialog[open]')")

    def read():
        job = marathon.get("/v1/jobs/pay?embed=activeRuns&embed=historySummary")
        return job["historySummary"]["successCount"], job["activeRuns"]

    assert marathon.ask("POST", "/v1/jobs/pay/runs").status == 201
    wait_for(lambda: read() == (1, []))
    asks_anew(page, "Run it")
    assert read() == (1, []) and page.text("#last-run time") and "A run has begun or ended" in page.text(ASKED)
    press(page, "Run it", ASKED)
    wait_for(lambda: read() == (2, []))


def test_the_questions_about_a_deletion_under_way(cluster, marathon, pages):
    gate = cluster.path("gate")
    command = "test -e %s && exec sleep 1000; trap '' TERM; touch data/up; until test -e %s; do sleep 0.2; done" % (gate, gate)
    slow = {**DB, "instances": 1, "cmd": command, "taskKillGracePeriodSeconds": 600,
            "healthChecks": [{"protocol": "COMMAND", "command": {"value": "test -e data/up"}, "intervalSeconds": 1}]}
    marathon.change("POST", "/v2/apps", slow, status=201)
    assert marathon.ask("DELETE", "/v2/apps/shop/db").status == 200
    page = pages(marathon, "/#/deployments")
    page.wait_text("Delete /shop/db")
    press(page, "Stop here")
    page.wait_text("are destroyed, with their data: /shop/db", "document.querySelector('#deleted')")
    assert "keep their new definitions" not in page.text(ASKED)
    press(page, "Cancel", ASKED)
    page.wait("!document.querySelector('main dialog')")
    press(page, "Roll back")
    page.wait_text("come back: /shop/db", "document.querySelector('#deleted')")
    press(page, "Roll it back", ASKED)
    wait_for(lambda: len(marathon.get("/v2/apps")["apps"]) == 1)
    pathlib.Path(gate).touch()
    wait_for(lambda: marathon.get("/v2/deployments") == [], timeout=60, what="a healthy instance, which needs the old data")


def test_the_questions_of_a_run_name_elements_and_followers(marathon, pages):
    first = submit(marathon, "true", array="0-1", begin=2**42)
    act(marathon, first, "hold", indices="1")
    second = submit(marathon, "true", name="second", after=[{"run": first}])
    submit(marathon, "true", name="third", after=[{"run": second}])
    page = pages(marathon, "/#/runs/%d" % first)
    press(page, "Release")
    page.wait_text("1_1 (Is held)", "document.querySelector('#asked-elements')")
    act(marathon, first, "hold", indices="0")
    press(page, "Release", ASKED)
    page.wait("!document.querySelector('main dialog')")
    assert [one["reason"] == "Held" for one in elements(marathon, first)] == [True, False]
    press(page, "Cancel the job")
    page.wait_text("3 (second), 4 (third)", "document.querySelector('#lost-runs')")
    submit(marathon, "true", name="tidy", afterAny=True, after=[{"run": first}, {"run": first, "on": "failure"}])
    asks_anew(page, "Cancel the job")
    assert "5 (tidy)" in page.text("#freed-runs") and "tidy" not in page.text("#lost-runs")
    press(page, "Cancel the job", ASKED)
    press(page, "Run all again")
    page.wait_text("stay cancelled: 3 (second), 4 (third)")

    failing = submit(marathon, "false")
    wait_ended(marathon, failing)
    page = pages(marathon, "/#/runs/%d" % failing)
    press(page, "Run again")
    page.wait_text("(failed at")
    page.run("Object.defineProperty(document, 'hidden', {value: true}); 0")
    act(marathon, failing, "requeue")
    wait_ended(marathon, failing)
    asks_anew(page, "Run them again")
    assert elements(marathon, failing)[0]["attempt"] == 1


def test_the_masters_questions_name_the_work_that_ends(master, marathon, pages):
    containers = [{**POD["containers"][0], "name": name} for name in ("main", "side")]
    assert marathon.ask("POST", "/v2/pods", {**POD, "scaling": {"kind": "fixed", "instances": 1}, "containers": containers}).status == 201

    def running():
        return get(master.address, "/dashboard/tasks?place=active&state=TASK_RUNNING").json()["rows"]

    wait_for(lambda: len(running()) == 2)
    side, = [task for task in running() if task["name"] == "side"]
    page = pages(master, "/#/frameworks/%(framework_id)s/tasks/%(id)s" % side)
    press(page, "Kill")
    page.wait_text("main", "document.querySelector('#victims')")
    assert page.text("#ask-title") == "Kill side of the pod /pair?"
    page.run("location.hash = '#/frameworks/%(framework_id)s'" % side)
    press(page, "Tear down")
    page.wait_text("/pair", "document.querySelector('#victims')")
    assert "takes a new id" in page.text("#of-service")
    page.run("location.hash = '#/agents/%(agent_id)s'" % side)
    press(page, "Drain")
    page.wait_text("/pair", "document.querySelector('#victims')")
    submit(marathon, "sleep 1000", name="early")
    marathon.change("POST", "/v2/apps", {**IDLE, "instances": 1}, status=201)
    wait_for(lambda: len(running()) == 4)
    asks_anew(page, "Drain this agent")
    assert "/e, /pair" in page.text("#victims") and "Job 1 (early)" in page.text("#victims")
    act(marathon, 1, "cancel")
    assert marathon.ask("POST", "/v1/scheduled-jobs", JOB).status == 201
    assert marathon.ask("POST", "/v1/jobs/tick/runs").status == 201
    wait_for(lambda: any(task["id"].startswith("tick") for task in running()))
    page.click(ASKED + " input[name=now]")
    press(page, "Drain this agent", ASKED)
    wait_for(lambda: running() == [])


def begin_drain(master, marathon, pages, agent):
    page = pages(master, "/#/agents/" + agent)
    page.masters.append(marathon.address)
    press(page, "Drain")
    page.wait_text("/e", "document.querySelector('#victims')")
    press(page, "Drain this agent", ASKED)
    return page


def is_drained(master, agent):
    return get(master.address, "/dashboard/agent?id=" + agent).json()["state"] in ("draining", "drained")


def test_a_drain_moves_the_apps_first(cluster, master, marathon, pages):
    check = {"protocol": "COMMAND", "command": {"value": "true"}, "intervalSeconds": 1}
    marathon.change("POST", "/v2/apps", {**IDLE, "instances": 1, "healthChecks": [check]}, status=201)
    old, = marathon.tasks("e")
    page = begin_drain(master, marathon, pages, old["slaveId"])
    press(page, "Move the apps")
    page.wait_text("Cannot move", "document.querySelector('#moves')")
    looks.check_barriers(page)
    looks.keep(page, "drain")
    assert not is_drained(master, old["slaveId"]) and [task["id"] for task in marathon.tasks("e")] == [old["id"]]
    cluster.start_agent(master)
    wait_for(lambda: is_drained(master, old["slaveId"]), 60)
    new, = marathon.tasks("e")
    assert new["slaveId"] != old["slaveId"] and new["healthCheckResults"][0]["alive"]
    page.wait_text("Reactivate")

    # A link alone drains nothing.
    page = pages(master, "/#/agents/%s?moved=1" % new["slaveId"])
    page.wait_text("/e", "document.querySelector('#victims')")
    assert not is_drained(master, new["slaveId"]) and not page.run("document.querySelector('input[name=now]').checked")


def test_a_maintenance_window_stops_a_drain(cluster, master, agent, marathon, pages):
    marathon.change("POST", "/v2/apps", {**IDLE, "instances": 1}, status=201)
    old, = marathon.tasks("e")
    cluster.start_agent(master, hostname="other")
    window = {"machine_ids": [{"hostname": agent.state()["hostname"], "ip": "127.0.0.1"}],
              "unavailability": {"start": {"nanoseconds": time.time_ns() + 7200 * 10**9}}}
    assert master.post("/maintenance/schedule", {"windows": [window]}).status == 200
    page = begin_drain(master, marathon, pages, old["slaveId"])
    page.wait_text("A node with a maintenance window cannot be drained")
    assert [task["id"] for task in marathon.tasks("e")] == [old["id"]]

    # The window comes while the apps move, so the master refuses.
    assert master.post("/maintenance/schedule", {}).status == 200
    press(page, "Drain this agent", ASKED)
    page.wait_text("Move the apps off")
    assert master.post("/maintenance/schedule", {"windows": [window]}).status == 200
    page.expected = ["400"]
    press(page, "Move the apps")
    page.wait_text("is part of a maintenance schedule", "document.querySelector('dialog[open]')", 60)
    assert not page.run("document.querySelector('input[name=now]').checked")


def test_a_drain_stops_at_an_app_that_its_volume_binds(master, marathon, pages):
    marathon.change("POST", "/v2/apps", {**DB, "id": "/e", "instances": 1}, status=201)
    agent = marathon.tasks("e")[0]["slaveId"]
    page = begin_drain(master, marathon, pages, agent)
    press(page, "Move the apps")
    page.wait_text("an app would have too few instances")
    wait_for(lambda: marathon.ask("GET", "/v2/drains/" + agent).status == 404)
    assert not is_drained(master, agent)
    page.click("input[name=downtime]")
    press(page, "Move the apps")
    wait_for(lambda: is_drained(master, agent))


def test_a_drain_names_each_framework_beside_many_runs(cluster, master, marathon, pages):
    for _ in range(11):
        submit(marathon, "sleep 1000")
    wait_for(lambda: len(get(master.address, "/dashboard/tasks?place=active").json()["rows"]) == 11)
    agent, = get(master.address, "/slaves").json()["slaves"]
    page = pages(master, "/#/agents/%(id)s" % agent)
    press(page, "Drain")
    page.wait_text("and 1 more", "document.querySelector('#victims')")
    bystander = Bystander(cluster, master)
    asks_anew(page, "Drain this agent")
    assert "frameworks are hit: bystander" in page.text("#victims")
    page.run("""const real = window.fetch; // a thousand tasks more have come
        window.fetch = async (url, ...rest) => {
          const answer = await real(url, ...rest);
          return String(url).includes('limit=1000') ? Response.json({...await answer.json(), matched: 1012}) : answer;
        }; 0""")
    press(page, "Drain this agent", ASKED)
    page.wait_text("not listed are hit too", "document.querySelector('#victims')")
    bystander.check()


def test_a_teardown_names_unreachable_work(cluster, pages):
    master = cluster.start_master(agent_ping_timeout="1secs", max_agent_ping_timeouts=2)
    agent = cluster.start_agent(master)
    marathon = Marathon(cluster, master).start()
    marathon.change("POST", "/v2/apps", {**IDLE, "instances": 1}, status=201)
    agent.process.send_signal(signal.SIGSTOP)
    try:
        task, = wait_for(lambda: get(master.address, "/dashboard/tasks?place=unreachable").json()["rows"], 30)
        page = pages(master, "/#/frameworks/%(framework_id)s" % task)
        press(page, "Tear down")
        page.wait_text("are hit: /e", "document.querySelector('#victims')")
    finally:
        agent.process.send_signal(signal.SIGCONT)


def test_a_run_between_two_tries_is_not_running(marathon, pages):
    run = {**JOB["run"], "cmd": "false", "restart": {"policy": "ON_FAILURE", "delaySeconds": 600}}
    assert marathon.ask("POST", "/v1/jobs", {"id": "again", "run": run}).status == 201
    marathon.ask("POST", "/v1/jobs/again/runs")
    wait_for(lambda: any(task.get("completedAt") for task in marathon.get("/v1/jobs/again/runs")[0]["tasks"]))
    page = pages(marathon, "/#/jobs")
    page.wait_text("again")
    assert "1" not in page.run("[...document.querySelectorAll('tbody td')].map((cell) => cell.innerText.trim())")


class Relay(socketserver.ThreadingTCPServer):
    """Passes requests on to the service. In place of the next `losses` answers to a POST, it closes the connection."""

    daemon_threads = True

    def __init__(self, service):
        super().__init__(("127.0.0.1", 0), None)
        host, port = service.address.rsplit(":", 1)
        self.service = host, int(port)
        self.address = "127.0.0.1:%d" % self.server_address[1]
        self.losses = 0
        self.posts = 0
        self.delay = 0  # seconds before it closes the connection

    def finish_request(self, client, _):
        is_post = False
        with contextlib.suppress(OSError), socket.create_connection(self.service) as service:
            while True:
                source = select.select([client, service], [], [])[0][0]
                data = source.recv(65536)
                if not data:
                    return
                if source is client and data.startswith((b"GET ", b"POST ")):
                    is_post = data.startswith(b"POST ")
                    self.posts += is_post
                if source is service and is_post and self.losses > 0:
                    self.losses -= 1
                    time.sleep(self.delay)
                    return
                (service if source is client else client).sendall(data)


@contextlib.contextmanager
def run_relay(daemon):
    with Relay(daemon) as one:
        threading.Thread(target=one.serve_forever, daemon=True).start()
        try:
            yield one
        finally:
            one.shutdown()


@pytest.fixture
def relay(marathon):
    with run_relay(marathon) as one:
        yield one


@pytest.mark.parametrize("subject, questions", [
    ("agents/%(agent_id)s", [("Deactivate", "Deactivate this agent"), ("Reactivate", "Reactivate this agent"),
                             ("Drain", "Drain this agent")]),
    ("frameworks/%(framework_id)s/tasks/%(id)s", [("Kill", "Kill this task")]),
    ("frameworks/%(framework_id)s", [("Tear down", "End this framework")])], ids=["agent", "task", "framework"])
def test_a_resent_call_of_the_master_shows_no_error(master, agent, scheduler, pages, subject, questions):
    scheduler.launch(scheduler.take_offer(), [make_task("sleep 1000", task_id="held")])
    scheduler.wait_update("held", "TASK_RUNNING")
    task, = get(master.address, "/dashboard/tasks?place=active").json()["rows"]
    with run_relay(master) as relay:
        page = pages(relay, "/#/" + subject % task)
        page.expected = ["ERR_", "40[049]"]
        page.wait("!!document.querySelector('main h1')")
        page.run("window.errors = []; new MutationObserver(() => errors.push(...[...document.querySelectorAll('dialog [role=alert]')]"
                 ".map((one) => one.innerText))).observe(document, {subtree: true, childList: true})")
        for button, confirmation in questions:
            press(page, button)
            page.run("Object.defineProperty(document, 'hidden', {value: true, configurable: true}); 0")  # no event closes the dialog
            relay.losses, relay.posts, relay.delay = 1, 0, 2
            press(page, confirmation, ASKED)
            page.wait("errors.length > 0 || !document.querySelector('main dialog')")
            assert page.run("errors") == []
            wait_for(lambda: relay.posts == 2)
            page.run("delete document.hidden; document.dispatchEvent(new Event('visibilitychange'))")


def test_a_click_starts_one_run_though_answers_are_lost(marathon, relay, pages):
    assert marathon.ask("POST", "/v1/scheduled-jobs", JOB).status == 201
    page = pages(relay, "/#/jobs/tick")
    page.expected = ["ERR_"]
    press(page, "Run now")
    relay.losses = 1
    press(page, "Run it", ASKED)
    page.wait("!document.querySelector('main dialog')")
    assert relay.posts == 2 and len(marathon.get("/v1/jobs/tick/runs")) == 1
    press(page, "Run now")
    relay.losses = 100
    press(page, "Run it", ASKED)
    page.wait_text("It is not known whether this was done")
    assert len(marathon.get("/v1/jobs/tick/runs")) == 2
