# SPDX-License-Identifier: Apache-2.0
"""What mesos package tells unasked: which instances an update replaces, who holds a port, what tasks warn of, and where data stay."""

import json
import shlex

import pytest

import cli
from harness import find_task_ports, wait_for
from lib.mock_catalogue import GROUP, PACKAGE, catalogue, marathon, tasks, write  # noqa: F401
from marathon_service import Marathon

DESK, STORE = GROUP["apps"]


def tell(cluster, master, folder, *words):
    result = cli.Cli(cluster, master).run(["package", *words, "--catalogue=" + folder], timeout=60)
    assert result.returncode == cli.DONE, result
    return result.stderr.decode()


def test_an_update_names_what_it_replaces(cluster, master, marathon, catalogue):  # noqa: F811
    tell(cluster, master, catalogue, "install", "shop")
    for option, replaced in ("words=a", []), ("greeting=other", ["/shop/desk"]):
        before = {app: tasks(marathon, app[1:]) for app in ("/shop/desk", "/shop/store")}
        words = ["update", "shop", "--set=" + option]
        shown = json.loads(cli.Cli(cluster, master)(["package", *words, "--dry-run", "-o", "json", "--catalogue=" + catalogue]))
        actions = [action for step in shown["plan"]["steps"] for action in step["actions"]]
        assert [action["app"] for action in actions if action["action"] == "RestartApplication"] == replaced
        said = tell(cluster, master, catalogue, *words)
        assert [line.split()[0] for line in said.splitlines() if "its instances are replaced" in line] == replaced
        assert [app for app, old in before.items() if tasks(marathon, app[1:]) != old] == replaced
    tell(cluster, master, catalogue, "scale", "shop", "0")
    assert "replaced" not in tell(cluster, master, catalogue, "update", "shop", "--set=greeting=third")


def test_the_holder_of_a_port_is_named(cluster, master, catalogue):  # noqa: F811
    port = int(find_task_ports().partition("-")[0])
    for host in "one", "two":
        cluster.start_agent(master, hostname=host, resources=f"cpus:1;mem:512;ports:[{port}-{port}]")
    service = Marathon(cluster, master).start()
    desk = {**DESK, "portDefinitions": [{"port": port, "name": "door"}], "requirePorts": True}
    write(catalogue, "shop", PACKAGE, {"apps": [desk, {**desk, "id": "rival", "instances": 1, "constraints": [["hostname", "IS", "two"]]}]})
    tell(cluster, master, catalogue, "install", "shop", "--set=desks=0")
    assert "Warning" not in tell(cluster, master, catalogue, "scale", "shop", "1")
    assert "Warning" not in tell(cluster, master, catalogue, "update", "shop")  # its own instance is no rival
    assert "or choose another port" in tell(cluster, master, catalogue, "install", "shop", "--set=id=/second", "--dry-run")
    for words in ["update", "shop", "--set=desks=2", "--dry-run"], ["scale", "shop", "2", "--no-wait"]:
        said = tell(cluster, master, catalogue, *words)
        assert f"needs the port {port} on 2 machines, and /shop/rival holds it on two" in said and "app scale /shop/rival" in said
    write(catalogue, "shop", PACKAGE, {"apps": [desk]})
    assert "Warning" not in tell(cluster, master, catalogue, "update", "shop", "--force")  # it ends the rival
    tell(cluster, master, catalogue, "scale", "shop", "1")
    mine = {"id": "/shop/mine", "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32, "portDefinitions": [{"port": port}], "requirePorts": True}
    assert service.ask("POST", "/v2/apps", mine).status == 201
    wait_for(lambda: tasks(service, "shop/mine"), 30, "a user's app in the group")
    assert "/shop/mine holds it" in tell(cluster, master, catalogue, "update", "shop", "--set=desks=2", "--dry-run")


def test_a_volume_on_an_excluded_machine_is_named(cluster, master, catalogue):  # noqa: F811
    for host in "one", "two":
        cluster.start_agent(master, hostname=host)
    service = Marathon(cluster, master, mesos_role="eng").start()
    options = {**PACKAGE["options"], "hosts": {"default": "one", "help": "Where."}}
    write(catalogue, "shop", {**PACKAGE, "options": options}, {"apps": [{**STORE, "constraints": [["hostname", "LIKE", "${hosts}"]]}]})
    tell(cluster, master, catalogue, "install", "shop")
    tell(cluster, master, catalogue, "install", "shop", "--set=id=/shop/second", "--set=hosts=two")
    assert "Warning" not in tell(cluster, master, catalogue, "update", "/shop")
    said = tell(cluster, master, catalogue, "update", "/shop", "--set=hosts=two")
    assert "/shop/store has a volume on one. An instance that uses it runs there, although that host name is not LIKE 'two'" in said
    assert [task["host"] for task in service.tasks("shop/store")] == ["one"]
    assert service.ask("DELETE", "/v2/apps/shop/store/tasks?host=one&wipe=true").status == 200  # as the manual says
    wait_for(lambda: [task["host"] for task in service.tasks("shop/store")] == ["two"], 30, "the move")


def test_an_update_that_waits_for_an_autoscaled_app_can_be_ended(cluster, master, marathon, catalogue):  # noqa: F811
    """As docs/packages/kubernetes-sharing.md advises, while no instance finds a machine."""
    spare = {**DESK, "id": "spare", "instances": 0, "cpus": 1000, "autoscale": {"path": "/nowhere", "minInstances": 0, "maxInstances": 5}}
    write(catalogue, "shop", PACKAGE, {"apps": [DESK, spare]})
    tell(cluster, master, catalogue, "install", "shop")
    answer = marathon.ask("PUT", "/v2/apps/shop/spare", {"instances": 1}).json()
    marathon.ask("DELETE", "/v2/deployments/%s?force=true" % answer["deploymentId"])
    before = tasks(marathon, "shop/desk")
    tell(cluster, master, catalogue, "update", "shop", "--set=greeting=other", "--no-wait")
    cli.Cli(cluster, master)("app scale shop/spare 0 --force")
    tell(cluster, master, catalogue, "update", "shop", "--set=greeting=other")
    assert len(tasks(marathon, "shop/desk") - before) == len(tasks(marathon, "shop/desk")) == 1
    assert marathon.get("/v2/apps/shop/spare")["app"]["env"]["GREETING"] == "other"


def test_the_warning_of_a_task_is_shown_once(cluster, master, marathon, catalogue):  # noqa: F811
    check = {"protocol": "COMMAND", "command": {"value": "test -e up"}, "delaySeconds": 0, "intervalSeconds": 1}
    desk = {**DESK, "cmd": "[ $GREETING = hello ] || echo Nobody says $GREETING >mesos-warning.txt; touch up; exec sleep 1000",
            "labels": {"MESOS_PACKAGE_WARNS": "true"}, "healthChecks": [check]}
    write(catalogue, "shop", PACKAGE, {"apps": [desk]})
    for words, count in ((["install", "shop", "--set=greeting=ho", "--set=desks=2"], 1), (["scale", "shop", "3"], 1),
                         (["update", "shop"], 1), (["update", "shop", "--set=greeting=hello"], 0)):
        said = tell(cluster, master, catalogue, *words)
        assert said.count("Warning") == said.count("Warning: /shop/desk says: Nobody says ho\n") == count, words


def test_uninstall_tells_how_to_return_to_the_machines(cluster, master, catalogue):  # noqa: F811
    for host in "a.example", "b.example", "c.example":
        cluster.start_agent(master, hostname=host)
    service = Marathon(cluster, master).start()
    desk = {**DESK, "labels": {"MESOS_PACKAGE_HOSTS": "hosts"}, "constraints": [["hostname", "UNIQUE"], ["hostname", "LIKE", "${hosts}"]]}
    write(catalogue, "shop", {**PACKAGE, "options": {**PACKAGE["options"], "hosts": {"default": ".*", "help": "Where."}}}, {"apps": [desk]})
    tell(cluster, master, catalogue, "install", "shop", "--set=desks=2", "--set=hosts=[bc].*")
    said = cli.Cli(cluster, master).run("package uninstall shop --yes", timeout=60).stderr.decode()
    [advice] = [shlex.split(line.partition("install with ")[2]) for line in said.splitlines() if "may leave data" in line]
    assert sorted(advice[1].removeprefix("hosts=").split("|")) == ["b.example", "c.example"]
    tell(cluster, master, catalogue, "install", "shop", "--set=desks=2", *advice)
    assert sorted(task["host"] for task in service.tasks("shop/desk")) == ["b.example", "c.example"]


@pytest.mark.parametrize("app, flags", [
    (DESK, ["--with-data"]), (STORE, []), ({"id": "each", "cmd": DESK["cmd"], "scheduler": "daemon"}, [])])
def test_uninstall_names_no_machines_where_that_is_of_no_use(cluster, master, marathon, catalogue, app, flags):  # noqa: F811
    write(catalogue, "shop", PACKAGE, {"apps": [{**app, "labels": {"MESOS_PACKAGE_HOSTS": "hosts"}}]})
    tell(cluster, master, catalogue, "install", "shop")
    result = cli.Cli(cluster, master).run(["package", "uninstall", "shop", "--yes", *flags], timeout=60)
    assert result.returncode == cli.DONE and b"may leave data" not in result.stderr
