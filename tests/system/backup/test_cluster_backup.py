# SPDX-License-Identifier: Apache-2.0
"""`mesos cluster backup`, `restore` and `recover` without systemd. tests/machines/test_backup_page.py has the whole story."""

import contextlib
import glob
import gzip
import hashlib
import io
import json
import lzma
import os
import pathlib
import shutil
import sqlite3
import tarfile
import time
import uuid

from harness import wait_for
from lib.restore import Target, lose
from lib.small_disk import Disk
from secure import Machine


def pack(parts):
    """An archive of (name, bytes), with the right checksums."""
    parts = [(name, data) for name, data in parts if name != "SHA256SUMS"]
    sums = "".join(f"{hashlib.sha256(data).hexdigest()}  {name}\n" for name, data in parts)
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as archive:
        for name, data in [*parts, ("SHA256SUMS", sums.encode())]:
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return out.getvalue()


def unpack(path):
    with tarfile.open(path) as archive:
        return {entry.name: archive.extractfile(entry).read() for entry in archive}


def run_task(secure, name):
    done = secure.run("admin", "mesos-execute", "--name=" + name, "--command=true", "--resources=cpus:0.1;mem:32")
    assert done.returncode == 0, done.stderr


def count_recorded(master):
    with contextlib.suppress(sqlite3.Error), contextlib.closing(sqlite3.connect(f"file:{master.flags['work_dir']}/usage.db?mode=ro",
                                                                                 uri=True)) as db:
        return db.execute("SELECT count(*) FROM tasks").fetchone()[0]


def is_without_quorum(secure, member):
    with contextlib.suppress(OSError):  # a former leader starts anew
        return not secure.request("admin", "GET", "/members", to=member).json()["has_quorum"]


def deploy(name, machine):
    machine.service.wait_done(machine.service.change("PUT", "/v2/apps/" + name, {"cmd": "sleep 600", "cpus": 0.1, "mem": 32},
                                                     201)["deploymentId"])
    return [task["id"] for task in machine.service.tasks(name)]


def test_bad_backups_are_refused_and_a_good_one_brings_the_nodes_back(secure):
    secure.start(services=True, people=["ann"])
    m1, a1 = secure.machines
    path, given = secure.cluster.path("cluster.tar"), pathlib.Path(secure.cluster.path("given"))
    tasks = deploy("web", m1)
    run_task(secure, "earlier")
    secure.mesos("ann", "secret", "set", "KEY", stdin="saved")
    wait_for(lambda: count_recorded(m1.master), 20, "the row of the task")
    assert "sudo" in secure.run("ann", "mesos", "cluster", "backup", "own.tar").stderr
    given.write_text("a letter")
    assert "is not replaced" in secure.run("admin", "mesos", "cluster", "backup", str(given)).stderr and given.read_text() == "a letter"
    assert "holds the cluster's keys" in secure.mesos("admin", "cluster", "backup", path)
    assert os.stat(path).st_mode & 0o777 == 0o600
    parts, whole = unpack(path), pathlib.Path(path).read_bytes()
    assert list(parts)[:3] == ["manifest.json", "marathon.db", "registry.db"] and "usage/m1.db" in parts
    assert "into gzip" in secure.run("admin", "mesos", "cluster", "backup", path + ".gz").stderr
    piped = secure.run("admin", "sh", "-c", 'mesos cluster backup - | cat > "$0"', path + ".piped")
    assert (piped.stderr, unpack(path + ".piped").keys()) == ("", parts.keys())
    facts = json.loads(secure.mesos("admin", "cluster", "restore", "--check", "-o", "json", path))
    assert (facts["masters"], facts["nodes"]) == ("m1", "a1") and "apps: 1" in facts["work"]

    late = secure.join("agent", name="late")
    late.start_door()
    late.start_agent()
    r1 = Target(secure)
    assert "m1 still answers" in r1.refusal(path)

    # A live master refuses the news of a restore, also just after a restart.
    wait_for(lambda: os.path.exists(m1.master.flags["work_dir"] + "/last-quorum"), 30, "the note of the quorum")
    m1.master.stop()
    m1.master.restart()
    secure.masters.wait_leader()
    secure.wait_registered(a1.agent)
    others = {**m1.roster(), "accounts": [], "revoked": [], "masters": [{"name": "r9", "key": "4" * 64, "address": "127.0.0.1:1"}]}
    for age in "0", "3600", "soon":
        assert secure.request("admin", "POST", "/meseta/restored", others, headers={"Meseta-Restore-Age": age}).status == 409
    wait_for(lambda: "If that was a rehearsal" in m1.master.read_log(), 30, "the master's warning")
    assert not os.path.exists(m1.path("removed"))
    lose(m1)
    # A master yields only to a restore of a later second than its last quorum.
    lost = int(time.time())
    wait_for(lambda: int(time.time()) > lost, 30, "the next second")
    stranger = Machine(secure, "stranger")
    secure.mesos("admin", "cluster", "init", *stranger.flags())
    strangers = {"mesos-member/" + name: pathlib.Path(stranger.path(name)).read_bytes()
                 for name in ("roster.json", "master/key.pem", "master/cert.pem")}
    for content, words in (
            (b"", "it is empty"), (b"hello\n" * 200, "no file of `mesos cluster backup`"), (gzip.compress(whole), "`gzip -d`"),
            (lzma.compress(whole, preset=0), "`xz -d`"),
            (parts["registry.db"], "only one state"), (whole[:len(whole) // 2], "cut short"), (whole[:-1024], "cut short"),
            (whole.replace(b"sleep 600", b"sleep 601"), "marathon.db has another checksum"),
            (whole.replace(b"registry.db", b"registry.dc", 1), "damaged at byte"),
            (pack({**parts, "etc/mesos/../../given.out": b"x"}.items()), "leads outside"),
            (pack({**parts, str(given) + ".out": b"x"}.items()), "leads outside"),
            (pack({**parts, "etc/mesosphere": b"x"}.items()), "which no backup of a cluster has"),
            (pack([*parts.items(), ("registry.db", b"")]), "twice"),
            (pack({**parts, "manifest.json": b'{"format": 2}'}.items()), "later release"),
            (pack({**parts, "registry.db": parts["marathon.db"]}.items()), "its registry.db"),
            (pack({**parts, **strangers}.items()), "of another cluster")):
        given.write_bytes(content)
        assert words in r1.refusal(str(given))
    assert "--yes" in r1.refusal(path, flags=())
    assert "--name" in Target(secure, "a1-").refusal(path, flags=("--yes", "--name=a1"))

    # The restore is interrupted before its roster, and then after it.
    os.makedirs(r1.path("machine.json"))
    assert "type the command again" in r1.restore(path, "--yes").stderr and not os.path.exists(r1.path("roster.json"))
    os.rmdir(r1.path("machine.json"))
    assert r1.restore(path, "--yes").returncode == 0
    os.rename(r1.service_dir + "/marathon.db", r1.service_dir + "/restoring-marathon.db")
    taken = sqlite3.connect(r1.work_dir + "/registry.db")
    with contextlib.closing(taken):
        pathlib.Path(r1.path("restoring")).write_text(f"{facts['cluster']} {taken.execute('SELECT * FROM backup').fetchone()[0]}\n")
    assert "Going on with the interrupted restore" in r1.restore(path).stdout
    assert "already a member" in r1.restore(path, "--yes").stderr

    r1.take_over()
    secure.wait_registered(a1.agent)
    wait_for(r1.launch_service(work_dir=r1.service_dir).serves, 30, "the service")
    wait_for(lambda: [task["id"] for task in r1.service.tasks("web")] == tasks, 30, "the task of before")
    assert "earlier" in secure.mesos("admin", "usage", "--by=name")
    secure.mesos("admin", "user", "confirm", "--yes")
    assert secure.mesos("ann", "app", "list", "-q").split() == ["/web"]
    secure.mesos("ann", "job", "submit", "--wait", "--sandbox", "--cpus=0.1", "--secret=KEY", "--", "sh", "-c", 'test "$KEY" = saved')

    # Only a master's key names other masters, and not while the node has a leader. The saved key counts no more.
    news = {**r1.roster(), "accounts": [], "revoked": []}
    for who, machine, status in ("ann", r1, 403), ("admin", m1, 401), ("admin", r1, 409):
        assert secure.request(who, "POST", "/meseta/restored", news, to=a1.agent, machine=machine).status == status
    secure.mesos("admin", "cluster", "join", "--again", secure.token("agent"), "--membership=" + late.folder)
    secure.wait_registered(late.agent)

    # The lost master leads again before it is told. The door also asks a1 again, which knows the saved key no more.
    r1.door.stop()
    m1.start_door()
    secure.cluster.masters.remove(m1.master)
    m1.master.restart()
    wait_for(lambda: secure.request("admin", "GET", "/state", to=m1.master, machine=m1).status == 200, 30, "the lost master's lead")
    r1.start_door()
    wait_for(lambda: os.path.exists(m1.path("removed")), 30, "the lost master's removal")
    wait_for(lambda: not os.path.exists(r1.path("former")), 30, "the end of the saved key")


def read_roles(roster):
    return {one["name"]: one["role"] for one in roster["accounts"]}


def test_a_restore_revives_nobody_and_believes_no_forged_removal(secure):
    secure.start(agents=3, services=True)
    m1, a1, a2, a3 = secure.machines
    ask = secure.masters.ask

    def add_login(name):
        return name + ":" + ask("POST", "/meseta/accounts", {"name": name, "is_login": True}).json()["secret"]

    def try_logins():
        return [secure.request("stranger", "GET", "/meseta/whoami", login=login).status for login in logins]

    logins = [add_login(name) for name in ("kept", "ci", "renewed")]
    assert ask("POST", "/meseta/projects", {"name": "shop", "create": True, "add": ["ann", "ada"]}).status == 200
    assert ask("POST", "/meseta/accounts", {"name": "vic", "role": "admin"}).status == 200
    path = secure.cluster.path("cluster.tar")
    secure.mesos("admin", "cluster", "backup", path)
    assert try_logins() == [200, 200, 200]
    add_login("renewed")
    for change in (("DELETE", "/meseta/accounts?name=bob"), ("DELETE", "/meseta/accounts?name=ci&is_login=true"),
                   ("DELETE", "/meseta/machines?name=a3"), ("POST", "/meseta/projects", {"name": "shop", "remove": ["ann"]}),
                   ("POST", "/meseta/accounts", {"name": "vic", "role": "viewer"}),
                   ("POST", "/meseta/accounts", {"name": "ann", "role": "admin"}), ("POST", "/meseta/accounts", {"name": "eve"})):
        assert ask(*change).status == 200
    a3.door.stop()
    secure.wait_for_roster()
    lost = a1.roster()
    lose(m1)

    # a2 returns first, and its roster says that the admin ada was removed.
    for daemon in a1.agent, a2.agent, a2.door:
        daemon.stop()
    forged = {**lost, "version": int(lost["version"]) + 1,
              "accounts": [{**one, "role": "none"} if one["name"] == "ada" else one for one in lost["accounts"]]}
    pathlib.Path(a2.path("roster.json")).write_text(json.dumps(forged))
    a2.start_door()
    a2.agent.start()
    r1 = Target(secure)
    assert r1.restore(path, "--yes").returncode == 0
    r1.take_over()
    secure.wait_registered(a2.agent)
    a1.agent.start()
    secure.wait_registered(a1.agent)
    roster = secure.masters.ask("GET", "/meseta/roster").json()
    assert read_roles(roster) == {"ada": "admin", "ann": "member", "bob": "none", "vic": "viewer", "kept": "member", "ci": "none",
                                  "renewed": "member"}
    secure.mesos("admin", "user", "confirm", "--yes")
    wait_for(lambda: try_logins() == [200, 401, 401], 30, "the end of the hold")
    assert roster["projects"][0]["accounts"] == ["ada"]
    assert sorted(secure.mesos("admin", "machine", "list", "-q").split()) == ["a1", "a2", "r1"]

    # No true roster, from before the restore or since, removes a user again whom an admin has added.
    secure.mesos("admin", "user", "add", "bob")
    for replayed in lost, roster:
        assert secure.masters.ask("POST", "/meseta/removals", replayed).status == 200
    assert read_roles(secure.masters.ask("GET", "/meseta/roster").json())["bob"] == "member"


def test_a_restore_revives_no_secret_no_group_and_no_gone_agent(secure):
    secure.start(agents=3, services=True, people=("ann",))
    m1, a1, a2, a3 = secure.machines
    ids = [machine.agent.get("/state").json()["id"] for machine in (a2, a3)]

    def ask(method, path, body=None):
        answer = secure.masters.ask(method, path, body)
        assert answer.status == 200, answer.text
        return answer.json()

    for name in "kept", "leaked", "again", "compose.file":
        ask("POST", "/meseta/secrets?owner=ann&name=" + name, "one")
    for group in "@root", "@daemon", "@bin":
        secure.mesos("admin", "user", "add", group, "--role=admin")
    path = secure.cluster.path("cluster.tar")
    secure.mesos("admin", "cluster", "backup", path)
    for name in "leaked", "again", "compose.file":
        ask("DELETE", "/meseta/secrets?owner=ann&name=" + name)
    secure.mesos("admin", "user", "remove", "@root")
    secure.mesos("admin", "user", "add", "@daemon", "--role=viewer")
    for machine in a2, a3:
        machine.agent.kill()
        machine.door.stop()
    secure.mesos("admin", "node", "remove", "a2", "--yes")
    secure.mesos("admin", "machine", "remove", "a3", "--yes")  # its tasks may still run
    secure.wait_for_roster()
    assert "leaked" not in json.dumps(a1.roster())
    lose(m1)
    a1.agent.stop()

    r1 = Target(secure)
    assert r1.restore(path, "--yes").returncode == 0
    r1.take_over()
    ask("POST", "/meseta/secrets?owner=ann&name=again", "one")
    a1.agent.start()
    secure.wait_registered(a1.agent)
    assert sorted(one["name"] for one in ask("GET", "/meseta/secrets")["secrets"]) == ["again", "compose.file", "kept"]
    assert {one["name"]: one["role"] for one in ask("GET", "/meseta/accounts")["groups"]} == {"@daemon": "viewer", "@bin": "admin"}
    registry = ask("GET", "/registrar(1)/registry")
    assert [[one["id"]["value"] for one in registry[state]["slaves"]] for state in ("gone", "unreachable")] == [ids[:1], ids[1:]]


def test_a_removal_brings_a_backup_and_survives_an_older_registry(secure):
    folder = secure.cluster.path("backups")
    secure.start(agents=0, services=True, master_flags={"backup_dir": folder, "backup_interval": "1hrs", "backup_keep": 1})
    m1, older = secure["m1"], secure.cluster.path("registry.db")
    secure.mesos("admin", "group", "backup", older)
    secure.popen("admin", "mesos", "cluster", "backup", "--scheduled")
    scheduled = wait_for(lambda: glob.glob(folder + "/scheduled-*.tar"), 30, "a backup")

    def is_saved(name):
        with contextlib.suppress(OSError, ValueError):
            (path,) = glob.glob(folder + "/removal-*.tar")
            return read_roles(json.loads(unpack(path)["mesos-member/roster.json"]))[name] == "none"

    for name in "bob", "ann":
        assert secure.masters.ask("DELETE", "/meseta/accounts?name=" + name).status == 200
        wait_for(lambda name=name: is_saved(name), 30, "the backup without " + name)
    assert glob.glob(folder + "/scheduled-*.tar") == scheduled

    m1.master.stop()
    secure.mesos("admin", "group", "restore", "--yes", "--work-dir=" + m1.master.flags["work_dir"], older)
    m1.master.restart()
    secure.masters.wait_leader()
    assert read_roles(secure.masters.ask("GET", "/meseta/roster").json()) == {"ann": "none", "bob": "none", "ada": "admin", "vic": "viewer"}


def test_the_services_of_another_cluster_are_refused(secure):
    secure.start(services=True, people=[])
    deploy("web", secure.machines[0])
    path, service = pathlib.Path(secure.cluster.path("cluster.tar")), pathlib.Path(secure.cluster.path("service.db"))
    secure.mesos("admin", "cluster", "backup", str(path))
    parts = unpack(path)
    service.write_bytes(parts["marathon.db"])
    with contextlib.closing(sqlite3.connect(service, isolation_level=None)) as db:
        db.execute("DROP TABLE backup")  # its checksum covers the id
        assert db.execute("UPDATE entries SET value = ?, sum = NULL WHERE key = 'cluster'", [str(uuid.uuid4()).encode()]).rowcount == 1
    path.write_bytes(pack({**parts, "marathon.db": service.read_bytes()}.items()))
    done = secure.run("admin", "mesos", "cluster", "restore", "--check", str(path))
    assert done.returncode != 0 and "its marathon.db is of another cluster" in done.stderr, done.stdout + done.stderr


def test_a_lost_quorum_the_usage_of_all_masters_and_the_files_of_earlier_releases(secure):
    secure.start(masters=2, services=True, people=[], calm=False, service_flags={"election_timeout": "2secs"})
    m1, m2, _ = secure.machines
    deploy("web", m1)
    for machine in m1, m2:  # each records the tasks that end while it leads
        while secure.leader is not machine.master:
            leader = secure.leader
            leader.stop()
            leader.start()
            secure.masters.wait_whole()
        secure.wait_registered(secure.agent)
        run_task(secure, "under-" + machine.name)
        wait_for(lambda machine=machine: count_recorded(machine.master), 20, "the row of the task")
    path, former = secure.cluster.path("cluster.tar"), secure.cluster.path("former")
    secure.mesos("admin", "cluster", "backup", path)
    os.mkdir(former)
    secure.mesos("admin", "group", "backup", former + "/registry.db")
    secure.mesos("admin", "group", "backup", "--marathon", former + "/marathon.db")
    shutil.copytree(m1.folder, former + "/mesos-member", ignore=shutil.ignore_patterns("door.sock"))
    assert "Both groups have a quorum" in secure.run("admin", "mesos", "cluster", "recover", "--yes").stderr

    lose(m2)
    for member in m1.master, m1.service:
        wait_for(lambda member=member: is_without_quorum(secure, member), 30, "the loss of the quorum")
    assert secure.mesos("admin", "cluster", "recover", "--yes").count("has founded a new group") == 2
    secure.mesos("admin", "machine", "remove", "--yes", "m2")
    wait_for(lambda: secure.run("admin", "mesos", "app", "list", "-q").stdout == "/web\n", 30, "the service")

    lose(m1)
    r1, r2 = Target(secure), Target(secure, "r2")
    assert r1.restore(path, "--yes").returncode == 0
    with contextlib.closing(sqlite3.connect(r1.work_dir + "/usage.db")) as db:
        assert db.execute("SELECT name, user, state FROM tasks ORDER BY name").fetchall() == [
            ("under-m1", "root", "TASK_FINISHED"), ("under-m2", "root", "TASK_FINISHED")]
    assert r2.restore(former, "--yes").returncode == 0
    r2.take_over()
    secure.wait_registered(secure.agent)
    assert sorted(secure.mesos("admin", "machine", "list", "-q").split()) == ["a1", "r2"]

    # a1 has gone to r2, so it refuses both keys of r1, which does not give up.
    r1.start_door()
    wait_for(lambda: "refuses the restore (status 401)" in r1.door.read_log(), 30, "the door's warning")
    assert "has learnt of the restore" not in r1.door.read_log() and os.path.exists(r1.path("former"))


def test_the_schedule_keeps_a_bounded_number_and_a_full_disk_is_refused(secure):
    folder = secure.cluster.path("backups")
    secure.start(agents=0, services=True, people=[], master_flags={"backup_dir": folder, "backup_interval": "1secs", "backup_keep": 2})
    by_hand = secure.cluster.path("by-hand.tar")
    secure.mesos("admin", "cluster", "backup", by_hand)

    def list_kinds():
        return [one["kind"] for one in secure.leader.get("/troubles").json()["troubles"] if one["kind"].startswith("backup_")]

    pathlib.Path(folder).write_text("in the way")
    schedule = secure.popen("admin", "mesos", "cluster", "backup", "--scheduled")
    wait_for(lambda: list_kinds() == ["backup_failed"], 30, "the failure")
    os.remove(folder)
    first = wait_for(lambda: glob.glob(folder + "/*.tar"), 30, "a backup")[0]
    foreign = shutil.copy(by_hand, folder)
    wait_for(lambda: not os.path.exists(first) and len(glob.glob(folder + "/scheduled-m1-*.tar")) == 2, 30, "the removal of the first")
    assert list_kinds() == [] and os.path.exists(foreign) and os.stat(folder).st_mode & 0o777 == 0o700
    schedule.kill()
    schedule.wait()
    secure.masters.ask("POST", "/troubles/backup", "kind=cluster&host=m1&folder=/b&every=1hrs&age=3hrs")
    wait_for(lambda: list_kinds() == ["backup_overdue"], 30, "the warning")

    lose(secure["m1"])
    disk = Disk(secure.cluster, "1m", outer=secure.prefix)
    secure.prefix = disk.prefix
    assert "Make room" in Target(secure, place=disk.path).refusal(by_hand)
