# SPDX-License-Identifier: Apache-2.0
"""What an admin does to a secure cluster: tokens, machines, people and the authority (docs/admin/cluster.md)."""

import contextlib
import glob
import http.client
import json
import os
import pwd
import re
import shutil
import stat
import subprocess

import pytest

import cli as command_line
import harness
from harness import PATIENCE, make_task, wait_for
from lib.secure_admin import ask_to_join, listed, make_request, openssl, refusal, secret_of, wait_renewed
from secure import Machine

pytestmark = pytest.mark.rest


def subject_of(secure, certificate):
    with open(secure.cluster.path("seen.pem"), "w", encoding="ascii") as file:
        file.write(certificate)
    return openssl(secure, "x509", "-in", "seen.pem", "-noout", "-subject", "-nameopt", "RFC2253").strip()


def test_tokens_admit_machines(secure):
    audit = secure.cluster.path("audit")
    secure.start(agents=0, people=(), master_flags={"audit_log": audit})
    once, many, brief = secure.token("agent", "--uses=1"), secure.token("agent"), secure.token("agent", "--ttl=1secs")
    first = ask_to_join(secure, once, "n1", host="n1.example")
    assert subject_of(secure, first.json()["certificates"]["agent"]) == "subject=CN=n1,OU=agent"  # not what it has asked for
    assert ask_to_join(secure, once, "n1", host="n1.example").status == 200

    wait_for(lambda: listed(secure, "cluster", "token", "--list")[-1]["state"] == "expired", what="the token's end")
    for answer, status, why in (
            (ask_to_join(secure, once, "n2"), 403, "used up"),
            (ask_to_join(secure, brief, "n2"), 403, "has expired"),
            (ask_to_join(secure, "meseta1-" + "A" * 99, "n2"), 403, "does not know the token"),
            (ask_to_join(secure, many, "n2", "person"), 403, "admits only an agent"),
            (ask_to_join(secure, many, "n1", key="reinstalled.key"), 409, "mesos node remove n1"),
            (ask_to_join(secure, many, "n2", host="n1.example"), 409, "mesos node remove n1"),
            (secure.request("stranger", "POST", "/meseta/renew", {"request": make_request(secure, "n2.key")}), 403, "not list"),
            (secure.request("stranger", "POST", "/meseta/renew", {"request": "x"}), 400, "no signing request"),
            (secure.request("stranger", "POST", "/meseta/renew", "x" * 70000), 413, "more than"),
            (secure.request("admin", "POST", "/meseta/tokens", {"kind": "agent", "use": 1}), 400, "'use'"),
            (secure.request("admin", "DELETE", "/meseta/machines?name=n1&dry=1"), 400, "dry")):
        assert answer.status == status and why in answer.text, answer.text
    assert secure.mesos("admin", "machine", "list", "-q").split() == ["m1", "n1"]

    assert "--yes" in refusal(secure, "machine", "remove", "n1")
    secure.mesos("admin", "machine", "remove", "n1", "--yes")
    assert secure.request("stranger", "POST", "/meseta/renew", {"request": make_request(secure, "n1.key")}).status == 403
    assert ask_to_join(secure, many, "n1", key="reinstalled.key", host="n1.example").status == 200
    valid = listed(secure, "cluster", "token", "--list")[-2]
    secure.mesos("admin", "cluster", "token", "--withdraw=" + valid["id"])
    assert "withdrawn" in ask_to_join(secure, many, "n2").text
    assert re.search(valid["id"] + " +agent +withdrawn +1 ", secure.mesos("admin", "cluster", "token", "--list"))
    for text in "remove the machine n1", "agent n1 with token " + valid["id"], "withdraw the token " + valid["id"]:
        harness.wait_for_text(audit, text)
    with open(audit, encoding="utf-8") as file:
        assert secret_of(many) not in file.read() + secure.leader.read_log()


def test_people_and_named_logins(secure):
    credentials = secure.cluster.path("credentials")
    with open(os.open(credentials, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as file:
        file.write("old secret\n")
    secure.start(agents=0, people=("ann", "ada"), master_flags={"credentials": credentials})
    assert "root is an admin anyway" in refusal(secure, "user", "add", "root")
    assert "system account" in refusal(secure, "user", "add", "daemon")
    assert "--credentials" in refusal(secure, "user", "add", "old")
    assert "no Unix account 'zoe'" in secure.run("admin", "mesos", "user", "add", "zoe").stderr
    assert json.loads(secure.mesos("ann", "whoami", "-o", "json")) == {"principal": "ann", "role": "member", "user": "ann"}

    secret = secure.mesos("ada", "logins", "add", "ci", "--role=viewer", "-q").strip()
    assert secure.request("stranger", "GET", "/meseta/whoami", login="ci:" + secret).json()["role"] == "viewer"
    assert secure.mesos("ada", "logins", "list", "-q") == "ci\n"
    leader = secure.leader
    for path in "/meseta/tokens", "/meseta/machines", "/meseta/accounts", "/meseta/settings", "/registry/backup", \
            "/members/backup", "/registrar(1)/registry":
        assert secure.request("ada", "GET", path, to=leader).status == 200, path
        for who, login in ("ann", None), ("agent", None), ("stranger", "ci:" + secret), ("stranger", "old:secret"):
            assert secure.request(who, "GET", path, to=leader, login=login).status == 403, (path, who, login)
    secure.mesos("ada", "logins", "remove", "ci")
    assert secure.request("stranger", "GET", "/meseta/whoami", login="ci:" + secret).status == 401

    secure.mesos("ada", "logins", "add", "hers", "--user=zoe")
    assert "`mesos logins remove hers`" in secure.run("ada", "mesos", "user", "remove", "zoe").stderr
    secure.mesos("ada", "user", "add", "zoe")

    laptop = ask_to_join(secure, secure.mesos("ada", "user", "token", "ann"), "thinkpad", "person").json()
    assert subject_of(secure, laptop["certificates"]["person"]).startswith("subject=CN=ann,OU=person,serialNumber=")
    renewal = {"request": make_request(secure, "thinkpad.key")}
    assert secure.request("stranger", "POST", "/meseta/renew", renewal).status == 200
    assert "(thinkpad)" in secure.mesos("ada", "user", "list")
    secure.mesos("ada", "user", "remove", "ann", "--laptop=" + listed(secure, "user", "list")[0]["laptops"][0]["id"])
    assert secure.request("stranger", "POST", "/meseta/renew", renewal).status == 403

    wish = {"user": "ada", "request": make_request(secure, "pass.key")}
    assert "mesos machine vouch m1" in secure.request("agent", "POST", "/meseta/pass", wish).text
    secure.mesos("ada", "machine", "vouch", "m1")
    assert "CN=ada:member," in subject_of(secure, secure.request("agent", "POST", "/meseta/pass", wish).json()["certificate"])
    assert secure.request("ada", "POST", "/meseta/pass", wish).status == 403

    secure.mesos("ada", "user", "add", "ann", "--role=viewer")
    assert secure.request("ann", "GET", "/meseta/whoami").json()["role"] == "viewer"
    secure.mesos("ada", "user", "remove", "ada")
    assert secure.mesos("admin", "user", "list", "-q").split() == ["ann", "zoe"]


def test_all_who_wait_get_a_new_roster(secure):
    secure.start(agents=0, people=())
    version = secure.request("agent", "GET", "/meseta/roster").json()["version"]
    address, context = secure.leader.address, secure.context("agent")
    with contextlib.ExitStack() as stack:
        doors = [stack.enter_context(contextlib.closing(http.client.HTTPSConnection(
            address, timeout=20 * PATIENCE, context=context))) for _ in range(12)]
        for door in doors:
            door.request("GET", "/meseta/roster?seen=%d" % version)
        doors.pop().close()
        secure.mesos("admin", "user", "add", "ann")
        for door in doors:
            assert json.load(door.getresponse())["accounts"] == [{"name": "ann", "role": "member"}]
    assert secure.request("agent", "GET", "/meseta/roster?seen=%d" % (version * 2)).json()["version"] > version


def test_tasks_outlive_the_authority(secure):
    secure.start(people=())
    scheduler = secure.cluster.scheduler(secure.leader)
    task = make_task("echo $$ > %s; exec sleep 1000" % secure.cluster.path("pid"))
    scheduler.launch(scheduler.wait_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    token = secure.token("agent")

    secure["a1"].door.stop()
    second, first = listed(secure, "cluster", "authority", "replace")["authorities"]
    assert second["signs"] and first["machines"] == 2
    assert "older than the cluster's CA" in ask_to_join(secure, token, "late").text
    assert listed(secure, "machine", "list")[1]["certificate"] == "outdated"
    assert secure.request("agent", "GET", "/meseta/whoami").status == 200

    openssl(secure, "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "20", "-subj", "/CN=site", "-keyout", "site.key",
            "-out", "site.pem")
    replace = ["cluster", "authority", "replace", "--certificate=" + secure.cluster.path("site.pem")]
    assert "does not belong" in refusal(secure, *replace, "--key=" + secure["a1"].path("agent", "key.pem"))
    only, = listed(secure, *replace, "--key=" + secure.cluster.path("site.key"), "--now")["authorities"]
    assert only["is_of_site"]
    assert "--own" in refusal(secure, "cluster", "authority", "replace")
    secure["a1"].start_door()
    wait_renewed(secure)
    wait_for(lambda: subprocess.run(["openssl", "verify", "-CAfile", secure.cluster.path("site.pem"),
                                     secure["a1"].path("agent", "cert.pem")], capture_output=True, check=False).returncode == 0)

    assert {one["expires"] for one in listed(secure, "machine", "list")} == {only["expires"]}  # they end with it

    assert "between a minute" in refusal(secure, "cluster", "authority", "--lifetime=5secs")
    assert "last 1weeks" in secure.mesos("admin", "cluster", "authority", "--lifetime=7days")
    wait_for(lambda: [agent["active"] for agent in secure.leader.state()["slaves"]] == [True], 30, "the agent")
    assert [t["state"] for f in secure.leader.state()["frameworks"] for t in f["tasks"]] == ["TASK_RUNNING"]
    with open(secure.cluster.path("pid"), encoding="ascii") as file:
        assert harness.is_running(int(file.read()))


def test_masters_come_and_go(secure):
    secure.start(agents=0, people=("ann",))
    assert "the last master" in refusal(secure, "machine", "remove", "m1", "--yes")

    def seats():
        return [seat["role"] for seat in secure.masters.ask("GET", "/members").json()["members"]]

    never = Machine(secure, "never")
    secure.mesos("admin", "cluster", "join", secure.token("master"), *never.flags())
    wait_for(lambda: sorted(seats()) == ["joining", "leader"], what="the newcomer's seat")
    secure.mesos("admin", "user", "add", "bob")  # the leader still has its majority
    for _ in range(2):
        machine = secure.join("master")
        machine.start_door()
        machine.start_master(election_timeout=secure.leader.flags["election_timeout"])
    wait_for(lambda: sorted(seats()) == ["joining", "leader", "voter", "voter"], 30, "the votes")
    secure.mesos("admin", "machine", "remove", "never", "--yes")
    wait_renewed(secure)
    secure.wait_for_roster()

    # m1 leads, and has made the first authority.
    old, at_m2 = secure["m1"], {"machine": secure["m2"]}
    before, = listed(secure, "cluster", "authority")["authorities"]
    assert "The CA is new" in secure.mesos("admin", "machine", "remove", "m1", "--yes", **at_m2)
    after, = listed(secure, "cluster", "authority", **at_m2)["authorities"]
    assert after["fingerprint"] != before["fingerprint"]
    secure.masters.members.remove(old.master)
    harness.tls_context = secure.context("admin", secure["m2"])
    assert sorted(seats()) == ["leader", "voter"]
    with contextlib.suppress(OSError):
        assert secure.request("admin", "GET", "/meseta/machines", machine=old).status in (401, 403)
    wait_renewed(secure, **at_m2)
    wait_for(lambda: secure.run("ann", "mesos", "whoami", **at_m2).returncode == 0, 20, "a pass of the new authority")


def test_the_registry_stays_closed(secure):
    secure.start(agents=0, people=("ann",))
    master, folder = secure.leader, secure["m1"].folder
    wait_for(lambda: not os.path.exists(secure["m1"].path("master", "founding.json")), what="the founding file to go")
    backup = secure.cluster.path("backup.db")
    secure.mesos("admin", "group", "backup", backup)
    holders = []
    for path in [backup, *glob.glob(master.flags["work_dir"] + "/*.db*")]:
        with open(path, "rb") as file:
            holders += [path] if b"PRIVATE KEY" in file.read() else []
    assert backup in holders and len(holders) > 1
    assert {stat.S_IMODE(os.stat(path).st_mode) for path in holders} == {0o600}

    stranger = Machine(secure, "other")
    stranger.port = secure["m1"].port
    secure.mesos("admin", "cluster", "init", *stranger.flags())
    master.stop()
    for master.flags["membership"], why in (None, "Start it with --membership"), (stranger.folder, "does not list this master's key"):
        assert master.start().process.wait(30 * PATIENCE) == 1
        assert why in master.read_log()
    master.flags.update(membership=folder, work_dir=secure.cluster.path("new-disk"))
    os.mkdir(master.flags["work_dir"])
    secure.mesos("admin", "group", "restore", "--yes", "--work-dir=" + master.flags["work_dir"], backup)
    master.start()
    secure.masters.wait_leader()
    assert secure.mesos("admin", "user", "list", "-q") == "ann\n"
    assert secure.join("agent").roster()["authorities"] == secure["m1"].roster()["authorities"]


@pytest.mark.parametrize("owner", ["root", "nobody"])
def test_daemons_that_give_up_root(secure, owner):
    for name in "m1", "m2":
        os.mkdir(Machine(secure, name).folder)
        shutil.chown(Machine(secure, name).folder, owner)
    login = secure.cluster.path("group-login")
    with open(os.open(login, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as file:
        file.write("group secret\n")
    # The search for leaks must trace the process, and these daemons forbid that.
    variables = {"MESETA_USER": "nobody", "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"}
    secure.start(masters=2, agents=0, services=True, people=("ann",), master_flags={"environment": variables, "group_credential": login},
                 service_flags={"environment": variables})
    wait_for(lambda: not os.path.exists(secure["m1"].path("master", "founding.json")), what="the founding file to go")
    wait_for(lambda: secure.run("ann", "mesos", "app", "list").returncode == 0, 20, "a member's answer from the service")
    for machine in secure.machines:
        assert os.stat(machine.path("master", "key.pem")).st_uid == pwd.getpwnam(owner).pw_uid
        for log in machine.master.read_log(), machine.service.read_log():
            assert "may not use" not in log
        assert subprocess.check_output(["ps", "-o", "user=", "--ppid", str(machine.master.pid)]) == b"nobody\n"


def test_an_open_cluster_has_no_members(cluster, master):
    for words in "machine list", "user add ann", "user remove ann", "whoami", "cluster token agent":
        command_line.Cli(cluster, master).fails(words, 1, "This is no secure cluster")
