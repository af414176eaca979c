# SPDX-License-Identifier: Apache-2.0
"""One site over the ports of masters and services: its navigation, the troubles, the queue, the members, and Portuguese."""

import json

import pytest

import looks
from group import Masters
from harness import get, wait_for
from lib.small_disk import Disk
from marathon_service import Marathon
from test_pages import run_one
from test_services import fill, press, start

SECTIONS = ["Cluster", "Apps", "Jobs", "Queue", "Usage", "Members"]
AWAY = ["Failed to load resource", "ERR_"]


def arrive(page, daemon, title):
    """Waits for the page with that heading, at that daemon's port."""
    page.wait("location.host == %s && document.querySelector('main h1')?.textContent.startsWith(%s)"
              " && !document.querySelector('.skeleton, tr.waiting')" % (json.dumps(daemon.address), json.dumps(title)),
              "%s at %s" % (title, daemon.address), 30)


def links(page, selector):
    return page.run("[...document.querySelectorAll('%s a')].map((link) => link.innerText)" % selector)


def wait_troubles(page, *kinds):
    """Waits until the home page lists just these. The disk of the machine that runs the tests is none of their business."""
    page.wait("!!document.querySelector('#troubles.good, #troubles li') && [...document.querySelectorAll('#troubles li')]"
              ".map((one) => one.dataset.kind).filter((kind) => kind != 'disk_nearly_full').sort().join() == '%s'"
              % ",".join(sorted(kinds)), "the troubles %s" % (kinds,), 120)


def submit(marathon, name, cpus, **more):
    run = {"cmd": "sleep 1000", "cpus": cpus, "mem": 16, "maxCompletionTime": 600}
    answer = marathon.ask("POST", "/v1/runs", {"name": name, "run": run, **more})
    assert answer.status == 201, answer.text
    return answer.json()["number"]


def test_one_navigation_from_either_port(cluster, master, agent, pages):
    marathon = Marathon(cluster, master).start()
    start(marathon)
    page = pages(master)
    page.masters.append(marathon.address)
    page.expected = ["404.*/members"]  # neither is in a group
    for section, daemon, title in (("apps", marathon, "Apps"), ("usage", master, "Usage in"), ("queue", marathon, "Pending jobs"),
                                   ("members", master, "Masters"), ("jobs", marathon, "Batch jobs"), ("cluster", master, "Cluster")):
        page.click("#to-" + section)
        arrive(page, daemon, title)
        assert links(page, ".sections") == SECTIONS and page.text(".sections [aria-current]").lower() == section
    page.run("history.back()")
    arrive(page, marathon, "Batch jobs")
    assert page.run("document.querySelector('.brand').hash") == "#/"
    page.run("location.hash = '#/members/services'")
    page.wait_text(marathon.address, "document.querySelector('#group')")
    page.click(".tabs a[href='#/members/people']")
    page.wait_text("keeps no list of members")
    # Each address opens at each port, and the first pages are the released ones.
    for at, view, daemon, title in ((master, "#/apps/%2Fshop%2Fweb", marathon, "/shop/web"),
                                    (marathon, "#/slaves?heat=mem", master, "Agents"),
                                    (marathon, "#/", marathon, "Apps"), (master, "#/", master, "Cluster")):
        page.open("http://%s/%s" % (at.address, view))
        arrive(page, daemon, title)
        assert page.run("location.hash") == view
    # Language and theme come along, and leave no trace in the address.
    page.click("#theme")
    page.click(".language[lang=pt]")
    page.wait("document.querySelector('#to-queue')?.innerText == 'Fila'")
    page.press("g")
    page.press("q")
    arrive(page, marathon, "Jobs pendentes")
    assert page.run("[location.hash, document.documentElement.dataset.theme]") == ["#/queue", "light"]


def test_without_a_service_and_with_two(cluster, master, pages):
    page = pages(master, "/#/jobs")
    page.expected = AWAY
    page.wait_text("mesos-marathon --master=" + master.address, "document.querySelector('#no-service')")
    looks.check_barriers(page)
    page.click("#to-cluster")
    first, second = (Marathon(cluster, master, name, framework_name=name).start() for name in ("blue", "green"))
    page.masters += [first.address, second.address]
    wait_for(lambda: len(get(master.address, "/dashboard/overview").json()["services"]) == 2)
    page.wait("document.querySelector('#frameworks-card .big')?.innerText == '2'")
    page.click("#to-jobs")
    page.wait("document.querySelectorAll('#services .member').length == 2")
    looks.check_barriers(page)
    page.click("a[aria-label='Open green']")
    arrive(page, second, "Batch jobs")
    page.wait_text("green", "document.querySelector('#which-service')")
    # A link to one service's run never opens another's.
    page.run("location.hash = '#/runs/1?service=%s'" % first.get("/v2/info")["frameworkId"])
    page.wait_text("cannot be opened from here", "document.querySelector('#other-service')")
    # The way back leads to the same one, and to no dead port.
    for section, daemon, title in (("usage", master, "Usage"), ("queue", second, "Pending"), ("cluster", master, "Cluster")):
        page.click("#to-" + section)
        arrive(page, daemon, title)
    second.kill()
    page.wait_text("Disconnected", "document.querySelector('#frameworks-card')")
    page.run("location.hash = '#/runs/1?service=gone'")
    page.wait("location.host == '%s' && !!document.querySelector('#other-service')" % master.address)
    page.click("#to-apps")
    page.wait_text("its pages may not respond", "document.querySelector('#services')")
    page.click("a[aria-label='Open blue']")
    arrive(page, first, "Apps")


def test_the_night(cluster, pages):
    """A master is down, and a run can never start. Then no master leads. The site names each, and falls silent when it is mended."""
    masters = Masters(cluster)
    leader = masters.wait_whole()
    cluster.start_agent(leader, master_flag=masters.list)
    marathon = Marathon(cluster, leader, master_flag=masters.list).start()
    page = pages(leader)
    page.masters += [one.address for one in masters.members] + [marathon.address]
    page.expected = AWAY
    wait_troubles(page)
    page.click("#to-members")
    page.wait_text("survives the loss of 1 replica", "document.querySelector('#verdict')")
    down, last = masters.others(leader)
    down.kill()
    run = submit(marathon, "<b>huge</b>", 64)
    page.wait_text("Unreachable", "document.querySelector('[data-member=\"%s\"]')" % down.address, 30)
    assert "One more failure" in page.text("#verdict")
    looks.check_barriers(page)
    looks.keep(page, "members")

    page.click("#to-queue")
    arrive(page, marathon, "Pending jobs")
    page.wait_text(" problems", "document.querySelector('#trouble-badge')", 120)
    page.click("#trouble-badge")
    arrive(page, leader, "Cluster")
    wait_troubles(page, "master_down", "run_never_fits")
    assert "Only 2 of 3" in page.text("[data-kind=master_down] [data-effect=no_quorum_margin]")
    for trouble in get(leader.address, "/troubles").json()["troubles"]:
        shown = page.text("#troubles")
        assert trouble["text"] in shown
        assert "cause" in trouble or trouble["remedy"].replace("`", "") in shown and trouble["command"] in shown
    assert page.run("document.querySelector('[data-kind=run_never_fits] a').hash").startswith("#/runs/%d?service=" % run)
    for theme, width in (("light", 1360), ("dark", 360)):
        page.resize(width, 800)
        page.run("mesetaTheme.set('%s')" % theme)
        looks.check_barriers(page)
        looks.check_width(page)
        looks.keep(page, "troubles-" + theme)
    page.resize(1360, 800)
    page.click(".language[lang=pt]")
    page.wait_text(" problemas", "document.querySelector('#troubles')")
    assert not any(one["remedy"][:20] in page.text("#troubles") for one in get(leader.address, "/troubles").json()["troubles"])
    page.click(".language[lang=en]")
    assert marathon.ask("POST", "/v1/runs/%d/actions/cancel" % run).status == 200
    wait_troubles(page, "master_down")

    leader.kill()
    page.wait_text("Status not known", "document.querySelector('#trouble-badge')", 30)
    wait_for(lambda: get(last.address, "/dashboard/leader").json()["leader"] is None, 60, "the last master to know no leader")
    java = "text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2"
    assert [get(last.address, "/", headers={"Accept": accept}).status for accept in ("*/*", java)] == [503, 503]
    page.open("http://%s/#/cluster" % marathon.address)
    page.click("#no-master a[href*='%s']" % last.address)
    page.wait("location.host == '%s' && !!document.querySelector('#troubles li.bad')" % last.address, "what the last master knows", 60)
    down.start()
    leader.start()
    wait_troubles(page)


@pytest.mark.root
def test_a_full_disk_is_called_so(cluster, master, pages):
    disk = Disk(cluster, "64m")
    cluster.start_agent(master, prefix=disk.prefix, work_dir=disk.path + "/work")
    page = pages(master)
    disk.fill()
    wait_troubles(page, "agent_disk_full", "no_agents")
    page.wait_text("Disk full", "document.querySelector('#agents-card')")
    assert "Deactivated" not in page.text("#agents-card") and "bad" in page.run("document.querySelector('#trouble-badge').className")
    page.click("[data-kind=agent_disk_full] a")
    page.wait_text("Disk full", "document.querySelector('#agents')")
    page.click("#agents a.row-link")
    page.wait_text("work directory is full", "document.querySelector('#obstacle')")
    disk.free()
    page.click("#to-cluster")
    wait_troubles(page)


def test_the_queue(cluster, master, agent, pages):
    marathon = Marathon(cluster, master).start()
    submit(marathon, "fit", 2, array="1-3")
    submit(marathon, "huge", 64)
    for path, body in (("users/ann", {"weight": 2, "maxGpus": 4}), ("accounts/physics", {"weight": 3, "users": ["ann"]}),
                       ("reservations/course", {"start": 4000000000000, "end": 4000003600000, "hosts": ["127.0.0.1"], "users": ["ann"]})):
        assert marathon.ask("PUT", "/v1/queue/" + path, body).status in (200, 201)
    page = pages(marathon, "/#/queue")
    page.wait("/Waits for resources[^]*Fits on no agents/.test(document.querySelector('#pending')?.innerText)", timeout=30)
    fit, huge = page.rows("#pending")
    assert fit[:2] == ["1 fit", "1"] and fit[3] == "2" and fit[6] == "10 min" and huge[:2] == ["4 huge", "–"]
    for view, where, texts in (("shares", "#shares", ["ann", "4 GPUs"]), ("shares", "#accounts", ["physics"]),
                               ("nodes", "#nodes", ["Active", "2 of 2"]),
                               ("reservations", "#reservations", ["course", "127.0.0.1", "ann"])):
        page.run("location.hash = '#/queue/%s'" % view)
        for text in texts:
            page.wait_text(text, "document.querySelector('%s')" % where)
        if where == "#accounts":
            looks.check_barriers(page)
    page.resize(360, 780, phone=True)
    for view, where in ("#/queue/shares", "#shares"), ("#/queue", "#pending"):
        page.run("location.hash = '%s'" % view)
        page.wait("!!document.querySelector('%s tr[data-row]')" % where)
        looks.check_width(page)
    looks.check_barriers(page)
    looks.keep(page, "queue-phone")


def test_the_cluster_and_its_messages_in_portuguese(cluster, master, agent, scheduler, pages):
    """A text without words would be an error on the console."""
    agent_id = run_one(scheduler)
    marathon = Marathon(cluster, master).start()
    page = pages(master, width=1360)
    page.masters.append(marathon.address)
    page.expected = ["404", "422"]
    page.click(".language[lang=pt]")
    page.wait_text("Tarefas ativas")
    framework = "#/frameworks/" + scheduler.framework_id
    for view, text in (("#/agents", "Todos os agentes"), ("#/agents/" + agent_id, "Esvaziar"), ("#/roles", "Todos os papéis"),
                       (framework + "/tasks/held", "Linha do tempo"), ("#/usage", "Uso em"), ("#/members", "único master"),
                       ("#/frameworks/nobody", "O master não conhece nenhum framework com o ID nobody"), (framework, "Fatia justa")):
        page.run("location.hash = %s" % json.dumps(view))
        page.wait_text(text, "document.querySelector('main')")
        looks.check_width(page)
    page.click("#ask-why")
    page.wait_text("No papel", "document.querySelector('#why')")
    assert "offer" not in page.text("#why")
    page.run("location.hash = '#/new'")
    fill(page, "#field-id", "Minha_Loja")
    press(page, "Ver o que vai mudar")
    page.wait_text("letras minúsculas", "document.querySelector('#field-id-problem')")
    assert page.text("#field-id-problem").endswith("como 'minha-loja'") and "A definição não é válida" in page.text(".failure")
