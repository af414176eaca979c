# SPDX-License-Identifier: Apache-2.0
"""`mesos status`, the home page's list and a real Prometheus name each trouble until its remedy. Ordinary load raises none."""

import itertools
import os
import pathlib
import re
import time

import pytest

import runs
from harness import wait_for
from lib import mishaps
from lib.mishaps import MISHAPS, NIGHT, SMALL, Site, Watch
from lib.monitoring import Prometheus, needs_prometheus, read_dashboard

pytestmark = [pytest.mark.root, needs_prometheus]


@pytest.fixture
def watch(cluster):
    site = Site(cluster)
    one = Watch(site, Prometheus(cluster, *site.daemons()).wait_scraped())
    one.check()
    return one


def test_each_trouble_is_named_until_its_remedy(watch):
    """All are made at once, since most are shown only after a wait."""
    assert len(MISHAPS) >= 15 and len(NIGHT) == 5
    watch.make(MISHAPS)

    # Now there is something for each panel.
    wait_for(lambda: not watch.prometheus.panels_without_data() or time.sleep(1), 20, watch.prometheus.panels_without_data)
    queries = [rule["query"] for rule in watch.prometheus.rules()]
    queries += [target["expr"] for panel in read_dashboard()["panels"] for target in panel.get("targets", [])]
    used = set(re.findall(r"\b(?:mesos|marathon)_\w+", " ".join(queries))) - {"mesos_daemon"}
    assert len(used) > 30 and used - set(watch.prometheus.ask("label/__name__/values")) == set()

    watch.mend([name for name in MISHAPS if name not in NIGHT])
    watch.mend(NIGHT)
    mishaps.lose_the_majority(watch.site, watch.prometheus)
    watch.check()


@pytest.mark.soak
def test_each_trouble_alone(watch):
    for name in MISHAPS:
        watch.make([name])
        watch.mend([name])


@pytest.mark.soak
def test_a_cluster_that_is_all_down_alerts(watch):
    """No daemon is left to report a trouble. The rules wait for as long as they do at a site."""
    masters, _, services = watch.site.daemons()
    for daemon in masters + services:
        daemon.kill()
    wanted = {"MesetaNoLeader", "MesetaNoServiceLeader", "MesetaDaemonDown"}
    wait_for(lambda: wanted <= {name for name, one in watch.prometheus.alerts().items() if one["state"] == "firing"} or time.sleep(1),
             200, "the alerts to fire")
    for daemon in masters:
        daemon.restart()
    for daemon in services:
        daemon.launch()
    watch.site.leader = wait_for(watch.site.masters.find_leader, 90, "a leader")
    watch.check()


# ---- an ordinary day ----

def deploy(site, turn):
    site.service.wait_done(site.change_app("/web", env={"TURN": str(turn)}))


def scale(site, turn):
    site.service.wait_done(site.change_app("/web", instances=2 + turn % 3))


def crowd_the_queue(site, _):
    """Each element needs a whole agent, and each fifth fails by its own fault."""
    first = runs.submit(site.service, "sleep 3; test $(($$ % 5)) != 0", run={"cpus": 1.5}, array="1-20")
    site.last_run = runs.submit(site.service, "true", after=[{"run": first, "on": "end"}])


def lose_an_instance(site, _):
    task = site.service.tasks("web")[0]["id"]
    assert site.service.ask("DELETE", "/v2/apps/web/tasks/" + task).status == 200


def drain_and_reboot(site, _):
    agent = site.agents["away"]
    name = agent.state()["id"]
    site.cli(["agent", "drain", name])
    wait_for(lambda: site.cluster.find_registration(agent, site.leader) is None and not agent.state()["frameworks"] or time.sleep(0.5),
             60, "the drain")
    agent.stop()
    time.sleep(15)  # longer than the master waits for an agent whose absence is not planned
    agent.restart()
    wait_for(lambda: site.cli.run(["agent", "reactivate", name]).returncode == 0 or time.sleep(0.5), 30, "the agent")
    site.cluster.wait_registered(agent, site.leader, 30)


def back_up(site, _):
    os.makedirs(site.cluster.path("backups"), exist_ok=True)
    site.cli(["group", "backup", "--keep=2", site.cluster.path("backups")])


def finish_the_queue(site, _):
    runs.wait_ended(site.service, site.last_run, 120)


@pytest.mark.soak
def test_ordinary_load_raises_none(watch):
    site, prometheus = watch.site, watch.prometheus
    began, seconds = time.monotonic(), float(os.environ.get("MESETA_SOAK_SECONDS", "3600"))
    logs = {path: path.stat().st_size for path in pathlib.Path(site.cluster.directory).glob("*.log")}
    for host in site.disks:  # too small for an hour's sandboxes
        site.cli(["agent", "deactivate", host])
    check = {"protocol": "COMMAND", "command": {"value": "true"}, "intervalSeconds": 5, "delaySeconds": 1}
    site.service.wait_done(site.add_app("/web", "sleep 100000", instances=3, constraints=[], healthChecks=[check]))
    job = {"id": "often", "run": {"cmd": "sleep 2", **SMALL}, "schedules": [{"id": "s", "cron": "* * * * *"}]}
    assert site.service.ask("POST", "/v1/scheduled-jobs", job).status == 201
    for turn in itertools.count():
        for step in crowd_the_queue, deploy, scale, back_up, lose_an_instance, drain_and_reboot, finish_the_queue:
            step(site, turn)
            assert site.status()[1] == {}, step.__name__
        if time.monotonic() - began > seconds:
            break
    # The logs and Prometheus also have what came and went between two looks.
    raised = {kind for path, start in logs.items() for kind in re.findall(r"Trouble (\w+) \(", path.read_bytes()[start:].decode())}
    assert len(logs) > 10 and raised - site.noise == set()
    fired = prometheus.query('count_over_time(ALERTS{alertstate="firing"}[%ds])' % (time.monotonic() - began))
    assert [one["metric"] for one in fired if one["metric"].get("kind") not in site.noise] == []
    assert float(prometheus.query("max(marathon_tasks_launched_total)")[0]["value"][1]) > 20 * (turn + 1)
    site.service.change("DELETE", "/v2/apps/web")
