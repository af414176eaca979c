# SPDX-License-Identifier: Apache-2.0
"""The pages keep people from mistakes, and say what is wrong. Each test goes through many steps with one cluster and one tab."""

import json
import os
import signal

import looks
from harness import make_task, post, wait_for
from marathon_service import Marathon
from test_authorization import HALF, NONE, OPS, some
from test_security import write_credentials
from test_services import fill, press
from test_sign_out import sign_in

IDLE = {"cmd": "sleep 1000", "cpus": 0.01, "mem": 16}
HUNGRY = "exec python3 -c 'import time; kept = b\"x\" * 60_000_000; time.sleep(1000)'"


def visit(page, address, ready):
    page.run("location.hash = %s" % json.dumps(address))
    page.wait("!!document.querySelector(%s)" % json.dumps(ready), ready)


def buttons(page):
    return page.run("[...document.querySelectorAll('main button, main a.button')].map((b) => b.innerText)")


def wait_for_largest(page, table, name):
    """Sorted by measured memory, this row comes first, with the 57 MB that it has filled."""
    press(page, "Memory used", table)
    page.wait("((row) => row?.innerText.includes(%s) && parseFloat(row.querySelector('[data-used=mem]')?.innerText) > 55 "
              "&& !!row.querySelector('[data-used=cpus]'))(document.querySelector(%s))" % (json.dumps(name), json.dumps(table + " tr[data-row]")))


def scale_by_keyboard(page, marathon):
    def instances():
        return marathon.get("/v2/apps/web")["app"]["instances"]
    marathon.change("PUT", "/v2/apps/web", {"instances": 2})
    visit(page, "#/apps/web", "#instances tr[data-row='1']")
    press(page, "Scale")
    page.wait("document.activeElement.value == '2'")
    page.type("43")
    page.wait_text("really 43 instances instead of 2", "document.querySelector('#leap')")
    page.press("Enter")
    page.wait("document.activeElement.type == 'checkbox'")
    assert instances() == 2
    press(page, "Cancel", "dialog[open]")
    page.wait("!document.querySelector('main dialog')")
    press(page, "Scale")
    page.wait("document.activeElement.value == '2'")
    page.type("3")
    page.press("Enter")
    page.wait("document.querySelectorAll('#instances tr[data-row]').length == 3")
    assert instances() == 3 and all("newest" in row for row in page.rows("#instances"))


def change_during_a_deployment(page, marathon):
    visit(page, "#/apps/huge", "#waiting")
    page.wait_text("It asks for 64, and the largest agent has 4. No agent is large enough", "document.querySelector('#waiting')")
    looks.keep(page, "services-too-large")
    visit(page, "#/edit/huge", "#field-cpus")
    fill(page, "#field-cpus", "63")
    # A half-written form is left only after a question.
    page.run("window.asked = 0; window.confirm = () => ++window.asked < 0; location.hash = '#/jobs'")
    page.wait("window.asked == 1 && location.hash == '#/edit/huge' && document.querySelector('#field-cpus').value == '63'")
    press(page, "See what will change")
    page.click("#apply")
    page.wait_text("Another change of it is under way", "document.querySelector('#review')")
    assert "force=true" not in page.text("main") and "DEPLOYMENT_ID" not in page.text("main")
    page.click("[name=force]")
    press(page, "Change it")
    page.wait("location.hash == '#/apps/huge' && !!document.querySelector('#waiting')")
    assert marathon.get("/v2/apps/huge")["app"]["cpus"] == 63 and page.run("window.asked") == 1


def find_why_it_fails(page, marathon):
    wait_for(lambda: marathon.get("/v2/apps/sick?embed=app.earlierTaskFailures")["app"].get("earlierTaskFailures"), 30, "a second failure")
    visit(page, "#/apps/sick", "#earlier time")
    page.wait("document.querySelector('.last-lines')?.innerText == 'no database at db:5432'")
    looks.check_barriers(page)
    looks.keep(page, "services-failing")
    page.wait("!!document.querySelector('#failure ~ #instances')")
    assert marathon.ask("PUT", "/v2/apps/sick?force=true", {"cmd": IDLE["cmd"]}).status == 200
    page.wait("!!document.querySelector('#instances ~ #failure')", "its old failures behind its instances", 60)
    read_addresses(page)


def read_addresses(page):
    """Only an address that the reader can open is a link."""
    ports = [{"containerPort": 80, "protocol": "tcp", "port": 31000, "publishedPort": 8080},
             {"containerPort": 5432, "protocol": "tcp", "port": 5432, "publishedPort": 5432, "hostIp": "127.0.0.1"}]
    app = {"ingressState": [{"host": "a.example", "state": "no_ingress"}], "tasks": [{"host": "n1", "state": "TASK_RUNNING", "published": ports}]}
    text, links = page.run("""Promise.all([import('/assets/lib.js'), import('/assets/services/addresses.js')]).then(([lib, part]) => {
        const box = document.createElement('div');
        lib.render(lib.html`<${part.AppAddresses} apps=${[%s]} reload=${() => {}} />`, box);
        return [box.textContent, [...box.querySelectorAll('a')].map((one) => one.href)];
    })""" % json.dumps(app))
    assert links == ["http://n1:31000/"] and all(one in text for one in ("No ingress", "Port 8080 was not available", "127.0.0.1:5432"))


def follow_a_jobs_files(page, marathon):
    wait_for(lambda: marathon.get("/v1/jobs/night.report?embed=history")["history"]["successCount"] == 1, 30, "the job's run")
    visit(page, "#/jobs/night.report", "#runs button.link")
    assert "0 3 1 1 * UTC" in page.text(".facts")
    page.click("#runs button.link")
    page.wait("location.hash.includes('/browse') && !!document.querySelector('.trail a[href=\"#/jobs/night.report\"]')")


def test_the_services_page(cluster, master, pages):
    cluster.start_agent(master, resources="cpus:4;mem:1024")
    with open(cluster.path("users"), "w", encoding="utf-8") as file:
        file.write("ann a\nbob b\n")
    marathon = Marathon(cluster, master, http_users=cluster.path("users"), http_writers="ann")
    marathon.login = "ann:a"
    marathon.start()
    sick = {"cmd": "echo no database at db:5432 >&2; exit 3", "backoffSeconds": 1, "backoffFactor": 300}
    for name, more in ("web", {}), ("hungry", {"cmd": HUNGRY, "mem": 128}), ("huge", {"cpus": 64}), ("sick", sick):
        assert marathon.ask("POST", "/v2/apps", {**IDLE, "id": name, **more}).status == 201
    job = {"id": "night.report", "run": {**IDLE, "cmd": "true", "disk": 0}, "schedules": [{"id": "yearly", "cron": "0 3 1 1 *", "enabled": False}]}
    assert marathon.ask("POST", "/v1/scheduled-jobs", job).status == marathon.ask("POST", "/v1/jobs/night.report/runs").status == 201
    page = pages(marathon, "/none", width=1360)
    page.expected += ["401", "/none", "409", "favicon", "/page/"]  # the last: questions to a master that is away
    page.masters += ["%s@%s" % (one, marathon.address) for one in ("ann:a", "bob:b", "signed-out:signed-out")]

    def enter(login):
        page.open("http://%s@%s/ping" % (login, marathon.address))
        page.wait_text("pong")
        page.open(page.base)
        page.wait_text(login[:3], "document.querySelector('#reader')")
    enter("ann:a")
    wait_for_largest(page, "#apps", "hungry")
    looks.keep(page, "services-measured")
    wait_for(lambda: not marathon.get("/v2/apps/web")["app"]["deployments"])
    for step in scale_by_keyboard, change_during_a_deployment, find_why_it_fails, follow_a_jobs_files:
        step(page, marathon)

    page.click("#sign-out")
    page.wait_text("You are signed out")
    enter("bob:b")
    visit(page, "#/apps/huge", "#deployment")
    assert "(read only)" in page.text("#reader") and not [one for one in buttons(page) if one.endswith("…") or one == "Edit"]

    os.kill(master.pid, signal.SIGSTOP)
    try:
        page.wait_text("The master does not respond", "document.querySelector('#notice')", 30)
    finally:
        os.kill(master.pid, signal.SIGCONT)
    master.kill()
    page.wait_text("not connected to a master", "document.querySelector('#notice')")
    assert page.text("#live") == "No master" and "No agent has been offered yet" not in page.text("main")
    looks.keep(page, "services-no-master")


def cancel_the_password(pages, master):
    page = pages(master, "/health")
    page.expected += ["401", "favicon"]
    page.call("Fetch.enable", handleAuthRequests=True, patterns=[{"urlPattern": "*/dashboard/*"}])
    page.open(page.base)

    def is_asked_to_sign_in():
        while page.held:
            method, request = page.held.pop(0)
            answer = {"authChallengeResponse": {"response": "CancelAuth"}} if method == "Fetch.authRequired" else {}
            page.call("Fetch.continueWithAuth" if answer else "Fetch.continueRequest", requestId=request, **answer)
        return page.run("document.querySelector('#signed-out button')?.innerText") == "Sign in"
    wait_for(is_asked_to_sign_in, 15, "the page that asks to sign in")
    return page


def test_the_dashboard(cluster, pages):
    kinds = {"drain_agents": "agents", "deactivate_agents": "agents", "update_quotas": "roles", "update_weights": "roles",
             "kill_standalone_containers": "users", "teardown_frameworks": "framework_principals"}
    rules = {kind: [{"principals": some("half"), objects: NONE}] for kind, objects in kinds.items()}
    master = cluster.start_master(login=OPS, credentials=write_credentials(cluster, half="h"), acls=json.dumps(rules),
                                  authenticate_http_readonly=True, authenticate_http_readwrite=True)
    cluster.start_agent(master, resources="cpus:4;mem:1024")
    locked = cancel_the_password(pages, master)
    scheduler = cluster.scheduler(master, login=OPS)
    scheduler.launch(scheduler.take_offer(), [make_task("exit 1", task_id="night"), make_task("sleep 1000", task_id="idle", mem=512),
                                              {**make_task(HUNGRY, task_id="hungry", mem=128), "name": "importer"}])
    scheduler.wait_update("night", "TASK_FAILED")
    agent = scheduler.wait_update("hungry", "TASK_RUNNING")["agent_id"]["value"]

    page = sign_in(pages, master, HALF)
    page.resize(1360, 900)
    page.wait_text("Frameworks need no login", "document.querySelector('#unguarded')")
    wait_for_largest(page, "#active", "hungry")
    page.wait_text("used now", "document.querySelector('#use-mem')")
    page.wait("document.querySelectorAll('#completed tr[data-row]').length == 1")
    looks.keep(page, "home-measured")
    framework = "#/frameworks/" + scheduler.framework_id
    for address, ready in ("#/roles", "#roles"), (framework, "#active"), (framework + "/tasks/idle", "#use-now"), ("#/agents/" + agent, "#frameworks"):
        visit(page, address, ready)
        assert not [one for one in buttons(page) if one.endswith("…")], address
    page.resize(360, 780, phone=True)
    visit(page, "#/tasks?sort=mem_now&order=desc", "[aria-label=Tasks] [data-used=mem]")
    page.wait("((row) => row.innerText.includes('importer') && /ago|just now/.test(row.innerText))(document.querySelector('tr[data-row]'))")
    looks.check_width(page)
    looks.keep(page, "tasks-measured-phone")
    page.resize(1360, 900)
    assert len([one for one in locked.requests if one.endswith("/dashboard/stream")]) == 1

    page.expected += ["ERR_", "50[23]"]
    master.kill()
    master.start()
    master.wait_serving()
    wait_for(lambda: post(master.address, "/api/v1", {"type": "DRAIN_AGENT", "drain_agent": {"agent_id": {"value": agent}}}, login=OPS).status == 200)
    visit(page, "#/", "#use-cpus")
    page.wait("/Free\\s+0\\s+Out of service\\s+4/.test(document.querySelector('#use-cpus').innerText)", timeout=30)
    visit(page, "#/agents/" + agent, "#earlier tr[data-row]")
    assert [row[0] for row in page.rows("#earlier")] == ["night"] and "Failed" in page.rows("#earlier")[0]
    looks.keep(page, "agent-after-failover")
    visit(page, "#/agents/%s/frameworks/%s" % (agent, scheduler.framework_id), "[aria-label='Completed executors'] time")
    assert "Failed" in {row[0]: row for row in page.rows("#completed")}["night"]
