# SPDX-License-Identifier: Apache-2.0
"""The manual's site: it builds cleanly, its reference is complete, masters serve it, and its search finds the guides."""

import functools
import html
import json
import os
import pathlib
import re
import shutil
import subprocess
import urllib.parse

import pytest

from cli import Cli
from group import Services
from harness import BIN, BUILD, ROOT, wait_for
from lib.dashboard_command import Dashboard
from marathon_service import Marathon

# What people type, and the page that must be among the first three results.
SEARCHES = {
    "high availability": "admin/high-availability", "job array": "jobs/arrays", "service account": "admin/users",
    "cron": "jobs/cron", "rolling update": "services/updates", "job pending": "jobs/pending", "rbac": "admin/users",
    "firewall": "admin/production", "disaster recovery": "admin/backup", "quarantine": "admin/quarantine",
    "ingress": "services/load-balancer", "login node": "admin/cluster", "disk_nearly_full": "reference/problems",
    "gpu": "jobs/gpus", "interactive shell": "jobs/interactive", "cancel job": "jobs/cancel", "out of memory": "jobs/memory",
    "health check": "services/health-checks", "volume": "services/volumes", "secrets": "services/secrets", "rollback": "services/updates",
    # The page lacks a word of these.
    "job stuck pending": "jobs/pending", "limit gpus per user": "jobs/queue", "https custom domain": "services/load-balancer",
    "postgres persistent volume": "services/volumes", "kuberntes": "packages/kubernetes", "kuber": "packages/kubernetes",
    "cancelar": "jobs/cancel", "memória": "jobs/memory", "memoria": "jobs/memory", "job pendente": "jobs/pending",
}


@pytest.fixture(scope="module")
def built():
    return subprocess.run([ROOT + "/packaging/manual/build.py", BUILD], capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def site(built):
    assert built.stdout, built.stderr
    return pathlib.Path(built.stdout.strip())


def read_text(*paths):
    return html.unescape(re.sub(r"<[^>]+>", "", "".join(path.read_text("utf-8") for path in paths)))


def test_it_builds_without_a_warning(built):
    assert (built.stderr, built.returncode) == ("", 0)


def test_no_link_is_dead_and_nothing_comes_from_outside(site):
    texts = {str(path): path.read_text("utf-8") for path in site.rglob("*.html")}
    faults = []
    for page, text in texts.items():
        for tag, address in re.findall(r'<(\w+) [^>]*?\b(?:href|src)="([^"]*)"', text):
            url = urllib.parse.urlsplit(address)
            target = os.path.normpath(os.path.join(os.path.dirname(page), url.path)) if url.path else page
            if url.netloc:
                is_good = tag == "a"
            else:
                is_good = os.path.isfile(target) and (not url.fragment or 'id="%s"' % url.fragment in texts[target])
            faults += [] if is_good else [(page, address)]
    assert len(texts) > 100 and faults == []


def test_the_reference_has_each_command_flag_and_problem(site):
    text = read_text(*site.glob("reference/commands/*.html"), site / "reference/commands.html")
    for command in json.loads(subprocess.check_output([BIN + "/mesos", "help", "-o", "json"])):
        assert command["usage"] in text and all("--" + flag["name"] in text for flag in command["flags"]), command["name"]
    for program, page in ("mesos-agent", "flags/mesos-agent"), ("slurm/sbatch", "slurm/sbatch"):
        flags = re.findall(r"--(?:\[no-\])?[\w-]+", subprocess.check_output([BIN + "/" + program, "--help"], text=True))
        text = read_text(site / ("reference/%s.html" % page))
        assert len(flags) > 50 and [flag for flag in flags if flag not in text] == []
    tables = pathlib.Path(ROOT, "src/core/model").glob("trouble_kinds*.h")
    kinds = re.findall(r'K\(\w+, "(\w+)"', "".join(path.read_text("utf-8") for path in tables))
    text = (site / "reference/problems.html").read_text("utf-8")
    assert len(kinds) > 60 and [kind for kind in kinds if 'id="%s"' % kind.replace("_", "-") not in text] == []
    assert "The problem clears below 94 %" in text
    assert "minimumHealthCapacity" in read_text(site / "reference/fields/app.html")
    assert "%4a pads with zeros" in read_text(site / "reference/fields/submission.html")
    text = read_text(site / "reference/rest-api/runs.html")
    assert "Body: Submission. Response 201: RunStatus." in text and "Default: 1000." in text
    assert "hasMoreIndices" in read_text(site / "reference/rest-api/objects.html")
    alerts = re.findall(r"- alert: (\w+)", pathlib.Path(ROOT, "packaging/monitoring/alerts.yml").read_text("utf-8"))
    assert alerts and set(alerts) <= set(read_text(site / "reference/metrics.html").split())
    assert "spare_nodes" in read_text(site / "reference/packages/kubernetes.html")


def test_the_reference_has_each_metric_that_daemons_serve(site, cluster, master, agent):
    service = Services(cluster, master, 1).wait_whole()
    served = master.get("/metrics").text + agent.get("/metrics").text + service.ask("GET", "/metrics/prometheus").text
    names = set(re.findall(r"^# HELP (\w+)", served, re.M))
    assert "marathon_members_voting" in names
    assert names - set(re.findall(r"\w+", (site / "reference/metrics.html").read_text("utf-8"))) == set()


def test_a_master_serves_only_the_site(site, master):
    front = master.get("/docs/")
    assert front.body == (site / "index.html").read_bytes() and "default-src 'self'" in front.headers["Content-Security-Policy"]
    assert master.get("/docs").headers["Location"] == "docs/"
    assert (site / "../../../../build.ninja").exists()
    for path in "none.html", "admin", "../" * 4 + "build.ninja", "%2e%2e/" * 4 + "build.ninja":
        assert master.get("/docs/" + path).status in (400, 404), path
    assert master.post("/docs/").status == 405


def test_an_installation_gets_the_same_site(site, tmp_path):
    written = (site / "index.html").stat().st_mtime_ns
    subprocess.run(["env", "-u", "MANUAL", ROOT + "/packaging/install-prefix", BUILD, tmp_path / "usr", "/usr"], check=True)
    assert (site / "index.html").stat().st_mtime_ns == written, "Sphinx ran again"
    assert (tmp_path / "usr/share/doc/meseta/html/searchindex.js").read_bytes() == (site / "searchindex.js").read_bytes()
    shutil.rmtree(tmp_path / "usr")


@pytest.mark.root
def test_mesos_dashboard_serves_it(site, cluster, secure, pages):
    secure.start(people=("ann",))
    dashboard = Dashboard(cluster, functools.partial(secure.popen, "ann"))
    page = pages(dashboard, dashboard.link.partition(dashboard.address)[2])
    page.click("#to-manual")
    page.wait("location.pathname == '/docs/' && document.title == 'Meseta manual'")
    page.click("#to-dashboard")
    page.wait_text("ann", "document.querySelector('#reader')", 30)
    link = "https://%s/docs/reference/problems.html#service-missing" % secure.leader.address
    wait_for(lambda: link in secure.run("ann", "mesos", "status").stdout, 60, "the link in mesos status")


def test_status_and_dashboard_link_to_it(site, cluster, master, pages):
    service = Marathon(cluster, master).start()
    page = pages(service)
    page.masters.append(master.address)
    page.click("#to-manual")
    page.wait("location.pathname == '/docs/' && document.title == 'Meseta manual'")

    link = "http://%s/docs/reference/problems.html#no-agents" % master.address
    wait_for(lambda: link.encode() in Cli(cluster, master.address).run(["status"]).stdout, 60, "the link in mesos status")
    page = pages(master)
    page.click("[data-kind=no_agents] .trouble-manual")
    page.wait("location.href == %s && document.querySelector(':target h2')?.innerText.startsWith('no_agents')" % json.dumps(link))


def test_the_search_finds_the_fields_words(site, master, pages):
    page = pages(master, "/docs/")
    missed = {}
    for words, wanted in SEARCHES.items():
        query = "?q=" + urllib.parse.quote(words)
        page.open(page.base + "docs/search.html" + query)
        page.wait("location.search == '%s' && document.querySelector('.search-summary')?.innerText.length > 0" % query, words, 60)
        first = page.run("[...document.querySelectorAll('ul.search > li > a')].slice(0, 3).map((a) => a.pathname)")
        if "/docs/%s.html" % wanted not in first:
            missed[words] = first
    assert missed == {}
