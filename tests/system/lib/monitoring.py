# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus on loopback, set up as the manual says: from an example of the package, with its alert rules as they are."""

import json
import pathlib
import re
import shutil
import subprocess
from urllib.parse import urlencode

import pytest

import harness
from harness import ROOT, find_port, get, wait_for

FILES = pathlib.Path(ROOT, "packaging", "monitoring")

needs_prometheus = pytest.mark.skipif(not (shutil.which("prometheus") and shutil.which("promtool")),
                                      reason="Debian's prometheus is not installed")


def promtool(*words, **options):
    return subprocess.run(["promtool", *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                          timeout=60 * harness.PATIENCE, **options)


def read_dashboard():
    return json.loads((FILES / "grafana.json").read_text())


class Prometheus:
    """`agents`: those that it must discover. `paths`: what replaces the example's paths."""

    def __init__(self, cluster, masters, agents, services, example="prometheus.yml", paths=None):
        self.address = "127.0.0.1:%d" % find_port()
        self.target_count = len(masters) + len(agents) + len(services)
        harness.plain_addresses.add(self.address)
        text = (FILES / example).read_text()
        for old, new in {"/usr/share/meseta/monitoring": str(FILES), "interval: 15s": "interval: 2s", **(paths or {})}.items():
            assert old in text
            text = text.replace(old, new)
        lists = [json.dumps([daemon.address for daemon in daemons]) for daemons in (masters, services)]
        text = re.sub(r"targets: .*", lambda _: "targets: " + lists.pop(0), text)
        text = re.sub(r"( +- \{url: '\w+://)[^/]+(.*)\}\n(?: +- \{url: .*\n)*",
                      lambda line: "".join(f"{line[1]}{one.address}{line[2]}, refresh_interval: 2s}}\n" for one in masters), text)
        pathlib.Path(cluster.path("prometheus.yml")).write_text(text)
        self.log = pathlib.Path(cluster.path("prometheus.log"))
        with self.log.open("wb") as log:
            self.process = cluster.popen(["prometheus", "--config.file=" + cluster.path("prometheus.yml"),
                                          "--storage.tsdb.path=" + cluster.path("tsdb"), "--web.listen-address=" + self.address],
                                         stdout=log, stderr=log)

    def ask(self, path, **parameters):
        answer = get(self.address, "/api/v1/%s?%s" % (path, urlencode(parameters)))
        assert answer.status == 200, (parameters, answer.text)
        return answer.json()["data"]

    def query(self, expression):
        return self.ask("query", query=expression)["result"]

    def wait_scraped(self):
        def is_ready():
            assert self.process.poll() is None, self.log.read_text()
            try:
                return get(self.address, "/-/ready").status == 200
            except OSError:
                return False
        wait_for(is_ready, 60, "Prometheus")
        wait_for(lambda: len(self.query("up == 1")) == self.target_count, 60,
                 lambda: "all targets: %s" % [(one["scrapeUrl"], one["lastError"]) for one in self.ask("targets")["activeTargets"]])
        return self

    def rules(self):
        return [rule for group in self.ask("rules")["groups"] for rule in group["rules"]]

    def alerts(self):
        """The alerts that fire or are pending, by the kind of their trouble, or else by their name."""
        rules = self.rules()
        assert [rule["lastError"] for rule in rules if rule["health"] == "err"] == []
        return {one["labels"]["kind" if rule["name"] == "MesetaTrouble" else "alertname"]: one for rule in rules for one in rule["alerts"]}

    def panels_without_data(self):
        """The titles of the dashboard's panels of which a query gives nothing now."""
        def fill(expression):
            return expression.replace("$cluster", "main").replace("$__rate_interval", "1m")
        return {panel["title"] for panel in read_dashboard()["panels"] for target in panel.get("targets", [])
                if not self.query(fill(target["expr"]))}
