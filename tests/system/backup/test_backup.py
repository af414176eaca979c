# SPDX-License-Identifier: Apache-2.0
"""Backups and restores, as docs/mesos/backup.md tells them."""

import contextlib
import os
import pathlib
import re
import shutil
import sqlite3

import pytest

import cli as command_line
from group import CALM, Masters, Services
from harness import PATIENCE, ROOT, find_port, wait_for
from marathon_service import Marathon
from slurm_cluster import SlurmCluster

SMALL = {"cpus": 0.1, "mem": 16}
SLEEP = {"cmd": "exec sleep 1000", **SMALL}


def running(master):
    return {task["id"] for framework in master.state()["frameworks"] for task in framework["tasks"] if task["state"] == "TASK_RUNNING"}


def start_durable(cluster):
    master = cluster.start_master(registry="replicated_log")
    return master, cluster.start_agent(master)


def wait_stored(service):
    """Waits until its framework and cluster are on the disk."""
    wait_for(lambda: service.get("/v2/info").get("frameworkId"))
    assert service.ask("POST", "/v2/apps", {"id": "/idle", "instances": 0, **SLEEP}).status == 201


def refuses(daemon, start, text):
    before = len(daemon.read_log())
    start()
    assert daemon.process.wait(30 * PATIENCE) == 1 and text in daemon.read_log()[before:], daemon.read_log()


def put_file(work_dir, name, content):
    for end in "", "-wal":
        pathlib.Path(work_dir, name + end).unlink(missing_ok=True)
    pathlib.Path(work_dir, name).write_bytes(content)


def change_file(path, content, statement):
    pathlib.Path(path).write_bytes(content)
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.executescript(statement)
    return pathlib.Path(path).read_bytes()


def paste(cluster, master, beginning, replaced):
    """Runs the page's command that begins so, with the test's paths."""
    page = pathlib.Path(ROOT, "docs/mesos/backup.md").read_text("utf-8")
    command = re.search(r"^ *mesos (%s.*?)( +#.*)?$" % re.escape(beginning), page, re.M).group(1)
    for old, new in replaced.items():
        command = command.replace(old, new)
    return command_line.Cli(cluster, master)(command)


def test_only_a_whole_backup_of_its_own_is_taken(cluster):
    master, _ = start_durable(cluster)
    other = cluster.start_master(registry="replicated_log")
    service = Marathon(cluster, master).start()
    cli, path = command_line.Cli(cluster, master), cluster.path("given.db")
    cli("weight set saved 2")
    own, foreign, of_service = (one.body for one in (
        master.get("/registry/backup"), other.get("/registry/backup"), service.ask("GET", "/members/backup")))
    work_dir = master.flags["work_dir"]
    restore = ["group", "restore", "--yes", "--work-dir=" + work_dir, path]
    pathlib.Path(path).write_bytes(own)
    assert b"still runs" in cli.run(restore).stderr
    cli.fails(["group", "backup", "--service=" + service.address, path], command_line.USAGE, "holds the masters' registry")
    command_line.Cli(cluster, other).fails(["group", "backup", path], command_line.USAGE, "is a backup of the cluster")
    assert pathlib.Path(path).read_bytes() == own
    wait_for(lambda: os.path.exists(work_dir + "/registry.cluster"))
    service.kill()
    master.stop()

    bad = [(b"", "0 bytes"), (own[:-1000], "it is cut"), (of_service, "holds the state of mesos-marathon"),
           (foreign, "a backup of the cluster"), (own.replace(b"weights/saved", b"weights/sbved"), "damaged"),
           (change_file(path, own, "DELETE FROM entries WHERE key = 'weights/saved'"), "not those that were saved")]
    for content, text in bad:
        pathlib.Path(path).write_bytes(content)
        done = cli.run(restore)
        assert done.returncode != 0 and text in done.stderr.decode()
        assert not [name for name in os.listdir(work_dir) if name.startswith("before-restore")]
    for content, text in bad:
        put_file(work_dir, "registry.db", content)
        refuses(master, master.start, text)
    master.flags["masters"] = master.address
    for content, text in bad:
        put_file(work_dir, "registry.db", content)
        refuses(master, master.start, text)
    del master.flags["masters"]
    for content, text in (b"", "0 bytes"), (own, "holds the masters' registry"):
        put_file(service.flags["work_dir"], "marathon.db", content)
        refuses(service, service.launch, text)

    # An earlier release wrote neither the seal nor the checksums.
    change_file(path, own, "DROP TABLE backup; ALTER TABLE entries DROP COLUMN sum")
    assert "taken" not in cli.json(["group", "restore", "--check", path])
    kept = cli.json(restore)["kept"]
    assert pathlib.Path(kept, "registry.db").read_bytes() == bad[-1][0]
    master.restart()
    assert master.get("/weights").json() == [{"role": "saved", "weight": 2.0}]


def test_a_service_takes_no_backup_of_another_cluster(cluster):
    masters = [cluster.start_master(registry="replicated_log") for _ in range(2)]
    own, other = (Marathon(cluster, master, "service-%d" % number).start() for number, master in enumerate(masters))
    cli, path = command_line.Cli(cluster, masters[0]), cluster.path("other.db")
    for service in own, other:
        wait_stored(service)
    cli(["group", "backup", "--service=" + other.address, path])
    own.process.terminate()
    own.process.wait()
    restore = ["group", "restore", "--yes", "--marathon", "--work-dir=" + own.flags["work_dir"], path]
    refused = cli.run(restore)
    assert refused.returncode == command_line.FAILED and b"add --other-cluster" in refused.stderr
    assert cli.json([*restore, "--other-cluster"])["restored"]


def test_a_restored_app_waits_for_its_volume_on_a_gone_agent(cluster):
    """`mesos cluster restore` marks the agents of the former masters as gone in the same way."""
    master, agent = start_durable(cluster)
    service = Marathon(cluster, master, mesos_role="services").start()
    mesos, path = command_line.Cli(cluster, master), cluster.path("saved.db")
    container = {"type": "MESOS", "volumes": [{"containerPath": "data", "persistent": {"size": 1}}]}
    service.change("POST", "/v2/apps", {"id": "db", "container": container, **SLEEP}, 201)
    volume = service.tasks("db")[0]["localVolumes"][0]["persistenceId"]
    mesos(["group", "backup", "--service=" + service.address, path])
    service.kill()
    mesos(["agent", "gone", "--yes", agent.state()["id"]])
    mesos(["group", "restore", "--yes", "--marathon", "--work-dir=" + service.flags["work_dir"], path])
    cluster.start_agent(master)
    service.start()
    wait_for(lambda: "/db does not start, since its volume " + volume in " ".join(mesos.run("status").stdout.decode().split()), 30,
             "the problem")
    assert not running(master)
    mesos(["volume", "remove", "--yes", volume])
    wait_for(lambda: running(master), 60, "the instance on a new volume")


def test_no_member_takes_a_backup_of_another_cluster(cluster):
    other = cluster.start_master(registry="replicated_log")
    stranger = Marathon(cluster, other, "stranger").start()
    wait_stored(stranger)
    masters = Masters(cluster, election_timeout=CALM)
    cluster.start_agent(masters.wait_whole())
    services = Services(cluster, None, master_flag=masters.list, election_timeout=CALM)
    services.wait_whole()
    cli, path = command_line.Cli(cluster, other), pathlib.Path(cluster.path("given.db"))
    for group, foreign, name, flags in ((services, stranger.ask("GET", "/members/backup"), "marathon", ["--marathon"]),
                                        (masters, other.get("/registry/backup"), "registry", [])):
        for member in group.members:
            wait_for(pathlib.Path(member.flags["work_dir"], name + ".cluster").exists, 30, "the note")
        own = group.ask("GET", "/members/backup")
        for member in group.members:
            member.kill()
            restore = ["group", "restore", "--yes", *flags, "--work-dir=" + member.flags["work_dir"], str(path)]
            path.write_bytes(foreign.body)
            assert b"add --other-cluster" in cli.run(restore).stderr
            path.write_bytes(own.body)
            assert cli.json(restore)["restored"]


def test_a_new_member_forgets_the_cluster_that_it_led_alone(cluster):
    alone, agent = start_durable(cluster)
    note = pathlib.Path(alone.flags["work_dir"], "registry.cluster")
    wait_for(note.exists)
    agent.kill()
    alone.stop()
    for path in note.parent.glob("registry.db*"):
        path.unlink()
    group = Masters(cluster, [{"work_dir": alone.flags["work_dir"]}], election_timeout=CALM)
    pathlib.Path(cluster.path("saved.db")).write_bytes(group.ask("GET", "/members/backup").body)
    group.members[0].kill()
    command_line.Cli(cluster, group.list)(["group", "restore", "--yes", "--work-dir=%s" % note.parent, cluster.path("saved.db")])


def test_backups_on_a_schedule(cluster):
    master = cluster.start_master(registry="replicated_log")
    cli, folder = command_line.Cli(cluster, master), pathlib.Path(cluster.path("back[ups]"))
    cli.fails(["group", "backup", "--keep=2", str(folder)], command_line.USAGE, "need a directory")
    cli.fails(["group", "backup", "%s/" % folder], command_line.USAGE, "Make it: install -d")
    folder.mkdir()
    cli.fails(["group", "backup", "--keep=0", str(folder)], command_line.USAGE, "greater than 0")
    services = [Marathon(cluster, master, name, framework_name=name).start() for name in ("one", "two")]
    for service in services:
        wait_stored(service)

    def save(*flags):
        cli(["group", "backup", *flags, str(folder)])
        return set(folder.iterdir())

    for flags in [], [], ["--keep=2"], ["--keep=1"], *(["--keep=1", "--service=" + one.address] for one in services):
        others = save(*flags)
    assert len(others) == 6
    assert len(save("--keep=1") - others) == 1 and len(save("--keep=1")) == 6
    others = set(folder.iterdir())

    schedule = cli.popen(cluster, ["group", "backup", "--every=1secs", "--keep=2", str(folder)])
    first = min(wait_for(lambda: set(folder.glob("*.db")) - others))
    wait_for(lambda: not first.exists(), 30, "two more backups")
    schedule.terminate()
    schedule.communicate()
    assert all(path.exists() for path in others) and len(set(folder.glob("*.db")) - others) >= 2


def test_a_schedule_keeps_the_last_backup_before_a_loss(cluster, master, tmp_path):
    service = Marathon(cluster, master).start()
    wait_stored(service)

    def save():
        said = command_line.Cli(cluster, master)(["group", "backup", "--keep=1", "--service=" + service.address, str(tmp_path)])
        return said, sorted(tmp_path.iterdir())

    good = save()[1][0]
    service.change("DELETE", "/v2/apps/idle")
    for _ in range(3):
        said, files = save()
        assert "Kept %s" % good in said and files[0] == good and len(files) == 2
    wait_stored(service)
    assert len(save()[1]) == 2 and len(save()[1]) == 1


def test_a_folder_of_the_other_daemon_takes_no_backup(cluster):
    master = cluster.start_master(registry="replicated_log")
    service = Marathon(cluster, master).start()
    wait_stored(service)
    cli = command_line.Cli(cluster, master)
    cli(["group", "backup", cluster.path("registry.db")])
    cli(["group", "backup", "--service=" + service.address, cluster.path("marathon.db")])
    for name, flags, daemon in ("registry.db", [], service), ("marathon.db", ["--marathon"], master):
        path = pathlib.Path(daemon.flags["work_dir"], name)
        restore = ["group", "restore", "--yes", *flags, "--work-dir=%s" % path.parent, cluster.path(name)]
        refused = cli.run(restore)
        assert refused.returncode == command_line.FAILED and b"is the directory of" in refused.stderr and not path.exists()
        path.touch()
        assert cli.json(restore)["restored"]


def test_a_backup_destroys_no_file(cluster, master, tmp_path):
    service = Marathon(cluster, master).start()
    wait_stored(service)
    cli, path = command_line.Cli(cluster, master), tmp_path / "saved.db"
    save = ["group", "backup", "--service=" + service.address, str(path)]
    for content in change_file(path, b"", "CREATE TABLE mine (a)"), b"notes":
        path.write_bytes(content)
        cli.fails(save, command_line.USAGE, "is not replaced")
        assert path.read_bytes() == content
    path.write_bytes(b"")
    cli(save)
    change_file(path, path.read_bytes(), "DROP TABLE backup; ALTER TABLE entries DROP COLUMN sum")  # as an earlier release wrote it
    cli(save)
    good = path.read_bytes()
    assert list(tmp_path.iterdir()) == [path]
    service.change("DELETE", "/v2/apps/idle")
    said = cli(save)
    cli(save)
    (kept,) = set(tmp_path.iterdir()) - {path}
    assert str(kept) in said and kept.read_bytes() == good != path.read_bytes()


def test_an_interrupted_first_start_is_no_failed_copy(cluster):
    master = cluster.start_master(registry="replicated_log")
    master.stop()
    put_file(master.flags["work_dir"], "registry.db", b"")
    pathlib.Path(master.flags["work_dir"], "registry.db-journal").touch()
    master.restart()
    assert master.get("/weights").json() == []


@pytest.mark.parametrize("is_backup", [True, False], ids=["backup", "copy"])
def test_an_old_drain_kills_nothing(cluster, is_backup):
    master, agent = start_durable(cluster)
    cli, agent_id, work_dir = command_line.Cli(cluster, master), agent.state()["id"], master.flags["work_dir"]
    call = {"type": "DRAIN_AGENT", "drain_agent": {"agent_id": {"value": agent_id}}}
    assert master.request("POST", "/api/v1", call).status == 200
    wait_for(lambda: master.state()["slaves"][0]["drain_info"]["state"] == "DRAINED")
    paste(cluster, master, "group backup /root", {"/root": cluster.directory})
    if not is_backup:
        change_file(cluster.path("registry.db"), master.get("/registry/backup").body, "DROP TABLE backup")
    cli(["agent", "reactivate", agent_id])
    service = Marathon(cluster, master).start()
    service.change("POST", "/v2/apps", {"id": "/web", **SLEEP}, 201)
    before = running(master)
    master.stop()
    if is_backup:
        paste(cluster, master, "group restore --yes --work-dir", {"/root": cluster.directory, "/var/lib/mesos": work_dir})
    else:
        put_file(work_dir, "registry.db", pathlib.Path(cluster.path("registry.db")).read_bytes())
    master.restart()
    wait_for(lambda: "only deactivated" in master.read_log() and [
        (one["deactivated"], "drain_info" in one) for one in master.state()["slaves"]] == [(True, False)], 30, "the agent")
    cli(["agent", "reactivate", agent_id])
    wait_for(lambda: running(master) == before)
    assert agent.read_log().count("Asked to drain") == 1


@pytest.mark.parametrize("is_backup", [True, False], ids=["backup", "copy"])
def test_a_restored_service_repeats_and_kills_nothing(cluster, master, agent, is_backup):
    service = Marathon(cluster, master).start()
    work_dir, starts, gate = service.flags["work_dir"], pathlib.Path(cluster.path("starts")), pathlib.Path(cluster.path("gate"))
    paths = {"/root": cluster.directory, "/var/lib/mesos-marathon": work_dir}

    def states():
        return [one["state"] for one in service.get("/v1/runs?embed=elements")["runs"][0]["elements"]]

    def submit(**more):
        return service.ask("POST", "/v1/runs", {"run": SLEEP, **more}).json()["number"]

    service.change("POST", "/v2/apps", {"id": "/web", "instances": 2, **SLEEP, "upgradeStrategy": {"minReadySeconds": 0}}, 201)
    command = "echo $MESOS_JOB_INDEX >>%s; until [ -e %s ]; do sleep 0.1; done" % (starts, gate)
    submit(array="1-3", maxRunning=1, run={"cmd": command, **SMALL})
    wait_for(starts.exists)
    if is_backup:
        paste(cluster, master, "group backup --marathon /root", paths)
    else:
        service.kill()
        shutil.copytree(work_dir, cluster.path("copy"))
        service.start()
    gate.touch()
    wait_for(lambda: states() == ["COMPLETED"] * 3, 30)
    service.change("POST", "/v2/apps/web/restart", {})
    number = submit()
    wait_for(lambda: len(running(master)) == 3)
    before, listed = running(master), {task["id"]: (task["host"], task["ports"]) for task in service.tasks("web")}
    service.kill()

    if is_backup:
        assert "apps: 1, jobs: 0, runs: 1" in paste(cluster, master, "group restore --yes --marathon", paths)
    else:
        shutil.rmtree(work_dir)
        shutil.copytree(cluster.path("copy"), work_dir)
    service.start()
    wait_for(lambda: {task["id"]: (task["host"], task["ports"]) for task in service.tasks("web")} == listed, 30, "the newer tasks")
    wait_for(lambda: states() == ["COMPLETED"] * 3, 30)
    assert submit(hold=True) > number
    assert running(master) == before and starts.read_text("ascii").split() == ["1", "2", "3"]


def test_commands_tell_of_a_job_that_a_restore_holds(cluster):
    slurm = SlurmCluster(cluster, 1)
    paths = {"/root": cluster.directory, "/var/lib/mesos-marathon": slurm.service.flags["work_dir"]}
    held = slurm.shell("sbatch --parsable --hold --wrap=true").strip()
    number = slurm.shell(f"sbatch --parsable --dependency=afterok:{held} --wrap=true").strip()
    mesos = command_line.Cli(cluster, slurm.master)
    assert mesos.run(["queue", "reserve", "course", "--hosts=n1", "--start=1days", "--duration=1hrs", "--users=ann"]).returncode == 0
    failed = mesos.run(["job", "submit", "--hold", "--time=5mins", "--", "sh", "-c", "echo once; exit 1"]).stdout.decode().strip()
    paste(cluster, slurm.master, "group backup --marathon /root", paths)
    mesos(["job", "release", failed])
    assert mesos.run(["job", "wait", failed]).returncode == 1
    slurm.service.kill()
    told = paste(cluster, slurm.master, "group restore --yes --marathon", paths)
    assert "reservations for volumes: 0, reservations of the queue: 1" in told
    slurm.service.start()
    wait_for(lambda: slurm.shell("squeue -h -o %r -j " + number) == "JobHeldRestore\n", 30, "the reason")
    assert slurm.shell("squeue -h -o %r -j " + held) == "JobHeldUser\n"
    assert [row["REASON"] for row in mesos.rows("queue list")] == ["is held", "is held by a restore", "is held"]
    wait_for(lambda: "A task of it has failed on n1 after the backup" in mesos(["job", "info", failed]), 30, "the failure")
    assert mesos(["job", "logs", failed]).strip() == "once"
    assert b"No output of it is known: pending, is held by a restore, and may have run" in mesos.run(["job", "logs", number]).stderr
    wait_for(lambda: b"$ mesos job info run:" + number.encode() in mesos.run(["status"]).stdout, 30, "the warning")
    remedy = b" ".join(mesos.run(["status"]).stdout.split())
    assert b"also those that a user holds" in remedy and b"only an admin can release" in remedy
    slurm.agents[0].kill()
    wait_for(lambda: slurm.master.metrics()["master/slaves_active"] == 0, what="the agent's absence")
    assert b"may still run on n1" in mesos.run(["job", "release", number]).stderr
    assert slurm.shell("squeue -h -o %r -j " + number) == "JobHeldRestore\n"
    slurm.agents[0].start()
    wait_for(lambda: mesos.run(["job", "release", number]).returncode == 0, 30, "the release")
    assert slurm.shell("squeue -h -o %r -j " + number) == "Dependency\n"


def test_two_databases_on_an_agent_get_their_newer_tasks_back(cluster, master, agent):
    service = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon").start()
    paths = {"/root": cluster.directory, "/var/lib/mesos-marathon": service.flags["work_dir"]}
    volume = {"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}
    strategy = {"minReadySeconds": 0, "maximumOverCapacity": 0, "minimumHealthCapacity": 0}

    def volumes():
        return {task["id"]: task["localVolumes"][0]["persistenceId"] for task in service.tasks("db")}

    service.change("POST", "/v2/apps", {"id": "/db", "instances": 2, **SLEEP, "container": {"type": "MESOS", "volumes": [volume]},
                                        "upgradeStrategy": strategy}, 201)
    paste(cluster, master, "group backup --marathon /root", paths)
    service.change("POST", "/v2/apps/db/restart", {})
    before = volumes()
    service.kill()
    paste(cluster, master, "group restore --yes --marathon", paths)
    service.start()
    wait_for(lambda: volumes() == before, 30, "the newer tasks")
    assert len(before) == 2
    assert not any("volume_ids" in task for task in master.get("/tasks").json()["tasks"])  # Mesos has no such field


def test_a_group_is_restored_with_the_same_file_on_each_member(cluster):
    group = Masters(cluster, election_timeout=CALM)
    group.set_weight("saved", 2)
    pathlib.Path(cluster.path("saved.db")).write_bytes(group.ask("GET", "/members/backup").body)
    group.set_weight("later", 3)
    for member in group.members:
        member.kill()
    for member in group.members:
        done = command_line.Cli(cluster, group.list).json(["group", "restore", "--yes", "--work-dir=" + member.flags["work_dir"],
                                                           cluster.path("saved.db")])
        assert os.path.exists(done["kept"] + "/group.db")
    for member in group.members:
        member.restart()
    assert group.weights() == {"saved": 2}
    group.wait_whole()
    assert b"unused" not in command_line.Cli(cluster, group.list).run("group status").stderr


@pytest.mark.parametrize("is_service", [False, True], ids=["masters", "services"])
def test_a_restore_of_one_member_is_not_called_done(cluster, is_service):
    if is_service:
        master = cluster.start_master(registry="replicated_log")
        group, flags = Services(cluster, master, election_timeout=CALM), ["--marathon"]
        cli = command_line.Cli(cluster, master)
        wait_stored(group.wait_whole())
    else:
        group, flags = Masters(cluster, election_timeout=CALM), []
        cli = command_line.Cli(cluster, group.list)
        group.set_weight("saved", 2)
    member = group.others(group.wait_whole())[0]
    work_dir = pathlib.Path(member.flags["work_dir"])
    pathlib.Path(cluster.path("saved.db")).write_bytes(group.ask("GET", "/members/backup").body)
    reset = ["group", "reset", "--yes", *flags, "--work-dir=%s" % work_dir]
    assert b"still runs" in cli.run(reset).stderr
    member.kill()
    restore, here = ["group", "restore", "--yes", *flags, cluster.path("saved.db")], "--work-dir=%s" % work_dir
    wait_for(lambda: b"The other members still serve" in cli.run([*restore, here, "--check"]).stderr, 30, "the refusal")

    def is_refused():
        """On a busy machine the command may give its look up, and restore. So each try gets a copy of the folder."""
        copy = pathlib.Path(cluster.path("copy"))
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(work_dir, copy)
        done = cli.run([*restore, "--work-dir=%s" % copy])
        return done.returncode == command_line.FAILED and b"still serve" in done.stderr and not list(copy.glob("before-restore-*"))
    wait_for(is_refused, 30, "the refusal without --check")

    # Without the member's own file the command cannot tell. A reset spares what an agent keeps in the same folder.
    agents = {"id", "meta", "slaves", "volumes"}
    for name in agents:
        (work_dir / name).mkdir()
    assert b"No quorum" in command_line.Cli(cluster, "127.0.0.1:%d" % find_port()).run(reset).stderr
    note = work_dir / ("marathon.cluster" if is_service else "registry.cluster")
    note.write_text("0a1b2c3d-0000-4000-8000-000000000000")  # the group that answers is of another cluster
    assert b"No quorum" in cli.run(reset).stderr
    if is_service:  # no master tells that
        alone = command_line.Cli(cluster, "127.0.0.1:%d" % find_port())
        assert b"No quorum" in alone.run([*reset, "--service=" + group.wait_leader().address]).stderr
    note.unlink()
    note = work_dir / ("marathon.db.in-zookeeper" if is_service else "registry.db.in-zookeeper")
    note.touch()
    assert b"is in ZooKeeper" in cli.run(reset).stderr
    note.unlink()
    wait_for(lambda: b"before-reset-" in cli.run(reset).stdout, 30, "the reset")
    assert {path.name for path in work_dir.iterdir() if not path.name.startswith(("before-reset-", "usage"))} == agents
    assert b"has no state" in cli.run(reset).stderr
    assert "stop ALL members" in cli([*restore, here]).splitlines()[-1]
    (member.launch if is_service else member.restart)()
    warning = "%s has set its %s aside unused" % (member.address, "marathon.db" if is_service else "registry.db")
    wait_for(lambda: warning.encode() in cli.run(["group", "status", *flags]).stderr, 30, "the warning")


def test_nothing_advises_to_empty_a_work_dir():
    """The package's master and agent share theirs, so that would destroy volumes."""
    advice = re.compile(r"(?<!Never )\bempty (its|the|their) (own )?(disk|`?--work_dir)"
                        r"|with (an )?empty (disk|`?--work_dir)|an empty `?--work_dir", re.I)
    for path in *pathlib.Path(ROOT, "docs").rglob("*.md"), *pathlib.Path(ROOT, "src").rglob("*.c"):
        text = re.sub(r'^ *//.*|"\s*\n\s*"', "", path.read_text("utf-8"), flags=re.M)
        assert not advice.search(text), path


def test_old_members_do_not_roll_back_one_that_went_on_alone(cluster):
    group = Masters(cluster, election_timeout=CALM)
    group.set_weight("within", 2)
    last = group.wait_whole()
    others, flags = group.others(last), dict(last.flags)
    for member in others + [last]:
        member.kill()
    last.flags = {**{name: value for name, value in flags.items() if name != "masters"}, "leave_group": True}
    last.restart()
    wait_for(lambda: group.is_ready(last))
    command_line.Cli(cluster, last)("weight set alone 3")
    last.stop()
    last.flags = flags
    for member in [last] + others:
        member.restart()
    wait_for(lambda: "two states compete: " + last.address in group.status(others[0]).get("obstacle", ""), 30, "the refusal")
    for member in others:
        member.kill()
        shutil.rmtree(member.flags["work_dir"])
    for member in others:
        member.restart()
    assert group.weights() == {"within": 2, "alone": 3}
