# SPDX-License-Identifier: Apache-2.0
"""mesos package with installations that are sick, refused, rolled back or scaled by hand, and with what they lack or leave behind."""

import functools
import getpass
import http.server
import os
import pathlib
import shutil
import sys
import threading

import cli
import harness
import java
import pytest
from harness import find_task_ports, wait_for
from lib.mock_catalogue import GROUP, PACKAGE, catalogue, marathon, tasks, write  # noqa: F401
from marathon_service import Marathon

DESK, STORE = GROUP["apps"]
# A desk that says "wrong" never gets healthy.
CHECK = {"protocol": "COMMAND", "command": {"value": 'test "$GREETING" != wrong -a ! -e "$BROKEN$GREETING"'},
         "delaySeconds": 0, "intervalSeconds": 1, "gracePeriodSeconds": 0, "maxConsecutiveFailures": 0}


class Shop:
    def __init__(self, cluster, master, folder):
        self.mesos = cli.Cli(cluster, master)
        self.folder = folder
        self.broken = cluster.path("broken-")
        self.define()

    def define(self, **more):
        desk = {**DESK, "env": {**DESK["env"], "BROKEN": self.broken}, "healthChecks": [CHECK], **more}
        write(self.folder, "shop", PACKAGE, {"apps": [desk, STORE]})

    def run(self, verb, *words, status=cli.DONE):
        """Returns all that it says."""
        result = self.mesos.run(["package", verb, "shop", *words, *([] if verb == "uninstall" else ["--catalogue=" + self.folder])], timeout=15)
        assert result.returncode == status, result
        return (result.stdout + result.stderr).decode()

    def installed(self):
        return self.mesos.json(["package", "list", "--catalogue=" + self.folder])["installed"][0]


@pytest.fixture
def shop(cluster, master, marathon, catalogue):  # noqa: F811
    return Shop(cluster, master, catalogue)


def desk_of(service):
    return service.get("/v2/apps/shop/desk")["app"]


def test_a_first_installation_with_a_mistake(shop, marathon):  # noqa: F811
    shop.run("install", "--set=greeting=wrong", "--no-wait")
    assert "--force" in shop.run("update", "--set=greeting=right", status=cli.FAILED)
    assert shop.installed()["options"] == {"greeting": "wrong"}
    assert "shop runs" in shop.run("update", "--set=greeting=right", "--force")
    assert marathon.get("/v2/deployments") == [] and desk_of(marathon)["tasksHealthy"] == 1
    assert shop.installed()["options"] == {"greeting": "right"}


def test_it_is_removed_by_force(shop, marathon):  # noqa: F811
    for words, left in (([], ["/shop/store"]), (["--with-data"], [])):
        shop.run("install", "--set=greeting=wrong", "--no-wait")
        assert "--force" in shop.run("uninstall", "--yes", "--with-data", status=cli.FAILED)
        shop.run("uninstall", "--yes", "--force", *words)
        assert [app["id"] for app in marathon.get("/v2/apps")["apps"]] == left and marathon.get("/v2/deployments") == []


def test_a_package_that_fell_sick(shop, marathon):  # noqa: F811
    shop.run("install")
    store = tasks(marathon, "shop/store")
    with open(shop.broken + "hello", "w", encoding="ascii"):
        pass
    wait_for(lambda: desk_of(marathon)["tasksUnhealthy"] == 1, what="the desk to fall sick")
    assert "shop is unhealthy" in shop.run("update")
    shop.run("update", "--set=greeting=better", "--no-wait")
    wait_for(lambda: shop.installed()["state"] == "running", 20, "the package to recover")
    assert shop.installed()["options"] == {"greeting": "better"} and tasks(marathon, "shop/store") == store
    shop.run("uninstall", "--yes")
    assert shop.installed()["options"] == {"greeting": "better"}


def test_a_rollback_takes_the_options_back(shop, marathon):  # noqa: F811
    shop.run("install", "--set=greeting=good")
    for words in (["update", "--set=greeting=wrong"], ["scale", "500"]):
        shop.run(*words, "--no-wait")
        assert shop.installed()["options"] != {"greeting": "good"}
        deployment, = marathon.get("/v2/deployments")
        marathon.change("DELETE", "/v2/deployments/" + deployment["id"])
        assert shop.installed()["options"] == {"greeting": "good"}


def test_a_number_that_was_set_by_hand(shop, marathon):  # noqa: F811
    shop.run("install")
    marathon.change("PUT", "/v2/apps/shop/desk", {"instances": 2})
    assert "/shop/desk keeps its 2 instances" in shop.run("update", "--set=words=a")
    assert len(tasks(marathon, "shop/desk")) == 2
    assert "/shop/desk goes from 2 to 1 instances" in shop.run("update", "--set=desks=1")
    assert len(tasks(marathon, "shop/desk")) == 1


def test_new_bounds_of_autoscaling(shop, marathon):  # noqa: F811
    shop.run("install")
    shop.define(autoscale={"path": "/nowhere", "values": ["waiting"], "perInstance": 1, "minInstances": "${desks}", "maxInstances": 5})
    desks = tasks(marathon, "shop/desk")
    shop.run("update")
    shop.run("update", "--set=desks=2")
    assert len(tasks(marathon, "shop/desk")) == 2 and tasks(marathon, "shop/desk") > desks
    shop.run("update", "--set=desks=3", "--set=greeting=other")
    assert len(tasks(marathon, "shop/desk") - desks) == 3 and desk_of(marathon)["autoscale"]["minInstances"] == 3


def test_what_is_missing_is_said_first(shop):
    assert "Warning" not in shop.run("install", "--dry-run")
    assert "store needs an agent with 0.1 CPUs, 32 MB of memory and 5000 MB of disk" in shop.run("install", "--dry-run", "--set=room=5000")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=shop.folder))
    threading.Thread(target=server.serve_forever).start()
    url = "http://127.0.0.1:%d/shop/" % server.server_port
    try:
        shop.define(constraints=[["hostname", "UNIQUE"]], fetch=[{"uri": url + "run.sh"}, {"uri": url + "no.tgz"}])
        said = shop.run("install", "--set=desks=3", "--no-wait")
    finally:
        server.shutdown()
        server.server_close()
    assert "desk needs 3 machines, one for each instance, and the cluster has 1" in said
    assert url + "no.tgz, and this machine cannot: The server has no such file" in said and "run.sh" not in said


# ---- the catalogue's Spark, with a program in its place that only listens ----

SPARK_CLASS = """#!%s
import os, signal, socket, sys
if "--name" in sys.argv:
    with open(os.path.join(os.environ["FOLDER"], "name"), "w") as file:
        file.write(sys.argv[sys.argv.index("--name") + 1])
    with open(os.path.join(os.environ["FOLDER"], "master"), "w") as file:
        file.write(sys.argv[sys.argv.index("--master") + 1])
server = socket.create_server(("127.0.0.1", int(os.environ["PORT0"])))
signal.pause()
""" % sys.executable


def make_spark(cluster):
    """Returns its folder, and the words that install it."""
    folder = cluster.path("spark")
    os.makedirs(folder + "/bin")
    with open(os.open(folder + "/bin/spark-class", os.O_WRONLY | os.O_CREAT, 0o755), "w", encoding="utf-8") as file:
        file.write(SPARK_CLASS)
    return folder, ["package", "install", "spark", "--set=folder=" + folder, "--set=library=" + folder, "--set=mem=64", "--set=shuffle_mem=64",
                    "--set=user=" + getpass.getuser()]


def test_spark_without_its_java_fails_at_once(cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
    Marathon(cluster, master).start()
    folder, install = make_spark(cluster)
    os.mkdir(folder + "/conf")
    with open(folder + "/conf/spark-env.sh", "w", encoding="ascii") as file:
        file.write("JAVA_HOME=/nowhere\n")
    result = cli.Cli(cluster, master).run([*install, "--set=shuffle=false"])
    assert result.returncode != 0 and b"has no Java 8 to 22 in /nowhere" in result.stderr, result.stderr


@pytest.mark.skipif(not os.path.exists(java.DEBIANS), reason="Spark's scripts look for Java")
def test_spark_on_agents_of_one_machine(cluster, master):
    port = harness.find_port()
    for _ in range(2):
        cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s,%d-%d]" % (find_task_ports(), port, port))
    service = Marathon(cluster, master).start()
    mesos = cli.Cli(cluster, master)
    folder, install = make_spark(cluster)
    mesos([*install, "--set=shuffle_port=%d" % port])
    app = service.get("/v2/apps/spark/shuffle")["app"]
    assert app["instances"] == 1 and "lastTaskFailure" not in app
    with open(folder + "/master", encoding="utf-8") as file:
        assert file.read().endswith(":%s" % master.flags["port"])  # the service has said so

    # The dispatcher's framework and a driver's outlast their schedulers. Another installation's has the same name.
    with open(folder + "/name", encoding="utf-8") as file:
        name = file.read()
    own, other, stranger = (cluster.scheduler(master, name=one, failover_timeout=1e9) for one in (name, name, "stranger"))
    driver = cluster.scheduler(master, name="job", failover_timeout=1e9, id={"value": own.framework_id + "-driver-1"})
    for one in (own, stranger, driver):
        one.close()
    wait_for(lambda: sum(not one["connected"] for one in master.state()["frameworks"]) == 3, what="the schedulers to leave")
    mesos(["package", "uninstall", "spark", "--yes"])
    left = {one["id"] for one in master.state()["frameworks"]}
    assert left & {one.framework_id for one in (own, other, stranger, driver)} == {other.framework_id, stranger.framework_id}


def test_a_framework_with_stored_state_is_data(cluster, master, shop):
    shop.define(labels={"MESOS_PACKAGE_FRAMEWORK": "till", "MESOS_PACKAGE_FRAMEWORK_STATE": "zk"})
    cluster.scheduler(master, name="till", failover_timeout=1e9).close()
    for words, stays in (([], True), (["--with-data"], False)):
        shop.run("install")
        assert ("stays with its tasks" in shop.run("uninstall", "--yes", *words)) == stays
        assert ("till" in [one["name"] for one in master.state()["frameworks"]]) == stays


@pytest.mark.parametrize("name", ["spark", "hadoop", "zookeeper"])
def test_an_open_cluster_uses_the_accounts(cluster, master, name):
    """An installation without `user`, as 0.6.0 made them, keeps the owner of its data."""
    def install(*words):
        mesos(["package", *words, name, "--no-wait", "--ignore-checks"])
        return {app.get("user") for app in service.get("/v2/apps")["apps"]}

    service = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon").start()
    mesos = cli.Cli(cluster, master)
    assert install("install") == {"mesos-" + name}
    service.change("DELETE", "/v2/groups/%s?force=true" % name)

    former = shutil.copytree(os.path.join(harness.ROOT, "catalogue"), cluster.path("former"))
    path = pathlib.Path(former, name, "package.json")
    path.write_text(path.read_text().replace('"newDefault": "mesos-%s", "independent": true,' % name, ""))
    assert install("install", "--catalogue=" + former) == install("update", "--force") == {None}
