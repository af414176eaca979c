# SPDX-License-Identifier: Apache-2.0
"""What mesos package names before anything starts: bad ranges and versions, too few agents, and missing programs."""

import json
import os
import pathlib
import signal

import pytest

import cli
from harness import ROOT, find_port, find_task_ports, wait_for
from lib.mock_catalogue import write
from marathon_service import Marathon

PACKAGE = {"name": "net", "title": "Net", "description": "One app.", "notes": "", "scale": {"app": "one", "option": "count"},
           "options": {"count": {"default": 1, "help": "How many."}, "range": {"default": "10.1.0.0/16", "help": "Addresses."},
                       "tools": {"default": "", "help": "A folder."}, "word": {"default": "", "help": "Unused."}}}
APP = {"id": "one", "cmd": "exec sleep 1000", "instances": "${count}", "cpus": 0.1, "mem": 32}
RANGES = {"ranges": [{"option": "range", "minPrefix": 8, "maxPrefix": 24}]}
PROGRAMS = {"programs": [{"apps": ["one"], "names": ["sh"]},
                         {"apps": ["one"], "names": ["saw"], "folders": ["${tools}", "$PATH"],
                          "from": "2.9", "to": "2.10", "advice": "Buy one."},
                         {"apps": ["absent"], "names": ["drill"]}]}


class Net:
    def __init__(self, cluster, master, checks, apps=(APP,)):
        self.folder = pathlib.Path(cluster.path("catalogue"))
        self.mesos = cli.Cli(cluster, master)
        write(str(self.folder), "net", PACKAGE, {"apps": list(apps)})
        (self.folder / "net/checks.json").write_text(json.dumps(checks))

    def words(self, verb, *more):
        return ["package", verb, "net", *more, "--catalogue=%s" % self.folder]

    def run(self, verb, *more, status=cli.DONE):
        result = self.mesos.run(self.words(verb, *more), timeout=60)
        assert result.returncode == status, result
        return result.stderr.decode()

    def put_saw(self, name, version):
        folder = self.folder / name
        folder.mkdir()
        (folder / "saw").write_text("#!/bin/sh\necho Saw64 v%s\n" % version)
        (folder / "saw").chmod(0o755)
        return str(folder)


def apps_of(service):
    return [app["id"] for app in service.get("/v2/apps")["apps"]]


@pytest.mark.parametrize("options, text", [
    ("", None),
    ("version=1.35.9 etcd_version=3.4.16 pod_cidr=10.97.0.0/16", None),
    ("version=1.20.0 binaries=/opt/bin", None),
    ("pod_cidr=10.244.0.0", "Option 'pod_cidr': '10.244.0.0' is no range of IPv4 addresses"),
    ("pod_cidr=10.256.0.0/16", "is no range"),
    ("pod_cidr=10.244.0.0/33", "is no range"),
    ("pod_cidr=10.244.0.0/25", "is too small: it has to end in /8 to /24"),
    ("service_cidr=0.0.0.0/0", "is too large"),
    ("service_cidr=10.96.1.0/16", "does not start its range: write 10.96.0.0/16"),
    ("pod_cidr=10.0.0.0/8", "The options 'pod_cidr' (10.0.0.0/8) and 'service_cidr' (10.96.0.0/16) overlap"),
    ("service_cidr=10.244.255.0/24", "overlap"),
    ("version=1.4.0", "Warning: Option 'version': the package supports 1.32 to 1.35, and not 1.4.0"),
    ("version=1.36.0-rc.1", "Warning: Option 'version': the package supports 1.32 to 1.35, and not 1.36.0-rc.1"),
    ("version=v1.34.3", "'v1.34.3' is no version"),
    ("version=1.34", "'1.34' is no version"),
    ("etcd_version=2.3.8", "Warning: Option 'etcd_version'"),
    ("placement=daemon spare_nodes=2", "The options 'placement' and 'spare_nodes' exclude each other"),
    ("placement=daemon node_disk=100", "The options 'placement' and 'node_disk' exclude each other"),
])
def test_the_options_of_kubernetes(cluster, options, text):
    mesos = cli.Cli(cluster, "127.0.0.1:%d" % find_port())
    words = ["package", "install", "kubernetes", "--dry-run", "--catalogue=" + os.path.join(ROOT, "catalogue"),
             *("--set=" + one for one in options.split())]
    if text is None:
        result = mesos.run(words)
        assert result.returncode == cli.DONE and b"Warning" not in result.stderr, result.stderr
        return
    if not text.startswith("Warning"):
        assert "--ignore-checks" in mesos.fails(words, cli.USAGE, text)
        words.append("--ignore-checks")
    result = mesos.run(words)
    assert result.returncode == cli.DONE and text in result.stderr.decode()


@pytest.mark.parametrize("checks, text", [
    ([], "net/checks.json: it has to be an object"),
    ({"range": []}, "'range': there is no such kind of check"),
    ({"ranges": {}}, "it has to be a list"),
    ({"ranges": ["range"]}, "'option' is missing"),
    ({"ranges": [{"option": "count", "minPrefix": 8, "maxPrefix": 9}]}, "'count' is not the option of a text"),
    ({"versions": [{"option": "word", "from": "one", "to": "2"}]}, "'from' has to be a version"),
    ({"conflicts": [{"options": ["word", "wrod"], "advice": ""}]}, "there is no option 'wrod'"),
    ({"programs": [{"apps": ["one"], "names": [1]}]}, "'names' has to be a list of texts"),
    ({"programs": [{"apps": ["one"], "names": [], "folder": []}]}, "there is no member 'folder'"),
])
def test_checks_that_are_broken(cluster, checks, text):
    assert text in Net(cluster, "127.0.0.1:%d" % find_port(), checks).run("install", "--dry-run", status=cli.USAGE)


def test_a_range_that_holds_an_agent(cluster, master, agent):
    service = Marathon(cluster, master).start()
    net = Net(cluster, master, RANGES)
    assert "127.0.0.0/8 holds 127.0.0.1, the address of the agent" in net.run("install", "--set=range=127.0.0.0/8", status=cli.USAGE)
    assert apps_of(service) == []
    net.run("install", "--set=range=127.0.0.0/8", "--ignore-checks")
    assert "Warning: Option 'range'" in net.run("update", "--set=word=other")
    net.run("update", "--set=range=127.0.0.0/16", status=cli.USAGE)
    assert "Warning" not in net.run("update", "--set=range=10.0.0.0/8")


def test_too_few_hosts_meet_the_constraints(cluster, master):
    for name in ("m1", "m2"):
        cluster.start_agent(master, hostname=name)
    Marathon(cluster, master).start()

    def say(*rules, **more):
        app = {**APP, "constraints": [["hostname", *rule] for rule in rules], **more}
        return Net(cluster, master, {}, [app]).run("install", "--dry-run")

    assert "Warning" not in say(["UNIQUE"], ["LIKE", "m[12]"], instances=2) + say(["LIKE", "m2"], instances=2)
    said = say(["LIKE", "m"])
    assert "one needs 1 machine whose host name is LIKE 'm', and the cluster has 0" in said and "m1" in said and "m2" in said
    assert "2 machines whose host name is LIKE 'm[23]', and the cluster has 1" in say(["UNIQUE"], ["LIKE", "m[23]"], instances=2)
    assert "is UNLIKE 'm1' and IS 'm1', and the cluster has 0" in say(["UNLIKE", "m1"], ["IS", "m1"])
    assert "LIKE 'n.*'" in say(["LIKE", "n.*"], autoscale={"path": "/", "minInstances": 0, "maxInstances": 9})
    assert "Warning" not in say(["LIKE", "n.*"], instances=0)


def test_too_few_agents(cluster, master):
    port, other = find_port(), find_port()
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s,%d-%d]" % (find_task_ports(), port, port))
    Marathon(cluster, master).start()

    def say(*apps):
        return Net(cluster, master, {}, apps).run("install", "--dry-run")

    fixed = {**APP, "requirePorts": True, "portDefinitions": [{"port": port}]}
    spare = {**APP, "id": "spare", "cpus": 64, "autoscale": {"app": "one", "minInstances": 0, "maxInstances": 9}}
    assert "Warning" not in say(fixed, spare)
    assert "one needs 2 machines, one for each instance, and the cluster has 1" in say({**fixed, "instances": 2})
    said = say({**fixed, "portDefinitions": [{"port": other}]})
    assert "one needs the port %d on 1 machine, and the agents offer it on 0" % other in said
    said = say({**APP, "cpus": 1.5}, {**APP, "id": "two", "cpus": 1.5})
    assert "need 3 CPUs and 64 MB of memory together, and the agents have 2 and 1024" in said
    net = Net(cluster, master, {}, [fixed])
    net.run("install")
    assert "/net/one needs 3 machines" in net.run("scale", "3", "--no-wait")


def test_a_missing_program(cluster, master):
    service = Marathon(cluster, master).start()
    net = Net(cluster, master, PROGRAMS)
    good, old = net.put_saw("it's good", "2.10.1"), net.put_saw("old", "2.8.0")
    cluster.start_agent(master, hostname="bare")
    said = net.run("install", status=cli.FAILED)
    assert "the agent bare has no saw\n  Buy one.\n" in said and "No agent has the programs for one" in said and "drill" not in said
    assert "saw" not in net.run("install", "--dry-run")
    assert apps_of(service) == []

    assert "has saw 2.8.0 (the package supports 2.9 to 2.10)" in net.run("install", "--set=tools=" + old)
    assert "Warning" not in net.run("update", "--set=tools=" + good)
    net.run("update", "--set=tools=/nowhere", status=cli.FAILED)
    assert "has no saw" in net.run("update", "--set=tools=/nowhere", "--no-wait")
    wait_for(lambda: not service.get("/v2/deployments"), what="the update")
    assert "saw" not in net.run("update", "--set=word=other")

    # One agent that has it is enough to go on.
    cluster.start_agent(master, hostname="ready", executor_environment_variables=json.dumps({"PATH": good + ":/usr/bin:/bin"}))
    said = net.run("update", "--set=tools=")
    assert "the agent bare has no saw" in said and "ready" not in said
    assert apps_of(service) == ["/net/one"]


def test_a_probe_that_cannot_run(cluster, master):
    cluster.start_agent(master, resources="cpus:1;mem:100;disk:100;ports:[%s]" % find_task_ports())
    service = Marathon(cluster, master).start()
    net = Net(cluster, master, PROGRAMS)
    process = net.mesos.popen(cluster, net.words("install"))
    wait_for(lambda: "/net-probe" in apps_of(service), what="the probe")
    process.send_signal(signal.SIGINT)
    process.communicate()
    assert apps_of(service) == []
    assert "checked on only 0 of 1 machines" in net.run("install")
    service.change("PUT", "/v2/apps/net-probe", {"cmd": "true", "instances": 0}, 201)
    assert "Another app has the id /net-probe" in net.run("update", "--set=tools=/nowhere")
    assert service.get("/v2/apps/net-probe")["app"]["cmd"] == "true"


def test_a_probe_without_a_master(cluster, master, agent):
    service = Marathon(cluster, master).start()
    net = Net(cluster, "127.0.0.1:%d" % find_port(), PROGRAMS)
    assert "programs were not checked. The master is not known" in net.run("install", "--service=" + service.address)


def test_a_folder_is_no_shell_code(cluster, master, agent):
    Marathon(cluster, master).start()
    net = Net(cluster, master, PROGRAMS)
    folder = net.put_saw("$(exit) `exit` '; exit; ' \"*\n", "2.8.0")
    assert "has saw 2.8.0" in net.run("install", "--set=tools=" + folder)
