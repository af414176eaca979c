# SPDX-License-Identifier: Apache-2.0
"""The page of mesos-marathon: apps from their definition to their end, and what happens to them meanwhile."""

import json

import pytest

import looks
import zookeeper
from harness import get, make_task, post, wait_for
from marathon_service import Marathon
from test_security import write_credentials
from test_sign_out import LOGIN

WEB = {"id": "/shop/web", "cmd": "echo I am $MESOS_TASK_ID; sleep 1000", "cpus": 0.1, "mem": 32, "instances": 2, "labels": {"tier": "front"}}


@pytest.fixture
def marathon(cluster, master, agent):
    return Marathon(cluster, master).start()


def press(page, text, where="main"):
    """The button, or the link like one, that begins so."""
    script = "[...document.querySelectorAll(%s)].find((b) => b.innerText.startsWith(%s))" % (
        json.dumps("%s button, %s a.button" % (where, where)), json.dumps(text))
    page.wait("!!%s && !%s.disabled" % (script, script), "the button " + text)
    page.run(script + ".click()")


def fill(page, selector, value):
    """As somebody who types it: the page hears of it."""
    page.wait("!!document.querySelector(%s)" % json.dumps(selector), selector)
    page.run("""(() => {
        const field = document.querySelector(%s);
        field.value = %s;
        field.dispatchEvent(new Event("input", {bubbles: true}));
    })()""" % (json.dumps(selector), json.dumps(value)))


def definition(page):
    return json.loads(page.run("document.querySelector('[data-json]').value"))


def start(marathon, **changes):
    app = {**WEB, **changes}
    marathon.change("POST", "/v2/apps", app, status=201)
    wait_for(lambda: marathon.get("/v2/apps" + app["id"])["app"]["tasksRunning"] == app["instances"])
    return marathon.tasks(app["id"][1:])


def test_a_new_app_by_form(marathon, pages):
    """What is wrong is told at its field; JSON and form say the same; what will happen is shown first."""
    page = pages(marathon)
    page.wait_text("No app yet")
    looks.check_barriers(page)
    press(page, "New app")
    fill(page, "#field-id", "Bad_name")
    fill(page, "#field-instances", "2")
    assert definition(page)["id"] == "Bad_name" and definition(page)["instances"] == 2
    page.expected = ["422"]
    # The focus moves in the step that marks the field, and not a frame later.
    page.run("""new MutationObserver(() => { window.focused ??= document.activeElement.id; })
        .observe(document.querySelector('#field-id'), {attributeFilter: ['aria-invalid']})""")
    press(page, "See what will change")
    page.wait("document.querySelector('#field-id').getAttribute('aria-invalid') == 'true'")
    assert page.text("#field-id-problem") != "" and page.run("window.focused") == page.run("document.activeElement.id") == "field-id"
    looks.check_barriers(page)
    looks.keep(page, "services-new-refused")
    # The other way round: the form follows what is written as JSON.
    fill(page, "[data-json]", "{nonsense")
    page.wait("document.querySelector('#json-trouble').innerText != ''")
    fill(page, "[data-json]", json.dumps(WEB))
    page.wait("document.querySelector('#field-id').value == '/shop/web'")
    assert page.run("[...document.querySelectorAll('.pair input, .pair textarea')].map((i) => i.value)")[-2:] == ["tier", "front"]
    press(page, "See what will change")
    page.wait_text("Launch /shop/web", "document.querySelector('#review')")
    assert marathon.get("/v2/apps") == {"apps": []}
    looks.check_barriers(page)
    looks.keep(page, "services-new")
    page.click("#apply")
    page.wait("document.querySelectorAll('#instances tr[data-row]').length == 2")
    assert page.run("location.hash") == "#/apps/shop/web"


def test_an_app_changes_and_goes_back(marathon, pages):
    start(marathon, env={"COLOUR": "blue"})
    page = pages(marathon, "/#/apps/%2Fshop%2Fweb")  # as Marathon's own page wrote it
    page.wait("document.querySelectorAll('#instances tr[data-row]').length == 2")
    page.wait_text("Running", "document.querySelector('#state')")
    press(page, "Scale")
    fill(page, "dialog[open] input", "1")
    press(page, "Scale", "dialog[open]")
    page.wait("document.querySelectorAll('#instances tr[data-row]').length == 1")
    press(page, "Edit")
    fill(page, "fieldset [aria-label='Environment: Value 1']", "green")
    press(page, "See what will change")
    page.wait("!!document.querySelector('#review')")
    assert page.text("#review .changes").split() == ["env.COLOUR", "Before:", "blue", "After:", "green"]
    assert "Replace the instances of /shop/web" in page.text("#review .steps")
    looks.check_barriers(page)
    looks.keep(page, "services-edit")
    page.click("#apply")
    page.wait("location.hash == '#/apps/shop/web'")
    page.wait_text("green", "document.querySelector('#configuration')")
    wait_for(lambda: marathon.get("/v2/deployments") == [])
    # What has changed since a former version, and the way back to it.
    page.wait("document.querySelectorAll('#versions option').length == 3")
    page.run("""(() => {
        const field = document.querySelector('#versions');
        field.value = field.options[1].value;
        field.dispatchEvent(new Event('change', {bubbles: true}));
    })()""")
    page.wait_text("blue", "document.querySelector('#configuration .before')")
    looks.check_barriers(page)
    looks.keep(page, "services-versions")
    press(page, "Roll back to that one")
    press(page, "See what will change")
    page.click("#apply")
    wait_for(lambda: marathon.get("/v2/apps/shop/web")["app"]["env"] == {"COLOUR": "blue"})
    page.wait("location.hash == '#/apps/shop/web'")
    page.expected = ["404.*/shop/web"]  # a request for the app may be under way
    press(page, "Delete")
    press(page, "Delete this app", "dialog[open]")
    page.wait("location.hash == '#/group/shop'")
    wait_for(lambda: marathon.get("/v2/apps") == {"apps": []})


def test_an_instance_with_output_files_and_shell(marathon, pages):
    task, _ = start(marathon)
    page = pages(marathon, "/#/instances/" + task["id"])
    page.wait("!!document.querySelector('.links')")
    looks.check_barriers(page)
    page.run("document.querySelector('.links a').click()")
    page.wait_text("I am " + task["id"], "document.querySelector('.reader')")
    looks.check_barriers(page)
    page.run("[...document.querySelectorAll('.trail a')].find((a) => a.innerText.startsWith('Sandbox')).click()")
    page.wait("document.querySelectorAll('tr[data-row]').length >= 2")
    assert {"stdout", "stderr"} <= {row[0] for row in page.rows("main")}
    looks.check_barriers(page)
    page.run("location.hash = '#/instances/%s'" % task["id"])
    page.click("#open-shell")
    page.wait("document.querySelector('.terminal input')?.disabled === false")
    fill(page, ".terminal input", "echo $((6 * 7))-is-it; cat stdout")
    page.run("document.querySelector('.terminal form').requestSubmit()")
    page.wait_text("42-is-it", "document.querySelector('.terminal .reader')")
    page.wait_text("I am " + task["id"], "document.querySelector('.terminal .reader')")
    looks.check_barriers(page)
    looks.keep(page, "services-shell")
    fill(page, ".terminal input", "exit")
    page.run("document.querySelector('.terminal form').requestSubmit()")
    page.wait_text("The shell has ended")
    press(page, "End")
    press(page, "End it", "dialog[open]")
    wait_for(lambda: task["id"] not in [one["id"] for one in marathon.tasks("shop/web")])


def test_only_sandboxes_of_its_own(cluster, master, marathon):
    task = start(marathon)[0]
    scheduler = cluster.scheduler(master)
    scheduler.launch(scheduler.take_offer(), [make_task("sleep 1000", task_id="other")])
    scheduler.wait_update("other", "TASK_RUNNING")
    own = "/frameworks/%s/executors/%s/runs/latest" % (marathon.get("/v2/info")["frameworkId"], task["id"])
    other = "/frameworks/%s/executors/other/runs/latest" % scheduler.framework_id
    base = "/agent/%s/files/" % task["slaveId"]
    assert marathon.ask("GET", base + "browse?path=" + own).status == 200
    assert marathon.ask("GET", base + "read?offset=0&length=5&path=%s/stdout" % own).json()["data"] == "I am "
    for path in (other, "/slave/log", own + "/../../../../../executors/other", "", "/"):
        assert marathon.ask("GET", base + "browse?path=" + path).status == 403, path
    # The first of two is not checked while the second is read.
    assert marathon.ask("GET", "%sbrowse?path=%s&path=%s" % (base, own, other)).status in (200, 403)
    assert b"other" not in marathon.ask("GET", "%sbrowse?path=%s&path=%s" % (base, own, other)).body
    assert marathon.ask("GET", "/agent/%s/state" % task["slaveId"]).status == 404
    assert marathon.ask("GET", base + "browse").status == 403
    assert marathon.ask("POST", "/shell?task=other").status == 404
    assert marathon.ask("POST", "/shell").status == 422
    assert marathon.ask("POST", "/shell/none", "exit\n").status == 404


def test_a_one_time_step_that_has_succeeded(marathon, pages):
    marathon.change("POST", "/v2/apps", {"id": "/migrate", "cmd": "echo migrated", "cpus": 0.1, "mem": 32, "runOnce": {}}, status=201)
    page = pages(marathon, "/#/apps/migrate")
    page.wait_text("Succeeded", "document.querySelector('#state')", 30)
    assert "Scale" not in page.text(".page-head")
    page.click("#state .links a")
    page.wait_text("migrated", "document.querySelector('.reader')", 30)


def test_a_kill_by_the_health_check_says_so(marathon, pages):
    check = {"protocol": "COMMAND", "command": {"value": "false"}, "delaySeconds": 0, "gracePeriodSeconds": 0, "maxConsecutiveFailures": 1}
    assert marathon.ask("POST", "/v2/apps", {**WEB, "instances": 1, "backoffSeconds": 300, "healthChecks": [check]}).status == 201
    pages(marathon, "/#/apps/shop/web").wait_text("Killed since its health check failed", timeout=60)


def test_what_waits(marathon, pages):
    """On a phone, in the dark."""
    assert marathon.ask("POST", "/v2/apps", {**WEB, "cpus": 100}).status == 201
    page = pages(marathon, "/#/apps/shop/web", width=360, height=800, dark=True, phone=True)
    page.wait_text("had too few CPUs free", timeout=30)
    looks.check_barriers(page)
    looks.check_width(page)
    looks.keep(page, "services-waits")
    page.open(page.base + "#/")
    page.wait_text("1 deployment is under way")
    looks.check_width(page)
    page.run("location.hash = '#/deployments'")
    page.wait_text("Step 2 of 2")
    looks.check_barriers(page)
    looks.check_width(page)
    looks.keep(page, "services-deployments-phone")
    press(page, "Roll back", "#deployments")
    press(page, "Roll it back", "dialog[open]")
    page.wait_text("Nothing is being changed")
    assert marathon.get("/v2/apps") == {"apps": []}


def test_a_change_in_steps(marathon, pages):
    """It waits for somebody's word, which the page gives."""
    start(marathon, upgradeStrategy={"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.5, "steps": [{"instances": 1}, {"share": 1}]})
    assert marathon.ask("PUT", "/v2/apps/shop/web", {"env": {"COLOUR": "blue"}}).status == 200
    page = pages(marathon, "/#/apps/shop/web")
    page.wait_text("1 of 2 instances are replaced.", "document.querySelector('#deployment')", 30)
    looks.check_barriers(page)
    looks.keep(page, "services-pause")
    press(page, "Continue", "#deployment")
    press(page, "Continue", "dialog[open]")
    page.wait("!document.querySelector('#deployment')", timeout=30)
    assert marathon.get("/v2/deployments") == []


def test_a_job(marathon, pages):
    page = pages(marathon, "/#/jobs")
    page.wait_text("No cron job yet")
    press(page, "New cron job")
    job = {"id": "report", "run": {"cmd": "echo all is well", "cpus": 0.1, "mem": 16, "disk": 0}}
    fill(page, "dialog[open] textarea", json.dumps(job))
    press(page, "Make it", "dialog[open]")
    page.wait("document.querySelectorAll('#jobs tr[data-row]').length == 1")
    press(page, "Run now")
    press(page, "Run it", "dialog[open]")
    page.wait("!!document.querySelector('#jobs .pill.good')", timeout=30)
    looks.check_barriers(page)
    page.run("document.querySelector('#jobs a.row-link').click()")
    page.wait("document.querySelectorAll('#runs tr[data-row]').length == 1")
    assert page.rows("#runs")[0][1] == "Completed"
    looks.check_barriers(page)
    looks.keep(page, "services-job")
    page.click("#runs button.link")
    page.wait("document.querySelectorAll('tr[data-row]').length >= 2 && location.hash.includes('/browse')")
    page.run("[...document.querySelectorAll('a.row-link')].find((a) => a.innerText == 'stdout').click()")
    page.wait_text("all is well", "document.querySelector('.reader')")


def test_an_array(marathon, pages):
    page = pages(marathon, "/#/runs")
    page.wait_text("No batch job yet")
    command = "echo element $MESOS_JOB_INDEX; test $MESOS_JOB_INDEX = 1 && exec sleep 300; exit 3"
    run = {"name": "<b>fit</b>", "array": "0-1", "run": {"cmd": command, "cpus": 0.1, "mem": 16}}
    assert marathon.ask("POST", "/v1/runs", run).status == 201
    page.wait_text("1 / 2", "document.querySelector('#runs')", timeout=30)
    assert page.rows("#runs")[0][:2] == ["1", "<b>fit</b>"]
    looks.check_barriers(page)
    page.run("document.querySelector('#runs a.row-link').click()")
    page.wait_text("Exit code 3", "document.querySelector('#elements')")
    looks.check_barriers(page)
    looks.keep(page, "services-run")
    press(page, "Cancel the job")
    press(page, "Cancel the job", "dialog[open]")
    page.wait_text("Cancelled", "document.querySelector('#elements')", timeout=30)
    page.run("document.querySelector('#elements a[href*=browse]').click()")
    page.wait("[...document.querySelectorAll('a.row-link')].some((a) => a.innerText == 'stdout')")
    page.run("[...document.querySelectorAll('a.row-link')].find((a) => a.innerText == 'stdout').click()")
    page.wait_text("element 0", "document.querySelector('.reader')")


def test_a_pod(marathon, pages):
    page = pages(marathon, "/#/pods")
    page.wait_text("No pod yet")
    press(page, "New pod")
    containers = [{"name": name, "exec": {"command": {"shell": "echo I am %s; sleep 1000" % name}}, "resources": {"cpus": 0.1, "mem": 16}}
                  for name in ("one", "two")]
    fill(page, "dialog[open] textarea", json.dumps({"id": "/pair", "containers": containers}))
    press(page, "Start it", "dialog[open]")
    page.wait("document.querySelector('#pods tr[data-row]')?.innerText.includes('Running')", timeout=30)
    looks.check_barriers(page)
    page.run("document.querySelector('#pods a.row-link').click()")
    page.wait("document.querySelectorAll('#instances li').length == 2")
    looks.check_barriers(page)
    looks.keep(page, "services-pod")
    page.run("document.querySelectorAll('#instances li')[1].querySelector('.links a').click()")
    page.wait_text("I am two", "document.querySelector('.reader')")
    page.expected = ["404.*/pair"]  # it is no app, and a request for the pod may be under way
    page.run("location.hash = '#/apps/%2Fpair'")  # as a trouble links it
    page.wait("location.hash == '#/pods/pair'")
    press(page, "Delete")
    press(page, "Delete this pod", "dialog[open]")
    page.wait_text("No pod yet")


def fill_groups(marathon, count):
    """That many apps without instances, in groups of a hundred; one with markup in all that people may write."""
    text = "<img src=x onerror=console.error(1)>"
    apps = [{"id": "/g%d/app-%d" % (i // 100, i), "cmd": text, "instances": 0, "labels": {"tier": "back" if i % 2 else "front", "n": str(i)}}
            for i in range(count)]
    apps[0]["labels"]["text"] = text
    apps[0]["env"] = {text: text}
    marathon.change("PUT", "/v2/apps", apps)


def test_folders_search_and_filters(marathon, pages):
    """A folder at a time; of 5,000 apps only those in sight are drawn."""
    fill_groups(marathon, 5000)
    page = pages(marathon)
    page.wait("document.querySelectorAll('#apps tr[data-row]').length > 10")
    assert page.rows("#apps")[0][0] == "g0/"
    page.run("document.querySelector('#apps tr[data-row] a').click()")
    page.wait("location.hash == '#/group/g0' && document.querySelector('#apps tr[data-row] a')?.innerText == 'app-0'")
    assert page.run("document.querySelectorAll('main img').length") == 0
    page.run("location.hash = '#/'")
    page.wait("document.querySelector('#apps tr[data-row] a')?.innerText == 'g0/'")
    page.press("/")
    page.type("app-4711")
    page.wait("document.querySelectorAll('#apps tr[data-row]').length == 1")
    assert page.rows("#apps")[0][0] == "/g47/app-4711" and "search=app-4711" in page.run("location.hash")
    page.press("Escape")
    page.run("location.hash = '#/?label=tier%3Dback'")
    page.wait("document.querySelector('#apps table')?.getAttribute('aria-rowcount') == '2501'")
    assert page.run("document.querySelectorAll('#apps tr[data-row]').length") < 100
    page.run("document.querySelector('[data-state=suspended]').click()")
    page.wait("location.hash.includes('state=suspended') && document.querySelector('#apps table').getAttribute('aria-rowcount') == '2501'")
    looks.check_barriers(page)
    # A change elsewhere appears by itself, and without asking for all of them again.
    before = len([one for one in page.requests if one.endswith("/v2/apps")])
    marathon.change("PUT", "/v2/apps/g0/app-1", {"labels": {"tier": "middle"}})
    page.wait("document.querySelector('#apps table').getAttribute('aria-rowcount') == '2500'")
    assert len([one for one in page.requests if one.endswith("/v2/apps")]) == before


def test_by_keyboard(marathon, pages):
    start(marathon)
    page = pages(marathon)
    page.wait("document.querySelectorAll('#apps tr[data-row]').length == 1")
    page.press("?")
    page.wait("document.querySelector('#help').open")
    looks.check_barriers(page)
    page.press("Escape")
    page.press("j")
    page.press("Enter")
    page.wait("location.hash == '#/group/shop' && document.querySelector('#apps tr[data-row] a')?.innerText == 'web'")
    page.press("j")
    page.press("Enter")
    page.wait("location.hash == '#/apps/shop/web'")
    page.press("g")
    page.press("d")
    page.wait("location.hash == '#/deployments'")
    page.press("g")
    page.press("a")
    page.wait("location.hash == '#/'")


VIEWS = ["#/", "#/group/shop", "#/jobs", "#/pods", "#/volumes", "#/?state=running", "#/apps/shop/web", "#/deployments",
         "#/new", "#/edit/shop/web", "#/apps/none", "#/nowhere"]


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
def test_no_barriers_on_any_screen(marathon, pages, dark):
    start(marathon, healthChecks=[{"protocol": "COMMAND", "command": {"value": "true"}, "intervalSeconds": 1, "delaySeconds": 0}])
    looks.check_views(pages, marathon, VIEWS, dark, "services-")
    for tab in pages.tabs:
        tab.expected = ["404"]  # an app that is not there


def test_in_portuguese(marathon, pages):
    """The whole page, and at once: a text without words is an error on the console."""
    start(marathon)
    page = pages(marathon)
    page.wait("!!document.querySelector('main h1')")
    page.click(".language[lang=pt]")
    page.wait("document.documentElement.lang == 'pt-BR'")
    page.expected = ["404"]
    for view in VIEWS:
        page.run("location.hash = %s" % json.dumps(view))
        looks.settle(page)
        looks.check_barriers(page)
    page.run("location.hash = '#/apps/shop/web'")
    page.wait_text("Em execução", "document.querySelector('#state')")
    looks.keep(page, "services-portuguese")
    page.click(".language[lang=en]")
    page.wait_text("Running", "document.querySelector('#state')")


def test_trouble_is_told_and_mended(marathon, pages):
    start(marathon)
    page = pages(marathon)
    page.wait_text("Live", "document.querySelector('#live')")
    page.wait("document.querySelectorAll('#apps tr[data-row]').length == 1")
    page.expected = ["Failed to load resource", "ERR_"]
    marathon.kill()
    page.wait_text("What you see is from before", "document.querySelector('#notice')")
    looks.check_barriers(page)
    marathon.start()
    page.wait_text("Live", "document.querySelector('#live')", 30)
    page.wait("document.querySelectorAll('#apps tr[data-row]').length == 1")


@pytest.mark.skipif(not zookeeper.is_installed(), reason="Debian's zookeeper is not installed")
def test_one_that_stands_by_sends_to_the_leader(cluster, master, agent, pages):
    ensemble = zookeeper.ZooKeeper()
    try:
        url = ensemble.url("/marathon")
        first = Marathon(cluster, master, "first", work_dir=None, zk=url).start()
        second = Marathon(cluster, master, "second", work_dir=None, zk=url).start()
        page = pages(second, "/#/deployments")
        page.masters.append(first.address)
        page.expected = ["CORS", "ERR_"]  # its stream of events is elsewhere
        page.wait("location.host == %s && location.hash == '#/deployments'" % json.dumps(first.address))
        page.wait_text("Live", "document.querySelector('#live')")
        page.expected.append("404.*/members")
        page.run("location.hash = '#/members/services'")
        page.wait_text("Standby", "document.querySelector('[data-member=\"%s\"]')" % second.address)
        second.kill()
        first.kill()
    finally:
        ensemble.close()


def test_where_passwords_are_asked_for(cluster):
    """The service shows files as the principal that it is; what it may not see it says."""
    master = cluster.start_master(credentials=write_credentials(cluster), authenticate_http_readonly=True,
                                  authenticate_http_readwrite=True, authenticate_http_frameworks=True, login=LOGIN)
    cluster.start_agent(master)
    principal, secret = LOGIN.split(":")
    marathon = Marathon(cluster, master, mesos_authentication_principal=principal, mesos_authentication_secret=secret,
                        http_credentials="ann:secret").start()
    task = start(marathon)[0]
    path = "/frameworks/%s/executors/%s/runs/latest/stdout" % (marathon.get("/v2/info")["frameworkId"], task["id"])
    read = "/agent/%s/files/read?offset=0&length=5&path=%s" % (task["slaveId"], path)
    assert marathon.ask("GET", read).json()["data"] == "I am "
    assert marathon.get("/agent?task=" + task["id"])["tasks"][0]["slave_id"] == task["slaveId"]
    # Its readers have no login at the master, so they do not get the whole cluster's figures and troubles.
    assert not marathon.get("/page/status")["showsCluster"]
    assert [marathon.ask("GET", path).status for path in ("/page/cluster", "/page/troubles")] == [404, 404]
    assert get(marathon.address, read).status == 401 and post(marathon.address, "/shell?task=" + task["id"]).status == 401


def test_the_preview_warns_and_the_navigation_outlives_the_service(master, marathon, pages):
    page = pages(marathon, "/#/new")
    fill(page, "[data-json]", json.dumps({"id": "/n", "cmd": "true", "cpus": 999, "instance": 2}))
    press(page, "See what will change")
    page.wait_text("did you mean 'instances'", "document.querySelector('#review')")
    page.wait_text("the largest agent has", "document.querySelector('#review')")
    assert "{}" not in page.text("#review .changes")

    page.expected = ["ERR_", "Failed to load resource"]  # this tab loses the service too
    page = pages(marathon, "/#/runs")
    page.wait_text("No batch job yet")
    assert page.run("document.querySelector('form.search input').placeholder") == "Search batch jobs"
    page.wait("import('/assets/services/data.js').then((data) => data.status.get() && data.info.get())")
    page.expected = ["ERR_", "Failed to load resource"]
    page.masters.append(master.address)
    marathon.kill()
    page.click("#to-cluster")
    page.wait("location.host == '%s'" % master.address)


def test_a_task_has_the_name_of_its_app(cluster, master, agent, pages):
    service = Marathon(cluster, master).start()
    service.change("POST", "/v2/apps", {"id": "/shop/web", "cmd": "sleep 100", "cpus": 0.1, "mem": 16}, status=201)
    page = pages(master, "/#/tasks?search=/shop/web")
    page.wait("document.querySelector('tr[data-row]')?.innerText.includes('/shop/web')", timeout=30)
