# SPDX-License-Identifier: Apache-2.0
"""The package backup with real restic, in a secure cluster. The repository is a directory."""

import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import time

import pytest

import leftovers
from cli import FAILED, NOT_FOUND
from harness import BIN, BOTH_PYTHONS, ROOT, find_port, wait_for
from lib.node_volumes import make_tar
from lib.remote_backups import APP, PASSWORD, World

pytestmark = pytest.mark.skipif(shutil.which("restic") is None, reason="needs restic")


def having(*names):
    return {"type": "MESOS", "volumes": [{"volume": name, "containerPath": name, "size": 20} for name in names]}


def test_bad_input_fails_the_installation_and_is_reported_later(secure):
    w = World(secure)
    assert "not installed" in w.refusal("ann", "volume backups")
    assert "--set repository=" in w.refusal("admin", "package install backup", w.options()[0])
    assert "mesos secret set backup_password" in w.refusal("admin", "package install backup", *w.options())
    w.restic("init")
    w.do("admin", "secret set backup_password", stdin="wrong")
    for place, words in ((w.place / "absent", "has no directory"), (w.place, "does not open the repository"), ("here", "must be like"),
                         (f"rest:http://127.0.0.1:{find_port()}/", "127.0.0.1")):
        said = w.refusal("admin", "package update backup --force", *w.options(repository=place))
        assert words in said and "cannot start" in said, said
    wait_for(lambda: ("remote_backup_failed", APP) in w.problems(), 30, w.problems)
    w.do("admin", "secret set backup_password", stdin=PASSWORD)
    w.do("admin", "package update backup --force", *w.options())
    assert "(cluster)" in w.do("admin", "volume backup")
    wait_for(lambda: not w.problems(), 30, w.problems)

    # The secrets are in no definition, and neither a member nor a plain agent can read them.
    assert PASSWORD not in w.do("admin", "app info -o json " + APP)
    for who in "ann", "ada", "agent":
        assert secure.request(who, "GET", "/meseta/secrets/value?owner=root&name=backup_password").status == 403
    task, = w.app()["tasks"]
    assert task["slaveId"] == secure.wait_registered(secure["m1"].agent)["id"]
    assert "one package backup" in w.refusal("admin", "package install backup", *w.options(id="/second"))
    w.do("admin", "package uninstall /second --yes")

    # The mount is gone. No new repository hides that.
    w.place.rename(w.place.with_name("away"))
    w.place.mkdir()
    assert "not complete" in w.refusal("admin", "volume backup") and not list(w.place.iterdir())
    assert str(w.place) not in w.refusal("ann", "volume backups")
    wait_for(lambda: ("remote_backup_failed", APP) in w.problems(), 30, w.problems)
    assert f"{w.place} is gone. Mount" in w.problems()["remote_backup_failed", APP] and w.problems("ann") == {}
    status = w.run("admin", "status")[1]
    assert "Fix that" not in status and "mesos app restart " + APP in " ".join(status.split()), status
    w.do("admin", "app restart " + APP)
    wait_for(lambda: (w.place / "config").exists() and not w.app()["deployments"] and not w.problems(), 60, "a new repository")
    assert "(cluster)" in w.do("admin", "volume backup")

    w.do("admin", "package update backup", *w.options(hours=0.001))
    newest = w.list("admin")[-1]["id"]
    wait_for(lambda: w.list("admin")[-1]["id"] != newest and not w.problems(), 60, "a scheduled backup")
    w.do("admin", f"app scale {APP} 0 --wait")
    wait_for(lambda: ("remote_backup_overdue", APP) in w.problems(), 60, w.problems)
    w.do("admin", "package uninstall backup --yes")
    wait_for(lambda: not w.problems(), 30, w.problems)


def test_a_member_restores_only_her_own(secure):
    w = World(secure)
    w.install()
    w.do("admin", "project create shop ann")
    w.fill("ann", "notes", "first")
    w.fill("ann", "stock", "of the team", "--project=shop")
    w.do("admin", "volume backup")
    w.fill("ann", "notes", "second")
    w.do("admin", "volume backup notes")
    first, second = (one["id"] for one in w.list("ann", "notes")[-2:])
    assert {one["volume"] for one in w.list("ann")} == {"notes"} and {one["volume"] for one in w.list("ann", "--project=shop")} == {"stock"}

    w.fill("ann", "notes", "third")
    assert "--yes" in w.refusal("ann", "volume restore notes") and w.read("ann", "notes") == "third"
    w.do("ann", "volume restore notes --yes")
    w.do("ann", f"volume restore notes --snapshot={first} --as=older")
    assert (w.read("ann", "notes"), w.read("ann", "older")) == ("second", "first")
    assert "no such backup" in w.refusal("ann", "volume restore notes --snapshot=12345678")
    w.do("ann", "volume restore stock --as=stock2")
    assert json.loads(w.do("ann", "volume info stock2 -o json"))["user"] == "project:shop"

    # The name changes hands.
    w.do("ann", "volume remove notes --yes")
    w.fill("bob", "notes", "of bob")
    assert w.list("bob") == []
    for words in "notes", f"notes --snapshot={second}", "stock --as=mine":
        assert "no such backup" in w.refusal("bob", "volume restore --yes " + words)
    for line in "volume backups --user=ann", "volume backups --project=shop", "volume restore notes --user=ann --as=mine", \
            "volume backup --user=ann", "volume backup stock --project=shop":
        assert "may not" in w.refusal("bob", line)
    assert "may not" in w.refusal("vic", "volume backups")
    w.do("admin", "volume backup notes")
    assert "another user's" in w.refusal("ann", "volume restore notes --yes")

    def ask(who, **request):
        path = "/v2/backups/" + secure.request(who, "POST", "/v2/backups", request, to=secure.service).json()["id"]
        assert secure.request("ann", "GET", path, to=secure.service).status == 404
        return wait_for(lambda: secure.request(who, "GET", path, to=secure.service).json().get("result"), 60, "the result")

    ids = {row["name"]: row["id"] for row in json.loads(w.do("admin", "volume list -o json"))}
    assert ask("bob", action="restore", volume="notes", snapshot=second, target=ids["notes"])["notFound"]
    assert ask("bob", action="restore", volume="notes", target=ids["older"])["notFound"]
    assert (w.read("bob", "notes"), w.read("ann", "older")) == ("of bob", "first")
    for method in "GET", "POST":
        assert secure.request("bob", method, "/v2/backups/task", {"app": APP}, to=secure.service).status == 403
    for bad in {}, {"action": "drop"}, {"action": "list", "volume": "x" * 300}, {"action": "list", "user": ""}:
        assert secure.request("bob", "POST", "/v2/backups", bad, to=secure.service).status == 422

    w.do("bob", "volume remove notes --yes")
    assert "Several owners" in w.refusal("admin", "volume restore notes")
    w.do("ann", "volume restore notes --node=a1")
    assert w.read("ann", "notes") == "second"

    # A damaged repository changes nothing.
    w.fill("ann", "large", os.urandom(4 << 20).hex())
    w.do("admin", "volume backup large")
    w.fill("ann", "large", "newer")
    pack = max((path for path in (w.place / "data").rglob("*") if path.is_file()), key=lambda path: path.stat().st_size)
    with pack.open("r+b") as file:
        file.seek(pack.stat().st_size // 2)
        file.write(b"damage")
    for words in "--yes", "--as=other":
        assert "nothing was changed" in w.refusal("ann", "volume restore large " + words)
    assert w.read("ann", "large") == "newer" and "other" not in w.do("ann", "volume list -q").split()


def test_members_and_ci_back_up_their_own(secure):
    w = World(secure)
    w.install(keep_last=1, keep_daily=0, keep_weekly=0, keep_monthly=0, keep_requested=2, owner_requests=5)
    w.do("admin", "project create team ann")
    ci = {"environment": {"MESOS_TOKEN": w.do("admin", "logins add ci --project=team -q").strip(), "MESOS_MEMBERSHIP": ""}}
    w.fill("ann", "notes", "scheduled")
    w.fill("bob", "diary", "of bob")
    for name in "db", "files":
        w.deploy("ann", "/ann/shop/" + name, "test ! -e db/fail", container=having(name))
    w.fill("ann", "team.other", "x", "--project=team")
    w.do("admin", "volume backup")

    def save(who, words="", **options):
        return [one["volume"] for one in json.loads(w.do(who, "volume backup -o json " + words, **options))]

    assert sorted(save("ann", "shop")) == ["db", "files"]
    assert save("eve", **ci) == save("ann", "team.other") == ["team.other"] and save("bob") == ["diary"]
    for who, name, options in ("bob", "notes", {}), ("bob", "/ann/shop", {}), ("eve", "notes", ci), ("bob", "absent", {}):
        status, said = w.run(who, "volume backup " + name, **options)
        assert status == NOT_FOUND and f"no volume or stack with volumes named '{name}'" in said, said
    assert "may not" in w.refusal("vic", "volume backup")

    # A failure is its caller's alone.
    w.do("ann", "app exec /ann/shop/db touch db/fail")
    status, said = w.run("ann", "volume backup /ann/shop")
    assert status == FAILED and "has ended with status 1" in said, said
    w.do("ann", "app exec /ann/shop/db rm db/fail")
    assert not w.problems()

    # Her backups have their own limit and retention.
    (scheduled,) = w.list("ann", "notes")
    w.fill("ann", "notes", "requested")
    for _ in range(3):
        assert save("ann", "notes") == ["notes"]
    assert "owner_requests" in w.refusal("ann", "volume backup notes") and save("bob") == ["diary"]
    w.do("admin", "app restart " + APP)
    wait_for(lambda: len(w.list("ann", "notes")) == 3, 90, "the retention")
    assert w.list("ann", "notes")[0] == scheduled and w.do("ann", "volume backups notes").count("requested") == 2
    w.do("ann", "volume restore notes --as=copy")
    assert w.read("ann", "copy") == "requested"

    # They do not stand in for a round's snapshot.
    w.restic("backup", "--stdin", "--stdin-filename=cluster.tar", "--tag=meseta,good", "--host=" + w.do("admin", "cluster-id").strip())
    save("bob")
    before = {one["id"] for one in w.list("bob")}
    w.do("admin", "app restart " + APP)
    wait_for(lambda: any(one["id"] not in before and not one["requested"] for one in w.list("bob")), 90, "the round's snapshot")

    # The package of 0.6.0 would save any owner's volume.
    labels = {key: value for key, value in w.app()["labels"].items() if key != "MESOS_PACKAGE_OWNER_BACKUPS"}
    assert secure.request("admin", "PATCH", f"/v2/apps{APP}?force=true", {"labels": labels}, to=secure.service).status == 200
    assert "mesos package update backup" in w.refusal("bob", "volume backup")


def test_commands_failures_and_retention(secure):
    w = World(secure)
    w.restic("init")
    for day in 1, 2, 3:  # of another cluster
        w.restic("backup", "--stdin", "--stdin-filename=cluster.tar", "--host=former", "--tag=meseta,good",
                 f"--time=2020-01-0{day} 00:00:00")
    w.install(keep_last=1, keep_daily=0, keep_weekly=0, keep_monthly=0, command_minutes=0.1)
    for name in "db", "slow":
        w.fill("ann", name, "x")
        w.deploy("ann", name, "id -un >data/dump; test ! -e data/fail" if name == "db" else "test ! -e data/hang || exec sleep 7777")
    secure.join("agent").start_agent()
    w.do("bob", "volume create far --size=20 --node=a2")
    w.do("admin", "volume backup")
    w.do("ann", "volume restore db --as=copy")
    assert w.read("ann", "copy", "dump") == "ann\n"
    assert "mesos app stop" in w.refusal("ann", "volume restore db --yes")
    good = {one["volume"]: one["id"] for one in w.list("admin") if "volume" in one}

    w.do("ann", "app exec db touch data/fail")
    w.do("ann", "app exec slow touch data/hang")
    secure["a2"].agent.kill()
    for _ in range(2):
        said = w.refusal("admin", "volume backup")
    assert "of /db has ended with status 1" in said and "of /slow was killed" in said and "Warning: far:" in said, said
    assert subprocess.run(["pgrep", "-xf", "sleep 7777"], capture_output=True, check=False).returncode == 1
    wait_for(lambda: len(w.problems()) == 3, 30, w.problems)
    assert set(w.problems("bob")) == {("volume_backup_failed", "far")}
    unprepared = [one["id"] for one in w.list("ann", "db") if one["unprepared"]]
    assert len(unprepared) == 2  # a backup that somebody waits for removes nothing
    status, said = w.run("ann", "volume restore db --as=older")
    assert status == 0 and "--snapshot=" + unprepared[-1] in said, said
    w.do("ann", "volume remove older --yes")

    # A new task keeps the problems. It removes old snapshots, and makes no further copy after the failed commands.
    w.do("admin", f"app restart {APP}")
    wait_for(lambda: len(w.problems()) != 3 or not w.app()["deployments"], 60, "the new task")
    wait_for(lambda: len(w.problems()) != 3 or "Removed old snapshots" in w.do("admin", "app logs " + APP), 90, "its round")
    assert len(w.problems()) == 3
    listed = w.list("admin")
    assert sorted((one["volume"], one["unprepared"]) for one in listed if "volume" in one) == [
        ("copy", False), ("db", False), ("db", True), ("far", False), ("slow", False), ("slow", True)]
    assert set(good.values()) < {one["id"] for one in listed} and sum("volume" not in one for one in listed) == 3 + 1
    assert unprepared[-1] in {one["id"] for one in listed}
    assert good["db"] in w.do("ann", "volume restore db --as=copy --yes")

    # The node will not return.
    assert "is unreachable" in w.refusal("bob", "volume restore far --yes")
    w.do("admin", "node remove a2 --yes --abandon-volumes")
    w.do("bob", "volume restore far --node=a1")
    assert json.loads(w.do("bob", "volume info far -o json"))["state"] == "ready"


def test_the_status_names_the_command_for_each_lost_volume(secure):
    w = World(secure)
    w.install()
    for name in "mounted", "unmounted", "unsaved":
        w.fill("ann", name, "of " + name)
    w.deploy("ann", "mounted", "true")
    w.do("admin", "volume backup")
    secure["a1"].agent.kill_machine()
    for root in leftovers.find_cgroups(secure.cluster.cgroups_root):  # the empty ones would have gone with the machine
        for group in filter(pathlib.Path.is_dir, pathlib.Path(root).iterdir()):
            leftovers.remove_cgroup(group)
    w.do("admin", "node remove a1 --yes --abandon-volumes")

    def list_commands():
        listed = json.loads(secure.run("ann", "mesos", "status", "-o", "json").stdout)["troubles"]
        return {one["subject"]: one["command"] for one in listed if one["kind"].startswith("volume_missing")}

    commands = {name: "mesos volume restore " + name for name in ("mounted", "unmounted", "unsaved")}
    wait_for(lambda: list_commands() == commands, 60, list_commands)
    status = w.run("ann", "status")[1]
    assert all(command in status for command in commands.values()) and "last export" not in status, status
    w.do("ann", "app stop mounted --wait")
    for name in "mounted", "unmounted":
        w.do("ann", commands[name].removeprefix("mesos "))
        assert w.read("ann", name) == "of " + name
    w.do("admin", "package uninstall backup --yes")
    wait_for(lambda: list_commands() == {"unsaved": "mesos volume list"}, 60, list_commands)


def test_a_volume_whose_node_is_away_waits_until_it_is_overdue(secure):
    w = World(secure)
    w.install()
    w.fill("ann", "notes", "x")
    w.do("admin", "volume backup")
    agent = secure["a1"].agent
    agent.kill()
    wait_for(lambda: "unreachable" in w.do("ann", "volume list"), 60, "the outage")

    # A new task finds that a round has begun, and owes the volume's snapshot.
    w.restic("backup", "--stdin", "--stdin-filename=cluster.tar", "--tag=meseta,good", "--host=" + w.do("admin", "cluster-id").strip())
    w.do("admin", "app restart " + APP)
    wait_for(lambda: not w.app()["deployments"] and "notes" in w.do("admin", "app logs " + APP), 90, "the round")
    w.list("ann")  # the task has reported since
    assert not secure.request("admin", "GET", "/v2/backups/task?report=true", to=secure.service).json()["report"]["problems"]
    w.do("admin", "package update backup", *w.options(hours=0.003))
    wait_for(lambda: ("volume_backup_failed", "notes") in w.problems(), 90, w.problems)
    assert "not complete" in w.refusal("admin", "volume backup")
    agent.restart()
    wait_for(lambda: not w.problems(), 90, w.problems)


def test_a_new_leader_and_a_new_task_know_of_a_failed_command(secure):
    w = World(secure)
    w.install()
    w.deploy("ann", "db", "echo hunter2 >&2; exit 3")
    said = w.refusal("admin", "volume backup")
    assert "`mesos app exec /db sh -c 'COMMAND'`" in said and "copied anyway" in said, said
    assert "hunter2" not in said + w.do("admin", "app logs " + APP)
    w.do("admin", f"app scale {APP} 0 --wait")
    secure.service.kill()
    secure.service.start()
    wait_for(lambda: w.run("admin", "app list")[0] == 0, 60, "the new leader")
    assert "report" not in secure.request("admin", "GET", "/v2/backups/task?report=true", to=secure.service).json()
    w.do("admin", f"app scale {APP} 1 --wait")
    wait_for(lambda: ("volume_backup_failed", "db") in w.problems("ann"), 60, w.problems)


def test_a_volume_that_is_too_large_names_the_flag(secure):
    w = World(secure)
    w.do("admin", "queue user ann --max-volume-disk=100M")
    path = pathlib.Path(secure.home("ann"), "in.tar")
    path.write_bytes(make_tar(("file", b"x")))
    for who, line in ("ann", f"volume import new {path}"), ("ann", "volume create new"), ("admin", "volume create new --size=900T"):
        said = w.refusal(who, line)
        assert "--size" in said and "x-size" not in said, said
    w.do("ann", f"volume import new {path} --size=20M")
    assert "--size" not in w.refusal("ann", "volume create new --size=30M") + w.refusal("ann", "volume resize new 1G")


@pytest.mark.root
def test_one_volume_does_not_fill_the_repository_for_the_others(secure, request):
    place = secure.cluster.path("repository")
    os.mkdir(place)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=60m", "tmpfs", place], check=True)
    request.addfinalizer(lambda: subprocess.run(["umount", "-l", place], check=True))
    w = World(secure)
    w.install()
    w.deploy("ann", "big", "")
    w.fill("bob", "notes", os.urandom(1 << 20).hex())
    w.do("admin", "volume backup")
    w.do("ann", "app exec big sh -c", "head -c 90M /dev/urandom >data/file")
    said = w.refusal("admin", "volume backup big")
    assert "is full" in said and f"`mesos app logs {APP}`" in said, said
    assert not [path for path in (w.place / "data").rglob("*") if len(path.name) == 64 and path.stat().st_size > 10 << 20]
    w.do("admin", "volume backup notes")
    w.do("ann", "app exec big rm data/file")
    w.do("admin", "volume backup")

    # The volume of an app that did fit is no backup without the other.
    w.deploy("ann", "pair", "", container=having("first", "second"))
    w.do("ann", "app exec pair sh -c", "echo old >first/file")
    w.do("admin", "volume backup first")
    w.do("ann", "app exec pair sh -c", "echo new >first/file; head -c 90M /dev/urandom >second/file")
    assert "is full" in w.refusal("admin", "volume backup first")
    (first,), (second,) = w.list("ann", "first"), w.list("ann", "second")
    assert first["time"] == second["time"]
    # A crash would have left this.
    one, other = (json.loads(w.do("ann", "volume info -o json " + name))["id"] for name in ("first", "second"))
    w.restic("backup", "--stdin", f"--stdin-filename={one}.tar", "--host=" + w.do("admin", "cluster-id").strip(),
             f"--tag=meseta,good,volume=first,user=ann,size=20,with=/{other}.tar")
    w.do("ann", "volume restore first --as=copy")
    assert w.read("ann", "copy") == "old\n" and w.series()["first"] == [False, True]


def test_a_volume_far_above_its_size_and_commands_that_fail_in_part(secure):
    w = World(secure)
    w.install()
    w.deploy("ann", "big", "echo a | tr a b >data/dump || false")
    w.deploy("ann", "piped", "false | gzip >data/dump.gz")
    w.deploy("ann", "lines", "false\ntrue")
    w.do("ann", "app exec big sh -c", "yes | head -c 60M >data/file")
    said = w.refusal("admin", "volume backup")
    assert "of /piped has ended with status 1" in said and "of /lines has ended" in said, said
    assert {name: kinds[-1] for name, kinds in w.series().items() if name} == {"big": False, "piped": True, "lines": True}
    w.do("ann", "volume restore big --as=copy")
    assert w.read("ann", "copy", "dump") == "b\n" and w.read("ann", "copy") == "y\n" * (30 << 20)


def test_an_apps_own_volumes(secure):
    w = World(secure)
    w.install()
    own = [{"containerPath": path, "mode": "RW", "persistent": {"size": 20}} for path in ("data", "log")]
    w.deploy("admin", "db", "echo $MESOS_TASK_ID >data/file", instances=2, container={"type": "MESOS", "volumes": own})
    holders = {one["persistenceId"]: task["id"] for task in w.app("/db")["tasks"] for one in task["localVolumes"]}
    first, second = (name for name in holders if "#data#" in name)
    w.do("admin", "volume backup")
    assert {name: kinds[-1] for name, kinds in w.series().items() if name} == dict.fromkeys(holders, False)

    assert "mesos app stop" in w.refusal("admin", "volume restore --yes", first)
    w.do("admin", "app stop db --wait")
    w.do("admin", "volume restore --yes", first, "--as=" + second)
    assert w.read("admin", second) == holders[first] + "\n"
    w.do("admin", "volume restore --yes", second)
    assert w.read("admin", second) == holders[second] + "\n"
    w.do("admin", "volume backup")

    w.do("admin", "app delete db --yes --wait")
    wait_for(lambda: not w.do("admin", "volume list -q").strip(), 30, "the end of the volumes")
    assert "Only its app" in w.refusal("admin", "volume restore", first)
    w.do("admin", "volume restore --as=found", first)
    assert w.read("admin", "found") == holders[first] + "\n"


def test_locks(secure):
    w = World(secure)
    w.install()
    w.fill("ann", "notes", os.urandom(8 << 20).hex())
    w.do("admin", "volume backup")

    def find_locks():
        return [path.name for path in (w.place / "locks").iterdir() if len(path.name) == 64]

    def stop_with_lock(find_pids):
        """Returns the pid of a restic that is stopped while it has a lock."""
        while not find_locks():
            time.sleep(0.002)
        pid, = find_pids()
        os.kill(pid, signal.SIGSTOP)
        return pid

    check = secure.cluster.popen(["restic", "--no-cache", "-r", w.place, "check", "-q", "--read-data"],
                                 env={**os.environ, "RESTIC_PASSWORD": PASSWORD})
    stop_with_lock(lambda: [check.pid])
    said = w.refusal("admin", "volume backup notes")
    assert f"locked exclusively by PID {check.pid}" in said and "full" not in said and "unlock" not in said, said
    check.send_signal(signal.SIGCONT)
    assert check.wait() == 0

    # The lock of the task's restic names no process of the master, and only the task removes it at once.
    asked = secure.popen("admin", "mesos", "volume", "backup", "notes", stderr=subprocess.DEVNULL)
    pid = stop_with_lock(lambda: [pid for pid in leftovers.find_descendants() if leftovers.read_command(pid).startswith("restic backup")])
    lock = json.loads(w.restic("cat", "lock", "--no-lock", *find_locks()))
    assert lock["hostname"] != socket.gethostname() and lock["pid"] != pid
    assert b"GOMAXPROCS=2\0" in pathlib.Path(f"/proc/{pid}/environ").read_bytes()
    os.kill(pid, signal.SIGKILL)
    assert asked.wait() != 0
    w.do("admin", "volume backup notes")
    assert not find_locks()


def test_without_pruning_nothing_is_removed(secure):
    w = World(secure)
    w.install(prune="false", hours=0.001, keep_last=1, keep_daily=0, keep_weekly=0, keep_monthly=0)
    wait_for(lambda: len(list((w.place / "snapshots").iterdir())) >= 3, 90, "three rounds")
    assert not w.problems() and "Removed" not in w.do("admin", "app logs " + APP)


def test_credentials_are_read_as_a_shell_would():
    text = b'# S3\r\nexport A=a#b  # checked\r\n\r\nB="c # d=="\r\n'
    script = f"import cluster, repository; cluster.read_secret = lambda _: {text!r}; print(repository.read_credentials())"
    env = {"REPOSITORY": "/r", "COPY_HOURS": "1", "MEMBERSHIP": "/m"}
    printed = subprocess.check_output([sys.executable, "-B", "-c", script], cwd=os.path.join(ROOT, "catalogue/backup"), env=env, text=True)
    assert printed.strip() == str({"A": "a#b", "B": "c # d=="})


@pytest.mark.parametrize("python", BOTH_PYTHONS, ids=["debian", "newest"])
def test_a_secret_is_in_memory_and_for_root_alone(python: str) -> None:
    script = ("import os, repository\nwith repository.memory_file(b'word') as path:\n"
              "    print(os.readlink(path), oct(os.stat(path).st_mode), open(path).read(), os.get_inheritable(int(path.split('/')[-1])))")
    env = {"REPOSITORY": "/r", "COPY_HOURS": "1", "MEMBERSHIP": "/m"}
    printed = subprocess.check_output([python, "-Bc", script], cwd=os.path.join(ROOT, "catalogue/backup"), env=env, text=True)
    assert printed == "/memfd:secret (deleted) 0o100600 word False\n"


def test_an_error_of_mesos_is_passed_on_without_its_name():
    script = "import sys; from process import *\ntry: run(Program(sys.argv[1:], {}), 60)\nexcept Failure as failure: print(failure)"
    said = subprocess.check_output([sys.executable, "-Bc", script, BIN + "/mesos", "volume", "create", "x", "--size=big"], text=True,
                                   cwd=os.path.join(ROOT, "catalogue/backup"))
    assert "no size" in said and "mesos:" not in said, said


def test_a_command_that_cannot_run_fails_only_its_volume(secure):
    w = World(secure)
    w.install()
    w.deploy("ann", "huge", "true " + "x" * 140000)
    w.deploy("ann", "stopped", "false")
    w.deploy("ann", "looping", "true", cmd="until test -e data/crash; do sleep 0.2; done; exit 1", backoffSeconds=300)
    w.deploy("bob", "sound", "true")
    w.do("ann", "app stop stopped --wait")
    w.run("ann", "app exec looping touch data/crash")
    wait_for(lambda: not w.app("/looping")["tasks"], 30, "the crash")
    said = w.refusal("admin", "volume backup")
    assert "of /huge cannot be started" in said and "/looping has no running task" in said, said
    assert {name: kinds[-1] for name, kinds in w.series().items() if name} == {
        "huge": True, "looping": True, "stopped": False, "sound": False}
    assert "lastTaskFailure" not in w.app()

    # The cluster's own snapshots go on, but these volumes get no good one.
    w.do("admin", "package update backup", *w.options(hours=0.005))
    wait_for(lambda: ("remote_backup_overdue", APP) in w.problems(), 90, w.problems)
    for name in "huge", "looping":
        w.do("ann", f"app stop {name} --wait")
    wait_for(lambda: not w.problems(), 90, w.problems)


def test_an_owners_commands_share_a_time_limit(secure):
    w = World(secure)
    w.install(command_minutes=0.05, owner_minutes=0.01)
    w.do("admin", "volume backup")
    for name in "one", "two":
        w.deploy("ann", name, "sleep 7778")
    w.deploy("bob", "sound", "true")
    killed = []
    for _ in range(2):
        said = w.refusal("admin", "volume backup")
        assert said.count("was killed") == said.count("owner_minutes") == 1 and "sound" not in said, said
        killed += re.findall(r"of (\S+) was killed", said)
    assert sorted(killed) == ["/one", "/two"]  # the one that has failed comes last
    assert w.series()["one"] == w.series()["two"] == [True, True]


def test_a_request_interrupts_a_scheduled_round(secure):
    w = World(secure)
    names = ["one", "two", "three"]
    for name in names:
        w.deploy("ann", name, "touch data/began; until test -e data/go; do sleep 0.2; done")
    w.fill("bob", "notes", "x")
    w.install()
    wait_for(lambda: any(w.run("ann", f"app exec {name} test -e data/began")[0] == 0 for name in names), 60, "a command")
    path = "/v2/backups/" + secure.request("admin", "POST", "/v2/backups", {"action": "save", "volume": "notes"},
                                           to=secure.service).json()["id"]
    assert wait_for(lambda: secure.request("admin", "GET", path, to=secure.service).json().get("result"), 60, "the result")["snapshots"]
    assert not secure.request("admin", "GET", "/v2/backups/task?report=true", to=secure.service).json()["report"]["problems"]
    for name in names:
        w.do("ann", f"app exec {name} touch data/go")
    wait_for(lambda: all(w.series().get(name) == [False] for name in names), 60, w.series)


def test_an_earlier_volume_of_the_name_is_told_apart(secure):
    w = World(secure)
    w.install()
    w.fill("ann", "notes", "precious")
    w.do("admin", "volume backup notes")
    assert "Warning" not in w.run("ann", "volume restore notes --yes")[1]
    last = w.list("ann")[-1]["id"]
    w.do("ann", "volume remove notes --yes")
    w.do("ann", "volume create notes --size=20 --node=a1")
    w.do("admin", "volume backup notes")
    rows = w.do("ann", "volume backups").splitlines()
    assert last in rows[-2] and "earlier volume" in rows[-2] and "earlier volume" not in rows[-1], rows
    assert "--snapshot=" + last in w.refusal("ann", "volume restore notes")  # before the question
    assert "Warning" not in w.run("ann", "volume restore notes --yes --snapshot=" + last)[1]
    assert w.read("ann", "notes") == "precious"

    w.do("ann", "volume remove notes --yes")
    w.do("bob", "volume create notes --size=20 --node=a1")
    assert "--user=" in w.refusal("admin", "volume restore notes --as=former --snapshot=" + last)
    w.do("admin", "volume restore notes --as=former --user=ann --snapshot=" + last)
    assert w.read("ann", "former") == "precious"


def test_no_text_has_the_password_of_an_address(secure):
    w = World(secure)
    w.do("admin", "secret set backup_password", stdin=PASSWORD)
    with socket.create_server(("127.0.0.1", find_port())) as silent:
        for line, password, words in (("install backup", "hunter2", "has not answered"),
                                      ("update backup --force", "hunter2/%", "percent-encoded")):
            place = f"rest:http://ann:{password}@127.0.0.1:{silent.getsockname()[1]}/"
            w.refusal("admin", "package " + line, *w.options(repository=place))
            wait_for(lambda words=words: words in str(w.problems()), 60, w.problems)
            assert "hunter2" not in str(w.problems()) + w.do("admin", "app logs --failed " + APP)


@pytest.mark.parametrize("end", ["exit 1", "kill -9 $PPID"])
def test_a_cut_export_becomes_no_snapshot(tmp_path, end):
    """The source fails half-way, or the package's process is killed with it."""
    env = {**os.environ, "RESTIC_PASSWORD": PASSWORD, "RESTIC_REPOSITORY": str(tmp_path), "RESTIC_CACHE_DIR": str(tmp_path / "cache")}
    subprocess.run(["restic", "init", "-q"], env=env, check=True)
    script = ("import os, sys; from process import *; env = dict(os.environ)\n"
              "pipe([(Program(['sh', '-c', sys.argv[1]], env), Program(['restic', 'backup', '--stdin'], env))], 100)")
    task = subprocess.Popen([sys.executable, "-Bc", script, "head -c 5000000 /dev/urandom; " + end], env=env, start_new_session=True,
                            cwd=os.path.join(ROOT, "catalogue/backup"), stderr=subprocess.DEVNULL)
    assert task.wait(100) != 0
    if "kill" in end:
        time.sleep(3)  # restic still runs, and would write its snapshot now
        os.killpg(task.pid, signal.SIGKILL)
    assert not list((tmp_path / "snapshots").iterdir())
