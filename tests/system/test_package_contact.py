# SPDX-License-Identifier: Apache-2.0
"""The tasks of a package find the leading service, with a login and by HTTPS, and say what their agent lacks."""

import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess

import pytest

import cli
import harness
import zookeeper
from harness import ROOT, request, wait_for
from lib.mock_catalogue import write
from marathon_service import FakeService, Marathon

LOGIN = "admin:0pen-sesame"
PACKAGE = {"name": "pair", "title": "A pair", "description": "It asks.", "notes": "",
           "options": {"service": {"default": "", "help": "Where."}, "tool": {"default": "curl", "help": "What it needs."}}}
# It answers each question that the test puts into a file.
SCRIPT = """set -eu
needs "$TOOL"
echo "$MARATHON_PACKAGE_TOKEN" >"$BOX/token"
while sleep 0.1; do
    [ ! -e "$BOX/question" ] || ! ask_service /v2/tasks >"$BOX/new" || { rm "$BOX/question"; mv "$BOX/new" "$BOX/answer"; }
done
"""
OTHER = {"id": "/pair-two/other", "cmd": "true", "instances": 0}


class Pair:
    def __init__(self, cluster, master):
        self.box = cluster.path("box")
        self.catalogue = cluster.path("catalogue")
        self.mesos = cli.Cli(cluster, master, MARATHON_HTTP_CREDENTIALS=LOGIN)
        os.mkdir(self.box)
        write(self.catalogue, "pair", PACKAGE, {"apps": [{"id": "one", "cmd": "${common:service.sh}\n${file:run.sh}", "cpus": 0.1, "mem": 32,
                                                          "env": {"BOX": self.box, "SERVICE": "${service}", "TOOL": "${tool}"}}]})
        shutil.copy(os.path.join(ROOT, "catalogue/service.sh"), self.catalogue)
        with open(self.catalogue + "/pair/run.sh", "w", encoding="ascii") as file:
            file.write(SCRIPT)
        self.install = ["package", "install", "pair", "--catalogue=" + self.catalogue]

    def read(self, name):
        with open(os.path.join(self.box, name), encoding="ascii") as file:
            return file.read()

    def ask(self):
        """Returns the apps that the task learns of."""
        with open(self.box + "/question", "w", encoding="ascii"):
            pass
        wait_for(lambda: os.path.exists(self.box + "/answer"), 20, "the task's answer")
        apps = [line.split("\t")[0] for line in self.read("answer").splitlines()]
        os.remove(self.box + "/answer")
        return apps


@pytest.fixture
def pair(cluster, master, agent):
    return Pair(cluster, master)


def start_service(cluster, master, **flags):
    """Each has the same state, and an address of its own."""
    service = Marathon(cluster, master, **flags)
    count = service_log(cluster).count("Subscribed as")
    service.launch()
    wait_for(lambda: service_log(cluster).count("Subscribed as") > count, what="the service to subscribe")
    return service


def service_log(cluster):
    with open(cluster.path("marathon.log"), "a+", encoding="utf-8") as file:
        file.seek(0)
        return file.read()


@pytest.mark.parametrize("flag", ["http_credentials", "http_users"])
def test_the_token_opens_little(cluster, master, agent, pair, flag):
    pathlib.Path(cluster.path("users")).write_text(LOGIN.replace(":", " ") + "\n", encoding="ascii")
    service = start_service(cluster, master, **{flag: LOGIN if flag == "http_credentials" else cluster.path("users")})
    service.login = LOGIN
    service.change("POST", "/v2/apps", OTHER, 201)
    pair.mesos(pair.install)
    assert pair.ask() == ["pair_one"]
    token = pair.read("token").strip()
    mac = token.split(":")[1]

    def status(method, path, shown=token):
        return request(method, service.address, path, headers={"Authorization": "Bearer " + shown}).status

    assert status("GET", "/package/v2/apps/pair/one/tasks") == 200
    for path in ("/v2/apps/pair/one", "/v2/apps/pair-two/other/tasks", "/v2/apps/pair/../pair-two/other/tasks", "/v2/apps/*/tasks", "/v2/groups", ""):
        assert status("GET", "/package" + path) in (403, 404), path
    assert status("DELETE", "/package/v2/apps/pair/one/tasks") == 405
    assert status("GET", "/v2/tasks") == status("DELETE", "/v2/apps/pair/one") == 401
    for wrong in ("/pair-two:" + mac, "/pair:", "/pair", token[:-1], "/:" + mac):
        assert status("GET", "/package/v2/tasks", wrong) == 403
    assert request("GET", service.address, "/package/v2/tasks").status == 403

    definitions = service.ask("GET", "/v2/apps").text
    assert service.address not in definitions
    shown = definitions + json.dumps([master.state(), agent.state()]) + agent.post("/api/v1", {"type": "GET_STATE"}).text
    shown += service.read_log() + master.read_log() + agent.read_log()
    assert mac not in shown and "0pen-sesame" not in shown


def test_a_running_task_follows_the_service(cluster, master, agent, pair):
    first = start_service(cluster, master)
    pair.mesos(pair.install)
    assert pair.ask() == ["pair_one"]
    tasks = [task["id"] for task in first.tasks("pair/one")]
    first.kill()
    second = start_service(cluster, master, http_credentials=LOGIN)
    assert pair.ask() == ["pair_one"]

    # The agent is away while the next one takes over.
    agent.stop(signal.SIGKILL)
    second.kill()
    third = start_service(cluster, master, http_credentials=LOGIN)
    agent.start()
    assert pair.ask() == ["pair_one"]
    assert [task["id"] for task in third.tasks("pair/one")] == tasks


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs Debian's packages zookeeper and default-jre-headless")
def test_a_standby_takes_over(cluster, master, pair):
    ensemble = zookeeper.ZooKeeper()
    services = [Marathon(cluster, master, name, work_dir=None, zk=ensemble.url("/marathon"), http_credentials=LOGIN) for name in ("first", "second")]
    try:
        for service in services:
            service.start()
        wait_for(lambda: any(one["active"] for one in master.state()["frameworks"]), what="the leader to subscribe")
        pair.mesos(pair.install)
        assert pair.ask() == ["pair_one"]
        services[0].process.terminate()  # so its session ends at once
        services[0].process.wait()
        assert pair.ask() == ["pair_one"]
    finally:
        for service in services:
            if service.process is not None:
                service.kill()
        ensemble.close()


def test_https_and_a_new_certificate(cluster, master, pair, certificates):
    """No agent knows the authority, and the second certificate does not even name the host."""
    store = cluster.path("both.pem")

    def use(name):
        with open(store, "w", encoding="ascii") as both:
            for end in (".key", ".crt"):
                with open(certificates.path(name + end), encoding="ascii") as file:
                    both.write(file.read())

    plain = start_service(cluster, master)
    pair.mesos(pair.install)
    plain.kill()
    use("good")
    port = harness.find_port()
    service = start_service(cluster, master, http_credentials=LOGIN, disable_http="true", https_port=port, ssl_keystore_path=store)
    assert pair.ask() == ["pair_one"]
    before = ssl.get_server_certificate(("127.0.0.1", port))
    use("other-ca")
    service.process.send_signal(signal.SIGHUP)
    wait_for(lambda: ssl.get_server_certificate(("127.0.0.1", port)) != before, what="the new certificate")
    assert pair.ask() == ["pair_one"]

    # A server with another key is not asked.
    script = ". %s/service.sh; ask_service /v2/tasks" % pair.catalogue
    variables = {"PATH": os.environ["PATH"], "MARATHON_PACKAGE_TOKEN": pair.read("token").strip(),
                 "MESOS_FRAMEWORK_CONTACT": "https://127.0.0.1:%d sha256//%s=" % (port, "A" * 43)}
    done = subprocess.run(["sh", "-c", script], env=variables, capture_output=True, text=True, timeout=30 * harness.PATIENCE, check=False)
    assert done.returncode != 0 and done.stdout == "" and "(90)" in done.stderr


def test_the_command_says_what_an_agent_lacks(cluster, master, pair):
    start_service(cluster, master)
    with open(pair.catalogue + "/pair/group.json", encoding="ascii") as file:
        group = json.load(file)
    group["apps"][0]["healthChecks"] = [{"protocol": "TCP"}]
    write(pair.catalogue, "pair", PACKAGE, group)
    with open(cluster.path("said"), "w+", encoding="utf-8") as said:
        cluster.popen(pair.mesos.command([*pair.install, "--set=tool=no-such-java"]), env=pair.mesos.environment, stderr=said)
        words = "Command exited with status 1: The agent 127.0.0.1 has no no-such-java"
        wait_for(lambda: words in pathlib.Path(said.name).read_text(encoding="utf-8"), 20, "the cause")


@pytest.mark.parametrize("command, end", [("printf 'no \\033room\\nmore' >$F", ": no ?room"), ("mkfifo $F", ""), ("echo x >x; ln -s x $F", ""),
                                          ("echo x >x; ln x $F", ""), ("printf %0999d 0 >$F", ": " + "0" * 500)],
                         ids=["line", "fifo", "symlink", "link", "long"])
def test_the_cause_of_a_failure(cluster, master, agent, command, end):
    status = cluster.scheduler(master).run("F=mesos-failure.txt; %s; exit 3" % command)[1]
    assert status["message"] == "Command exited with status 3" + end


@pytest.mark.parametrize("package, option", [("zookeeper", "service"), ("hadoop", "service"), ("kubernetes", "service"), ("spark", "master")])
def test_no_address_is_fixed(cluster, master, package, option):
    """Only a service that tells its tasks nothing has its address written down."""
    def find_value(*words):
        group = mesos.json(["package", "install", package, "--dry-run", "--catalogue=" + os.path.join(ROOT, "catalogue"), *words])["group"]
        return group["apps"][0]["env"][option.upper()]

    mesos = cli.Cli(cluster, master)
    start_service(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon")
    assert find_value() == ""
    with FakeService({"GET /v2/info": [{}], "PUT /v2/groups/" + package: [{}]}) as old:
        assert "127.0.0.1:" in find_value(old.flag)
