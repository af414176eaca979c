# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon loses its state while its tasks run, and is restored as the manual says."""

import json
import pathlib
import shutil
import subprocess

import pytest

import zookeeper
from cli import DENIED, DONE, FAILED, NOT_FOUND
from group import Services
from harness import ROOT, wait_for
from lib.status import Status, read_metrics
from marathon_service import Marathon
from secure import run_secure

SLEEP = {"cmd": "sleep 1000", "cpus": 0.1, "mem": 16}
YEARLY = {"id": "report", "run": SLEEP, "schedules": [{"id": "yearly", "cron": "0 0 1 1 *"}]}

secure = pytest.fixture(run_secure, name="secure")


def running(master):
    return {task["id"] for framework in master.state()["frameworks"] for task in framework["tasks"] if task["state"] == "TASK_RUNNING"}


def wait_taken_over(marathon, master, framework):
    wait_for(lambda: [(one["id"], one["connected"]) for one in master.state()["frameworks"]] == [(framework, True)], 20, "the takeover")
    assert marathon.get("/v2/info")["frameworkId"] == framework
    assert "The state of framework %s was lost" % framework in marathon.read_log()


@pytest.mark.skipif(not zookeeper.is_installed(), reason="Debian's zookeeper is not installed")
def test_zookeeper_comes_back_empty(cluster, master, agent, tmp_path):
    ensemble = zookeeper.ZooKeeper()
    try:
        marathon = Marathon(cluster, master, work_dir=None, zk=ensemble.url("/marathon")).start()
        single = {**SLEEP, "id": "/shop/single", "cmd": "exec 9>%s/lock; flock -n 9 || touch %s/twice; exec sleep 1000" % (tmp_path, tmp_path)}
        marathon.change("PUT", "/v2/apps", [single, {**SLEEP, "id": "/shop/web", "instances": 2}])
        job = {"id": "report", "run": {**SLEEP, "disk": 0}, "schedules": [{"id": "yearly", "cron": "0 0 1 1 *"}]}
        assert marathon.ask("POST", "/v1/scheduled-jobs", job).status == 201
        groups, jobs = marathon.get("/v2/groups"), marathon.get("/v1/jobs?embed=schedules")
        marathon.change("PUT", "/v2/apps", [{**SLEEP, "id": "/later"}])
        framework, before, later = marathon.get("/v2/info")["frameworkId"], running(master), marathon.tasks("later")[0]["id"]
        marathon.kill()
        with ensemble.client() as client:
            client.delete_all("/marathon")

        wait_taken_over(marathon.start(), master, framework)
        wait_for(lambda: "'/later' is not defined" in marathon.read_log())
        assert running(master) == before
        marathon.change("PUT", "/v2/groups", groups)
        assert [marathon.ask("POST", "/v1/scheduled-jobs", one).status for one in jobs] == [201]
        assert len(marathon.get("/v1/jobs/report/schedules")) == 1
        assert len(running(master)) == 4 and running(master) & before == {later}
        assert not (tmp_path / "twice").exists()
        assert marathon.ask("POST", "/v2/tasks/delete", {"ids": [later]}).status == 200
        wait_for(lambda: later not in running(master))
        marathon.kill()
    finally:
        ensemble.close()


@pytest.mark.skipif(not zookeeper.is_installed(), reason="Debian's zookeeper is not installed")
def test_a_task_that_is_newer_than_the_backup_stays(cluster):
    ensemble = zookeeper.ZooKeeper()
    node = ensemble.nodes[0]
    data, backup = pathlib.Path(node.directory, "data", "version-2"), cluster.path("backup")
    try:
        master = cluster.start_master(registry="replicated_log", quorum=1, zk=ensemble.url(), zk_session_timeout="4secs")
        wait_for(lambda: master.get("/weights").status == 200, 60, "the master to lead")
        agent = cluster.start_agent(master, master_flag=ensemble.url())
        marathon = Marathon(cluster, master, work_dir=None, zk=ensemble.url("/marathon")).start()
        marathon.change("PUT", "/v2/apps", [{**SLEEP, "id": "/single"}])
        marathon.process.terminate()  # so that the backup has no session of it
        marathon.process.wait()
        shutil.copytree(data, backup)
        marathon.start().change("POST", "/v2/apps/single/restart", {})
        newer = marathon.tasks("single")[0]["id"]
        marathon.kill()
        master.stop()
        node.kill()
        shutil.rmtree(data)
        shutil.copytree(backup, data)

        node.start()
        wait_for(node.serves, 120, "ZooKeeper to serve")
        master.restart()
        wait_for(lambda: master.get("/weights").status == 200, 60, "the master to lead")
        cluster.wait_registered(agent, master, 60)
        assert running(master) == {newer}
        marathon.start()
        wait_for(lambda: [task["id"] for task in marathon.tasks("single")] == [newer], 60,
                 "the newer task to be the app's instance")
        wait_for(lambda: running(master) == {newer}, 60, "no other task to run")
        marathon.kill()
    finally:
        ensemble.close()


def test_the_page_restores_all_jobs_and_repeats_none(cluster, master, agent, tmp_path):
    paragraphs = pathlib.Path(ROOT, "docs/troubleshooting/lost-state.md").read_text("utf-8").split("\n\n")
    save, restore = [block for block in paragraphs if "jobs.json" in block]
    marathon = Marathon(cluster, master).start()

    def paste(command):
        return subprocess.check_output(["sh", "-ec", command.replace("127.0.0.1:8080", marathon.address)], cwd=tmp_path, text=True)

    schedules = {"once": [{"id": "s", "cron": "R1/2020-01-01T00:00:00Z/PT1H"}], "yearly": [{"id": "s", "cron": "0 0 1 1 *"}],
                 "paused": [{"id": "s", "cron": "0 0 1 1 *", "enabled": False}], "manual": []}
    for name, given in schedules.items():
        job = {"id": name, "run": {**SLEEP, "cmd": "true", "disk": 0}, "schedules": given}
        assert marathon.ask("POST", "/v1/scheduled-jobs", job).status == 201
    wait_for(lambda: marathon.get("/v1/jobs/once?embed=history")["history"]["successCount"] == 1)
    large = {"V%d" % number: "x" * 1000 for number in range(140)}  # more than fits into one argument of a program
    for name, parents in ("fetch", ["manual"]), ("analyze", ["fetch", "yearly"]):
        job = {"id": name, "run": {**SLEEP, "disk": 0, "env": large}, "dependencies": [{"id": parent} for parent in parents]}
        assert marathon.ask("POST", "/v1/jobs", job).status == 201
    marathon.kill()  # after a restart, the list has these before their parents
    framework = marathon.start().get("/v2/info")["frameworkId"]
    paste(save)
    marathon.kill()
    shutil.rmtree(marathon.flags["work_dir"])

    wait_taken_over(marathon.start(), master, framework)
    saved = (tmp_path / "jobs.json").read_text()
    (tmp_path / "jobs.json").write_text(saved.replace("R1/2020", "R1/never"))
    _, refusal, last = paste(restore).splitlines()
    assert refusal.startswith("once: ") and "cron" in refusal and last == 'missing jobs: ["once"]'
    (tmp_path / "jobs.json").write_text(json.dumps([{**job, "run": {**job["run"], "user": "ann"}} for job in json.loads(saved) if job["id"] == "paused"]))
    assert paste(restore).endswith('missing jobs: ["paused"]\n')
    (tmp_path / "jobs.json").write_text(saved)
    assert paste(restore).endswith("missing jobs: []\n")
    once = marathon.get("/v1/jobs/once?embed=history&embed=activeRuns")
    assert (once["activeRuns"], once["history"]["successCount"]) == ([], 0)
    enabled = {job["id"]: [one["enabled"] for one in job["schedules"]] for job in marathon.get("/v1/jobs?embed=schedules")}
    assert enabled == {"once": [False], "yearly": [True], "paused": [False], "manual": [], "fetch": [], "analyze": []}


def test_the_state_moves(cluster, master, agent):
    """A service with its state elsewhere may be somebody else's, so it takes a framework over only when it is told to."""
    first = Marathon(cluster, master, "first", mesos_role="eng", mesos_authentication_principal="marathon").start()
    volume = {"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}
    seen = cluster.path("seen")
    first.change("PUT", "/v2/apps", [{**SLEEP, "id": "/db", "cmd": "echo x >>data/starts; cp data/starts %s; exec sleep 1000" % seen,
                                     "container": {"type": "MESOS", "volumes": [volume]}}])
    groups, framework = first.get("/v2/groups"), first.get("/v2/info")["frameworkId"]

    def starts():
        try:
            with open(seen, encoding="utf-8") as file:
                return len(file.readlines())
        except FileNotFoundError:
            return 0

    wait_for(lambda: starts() == 1)
    first.kill()
    shutil.rmtree(first.flags["work_dir"])

    second = Marathon(cluster, master, "second", mesos_role="eng", mesos_authentication_principal="marathon").start()
    wait_for(lambda: "--take_over_framework=" + framework in second.read_log(), 20, "the warning")
    # The answer to a change waits until its own framework's id is stored. Otherwise nobody would tear that framework down.
    assert second.ask("POST", "/v2/tasks/delete", {"ids": []}).status == 200
    second.kill()
    second.flags["take_over_framework"] = framework
    wait_taken_over(second.start(), master, framework)
    second.change("PUT", "/v2/groups", groups)
    wait_for(lambda: starts() == 2, 20, "a start on the former volume")


def test_the_status_leads_from_a_lost_state_to_an_app_that_has_died(cluster, master, agent):
    first = Marathon(cluster, master, "first").start()
    first.change("PUT", "/v2/apps", [{**SLEEP, "id": "/dies"}, {**SLEEP, "id": "/lives"}])
    framework, task = first.get("/v2/info")["frameworkId"], first.tasks("dies")[0]["id"]
    first.kill()

    second, status = Marathon(cluster, master, "second").start(), Status(cluster, master)
    trouble = status.wait(FAILED, "service_not_taken_over")["service_not_taken_over"]
    assert framework in trouble["text"] and "--take_over_framework" in trouble["remedy"]
    status.apply(trouble)
    assert "it runs twice" in str(second.change("PUT", "/v2/apps", [{**SLEEP, "id": "/idle", "instances": 0}])["warnings"])
    status.cli(["task", "kill", "--yes", task])
    wait_for(lambda: task not in running(master))
    assert second.ask("POST", "/v2/tasks/delete", {"ids": []}).status == 200  # waits until its framework's id is stored
    second.kill()

    second.flags["take_over_framework"] = framework
    wait_taken_over(second.start(), master, framework)
    assert status.wait(FAILED, "undefined_app_down")["undefined_app_down"]["subject"] == "/dies"
    second.change("PUT", "/v2/apps", [{**SLEEP, "id": "/dies"}])
    assert {"no undefined", "no only_instance"} <= set(status.may_stop(master.state()["slaves"][0]["id"])[1])
    assert "node drain" not in str(status.last["findings"])  # /lives would block it
    assert "but cannot finish" in str(status.last["findings"])
    second.change("PUT", "/v2/apps", [{**SLEEP, "id": "/lives"}])
    status.apply(status.wait(FAILED, "state_lost")["state_lost"])
    [last_step] = [line for line in pathlib.Path(ROOT, "docs/troubleshooting/lost-state.md").read_text("utf-8").splitlines() if line.startswith("    mesos group acc")]
    status.cli(last_step.split()[1:])
    status.wait(DONE)
    status.cli("group accept-loss", NOT_FOUND)


def test_a_lost_state_of_jobs_outlasts_a_failover_and_ends_with_an_earlier_backup(cluster, master, agent):
    services, status = Services(cluster, master, election_timeout="2secs"), Status(cluster, master)
    earlier, later = cluster.path("earlier.db"), cluster.path("later.db")

    def save(path):
        status.cli(["group", "backup", "--service=" + services.wait_leader().address, path])

    def restart(backup=None):
        for one in services.members:
            one.kill()
        for one in services.members:
            if backup is None:
                shutil.rmtree(one.flags["work_dir"])
            else:
                status.cli(["group", "restore", "--yes", "--marathon", "--work-dir=" + one.flags["work_dir"], backup])
        for one in services.members:
            one.launch()
        services.wait_whole()
        return services.wait_leader()

    def wait_lost(service):
        return wait_for(lambda: [one["text"] for one in service.get("/v1/troubles")["troubles"] if one["kind"] == "state_lost"], 30, "the trouble")

    services.wait_whole()
    wait_for(lambda: services.wait_leader().get("/v2/info")["frameworkId"], what="the subscription")
    assert services.ask("POST", "/v1/scheduled-jobs", YEARLY).status == 201
    save(earlier)
    leader = restart()
    text = wait_lost(leader)
    assert "cron jobs and pending batch jobs" in status.wait(FAILED, "state_lost")["state_lost"]["text"]
    assert [value for name, value in read_metrics(leader).items() if "state_lost" in name] == [1]
    save(later)
    leader.kill()
    assert wait_lost(services.wait_leader(services.others(leader))) == text
    assert wait_lost(restart(later)) == text
    assert [job["id"] for job in restart(earlier).get("/v1/jobs")] == ["report"]
    status.wait(DONE)


def test_a_backup_after_a_loss_displaces_none_from_before_it(cluster, master, tmp_path):
    service, cli, file = Marathon(cluster, master).start(), Status(cluster, master).cli, tmp_path / "one.db"
    (tmp_path / "all").mkdir()

    def save():
        assert service.ask("POST", "/v1/scheduled-jobs", YEARLY).status in (201, 409)
        for target in [str(file)], ["--keep=1", str(tmp_path / "all")]:
            cli(["group", "backup", "--service=" + service.address, *target])
        return sorted((tmp_path / "all").iterdir())

    framework = wait_for(lambda: service.get("/v2/info")["frameworkId"], what="the subscription")
    [good], content = save(), file.read_bytes()
    service.kill()
    shutil.rmtree(service.flags["work_dir"])
    wait_taken_over(service.start(), master, framework)
    for _ in range(2):
        kept, newest = save()
    assert kept == good and [one.read_bytes() for one in tmp_path.glob("one.db.before-*")] == [content]
    assert ["after a loss" in cli(["group", "restore", "--check", "--marathon", str(one)]) for one in (good, newest)] == [False, True]


def test_a_member_sees_a_lost_state_and_only_an_admin_accepts_it(secure):
    secure.start(agents=0, services=True)

    def is_told(who, *words):
        return "has lost its state" in secure.run(who, "mesos", *words).stdout

    wait_for(lambda: secure.service.get("/v2/info")["frameworkId"], what="the subscription")
    assert secure.request("ann", "POST", "/v1/scheduled-jobs", YEARLY, to=secure.service).status == 201
    secure.service.kill()
    shutil.rmtree(secure.service.flags["work_dir"])
    secure.service.start()
    wait_for(lambda: is_told("ann", "status"), 30, "the trouble")
    wait_for(lambda: is_told("ann", "state"), 30, "the master's list")
    assert secure.run("ann", "mesos", "group", "accept-loss").returncode == DENIED
    assert secure.run("ann", "mesos", "status").returncode == FAILED
    secure.mesos("admin", "group", "accept-loss")
    secure.service.kill()  # the answer has waited for the store
    secure.service.start()
    assert secure.service.ask("DELETE", "/v2/loss").status == 404
    wait_for(lambda: not is_told("ann", "state"), 30, "the end of the trouble")


def test_the_state_moves_after_the_tasks_have_ended(cluster, master, agent, tmp_path):
    """The apps are also from before and after a change of --mesos_role."""
    first = Marathon(cluster, master, "first").start()
    container = {"name": "c", "resources": {"cpus": 0.1, "mem": 16}, "exec": {"command": {"shell": "true"}}}
    first.change("PUT", "/v2/apps", [{**SLEEP, "id": "/shop/old", "instances": 0}])
    first.change("POST", "/v2/pods", {"id": "/pod", "containers": [container], "scaling": {"kind": "fixed", "instances": 0}}, 201)
    first.kill()
    first.flags["mesos_role"] = "eng"
    seen, volume = tmp_path / "seen", {"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}
    db = {**SLEEP, "id": "/db", "cmd": "echo $MESOS_TASK_ID >>data/starts; cp data/starts %s; exec sleep 1000" % seen,
          "container": {"type": "MESOS", "volumes": [volume]}}
    first.start().change("PUT", "/v2/apps", [db])
    first_start = wait_for(lambda: seen.exists() and seen.read_text())
    (tmp_path / "groups.json").write_text(first.ask("GET", "/v2/groups").text)
    framework = first.get("/v2/info")["frameworkId"]
    flag = "--take_over_framework=" + framework
    first.change("PUT", "/v2/apps/db", {"instances": 0})
    wait_for(lambda: not running(master))
    first.kill()

    second = Marathon(cluster, master, "second", mesos_role="eng", take_over_framework="wrong").start()
    wait_for(lambda: flag in second.read_log(), 20, "the warning")
    wait_for(lambda: "--take_over_framework=wrong has no effect: the master does not list" in second.read_log())
    refusal = second.ask("PUT", "/v2/groups", json.loads((tmp_path / "groups.json").read_text()))
    assert refusal.status == 422 and "Leave 'role' out" in refusal.text
    [command] = [block for block in pathlib.Path(ROOT, "docs/troubleshooting/lost-state.md").read_text("utf-8").split("\n\n") if "--arg role" in block]
    subprocess.check_call(["sh", "-ec", command], cwd=tmp_path)
    groups = json.loads((tmp_path / "groups.json").read_text())
    assert [text.split(":")[0] for text in second.change("PUT", "/v2/groups", groups)["warnings"] if flag in text] == ["/db"]
    second.kill()

    second.flags["take_over_framework"] = framework
    second.start()
    wait_for(lambda: flag + " has no effect: this service has started instances" in second.read_log())
    second.change("DELETE", "/v2/apps/db")
    assert second.ask("POST", "/v2/tasks/delete", {"ids": []}).status == 200  # waits until the deletion's end is stored
    second.kill()
    wait_taken_over(second.start(), master, framework)
    assert flag not in str(second.change("PUT", "/v2/groups", groups))
    wait_for(lambda: seen.read_text().startswith(first_start) and seen.read_text() != first_start, 20, "a start on the former volume")
    second.kill()
    assert second.start().get("/v2/info")["frameworkId"] == framework
    assert second.read_log().count(flag + " has no effect") == 1


def test_a_members_app_comes_back_only_as_hers(secure, tmp_path):
    secure.start(services=True, master_flags={"allocation_interval": "50ms"})
    service, file = secure.service, tmp_path / "lone.json"
    file.write_text(json.dumps({**SLEEP, "id": "/lone"}))

    def tasks():
        return {task["id"]: task["user"] for task in secure.leader.get("/tasks").json()["tasks"]
                if task["state"] == "TASK_RUNNING" and task["name"] == "lone"}

    assert secure.request("ann", "POST", "/v2/apps", json.loads(file.read_text()), to=service).status == 201
    service.change("PUT", "/v2/apps", [{**SLEEP, "id": "/admins"}])
    before, groups = wait_for(tasks, 30, "ann's task"), service.get("/v2/groups")
    service.kill()
    shutil.rmtree(service.flags["work_dir"])
    service.start()

    wait_for(lambda: "of the user 'ann'" in service.ask("PUT", "/v2/apps?plan=true", [{**SLEEP, "id": "/lone"}]).text, 30, "her name")
    for flags in ["--dry-run"], []:
        done = secure.run("admin", "mesos", "app", "deploy", str(file), *flags)
        assert done.returncode == FAILED and "Put `user: ann` into the definition" in done.stderr, done.stderr
    wait_for(lambda: service.ask("PUT", "/v2/groups?plan=true", groups).status == 200, 30, "the users of all tasks")
    service.change("PUT", "/v2/groups", groups)
    wait_for(lambda: tasks() != before and list(tasks().values()) == ["ann"], 30, "her next task")
