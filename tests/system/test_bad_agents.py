# SPDX-License-Identifier: Apache-2.0
"""Agents that fail tasks, on a real cluster. tests/unit/marathon/test_bad_agents.c has the rules."""

import os

import pytest

from cli import NOT_FOUND, Cli
from harness import wait_for
from marathon_service import Marathon
from runs import submit, wait_ended


def test_an_array_gets_through_and_the_agent_is_named(cluster):
    master = cluster.start_master()
    cluster.start_agent(hostname="good", resources="cpus:2;mem:1000")
    cluster.start_agent(hostname="bad", resources="cpus:4;mem:1000")
    service = Marathon(cluster, master).start()
    number = submit(service, 'test "$MESOS_JOB_HOSTS" = good || exit 127; sleep 0.3',
                    {"cpus": 1, "restart": {"policy": "ON_FAILURE", "retries": 2}}, array="1-12")
    assert {(one["state"], *one["hosts"]) for one in wait_ended(service, number, 60)} == {("COMPLETED", "good")}
    (rest,) = wait_for(lambda: service.get("/v2/rests")["rests"], what="the rest")
    assert (rest["host"], rest["work"]) == ("bad", "/Run/%d" % number)
    cli = Cli(cluster, master)
    assert "Command exited with status 127" in cli("agent rests")
    cli.fails("agent wake good", NOT_FOUND, "No agent 'good' rests")
    assert cli.json("agent wake bad") == {"agent_id": rest["agentId"], "done": "wake"}
    assert service.get("/v2/rests") == {"rests": []}


@pytest.mark.root
def test_what_can_never_start_ends_with_its_reason(cluster):
    master = cluster.start_master()
    cluster.start_agent()
    service = Marathon(cluster, master).start()
    no_user = submit(service, "true", {"user": "ana-no-account"})
    no_file = submit(service, "true", {"artifacts": [{"uri": os.path.join(cluster.path("nowhere"), "input")}]})
    for number, words in ((no_user, "ana-no-account"), (no_file, "Failed to fetch")):
        (element,) = wait_ended(service, number)
        assert (element["state"], element["attempt"]) == ("FAILED", 0) and words in element["message"]
        assert element["taskId"].endswith("._app.3")
