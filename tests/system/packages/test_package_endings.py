# SPDX-License-Identifier: Apache-2.0
"""mesos package: the order and the progress of an uninstall, and changes beside an autoscaled app."""

import functools
import http.server
import pathlib
import signal
import threading

import pytest

import cli
from harness import wait_for
from lib.mock_catalogue import GROUP, PACKAGE, catalogue, marathon, tasks, write  # noqa: F401
from marathon_service import Marathon

DESK, STORE = GROUP["apps"]


def make_slow_node(folder, word="echo A budget holds me >mesos-ending.txt"):
    """It fills its log, and ends only once there is the file `go`."""
    script = (f"test -e {folder}/go && exec sleep 1000; trap '{word}' TERM; touch {folder}/up; "
              f"until test -e {folder}/go; do date +noise%N >&2; sleep 0.1 & wait; done")
    return {"id": "node", "cmd": script, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 300}


@pytest.mark.parametrize("words, has_data, left", [
    ([], False, ["/shop/store"]), ([], True, ["/shop/node", "/shop/store"]), (["--with-data"], True, [])])
def test_dependents_end_first(cluster, master, marathon, catalogue, words, has_data, left):  # noqa: F811
    folder = pathlib.Path(catalogue)
    node = {**make_slow_node(folder), "dependencies": ["api"], **({"container": STORE["container"]} if has_data else {})}
    api = {"id": "api", "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32, "dependencies": ["store"]}
    write(catalogue, "shop", PACKAGE, {"apps": [api, node, STORE]})
    mesos = cli.Cli(cluster, master)
    mesos(["package", "install", "shop", "--catalogue=" + catalogue])
    wait_for((folder / "up").exists, what="the node")
    servers = tasks(marathon, "shop/api") | tasks(marathon, "shop/store")
    host = marathon.tasks("shop/node")[0]["host"]
    uninstall = ["package", "uninstall", "shop", "--yes", *words]

    mesos.terminal(uninstall).wait("A budget holds me").signal(signal.SIGINT).wait_end()
    again = mesos.popen(cluster, uninstall)
    line = again.stderr.readline().decode()
    assert line.startswith("/shop/node: 1 task is ending") and line.endswith('; on %s: "A budget holds me"\n' % host)
    assert tasks(marathon, "shop/api") | tasks(marathon, "shop/store") == servers
    (folder / "go").touch()
    again.communicate()
    assert again.returncode == cli.DONE and [app["id"] for app in marathon.get("/v2/apps")["apps"]] == left
    assert marathon.get("/v2/tasks")["tasks"] == []


@pytest.mark.parametrize("verb, has_word", [("update", True), ("uninstall", False)])
def test_a_wait_is_explained_without_the_log(cluster, master, marathon, catalogue, verb, has_word):  # noqa: F811
    folder = pathlib.Path(catalogue)
    node = {**(make_slow_node(folder) if has_word else make_slow_node(folder, "true")), "env": {"GREETING": "${greeting}"},
            "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}}
    write(catalogue, "shop", PACKAGE, {"apps": [node]})
    mesos = cli.Cli(cluster, master)
    mesos(["package", "install", "shop", "--catalogue=" + catalogue])
    wait_for((folder / "up").exists, what="the node")
    host = marathon.tasks("shop/node")[0]["host"]
    flags = ["--set=greeting=other", "--catalogue=" + catalogue] if verb == "update" else ["--yes"]
    command = mesos.popen(cluster, ["package", verb, "shop", *flags])
    end = ", with 300 s to finish; on %s%s\n" % (host, ': "A budget holds me"' if has_word else "")
    try:
        assert any(command.stderr.readline().decode().endswith(end) for _ in range(3))
    finally:
        (folder / "go").touch()
    assert b"noise" not in command.communicate()[1] and command.returncode == cli.DONE


def test_an_installation_that_hangs_is_not_awaited(cluster, master, marathon, catalogue):  # noqa: F811
    """The first app to end has data and no instances, like one that an interrupted `uninstall` has left."""
    node = {**STORE, "id": "node", "instances": 0, "dependencies": ["store"]}
    write(catalogue, "shop", PACKAGE, {"apps": [node, {**STORE, "cpus": 1000}]})
    mesos = cli.Cli(cluster, master)
    assert mesos.run(["package", "install", "shop", "--no-wait", "--catalogue=" + catalogue]).returncode == cli.DONE
    result = mesos.run("package uninstall shop --yes", timeout=30)
    assert result.returncode != cli.DONE and b"--force" in result.stderr, result
    assert mesos.run("package uninstall shop --yes --force", timeout=60).returncode == cli.DONE


def test_the_agent_of_a_dependent_is_lost(cluster, catalogue):  # noqa: F811
    master = cluster.start_master(agent_ping_timeout="2secs", max_agent_ping_timeouts=3)
    lost = cluster.start_agent(master, hostname="lost")
    cluster.start_agent(master, hostname="kept")
    service = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon").start()
    node = {**STORE, "id": "node", "dependencies": ["store"], "constraints": [["hostname", "IS", "lost"]]}
    write(catalogue, "shop", PACKAGE, {"apps": [node, {**STORE, "constraints": [["hostname", "IS", "kept"]]}]})
    mesos = cli.Cli(cluster, master)
    mesos(["package", "install", "shop", "--catalogue=" + catalogue])
    lost.process.send_signal(signal.SIGSTOP)
    try:
        for words in ("", " --with-data"):
            assert mesos.run("package uninstall shop --yes" + words, timeout=90).returncode == cli.DONE
            assert tasks(service, "shop/store") == set() if words == "" else service.get("/v2/apps")["apps"] == []
    finally:
        lost.process.send_signal(signal.SIGCONT)


def test_an_autoscaled_app_is_left_alone(cluster, master, marathon, catalogue):  # noqa: F811
    """Its second instance finds no room, so no deployment of it could end."""
    rules = {"path": "/nowhere", "minInstances": 0, "maxInstances": 5}
    spare = {"id": "spare", "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32, "constraints": [["hostname", "UNIQUE"]], "autoscale": rules}
    write(catalogue, "shop", PACKAGE, {"apps": [DESK, spare]})
    mesos = cli.Cli(cluster, master)
    where = ["--catalogue=" + catalogue]
    mesos(["package", "install", "shop", *where])

    def look():
        app = marathon.get("/v2/apps/shop/spare")["app"]
        return app["instances"], app["version"], tasks(marathon, "shop/spare")

    def set_number(count):
        answer = marathon.ask("PUT", "/v2/apps/shop/spare", {"instances": count}).json()
        marathon.ask("DELETE", "/v2/deployments/%s?force=true" % answer["deploymentId"])
        return look()

    before = look()
    mesos(["package", "scale", "shop", "2", *where])
    assert look() == before
    before = set_number(2)
    for words in (["update", "shop", "--set=words=a"], ["update", "shop", "--set=greeting=other"], ["scale", "shop", "1"]):
        mesos(["package", *words, *where])
        assert look() == before and before[0] == 2, words

    # The number changes while `update` looks for a download.
    class Mirror(http.server.SimpleHTTPRequestHandler):
        def do_HEAD(self):
            set_number(3)
            super().do_HEAD()

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Mirror, directory=catalogue)) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            url = "http://127.0.0.1:%d/shop/run.sh" % server.server_port
            write(catalogue, "shop", PACKAGE, {"apps": [{**DESK, "fetch": [{"uri": url}]}, spare]})
            mesos(["package", "update", "shop", *where])
        finally:
            server.shutdown()
    assert look()[0] == 3
