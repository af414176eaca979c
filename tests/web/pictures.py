# SPDX-License-Identifier: Apache-2.0
"""Makes the manual's pictures from real clusters, in about eight minutes: `.venv/bin/python -m pytest tests/web/pictures.py`.

No test run collects this file, since it writes to docs/images.
"""

import functools
import json
import os
import time

import looks
from group import Masters
from harness import ROOT, wait_for
from lib.dashboard_command import Dashboard
from marathon_service import Marathon

SECONDS = float(os.environ.get("MESETA_PICTURE_SECONDS", "190"))  # of history in the charts
WEB = {"id": "/shop/web", "cmd": "exec python3 -m http.server $PORT0", "cpus": 0.5, "mem": 64, "instances": 4, "env": {"GREETING": "Hello"},
       "healthChecks": [{"protocol": "HTTP", "path": "/", "intervalSeconds": 5}]}
# name, user, array, CPUs, memory in GB, seconds
RUNS = [("fit", "ann", "1-6", 2, 12, 3000), ("render", "bob", "1-8", 4, 8, 100), ("solve", "cid", "1-40", 4, 24, 3000),
        ("align", "bob", "1-200", 2, 4, 3000), ("huge", "cid", None, 512, 1, 10)]


def submit(marathon, name, user, array, cpus, gigabytes, seconds):
    run = {"name": name, "run": {"cmd": "exec sleep %d" % seconds, "cpus": cpus, "mem": 1024 * gigabytes, "disk": 20000, "user": user,
                                  "maxCompletionTime": 3600}}
    answer = marathon.ask("POST", "/v1/runs", {**run, "array": array} if array else run)
    assert answer.status == 201, answer.text


def take(page, view, ready, name, height):
    page.resize(1360, height)
    page.run("location.hash = %s" % (json.dumps(view) if view else "location.hash"))
    page.wait(ready, timeout=120)
    looks.settle(page)
    page.picture(os.path.join(ROOT, "docs", "images", name + ".png"))


def test_make_the_readmes_picture(cluster, secure, pages):
    """Its jobs use the CPUs and the memory that they ask for, so the cluster is little larger than this machine."""
    secure.start(masters=3, agents=3, services=True, people=("ann", "bob"), master_flags={"cluster": "lab"},
                 agent_flags={"resources": "cpus:1;mem:2048;disk:10240"})
    app = {**WEB, "cpus": 0.1, "instances": 1, "user": "ann"}
    wait_for(lambda: secure.request("admin", "POST", "/v2/apps", app, to=secure.service).status in (201, 409), 60, "the app")
    for user, count, seconds in ("ann", 3, 3000), ("bob", 4, SECONDS / 3), ("ann", 3, 3000), ("bob", 6, 3000):
        work = "import time\ndata, end = b'x' * (280 << 20), time.time() + %d\nwhile time.time() < end: pass" % seconds
        run = {"cmd": 'exec nice python3 -c "%s"' % work, "cpus": 0.2, "mem": 350, "disk": 1024, "user": user}
        answer = secure.request(user, "POST", "/v1/runs", {"name": "fit", "array": "1-%d" % count, "run": run}, to=secure.service)
        assert answer.status == 201, answer.text
        time.sleep(SECONDS / 4)
    dashboard = Dashboard(cluster, functools.partial(secure.popen, "admin"))
    page = pages(dashboard, dashboard.link.partition(dashboard.address)[2])
    page.wait("!!document.querySelector('#troubles.good')", timeout=120)
    take(page, "#/", "document.querySelectorAll('.measured a').length == 2", "dashboard", 700)


def test_make_the_pictures(cluster, pages):
    masters = Masters(cluster, [{"cluster": "lab"}] * 3)
    leader = masters.wait_whole()
    for number in range(1, 5):
        cluster.start_agent(leader, master_flag=masters.list, hostname="n%d.localhost" % number, switch_user="false",
                            resources="cpus:16;mem:98304;disk:500000;ports:[%d-%d]" % (31000 + 200 * number, 31199 + 200 * number))
    marathon = Marathon(cluster, leader, master_flag=masters.list).start()
    marathon.change("POST", "/v2/apps", WEB, status=201)
    marathon.change("PUT", "/v2/apps/shop/web", {"mem": 96, "env": {"GREETING": "Welcome"}})
    for run in RUNS[:-1]:
        submit(marathon, *run)
        time.sleep(SECONDS / len(RUNS))
    page = pages(leader)
    page.masters.append(marathon.address)
    submit(marathon, *RUNS[-1])
    masters.others(leader)[0].kill()
    time.sleep(SECONDS / len(RUNS))
    wait_for(lambda: len(masters.ask("GET", "/troubles").json()["troubles"]) == 3, 120, "the troubles")

    take(page, "#/", "document.querySelectorAll('#troubles li').length == 2 && document.querySelectorAll('.measured a').length == 2",
         "problems", 940)
    take(page, "#/queue", "document.querySelectorAll('#pending tr[data-row]').length > 1 && !!document.querySelector('#trouble-badge')",
         "queue", 360)
    page.run("location.hash = '#/apps/shop/web'")
    page.wait("document.querySelectorAll('#configuration select option').length > 1")
    page.run("const list = document.querySelector('#configuration select'); list.selectedIndex = 1;"
             " for (const name of ['input', 'change']) list.dispatchEvent(new Event(name, {bubbles: true}))")
    take(page, None, "document.body.innerText.includes('Hello') && !!document.querySelector('[data-used]')", "services", 780)
