# SPDX-License-Identifier: Apache-2.0
"""A cluster of three masters, three services and some agents, and the things that go wrong in it.

A mishap is a generator. It makes its trouble and yields. It then gets the trouble as `mesos status` has printed it, and does what the
remedy says. A command of `mesos` runs as it was printed. For `systemctl`, the test starts or signals the daemon itself.
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import time

import runs
from cli import DONE, FAILED, UNREACHABLE, Cli
from group import CALM, Masters, Services
from harness import BIN, make_task, wait_for
from lib.certificates import make_certificate
from lib.small_disk import Disk, fill_up_to

DOUBTFUL = 7
SMALL = {"cpus": 0.1, "mem": 16}


def on_host(host):
    return {"constraints": [["hostname", "IS", host]]}


def placed_on(host):
    return {"placement": {"constraints": [{"attribute": "hostname", "operator": "IS", "value": host}]}}


class Site:
    """The work runs on the agent `n1`. Each other agent is there for one mishap."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.masters = Masters(cluster, election_timeout=CALM, max_agent_ping_timeouts=40)  # agent_disconnected must last
        self.leader = self.masters.wait_whole()
        self.cli = Cli(cluster, self.masters.list)
        self.services = Services(cluster, None, master_flag=self.masters.list, election_timeout=CALM)
        self.disks = {host: Disk(cluster, "64m", host + "-disk") for host in ("full", "tight")}
        self.launcher = pathlib.Path(cluster.path("launcher"))
        self.launcher.mkdir()
        for name in "mesos-executor", "mesos-containerizer":
            (self.launcher / name).symlink_to(os.path.join(BIN, name))
        flags = {"n1": {"resources": "cpus:4;mem:2048;disk:1024"}, "away": {}, "blocked": {"launcher_dir": self.launcher},
                 "tls": make_certificate(cluster, 90),
                 **{host: {"prefix": disk.prefix, "work_dir": disk.path + "/work"} for host, disk in self.disks.items()}}
        self.agents = {host: cluster.start_agent(self.leader, master_flag=self.masters.list, hostname=host, wait=False, **own)
                       for host, own in flags.items()}
        for agent in self.agents.values():
            cluster.wait_registered(agent, self.leader, 30)
        self.service = self.services.wait_whole()
        # The disk of the machine that runs the tests is none of their business.
        own = shutil.disk_usage(cluster.directory)
        self.noise = {"disk_nearly_full"} if own.used > 0.92 * (own.used + own.free) else set()

    def daemons(self):
        return self.masters.members, list(self.agents.values()), self.services.members

    def status(self):
        """The exit status of `mesos status`, and what it lists, by kind."""
        done = self.cli.run("status --timeout=20secs -o json")
        assert done.stdout, done.stderr
        return done.returncode, self.by_kind(json.loads(done.stdout))

    def by_kind(self, answer):
        return {one["kind"]: one for one in answer["troubles"] + answer["unknown"] if one["kind"] not in self.noise}

    def apply(self, trouble):
        program, *words = shlex.split(trouble["command"])
        assert program == "mesos"
        self.cli(words)

    def follow(self, trouble, verb, words):
        """Runs the printed command, which only shows, and then the one that the remedy names."""
        self.apply(trouble)
        assert "`mesos %s`" % verb in trouble["remedy"]
        self.cli("%s %s" % (verb, words))

    def add_app(self, name, cmd, **fields):
        answer = self.service.ask("POST", "/v2/apps", {"id": name, "cmd": cmd, "portDefinitions": [], **SMALL, **on_host("n1"), **fields})
        assert answer.status == 201, answer.text
        return answer.headers["Marathon-Deployment-Id"]

    def change_app(self, name, **fields):
        answer = self.service.ask("PUT", "/v2/apps%s?force=true" % name, fields)
        assert answer.status == 200, answer.text
        return answer.headers["Marathon-Deployment-Id"]


# ---- what can go wrong ----

MISHAPS = {}


def mishap(*others):
    """The function has the name of its trouble's kind. `others`: the troubles and alerts that come with that."""
    def note(function):
        function.signs = {function.__name__, *others}
        MISHAPS[function.__name__] = function
        return function
    return note


@mishap("no_quorum_margin", "MesetaDaemonDown")
def master_down(site):
    standby = site.masters.others(site.leader)[0]
    standby.kill()
    trouble = yield
    assert (trouble["subject"], trouble["command"]) == (standby.address, "sudo systemctl start mesos-master")
    standby.restart()


@mishap("service_no_margin", "MesetaDaemonDown")
def service_down(site):
    standby = site.services.others(site.service)[0]
    standby.kill()
    trouble = yield
    assert (trouble["subject"], trouble["command"]) == (standby.address, "sudo systemctl start mesos-marathon")
    standby.launch()


@mishap()
def agent_disk_full(site):
    disk = site.disks["full"]
    disk.fill()
    trouble = yield
    assert trouble["subject"] == "full" and "Free space or files in " + disk.path in trouble["remedy"]
    disk.free()


@mishap()
def certificate_ends_soon(site):
    agent = site.agents["tls"]
    make_certificate(site.cluster, 2)
    agent.send_signal(signal.SIGHUP)
    trouble = yield
    assert trouble["subject"] == "tls" and agent.flags["ssl_cert_file"] in trouble["remedy"] and "SIGHUP" in trouble["remedy"]
    make_certificate(site.cluster, 90)
    agent.send_signal(signal.SIGHUP)


@mishap()
def run_never_fits(site):
    number = runs.submit(site.service, "true", run={"cpus": 64})
    trouble = yield
    assert trouble["subject"] == str(number)
    site.follow(trouble, "job cancel", number)


NIGHT = list(MISHAPS)


@mishap()
def disk_nearly_full(site):
    disk = site.disks["tight"]
    fill_up_to(disk, 0.965)
    trouble = yield
    assert trouble["subject"] == "tight" and "Free space or files in " + disk.path in trouble["remedy"]
    os.unlink(disk.inside + "/ballast")


@mishap("MesetaAgentDown")
def agent_disconnected(site):
    site.agents["away"].kill()
    trouble = yield
    assert (trouble["subject"], trouble["command"]) == ("away", "sudo systemctl start mesos-slave")
    site.agents["away"].restart()


@mishap()
def agent_cannot_start_tasks(site):
    helper = site.launcher / "mesos-containerizer"
    helper.unlink()
    site.add_app("/probe", "sleep 1000", **on_host("blocked"))
    wait_for(lambda: "agent_cannot_start_tasks" in site.agents["blocked"].get("/troubles").text, 30, "the agent to notice")
    site.cli("app delete probe --yes")
    trouble = yield
    assert trouble["subject"] == "blocked" and "No container can be started" in trouble["text"]
    helper.symlink_to(os.path.join(BIN, helper.name))


@mishap()
def maintenance_missed(site):
    site.cli("maintenance schedule n9/192.0.2.9 --duration=1ms")
    site.apply((yield))


@mishap()
def backup_failed(site):
    folder = site.cluster.path("backups")
    assert site.cli.run(["group", "backup", "--keep=2", folder]).returncode != DONE
    trouble = yield
    assert folder in trouble["text"] and "save a backup" in trouble["remedy"]
    os.mkdir(folder)
    site.cli(["group", "backup", "--keep=2", folder])


@mishap()
def framework_disconnected(site):
    scheduler = site.cluster.scheduler(site.leader, name="lost", failover_timeout=3600)
    task = make_task("sleep 1000")
    scheduler.launch(scheduler.take_offer(lambda offer: offer["hostname"] == "n1", 30), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    scheduler.close()
    trouble = yield
    assert trouble["subject"] == "lost"
    site.apply(trouble)
    assert "mesos framework teardown" in trouble["remedy"]
    site.cli(["framework", "teardown", "--yes", scheduler.framework_id])


@mishap()
def app_down_crashes(site):
    site.add_app("/crashes", "exit 3", backoffFactor=3)
    trouble = yield
    assert trouble["subject"] == "/crashes" and "exit status 3" in trouble["text"] and "deploy" in trouble["remedy"]
    site.apply(trouble)
    site.change_app("/crashes", cmd="sleep 1000")


@mishap()
def app_short_no_room(site):
    site.add_app("/large", "sleep 1000", instances=2, mem=1100)
    trouble = yield
    assert trouble["subject"] == "/large" and "ask for less" in trouble["remedy"]
    site.apply(trouble)
    site.change_app("/large", mem=16)


@mishap()
def deployment_stuck(site):
    site.service.wait_done(site.add_app("/shop", "sleep 1000", backoffFactor=3))
    site.change_app("/shop", cmd="exit 4")
    site.follow((yield), "app rollback --force", "shop")


@mishap()
def job_failing(site):
    needed = pathlib.Path(site.cluster.path("input"))
    job = {"id": "nightly", "run": {"cmd": "test -e %s" % needed, **SMALL, **placed_on("n1")},
           "schedules": [{"id": "s", "cron": "0 0 29 2 *"}]}
    assert site.service.ask("POST", "/v1/scheduled-jobs", job).status == 201
    for _ in range(3):
        site.cli("job run nightly --wait", FAILED)
    trouble = yield
    needed.touch()
    site.follow(trouble, "job run", "nightly --wait")


@mishap()
def run_dependency_failed(site):
    needed = pathlib.Path(site.cluster.path("copy"))
    first = runs.submit(site.service, "test -e %s" % needed, run=placed_on("n1"))
    second = runs.submit(site.service, "true", run=placed_on("n1"), after=[{"run": first}], ifImpossible="wait")
    trouble = yield
    needed.touch()
    site.follow(trouble, "job requeue --failed", first)
    runs.wait_ended(site.service, second)


# ---- those who should tell ----

class Watch:
    """Makes and mends mishaps. After each step, all views must show the troubles that are left, and no other.

    `prometheus` may be None. `look_at_page`, if given, gets the troubles by kind, and waits until the page shows them."""

    def __init__(self, site, prometheus=None, look_at_page=None):
        self.site, self.prometheus, self.look_at_page = site, prometheus, look_at_page
        self.going, self.troubles = {}, {}

    def make(self, names):
        for name in names:
            if name not in self.site.noise:
                self.going[name] = MISHAPS[name](self.site)
                next(self.going[name])
        self.check()

    def mend(self, names):
        for name in filter(self.going.__contains__, names):
            with contextlib.suppress(StopIteration):
                self.going.pop(name).send(self.troubles[name])
        self.check()

    def check(self):
        signs = {sign for name in self.going for sign in MISHAPS[name].signs}
        kinds = {sign for sign in signs if not sign.startswith("Meseta")}
        listed = wait_to_see("the home page's list", kinds, lambda: self.site.by_kind(self.site.leader.get("/troubles").json()))
        self.troubles = wait_to_see("mesos status", kinds, lambda: self.site.status()[1])
        self.check_command()
        assert all(listed[kind]["subject"] == self.troubles[kind]["subject"] for kind in kinds)
        if self.look_at_page:
            self.look_at_page(self.troubles)
        if self.prometheus:
            self.check_alerts(signs)

    def check_command(self):
        severities = {one["severity"] for one in self.troubles.values()}
        done = self.site.cli.run("status --timeout=20secs")
        expected = [FAILED] if "critical" in severities else [DOUBTFUL] if severities else [DONE, DOUBTFUL] if self.site.noise else [DONE]
        assert done.returncode in expected, done
        text = done.stdout.decode()
        shown = {kind: ["text"] if "cause" in one else ["remedy", "command"] for kind, one in self.troubles.items()}
        assert [kind for kind, keys in shown.items() if any(self.troubles[kind][key] not in text for key in keys)] == []

    def check_alerts(self, signs):
        noise = (*self.site.noise, "MesetaTroubleGrows")
        alerts = wait_to_see("Prometheus", signs,
                             lambda: {name: one for name, one in self.prometheus.alerts().items() if name not in noise})
        for kind, trouble in self.troubles.items():
            alert = alerts[kind]
            assert (alert["state"], alert["labels"]["severity"]) == ("firing", trouble["severity"])
            assert kind in alert["annotations"]["summary"]
            assert re.search(r"it: \w+ 127\.0\.0\.1:", alert["annotations"]["description"]), alert


def wait_to_see(view, names, read, timeout=90):
    """Waits until read() has exactly these keys, and returns that."""
    seen = {}

    def matches():
        nonlocal seen
        seen = read()
        return set(seen) == names or time.sleep(0.5)
    wait_for(matches, timeout, lambda: "%s, which lacks %s, and has beyond them %s" % (
        view, sorted(names - set(seen)), [seen[name] for name in set(seen) - names]))
    return seen


def lose_the_majority(site, prometheus):
    """Two of three masters die, and are started again. The last one is asked for the home page's list."""
    last, *dead = site.masters.others(site.leader)
    dead.append(site.leader)
    for master in dead:
        master.kill()
    wait_for(lambda: "no_leader" in last.get("/troubles").json()["counts"] or time.sleep(0.5), 90, "the last master to miss a leader")
    code, troubles = site.status()
    assert code == UNREACHABLE and "Start the masters that are down" in troubles["no_leader"]["remedy"]
    wait_for(lambda: {"no_leader", "MesetaNoLeader"} <= set(prometheus.alerts()) or time.sleep(0.5), 30, "the alerts")
    for master in dead:
        master.restart()
    site.leader = wait_for(site.masters.find_leader, 90, "a leader")
