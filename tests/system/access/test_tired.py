# SPDX-License-Identifier: Apache-2.0
"""A request that is not fully understood never does more than it was meant to: the master's and agent's endpoints, and `mesos`."""

import concurrent.futures
import json
import urllib.parse

from cli import NOT_FOUND, Cli
from harness import make_task, request, scalar
from marathon_service import Marathon


def test_endpoints_refuse_what_they_would_ignore(master, agent, scheduler):
    agent_id, machine = agent.state()["id"], {"hostname": "far"}
    schedule = {"windows": [{"machine_ids": [machine], "unavailability": {"start": {"nanoseconds": 1}}}]}
    quota = {"role": "ads", "guarantee": [scalar("cpus", 1)]}
    assert master.post("/maintenance/schedule", schedule).status == master.post("/quota", quota).status == 200
    teardown = "frameworkId=" + scheduler.framework_id
    reserve = urllib.parse.urlencode({"slaveId": agent_id, "resources": json.dumps([{**scalar("cpus", 1), "role": "ads"}])})

    def settings():
        return [master.get(path).json() for path in ("/maintenance/status", "/maintenance/schedule", "/quota", "/weights")]

    before = settings()
    for method, path, body in (
            ("POST", "/teardown?dryRun=true", teardown),
            ("POST", "/master/teardown", teardown + "&dryRun=true"),
            ("POST", "/teardown?frameworkId=another", teardown),
            ("POST", "/teardown/preview", teardown),
            ("POST", "/members/remove?dryRun=true", "member=far:5050"),
            ("POST", "/members/recover", "dryRun=true"),
            ("POST", "/reserve?plan", reserve),
            ("POST", "/machine/down?dry_run=1", [machine]),
            ("POST", "/maintenance/schedule/far", {"windows": []}),
            ("POST", "/maintenance/schedule?hostname=far", {"windows": []}),
            ("POST", "/quota?dryRun=true", {**quota, "role": "new"}),
            ("DELETE", "/quota/ads?resource=gpus", None),
            ("PUT", "/weights?dryRun=true", [{"role": "ads", "weight": 2}]),
            ("POST", "/api/v1?dryRun=true", {"type": "MARK_AGENT_GONE", "mark_agent_gone": {"agent_id": {"value": agent_id}}})):
        answer = master.request(method, path, body)
        assert answer.status == 400 and "Nothing was changed" in answer.text, (path, answer.text)
    answer = request("POST", agent.address, "/api/v1?dryRun=true", {"type": "PRUNE_IMAGES"})
    assert answer.status == 400 and "'dryRun' is not for this request" in answer.text
    assert settings() == before and master.state()["completed_frameworks"] == []
    assert master.post("/api/v1?anything=1", {"type": "GET_HEALTH"}).status == 200
    assert master.post("/master/teardown/?" + teardown, teardown + "\n").status == 200


def test_a_second_slash_gives_no_page(cluster, master):
    marathon = Marathon(cluster, master).start()
    for address, path in ((marathon.address, "//v2/apps"), (master.address, "//state")):
        answer = request("GET", address, path)
        assert answer.status == 404 and "leave one of the first slashes out" in answer.text


def test_a_name_that_is_gone_hits_no_other(cluster, master, agent, scheduler):
    cli, offer = Cli(cluster, master), scheduler.wait_offer()
    scheduler.launch(offer, [make_task("sleep 1000", task_id=name) for name in ("web-10", "db-backup")])
    for name in ("web-10", "db-backup"):
        scheduler.wait_update(name, "TASK_RUNNING")
    cli.fails("task kill web-1 --yes", NOT_FOUND, "There is no task 'web-1'")
    cli.fails("task logs web-1", NOT_FOUND, "There is no task 'web-1'")
    for word in ("db", "backup"):
        cli.fails(["task", "kill", word, "--yes"], NOT_FOUND, "If you mean 'db-backup', give its whole id")
    assert cli.json("task info db")["task_id"]["value"] == "db-backup"
    agent_id = agent.state()["id"]
    for command in ("agent gone --yes", "agent deactivate", "framework teardown --yes", "maintenance schedule"):
        cli.fails([*command.split(), agent_id[:2]], NOT_FOUND, "give its whole id")  # as a host "db" that is away
    cli(["agent", "deactivate", agent_id[:8]])


def test_schedules_at_once_lose_no_window(cluster, master):
    cli, machines = Cli(cluster, master), ["m%d/10.0.0.%d" % (i, i) for i in range(1, 9)]
    with concurrent.futures.ThreadPoolExecutor(len(machines)) as pool:
        list(pool.map(lambda machine: cli(["maintenance", "schedule", machine]), machines))
    assert sorted(cli("maintenance schedule -q").split()) == machines
    assert master.post("/maintenance/schedule?former=0", {"windows": []}).status == 409
