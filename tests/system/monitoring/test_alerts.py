# SPDX-License-Identifier: Apache-2.0
"""Alerts on real clusters (docs/admin/alerts.md). Their rules are in tests/unit/model/test_alerts.c."""

import json
import os
import pathlib
import subprocess

import pytest

from cli import DONE, FAILED, NOT_FOUND, Cli
from group import CALM, Masters
from harness import BIN, wait_for
from lib.status import PATIENT
from lib.webhook import CHATS, Webhook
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


def start_failing_apps(cluster, master, *apps):
    cluster.start_agent(master)
    service = Marathon(cluster, master).start()
    for app in apps:
        assert service.ask("POST", "/v2/apps", {**app, "cmd": "echo hunter2; exit 4", "cpus": 0.1, "mem": 16}).status == 201
    return service


def test_packages_apps_and_cron_jobs_are_sent_by_owner(cluster, hook):
    master = cluster.start_master(alert=hook.url, alert_delay="1secs")
    service = start_failing_apps(cluster, master, {"id": "/own", "user": "nobody"},
                                 {"id": "/backup/restic", "labels": {"MESOS_PACKAGE": "backup"}})
    job = {"id": "nightly", "run": {"cmd": "exit 3", "cpus": 0.1, "mem": 32, "disk": 0, "user": "daemon"}}
    assert service.ask("POST", "/v1/jobs", job).status == 201
    assert service.ask("POST", "/v1/jobs/nightly/schedules", {"id": "s", "cron": "0 0 1 1 *"}).status == 201
    for _ in range(3):
        Cli(cluster, master).run(["job", "run", "nightly", "--wait", "--service=" + service.address])

    def list_work(key):
        return {(message.get("user"), one["subject"]) for message in hook.messages for one in message[key]
                if one["kind"].startswith(("app_", "job_"))}
    apps = {(None, "/backup/restic"), ("nobody", "/own")}
    wait_for(lambda: list_work("problems") == {*apps, ("daemon", "nightly")}, 90, lambda: "all work in %s" % hook.messages)
    assert "hunter2" not in str(hook.messages)
    for _, app in apps:
        assert service.ask("DELETE", f"/v2/apps{app}?force=true").status == 200
    wait_for(lambda: list_work("cleared") == apps, 60, lambda: "their ends in %s" % hook.messages)


def test_each_owner_is_told_of_her_failed_release(cluster, hook):
    master = cluster.start_master(alert=hook.url, alert_delay="1secs")
    service = start_failing_apps(cluster, master)
    owners = "nobody", "daemon"
    for user in owners:
        step = {"id": f"/{user}/shop/migrate", "user": user, "cmd": "exit 3", "cpus": 0.1, "mem": 16, "runOnce": {},
                "labels": {"MESOS_STACK": "shop"}}
        answer = service.ask("PUT", f"/v2/stacks/{user}/shop", {"apps": [step]})
        assert answer.status < 300, answer.text

    def list_failed():
        return {(message.get("user"), one["subject"]) for message in hook.messages for one in message["problems"]
                if one["kind"] == "release_failed"}
    wait_for(lambda: list_failed() == {(user, f"/{user}/shop") for user in owners}, 60, lambda: "both releases in %s" % hook.messages)


def test_a_message_that_a_program_cannot_send_to_its_owner_goes_to_the_admins(cluster):
    program = pathlib.Path(cluster.path("mail"))
    program.write_text('#!/bin/sh\ntest "$ALERT_USER" != nobody && echo "$ALERT_TEXT" >>"$0.${ALERT_USER:-admins}"\n')
    program.chmod(0o755)
    master = cluster.start_master(alert=str(program), alert_delay="1secs")
    start_failing_apps(cluster, master, {"id": "/first", "user": "nobody"}, {"id": "/second", "user": "daemon"})

    def read(recipient):
        path = program.with_suffix("." + recipient)
        return path.read_text() if path.exists() else ""
    wait_for(lambda: "For nobody: Critical: /first is down" in read("admins") and "/second is down" in read("daemon"), 90, "both mails")
    assert "/first" not in read("daemon") and "/second" not in read("admins")
    wait_for(lambda: "alert_failed" not in master.get("/troubles").text, what="the end of the failure")


def test_a_refused_message_is_shortened_or_dropped(cluster, hook):
    hook.judge = lambda body, _: 422 if b"No longer true" in body else 413 if b"Fix: " in body else 200
    master = cluster.start_master(alert=hook.url, alert_delay="1secs")
    short = wait_for(lambda: hook.messages, 60, "the message that there is no agent")[0]
    assert short["text"].startswith(short["subject"]) and short["omitted"] > 0
    agent = cluster.start_agent(master)
    wait_for(lambda: "HTTP status 422" in master.get("/troubles").text, 60, "the refusal of its end")
    count = len(hook.messages)
    agent.kill()
    wait_for(lambda: len(hook.messages) > count, 60, "the next message")
    wait_for(lambda: "alert_failed" not in master.get("/troubles").text, what="the end of the failure")


@pytest.mark.parametrize("chat", CHATS)
def test_a_chat_shows_short_and_long_messages(hook, chat):
    host, hook.path, hook.judge = CHATS[chat]
    url = "http://%s:%d%s" % (host, hook.server.server_port, hook.path)
    for lines in ["first"], ["first", *(f'Critical: nó {n} "is" down' for n in range(900))], ["é" * 9000]:
        hook.shown.clear()
        message = {"text": "\n".join(lines) + "\n", "subject": lines[0], "cluster": "shop", "problems": []}
        subprocess.run([os.path.join(BIN, "mesos-alert")], input=json.dumps(message).encode(), env={"MESETA_ALERT_TO": url}, check=True)
        *kept, last = "\n".join(hook.shown).splitlines()
        if len(lines[0]) > 2000:
            assert len(kept[0]) > 900 and lines[0].startswith(kept[0]) and "`mesos status`" in last
        elif len(lines) > 1:
            assert len(kept) > 50 and kept == lines[:len(kept)] and "`mesos status`" in last
        else:
            assert (kept, last) == ([], "first")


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
