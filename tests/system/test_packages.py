# SPDX-License-Identifier: Apache-2.0
"""mesos package: a small system of the test's own is installed, changed and removed."""

import json
import signal

import pytest

import cli
from harness import wait_for
from lib.mock_catalogue import GROUP, PACKAGE, catalogue, marathon, tasks, write  # noqa: F401
from marathon_service import FakeService


def guards(marathon):
    return [instance["id"] for instance in marathon.get("/v2/pods/shop/guard::status")["instances"]]


def test_from_installation_to_removal(cluster, master, marathon, catalogue):
    mesos = cli.Cli(cluster, master)
    where = ["--catalogue=" + catalogue]
    group = json.loads(mesos(["package", "install", "shop", "--dry-run", "--set", "desks=2", "-o", "json", *where]))
    assert group["group"]["apps"][0]["instances"] == 2 and len(group["plan"]["steps"]) > 0
    preview = ["package", "install", "shop", "--dry-run", "--set", "greeting=hunter2", *where]
    assert "hunter2" in mesos([*preview, "-o", "json"]) and "hunter2" not in mesos(preview) and '"id": "/shop"' in mesos(preview)
    assert mesos.rows(["package", "list", *where]) == [{"PACKAGE": "shop", "INSTALLED": "-", "STATE": "-", "WHAT": "A shop"}]

    said = mesos(["package", "install", "shop", "--set", "desks=2", "--set", "greeting=good day", *where])
    doors = ["%s:%d" % (task["host"], task["ports"][1]) for task in marathon.tasks("shop/desk")]
    assert any("Go to %s and say good day" % ",".join(order) in said for order in (doors, doors[::-1]))
    assert mesos.rows(["package", "list", *where]) == [{"PACKAGE": "shop", "INSTALLED": "/shop", "STATE": "running", "WHAT": "A shop"}]
    mesos.fails(["package", "install", "shop", *where], cli.FAILED, "is installed as /shop already")

    assert "Command:      echo $GREETING \"${HOME:+home}\" ... (2 lines; -o json has them)\n" in mesos("app info shop/desk")

    # What was set stays; what the change does not touch runs on.
    store, desks, guard = tasks(marathon, "shop/store"), tasks(marathon, "shop/desk"), guards(marathon)
    mesos(["package", "update", "shop", "--set", "desks=3", *where])
    assert tasks(marathon, "shop/store") == store and tasks(marathon, "shop/desk") > desks and guards(marathon) == guard
    app = marathon.get("/v2/apps/shop/desk")["app"]
    assert app["env"] == {"GREETING": "good day"}
    assert json.loads(app["labels"]["MESOS_PACKAGE_OPTIONS"])["desks"] == 3
    mesos.fails(["package", "update", "shop", "--set", "room=20", *where], cli.USAGE, "Option 'room' cannot be changed")

    # Data stay until somebody says otherwise, and come back with the options that they had.
    volume = marathon.tasks("shop/store")[0]["localVolumes"]
    mesos(["package", "uninstall", "shop", "--yes"])
    assert [app["id"] for app in marathon.get("/v2/apps")["apps"]] == ["/shop/store"] and not tasks(marathon, "shop/store")
    assert mesos.rows(["package", "list", *where])[0]["STATE"] == "stopped"
    mesos(["package", "install", "shop", "--set", "desks=1", *where])
    assert marathon.tasks("shop/store")[0]["localVolumes"] == volume
    assert marathon.get("/v2/apps/shop/desk")["app"]["env"] == {"GREETING": "good day"}
    mesos(["package", "uninstall", "/shop", "--with-data", "--yes"])
    assert marathon.get("/v2/groups")["groups"] == []
    wait_for(lambda: not any(agent["reserved_resources"] for agent in master.get("/slaves").json()["slaves"]), what="the volume's end")
    mesos.fails(["package", "update", "shop", *where], cli.NOT_FOUND, "shop is not installed")


def test_a_number_lasts(cluster, master, marathon, catalogue):
    mesos = cli.Cli(cluster, master)
    where = ["--catalogue=" + catalogue]
    mesos(["package", "install", "shop", "--set=store=false", *where])
    desks = tasks(marathon, "shop/desk")
    assert "/shop/desk has 3 instances" in mesos(["package", "scale", "shop", "3", *where])
    assert len(tasks(marathon, "shop/desk")) == 3 and tasks(marathon, "shop/desk") > desks
    mesos(["package", "update", "shop", "--set=words=[]", *where])
    assert len(tasks(marathon, "shop/desk")) == 3
    mesos(["package", "scale", "/shop", "1", *where])
    assert len(tasks(marathon, "shop/desk")) == 1
    mesos.fails(["package", "scale", "shop", "some", *where], cli.USAGE, "'some' is no number of nodes")
    mesos.fails(["package", "scale", "store", "1", *where], cli.NOT_FOUND, "store is not installed")
    mesos.fails(["package", "scale", "shpo", "1", *where], cli.NOT_FOUND, "is 'shop' meant?")
    write(catalogue, "shop", {key: value for key, value in PACKAGE.items() if key != "scale"}, GROUP)
    mesos.fails(["package", "scale", "shop", "1", *where], cli.FAILED, "Package shop has no nodes whose number could change")


def test_a_measured_number_lasts(cluster, master, marathon, catalogue):
    """What was added for the work is not taken away by an update of something else, nor does it start anew."""
    rules = {"when": "${most}", "path": "/nowhere", "values": ["waiting"], "perInstance": 1, "minInstances": "${desks}", "maxInstances": "${most}"}
    write(catalogue, "shop", {**PACKAGE, "options": {**PACKAGE["options"], "most": {"default": 5, "help": "How many there may be."}}},
          {"apps": [{**GROUP["apps"][0], "autoscale": rules}]})
    mesos = cli.Cli(cluster, master)
    where = ["--catalogue=" + catalogue]
    mesos(["package", "install", "shop", *where])
    mesos(["package", "scale", "shop", "3", *where])
    mesos.fails(["package", "scale", "shop", "6", *where], cli.FAILED, "/shop/desk may have 1 to 5 instances")
    desks = tasks(marathon, "shop/desk")
    for change in ("words=[1]", "most=6"):
        mesos(["package", "update", "shop", "--set", change, *where])
        assert tasks(marathon, "shop/desk") == desks and len(desks) == 3
    assert marathon.get("/v2/apps/shop/desk")["app"]["autoscale"]["maxInstances"] == 6
    mesos(["package", "update", "shop", "--set=most=0", *where])  # from now on by hand
    mesos(["package", "scale", "shop", "2", *where])
    mesos(["package", "update", "shop", "--set=words=[2]", *where])
    assert len(tasks(marathon, "shop/desk")) == 2


def test_a_command_that_was_broken_off(cluster, master, marathon, catalogue):
    """The same installation waits again. Another number takes the place of one that cannot be reached."""
    mesos = cli.Cli(cluster, master)
    where = ["--catalogue=" + catalogue]
    marathon.change("PUT", "/v2/apps/place", {"cmd": "exec sleep 1000", "cpus": 2, "mem": 32}, 201)
    first = mesos.terminal(["package", "install", "shop", "--set=store=false", *where])
    first.wait("no place").signal(signal.SIGINT).wait_end()
    again = mesos.terminal(["package", "install", "shop", "--set=store=false", *where]).wait("/shop is being changed already")
    marathon.change("DELETE", "/v2/apps/place")
    assert again.wait("Go to 127.0.0.1:").wait_end() == cli.DONE

    mesos(["package", "scale", "shop", "500", "--no-wait", *where])
    text = mesos.fails(["package", "scale", "shop", "2", *where], cli.FAILED, "another change is under way")
    assert "--force" in text
    mesos(["package", "scale", "shop", "2", "--force", *where])
    assert len(tasks(marathon, "shop/desk")) == 2


def test_a_group_of_others_is_left_alone(cluster, master, marathon, catalogue):
    mesos = cli.Cli(cluster, master)
    marathon.change("POST", "/v2/apps", {"id": "/shop/mine", "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32}, 201)
    mesos.fails(["package", "install", "shop", "--catalogue=" + catalogue], cli.FAILED, "The group /shop has other apps in it")
    mesos(["package", "install", "shop", "--set=id=/a/shop", "--set=store=false", "--catalogue=" + catalogue])
    assert tasks(marathon, "a/shop/desk") and tasks(marathon, "shop/mine")
    mesos(["package", "uninstall", "shop", "--yes"])
    assert [app["id"] for app in marathon.get("/v2/apps")["apps"]] == ["/shop/mine"]


def test_what_others_put_into_its_group(cluster, master, marathon, catalogue):
    """They run on, whatever becomes of the package: apps and pods beside its own, and groups below."""
    mesos = cli.Cli(cluster, master)
    where = ["--catalogue=" + catalogue]
    mesos(["package", "install", "shop", *where])
    app = {"cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32, "env": {"MINE": "yes"},
           "healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}, "delaySeconds": 0}]}
    marathon.change("POST", "/v2/apps", {"id": "/shop/mine", **app}, 201)
    marathon.change("POST", "/v2/apps", {"id": "/shop/deep/mine", **app}, 201)
    marathon.change("POST", "/v2/pods", {**GROUP["pods"][0], "id": "/shop/own"}, 201)

    def others():
        pods = {one["id"]: [instance["id"] for instance in one["instances"]] for one in marathon.get("/v2/pods::status")}
        return [tasks(marathon, "shop/mine"), tasks(marathon, "shop/deep/mine"), pods["/shop/own"]]
    before = others()
    assert all(len(one) == 1 for one in before)
    for words in (["update", "shop", "--set=desks=2", *where], ["uninstall", "shop", "--yes"], ["install", "shop", *where],
                  ["uninstall", "shop", "--with-data", "--yes"]):
        mesos(["package", *words])
        assert others() == before, words
    assert {one["id"] for one in marathon.get("/v2/apps")["apps"]} == {"/shop/deep/mine", "/shop/mine"}


def test_a_service_that_fails_in_the_midst(cluster):
    """Where it cannot be said what is left, data are not taken for nothing."""
    store = {"id": "/shop/store", "labels": {"MESOS_PACKAGE": "shop", "MESOS_PACKAGE_GROUP": "/shop"},
             "container": {"volumes": [{"persistent": {"size": 1}}]}}
    answers = {"GET /v2/apps": [{"apps": [store]}, 503, {"apps": [store]}], "GET /v2/apps/shop/store": [{"app": store}],
               "GET /v2/groups/shop": [{"id": "/shop", "apps": [store]}], "GET /v2/deployments": [[]],
               "PUT /v2/apps/shop/store": [{"deploymentId": "one"}], "DELETE /v2/groups/shop": [{"deploymentId": "two"}]}
    with FakeService(answers) as service:
        result = cli.Cli(cluster).run(["package", "uninstall", "shop", "--yes", service.flag])
    assert "PUT /v2/apps/shop/store" in service.asked and "DELETE /v2/groups/shop" not in service.asked
    assert result.returncode == cli.FAILED and b"mesos-marathon refuses" in result.stderr, result


def test_a_dry_run_is_one_for_marathon_too(cluster, catalogue):
    """Marathon itself ignores ?plan=true, and would deploy."""
    with FakeService({"PUT /v2/groups/shop": [{"steps": []}]}) as service:
        cli.Cli(cluster)(["package", "install", "shop", "--dry-run", "--catalogue=" + catalogue, service.flag])
    assert [one for one in service.targets if not one.startswith("GET")] == ["PUT /v2/groups/shop?dryRun=true"]


@pytest.mark.parametrize("words, text", [
    (["--set", "desk=2"], "has no option 'desk'; is 'desks' meant?"),
    (["--set", "desks=two"], "Option 'desks': 'two' is no number"),
    (["--set", "desks"], "'desks' is not of the form option=value"),
    (["--set", "store=1"], "Option 'store': its value has to be a boolean, and is a number"),
    (["--set", "id=shop"], "Option 'id' has to be a group's name"),
])
def test_options_that_are_wrong(cluster, catalogue, words, text):
    cli.Cli(cluster).fails(["package", "install", "shop", "--dry-run", "--catalogue=" + catalogue, *words], cli.USAGE, text)


@pytest.mark.parametrize("package, group, text", [
    ("{", {}, "broken/package.json"),
    ({**PACKAGE, "nots": ""}, {}, "there is no member 'nots'"),
    ({**PACKAGE, "options": {"a": {"default": 1}}}, {}, "option 'a': its 'help' is missing"),
    ({**PACKAGE, "options": {"a": {"help": "A."}}}, {}, "option 'a': its 'type' has to be"),
    (PACKAGE, "[", "broken/group.json"),
    (PACKAGE, {"apps": [{"cmd": "${PORT0}"}]}, "there is no option for ${PORT0}"),
    (PACKAGE, {"apps": [{"cmd": "${file:no.sh}"}]}, "cannot read no.sh"),
    (PACKAGE, {"apps": [{"cmd": "${file:../shop/run.sh}"}]}, "is no file of the package"),
    (PACKAGE, {"apps": ["${json:no.json}"]}, "cannot read no.json"),
    (PACKAGE, {"apps": ["${json:../shop/group.json}"]}, "is no file of the package"),
    (PACKAGE, {"apps": ["${json:group.json}"]}, "lies more than 2 files deep"),
    (PACKAGE, {"apps": [{"cmd": "${greeting"}]}, "a '${' has no '}'"),
])
def test_packages_that_are_broken(cluster, catalogue, package, group, text):
    if isinstance(package, dict):
        package = {**package, "name": "broken"}
    write(catalogue, "broken", package, group)
    cli.Cli(cluster).fails(["package", "install", "broken", "--dry-run", "--catalogue=" + catalogue], cli.USAGE, text)


def test_an_app_in_a_file_of_its_own(cluster, catalogue):
    write(catalogue, "split", {**PACKAGE, "name": "split"}, {"apps": ["${json:app.json}"]})
    words = ["package", "install", "split", "--dry-run", "--set=greeting=ola", "--catalogue=" + catalogue]
    with open(catalogue + "/split/app.json", "w", encoding="ascii") as file:
        file.write('{"id": "web", "cmd": "echo ${greeting}"')
        file.flush()
        cli.Cli(cluster).fails(words, cli.USAGE, "split/app.json")
        file.write("}")
    assert '"echo ola"' in cli.Cli(cluster)([*words, "-o", "json"])


def test_a_name_that_is_nearly_right(cluster, catalogue):
    cli.Cli(cluster).fails(["package", "describe", "shpo", "--catalogue=" + catalogue], cli.NOT_FOUND, "is 'shop' meant?")
    cli.Cli(cluster).fails(["package", "describe", "../shop", "--catalogue=" + catalogue], cli.NOT_FOUND, "There is no package")
