# SPDX-License-Identifier: Apache-2.0
"""A project's work runs without a Unix account, and belongs to its people and service accounts."""

import contextlib
import http.server
import json
import pathlib
import re
import subprocess
import tarfile
import threading

import pytest

from harness import find_port, wait_for
from imaged import find_programs
from lib.node_volumes import make_tar
from lib.oci_tasks import save_images
from secure import run_secure

secure = pytest.fixture(run_secure, name="secure")

APP = {"id": "/shop/web", "cpus": 0.1, "mem": 32, "networks": [{"mode": "host"}], "cmd": "cat /kept/note; exec sleep 1000",
       "taskKillGracePeriodSeconds": 1,
       "container": {"docker": {"image": "plain"}, "volumes": [{"volume": "shop.data", "containerPath": "/kept"}]}}


def refusal(secure, who, line, **options):
    done = secure.run(who, "mesos", *line.split(), **options)
    assert done.returncode != 0, done.stdout
    return done.stderr


def test_a_team_shares_its_work(secure, cluster):
    def mesos(who, line, *more, **options):
        return secure.mesos(who, *line.split(), *more, **options)

    def running():
        tasks = secure.request("admin", "GET", "/v2/tasks", to=secure.service).json()["tasks"]
        return [task["id"] for task in tasks if task["state"] == "TASK_RUNNING"]

    images = pathlib.Path(cluster.path("images"))
    images.mkdir()
    secure.start(services=True, service_flags={"mesos_role": "services"}, master_flags={"allocation_interval": "50ms"}, agent_flags={
        "image_providers": "docker", "docker_registry": save_images(str(images), plain={}), "docker_store_dir": cluster.path("store"),
        "isolation": "filesystem/linux", "launcher": "linux", "launcher_dir": find_programs(cluster)})
    home = pathlib.Path(secure.home("ann"))
    for words, text in ("Shop", "lowercase"), ("ann", "another name"), ("shop ann eve", "no account"), ("shop vic", "viewer"):
        assert text in refusal(secure, "admin", "project create " + words)
    mesos("admin", "project create shop ann")
    mesos("admin", "project allow shop")  # this node has no bridge
    token = mesos("admin", "logins add ci --project=shop -q").strip()
    ci = {"environment": {"MESOS_TOKEN": token, "MESOS_MEMBERSHIP": ""}}
    assert mesos("bob", "project list").splitlines()[1].split() == ["shop", "ann", "ci"]

    # A volume takes data before the node has had a task of the project.
    (home / "in.tar").write_bytes(make_tar(("seed", {})))
    mesos("ann", "volume import shop.data in.tar --size=10 --project=shop")
    (home / "work").mkdir()
    mesos("ann", "job submit --project=shop --image=plain --cpus=0.1 --wait --copy=work --volume=shop.data:/kept -- sh -c",
          "echo hello >/kept/note; id -u; touch result")
    mesos("ann", "app deploy - --wait", stdin=json.dumps(APP), environment={"MESOS_PROJECT": "shop"})
    [first] = running()
    assert int(mesos("ann", "app exec /shop/web cat /proc/self/uid_map").split()[1]) > 2_000_000_000
    for line in ("app logs /shop/web", "app exec /shop/web true", "app scale /shop/web 0", "volume export shop.data out.tar --live",
                 "job logs 1"):
        refusal(secure, "bob", line)

    # A colleague takes over, and the app outlasts the person who has deployed it.
    mesos("admin", "project add shop bob")
    mesos("ann", "job submit --project=shop --image=plain --begin=1days -- true")
    mesos("bob", "job submit --project=shop --image=plain --begin=1days -- true")
    cron = {"id": "nightly", "run": {"cmd": "true", "user": "project:shop", "container": {"docker": {"image": "plain"}}}}
    mesos("ann", "job add -", stdin=json.dumps(cron))
    session = secure.popen("ann", "mesos", "app", "exec", "/shop/web", "sh", "-c", "echo in; sleep 1000", stdout=subprocess.PIPE)
    with session.stdout:
        assert session.stdout.readline() == "in\n"
        removal = secure.run("admin", "mesos", "project", "remove", "shop", "ann")
        wait_for(lambda: session.poll() is not None, what="the end of her session")
    assert removal.returncode == 0
    assert re.findall(r"(?:Check the|The) (.*?)(?::| of ann)", removal.stderr) == ["app /shop/web", "cron job nightly", "job 2"]
    mesos("bob", "job cancel 2 3")
    assert secure.request("bob", "DELETE", "/v1/jobs/nightly", to=secure.service).status == 200
    refusal(secure, "ann", "app logs /shop/web")
    mesos("admin", "user remove ann")
    assert "hello" in mesos("bob", "app logs /shop/web")
    assert mesos("bob", "job logs 1") == "0\n"
    assert "Submitter: ann" in " ".join(mesos("bob", "job info 1").split())
    mesos("bob", "job fetch 1")
    assert list(pathlib.Path(secure.home("bob")).rglob("result"))
    mesos("bob", "volume export shop.data out.tar --live")
    with tarfile.open(secure.home("bob") + "/out.tar") as archive:
        assert {"seed", "note"} <= {pathlib.Path(name).name for name in archive.getnames()}
    mesos("bob", "task kill --yes", first)
    wait_for(lambda: running() not in ([], [first]), 60, "a new instance")

    # CI has only its token.
    mesos("eve", "app deploy - --wait", stdin=json.dumps({**APP, "cmd": "echo second; exec sleep 1000"}), **ci)
    wait_for(lambda: "second" in mesos("eve", "app logs /shop/web", **ci), what="the new version's output")
    assert "may not" in refusal(secure, "eve", "project add shop ada", **ci)
    assert "need a person's account" in refusal(secure, "eve", "app exec /shop/web true", **ci)
    assert "incomplete" in refusal(secure, "eve", "app list", environment={"MESOS_TOKEN": token[:-20]})

    mesos("admin", "queue user project:shop --max-cpus=0.1 --max-volume-disk=15M")
    assert "project:shop" in refusal(secure, "bob", "volume resize shop.data 20")
    mesos("bob", "app scale /shop/web 2")
    wait_for(lambda: "limit" in mesos("bob", "app info /shop/web"), what="the project's limit")
    assert len(running()) == 1

    assert "the app /shop/web" in refusal(secure, "admin", "project delete shop")
    mesos("bob", "app delete /shop/web --yes --wait")
    assert "the volume shop.data" in refusal(secure, "admin", "project delete shop")
    mesos("admin", "project delete shop --force")
    said = refusal(secure, "admin", "project create shop")
    assert "--reuse" in said and "backups" in said, said
    mesos("admin", "project create shop --reuse")
    refusal(secure, "eve", "app list", **ci)
    assert "no volume" in refusal(secure, "bob", "volume info shop.data")


def test_a_project_without_node_access_pulls_from_localhost_only_by_the_default_registry(secure, cluster):
    class Empty(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            asked.add((self.server.server_port, self.path.split("/")[2]))
            self.send_error(404)

    asked = set()
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(http.server.HTTPServer(("127.0.0.1", find_port()), Empty)) for _ in range(2)]
        for server in servers:
            threading.Thread(target=server.serve_forever).start()
            stack.callback(server.shutdown)
        usual, other = (server.server_port for server in servers)
        secure.start(services=True, master_flags={"allocation_interval": "50ms"}, agent_flags={
            "image_providers": "docker", "docker_registry": f"http://127.0.0.1:{usual}", "docker_store_dir": cluster.path("store"),
            "isolation": "filesystem/linux", "launcher": "linux", "launcher_dir": find_programs(cluster)})
        secure.mesos("admin", "project", "create", "shop", "ann")
        secure.mesos("admin", "project", "allow", "shop")
        for name, image in ("usual", "usual"), ("other", f"localhost:{other}/other"):
            app = {"id": "/shop/" + name, "user": "project:shop", "cpus": 0.1, "mem": 32, "networks": [{"mode": "host"}], "cmd": "true",
                   "backoffSeconds": 1, "backoffFactor": 1, "container": {"docker": {"image": image}}}
            secure.mesos("ann", "app", "deploy", "-", stdin=json.dumps(app))
        wait_for(lambda: asked == {(usual, "usual"), (other, "other")}, 60, "both pulls")
        secure.mesos("admin", "project", "deny", "shop")
        wait_for(lambda: "leads to the node's localhost" in secure.mesos("ann", "app", "info", "/shop/other"), 60, "the refusal")
        asked.clear()
        for _ in range(2):  # both apps try again each second
            wait_for(lambda: (usual, "usual") in asked, 60, "a pull from the default registry")
            asked.remove((usual, "usual"))
        assert not asked


def test_an_admin_allows_a_project_or_a_guest_the_paths_of_the_nodes(secure):
    app = {"id": "/shop/web", "instances": 0,
           "container": {"docker": {"image": "plain"}, "volumes": [{"hostPath": "/srv", "containerPath": "/srv", "mode": "RO"}]}}

    def problems():
        return [one["text"] for one in json.loads(secure.run("admin", "mesos", "status", "-o", "json").stdout)["troubles"]
                if one["kind"] == "node_access"]

    secure.start(agents=0, services=True)
    secure.mesos("admin", "project", "create", "shop")
    token = secure.mesos("admin", "logins", "add", "ci", "--project=shop", "-q").strip()
    ci = {"environment": {"MESOS_TOKEN": token, "MESOS_MEMBERSHIP": ""}, "stdin": json.dumps(app)}
    assert "mesos project allow shop" in refusal(secure, "eve", "app deploy -", **ci)
    secure.mesos("admin", "project", "allow", "shop")
    secure.mesos("eve", "app", "deploy", "-", **ci)
    secure.mesos("admin", "project", "deny", "shop")
    wait_for(problems, 30, "the app in the status")
    assert "The app /shop/web uses a path of the node" in problems()[0]
    ci["stdin"] = json.dumps({**app, "id": "/shop/other"})
    assert "mesos project allow shop" in refusal(secure, "eve", "app deploy -", **ci)
    assert "may not" in refusal(secure, "eve", "project allow shop", **ci)
    assert "every file" in secure.mesos("admin", "project", "allow", "shop")
    secure.mesos("eve", "app", "deploy", "-", **ci)
    assert json.loads(secure.mesos("bob", "project", "list", "-o", "json"))[0]["node_access"]
    secure.mesos("admin", "project", "deny", "shop")
    secure.mesos("admin", "project", "create", "wiki")
    assert [one["node_access"] for one in json.loads(secure.mesos("bob", "project", "list", "-o", "json"))] == [False, False]

    assert "no guest" in refusal(secure, "admin", "project allow @ann")
    secure.mesos("admin", "user", "invite", "carla", "--url=https://dashboard.test")
    secure.mesos("admin", "project", "allow", "@carla")
    assert "@carla" in secure.run("admin", "mesos", "project", "list").stderr


def test_a_new_project_names_what_is_in_its_way(secure):
    secure.start(agents=0, services=True)
    for app_id in "/later/x", "/web-later", "/translater":
        secure.mesos("bob", "app", "deploy", "-", stdin=json.dumps({"id": app_id, "cmd": "true", "instances": 0}))
    done = secure.run("admin", "mesos", "project", "create", "later", "ann")
    assert done.returncode == 0, done.stderr
    assert sorted(re.findall(r"app (\S+) of bob", done.stderr)) == ["/later/x", "/web-later"]
    assert "project:later" in refusal(secure, "bob", "app deploy -", stdin=json.dumps({"id": "/db-later", "cmd": "true"}))
