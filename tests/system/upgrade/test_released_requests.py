# SPDX-License-Identifier: Apache-2.0
"""Requests and commands that look like mistakes, but that users' scripts rely on."""

import json
import urllib.parse

from cli import DENIED, Cli
from harness import scalar, wait_for
from marathon_service import Marathon
from runs import submit

WORK = {"cmd": "exec sleep 1000", "cpus": 0.1, "mem": 16, "disk": 0}


def test_a_tag_stops_only_a_destructive_request(master, agent):
    agent_id, machine = agent.state()["id"], {"hostname": "far"}
    cpus = {**scalar("cpus", 1), "role": "ads", "reservation": {}}
    reservation = urllib.parse.urlencode({"slaveId": agent_id, "resources": json.dumps([cpus])})
    for method, path, body in (
            ("PUT", "/weights", [{"role": "ads", "weight": 3}]),
            ("PUT", "/weights/web", [{"role": "web", "weight": 2}]),
            ("POST", "/quota", {"role": "ads", "guarantee": [scalar("cpus", 1)]}),
            ("POST", "/maintenance/schedule", {"windows": [{"machine_ids": [machine], "unavailability": {"start": {"nanoseconds": 1}}}]}),
            ("POST", "/reserve", reservation + "&ticket=7"),
            ("POST", "/api/v1", {"type": "DEACTIVATE_AGENT", "deactivate_agent": {"agent_id": {"value": agent_id}}})):
        assert master.request(method, path + "?dry-run=true", body).status == 400
        answer = master.request(method, path + "?by=ansible&a=1&b=2&c=3&%0d%0aX:%22=4", body)
        assert answer.status in (200, 202), (path, answer.text)
        assert "'by' was ignored" in answer.headers["Warning"] and "X" not in answer.headers
    assert {row["role"]: row["weight"] for row in master.get("/weights").json()} == {"ads": 3, "web": 2}
    for path, body in (("/machine/down", [machine]), ("/unreserve", reservation),
                       ("/api/v1", {"type": "DRAIN_AGENT", "drain_agent": {"agent_id": {"value": agent_id}}})):
        answer = master.post(path + "?by=ansible", body)
        assert answer.status == 400 and "Nothing was changed" in answer.text


def test_an_update_with_a_tag(cluster, master):
    service = Marathon(cluster, master).start()
    assert service.ask("POST", "/v2/apps", {"id": "a", **WORK}).status == 201
    answer = service.ask("PUT", "/v2/apps/a?force=true&build=123", {"mem": 64})
    assert answer.status == 200 and "an unknown parameter is ignored: build" in answer.headers["Warning"]
    assert service.get("/v2/apps/a")["app"]["mem"] == 64


def test_a_drain_without_a_login_at_the_service(cluster, master, agent):
    service, cli = Marathon(cluster, master, http_credentials="ops:secret").start(), Cli(cluster, master)
    service.change("POST", "/v2/apps", {"id": "a", **WORK}, 201)
    drain, tasks = ["agent", "drain", agent.state()["id"]], service.tasks("a")
    cli.fails(drain, DENIED, "Not drained")
    assert service.tasks("a") == tasks
    cli([*drain, "--now"])
    wait_for(lambda: not service.tasks("a"), 30, "the task to be killed")


def test_a_job_whose_id_is_the_number_of_a_run(cluster, master):
    service, cli = Marathon(cluster, master).start(), Cli(cluster, master)
    number = str(submit(service, "true", hold=True))
    assert service.ask("POST", "/v1/jobs", {"id": number, "run": WORK}).status == 201
    done = cli.run(["job", "info", number, "-o", "json", "--service=" + service.address])
    assert done.returncode == 0 and json.loads(done.stdout)["run"]["cmd"] == WORK["cmd"]
    assert b"Say run:" in done.stderr
