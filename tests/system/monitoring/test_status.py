# SPDX-License-Identifier: Apache-2.0
"""`mesos status` on real clusters. The rules of the service's troubles are in tests/unit/marathon/test_inspection.c."""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import time

import pytest

import cli as command_line
import runs
import zookeeper
from cli import DENIED, DONE, FAILED, NOT_FOUND, UNREACHABLE, USAGE
from group import CALM, Masters, Services
from harness import BIN, ROOT, find_port, make_task, request, wait_for
from lib.certificates import make_certificate
from lib.small_disk import Disk
from lib.status import PATIENT, SERVICE, Status, read_metrics, split_command
from marathon_service import FakeService, Marathon
from secure import Machine

DOUBTFUL = 7


def test_troubles_of_work_end_with_their_remedies(cluster, master, agent):
    service = Marathon(cluster, master).start()
    status = Status(cluster, master)
    status.wait(DONE)
    assert status.last["troubles"] or "all is well" in status.cli(["status", PATIENT])
    service.change("POST", "/v2/apps", {"id": "/web", "cmd": "sleep 600", "cpus": 0.1, "mem": 16}, 201)
    large = runs.submit(service, "true", run={"cpus": 64})
    assert service.ask("PUT", "/v2/apps/web", {"cmd": "exit 3"}).status == 200
    assert service.ask("POST", "/v2/apps", {"id": "/bad", "cmd": "exit 4", "cpus": 0.1, "mem": 16, "backoffFactor": 2}).status == 201
    job = {"id": "nightly", "run": {"cmd": "test -e " + cluster.path("mended"), "cpus": 0.1, "mem": 16},
           "schedules": [{"id": "s", "cron": "0 0 29 2 *"}]}
    assert service.ask("POST", "/v1/scheduled-jobs", job).status == 201
    for _ in range(3):
        status.cli("job run nightly --wait", FAILED)

    kinds = ("app_down_crashes", "deployment_stuck", "job_failing", "run_never_fits")
    found = status.wait(FAILED, *kinds)
    assert [one["kind"] for one in status.last["troubles"]].count("app_down_crashes") == 1  # though master and service both have it
    assert status.last["troubles"][0]["subject"] == "/bad" and "exit status 4" in found["app_down_crashes"]["text"]
    assert "mem" not in found["app_down_crashes"]["remedy"]  # it has not run out of memory
    assert "Job %d" % large in found["run_never_fits"]["text"] and "64 CPUs" in found["run_never_fits"]["text"]
    text = status.cli(["status", PATIENT], FAILED)
    assert "1 critical, " in text and all(found[kind]["remedy"] in text and found[kind]["command"] in text for kind in kinds)
    wait_for(lambda: all(found[kind]["subject"] in status.cli("state") for kind in kinds), what="the master's list")
    metrics = read_metrics(service)
    assert (metrics["marathon_instances_missing"], metrics["marathon_elements_pending"]) == (1, 1)
    assert "Trouble app_down_crashes" in service.read_log()

    second = runs.submit(service, "true", run={"cpus": 64})
    wait_for(lambda: time.sleep(0.25) or service.get("/v1/troubles")["counts"]["run_never_fits"] == 2, 30, "the second run")
    assert service.get("/v1/troubles?limit=1")["omitted"] == status.ask("--limit=1")[1]["omitted"] == 1
    assert service.ask("GET", "/v1/troubles?limit=0").status == 400
    runs.act(service, second, "cancel")

    status.cli("app delete bad --yes")
    status.wait(DOUBTFUL, *kinds[1:])
    open(cluster.path("mended"), "w").close()
    for kind in kinds[1:]:
        status.apply(found[kind])  # it only shows the cause
    status.wait(DOUBTFUL, *kinds[1:])
    for kind, verb, rest in (("deployment_stuck", "app rollback --force", "web"), ("job_failing", "job run", "nightly --wait"),
                             ("run_never_fits", "job cancel", large)):
        assert "`mesos %s`" % verb in found[kind]["remedy"]
        status.cli("%s %s" % (verb, rest))
    status.wait(DONE)
    assert "Trouble app_down_crashes has ended" in service.read_log()
    service.change("DELETE", "/v2/apps/web")


def test_it_speaks_while_members_are_down_and_none_leads(cluster):
    masters = Masters(cluster, election_timeout="5secs")
    leader = masters.wait_whole()
    cluster.start_agent(leader, master_flag=masters.list)
    services = Services(cluster, None, master_flag=masters.list, election_timeout="5secs")
    leading = services.wait_whole()
    standby = services.others(leading)[0]
    status = Status(cluster, masters.others(leader)[0])  # one standby is enough to find all
    status.wait(DONE)
    assert status.last["leader"] == leader.address and len(status.last["masters"]) == len(status.last["services"]) == 3

    standby.process.send_signal(signal.SIGSTOP)
    try:
        code, answer = status.ask(timeout="--timeout=1secs")
        assert code != DONE and {"address": standby.address, "answers": False} in answer["services"]
    finally:
        standby.process.send_signal(signal.SIGCONT)
    standby.kill()
    down = status.wait(DOUBTFUL, "service_down")["service_down"]
    assert down["subject"] == standby.address and "was removed from the cluster, leave it off" in down["remedy"]
    wait_for(lambda: "service_down" in leader.get("/troubles").json()["counts"], what="the master's list")

    for member in masters.others(masters.others(leader)[0]):
        member.kill()
    leading.kill()
    status.flags = ["--service=" + services.others(leading, standby)[0].address]
    status.wait(UNREACHABLE, "no_leader", "master_down", "service_no_leader")
    text = status.cli(["status", PATIENT], UNREACHABLE)
    assert "and none leads" in text and re.search(r"On 127.0.0.1:\n +\$ sudo systemctl start mesos-master", text)
    assert "/docs/reference/problems.html#no-leader\n" in text
    status.cli.fails("status --may-stop=127.0.0.1", UNREACHABLE, "stop nothing now")


@pytest.mark.root
def test_the_disk_of_a_standby_service_reaches_the_master(cluster, master, agent):
    disks = [Disk(cluster, "32m", name="disk-%d" % n) for n in range(2)]
    left = iter(disks)

    def place():
        disk = next(left)
        return {"prefix": disk.prefix, "work_dir": disk.path + "/work"}

    services = Services(cluster, master, 2, place, election_timeout=CALM)
    leading = services.wait_whole()
    standby = services.others(leading)[0]
    status = Status(cluster, master)
    status.wait(DONE)
    disks[services.members.index(standby)].fill()
    wait_for(lambda: "disk_full" in master.get("/troubles").json()["counts"], 20, "the master's list")
    assert status.wait(FAILED, "disk_full")["disk_full"]["subject"] == standby.address
    assert status.last["counts"]["disk_full"] == 1 == [one["kind"] for one in status.last["troubles"]].count("disk_full")
    assert read_metrics(standby)["mesos_work_dir_free_bytes"] < 1 << 20 and "marathon_instances_missing" not in read_metrics(standby)
    assert leading.ask("GET", "/troubles/own").status == 403
    disks[services.members.index(standby)].free()
    status.wait(DONE)


@pytest.mark.root
def test_a_service_that_cannot_write(cluster, master, agent):
    disk = Disk(cluster, "32m")
    tls = {**make_certificate(cluster, 2), "ssl_enabled": "true", "ssl_support_downgrade": "true"}
    service = Marathon(cluster, master, prefix=disk.prefix, work_dir=disk.path + "/work", **tls).start()
    wait_for(lambda: "certificate_ends_soon" in master.get("/troubles").json()["counts"], what="the certificate in the master's list")
    disk.fill()
    assert service.ask("POST", "/v2/apps", {"id": "/big", "cmd": "x", "instances": 0, "labels": {"a": "x" * 8000000}}).status == 503
    wait_for(lambda: "service_cannot_write" in master.get("/troubles").json()["counts"], what="the master's list")
    disk.free()
    wait_for(lambda: set(service.get("/v1/troubles")["counts"]) <= {"certificate_ends_soon", "disk_nearly_full"}, 20, "its end")


@pytest.mark.root
def test_in_a_secure_cluster(secure):
    secure.start(masters=2, services=True, people=["ann", "bob", "vic"])

    def ask(user, *words):
        done = secure.run(user, "mesos", "status", PATIENT, "-o", "json", *words)
        assert done.stdout, done.stderr
        return json.loads(done.stdout)

    def list_apps(user):
        return [one["subject"] for one in ask(user)["troubles"] if one["part"] == "app"]

    app = {"id": "/bobs", "cmd": "exit 3 # HUSH", "user": "bob", "cpus": 0.1, "mem": 16, "backoffFactor": 2}
    wait_for(lambda: secure.service.ask("POST", "/v2/apps", app).status == 201, what="the service")
    wait_for(lambda: time.sleep(0.5) or "app_down_crashes" in secure.leader.get("/troubles").text, 30, "the master's list")
    for reader in ("bob", "vic"):  # its owner, and a viewer
        assert list_apps(reader) == ["/bobs"] and "HUSH" not in json.dumps(ask(reader))
    answer = ask("ann")
    assert [one["answers"] for one in answer["masters"] + answer["services"]] == [True] * 4 and answer["unknown"] == []
    assert "HUSH" not in json.dumps(answer) and "/bobs" not in json.dumps(answer)
    assert ask("ann", "--may-stop=S0")["may_stop"] == "no"
    assert ask("admin", "--may-stop=a1")["agents"] == ask("ann", "--may-stop=m2")["agents"] != []  # all have one address
    for who, machine in ("admin", "a1"), ("ann", "A1"):  # the names that `status` prints
        assert ask("admin", "--may-stop=a1")["agents"][0] in secure.mesos(who, "agent", "info", machine)
    assert "`mesos agent list`" in secure.run("admin", "mesos", "agent", "deactivate", "m7").stderr
    standby = next(one["address"] for one in answer["services"] if one["address"] != secure.service.get("/v2/leader")["leader"])
    assert request("GET", standby, "/troubles/own").status == 200  # with a master's key
    secure.service.change("DELETE", "/v2/apps/bobs?force=true")

    def misses_a_service():
        return "service" in [one["kind"] for one in ask("admin", "--may-stop=S0")["findings"]]

    assert not misses_a_service()
    secure.cluster.scheduler(secure.leader, **SERVICE)
    assert misses_a_service()

    for name in "m1", "m2":
        secure[name].master.kill()
    done = secure.run("admin", "mesos", "status", PATIENT)
    assert done.returncode == UNREACHABLE and "No leading master" in done.stdout
    secure["m1"].door.kill()
    done = secure.run("ann", "mesos", "status")
    assert done.returncode == UNREACHABLE and "sudo mesos status" in done.stderr


@pytest.mark.rest
@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs ZooKeeper")
def test_it_finds_the_standby_while_zookeeper_names_a_lost_leader(cluster):
    zk = zookeeper.ZooKeeper()
    try:
        flags = {"zk": zk.url(), "quorum": 1, "registry": "replicated_log", "zk_session_timeout": "10secs"}
        leader = cluster.start_master(**flags)
        wait_for(lambda: leader.metrics()["master/elected"] == 1, 20, "a leader")
        standby = cluster.start_master(**flags)
        status = Status(cluster, zk.url())
        wait_for(lambda: len(status.ask()[1]["masters"]) == 2, what="both masters")
        leader.kill()
        assert len(status.ask()[1]["masters"]) == 2 and standby.address in json.dumps(status.last["masters"])
    finally:
        zk.close()


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs ZooKeeper")
def test_with_zookeeper(cluster):
    zk = zookeeper.ZooKeeper()
    try:
        leader, _ = cluster.start_pair(zk)
        cluster.start_agent(leader, master_flag=zk.url())
        services = [Marathon(cluster, None, "service-%d" % n, zk.url(), work_dir=None, zk=zk.url("/marathon")).start() for n in range(2)]
        status = Status(cluster, zk.url())
        status.wait(DONE)
        wait_for(lambda: len(status.ask()[1]["services"]) == 2, what="both services")
        assert len(status.last["masters"]) == 2
        assert status.may_stop("127.0.0.1") == (FAILED, ["no quorum"] * 3)
        assert "unknown quorum" in Status(cluster, leader).may_stop("127.0.0.1")[1]  # only the URL names ZooKeeper's machines
        time.sleep(2)  # an inspection must have seen both
        services[1].process.terminate()
        assert status.wait(DOUBTFUL, "service_left_election")["service_left_election"]["subject"] == services[1].address
        services[1].start()
        status.wait(DONE)
    finally:
        zk.close()


def read_kinds(part="*"):
    return "".join(path.read_text("utf-8") for path in pathlib.Path(ROOT, "src/core/model").glob(f"trouble_kinds{part}.h"))


def test_each_kind_has_one_condition_for_the_manual():
    kinds = re.findall(r'K\(\w+, "(\w+)"', read_kinds())
    with open(ROOT + "/src/core/model/trouble_conditions.tsv", encoding="utf-8") as file:
        described = " ".join(re.findall(r"^([\w ]+)\t\S", file.read(), re.M)).split()
    assert len(kinds) > 60 and sorted(described) == sorted(kinds)


def test_remedies_name_only_flags_that_their_commands_have():
    table = re.sub(r'"\s*\\\n\s*"', "", read_kinds())
    commands = json.loads(subprocess.check_output([BIN + "/mesos", "help", "-o", "json"]))
    flags = {"mesos " + command["name"]: {"--" + flag["name"] for flag in command["flags"]} for command in commands}
    used = [(command, flag) for command, rest in re.findall(r'[`"](mesos(?: [a-z][a-z-]*){1,2})([^`"]*)', table)
            for flag in re.findall(r" (--[a-z-]+)", rest)]
    assert len(used) > 4
    assert [(command, flag) for command, flag in used if flag not in flags[command]] == []


def test_what_it_cannot_ask_is_never_well(cluster, master, agent):
    nobody = "127.0.0.1:%d" % find_port()
    assert nobody in Status(cluster, nobody).wait(UNREACHABLE, "no_master_found")["no_master_found"]["text"]
    Status(cluster, master).wait(DONE)
    with FakeService({"GET /v2/leader": [{"leader": "x:1"}]}) as old:
        assert "keeps no list" in Status(cluster, master, old.flag).wait(DOUBTFUL, "service_not_heard")["service_not_heard"]["text"]
    with FakeService({"GET /maintenance/schedule": [{}]}) as old:  # as Apache's leading master answers
        found = Status(cluster, old.flag.partition("=")[2]).wait(DOUBTFUL, "master_not_heard")
        assert "keeps no list" in found["master_not_heard"]["text"]
    odd = {"troubles": [{"kind": "later", "severity": "dire", "id": "x", "text": "a\x1b[2Jb"}, 7], "counts": {"later": 31}, "unknown": 1}
    with FakeService({"GET /v2/leader": [{"leader": "x:1"}], "GET /v1/troubles": [odd]}) as new:
        text = command_line.Cli(cluster, master)(["status", PATIENT, new.flag], DOUBTFUL)
        assert "a?[2Jb" in text and "30 more" in text
    command_line.Cli(cluster, master).fails("status --timeout=0secs", USAGE, "--timeout")
    command_line.Cli(cluster, master).fails("status --limit=201", USAGE, "--limit")


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs ZooKeeper")
def test_a_master_behind_nat_is_counted_once(cluster):
    zk = zookeeper.ZooKeeper()
    try:
        # Nothing listens at its host name.
        master = cluster.start_master(hostname="127.0.0.77", zk=zk.url(), quorum=1, registry="replicated_log")
        cluster.start_agent(master, master_flag=zk.url())
        for given in zk.url(), master:
            status = Status(cluster, given)
            status.wait(DONE)
            assert "1 of 1 answers" in status.cli(["status", PATIENT])
    finally:
        zk.close()


def test_a_missing_login_is_said(cluster):
    with open(cluster.path("credentials"), "w") as file:
        file.write("ada secret\n")
    master = cluster.start_master(credentials=cluster.path("credentials"), authenticate_http_readonly="true",
                                  authenticate_http_readwrite="true", login="ada:secret")
    command_line.Cli(cluster, master).fails(["status", PATIENT], DENIED, "master.principal")


def test_may_stop_counts_the_masters_that_are_left(cluster):
    masters = Masters(cluster, [{"ip": "127.0.0.%d" % n} for n in (1, 2, 3)], election_timeout=CALM)
    leader = masters.wait_whole()
    first, second = (member.flags["ip"] for member in masters.others(leader))
    status = Status(cluster, masters.list)
    assert status.may_stop(leader.flags["ip"]) == (DONE, ["note quorum"])
    assert status.may_stop(first, second) == (FAILED, ["no quorum"])
    masters.others(leader)[0].kill()
    assert status.may_stop(second) == (FAILED, ["no quorum"])  # before the leader has noticed
    status.cli.fails("status --may-stop=127.0.0.9", NOT_FOUND, "No master, service or agent is known")


def test_may_stop_looks_at_apps_volumes_jobs_and_other_tasks(cluster, master):
    agents = {name: cluster.start_agent(master, ip="127.0.0.%d" % n, hostname=name) for n, name in ((2, "n2"), (3, "n3"))}
    service = Marathon(cluster, master, mesos_role="apps", mesos_authentication_principal="apps").start()
    status = Status(cluster, master)
    app = {"cmd": "sleep 600", "cpus": 0.1, "mem": 16, "portDefinitions": []}
    on_n2 = {"constraints": [["hostname", "IS", "n2"]]}
    assert status.may_stop("n2") == (DONE, [])
    assert status.may_stop("127.0.0.1") == (FAILED, ["no quorum", "no quorum"])

    service.change("POST", "/v2/apps", {**app, "id": "/web", "instances": 2, "constraints": [["hostname", "UNIQUE"]]}, 201)
    assert status.may_stop("127.0.0.2") == (DONE, ["note instances"])
    assert status.may_stop("n2", "S1") == (FAILED, ["no only_instance"])
    assert status.last["findings"][0]["command"].startswith("mesos node drain ")
    volume = {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}
    service.change("POST", "/v2/apps", {**app, **on_n2, "id": "/db", "container": volume}, 201)
    placement = {"constraints": [{"attribute": "hostname", "operator": "IS", "value": "n2"}]}
    run = runs.submit(service, "sleep 600", run={"placement": placement})
    wait_for(lambda: runs.elements(service, run)[0]["state"] == "RUNNING", what="the run")
    assert status.may_stop("n2") == (FAILED, ["no jobs", "no volume", "note instances", "note volume"])
    text = status.cli(["status", PATIENT, "--may-stop=n2"], FAILED)
    assert text.startswith("No: n2") and "1 running job" in text and "mesos node drain --keep-tasks n2" in text
    assert text.count("$ mesos node drain") == text.count("$ mesos node drain --keep-tasks")  # it would end that job
    assert "mesos node resume" in " ".join(text.split())
    status.cli("agent deactivate n2")
    assert "note deactivated" in status.may_stop("n2")[1]
    text = status.cli(["status", PATIENT, "--may-stop=n2"], FAILED)
    assert "takes no new work, so wait" in " ".join(text.split()) and "--keep-tasks" not in text
    status.cli("agent reactivate n2")
    runs.act(service, run, "cancel")
    service.change("DELETE", "/v2/apps/db")

    scheduler = cluster.scheduler(master)
    task = make_task("sleep 600")
    scheduler.launch(scheduler.take_offer(lambda offer: offer["hostname"] == "n3"), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    assert status.may_stop("n3") == (FAILED, ["no tasks", "note instances"])
    assert not any("drain" in one.get("command", "").replace("drain --keep-tasks", "") for one in status.last["findings"])
    scheduler.teardown()

    # The service still takes the instance on n2 for ready.
    agents["n2"].kill()
    wait_for(lambda: master.metrics()["master/slaves_disconnected"] == 1, what="the master to notice")
    assert "no only_instance" in status.may_stop("n3")[1]
    agents["n2"].start()
    cluster.wait_registered(agents["n2"], master)
    service.change("DELETE", "/v2/apps/web")


def test_may_stop_waits_for_a_task_that_is_ending_at_a_service_with_another_name(cluster, master):
    cluster.start_agent(master, ip="127.0.0.2", hostname="n2")
    service = Marathon(cluster, master, framework_name="lab").start()
    status = Status(cluster, master, "--service=" + service.address)
    container = {"exec": {"command": {"shell": "sleep 600"}}, "resources": {"cpus": 0.1, "mem": 16}}
    service.change("POST", "/v2/pods", {"id": "/pod", "containers": [{**container, "name": name} for name in "ab"]}, 201)
    assert status.may_stop("n2") == (FAILED, ["no only_instance"])  # its executor and its two tasks are explained
    service.wait_done(service.ask("DELETE", "/v2/pods/pod").headers["Marathon-Deployment-Id"])
    started, done = cluster.path("started"), cluster.path("done")
    app = {"id": "/db", "cmd": "trap '' TERM; touch %s; until test -e %s; do sleep 0.2; done" % (started, done), "cpus": 0.1, "mem": 16,
           "taskKillGracePeriodSeconds": 300}
    service.change("POST", "/v2/apps", app, 201)
    wait_for(lambda: os.path.exists(started), what="the program")
    assert service.ask("PUT", "/v2/apps/db", {"instances": 0}).status == 200
    wait_for(lambda: status.may_stop("n2") == (FAILED, ["no tasks"]) and "still ending" in status.last["findings"][0]["text"],
             what="the kill")
    open(done, "w").close()
    wait_for(lambda: status.may_stop("n2") == (DONE, []), what="its end")

    assert Status(cluster, master).may_stop("n2") == (DOUBTFUL, ["unknown service"])


@pytest.mark.parametrize("way", ["drain", "kill"])
def test_may_stop_waits_for_the_end_of_a_task_that_is_to_start_again(cluster, master, way):
    cluster.start_agent(master, ip="127.0.0.2", hostname="n2")
    service = Marathon(cluster, master).start()
    status = Status(cluster, master)
    started, told, done = (cluster.path(name) for name in ("started", "told", "done"))
    script = f"test -e {done} && exec sleep 600; trap 'touch {told}' TERM; touch {started}; until test -e {done}; do sleep 0.2 & wait; done"
    app = {"id": "/node", "cmd": script, "cpus": 0.1, "mem": 16, "scheduler": "daemon", "taskKillGracePeriodSeconds": 300}
    service.change("POST", "/v2/apps", app, 201)
    wait_for(lambda: os.path.exists(started), what="the program")
    assert status.may_stop("n2") == (DONE, [])
    if way == "drain":
        status.cli("agent drain n2")
    else:
        assert service.ask("DELETE", "/v2/apps/node/tasks").status == 200
    wait_for(lambda: os.path.exists(told), what="the signal")
    code, findings = status.may_stop("n2")
    assert code == FAILED and "no tasks" in findings and "still ending" in str(status.last)
    open(done, "w").close()
    wait_for(lambda: status.may_stop("n2")[0] == DONE, what="its end")


def test_may_stop_counts_no_instance_on_a_silent_agent(cluster):
    master = cluster.start_master(agent_ping_timeout="1secs", max_agent_ping_timeouts=300)
    agents = [cluster.start_agent(master, ip="127.0.0.%d" % n, hostname="n%d" % n) for n in (2, 3)]
    service = Marathon(cluster, master).start()
    status = Status(cluster, master)
    app = {"id": "/web", "cmd": "sleep 600", "cpus": 0.1, "mem": 16, "instances": 2, "constraints": [["hostname", "UNIQUE"]],
           "unreachableStrategy": "disabled"}
    service.change("POST", "/v2/apps", app, 201)
    agents[0].process.send_signal(signal.SIGSTOP)
    try:
        status.wait(DOUBTFUL, "agent_disconnected")
        assert status.may_stop("n3") == (FAILED, ["no only_instance"])
        assert "1 more on an agent that does not answer or takes no tasks" in str(status.last)
    finally:
        agents[0].process.send_signal(signal.SIGCONT)
    service.kill()
    assert "no tasks" in status.may_stop("n3")[1] and "apps or jobs" in str(status.last) and "deactivate" not in str(status.last)


def test_may_stop_keeps_the_quorum_of_an_app_with_volumes(cluster, master):
    for n in 2, 3, 4:
        cluster.start_agent(master, ip="127.0.0.%d" % n, hostname="n%d" % n)
    service = Marathon(cluster, master, mesos_role="apps", mesos_authentication_principal="apps").start()
    status = Status(cluster, master)
    volume = {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}
    service.change("POST", "/v2/apps", {"id": "/db", "cmd": "sleep 600", "cpus": 0.1, "mem": 16, "instances": 3, "container": volume,
                                        "constraints": [["hostname", "UNIQUE"]]}, 201)
    wait_for(lambda: status.may_stop("n2")[0] == DONE, what="one machine to be spare")
    answer, findings = status.may_stop("n2", "n3")
    assert answer == FAILED and "no volume" in findings


def test_may_stop_heeds_critical_troubles_of_what_stays(cluster, master):
    cluster.start_agent(master, ip="127.0.0.2", hostname="n2")
    service = cluster.scheduler(master, **{**SERVICE, "name": "lab"})
    report = {"troubles": [{"kind": "certificate_lapsed", "subject": "n3:8080", "values": ["mesos-marathon", "noon"]}]}
    assert master.post("/troubles/report?framework_id=" + service.framework_id, report,
                       headers={"Mesos-Stream-Id": service.stream_id}).status == 202
    assert "no certificate" in Status(cluster, master).may_stop("127.0.0.1")[1]
    assert "no certificate" not in Status(cluster, master).may_stop("n2")[1]

    # A group of services on n2, and on two other machines.
    views, lists = [{} for _ in range(3)], [{"troubles": []} for _ in range(3)]
    with contextlib.ExitStack() as stack:
        leads = {"GET /v2/leader": [{"leader": "x:1"}]}
        fakes = [stack.enter_context(FakeService({**leads, "GET /members": [view], "GET /v1/troubles": [one]}))
                 for view, one in zip(views, lists, strict=True)]
        names = [fake.flag.partition("=")[2] for fake in fakes]
        names[0] = "127.0.0.2:%d" % find_port()
        for view, name in zip(views, names, strict=True):
            view.update(name=name, members=[{"name": one, "role": "voter", "reachable": True} for one in names])
        status = Status(cluster, master, fakes[0].flag)
        assert status.may_stop("n2") == (DONE, ["note quorum"])
        lists[2]["troubles"] = [{"kind": "disk_full", "part": "machine", "severity": "critical", "subject": names[2]}]
        assert status.may_stop("n2") == (FAILED, ["no quorum"])
        assert names[2] + " does not count" in str(status.last) and "mesos group" not in str(status.last)


def test_services_without_a_leader_are_one_trouble(cluster, master):
    def list_troubles(name, *peers):
        troubles = [{"kind": kind, "id": "%s:%s" % (kind, name), "subject": name, "values": ["it is so"]}
                    for kind in ("service_no_leader", "service_conflict")]
        return {"GET /v1/troubles": [{"troubles": troubles, "counts": {one["kind"]: 1 for one in troubles}, "peers": peers}]}

    with FakeService(list_troubles("b:1")) as second, FakeService(list_troubles("a:1", second.flag.partition("=")[2])) as first:
        text = Status(cluster, master).cli(["status", PATIENT, first.flag], FAILED)
    assert (text.count("No mesos-marathon leads"), text.count("sees a state")) == (1, 2) and " 3 critical" in text


def test_only_the_active_marathon_gets_the_login(cluster, master):
    cluster.start_agent(master, ip="127.0.0.2", hostname="n2")
    status = Status(cluster, master)
    status.cli.environment["MARATHON_HTTP_CREDENTIALS"] = "ada:secret"
    listed = {"troubles": [{"kind": "service_no_leader", "id": "x", "subject": "127.0.0.9:1", "command": "oops", "remedy": "oops"},
                           {"kind": "agent_unreachable", "id": "y", "subject": "n2", "values": ["S0"], "command": "oops"}]}
    with FakeService({"GET /v2/leader": [{"leader": "x:1"}], "GET /v1/troubles": [listed]}) as fake:
        def subscribe(name):
            return cluster.scheduler(master, **{**SERVICE, "name": name, "webui_url": fake.flag.replace("--service=", "http://")})

        def look():
            """The logins that it has got, and the commands for its troubles."""
            fake.logins.clear()
            status.may_stop("n2")
            answer = status.ask()[1]
            assert "oops" not in json.dumps(answer)
            return fake.logins, [one["command"] for one in answer["troubles"] if one["id"] in "xy"]

        subscribe("lab")
        assert look() == (set(), [])
        usual = subscribe("marathon")
        assert look() == ({"Basic YWRhOnNlY3JldA=="}, ["mesos group status " + fake.flag, ""])
        twin = subscribe("marathon")
        assert look() == (set(), []) and "service_not_found" in status.last["counts"]
        usual.close()
        twin.close()
        wait_for(lambda: sum(one["active"] for one in master.get("/frameworks").json()["frameworks"]) == 1, what="their absence")
        assert look() == ({None}, ["", ""])


def test_a_second_service_has_commands_only_if_it_is_named(cluster, master):
    kinds = re.findall(r'K\(\w+, "(\w+)"', read_kinds("_service"))
    subjects = {kind: "7" if kind.startswith("run_") else "-h" for kind in kinds}
    report = {"troubles": [{"kind": kind, "id": kind + ":" + one, "subject": one, "values": ["-h"] * 4} for kind, one in subjects.items()]}

    def list_commands(*flags):
        return {one["command"] for one in Status(cluster, master, *flags).ask()[1]["troubles"]
                if one["kind"] in kinds and one["command"].startswith("mesos ")}

    with FakeService({"GET /v1/troubles": [report]}) as fake:
        address = fake.flag.partition("=")[2]
        service = cluster.scheduler(master, webui_url="http://" + address, **SERVICE)
        answer = master.post("/troubles/report?framework_id=" + service.framework_id, report,
                             headers={"Mesos-Stream-Id": service.stream_id})
        assert answer.status == 202, answer.text
        assert list_commands() == set()
        commands = list_commands(fake.flag)
    assert len(commands) > 4
    for command in commands:  # nothing listens now, so one that has understood its words says that it cannot reach it
        done = command_line.Cli(cluster, master).run(split_command(command))
        if command in ("mesos node list", "mesos framework list", "mesos task list"):  # these ask only the master
            assert done.returncode == DONE, (command, done.stderr)
        else:
            assert done.returncode == UNREACHABLE and address in done.stderr.decode(), (command, done.stderr)


def test_may_stop_with_odd_answers_of_services(cluster, master):
    cluster.start_agent(master, ip="127.0.0.2", hostname="n2")
    leads = {"GET /v2/leader": [{"leader": "x:1"}]}
    with FakeService({**leads, "GET /members": [401], "GET /v1/troubles": [401]}) as locked:  # its group may have a member on n2
        assert Status(cluster, master, locked.flag).may_stop("n2") == (DOUBTFUL, ["unknown quorum"])
    with FakeService({"GET " + path: [401] for path in ("/v2/leader", "/members", "/v1/troubles")}) as locked:
        text = command_line.Cli(cluster, master)(["status", PATIENT, locked.flag], DOUBTFUL)
        assert "not known without their login" in text and "none leads" not in text and "has named a leader" not in text

    app = {"id": "/web", "agentId": "-sx;true", "instances": 1, "readyElsewhere": 101, "readyOn": ["away"] * 100}
    listed = {"troubles": [{"kind": "job_failing", "id": "j", "subject": "j"}]}
    with FakeService({**leads, "GET /v1/troubles": [listed], "GET /v1/stakes": [{"apps": [app]}]}) as odd:
        status = Status(cluster, master, odd.flag)
        assert status.may_stop("n2") == (FAILED, ["no only_instance"])
        assert status.last["findings"][0]["command"] == "mesos node drain %s -- '-sx;true'" % odd.flag
        assert status.wait(DOUBTFUL, "job_failing")["job_failing"]["command"] == "mesos job info job:j %s" % odd.flag

    # One service, which also answers through a proxy on another machine.
    listed = {"troubles": []}
    with FakeService({**leads, "GET /v1/troubles": [listed]}) as proxy, FakeService({**leads, "GET /v1/troubles": [listed]}) as real:
        listed.update(self="n2:8080", peers=[real.flag.partition("=")[2]])
        status = Status(cluster, master, proxy.flag)
        assert status.may_stop("n2")[0] == FAILED and "No other mesos-marathon is known" in str(status.last)


def test_may_stop_does_not_overlook_hidden_tasks(cluster):
    with open(cluster.path("acls"), "w") as file:
        json.dump({"view_tasks": [{"principals": {"type": "ANY"}, "users": {"values": ["nobody"]}},
                                  {"principals": {"type": "ANY"}, "users": {"type": "NONE"}}]}, file)
    master = cluster.start_master(acls=cluster.path("acls"))
    cluster.start_agent(master, ip="127.0.0.2", hostname="n2", switch_user="false")
    scheduler = cluster.scheduler(master)
    seen, hidden = make_task("sleep 600"), make_task("sleep 600")
    seen["command"]["user"] = "nobody"
    scheduler.launch(scheduler.take_offer(), [seen, hidden])
    for task in (seen, hidden):
        scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    assert Status(cluster, master).may_stop("n2") == (FAILED, ["no tasks", "unknown tasks"])
    assert "Ask as an admin" in Status(cluster, master).cli(["status", PATIENT, "--may-stop=n2"], FAILED)


@pytest.mark.root
def test_an_unreachable_agent_counts_before_a_machine_of_that_name(secure):
    secure.start(people=(), master_flags={"agent_ping_timeout": "1secs", "max_agent_ping_timeouts": 1}, agent_flags={"hostname": "a1"})
    other = Machine(secure, "s0")
    secure.mesos("admin", "cluster", "join", secure.token("agent"), *other.flags(False))
    secure.agent.kill()
    wait_for(lambda: not secure.leader.get("/slaves").json()["slaves"], 20, "it to be unreachable")
    assert "(a1) is unreachable" in secure.run("admin", "mesos", "agent", "info", "a1").stderr
    other.start_agent()
    done = secure.run("admin", "mesos", "agent", "gone", "--yes", "S0")
    assert "-S0 (a1) is unreachable" in done.stderr, done
    secure.mesos("admin", "agent", "gone", "--yes", done.stderr.split()[2])
    assert "There is no agent 'S0'" in secure.run("admin", "mesos", "agent", "gone", "--yes", "S0").stderr


@pytest.mark.root
def test_an_awaited_agent_counts_before_a_machine_of_that_name(secure):
    secure.start(people=(), agent_flags={"hostname": "b1"})
    other = Machine(secure, "b1")
    secure.mesos("admin", "cluster", "join", secure.token("agent"), *other.flags(False))
    master = secure.leader
    master.kill()
    secure.agent.kill()
    master.restart()
    other.start_agent(hostname="elsewhere")
    done = secure.run("admin", "mesos", "agent", "gone", "--yes", "b1")
    assert "-S0 (b1) has not come back" in done.stderr, done
