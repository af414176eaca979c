# SPDX-License-Identifier: Apache-2.0
"""What people look up and change on the page: logs, a task's command and use, kill, teardown, quota."""

import json

import looks
from harness import get, make_task, post, wait_for

BUSY = "echo 'it is busy'; while :; do :; done"


def agent_id(master):
    return master.get("/slaves").json()["slaves"][0]["id"]


def fill(page, label, value):
    """Types into the field of the open dialog that is called so."""
    page.run("""(() => { const field = document.querySelector('dialog[open] [aria-label=%s]'); field.value = %s;
        field.dispatchEvent(new Event('input', {bubbles: true})); })()""" % (json.dumps(label), json.dumps(value)))


def press_button(page, text, where="main"):
    """The button that begins so."""
    script = "[...document.querySelectorAll(%s)].find((b) => b.innerText.startsWith(%s))" % (
        json.dumps(where + " button"), json.dumps(text))
    page.wait("!!%s && !%s.disabled" % (script, script), "the button " + text)
    page.run(script + ".click()")


def test_the_masters_log(cluster, pages):
    master = cluster.start_master(log_dir=cluster.path("logs"))
    page = pages(master)
    page.click(".tabs a[href='#/log']")
    page.wait_text("Elected", "document.querySelector('.reader')")
    assert page.text("h1") == "The master’s log"
    looks.check_barriers(page)
    # By keys, and where there is no such file.
    silent = cluster.start_master()
    page = pages(silent)
    page.expected = ["404"]
    looks.settle(page)
    page.press("g")
    page.press("l")
    page.wait_text("This master writes no log file")


def test_what_a_task_runs_and_uses(cluster, master, agent, scheduler, pages):
    scheduler.launch(scheduler.take_offer(), [make_task(BUSY, task_id="busy")])
    scheduler.wait_update("busy", "TASK_RUNNING")
    page = pages(master, "/#/frameworks/%s/tasks/busy" % scheduler.framework_id)
    page.wait("document.querySelector('.command')?.textContent === %s" % json.dumps(BUSY))
    page.wait("parseFloat(document.querySelector('#use-now .use')?.innerText) > 0", "the processors that it uses")
    assert " MB of " in page.text("#use-now")
    looks.check_barriers(page)
    looks.keep(page, "task-running")
    # The same in the list of its agent.
    page.open(page.base + "#/agents/" + agent_id(master))
    page.wait("parseFloat(document.querySelector('#active [data-used=cpus]')?.innerText) > 0", "its use in the agent's list")
    scheduler.kill("busy")
    scheduler.wait_end("busy")
    page.open(page.base + "#/frameworks/%s/tasks/busy" % scheduler.framework_id)
    page.wait("document.querySelector('.command')?.textContent === %s" % json.dumps(BUSY))


def test_kill_asks_first(cluster, master, agent, scheduler, pages):
    scheduler.launch(scheduler.take_offer(), [make_task("sleep 1000", task_id="stays")])
    scheduler.wait_update("stays", "TASK_RUNNING")
    page = pages(master, "/#/frameworks/%s/tasks/stays" % scheduler.framework_id)
    press_button(page, "Kill")
    looks.check_barriers(page)
    page.press("Enter")  # cancels
    page.wait("!document.querySelector('main dialog')")
    assert get(master.address, "/dashboard/overview").json()["tasks"]["active"] == 1
    press_button(page, "Kill")
    press_button(page, "Kill this task", "dialog[open]")
    scheduler.wait_update("stays", "TASK_FAILED")
    page.wait_text("Failed", "document.querySelector('.timeline')")
    page.wait("![...document.querySelectorAll('main button')].some((b) => b.innerText.startsWith('Kill'))")


def test_teardown_asks_first(cluster, master, agent, scheduler, pages):
    page = pages(master, "/#/frameworks/" + scheduler.framework_id)
    press_button(page, "Tear down")
    looks.check_barriers(page)
    press_button(page, "End this framework", "dialog[open]")
    page.wait_text("Completed", "document.querySelector('.page-head')")
    assert [f["id"] for f in master.state()["completed_frameworks"]] == [scheduler.framework_id]


def test_quota_is_edited(cluster, master, agent, pages):
    page = pages(master, "/#/roles")
    press_button(page, "Set a quota")
    looks.check_barriers(page)
    page.resize(400, 800, True)
    assert page.run("document.querySelector('dialog[open]').scrollWidth <= document.querySelector('dialog[open]').clientWidth")
    page.resize(1280, 900)
    page.run("""(() => { const field = document.querySelector('dialog[open] input[required]'); field.value = 'eng';
        field.dispatchEvent(new Event('input', {bubbles: true})); })()""")
    fill(page, "Guaranteed: CPUs", "100")
    fill(page, "At most: CPUs", "200")
    press_button(page, "Save", "dialog[open]")
    # The cluster has not so much: the master's words are shown, and nothing is lost.
    page.wait_text("This was not done", "document.querySelector('dialog[open]')")
    page.expected = ["400", "409"]
    page.click("dialog[open] input[type=checkbox]")
    press_button(page, "Save", "dialog[open]")
    page.wait("document.querySelectorAll('#roles tr[data-row]').length == 1")
    page.click("button[aria-label='Edit the quota of eng']")
    page.wait("document.querySelector('dialog[open] [aria-label=\"At most: CPUs\"]')?.value === '200'")
    fill(page, "Guaranteed: CPUs", "")
    fill(page, "At most: CPUs", "1.5")
    fill(page, "At most: Memory", "512")
    press_button(page, "Save", "dialog[open]")
    page.wait_text("of 1.5", "document.querySelector('#roles')")

    def read():
        quota = post(master.address, "/api/v1", {"type": "GET_QUOTA"}).json()["get_quota"]["status"]["configs"]
        return [(one["role"], one.get("guarantees", {}), one["limits"]) for one in quota]
    wait_for(lambda: read() == [("eng", {}, {"cpus": {"value": 1.5}, "mem": {"value": 512.0}})], what="the quota")


def test_keys_in_a_question_are_its_own(master, pages):
    weights = [{"role": role, "weight": 5} for role in ("ads", "web")]
    assert post(master.address, "/api/v1", {"type": "UPDATE_WEIGHTS", "update_weights": {"weight_infos": weights}}).status == 200
    page = pages(master, "/#/roles")
    page.click("button[aria-label='Edit the quota of ads']")
    weight = "document.querySelector('dialog[open] input[type=number][required]')"
    page.wait(weight + "?.value === '5'")
    page.run(weight + ".focus()")
    page.press("ArrowDown")  # leads to the next row outside of the question
    page.wait(weight + ".value === '4'")
