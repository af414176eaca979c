# SPDX-License-Identifier: Apache-2.0
"""Where the site leads unasked, and what it says when it does not know all."""

import json
import time

from harness import get, wait_for
from marathon_service import Marathon
from test_authorization import ANY, NONE, some
from test_security import write_credentials
from test_site import AWAY, arrive

LABELS = {"labels": [{"key": "marathon_state", "value": "mine"}]}


def test_an_address_of_a_plain_user_needs_a_click(cluster, pages):
    """ann may run tasks only as herself, and calls her framework marathon. It never reports its troubles."""
    rules = {"run_tasks": [{"principals": some("ann"), "users": some("ann")}, {"principals": some("ann"), "users": NONE}]}
    master = cluster.start_master(credentials=write_credentials(cluster, ann="a"), acls=json.dumps(rules),
                                  authenticate_http_frameworks=True)
    hers = cluster.start_master()
    cluster.start_agent(master)
    ann = {"login": "ann:a", "principal": "ann", "user": "ann", "name": "marathon"}
    cluster.scheduler(master, webui_url="javascript:alert(1)", **ann)
    framework = cluster.scheduler(master, webui_url="http://%s/health" % hers.address, **ann).framework_id
    page = pages(master, "/#/?meseta.service=" + framework)
    page.expected = AWAY
    page.wait("!!document.querySelector('[data-kind=service_unreported]')")
    for view, title in ("#/jobs", "Cron jobs"), ("#/apps?service=" + framework, "Apps"):
        page.run("location.hash = '%s'" % view)
        arrive(page, master, title)
        assert "The principal ann has" in page.text("#services") and hers.address in page.text("#services")
        assert page.run("document.querySelectorAll('#services li').length") == 1
    page.masters.append(hers.address)
    page.click("#services a.button")
    page.wait("location.host == '%s'" % hers.address)
    page.open(page.base + "#/queue")
    page.wait("location.host == '%s' && location.hash == '#/queue'" % hers.address)


def test_hidden_services_are_not_called_missing(cluster, pages):
    master = cluster.start_master(acls=json.dumps({"view_frameworks": [{"principals": ANY, "users": NONE}]}))
    cluster.scheduler(master, webui_url="http://" + master.address, labels=LABELS)
    pages(master, "/#/apps").wait_text("access rules hide", "document.querySelector('#hidden-service')")


def test_old_trials_do_not_hide_the_service_that_runs(cluster, master):
    for _ in range(32):
        cluster.scheduler(master, name="trial", failover_timeout=600, webui_url="http://" + master.address, labels=LABELS).stream.close()
    cluster.scheduler(master, name="real", webui_url="http://" + master.address, labels=LABELS)
    wait_for(lambda: [one["name"] for one in get(master.address, "/dashboard/overview").json()["services"]] == ["real"] + ["trial"] * 31)
    assert get(master.address, "/dashboard/overview").json()["services_omitted"] == 1


def test_a_service_that_the_master_refuses_its_list(cluster, pages):
    """Its page also uses the address that it was given for the masters, and asks for the nodes without haste."""
    master = cluster.start_master(credentials=write_credentials(cluster), authenticate_http_readonly=True, login="ops:s3cret")
    given = "localhost:" + master.address.split(":")[1]
    marathon = Marathon(cluster, master, mesos_leader_ui_url="http://%s/health" % given).start()
    wait_for(lambda: marathon.get("/page/status")["hasMaster"])
    began = time.monotonic()
    page = pages(marathon, "/ping")
    page.call("Fetch.enable", patterns=[{"urlPattern": "*/v2/events"}])  # as a proxy that holds them back
    page.open(page.base + "#/queue/nodes")
    page.expected = AWAY
    page.masters.append(given)
    page.wait_text("Not all is known", "document.querySelector('#trouble-badge')", 30)
    page.call("Fetch.disable")
    page.wait_text("Live", "document.querySelector('#live')")
    time.sleep(2.5)
    assert sum(one.endswith("/v1/queue/nodes") for one in page.requests) <= 1 + (time.monotonic() - began) / 10
    page.click("#to-usage")
    page.wait("location.host == '%s'" % given)


def test_a_given_address_stays_as_it_is(cluster, master, pages):
    marathon = Marathon(cluster, master)
    given = "localhost:%d" % marathon.port
    marathon.flags["webui_url"] = "http://" + given
    marathon.start()
    wait_for(lambda: marathon.ask("GET", "/page/cluster").json().get("serviceCount") == 1)
    assert set(marathon.get("/page/cluster")) == {"cluster", "serviceCount"}
    pages(master, "/#/services").wait_text(given, "document.querySelector('#services')")


def test_a_service_does_not_lend_its_certificate(cluster, certificates, pages):
    settings = certificates.settings(SUPPORT_DOWNGRADE="true")
    marathon = Marathon(cluster, cluster.start_master(environment=settings)).start(settings)
    assert not marathon.get("/page/status")["showsCluster"]
    assert [marathon.ask("GET", path).status for path in ("/page/cluster", "/page/troubles")] == [404, 404]
    pages(marathon).wait("/^(Status|At least .*)$/.test(document.querySelector('#trouble-badge')?.innerText)", "a sum of its own list")
