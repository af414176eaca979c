# SPDX-License-Identifier: Apache-2.0
"""The master's ACLs apply to what it forwards from an agent, also if that agent has none."""

import json
import os

import pytest

import harness
from harness import make_task, scalar, wait_for

GUEST, OPS = "guest:g", "ops:o"


@pytest.fixture(scope="module")
def world():
    """The framework's user is nobody, and the guest may see only that user's things. Two of its executors run as root."""
    cluster = harness.Cluster()
    rules = [{"principals": {"values": ["guest"]}, "users": users} for users in ({"values": ["nobody"]}, {"type": "NONE"})]
    with open(cluster.path("credentials"), "w", encoding="ascii") as file:
        file.write("guest g\nops o\n")
    try:
        master = cluster.start_master(credentials=cluster.path("credentials"), authenticate_http_readonly=True, login=OPS,
                                      authenticate_http_readwrite=True, max_completed_tasks_per_framework=2,
                                      acls=json.dumps({"access_sandboxes": rules, "view_tasks": rules}))
        agent = cluster.start_agent(master, switch_user=False)
        scheduler = cluster.scheduler(master, login=OPS, user="nobody")
        as_root = {"value": "exec sleep 1000", "user": "root"}
        executor = {"type": "CUSTOM", "executor_id": {"value": "custom"}, "command": as_root,
                    "resources": [scalar("cpus", 0.1), scalar("mem", 32)]}
        scheduler.launch(scheduler.take_offer(), [make_task(as_root, task_id="hidden"), make_task(executor=executor),
                                                  make_task("exec sleep 1000", task_id="shown")], refuse_seconds=0)
        for name in "hidden", "shown":
            scheduler.wait_update(name, "TASK_RUNNING")
        yield master, agent, scheduler
    finally:
        complaints = cluster.close()
    assert not complaints, "\n".join(complaints)


def ask(world, path, login):
    master, agent, _ = world
    return master.get("/agent/%s/%s" % (agent.state()["id"], path), login=login, headers={"Sec-Fetch-Site": "same-origin"})


def browse(world, executor_id, login=GUEST):
    return ask(world, "files/browse?path=/frameworks/%s/executors/%s/runs/latest" % (world[2].framework_id, executor_id),
               login).status


@pytest.mark.parametrize("path", ["containers", "monitor/statistics", "files/debug", "containers?jsonp=f"])
def test_lists_leave_out_hidden_tasks(world, path):
    names = ["custom", "hidden", "shown"]
    for login, seen in (OPS, names), (GUEST, ["shown"]):
        answer = ask(world, path, login)
        assert answer.status == 200 and [name for name in names if name in answer.text] == seen
        assert json.loads(answer.text.strip()[2:].rstrip(";")[:-1] if "jsonp" in path else answer.text)


def test_the_sandbox_of_a_custom_executor(world):
    wait_for(lambda: browse(world, "custom", OPS) == 200, what="the sandbox")
    assert browse(world, "custom") == 403


def test_two_dots_lead_past_no_rule(cluster):
    rules = json.dumps({"access_sandboxes": [{"principals": {"type": "NONE"}, "users": {"values": ["root"]}}]})
    master = cluster.start_master(acls=rules)
    agents = [cluster.start_agent(master, switch_user=False, **flags) for flags in ({"acls": rules}, {})]
    scheduler = cluster.scheduler(master, user="nobody")
    for agent, by_master in zip(agents, (False, True)):
        agent_id = agent.state()["id"]
        tasks = [make_task({"value": "mkdir x; exec sleep 1000", "user": user}, task_id=user + agent_id) for user in ("root", "nobody")]
        scheduler.launch(scheduler.take_offer(lambda offer, agent_id=agent_id: offer["agent_id"]["value"] == agent_id), tasks)
        for user in "root", "nobody":
            wait_for(lambda user=user, agent=agent, agent_id=agent_id: os.path.isdir(
                cluster.sandbox(agent, scheduler.framework_id, user + agent_id) + "/x"))
        for path, status in (("nobody{0}/runs/latest/x/..", 200), ("root{0}/runs/latest/x/..", 403),
                             ("nobody{0}/../root{0}/runs/latest", 403)):
            target = "/files/browse?path=/frameworks/%s/executors/%s" % (scheduler.framework_id, path.format(agent_id))
            answer = master.get("/agent/" + agent_id + target) if by_master else agent.get(target)
            assert answer.status == status, (path, by_master)


def test_sandboxes_of_ended_tasks(world):
    """Also once the master has forgotten them."""
    master, _, scheduler = world

    def run(name, user):
        scheduler.launch(scheduler.take_offer(), [make_task({"value": "true", "user": user}, task_id=name)], refuse_seconds=0)
        scheduler.wait_end(name)
        wait_for(lambda: name in [t["id"] for t in master.state()["frameworks"][0]["completed_tasks"]], what="its completion")

    run("of-root", "root")
    run("of-nobody", "nobody")
    assert [browse(world, "of-root"), browse(world, "of-nobody"), browse(world, "of-root", OPS)] == [403, 200, 200]
    run("another", "nobody")
    assert [browse(world, "of-root"), browse(world, "of-root", OPS)] == [403, 200]


def test_an_agent_s_own_list_of_sandboxes(cluster, master):
    agent = cluster.start_agent(master, switch_user=False, acls=json.dumps({"view_executors": [
        {"principals": {"type": "NONE"}, "users": {"values": ["root"]}}]}))
    scheduler = cluster.scheduler(master, user="nobody")
    for name, user in ("hidden", "root"), ("shown", "nobody"):
        scheduler.run({"value": "true", "user": user}, task_id=name)
    wait_for(lambda: agent.state()["frameworks"] == [], what="the executors to end")
    text = agent.get("/files/debug").text
    assert "shown" in text and "hidden" not in text
