# SPDX-License-Identifier: Apache-2.0
"""`mesos node`: labels under running tasks, drains, and removals."""

import json
import os
import subprocess
from pathlib import Path

import pytest

import harness
from cli import AMBIGUOUS, FAILED, NOT_FOUND, USAGE, Cli
from harness import wait_for
from marathon_service import Marathon

APP = {"id": "web", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32}
DATABASE = {"id": "db", "cmd": "echo kept >data/file; exec sleep 1000", "cpus": 0.1, "mem": 32,
            "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}}


def attributes_of(offer):
    return {one["name"]: (one.get("text") or one["scalar"])["value"] for one in offer.get("attributes", [])}


def list_running(service, app):
    return [task for task in service.tasks(app) if task["state"] == "TASK_RUNNING"]


def test_a_short_name_must_fit_one_node_best(cluster):
    master = cluster.start_master()
    for hostname in "n1.a.test", "n1.b.test", "n2.a.test", "n2", "n3.a.test":
        cluster.start_agent(master, hostname=hostname)
    service, cli = Marathon(cluster, master).start(), Cli(cluster, master)
    for command in "node info n1", "agent info n1", "node drain n1", "status --may-stop n1":
        text = cli.fails(command, AMBIGUOUS, "'n1' could be 2 ")
        assert "n1.a.test" in text and "n1.b.test" in text
    cli.fails("node resume n4", NOT_FOUND, "There is no node 'n4'")
    assert [cli.json("node info " + word)["name"] for word in ("n2", "N3", "n1.b")] == ["n2", "n3.a.test", "n1.b.test"]

    for word in "n1", "n2", "n3", "n4":
        app = {"id": word, "cmd": "sleep 1000", "cpus": 0.01, "mem": 32, "instances": 2, "constraints": [["hostname", "IS", word]]}
        warning = cli.run("app deploy -", input=json.dumps(app).encode()).stderr.decode()
        assert ("lets no instance start" in warning) == (word in ("n1", "n4")), warning
    wait_for(lambda: len(service.tasks("n2")) == len(service.tasks("n3")) == 2, 30, "the instances")
    assert [{task["host"] for task in service.tasks(word)} for word in ("n1", "n2", "n3")] == [set(), {"n2"}, {"n3.a.test"}]


def test_labels_reach_offers_and_outlast_master_and_agent(cluster):
    master = cluster.start_master(registry="replicated_log")
    agent = cluster.start_agent(master, hostname="gpu1", attributes="rack:r1;os:debian;meseta_node:other")
    scheduler, cli = cluster.scheduler(master), Cli(cluster, master)
    first = scheduler.take_offer()
    assert attributes_of(first) == {"rack": "r1", "os": "debian"}
    scheduler.decline([first], 3600)

    assert cli("node label GPU1 rack=r7 level=10 code=007 os-") == "Node gpu1 has the labels rack=r7 level=10 code=007\n"
    wanted = {"rack": "r7", "level": 10, "code": "007"}
    assert attributes_of(scheduler.take_offer()) == wanted
    for words, status, text in (("gpu1 rack", USAGE, "KEY=VALUE"), ("gpu1 a=b rack=", FAILED, "cannot be the value of 'rack'"),
                                ("gpu1 meseta_node=x", FAILED, "is reserved"), ("gpu1 zone-", FAILED, "has no label 'zone'"),
                                ("gpu2 a=b", NOT_FOUND, "There is no node 'gpu2'"),
                                ("gpu1 " + " ".join("k%d=v" % i for i in range(64)), FAILED, "at most 64 labels")):
        cli.fails("node label " + words, status, text)
    assert master.post("/labels?node=gpu2", {"labels": [{"key": "a", "value": "b"}]}).status == 404
    assert cli("node label gpu1") == "rack=r7\nlevel=10\ncode=007\n"

    agent.kill()
    master.kill()
    master.restart()
    wait_for(lambda: b"awaited" in cli.run("node list").stdout, 20, "the new master")
    assert cli.json("node label gpu1 level- features=ib,avx")["labels"] == {"rack": "r7", "code": "007", "features": "ib,avx"}
    Path(agent.flags["work_dir"], "meta/new_agent").touch()
    agent.start()
    assert attributes_of(cluster.scheduler(master).take_offer(timeout=30)) == {"rack": "r7", "code": "007", "features": "ib,avx"}


def test_a_label_starts_what_waits_for_it(cluster):
    master = cluster.start_master()
    for hostname in "n1", "n2":
        cluster.start_agent(master, hostname=hostname, attributes="rack:" + hostname)
    service, cli = Marathon(cluster, master).start(), Cli(cluster, master)
    assert service.ask("POST", "/v2/apps", {**APP, "constraints": [["disk", "IS", "ssd"]]}).status == 201
    assert service.ask("POST", "/v2/apps", {**APP, "id": "apart", "instances": 3, "constraints": [["rack", "UNIQUE"]]}).status == 201
    apart = wait_for(lambda: len(tasks := list_running(service, "apart")) == 2 and tasks, 30, "an instance in each rack")
    output = cluster.path("job.out")

    def submit():
        words = [os.path.join(harness.BIN, "slurm/sbatch"), "-C", "avx512", "--mem=32", "-o", output, "--wrap=echo $SLURMD_NODENAME"]
        return subprocess.run(words, env=cli.environment, cwd=cluster.directory, check=False, capture_output=True).returncode

    assert submit() != 0
    cli("node label n2 disk=ssd features=ib,avx512 rack=r7")
    assert submit() == 0
    assert wait_for(lambda: list_running(service, "web"), 30, "the app")[0]["host"] == "n2"
    harness.wait_for_text(output, "n2", 30)
    assert service.tasks("apart") == apart  # n2 has a new rack, but an instance already
    cli("node label n2 disk-")
    assert cli.rows("node list")[1]["LABELS"] == "features=ib,avx512 rack=r7" and len(list_running(service, "web")) == 1


def test_drain_resume_and_remove(cluster):
    master = cluster.start_master()
    agent = cluster.start_agent(master, hostname="n1")
    service, cli = Marathon(cluster, master, mesos_role="services").start(), Cli(cluster, master)
    for app in APP, DATABASE:
        service.change("POST", "/v2/apps", app, 201)
    wait_for(lambda: list_running(service, "web") and list_running(service, "db"), 30, "the apps")
    cluster.start_agent(master, hostname="n2")

    cli("node drain n1 --keep-tasks")
    rows = [(row["NAME"], row["STATE"], row["TASKS"]) for row in cli.rows("node list")]
    assert rows == [("n1", "deactivated", "2"), ("n2", "active", "0")]
    assert cli("node resume n1") == "Node n1 takes tasks again\n"
    cli("node drain n2")
    wait_for(lambda: cli.json("node info n2")["state"] == "drained", what="the drain")
    assert cli.json("node resume n2") == {"name": "n2", "done": "resume"}

    cli("node label n1 rack=r7")
    volume, = cli.json("node info n1")["volumes"]
    cost = cli.fails("node remove n1 --yes", FAILED, "--abandon-volumes")
    assert "Tasks:    2 will be killed" in cost and volume in cost and cli.json("node info n1")["state"] == "active"
    assert cli("node remove n1 --yes --abandon-volumes") == "Removed the node n1.\n"
    assert [task["host"] for task in list_running(service, "web")] == ["n2"]  # it has moved first
    assert cli("node list -q") == "n2\n" and master.get("/labels").json() == {"nodes": {}}
    agent.process.wait(30)
    assert [path.read_text() for path in Path(agent.flags["work_dir"]).glob("volumes/roles/*/*/file")] == ["kept\n"]


def test_a_drain_follows_one_that_kept_the_tasks(cluster, master):
    """The steps of docs/admin/maintenance.md for a reboot."""
    cluster.start_agent(master, hostname="n1")
    service, cli = Marathon(cluster, master, mesos_role="services").start(), Cli(cluster, master)
    for app in APP, DATABASE:
        service.change("POST", "/v2/apps", app, 201)
    wait_for(lambda: list_running(service, "web") and list_running(service, "db"), 30, "the apps")
    cluster.start_agent(master, hostname="n2")
    cli("node drain --keep-tasks n1")
    cli.fails("node drain n1", FAILED, "--allow-downtime")
    cli("node drain n1 --allow-downtime")
    wait_for(lambda: cli.json("node info n1")["state"] == "drained", 30, "the drain")
    assert [task["host"] for task in list_running(service, "web")] == ["n2"]
    cli("node resume n1")
    wait_for(lambda: list_running(service, "db"), 30, "the database")


@pytest.mark.root
def test_one_command_removes_a_node_of_a_secure_cluster(secure):
    secure.start(masters=3, people=("ann",))
    secure["m3"].start_agent()
    secure.mesos("admin", "node", "label", "a1", "rack=r7")
    secure.mesos("admin", "node", "label", "m2", "rack=r8")  # it has no agent
    assert secure.run("ann", "mesos", "node", "remove", "a1", "--yes").returncode != 0

    def list_nodes():
        return {node["name"]: (node["state"], node["labels"]) for node in json.loads(secure.mesos("admin", "node", "list", "-o", "json"))}

    def ask_as_ci(token):
        return secure.run("ann", "mesos", "node", "list", environment={"MESOS_TOKEN": token.strip(), "MESOS_MEMBERSHIP": ""})

    secure.mesos("admin", "project", "create", "team", "ann")
    add_login = "admin", "logins", "add", "ci", "--project=team", "-q"
    token = secure.mesos(*add_login)
    done = secure.run("admin", "mesos", "node", "remove", "m3", "--yes")
    assert done.returncode == 0 and "2 masters will remain, of which 0 may fail" in done.stderr, done
    assert "agent gone" not in done.stdout and secure["m3"].agent.process.wait(30) is not None
    wait_for(lambda: secure.run("admin", "mesos", "node", "info", "a1").stdout.count("active"), 30, "the other agent")
    assert "`mesos logins add`" in done.stdout
    wait_for(lambda: "`mesos logins add" in ask_as_ci(token).stderr, 30, lambda: ask_as_ci(token))
    assert ask_as_ci(secure.mesos(*add_login)).returncode == 0
    assert list_nodes() == {"a1": ("active", {"rack": "r7"}), "m1": ("no_agent", {}), "m2": ("no_agent", {"rack": "r8"})}
    assert len(json.loads(secure.mesos("admin", "group", "status", "-o", "json"))["members"]) == 2

    secure["a1"].agent.kill()
    secure.mesos("admin", "node", "remove", "a1", "--yes", "--abandon-volumes")
    assert sorted(list_nodes()) == ["m1", "m2"] and secure.mesos("admin", "machine", "list", "-q").split() == ["m1", "m2"]


def test_the_list_shows_each_nodes_release(cluster, master, agent):
    cli, release = Cli(cluster, master), agent.get("/version").json()["meseta_version"]
    cluster.start_agent(master, hostname="off").kill()
    wait_for(lambda: cli.json("node info off")["state"] != "active")
    assert [line.split()[-1] for line in cli("node list --releases").splitlines()] == ["RELEASE", release, "-"]
    assert [node.get("release") for node in cli.json("node list --releases")] == [release, None]
    assert "RELEASE" not in cli("node list")
    cli.fails("node list --releases --gpus", USAGE, "takes no --releases")


def test_a_maintenance_window_stops_a_drain_before_an_app_moves(cluster, master):
    cluster.start_agent(master, hostname="n1")
    service, cli = Marathon(cluster, master).start(), Cli(cluster, master)
    service.change("POST", "/v2/apps", APP, 201)
    before, = service.tasks("web")
    cluster.start_agent(master, hostname="n2")
    cli("maintenance schedule n1 --start=2hrs --duration=1hrs")
    for command in "node drain n1", "agent drain n1":
        cli.fails(command, FAILED, "the node has a maintenance window")
    assert [task["id"] for task in service.tasks("web")] == [before["id"]]


def test_an_ended_task_is_not_counted(cluster, master, agent):
    scheduler, cli = cluster.scheduler(master, failover_timeout=3600), Cli(cluster, master)
    task = harness.make_task("until [ -e %s ]; do sleep 0.1; done" % cluster.path("end"))
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    lists = "node list", "agent list", "framework list"
    assert [cli.rows(words)[0]["TASKS"] for words in lists] == ["1"] * 3
    scheduler.close()
    Path(cluster.path("end")).touch()
    wait_for(lambda: cli("task list -q") == "", 30, "the end of the task")
    assert [cli.rows(words)[0]["TASKS"] for words in lists] == ["0"] * 3


def test_resume_does_not_deny_a_drain_that_moves_instances(cluster, master):
    cluster.start_agent(master, hostname="n1")
    service, cli = Marathon(cluster, master).start(), Cli(cluster, master)
    service.change("POST", "/v2/apps", APP, 201)
    path = "/v2/drains/" + master.state()["slaves"][0]["id"]
    drain = cluster.popen(cli.command("node drain n1"), env=cli.environment)  # it waits, since no other node has room
    wait_for(lambda: service.ask("GET", path).status == 200, 30, "the drain")
    cli.fails("node resume n1", FAILED, "The drain has not finished")
    cluster.start_agent(master, hostname="n2")
    assert drain.wait(60) == 0
    wait_for(lambda: cli.json("node info n1")["state"] == "drained", 30, "the end of the drain")
    assert cli("node resume n1") == "Node n1 takes tasks again\n"
