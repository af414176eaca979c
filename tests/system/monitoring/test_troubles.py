# SPDX-License-Identifier: Apache-2.0
"""/troubles on real masters and agents: each trouble is made, named, and ends with its remedy. tests/unit has the rules."""

import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import time

import pytest

import zookeeper
from group import CALM, Masters
from harness import BIN, wait_for, wait_for_text
from lib.certificates import make_certificate
from lib.small_disk import Disk, fill_up_to
from lib.status import SERVICE
from lib.wrong_clock import Clock

DOMAIN = {"fault_domain": {"region": {"name": "r"}, "zone": {"name": "z"}}}


def read_list(daemon, **options):
    answer = daemon.get("/troubles", **options)
    assert answer.status == 200, answer.text
    found = answer.json()
    # The disk of the machine that runs the tests is none of their business.
    return [one for one in found["troubles"] + found["unknown"] if one["kind"] != "disk_nearly_full" or "/disk/" in one["command"]]


def wait_trouble(daemon, kind, **options):
    return wait_for(lambda: next((one for one in read_list(daemon, **options) if one["kind"] == kind), None), 30,
                    lambda: "%s among %s" % (kind, read_list(daemon, **options)))


def wait_quiet(daemon, but=()):
    wait_for(lambda: all(one["kind"] in but for one in read_list(daemon)), 30, lambda: "the end of %s" % read_list(daemon))


def mesos(master, *words):
    return subprocess.run([BIN + "/mesos", "--master=" + master.address, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=30, check=False)


def apply_command(master, trouble):
    program, *words = shlex.split(trouble["command"])
    done = mesos(master, *words)
    assert program == "mesos" and done.returncode == 0, done.stderr


@pytest.mark.root
def test_an_agents_disk_fills(cluster, master):
    disk = Disk(cluster, "64m")
    agent = cluster.start_agent(master, prefix=disk.prefix, work_dir=disk.path + "/work")
    wait_quiet(master)
    fill_up_to(disk, 0.965)
    assert "96% full" in wait_trouble(master, "disk_nearly_full")["text"]
    disk.fill()
    trouble = wait_trouble(master, "agent_disk_full")
    shown = subprocess.run([*disk.prefix, *shlex.split(trouble["command"])], capture_output=True, text=True, check=True).stdout
    assert trouble["severity"] == "critical" and disk.path in shown and "100%" in shown
    assert wait_trouble(agent, "agent_disk_full")["text"] == trouble["text"]
    assert "disk_full" in mesos(master, "agent", "list").stdout
    assert "work directory is full" in mesos(master, "agent", "info", "S0").stdout
    assert master.get("/dashboard/agents").json()["rows"][0]["state"] == "disk_full"
    assert master.get("/dashboard/overview").json()["agents"]["disk_full"] == 1
    assert 'mesos_troubles_of_kind{severity="critical",part="agent",kind="agent_disk_full"} 1' in master.get("/metrics").text
    wait_for(lambda: agent.metrics()["disk/free_bytes"] < 1 << 20, what="the metric")
    master.kill()
    master.restart()  # a new leader hears of it too
    wait_trouble(master, "agent_disk_full")
    disk.free()
    os.unlink(disk.inside + "/ballast")
    wait_quiet(master)
    assert master.metrics()["troubles/critical"] == 0
    assert agent.read_log().count("Trouble agent_disk_full") == 2  # its start and its end


def test_an_agent_that_starts_no_container_is_named(cluster, master):
    launcher = cluster.path("launcher")
    os.mkdir(launcher)
    for name in "mesos-executor", "mesos-containerizer":
        os.symlink(os.path.join(BIN, name), os.path.join(launcher, name))
    cluster.start_agent(master, launcher_dir=launcher)
    os.unlink(launcher + "/mesos-containerizer")
    cluster.scheduler(master).run("true")
    assert "No container can be started" in wait_trouble(master, "agent_cannot_start_tasks")["text"]
    assert "blocked" in mesos(master, "agent", "list").stdout
    os.symlink(BIN + "/mesos-containerizer", launcher + "/mesos-containerizer")
    wait_quiet(master)


def test_an_agent_says_why_the_master_refuses_it(cluster):
    master = cluster.start_master(require_agent_domain=True, domain=json.dumps(DOMAIN))
    assert mesos(master, "maintenance", "schedule", "off/127.0.0.1").returncode == 0
    assert mesos(master, "maintenance", "start", "off/127.0.0.1", "--yes", "--now").returncode == 0
    off = cluster.start_agent(master, wait=False, hostname="off", domain=json.dumps(DOMAIN)).wait_serving()
    wait_for_text(off.log_path, "DOWN for maintenance")
    time.sleep(1.5)  # a survey, so this one would be named first
    agent = cluster.start_agent(master, wait=False).wait_serving()
    assert "domain" in wait_trouble(agent, "agent_refused")["text"]
    agent.stop()
    agent.flags["domain"] = json.dumps(DOMAIN)
    cluster.wait_registered(agent.restart())
    wait_quiet(agent)
    assert "Trouble agent_" not in off.read_log()  # its absence is planned


def test_a_work_directory_that_goes_away_is_named(cluster, master):
    agent = cluster.start_agent(master, work_dir=cluster.path("work"))
    wait_for(lambda: "disk/free_bytes" in agent.metrics(), what="the first look at the disk")
    os.rename(cluster.path("work"), cluster.path("away"))
    assert "No such file" in wait_trouble(master, "disk_fails")["text"]
    os.rename(cluster.path("away"), cluster.path("work"))
    wait_quiet(master)


def test_the_remedies_end_an_absence_and_a_maintenance(cluster):
    master = cluster.start_master(agent_ping_timeout="1secs", max_agent_ping_timeouts=2)
    lost = cluster.start_agent(master, hostname="lost")
    cluster.start_agent(master, hostname="kept")
    lost.kill()
    trouble = wait_trouble(master, "agent_unreachable")
    assert trouble["subject"] == "lost"
    assert mesos(master, "agent", "gone", "--yes", re.search(r"id \((.*?)\)", trouble["remedy"])[1]).returncode == 0
    for kind in "maintenance_missed", "maintenance_overdue":
        assert mesos(master, "maintenance", "schedule", "n9/10.0.0.9", "--duration=1ms").returncode == 0
        if kind == "maintenance_overdue":
            assert mesos(master, "maintenance", "start", "n9/10.0.0.9", "--yes", "--now").returncode == 0
        apply_command(master, wait_trouble(master, kind))
        if kind == "maintenance_overdue":
            assert mesos(master, "maintenance", "stop", "n9/10.0.0.9").returncode == 0
        wait_quiet(master)


def test_a_certificate_that_ends_soon_is_named_until_it_is_replaced(cluster):
    master = cluster.start_master(**make_certificate(cluster, 2))
    assert cluster.path("c.pem") in wait_trouble(master, "certificate_ends_soon")["remedy"]
    wait_for_text(master.log_path, "Trouble certificate_ends_soon")
    first = master.metrics()["tls/certificate_end_secs"]
    make_certificate(cluster, 90)
    master.send_signal(signal.SIGHUP)
    wait_quiet(master, but=["no_agents"])
    assert master.metrics()["tls/certificate_end_secs"] >= first + 88 * 86400
    assert "\nmesos_certificate_end_timestamp_seconds " in master.get("/metrics").text


def wait_clocks(leader, wanted):
    wait_for(lambda: {(one["kind"], one["subject"], one["values"][0]) for one in read_list(leader) if "clock" in one["kind"]} == wanted,
             40, lambda: "%s among %s" % (wanted, read_list(leader)))


@pytest.mark.rest
def test_clocks_apart(cluster):
    clock = Clock(cluster, -300)
    masters = Masters(cluster, election_timeout=CALM)
    leader = masters.wait_whole()
    standby, other = masters.others(leader)

    def set_clock(master):
        master.stop()
        master.environment = clock.environment
        master.restart()
    set_clock(standby)
    cluster.start_agent(leader, hostname="n1", environment=clock.environment)
    wait_clocks(leader, {("clocks_apart", "n1", "300"), ("clocks_apart", standby.address, "300")})
    set_clock(other)
    wait_clocks(leader, {("leader_clock_wrong", leader.address, "300")})
    clock.set(0)
    wait_quiet(leader)


@pytest.mark.rest
def test_the_leaders_clock_is_wrong(cluster):
    clock = Clock(cluster, 300)
    master = cluster.start_master(environment=clock.environment)
    for name, environment in ("own", clock.environment), ("n1", None), ("n2", None):
        cluster.start_agent(master, hostname=name, environment=environment)
    wait_clocks(master, {("leader_clock_wrong", master.address, "300")})
    clock.set(0)
    wait_quiet(master)


def test_a_failing_schedule_of_backups_is_named(cluster):
    master, folder = cluster.start_master(registry="replicated_log"), cluster.path("backups")
    assert mesos(master, "group", "backup", cluster.path("no", "file.db")).returncode != 0
    assert mesos(master, "group", "backup", "--keep=2", folder + "/").returncode == 2
    assert wait_trouble(master, "backup_failed")["values"][:2] == ["registry", folder]
    assert master.get("/troubles").json()["counts"]["backup_failed"] == 1
    os.mkdir(folder)
    schedule = cluster.popen([BIN + "/mesos", "--master=" + master.address, "group", "backup", "--every=1secs", folder],
                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for(lambda: len(os.listdir(folder)) > 2, what="some rounds")
    assert "backup_failed" in master.get("/troubles").text  # those were of another schedule
    assert mesos(master, "group", "backup", "--keep=2", folder + "/.").returncode == 0
    wait_quiet(master, but=["no_agents"])
    shutil.move(folder, folder + ".away")
    assert "Cannot save the backup" in wait_trouble(master, "backup_failed")["text"]
    schedule.kill()
    schedule.wait()
    wait_for(lambda: mesos(master, "group", "backup", cluster.path("file.db")).returncode == 0 and
             "backup_failed" not in master.get("/troubles").text, what="a backup by hand to end it")
    for form in "kind=x", "kind=registry&host=h", "kind=registry&failure=x", "kind=service&host=h&folder=f&every=0ms", "kind=service&x=1":
        assert master.post("/troubles/backup", form).status == 400, form
    assert [master.get("/troubles?limit=" + limit).status for limit in ("0", "x", "201", "200")] == [400, 400, 400, 200]


def test_news_of_a_backup_need_the_login_for_changes(cluster):
    with open(cluster.path("logins"), "w", encoding="utf-8") as file:
        json.dump({"credentials": [{"principal": "ops", "secret": "a-long-secret"}]}, file)
    master = cluster.start_master(registry="replicated_log", credentials=cluster.path("logins"), authenticate_http_readwrite=True)
    assert master.post("/troubles/backup", "kind=registry").status == 401
    assert master.post("/troubles/backup", "kind=registry", login="ops:a-long-secret").status == 202
    os.mkdir(cluster.path("backups"))
    done = mesos(master, "group", "backup", "--keep=2", cluster.path("backups"))
    assert done.returncode == 0 and "will not show how this schedule goes" in done.stderr


@pytest.mark.root
def test_the_masters_of_a_group(cluster):
    with open(cluster.path("secret"), "w", encoding="utf-8") as file:
        json.dump({"principal": "group", "secret": "a-long-secret"}, file)
    disk = Disk(cluster, "256m")
    masters = Masters(cluster, election_timeout=CALM, group_credential=cluster.path("secret"))
    leader = masters.wait_whole()
    odd, other = masters.others(leader)
    assert [one["kind"] for one in read_list(odd)] == ["master_stands_by"]
    assert odd.get("/troubles/own").status == 403
    odd.kill()
    assert wait_trouble(leader, "master_down")["subject"] == odd.address
    assert "master_unfit" not in leader.read_log()
    assert wait_trouble(leader, "no_quorum_margin")["values"] == ["2", "3"]
    odd.prefix = disk.prefix
    odd.flags.update(root_submissions=False, work_dir=disk.path + "/work")
    odd.start().wait_serving()
    leader = masters.wait_whole()
    fill_up_to(disk, 0.96)
    assert wait_trouble(leader, "master_settings_differ")["values"] == ["--root_submissions"]
    assert wait_trouble(leader, "disk_nearly_full")["subject"] == odd.address
    os.unlink(disk.inside + "/ballast")
    del odd.flags["root_submissions"]
    odd.stop()
    odd.restart()
    wait_quiet(masters.wait_whole(), but=["no_agents"])
    leader.kill()
    odd.kill()
    assert wait_for(lambda: other.serves() and wait_trouble(other, "no_leader"), 30)["severity"] == "critical"


@pytest.mark.rest
@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs ZooKeeper")
def test_masters_in_zookeeper(cluster):
    zk = zookeeper.ZooKeeper()
    try:
        leader, standby = cluster.start_pair(zk)
        own = wait_for(lambda: standby.get("/troubles/own").json(), what="the standby")
        assert own["settings"]["zk"] == "set"
        wait_for(lambda: standby.address in leader.get("/meseta/leader").text, what="the leader to see the standby")
        wait_trouble(leader, "no_agents")  # so surveys have seen both
        standby.stop()
        assert wait_trouble(leader, "master_left_election")["subject"] == standby.address
        leader.send_signal(signal.SIGHUP)  # as the rotation of logs does
        rules = pathlib.Path(cluster.path("acls.json"))
        rules.write_text("{}")
        time.sleep(2.5)  # two surveys
        assert "master_left_election" in leader.get("/troubles").text
        leader.stop()
        zk.nodes[0].kill()
        standby.flags["acls"] = str(rules)
        standby.start().wait_serving()
        wait_trouble(standby, "zookeeper_away")
        assert "settings" in standby.get("/troubles/own").json()
        rules.write_text('{"view_flags": [{"principals": {"type": "ANY"}, "flags": {"type": "NONE"}}]}')
        standby.send_signal(signal.SIGHUP)
        wait_for(lambda: (own := standby.get("/troubles/own")).status == 200 and "settings" not in own.json(), what="the new rules")
        standby.stop()
        del standby.flags["acls"]
        standby.flags["firewall_rules"] = '{"disabled_endpoints": {"paths": ["/master/flags"]}}'
        standby.start().wait_serving()
        wait_trouble(standby, "zookeeper_away")
        assert "settings" not in standby.get("/troubles/own").json()
        zk.nodes[0].start()
        wait_quiet(standby, but=["no_agents"])
    finally:
        zk.close()


def test_rules_hide_the_troubles_of_work_that_they_hide(cluster):
    rules = {"view_tasks": [{"principals": {"type": "ANY"}, "users": {"values": ["ann"]}},
                            {"principals": {"type": "ANY"}, "users": {"type": "NONE"}}]}
    master = cluster.start_master(acls=json.dumps(rules))
    service = cluster.scheduler(master, **SERVICE)
    wait_trouble(master, "service_unreported")
    report = {"troubles": [{"kind": "later", "subject": user or "nobody's", "user": user} for user in ("ann", "bob", None)]}
    report["troubles"] += [{"kind": kind, "subject": "7"} for kind in ("run_never_fits", "no_master_found", "service_displaced")]
    answer = master.post("/troubles/report?framework_id=" + service.framework_id, report, headers={"Mesos-Stream-Id": service.stream_id})
    assert answer.status == 202, answer.text
    found = master.get("/troubles").json()
    assert {(one["kind"], one["subject"]) for one in found["troubles"] if one["part"] not in ("machine", "cluster")} == {
        ("other_warning", "service"), ("service_displaced", "7")}
    assert found["counts"]["other_warning"] == 1 and found["unknown"] == []


@pytest.mark.root
def test_a_machine_of_a_secure_cluster_without_its_door(secure):
    secure.start(masters=2, life="1mins", people=["ann"])
    machine = secure["a1"]
    standby = secure.masters.others(secure.leader)[0]
    assert secure.request("admin", "GET", "/troubles/own", to=standby).status == 200
    assert secure.request("ann", "GET", "/troubles/own", to=standby).status == 403
    machine.door.stop()
    wait_trouble(secure.leader, "door_down")
    assert wait_trouble(secure.leader, "certificate_not_renewed")["values"][0] == "mesos-agent"
    assert "door_down" in secure.request("ann", "GET", "/troubles").text
    machine.start_door()
    wait_quiet(secure.leader, but=["service_missing", "two_masters"])  # this cluster runs no service
    secure.mesos("admin", "machine", "remove", "a1", "--yes")
    wait_trouble(secure.leader, "no_agents")
    assert secure.leader.metrics()["master/slaves_unreachable"] == 1
    assert "agent_unreachable" not in secure.leader.get("/troubles").text
