# SPDX-License-Identifier: Apache-2.0
"""The cluster owns its settings (docs/admin/configuration.md)."""

import json
import pathlib
import shutil
import socket
import subprocess

import pytest

from harness import ROOT, find_port, make_task, wait_for
from lib.small_disk import Disk
from secure import run_secure

secure = pytest.fixture(run_secure)
APP = {"id": "web", "cmd": "exec sleep 600", "cpus": 0.1, "mem": 32, "portDefinitions": []}


def cluster_command(secure, *words, who="admin"):
    """The exit status, and all that it has printed."""
    done = secure.run(who, "mesos", "cluster", *words)
    return done.returncode, done.stdout + done.stderr


def read_settings(secure):
    return json.loads(secure.mesos("admin", "cluster", "settings", "-o", "json"))


def wait_applied(secure, **counts):
    """Waits until so many daemons of each kind have reported the cluster's settings."""
    def is_done():
        found = secure.masters.ask("GET", "/meseta/settings").json()["counts"]
        return all(found[daemon]["applied"] == count for daemon, count in counts.items())
    wait_for(is_done, 30, lambda: "the daemons' reports: %s" % read_settings(secure))


def flag_of(daemon, name):
    return daemon.get("/flags").json()["flags"].get(name)


def wait_problem(secure, kind):
    def find():
        return next((one for one in secure.masters.ask("GET", "/troubles").json()["troubles"] if one["kind"] == kind), None)
    return wait_for(find, 30, kind)


def find_leading_service(secure):
    for machine in secure.machines:
        if machine.service and machine.service.process.poll() is None:
            answer = secure.request("admin", "GET", "/v2/leader", to=machine.service)
            if answer.status == 200 and answer.json()["leader"].endswith(":%d" % machine.service_port):
                return machine.service
    return None


def test_a_change_reaches_all_daemons_and_survives_an_election(secure):
    secure.start(masters=3, services=True, people=["ann"])
    secure.service.change("POST", "/v2/apps", APP, 201)
    tasks = [task["id"] for task in secure.service.tasks("web")]
    wait_applied(secure, master=3, marathon=3, agent=1)

    status, text = cluster_command(secure, "set", "members_queue_only=true", "offer_packing=true", "gc_delay=3days")
    assert status == 0 and "mesos-agent on m1 is offline" in text, text
    assert [flag_of(machine.master, "offer_packing") for machine in secure.machines[:3]] == ["true"] * 3
    assert flag_of(secure.agent, "gc_delay") == "3days"

    secure.leader.kill()
    wait_for(lambda: find_leading_service(secure), 30, "a leading service").kill()
    service = wait_for(lambda: find_leading_service(secure), 30, "the next service")
    answer = wait_for(lambda: (one := secure.request("ann", "POST", "/v2/apps", {**APP, "id": "hers"}, to=service)).status != 503 and one)
    assert answer.status == 403 and "queue" in answer.text
    assert {one["name"] for one in read_settings(secure)["settings"]} >= {"members_queue_only", "offer_packing", "gc_delay"}
    wait_for(lambda: [task["id"] for task in secure.leader.get("/tasks").json()["tasks"] if task["state"] == "TASK_RUNNING"] == tasks,
             30, "the same task")


def test_bad_changes_are_refused(secure, cluster):
    audit = pathlib.Path(cluster.path("audit.log"))
    secure.start(people=["ann"], master_flags={"audit_log": audit})
    path = pathlib.Path(cluster.path("acls.json"))
    before = read_settings(secure)["settings"]
    no_agents = {"register_agents": [{"principals": {"type": "ANY"}, "agents": {"type": "NONE"}}]}
    for_group = {"register_frameworks": [{"principals": {"values": ["ann", "@students"]}, "roles": {"type": "NONE"}}]}
    for acls, reason in (({"permissive": False}, "lock out every admin"), (no_agents, "lock out the node"), ({"run_task": []}, "run_task"),
                         (for_group, "'@students' would match nobody")):
        path.write_text(json.dumps(acls))
        status, text = cluster_command(secure, "set", "master.acls=@%s" % path)
        assert status != 0 and reason in text, text
    for words, reason in (
            (["gc_delay=1days", "gc_dely=1days"], "no setting 'gc_dely'"),
            (["gc_delay=soon"], "mesos-agent would not start"),
            (["agent_ping_timeout=1ms"], "between 1secs and 15mins"),
            (["http_endpoints=ftp://ann:hush@127.0.0.1/"], "mesos-marathon would not start"),
            (["executor_reregistration_timeout=1secs"], "at least 5secs"),
            (["recovery_timeout=1secs"], "at least 1mins"),
            (["isolation=cgroups/none"], "cgroups/none"),
            (["docker_registry=htp://127.0.0.1:5000"], "http:// or https://"),
            (["mesos_role=a b"], "mesos_role"),
            (["logging_level=LOUD"], "not a log level"),
            (["members_queue_only="], "needs a value"),
            (["work_dir=/tmp"], "local flag"),
            (["audit_log=/etc/passwd"], "audit=true"),
            (["isolate_gpus=false"], "'agent.isolate_gpus' is no setting any more, since now a task can open only its own GPUs"),
            (["launch_ports=80"], "Flag 'launch_ports' takes"),
            (["attributes=rack:1"], "--node"),
            (["members_queue_only=true", "--node=m1"], "same on all masters"),
            (["gc_delay=1days", "--node=a9"], "a9"),
            (["acls=%s" % path], "acls=@FILE"),
            (['firewall_rules={"disabled_endpoints":{"paths":["/meseta/settings"]}}'], "/meseta"),
            (["gc_delay"], "NAME=VALUE")):
        status, text = cluster_command(secure, "set", *words)
        assert status != 0 and reason in text, text
    wait_for(lambda: "set recovery_timeout" in audit.read_text(), what="the audit log")
    assert "set http_endpoints" in audit.read_text() and "hush" not in audit.read_text()
    assert cluster_command(secure, "set", "gc_delay=1days", who="ann")[0] == 6
    for who in "ann", "agent":
        assert secure.request(who, "POST", "/meseta/settings", {"changes": [{"name": "gc_delay", "value": "1days"}]}).status == 403
        assert secure.request(who, "GET", '/meseta/settings/report?report={"daemon":"master","digest":1}').status == 403
    assert read_settings(secure)["settings"] == before

    path.write_text('{"view_flags": [{"principals": {"values": ["ada"]}, "flags": {"type": "NONE"}}]}\n')
    secure.mesos("admin", "cluster", "set", "master.acls=@%s" % path, "certificate_lifetime=10days")
    assert "ada" in flag_of(secure.leader, "acls")
    assert read_settings(secure)["lifetime_seconds"] == 10 * 86400


def test_nodes_catch_up_and_local_flags_win(secure, cluster):
    secure.start(agents=2, people=())
    off, own = secure["a1"].agent, secure["a2"].agent
    off.stop()
    own.stop()
    own.flags["gc_delay"] = "5days"
    own.start()
    wait_applied(secure, agent=1)
    logins = pathlib.Path(cluster.path("logins.json"))
    logins.write_text('{"auths": {"registry.test": {"auth": "aHVzaDpodXNo"}}}')

    status, text = cluster_command(secure, "set", "gc_delay=3days", "docker_config=@%s" % logins)
    assert status == 0 and "a1 is offline" in text and "a2 has local flags that win over the cluster's: --gc_delay" in text, text
    assert (flag_of(own, "gc_delay"), flag_of(own, "docker_config")) == ("5days", "***")
    assert wait_problem(secure, "setting_overridden")["values"] == ["agent", "gc_delay"]
    assert "--gc_delay" in secure.mesos("admin", "cluster", "settings")

    off.start()
    wait_applied(secure, agent=2)
    assert flag_of(off, "gc_delay") == "3days"
    secure.mesos("admin", "cluster", "set", "gc_delay=1days", "--node=a1")
    assert flag_of(off, "gc_delay") == "1days"

    new = secure.join("agent").start_agent()
    assert flag_of(new, "gc_delay") == "3days" and "Starting again" not in new.read_log()
    secure.mesos("admin", "cluster", "unset", "gc_delay", "--node=" + off.state()["id"])
    assert flag_of(off, "gc_delay") == "3days"

    shown = text + json.dumps(read_settings(secure)) + json.dumps(secure["a1"].roster())
    assert "aHVzaDpodXNo" not in shown + secure.leader.read_log() + off.read_log()
    file = pathlib.Path(secure["a1"].path("settings", "agent.json"))
    assert "aHVzaDpodXNo" in file.read_text() and file.stat().st_mode & 0o077 == 0


def test_a_setting_arrives_once_a_full_disk_is_freed(secure, cluster):
    secure.start(people=())
    disk, machine = Disk(cluster, "1m"), secure.join("agent")
    shutil.copytree(machine.folder, disk.inside + "/member")
    secure.mesos("admin", "cluster", "set", "gc_delay=2days")
    agent = machine.start_agent(prefix=disk.prefix, membership=disk.path + "/member")
    wait_applied(secure, agent=2)
    agent.stop()
    secure.mesos("admin", "cluster", "set", "gc_delay=3days")
    disk.fill()
    agent.start()
    assert "No space left" in wait_problem(secure, "settings_not_applied")["text"]
    disk.free()
    wait_applied(secure, agent=2)
    assert flag_of(agent, "gc_delay") == "3days"


def test_a_value_that_does_not_start_is_taken_back(secure):
    secure.start(agents=2, services=True, people=(), agent_flags={"isolation": None, "launcher": None})
    wait_applied(secure, marathon=1, agent=2)
    before = read_settings(secure)["settings"]
    status, text = cluster_command(secure, "set", "isolation=linux/seccomp", "seccomp_config_dir=/nowhere", "seccomp_profile_name=none")
    assert status == 1 and "was taken back" in text and "seccomp profile" in text, text
    assert sorted("taken back here" in secure[name].agent.read_log() for name in ("a1", "a2")) == [False, True]
    assert "seccomp profile" in wait_problem(secure, "setting_taken_back")["values"][2]

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as taken:
        taken.bind(("127.0.0.1", 0))
        status, text = cluster_command(secure, "set", "dns_port=%d" % taken.getsockname()[1])
    assert status == 1 and "mesos-marathon on m1 did not start" in text, text
    assert read_settings(secure)["settings"] == before
    wait_applied(secure, marathon=1, agent=2)


def test_a_second_port_that_is_taken_is_no_fix(secure):
    secure.start(agents=0, services=True, people=())
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as first, socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as second:
        port = find_port()
        assert cluster_command(secure, "set", "dns_port=%d" % port)[0] == 0
        secure.service.kill()
        first.bind(("127.0.0.1", port))
        second.bind(("127.0.0.1", 0))
        secure.service.launch()
        wait_problem(secure, "dns_port_closed")
        wait_applied(secure, marathon=1)
        status, text = cluster_command(secure, "set", "dns_port=%d" % second.getsockname()[1])
    assert status == 1 and "was taken back" in text, text


def test_a_value_that_blocks_a_node_is_taken_back(secure, cluster):
    secure.start(agents=2, people=())
    wait_applied(secure, agent=2)
    script = pathlib.Path(cluster.path("check"))
    script.write_text("#!/bin/sh\nsleep 1; echo too late; exit 1\n")
    script.chmod(0o755)

    def list_blocked():
        nodes = json.loads(secure.mesos("admin", "node", "list", "-o", "json"))
        return sorted(node["name"] for node in nodes if node["state"] == "blocked")

    status, text = cluster_command(secure, "set", "required_mounts=/hoem")
    assert status == 1 and "was taken back" in text and "--force allows: /hoem is not mounted" in text, text
    assert sorted("Starting again" in secure[name].agent.read_log() for name in ("a1", "a2")) == [False, True]
    status, text = cluster_command(secure, "set", "health_script=%s" % script)
    assert status == 1 and "was taken back" in text and "too late" in text, text
    assert read_settings(secure)["settings"] == [] and list_blocked() == []

    script.write_text("#!/bin/sh\nsleep 1\n")
    secure.mesos("admin", "cluster", "set", "health_script=%s" % script, "--node=a1")
    secure.mesos("admin", "cluster", "set", "required_mounts=", "--node=a1")
    secure.mesos("admin", "cluster", "set", "required_mounts=/hoem", "--force")
    wait_for(lambda: list_blocked() == ["a2"], what="the node without the mount")
    secure.mesos("admin", "cluster", "set", "gc_delay=3days", "--node=a2")
    status, text = cluster_command(secure, "set", "required_mounts=/hoem,/dta", "--node=a2")
    assert status == 1 and "was taken back" in text, "a node that is blocked anyway must not confirm a typo"


def test_a_node_that_returns_and_fails_a_new_check_is_blocked(secure, cluster):
    """The other node has shown that the setting is no typo."""
    secure.start(agents=2, people=())
    wait_applied(secure, agent=2)
    secure["a2"].agent.stop()
    script = pathlib.Path(cluster.path("check"))
    script.write_text("#!/bin/sh\ntest ! -e %s.fails\n" % script)
    script.chmod(0o755)
    secure.mesos("admin", "cluster", "set", "health_script=%s" % script)
    script.with_suffix(".fails").touch()
    secure["a2"].agent.start()
    wait_applied(secure, agent=2)
    wait_for(lambda: json.loads(secure.mesos("admin", "node", "info", "a2", "-o", "json"))["state"] == "blocked", what="the block")


def test_restarts_for_settings_are_no_network_problem(secure):
    secure.start(people=())
    wait_applied(secure, agent=1)
    for days in range(1, 7):
        secure.mesos("admin", "cluster", "set", "gc_delay=%ddays" % days)
    secure.agent.stop()
    wait_problem(secure, "agent_disconnected")
    assert "agent_flaps" not in secure.masters.ask("GET", "/troubles").text


def test_an_agent_waits_for_tasks_that_a_restart_would_kill(secure, cluster):
    secure.start(people=())
    wait_applied(secure, agent=1)
    scheduler = cluster.scheduler(secure.leader)
    scheduler.launch(scheduler.wait_offer(), [make_task("exec sleep 600", task_id="fragile")])
    scheduler.wait_update("fragile", "TASK_RUNNING")
    status, text = cluster_command(secure, "set", "gc_delay=3days")
    assert status == 0 and "would kill 1 task" in text and "a1 has its former settings" in text, text
    assert "checkpoint" in wait_problem(secure, "settings_not_applied")["values"][1]
    status, text = cluster_command(secure, "set", "gc_delay=3days", "--force")
    assert status == 2 and "--yes" in text, text
    assert flag_of(secure.agent, "gc_delay") != "3days"
    scheduler.kill("fragile")
    wait_applied(secure, agent=1)
    assert flag_of(secure.agent, "gc_delay") == "3days"


def test_force_kills_only_on_the_named_node(secure, cluster):
    secure.start(agents=2, people=())
    named, other = secure["a1"].agent, secure["a2"].agent
    named.stop()
    named.program = "mesos-slave"
    named.start()
    secure.wait_registered(named)
    wait_applied(secure, agent=2)
    scheduler = cluster.scheduler(secure.leader)
    for name in "a1", "a2":
        own = secure[name].agent.state()["id"]
        offer = scheduler.take_offer(lambda offer, own=own: offer["agent_id"]["value"] == own)
        scheduler.launch(offer, [make_task("exec sleep 600", task_id=name)])
        scheduler.wait_update(name, "TASK_RUNNING")
    assert "would kill 2 tasks" in cluster_command(secure, "set", "gc_delay=3days")[1]

    status, text = cluster_command(secure, "set", "gc_delay=1days", "--node=a1", "--force", "--yes")
    assert status == 0 and flag_of(named, "gc_delay") == "1days", text
    scheduler.wait_end("a1")
    assert "Starting again" not in other.read_log()
    assert pathlib.Path("/proc/%d/comm" % named.pid).read_text() == "mesos-slave\n"

    status, text = cluster_command(secure, "set", "gc_delay=3days", "--force", "--yes")
    assert status == 0 and flag_of(other, "gc_delay") == "3days", text
    scheduler.wait_end("a2")


def test_an_agent_waits_for_a_fetch_and_a_session(secure, cluster):
    secure.start(people=())
    wait_applied(secure, agent=1)
    scheduler = cluster.scheduler(secure.leader, checkpoint=True, failover_timeout=600)
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        uri = {"value": "http://127.0.0.1:%d/file" % server.getsockname()[1]}
        scheduler.launch(scheduler.wait_offer(), [make_task({"value": "exec sleep 600", "uris": [uri]}, task_id="slow")])
        with server.accept()[0] as fetcher:
            status, text = cluster_command(secure, "set", "gc_delay=3days")
            assert status == 0 and "tasks that are starting" in text, text
            # No further task arrives, so a busy queue cannot delay the restart for ever.
            wait_for(lambda: "new settings" in secure.leader.state()["slaves"][0].get("obstacle", ""), 30, "the end of offers")
            fetcher.recv(65536)
            fetcher.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
    scheduler.wait_update("slow", "TASK_RUNNING", timeout=30)
    wait_applied(secure, agent=1)
    assert flag_of(secure.agent, "gc_delay") == "3days"
    secure.wait_registered(secure.agent)

    end = pathlib.Path(cluster.path("end"))
    session = secure.popen("admin", "mesos", "task", "exec", "slow", "sh", "-c", "echo in; until test -e %s; do sleep 0.2; done" % end,
                           stdout=subprocess.PIPE)
    with session.stdout:
        assert session.stdout.readline() == "in\n"
        status, text = cluster_command(secure, "set", "gc_delay=2days")
        assert status == 0 and "would end a session" in text, text
        end.touch()
        assert session.wait(60) == 0
    wait_applied(secure, agent=1)
    assert flag_of(secure.agent, "gc_delay") == "2days"


def test_no_change_locks_the_service_out(secure):
    secure.start(agents=0, services=True, people=())
    wait_for(lambda: secure.leader.state()["frameworks"], what="the service's framework")
    wait_applied(secure, master=1, marathon=1)

    def refuse(reason, *words):
        status, text = cluster_command(secure, *words)
        assert status != 0 and "would refuse mesos-marathon" in text and reason in text, text

    refuse("mesos_user=NAME", "set", "root_submissions=false")
    refuse("mesos_user=NAME", "set", "root_submissions=false", "mesos_user=nobody")
    secure.mesos("admin", "cluster", "set", "mesos_user=nobody", "mesos_role=svc")
    refuse("lacks its role 'svc'", "set", "roles=web")
    rules = [{"principals": {"type": "ANY"}, "roles": {"values": ["web"]}}, {"principals": {"type": "ANY"}, "roles": {"type": "NONE"}}]
    refuse("register_frameworks", "set", "master.acls=" + json.dumps({"register_frameworks": rules}))
    secure.mesos("admin", "cluster", "set", "root_submissions=false", "roles=web,svc")
    refuse("lacks its role 'other'", "set", "mesos_role=other")
    refuse("mesos_user=NAME", "unset", "mesos_user")
    wait_for(lambda: [one["active"] for one in secure.leader.state()["frameworks"]] == [True], 30, "the service's framework")


def test_local_rules_that_differ_are_problems(secure, cluster):
    secure.start(agents=0, services=True, people=(), master_flags={"acls": '{"permissive": true}'},
                 service_flags={"members_queue_only": "true"})
    wait_for(lambda: secure.leader.state()["frameworks"], what="the service's framework")
    status, text = cluster_command(secure, "join", secure.token("master"), "--no-start", "--membership=" + cluster.path("refused"),
                                   "--name=m9", "--address=127.0.0.1")
    assert status != 0 and "mesos-marathon --members_queue_only" in text, text
    machine = secure.join("master", None, "--ignore-settings")
    machine.start_door()
    machine.start_master(election_timeout=secure.leader.flags["election_timeout"],
                         acls='{"view_flags": [{"principals": {"values": ["ann"]}, "flags": {"type": "NONE"}}]}')
    machine.launch_service()
    assert wait_problem(secure, "master_settings_differ")["values"] == ["--acls"]
    assert wait_problem(secure, "service_settings_differ")["values"] == ["--members_queue_only"]


def test_a_packaged_master_takes_a_setting(secure, cluster):
    """It runs without root in a directory of root's, and has a default that the package's wrapper has marked."""
    root = pathlib.Path(cluster.path("root"))
    default = root / "etc/mesos-master/agent_silence_timeout"
    default.parent.mkdir(parents=True)
    marks = []
    for value in "15secs", "10secs":
        default.write_text("# `mesos cluster` has written this file, and `mesos cluster leave` removes it.\n%s\n" % value)
        shown = subprocess.check_output(["bash", ROOT + "/packaging/mesos-init-wrapper", "--root=%s" % root, "--show", "master"], text=True)
        marks.append(dict(line.split("=", 1) for line in shown.splitlines()).get("meseta_package_defaults"))
    assert marks == [None, "agent_silence_timeout"]

    machine = secure.init()
    machine.start_master(environment={"MESETA_USER": "nobody", "MESETA_PACKAGE_DEFAULTS": marks[1]}, agent_silence_timeout="10secs",
                         log_dir=root / "log")
    secure.masters.wait_leader()
    wait_applied(secure, master=1)
    status, text = cluster_command(secure, "set", "agent_silence_timeout=20secs", "master.audit=true")
    assert status == 0 and "The change is in effect" in text, text
    assert flag_of(secure.leader, "agent_silence_timeout") == "20secs"
    secure.mesos("admin", "cluster", "set", "take_over_framework=lost")
    audit = root / "log/master.audit"
    wait_for(lambda: "set take_over_framework" in audit.read_text(), what="the audit log")
    assert (audit.stat().st_uid, audit.stat().st_mode & 0o777) == (0, 0o600)


@pytest.mark.parametrize("name", ["USR1", "USR2"])
def test_an_agent_obeys_a_signal_that_comes_during_its_restart(secure, name):
    pid = pathlib.Path(secure.cluster.path("pid"))
    command = f"[ ! -e {pid} ] || kill -{name} $(cat {pid}); echo 127.0.0.1"  # It runs at each start, before the loop.
    secure.start(people=[], agent_flags={"ip": None, "ip_discovery_command": command})
    (agent,) = secure.cluster.agents
    pid.write_text(str(agent.process.pid))
    secure.mesos("admin", "cluster", "set", "agent.gc_delay=3days", "--no-wait")
    wait_for(lambda: agent.process.poll() is not None, what="the agent's end")
    assert agent.process.returncode == 0


def test_a_power_cut_during_a_trial_loses_no_setting(secure):
    secure.start(agents=1)
    a1 = secure["a1"]
    assert cluster_command(secure, "set", "gc_delay=3days")[0] == 0
    a1.agent.stop()
    good = pathlib.Path(a1.path("settings", "agent.json"))
    good.rename(good.with_suffix(".trial"))
    a1.agent.restart()
    wait_for(good.exists, 30, "the end of the second trial")
    assert flag_of(a1.agent, "gc_delay") == "3days" and "failure" not in good.read_text()
