# SPDX-License-Identifier: Apache-2.0
"""Definitions as people have them run, and what cannot work is said at once. tests/unit/marathon/test_forms.c has the single forms."""

import json
import os

import pytest

import registry
from cli import FAILED, USAGE, Cli
from harness import wait_for
from imaged import make_base, start_agent
from marathon_service import Marathon
from test_marathon_steps import SERVER

SMALL = {"cpus": 0.1, "mem": 32}


def write(cluster, name, text):
    with open(cluster.path(name), "w", encoding="utf-8") as file:
        file.write(text)
    return cluster.path(name)


def keeps_data(cluster, marathon, agent, container, place):
    """Each start adds a line to a file in the persistent volume, by the volume's second path. A fetched file is bound inside that
    path, and is listed first."""
    volumes = [{"containerPath": place + "/word", "hostPath": "word", "mode": "RO"},
               {"containerPath": place, "hostPath": "pgdata", "mode": "RW"},
               {"containerPath": "pgdata", "mode": "RW", "persistent": {"size": 10}}]
    answer = marathon.change("POST", "/v2/apps", {
        "id": "db", **SMALL, "cmd": "cat %s/word >>%s/log; exec sleep 1000" % (place, place), "taskKillGracePeriodSeconds": 0,
        "uris": [write(cluster, "word", "started\n")], "container": {**container, "volumes": volumes}}, 201)
    assert "warnings" not in answer
    log = os.path.join(agent.flags["work_dir"], "volumes/roles/eng", marathon.tasks("db")[0]["localVolumes"][0]["persistenceId"], "log")

    def read():
        with open(log, encoding="utf-8") as file:
            return file.read()

    wait_for(lambda: os.path.exists(log) and read() == "started\n", what="the first line")
    marathon.change("POST", "/v2/apps/db/restart")
    wait_for(lambda: read() == "started\n" * 2, what="the second line")
    path = "/frameworks/%s/executors/%s/runs/latest/pgdata/log" % (marathon.get("/v2/info")["frameworkId"], marathon.tasks("db")[0]["id"])
    assert agent.get("/files/download?path=" + path).text == read()
    marathon.change("DELETE", "/v2/apps/db")


@pytest.mark.root
@pytest.mark.parametrize("has_image", [True, False])
def test_a_persistent_volume_at_a_second_path(cluster, master, has_image):
    """test_docker_engines.py has the type DOCKER."""
    os.mkdir(cluster.path("images"))
    os.mkdir(cluster.path("mysql"))
    registry.save(cluster.path("images"), "plain", [make_base()])
    agent = start_agent(cluster, master, cluster.path("images"), browse_volumes="true")
    marathon = Marathon(cluster, master, mesos_role="eng").start()
    keeps_data(cluster, marathon, agent, {"type": "MESOS", "docker": {"image": "plain"} if has_image else None},
               "/var/lib/mysql" if has_image else cluster.path("mysql"))


def test_readiness_over_https(cluster, master, agent, certificates):
    command = "exec python3 %s %s %s" % (write(cluster, "server.py", SERVER), certificates.path("good.crt"), certificates.path("good.key"))
    Marathon(cluster, master).start().change("POST", "/v2/apps", {
        "id": "safe", **SMALL, "cmd": command,
        "readinessChecks": [{"protocol": "HTTPS", "portName": "default", "intervalSeconds": 2, "timeoutSeconds": 1}]}, 201)


def test_time_zones_of_chronos(cluster, master):
    marathon = Marathon(cluster, master).start()
    for zone, offset in (("PST", "-08:00"), ("IST", "+05:30"), ("JST", "+09:00"), ("CST", "-06:00"), ("GMT+2", "+02:00")):
        job = {"name": "j", "command": "true", "schedule": "R/2100-01-01T12:00:00Z/P1D", "scheduleTimeZone": zone}
        assert marathon.ask("POST", "/v1/scheduler/iso8601", job).status == 204
        shown = marathon.get("/v1/scheduler/job/j")
        assert (shown["scheduleTimeZone"], shown["schedule"]) == (zone, "R/2100-01-01T12:00:00.000%s/P1D" % offset)


def test_the_python_client_gets_no_member_that_it_fails_on(cluster, master):
    marathon = Marathon(cluster, master).start()
    for name, client in (("a", "curl/8.14.1"), ("b", "python-requests/2.32.3")):
        answer = marathon.ask("POST", "/v2/apps", {"id": name, "cmd": "true", "dependencies": ["db"]}, headers={"User-Agent": client})
        assert (answer.status, "warnings" in answer.json()) == (201, name == "a")


def test_mesos_app_says_what_cannot_work(cluster, master):
    for resources in ("cpus:8;mem:1024;disk:100", "cpus:2;mem:4096;disk:100"):
        cluster.start_agent(master, resources=resources)
    marathon = Marathon(cluster, master).start()
    cli = Cli(cluster, master)
    wait_for(lambda: cli.run("app list").returncode == 0, what="the service to subscribe")

    def warnings(words, definition=None):
        result = cli.run(words, json.dumps(definition).encode())
        assert result.returncode == 0, result.stderr
        return [line for line in result.stderr.decode().splitlines() if line.startswith("Warning: ")]

    big = {"id": "shop/big", "cmd": "true", "cpus": 64, "dependencies": ["db"]}
    lines = ["Warning: /shop/big: its dependency '/shop/db' does not exist, so nothing waits for it",
             "Warning: shop/big: an instance asks for 64 CPUs, and the largest agent has 8"]
    assert warnings("app deploy -", big) == lines
    wait_for(lambda: marathon.get("/v2/queue")["queue"], what="the instance to wait")
    text = cli("app info shop/big")
    assert "asks for 64 CPUs, and the largest agent has 8" in text and "'/shop/db' does not exist" in text
    assert warnings("app scale shop/big 0 --force") == lines[:1]
    assert "largest agent has 8" in "".join(warnings("app scale shop/big 1 --force"))

    container = {"exec": {"command": {"shell": "true"}}, "resources": {"cpus": 1, "mem": 2048}}
    group = {"id": "g", "apps": [{"id": "both", "cmd": "true", "cpus": 8, "mem": 4096}, {**big, "id": "none", "dependencies": [], "instances": 0}],
             "pods": [{"id": "pod", "containers": [{"name": "a", **container}, {"name": "b", **container}]}]}
    both, pod = warnings("app deploy -", group)
    assert "both: no single agent" in both and "pod: an instance asks for 4128 MB of memory, and the largest agent has 4096" in pod


def test_mesos_app_deploys_what_the_api_shows(cluster, master):
    marathon = Marathon(cluster, master).start()
    marathon.change("POST", "/v2/apps", {"id": "a", "cmd": "true", "instances": 0, "dependencies": ["db"]}, 201)
    for path in ("/v2/apps/a", "/v2/apps"):
        Cli(cluster)("app deploy - --service=" + marathon.address, input=marathon.ask("GET", path).body)
    assert len(marathon.get("/v2/apps/a/versions")["versions"]) == 1


def test_mistakes_in_a_file_are_named(cluster, master):
    service = "--service=" + Marathon(cluster, master).start().address
    for text, status, message in (('{"id": "a", "cmd": "true", "cpus": "0.5"}', FAILED, "/cpus: must be a number without quotes"),
                                  ('\n\n{"id": "a", "cpus": NaN}', USAGE, "at line 3, column 21"),
                                  ('{"id": "a",\n}', USAGE, "no comma after the last item"),
                                  ("```json\n{}\n```", USAGE, "Markdown"),
                                  ("\r\n", USAGE, "it is empty")):
        Cli(cluster).fails(["app", "deploy", write(cluster, "app.json", text), service], status, message)


def test_a_partial_update_names_what_its_container_drops(cluster, master):
    service = Marathon(cluster, master).start()
    image = {"type": "DOCKER", "docker": {"image": "nginx:2"}}
    ports = {"portMappings": [{"containerPort": 80}]}
    volumes = {"volumes": [{"containerPath": "/data", "hostPath": "/srv", "mode": "RO"}]}
    app = {"instances": 0, "networks": [{"mode": "container/bridge"}], "container": {**image, **ports, **volumes}}
    for patch, dropped in (({"container": image}, "'portMappings' and 'volumes'"), ({"container": {**image, **ports}}, "'volumes'"),
                           ({"container": {**image, **volumes}}, "'portMappings'"), ({"mem": 64}, None),
                           ({"container": {**image, "portMappings": [], "volumes": []}}, None)):
        assert service.ask("PUT", "/v2/apps/web?force=true&partialUpdate=false", app).status in (200, 201)
        answer = service.ask("PATCH", "/v2/apps/web?force=true", patch)
        warning = answer.headers.get("Warning", "")
        assert answer.status == 200 and ("its former %s are dropped" % dropped in warning if dropped else "dropped" not in warning), warning
