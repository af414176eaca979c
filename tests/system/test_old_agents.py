# SPDX-License-Identifier: Apache-2.0
"""Agents of Apache Mesos under our master. They are played by old_agent.py, from what a real one has said."""

import base64
import copy
import json
import os
import signal
import ssl
import subprocess

import pytest

import old_agent
import old_wire
from harness import BIN, make_task, wait_for
from old_agent import AGENT_ID, FRAMEWORK_ID, LIFE, REGISTER, REREGISTER, captured
from protobuf_client import ProtobufScheduler

FRAMEWORK = {name: value for name, value in captured(6)["framework"].items() if name != "id"}
EMPTY = {"tasks": [], "executor_infos": [], "frameworks": [], "checkpointed_resources": []}


@pytest.fixture
def agents(cluster):
    made = []

    def make(master=None, **options):
        made.append(old_agent.Agent(master or cluster.masters[-1], **options))
        return made[-1]
    yield make
    for one in made:
        one.close()


def operate(master, kind, status=200, **content):
    answer = master.post("/api/v1", {"type": kind, kind.lower(): content})
    assert answer.status == status, answer.text


def entry_of(master, agent_id):
    return next((a for a in master.state()["slaves"] if a["id"] == agent_id), {})


def tasks_of(master):
    return {t["id"]: t["state"] for f in master.state()["frameworks"] for t in f["tasks"]}


def ask(master, agent, number, login=None):
    """Posts a captured message in the agent's name, and returns the response."""
    return master.post("/master/mesos.internal." + LIFE[number][1], LIFE[number][2], headers={"Libprocess-From": agent.pid}, login=login)


def restart(master, agent):
    master.kill()
    agent.forget_master()
    master.restart()
    agent.wait_recall()


def return_as_captured(cluster, master):
    return cluster.scheduler(master, **FRAMEWORK, id={"value": FRAMEWORK_ID})


# ---- the captured life ----

def without(value, name):
    if isinstance(value, dict):
        return {key: without(item, name) for key, item in value.items() if key != name}
    return [without(item, name) for item in value] if isinstance(value, list) else value


def in_order(value):
    if isinstance(value, dict):
        return {key: in_order(item) for key, item in value.items()}
    return sorted(map(in_order, value), key=lambda item: json.dumps(item, sort_keys=True)) if isinstance(value, list) else value


class Replay:
    """Sends what the agent sent. For each message of Mesos' master it does what caused it, and compares ours with it."""

    def __init__(self, cluster, master, agent):
        self.cluster, self.master, self.agent = cluster, master, agent
        master_id = master.state()["id"]
        agent.renamed[old_agent.CAPTURED_MASTER_ID.encode()] = master_id.encode()
        self.agent_id = {"value": master_id + "-S0"}
        self.scheduler = self.subscribe()
        self.operator_call = None

    def subscribe(self, **more):
        scheduler = self.cluster.scheduler(self.master, client=ProtobufScheduler, **FRAMEWORK, **more)
        scheduler.acknowledges = False
        scheduler.call("SUPPRESS")
        return scheduler

    def accept(self, resources, operation):
        """The master must fill the roles in, since an agent of Mesos aborts without them. It passes protobuf on to ours as it came."""
        role = resources[0]["allocation_info"]["role"]
        self.scheduler.call("REVIVE", roles=[role])
        offer = self.scheduler.take_offer(lambda o: o["allocation_info"]["role"] == role and (
            {"cpus", "mem", "disk", "ports"} <= {r["name"] for r in o["resources"]}))
        self.scheduler.call("SUPPRESS")
        self.scheduler.accept([offer], [without(operation, "allocation_info")], refuse_seconds=0)

    def cause(self, name, m):
        scheduler = self.scheduler
        if name == "RunTaskMessage":
            self.accept(m["task"]["resources"], {"type": "LAUNCH", "launch": {"task_infos": [m["task"]]}})
        elif name == "RunTaskGroupMessage":
            self.accept(m["executor"]["resources"], {"type": "LAUNCH_GROUP", "launch_group": {
                "executor": m["executor"], "task_group": without(m["task_group"], "executor")}})
        elif name == "ApplyOperationMessage" and "framework_id" in m:
            info = m["operation_info"]
            self.accept(info["reserve"]["resources"] if "reserve" in info else info["create"]["volumes"], info)
        elif name == "ApplyOperationMessage":
            call = {"type": "RESERVE_RESOURCES", "reserve_resources": {"agent_id": self.agent_id, **m["operation_info"]["reserve"]}}
            self.operator_call = self.cluster.popen([
                "curl", "-sf", "-H", "Content-Type: application/json", "-d", json.dumps(call), self.master.address + "/api/v1"])
        elif name == "StatusUpdateAcknowledgementMessage":
            scheduler.acknowledge(self.find_status("UPDATE", m["uuid"]))
        elif name == "AcknowledgeOperationStatusMessage" and self.operator_call is None:
            status = self.find_status("UPDATE_OPERATION_STATUS", m["status_uuid"])
            scheduler.call("ACKNOWLEDGE_OPERATION_STATUS", agent_id=self.agent_id, uuid=status["uuid"]["value"],
                           operation_id=status["operation_id"])
        elif name == "AcknowledgeOperationStatusMessage":
            assert self.operator_call.wait() == 0
        elif name == "FrameworkToExecutorMessage":
            scheduler.call("MESSAGE", agent_id=self.agent_id, executor_id=m["executor_id"], data=m["data"])
        elif name == "KillTaskMessage":
            scheduler.kill(m["task_id"]["value"])
        elif name == "ShutdownExecutorMessage":
            scheduler.call("SHUTDOWN", agent_id=self.agent_id, executor_id=m["executor_id"])
        elif name == "DrainSlaveMessage":
            operate(self.master, "DRAIN_AGENT", agent_id=self.agent_id, max_grace_period={"seconds": 2})
        elif name == "ShutdownFrameworkMessage":
            scheduler.teardown()

    def find_status(self, kind, uuid):
        def find():
            self.scheduler.pump()
            statuses = [e[kind.lower()]["status"] for e in self.scheduler.events if e["type"] == kind]
            return next((s for s in statuses if s.get("uuid") == uuid), None)
        return wait_for(find, what="the status to reach the framework")

    def step(self, number):
        is_from_agent, name, _ = LIFE[number]
        if name in ("PingSlaveMessage", "PongSlaveMessage"):
            return
        if is_from_agent:
            self.agent.replay(number)
            return
        expected = self.agent.expected(number)
        self.cause(name, expected)
        got = self.agent.wait(name, lambda m: "reconciliations" not in m)
        if name == "ApplyOperationMessage":
            old, new = (base64.b64decode(m["operation_uuid"]["value"]) for m in (expected, got))
            self.agent.renamed[old] = new
            expected = self.agent.expected(number)
        expected.pop("reconciliations", None)
        assert in_order(got) == in_order(expected), number
        assert self.agent.sender == self.agent.master

    def play(self, first, last):
        for number in LIFE:
            if first <= number <= last:
                self.step(number)


def test_a_whole_life(cluster, agents):
    master = cluster.start_master(registry="replicated_log")
    agent = agents()
    replay = Replay(cluster, master, agent)
    agent_id = replay.agent_id["value"]
    replay.play(1, 128)  # command tasks, custom executors, a pod, operations, a kill
    five = dict.fromkeys(["h1", "o1", "p1-a", "p1-b", "v1"], "TASK_RUNNING")
    assert tasks_of(master) == five and replay.scheduler.states_of("s1")[-1] == "TASK_FINISHED"
    assert entry_of(master, agent_id)["kind"] == "mesos"

    agent.hang_up()  # it restarts
    wait_for(lambda: not entry_of(master, agent_id)["active"])
    for number in 129, 130, 132, 131, 135, 136:  # our master waits for UpdateSlave before it says more
        replay.step(number)
    for number in 153, 154, 156, 155, 157:  # it restarts unnoticed, and has neither the task nor the operation
        replay.step(number)
    question, = agent.wait("SlaveReregisteredMessage")["reconciliations"]
    assert [s["task_id"]["value"] for s in question["statuses"]] == ["x1"]
    assert question["framework"]["capabilities"] == [{"type": "PARTITION_AWARE"}]
    replay.play(158, 162)
    replay.scheduler.wait("UPDATE_OPERATION_STATUS", lambda e: e["update_operation_status"]["status"]["state"] == "OPERATION_DROPPED")
    assert tasks_of(master) == five

    restart(master, agent)
    replay.scheduler = replay.subscribe(id={"value": replay.scheduler.framework_id})
    for number in 167, 168, 171, 169:
        replay.step(number)
    assert tasks_of(master) == five
    assert {role: r["cpus"] + r["disk"] for role, r in entry_of(master, agent_id)["reserved_resources"].items()} == {"ads": 1, "mv": 64}

    replay.play(173, 223)  # an executor is shut down; the agent is drained
    replay.scheduler.wait("FAILURE", lambda e: e["failure"]["executor_id"]["value"] == "old-o1")
    wait_for(lambda: entry_of(master, agent_id)["drain_info"]["state"] == "DRAINED")
    assert entry_of(master, agent_id)["used_resources"]["cpus"] == 0
    operate(master, "REACTIVATE_AGENT", agent_id=replay.agent_id)
    replay.play(224, 240)  # one more task, a teardown; the agent leaves
    wait_for(lambda: not master.state()["slaves"])
    assert "ShutdownMessage" not in agent.names()


# ---- failovers ----

def test_an_operation_and_a_drain_outlive_the_master(cluster, agents):
    """The operation is known only from UpdateSlave. Until the framework has its status, the agent is not drained."""
    master = cluster.start_master(registry="replicated_log")
    agent = agents().reregister()
    operate(master, "DRAIN_AGENT", agent_id={"value": AGENT_ID}, mark_gone=True)
    agent.wait("DrainSlaveMessage")
    restart(master, agent)
    scheduler = return_as_captured(cluster, master)
    agent.ask_again(**{**EMPTY, "checkpointed_resources": captured(REREGISTER)["checkpointed_resources"]})
    agent.wait("SlaveReregisteredMessage")
    applied, finished = captured(82), captured(83)
    agent.confirm(operations={"operations": [{
        "framework_id": applied["framework_id"], "info": applied["operation_info"], "uuid": applied["operation_uuid"],
        "latest_status": finished["status"], "statuses": [finished["status"]]}]})
    agent.wait("DrainSlaveMessage")
    agent.replay(83)
    status = scheduler.wait("UPDATE_OPERATION_STATUS")["update_operation_status"]["status"]
    assert (status["state"], status["operation_id"]["value"]) == ("OPERATION_FINISHED", "op1")
    assert not {"ShutdownMessage", "AcknowledgeOperationStatusMessage"} & set(agent.names())
    scheduler.call("ACKNOWLEDGE_OPERATION_STATUS", agent_id=status["agent_id"], uuid=status["uuid"]["value"], operation_id=status["operation_id"])
    agent.wait("AcknowledgeOperationStatusMessage")
    assert agent.wait("ShutdownMessage") == {"message": "Agent has been marked gone"}


def test_a_broken_connection_and_an_unknown_agent_are_called_back(cluster, master, agents):
    agent = agents()
    agent.replay(11)  # a status update
    agent.wait_recall()
    agent.reregister()
    wait_for(lambda: tasks_of(master))
    agent.forget_master()
    agent.hang_up()
    agent.wait_recall()
    agent.reregister()
    wait_for(lambda: entry_of(master, AGENT_ID)["active"])
    assert set(tasks_of(master).values()) == {"TASK_RUNNING"}


def test_retries_and_new_registrations(cluster, master, agents):
    agent = agents()
    agent.ask_again(**EMPTY)
    agent.wait("SlaveReregisteredMessage")
    scheduler = cluster.scheduler(master, checkpoint=True)
    scheduler.launch(scheduler.wait_offer(), [make_task("true", task_id="lost")])
    agent.ask_again(**EMPTY)  # it has ignored the answer, and would ignore the launch
    agent.wait("SlaveReregisteredMessage")
    assert "RunTaskMessage" not in agent.names()
    agent.answers_pings = False
    agent.confirm()
    agent.wait("RunTaskMessage")
    agent.wait("PingSlaveMessage")
    agent.ask_again(**EMPTY)  # the launch may still be on its way, so this one does not count
    agent.wait("PingSlaveMessage")
    assert master.metrics()["master/messages_reregister_slave"] == 1
    agent.say("PongSlaveMessage")
    agent.say("PongSlaveMessage")
    agent.reregister(**EMPTY)
    assert agent.wait("SlaveReregisteredMessage")["reconciliations"][0]["statuses"][0]["task_id"]["value"] == "lost"


@pytest.mark.parametrize("name", ["RunTaskMessage", "RunTaskGroupMessage", "ApplyOperationMessage"])
def test_a_new_registration_waits_for_what_was_sent(cluster, agents, name):
    master = cluster.start_master(agent_ping_timeout="10mins")
    agent = agents().reregister(**EMPTY)
    scheduler = cluster.scheduler(master, checkpoint=True, role="lab")
    offer = scheduler.wait_offer()
    agent.answers_pings = False
    cpu = {"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.1}}
    mem = {"name": "mem", "type": "SCALAR", "scalar": {"value": 32}}
    task = {**make_task("true"), "agent_id": offer["agent_id"]}
    executor = {"type": "DEFAULT", "executor_id": {"value": "pod"}, "framework_id": offer["framework_id"],
                "resources": [cpu, mem, {**mem, "name": "disk"}]}
    scheduler.accept([offer], [{
        "RunTaskMessage": {"type": "LAUNCH", "launch": {"task_infos": [task]}},
        "RunTaskGroupMessage": {"type": "LAUNCH_GROUP", "launch_group": {"executor": executor, "task_group": {"tasks": [task]}}},
        "ApplyOperationMessage": {"type": "RESERVE", "reserve": {"resources": [{**cpu, "role": "lab", "reservation": {}}]}},
    }[name]])
    agent.wait(name)
    agent.ask_again(**EMPTY)  # it may have been written before that message arrived
    agent.wait("PingSlaveMessage")
    assert master.metrics()["master/messages_reregister_slave"] == 1
    agent.say("PongSlaveMessage")
    agent.reregister(**EMPTY)
    assert master.metrics()["master/messages_reregister_slave"] == 2


def test_a_silent_agent_turns_unreachable_and_returns(cluster, agents):
    master = cluster.start_master(agent_ping_timeout="1secs", max_agent_ping_timeouts=1)
    scheduler = return_as_captured(cluster, master)
    agent = agents()
    agent.answers_pings = False
    agent.reregister()
    scheduler.wait_update("v1", "TASK_UNREACHABLE")
    agent.wait_recall()
    agent.answers_pings = True
    agent.reregister()
    wait_for(lambda: scheduler.pump() or scheduler.states_of("v1")[:3] == ["TASK_RUNNING", "TASK_UNREACHABLE", "TASK_RUNNING"])
    assert "ShutdownMessage" not in agent.names()


def test_an_id_passes_to_our_agent_and_back(cluster, agents):
    master = cluster.start_master(registry="replicated_log")
    ours = cluster.start_agent(master)
    agent_id = ours.state()["id"]
    scheduler = cluster.scheduler(master, checkpoint=True)
    scheduler.launch(scheduler.wait_offer(), [make_task("sleep 1000", task_id="stays")])
    scheduler.wait_update("stays", "TASK_RUNNING")
    wait_for(lambda: ours.metrics()["slave/tasks_running"] == 1)
    info = master.post("/api/v1", {"type": "GET_AGENTS"}).json()["get_agents"]["agents"][0]["agent_info"]
    tasks = master.post("/api/v1", {"type": "GET_TASKS"}).json()["get_tasks"]["tasks"]
    ours.stop(signal.SIGTERM)
    wait_for(ours.is_port_free)
    theirs = agents(port=int(ours.flags["port"]))
    theirs.id = agent_id
    theirs.reregister(**{**EMPTY, "slave": info, "tasks": tasks, "frameworks": [scheduler.framework]})
    theirs.wait("UpdateFrameworkMessage")
    assert entry_of(master, agent_id)["kind"] == "mesos"
    theirs.close()
    ours.restart()
    wait_for(lambda: "kind" not in entry_of(master, agent_id) and entry_of(master, agent_id)["active"])
    assert tasks_of(master) == {"stays": "TASK_RUNNING"}
    scheduler.kill("stays")
    scheduler.wait_end("stays")
    assert set(scheduler.states_of("stays")) <= {"TASK_STARTING", "TASK_RUNNING", "TASK_KILLED"}
    assert "FAILURE" not in [event["type"] for event in scheduler.events]
    master.stop()
    master.restart()
    cluster.wait_registered(ours)
    assert "Calling back" not in master.read_log()


# ---- messages ----

def test_executors_messages_revocable_resources_and_bad_text(cluster, master, agents):
    scheduler = return_as_captured(cluster, master)
    agent = agents().reregister()
    agent.say("ExecutorToFrameworkMessage", **captured(80))
    assert scheduler.wait("MESSAGE")["message"]["data"] == captured(80)["data"]
    revocable = {"name": "cpus", "type": "SCALAR", "scalar": {"value": 3}, "revocable": {}}
    agent.confirm(update_oversubscribed_resources=True, oversubscribed_resources=[revocable])
    wait_for(lambda: master.metrics()["master/cpus_revocable_total"] == 3)
    agent.renamed[b"unknown"] = b"unk\xffown"
    agent.replay(158)
    assert "unk?own" in scheduler.wait_update("x1")["message"]


def test_many_at_one_address(cluster, agents):
    master = cluster.start_master(registry="replicated_log")
    many = [agents().register() for _ in range(70)]  # more than twice the one-off connections to an address
    operate(master, "UPDATE_WEIGHTS", weight_infos=[{"role": "a", "weight": 2}])  # their addresses are durable before this is
    master.kill()
    for agent in many:
        agent.forget_master()
    for agent in many[:10]:
        agent.close()
    master.restart()
    for agent in many[10:]:
        agent.wait_recall()
        agent.reregister(**EMPTY)
    assert {a["id"] for a in master.state()["slaves"]} == {agent.id for agent in many[10:]}


def test_operators_see_which_agents_are_theirs(cluster, master, agent, agents):
    agents().reregister()

    def mesos(*words):
        return subprocess.run([os.path.join(BIN, "mesos"), "agent", *words, "--master=" + master.address], check=True,
                              capture_output=True, text=True).stdout
    assert [line.split()[0] for line in mesos("list").splitlines() if "1.11.0 (Apache Mesos)" in line] == [AGENT_ID]
    assert "Apache Mesos" in mesos("info", AGENT_ID) and "Apache Mesos" not in mesos("info", agent.state()["id"])
    assert master.get("/move").json()["agents"] == {"mesos": 1, "meseta": 1, "awaited": 0}
    assert master.get("/dashboard/agents").text.count('"kind":"mesos"') == 1
    assert "is one of Apache Mesos" in master.get("/agent/%s/images" % AGENT_ID).text


def test_with_tls_in_both_directions(cluster, agents, certificates, speak_tls):
    speak_tls()
    master = cluster.start_master(environment=certificates.settings(VERIFY_SERVER_CERT="true", VERIFY_IPADD="true"))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates.path("good.crt"), certificates.path("good.key"))
    agent, plain = agents(tls=context), agents()
    assert ask(master, agent, REREGISTER).status == ask(master, plain, REGISTER).status == 202
    agent.wait("SlaveReregisteredMessage")
    refused, = wait_for(lambda: master.get("/move").json()["refused"])
    assert refused["pid"] == plain.pid and "cannot connect" in refused["reason"]


# ---- who is refused ----

def test_agents_that_cannot_be_served_are_named(master, agents):
    agent = agents()
    capabilities = [c for c in captured(REGISTER)["agent_capabilities"] if c["type"] != "RESOURCE_PROVIDER"]
    for _ in range(5):
        agent.say("RegisterSlaveMessage", **{**captured(REGISTER), "version": "1.4.3", "agent_capabilities": capabilities})
    tasks = copy.deepcopy(captured(REREGISTER)["tasks"])
    tasks[0]["resources"][2]["provider_id"] = {"value": "csi"}
    other = agents()
    other.ask_again(tasks=tasks)
    closed = agents()
    closed.listener.shutdown(2)
    closed.replay(REGISTER)
    for one, text, count in ((agent, "it is Apache Mesos '1.4.3' without the capability RESOURCE_PROVIDER", 3),  # the 1st, 2nd and 4th time
                             (other, "its task or executor 'v1' uses a resource provider", 1),
                             (closed, "the master cannot connect to it", 1)):
        wait_for(lambda: master.read_log().count("Apache Mesos at %s (agent1.example): %s" % (one.pid, text)) == count)
    assert master.state()["slaves"] == [] and agent.names() == other.names() == []
    assert master.post("/master/mesos.internal.RegisterSlaveMessage", b"\xff", headers={"Libprocess-From": agent.pid}).status == 400


def test_a_message_counts_only_from_the_agents_address(cluster, master, agents):
    elsewhere = agents(ip="127.0.0.2")  # its messages come from 127.0.0.1
    answer = ask(master, elsewhere, REREGISTER)
    assert answer.status == 400 and "--trust_driver_addresses" in answer.text and elsewhere.pid in master.read_log()
    agent = agents().reregister()
    stranger = agents(source="127.0.0.3")
    stranger.pid = agent.pid
    stranger.replay(240)  # UnregisterSlave
    stranger.replay(REGISTER)
    agent.say("UnregisterSlaveMessage", slave_id={"value": "another"})
    wait_for(lambda: "in the name of agent another" in master.read_log() and len(stranger.responses) >= 2)
    assert stranger.responses == [400, 400] and [a["id"] for a in master.state()["slaves"]] == [AGENT_ID]
    agents(cluster.start_master(trust_driver_addresses=True), ip="127.0.0.2").register()


def test_the_same_id_at_another_host_is_refused_but_not_shut_down(master, agents):
    agents().reregister()
    twin = agents()
    twin.ask_again(slave={**captured(REREGISTER)["slave"], "hostname": "twin.example"})
    wait_for(lambda: "(twin.example): agent %s is registered at" % AGENT_ID in master.read_log())
    wait_for(lambda: twin.ended == 1, what="the master to close its connection")
    assert twin.names() == []


def test_logins_and_acls(cluster, agents):
    credentials = cluster.path("credentials")
    with open(os.open(credentials, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
        file.write("good secret\nother secret\n")
    acls = {"register_agents": [{"principals": {"values": ["other"]}, "agents": {"type": "NONE"}}]}
    master = cluster.start_master(authenticate_agents=True, credentials=credentials, acls=json.dumps(acls))
    agent = agents()
    assert ask(master, agent, REGISTER).status == 401
    assert old_wire.Scheduler.log_in(agent, "good", "wrong") == "AuthenticationFailedMessage"
    assert old_wire.Scheduler.log_in(agent, "other", "secret") == "AuthenticationCompletedMessage"
    assert ask(master, agent, REGISTER).status == 403
    assert old_wire.Scheduler.log_in(agent, "good", "secret") == "AuthenticationCompletedMessage"
    assert entry_of(master, agent.register().id)["active"]
