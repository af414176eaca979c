# SPDX-License-Identifier: Apache-2.0
"""Who gets in after a restore: the traces of later removals count, and logins are held until an admin confirms them."""

import json
import os
import pathlib
import shutil

import pytest

from harness import wait_for
from lib.restore import Target, lose
from secure import UIDS, Machine


def read_names(said, title):
    return set(said.split(title)[1].splitlines()[0].strip().split(", "))


class Story:
    """A backup with ann, bob, two service accounts, a secret and a project. `remove` takes some of them away."""

    def __init__(self, secure, agents, prepare=None):
        self.secure = secure.start(agents=agents, services=True, people=("ann", "bob"))
        self.logins = {name: name + ":" + self.ask("POST", "/meseta/accounts", {"name": name, "is_login": True})["secret"]
                       for name in ("kept", "ci")}
        self.ask("POST", "/meseta/projects", {"name": "shop", "create": True, "add": ["ann"]})
        self.ask("POST", "/meseta/secrets?owner=ann&name=leaked", "one")
        secure.wait_for_roster()
        if prepare:
            prepare(self)
        self.older = self.save("saved/cluster.tar")

    def ask(self, method, path, body=None):
        answer = self.secure.masters.ask(method, path, body)
        assert answer.status == 200, answer.text
        return answer.json()

    def save(self, name):
        path = self.secure.cluster.path(name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        self.secure.mesos("admin", "cluster", "backup", path)
        return path

    def remove(self):
        for path in "accounts?name=bob", "accounts?name=ci&is_login=true", "secrets?owner=ann&name=leaked", "projects?name=shop":
            self.ask("DELETE", "/meseta/" + path)
        self.secure.wait_for_roster()

    def restore(self, target=None):
        """Returns what the command has said."""
        self.r1 = target or Target(self.secure)
        done = self.r1.restore(self.older, "--yes")
        assert done.returncode == 0, done.stderr
        self.r1.take_over()
        return done.stdout

    def list_admitted(self):
        """Who gets an answer from the leader, with what she had before."""
        people = {who for who in ("ann", "bob") if self.secure.run(who, "mesos", "whoami").returncode == 0}
        return people | {name for name, login in self.logins.items()
                         if self.secure.request("stranger", "GET", "/meseta/whoami", login=login).status == 200}

    def wait_for_admitted(self, *names):
        wait_for(lambda: self.list_admitted() == set(names), 30, lambda: f"{names}, and not {self.list_admitted()}")

    def is_held(self):
        return "logins_held" in [one["kind"] for one in self.ask("GET", "/troubles")["troubles"]]

    def confirm(self):
        return self.secure.mesos("admin", "user", "confirm", "--yes")

    def check_removals(self):
        roster = self.ask("GET", "/meseta/roster")
        assert {one["name"] for one in roster["accounts"] if one["role"] != "none"} == {"ann", "kept"}
        assert [one.get("is_deleted") for one in roster["projects"]] == [True]
        assert self.ask("GET", "/meseta/secrets")["secrets"] == []


@pytest.mark.parametrize("place", ["beside", "scheduled", "left"])
def test_a_trace_on_the_restoring_machine_counts_at_once(secure, place):
    story = Story(secure, agents=1)
    m1, a1 = secure.machines
    agent_id = a1.agent.get("/state").json()["id"]
    a1.agent.kill()
    a1.door.stop()
    secure.mesos("admin", "node", "remove", "a1", "--yes")
    story.remove()
    r1 = Target(secure)
    if place == "left":
        trace = shutil.copytree(m1.folder, r1.folder + ".left-20260101T000000Z", ignore=shutil.ignore_patterns("door.sock"))
    elif place == "beside":
        trace = story.save("saved/later")
    else:
        trace = story.save("var/meseta/removal-m1.tar").replace(secure.cluster.path("var"), "/var/backups")
        secure.prefix = [*secure.prefix, "sh", "-c", 'mount --bind "$0" /var/backups && exec "$@"', secure.cluster.path("var")]
    lose(m1)
    assert f"the removal of the account 'bob', which {trace} shows" in r1.restore(story.older, "--check").stdout
    assert trace in story.restore(r1)
    story.check_removals()
    assert secure.mesos("admin", "machine", "list", "-q").split() == ["r1"]
    assert [one["id"]["value"] for one in story.ask("GET", "/registrar(1)/registry")["gone"]["slaves"]] == [agent_id]
    assert story.list_admitted() == set()  # still later removals may have left no trace
    story.confirm()
    story.wait_for_admitted("ann", "kept")


def test_logins_are_held_until_an_admin_confirms(secure):
    story = Story(secure, agents=0)
    story.remove()
    m1 = secure["m1"]
    lose(m1)

    # Neither a damaged backup nor the roster of another cluster removes anybody.
    pathlib.Path(secure.cluster.path("saved/removal-m1.tar")).write_bytes(pathlib.Path(story.older).read_bytes()[:9000])
    r1, stranger = Target(secure), Machine(secure, "stranger")
    secure.mesos("admin", "cluster", "init", *stranger.flags())
    foreign = {**stranger.roster(), "version": 2 ** 50, "accounts": [{"name": "ann", "role": "none"}]}
    os.rename(stranger.folder, r1.folder + ".left-20260101T000000Z")
    pathlib.Path(r1.folder + ".left-20260101T000000Z/roster.json").write_text(json.dumps(foreign))
    assert "removal-m1.tar" in r1.restore(story.older, "--check").stderr

    said = story.restore(r1)
    assert read_names(said, "Users:") == {"ann", "bob", "ci", "kept"} and "mesos user confirm" in said
    assert story.list_admitted() == set()
    assert "mesos user confirm" in r1.ask_pass(UIDS["bob"]).text
    held, wrong = (secure.request("stranger", "GET", "/meseta/whoami", login=login) for login in (story.logins["ci"], "ci:wrong"))
    assert (held.status, wrong.status) == (503, 401) and "mesos user confirm" in held.text
    wait_for(story.is_held, 30, "the warning")

    # A restart keeps both the hold and the secrets. Whom an admin adds gets in at once.
    r1.master.stop()
    r1.master.restart()
    secure.masters.wait_leader()
    secure.mesos("admin", "user", "add", "ann")
    story.wait_for_admitted("ann")
    secure.mesos("admin", "user", "remove", "bob")
    refusal = secure.run("admin", "mesos", "user", "confirm")
    assert read_names(refusal.stderr, "Held since the restore:") == {"ci", "kept"} and story.list_admitted() == {"ann"}
    secure.mesos("admin", "logins", "remove", "ci")
    story.confirm()
    story.wait_for_admitted("ann", "kept")
    wait_for(lambda: not story.is_held(), 30, "the end of the warning")


def test_restored_work_waits_for_the_admin_and_late_removals_are_named(secure):
    def deploy(story):
        secret = {"env": {"KEY": {"secret": "leaked"}}}
        image, bridge = {"runtime": "oci", "docker": {"image": "127.0.0.1:1/none"}}, [{"mode": "container/bridge"}]
        for who, app in (("ann", {"id": "/anns", **secret}), ("bob", {"id": "/bobs"}), ("admin", {"id": "/admins"}),
                         ("admin", {"id": "/for-ann", "user": "ann"}),
                         ("ann", {"id": "/shop/web", "user": "project:shop", "container": image, "networks": bridge})):
            body = {"cmd": "sleep 1000", "cpus": 0.1, "mem": 32, **app}
            wait_for(lambda who=who, body=body: secure.request(who, "POST", "/v2/apps", body, to=secure.service).status == 201,
                     30, app["id"])

    def list_running():
        return {one["appId"] for one in service.get("/v2/tasks")["tasks"] if one["state"] == "TASK_RUNNING"}

    def list_named(kind):
        return {one["subject"] for one in story.ask("GET", "/troubles")["troubles"] if one["kind"] == kind}

    story = Story(secure, agents=0, prepare=deploy)
    m1 = secure["m1"]
    story.ask("DELETE", "/meseta/accounts?name=bob")
    story.ask("DELETE", "/meseta/secrets?owner=ann&name=leaked")
    secure.wait_for_roster()
    lose(m1)
    assert read_names(story.restore(), "Secrets:") == {"ann/leaked"}
    service = story.r1.launch_service(work_dir=story.r1.service_dir)
    wait_for(service.serves, 30, "the service")
    story.r1.start_agent()
    wait_for(lambda: list_named("app_held") == {"/anns", "/bobs", "/for-ann", "/shop/web"} and list_running(), 60, "the held apps")
    assert list_running() == {"/admins"}
    story.confirm()
    wait_for(lambda: list_running() >= {"/admins", "/anns", "/bobs"}, 30, "the members' apps")

    m1.start_door()
    secure.cluster.masters.remove(m1.master)
    m1.master.restart()
    wait_for(lambda: (list_named("app_barred"), list_named("app_secret_gone")) == ({"/bobs"}, {"/anns"}), 60, "the removals")


def test_a_rehearsal_removes_nobody(secure):
    story = Story(secure, agents=0)
    lose(secure["m1"])
    story.restore()
    wait_for(story.r1.launch_service(work_dir=story.r1.service_dir).serves, 30, "the service")
    story.remove()
    story.save("saved/removal-r1.tar")
    os.mkdir(secure.cluster.path("saved/other"))
    os.mkfifo(secure.cluster.path("saved/other/registry.db"))
    said = Target(secure, "r2").restore(story.older, "--check")
    assert read_names(said.stdout, "Users:") == {"ann", "bob", "ci", "kept"} and "removal-r1.tar is newer" in said.stderr


def test_an_agent_that_was_off_lets_nobody_in(secure):
    story = Story(secure, agents=2)
    m1, a1, a2 = secure.machines
    a1.agent.stop()
    a1.door.stop()
    story.remove()
    lose(m1)
    a2.agent.stop()
    story.restore()
    a1.start_door()
    a1.agent.start()
    secure.wait_registered(a1.agent)  # it was off, and knows of no removal
    wait_for(story.is_held, 30, "the warning")
    assert story.list_admitted() == set()
    a2.agent.start()
    secure.wait_registered(a2.agent)
    story.confirm()
    story.wait_for_admitted("ann", "kept")
    story.check_removals()


@pytest.mark.parametrize("way", ["returns", "joins", "again"])
def test_a_former_node_brings_its_removals(secure, way):
    story = Story(secure, agents=0)
    m1 = secure["m1"]
    if way == "again":
        late = secure.join("agent", name="late")
        late.start_door()
    story.remove()
    lose(m1)
    story.restore()
    story.confirm()
    story.wait_for_admitted("ann", "bob", "kept", "ci")
    if way == "returns":
        m1.start_door()
        secure.cluster.masters.remove(m1.master)
        m1.master.restart()
    elif way == "joins":
        secure.mesos("admin", "cluster", "leave", "--force", "--yes", "--membership=" + m1.folder, machine=m1)
        secure.join("agent", name="m1")
    else:
        secure.mesos("admin", "cluster", "join", "--again", secure.token("agent"), "--membership=" + late.folder)
    story.wait_for_admitted("ann", "kept")
    story.check_removals()
