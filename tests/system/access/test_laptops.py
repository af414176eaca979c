# SPDX-License-Identifier: Apache-2.0
"""`mesos login` and `logout`, and how a laptop keeps its pass and its roster."""

import json
import os
import shutil
import signal
import ssl
import stat
import subprocess
import time

from group import CALM
from harness import PATIENCE, wait_for
from lib.certificates import openssl
from lib.files import read_all
from lib.joining import stand_in
from secure import Laptop


def refusal(laptop, *words):
    """What the command says. It must fail, and leave the folder as it was."""
    before = os.path.exists(laptop.folder), read_all(laptop.folder)
    done = laptop.run("mesos", *words)
    assert done.returncode != 0 and (os.path.exists(laptop.folder), read_all(laptop.folder)) == before, done.stderr
    return done.stderr


def list_laptops(secure):
    return [laptop["name"] for user in json.loads(secure.mesos("admin", "user", "list", "-o", "json")) for laptop in user["laptops"]]


def test_a_laptop_works_from_login_to_logout(secure):
    secure.start(people=("ann",), services=True)
    laptop = Laptop(secure, "ann")
    assert "logged in as ann" in laptop.mesos("login", "-", "--name=thinkpad", stdin=laptop.make_token())
    assert stat.S_IMODE(os.stat(laptop.path("person", "key.pem")).st_mode) == 0o600
    assert list_laptops(secure) == ["thinkpad"]
    secure["m1"].door.stop()  # a laptop needs none
    for words in (["mesos-execute", "--name=greet", "--command=echo I am $(id -un)"], ["squeue"], ["mesos", "app", "list"]):
        os.remove(laptop.path("person", "cert.pem"))
        done = laptop.run(*words)
        assert done.returncode == 0 and os.path.exists(laptop.path("person", "cert.pem")), done.stderr
    assert "I am ann" in laptop.mesos("task", "logs", "greet")

    copy = Laptop(secure, "ann", "copy")
    subprocess.run(["cp", "-a", laptop.folder, copy.folder], check=True)
    done = laptop.run("mesos", "logout")
    assert (done.returncode, done.stderr) == (0, "") and not os.path.exists(laptop.folder)
    assert list_laptops(secure) == []
    assert "has removed this laptop" in refusal(copy, "whoami")
    assert copy.run("mesos", "logout").stderr == ""
    assert "not logged in" in refusal(laptop, "logout")


def test_refusals_change_nothing(secure):
    m1 = secure.start(agents=0, people=("ann",))["m1"]
    laptop, other = Laptop(secure, "ann"), Laptop(secure, "ann", "other")
    brief, token = laptop.make_token("--ttl=1secs"), laptop.make_token()
    end = time.time() + 2
    assert "token" in refusal(laptop, "login", token[:-9])
    assert "admits a machine" in refusal(laptop, "login", secure.token("agent"))
    assert "cannot be the name of a laptop" in refusal(laptop, "login", token, "--name=no good")
    for words in (["login", token], ["logout"]):
        done = secure.run("admin", "mesos", *words)
        assert "belongs to a machine" in done.stderr and os.path.exists(m1.path("roster.json"))
    assert secure.request("ann", "POST", "/meseta/logout").status == 400

    # This one fails after the master has admitted the laptop.
    assert laptop.run("mkdir", "-p", laptop.path("ca.pem")).returncode == 0
    assert "type the command again" in laptop.run("mesos", "login", token).stderr
    os.rmdir(laptop.path("ca.pem"))
    laptop.mesos("login", token)
    assert "already logged in" in refusal(laptop, "login", laptop.make_token())
    assert "used" in refusal(other, "login", token)
    # A folder with the user's own files keeps them.
    assert other.run("sh", "-c", 'mkdir "$0" && echo mine > "$0/ca.pem"', other.folder).returncode == 0
    assert "used" in refusal(other, "login", token)
    assert other.run("rm", "-r", other.folder).returncode == 0
    wait_for(lambda: time.time() > end)
    assert "mesos user token" in refusal(other, "login", brief)

    token = other.make_token()
    m1.master.stop()
    with stand_in(m1.port, m1.path("master"), m1.roster()["authorities"][0], 600) as posts:
        assert "behind that of the master" in refusal(other, "login", token) and not posts
    with stand_in(m1.port, m1.path("agent"), m1.roster()["authorities"][0], 0) as posts:
        assert "the key of no master" in refusal(laptop, "whoami") and not posts
    done = laptop.run("mesos", "logout")
    assert done.returncode == 0 and "may still list the laptop" in done.stderr and not os.path.exists(laptop.folder)


def test_a_laptop_catches_up(secure):
    m1 = secure.init()
    with open(m1.path("master", "founding.json"), encoding="utf-8") as file:
        authority = json.load(file)["cluster"]["authorities"][0]
    flags = {"election_timeout": CALM}
    m1.start_door()
    m1.start_master(**flags)
    assert secure.masters.ask("POST", "/meseta/accounts", {"name": "ada", "role": "admin"}).status == 200
    laptop = Laptop(secure, "ada").login()
    certificate = laptop.path("person", "cert.pem")

    def read_pass():
        with open(certificate, encoding="ascii") as file:
            return file.read()

    first = read_pass()
    assert "admin" in laptop.mesos("whoami") and read_pass() == first

    # Months later, several commands start at once.
    with open(secure.cluster.path("signer.pem"), "w", encoding="ascii") as file:
        file.write(authority["certificate"] + authority["key"])
    request = secure.cluster.path("request.pem")
    openssl("req", "-new", "-key", laptop.path("person", "key.pem"), "-subj", "/OU=person/CN=ada", "-out", request)
    openssl("x509", "-req", "-in", request, "-CA", file.name, "-days", "0", "-out", certificate)
    end = time.time() + 1
    wait_for(lambda: time.time() > end)
    commands = [laptop.popen("mesos", "whoami", stdout=subprocess.DEVNULL) for _ in range(5)]
    assert [command.wait(60 * PATIENCE) for command in commands] == [0] * 5
    assert sorted(read_all(laptop.folder)) == ["ca.pem", "person/cert.pem", "person/key.pem", "roster.json"]

    # Her pass is young, but its authority is gone. A folder that she cannot write is no obstacle.
    served = ssl.get_server_certificate(("127.0.0.1", m1.port))
    laptop.mesos("cluster", "authority", "replace", "--now")
    former = read_pass()
    os.chown(laptop.path("person"), 0, 0)
    os.chmod(laptop.path("person"), 0o755)
    assert "admin" in laptop.mesos("whoami") and read_pass() == former
    shutil.chown(laptop.path("person"), os.stat(certificate).st_uid)

    # The only master that she knows no longer leads.
    wait_for(lambda: ssl.get_server_certificate(("127.0.0.1", m1.port)) != served, 20, "a certificate of the new authority")
    for _ in range(2):
        machine = secure.join("master")
        machine.start_door()
        machine.start_master(**flags)
        secure.masters.wait_whole()
    secure.wait_for_roster()
    m1.master.stop()
    secure.masters.wait_leader()
    assert "No master of your cluster answers" in refusal(laptop, "whoami")
    m1.master.restart()
    secure.masters.wait_whole()
    assert secure.leader is not m1.master and "admin" in laptop.mesos("whoami")
    assert len(json.loads(read_all(laptop.folder)["roster.json"])["masters"]) == 3

    os.remove(certificate)
    m1.master.process.send_signal(signal.SIGSTOP)
    try:
        assert "admin" in laptop.mesos("whoami")
    finally:
        m1.master.process.send_signal(signal.SIGCONT)
