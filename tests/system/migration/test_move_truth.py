# SPDX-License-Identifier: Apache-2.0
"""What `mesos move`, `mesos-agent --dry_run` and a daemon's first start say about a move from Apache Mesos is true and whole."""

import json
import os
import shutil
import struct
import subprocess
import sys

import pytest

import cli
import harness
import raw_protobuf
import zookeeper
from harness import find_port, make_task, wait_for
from lib.election import ensemble, place, start_master  # noqa: F401
from lib.mock_mesos import NAME, REGISTRY, at, join_as_mesos, make_mesos, serve  # noqa: F401
from lib.move_reports import found, list_lines, look, refusal_of, subjects, wait_move
from mesos_agent import FRAMEWORK_ID, read_messages, write

# ruff: noqa: F811

ANY = {"type": "ANY"}
VIEWS = {"view_flags": "flags", "view_frameworks": "users", "view_tasks": "users", "view_executors": "users", "view_roles": "roles",
         "view_containers": "users", "view_standalone_containers": "users",
         "get_quotas": "roles", "get_maintenance_schedules": "machines", "get_maintenance_statuses": "machines"}
with_zookeeper = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")


def strict(*without):
    rules = {kind: [{"principals": ANY, key: ANY}] for kind, key in VIEWS.items() if kind not in without}
    return json.dumps({"permissive": False, **rules})


def rule(kind, principals=ANY):
    return json.dumps({kind: [{"principals": principals, VIEWS[kind]: ANY}]})[1:-1]


def lead_as_meseta(master):
    master.flags["log_format"] = "text"
    master.pages["/move"] = {}


# ---- ACLs ----

def test_the_views_that_a_master_checks_are_enough(cluster):
    master = cluster.start_master(acls=strict(), registry="replicated_log")
    assert look(cli.Cli(cluster, master))["step"] == "done"
    assert master.get("/registry/backup").status == 200
    closed = cluster.start_master(acls=strict("view_containers"), registry="replicated_log")
    assert closed.get("/registry/backup").status == 403  # as in earlier releases


def test_a_leader_names_the_rule_that_is_missing(cluster):
    master = cluster.start_master(acls=strict("get_quotas", "view_tasks"))
    cli.Cli(cluster, master).fails("move", cli.DENIED, "ANY object in get_quotas, view_tasks")
    answer = master.get(REGISTRY)
    assert answer.status == 403 and "get_quotas" in answer.text
    cli.Cli(cluster, cluster.start_master(acls=strict("view_flags"))).fails("move", cli.DENIED, rule("view_flags"))


def test_a_missing_login_is_explained(cluster, tmp_path):
    (tmp_path / "logins").write_text("ann pw\n")
    master = cluster.start_master(credentials=tmp_path / "logins", authenticate_http_readonly=True, login="ann:pw")
    cli.Cli(cluster, master.address).fails("move", cli.DENIED, "To log in, set master.principal and master.secret")


def test_the_acls_of_mesos_are_judged_before_it_stops(cluster, serve):
    master = serve("master", login="jörg:secret")
    master.set_agents()
    shown = '%s {\n  principals {\n    values: "ann"\n    values: "j\\303\\266rg"\n  }\n  %s {\n    type: ANY\n  }\n}\n'
    master.flags.update(authenticate_http_readonly="true", authenticate_http_readwrite="true",
                        acls="permissive: false\n" + "".join(shown % pair for pair in VIEWS.items() if pair[0] != "view_roles"))
    mesos = cli.Cli(cluster, master.address)
    for setting in "master.principal jörg", "master.secret secret":
        mesos("config " + setting)
    need, = found(look(mesos, status=cli.FAILED), "needs")
    assert json.loads("{%s}" % need.partition("Add the rule ")[2]) == json.loads("{%s}" % rule("view_roles", {"values": ["jörg"]}))
    master.flags["acls"] += shown % ("view_roles", "roles")
    assert look(mesos)["step"] == "switch"


@with_zookeeper
def test_a_standby_says_what_it_would_hide_and_whom_it_would_let_in(cluster, serve, place):
    theirs = serve("master")
    seat = join_as_mesos(place, theirs)
    theirs.flags.update(quorum="1", authenticate_slaves="true")
    del theirs.flags["authenticate_agents"]
    mesos = cli.Cli(cluster, place.url())
    look(mesos)
    write(cluster.path("credentials"), "agent secret\n")
    ours = start_master(cluster, place, join_mesos=True, acls=strict("get_maintenance_statuses"))
    assert subjects(look(mesos, "--wait", cli.FAILED), "blocks", rule("get_maintenance_statuses")) == [ours.address]

    def restart(status, **flags):
        ours.stop()
        ours.flags.update(flags)
        ours.restart()
        wait_for(lambda: ours.get("/move").json()["stands"], 30, "it to stand")
        return look(mesos, "--wait --timeout=20secs" if status == cli.FAILED else "", status)
    assert subjects(restart(cli.FAILED, acls=strict()), "blocks", "lacks --authenticate_agents") == [ours.address]
    assert restart(cli.DONE, authenticate_agents=True, credentials=cluster.path("credentials"))["step"] == "switch"
    seat.leave()
    assert look(mesos, "--wait")["step"] == "done"

    # A master without any settings starts on an agent's machine, and later leads.
    stray = start_master(cluster, place)
    wait_for(lambda: stray.get("/move").json()["stands"], 30, "it to stand")
    assert subjects(look(mesos, status=cli.FAILED), "blocks", "open once it leads") == [stray.address] * 2
    ours.stop()
    assert subjects(look(mesos, "--wait", cli.FAILED), "blocks", "open now") == [stray.address] * 2
    assert "complete" not in mesos("move", cli.FAILED)


@with_zookeeper
def test_the_rules_for_the_way_back_are_named_before_our_leader_stops(cluster, serve, place):
    theirs = serve("master")
    seat = join_as_mesos(place, theirs)
    theirs.flags["quorum"] = "1"
    mesos = cli.Cli(cluster, place.url())
    look(mesos)
    ours = start_master(cluster, place, join_mesos=True)
    look(mesos, "--wait")
    seat.leave()
    look(mesos, "--wait")
    mesos("quota set a --limit=cpus:1")
    join_as_mesos(place, theirs)
    shown = "%s {\n  principals {\n    type: ANY\n  }\n  %s {\n    type: ANY\n  }\n}\n"
    theirs.flags.update(quorum="1", acls="permissive: false\n" + "".join(shown % pair for pair in VIEWS.items()))
    text, = found(look(mesos, "--back", cli.FAILED), "blocks")
    assert text.endswith('"update_quotas": [{"principals": {"type": "ANY"}, "roles": {"type": "ANY"}}]')
    theirs.flags["acls"] += shown % ("update_quotas", "roles")
    assert look(mesos, "--back")["targets"] == [ours.address]


@with_zookeeper
def test_a_master_with_two_entries_is_named(cluster, serve, place):
    master = serve("master")
    for _ in range(2):
        join_as_mesos(place, master)
    mesos = cli.Cli(cluster, place.url(), MALLOC_PERTURB_="90", GLIBC_TUNABLES="glibc.malloc.tcache_count=0")
    assert "waits: %s: ZooKeeper still has the entry" % master.address in mesos.run("move").stdout.decode(errors="replace")


# ---- flags ----

def test_an_agent_with_a_refused_flag_does_not_move(cluster, serve):
    master, plain, odd = serve("master"), serve("agent"), serve("agent")
    lead_as_meseta(master)
    odd.flags["hadoop_home"] = "/opt/hadoop"
    plain.flags["authenticate_http_executors"] = "true"
    master.set_agents(at(plain.address, kind="mesos"), at(odd.address, kind="mesos", hostname="odd"))
    mesos = cli.Cli(cluster, master.address)
    report = look(mesos)
    assert (report["targets"], subjects(report, "needs")) == ([NAME], ["odd:5051"])
    assert subjects(report, "note", "running executors go on under --authenticate_http_executors") == [NAME]
    assert mesos("move -q") == "127.0.0.1\n"
    assert "Do not go on" in mesos("move odd", cli.FAILED)
    assert look(mesos, "--accept")["targets"] == [NAME]  # as for a lost task
    look(mesos, "--accept odd")
    assert mesos("move -q") == "127.0.0.1\nodd\n"
    odd.flags["hooks"] = "another"
    assert subjects(look(mesos, "odd", cli.FAILED), "needs", "--hooks") == ["odd:5051"]


def start(program, *words, **variables):
    return subprocess.run([os.path.join(harness.BIN, program), *words], env=variables, capture_output=True, text=True,
                          timeout=30 * harness.PATIENCE, check=False)


def test_one_start_names_all_refused_flags(cluster):
    common = "--ip=127.0.0.1", "--port=%d" % find_port(), "--work_dir=" + cluster.path("work"), "--hooks=a", "--of_a_fork=1"
    agent = start("mesos-agent", *common, "--master=127.0.0.1:%d" % find_port(), "--gc_delay=soon", "--container_logger=com_example",
                  MESOS_ISOLATION="cgroups/cpu,volume/csi,com_example_Isolator", MESOS_AUTHORIZER="dcos")
    master = start("mesos-master", *common, MESOS_MODULES_DIR="/etc/modules", MESOS_OFFER_TIMEOUT="2mins")
    service = start("mesos-marathon", "--http_credentials", "ann:secret", "--zk", "zk://127.0.0.1:1/m", "--master", "127.0.0.1:1",
                    *common[-2:], MARATHON_HTTP_PORT="many")
    for done, names in (agent, ["--gc_delay", "--container_logger", "volume/csi", "com_example_Isolator", "MESOS_AUTHORIZER"]), (
            master, ["MESOS_MODULES_DIR"]), (service, ["MARATHON_HTTP_PORT"]):
        names += ["--hooks", "--of_a_fork"]
        assert done.returncode == 1 and done.stderr.startswith("%d settings are refused" % len(names)), done.stderr
        assert [name for name in names if name not in done.stderr] == []


def test_harmless_flags_are_taken(cluster):
    os.mkdir(cluster.path("empty"))
    folders = dict.fromkeys(("modules_dir", "resource_provider_config_dir", "csi_plugin_config_dir"), cluster.path("empty"))
    master = cluster.start_master(memory_profiling=True)
    agent = cluster.start_agent(master, memory_profiling=True, slave_subsystems="cpu,memory", gc_non_executor_container_sandboxes=True,
                                ip6_discovery_command="/bin/false", disk_profile_adaptor="org_apache_mesos_UriDiskProfileAdaptor",
                                agent_features='{"capabilities": [{"type": "MULTI_ROLE"}]}', **folders)
    assert cluster.scheduler(master).run("true")[1]["state"] == "TASK_FINISHED"
    agent.stop()
    write(cluster.path("empty", "provider.json"), "{}")
    assert refusal_of(agent).count("unless it names an empty directory") >= len(folders)


@pytest.mark.parametrize("has_election", [False, pytest.param(True, marks=with_zookeeper)])
def test_a_master_does_not_drop_the_registry_of_mesos(cluster, request, has_election):
    election = {"zk": request.getfixturevalue("place").url(), "quorum": 1, "zk_session_timeout": "2secs"} if has_election else {}
    write(cluster.path("work", "replicated_log", "CURRENT"), "MANIFEST-000002\n")
    master = cluster.start_master(wait=False, registry="replicated_log", work_dir=cluster.path("work"), **election)
    assert master.process.wait(10 * harness.PATIENCE) == 1
    assert "quotas, weights and agents would be lost" in refusal_of(master)
    master.flags["mesos_registry"] = "none"
    wait_move(master.restart(), "leading")
    cli.Cli(cluster, master)("weight set a 2")
    master.stop()
    master.flags["mesos_registry"] = None
    wait_move(master.restart(), "leading")
    assert master.get("/weights").json() == [{"role": "a", "weight": 2}]


# ---- health ----

def test_a_task_that_falls_sick_after_a_step_is_reported(cluster, master, agent):
    scheduler = cluster.scheduler(master, checkpoint=True)
    check = {"type": "COMMAND", "command": {"value": "test ! -e " + cluster.path("sick")}, "delay_seconds": 0, "interval_seconds": 0.1,
             "grace_period_seconds": 0, "consecutive_failures": 100000}
    scheduler.launch(scheduler.take_offer(), [make_task("sleep 1000", task_id="web", health_check=check)])

    def wait_health(value):
        scheduler.wait("UPDATE", lambda event: event["update"]["status"].get("healthy") is value)
    wait_health(True)
    mesos = cli.Cli(cluster, master)
    look(mesos)
    write(cluster.path("sick"), "")
    wait_health(False)
    assert subjects(look(mesos, status=cli.FAILED), "waits", "fails its health check") == ["task web on " + agent.address]
    scheduler.kill("web")
    scheduler.wait_end("web")
    assert subjects(look(mesos, status=cli.FAILED), "lost", "health check") == ["task web on " + agent.address]


def test_an_http_check_outlives_its_helper(cluster, master):
    helpers, port = cluster.path("libexec"), find_port()
    os.mkdir(helpers)
    for name in os.listdir(harness.BIN):
        os.symlink(os.path.join(harness.BIN, name), os.path.join(helpers, name))
    cluster.start_agent(master, launcher_dir=helpers)
    scheduler = cluster.scheduler(master)
    check = {"type": "HTTP", "http": {"port": port}, "delay_seconds": 0, "interval_seconds": 0.1, "grace_period_seconds": 60,
             "consecutive_failures": 2}
    command = "exec %s -m http.server -b 127.0.0.1 %d 2>%s" % (sys.executable, port, cluster.path("requests"))
    scheduler.launch(scheduler.take_offer(), [make_task(command, task_id="web", health_check=check)])
    scheduler.wait("UPDATE", lambda event: event["update"]["status"].get("healthy"), 30)

    def count_requests():
        with open(cluster.path("requests"), encoding="utf-8") as file:
            return file.read().count("GET /")
    shutil.rmtree(helpers)
    before = count_requests()
    wait_for(lambda: count_requests() > before + 5, what="more checks")
    scheduler.pump()
    assert not set(scheduler.states_of("web")) & set(harness.TERMINAL)


# ---- the agent's step ----

@pytest.mark.root
def test_the_dry_run_asks_the_master_and_tells_a_task_that_starts(cluster, mesos, serve):
    os.unlink(mesos.run_of("c1") + "/pids/libprocess.pid")
    report = mesos.call("--dry_run")
    assert report.returncode == 0 and [line for line in report.stdout.splitlines() if "'c1'" in line] == [
        "ends: task 'c1' of framework %s, which is still fetching or starting: let it run before Mesos' agent stops" % FRAMEWORK_ID]
    refused = mesos.call("--dry_run", "--isolation=volume/csi")
    assert refused.returncode == 1 and "volume/csi" in refused.stderr
    report = mesos.call("--dry_run", "--master=" + serve("master").address)
    assert report.returncode == 1 and "move the masters first" in list_lines(report, "blocks")[0]


@pytest.mark.root
def test_a_command_that_ends_between_the_agents_has_its_own_end(cluster, master, mesos):
    scheduler = mesos.make_scheduler()
    for name, status in ("c1", 0), ("v1", 3):
        write(mesos.sandboxes[name] + "/stderr",
              "its own\0words\nI1226 11:00:00.000000 71 executor.cpp:1041] Command exited with status %d (pid: 72)\n" % status)
        mesos.end(name)
    mesos.take_over()

    def find_ends():
        scheduler.pump()
        told = [event["update"]["status"] for event in scheduler.events if event["type"] == "UPDATE"]
        ends = {one["task_id"]["value"]: (one["state"], one["source"], one.get("message")) for one in told
                if "uuid" in one and one["task_id"]["value"] in ("c1", "v1") and one["state"] in harness.TERMINAL}
        return len(ends) == 2 and ends
    assert wait_for(find_ends, what="both ends") == {"c1": ("TASK_FINISHED", "SOURCE_EXECUTOR", "Command exited with status 0"),
                                                     "v1": ("TASK_FAILED", "SOURCE_EXECUTOR", "Command exited with status 3")}


@pytest.mark.root
def test_an_interrupted_destroy_is_finished(master, mesos):
    """Mesos writes the state without the volume to a file beside, removes the data, and then renames that file."""
    mesos.end("v1")
    write(mesos.run_of("v1") + "/executor.sentinel", "")
    state = mesos.work_dir + "/meta/resources/resources_and_operations."
    resources, disk = 2, 7  # the numbers of the fields
    data = raw_protobuf.encode([(resources, one) for one in read_messages(state + "state")[0][resources]
                                if disk not in raw_protobuf.decode(one)])
    write(state + "target", struct.pack("=I", len(data)) + data)
    assert "has begun to destroy the volume" in mesos.call("--dry_run").stdout
    agent = mesos.take_over()
    assert "persistence" not in json.dumps([agent.state()["reserved_resources_full"], master.state()["slaves"]])
    wait_for(lambda: not os.path.exists(mesos.work_dir + "/volumes/roles/mv/vol1"), what="its data to go")
