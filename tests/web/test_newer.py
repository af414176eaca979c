# SPDX-License-Identifier: Apache-2.0
"""Things change while a question or an editor is open. The question stays with its subject, and the editor overwrites nothing unseen."""

import json

import pytest

from harness import post, wait_for
from marathon_service import Marathon
from test_services import fill, press

ASKED = "dialog[open]"
IDLE = {"id": "/e", "cmd": "sleep 1001", "cpus": 0.1, "mem": 32, "instances": 0}
JOB = {"id": "tick", "run": {"cmd": "sleep 600", "cpus": 0.01, "mem": 32, "disk": 0}, "schedules": [{"id": "n", "cron": "0 3 1 1 *"}]}
POD = {"id": "/pair", "scaling": {"kind": "fixed", "instances": 0},
       "containers": [{"name": "one", "exec": {"command": {"shell": "sleep 600"}}, "resources": {"cpus": 0.1, "mem": 16}}]}


@pytest.fixture
def marathon(cluster, master, agent):
    return Marathon(cluster, master).start()


def test_a_question_stays_with_its_run(marathon, pages):
    assert marathon.ask("POST", "/v1/scheduled-jobs", JOB).status == 201
    clicked = marathon.ask("POST", "/v1/jobs/tick/runs").json()["id"]
    page = pages(marathon, "/#/jobs/tick")
    press(page, "Stop", "#runs tbody")
    page.wait_text(clicked, "document.querySelector('#ask-title')")
    newer = marathon.ask("POST", "/v1/jobs/tick/runs").json()["id"]
    page.wait_text(newer, "document.querySelector('#runs tr[data-row]')")
    assert clicked in page.text("#ask-title") and page.run("document.querySelector('dialog[open]').matches(':modal')")
    press(page, "Stop it", ASKED)
    wait_for(lambda: [run["id"] for run in marathon.get("/v1/jobs/tick/runs")] == [newer], what="the end of the clicked run")


def test_a_question_ends_with_its_deployment(marathon, pages):
    stuck = {**IDLE, "cpus": 999, "instances": 1}
    marathon.ask("POST", "/v2/apps", stuck)
    page = pages(marathon, "/#/apps/e")
    press(page, "Roll back")
    page.wait_text("/e", "document.querySelector('#ask-title')")
    newer = marathon.ask("PUT", "/v2/apps/e?force=true", {**stuck, "cmd": "sleep 1002", "instances": 2}).json()["deploymentId"]
    page.wait("!!document.querySelector('[data-id=\"%s\"]')" % newer)
    assert page.text(ASKED) is None


def test_an_apps_editor_shows_a_newer_definition(marathon, pages):
    marathon.change("POST", "/v2/apps", IDLE, status=201)
    page = pages(marathon, "/#/edit/e")
    fill(page, "#field-mem", "48")
    marathon.change("PUT", "/v2/apps/e", {"cmd": "sleep 1002"})
    press(page, "See what will change")
    page.wait_text("sleep 1002", "document.querySelector('#newer')")
    assert "sleep 1002" in page.text("#review .changes")
    page.click("#apply")  # without the tick
    page.click("#newer input")
    marathon.change("PUT", "/v2/apps/e", {"cmd": "sleep 1003"})
    press(page, "Change it")
    page.wait_text("sleep 1003", "document.querySelector('#newer')")
    assert marathon.get("/v2/apps/e")["app"]["mem"] == 32 and not page.run("document.querySelector('#newer input').checked")
    page.click("#newer input")
    press(page, "Change it")
    page.wait("location.hash == '#/apps/e'")
    assert marathon.get("/v2/apps/e")["app"]["mem"] == 48


def test_the_editors_of_jobs_and_pods_show_a_newer_definition(marathon, pages):
    cases = [("jobs/tick", "/v1/scheduled-jobs", "/v1/jobs/tick", JOB), ("pods/pair", "/v2/pods", "/v2/pods/pair", POD)]
    for view, kind, path, first in cases:
        def saying(command, first=first):
            return json.loads(json.dumps(first).replace("sleep 600", command))

        def save(page, command):
            fill(page, ASKED + " textarea", json.dumps(saying(command)))
            press(page, "Change it", ASKED)

        assert marathon.ask("POST", kind, first).status == 201
        page = pages(marathon, "/#/" + view)
        press(page, "Edit")
        assert page.text("#outline") is None
        save(page, "sleep 601")
        page.wait_text("sleep 601", "document.querySelector('#configuration')")
        page.wait("!document.querySelector('dialog[open]')")
        press(page, "Edit")
        page.wait("!!document.querySelector('dialog[open]')")
        assert marathon.ask("PUT", path + "?force=true" if first is POD else kind + "/tick", saying("sleep 602")).status == 200
        save(page, "sleep 603")
        page.wait_text("sleep 602", "document.querySelector('#newer')")
        press(page, "Change it", ASKED)  # without the tick
        assert "sleep 602" in json.dumps(marathon.get(path))
        page.click("#newer input")
        press(page, "Change it", ASKED)
        page.wait_text("sleep 603", "document.querySelector('#configuration')")


def test_a_quota_is_not_replaced_unseen(master, pages):
    limits = {"mem": {"value": 512.0}}
    page = pages(master, "/#/roles")
    press(page, "Set a quota")
    fill(page, ASKED + " input", "eng")
    fill(page, "[aria-label='At most: CPUs']", "2")
    update = {"quota_configs": [{"role": "eng", "limits": limits}]}
    assert post(master.address, "/api/v1", {"type": "UPDATE_QUOTA", "update_quota": update}).status == 200
    press(page, "Save", ASKED)
    page.wait_text("has other values")
    fill(page, "[aria-label='At most: CPUs']", "2")
    press(page, "Save", ASKED)
    page.wait("!document.querySelector('dialog[open]')")
    quota, = post(master.address, "/api/v1", {"type": "GET_QUOTA"}).json()["get_quota"]["status"]["configs"]
    assert quota["limits"] == {**limits, "cpus": {"value": 2.0}}


def test_a_quota_is_saved_under_a_corrected_name(master, pages):
    config = {"role": "eng", "limits": {"mem": {"value": 512.0}}}
    assert post(master.address, "/api/v1", {"type": "UPDATE_QUOTA", "update_quota": {"quota_configs": [config]}}).status == 200
    page = pages(master, "/#/roles")
    press(page, "Set a quota")
    fill(page, ASKED + " input", "eng")
    fill(page, "[aria-label='At most: CPUs']", "2")
    press(page, "Save", ASKED)
    page.wait_text("has other values")
    fill(page, ASKED + " input", "eng2")
    press(page, "Save", ASKED)
    page.wait("!document.querySelector('dialog[open]')")
    configs = post(master.address, "/api/v1", {"type": "GET_QUOTA"}).json()["get_quota"]["status"]["configs"]
    assert {one["role"]: one["limits"] for one in configs} == {"eng": config["limits"], "eng2": config["limits"]}


def test_a_group_goes_only_with_the_pods_that_were_named(marathon, pages):
    marathon.change("POST", "/v2/apps", {**IDLE, "id": "/shop/web"}, status=201)
    for name in "/shop/db", "/shopping":
        assert marathon.ask("POST", "/v2/pods", {**POD, "id": name}).status == 201
    page = pages(marathon, "/#/group/shop")
    press(page, "Delete this group")
    page.wait_text("/shop/db", "document.querySelector('#group-pods')")
    assert "/shopping" not in page.text(ASKED)
    assert marathon.ask("POST", "/v2/pods", {**POD, "id": "/shop/late"}).status == 201
    wait_for(lambda: marathon.get("/v2/deployments") == [])
    press(page, "Delete this group", ASKED)
    page.wait_text("/shop/late", "document.querySelector('#group-pods')")
    assert len(marathon.get("/v2/pods")) == 3
    page.expected = ["404.*/shop/"]  # the page asks for what has changed
    press(page, "Delete this group", ASKED)
    wait_for(lambda: [pod["id"] for pod in marathon.get("/v2/pods")] == ["/shopping"])


def test_an_editor_refuses_another_id(marathon, pages):
    marathon.change("POST", "/v2/apps", IDLE, status=201)
    page = pages(marathon, "/#/edit/e")
    fill(page, "[data-json]", json.dumps({**IDLE, "id": "/copy"}))
    press(page, "See what will change")
    page.wait_text("The id must stay /e.")
    assert page.text("#review") is None
    assert marathon.ask("POST", "/v1/scheduled-jobs", JOB).status == 201
    page = pages(marathon, "/#/jobs/tick")
    press(page, "Edit")
    fill(page, ASKED + " textarea", json.dumps({**JOB, "id": "copy", "run": {**JOB["run"], "cmd": "true"}}))
    press(page, "Change it", ASKED)
    page.wait_text("The id must stay tick.")
    assert marathon.get("/v1/jobs/tick")["run"]["cmd"] == "sleep 600"


def test_a_late_preview_of_an_earlier_text_is_not_shown(marathon, pages):
    marathon.change("POST", "/v2/apps", IDLE, status=201)
    page = pages(marathon, "/#/edit/e")
    fill(page, "#field-instances", "1")
    page.run("""(() => { // a slow link
        const real = window.fetch;
        const gate = new Promise((resolve) => { window.letPass = resolve; });
        window.fetch = (url, ...rest) => (String(url).includes('plan=true') ? gate.then(() => real(url, ...rest)) : real(url, ...rest));
    })()""")
    press(page, "See what will change")
    page.wait("document.querySelector('.edit [type=submit]').disabled")
    fill(page, "#field-mem", "48")
    page.run("window.letPass()")
    page.wait("!document.querySelector('.edit [type=submit]').disabled")
    assert page.text("#review") is None
    press(page, "See what will change")
    page.wait_text("48", "document.querySelector('#review .changes')")


def test_a_jobs_page_tells_why_and_finds_old_files(marathon, master, pages):
    marathon.ask("POST", "/v1/jobs", {"id": "fit", "run": {"cmd": "true", "cpus": 0.1, "mem": 32}})
    marathon.ask("POST", "/v1/jobs/fit/runs")
    wait_for(lambda: marathon.get("/v1/jobs/fit?embed=history")["history"]["successCount"], what="the run")
    old = marathon.get("/v2/info")["frameworkId"]
    assert master.post("/teardown", "frameworkId=" + old).status == 200
    wait_for(lambda: marathon.get("/v2/info")["frameworkId"] not in (None, old), 30, "another framework")
    marathon.ask("PUT", "/v1/jobs/fit", {"id": "fit", "run": {"cmd": "true", "cpus": 999, "mem": 32}})
    marathon.ask("POST", "/v1/jobs/fit/runs")
    page = pages(marathon, "/#/jobs/fit")
    page.wait_text("it needs 999 CPUs")
    page.run("document.querySelector('button[aria-label^=\"Files of\"]').click()")
    page.wait_text("stdout")
