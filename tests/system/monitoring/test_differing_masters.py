# SPDX-License-Identifier: Apache-2.0
"""The leader names a standby whose logins differ (docs/reference/replication.md)."""

import hashlib
import json
import pathlib
import signal
import subprocess

import pytest

import zookeeper
from group import CALM, Masters, Services
from harness import request, wait_for
from marathon_service import Marathon

LOGIN = "ann:hush"


def write(cluster, name, text):
    path = pathlib.Path(cluster.path(name))
    path.write_text(text + "\n", encoding="utf-8")
    path.chmod(0o600)
    return str(path)


def change(daemon, flag, text):
    pathlib.Path(daemon.flags[flag]).write_text(text + "\n", encoding="utf-8")
    daemon.send_signal(signal.SIGHUP)


def make_hash(password):
    return subprocess.check_output(["openssl", "passwd", "-6", password], text=True).strip()


def await_differences(master, *wanted):
    """Each is (kind, subject, values). They are all that the master lists of such kinds."""
    def find():
        found = master.get("/troubles", login=LOGIN).json()
        return [(one["kind"], one["subject"], one["values"]) for one in found["troubles"] + found["unknown"] + found.get("notes", [])
                if one["kind"].endswith(("_differ", "_unreported"))]

    wait_for(lambda: find() == list(wanted), 30, lambda: "%s in place of %s" % (wanted, find()))


def test_the_password_files_of_masters(cluster):
    bob = "bob " + make_hash("one")
    places = [{"credentials": write(cluster, "logins-%d" % n, "ann hush\n" + bob)} for n in range(2)]
    masters = Masters(cluster, places, LOGIN, election_timeout=CALM, authenticate_http_readwrite=True,
                      group_credential=write(cluster, "group", "group secret"))
    leader = masters.wait_whole()
    [standby] = masters.others(leader)
    differs = ("master_settings_differ", standby.address, ["--credentials"])

    change(standby, "credentials", "ann other\n" + bob)
    await_differences(leader, differs)
    assert leader.get("/troubles/own?standby=" + standby.address, login=LOGIN).status == 403  # only for a master's key

    change(standby, "credentials", "ann hush\nbob " + make_hash("one"))  # another salt
    await_differences(leader, ("password_hashes_differ", standby.address, []))
    assert [one["kind"] for one in leader.get("/troubles").json()["notes"]] == ["password_hashes_differ"]

    change(standby, "credentials", "ann hush")
    await_differences(leader, differs)

    same = [dict(zip(("principal", "secret"), line.split(), strict=True)) for line in (bob, "ann hush")]
    change(standby, "credentials", json.dumps({"credentials": same}))  # another order and format
    await_differences(leader)


def test_the_password_files_of_services(cluster, master):
    files = iter(write(cluster, "users-" + name, "ann hush\nbob " + name) for name in "ab")
    services = Services(cluster, master, 2, lambda: {"http_users": next(files)}, election_timeout=CALM,
                        group_credential=write(cluster, "group", "group secret"))
    services.login = LOGIN
    [standby] = services.others(services.wait_whole())
    await_differences(master, ("service_settings_differ", standby.address, ["--http_users"]))


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs ZooKeeper")
def test_a_standby_in_zookeeper_tells_nobody_a_digest(cluster):
    zk = zookeeper.ZooKeeper()
    try:
        flags = {"zk": zk.url(), "quorum": 1, "registry": "replicated_log"}
        leader = cluster.start_master(credentials=write(cluster, "a", "ann hush"), **flags)
        wait_for(lambda: leader.metrics()["master/elected"] == 1, 20, "a leader")
        standby = cluster.start_master(credentials=write(cluster, "b", "ann hush\nbob other"), **flags)
        await_differences(leader, ("master_settings_differ", standby.address, ["--credentials"]))
        before = standby.get("/troubles/own").json()
        change(standby, "credentials", "ann hush")
        await_differences(leader)
        after = standby.get("/troubles/own").json()
        assert set(after) <= {"version", "now_ms", "report", "cluster", "settings", "logins"}
        assert (before["settings"], before["logins"]) == (after["settings"], "")

        def compare(digests):
            return standby.get("/troubles/own", headers={"Meseta-Logins": digests}).json()["logins"]

        def guess(password):
            name, secret = (hashlib.sha256(b"ann\n" + one).hexdigest()[-16:] for one in (b"", password))
            return compare(name + "0" * 16 + (secret if password else "0" * 16))

        assert compare("x") == compare("0" * 48) == compare("0" * 999) == "differ"
        assert guess(b"") == "", "the digests of the names and the hashes are all that it compares"
        assert guess(b"hush") == guess(b"wrong") == "differ"

        first, second = (Marathon(cluster, None, name, zk.url(), work_dir=None, zk=zk.url("/marathon"),
                                  http_users=write(cluster, name + "-users", "ann hush\n%s secret" % name)) for name in ("x", "y"))
        for service in first, second:
            service.login = LOGIN
            service.start()
        await_differences(leader, ("service_settings_differ", second.address, ["--http_users"]))
        assert request("GET", second.address, "/troubles/own").status == 403
        assert set(request("GET", second.address, "/troubles/own", headers={"Meseta-Logins": "x"}).json()) == {"troubles", "logins"}
    finally:
        zk.close()


@pytest.mark.root
def test_a_leader_tells_a_new_master_what_differs(secure):
    secure.start(masters=2, people=["ann"])
    [standby] = secure.masters.others(secure.leader)
    standby.stop()
    standby.flags["offer_timeout"] = "7mins"
    standby.start()
    leader = secure.masters.wait_whole()
    [standby] = secure.masters.others(leader)

    def ask(who, address):
        return secure.request(who, "GET", "/troubles/own?standby=" + address, to=leader)

    wait_for(lambda: ask("admin", standby.address).text.strip() == "--offer_timeout", 30, "the comparison")
    assert ask("ann", standby.address).status == 403 and ask("admin", "127.0.0.1:1").status == 503
