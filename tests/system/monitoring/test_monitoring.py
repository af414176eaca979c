# SPDX-License-Identifier: Apache-2.0
"""The files of packaging/monitoring and the metrics' names, tried with Prometheus' own programs. test_mishaps.py has real troubles."""

import itertools
import pathlib
import re
import time

import pytest

from group import CALM, Masters, Services
from harness import ROOT, wait_for
from lib.certificates import make_certificate
from lib.monitoring import FILES, Prometheus, needs_prometheus, promtool, read_dashboard

pytestmark = needs_prometheus

MANUAL = pathlib.Path(ROOT, "docs/admin/monitoring.md")
CASES = pathlib.Path(__file__).with_name("alerts_cases.yml")

# Released names that break a convention. None may be added.
OLD_NAMES = {
    "mesos_members_round_trip_milliseconds", "marathon_uptime_gauge_seconds",
    *("mesos_%s_recent_%s" % pair for pair in itertools.product(
        ["allocator_allocation_run", "allocator_allocation_run_latency", "registrar_state_store"], ["count", "seconds"])),
    *("marathon_%s_gauge" % name for name in "apps_active groups_active deployments_active instances_running instances_staged".split()),
    *("marathon_members_%s_gauge" % name for name in
      "total voters reachable sound_voters round_trip_ms has_conflict has_leader term applied_index unwritten_bytes".split()),
    *("marathon_%s_counter" % name for name in
      "tasks_launched tasks_ended members_leader_changes members_lease_lapses members_messages_dropped".split()),
}


def test_the_rules():
    for words in ("check", "rules", "--lint-fatal", FILES / "alerts.yml"), ("test", "rules", CASES):
        done = promtool(*words)
        assert done.returncode == 0, done.stdout
    names = re.findall(r"- alert: (\w+)", (FILES / "alerts.yml").read_text())
    assert names and [name for name in names if name not in CASES.read_text()] == []


def test_the_panels_lie_apart_and_show_one_cluster():
    panels = read_dashboard()["panels"]
    cells = [(x, y) for at in (panel["gridPos"] for panel in panels)
             for x in range(at["x"], at["x"] + at["w"]) for y in range(at["y"], at["y"] + at["h"])]
    assert len(set(cells)) == len(cells) and max(cells)[0] == 23
    assert len({panel["id"] for panel in panels}) == len({panel["title"] for panel in panels}) == len(panels)
    for panel in (panel for panel in panels if panel["type"] != "row"):
        assert panel["datasource"]["uid"] == "${datasource}"
        for target in panel["targets"]:
            assert not re.search(r'\b(up|marathon_\w+|mesos_(?!daemon)\w+)\b(?!\{cluster="\$cluster")', target["expr"]), panel["title"]


def test_promtool_complains_only_of_old_names(cluster):
    masters = Masters(cluster, [{}], election_timeout=CALM)
    master = masters.wait_whole()
    agent = cluster.start_agent(master, **make_certificate(cluster, 2))
    service = Services(cluster, master, 1).wait_whole()
    service.change("POST", "/v2/apps", {"id": "/web", "cmd": "sleep 600", "cpus": 0.1, "mem": 16}, 201)
    wait_for(lambda: "marathon_instances_wanted 1" in service.ask("GET", "/metrics/prometheus").text and
             "certificate_ends_soon" in master.get("/metrics").text, what="the metrics of work and troubles")
    of_service = service.ask("GET", "/metrics/prometheus").text
    complaints = []
    for text in master.get("/metrics").text, agent.get("/metrics").text, of_service:
        done = promtool("check", "metrics", input=text)
        assert done.returncode in (0, 3), done.stdout
        complaints += done.stdout.splitlines()
    assert complaints and [line for line in complaints if line.split()[0] not in OLD_NAMES or "no help" in line] == []

    # The examples drop just the names that have a twin.
    values = dict(line.split() for line in of_service.splitlines() if not line.startswith("#"))
    table = pathlib.Path(ROOT, "src/daemons/marathond/metrics.c").read_text()
    twins = {old.replace(".", "_"): new for old, new in re.findall(r'\{"(marathon\.[\w.]+)", "(marathon_\w+)"\}', table)}
    assert OLD_NAMES - set(values) == {name for name in OLD_NAMES if name.startswith("mesos_")}
    assert twins and all(values[old] == values[new] for old, new in twins.items())
    for example in FILES.glob("prometheus*.yml"):
        dropped = re.search("regex: (.*)", example.read_text())[1]
        assert {name for name in values if re.fullmatch(dropped, name)} == set(twins)
    service.change("DELETE", "/v2/apps/web")


def test_an_agent_that_is_away_stays_a_target(cluster):
    master = cluster.start_master(registry="replicated_log", agent_ping_timeout="1secs", max_agent_ping_timeouts=2)
    assert master.get("/metrics/targets").json() == []
    agent = cluster.start_agent(master, hostname="127.0.0.1")
    wanted = [{"targets": [agent.address], "labels": {"mesos_daemon": "agent", "node": "127.0.0.1"}}]
    assert master.get("/metrics/targets").json() == wanted
    master.kill()
    agent.kill()
    master.restart()
    assert master.get("/slaves").json()["recovered_slaves"] and master.get("/metrics/targets").json() == wanted
    agent.restart()
    wait_for(lambda: master.get("/slaves").json()["slaves"], 20, "the agent")
    agent.kill()
    wait_for(lambda: master.get("/slaves?brief=true").json()["unreachable_slaves"], 20, "an unreachable agent")
    assert master.get("/metrics/targets").json() == wanted


@pytest.mark.root
def test_a_secure_cluster(secure, cluster):
    secure.start(services=True, people=[])
    secret = pathlib.Path(cluster.path("secret"))
    command = re.search(r"\$ sudo (mesos logins add .*) \| sudo install", MANUAL.read_text())[1]
    secret.write_text(secure.run("admin", "sh", "-c", command).stdout)
    paths = {"/var/lib/mesos-member": secure["m1"].folder, "/etc/prometheus/meseta-secret": str(secret)}
    prometheus = Prometheus(cluster, [secure.leader], [secure.agent], [secure.service], "prometheus-secure.yml", paths).wait_scraped()
    assert len(prometheus.query("last_over_time(mesos_certificate_end_timestamp_seconds[1h]) > time()")) == 3
    assert set(prometheus.ask("label/__name__/values")) & {"marathon_apps", "marathon_apps_active_gauge"} == {"marathon_apps"}

    # Prometheus finds a new node by itself, and forgets a removed node.
    def list_nodes():
        return {one["labels"]["node"]: one["health"] for one in prometheus.ask("targets")["activeTargets"] if "node" in one["labels"]}
    first = list_nodes()
    late = secure.join("agent")
    late.start_door()
    late.start_agent()
    wait_for(lambda: list_nodes() == {**first, late.name: "up"}, 30, list_nodes)
    secure.mesos("admin", "machine", "remove", late.name, "--yes")
    wait_for(lambda: list_nodes() == first, 30, list_nodes)

    # The daemons wait up to 10 s before they name a door or a service that is missing. The rules must have seen a later scrape.
    wait_for(lambda: prometheus.query("min(mesos_master_uptime_seconds or marathon_uptime_seconds) > 12") or time.sleep(0.5), 60, "12 s")
    for _ in range(2):
        seen = {(rule["name"], rule["lastEvaluation"]) for rule in prometheus.rules()}
        wait_for(lambda old=seen: not old & {(rule["name"], rule["lastEvaluation"]) for rule in prometheus.rules()}, 30, "the rules")
    assert prometheus.query("mesos_troubles")
    wait_for(lambda: set(prometheus.alerts()) <= {"disk_nearly_full"}, 30, prometheus.alerts)

    # Without a master and a service, nobody reports a trouble.
    secure.leader.kill()
    secure.service.kill()
    wait_for(lambda: {"MesetaNoLeader", "MesetaNoServiceLeader", "MesetaDaemonDown"} <= set(prometheus.alerts()), 30, prometheus.alerts)
