# SPDX-License-Identifier: Apache-2.0
"""A Unix group is a member, and the names and uids of directories are accepted."""

import os
import subprocess

import pytest

from harness import wait_for
from secure import UIDS, run_secure

secure = pytest.fixture(run_secure)


def write_students(secure, names):
    """The file is bound over /etc/group, so it changes in place."""
    with open(secure.cluster.path("group"), "r+", encoding="utf-8") as file:
        others = [line for line in file if not line.startswith("students:")]
        file.seek(0)
        file.writelines([*others, f"students:x:41100:{names}\n"])
        file.truncate()


def test_a_group_is_a_member(secure):
    write_students(secure, "ann,bob,daemon,ada,vic")
    secure.start(services=True, people=(), service_flags={"http_credentials": "ada:secret"})
    assert "students have the role member" in secure.mesos("admin", "user", "add", "@students")
    done = secure.run("ann", "srun", "-Q", "id", "-un")
    assert done.stdout == "ann\n", done.stderr
    assert "none of its groups" in secure.run("eve", "squeue").stderr
    assert secure.request("admin", "POST", "/meseta/pass", {"user": "daemon", "request": ""}).status == 403
    listed = " ".join(secure.mesos("admin", "user", "list").split())
    assert "ann member by @students" in listed and "@students member" in listed and "bob" not in listed

    assert "'ada' is a login of mesos-marathon" in secure.run("ada", "squeue").stderr
    assert secure.request("stranger", "GET", "/v2/apps", to=secure.service, login="ada:secret").status == 200

    secure.mesos("admin", "user", "remove", "vic")  # before her first login
    assert "no user of this cluster" in secure.run("vic", "squeue").stderr
    said = secure.run("admin", "mesos", "user", "remove", "vik").stderr
    assert "There is no account 'vik'" in said and "`mesos user add vik --role=viewer`" in said

    secure.mesos("admin", "user", "add", "@students", "--role=admin")
    secure.mesos("ann", "cluster", "token", "master")
    write_students(secure, "bob")
    secure.mesos("admin", "user", "add", "@students")  # The review begins now, and not in five minutes.
    wait_for(lambda: [token["state"] for token in secure.leader.get("/meseta/tokens").json()["tokens"] if token.get("maker") == "ann"]
             == ["withdrawn"], what="the end of her token")
    assert secure.run("bob", "squeue").returncode == 0  # the new roster makes the door ask anew for ann too
    assert "none of its groups" in secure.run("ann", "squeue").stderr
    secure.mesos("admin", "user", "remove", "@students")
    assert "no user of this cluster" in secure.run("bob", "squeue").stderr


def test_the_review_outlasts_a_lookup_that_never_returns(secure):
    def review_until(role):
        secure.mesos("admin", "user", "add", "@students", "--role=admin")
        wait_for(lambda: [one["role"] for one in secure.leader.get("/meseta/accounts").json()["accounts"] if one["name"] == "ann"]
                 == [role], 40, "her role " + role)

    write_students(secure, "ann")
    secure.start(agents=0, people=(), life="1mins")  # A lookup gets a fifth of that.
    secure.mesos("admin", "user", "add", "@students", "--role=admin")
    secure.mesos("ann", "user", "list")
    at_master = ["nsenter", "--mount", f"--target={secure.leader.process.pid}"]
    os.mkfifo(secure.cluster.path("silent"))
    subprocess.run([*at_master, "mount", "--bind", secure.cluster.path("silent"), "/etc/group"], check=True)
    review_until("member")
    subprocess.run([*at_master, "umount", "--lazy", "/etc/group"], check=True)
    review_until("admin")


def test_a_user_of_a_domain(secure, monkeypatch):
    name, uid = "CORP\\bob", 62345
    monkeypatch.setitem(UIDS, name, uid)
    os.mkdir(secure.home(name))
    os.chown(secure.home(name), uid, uid)
    with open(secure.cluster.path("passwd"), "a", encoding="utf-8") as file:
        file.write(f"{name}:x:{uid}:{uid}::{secure.home(name)}:/bin/sh\n")
    secure.start(services=True, people=())
    advice = secure.run(name, "squeue").stderr.split("`")[1]
    assert secure.run("admin", "sh", "-c", advice).returncode == 0
    secure.mesos("admin", "queue", "user", name, "--max-cpus=4")
    done = secure.run(name, "srun", "-Q", "id", "-un")
    assert done.stdout == name + "\n", done.stderr
    done = secure.run(name, "mesos-execute", "--name=t", "--command=true")
    assert done.returncode == 0 and ".CORP+bob" in done.stdout, done.stdout + done.stderr
