# SPDX-License-Identifier: Apache-2.0
"""Who reads the dashboard: what he sees, how he leaves, and what is said where nobody is asked."""

import json

from harness import get
from test_authorization import HALF, NONE, OPS, some
from test_security import write_credentials


LOGIN = "framework:f w"


def start(cluster, environment=None, **rules):
    master = cluster.start_master(login=OPS, credentials=write_credentials(cluster, half="h"), acls=json.dumps(rules),
                                  authenticate_http_readonly=True, authenticate_http_readwrite=True,
                                  authenticate_http_frameworks=True, environment=environment)
    cluster.start_agent(master, environment=environment)
    return master


def sign_in(pages, master, login):
    """As by the browser's own prompt."""
    page = pages(master, "/health")
    page.expected += ["401", "favicon"]
    page.masters += ["%s@%s" % (one, master.address) for one in (login, "signed-out:signed-out")]
    page.open("http://%s@%s/dashboard/overview" % (login, master.address))
    page.wait("document.body.innerText.includes('cluster')")
    page.open(page.base)
    return page


def test_signing_out(cluster, pages):
    master = start(cluster)
    page = sign_in(pages, master, OPS)
    page.wait_text("ops", "document.querySelector('#reader')")
    assert page.run("!document.querySelector('#unguarded')")
    page.click("#sign-out")
    page.wait_text("You are signed out")
    assert page.text("#live") == "Signed out" and not page.text("#reader")
    # The browser has forgotten it: it asks its user, who does not answer here.
    question = "fetch('/dashboard/overview', {signal: AbortSignal.timeout(3000)}).then((a) => a.status, (error) => error.name)"
    assert page.run(question) in (401, "TimeoutError")


def test_over_tls(cluster, pages, certificates, speak_tls):
    speak_tls()
    master = start(cluster, certificates.settings())
    page = pages(master, "/health")  # which refuses plain requests
    page.call("Security.setIgnoreCertificateErrors", ignore=True)  # its authority is the test's own
    page.expected += ["401", "426", "favicon"]
    page.masters.append("%s@%s" % (OPS, master.address))
    page.open("https://%s@%s/dashboard/overview" % (OPS, master.address))
    page.wait("document.body.innerText.includes('cluster')")
    page.open("https://%s/" % master.address)
    page.wait_text("ops", "document.querySelector('#reader')")
    page.wait_text("Live", "document.querySelector('#live')")


def test_each_sees_his_own(cluster, pages):
    seen = [{"principals": some("half"), "users": some("nobody")}, {"principals": some("half"), "users": NONE}]
    master = start(cluster, view_frameworks=seen, view_tasks=seen, view_executors=seen)
    hidden = cluster.scheduler(master, name="hidden-one", login=LOGIN)
    shown = cluster.scheduler(master, name="shown-one", login=LOGIN, user="nobody")
    for scheduler in hidden, shown:
        scheduler.run("true", task_id=scheduler.framework["name"] + "-task")
    for login, names in (OPS, {"hidden-one-task", "shown-one-task"}), (HALF, {"shown-one-task"}):
        page = sign_in(pages, master, login)
        page.wait("document.querySelectorAll('#completed tr[data-row]').length == %d" % len(names))
        assert {row[0] for row in page.rows("#completed")} == names


def test_a_cluster_that_is_open_to_all_says_so(cluster, master, agent, pages):
    page = pages(master)
    page.wait_text("Open to all", "document.querySelector('#unguarded')")
    link = page.run("document.querySelector('#unguarded').getAttribute('href')")
    guide = get(master.address, link)
    assert guide.status == 200 and guide.text.startswith("# Security")
    assert page.run("!document.querySelector('#reader')")
