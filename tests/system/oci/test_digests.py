# SPDX-License-Identifier: Apache-2.0
"""With the runtime oci, a deploy or a job array runs one image, a pull shows its progress, and a bad image is named."""

import json
import os
import pathlib

import pytest

import imaged
from cli import Cli
from harness import ROOT, wait_for
from lib.private_registry import BASE, PrivateRegistry
from marathon_service import Marathon
from registry import digest, save

pytestmark = pytest.mark.root

SMALL = {"cpus": 0.1, "mem": 32, "upgradeStrategy": {"minReadySeconds": 0}, "taskKillGracePeriodSeconds": 0,
         "networks": [{"mode": "host"}]}
TELL = "cat /release; exec sleep 1000"


@pytest.fixture
def registry():
    with PrivateRegistry() as made:
        yield made


def start_agent(cluster, master, registry, name, **flags):
    return imaged.start_agent(cluster, master, "http://" + registry.address, hostname=name,
                              docker_store_dir=cluster.path("store-" + name), **flags)


def connect(cluster, master, service):
    cli = Cli(cluster, master)
    return lambda *words: cli.run([*words[:2], "--service=" + service.address, *words[2:]])


def deploy(cluster, mesos, app, *flags):
    path = pathlib.Path(cluster.path("app.json"))
    path.write_text(json.dumps({"id": "web", **SMALL, **app}), encoding="utf-8")
    done = mesos("app", "deploy", str(path), *flags)
    assert done.returncode == 0, done.stderr
    return done.stderr.decode()


def test_all_instances_of_a_deploy_have_one_image(cluster, master, registry):
    secrets = pathlib.Path(cluster.path("secrets"))
    secrets.mkdir()
    (secrets / "login").write_text(registry.login, encoding="utf-8")
    flags = {"secret_resolver": ROOT + "/packaging/secrets/secrets-from-files", "environment": {"MESOS_SECRETS": str(secrets)}}
    agents = [start_agent(cluster, master, registry, "127.0.0.1", **flags)]
    service = Marathon(cluster, master, default_runtime="oci").start()
    mesos = connect(cluster, master, service)
    app = {"cmd": TELL, "instances": 2, "secrets": {"login": {"source": "login"}},
           "container": {"docker": {"image": "app", "pullConfig": {"secret": "login"}}}}

    def expect(*releases):
        def read():
            shown = service.get("/v2/apps/web")["app"]
            patterns = [f"slaves/*/frameworks/*/executors/{task['id']}/runs/latest/stdout" for task in shown["tasks"]]
            files = [path for pattern in patterns for agent in agents for path in pathlib.Path(agent.flags["work_dir"]).glob(pattern)]
            return not shown["deployments"] and [path.read_text(encoding="utf-8").strip() for path in files]
        wait_for(lambda: read() == list(releases), 40, lambda: f"{releases}, not {read()}: {service.get('/v2/apps/web')}")

    first = registry.push("one")
    registry.gate.clear()
    deploy(cluster, mesos, app)
    wait_for(lambda: [("pull" in task) for task in service.tasks("web")] == [True, True], 30, "both instances to wait for the pull")
    info = mesos("app", "info", "web").stdout.decode()
    assert "Pulling layer 1 of 2 of 'app': " in info and f" of {len(BASE) / 1e6:.1f} MB" in info and first in info, info
    registry.gate.set()
    expect("one", "one")
    assert registry.asked.count("manifests/latest") == registry.asked.count("blobs/" + digest(BASE)) == 1

    second = registry.push("two")
    service.kill()
    service.start()
    agents.append(start_agent(cluster, master, registry, "127.0.0.2", **flags))
    assert "mesos app restart /web" in deploy(cluster, mesos, app, "--wait")
    service.change("PUT", "/v2/apps/web", {"instances": 3})
    expect("one", "one", "one")
    assert registry.asked.count("manifests/" + first) == 1  # the new node

    assert mesos("app", "restart", "web", "--wait").returncode == 0
    expect("two", "two", "two")
    assert all(one[:19] in mesos("app", "versions", "web").stdout.decode() for one in (first, second))
    assert mesos("app", "rollback", "web", "--wait").returncode == 0
    expect("one", "one", "one")


def test_a_deploy_takes_the_nodes_copy_while_the_registry_is_down(cluster, master, registry):
    start_agent(cluster, master, registry, "127.0.0.1", docker_config=registry.login)
    service = Marathon(cluster, master, default_runtime="oci").start()
    mesos = connect(cluster, master, service)
    app = {"cmd": TELL, "container": {"docker": {"image": "app"}}}

    def read(name):
        return service.get("/v2/apps/" + name)["app"]

    first = registry.push("one")
    deploy(cluster, mesos, app, "--wait")
    registry.is_down = True
    deploy(cluster, mesos, {**app, "env": {"A": "b"}}, "--wait")
    deploy(cluster, mesos, {**app, "id": "new"}, "--wait")
    assert [read(name)["versionInfo"]["imageDigest"] for name in ("web", "new")] == [first, first]
    deploy(cluster, mesos, {"id": "forced", "cmd": TELL, "container": {"docker": {"image": "app", "forcePullImage": True}}})
    wait_for(lambda: "status 503" in read("forced").get("lastTaskFailure", {}).get("message", ""), 30, lambda: str(read("forced")))
    service.change("DELETE", "/v2/apps/forced?force=true", None)

    # The node's copy of the tag is now another image than the app's.
    registry.is_down = False
    registry.push("two")
    assert mesos("app", "restart", "new", "--wait").returncode == 0
    registry.is_down = True
    deploy(cluster, mesos, app)
    wait_for(lambda: first in read("web").get("lastTaskFailure", {}).get("message", ""), 30, lambda: str(read("web")))


def test_a_deploy_gets_a_push_that_came_while_the_node_pulls_the_former(cluster, master, registry):
    start_agent(cluster, master, registry, "127.0.0.1", docker_config=registry.login)
    service = Marathon(cluster, master, default_runtime="oci").start()
    mesos = connect(cluster, master, service)
    pushed = {}
    registry.gate.clear()
    for name in "early", "late":
        pushed[name] = registry.push(name)
        deploy(cluster, mesos, {"id": name, "cmd": TELL, "container": {"docker": {"image": "app"}}})
        wait_for(lambda name=name: any("Pulling layer" in task.get("pull", "") for task in service.tasks(name)), 30, "the pull")
    registry.gate.set()
    wait_for(lambda: not service.get("/v2/deployments"), 40, "both apps")
    assert {name: service.get("/v2/apps/" + name)["app"]["versionInfo"]["imageDigest"] for name in pushed} == pushed
    assert registry.asked.count("blobs/" + digest(BASE)) == 1


def test_a_job_array_has_one_image(cluster, master, registry):
    start_agent(cluster, master, registry, "127.0.0.1", docker_config=registry.login)
    service = Marathon(cluster, master).start()
    mesos = connect(cluster, master, service)
    first = registry.push("one")
    registry.gate.clear()
    submit = ["job", "submit", "--runtime=oci", "--image=app", "--cpus=0.1"]
    assert mesos(*submit, "-n", "3", "--max-running=1", "--", "cat", "/release").stdout == b"1\n"
    wait_for(lambda: b"Pulling layer 1 of 2" in mesos("job", "list").stdout, 30, "the progress")
    registry.push("two")
    registry.gate.set()
    assert mesos("job", "wait", "1").returncode == 0
    logs = mesos("job", "logs", "1").stdout
    assert logs.count(b"one") == 3 and first.encode() in mesos("job", "info", "1").stdout, logs
    number = mesos(*submit, "--wait", "-q", "--", "cat", "/release").stdout.decode().strip()
    assert b"two" in mesos("job", "logs", number).stdout


def test_a_bad_image_is_named_and_the_next_push_runs(cluster, master, registry):
    start_agent(cluster, master, registry, "127.0.0.1", docker_config=registry.login)
    service = Marathon(cluster, master, default_runtime="oci").start()
    check = {"Test": ["CMD", "true"], "Interval": 100_000_000}
    deploy(cluster, connect(cluster, master, service), {"cmd": TELL, "backoffFactor": 1, "container": {"docker": {"image": "app"}}})

    def read():
        return service.get("/v2/apps/web")["app"]

    for words, then in (("Failed to pull the image 'app'", lambda: registry.push("foreign", "s390x")),
                        ("The image 'app' is for linux/s390x, but this node is linux/",
                         lambda: registry.push("good", Healthcheck=check))):
        wait_for(lambda words=words: words in read().get("lastTaskFailure", {}).get("message", ""), 30, lambda: str(read()))
        then()
    wait_for(lambda: read()["tasksHealthy"] == 1 and not read()["deployments"], 30, lambda: str(read()))
    service.ask("PUT", "/v2/apps/web", {"user": "postgres-of-the-image"})
    wait_for(lambda: "`container.user`" in read()["lastTaskFailure"]["message"], 30, lambda: str(read()))


def test_a_directory_of_archives_has_digests_too(cluster, master):
    save(cluster.path("images"), "app:1", [BASE], Env=["PATH=/bin"])
    imaged.start_agent(cluster, master, cluster.path("images"))
    service = Marathon(cluster, master, default_runtime="oci").start()
    service.change("PUT", "/v2/apps/web", {**SMALL, "args": ["sleep", "1000"], "container": {"docker": {"image": "app:1"}}}, 201)
    os.unlink(cluster.path("images/app:1.tar"))
    service.change("PUT", "/v2/apps/web", {"instances": 2})
    assert service.get("/v2/apps/web")["app"]["versionInfo"]["imageDigest"].startswith("sha256:")
