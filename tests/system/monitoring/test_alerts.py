# SPDX-License-Identifier: Apache-2.0
"""Alerts on real clusters (docs/admin/alerts.md). Their rules are in tests/unit/model/test_alerts.c."""

import json
import pathlib

import pytest

from cli import DONE, FAILED, NOT_FOUND, Cli
from group import CALM, Masters
from harness import wait_for
from lib.status import PATIENT
from lib.webhook import Webhook
from marathon_service import Marathon
from secure import run_secure

secure = pytest.fixture(run_secure)
DOUBTFUL = 7


@pytest.fixture
def hook():
    with Webhook() as webhook:
        yield webhook


def list_outages(hook):
    """The nodes that each message names as down and as back. The machine that runs the tests may have other problems."""
    named = [[[one["node"] for one in message[key] if one.get("outage")] for key in ("problems", "cleared")] for message in hook.messages]
    return [pair for pair in named if pair != [[], []]]


def wait_outages(hook, *pairs):
    wait_for(lambda: len(list_outages(hook)) >= len(pairs), 90, lambda: "%s in %s" % (pairs, hook.messages))
    assert list_outages(hook) == list(pairs)


def find_problem(masters, kind):
    return next((one for one in masters.ask("GET", "/troubles").json()["troubles"] if one["kind"] == kind), None)


def test_the_leaders_node_is_one_problem_and_two_messages(cluster, hook):
    masters = Masters(cluster, [{"ip": "127.0.0.%d" % n} for n in (2, 3, 4)], election_timeout=CALM, alert=hook.url, alert_delay="8secs")
    leader = masters.wait_whole()
    node = leader.address.partition(":")[0]
    agent = cluster.start_agent(leader, master_flag=masters.list, hostname=node)
    cluster.start_agent(leader, master_flag=masters.list, hostname="other")
    agent.kill()
    leader.kill()
    wait_outages(hook, [[node], []])
    (problem,) = [one for message in hook.messages for one in message["problems"] if one.get("outage")]
    assert [one["kind"] for one in problem["effects"]] == ["master_down", "no_quorum_margin"]

    cli = Cli(cluster, masters.wait_leader())
    text = " ".join(cli(["status", PATIENT], DOUBTFUL).split())
    assert f"Agent {node} does not answer, and gets no new tasks. effect " in text
    assert f" effect Master {leader.address} does not answer." in text and " effect Only 2 of 3 masters" in text
    answer = json.loads(cli(["status", PATIENT, "-o", "json"], DOUBTFUL))
    assert {one["kind"] for one in answer["troubles"] if one.get("cause") == problem["id"]} == {"master_down", "no_quorum_margin"}
    assert answer["counts"]["master_down"] == 1

    others = masters.others(leader)
    for master in others:
        master.kill()
    for master in *others, leader:
        master.restart()
    masters.wait_whole()
    wait_for(lambda: find_problem(masters, "agent_disconnected"), 60, "the new leader's problem")
    agent.restart()
    wait_outages(hook, [[node], []], [[], [node]])


def test_a_drained_leader_may_be_down(cluster, hook):
    masters = Masters(cluster, [{"ip": "127.0.0.%d" % n} for n in (2, 3, 4)], election_timeout=CALM, alert=hook.url, alert_delay="3secs")
    leader = masters.wait_whole()
    node = leader.address.partition(":")[0]
    agent, other = [cluster.start_agent(leader, master_flag=masters.list, hostname=name) for name in (node, "other")]
    Cli(cluster, leader)(["node", "drain", node], DONE)
    agent.kill()
    leader.kill()
    wait_for(lambda: find_problem(masters, "master_down"), 60, "the new leader's problem")
    other.kill()
    wait_outages(hook, [["other"], []])


def test_a_package_that_is_down_is_sent(cluster, hook):
    master = cluster.start_master(alert=hook.url, alert_delay="1secs")
    cluster.start_agent(master)
    service = Marathon(cluster, master).start()
    for app in {"id": "/own"}, {"id": "/backup/restic", "labels": {"MESOS_PACKAGE": "backup"}}:
        assert service.ask("POST", "/v2/apps", {**app, "cmd": "exit 4", "cpus": 0.1, "mem": 16}).status == 201

    def list_apps(key):
        return [one["subject"] for message in hook.messages for one in message[key] if one["kind"].startswith("app_")]
    wait_for(lambda: list_apps("problems") and "/own is down" in master.get("/troubles").text, 60, lambda: "an app in %s" % hook.messages)
    assert service.ask("DELETE", "/v2/apps/backup/restic?force=true").status == 200
    wait_for(lambda: list_apps("cleared"), 60, lambda: "its end in %s" % hook.messages)
    assert list_apps("problems") == list_apps("cleared") == ["/backup/restic"]


def test_messages_wait_for_a_webhook_that_is_down(cluster, hook):
    hook.status = 500
    masters = Masters(cluster, election_timeout=CALM, alert=hook.url, alert_delay="1secs")
    leader = masters.wait_whole()
    failed = wait_for(lambda: find_problem(masters, "alert_failed"), 60, "the failure")  # of the message that there is no agent
    assert "HTTP status 500" in failed["text"]
    Cli(cluster, leader).fails("cluster test-alert", FAILED, "HTTP status 500")
    assert all("/hooks/" not in text for text in (json.dumps(failed), leader.get("/flags").text, leader.read_log()))

    cluster.start_agent(leader, master_flag=masters.list)
    leader.kill()
    leader.restart()
    masters.wait_whole()
    hook.status = 200

    def list_changes():
        return [key for message in hook.messages for key in ("problems", "cleared") for one in message[key] if one["kind"] == "no_agents"]
    wait_for(lambda: list_changes() == ["problems", "cleared"], 90, lambda: "both messages in %s" % hook.messages)
    wait_for(lambda: not find_problem(masters, "alert_failed"), what="the end of the failure")


def test_a_program_gets_the_message_and_may_hang(cluster):
    program = pathlib.Path(cluster.path("an alert; program"))
    program.write_text('#!/bin/sh\ncd "${0%/*}"\nif mkdir hung; then exec sleep 600; fi\ncat >input; env >variables\n')
    program.chmod(0o755)
    master = cluster.start_master(alert=str(program), alert_delay="1secs", cluster="shop", environment={"HIDDEN": "1"})
    wait_for(lambda: "has taken more than" in master.get("/troubles").text, 60, "the failure")
    wait_for(lambda: "alert_failed" not in master.get("/troubles").text, 30, "the second attempt")
    assert Cli(cluster, master)("cluster test-alert", DONE).startswith("The test message was delivered")
    message, variables = json.loads(program.with_name("input").read_text()), program.with_name("variables").read_text()
    assert message["subject"] == "[shop] Test: The cluster's alerts arrive here."
    assert "ALERT_SUBJECT=" + message["subject"] in variables and "ALERT_TEXT=" + message["text"] in variables
    assert "HIDDEN" not in variables and "MESETA_ALERT_TO" not in variables


def test_the_setting_is_checked_and_secret(secure, hook):
    secure.start(agents=0)

    def refuse(who, *words):
        done = secure.run(who, "mesos", "cluster", *words)
        assert done.returncode != 0
        return done

    assert refuse("admin", "test-alert").returncode == NOT_FOUND
    for value, why in (("chat.example.org/hooks/KEY", "absolute path, or a URL"), ("https:///hooks/KEY", "absolute path, or a URL"),
                       ("/no/such/program", "Install it on each master")):
        said = refuse("admin", "set", "alert=" + value).stderr
        assert why in said and "/hooks/" not in said.replace("https://chat.example.org/hooks/KEY", ""), said
    shown = secure.mesos("admin", "cluster", "set", "alert=" + hook.url)
    secure.masters.wait_leader()
    refuse("ann", "test-alert")
    secure.mesos("admin", "cluster", "test-alert")
    assert any("Test:" in one["text"] for one in hook.messages)
    shown += secure.mesos("admin", "cluster", "settings", "-o", "json") + secure.leader.read_log()
    assert "/hooks/" not in shown + "".join(secure.request(who, "GET", "/flags").text for who in ("admin", "ann"))
